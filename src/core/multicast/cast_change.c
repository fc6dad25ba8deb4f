/* SPDX-License-Identifier: MIT
 *
 * cast_change.c: from one view to the next. Any member may lead a change; of several that do, the
 * registry takes one. In `change.phase` of that member:
 *
 *   ASKS      does the registry answer it at all? Else others had better lead
 *   SHUTS     all members stop delivering, and say what they have
 *   FILLS     the greatest that anybody has is the cut; it gets what it lacks of that
 *   CUTS      and gives the others what they lack
 *   PROPOSED  the next view: those who have all, and who wants to join
 *
 * Law
 *   CC1  A member that is shut stays so until there is another view. So a change that was given up,
 *        or of which nobody knows what became, does no harm; another one follows.
 *   CC2  A cut has whatever any member of the next view has delivered: each of them was shut before
 *        it said what it has, and says that it has all of the cut only if it has no more.
 *   CC3  A member of the next view has all of the cut when the view is proposed. So whoever learns
 *        of it needs nobody to end the last one.
 *   CC4  A process that joins under the number of a member tells that the member is dead.
 *   CC5  A view without a past begins only when a process has joined under the number of each
 *        member.
 *   CC6  Who joins names the view that it knows; only the current one counts. So a process that was
 *        a member, and is none any more, is not let in again by what it said before.
 */
#include "core/multicast/cast_private.h"

uint32_t member_find(const struct cast_view *view, uint32_t node)
{
    for (uint32_t i = 0; i < view->count; i++)
        if (view->members[i].node == node)
            return i;
    return NOBODY;
}

static bool is_in(const struct cast_view *view, const struct cast_member *member)
{
    uint32_t i = member_find(view, member->node);
    return i != NOBODY && (view->members[i].life == member->life || MUTANT(cast_life_ignored));
}

static const struct timing *timing_in(const struct cast *c)
{
    return &c->options.timing;
}

static void shut(struct cast *c)
{
    if (!c->shut)
        c->shut_at = c->now;
    c->shut = true;
}

/* --- who is there --- */

/* Does a slow link explain why it has kept this member waiting since then? */
static bool is_excused(const struct cast *c, const struct peer *peer, uint64_t since)
{
    return peer->delayed && c->now - peer->delayed <= timing_in(c)->suspect &&
           c->now - since <= CAST_DELAY_FACTOR * timing_in(c)->suspect;
}

/* It has to go, whatever it says. */
static bool must_leave(const struct cast *c, uint32_t i)
{
    const struct peer *peer = &c->peers[i];
    bool stuck = peer->behind && c->now - peer->behind > timing_in(c)->suspect &&
                 !is_excused(c, peer, peer->behind);
    return i != c->self && (peer->gone || stuck);
}

static bool is_suspected(const struct cast *c, uint32_t i)
{
    return must_leave(c, i) || (i != c->self && c->now - c->peers[i].heard > timing_in(c)->suspect);
}

static bool is_fresh(const struct cast *c, const struct candidate *one)
{
    return c->now - one->heard <= 3 * timing_in(c)->retry && !is_in(&c->view, &one->member);
}

static const struct candidate *candidate_of(const struct cast *c, uint32_t node)
{
    for (uint32_t i = 0; i < c->candidate_count; i++)
        if (c->candidates[i].member.node == node && is_fresh(c, &c->candidates[i]))
            return &c->candidates[i];
    return NULL;
}

static void note_candidate(struct cast *c, const struct cast_member *member)
{
    struct candidate *to = NULL;
    for (uint32_t i = 0; i < c->candidate_count; i++)
        if (c->candidates[i].member.node == member->node)
            to = &c->candidates[i];
    for (uint32_t i = 0; i < c->candidate_count && !to; i++)
        if (!is_fresh(c, &c->candidates[i]))
            to = &c->candidates[i];
    if (!to && c->candidate_count < GROUP_MAX)
        to = &c->candidates[c->candidate_count++];
    if (to && (to->member.node != member->node || to->member.life <= member->life))
        *to = (struct candidate){*member, c->now};
}

/* CC4, CC6 */
void change_join(struct cast *c, uint32_t node, const struct speech *m)
{
    uint32_t i = c->member ? member_find(&c->view, node) : NOBODY;
    bool late = m->view != c->view.number;
    if (late || node == c->options.self.node || (i != NOBODY && m->life <= c->view.members[i].life))
        return;
    if (i != NOBODY)
        c->peers[i].gone = true;
    note_candidate(c, &(struct cast_member){node, m->life});
    change_tick(c);
}

/* --- the next view --- */

