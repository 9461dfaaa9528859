// SPDX-License-Identifier: BSD-3-Clause
// A request with many replies, which is made again at every new node. One thread at a time.
#pragma once

#include "core/client/remote_log.hpp"

namespace caisson::client {

class LastingRequest {
 public:
  // Returns the request for a new node.
  using Make = std::function<protocol::RequestBody()>;
  LastingRequest(engine::RemoteLog& log, Needs needs, Make make);

  // The next reply. timed_out · no_quorum: see ClientOptions::no_quorum_after_ns · the refusal of a
  // node, after which the next call makes the request again.
  template <class Answer>
  Result<Answer> next(uint64_t deadline_ns) {
    for (;;) {
      auto reply = next_any(deadline_ns);
      if (!reply) return tl::unexpected(std::move(reply.error()));
      if (auto* const answer = std::get_if<Answer>(&*reply)) return std::move(*answer);
    }
  }
  void renew() { sent_on_ = 0; }  // the node has ended the request, and the next call makes it anew

  Result<void> contact() const;  // as Subscription::contact()
  // Gives a timeout its reason.
  Error explained(const Error& error) const {
    return error.code == Code::timed_out ? link_->failure() : error;
  }
  std::string explain(Code code) const;  // as AnySubscription::explain()
  LeaderLink& link() { return *link_; }

 private:
  Result<protocol::ReplyBody> next_any(uint64_t deadline_ns);
  Result<protocol::ReplyBody> await(uint64_t deadline_ns);

  const uint64_t no_quorum_after_ns_;
  const std::unique_ptr<LeaderLink> link_;
  const Needs needs_;
  const bool of_one_replica_;
  const Make make_;
  uint64_t sent_on_ = 0;
  uint64_t id_ = 0;
  uint64_t called_ns_ = 0;
  Error failure_{Code::ok, {}};  // the last one that was no timeout
};

}  // namespace caisson::client
