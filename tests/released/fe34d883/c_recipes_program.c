/* SPDX-License-Identifier: BSD-3-Clause */
/* c_recipes_program CLIENT.toml: calls every function of recipes.h on the new logs "map" and
 * "locks". The sizes here are those of libcaisson-c.so.1, and must never change. */
#define _POSIX_C_SOURCE 200809L
#include <assert.h>
#include <pthread.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "caisson/recipes.h"

#define PATIENCE_NS 60000000000u

_Static_assert(sizeof(caisson_value) == 24 && sizeof(caisson_item) == 40 &&
                   sizeof(caisson_items) == 16 && sizeof(caisson_step) == 56 &&
                   sizeof(caisson_outcome) == 32 && sizeof(caisson_change) == 48 &&
                   sizeof(caisson_token) == 16 && sizeof(caisson_holder) == 40,
               "results keep their layout");

static caisson_bytes text(const char* of) { return (caisson_bytes){of, strlen(of)}; }
static int is(caisson_bytes bytes, const char* expected) {
  return bytes.size == strlen(expected) && memcmp(bytes.data, expected, bytes.size) == 0;
}

static void use_keys(caisson_map* map) {
  const caisson_bytes none = {NULL, 0}, broken = {NULL, 1}, one = text("1");
  caisson_value value;
  int was_set = 2;
  int64_t sum = 0;
  assert(caisson_map_get(map, text("a"), &value) == CAISSON_OK && value.version == 0);
  assert(caisson_map_compare_and_set(map, text("a"), &none, one, &was_set) == CAISSON_OK &&
         !was_set);
  assert(caisson_map_compare_and_set(map, text("a"), NULL, one, &was_set) == CAISSON_OK && was_set);
  assert(caisson_map_compare_and_set(map, text("a"), &one, text("2"), &was_set) == CAISSON_OK &&
         was_set);
  assert(caisson_map_increment(map, text("a"), -5, &sum) == CAISSON_OK && sum == -3);
  assert(caisson_map_get(map, text("a"), &value) == CAISSON_OK && is(value.bytes, "-3"));
  assert(caisson_map_put(map, text("ab"), value.bytes) == CAISSON_OK);
  assert(caisson_map_put(map, text("b"), none) == CAISSON_OK);
  assert(caisson_map_increment(map, text("b"), 1, NULL) == CAISSON_INVALID);
  assert(caisson_map_put(map, text("b"), broken) == CAISSON_INVALID);
  assert(caisson_map_put(NULL, text("b"), one) == CAISSON_INVALID);
  assert(caisson_map_get(map, text("b"), NULL) == CAISSON_INVALID);
  caisson_items listed;
  assert(caisson_map_list(map, text("a"), &listed) == CAISSON_OK && listed.count == 2 &&
         is(listed.items[1].key, "ab") && is(listed.items[1].value.bytes, "-3"));

  caisson_step steps[] = {
      {.kind = CAISSON_STEP_IF_VERSION, .key = text("a"), .version = listed.items[0].value.version},
      {.kind = CAISSON_STEP_IF_EQUAL, .key = text("b")},
      {.kind = CAISSON_STEP_PUT, .key = text("c"), .value = one},
      {.kind = CAISSON_STEP_INCREMENT, .key = text("c"), .by = 9},
      {.kind = CAISSON_STEP_ERASE, .key = text("a")},
      {.kind = CAISSON_STEP_GET, .key = text("a")}};
  caisson_outcome outcome, again;
  assert(caisson_map_transact(map, steps, 6, &outcome) == CAISSON_OK && outcome.applied &&
         outcome.value_count == 2 && is(outcome.values[0].bytes, "10") &&
         outcome.values[1].version == 0);
  assert(caisson_map_last_outcome(map, &again) == CAISSON_OK && again.version == outcome.version);
  assert(caisson_map_transact(map, steps, 6, &outcome) == CAISSON_OK && !outcome.applied);
  steps[2].kind = 0;
  assert(caisson_map_transact(map, steps, 6, &outcome) == CAISSON_INVALID &&
         strstr(caisson_message(), "step 2") != NULL);
}

static void* get_once(void* map) {
  caisson_value value;
  return (void*)(intptr_t)caisson_map_get(map, text("a"), &value);
}

/* As an interrupt check, it runs while this thread is in a call on a watch of the map. */
static int second_thread_is_refused(void* map) {
  pthread_t thread;
  void* code = NULL;
  assert(pthread_create(&thread, NULL, get_once, map) == 0 && pthread_join(thread, &code) == 0);
  assert((intptr_t)code == CAISSON_BUSY);
  return 1;
}

/* Frees the map. */
static caisson_watch* use_watches(caisson_map* map) {
  caisson_watch *watch = NULL, *past = NULL;
  caisson_items initial;
  caisson_change change;
  assert(caisson_map_watch(map, text("a"), &initial, &watch) == CAISSON_OK && initial.count == 1);
  const uint64_t version = initial.items[0].value.version;
  assert(caisson_watch_next(watch, &change, 0) == CAISSON_NOT_YET);
  caisson_set_interrupt_check(second_thread_is_refused, map);
  assert(caisson_watch_next(watch, &change, CAISSON_NO_DEADLINE) == CAISSON_TIMED_OUT);
  caisson_set_interrupt_check(NULL, NULL);
  assert(caisson_map_erase(map, text("ab")) == CAISSON_OK);
  assert(caisson_map_watch_from(map, text("ab"), version, &past) == CAISSON_OK);
  caisson_map_free(map);
  assert(caisson_watch_next(watch, &change, PATIENCE_NS) == CAISSON_OK && is(change.key, "ab") &&
         change.erased);
  assert(caisson_watch_next(past, &change, PATIENCE_NS) == CAISSON_OK && !change.erased &&
         is(change.value, "-3") && change.version == version);
  caisson_watch_free(past);
  return watch;
}

