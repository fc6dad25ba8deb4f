/* SPDX-License-Identifier: MIT
 *
 * private.h: what hosted.c and work.c share.
 */
#ifndef PACTFS_REPLICA_ACTIVE_PRIVATE_H
#define PACTFS_REPLICA_ACTIVE_PRIVATE_H

#include "core/base/assert.h"
#include "core/replica/clients/extension.h"
#include "core/replica/primary_backup/active/hosted.h"

struct work_coming;

struct hosting {
    struct clients_context in;
    struct numbers now, next; /* of whoever leads: `giver` */
    struct numbers last;      /* that came */
    uint32_t giver;
    uint64_t asked_ns; /* for more of them */
    uint64_t looked_ns;
    struct work_coming *coming; /* at who leads: work of which more is to come */
};

/* NULL: it is not here. */
struct transaction *hosted_find(const struct hosting *h, const struct message *m);

/* Tells it to who leads, from byte `at` on. */
void work_tell(struct hosting *h, struct transaction *t, uint64_t at);
void work_arrived(struct hosting *h, uint32_t from, const struct message *m);
void work_wanted(struct hosting *h, uint32_t from, const struct message *m);
/* Is a part here of what the transaction has done, whose commit is asked for? */
bool work_comes(struct hosting *h, const struct message *m);
void work_tick(struct hosting *h);
void work_forget_all(struct hosting *h);

static inline uint64_t now_ns(const struct hosting *h)
{
    return h->in.env->ops->mono_ns(h->in.env);
}

static inline bool leads(const struct hosting *h)
{
    return h->in.group->ops->leads(h->in.group);
}

static inline bool serves(const struct hosting *h)
{
    return h->in.group->ops->serves(h->in.group);
}

#endif
