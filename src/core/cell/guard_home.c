/* SPDX-License-Identifier: MIT
 *
 * guard_home.c: the guard as the replica manager sees it (core/replica/guarded.h), and as the
 * home's incarnation does (incarnation.h).
 */
#include "core/cell/guard_private.h"
#include "core/replica/group.h"

static bool keep(struct guard *guard, enum fence_cause cause)
{
    if (!guard->options.ops->keep_fenced(guard->options.ctx, cause))
        return false;
    guard->face.fenced = cause;
    if (cause == FENCE_NONE) /* from now on the other home is the outdated one */
        incarnation_relied_on(guard->options.incarnation);
    return true;
}

bool guard_unfence(struct guard *guard)
{
    return keep(guard, FENCE_NONE);
}

/* --- for the replica manager --- */

struct request_of_manager {
    struct guard *guard;
    enum concern concern;
    enum fence_cause cause;
    bool granted;
    uint64_t time;
};

static void run_may_overwrite(void *argument)
{
    struct request_of_manager *request = argument;
    request->granted = guard_may_overwrite(request->guard, request->concern);
}

static bool permits(struct rm_guard *face, enum concern concern)
{
    struct request_of_manager request = {.guard = OWNER(face, struct guard, face),
                                         .concern = concern};
    request.guard->options.ops->enter(request.guard->options.ctx, run_may_overwrite, &request);
    return request.granted;
}

static bool may_overwrite(struct rm_guard *face)
{
    return permits(face, CONCERN_OVERWRITE);
}

static bool may_forget(struct rm_guard *face)
{
    return permits(face, CONCERN_WITNESS);
}

static void run_keep_fenced(void *argument)
{
    struct request_of_manager *request = argument;
    request->granted = keep(request->guard, request->cause);
}

static bool keep_fenced(struct rm_guard *face, enum fence_cause cause)
{
    struct request_of_manager request = {.guard = OWNER(face, struct guard, face), .cause = cause};
    request.guard->options.ops->enter(request.guard->options.ctx, run_keep_fenced, &request);
    return request.granted;
}

static void run_note_loss(void *argument)
{
    const struct request_of_manager *request = argument;
    request->guard->options.ops->note_loss(request->guard->options.ctx, request->time);
}

static void note_loss(struct rm_guard *face, uint64_t time)
{
    struct request_of_manager request = {.guard = OWNER(face, struct guard, face), .time = time};
    if (request.guard->options.ops->note_loss)
        request.guard->options.ops->enter(request.guard->options.ctx, run_note_loss, &request);
}

void guard_keep_progress(struct guard *guard, uint64_t time)
{
    if (time != guard->progress && guard->options.ops->keep_progress)
        guard->options.ops->keep_progress(guard->options.ctx, time);
    guard->progress = time;
}

/* GU5. An empty store is copied anyway. */
static void fence_if_restored(struct guard *guard, struct stamp last)
{
    const uint64_t committed = guard->face.lineage->committed.time;
    if (!guard->options.ops->keep_progress || !last.time)
        return;
    if (last.time >= guard->progress) {
        if (last.time == guard->progress && committed < last.time)
            guard_keep_progress(guard, committed); /* a state transfer may discard the rest */
        return;
    }
    guard->options.ops->say(guard->options.ctx,
                            "the replica lacks changes that it has had, as after a restore");
    guard->face.fenced = FENCE_OLD_HOME; /* also if the disk refuses it */
    if (keep(guard, FENCE_OLD_HOME))
        guard_keep_progress(guard, 0);
}

struct rm_guard *guard_attach(struct guard *guard, struct store *store)
{
    lineage_load(guard->face.lineage, store);
    INVARIANT(!guard->face.lineage->current); /* core/replica/lineage.h, LN2 */
    guard->seen_last = store_last_stamp(store);
    fence_if_restored(guard, guard->seen_last);
    guard->seen_view = guard->face.lineage->view.number;
    return &guard->face;
}

/* --- for the incarnation --- */

