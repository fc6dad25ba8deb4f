/* SPDX-License-Identifier: MIT
 *
 * repair.c: repair as a whole: its beginning and end, and which file takes which message.
 */
#include "core/replica/repair/repair.h"

#include <stdlib.h>

#include "core/replica/repair/private.h"

struct repair *repair_new(const struct repair_options *options)
{
    struct repair *r = calloc(1, sizeof *r);
    INVARIANT(r != NULL);
    r->ops = options->ops;
    r->group = options->group;
    r->env = options->env;
    r->store = options->store;
    r->timing = *options->timing;
    r->clients = options->clients;
    r->rate = options->rate;
    r->hoards = options->hoards;
    return r;
}

void repair_stop(struct repair *r)
{
    scrub_stop(r);
    mend_stop(r);
}

static void free_rest(struct repair *r)
{
    donor_abandon(r);
    copy_free(r);
    mend_free(r);
    free(r);
}

void repair_free(struct repair *r)
{
    while (r->donors)
        donor_end(r, r->donors);
    free_rest(r);
}

void repair_abandon(struct repair *r)
{
    if (r->scrub)
        free(r->scrub->keys);
    r->env->ops->timer_stop(r->env, &r->comparing.timer);
    while (r->donors) {
        struct donor *donor = r->donors;
        r->donors = donor->next;
        free(donor);
    }
    free_rest(r);
}

void repair_tick(struct repair *r)
{
    mend_tick(r);
    doubt_tick(r);
    compare_tick(r);
}

/* --- what others say: of a snapshot, or (stamp ZERO) of what members hold now --- */

static void leaves_came(struct repair *r, uint32_t from, const struct message *m)
{
    if (stamp_equal(m->leaves.at, STAMP_ZERO))
        compare_leaf(r, from, m);
    else
        copy_leaves(r, from, m);
}

static void names_came(struct repair *r, uint32_t from, const struct message *m)
{
    if (!stamp_equal(m->names.at, STAMP_ZERO))
        copy_names(r, from, m);
    else if (m->serial)
        doubt_answered(r, from, m);
    else
        compare_names(r, from, m);
}

static void objects_came(struct repair *r, uint32_t from, const struct message *m)
{
    copy_objects(r, from, m);
    mend_objects(r, from, m);
}

static void (*const handlers[])(struct repair *r, uint32_t from, const struct message *m) = {
    [MESSAGE_SNAPSHOT] = copy_snapshot, [MESSAGE_DIGEST] = donor_digest,
    [MESSAGE_LEAVES] = leaves_came,     [MESSAGE_KEYS] = donor_keys,
    [MESSAGE_NAMES] = names_came,       [MESSAGE_FETCH] = donor_fetch,
    [MESSAGE_OBJECTS] = objects_came,
};

bool repair_deliver(struct repair *r, uint32_t from, const struct message *m)
{
    return MESSAGE_TAKEN(handlers, r, from, m);
}

/* --- looking at it --- */

bool repair_busy(const struct repair *r)
{
    return r->giving || copy_uses_store(r);
}

bool repair_copies(const struct repair *r)
{
    return r->copy.active;
}

void repair_status(const struct repair *r, struct rm_status *out)
{
    out->doubts = r->doubts.count;
    out->mended = r->mended;
    out->mended_from = r->mended_from;
    out->replaced = r->replaced;
    out->unsettled = r->unsettled;
    out->ignored += r->ignored;
}
