/* SPDX-License-Identifier: BSD-3-Clause */
/* caisson for C, and for other languages through C (R50). Link with -lcaisson-c.
 *
 * Each function does what the C++ call of the same name does, with the same rules for threads; see
 * caisson.hpp and the headers beside it.
 *
 * Binary interface. A program that is built against this header runs with every later
 * libcaisson-c.so.1. Handles are opaque. Numbers and results keep their values and layouts. Options
 * begin with their own size, and may grow at their end. In options, 0 is the default of every
 * field, and NULL is the default of all.
 *
 * Errors. A function returns CAISSON_OK or another code. caisson_message() then has the cause and
 * the remedy. NULL for a required pointer is CAISSON_INVALID. Functions that free take NULL.
 *
 * A set of replicas is a word with bit i for replica i. */
#ifndef CAISSON_CAISSON_H
#define CAISSON_CAISSON_H

/* NOLINTBEGIN: the checks for C++ do not apply to C. */
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef int32_t caisson_code; /* explained at Code in types.hpp */
enum {
  CAISSON_OK = 0,
  CAISSON_AGAIN = 1,
  CAISSON_NOT_LEADER = 2,
  CAISSON_FENCED = 3,
  CAISSON_CLOSED = 4,
  CAISSON_INDEFINITE = 5,
  CAISSON_TIMED_OUT = 6,
  CAISSON_NOT_APPENDED = 7,
  CAISSON_TRIMMED = 8,
  CAISSON_NOT_YET = 9,
  CAISSON_HELD = 10,
  CAISSON_NO_QUORUM = 11,
  CAISSON_INVALID = 12,
  CAISSON_TOO_LARGE = 13,
  CAISSON_UNSUPPORTED = 14,
  CAISSON_EXISTS = 15,
  CAISSON_NOT_FOUND = 16,
  CAISSON_WRONG_CLUSTER = 17,
  CAISSON_WRONG_VERSION = 18,
  CAISSON_STALE_STREAM = 19,
  CAISSON_BROKEN_STREAM = 20,
  CAISSON_AGED_OUT = 21,
  CAISSON_IDENTITY_REUSED = 22,
  CAISSON_DENIED = 23,
  CAISSON_BUSY = 24,
  CAISSON_DAMAGED = 25,
  CAISSON_AMNESIA = 26,
  CAISSON_NO_SPACE = 27,
  CAISSON_IO = 28,
  CAISSON_INTERNAL = 29,
  CAISSON_WRONG_VIEW = 30,
  CAISSON_REVOKED = 31,
};
enum {
  CAISSON_VOLATILE = 1,
  CAISSON_LOCAL = 2,
  CAISSON_REPLICATED = 3,
  CAISSON_PERSISTED = 4,
  CAISSON_ALL = 5,
};
enum { CAISSON_READ_LOG = 1, CAISSON_READ_LEADER = 2, CAISSON_READ_PROOF = 3 };
#define CAISSON_NO_DEADLINE UINT64_MAX

const char* caisson_version(void);
const char* caisson_code_name(caisson_code code);
/* Of the last failure on this thread; valid until its next call. */
const char* caisson_message(void);

/* ---- Engines and clients. Free their appenders, subscriptions and events first. ---- */

typedef struct caisson_engine caisson_engine;
typedef struct caisson_client caisson_client;
typedef struct caisson_log caisson_log; /* belongs to its engine or client */

caisson_code caisson_engine_create(const char* configuration_file, int joining);
caisson_code caisson_engine_open(const char* configuration_file, caisson_engine** out);
caisson_code caisson_engine_wait_ready(caisson_engine* engine, uint64_t timeout_ns);
caisson_code caisson_engine_open_log(caisson_engine* engine, const char* name, caisson_log** out);
caisson_code caisson_engine_poll(caisson_engine* engine, uint32_t* work);
caisson_code caisson_engine_suspected(caisson_engine* engine, uint64_t* replicas);
caisson_code caisson_engine_close(caisson_engine* engine);
void caisson_engine_free(caisson_engine* engine);

caisson_code caisson_client_connect(const char* configuration_file, caisson_client** out);
caisson_code caisson_client_connect_to(const char* const* addresses, size_t count,
                                       const char* ca_file, const char* certificate_file,
                                       const char* key_file, caisson_client** out);
caisson_code caisson_client_open_log(caisson_client* client, const char* name, caisson_log** out);
caisson_code caisson_client_close(caisson_client* client);
void caisson_client_free(caisson_client* client);

/* ---- Logs ---- */

typedef struct {
  const void* data;
  size_t size;
} caisson_bytes;
typedef struct {
  uint64_t client, incarnation, sequence;
} caisson_identity;
typedef struct {
  uint64_t leader, term, is_self;
} caisson_leadership;
typedef struct {
  uint64_t submitted, replicated, persisted, committed, delivered, applied, trimmed;
} caisson_marks;
typedef struct {
  uint64_t view, position, committed, voters, outgoing, learners, joining, leaving, standbys;
} caisson_members;
typedef struct {
  uint64_t size, add, learn, remove, standby, view;
} caisson_member_change;

/* The payload is valid until this thread reads again. */
caisson_code caisson_log_read(caisson_log* log, uint64_t position, caisson_bytes* payload,
                              uint64_t* term);
