// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/files/enlargement.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <new>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/fabrics/fabric.hpp"
#include "core/engine/logs/log_impl.hpp"
#include "core/replication/salvage.hpp"

namespace caisson::engine {

namespace {

using pmem::LargerFile;

// A region may be a link to a file on another file system.
std::string real_region_path(const EngineOptions& options, std::string_view name) {
  const std::string path = region_path(options.directory, name);
  std::error_code error;
  const std::string real = std::filesystem::canonical(path, error);
  return error ? path : real;
}

// A larger salvage area may have a larger directory, which moves its records by so much.
uint64_t salvage_shift(uint64_t old_bytes, uint64_t new_bytes) {
  return replication::directory_bytes(new_bytes) - replication::directory_bytes(old_bytes);
}

Result<void> copy_salvage(std::span<const std::byte> area, uint64_t new_bytes, LargerFile& file) {
  const uint64_t records_at = replication::directory_bytes(area.size());
  const uint64_t shift = salvage_shift(area.size(), new_bytes);
  std::vector<std::byte> directory(records_at + shift);
  for (uint64_t i = 0; i < records_at / sizeof(replication::SalvageSlot); ++i) {
    replication::SalvageSlot slot = replication::load_slot(area, i);
    if (slot.state == replication::kSlotKept) {
      const uint32_t damage = slot.crc ^ slot_crc(slot);  // stays visible
      slot.at += shift;
      slot.crc = slot_crc(slot) ^ damage;
    }
    std::memcpy(&directory[i * sizeof slot], &slot, sizeof slot);
  }
  uint64_t end = records_at;
  for (const replication::SalvageRecord& record : replication::read_salvage(area))
    end = std::max(end, record.damaged ? area.size() : record.slot.at + record.slot.bytes);
  const auto records = area.first(pmem::round_up(end, pmem::kPageBytes)).subspan(records_at);
  return file.write_salvage(0, directory).and_then([&] {
    return file.write_salvage(directory.size(), records);
  });
}

// The steps of one call.
class Enlarger {
 public:
  Enlarger(const EngineOptions& options, const LogOptions& larger, HeadStart* head_start)
      : options_(options),
        larger_(larger),
        path_(real_region_path(options, larger.name)),
        on_disk_(options.persistence == PersistenceMode::disk),
        ahead_(head_start != nullptr ? *head_start : no_head_start_) {}

  // Takes `step` if the ring is still smaller. A failed flush may have lost bytes that the page
  // cache still shows, so the larger file is deleted after an error.
  template <class Step>
  Result<void> run(Step step) {
    Result<void> done;
    try {
      done = plan().and_then([&](bool grows) { return grows ? step() : confirm(); });
    } catch (const std::bad_alloc&) {
      done = fail(Code::no_space, "memory is too short to enlarge " + path_ + ": free some");
    }
    if (done || done.error().code == Code::busy) return done;
    ahead_ = {};
    cancel_enlargement(options_, larger_.name);
    return done;
  }

  Result<void> prepare(const LogImpl* running) {
    if (std::exchange(ahead_.running, running) != running) ahead_.file.reset();
    const bool remembers = running != nullptr && &ahead_ != &no_head_start_;
    if (auto opened = open_file(remembers); !opened || running == nullptr) return opened;
    // The second round is short, and takes the entries that have arrived during the first one.
    for (int round = 0; round < (remembers ? 2 : 1); ++round) {
      const uint64_t end = running->state().committed_end().value,
                     old_bytes = running->ring_bytes();
      auto copied =
          ahead_.file
              ->copy_ring(running->region(), Offset{end - std::min(end, old_bytes)}, 2 * old_bytes)
              .and_then([&] { return ahead_.file->flush(); });
      if (!copied) return copied;
    }
    return {};
  }

  Result<void> finish() {
    const auto opened = open_old();
    if (!opened) return tl::unexpected(opened.error());
    const pmem::FileRegion& old = **opened;
    const auto bytes = old.read_superblock();
    auto superblock = bytes.and_then(log::decode_superblock);
    if (!superblock) return tl::unexpected(superblock.error());
    if (superblock->identity != LogIdentity{options_.cluster, larger_.id})
      return fail(Code::wrong_cluster, path_ + " belongs to another log, and is not enlarged");
    if (std::exchange(superblock->ring_bytes, geometry_.ring_bytes) != old.geometry().ring_bytes)
      return fail(Code::damaged,
                  path_ + ": superblock and region disagree on the size of the ring");
    const pmem::Region& source = newest_copy(old, *bytes);
    auto copied =
        open_file(false)
            .and_then([&] {
              return ahead_.file->copy_ring(source, superblock->trim.end,
                                            old.geometry().ring_bytes);
            })
            .and_then([&] {
              return copy_salvage(source.salvage(), geometry_.salvage_bytes, *ahead_.file);
            });
    if (!copied) return copied;
    if (old.poisoned())
      return fail(Code::damaged,
                  "a page of " + path_ +
                      " cannot be read, so it is not enlarged: look after its disk or memory");
    const auto file = std::move(ahead_.file);
    return file->replace(old, log::encode(*superblock)).map([&] {
      ahead_.finished = file->take_image();
    });
  }

