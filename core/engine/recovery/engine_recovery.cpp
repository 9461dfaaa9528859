// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/recovery/engine_recovery.hpp"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <string>
#include <system_error>

#include "base/chance.hpp"
#include "base/text.hpp"
#include "core/archive/lineage.hpp"
#include "core/config/config.hpp"
#include "core/config/sites.hpp"
#include "core/engine/fabrics/peer_regions.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/replication/recovery.hpp"
#include "core/replication/term_jump.hpp"

namespace caisson::engine {

namespace {

namespace fs = std::filesystem;

bool holds_anything(const fs::path& directory) {
  std::error_code ignored;
  return fs::directory_iterator(directory, ignored) != fs::directory_iterator();
}

// `peer`'s region is not there. It may be gone, or its disk may not be mounted, which looks the
// same. It is surely gone if other files of that node lie in the nearest directory above it that
// exists.
bool surely_gone(const EngineOptions& options, const PeerOptions& peer, const fs::path& region) {
  std::error_code ignored;
  fs::path at = region.parent_path();
  for (; !fs::exists(at, ignored); at = at.parent_path()) {
    // A broken link may lead to the disk that is missing.
    if (fs::is_symlink(at, ignored) || at == at.parent_path()) return false;
  }
  if (fs::is_symlink(region, ignored)) return false;
  const fs::path data = fs::path(peer.directory).lexically_normal();
  if (at == data.parent_path()) {
    // `caisson cluster start` puts the node's configuration beside its data.
    const auto node = config::load_config((at / "node.toml").string());
    return node && node->cluster == options.cluster && node->replica == peer.id;
  }
  if (at != data) return at.string().starts_with(data.string() + '/') && holds_anything(at);
  return file_exists(peer.directory + "/lock") || file_exists(heartbeat_path(peer.directory));
}

// The members of `view` whose admitted regions of `log` exist. denied: a quorum may exist, because
// some regions cannot be seen, and their replicas are not in `lost`.
Result<ReplicaSet> still_there(const EngineOptions& options, const LogOptions& log,
                               const log::Membership& view, ReplicaSet lost) {
  const PeerRegions peers = peer_regions(options, log);
  ReplicaSet there;
  for (const PeerRegion& peer : peers.seen) {
    const log::Superblock& theirs = peer.superblock;
    if (lost.has(peer.id) && theirs.damaged_through != Position{}) continue;
    if (log::speaks_for(view.births[peer.id.value], theirs.birth, theirs.region_id)) {
      there.add(peer.id);
    }
  }
  ReplicaSet unsure;
  std::string reasons, flags;
  for (const UnseenRegion& unseen : peers.unseen) {
    const auto peer = std::find_if(options.peers.begin(), options.peers.end(),
                                   [&](const PeerOptions& each) { return each.id == unseen.id; });
    const bool missing = unseen.reason.code == Code::amnesia;
    if (lost.has(unseen.id) || !view.electors().has(unseen.id)) continue;
    if (missing && surely_gone(options, *peer, unseen.path)) continue;
    unsure.add(unseen.id);
    reasons += "; " + (missing ? unseen.path +
                                     " is not there, and nor is any other file of its "
                                     "node: is its disk mounted?"
                               : unseen.reason.message);
    flags += formatted(" --lost {}", unseen.id);
  }
  for_each((config::far_peers_of(options) & view.electors()) - lost, [&](ReplicaId id) {
    unsure.add(id);
    reasons += formatted("; replica {} is at another site, so its region cannot be seen", id);
    flags += formatted(" --lost {}", id);
  });
  const ReplicaSet self = just(options.replica);
  if (view.suffices(there | self) || !view.suffices(there | unsure | self)) return there;
  const char* const cure = (unsure - config::far_peers_of(options)).empty()
                               ? ". Start it, or mend the network"
                               : ". Mount it, or give this user the right to read it";
  return fail(Code::denied, "a quorum may still exist" + reasons + cure +
                                ". If its regions are gone for good, say so with" + flags);
}

std::string names_of(ReplicaSet set) {
  std::string names;
  for_each(set,
           [&](ReplicaId id) { names += (names.empty() ? "" : ", ") + std::to_string(id.value); });
  return names;
}

// The log of a stopped replica, to which no other process can write any more.
struct Stopped {
  EngineOptions options;
  LogOptions log;
  std::string where;
  NodeLock lock;
  LogBackend backend;
  log::Membership view;  // the last one that it knows
};

Result<Stopped> open_stopped(const EngineOptions& wanted, const LogOptions& named) {
  if (const auto checked = config::check(wanted); !checked) return tl::unexpected(checked.error());
  Stopped stopped;
  stopped.options = completed(wanted);
  const EngineOptions& options = stopped.options;
  stopped.log = named;
  for (const LogOptions& each : options.logs) {
    if (each.name == named.name) stopped.log = each;
  }
  stopped.where =
      formatted("log '{}' of replica {} in {}", named.name, options.replica, options.directory);
  auto lock = NodeLock::take(options.directory);
  if (!lock) return tl::unexpected(lock.error());
  stopped.lock = std::move(*lock);
  auto backend =
      open_log_backend(options, stopped.log, nullptr, 0, pmem::UnsafeShutdown::tolerated);
  if (!backend) return tl::unexpected(backend.error());
  stopped.backend = std::move(*backend);
  // Writers of the last term may still be about to write.
  if (const Code code = stopped.backend.endpoint->revoke_all(); code != Code::ok) {
    return fail(code, stopped.where + ": the write access of earlier writers cannot be revoked");
  }
  const auto view = replication::last_view(*stopped.backend.region);
  if (!view) return fail(view.error().code, stopped.where + ": " + view.error().message);
  stopped.view = view->membership;
  return stopped;
}

// Returns `done`. If it is a success, first notes that the operator accepts the losses that an
// unsafe shutdown of the memory modules may have caused, so that the replica may run. A trial has
// changed nothing, and accepts nothing.
template <class Done>
Done forgiven(const EngineOptions& options, const LogOptions& log, Trial trial, Done done) {
  if (!done || trial == Trial::yes) return done;
  if (const auto noted = forgive_unsafe_shutdown(options, log); !noted) {
    return tl::unexpected(noted.error());
  }
  return done;
}

// Puts the entries that a damaged ring has lost back from the archive. The hole may reach further,
// so only a replica that goes on alone may vote afterwards (P16).
Result<void> refill_from_archive(pmem::Region& region, const LogOptions& log, Trial trial) {
  const auto superblock = region.read_superblock().and_then(log::decode_superblock);
  if (!superblock || log.archive.empty()) return {};
  const auto folder = archive::folder_at(log.archive);
  const auto inventory = archive::take_inventory(*folder, superblock->identity);
  if (!inventory) {
    return fail(inventory.error().code,
                formatted("{}. The archive may have entries that the ring has lost: mend {}, or "
                          "move it away to give them up",
                          inventory.error().message, log.archive));
  }
  if (trial == Trial::yes) return {};
  const log::Ring ring(region.ring_data(), region.geometry().ring_bytes);
  const Offset window_end = superblock->trim.end + ring.bytes();
  const Position held = std::max(superblock->validated.position, superblock->damaged_through);
  std::vector<std::byte> buffer(archive::kStretchBytesMax);
  log::Stretch copy{superblock->trim.end, {}};
  for (log::Cursor at = superblock->trim; at.position < held;) {
    log::Step next = log::step(ring, at, window_end);
    if (next.reason != log::Break::none) {
      if (at.end >= copy.end() || log::step(copy, at).reason == log::Break::window)
        copy = {at.end, std::span(buffer).first(
                            archive::read_bytes(*folder, inventory->segments, at.end, buffer))};
      next = log::step(copy, at);
      if (next.reason != log::Break::none || next.next.end > window_end) break;
      region.store_ring(at.end, copy.at(at.end), next.next.end - at.end);
    }
    at = next.next;
  }
  return {};
}

Result<log::Recovered> recover_stopped(const EngineOptions& wanted, const LogOptions& named,
                                       ReplicaSet lost, Trial trial, Term known, Damage damage) {
  auto stopped = open_stopped(wanted, named);
  if (!stopped) return tl::unexpected(stopped.error());
  const auto& [options, log, where, lock, backend, view] = *stopped;
  if (view.voters != just(options.replica)) {
    const auto there = still_there(options, log, view, lost);
    if (!there) return fail(there.error().code, where + ": " + there.error().message);
    if (view.suffices(*there | just(options.replica))) {
      return fail(Code::exists, where + ": no quorum is lost, because the regions of replicas " +
                                    names_of(*there) +
                                    " exist. Start them; nothing has to be given up");
    }
  }
  const auto birth = random_id();
  const auto nonce = random_id();
  if (!birth || !nonce) return tl::unexpected(birth ? nonce.error() : birth.error());
  pmem::Region& region = *backend.region;
  const auto recover = [&](Trial form) {
    return replication::recover_alone(region, {stopped->options.cluster, stopped->log.id},
                                      wanted.replica, *birth, *nonce, form, known, damage);
  };
  if (damage == Damage::accepted && recover(Trial::yes)) {
    if (auto filled = refill_from_archive(region, log, trial); !filled)
      return tl::unexpected(filled.error());
  }
  auto recovered = recover(trial);
  if (!recovered) return fail(recovered.error().code, where + ": " + recovered.error().message);
  return recovered;
}

Result<replication::Takeover> promote_stopped(const EngineOptions& wanted, const LogOptions& named,
                                              Trial trial, Term known) {
  auto stopped = open_stopped(wanted, named);
  if (!stopped) return tl::unexpected(stopped.error());
  const auto& [options, log, where, lock, backend, view] = *stopped;
  for (const PeerOptions& peer : config::near_part_of(options).peers) {
    if (peer.id == options.replica || !view.electors().has(peer.id)) continue;
    const auto taken = NodeLock::taken(peer.directory);
    if (!taken) {
      return fail(taken.error().code,
                  formatted("{}: cannot see whether replica {} of the primary runs: {}", where,
                            peer.id, taken.error().message));
    }
    if (!*taken) continue;
    return fail(Code::busy,
                formatted("{}: replica {} of the primary runs, in {}. Two of them must never go on "
                          "at once: stop what is left of the primary, or change over without loss, "
                          "by caisson member add and caisson leader transfer",
                          where, peer.id, peer.directory));
  }
  const auto birth = random_id();
  const auto nonce = random_id();
  if (!birth || !nonce) return tl::unexpected(birth ? nonce.error() : birth.error());
  auto taken = replication::promote_standby(*backend.region, {options.cluster, log.id},
                                            options.replica, *birth, *nonce, trial, known);
  if (!taken) return fail(taken.error().code, where + ": " + taken.error().message);
  return taken;
}

Result<Position> readmit_stopped(const EngineOptions& wanted, const LogOptions& named, Trial trial,
                                 std::vector<WentOn> told) {
  auto stopped = open_stopped(wanted, named);
  if (!stopped) return tl::unexpected(stopped.error());
  const auto& [options, log, where, lock, backend, view] = *stopped;
  replication::Adopted adopted{Position{UINT64_MAX}, Position{UINT64_MAX}};
  Term term;
  const PeerRegions peers = peer_regions(options, log);
  for (const UnseenRegion& peer : peers.unseen) {
    if (peer.reason.code == Code::amnesia) continue;
    return fail(peer.reason.code,
                formatted("{}: cannot see whether replica {} went on without it: {}", where,
                          peer.id, peer.reason.message));
  }
  for (const PeerRegion& peer : peers.seen) {
    const log::Recovered& was = peer.superblock.recovered;
    told.push_back({was.view, replication::adopted_by(was), peer.superblock.promised});
  }
  for (const WentOn& peer : told) {
    if (peer.view <= view.view) continue;
    adopted.committed = std::min(adopted.committed, peer.adopted.committed);
    adopted.through = std::min(adopted.through, peer.adopted.through);
    term = std::max(term, peer.promised);
  }
  if (term == Term{}) {
    return fail(Code::not_found,
                where +
                    ": no peer's region says that it was given up, and no peer that answers. Start "
                    "the replica that went on, if it is on another machine. Otherwise start this "
                    "one as it is; or have it come back empty, with --create --join");
  }
  const auto birth = random_id();
  if (!birth) return tl::unexpected(birth.error());
  auto agreed = replication::leave_behind(*backend.region, {options.cluster, log.id},
                                          options.replica, adopted, term, *birth, trial);
  if (!agreed && agreed.error().code == Code::trimmed && !log.archive.empty()) {
    return fail(Code::trimmed,
                formatted("{}: its entries after position {}, where the log went on without it, "
                          "have left its ring. Move its region and its archive {} away, and keep "
                          "them: caisson log dump reads these entries there. Then start it empty "
                          "(caisson node --create --join), and admit it (caisson member add)",
                          where, adopted.through, log.archive));
  }
  if (!agreed) return fail(agreed.error().code, where + ": " + agreed.error().message);
  return agreed;
}

}  // namespace

Term term_known_outside(Term named) {
  return std::max(named, replication::term_by_clock(std::time(nullptr)));
}

Result<log::Recovered> recover_log(const EngineOptions& options, const LogOptions& log,
                                   ReplicaSet lost, Trial trial, Term named, Damage damage) {
  return forgiven(options, log, trial,
                  recover_stopped(options, log, lost, trial, term_known_outside(named), damage));
}

Result<replication::Takeover> promote_log(const EngineOptions& options, const LogOptions& log,
                                          Trial trial, Term named) {
  return forgiven(options, log, trial,
                  promote_stopped(options, log, trial, term_known_outside(named)));
}

Result<Position> readmit_log(const EngineOptions& options, const LogOptions& log, Trial trial,
                             std::vector<WentOn> told) {
  return forgiven(options, log, trial, readmit_stopped(options, log, trial, std::move(told)));
}

Result<void> expect_not_left_behind(const EngineOptions& options, const LogOptions& log,
                                    const replication::ReplicaStatus& status,
                                    const std::vector<PeerRegion>& peers) {
  const log::Membership& own = status.membership;
  // A region that joins anew has no part in the views of the past.
  const bool has_vote =
      own.electors().has(options.replica) && own.births[options.replica.value] == status.birth;
  if (!has_vote) return {};
  for (const PeerRegion& peer : peers) {
    if (peer.superblock.recovered.view <= own.view) continue;
    return fail(
        Code::wrong_view,
        formatted("log '{}': a quorum was given up since, and replica {} with it. {} says that "
                  "replica {} went on alone, in view {}. Entries that only this one holds are "
                  "kept: caisson member readmit saves them for caisson salvage, and caisson member "
                  "add admits this replica again",
                  log.name, options.replica, peer.path, peer.id, peer.superblock.recovered.view));
  }
  return {};
}

Result<void> expect_first_region(const EngineOptions& options, const LogOptions& log,
                                 const replication::ReplicaStatus& status,
                                 const std::vector<PeerRegion>& peers) {
  if (status.birth != 0) return {};  // no founder, or one that has its place
  for (const PeerRegion& peer : peers) {
    const uint64_t holder = peer.superblock.membership.births[options.replica.value];
    if (holder == 0 || holder == status.region_id) continue;
    return fail(
        Code::amnesia,
        formatted(
            "log '{}': {} knows another region of replica {}. The one in {} was made anew, and "
            "would vote without knowing what the first one acknowledged. Move {} away, {}",
            log.name, peer.path, options.replica, options.directory,
            fs::path(region_path(options.directory, log.name)).parent_path().string(),
            kComeBackEmpty));
  }
  return {};
}

}  // namespace caisson::engine
