/* SPDX-License-Identifier: MIT
 *
 * guard.c: see guard.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/guard_private.h"
#include "core/membership/away.h"
#include "core/replica/group.h"
#include "core/store/own.h"

#define AHEAD_TICKS    2u  /* the watch of the registry may lag */
#define RESTART_TICKS  10u /* another replica may yet correct the registry */
#define POLL_TICKS     5u
#define OUTVOTED_POLLS 3u /* after a power cut the others catch up sooner */
#define WIPED_TICKS    5u /* the others usually answer sooner */
#define SLOWLY_NS      UINT64_C(10000000000)

static uint64_t now_ns(const struct guard *guard)
{
    return guard->options.env->ops->mono_ns(guard->options.env);
}

void guard_pause(struct guard *guard, uint64_t ns)
{
    INVARIANT(guard->state != GUARD_IDLE);
    guard->state = GUARD_IDLE;
    guard->next_ns = now_ns(guard) + ns;
}

static void set_trouble(const struct guard *guard, const char *before, const char *word,
                        const char *after)
{
    char sentence[640];
    snprintf(sentence, sizeof sentence, "%s%.400s%s", before, word, after);
    guard->options.ops->trouble(guard->options.ctx, sentence);
}

static void end_trouble(const struct guard *guard)
{
    guard->options.ops->trouble(guard->options.ctx, "");
}

/* GU1. A gossip replica asks when it is frozen: its records change no file any more. */
static bool is_unchanged(const struct guard *guard, const struct guard_facts *facts)
{
    if (guard->concern == CONCERN_DIVERGED) /* it may have no replica manager */
        return !guard->outdated && stamp_equal(guard->last, store_last_stamp(guard->store));
    return !guard->outdated && facts->state == REPLICA_OPEN &&
           (contract_is_lazy(facts->contract) ||
            stamp_equal(guard->last, store_last_stamp(facts->store)));
}

/* --- preserving --- */

static void preserve(struct guard *guard, const struct guard_facts *facts)
{
    struct store_status status;
    INVARIANT(guard->state == GUARD_IDLE && is_unchanged(guard, facts));
    store_status(guard->store, &status);
    guard->permits = MUTANT(overwritten_unpreserved);
    if (status.checkpointing || status.pending_bytes || guard->permits)
        return; /* the replica manager asks again */
    MARK(replica_preserved);
    guard->state = GUARD_PRESERVING;
    guard->checkpoints = status.checkpoints;
    guard->options.ops->preserve(guard->options.ctx, guard->concern == CONCERN_WITNESS
                                                         ? PRESERVE_WITNESS
                                                         : PRESERVE_CHANGES);
}

bool guard_copy_is_current(struct guard *guard)
{
    struct guard_facts facts = guard_recall(guard);
    struct store_status status = {.checkpointing = true};
    INVARIANT(guard->state == GUARD_PRESERVING);
    if (is_unchanged(guard, &facts))
        store_status(guard->store, &status);
    return !status.checkpointing && status.checkpoints == guard->checkpoints;
}

void guard_preserved(struct guard *guard, enum err err, const char *why)
{
    INVARIANT(guard->state == GUARD_PRESERVING);
    guard->permits = err == OK;
    if (err == OK && guard->concern == CONCERN_DIVERGED)
        guard->preserved = guard->last;
    guard_pause(guard, err == OK || err == ERR_AGAIN ? GUARD_AGAIN_NS : SLOWLY_NS);
    if (err == OK)
        end_trouble(guard);
    else if (err != ERR_AGAIN)
        set_trouble(guard,
                    "the replica is not repaired until its former state is in quarantine: ", why,
                    "");
}

/* --- the verdict --- */

/* PBFT believes no single replica, so the others cannot take back from it what they have lost. */
static void note_outvoted(struct guard *guard, bool outvoted)
{
    if (!outvoted && guard->outvoted_polls >= OUTVOTED_POLLS)
        end_trouble(guard);
    guard->outvoted_polls = outvoted ? guard->outvoted_polls + 1 : 0;
    if (guard->outvoted_polls == OUTVOTED_POLLS)
        set_trouble(guard, "the replica on ", guard->options.node_name,
                    " has changes that most others have lost; stop that node, and copy the files "
                    "out with pactfs salvage");
}

