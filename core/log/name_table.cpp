// SPDX-License-Identifier: BSD-3-Clause
#include "core/log/name_table.hpp"

#include <isa-l/crc64.h>

#include <cstring>

#include "base/invariant.hpp"
#include "core/log/checkpoint_format.hpp"
#include "core/log/name_digest.hpp"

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

FirstRequest request_of(const NameRecord& record) {
  return {{Term{record.term}, Position{record.position}},
          fingerprint_of(record.payload_crc64, record.payload_bytes)};
}

}  // namespace

void put_name(const Named& named, std::vector<std::byte>& out) {
  put_bytes_of(named.record, out);
  const auto name = std::as_bytes(std::span(named.name));
  out.insert(out.end(), name.begin(), name.end());
}

void put_tick(uint64_t tick, std::vector<std::byte>& out) { put_bytes_of(tick, out); }

uint64_t crc64_of(std::span<const std::byte> payload) {
  return crc64_ecma_refl(0, reinterpret_cast<const unsigned char*>(payload.data()), payload.size());
}

void NameTable::reset(Position trimmed) {
  by_end_.clear();
  by_name_.clear();
  trimmed_ = latest_ = trimmed;
  used_from_ = kNever;
  recent_ = {};
  saw_first_part_ = false;
}

std::optional<FirstRequest> NameTable::find(std::string_view name, Position tail) const {
  const auto [first, end] = by_name_.equal_range(name);
  const auto found =
      std::find_if(first, end, [&](const auto& each) { return each.second.through >= tail.value; });
  if (found != end) return request_of(found->second);
  return recent_.find(digest_of_name(name));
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
  const auto named = take_name(name_payload);
  if (!named) return;
  add(*named);
  uint64_t tick = 0;
  if (name_payload.size() < sizeof tick) return;
  std::memcpy(&tick, name_payload.data(), sizeof tick);
  recent_.advance(tick);
  recent_.add(digest_of_name(named->name), request_of(named->record));
}

void NameTable::apply_noop(std::span<const std::byte> payload) {
  TickPayload ticked;
  if (payload.size() != sizeof ticked) return;
  std::memcpy(&ticked, payload.data(), sizeof ticked);
  if (ticked.mark == kTickMark) recent_.advance(ticked.tick);
}

void NameTable::take_over(Position at, std::span<const std::byte> checkpoint_part) {
  struct {
    CheckpointHeader header;
    uint32_t mark;
  } front{};
  if (checkpoint_part.size() < sizeof front.header) return;
  std::memcpy(&front, checkpoint_part.data(), std::min(checkpoint_part.size(), sizeof front));
  // A trim may end within a checkpoint. Its last parts would leave a gap among the recent names.
  saw_first_part_ |= front.header.part == 0;
  if (front.header.streams == 0 && saw_first_part_)
    recent_.take_over(checkpoint_part.subspan(sizeof front.header));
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
  recent_.rollback(tail);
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
  for (std::vector<std::byte>& part : recent_.carry(sizeof header)) {
    ++header.part;
    std::memcpy(part.data(), &header, sizeof header);
    parts.push_back(std::move(part));
  }
  return parts;
}

}  // namespace caisson::log
