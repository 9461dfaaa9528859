// SPDX-License-Identifier: BSD-3-Clause
// Makes the peers and the open logs of an engine match the catalogue. Its steps may take seconds.
// One thread, which is no poller's.
#pragma once

#include "core/engine/catalogue/log_files.hpp"
#include "core/engine/files/enlargement.hpp"
#include "core/engine/logs/log_table.hpp"
#include "core/log/retention_limits.hpp"

namespace caisson::engine {

class EngineImpl;

class CatalogueApplier {
 public:
  explicit CatalogueApplier(EngineImpl& engine) : engine_(engine) {}

  // Before the engine starts: the logs that it has to open. Errors are left to apply().
  static std::vector<LogOptions> logs_at_start(const EngineOptions& file,
                                               const catalogue::Record& record);

  // Also repeats the steps that have failed. It ends early once `stop` is set.
  void apply(const EngineOptions& file, const catalogue::Catalogue& catalogue, uint64_t record_id,
             const std::atomic<bool>& stop);
  // The one step of apply() that changes no file.
  Result<void> close_outdated(const LogFiles& files, const catalogue::Catalogue& catalogue);
  bool has_problems() const { return !problems_.empty(); }
  // Does the duties of a leader in new logs. `running`: the nodes that do.
  catalogue::Progress look(const catalogue::Catalogue& catalogue, ReplicaSet running);
  bool waits() const { return waits_; }  // the next look is due soon

 private:
  // As the engine was last told.
  struct Told {
    log::RetentionLimits retention{};
    uint64_t led_since_ns = 0;
    uint64_t agreed_ns = 0;  // when the log last kept no more than that
  };
  struct Prepared {
    uint64_t ring_bytes = 0;
    SharedLog smaller;
    HeadStart head_start;
  };

  Result<void> close(const LogImpl& log);
  Result<void> open(const LogFiles& files, const catalogue::Log& log);
  Result<void> update(const EngineOptions& file, const LogFiles& files, const catalogue::Log& log);
  Result<void> set_peers(const std::vector<PeerOptions>& peers);
  void forget_old_retention(const LogImpl& own);
  bool has_begun(LogImpl& own, const catalogue::Log& log);

  EngineImpl& engine_;
  std::map<uint64_t, Told> told_;                    // by log
  std::map<uint64_t, catalogue::Verdict> problems_;  // the same; 0: of the node
  std::map<uint64_t, Prepared> prepared_;
  // Freeing the file of an old ring holds up all flushes, so it waits until the election is over.
  std::vector<SharedLog> retired_;
  uint64_t retired_ns_ = 0;
  std::vector<uint64_t> outgrown_;  // closed logs that wait for the others to get a ring as large
  std::string peers_;               // as the engine has them
  bool waits_ = false;
};

}  // namespace caisson::engine
