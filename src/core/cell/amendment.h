/* SPDX-License-Identifier: MIT
 *
 * amendment.h: the members of a volume with `replicate = byzantine`. Its charter fixes them, and
 * only an amendment that its owner has signed replaces one (core/replica/pbft/charter.h). Each
 * refusal comes with a sentence.
 *
 * Invariants
 *   AM1  One replica is replaced at a time, and only while all that stay are whole: the successor
 *        counts as faulty until it has copied the volume.
 *   AM2  The successor begins with an empty store, on a node that stays and may have one more.
 *   AM3  The record's charter is authentic, and is replaced only by a successor of a later epoch.
 *        That may skip some: the owner remembers those that a restored registry has lost.
 */
#ifndef PACTFS_CORE_CELL_AMENDMENT_H
#define PACTFS_CORE_CELL_AMENDMENT_H

#include "core/cell/command.h"
#include "core/cell/survey.h"
#include "core/replica/pbft/charter.h"

/* Chooses the members for a COMMAND_CREATE, and pins the volume to them. The caller adds keys. */
enum err charter_plan(struct cell_command *command, uint32_t replicas, struct charter *charter);
/* May the node, whose key is the signer's, run a replica of this volume? */
enum err charter_admits(const struct record_volume *record, uint32_t node, struct signer *signer,
                        struct store_error *why);

/* --- before the owner signs --- */

struct amendment_plan {
    uint32_t goes, comes;
    struct store_error why;
};

enum err amendment_applies(const struct cell_volume *volume, struct store_error *why);
/* `on` must be the volume's nodes with one exchanged. `plan` is zeroed. */
enum err amendment_plan(struct amendment_plan *plan, const struct catalog *catalog,
                        const struct cell_volume *volume, const struct placement_on *on);
enum err amendment_check_members(struct amendment_plan *plan, const struct survey *survey);
/* With the answer of the node that comes. */
enum err amendment_check_successor(struct amendment_plan *plan, const struct catalog *catalog,
                                   bool has_replica);

/* --- afterwards --- */

struct amendment {
    struct edit edit; /* first; a command that amendment_make makes */
    /* in */
    uint8_t bytes[RECORD_CHARTER_MAX];
    size_t len;
    /* out */
    uint8_t uuid[16];
    struct charter charter;
    struct store_error why; /* "": the registry's error stands alone */
};

/* Before the edit begins. Without a signer nothing is authentic. */
enum err amendment_verify(struct amendment *amendment, const struct cell_volume *volume,
                          struct signer *signer);
enum err amendment_make(struct edit *edit);

#endif
