// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/sender.hpp"

#include <array>

namespace caisson::recipes {

namespace {

constexpr uint64_t kSenderPauseNs = kMillisecondNs;

// False if a new stream, a new leader or some patience cannot help. `io` is a lack of open files.
bool may_pass(Code code) {
  return is_passing(code) || code == Code::aged_out || code == Code::broken_stream ||
         code == Code::io;
}

}  // namespace

void pause(const Log& log, Deadline& deadline) {
  (void)log.wait_for(Position{UINT64_MAX}, std::min(kSenderPauseNs, deadline.left_ns()));
}

Result<std::unique_ptr<Appender>> open_stream(Log& log, AppenderOptions options, Deadline& deadline,
                                              bool* forwards) {
  for (;;) {
    options.timeout_ns = deadline.left_ns();
    options.forward = false;  // a client forwards nevertheless
    auto appender = log.appender(options);
    if (!appender && appender.error().code == Code::not_leader) {
      const Leadership known = log.leadership();
      options.forward = known.leader != ReplicaId{} && !known.is_self;
      if (options.forward) appender = log.appender(options);
    }
    if (forwards != nullptr) *forwards = options.forward;
    const Code code = appender ? Code::ok : appender.error().code;
    const bool of_a_failover =
        code == Code::not_leader || code == Code::fenced || code == Code::indefinite;
    if (!of_a_failover || deadline.passed()) return appender;
    pause(log, deadline);
  }
}

void Sender::fail_stream(Code code) {
  failed_ = true;
  if (!may_pass(code)) refused_ = {code, appender_->explain(code)};
  if (std::exchange(handed_, 0) != 0 && !doubt_since_) doubt_since_ = window_.front().known;
}

// The new incarnation shuts the old one out, so a first attempt never lands after its repetition.
Result<void> Sender::reopen(Deadline& deadline) {
  if (failed_) pause(log_, deadline);
  appender_.reset();
  failed_ = false;
  return open_stream(log_, {.client = client_}, deadline, &forwards_)
      .map([&](std::unique_ptr<Appender> opened) { appender_ = std::move(opened); });
}

void Sender::reconsider() {
  if (forwards_ && window_.empty() && log_.leadership().is_self) appender_.reset();
}

void Sender::hand_over() {
  while (!failed_ && handed_ < window_.size()) {
    Waiting& next = window_[handed_];
    next.record.bytes = next.bytes;
    // Later commands get the same Record::first. If the Replay refuses one, it refuses them all,
    // and leaves no gap.
    if (doubt_since_ && next.record.kind == Record::Kind::command)
      next.record.first = doubt_since_->value + 1;
    write_record(next.record, encoded_);
    const Code code = appender_->append_async(as_bytes(encoded_), 0);
    if (code == Code::again) return;
    if (code != Code::ok) return fail_stream(code);
    ++handed_;
  }
}

void Sender::collect(uint64_t wait_ns) {
  std::array<Completion, 128> done;
  const size_t count = appender_->completions_wait(done, wait_ns);
  for (const Completion& each : std::span(done).first(count)) {
    if (each.code != Code::ok) return fail_stream(each.code);
    committed_ = each.position;
    window_.pop_front();
    --handed_;
  }
}

Result<void> Sender::wait_for_room(size_t outstanding_max, Deadline& deadline) {
  while (window_.size() > outstanding_max) {
    if (refused_) return tl::unexpected(*refused_);
    if (appender_ == nullptr || failed_) {
      if (auto opened = reopen(deadline); !opened) {
        if (!may_pass(opened.error().code)) return opened;
        return fail(Code::timed_out, opened.error().message);
      }
    }
    hand_over();
    if (!failed_)
      collect(handed_ == 0 ? std::min(kSenderPauseNs, deadline.left_ns()) : deadline.left_ns());
    if (window_.size() > outstanding_max && !refused_ && deadline.passed()) {
      return fail(Code::timed_out, appender_->explain(Code::timed_out));
    }
  }
  return {};
}

Result<void> Sender::make_ready(Deadline& deadline) {
  if (refused_) return tl::unexpected(*refused_);
  if (window_.size() >= kOutstandingMax) {
    if (auto room = wait_for_room(kOutstandingMax - 1, deadline); !room) return room;
  }
  if (appender_ == nullptr || failed_) return reopen(deadline);
  return {};
}

void Sender::post(const Record& record, Position known) {
  window_.push_back({record, std::string(record.bytes), std::max(known, committed_)});
  hand_over();
}

Result<void> Sender::send(const Record& record, Position known, Deadline& deadline) {
  if (!window_.empty() || doubt_since_) {
    post(record, known);
    return flush(deadline);
  }
  write_record(record, encoded_);
  const uint64_t timeout_ns = deadline.roughly_left_ns();
  const Completion done = appender_->append(as_bytes(encoded_), {.timeout_ns = timeout_ns});
  if (done.code == Code::ok) [[likely]] {
    committed_ = done.position;
    return {};
  }
  window_.push_back({record, std::string(record.bytes), std::max(known, committed_)});
  handed_ = 1;
  fail_stream(done.code);
  if (done.code == Code::timed_out || done.code == Code::again) {
    return fail(Code::timed_out, appender_->explain(Code::timed_out));
  }
  return flush(deadline);
}

}  // namespace caisson::recipes
