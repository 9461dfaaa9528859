// SPDX-License-Identifier: BSD-3-Clause
// The message fabric believes no frame that is forged, repeated or late.
#include <openssl/evp.h>

#include <set>

#include "tests/transport/frames_rig.hpp"
#include "transport/message/authenticator.hpp"
#include "transport/message/send_window.hpp"

namespace caisson::transport::testing {
namespace {

using message::Kind;

class Messages_R54 : public ::testing::Test, protected FramesRig {
 protected:
  Frame held(size_t bytes = 64) { return region(kB).ring_bytes_at(Offset{0}, bytes); }
  void inject_each_flip(ReplicaId to, const Frame& genuine) {
    for (size_t bit = 0; bit < 8 * genuine.size(); ++bit) {
      Frame frame = genuine;
      frame[bit / 8] ^= static_cast<std::byte>(1 << bit % 8);
      network().inject(to, frame);
    }
    run();
  }
};

TEST_F(Messages_R54, AcknowledgedBytesSurviveAPowerCutAfterOneRoundTrip) {
  append(filled(1024, 1));
  run(2 * clean_network().frame_ns + 4 * kTurnNs);
  ASSERT_EQ(persisted, end);
  for (const ReplicaId id : {kA, kB}) {
    region(id).power_cut(7);
    EXPECT_TRUE(region(id).ring_bytes_at(Offset{0}, 1024) == filled(1024, 1));
  }
}

TEST_F(Messages_R54, FirstRevocationPersistsTheStoresOfADeadProcess) {
  region(kB).store_ring(Offset{0}, filled(1024, 1).data(), 1024);
  restart(kB);
  ASSERT_EQ(at(kB).revoke_all(), Code::ok);
  EXPECT_EQ(region(kB).unpersisted_lines(), 0u);
}

TEST_F(Messages_R54, ChangedWriteStoresNothing) {
  watch(Kind::write, false);
  append(filled(64, 1));
  inject_each_flip(kB, seen.at(0));
  EXPECT_TRUE(held(kRingBytes) == Frame(kRingBytes));
  EXPECT_GT(count(kB, "forged"), 0u);
  EXPECT_FALSE(fenced) << "a forged generation has ended a sound grant";
  network().inject(kB, seen.at(0));
  run();
  EXPECT_EQ(persisted, end);
}

TEST_F(Messages_R54, ChangedAcknowledgementCountsForNothing) {
  watch(Kind::persisted, false);
  append(filled(64, 1));
  run();
  inject_each_flip(kA, seen.at(0));
  EXPECT_EQ(persisted, Offset{0});
  network().inject(kA, seen.at(0));
  run();
  EXPECT_EQ(persisted, end);
}

TEST_F(Messages_R54, ChangedOrReplayedQuestionIsNotAnswered) {
  watch(Kind::read, true);
  std::byte first{};
  ASSERT_TRUE(at(kA).read(kB, Offset{0}, &first, 1));
  const Frame question = std::exchange(seen, {}).at(0);
  watch(Kind::data, true);
  network().inject(kB, question);
  inject_each_flip(kB, question);
  EXPECT_EQ(seen.size(), 0u);
}

TEST_F(Messages_R54, WriteReplayedAfterAWrapStoresNothing) {
  watch(Kind::write, true);
  append(filled(kRingBytes, 1));
  run(5'000'000);
  append(filled(64, 2));
  run();
  ASSERT_EQ(persisted, end);
  network().inject(kB, seen.at(0));
  run();
  EXPECT_EQ(held(), filled(64, 2));
}

TEST_F(Messages_R54, WriteOfAnOlderGrantOfTheSameWriterStoresNothing) {
  watch(Kind::write, false);
  append(filled(64, 1));
  lead();
  network().inject(kB, seen.at(0));
  run();
  EXPECT_EQ(held(), Frame(64));
  EXPECT_FALSE(fenced);
}

TEST_F(Messages_R54, BytesAfterAMissingWriteAreNotAcknowledged) {
  network().tap = [](ReplicaId to, const Frame& frame) {
    return to != kB || message::decode_frame(frame)->header.sequence != 1;
  };
  for (uint64_t i = 0; i < 4; ++i) append(filled(64, i));
  run();
  EXPECT_EQ(persisted, Offset{64});
  network().tap = nullptr;
  run(2 * sim::kFramesRoundTripNs);
  EXPECT_EQ(persisted, end);
}

TEST_F(Messages_R54, SecondAttachmentOfAGrantIsNeverAcknowledged) {
  watch(Kind::persisted, true);
  append(filled(64, 1));
  run();
  ASSERT_EQ(at(kA).attach(kB, grant, end), Code::ok);
  append(filled(64, 2));
  network().inject(kA, seen.at(0));
  run(300 * sim::kFramesRoundTripNs);
  EXPECT_EQ(persisted, Offset{64});
  EXPECT_TRUE(fenced);
}

TEST_F(Messages_R54, RestartedWriterDoesNotUseTheKeyOfItsPredecessor) {
  restart(kA);
  EXPECT_EQ(at(kA).attach(kB, grant, end), Code::again);
}

TEST_F(Messages_R54, OverwrittenBytesAreNotSent) {
  fabric.set_cut(kA, kB, true);
  append(filled(kRingBytes, 1));
  append(filled(64, 2));
  fabric.set_cut(kA, kB, false);
  run();
  EXPECT_TRUE(fenced);
  EXPECT_EQ(persisted, Offset{0});
}

TEST_F(Messages_R54, PoisonedTargetAcknowledgesNothing) {
  region(kB).poison_ring_page(Offset{0});
  at(kB).publish_promise(Term{1}, 7);
  append(filled(64, 1));
  run();
  EXPECT_EQ(persisted, Offset{0});
  EXPECT_EQ(at(kA).standing_of(kB).promised, Term{0});
}

TEST_F(Messages_R54, LateAnswerProvesNoPromise) {
  at(kB).publish_promise(Term{1}, 7);
  watch(Kind::standing, true);
  ASSERT_EQ(at(kA).standing_of(kB).promised, Term{1});
  at(kB).publish_promise(Term{2}, 7);
  network().inject(kA, seen.at(0));
  EXPECT_EQ(at(kA).standing_of(kB).promised, Term{2});
}

TEST_F(Messages_R54, WaitingPollerServesItsPeersAndWaitsOnlyOnce) {
  network().turns = [](ReplicaId) { return false; };
  at(kC).publish_promise(Term{1}, 7);
  append(filled(64, 1));
  for (int i = 0; i < 3; ++i) EXPECT_EQ(at(kB).standing_of(kC).promised, Term{0});
  EXPECT_EQ(held(), filled(64, 1));
  EXPECT_EQ(count(kB, "reads_late"), 1u);
  network().turns = [](ReplicaId) { return true; };
  run();
  EXPECT_EQ(at(kB).standing_of(kC).promised, Term{1});
}

TEST_F(Messages_R54, LateIntroductionOfADeadProcessIsOvercome) {
  const Frame late = fabric.open_endpoint(kB)->introduction(kA, 0);
  restart(kB);
  ASSERT_EQ(at(kA).meet(kB, late), Code::ok);
  (void)at(kA).introduction(kB, fabric.now_ns());  // its first answer is lost
  run(5 * sim::kFramesRoundTripNs);
  lead();
  append(filled(64, 1));
  run();
  EXPECT_EQ(persisted, end);
}

TEST_F(Messages_R54, NoTwoFramesOfASenderShareANonce) {
  watch(Kind::write, false);
  append(filled(65'536, 1));
  run(10 * sim::kFramesRoundTripNs);
  std::set<uint64_t> numbers;
  for (const Frame& frame : seen) numbers.insert(message::decode_frame(frame)->header.number);
  EXPECT_GT(count(kA, "repeated"), 0u);
  EXPECT_EQ(numbers.size(), seen.size());
}

TEST_F(Messages_R54, TagIsTheGmacThatTheFormatDescribes) {
  network().without_encryption = just(kB);
  restart(kB);
  lead();
  watch(Kind::write, true);
  append(filled(200, 1));
  const auto* const frame = reinterpret_cast<const unsigned char*>(seen.at(0).data());
  const size_t covered = seen[0].size() - message::kTagBytes;
  std::array<unsigned char, 12> nonce{};
  std::memcpy(nonce.data(), frame + 8, 8);
  nonce[8] = kA.value;
  const OSSL_PARAM parameters[] = {
      OSSL_PARAM_construct_octet_string("iv", nonce.data(), nonce.size()),
      OSSL_PARAM_construct_end()};
  const message::Key key = message::decode_grant(grant.blob)->key;
  std::array<unsigned char, message::kTagBytes> tag{};
  ASSERT_NE(EVP_Q_mac(nullptr, "GMAC", nullptr, "AES-256-GCM", parameters, key.data(), key.size(),
                      frame, covered, tag.data(), tag.size(), nullptr),
            nullptr);
  EXPECT_TRUE(std::equal(tag.begin(), tag.end(), frame + covered));
}

TEST_F(Messages_R54, HeartbeatNeedsFullFramesBothDirectionsAndAGenuineTag) {
  const auto a = fabric.open_heartbeats(kA), b = fabric.open_heartbeats(kB);
  const auto advances = [&] {
    uint64_t before = 0;
    for (int i = 0; i < 20; ++i, run()) {
      if (i == 10) before = a->read(kB).counter;
      a->beat();
      b->beat();
    }
    return a->read(kB).counter != before;
  };
  network().tap = [](ReplicaId, const Frame& frame) { return frame.size() < 1000; };
  EXPECT_FALSE(advances()) << "although the network's MTU is too small";
  watch(Kind::beat, true);
  EXPECT_TRUE(advances());
  fabric.set_cut(kA, kB, true);
  EXPECT_FALSE(advances());
  fabric.set_cut(kB, kA, true);
  EXPECT_FALSE(advances());
  const uint64_t last = a->read(kB).counter;
  Frame forged = seen.back();  // of B, with a later echo
  forged[offsetof(message::Header, at) + 6] = std::byte{1};
  network().inject(kA, forged);
  run();
  EXPECT_EQ(a->read(kB).counter, last);
}

TEST(SendWindow_R54, PauseOfAProcessDelaysNoLaterCommitCell) {
  constexpr uint64_t kLimitNs = 100'000;
  constexpr uint64_t kResumedNs = 60'000'000'000;
  message::SendWindow window(Offset{0}, 448, kLimitNs);
  window.extend(Offset{64});
  window.sent(*window.next(1), 1);
  window.on_answer({.sequence = 1, .at = 1}, nullptr, kResumedNs);

  window.send_commit_after(kResumedNs);
  const message::SendFlow::Write* const write = window.next(kResumedNs + kLimitNs);
  ASSERT_NE(write, nullptr);
  EXPECT_TRUE(write->with_commit);
}

}  // namespace
}  // namespace caisson::transport::testing
