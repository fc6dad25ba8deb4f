/* SPDX-License-Identifier: MIT
 *
 * service.h: root's half of a transaction that another user runs on one of root's mounts. The
 * mount's process starts it for each attempt (node/mount/service_listener.h). It mounts the views
 * and their covers, and hands the namespace to the user's half (proxy.h), which runs the command.
 *
 * Invariants
 *   TU1  Root runs no program of the user's, and takes no path or identity from it. The views
 *        belong to root's user namespace, so the kernel checks each call as on the live mount.
 *   TU2  The user gets a copy of the mount namespace and root directory that it already has. The
 *        copy belongs to a user namespace, so Linux locks its mounts and their flags.
 *   TU3  A cover replaces only a mount from this home, which had the same rights in the cell.
 *   TU4  Root mounts only at paths that no other user can change.
 */
#ifndef PACTFS_CLI_TXN_SERVICE_H
#define PACTFS_CLI_TXN_SERVICE_H

/* Its main(). The standard input is the channel; `home` is the mount's. */
int txn_service_main(const char *home);

#endif
