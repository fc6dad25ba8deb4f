/* SPDX-License-Identifier: MIT
 *
 * copy.c: a replica that joins compares what it has with a snapshot of the primary's, and copies
 * what differs.
 *
 * Law
 *   P1  From the first object that is changed here until the end the store is marked torn: a node
 *       that is started anew in between knows that it has no state of the volume at all.
 *   P2  At the end it is, object for object, the snapshot; then, and only then, whole again, with
 *       the snapshot's stamp as its last.
 *   P3  Work is in proportion to what differs, but for one look at each index. Of a block that
 *       is here in an older version, only the changed pages are sent (store/delta.h).
 *   P4  A replica ends with every snapshot that its donor has.
 *   P5  A deleted object that is not compared keeps no old contents. Its deletion may belong to a
 *       history that the volume has given up, and be later than a snapshot that is not listed here
 *       yet. That snapshot would then have the object on this replica alone.
 *   P6  On a full disk the comparison goes on to the end, because its deletions may make the room
 *       that the copies need. What it finds to copy meanwhile is left to another pass.
 *   P7  If both sides keep old versions, a replica ends with the earlier states that its donor had
 *       during the whole transfer (store/replicate.h, T5), and claims no others. Each answer says
 *       how far back it is complete, so the donor holds nothing beyond its retention.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/base/mutants_strong.h"
#include "core/replica/repair/private.h"
#include "core/store/elsewhere.h"
#include "core/store/versions.h"

#define FETCH_NAMES     64u /* a millisecond of work for the donor */
#define WANTED_MOST     2048u
#define LEAVES_TOGETHER 16u        /* named in one message */
#define SYNC_BYTES      (4u << 20) /* a few at a time: others may wait for the same disk */
#define ABSENT_BATCH    256u

static struct object_key key_after(struct object_key key)
{
    if (++key.sub == 0 && ++key.ino == 0)
        key.kind++;
    return key;
}

static void fetches_clear(struct copy *copy)
{
    for (uint32_t i = 0; i < FETCHES; i++)
        copy->fetches[i].busy = false;
}

void repair_copy_stop(struct repair *r)
{
    struct copy *copy = &r->copy;
    copy->active = false;
    copy->leaf_count = copy->leaf_next = copy->wanted_count = copy->wanted_next = 0;
    copy->leaves_done = copy->leaves_asked = copy->names_asked = false;
    fetches_clear(copy);
}

bool copy_uses_store(const struct repair *r)
{
    bool uses = r->copy.syncing;
    for (uint32_t i = 0; i < FETCHES; i++)
        uses |= r->copy.fetches[i].completing.repair != NULL;
    return uses;
}

void copy_free(struct repair *r)
{
    for (uint32_t i = 0; i < FETCHES; i++) {
        free(r->copy.fetches[i].names);
        store_delta_free(&r->copy.fetches[i].completing.delta);
    }
    free(r->copy.leaves);
    free(r->copy.wanted);
}

static void pump(struct repair *r);

/* It was asked for what snapshots lack here, and lacks as much: a copy would only take away what
 * nobody else may have. What it offers once more was on its way, unless its log is gone: then it
 * goes on doing so. */
static bool has_no_more(struct repair *r, const struct message *m)
{
    uint64_t now = now_ns(r), declined = r->copy.declined;
    bool asked = store_snapshots_anew(r->store);
    if (!r->group->whole || stamp_less(m->snapshot.left_out, store_snapshots_lack(r->store)) ||
        !(asked || (declined && now - declined < r->timing.failover)))
        return false;
    store_snapshots_leave(r->store);
    if (asked)
        r->copy.declined = now;
    return true;
}

