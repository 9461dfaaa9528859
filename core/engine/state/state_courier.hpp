// SPDX-License-Identifier: BSD-3-Clause
// Carries the states of applications between the nodes (R26). One thread, beside pollers and links,
// calls the applications' hooks. It runs only if a log has a hook.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "caisson/options.hpp"
#include "caisson/status.hpp"
#include "core/engine/state/state_common.hpp"

namespace caisson::engine {

class LogImpl;

class StateCourier {
 public:
  using Send = std::function<void(ReplicaId to, std::string frame)>;
  using Problem = std::function<void(const Error&)>;

  // `options` outlive this object. `send` and `problem` may be called on any thread.
  StateCourier(const EngineOptions& options, Send send, Problem problem);
  ~StateCourier();  // stops

  // One thread at a time calls add(), remove(), start() and stop(), and none of them from a hook.
  Result<void> add(LogImpl& log);
  void remove(const LogImpl& log);
  Result<void> start();
  // No hook is called once it returns.
  void stop();

  // A frame of the links whose first byte is 0. Any thread; does not block.
  void on_frame(ReplicaId from, std::string frame);

  monitoring::StateTransferStatus status(const LogImpl& log) const;  // any thread

 private:
  struct Post;
  struct Arrival {
    ReplicaId from;
    std::string frame;
  };

  void run();
  uint64_t serve(std::deque<Arrival> arrivals, uint64_t now_ns);  // returns when it is due again
  void take(const Arrival& arrival, uint64_t now_ns);
  void answer_asked(uint64_t now_ns);
  void publish();

  const EngineOptions& options_;
  const Send send_;
  const Problem problem_;
  bool started_ = false;

  std::mutex serving_;  // guards these three; taken before mutex_
  StatePace pace_;
  std::vector<std::unique_ptr<Post>> posts_;  // one for each log; a change needs mutex_, too
  std::deque<Arrival> asked_;  // questions that wait, because answers are limited in rate

  std::thread thread_;
  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Arrival> arrived_;  // guarded by mutex_
  bool has_hooks_ = false;       // guarded by mutex_
  bool stop_ = false;            // guarded by mutex_
};

}  // namespace caisson::engine
