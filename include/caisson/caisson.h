/* SPDX-License-Identifier: BSD-3-Clause */
/* caisson for C, and for other languages through C. Link with -lcaisson-c. A program
 * that calls no caisson_engine_… function may link with -lcaisson-client-c instead.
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
 * Timeouts. A `timeout_ns` that is a parameter is taken as it is: 0 does not wait, and
 * CAISSON_NO_DEADLINE waits for ever. In options, 0 is the default that the field names. All other
 * calls of a client wait as long as its own timeout.
 *
 * Threads. An appender, a subscription and events belong to one thread at a time. The call of a
 * second thread returns CAISSON_BUSY.
 *
 * Fork. In a child, a call on an inherited handle returns CAISSON_CLOSED, and freeing the handle
 * does nothing. The child may connect a client of its own.
 *
 * Exit. A program may end with open handles. exit() waits up to 1 s for outstanding appends.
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
  CAISSON_SET_BACK = 32,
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
/* From now on, the waits of this thread end as if their time had run out, while `wanted` returns
 * another value than 0. See interrupt.hpp. NULL removes the check. */
void caisson_set_interrupt_check(int (*wanted)(void* context), void* context);

/* ---- Engines and clients. Free their appenders, subscriptions and events first. ----
 *
 * Closing waits up to 1 s for outstanding asynchronous appends, and drops the rest. It then ends
 * the calls that wait in other threads. CAISSON_TIMED_OUT: it has dropped appends, or
 * caisson_appender_free() has. Another code: an append has failed with it, during the close or
 * after its appender was freed. The handle is closed after every result. Freeing closes, too, but
 * cannot report anything. To wait longer, call caisson_appender_flush() first. */

typedef struct caisson_engine caisson_engine;
typedef struct caisson_client caisson_client;
typedef struct caisson_log caisson_log; /* belongs to its engine or client */

caisson_code caisson_engine_create(const char* configuration_file, int joining);
caisson_code caisson_engine_open(const char* configuration_file, caisson_engine** out);
caisson_code caisson_engine_wait_ready(caisson_engine* engine, uint64_t timeout_ns);
caisson_code caisson_engine_open_log(caisson_engine* engine, const char* name, caisson_log** out);
caisson_code caisson_engine_poll(caisson_engine* engine, uint32_t* work);
caisson_code caisson_engine_suspected(caisson_engine* engine, uint64_t* replicas);
/* In the text format of Prometheus. The text is valid until this thread asks for metrics again. */
caisson_code caisson_engine_metrics(caisson_engine* engine, const char** out);
caisson_code caisson_engine_close(caisson_engine* engine);
void caisson_engine_free(caisson_engine* engine);

typedef struct {
  uint64_t size;
  const char* configuration_file; /* may be NULL; the other fields take the place of its keys */
  const char* const* addresses;   /* "host:port" */
  size_t address_count;
  const char *ca_file, *certificate_file, *key_file;
  uint64_t timeout_ns;         /* 0: client.timeout_ms of the file, or 10 s */
  uint64_t no_quorum_after_ns; /* 0: 2 s */
  void (*on_log)(void* log_context, const char* line);
  void* log_context;
} caisson_client_options;
typedef struct {
  const char *log, *address;
  uint64_t replica, leads, silent_ns;
} caisson_connection;
typedef struct {
  const caisson_connection* connections;
  size_t connection_count;
  uint64_t reconnections;
  const char* last_problem;
} caisson_client_state;

/* Every function on such a client returns CAISSON_NO_QUORUM if no node answers. */
caisson_code caisson_client_open(const caisson_client_options* options, caisson_client** out);
/* The clients of these two hide that. Their subscriptions, events and caisson_log_wait_for time out
 * as on a quiet log. Leadership, marks and members are the last answer, the status is "{}", and
 * nothing is trimmable, all with CAISSON_OK. caisson_client_connect_to has a timeout of 10 s. */
caisson_code caisson_client_connect(const char* configuration_file, caisson_client** out);
caisson_code caisson_client_connect_to(const char* const* addresses, size_t count,
                                       const char* ca_file, const char* certificate_file,
                                       const char* key_file, caisson_client** out);
caisson_code caisson_client_open_log(caisson_client* client, const char* name, caisson_log** out);
caisson_code caisson_client_open_log_at(caisson_client* client, const char* name, uint32_t replica,
                                        caisson_log** out);
