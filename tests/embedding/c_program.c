/* SPDX-License-Identifier: BSD-3-Clause */
/* c_program NODE.toml CLIENT.toml ARCHIVING.toml: runs the only replica of a new cluster, and uses
 * it directly and as a client; then one that has an archive. The sizes and numbers here are those
 * of libcaisson-c.so.1, and must never change. */
#define _POSIX_C_SOURCE 200809L
#include <assert.h>
#include <poll.h>
#include <string.h>

#include "caisson/caisson.h"

#define PATIENCE_NS 60000000000u

_Static_assert(sizeof(caisson_completion) == 32 && sizeof(caisson_entry) == 56 &&
                   sizeof(caisson_event) == 32 && sizeof(caisson_marks) == 56 &&
                   sizeof(caisson_members) == 72 && sizeof(caisson_leadership) == 24 &&
                   sizeof(caisson_apology) == 32 && sizeof(caisson_connection) == 40 &&
                   sizeof(caisson_client_state) == 32,
               "results keep their layout");

static void append(caisson_log* log, caisson_completion* last) {
  caisson_appender* appender = NULL;
  const caisson_appender_options stream = {.size = sizeof stream, .client = 7};
  assert(caisson_log_appender(log, &stream, &appender) == CAISSON_OK);
  caisson_append_options named = {
      .size = sizeof named, .durability = CAISSON_LOCAL, .name = {"n", 1}};
  assert(caisson_append(appender, "named", 5, &named, last) == CAISSON_OK);
  assert(caisson_append(appender, "other", 5, &named, NULL) == CAISSON_IDENTITY_REUSED);
  assert(strstr(caisson_message(), "choose another name") != NULL);
  named.size = 16; /* as from a header without names */
  assert(caisson_append(appender, NULL, 0, &named, NULL) == CAISSON_OK);
  named.size = 0;
  assert(caisson_append(appender, "x", 1, &named, NULL) == CAISSON_INVALID);
  struct {
    caisson_append_options known;
    uint64_t unknown;
  } later = {{.size = sizeof later}, 1};
  assert(caisson_append_async(appender, "x", 1, 1, &later.known) == CAISSON_UNSUPPORTED);
  later.unknown = 0;
  assert(caisson_append_async(appender, "x", 1, 1, &later.known) == CAISSON_OK);
  const caisson_bytes batch[] = {{"y", 1}, {"z", 1}};
  assert(caisson_append_batch_async(appender, batch, 2, 2, NULL) == CAISSON_OK);
  assert(caisson_appender_flush(appender, PATIENCE_NS) == CAISSON_OK);
  assert(caisson_appender_make_durable(appender, PATIENCE_NS) == CAISSON_OK);
  caisson_completion done[4];
  size_t count = 0;
  assert(caisson_appender_completions(appender, done, 4, 0, &count) == CAISSON_OK && count == 2 &&
         done[1].tag == 2);
  assert(caisson_appender_explain(appender, done[1].code) == CAISSON_OK);
  *last = done[1];
  caisson_identity identity;
  assert(caisson_appender_last_identity(appender, &identity) == CAISSON_OK && identity.client == 7);
  assert(caisson_appender_acknowledged(appender, &identity) == CAISSON_OK &&
         identity.sequence == 5);
  caisson_apology apology;
  assert(caisson_appender_apology(appender, 0, &apology) == CAISSON_NOT_FOUND);
  assert(caisson_appender_take_apologies(appender, 1, PATIENCE_NS) == CAISSON_OK);
  caisson_appender_free(appender);
}

static void read_by_time(const char* config) {
  caisson_engine* engine = NULL;
  caisson_log* log = NULL;
  caisson_completion last;
  uint64_t first = 0;
  assert(caisson_engine_open(config, &engine) == CAISSON_OK);
  assert(caisson_engine_wait_ready(engine, PATIENCE_NS) == CAISSON_OK);
  assert(caisson_engine_open_log(engine, "main", &log) == CAISSON_OK);
  append(log, &last);
  assert(caisson_log_position_at(log, 0, &first) == CAISSON_OK && first != 0 &&
         first < last.position);
  assert(caisson_log_position_at(log, INT64_MAX, &first) == CAISSON_OK && first > last.position);
  assert(caisson_engine_close(engine) == CAISSON_OK);
  caisson_engine_free(engine);
}

