// SPDX-License-Identifier: BSD-3-Clause
// Creates region files, and opens them.
#include <sys/mman.h>

#include <bit>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/chance.hpp"
#include "base/invariant.hpp"
#include "base/text.hpp"
#include "pmem/checksum.hpp"
#include "pmem/file_region.hpp"
#include "pmem/lost_memory.hpp"
#include "pmem/presence.hpp"

namespace caisson::pmem {
namespace {

constexpr AbSlots kIdentity(SlotKind::identity, kIdentityAt, kIdentitySlotBytes);

AbSlots manifest_slots(const RegionLayout& layout) {
  return AbSlots(SlotKind::manifest, kManifestAt, layout.manifest_slot_bytes);
}

// Adds the region's path and the affected part to an error, and the remedy if the region is lost.
Error named(const Error& error, const std::string& path, const char* part) {
  const std::string cure = error.code == Code::amnesia || error.code == Code::damaged
                               ? std::string(": ") + kLostMemoryCure
                               : "";
  return {error.code, "region " + path + ": " + part + ": " + error.message + cure};
}

Result<Persistence> persistence_of(const BackingFile& file, PersistenceChoice choice) {
  if (choice == PersistenceChoice::emulated) return Persistence::emulated;
  return choice == PersistenceChoice::disk ? persistence_of_disk(file)
                                           : established_persistence(file);
}

Result<RegionIdentity> new_identity(const Geometry& geometry) {
  RegionIdentity identity{};
  identity.ring_bytes = geometry.ring_bytes;
  identity.segment_bytes = geometry.segment_bytes;
  identity.salvage_bytes = geometry.salvage_bytes;
  const auto drawn = random_bytes(std::as_writable_bytes(std::span(identity.uuid)));
  if (!drawn) return tl::unexpected(drawn.error());
  return identity;
}

// A devdax device may still hold an old region, which a new one must not overwrite.
Result<void> refuse_old_region(const BackingFile& file, Persistence persistence) {
  if (!file.device()) return {};
  HeaderMapping header;
  if (auto mapped = header.map(file, kManifestAt, PROT_READ, persistence); !mapped) return mapped;
  const auto found = kIdentity.read(header);
  if (!found && found.error().code == Code::amnesia) return {};
  return fail(Code::exists, file.path() +
                                " already holds a region, and caisson never overwrites one: "
                                "wipe the device yourself if the region is not needed");
}

Result<BackingFile> open_device(const std::string& device) {
  auto file = BackingFile::open(device, BackingFile::Access::owner);
  if (!file && file.error().code == Code::amnesia) {
    return fail(Code::not_found, "there is no device " + device + ": daxctl list names them");
  }
  if (file && !file->device()) {
    return fail(Code::invalid, device + " is no devdax device, such as /dev/dax0.0");
  }
  return file;
}

// A new file holds zeros, but a device keeps its old bytes. The entries of an old ring are still
// valid in themselves. They are erased, because a scan must find none of them after the first
// entries of the new ring.
Result<void> blank(const BackingFile& file, uint64_t bytes) {
  if (!file.device()) return {};
  HeaderMapping all;
  if (auto mapped = all.map(file, bytes, PROT_READ | PROT_WRITE, Persistence::adr); !mapped) {
    return mapped;
  }
  std::memset(all.data(), 0, bytes);
  all.persist(0, bytes);
  return {};
}

Result<void> write_first_contents(const BackingFile& file, Persistence persistence,
                                  const CreateOptions& options, uint64_t bytes) {
  const RegionLayout layout(options.geometry);
  if (auto blanked = blank(file, bytes); !blanked) return blanked;
  HeaderMapping header;
  if (auto mapped = header.map(file, layout.slots_at, PROT_READ | PROT_WRITE, persistence);
      !mapped) {
    return mapped;
  }
  const auto identity = new_identity(options.geometry);
  if (!identity) return tl::unexpected(identity.error());
  std::vector<std::byte> manifest;
  encode_manifest(Manifest::identity_map(layout.segments), manifest);

  // The identity is written last. Without it, a device holds no region, so an interrupted creation
  // can begin again.
  for (const auto& [slots, payload] :
       {std::pair{kSuperblock, options.superblock},
        std::pair{manifest_slots(layout), std::span<const std::byte>(manifest)},
        std::pair{kIdentity, std::as_bytes(std::span(&*identity, 1))}}) {
    if (auto written = slots.write(header, payload, Region::Slots::both); !written) {
      return tl::unexpected(named(written.error(), file.path(), "creation"));
    }
  }
  return {};
}

}  // namespace

const char* geometry_fault(const Geometry& geometry) {
  const auto [ring, segment, salvage] = geometry;
  if (!std::has_single_bit(segment) || segment < kSegmentBytesMin) {
    return "segment_bytes must be a power of two and at least 65536";
  }
  if (!std::has_single_bit(ring) || ring < segment || ring > kRingBytesMax) {
    return "ring_bytes must be a power of two, at least segment_bytes, and at most 1 TiB";
  }
  if (salvage % kPageBytes != 0 || salvage > kRingBytesMax) {
    return "salvage_bytes must be a multiple of 4096, and at most 1 TiB";
  }
  return nullptr;
}

Result<std::unique_ptr<FileRegion>> FileRegion::create(const std::string& path,
                                                       const CreateOptions& options) {
  if (const char* fault = geometry_fault(options.geometry)) {
    return fail(Code::invalid, "region " + path + ": " + fault);
  }
  if (options.superblock.size() > kSuperblockPayloadBytesMax) {
    return fail(Code::too_large, "region " + path + ": the first superblock is too large");
  }
  const RegionLayout layout(options.geometry);
  const uint64_t slots = layout.segments + options.spare_slots;
  const uint64_t bytes = layout.slots_at + slots * options.geometry.segment_bytes;
  auto file = BackingFile::create(path, bytes);
  if (!file) return tl::unexpected(file.error());
  if (file->device() && options.geometry.segment_bytes < kDeviceAlignBytes) {
    return fail(Code::invalid, formatted("region {}: on a device segment_bytes must be at least {}",
                                         path, kDeviceAlignBytes));
  }
  const auto persistence = persistence_of(*file, options.persistence);
  if (!persistence) return tl::unexpected(persistence.error());
  const auto created =
      refuse_old_region(*file, *persistence)
          .and_then([&] { return write_first_contents(*file, *persistence, options, bytes); })
          .and_then([&] { return file->publish(); });
  if (!created) return tl::unexpected(created.error());
  OpenOptions opening;
  opening.spare_slots = options.spare_slots;
  return attach(std::move(*file), *persistence, opening, true);
}

Result<void> FileRegion::expect_blank(const std::string& device) {
  const auto file = open_device(device);
  if (!file) return tl::unexpected(file.error());
  return refuse_old_region(*file, Persistence::emulated);
}

Result<bool> erasable(const SlotMedium& front, const std::string& device, const MayGo& may_go) {
  const auto identity = kIdentity.read(front);
  if (!identity && identity.error().code == Code::amnesia) return false;
  const auto superblock = kSuperblock.read(front);
  // Creation writes the superblock before the identity. So a region that has an identity, but no
  // valid superblock, is damaged.
  if (const auto& unread = identity ? superblock : identity; !unread) {
    return fail(Code::exists, device + " holds a region that cannot be judged (" +
                                  unread.error().message +
                                  "), so it is not erased: wipe the device yourself if the region "
                                  "is not needed");
  }
  if (may_go(superblock->payload)) return true;
  return fail(Code::exists, device +
                                " holds a region that no creation of this replica has left there: "
                                "correct log.device");
}

Result<void> FileRegion::erase(const std::string& device, const MayGo& may_go) {
  const auto file = open_device(device);
  if (!file) return tl::unexpected(file.error());
  HeaderMapping front;
  if (auto mapped = front.map(*file, kManifestAt, PROT_READ | PROT_WRITE, Persistence::adr);
      !mapped) {
    return mapped;
  }
  const auto region = erasable(front, device, may_go);
  if (!region) return tl::unexpected(region.error());
  if (!*region) return {};
  std::memset(front.data() + kIdentityAt, 0, 2 * kIdentitySlotBytes);
  front.persist(kIdentityAt, 2 * kIdentitySlotBytes);
  return {};
}

Result<std::unique_ptr<FileRegion>> FileRegion::open(const std::string& path,
                                                     PersistenceChoice choice,
                                                     uint32_t spare_slots) {
  OpenOptions options;
  options.persistence = choice;
  options.spare_slots = spare_slots;
  return open(path, options);
}

Result<std::unique_ptr<FileRegion>> FileRegion::open(const std::string& path,
                                                     const OpenOptions& options) {
  auto file = BackingFile::open(path, BackingFile::Access::owner);
  if (!file) return tl::unexpected(file.error());
  const auto persistence = persistence_of(*file, options.persistence);
  if (!persistence) return tl::unexpected(persistence.error());
  return attach(std::move(*file), *persistence, options, true);
}

Result<std::unique_ptr<const FileRegion>> FileRegion::open_read_only(const std::string& path) {
  auto file = BackingFile::open(path, BackingFile::Access::read_only);
  if (!file) return tl::unexpected(file.error());
  auto region = attach(std::move(*file), Persistence::none, {}, false);
  if (!region) return tl::unexpected(region.error());
  return std::unique_ptr<const FileRegion>(std::move(*region));
}

Result<std::unique_ptr<FileRegion>> FileRegion::open_to_describe(const std::string& path) {
  auto file = BackingFile::open(path, BackingFile::Access::owner);
  if (!file) return tl::unexpected(file.error());
  if (const auto kept = persistence_of_disk(*file); !kept) return tl::unexpected(kept.error());
  auto region = attach(std::move(*file), Persistence::none, {}, false);
  if (!region && !region.error().message.ends_with(kLostMemoryCure) &&
      region.error().code == Code::amnesia) {
    return tl::unexpected(named(region.error(), path, "identity"));
  }
  return region;
}

FileRegion::FileRegion(BackingFile file, Persistence persistence, uint32_t spare_slots)
    : file_(std::move(file)),
      persistence_(persistence),
      spare_target_(spare_slots),
      kernels_(choose_kernels(persistence)) {}

Result<std::unique_ptr<FileRegion>> FileRegion::attach(BackingFile file, Persistence persistence,
                                                       const OpenOptions& options, bool writable) {
  std::unique_ptr<FileRegion> region(
      new FileRegion(std::move(file), persistence, options.spare_slots));
  if (auto loaded = region->load_identity(writable); !loaded) {
    return tl::unexpected(loaded.error());
  }
  if (auto whole = region->compare_shutdowns(options); !whole) {
    return tl::unexpected(whole.error());
  }
  if (auto found = kSuperblock.read(region->header_); !found) {
    return tl::unexpected(named(found.error(), region->path(), "superblock"));
  }
  if (auto loaded = region->load_manifest(); !loaded) return tl::unexpected(loaded.error());
  const SlotFile slots = region->slot_file();
  const auto pages = writable ? RingMapping::Pages::gathered : RingMapping::Pages::as_needed;
  if (const Code code = region->ring_.map(slots, region->manifest_.slot_of_segment, pages);
      code == Code::damaged || region->poisoned()) {
    return tl::unexpected(named({Code::damaged, "a page of it cannot be read any more"},
                                region->path(), "memory poison, or a file cut short"));
  } else if (code != Code::ok) {
    return tl::unexpected(os_error("cannot map the ring of", region->path(), errno));
  }
  if (!writable) return region;
  region->take_ownership();
  region->prepared_ = std::make_unique<PreparedSlots>(slots);
  // A region without spare slots is complete, so no_space does not keep it closed. But its next
  // revocation has to find room first, and fails if there is none.
  if (const Code code = region->prepare_first_spares();
      code != Code::ok && code != Code::no_space) {
    return tl::unexpected(os_error("cannot prepare spare slots of", region->path(), errno));
  }
  return region;
}

Result<void> FileRegion::load_identity(bool writable) {
  writable_ = writable;
  const int protection = writable ? PROT_READ | PROT_WRITE : PROT_READ;
  if (file_.bytes() < kManifestAt) {
    if (!writable) return fail(Code::amnesia, path() + " is no region file: it is too short");
    return tl::unexpected(
        named({Code::amnesia, "the file is too short to be one"}, path(), "identity"));
  }
  RegionIdentity identity;
  {
    HeaderMapping front;
    if (auto mapped = front.map(file_, kManifestAt, PROT_READ, persistence_); !mapped) {
      return mapped;
    }
    const auto found = kIdentity.read(front);
    if (!found && !writable && found.error().code == Code::amnesia) {
      return fail(Code::amnesia, path() +
                                     " is no region file, or has lost its identity: name a file "
                                     "DIR/data/logs/NAME/region");
    }
    if (!found) return tl::unexpected(named(found.error(), path(), "identity"));
    if (found->payload.size() != sizeof identity) {
      return tl::unexpected(named({Code::damaged, "unexpected length"}, path(), "identity"));
    }
    std::memcpy(&identity, found->payload.data(), sizeof identity);
  }
  geometry_ = {identity.ring_bytes, identity.segment_bytes, identity.salvage_bytes};
  if (const char* fault = geometry_fault(geometry_)) {
    return tl::unexpected(named({Code::damaged, fault}, path(), "identity"));
  }
  uuid_ = identity.uuid;
  layout_.emplace(geometry_);
  if (file_.bytes() < layout_->slots_at + geometry_.ring_bytes) {
    return tl::unexpected(named({Code::damaged, "the file has been cut short"}, path(), "ring"));
  }
  return header_.map(file_, layout_->slots_at, protection, persistence_, &mark_);
}

// If the memory modules could not save their buffers when the power failed, flushed lines are lost.
// These may be entries, which would look like a torn write at the end of the log, or the newest
// promise. So a replica opens such a region only if the options allow it.
Result<void> FileRegion::compare_shutdowns(const OpenOptions& options) {
  const bool real = persistence_ == Persistence::adr || persistence_ == Persistence::eadr;
  if (!writable_ || (!real && !options.medium)) return {};
  const Medium medium = options.medium ? *options.medium : file_.medium();
  const auto note = [&](const Shutdowns& shutdowns) {
    ShutdownRecord record{shutdowns.unsafe, shutdowns.modules, 0};
    record.crc = checksum(kChecksumSeed, &record, offsetof(ShutdownRecord, crc));
    header_.store(kShutdownsAt, &record, sizeof record);
    header_.persist(kShutdownsAt, sizeof record);
  };
  // The module's report ends with the next clean shutdown, and the lines are still lost then.
  if (!medium.failed_backup.empty()) note({0, kBackupFailed});
  ShutdownRecord record;
  std::memcpy(&record, header_.data() + kShutdownsAt, sizeof record);
  const uint32_t crc = checksum(kChecksumSeed, &record, offsetof(ShutdownRecord, crc));
  std::optional<Shutdowns> noted;
  if (record.crc == crc) noted = Shutdowns{record.modules, record.unsafe};
  const std::string loss = loss_since(noted, medium);
  if (!loss.empty() && options.unsafe_shutdown == UnsafeShutdown::refused) {
    const std::string text = formatted(
        "its memory modules could not save their buffers when the power failed ({}), so flushed "
        "data may be missing",
        loss);
    return tl::unexpected(named({Code::amnesia, text}, path(), "unsafe shutdown"));
  }
  if (!loss.empty() && options.unsafe_shutdown == UnsafeShutdown::tolerated) return {};
  if (medium.shutdowns || !loss.empty()) note(medium.shutdowns.value_or(Shutdowns{}));
  return {};
}

Result<void> FileRegion::load_manifest() {
  const auto found = manifest_slots(*layout_).read(header_);
  if (!found) return tl::unexpected(named(found.error(), path(), "segment manifest"));
  auto decoded = decode_manifest(found->payload, layout_->segments, slots_in_file());
  if (!decoded) return tl::unexpected(named(decoded.error(), path(), "segment manifest"));
  manifest_ = std::move(*decoded);
  manifest_generation_ = found->generation;
  manifest_.tainted.reserve(kTaintedSlotsMax);
  manifest_payload_.reserve(layout_->manifest_slot_bytes);
  return {};
}

// If no other process has this file open for writing, no earlier writer is left, so every slot that
// waits for a writer is free. If the machine was restarted, too, the control cells may be torn, and
// are cleared. A different boot id alone does not prove a restart, because a container may have its
// own. If the old owner record does not verify, its process may have been killed while it wrote the
// record. Its grants may still be open, so the control cells stay (H9).
void FileRegion::forget_the_gone(const ProcessIdentity& before, const ProcessIdentity& now) {
  if (!opened_here_alone(file_.fd())) return;
  if (!manifest_.tainted.empty()) {
    manifest_.tainted.clear();
    // If this fails, the slots are free all the same, and the next manifest says so.
    (void)write_manifest();
  }
  if (before.known() && now.known() && before.boot != now.boot) {
    std::memset(control().data(), 0, control().size());
  }
}

void FileRegion::take_ownership() {
  CAISSON_INVARIANT(persistence_ != Persistence::none,
                    "a region is written only with a declared persistence (P22)");
  const ProcessIdentity before = recorded_owner(file_);
  OwnerRecord record{};
  record.process = this_process();
  record.crc = checksum(kChecksumSeed, &record.process, sizeof record.process);
  forget_the_gone(before, record.process);
  std::memcpy(header_.data() + kOwnerAt, &record, sizeof record);
  header_.persist(kOwnerAt, sizeof record);
}

}  // namespace caisson::pmem