static enum succession_verdict judge(struct guard *guard, const struct guard_facts *facts)
{
    const struct succession *s = guard->succession;
    bool removal = guard->concern == CONCERN_REMOVAL;
    INVARIANT(s->own == guard->options.lineage && s->self == facts->self);
    if (guard->outdated || facts->stopping ||
        (guard->concern == CONCERN_OVERWRITE && !is_unchanged(guard, facts)))
        return SUCCESSION_WAIT;
    if (guard->concern == CONCERN_OUTVOTED) {
        note_outvoted(guard, succession_is_outvoted(s));
        return SUCCESSION_WAIT;
    }
    if (guard->concern == CONCERN_AHEAD)
        return lineage_is_ahead(s->own, &s->view) ? succession_ahead(s, &guard->next)
                                                  : SUCCESSION_WAIT;
    if (removal && facts->contents == CONTENTS_UNKNOWN)
        return SUCCESSION_PRESERVE;
    /* A gossip replica is closed only when it has sent all its changes. */
    if (removal && (facts->contents == CONTENTS_PARTIAL || contract_is_lazy(facts->contract)))
        return s->count ? SUCCESSION_REDUNDANT : SUCCESSION_WAIT;
    return has_views(facts) ? succession_superseded(s, &guard->next) : succession_without_views(s);
}

static void conclude(struct guard *guard)
{
    INVARIANT(guard->state == GUARD_ASKING && !guard->waits);
    struct guard_facts facts = guard_recall(guard);
    if (facts.state == REPLICA_OPEN)
        lineage_read_ancestry(guard->options.lineage, facts.store);
    guard->succession->fenced = guard->face.fenced != FENCE_NONE || guard->face.standing.outdated;
    enum succession_verdict verdict = judge(guard, &facts);
    bool registered = guard->succession->view.number == facts.view->number; /* GU3 */
    bool due = now_ns(guard) - guard->wanted_ns > guard->options.keep_ns;
    free(guard->succession);
    guard->succession = NULL;
    guard_pause(guard, guard->concern == CONCERN_REMOVAL ? SLOWLY_NS : GUARD_AGAIN_NS);
    if (verdict == SUCCESSION_NEW_VIEW && registered)
        guard_correct(guard, &facts,
                      guard->concern == CONCERN_AHEAD ? CORRECTION_LOST_VIEW : CORRECTION_TAKEOVER);
    else if (guard->concern == CONCERN_OVERWRITE && verdict == SUCCESSION_PRESERVE)
        preserve(guard, &facts);
    else if (guard->concern == CONCERN_OVERWRITE)
        guard->permits = verdict == SUCCESSION_REDUNDANT;
    else if (due && verdict == SUCCESSION_REDUNDANT)
        guard->fate = REPLICA_REDUNDANT;
    else if (due && verdict == SUCCESSION_PRESERVE)
        guard->fate = REPLICA_SUPERSEDED;
    INVARIANT(!guard->permits || guard->concern == CONCERN_OVERWRITE); /* GU1 */
    if (guard->permits) /* an earlier failure to preserve it no longer matters */
        end_trouble(guard);
}

/* --- asking --- */

struct bytes guard_answer(struct guard *guard, uint8_t out[LINEAGE_BYTES])
{
    struct guard_facts facts = guard_recall(guard);
    if (facts.state != REPLICA_OPEN ||
        replica_contents(facts.manager, facts.store) != CONTENTS_WHOLE)
        return (struct bytes){NULL, 0};
    lineage_read_ancestry(guard->options.lineage, facts.store);
    return lineage_encode(guard->options.lineage, out);
}

void guard_answered(struct guard_question *question, struct bytes lineage)
{
    struct guard *guard = question->guard;
    INVARIANT(guard->state == GUARD_ASKING && guard->waits);
    if (lineage.data) {
        INVARIANT(question->node != guard->succession->self);
        struct succession_peer *peer = &guard->succession->peers[guard->succession->count++];
        peer->node = question->node;
        lineage_decode(lineage, &peer->lineage);
    }
    if (--guard->waits == 0)
        conclude(guard);
}

static void ask_replica(struct guard *guard, uint32_t node)
{
    const struct succession *s = guard->succession;
    if (node == s->self)
        return;
    INVARIANT(guard->waits < 2 * GROUP_MAX);
    struct guard_question *question = &guard->questions[guard->waits];
    *question = (struct guard_question){guard, node, view_has(&s->view, node)};
    guard->waits += guard->options.ops->ask(guard->options.ctx, question);
}

