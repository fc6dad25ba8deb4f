/* SPDX-License-Identifier: MIT
 *
 * apart_locks.c: locks of the programs here while the copy answers. Who held one before holds it
 * still. When the primary is back it is asked for all of them, before anything else goes on; where
 * others have a lock by then, its owner here has lost it.
 */
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/base/mark.h"
#include "core/client/offline/apart_private.h"

static struct request **find_waiting(struct apart_agent *a, const struct request *request,
                                     uint64_t number)
{
    struct request **link = &a->for_locks;
    while (*link && *link != request && (request || (*link)->op.offset != number))
        link = &(*link)->next;
    return link;
}

static void take_out(struct apart_agent *a, struct request **link)
{
    *link = (*link)->next;
    if (!*link)
        a->for_locks_end = link;
}

/* Something was given back. */
static void tell_granted(struct apart_agent *a)
{
    uint64_t session, number;
    hoarded_locks(a->options.remote, a->locks);
    while (lock_granted(a->locks, &session, &number)) {
        struct request **link = find_waiting(a, NULL, number), *request = *link;
        if (!request)
            continue;
        take_out(a, link);
        request->err = OK;
        request->done(request);
    }
}

static void test(struct apart_agent *a, struct request *request)
{
    struct lock *found = &request->result.lock;
    uint64_t session;
    request->err = OK;
    if (!lock_test(a->locks, 0, &request->op.lock, found, &session))
        *found = (struct lock){.type = LOCK_NONE};
}

bool locks_ask(struct apart_agent *a, struct request *request)
{
    struct fs_op *op = &request->op;
    bool waits = (op->flags & FS_LOCK_WAIT) && op->lock.type != LOCK_NONE;
    op->lock.ino = op->ino;
    if (op->flags & FS_LOCK_TEST) {
        test(a, request);
        return true;
    }
    if (waits)
        op->offset = ++a->lock_number;
    request->err =
        waits ? lock_wait(a->locks, 0, &op->lock, op->offset) : lock_take(a->locks, 0, &op->lock);
    bool queued = request->err == ERR_QUEUED;
    if (queued) {
        request->next = NULL;
        *a->for_locks_end = request;
        a->for_locks_end = &request->next;
    }
    tell_granted(a);
    return !queued;
}

bool locks_cancel(struct apart_agent *a, struct request *request)
{
    struct request **link = find_waiting(a, request, 0);
    if (!*link)
        return false;
    take_out(a, link);
    lock_cancel(a->locks, 0, &request->op.lock, request->op.offset);
    request->err = ERR_HELD;
    request->done(request);
    tell_granted(a); /* others stood behind it */
    return true;
}

/* --- from one side to the other --- */

static void take_over(void *ctx, const struct lock *lock)
{
    struct apart_agent *a = ctx;
    lock_note(a->locks, 0, lock);
}

void locks_part(struct apart_agent *a)
{
    if (!a->locks)
        a->locks = lock_table_new();
    hoarded_locks(a->options.remote, a->locks);
    remote_give_locks(a->options.remote, take_over, a);
}

static void hold(void *ctx, const struct lock *lock)
{
    struct apart_agent *a = ctx;
    a->held = grow(a->held, a->held_count, &a->held_room, sizeof *a->held);
    a->held[a->held_count++] = *lock;
}

/* Whoever waited for one here waits there. */
static void end(struct apart_agent *a)
{
    while (a->for_locks) {
        struct request *request = a->for_locks;
        take_out(a, &a->for_locks);
        apart_wait(a, request);
    }
    hoarded_locks(a->options.remote, NULL);
    lock_table_free(a->locks);
    a->locks = NULL;
    apart_joined(a);
}

static void ask_next(struct apart_agent *a);

static void asked(struct request *request)
{
    struct apart_agent *a = request->ctx;
    enum err err = request->err;
    request_end(request);
    if (apart_unanswered(err)) {
        locks_part(a); /* what the primary has given is remembered here again */
        apart_stay(a);
        return;
    }
    if (err != OK) {
        MARK(apart_lock_lost);
        remote_lose_lock(a->options.remote, &a->held[a->held_next]);
        a->lost_locks++;
    }
    a->held_next++;
    ask_next(a);
}

static void ask_next(struct apart_agent *a)
{
    struct request *request = &a->lock_request;
    if (a->held_next == a->held_count) {
        end(a);
        return;
    }
    const struct lock *lock = &a->held[a->held_next];
    request_begin(request);
    request->op =
        (struct fs_op){.code = FS_LOCK, .ino = lock->ino, .lock = *lock, .cred.checked = true};
    request->done = asked;
    request->ctx = a;
    if (a->inner->ops->execute(a->inner, request))
        asked(request);
}

void locks_join(struct apart_agent *a)
{
    a->held_count = a->held_next = 0;
    if (!MUTANT(locks_left_behind))
        lock_each(a->locks, 0, hold, a);
    ask_next(a);
}

/* The copy was given up while it answered: nobody remembers them. */
static void lose(void *ctx, const struct lock *lock)
{
    struct apart_agent *a = ctx;
    remote_lose_lock(a->options.remote, lock);
}

void locks_free(struct apart_agent *a)
{
    if (a->locks && a->stopped)
        lock_each(a->locks, 0, lose, a);
    hoarded_locks(a->options.remote, NULL);
    request_free(&a->lock_request);
    lock_table_free(a->locks);
    free(a->held);
}
