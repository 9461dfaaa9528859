// SPDX-License-Identifier: BSD-3-Clause
// Fetches the entries that an archive lacks, from the own ring or from peers. It works backwards,
// one segment at a time, so that each one ends in an entry that is known to be the log's.
#pragma once

#include "core/archive/piece_format.hpp"
#include "core/archive/segment_writer.hpp"
#include "core/archive/shelf.hpp"

namespace caisson::archive {

struct MenderOptions {
  ReplicaId self;
  ReplicaSet peers;
  uint64_t bytes_per_s = uint64_t{64} << 20;
  uint64_t answer_within_ns = 2'000'000'000;
  uint64_t retry_ns = 500'000'000;  // after no replica has given the entries
};

class SegmentMender {
 public:
  // Sends a frame to a peer, or to this replica. False: that replica cannot be reached now.
  using Send = std::function<bool(ReplicaId to, std::string frame)>;
  SegmentMender(Shelf& shelf, const MenderOptions& options, uint64_t nonce, Send send)
      : shelf_(shelf), options_(options), send_(std::move(send)), nonce_(nonce) {}

  // Entries through `floor` are not wanted. Returns when it is due again.
  uint64_t poll(Position floor, uint64_t now_ns);
  void take(ReplicaId from, const Piece& piece, uint64_t now_ns);
  void set_peers(ReplicaSet peers) { options_.peers = peers; }  // from the next segment on

  struct Obstacle {
    Error error;
    bool of_own_disk = false;  // else no replica has given the entries
  };
  // Why the latest gap stays. Null: there is none, or it is being filled.
  const Obstacle* obstacle() const {
    return failed_rounds_ >= kRoundsOfPatience ? &obstacle_ : nullptr;
  }
  uint64_t fetched_bytes() const { return fetched_bytes_; }

 private:
  // Peers need some time after a start, before they answer.
  static constexpr uint32_t kRoundsOfPatience = 6;

  struct Job {
    Gap gap;
    ReplicaSet sources;  // not known to have another history
    ReplicaSet tried{};  // for the next entry
    ReplicaId source{};
    bool asked = false;
    std::unique_ptr<SegmentWriter> writer{};
    std::vector<std::byte> pending{};  // the start of the entry after the writer's last one
  };

  void ask(uint64_t now_ns);
  void next_source(uint64_t now_ns);
  void give_up(Obstacle why, uint64_t now_ns);
  void discard_copy();
  Result<bool> store(const Piece& piece);

  Shelf& shelf_;
  MenderOptions options_;
  const Send send_;
  uint64_t nonce_;
  std::optional<Job> job_;
  size_t failed_ = 0;  // so many of the latest gaps could not be filled in this round
  uint64_t failed_rounds_ = 0;
  uint64_t due_ns_ = 0;
  Obstacle obstacle_;
  uint64_t fetched_bytes_ = 0;
};

}  // namespace caisson::archive
