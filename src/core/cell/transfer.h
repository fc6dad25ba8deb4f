/* SPDX-License-Identifier: MIT
 *
 * transfer.h: a cell's decisions about volumes that move between cells. Commands begin, admit and
 * cancel a move, core/migration copies and switches, and the leader retires what is not here.
 *
 * Invariants
 *   MN3  The source keeps its replicas until the target has reported that it serves, and for as
 *        long as a deleted volume's after that, or until a purge. It keeps the pointer for good.
 *        After the promotion of a standby, it keeps them until it rejoins or is told not to.
 *   MN4  Until then the volume has no primary in the source, and is not deleted there. So no chunk
 *        is collected or moved, and no node or disk counts as drained.
 *   MN6  A volume is admitted with all its replicas, on nodes that can take them at that moment, by
 *        an invitation for it alone, and not while its earlier S3 objects are being deleted.
 *   MN7  No command of command.h changes a volume that is away, but for the purge of a retired one.
 */
#ifndef PACTFS_CORE_CELL_TRANSFER_H
#define PACTFS_CORE_CELL_TRANSFER_H

#include "core/cell/edit.h"
#include "core/chunk/overview.h"
#include "core/migration/migration.h"
#include "core/migration/packet.h"
#include "core/migration/states.h"

/* {"serial", "ca", "certificate", "key", "nodes"}: how the target reaches the source. */
#define MIGRATION_LINK       "migration/link"
#define MIGRATION_STALLED_NS (10000 * CELL_MS)
/* The ticket of a move that was not forced, in decimal. Nodes of release 0.3 ignore it. */
#define MIGRATION_PROOF "migration/proof"

/* --- transfer.c --- */

/* A volume's last move in each direction. A record that is missing has state 0. */
struct transfer {
    struct migration out, in;
    uint64_t out_revision, in_revision;
};

struct transfer transfer_of(const struct catalog *catalog, const uint8_t uuid[16]);
/* Likewise; both records become conditions. */
struct transfer transfer_read(struct edit *edit, const uint8_t uuid[16]);
/* Of a record that the edit has read; sets its `changed`. */
void transfer_put(struct edit *edit, const char *direction, struct migration *record);
/* Likewise, after the transition that the event makes (core/migration/states.h). There is one. */
void transfer_step(struct edit *edit, const char *direction, struct migration *record,
                   enum move_event event);

static inline bool transfer_departs(const struct transfer *t)
{
    return t->out.state == MIGRATION_COPYING;
}

static inline bool transfer_arrives(const struct transfer *t)
{
    return t->in.state == MIGRATION_COPYING;
}

/* It has left, and has not come back. */
static inline bool transfer_forwards(const struct transfer *t)
{
    return migration_forwards(&t->out, &t->in);
}

/* Has it left, or arrived, and may still need the source's chunks? `volume` may be NULL. */
bool transfer_lends(const struct transfer *t, const struct cell_volume *volume);
bool transfer_imports(const struct transfer *t, const struct cell_volume *volume);

enum export_state { EXPORT_NONE, EXPORT_COPYING, EXPORT_STANDBY, EXPORT_FORWARDS };
enum export_state export_state(const struct catalog *catalog, const uint8_t uuid[16]);

/* Part of a rescue with the view `next`, by which a person says that the other cell is lost for
 * good. A source withdraws its pointer; a target takes what has arrived, and renumbers `next`.
 * `last` is the last record of the replica that goes on. */
void transfer_rescue(struct edit *edit, const struct cell_volume *volume, struct view *next,
                     struct stamp last);

/* What this cell is to a volume that has a standby, or had one until a promotion. */
enum standby_role {
    STANDBY_NONE,
    STANDBY_SOURCE,
    STANDBY_TARGET,
    STANDBY_PROMOTED, /* it serves, and the other cell has not rejoined */
    STANDBY_FORMER,   /* that other cell */
};
enum standby_role standby_role(const struct transfer *t);
/* SB6: does this cell keep its link, to tell the old one that it serves? */
bool transfer_announces(const struct transfer *t);

/* In brackets: the fields of struct transfer_command that it takes. */
enum transfer_kind {
    TRANSFER_BEGIN,          /* [record without its ticket, revision, forced] */
    TRANSFER_CANCEL,         /* [record.other.subject, forced]; at the target it discards */
    TRANSFER_DELETE_STANDBY, /* likewise */
    TRANSFER_ADMIT,          /* [record, offer, invitation or return_secret, credentials] */
    TRANSFER_ADOPT,          /* [record, revision, offer, labels, credentials], at a standby */
};

