// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/writer.hpp"

#include <algorithm>

namespace caisson::recipes::rocks {

namespace {

// A put waits in the poller behind one piece of a table file at most.
constexpr size_t kPieceBytesMax = 64 << 10;

Result<void> without_position(const Result<Position>& sent) {
  if (!sent) return tl::unexpected(sent.error());
  return {};
}

}  // namespace

Writer::Writer(Log& log, uint32_t entry_bytes_max, uint64_t timeout_ns)
    : log_(log),
      piece_bytes_(std::min<size_t>(entry_bytes_max, kPieceBytesMax) - sizeof(RecordHeader)),
      timeout_ns_(timeout_ns) {}

Result<Position> Writer::open(uint64_t lead_timeout_ns) {
  auto wal = log_.appender({.client = kWalClient,
                            .outstanding_max = 1,
                            .await_leadership = true,
                            .timeout_ns = lead_timeout_ns});
  const Leadership lead = log_.leadership();
  if (!wal && wal.error().code == Code::closed) return tl::unexpected(wal.error());
  if (!lead.is_self) {
    return fail(Code::not_leader,
                "this replica does not lead log '" + log_.name() + "'. " +
                    (lead.leader.value == 0
                         ? std::string("No leader is known. Start a quorum of the replicas")
                         : "Open the database at replica " + std::to_string(lead.leader.value)));
  }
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

Result<Position> Writer::create(std::string_view name) {
  return send(files_, {.kind = Kind::create, .name = name});
}

Result<void> Writer::append(Position file, uint64_t offset_bytes, std::string_view data,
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

Result<void> Writer::rename(std::string_view from, std::string_view to) {
  return without_position(send(files_, {.kind = Kind::rename, .name = from, .data = to}));
}

Result<void> Writer::remove(std::string_view name) {
  return without_position(send(files_, {.kind = Kind::remove, .name = name}));
}

Result<Position> Writer::send(Stream& stream, Record record) {
  const std::lock_guard guard(stream.mutex);
  if (auto usable = check(); !usable) return tl::unexpected(usable.error());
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

Result<void> Writer::check() {
  if (stopped_) return tl::unexpected(error_);
  const Leadership lead = log_.leadership();
  if (!lead.is_self || lead.term != term_) return stop(lead_lost());
  return {};
}

tl::unexpected<Error> Writer::stop(Error why) {
  std::call_once(stop_once_, [&] {
    error_ = std::move(why);
    stopped_ = true;
  });
  return tl::unexpected(error_);
}

Error Writer::lead_lost() const {
  return {Code::fenced, "this replica has lost the lead of log '" + log_.name() +
                            "' since it opened the database, so every write fails. Close the "
                            "database, and open it at the leader"};
}

Error Writer::explain(Code code) {
  const std::string log = "log '" + log_.name() + "'";
  if (code == Code::closed) return {code, "the engine of " + log + " is closed. Open it again"};
  if (auto usable = check(); !usable) return usable.error();
  // The engine refuses this trim unless every voter holds a checkpoint of the whole log.
  ReplicaId holder;
  if ((code == Code::again || code == Code::timed_out) &&
      log_.trim(log_.tail(), &holder) == Code::held && holder.value != 0) {
    return {Code::held, log + " took no append in time, and cannot be trimmed, because replica " +
                            std::to_string(holder.value) +
                            " lacks a newer checkpoint. Start that replica, repair its disk, or "
                            "remove it from the members. Then open the database again"};
  }
  return {code == Code::again ? Code::timed_out : code,
          log + " did not confirm an append (" + std::string(name(code)) +
              "), so every write fails. See the status of the replicas, and open the database "
              "again"};
}

}  // namespace caisson::recipes::rocks