 private:
  // False: the ring has its size.
  Result<bool> plan() {
    const auto old = pmem::geometry_at(path_);
    if (old && old->ring_bytes == larger_.ring_bytes) return false;
    std::error_code ignored;
    if (!larger_.device.empty() || std::filesystem::is_character_file(path_, ignored)) {
      return fail(Code::unsupported, formatted("log '{}' lies on a device, where a ring cannot "
                                               "grow: restore a backup into a larger ring",
                                               larger_.name));
    }
    if (!old) return tl::unexpected(old.error());
    if (old->ring_bytes > larger_.ring_bytes) {
      return fail(Code::invalid, formatted("log '{}' has a ring of {}, and a ring cannot shrink",
                                           larger_.name, config::bytes_text(old->ring_bytes)));
    }
    const uint64_t wanted = std::max(larger_.salvage_bytes, old->salvage_bytes);
    const uint64_t needed = old->salvage_bytes + salvage_shift(old->salvage_bytes, wanted);
    geometry_ = {larger_.ring_bytes, larger_.segment_bytes, std::max(wanted, needed)};
    return true;
  }

  // An earlier process may have died before the new name was persistent.
  Result<void> confirm() const {
    return pmem::sync_directory(std::filesystem::path(path_).parent_path());
  }

  Result<void> open_file(bool with_image) {
    if (ahead_.file != nullptr && ahead_.file->serves(geometry_)) return {};
    ahead_.file.reset();
    using Kind = LargerFile::Kind;
    const Kind of_disk = with_image ? Kind::on_disk_with_image : Kind::on_disk;
    auto file = LargerFile::open(path_, geometry_, on_disk_ ? of_disk : Kind::mapped);
    if (!file) return tl::unexpected(file.error());
    ahead_.file = std::move(*file);
    return {};
  }

  // On shared memory, a grant and a promise outlive their process (H9).
  Result<std::unique_ptr<pmem::FileRegion>> open_old() const {
    if (on_disk_) return pmem::FileRegion::open_to_describe(path_);
    using Choice = pmem::PersistenceChoice;
    auto old = pmem::FileRegion::open(
        path_, options_.persistence == PersistenceMode::real ? Choice::real : Choice::emulated, 0);
    if (!old || !transport::traits_of(options_.fabric).shared_memory) return old;
    EngineOptions alone = options_;
    alone.peers.clear();
    const RegionAccess access = connect_by_memory(alone, larger_, **old);
    const Code revoked = access.endpoint->revoke_all();
    if (revoked != Code::ok) return fail(revoked, path_ + ": " + stuck_by_memory(revoked));
    access.endpoint->publish_promise(Term{}, 0);
    return old;
  }

  // The memory of the closed log has all that its disk has, unless the region was opened again
  // since.
  const pmem::Region& newest_copy(const pmem::FileRegion& old,
                                  const std::vector<std::byte>& superblock) {
    const LogImpl* const log = std::exchange(ahead_.running, nullptr);
    const bool current = log != nullptr && log->closed() && !log->poisoned() &&
                         log->region().read_superblock() == superblock;
    if (!current) ahead_.file.reset();
    return current && on_disk_ ? log->region() : old;
  }

  const EngineOptions& options_;
  const LogOptions& larger_;
  const std::string path_;
  const bool on_disk_;
  HeadStart no_head_start_;
  HeadStart& ahead_;
  pmem::Geometry geometry_;
};

}  // namespace

Result<void> prepare_enlargement(const EngineOptions& options, const LogOptions& larger,
                                 const LogImpl* running, HeadStart* head_start) {
  Enlarger enlarger(options, larger, head_start);
  return enlarger.run([&] { return enlarger.prepare(running); });
}

Result<void> enlarge(const EngineOptions& options, const LogOptions& larger,
                     HeadStart* head_start) {
  Enlarger enlarger(options, larger, head_start);
  return enlarger.run([&] { return enlarger.finish(); });
}

void cancel_enlargement(const EngineOptions& options, std::string_view name) {
  std::error_code ignored;
  std::filesystem::remove(LargerFile::path_beside(real_region_path(options, name)), ignored);
}

}  // namespace caisson::engine