struct transfer_offer {
    struct record_volume volume; /* as the source has it */
    struct contract contract;
    uint64_t bytes;
};

struct transfer_command {
    struct edit edit; /* first */
    enum transfer_kind kind;
    /* in; pointers must live until done */
    struct migration record; /* out: as written */
    uint64_t revision;       /* of the volume's record that was offered, or is replaced */
    bool forced;
    struct transfer_offer offer;
    char invitation[REGISTRY_KEY_MAX + 1]; /* its key */
    const char *credentials;               /* MIGRATION_LINK */
    const uint8_t *return_secret;          /* or NULL */
    const char *labels;
    /* out */
    bool discarded;
    bool dismissed;         /* DELETE_STANDBY: it has only ended the warning of a split */
    struct store_error why; /* as in struct cell_command */
};

/* As command_new. */
void *transfer_command_new(size_t size, struct plane *plane, enum transfer_kind kind,
                           void (*done)(struct edit *edit, enum err err));

/* --- transfer_source.c; refusals have a sentence --- */

enum err transfer_check_volume(const struct cell_volume *volume, enum migration_purpose purpose,
                               struct store_error *why);
/* NULL: its chunks can move now. Otherwise the reason; static. */
const char *transfer_chunks_obstacle(const struct cell_volume *volume,
                                     const struct chunk_overview *chunks);
enum err transfer_apply_begin(struct transfer_command *command);
enum err transfer_apply_cancel(struct transfer_command *command);

/* --- transfer_target.c; likewise --- */

/* Chooses the replicas for the offer, and sets them in `record`. Nothing is written. */
enum err transfer_plan(struct transfer_command *command);
enum err transfer_apply_admit(struct transfer_command *command);
/* Does the secret admit the volume again? PERM; AGAIN: not until this cell knows the promotion. */
enum err transfer_check_return(const struct transfer *t, const uint8_t secret[16],
                               struct store_error *why);
enum err transfer_apply_adopt(struct transfer_command *command);

/* Bytes of chunks that the target has to store. */
struct import_space {
    uint64_t needed, found;
    uint64_t share; /* the most that one node can take of them */
};
struct import_space import_space(const struct contract *contract, uint64_t all, uint64_t cold);
/* Counts a running node's free bytes. True: the chunks fit. */
bool import_space_add(struct import_space *space, uint64_t available);
/* IMPORT_NONE lets the source delete its chunks. `volume` may be NULL. */
enum import_stage import_stage(const struct transfer *t, const struct cell_volume *volume,
                               const struct chunk_overview *chunks);

/* --- transfer_gate.c --- */

enum transfer_intent {
    INTENT_OTHER,
    INTENT_GRANT,
    INTENT_RESCUE,
    INTENT_PURGE,
    INTENT_DELETE,
    INTENT_SET,
    INTENT_MOVE,  /* of a replica */
    INTENT_EXPORT /* a move to another cell, or a standby there */
};

/* A request that names the volume, and what this node knows of the other cell. */
struct transfer_request {
    enum transfer_intent intent;
    bool forced;
    const char *contract;              /* of INTENT_SET, or NULL */
    bool linked;                       /* this node has a link to the source */
    bool source_silent, target_silent; /* for MIGRATION_STALLED_NS */
    bool importing;                    /* the stage is not IMPORT_NONE */
};

enum transfer_verdict {
    TRANSFER_PASSES,
    TRANSFER_ELSEWHERE, /* it has left, or has yet to arrive */
    TRANSFER_DEPARTING,
    TRANSFER_HAS_STANDBY,
    TRANSFER_IMPORTING,
    TRANSFER_NEEDS_FORCE, /* it imports from a cell that does not answer */
    TRANSFER_ASK_REPLICA, /* only a node with a link can tell */
    TRANSFER_ASK_PRIMARY,
    TRANSFER_PROMOTED_ANSWERS, /* so the old cell is not rescued */
};

/* The refusal for HAS_STANDBY. */
enum err transfer_has_standby(const struct transfer *t, struct store_error *why);
/* The part of the gate that rests on the catalog alone: one of the first four verdicts. */
enum transfer_verdict transfer_bars(const struct transfer *t, const struct cell_volume *volume,
                                    enum transfer_intent intent);
/* `volume` may be NULL. */
enum transfer_verdict transfer_gate(const struct plane *plane, const struct transfer *t,
                                    const struct cell_volume *volume,
                                    const struct transfer_request *request);

#endif
