/* SPDX-License-Identifier: MIT
 *
 * stalls.c: judges what the nodes say that they wait for, against the world.
 *
 * Promise
 *   stalls   Work that has stood still for 30 s has a finding, and the cause that it names is true.
 *            That is judged once the faults have stayed the same for 15 s, and while every node
 *            reaches the registry.
 */
#include "sim/control/stalls.h"

#include "sim/control/control.h"

#define STILL_NS (30 * SECOND)
#define CALM_NS  (15 * SECOND)

static uint64_t mix(uint64_t digest, uint64_t value)
{
    return checksum64(&value, sizeof value, digest);
}

/* For how long the digest has been the same. */
static uint64_t unchanged_ns(const struct world *world, struct stillness *s, uint64_t digest)
{
    if (s->digest != digest || !s->since_ns)
        *s = (struct stillness){digest, world_now(world)};
    return world_now(world) - s->since_ns;
}

static bool is_calm(struct world *world)
{
    uint64_t digest = world->registry_faults;
    for (const struct machine *m = world->machines; m < world->machines + world->machine_count; m++)
        digest = mix(mix(digest, m->number),
                     machine_runs(m) ? m->plane->started_ns * 2 + 1 + machine_has_space(m) : 0);
    for (uint32_t n = 1; n <= world->last_number; n++)
        digest = mix(digest, 4u * world->nodes[n].exists + 2u * world->nodes[n].leaving +
                                 (world->nodes[n].replicas >= world->replicas_max));
    return unchanged_ns(world, &world->faults, digest) >= CALM_NS && !world->registry_faults;
}

/* --- the truth --- */

static bool has_space(const struct world *world, uint32_t node)
{
    return machine_has_space(world->nodes[node].machine);
}

static bool stays(const struct world *world, uint32_t node)
{
    return world->nodes[node].exists && !world->nodes[node].leaving;
}

/* It would get a replica, if it ran and had room. */
static bool is_eligible(const struct world *world, const struct volume_state *v, uint32_t node)
{
    return stays(world, node) && placement_allows(&v->on, node) && !oracle_names(&v->record, node);
}

struct census {
    uint32_t eligible, spares, unpinned, with_data;
    bool has_order; /* a move or a departure depends on it */
    bool is_short;  /* a replica is missing, or is not current */
};

static struct census take_census(const struct world *world, const struct volume_state *v)
{
    struct census c = {.has_order = v->record.move.to != 0};
    const uint32_t wanted =
        v->on.count && v->on.count < v->contract.replicas ? v->on.count : v->contract.replicas;
    uint32_t current = 0;
    for (uint32_t n = 1; n <= world->last_number; n++) {
        const bool runs = world_runs(world, n), holds = oracle_names(&v->record, n);
        const bool counts = holds && runs && stays(world, n) && placement_allows(&v->on, n) &&
                            view_has(&v->view, n);
        c.eligible += is_eligible(world, v, n);
        c.spares += is_eligible(world, v, n) && runs && has_space(world, n) &&
                    world->nodes[n].replicas < world->replicas_max;
        c.unpinned += stays(world, n) && runs && !holds && !placement_allows(&v->on, n);
        c.has_order |= holds && world->nodes[n].leaving;
        c.with_data += counts && !world_is_witness(world, v, n);
        current += counts;
    }
    c.is_short = current < wanted;
    return c;
}

static bool is(const struct wait_report *wait, const char *cause)
{
    return strcmp(wait->cause, cause) == 0;
}

/* A cause that this world cannot have is false. */
static bool is_true(const struct world *world, const struct volume_state *v,
                    const struct wait_report *wait)
{
    const struct census c = take_census(world, v);
    const uint32_t node = wait->node;
    const bool runs = node && world_runs(world, node), holds = oracle_names(&v->record, node);
    if (is(wait, "node-down"))
        return !runs &&
               (holds || view_has(&v->view, node) || (is_eligible(world, v, node) && !c.spares));
    if (is(wait, "disk"))
        return runs && holds && !has_space(world, node);
    if (is(wait, "space"))
        return runs && is_eligible(world, v, node) && !has_space(world, node) && !c.spares;
    if (is(wait, "replica-limit"))
        return is_eligible(world, v, node) && world->nodes[node].replicas >= world->replicas_max &&
               !c.spares;
    if (is(wait, "pins") || is(wait, "nodes"))
        return !c.eligible && is(wait, "pins") == (c.unpinned > 0);
    if (is(wait, "replica-silent") || is(wait, "primary"))
        return runs && !store_is_open(world->nodes[node].machine, v->record.identity.uuid);
    if (is(wait, "successor"))
        return !c.with_data;
    if (is(wait, "group-limit"))
        return v->record.replica_count == GROUP_MAX;
    if (is(wait, "owner"))
        return contract_traits(&v->contract)->byzantine;
    return is(wait, "other-cell") && view_is_away(&v->view);
}