static void add_member(struct cast_view *view, const struct cast_member *member, uint64_t said)
{
    uint32_t at = view->count;
    if (view->count == GROUP_MAX || member_find(view, member->node) != NOBODY)
        return;
    for (; at > 0 && view->members[at - 1].node > member->node; at--) {
        view->members[at] = view->members[at - 1];
        view->said[at] = view->said[at - 1];
    }
    view->members[at] = *member;
    view->said[at] = said;
    view->count++;
}

static void add_candidates(const struct cast *c, struct cast_view *view)
{
    for (uint32_t i = 0; i < c->candidate_count; i++)
        if (is_fresh(c, &c->candidates[i]))
            add_member(view, &c->candidates[i].member, 0);
}

static void propose(struct cast *c)
{
    cast_act(c, &(struct cast_action){.kind = CAST_PROPOSE, .view = &c->change.next});
}

/* Of the messages of one member, those that count until the end of this view. */
static uint64_t said_by(const struct cast *c, uint32_t origin)
{
    uint64_t most = c->said[origin];
    for (uint32_t i = 0; i < c->view.count; i++)
        for (uint64_t at = c->streams[i].sure + 1; at <= c->change.cut[i]; at++) {
            const struct said *said = &entry_find(c, i, at)->said;
            if (!said->verdict && said->origin == origin && said->number > most)
                most = said->number;
        }
    return most;
}

static void make_next(struct cast *c)
{
    struct cast_view *next = &c->change.next;
    *next = (struct cast_view){.number = c->view.number + 1, .cut_count = c->view.count};
    memcpy(next->cut, c->change.cut, sizeof next->cut);
    for (uint32_t i = 0; i < c->view.count; i++)
        if (i == c->self || c->peers[i].full)
            add_member(next, &c->view.members[i], said_by(c, i));
    uint32_t speaker = member_find(next, c->view.members[c->view.speaker].node);
    uint32_t node = speaker == NOBODY ? c->options.self.node : next->members[speaker].node;
    add_candidates(c, next);
    next->speaker = member_find(next, node);
}

/* --- leading a change --- */

static bool repeats(struct cast *c)
{
    if (c->now < c->change.again_at)
        return false;
    c->change.again_at = c->now + timing_in(c)->heartbeat / 8;
    return true;
}

static void enter(struct cast *c, enum change_phase phase)
{
    c->change.phase = phase;
    c->change.since = c->change.again_at = c->now;
}

static uint64_t waited(const struct cast *c)
{
    return c->now - c->change.since;
}

/* Those who are there lead in turn. */
static uint64_t turn(const struct cast *c)
{
    uint64_t before = 0;
    for (uint32_t i = 0; i < c->self; i++)
        before += !is_suspected(c, i);
    return before * 2 * timing_in(c)->flush;
}

static bool is_wanted(const struct cast *c)
{
    bool wanted = c->shut && c->now - c->shut_at > timing_in(c)->failover / 4;
    for (uint32_t i = 0; i < c->view.count; i++)
        wanted = wanted || is_suspected(c, i);
    for (uint32_t i = 0; i < c->candidate_count && c->view.count < GROUP_MAX; i++)
        wanted = wanted || is_fresh(c, &c->candidates[i]);
    return wanted;
}

static void rest(struct cast *c)
{
    if (!cast_settled(c) /* CA8 */ || !is_wanted(c)) {
        c->change.wanted = 0;
        return;
    }
    if (!c->change.wanted)
        c->change.wanted = c->now;
    if (c->now - c->change.wanted >= turn(c))
        enter(c, CHANGE_ASKS);
}

static void ask(struct cast *c)
{
    if (c->answered_at < c->change.since || c->answered_at == 0) {
        cast_read(c);
        if (waited(c) > timing_in(c)->failover) {
            c->change.wanted = c->now;
            enter(c, CHANGE_REST);
        }
        return;
    }
    shut(c);
    c->change.attempt++;
    for (uint32_t i = 0; i < c->view.count; i++) {
        c->peers[i].answered = c->peers[i].full = false;
        c->peers[i].leaves = must_leave(c, i);
    }
    enter(c, CHANGE_SHUTS);
}

/* What is to be heard of all who may stay; `told`: who has said it already. */
static bool goes_on(const struct cast *c, bool (*told)(const struct peer *peer))
{
    uint32_t there = 1, silent = 0, lost = 0;
    for (uint32_t i = 0; i < c->view.count; i++) {
        lost += c->peers[i].lost;
        if (i == c->self || c->peers[i].leaves)
            continue;
        if (!told(&c->peers[i]) && !c->peers[i].gone &&
            is_excused(c, &c->peers[i], c->change.since))
            return false;
        there += told(&c->peers[i]);
        silent += !told(&c->peers[i]) && !is_suspected(c, i);
    }
    /* With few, those that are not heard may do better among themselves: they go first. */
    bool few = 2 * there < c->view.count - lost;
    uint64_t patience = timing_in(c)->flush + (few ? timing_in(c)->suspect : 0);
    return (!silent && !few) || waited(c) >= patience;
}

