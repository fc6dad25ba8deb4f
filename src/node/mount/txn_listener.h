/* SPDX-License-Identifier: MIT
 *
 * txn_listener.h: lets other users run `pactfs txn` on root's mount. The mount listens on an
 * abstract socket, which NODE_ATTRIBUTE names. It reads nothing there: each connection gets a
 * process of its own (cli/txn/service.h), whose command line is TXN_SERVICE_TITLE and the home.
 */
#ifndef PACTFS_NODE_MOUNT_TXN_LISTENER_H
#define PACTFS_NODE_MOUNT_TXN_LISTENER_H

#include <uv.h>

#define TXN_SERVICE_TITLE "pactfs-txn"

struct txn_listener;

/* `home` must outlive it. NULL, with errno set. */
struct txn_listener *txn_listener_open(uv_loop_t *loop, const char *home);
/* The address, without its leading NUL. */
const char *txn_listener_name(const struct txn_listener *listener);
/* The loop frees it. Transactions that have begun go on. NULL: nothing. */
void txn_listener_close(struct txn_listener *listener);

#endif
