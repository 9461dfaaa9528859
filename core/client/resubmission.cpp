// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/resubmission.hpp"

#include <map>
#include <set>
#include <thread>

#include "base/deadline.hpp"
#include "base/log_owner.hpp"
#include "base/recipe_record_format.hpp"
#include "base/text.hpp"
#include "core/client/remote_appender.hpp"
#include "core/log/name_format.hpp"

namespace caisson::client {

namespace {

constexpr std::chrono::milliseconds kResubmissionAskEvery{20};

// A recipe tells its callers apart by their streams, and RocksDB reads only its own two streams.
bool needs_its_stream(const OrphanEntry& entry) {
  recipes::Record record;
  const std::string_view payload(reinterpret_cast<const char*>(entry.payload.data()),
                                 entry.payload.size());
  return read_record(payload, record) == Code::ok || entry.identity.client - kRocksDbClient <= 1;
}

// The name that an entry of caisson's own gives to the next one. Empty: it is no name entry.
std::string name_in(const OrphanEntry& entry) {
  std::span<const std::byte> payload(entry.payload);
  const auto named = log::take_name(payload);
  const bool of_next = named && named->record.position == entry.position.value + 1 &&
                       named->record.term == entry.term.value;
  return of_next ? std::string(named->name) : std::string();
}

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
  using Visit = std::function<Result<void>(const OrphanEntry&, const std::string& name)>;
  Result<void> walk(const Visit& visit);
  Result<void> survey();
  Result<void> append();
  Result<void> open(const Run& run);
  Result<void> push(const OrphanEntry& entry, const std::string& name, uint64_t sequence);
  Result<void> collect();
  Result<void> close();
  Result<void> discard();

  OrphanSource& source_;
  const uint64_t record_;
  engine::RemoteLog& log_;
  const ResubmissionOptions& options_;
  std::vector<Run> runs_;
  uint64_t doubtful_ = 0;              // in the log again, or possibly
  std::set<Position> of_known_names_;  // the entries with which the log answers those names
  bool begun_ = false;
  std::unique_ptr<RemoteAppender> stream_;
  uint64_t held_ = 0;                          // the entries of the stream that the log had before
  std::vector<std::vector<std::byte>> batch_;  // the payloads of one that is not whole yet
  std::map<uint64_t, uint64_t> outstanding_;   // the number of entries of each batch, by its tag
  Resubmitted done_;
};

// Visits all entries of the record.
Result<void> Resubmission::walk(const Visit& visit) {
  std::string name;
  const auto whole = source_.walk(record_, OrphanPayloads::copied, [&](const OrphanEntry& entry) {
    const std::string given = std::exchange(name, entry.data ? std::string() : name_in(entry));
    return visit(entry, given).map([] { return true; });
  });
  if (!whole) return tl::unexpected(whole.error());
  if (*whole) return {};
  return fail(Code::damaged, formatted("record {} cannot be read completely: export the readable "
                                       "entries, append them, and discard the record",
                                       record_));
}

Result<void> Resubmission::survey() {
  return walk([&](const OrphanEntry& entry, const std::string& name) -> Result<void> {
    if (runs_.empty() || runs_.back().term != entry.term) {
      runs_.push_back({entry.term, entry.position, 0});
    }
    if (!entry.data) return {};
    if (needs_its_stream(entry)) {
      return fail(Code::unsupported,
                  formatted("record {} stays: its entry {} is of RocksDB, a map or another recipe, "
                            "which would ignore or misread it in another stream. Repeat the writes "
                            "that are still wanted through the application, and discard the record",
                            record_, entry.position));
    }
    if (!name.empty() && entry.fate == OrphanFate::replaced) {
      return fail(Code::identity_reused,
                  formatted("record {} stays: the log has other bytes at {} under the idempotency "
                            "key of its entry {}. Export the record, append the entries that are "
                            "still wanted, and discard it",
                            record_, entry.again, entry.position));
    }
    if (!name.empty() && entry.fate == OrphanFate::present) of_known_names_.insert(entry.again);
    ++done_.entries;
    ++runs_.back().entries;
    doubtful_ += entry.fate == OrphanFate::present || entry.fate == OrphanFate::unknown;
    return {};
  });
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
  for (const Completion& each : std::span(completions).first(count)) {
    const bool compared = each.tag <= held_;
    if (each.code != Code::ok && !(compared && each.code == Code::aged_out))
      return fail(each.code, stream_->explain(each.code));
    const uint64_t entries = outstanding_.extract(each.tag).mapped();
    if (compared || of_known_names_.contains(each.position)) continue;
    done_.appended += entries;
    const Position first{each.position.value + 1 - entries};
    if (done_.first == Position{} || first < done_.first) done_.first = first;
    done_.last = std::max(done_.last, each.position);
  }
  return {};
}

// Sends a batch once it is whole. Entries that the log has already are compared one by one.
Result<void> Resubmission::push(const OrphanEntry& entry, const std::string& name,
                                uint64_t sequence) {
  if (sequence + kComparedUsually <= held_) return {};
  const bool compared = sequence <= held_;
  batch_.push_back(entry.payload);
  if (!entry.batch_end && !compared) return {};
  const std::vector<std::span<const std::byte>> payloads(batch_.begin(), batch_.end());
  const AppendOptions options{.name = compared ? std::string_view() : name};
  Code code = Code::ok;
  while ((code = stream_->append_batch_async(payloads, sequence, options)) == Code::again) {
    if (auto collected = collect(); !collected) return collected;
  }
  if (code != Code::ok) return fail(code, stream_->explain(code));
  outstanding_[sequence] = batch_.size();
  batch_.clear();
  return {};
}

Result<void> Resubmission::close() {
  while (!outstanding_.empty()) {
    if (auto collected = collect(); !collected) return collected;
  }
  stream_.reset();
  if (batch_.empty()) return {};
  return fail(Code::damaged,
              formatted("its last {} entries are only a part of a batch, and are not appended. "
                        "Those before them are. If another replica has a longer record, resubmit "
                        "that. Then discard this one",
                        batch_.size()));
}

Result<void> Resubmission::append() {
  auto run = runs_.begin();
  uint64_t sequence = 0;
  const auto pushed = walk([&](const OrphanEntry& entry, const std::string& name) -> Result<void> {
    if (!entry.data) return {};
    while (run->term != entry.term || sequence == run->entries) {
      if (auto closed = close(); !closed) return closed;
      sequence = 0;
      if (++run == runs_.end()) return fail(Code::internal, "the record has changed meanwhile");
    }
    if (!stream_) {
      if (auto opened = open(*run); !opened) return opened;
    }
    return push(entry, name, ++sequence);
  });
  return pushed ? close() : pushed;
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
    if (appended.error().code == Code::exists || appended.error().code == Code::damaged)
      return fail(appended.error().code,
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
