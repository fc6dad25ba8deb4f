/* SPDX-License-Identifier: MIT
 *
 * donor.c: gives a replica that joins what it lacks: the log behind what it has, or a snapshot to
 * compare with and copy from.
 *
 * The snapshot is pinned, and the log behind it held, from the first question for it until the
 * replica has joined or was silent for long. The hash tree over it has two levels: leaves of
 * LEAF_OBJECTS objects each, in the order of keys, made when they are asked for (Merkle 1987 gives
 * the idea; the leaves' hashes are compared in one pass, so there is nothing above them to keep).
 * The reads of objects begin in the order of the questions, several at once, and clients go first
 * (pace.h). A node that replays the log is not given what was deleted behind the snapshot: the
 * records that follow delete it there, too. But only what a committed record deleted: any other may
 * turn out not to have been (primary_backup/primary.c, L4). A node that executes operations on its
 * copy, as a gossip replica or an offline client does, needs the exact state.
 *
 * Damage here is first repaired from the others. If that does not succeed, the copy goes on with
 * lost pages (store/salvage.h): one bad sector must not keep the last replica from being copied.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/rate_limit.h"
#include "core/registry/records.h"
#include "core/replica/ancestry.h"
#include "core/replica/repair/private.h"

#define LEAF_OBJECTS  32u         /* few, so that little is named that does not differ */
#define LEAVES        256u        /* in one message, at most */
#define LEAVES_BYTES  (64u << 20) /* of contents in those of one message: it counts as progress */
#define EXPORTS_MAX   16u         /* for one replica at once */
#define READS_MOST    FETCHES     /* under way, for all replicas together */
#define OBJECT_BYTES  8192u /* one is as much work for all, whatever its size, as so many bytes */
#define HEAL_PATIENCE 5u    /* times `failover` */

static const struct object_key last_key = {UINT8_MAX, UINT64_MAX, UINT64_MAX};

/* One FETCH being answered. */
struct giving {
    struct store_export export; /* comes first */
    struct giving *next, **link;
    struct repair *repair;
    struct store_pin pin;
    struct object_key *keys;
    struct message_name *names;
    struct stamp *has; /* as in store_export */
    uint32_t node, name_count;
    uint64_t serial;
    bool begun;         /* it is this one's turn */
    bool bare;          /* the bytes of files are not wanted */
    bool versions;      /* as in store_export, */
    uint32_t pages;     /* likewise */
    bool takes_lost;    /* the node can store lost pages, and has not been offered them yet */
    struct stamp asked; /* the stamp that was asked for; ZERO: as it is now */
    enum export_overflow overflow;
    struct stamp after;
};

/* --- the snapshot of one that joins --- */

static struct donor *donor_of(const struct repair *r, uint32_t node)
{
    struct donor *donor = r->donors;
    while (donor && donor->node != node)
        donor = donor->next;
    return donor;
}

static struct donor *pin_snapshot(struct repair *r, uint32_t node)
{
    struct store_status status;
    struct store_tail *tail;
    struct stamp at = store_last_stamp(r->store);
    if (store_tail_open(r->store, at, &tail) != OK)
        return NULL;
    MARK(snapshot_offered);
    struct donor *donor = calloc(1, sizeof *donor);
    INVARIANT(donor != NULL);
    donor->tail = tail;
    store_pin(r->store, at, &donor->pin);
    store_status(r->store, &status);
    donor->total_bytes = status.live_bytes;
    donor->node = node;
    donor->next = r->donors;
    r->donors = donor;
    tell(r->group, "state transfer: sending a snapshot to node %u", node);
    return donor;
}

bool repair_offer(struct repair *r, uint32_t node)
{
    struct donor *donor = donor_of(r, node);
    if (!donor)
        donor = pin_snapshot(r, node);
    if (!donor)
        return false;
    donor->used = now_ns(r);
    struct message m = message_new(r->group, MESSAGE_SNAPSHOT);
    struct ancestry ancestry;
    uint8_t encoded[ANCESTRY_BYTES];
    ancestry_of_store(r->store, &ancestry);
    m.snapshot.ancestry = ancestry_encode(&ancestry, encoded);
    m.snapshot.at = donor->pin.at;
    m.snapshot.kept_from = store_kept_from(r->store);
    m.snapshot.left_out = store_snapshots_lack(r->store);
    send_message(r->group, node, &m);
    return true;
}

