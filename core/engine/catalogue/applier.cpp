// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/catalogue/applier.hpp"

#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/engine/logs/hosted_log.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kFirstHandOverNs = 500'000'000;
constexpr uint64_t kOldRingStaysNs = 900'000'000;
constexpr uint64_t kCatalogueSpreadsNs = 5'000'000'000;

// Returns those that have their part. The others are asked for it, one at a time.
ReplicaSet admit_awaited(LogImpl& log, ReplicaSet awaited, ReplicaSet standbys,
                         ReplicaSet running) {
  const replication::ReplicaStatus now = log.published();
  const log::Membership& view = now.membership;
  if (!view.settled() || now.view_position > now.marks.committed) return {};
  const ReplicaSet admitted = awaited & (view.voters | view.away | (view.standbys & standbys));
  for_each((awaited - admitted) & running, [&](ReplicaId id) {
    // A learner that stops holds up no other change.
    MemberChange change{.view = view.view};
    (!view.learners.has(id) ? change.learn
     : standbys.has(id)     ? change.standby
                            : change.add) = just(id);
    log.poller().call_from_outside([&](uint64_t) {
      if (!log.closed()) (void)log.replica().change_members(change);  // the next look repeats it
    });
  });
  return admitted;
}

// A log that was restored may have members that have left the cluster meanwhile.
void dismiss_departed(LogImpl& log, ReplicaSet departed) {
  const log::Membership view = log.published().membership;
  const MemberChange change{
      .remove = view.members() & departed, .view = view.view, .accept_loss = true};
  if (change.remove.empty()) return;
  log.poller().call_from_outside([&](uint64_t) {
    if (!log.closed()) (void)log.replica().change_members(change);  // the next look repeats it
  });
}

}  // namespace

std::vector<LogOptions> CatalogueApplier::logs_at_start(const EngineOptions& file,
                                                        const catalogue::Record& record) {
  const LogFiles files(file, record.catalogue, record.id);
  (void)files.sweep({});
  std::vector<LogOptions> logs;
  for (const catalogue::Log& log : record.catalogue.logs) {
    if (!files.wanted(log) || log.phase != LogPhase::ready) continue;
    // The start then fails, so that an operator can put the region back.
    const auto own = files.has_lost(log) ? options_of(file, log) : files.provide(log);
    if (own) logs.push_back(*own);
  }
  return logs;
}

Result<void> CatalogueApplier::close(const LogImpl& log) {
  told_.erase(log.options().id);
  engine_.say(false, formatted("log {}: closed, as the catalogue says", log.name()));
  return engine_.remove_log(log.name(), Leaving::at_once);
}

Result<void> CatalogueApplier::open(const LogFiles& files, const catalogue::Log& log) {
  auto prepared = prepared_.extract(log.id);
  HeadStart* const head_start = prepared ? &prepared.mapped().head_start : nullptr;
  return files.provide(log, head_start).and_then([&](const LogOptions& own) {
    return engine_.add_log(own, log.settings.nodes, head_start).map([&] {
      if (prepared) {
        retired_.push_back(prepared.mapped().smaller);
        retired_ns_ = monotonic_ns();
      }
      engine_.say(false, formatted("log {}: opened, with a ring of {}", log.name,
                                   config::bytes_text(own.ring_bytes)));
    });
  });
}

Result<void> CatalogueApplier::update(const EngineOptions& file, const LogFiles& files,
                                      const catalogue::Log& log) {
  if (engine_.logs().find(log.id) == nullptr) {
    if (log.next_ring_bytes != 0 &&
        own_ring_bytes(file, log.name, log.id) > log.settings.ring_bytes) {
      outgrown_.push_back(log.id);
      return {};
    }
    if (auto opened = open(files, log); !opened) return opened;
  }
  const SharedLog own = engine_.logs().find(log.id);
  const LogOptions& opened = own->log.options();
  Told& told = told_.try_emplace(log.id, Told{{opened.retention_bytes, opened.retention_age_ms}})
                   .first->second;
  engine_.set_hosts(log.name, log.settings.nodes);
  const log::RetentionLimits retention{log.settings.retention_bytes, log.settings.retention_age_ms};
  if (std::exchange(told.retention, retention) != retention &&
      !engine_.set_retention(log.name, retention))
    return close(own->log).and_then([&] { return update(file, files, log); });
  if (log.next_ring_bytes == 0 || prepared_.contains(log.id)) return {};
  LogOptions larger = options_of(file, log);
  larger.ring_bytes = log.next_ring_bytes;
  Prepared prepared{log.next_ring_bytes, own, {}};
  return prepare_enlargement(file, with_defaults(larger), &own->log, &prepared.head_start).map([&] {
    prepared_[log.id] = std::move(prepared);
  });
}

// The engine would visit every log for that.
Result<void> CatalogueApplier::set_peers(const std::vector<PeerOptions>& peers) {
  std::string all;
  for (const PeerOptions& peer : peers)
    all += formatted("{} {} {} {} {}\n", peer.id, peer.host, peer.port, peer.spare, peer.site);
  if (std::exchange(peers_, all) == all) return {};
  return engine_.set_peers(peers).or_else([&](const Error&) { peers_.clear(); });
}

