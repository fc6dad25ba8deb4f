/* SPDX-License-Identifier: MIT
 *
 * heal.c: a scrub: a replica verifies all that it has, then compares it with the others, and takes
 * part meanwhile. It asks as one that copies the volume does (copy.c), of a state that it keeps as
 * well.
 *
 * Law
 *   BM1  Only what is still as it was in that state is made what f + 1 others have. So nothing
 *        newer is overwritten. What has changed meanwhile, and may be damaged, is looked at once
 *        more.
 *   BM2  After that, all that was damaged here is what the others have.
 */
#include "core/replica/pbft/private.h"
#include "core/replica/repair/repair.h"
#include "core/store/replicate.h"

#define ATTEMPTS 12u /* to find a state that all keep */

struct heal {
    struct rm_scrub *scrub;
    struct store_pin pin;
    bool pinned;
    bool over;     /* it is to end as soon as nothing is being read */
    uint32_t left; /* objects that differed, and have changed since */
};

static void let_go(struct copying *c)
{
    if (c->heal->pinned)
        store_unpin(c->b->store, &c->heal->pin);
    c->heal->pinned = false;
}

static void free_all(struct copying *c)
{
    c->b->healing = NULL;
    c->b->scrub = NULL;
    free(c->heal);
    copying_end(c);
}

static void end(struct copying *c, enum err err)
{
    struct byzantine *b = c->b;
    struct rm_scrub *scrub = c->heal->scrub;
    let_go(c);
    if (scrub->store.problems)
        keep_again(b); /* if not, the damaged places stay until the next scrub */
    if (c->copied && store_adopt_end(b->store, store_last_stamp(b->store)) == OK)
        keep(b); /* what came is to be on the disk, too */
    scrub->compared = err == OK;
    scrub->compare_err = err;
    scrub->mended = err ? 0 : scrub->damaged;
    scrub->from = b->mended_from;
    free_all(c);
    scrub_finish(b->store, scrub);
}

bool heal_go_on(struct copying *c)
{
    let_go(c);
    c->heal->left = 0;
    if (c->attempt < ATTEMPTS)
        return true;
    end(c, ERR_TIMEOUT);
    return false;
}

void heal_finish(struct copying *c)
{
    if (c->heal->left)
        copy_begin_again(c);
    else
        end(c, OK);
}

/* --- the state --- */

void heal_look(struct byzantine *b)
{
    struct copying *c = b->healing;
    if (!c || c->step != COPY_HOLD || c->heal->pinned || c->target != b->head.height ||
        b->carrying.sheet || b->head.done)
        return;
    store_pin(b->store, store_last_stamp(b->store), &c->heal->pin);
    c->heal->pinned = true;
}

bool heal_holds(struct copying *c)
{
    heal_look(c->b);
    return c->heal->pinned;
}

struct stamp heal_at(const struct copying *c)
{
    return c->heal->pin.at;
}

/* --- objects --- */

/* BM1 */
bool heal_may(struct copying *c, const struct object_key *key)
{
    struct object_version was, now;
    struct store *store = c->b->store;
    enum err err = store_get(store, *key, c->heal->pin.at, &was);
    struct stamp stamp = was.stamp;
    bool present = was.present;
    err = err ? err : store_get(store, *key, STAMP_MAX, &now);
    bool same = !err && now.present == present &&
                (!present || stamp_compare(now.stamp, stamp) == 0) && !MUTANT(scrub_unmended);
    c->heal->left += !same;
    return same;
}

void heal_note(struct copying *c, const struct object_key *key)
{
    struct byzantine *b = c->b;
    struct rm_scrub *scrub = c->heal->scrub;
    b->mended_from = b->charter.members[c->donor].node;
    for (uint32_t i = 0; i < scrub->damaged; i++)
        if (object_key_equal(&scrub->keys[i], key))
            return;
    b->replaced++;
    scrub->replaced++;
    if (scrub->differs)
        scrub->differs(scrub, key, b->mended_from);
}

/* --- beginning and ending --- */

static void verified(struct rm_scrub *scrub)
{
    struct byzantine *b = scrub->ctx;
    struct copying *c;
    if (scrub->err || b->copying || b->stopped || !b->head.height) {
        scrub->compare_err = b->head.height ? ERR_BUSY : OK;
        /* All begin with the same. */
        scrub->compared = !scrub->err && !b->head.height && !is_silent(b);
        b->scrub = NULL;
        scrub_finish(b->store, scrub);
        return;
    }
    c = b->healing = zalloc(sizeof *c);
    c->b = b;
    c->heal = zalloc(sizeof *c->heal);
    c->heal->scrub = scrub;
    copy_begin_again(c);
}

void heal_scrub(struct replica_manager *rm, struct rm_scrub *scrub)
{
    struct byzantine *b = (struct byzantine *)(void *)rm;
    INVARIANT(!b->scrub);
    b->scrub = scrub;
    scrub->then = verified;
    scrub->ctx = b;
    scrub_verify(b->store, scrub);
}

bool heal_is_over(struct copying *c)
{
    bool over = c->heal && c->heal->over;
    if (over)
        end(c, ERR_BUSY);
    return over;
}

/* It is still being verified, and ends without this replica manager. */
static void abandon_scrub(struct byzantine *b)
{
    b->scrub->then = NULL;
    b->scrub = NULL;
}

/* The store outlives the replica manager, and so does its part of a scrub. */
void heal_stop(struct byzantine *b)
{
    if (b->healing && b->healing->own.busy)
        b->healing->heal->over = true;
    else if (b->healing)
        end(b->healing, ERR_BUSY);
    else if (b->scrub)
        abandon_scrub(b);
}

void heal_free(struct byzantine *b, bool died)
{
    if (!died)
        heal_stop(b);
    else if (b->healing)
        free_all(b->healing);
}
