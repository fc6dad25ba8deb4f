/* SPDX-License-Identifier: MIT
 *
 * tolerance.c: see tolerance.h for the invariants.
 */
#include "core/cell/tolerance.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/base/roughly.h"
#include "core/contract/traits.h"

#define NO_CUT UINT32_MAX
#define NOBODY 0u

static uint32_t smaller(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* How many of `have` equal parts must fail, so that fewer than `need` are left. */
static uint32_t cut_of_count(uint32_t have, uint32_t need)
{
    INVARIANT(need > 0);
    return have < need ? 0 : have - need + 1;
}

static uint32_t survived(uint32_t cut)
{
    return cut ? cut - 1 : 0;
}

const char *tolerance_cause_name(enum tolerance_cause cause)
{
    static const char *const names[CAUSES] = {
        "contract", "registry-size", "unavailable", "too-few-nodes", "away",   "repair",  "faulty",
        "space",    "lag",           "link",        "move",          "chunks", "registry"};
    INVARIANT(cause < CAUSES);
    return names[cause];
}

/* --- the registry --- */

static bool member_works(const struct registry_facts *registry, uint32_t node)
{
    for (uint32_t i = 0; i < registry->count && node != NOBODY; i++)
        if (registry->members[i].node == node)
            return registry->members[i].state == VOTER_WORKS;
    return false;
}

uint32_t tolerance_working_members(const struct registry_facts *registry)
{
    uint32_t count = 0;
    INVARIANT(registry->count <= REGISTRY_FACTS_MAX);
    for (uint32_t i = 0; i < registry->count; i++)
        count += registry->members[i].state == VOTER_WORKS;
    return count;
}

/* Here and below, `lost` is a node that has failed already, or NOBODY. */
static uint32_t registry_cut(const struct registry_facts *registry, uint32_t lost)
{
    if (registry->unreachable)
        return 0;
    if (!registry->count)
        return NO_CUT;
    return cut_of_count(tolerance_working_members(registry) - member_works(registry, lost),
                        registry->count / 2 + 1);
}

static void registry_restore(struct registry_facts *registry)
{
    registry->unreachable = false;
    for (uint32_t i = 0; i < registry->count; i++)
        registry->members[i].state = VOTER_WORKS;
    while (registry->count < smaller(registry->wanted, REGISTRY_FACTS_MAX))
        registry->members[registry->count++] = (struct voter_facts){.name = ""};
}

static void say_registry_size(const struct registry_facts *registry, struct line *line)
{
    line_add(line, "the registry has %u %s", registry->count,
             registry->count == 1 ? "member" : "members");
}

static void say_registry_fault(const struct registry_facts *registry, struct line *line)
{
    const struct voter_facts *member = registry->members, *end = member + registry->count;
    while (member < end && member->state == VOTER_WORKS)
        member++;
    if (registry->unreachable) {
        line_add(line, "the registry is unreachable");
    } else if (member < end) {
        line_add(line, "the registry member on %.63s %s", member->name,
                 member->state == VOTER_OUT ? "does not take part" : "is down");
    } else if (registry->count < registry->wanted) {
        line_add(line, "the registry has only %u of %u members", registry->count, registry->wanted);
    } else {
        say_registry_size(registry, line);
    }
}

struct tolerance tolerance_of_registry(const struct registry_facts *registry)
{
    struct registry_facts ideal = *registry;
    struct tolerance t = {.cause = CAUSE_REGISTRY_SIZE};
    struct line line = {.buf = t.text, .size = sizeof t.text};
    registry_restore(&ideal);
    if (!ideal.count) /* an external one */
        return t;
    t.designed = survived(registry_cut(&ideal, NOBODY));
    t.failures = registry->count ? survived(registry_cut(registry, NOBODY)) : 0;
    INVARIANT(t.failures <= t.designed); /* TO2 */
    if (t.failures < t.designed)
        t.cause = CAUSE_REGISTRY;
    (t.failures < t.designed ? say_registry_fault : say_registry_size)(registry, &line);
    return t;
}

bool tolerance_registry_needs(const struct registry_facts *registry, uint32_t node)
{
    INVARIANT(node != NOBODY);
    return member_works(registry, node) && registry_cut(registry, node) == 0;
}

/* --- which replicas count --- */

static bool is_member_called(const struct health_facts *f, const char *name)
{
    for (uint32_t i = 0; i < f->replica_count; i++)
        if (strcmp(f->replicas[i].name, name) == 0)
            return f->replicas[i].standing == STANDING_MEMBER;
    return false;
}

/* Why the replica could not carry the volume; CAUSE_CONTRACT: it could. */
static enum tolerance_cause obstacle_of(const struct health_facts *f, const struct replica_facts *r)
{
    if (r->full || r->store_full || r->disk_exhausted)
        return CAUSE_SPACE;
    if (r->faulty || r->statement == STATEMENT_FAILED || r->statement == STATEMENT_READ_ONLY)
        return CAUSE_FAULTY;
    if (r->standing == STANDING_JOINING || r->statement == STATEMENT_INCOMPLETE)
        return CAUSE_REPAIR;
    if (r->standing == STANDING_AWAY || r->statement == STATEMENT_SILENT ||
        r->statement == STATEMENT_CLOSED)
        return CAUSE_AWAY;
    if (r->lag_ms >= TOLERANCE_LAG_MS && !MUTANT(tolerance_ignores_lag))
        return CAUSE_LAG;
    /* It may be dropped at any moment, once its successor is in the view. */
    if (f->move_to && strcmp(r->name, f->move_from) == 0 && is_member_called(f, f->move_to))
        return CAUSE_MOVE;
    return CAUSE_CONTRACT;
}

/* The first of the replicas in `set` to which replica i has no link; or NULL. */
static const struct replica_facts *cut_off_from(const struct health_facts *f, uint32_t i,
                                                uint32_t set)
{
    for (uint32_t k = 0; k < f->replica_count; k++)
        if ((set >> k & 1) && k != i &&
            ((f->replicas[i].unreachable >> k | f->replicas[k].unreachable >> i) & 1))
            return &f->replicas[k];
    return NULL;
}

/* Bit i: replica i counts. Unless each can go on alone, all of them reach each other. */
static uint32_t usable_replicas(const struct health_facts *f, uint32_t lost)
{
    uint32_t set = 0;
    INVARIANT(f->replica_count <= GROUP_MAX);
    for (uint32_t i = 0; i < f->replica_count; i++) {
        const struct replica_facts *r = &f->replicas[i];
        if ((lost == NOBODY || r->node != lost) && obstacle_of(f, r) == CAUSE_CONTRACT &&
            (contract_is_lazy(&f->contract) || !cut_off_from(f, i, set)))
            set |= 1u << i;
    }
    return set;
}

/* --- the cuts --- */

/* The replicas with the most votes fail first. Elections need a majority, whatever reads need. */
static uint32_t votes_cut(const struct health_facts *f, uint32_t set)
{
    uint32_t need = f->votes.read > f->votes.write ? f->votes.read : f->votes.write;
    need = need > f->votes.all / 2 ? need : f->votes.all / 2 + 1;
    for (uint32_t failed = 0;; failed++) {
        uint64_t left = 0;
        uint32_t most = GROUP_MAX;
        for (uint32_t i = 0; i < f->replica_count; i++) {
            if (!(set >> i & 1))
                continue;
            left += f->replicas[i].votes;
            most = most < GROUP_MAX && f->replicas[most].votes >= f->replicas[i].votes ? most : i;
        }
        if (left < need)
            return failed;
        INVARIANT(most < GROUP_MAX);
        set &= ~(1u << most);
    }
}

static uint32_t replicas_cut(const struct health_facts *f, uint32_t set)
{
    uint32_t copies = 0, candidates = 0;
    for (uint32_t i = 0; i < f->replica_count; i++) {
        bool copy = (set >> i & 1) && !f->replicas[i].witness;
        copies += copy;
        candidates += copy && f->replicas[i].votes > 0;
    }
    uint32_t cut = cut_of_count(copies, f->contract.least);
    return f->votes.all ? smaller(smaller(cut, candidates), votes_cut(f, set)) : cut;
}

/* It is not known which nodes have the weakest chunk, so `lost` is taken for one of them. */
static uint32_t chunks_cut(const struct health_facts *f, uint32_t lost)
{
    const struct contract *c = &f->contract;
    if (c->data != DATA_CHUNKS)
        return NO_CUT;
    if (f->chunks.unreadable)
        return 0;
    uint32_t cut = c->cold.kind == COLD_RS ? smaller(c->replicas, c->cold.parity + 1) : c->replicas;
    if (f->chunks.fatal_failures)
        cut = smaller(cut, f->chunks.fatal_failures);
    else if (f->chunks.missing) /* a primary of release 0.4 does not say how they are spread */
        cut = 1;
    INVARIANT(cut > 0);
    return cut - (lost != NOBODY && f->chunks.count);
}

/* A view loses a member only through the registry. So the volume stops if the registry's majority
 * and a member of the view are gone, which may be the same nodes. */
static uint32_t failover_cut(const struct health_facts *f, uint32_t lost)
{
    uint32_t cut = registry_cut(&f->registry, lost);
    bool shared = f->registry.count && f->registry.members[f->registry.count - 1].node == NOBODY;
    if (cut == NO_CUT || f->votes.all || contract_is_lazy(&f->contract) ||
        MUTANT(tolerance_ignores_registry))
        return NO_CUT;
    for (const struct replica_facts *r = f->replicas; r < f->replicas + f->replica_count; r++) {
        if (r->standing != STANDING_MEMBER)
            continue;
        if ((lost != NOBODY && r->node == lost) || r->statement == STATEMENT_SILENT)
            return cut;
        shared |= member_works(&f->registry, r->node);
    }
    return cut + (cut == 0 || !shared);
}

struct cuts {
    uint32_t usable; /* bits */
    uint32_t replicas, chunks, failover, least;
};

static struct cuts cuts_of(const struct health_facts *f, uint32_t lost)
{
    struct cuts cuts = {.usable = usable_replicas(f, lost),
                        .chunks = chunks_cut(f, lost),
                        .failover = failover_cut(f, lost)};
    INVARIANT(f->contract_known);
    cuts.replicas = replicas_cut(f, cuts.usable);
    cuts.least = f->writes ? smaller(cuts.replicas, smaller(cuts.chunks, cuts.failover)) : 0;
    INVARIANT(cuts.least <= f->replica_count);
    return cuts;
}

/* --- the design --- */

/* The volume with all the replicas that its contract names, on the nodes that it has now. */
static struct health_facts restored(const struct health_facts *f)
{
    const struct contract *c = &f->contract;
    struct health_facts ideal = {.contract_known = true, .contract = *c, .writes = true};
    uint32_t witnesses = 0;
    ideal.registry = f->registry;
    registry_restore(&ideal.registry);
    INVARIANT(c->replicas <= GROUP_MAX && c->witnesses < c->replicas);
    for (uint32_t i = 0; i < c->replicas; i++) {
        const struct replica_facts *r = i < f->replica_count ? &f->replicas[i] : NULL;
        bool witness = witnesses < c->witnesses &&
                       ((r && r->witness) || c->replicas - i == c->witnesses - witnesses);
        witnesses += witness;
        ideal.replicas[ideal.replica_count++] = (struct replica_facts){.node = r ? r->node : NOBODY,
                                                                       .name = "",
                                                                       .votes = r ? r->votes : 1,
                                                                       .witness = witness};
    }
    if (f->votes.all) {
        ideal.votes.all = contract_votes(c);
        ideal.votes.read = c->read_votes;
        ideal.votes.write = c->write_votes;
    }
    return ideal;
}

/* --- the cause --- */

static enum tolerance_cause say_replica(const struct health_facts *f, uint32_t usable,
                                        struct line *line)
{
    static const char *const words[CAUSES] = {
        [CAUSE_AWAY] = "is unreachable",   [CAUSE_REPAIR] = "is catching up",
        [CAUSE_FAULTY] = "is faulty",      [CAUSE_SPACE] = "has a full disk",
        [CAUSE_LAG] = "lags by at least ", [CAUSE_MOVE] = "is being moved"};
    uint32_t i = 0;
    char time[32];
    while (i < f->replica_count && (usable >> i & 1))
        i++;
    if (i == f->replica_count) {
        line_add(line, "it has %u of %u replicas", f->replica_count, f->contract.replicas);
        return CAUSE_TOO_FEW_NODES;
    }
    const struct replica_facts *r = &f->replicas[i];
    enum tolerance_cause cause = obstacle_of(f, r);
    if (cause == CAUSE_CONTRACT) {
        const struct replica_facts *other = cut_off_from(f, i, usable);
        INVARIANT(other != NULL);
        line_add(line, "the link between %.63s and %.63s is down", other->name, r->name);
        return CAUSE_LINK;
    }
    line_add(line, "the replica on %.63s %s%s", r->name,
             r->removed ? "was removed with its node, and is not replaced yet" : words[cause],
             cause == CAUSE_LAG ? time_roughly(r->lag_ms / 1000 * 1000, time) : "");
    return cause;
}

static enum tolerance_cause say_fault(const struct health_facts *f, const struct cuts *cuts,
                                      struct line *line)
{
    if (cuts->least == cuts->replicas)
        return say_replica(f, cuts->usable, line);
    if (cuts->least == cuts->chunks) {
        line_add(line, "chunks lack replicas");
        return CAUSE_CHUNKS;
    }
    if (cuts->least == cuts->failover) {
        say_registry_fault(&f->registry, line);
        return CAUSE_REGISTRY;
    }
    INVARIANT(!f->writes);
    line_add(line, "it takes no writes");
    return CAUSE_UNAVAILABLE;
}

struct tolerance tolerance_of(const struct health_facts *facts)
{
    const struct health_facts ideal = restored(facts);
    const struct cuts now = cuts_of(facts, NOBODY), best = cuts_of(&ideal, NOBODY);
    struct tolerance t = {.designed = survived(best.least), .cause = CAUSE_CONTRACT};
    struct line line = {.buf = t.text, .size = sizeof t.text};
    t.failures = smaller(survived(now.least), t.designed); /* TO2: a move adds a replica */
    if (best.failover < smaller(best.replicas, best.chunks)) {
        t.cause = CAUSE_REGISTRY_SIZE;
        say_registry_size(&ideal.registry, &(struct line){t.designed_text, sizeof t.text, 0});
    }
    if (now.least < best.least)
        t.cause = say_fault(facts, &now, &line);
    else
        line_add(&line, "%s", t.designed_text[0] ? t.designed_text : "its contract allows no more");
    INVARIANT(t.failures == t.designed || t.cause > CAUSE_REGISTRY_SIZE); /* TO3 */
    return t;
}

static bool has_replica(const struct health_facts *f, uint32_t node)
{
    for (uint32_t i = 0; i < f->replica_count; i++)
        if (f->replicas[i].node == node)
            return true;
    return false;
}

bool tolerance_needs(const struct health_facts *facts, uint32_t node)
{
    uint32_t with = cuts_of(facts, NOBODY).least;
    INVARIANT(node != NOBODY);
    if (with == 0)
        return has_replica(facts, node);
    return with == 1 && cuts_of(facts, node).least == 0; /* TO4 */
}