static bool has_answered(const struct peer *peer)
{
    return peer->answered;
}

static bool is_full(const struct peer *peer)
{
    return peer->full;
}

static uint32_t those_without(const struct cast *c, bool (*told)(const struct peer *peer))
{
    uint32_t members = 0;
    for (uint32_t i = 0; i < c->view.count; i++)
        if (i != c->self && !c->peers[i].leaves && !told(&c->peers[i]))
            members |= BIT(i);
    return members;
}

/* CC2 */
static void find_cut(struct cast *c)
{
    for (uint32_t s = 0; s < c->view.count; s++) {
        uint64_t *cut = &c->change.cut[s];
        *cut = c->streams[s].have;
        for (uint32_t i = 0; i < c->view.count; i++) {
            uint64_t has = c->peers[i].state[s];
            bool counts = i != c->self && c->peers[i].answered;
            if (counts && (MUTANT(cast_cut_least) ? has < *cut : has > *cut))
                *cut = has;
        }
    }
}

static void shut_others(struct cast *c)
{
    if (repeats(c)) {
        struct speech m = cast_speech(c, SPEECH_SHUT);
        m.attempt = c->change.attempt;
        cast_post(c, those_without(c, has_answered), &m);
    }
    if (!goes_on(c, has_answered))
        return;
    find_cut(c);
    enter(c, CHANGE_FILLS);
}

static void want(struct cast *c, uint32_t from, uint32_t stream)
{
    struct speech m = cast_speech(c, SPEECH_WANT);
    m.stream = stream;
    m.at = c->streams[stream].have + 1;
    cast_post(c, BIT(from), &m);
}

static void want_of_any(struct cast *c, uint32_t stream)
{
    for (uint32_t i = 0; i < c->view.count; i++)
        if (i != c->self && c->peers[i].answered &&
            c->peers[i].state[stream] >= c->change.cut[stream]) {
            want(c, i, stream);
            return;
        }
}

static void fill(struct cast *c)
{
    bool full = true, again = repeats(c);
    for (uint32_t i = 0; i < c->view.count; i++) {
        if (c->streams[i].have >= c->change.cut[i])
            continue;
        MARK(cast_filled);
        full = false;
        if (again)
            want_of_any(c, i);
    }
    if (full) {
        if (c->order->close)
            c->order->close(c, c->change.cut);
        enter(c, CHANGE_CUTS);
    } else if (waited(c) > 2 * timing_in(c)->flush) {
        enter(c, CHANGE_ASKS); /* who had it is gone */
    }
}

static void cut(struct cast *c)
{
    uint32_t lack = those_without(c, is_full);
    if (repeats(c)) {
        struct speech m = cast_speech(c, SPEECH_CUT);
        m.count = c->view.count;
        m.attempt = c->change.attempt;
        memcpy(m.have, c->change.cut, sizeof m.have);
        for (uint32_t i = 0; i < c->view.count; i++)
            if (!c->peers[i].answered)
                lack &= ~BIT(i);
        cast_post(c, lack, &m);
    }
    if (!goes_on(c, is_full))
        return;
    make_next(c);
    propose(c);
    enter(c, CHANGE_PROPOSED);
    c->change.again_at = c->now + timing_in(c)->failover / 4;
}

/* The same again: whichever is taken, there is another view then. */
static void wait_for_registry(struct cast *c)
{
    if (waited(c) > timing_in(c)->failover) {
        enter(c, CHANGE_ASKS);
    } else if (c->now >= c->change.again_at) {
        MARK(cast_proposed_again);
        c->change.again_at = c->now + timing_in(c)->failover / 4;
        propose(c);
    }
}

static void (*const phases[])(struct cast *c) = {
    [CHANGE_REST] = rest,  [CHANGE_ASKS] = ask, [CHANGE_SHUTS] = shut_others,
    [CHANGE_FILLS] = fill, [CHANGE_CUTS] = cut, [CHANGE_PROPOSED] = wait_for_registry,
};

static void change_go_on(struct cast *c)
{
    enum change_phase before;
    do {
        before = c->change.phase;
        phases[before](c);
    } while (c->change.phase != before);
}

/* --- what members answer --- */

static void say_state(struct cast *c, uint32_t to, uint64_t attempt)
{
    struct speech m = cast_speech(c, SPEECH_STATE);
    m.count = c->view.count;
    m.attempt = attempt;
    for (uint32_t i = 0; i < c->view.count; i++)
        m.have[i] = c->streams[i].have;
    cast_post(c, BIT(to), &m);
}

