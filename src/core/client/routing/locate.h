/* SPDX-License-Identifier: MIT
 *
 * locate.h: which view it is, who is its primary, and whether that one serves.
 */
#ifndef PACTFS_AGENT_LOCATE_H
#define PACTFS_AGENT_LOCATE_H

#include "core/client/remote_private.h"

void locate_moved(struct remote *remote, uint32_t from, const struct message *message);
/* A view that a message tells of. */
void locate_learn(struct remote *remote, const struct view *view);
/* Those that may have a replica, and those that the view names; how many. */
uint32_t locate_everybody(const struct route *route, uint32_t nodes[NODES_MAX]);
/* Asks all of them for the view. Not too often. */
void locate_ask(struct remote *remote, uint64_t now);
/* For how long nothing was heard that was due. */
uint64_t locate_silence(const struct remote *remote, uint64_t now);
/* The primary does not answer us, or has refused. */
void locate_doubt(struct remote *remote);
void locate_serves(struct remote *remote);
/* Whom the primary is asked through: itself, if it can be reached. */
static inline uint32_t locate_primary(const struct remote *remote)
{
    return remote->route.way ? remote->route.way : remote->route.view.primary;
}

/* --- route_any.c: what others have from it --- */

struct candidate *candidate_find(struct route *route, uint32_t node); /* NULL: it is none */
/* Whoever may have a replica is one; what is known of them stays. */
void candidates_take(struct remote *remote);

/* --- route_near.c: what others have from it --- */

/* This replica is asked from now on. Nothing may be under way. */
void route_near_move(struct remote *remote, uint32_t node);

/* --- route_primary.c: what others have from it --- */

/* The replica nearby, of those in the view. */
uint32_t primary_nearby(const struct remote *remote);
uint32_t primary_whom(const struct remote *remote, const struct slot *slot);
uint64_t primary_sent(struct remote *remote, struct slot *slot);
bool primary_speaks(const struct remote *remote, uint32_t from);
bool primary_counts(const struct remote *remote, const struct slot *slot,
                    const struct message *answer);
bool primary_answered(struct remote *remote, const struct slot *slot, uint32_t from);
void primary_put_off(struct remote *remote, struct slot *slot, uint32_t from);
void primary_refused(struct remote *remote, struct slot *slot, uint32_t from);
bool primary_late(struct remote *remote, struct slot *slot);
void primary_lost(struct remote *remote, uint32_t node);
void primary_learned(struct remote *remote, bool same);
void primary_tick(struct remote *remote);

#endif
