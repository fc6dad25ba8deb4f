/* SPDX-License-Identifier: MIT
 *
 * edit.h: one transaction of the registry. It is made from the catalog, and made again from a newer
 * one while other changes come first (optimistic concurrency control).
 *
 * An administrator's edit is a *command*. Every command reads and rewrites COMMAND_KEY, so one that
 * commits has seen all earlier ones, whichever tables it has searched.
 *
 * Invariants
 *   ED1  Unless an edit is repeatable, it takes effect at most once. After an unknown outcome only
 *        the identical change is sent, and only if it falsifies one of its own conditions.
 *   ED2  An edit that may have taken effect never ends with REGISTRY.
 *   ED3  Commands are serialisable, refusals and dry runs included. A node runs one at a time.
 *   ED4  A command acts on a volume only while the name that it was given belongs to that volume.
 *   ED5  Two edits that give the same node a replica conflict, so each sees the other's in the
 *        node's load. Neither commits once the node is leaving.
 */
#ifndef PACTFS_CORE_CELL_EDIT_H
#define PACTFS_CORE_CELL_EDIT_H

#include "core/base/arena.h"
#include "core/cell/plane.h"

#define EDIT_KEYS        16u /* conditions, and writes, beside those of ED3 to ED5 */
#define EDIT_CALLER_MAX  160u
#define CELL_REGISTRY_MS 5000u /* for so long an edit is tried */
#define COMMAND_KEY      "command"
#define PLACED_KEY       "placed" /* and the number of a node: rewritten when it gets a replica */

struct edit {
    /* in */
    struct plane *plane;
    struct cell *cell; /* the plane's */
    /* Fills in the change by edit_expect, edit_put and edit_delete; memory from edit->arena. Runs
     * again after a conflict. Anything but OK ends the edit with that, once it is certain that
     * what it expects is so. */
    enum err (*make)(struct edit *edit);
    /* Once, later. OK; CONFLICT: others kept coming first; TIMEOUT: not known whether it happened;
     * REGISTRY: it did not; STALE: see ED4; or what make answered. The edit may be freed. */
    void (*done)(struct edit *edit, enum err err);
    /* Making it twice does no harm. It is then repeated when the connection to etcd breaks, as it
     * does after each revocation. */
    bool repeatable;
    /* No later tick would try again. For CELL_REGISTRY_MS the edit outlasts a registry that is out
     * of reach, and tries to learn an unknown outcome. */
    bool awaited;
    bool dry_run; /* `make` runs, but nothing is written */
    /* out, and private */
    struct arena arena;
    uint64_t revision;
    char caller[EDIT_CALLER_MAX]; /* of a command; otherwise "" */
    struct {
        char name[RECORD_NAME_MAX]; /* "": it has none */
        uint8_t uuid[16];
    } subject;
    struct edit *next;
    bool queued; /* behind another command */
    struct registry_change change;
    struct env_timer timer;
    uint64_t until_ns;
    uint64_t made_at, made_ns; /* the catalog's revision, and the time, of the last `make` */
    uint32_t condition_count, write_count;
    struct registry_condition conditions[REGISTRY_CHANGES_MAX];
    struct registry_write writes[REGISTRY_CHANGES_MAX];
    enum err outcome;
    bool in_doubt;             /* an attempt may have taken effect */
    struct registry_read read; /* of writes[verified] */
    uint32_t verified;
};

/* Memory that begins with an edit of these, zeroed otherwise; the caller's, by free. */
void *edit_new(size_t size, struct plane *plane, enum err (*make)(struct edit *edit),
               void (*done)(struct edit *edit, enum err err));
/* Makes it an awaited command. `volume` is the name that the caller gave, or NULL. */
void edit_as_command(struct edit *edit, const char *caller, const char *volume);
void edit_begin(struct edit *edit);
/* As if the process had died, after its env has dropped the timers: frees all edits under way. */
void edits_abandon(struct plane *plane);

/* --- for `make` --- */

void edit_expect(struct edit *edit, const char *key, uint64_t revision);
/* The catalog's entry, which becomes a condition. */
const struct key_entry *edit_read(struct edit *edit, const char *key);
/* Likewise for a volume's record. NULL: the registry has none. */
const struct cell_volume *edit_read_volume(struct edit *edit, const uint8_t uuid[16]);
void edit_put(struct edit *edit, const char *key, struct bytes value);
void edit_put_text(struct edit *edit, const char *key, const char *text); /* copied */
/* Of node/N, which is as it was at `revision` (0: it is new). */
void edit_put_node(struct edit *edit, const struct record_node *record, uint64_t revision);
/* Of volume/UUID, as the catalog has it. ED5 holds for the replicas that are new in it. */
void edit_put_volume(struct edit *edit, const struct record_volume *record);
/* ED3, for an edit that is no command but changes what commands depend on. */
void edit_order(struct edit *edit, const char *author);
void edit_lease(struct edit *edit, const char *key, struct bytes value);
void edit_delete(struct edit *edit, const char *key);

#endif