void donor_end(struct repair *r, struct donor *donor)
{
    struct donor **link = &r->donors;
    while (*link != donor)
        link = &(*link)->next;
    *link = donor->next;
    store_unpin(r->store, &donor->pin);
    if (donor->tail)
        store_tail_close(donor->tail);
    free(donor);
}

void repair_withdraw(struct repair *r, uint32_t node)
{
    struct donor *donor = donor_of(r, node);
    if (donor)
        donor_end(r, donor);
}

void repair_limit_log(struct repair *r, uint32_t node, uint64_t bytes)
{
    struct donor *donor = donor_of(r, node);
    if (!donor || !donor->tail || store_tail_behind(donor->tail) <= bytes)
        return;
    store_tail_close(donor->tail);
    donor->tail = NULL;
}

void repair_withdraw_stale(struct repair *r, uint32_t node, struct stamp last)
{
    struct donor *donor = donor_of(r, node);
    if (donor && (!donor->tail || stamp_equal(donor->pin.at, last)))
        donor_end(r, donor);
}

bool repair_offers(const struct repair *r, uint32_t node)
{
    return donor_of(r, node) != NULL;
}

uint64_t repair_unused_ns(const struct repair *r, uint32_t node)
{
    return now_ns(r) - donor_of(r, node)->used;
}

/* --- answers under way --- */

static struct answer *answer_to(struct donor *donor, uint64_t serial)
{
    for (uint32_t i = 0; serial && i < 2 * FETCHES; i++)
        if (donor->answers[i].serial == serial)
            return &donor->answers[i];
    return NULL;
}

static void count_answer(struct repair *r, struct donor *donor, struct answer *answer)
{
    if (answer->counted)
        return;
    answer->counted = true;
    donor->given_bytes += answer->bytes + answer->omitted_bytes;
    r->ops->gave(r->group, donor->node, answer->bytes, answer->objects);
}

/* Progress is what the node has received, and an answer that was repeated counts once. */
static void count_arrived(struct repair *r, struct donor *donor)
{
    for (uint32_t i = 0; i < 2 * FETCHES; i++)
        if (!donor->answers[i].counted &&
            !transfer_pending(&donor->answers[i].transfer, r->group->net))
            count_answer(r, donor, &donor->answers[i]);
}

static void note_answer(struct repair *r, struct donor *donor, const struct giving *giving)
{
    const struct store_export *export = &giving->export;
    struct answer *answer = answer_to(donor, giving->serial);
    if (!answer) {
        answer = &donor->answers[donor->next_answer++ % (2 * FETCHES)];
        count_answer(r, donor, answer);
        *answer = (struct answer){.serial = giving->serial,
                                  .bytes = export->head.len + export->payload.len,
                                  .omitted_bytes = export->omitted.bytes,
                                  .objects = export->taken};
    }
    answer->transfer = transfer_begin(r->group->net, donor->node);
    count_arrived(r, donor);
}

/* On a slow link a question is repeated while its answer is still queued here. */
static bool is_under_way(struct repair *r, uint32_t node, uint64_t serial)
{
    const struct answer *answer = answer_to(donor_of(r, node), serial);
    return answer && transfer_pending(&answer->transfer, r->group->net);
}

/* --- comparing --- */

/* For an answer that has been made by now (copy.c, P7). */
static uint64_t kept_from(const struct repair *r, bool versions)
{
    return versions ? store_kept_from(r->store) : 0;
}

/* The donor for a question about the snapshot at `stamp`; NULL: there is none such. */
static struct donor *donor_for(struct repair *r, uint32_t from, struct stamp stamp)
{
    struct donor *donor = donor_of(r, from);
    if (!gives(r) || !donor || !stamp_equal(donor->pin.at, stamp))
        return NULL;
    donor->used = now_ns(r);
    r->ops->gave(r->group, from, 0, 0);
    count_arrived(r, donor);
    return donor;
}

/* When more is asked for, what was seen before has been copied, or was the same. */
static void note_progress(struct repair *r, struct donor *donor)
{
    uint64_t copied = donor->given_bytes;
    donor->same_bytes = donor->seen_bytes > copied ? donor->seen_bytes - copied : 0;
    if (donor->contents_since || donor->seen_bytes < donor->total_bytes / 64)
        return;
    donor->contents_since = now_ns(r);
    donor->contents_from = donor->same_bytes + copied;
}

/* What is left takes as long as what was done, in proportion. Only the size of the contents is
 * known in advance: nothing is said before them. */
