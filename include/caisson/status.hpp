// SPDX-License-Identifier: BSD-3-Clause
// The state of a node and of its logs, for people and monitors. docs/reference/status.md explains
// each field. Later releases add fields, and words to the fields that hold one of several words.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "caisson/health.hpp"
#include "caisson/state_status.hpp"
#include "caisson/types.hpp"

namespace caisson {

// How far a log has got, as this replica knows it. Only the leader knows submitted,
// replicated and persisted; a follower reports its committed mark in their place.
struct Marks {
  Position submitted;
  Position replicated;
  Position persisted;
  Position committed;
  Position delivered;
  Position applied;
  Position trimmed;
  bool operator==(const Marks&) const = default;
};

// A namespace of its own keeps these names from meeting those of a program.
namespace monitoring {

// Committed entries that a replica holds, and the log lacks.
struct ContradictionStatus {
  Position from;
  Position through;
};

// How far a standby is behind.
struct LagStatus {
  Position held;
  uint64_t entries = 0;
  uint64_t bytes = 0;
  std::optional<uint64_t> ms;
  bool at_bound = false;
};

// One member of a log. docs/reference/status.md says which fields only the leader knows.
struct MemberStatus {
  ReplicaId replica;
  std::string part;
  bool replaced = false;
  std::string state;
  std::optional<bool> suspected;
  std::optional<bool> slow;
  std::optional<uint64_t> behind_bytes;
  std::string refused;
  std::optional<uint64_t> caught_up_bytes;
  std::optional<uint64_t> to_go_bytes;
  std::optional<ContradictionStatus> contradiction;
  std::optional<LagStatus> lag;
  bool away = false;
  bool demoted = false;
  bool new_region = false;
  std::optional<uint64_t> out_of_step_ms;
};

struct StandbyBoundsStatus {
  uint64_t bytes = 0;
  std::optional<uint64_t> entries;
  std::optional<uint64_t> ms;
};

// The members of a log, as one replica knows them.
struct ViewStatus {
  View view;
  Position position;
  bool settled = false;
  uint32_t commit_quorum = 0;
  uint32_t election_quorum = 0;
  std::vector<MemberStatus> members;
  std::optional<StandbyBoundsStatus> standby_bounds;
  std::string standby_policy;
  uint32_t voters_meant = 0;
};

// A reader that keeps entries from being trimmed.
struct ReaderStatus {
  std::string name;
  Position from;
  std::optional<uint64_t> expires_in_ms;
};

struct SalvageStatus {
  uint64_t records = 0;
  uint64_t bytes = 0;
  uint64_t area_bytes = 0;
  bool full = false;
};

struct PoisonStatus {
  bool poisoned = false;
  uint64_t pages = 0;
  uint64_t at_byte = 0;
  bool deleted = false;
};

struct ScrubStatus {
  Position through;
  uint64_t rounds = 0;
  uint64_t findings = 0;
  uint64_t repaired = 0;
  Position rotten;
};

struct RecoveryStatus {
  View view;
  Position loss_from;
  Position adopted_through;
};

// The past of a log, in files.
struct ArchiveStatus {
  std::string directory;
  Position through;
  uint64_t segments = 0;
  uint64_t bytes = 0;
  std::optional<uint64_t> free_bytes;
  uint64_t missing_entries = 0;
  uint64_t fetched_bytes = 0;
  uint64_t findings = 0;
  uint64_t scrub_rounds = 0;
  std::string warning;
  std::string fault;
};

struct RetentionStatus {
  std::optional<uint64_t> bytes;
  std::optional<uint64_t> age_ms;
  std::string refused;
};

// The replica or reader that needs the oldest entries of the ring.
struct HolderStatus {
  ReplicaId replica;
  std::string reader;
  Position free_through;
};

// A mirror, by its last report.
struct MirrorLag {
  std::string name;
  std::string source;
  Position through;
  uint64_t behind_entries = 0;
  uint64_t behind_bytes = 0;
  uint64_t unheard_ms = 0;
};

// One replica of a log.
struct LogStatus {
  std::string name;
  uint64_t id = 0;
  std::string role;
  ReplicaId leader;
  bool leads = false;
  Term term;
  Term promised;
  View view;
  Incarnation incarnation;
  Marks marks;
  std::optional<Position> readers_through;
  std::vector<ReaderStatus> readers;
  ViewStatus members;
  uint64_t used_bytes = 0;
  uint64_t ring_bytes = 0;
  uint64_t tail_end_bytes = 0;
  uint32_t entry_bytes_max = 0;
  uint32_t outstanding_max = 0;
  SalvageStatus orphans;
  std::optional<uint64_t> elections_begun;
  uint64_t elections = 0;
  std::string detected_by;
  uint64_t repairs = 0;
  uint64_t faults = 0;
  bool has_names = false;
  bool stuck = false;
  bool forgot = false;
  bool replaced = false;
  std::optional<ContradictionStatus> contradiction;
  PoisonStatus poison;
  ScrubStatus scrub;
  std::optional<RecoveryStatus> recovered;
  Position base_wanted;
  StateTransferStatus state_transfer;
  std::string persistence;
  std::string persists_by;
  std::map<std::string, uint64_t> fabric;
  uint32_t poller = 0;
  int numa_node = -1;
  std::string disk_fault;
  std::optional<Position> ring_trimmed;
  std::optional<ArchiveStatus> archive;
  std::optional<RetentionStatus> retention;
  std::string stuck_because;
  std::optional<uint64_t> room_bytes;
  std::optional<uint64_t> blocked_ms;
  std::optional<HolderStatus> trim_holder;
  bool given_up = false;
  std::vector<MirrorLag> mirrors;
  bool page_cache = false;
  uint32_t format_level = 2;  // a node of 0.2.0 sends none, and is at level 2
  std::vector<ReplicaId> format_waits_for;
  std::string owner;
  std::optional<Position> lacks_through;
};

struct PollerStatus {
  uint32_t index = 0;
  bool runs_inline = false;
  int core = -1;
  bool pinned = false;
  int running_on = -1;
  int numa_node = -1;
  std::string idle;
  uint32_t priority = 0;
  uint64_t turns = 0;
  uint64_t borrowed_turns = 0;
  uint64_t naps = 0;
  uint64_t control_messages = 0;
  uint64_t control_frames = 0;
  uint64_t seals = 0;
  uint64_t seal_frames = 0;
};

// A node of the configuration.
struct PeerStatus {
  ReplicaId id;
  std::string host;
  uint16_t port = 0;
  bool spare = false;
  std::optional<uint64_t> unheard_ms{};
  std::optional<uint64_t> suspected_ms{};
  bool loses_full_frames = false;
  std::string link_problem{};
  std::string twin{};
  std::string site{};
};

struct CertificateStatus {
  std::string ends;
  std::string authority_ends;
  std::string warning;
  std::optional<int64_t> left_s{};
  std::string unusable{};
};

// A setting that has to be equal, and differs.
struct DifferenceStatus {
  ReplicaId replica;
  std::string key;
  std::string here;
  std::string there;
};

struct DirectMessageStatus {
  uint64_t sent = 0;
  uint64_t received = 0;
  uint64_t refused = 0;
};

struct ClientsStatus {
  uint64_t connected = 0;
  uint64_t max = 0;
  uint64_t refused = 0;
};

// One node, with its replicas.
struct NodeStatus {
  std::string version;
  std::string cluster;
  ReplicaId replica;
  bool closed = false;
  std::string directory;
  uint16_t port = 0;
  bool tls = false;
  std::optional<CertificateStatus> certificates;
  std::string fabric;
  std::string adapter;
  int adapter_numa_node = -1;
  std::string adapter_fault;
  std::string persistence;
  std::string clock;
  uint32_t cores_allowed = 0;
  uint32_t numa_nodes = 0;
  std::string warning;
  std::vector<PollerStatus> pollers;
  std::vector<PeerStatus> peers;
  std::map<std::string, std::string> links;
  std::vector<std::string> problems;
  std::vector<DifferenceStatus> differences;
  DirectMessageStatus express;
  std::vector<LogStatus> logs;
  std::string fabric_address;
  std::optional<ClientsStatus> clients;
  std::optional<Health> health;
  std::optional<bool> ready;
  std::optional<CatalogueStatus> catalogue;
};

}  // namespace monitoring
}  // namespace caisson
