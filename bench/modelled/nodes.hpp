// SPDX-License-Identifier: BSD-3-Clause
// Three real engines for modelled cores, each on a device of its own. Node 0 leads every log. Their
// control messages take modelled time, too.
#pragma once

#include <deque>

#include "bench/micro/counts/mock_nodes.hpp"
#include "bench/modelled/cores.hpp"

namespace caisson::links {
class LinksHandler;
}

namespace caisson::bench {

// Several sets of nodes share these devices, as the pollers of a machine do.
std::string device_of(size_t node);

struct NodesShape {
  uint32_t logs = 1;
  uint64_t ring_bytes = kRingBytes;
  bool disks = false;
  bool post_singly = false;
};

class Nodes {
 public:
  explicit Nodes(const NodesShape& shape);
  ~Nodes();
  Nodes(const Nodes&) = delete;
  Nodes& operator=(const Nodes&) = delete;
  // Returns when all logs of all sets take appends, and their timers are in step.
  static void elect(std::deque<Nodes>& sets);

  Log& log(size_t node, size_t index = 0) const { return *nodes_.at(node).logs.at(index); }
  // Gives a core to each follower.
  void follow_on(Cores& cores, uint64_t entry_bytes);
  // Node 0 gets no more turns, and its links drop. The others may now stand for election.
  void lose_leader(Cores& cores);

 private:
  class Hooks;
  struct Letter {
    ReplicaId from;
    ReplicaId to;
    std::string frame;
    double due_ns = 0;
  };
  struct Node {
    std::vector<Letter> outgoing;  // leave at the end of the turn
    bool stands = false;           // for election
    links::LinksHandler* links = nullptr;
    std::unique_ptr<Engine> engine;
    std::vector<Log*> logs;
  };
  void turn(Node& node);
  void deliver(double now_ns);
  bool connected() const;
  bool in_step() const;

  std::filesystem::path directory_;
  std::deque<Letter> letters_;
  std::array<Node, kReplicas> nodes_;
};

}  // namespace caisson::bench
