// SPDX-License-Identifier: BSD-3-Clause
#include "bench/client/client_crowd.hpp"

#include <sched.h>

#include <algorithm>
#include <latch>
#include <map>
#include <mutex>
#include <semaphore>
#include <thread>

#include "bench/client/client_peers.hpp"
#include "bench/harness/ticks.hpp"
#include "bench/harness/verified_rate.hpp"
#include "core/links/open_files.hpp"
#include "tools/shared/history_file.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kCrowdPatienceNs = 120'000'000'000;
constexpr uint64_t kCrowdTrimEveryNs = 200'000'000;
constexpr double kSettlingLonger = 50;  // than the warm-up, at most
constexpr uint64_t kSettlingAppendsPerS = 3000;
constexpr size_t kAppendsAroundKill =
    10;  // of each client on average before it, and of each after it

// The kernel shares the cores evenly between threads, unless it groups them by session. A node
// would then get a thousandth of a core, and finish no handshake before its client gives up.
// A low priority is no cure, because single clients then wait for a core for many seconds.
void leave_half_of_the_cores_to_the_nodes() {
  cpu_set_t cores;
  if (sched_getaffinity(0, sizeof cores, &cores) != 0) return;
  for (int core = 0, left = CPU_COUNT(&cores) / 2; left > 0; ++core) {
    if (CPU_ISSET(core, &cores)) --left;
    CPU_CLR(core, &cores);
  }
  (void)sched_setaffinity(0, sizeof cores, &cores);  // without it the run is only slower
}

class Crowd {
 public:
  Crowd(const tools::Cluster& cluster, Log& log, uint32_t clients, tools::HistoryFile* history)
      : cluster_(cluster), log_(log), members_(clients), history_(history) {}

  Result<CrowdResult> run(double warm_up_seconds, double seconds) {
    std::counting_semaphore<> arrivals(4);  // all at once they come only after the kill
    together(
        [&](Member& member) {
          arrivals.acquire();
          auto connected = failed_ ? Result<void>() : connect(member);
          arrivals.release();
          return connected;
        },
        [] {});
    if (outcome_) settle(kSettlingLonger * warm_up_seconds);
    if (outcome_) share(warm_up_seconds, seconds);
    const Position before = log_.tail();
    if (outcome_) survive();
    if (outcome_) outcome_ = verify(before);
    return outcome_.map([&] { return result_; });
  }

 private:
  struct Member {
    std::unique_ptr<Client> client;
    std::unique_ptr<Appender> appender;
    uint64_t counted = 0;
  };

  // Runs `each` for all members at once, and `meanwhile` on this thread.
  void together(const std::function<Result<void>(Member&)>& each,
                const std::function<void()>& meanwhile) {
    std::latch started(1);
    std::vector<std::jthread> threads;
    try {
      for (Member& member : members_) {
        threads.emplace_back([&] {
          // Clients that connect come a few at a time.
          if (member.appender) leave_half_of_the_cores_to_the_nodes();
          started.wait();
          if (!failed_) note(each(member));
        });
      }
    } catch (const std::system_error& error) {
      note(fail(Code::too_large,
                std::string("no thread for each client: ") + error.what() + "; lower --clients"));
    }
    started.count_down();
    meanwhile();
  }
  void note(const Result<void>& done) {
    if (!done && !failed_.exchange(true)) outcome_ = done;
  }

  Result<void> connect(Member& member) const {
    return read_client_configuration(cluster_.client_file())
        .and_then([](ClientOptions options) {
          options.timeout_ns = kCrowdPatienceNs;
          return Client::connect(options);
        })
        .and_then([&](std::unique_ptr<Client> client) {
          member.client = std::move(client);
          return member.client->open_log(log_.name());
        })
        .and_then([](Log* log) {
          return log->appender({.outstanding_max = 1, .timeout_ns = kCrowdPatienceNs});
        })
        .map([&](std::unique_ptr<Appender> appender) { member.appender = std::move(appender); });
  }

  static std::string payload_of(const EntryIdentity& identity) {
    std::string payload = std::to_string(identity.client) + "." + std::to_string(identity.sequence);
    payload.resize(kClientPayloadBytes, ' ');
    return payload;
  }
  static Result<Completion> append(Member& member, const std::string& payload) {
    const Completion done = member.appender->append(std::as_bytes(std::span(payload)),
                                                    {.timeout_ns = kCrowdPatienceNs});
    if (done.code != Code::ok) return fail(done.code, member.appender->explain(done.code));
    return done;
  }

  // The clients append at leisure until they have their spare connections, as clients have that run
  // for long. A process that has no idle core makes hardly any.
  void settle(double seconds_max) {
    const uint64_t end_ns = monotonic_ns() + static_cast<uint64_t>(seconds_max * 1e9);
    const uint64_t spares = (cluster_.replicas.size() - 1) * members_.size();
    const uint64_t files_left = links::open_files().left;
    const std::chrono::milliseconds pause(1 + 1000 * members_.size() / kSettlingAppendsPerS);
    const std::string payload = payload_of({});
    std::atomic<bool> settled{false};
    together(
        [&](Member& member) -> Result<void> {
          std::this_thread::sleep_for(pause * (&member - members_.data()) / members_.size());
          for (; !settled; std::this_thread::sleep_for(pause)) {
            if (const auto done = append(member, payload); !done)
              return tl::unexpected(done.error());
          }
          return {};
        },
        [&] {
          while (!failed_ && monotonic_ns() < end_ns &&
                 links::open_files().left + spares > files_left) {
            std::this_thread::sleep_for(std::chrono::nanoseconds(kCrowdTrimEveryNs));
            (void)log_.trim(log_.trimmable());  // the next one makes up for a failure
          }
          settled = true;
        });
  }

