// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as the frames of a mirror or of its source: refused with a typed error, or a
// value that is read again as it was written. A store takes only entries that its readers can
// verify.
#include "core/feed/feed_format.hpp"
#include "core/feed/store.hpp"
#include "core/mirror/memory_ring.hpp"
#include "tests/fuzz/fuzz.hpp"
#include "tests/fuzz/ring_builder.hpp"

namespace {

using namespace caisson;
using namespace caisson::fuzz;

template <class Decode, class Encode>
void check_body(feed::Bytes body, Decode decode, Encode encode) {
  const auto value = decode(body);
  if (!value) return require(value.error().code == Code::invalid, "a refusal is typed");
  const std::string written = encode(*value);
  const auto again = decode(feed::bytes_in(written).subspan(sizeof(feed::Prefix)));
  require(again && encode(*again) == written, "a frame can be written and read again");
}

void check_entries(const feed::Frame& frame) {
  static const auto ring = mirror::MemoryRing::make(kFuzzRingBytes).value();
  feed::MirrorRing store(fuzz_identity(), ring->data(), kFuzzRingBytes);
  (void)store.take({Offset{frame.prefix.first}, frame.body});
  log::EntryView entry;
  for (Position p = store.state().trimmed() + 1; p <= store.state().committed(); p = p + 1)
    require(store.state().read(p, entry) == Code::ok, "a reader can verify each entry");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto frame = feed::frame_at(fuzz::as_bytes(data, size));
  if (!frame) return 0;
  fuzz::require(frame->bytes() <= size, "a frame lies within its bytes");
  const auto numbered = [](const auto& value) { return feed::encode(1, value); };
  check_body(frame->body, feed::decode_ask, numbered);
  check_body(frame->body, feed::decode_state, numbered);
  check_body(frame->body, feed::decode_report,
             [](const feed::Report& report) { return feed::encode(report); });
  check_entries(*frame);
  return 0;
}
