// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/lasting_request.hpp"

#include "base/deadline.hpp"
#include "core/client/refusals.hpp"

namespace caisson::client {

namespace {

constexpr uint64_t kRarelyNs = 500'000'000;

}  // namespace

LastingRequest::LastingRequest(engine::RemoteLog& log, Needs needs, Make make)
    : no_quorum_after_ns_(log.context().no_quorum_after_ns()),
      link_(log.take_link()),
      needs_(needs),
      of_one_replica_(log.only() != ReplicaId{}),
      make_(std::move(make)) {}

Result<protocol::ReplyBody> LastingRequest::next_any(uint64_t deadline_ns) {
  auto reply = await(deadline_ns);
  if (!reply && reply.error().code != Code::timed_out) failure_ = reply.error();
  // The application takes entries until there is none, and only then returns to its event loop.
  link_->want(reply ? LeaderLink::Wanted::now : LeaderLink::Wanted::for_replies);
  return reply;
}

Result<protocol::ReplyBody> LastingRequest::await(uint64_t deadline_ns) {
  const uint64_t began_ns = monotonic_ns();
  const bool called_rarely = began_ns > called_ns_ + kRarelyNs;
  for (bool ran = false; !ran || !link_->hopeless(needs_); ran = true) {
    const uint64_t now_on = link_->connection(needs_);
    // A handshake takes several steps, and would time out if a caller that polls rarely made one
    // each time.
    if (now_on == 0 && called_rarely)
      deadline_ns = std::max(deadline_ns, began_ns + kRarelyNs / 10);
    if (now_on != 0 && now_on != sent_on_) {
      id_ = link_->send(make_());
      sent_on_ = now_on;
    }
    called_ns_ = ran ? monotonic_ns() : began_ns;
    while (auto reply = link_->receive()) {
      if (reply->id != id_) continue;
      const auto* const failed = std::get_if<protocol::Failed>(&reply->body);
      if (failed == nullptr) return std::move(reply->body);
      sent_on_ = 0;
      if (!passes_with_the_lead(failed->code) && (of_one_replica_ || !has_withdrawn(*failed)))
        return fail(failed->code, failed->message);
      link_->give_up({failed->code, failed->message});
    }
    const bool over = ran && (called_ns_ >= deadline_ns || interrupted());
    // A call that may wait does so, or a loop that ignores this error would spin.
    if (link_->unserved_ns() >= no_quorum_after_ns_ &&
        (over || (ran && called_ns_ - began_ns >= no_quorum_after_ns_)))
      return fail(Code::no_quorum, link_->failure().message);
    if (over) return fail(Code::timed_out, {});
    link_->run(deadline_ns);
  }
  return tl::unexpected(link_->failure());
}

Result<void> LastingRequest::contact() const {
  if (link_->served()) return {};
  return tl::unexpected(link_->failure());
}

std::string LastingRequest::explain(Code code) const {
  if (code == failure_.code) return failure_.message;
  const bool dry = code == Code::timed_out || code == Code::not_yet;
  return dry && !link_->served() ? link_->failure().message : std::string();
}

}  // namespace caisson::client
