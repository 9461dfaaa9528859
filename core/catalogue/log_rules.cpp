// SPDX-License-Identifier: BSD-3-Clause
// The life of a log in the catalogue.
#include <algorithm>
#include <bit>

#include "base/plain_text.hpp"
#include "base/text.hpp"
#include "core/catalogue/rules.hpp"
#include "core/config/config.hpp"

namespace caisson::catalogue {

namespace {

bool is_in_use(const Log& log) { return log.phase != LogPhase::removed; }

// The slowest and the fastest, so that one wrong clock deletes no log early.
std::pair<uint64_t, uint64_t> clocks_of(const Presences& now) {
  std::pair<uint64_t, uint64_t> clocks{UINT64_MAX, 0};
  for (const auto& [id, said] : now)
    clocks = {std::min(clocks.first, said.wall_s), std::max(clocks.second, said.wall_s)};
  return clocks;
}

void note_deleted(Catalogue& catalogue, uint64_t id) {
  catalogue.deleted.push_back({id, id});
  std::ranges::sort(catalogue.deleted, {}, &IdRange::first);
  std::vector<IdRange> joined;
  for (const IdRange ids : catalogue.deleted) {
    if (joined.empty() || joined.back().last + 1 < ids.first) joined.push_back(ids);
    joined.back().last = std::max(joined.back().last, ids.last);
  }
  catalogue.deleted = std::move(joined);
}

void drop_deleted(Catalogue& catalogue) {
  for (const Log& log : catalogue.logs) {
    if (catalogue.is_deleted(log.id)) catalogue.note_end_of(log);
  }
  std::erase_if(catalogue.logs, [&](const Log& log) { return catalogue.is_deleted(log.id); });
}

void close_receipts(Catalogue& catalogue, uint64_t log, const Verdict& failure = {}) {
  for (Receipt& receipt : catalogue.receipts) {
    if (receipt.log == log && std::exchange(receipt.open, false)) receipt.failure = failure;
  }
}

Result<void> expect_ring(uint64_t bytes) {
  if (std::has_single_bit(bytes) && bytes >= config::kRingBytesMin &&
      bytes <= config::kRingBytesMax)
    return {};
  return fail(Code::invalid,
              formatted("{} is no size of a ring: use a power of two from 1 MiB to 1 TiB",
                        config::bytes_text(bytes)));
}

Result<void> expect_place_for(const Catalogue& catalogue, const std::string& name) {
  if (catalogue.log(name) != nullptr)
    return fail(Code::exists,
                formatted("there is a log '{}' already: use it, or remove it first", name));
  if (std::cmp_less(std::ranges::count_if(catalogue.logs, is_in_use), config::kLogsMax)) return {};
  return fail(Code::too_large,
              formatted("a cluster has at most {} logs: remove one first", config::kLogsMax));
}

// For nodes that carry out no version, because they do not run or cannot save.
std::string cure_for(ReplicaSet missing, const Presences& now) {
  const ReplicaSet failing = missing & running(now);
  const std::string start = "start " + text_of(missing - failing);
  if (failing.empty()) return start;
  const std::string mend = "free or mend the disk of " + text_of(failing);
  return failing == missing ? mend : mend + ", and " + start;
}

// The voters of the log that run and can save. They have to be enough to elect and to commit.
Result<ReplicaSet> running_voters(const Catalogue& catalogue, const Log& log,
                                  const Presences& now) {
  const ReplicaSet voters = catalogue.hosts_of(log) & catalogue.nodes_that_are(Part::voter);
  const int all = voters.count();
  const int commit = log.settings.quorum == Quorums::majority ? all / 2 + 1
                     : log.settings.quorum == Quorums::all
                         ? all
                         : std::min(all, static_cast<int>(log.settings.commit_quorum));
  const ReplicaSet present = voters & able_to_save(now);
  if (present.count() >= std::max(commit, all + 1 - commit)) return present;
  return fail(Code::no_quorum, formatted("too few voters of log '{}' run: {}", log.name,
                                         cure_for(voters - present, now)));
}

// Voters that open a log again forget how far its standbys are, and take no appends without them.
Result<void> expect_able_to_reopen(const Catalogue& catalogue, const Log& log,
                                   const Presences& now) {
  const ReplicaSet absent = (catalogue.hosts_of(log) & catalogue.nodes_that_are(Part::standby)) -
                            log.awaited - able_to_save(now);
  if (absent.empty()) return running_voters(catalogue, log, now).map([](ReplicaSet) {});
  return fail(Code::held, formatted("after this change, appends to log '{}' would wait for its "
                                    "standby: first {}, or remove it (caisson member remove)",
                                    log.name, cure_for(absent, now)));
}

// Gives the log a new id, and the voters that run as its founders.
Result<void> found(Catalogue& catalogue, Log& log, const Presences& now) {
  const auto founders = running_voters(catalogue, log, now);
  if (!founders) return tl::unexpected(founders.error());
  if (catalogue.next_id > UINT32_MAX)
    return fail(Code::too_large, "the ids of logs are used up: restore a backup as a new cluster");
  const auto load = [&](ReplicaId id) {
    return now.at(id).progress.leads + std::ranges::count(catalogue.logs, id, &Log::first_leader);
  };
  ReplicaId leader = founders->lowest();
  for_each(*founders, [&](ReplicaId id) { leader = load(id) < load(leader) ? id : leader; });
  const ReplicaSet members =
      catalogue.nodes_that_are(Part::voter) | catalogue.nodes_that_are(Part::standby);
  log.id = catalogue.next_id++;
  log.founders = *founders;
  log.first_leader = leader;
  log.awaited = (catalogue.hosts_of(log) & members) - *founders;
  return {};
}

Result<void> expect_placement(const Catalogue& catalogue, const Log& log) {
  if (const ReplicaSet unknown = log.settings.nodes - catalogue.all_nodes(); !unknown.empty())
    return fail(Code::not_found, formatted("the cluster has no {}, only {}", text_of(unknown),
                                           text_of(catalogue.all_nodes())));
  const ReplicaSet voters = catalogue.nodes_that_are(Part::voter);
  const int count = (catalogue.hosts_of(log) & voters).count();
  if (count == 0 ||
      !(log.settings.nodes - voters - catalogue.nodes_that_are(Part::standby)).empty())
    return fail(Code::invalid, formatted("a log needs a voter, and takes no spare: choose among "
                                         "{}, or first admit the node (caisson member add)",
                                         text_of(voters)));
  const uint32_t commit = log.settings.commit_quorum;
  if (log.settings.quorum == Quorums::flexible ? commit >= 2 && std::cmp_less_equal(commit, count)
                                               : commit == 0)
    return {};
  return fail(Code::invalid, formatted("{} copies are no quorum of this log: use a majority, all, "
                                       "or a flexible quorum from 2 to its {} voters",
                                       commit, count));
}

Result<void> create(Catalogue& catalogue, const Request& request, const Presences& now) {
  if (!config::log_name_allowed(request.log)) {
    return fail(Code::invalid, formatted("'{}' is no name of a log: use 1 to 64 of a-z 0-9 - _, "
                                         "and begin with a letter or digit",
                                         plain_text(request.log, 80)));
  }
  Log log{0, request.log, LogPhase::creating, request.settings};
  if (!log.settings.archive)
    log.settings.archive = std::ranges::find_if(catalogue.logs, is_in_use)->settings.archive;
  if (catalogue.opens_new_logs()) log.rights.operators = {"*"};
  return expect_place_for(catalogue, log.name)
      .and_then([&] { return expect_ring(log.settings.ring_bytes); })
      .and_then([&] { return expect_placement(catalogue, log); })
      .and_then([&] { return found(catalogue, log, now); })
      .map([&] { catalogue.logs.push_back(log); });
}

Result<void> set_retention(const Catalogue& catalogue, Log& log, const RetentionChange& change,
                           const Presences& now) {
  if (!log.settings.archive.value_or(false) && log.settings.retention_bytes == 0 &&
      log.settings.retention_age_ms == 0) {
    if (auto able = expect_able_to_reopen(catalogue, log, now); !able) return able;
  }
  const auto lowers = [](uint64_t& limit, std::optional<uint64_t> to) {
    const uint64_t before = std::exchange(limit, to.value_or(limit));
    return limit != 0 && (before == 0 || limit < before);
  };
  const bool fewer = lowers(log.settings.retention_bytes, change.bytes);
  const bool shorter = lowers(log.settings.retention_age_ms, change.age_ms);
  if (change.accept_loss || !(fewer || shorter)) return {};
  return fail(Code::held, formatted("a lower retention drops entries of log '{}' for good: confirm "
                                    "that with --i-accept-loss, or accept_loss in a program",
                                    log.name));
}

Result<void> resize(const Catalogue& catalogue, Log& log, uint64_t bytes, const Presences& now) {
  if (auto sound = expect_ring(bytes); !sound) return sound;
  if (log.next_ring_bytes != 0 && log.next_ring_bytes != bytes)
    return fail(Code::busy, formatted("log '{}' is being enlarged: wait for that", log.name));
  if (bytes == log.settings.ring_bytes) return {};
  if (bytes < log.settings.ring_bytes) {
    return fail(
        Code::invalid,
        formatted(
            "the ring of log '{}' has {}, and can only grow: restore a backup for a smaller one",
            log.name, config::bytes_text(log.settings.ring_bytes)));
  }
  return expect_able_to_reopen(catalogue, log, now).map([&] { log.next_ring_bytes = bytes; });
}

Result<void> remove(Catalogue& catalogue, Log& log, bool for_good, const Presences& now) {
  if (log.phase == LogPhase::ready &&
      std::ranges::count(catalogue.logs, LogPhase::ready, &Log::phase) == 1)
    return fail(Code::invalid,
                formatted("'{}' is the last log: create another one first", log.name));
  close_receipts(catalogue, log.id,
                 {Code::not_found, formatted("log '{}' was removed meanwhile", log.name)});
  // A log has no entries before it is ready.
  if (for_good || log.phase == LogPhase::creating) note_deleted(catalogue, log.id);
  log.phase = LogPhase::removed;
  log.founders = (catalogue.hosts_of(log) & catalogue.nodes_that_are(Part::voter)) - log.awaited;
  log.removed_at_s = clocks_of(now).second;
  log.next_ring_bytes = 0;
  drop_deleted(catalogue);
  return {};
}

// The log that a request is about. Of several removed ones, that which was removed last, unless the
// request says NAME.ID.
Log* subject_of(Catalogue& catalogue, const Request& request, bool of_removed) {
  Log* last = nullptr;
  for (Log& log : catalogue.logs) {
    if (is_in_use(log) == of_removed) continue;
    if (of_removed && request.log == unique_name(log)) return &log;
    if (log.name != request.log) continue;
    if (last == nullptr || log.removed_at_s >= last->removed_at_s) last = &log;
  }
  return last;
}

// The news of all nodes that have carried out this version.
struct Heard {
  ReplicaSet done;
  ReplicaSet admitted;
  Verdict problem;
};

Heard heard_of(const Catalogue& catalogue, const Log& log, const Presences& now) {
  Heard heard;
  for (const auto& [id, said] : now) {
    const auto news = std::ranges::find(said.progress.logs, log.id, &LogNews::log);
    if (said.progress.version != catalogue.version || news == said.progress.logs.end()) continue;
    if (news->done) heard.done.add(id);
    heard.admitted = heard.admitted | news->admitted;
    if (news->problem.code != Code::ok)
      heard.problem = {news->problem.code, formatted("replica {}: {}. The change was taken back",
                                                     id, news->problem.message)};
  }
  return heard;
}

// The first term needs all founders. If one has stopped, the others begin again under a new id.
void advance_creation(Catalogue& catalogue, Log& log, Heard heard, const Presences& now) {
  if (!heard.done.empty()) {
    log.phase = LogPhase::ready;
    log.founders = {};
    log.first_leader = {};
    return close_receipts(catalogue, log.id);
  }
  if (heard.problem.code == Code::ok && (log.founders - able_to_save(now)).empty()) return;
  const uint64_t abandoned = log.id;
  note_deleted(catalogue, abandoned);
  if (heard.problem.code == Code::ok) {
    if (const auto again = found(catalogue, log, now); !again)
      heard.problem = {again.error().code, again.error().message};
  }
  if (heard.problem.code != Code::ok) return close_receipts(catalogue, abandoned, heard.problem);
  for (Receipt& receipt : catalogue.receipts) {
    if (receipt.log == abandoned) receipt.log = log.id;
  }
}

void advance_enlargement(Catalogue& catalogue, Log& log, const Heard& heard, const Presences& now) {
  if (heard.problem.code == Code::ok) {
    const ReplicaSet at_work = (catalogue.hosts_of(log) & able_to_save(now)) - heard.done;
    if (!at_work.empty() || !expect_able_to_reopen(catalogue, log, now)) return;
    log.settings.ring_bytes = log.next_ring_bytes;
  }
  log.next_ring_bytes = 0;
  close_receipts(catalogue, log.id, heard.problem);
}

}  // namespace

tl::unexpected<Error> no_such_log(const Catalogue& catalogue, const std::string& name) {
  return fail(Code::not_found, formatted("there is no log '{}'; this cluster has: {}",
                                         plain_text(name, 80), catalogue.listed()));
}

Result<void> change_logs(Catalogue& catalogue, const Request& request, const Presences& now,
                         Receipt& receipt) {
  using Kind = Request::Kind;
  if (request.kind == Kind::create_log) {
    receipt.log = catalogue.next_id;
    receipt.open = true;
    return create(catalogue, request, now);
  }
  const bool of_removed = request.kind == Kind::restore_log || request.kind == Kind::purge_log;
  Log* const log = subject_of(catalogue, request, of_removed);
  if (log == nullptr && of_removed) {
    return fail(Code::not_found,
                formatted("no removed log '{}' is kept: see caisson log list, or restore a backup",
                          plain_text(request.log, 80)));
  }
  if (log == nullptr) return no_such_log(catalogue, request.log);
  receipt.log = log->id;
  if (request.kind == Kind::remove_log) return remove(catalogue, *log, request.forced, now);
  if (request.kind == Kind::purge_log) return remove(catalogue, *log, true, now);
  if (log->phase == LogPhase::creating)
    return fail(Code::busy, formatted("log '{}' is being created: wait for that", log->name));
  if (request.kind == Kind::set_retention)
    return set_retention(catalogue, *log, request.retention, now);
  if (request.kind == Kind::resize_log) {
    return resize(catalogue, *log, request.settings.ring_bytes, now).map([&] {
      receipt.open = log->next_ring_bytes != 0;
    });
  }
  if (request.kind == Kind::add_host) {
    if (!log->lives_on(request.node.id)) log->settings.nodes.add(request.node.id);
    return {};
  }
  const bool needs_all = log->settings.quorum != Quorums::majority;
  const ReplicaSet missing = log->founders - able_to_save(now);
  if (!missing.empty() && (needs_all || !is_majority(able_to_save(now), log->founders))) {
    return fail(Code::no_quorum,
                formatted("log '{}' needs {} of its old voters: {}", log->name,
                          needs_all ? "all" : "a majority", cure_for(missing, now)));
  }
  if (catalogue.log(log->name) != nullptr) {
    return fail(Code::exists,
                formatted("a newer log is called '{}': remove that one first, and then "
                          "name the older one (caisson log restore {})",
                          log->name, unique_name(*log)));
  }
  return expect_place_for(catalogue, log->name).map([&] {
    log->founders = {};
    log->phase = LogPhase::ready;
    log->removed_at_s = 0;
  });
}

void advance_logs(Catalogue& catalogue, const Presences& now) {
  for (Log& log : catalogue.logs) {
    const Heard heard = heard_of(catalogue, log, now);
    log.awaited = log.awaited - heard.admitted;
    if (log.phase == LogPhase::creating) advance_creation(catalogue, log, heard, now);
    if (log.next_ring_bytes != 0) advance_enlargement(catalogue, log, heard, now);
    if (!is_in_use(log) && clocks_of(now).first >= log.removed_at_s + kKeptSeconds)
      note_deleted(catalogue, log.id);
  }
  drop_deleted(catalogue);
}

}  // namespace caisson::catalogue
