// SPDX-License-Identifier: BSD-3-Clause
// One-sided reads of a ring by a process that is no peer. The reader gets the right to read the
// ring and one cell, in a protection domain that has nothing else, and never the right to write
// (R41).
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "transport/verbs/queue_pair.hpp"

namespace caisson::transport::verbs {

// The parts that both ends have.
struct ReadingHalf {
  static Result<ReadingHalf> make(std::shared_ptr<Device> device, std::shared_ptr<ibv_pd> domain,
                                  bool with_events);

  std::shared_ptr<Device> device;
  std::shared_ptr<ibv_pd> domain;
  Owned<ibv_comp_channel> events;
  Owned<ibv_cq> completions;
  Owned<ibv_mr> buffer;  // of the reader
  QueuePair pair;
  uint32_t psn = 0;
};

// A ring, pinned once for all its readers.
struct ReadableRing {
  // `cell` is made of aligned words.
  static Result<std::shared_ptr<ReadableRing>> open(std::shared_ptr<Device> device,
                                                    std::span<const std::byte> ring,
                                                    std::span<const std::byte> cell);

  std::shared_ptr<Device> device;
  std::shared_ptr<ibv_pd> domain;
  Owned<ibv_mr> ring;
  Owned<ibv_mr> cell;
};

// The owner's end. The reader's right ends with this object.
class ExposedRing {
 public:
  // `reader` comes from RingReading::words().
  static Result<ExposedRing> open(std::shared_ptr<ReadableRing> ring, const std::string& reader);
  // The words for RingReading::connect(). again: the reader is being looked up; call again.
  Result<std::string> connect();

 private:
  ExposedRing(std::shared_ptr<ReadableRing> ring, ReadingHalf half, std::string reader)
      : ring_(std::move(ring)), half_(std::move(half)), reader_(std::move(reader)) {}

  std::shared_ptr<ReadableRing> ring_;
  ReadingHalf half_;
  std::string reader_;
};

// The reader's end. It has one read under way at a time. No call waits.
class RingReading {
 public:
  static Result<RingReading> open(std::shared_ptr<Device> device, size_t cell_bytes,
                                  size_t bytes_max);
  std::string words() const;
  // again: the owner is being looked up; call again.
  Result<void> connect(const std::string& owner);
  uint64_t ring_bytes() const { return ring_bytes_; }

  // Reads n bytes of the ring, which may be none, and after that the cell. n <= bytes_max.
  Result<void> begin(Offset at, size_t n);
  // True: the read has ended. Otherwise call again when descriptor() is readable.
  Result<bool> ended();
  int descriptor() const { return half_.events->fd; }
  std::span<const std::byte> cell() const { return std::span(buffer_).first(cell_bytes_); }
  std::span<const std::byte> bytes() const { return std::span(buffer_).subspan(cell_bytes_); }

 private:
  RingReading(std::vector<std::byte> buffer, ReadingHalf half, size_t cell_bytes)
      : buffer_(std::move(buffer)), half_(std::move(half)), cell_bytes_(cell_bytes) {}
  Result<void> post(size_t to, size_t bytes, uint64_t from, uint32_t key, bool last);
  Result<void> read_cell();

  std::vector<std::byte> buffer_;  // outlives the adapter's use of it
  ReadingHalf half_;
  size_t cell_bytes_;
  uint64_t ring_bytes_ = 0;
  uint64_t ring_at_ = 0;
  uint64_t cell_at_ = 0;
  uint32_t ring_key_ = 0;
  uint32_t cell_key_ = 0;
  bool reads_ring_ = false;  // the cell follows
};

}  // namespace caisson::transport::verbs
