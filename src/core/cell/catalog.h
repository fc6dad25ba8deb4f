/* SPDX-License-Identifier: MIT
 *
 * catalog.h: a node's copy of the registry: all keys, and typed tables of the nodes and volumes.
 * One watch keeps it current.
 *
 * Invariants
 *   CT1  While `known`, the catalog shows the registry at one revision between any two turns of the
 *        loop. A new listing changes the tables only when it is complete.
 *   CT2  The catalog keeps what it has while the registry is unreachable. A node or a volume is
 *        dropped only when the registry says that it is gone.
 *   CT3  A registry that does not know this node takes no node and no volume away.
 *   CT4  Restored records have revision 0 and no view, so no change of the registry rests on them.
 *   CT5  A node's load counts exactly the volumes that are not deleted. Nothing else counts them.
 */
#ifndef PACTFS_CORE_CELL_CATALOG_H
#define PACTFS_CORE_CELL_CATALOG_H

#include "core/base/hash_table.h"
#include "core/cell/keys.h"
#include "core/contract/contract.h"
#include "core/contract/traits.h"
#include "core/membership/away.h"
#include "core/registry/records.h"

#define CELL_VOLUMES_MAX  4096u
#define CELL_REPLICAS_MAX 1024u /* on one node */
#define CELL_MS           UINT64_C(1000000)
#define CATALOG_LISTENERS 12u

struct host;

struct cell_node {
    struct record_node record;
    uint64_t revision;       /* of node/N; 0: known from the home only */
    uint64_t alive_revision; /* of alive/N; 0: it does not run, as far as is known */
    uint64_t total, available;
    bool read_only; /* as alive/N says: the disk of its home refuses writes */
    bool greeted;   /* inbox.c: since its connection stands */
    uint64_t rack;  /* a number for its label `rack`, or for the lack of one; never 0 */
    /* overview.c: whether it was there when that looked last, and since when it is not: ms since
     * 1970, 0: not known */
    bool looked_at, gone;
    uint64_t gone_ms;
    bool silent;            /* it has not answered overview.c's last question */
    uint64_t leave_seen_ns; /* blockers.c: since when its removal is awaited; 0: it is not */
};

struct node_load {
    uint32_t node;
    uint32_t replicas, primaries;
    uint32_t moves; /* of replicas, from or to it */
};

/* A replica that is not in its volume's view. */
struct cell_away {
    uint32_t node;
    uint64_t since_ns;
    uint64_t copied, stalled_ns; /* of its repair: how far it was, and since when */
};

struct cell_volume {
    struct cell_volume *next;
    struct record_volume record; /* its contract is in text */
    char *text;
    struct contract contract;
    bool sound;             /* contract is one */
    uint64_t revision;      /* of volume/UUID; 0: from this home, the registry has not said yet */
    struct placement_on on; /* where its copies shall be */
    struct view view;       /* as the registry has it; number 0: none known */
    uint64_t view_revision;
    bool gone;             /* the registry has it no more */
    bool moving;           /* this node is changing its replicas, or its primary */
    uint64_t move_seen_ns; /* when this node first saw record.move; 0: none is under way */
    struct {               /* assignment.c: the last step, if it has failed */
        enum err err;
        uint32_t to; /* of a handover; 0: it was a change of the record */
    } failed;
    struct cell_away away[GROUP_MAX];
    uint32_t away_count;
    struct {                      /* balance.c */
        uint64_t view, steady_ns; /* all replicas have been in this view since then */
        uint64_t requests, used_ns;
        uint64_t uneven_ns; /* since when a replica should be elsewhere; 0: none should */
    } balance;
    uint32_t told_primary; /* overview.c: who was the primary when that looked last; 0: not known */
    bool told_deleted;     /* likewise */
    struct host *host;     /* this node's replica, or NULL; the row stays while there is one */
};

struct volume_change {
    bool renamed;
    bool reworded;  /* its contract, in a way that mounts have to follow */
    bool vanished;  /* it has become `gone`; without a host its row is dropped next */
    bool redefined; /* its size or its charter, on which Byzantine replicas must agree */
};

/* Called after the table has changed. Each may be NULL. */
struct catalog_events {
    void (*node_changed)(void *ctx, const struct cell_node *node);
    void (*node_left)(void *ctx, uint32_t number);
    /* Its record, or its view. */
    void (*volume_changed)(void *ctx, struct cell_volume *volume, struct volume_change change);
    void (*complain)(void *ctx, const char *line);
    void *ctx;
};

