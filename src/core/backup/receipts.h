/* SPDX-License-Identifier: MIT
 *
 * receipts.h: the records of a restore's journal. They say what it has written, so that the next
 * run can resume it. They are only claims: backup/restore_journal.h checks them against the files.
 *
 * Invariants
 *   RT1  Of the records for one name, the last counts. A damaged record counts as missing.
 *   RT2  The ranges are those of one file, without a gap in their numbers.
 */
#ifndef PACTFS_BACKUP_RECEIPTS_H
#define PACTFS_BACKUP_RECEIPTS_H

#include "core/backup/spans.h"
#include "core/base/hash_table.h"

#define RECEIPT_SIZE 64u /* bytes */

enum receipt_kind {
    RECEIPT_DIRECTORY = 1, /* it is to get its metadata from the backup */
    RECEIPT_FILE,          /* it is complete */
    RECEIPT_RANGE,         /* a part of a file that is not */
};

struct receipt {
    uint64_t key; /* a hash of the path */
    enum receipt_kind kind;
    uint64_t version;  /* a hash of the inode and of the backup that has it */
    uint64_t contents; /* receipt_sum */
    /* FILE */
    uint64_t metadata; /* a hash of it, as the file system has stored it */
    uint64_t ctime;    /* in ns; 0: the file had no name yet */
    uint32_t owners_lost, attributes_lost;
    /* RANGE */
    struct span range;
    uint32_t number; /* among the ranges of the file */
    uint32_t age;    /* of the backup that has supplied it, from the inode's own */
};

/* Zero: it is empty. */
struct receipts {
    struct hash_table names;
    struct receipt *ranges;
    uint32_t range_count, range_room;
};

void receipt_encode(const struct receipt *record, uint8_t out[RECEIPT_SIZE]);
void receipts_add(struct receipts *receipts, const uint8_t bytes[RECEIPT_SIZE]);
/* The DIRECTORY or FILE with this key, or NULL. Valid until the next receipts_add. */
const struct receipt *receipts_find(const struct receipts *receipts, uint64_t key);
void receipts_free(struct receipts *receipts);

/* The checksum of data at an offset that is a multiple of BACKUP_UNIT. That of a file is the sum
 * over its parts, in any order. Zeros add nothing, so holes need not be read. */
uint64_t receipt_sum(uint64_t offset, struct bytes data);

#endif