static void ask_replicas(struct env_timer *timer)
{
    struct guard *guard = OWNER(timer, struct guard, timer);
    struct guard_facts facts = guard_recall(guard);
    struct rm_status status = {.view = *facts.view};
    INVARIANT(guard->state == GUARD_ASKING && !guard->succession);
    struct succession *s = guard->succession = zalloc(sizeof *s);
    if (guard->concern == CONCERN_OVERWRITE && facts.state == REPLICA_OPEN)
        rm_status(facts.manager, &status);
    guard->view_revision = facts.view_revision;
    s->unsynced = !stamp_equal(status.durable, status.last);
    s->self = facts.self;
    s->own = guard->options.lineage;
    s->view = status.view;
    s->writable = contract_traits(facts.contract)->quorum || s->view.count >= facts.contract->least;
    for (uint32_t i = 0; i < s->view.count && !facts.stopping; i++)
        ask_replica(guard, s->view.members[i]);
    for (uint32_t i = 0; i < facts.record->replica_count && !facts.stopping; i++)
        if (!view_has(&s->view, facts.record->replicas[i]))
            ask_replica(guard, facts.record->replicas[i]);
    if (guard->waits == 0)
        conclude(guard);
}

static bool may_begin(const struct guard *guard)
{
    return !guard_busy(guard) && now_ns(guard) >= guard->next_ns;
}

static void begin(struct guard *guard, const struct guard_facts *facts, enum concern concern)
{
    if (!may_begin(guard))
        return;
    const bool overwrites = concern == CONCERN_OVERWRITE || concern == CONCERN_WITNESS;
    INVARIANT(!overwrites || facts->state == REPLICA_OPEN); /* GU1 */
    guard->concern = concern;
    INVARIANT(concern != CONCERN_REMOVAL || !view_has(facts->view, facts->self)); /* GU2 */
    guard->outdated = guard->permits = false;
    guard->store = facts->store;
    if (overwrites)
        guard->last = store_last_stamp(facts->store);
    /* GU4; and with gossip, no state transfer over a whole store is routine. */
    if (concern == CONCERN_WITNESS || (overwrites && contract_is_lazy(facts->contract))) {
        preserve(guard, facts);
        return;
    }
    guard->state = GUARD_ASKING;
    guard->options.env->ops->timer_start(guard->options.env, &guard->timer, 0);
}

bool guard_may_overwrite(struct guard *guard, enum concern concern)
{
    struct guard_facts facts = guard_look(guard);
    if (guard->permits && guard->concern == concern && is_unchanged(guard, &facts))
        return true;
    if (facts.state == REPLICA_OPEN)
        begin(guard, &facts, concern);
    return false;
}

/* The store notes which state was preserved, so that a restart makes no second copy. */
bool guard_preserves(struct guard *guard, struct store *store, struct stamp copied)
{
    const struct guard_facts facts = guard_recall(guard);
    const struct stamp last = store_last_stamp(store);
    uint8_t mark[sizeof last.time] = {0};
    struct cursor cursor = cursor_over(mark, sizeof mark);
    struct bytes noted;
    put_u64(&cursor, last.time);
    if (store_get_own(store, OWN_GUARD_PRESERVED, &noted) == OK && noted.len == sizeof mark &&
        memcmp(noted.data, mark, sizeof mark) == 0)
        return true;
    const bool redundant =
        copied.time && !stamp_less(copied, lineage_contents(guard->options.lineage));
    const bool preserved = guard->preserved.time && stamp_equal(guard->preserved, last);
    if (redundant || preserved) {
        (void)store_set_own(store, OWN_GUARD_PRESERVED, (struct bytes){mark, sizeof mark});
        return true;
    }
    if (may_begin(guard)) {
        guard->concern = CONCERN_DIVERGED;
        guard->outdated = false;
        guard->store = store;
        guard->last = last;
        preserve(guard, &facts);
    }
    return false;
}

/* --- watching the registry --- */

/* True: the replica knows a view that the registry lacks. */
static bool watch_view(struct guard *guard, const struct guard_facts *facts)
{
    struct rm_status status = {.leads = false};
    bool votes = contract_traits(facts->contract)->quorum;
    if (facts->state == REPLICA_OPEN)
        rm_status(facts->manager, &status);
    INVARIANT(facts->knows_views && facts->revision); /* GU3 */
    bool ahead = !votes && lineage_is_ahead(guard->options.lineage, facts->view);
    bool heard_more = status.view.number > facts->view->number ||
                      (status.view.number == facts->view->number && !votes &&
                       status.view.primary != facts->view->primary); /* of another branch */
    guard->ahead_ticks = ahead || heard_more ? guard->ahead_ticks + 1 : 0;
    if (guard->ahead_ticks < AHEAD_TICKS || !may_begin(guard))
        return ahead;
    if (ahead) {
        begin(guard, facts, CONCERN_AHEAD);
    } else if (votes && status.writes && status.view.lapse >= facts->view->lapse) {
        guard->next = status.view; /* an election needs no judge */
        guard->view_revision = facts->view_revision;
        guard_correct(guard, facts, CORRECTION_LOST_VIEW);
    } else if (!votes && guard->ahead_ticks % RESTART_TICKS == 0) {
        /* It forgets the view, of which it was no member. */
        guard->options.ops->restart(guard->options.ctx);
    }
    return ahead;
}