void change_shut(struct cast *c, uint32_t from, const struct speech *m)
{
    shut(c);
    say_state(c, from, m->attempt);
}

void change_state(struct cast *c, uint32_t from, const struct speech *m)
{
    struct peer *peer = &c->peers[from];
    if (c->change.phase != CHANGE_SHUTS || m->attempt != c->change.attempt ||
        m->count != c->view.count)
        return;
    peer->answered = true;
    memcpy(peer->state, m->have, sizeof peer->state);
    change_go_on(c);
}

void change_want(struct cast *c, uint32_t from, const struct speech *m)
{
    if (m->stream >= c->view.count)
        return;
    size_t bytes = 0;
    for (uint64_t at = m->at; at <= c->streams[m->stream].have && bytes < CAST_BYTES_MAX; at++) {
        const struct entry *entry = entry_find(c, m->stream, at);
        if (!entry)
            return;
        cast_repeat_entry(c, BIT(from), entry);
        bytes += entry->len;
    }
}

void change_filled(struct cast *c)
{
    uint32_t asker = c->filling.asker;
    if (c->change.phase == CHANGE_FILLS)
        change_go_on(c);
    if (asker == NOBODY)
        return;
    for (uint32_t i = 0; i < c->view.count; i++)
        if (c->streams[i].have < c->filling.cut[i])
            return;
    struct speech m = cast_speech(c, SPEECH_FULL);
    m.attempt = c->filling.attempt;
    c->filling.asker = NOBODY;
    cast_post(c, BIT(asker), &m);
}

/* CC2 */
void change_cut(struct cast *c, uint32_t from, const struct speech *m)
{
    if (!c->shut || m->count != c->view.count)
        return;
    for (uint32_t i = 0; i < c->view.count; i++)
        if (m->have[i] < (c->order->close ? c->streams[i].next : c->streams[i].heeded))
            return;
    c->filling.asker = from;
    c->filling.attempt = m->attempt;
    memcpy(c->filling.cut, m->have, sizeof c->filling.cut);
    for (uint32_t i = 0; i < c->view.count; i++)
        if (c->streams[i].have < m->have[i])
            want(c, from, i);
    change_filled(c);
}

void change_full(struct cast *c, uint32_t from, const struct speech *m)
{
    if (c->change.phase != CHANGE_CUTS || m->attempt != c->change.attempt)
        return;
    c->peers[from].full = true;
    change_go_on(c);
}

/* --- those who are no members --- */

/* CC5: this process is one of those under the number of a member, the first of them. */
static bool all_are_dead(const struct cast *c)
{
    if (c->view.members[0].node != c->options.self.node)
        return false;
    for (uint32_t i = 1; i < c->view.count; i++)
        if (!candidate_of(c, c->view.members[i].node))
            return false;
    return true;
}

static void begin_anew(struct cast *c)
{
    struct cast_view *next = &c->change.next;
    *next = (struct cast_view){.number = c->view.number + 1, .lapse = c->view.number > 0};
    add_member(next, &c->options.self, 0);
    if (next->lapse)
        add_candidates(c, next);
    next->speaker = member_find(next, c->options.self.node);
    propose(c);
}

static void ask_to_join(struct cast *c)
{
    struct speech m = cast_speech(c, SPEECH_JOIN);
    if (c->now < c->join_at)
        return;
    c->join_at = c->now + timing_in(c)->retry;
    cast_read(c);
    for (uint32_t i = 0; i < c->view.count; i++)
        if (c->view.members[i].node != c->options.self.node)
            cast_post_node(c, c->view.members[i].node, &m);
    if (c->view.number == 0 ? c->none && c->options.founds : all_are_dead(c))
        begin_anew(c);
}

void change_tick(struct cast *c)
{
    if (c->out)
        return;
    if (c->member)
        change_go_on(c);
    else
        ask_to_join(c);
}

/* --- the registry --- */

void cast_learn(struct cast *c, uint64_t now, const struct cast_view *view)
{
    c->now = c->answered_at = now;
    c->none = view->number == 0;
    if (c->out)
        return;
    if (view->number <= c->view.number) {
        if (c->change.phase == CHANGE_ASKS)
            change_go_on(c);
        return;
    }
    bool in = is_in(view, &c->options.self);
    if (c->member && (!in || view->number != c->view.number + 1)) {
        c->out = true;
        cast_act(c, &(struct cast_action){.kind = CAST_OUT});
    } else if (in) {
        if (c->member)
            cast_end_view(c, view);
        cast_begin_view(c, view);
    } else {
        c->view = *view;
    }
}
