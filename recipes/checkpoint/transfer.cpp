// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/checkpoint/transfer.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cstring>

#include "base/text.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

namespace {

// The disk gets the bytes in steps, and may be so many steps behind.
constexpr uint64_t kStepBytes = 4 << 20;
constexpr uint64_t kStepsBehind = 4;

// Takes the files as one sequence, and calls visit(id, offset in the file, bytes) for each part of
// the range.
template <class Visit>
Result<void> for_each_part(const Listing& listing, uint64_t offset_bytes, uint64_t range_bytes,
                           Visit visit) {
  for (const auto& [id, file] : listing.files) {
    if (range_bytes == 0) break;
    if (offset_bytes >= file.bytes) {
      offset_bytes -= file.bytes;
      continue;
    }
    const uint64_t part_bytes = std::min(range_bytes, file.bytes - offset_bytes);
    if (auto done = visit(id, offset_bytes, part_bytes); !done) return done;
    range_bytes -= part_bytes;
    offset_bytes = 0;
  }
  return {};
}

tl::unexpected<Error> bad_checkpoint(Code code, const std::string& why) {
  return fail(code, "the state that another replica sent " + why +
                        ". Check that all replicas run the same program");
}

// A position determines every byte of a RocksDB's checkpoint. Two snapshots share no id of a file.
uint64_t identity_of(const Listing& listing) {
  const bool by_position = listing.kind == CheckpointKind::rocksdb || listing.files.empty();
  return (by_position ? listing.position : listing.files.begin()->first).value;
}

}  // namespace

Result<StateSnapshot> Transfer::begin_reading(Position wanted, uint64_t identity) {
  auto listing = store_->checkpoint();
  const Position position = listing->position;
  if (identity != 0 && identity != identity_of(*listing)) {
    return fail(Code::not_found, "a later checkpoint has replaced this one. Ask for any other");
  }
  if (position < wanted) {
    store_->demand(wanted);
    return fail(Code::not_yet, "the checkpoint of this replica is too old. Ask again later");
  }
  if (!store_->confirmed()) {
    return fail(Code::not_yet,
                "the checkpoint of this replica is not known to belong to its log. "
                "Ask another replica, or again later");
  }
  if (const auto damage = store_->damage()) return tl::unexpected(*damage);
  sent_.clear();
  const std::string encoded = encode_listing(*listing);
  const uint64_t listing_bytes = encoded.size();
  outgoing_head_.assign(reinterpret_cast<const char*>(&listing_bytes), sizeof listing_bytes);
  outgoing_head_ += encoded;
  outgoing_ = std::move(listing);
  return StateSnapshot{identity_of(*outgoing_), position,
                       outgoing_head_.size() + outgoing_->bytes()};
}

// The checksum of a snapshot's file runs along, so that a large one is read once, and no answer
// takes long.
Result<void> Transfer::read_part(Position id, uint64_t offset_bytes, std::span<char> out) {
  const std::string path = store_->path_of(id);
  const Listed& whole = outgoing_->files.at(id);
  Listed& sent = sent_[id];
  if (sent.bytes == 0 && !of_snapshots()) {
    if (auto sound = store_->verify(id, whole); !sound) return sound;
    sent = whole;
  }
  auto done = LocalFile::open(path, O_RDONLY).and_then([&](LocalFile file) {
    return file.read(offset_bytes, out);
  });
  if (done && sent.bytes < offset_bytes) done = read_on(path, sent, offset_bytes);
  if (done && sent.bytes < offset_bytes + out.size()) {
    const auto fresh = out.subspan(sent.bytes - offset_bytes);
    sent.checksum = extend_checksum(sent.checksum, {fresh.data(), fresh.size()});
    sent.bytes += fresh.size();
  }
  const bool differs =
      done ? sent.bytes == whole.bytes && sent.checksum != whole.checksum
           : done.error().code == Code::not_found || done.error().code == Code::damaged;
  if (!differs) return done;
  auto damage = damaged_file(path, whole);
  store_->note_damage(id, damage.value());
  return damage;
}

Result<size_t> Transfer::read(uint64_t offset, std::span<std::byte> out) {
  char* const to = reinterpret_cast<char*>(out.data());
  size_t filled = offset < outgoing_head_.size() ? outgoing_head_.copy(to, out.size(), offset) : 0;
  if (filled == out.size()) return filled;
  const auto done = for_each_part(
      *outgoing_, offset + filled - outgoing_head_.size(), out.size() - filled,
      [&](Position id, uint64_t offset_bytes, uint64_t bytes) -> Result<void> {
        return read_part(id, offset_bytes, {to + std::exchange(filled, filled + bytes), bytes});
      });
  if (!done) return tl::unexpected(done.error());
  return filled;
}

