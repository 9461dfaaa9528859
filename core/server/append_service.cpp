// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/append_service.hpp"

#include <utility>

#include "base/text.hpp"
#include "core/client/handles.hpp"
#include "core/engine/logs/hosted_log.hpp"

namespace caisson::server {

namespace {

constexpr uint32_t kFeedEntries = 4096;
constexpr uint32_t kIndexBits = 17;  // of a tag: the place of the entry in its request
static_assert(protocol::kBatchEntriesMax < (1U << kIndexBits));

// Unless pollers call, the service looks for outcomes: without a pause for kEagerNs after its
// last work, then with short pauses, and after kShortPausesNs with long ones.
constexpr uint64_t kEagerNs = 100'000;
constexpr uint64_t kShortPausesNs = 50'000'000;
constexpr uint64_t kLongPauseNs = 1'000'000;
// A part of a request's outcomes waits so long for the rest, because each reply wakes the client.
constexpr uint64_t kGatherAppendsNs = 100'000;

uint64_t lane_bytes_of(const protocol::Append& request) {
  uint64_t bytes = 0;
  for (const uint32_t length : request.lengths) bytes += engine::Lane::ring_bytes_of(length);
  return bytes;
}

// Empty: the request is within the limits.
std::string excess_of(const protocol::Append& request, const engine::LogImpl& log) {
  if (const uint32_t longest = std::ranges::max(request.lengths); longest > log.entry_bytes_max()) {
    return formatted("an entry of {} bytes: log '{}' takes at most {}", longest, log.name(),
                     log.entry_bytes_max());
  }
  if (!request.atomic || (request.lengths.size() <= engine::kBatchEntriesMax &&
                          lane_bytes_of(request) <= batch_bytes_max(log)))
    return {};
  return formatted("an atomic append of {} entries and {} bytes: at most {} entries, and {} bytes",
                   request.lengths.size(), lane_bytes_of(request), engine::kBatchEntriesMax,
                   batch_bytes_max(log));
}

}  // namespace

uint64_t batch_bytes_max(const engine::LogImpl& log) {
  return std::min<uint64_t>(
      log.ring_bytes() / 4,
      protocol::kBatchBytesMax + engine::kBatchEntriesMax * engine::Lane::ring_bytes_of(1));
}

AppendService::Feed& AppendService::feed_of(const Sender& sender, engine::LogImpl& log) {
  const NodeCaller* const owner = sender.apart ? sender.caller.get() : nullptr;
  const std::tuple key{&std::as_const(log), owner, sender.names && !sender.apart};
  if (const auto found = feeds_.find(key); found != feeds_.end()) return found->second;
  auto lane = std::make_shared<engine::Lane>(kFeedEntries, batch_bytes_max(log));
  if (!log.poller().mailbox().post_function(
          [&log, lane](uint64_t) { log.closed() ? lane->close() : log.attach_here(lane); }))
    lane->close();
  return feeds_[key] = Feed{&log, owner, std::move(lane)};
}

void AppendService::retire(const Feed& feed) {
  feed.log->poller().mailbox().post_function([lane = feed.lane](uint64_t) { lane->orphan(); });
}

void AppendService::take(const std::shared_ptr<NodeCaller>& caller, uint64_t id,
                         protocol::Append request, size_t held_bytes) {
  const std::lock_guard lock(mutex_);
  if (stopped_) return;
  engine::LogImpl* const log = caller->find_log(id, request.log, Right::append);
  if (log == nullptr) return caller->release(held_bytes);
  request.atomic = request.atomic && request.lengths.size() > 1;
  if (std::string excess = excess_of(request, *log); !excess.empty()) {
    caller->fail(id, Code::too_large, std::move(excess));
    return caller->release(held_bytes);
  }
  // In a lane, the name follows the payload.
  request.packed += request.name;
  request.lengths.back() += static_cast<uint32_t>(request.name.size());
  const uint64_t deadline_ns =
      request.timeout_us > engine::kNever / 1000
          ? engine::kNever
          : threads::FastClock::instance().deadline_ns(request.timeout_us * 1000);
  Sender& sender = senders_[caller.get()];
  sender.caller = caller;
  if (sender.arriving.empty()) waiting_.push_back(&sender);
  sender.arriving.push_back({id, log, std::move(request), held_bytes, deadline_ns});
  worked_ns_ = threads::FastClock::instance().now_ns();
  task_.ring();
}

void AppendService::forget(const NodeCaller& caller) {
  const std::lock_guard lock(mutex_);
  const auto found = senders_.find(&caller);
  if (stopped_ || found == senders_.end()) return;
  Sender* const sender = &found->second;
  waiting_.remove(sender);
  if (sender->pending != 0)
    std::erase_if(pending_, [&](const auto& each) { return each.second.sender == sender; });
  std::erase_if(busy_, [&](const Feed* feed) { return feed->owner == &caller; });
  std::erase_if(feeds_, [&](const auto& each) {
    const Feed& feed = each.second;
    if (feed.owner == &caller) retire(feed);
    return feed.owner == &caller;
  });
  senders_.erase(found);
}

void AppendService::forget_closed_logs() {
  const std::lock_guard lock(mutex_);
  if (stopped_) return;
  std::erase_if(feeds_, [&](const auto& each) {
    const bool closed = each.second.log->closed();
    if (closed) std::erase(busy_, &each.second);
    return closed;
  });
}

void AppendService::stop() {
  task_.stop();
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  for (const auto& each : feeds_) retire(each.second);
}

// ---- Into the lanes ----

// Returns true if the lane has taken an entry.
bool AppendService::push_entries(Feed& feed, Arriving& arriving) {
  const protocol::Append& request = arriving.request;
  const size_t count = request.lengths.size();
  engine::Lane& lane = *feed.lane;
  if (request.atomic && lane.unfinished() + count > kFeedEntries) return false;
  const uint64_t first_bytes = request.atomic
                                   ? lane_bytes_of(request)
                                   : engine::Lane::ring_bytes_of(request.lengths[arriving.next]);
  if (!lane.fits(request.atomic ? static_cast<uint32_t>(count) : 1, first_bytes)) return false;
  // The bytes before the wrap are all that the next turn gets, and with sockets a turn is costly.
  lane.return_to_start(
      std::max(first_bytes, feed.log->has_agenda() ? engine::Intake::kDrainedBytesPerTurn : 0));
  engine::LaneRecord common;
  common.deadline_ns = arriving.deadline_ns;
  common.identity = {request.client, request.incarnation, 0};
  common.level = request.durability;
  common.flags = engine::LaneRecord::kForeign | engine::LaneRecord::kReports;
  common.view = request.view;
  if (!request.name.empty()) common.end_with_name(request.name.size());
  for (size_t& i = arriving.next; i < count; ++i) {
    const uint32_t length = request.lengths[i];
    if (!request.atomic && !lane.fits(1, engine::Lane::ring_bytes_of(length))) break;
    engine::LaneRecord& record =
        lane.push(common, std::as_bytes(std::span(request.packed)).subspan(arriving.at, length));
    record.tag = arriving.serial << kIndexBits | i;
    record.identity.sequence = request.first_sequence + i;
    record.payload_bytes = length;
    record.batch_count = static_cast<uint16_t>(request.atomic && i == 0 ? count : 0);
    arriving.at += length;
    ++feed.unserved;
  }
  lane.publish();
  feed.weakest = std::min(feed.weakest, request.durability);
  return true;
}

// Pushes the oldest request of `sender`, or a part of it.
bool AppendService::push(Sender& sender) {
  Arriving& arriving = sender.arriving.front();
  if (arriving.log->closed()) return false;  // no lane may outlive its log
  const protocol::Append& request = arriving.request;
  if (request.durability == Durability::all && !sender.apart) {
    if (sender.pending != 0) return false;  // it would overtake the entries in the shared lane
    sender.apart = true;
  }
  if (!request.name.empty() && !sender.names && !sender.apart) {
    if (sender.pending != 0) return false;  // as above
    sender.names = true;
  }
  Feed& feed = feed_of(sender, *arriving.log);
  if (!std::exchange(feed.busy, true)) busy_.push_back(&feed);
  if (feed.full || sender.caller->congested()) return false;
  const size_t count = request.lengths.size();
  if (arriving.serial == 0) {
    serial_ = serial_ % ((uint64_t{1} << (64 - kIndexBits)) - 1) + 1;
    arriving.serial = serial_;
    pending_[serial_] = {&sender,
                         arriving.id,
                         {request.log, request.client, request.incarnation, {}, {}},
                         request.first_sequence,
                         std::vector<bool>(count),
                         count,
                         request.atomic};
    ++sender.pending;
  }
  const bool pushed = push_entries(feed, arriving);
  feed.full = arriving.next != count;
  if (!feed.full) {
    sender.caller->release(arriving.held_bytes);
    sender.arriving.pop_front();
  }
  return pushed;
}

// The senders take turns, one request each.
bool AppendService::push_waiting() {
  for (Feed* const feed : busy_) feed->full = false;
  bool worked = false;
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    Sender* const sender = *at;
    if (!push(*sender)) {
      ++at;
      continue;
    }
    worked = true;
    if (!sender->arriving.empty()) waiting_.push_back(sender);
    at = waiting_.erase(at);
  }
  return worked;
}

