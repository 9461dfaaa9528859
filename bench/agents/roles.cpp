// SPDX-License-Identifier: BSD-3-Clause
#include "bench/agents/roles.hpp"

#include <sys/prctl.h>
#include <sys/wait.h>

#include "base/parts.hpp"
#include "bench/agents/adapter_facts.hpp"
#include "bench/agents/logs_node.hpp"
#include "bench/agents/logs_trials.hpp"
#include "bench/agents/pair_checks.hpp"
#include "bench/hosts/bench_link.hpp"
#include "tools/shared/bench_program.hpp"
#include "tools/shared/process.hpp"

#ifndef CAISSON_WITHOUT_RDMA
#include "bench/agents/pair_end.hpp"
#include "core/engine/fabrics/verbs_fabric.hpp"
#endif

namespace caisson::bench::agents {

namespace {

constexpr uint64_t kNodeStartsWithinMs = 180'000;
// Each step has a limit of its own, and so has the conductor's process.
constexpr std::chrono::hours kStepPatience{2};

Agent agent_at(const std::string& name, const std::string& address, uint16_t port,
               const std::string& secret) {
  const std::shared_ptr<BenchLine> line = value_of(BenchLine::dial(address, port, secret));
  return {name, [line, name](const Json& question) -> Json {
            const auto answer = line->ask(question, kStepPatience);
            if (!answer)
              throw std::runtime_error((name.empty() ? "" : name + ": ") + answer.error().message);
            return *answer;
          }};
}

// Runs a LogsNode in a process of its own.
class NodeKeeper {
 public:
  explicit NodeKeeper(const HostOptions& host) : host_(host) {}
  ~NodeKeeper() { end(); }
  NodeKeeper(const NodeKeeper&) = delete;
  NodeKeeper& operator=(const NodeKeeper&) = delete;

  Json answer(const Json& question) {
    static const std::map<std::string, int> kSignals{
        {"kill", SIGKILL}, {"pause", SIGSTOP}, {"resume", SIGCONT}};
    const std::string step = question.at("ask");
    if (step == "start") return start();
    if (!kSignals.contains(step)) return node_.answer(question);
    value_of(tools::send_signal(process_, kSignals.at(step)));
    return Json::object();
  }

 private:
  Json start() {
    end();
    tools::SpawnOptions options;
    options.arguments = {value_of(tools::own_program()),
                         std::string(tools::kBenchAgentCommand),
                         "--config",
                         host_.configuration,
                         "--secret",
                         host_.secret,
                         "--task",
                         R"({"role":"node"})"};
    options.detached = false;
    const tools::Spawned spawned = value_of(tools::spawn(options));
    process_ = spawned.process;
    const auto line = tools::read_line(spawned.output_fd, kNodeStartsWithinMs);
    ::close(spawned.output_fd);
    Json said = Json::parse(value_of(line));
    require(said.contains("port"), said.value("/error/message"_json_pointer, *line));
    node_ = agent_at("", "127.0.0.1", said.at("port"), host_.secret);
    return said;
  }
  void end() {
    if (process_.pid == 0) return;
    (void)tools::send_signal(process_, SIGKILL);
    ::waitpid(std::exchange(process_.pid, 0), nullptr, 0);
  }

  const HostOptions& host_;
  tools::ProcessId process_;
  Agent node_;
};

// Until SIGTERM.
template <class Server, class With>
void serve(const HostOptions& host, const With& with) {
  const sigset_t signals = tools::hold_back_signals();
  Server server(with);
  const auto listener = value_of(BenchListener::start(
      host.port, host.secret, [&](const Json& question) { return server.answer(question); }));
  tools::print_json({{"ready", true}, {"port", listener->port()}});
  value_of(tools::finish_output());
  tools::await_end(signals, false);
}

#ifdef CAISSON_WITHOUT_RDMA
void serve_pair_end(const HostOptions& /*host*/, const EngineOptions& /*node*/) {
  throw std::runtime_error(lacks_rdma().message);
}

Json own_adapter(const EngineOptions& /*node*/) { throw std::runtime_error(lacks_rdma().message); }
#else
void serve_pair_end(const HostOptions& host, const EngineOptions& node) {
  serve<PairEnd>(host, node);
}

Json own_adapter(const EngineOptions& node) {
  const auto device = value_of(transport::verbs::Device::open(engine::device_options(node.verbs)));
  Json facts = adapter_facts("/sys/class/infiniband/" + device->name(), device->port());
  facts["mtu"] = transport::verbs::bytes_of(device->address().mtu);
  return facts;
}
#endif

void run_agent(const HostOptions& host, bool of_a_pair) {
  const EngineOptions node = value_of(make_replica(host.configuration));
  try {
    of_a_pair ? serve_pair_end(host, node) : serve<NodeKeeper>(host, host);
  } catch (const std::exception&) {
    (void)unmake_replica(node);
    throw;
  }
  value_of(unmake_replica(node));
}

Json conduct(const HostOptions& host, const EngineOptions& node, const Json& task) {
  std::vector<Agent> agents;
  for (const Json& one : task.at("agents"))
    agents.push_back(agent_at(one.at(0), one.at(1), one.at(2), host.secret));
  const LogsPlan logs{node.logs.size(), node.round_trip_us};
  if (task.contains("points")) return {{"points", measure_spread(agents, logs, task.at("points"))}};
  if (!task.contains("writer")) return check_failover(agents, logs, task.at("rounds"));
  PairPlan plan{task.at("writer"), task.at("target"), task.at("rounds"), node.round_trip_us,
                task.at("serial").get<uint64_t>() * kPairChecks.size()};
  Json results;
  for (const char* check : kPairChecks) {
    results[check] = check_pair(agents, plan, check);
    if (!results.front().at("passed").get<bool>()) break;
    ++plan.serial;
  }
  return results;
}

}  // namespace

int run_role(const HostOptions& host) try {
  const Json task = Json::parse(host.task);
  const std::string role = task.at("role");
  const EngineOptions node = value_of(read_configuration(host.configuration));
  if (role == "pair_end" || role == "node_keeper") {
    run_agent(host, role == "pair_end");
  } else if (role == "node") {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // it may be paused then
    serve<LogsNode>(host, node);
  } else {
    tools::print_json(role == "facts" ? own_adapter(node) : conduct(host, node, task));
    value_of(tools::finish_output());
  }
  return 0;
} catch (const std::exception& error) {
  return tools::report_json({Code::io, error.what()});
}

}  // namespace caisson::bench::agents
