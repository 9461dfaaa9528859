// SPDX-License-Identifier: BSD-3-Clause
// One log, as an application sees it. See caisson.hpp for threads and fork, and client.hpp for
// the log of a client.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "caisson/appender.hpp"
#include "caisson/events.hpp"
#include "caisson/hold.hpp"
#include "caisson/members.hpp"
#include "caisson/orphans.hpp"
#include "caisson/reads.hpp"
#include "caisson/status.hpp"
#include "caisson/subscription.hpp"
#include "caisson/types.hpp"

namespace caisson {

namespace engine {
class AnyLog;
class EngineImpl;
class RemoteLog;
struct HandleAccess;
}  // namespace engine

class Client;
class Engine;

// The leader, as this replica knows it.
struct Leadership {
  ReplicaId leader;  // 0: none is known
  Term term;
  bool is_self = false;  // this replica leads and serves
};

struct LogOverview {
  Leadership leadership;
  Marks marks;
  Members members;
  std::vector<StandbyLag> standbys;
};

class Log {
 public:
  const std::string& name() const;

  // Opens a stream, on the leader only, unless AppenderOptions::forward is set. It first allocates
  // memory for `outstanding_max` appends, also if it then fails. not_leader · timed_out · no_quorum
  // · closed · AppenderOptions names more.
  Result<std::unique_ptr<Appender>> appender(const AppenderOptions& options = {});

  // Copies the payload of a committed entry into `out`, which is resized. Errors: not_yet: the
  // entry is not committed here · trimmed: it was dropped · damaged: it is corrupt · not_found:
  // caisson wrote this entry for itself; skip it. With an archive, not_yet also means that the
  // entry is being fetched from a peer, and damaged that no peer has given it.
  [[nodiscard]] Code read(Position position, std::vector<std::byte>& out,
                          Token* token = nullptr) const;
  // A session read: first waits until this replica has committed options.minimum. not_yet: it had
  // not in time.
  [[nodiscard]] Code read(Position position, const ReadOptions& options,
                          std::vector<std::byte>& out, Token* token = nullptr) const;

  // Returns the position up to which a linearizable read has to go. Any replica can be asked. Every
  // entry that any leader acknowledged before the call, at `persisted` or `all`, lies at or below
  // this position, and is committed on this replica. no_quorum: no replica could prove in time that
  // it leads · timed_out: the entries have not arrived on this replica in time · again: the log is
  // full, or too many reads wait · closed. On the leader, ReadPath::leader costs a few loads. With
  // an inline poller, this path allocates no memory and makes no system call.
  [[nodiscard]] Result<Position> read_point(ReadPath path, uint64_t timeout_ns);

  // Delivers the entries from `from` on. Position{0} begins at the oldest entry that the log still
  // has, and is `damaged` if this replica lacks that entry. trimmed · set_back
  // (SubscribeOptions::seen) · closed · too_large: 1024 subscriptions and holds exist already.
  Result<std::unique_ptr<Subscription>> subscribe(Position from,
                                                  const SubscribeOptions& options = {});

  // The position of the first entry from this time on, by the clocks of the leaders. Entries
  // of up to 0.1 s before it may follow, too. All earlier entries lie below that position. It is
  // never a trimmed one, and is tail() + 1 for a time in the future. unsupported: this replica has
  // neither an archive nor retention · not_yet, damaged: its archive lacks that time · closed.
  Result<Position> position_at(std::chrono::system_clock::time_point time) const;

  // Reports changes of the leader, the view, and the health of the replicas. closed.
  Result<std::unique_ptr<Events>> events();

  // Waits until this replica knows that some entry is committed at `position`.
  [[nodiscard]] Code wait_for(Position position, uint64_t timeout_ns) const;
  // Waits until this very entry is committed, and so is durable with all entries before it. Any
  // thread may ask, on any replica. `entry` is the Completion::token() of an append at any level.
  // not_appended: the entry is lost, and another one has its position or will get it · trimmed: a
  // later leader has trimmed the position, so the log cannot tell · timed_out · closed.
  [[nodiscard]] Code wait_for(Token entry, uint64_t timeout_ns) const;

  // Keeps the entries from `from` on from being trimmed, on every replica. Position{0} begins at
  // the oldest entry that the log still has. trimmed, closed, too_large: as subscribe(). A
  // subscription keeps its entries itself, and needs no such hold.
  Result<std::unique_ptr<ReaderHold>> hold(Position from, const HoldOptions& options = {});

