// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/source_wires.hpp"

#include <utility>

namespace caisson::mirror {

SourceWires::SourceWires(std::vector<std::string> addresses, DialQueue& dials,
                         std::function<void()> wake)
    : addresses_(std::move(addresses)),
      dials_(dials),
      wake_(std::move(wake)),
      wires_(addresses_.size()) {}

void SourceWires::dial(size_t source) {
  wires_[source].dial = std::make_shared<char>();
  const std::weak_ptr<void> wish = wires_[source].dial;
  dials_.add(addresses_[source], wish, [this, source, wish](auto socket) {
    const std::lock_guard lock(mutex_);
    dialled_.push_back({source, wish, std::move(socket)});
    wake_();
  });
}

void SourceWires::send(size_t source, const std::string& frame) {
  if (const auto& socket = wires_[source].socket) socket->send(feed::bytes_in(frame));
}

void SourceWires::hang_up(size_t source) { wires_[source] = {}; }

void SourceWires::set_addresses(const std::vector<std::string>& addresses) {
  addresses_ = addresses;
  wires_.resize(addresses.size());
}

void SourceWires::await(std::vector<pollfd>& polled) const {
  for (const Wire& wire : wires_)
    polled.push_back(wire.socket != nullptr ? wire.socket->awaited(!wire.held) : pollfd{-1, 0, 0});
}

void SourceWires::take_dialled(feed::WireListener& listener, uint64_t now_ns) {
  std::unique_lock lock(mutex_);
  auto outcomes = std::exchange(dialled_, {});
  lock.unlock();
  for (Outcome& outcome : outcomes) {
    if (outcome.dial.expired()) continue;
    Wire& wire = wires_[outcome.source];
    wire.dial.reset();
    if (outcome.socket) {
      wire.socket = std::make_shared<engine::FeedSocket>(std::move(*outcome.socket));
      listener.on_connected(outcome.source, now_ns);
    } else {
      listener.on_lost(outcome.source, outcome.socket.error(), now_ns);
    }
  }
}

void SourceWires::serve(size_t source, short ready, feed::WireListener& listener, uint64_t now_ns) {
  Wire& wire = wires_[source];
  const auto socket = wire.socket;  // a frame may make the listener hang up
  if (socket == nullptr) return;
  if (ready != 0) socket->flush();
  if ((ready & ~POLLOUT) != 0 && !wire.held && socket->read()) listener.on_bytes(source, now_ns);
  while (const auto frame = socket->peek()) {
    const bool taken = listener.on_frame(source, *frame, now_ns);
    if (wire.socket != socket) return;
    wire.held = !taken;
    if (wire.held) return;
    socket->pop(*frame);
  }
  if (const auto& why = socket->ended()) listener.on_lost(source, *why, now_ns);
}

void SourceWires::turn(feed::WireListener& listener, std::span<const pollfd> polled,
                       uint64_t now_ns) {
  for (size_t source = 0; source < wires_.size(); ++source)
    serve(source, polled.empty() ? short{0} : polled[source].revents, listener, now_ns);
  take_dialled(listener, now_ns);
}

}  // namespace caisson::mirror