Result<void> Transfer::begin_writing(const StateSnapshot& snapshot) {
  held_ = {};
  checksums_.clear();
  incoming_head_.clear();
  incoming_.reset();
  incoming_bytes_ = 0;
  if (auto removed = remove_tree(store_->incoming_directory()); !removed) return removed;
  if (const uint64_t room = free_bytes(store_->directory()); room < snapshot.bytes) {
    return fail(Code::no_space,
                formatted("the state has {} bytes, but {} has room for {}. Free some space there",
                          snapshot.bytes, store_->directory(), room));
  }
  return make_directory(store_->incoming_directory()).map([&] { held_ = {snapshot, 0}; });
}

// Takes the bytes that belong to the length and the listing, and leaves the rest.
Result<void> Transfer::take_head(std::string_view& bytes) {
  incoming_head_ += bytes;
  const std::string_view all = std::exchange(bytes, {});
  uint64_t listing_bytes = 0;
  if (incoming_head_.size() < sizeof listing_bytes) return {};
  std::memcpy(&listing_bytes, incoming_head_.data(), sizeof listing_bytes);
  if (incoming_head_.size() - sizeof listing_bytes < listing_bytes) return {};
  const size_t head_bytes = sizeof listing_bytes + listing_bytes;
  bytes = all.substr(all.size() - (incoming_head_.size() - head_bytes));
  incoming_head_.resize(head_bytes);
  auto listing = decode_listing(std::string_view(incoming_head_).substr(sizeof listing_bytes));
  if (!listing) return bad_checkpoint(listing.error().code, listing.error().message);
  const auto own = store_->checkpoint();
  if (listing->log != own->log || listing->kind != own->kind)
    return bad_checkpoint(Code::wrong_cluster, "is of another log, or of another kind");
  incoming_ = std::move(*listing);
  return {};
}

Result<void> Transfer::write_part(Position id, uint64_t offset_bytes, std::string_view part) {
  auto file = LocalFile::open(store_->incoming_path_of(id), O_WRONLY | O_CREAT);
  if (!file) return tl::unexpected(file.error());
  checksums_[id] = extend_checksum(checksums_[id], part);
  if (auto written = file->write(offset_bytes, part); !written) return written;
  const uint64_t step = (offset_bytes + part.size()) / kStepBytes;
  if (step == offset_bytes / kStepBytes) return {};
  return file->write_behind((step - std::min(step, kStepsBehind)) * kStepBytes);
}

Result<void> Transfer::write(uint64_t offset, std::span<const std::byte> bytes) {
  if (offset != incoming_bytes_) return bad_checkpoint(Code::damaged, "is out of order");
  incoming_bytes_ += bytes.size();
  auto taken = take(as_text(bytes));
  held_ = taken ? StatePart{held_.snapshot, incoming_bytes_} : StatePart{};
  return taken;
}

Result<void> Transfer::take(std::string_view rest) {
  if (!incoming_) {
    if (auto taken = take_head(rest); !taken) return taken;
    if (!incoming_) return {};
  }
  return for_each_part(
      *incoming_, incoming_bytes_ - rest.size() - incoming_head_.size(), rest.size(),
      [&](Position id, uint64_t offset_bytes, uint64_t part_bytes) -> Result<void> {
        const std::string_view part = rest.substr(0, part_bytes);
        rest.remove_prefix(part_bytes);
        return write_part(id, offset_bytes, part);
      });
}

Result<void> Transfer::finish() {
  held_ = {};
  if (!incoming_ || incoming_bytes_ != incoming_head_.size() + incoming_->bytes()) {
    return bad_checkpoint(Code::damaged, "is not as long as its list of files says");
  }
  for (auto& [id, listed] : incoming_->files) {
    // A replica of 0.2.0 sends the listing of a RocksDB without checksums.
    if (!incoming_->has_checksums) listed.checksum = checksums_[id];
    if (listed.checksum != checksums_[id])
      return bad_checkpoint(Code::damaged, "does not match the checksum of " + listed.name);
    // An empty file has no part in the transfer, and is created only here.
    auto file = LocalFile::open(store_->incoming_path_of(id), O_WRONLY | O_CREAT);
    if (!file) return tl::unexpected(file.error());
    if (auto synced = file->sync(); !synced) return synced;
  }
  incoming_->has_checksums = true;
  if (auto done = store_->install(*incoming_); !done) return done;
  return remove_tree(store_->incoming_directory());
}

}  // namespace checkpoint
}  // namespace caisson::recipes
