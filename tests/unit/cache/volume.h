/* SPDX-License-Identifier: MIT
 *
 * volume.h: a volume of one file in memory, with transactions and block timestamps, as an executor
 * that answers some requests at once and others later.
 */
#ifndef PACTFS_TESTS_CACHE_VOLUME_H
#define PACTFS_TESTS_CACHE_VOLUME_H

#include "core/base/chance.h"
#include "core/client/executor.h"

#define FILE_INO    7u
#define FILE_MOST   (12u << 20)
#define FILE_BLOCK  ((uint64_t)PAGE_BYTES * BLOCK_PAGES)
#define FILE_BLOCKS (FILE_MOST / FILE_BLOCK)

struct file {
    struct fs_attr attr;
    uint64_t stamps[FILE_BLOCKS]; /* 0: a hole */
    uint8_t data[FILE_MOST];      /* zeros from attr.size on */
};

struct volume {
    struct executor executor; /* first */
    struct env *env;
    struct chance chance;
    struct file committed, working;
    uint64_t txn; /* whose state `working` is; 0: none, as after a failover */
    int64_t base_ctime;
    uint64_t clock;
    uint64_t downloaded, uploaded; /* bytes */
    enum err refuses_writes;
    bool own_clock; /* it ignores the times of operations, and lags */
    struct request *later;
    struct env_timer timer;
};

struct volume *volume_new(struct env *env, uint64_t seed);
void volume_free(struct volume *volume);
/* A write, truncation or fallocate, as the file service makes it. */
void file_change(struct file *file, const struct fs_op *op, uint64_t stamp);
void file_copy(struct file *to, const struct file *from);

#endif
