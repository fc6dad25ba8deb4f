/* SPDX-License-Identifier: MIT
 *
 * service_listener.h: lets other users run commands on root's mount. The mount listens on an
 * abstract socket for each service, which NODE_ATTRIBUTE names. It reads nothing there: each
 * connection gets a process of its own, whose command line is the service's title and the home.
 */
#ifndef PACTFS_NODE_MOUNT_SERVICE_LISTENER_H
#define PACTFS_NODE_MOUNT_SERVICE_LISTENER_H

#include <uv.h>

#define TXN_SERVICE_TITLE   "pactfs-txn"   /* cli/txn/service.h */
#define RELAY_SERVICE_TITLE "pactfs-relay" /* cli/relay/service.h */

struct service_listener;

/* Both texts must outlive it. NULL, with errno set. */
struct service_listener *service_listener_open(uv_loop_t *loop, const char *title,
                                               const char *home);
/* The address, without its leading NUL. */
const char *service_listener_name(const struct service_listener *listener);
/* The loop frees it. Services that have begun go on. NULL: nothing. */
void service_listener_close(struct service_listener *listener);

#endif
