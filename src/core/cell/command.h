/* SPDX-License-Identifier: MIT
 *
 * command.h: an administrator's changes of volumes and nodes. Each is a function from the catalog
 * to a refusal or a set of writes, which runs as an edit (edit.h, ED3). So every check and every
 * choice of nodes lies inside the transaction.
 *
 * Invariants
 *   CM1  name/NAME holds the UUID of a volume exactly while that volume's record has this name and
 *        is not deleted: both are written in one change.
 *   CM2  No command gives a node more replicas than it may have.
 *   CM3  No command leaves a node that is leaving without successors for its replicas.
 *   CM4  A volume has at most one move, and is not renamed during one. While it is copied to
 *        another cell, it is neither changed, renamed, deleted nor moved here.
 *   CM5  chosen/UUID says that an administrator has placed the volume: balancing leaves it alone.
 *        Its value is the node that shall be the primary, or 0.
 *   CM6  No command gives up an unreachable multi-site replica unless it `accepts_loss`: that
 *        replica may have the only copy of changes.
 */
#ifndef PACTFS_CORE_CELL_COMMAND_H
#define PACTFS_CORE_CELL_COMMAND_H

#include "core/base/volume_path.h"
#include "core/cell/edit.h"

/* In brackets: the fields of struct cell_command that it takes. */
enum command_kind {
    COMMAND_CREATE,       /* [name, identity, contract, on or selector, charter, path] */
    COMMAND_SET,          /* [uuid, contract, was, replaces_on, on or selector, path] */
    COMMAND_RENAME,       /* [uuid, name] */
    COMMAND_DELETE,       /* [uuid] */
    COMMAND_RESTORE,      /* [uuid, name or ""] */
    COMMAND_PURGE,        /* [uuid] */
    COMMAND_RELEASE,      /* [uuid]: a rescued volume may delete chunks again */
    COMMAND_RELOCATE,     /* [uuid, move, bytes]; with move.cancelled it cancels */
    COMMAND_CHOOSE,       /* [uuid, node]: CM5 */
    COMMAND_LEAVE,        /* [node] */
    COMMAND_CANCEL_LEAVE, /* [node] */
    COMMAND_KINDS
};

struct cell_command {
    struct edit edit; /* first */
    enum command_kind kind;
    /* in; pointers must live until done */
    struct store_identity identity; /* of which `uuid` names the volume */
    char name[RECORD_NAME_MAX];
    const char *contract; /* its text */
    const char *was;      /* the text that it must replace; NULL: any */
    bool replaces_on;
    struct placement_on on;
    const char *selector; /* that `on` shall stand for, or NULL */
    const char *path;     /* in the tree (paths.h); NULL: as before */
    struct bytes charter;
    uint32_t root_uid, root_gid; /* of COMMAND_CREATE */
    struct replica_move move;
    uint64_t bytes; /* of the volume */
    uint32_t node;
    bool accepts_loss; /* CM6; of COMMAND_SET and COMMAND_LEAVE */
    /* out */
    struct store_error loses;    /* CM6, in sentences; or "". A refused COMMAND_LEAVE has it too */
    struct store_error why;      /* of a refusal; "": the registry's error stands alone */
    struct record_volume record; /* as written; its contract and charter have ended with the edit */
    char old_name[RECORD_NAME_MAX];
    char old_path[VOLUME_PATH_MAX], new_path[VOLUME_PATH_MAX]; /* "": not in the tree */
    uint32_t missing; /* replicas for which the cell has no node */
    bool pinned;      /* to certain nodes */
    struct {
        uint32_t replicas, failures; /* that have a node; that these survive (advice.h) */
    } before, after;                 /* of COMMAND_SET */
    bool unreplaced;       /* the node is dead, and goes before its replicas have successors */
    bool weakens_registry; /* without the node, the registry survives no failure */
};

/* As edit_new; then set its fields, and call edit_as_command and edit_begin. */
void *command_new(size_t size, struct plane *plane, enum command_kind kind,
                  void (*done)(struct edit *edit, enum err err));

/* The replicas that COMMAND_CREATE would choose now; sets `record`. Nothing is written. */
enum err command_plan_volume(struct cell_command *command);
/* Can the volume's replicas be moved by hand? With a sentence. */
enum err command_may_relocate(const struct cell_volume *volume, struct store_error *why);
/* Would COMMAND_SET remove the pins of this live volume now? */
bool command_may_unpin(const struct plane *plane, const struct cell_volume *volume);

#endif
