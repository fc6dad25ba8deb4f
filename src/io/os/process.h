/* SPDX-License-Identifier: MIT
 *
 * process.h: starting other processes, and waiting for them.
 */
#ifndef PACTFS_IO_OS_PROCESS_H
#define PACTFS_IO_OS_PROCESS_H

#include <stdbool.h>
#include <sys/types.h>

#define PROCESS_KEEP (-1) /* the parent's stream */
#define PROCESS_NULL (-2) /* /dev/null */

/* A child's standard streams: each is a descriptor or one of the above. */
struct streams {
    int in, out, err;
};

/* Starts words[0], found by PATH, with default signal handling. `words` end with NULL. Returns 0,
 * or an errno: ENOENT if the program is not installed. */
int process_spawn(const char *const *words, struct streams streams, pid_t *pid);
/* Waits for a child to end, and returns its status as waitpid gives it; -1: it is no child. */
int process_wait(pid_t pid);
/* Both of the above; -1, with errno set: the program did not start. */
int process_run(const char *const *words, struct streams streams);
/* Of any process. A zombie has too: the first process of a container may be slow to reap it. */
bool process_has_exited(pid_t pid);
/* Raises the soft limit of open files to the hard limit. */
void process_allow_many_files(void);

/* fork(2), for a child that must not outlive its parent: it gets `signal` when the calling thread
 * ends, however that ends. posix_spawn cannot ask for that. */
pid_t process_fork_tied(int signal);
/* In such a child, before exec; async-signal-safe. The child gets a process group of its own, which
 * Ctrl-C does not reach, default signal handling, and no descriptors but these streams. */
void process_isolate(struct streams streams);
/* Closes all descriptors but these, among which -1 stands for none; async-signal-safe. */
void process_keep_only(const int *fds, size_t count);
/* Runs `call` in a thread that has no descriptors but the standard streams, and waits for it. This
 * is for calls into the process's own FUSE mount: a thread that waits for a reply while it holds
 * the device outlasts SIGKILL. If no thread can start, the calling one runs it. */
void process_call_without_files(void (*call)(void *ctx), void *ctx);

#endif
