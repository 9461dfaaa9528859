// SPDX-License-Identifier: BSD-3-Clause
// The catalogue of a cluster (R52): its nodes, its logs, and the settings that have to agree. Each
// version is whole, so a node that has missed some needs only the newest.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "caisson/catalogue.hpp"
#include "core/config/bans.hpp"

namespace caisson::catalogue {

inline constexpr uint64_t kKeptSeconds = 86'400;  // a removed log can be brought back for so long
// A recovery skips so many versions and ids, because the lost nodes may have used some.
inline constexpr uint64_t kRecoveryJump = 1'000'000;
// This word in Catalogue::refused shows that a restricted log was deleted. It matches no holder of
// a certificate, and every release keeps that list as it is, also in a backup.
inline constexpr std::string_view kNewLogsClosed = "new-logs";

// The part of a node in the catalogue, and in logs that are created from now on. In an existing log
// only its views count. given_up: a voter without which the cluster has gone on.
enum class Part : uint8_t { spare, voter, standby, given_up, removed };

struct Node {
  ReplicaId id;
  std::string host{};
  uint16_t port = 0;
  std::string site{};
  uint64_t round_trip_us = 0;
  Part part = Part::spare;
  // Of its Record. A node that has lost that has forgotten its promises, and its votes count only
  // once a later version names the new one (P17).
  uint64_t record_id = 0;
  std::string key{};                  // not empty: its certificate has to have this one
  std::vector<std::string> former{};  // addresses, which files may still name
  bool operator==(const Node&) const = default;
};

struct Log {
  uint64_t id = 0;
  std::string name{};
  LogPhase phase = LogPhase::ready;
  LogSettings settings{};
  uint64_t segment_bytes = 0;  // these two as in LogOptions
  uint32_t entry_bytes_max = 0;
  LogRights rights{};     // unlike in LogOptions, empty lists allow nothing
  ReplicaSet founders{};  // these two while it is created; of a removed log: its last voters
  ReplicaId first_leader{};
  ReplicaSet awaited{};          // were no founders, and are admitted by its leader
  uint64_t next_ring_bytes = 0;  // not 0: its nodes prepare rings of this size
  uint64_t removed_at_s = 0;

  bool lives_on(ReplicaId node) const { return settings.nodes.empty() || settings.nodes.has(node); }
  bool is_open_to_all() const;
  bool operator==(const Log&) const = default;
};

// NAME.ID. No log has such a name, and no later log has that id.
std::string unique_name(const Log& log);
// The NAME of NAME.ID. A plain name stays as it is.
std::string_view without_id(std::string_view log);

struct IdRange {
  uint64_t first = 0;
  uint64_t last = 0;
  bool operator==(const IdRange&) const = default;
};

// An Error that can be compared. ok: there is none.
struct Verdict {
  Code code = Code::ok;
  std::string message{};
  bool operator==(const Verdict&) const = default;
};

// A request that was carried out, so that its repetition changes nothing.
struct Receipt {
  uint64_t request = 0;
  uint64_t version = 0;
  uint64_t log = 0;   // that it is about
  bool open = false;  // that log is still being created or enlarged
  Verdict failure{};  // that was given up
  bool operator==(const Receipt&) const = default;
};

struct Catalogue {
  std::string cluster{};
  uint64_t version = 0;  // 0: there is none yet, and these are the values of a node's file
  uint64_t stamp = 0;    // random; tells apart two catalogues of one version
  std::vector<std::string> formats{};  // that all nodes read
  std::vector<Node> nodes{};           // ascending
  std::vector<Log> logs{};             // the oldest first
  uint64_t next_id = 0;
  std::vector<IdRange> deleted{};  // ascending. Only the files of these logs are ever deleted.
  std::vector<std::string> administrators{};
  std::vector<std::string> refused{};  // as Ban::who, or kNewLogsClosed
  std::vector<Receipt> receipts{};
  // The name that commands use if they get none. It stays, so that none goes to another log.
  std::string usual_log{};

  // Null: there is none, or it was removed.
  const Node* node(ReplicaId id) const;
  const Log* log(std::string_view name) const;
  const Log* log(uint64_t id) const;  // also a removed one
  const Receipt* receipt(uint64_t request) const;
  ReplicaSet nodes_that_are(Part part) const;
  ReplicaSet all_nodes() const;
  ReplicaSet hosts_of(const Log& log) const;
  bool is_deleted(uint64_t log) const;
  std::string listed() const;  // the names of the logs, for a message
  config::Bans bans() const;
  // A new log is open to all only if every other log is, and every deleted one was.
  bool opens_new_logs() const;
  void note_end_of(const Log& log);  // which leaves the catalogue
  bool operator==(const Catalogue&) const = default;
};

const std::vector<std::string>& known_formats();
std::string_view name_of(Part part);
std::string_view name_of(LogPhase phase);

inline bool is_majority(ReplicaSet some, ReplicaSet of) {
  return 2 * (some & of).count() > of.count();
}
std::string text_of(ReplicaSet replicas);  // "replica 1", "replicas 1, 2"

// True if the list has this client, or "*".
bool names(const std::vector<std::string>& list, std::string_view client);
// The rights that those of a file stand for.
LogRights spelt_out(LogRights of_file);
// The administrators operate every log.
LogRights rights_in(const Catalogue& catalogue, const Log& log);
// Empty: the caller is no client, or has greeted as a node.
std::string_view client_in(const config::Holder& caller);
bool administers(const Catalogue& catalogue, const config::Holder& caller);
// Without TLS a name proves nothing. There, the first change is also open to each client that
// operates all logs.
bool may_change(const Catalogue& catalogue, const config::Holder& caller);

// The values of a node's file, as version 0. Its only administrator is the client `cli`, if that
// operates all logs.
Catalogue draft_of(const EngineOptions& file);
// Keys in which two drafts differ; empty: none.
std::string difference(const Catalogue& a, const Catalogue& b);
std::string difference(const Log& a, const Log& b);

}  // namespace caisson::catalogue
