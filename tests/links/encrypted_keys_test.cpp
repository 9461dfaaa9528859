// SPDX-License-Identifier: BSD-3-Clause
// An encrypted key is refused with its cure. OpenSSL asks for no pass phrase.
#include <gmock/gmock.h>
#include <openssl/pem.h>
#include <openssl/ui.h>

#include "core/links/link_tls.hpp"
#include "tests/links/cluster_fixture.hpp"

namespace caisson::tests {
namespace {

// The parameter chooses the traditional form of the file instead of PKCS #8.
class EncryptedKeys : public LinksTest, public testing::WithParamInterface<bool> {
 protected:
  // A prompt fails the test, and does not wait for the terminal.
  EncryptedKeys() {
    UI_method_set_opener(prompt_, [](UI*) {
      ADD_FAILURE() << "OpenSSL asks for a pass phrase";
      return 0;
    });
    UI_set_default_method(prompt_);
  }
  ~EncryptedKeys() override {
    UI_set_default_method(UI_OpenSSL());
    UI_destroy_method(prompt_);
  }

  static void encrypt(const std::string& file) {
    BIO* const in = BIO_new_file(file.c_str(), "r");
    EVP_PKEY* const key = PEM_read_bio_PrivateKey(in, nullptr, nullptr, nullptr);
    BIO_free(in);
    BIO* const out = BIO_new_file(file.c_str(), "w");
    const auto write = GetParam() ? PEM_write_bio_PrivateKey_traditional : PEM_write_bio_PrivateKey;
    char phrase[] = "secret";
    EXPECT_EQ(write(out, key, EVP_aes_128_cbc(), nullptr, 0, nullptr, phrase), 1);
    BIO_free(out);
    EVP_PKEY_free(key);
  }
  template <class T>
  static void expect_refusal(const Result<T>& result, const std::string& file) {
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code, Code::invalid);
    EXPECT_THAT(result.error().message, testing::StartsWith(file + ": the key is encrypted"));
    EXPECT_THAT(result.error().message, testing::HasSubstr("openssl pkey -in"));
  }

 private:
  UI_METHOD* const prompt_ = UI_create_method("test");
};

TEST_P(EncryptedKeys, KeyOfANodeOrClientIsRefusedWithoutAPrompt) {
  const TlsOptions files = tls(links::Identity::of_node(cluster_, one_));
  encrypt(files.key_file);
  expect_refusal(links::make_tls_context(files), files.key_file);
}

TEST_P(EncryptedKeys, KeyOfTheAuthorityIsRefusedWithoutAPrompt) {
  const links::KeyPairFiles files = authority(cluster_);
  encrypt(files.key);
  expect_refusal(links::renew_authority(cluster_, files), files.key);
}

INSTANTIATE_TEST_SUITE_P(Forms, EncryptedKeys, testing::Bool());

}  // namespace
}  // namespace caisson::tests
