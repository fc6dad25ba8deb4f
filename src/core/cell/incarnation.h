/* SPDX-License-Identifier: MIT
 *
 * incarnation.h: tells whether a node's home has gone back in time, or has a clone.
 *
 * An incarnation is a number and a random token. The node writes the next one to HOME/incarnation,
 * and then to the registry's incarnation/N by compare-and-swap. It does so when it starts, and
 * again when its replicas have changed. A home is *outdated* if the registry has an incarnation
 * that is later than the home's, or has the same number and another token.
 *
 * Invariants
 *   IC1  The home has an incarnation durably before the registry gets it, and keeps the one before.
 *        So neither a crash between the two writes nor a registry that went back makes it outdated.
 *   IC2  No replica proposes a view before the home has been compared with the registry.
 *   IC3  Every replica of an outdated home is fenced durably before the home takes a new
 *        incarnation (core/replica/primary_backup/fence.h).
 *   IC4  An outdated home takes none while its replicas only wait. Until then the newer home can
 *        replace it, and is not outdated itself.
 *   IC5  The registry member of an outdated home went back with it. While another member is absent,
 *        its vote may have made an old registry current, so replicas doubt their views.
 *   IC6  The registry may answer before the nodes of its members do. It is *unverified* until this
 *        node has met a majority of them, and each that is connected. After a meeting, and after
 *        its first answer, it stays so until a replica could have corrected an old view (guard.h).
 *   IC7  An outdated home writes a new incarnation as soon as a replica has caught up, even without
 *        the registry. Until then a restart would fence that replica again.
 *
 * An image that was taken since the last advance is not detected, nor a home that has taken the
 * whole registry back with it. The lineages then preserve the newer replicas (guard.h).
 */
#ifndef PACTFS_CELL_INCARNATION_H
#define PACTFS_CELL_INCARNATION_H

#include "core/registry/registry.h"
#include "core/replica/guarded.h"

#define INCARNATION_FILE       "incarnation"
#define INCARNATION_BYTES      16u /* encoded */
#define INCARNATION_HOME_BYTES 40u

struct incarnation_id {
    uint64_t number, token; /* number 0: none */
};

struct incarnation_home {
    struct incarnation_id last, next; /* the registry has had `last`, and may have `next` */
};

/* Decoding gives zeros for anything that is not an encoding. */
struct bytes incarnation_encode(struct incarnation_id id, uint8_t out[INCARNATION_BYTES]);
struct incarnation_id incarnation_decode(struct bytes bytes);
struct bytes incarnation_home_encode(const struct incarnation_home *home,
                                     uint8_t out[INCARNATION_HOME_BYTES]);
struct incarnation_home incarnation_home_decode(struct bytes bytes);

bool incarnation_outdates(struct incarnation_id registered, const struct incarnation_home *home);

/* --- a running node --- */

struct incarnation;

struct incarnation_cell {
    uint32_t nodes;
    uint32_t members;   /* of the registry; 0: it runs in no node's home */
    uint32_t connected; /* of those: their node is this one, or has a connection with it */
    uint32_t met;       /* of those: their home is this one, or has been compared */
    bool has_member;    /* in this home */
    bool displaced;     /* ACCEPTANCE_DISPLACED of acceptance.h */
};

struct incarnation_options {
    struct env *env;
    struct registry *registry;
    uint32_t node;
    const char *home; /* its path; copied */
    struct incarnation_cell (*look)(void *ctx);
    void (*say)(void *ctx, const char *line);
    void *ctx;
};

/* A replica in this home. */
struct incarnation_user {
    struct incarnation_user *next;
    /* `fence` is FENCE_NONE, or fences it. False: that is not durable yet. */
    bool (*tell)(struct incarnation_user *user, const struct rm_standing *standing,
                 enum fence_cause fence);
    bool (*waits)(struct incarnation_user *user); /* it is fenced, and does not serve */
    enum fence_cause owed;                        /* private */
};

/* Reads the home's file, which blocks. */
struct incarnation *incarnation_new(const struct incarnation_options *options);
/* Nobody is called any more; a write may still be under way. */
void incarnation_stop(struct incarnation *incarnation);
/* After that, when it has no users and the env runs no more jobs. */
void incarnation_free(struct incarnation *incarnation);

/* Replicas that the home had at its start are added in the same turn of the loop as it is made. */
struct rm_standing incarnation_add(struct incarnation *incarnation, struct incarnation_user *user);
void incarnation_remove(struct incarnation *incarnation, struct incarnation_user *user);

/* A replica has new records. The home advances, but about every two seconds for the whole cell. */
void incarnation_wrote(struct incarnation *incarnation);
/* Others rely on a replica in a new way, as in a new view. The home advances within a second. */
void incarnation_relied_on(struct incarnation *incarnation);

struct incarnation_home incarnation_home(const struct incarnation *incarnation);
/* Another node has seen this incarnation of this node in the registry. */
void incarnation_hear(struct incarnation *incarnation, struct incarnation_id registered);
/* IC5: the node of a registry member runs from `home`; `registered` was known before it said so.
 * `look` counts that member as met from this turn of the loop on. */
void incarnation_meet_member(struct incarnation *incarnation, const struct incarnation_home *home,
                             struct incarnation_id registered);

#endif
