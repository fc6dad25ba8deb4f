/* SPDX-License-Identifier: MIT
 *
 * server.h: serves gRPC methods on the driver's endpoint and on its registration socket.
 */
#ifndef PACTFS_CSI_SERVER_H
#define PACTFS_CSI_SERVER_H

#include "csi/rpc.h"

#define SERVER_PEERS_MAX 64u /* a further connection replaces the one that was idle for longest */

/* Until SIGTERM or SIGINT. `tables` ends with NULL. Returns the exit code. */
int server_run(const struct driver *driver, const struct method *const *tables);

#endif