void copy_snapshot(struct repair *r, uint32_t from, const struct message *m)
{
    struct copy *copy = &r->copy;
    if (m->number != r->group->view.number || !r->ops->may_copy_from(r->group, from))
        return;
    if ((copy->active && stamp_equal(copy->at, m->snapshot.at) && copy->donor == from) ||
        has_no_more(r, m) || !group_may_overwrite(r->group))
        return;
    repair_copy_stop(r);
    r->ops->set_whole(r->group, false);
    INVARIANT(!r->group->whole); /* K1 */
    copy->active = true;
    copy->at = m->snapshot.at;
    copy->donor = from;
    if (!MUTANT(transfer_keeps_cursor))
        copy->leaf_from = (struct object_key){0};
    copy->objects = copy->bytes = 0;
    copy->left_out = copy->lacked = m->snapshot.left_out;
    copy->versions = m->snapshot.kept_from && !r->hoards && store_keeps_versions(r->store);
    copy->kept_from = copy->versions ? m->snapshot.kept_from : 0;
    copy->began = now_ns(r);
    if (!r->hoards) /* a hoard's store also has records of its own */
        discard_begin(&copy->discard, r->store, copy->at, m->snapshot.ancestry);
    tell(r->group, "state transfer: comparing this replica with a snapshot of node %u", from);
    pump(r);
}

/* --- what differs --- */

static void want(struct copy *copy, struct object_key key, struct stamp has)
{
    copy->wanted = grow(copy->wanted, copy->wanted_count, &copy->wanted_room, sizeof *copy->wanted);
    copy->wanted[copy->wanted_count++] = (struct message_name){.key = key, .stamp = has};
}

/* P5. Right before each look at the range, as the list of snapshots changes during the transfer.
 * With P7 every deleted object that has old contents is compared. */
static void forget_deleted(struct repair *r, struct object_key from, struct object_key to)
{
    if (!r->hoards && !r->copy.versions && store_forget_deleted(r->store, from, to) != OK)
        r->copy.retry = true;
}

struct merge {
    struct repair *repair;
    const struct store_walk *walk; /* of what is here */
    const struct message_name *names;
    uint32_t count, at;
    struct object_key to;
    struct object_key absent[ABSENT_BATCH];
    uint32_t absent_count;
};

static void delete_absent(struct merge *merge)
{
    struct repair *r = merge->repair;
    if (merge->absent_count == 0)
        return;
    enum err err = store_adopt_absent(r->store, merge->absent, merge->absent_count);
    if (err == ERR_FAILED || err == ERR_IO)
        r->group->ops->broke(r->group, err);
    else if (err != OK)
        r->copy.retry = true;
    merge->absent_count = 0;
}

static bool merge_own(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct merge *merge = ctx;
    if (object_key_compare(key, &merge->to) > 0)
        return false;
    while (merge->at < merge->count && object_key_compare(&merge->names[merge->at].key, key) < 0)
        want(&merge->repair->copy, merge->names[merge->at++].key, STAMP_ZERO);
    if (merge->at < merge->count && object_key_equal(&merge->names[merge->at].key, key)) {
        if (!stamp_equal(merge->names[merge->at].stamp, version->stamp) ||
            merge->names[merge->at].hash != merge->walk->history)
            want(&merge->repair->copy, *key, version->present ? version->stamp : STAMP_ZERO);
        merge->at++;
        return true;
    }
    if (!MUTANT(copy_leaves_deleted))
        merge->absent[merge->absent_count++] = *key;
    return merge->absent_count < ABSENT_BATCH;
}

/* The names of a part of a leaf have come: this side's are walked beside them. */
static void merge_names(struct repair *r, const struct message *m)
{
    struct store_walk walk = {.from = m->names.from,
                              .at = STAMP_MAX,
                              .most = UINT32_MAX,
                              .past = true,
                              .versions = r->copy.versions,
                              .more = true};
    struct merge merge = {.repair = r,
                          .walk = &walk,
                          .names = m->names.items,
                          .count = m->names.count,
                          .to = m->names.to};
    forget_deleted(r, m->names.from, m->names.to);
    for (;;) {
        struct object_key last = {0};
        if (store_walk(r->store, &walk, merge_own, &merge) != OK) {
            r->copy.retry = true;
            return;
        }
        if (merge.absent_count < ABSENT_BATCH)
            break;
        last = merge.absent[ABSENT_BATCH - 1];
        delete_absent(&merge);
        walk.from = key_after(last);
    }
    delete_absent(&merge);
    while (merge.at < merge.count)
        want(&r->copy, merge.names[merge.at++].key, STAMP_ZERO);
}

