/* SPDX-License-Identifier: MIT
 *
 * copying.h: a replica copies the volume from others, or looks whether it has what they have:
 * objects as they are compared, what is asked and answered. The laws are in copy.c, heal.c and
 * give.c.
 */
#ifndef PACTFS_BYZANTINE_COPYING_H
#define PACTFS_BYZANTINE_COPYING_H

#include "core/env/sign.h"
#include "core/replica/manager.h"
#include "core/store/store.h"

struct byzantine;

/* --- form.c: objects as they are compared and copied --- */

/* One object: key, stamp, and what it holds. Equal bytes mean equal objects. */
struct form {
    struct store_read read; /* comes first */
    struct store_range ranges[BLOCK_PAGES];
    uint8_t *bytes;
    size_t len;
    enum err err; /* NOENT: it is not there */
};
#define FORM_MOST (64u + BLOCK_SIZE)
/* As store_read: true: form->bytes are there; else form->read.done runs, then form_over. */
bool form_begin(struct form *form, struct store *store, const struct object_key *key,
                struct stamp at);
void form_over(struct form *form);
void form_free(struct form *form);
/* Makes the object what the bytes say. DECODE: they are none. */
enum err form_adopt(struct store *store, struct bytes bytes);

/* Some objects in the order of their keys, each with the digest of its form. Replicas with equal
 * objects make equal pages, whichever deletions they still remember. */
struct page_entry {
    struct object_key key;
    uint8_t digest[SIGN_DIGEST];
};
struct page {
    struct byzantine *b;
    bool background; /* it is for a scrub, and gives way to clients: BF2 of form.c */
    struct stamp at;
    struct object_key from, to; /* to: the last that counts */
    uint32_t most;
    void (*done)(struct page *page); /* runs once, unless page_begin said true */
    struct page_entry *entries;
    uint32_t count, room, next;
    bool more; /* there are others behind */
    enum err err;
    bool busy, entered, listed, reading;
    uint64_t slice_ns;          /* when the current slice began */
    size_t slice_bytes;         /* that it has hashed */
    struct object_key unlisted; /* the keys before it are in `entries` */
    struct env_timer timer;
    struct form form;
};
bool page_begin(struct page *page);
/* `done` will not run. False: the page is waiting for the disk, and goes on. */
bool page_cancel(struct page *page);
void page_free(struct page *page);

/* --- copy.c: a replica that lacks too much; heal.c: one that may have something else; give.c: one
 * that helps them --- */

enum copy_step { COPY_LOOK, COPY_HOLD, COPY_PAGE, COPY_FETCH };

struct copying {
    struct byzantine *b;
    enum copy_step step;
    uint64_t target;
    uint32_t attempt, asked, donor;
    uint64_t asked_ns;
    uint64_t approached; /* BC4: how close the replicas have come to `target` */
    uint64_t page_ns;    /* when the page was first asked for */
    struct told {
        bool heard, page, last;
        bool hashing; /* the page, it has said since the last tick */
        uint64_t height, held;
        uint8_t digest[SIGN_DIGEST];
    } of[GROUP_MAX];
    struct object_key from;     /* of the page */
    struct page_entry *entries; /* of the page, as the others have it */
    bool *there;
    uint32_t count, missing;
    bool last;
    struct page own; /* the same range here */
    uint64_t copied;
    struct heal *heal; /* it takes part meanwhile; NULL: it has no volume until the end */
};

/* MESSAGE_PBFT_STATE: its `step`. Questions first. */
enum state_kind {
    STATE_HOLD,  /* keep the volume as it is at `height`. 0: how far are you? -> HELD */
    STATE_PAGE,  /* of `height`, objects from `from` on; end: for a scrub -> ENTRIES, or HELD */
    STATE_FORMS, /* of `height`; payload: keys -> OBJECTS */
    STATE_ANSWERS,
    STATE_HELD = STATE_ANSWERS, /* `height` is held; the sender is at `reached` */
    STATE_ENTRIES,              /* end: there are no more; payload: a page */
    STATE_OBJECTS,              /* payload: forms, each behind its length */
    STATE_GONE,                 /* a batch that was wanted is not there any more */
    STATE_CHARTER,              /* unasked; payload: the sender's charter (amended.c) */
};

void copy_begin(struct byzantine *b, const char *why);
bool copy_was_torn(struct byzantine *b); /* an earlier life did not come to the end of it */
/* An earlier life began with a new disk, and ended before it had spoken: b->forgot. */
bool copy_has_forgotten(struct byzantine *b);
/* Notes both for the next life. As store_commit. */
enum err copy_mark(struct byzantine *b, bool torn);
void copy_hear(struct byzantine *b, uint32_t from, const struct message *m);
void copy_tick(struct byzantine *b);
bool copy_busy(const struct byzantine *b);
void copying_free(struct byzantine *b);
/* Compares everything with the others, once more from the beginning. */
void copy_begin_again(struct copying *c);
void copying_end(struct copying *c);

/* --- heal.c --- */
void heal_scrub(struct replica_manager *rm, struct rm_scrub *scrub);
void heal_look(struct byzantine *b);           /* another batch was carried out */
bool heal_holds(struct copying *c);            /* this replica, too, keeps that state */
struct stamp heal_at(const struct copying *c); /* the state */
/* The object is as it was in that state, and may be made what the others have. */
bool heal_may(struct copying *c, const struct object_key *key);
void heal_note(struct copying *c, const struct object_key *key); /* that was done */
bool heal_go_on(
    struct copying *c); /* before another beginning; false: it was the last, and c is gone */
void heal_finish(struct copying *c); /* all was compared */
void heal_stop(struct byzantine *b);
bool heal_is_over(struct copying *c); /* true: and c is gone */
void heal_free(struct byzantine *b, bool died);
void give_refuse(struct byzantine *b, uint32_t member); /* what it asks for is gone */
void give_hear(struct byzantine *b, uint32_t from, const struct message *m);
void give_look(struct byzantine *b); /* another batch was carried out */
void give_tick(struct byzantine *b);
bool give_busy(const struct byzantine *b);
void give_free(struct byzantine *b);

#endif
