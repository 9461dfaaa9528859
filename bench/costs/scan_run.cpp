// SPDX-License-Identifier: BSD-3-Clause
#include "bench/costs/scan_run.hpp"

#include <unistd.h>

#include <functional>
#include <memory>
#include <vector>

#include "bench/harness/timing.hpp"
#include "core/log/log_state.hpp"
#include "pmem/file_region.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kSegmentBytes = 256ull << 10;
constexpr uint32_t kStreamsMax = 4096;
constexpr uint32_t kStreamWindow = 1024;

double seconds_of(const std::function<void()>& work) {
  const uint64_t before = monotonic_ns();
  work();
  return static_cast<double>(monotonic_ns() - before) * 1e-9;
}

// Fills the ring with chained entries of one client, and returns their number.
uint64_t fill(pmem::Region& region, const LogIdentity& identity, uint64_t payload_bytes) {
  std::vector<std::byte> entry(log::entry_bytes(payload_bytes));
  log::Cursor cursor = log::origin(identity);
  uint64_t entries = 0;
  while (cursor.end.value + entry.size() <= region.geometry().ring_bytes) {
    log::EntryHeader header{};
    header.position = cursor.position.value + 1;
    header.term = 257;
    header.offset_line = log::offset_line(cursor.end);
    header.payload_bytes = static_cast<uint32_t>(payload_bytes);
    header.kind = static_cast<uint8_t>(log::Kind::data);
    header.flags = log::kFlagBatchEnd;
    header.format = log::kEntryFormat;
    header.view = 1;
    header.client = 7;
    header.sequence = header.position;
    header.incarnation = 1;
    header.commit_lag = 1;
    std::byte* const payload = entry.data() + log::kHeaderBytes;
    for (uint64_t i = 0; i < payload_bytes; ++i) payload[i] = static_cast<std::byte>(i + entries);
    const uint32_t crc = log::crc32c(log::kCrcSeed, payload, payload_bytes);
    const uint32_t chain = log::finish_header(header, cursor.chain, crc);
    std::memcpy(entry.data(), &header, sizeof header);
    region.store_ring(cursor.end, entry.data(), entry.size());
    cursor = {Position{header.position}, cursor.end + entry.size(), Term{header.term}, chain};
    ++entries;
  }
  (void)region.persist_ring(Offset{0}, region.geometry().ring_bytes);
  return entries;
}

}  // namespace

Result<Json> run_scan(const ScanRunOptions& options, const ShowProgress& progress) {
  progress("scanning a full ring");
  const std::filesystem::path path =
      options.directory / ("caisson-scan-" + std::to_string(getpid()) + ".region");
  pmem::CreateOptions create;
  create.geometry = {options.ring_bytes, kSegmentBytes, kSegmentBytes};
  const std::vector<std::byte> superblock(64);
  create.superblock = superblock;
  auto region = pmem::FileRegion::create(path.string(), create);
  if (!region) return tl::unexpected(region.error());
  std::error_code ignored;
  std::filesystem::remove(path, ignored);  // the mapping keeps the file until the end

  const LogIdentity identity{{1, 2, 3}, 1};
  const uint64_t entries = fill(**region, identity, options.payload_bytes);
  const uint64_t bytes = entries * log::entry_bytes(options.payload_bytes);
  const log::Ring ring((*region)->ring_data(), options.ring_bytes);
  std::vector<double> scans, checksums, bulks;
  uint32_t sink = 0;
  for (uint32_t i = 0; i < options.repetitions; ++i) {
    log::LogState state(identity, ring, kStreamsMax, kStreamWindow);
    state.reset(log::origin(identity));
    scans.push_back(seconds_of([&] { (void)state.take_on(); }));
    if (state.tail().position.value != entries) {
      return fail(Code::internal, "the scan found " + std::to_string(state.tail().position.value) +
                                      " of " + std::to_string(entries) + " entries");
    }
    checksums.push_back(seconds_of([&] {
      const uint64_t stride = log::entry_bytes(options.payload_bytes);
      for (uint64_t at = 0; at < bytes; at += stride) {
        sink ^= log::crc32c(log::kCrcSeed, ring.at(Offset{at}) + 8, log::kHeaderBytes - 8);
        sink ^= log::crc32c(log::kCrcSeed, ring.at(Offset{at + log::kHeaderBytes}),
                            options.payload_bytes);
      }
    }));
    bulks.push_back(
        seconds_of([&] { sink ^= log::crc32c(log::kCrcSeed, ring.at(Offset{0}), bytes); }));
  }
  // Keeps the checksums from being optimised away.
  __asm__ volatile("" : : "r"(sink));
  const auto per_s = [](uint64_t count, const std::vector<double>& taken_s) {
    return static_cast<double>(count) / median(taken_s);
  };
  return Json{{"ok", true},
              {"benchmark", "scan"},
              {"size_bytes", options.payload_bytes},
              {"ring_bytes", options.ring_bytes},
              {"entries", entries},
              {"bytes", bytes},
              {"scan_bytes_per_s", per_s(bytes, scans)},
              {"scan_entries_per_s", per_s(entries, scans)},
              {"checksum_bytes_per_s", per_s(bytes, checksums)},
              {"checksum_one_call_bytes_per_s", per_s(bytes, bulks)},
              {"ratio", ratio_of(median(checksums), median(scans))},
              {"repetitions", options.repetitions}};
}

std::string scan_text(const Json& result) {
  return filled(result,
                "scan of {entries} entries of {size_bytes}: {scan_bytes_per_s}; the bare checksum "
                "of the same bytes: {checksum_bytes_per_s}; ratio {ratio}\n");
}

}  // namespace caisson::bench
