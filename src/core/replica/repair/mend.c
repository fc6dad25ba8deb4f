/* SPDX-License-Identifier: MIT
 *
 * mend.c: objects that are damaged here are fetched anew from another member.
 *
 * What comes is taken only when it is the very version that is here (the same stamp, or there is no
 * such object at either): its bytes are then the same, and nothing newer is overwritten. Otherwise
 * the object is asked for again, later. One that the other cannot read is asked for alone, and of
 * every member in turn; in the end it is left.
 *
 * Adopted objects cut the log (core/store/tail.c, B1), so the primary waits for a while until it
 * gives nobody records from it; and it says at the end that the store is the volume as it was
 * (store_adopt_end).
 *
 * Objects that are whole but not what the others have are fetched in the same way: doubt.c says
 * from whom, and what may be taken.
 *
 * A damaged object comes with its old versions, so the store keeps its earlier states (copy.c, P7).
 *
 * An object's older versions may be more than one record takes. A damaged one is then
 * patched part by part (store/patch.c). One that differs gets its newest version at once, and the
 * others by a state transfer.
 */
#include <stdlib.h>

#include "core/replica/repair/private.h"

#define MEND_BATCH  64u
#define MEND_TRIES  100u
#define LEAVE_AGAIN 4u  /* times the failover */
#define FROM_TRIES  30u /* of one node: then there is another vote */

/* What the store says itself holds too, and is earlier if no old version was replaced. */
static uint64_t kept_from(const struct repair *r)
{
    uint64_t own = store_kept_from(r->store), given = r->mending.kept_from;
    if (r->mending.from)
        return 0; /* the past of an object that differed is not known */
    return given && given < own ? given : own;
}

static void mended(struct repair *r, enum err err)
{
    if (r->mending.adopted && r->group->whole && !r->copy.active) {
        enum err ended = store_adopt_end_kept(r->store, store_last_stamp(r->store), kept_from(r));
        err = err ? err : ended;
        r->ops->adopted(r->group);
    }
    r->mending.adopted = false;
    void (*done)(void *ctx, enum err err) = r->mending.done;
    free(r->mending.keys);
    r->mending.keys = NULL;
    r->mending.active = false;
    r->mending.done = NULL;
    if (done)
        done(r->mending.ctx, err);
}

void mend_stop(struct repair *r)
{
    r->mending.adopted = false; /* the next start does well without */
    if (r->mending.active)
        mended(r, ERR_BUSY);
}

void mend_free(struct repair *r)
{
    free(r->mending.keys);
}

/* The primary in the first place, then the members in turn. */
static uint32_t next_donor(struct repair *r)
{
    if (r->mending.from)
        return view_has(&r->group->view, r->mending.from) ? r->mending.from : 0;
    if (r->mending.after.time)
        return r->mending.after_from;
    if (follows(r) && r->mending.tries <= 1)
        return r->group->view.primary;
    for (uint32_t i = 0; i < r->group->view.count; i++) {
        uint32_t node = r->group->view.members[r->mending.donor_turn++ % r->group->view.count];
        if (node != r->group->net->self && r->ops->has_copy(r->group, node))
            return node;
    }
    return 0;
}

/* It cannot be had now: others first, and each by itself. */
static void put_behind(struct repair *r)
{
    struct mending *mending = &r->mending;
    struct object_key first = mending->keys[0];
    for (uint32_t i = 1; i < mending->count; i++)
        mending->keys[i - 1] = mending->keys[i];
    mending->keys[mending->count - 1] = first;
    mending->batch = 1;
    mending->after = STAMP_ZERO;
}