/* BA7 of core/replica/pbft/private.h */
static void watch_byzantine(struct guard *guard, const struct guard_facts *facts)
{
    struct rm_status status;
    rm_status(facts->manager, &status);
    bool wiped = status.role == RM_WIPED;
    if (!wiped && guard->wiped_ticks >= WIPED_TICKS)
        end_trouble(guard);
    guard->wiped_ticks = wiped ? guard->wiped_ticks + 1 : 0;
    if (guard->wiped_ticks == WIPED_TICKS)
        set_trouble(guard, "the replica on ", guard->options.node_name,
                    " was wiped, and too few others have the data; start them, or copy the files "
                    "out of a remaining one with pactfs salvage");
    if (++guard->poll_ticks % POLL_TICKS == 0 &&
        replica_contents(facts->manager, facts->store) == CONTENTS_WHOLE)
        begin(guard, facts, CONCERN_OUTVOTED);
}

static bool is_replaced(const struct guard_facts *facts)
{
    return facts->state == REPLICA_CLOSED && !replica_is_assigned(facts, facts->self) &&
           facts->view->number && !view_has(facts->view, facts->self);
}

static enum replica_fate watch(struct guard *guard, const struct guard_facts *facts,
                               enum replica_fate fate)
{
    if (facts->gone && facts->record->deleted)
        return REPLICA_PURGED;
    if (facts->gone) {
        if (fate == REPLICA_STAYS && !guard_busy(guard))
            guard_look_up(guard, facts);
        return fate == REPLICA_REDUNDANT ? REPLICA_STAYS : fate;
    }
    if (!facts->revision || !facts->sound || facts->record->deleted || view_is_away(facts->view) ||
        (has_views(facts) && watch_view(guard, facts)) || !is_replaced(facts))
        return REPLICA_STAYS;
    if (fate == REPLICA_REDUNDANT || fate == REPLICA_SUPERSEDED)
        return fate;
    begin(guard, facts, CONCERN_REMOVAL);
    return REPLICA_STAYS;
}

enum replica_fate guard_tick(struct guard *guard)
{
    struct guard_facts facts = guard_recall(guard);
    enum replica_fate fate = guard->fate;
    bool wanted = replica_is_wanted(&facts);
    guard->fate = REPLICA_STAYS; /* GU2: evidence does not keep */
    if (wanted)
        guard->wanted_ns = now_ns(guard);
    guard_note_progress(guard, &facts);
    if (is_byzantine(&facts) && facts.state == REPLICA_OPEN)
        watch_byzantine(guard, &facts);
    fate = facts.knows_views ? watch(guard, &facts, fate) : REPLICA_STAYS;
    INVARIANT(fate != REPLICA_PURGED || facts.gone); /* GU2 */
    INVARIANT(fate != REPLICA_REDUNDANT || is_replaced(&facts));
    if (facts.state != REPLICA_CLOSED || wanted || guard_busy(guard))
        return REPLICA_STAYS;
    if (fate != REPLICA_STAYS)
        guard_keep_progress(guard, 0);
    return fate;
}

/* --- beginning and end --- */

struct guard *guard_new(const struct guard_options *options)
{
    struct guard *guard = zalloc(sizeof *guard);
    INVARIANT(options->incarnation && options->lineage);
    guard->options = *options;
    guard->timer.fire = ask_replicas;
    guard->wanted_ns = now_ns(guard);
    guard_home_begin(guard);
    return guard;
}

void guard_reset(struct guard *guard)
{
    guard->outdated = true;
    guard->next_ns = guard->outvoted_polls = guard->wiped_ticks = 0;
    guard->fate = REPLICA_STAYS;
}

bool guard_busy(const struct guard *guard)
{
    return guard->state != GUARD_IDLE;
}

void guard_free(struct guard *guard)
{
    guard->options.env->ops->timer_stop(guard->options.env, &guard->timer);
    guard->options.registry->ops->forget(guard->options.registry, guard);
    guard_home_end(guard);
    free(guard->succession);
    free(guard);
}
