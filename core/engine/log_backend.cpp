// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/log_backend.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "core/config/config.hpp"
#include "core/engine/deletion_grace.hpp"
#include "core/engine/dpdk_backend.hpp"
#include "core/engine/engine_directory.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/engine/verbs_backend.hpp"
#include "core/log/superblock_format.hpp"
#include "pmem/backing_file.hpp"
#include "pmem/file_region.hpp"
#include "transport/no_postbox.hpp"
#include "transport/shm/cells.hpp"
#include "transport/shm/shm_endpoint.hpp"
#include "transport/shm/shm_heartbeats.hpp"
#include "transport/shm/shm_postbox.hpp"

namespace caisson::engine {

namespace {

pmem::PersistenceChoice choice_of(const EngineOptions& options) {
  return options.persistence == PersistenceMode::real ? pmem::PersistenceChoice::real
                                                      : pmem::PersistenceChoice::emulated;
}

std::map<ReplicaId, std::string> peer_paths(const EngineOptions& options, const LogOptions& log) {
  std::map<ReplicaId, std::string> paths;
  if (options.fabric != FabricKind::shm) return paths;  // the peers are on other machines
  for (const PeerOptions& peer : options.peers) {
    if (peer.id != options.replica) paths[peer.id] = region_path(peer.directory, log.name);
  }
  return paths;
}

// Keeps the mappings of peers and the spare segments ready, so that a failover maps nothing.
class ShmUpkeep final : public Upkeep {
 public:
  ShmUpkeep(pmem::FileRegion& region, transport::shm::ShmEndpoint& endpoint,
            transport::ReplicaSet peers)
      : region_(region), endpoint_(endpoint), peers_(peers), cold_(peers) {}

  bool run() override {
    for (uint64_t bits = cold_.bits; bits != 0; bits &= bits - 1) {
      const ReplicaId peer{static_cast<uint8_t>(__builtin_ctzll(bits))};
      if (endpoint_.warm(peer)) cold_.remove(peer);
    }
    return endpoint_.maintain() == Code::ok && cold_ == transport::ReplicaSet{};
  }

  bool outdated() const override {
    bool changed = false;
    for_each(peers_, [&](ReplicaId peer) { changed |= endpoint_.changed_since_warm(peer); });
    return changed;
  }

  void look_at_file() override { region_.look_at_name(); }
  bool file_deleted() const override { return region_.deleted(); }
  bool release() override {
    region_.release_lock();
    return true;
  }

 private:
  pmem::FileRegion& region_;
  transport::shm::ShmEndpoint& endpoint_;
  const transport::ReplicaSet peers_;
  transport::ReplicaSet cold_;  // peers not mapped yet, because they may not exist
};

// The small files by which the nodes of one machine reach each other.
class NodeFiles {
 public:
  NodeFiles(const EngineOptions& options, const NodeLock& lock,
            transport::shm::ShmHeartbeats& beats, transport::shm::ShmPostbox& post,
            std::function<void(const Error&)> tell)
      : directory_(options.directory),
        lock_(lock),
        beats_(beats),
        post_(post),
        tell_(std::move(tell)) {}

  void look_after() {
    (void)beats_.connect();
    (void)post_.connect();
    if (!lock_.of(directory_)) return say(said_of_directory_, directory_replaced(directory_));
    if (const auto path = heartbeat_path(directory_); !beats_grace_.just_deleted(path)) {
      after_mending(said_of_beats_, beats_grace_, path, beats_.mend());
    }
    if (const auto path = post_path(directory_); !post_grace_.just_deleted(path)) {
      after_mending(said_of_post_, post_grace_, path, post_.mend());
    }
  }

 private:
  void after_mending(std::string& said, DeletionGrace& grace, const std::string& path,
                     const Result<bool>& mended) {
    if (!mended) return say(said, mended.error());
    if (!*mended) return said.clear();
    grace.recreated();
    say(said, {Code::damaged, path + " was deleted, replaced or cut short while this node runs, or "
                                     "a page of it is poisoned: it was made anew"});
  }
  // A lasting problem is reported once.
  void say(std::string& said, const Error& error) {
    if (error.message != std::exchange(said, error.message)) tell_(error);
  }

