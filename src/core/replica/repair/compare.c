/* SPDX-License-Identifier: MIT
 *
 * compare.c: a backup compares what it holds with what the primary holds, leaf by leaf of a hash
 * tree (donor.c), here over what the objects say, not over their stamps.
 *
 * Law
 *   O1  Two leaves are compared only as of the same record: the answer names the last that the
 *       primary had, and whoever compares has exactly that one as its last. Records go to a member
 *       in their order, with the answers between them, so it is mostly so, also under load.
 *   O2  What differs is put in doubt, no more (doubt.c).
 *   O3  One leaf at a time, with a rest behind each: clients do not notice.
 *   O4  Afterwards the backup copies the snapshots that are whole only at the primary.
 */
#include "core/replica/repair/private.h"

#define LEAF_MOST  256u
#define LEAF_LEAST 8u
#define TRIES_MOST 400u

static const struct object_key last_key = {UINT8_MAX, UINT64_MAX, UINT64_MAX};

static struct object_key key_after(struct object_key key)
{
    if (++key.sub == 0 && ++key.ino == 0)
        key.kind++;
    return key;
}

/* --- the primary --- */

void compare_give_leaf(struct repair *r, uint32_t from, const struct message *m)
{
    struct message answer = message_new(r->group, MESSAGE_LEAVES);
    uint32_t most = m->range.most && m->range.most < LEAF_MOST ? m->range.most : LEAF_MOST;
    if (!leads(r) || !r->group->whole || !view_has(&r->group->view, from))
        return;
    if (!r->ops->sent_all(r->group, from))
        return; /* O1: it has not been sent everything; it asks again */
    struct store_digest digest = {.walk = {.from = m->range.from, .at = STAMP_MAX, .most = most},
                                  .contents = !MUTANT(compare_by_stamps),
                                  .to = last_key};
    pace_begin(r);
    if (store_digest(r->store, &digest) != OK)
        return;
    answer.leaves.end = !digest.walk.more;
    struct message_leaf leaf = {.last = answer.leaves.end ? last_key : digest.last,
                                .count = digest.count,
                                .hash = digest.hash};
    answer.leaves.last = store_last_stamp(r->store);
    answer.leaves.from = m->range.from;
    answer.leaves.next = leaf.last;
    answer.leaves.items = &leaf;
    answer.leaves.count = 1;
    answer.leaves.left_out = store_snapshots_lack(r->store);
    send_message(r->group, from, &answer);
    pace_end(r, 0);
}

/* --- the backup --- */

static void ask(struct repair *r)
{
    struct comparing *c = &r->comparing;
    struct message m = message_new(r->group, c->naming ? MESSAGE_KEYS : MESSAGE_DIGEST);
    m.range.from = c->from;
    m.range.to = c->to;
    m.range.most = c->most;
    c->asked = now_ns(r);
    send_message(r->group, r->group->view.primary, &m);
    c->transfer = transfer_begin(r->group->net, r->group->view.primary);
}

static void end(struct repair *r, enum err err)
{
    struct comparing *c = &r->comparing;
    void (*done)(struct repair * r, enum err err) = c->done;
    r->env->ops->timer_stop(r->env, &c->timer);
    c->active = false;
    c->done = NULL;
    if (err == OK && store_snapshots_seek(r->store, c->lacked)) /* O4 */
        tell(r->group, "the primary has snapshots that are incomplete here: they will be copied");
    if (done)
        done(r, err);
}

static void rested(struct env_timer *timer)
{
    struct comparing *c = OWNER(timer, struct comparing, timer);
    ask(OWNER(c, struct repair, comparing));
}

/* The next question, after a rest (O3). */
static void go_on(struct repair *r)
{
    struct comparing *c = &r->comparing;
    c->timer.fire = rested;
    c->asked = now_ns(r);
    r->env->ops->timer_start(r->env, &c->timer, 1);
}

static void step_over(struct repair *r, struct object_key last, bool end_of_all)
{
    struct comparing *c = &r->comparing;
    c->naming = false;
    c->tries = 0;
    c->seen_end = end_of_all || object_key_compare(&last, &last_key) >= 0;
    if (c->seen_end)
        return; /* the tick sees when nothing is in doubt any more */
    c->from = key_after(last);
    go_on(r);
}

