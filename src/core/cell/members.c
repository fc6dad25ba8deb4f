/* SPDX-License-Identifier: MIT
 *
 * members.c: see members.h. `observe` advances the timers, the rules choose an action without
 * changing anything, and `remember` notes what was chosen.
 */
#include "core/cell/members.h"

#include <stddef.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"

#define SECOND         UINT64_C(1000000000)
#define STABLE_NS      (10 * SECOND) /* a process that ran so long did not crash at its start */
#define CRASHES_FAULT  3u
#define CRASHES_RENEW  8u
#define RENEW_PAUSE_NS (600 * SECOND)
#define UNREACHABLE_NS (10 * SECOND)
#define UNLISTED_NS    (5 * SECOND)
#define START_NS       (60 * SECOND)  /* for a learner to announce itself */
#define CATCH_UP_NS    (300 * SECOND) /* for it to be promoted */
#define RANK_NS        (30 * SECOND)
#define RANKS_MAX      4u
#define UPDATES_MAX    100u
#define HURRY_NS       (10 * SECOND)
#define MEMBER_LIST_NS (5 * SECOND)
#define COMPARE_NS     (600 * SECOND)
#define SPARE_LIST_NS  (15 * SECOND)

/* The facts, and what follows from them. */
struct census {
    const struct members_state *state;
    const struct members_facts *facts;
    const struct members_node *self; /* NULL: the registry's nodes are not known */
    const struct members_entry *own, *blocker;
    bool verified; /* the list comes from a member that works */
    uint32_t voters, working;
    uint32_t staying; /* voters whose nodes do not leave */
    uint32_t vacancies;
    uint32_t candidates, rank; /* rank: candidates before this node */
};

static const struct members_action no_action = {.verb = MEMBERS_WAIT};

/* --- facts --- */

static bool lasted(const struct members_facts *f, uint64_t since_ns, uint64_t ns)
{
    INVARIANT(since_ns <= f->now_ns);
    return since_ns && f->now_ns - since_ns >= ns;
}

static uint64_t since(const struct members_facts *f, uint64_t since_ns, bool holds)
{
    return !holds ? 0 : since_ns ? since_ns : f->now_ns;
}

static const struct members_node *node_of(const struct members_facts *f, uint32_t number)
{
    for (uint32_t i = 0; i < f->node_count; i++)
        if (f->nodes[i].number == number)
            return &f->nodes[i];
    return NULL;
}

static const struct members_entry *entry_of(const struct members_facts *f, uint32_t node)
{
    INVARIANT(node != 0); /* that stands for all unknown owners */
    for (uint32_t i = 0; i < f->count; i++)
        if (f->list[i].node == node)
            return &f->list[i];
    return NULL;
}

static bool works(const struct members_facts *f, const struct members_entry *entry)
{
    INVARIANT(!entry->works || (!entry->learner && !entry->foreign));
    return f->evidence == MEMBERS_PROBED && entry->works;
}

static bool is_leaving(const struct members_facts *f, const struct members_entry *entry)
{
    const struct members_node *node = node_of(f, entry->node);
    return node && node->leaving;
}

static bool is_suspect(const struct members_facts *f, const struct members_entry *entry)
{
    const struct members_node *node = node_of(f, entry->node);
    return f->node_count && !entry->learner && !works(f, entry) &&
           (!node || !node->alive || !node->claims || node->fault != MEMBER_FAULT_NONE);
}

static uint64_t suspected_ns(const struct members_state *s, uint64_t id)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (s->suspects[i].id == id)
            return s->suspects[i].since_ns;
    return 0;
}

/* Nobody waits for the return of a node that leaves. */
static bool has_failed(const struct census *c, const struct members_entry *entry)
{
    uint64_t patience = is_leaving(c->facts, entry) ? 0 : MEMBERS_REPLACE_NS;
    return lasted(c->facts, suspected_ns(c->state, entry->id), patience);
}

