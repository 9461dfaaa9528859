// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/commit_teller.hpp"

#include "base/invariant.hpp"

namespace caisson::replication {

CommitTeller::CommitTeller(Context& context, Term term, Followers& followers,
                           const CommitCounter& counter, const Writer& writer,
                           const Trimmer& trimmer, uint64_t now_ns)
    : c_(context),
      term_(term),
      followers_(followers),
      counter_(counter),
      writer_(writer),
      trimmer_(trimmer),
      seen_end_(writer.fanned_end()),
      seen_ns_(now_ns) {}

uint32_t CommitTeller::poll(uint64_t now_ns) {
  const log::Cursor& committed = counter_.committed();
  if (committed.position != seen_committed_) end_at_commit_ = c_.state.tail().end;
  // A commit counts as traffic, because a thread that has waited for it may be about to append.
  if (writer_.fanned_end() != seen_end_ || committed.position != seen_committed_) {
    seen_end_ = writer_.fanned_end();
    seen_committed_ = committed.position;
    seen_ns_ = now_ns;
  }
  const Position trim_to = trimmer_.trim_to();
  // Also tells the trim point before the first commit, because a follower may have no room for the
  // term-start entry until it has trimmed.
  if (committed.position.value == 0 && trim_to.value == 0) return 0;
  // While appends flow, their headers tell the commit mark, and no commit cell is needed.
  if (now_ns - seen_ns_ < c_.options.commit_idle_ns && told_trim_ == trim_to) return 0;
  const ReplicaSet listeners = followers_.attached() - just(c_.options.self);
  // Entries that were written after the commit carry it, however long they are under way.
  const bool carried = counter_.handed_end() > end_at_commit_ && told_trim_ == trim_to &&
                       (listeners - followers_.in_step()).empty();
  bool known = carried || up_to_date();
  for_each(listeners, [&](ReplicaId id) { known = known && followers_[id].told_commit; });
  if (known) return 0;
  CAISSON_INVARIANT(committed.position >= told_committed_ && trim_to >= told_trim_,
                    "the marks that followers are told never fall");
  CAISSON_INVARIANT(committed.position.value == 0 || committed.term == term_,
                    "a commit cell names only an entry of the leader's term (P11)");
  CAISSON_INVARIANT(trim_to <= c_.state.trimmed(),
                    "followers trim only after their leader has (P13)");
  c_.endpoint.write_commit_cell(listeners, {term_, committed.position, committed.chain, trim_to});
  told_committed_ = committed.position;
  told_trim_ = trim_to;
  for_each(listeners, [&](ReplicaId id) { followers_[id].told_commit = true; });
  return 1;
}

}  // namespace caisson::replication