  // The last position that this replica knows to be committed. This is a stale read, also on the
  // leader, which may have been deposed without knowing it yet. See read_point().
  Position tail() const;
  Marks marks() const;
  Leadership leadership() const;
  Token token() const;  // a fencing token: the term led or followed, and tail()
  // Several of these calls in one. A client whom no node answers gets an error here, and not the
  // last answer. no_quorum · denied · closed.
  Result<LogOverview> ask_overview() const;

  // Leader only: drops all entries through `position`, if every voter has durably applied them and
  // no reader holds them. held: `holder` names the replica that needs them, or 0 for a reader
  // of this process · not_leader · not_yet: `position` is not committed · again: it has not ended
  // within a second, as on a slow disk, and may still take effect; repeat the call · closed.
  // A recipe, a store or RocksDB that owns the log holds the entries that its state needs.
  [[nodiscard]] Code trim(Position position, ReplicaId* holder = nullptr);
  // As above; `holder` also names the reader, and says when its hold expires.
  [[nodiscard]] Code trim(Position position, TrimHolder& holder);
  // As above, on any replica. The call goes over a connection to the leader, which needs
  // ServerOptions::enabled, and may also fail as the calls of a Client do.
  [[nodiscard]] Code trim_at_leader(Position position, TrimHolder& holder);
  // Leader only: the highest position that trim() would accept now. 0: this replica does not lead.
  // trim(trimmable()) drops all entries that no voter and no reader needs.
  Position trimmable();
  // As trimmable(), but a client's failure is an error, and not 0. no_quorum · denied · closed.
  Result<Position> ask_trimmable();

  Members members() const;  // as this replica knows them

  // How far each standby is behind; empty unless this replica leads.
  std::vector<StandbyLag> standbys() const;

  // Leader only: changes the members, and returns once the new view is in force. ok also if it was
  // in force already. ok does not say that a learner runs, or has caught up.
  //  - timed_out: a change that the leader has accepted goes on, also under a new leader. The
  //    leader may still have waited for an earlier change, or for a future standby. Ask again.
  //  - not_found: the node to be added does not run, or is no [[peer]] of the configuration.
  //    If it runs, the leader has now asked it to announce itself. Ask again.
  //  - exists: a voter cannot become a learner, or the voter to be replaced still has its region.
  //  - invalid: no voter would be left, or a standby is not a learner. Or a sound voter would leave
  //    fewer voters than the log is meant to have, and MemberChange::fewer_voters is not set.
  //  - unsupported: a future voter or standby lacks an archive, or the program of the log's owner.
  //  - held: only a removed replica may have old entries, or the state of the log's owner.
  //  - not_leader: also if the lead was lost meanwhile. members() of the new leader show more.
  //  - wrong_view.
  [[nodiscard]] Code change_members(const MemberChange& change, uint64_t timeout_ns);

  // Leader only: makes the voter `to` the leader, once all entries are persisted there. Appends are
  // answered `again` meanwhile. ok: this replica leads no more · no_quorum: `to` is not up to date,
  // or seems dead · not_found: `to` is no voter · timed_out: this replica still leads.
  [[nodiscard]] Code hand_over(ReplicaId to, uint64_t timeout_ns);

  // Reports that the application has durably applied all entries through `position`. not_yet:
  // `position` is not committed here · unsupported: LogOptions::auto_apply is true · closed.
  [[nodiscard]] Code mark_applied(Position position);

  // The orphans in this replica's salvage area. Each one is listed until it is discarded. The
  // poller's thread reads them in small pieces, so that appends go on meanwhile. closed.
  Result<Orphans> orphans(OrphanPayloads payloads = OrphanPayloads::left_out);

  // Durably discards a record of this replica's salvage area. Call it once the entries were
  // appended again, or are not needed. not_found: no such record, or no longer · not_yet: this
  // replica's log ends in the same entries again, and they may still be committed; repeat the call
  // once the replica follows a leader · closed.
  [[nodiscard]] Code discard_orphans(uint64_t id);

  // The state of this replica; for a Client, that of the node which answers. closed: in the child
  // of a fork · for a Client, the codes of its other calls.
  Result<monitoring::LogStatus> status() const;
  // The same as a JSON object; "{}" in place of an error.
  std::string status_json() const;

  // The cause and the remedy of a code that a call of this thread has just returned, for people.
  std::string explain(Code code) const;

 private:
  friend class engine::EngineImpl;
  friend class Client;
  friend struct engine::HandleAccess;
  Log(engine::AnyLog* impl, engine::RemoteLog* remote) : impl_(impl), remote_(remote) {}
  template <class Call>
  auto at_log(Call call) const;
  engine::AnyLog* impl_;       // in a client the same as remote_
  engine::RemoteLog* remote_;  // the way to the leader
};

}  // namespace caisson