  void share(double warm_up_seconds, double seconds) {
    std::atomic<size_t> warm{0};
    std::atomic<uint64_t> end_ns{UINT64_MAX};  // is set once every client has warmed up
    uint64_t since_ticks = 0;
    const uint64_t warm_ns = monotonic_ns() + static_cast<uint64_t>(warm_up_seconds * 1e9);
    const std::string payload = payload_of({});
    together(
        [&](Member& member) -> Result<void> {
          for (bool first = true; !failed_; first = false) {
            if (const auto done = append(member, payload); !done)
              return tl::unexpected(done.error());
            if (monotonic_ns() >= end_ns) break;
            if (end_ns != UINT64_MAX) ++member.counted;
            if (first) ++warm;
          }
          return {};
        },
        [&] {
          for (uint64_t now = monotonic_ns(); !failed_ && now < end_ns; now = monotonic_ns()) {
            if (end_ns == UINT64_MAX && now >= warm_ns && warm == members_.size()) {
              since_ticks = ticks();
              end_ns = now + static_cast<uint64_t>(seconds * 1e9);
            }
            std::this_thread::sleep_for(
                std::chrono::nanoseconds(std::min(kCrowdTrimEveryNs, end_ns - now)));
            (void)log_.trim(log_.trimmable());  // the next one makes up for a failure
          }
        });
    if (failed_) return;
    uint64_t sum = 0;
    for (const Member& member : members_) sum += member.counted;
    result_.appends_per_s = await_verified(log_, nullptr, {since_ticks, sum, log_.tail()}).per_s();
    const auto slowest = std::ranges::min_element(members_, {}, &Member::counted);
    result_.slowest_of_mean = static_cast<double>(slowest->counted * members_.size()) /
                              static_cast<double>(std::max<uint64_t>(sum, 1));
  }

  Result<void> append_recorded(Member& member) {
    EntryIdentity identity = member.appender->last_identity();
    ++identity.sequence;
    const std::string payload = payload_of(identity);
    const tools::Asked asked{identity, payload, monotonic_ns()};
    const auto done = append(member, payload);
    if (!done) return tl::unexpected(done.error());
    const std::lock_guard lock(mutex_);
    result_.failover_s =
        std::max(result_.failover_s, static_cast<double>(monotonic_ns() - asked.since_ns) / 1e9);
    if (history_ != nullptr)
      history_->appended(asked, done->position, Durability::persisted, done->term);
    acknowledged_[identity] = done->position;
    return {};
  }

  void survive() {
    const auto leader = tools::running(cluster_, log_.leadership().leader);
    if (!leader) return note(fail(Code::no_quorum, "no replica leads"));
    const size_t before_kill = kAppendsAroundKill * members_.size();
    std::atomic<size_t> appended{0};
    together(
        [&](Member& member) -> Result<void> {
          for (size_t after = 0; after < kAppendsAroundKill && !failed_;) {
            if (auto done = append_recorded(member); !done) return done;
            const size_t count = ++appended;
            if (count == before_kill) note(tools::send_signal(*leader, SIGKILL));
            if (count > before_kill) ++after;
          }
          return {};
        },
        [] {});
  }

  Result<void> verify(Position seen) {
    const auto end = log_.read_point(ReadPath::leader, kCrowdPatienceNs);
    const auto entries = end.and_then([&](Position) { return log_.subscribe(seen + 1); });
    if (!entries) return tl::unexpected(entries.error());
    std::map<uint64_t, uint64_t> sequences;
    const uint64_t deadline_ns = monotonic_ns() + kCrowdPatienceNs;
    while ((*entries)->passed() < *end) {
      Entry entry;
      const Code code = (*entries)->next_wait(entry, 10'000'000);
      if (code == Code::timed_out && monotonic_ns() < deadline_ns) continue;
      if (code != Code::ok) return fail(code, "the log cannot be read back");
      const std::string_view payload(reinterpret_cast<const char*>(entry.payload.data()),
                                     entry.payload.size());
      if (history_ != nullptr) {
        while ((seen = seen + 1) < entry.position) history_->hidden(seen);
        history_->delivered(entry.position, entry.term, entry.identity, payload);
      }
      const bool in_order = std::exchange(sequences[entry.identity.client],
                                          entry.identity.sequence) < entry.identity.sequence;
      if (!in_order || acknowledged_[entry.identity] != entry.position ||
          payload != payload_of(entry.identity)) {
        return fail(Code::damaged, "position " + std::to_string(entry.position.value) +
                                       " holds an entry that was not acknowledged there");
      }
      ++result_.verified;
    }
    if (result_.verified != acknowledged_.size())
      return fail(Code::damaged, "acknowledged entries are missing");
    return history_ != nullptr ? history_->flush() : Result<void>();
  }

  const tools::Cluster& cluster_;
  Log& log_;
  std::vector<Member> members_;
  std::atomic<bool> failed_{false};
  Result<void> outcome_;  // the first failure
  std::mutex mutex_;      // guards the rest while the members run
  tools::HistoryFile* const history_;
  std::map<EntryIdentity, Position> acknowledged_;
  CrowdResult result_;
};

}  // namespace

Result<CrowdResult> run_crowd(const tools::Cluster& cluster, Log& log, uint32_t clients,
                              double warm_up_seconds, double seconds, const std::string& history) {
  const auto file = tools::open_history(history);
  if (!file) return tl::unexpected(file.error());
  return Crowd(cluster, log, clients, file->get()).run(warm_up_seconds, seconds);
}

}  // namespace caisson::bench
