// SPDX-License-Identifier: BSD-3-Clause
// The rules of sessions and of the names that they hold. Locks, elections, claims, ephemeral
// entries and services are all a queue under a key, whose first element holds the key.
#pragma once

#include <set>
#include <vector>

#include "caisson/recipes/coordination.hpp"

namespace caisson::recipes {

struct CoordinationCommand {
  // `take` is refused if the key is held. `queue` waits behind the holder.
  enum class Op : uint8_t { open = 1, renew, close, take, queue, drop };
  Op op = Op::renew;
  Session session{};  // 0: the value is the owner of a claim
  std::string_view key{};
  std::string_view value{};
  uint64_t ttl_ns = 0;
  auto fields() { return std::tie(op, session, key, value, ttl_ns); }
};

class CoordinationRules final : public Machine {
 public:
  // `take` and `queue` are answered by a token, which is 0 for a session that has to wait.
  Result<std::string> apply(std::string_view command, Context& context) override;
  void expire(Lease lease, Context& context) override;
  std::string save() const override { return encode(sessions_, queues_); }
  bool load(std::string_view saved) override { return decode(saved, sessions_, queues_); }
  bool may_grow(std::string_view command) const override;

  std::optional<Holder> holder(const std::string& key) const;
  Holders holders(const std::string& prefix, size_t hidden) const;  // without `hidden` first bytes
  std::optional<uint64_t> ttl_ns(Session session) const;            // none: it has ended
  // The position of its last command that this copy has applied itself; 0: none.
  Position heard(Session session) const;

 private:
  struct SessionState {
    uint64_t ttl_ns = 0;
    std::set<std::string> keys;  // that it holds, or waits for
    Position heard;              // not replicated
    auto fields() { return std::tie(ttl_ns, keys); }
  };
  Result<std::string> take(const CoordinationCommand& command, Token now);
  void drop(const std::string& key, Session session, std::string_view owner, Token now);

  std::map<Session, SessionState> sessions_;
  std::map<std::string, std::vector<Holder>> queues_;  // none is empty
};

tl::unexpected<Error> session_ended(Session session);

}  // namespace caisson::recipes
