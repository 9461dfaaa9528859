// SPDX-License-Identifier: BSD-3-Clause
// The values that clients and nodes send about the catalogue, and the one that each node stores.
#pragma once

#include <map>
#include <optional>

#include "core/catalogue/catalogue.hpp"

namespace caisson::catalogue {

// A client repeats its request until the answer is final.
struct Request {
  enum class Kind : uint8_t {
    describe,
    create_log,     // log, settings
    set_retention,  // log, retention
    resize_log,     // log, settings.ring_bytes; forced: applications lose their handles
    remove_log,     // log; forced: its files are deleted at once
    restore_log,    // log
    purge_log,      // log: a removed one
    add_host,       // log, node.id
    put_node,       // node; forced: another machine takes the place of one that is listed
    set_part,       // node.id, node.part
    grant,          // who, right; log, or else all logs
    withdraw,       // the same
    refuse,         // who, as Ban::who
    accept,         // the same
  };
  enum class Right : uint8_t { all, read, append, operate, administer };

  Kind kind = Kind::describe;
  uint64_t id = 0;  // random
  std::string log{};
  LogSettings settings{};
  RetentionChange retention{};
  Node node{};
  std::string who{};
  Right right = Right::all;
  bool forced = false;
  bool operator==(const Request&) const = default;
};

struct Answer {
  ReplicaId from{};
  Verdict verdict{Code::not_yet};  // no_quorum: another node may do better
  Changed changed{};
  bool busy = false;  // one of the unconfirmed nodes is at work on the change
  // With describe and no_quorum. Only administrators get the rights.
  std::optional<Catalogue> catalogue{};
  bool operator==(const Answer&) const = default;
};

// The state of one log at one node, if the others have to know it.
struct LogNews {
  uint64_t log = 0;
  bool done = false;      // the node leads the new log, or has prepared the larger ring
  ReplicaSet admitted{};  // of Log::awaited
  Verdict problem{};
  bool operator==(const LogNews&) const = default;
};

// How far a node has carried out the catalogue.
struct Progress {
  uint64_t version = 0;
  uint32_t leads = 0;  // so many logs
  std::vector<LogNews> logs{};
  bool operator==(const Progress&) const = default;
};

struct Message {
  enum class Kind : uint8_t { presence, prepare, promise, accept, accepted };
  Kind kind = Kind::presence;
  // Of the sender, and of its catalogue.
  uint64_t record_id = 0;  // presence: 0 while it cannot save its record
  uint64_t version = 0;
  uint64_t stamp = 0;
  ReplicaSet voters{};
  // presence: the sender's catalogue, if the receiver may lack it · prepare, accept: the proposal ·
  // promise: the one that the sender has accepted.
  std::optional<Catalogue> value{};

  uint64_t ballot = 0;       // of the round
  uint64_t promised = 0;     // in answers: the sender's highest ballot
  uint64_t accepted_in = 0;  // promise: the ballot of `value`
  bool reopens = false;      // prepare: applications may lose their handles
  Verdict objection{};       // promise: the sender could not carry out the proposal

  bool asks = false;  // presence: for that of the receiver
  bool has_quorum = false;
  uint64_t wall_s = 0;
  Progress progress{};

  // If not, the sender has no vote, and carries out no version.
  bool sender_can_save() const { return record_id != 0; }
  bool operator==(const Message&) const = default;
};

// The last presence of each node that runs, this one included.
using Presences = std::map<ReplicaId, Message>;

inline ReplicaSet running(const Presences& presences) {
  ReplicaSet set;
  for (const auto& each : presences) set.add(each.first);
  return set;
}

// The nodes that run, and can save their records.
inline ReplicaSet able_to_save(const Presences& presences) {
  ReplicaSet set;
  for (const auto& [id, said] : presences) {
    if (said.sender_can_save()) set.add(id);
  }
  return set;
}

// The file of a node: the newest catalogue that it knows, and its votes on the next one.
struct Record {
  ReplicaId replica{};
  uint64_t id = 0;  // random
  Catalogue catalogue{};
  uint64_t promised = 0;
  uint64_t accepted_in = 0;
  std::optional<Catalogue> accepted{};
  bool operator==(const Record&) const = default;
};

}  // namespace caisson::catalogue
