// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/mender.hpp"

#include <cstring>

#include "pmem/disk_region.hpp"

namespace caisson::replication {

bool Mender::mend(const log::Cursor& at, Offset end) {
  auto* const disk = dynamic_cast<pmem::DiskRegion*>(&c_.region);
  const auto own_file = [disk](Offset from, void* into, size_t bytes) {
    return disk->read_from_disk(from, {static_cast<std::byte*>(into), bytes});
  };
  bool mended = disk != nullptr && mend_from(own_file, at, end);
  const auto ask = [&](ReplicaId peer) {
    const auto its_ring = [this, peer](Offset from, void* into, size_t bytes) {
      return c_.endpoint.read(peer, from, into, bytes);
    };
    mended = mended || mend_from(its_ring, at, end);
  };
  const ReplicaSet near = c_.options.peers - c_.options.far;
  for_each(near, ask);
  // The poller stands still until a peer answers, which the other voters of a site would notice.
  if (!c_.elector() || (near & c_.membership().electors()).empty()) for_each(c_.options.far, ask);
  return mended;
}

bool Mender::mend_from(const Read& read, const log::Cursor& at, Offset end) {
  return fetch(read, at, end) && store_differing(at) == Code::ok &&
         log::step(c_.state.ring(), at, end).reason == log::Break::none;
}

// Fetches the entry after `at` from a copy, where it has the same offset. The fetched entry must
// have the term that this log has noted for its position (P14), because an orphan of another term
// may continue the same chain.
bool Mender::fetch(const Read& read, const log::Cursor& at, Offset end) {
  const uint64_t room = end - at.end;
  log::EntryHeader header;
  if (room < sizeof header || !read(at.end, &header, sizeof header)) return false;
  const uint64_t bytes = log::entry_bytes(header.payload_bytes);
  if (!log::header_sound(header) || bytes > room) return false;
  fetched_.resize(bytes);
  if (!read(at.end, fetched_.data(), bytes)) return false;
  // Check the header again, in the very bytes that will be stored, because the peer may have
  // changed it since.
  header = log::load_header(fetched_.data());
  const uint32_t hash = log::header_hash(header);
  const Position p = at.position + 1;
  if (!log::header_sound(header, hash) || log::entry_bytes(header.payload_bytes) != bytes ||
      Position{header.position} != p || header.offset_line != log::offset_line(at.end) ||
      Term{header.term} != c_.state.term_at(p)) {
    return false;
  }
  const uint32_t crc =
      log::crc32c(log::kCrcSeed, fetched_.data() + log::kHeaderBytes, header.payload_bytes);
  return log::chain_next(at.chain, hash, crc) == header.chain;
}

// Writes only the lines that differ. If the process ends in the middle, every good line is as it
// was (P15).
Code Mender::store_differing(const log::Cursor& at) {
  for (uint64_t i = 0; i < fetched_.size(); i += kCacheLineBytes) {
    const std::byte* const line = fetched_.data() + i;
    if (std::memcmp(c_.state.ring().at(at.end + i), line, kCacheLineBytes) == 0) continue;
    c_.region.store_ring(at.end + i, line, kCacheLineBytes);
  }
  if (!c_.outbox.on_disk()) return c_.region.persist_ring(at.end, fetched_.size());
  c_.region.begin_persist();  // the fault was in memory, so nothing has to wait for the disk
  return Code::ok;
}

}  // namespace caisson::replication
