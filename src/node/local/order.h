/* SPDX-License-Identifier: MIT
 *
 * order.h: one line of the control socket, understood or refused, before anything is done.
 */
#ifndef PACTFS_NODE_LOCAL_ORDER_H
#define PACTFS_NODE_LOCAL_ORDER_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "core/base/err.h"

enum order_name {
    ORDER_STATUS,
    ORDER_EXPLAIN,
    ORDER_MOUNT,
    ORDER_UMOUNT,
    ORDER_SYNC,
    ORDER_CLEAN,
    ORDER_CHECKPOINT,
    ORDER_SCRUB,
    ORDER_READ,
    ORDER_STOP,
    ORDER_METRICS,
    ORDER_TOP,
    ORDER_LOG,
    ORDER_COUNT
};

struct order {
    enum order_name name;
    const char *dir;     /* MOUNT: an absolute path; otherwise NULL */
    bool brief;          /* EXPLAIN */
    bool allow_other;    /* MOUNT: to all users */
    const char *source;  /* MOUNT: what mount(8) shows, which asks for it, and then `dir` may hold
                           something; NULL: somebody else asks */
    const char *flags;   /* MOUNT: as in mount_options; or NULL */
    bool ends;           /* MOUNT: the node ends with this mount, whoever unmounts it */
    bool force;          /* UMOUNT, STOP: also when programs use the mount */
    const char *message; /* READ: see reading.h; otherwise NULL */
    json_t *json;        /* what dir and others point into; LOG: as logging.h takes it */
};

/* Returns a refusal, which the caller owns; or NULL, and *out is valid until order_free. */
json_t *order_parse(const char *line, size_t len, struct order *out);
void order_free(struct order *request);

#endif
