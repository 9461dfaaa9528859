// SPDX-License-Identifier: BSD-3-Clause
// Carries messages between the nodes of one machine. Each node maps its peers' post files, and
// stores to its own page in each.
#pragma once

#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "transport/fabric.hpp"
#include "transport/shm/node_file.hpp"
#include "transport/shm/postbox_format.hpp"

namespace caisson::transport::shm {

struct PostboxOptions {
  ReplicaId self;
  std::string own_path;                    // this node's post file, made if it is missing
  std::map<ReplicaId, std::string> peers;  // post files of the peers
};

class ShmPostbox final : public Postbox {
 public:
  // Takes over the node's post file. Messages in it were for an earlier process, and are dropped.
  // Code::busy while another process of this node lives.
  static Result<std::unique_ptr<ShmPostbox>> open(const PostboxOptions& options);
  ~ShmPostbox() override;
  ShmPostbox(const ShmPostbox&) = delete;
  ShmPostbox& operator=(const ShmPostbox&) = delete;

  Code post(ReplicaId to, std::span<const std::byte> message) override;
  size_t message_bytes_max() const override { return kPostBytesMax; }
  const std::atomic<uint64_t>& bell() const override;
  size_t take(ReplicaId& from, std::span<std::byte> out) override;

  std::optional<WakeWord> announce_sleep(uint32_t poller, WokenBy woken_by) override;
  bool sleep_announced(uint32_t poller) const override;
  void end_sleep(uint32_t poller) override;
  void wake(ReplicaId to, News news) override;

  // Maps the files of peers that are new or were recreated. Returns how many are missing. Thread:
  // one at a time, and preferably not a poller's.
  size_t connect();

  // Recreates our own file if it was deleted, cut short or replaced, or if a page of it is lost.
  // Until then no message arrives. True: the file was recreated. Codes as open(). Thread: as
  // connect().
  Result<bool> mend();

 private:
  explicit ShmPostbox(const PostboxOptions& options);
  Result<void> take_over(Result<OwnFile> file);

  const PostboxOptions options_;
  std::vector<OwnFile> files_;  // the last one is current; threads may still look into the others
  std::atomic<PostFile*> own_{nullptr};
  int next_ = 0;  // the slot that take() looks into first
  PeerFiles peers_;
};

}  // namespace caisson::transport::shm