static void ask(struct repair *r)
{
    struct mending *mending = &r->mending;
    struct message_name names[MEND_BATCH] = {{.hash = 0}};
    struct message m = message_new(r->group, MESSAGE_FETCH);
    uint32_t donor = next_donor(r);
    mending->asked = now_ns(r);
    if (++mending->tries > (mending->from ? FROM_TRIES : MEND_TRIES + 4 * mending->count)) {
        mended(r, ERR_TIMEOUT);
        return;
    }
    if (!donor ||
        (r->ops->gives_log(r->group) && mending->asked - mending->since < r->timing.failover))
        return;
    m.serial = ++mending->serial;
    m.fetch.name_count = mending->count < mending->batch ? mending->count : mending->batch;
    for (uint32_t i = 0; i < m.fetch.name_count; i++)
        names[i].key = mending->keys[i];
    m.fetch.names = names;
    m.fetch.overflow = mending->from ? OVERFLOW_OMITS : OVERFLOW_CONTINUES;
    m.fetch.versions = !mending->from && store_keeps_versions(r->store);
    m.fetch.after = mending->after;
    send_message(r->group, donor, &m);
    mending->transfer = transfer_begin(r->group->net, donor);
}

static bool same_version(struct repair *r, const struct message_name *name)
{
    struct object_version version;
    enum err err = store_get(r->store, name->key, STAMP_MAX, &version);
    if (err != OK || store_keeps_older(r->store, &name->key) || loses_history(r->store, name))
        return false;
    bool neither = !version.present && stamp_equal(name->stamp, STAMP_ZERO);
    return neither || stamp_equal(version.stamp, name->stamp) || MUTANT(mend_any_version);
}

static bool acceptable(struct repair *r, const struct message_name *name, struct stamp as_of)
{
    return r->mending.from ? doubt_accepts(r, name, as_of) : same_version(r, name);
}

static bool expected(const struct repair *r, uint32_t from, const struct message *m)
{
    return r->mending.active && m->serial == r->mending.serial &&
           stamp_equal(m->objects.at, STAMP_ZERO) && view_has(&r->group->view, from) &&
           !r->copy.active;
}

/* Of an object in doubt, whoever gives it has said so. */
static bool is_present(struct repair *r, const struct message_name *name)
{
    const struct doubts *d = &r->doubts;
    struct object_version version;
    INVARIANT(r->mending.from);
    for (uint32_t i = 0; i < d->wrong_count; i++)
        if (object_key_equal(&d->wrongs[i].key, &name->key))
            return d->wrongs[i].there.hash != 0;
    return store_get(r->store, name->key, STAMP_MAX, &version) == OK && version.present;
}

/* Snapshots up to this one are not whole any more when that is adopted: some of it did not fit the
 * message, or one is listed that was not, and what only that had may have been forgotten. A repair
 * of damage brings only versions that are here, so it lists no new snapshot. */
static struct stamp lost_with(struct repair *r, const struct message *m)
{
    struct stamp lost = m->objects.left_out;
    for (uint32_t i = 0; r->mending.from && i < m->objects.taken; i++)
        if (object_is_snapshot(&m->objects.names[i].key) &&
            stamp_less(lost, m->objects.names[i].stamp) && is_present(r, &m->objects.names[i]))
            lost = m->objects.names[i].stamp;
    return lost;
}

/* Whoever leads cannot copy what is missing. Nobody may have taken over in time: then once more. */
static void leave_to_others(struct repair *r)
{
    r->lacks_snapshots = r->lacks_snapshots && store_snapshots_anew(r->store);
    bool due = !r->left || now_ns(r) - r->left > LEAVE_AGAIN * r->timing.failover;
    if (!r->lacks_snapshots || !due || !leads(r) || r->group->view.count < 2)
        return;
    r->left = now_ns(r);
    tell(r->group, "a snapshot is incomplete here: handing over the primary role");
    r->group->ops->resign(r->group);
}

/* Has it only some versions of a damaged object? Then it must not replace that. */
static bool is_patch(const struct repair *r, const struct message_objects *objects)
{
    return !r->mending.from &&
           (objects->after.time || is_unfinished(objects) || objects->left_out.time);
}

static bool may_take(struct repair *r, const struct message *m)
{
    const struct message_objects *objects = &m->objects;
    if (is_patch(r, objects) ? objects->name_count != 1 : is_unfinished(objects))
        return false;
    for (uint32_t i = 0; i < objects->name_count; i++)
        if (!object_key_equal(&objects->names[i].key, &r->mending.keys[i]) ||
            (i < objects->taken && !acceptable(r, &objects->names[i], objects->last)))
            return false;
    return true;
}

