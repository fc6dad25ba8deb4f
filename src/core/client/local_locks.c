/* SPDX-License-Identifier: MIT
 *
 * local_locks.c: see local_locks.h.
 */
#include "core/client/local_locks.h"

#include "core/lock/table.h"

/* NULL: no wait has that number. */
static struct request *take_waiting(struct local_locks *locks, uint64_t number)
{
    struct request **link = &locks->waiting;
    while (*link && (*link)->op.wait != number)
        link = &(*link)->next;
    struct request *request = *link;
    if (request)
        *link = request->next;
    return request;
}

static void answer_granted(struct local_locks *locks)
{
    uint64_t session, number;
    while (lock_granted(locks->table, &session, &number)) {
        struct request *request = take_waiting(locks, number);
        if (!request)
            continue;
        request->err = OK;
        request->done(request);
    }
}

bool local_locks_execute(struct local_locks *locks, struct request *request)
{
    struct fs_op *op = &request->op;
    uint64_t session;
    if (!locks->table)
        locks->table = lock_table_new();
    op->lock.ino = op->ino;
    if (op->flags & FS_LOCK_TEST) {
        if (!lock_test(locks->table, 0, &op->lock, &request->result.lock, &session))
            request->result.lock = (struct lock){.type = LOCK_NONE};
        request->err = OK;
        return true;
    }
    if (!lock_has_room(locks->table, 0, &op->lock, 0)) {
        request->err = ERR_NOLCK;
        return true;
    }
    op->wait = (op->flags & FS_LOCK_WAIT) && op->lock.type != LOCK_NONE ? ++locks->waits : 0;
    request->err = op->wait ? lock_wait(locks->table, 0, &op->lock, op->wait)
                            : lock_take(locks->table, 0, &op->lock);
    bool queued = request->err == ERR_QUEUED;
    if (queued) {
        request->next = locks->waiting;
        locks->waiting = request;
    }
    answer_granted(locks);
    return !queued;
}

bool local_locks_cancel(struct local_locks *locks, struct request *request)
{
    const struct request *found = locks->waiting;
    while (found && found != request)
        found = found->next;
    if (!found)
        return false;
    take_waiting(locks, request->op.wait);
    bool waited = lock_cancel(locks->table, 0, &request->op.lock, request->op.wait);
    request->err = waited ? ERR_HELD : OK;
    request->done(request);
    answer_granted(locks); /* others stood behind it */
    return true;
}

void local_locks_free(struct local_locks *locks)
{
    lock_table_free(locks->table);
    locks->table = NULL;
}