bool members_too_old(uint32_t installed, uint32_t cluster)
{
    return installed > MEMBERS_VERSION_MISSING && installed < cluster;
}

static bool is_unfit(enum member_fault fault)
{
    return fault == MEMBER_FAULT_NO_ETCD || fault == MEMBER_FAULT_OLD_ETCD;
}

static bool is_candidate(const struct members_facts *f, const struct members_node *node)
{
    const struct members_entry *entry = entry_of(f, node->number);
    return node->alive && !node->leaving && !is_unfit(node->fault) && (!entry || entry->learner);
}

/* ME6 */
static bool ranks_before(const struct members_node *a, const struct members_node *b)
{
    bool a_faulty = a->fault != MEMBER_FAULT_NONE, b_faulty = b->fault != MEMBER_FAULT_NONE;
    return a_faulty != b_faulty ? b_faulty : a->number < b->number;
}

static struct census take_census(const struct members_state *s, const struct members_facts *f)
{
    struct census c = {
        .state = s, .facts = f, .self = node_of(f, f->self), .own = entry_of(f, f->self)};
    uint32_t sound = 0;
    INVARIANT((c.self != NULL) == (f->node_count > 0));
    for (const struct members_entry *entry = f->list; entry < f->list + f->count; entry++) {
        bool stays = !entry->learner && !is_leaving(f, entry);
        c.voters += !entry->learner;
        c.working += works(f, entry);
        c.staying += stays;
        sound += stays && !has_failed(&c, entry);
        if (entry->learner && entry != c.own)
            c.blocker = entry;
    }
    c.verified = c.working > 0;
    c.vacancies = f->count && sound < REGISTRY_MEMBERS ? REGISTRY_MEMBERS - sound : 0;
    for (uint32_t i = 0; c.self && i < f->node_count; i++) {
        bool candidate = is_candidate(f, &f->nodes[i]);
        c.candidates += candidate;
        c.rank += candidate && ranks_before(&f->nodes[i], c.self);
    }
    if (c.vacancies && !c.staying && c.candidates < c.vacancies && !MUTANT(last_member_stays))
        c.vacancies = 1; /* ME1 */
    return c;
}

/* ME1 */
static bool can_fill(const struct census *c)
{
    return c->vacancies && c->candidates >= c->vacancies;
}

/* ME7 */
static bool has_diverged(const struct census *c)
{
    const struct members_facts *f = c->facts;
    INVARIANT(c->own);
    for (const struct members_entry *other = f->list; other < f->list + f->count; other++) {
        uint32_t alike = 0;
        for (uint32_t i = 0; i < f->count; i++)
            alike += f->list[i].digest == other->digest;
        if (other->digest && alike > c->voters / 2)
            return c->own->digest && c->own->digest != other->digest;
    }
    return false;
}

/* --- timers --- */

void members_note_process(struct members_state *s, bool launched, uint64_t now_ns)
{
    INVARIANT(now_ns >= s->launched_ns);
    if (!launched)
        s->crashes = s->launched_ns && now_ns - s->launched_ns > STABLE_NS ? 1 : s->crashes + 1;
    s->launched_ns = launched ? now_ns : 0;
    s->compared_ns = 0;
}

static bool keeps_crashing(const struct census *c, uint32_t times)
{
    return c->state->crashes >= times && !lasted(c->facts, c->state->launched_ns, STABLE_NS);
}

static void observe_list(struct members_state *s, const struct members_facts *f)
{
    struct members_suspect suspects[MEMBERS_MAX] = {{0}};
    uint64_t digest = 0;
    for (uint32_t i = 0; i < f->count; i++) {
        const struct members_entry *entry = &f->list[i];
        suspects[i].id = entry->id;
        suspects[i].since_ns = since(f, suspected_ns(s, entry->id), is_suspect(f, entry));
        digest += entry->id * 2 + entry->learner;
    }
    memcpy(s->suspects, suspects, sizeof suspects);
    if (digest != s->digest)
        s->changed_ns = f->now_ns;
    s->digest = digest;
    if (f->evidence != MEMBERS_CACHED)
        s->listed_ns = f->now_ns;
}