static enum err take(struct repair *r, const struct message *m)
{
    struct store_shipped shipped = {.head = m->objects.head, .payload = m->payload};
    if (is_patch(r, &m->objects))
        return store_patch(r->store, &shipped);
    enum err err = (r->mending.from ? store_adopt : store_adopt_merged)(r->store, &shipped);
    if (err != OK)
        return err;
    r->mending.adopted = true;
    r->mending.kept_from = kept_from_both(r->mending.kept_from, m->objects.kept_from);
    if (m->objects.left_out.time)
        r->lacks_snapshots |= store_snapshots_seek(r->store, STAMP_ZERO);
    for (uint32_t i = 0; r->mending.from && i < m->objects.taken; i++)
        r->lacks_snapshots |= store_snapshots_mended(r->store, &m->objects.names[i].key);
    return OK;
}

void mend_objects(struct repair *r, uint32_t from, const struct message *m)
{
    struct mending *mending = &r->mending;
    if (!expected(r, from, m))
        return;
    if (m->err != OK) {
        put_behind(r);
        ask(r);
        return;
    }
    if (!objects_fit(&m->objects, mending->count, mending->after))
        return;
    if (!may_take(r, m)) {
        MARK(mend_other_version);
        put_behind(r);
        return;
    }
    bool patches = is_patch(r, &m->objects);
    if (!patches && !store_snapshots_lost(r->store, lost_with(r, m)))
        return; /* it is asked for again */
    enum err err = take(r, m);
    if (err == ERR_CORRUPT) { /* both lack the same page */
        put_behind(r);
        ask(r);
        return;
    }
    if (err != OK) {
        if (!patches || err != ERR_AGAIN)
            mended(r, err);
        return;
    }
    mending->after = m->objects.reached;
    mending->after_from = from;
    if (is_unfinished(&m->objects)) {
        mending->tries--; /* all parts are one attempt */
        ask(r);
        return;
    }
    r->mended += mending->from ? 0 : m->objects.taken;
    r->mended_from = from;
    mending->batch = mending->batch < MEND_BATCH / 2 ? mending->batch * 2 : MEND_BATCH;
    mending->count -= m->objects.taken;
    mending->tries = 0;
    for (uint32_t i = 0; i < mending->count; i++)
        mending->keys[i] = mending->keys[i + m->objects.taken];
    r->ops->adopted(r->group);
    if (mending->count == 0)
        mended(r, OK);
    else
        ask(r);
    leave_to_others(r);
}

void mend_tick(struct repair *r)
{
    leave_to_others(r);
    if (r->mending.active && transfer_progressed(&r->mending.transfer, r->group->net))
        r->mending.asked = now_ns(r);
    if (r->mending.active && now_ns(r) - r->mending.asked > r->timing.retry) {
        r->mending.after = STAMP_ZERO; /* another member may answer */
        ask(r);
    }
}

void mend_begin(struct repair *r, const struct mend_job *job)
{
    struct mending *mending = &r->mending;
    if (mending->active || job->count == 0 || !takes_part(r)) {
        job->done(job->ctx, job->count == 0 ? OK : ERR_BUSY);
        return;
    }
    mending->keys = calloc(job->count, sizeof *mending->keys);
    INVARIANT(mending->keys != NULL);
    for (uint32_t i = 0; i < job->count; i++)
        mending->keys[i] = job->keys[i];
    mending->active = true;
    mending->from = job->from;
    mending->count = job->count;
    mending->batch = MEND_BATCH;
    mending->tries = 0;
    mending->kept_from = store_kept_from(r->store);
    mending->after = STAMP_ZERO;
    mending->since = now_ns(r);
    mending->done = job->done;
    mending->ctx = job->ctx;
    ask(r);
}

void repair_mend(struct repair *r, const struct object_key *keys, uint32_t count,
                 void (*done)(void *ctx, enum err err),
                 void *ctx) /* lint: parameters-ok: a callback and its context */
{
    mend_begin(r, &(struct mend_job){.keys = keys, .count = count, .done = done, .ctx = ctx});
}
