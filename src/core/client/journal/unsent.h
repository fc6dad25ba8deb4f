/* SPDX-License-Identifier: MIT
 *
 * unsent.h: the journal of unsent changes: a region of memory that outlives the process.
 *
 *     head | notes, two copies each | table of entries | extents of data
 *
 * Invariants
 *   UJ1  The process may die during any write. Each update takes effect by one last write of an
 *        aligned word, so the next process finds the state before it or after it.
 *   UJ2  After a reboot each page may be of another time. Such a journal is not trusted, nor is a
 *        damaged one: its intact changes count as FAILED, and nothing else is used. Only the
 *        primary can vouch for some of them (reboot.c).
 *   UJ3  Changes are sent from the process's own memory, so a failing region damages none.
 *   UJ4  Extents do not overlap. The lowest gap is used first, which keeps few pages dirty.
 *   UJ5  An extended change keeps its extent if there is room behind it, so only the new bytes are
 *        written. For a moment two entries then name that extent, and the longer one counts.
 */
#ifndef PACTFS_CLIENT_JOURNAL_UNSENT_H
#define PACTFS_CLIENT_JOURNAL_UNSENT_H

#include "core/client/journal/change.h"
#include "core/fs/saved_attr.h"
#include "core/replica/request.h"

#define UNSENT_ENTRIES 1024u
#define UNSENT_LEAST   (1u << 20) /* bytes of a region; it grows in such steps */
#define UNSENT_MOST    (32u << 20)

struct unsent_region {
    const uint8_t *bytes; /* aligned; zeros at first */
    size_t size;          /* 0: there is none, or it has failed; changes are written through */
    uint64_t boot;        /* differs after a reboot */
    bool restarts;        /* the last process served the same kernel */
    /* Writes take effect in their order. */
    void (*write)(struct unsent_region *region, size_t at, const void *data, size_t len);
    /* Begins to bring what was written to the disk, and does not wait. May be NULL. */
    void (*persist)(struct unsent_region *region);
    /* Sets `size`, if there is room. */
    void (*grow)(struct unsent_region *region, size_t size);
    /* Stores a change that failed, for its owner. False: it stays in the journal. */
    bool (*keep)(struct unsent_region *region, const struct kept_change *kept, struct bytes data);
    /* The same for a change that the journal lacks, and that waits elsewhere if there is no room.
     * False: it is lost. NULL: `keep` is all there is. */
    bool (*hold)(struct unsent_region *region, const struct kept_change *kept, struct bytes data);
};

enum unsent_state {
    UNSENT_FREE,
    UNSENT_OWED,   /* answered here; the primary has not answered */
    UNSENT_ASKED,  /* written through, and not answered; the caller has the data */
    UNSENT_DONE,   /* only the result is left, until the call has been answered */
    UNSENT_FAILED, /* answered here, and not made; still to be kept */
};

struct unsent_result {
    struct unsent_err err;
    struct saved_attr attr, attr2;
    uint64_t length, version_ino, version_time;
    uint32_t version_node;
    union {
        struct fs_handle handle;
        struct {
            uint32_t no_rights;
            struct program_id program;
        } owed; /* a change that was answered here has no handle */
    };
};

struct unsent_entry {
    uint32_t state;
    uint32_t replay; /* enum replay_rule */
    uint64_t token;  /* of the call; 0: it has been answered */
    uint32_t locked; /* a program here held a lock */
    uint32_t slot;   /* plus one; 0: it has none yet */
    uint64_t serial; /* 0: never sent */
    uint64_t noted, fence;
    uint64_t hoard_time; /* JH1 of hoarded.h; or 0 */
    uint32_t to;
    uint32_t extent; /* of OWED and FAILED: where the data is */
    struct unsent_result result;
    struct kept_change kept; /* of ASKED: only the code and `set` */
};