static void use(caisson_log* log) {
  caisson_completion last;
  append(log, &last);
  uint64_t number = 0;
  caisson_bytes payload;
  assert(caisson_log_wait_for(log, last.position, PATIENCE_NS) == CAISSON_OK);
  assert(caisson_log_wait_for_entry(log, last.term, last.position, PATIENCE_NS) == CAISSON_OK);
  assert(caisson_log_wait_for_entry(log, last.term + 1, last.position, PATIENCE_NS) ==
         CAISSON_NOT_APPENDED);
  assert(caisson_log_read_point(log, CAISSON_READ_LEADER, PATIENCE_NS, &number) == CAISSON_OK &&
         number == last.position);
  assert(caisson_log_read_point(log, 257, PATIENCE_NS, &number) == CAISSON_INVALID);
  assert(caisson_log_position_at(log, 0, &number) == CAISSON_UNSUPPORTED);
  assert(caisson_log_read(log, last.position, &payload, &number) == CAISSON_OK &&
         number == last.term && memcmp(payload.data, "z", 1) == 0);

  caisson_subscription* entries = NULL;
  caisson_entry entry;
  assert(caisson_log_subscribe(log, last.position, NULL, &entries) == CAISSON_OK);
  assert(caisson_subscription_next(entries, &entry, PATIENCE_NS) == CAISSON_OK &&
         entry.identity.sequence == 5);
  assert(caisson_subscription_next(entries, &entry, 0) == CAISSON_NOT_YET);
  assert(caisson_subscription_passed(entries, &number) == CAISSON_OK && number == last.position);
  caisson_subscribe_options after = {.size = sizeof after};
  assert(caisson_subscription_seen(entries, &after.seen_term, &after.seen_position) == CAISSON_OK &&
         after.seen_term == last.term && after.seen_position == last.position);
  caisson_subscription_free(entries);
  after.seen_term += 1; /* an entry that the log does not hold */
  caisson_code code = caisson_log_subscribe(log, 0, &after, &entries);
  if (code == CAISSON_OK) {
    code = caisson_subscription_next(entries, &entry, PATIENCE_NS);
    caisson_subscription_free(entries);
  }
  assert(code == CAISSON_SET_BACK);

  caisson_events* events = NULL;
  caisson_event event;
  assert(caisson_log_events(log, &events) == CAISSON_OK);
  assert(caisson_events_next(events, &event, PATIENCE_NS) == CAISSON_OK &&
         event.kind == CAISSON_EVENT_LEADER && event.term == last.term);
  caisson_events_free(events);

  caisson_leadership lead;
  caisson_members members;
  caisson_marks marks;
  const char* json = NULL;
  const caisson_member_change change = {.size = sizeof change, .remove = 2};
  assert(caisson_log_leadership(log, &lead) == CAISSON_OK && lead.leader == 1);
  assert(caisson_log_members(log, &members) == CAISSON_OK && members.voters == 2);
  assert(caisson_log_change_members(log, &change, PATIENCE_NS) == CAISSON_INVALID);
  assert(caisson_log_hand_over(log, 257, PATIENCE_NS) == CAISSON_NOT_FOUND);
  assert(caisson_log_status_json(log, &json) == CAISSON_OK && strstr(json, "\"main\"") != NULL);
  assert(caisson_log_mark_applied(log, 1) == CAISSON_UNSUPPORTED);
  assert(caisson_log_trimmable(log, &number) == CAISSON_OK &&
         caisson_log_trim(log, number) == CAISSON_OK);
  assert(caisson_log_marks(log, &marks) == CAISSON_OK && marks.trimmed == number && number != 0);
}

static void count_line(void* count, const char* line) { *(int*)count += strlen(line) != 0; }
static int always(void* unused) { return unused == NULL; }
static int readable(int descriptor) {
  return poll(&(struct pollfd){descriptor, POLLIN, 0}, 1, 60000);
}