// ---- Back to the clients ----

bool AppendService::collect(Feed& feed) {
  const uint64_t now_ns = threads::FastClock::instance().now_ns();
  bool worked = false;
  uint64_t serial = 0;
  Pending* pending = nullptr;
  while (const engine::LaneCompletion* const done = feed.lane->pop()) {
    worked = true;
    if (std::exchange(serial, done->tag >> kIndexBits) != done->tag >> kIndexBits) {
      const auto found = pending_.find(serial);
      pending = found == pending_.end() ? nullptr : &found->second;
    }
    const size_t index = done->tag & ((uint64_t{1} << kIndexBits) - 1);
    if (pending == nullptr || pending->told[index]) continue;
    pending->told[index] = true;
    auto& outcomes = pending->result.outcomes;
    if (outcomes.empty()) outcomes.reserve(pending->untold);
    --pending->untold;
    outcomes.push_back({pending->first_sequence + index, done->code,
                        done->code == Code::ok ? done->position : Position{}, done->term});
    if (pending->atomic ? pending->untold == 0 : outcomes.size() == 1) {
      feed.touched.push_back(serial);
      pending->due_ns = now_ns + kGatherAppendsNs;
    }
  }
  std::erase_if(feed.touched, [&](uint64_t each) {
    const auto found = pending_.find(each);
    if (found == pending_.end()) return true;
    if (found->second.untold != 0 && now_ns < found->second.due_ns) return false;
    answer(each, *feed.log);
    return true;
  });
  return worked;
}