void copy_names(struct repair *r, uint32_t from, const struct message *m)
{
    struct copy *copy = &r->copy;
    if (!copy->active || from != copy->donor || !stamp_equal(m->names.at, copy->at) ||
        !copy->names_asked || !object_key_equal(&m->names.from, &copy->names_from))
        return;
    copy->names_asked = false;
    copy->kept_from = kept_from_both(copy->kept_from, m->names.kept_from);
    merge_names(r, m);
    if (object_key_compare(&m->names.to, &copy->names_to) < 0) {
        copy->names_from = key_after(m->names.to);
        copy->names_asked = true;
        copy->asked = 0; /* at once */
    }
    pump(r);
}

void copy_leaves(struct repair *r, uint32_t from, const struct message *m)
{
    struct copy *copy = &r->copy;
    if (!copy->active || from != copy->donor || !stamp_equal(m->leaves.at, copy->at) ||
        !copy->leaves_asked || !object_key_equal(&m->leaves.from, &copy->leaf_from))
        return;
    copy->leaves_asked = false;
    copy->leaves_done = m->leaves.end;
    copy->kept_from = kept_from_both(copy->kept_from, m->leaves.kept_from);
    copy->leaf_next = copy->leaf_count = 0;
    for (uint32_t i = 0; i < m->leaves.count; i++) {
        copy->leaves = grow(copy->leaves, copy->leaf_count, &copy->leaf_room, sizeof *copy->leaves);
        copy->leaves[copy->leaf_count++] = m->leaves.items[i];
    }
    copy->leaf_begin = copy->leaf_from;
    copy->leaf_from = m->leaves.next;
    pump(r);
}

/* --- asking --- */

static void ask_donor(struct repair *r, const struct message *m)
{
    send_message(r->group, r->copy.donor, m);
    r->copy.transfer = transfer_begin(r->group->net, r->copy.donor);
}

static void ask_leaves(struct repair *r)
{
    struct message m = message_new(r->group, MESSAGE_DIGEST);
    m.range.at = r->copy.at;
    m.range.from = r->copy.leaf_from;
    m.range.versions = r->copy.versions;
    r->copy.leaves_asked = true;
    r->copy.asked = now_ns(r);
    ask_donor(r, &m);
}

static void ask_names(struct repair *r)
{
    struct message m = message_new(r->group, MESSAGE_KEYS);
    m.range.at = r->copy.at;
    m.range.from = r->copy.names_from;
    m.range.to = r->copy.names_to;
    m.range.versions = r->copy.versions;
    r->copy.names_asked = true;
    r->copy.asked = now_ns(r);
    ask_donor(r, &m);
}

static void ask_fetch(struct repair *r, struct fetch_slot *fetch)
{
    struct message m = message_new(r->group, MESSAGE_FETCH);
    m.fetch.at = r->copy.at;
    m.serial = fetch->serial;
    m.fetch.names = fetch->names;
    m.fetch.name_count = fetch->count;
    m.fetch.bare = fetch->bare;
    m.fetch.versions = r->copy.versions;
    m.fetch.has_versions = true;
    m.fetch.overflow = OVERFLOW_CONTINUES;
    m.fetch.after = fetch->after;
    fetch->asked = now_ns(r);
    ask_donor(r, &m);
}

