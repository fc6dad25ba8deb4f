/* SPDX-License-Identifier: MIT
 *
 * names.h: names that the kernel keeps for a moment. The law is in names.c.
 */
#ifndef PACTFS_IO_FUSE_NAMES_H
#define PACTFS_IO_FUSE_NAMES_H

#include <stdbool.h>
#include <stdint.h>

#include "core/fs/fs.h"
#include "io/fuse/aliases.h"

/* Powers of two. */
#define NAMES_RESTING 1024u
#define NAMES_MOST    32768u

struct call;
struct mount;

struct named {
    uint64_t key; /* of the directory and the name */
    uint64_t ino, until;
    bool shared;
};

/* Times of the environment's clock; 0: none. */
struct names {
    uint64_t longer_ns; /* than it was told, the kernel keeps a name: it rounds up */
    uint64_t late;      /* until then, names may be kept that were taken in late */
    uint64_t shared;    /* not before: shared names are kept again */
    struct {
        uint64_t ino, since;
    } resting[NAMES_RESTING];      /* by inode; one may take another's place */
    struct named kept[NAMES_MOST]; /* by key: there, or beside it */
    struct aliases aliases;        /* also those that have timed out */
};

/* For how many seconds the kernel may keep this name of the call's directory, which is answered
 * with these attributes. */
double names_keep(struct call *call, struct bytes name, const struct fs_attr *attr);
/* What the kernel may have under this name without having asked for it lately; 0: nothing. */
uint64_t names_find(struct mount *mount, uint64_t dir, struct bytes name);
/* The thread asks for something: it has taken in what it was told before. */
void names_heard(struct mount *mount, uint32_t who);
/* The mount's note of what this thread was told makes room for another's. */
void names_displaced(struct mount *mount, uint32_t who);
/* Nothing is kept of the inode's name, and of those in it, for a while. When the last of those that
 * are has run out; 0: there are none. */
uint64_t names_recall(struct mount *mount, uint64_t ino);
/* As call_run, for what removes or replaces names: once the kernel can do without them. */
void names_leave(struct call *call, void (*reply)(struct call *call));

#endif
