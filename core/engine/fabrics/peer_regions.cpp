// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/fabrics/peer_regions.hpp"

#include <sys/mman.h>

#include <optional>
#include <utility>

#include "base/text.hpp"
#include "core/config/sites.hpp"
#include "core/engine/archive/archive_place.hpp"
#include "core/engine/files/log_backend.hpp"
#include "pmem/backing_file.hpp"
#include "transport/shm/cells.hpp"

namespace caisson::engine {

namespace {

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
  if (!superblock) {
    const bool newer = superblock.error().code == Code::wrong_version;
    return fail(newer ? Code::wrong_version : Code::damaged,
                path + ": " + superblock.error().message);
  }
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

}  // namespace

std::map<ReplicaId, std::string> peer_paths(const EngineOptions& options, const LogOptions& log) {
  std::map<ReplicaId, std::string> paths;
  if (!transport::traits_of(options.fabric).shared_memory) return paths;
  for (const PeerOptions& peer : config::near_part_of(options).peers) {
    if (peer.id != options.replica) paths[peer.id] = region_path(peer.directory, log.name);
  }
  return paths;
}

Result<log::Superblock> peer_superblock(const EngineOptions& options, const LogOptions& log,
                                        const std::string& path) {
  PeerFront peer;
  if (const auto seen = look_at(options, log, path, peer); !seen) {
    return tl::unexpected(seen.error());
  }
  return *peer.superblock;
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
    return fail(Code::invalid,
                formatted("{}{} was created with another quorum system than {}: remove the wrong "
                          "one, and create it anew with the configuration of the other",
                          where, peer.path, path));
  }
  return {};
}

Result<void> expect_never_ran(const EngineOptions& options, const LogOptions& log) {
  for (const auto& [peer, path] : peer_paths(options, log)) {
    const std::string who = formatted("replica {}", options.replica);
    const Result<std::string> trace = trace_of(options, log, path);
    if (!trace) {
      return fail(trace.error().code, formatted("{} may have run before, and replica {}, whose "
                                                "region would show it, cannot be asked: {}",
                                                who, peer, trace.error().message));
    }
    if (trace->empty()) continue;
    return fail(Code::amnesia,
                who + " may have run before: " + *trace +
                    ". An empty replica would vote without knowing what it acknowledged: put " +
                    options.directory + " back as it was, or " + std::string(kComeBackEmpty) +
                    "; " + how_to_begin_anew(options));
  }
  return {};
}

}  // namespace caisson::engine