  const std::string directory_;
  const NodeLock& lock_;
  transport::shm::ShmHeartbeats& beats_;
  transport::shm::ShmPostbox& post_;
  const std::function<void(const Error&)> tell_;
  std::string said_of_directory_;
  std::string said_of_beats_;
  std::string said_of_post_;
  DeletionGrace beats_grace_;
  DeletionGrace post_grace_;
};

// The front of a peer's region, and the superblock in it.
struct PeerFront {
  std::optional<pmem::BackingFile> file;
  pmem::HeaderMapping front;
  std::optional<log::Superblock> superblock;
};

// As peer_superblock().
Result<void> look_at(const EngineOptions& options, const LogOptions& log, const std::string& path,
                     PeerFront& peer) {
  auto file = pmem::BackingFile::open(path, pmem::BackingFile::Access::onlooker);
  if (!file) return tl::unexpected(file.error());
  if (file->bytes() < pmem::kManifestAt) return fail(Code::damaged, path + " has been cut short");
  if (const auto mapped = peer.front.map(*file, pmem::kManifestAt, PROT_READ, Persistence::none);
      !mapped) {
    return mapped;
  }
  peer.file.emplace(std::move(*file));
  const pmem::AbSlots slots(pmem::SlotKind::superblock, pmem::kSuperblockAt,
                            pmem::kSuperblockSlotBytes);
  const auto slot = slots.read(peer.front);
  // The newer one of the two slots may lie on the page that cannot be read.
  if (peer.front.poisoned()) return fail(Code::io, path + ": a page of it cannot be read");
  // Not amnesia, because the file is there.
  if (!slot) return fail(Code::damaged, path + ": superblock: " + slot.error().message);
  auto superblock = log::decode_superblock(slot->payload);
  if (!superblock) return fail(Code::damaged, path + ": " + superblock.error().message);
  if (superblock->identity != LogIdentity{options.cluster, log.id}) {
    return fail(Code::wrong_cluster, path + " is another log's region, or another cluster's");
  }
  peer.superblock = *superblock;
  return {};
}

// Evidence in a peer's region that the replica of `options` has run before; empty: none. A peer
// without a region, or of another cluster, is no witness. A peer whose region cannot be read may be
// one.
Result<std::string> trace_of(const EngineOptions& options, const LogOptions& log,
                             const std::string& path) {
  PeerFront peer;
  if (const auto seen = look_at(options, log, path, peer); !seen) {
    const Code code = seen.error().code;
    if (code == Code::amnesia || code == Code::wrong_cluster) return "";
    return tl::unexpected(seen.error());
  }
  const auto& control =
      *reinterpret_cast<const transport::shm::Control*>(peer.front.data() + pmem::kControlAt);
  const auto& writer = control.writers[options.replica.value].line.process;
  const log::Superblock& theirs = *peer.superblock;
  const uint64_t holder = theirs.membership.births[options.replica.value];
  // No leader has served this log yet. The first one names the regions that exist by then, so a
  // region may still be recreated.
  const bool founding = theirs.founded_at.value != 0 && theirs.committed <= theirs.founded_at;
  if (founding && holder == 0) return "";
  if (transport::shm::read_process(writer).known()) return "this replica has written to " + path;
  if (holder != 0) return path + " knows another region of this replica";
  // While a cluster is being created, the other replicas may run already, but only for the first
  // time. A second opening shows that the cluster has been in use before.
  if (theirs.incarnation.value > 1) return path + " has been opened more than once";
  const pmem::ProcessIdentity owner = pmem::recorded_owner(*peer.file);
  if (theirs.incarnation.value > 0 && owner.known() && owner.boot != pmem::this_process().boot) {
    return path + " was opened before this machine was restarted";
  }
  return "";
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
  if (options.fabric == FabricKind::shm) return {};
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

Result<void> name_for_good(const std::string& from, const std::string& to) {
  if (std::rename(from.c_str(), to.c_str()) != 0) {
    return fail(Code::io, "cannot rename " + from + " to " + to);
  }
  // The name must survive a power cut before anything relies on it.
  return pmem::sync_directory(std::filesystem::path(to).parent_path().string());
}

// Adds the parts that are the same for every fabric of a network.
Result<NodeBackend> on_network(NodeBackend node, const std::string& directory, const NodeLock& lock,
                               std::function<void(const Error&)> tell) {
  // The empty heartbeat file shows that this node has run, so that it is not created a second time
  // (P17).
  if (const auto marked = make_mark(heartbeat_path(directory)); !marked)
    return tl::unexpected(marked.error());
  node.heartbeats = fault_hooks().heartbeats(std::move(node.heartbeats));
  node.postbox = fault_hooks().postbox(std::make_unique<transport::NoPostbox>());
  node.look_after = [&lock, look_at_adapter = std::move(node.look_after), directory,
                     tell = std::move(tell), said = false]() mutable {
    look_at_adapter();
    const bool gone = !lock.of(directory);
    if (gone && !said) tell(directory_replaced(directory));
    said = gone;
  };
  return node;
}

}  // namespace

tl::unexpected<Error> keeps_nothing(const std::string& region) {
  return fail(Code::unsupported, region +
                                     " keeps nothing that is written to it, by whatever way: use a "
                                     "file or a device that does");
}

Result<AdapterSite> adapter_site(const EngineOptions& options, const Topology& topology) {
  if (options.fabric == FabricKind::verbs) return verbs_site(options, topology);
  return options.fabric == FabricKind::dpdk ? dpdk_site(options, topology) : AdapterSite{};
}

Result<log::Superblock> peer_superblock(const EngineOptions& options, const LogOptions& log,
                                        const std::string& path) {
  PeerFront peer;
  if (const auto seen = look_at(options, log, path, peer); !seen) {
    return tl::unexpected(seen.error());
  }
  return *peer.superblock;
}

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
    default: return "quorum = \"flexible\", commit_quorum = " + std::to_string(quorum.commit);
  }
}