/* Histories part while a member is away, so each return is followed by a comparison. */
static void observe_digests(struct members_state *s, const struct census *c)
{
    uint32_t known = 0;
    INVARIANT(c->facts->evidence == MEMBERS_PROBED);
    for (uint32_t i = 0; i < c->facts->count; i++)
        known += c->facts->list[i].digest != 0;
    if (!c->own || c->working < c->voters || has_diverged(c))
        s->compared_ns = 0;
    else if (known == c->voters)
        s->compared_ns = c->facts->now_ns;
}

static void observe(struct members_state *s, const struct census *c)
{
    const struct members_facts *f = c->facts;
    uint64_t blocker = c->blocker ? c->blocker->id : 0;
    INVARIANT(s == c->state);
    s->blocker.since_ns = since(f, s->blocker.id == blocker ? s->blocker.since_ns : 0, blocker);
    s->blocker.id = blocker;
    s->vacant_ns = since(f, s->vacant_ns, can_fill(c));
    if (f->evidence != MEMBERS_PROBED)
        return;
    observe_digests(s, c);
    bool voter = c->own && !c->own->learner;
    s->unreachable_ns =
        since(f, s->unreachable_ns, c->verified && voter && f->supervised && !c->own->works);
    s->rejoined |= f->outran && c->own && c->own->works;
    s->announced |= c->own && c->own->started && f->supervised && !f->announced_elsewhere;
    s->unlisted_ns = since(f, s->unlisted_ns, c->verified && c->self && !c->own);
    if (c->own)
        s->was_learner = c->own->learner;
}

/* --- rules --- */

/* ME4 */
static bool has_lost_data(const struct census *c)
{
    INVARIANT(c->own);
    return !c->facts->supervised && c->own->started && !c->facts->has_data;
}

/* ME3 */
static bool may_remove(const struct census *c, const struct members_entry *entry)
{
    if (entry->learner || (entry == c->own && has_lost_data(c) && !works(c->facts, entry)) ||
        MUTANT(members_remove_unchecked))
        return c->verified;
    INVARIANT(c->voters > 0 && c->working <= c->voters);
    if (works(c->facts, entry))
        return c->voters > 1 && c->working == c->voters;
    return c->working > (c->voters - 1) / 2;
}

static struct members_action removal(const struct census *c, const struct members_entry *entry,
                                     const char *why)
{
    if (!may_remove(c, entry))
        return no_action;
    return (struct members_action){
        .verb = MEMBERS_REMOVE, .id = entry->id, .node = entry->node, .why = why};
}

/* The node of a voter other than `but` that does not work; 0: there is none. */
static uint32_t absent_voter(const struct members_facts *f, const struct members_entry *but)
{
    for (const struct members_entry *entry = f->list; entry < f->list + f->count; entry++)
        if (entry != but && entry->node && !entry->learner && !works(f, entry))
            return entry->node;
    return 0;
}

static struct members_action expel(const struct census *c)
{
    if (!c->facts->expel)
        return no_action;
    const struct members_entry *entry = entry_of(c->facts, c->facts->expel);
    if (!entry && c->verified)
        return (struct members_action){.verb = MEMBERS_EXPELLED};
    if (entry && may_remove(c, entry))
        return removal(c, entry, "its node leaves the cell");
    return (struct members_action){.verb = MEMBERS_NEEDED, .node = absent_voter(c->facts, entry)};
}

static bool never_starts(const struct census *c)
{
    return c->own && !c->own->started && lasted(c->facts, c->state->launched_ns, START_NS);
}

