/* SPDX-License-Identifier: MIT
 *
 * comparison.c: see comparison.h.
 */
#include "core/replica/gossip/comparison.h"

#include <stdlib.h>

#include "core/contract/duration.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/omitted.h"

#define FIRST_NS        (DURATION_H / 12) /* after a start, and after a run that did not end */
#define EVERY_NS        DURATION_H
#define REST_FACTOR     100u /* times as long as a run took */
#define SILENCE         3u   /* times `failover` */
#define PATIENCE        30u  /* likewise: for a peer to catch up */
#define GENTLE_UNDO_MAX 256u /* updates, for a regular run */

enum says { SAYS_ASK, SAYS_WAITS, SAYS_PINNED, SAYS_ENDED };

struct outcome {
    enum says stage;
    enum err err; /* ENDED. BUSY: too much would have to be undone */
    struct tree_sum sum;
    bool exact;
};

/* This replica's digest for one run. */
struct task {
    uint64_t run, asked_ns;
    uint32_t initiator;
    bool gentle;
    struct outcome outcome;
    struct tree_digest *digest;
    struct past clock;
    struct stamp room[PAST_MOST];
};

struct answer {
    uint32_t node;
    uint64_t heard_ns;
    struct outcome outcome;
};

struct comparison {
    struct lazy *l;
    struct task *tasks[GROUP_MAX + 1]; /* one for each initiator; the first is this replica's */
    uint64_t requested, next_ns;
    struct rm_scrub *scrub;
    void (*scrub_done)(struct rm_scrub *scrub); /* the caller's */
    bool verified;                              /* the scrub waits for a run */

    enum purpose { FOR_NOTHING, FOR_ROUTINE, FOR_SCRUB, FOR_REQUEST } purpose;
    uint64_t began_ns, asked_ns;
    struct answer answers[GROUP_MAX + 1]; /* the first is this replica's */
    uint32_t count;
};

/* --- digests --- */

static void end_task(struct task *task, enum err err)
{
    task->outcome.stage = SAYS_ENDED;
    task->outcome.err = err;
    if (task->digest)
        tree_digest_stop(task->digest);
}

static void pin(struct lazy *l, void *ctx, enum err err)
{
    struct task *task = ctx;
    if (err != OK) {
        end_task(task, err);
        return;
    }
    task->outcome.stage = SAYS_PINNED;
    task->outcome.exact = past_covers(&task->clock, journal_past(l->journal));
    task->digest = tree_digest_new(l->env, l->store, store_last_stamp(l->store));
    tree_digest_start(task->digest);
}

/* Undoing a later update takes back neither the order that it has committed, nor a verdict. */
static bool may_undo(const struct lazy *l, const struct task *task)
{
    uint32_t later = journal_lacks(l->journal, &task->clock, 0);
    if (!past_covers(&task->clock, &journal_omitted(l->journal)->clock))
        return false;
    return !later || (!l->orderer && (!task->gentle || later <= GENTLE_UNDO_MAX) &&
                      !causal_cut_is_reordered(l, &task->clock));
}

static void start_task(struct lazy *l, struct task *task)
{
    if (!causal_cut_may_start(l) || task->clock.floor > journal_time(l->journal) ||
        !past_covers(journal_past(l->journal), &task->clock))
        return;
    if (may_undo(l, task))
        causal_cut_start(l, &task->clock, pin, task);
    else
        end_task(task, ERR_BUSY);
}

static bool is_in_use(const struct lazy *l, const struct task *task)
{
    return tree_digest_busy(task->digest) || (l->cutting.busy && l->cut.ctx == task);
}

static void advance_task(struct lazy *l, struct task *task)
{
    struct outcome *outcome = &task->outcome;
    bool forsaken = now_ns(l) - task->asked_ns > SILENCE * l->timing.failover;
    if (outcome->stage != SAYS_ENDED && (forsaken || l->group.stopping || l->broken))
        end_task(task, ERR_TIMEOUT);
    if (outcome->stage == SAYS_WAITS)
        start_task(l, task);
    enum err err = task->digest ? tree_digest_result(task->digest, &outcome->sum) : ERR_NEED;
    if (outcome->stage == SAYS_PINNED && err != ERR_NEED)
        end_task(task, err);
    if (outcome->stage == SAYS_ENDED && !is_in_use(l, task)) {
        tree_digest_free(task->digest, false);
        task->digest = NULL;
    }
}

