/* SPDX-License-Identifier: MIT
 *
 * process.h: the replayer, and its messages. It is a process because its calls wait for the mount,
 * and a thread of the mount's own process would then outlast SIGKILL.
 */
#ifndef PACTFS_IO_FUSE_REPLAY_PROCESS_H
#define PACTFS_IO_FUSE_REPLAY_PROCESS_H

#include <stdbool.h>
#include <sys/types.h>

#include "core/fs/fs.h"
#include "io/fuse/entrance.h"

#define REPLAY_SECRET_MAX 72u                    /* bytes of a secret name, with its NUL */
#define REPLAY_ATTRIBUTE  "system.pactfs.replay" /* which REPLAY_ATTRIB removes */

/* A *ghost* is an inode that the gate makes up. It never exists in the volume. */
enum replay_call {
    REPLAY_GREET,  /* looks up the secret name, to show the gate its process ID */
    REPLAY_CREATE, /* these three always work on a ghost */
    REPLAY_REMOVE,
    REPLAY_RENAME, /* a side without a directory is a ghost directory with the secret name */
    REPLAY_MODIFY, /* these three work on the inode `ino`, or without one on a ghost */
    REPLAY_ATTRIB, /* with an empty name: on the directory itself */
    REPLAY_CLOSE,
    REPLAY_EXPIRE, /* makes the kernel look the name up, whatever it has cached */
    REPLAY_ASIDE,  /* looks up the secret name while the directory is locked */
    REPLAY_FIND,   /* looks up the name */
    REPLAY_DROP,   /* looks up the secret name twice, so that its entry goes again */
};

struct replay_place {
    uint64_t ino;    /* of the directory; 0: none */
    uint64_t nodeid; /* with `generation`, its file handle; 0: only `path` leads there */
    uint32_t generation;
    bool has_path;
    char name[FS_NAME_MAX + 1];
    char path[PATH_MAX]; /* from the mount's top directory */
};

struct replay_job {
    enum replay_call call;
    bool is_dir;
    uint64_t ino;
    char secret[REPLAY_SECRET_MAX];
    struct replay_place at, from;
};

/* One for each job, and a first one when the replayer has its lock. */
struct replay_result {
    int error;      /* 0 or an errno */
    bool unreached; /* a directory could not be opened */
};

/* Forks a replayer that serves the jobs from *channel, a SOCK_SEQPACKET socket, until the caller
 * closes that. It is not the caller's child. 0 or an errno.
 *
 * It holds a write lock on the first byte of `lock` from before its first call until it has ended,
 * and first waits for the end of the last replayer. */
int replayer_start(int lock, const struct entrance *entrance, int *channel);
/* The process that has that lock; 0: none. */
pid_t replayer_find(int lock);

#endif
