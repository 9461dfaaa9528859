// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/transfer.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cstring>

namespace caisson::recipes::rocks {

namespace {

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

}  // namespace

// A position determines every byte of its checkpoint, and so serves as the identity.
Result<StateSnapshot> Transfer::begin_reading(Position wanted, uint64_t identity) {
  auto listing = store_->checkpoint();
  const Position position = listing->position;
  if (identity != 0 && identity != position.value) {
    return fail(Code::not_found, "a later checkpoint has replaced this one. Ask for any other");
  }
  if (position < wanted) {
    return fail(Code::not_yet, "the checkpoint of this replica is too old. Ask again later");
  }
  if (!store_->confirmed()) {
    return fail(Code::not_yet,
                "the checkpoint of this replica is not known to belong to its log. "
                "Ask another replica, or again later");
  }
  if (const auto damage = store_->damage()) return tl::unexpected(*damage);
  verified_ = {};
  const std::string encoded = encode(without_checksums(*listing));
  const uint64_t listing_bytes = encoded.size();
  outgoing_head_.assign(reinterpret_cast<const char*>(&listing_bytes), sizeof listing_bytes);
  outgoing_head_ += encoded;
  outgoing_ = std::move(listing);
  return StateSnapshot{position.value, position, outgoing_head_.size() + outgoing_->bytes()};
}

Result<size_t> Transfer::read(uint64_t offset, std::span<std::byte> out) {
  char* const to = reinterpret_cast<char*>(out.data());
  size_t filled = offset < outgoing_head_.size() ? outgoing_head_.copy(to, out.size(), offset) : 0;
  if (filled == out.size()) return filled;
  const auto done = for_each_part(
      *outgoing_, offset + filled - outgoing_head_.size(), out.size() - filled,
      [&](Position id, uint64_t offset_bytes, uint64_t bytes) -> Result<void> {
        if (id != verified_) {
          if (auto sound = store_->verify(id, outgoing_->files.at(id)); !sound) return sound;
          verified_ = id;
        }
        auto file = LocalFile::open(store_->path_of(id), O_RDONLY);
        if (!file) return tl::unexpected(file.error());
        return file->read(offset_bytes, {to + std::exchange(filled, filled + bytes), bytes});
      });
  if (!done) return tl::unexpected(done.error());
  return filled;
}

Result<void> Transfer::begin_writing(const StateSnapshot&) {
  incoming_head_.clear();
  incoming_.reset();
  incoming_bytes_ = 0;
  if (auto removed = remove_tree(store_->incoming_directory()); !removed) return removed;
  return make_directory(store_->incoming_directory());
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
  incoming_ = without_checksums(std::move(*listing));
  incoming_->has_checksums = true;  // write() computes them
  return {};
}

Result<void> Transfer::write(uint64_t offset, std::span<const std::byte> bytes) {
  if (offset != incoming_bytes_) return bad_checkpoint(Code::damaged, "is out of order");
  incoming_bytes_ += bytes.size();
  std::string_view rest = as_text(bytes);
  if (!incoming_) {
    if (auto taken = take_head(rest); !taken) return taken;
    if (!incoming_) return {};
  }
  return for_each_part(
      *incoming_, incoming_bytes_ - rest.size() - incoming_head_.size(), rest.size(),
      [&](Position id, uint64_t offset_bytes, uint64_t part_bytes) -> Result<void> {
        auto file = LocalFile::open(store_->incoming_path_of(id), O_WRONLY | O_CREAT);
        if (!file) return tl::unexpected(file.error());
        const std::string_view part = rest.substr(0, part_bytes);
        rest.remove_prefix(part_bytes);
        uint32_t& checksum = incoming_->files.at(id).checksum;
        checksum = extend_checksum(checksum, part);
        return file->write(offset_bytes, part);
      });
}

Result<void> Transfer::finish() {
  if (!incoming_ || incoming_bytes_ != incoming_head_.size() + incoming_->bytes()) {
    return bad_checkpoint(Code::damaged, "is not as long as its list of files says");
  }
  for (const auto& [id, listed] : incoming_->files) {
    // An empty file has no part in the transfer, and is created only here.
    auto file = LocalFile::open(store_->incoming_path_of(id), O_WRONLY | O_CREAT);
    if (!file) return tl::unexpected(file.error());
    if (auto synced = file->sync(); !synced) return synced;
  }
  if (auto done = store_->install(*incoming_); !done) return done;
  return remove_tree(store_->incoming_directory());
}

}  // namespace caisson::recipes::rocks