/* NULL: the initiator's last task has not ended yet, or there are too many. */
static struct task *task_for(struct comparison *c, uint32_t initiator, uint64_t run)
{
    uint32_t at = initiator != c->l->group.net->self;
    while (at <= GROUP_MAX && c->tasks[at] && c->tasks[at]->initiator != initiator &&
           neighbour_find(c->l, c->tasks[at]->initiator))
        at++;
    if (at > GROUP_MAX)
        return NULL;
    struct task *task = c->tasks[at] ? c->tasks[at] : (c->tasks[at] = zalloc(sizeof *task));
    if (task->run == run && task->initiator == initiator)
        return task;
    if (is_in_use(c->l, task))
        return NULL;
    tree_digest_free(task->digest, false);
    *task = (struct task){.run = run, .initiator = initiator, .outcome.stage = SAYS_WAITS};
    task->clock.last = task->room;
    return task;
}

/* --- messages --- */

static void answer(struct comparison *c, uint32_t from, const struct message *question)
{
    struct message m = message_new(&c->l->group, MESSAGE_COMPARES);
    struct cursor cursor = cursor_over(question->body.data, question->body.len);
    arena_reset(&c->l->told);
    struct past clock = get_past(&cursor, &c->l->told);
    struct task *task = cursor.bad ? NULL : task_for(c, from, question->compares.run);
    if (!task)
        return;
    past_copy(&task->clock, &clock);
    task->gentle = question->compares.gentle;
    task->asked_ns = now_ns(c->l);
    advance_task(c->l, task);
    m.compares.run = task->run;
    m.compares.stage = task->outcome.stage;
    m.err = task->outcome.err;
    m.compares.hash = task->outcome.sum.hash;
    m.compares.exact = task->outcome.exact;
    send_message(&c->l->group, from, &m);
}

void comparison_hear(struct comparison *c, uint32_t from, const struct message *m)
{
    if (m->compares.stage == SAYS_ASK && neighbour_find(c->l, from))
        answer(c, from, m);
    if (m->compares.stage == SAYS_ASK || m->compares.stage > SAYS_ENDED || !c->purpose ||
        m->compares.run != c->tasks[0]->run)
        return;
    for (uint32_t i = 1; i < c->count; i++) {
        struct answer *a = &c->answers[i];
        if (a->node != from || a->outcome.stage == SAYS_ENDED)
            continue;
        a->heard_ns = now_ns(c->l);
        a->outcome = (struct outcome){
            (enum says)m->compares.stage, m->err, {.hash = m->compares.hash}, m->compares.exact};
    }
}

static void ask(struct comparison *c, uint32_t node)
{
    const struct task *own = c->tasks[0];
    struct message m = message_new(&c->l->group, MESSAGE_COMPARES);
    size_t room = PAST_BYTES(own->clock.count);
    arena_reset(&c->l->told);
    struct cursor cursor = cursor_over(arena_alloc(&c->l->told, room), room);
    m.body = (struct bytes){cursor.at, room};
    put_past(&cursor, &own->clock);
    m.compares.run = own->run;
    m.compares.stage = SAYS_ASK;
    m.compares.gentle = own->gentle;
    send_message(&c->l->group, node, &m);
    gossip_tell(c->l, node, false); /* it asks for what it lacks, however updates propagate */
}

/* --- the verdict --- */

static bool counts(const struct answer *a)
{
    return a->outcome.err == OK && a->outcome.exact;
}