uint64_t repair_left_ns(const struct repair *r, uint32_t node)
{
    const struct donor *donor = donor_of(r, node);
    uint64_t done = donor->given_bytes + donor->same_bytes;
    if (!donor->contents_since || done <= donor->contents_from)
        return UINT64_MAX;
    return repair_estimate(done - donor->contents_from,
                           done < donor->total_bytes ? donor->total_bytes - done : 0,
                           now_ns(r) - donor->contents_since);
}

void donor_digest(struct repair *r, uint32_t from, const struct message *m)
{
    struct message_leaf leaves[LEAVES];
    struct message answer = message_new(r->group, MESSAGE_LEAVES);
    struct object_key next = m->range.from;
    if (stamp_equal(m->range.at, STAMP_ZERO)) {
        compare_give_leaf(r, from, m);
        return;
    }
    struct donor *donor = donor_for(r, from, m->range.at);
    if (!donor)
        return;
    if (object_key_equal(&m->range.from, &(struct object_key){0}))
        donor->seen_bytes = 0;
    note_progress(r, donor);
    uint64_t before = donor->seen_bytes;
    answer.leaves.at = m->range.at;
    answer.leaves.from = m->range.from; /* which question it answers */
    pace_begin(r);
    while (answer.leaves.count < LEAVES && !answer.leaves.end &&
           donor->seen_bytes - before < LEAVES_BYTES &&
           (answer.leaves.count == 0 || now_ns(r) - r->pace.began < PACE_PIECE_NS)) {
        struct store_digest digest = {.walk = {.from = next,
                                               .at = m->range.at,
                                               .most = LEAF_OBJECTS,
                                               .versions = m->range.versions},
                                      .to = last_key};
        if (store_digest(r->store, &digest) != OK)
            return;
        answer.leaves.end = !digest.walk.more;
        leaves[answer.leaves.count++] =
            (struct message_leaf){.last = answer.leaves.end ? last_key : digest.last,
                                  .count = digest.count,
                                  .hash = digest.hash};
        next = digest.walk.next;
        donor->seen_bytes += digest.bytes;
    }
    answer.leaves.kept_from = kept_from(r, m->range.versions);
    answer.leaves.items = leaves;
    answer.leaves.next = answer.leaves.end ? last_key : next;
    send_message(r->group, from, &answer);
    pace_end(r, 0);
}

struct naming {
    const struct store_walk *walk;
    struct message_name *names;
    uint32_t count;
    struct object_key to;
};

static bool name_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct naming *naming = ctx;
    if (object_key_compare(key, &naming->to) > 0)
        return false;
    naming->names[naming->count++] =
        (struct message_name){.key = *key, .stamp = version->stamp, .hash = naming->walk->history};
    return naming->count < WIRE_ENTRIES_MAX;
}

void donor_keys(struct repair *r, uint32_t from, const struct message *m)
{
    bool now = stamp_equal(m->range.at, STAMP_ZERO);
    if (m->range.name_count) {
        doubt_asked(r, from, m);
        return;
    }
    if (now ? !gives(r) || !r->group->whole : !donor_for(r, from, m->range.at))
        return;
    struct store_walk walk = {.from = m->range.from,
                              .at = now ? STAMP_MAX : m->range.at,
                              .most = WIRE_ENTRIES_MAX,
                              .past = !now,
                              .versions = m->range.versions};
    struct naming naming = {.walk = &walk, .to = m->range.to};
    struct message answer = message_new(r->group, MESSAGE_NAMES);
    naming.names = calloc(WIRE_ENTRIES_MAX, sizeof *naming.names);
    INVARIANT(naming.names != NULL);
    pace_begin(r);
    if (store_walk(r->store, &walk, name_one, &naming) == OK) {
        answer.names.at = m->range.at;
        answer.names.last = store_last_stamp(r->store);
        answer.names.kept_from = kept_from(r, walk.past && walk.versions);
        answer.names.from = m->range.from;
        answer.names.to =
            naming.count == WIRE_ENTRIES_MAX ? naming.names[naming.count - 1].key : m->range.to;
        answer.names.items = naming.names;
        answer.names.count = naming.count;
        send_message(r->group, from, &answer);
    }
    free(naming.names);
    pace_end(r, 0);
}

/* --- giving objects --- */

static void giving_free(struct giving *giving)
{
    struct repair *r = giving->repair;
    *giving->link = giving->next;
    if (giving->next)
        giving->next->link = giving->link;
    store_unpin(r->store, &giving->pin);
    store_export_free(&giving->export);
    free(giving->keys);
    free(giving->names);
    free(giving->has);
    free(giving);
}

