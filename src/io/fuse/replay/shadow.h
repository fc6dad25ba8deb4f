/* SPDX-License-Identifier: MIT
 *
 * shadow.h: the names that programs on this mount know of, and the directory entries that its
 * kernel may have. A rescan compares the former with the volume; the gate protects the latter. It
 * lies in a file that outlives the mount's process. The invariants are in shadow.c.
 */
#ifndef PACTFS_IO_FUSE_REPLAY_SHADOW_H
#define PACTFS_IO_FUSE_REPLAY_SHADOW_H

#include <sys/types.h>

#include "core/client/agent.h"
#include "core/wire/events.h"

#define REPLAY_ARRIVALS  1024u /* a power of two */
#define SHADOW_DEPTH_MAX 2048u /* directories in a path; outdated names can form a cycle */

/* A change of these four structs needs a new LEDGER_REPLAY_LAYOUT. */

/* A name in a directory. */
struct site {
    uint64_t dir; /* 0: none */
    char name[FS_NAME_MAX + 1];
};

struct arrival {
    uint64_t ino;     /* of a directory that an event has given a new name; 0: none */
    uint64_t time_ns; /* of the replay, since 1970 */
    bool disturbed;   /* a scan of it may have failed: RA3 of arrivals.c */
};

struct replay_memory {
    struct feed_position position; /* the first event that may not have been replayed */
    uint64_t rescan_since_ns;      /* of a rescan that has not ended; or 0 */
    uint64_t secret[2];
    uint32_t ghosts;                          /* so far */
    uint32_t passes;                          /* of rescans */
    uint32_t arrival_count;                   /* so far */
    struct arrival arrivals[REPLAY_ARRIVALS]; /* a ring */
    struct site vacated[2]; /* by entries that the event under way has moved aside */
};

struct shadow_name {
    uint64_t dir;
    uint64_t shown;      /* the inode that programs know under it; 0: none */
    uint64_t cached;     /* the one for which the kernel last got an entry; 0: none */
    uint64_t shown_ns;   /* since 1970: when a program found `shown`; 0: an event announced it */
    uint32_t generation; /* of `shown`, for its file handle */
    uint32_t pass;       /* of the last rescan that found it, or that ran when it was set */
    bool is_dir;         /* `shown` is */
    uint8_t length;
    char name[]; /* with a NUL */
};

struct shadow;

/* Maps `fd` from `offset` on, which is empty or holds an earlier process's shadow. The file must be
 * SHADOW_BYTES longer, and may be sparse. NULL with errno. */
#define SHADOW_BYTES ((UINT64_C(128) << 20) + 65536)
struct shadow *shadow_open(int fd, off_t offset, struct agent *agent);
void shadow_close(struct shadow *shadow);
struct replay_memory *shadow_memory(struct shadow *shadow);

/* Names are valid until the next shadow_add. NULL: there is none. */
struct shadow_name *shadow_find(const struct shadow *shadow, uint64_t dir, struct bytes name);
/* Finds the name, or adds it without inodes. */
struct shadow_name *shadow_add(struct shadow *shadow, uint64_t dir, struct bytes name);
/* Programs know this inode under the name from now on; 0: none. */
void shadow_show(struct shadow *shadow, struct shadow_name *name, uint64_t ino, bool is_dir);
/* The oldest name under which programs still know this directory, or else the newest. */
struct shadow_name *shadow_of_directory(const struct shadow *shadow, uint64_t ino);
/* Appends the path from `top` to a directory; nothing for `top`. False: it is not known. */
bool shadow_path(const struct shadow *shadow, uint64_t top, uint64_t ino, struct text *path);
/* Each name; NULL: the first, or there is no other. */
struct shadow_name *shadow_next(const struct shadow *shadow, const struct shadow_name *name);
/* False: names were dropped, so the kernel may have entries that are not here. */
bool shadow_is_complete(const struct shadow *shadow);

#endif
