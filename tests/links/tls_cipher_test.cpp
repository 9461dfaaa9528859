// SPDX-License-Identifier: BSD-3-Clause
// The two ciphers of one connection of the TCP fabric. The test carries the bytes between them.
#include "core/links/tls_cipher.hpp"

#include <openssl/conf.h>
#include <sys/socket.h>

#include <fstream>

#include "tests/links/cluster_fixture.hpp"
#include "transport/tcp/frame_socket.hpp"

namespace caisson::tests {
namespace {

class TlsCipher_R55 : public LinksTest {
 protected:
  static constexpr uint64_t kRecordsPerKey = 4;

  void SetUp() override {
    using links::TlsSession;
    const auto context = [&](ReplicaId id) {
      return *links::make_tls_context(tls(links::Identity::of_node(cluster_, id)));
    };
    auto dialled = std::make_unique<TlsSession>(context(one_), TlsSession::Side::dialled, there_,
                                                kRecordsPerKey);
    auto accepted = std::make_unique<TlsSession>(context(two_), TlsSession::Side::accepted, back_);
    const auto step = [](TlsSession& session, std::string& wire) {
      const std::string received = std::exchange(wire, {});
      session.feed(received);
      return session.handshake();
    };
    ASSERT_EQ(step(*dialled, back_), asio::error::would_block);
    ASSERT_EQ(step(*accepted, there_), asio::error::would_block);
    ASSERT_FALSE(step(*dialled, back_));
    ASSERT_FALSE(step(*accepted, there_));
    SSL_set_msg_callback_arg(accepted->native(), &new_keys_);
    SSL_set_msg_callback(accepted->native(), [](int sent, int, int type, const void* message,
                                                size_t, SSL*, void* count) {
      if (sent == 0 && type == SSL3_RT_HANDSHAKE &&
          *static_cast<const uint8_t*>(message) == SSL3_MT_KEY_UPDATE)
        ++*static_cast<int*>(count);
    });
    receiving_ = accepted->native();
    sender_ = std::make_unique<links::TlsCipher>(std::move(dialled));
    receiver_ = std::make_unique<links::TlsCipher>(std::move(accepted));
  }
  std::string encrypted(const std::string& plain) {
    EXPECT_TRUE(sender_->encrypt(std::as_bytes(std::span(plain)), there_));
    return std::exchange(there_, {});
  }
  std::optional<std::string> decrypted(std::string_view received) {
    std::string plain(received.size() + 2 * transport::Cipher::kRecordBytesMax, '\0');
    auto room = std::as_writable_bytes(std::span(plain));
    if (!receiver_->decrypt(std::as_bytes(std::span(received)), room, back_)) return std::nullopt;
    return plain.substr(0, plain.size() - room.size());
  }

  std::string there_, back_;
  std::unique_ptr<links::TlsCipher> sender_, receiver_;
  const SSL* receiving_ = nullptr;
  int new_keys_ = 0;
};

TEST_F(TlsCipher_R55, EntriesAreHiddenAndComeBackHoweverTheyAreSplit) {
  const std::string plain(40'000, 's');
  for (const size_t step : {1u, 1000u, 16'385u, 100'000u}) {
    const std::string wire = encrypted(plain);
    EXPECT_EQ(wire.find("ssssssss"), std::string::npos);
    std::string back;
    for (size_t at = 0; at < wire.size(); at += step)
      back += decrypted(std::string_view(wire).substr(at, step)).value_or("?");
    EXPECT_TRUE(back == plain) << "in steps of " << step;
  }
}

TEST_F(TlsCipher_R55, ChangedByteIsRefused) {
  std::string wire = encrypted("an entry");
  wire[wire.size() / 2] ^= 1;
  EXPECT_EQ(decrypted(wire), std::nullopt);
}

TEST_F(TlsCipher_R55, KeyIsRenewedAfterSoManyRecords) {
  for (uint64_t i = 0; i <= 5 * kRecordsPerKey; ++i)
    ASSERT_EQ(decrypted(encrypted(std::to_string(i))), std::to_string(i));
  EXPECT_EQ(new_keys_, 5);
}

TEST_F(TlsCipher_R55, BytesThatArriveWithTheEndOfTheSessionCount) {
  std::string wire = encrypted("the last frame");
  sender_->end(wire);
  EXPECT_EQ(decrypted(wire), "the last frame");
  EXPECT_EQ(decrypted("more"), std::nullopt);
}

TEST_F(TlsCipher_R55, ConnectionOfTheFabricEndsWithCloseNotify) {
  std::array<int, 2> ends{};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()), 0);
  const transport::OpenSocket theirs(ends[1]);
  auto ours = std::make_unique<transport::OpenSocket>(ends[0]);
  ours->cipher = std::move(sender_);
  { const transport::tcp::FrameSocket closed_at_once(std::move(ours), two_); }
  std::array<char, 100> wire{};
  const ssize_t bytes = ::recv(theirs.fd, wire.data(), wire.size(), 0);
  ASSERT_GT(bytes, 0);
  EXPECT_EQ(decrypted({wire.data(), static_cast<size_t>(bytes)}), "");
  EXPECT_EQ(SSL_get_shutdown(receiving_), SSL_RECEIVED_SHUTDOWN);
}

TEST_F(TlsCipher_R55, MachineDecidesWhichSuitesAreAllowed) {
  EXPECT_STREQ(SSL_get_cipher_name(receiving_), "TLS_AES_128_GCM_SHA256");
  const std::string file = tls(links::Identity::of_node(cluster_, one_)).ca_file + ".cnf";
  std::ofstream(file) << "openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = "
                         "c\n[c]\nCiphersuites = TLS_AES_256_GCM_SHA384\n";
  ASSERT_EQ(CONF_modules_load_file(file.c_str(), nullptr, 0), 1);
  SetUp();
  EXPECT_STREQ(SSL_get_cipher_name(receiving_), "TLS_AES_256_GCM_SHA384");
  CONF_modules_unload(0);
}

}  // namespace
}  // namespace caisson::tests
