// SPDX-License-Identifier: BSD-3-Clause
// Both ends of a mirror's one-sided reads, on one RDMA adapter. One thread.
#pragma once

#include <map>
#include <memory>

#include "caisson/options.hpp"
#include "core/feed/source.hpp"
#include "core/feed/upstream.hpp"

namespace caisson::transport::verbs {
class Device;
struct ReadableRing;
}  // namespace caisson::transport::verbs

namespace caisson::engine {

class AwaitedRingReader : public feed::RingReader {
 public:
  virtual int descriptor() const = 0;  // readable when a read has ended; -1: none is under way
};

// The device is open only while a connection uses it. After a reset, new connections get a new one.
class FeedAdapter {
 public:
  explicit FeedAdapter(VerbsOptions options) : options_(std::move(options)) {}
  bool configured() const { return !options_.address.empty() || !options_.device.empty(); }

  // `state` outlives the exposure.
  Result<std::unique_ptr<feed::Exposure>> expose(const log::LogState& state,
                                                 const std::string& reader);
  // Null unless it is configured. This object outlives the reader.
  std::unique_ptr<AwaitedRingReader> reader();
  Result<std::shared_ptr<transport::verbs::Device>> device();

 private:
  const VerbsOptions options_;
  std::weak_ptr<transport::verbs::Device> device_;
  std::map<const log::LogState*, std::weak_ptr<transport::verbs::ReadableRing>> rings_;
};

}  // namespace caisson::engine
