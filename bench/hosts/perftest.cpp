// SPDX-License-Identifier: BSD-3-Clause
#include "bench/hosts/perftest.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdlib>
#include <memory>
#include <optional>
#include <vector>

#include "transport/verbs/patience.hpp"

namespace caisson::bench {

namespace {

using Json = nlohmann::ordered_json;
using std::chrono::seconds;

constexpr seconds kClientPatience{180};
// ib_write_lat makes fewer rounds where the measured bandwidth would make them take longer.
constexpr double kLatencySeconds = 5;
constexpr double kRoundsMin = 100;
constexpr double kRoundsMax = 2000;
constexpr int kAttempts = 4;
constexpr int kPerftestPatience = 14;  // the default of perftest
constexpr uint64_t kOrderShowsBytes = 65'536;
constexpr int kPort = 18'600;
constexpr double kBytesOfGbit = 1e9 / 8;

// If perftest could not measure its clock, it reports no figure, or the result of a division by
// zero.
bool measured(double value) { return std::isfinite(value) && value > 0; }

// The number after the last `option` among `words`.
std::optional<long> number_after(const std::vector<std::string>& words, std::string_view option) {
  std::optional<long> number;
  for (size_t i = 1; i < words.size(); ++i) {
    if (words[i - 1] == option) number = std::strtol(words[i].c_str(), nullptr, 10);
  }
  return number;
}

bool by_addresses(const BenchHost& one, const BenchHost& other) {
  return one.verbs.device.empty() && other.verbs.device.empty();
}

class PerftestPair {
 public:
  PerftestPair(const HostsFile& hosts, size_t to, std::string words,
               const std::filesystem::path& kept)
      : hosts_(hosts), to_(to), words_(std::move(words)), errors_(kept / "perftest.log") {}

  Result<void> start() {
    const std::string port = " -p " + std::to_string(kPort + static_cast<int>(to_));
    const std::string limit = "timeout " + std::to_string(kClientPatience.count()) + " ";
    auto server = RemoteCommand::start(
        hosts_, host(to_),
        limit + words_ + perftest_path(host(to_), host(0)) + port + " >/dev/null", errors_);
    if (!server) return tl::unexpected(server.error());
    server_ = std::make_unique<RemoteCommand>(std::move(*server));
    // The server may not listen yet, so the client tries repeatedly.
    const std::string report = hosts_.directory + "/caisson-perftest-" + std::to_string(to_);
    const std::string client =
        limit + words_ + perftest_path(host(0), host(to_)) + port +
        " --out_json --out_json_file=" + report + " " +
        shell_word(by_addresses(host(0), host(to_)) ? host(to_).verbs.address : host(to_).address);
    auto started = RemoteCommand::start(
        hosts_, host(0),
        "rm -f " + report + "; for i in $(seq 20); do sleep 2; if " + client + " >&2; then cat " +
            report + "; rm -f " + report + "; exit 0; fi; done; exit 1",
        errors_);
    if (!started) return tl::unexpected(started.error());
    client_ = std::make_unique<RemoteCommand>(std::move(*started));
    return {};
  }
  Result<std::string> report() {
    auto said = client_->wait(kClientPatience);
    (void)server_->wait(seconds(5));
    return said;
  }

 private:
  const BenchHost& host(size_t i) const { return hosts_.hosts[i]; }

  const HostsFile& hosts_;
  const size_t to_;
  const std::string words_;
  const std::filesystem::path errors_;
  std::unique_ptr<RemoteCommand> server_;
  std::unique_ptr<RemoteCommand> client_;
};

// On a slow network, perftest waits as long as the engine for an acknowledgement, rather than send
// everything again.
std::string patience_of(const HostsFile& hosts) {
  const int engine = transport::verbs::patience_of(hosts.round_trip_us * 1000).ack_timeout;
  return engine > kPerftestPatience ? " -u " + std::to_string(engine) : "";
}

// Measures all pairs at the same time. 0: one of them measured nothing.
Result<double> bandwidth_once(const HostsFile& hosts, uint32_t replicas, const std::string& size,
                              const std::filesystem::path& kept) {
  std::string words = "ib_write_bw -F --report_gbits" + patience_of(hosts) + size;
  for (const std::string& word : hosts.bandwidth) words += ' ' + shell_word(word);
  std::vector<std::unique_ptr<PerftestPair>> pairs;
  for (uint32_t i = 1; i < replicas; ++i) {
    pairs.push_back(std::make_unique<PerftestPair>(hosts, i, words, kept));
    if (const auto started = pairs.back()->start(); !started) {
      return tl::unexpected(started.error());
    }
  }
  double sum = 0;
  bool all = true;
  for (const auto& pair : pairs) {
    const auto report = pair->report();
    if (!report) return tl::unexpected(report.error());
    const auto rate = perftest_bytes_per_s(*report, hosts.bandwidth);
    if (!rate) return fail(Code::io, "ib_write_bw reports no BW_average: " + *report);
    sum += *rate;
    all = all && measured(*rate);
  }
  return all ? sum : 0;
}

Result<double> bandwidth(const HostsFile& hosts, uint32_t replicas, const std::string& size,
                         const std::filesystem::path& kept) {
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const auto found = bandwidth_once(hosts, replicas, size, kept);
    if (!found || *found > 0) return found;
  }
  return fail(
      Code::io,
      "ib_write_bw reported no bandwidth in " + std::to_string(kAttempts) +
          " attempts: if its clock fails, give it a duration (ib_write_bw = [\"-D\", \"8\"])");
}

// Null: it measured nothing.
Result<Json> latency_once(const HostsFile& hosts, const std::string& tool, const std::string& words,
                          const std::filesystem::path& kept) {
  PerftestPair pair(hosts, 1, tool + " -F" + patience_of(hosts) + words, kept);
  if (const auto started = pair.start(); !started) return tl::unexpected(started.error());
  const auto report = pair.report();
  if (!report) return tl::unexpected(report.error());
  Json found;
  for (const auto& [name, key] : {std::pair{"typical_ns", "t_typical"},
                                  {"min_ns", "t_min"},
                                  {"p99_ns", "percentile_99"},
                                  {"p999_ns", "percentile_99.9"}}) {
    const auto us = perftest_figure(*report, key);
    if (!us) return fail(Code::io, tool + " reports no " + key + ": " + *report);
    if (!measured(*us)) return Json();
    found[name] = *us * 1000;
  }
  return found;
}

Result<Json> latency(const HostsFile& hosts, const std::string& tool, const std::string& words,
                     const std::filesystem::path& kept) {
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const auto found = latency_once(hosts, tool, words, kept);
    if (!found || !found->is_null()) return found;
  }
  return fail(Code::io,
              tool + " reported no latency in " + std::to_string(kAttempts) + " attempts");
}

}  // namespace

