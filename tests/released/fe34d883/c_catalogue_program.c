/* SPDX-License-Identifier: BSD-3-Clause */
/* c_catalogue_program CLIENT.toml: calls every function of catalogue.h, on a cluster with two logs.
 * The sizes here are those of libcaisson-c.so.1, and must never change. */
#include <assert.h>
#include <string.h>

#include "caisson/catalogue.h"

_Static_assert(sizeof(caisson_log_listing) == 72 && sizeof(caisson_changed) == 24,
               "results keep their layout");

int main(int argc, char** argv) {
  const caisson_log_settings settings = {.size = sizeof settings, .ring_bytes = 1 << 20};
  const caisson_log_listing* logs = NULL;
  caisson_client* client = NULL;
  caisson_log* log = NULL;
  caisson_changed changed;
  size_t count = 0;
  int replaced = 1;
  assert(argc == 2 && caisson_client_connect(argv[1], &client) == CAISSON_OK);
  assert(caisson_client_create_log(client, NULL, &settings, NULL) == CAISSON_INVALID);
  assert(caisson_client_create_log(client, "new", &settings, &changed) == CAISSON_OK);
  assert(changed.adopted && changed.unconfirmed == 0);
  assert(caisson_client_open_log(client, "new", &log) == CAISSON_OK);
  assert(caisson_log_replaced(log, &replaced) == CAISSON_OK && !replaced);
  assert(caisson_client_set_retention(client, "new", CAISSON_UNCHANGED, 60000, 0, NULL) ==
         CAISSON_HELD);
  assert(caisson_client_set_retention(client, "new", CAISSON_UNCHANGED, 60000, CAISSON_ACCEPT_LOSS,
                                      NULL) == CAISSON_OK);
  assert(caisson_client_resize_log(client, "new", 2 << 20, 0, NULL) == CAISSON_OK);
  assert(caisson_client_remove_log(client, "new", 0, NULL) == CAISSON_OK);
  assert(caisson_client_list_logs(client, &logs, &count) == CAISSON_OK && count == 3);
  assert(strcmp(logs[2].name, "new") == 0 && logs[2].phase == CAISSON_LOG_REMOVED);
  assert(logs[2].ring_bytes == 2 << 20 && logs[2].retention_age_ms == 60000);
  assert(caisson_client_restore_log(client, "new", NULL) == CAISSON_OK);
  caisson_client_free(client);
  return 0;
}
