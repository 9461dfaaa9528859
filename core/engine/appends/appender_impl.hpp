// SPDX-License-Identifier: BSD-3-Clause
// The application's end of a lane: numbers entries, hands them to the log, waits where asked to.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "caisson/caisson.hpp"
#include "core/client/handles.hpp"
#include "core/engine/appends/lane.hpp"
#include "core/engine/logs/log_impl.hpp"
#include "core/engine/poller/poller.hpp"

namespace caisson::engine {

class AppenderImpl final : public AnyAppender {
 public:
  static Result<std::unique_ptr<AppenderImpl>> open(LogImpl& log, const AppenderOptions& options,
                                                    client::PendingAppends& pending);
  ~AppenderImpl() override;
  AppenderImpl(const AppenderImpl&) = delete;
  AppenderImpl& operator=(const AppenderImpl&) = delete;

  Code append_async(std::span<const std::byte> payload, uint64_t tag,
                    const AppendOptions& options) override;
  Code append_batch_async(std::span<const std::span<const std::byte>> payloads, uint64_t tag,
                          const AppendOptions& options) override;
  Completion append(std::span<const std::byte> payload, const AppendOptions& options) override;
  size_t completions(std::span<Completion> out) override;
  size_t completions_wait(std::span<Completion> out, uint64_t timeout_ns) override;
  Code await_completions(uint64_t timeout_ns) override;
  Code shortfall() override;
  Code make_durable(uint64_t timeout_ns) override;
  EntryIdentity last_identity() const override {
    return {client_, incarnation_, next_sequence_ - 1};
  }
  EntryIdentity acknowledged() const override {
    return {client_, incarnation_, lane_->acknowledged()};
  }
  const std::vector<Apology>& apologies() const override { return apologies_; }
  Code take_apologies(Position through, uint64_t timeout_ns) override;
  std::string explain(Code code) const override { return log_.why_refused(code); }
  AppenderImpl* local() override { return this; }
  bool closed() const override { return log_.closed(); }

  Result<replication::Claim> claim(uint32_t payload_bytes);
  Code submit(uint64_t number, uint32_t payload_bytes, uint64_t tag, const AppendOptions& options);
  void abandon(uint64_t number);

 private:
  AppenderImpl(LogImpl& log, uint64_t client, uint32_t outstanding_max);

  // With an inline poller, how many synchronous appends pass between two looks at the clock.
  static constexpr uint32_t kAppendsPerLook = 8;
  static constexpr size_t kWorthATurnBytes = 4096;

  // The resolved options of one append. The deadline is a time of the clock.
  struct How {
    Durability level;
    uint64_t deadline_ns;
    View view;
    std::string_view name;
    bool waits = false;  // the caller waits, and gets `again` if there is no room in time
  };
  How how(const AppendOptions& options) const {
    const bool endless = options.timeout_ns == kNoDeadline;
    return {options.durability, endless ? kNever : clock_.deadline_ns(options.timeout_ns),
            options.view, options.name};
  }
  uint64_t outstanding() const { return lane_->unfinished() + (kept_written_ - kept_read_); }
  bool full() const { return outstanding() >= outstanding_max_; }
  static bool fits_a_run(std::span<const std::byte> payload, const AppendOptions& options) {
    return payload.size() <= InlineRun::kPayloadMax &&
           options.durability == Durability::persisted && options.timeout_ns == kNoDeadline &&
           options.view.value == 0 && options.name.empty();
  }
  [[gnu::noinline]] Code append_outside_run(std::span<const std::byte> payload, uint64_t tag,
                                            const AppendOptions& options);
  Code closed_or(Code code) const { return log_.closed() ? Code::closed : code; }
  // `now`: not null if the caller waits. If the append is acknowledged at once, its completion is
  // stored there, and is not reported again.
  [[gnu::always_inline]] Code take(std::span<const std::byte> payload, uint64_t tag, const How& how,
                                   Completion* now = nullptr);
  [[gnu::always_inline]] Code submit_here(replication::Payload payload, uint64_t tag,
                                          const How& how, Completion* now);
  bool submit_in_borrowed_turn(replication::Payload payload, uint64_t tag, const How& how,
                               Completion* now);
  [[gnu::always_inline]] replication::Submission submission(replication::Payloads payloads,
                                                            const How& how) const;
  Code take_batch_inline(std::span<const std::span<const std::byte>> payloads, uint64_t tag,
                         const How& how);
  [[gnu::always_inline]] void announce(size_t entries, const How& how);
  void end_pushing();
  Code ready();
  Code mend();
  // A question to the poller; shared, because the reply may come after its caller has given up.
  struct Asked {
    std::atomic<bool> done{false};
    Code code = Code::again;
    replication::OpenedStream opened;
    threads::ParkingPlace caller;
  };
  static Code ask(LogImpl& log, LogImpl::Opening opening, replication::OpenedStream& opened);
  void took(uint64_t entries) {
    next_sequence_ += entries;
    fresh_ = false;
  }
  [[gnu::always_inline]] LaneRecord record(uint64_t tag, const How& how, uint64_t sequence,
                                           size_t payload_bytes) const;
  const LaneCompletion* pop() {
    const LaneCompletion* const next = lane_->pop();
    if (next != nullptr) heed(*next);
    return next;
  }
  void heed(const LaneCompletion& completion) {
    if (completion.code != Code::ok) [[unlikely]]
      doubtful_ = true;
  }
  Completion await(uint32_t ticket);
  bool turn_for(uint32_t ticket, Completion& out);
  void keep(const LaneCompletion& completion);
  // Copies field by field. A copy in larger pieces than the fields were just written in would
  // stall.
  static void tell(const LaneCompletion& from, Completion& to) {
    to.tag = from.tag;
    to.code = from.code;
    to.position = from.position;
    to.term = from.term;
  }

  LogImpl& log_;
  InlineRun& run_;  // only for an inline poller
  Poller& poller_;
  const threads::FastClock& clock_;
  const bool inline_;
  const bool has_agenda_ = log_.has_agenda();
  const uint64_t client_;
  uint32_t incarnation_ = 0;
  const uint32_t outstanding_max_;
  const std::shared_ptr<Lane> lane_;
  uint64_t next_sequence_ = 1;
  uint64_t seen_refusal_ = 0;   // the last sequence whose refusal append() has returned
  bool doubtful_ = false;       // a completion was not ok, so the numbering may have to go back
  bool past_the_lane_ = false;  // the last append has entered the log in a borrowed turn
  bool pushing_ = false;        // since the last look for completions
  bool fresh_ = false;          // the numbering went back, and the next entry tells the poller
  bool lost_ = false;           // acknowledged entries are not in the log, so the stream has ended
  std::vector<Apology> apologies_;
  uint32_t appends_ = 0;  // synchronous appends with an inline poller
  // Completions of other appends that a synchronous append received while it waited. A ring.
  std::unique_ptr<LaneCompletion[]> kept_;
  uint64_t kept_mask_ = 0;
  uint64_t kept_read_ = 0;
  uint64_t kept_written_ = 0;
  replication::Claim claim_;  // number 0: none is open
};

}  // namespace caisson::engine
