// SPDX-License-Identifier: BSD-3-Clause
#include "bench/leadership/revoke_run.hpp"

#include <utility>

#include "base/parts.hpp"

#ifndef CAISSON_WITHOUT_RDMA
#include "bench/verbs/revocation_trial.hpp"
#endif

namespace caisson::bench {

#ifdef CAISSON_WITHOUT_RDMA
Result<Json> run_revoke(const RevokeRunOptions& /*options*/, const ShowProgress& /*progress*/) {
  return tl::unexpected(lacks_rdma());
}
#else
namespace {

using transport::verbs::RevocationTrial;
using transport::verbs::RevocationWay;

Result<Json> measure(RevocationTrial& trial, RevocationWay way, uint32_t rounds,
                     const ShowProgress& progress) {
  const std::string named(name(way));
  std::vector<uint64_t> grants, revocations;
  for (uint32_t round = 0; round < rounds; ++round) {
    const auto times = trial.run(way);
    if (!times && times.error().code == Code::unsupported)
      return Json{{"way", named}, {"offered", false}, {"why_not", times.error().message}};
    if (!times) return tl::unexpected(times.error());
    grants.push_back(times->grant_ns);
    revocations.push_back(times->revoke_ns);
    progress(named + ": " + std::to_string(round + 1) + " of " + std::to_string(rounds));
  }
  return Json{{"way", named},
              {"offered", true},
              {"grant", latency_json(percentiles_of(std::move(grants)))},
              {"revoke", latency_json(percentiles_of(std::move(revocations)))}};
}

}  // namespace

Result<Json> run_revoke(const RevokeRunOptions& options, const ShowProgress& progress) {
  transport::verbs::DeviceOptions wanted;
  wanted.address = options.address;
  wanted.name = options.device;
  auto device = transport::verbs::Device::open(wanted);
  if (!device) return tl::unexpected(device.error());
  Json result{{"ok", true},
              {"adapter", (*device)->name()},
              {"region_bytes", options.region_bytes},
              {"rounds", options.rounds}};
  auto trial = RevocationTrial::open(std::move(*device), options.region_bytes);
  if (!trial) return tl::unexpected(trial.error());
  for (const RevocationWay way : transport::verbs::kRevocationWays) {
    auto measured = measure(**trial, way, options.rounds, progress);
    if (!measured) return tl::unexpected(measured.error());
    result["ways"].push_back(std::move(*measured));
  }
  return result;
}
#endif

std::string revoke_text(const Json& result) {
  std::string text = filled(result, "adapter {adapter}, region {region_bytes}, {rounds} rounds\n") +
                     text_table(result.at("ways"), {{"", "{way}", true},
                                                    {"revoke p50", "{revoke.p50_ns}"},
                                                    {"p99", "{revoke.p99_ns}"},
                                                    {"max", "{revoke.max_ns}"},
                                                    {"grant p50", "{grant.p50_ns}"},
                                                    {"p99", "{grant.p99_ns}"},
                                                    {"max", "{grant.max_ns}"}});
  for (const Json& way : result.at("ways")) {
    if (way.contains("why_not")) text += filled(way, "  {way}: {why_not}\n");
  }
  return text;
}

}  // namespace caisson::bench