static void fill_fetch(struct repair *r, struct fetch_slot *fetch)
{
    struct copy *copy = &r->copy;
    fetch->count = 0;
    fetch->after = STAMP_ZERO;
    fetch->bare = !store_wants_bytes(r->store, &copy->wanted[copy->wanted_next].key);
    while (fetch->count < FETCH_NAMES && copy->wanted_next < copy->wanted_count &&
           fetch->bare == !store_wants_bytes(r->store, &copy->wanted[copy->wanted_next].key)) {
        fetch->names = grow(fetch->names, fetch->count, &fetch->room, sizeof *fetch->names);
        fetch->names[fetch->count++] = copy->wanted[copy->wanted_next++];
    }
    if (copy->wanted_next == copy->wanted_count)
        copy->wanted_next = copy->wanted_count = 0;
    fetch->busy = true;
    fetch->serial = ++copy->serial;
    ask_fetch(r, fetch);
}

/* Is this leaf the same here? */
static bool leaf_same(struct repair *r, const struct message_leaf *leaf)
{
    struct store_digest digest = {.walk = {.from = r->copy.leaf_begin,
                                           .at = STAMP_MAX,
                                           .most = UINT32_MAX,
                                           .versions = r->copy.versions},
                                  .to = leaf->last};
    if (MUTANT(copy_trusts_counts))
        return store_digest(r->store, &digest) == OK && digest.count == leaf->count;
    return store_digest(r->store, &digest) == OK && digest.count == leaf->count &&
           digest.hash == leaf->hash;
}

/* Leaves that differ one behind the other are named together. */
static void compare_leaves(struct repair *r)
{
    struct copy *copy = &r->copy;
    uint32_t together = 0;
    while (copy->leaf_next < copy->leaf_count && !copy->names_asked &&
           copy->wanted_count - copy->wanted_next < WANTED_MOST) {
        const struct message_leaf *leaf = &copy->leaves[copy->leaf_next];
        forget_deleted(r, copy->leaf_begin, leaf->last);
        bool same = leaf_same(r, leaf);
        if (!same) {
            MARK(copy_leaf_differs);
            if (!together)
                copy->names_from = copy->leaf_begin;
            copy->names_to = leaf->last;
            together++;
        } else {
            MARK(copy_leaf_same);
        }
        copy->leaf_next++;
        copy->leaf_begin = key_after(leaf->last);
        if (together &&
            (same || together == LEAVES_TOGETHER || copy->leaf_next == copy->leaf_count))
            ask_names(r);
    }
}

static void synced(struct store_sync *sync, enum err err)
{
    struct copy *copy = OWNER(sync, struct copy, sync);
    struct repair *r = OWNER(copy, struct repair, copy);
    copy->syncing = false;
    if (err != OK)
        r->group->ops->broke(r->group, err);
}

static void sync_some(struct repair *r)
{
    struct copy *copy = &r->copy;
    if (copy->syncing)
        return;
    copy->unsynced = 0;
    copy->syncing = true;
    copy->sync.done = synced;
    store_sync(r->store, &copy->sync);
}

static void end(struct repair *r)
{
    struct copy *copy = &r->copy;
    if (copy->retry) { /* something could not be changed: once more from the beginning */
        struct stamp at = copy->at;
        uint32_t donor = copy->donor;
        repair_copy_stop(r);
        copy->retry = false;
        copy->active = true;
        copy->at = at;
        copy->donor = donor;
        copy->leaf_from = (struct object_key){0};
        return;
    }
    if (!store_snapshots_copied(r->store, copy->left_out, copy->lacked))
        return;                                    /* the tick comes back */
    INVARIANT(copy->versions || !copy->kept_from); /* P7 */
    enum err err = store_adopt_end_kept(r->store, copy->at, copy->kept_from);
    if (err != OK) {
        if (err == ERR_FAILED || err == ERR_IO)
            r->group->ops->broke(r->group, err);
        return;
    }
    INVARIANT(stamp_equal(store_last_stamp(r->store), copy->at) && !r->group->whole); /* K2 */
    tell(r->group, "state transfer is complete: %llu objects were copied",
         (unsigned long long)copy->objects);
    repair_copy_stop(r);
    r->ops->set_whole(r->group, true);
    r->ops->copied(r->group);
}

