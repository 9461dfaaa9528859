// SPDX-License-Identifier: BSD-3-Clause
// The state of a mirror, for people and monitors. docs/reference/status.md explains each field.
#pragma once

#include "caisson/status.hpp"

namespace caisson::monitoring {

// A node or a mirror from which a mirror may copy.
struct SourceStatus {
  std::string address;
  bool followed = false;
  std::string problem;
};

// One log of a mirror.
struct MirroredLogStatus {
  std::string name;
  uint64_t id = 0;
  std::string state;
  std::string fault;
  Position trimmed;
  Position through;
  std::optional<uint64_t> behind_entries;
  std::optional<uint64_t> behind_bytes;
  std::optional<uint64_t> depth;
  std::string copies_by;
  std::string verbs_problem;
  uint64_t ring_bytes = 0;
  uint64_t copied_bytes = 0;
  uint64_t source_changes = 0;
  uint64_t skipped_entries = 0;
  std::vector<SourceStatus> sources;
  std::vector<ReaderStatus> readers;
  std::vector<MirrorLag> mirrors;
  std::optional<ArchiveStatus> archive;
  std::optional<RetentionStatus> retention;
};

struct MirrorStatus {
  std::string version;
  std::string cluster;
  std::string mirror;
  uint16_t port = 0;
  std::optional<CertificateStatus> certificates;
  std::vector<MirroredLogStatus> logs;
};

}  // namespace caisson::monitoring
