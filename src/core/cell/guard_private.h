/* SPDX-License-Identifier: MIT
 *
 * guard_private.h: what the files of the guard share.
 *
 *     guard.c            asking, the verdict, and preserving
 *     guard_registry.c   changes of the registry
 *     guard_home.c       between the replica manager and the home's incarnation
 */
#ifndef PACTFS_CELL_GUARD_PRIVATE_H
#define PACTFS_CELL_GUARD_PRIVATE_H

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/guard.h"
#include "core/contract/traits.h"
#include "core/replica/succession.h"

#define GUARD_AGAIN_NS UINT64_C(200000000)

enum concern {
    CONCERN_OVERWRITE,
    CONCERN_REMOVAL,
    CONCERN_AHEAD,
    CONCERN_OUTVOTED,
    CONCERN_DIVERGED,
    CONCERN_WITNESS
};

struct guard {
    struct guard_options options;
    enum { GUARD_IDLE, GUARD_ASKING, GUARD_CHANGING, GUARD_PRESERVING } state;
    enum concern concern;
    bool outdated; /* the store was closed or opened since the work began */
    uint64_t next_ns, wanted_ns;
    uint32_t ahead_ticks, poll_ticks, outvoted_polls, wiped_ticks;
    struct stamp last; /* of the store, when the work began */
    bool permits;      /* that state may be overwritten */
    enum replica_fate fate;
    /* ASKING */
    struct env_timer timer;
    struct succession *succession;
    struct guard_question questions[2 * GROUP_MAX];
    uint32_t waits;
    uint64_t view_revision;
    /* CHANGING */
    struct registry_read read;
    struct registry_change change;
    char purged[REGISTRY_KEY_MAX + 1];
    struct view next;
    /* PRESERVING */
    struct store *store; /* unless `outdated` */
    uint64_t checkpoints;
    /* The last record of the diverged state that is in quarantine. Unlike `permits`, it outlasts
     * the closing of the store, which may come before the store has noted it. */
    struct stamp preserved;
    /* guard_home.c */
    struct rm_guard face;
    struct incarnation_user user;
    struct env_timer progress_timer;
    struct stamp seen_last;
    uint64_t seen_view;
    uint64_t progress; /* GU5 */
};

static inline struct guard_facts guard_look(const struct guard *guard)
{
    return guard->options.ops->look(guard->options.ctx);
}

static inline struct guard_facts guard_recall(const struct guard *guard)
{
    guard->options.ops->recall(guard->options.ctx);
    return guard_look(guard);
}

static inline bool is_byzantine(const struct guard_facts *facts)
{
    return facts->sound && contract_traits(facts->contract)->byzantine;
}

static inline bool has_views(const struct guard_facts *facts)
{
    return !contract_is_lazy(facts->contract) && !is_byzantine(facts);
}

/* guard.c */
void guard_pause(struct guard *guard, uint64_t ns);
/* `concern`: OVERWRITE or WITNESS. */
bool guard_may_overwrite(struct guard *guard, enum concern concern);

/* guard_registry.c. The registry shall have guard->next, if it is still at guard->view_revision. */
enum correction { CORRECTION_LOST_VIEW, CORRECTION_TAKEOVER };
void guard_correct(struct guard *guard, const struct guard_facts *facts, enum correction cause);
/* The registry does not know the volume. May set guard->fate later. */
void guard_look_up(struct guard *guard, const struct guard_facts *facts);

/* guard_home.c */
void guard_home_begin(struct guard *guard);
void guard_home_end(struct guard *guard);
void guard_keep_progress(struct guard *guard, uint64_t time);
void guard_note_progress(struct guard *guard, const struct guard_facts *facts);

#endif