/* A fault outlasts the member that had it while it matters for the rank. */
static enum member_fault own_fault(const struct census *c)
{
    const struct members_facts *f = c->facts;
    enum member_fault recorded = c->self->fault;
    if (c->own && works(f, c->own) && !keeps_crashing(c, CRASHES_FAULT))
        return MEMBER_FAULT_NONE;
    if (recorded == MEMBER_FAULT_REPLACED && f->has_data && !c->own)
        return recorded;
    if (f->installed_version == MEMBERS_VERSION_MISSING)
        return MEMBER_FAULT_NO_ETCD;
    if (members_too_old(f->installed_version, f->cluster_version))
        return MEMBER_FAULT_OLD_ETCD;
    if (c->own && keeps_crashing(c, CRASHES_FAULT))
        return MEMBER_FAULT_CRASHES;
    if (never_starts(c) || lasted(f, c->state->unreachable_ns, UNREACHABLE_NS))
        return MEMBER_FAULT_UNREACHABLE;
    if (is_unfit(recorded))
        return f->installed_version && f->cluster_version ? MEMBER_FAULT_NONE : recorded;
    return recorded != MEMBER_FAULT_REPLACED && (c->own || c->vacancies) ? recorded
                                                                         : MEMBER_FAULT_NONE;
}

static struct members_action record(const struct members_node *node, bool claims,
                                    enum member_fault fault)
{
    if (node->claims == claims && node->fault == fault)
        return no_action;
    return (struct members_action){
        .verb = MEMBERS_RECORD, .node = node->number, .claims = claims, .fault = fault};
}

static struct members_action record_self(const struct census *c)
{
    bool claims = c->own && !c->own->learner && c->own->started && c->facts->supervised &&
                  !keeps_crashing(c, CRASHES_FAULT);
    return record(c->self, claims, own_fault(c));
}

/* Older releases go by the claims: a returning node would add a fourth member. */
static struct members_action record_absent(const struct census *c)
{
    const struct members_facts *f = c->facts;
    for (const struct members_node *n = f->nodes; c->own && n < f->nodes + f->node_count; n++) {
        if (n->alive || entry_of(f, n->number))
            continue;
        bool replaced = n->number == c->state->replaced;
        struct members_action action =
            record(n, false, replaced ? MEMBER_FAULT_REPLACED : n->fault);
        if (action.verb != MEMBERS_WAIT)
            return action;
    }
    return no_action;
}

/* ME5 */
static struct members_action discard(const struct census *c)
{
    const struct members_facts *f = c->facts;
    if (!(f->supervised || f->has_data) || !lasted(f, c->state->unlisted_ns, UNLISTED_NS))
        return no_action;
    INVARIANT(!c->own || f->evidence != MEMBERS_PROBED);
    bool redundant =
        !f->rescued && (c->state->was_learner || c->self->fault == MEMBER_FAULT_REPLACED);
    return (struct members_action){.verb = redundant || !f->has_data ? MEMBERS_ERASE
                                                                     : MEMBERS_QUARANTINE};
}

/* Why this node's member has to make room for a new one; NULL: it need not. */
static const char *own_defect(const struct census *c)
{
    const struct members_state *s = c->state;
    bool may_renew = !s->renewed_ns || lasted(c->facts, s->renewed_ns, RENEW_PAUSE_NS);
    INVARIANT(c->own);
    if (has_lost_data(c))
        return "its data was lost";
    if (c->own->foreign)
        return "it has another history, as after the restore of a home"; /* ME10 */
    if (has_diverged(c))
        return "its keys differ from the other members', as after the restore of a home";
    if (c->facts->outran && !s->rejoined && lasted(c->facts, s->unreachable_ns, UNREACHABLE_NS))
        return "it refuses the other members' log, as after the restore of a home"; /* ME8 */
    if (s->announced && c->facts->announced_elsewhere &&
        lasted(c->facts, s->unreachable_ns, UNREACHABLE_NS))
        return "a clone of this node has run in its name"; /* ME9 */
    if (never_starts(c))
        return "it does not reach the other members";
    if (keeps_crashing(c, CRASHES_RENEW) && may_renew)
        return "it exits at every start (see registry/etcd.log)";
    if (c->own->learner && !(is_candidate(c->facts, c->self) && can_fill(c)))
        return "it is no longer needed as a voter";
    return NULL;
}

