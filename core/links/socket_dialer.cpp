// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/socket_dialer.hpp"

#include <algorithm>
#include <utility>

namespace caisson::links {

namespace {

// The least time between two attempts for the same ends.
constexpr std::chrono::milliseconds kSocketDialEvery{100};

}  // namespace

SocketDialer::SocketDialer(asio::io_context& io, LinksHandler& handler, BanList& bans,
                           std::function<DialOptions()> options, unsigned lost_after_ms)
    : io_(io),
      handler_(handler),
      bans_(bans),
      options_(std::move(options)),
      lost_after_ms_(lost_after_ms) {}

void SocketDialer::want(SocketEnds ends) {
  const auto known = std::ranges::find(ways_, ends, &Way::ends);
  Way& way = known != ways_.end() ? *known : ways_.emplace_back(Way{ends, asio::steady_timer(io_)});
  way.wanted = true;
  dial(way);
}

void SocketDialer::set_link_up(bool up) {
  link_up_ = up;
  for (Way& way : ways_) {
    way.pause.cancel();
    if (way.dial) std::exchange(way.dial, nullptr)->cancel();
    way.dialled_at = {};
    dial(way);
  }
}

void SocketDialer::dial(Way& way) {
  if (!link_up_ || !way.wanted || way.dial) return;
  if (Clock::now() < way.dialled_at + kSocketDialEvery) {
    way.pause.expires_at(way.dialled_at + kSocketDialEvery);
    way.pause.async_wait([this, &way](const asio::error_code& cancelled) {
      if (!cancelled) dial(way);
    });
    return;
  }
  way.dialled_at = Clock::now();
  DialOptions options = options_();
  options.socket = way.ends;
  // If it fails at once, the handler has run before the attempt is known.
  const auto ended = std::make_shared<bool>(false);
  auto attempt = Dial::start(io_, std::move(options), [this, &way, ended](Result<Dialled> dialled) {
    *ended = true;
    on_dialled(way, std::move(dialled));
  });
  if (!*ended) way.dial = std::move(attempt);
}

void SocketDialer::on_dialled(Way& way, Result<Dialled> dialled) {
  way.dial.reset();
  if (dialled) dialled->stream->configure(lost_after_ms_);
  auto socket = dialled ? bans_.watch(dialled->stream->release(), dialled->holder) : nullptr;
  if (socket == nullptr) return dial(way);
  way.wanted = false;
  handler_.on_socket(dialled->node, way.ends, std::move(socket));
}

}  // namespace caisson::links
