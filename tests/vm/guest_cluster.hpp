// SPDX-License-Identifier: BSD-3-Clause
// A cluster of three whose nodes run in virtual machines of their own (scripts/guest/machines).
// With software RDMA adapters or DPDK their regions are on NVDIMMs, and with TCP on disks. This
// process runs in the machines' network, and so do the clients that it starts.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "tests/support/program.hpp"
#include "tests/vm/guest_disk.hpp"

namespace caisson::test {

using Machines = std::vector<int>;

inline constexpr int kGuests = 3;
inline const Machines kAllGuests{1, 2, 3};
inline constexpr int kGuestPort = 7711;
// The longest wait for anything. Emulated processors are slow.
inline constexpr uint64_t kGuestPatienceMs = 120'000;

// "verbs", "dpdk" or "tcp".
std::string guest_fabric();
bool guests_have_disks();

struct GuestShape {
  uint64_t mtu = 1500;
  std::string file_system = "ext4";  // of disks
  uint64_t ring_bytes = 0;           // 0: enough for all rounds
  bool archive = false;              // on the disk, in small segments
};

class GuestCluster {
 public:
  // Boots the machines, makes the cluster, and starts every node.
  explicit GuestCluster(GuestShape shape);
  ~GuestCluster();  // stops the nodes
  GuestCluster(const GuestCluster&) = delete;
  GuestCluster& operator=(const GuestCluster&) = delete;

  const std::filesystem::path& directory() const { return directory_; }
  // A command of scripts/guest/machines. It must succeed.
  std::string machines(const Arguments& arguments) const;
  // Runs a line of the shell in machine n, and returns its output. It must succeed.
  std::string shell(int n, const std::string& line) const;
  GuestDisk disk(int n) const;
  // The node's process in machine n.
  void start_node(int n, const Arguments& more = {}) const;
  void kill_node(int n) const;
  // True if the node of machine n answers that it does not lead. The question is asked on its own
  // machine, because the node may be cut off from the others.
  bool denies_leading(int n) const;
  // Machine and node.
  void power_off(const Machines& which) const;
  void power_on(const Machines& which) const;
  // Its NVDIMMs or its disk, and its files are gone; it waits to be admitted.
  void lose_memory(int n) const;

  Outcome operator()(Arguments arguments) const;  // caisson …, with --dir
  Json status() const;
  // The status that node n gives of itself, and of its log. Empty if it does not answer.
  Json node_at(int n) const;
  Json log_at(int n) const;
  // Of the log: as the replica that leads says; 0: none is known.
  int leader() const;
  int await_leader() const;
  // … that is another one.
  int await_leader_but(int not_this) const;
  uint64_t committed() const;  // the highest seen so far
  // Waits until all three replicas vote, and are in step with the leader.
  void await_all_in_step() const;
  std::string last_words(int n) const;

 private:
  Json ask(const Arguments& question) const;
  void make_cluster() const;
  Json replica_at(int n) const;

  const GuestShape shape_;
  mutable uint64_t committed_ = 0;
  mutable uint64_t next_question_ms_ = 0;
  std::filesystem::path directory_;  // below what the machines have as /out
};

}  // namespace caisson::test
