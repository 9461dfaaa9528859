// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/reports/health_keeper.hpp"

#include "base/clock.hpp"
#include "core/engine/catalogue/steward.hpp"
#include "core/health/report_format.hpp"
#include "core/links/links.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kNsInAMs = 1'000'000;

uint64_t monotonic_ms() { return monotonic_ns() / kNsInAMs; }

}  // namespace

HealthKeeper::HealthKeeper(std::function<monitoring::NodeStatus()> status, const Steward& steward,
                           Housekeeper& housekeeper)
    : status_(std::move(status)), steward_(steward), housekeeper_(housekeeper) {}

void HealthKeeper::start(links::Links& links) {
  for (auto& heard_ms : heard_ms_) heard_ms.store(monotonic_ms());
  links_.store(&links);
  links.later(0, [this] { tick(); });
}

void HealthKeeper::describe(monitoring::NodeStatus& status) const {
  for (monitoring::PeerStatus& peer : status.peers) {
    if (peer.id == status.replica || links_.load() == nullptr) continue;
    const uint64_t heard_ms = heard_ms_[peer.id.value].load();
    peer.unheard_ms = monotonic_ms() - heard_ms;
  }
  const std::lock_guard lock(mutex_);
  status.health = health_;
  status.ready = ready_ && !status.closed;
}

HealthKeeper::Standing HealthKeeper::standing(const std::string& log) const {
  const std::lock_guard lock(mutex_);
  const auto found = standings_.find(log);
  return found != standings_.end() ? found->second : Standing{};
}

void HealthKeeper::on_frame(ReplicaId from, const std::string& frame) {
  auto report = health::decode_report(from, frame);
  if (!report) return housekeeper_.problem(report.error());
  heard_ms_[from.value].store(monotonic_ms());
  if (std::exchange(reports_[from], *report) != *report && links_.load() != nullptr) (void)look();
}

void HealthKeeper::on_link_up(ReplicaId peer) {
  if (links_.load() != nullptr) send(health::encode(look()), peer);
}

// A report that waited for its link would be out of date.
void HealthKeeper::send(const std::string& frame, ReplicaId to) {
  links::Links& links = *links_.load();
  if (links.up(to)) links.send(to, frame);
}

void HealthKeeper::report_now() {
  links_.load()->later(0, [this] { report(); });
}

void HealthKeeper::report() {
  const health::Report own = look();
  const std::string frame = health::encode(own);
  for (const health::PeerReport& peer : own.peers) send(frame, peer.id);
}

void HealthKeeper::tick() {
  report();
  links_.load()->later(health::kReportEveryMs * kNsInAMs, [this] { tick(); });
}

health::Report HealthKeeper::look() {
  const monitoring::NodeStatus status = status_();
  health::Report own = health::report_of(status);
  if (status.closed) return own;
  health::Evidence evidence{{}, {own}};
  for (const monitoring::LogStatus& log : status.logs) {
    if (log.role != "closed" && steward_.is_ready(log.id)) evidence.logs.push_back(log.name);
  }
  std::erase_if(reports_, [&](const auto& each) {
    return std::ranges::count(own.peers, each.first, &health::PeerReport::id) == 0;
  });
  for (const health::PeerReport& peer : own.peers) {
    if (peer.unheard) reports_.erase(peer.id);
  }
  for (const auto& each : reports_) evidence.reports.push_back(each.second);
  health::Health health = health::judge(evidence);
  for (const auto& line : journal_.note(health, monotonic_ms())) {
    using Level = health::Journal::Line::Level;
    if (line.level == Level::error) {
      housekeeper_.say_error(line.text);
    } else {
      housekeeper_.say(line.level == Level::warning, line.text);
    }
  }
  const bool ready = health::is_ready(evidence, health, status.replica);
  std::map<std::string, Standing> standings;
  for (const monitoring::LogStatus& log : status.logs) {
    const bool still = standstills_[log.name].look(evidence, status.replica, log.name,
                                                   log.marks.committed, monotonic_ms());
    const health::LogReport* const lead = health::newest_lead(evidence, log.name);
    standings[log.name] =
        lead != nullptr ? Standing{still, lead->leader, lead->term} : Standing{still};
  }
  std::erase_if(standstills_, [&](const auto& each) { return !standings.contains(each.first); });
  const std::lock_guard lock(mutex_);
  health_ = std::move(health);
  ready_ = ready;
  standings_ = std::move(standings);
  return own;
}

}  // namespace caisson::engine