/* These steps need no majority. */
static struct members_action maintain_own(const struct census *c)
{
    const struct members_facts *f = c->facts;
    if (!c->own)
        return no_action;
    const char *defect = own_defect(c);
    if (defect)
        return removal(c, c->own, defect);
    if (!f->supervised && f->installed_version != MEMBERS_VERSION_MISSING) {
        INVARIANT(f->has_data || !c->own->started); /* ME4 */
        return (struct members_action){.verb = MEMBERS_START};
    }
    if (f->moved && c->own->started && c->state->updates < UPDATES_MAX)
        return (struct members_action){.verb = MEMBERS_UPDATE, .id = c->own->id};
    return no_action;
}

static const struct members_entry *failed_voter(const struct census *c)
{
    for (uint32_t i = 0; i < c->facts->count; i++)
        if (has_failed(c, &c->facts->list[i]))
            return &c->facts->list[i];
    return NULL;
}

/* ME2 */
static struct members_action promote(const struct census *c)
{
    const struct members_entry *failed = failed_voter(c);
    if (!c->own || !c->own->learner || !c->own->started || own_defect(c) ||
        !c->state->launched_ns || keeps_crashing(c, CRASHES_FAULT))
        return no_action;
    if (failed)
        return removal(c, failed, "it has failed, and this node replaces it");
    INVARIANT(c->staying < REGISTRY_MEMBERS && can_fill(c));
    if (c->voters > 1 && c->working <= (c->voters + 1) / 2)
        return no_action; /* etcd would promote a learner that has lost contact since */
    return (struct members_action){.verb = MEMBERS_PROMOTE, .id = c->own->id};
}

/* A cancelled leave, or a node of an older release, can result in a fourth voter. */
static struct members_action shrink(const struct census *c)
{
    const struct members_facts *f = c->facts;
    const struct members_entry *failed = failed_voter(c);
    if (c->staying <= REGISTRY_MEMBERS || !c->own || !works(f, c->own))
        return no_action;
    if (failed)
        return removal(c, failed, "it has failed, and three others vote");
    for (uint32_t i = 0; i < f->count; i++)
        if (!f->list[i].learner && f->list[i].node > f->self && !is_leaving(f, &f->list[i]))
            return no_action;
    return removal(c, c->own, "three others vote");
}

/* ME6 */
static bool has_turn(const struct census *c)
{
    if (c->own || !can_fill(c) || !is_candidate(c->facts, c->self))
        return false;
    INVARIANT(c->rank < c->candidates);
    uint32_t ranks = c->rank < c->vacancies ? 0 : c->rank - c->vacancies + 1;
    return lasted(c->facts, c->state->vacant_ns, (ranks < RANKS_MAX ? ranks : RANKS_MAX) * RANK_NS);
}

/* etcd admits one learner at a time. */
static struct members_action unblock(const struct census *c)
{
    const struct members_node *owner = node_of(c->facts, c->blocker->node);
    bool hopeless = owner && (!owner->alive || owner->fault != MEMBER_FAULT_NONE);
    uint64_t patience = !owner ? START_NS : hopeless ? MEMBERS_REPLACE_NS : CATCH_UP_NS;
    INVARIANT(c->blocker->learner && c->blocker->id == c->state->blocker.id);
    if (!lasted(c->facts, c->state->blocker.since_ns, patience))
        return no_action;
    return removal(c, c->blocker, "it was added but never voted, and etcd adds one at a time");
}

static struct members_action add(const struct census *c)
{
    const struct members_facts *f = c->facts;
    if (!has_turn(c) || f->supervised || f->has_data || is_unfit(own_fault(c)) ||
        f->installed_version == MEMBERS_VERSION_UNKNOWN)
        return no_action;
    return c->blocker ? unblock(c) : (struct members_action){.verb = MEMBERS_ADD};
}

