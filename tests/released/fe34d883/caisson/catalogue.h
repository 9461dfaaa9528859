/* SPDX-License-Identifier: BSD-3-Clause */
/* Creates, changes and removes logs from C. The rules of caisson.h hold here, too, and the
 * functions are in the same libraries. Each does what the call of client.hpp with its name does.
 * `changed` may be NULL. */
#ifndef CAISSON_CATALOGUE_H
#define CAISSON_CATALOGUE_H

/* NOLINTBEGIN: the checks for C++ do not apply to C. */
#include "caisson/caisson.h"

#ifdef __cplusplus
extern "C" {
#endif

#define CAISSON_QUORUM_ALL UINT64_MAX
#define CAISSON_UNCHANGED UINT64_MAX
enum { CAISSON_WITH_ARCHIVE = 1, CAISSON_WITHOUT_ARCHIVE = 2 };
enum { CAISSON_ACCEPT_LOSS = 1, CAISSON_REOPEN = 2 }; /* bits of `consent` */
enum { CAISSON_LOG_READY = 0, CAISSON_LOG_CREATING = 1, CAISSON_LOG_REMOVED = 2 };
typedef struct {
  uint64_t size;
  uint64_t ring_bytes; /* 0: 64 MiB */
  uint64_t quorum;     /* the copies that commit, or CAISSON_QUORUM_ALL; 0: a majority */
  uint64_t retention_bytes, retention_age_ms;
  uint64_t archive; /* 0: as the first log */
  uint64_t nodes;   /* 0: all */
} caisson_log_settings;
typedef struct {
  const char* name;
  uint64_t id, phase, ring_bytes, quorum, retention_bytes, retention_age_ms, archive, nodes;
} caisson_log_listing;
typedef struct {
  uint64_t version, adopted, unconfirmed;
} caisson_changed;

/* The list is valid until this thread asks for one again. */
caisson_code caisson_client_list_logs(caisson_client* client, const caisson_log_listing** out,
                                      size_t* count);
caisson_code caisson_client_create_log(caisson_client* client, const char* name,
                                       const caisson_log_settings* settings,
                                       caisson_changed* changed);
/* Each limit may be CAISSON_UNCHANGED. */
caisson_code caisson_client_set_retention(caisson_client* client, const char* name, uint64_t bytes,
                                          uint64_t age_ms, uint64_t consent,
                                          caisson_changed* changed);
caisson_code caisson_client_resize_log(caisson_client* client, const char* name,
                                       uint64_t ring_bytes, uint64_t consent,
                                       caisson_changed* changed);
/* With CAISSON_ACCEPT_LOSS it is deleted at once. */
caisson_code caisson_client_remove_log(caisson_client* client, const char* name, uint64_t consent,
                                       caisson_changed* changed);
caisson_code caisson_client_restore_log(caisson_client* client, const char* name,
                                        caisson_changed* changed);
/* 1 once its client has noticed that the name no longer stands for this log. It asks no node. */
caisson_code caisson_log_replaced(caisson_log* log, int* replaced);

#ifdef __cplusplus
}
#endif
/* NOLINTEND */

#endif
