/* SPDX-License-Identifier: MIT
 *
 * rollback.h: makes a file or a tree of a mounted volume equal to an earlier state of it, which
 * another directory shows (the *source*). This is the work of `pactfs restore`.
 *
 * Invariants
 *   RB1  Only the mount that holds the destination is changed, and no symbolic link is followed.
 *   RB2  An inode that is in the source and still in the destination's tree is kept, also if it was
 *        renamed within that tree. With it stay its quota, its versions, its snapshots and the hard
 *        links that it had. Exceptions: the caller cannot write the file, or its contents differ
 *        and it has gained a hard link outside the tree, which keeps the newer contents.
 *   RB3  Removals come before writes, and only blocks that differ are written. So the destination
 *        needs no quota for both states. With `sharing`, a large file that differs gets the
 *        source's chunks instead.
 *   RB4  A run that was interrupted is completed by another one with the same arguments.
 *   RB5  The check fails if another program has locked a file of the destination. A file is locked
 *        while it is overwritten.
 *   RB6  A directory on the way to `only` gets its owner and group, or the run fails. With others,
 *        its mode and ACL would admit other users than before.
 */
#ifndef PACTFS_BACKUP_ROLLBACK_H
#define PACTFS_BACKUP_ROLLBACK_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/base/text.h"

/* A name in an open directory. */
struct entry_at {
    int dir;
    const char *name;
};

enum rollback_sharing {
    SHARING_NONE,
    SHARING_DONE,    /* the source is in the destination's mount, whose copies share chunks */
    SHARING_REFUSED, /* it would be, but for a transaction: the first such file ends the run */
};

/* Zero, but for the first three members. */
struct rollback {
    const volatile sig_atomic_t *stop; /* not 0: the work ends with EINTR */
    enum rollback_sharing sharing;
    /* For a destination that does not exist: only this path below it ("/a/b") is restored, with the
     * directories that lead to it. NULL: all. */
    const char *only;
    /* out */
    int error;                /* errno; EXDEV: something is mounted there; EWOULDBLOCK: RB5 */
    struct text failed;       /* where it failed, below the destination: "" or "/a/b" */
    uint64_t lacking;         /* rollback_check with EDQUOT: the bytes that do not fit */
    uint64_t not_chowned;     /* inodes whose owner the caller could not set */
    uint64_t attributes_lost; /* extended attributes that the caller could not set or remove */
    uint64_t new_directories; /* that are other inodes than in the source, so without its quota */
    bool foreign_parent;      /* a directory on the way to `only` cannot get its owner or group */
    bool must_share;          /* SHARING_REFUSED has ended the run */
    bool other_ids;           /* rollback_check met ACLs or others' IDs; never for root */
    /* private */
    uint64_t mount;
    struct entry_at top;
    struct text path;
    void *inodes; /* of the source; a tree of tsearch(3) */
    int hold;     /* a directory for inodes that get their old name later; or -1 */
    char hold_name[48], draft[48];
    uint8_t *buffer;
};

/* All return false on failure, with `error` and `failed` set. */

/* Changes nothing. Checks that the source is readable, that nothing is mounted or locked in the
 * destination, that a new destination can be created, and that the result fits. */
bool rollback_check(struct rollback *r, struct entry_at source, struct entry_at destination);
/* After it, and changes nothing either. Calls each(ctx, path, stays) for the names of the
 * destination that rollback_run would remove or change, with paths as in `failed`. Fails where the
 * caller lacks the permission for that. */
struct rollback_viewer {
    void (*each)(void *ctx, const char *path, bool stays);
    void *ctx;
};
bool rollback_preview(struct rollback *r, struct entry_at source, struct entry_at destination,
                      const struct rollback_viewer *viewer);
/* Creates the destination, or changes it in place. Returns after the changes are durable. */
bool rollback_run(struct rollback *r, struct entry_at source, struct entry_at destination);
/* Removes a tree, also after `stop`. */
bool rollback_remove(struct rollback *r, struct entry_at tree);
void rollback_free(struct rollback *r);

/* Identifies the mount of an open file; 0 with errno. */
uint64_t mount_id_of(int fd);

#endif
