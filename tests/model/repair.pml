// SPDX-License-Identifier: BSD-3-Clause
/* One repair without a leader (core/replication/hole_filler.cpp), of a log on a disk with one hole.
 * The peer shares any prefix with that log, and may go on with entries of a deposed leader. An
 * entry continues a chain only after its own predecessors.
 *   I1  a replica that votes again has no other entries than it had
 *   I2  it has all that a header calls committed; and all that it had, unless the hole begins after
 *       its saved cursor */
#define P 5
byte own[P + 1];             /* the term of each position */
byte first, last;            /* of the hole */
byte cursor, hint, witness;  /* the last header says `hint`, and has the term `witness` */
byte shared, theirs, other;  /* after `shared`, the peer has the term `other`, through `theirs` */
byte at, term, broken;
bool foreign, endless;

#define GOAL (cursor > hint -> cursor : hint)
#ifdef MUTANT_ANY_TERM
#define SAME_LOG true
#else
#define SAME_LOG (at <= cursor || term >= witness)
#endif
#ifdef MUTANT_OPEN_HOLE
#define ENDS true
#else
#define ENDS (!endless || first > cursor)
#endif

init {
  for (at : 1 .. P) {
    if
    :: at > 1 -> own[at] = own[at - 1]
    :: own[at] = own[at - 1] + 2
    fi
  }
  select(first : 1 .. P);
  select(last : first .. P);
  select(cursor : 0 .. P);
  if
  :: last < P -> select(hint : first .. (P - 1)); witness = own[P]
  :: skip
  fi;
  GOAL >= first;  /* otherwise the hole is a tail */
  select(shared : (first - 1) .. P);
  select(theirs : shared .. P);
  select(other : own[shared] .. (2 * P + 1));
  other % 2 == 1 || (other == own[shared] && shared < P && own[shared + 1] != other);
  at = first - 1;
  do
  :: !foreign && at >= last && at < P -> at++; term = own[at]; endless = false
  :: at < last && at < shared -> at++; term = own[at]; endless = true
  :: (foreign || at < last) && at >= shared && at < theirs && at + 1 != cursor &&
     (other <= witness || other <= own[cursor]) -> at++; term = other; endless = true; foreign = true
  :: else -> break
  od;
  at >= GOAL && SAME_LOG && ENDS;
#ifdef REACH
  broken = 10; assert(broken != 10);
#endif
  if
  :: foreign -> broken = 1; assert(broken != 1)
  :: at < hint || (first <= cursor && at < P) -> broken = 2; assert(broken != 2)
  :: else
  fi
}
