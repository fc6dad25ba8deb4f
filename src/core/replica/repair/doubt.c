/* SPDX-License-Identifier: MIT
 *
 * doubt.c: objects that are whole, but not the same on all replicas. Which copy is right?
 *
 * Nothing that replicas do by themselves leads there (primary_backup/primary.c, L7); a bit that
 * flips in memory before its checksum is made does, and so does a bug. Every member says what it
 * holds, and what most of them hold is right (Pease, Shostak and Lamport 1980 need that many for
 * one that errs); with as many on either side, the primary's.
 *
 * Law
 *   V1  Votes count for one state of the volume: none of the copies was changed behind the earliest
 *       record as of which somebody voted. Otherwise there is another vote.
 *   V2  All members vote. With as many on either side nothing is decided while a replica is away.
 *   V3  What is fetched replaces what is here only when both are still what was voted on; where
 *       nothing is here, only when nothing was deleted here behind the record as of which it was
 *       given.
 *   V4  Who is the primary doubts what it is asked about, too: it may be the one that errs.
 *   V5  A voter is not late while the question, or data ahead of its answer, is in transit.
 */
#include <string.h>

#include "core/replica/repair/private.h"

#define VOTES_MOST 30u /* on one object; then it is left for another scrub */

bool doubt_add(struct repair *r, const struct object_key *key)
{
    struct doubts *d = &r->doubts;
    for (uint32_t i = 0; i < d->count; i++)
        if (object_key_equal(&d->list[i].key, key))
            return true;
    if (d->count == DOUBTS_MOST)
        return false;
    d->list[d->count++] = (struct doubt){*key, 0};
    return true;
}

static void settled(struct doubts *d, const struct object_key *key)
{
    for (uint32_t i = 0; i < d->count; i++)
        if (object_key_equal(&d->list[i].key, key)) {
            d->list[i] = d->list[--d->count];
            return;
        }
}

/* The object comes behind the others, and not for ever. One that only moves all the time is made
 * anew by each record. */
static void open_still(struct repair *r, const struct object_key *key, bool moves)
{
    struct doubts *d = &r->doubts;
    char name[64];
    for (uint32_t i = 0; i < d->count; i++) {
        struct doubt doubt = d->list[i];
        if (!object_key_equal(&doubt.key, key))
            continue;
        memmove(&d->list[i], &d->list[i + 1], sizeof doubt * (d->count - i - 1));
        d->list[d->count - 1] = doubt;
        if (++d->list[d->count - 1].votes < VOTES_MOST)
            return;
        d->count--;
        if (moves)
            return;
        MARK(doubt_left);
        r->unsettled++;
        tell(r->group, "replicas may differ in %s; it cannot be settled now",
             object_key_print(key, name, sizeof name));
        return;
    }
}

/* --- the vote --- */

static bool may_vote(const struct repair *r)
{
    return takes_part(r) && r->group->whole && !r->copy.active;
}

void doubt_asked(struct repair *r, uint32_t from, const struct message *m)
{
    struct message_name names[VOTE_MOST];
    struct message answer = message_new(r->group, MESSAGE_NAMES);
    if (!may_vote(r) || !view_has(&r->group->view, from) || m->range.name_count > VOTE_MOST)
        return;
    for (uint32_t i = 0; i < m->range.name_count; i++) {
        struct store_contents contents;
        if (store_contents(r->store, &m->range.names[i].key, &contents) != OK)
            return;
        names[i] = (struct message_name){m->range.names[i].key, contents.stamp, contents.hash};
    }
    answer.serial = m->serial;
    answer.names.last = store_last_stamp(r->store);
    answer.names.items = names;
    answer.names.count = m->range.name_count;
    send_message(r->group, from, &answer);
    for (uint32_t i = 0; i < m->range.name_count && leads(r); i++)
        if (!MUTANT(doubt_primary_never_errs))
            (void)doubt_add(r, &m->range.names[i].key); /* V4 */
}

static void ask(struct repair *r)
{
    struct doubts *d = &r->doubts;
    struct message_name names[VOTE_MOST];
    struct message m = message_new(r->group, MESSAGE_KEYS);
    d->asked = now_ns(r);
    d->asked_times++;
    for (uint32_t i = 0; i < d->voted_count; i++)
        names[i] = (struct message_name){.key = d->voted[i]};
    m.serial = d->serial;
    m.range.names = names;
    m.range.name_count = d->voted_count;
    for (uint32_t i = 0; i < d->ballot_count; i++) {
        struct ballot *ballot = &d->ballots[i];
        if (ballot->came)
            continue;
        send_message(r->group, ballot->node, &m);
        ballot->transfer = transfer_begin(r->group->net, ballot->node);
    }
}

