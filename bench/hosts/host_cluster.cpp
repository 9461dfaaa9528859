// SPDX-License-Identifier: BSD-3-Clause
#include "bench/hosts/host_cluster.hpp"

#include <algorithm>
#include <set>
#include <sstream>
#include <thread>

#include "base/chance.hpp"
#include "base/text.hpp"
#include "bench/agents/adapter_facts.hpp"
#include "core/config/config.hpp"
#include "tools/shared/bench_program.hpp"
#include "tools/shared/encoding.hpp"

namespace caisson::bench {

namespace {

namespace fs = std::filesystem;
using Json = HostCluster::Json;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kShort{60};
constexpr seconds kReady{180};
constexpr seconds kStop{30};
constexpr milliseconds kNodeLook{500};
// Long, because the leader does not poll its engine during a slice of the bare loop, and must not
// lose its term.
constexpr uint64_t kSuspectAfterUs = 5'000'000;
constexpr uint32_t kPortsOfAHost = 2;  // one for the engine's links, one for the leader's questions

// Fits the cures of a node to the user of a benchmark, who writes no node's files.
std::string with_cure_for_hosts(std::string text) {
  constexpr std::string_view kLastFile = "cluster.json";
  const size_t from = text.find("node.listen_port"), to = text.find(kLastFile, from);
  if (to != std::string::npos)
    text.replace(from, to + kLastFile.size() - from, "the key port of a file of hosts");
  if (text.ends_with("wipe the device yourself if the region is not needed"))
    text += " (daxio -z -o DEVICE). A benchmark whose host has died leaves one";
  return text;
}

std::string random_hex() {
  config::ClusterUuid bytes{};
  (void)random_bytes(std::as_writable_bytes(std::span(bytes)));
  return config::to_hex(bytes);
}

}  // namespace

EngineOptions limits_of(const HostsFile& hosts) {
  EngineOptions node;
  node.persistence = hosts.persistence;
  node.choose_fabric(hosts.fabric);
  const uint64_t usual_us = node.round_trip_us;
  node.round_trip_us = std::max(usual_us, hosts.round_trip_us);
  for (uint64_t* const us : {&node.suspect_after_us, &node.link_hint_us})
    *us = std::min(*us * node.round_trip_us / usual_us, config::kSuspectUsMax);
  return node;
}

HostCluster::HostCluster(const HostsFile& hosts, HostPlan plan)
    : hosts_(hosts),
      plan_(std::move(plan)),
      local_(fs::temp_directory_path(), "caisson-bench-cluster"),
      secret_(random_hex()),
      name_("caisson-bench-" + random_hex().substr(0, 12)) {}

// If a host does not answer, a directory is left behind whose name is never used again.
HostCluster::~HostCluster() {
  std::set<uint32_t> silent;  // asked only once
  const auto stop = [&](uint32_t i, const char* name) {
    if (!silent.contains(i) &&
        !run(i, formatted("kill -TERM $(cat {}/{}.pid) 2>/dev/null; true", home(i), name)))
      silent.insert(i);
  };
  if (task_may_run_) stop(0, "task");
  for (const auto& [i, server] : servers_) stop(i, "server");
  for (auto& [i, server] : servers_) {
    // It may have started after the first signal.
    if (!silent.contains(i) && !server.wait(kStop)) stop(i, "server");
  }
  servers_.clear();
  for (uint32_t i = 0; i < sent_; ++i) {
    if (silent.contains(i)) continue;
    const auto log = run(i, formatted("tail -c 500000 {0}/log 2>/dev/null; rm -rf {0}", home(i)));
    if (log && !log->empty())
      (void)tools::write_text(plan_.kept / formatted("node-{}.log", i + 1), *log);
  }
}

Result<void> HostCluster::prepare() {
  if (const auto made = local_.make(); !made) return made;
  if (const auto made = tools::make_directories(plan_.kept); !made) return made;
  const auto uuid = config::parse_cluster_uuid(random_hex());
  if (!uuid) return tl::unexpected(uuid.error());
  uuid_ = *uuid;
  if (const auto made = links::make_authority(uuid_, authority()); !made) return made;
  for (uint32_t i = 0; i < plan_.replicas; ++i) {
    if (const auto sent = send(i); !sent) return sent;
  }
  for (uint32_t i = 0; i < plan_.replicas && hosts_.fabric == FabricKind::verbs; ++i) {
    const auto findings = examine(i);
    if (!findings) return tl::unexpected(findings.error());
    const auto facts = run_task(i, {{"role", "facts"}});
    if (!facts) return tl::unexpected(facts.error());
    examined_.push_back({{"findings", *findings}, {"adapter", *facts}});
  }
  return {};
}

// The findings of `caisson doctor`, under the limits that the launcher gives its commands.
Result<Json> HostCluster::examine(uint32_t i) {
  const auto said = run_on(
      hosts_, host(i),
      "cd " + home(i) + " && " + shell_word(hosts_.program) + " doctor --config node.toml --json",
      kReady, errors(i));
  if (!said) {
    const bool missing = said.error().message.contains("exit code 127");
    return fail(
        said.error().code,
        said.error().message +
            (missing ? "Install caisson there, or name it by the key program of a file of hosts"
                     : ""));
  }
  Json findings = Json::parse(*said).at("findings");
  for (const Json& one : findings) {
    if (one.at("level") != "warn" || !one.value("subject", "").ends_with(" of this node")) continue;
    return fail(Code::unsupported, host(i).name + ": " + one.value("subject", "") + ": " +
                                       one.value("found", "") + ": " + one.value("cure", ""));
  }
  return findings;
}

Result<void> HostCluster::describe(Json& hosts) {
  for (uint32_t i = 0; i < examined_.size(); ++i) {
    const auto facts = run_task(i, {{"role", "facts"}});
    if (!facts) return tl::unexpected(facts.error());
    hosts[i]["findings"] = examined_[i]["findings"];
    hosts[i]["adapter"] = agents::facts_since(examined_[i]["adapter"], *facts);
  }
  return {};
}

Result<void> HostCluster::start_from(uint32_t first, std::string_view command,
                                     const std::function<std::string(uint32_t)>& options) {
  for (uint32_t i = first; i < plan_.replicas; ++i) {
    auto started =
        RemoteCommand::start(hosts_, host(i),
                             formatted("{} --port {} {} >said", program(i, command, "server"),
                                       bench_port(i), options(i)),
                             errors(i));
    if (!started) return tl::unexpected(started.error());
    servers_.emplace(i, std::move(*started));
  }
  for (uint32_t i = first; i < plan_.replicas; ++i) {
    if (const auto ready = await_ready(i); !ready) return ready;
  }
  return {};
}

Result<void> HostCluster::start_followers() {
  return start_from(1, tools::kBenchFollowCommand, [&](uint32_t i) {
    return "--scratch " + (host(i).scratch_device.empty()
                               ? "scratch"
                               : host(i).scratch_device + " --scratch-device");
  });
}

Result<void> HostCluster::start_agents(std::string_view role) {
  return start_from(0, tools::kBenchAgentCommand, [&](uint32_t) {
    return "--task " + shell_word(Json{{"role", role}}.dump());
  });
}

Result<std::string> HostCluster::run(uint32_t i, const std::string& command) const {
  return run_on(hosts_, host(i), command, kShort, errors(i));
}

Result<std::string> HostCluster::run_program(uint32_t i, std::string_view command,
                                             const std::string& options) {
  if (interruption_waits()) return fail(Code::closed, "interrupted");
  auto said = run_on(hosts_, host(i), program(i, command, "task") + " " + options,
                     kReady + plan_.patience + kShort, errors(i));
  if (said) return said;
  task_may_run_ = i == 0;
  return tl::unexpected(explained(said.error(), i));
}

Result<Json> HostCluster::run_task(uint32_t i, const Json& task) {
  return run_program(i, tools::kBenchAgentCommand, "--task " + shell_word(task.dump()))
      .map([](const std::string& said) { return Json::parse(with_cure_for_hosts(said)); });
}

Result<Json> HostCluster::conduct(Json task) {
  task["role"] = "conductor";
  for (uint32_t i = 0; i < plan_.replicas; ++i)
    task["agents"].push_back({host(i).name, host(i).address, bench_port(i)});
  return run_task(0, task);
}

Result<std::vector<Json>> HostCluster::lead(const std::string& options) {
  Json followers = Json::array();
  for (uint32_t i = 1; i < plan_.replicas; ++i)
    followers.push_back({host(i).address, bench_port(i)});
  const auto said =
      run_program(0, tools::kBenchLeadCommand,
                  options + " --samples . --followers " + shell_word(followers.dump()));
  if (!said) return tl::unexpected(said.error());
  const auto kept = tools::write_text(plan_.kept / "leader.jsonl", *said);
  if (!kept) return tl::unexpected(kept.error());
  std::vector<Json> lines;
  std::istringstream text(*said);
  for (std::string line; std::getline(text, line);) {
    Json each = Json::parse(line, nullptr, false);
    if (each.is_object()) lines.push_back(std::move(each));
  }
  return lines;
}

Result<void> HostCluster::fetch(const std::string& file) {
  return run(0, "base64 -w 0 " + home(0) + "/" + file)
      .and_then([](const std::string& text) { return tools::from_base64(text); })
      .and_then([&](const auto& bytes) {
        return tools::write_text(plan_.kept / file,
                                 {reinterpret_cast<const char*>(bytes.data()), bytes.size()});
      });
}

std::string HostCluster::home(uint32_t i) const {
  return hosts_.directory + "/" + name_ + "-" + std::to_string(i + 1);
}

// All hosts may be the same machine, so each has ports of its own.
uint16_t HostCluster::link_port(uint32_t i) const {
  return static_cast<uint16_t>(hosts_.port + i * kPortsOfAHost);
}

fs::path HostCluster::errors(uint32_t i) const {
  return plan_.kept / ("host-" + std::to_string(i + 1) + ".log");
}

links::KeyPairFiles HostCluster::authority() const {
  return {local_.path() / "authority.crt", local_.path() / "authority.key"};
}

// `name` is that of the file with its process id.
std::string HostCluster::program(uint32_t i, std::string_view command,
                                 std::string_view name) const {
  return formatted(
      "cd {} && echo $$ >{}.pid && exec timeout -k 10 {} {} {} 2>>log --config node.toml --secret "
      "{}",
      home(i), name, 2 * (kReady + plan_.patience).count(), shell_word(hosts_.program), command,
      secret_);
}

EngineOptions HostCluster::node_options(uint32_t i) const {
  EngineOptions node = limits_of(hosts_);
  node.cluster = uuid_;
  node.replica = ReplicaId{static_cast<uint8_t>(i + 1)};
  node.directory = "data";
  node.listen_host = hosts_.fabric == FabricKind::shm ? "127.0.0.1" : "0.0.0.0";
  node.listen_port = link_port(i);
  if (node.fabric == FabricKind::verbs) node.verbs = host(i).verbs;
  node.dpdk = host(i).dpdk;
  node.poller_cores = host(i).cores;
  if (!plan_.fails_over) {
    if (node.persistence != PersistenceMode::disk) node.round_trip_us = hosts_.round_trip_us;
    node.suspect_after_us = kSuspectAfterUs;
    node.link_hint_us = kSuspectAfterUs / 2;
  }
  node.cross_numa = true;  // allows pollers far from the adapter, which the benchmark measures
  node.tls = {true, "authority.crt", "node.crt", "node.key"};
  for (uint32_t peer = 0; peer < plan_.replicas; ++peer) {
    PeerOptions each;
    each.id = ReplicaId{static_cast<uint8_t>(peer + 1)};
    each.host = host(peer).address;
    each.port = link_port(peer);
    if (node.fabric == FabricKind::shm) each.directory = home(peer) + "/data";
    node.peers.push_back(each);
  }
  LogOptions log;
  log.ring_bytes = plan_.ring_bytes;
  log.salvage_bytes = std::min<uint64_t>(plan_.ring_bytes, 16ull << 20);
  log.device = host(i).device;
  for (log.id = 1; log.id <= plan_.logs; ++log.id) {
    log.name = log.id == 1 ? "bench" : formatted("bench-{}", log.id);
    node.logs.push_back(log);
  }
  return node;
}

// Sends the configuration and the certificate of a host as words of a command, because a launcher
// may have no standard input.
Result<void> HostCluster::send(uint32_t i) {
  const fs::path mine = local_.path() / std::to_string(i + 1);
  if (const auto made = tools::make_directories(mine); !made) return made;
  const EngineOptions node = node_options(i);
  const auto issued =
      links::issue_certificate(authority(), links::Identity::of_node(uuid_, node.replica),
                               {mine / "node.crt", mine / "node.key"});
  if (!issued) return issued;
  std::string command = "umask 077 && mkdir " + home(i) + " " + home(i) + "/data && cd " + home(i);
  const auto add = [&](const std::string& name, const std::string& text) {
    command += " && printf %s " + tools::to_base64(std::as_bytes(std::span(text))) +
               " | base64 -d >" + name;
  };
  const std::string configuration = config::to_toml(node);
  const auto kept =
      tools::write_text(plan_.kept / ("node-" + std::to_string(i + 1) + ".toml"), configuration);
  if (!kept) return kept;
  add("node.toml", configuration);
  for (const auto& [name, from] :
       {std::pair<std::string, fs::path>{"authority.crt", authority().certificate},
        {"node.crt", mine / "node.crt"},
        {"node.key", mine / "node.key"}}) {
    const auto text = tools::read_text(from);
    if (!text) return tl::unexpected(text.error());
    add(name, *text);
  }
  sent_ = i + 1;
  const auto done = run(i, command);
  return done ? Result<void>{} : tl::unexpected(done.error());
}

Result<void> HostCluster::await_ready(uint32_t i) {
  const auto until = std::chrono::steady_clock::now() + kReady;
  do {
    if (interruption_waits()) return fail(Code::closed, "interrupted");
    const auto said = run(i, "cat " + home(i) + "/said 2>/dev/null; true");
    if (!said) return tl::unexpected(said.error());
    const Json word = Json::parse(*said, nullptr, false);
    if (word.is_object() && word.value("ready", false)) return {};
    if (word.is_object()) {
      return tl::unexpected(explained(Error{Code::io, word.dump()}, i));
    }
    if (said->ends_with('\n')) {  // a whole line that is not the node's
      return fail(Code::io,
                  host(i).name + " answers '" + said->substr(0, said->find('\n')) +
                      "' instead of the node's status: its shell must print nothing of its own");
    }
    std::this_thread::sleep_for(kNodeLook);
  } while (std::chrono::steady_clock::now() < until);
  return tl::unexpected(explained(Error{Code::timed_out, host(i).name + " was not ready within " +
                                                             std::to_string(kReady.count()) + " s"},
                                  i));
}

// Takes the error that the process has printed, or else adds the end of its log.
Error HostCluster::explained(Error error, uint32_t i) const {
  const size_t printed_at = std::min(error.message.rfind(R"({"ok":false)"), error.message.size());
  if (const Json printed = Json::parse(error.message.substr(printed_at), nullptr, false);
      printed.contains("error"))
    return {error.code,
            host(i).name + ": " + with_cure_for_hosts(printed["error"].value("message", ""))};
  const auto log = run(i, "tail -c 2000 " + home(i) + "/log");
  error.message += log && !log->empty() ? "; " + host(i).name + " says: " + *log : "";
  return error;
}

Result<Json> run_failovers(const HostsFile& hosts, HostPlan plan, uint32_t rounds) {
  plan.fails_over = true;
  plan.patience =
      seconds((20 + 4 * rounds) * agents::patience_ns(hosts.round_trip_us) / 1'000'000'000);
  HostCluster cluster(hosts, std::move(plan));
  return cluster.prepare()
      .and_then([&] { return cluster.start_agents("node_keeper"); })
      .and_then([&] {
        return cluster.conduct({{"rounds", rounds}});
      });
}

std::string failover_text(const Json& result) {
  if (!result.at("passed").get<bool>())
    return result.value("found", "") + ": " + result.value("cure", "");
  const auto times = [&](const char* fault) {
    return formatted("{} after a {} (at most {})", tools::human_ns(result.at(fault).at("p50_ns")),
                     fault, tools::human_ns(result.at(fault).at("max_ns")));
  };
  return formatted("appends go on {}, and {}; all replicas hold the {} acknowledged entries",
                   times("kill"), times("pause"), result.value("compared_entries", uint64_t{0}));
}

}  // namespace caisson::bench
