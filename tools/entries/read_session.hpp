// SPDX-License-Identifier: BSD-3-Clause
// The range of entries that `read` asks for, from a named replica or from the leader.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "caisson/reads.hpp"
#include "caisson/types.hpp"
#include "tools/shared/history_file.hpp"
#include "tools/shared/log_client.hpp"

namespace caisson::tools {

struct ReadSessionOptions {
  std::string log;
  ReplicaId replica;  // 0: the leader, which holds every acknowledged entry
  Position from;      // 0: the first one that the log still holds
  Token seen;         // as SubscribeOptions::seen
  Position to{UINT64_MAX};
  std::optional<int64_t> since_ns;       // since 1970; in place of `from`
  std::optional<int64_t> until_ns;       // ends the read before the entries from this time on
  Position wait_for;                     // 0: do not wait
  std::optional<ReadPath> linearizable;  // include every entry acknowledged before the read
  bool follow = false;
  HistoryFile* history = nullptr;  // records every operation
  std::chrono::milliseconds timeout{30'000};
};

// Takes an entry. False ends the read.
using TakeEntry = std::function<Result<bool>(const protocol::ReadEntry&)>;
using Pause = std::function<Result<bool>()>;

class ReadSession {
 public:
  ReadSession(const Cluster& cluster, const ReadSessionOptions& options);

  // Calls `take` for each entry in order, and `pause` whenever there is no further entry for now.
  // Both end the read by returning false.
  Result<void> run(const TakeEntry& take, const Pause& pause);

 private:
  Result<void> begin();
  Result<void> await_position();
  Result<void> apply_times();
  Result<void> confirm_seen();
  Result<void> deliver(const TakeEntry& take, const Pause& pause);
  Result<bool> take_entries(const protocol::Entries& entries, const TakeEntry& take);
  void note_hidden(Position end);

  ReadSessionOptions options_;
  LogClient client_;
  Token seen_;
  Position next_;
  Position limit_;
};

}  // namespace caisson::tools
