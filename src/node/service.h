/* SPDX-License-Identifier: MIT
 *
 * service.h: telling who started a process that it is usable, or not: `pactfs up` and `mount` by a
 * descriptor, a service manager as sd_notify(3) does, which needs no library.
 */
#ifndef PACTFS_NODE_SERVICE_H
#define PACTFS_NODE_SERVICE_H

#include <jansson.h>
#include <stdint.h>

#include "io/fuse/mount.h"

/* One line for whoever started the process and waits at `ready_fd` (-1: nobody), which is closed.
 * Consumes `answer`. */
void service_answer(int ready_fd, json_t *answer);
/* A line before that one, {"waits": sentence}; -1: the log has it. */
void service_waits(int ready_fd, const char *sentence);
/* False: whoever waited for the line has gone. */
bool service_awaited(int ready_fd);
/* The same when it cannot start: a refusal. Who started it by hand reads it. */
void service_failed(int ready_fd, enum err code, const char *sentence);
/* From now on `report` tells that, instead of standard error. The process may _exit after it. */
void service_report_failures(void (*report)(enum err code, const char *sentence));
/* The answer to who wants to unmount what is in use; and what to say of an unmount, in the log. */
json_t *service_in_use(const char *dir, const struct mount_closed *how);
void service_unmounted(const struct mount_closed *how);
/* Nothing, when no manager waits for it. */
void service_ready(void);
/* Memory that this process has. */
uint64_t resident_bytes(void);

#endif
