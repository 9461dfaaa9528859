// SPDX-License-Identifier: BSD-3-Clause
// Dials the connections that a fabric wants to one peer, while the control link to it is up.
// Thread: that of the links.
#pragma once

#include <asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <list>
#include <memory>

#include "core/links/link_dialer.hpp"
#include "core/links/links.hpp"

namespace caisson::links {

class SocketDialer {
 public:
  // `options` returns those of the control link. The dialer lives as long as `io` runs.
  SocketDialer(asio::io_context& io, LinksHandler& handler, BanList& bans,
               std::function<DialOptions()> options, unsigned lost_after_ms);

  void want(SocketEnds ends);
  void set_link_up(bool up);

 private:
  using Clock = std::chrono::steady_clock;
  struct Way {
    SocketEnds ends;
    asio::steady_timer pause;
    bool wanted = false;
    Clock::time_point dialled_at{};
    std::shared_ptr<Dial> dial{};
  };
  void dial(Way& way);
  void on_dialled(Way& way, Result<Dialled> dialled);

  asio::io_context& io_;
  LinksHandler& handler_;
  BanList& bans_;
  const std::function<DialOptions()> options_;
  const unsigned lost_after_ms_;
  std::list<Way> ways_;
  bool link_up_ = false;
};

}  // namespace caisson::links
