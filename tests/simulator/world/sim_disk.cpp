// SPDX-License-Identifier: BSD-3-Clause
#include "tests/simulator/world/sim_disk.hpp"

#include <algorithm>
#include <cerrno>
#include <stdexcept>
#include <utility>

#include "pmem/region_format.hpp"

namespace caisson::simtest {

class SimDisk::Handle final : public pmem::Disk {
 public:
  explicit Handle(SimDisk& disk) : disk_(disk) {}
  int read(uint64_t at, std::span<std::byte> out) override {
    disk_.read(at, out);
    return 0;
  }
  void begin_flush(std::span<const Write> writes) override { disk_.begin_flush(writes); }
  bool flush_ended() override { return disk_.flush_ended(); }
  void await_flush() override { disk_.await_flush(); }
  bool hangs() const override {
    return disk_.flush_ && disk_.owner_ns() < disk_.due_ns() &&
           disk_.owner_ns() >= disk_.flush_->begun_ns + disk_.options_.hangs_after_ns;
  }
  int error() const override { return disk_.error_; }

 private:
  SimDisk& disk_;
};

SimDisk::SimDisk(pmem::ShadowRegion& medium, const DiskOptions& options, uint64_t seed, Host host,
                 DiskCounters& counters)
    : medium_(medium),
      options_(options),
      random_(seed),
      host_(std::move(host)),
      counters_(counters) {}

// The places are those of ShadowRegion::media().
Result<std::unique_ptr<pmem::DiskRegion>> SimDisk::open_region() {
  error_ = 0;
  const pmem::Geometry& geometry = medium_.geometry();
  pmem::DiskLayout layout{
      geometry, geometry.ring_bytes, geometry.ring_bytes + 2 * pmem::kSuperblockSlotBytes, {}};
  for (uint64_t at = 0; at < geometry.ring_bytes; at += geometry.segment_bytes)
    layout.segments_at.push_back(at);
  return pmem::DiskRegion::open(std::make_unique<Handle>(*this), std::move(layout), "simulated");
}

Result<pmem::SlotView> SimDisk::flushed_slot(unsigned index) const {
  const uint64_t at = medium_.geometry().ring_bytes + index * pmem::kSuperblockSlotBytes;
  return pmem::decode_slot(medium_.media().subspan(at, pmem::kSuperblockSlotBytes),
                           pmem::SlotKind::superblock);
}

// ---- Sectors ----

std::vector<SimDisk::Sector> SimDisk::sectors_of(std::span<const pmem::Disk::Write> writes) {
  std::vector<Sector> sectors;
  for (const pmem::Disk::Write& write : writes) {
    const auto address = reinterpret_cast<uintptr_t>(write.bytes.data());
    if ((write.at | write.bytes.size() | address) % pmem::kBlockBytes != 0)
      throw std::logic_error("a write to a disk is not made of whole blocks");
    for (size_t at = 0; at < write.bytes.size(); at += kSectorBytes) {
      Sector& sector = sectors.emplace_back();
      sector.at = write.at + at;
      std::ranges::copy(write.bytes.subspan(at, kSectorBytes), sector.bytes.begin());
    }
  }
  return sectors;
}

void SimDisk::read(uint64_t at, std::span<std::byte> out) const {
  std::ranges::copy(medium_.media().subspan(at, out.size()), out.begin());
  const auto show = [&](uint64_t sector_at, const SectorBytes& bytes) {
    if (sector_at >= at && sector_at < at + out.size())
      std::ranges::copy(bytes, &out[sector_at - at]);
  };
  for (const auto& [sector_at, bytes] : readable_) show(sector_at, bytes);
  for (const Sector& sector : cache_) show(sector.at, sector.bytes);
}

void SimDisk::cache(const Sector& sector) {
  readable_.erase(sector.at);
  cache_.push_back(sector);
}

void SimDisk::persist(const Sector& sector) {
  for (uint64_t at = 0; at < kSectorBytes; at += kCacheLineBytes)
    medium_.place((sector.at + at) / kCacheLineBytes, &sector.bytes[at]);
}

// Empties the cache, and returns it as it was. Some calls keep nearly all, and some nearly nothing.
std::vector<SimDisk::Sector> SimDisk::persist_some() {
  const uint64_t kept_of_8 = random_.below(9);
  for (const Sector& sector : cache_) {
    const bool kept = random_.below(8) < kept_of_8;
    ++(kept ? counters_.sectors_kept : counters_.sectors_lost);
    if (kept) persist(sector);
  }
  return std::exchange(cache_, {});
}

// ---- Flushes ----

void SimDisk::begin_flush(std::span<const pmem::Disk::Write> writes) {
  if (flush_ || error_ != 0) throw std::logic_error("a flush follows an open or a failed one");
  host_.pass("flush");
  ++counters_.flushes;
  const bool late = random_.permille(options_.late_flush_permille);
  const uint64_t longest_ns = late ? options_.late_flush_ns_max : options_.flush_ns_max * slowness_;
  flush_ = {writes, sectors_of(writes), owner_ns(), random_.between(longest_ns / 4, longest_ns)};
}

uint64_t SimDisk::due_ns() const {
  return std::max(flush_->begun_ns + flush_->takes_ns, hangs_until_ns_);
}

bool SimDisk::flush_ended() {
  if (flush_ && owner_ns() >= std::min(due_ns(), limit_ns())) end_flush();
  return !flush_;
}

void SimDisk::await_flush() {
  if (!flush_) return;
  waits_until_ns_ = std::max(owner_ns(), std::min(due_ns(), limit_ns()));
  host_.waits();
  end_flush();
}

void SimDisk::end_flush() {
  host_.pass("fence");
  // A disk may read its buffers at any time before the end.
  for (const Sector& sector : random_.permille(500) ? flush_->sectors : sectors_of(flush_->writes))
    cache(sector);
  if (due_ns() > limit_ns()) {
    error_ = ETIMEDOUT;
  } else if (const auto failure = std::exchange(next_failure_, std::nullopt)) {
    error_ = EIO;
    for (const Sector& sector : persist_some()) {
      if (*failure == Failure::readable) readable_[sector.at] = sector.bytes;
    }
  } else {
    for (const Sector& sector : cache_) persist(sector);
    cache_.clear();
  }
  counters_.flushes_failed += error_ != 0;
  flush_.reset();
}

// ---- Faults ----

void SimDisk::process_died() {
  waits_until_ns_ = 0;
  if (!flush_) return;
  constexpr size_t kPerBlock = pmem::kBlockBytes / kSectorBytes;
  const size_t blocks = flush_->sectors.size() / kPerBlock;
  const size_t written = random_.permille(700) ? blocks : random_.below(blocks + 1);
  for (const Sector& sector : std::span(flush_->sectors).first(written * kPerBlock)) cache(sector);
  flush_.reset();
}

void SimDisk::power_cut() {
  process_died();
  persist_some();
  readable_.clear();
}

void SimDisk::write_back_some() {
  const auto end = cache_.begin() + static_cast<ptrdiff_t>(random_.below(cache_.size() + 1));
  std::for_each(cache_.begin(), end, [this](const Sector& sector) { persist(sector); });
  cache_.erase(cache_.begin(), end);
}

void SimDisk::write_back_all() {
  for (const auto& [at, bytes] : std::exchange(readable_, {})) persist({at, bytes});
  for (const Sector& sector : std::exchange(cache_, {})) persist(sector);
}

void SimDisk::heal() {
  slowness_ = 1;
  hangs_until_ns_ = waits_until_ns_ = 0;
  next_failure_.reset();
  if (!flush_) return;
  flush_->begun_ns = host_.now_ns();
  flush_->takes_ns = std::min(flush_->takes_ns, options_.flush_ns_max);
}

}  // namespace caisson::simtest
