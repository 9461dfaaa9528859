// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as an Ethernet packet, and as a frame, an introduction or a grant of the message
// fabric: refused, or taken apart within their bounds. Whatever a network does with writes and
// their answers, each write is stored once, and only a stored prefix is reported.
#include <algorithm>
#include <set>

#include "tests/fuzz/fuzz.hpp"
#include "transport/dpdk/packet_format.hpp"
#include "transport/message/receive_window.hpp"
#include "transport/message/send_window.hpp"

namespace {

using namespace caisson;
using namespace caisson::transport::message;
using fuzz::require;

void judge_decoders(Bytes bytes) {
  if (const auto packet = transport::dpdk::decode_packet(bytes);
      packet && !packet->payload.empty()) {
    require(&packet->payload.back() <= &bytes.back(), "a payload lies within its packet");
    bytes = packet->payload;
  }
  if (const auto frame = decode_frame(bytes)) {
    require(frame->part.size() + frame->rest.size() + kOverheadBytes == bytes.size(),
            "the parts of a frame add up");
    require(frame->header.from <= kReplicaIdMax, "a sender is a replica");
  }
  if (const auto said = decode_introduction(bytes)) {
    require(std::ranges::equal(encode(*said), bytes), "an introduction has one encoding");
    require(piece_bytes_of(said->frame_bytes_max) > sizeof(StandingPart), "every frame fits");
  }
  if (const auto grant = decode_grant(bytes))
    require(std::ranges::equal(encode(*grant), bytes), "a grant has one encoding");
}

void judge_windows(fuzz::Reader in) {
  SendWindow sender(Offset{0}, 448, 100'000);
  ReceiveWindow receiver;
  std::vector<SendWindow::Write> writes;
  std::vector<std::pair<Header, Arrivals>> answers;
  std::set<std::pair<uint64_t, uint64_t>> stored;  // sequence, end
  Offset end, whole;
  uint64_t now_ns = 1, count = 0;
  while (!in.empty()) {
    const auto step = in.take<uint8_t>();
    const auto amount = in.take<uint8_t>();
    now_ns += 100u * amount;
    if (step % 4 == 0) sender.extend(end = end + 64u * amount);
    if (step % 16 == 1) sender.send_commit_after(now_ns + amount);
    if (step % 4 == 2 && !writes.empty()) {
      const SendWindow::Write& write = writes[writes.size() - 1 - amount % writes.size()];
      if (receiver.admit(write.sequence)) {
        require(write.sequence >= count &&
                    stored.emplace(write.sequence, write.at.value + write.bytes).second,
                "a write is stored once");
      }
      for (; !stored.empty() && stored.begin()->first == count; ++count)
        whole.value = stored.extract(stored.begin()).value().second;
      answers.emplace_back(
          Header{.sequence = receiver.expected(), .at = write.number},
          receiver.later().empty() ? Arrivals{} : load<Arrivals>(receiver.later()));
    }
    if (step % 4 == 3 && !answers.empty()) {
      const auto& [header, later] = answers[answers.size() - 1 - amount % answers.size()];
      sender.on_answer(header, &later, now_ns);
    }
    while (SendWindow::Write* const write = sender.next(now_ns)) {
      require(write->at + write->bytes <= end, "only bytes that were handed over are sent");
      sender.sent(*write, ++now_ns);
      writes.push_back(*write);
    }
    require(sender.persisted() <= whole, "only a stored prefix is reported");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  judge_decoders(fuzz::as_bytes(data, size));
  judge_windows({data, size});
  return 0;
}
