/* SPDX-License-Identifier: MIT
 *
 * save.h: from a volume into a backup: what has changed since the one before.
 */
#ifndef PACTFS_CLI_BACKUP_SAVE_H
#define PACTFS_CLI_BACKUP_SAVE_H

#include "backup/source.h"
#include "core/backup/resume.h"
#include "core/replica/reconcile/ino_set.h"
#include "io/backup/archive.h"

struct piece; /* of a file, to be copied */

struct save {
    /* in: zero, but for these, which stay the caller's */
    struct source *source;   /* held */
    struct archive_out *out; /* with its BEGIN */
    uint64_t since; /* the state of the backup before; 0: everything, as a bound source needs */
    const uint64_t *again; /* what that one could not read */
    uint32_t again_count;
    const struct resume *resume; /* the data that interrupted uploads have is left out */
    /* What could not be read: the backup goes on. */
    void (*trouble)(void *ctx, uint64_t ino, enum err err);
    /* Now and then, between two records. An error ends the backup. */
    enum err (*progress)(void *ctx, const struct save *save);
    void *ctx;
    /* out */
    uint64_t items, bytes, troubles;
    uint64_t total;  /* bytes of data to be copied; 0 until all items are known */
    uint64_t reused; /* further bytes, which `resume` has */
    uint64_t *left;  /* what could not be read, for the next backup */
    uint32_t left_count;
    /* private */
    bool retrying; /* the inodes of `again` are being copied */
    uint32_t left_room;
    struct arena arena;
    struct piece *pieces;
    uint32_t piece_count, piece_room;
    struct ino_set named, saved; /* where completeness is checked: see report_dangling */
};

/* Writes all up to END. SNAPSHOT_GONE: another replica serves the volume now, and does not have
 * that state; UNREACHABLE, TIMEOUT: the volume is out of reach; NOTSUP: it is served by an earlier
 * version of PactFS; errors of writing. */
enum err save_volume(struct save *save);
/* In its place: stops before the data, when `total` and `reused` are known. */
enum err save_survey(struct save *save);
void save_free(struct save *save);

#endif
