/* SPDX-License-Identifier: MIT
 *
 * places.h: the replicas of a volume, as its contract names their nodes: who has how many votes,
 * and who is a witness. And which of them are there: where replicas vote, or answer alone, who is
 * away stays in the view.
 */
#ifndef PACTFS_NODE_CELL_PLACES_H
#define PACTFS_NODE_CELL_PLACES_H

#include "node/cell/cell_private.h"

/* Can the node's version read such a contract? */
bool places_speaks(const struct contract *contract, const struct record_node *node);
/* Can all nodes that have a replica of the volume? Others would stop theirs. `why` names one. */
enum err places_read(const struct cell *cell, const struct contract *contract,
                     const struct record_volume *record, struct store_error *why);
/* Have all nodes of the cell that feature? `why` names one that has not. */
enum err places_all_have(const struct cell *cell, enum wire_feature feature,
                         struct store_error *why);
/* Has the cell the nodes that the contract names, new enough, and among those of `on`? `why` says
 * what is wrong. */
enum err places_sound(const struct cell *cell, const struct contract *contract,
                      const struct placement_on *on, struct store_error *why);

/* Does the node stay, and may it have data of such a volume? */
bool places_may_hold(const struct contract *contract, const struct placement_on *on,
                     const struct record_node *node);
/* With domain = rack, a number for the node's label `rack`, or for the lack of one. Else 0. */
uint64_t places_rack(const struct cell *cell, const struct contract *contract, uint32_t node);
/* Has the registry told enough, since the node started, to say where such a volume belongs? */
bool places_known(const struct cell *cell, const struct contract *contract);
/* The failure domains of the nodes that may hold it, but for the node `without`. */
uint32_t places_domains(const struct cell *cell, const struct contract *contract,
                        const struct placement_on *on, uint32_t without);

/* With domain = rack: is there a rack for each replica? With a sentence. */
enum err places_have_racks(const struct cell *cell, const struct contract *contract,
                           const struct placement_on *on, struct store_error *why);

/* For the replica manager; returns how many. */
uint32_t places_of(struct cell *cell, const struct cell_volume *volume,
                   struct rm_place places[GROUP_MAX]);
/* May the volume get the contract `after`, which names another witness? With a sentence. */
enum err places_witness_may_move(const struct cell *cell, const struct cell_volume *volume,
                                 const struct contract *after, struct store_error *why);
/* Does the contract say that this node's replica is the witness? */
bool places_witness_here(const struct cell *cell, const struct cell_volume *volume);
/* Who makes the volume comes first: a node that runs, and has data and a vote. */
void places_founder_first(struct cell *cell, const struct contract *contract, struct placement *p);

/* What is known here of a volume's replicas. */
struct places_view {
    const struct cell_volume *volume;
    bool known;              /* a replica manager here says `status` */
    struct rm_status status; /* where replicas vote, `serves` and `writes` only with enough votes */
    uint32_t away, witnesses; /* bit i: view.members[i] */
    /* where replicas vote */
    uint32_t votes, votes_there, read, write; /* all; in reach; that a read, and a write need */
    uint32_t copies_there;
};
void places_look(struct cell *cell, const struct cell_volume *volume, struct places_view *out);
/* Is what the replica here says of the others the latest? */
bool places_knows(const struct places_view *view);
bool places_there(const struct places_view *view, uint32_t node); /* in the view, and in reach */
bool places_is_witness(const struct places_view *view, uint32_t node);
json_t *places_away(const struct places_view *view); /* the numbers of those */
/* NULL: they do not vote. */
json_t *places_json(const struct places_view *view);

#endif
