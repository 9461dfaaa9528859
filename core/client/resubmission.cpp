// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/resubmission.hpp"

#include <thread>

#include "base/deadline.hpp"
#include "base/text.hpp"
#include "core/client/remote_appender.hpp"

namespace caisson::client {

namespace {

constexpr std::chrono::milliseconds kResubmissionAskEvery{20};

class Resubmission {
 public:
  Resubmission(OrphanSource& source, uint64_t record, engine::RemoteLog& log,
               const ResubmissionOptions& options)
      : source_(source), record_(record), log_(log), options_(options) {}
  Result<Resubmitted> run();

 private:
  // Data entries that the leader of one term appended.
  struct Run {
    Term term;
    Position first;
    uint64_t entries = 0;
  };
  Result<void> survey();
  Result<void> append();
  Result<void> open(const Run& run);
  Result<void> push(const OrphanEntry& entry, uint64_t sequence);
  Result<void> collect();
  Result<void> close();
  Result<void> discard();

  OrphanSource& source_;
  const uint64_t record_;
  engine::RemoteLog& log_;
  const ResubmissionOptions& options_;
  std::vector<Run> runs_;
  uint64_t doubtful_ = 0;  // in the log again, or possibly
  bool begun_ = false;
  std::unique_ptr<RemoteAppender> stream_;
  uint64_t held_ = 0;  // the entries of the stream that the log had before
  uint64_t outstanding_ = 0;
  Resubmitted done_;
};

Result<void> Resubmission::survey() {
  const auto whole = source_.walk(
      record_, OrphanPayloads::left_out, [&](const OrphanEntry& entry) -> Result<bool> {
        if (runs_.empty() || runs_.back().term != entry.term) {
          runs_.push_back({entry.term, entry.position, 0});
        }
        if (!entry.data) return true;
        ++done_.entries;
        ++runs_.back().entries;
        doubtful_ += entry.fate == OrphanFate::present || entry.fate == OrphanFate::unknown;
        return true;
      });
  if (!whole) return tl::unexpected(whole.error());
  if (*whole) return {};
  return fail(Code::damaged, formatted("record {} cannot be read completely: export the readable "
                                       "entries, append them, and discard the record",
                                       record_));
}

Result<void> Resubmission::open(const Run& run) {
  const auto credentials = log_.context().credentials();
  if (!credentials) return tl::unexpected(credentials.error());
  const LogIdentity log{credentials->self.cluster, source_.log_id()};
  auto opened = RemoteAppender::open_patiently(
      log_, {.client = replication::resubmission_client(log, run.term, run.first),
             .resume = true,
             .timeout_ns = options_.timeout_ns,
             .compare_last = kComparedUsually});
  if (!opened) return tl::unexpected(opened.error());
  stream_ = std::move(*opened);
  held_ = stream_->facts().resumed_after;
  // If an earlier call has appended some of the entries, this one appends the rest.
  if (!std::exchange(begun_, true) && held_ == 0 && doubtful_ > 0 && !options_.again) {
    return fail(Code::exists,
                formatted("{} of the {} entries of record {} are in the log again, or may be{}",
                          doubtful_, done_.entries, record_, options_.cure));
  }
  return {};
}

Result<void> Resubmission::collect() {
  std::array<Completion, 256> completions;
  const size_t count = stream_->completions_wait(completions, options_.timeout_ns);
  if (count == 0) {
    const Code ended = stream_->facts().ended;
    const Code code = ended != Code::ok ? ended : Code::timed_out;
    return fail(code, stream_->explain(code));
  }
  outstanding_ -= count;
  for (const Completion& each : std::span(completions).first(count)) {
    const bool compared = each.tag <= held_;
    if (each.code != Code::ok && !(compared && each.code == Code::aged_out))
      return fail(each.code, stream_->explain(each.code));
    if (compared) continue;
    ++done_.appended;
    if (done_.first == Position{} || each.position < done_.first) done_.first = each.position;
    done_.last = std::max(done_.last, each.position);
  }
  return {};
}

Result<void> Resubmission::push(const OrphanEntry& entry, uint64_t sequence) {
  if (sequence + kComparedUsually <= held_) return {};
  Code code = Code::ok;
  while ((code = stream_->append_async(entry.payload, sequence, {})) == Code::again) {
    if (auto collected = collect(); !collected) return collected;
  }
  if (code != Code::ok) return fail(code, stream_->explain(code));
  ++outstanding_;
  return {};
}

Result<void> Resubmission::close() {
  while (outstanding_ != 0) {
    if (auto collected = collect(); !collected) return collected;
  }
  stream_.reset();
  return {};
}

Result<void> Resubmission::append() {
  auto run = runs_.begin();
  uint64_t sequence = 0;
  const auto whole =
      source_.walk(record_, OrphanPayloads::copied, [&](const OrphanEntry& entry) -> Result<bool> {
        if (!entry.data) return true;
        while (run->term != entry.term || sequence == run->entries) {
          if (const auto closed = close(); !closed) return tl::unexpected(closed.error());
          sequence = 0;
          if (++run == runs_.end()) return fail(Code::internal, "the record has changed meanwhile");
        }
        if (!stream_) {
          if (const auto opened = open(*run); !opened) return tl::unexpected(opened.error());
        }
        return push(entry, ++sequence).map([] { return true; });
      });
  if (!whole) return tl::unexpected(whole.error());
  return close();
}

// Tries repeatedly, because the replica may have no leader at the moment.
Result<void> Resubmission::discard() {
  for (const uint64_t deadline_ns = deadline_in(options_.timeout_ns);;
       std::this_thread::sleep_for(kResubmissionAskEvery)) {
    auto done = source_.discard(record_);
    const bool passing =
        !done && (done.error().code == Code::not_yet || done.error().code == Code::no_quorum);
    if (!passing || has_passed(deadline_ns)) return done;
  }
}

Result<Resubmitted> Resubmission::run() {
  if (const auto known = survey(); !known) return tl::unexpected(known.error());
  if (const auto appended = append(); !appended) {
    if (stream_) stream_->abandon();
    if (appended.error().code == Code::exists)
      return fail(Code::exists,
                  formatted("record {} stays: {}", record_, appended.error().message));
    return fail(appended.error().code,
                formatted("record {} stays; repeat the command, which appends no entry twice: {}",
                          record_, appended.error().message));
  }
  return discard().map([&] { return done_; });
}

}  // namespace

Result<Resubmitted> resubmit(OrphanSource& source, uint64_t record, engine::RemoteLog& log,
                             const ResubmissionOptions& options) {
  return Resubmission(source, record, log, options).run();
}

}  // namespace caisson::client
