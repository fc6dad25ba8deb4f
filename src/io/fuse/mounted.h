/* SPDX-License-Identifier: MIT
 *
 * mounted.h: what is mounted on a directory, for those who have not mounted it. The kernel's table
 * says so; no file system is asked.
 */
#ifndef PACTFS_IO_FUSE_MOUNTED_H
#define PACTFS_IO_FUSE_MOUNTED_H

#include <stdbool.h>
#include <stdint.h>

struct mount;

/* The one on top. */
struct mounted {
    unsigned long id; /* as long as it is there, no other has it */
    uint32_t owner;   /* the user who mounted it; UINT32_MAX: it is not of FUSE */
    bool read_only;
};
/* False: nothing is; that autofs awaits a mount there is not enough. */
bool mounted_look(const char *dir, struct mounted *out);
/* True when this one, found by mounted_look, is still on top. */
bool mounted_still(const char *dir, const struct mounted *mounted);

/* True while a mount of this process is at its directory, on top or not: `umount -l` takes it away,
 * and programs may go on using it. */
bool mounted_is(const struct mount *mount);
/* Its device number, as in stat(2) and the mount table. */
uint64_t mounted_device(const struct mount *mount);

/* umount2 with these flags; what a user has mounted, fusermount3 unmounts for that user. 0 or an
 * errno. */
int mounted_release(const char *dir, int flags);

#endif
