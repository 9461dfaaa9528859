// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/poller/agenda.hpp"

#include <algorithm>
#include <bit>
#include <span>

#include "core/config/config.hpp"
#include "core/engine/logs/log_impl.hpp"
#include "core/engine/messages/endpoint_exchange.hpp"

namespace caisson::engine {

namespace {

static_assert(Agenda::kPlaces >= config::kLogsMax);

constexpr uint64_t kPatrolEveryNs = 25'000'000;  // at most; it wakes no poller
constexpr uint64_t kPatrolRoundNs = 1'000'000'000;
constexpr uint32_t kPatrolScrubTurns = 5;

}  // namespace

uint32_t Agenda::free_place() const {
  return static_cast<uint32_t>(std::ranges::find(logs_, nullptr, &Listed::log) - logs_.begin());
}

void Agenda::add(uint32_t place, LogImpl& log, EndpointExchange& exchange) {
  logs_.resize(std::max<size_t>(logs_.size(), place + size_t{1}));
  logs_[place] = {&log, &exchange};
  log.endpoint().on_news([this, place] { call(place); });
  call(place);
}

// Each log gets a turn once in a round, which renews its status. The quiet logs share the scrub
// that a lone one would get.
void Agenda::patrol(uint64_t now_ns) {
  const uint64_t passed_ns =
      std::min(now_ns - std::exchange(patrolled_ns_, now_ns), kPatrolRoundNs);
  for (uint64_t i = 0; i <= logs_.size() * passed_ns / kPatrolRoundNs; ++i)
    due_ns_[patrolled_++ % logs_.size()] = 0;
  LogImpl* const log = logs_[scrubbed_++ % logs_.size()].log;
  if (log != nullptr && log->calm()) log->replica().scrub(kPatrolScrubTurns, now_ns);
}

uint32_t Agenda::turn(uint64_t now_ns) {
  for (uint32_t word = 0; word < rung_.size(); ++word) {
    for (uint64_t bits = rung_[word].load() != 0 ? rung_[word].exchange(0) : 0; bits != 0;
         bits &= bits - 1)
      call(64 * word + static_cast<uint32_t>(std::countr_zero(bits)));
  }
  if (now_ns - patrolled_ns_ >= kPatrolEveryNs && !logs_.empty()) patrol(now_ns);
  uint32_t all = 0;
  turned_.clear();
  for (uint32_t place = 0; place < logs_.size(); ++place) {
    if (due_ns_[place] > now_ns) continue;
    due_ns_[place] = UINT64_MAX;
    const auto [log, exchange] = logs_[place];
    if (log == nullptr) continue;
    exchange->tell(now_ns);
    const uint32_t work = log->turn(now_ns);
    if (work != 0) call(place);
    all += work;
    turned_.push_back(place);
  }
  return all;
}

bool Agenda::plan(uint64_t now_ns) {
  bool news = false;
  for (const uint32_t place : turned_) {
    LogImpl& log = *logs_[place].log;
    news |= log.take_news();
    if (due_ns_[place] != 0) due_ns_[place] = log.due_ns(now_ns);
  }
  return news;
}

uint64_t Agenda::due_ns() const {
  return logs_.empty() ? UINT64_MAX : std::ranges::min(std::span(due_ns_).first(logs_.size()));
}

}  // namespace caisson::engine
