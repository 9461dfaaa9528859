/* SPDX-License-Identifier: BSD-3-Clause */
/* The map, locks and elections for C. The rules of caisson.h for the binary interface, errors,
 * timeouts and fork hold here, too, and the functions are in the same libraries.
 *
 * Each function does what the C++ call of the same name does; see recipes/map.hpp and
 * recipes/coordination.hpp. recipes/state_machine.hpp lists the errors that every call may return.
 * Two of them matter for each write: after CAISSON_AGAIN it was not taken, and after
 * CAISSON_TIMED_OUT it was taken, and the handle sends it again in its next calls.
 *
 * A map and a coordinator each need a log of their own. Free them, and all watches, before their
 * client or engine.
 *
 * Threads. A coordinator belongs to one thread at a time, and so does a map together with its
 * watches. The call of a second thread returns CAISSON_BUSY. Open a handle for each thread that
 * waits. Do not free a handle during a call on it.
 *
 * Memory. The library copies every argument before the call returns. A caisson_bytes of size 0 may
 * have NULL as its data. The bytes of results do not end with a 0. After a failure, a handle in
 * `out` is NULL, and other results are unchanged. */
#ifndef CAISSON_RECIPES_H
#define CAISSON_RECIPES_H

/* NOLINTBEGIN: the checks for C++ do not apply to C. */
#include "caisson/caisson.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct {
  uint64_t size, timeout_ns; /* of each call; 0: 10 s */
  const char* name;          /* recipes::Options::name; may be NULL */
  uint64_t read_only;
} caisson_recipe_options;

/* ---- The map ----
 *
 * The pointers in a result are valid until the next call on the map or on one of its watches, or
 * until the last of these handles is freed. They may be arguments of that next call. */

typedef struct caisson_map caisson_map;
typedef struct {
  caisson_bytes bytes;
  uint64_t version; /* the position of the entry that wrote it; 0: the key is absent */
} caisson_value;
typedef struct {
  caisson_bytes key;
  caisson_value value;
} caisson_item;
typedef struct {
  const caisson_item* items; /* in the order of their keys */
  size_t count;
} caisson_items;

enum {
  CAISSON_STEP_IF_VERSION = 1, /* `version`; 0: if the key is absent */
  CAISSON_STEP_IF_EQUAL = 2,   /* `value` */
  CAISSON_STEP_PUT = 3,        /* `value` */
  CAISSON_STEP_ERASE = 4,
  CAISSON_STEP_INCREMENT = 5, /* `by` */
  CAISSON_STEP_GET = 6,
};
typedef struct {
  uint64_t kind;
  caisson_bytes key, value;
  uint64_t version;
  int64_t by;
} caisson_step;
typedef struct {
  uint64_t applied;            /* 0: a condition did not hold, and nothing was written */
  uint64_t version;            /* of the keys that were written */
  const caisson_value* values; /* one for each step that gets or increments */
  size_t value_count;
} caisson_outcome;

caisson_code caisson_map_open(caisson_log* log, const caisson_recipe_options* options,
                              caisson_map** out);
/* An absent key is CAISSON_OK, with version 0. */
caisson_code caisson_map_get(caisson_map* map, caisson_bytes key, caisson_value* out);
caisson_code caisson_map_list(caisson_map* map, caisson_bytes prefix, caisson_items* out);
caisson_code caisson_map_put(caisson_map* map, caisson_bytes key, caisson_bytes value);
caisson_code caisson_map_erase(caisson_map* map, caisson_bytes key);
/* `expected` NULL: the key must be absent. `was_set` 0: the key has another value. */
caisson_code caisson_map_compare_and_set(caisson_map* map, caisson_bytes key,
                                         const caisson_bytes* expected, caisson_bytes value,
                                         int* was_set);
/* `sum` may be NULL. CAISSON_INVALID: the value is no decimal int64_t, or would overflow. */
caisson_code caisson_map_increment(caisson_map* map, caisson_bytes key, int64_t by, int64_t* sum);
/* The steps take effect all or none. Every condition is checked before the first write. */
caisson_code caisson_map_transact(caisson_map* map, const caisson_step* steps, size_t count,
                                  caisson_outcome* out);
/* Of the last write, after CAISSON_TIMED_OUT. */
caisson_code caisson_map_last_outcome(caisson_map* map, caisson_outcome* out);
/* Its watches stay usable. */
void caisson_map_free(caisson_map* map);

typedef struct caisson_watch caisson_watch;
typedef struct {
  caisson_bytes key, value;
  uint64_t version, erased;
} caisson_change;