PeerRegions peer_regions(const EngineOptions& options, const LogOptions& log) {
  PeerRegions found;
  for (const auto& [peer, path] : peer_paths(options, log)) {
    if (auto known = peer_superblock(options, log, path)) {
      found.seen.push_back({peer, path, *known});
    } else {
      found.unseen.push_back({peer, path, known.error()});
    }
  }
  return found;
}

Result<void> expect_quorum_as_created(const EngineOptions& options, const LogOptions& log,
                                      const log::Membership& own,
                                      const std::vector<PeerRegion>& peers) {
  if (own.voters.empty()) return {};  // not admitted yet: it takes the quorum system of the others
  const std::string where = "log '" + log.name + "': ";
  const std::string path = region_path(options.directory, log.name);
  if (own.quorum != quorum_of(log)) {
    return fail(Code::invalid, where + "the configuration says " + quorum_text(quorum_of(log)) +
                                   ", " + path + " was created with " + quorum_text(own.quorum) +
                                   "; correct the configuration, it never changes");
  }
  for (const PeerRegion& peer : peers) {
    const log::Membership& theirs = peer.superblock.membership;
    if (theirs.view != own.view || theirs.quorum == own.quorum) continue;
    return fail(Code::invalid, where + peer.path + " was created with another quorum system than " +
                                   path + ": remove the wrong one, and create it anew " +
                                   "with the configuration of the other");
  }
  return {};
}

ReplicaSet others_of(const EngineOptions& options) {
  ReplicaSet others;
  for (const PeerOptions& peer : options.peers) others.add(peer.id);
  others.remove(options.replica);
  return others;
}

EngineOptions completed(EngineOptions options) {
  for (LogOptions& log : options.logs) {
    log.segment_bytes = segment_bytes_of(log);
    log.salvage_bytes = salvage_bytes_of(log);
    log.entry_bytes_max = entry_bytes_max_of(log);
  }
  std::sort(options.peers.begin(), options.peers.end(),
            [](const PeerOptions& a, const PeerOptions& b) { return a.id < b.id; });
  return options;
}

