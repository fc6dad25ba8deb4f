/* SPDX-License-Identifier: MIT
 *
 * labels.h: the labels of a cell's volumes and nodes, and placement by them. They have registry
 * keys of their own, because older nodes would drop new fields of a record:
 *
 *     label/volume/UUID, label/node/N    a label set (core/labels/labels.h)
 *     label/on/UUID                      the value of on/UUID, a line break, and a selector
 *
 * The leader translates a volume's selector into on/UUID, which nodes of every version obey.
 *
 * Invariants
 *   LC1  These labels grant no rights. Guests and restricted clients see only their volumes'.
 *   LC2  A selector counts only while on/UUID is what was written with it. So naming nodes through
 *        an older node ends it, too.
 *   LC3  A change of labels never lowers a volume's number of replicas (placement.h, P8).
 */
#ifndef PACTFS_NODE_CELL_LABELS_H
#define PACTFS_NODE_CELL_LABELS_H

#include "core/labels/labels.h"
#include "node/cell/ask.h"
#include "node/cell/cell_private.h"
#include "node/cell/registry/edit.h"
#include "node/cell/registry/mirror.h"

struct cell_labels {
    struct mirror mirror;
    bool editing;    /* the leader has a change under way */
    uint32_t owners; /* volumes and nodes, when no key was orphaned */
};

/* --- labels.c --- */

void labels_begin(struct cell *cell);
void labels_end(struct cell *cell);
/* Label sets; valid until control returns to the loop. */
const char *labels_of_volume(const struct cell *cell, const struct cell_volume *volume);
const char *labels_of_uuid(const struct cell *cell, const uint8_t uuid[16]); /* of a volume */
const char *labels_of_node(const struct cell *cell, uint32_t number);
json_t *labels_json(const char *labels); /* {KEY: VALUE, ...} */
/* The request's "where", or "" without one. NULL: the request has been failed. */
const char *labels_asked(struct ask *ask);

void request_labels(struct ask *ask);
void request_label(struct ask *ask);

/* --- place.c --- */

/* The selector by which the volume is placed, or "". */
const char *place_selector(const struct cell *cell, const struct cell_volume *volume);
/* The nodes that a request's selector stands for. `volume` is NULL for a new one. NO_VIEW, USAGE,
 * REGISTRY: with a sentence. */
struct place_wish {
    const char *selector;
    const struct contract *contract;
    const struct cell_volume *volume;
};
enum err place_choose(struct cell *cell, const struct place_wish *wish, struct placement_on *on,
                      struct store_error *why);
/* Adds on/UUID and label/on/UUID to an edit. `selector` may be NULL, and `on` empty. */
void place_put(struct edit *edit, const uint8_t uuid[16], const struct placement_on *on,
               const char *selector);
/* Adds "on_labels" and "misplaced", the replicas on other nodes, if the volume has a selector. */
void place_report(struct cell *cell, const struct cell_volume *volume, json_t *line);
/* The volumes with a replica on this node whose selector matches the labels `before`, but not those
 * `after`: [{"volume", "on_labels", "moves": another node can take the replica}]. */
json_t *place_displaced(struct cell *cell, uint32_t node, const char *before, const char *after);
/* At the leader, once a second: placement follows the labels, and orphaned keys are deleted. */
void place_tick(struct cell *cell);

#endif