void AppendService::answer(uint64_t serial, const engine::LogImpl& log) {
  Pending& pending = pending_.at(serial);
  auto outcomes = std::exchange(pending.result.outcomes, {});
  protocol::AppendResult result = pending.result;
  const NodeCaller& caller = *pending.sender->caller;
  const auto failed =
      std::ranges::find_if(outcomes, [](const auto& each) { return each.code != Code::ok; });
  if (failed != outcomes.end()) {
    const protocol::AppendOutcome first = *failed;
    result.hint = caller.hint_of(log);
    // The entries of a batch share their fate.
    for (protocol::AppendOutcome& each : outcomes) {
      if (pending.atomic) each = {each.sequence, first.code, {}, first.term};
    }
  }
  result.outcomes = std::move(outcomes);
  caller.reply(pending.id, std::move(result));
  if (pending.untold != 0) return;
  --pending.sender->pending;
  pending_.erase(serial);
}

void AppendService::on_news() {
  if (awaits_news_.load()) task_.ring();
}

void AppendService::announce(Feed& feed) {
  const int64_t entries = std::exchange(feed.unserved, 0);
  const Durability weakest = std::exchange(feed.weakest, Durability::all);
  if (entries == 0) return;
  if (feed.log->has_agenda()) return feed.log->note_pushed(entries, weakest);
  engine::Poller& poller = feed.log->poller();
  if (!(poller.thrifty() && poller.borrow_turn(*feed.log) && feed.lane->idle())) poller.hint();
}

uint64_t AppendService::turn() {
  std::unique_lock lock(mutex_);
  // Before the look, so that no later outcome is missed.
  const bool called = engine_.first_poller().waiting_room().calls();
  if (called) awaits_news_.store(true);
  bool worked = push_waiting(), partly = false;
  std::erase_if(busy_, [&](Feed* feed) {
    announce(*feed);
    worked |= collect(*feed);
    partly |= !feed->touched.empty();
    feed->busy = feed->lane->unfinished() != 0 || !feed->touched.empty() || feed->full;
    return !feed->busy;
  });
  if (pending_.empty() && waiting_.empty()) {
    awaits_news_.store(false);
    return Crew::kUntilRung;
  }
  if (called && waiting_.empty()) return partly ? kGatherAppendsNs : Crew::kUntilRung;
  if (called) return worked ? 0 : kLongPauseNs;
  const uint64_t now_ns = threads::FastClock::instance().now_ns();
  if (worked) worked_ns_ = now_ns;
  if (now_ns >= worked_ns_ + kEagerNs)
    return now_ns < worked_ns_ + kShortPausesNs ? threads::kNapNs : kLongPauseNs;
  lock.unlock();
  if (!worked) threads::give_way();
  return 0;
}

}  // namespace caisson::server
