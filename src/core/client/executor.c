/* SPDX-License-Identifier: MIT
 *
 * executor.c: what executors have in common that hand on to another.
 */
#include "core/client/executor.h"

bool inner_has_room(const struct executor *executor)
{
    return executor->inner->ops->has_room(executor->inner);
}

void inner_on_room(struct executor *executor, void (*room)(void *ctx), void *ctx)
{
    executor->inner->ops->on_room(executor->inner, room, ctx);
}

uint64_t inner_new_ino(struct executor *executor)
{
    return executor->inner->ops->new_ino(executor->inner);
}

bool sync_nothing(struct executor *executor, struct request *request)
{
    (void)executor;
    request->err = OK;
    return true;
}

bool inner_lock_lost(const struct executor *executor, const struct lock *lock)
{
    return executor->inner->ops->lock_lost &&
           executor->inner->ops->lock_lost(executor->inner, lock);
}
