// SPDX-License-Identifier: BSD-3-Clause
// The connections of one mirrored log, or of the Lookout, to its sources. For the thread of the
// Feeder.
#pragma once

#include <mutex>

#include "core/engine/feeds/feed_socket.hpp"
#include "core/feed/upstream.hpp"
#include "core/mirror/dial_queue.hpp"

namespace caisson::mirror {

class SourceWires final : public feed::Wires {
 public:
  // `wake` ends a sleep of the Feeder.
  SourceWires(std::vector<std::string> addresses, DialQueue& dials, std::function<void()> wake);

  void dial(size_t source) override;
  void send(size_t source, const std::string& frame) override;
  void hang_up(size_t source) override;

  const std::vector<std::string>& addresses() const { return addresses_; }
  // Follows Upstream::set_sources(). The next turn() needs a new await().
  void set_addresses(const std::vector<std::string>& addresses);

  // Adds one descriptor for each source.
  void await(std::vector<pollfd>& polled) const;
  // Tells `listener` all that has happened. `polled` is what await() has added, or empty.
  void turn(feed::WireListener& listener, std::span<const pollfd> polled, uint64_t now_ns);

 private:
  struct Wire {
    std::shared_ptr<void> dial;  // stands for the one under way
    std::shared_ptr<engine::FeedSocket> socket;
    bool held = false;  // its first frame was not taken
  };
  struct Outcome {
    size_t source;
    std::weak_ptr<void> dial;
    Result<std::unique_ptr<transport::OpenSocket>> socket;
  };
  void take_dialled(feed::WireListener& listener, uint64_t now_ns);
  void serve(size_t source, short ready, feed::WireListener& listener, uint64_t now_ns);

  std::vector<std::string> addresses_;
  DialQueue& dials_;
  const std::function<void()> wake_;
  std::vector<Wire> wires_;
  std::mutex mutex_;
  std::vector<Outcome> dialled_;  // guarded by mutex_
};

}  // namespace caisson::mirror
