/* SPDX-License-Identifier: BSD-3-Clause */
/* A program that only connects. It appends three entries to the log "main", and reads them back.
 *   client CLIENT.toml */
#include <caisson/caisson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void check(caisson_code code) {
  if (code == CAISSON_OK) return;
  fprintf(stderr, "%s: %s\n", caisson_code_name(code), caisson_message());
  exit(1);
}

int main(int argc, char** argv) {
  if (argc != 2) {
    fputs("usage: client CLIENT.toml\n", stderr);
    return 1;
  }
  const caisson_client_options options = {.size = sizeof options, .configuration_file = argv[1]};
  caisson_client* client = NULL;
  caisson_log* log = NULL;
  caisson_appender* appender = NULL;
  check(caisson_client_open(&options, &client));
  check(caisson_client_open_log(client, "main", &log));
  check(caisson_log_appender(log, NULL, &appender));

  const char* const words[] = {"one", "two", "three"};
  for (size_t i = 0; i < sizeof words / sizeof *words; ++i) {
    caisson_completion done;
    caisson_bytes payload;
    uint64_t term = 0;
    check(caisson_append(appender, words[i], strlen(words[i]), NULL, &done));
    check(caisson_log_read(log, done.position, &payload, &term));
    printf("%llu %.*s\n", (unsigned long long)done.position, (int)payload.size,
           (const char*)payload.data);
  }
  caisson_appender_free(appender);
  check(caisson_client_close(client));
  caisson_client_free(client);
  return 0;
}
