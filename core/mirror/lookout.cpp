// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/lookout.hpp"

namespace caisson::mirror {

namespace {

constexpr uint64_t kLookOutEveryNs = 1'000'000'000;
constexpr uint64_t kLookOutPatienceNs = 5'000'000'000;

}  // namespace

uint64_t Lookout::turn(const LogOptions& log, std::span<const pollfd> polled, uint64_t now_ns) {
  log_ = &log;
  wires_.turn(*this, polled, now_ns);
  if (cluster_.sources() != wires_.addresses()) {
    rest();
    wires_.set_addresses(cluster_.sources());
    awaited_until_ns_.resize(cluster_.sources().size());
    ask_at_ns_ = now_ns + kLookOutEveryNs;
  }
  if (now_ns < ask_at_ns_) return ask_at_ns_;
  const size_t source = next_++ % awaited_until_ns_.size();
  if (now_ns >= awaited_until_ns_[source]) {
    wires_.hang_up(source);
    wires_.dial(source);
    awaited_until_ns_[source] = now_ns + kLookOutPatienceNs;
  }
  return ask_at_ns_ = now_ns + kLookOutEveryNs;
}

void Lookout::rest() {
  wires_.set_addresses({});
  awaited_until_ns_.clear();
}

void Lookout::on_connected(size_t source, uint64_t /*now_ns*/) {
  feed::Ask ask;
  ask.log = log_->id;
  ask.log_name = log_->name;
  ask.beat_us = kLookOutPatienceNs / 1000;
  wires_.send(source, feed::encode(1, ask));
}

bool Lookout::on_frame(size_t source, const feed::Frame& frame, uint64_t /*now_ns*/) {
  if (frame.prefix.kind != feed::Kind::state) return true;
  if (const auto state = feed::decode_state(frame.body); state && state->cluster)
    cluster_.take(*state->cluster, state->news.path.empty());
  end_question(source);
  return true;
}

void Lookout::end_question(size_t source) {
  wires_.hang_up(source);
  awaited_until_ns_[source] = 0;
}

}  // namespace caisson::mirror
