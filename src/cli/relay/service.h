/* SPDX-License-Identifier: MIT
 *
 * service.h: root's half of `trash`, `version`, `snapshot` and `restore`, when another user runs
 * them on one of root's mounts. The mount's process starts it for each command
 * (node/mount/service_listener.h); the messages are in node/client/relay.h.
 *
 * Invariants
 *   RY1  The user and the groups are those that the kernel reports for the socket's peer.
 *   RY2  The user shows a descriptor of the volume's root directory in a current mount from this
 *        home. So the user can reach that mount, and the mount shows the whole volume.
 *   RY3  Nothing is changed through a read-only mount.
 */
#ifndef PACTFS_CLI_RELAY_SERVICE_H
#define PACTFS_CLI_RELAY_SERVICE_H

/* Its main(). The standard input is the channel; `home` is the mount's. */
int relay_service_main(const char *home);

#endif
