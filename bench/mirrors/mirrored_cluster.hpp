// SPDX-License-Identifier: BSD-3-Clause
// Three voters on TCP and their mirrors, each on a host of a MadeNetwork. They are set up by the
// commands that users run. The voters have no archive.
#pragma once

#include <map>

#include "bench/mirrors/made_network.hpp"
#include "caisson/caisson.hpp"
#include "tools/shared/process.hpp"

namespace caisson::bench {

inline constexpr size_t kMirroredVoters = 3;

struct MirroredClusterOptions {
  std::filesystem::path directory;  // made here, and removed at the end
  size_t first_host = 1;            // the voters, and then the mirrors
  size_t mirrors = 0;
  size_t fan_out = 1;  // 0: a star, in which the leader sends each copy itself
  // The last mirror runs in this process, so that a subscription can time its entries.
  bool last_is_embedded = true;
  size_t standby_host = 0;                    // 0: there is no standby
  std::filesystem::path standby_directory{};  // on a disk
  PersistenceMode persistence = PersistenceMode::emulated;
};

class MirroredCluster {
 public:
  // Returns once the last mirror follows its source, and the standby is admitted.
  static Result<std::unique_ptr<MirroredCluster>> start(const MadeNetwork& network,
                                                        MirroredClusterOptions options);
  ~MirroredCluster();
  MirroredCluster(const MirroredCluster&) = delete;
  MirroredCluster& operator=(const MirroredCluster&) = delete;

  Log& log() { return *log_; }                   // of a client at the router
  Mirror* last_mirror() { return last_.get(); }  // null: none is embedded
  TlsOptions tls() const;                        // of a node
  Result<void> signal_mirror(size_t index, int signal);
  // Returns the time just before the signal.
  Result<uint64_t> kill_voter(ReplicaId id);
  Result<void> start_node(ReplicaId id, bool create = false);
  // Waits until each member is in step with the leader.
  Result<void> await_health();

 private:
  MirroredCluster(const MadeNetwork& network, MirroredClusterOptions options)
      : network_(network), options_(std::move(options)) {}
  Result<void> start_members();
  Result<void> start_mirrors();
  Result<void> start_mirror(size_t index);
  Result<void> command(std::vector<std::string> words) const;
  Result<void> launch(size_t host, std::vector<std::string> words);
  size_t host_of(ReplicaId id) const;
  size_t host_of_mirror(size_t index) const {
    return options_.first_host + kMirroredVoters + index;
  }
  std::string file_of(ReplicaId id) const;
  std::string client_file() const { return options_.directory / "D/client/client.toml"; }

  const MadeNetwork& network_;
  const MirroredClusterOptions options_;
  std::map<size_t, tools::Spawned> running_;  // by host
  std::unique_ptr<Client> client_;
  Log* log_ = nullptr;
  std::unique_ptr<Mirror> last_;
};

}  // namespace caisson::bench
