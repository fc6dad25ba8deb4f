/* SPDX-License-Identifier: MIT
 *
 * admit.c: see admit.h.
 */
#include "node/cell/volumes/admit.h"

#include <string.h>

#include "node/cell/maintenance.h"
#include "node/cell/volumes/cold.h"
#include "node/cell/volumes/places.h"

enum err admit_name(const struct cell *cell, const char *name, const uint8_t uuid[16],
                    struct store_error *why)
{
    const struct cell_volume *same = volume_of(cell, uuid), *namesake = volume_named(cell, name);
    if (!record_name_sound(name))
        return err_say(why, ERR_USAGE, "'%.80s' is not a valid volume name.", name);
    if (namesake && namesake != same && !namesake->record.deleted)
        return err_say(why, ERR_EXIST, "There is a volume '%s' already.", name);
    if (!same && cell->volume_count >= CELL_VOLUMES_MAX)
        return err_say(why, ERR_LIMIT, "The cell has %u volumes, which is the maximum.",
                       CELL_VOLUMES_MAX);
    return OK;
}

static enum err refuse_few(const struct applicant *applicant, const struct placement *p,
                           struct store_error *why)
{
    const struct contract *contract = applicant->contract;
    uint32_t running = 0;
    for (uint32_t i = 0; i < p->node_count; i++)
        running += p->nodes[i].alive && !p->nodes[i].leaving;
    if (!applicant->needs_all_replicas)
        return err_say(why, ERR_NO_VIEW,
                       "The contract needs %u replicas, at least %u to write, and %u %s free "
                       "space. Add nodes (pactfs invite), or ask for fewer replicas.",
                       contract->replicas, contract->least, p->count,
                       p->count == 1 ? "node runs and has" : "nodes run and have");
    if (running < contract->replicas)
        return err_say(why, ERR_NO_VIEW,
                       "The volume '%s' has %u replicas, and the cell has %u running node%s that "
                       "can hold one. Add or upgrade nodes, or first: pactfs volume set %s "
                       "replicas=%u",
                       applicant->name, contract->replicas, running, running == 1 ? "" : "s",
                       applicant->name, running);
    return err_say(why, ERR_NOSPC,
                   "The volume '%s' needs %llu MiB of free space on each of %u nodes, and only %u "
                   "have that. Free some space, or add nodes.",
                   applicant->name, (unsigned long long)(p->room >> 20), contract->replicas,
                   p->count);
}

static enum err place(struct cell *cell, const struct applicant *applicant,
                      struct placement_on *replicas, struct store_error *why)
{
    const struct contract *contract = applicant->contract;
    const struct placement_on *on = applicant->on;
    struct placement_node nodes[CELL_NODES_MAX];
    uint64_t log = applicant->bytes / 4;
    struct placement p = {.nodes = nodes, .room = applicant->bytes + log + ADMIT_ROOM_LEAST};
    p.node_count = nodes_for_placement(cell, contract, nodes);
    p.wanted = placement_keep(on, nodes, p.node_count, contract->replicas);
    if (on->count && on->count <= contract->replicas) {
        p.count = on->count; /* also those that are down just now */
        memcpy(p.replicas, on->nodes, sizeof *on->nodes * on->count);
    } else {
        placement_begin(&p);
    }
    if (!p.count ||
        p.count < (applicant->needs_all_replicas ? contract->replicas : contract->least))
        return refuse_few(applicant, &p, why);
    INVARIANT(p.count <= GROUP_MAX);
    places_founder_first(cell, contract, &p);
    replicas->count = p.count;
    memcpy(replicas->nodes, p.replicas, sizeof *p.replicas * p.count);
    return OK;
}

enum err admit_volume(struct cell *cell, const struct applicant *applicant,
                      struct placement_on *replicas, struct store_error *why)
{
    const struct contract *contract = applicant->contract;
    enum err err = admit_name(cell, applicant->name, applicant->uuid, why);
    if (err == OK)
        err = places_sound(cell, contract, applicant->on, why);
    if (err == OK)
        err = places_have_racks(cell, contract, applicant->on, why);
    if (err == OK)
        err = cold_possible(cell, contract, applicant->on, why);
    return err == OK ? place(cell, applicant, replicas, why) : err;
}
