// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/writer.hpp"

#include <algorithm>
#include <chrono>

#include "base/text.hpp"
#include "recipes/rocksdb/stall.hpp"

namespace caisson::recipes::rocks {

namespace {

// A put waits in the poller behind one piece of a table file at most.
constexpr size_t kPieceBytesMax = 64 << 10;
// A replica begins to serve a little after the event that names it as the leader.
constexpr uint64_t kLeadLookNs = 1'000'000;

Result<void> without_position(const Result<Position>& sent) {
  if (!sent) return tl::unexpected(sent.error());
  return {};
}

}  // namespace

RecordWriter::RecordWriter(Log& log, uint32_t entry_bytes_max, uint64_t timeout_ns)
    : log_(log),
      piece_bytes_(std::min<size_t>(entry_bytes_max, kPieceBytesMax) - sizeof(RecordHeader)),
      timeout_ns_(timeout_ns) {}

Result<Position> RecordWriter::open(uint64_t lead_timeout_ns) {
  auto wal = log_.appender({.client = kWalClient,
                            .outstanding_max = 1,
                            .await_leadership = true,
                            .timeout_ns = lead_timeout_ns});
  const Leadership lead = log_.leadership();
  if (!wal && wal.error().code == Code::closed) return tl::unexpected(wal.error());
  if (!lead.is_self) return tl::unexpected(not_leading(lead));
  term_ = lead.term;
  // The lead may have come only at the end of that wait.
  if (!wal) {
    wal = log_.appender({.client = kWalClient, .outstanding_max = 1, .timeout_ns = timeout_ns_});
  }
  if (!wal) return stop(explain(wal.error().code));
  auto files =
      log_.appender({.client = kFilesClient, .outstanding_max = 1, .timeout_ns = timeout_ns_});
  if (!files) return stop(explain(files.error().code));
  wal_.appender = std::move(*wal);
  files_.appender = std::move(*files);
  return send(wal_, {.kind = Kind::open});
}

Result<Position> RecordWriter::open_for_reading(uint64_t lead_timeout_ns) {
  const auto events = log_.events();
  if (!events) return tl::unexpected(events.error());
  const auto began = std::chrono::steady_clock::now();
  Leadership lead = log_.leadership();
  for (LogEvent event; !lead.is_self; lead = log_.leadership()) {
    const std::chrono::nanoseconds waited = std::chrono::steady_clock::now() - began;
    if (static_cast<uint64_t>(waited.count()) >= lead_timeout_ns) {
      return tl::unexpected(not_leading(lead));
    }
    if ((*events)->next_wait(event, kLeadLookNs) == Code::closed) {
      return stop(explain(Code::closed));
    }
  }
  term_ = lead.term;
  auto point = log_.read_point(ReadPath::leader, timeout_ns_);
  if (auto usable = check(); !usable) return tl::unexpected(usable.error());
  return point;
}

void RecordWriter::close() {
  stop({Code::closed, "the database is closed. Destroy its RocksDatabase, and open it again"});
  for (Stream* stream : {&wal_, &files_}) {
    const std::lock_guard guard(stream->mutex);
    stream->appender.reset();
  }
}

Result<Position> RecordWriter::create(std::string_view name) {
  return send(files_, {.kind = Kind::create, .name = name});
}

Result<void> RecordWriter::append(Position file, uint64_t offset_bytes, std::string_view data,
                                  bool is_wal) {
  for (size_t sent_bytes = 0; sent_bytes < data.size(); sent_bytes += piece_bytes_) {
    const auto sent = send(is_wal ? wal_ : files_, {.kind = Kind::append,
                                                    .file = file,
                                                    .offset_bytes = offset_bytes + sent_bytes,
                                                    .data = data.substr(sent_bytes, piece_bytes_)});
    if (!sent) return tl::unexpected(sent.error());
  }
  return {};
}

Result<void> RecordWriter::rename(std::string_view from, std::string_view to) {
  return without_position(send(files_, {.kind = Kind::rename, .name = from, .data = to}));
}

Result<void> RecordWriter::remove(std::string_view name) {
  return without_position(send(files_, {.kind = Kind::remove, .name = name}));
}

Result<Position> RecordWriter::send(Stream& stream, Record record) {
  // A thread of the parent may have held the mutex at the fork.
  if (inherited()) return tl::unexpected(error_in_a_child());
  const std::lock_guard guard(stream.mutex);
  if (auto usable = check(); !usable) return tl::unexpected(usable.error());
  if (!stream.appender) {
    return fail(Code::unsupported,
                "the database is open for reads only. Open it without RocksOpenOptions::read_only");
  }
  record.term = term_;
  encode(record, stream.entry);
  // A weaker level would lose a write without `sync` if the process dies and another replica leads.
  const Completion done =
      stream.appender->append(std::as_bytes(std::span(stream.entry)),
                              {.durability = Durability::persisted, .timeout_ns = timeout_ns_});
  if (done.code != Code::ok) return stop(explain(done.code));
  // The lead may have left and come back since the check. The catalog ignores such an entry.
  if (done.term != term_) return stop(lead_lost());
  return done.position;
}

Result<void> RecordWriter::check() {
  if (inherited()) return tl::unexpected(error_in_a_child());
  if (stopped_) return tl::unexpected(error_);
  const Leadership lead = log_.leadership();
  if (!lead.is_self || lead.term != term_) return stop(lead_lost());
  return {};
}

Result<void> RecordWriter::check_reads() {
  auto usable = check();
  if (usable || usable.error().code != Code::held) return usable;
  const Leadership lead = log_.leadership();
  if (!lead.is_self || lead.term != term_) return tl::unexpected(lead_lost());
  return {};
}

tl::unexpected<Error> RecordWriter::stop(Error why) {
  std::call_once(stop_once_, [&] {
    error_ = std::move(why);
    stopped_ = true;
  });
  return tl::unexpected(error_);
}

Error RecordWriter::not_leading(const Leadership& lead) const {
  return {Code::not_leader,
          "this replica does not lead log '" + log_.name() + "'. " +
              (lead.leader.value == 0
                   ? std::string("No leader is known. Start a quorum of the replicas")
                   : formatted("Open the database at replica {}", lead.leader))};
}

Error RecordWriter::lead_lost() const {
  return {Code::fenced, "this replica has lost the lead of log '" + log_.name() +
                            "' since it opened the database, so every write fails. Close the "
                            "database, and open it at the leader"};
}

Error RecordWriter::explain(Code code) {
  const std::string log = "log '" + log_.name() + "'";
  if (code == Code::closed) return {code, "the engine of " + log + " is closed. Open it again"};
  if (auto usable = check(); !usable) return usable.error();
  // The outcome of an append may arrive before the log shows that its lead has ended.
  if (code == Code::not_appended || code == Code::not_leader || code == Code::indefinite)
    return lead_lost();
  if (code == Code::again || code == Code::timed_out) return explain_stall(log_);
  return {code,
          log + " did not confirm an append (" + std::string(name(code)) +
              "), so every write fails. See the status of the replicas, and open the database "
              "again"};
}

}  // namespace caisson::recipes::rocks