std::string perftest_path(const BenchHost& host, const BenchHost& other) {
  const VerbsOptions& verbs = host.verbs;
  const bool managed = by_addresses(host, other);
  std::string words = managed ? " -R" : "";
  if (verbs.traffic_class != 0)
    words += (managed ? " --tos=" : " --tclass=") + std::to_string(verbs.traffic_class);
  if (verbs.service_level != 0) words += " -S " + std::to_string(verbs.service_level);
  if (!verbs.device.empty())
    words += " -d " + shell_word(verbs.device) + " -i " + std::to_string(verbs.port);
  if (!managed && verbs.gid_index >= 0) words += " -x " + std::to_string(verbs.gid_index);
  return words;
}

std::optional<double> perftest_figure(const std::string& report, const std::string& name) {
  for (size_t at = report.rfind(name); at != std::string::npos;) {
    const size_t quote = report[at + name.size()] == '"' ? 1 : 0;
    const size_t colon = at + name.size() + quote;
    const bool whole = at == 0 || report[at - 1] == (quote != 0 ? '"' : '\n') ||
                       (quote == 0 && report[at - 1] == ' ');
    if (whole && report[colon] == ':') {
      const char* const text = report.c_str() + colon + 1;
      char* end = nullptr;
      const double value = std::strtod(text, &end);
      return end == text ? std::nullopt : std::optional<double>(value);
    }
    if (at == 0) break;
    at = report.rfind(name, at - 1);
  }
  return std::nullopt;
}

// With a duration, perftest counts the writes between two alarms of the kernel. They lie a margin
// after the start and before the end, which is a quarter of the duration in whole seconds.
std::optional<double> perftest_bytes_per_s(const std::string& report,
                                           const std::vector<std::string>& words) {
  const auto gbit = perftest_figure(report, "BW_average");
  if (!gbit) return std::nullopt;
  if (measured(*gbit)) return *gbit * kBytesOfGbit;
  const long duration_s = number_after(words, "-D").value_or(0);
  const long counted_s = duration_s - 2 * number_after(words, "-f").value_or(duration_s / 4);
  if (counted_s <= 0) return 0;
  return perftest_figure(report, "n_iterations").value_or(0) *
         perftest_figure(report, "MsgSize").value_or(0) / static_cast<double>(counted_s);
}

Json run_perftest(const HostsFile& hosts, uint32_t replicas, uint64_t bytes,
                  const std::filesystem::path& kept) {
  Json result{{"replicas", replicas}, {"bytes", bytes}};
  if (hosts.fabric != FabricKind::verbs) {
    result["why_not"] = "these hosts use shared memory, not RDMA";
    return result;
  }
  const std::string size = " -s " + std::to_string(bytes);
  const auto bw = bandwidth(hosts, replicas, size, kept);
  if (!bw) {
    result["why_not"] = bw.error().message;
    return result;
  }
  result["bw_bytes_per_s"] = *bw;
  const double rounds_per_s = *bw / (replicas - 1) / static_cast<double>(2 * bytes);
  const auto rounds =
      std::lround(std::clamp(kLatencySeconds * rounds_per_s, kRoundsMin, kRoundsMax));
  for (const auto& [key, tool] : {std::pair{"lat", "ib_write_lat"}, {"read_lat", "ib_read_lat"}}) {
    const auto lat = latency(hosts, tool, " -n " + std::to_string(rounds) + size, kept);
    if (!lat) {
      result["why_not"] = lat.error().message;
      return result;
    }
    result[key] = *lat;
  }
  // perftest relaxes the order of PCIe, which the rings do not. Only large writes show that.
  if (bytes >= kOrderShowsBytes) {
    const auto strict = bandwidth(hosts, replicas, size + " --disable_pcie_relaxed", kept);
    result[strict ? "strict_bw_bytes_per_s" : "why_not"] =
        strict ? Json(*strict) : Json(strict.error().message);
  }
  return result;
}

}  // namespace caisson::bench
