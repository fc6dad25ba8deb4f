/* SPDX-License-Identifier: MIT
 *
 * admit.c: see admit.h.
 */
#include "core/cell/admit.h"

#include "core/base/assert.h"
#include "core/cell/advice.h"
#include "core/cell/s3_stores.h"

static enum err admit_name(const struct catalog *catalog, const struct applicant *applicant,
                           struct store_error *why)
{
    const char *name = applicant->name;
    const struct cell_volume *same = catalog_volume(catalog, applicant->uuid);
    const struct cell_volume *namesake = catalog_volume_named(catalog, name);
    if (!record_name_sound(name))
        return err_say(why, ERR_USAGE, "'%.80s' is not a valid volume name.", name);
    if (namesake && namesake != same && !namesake->record.deleted)
        return err_say(why, ERR_EXIST, "There is a volume '%s' already.", name);
    if (!same && catalog->volume_count >= CELL_VOLUMES_MAX)
        return err_say(why, ERR_LIMIT,
                       "The cell has %u volumes, which is the maximum. Deleted volumes count until "
                       "they are purged: pactfs volume purge NAME",
                       CELL_VOLUMES_MAX);
    return OK;
}

enum err admit_cold(struct plane *plane, const struct contract *contract,
                    const struct placement_on *on, struct store_error *why)
{
    const struct cold_policy *cold = &contract->cold;
    if (cold->kind == COLD_S3)
        return s3_entry(&plane->catalog, cold->store)->value.len
                   ? OK
                   : s3_refuse_unknown(&plane->catalog, cold->store, why);
    uint32_t domains = places_domains(&plane->catalog, contract, on, 0);
    if (domains >= cold->data + cold->parity)
        return OK;
    return err_say(
        why, ERR_CONTRACT,
        "'cold = rs(%u+%u)' needs %u failure domains, one for each fragment, and the volume can "
        "use %u. Add nodes (pactfs invite), or choose a code with fewer fragments.",
        cold->data, cold->parity, cold->data + cold->parity, domains);
}

static enum err refuse_few(const struct plane *plane, const struct applicant *applicant,
                           const struct placement *p, struct store_error *why)
{
    const struct contract *contract = applicant->contract;
    uint32_t running = 0, full = 0;
    INVARIANT(p->count < contract->replicas);
    for (uint32_t i = 0; i < p->node_count; i++) {
        running += p->nodes[i].alive && !p->nodes[i].leaving;
        full += p->nodes[i].alive && !p->nodes[i].leaving && p->nodes[i].full;
    }
    if (full)
        return err_say(why, ERR_LIMIT,
                       "The contract needs %u replicas, and %u of the %u running nodes %s %u "
                       "already, which is the maximum. Add nodes (pactfs invite), or delete "
                       "volumes.",
                       contract->replicas, full, running, full == 1 ? "has" : "have",
                       plane->replicas_max);
    if (!applicant->needs_all_replicas && p->count == 1 && advice_may_be_single(contract))
        return err_say(why, ERR_NO_VIEW,
                       "The contract needs %u replicas, at least %u to write, and 1 node runs and "
                       "has free space. Add nodes (pactfs invite), or begin with one replica, "
                       "which survives no failure: add replicas=1 to the command",
                       contract->replicas, contract->least);
    if (!applicant->needs_all_replicas)
        return err_say(why, ERR_NO_VIEW,
                       "The contract needs %u replicas, at least %u to write, and %u %s free "
                       "space. Add nodes (pactfs invite), or ask for fewer replicas.",
                       contract->replicas, contract->least, p->count,
                       p->count == 1 ? "node runs and has" : "nodes run and have");
    if (running < contract->replicas) {
        struct line line = {.buf = why->text, .size = sizeof why->text};
        line_add(&line,
                 "The volume '%s' has %u replicas, and the cell has %u running node%s that can "
                 "hold one. Add or upgrade nodes",
                 applicant->name, contract->replicas, running, running == 1 ? "" : "s");
        advice_add_fewer(&line, applicant->name, contract, running);
        return ERR_NO_VIEW;
    }
    return err_say(why, ERR_NOSPC,
                   "The volume '%s' needs %llu MiB of free space on each of %u nodes, and only %u "
                   "have that. Free some space, or add nodes.",
                   applicant->name, (unsigned long long)(p->room >> 20), contract->replicas,
                   p->count);
}

