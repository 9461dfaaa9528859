// SPDX-License-Identifier: BSD-3-Clause
// Entries whose payload is not staged. It goes to the rings before its header. That is allowed,
// because no byte of the entry counts before fanned_end_ has passed it.
#include <algorithm>
#include <cstring>

#include "core/log/run_writer.hpp"
#include "core/replication/leader.hpp"
#include "core/replication/leader_writing.hpp"

namespace caisson::replication {

// Writes a payload from the caller's memory to the rings, and returns its checksum.
uint32_t Leader::stream_out(Offset at, std::span<const std::byte> payload) {
  uint32_t crc = log::kCrcSeed;
  while (payload.size() >= kCacheLineBytes) {
    const size_t whole = payload.size() / kCacheLineBytes * kCacheLineBytes;
    const size_t n = std::min(whole, kChunkBytes);
    crc = log::crc32c(crc, payload.data(), n);
    c_.endpoint.fan_out(in_sync_, at, payload.data(), n);
    payload = payload.subspan(n);
    at = at + n;
  }
  if (!payload.empty()) {
    alignas(kCacheLineBytes) std::byte line[kCacheLineBytes] = {};
    std::memcpy(line, payload.data(), payload.size());
    crc = log::crc32c(crc, line, payload.size());
    c_.endpoint.fan_out(in_sync_, at, line, sizeof line);
  }
  return crc;
}

void Leader::write_large_entry(log::EntryHeader header, std::span<const std::byte> payload) {
  fan_staging();
  finish(header, stream_out(c_.state.tail().end + log::kHeaderBytes, payload));
}

void Leader::finish(log::EntryHeader& header, uint32_t payload_crc) {
  const log::Cursor& tail = c_.state.tail();
  log::finish_header(header, tail.chain, payload_crc);
  c_.endpoint.fan_out(in_sync_, tail.end, &header, sizeof header);
  fanned_end_ = tail.end + log::entry_bytes(header.payload_bytes);
  ++posts_;
  join(header, payload_crc);
}

void Leader::write_large_in_run(std::span<const std::byte> payload, bool batch_end) {
  fan_staging();
  const Offset at = fanned_end_;
  const uint32_t crc = stream_out(at + log::kHeaderBytes, payload);
  log::RunWriter run(c_.state, view_, run_next_);
  run.write_header(staging_, payload.size(), crc, batch_end);
  run.finish(batch_end);
  --run_left_;
  ++run_next_.sequence;
  c_.endpoint.fan_out(in_sync_, at, staging_, log::kHeaderBytes);
  fanned_end_ = at + log::entry_bytes(payload.size());
  ++posts_;
}

}  // namespace caisson::replication
