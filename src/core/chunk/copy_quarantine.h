/* SPDX-License-Identifier: MIT
 *
 * copy_quarantine.h: copies in the quarantine of their disk. The directory
 * DISK/quarantine/ID/data of an entry is laid out as a disk. The node makes, ages and purges the
 * entries (node/quarantine.h). All calls block.
 *
 * Invariants
 *   CQ1  A copy enters and leaves by one rename, so a crash leaves it in one of the two places.
 *   CQ2  A copy in quarantine is never reported as missing: a request that names it restores it.
 */
#ifndef PACTFS_CHUNK_COPY_QUARANTINE_H
#define PACTFS_CHUNK_COPY_QUARANTINE_H

#include "core/chunk/copy_file.h"

/* The node's part. Both run on workers. */
struct copy_quarantine_ops {
    /* Makes an empty entry, and names its directory. */
    enum err (*begin)(const struct copy_files *disk, char data[COPY_ROOT_MAX]);
    /* A copy has left the entry, which may be empty now. May be NULL. */
    void (*restored)(const struct copy_files *disk, const struct copy_files *entry);
};

/* Of one disk. Zero it, and set `ops`; without them nothing enters. */
struct copy_quarantine {
    const struct copy_quarantine_ops *ops;
    uint8_t volume[16]; /* these three: of the entry that is being filled */
    uint64_t begun_ns;
    char data[COPY_ROOT_MAX];
};

/* One call at a time. OK also if the copy is not there. */
enum err copy_quarantine_put(struct copy_quarantine *q, const struct copy_files *disk,
                             struct chunk_name name, uint64_t now_ns);
/* Restores a copy that the disk lacks. Returns where to read it: on the disk, or in an entry if
 * the disk refuses writes. That entry's path is kept in `data`. */
struct copy_files copy_quarantine_restore(const struct copy_quarantine *q,
                                          const struct copy_files *disk, struct chunk_name name,
                                          char data[COPY_ROOT_MAX]);
/* Answers a CHUNK_FIND from the disk and its quarantine, and moves nothing. NOENT. */
enum err copy_find(const struct copy_files *disk, const struct chunk_packet *request,
                   struct chunk_name *name, struct chunk_form *form);

#endif