caisson_code caisson_client_timeout(caisson_client* client, uint64_t* timeout_ns);
/* Client::state(). The pointers are valid until this thread asks for a state again. */
caisson_code caisson_client_get_state(caisson_client* client, caisson_client_state* out);
caisson_code caisson_client_close(caisson_client* client);
caisson_code caisson_client_close_within(caisson_client* client, uint64_t timeout_ns);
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
  uint64_t size, add, learn, remove, standby, view, fewer_voters, accept_loss;
} caisson_member_change;

/* The payload is valid until this thread reads again. */
caisson_code caisson_log_read(caisson_log* log, uint64_t position, caisson_bytes* payload,
                              uint64_t* term);
caisson_code caisson_log_read_point(caisson_log* log, uint32_t path, uint64_t timeout_ns,
                                    uint64_t* position);
/* unix_ns: nanoseconds since 1970. */
caisson_code caisson_log_position_at(caisson_log* log, int64_t unix_ns, uint64_t* position);
caisson_code caisson_log_wait_for(caisson_log* log, uint64_t position, uint64_t timeout_ns);
/* Log::wait_for() with a token. CAISSON_NOT_APPENDED: this entry is lost. */
caisson_code caisson_log_wait_for_entry(caisson_log* log, uint64_t term, uint64_t position,
                                        uint64_t timeout_ns);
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
  uint64_t size, client, timeout_ns; /* 0: a random client; 10 s */
  caisson_identity told;
  uint32_t outstanding_max, resume, await_leadership, forward; /* outstanding_max 0: 1024 */
  uint32_t stop_at_refusal, compare_last;
} caisson_appender_options;
typedef struct {
  uint64_t size, durability, timeout_ns, view; /* 0: persisted; for ever; any view */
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
/* See named_requests.hpp. */
caisson_code caisson_log_was_repeat(caisson_log* log, const caisson_identity* request,
                                    const caisson_completion* done, int* out);
/* Takes up to 256 at a time. With a timeout of 0 it does not wait. CAISSON_CLOSED: it would wait,
 * but the engine or client is closed. */
caisson_code caisson_appender_completions(caisson_appender* appender, caisson_completion* out,
                                          size_t room, uint64_t timeout_ns, size_t* count);
/* Returns `code`, which is that of a completion, and sets caisson_message(). */
caisson_code caisson_appender_explain(caisson_appender* appender, caisson_code code);
/* CAISSON_OK: every asynchronous append is acknowledged. CAISSON_CLOSED: a close has dropped
 * appends. Another code than CAISSON_TIMED_OUT is the first refusal, which has ended the stream. */
caisson_code caisson_appender_flush(caisson_appender* appender, uint64_t timeout_ns);
/* `position` may be NULL. */
caisson_code caisson_appender_flush_and_check(caisson_appender* appender, uint64_t timeout_ns,
                                              uint64_t* position);
caisson_code caisson_appender_descriptor(caisson_appender* appender, int* out);
caisson_code caisson_appender_make_durable(caisson_appender* appender, uint64_t timeout_ns);
caisson_code caisson_appender_last_identity(caisson_appender* appender, caisson_identity* out);
caisson_code caisson_appender_acknowledged(caisson_appender* appender, caisson_identity* out);
/* CAISSON_NOT_FOUND: `index` lies after the last apology. */
caisson_code caisson_appender_apology(caisson_appender* appender, size_t index,
                                      caisson_apology* out);
caisson_code caisson_appender_take_apologies(caisson_appender* appender, uint64_t through,
                                             uint64_t timeout_ns);
/* Outstanding appends of an engine go on. For those of a client, or with `forward`, it waits up to
 * 1 s, and drops the rest. Closing the engine or client reports that. */
void caisson_appender_free(caisson_appender* appender);

/* ---- Following. With a timeout of 0, the lack of news is CAISSON_NOT_YET. ---- */

typedef struct caisson_subscription caisson_subscription;
typedef struct {
  uint64_t size, hold_ttl_ns; /* 0: for ever; of a client 10 s, which is its limit */
  const char* name;
  uint64_t seen_term, seen_position; /* SubscribeOptions::seen */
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
caisson_code caisson_subscription_seen(caisson_subscription* subscription, uint64_t* term,
                                       uint64_t* position);
caisson_code caisson_subscription_contact(caisson_subscription* subscription);
caisson_code caisson_subscription_descriptor(caisson_subscription* subscription, int* out);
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
caisson_code caisson_events_descriptor(caisson_events* events, int* out);
void caisson_events_free(caisson_events* events);

#ifdef __cplusplus
}
#endif
/* NOLINTEND */

#endif
