// SPDX-License-Identifier: BSD-3-Clause
// Heartbeats of a node on one machine (R27): a counter that the poller itself advances, and a death
// word, by which the kernel reports the end of the poller's thread. Peers read both without a
// system call.
//
// The death word changes microseconds after a kill -9, long before the process's descriptors close
// or its pidfd fires. It is a reason to look for a new leader, but no proof that the process stores
// no more: its other threads may still do so, and only a revocation fences.
#pragma once

#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "transport/fabric.hpp"
#include "transport/shm/heartbeat_format.hpp"
#include "transport/shm/node_file.hpp"

namespace caisson::transport::shm {

struct HeartbeatOptions {
  std::string own_path;                    // this node's heartbeat file, made if it is missing
  std::map<ReplicaId, std::string> peers;  // heartbeat files of the peers
};

class ShmHeartbeats final : public Heartbeats {
 public:
  // Takes over the node's heartbeat file. Code::busy while another process of this node lives.
  static Result<std::unique_ptr<ShmHeartbeats>> open(const HeartbeatOptions& options);

  // If the poller's thread calls this after its last beat, peers see the node dead at once. Another
  // thread should call it only after the poller's thread has ended. If that thread still lives, one
  // page stays mapped until the process ends.
  ~ShmHeartbeats() override;
  ShmHeartbeats(const ShmHeartbeats&) = delete;
  ShmHeartbeats& operator=(const ShmHeartbeats&) = delete;

  // Thread: the poller's, always the same. The first call ties the death word to the calling
  // thread.
  void beat() override;

  // Thread: any. `known` is false until connect() has found the peer's file.
  Beat read(ReplicaId peer) const override;
  std::optional<WakeWord> death_notice(ReplicaId peer) const override;

  // Maps the files of peers that are new or were recreated. Returns how many are missing. Thread:
  // one at a time, and preferably not the poller's.
  size_t connect();

  // Recreates our own file if it was deleted, cut short or replaced, or if a page of it is lost.
  // Until then, and until the poller's next beat, this node is silent to its peers. True: the file
  // was recreated. Codes as open(). Thread: as connect().
  Result<bool> mend();

  // False if the death word could not be tied to the poller: peers then see only the counter stop.
  bool death_word_armed() const { return armed_; }

 private:
  explicit ShmHeartbeats(const HeartbeatOptions& options);
  Result<void> take_over(Result<OwnFile> file);
  void tie_to_this_thread(HeartbeatPage& page);

  HeartbeatOptions options_;
  std::vector<OwnFile> files_;  // the last one is current
  std::atomic<HeartbeatPage*> own_{nullptr};
  // These belong to the poller's thread.
  uint64_t counter_ = 0;
  HeartbeatPage* tied_ = nullptr;  // the page in which its thread beats and has locked the mutex
  int poller_thread_ = 0;
  bool armed_ = false;
  PeerFiles peers_;
};

}  // namespace caisson::transport::shm
