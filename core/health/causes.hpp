// SPDX-License-Identifier: BSD-3-Clause
// The causes of trouble (R64). Their names are released words of the status and of the metrics.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "caisson/health.hpp"

namespace caisson::health {

using monitoring::Health;
using monitoring::LogHealth;
using monitoring::Trouble;

struct Cause {
  std::string_view name;
  std::string_view runbook;  // the anchor of its case in docs/operate/runbook.md
  enum class Kind : uint8_t {
    seen_by_peers,
    own,    // only the node that has the trouble can find it
    grave,  // also own: the replica takes part in nothing, and this does not pass by itself
  };
  Kind kind = Kind::seen_by_peers;
};

// Of a log.
inline constexpr Cause kNoLeader{"no_leader", "a-log-has-no-leader"};
inline constexpr Cause kNoCommit{"no_commit", "a-log-commits-nothing"};
inline constexpr Cause kRingFull{"ring_full", "the-ring-is-full"};
inline constexpr Cause kTwoLeaders{"two_leaders", "the-old-primary-returns"};
inline constexpr Cause kFoundedTwice{"founded_twice", "a-log-was-founded-twice"};
inline constexpr Cause kRetentionDiffers{"retention_differs", "an-archive-has-trouble"};
inline constexpr Cause kFewVoters{"few_voters", "a-log-has-too-few-voters", Cause::Kind::own};
// Of the ways between nodes.
inline constexpr Cause kSilent{"silent", "a-replica-does-not-answer"};
inline constexpr Cause kCutOff{"cut_off", "a-network-fails"};
inline constexpr Cause kControlLink{"control_link", "a-network-fails"};
inline constexpr Cause kDataPath{"data_path", "a-network-fails"};
inline constexpr Cause kSmallMtu{"small_mtu", "a-network-fails"};
inline constexpr Cause kSettingsDiffer{"settings_differ", "the-settings-of-nodes-differ"};
inline constexpr Cause kDuplicateIdentity{"duplicate_identity", "two-nodes-have-one-identity"};
inline constexpr Cause kDuplicateAddress{"duplicate_address", "two-nodes-have-one-identity"};
// Of a node.
inline constexpr Cause kAdapter{"adapter", "a-network-fails", Cause::Kind::own};
inline constexpr Cause kCertificate{"certificate", "certificates-end", Cause::Kind::own};
inline constexpr Cause kClientsFull{"clients_full", "a-node-takes-no-more-clients",
                                    Cause::Kind::own};
inline constexpr Cause kCatalogue{"catalogue", "the-catalogue-has-trouble", Cause::Kind::own};
// Of a member, as its leader sees it.
inline constexpr Cause kBehind{"behind", "a-replica-is-behind"};
inline constexpr Cause kAway{"away", "a-replica-is-behind"};
inline constexpr Cause kSlow{"slow", "a-replica-is-slow"};
inline constexpr Cause kDemoted{"demoted", "a-replica-is-slow"};
inline constexpr Cause kStandbyAtBound{"standby_at_bound", "a-standby-stops-the-appends"};
inline constexpr Cause kNotAdmitted{"not_admitted", "a-replica-has-lost-its-region",
                                    Cause::Kind::grave};
// Of a replica, as it sees itself.
inline constexpr Cause kDisk{"disk", "a-disk-has-failed", Cause::Kind::grave};
inline constexpr Cause kPoisoned{"poisoned", "a-replica-is-poisoned", Cause::Kind::grave};
inline constexpr Cause kDeleted{"deleted", "a-regions-file-is-deleted-while-its-replica-runs",
                                Cause::Kind::grave};
inline constexpr Cause kAmnesia{"amnesia", "a-replicas-data-were-put-back-from-an-older-copy",
                                Cause::Kind::grave};
inline constexpr Cause kDiverged{"diverged", "acknowledged-entries-are-on-one-replica-only",
                                 Cause::Kind::grave};
inline constexpr Cause kGivenUp{"given_up", "the-old-primary-returns", Cause::Kind::grave};
inline constexpr Cause kSalvageFull{"salvage_full", "orphans", Cause::Kind::grave};
inline constexpr Cause kDamaged{"damaged", "a-replica-is-damaged", Cause::Kind::own};
inline constexpr Cause kStuck{"stuck", "a-network-fails", Cause::Kind::own};
inline constexpr Cause kCorrupt{"corrupt", "entries-are-corrupt", Cause::Kind::own};
inline constexpr Cause kArchive{"archive", "an-archive-has-trouble", Cause::Kind::own};
inline constexpr Cause kFetching{"fetching", "an-archive-has-trouble", Cause::Kind::own};
inline constexpr Cause kState{"state", "a-replica-is-behind", Cause::Kind::own};
inline constexpr Cause kApply{"apply", "an-application-has-trouble", Cause::Kind::own};
inline constexpr Cause kSnapshot{"snapshot", "an-application-has-trouble", Cause::Kind::own};
inline constexpr Cause kArchiveSpace{"archive_space", "an-archive-has-trouble", Cause::Kind::own};
inline constexpr Cause kRetention{"retention", "an-archive-has-trouble", Cause::Kind::own};

// clang-format off
inline constexpr std::array kCauses{
    kNoLeader,       kNoCommit,          kRingFull,         kSilent,
    kCutOff,         kControlLink,       kDataPath,         kSmallMtu,
    kSettingsDiffer, kDuplicateIdentity, kDuplicateAddress, kAdapter,
    kCertificate,    kClientsFull,       kBehind,           kAway,
    kSlow,           kDemoted,           kStandbyAtBound,   kNotAdmitted,
    kDisk,           kPoisoned,          kDeleted,          kAmnesia,
    kDiverged,       kSalvageFull,       kDamaged,          kStuck,
    kCorrupt,        kArchive,           kArchiveSpace,     kRetention,
    kGivenUp,        kTwoLeaders,        kRetentionDiffers, kFetching,
    kState,          kCatalogue,         kApply,            kSnapshot,
    kFoundedTwice,   kFewVoters};
// clang-format on

inline bool has_cause(const Trouble& trouble, const Cause& cause) {
  return trouble.cause == cause.name;
}

inline Cause::Kind kind_of(const Trouble& trouble) {
  for (const Cause& cause : kCauses) {
    if (has_cause(trouble, cause)) return cause.kind;
  }
  return Cause::Kind::seen_by_peers;
}
inline bool is_own(const Trouble& trouble) { return kind_of(trouble) >= Cause::Kind::own; }
inline bool is_grave(const Trouble& trouble) { return kind_of(trouble) == Cause::Kind::grave; }

// The replica neither votes nor takes entries.
inline bool withdraws(const Trouble& trouble) {
  return is_grave(trouble) || has_cause(trouble, kDamaged) || has_cause(trouble, kStuck);
}
// The replica works, but the log cannot rest on its copy (R68).
inline bool spoils_the_copy(const Trouble& trouble) {
  return has_cause(trouble, kFetching) || has_cause(trouble, kArchive) ||
         has_cause(trouble, kCorrupt) || has_cause(trouble, kState) || has_cause(trouble, kApply) ||
         has_cause(trouble, kSnapshot);
}

// One line for people.
inline std::string text_of(const Trouble& trouble) {
  return (trouble.log.empty() ? "" : "log " + trouble.log + ": ") + trouble.what +
         (trouble.cure.empty() ? "" : ": ") + trouble.cure;
}

}  // namespace caisson::health
