/* SPDX-License-Identifier: MIT
 *
 * order.h: calls that wait for earlier ones, where the kernel's locks do not order them. The client
 * may execute requests that are under way together in any order. Only in a shared mount.
 */
#ifndef PACTFS_IO_FUSE_ORDER_H
#define PACTFS_IO_FUSE_ORDER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/uio.h>

#include "core/client/kernel/twins.h"

struct call;

enum order_role {
    ORDER_NONE,      /* no call waits for it */
    ORDER_CHANGE,    /* a change of a file, which has no result yet */
    ORDER_ABANDONED, /* the same, and its program has gone */
    ORDER_PAGES,     /* it fills or writes back pages that a mapping can store into */
    ORDER_ROLES
};

struct ordered {
    enum order_role role;
    bool waits;
};

struct order {
    uint32_t calls[ORDER_ROLES], waiting;
    struct twins twins;
};

/* Before a READ for the kernel's pages runs. False: read-ahead must not answer it. */
bool order_fills(struct call *call);
/* Before the reply to any READ, with its data. The first part ends with a page or the file. */
void order_filled(struct call *call, const struct iovec parts[2]);
/* In call_run. True: the call waits, and call_run is repeated later. */
bool order_delays(struct call *call);
/* The kernel has got an error for the call, which goes on. */
void order_abandon(struct call *call);
/* The client has answered the call; the call ends. Each may run other calls. */
void order_result(struct call *call);
void order_end(struct call *call);

#endif