caisson_code caisson_log_read_point(caisson_log* log, uint32_t path, uint64_t timeout_ns,
                                    uint64_t* position);
caisson_code caisson_log_wait_for(caisson_log* log, uint64_t position, uint64_t timeout_ns);
caisson_code caisson_log_leadership(caisson_log* log, caisson_leadership* out);
caisson_code caisson_log_marks(caisson_log* log, caisson_marks* out);
caisson_code caisson_log_members(caisson_log* log, caisson_members* out);
/* The text is valid until this thread asks for a status again. */
caisson_code caisson_log_status_json(caisson_log* log, const char** out);
caisson_code caisson_log_mark_applied(caisson_log* log, uint64_t position);
caisson_code caisson_log_trimmable(caisson_log* log, uint64_t* position);
caisson_code caisson_log_trim(caisson_log* log, uint64_t position);
caisson_code caisson_log_change_members(caisson_log* log, const caisson_member_change* change,
                                        uint64_t timeout_ns);
caisson_code caisson_log_hand_over(caisson_log* log, uint32_t to, uint64_t timeout_ns);

/* ---- Appending ---- */

typedef struct caisson_appender caisson_appender;
typedef struct {
  uint64_t size, client, timeout_ns;
  caisson_identity told;
  uint32_t outstanding_max, resume, await_leadership, forward;
} caisson_appender_options;
typedef struct {
  uint64_t size, durability, timeout_ns, view;
  caisson_bytes name;
} caisson_append_options;
typedef struct {
  uint64_t tag, position, term;
  caisson_code code;
} caisson_completion;
typedef struct {
  uint64_t incarnation, first_sequence, last_sequence, noted;
} caisson_apology;

caisson_code caisson_log_appender(caisson_log* log, const caisson_appender_options* options,
                                  caisson_appender** out);
/* Returns the code of the completion. `out` may be NULL. */
caisson_code caisson_append(caisson_appender* appender, const void* data, size_t size,
                            const caisson_append_options* options, caisson_completion* out);
caisson_code caisson_append_async(caisson_appender* appender, const void* data, size_t size,
                                  uint64_t tag, const caisson_append_options* options);
caisson_code caisson_append_batch_async(caisson_appender* appender, const caisson_bytes* payloads,
                                        size_t count, uint64_t tag,
                                        const caisson_append_options* options);
/* Takes up to 256 at a time. With a timeout of 0 it does not wait. */
caisson_code caisson_appender_completions(caisson_appender* appender, caisson_completion* out,
                                          size_t room, uint64_t timeout_ns, size_t* count);
/* Returns `code`, which is that of a completion, and sets caisson_message(). */
caisson_code caisson_appender_explain(caisson_appender* appender, caisson_code code);
caisson_code caisson_appender_flush(caisson_appender* appender, uint64_t timeout_ns);
caisson_code caisson_appender_make_durable(caisson_appender* appender, uint64_t timeout_ns);
caisson_code caisson_appender_last_identity(caisson_appender* appender, caisson_identity* out);
caisson_code caisson_appender_acknowledged(caisson_appender* appender, caisson_identity* out);
/* CAISSON_NOT_FOUND: `index` lies after the last apology. */
caisson_code caisson_appender_apology(caisson_appender* appender, size_t index,
                                      caisson_apology* out);
caisson_code caisson_appender_take_apologies(caisson_appender* appender, uint64_t through,
                                             uint64_t timeout_ns);
void caisson_appender_free(caisson_appender* appender);

/* ---- Following. With a timeout of 0, the lack of news is CAISSON_NOT_YET. ---- */

typedef struct caisson_subscription caisson_subscription;
typedef struct {
  uint64_t size, hold_ttl_ns;
  const char* name;
} caisson_subscribe_options;
typedef struct {
  uint64_t position, term;
  caisson_identity identity;
  caisson_bytes payload; /* valid until the next call on the subscription */
} caisson_entry;

caisson_code caisson_log_subscribe(caisson_log* log, uint64_t from,
                                   const caisson_subscribe_options* options,
                                   caisson_subscription** out);
caisson_code caisson_subscription_next(caisson_subscription* subscription, caisson_entry* out,
                                       uint64_t timeout_ns);
caisson_code caisson_subscription_passed(caisson_subscription* subscription, uint64_t* position);
void caisson_subscription_free(caisson_subscription* subscription);

typedef struct caisson_events caisson_events;
enum {
  CAISSON_EVENT_LEADER = 1,
  CAISSON_EVENT_VIEW = 2,
  CAISSON_EVENT_SUSPECTED = 3,
  CAISSON_EVENT_RECOVERED = 4,
  CAISSON_EVENT_SLOW = 5,
  CAISSON_EVENT_KEEPS_PACE = 6,
  CAISSON_EVENT_STANDBY_AT_BOUND = 7,
  CAISSON_EVENT_STANDBY_WITHIN_BOUND = 8,
};
typedef struct {
  uint64_t kind, replica, term, view;
} caisson_event;

caisson_code caisson_log_events(caisson_log* log, caisson_events** out);
caisson_code caisson_events_next(caisson_events* events, caisson_event* out, uint64_t timeout_ns);
void caisson_events_free(caisson_events* events);

#ifdef __cplusplus
}
#endif
/* NOLINTEND */

#endif
