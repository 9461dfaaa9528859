// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/files/mark_format.hpp"

#include <cstring>
#include <type_traits>

#include "core/log/crc32c.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kMarkMagic = 0x314b52414d534943;  // "CISMARK1"

struct Layout {
  uint64_t magic;
  uint32_t checksum;  // CRC32C of the whole, with this field 0
  uint32_t ended;     // 0 or 1
  uint64_t generation;
  std::array<uint8_t, 16> cluster;
  uint64_t log;
  std::array<uint8_t, 16> region_file;
  uint64_t region_id;
  uint64_t incarnation;
  uint64_t promised;
  uint64_t committed;
  std::array<uint8_t, 16> boot;
  std::array<uint8_t, 16> reserved;
};
static_assert(sizeof(Layout) == kMarkBytes);
static_assert(std::is_trivially_copyable_v<Layout>);

uint32_t checksum_of(Layout layout) {
  layout.checksum = 0;
  return log::crc32c(~uint32_t{0}, &layout, sizeof layout);
}

}  // namespace

MarkBytes encode(const Mark& mark) {
  Layout layout{};
  layout.magic = kMarkMagic;
  layout.ended = mark.ended ? 1 : 0;
  layout.generation = mark.generation;
  layout.cluster = mark.log.cluster;
  layout.log = mark.log.log;
  layout.region_file = mark.region_file;
  layout.region_id = mark.memory.region_id;
  layout.incarnation = mark.memory.incarnation.value;
  layout.promised = mark.memory.promised.value;
  layout.committed = mark.memory.committed.value;
  layout.boot = mark.boot;
  layout.checksum = checksum_of(layout);
  MarkBytes bytes;
  std::memcpy(bytes.data(), &layout, sizeof layout);
  return bytes;
}

std::optional<Mark> decode_mark(std::span<const std::byte> bytes) {
  Layout layout;
  if (bytes.size() < sizeof layout) return std::nullopt;
  std::memcpy(&layout, bytes.data(), sizeof layout);
  const bool whole = layout.magic == kMarkMagic && layout.checksum == checksum_of(layout);
  if (!whole || layout.ended > 1 || layout.generation == 0) return std::nullopt;
  Mark mark;
  mark.generation = layout.generation;
  mark.log = {layout.cluster, layout.log};
  mark.region_file = layout.region_file;
  mark.boot = layout.boot;
  mark.ended = layout.ended != 0;
  mark.memory = {layout.region_id, Incarnation{layout.incarnation}, Term{layout.promised},
                 Position{layout.committed}};
  return mark;
}

std::optional<Mark> newest_mark(std::span<const std::byte> file) {
  std::optional<Mark> newest;
  for (size_t at = 0; at + kMarkBytes <= file.size() && at < kMarkFileBytes; at += kMarkSlotBytes) {
    const auto mark = decode_mark(file.subspan(at, kMarkBytes));
    if (mark && (!newest || mark->generation > newest->generation)) newest = mark;
  }
  return newest;
}

}  // namespace caisson::engine
