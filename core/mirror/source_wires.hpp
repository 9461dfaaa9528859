// SPDX-License-Identifier: BSD-3-Clause
// The connections of one mirrored log to its sources. For the thread of the Feeder.
#pragma once

#include <mutex>

#include "core/engine/feed_socket.hpp"
#include "core/feed/upstream.hpp"
#include "core/links/links.hpp"

namespace caisson::engine {

class SourceWires final : public feed::Wires {
 public:
  // `dial` is as Links::dial_source(). `wake` ends a sleep of the Feeder.
  using Dial = std::function<void(const std::string& address, Links::OnSource done)>;
  SourceWires(std::vector<std::string> addresses, Dial dial, std::function<void()> wake);

  void dial(size_t source) override;
  void send(size_t source, const std::string& frame) override;
  void hang_up(size_t source) override;

  // Adds one descriptor for each source.
  void await(std::vector<pollfd>& polled) const;
  // Tells `upstream` all that has happened. `polled` is what await() has added, or empty.
  void turn(feed::Upstream& upstream, std::span<const pollfd> polled, uint64_t now_ns);

 private:
  struct Wire {
    uint64_t dial = 0;  // the number of the one under way; 0: none is
    std::shared_ptr<FeedSocket> socket;
    bool held = false;  // its first frame was not taken
  };
  struct Outcome {
    size_t source;
    uint64_t dial;
    Result<std::unique_ptr<transport::OpenSocket>> socket;
  };
  void take_dialled(feed::Upstream& upstream, uint64_t now_ns);
  void serve(size_t source, short ready, feed::Upstream& upstream, uint64_t now_ns);

  const std::vector<std::string> addresses_;
  const Dial dial_;
  const std::function<void()> wake_;
  std::vector<Wire> wires_;
  uint64_t dials_ = 0;
  std::mutex mutex_;
  std::vector<Outcome> dialled_;  // guarded by mutex_
};

}  // namespace caisson::engine