/* CP2, CP3. NULL: it cannot be said. */
static const struct answer *find_right(const struct comparison *c)
{
    const struct answer *best = NULL;
    uint32_t largest = 0, given = 0;
    for (const struct answer *a = c->answers; a < c->answers + c->count; a++) {
        uint32_t alike = 0;
        for (const struct answer *b = c->answers; b < c->answers + c->count; b++)
            alike += counts(a) && counts(b) && a->outcome.sum.hash == b->outcome.sum.hash;
        given += counts(a);
        if (alike > largest || (best && alike == largest && a->node < best->node)) {
            best = a;
            largest = alike;
        }
    }
    return given == c->count || 2 * largest > c->count ? best : NULL;
}

/* *donor: this replica is wrong, and that one right; 0: none. */
static enum err judge(const struct comparison *c, uint32_t *donor)
{
    const struct outcome *own = &c->answers[0].outcome;
    const struct answer *right = find_right(c);
    enum err err = own->err;
    bool wrong = right && counts(&c->answers[0]) && right->outcome.sum.hash != own->sum.hash;
    *donor = wrong ? right->node : 0;
    for (uint32_t i = 1; own->err == OK && i < c->count; i++) {
        const struct answer *a = &c->answers[i];
        bool differs = a->outcome.err == OK && a->outcome.sum.hash != own->sum.hash;
        if (differs)
            tell(&c->l->group, "with the same updates, node %u has other files than this replica",
                 a->node);
        if (err == OK)
            err = differs && !(right && counts(a)) ? ERR_BUSY : a->outcome.err;
    }
    return wrong ? OK : err;
}

static void end_scrub(struct comparison *c, enum err err, uint32_t donor)
{
    struct rm_scrub *scrub = c->scrub;
    INVARIANT(scrub != NULL);
    c->scrub = NULL;
    c->verified = false;
    scrub->done = c->scrub_done;
    scrub->compared = err == OK;
    scrub->compare_err = err;
    scrub->replaced = donor != 0;
    scrub->from = donor;
    if (donor && scrub->problem)
        scrub->problem(scrub, "", 0,
                       "its files differed from the other replicas' despite the same updates; it "
                       "sends the files that differ, and is rebuilt");
    scrub_finish(c->l->store, scrub);
}

static void end_run(struct comparison *c)
{
    uint64_t now = now_ns(c->l), rest = REST_FACTOR * (now - c->began_ns);
    enum purpose purpose = c->purpose;
    uint32_t donor = 0;
    enum err err = judge(c, &donor);
    c->purpose = FOR_NOTHING;
    if (purpose == FOR_REQUEST)
        return;
    c->next_ns = now + (err != OK ? FIRST_NS : rest > EVERY_NS ? rest : EVERY_NS);
    if (donor)
        rebuild_from(c->l, donor);
    if (purpose == FOR_SCRUB)
        end_scrub(c, err, donor);
}

/* --- a run --- */

static void begin_run(struct comparison *c, enum purpose purpose)
{
    struct lazy *l = c->l;
    uint64_t run = purpose == FOR_REQUEST ? c->requested : l->env->ops->random(l->env) | 1;
    struct task *own = task_for(c, l->group.net->self, run);
    if (!own)
        return;
    c->requested = purpose == FOR_REQUEST ? 0 : c->requested;
    c->purpose = purpose;
    c->began_ns = own->asked_ns = now_ns(l);
    c->asked_ns = 0;
    c->count = l->neighbour_count + 1;
    for (uint32_t i = 0; i < c->count; i++)
        c->answers[i] = (struct answer){.node = i ? l->neighbours[i - 1].node : own->initiator,
                                        .heard_ns = c->began_ns,
                                        .outcome.stage = SAYS_WAITS};
    own->gentle = purpose == FOR_ROUTINE;
    past_copy(&own->clock, journal_past(l->journal));
    pin(l, own, OK);
}

