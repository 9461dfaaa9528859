// SPDX-License-Identifier: BSD-3-Clause
// R41: a host that sees, keeps and repeats the frames of the message fabric learns no entry.
#include <openssl/evp.h>

#include <algorithm>
#include <memory>

#include "tests/transport/frames_rig.hpp"

namespace caisson::transport::testing {
namespace {

class Secrecy_R41 : public ::testing::Test, protected FramesRig {
 protected:
  // From now on, notes in `leaked` whether a frame shows the beginning of the entry.
  void eavesdrop() {
    network().tap = [this](ReplicaId, const Frame& frame) {
      leaked = leaked || !std::ranges::search(frame, std::span(entry).first(16)).empty();
      return true;
    };
  }
  // Returns what C reads in B's ring after A has written the entry there.
  Frame write_and_read() {
    const Offset first = end;
    append(entry);
    run(5 * sim::kFramesRoundTripNs);
    EXPECT_EQ(persisted, end);
    Frame read(entry.size());
    EXPECT_TRUE(at(kC).read(kB, first, read.data(), read.size()));
    return read;
  }
  void restart_without_encryption(ReplicaSet nodes) {
    network().without_encryption = nodes;
    for (const ReplicaId id : {kA, kB, kC}) restart(id);
    lead();
  }

  const Frame entry = filled(5'003, 1);
  bool leaked = false;
};

TEST_F(Secrecy_R41, NeitherAWriteNorAReadShowsAnEntry) {
  eavesdrop();
  EXPECT_TRUE(write_and_read() == entry);
  EXPECT_FALSE(leaked);
}

TEST_F(Secrecy_R41, OlderPeersAreServedUntilTheLastOneIsUpgraded) {
  eavesdrop();
  for (const ReplicaSet older : {set_of({kA, kB, kC}), set_of({kA, kC}), just(kB), ReplicaSet{}}) {
    restart_without_encryption(older);
    leaked = false;
    EXPECT_TRUE(write_and_read() == entry);
    EXPECT_EQ(leaked, !older.empty());
  }
}

TEST_F(Secrecy_R41, LateIntroductionOfAnOlderProcessBringsNoClearText) {
  network().without_encryption = just(kC);
  auto older = fabric.open_endpoint(kC);
  const Frame late = older->introduction(kB, 0);
  run(10 * sim::kFramesRoundTripNs);
  watch(message::Kind::read, true);
  Frame read(64);
  ASSERT_TRUE(older->read(kB, Offset{0}, read.data(), read.size()));
  const Frame question = seen.at(0);
  older.reset();
  network().without_encryption = {};
  restart(kC);
  eavesdrop();
  ASSERT_TRUE(write_and_read() == entry);

  network().inject(kB, question);
  ASSERT_EQ(at(kB).meet(kC, late), Code::ok);
  EXPECT_EQ(network().serve(kB), 1U) << "the repeated question is genuine again";
  EXPECT_FALSE(leaked);
}

TEST_F(Secrecy_R41, WriteIsTheGcmThatTheFormatDescribes) {
  sim::SimOptions jumbo = clean_network();
  jumbo.frame_bytes = 8972;
  FramesRig rig(jumbo);
  rig.watch(message::Kind::write, true);
  rig.append(entry);
  Frame& sent = rig.seen.at(0);
  ASSERT_EQ(sent.size(), message::kOverheadBytes + entry.size());
  auto* const frame = reinterpret_cast<unsigned char*>(sent.data());
  constexpr int kHeaderBytes = sizeof(message::Header);
  std::array<unsigned char, 12> nonce{};
  std::memcpy(nonce.data(), frame + 8, 8);
  nonce[8] = kA.value;
  const message::Key key = message::decode_grant(rig.grant.blob)->key;
  const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> gcm(EVP_CIPHER_CTX_new(),
                                                                       EVP_CIPHER_CTX_free);
  Frame plain(entry.size());
  auto* const out = reinterpret_cast<unsigned char*>(plain.data());
  int bytes = 0;
  ASSERT_EQ(EVP_DecryptInit_ex(gcm.get(), EVP_aes_256_gcm(), nullptr,
                               reinterpret_cast<const unsigned char*>(key.data()), nonce.data()),
            1);
  ASSERT_EQ(EVP_DecryptUpdate(gcm.get(), nullptr, &bytes, frame, kHeaderBytes), 1);
  ASSERT_EQ(EVP_DecryptUpdate(gcm.get(), out, &bytes, frame + kHeaderBytes,
                              static_cast<int>(entry.size())),
            1);
  ASSERT_EQ(EVP_CIPHER_CTX_ctrl(gcm.get(), EVP_CTRL_GCM_SET_TAG, message::kTagBytes,
                                frame + kHeaderBytes + entry.size()),
            1);
  EXPECT_EQ(EVP_DecryptFinal_ex(gcm.get(), out, &bytes), 1);
  EXPECT_TRUE(plain == entry);
}

}  // namespace
}  // namespace caisson::transport::testing
