// SPDX-License-Identifier: BSD-3-Clause
// The catalogue in a running node (R52). One thread runs the Clerk, and another the
// CatalogueApplier, so that no large file holds up a vote or the end of a right. A cluster that
// never changes starts neither.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "caisson/status.hpp"
#include "core/catalogue/clerk.hpp"

namespace caisson::engine {

class EngineImpl;

// Any thread.
class Steward final : private catalogue::Host {
 public:
  Steward(EngineImpl& engine, const EngineOptions& file, catalogue::Record record);
  ~Steward() override;
  Steward(const Steward&) = delete;
  Steward& operator=(const Steward&) = delete;

  void start();  // the engine runs
  // Calls `meanwhile` until both threads have ended.
  void stop(const std::function<void()>& meanwhile);

  // The one in force. Of version 0, it has the values of the file.
  std::shared_ptr<const catalogue::Catalogue> catalogue() const;
  bool has_catalogue() const { return has_catalogue_.load(); }
  // The node has lost its catalogue, and no peer has sent one yet. Its file may allow what the
  // catalogue has forbidden, so it serves neither clients nor mirrors.
  bool misses_catalogue() const { return had_catalogue_ && !has_catalogue(); }
  uint64_t changes() const { return changes_.load(); }  // grows with each new one
  LogRights rights(const LogOptions& log) const;        // empty lists allow nothing
  bool is_ready(uint64_t log) const;                    // false: it is being created or removed
  std::optional<monitoring::CatalogueStatus> status() const;

  // Does not wait. The client repeats its request while the answer is not_yet, or busy.
  catalogue::Answer ask(const catalogue::Request& request, const config::Holder& caller,
                        bool may_change);
  void on_frame(ReplicaId from, std::string frame);
  void on_link();
  // Takes the settings that can change while the node runs, and logs the others.
  void reload(const EngineOptions& given);

 private:
  using Shared = std::shared_ptr<const catalogue::Catalogue>;

  void send(ReplicaSet to, const catalogue::Message& message) override;
  bool save(const catalogue::Record& record) override;
  uint64_t random() override;
  catalogue::Catalogue draft() override;
  catalogue::Verdict object_to(const catalogue::Catalogue& next, bool reopens) override;

  std::shared_ptr<const EngineOptions> file() const;
  void ring();  // with mutex_ held
  void run_clerk();
  uint64_t turn();
  void put_in_force(catalogue::Catalogue next);
  void run_applier();
  void warn_of_overruled(const EngineOptions& given) const;

  EngineImpl& engine_;
  catalogue::Clerk clerk_;  // for its thread
  const uint64_t record_id_;
  const bool had_catalogue_;
  std::atomic<uint64_t> changes_{1};
  std::atomic<bool> has_catalogue_{false};
  std::atomic<bool> stop_{false};
  std::atomic<int> threads_running_{0};

  mutable std::mutex mutex_;  // guards the rest
  std::condition_variable clerk_bell_;
  std::condition_variable applier_bell_;
  bool started_ = false;
  bool rung_ = false;
  std::shared_ptr<const EngineOptions> file_;
  Shared in_force_;
  Shared saved_;    // files change only for this one; null: none
  Shared unsaved_;  // a newer one that could not be saved; null: none
  std::vector<std::pair<ReplicaId, std::string>> frames_;
  std::map<uint64_t, std::pair<catalogue::Request, config::Holder>> requests_;
  std::map<uint64_t, catalogue::Answer> answers_;
  catalogue::Progress progress_;
  ReplicaSet running_;
  ReplicaSet forked_;
  bool has_quorum_ = false;
  uint64_t had_quorum_ns_ = 0;
  std::string save_problem_;
  std::vector<std::thread> threads_;
};

}  // namespace caisson::engine
