/* SPDX-License-Identifier: MIT
 *
 * restore_journal.h: the journal of a restore (core/backup/receipts.h), as a file in the
 * destination, and the checks of what it claims.
 *
 * Invariants
 *   AV1  Data counts as arrived only if it is read again and has the journal's checksum. So nothing
 *        needs to be synced while a restore runs.
 *   AV2  Root believes no journal and no partial file that belongs to another user.
 *   AV3  One process at a time writes a journal.
 */
#ifndef PACTFS_BACKUP_RESTORE_JOURNAL_H
#define PACTFS_BACKUP_RESTORE_JOURNAL_H

#include <sys/stat.h>

#include "backup/chain.h"
#include "core/backup/receipts.h"

#define RESTORE_PREFIX           ".pactfs-restore-" /* begins all names of the restore's own */
#define RESTORE_JOURNAL_NAME_MAX 80u

struct restore_journal {
    struct receipts earlier; /* what earlier runs have noted */
    bool exists;             /* the file */
    bool began_empty;        /* the destination was empty before the first run */
    /* private */
    uint64_t id;
    int fd; /* -1: nothing is noted */
    off_t end;
    uint8_t *buffer;
    struct stat summed; /* the last file that was read, which may have many names */
    uint64_t sum;
};

/* Reads the journal in `top` (-1: there is no such directory) for the reached tree of `chain`. All
 * backups of a volume share it. restore_journal_close follows. False: another process has it
 * (AV3). */
bool restore_journal_open(struct restore_journal *j, int top, const struct chain *chain,
                          bool writes);
/* Unless it exists. If that fails, the restore goes on without a journal. */
void restore_journal_create(struct restore_journal *j, int top);
void restore_journal_remove(struct restore_journal *j, int top);
void restore_journal_close(struct restore_journal *j);
/* Did the first run of an unfinished restore find `top` empty? It reads no records. */
bool restore_journal_began_empty(int top, const struct chain *chain);

/* False with errno. */
bool restore_journal_note(struct restore_journal *j, const struct receipt *record);
/* For a receipt. */
uint64_t restore_journal_version(const struct chain *chain, const struct tree_node *node);
uint64_t restore_journal_metadata(int dir, const char *name, const struct stat *st);
uint64_t restore_journal_ctime(const struct stat *st);

enum arrival {
    ARRIVAL_INTACT,
    ARRIVAL_LOST,    /* nobody has changed it, but it is unreadable, or a crash has lost data */
    ARRIVAL_CHANGED, /* since it was noted */
};
/* Of the file that has the record's name now. */
enum arrival restore_journal_check(struct restore_journal *j, const struct receipt *record, int dir,
                                   const char *name, const struct stat *st);

/* --- a large file that has arrived in part --- */

/* Of a larger file, the journal notes each part of this size. */
#define RESTORE_PART (UINT64_C(1) << 20)

/* The name under which it is written, in its directory. */
void restore_journal_part_name(const struct restore_journal *j, uint64_t key,
                               char out[RESTORE_JOURNAL_NAME_MAX]);
/* Is this such a name, of a file that cannot be resumed? */
bool restore_journal_is_stale_part(const struct restore_journal *j, const char *name);
/* How many of j->earlier.ranges the open file has intact. `wanted` has the key and the version. */
uint32_t restore_journal_check_part(struct restore_journal *j, const struct receipt *wanted, int fd,
                                    uint64_t size);

#endif
