// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as the file of a segment, and as a piece of one: refused, or read within their
// bounds as entries that follow each other.
#include <algorithm>

#include "core/archive/holes.hpp"
#include "core/archive/piece_format.hpp"
#include "core/archive/segment_reader.hpp"
#include "tests/fuzz/file_in_memory.hpp"
#include "tests/fuzz/fuzz.hpp"

namespace {

using namespace caisson;
using fuzz::require;

// A fuzzer finds no checksum by itself.
void mend_label(std::vector<std::byte>& bytes, size_t at) {
  constexpr size_t kCovered = offsetof(archive::LabelLayout, checksum);
  const uint32_t checksum = log::crc32c(log::kCrcSeed, &bytes[at], kCovered);
  std::memcpy(&bytes[at + kCovered], &checksum, sizeof checksum);
}

void judge_segment(std::vector<std::byte>& bytes) {
  const auto found = archive::examine(fuzz::FileInMemory(bytes));
  if (!found) return;
  const archive::Segment& segment = found->segment;
  require(segment.summary.place_of(segment.end.end) <= bytes.size(), "its entries lie in the file");
  const auto all = archive::read_past_holes(fuzz::FileInMemory(bytes), segment);
  require(all && all->summary.place_of(all->end.end) <= bytes.size() &&
              (all->damaged || all->end == segment.end),
          "entries after a hole lie in the file, and make it damaged");
  archive::SegmentReader reader(std::make_unique<fuzz::FileInMemory>(bytes), segment);
  log::EntryView entry;
  for (Position last = segment.before(); reader.next(entry) == Code::ok; last = last + 1)
    require(entry.header.position == last.value + 1 && entry.cursor.end <= segment.end.end,
            "entries follow each other");
  require(segment.finished || reader.cursor() == segment.end, "a scan names only sound entries");
  const Position middle = segment.before() + (segment.end.position - segment.before()) / 2;
  require(reader.seek(middle) != Code::ok || reader.cursor().position == middle,
          "a seek arrives or fails");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view frame(reinterpret_cast<const char*>(data), size);
  if (const auto piece = archive::decode_piece(frame)) {
    const std::string again = archive::encode(*piece);
    require(again.size() == size && archive::encode(archive::decode_piece(again).value()) == again,
            "a piece can be written and read again");
  }
  const auto input = fuzz::as_bytes(data, size);
  std::vector<std::byte> bytes(input.begin(), input.end());
  judge_segment(bytes);
  if (size < 2 * archive::kLabelBytes) return 0;
  mend_label(bytes, 0);
  mend_label(bytes, size - archive::kLabelBytes);
  judge_segment(bytes);
  return 0;
}
