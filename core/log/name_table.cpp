// SPDX-License-Identifier: BSD-3-Clause
#include "core/log/name_table.hpp"

#include <isa-l/crc64.h>

#include <cstring>

#include "base/invariant.hpp"
#include "core/log/checkpoint_format.hpp"

namespace caisson::log {

namespace {

constexpr size_t kNamesPartBytes = size_t{32} << 10;
// Follows the header of a part with names. It tells even an empty one from a part with streams.
constexpr uint32_t kNamesMark = 0x454d414e;  // "NAME"

template <class T>
void put_bytes_of(const T& value, std::vector<std::byte>& out) {
  const size_t at = out.size();
  out.resize(at + sizeof value);
  std::memcpy(out.data() + at, &value, sizeof value);
}

}  // namespace

std::optional<Named> take_name(std::span<const std::byte>& bytes) {
  Named named;
  if (bytes.size() < sizeof named.record) return std::nullopt;
  std::memcpy(&named.record, bytes.data(), sizeof named.record);
  const auto rest = bytes.subspan(sizeof named.record);
  const size_t length = named.record.name_bytes;
  if (length == 0 || length > std::min(kRequestNameBytesMax, rest.size())) return std::nullopt;
  named.name = {reinterpret_cast<const char*>(rest.data()), length};
  bytes = rest.subspan(length);
  return named;
}

void put_name(const Named& named, std::vector<std::byte>& out) {
  put_bytes_of(named.record, out);
  const auto name = std::as_bytes(std::span(named.name));
  out.insert(out.end(), name.begin(), name.end());
}

uint64_t crc64_of(std::span<const std::byte> payload) {
  return crc64_ecma_refl(0, reinterpret_cast<const unsigned char*>(payload.data()), payload.size());
}

void NameTable::reset(Position trimmed) {
  by_end_.clear();
  by_name_.clear();
  trimmed_ = latest_ = trimmed;
  used_from_ = kNever;
}

const NameRecord* NameTable::find(std::string_view name, Position tail) const {
  const auto [first, end] = by_name_.equal_range(name);
  const auto found =
      std::find_if(first, end, [&](const auto& each) { return each.second.through >= tail.value; });
  return found == end ? nullptr : &found->second;
}

size_t NameTable::count(Position tail) const {
  return by_end_.size() -
         static_cast<size_t>(std::distance(by_end_.begin(), by_end_.lower_bound(tail.value)));
}

void NameTable::add(const Named& named) {
  const auto [first, end] = by_name_.equal_range(named.name);
  if (std::any_of(first, end,
                  [&](const auto& each) { return each.second.position == named.record.position; }))
    return;
  by_end_.emplace_hint(by_end_.end(), named.record.through,
                       by_name_.emplace_hint(end, named.name, named.record));
  latest_ = std::max(latest_, Position{named.record.position});
}

void NameTable::apply(Position at, std::span<const std::byte> name_payload) {
  used_from_ = std::min(used_from_, at);
  if (const auto named = take_name(name_payload)) add(*named);
}

void NameTable::take_over(Position at, std::span<const std::byte> checkpoint_part) {
  struct {
    CheckpointHeader header;
    uint32_t mark;
  } front{};
  if (checkpoint_part.size() < sizeof front) return;
  std::memcpy(&front, checkpoint_part.data(), sizeof front);
  if (front.header.streams != 0 || front.mark != kNamesMark) return;
  used_from_ = std::min(used_from_, at);
  auto rest = checkpoint_part.subspan(sizeof front);
  while (const auto named = take_name(rest)) {
    // A trim may end between a name entry and its request.
    if (named->record.position <= trimmed_.value + 1) add(*named);
  }
}

void NameTable::forget(Position committed) {
  while (!by_end_.empty() && by_end_.begin()->first < committed.value) {
    by_name_.erase(by_end_.begin()->second);
    by_end_.erase(by_end_.begin());
  }
}

void NameTable::rollback(Position tail) {
  CAISSON_INVARIANT(by_name_.size() == by_end_.size(), "both indexes hold the same names");
  if (used_from_ > tail) used_from_ = kNever;
  if (latest_ <= tail) return;
  latest_ = tail;
  std::erase_if(by_end_, [&](const auto& each) {
    // The name entry stands before its request.
    if (each.second->second.position - 1 <= tail.value) {
      latest_ = std::max(latest_, Position{each.second->second.position});
      return false;
    }
    by_name_.erase(each.second);
    return true;
  });
}

std::vector<std::vector<std::byte>> NameTable::carry(Position tail,
                                                     std::span<const std::byte> last) const {
  std::vector<std::vector<std::byte>> parts;
  if (!used()) return parts;
  CheckpointHeader header{};
  CAISSON_INVARIANT(last.size() >= sizeof header, "the names follow a whole part with streams");
  std::memcpy(&header, last.data(), sizeof header);
  header.streams = 0;
  const auto open_part = [&] {
    ++header.part;
    put_bytes_of(header, parts.emplace_back());
    put_bytes_of(kNamesMark, parts.back());
  };
  open_part();
  for (auto each = by_end_.lower_bound(tail.value); each != by_end_.end(); ++each) {
    if (parts.back().size() + sizeof(NameRecord) + kRequestNameBytesMax > kNamesPartBytes)
      open_part();
    put_name({each->second->second, each->second->first}, parts.back());
  }
  return parts;
}

}  // namespace caisson::log
