// SPDX-License-Identifier: BSD-3-Clause
#include "tools/resubmission.hpp"

#include <thread>

#include "base/text.hpp"
#include "tools/shared/advice.hpp"

namespace caisson::tools {

namespace {

constexpr std::chrono::microseconds kResubmissionWait{1'000};
constexpr std::chrono::milliseconds kResubmissionAskEvery{20};

}  // namespace

Result<void> Resubmission::survey(uint64_t record) {
  const auto whole =
      source_.walk(record, OrphanPayloads::left_out, [&](const OrphanEntry& entry) -> Result<bool> {
        if (runs_.empty() || runs_.back().term != entry.term) {
          runs_.push_back({entry.term, entry.position, 0});
        }
        if (!entry.data) return true;
        ++entries_;
        ++runs_.back().entries;
        doubtful_ += entry.fate == OrphanFate::present || entry.fate == OrphanFate::unknown;
        return true;
      });
  if (!whole) return tl::unexpected(whole.error());
  if (*whole) return {};
  return fail(Code::damaged, formatted("record {} cannot be read completely: export the readable "
                                       "entries, append them, and discard the record",
                                       record));
}

Result<void> Resubmission::open(const Run& run) {
  AppendSessionOptions options;
  options.log = options_.log;
  options.client =
      replication::resubmission_client({cluster_.uuid, source_.log_id()}, run.term, run.first);
  options.resume = true;
  options.timeout = options_.timeout;
  session_.emplace(cluster_, options);
  return session_->open();
}

Result<void> Resubmission::close() {
  while (session_ && !session_->idle()) {
    if (const auto turned = session_->turn(kResubmissionWait); !turned) return turned;
  }
  if (session_) {
    appended_ += session_->acknowledged();
    if (first_ == Position{}) first_ = session_->first();
    last_ = std::max(last_, session_->last());
  }
  session_.reset();
  return {};
}

Result<void> Resubmission::append(uint64_t record) {
  auto run = runs_.begin();
  uint64_t sequence = 0;
  const auto whole =
      source_.walk(record, OrphanPayloads::copied, [&](const OrphanEntry& entry) -> Result<bool> {
        if (!entry.data) return true;
        while (run->term != entry.term || sequence == run->entries) {
          if (const auto closed = close(); !closed) return tl::unexpected(closed.error());
          sequence = 0;
          if (++run == runs_.end()) {
            return fail(Code::internal, "the record has changed meanwhile");
          }
        }
        if (!session_) {
          if (const auto opened = open(*run); !opened) return tl::unexpected(opened.error());
          // If an earlier run has appended some of the entries, this run appends the rest.
          begun_ |= session_->resumed_behind() > 0;
          if (doubtful_ > 0 && !begun_ && !options_.again) {
            return fail(
                Code::exists,
                formatted("{} of the {} entries of record {} are in the log again, or may be ({}): "
                          "discard the record, or append the others (salvage export --missing), or "
                          "all of them a second time with --again",
                          doubtful_, entries_, record, command_on(cluster_, "salvage list")));
          }
          begun_ = true;
        }
        // The session sends the latest entries that the log holds again, to have them compared.
        if (++sequence < session_->next_sequence()) return true;
        while (!session_->has_room()) {
          if (const auto turned = session_->turn(kResubmissionWait); !turned) {
            return tl::unexpected(turned.error());
          }
        }
        session_->push(entry.payload);
        if (const auto turned = session_->turn({}); !turned) return tl::unexpected(turned.error());
        return true;
      });
  if (!whole) return tl::unexpected(whole.error());
  return close();
}

// Tries repeatedly, because the replica may have no leader at the moment.
Result<void> Resubmission::discard(uint64_t record) {
  const auto deadline = Clock::now() + options_.timeout;
  for (;;) {
    auto done = source_.discard(record);
    const bool passing =
        !done && (done.error().code == Code::not_yet || done.error().code == Code::closed);
    if (done || !passing || Clock::now() >= deadline) return done;
    std::this_thread::sleep_for(kResubmissionAskEvery);
  }
}

Result<void> Resubmission::run(uint64_t record) {
  runs_.clear();
  entries_ = doubtful_ = appended_ = 0;
  begun_ = false;
  first_ = last_ = {};
  if (const auto known = survey(record); !known) return known;
  if (const auto appended = append(record); !appended) {
    session_.reset();
    return fail(appended.error().code,
                formatted("record {} stays; repeat the command, which appends no entry twice: {}",
                          record, appended.error().message));
  }
  return discard(record);
}

}  // namespace caisson::tools