static void rested(struct env_timer *timer);

static void healed(void *ctx, enum err err)
{
    struct repair *r = ctx;
    if (err)
        tell(r->group, "damaged objects could not be repaired: %s", err_text(err));
    else
        r->damage.first = 0;
}

/* Something here is damaged, and was found so by giving it: it is mended at once. The snapshot may
 * have versions that are nowhere else, so there is to be another. */
static void heal(struct repair *r, const struct giving *giving)
{
    MARK(donor_damaged);
    repair_withdraw(r, giving->node);
    if (!r->mending.active)
        repair_mend(r, giving->keys, giving->name_count, healed, r);
}

/* A node that repairs one object may have the very pages that are unreadable here. */
static bool gives_the_rest(struct repair *r, const struct giving *giving)
{
    uint64_t now = now_ns(r), patience = HEAL_PATIENCE * r->timing.failover;
    if (!giving->takes_lost || (giving->export.err != ERR_CORRUPT && giving->export.err != ERR_IO))
        return false;
    if (stamp_equal(giving->asked, STAMP_ZERO))
        return giving->name_count == 1;
    if (!r->damage.first || now - r->damage.last > 4 * patience)
        r->damage.first = now;
    r->damage.last = now;
    if (now - r->damage.first < patience)
        return false;
    tell(r->group, "no replica can repair some pages: node %u gets their files without them",
         giving->node);
    return true;
}

/* A hoard's copy is no repair, and its user waits for it. */
static struct rate_limit *rate_for(const struct repair *r, uint32_t node)
{
    return node > RECORD_NODE_LAST || MUTANT(repair_ignores_rate) ? NULL : r->rate;
}

static void answer_fetch(struct store_export *export)
{
    struct giving *giving = (struct giving *)(void *)export;
    struct repair *r = giving->repair;
    struct donor *donor = donor_of(r, giving->node);
    struct message m = message_new(r->group, MESSAGE_OBJECTS);
    struct env_iov payload = {(void *)(uintptr_t) export->payload.data, export->payload.len};
    bool snapshot = !stamp_equal(giving->asked, STAMP_ZERO);
    pace_begin(r);
    m.objects.at = giving->asked;
    m.serial = giving->serial;
    m.objects.last = giving->pin.at;
    m.err = export->err;
    if (export->err == OK) {
        m.objects.taken = export->taken;
        m.objects.head = export->head;
        m.objects.names = giving->names;
        m.objects.name_count = export->taken ? export->taken : 1;
        m.objects.after = export->after;
        m.objects.reached = export->reached;
        m.objects.left_out = export->left_out;
        m.objects.kept_from = kept_from(r, export->versions);
        m.objects.omitted = export->omitted;
        uint64_t bytes = export->head.len + export->payload.len;
        if (!snapshot || !donor)
            r->ops->gave(r->group, giving->node, bytes, export->taken);
        if (snapshot)
            rate_spend(rate_for(r, giving->node), bytes, now_ns(r));
    } else {
        payload.len = 0;
    }
    arena_reset(&r->group->arena);
    wire_send(r->group->net, giving->node, &m, &payload, payload.len ? 1 : 0, &r->group->arena);
    if (export->err == OK && snapshot && donor)
        note_answer(r, donor, giving);
    if (export->err == ERR_CORRUPT && snapshot)
        heal(r, giving);
    giving_free(giving);
    pace_end(r, m.objects.head.len + payload.len + m.objects.omitted.bytes +
                    (uint64_t)m.objects.taken * OBJECT_BYTES);
    pace_rest(r, rested);
}

static void given(struct store_export *export)
{
    struct giving *giving = OWNER(export, struct giving, export);
    if (gives_the_rest(giving->repair, giving)) {
        giving->takes_lost = false;
        store_export_free(export);
        if (!store_export_readable(giving->repair->store, export))
            return;
    }
    answer_fetch(export);
}

/* So many for this one already, or just this: it comes again. */
static bool gives_enough(const struct repair *r, uint32_t node, uint64_t serial)
{
    uint32_t count = 0;
    bool same = false;
    for (const struct giving *giving = r->giving; giving; giving = giving->next) {
        count += giving->node == node;
        same = same || (giving->node == node && giving->serial == serial);
    }
    return count >= EXPORTS_MAX || same;
}

