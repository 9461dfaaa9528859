// SPDX-License-Identifier: BSD-3-Clause
// The objects behind the public handles. The engine has one kind of each, and the client another.
#pragma once

#include "base/process_mark.hpp"
#include "caisson/log.hpp"
#include "core/client/advice.hpp"
#include "core/threads/one_caller.hpp"

namespace caisson::engine {

// The log recognises so many latest appends of a stream when they are sent again (R30).
inline constexpr uint32_t kStreamWindow = 1024;
// The most entries of one atomic batch: see Replica::reserve.
inline constexpr uint32_t kBatchEntriesMax = kStreamWindow / 4;

// The identity of a stream that its application has not named.
uint64_t random_client();
tl::unexpected<Error> has_no_descriptor();

// The application may have made `durability` from any number.
inline Code check(const AppendOptions& options, bool single) {
  if (options.durability > Durability::all) return Code::invalid;
  if (options.name.empty()) [[likely]]
    return Code::ok;
  return !single                                      ? Code::unsupported
         : options.name.size() > kRequestNameBytesMax ? Code::too_large
                                                      : Code::ok;
}

class AppenderImpl;
class EventSource;

// See Appender.
class AnyAppender {
 public:
  explicit AnyAppender(threads::OneCaller::Check check = threads::OneCaller::Check::fast)
      : caller_(check) {}
  virtual ~AnyAppender() = default;
  virtual Code append_async(std::span<const std::byte> payload, uint64_t tag,
                            const AppendOptions& options) = 0;
  virtual Code append_batch_async(std::span<const std::span<const std::byte>> payloads,
                                  uint64_t tag, const AppendOptions& options) = 0;
  virtual Completion append(std::span<const std::byte> payload, const AppendOptions& options) = 0;
  virtual size_t completions(std::span<Completion> out) = 0;
  virtual size_t completions_wait(std::span<Completion> out, uint64_t timeout_ns) = 0;
  // Waits until every append has its completion, whatever that says.
  virtual Code await_completions(uint64_t timeout_ns) = 0;
  // Precondition: await_completions() has returned ok. Returns the first refusal that no call has
  // returned, or timed_out while an append whose time has passed is undecided. Otherwise ok.
  virtual Code shortfall() = 0;
  virtual Code make_durable(uint64_t timeout_ns) = 0;
  virtual EntryIdentity last_identity() const = 0;
  virtual EntryIdentity acknowledged() const = 0;
  virtual const std::vector<Apology>& apologies() const = 0;
  virtual Code take_apologies(Position through, uint64_t timeout_ns) = 0;
  virtual std::string explain(Code code) const = 0;
  virtual Result<int> descriptor() { return has_no_descriptor(); }
  // Null unless this appender writes to the ring of its own process.
  virtual AppenderImpl* local() { return nullptr; }
  virtual bool closed() const = 0;  // its engine or client
  threads::OneCaller& caller() { return caller_; }
  bool inherited() const { return process_.inherited(); }

 private:
  ProcessMark process_;
  threads::OneCaller caller_;
};

// See Subscription.
class AnySubscription {
 public:
  explicit AnySubscription(threads::OneCaller::Check check = threads::OneCaller::Check::fast)
      : caller_(check) {}
  virtual ~AnySubscription() = default;
  virtual Code next(Entry& out) = 0;
  virtual Code next_wait(Entry& out, uint64_t timeout_ns) = 0;
  virtual Code flush(uint64_t timeout_ns) = 0;
  virtual Position passed() const = 0;
  virtual Token seen() const = 0;
  virtual Result<void> contact() const = 0;
  // Empty: nothing more is known than the code.
  virtual std::string explain(Code /*code*/) const { return {}; }
  virtual Result<int> descriptor() { return has_no_descriptor(); }
  threads::OneCaller& caller() { return caller_; }
  bool inherited() const { return process_.inherited(); }

 private:
  ProcessMark process_;
  threads::OneCaller caller_;
};

// See ReaderHold.
class AnyHold {
 public:
  virtual ~AnyHold() = default;
  virtual Code renew() = 0;
  virtual Code advance(Position from) = 0;
  virtual Position from() const = 0;
  bool inherited() const { return process_.inherited(); }

 private:
  ProcessMark process_;
};

// See Log.
class AnyLog {
 public:
  virtual ~AnyLog() = default;
  virtual Result<std::unique_ptr<AnyAppender>> appender(const AppenderOptions& options) = 0;
  virtual Result<std::unique_ptr<AnySubscription>> subscribe(Position from,
                                                             const SubscribeOptions& options) = 0;
  virtual Result<std::unique_ptr<AnyHold>> hold(Position from, const HoldOptions& options) = 0;
  virtual Result<std::unique_ptr<EventSource>> events() = 0;

  virtual Code read(Position position, std::vector<std::byte>& out, Token* token) = 0;
  virtual Code read_at_least(Position position, const ReadOptions& options,
                             std::vector<std::byte>& out, Token* token) = 0;
  virtual Result<Position> read_point(ReadPath path, uint64_t timeout_ns) = 0;
  virtual Result<Position> position_at(int64_t wall_ns) = 0;
  virtual Code wait_for(Position position, uint64_t timeout_ns) = 0;
  // Waits as wait_for() does. Also after a timeout, it returns the committed entry that lies
  // nearest to `position`. The term is 0 if it is not known.
  virtual Result<Token> await_near(Position position, uint64_t timeout_ns) = 0;

  virtual Position tail() = 0;
  virtual Marks marks() = 0;
  virtual Leadership leadership() = 0;
  virtual Members members() = 0;
  virtual std::vector<StandbyLag> standbys() = 0;
  virtual Result<LogOverview> overview() = 0;
  virtual Result<monitoring::LogStatus> status() = 0;
  virtual Result<std::string> status_json() = 0;

  virtual Code trim(Position position, TrimHolder& holder) = 0;
  virtual Result<Position> trimmable() = 0;
  virtual Code change_members(const MemberChange& change, uint64_t timeout_ns) = 0;
  virtual Code hand_over(ReplicaId to, uint64_t timeout_ns) = 0;
  virtual Code mark_applied(Position position) = 0;
  virtual Result<Orphans> orphans(OrphanPayloads payloads) = 0;
  virtual Code discard_orphans(uint64_t id) = 0;
};

}  // namespace caisson::engine
