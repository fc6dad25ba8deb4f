/* SPDX-License-Identifier: MIT
 *
 * places.h: which nodes may hold a volume's replicas, by its contract, its pins and the racks. Each
 * refusal comes with a sentence.
 */
#ifndef PACTFS_CORE_CELL_PLACES_H
#define PACTFS_CORE_CELL_PLACES_H

#include "core/cell/plane.h"
#include "core/wire/features.h"

/* Have all nodes of the cell that feature? */
enum err places_all_have(const struct catalog *catalog, enum wire_feature feature,
                         struct store_error *why);
/* Has the cell the nodes that the contract names, and among those of `on`? */
enum err places_sound(const struct catalog *catalog, const struct contract *contract,
                      const struct placement_on *on, struct store_error *why);
/* The node that the contract names as its witness; 0: it names none that stays in the cell. */
uint32_t places_named_witness(const struct catalog *catalog, const struct contract *contract);

/* Does the node stay, and do the pins allow it? */
bool places_may_hold(const struct placement_on *on, const struct record_node *node);
/* Does it run with a writable disk, and does the contract give it data and a vote? */
bool places_may_lead(const struct catalog *catalog, const struct contract *contract, uint32_t node);
/* With domain = rack, a number for the node's label `rack`, or for the lack of one. Else 0. */
uint64_t places_rack(const struct catalog *catalog, const struct contract *contract, uint32_t node);
/* Has the registry told enough, since the node started, to say where such a volume belongs? */
bool places_known(const struct catalog *catalog, const struct contract *contract);
/* The failure domains of the nodes that may hold it, but for the node `without`. */
uint32_t places_domains(const struct catalog *catalog, const struct contract *contract,
                        const struct placement_on *on, uint32_t without);
/* With domain = rack: is there a rack for each replica? */
enum err places_have_racks(const struct catalog *catalog, const struct contract *contract,
                           const struct placement_on *on, struct store_error *why);
/* Can each of the record's nodes take one more replica? */
enum err places_have_slots(const struct plane *plane, const struct record_volume *record,
                           struct store_error *why);
/* How many of so many replicas have no node that could ever hold them. */
uint32_t places_missing(const struct catalog *catalog, const struct placement_on *on,
                        uint32_t replicas);

static inline uint64_t places_free_bytes(const struct cell_node *node)
{
    return node->total ? node->available : node->record.disk_available;
}

/* The nodes as placement.h wants them, for a volume with that contract; returns how many. */
uint32_t places_nodes(const struct plane *plane, const struct contract *contract,
                      struct placement_node nodes[CELL_NODES_MAX]);

enum founder_choice { FOUNDER_IN_ORDER, FOUNDER_FEWEST_PRIMARIES };
/* The first replica founds the volume, and is its first primary: puts one there that may lead. */
void places_founder_first(const struct catalog *catalog, const struct contract *contract,
                          enum founder_choice choice, struct placement *p);

#endif
