// SPDX-License-Identifier: BSD-3-Clause
#include "core/metrics/mirror_families.hpp"

#include <optional>

namespace caisson::metrics {

namespace {

using monitoring::MirroredLogStatus;
using monitoring::MirrorLag;

constexpr char kLagEntriesHelp[] = "The committed entries that a mirror lacks.";
constexpr char kLagBytesHelp[] = "The bytes of these entries.";

void begin_family(Exposition& out, std::string_view name, std::string_view help) {
  out.family(name, name.ends_with("_total") ? "counter" : "gauge", help);
}

}  // namespace

void write_lags(Exposition& out, std::span<const MirrorsOfLog> logs) {
  const auto of_mirrors = [&](std::string_view name, std::string_view help, auto value) {
    begin_family(out, name, help);
    for (const MirrorsOfLog& each : logs) {
      for (const MirrorLag& mirror : each.mirrors)
        out.add({{"log", each.log}, {"mirror", mirror.name}}, value(mirror));
    }
  };
  of_mirrors("caisson_mirror_lag_entries", kLagEntriesHelp,
             [](const MirrorLag& mirror) { return mirror.behind_entries; });
  of_mirrors("caisson_mirror_lag_bytes", kLagBytesHelp,
             [](const MirrorLag& mirror) { return mirror.behind_bytes; });
  of_mirrors("caisson_mirror_report_age_seconds", "The time since a mirror has reported that lag.",
             [](const MirrorLag& mirror) { return Value::seconds_of_ms(mirror.unheard_ms); });
}

std::string text_of(const monitoring::MirrorStatus& status) {
  Exposition out({{"cluster_id", status.cluster}, {"mirror", status.mirror}});
  const auto of_logs = [&](std::string_view name, std::string_view help, auto value) {
    begin_family(out, name, help);
    for (const MirroredLogStatus& log : status.logs) {
      if (const std::optional<uint64_t> known = value(log)) out.add({{"log", log.name}}, *known);
    }
  };
  begin_family(out, "caisson_mirror_build_info", "Always 1. A label names the release.");
  out.add({{"version", status.version}}, 1);
  begin_family(out, "caisson_mirror_certificate_remaining_seconds",
               "The time until the certificate of the mirror or of its authority ends.");
  if (status.certificates && status.certificates->left_s) out.add({}, *status.certificates->left_s);
  of_logs("caisson_mirror_following", "1: it copies from a source that hears of a leader.",
          [](const auto& log) { return uint64_t{log.state == "following"}; });
  of_logs("caisson_mirror_fault", "1: the mirror or its archive needs an operator.",
          [](const auto& log) {
            return uint64_t{!log.fault.empty() || (log.archive && !log.archive->fault.empty())};
          });
  of_logs("caisson_mirror_lag_entries", kLagEntriesHelp,
          [](const auto& log) { return log.behind_entries; });
  of_logs("caisson_mirror_lag_bytes", kLagBytesHelp,
          [](const auto& log) { return log.behind_bytes; });
  of_logs("caisson_mirror_depth", "The hops from a member to this mirror.",
          [](const auto& log) { return log.depth; });
  of_logs("caisson_mirror_copied_bytes_total", "The bytes of the entries that it has copied.",
          [](const auto& log) { return log.copied_bytes; });
  of_logs("caisson_mirror_source_changes_total", "How often it has gone to a source again.",
          [](const auto& log) { return log.source_changes; });
  of_logs("caisson_mirror_skipped_entries_total", "The entries that no source had any more.",
          [](const auto& log) { return log.skipped_entries; });
  of_logs("caisson_mirror_archive_size_bytes", "The size of the segments of its archive.",
          [](const auto& log) {
            return log.archive ? std::optional(log.archive->bytes) : std::nullopt;
          });
  of_logs("caisson_mirror_archive_free_bytes", "The room on the disk of its archive.",
          [](const auto& log) { return log.archive ? log.archive->free_bytes : std::nullopt; });
  return out.take();
}

}  // namespace caisson::metrics
