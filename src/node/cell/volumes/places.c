/* SPDX-License-Identifier: MIT
 *
 * places.c: see places.h.
 */
#include "node/cell/volumes/places.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "core/contract/pages.h"
#include "core/contract/traits.h"
#include "io/json.h"
#include "node/cell/health/home_disk.h"
#include "node/cell/labels/labels.h"
#include "node/cell/volumes/trusted.h"

#define SILENT_NS (1000 * CELL_MS) /* beyond `failover`: then a replica is away */

static bool votes(const struct cell_volume *volume)
{
    return (volume->sound && contract_traits(&volume->contract)->quorum) || trusts_nobody(volume);
}

/* Who is away stays in the view. */
static bool stays(const struct cell_volume *volume)
{
    return votes(volume) || (volume->sound && contract_is_lazy(&volume->contract));
}

/* --- failure domains --- */

bool places_may_hold(const struct contract *contract, const struct placement_on *on,
                     const struct record_node *node)
{
    return !node->leaving && places_speaks(contract, node) && placement_allows(on, node->number);
}

uint64_t places_rack(const struct cell *cell, const struct contract *contract, uint32_t node)
{
    struct label label;
    if (!contract->by_rack)
        return 0;
    for (const char *at = labels_of_node(cell, node); labels_next(&at, &label);)
        if (strcmp(label.key, "rack") == 0)
            return checksum64(label.value, strlen(label.value), 0) | 2;
    return 1;
}

bool places_known(const struct cell *cell, const struct contract *contract)
{
    return !contract->by_rack ||
           (cell->labels && (cell->labels->mirror.filled || cell->labels->mirror.restored));
}

uint32_t places_domains(const struct cell *cell, const struct contract *contract,
                        const struct placement_on *on, uint32_t without)
{
    uint64_t racks[CELL_NODES_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < cell->node_count; i++) {
        const struct record_node *node = &cell->nodes[i].record;
        uint32_t at = 0;
        if (node->number == without || !places_may_hold(contract, on, node))
            continue;
        racks[count] = places_rack(cell, contract, node->number);
        while (at < count && (!racks[count] || racks[at] != racks[count]))
            at++;
        count += at == count;
    }
    return count;
}

enum err places_have_racks(const struct cell *cell, const struct contract *contract,
                           const struct placement_on *on, struct store_error *why)
{
    uint32_t racks = places_domains(cell, contract, on, 0);
    if (!contract->by_rack || racks >= contract->replicas)
        return OK;
    return err_say(why, ERR_NO_VIEW,
                   "With domain = rack, %u replicas need as many racks, and the volume's nodes are "
                   "in %u. Name each node's rack: pactfs nodes label NODE rack=NAME",
                   contract->replicas, racks);
}

/* --- nodes that a contract names --- */

enum err places_all_have(const struct cell *cell, enum wire_feature feature,
                         struct store_error *why)
{
    enum err err = OK;
    for (uint32_t i = 0; err == OK && i < cell->node_count; i++) {
        const struct record_node *node = &cell->nodes[i].record;
        err = wire_require(node->wire_version, feature, node->name, why);
    }
    return err;
}

bool places_speaks(const struct contract *contract, const struct record_node *node)
{
    return wire_has(node->wire_version, wire_record_feature(contract));
}

static const struct record_node *node_called(const struct cell *cell, const char *name)
{
    for (uint32_t i = 0; i < cell->node_count; i++)
        if (strcasecmp(cell->nodes[i].record.name, name) == 0)
            return &cell->nodes[i].record;
    return NULL;
}

static enum err no_such_node(const struct cell *cell, const char *key, const char *name,
                             struct store_error *why)
{
    char there[300] = "";
    size_t used = 0;
    for (uint32_t i = 0; i < cell->node_count && used < sizeof there; i++)
        used += (size_t)snprintf(there + used, sizeof there - used, "%s%s", i ? ", " : "",
                                 cell->nodes[i].record.name);
    return err_say(why, ERR_CONTRACT,
                   "'%s' names '%s', and the cell has no node of that name. It has: %s%s.", key,
                   name, there, used >= sizeof there ? "..." : "");
}

static enum err check_name(const struct cell *cell, const char *key, const char *name,
                           const struct placement_on *on, struct store_error *why)
{
    const struct record_node *node = node_called(cell, name);
    if (!node)
        return no_such_node(cell, key, name, why);
    if (node->leaving)
        return err_say(why, ERR_CONTRACT, "'%s' names '%s', which is leaving the cell.", key, name);
    if (!placement_allows(on, node->number))
        return err_say(why, ERR_CONTRACT,
                       "'%s' names '%s', but the replicas are pinned to other nodes (--on). Name "
                       "it there as well, or leave it out here.",
                       key, name);
    return OK;
}