/* V5 */
static void note_progress(struct repair *r)
{
    struct doubts *d = &r->doubts;
    for (uint32_t i = 0; d->voted_count && i < d->ballot_count; i++)
        if (!d->ballots[i].came && transfer_progressed(&d->ballots[i].transfer, r->group->net))
            d->asked = now_ns(r);
}

static void insert(struct doubts *d, const struct object_key *key)
{
    uint32_t i = d->voted_count++;
    for (; i > 0 && object_key_compare(&d->voted[i - 1], key) > 0; i--)
        d->voted[i] = d->voted[i - 1];
    d->voted[i] = *key;
}

static void begin_vote(struct repair *r)
{
    struct doubts *d = &r->doubts;
    d->ballot_count = d->asked_times = 0;
    for (uint32_t i = 0; i < r->group->view.count; i++)
        if (r->group->view.members[i] != r->group->net->self &&
            r->ops->has_copy(r->group, r->group->view.members[i]))
            d->ballots[d->ballot_count++] = (struct ballot){.node = r->group->view.members[i]};
    if (d->ballot_count == 0)
        return; /* nobody to ask */
    for (uint32_t i = 0; i < d->count && i < VOTE_MOST; i++)
        insert(d, &d->list[i].key);
    d->serial++;
    ask(r);
}

static void end_vote(struct repair *r)
{
    r->doubts.voted_count = 0;
    r->doubts.asked = now_ns(r);
}

/* --- counting --- */

/* V1: the earliest record as of which somebody voted. */
static struct stamp earliest(const struct repair *r)
{
    struct stamp at = store_last_stamp(r->store);
    for (uint32_t i = 0; i < r->doubts.ballot_count; i++)
        if (stamp_less(r->doubts.ballots[i].last, at))
            at = r->doubts.ballots[i].last;
    return at;
}

/* What voter i says: this replica comes behind the ballots. */
static const struct store_contents *vote_of(const struct doubts *d, uint32_t i, uint32_t object,
                                            const struct store_contents *here)
{
    return i < d->ballot_count ? &d->ballots[i].votes[object] : here;
}

static uint32_t votes_for(const struct doubts *d, uint32_t object,
                          const struct store_contents *here, uint64_t hash)
{
    uint32_t votes = 0;
    for (uint32_t i = 0; i <= d->ballot_count; i++)
        votes += vote_of(d, i, object, here)->hash == hash;
    return votes;
}

enum verdict { RIGHT, WRONG, MOVING, OPEN };

/* Who has what is right, as the number of a voter. */
static enum verdict count(const struct repair *r, uint32_t object,
                          const struct store_contents *here, uint32_t *right)
{
    const struct doubts *d = &r->doubts;
    struct stamp at = earliest(r);
    uint32_t most = 0;
    bool tie = false;
    for (uint32_t i = 0; i <= d->ballot_count; i++) {
        const struct store_contents *vote = vote_of(d, i, object, here);
        uint32_t node = i < d->ballot_count ? d->ballots[i].node : r->group->net->self;
        uint32_t votes = votes_for(d, object, here, vote->hash);
        if (stamp_less(at, vote->stamp))
            return MOVING; /* V1 */
        bool other = most && vote->hash != vote_of(d, *right, object, here)->hash;
        if (votes > most || (votes == most && node == r->group->view.primary))
            *right = i;
        tie = votes > most ? false : tie || (votes == most && other);
        most = votes > most ? votes : most;
    }
    if (vote_of(d, *right, object, here)->hash == here->hash && !tie)
        return RIGHT;
    if (tie && r->group->view.count < r->group->wanted)
        return OPEN; /* V2 */
    return vote_of(d, *right, object, here)->hash == here->hash ? RIGHT : WRONG;
}

