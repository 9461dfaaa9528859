// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/files/log_backend.hpp"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/replication/replica.hpp"
#include "pmem/backing_file.hpp"

namespace caisson::engine {

namespace {

pmem::PersistenceChoice choice_of(const EngineOptions& options) {
  if (options.persistence == PersistenceMode::disk) return pmem::PersistenceChoice::disk;
  return options.persistence == PersistenceMode::real ? pmem::PersistenceChoice::real
                                                      : pmem::PersistenceChoice::emulated;
}

std::string unfinished_path(const std::string& region) { return region + ".new"; }

// Names a region that lies on a device. The name is made before the region, while the device is
// blank. If the creation is interrupted, the next one may therefore erase any region that it finds
// under this name.
Result<void> name_device(const std::string& device, const std::string& name) {
  if (const auto blank = pmem::FileRegion::expect_blank(device); !blank) return blank;
  std::error_code error;
  std::filesystem::create_symlink(device, name, error);
  if (error)
    return fail(Code::io, "cannot name " + device + " as " + name + ": " + error.message());
  return pmem::sync_directory(std::filesystem::path(name).parent_path().string());
}

// Removes a region of this name that no replica has ever run on. A region on a device is examined
// first, because devices change their names and their owners.
Result<void> forget(const EngineOptions& options, const LogOptions& log, const std::string& name) {
  std::error_code ignored;
  if (!log.device.empty() && std::filesystem::read_symlink(name, ignored) == log.device) {
    const auto erased = pmem::FileRegion::erase(log.device, [&](std::span<const std::byte> bytes) {
      const auto superblock = log::decode_superblock(bytes);
      if (!superblock) return bytes.empty();
      return superblock->identity == LogIdentity{options.cluster, log.id} &&
             superblock->replica == options.replica && superblock->incarnation.value == 0;
    });
    if (!erased) return erased;
  }
  std::filesystem::remove(name, ignored);
  return {};
}

// Refuses a device other than the one on which the region was created.
Result<void> expect_device_as_created(const EngineOptions& options, const LogOptions& log) {
  if (transport::traits_of(options.fabric).shared_memory) return {};
  const std::string path = region_path(options.directory, log.name);
  std::error_code ignored;
  const std::string found = std::filesystem::read_symlink(path, ignored).string();
  const bool there = std::filesystem::exists(std::filesystem::symlink_status(path, ignored));
  if (!there || (found == log.device && (found.empty() || file_exists(found)))) return {};
  if (found == log.device) {
    return fail(Code::not_found, "log '" + log.name + "': its region lies on " + found +
                                     ", which is not there: check the device (daxctl list); " +
                                     "where its name has changed, correct log.device, and point " +
                                     path + " to it");
  }
  const auto named = [](const std::string& where) {
    return where.empty() ? std::string("a file of its own") : where;
  };
  return fail(Code::invalid, "log '" + log.name +
                                 "': the configuration says that its region lies " + "on " +
                                 named(log.device) + ", " + path + " is " + named(found) +
                                 "; correct log.device, or where the name of the device has " +
                                 "changed point " + path + " to it");
}

Result<void> expect_geometry_as_created(const LogOptions& log, const pmem::Geometry& geometry) {
  if (geometry.ring_bytes == log.ring_bytes && geometry.segment_bytes == log.segment_bytes)
    return {};
  return fail(
      Code::invalid,
      formatted("log '{}': the configuration says ring_bytes = {} and segment_bytes = {}, its "
                "region was created with {} and {}; correct the configuration. Only caisson log "
                "resize changes them",
                log.name, log.ring_bytes, log.segment_bytes, geometry.ring_bytes,
                geometry.segment_bytes));
}

Result<void> name_for_good(const std::string& from, const std::string& to) {
  if (std::rename(from.c_str(), to.c_str()) != 0) {
    return fail(Code::io, "cannot rename " + from + " to " + to);
  }
  // The name must survive a power cut before anything relies on it.
  return pmem::sync_directory(std::filesystem::path(to).parent_path().string());
}

LogBackend backend_of(std::unique_ptr<pmem::Region> region, const pmem::FileRegion& file,
                      RegionAccess access) {
  LogBackend backend;
  backend.region_file = file.uuid();
  backend.region = fault_hooks().region(std::move(region), RegionUse::replica);
  backend.endpoint = fault_hooks().endpoint(std::move(access.endpoint), *backend.region);
  backend.upkeep = std::move(access.upkeep);
  return backend;
}

}  // namespace

ReplicaSet voters_of(const EngineOptions& options) {
  ReplicaSet voters;
  for (const PeerOptions& peer : options.peers) {
    if (!peer.spare) voters.add(peer.id);
  }
  return voters;
}

log::QuorumSystem quorum_of(const LogOptions& log) {
  switch (log.quorum) {
    case Quorums::majority: break;
    case Quorums::all: return {log::QuorumSystem::kAll};
    case Quorums::flexible: return {static_cast<uint8_t>(log.commit_quorum)};
  }
  return {log::QuorumSystem::kMajority};
}

std::string quorum_text(log::QuorumSystem quorum) {
  switch (quorum.commit) {
    case log::QuorumSystem::kMajority: return "quorum = \"majority\"";
    case log::QuorumSystem::kAll: return "quorum = \"all\"";
    default: return formatted("quorum = \"flexible\", commit_quorum = {}", quorum.commit);
  }
}

ReplicaSet others_of(const EngineOptions& options) {
  ReplicaSet others;
  for (const PeerOptions& peer : options.peers) others.add(peer.id);
  others.remove(options.replica);
  return others;
}

EngineOptions completed(EngineOptions options) {
  for (LogOptions& log : options.logs) {
    log.segment_bytes = config::segment_bytes_of(log);
    log.salvage_bytes = config::salvage_bytes_of(log);
    log.entry_bytes_max = config::entry_bytes_max_of(log);
  }
  std::sort(options.peers.begin(), options.peers.end(),
            [](const PeerOptions& a, const PeerOptions& b) { return a.id < b.id; });
  return options;
}

Result<void> create_log_backend_with(const EngineOptions& options, const LogOptions& log,
                                     const std::function<Result<void>(pmem::Region&)>& fill) {
  const std::string path = region_path(options.directory, log.name);
  const std::string unfinished = unfinished_path(path);
  if (const auto there = make_directory(std::filesystem::path(path).parent_path()); !there)
    return there;
  // An interrupted creation may have left a region.
  if (const auto gone = forget(options, log, unfinished); !gone) return gone;
  if (!log.device.empty()) {
    if (const auto named = name_device(log.device, unfinished); !named) return named;
  }
  pmem::CreateOptions create;
  create.geometry = {log.ring_bytes, log.segment_bytes, log.salvage_bytes};
  create.persistence = choice_of(options);
  // No segment is re-homed on a device or a disk.
  if (!log.device.empty() || options.persistence == PersistenceMode::disk) create.spare_slots = 0;
  auto made = pmem::FileRegion::create(unfinished, create);
  if (!made) {
    (void)forget(options, log, unfinished);  // if this fails, the next creation does it
    return tl::unexpected(made.error());
  }
  auto region = fault_hooks().region(std::move(*made), RegionUse::creation);
  if (const auto filled = fill(*region); !filled) {
    region.reset();
    (void)forget(options, log, unfinished);
    return fail(filled.error().code, path + ": " + filled.error().message);
  }
  region.reset();
  return name_for_good(unfinished, path);
}

Result<void> remove_log_backend(const EngineOptions& options, const LogOptions& log) {
  const std::string path = region_path(options.directory, log.name);
  for (const std::string& name : {unfinished_path(path), path}) {
    if (const auto gone = forget(options, log, name); !gone) return gone;
  }
  std::error_code ignored;
  std::filesystem::remove_all(std::filesystem::path(path).parent_path(), ignored);
  return {};
}

Result<void> create_log_backend(const EngineOptions& options, const LogOptions& log,
                                uint64_t birth) {
  return create_log_backend_with(options, log, [&](pmem::Region& region) -> Result<void> {
    const LogIdentity identity{options.cluster, log.id};
    const Code code = birth == 0
                          ? replication::create_replica(region, identity, options.replica,
                                                        voters_of(options), quorum_of(log))
                          : replication::create_joiner(region, identity, options.replica, birth);
    if (code == Code::ok) return {};
    return fail(code, "the first entry and superblock cannot be written (" +
                          std::string(caisson::name(code)) + ")");
  });
}

Result<LogBackend> open_log_backend(const EngineOptions& options, const LogOptions& log,
                                    Fabric* fabric, uint32_t poller, pmem::UnsafeShutdown unsafe,
                                    const OnPoller& on_poller) {
  if (const auto there = expect_device_as_created(options, log); !there)
    return tl::unexpected(there.error());
  // Segments are re-homed only if writers share memory with the ring's owner.
  const bool shared = fabric == nullptr || fabric->traits().shared_memory;
  const uint32_t spares = shared ? pmem::kSpareSlotsDefault : 0;
  auto region = pmem::FileRegion::open(region_path(options.directory, log.name),
                                       {choice_of(options), spares, unsafe, {}});
  if (!region) return tl::unexpected(region.error());
  if (const auto alike = expect_geometry_as_created(log, (*region)->geometry()); !alike)
    return tl::unexpected(alike.error());
  Result<RegionAccess> access;
  on_poller([&] {
    access = fabric != nullptr ? fabric->connect(log, **region, poller)
                               : Result<RegionAccess>(connect_by_memory(options, log, **region));
  });
  if (!access) return tl::unexpected(access.error());
  const pmem::FileRegion& file = **region;
  return backend_of(std::move(*region), file, std::move(*access));
}

Result<LogBackend> open_disk_backend(const EngineOptions& options, const LogOptions& log,
                                     Fabric& fabric, uint32_t poller, pmem::DiskFile::Hooks hooks,
                                     const OnPoller& on_poller,
                                     std::unique_ptr<pmem::RingImage> image) {
  const std::string path = region_path(options.directory, log.name);
  const auto warn = hooks.warn;
  auto opened = pmem::DiskFile::open(path, std::move(hooks), {});
  if (!opened) return tl::unexpected(opened.error());
  pmem::DiskFile& disk = **opened;
  if (const auto alike = expect_geometry_as_created(log, disk.file().geometry()); !alike)
    return tl::unexpected(alike.error());
  auto region = pmem::DiskRegion::open(fault_hooks().disk(std::move(*opened)), disk.layout(), path,
                                       std::move(image));
  if (!region) return tl::unexpected(region.error());
  if (const size_t blocks = (*region)->unreadable_blocks(); blocks != 0)
    warn(formatted("{} blocks of {} cannot be read, and count as corrupt: look after the disk",
                   blocks, path));
  Result<RegionAccess> access;
  on_poller([&] { access = fabric.connect_disk(**region, disk, poller); });
  if (!access) return tl::unexpected(access.error());
  return backend_of(std::move(*region), disk.file(), std::move(*access));
}

Result<void> forgive_unsafe_shutdown(const EngineOptions& options, const LogOptions& log) {
  const auto region =
      pmem::FileRegion::open(region_path(options.directory, log.name),
                             {choice_of(options), 0, pmem::UnsafeShutdown::forgiven, {}});
  if (!region) return tl::unexpected(region.error());
  return {};
}

}  // namespace caisson::engine
