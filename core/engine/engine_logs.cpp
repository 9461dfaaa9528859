// SPDX-License-Identifier: BSD-3-Clause
// How an engine takes a log into its table, and lets it go.

#include <algorithm>
#include <filesystem>

#include "base/chance.hpp"
#include "base/clock.hpp"
#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/config/sites.hpp"
#include "core/engine/archive/archive_place.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/engine/fabrics/peer_regions.hpp"
#include "core/engine/files/enlargement.hpp"
#include "core/engine/files/memory_limit.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "core/engine/messages/router.hpp"
#include "core/engine/recovery/engine_recovery.hpp"
#include "core/engine/state/state_courier.hpp"
#include "core/links/links.hpp"
#include "core/replication/context.hpp"
#include "pmem/region_place.hpp"

namespace caisson::engine {

namespace {

// The part of a ring that is examined to find its NUMA node. The rest lies on the same node, unless
// the ring was created without regard to nodes.
constexpr uint64_t kNodeSampleBytes = 1 << 20;

constexpr uint64_t kStallPatienceMinNs = 2'000'000'000;

// The remedy for a region that went back in time. It loses nothing.
std::string how_to_come_back(const EngineOptions& options, const LogOptions& log) {
  const std::string home =
      std::filesystem::path(region_path(options.directory, log.name)).parent_path().string();
  return ". The other replicas hold what it lacks. Keep it aside (mv " + shell_word(home) + " " +
         shell_word(home + ".older") +
         "), have the replica come back empty (caisson node --create --join), and admit it anew "
         "(caisson member replace; if it had no vote, caisson member add). To take every replica "
         "back in time on purpose, put the data of all of them back and remove their marks (here " +
         shell_word(mark_path(options.directory, log.name)) + ")";
}

// Adapts the time limits to the round trip. Their defaults are made for one of a millisecond.
void set_pace(replication::ReplicaOptions& replica, uint64_t round_trip_us) {
  for (uint64_t* const patience :
       {&replica.retry_ns, &replica.election_jitter_ns, &replica.stagger_ns,
        &replica.leaderless_patience_ns, &replica.quorum_patience_ns, &replica.lag_patience_ns,
        &replica.fault_after_ns, &replica.slow_after_ns, &replica.commit_idle_ns}) {
    *patience = *patience * round_trip_us / 1'000;
  }
}

void stretch_for_far_peers(replication::ReplicaOptions& replica, const EngineOptions& options) {
  replica.far = config::far_peers_of(options);
  for_each(replica.far, [&](ReplicaId peer) {
    replica.stretch[peer.value] = static_cast<uint32_t>(
        (config::round_trip_us_to(options, peer) + options.round_trip_us - 1) /
        options.round_trip_us);
  });
}

void suit_fabric_and_medium(replication::ReplicaOptions& replica, const EngineOptions& options) {
  if (transport::traits_of(options.fabric).sockets) {
    replica.proves_reads = false;  // that takes a round trip for each entry
    replica.touches_early = false;
    replica.reseal_ns = replica.retry_ns;
    replica.commit_idle_ns = 0;  // the fabric holds a commit cell back itself
  }
  if (transport::traits_of(options.fabric).adapter) {
    replica.seal_doublings = 4;
    // On a disk, an early batch would take a flush for itself, and no commit comes so soon.
    if (options.persistence != PersistenceMode::disk) {
      replica.stream_bytes = uint64_t{64} << 10;
      replica.commit_looks = 256;  // about 10 µs
    }
  }
  if (options.persistence == PersistenceMode::disk) {
    replica.touches_early = false;
    replica.disk_round_pause_ns *= stretch_of_scrubs(options);
    replica.cursor_persist_idle_ns = kDiskCursorNs;  // a cursor takes two flushes there
    replica.proves_reads = false;  // a poller that reads its peers' rings flushes nothing meanwhile
  }
}

// Segments end at marks, so there has to be one in each.
void set_marks(replication::ReplicaOptions& replica, const LogOptions& log) {
  constexpr uint64_t kIdleMarkMaxNs = uint64_t{3600} * 1'000'000'000;
  const archive::Cuts cuts = cuts_of(log);
  replica.archives = !log.archive.empty();
  replica.marks_time = log.retention_bytes != 0 || log.retention_age_ms != 0;
  replica.retention = {log.retention_bytes, log.retention_age_ms};
  replica.wall_clock_ns = wall_clock_ns;
  replica.mark_after_bytes = std::min(replica.mark_after_bytes, cuts.bytes / 2);
  if (log.retention_age_ms != 0)
    replica.idle_mark_after_ns = std::min(cuts.age_ns / 2, kIdleMarkMaxNs);
}

replication::ReplicaOptions replica_options(const EngineOptions& options, const LogOptions& log,
                                            const Poller& poller) {
  replication::ReplicaOptions replica;
  replica.identity = {options.cluster, log.id};
  replica.self = options.replica;
  replica.peers = others_of(options);
  replica.seed = random_word();
  set_pace(replica, options.round_trip_us);
  stretch_for_far_peers(replica, options);
  replica.stall_patience_ns = std::max(kStallPatienceMinNs, 5 * replica.quorum_patience_ns);
  replica.own_copy_patience_ns = std::max(replica.own_copy_patience_ns, replica.quorum_patience_ns);
  suit_fabric_and_medium(replica, options);
  set_marks(replica, log);
  // After a borrowed turn, the next one may be a millisecond away.
  if (poller.thrifty()) replica.commit_idle_ns = 0;
  replica.auto_apply = log.auto_apply;
  replica.has_application = log.state != nullptr;
  replica.applies_from_archive = log.state != nullptr && log.state->applies_from_archive();
  replica.name_entries = log.name_entries;
  replica.entry_bytes_max = log.entry_bytes_max;
  replica.outstanding_max = log.outstanding_max;
  replica.catch_up_bytes_per_s = log.catch_up_bytes_per_s;
  replica.scrub_bytes_per_s = log.scrub_bytes_per_s;
  replica.demotes_slow = log.slow == SlowPolicy::demote;
  replica.demote_after_ns = log.slow_patience_ms * 1'000'000;
  replica.demotes_absent = log.absent == AbsentPolicy::demote;
  replica.voters_min = config::voters_min_of(options, log);
  replica.standby_bounds = log.standby_lag;
  replica.standby_refuses = log.standby_policy == StandbyPolicy::error;
  return replica;
}

void name_other_hosts(HostedLog& hosted, ReplicaSet others) {
  hosted.exchange->set_peers(others);
  hosted.log.other_hosts.store(others);
  if (const auto& archivist = hosted.log.parts().archivist) archivist->set_peers(others);
}

}  // namespace

// `polled` becomes true when the poller takes the log over.
Result<void> EngineImpl::open_backend(const LogOptions& log, Poller& poller, HeadStart* head_start,
                                      const std::shared_ptr<const bool>& polled, LogParts& parts) {
  const uint32_t index = poller.options().index;
  const uint32_t place = poller.agenda() != nullptr ? poller.agenda()->free_place() : 0;
  // A poller waits for a disk while it closes or mends a log. If that hangs, it falls silent
  // in the end, so that the others go on. It stays live, because a restart would mend no disk.
  const auto while_waiting = [this, index, &poller, polled](uint64_t waited_ns) {
    if (!*polled) return;
    poller.note_alive(poller.clock().now_ns());
    if (waited_ns < options_.suspect_after_us * 1000) fabric_->beat_only(index);
  };
  const auto warn = [keeper = housekeeper_.get()](const auto& text) { keeper->say(true, text); };
  const bool on_disk = options_.persistence == PersistenceMode::disk;
  const auto flushes = on_disk ? std::make_shared<FlushTimer>() : nullptr;
  const auto on_poller = [&](const std::function<void()>& job) {
    // Such an endpoint shares nothing with its poller, and takes long to map its peers.
    if (fabric_->traits().shared_memory && config::far_peers_of(options_).empty()) return job();
    poller.call_from_outside([&](uint64_t) {
      poller.note_alive(kNever);  // an adapter may take long to register a ring
      job();
      poller.note_alive(poller.clock().now_ns());
    });
  };
  auto backend =
      on_disk
          ? open_disk_backend(
                options_, log, *fabric_, index,
                {[&poller, place] { poller.hint(place); }, while_waiting, flushes, warn, &crew_},
                on_poller, head_start != nullptr ? std::move(head_start->finished) : nullptr)
          : open_log_backend(options_, log, fabric_.get(), index, pmem::UnsafeShutdown::refused,
                             on_poller);
  if (!backend) return tl::unexpected(backend.error());
  parts.region = std::move(backend->region);
  parts.endpoint = std::move(backend->endpoint);
  parts.upkeep = std::move(backend->upkeep);
  parts.flushes = flushes;
  parts.place = place;
  const LogIdentity identity{options_.cluster, log.id};
  parts.outbox = router_->outbox_for(log.id, poller);
  parts.mark = std::make_unique<MemoryMark>(mark_path(options_.directory, log.name), identity,
                                            backend->region_file, parts.region->persistence());
  const transport::Reach peers = reach();
  Result<void> reached;
  on_poller([&] { reached = parts.endpoint->set_peers(peers); });
  return reached;
}

// The calling thread scans the ring, so that the poller's heartbeat and its other logs go on.
Result<void> EngineImpl::open_replica(const EngineOptions& node, const LogOptions& log,
                                      Poller& poller, LogParts& parts) {
  const auto alone = parts.upkeep->keep_poller_off();
  const Archivist* const archivist = parts.archivist.get();
  replication::ReplicaOptions replica = replica_options(node, log, poller);
  replica.remembered = parts.mark->recall();
  replica.awaited_nodes = [this] { return nodes_awaited_for_level(); };
  if (replica.archives) {
    replica.own_archive = [archivist](Offset at, std::span<std::byte> out) {
      return archive::read_bytes(archivist->catalog().folder(), archivist->found(), at, out);
    };
  }
  auto opened =
      replication::Replica::open(replica, *parts.region, *parts.endpoint, poller.detector(),
                                 *parts.outbox, poller.clock().now_ns());
  if (!opened) {
    const Code code = opened.error().code;
    std::string message =
        "log '" + log.name + "' in " + options_.directory + ": " +
        (code == Code::busy ? Fabric::stuck_reason(options_.fabric, code) : opened.error().message);
    // If the superblock can be read, the region has gone back in time.
    if (code == Code::amnesia && parts.region->read_superblock()) {
      message += how_to_come_back(options_, log);
    }
    return fail(code, message);
  }
  parts.replica = std::move(*opened);
  parts.committed_at_open = parts.replica->log().committed();
  parts.committed_end_at_open = parts.replica->log().committed_end();
  if (const auto bytes = parts.region->read_superblock(); bytes) {
    const auto superblock = log::decode_superblock(*bytes);
    if (superblock) parts.recovered = superblock->recovered;
    if (superblock) parts.founded_at = superblock->founded_at;
  }
  const replication::ReplicaStatus status = parts.replica->status();
  const auto [peers, unseen] = peer_regions(node, log);
  for (const UnseenRegion& peer : unseen) {
    if (peer.reason.code == Code::amnesia) continue;  // not created yet
    // The disk of one peer must not keep the others from serving.
    housekeeper_->say(
        true, formatted("log {}: this node cannot see whether replica {} went on without it: {}",
                        log.name, peer.id, peer.reason.message));
  }
  if (const auto alike = expect_quorum_as_created(options_, log, status.membership, peers);
      !alike) {
    return tl::unexpected(alike.error());
  }
  if (const auto first = expect_first_region(options_, log, status, peers); !first) {
    return tl::unexpected(first.error());
  }
  if (const auto current = expect_not_left_behind(options_, log, status, peers); !current) {
    return tl::unexpected(current.error());
  }
  parts.numa_node = topology_->node_of(
      parts.region->ring_data(), std::min(parts.region->geometry().ring_bytes, kNodeSampleBytes));
  return expect_near(log, parts.numa_node, poller);
}

// A ring on another NUMA node than its poller's core is slow.
Result<void> EngineImpl::expect_near(const LogOptions& log, int ring_node, const Poller& poller) {
  const threads::PollerSeat& seat = placement_.seats[poller.options().index];
  if (seat.numa_node < 0 || ring_node < 0 || seat.numa_node == ring_node) return {};
  const std::string where =
      formatted("log {}: its ring lies on NUMA node {}, its poller's core {} is on node {}",
                log.name, ring_node, seat.core, seat.numa_node);
  // If the operator has named the cores, this is an error in the configuration.
  if (!options_.poller_cores.empty() && !options_.cross_numa) {
    return fail(Code::invalid, where +
                                   ": name cores of the ring's node (poller.cores), or say "
                                   "poller.cross_numa = true");
  }
  housekeeper_->say(true, where + "; name cores of the ring's node (poller.cores)");
  return {};
}

// The first of those with the fewest logs.
Poller& EngineImpl::poller_for_next_log() const {
  std::vector<size_t> counts(pollers_.size());
  for (const auto& each : logs_.all()) ++counts[each->log.poller().options().index];
  return *pollers_[static_cast<size_t>(std::ranges::min_element(counts) - counts.begin())];
}

// The `spare` flags of the node do not say which nodes have founded a later log.
Result<void> EngineImpl::check_logs(std::vector<LogOptions> logs) const {
  EngineOptions node = options_;
  for (PeerOptions& peer : node.peers) peer.spare = peer.id != node.replica;
  node.logs = std::move(logs);
  for (LogOptions& log : node.logs) {
    if (log.quorum != Quorums::flexible) continue;
    if (log.commit_quorum < 2 || log.commit_quorum > config::kVotersMax) {
      return fail(Code::invalid,
                  formatted("log '{}': commit_quorum = {} is not allowed: use 2 to {}", log.name,
                            log.commit_quorum, config::kVotersMax));
    }
    log.quorum = Quorums::majority;
    log.commit_quorum = 0;
  }
  return config::check(node);
}

Result<void> EngineImpl::add_log(const LogOptions& log, ReplicaSet hosts, HeadStart* head_start) {
  const std::lock_guard lock(changing_);
  if (closed()) return fail(Code::closed, "the engine is closed");
  EngineOptions with_it = options_;
  with_it.logs.clear();
  for (const auto& each : logs_.all()) with_it.logs.push_back(each->log.options());
  with_it.logs.push_back(log);
  if (auto checked = check_logs(with_it.logs); !checked) return checked;
  if (auto fit = expect_rings_to_fit(with_it); !fit) return fit;
  return host(completed(std::move(with_it)).logs.back(), hosts, head_start);
}

Result<std::unique_ptr<Archivist>> EngineImpl::open_archivist(const LogOptions& log) {
  const auto send = [this](ReplicaId to, std::string frame) {
    links::Links* const links = router_->links();
    if (links == nullptr || !links->up(to)) return false;
    links->send(to, std::move(frame));
    return true;
  };
  const auto say = [keeper = housekeeper_.get()](bool warning, const std::string& text) {
    keeper->say(warning, text);
  };
  for (const std::string& place : {options_.directory, log.archive}) {
    if (place.empty() || options_.persistence != PersistenceMode::disk) continue;
    if (const std::string warning = pmem::overlay_warning(place); !warning.empty())
      say(true, warning);
  }
  return expect_archive_in_place(options_, log).and_then([&] {
    return Archivist::open(options_, log, {send, say, crew_});
  });
}

Result<void> EngineImpl::host(const LogOptions& log, ReplicaSet hosts, HeadStart* head_start) {
  auto opened = open_archivist(log);
  if (!opened) return tl::unexpected(opened.error());
  const std::shared_ptr<Archivist> archivist = std::move(*opened);
  Poller& poller = poller_for_next_log();
  const EngineOptions node = among(hosts);
  const auto polled = std::make_shared<bool>(false);
  LogParts parts;
  parts.archivist = archivist;
  parts.fabric = options_.fabric;
  parts.configured_voters = voters_of(node);
  Result<void> hosted = open_backend(log, poller, head_start, polled, parts).and_then([&] {
    return open_replica(node, log, poller, parts);
  });
  poller.call_from_outside([&](uint64_t) {
    if (!hosted) {
      parts.replica.reset();
      parts.upkeep.reset();
      parts.endpoint.reset();
      return;
    }
    *polled = true;
    auto made = std::make_unique<HostedLog>(log, poller, std::move(parts), *forwarding_);
    made->exchange = router_->exchange_for(made->log.endpoint(), log.id);
    made->hosts = hosts;
    name_other_hosts(*made, others_of(node));
    made->handle.reset(new Log(&made->local, &made->at_leader));
    made->log.set_state_status([this, &of = made->log] { return courier_->status(of); });
    poller.add(made->log, *made->exchange);
    logs_.add(std::move(made));
  });
  if (hosted) note_archive(options_, log);
  if (hosted && archivist != nullptr) {
    const LogImpl& added = logs_.find(log.id)->log;
    hosted = archivist->start(added.state(), [&added] { added.wake_sleeper(); });
  }
  return hosted.and_then([&] { return courier_->add(logs_.find(log.id)->log); });
}

void EngineImpl::tell_hosts(HostedLog& hosted) {
  LogImpl& log = hosted.log;
  const auto now = replica_options(among(hosted.hosts), log.options(), log.poller());
  log.poller().call_from_outside([&](uint64_t) {
    log.replica().set_peers(now);
    name_other_hosts(hosted, now.peers);
  });
}

void EngineImpl::set_hosts(std::string_view log, ReplicaSet hosts) {
  const std::lock_guard lock(changing_);
  const auto hosted = logs_.find(log);
  if (closed() || hosted == nullptr) return;
  if (std::exchange(hosted->hosts, hosts) != hosts) tell_hosts(*hosted);
}

Result<void> EngineImpl::set_retention(std::string_view log, log::RetentionLimits limits) {
  const std::lock_guard lock(changing_);
  if (closed()) return fail(Code::closed, "the engine is closed");
  const auto hosted = logs_.find(log);
  if (hosted == nullptr) return no_such_log(log);
  LogOptions changed = hosted->log.options();
  changed.retention_bytes = limits.bytes;
  changed.retention_age_ms = limits.age_ms;
  if (auto checked = check_logs({changed}); !checked) return checked;
  Archivist* const archivist = hosted->log.parts().archivist.get();
  if (archivist == nullptr) {
    if (limits == log::RetentionLimits{}) return {};
    return fail(
        Code::unsupported,
        formatted(
            "log '{}' has neither an archive nor a retention: open it again with the new limits",
            log));
  }
  replication::ReplicaOptions now;
  set_marks(now, changed);
  hosted->log.poller().call_from_outside([&](uint64_t) {
    hosted->log.replica().set_retention(now);
    hosted->log.forget_retention_trim();
    archivist->set_retention(limits);
  });
  return {};
}

Result<void> EngineImpl::remove_log(std::string_view name, Leaving how) {
  const std::lock_guard lock(changing_);
  if (closed()) return fail(Code::closed, "the engine is closed");
  const auto hosted = logs_.find(name);
  if (hosted == nullptr) return no_such_log(name);
  LogImpl& log = hosted->log;
  const bool may_lead = how == Leaving::at_once || log.other_hosts.load().empty();
  log.poller().call_from_outside([&](uint64_t now_ns) {
    const replication::ReplicaStatus now = log.replica().status();
    if (replication::owner(now.promised) == options_.replica && !may_lead) return;
    log.close(now_ns);
    log.replica().leave();
    log.poller().remove(log, *hosted->exchange);
    log.poller().waiting_room().wake_all();
  });
  if (!log.closed()) {
    return fail(Code::again, "this replica leads log '" + log.name() +
                                 "', or has tried to: move the lead to another one first");
  }
  logs_.remove(*hosted);
  tell_clients();
  courier_->remove(log);
  if (const auto& archivist = log.parts().archivist) archivist->stop();
  {
    const std::lock_guard marks(marks_mutex_);
    (void)log.keep_mark(true);
  }
  bool released = false;
  log.poller().call_from_outside([&](uint64_t) { released = log.release(); });
  if (released) return {};
  peers_may_write_ = true;
  hosted->lent.store(true);  // its memory has to stay
  return fail(Code::io, "log '" + log.name() +
                            "' is closed, but the write access of its peers cannot be ended: "
                            "restart the node before it is opened again");
}

void EngineImpl::free_unused_logs() {
  const std::lock_guard lock(changing_);
  if (closed()) return;
  for (SharedLog& unused : logs_.take_unused()) {
    housekeeper_->forget(unused->log.options());
    // The call comes after all mail for that log. Its region may take long to unmap.
    std::unique_ptr<pmem::Region> region;
    unused->log.poller().call_from_outside([&](uint64_t) {
      region = unused->log.take_region();
      unused.reset();
    });
  }
}

}  // namespace caisson::engine