/* P6 */
static void postpone_when_full(struct repair *r)
{
    struct copy *copy = &r->copy;
    if (copy->wanted_count - copy->wanted_next < WANTED_MOST ||
        store_space_told(r->store, SYNC_BYTES) != SPACE_NONE)
        return;
    copy->wanted_next = copy->wanted_count = 0;
    copy->retry = true;
}

/* False: each tick does a further step. */
static bool has_discarded(struct repair *r)
{
    struct discard *discard = &r->copy.discard;
    const enum err err = discard->active ? discard_step(discard, r->store) : OK;
    if (err == ERR_FAILED || err == ERR_IO)
        r->group->ops->broke(r->group, err);
    return !discard->active;
}

static void pump(struct repair *r)
{
    struct copy *copy = &r->copy;
    bool busy = false;
    if (!copy->active || !has_discarded(r))
        return;
    postpone_when_full(r);
    compare_leaves(r);
    if (copy->leaf_next == copy->leaf_count && !copy->leaves_done && !copy->leaves_asked &&
        !copy->names_asked)
        ask_leaves(r);
    if (copy->names_asked && copy->asked == 0)
        ask_names(r);
    for (uint32_t i = 0; i < FETCHES; i++) {
        struct fetch_slot *fetch = &copy->fetches[i];
        if (!fetch->busy && copy->wanted_next < copy->wanted_count && store_has_room(r->store))
            fill_fetch(r, fetch);
        busy = busy || fetch->busy;
    }
    if ((!busy || MUTANT(copy_ends_early)) && copy->leaves_done &&
        copy->leaf_next == copy->leaf_count && !copy->names_asked &&
        copy->wanted_next == copy->wanted_count)
        end(r);
}

/* So many at once are more than a segment takes here. */
static void ask_less(struct repair *r, struct fetch_slot *fetch, uint32_t came)
{
    struct copy *copy = &r->copy;
    uint32_t half = came > 1 ? came / 2 : 1;
    MARK(copy_asked_less);
    for (uint32_t i = half; i < fetch->count; i++)
        want(copy, fetch->names[i].key, fetch->names[i].stamp);
    fetch->count = half;
    fetch->serial = ++copy->serial;
    ask_fetch(r, fetch);
}

/* The serial alone does not say so: this process may have asked for others under it before it was
 * started anew, and the donor has been slow. */
static bool is_answer(const struct fetch_slot *fetch, const struct message *m)
{
    if (m->err != OK || !objects_fit(&m->objects, fetch->count, fetch->after))
        return false;
    for (uint32_t i = 0; i < m->objects.name_count && !MUTANT(fetch_by_serial); i++)
        if (!object_key_equal(&m->objects.names[i].key, &fetch->names[i].key)) {
            MARK(fetch_of_earlier_life);
            return false;
        }
    return true;
}

static enum err adopt(struct repair *r, struct fetch_slot *fetch,
                      const struct message_objects *objects, const struct store_shipped *shipped)
{
    enum err err = objects->after.time ? store_adopt_part(r->store, shipped, objects->after)
                                       : store_adopt_lost(r->store, shipped);
    if (err == OK)
        fetch->after = objects->reached;
    else if (err == ERR_STALE)
        fetch->after = STAMP_ZERO;
    return err;
}

static void take_objects(struct repair *r, struct fetch_slot *fetch,
                         const struct message_objects *objects, const struct store_shipped *shipped)
{
    struct copy *copy = &r->copy;
    enum err err = adopt(r, fetch, objects, shipped);
    if (err == ERR_FAILED || err == ERR_IO)
        r->group->ops->broke(r->group, err);
    if (err == ERR_LIMIT && fetch->count > 1) {
        ask_less(r, fetch, objects->taken);
        return;
    }
    if (err != OK) {
        r->ignored++;
        return;
    }
    if (stamp_less(copy->left_out, objects->left_out))
        copy->left_out = objects->left_out;
    copy->objects += objects->taken;
    copy->bytes += shipped->head.len + shipped->payload.len;
    copy->unsynced += shipped->head.len + shipped->payload.len;
    if (copy->unsynced >= SYNC_BYTES)
        sync_some(r);
    fetch->count -= objects->taken;
    memmove(fetch->names, fetch->names + objects->taken, sizeof *fetch->names * fetch->count);
    fetch->busy = fetch->count > 0;
    if (fetch->busy) {
        fetch->serial = ++copy->serial;
        ask_fetch(r, fetch);
    }
    pump(r);
}