static enum err check_version(const struct contract *contract, const struct record_node *node,
                              struct store_error *why)
{
    return wire_require(node->wire_version, wire_record_feature(contract), node->name, why);
}

enum err places_read(const struct cell *cell, const struct contract *contract,
                     const struct record_volume *record, struct store_error *why)
{
    enum err err = OK;
    for (uint32_t i = 0; i < cell->node_count && err == OK; i++)
        for (uint32_t j = 0; j < record->replica_count && err == OK; j++)
            if (record->replicas[j] == cell->nodes[i].record.number)
                err = check_version(contract, &cell->nodes[i].record, why);
    return err;
}

enum err places_sound(const struct cell *cell, const struct contract *contract,
                      const struct placement_on *on, struct store_error *why)
{
    enum err err = OK;
    for (uint32_t i = 0; i < contract->vote_count && err == OK; i++)
        err = check_name(cell, "votes", contract->votes[i].node, on, why);
    if (err == OK && contract->witness[0])
        err = check_name(cell, "witness", contract->witness, on, why);
    for (uint32_t i = 0; i < cell->node_count && err == OK; i++) {
        const struct record_node *node = &cell->nodes[i].record;
        bool named = contract_mentions(contract, node->name) ||
                     (on->count && placement_allows(on, node->number));
        if (named)
            err = check_version(contract, node, why);
    }
    return err;
}

enum err places_witness_may_move(const struct cell *cell, const struct cell_volume *volume,
                                 const struct contract *after, struct store_error *why)
{
    const struct record_node *old = node_called(cell, volume->contract.witness);
    const struct record_node *new = node_called(cell, after->witness);
    if (!new)
        return no_such_node(cell, "witness", after->witness, why);
    if (volume_names(volume, new->number))
        return err_say(why, ERR_CONTRACT,
                       "Node %s has a replica of '%s', and cannot become its witness. Name a node "
                       "that has none.",
                       new->name, volume->record.name);
    /* A primary of release 0.2 would drop a replica with data instead of a witness that runs. */
    if (old && volume_names(volume, old->number) && node_alive(cell, old->number))
        return err_say(why, ERR_CONTRACT,
                       "The witness on %s is running, and only a lost one can be replaced. Stop "
                       "that node first.",
                       old->name);
    return OK;
}

/* One that is to come: does it take the place of a witness whose node leaves? As the replicas
 * choose (primary_backup/quorum/poll.c), who do not know that. */
static bool follows_witness(struct cell *cell, const struct places_view *view, uint32_t node)
{
    const struct cell_volume *volume = view->volume;
    const struct contract *contract = &volume->contract;
    uint32_t copies = 0, witnesses = 0;
    for (uint32_t i = 0; i < volume->view.count; i++) {
        const struct cell_node *row = cell_node(cell, volume->view.members[i]);
        if (!row || row->record.leaving || !volume_names(volume, row->record.number))
            continue;
        witnesses += places_is_witness(view, row->record.number);
        copies += !places_is_witness(view, row->record.number);
    }
    return view->known && !view_has(&volume->view, node) && witnesses < contract->witnesses &&
           copies >= contract->replicas - contract->witnesses;
}

uint32_t places_of(struct cell *cell, const struct cell_volume *volume,
                   struct rm_place places[GROUP_MAX])
{
    const struct record_volume *record = &volume->record;
    struct places_view view;
    places_look(cell, volume, &view);
    for (uint32_t i = 0; i < record->replica_count; i++) {
        const struct cell_node *node = cell_node(cell, record->replicas[i]);
        places[i] = (struct rm_place){.node = record->replicas[i], .votes = 1};
        if (!node || !votes(volume))
            continue;
        places[i].votes = contract_votes_of(&volume->contract, node->record.name);
        places[i].witness = volume->contract.witness[0]
                                ? strcasecmp(volume->contract.witness, node->record.name) == 0
                                : follows_witness(cell, &view, record->replicas[i]);
    }
    return record->replica_count;
}

bool places_witness_here(const struct cell *cell, const struct cell_volume *volume)
{
    return votes(volume) && strcasecmp(volume->contract.witness, cell->file.self) == 0;
}

void places_founder_first(struct cell *cell, const struct contract *contract, struct placement *p)
{
    for (uint32_t i = 0; i < p->count; i++) {
        uint32_t number = p->replicas[i];
        const char *name = cell_node(cell, number)->record.name;
        if (!node_alive(cell, number) || node_read_only(cell, number) ||
            strcasecmp(contract->witness, name) == 0 || contract_votes_of(contract, name) == 0)
            continue;
        memmove(&p->replicas[1], &p->replicas[0], i * sizeof *p->replicas);
        p->replicas[0] = number;
        return;
    }
}

