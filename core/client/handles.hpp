// SPDX-License-Identifier: BSD-3-Clause
// The objects behind an Appender and a Subscription. The engine has one kind of each, and the
// client another.
#pragma once

#include "caisson/log.hpp"
#include "core/threads/one_caller.hpp"
#include "core/threads/process_mark.hpp"

namespace caisson::engine {

// The log recognises so many latest appends of a stream when they are sent again (R30).
inline constexpr uint32_t kStreamWindow = 1024;
// The most entries of one atomic batch: see Replica::reserve.
inline constexpr uint32_t kBatchEntriesMax = kStreamWindow / 4;

// The identity of a stream that its application has not named.
uint64_t random_client();
// Says why an append to `log` ended with `code`, and what to do. `without_names`: as ReplicaStatus.
std::string why_refused(const std::string& log, Code code, uint64_t entry_bytes_max,
                        ReplicaSet without_names = {});
// The message of Code::set_back, for a reader whose last entry was `seen`.
std::string why_set_back(Token seen);

class AppenderImpl;

// See Appender.
class AnyAppender {
 public:
  virtual ~AnyAppender() = default;
  virtual Code append_async(std::span<const std::byte> payload, uint64_t tag,
                            const AppendOptions& options) = 0;
  virtual Code append_batch_async(std::span<const std::span<const std::byte>> payloads,
                                  uint64_t tag, const AppendOptions& options) = 0;
  virtual Completion append(std::span<const std::byte> payload, const AppendOptions& options) = 0;
  virtual size_t completions(std::span<Completion> out) = 0;
  virtual size_t completions_wait(std::span<Completion> out, uint64_t timeout_ns) = 0;
  virtual Code flush(uint64_t timeout_ns) = 0;
  virtual Code make_durable(uint64_t deadline_ns) = 0;
  virtual EntryIdentity last_identity() const = 0;
  virtual EntryIdentity acknowledged() const = 0;
  virtual const std::vector<Apology>& apologies() const = 0;
  virtual Code take_apologies(Position through, uint64_t timeout_ns) = 0;
  virtual std::string explain(Code code) const = 0;
  // Null unless this appender writes to the ring of its own process.
  virtual AppenderImpl* local() { return nullptr; }
  virtual bool closed() const = 0;  // its engine or client
  OneCaller& caller() { return caller_; }
  bool inherited() const { return process_.inherited(); }

 private:
  ProcessMark process_;
  OneCaller caller_;
};

// See Subscription.
class AnySubscription {
 public:
  virtual ~AnySubscription() = default;
  virtual Code next(Entry& out) = 0;
  virtual Code next_wait(Entry& out, uint64_t timeout_ns) = 0;
  virtual Code flush(uint64_t timeout_ns) = 0;
  virtual Position passed() const = 0;
  virtual Token seen() const = 0;
  OneCaller& caller() { return caller_; }
  bool inherited() const { return process_.inherited(); }

 private:
  ProcessMark process_;
  OneCaller caller_;
};

}  // namespace caisson::engine