/* Uses the calls for event loops, and leaves a subscription at the end of the log. */
static caisson_subscription* wait_by_descriptors(caisson_log* log) {
  caisson_appender* appender = NULL;
  caisson_subscription* entries = NULL;
  caisson_events* events = NULL;
  caisson_completion done;
  caisson_identity request;
  caisson_entry entry;
  uint64_t last = 0;
  int descriptor = -1, repeat = 2;
  const caisson_appender_options stream = {.size = sizeof stream, .stop_at_refusal = 1};
  const caisson_append_options named = {.size = sizeof named, .name = {"once", 4}};
  assert(caisson_log_appender(log, &stream, &appender) == CAISSON_OK);
  for (int round = 0; round < 2; ++round) {
    assert(caisson_append(appender, "x", 1, &named, &done) == CAISSON_OK);
    assert(caisson_appender_last_identity(appender, &request) == CAISSON_OK);
    assert(caisson_log_was_repeat(log, &request, &done, &repeat) == CAISSON_OK && repeat == round);
  }
  assert(caisson_append_async(appender, "y", 1, 1, NULL) == CAISSON_OK);
  assert(caisson_appender_descriptor(appender, &descriptor) == CAISSON_OK && readable(descriptor));
  assert(caisson_appender_flush_and_check(appender, PATIENCE_NS, &last) == CAISSON_OK &&
         last > done.position);
  assert(caisson_append(appender, "other", 5, &named, NULL) == CAISSON_IDENTITY_REUSED);
  assert(caisson_append(appender, "z", 1, NULL, NULL) == CAISSON_IDENTITY_REUSED);
  caisson_appender_free(appender);
  assert(caisson_log_events(log, &events) == CAISSON_OK);
  assert(caisson_events_descriptor(events, &descriptor) == CAISSON_OK && readable(descriptor));
  caisson_events_free(events);
  assert(caisson_log_subscribe(log, last, NULL, &entries) == CAISSON_OK);
  assert(caisson_subscription_descriptor(entries, &descriptor) == CAISSON_OK &&
         readable(descriptor));
  assert(caisson_subscription_next(entries, &entry, PATIENCE_NS) == CAISSON_OK);
  caisson_set_interrupt_check(always, NULL);
  assert(caisson_subscription_next(entries, &entry, CAISSON_NO_DEADLINE) == CAISSON_TIMED_OUT);
  caisson_set_interrupt_check(NULL, NULL);
  assert(caisson_subscription_contact(entries) == CAISSON_OK);
  return entries;
}

static int says_no_quorum(caisson_code code) {
  return code == CAISSON_NO_QUORUM && strstr(caisson_message(), "no node runs there") != NULL;
}

/* A client of caisson_client_open reports that its node has gone. */
static void lose_the_node(const char* node_file, const char* client_file) {
  caisson_engine* engine = NULL;
  caisson_client* client = NULL;
  caisson_log *log = NULL, *of_one = NULL;
  caisson_client_state state;
  int lines = 0;
  caisson_client_options options = {.size = sizeof options, .timeout_ns = 2000000000u};
  assert(caisson_client_open(&options, &client) == CAISSON_INVALID && client == NULL);
  options.configuration_file = client_file;
  options.no_quorum_after_ns = 100000000;
  options.on_log = count_line;
  options.log_context = &lines;
  assert(caisson_engine_open(node_file, &engine) == CAISSON_OK);
  assert(caisson_engine_wait_ready(engine, PATIENCE_NS) == CAISSON_OK);
  assert(caisson_client_open(&options, &client) == CAISSON_OK);
  assert(caisson_client_open_log(client, "main", &log) == CAISSON_OK);
  uint64_t timeout_ns = 0;
  assert(caisson_client_timeout(client, &timeout_ns) == CAISSON_OK &&
         timeout_ns == options.timeout_ns);
  assert(caisson_client_open_log_at(client, "main", 257, &of_one) == CAISSON_NOT_FOUND);
  assert(caisson_client_open_log_at(client, "main", 1, &of_one) == CAISSON_OK);
  caisson_subscription* const entries = wait_by_descriptors(log);
  assert(caisson_client_get_state(client, &state) == CAISSON_OK && state.connection_count != 0 &&
         state.connections[0].replica == 1 && lines != 0);
  caisson_engine_free(engine);

  caisson_entry entry;
  caisson_bytes payload;
  caisson_leadership lead;
  caisson_marks marks;
  caisson_members members;
  const char* json = NULL;
  uint64_t number = 0;
  assert(says_no_quorum(caisson_subscription_next(entries, &entry, CAISSON_NO_DEADLINE)));
  assert(says_no_quorum(caisson_log_wait_for(log, 1, CAISSON_NO_DEADLINE)));
  /* The log of one replica fails without a search, which keeps this test short. */
  assert(says_no_quorum(caisson_log_leadership(of_one, &lead)));
  assert(says_no_quorum(caisson_log_marks(of_one, &marks)));
  assert(says_no_quorum(caisson_log_members(of_one, &members)));
  assert(says_no_quorum(caisson_log_status_json(of_one, &json)));
  assert(says_no_quorum(caisson_log_trimmable(of_one, &number)));
  assert(says_no_quorum(caisson_log_trim(of_one, 1)));
  assert(says_no_quorum(caisson_log_read(of_one, 1, &payload, &number)));
  assert(caisson_client_get_state(client, &state) == CAISSON_OK && state.connection_count == 0 &&
         strlen(state.last_problem) != 0);
  caisson_subscription_free(entries);
  assert(caisson_client_close_within(client, 0) == CAISSON_OK);
  caisson_client_free(client);
}

