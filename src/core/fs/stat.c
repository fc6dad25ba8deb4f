/* SPDX-License-Identifier: MIT
 *
 * stat.c: see stat.h.
 */
#include "core/fs/stat.h"

#define NS_PER_S INT64_C(1000000000)

struct timespec fs_timespec(int64_t ns)
{
    int64_t seconds = ns / NS_PER_S, rest = ns % NS_PER_S;
    if (rest < 0) {
        rest += NS_PER_S;
        seconds--;
    }
    return (struct timespec){.tv_sec = seconds, .tv_nsec = rest};
}

void fs_stat(const struct fs_attr *attr, struct stat *st)
{
    *st = (struct stat){
        .st_ino = attr->ino,
        .st_mode = attr->mode,
        .st_nlink = attr->nlink,
        .st_uid = attr->uid,
        .st_gid = attr->gid,
        .st_rdev = attr->rdev,
        .st_size = (off_t)attr->size,
        .st_blksize = PAGE_BYTES,
        .st_blocks = (blkcnt_t)attr->blocks,
        .st_atim = fs_timespec(attr->atime),
        .st_mtim = fs_timespec(attr->mtime),
        .st_ctim = fs_timespec(attr->ctime),
    };
}
