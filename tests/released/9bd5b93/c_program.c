/* SPDX-License-Identifier: BSD-3-Clause */
/* c_program NODE.toml CLIENT.toml: runs the only replica of a new cluster, and uses it directly and
 * as a client. The sizes and numbers here are those of libcaisson-c.so.1, and must never change. */
#include <assert.h>
#include <string.h>

#include "caisson/caisson.h"

#define PATIENCE_NS 60000000000u

_Static_assert(sizeof(caisson_completion) == 32 && sizeof(caisson_entry) == 56 &&
                   sizeof(caisson_event) == 32 && sizeof(caisson_marks) == 56 &&
                   sizeof(caisson_members) == 72 && sizeof(caisson_leadership) == 24 &&
                   sizeof(caisson_apology) == 32,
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

static void use(caisson_log* log) {
  caisson_completion last;
  append(log, &last);
  uint64_t number = 0;
  caisson_bytes payload;
  assert(caisson_log_wait_for(log, last.position, PATIENCE_NS) == CAISSON_OK);
  assert(caisson_log_read_point(log, CAISSON_READ_LEADER, PATIENCE_NS, &number) == CAISSON_OK &&
         number == last.position);
  assert(caisson_log_read_point(log, 257, PATIENCE_NS, &number) == CAISSON_INVALID);
  assert(caisson_log_read(log, last.position, &payload, &number) == CAISSON_OK &&
         number == last.term && memcmp(payload.data, "z", 1) == 0);

  caisson_subscription* entries = NULL;
  caisson_entry entry;
  assert(caisson_log_subscribe(log, last.position, NULL, &entries) == CAISSON_OK);
  assert(caisson_subscription_next(entries, &entry, PATIENCE_NS) == CAISSON_OK &&
         entry.identity.sequence == 5);
  assert(caisson_subscription_next(entries, &entry, 0) == CAISSON_NOT_YET);
  assert(caisson_subscription_passed(entries, &number) == CAISSON_OK && number == last.position);
  caisson_subscription_free(entries);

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

int main(int argc, char** argv) {
  assert(argc == 3 && strlen(caisson_version()) != 0);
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
  const char* const address = "no port";
  assert(caisson_client_connect_to(&address, 1, "a", "b", "c", &client) == CAISSON_INVALID &&
         strstr(caisson_message(), address) != NULL);
  assert(caisson_client_connect(argv[2], &client) == CAISSON_OK);
  assert(caisson_client_open_log(client, "main", &log) == CAISSON_OK);
  use(log);
  assert(caisson_client_close(client) == CAISSON_OK && caisson_engine_close(engine) == CAISSON_OK);
  assert(strcmp(caisson_code_name(caisson_log_wait_for(log, 1, 0)), "closed") == 0);
  caisson_client_free(client);
  caisson_engine_free(engine);
  return 0;
}