static struct members_action choose(const struct census *c)
{
    static const struct {
        struct members_action (*apply)(const struct census *c);
        bool needs_majority;
    } rules[] = {
        {expel, false},  {record_self, true}, {discard, true}, {maintain_own, false},
        {promote, true}, {shrink, true},      {add, true},     {record_absent, true},
    };
    if (!c->self || !c->facts->count)
        return expel(c);
    bool no_majority = c->facts->evidence == MEMBERS_PROBED && !c->verified;
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        struct members_action action = rules[i].apply(c);
        if (action.verb != MEMBERS_WAIT && !(rules[i].needs_majority && no_majority))
            return action;
    }
    return no_action;
}

/* --- waits: ME11 --- */

static bool speaks_for_all(const struct census *c)
{
    const struct members_facts *f = c->facts;
    for (const struct members_entry *entry = f->list; entry < f->list + f->count; entry++)
        if (works(f, entry) && entry->node && entry->node < f->self)
            return false;
    return c->self && c->own && works(f, c->own);
}

/* For a node that runs no voter that works. `entry` may be NULL. */
static struct controller_step awaits_node(const struct members_node *node,
                                          const struct members_entry *entry, enum awaited otherwise)
{
    if (!node->alive)
        return step_waits(AWAIT_NODE_DOWN, node->number);
    if (is_unfit(node->fault) || node->fault == MEMBER_FAULT_CRASHES)
        return step_waits_because(AWAIT_ETCD, node->number, member_fault_text(node->fault));
    struct controller_step step = step_waits(otherwise, node->number);
    if (entry)
        memcpy(step.wait.ports, entry->ports, sizeof step.wait.ports);
    return step;
}

static struct controller_step awaits_vacancy(const struct census *c)
{
    const struct members_facts *f = c->facts;
    const struct members_node *next = NULL, *unable = NULL;
    uint32_t staying = 0;
    for (const struct members_node *node = f->nodes; node < f->nodes + f->node_count; node++) {
        staying += !node->leaving;
        if (is_candidate(f, node) && (!next || ranks_before(node, next)))
            next = node;
        else if (!is_candidate(f, node) && !node->leaving && !entry_of(f, node->number))
            unable = node;
    }
    if (c->blocker)
        next = node_of(f, c->blocker->node);
    if (can_fill(c))
        return next ? awaits_node(next, entry_of(f, next->number), AWAIT_LEARNER)
                    : step_waits(AWAIT_ORPHAN, 0);
    const bool is_due = c->vacancies && (staying >= REGISTRY_MEMBERS || !c->staying);
    return is_due && unable ? awaits_node(unable, NULL, AWAIT_LEARNER) : step_idle();
}

/* No learner is promoted beside a voter that does not work (ME2), so such a voter is the first
 * cause. One that has failed is not, if a candidate replaces it. */
static struct controller_step shortfall(const struct census *c)
{
    const struct members_facts *f = c->facts;
    if (!speaks_for_all(c))
        return step_idle();
    for (const struct members_entry *entry = f->list; entry < f->list + f->count; entry++) {
        const struct members_node *node = node_of(f, entry->node);
        if (node && !entry->learner && !works(f, entry) && !(has_failed(c, entry) && can_fill(c)) &&
            !(node->alive && MUTANT(wait_blames_candidate)))
            return awaits_node(node, entry, AWAIT_PORTS);
    }
    return awaits_vacancy(c);
}

struct controller_step members_step(const struct members_state *s, uint64_t now_ns)
{
    const bool is_recent = s->probed_ns && now_ns - s->probed_ns < 3 * MEMBER_LIST_NS;
    return step_of(is_recent ? s->step : step_idle(), CONTROLLER_MEMBERS, NULL);
}

/* --- when to ask etcd --- */