static void give(struct giving *giving)
{
    struct repair *r = giving->repair;
    bool snapshot = !stamp_equal(giving->asked, STAMP_ZERO);
    bool replays = snapshot && r->ops->replays_log && r->ops->replays_log(r->group, giving->node);
    giving->begun = true;
    for (uint32_t i = 0; i < giving->name_count; i++) {
        struct object_version version;
        if (store_get(r->store, giving->keys[i], giving->pin.at, &version) == OK)
            giving->names[i].stamp = version.stamp;
        giving->names[i].hash = snapshot ? 0 : store_history(r->store, &giving->keys[i]);
    }
    giving->export = (struct store_export){.keys = giving->keys,
                                           .count = giving->name_count,
                                           .at = giving->pin.at,
                                           .gone_by = replays ? r->group->committed : STAMP_ZERO,
                                           .most_bytes = EXPORT_BYTES,
                                           .bare = giving->bare,
                                           .versions = giving->versions,
                                           .pages = giving->pages,
                                           .has = giving->has,
                                           .overflow = giving->overflow,
                                           .after = giving->after,
                                           .done = given};
    pace_begin(r);
    bool at_once = store_export(r->store, &giving->export);
    pace_end(r, 0);
    if (at_once)
        given(&giving->export);
}

/* The question that has waited longest; NULL: there is none, or enough are being read. */
static struct giving *next_to_give(const struct repair *r)
{
    struct giving *first = NULL;
    uint32_t reads = 0;
    for (struct giving *giving = r->giving; giving; giving = giving->next) {
        reads += giving->begun;
        first = giving->begun ? first : giving;
    }
    return reads < READS_MOST ? first : NULL;
}

/* Each answer is followed by a rest. */
static void give_next(struct repair *r)
{
    struct giving *giving;
    while (!r->pace.resting && (giving = next_to_give(r)))
        give(giving);
}

static void rested(struct env_timer *timer)
{
    give_next(pace_rested(timer));
}

void donor_fetch(struct repair *r, uint32_t from, const struct message *m)
{
    bool now = stamp_equal(m->fetch.at, STAMP_ZERO);
    if (m->fetch.name_count == 0 || gives_enough(r, from, m->serial) || !r->group->whole ||
        r->copy.active)
        return;
    if (now ? !takes_part(r) : !donor_for(r, from, m->fetch.at) || is_under_way(r, from, m->serial))
        return;
    if (!now && !rate_admits(rate_for(r, from), now_ns(r)))
        return; /* it is asked again */
    struct giving *giving = calloc(1, sizeof *giving);
    INVARIANT(giving != NULL);
    giving->repair = r;
    giving->node = from;
    giving->takes_lost = from <= RECORD_NODE_LAST;
    giving->serial = m->serial;
    giving->bare = m->fetch.bare;
    giving->pages = m->fetch.pages;
    giving->asked = m->fetch.at;
    giving->overflow =
        m->fetch.overflow == OVERFLOW_CONTINUES ? OVERFLOW_CONTINUES : OVERFLOW_OMITS;
    giving->versions =
        m->fetch.versions && giving->overflow == OVERFLOW_CONTINUES && !giving->pages;
    giving->after = m->fetch.after;
    giving->keys = calloc(m->fetch.name_count, sizeof *giving->keys);
    giving->names = calloc(m->fetch.name_count, sizeof *giving->names);
    INVARIANT(giving->keys != NULL && giving->names != NULL);
    giving->name_count = m->fetch.name_count;
    giving->next = r->giving;
    giving->link = &r->giving;
    if (giving->next)
        giving->next->link = &giving->next;
    r->giving = giving;
    store_pin(r->store, now ? store_last_stamp(r->store) : m->fetch.at, &giving->pin);
    for (uint32_t i = 0; i < m->fetch.name_count; i++)
        giving->keys[i] = giving->names[i].key = m->fetch.names[i].key;
    if (m->fetch.has_versions)
        giving->has = zalloc(m->fetch.name_count * sizeof *giving->has);
    for (uint32_t i = 0; giving->has && i < m->fetch.name_count; i++)
        giving->has[i] = m->fetch.names[i].stamp;
    give_next(r);
}

void donor_abandon(struct repair *r)
{
    pace_stop(r);
    while (r->giving) {
        struct giving *giving = r->giving;
        r->giving = giving->next;
        free(giving->keys);
        free(giving->names);
        free(giving->has);
        free(giving);
    }
}
