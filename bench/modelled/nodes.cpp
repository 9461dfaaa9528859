// SPDX-License-Identifier: BSD-3-Clause
#include "bench/modelled/nodes.hpp"

#include <algorithm>
#include <utility>

#include "bench/micro/counts/stepped_clock.hpp"
#include "bench/modelled/modelled_disk.hpp"
#include "bench/verbs/mock/plugs.hpp"
#include "core/control/wire.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/links/links.hpp"

namespace caisson::bench {

namespace {

constexpr double kLetterNs = 50'000;  // over TCP, with two wake-ups; assumed
constexpr double kPostRoundNs = 10'000;
constexpr double kVerifiedBytesPerNs = 5.9;  // with fixed costs; measured on a Xeon of 2 GHz
constexpr uint64_t kStepNs = 200'000;
constexpr int kStepsMax = 50'000;
constexpr int kSettlingSteps = 500;
constexpr int kStepsPerLook = 20;
// After such a step every timer of a poller is due, however long the election took.
constexpr uint64_t kAligningStepNs = 2'000'000'000;

}  // namespace

std::string device_of(size_t node) {
  std::string name = "mock" + std::to_string(node);
  caisson_mock_plug(name.c_str());
  return name;
}

// Applies to the node that is being opened.
class Nodes::Hooks final : public engine::FaultHooks {
 public:
  void begin(Node& node, const EngineOptions& options) {
    node_ = &node;
    self_ = options.replica;
    log_ = {options.cluster, 0};
    engine::set_fault_hooks(*this);
  }
  std::unique_ptr<control::Outbox> outbox(std::unique_ptr<control::Outbox> /*made*/) override {
    ++log_.log;
    return std::make_unique<Post>(*node_, self_, log_);
  }
  std::unique_ptr<pmem::Disk> disk(std::unique_ptr<pmem::Disk> made) override {
    return std::make_unique<ModelledDisk>(std::move(made));
  }
  using FaultHooks::arrivals;
  links::LinksHandler& arrivals(links::LinksHandler& to) override { return *(node_->links = &to); }

 private:
  class Post final : public control::Outbox {
   public:
    Post(Node& node, ReplicaId self, const LogIdentity& log)
        : node_(node), self_(self), log_(log) {}
    void send(ReplicaId to, const control::Message& message) override {
      if (node_.stands || !std::holds_alternative<control::PreSeal>(message))
        node_.outgoing.push_back({self_, to, control::encode({log_, self_, to, message})});
    }

   private:
    Node& node_;
    const ReplicaId self_;
    const LogIdentity log_;
  };

  Node* node_ = nullptr;
  ReplicaId self_;
  LogIdentity log_;
};

Nodes::Nodes(const NodesShape& shape) {
  static Hooks hooks;
  static int sets = 0;
  directory_ = std::string(shape.disks ? "/var/tmp" : "/dev/shm") + "/caisson-modelled-" +
               std::to_string(::getpid()) + "-" + std::to_string(++sets);
  const Ports ports = free_ports();
  for (uint8_t id = 1; id <= kReplicas; ++id) {
    EngineOptions options = mock_node(id, directory_, ports);
    if (shape.disks) options.persistence = PersistenceMode::disk;
    options.choose_fabric(FabricKind::verbs);
    options.verbs.device = device_of(id - 1U);
    options.verbs.post_singly = shape.post_singly;
    options.logs.resize(shape.logs);
    for (uint64_t number = 0; LogOptions & log : options.logs) {
      log.id = ++number;
      log.name = "log-" + std::to_string(number);
      log.ring_bytes = log.salvage_bytes = shape.ring_bytes;
    }
    must(Engine::create(options));
    Node& node = nodes_.at(id - 1U);
    hooks.begin(node, options);
    node.engine = must(Engine::open(options));
    for (const LogOptions& log : options.logs)
      node.logs.push_back(must(node.engine->open_log(log.name)));
  }
}

Nodes::~Nodes() {
  release_clock();
  for (Node& node : nodes_) node.engine.reset();
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

void Nodes::turn(Node& node) {
  node.engine->poll();
  for (Letter& letter : std::exchange(node.outgoing, {})) {
    if (Cores* const cores = Cores::running()) letter.due_ns = cores->now_ns() + kLetterNs;
    letters_.push_back(std::move(letter));
  }
}

void Nodes::deliver(double now_ns) {
  for (; !letters_.empty() && letters_.front().due_ns <= now_ns; letters_.pop_front()) {
    Letter& letter = letters_.front();
    nodes_.at(letter.to.value - 1U).links->on_frame(letter.from, std::move(letter.frame));
  }
}

bool Nodes::connected() const {
  return std::ranges::all_of(nodes_, [](const Node& node) {
    return std::ranges::all_of(node.logs, [](Log* log) {
      return must(log->status()).fabric.at("sessions") >= kReplicas - 1;
    });
  });
}

// A follower knows a committed position only from the leader's writes.
bool Nodes::in_step() const {
  for (size_t i = 0; i < nodes_[0].logs.size(); ++i) {
    const auto follows = [&](const Node& node) {
      return node.logs[i]->marks().committed == log(0, i).marks().committed;
    };
    if (!log(0, i).leadership().is_self || !std::ranges::all_of(nodes_, follows)) return false;
  }
  return true;
}

void Nodes::elect(std::deque<Nodes>& sets) {
  // The halves of connections find each other by the real links, whose threads need real time.
  const auto settle = [&](bool (Nodes::*state)() const) {
    for (int steps = 0, since = 0; since < kSettlingSteps; ++steps) {
      if (steps == kStepsMax) throw std::runtime_error("the nodes elect no leader");
      for (Nodes& set : sets) {
        for (Node& node : set.nodes_) set.turn(node);
        set.deliver(0);
      }
      if (steps % kStepsPerLook == 0)
        since = std::ranges::all_of(sets, state) ? since + kStepsPerLook : 0;
      step_clock(kStepNs);
      ::usleep(kStepNs / 1000);
    }
  };
  step_clock(0);
  settle(&Nodes::connected);
  for (Nodes& set : sets) set.nodes_[0].stands = true;
  settle(&Nodes::in_step);
  step_clock(kAligningStepNs);
  settle(&Nodes::in_step);
}

void Nodes::follow_on(Cores& cores, uint64_t entry_bytes) {
  for (Node& node : std::span(nodes_).subspan(1)) {
    cores.add_loop([this, &cores, &node, entry_bytes] {
      const Position before = node.logs[0]->tail();
      turn(node);
      cores.charge(static_cast<double>((node.logs[0]->tail() - before) * entry_bytes) /
                   kVerifiedBytesPerNs);
    });
  }
}

void Nodes::lose_leader(Cores& cores) {
  for (Node& node : std::span(nodes_).subspan(1)) {
    node.stands = true;
    node.links->on_link(ReplicaId{1}, false);
  }
  cores.add_loop([this, &cores] {
    deliver(cores.enter());
    cores.leave(kPostRoundNs);
  });
}

}  // namespace caisson::bench
