/* SPDX-License-Identifier: MIT
 *
 * presence.c: see presence.h.
 */
#include "core/cell/presence.h"

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/controllers.h"
#include "core/contract/node_name.h"

#define SILENT_NS (1000 * CELL_MS) /* beyond `failover`: then a replica is away */

bool places_vote(const struct cell_volume *volume)
{
    return (volume->sound && contract_traits(&volume->contract)->quorum) || trusts_nobody(volume);
}

/* Does a replica that is away stay in the view? */
static bool stays(const struct cell_volume *volume)
{
    return places_vote(volume) || (volume->sound && contract_is_lazy(&volume->contract));
}

const struct rm_peer *places_peer(const struct places_view *view, uint32_t node)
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

/* A node that does not lead goes by the registry's liveness. */
static bool is_silent(const struct catalog *catalog, const struct places_view *view, uint32_t node)
{
    const struct rm_peer *peer = places_knows(view) ? places_peer(view, node) : NULL;
    if (node == catalog->self)
        return !view->known;
    if (peer && contract_is_lazy(&view->volume->contract) && !peer->member)
        return true; /* it has no copy yet */
    if (peer)
        return peer->heard_ns > view->volume->contract.failover_ns + SILENT_NS;
    return catalog->known && !catalog_alive(catalog, node);
}

static bool keeps_votes_only(const struct catalog *catalog, const struct places_view *view,
                             uint32_t node)
{
    const struct rm_peer *peer = places_peer(view, node);
    const struct cell_node *row = catalog_node(catalog, node);
    if (view->known && node == catalog->self)
        return view->status.role == RM_WITNESS;
    return peer ? peer->witness
                : row && contract_same_node(view->volume->contract.witness, row->record.name);
}

/* As core/replica/primary_backup/quorum/poll.c counts: by the contract, once all are there that it
 * speaks of. */
static void count_needed(struct places_view *view)
{
    const struct contract *contract = &view->volume->contract;
    INVARIANT(view->votes_there <= view->votes && view->copies_there <= view->volume->view.count);
    bool complete = view->votes == contract_votes(contract);
    view->write = complete ? contract->write_votes : view->votes / 2 + 1;
    view->read = complete ? contract->read_votes : view->votes - view->write + 1;
}

