/* SPDX-License-Identifier: MIT
 *
 * short.c: the calls that are made most, as functions.
 */
#include <fcntl.h>

#include "pactfs/pactfs.h"

int pactfs_stat(struct pactfs *volume, struct pactfs_txn *txn, const char *path, struct stat *st)
{
    struct pactfs_call call = {.op = PACTFS_STAT, .txn = txn, .path = path};
    int result = (int)pactfs_do(volume, &call);
    if (result == 0)
        *st = call.st;
    return result;
}

int64_t pactfs_read(struct pactfs *volume, struct pactfs_txn *txn, const char *path, void *buf,
                    size_t size)
{
    struct pactfs_call call = {
        .op = PACTFS_READ, .txn = txn, .path = path, .buf = buf, .size = size};
    return pactfs_do(volume, &call);
}

int pactfs_write(struct pactfs *volume, struct pactfs_txn *txn, const char *path, const void *buf,
                 size_t size)
{
    struct pactfs_call call = {.op = PACTFS_WRITE,
                               .txn = txn,
                               .path = path,
                               .buf = (void *)(uintptr_t)buf,
                               .size = size,
                               .flags = O_CREAT | O_TRUNC,
                               .mode = 0666};
    int64_t result = pactfs_do(volume, &call);
    return result < 0 ? (int)result : 0;
}

int pactfs_mkdir(struct pactfs *volume, struct pactfs_txn *txn, const char *path, mode_t mode)
{
    struct pactfs_call call = {.op = PACTFS_MKDIR, .txn = txn, .path = path, .mode = mode};
    return (int)pactfs_do(volume, &call);
}

int pactfs_unlink(struct pactfs *volume, struct pactfs_txn *txn, const char *path)
{
    struct pactfs_call call = {.op = PACTFS_UNLINK, .txn = txn, .path = path};
    return (int)pactfs_do(volume, &call);
}

int pactfs_rename(struct pactfs *volume, struct pactfs_txn *txn, const char *from, const char *to)
{
    struct pactfs_call call = {.op = PACTFS_RENAME, .txn = txn, .path = from, .path2 = to};
    return (int)pactfs_do(volume, &call);
}

int pactfs_begin(struct pactfs *volume, int flags, struct pactfs_txn **out)
{
    struct pactfs_call call = {.op = PACTFS_BEGIN, .flags = flags};
    int result = (int)pactfs_do(volume, &call);
    if (result == 0)
        *out = call.txn;
    return result;
}

int pactfs_begin_at(struct pactfs *volume, uint64_t ns, struct pactfs_txn **out)
{
    struct pactfs_call call = {.op = PACTFS_BEGIN, .flags = PACTFS_AT, .offset = ns};
    int result = (int)pactfs_do(volume, &call);
    if (result == 0)
        *out = call.txn;
    return result;
}

int pactfs_begin_snapshot(struct pactfs *volume, const char *name, struct pactfs_txn **out)
{
    struct pactfs_call call = {.op = PACTFS_BEGIN, .flags = PACTFS_AT, .path = name};
    int result = (int)pactfs_do(volume, &call);
    if (result == 0)
        *out = call.txn;
    return result;
}

int pactfs_commit(struct pactfs *volume, struct pactfs_txn *txn)
{
    struct pactfs_call call = {.op = PACTFS_COMMIT, .txn = txn};
    return (int)pactfs_do(volume, &call);
}

int pactfs_commit_tell(struct pactfs *volume, struct pactfs_txn *txn)
{
    struct pactfs_call call = {.op = PACTFS_COMMIT, .flags = PACTFS_TELL, .txn = txn};
    return (int)pactfs_do(volume, &call);
}

int pactfs_stays(struct pactfs *volume, const char *path)
{
    struct pactfs_call call = {.op = PACTFS_STAYS, .path = path};
    return (int)pactfs_do(volume, &call);
}

int pactfs_rollback(struct pactfs *volume, struct pactfs_txn *txn)
{
    struct pactfs_call call = {.op = PACTFS_ROLLBACK, .txn = txn};
    return (int)pactfs_do(volume, &call);
}

int pactfs_watch(struct pactfs *volume, const char *path, struct pactfs_file **out)
{
    struct pactfs_call call = {.op = PACTFS_WATCH, .path = path};
    const int64_t result = pactfs_do(volume, &call);
    if (result == 0)
        *out = call.file;
    return (int)result;
}

int64_t pactfs_events(struct pactfs *volume, struct pactfs_file *watch, struct pactfs_event *events,
                      size_t count, uint64_t timeout_ms)
{
    return pactfs_do(volume, &(struct pactfs_call){.op = PACTFS_EVENTS,
                                                   .file = watch,
                                                   .buf = events,
                                                   .size = count * sizeof *events,
                                                   .offset = timeout_ms});
}