/* With two voters the registry needs both, so the steps of a change follow each other quickly. */
static uint64_t list_interval(const struct census *c, bool involved)
{
    const struct members_state *s = c->state;
    bool changing =
        c->own ? c->own->learner || !c->self || !c->self->claims || s->unreachable_ns : involved;
    if (changing)
        return lasted(c->facts, s->changed_ns, HURRY_NS) ? SECOND : MEMBERS_STEP_NS / 2;
    return c->own ? MEMBER_LIST_NS : SPARE_LIST_NS;
}

static enum members_verb inquiry(const struct census *c, bool action_due)
{
    const struct members_state *s = c->state;
    const struct members_facts *f = c->facts;
    bool involved =
        c->own || f->supervised || f->has_data || f->refuses || (c->self && has_turn(c));
    INVARIANT(f->evidence != MEMBERS_PROBED);
    if (action_due)
        return MEMBERS_PROBE;
    if (s->listed_ns && s->listed_revision == f->claims_revision &&
        !lasted(f, s->listed_ns, list_interval(c, involved)))
        return MEMBERS_WAIT;
    return involved ? MEMBERS_PROBE : MEMBERS_LIST;
}

static void remember(struct members_state *s, const struct census *c,
                     const struct members_action *action)
{
    const struct members_facts *f = c->facts;
    INVARIANT(f->evidence == MEMBERS_PROBED);
    if (action->verb == MEMBERS_REMOVE && action->node == f->self &&
        keeps_crashing(c, CRASHES_RENEW))
        s->renewed_ns = f->now_ns;
    if (action->verb == MEMBERS_REMOVE && c->own && c->own->learner && !f->expel)
        s->replaced = action->node;
    if (action->verb == MEMBERS_QUARANTINE || action->verb == MEMBERS_ERASE) {
        s->crashes = 0;
        s->launched_ns = s->unlisted_ns = 0;
    }
    s->step = shortfall(c);
    s->probed_ns = f->now_ns;
    s->updates += action->verb == MEMBERS_UPDATE;
    if (action->verb != MEMBERS_WAIT)
        s->listed_ns = 0;
}

struct members_action members_decide(struct members_state *s, const struct members_facts *f)
{
    INVARIANT(f->now_ns > 0 && f->count <= MEMBERS_MAX);
    observe_list(s, f);
    const struct census census = take_census(s, f);
    observe(s, &census);
    struct members_action action = choose(&census);
    if (f->evidence == MEMBERS_PROBED) {
        remember(s, &census, &action);
        return action;
    }
    action = (struct members_action){.verb = inquiry(&census, action.verb != MEMBERS_WAIT)};
    action.compares = action.verb == MEMBERS_PROBE && f->supervised &&
                      (!s->compared_ns || lasted(f, s->compared_ns, COMPARE_NS));
    if (action.verb != MEMBERS_WAIT) {
        s->listed_ns = 0;
        s->listed_revision = f->claims_revision;
    }
    return action;
}

/* --- words --- */

static const struct {
    const char *name, *text;
} faults[] = {
    [MEMBER_FAULT_REPLACED] = {"replaced", "a spare node took over its registry member"},
    [MEMBER_FAULT_NO_ETCD] = {"no-etcd", "it cannot run a registry member, because etcd is not "
                                         "installed there (Debian: etcd-server)"},
    [MEMBER_FAULT_OLD_ETCD] = {"old-etcd", "it cannot run a registry member, because its etcd "
                                           "version is older than the cell's; upgrade etcd there"},
    [MEMBER_FAULT_CRASHES] = {"crashes",
                              "its etcd exits at every start; see registry/etcd.log in its home"},
    [MEMBER_FAULT_UNREACHABLE] = {"unreachable",
                                  "its etcd hangs, or has no contact with the other registry "
                                  "members; open the two ports after the node's own"},
};

const char *member_fault_name(enum member_fault fault)
{
    return (size_t)fault < sizeof faults / sizeof *faults ? faults[fault].name : NULL;
}

const char *member_fault_text(enum member_fault fault)
{
    return member_fault_name(fault) ? faults[fault].text : NULL;
}
