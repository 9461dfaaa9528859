// SPDX-License-Identifier: BSD-3-Clause
// Atomic commit over several logs. Each participant is a state machine in a log of its own. The
// decision is an entry of a further log, so the death of a coordinator blocks no participant.
// state_machine.hpp lists the errors of every call. All these logs need different names.
#pragma once

#include <span>
#include <vector>

#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

struct TransactionId {
  std::string decisions;  // the name of the decision log
  Position position;      // of the entry that began the transaction
  auto operator<=>(const TransactionId&) const = default;
  auto fields() { return std::tie(decisions, position); }
};

enum class Verdict : uint8_t { undecided, commit, abort };
std::string_view name(Verdict verdict);

// The state of a participant. apply() takes the commands that need no transaction.
class Resource : public Machine {
 public:
  // True is a promise that commit() will succeed, so set aside what the work needs. Exactly one
  // commit() or abort() follows. False: the state is unchanged, and no call follows.
  virtual bool prepare(const TransactionId& id, std::string_view work) = 0;
  virtual void commit(const TransactionId& id, std::string_view work) = 0;
  virtual void abort(const TransactionId& id, std::string_view work) = 0;
};

// A transaction that a participant has voted on, and whose verdict it has not applied.
struct InDoubt {
  TransactionId id;
  Position prepared;  // in the participant's log
  std::string work;
  auto fields() { return std::tie(id, prepared, work); }
};
// Needs no Resource, and appends nothing. invalid: the log is not that of a participant.
Result<std::vector<InDoubt>> list_in_doubt(Log& log, uint64_t timeout_ns);

class Decisions : public Handle {
 public:
  static Result<Decisions> open(Log& log, const Options& options = {});

  // The transaction aborts unless it is decided within `ttl_ns`. invalid: there is no name, or one
  // occurs twice.
  Result<TransactionId> begin(const std::vector<std::string>& participants, uint64_t ttl_ns);
  // Proposes to commit if `yes` names all participants, and else to abort. Returns the verdict,
  // which is the first proposal in the log. aged_out: as verdict().
  Result<Verdict> decide(const TransactionId& id, const std::vector<std::string>& yes);
  // aged_out: no participant waits for the verdict, and 4096 later transactions have ended ·
  // invalid: the transaction belongs to another decision log.
  Result<Verdict> verdict(const TransactionId& id);

 private:
  friend class Participant;
  explicit Decisions(Handle handle) : Handle(std::move(handle)) {}
  Result<void> owns(const TransactionId& id) const;
};

enum class Undecided : uint8_t { wait, propose_abort };

class Participant : public Handle {
 public:
  static Result<Participant> open(Log& log, std::string_view kind,
                                  std::shared_ptr<Resource> resource, const Options& options = {});

  Result<Answer> submit(std::string_view command);  // for Resource::apply()
  // Returns the vote. Repeat the call only before the transaction is decided.
  Result<bool> prepare(const TransactionId& id, std::string_view work);
  // Appends the verdict of one transaction, if there is one, and returns it. The Resource may get
  // it only in a later call, such as sync(). A verdict that has aged out is returned as `abort`,
  // also if it was a commit that every participant has applied.
  Result<Verdict> conclude(Decisions& decisions, const TransactionId& id, Undecided undecided);
  // conclude() for every transaction of that decision log. Returns how many stay in doubt. Call it
  // now and then, because a coordinator may die.
  Result<size_t> resolve(Decisions& decisions, Undecided undecided = Undecided::wait);
  Result<std::vector<InDoubt>> in_doubt();

 private:
  friend Result<std::vector<InDoubt>> list_in_doubt(Log& log, uint64_t timeout_ns);
  explicit Participant(Handle handle) : Handle(std::move(handle)) {}
};

struct Part {
  Participant* participant = nullptr;
  std::string work;
};

// The coordinator: prepares each part, decides, and applies the verdict. An error of a
// participant's prepare() counts as a no. A participant that cannot be reached afterwards gets the
// verdict from its resolve(), and the call still returns the verdict. After an error, ask
// Decisions::verdict() about `*begun`; its position is 0 if nothing was prepared.
Result<Verdict> commit_atomically(Decisions& decisions, std::span<const Part> parts,
                                  uint64_t ttl_ns, TransactionId* begun = nullptr);

}  // namespace caisson::recipes