/* `initial` gets the keys with the prefix, and may be NULL. The watch has their later changes. */
caisson_code caisson_map_watch(caisson_map* map, caisson_bytes prefix, caisson_items* initial,
                               caisson_watch** out);
/* The changes from `version` on. CAISSON_TRIMMED: the log no longer has them. */
caisson_code caisson_map_watch_from(caisson_map* map, caisson_bytes prefix, uint64_t version,
                                    caisson_watch** out);
/* Map::next_change(). The lack of news is CAISSON_TIMED_OUT, or CAISSON_NOT_YET with a timeout of
 * 0. CAISSON_TRIMMED: changes were missed; begin a new watch. */
caisson_code caisson_watch_next(caisson_watch* watch, caisson_change* out, uint64_t timeout_ns);
void caisson_watch_free(caisson_watch* watch);

/* ---- Sessions, locks and elections ----
 *
 * A session is a number, which any coordinator on the same log may use. A call with a session that
 * has ended returns CAISSON_FENCED. The library has no thread that renews a session. */

typedef struct caisson_coordinator caisson_coordinator;
/* A fencing token. Compare the terms first, and then the positions. */
typedef struct {
  uint64_t term, position;
} caisson_token;
typedef struct {
  caisson_bytes value; /* valid until the next call on the coordinator, or until it is freed */
  caisson_token token;
  uint64_t session; /* 0: there is no leader */
} caisson_holder;

caisson_code caisson_coordinator_open(caisson_log* log, const caisson_recipe_options* options,
                                      caisson_coordinator** out);
caisson_code caisson_coordinator_open_session(caisson_coordinator* coordinator, uint64_t ttl_ns,
                                              uint64_t* session);
caisson_code caisson_coordinator_renew(caisson_coordinator* coordinator, uint64_t session);
caisson_code caisson_coordinator_close_session(caisson_coordinator* coordinator, uint64_t session);
/* Renews the session while it waits. CAISSON_BUSY also means that the session did not get the lock
 * in time, and has left the queue. After another error, the session may still wait, and get the
 * lock: lock again, or unlock, on the same coordinator. */
caisson_code caisson_coordinator_lock(caisson_coordinator* coordinator, uint64_t session,
                                      caisson_bytes name, uint64_t timeout_ns, caisson_token* out);
/* As above, but CAISSON_BUSY also waits until the holder has shown that it is alive. */
caisson_code caisson_coordinator_lock_or_outlast(caisson_coordinator* coordinator, uint64_t session,
                                                 caisson_bytes name, uint64_t timeout_ns,
                                                 caisson_token* out);
caisson_code caisson_coordinator_unlock(caisson_coordinator* coordinator, uint64_t session,
                                        caisson_bytes name);
/* As a lock. `value` tells the others how to reach the leader. */
caisson_code caisson_coordinator_campaign(caisson_coordinator* coordinator, uint64_t session,
                                          caisson_bytes election, caisson_bytes value,
                                          uint64_t timeout_ns, caisson_token* out);
caisson_code caisson_coordinator_resign(caisson_coordinator* coordinator, uint64_t session,
                                        caisson_bytes election);
caisson_code caisson_coordinator_leader(caisson_coordinator* coordinator, caisson_bytes election,
                                        caisson_holder* out);
/* Waits for a leader with a token above `after`. CAISSON_TIMED_OUT. */
caisson_code caisson_coordinator_await_leader(caisson_coordinator* coordinator,
                                              caisson_bytes election, caisson_token after,
                                              uint64_t timeout_ns, caisson_holder* out);

/* For many waits on one coordinator. `is_election` 0: `name` is that of a lock. */
typedef struct {
  uint64_t applied;
  caisson_holder holder;
  uint64_t holder_heard, holder_ttl_ns, session_lasts;
} caisson_standing;
caisson_code caisson_coordinator_enqueue(caisson_coordinator* coordinator, uint64_t session,
                                         int is_election, caisson_bytes name, caisson_bytes value,
                                         caisson_standing* out);
caisson_code caisson_coordinator_standing(caisson_coordinator* coordinator, uint64_t session,
                                          int is_election, caisson_bytes name,
                                          caisson_standing* out);
/* The lack of news is CAISSON_OK. */
caisson_code caisson_coordinator_poll(caisson_coordinator* coordinator, uint64_t timeout_ns);

/* Its sessions go on until they are closed, or their time has run out. */
void caisson_coordinator_free(caisson_coordinator* coordinator);

#ifdef __cplusplus
}
#endif
/* NOLINTEND */

#endif
