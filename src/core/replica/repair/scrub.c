/* SPDX-License-Identifier: MIT
 *
 * scrub.c: a replica looks whether it is as it should be, and mends itself.
 *
 *   read      every byte is verified; the store names the objects that are damaged
 *   mend      they are fetched anew from other members (mend.c)
 *   discard   the damaged places, to which nothing refers any more, are given up
 *   compare   a backup looks whether it holds what the primary holds (compare.c, doubt.c)
 *
 * The store outlives the replica manager, and so does a scrub of it: the steps that are left are
 * then passed over.
 */
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/replica/repair/private.h"

static void end(struct rm_scrub *s)
{
    if (s->repair)
        s->repair->scrub = NULL;
    s->repair = NULL;
    free(s->keys);
    s->keys = NULL;
    s->done(s);
}

static void compared(struct repair *r, enum err err)
{
    struct rm_scrub *s = r->scrub;
    s->compared = err == OK;
    s->compare_err = err;
    s->replaced = r->replaced - s->replaced_before;
    end(s);
}

static void compare(struct rm_scrub *s)
{
    struct repair *r = s->repair;
    if (r && follows(r))
        compare_begin(r, compared);
    else
        end(s);
}

static void discarded(struct store_sync *sync, enum err err)
{
    struct rm_scrub *s = OWNER(sync, struct rm_scrub, sync);
    s->discard_err = err;
    compare(s);
}

static void mended(void *ctx, enum err err)
{
    struct rm_scrub *s = ctx;
    s->mend_err = err;
    struct repair *r = s->repair;
    if (!r) {
        end(s);
        return;
    }
    s->mended = r->mended - s->mended_before;
    s->from = r->mended_from;
    s->sync.done = discarded;
    store_discard_damaged(r->store, &s->sync);
}

static void verified(struct store_scrub *store, enum err err)
{
    struct rm_scrub *s = (struct rm_scrub *)(void *)store; /* its first member */
    s->err = err;
    if (!s->repair && s->then)
        s->then(s);
    else if (!s->repair || err)
        end(s);
    else if (s->store.problems)
        repair_mend(s->repair, s->keys, s->damaged, mended, s);
    else
        compare(s);
}

static void damaged(struct store_scrub *store, const struct object_key *key)
{
    struct rm_scrub *s = (struct rm_scrub *)(void *)store;
    s->keys = grow(s->keys, s->damaged, &s->room, sizeof *s->keys);
    s->keys[s->damaged++] = *key;
}

static void problem(struct store_scrub *store, const char *file, uint64_t offset, const char *what)
{
    struct rm_scrub *s = (struct rm_scrub *)(void *)store;
    if (s->problem)
        s->problem(s, file, offset, what);
}

static void progress(struct store_scrub *store)
{
    (void)store;
}

void scrub_verify(struct store *store, struct rm_scrub *s)
{
    s->repair = NULL;
    s->store = (struct store_scrub){
        .problem = problem, .progress = progress, .damaged = damaged, .done = verified};
    store_scrub(store, &s->store);
}

void scrub_finish(struct store *store, struct rm_scrub *s)
{
    s->sync.done = discarded;
    if (s->store.problems && !s->err)
        store_discard_damaged(store, &s->sync);
    else
        end(s);
}

void repair_scrub(struct repair *r, struct rm_scrub *s)
{
    INVARIANT(!r->scrub);
    r->scrub = s;
    s->repair = r;
    s->mended_before = r->mended;
    s->replaced_before = r->replaced;
    s->store = (struct store_scrub){
        .problem = problem, .progress = progress, .damaged = damaged, .done = verified};
    store_scrub(r->store, &s->store);
}

/* The replica manager ends: mending and comparing have, or do now. */
void scrub_stop(struct repair *r)
{
    struct rm_scrub *s = r->scrub;
    if (!s)
        return;
    if (r->comparing.active) {
        compare_stop(r);
        return;
    }
    r->scrub = NULL;
    s->repair = NULL;
}
