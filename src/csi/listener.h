/* SPDX-License-Identifier: MIT
 *
 * listener.h: what the gRPC server and the mount service share: a listening Unix socket, the
 * signals that end them, and a process for each piece of work that may block.
 */
#ifndef PACTFS_CSI_LISTENER_H
#define PACTFS_CSI_LISTENER_H

#include <stdbool.h>
#include <sys/types.h>

struct listener {
    const char *path;
    int fd; /* non-blocking */
    ino_t ino;
};

/* `path` is absolute, and must outlive the listener. Creates its directories, and replaces a dead
 * process's socket. Only the user and the group can connect. False after saying why. */
bool listener_open(struct listener *listener, const char *path);
/* Removes the socket. */
void listener_close(struct listener *listener);
/* A blocking connection, or -1. *caller is 0 if the peer is outside our PID namespace. */
int listener_accept(const struct listener *listener, pid_t *caller);
/* A blocking connection to the socket at an absolute path, or -1 with errno. */
int listener_connect(const char *path);

/* Blocks SIGTERM, SIGINT and SIGCHLD, and returns a descriptor that they make readable. */
int signals_open(void);
/* Reads them. True: the process is to end. */
bool signals_end(int fd);

/* As fork(2). The child dies with its parent, and has only the standard streams and `fd`. */
pid_t worker_fork(int fd);

#endif