static bool is_true_of_chunks(const struct world *world, const struct volume_state *v,
                              const struct wait_report *wait)
{
    if (!v)
        return world->storage && is(wait, "chunks");
    if (is(wait, "deleted-volume"))
        return v->record.deleted && v->contract.data == DATA_CHUNKS;
    if (is(wait, "release"))
        return v->record.chunks_held;
    return world->storage && (is(wait, "unreadable") || is(wait, "chunk-disk") ||
                              is(wait, "primary") || is_true(world, v, wait));
}

/* --- the findings --- */

/* The findings of one second; they are made when the first stall needs them. */
struct hearing {
    struct world *world;
    const struct machine *observer;
    struct arena arena;
    bool diagnosed;
    struct sim_findings findings;
};

/* Of a volume, or with `volume` NULL of the node `leaver`, which has no replica left. */
static void judge(struct hearing *h, const struct volume_state *volume, uint32_t leaver)
{
    struct world *world = h->world;
    struct run *run = world->system.run;
    uint32_t count = 0;
    if (!h->diagnosed) {
        const struct diagnosis diagnosis = findings_diagnose(h->observer, &h->arena);
        h->findings = findings_of_waits(world, &diagnosis, &h->arena);
        h->diagnosed = true;
    }
    EACH_ROW (f, h->findings) {
        const bool of_node = f->leaver && !f->of_replicas;
        if (volume ? f->volume != volume || !f->of_replicas : f->leaver != leaver)
            continue;
        count++;
        if (!(of_node ? is_true_of_chunks : is_true)(world, f->volume, &f->wait))
            run_broken(run, "stalls", "a finding names a false cause: %s", f->wait.text);
    }
    if (!count)
        run_broken(run, "stalls", "%s has stood still for 30 s, and no finding says why",
                   volume ? volume->record.name : world->nodes[leaver].name);
}

static uint64_t digest_of(const struct volume_state *v)
{
    uint64_t digest = mix(mix(v->view.number, v->contract.replicas), v->record.move.to);
    digest = checksum64(v->on.nodes, v->on.count * sizeof *v->on.nodes, digest);
    for (uint32_t i = 0; i < v->record.replica_count; i++)
        digest = mix(mix(digest, v->copies[i].node), v->copies[i].done_ns + v->copies[i].missed_ns);
    return checksum64(v->record.name, strlen(v->record.name), digest);
}

/* Without a primary and without an order, a volume's health says all, and no controller waits. */
static bool has_work(const struct world *world, const struct volume_state *v)
{
    if (!v->exists || v->record.deleted)
        return false;
    const struct census c = take_census(world, v);
    const bool is_led =
        !view_is_away(&v->view) && !contract_traits(&v->contract)->byzantine &&
        world_runs(world, v->view.primary) && !world_is_stranded(world, v) &&
        store_is_open(world->nodes[v->view.primary].machine, v->record.identity.uuid);
    return c.has_order || (!v->view.number && !contract_traits(&v->contract)->byzantine) ||
           (is_led && c.is_short);
}

static const struct machine *leader_of(const struct world *world)
{
    for (uint32_t n = 1; n <= world->last_number; n++)
        if (stays(world, n) && world_runs(world, n))
            return world->nodes[n].machine;
    return NULL;
}

/* A stall that was judged is judged again after another 30 s. */
void stalls_check(struct world *world)
{
    struct hearing hearing = {.world = world, .observer = leader_of(world)};
    const bool judges = is_calm(world) && hearing.observer;
    arena_init(&hearing.arena);
    for (struct volume_state *v = world->volumes; v < world->volumes + world->volume_count; v++) {
        if (!has_work(world, v))
            v->still.since_ns = 0;
        else if (unchanged_ns(world, &v->still, digest_of(v)) >= STILL_NS && judges) {
            judge(&hearing, v, 0);
            v->still.since_ns = 0;
        }
    }
    for (uint32_t n = 1; n <= world->last_number; n++) {
        struct node_state *node = &world->nodes[n];
        if (!node->leaving || node->replicas)
            node->still.since_ns = 0;
        else if (unchanged_ns(world, &node->still, world->volume_changes) >= STILL_NS && judges) {
            judge(&hearing, NULL, n);
            node->still.since_ns = 0;
        }
    }
    arena_free(&hearing.arena);
}