Result<void> expect_never_ran(const EngineOptions& options, const LogOptions& log) {
  for (const auto& [peer, path] : peer_paths(options, log)) {
    const std::string who = "replica " + std::to_string(options.replica.value);
    const Result<std::string> trace = trace_of(options, log, path);
    if (!trace) {
      return fail(trace.error().code,
                  who + " may have run before, and replica " + std::to_string(peer.value) +
                      ", whose region would show it, cannot be asked: " + trace.error().message);
    }
    if (trace->empty()) continue;
    return fail(Code::amnesia,
                who + " may have run before: " + *trace +
                    ". An empty replica would vote without knowing what it acknowledged: put " +
                    options.directory + " back as it was, or " + std::string(kComeBackEmpty) +
                    "; to begin anew, remove the data directories of every replica");
  }
  return {};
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
  if (!log.device.empty()) create.spare_slots = 0;  // no segment is re-homed on a device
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
                                    Adapter* adapter, uint32_t poller,
                                    pmem::UnsafeShutdown unsafe) {
  if (const auto there = expect_device_as_created(options, log); !there)
    return tl::unexpected(there.error());
  // Segments are re-homed only if writers share memory with the ring's owner.
  const uint32_t spares = adapter == nullptr ? pmem::kSpareSlotsDefault : 0;
  auto region = pmem::FileRegion::open(region_path(options.directory, log.name),
                                       {choice_of(options), spares, unsafe, {}});
  if (!region) return tl::unexpected(region.error());
  const pmem::Geometry& geometry = (*region)->geometry();
  if (geometry.ring_bytes != log.ring_bytes || geometry.segment_bytes != log.segment_bytes) {
    return fail(Code::invalid,
                "log '" + log.name +
                    "': the configuration says ring_bytes = " + std::to_string(log.ring_bytes) +
                    " and segment_bytes = " + std::to_string(log.segment_bytes) +
                    ", its region was created with " + std::to_string(geometry.ring_bytes) +
                    " and " + std::to_string(geometry.segment_bytes) +
                    "; correct the configuration, they never change");
  }
  const auto uuid = (*region)->uuid();
  if (adapter != nullptr) {
    auto backend = adapter->open_log(options, poller, std::move(*region));
    if (backend) backend->region_file = uuid;
    return backend;
  }
  transport::shm::ShmOptions shm;
  shm.self = options.replica;
  shm.peers = peer_paths(options, log);
  // With an inline poller, the engine cannot make the application's threads fence their stores.
  shm.names_thread = !options.inline_poller;
  auto endpoint = std::make_unique<transport::shm::ShmEndpoint>(**region, shm);
  LogBackend backend;
  backend.upkeep = std::make_unique<ShmUpkeep>(**region, *endpoint, others_of(options));
  backend.upkeep->run();  // peers that do not exist yet are mapped later
  backend.region = fault_hooks().region(std::move(*region), RegionUse::replica);
  backend.endpoint = fault_hooks().endpoint(std::move(endpoint), *backend.region);
  backend.region_file = uuid;
  return backend;
}

Result<void> forgive_unsafe_shutdown(const EngineOptions& options, const LogOptions& log) {
  const auto region =
      pmem::FileRegion::open(region_path(options.directory, log.name),
                             {choice_of(options), 0, pmem::UnsafeShutdown::forgiven, {}});
  if (!region) return tl::unexpected(region.error());
  return {};
}

Result<NodeBackend> open_node_backend(const EngineOptions& options, const NodeLock& lock,
                                      const AdapterSite& site, const Placement& placement,
                                      std::function<void(const Error&)> tell) {
  if (options.fabric != FabricKind::shm) {
    auto node = options.fabric == FabricKind::verbs
                    ? verbs_node_backend(options, tell)
                    : dpdk_node_backend(options, site, placement, tell);
    if (!node) return node;
    return on_network(std::move(*node), options.directory, lock, std::move(tell));
  }
  transport::shm::HeartbeatOptions beats;
  transport::shm::PostboxOptions post;
  beats.own_path = heartbeat_path(options.directory);
  post.own_path = post_path(options.directory);
  post.self = options.replica;
  for (const PeerOptions& peer : options.peers) {
    if (peer.id == options.replica) continue;
    beats.peers[peer.id] = heartbeat_path(peer.directory);
    post.peers[peer.id] = post_path(peer.directory);
  }
  auto heartbeats = transport::shm::ShmHeartbeats::open(beats);
  if (!heartbeats) return tl::unexpected(heartbeats.error());
  auto postbox = transport::shm::ShmPostbox::open(post);
  if (!postbox) return tl::unexpected(postbox.error());
  NodeBackend node;
  node.look_after = [files = std::make_shared<NodeFiles>(options, lock, **heartbeats, **postbox,
                                                         std::move(tell))] { files->look_after(); };
  node.look_after();
  node.heartbeats = fault_hooks().heartbeats(std::move(*heartbeats));
  node.postbox = fault_hooks().postbox(std::move(*postbox));
  return node;
}

}  // namespace caisson::engine
