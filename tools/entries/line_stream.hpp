// SPDX-License-Identifier: BSD-3-Clause
// The lines of `append` as one stream of the client library. It keeps the command's account of
// them: for the result, and for a history. Lines are numbered from 1, as the stream numbers them.
#pragma once

#include <deque>
#include <set>

#include "core/client/remote_appender.hpp"
#include "tools/shared/history_file.hpp"
#include "tools/shared/log_client.hpp"

namespace caisson::tools {

struct LineStreamOptions {
  std::string log;
  uint64_t client = 0;  // 0: a random one
  bool resume = false;
  Durability durability = Durability::persisted;
  std::chrono::milliseconds timeout{60'000};  // the longest wait for one acknowledgement
  HistoryFile* history = nullptr;             // records every operation
};

struct LineAccount {
  EntryIdentity stream;
  // The stream still numbers its entries as lines, so the command can resume it.
  bool resumable = true;
  uint64_t resumed_behind = 0;  // the log held so many lines at the opening
  // How many of those were pushed, and the last one whose bytes the log could compare.
  uint64_t recognised = 0;
  uint64_t recognised_through = 0;
  uint64_t acknowledged = 0;
  uint64_t sent_again = 0;
  Position first;
  Position last;
  std::set<Term> terms;
  std::vector<uint64_t> indefinite;    // lines that were sent, and have no final answer
  std::vector<uint64_t> not_appended;  // lines that are definitely not in the log
  // The acknowledged lines that were lost: of earlier runs, and of this one if `lost` is set.
  std::vector<Apology> apologies;
  bool lost = false;
};

class LineStream {
 public:
  LineStream(const Cluster& cluster, const LineStreamOptions& options);
  ~LineStream();
  LineStream(const LineStream&) = delete;
  LineStream& operator=(const LineStream&) = delete;

  // Finds the leader and opens the stream. no_quorum, timed_out, denied, not_found …
  Result<void> open();

  // The number that push() gives next. A line that the log holds is only compared.
  uint64_t next_line() const { return next_line_; }
  bool has_room() const { return !waiting_ && refusal_ == Code::ok; }
  void push(std::span<const std::byte> payload);  // precondition: has_room()
  // Takes answers for at most this long. An error is final, and the account then has every line.
  Result<void> turn(std::chrono::microseconds wait);
  bool idle() const { return lines_.empty(); }
  // Of the oldest line without an answer, also after an error.
  Clock::duration waited() const {
    return idle() ? Clock::duration{} : Clock::now() - lines_[0].since;
  }
  uint64_t front_bytes() const { return idle() ? 0 : lines_.front().bytes; }

  const LineAccount& account() const { return account_; }
  client::RemoteAppender::Facts facts() const { return appender_->facts(); }
  std::string how_to_resume() const;
  // Tells the log that the user has seen the apologies, so that it drops them. If this fails, the
  // next run shows them again.
  void take_apologies();

 private:
  struct Line {
    uint64_t number = 0;
    uint64_t bytes = 0;
    Clock::time_point since;
    std::optional<Code> outcome;
    std::string payload;  // these two only for a history
    uint64_t asked_ns = 0;
  };
  Result<void> open_stream(AppenderOptions options);
  bool offer(std::span<const std::byte> payload);
  void collect(uint64_t wait_ns);
  void take(const Completion& done);
  Error end(std::optional<Error> why);
  Error refused(const Line& line) const;
  Result<void> hear_apologies();
  Line& line(uint64_t number) { return lines_[number - lines_.front().number]; }
  bool held(const Line& line) const { return line.number <= account_.resumed_behind; }
  Asked asked(const Line& line) const;

  const LineStreamOptions options_;
  LogClient client_;
  std::unique_ptr<client::RemoteAppender> appender_;
  uint64_t next_line_ = 1;
  std::deque<Line> lines_;              // from the oldest one that is not in the log
  std::optional<std::string> waiting_;  // the payload of the last one, if the stream had no room
  Code refusal_ = Code::ok;
  LineAccount account_;
  // The client's own thread adds to them, too.
  std::mutex mutex_;
  std::vector<std::pair<uint64_t, Term>> failed_attempts_;
};

}  // namespace caisson::tools