static void use_sessions(caisson_coordinator* locks) {
  const caisson_bytes name = text("name");
  uint64_t first = 0, second = 0;
  caisson_token token, later;
  caisson_holder holder;
  assert(caisson_coordinator_open_session(locks, PATIENCE_NS, &first) == CAISSON_OK);
  assert(caisson_coordinator_open_session(locks, PATIENCE_NS, &second) == CAISSON_OK);
  assert(caisson_coordinator_lock(locks, first, name, 0, &token) == CAISSON_OK);
  assert(caisson_coordinator_lock(locks, second, name, 1000, &later) == CAISSON_BUSY);
  assert(caisson_coordinator_unlock(locks, first, name) == CAISSON_OK);
  assert(caisson_coordinator_lock(locks, second, name, 0, &later) == CAISSON_OK &&
         later.position > token.position);

  assert(caisson_coordinator_leader(locks, name, &holder) == CAISSON_OK && holder.session == 0);
  assert(caisson_coordinator_campaign(locks, first, name, text("alpha"), 0, &token) == CAISSON_OK);
  assert(caisson_coordinator_await_leader(locks, name, later, 0, &holder) == CAISSON_OK &&
         is(holder.value, "alpha") && holder.session == first && holder.token.term == token.term);
  assert(caisson_coordinator_await_leader(locks, name, token, 1000, &holder) == CAISSON_TIMED_OUT);
  assert(caisson_coordinator_resign(locks, first, name) == CAISSON_OK);
  assert(caisson_coordinator_leader(locks, name, &holder) == CAISSON_OK && holder.session == 0);

  uint64_t dead = 0;
  assert(caisson_coordinator_open_session(locks, 1000000000, &dead) == CAISSON_OK);
  assert(caisson_coordinator_lock(locks, dead, text("left"), 0, &token) == CAISSON_OK);
  caisson_standing now;
  assert(caisson_coordinator_enqueue(locks, first, 1, name, text("beta"), &now) == CAISSON_OK &&
         now.holder.session == first && now.applied >= now.holder.token.position);
  assert(caisson_coordinator_poll(locks, 0) == CAISSON_OK);
  assert(caisson_coordinator_standing(locks, first, 1, name, &now) == CAISSON_OK &&
         is(now.holder.value, "beta") && now.session_lasts);
  assert(caisson_coordinator_lock_or_outlast(locks, first, text("left"), 0, &later) == CAISSON_OK);

  assert(caisson_coordinator_renew(locks, first) == CAISSON_OK);
  assert(caisson_coordinator_close_session(locks, first) == CAISSON_OK);
  assert(caisson_coordinator_renew(locks, first) == CAISSON_FENCED);
}

static void use_in_child(caisson_map* map, caisson_watch* watch, caisson_coordinator* locks) {
  caisson_change change;
  caisson_holder holder;
  if (fork() == 0) {
    assert(caisson_map_erase(map, text("c")) == CAISSON_CLOSED &&
           strstr(caisson_message(), "fork") != NULL);
    assert(caisson_watch_next(watch, &change, 0) == CAISSON_CLOSED);
    assert(caisson_coordinator_leader(locks, text("name"), &holder) == CAISSON_CLOSED);
    caisson_map_free(map);
    caisson_watch_free(watch);
    caisson_coordinator_free(locks);
    _exit(0);
  }
  int status = 1;
  assert(wait(&status) > 0 && status == 0);
  assert(caisson_watch_next(watch, &change, 0) == CAISSON_NOT_YET);
  assert(caisson_coordinator_leader(locks, text("name"), &holder) == CAISSON_OK);
}

int main(int count, char** arguments) {
  assert(count == 2);
  const caisson_client_options file = {.size = sizeof file, .configuration_file = arguments[1]};
  caisson_client* client = NULL;
  caisson_log *of_map = NULL, *of_locks = NULL;
  assert(caisson_client_open(&file, &client) == CAISSON_OK);
  assert(caisson_client_open_log(client, "map", &of_map) == CAISSON_OK);
  assert(caisson_client_open_log(client, "locks", &of_locks) == CAISSON_OK);

  caisson_map* map = NULL;
  caisson_coordinator* locks = NULL;
  const caisson_recipe_options named = {
      .size = sizeof named, .timeout_ns = PATIENCE_NS, .name = "n"};
  assert(caisson_map_open(of_map, &named, &map) == CAISSON_OK);
  use_keys(map);
  caisson_watch* const watch = use_watches(map);
  assert(caisson_coordinator_open(of_map, NULL, &locks) == CAISSON_INVALID && locks == NULL);
  assert(caisson_coordinator_open(of_locks, NULL, &locks) == CAISSON_OK);
  use_sessions(locks);

  const caisson_recipe_options reader = {.size = sizeof reader, .read_only = 1};
  assert(caisson_map_open(of_map, &reader, &map) == CAISSON_OK);
  assert(caisson_map_erase(map, text("c")) == CAISSON_DENIED);
  use_in_child(map, watch, locks);
  assert(caisson_client_close(client) == CAISSON_OK);
  assert((intptr_t)get_once(map) == CAISSON_CLOSED);
  caisson_map_free(map);
  caisson_map_free(NULL);
  caisson_watch_free(watch);
  caisson_coordinator_free(locks);
  caisson_client_free(client);
}
