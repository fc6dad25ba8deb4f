/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of repair share.
 */
#ifndef PACTFS_REPLICA_REPAIR_PRIVATE_H
#define PACTFS_REPLICA_REPAIR_PRIVATE_H

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/replica/repair/copy.h"
#include "core/replica/repair/pace.h"
#include "core/replica/repair/repair.h"
#include "core/replica/repair/scrub.h"
#include "core/store/salvage.h"
#include "core/store/snapshots.h"
#include "core/wire/features.h"

struct giving;

struct repair {
    const struct repair_ops *ops;
    struct group *group; /* what the scheme lets it know */
    struct env *env;
    struct store *store;
    struct timing timing;
    const struct clients *clients;
    struct rate_limit *rate;
    bool hoards;
    struct donor *donors;
    struct giving *giving; /* see donor.c */
    struct {
        uint64_t first, last; /* times at which a copy met it; 0: none has */
    } damage;                 /* that no other replica has repaired */
    struct pace pace;
    struct copy copy;
    struct mending mending;
    struct doubts doubts;
    struct comparing comparing;
    struct rm_scrub *scrub; /* under way, or NULL */
    uint64_t mended, replaced, unsettled, ignored;
    uint32_t mended_from;
    bool lacks_snapshots; /* that others have */
    uint64_t left;        /* when it last left the lead to them for that */
};

static inline uint64_t now_ns(const struct repair *r)
{
    return r->env->ops->mono_ns(r->env);
}

static inline bool leads(const struct repair *r)
{
    return r->group->ops->leads(r->group);
}

static inline bool gives(const struct repair *r)
{
    return r->ops->gives ? r->ops->gives(r->group) : leads(r);
}

static inline bool takes_part(const struct repair *r)
{
    return r->ops->takes_part(r->group);
}

/* Is there something here that snapshots have of the object, and whoever gives it has not? */
static inline bool loses_history(struct store *store, const struct message_name *name)
{
    uint64_t here = store_history(store, &name->key);
    return here && here != name->hash;
}

/* Is it a part of one object, and not its last? */
static inline bool is_unfinished(const struct message_objects *objects)
{
    return objects->reached.time != 0;
}

/* Are its counts those of an answer to so many names, and does it go on where that was asked for,
 * or begin again? */
static inline bool objects_fit(const struct message_objects *objects, uint32_t count,
                               struct stamp after)
{
    if (objects->after.time && (!stamp_equal(objects->after, after) || objects->name_count != 1))
        return false;
    if (is_unfinished(objects))
        return objects->taken == 0 && objects->name_count == 1 &&
               stamp_less(objects->after, objects->reached);
    return objects->taken > 0 && objects->taken <= count && objects->name_count == objects->taken;
}

/* A member that follows the one that leads. */
static inline bool follows(const struct repair *r)
{
    return takes_part(r) && !leads(r);
}

#endif
