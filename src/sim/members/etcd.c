/* SPDX-License-Identifier: MIT
 *
 * etcd.c: the model of etcd's membership. See model.h.
 */
#include "core/base/assert.h"
#include "sim/members/model.h"

#define LEASE_NS (5000 * MODEL_MS)

static struct machine *machine_of(struct model *model, const struct members_entry *entry)
{
    INVARIANT(entry->node >= 1 && entry->node <= model->count);
    return &model->machines[entry->node - 1];
}

struct members_entry *model_entry(struct model *model, uint32_t node)
{
    for (uint32_t i = 0; i < model->list.count; i++)
        if (model->list.entries[i].node == node)
            return &model->list.entries[i];
    return NULL;
}

/* --- who reaches whom --- */

static bool linked(const struct machine *a, const struct machine *b)
{
    struct sim *sim = a->model->system.run->sim;
    return a == b || (!sim_net_is_cut(sim, a->number - 1, b->number - 1) &&
                      !sim_net_is_cut(sim, b->number - 1, a->number - 1));
}

static bool runs(struct model *model, const struct members_entry *entry)
{
    const struct machine *machine = machine_of(model, entry);
    return machine->running && machine->data == entry->id;
}

static bool are_peers(struct model *model, const struct members_entry *a,
                      const struct members_entry *b)
{
    const struct machine *one = machine_of(model, a), *other = machine_of(model, b);
    return runs(model, a) && runs(model, b) && linked(one, other) &&
           (a == b || (!one->firewalled && !other->firewalled));
}

static const struct members_entry *leader_of(struct model *model)
{
    const struct members_entry *first = model->list.entries, *end = first + model->list.count;
    for (const struct members_entry *leader = first; leader < end; leader++) {
        uint32_t voters = 0, votes = 0;
        for (const struct members_entry *voter = first; voter < end; voter++) {
            voters += !voter->learner;
            votes += !voter->learner && are_peers(model, leader, voter);
        }
        if (!leader->learner && votes > voters / 2)
            return leader;
    }
    return NULL;
}

bool model_has_leader(struct model *model)
{
    return leader_of(model) != NULL;
}

static bool follows(struct model *model, const struct members_entry *entry)
{
    const struct members_entry *leader = leader_of(model);
    return leader && are_peers(model, leader, entry);
}

bool model_works(struct model *model, const struct members_entry *entry)
{
    return !entry->learner && follows(model, entry);
}

static bool works_for(struct model *model, const struct members_entry *entry,
                      const struct machine *client)
{
    const struct machine *server = machine_of(model, entry);
    return linked(client, server) && (client == server || !server->hidden) &&
           model_works(model, entry);
}

bool model_serves(struct model *model, const struct machine *client)
{
    for (uint32_t i = 0; i < model->list.count; i++)
        if (works_for(model, &model->list.entries[i], client))
            return true;
    return false;
}

uint64_t model_faults(struct model *model)
{
    uint64_t digest = 0;
    for (const struct machine *a = model->machines; a < model->machines + model->count; a++) {
        digest = digest * 31 + 4 * (uint64_t)a->hidden + 2 * (uint64_t)a->running + a->firewalled;
        for (const struct machine *b = model->machines; b < a; b++)
            digest = digest * 31 + linked(a, b);
    }
    return digest;
}

/* --- time --- */

void model_advance(struct model *model)
{
    uint64_t now = sim_now(model->system.run->sim);
    model->led_ns = !model_has_leader(model) ? 0 : model->led_ns ? model->led_ns : now;
    for (uint32_t i = 0; i < model->list.count; i++) {
        struct members_entry *entry = &model->list.entries[i];
        if (!follows(model, entry))
            continue;
        entry->started = true;
        machine_of(model, entry)->known = model->list;
    }
    for (uint32_t i = 0; i < model->count; i++) /* a new leader restarts all leases */
        if (model->led_ns && now - model->led_ns > LEASE_NS &&
            now - model->machines[i].renewed_ns > LEASE_NS)
            model->records[i].node.alive = false;
}

/* --- calls --- */

bool model_list(struct model *model, struct machine *client, bool probes, struct model_list *out)
{
    if (probes && model_serves(model, client)) {
        *out = model->list;
        for (uint32_t i = 0; i < out->count; i++)
            out->entries[i].works = works_for(model, &model->list.entries[i], client);
        return true;
    }
    uint32_t first = chance_below(&client->chance, model->count);
    for (uint32_t i = 0; i < model->count; i++) {
        const struct machine *asked = &model->machines[(first + i) % model->count];
        if (asked->running && asked->known.count && linked(client, asked)) {
            *out = asked->known;
            return true;
        }
    }
    return false;
}

static bool add(struct model *model, uint32_t node)
{
    struct model_list *list = &model->list;
    for (uint32_t i = 0; i < list->count; i++)
        if (list->entries[i].learner || list->entries[i].node == node)
            return false;
    INVARIANT(list->count < MEMBERS_MAX);
    list->moved[list->count] = false;
    list->entries[list->count++] =
        (struct members_entry){.id = ++model->serial, .node = node, .learner = true};
    return true;
}

static bool apply(struct model *model, const struct machine *client)
{
    struct model_list *list = &model->list;
    uint32_t at = 0;
    if (client->action.verb == MEMBERS_ADD)
        return add(model, client->number);
    while (at < list->count && list->entries[at].id != client->action.id)
        at++;
    if (at == list->count)
        return client->action.verb == MEMBERS_REMOVE;
    if (client->action.verb == MEMBERS_UPDATE) {
        list->moved[at] = false;
    } else if (client->action.verb == MEMBERS_PROMOTE) {
        /* etcd looks only at the log, which a learner may have although it is cut off now */
        list->entries[at].learner &= !list->entries[at].started;
        return !list->entries[at].learner;
    } else {
        struct machine *removed = machine_of(model, &list->entries[at]);
        bool hears = follows(model, &list->entries[at]);
        list->entries[at] = list->entries[--list->count];
        list->moved[at] = list->moved[list->count];
        if (hears)
            model_machine_crash_etcd(removed);
    }
    return true;
}

bool model_change(struct model *model, struct machine *client)
{
    if (!model_serves(model, client))
        return false;
    bool second_voter = client->action.verb == MEMBERS_PROMOTE && model->list.count == 2;
    bool excused = second_voter || client->probed_faults != model_faults(model);
    bool done = apply(model, client);
    if (!model_has_leader(model) && !excused)
        run_broken(model->system.run, "majority",
                   "node %u has %s a member, and the remaining voters that work are no majority",
                   client->number, client->action.verb == MEMBERS_REMOVE ? "removed" : "promoted");
    return done;
}
