/* SPDX-License-Identifier: MIT
 *
 * ledger.h: what a mount has told the kernel, in shared memory that outlives the mount's process.
 *
 * It has tables of fixed-size records, and room for the buffers of requests (buffers.h). Changes
 * of records form a transaction with the next reply to the kernel: after a crash they are kept if
 * the kernel got that reply, and undone otherwise.
 */
#ifndef PACTFS_IO_FUSE_LEDGER_H
#define PACTFS_IO_FUSE_LEDGER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/fs/fs.h"
#include "core/fs/saved_attr.h"

/* Another release can take over a mount only if it has the same number. Raise it with any change
 * of this memory, of the records (resume_records.h), of file handles, or of node/mount/keeper.c's
 * state. The exception is a member at the end of a struct that may be zero. */
#define LEDGER_LAYOUT 2u
/* That of a mount with a replayer, whose requests a program that does not know it would execute. */
#define LEDGER_REPLAY_LAYOUT (LEDGER_LAYOUT | 2u << 16)

#define LEDGER_REPLAY_AT  (UINT64_C(7) << 33)  /* offset in ledger_descriptor: replay/shadow.h */
#define LEDGER_NARROW_AT  (UINT64_C(15) << 32) /* likewise: narrow.h */
#define LEDGER_BUFFERS_AT (UINT64_C(1) << 36)  /* likewise */
#define LEDGER_BYTES      (UINT64_C(1) << 40)  /* sparse */
#define LEDGER_INODE_SIZE 32u
#define LEDGER_OTHER_SIZE 128u

struct ledger;

enum ledger_table {
    LEDGER_INODES,
    LEDGER_HANDLES,
    LEDGER_LOCKERS,
    LEDGER_CONNECTIONS,
    LEDGER_NAMES,
    LEDGER_TABLES
};

/* Facts outside of transactions: each is set once, only grows, or may be out of date. */
struct ledger_facts {
    uint64_t init[32];     /* the kernel's INIT request, with only the flags that were accepted */
    uint32_t major, minor; /* of the mounted device */
    uint64_t files;        /* opened so far */
    uint32_t buffers;      /* slots ever used */
    bool locks_used, opens_refused;
    /* The requests from `first` to `last` were under way at crashes of this total weight. */
    struct {
        uint64_t first, last;
        uint32_t weight;
    } suspects;
    struct saved_attr root; /* as last shown; ino 0: never */
    struct env_space space;
    /* stale.h. Release 0.5 has none of these, and leaves them alone. */
    uint64_t stale_files;
    uint16_t losses;
    bool has_new_loss;    /* the kernel may still have pages from before it */
    uint64_t root_number; /* its st_ino, if narrow.h has changed that; else 0 */
    uint64_t loss_ticks;  /* stale.h. Release 0.6 leaves it alone. */
};

/* An empty one; NULL with errno. */
struct ledger *ledger_new(void);
/* That of a dead process; takes `fd` over. ledger_recover has to follow. NULL with errno; EPROTO:
 * it has another layout. */
struct ledger *ledger_open(int fd);
/* NULL: nothing. */
void ledger_free(struct ledger *ledger);
int ledger_descriptor(const struct ledger *ledger);
struct ledger_facts *ledger_facts(struct ledger *ledger);
/* From now on it has LEDGER_REPLAY_LAYOUT. */
void ledger_require_replay(struct ledger *ledger);

/* Stores `size` bytes, whose first eight are not all zero, as record `number`, or as a new one if
 * that is 0. Returns the number. */
uint32_t ledger_put(struct ledger *ledger, enum ledger_table table, uint32_t number,
                    const void *bytes, size_t size);
void ledger_drop(struct ledger *ledger, enum ledger_table table, uint32_t number);
/* Valid until the next ledger_put. */
const void *ledger_get(const struct ledger *ledger, enum ledger_table table, uint32_t number);
/* The first record after `number`, which may be 0; 0: there is none. */
uint32_t ledger_next(const struct ledger *ledger, enum ledger_table table, uint32_t number);

/* Directly before and after the act that ends the request `unique`. */
void ledger_prepare(struct ledger *ledger, uint64_t unique);
void ledger_commit(struct ledger *ledger);
/* Has a record changed since the last commit? */
bool ledger_has_changes(const struct ledger *ledger);
/* The request of the transaction that was prepared and not committed, or 0. */
uint64_t ledger_in_doubt(const struct ledger *ledger);
/* Keeps the last transaction if that request has `ended`, and else undoes it. May be repeated. */
void ledger_recover(struct ledger *ledger, bool ended);

#endif
