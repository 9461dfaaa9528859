// SPDX-License-Identifier: BSD-3-Clause
#include "transport/tcp/tcp_carrier.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <utility>

#include "transport/message/frame_format.hpp"

namespace caisson::transport::tcp {

using message::Destination;

namespace {

bool same(Destination a, Destination b) { return a.node == b.node && a.address == b.address; }

}  // namespace

size_t TcpCarrier::frame_bytes_max() const { return message::kFrameBytesMax; }

// ---- Connections ----

TcpCarrier::Way* TcpCarrier::find(Destination to) {
  const auto found = std::ranges::find_if(ways_, [&](const Way& way) { return same(way.to, to); });
  return found != ways_.end() ? &*found : nullptr;
}

void TcpCarrier::connect(Destination to) {
  if (find(to) == nullptr) lose(ways_.emplace_back(Way{to, nullptr}));
}

void TcpCarrier::lose(Way& way) {
  way.socket.reset();
  ++changes_;
  if (self_ < way.to.node) dial_(way.to);
}

// The probes of a closed window back off, too. An answer resets only their count, and a kernel does
// not answer each one.
bool TcpCarrier::reaches_machine(ReplicaId node) const {
  return std::ranges::any_of(ways_, [&](const Way& way) {
    tcp_info info{};
    socklen_t bytes = sizeof info;
    return way.to.node == node && way.socket != nullptr &&
           ::getsockopt(way.socket->socket().fd(), IPPROTO_TCP, TCP_INFO, &info, &bytes) == 0 &&
           info.tcpi_retransmits == 0 &&
           (info.tcpi_probes == 0 || info.tcpi_probes < info.tcpi_backoff);
  });
}

void TcpCarrier::hang_up(ReplicaId node) {
  for (Way& way : ways_) {
    if (way.to.node == node && way.socket != nullptr) lose(way);
  }
}

void TcpCarrier::keep_only(ReplicaSet nodes) {
  changes_ += std::erase_if(ways_, [&](const Way& way) { return !nodes.has(way.to.node); });
}

void TcpCarrier::close() {
  ways_.clear();
  const std::lock_guard lock(mutex_);
  delivered_.clear();
}

message::Stream TcpCarrier::stream(Destination to) const {
  for (const Way& way : ways_) {
    if (same(way.to, to) && way.socket != nullptr && !way.socket->over())
      return {way.number, way.socket->taken_bytes(), way.socket->left_bytes()};
  }
  return {};
}

void TcpCarrier::deliver(Destination from, std::unique_ptr<OpenSocket> socket) {
  const std::lock_guard lock(mutex_);
  std::erase_if(delivered_, [&](const auto& earlier) { return same(earlier.first, from); });
  delivered_.emplace_back(from, std::move(socket));
  any_delivered_.store(true);
}

// Only here, because the frames of the last burst lie in the buffers of their connections.
void TcpCarrier::renew_connections() {
  for (Way& way : ways_) {
    if (way.socket != nullptr && way.socket->over()) lose(way);
  }
  if (!any_delivered_.load()) return;
  const std::lock_guard lock(mutex_);
  for (auto& [from, socket] : delivered_) {
    Way* const known = find(from);
    Way& way = known != nullptr ? *known : ways_.emplace_back();
    way = {from, std::make_unique<FrameSocket>(std::move(socket), from.node), ++changes_};
    if (task_ != nullptr && !task_->watch(way.socket->socket().fd())) lose(way);
  }
  delivered_.clear();
  any_delivered_.store(false);
}

// ---- Frames ----

std::byte* TcpCarrier::reserve(Destination to, size_t frame_bytes) {
  const Way* const way = find(to);
  return way != nullptr && way->socket != nullptr ? way->socket->reserve(frame_bytes) : nullptr;
}

void TcpCarrier::flush() {
  for (const Way& way : ways_) {
    if (way.socket != nullptr) way.socket->flush();
  }
}

size_t TcpCarrier::receive(std::span<Bytes, message::kBurstFrames> out) {
  renew_connections();
  size_t count = 0;
  ++first_;
  for (size_t i = 0; i < ways_.size() && count < out.size(); ++i) {
    Way& way = ways_[(first_ + i) % ways_.size()];
    if (way.socket == nullptr) continue;
    if (way.socket->socket().readable()) way.socket->read();
    while (count < out.size() && !(out[count] = way.socket->next()).empty()) ++count;
  }
  return count;
}

// ---- Waiting ----

void TcpCarrier::note(SocketEvents events) {
  for (const Way& way : ways_) {
    if (way.socket != nullptr) way.socket->socket().note(events);
  }
}

bool TcpCarrier::has_news() const {
  return any_delivered_.load() || std::ranges::any_of(ways_, [](const Way& way) {
           return way.socket != nullptr && (way.socket->over() || way.socket->has_frame() ||
                                            way.socket->socket().readable());
         });
}

bool TcpCarrier::await_sockets(std::span<TcpCarrier* const> carriers, int bell, uint64_t ns,
                               std::vector<pollfd>& scratch) {
  scratch.assign(1, {bell, POLLIN, 0});
  for (const TcpCarrier* const carrier : carriers) {
    if (ns != 0 && carrier->has_news()) ns = 0;
    for (const Way& way : carrier->ways_) {
      if (way.socket != nullptr) scratch.push_back(way.socket->socket().awaited(true));
    }
  }
  const timespec timeout{static_cast<time_t>(ns / 1'000'000'000),
                         static_cast<long>(ns % 1'000'000'000)};
  if (::ppoll(scratch.data(), scratch.size(), &timeout, nullptr) <= 0) return false;
  auto polled = scratch.begin();
  for (TcpCarrier* const carrier : carriers) {
    for (Way& way : carrier->ways_) {
      if (way.socket == nullptr) continue;
      const short events = (++polled)->revents;
      way.socket->socket().note(events);
      if ((events & POLLOUT) != 0) way.socket->flush();
    }
  }
  return scratch.front().revents != 0;
}

}  // namespace caisson::transport::tcp
