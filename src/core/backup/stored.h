/* SPDX-License-Identifier: MIT
 *
 * stored.h: backups as S3 objects, and which of them may be deleted. The objects of a backup are in
 * the folder UUID/NUMBER-TIME-TAG-BASE.pactfs; enum stored_kind has their names.
 *
 * The keys say all that retention needs, so one listing replaces reading the backups. Writers take
 * no lock: a killed one could not release it, nor could keys that may not delete.
 *
 * Invariants
 *   OB1  An increment's number is one more than that of its base. An upload that it resumes has its
 *        number.
 *   OB2  Only backups before a restorable one expire, and none that a remaining one needs.
 *   OB3  The backups just before the `keep` newest stay too. So if a writer that no listing shows
 *        yet loses its base, its own backup is not among the `keep` newest either.
 *   OB4  An uncommitted upload loses its other objects only if a listing shows it without a claim.
 *        A writer reports success only if a listing after its commit shows its claims. Release 0.5
 *        has no claims, and reports no success after six days; its uploads stay for a week.
 *   OB5  No key is written twice: a repeated attempt appends its number, and the last one counts.
 */
#ifndef PACTFS_CORE_BACKUP_STORED_H
#define PACTFS_CORE_BACKUP_STORED_H

#include "core/backup/record.h"

#define STORED_KEY_MAX     112u /* bytes, with the NUL */
#define STORED_FOLDER      33u  /* of these, "UUID/" */
#define STORED_PART_LEAST  (UINT64_C(1) << 20)
#define STORED_PART_MAX    (UINT64_C(64) << 20) /* and the rest of a frame */
#define STORED_ABANDONED_S (7 * UINT64_C(86400))

enum stored_kind {
    STORED_PART,       /* OFFSET-LENGTH: of the backup's file */
    STORED_OLD_PART,   /* 00000000, 00000001, ...: of release 0.5; the number implies the offset */
    STORED_CLAIM,      /* claim: written first (OB4) */
    STORED_CHECKPOINT, /* index-OFFSET-LENGTH: describes the parts up to that offset */
    STORED_RESUMES,    /* resumes-TAG-OFFSET: it needs that upload up to that checkpoint */
    STORED_COMMIT,     /* size-OFFSET: written last */
    STORED_SNAPSHOT,   /* snapshot-OFFSET: likewise, of a backup that only holds a snapshot */
    STORED_KINDS
};

struct stored_object {
    enum stored_kind kind;
    uint32_t attempt; /* OB5 */
    uint64_t offset;
    uint32_t length, tag;
};

struct stored {
    uint8_t volume[16];
    uint32_t number;
    uint64_t began_s;
    uint32_t tag, base; /* of its ID, and of its base's; base 0: it is a full backup */
    uint64_t size;      /* 0: it is not committed */
    bool of_snapshot;
    struct stored_object *objects; /* by kind, offset and attempt; the list's */
    uint32_t object_count, object_room;
    bool spared;  /* for stored_expire: it stays, whatever its age (BB3 of base.h) */
    bool expired; /* set by stored_expire and stored_abandon */
};

/* Zero it to begin. */
struct stored_list {
    struct stored *items; /* by volume, then from the oldest to the newest */
    uint32_t count, room;
};

/* --- stored.c: keys --- */

uint32_t stored_tag(const uint8_t id[BACKUP_ID]);
struct stored stored_of(const struct backup_begin *begin);
/* Compares only the names, in the order of a list. */
int stored_compare(const struct stored *a, const struct stored *b);
/* These return `out`. */
char *stored_name(const struct stored *backup, char out[STORED_KEY_MAX]);
char *stored_key(const struct stored *backup, const struct stored_object *object,
                 char out[STORED_KEY_MAX]);

/* The size of the next part, after `sent` bytes and at `rate` bytes per second. An interruption
 * loses one part, and each part costs requests. */
uint64_t stored_part_size(uint64_t sent, uint64_t rate);
/* False: no part has the byte at this offset. */
bool stored_part_at(const struct stored *backup, uint64_t offset, struct stored_object *out);
/* The bytes that its parts have from the start on, without a gap. */
uint64_t stored_extent(const struct stored *backup);
/* Its last object of that kind whose offset is at most `offset`, or NULL. */
const struct stored_object *stored_last(const struct stored *backup, enum stored_kind kind,
                                        uint64_t offset);

/* Takes one key of a listing, in any order. False: it belongs to no backup, and is ignored. */
bool stored_list_add(struct stored_list *list, const char *key);
/* The entry with the name of `backup`, or NULL. Valid until the list changes. */
struct stored *stored_find(const struct stored_list *list, const struct stored *backup);
/* Likewise, the entry with the volume and number of `backup`, and this tag. */
struct stored *stored_sibling(const struct stored_list *list, const struct stored *backup,
                              uint32_t tag);
void stored_list_free(struct stored_list *list);

/* --- expiry.c: the `backup` arguments point into the list --- */

/* Is it committed, with all its parts and all that it needs of the uploads that it resumes? */
bool stored_is_complete(const struct stored_list *list, const struct stored *backup);
/* The backup on which it is based; NULL: it has none, or that is missing. */
struct stored *stored_base(const struct stored_list *list, const struct stored *backup);
/* Likewise, the upload that it resumes. */
struct stored *stored_resumed(const struct stored_list *list, const struct stored *backup);
/* Has another upload resumed it, and come to a checkpoint? */
bool stored_is_resumed(const struct stored_list *list, const struct stored *backup);
/* How many backups a restore of this one reads. 0: one of them is missing or incomplete. */
uint32_t stored_chain_length(const struct stored_list *list, const struct stored *backup);
/* Is a committed backup based on it? */
bool stored_is_base(const struct stored_list *list, const struct stored *backup);
/* OB4: do it and the uploads that it resumes have their claims? */
bool stored_is_claimed(const struct stored_list *list, const struct stored *backup);
/* The last checkpoint from which a backup could resume this upload, or NULL. */
const struct stored_object *stored_checkpoint(const struct stored_list *list,
                                              const struct stored *backup);

/* Pages of a listing show different moments, so both facts must be from before it began. */
struct retention {
    struct stored newest; /* a committed backup */
    uint64_t now_s;
    uint32_t keep; /* 0: all committed backups stay */
};
/* These take the list of one volume, set `expired` in all entries, and return how many are. */
uint32_t stored_expire(struct stored_list *list, const struct retention *retention);
/* To make room: all uncommitted uploads that no backup needs, except `running`, which may be
 * NULL. */
uint32_t stored_abandon(struct stored_list *list, const struct stored *running, uint64_t now_s);

#endif
