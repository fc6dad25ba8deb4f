/* SPDX-License-Identifier: MIT
 *
 * stopped.h: a replica that no process runs, opened for reading. All calls block.
 *
 * Invariants
 *   SV1  Nothing is written below the replica's directory: its store gets an env that cannot write.
 *        A rebuilt index is an unlinked temporary file, and a repaired segment is in memory.
 */
#ifndef PACTFS_NODE_SALVAGE_STOPPED_H
#define PACTFS_NODE_SALVAGE_STOPPED_H

#include "core/base/past.h"
#include "core/registry/records.h"
#include "core/store/salvage.h"
#include "node/home.h"

/* From the least useful to the most. */
enum stopped_state {
    STOPPED_UNREADABLE, /* `error` says why */
    STOPPED_EMPTY,      /* a witness, or a new replica that has copied nothing yet */
    STOPPED_TORN,       /* in the middle of a state transfer: a mix of two states */
    STOPPED_HOARD,      /* of an offline client */
    STOPPED_COMPLETE,   /* the volume as of `last`, apart from `losses` */
};
const char *stopped_state_name(enum stopped_state state);

struct stopped_replica {
    char path[HOME_PATH_MAX];   /* of the store */
    char name[RECORD_NAME_MAX]; /* of the volume; "": not known */
    struct store_identity identity;
    enum stopped_state state;
    struct store_error error;
    struct stamp last; /* of its last commit; stamp_wall_ns gives the time */
    struct store_losses losses;
    bool index_rebuilt;
    /* The multi-site schemes have no common order of commits, but a vector clock. */
    bool multi_site;
    struct {
        uint64_t floor;
        uint32_t count;
        struct stamp last[PAST_MOST];
    } clock;
};

/* Of two replicas of one volume. >0: `a` is the better one: more complete, newer, less damaged. */
int stopped_compare(const struct stopped_replica *a, const struct stopped_replica *b);
/* Does `other` have updates of a multi-site volume that `replica` lacks? */
bool stopped_lacks(const struct stopped_replica *replica, const struct stopped_replica *other);

/* --- reading a store: HOME/volumes/UUID/store. It takes no lock. --- */

/* Sets path, name and identity. False, with `error`: it is not known which volume this is. */
bool stopped_identify(struct env *env, const char *path, struct stopped_replica *out);
/* Sets the rest. `env` is one of read_only_env.h. Returns the store as store_load does, or NULL.
 * With replica->index_rebuilt, the stored index is not tried. */
struct store *stopped_load(struct env *env, struct stopped_replica *replica);

#endif
