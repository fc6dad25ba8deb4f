/* SPDX-License-Identifier: MIT
 *
 * cleaner.h: what cleaner.c (which segment, when) and move.c (what of it is still needed) share.
 */
#ifndef PACTFS_STORE_CLEANER_H
#define PACTFS_STORE_CLEANER_H

#include "core/store/defragment.h"
#include "core/store/store_private.h"

/* Records of the segment being cleaned, copied by a job. */
struct clean_record {
    struct frame frame;
    uint32_t offset;
    uint8_t *bytes;
};
#define CLEAN_RECORDS 512u

/* Entries to be written again, gathered over some records. */
#define MOVE_ENTRIES 1024u
struct move_batch {
    struct entry entries[MOVE_ENTRIES];
    const uint8_t *payloads[MOVE_ENTRIES];
    uint32_t count, bytes;
};

/* Moments of the file that was looked at last: numbered.c. */
struct numbered {
    uint64_t ino; /* 0: none */
    uint32_t count;
    struct stamp at[NUMBERED_MOST];
};
/* Does one of the key's file lie between these? */
bool numbered_needs(struct store *store, const struct object_key *key, struct stamp stamp,
                    struct stamp next);

struct cleaner {
    struct env_job job;
    struct numbered numbered;
    struct store *store;
    struct segment *victim; /* NULL: none */
    struct segment_reader reader;
    struct clean_record records[CLEAN_RECORDS];
    uint32_t count, next; /* records read; the next to be looked at */
    uint32_t planned;     /* records that `defragment` has been shown */
    bool end;             /* the job saw the end of the segment */
    enum err err;
    /* Read while the job runs. gcc loads both as one word, so no field of the job may share it. */
    bool busy; /* the job runs */
    bool stop;
    struct place bad;
    uint32_t removals; /* jobs that remove files */
    struct move_batch batch;
    struct defragment defragment;
    struct {
        uint64_t until_ns, dead; /* no look before then, unless the dead bytes grow beyond these */
    } ageing;                    /* G12 */
    uint64_t declined;  /* of cleaner_returned: what an urgent choice has left alone, by G6 */
    struct arena arena; /* of the record being looked at */
    struct store_sync checkpoint;
    bool waits_for_checkpoint;
    uint64_t sweep_ns;         /* the next sweep for versions that have become too old */
    uint64_t late_ns;          /* then what is empty goes without a rest; 0: there was one */
    uint64_t readers_until_ns; /* G11: the store counts as being read until then */
    uint64_t yields_until_ns;  /* G11: the end of the pause after its last step */
    uint64_t sweep_pause_ns;   /* G11: likewise, after the last step of a sweep */
    bool untidy; /* files went: a small checkpoint at the end lets the index give space back too */
};

/* File data, or a pinned state, is being read. */
void cleaner_note_read(struct store *store);

/* Writes again what the index still refers to in one record; its bytes stay the caller's. */
enum err move_record(struct cleaner *cleaner, const struct clean_record *record);

#endif