/* O1; otherwise it is asked again. */
static bool as_of_same_record(struct repair *r, const struct message *m)
{
    struct comparing *c = &r->comparing;
    if (stamp_equal(m->leaves.last, store_last_stamp(r->store)))
        return true;
    MARK(compare_again);
    c->tries++;
    go_on(r);
    return false;
}

static bool expects(const struct repair *r, uint32_t from, bool naming,
                    const struct object_key *begin)
{
    const struct comparing *c = &r->comparing;
    return c->active && !c->seen_end && c->naming == naming && from == r->group->view.primary &&
           object_key_equal(begin, &c->from);
}

void compare_leaf(struct repair *r, uint32_t from, const struct message *m)
{
    struct comparing *c = &r->comparing;
    if (!expects(r, from, false, &m->leaves.from) || m->leaves.count != 1 ||
        !as_of_same_record(r, m))
        return;
    c->lacked = m->leaves.left_out;
    const struct message_leaf *leaf = &m->leaves.items[0];
    struct store_digest digest = {.walk = {.from = c->from, .at = STAMP_MAX, .most = UINT32_MAX},
                                  .contents = !MUTANT(compare_by_stamps),
                                  .to = leaf->last};
    if (store_digest(r->store, &digest) != OK) {
        end(r, ERR_CORRUPT);
        return;
    }
    if (digest.count == leaf->count && digest.hash == leaf->hash) {
        c->most = c->most < LEAF_MOST ? c->most * 2 : LEAF_MOST;
        step_over(r, leaf->last, m->leaves.end);
        return;
    }
    MARK(compare_differs);
    c->naming = leaf->count <= LEAF_LEAST; /* few enough */
    c->most = LEAF_LEAST;
    c->to = leaf->last;
    go_on(r);
}

static bool doubt_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct repair *r = ctx;
    (void)version;
    return object_key_compare(key, &r->comparing.to) <= 0 && doubt_add(r, key);
}

/* The names of a leaf that differs: all in it, there and here, is in doubt. */
void compare_names(struct repair *r, uint32_t from, const struct message *m)
{
    struct comparing *c = &r->comparing;
    if (!expects(r, from, true, &m->names.from))
        return;
    struct store_walk walk = {.from = c->from, .at = STAMP_MAX, .most = DOUBTS_MOST / 4};
    bool room = r->doubts.count < DOUBTS_MOST / 2;
    for (uint32_t i = 0; i < m->names.count && room; i++)
        room = doubt_add(r, &m->names.items[i].key);
    if (!room)
        return; /* the tick asks again, when there is */
    if (store_walk(r->store, &walk, doubt_one, r) != OK) {
        end(r, ERR_CORRUPT);
        return;
    }
    if (walk.more && object_key_compare(&walk.next, &m->names.to) <= 0) {
        c->from = walk.next; /* this side has many more: the rest of the leaf follows */
        go_on(r);
        return;
    }
    step_over(r, m->names.to, object_key_compare(&m->names.to, &last_key) >= 0);
}

void compare_begin(struct repair *r, void (*done)(struct repair *r, enum err err))
{
    struct comparing *c = &r->comparing;
    if (c->active || !follows(r) || !r->group->whole) {
        done(r, ERR_BUSY);
        return;
    }
    c->active = true;
    c->naming = c->seen_end = false;
    c->from = (struct object_key){0};
    c->most = LEAF_MOST;
    c->tries = 0;
    c->view = r->group->view.number;
    c->done = done;
    go_on(r);
}

void compare_tick(struct repair *r)
{
    struct comparing *c = &r->comparing;
    if (!c->active)
        return;
    if (!follows(r) || r->group->view.number != c->view) {
        end(r, ERR_BUSY);
    } else if (c->seen_end) {
        if (!r->doubts.count)
            end(r, OK);
    } else if (c->tries > TRIES_MOST) {
        end(r, ERR_TIMEOUT);
    } else if (transfer_progressed(&c->transfer, r->group->net)) {
        c->asked = now_ns(r);
    } else if (now_ns(r) - c->asked > r->timing.retry) {
        c->tries += r->doubts.count < DOUBTS_MOST / 2;
        ask(r);
    }
}

void compare_stop(struct repair *r)
{
    if (r->comparing.active)
        end(r, ERR_BUSY);
}