void places_look(struct plane *plane, const struct cell_volume *volume, struct places_view *out)
{
    const struct catalog *catalog = &plane->catalog;
    INVARIANT(volume->view.count <= GROUP_MAX);
    *out = (struct places_view){.volume = volume};
    out->known = plane->ops->status(plane, volume, &out->status);
    for (uint32_t i = 0; stays(volume) && i < volume->view.count; i++) {
        uint32_t node = volume->view.members[i];
        const struct cell_node *row = catalog_node(catalog, node);
        bool there = !is_silent(catalog, out, node);
        out->away |= (uint32_t)!there << i;
        if (!places_vote(volume))
            continue;
        uint32_t has = row ? contract_votes_of(&volume->contract, row->record.name) : 1;
        bool witness = keeps_votes_only(catalog, out, node);
        out->witnesses |= (uint32_t)witness << i;
        out->votes += has;
        out->votes_there += there ? has : 0;
        out->copies_there += there && !witness;
    }
    if (!places_vote(volume))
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

bool places_misses(const struct places_view *view, uint32_t node)
{
    const struct cell_volume *volume = view->volume;
    const struct rm_peer *peer = places_peer(view, node);
    const bool follows_it = !contract_is_lazy(&volume->contract) && !trusts_nobody(volume) &&
                            node == view->status.view.primary;
    return peer && (places_knows(view) || follows_it) &&
           peer->heard_ns > volume->contract.failover_ns + SILENT_NS;
}

bool places_is_current(const struct places_view *view, uint32_t node)
{
    const struct rm_peer *peer = places_vote(view->volume) ? places_peer(view, node) : NULL;
    return places_there(view, node) && (!peer || !peer->joining || MUTANT(balance_during_repair));
}

bool places_is_witness(const struct places_view *view, uint32_t node)
{
    return has_bit(view, view->witnesses, node);
}

bool places_is_full(const struct places_view *view, uint32_t node)
{
    INVARIANT(view->status.full_count <= GROUP_MAX);
    for (uint32_t i = 0; i < view->status.full_count; i++)
        if (view->status.full[i] == node)
            return true;
    return false;
}

/* --- for the replica manager --- */

static bool keeps_replica(const struct catalog *catalog, const struct cell_volume *volume,
                          uint32_t node)
{
    const struct cell_node *row = catalog_node(catalog, node);
    return row && !row->record.leaving && volume_names(volume, node) &&
           placement_allows(&volume->on, node);
}

static bool has_named_witness(const struct catalog *catalog, const struct cell_volume *volume)
{
    return keeps_replica(catalog, volume, places_named_witness(catalog, &volume->contract));
}

/* PRS1, for a node that is not in the view yet. The replicas would count a witness that is about to
 * go (primary_backup/quorum/poll.c). Newcomers fill the places for data first. */
static bool follows_witness(const struct catalog *catalog, const struct places_view *view,
                            uint32_t node)
{
    const struct cell_volume *volume = view->volume;
    const uint32_t witnesses = volume->contract.witnesses;
    const uint32_t copies = volume->contract.replicas - witnesses;
    uint32_t has_copies = 0, has_witnesses = 0;
    bool witness_goes = false;
    for (uint32_t i = 0; i < volume->view.count; i++) {
        const uint32_t member = volume->view.members[i];
        const bool witness = places_is_witness(view, member);
        const bool kept = keeps_replica(catalog, volume, member);
        witness_goes |= witness && !kept;
        has_witnesses += kept && witness;
        has_copies += kept && !witness;
    }
    for (uint32_t i = 0; witness_goes && volume->record.replicas[i] != node; i++) {
        const uint32_t earlier = volume->record.replicas[i];
        if (!view_has(&volume->view, earlier) && keeps_replica(catalog, volume, earlier))
            ++*(has_copies < copies ? &has_copies : &has_witnesses);
    }
    return view->known && !view_has(&volume->view, node) && has_witnesses < witnesses &&
           has_copies >= copies;
}

uint32_t places_of(struct plane *plane, const struct cell_volume *volume,
                   struct rm_place places[GROUP_MAX])
{
    const struct catalog *catalog = &plane->catalog;
    const struct record_volume *record = &volume->record;
    struct places_view view;
    INVARIANT(record->replica_count <= GROUP_MAX);
    places_look(plane, volume, &view);
    for (uint32_t i = 0; i < record->replica_count; i++) {
        const struct cell_node *node = catalog_node(catalog, record->replicas[i]);
        places[i] = (struct rm_place){.node = record->replicas[i], .votes = 1};
        if (!node || !places_vote(volume))
            continue;
        places[i].votes = contract_votes_of(&volume->contract, node->record.name);
        places[i].witness = contract_same_node(volume->contract.witness, node->record.name) ||
                            (!has_named_witness(catalog, volume) &&
                             follows_witness(catalog, &view, record->replicas[i]));
    }
    return record->replica_count;
}

static bool is_lost(const struct placement *p, uint32_t node)
{
    for (uint32_t i = 0; i < p->count; i++)
        if (p->replicas[i] == node)
            return p->lost >> i & 1;
    return false;
}

/* Without a spare, a surplus witness is the only successor for a replica with data, and must first
 * give up its place. Until then, the replicas with data count as staying. */
static void postpone_departures(const struct placement *p, struct placement_node *nodes)
{
    for (struct placement_node *node = nodes; node < nodes + p->node_count; node++)
        if (!node->witness && view_has(&p->view, node->number))
            node->leaving = false;
}

void places_keep_roles(const struct catalog *catalog, const struct places_view *view,
                       struct placement *p, struct placement_node *nodes)
{
    const struct cell_volume *volume = view->volume;
    const struct contract *contract = &volume->contract;
    const uint32_t named = places_named_witness(catalog, contract);
    uint32_t copies = 0, witnesses = has_named_witness(catalog, volume);
    bool has_surplus = false;
    for (struct placement_node *node = nodes; node < nodes + p->node_count; node++) {
        node->witness = places_is_witness(view, node->number);
        if (node->number == named && node->available >= ASSIGNMENT_ROOM_EXTRA)
            node->available = UINT64_MAX; /* it needs no space for the data */
        if (node->leaving || node->number == named || !volume_names(volume, node->number) ||
            is_lost(p, node->number))
            continue;
        if (!node->witness)
            copies += view_has(&volume->view, node->number);
        else if (witnesses++ < contract->witnesses)
            node->named = true; /* a surplus is among the replicas with data */
        else
            node->leaving = true;
        has_surplus |= node->leaving;
    }
    if (has_surplus && !placement_spare(p))
        postpone_departures(p, nodes);
    if (witnesses < contract->witnesses && copies >= contract->replicas - contract->witnesses &&
        !volume->record.move.to)
        p->room = ASSIGNMENT_ROOM_EXTRA; /* the next replica is a witness */
}

bool places_witness_here(const struct catalog *catalog, const struct cell_volume *volume)
{
    return places_vote(volume) &&
           contract_same_node(volume->contract.witness, catalog_node_name(catalog, catalog->self));
}

enum err places_witness_may_move(struct plane *plane, const struct cell_volume *volume,
                                 const struct contract *after, struct store_error *why)
{
    const struct catalog *catalog = &plane->catalog;
    const uint32_t old = places_named_witness(catalog, &volume->contract);
    const uint32_t new = places_named_witness(catalog, after);
    struct places_view view;
    places_look(plane, volume, &view);
    if (volume_names(volume, new) && !(places_knows(&view) && places_is_witness(&view, new)))
        return err_say(why, ERR_CONTRACT,
                       "Node %s has a replica of '%s', and cannot become its witness. Name a node "
                       "that has none%s.",
                       catalog_node_name(catalog, new), volume->record.name,
                       old || places_knows(&view)
                           ? ""
                           : ". If it is the witness already, run this on the primary's node");
    return OK;
}
