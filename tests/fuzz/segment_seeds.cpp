// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/piece_format.hpp"
#include "core/archive/segment_writer.hpp"
#include "tests/fuzz/file_in_memory.hpp"
#include "tests/fuzz/ring_builder.hpp"
#include "tests/fuzz/seeds.hpp"

namespace caisson::fuzz {

void segment_seeds(const AddSeed& add) {
  RingBuilder ring;
  const log::Cursor before = ring.tail();
  const log::TimeMark mark{.archived = 1, .wall_ns = 17};
  const auto mark_bytes = std::as_bytes(std::span(&mark, 1));
  for (size_t i = 0; i < 9; ++i) {
    log::EntryHeader header{};
    header.term = 1 + i / 4;
    header.kind = static_cast<uint8_t>(i % 3 == 2 ? log::Kind::noop : log::Kind::data);
    ring.append(header, i % 3 == 2 ? std::vector(mark_bytes.begin(), mark_bytes.end())
                                   : std::vector<std::byte>(20 * i));
  }
  const std::span entries(ring.ring().at(before.end), ring.tail().end - before.end);

  const archive::LabelLayout label =
      archive::encode(archive::Label{fuzz_identity(), {before, before}});
  const auto label_bytes = std::as_bytes(std::span(&label, 1));
  std::vector file(label_bytes.begin(), label_bytes.end());
  const auto add_file = [&] { add({reinterpret_cast<const char*>(file.data()), file.size()}); };
  archive::SegmentWriter writer(std::make_unique<FileInMemory>(file), fuzz_identity(),
                                archive::Outline(before));
  if (writer.append({before.end, entries})) add_file();
  if (writer.finish()) add_file();

  add(archive::encode(archive::Piece{fuzz_identity(), archive::Piece::Kind::ask, 5, Position{9}}));
  add(archive::encode(archive::Piece{fuzz_identity(), archive::Piece::Kind::give, 5, Position{9},
                                     before, before.end, entries}));
}

}  // namespace caisson::fuzz
