// SPDX-License-Identifier: BSD-3-Clause
// Reads entries in order, in place. See caisson.hpp for threads and fork.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "caisson/appender.hpp"
#include "caisson/members.hpp"
#include "caisson/types.hpp"

namespace caisson {

namespace engine {
class AnySubscription;
struct HandleAccess;
}  // namespace engine

class Log;
class Mirror;

// An entry in the ring, not a copy. Subscription::next says how long it is valid.
struct Entry {
  Position position;
  Term term;
  EntryIdentity identity;
  std::span<const std::byte> payload;
  const Members* members = nullptr;  // not null: this entry is a view (SubscribeOptions::views)
  bool committed = true;  // false: a speculative subscription delivered it, and may still revoke it
  constexpr Token token() const { return {term, position}; }
};

struct SubscribeOptions {
  bool views = false;                 // deliver views, too, in order with the entries
  std::string name = "subscription";  // a refused trim names it; at most 47 bytes are kept
  // A subscription keeps the entry delivered last, and all later ones, from being trimmed. This
  // ends once next() was not called for so long: that entry's payload may then be gone, and every
  // later next() returns `trimmed`. kNoDeadline: it never ends.
  uint64_t hold_ttl_ns = kNoDeadline;
  // Deliver entries as soon as this replica holds them, before they are committed.
  bool speculative = false;
  // For a reader that goes on where an earlier one stopped: its Subscription::seen(), or the token
  // of the last entry that it took. If the log does not hold that entry any more, the subscription
  // fails with set_back, and delivers nothing. With term 0, only the position has to be
  // committed. Log::subscribe(Position{0}) then begins after this entry.
  Token seen{};
};

// Delivers committed entries in order, in place. A subscription keeps its next entry, and all
// later ones, from being trimmed. It must not outlive its Engine.
class Subscription {
 public:
  ~Subscription();
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;

  // Returns the next committed entry. Its payload points into the ring. It stays valid until the
  // next call of next() or the end of the subscription, also if this replica loses the lead,
  // because committed bytes never change. Entries that caisson wrote for itself are skipped, except
  // views if SubscribeOptions::views is set. not_yet: no new entry · timed_out · trimmed: the log
  // was trimmed beyond the next entry · set_back: the log has lost an entry that this reader has
  // seen · damaged · closed. If a page of the memory is lost while a payload is read, the page
  // reads as zeros, and the next call returns damaged. On a replica with an archive, the
  // payload is a copy, and not_yet and damaged mean as much as for Log::read().
  [[nodiscard]] Code next(Entry& out);
  [[nodiscard]] Code next_wait(Entry& out, uint64_t timeout_ns);

  // How far the subscription has got: it has delivered every client's entry at or below this
  // position, and skipped caisson's own. To reach a Log::read_point(), apply the delivered entries
  // until passed() is at least as high. Position{0}: nothing was read yet.
  Position passed() const;
  // The last committed entry that the subscription has passed. Store it together with the effects
  // of the entries, and pass it as SubscribeOptions::seen after a restart. Position 0: none yet.
  Token seen() const;

  // On a speculative subscription, next() delivers copies. Entry::committed says whether the entry
  // was committed when it was copied. next() may also return revoked: the delivered entries from
  // out.position on are not in the log. Undo their effects; the entries that replace them follow.

  // A barrier for speculative subscriptions. ok: all entries delivered so far are committed, and
  // none of them will ever be revoked · revoked: some of them are not in the log, and the following
  // next() names the first one · timed_out · closed · trimmed. Other subscriptions return ok at
  // once.
  [[nodiscard]] Code flush(uint64_t timeout_ns);

  // Says what the last not_yet or timed_out meant; does not wait. ok: nothing has happened ·
  // no_quorum: no leader answers, so entries may exist that have not arrived. See also
  // ClientOptions::no_quorum_after_ns.
  Result<void> contact() const;
  // The cause and the remedy of a code that a call has just returned, for people.
  std::string explain(Code code) const;
  // As Appender::descriptor(). Whenever it is readable, call next() until it has no entry.
  // unsupported: the subscription is of an engine · io.
  Result<int> descriptor();

 private:
  friend class Log;
  friend class Mirror;
  friend struct engine::HandleAccess;
  explicit Subscription(std::unique_ptr<engine::AnySubscription> impl);
  std::unique_ptr<engine::AnySubscription> impl_;
};

}  // namespace caisson