// A ring of another size could keep the others from electing a leader.
Result<void> CatalogueApplier::close_outdated(const LogFiles& files,
                                              const catalogue::Catalogue& catalogue) {
  Result<void> outcome;
  for (const SharedLog& each : engine_.logs().all()) {
    const catalogue::Log* const log = catalogue.log(each->log.name());
    if (log != nullptr && log->id == each->log.options().id && files.wanted(*log) &&
        log->settings.ring_bytes == each->log.ring_bytes())
      continue;
    if (auto closed = close(each->log); !closed) outcome = std::move(closed);
  }
  return outcome;
}

void CatalogueApplier::apply(const EngineOptions& file, const catalogue::Catalogue& catalogue,
                             uint64_t record_id, const std::atomic<bool>& stop) {
  const LogFiles files(file, catalogue, record_id);
  auto before = std::exchange(problems_, {});
  outgrown_.clear();
  const auto note = [&](uint64_t log, const Result<void>& outcome) {
    if (outcome) return;
    problems_[log] = {outcome.error().code, outcome.error().message};
    if (before[log] != problems_[log]) engine_.report(outcome.error());
  };
  note(0, set_peers(peers_of(file, catalogue)));
  std::erase_if(prepared_, [&](const auto& each) {
    const catalogue::Log* const log = catalogue.log(each.first);
    const bool needed = log != nullptr && files.wanted(*log) &&
                        (log->next_ring_bytes == each.second.ring_bytes ||
                         log->settings.ring_bytes == each.second.ring_bytes);
    if (!needed) cancel_enlargement(file, each.second.smaller->log.name());
    return !needed;
  });
  note(0, close_outdated(files, catalogue));
  note(0, files.sweep(engine_.logs().names()));
  for (const catalogue::Log& log : catalogue.logs) {
    if (files.wanted(log) && !stop.load()) note(log.id, update(file, files, log));
  }
}

// Leaders spread over the nodes, because each new log begins at the one that leads the fewest.
bool CatalogueApplier::has_begun(LogImpl& own, const catalogue::Log& log) {
  if (own.leading() == Term{} || own.tail() <= own.parts().founded_at) return false;
  uint64_t& since_ns = told_[log.id].led_since_ns;
  const bool is_new = since_ns == 0;
  if (is_new) since_ns = monotonic_ns();
  if (log.first_leader == engine_.options().replica ||
      monotonic_ns() >= since_ns + kFirstHandOverNs) {
    if (is_new) engine_.report_health();
    return true;
  }
  own.poller().call_from_outside([&](uint64_t now_ns) {
    if (!own.closed()) (void)own.replica().hand_over(log.first_leader, now_ns);
  });
  return false;
}

// A voter that returns may tell its leader a retention that the catalogue has since lowered.
// If the voter has the newer catalogue instead, this node learns that first.
void CatalogueApplier::forget_old_retention(const LogImpl& own) {
  const auto& archivist = own.parts().archivist;
  const auto found = told_.find(own.options().id);
  if (archivist == nullptr || found == told_.end()) return;
  Told& told = found->second;
  if (told.agreed_ns != 0 && own.leading() != Term{} && archivist->kept() != told.retention) {
    if (monotonic_ns() < told.agreed_ns + kCatalogueSpreadsNs) return;
    (void)engine_.set_retention(own.name(), told.retention);  // it has taken these limits before
  }
  told.agreed_ns = monotonic_ns();
}

catalogue::Progress CatalogueApplier::look(const catalogue::Catalogue& catalogue,
                                           ReplicaSet running) {
  catalogue::Progress progress{catalogue.version};
  for (const auto& [log, problem] : problems_)
    progress.logs.push_back({.log = log, .problem = problem});
  for (const uint64_t log : outgrown_) progress.logs.push_back({.log = log, .done = true});
  waits_ = false;
  for (const SharedLog& own : engine_.logs().all()) {
    const catalogue::Log* const log = catalogue.log(own->log.options().id);
    if (log == nullptr || problems_.contains(log->id)) continue;
    forget_old_retention(own->log);
    const bool creating = log->phase == LogPhase::creating;
    catalogue::LogNews news{log->id,
                            creating ? has_begun(own->log, *log) : prepared_.contains(log->id)};
    waits_ |= creating;
    if (!creating && own->log.leading() != Term{}) {
      ++progress.leads;
      if (!log->awaited.empty())
        news.admitted = admit_awaited(own->log, log->awaited,
                                      catalogue.nodes_that_are(catalogue::Part::standby), running);
      waits_ |= !(log->awaited & running).empty();
      if ((log->awaited & running).empty())
        dismiss_departed(own->log, catalogue.nodes_that_are(catalogue::Part::removed) - running);
    }
    if (news.done || !news.admitted.empty()) progress.logs.push_back(news);
  }
  if (monotonic_ns() >= retired_ns_ + kOldRingStaysNs) retired_.clear();
  engine_.free_unused_logs();
  return progress;
}

}  // namespace caisson::engine