int main(int argc, char** argv) {
  assert(argc == 4 && strlen(caisson_version()) != 0);
  caisson_engine* engine = NULL;
  caisson_client* client = NULL;
  caisson_log* log = NULL;
  uint32_t work = 1;
  uint64_t suspected = 1;
  assert(caisson_engine_create(argv[1], 0) == CAISSON_EXISTS);
  assert(caisson_engine_open(NULL, &engine) == CAISSON_INVALID);
  assert(caisson_engine_open(argv[1], &engine) == CAISSON_OK);
  assert(caisson_engine_wait_ready(engine, PATIENCE_NS) == CAISSON_OK);
  assert(caisson_engine_poll(engine, &work) == CAISSON_OK && work == 0);
  assert(caisson_engine_suspected(engine, &suspected) == CAISSON_OK && suspected == 0);
  assert(caisson_engine_open_log(engine, "main", &log) == CAISSON_OK);
  use(log);
  const char* metrics = NULL;
  assert(caisson_engine_metrics(engine, &metrics) == CAISSON_OK &&
         strstr(metrics, "\ncaisson_log_leads{") != NULL);
  const char* const address = "no port";
  assert(caisson_client_connect_to(&address, 1, "a", "b", "c", &client) == CAISSON_INVALID &&
         strstr(caisson_message(), address) != NULL);
  assert(caisson_client_connect(argv[2], &client) == CAISSON_OK);
  assert(caisson_client_open_log(client, "main", &log) == CAISSON_OK);
  use(log);
  caisson_appender* too_late = NULL;
  caisson_completion done;
  size_t count = 0;
  assert(caisson_log_appender(log, NULL, &too_late) == CAISSON_OK);
  assert(caisson_engine_close(engine) == CAISSON_OK);
  assert(caisson_engine_metrics(engine, &metrics) == CAISSON_CLOSED);
  assert(caisson_append_async(too_late, "x", 1, 0, NULL) == CAISSON_OK);
  assert(caisson_client_close(client) == CAISSON_TIMED_OUT &&
         strstr(caisson_message(), "dropped") != NULL);
  assert(caisson_appender_flush(too_late, PATIENCE_NS) == CAISSON_CLOSED);
  assert(caisson_appender_completions(too_late, &done, 1, PATIENCE_NS, &count) == CAISSON_OK &&
         count == 1 && done.code == CAISSON_CLOSED);
  assert(caisson_appender_completions(too_late, &done, 1, PATIENCE_NS, &count) == CAISSON_CLOSED);
  caisson_appender_free(too_late);
  assert(strcmp(caisson_code_name(caisson_log_wait_for(log, 1, 0)), "closed") == 0);
  caisson_client_free(client);
  caisson_engine_free(engine);
  lose_the_node(argv[1], argv[2]);
  read_by_time(argv[3]);
  return 0;
}