/* --- who is there --- */

static const struct rm_peer *peer_of(const struct places_view *view, uint32_t node)
{
    for (uint32_t i = 0; view->known && i < view->status.peer_count; i++)
        if (view->status.peers[i].node == node)
            return &view->status.peers[i];
    return NULL;
}

/* The primary hears of the others all the time, and where each takes changes alone, all do. */
bool places_knows(const struct places_view *view)
{
    return view->known && (view->status.leads ||
                           (view->status.member && contract_is_lazy(&view->volume->contract)));
}

/* Who else asks knows which nodes run. */
static bool is_silent(const struct cell *cell, const struct places_view *view, uint32_t node)
{
    const struct rm_peer *peer = places_knows(view) ? peer_of(view, node) : NULL;
    if (node == cell->file.node)
        return !view->known;
    if (peer && contract_is_lazy(&view->volume->contract) && !peer->member)
        return true; /* it has no copy yet */
    if (peer)
        return peer->heard_ns > view->volume->contract.failover_ns + SILENT_NS;
    return cell->alive_known && !node_alive(cell, node);
}

static bool keeps_votes_only(const struct cell *cell, const struct places_view *view, uint32_t node)
{
    const struct rm_peer *peer = peer_of(view, node);
    const struct cell_node *row = cell_node((struct cell *)(uintptr_t)cell, node);
    if (view->known && node == cell->file.node)
        return strcmp(view->status.part, "witness") == 0;
    return peer ? peer->witness
                : row && strcasecmp(view->volume->contract.witness, row->record.name) == 0;
}

/* As core/replica/primary_backup/quorum/poll.c counts: by the contract, once all are there that it
 * speaks of. */
static void count_needed(struct places_view *view)
{
    const struct contract *contract = &view->volume->contract;
    bool complete = view->votes == contract_votes(contract);
    view->write = complete ? contract->write_votes : view->votes / 2 + 1;
    view->read = complete ? contract->read_votes : view->votes - view->write + 1;
}

void places_look(struct cell *cell, const struct cell_volume *volume, struct places_view *out)
{
    struct replica_manager *manager = host_manager(volume);
    *out = (struct places_view){.volume = volume, .known = manager != NULL};
    if (manager)
        rm_status(manager, &out->status);
    for (uint32_t i = 0; stays(volume) && i < volume->view.count; i++) {
        uint32_t node = volume->view.members[i];
        const struct cell_node *row = cell_node(cell, node);
        bool there = !is_silent(cell, out, node);
        out->away |= (uint32_t)!there << i;
        if (!votes(volume))
            continue;
        uint32_t has = row ? contract_votes_of(&volume->contract, row->record.name) : 1;
        bool witness = keeps_votes_only(cell, out, node);
        out->witnesses |= (uint32_t)witness << i;
        out->votes += has;
        out->votes_there += there ? has : 0;
        out->copies_there += there && !witness;
    }
    if (!votes(volume))
        return;
    count_needed(out);
    out->status.serves = out->status.serves && out->votes_there >= out->read;
    out->status.writes = out->status.serves && out->votes_there >= out->write &&
                         out->copies_there >= volume->contract.least;
}

static bool has_bit(const struct places_view *view, uint32_t bits, uint32_t node)
{
    for (uint32_t i = 0; i < view->volume->view.count; i++)
        if (view->volume->view.members[i] == node)
            return bits >> i & 1;
    return false;
}

bool places_there(const struct places_view *view, uint32_t node)
{
    return view_has(&view->volume->view, node) && !has_bit(view, view->away, node);
}

bool places_is_witness(const struct places_view *view, uint32_t node)
{
    return has_bit(view, view->witnesses, node);
}

static json_t *nodes_in(const struct places_view *view, uint32_t bits)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < view->volume->view.count; i++)
        if (bits >> i & 1)
            json_array_append_new(list, json_integer((json_int_t)view->volume->view.members[i]));
    return list;
}

json_t *places_away(const struct places_view *view)
{
    return nodes_in(view, view->away);
}

json_t *places_json(const struct places_view *view)
{
    if (!votes(view->volume))
        return NULL;
    return json_pack("{s:I, s:I, s:I, s:I, s:I, s:o, s:o}", "all", (json_int_t)view->votes, "there",
                     (json_int_t)view->votes_there, "read", (json_int_t)view->read, "write",
                     (json_int_t)view->write, "copies", (json_int_t)view->copies_there, "away",
                     nodes_in(view, view->away), "witnesses", nodes_in(view, view->witnesses));
}