static void fetched(void *ctx, enum err err)
{
    struct repair *r = ctx;
    struct doubts *d = &r->doubts;
    char name[64];
    d->fetching = false;
    for (uint32_t i = 0; i < d->wrong_count; i++) {
        const struct wrong *wrong = &d->wrongs[i];
        struct store_contents now;
        if (err || store_contents(r->store, &wrong->key, &now) != OK ||
            now.hash != wrong->there.hash) {
            open_still(r, &wrong->key, false);
            continue;
        }
        MARK(doubt_was_wrong);
        settled(d, &wrong->key);
        r->replaced++;
        r->mended_from = wrong->from;
        tell(r->group, "%s differed from the majority of replicas: it was repaired from node %u",
             object_key_print(&wrong->key, name, sizeof name), wrong->from);
        if (r->scrub && r->scrub->differs)
            r->scrub->differs(r->scrub, &wrong->key, wrong->from);
    }
    d->wrong_count = 0;
}

/* All have voted. What is wrong here is fetched, from one node at a time. */
static void decide(struct repair *r)
{
    struct doubts *d = &r->doubts;
    struct object_key keys[VOTE_MOST];
    d->wrong_count = 0;
    for (uint32_t i = 0; i < d->voted_count; i++) {
        uint32_t right = 0;
        struct store_contents here;
        enum err err = store_contents(r->store, &d->voted[i], &here);
        enum verdict verdict = err ? OPEN : count(r, i, &here, &right);
        if (verdict == RIGHT)
            settled(d, &d->voted[i]);
        else if (verdict != WRONG)
            open_still(r, &d->voted[i], verdict == MOVING);
        else if (!d->wrong_count || d->wrongs[0].from == d->ballots[right].node)
            d->wrongs[d->wrong_count++] = (struct wrong){d->voted[i], d->ballots[right].node, here,
                                                         d->ballots[right].votes[i]};
    }
    end_vote(r);
    for (uint32_t i = 0; i < d->wrong_count; i++)
        keys[i] = d->wrongs[i].key;
    d->fetching = d->wrong_count > 0;
    if (d->fetching)
        mend_begin(r, &(struct mend_job){.keys = keys,
                                         .count = d->wrong_count,
                                         .from = d->wrongs[0].from,
                                         .done = fetched,
                                         .ctx = r});
}

void doubt_answered(struct repair *r, uint32_t from, const struct message *m)
{
    struct doubts *d = &r->doubts;
    bool all = true;
    if (!d->voted_count || m->serial != d->serial || m->names.count != d->voted_count)
        return;
    for (uint32_t i = 0; i < d->ballot_count; i++) {
        struct ballot *ballot = &d->ballots[i];
        if (ballot->node == from && !ballot->came) {
            ballot->came = true;
            ballot->last = m->names.last;
            for (uint32_t k = 0; k < m->names.count; k++)
                ballot->votes[k] =
                    (struct store_contents){m->names.items[k].stamp, m->names.items[k].hash};
        }
        all = all && ballot->came;
    }
    if (all)
        decide(r);
}

/* V3 */
bool doubt_accepts(struct repair *r, const struct message_name *name, struct stamp as_of)
{
    struct doubts *d = &r->doubts;
    struct store_contents now;
    for (uint32_t i = 0; i < d->wrong_count; i++) {
        const struct wrong *wrong = &d->wrongs[i];
        if (!object_key_equal(&wrong->key, &name->key))
            continue;
        if (store_contents(r->store, &name->key, &now) != OK ||
            store_keeps_older(r->store, &name->key) || loses_history(r->store, name))
            return false;
        bool deleted = now.hash == 0 && stamp_less(as_of, store_last_stamp(r->store));
        return now.hash == wrong->here.hash && stamp_equal(now.stamp, wrong->here.stamp) &&
               stamp_equal(name->stamp, wrong->there.stamp) && !deleted;
    }
    return false;
}

/* --- time --- */

void doubt_tick(struct repair *r)
{
    struct doubts *d = &r->doubts;
    note_progress(r);
    bool due = now_ns(r) - d->asked > r->timing.retry;
    if (!may_vote(r)) {
        doubt_stop(r);
        return;
    }
    if (d->fetching || !d->count || r->mending.active || !due)
        return;
    if (!d->voted_count) {
        begin_vote(r);
    } else if (d->asked_times < 4) {
        ask(r);
    } else { /* V2 */
        for (uint32_t i = 0; i < d->voted_count; i++)
            open_still(r, &d->voted[i], false);
        end_vote(r);
    }
}

void doubt_stop(struct repair *r)
{
    r->doubts.count = r->doubts.voted_count = 0;
}
