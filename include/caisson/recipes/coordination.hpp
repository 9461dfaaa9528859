// SPDX-License-Identifier: BSD-3-Clause
// Sessions, locks, elections, unique names, ephemeral entries and a registry of services, in one
// log. A lock, an election, a claim, an ephemeral entry and a service may have the same name.
// state_machine.hpp lists the errors of every call.
//
// A lease does not stop its holder, which may be paused for any time. Only the token protects a
// resource: send it with each request, and let the resource check it with a Fence.
#pragma once

#include <map>
#include <optional>

#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

// Any handle may use a session. Calls with a session that has ended fail with `fenced`, except
// close_session(). A call that frees a name returns ok also if the caller does not hold the name.
using Session = Lease;

struct Holder {
  std::string value;
  Token token;      // greater than that of every earlier holder
  Session session;  // 0 for a name of claim(), which needs no session
  bool operator==(const Holder&) const = default;
  auto fields() { return std::tie(value, token, session); }
};
using Holders = std::map<std::string, Holder>;

enum class Contest : uint8_t { lock, election };
// A lock or an election, as the copy of one handle has it.
struct Standing {
  Position applied;       // the copy contains every entry through here
  Holder holder;          // session 0: there is none
  Position holder_heard;  // the holder's last command that this handle has applied; 0: none
  uint64_t holder_ttl_ns = 0;
  bool session_lasts = false;  // of the session in the call
};

// The check at a resource. Store `highest` atomically with the data that it protects.
struct Fence {
  Token highest;
  [[nodiscard]] bool admit(Token token) {
    if (token < highest) return false;
    highest = token;
    return true;
  }
};

// After timed_out, every call but open_session() may simply be repeated.
class Coordinator : public Handle {
 public:
  static Result<Coordinator> open(Log& log, const Options& options = {});

  // The session ends once it was not renewed for `ttl_ns`. It then loses everything that it holds.
  Result<Session> open_session(uint64_t ttl_ns);
  Result<void> renew(Session session);
  Result<void> close_session(Session session);

  // Waits in the order of arrival, and renews the session meanwhile. A session that holds the lock
  // gets its token again. busy: the session did not get the lock within `wait_ns`, and has left the
  // queue. After another error the session may still wait, and get the lock; call lock() or
  // unlock().
  Result<Token> lock(Session session, std::string_view name, uint64_t wait_ns);
  // As lock(), but `busy` also waits until the holder has renewed its session. Only a handle that
  // stays for a whole lease ends a dead holder's session, so short waits in short-lived handles
  // would be refused for ever. A holder with a longer lease than `session` is not awaited.
  Result<Token> lock_or_outlast(Session session, std::string_view name, uint64_t wait_ns);
  Result<void> unlock(Session session, std::string_view name);

  // As lock() and unlock(). `value` tells the others how to reach the leader.
  Result<Token> campaign(Session session, std::string_view election, std::string_view value,
                         uint64_t wait_ns);
  Result<void> resign(Session session, std::string_view election);
  Result<std::optional<Holder>> leader(std::string_view election);
  // Waits for a leader with a token above `after`, and renews no session. timed_out.
  Result<Holder> await_leader(std::string_view election, Token after, uint64_t wait_ns);

  // For many waits on one handle. enqueue() takes a place in the queue, and does not wait for the
  // holder. Then call poll() and renew() until standing() names the session as the holder, or leave
  // with unlock() or resign(). standing() asks no node. On another handle, its result counts only
  // once `applied` has reached that of enqueue().
  Result<Standing> enqueue(Session session, Contest contest, std::string_view name,
                           std::string_view value = {});
  Standing standing(Session session, Contest contest, std::string_view name) const;

  // Gives the name to `owner` until release(). The owner may repeat the call, and gets the same
  // token. exists: the name has another owner.
  Result<Token> claim(std::string_view name, std::string_view owner);
  Result<void> release(std::string_view name, std::string_view owner);
  Result<std::optional<Holder>> claimant(std::string_view name);

  // A name with a value, which ends with its session. The session may change the value. exists: the
  // name belongs to another session.
  Result<Token> set_ephemeral(Session session, std::string_view name, std::string_view value);
  Result<void> erase_ephemeral(Session session, std::string_view name);
  Result<Holders> ephemerals(std::string_view prefix);

  // As the ephemeral entries. Holder::value is the address of an instance.
  Result<Token> announce(Session session, std::string_view service, std::string_view instance,
                         std::string_view address);
  Result<void> withdraw(Session session, std::string_view service, std::string_view instance);
  Result<Holders> instances(std::string_view service);
  // Waits until the instances differ from `known`, and renews no session. timed_out.
  Result<Holders> await_instances(std::string_view service, const Holders& known, uint64_t wait_ns);

 private:
  explicit Coordinator(Handle handle) : Handle(std::move(handle)) {}
  Result<Token> queue_for(Session session, const std::string& key, std::string_view value,
                          uint64_t wait_ns, bool outlast = false);
  Result<Token> take(Session session, const std::string& key, std::string_view value);
  Result<void> drop(Session session, const std::string& key, std::string_view value = {});
  Result<std::optional<Holder>> holder(const std::string& key);
};

}  // namespace caisson::recipes