static struct rm_status status_of(const struct guard_facts *facts)
{
    struct rm_status status = {.leads = false};
    INVARIANT(facts->state != REPLICA_OPEN || facts->manager);
    if (facts->state == REPLICA_OPEN)
        rm_status(facts->manager, &status);
    return status;
}

static bool hear_standing(struct incarnation_user *user, const struct rm_standing *standing,
                          enum fence_cause cause)
{
    struct guard *guard = OWNER(user, struct guard, user);
    struct guard_facts facts = guard_recall(guard);
    cause = has_views(&facts) ? cause : FENCE_NONE;
    guard->face.standing = *standing;
    if (facts.manager)
        rm_stands(facts.manager, cause);
    if (cause == FENCE_NONE)
        return true;
    struct rm_status status = status_of(&facts);
    guard->seen_last = status.last;
    guard->seen_view = status.view.number;
    if (status.leads && status.fenced == FENCE_NONE) /* fence.h, FC4 */
        return true;
    if (guard->face.fenced == FENCE_NONE) /* also if the disk refuses it */
        guard->face.fenced = cause;
    return keep(guard, guard->face.fenced); /* IC3 */
}

static bool waits(struct incarnation_user *user)
{
    struct guard *guard = OWNER(user, struct guard, user);
    struct guard_facts facts = guard_look(guard);
    return guard->face.fenced != FENCE_NONE && replica_is_assigned(&facts, facts.self) &&
           !facts.gone && !facts.record->deleted;
}

/* A witness reports the primary's stamps, and its store has those of its own clock. */
static bool has_changes(const struct rm_status *status)
{
    return status->whole && status->role != RM_WITNESS;
}

void guard_note_progress(struct guard *guard, const struct guard_facts *facts)
{
    struct rm_status status = status_of(facts);
    const struct stamp safe =
        stamp_less(status.committed, status.durable) ? status.committed : status.durable;
    if (facts->state == REPLICA_OPEN && has_views(facts) && (!has_changes(&status) || safe.time))
        guard_keep_progress(guard, has_changes(&status) ? safe.time : 0); /* GU5 */
    if (!status.member || !has_views(facts))
        return;
    if (status.fenced == FENCE_NONE && status.view.number != guard->seen_view)
        incarnation_relied_on(guard->options.incarnation);
    else if (status.fenced == FENCE_NONE && !stamp_equal(status.last, guard->seen_last))
        incarnation_wrote(guard->options.incarnation);
    guard->seen_last = status.last;
    guard->seen_view = status.view.number;
}

void guard_note_stop(struct guard *guard, const struct replica_manager *manager,
                     struct store *store)
{
    const struct guard_facts facts = guard_recall(guard);
    struct rm_status status;
    rm_status(manager, &status);
    if (has_views(&facts) && has_changes(&status) &&
        stamp_equal(status.durable, store_last_stamp(store)))
        guard_keep_progress(guard, status.durable.time); /* GU5 */
}

static void progress_due(struct env_timer *timer)
{
    struct guard *guard = OWNER(timer, struct guard, progress_timer);
    struct guard_facts facts = guard_recall(guard);
    guard_note_progress(guard, &facts);
}

/* The replica manager has a watch of its own, which may be called after the node's. */
void guard_follow(struct guard *guard)
{
    guard->options.env->ops->timer_start(guard->options.env, &guard->progress_timer, 0);
}

void guard_home_begin(struct guard *guard)
{
    guard->progress_timer.fire = progress_due;
    guard->progress = guard->options.progress;
    guard->user = (struct incarnation_user){.tell = hear_standing, .waits = waits};
    guard->face =
        (struct rm_guard){.lineage = guard->options.lineage,
                          .may_overwrite = may_overwrite,
                          .may_forget = may_forget,
                          .keep_fenced = keep_fenced,
                          .note_loss = note_loss,
                          .fenced = guard->options.fenced,
                          .standing = incarnation_add(guard->options.incarnation, &guard->user)};
}

void guard_home_end(struct guard *guard)
{
    guard->options.env->ops->timer_stop(guard->options.env, &guard->progress_timer);
    incarnation_remove(guard->options.incarnation, &guard->user);
}
