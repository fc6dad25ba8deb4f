/* SPDX-License-Identifier: MIT
 *
 * hosting.h: when a node opens, stops and restarts one of its replicas, and what it does about a
 * store that does not open. The caller reports events and carries out the actions. Whether a closed
 * replica is erased or quarantined is for guard.h to decide.
 *
 * Invariants
 *   HO1  A store that cannot be opened, or fails, is tried again after a pause that doubles, up to
 *        a minute.
 *   HO2  A store is quarantined and copied anew only if it is damaged, and guard_facts.h allows it.
 *        The others' word that they can spare it holds for one attempt.
 *   HO3  Damaged records are skipped only on request, after three attempts to get them from others.
 *   HO4  Only the first replica founds a volume, if neither it nor the registry has a view.
 *   HO5  A witness has a small store. If the others make a replica one, it is opened once more.
 */
#ifndef PACTFS_CORE_CELL_HOSTING_H
#define PACTFS_CORE_CELL_HOSTING_H

#include "core/cell/guard_facts.h"
#include "core/cell/presence.h"

#define CELL_LEFT_S (10 * 60) /* a replica that went elsewhere is kept so long */

/* What the next opening does about the index. */
enum host_recovery {
    RECOVER_REPLAY,       /* uses it, if it is sound */
    RECOVER_REBUILD_SAFE, /* rebuilds it, unless it knows something that the log does not */
    RECOVER_SKIP_DAMAGE,  /* uses it, and skips damaged records after it */
    RECOVER_REBUILD,
};

/* Zeroed at first. */
struct hosting {
    uint64_t rest_ns; /* the last pause */
    bool resting;     /* the caller clears it when that has passed */
    bool restart;     /* at restart_ns */
    uint64_t restart_ns;
    uint64_t whole_ns; /* since when all replicas are there; 0: one is away */
    enum err open_err;
    bool damaged, may_skip_damage;
    bool spared; /* the caller's: see hosting_asks_primary */
    /* how the store is to be opened */
    enum host_recovery recovery;
    bool put_aside;    /* it goes into quarantine first, */
    bool is_redundant; /* where it is not held (expiry.h) */
    bool small;        /* it is that of a witness */
    bool fits;         /* else the caller sets `small` as the store is */
};

struct hosting_facts {
    struct guard_facts replica;
    bool is_delayed; /* the node opens another store, or checks its clock */
    bool arrives;    /* from another cell, whose transfer needs the store */
    bool has_view;   /* the store has been in one */
};

enum hosting_action { HOSTING_WAIT, HOSTING_OPEN, HOSTING_STOP, HOSTING_FOUND };

/* Shall a node without a replica of the volume begin one? */
bool hosting_is_due(const struct catalog *catalog, const struct cell_volume *volume);
/* The next action, which the caller must take. FOUND is repeated until there is a view. */
enum hosting_action hosting_step(struct hosting *hosting, const struct plane *plane,
                                 const struct cell_volume *volume,
                                 const struct hosting_facts *facts);

/* --- opening --- */

void hosting_request_rebuild(struct hosting *hosting); /* --rebuild-index */
void hosting_opened(struct hosting *hosting);
/* True: the caller asks other replicas for the damaged records. hosting_retry follows anyway. */
bool hosting_open_failed(struct hosting *hosting, const struct contract *contract, enum err err);
/* These two return the pause. The second is for a store that had opened. */
uint64_t hosting_retry(struct hosting *hosting, bool repaired);
uint64_t hosting_rest(struct hosting *hosting);
/* True: during the pause the caller sets `spared` to whether the primary takes writes. */
bool hosting_asks_primary(const struct hosting *hosting, const struct cell_volume *volume,
                          uint32_t self);

/* --- while it runs --- */

void hosting_restart(struct hosting *hosting); /* at the next step */
/* `running`: the contract that the replica manager was made with. */
void hosting_follow(struct hosting *hosting, const struct plane *plane,
                    const struct cell_volume *volume, const struct contract *running);
/* HO5; once a second, where replicas vote. */
void hosting_fit(struct hosting *hosting, const struct rm_status *status);
/* Bytes of the log that the cleaner leaves for other replicas. `is_read`: another cell copies the
 * volume, or the replica has yet to start. `cleans`: on request. */
uint64_t hosting_keep_log(struct hosting *hosting, const struct plane *plane,
                          const struct places_view *there, bool is_read, bool cleans);

#endif