static void advance_run(struct comparison *c)
{
    uint64_t now = now_ns(c->l), failover = c->l->timing.failover;
    bool asks = now - c->asked_ns >= c->l->timing.heartbeat / 2;
    c->tasks[0]->asked_ns = now;
    c->answers[0].outcome = c->tasks[0]->outcome;
    c->asked_ns = asks ? now : c->asked_ns;
    bool ended = c->answers[0].outcome.stage == SAYS_ENDED;
    for (struct answer *a = c->answers + 1; a < c->answers + c->count; a++) {
        bool late = a->outcome.stage == SAYS_WAITS && now - c->began_ns > PATIENCE * failover;
        if (a->outcome.stage != SAYS_ENDED && (late || now - a->heard_ns > SILENCE * failover))
            a->outcome = (struct outcome){.stage = SAYS_ENDED, .err = ERR_TIMEOUT};
        if (a->outcome.stage != SAYS_ENDED && asks)
            ask(c, a->node);
        ended &= a->outcome.stage == SAYS_ENDED;
    }
    if (ended)
        end_run(c);
}

static void choose_run(struct comparison *c)
{
    const struct lazy *l = c->l;
    bool possible = l->neighbour_count && !l->leaves;
    if (c->verified && (!possible || !l->serves || rebuild_isolates(l)))
        end_scrub(c, possible ? ERR_BUSY : ERR_NOTSUP, 0);
    if (!causal_cut_may_start(l))
        return;
    if (c->requested)
        begin_run(c, FOR_REQUEST);
    else if (c->verified)
        begin_run(c, FOR_SCRUB);
    else if (possible && now_ns(l) >= c->next_ns)
        begin_run(c, FOR_ROUTINE);
}

void comparison_tick(struct comparison *c)
{
    for (uint32_t i = 0; i <= GROUP_MAX; i++)
        if (c->tasks[i])
            advance_task(c->l, c->tasks[i]);
    if (!c->purpose)
        choose_run(c);
    if (c->purpose)
        advance_run(c);
}

bool comparison_holds_back(const struct comparison *c)
{
    for (uint32_t i = 1; c->purpose && i < c->count; i++)
        if (c->answers[i].outcome.stage == SAYS_WAITS)
            return true;
    return false;
}

/* --- on request --- */

static void verified(struct rm_scrub *scrub)
{
    struct comparison *c = scrub->ctx;
    c->verified = true;
}

/* A scrub that fails before it is compared ends without `then`. */
static void scrub_done(struct rm_scrub *scrub)
{
    struct comparison *c = scrub->ctx;
    c->scrub = NULL;
    scrub->done = c->scrub_done;
    scrub->done(scrub);
}

void comparison_scrub(struct comparison *c, struct rm_scrub *scrub)
{
    c->scrub = scrub;
    c->scrub_done = scrub->done;
    scrub->done = scrub_done;
    scrub->then = verified;
    scrub->ctx = c;
    scrub_verify(c->l->store, scrub);
}

void comparison_request(struct comparison *c, uint64_t run)
{
    c->requested = run;
}

enum err comparison_digest(const struct comparison *c, uint64_t run, struct tree_sum *out)
{
    for (uint32_t i = 0; i <= GROUP_MAX; i++) {
        const struct task *task = c->tasks[i];
        if (!task || task->run != run)
            continue;
        *out = task->outcome.sum;
        return task->outcome.stage == SAYS_ENDED ? task->outcome.err : ERR_NEED;
    }
    return ERR_NOENT;
}

/* --- beginning and end --- */

struct comparison *comparison_new(struct lazy *l)
{
    struct comparison *c = zalloc(sizeof *c);
    c->l = l;
    c->next_ns = now_ns(l) + FIRST_NS;
    return c;
}

bool comparison_busy(const struct comparison *c)
{
    for (uint32_t i = 0; i <= GROUP_MAX; i++)
        if (c->tasks[i] && tree_digest_busy(c->tasks[i]->digest))
            return true;
    return false;
}

void comparison_free(struct comparison *c, bool abandoned)
{
    if (c->scrub) { /* it outlives the replica manager */
        c->scrub->done = c->scrub_done;
        c->scrub->then = NULL;
    }
    if (c->verified && !abandoned)
        end_scrub(c, ERR_BUSY, 0);
    for (uint32_t i = 0; i <= GROUP_MAX; i++) {
        if (c->tasks[i])
            tree_digest_free(c->tasks[i]->digest, abandoned);
        free(c->tasks[i]);
    }
    free(c);
}
