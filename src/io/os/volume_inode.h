/* SPDX-License-Identifier: MIT
 *
 * volume_inode.h: the number that a file has in its volume. A mount with the option ino32 shows
 * programs other numbers (io/fuse/narrow.h), but its file handles have the volume's. Whoever names
 * a file to the replicas by its st_ino, or looks at the bits of that, has to go through these.
 */
#ifndef PACTFS_IO_OS_VOLUME_INODE_H
#define PACTFS_IO_OS_VOLUME_INODE_H

#include <fcntl.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

#define INO32_FIRST (UINT64_C(1) << 31) /* smaller numbers are shown as they are */
#define INO32_WIDE  (UINT64_C(1) << 63) /* is added to the volume's number when none is left */

/* `shown` is the st_ino or d_ino of that file; the other arguments are as for fstatat(2). The
 * mount is asked nothing but the path. 0: the file is gone. */
static inline uint64_t volume_inode(int dir, const char *path, int flags, uint64_t shown)
{
    enum { FUSE_HANDLE_TYPE = 0x81, HIGH_BITS = 24 }; /* the rest is of io/fuse/places.h */
    union {
        struct file_handle head;
        unsigned char bytes[sizeof(struct file_handle) + MAX_HANDLE_SZ];
    } handle = {.head.handle_bytes = MAX_HANDLE_SZ};
    uint32_t halves[2];
    int mount;
    if (shown < INO32_FIRST || shown > UINT32_MAX)
        return shown & ~INO32_WIDE;
    const int follows = flags & AT_SYMLINK_NOFOLLOW ? 0 : AT_SYMLINK_FOLLOW;
    if (name_to_handle_at(dir, path, &handle.head, &mount, (flags & AT_EMPTY_PATH) | follows) != 0)
        return 0;
    if (handle.head.handle_type != FUSE_HANDLE_TYPE)
        return shown;
    memcpy(halves, handle.bytes + sizeof handle.head, sizeof halves);
    return (uint64_t)(halves[0] & ((1u << HIGH_BITS) - 1)) << 32 | halves[1];
}

/* As fstatat(2), with the volume's number in st_ino. */
static inline int volume_stat_at(int dir, const char *path, struct stat *st, int flags)
{
    if (fstatat(dir, path, st, flags) != 0)
        return -1;
    st->st_ino = volume_inode(dir, path, flags, st->st_ino);
    return st->st_ino ? 0 : -1;
}

static inline int volume_stat(const char *path, struct stat *st)
{
    return volume_stat_at(AT_FDCWD, path, st, 0);
}

static inline int volume_lstat(const char *path, struct stat *st)
{
    return volume_stat_at(AT_FDCWD, path, st, AT_SYMLINK_NOFOLLOW);
}

static inline int volume_fstat(int fd, struct stat *st)
{
    return volume_stat_at(fd, "", st, AT_EMPTY_PATH);
}

#endif
