// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/catalogue/objections.hpp"

#include <unistd.h>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/archive/archive_place.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/catalogue/log_files.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/files/memory_limit.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "core/links/open_files.hpp"
#include "transport/fabric_traits.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kBesideARegionBytes = 4 * config::kMiB;
constexpr uint64_t kFilesBesideALog = 32;

// The rules about founders do not apply, because the logs have views.
Result<void> expect_valid(EngineOptions options, LogOptions log) {
  for (PeerOptions& peer : options.peers) peer.spare = peer.id != options.replica;
  log.quorum = Quorums::majority;
  log.commit_quorum = 0;
  options.logs = {std::move(log)};
  const auto found = config::find_violation(options);
  if (!found) return {};
  return fail(found->code, found->key.substr(found->key.find('.') + 1) + ": " + found->sentence);
}

Result<void> expect_room(EngineOptions options, const LogTable& logs, const LogOptions& log) {
  std::error_code unknown;
  const uint64_t free_bytes = std::filesystem::space(options.directory, unknown).available;
  const uint64_t needed_bytes =
      log.ring_bytes + config::salvage_bytes_of(log) + kBesideARegionBytes;
  if (log.device.empty() && free_bytes < needed_bytes) {
    return fail(Code::no_space, formatted("log '{}' needs {} in {}, and {} MiB are free: choose a "
                                          "smaller ring, or free some space",
                                          log.name, config::bytes_text(needed_bytes),
                                          options.directory, free_bytes / config::kMiB));
  }
  options.logs = {log};
  uint64_t rings_bytes = log.ring_bytes;
  for (const SharedLog& each : logs.all())
    rings_bytes += options.logs.emplace_back(each->log.options()).ring_bytes;
  const auto memory_bytes =
      static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  if (options.persistence == PersistenceMode::disk && rings_bytes >= memory_bytes) {
    return fail(
        Code::no_space,
        formatted(
            "its rings would need {} of memory, and its machine has {} MiB: choose a smaller ring",
            config::bytes_text(rings_bytes), memory_bytes / config::kMiB));
  }
  if (links::open_files().left < kFilesBesideALog)
    return fail(Code::too_large,
                formatted("it can open too few further files: {}", links::kOpenFilesCure));
  return expect_rings_to_fit(options);
}

class Objections {
 public:
  Objections(const EngineOptions& file, const LogTable& logs, const catalogue::Catalogue& next,
             bool reopens)
      : file_(file), logs_(logs), next_(next), reopens_(reopens), options_(file) {
    options_.peers = peers_of(file, next);
  }

  Result<void> to_nodes(const catalogue::Catalogue& now) const {
    if (transport::traits_of(file_.fabric).shared_memory &&
        !(next_.all_nodes() - now.all_nodes()).empty())
      return fail(Code::unsupported,
                  "nodes on shared memory cannot be added: admit a spare instead");
    const ReplicaSet leaving = now.all_nodes() - next_.all_nodes();
    for (const SharedLog& each : logs_.all()) {
      if (leaving.empty() || each->log.leading() == Term{} ||
          (each->log.published().membership.members() & leaving).empty())
        continue;
      return fail(
          Code::held,
          formatted("{} is a member of log '{}': remove it there first (caisson member remove)",
                    catalogue::text_of(leaving), each->log.name()));
    }
    LogOptions any;
    any.name = "any";
    any.id = 1;
    return expect_valid(options_, any);
  }

  // A leader also knows the retention of voters that do not run.
  Result<void> to_adoption() const {
    for (const SharedLog& each : logs_.all()) {
      const LogOptions& own = each->log.options();
      const auto& archivist = each->log.parts().archivist;
      if (each->log.leading() == Term{} || archivist == nullptr ||
          archivist->kept() == log::RetentionLimits{own.retention_bytes, own.retention_age_ms})
        continue;
      return fail(Code::invalid, formatted("a voter of log '{}' has had another retention in its "
                                           "file: make them equal, and restart that node",
                                           own.name));
    }
    return {};
  }

  Result<void> to_new_log(const catalogue::Log& log) const {
    LogOptions own = options_of(file_, log);
    return LogFiles(file_, next_, 0)
        .free_device(log.name)
        .and_then([&](const std::string& device) {
          own.device = device;
          return expect_valid(options_, own);
        })
        .and_then([&] { return expect_archive_to_last(options_, own); })
        .and_then([&] { return expect_room(options_, logs_, own); });
  }

  Result<void> to_change(const catalogue::Log& before, const catalogue::Log& log) const {
    LogOptions own = options_of(file_, log);
    if (auto valid = expect_valid(options_, own); !valid) return valid;
    const bool grows = log.next_ring_bytes > before.next_ring_bytes;
    const SharedLog open = logs_.find(log.id);
    const bool retains = own.retention_bytes != 0 || own.retention_age_ms != 0;
    const Archivist* const archivist =
        open != nullptr ? open->log.parts().archivist.get() : nullptr;
    const bool owned = open != nullptr && refuses_retention(open->log.published().membership.owner);
    if (retains && !grows &&
        (owned || (archivist != nullptr && archivist->catalog().holds_state()))) {
      return fail(Code::invalid, formatted("log '{}' belongs to a recipe or to RocksDB, which "
                                           "trims it by itself: give it no retention",
                                           log.name));
    }
    if (open != nullptr && open->lent.load() && !reopens_ &&
        (grows || (retains && open->log.parts().archivist == nullptr))) {
      return fail(Code::busy,
                  formatted("its application has log '{}' open, and would have to open it again: "
                            "confirm that with --reopen, or reopen in a program",
                            log.name));
    }
    if (!grows) return {};
    if (!own.device.empty())
      return fail(Code::unsupported, "a ring on a devdax device cannot grow: restore a backup");
    own.ring_bytes = log.next_ring_bytes;
    return expect_room(options_, logs_, own);
  }

 private:
  const EngineOptions& file_;
  const LogTable& logs_;
  const catalogue::Catalogue& next_;
  const bool reopens_;
  EngineOptions options_;
};

}  // namespace

Result<void> expect_feasible(const EngineOptions& file, const LogTable& logs,
                             const catalogue::Catalogue& now, const catalogue::Catalogue& next,
                             bool reopens) {
  const Objections objections(file, logs, next, reopens);
  Result<void> fine = now.version == 0 ? objections.to_adoption() : Result<void>();
  if (fine && now.nodes != next.nodes) fine = objections.to_nodes(now);
  for (const catalogue::Log& log : next.logs) {
    if (!fine || log.phase == LogPhase::removed || !log.lives_on(file.replica)) continue;
    const catalogue::Log* const before = now.log(log.id);
    if (before == nullptr || !before->lives_on(file.replica)) {
      fine = objections.to_new_log(log);
    } else if (before->settings != log.settings || before->next_ring_bytes != log.next_ring_bytes) {
      fine = objections.to_change(*before, log);
    }
  }
  return fine;
}

}  // namespace caisson::engine