/* Pins and the contract put replicas on nodes that placement would pass over. */
static enum err check_nodes(const struct plane *plane, const struct applicant *applicant,
                            const struct placement *p, struct store_error *why)
{
    struct record_volume record = {.replica_count = p->count};
    INVARIANT(strlen(applicant->name) < sizeof record.name);
    memcpy(record.name, applicant->name, strlen(applicant->name));
    memcpy(record.replicas, p->replicas, sizeof record.replicas);
    for (uint32_t i = 0; i < p->count; i++) {
        const struct cell_node *node = catalog_node(&plane->catalog, p->replicas[i]);
        if (!node || node->record.leaving)
            return err_say(why, ERR_INVAL, "Node %s is leaving the cell. Name another node.",
                           catalog_node_name(&plane->catalog, p->replicas[i]));
    }
    return places_have_slots(plane, &record, why);
}

static enum err place(struct plane *plane, const struct applicant *applicant,
                      struct placement_on *replicas, struct store_error *why)
{
    const struct contract *contract = applicant->contract;
    const struct placement_on *on = applicant->on;
    bool all_named = on->count && on->count <= contract->replicas;
    struct placement_node nodes[CELL_NODES_MAX];
    uint64_t log = applicant->bytes / 4;
    struct placement p = {.nodes = nodes, .room = applicant->bytes + log + ADMIT_ROOM_LEAST};
    p.node_count = places_nodes(plane, contract, nodes);
    p.wanted = placement_keep(on, nodes, p.node_count, contract->replicas);
    if (all_named) {
        p.count = on->count; /* also those that are down just now */
        memcpy(p.replicas, on->nodes, sizeof *on->nodes * on->count);
    } else {
        placement_begin(&p);
    }
    if (!p.count ||
        p.count < (applicant->needs_all_replicas ? contract->replicas : contract->least))
        return refuse_few(plane, applicant, &p, why);
    INVARIANT(p.count <= contract->replicas);
    places_founder_first(&plane->catalog, contract,
                         all_named ? FOUNDER_IN_ORDER : FOUNDER_FEWEST_PRIMARIES, &p);
    replicas->count = p.count;
    memcpy(replicas->nodes, p.replicas, sizeof *p.replicas * p.count);
    return check_nodes(plane, applicant, &p, why);
}

enum err admit_volume(struct plane *plane, const struct applicant *applicant,
                      struct placement_on *replicas, struct store_error *why)
{
    const struct contract *contract = applicant->contract;
    INVARIANT(contract_traits(contract)->replicated);
    enum err err = admit_name(&plane->catalog, applicant, why);
    if (err == OK)
        err = places_sound(&plane->catalog, contract, applicant->on, why);
    if (err == OK)
        err = places_have_racks(&plane->catalog, contract, applicant->on, why);
    if (err == OK)
        err = admit_cold(plane, contract, applicant->on, why);
    return err == OK ? place(plane, applicant, replicas, why) : err;
}

/* --- nodes that are starting --- */

/* A machine that has just joined counts as soon as the registry says that it runs.
 * So do the others when this node has just started, as after a power failure. */
static bool some_start(const struct plane *plane)
{
    const struct catalog *catalog = &plane->catalog;
    bool started = plane_now(plane) - plane->started_ns < ADMIT_WAIT_NS;
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        bool ready = catalog_alive(catalog, node->number);
        bool is_new = plane_wall(plane) - node->joined < (int64_t)ADMIT_WAIT_NS;
        if (!node->leaving && !ready && (started || is_new))
            return true;
    }
    return false;
}

static bool all_ready(const struct plane *plane, const struct contract *contract)
{
    struct placement_node nodes[CELL_NODES_MAX];
    struct placement p = {.nodes = nodes, .room = ADMIT_ROOM_LEAST, .wanted = contract->replicas};
    p.node_count = places_nodes(plane, contract, nodes);
    placement_begin(&p);
    return p.count == contract->replicas &&
           places_sound(&plane->catalog, contract, &(struct placement_on){0}, NULL) != ERR_NOTSUP;
}

bool admit_should_wait(const struct plane *plane, const struct contract *contract, bool names_nodes)
{
    return some_start(plane) && (names_nodes || !all_ready(plane, contract));
}
