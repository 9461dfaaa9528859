// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/session.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/engine/readers/continuity.hpp"
#include "core/threads/clock.hpp"

namespace caisson::server {

namespace {

constexpr size_t kRequestsMax = 1024;  // reads, waits and openings under way

}  // namespace

Session::Session(std::shared_ptr<Server> server, std::shared_ptr<Caller> caller)
    : server_(std::move(server)), client_(std::move(caller)) {}

uint64_t Session::deadline_after_us(uint64_t timeout_us) {
  if (timeout_us > UINT64_MAX / 1000) return kNoDeadline;
  return threads::FastClock::instance().deadline_ns(timeout_us * 1000);
}

// ---- The connection ----

void Session::on_frame(std::string_view frame) {
  if (deaf_) return;
  auto request = protocol::decode_request(std::as_bytes(std::span(frame)));
  if (!request) {
    deaf_ = true;
    return client_->fail(0, request.error().code, request.error().message);
  }
  const size_t bytes = frame.size() + sizeof(Arrived);
  client_->hold(bytes);
  if (take_at_once(*request, bytes)) return;
  {
    const std::lock_guard lock(mutex_);
    inbox_.push_back({std::move(*request), bytes});
  }
  heard_.store(true, std::memory_order_relaxed);
  server_->ring();
}

// The client's question whether this node lives waits behind that frame.
void Session::on_slow_frame() {
  if (!client_->congested()) client_->reply(0, protocol::Done{});
}

void Session::on_closed(const Error& /*why*/) {
  hung_up_.store(true, std::memory_order_release);
  server_->ring();
}

// ---- The server ----

bool Session::turn() {
  if (over_ || away_.load()) return false;
  if (hung_up_.load(std::memory_order_acquire) || outdated()) {
    end();
    return true;
  }
  // A client that works through a backlog may keep its connection congested for long.
  if (heard_.load(std::memory_order_relaxed) && heard_.exchange(false)) {
    for (Reading& reading : readings_) hold(reading);
  }
  bool worked = false;
  // Answers come first, because each one makes room for new requests.
  congested_ = client_->congested();
  if (!congested_) {
    worked |= check_others();
    worked |= check_waits();
    worked |= read_rings();
  }
  if (take_requests()) worked = true;
  if (!congested_) leave_for_archives();
  return worked;
}

bool Session::waiting() const {
  const std::lock_guard lock(mutex_);
  return !over_ && !away_.load() &&
         (!inbox_.empty() || !readings_.empty() || !waits_.empty() || !searches_.empty() ||
          others().count != 0);
}

uint64_t Session::due_ns(uint64_t now_ns) const {
  if (away_.load() || congested_) return kNoDeadline;
  // Nothing rings when a poller that stays asleep gives an answer.
  if (others().looked_for) return 0;
  uint64_t due_ns = kNoDeadline;
  for (const Wait& wait : waits_) due_ns = std::min(due_ns, wait.deadline_ns);
  for (const Reading& reading : readings_) {
    if (!reading.asked.follow) due_ns = std::min(due_ns, reading.deadline_ns);
    if (reading.archived()) due_ns = std::min(due_ns, archives_due_ns_);
    if (reading.seat != nullptr) due_ns = std::min(due_ns, now_ns + hold_ns(reading) / 2);
  }
  return due_ns;
}

void Session::end() {
  if (over_) return;
  over_ = true;
  old_reads_.reset();
  readings_.clear();
  client_->hang_up();
}

bool Session::take_requests() {
  for (bool worked = false;; worked = true) {
    std::unique_lock lock(mutex_);
    if (inbox_.empty() || client_->congested()) return worked;
    const Arrived next = std::move(inbox_.front());
    inbox_.pop_front();
    lock.unlock();
    client_->release(next.held_bytes);
    dispatch(next.request);
  }
}

void Session::dispatch(const protocol::Request& request) {
  const uint64_t id = request.id;
  if (const auto* const read = std::get_if<protocol::Read>(&request.body))
    return begin_reading(id, *read);
  if (const auto* const wait = std::get_if<protocol::WaitFor>(&request.body)) {
    engine::ReadableLog* const log = find_readable(id, wait->log, Right::any);
    if (log == nullptr || crowded(id)) return;
    return waits_.push_back({id, log, wait->position, deadline_after_us(wait->timeout_us)});
  }
  if (const auto* const tail = std::get_if<protocol::Tail>(&request.body);
      tail != nullptr && tail->wall_ns) {
    engine::ReadableLog* const log = find_readable(id, tail->log, Right::read);
    if (log == nullptr || crowded(id)) return;
    return searches_.push_back({id, log, *tail, log->term()});
  }
  if (std::holds_alternative<protocol::Cancel>(request.body)) {
    std::erase_if(readings_, [&](const Reading& reading) { return reading.request == id; });
    std::erase_if(waits_, [&](const Wait& wait) { return wait.request == id; });
  }
  handle_other(request);
}

bool Session::crowded(uint64_t request) {
  if (readings_.size() + waits_.size() + searches_.size() + others().count < kRequestsMax)
    return false;
  client_->fail(request, Code::again,
                formatted("too many reads and waits are under way on this connection; at most {}",
                          kRequestsMax));
  return true;
}

bool Session::check_waits() {
  if (waits_.empty()) return false;
  const uint64_t now_ns = threads::FastClock::instance().now_ns();
  return std::erase_if(waits_, [&](const Wait& wait) {
           if (wait.log->readable() == Code::set_back) {
             client_->fail(wait.request, Code::set_back, wait.log->why_unreadable(wait.position));
             return true;
           }
           const Position committed = wait.log->state().committed();
           Code code = Code::ok;
           if (committed < wait.position) {
             if (wait.log->readable() != Code::ok) {
               code = Code::closed;
             } else if (now_ns >= wait.deadline_ns) {
               code = Code::timed_out;
             } else {
               wait.log->expect_entries();
               return false;
             }
           }
           const Token near = engine::committed_near(wait.log->state(), wait.position);
           client_->reply(wait.request, protocol::Waited{wait.log->options().id, code, committed,
                                                         near.term, near.position});
           return true;
         }) != 0;
}

}  // namespace caisson::server
