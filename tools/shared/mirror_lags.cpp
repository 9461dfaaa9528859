// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/mirror_lags.hpp"

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <tuple>

#include "base/text.hpp"

namespace caisson::tools {

namespace {

// A report comes each second, and takes up to a third of a second for each mirror on its way.
constexpr uint64_t kOldReportMs = 3'000;

}  // namespace

std::vector<monitoring::MirrorLag> mirrors_of(const std::vector<ReplicaReport>& reports,
                                              const std::string& log) {
  std::vector<monitoring::MirrorLag> all;
  for (const ReplicaReport& report : reports) {
    if (const LogStatus* const status = report.log(log))
      all.insert(all.end(), status->mirrors.begin(), status->mirrors.end());
  }
  std::ranges::sort(all, {}, [](const auto& one) { return std::tie(one.name, one.unheard_ms); });
  const auto same = [](const auto& one, const auto& other) { return one.name == other.name; };
  all.erase(std::unique(all.begin(), all.end(), same), all.end());
  return all;
}

Json lags_object(std::span<const monitoring::MirrorLag> mirrors) {
  Json rows = Json::array();
  for (const monitoring::MirrorLag& mirror : mirrors) {
    rows.push_back({{"name", mirror.name},
                    {"source", mirror.source},
                    {"through", mirror.through.value},
                    {"behind_entries", mirror.behind_entries},
                    {"behind_bytes", mirror.behind_bytes},
                    {"unheard_ms", mirror.unheard_ms}});
  }
  return rows;
}

void print_lags(std::span<const monitoring::MirrorLag> mirrors) {
  for (const monitoring::MirrorLag& mirror : mirrors) {
    const std::string age = mirror.unheard_ms < kOldReportMs
                                ? ""
                                : formatted("; so it said {} s ago", mirror.unheard_ms / 1000);
    std::printf(
        "  mirror %s copies from %s: through %" PRIu64 ", lacks %" PRIu64 " entries (%s)%s\n",
        mirror.name.c_str(), mirror.source.c_str(), mirror.through.value, mirror.behind_entries,
        human_bytes(static_cast<double>(mirror.behind_bytes)).c_str(), age.c_str());
  }
}

}  // namespace caisson::tools
