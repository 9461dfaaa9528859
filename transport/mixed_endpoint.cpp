// SPDX-License-Identifier: BSD-3-Clause
#include "transport/mixed_endpoint.hpp"

#include <algorithm>

namespace caisson::transport {

namespace {

Result<void> set_peers_of_parts(Introducible& near, Introducible& far, const Reach& reach) {
  const Result<void> of_near = near.set_peers(reach.near_part());
  const Result<void> of_far = far.set_peers(reach.far_part());
  return of_near ? of_far : of_near;
}

}  // namespace

// A peer that is gone stays with its part, which still has to detach it.
Result<void> MixedEndpoint::set_peers(const Reach& reach) {
  far_peers_ = (far_peers_ - reach.peers) | reach.far;
  return set_peers_of_parts(*near_, *far_, reach);
}

Result<void> MixedHeartbeats::set_peers(const Reach& reach) {
  Result<void> set = set_peers_of_parts(near_, far_, reach);
  far_peers_.store((far_peers_.load() - reach.peers) | reach.far);
  return set;
}

// Each part is revoked also if the other one fails.
Code MixedEndpoint::revoke_all() {
  const Code far = far_->revoke_all();
  const Code near = near_->revoke_all();
  if (near == Code::ok && far == Code::ok) granting_ = nullptr;
  return near != Code::ok ? near : far;
}

// Each part refuses a second grant of its own.
Result<Grant> MixedEndpoint::grant(ReplicaId writer, Term term) {
  Endpoint& part = of(writer);
  if (granting_ != nullptr && granting_ != &part)
    return fail(Code::internal, "a grant is open; it has to be revoked first (P4)");
  auto given = part.grant(writer, term);
  if (given) granting_ = &part;
  return given;
}

void MixedEndpoint::publish(const TargetCell& cell) {
  near_->publish(cell);
  far_->publish(cell);
}

void MixedEndpoint::publish_promise(Term promised, uint64_t birth) {
  near_->publish_promise(promised, birth);
  far_->publish_promise(promised, birth);
}

void MixedEndpoint::fan_out(ReplicaSet targets, Offset at, const void* source, size_t n) {
  near_->fan_out(targets - far_peers_, at, source, n);
  far_->note_stored(at + n);
}

void MixedEndpoint::fan_out_own(ReplicaSet targets, Offset at, size_t n) {
  near_->fan_out_own(targets - far_peers_, at, n);
}

std::byte* MixedEndpoint::claim(Offset at, size_t n) {
  far_->note_stored(at + n);
  return near_->claim(at, n);
}

void MixedEndpoint::complete_through(ReplicaSet targets, bool own, Offset end) {
  near_->complete_through(targets - far_peers_, own, end);
  far_->complete_through(targets & far_peers_, false, end);
}

size_t MixedEndpoint::poll(std::span<Completion> out) {
  const size_t near = near_->poll(out);
  return near + far_->poll(out.subspan(near));
}

Standing MixedEndpoint::standing_of(ReplicaId target) const {
  return far_peers_.has(target) ? Standing{} : near_->standing_of(target);
}

uint64_t MixedEndpoint::ask_standings(ReplicaSet targets) {
  const ReplicaSet far = targets & far_peers_;
  return far.empty() ? 0 : far_->ask_standings(far);
}

// A near peer is read now, which is after the round began.
Standing MixedEndpoint::standing_since(ReplicaId target, uint64_t round) const {
  return far_peers_.has(target) ? far_->standing_since(target, round) : near_->standing_of(target);
}

void MixedEndpoint::write_commit_cell(ReplicaSet targets, const CommitCell& cell) {
  near_->write_commit_cell(targets - far_peers_, cell);
  far_->write_commit_cell(targets & far_peers_, cell);
}

std::vector<std::pair<std::string_view, uint64_t>> MixedEndpoint::counters() const {
  auto all = near_->counters();
  for (const auto& count : far_->counters()) {
    const auto same =
        std::ranges::find_if(all, [&](const auto& each) { return each.first == count.first; });
    if (same == all.end()) {
      all.push_back(count);
    } else {
      same->second += count.second;
    }
  }
  return all;
}

}  // namespace caisson::transport