/* The pages here are others, or cannot be read. */
static void ask_for_whole(struct repair *r, struct fetch_slot *fetch, uint32_t count)
{
    INVARIANT(count > 0 && count <= fetch->count);
    for (uint32_t i = 0; i < count; i++)
        fetch->names[i].stamp = STAMP_ZERO;
    fetch->serial = ++r->copy.serial;
    ask_fetch(r, fetch);
}

static void completed(struct store_delta *delta)
{
    struct fetch_slot *fetch = OWNER(delta, struct fetch_slot, completing.delta);
    struct completing *completing = &fetch->completing;
    struct repair *r = completing->repair;
    const bool wanted =
        r->copy.active && fetch->busy && fetch->serial == completing->serial && !r->group->stopping;
    if (wanted && delta->err == OK)
        take_objects(r, fetch, &completing->objects, &delta->whole);
    else if (wanted)
        ask_for_whole(r, fetch, completing->objects.name_count);
    store_delta_free(delta);
    completing->repair = NULL;
}

static void complete(struct repair *r, struct fetch_slot *fetch, const struct message *m)
{
    struct completing *completing = &fetch->completing;
    const struct store_shipped sent = {.head = m->objects.head, .payload = m->payload};
    INVARIANT(!completing->repair);
    *completing = (struct completing){.delta.done = completed,
                                      .repair = r,
                                      .serial = fetch->serial,
                                      .objects = {.left_out = m->objects.left_out,
                                                  .after = m->objects.after,
                                                  .reached = m->objects.reached,
                                                  .taken = m->objects.taken,
                                                  .name_count = m->objects.name_count}};
    if (store_delta_complete(r->store, &completing->delta, &sent, &m->objects.omitted))
        completed(&completing->delta);
}

void copy_objects(struct repair *r, uint32_t from, const struct message *m)
{
    struct copy *copy = &r->copy;
    struct fetch_slot *fetch = NULL;
    if (!copy->active || from != copy->donor || !stamp_equal(m->objects.at, copy->at))
        return;
    for (uint32_t i = 0; i < FETCHES; i++)
        if (copy->fetches[i].busy && copy->fetches[i].serial == m->serial)
            fetch = &copy->fetches[i];
    if (!fetch || fetch->completing.repair || !is_answer(fetch, m))
        return; /* it is asked again */
    copy->kept_from = kept_from_both(copy->kept_from, m->objects.kept_from);
    if (m->objects.omitted.bytes)
        complete(r, fetch, m);
    else
        take_objects(r, fetch, &m->objects,
                     &(struct store_shipped){.head = m->objects.head, .payload = m->payload});
}

/* While answers are arriving, the missing one is likely to be behind them. */
static bool is_overdue(const struct repair *r, uint64_t asked)
{
    uint64_t timeout = r->timing.retry;
    return now_ns(r) - (asked > r->copy.progressed ? asked : r->copy.progressed) > timeout;
}

/* What was asked and not answered is asked again. */
void repair_copy_tick(struct repair *r)
{
    struct copy *copy = &r->copy;
    if (!copy->active)
        return;
    if (transfer_progressed(&copy->transfer, r->group->net))
        copy->progressed = now_ns(r);
    if (copy->leaves_asked && is_overdue(r, copy->asked))
        ask_leaves(r);
    if (copy->names_asked && is_overdue(r, copy->asked))
        ask_names(r);
    for (uint32_t i = 0; i < FETCHES; i++)
        if (copy->fetches[i].busy && !copy->fetches[i].completing.repair &&
            is_overdue(r, copy->fetches[i].asked))
            ask_fetch(r, &copy->fetches[i]);
    pump(r);
}