enum unsent_note {
    NOTE_SESSION,
    NOTE_LOCKS,
    NOTE_SEEN,
    NOTE_JURY = NOTE_SEEN, /* a volume has one of gossip, PBFT and a primary */
    NOTE_POSITION = NOTE_SEEN,
    NOTE_ERRORS,
    UNSENT_NOTES
};

struct unsent {
    struct unsent_region *region;
    bool trusted;      /* UJ2: what it was opened with is exactly what the last process left */
    bool is_undecided; /* it is of another boot, and still has its notes and its OWED changes */
    uint32_t entry_count;
    uint64_t used[UNSENT_ENTRIES / 64];
    uint32_t copies[UNSENT_NOTES]; /* the current one of each */
    uint32_t extent_count;
    struct unsent_extent {
        uint32_t at, end;
    } extents[UNSENT_ENTRIES + 2]; /* in order */
    struct unsent_entry entries[UNSENT_ENTRIES];
};

/* Takes whatever the region holds. The result is the caller's, by free. */
struct unsent *unsent_open(struct unsent_region *region, const uint8_t volume[16]);
/* The same, but it may be `is_undecided`. That ends with one of the next two calls: UJ2 applies, or
 * what it has by then counts as written in this boot. */
struct unsent *unsent_open_undecided(struct unsent_region *region, const uint8_t volume[16]);
void unsent_salvage(struct unsent *journal, const uint8_t volume[16]);
void unsent_vouch(struct unsent *journal, const uint8_t volume[16]);
/* Only reads: each change that is OWED or FAILED, and intact. Returns how many; `each` may be NULL.
 */
uint32_t unsent_each(struct bytes region,
                     void (*each)(void *ctx, const struct kept_change *kept, struct bytes data),
                     void *ctx);
/* False: it is of another format, and must be left alone. */
bool unsent_is_readable(struct bytes region);
/* Before unsent_open, which may erase it. After a reboot it can be of any earlier time. */
struct bytes unsent_untrusted_note(struct bytes region, enum unsent_note note);
/* The UUID of its volume. False: it has none yet. */
bool unsent_volume(struct bytes region, uint8_t volume[16]);

/* Could a change with so much data be added? Entries are left for all calls under way. */
bool unsent_has_room(struct unsent *journal, size_t size);
/* An entry that is OWED needs that room. NULL: the table is full. */
struct unsent_entry *unsent_add(struct unsent *journal, const struct unsent_entry *entry,
                                struct bytes data);
/* Could the data of this entry, which is OWED, grow to that size? */
bool unsent_may_extend(struct unsent *journal, const struct unsent_entry *entry, size_t size);
/* Then this settles it, and adds an entry whose data begins alike. The table must have room. */
struct unsent_entry *unsent_extend(struct unsent *journal, struct unsent_entry *shorter,
                                   const struct unsent_entry *entry, struct bytes data);
/* Stores a member of an entry. */
#define UNSENT_SET(journal, member, value) \
    ((member) = (value), unsent_store(journal, &(member), sizeof(member)))
void unsent_store(struct unsent *journal, const void *member, size_t size);
/* Its change needs nothing more: it is DONE, or FREE without a token. */
void unsent_settle(struct unsent *journal, struct unsent_entry *entry);
/* From there to the region's end; empty if that has failed. */
struct bytes unsent_data(const struct unsent *journal, uint32_t extent);

/* 0: there is no room. */
uint32_t unsent_allocate(struct unsent *journal, size_t size);
/* Takes an extent that a note of the last process names. False: it is none. */
bool unsent_claim(struct unsent *journal, uint32_t extent, uint64_t size);
void unsent_release(struct unsent *journal, uint32_t extent);
void unsent_write(struct unsent *journal, size_t at, const void *data, size_t len);

void unsent_set_note(struct unsent *journal, enum unsent_note note, const void *data, size_t len);
struct bytes unsent_note(const struct unsent *journal, enum unsent_note note); /* or empty */

#endif
