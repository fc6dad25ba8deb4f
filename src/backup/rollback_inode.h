/* SPDX-License-Identifier: MIT
 *
 * rollback_inode.h: makes the contents and the metadata of one inode equal to those of another.
 * Functions that return bool set errno on failure.
 */
#ifndef PACTFS_BACKUP_ROLLBACK_INODE_H
#define PACTFS_BACKUP_ROLLBACK_INODE_H

#include <sys/stat.h>

#include "backup/rollback.h"

#define ROLLBACK_CHUNK  ((size_t)1 << 20)
#define ROLLBACK_BUFFER (2 * ROLLBACK_CHUNK) /* bytes of rollback.buffer */

/* An inode, held open so that renaming its name redirects nothing. */
struct held_inode {
    int fd;        /* -1: there is none */
    char path[32]; /* in /proc/self/fd: for calls that take no O_PATH descriptor */
    struct stat st;
};

/* Takes over `fd`, which may be -1. */
bool inode_hold(int fd, struct held_inode *out);
void inode_release(struct held_inode *inode); /* keeps errno */

/* These two fail with EWOULDBLOCK if another program has a lock of fcntl(2) or flock(2) on the
 * regular file. A file that the caller cannot open passes the check. */
bool inode_check_unlocked(const struct held_inode *file);
/* As inode_copy_contents, and holds both kinds of lock meanwhile. */
bool inode_overwrite(struct rollback *r, const struct held_inode *source,
                     const struct held_inode *file);

/* Of two files of one type. False also when one of them cannot be read. */
bool inode_same_contents(struct rollback *r, const struct held_inode *source,
                         const struct held_inode *file);
/* Would inode_copy_metadata change nothing? The time of a directory does not count. */
bool inode_same_metadata(struct rollback *r, const struct held_inode *source,
                         const struct held_inode *inode);
/* Writes the blocks that differ and punches the source's holes. Closes `fd`. */
bool inode_copy_contents(struct rollback *r, const struct held_inode *source, int fd);
/* Owner, extended attributes, mode and times, as far as they differ. */
bool inode_copy_metadata(struct rollback *r, const struct held_inode *source,
                         struct held_inode *inode);

#endif