struct catalog {
    uint32_t self;
    struct catalog_events events;
    struct registry_watch watch;
    struct keys keys;
    uint64_t revision; /* the highest that the present watch has told */
    uint64_t expected; /* of this node's last change since that watch began */
    bool filled;       /* the watch has caught up at least once */
    bool known;        /* it has not been lost since */

    struct cell_node nodes[CELL_NODES_MAX]; /* in the order of numbers */
    uint32_t node_count;
    struct cell_volume *volumes;
    uint32_t volume_count;
    struct hash_table by_uuid, loads;

    struct registry_watch listeners[CATALOG_LISTENERS];
    uint32_t listener_count;
};

/* --- catalog.c --- */

/* `catalog` is zeroed, but for `self` and `events`. Saved keys are restored before it begins. */
void catalog_restore(struct catalog *catalog, const struct registry_item *item);
void catalog_begin(struct catalog *catalog, struct registry *registry);
/* Ends the watch; the contents stay readable. */
void catalog_end(struct catalog *catalog, struct registry *registry);
void catalog_free(struct catalog *catalog);
/* The listener hears what a watch of its prefix would, after the tables have changed. It has no
 * `lost`, and may lack `changed`. Call it before the catalog is filled. */
void catalog_listen(struct catalog *catalog, struct registry_watch listener);

/* Valid until control returns to the loop. A missing key has revision 0 and the value "". */
const struct key_entry *catalog_key(const struct catalog *catalog, const char *key);
struct key_range catalog_keys(const struct catalog *catalog, const char *prefix);
/* Has the registry, or the saved copy, said anything about these keys? */
bool catalog_covers(const struct catalog *catalog, const char *prefix);
/* It is known, and is that of a registry that has this node. */
bool catalog_is_own(const struct catalog *catalog);
/* Has the watch yet to report a change that this node has made? */
bool catalog_lags(const struct catalog *catalog);

/* --- catalog_nodes.c --- */

struct cell_node *catalog_node(const struct catalog *catalog, uint32_t number); /* or NULL */
/* By its name, or by its number's digits. */
struct cell_node *catalog_node_named(const struct catalog *catalog, const char *name);
/* Does it run a member of the registry? By the saved copy, until the registry answers. */
bool catalog_is_member(const struct catalog *catalog, uint32_t number);
/* Made if there is room; else NULL. */
struct cell_node *catalog_node_row(struct catalog *catalog, uint32_t number);
const char *catalog_node_name(const struct catalog *catalog, uint32_t number);
bool catalog_alive(const struct catalog *catalog, uint32_t number);
/* The lowest node that runs and stays. It looks after the cell as a whole. 0: not known. */
uint32_t catalog_leader(const struct catalog *catalog);
/* Label sets; valid until control returns to the loop. */
const char *catalog_labels(const struct catalog *catalog, const char *key);
const char *catalog_node_labels(const struct catalog *catalog, uint32_t number);

/* --- catalog_volumes.c --- */

struct cell_volume *catalog_volume(const struct catalog *catalog, const uint8_t uuid[16]);
/* By 32 hexadecimal digits, or by name; a deleted volume only if no other has the name. */
struct cell_volume *catalog_volume_named(const struct catalog *catalog, const char *text);
/* The row for a record that a replica or the home has kept. NULL: the bytes are no record of that
 * volume, or the table is full. */
struct cell_volume *catalog_volume_restore(struct catalog *catalog, const uint8_t uuid[16],
                                           struct bytes record);
void catalog_volume_drop(struct catalog *catalog, struct cell_volume *volume); /* has no host */
struct node_load catalog_load(const struct catalog *catalog, uint32_t node);
bool volume_names(const struct cell_volume *volume, uint32_t node);
/* The value of on/UUID. */
struct bytes volume_on_print(const struct placement_on *on, struct arena *arena);
/* How often a Byzantine replica was replaced; 0 also for what is no charter. */
uint32_t trusted_epoch(struct bytes charter);

/* It is registered, is not deleted, and has a contract that this version understands. */
static inline bool volume_is_live(const struct cell_volume *volume)
{
    return volume->revision && volume->sound && !volume->record.deleted;
}

/* Do the replicas of this volume trust none of them? */
static inline bool trusts_nobody(const struct cell_volume *volume)
{
    return volume->sound && contract_traits(&volume->contract)->byzantine;
}

static inline bool cell_has_chunks(const struct cell_volume *volume)
{
    return volume->sound && !volume->gone && volume->contract.data == DATA_CHUNKS;
}

/* Such a volume that is deleted, and not because it has moved to another cell. */
static inline bool cell_may_restore_chunks(const struct cell_volume *volume)
{
    return cell_has_chunks(volume) && volume->record.deleted && !view_is_away(&volume->view);
}

#endif
