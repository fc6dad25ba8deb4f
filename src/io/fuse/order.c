/* SPDX-License-Identifier: MIT
 *
 * order.c: see order.h.
 *
 * Invariants
 *   OR1  A direct write and a transfer of mapped pages that overlap take effect in the order of
 *        their arrival, as twins.h needs it.
 *   OR2  The change of a killed program takes effect before later changes and locks of that file.
 *        So the program's locks outlast it, and it overwrites nothing that a successor wrote.
 *   OR3  A call waits only for older ones, so there is no cycle.
 */
#include "io/fuse/order.h"

#include <fcntl.h>

#include "core/base/assert.h"
#include "io/fuse/private.h"

static void set_role(struct call *call, enum order_role role)
{
    uint32_t *calls = call->mount->order.calls;
    INVARIANT(call->order.role == ORDER_NONE || calls[call->order.role] > 0);
    calls[call->order.role] -= call->order.role != ORDER_NONE;
    calls[role] += role != ORDER_NONE;
    call->order.role = role;
}

static uint64_t file_of(const struct call *call)
{
    return call->request.op.code == FS_COPY ? call->request.op.ino2 : call->node;
}

static bool changes_file(const struct fs_op *op)
{
    return op->code == FS_WRITE || op->code == FS_SETATTR || op->code == FS_FALLOCATE ||
           op->code == FS_COPY;
}

static bool is_mapped(const struct call *call)
{
    return call->mount->direct && kernel_may_be_dirty(&call->mount->cache, call->node);
}

/* --- waiting --- */

/* OR1 */
static bool races(const struct call *pages, const struct call *write)
{
    const struct fs_op *a = &pages->request.op, *b = &write->request.op;
    return pages->order.role == ORDER_PAGES && b->code == FS_WRITE && !write->kernel.writes_page &&
           a->offset < b->offset + b->length && b->offset < a->offset + a->length;
}

static bool must_follow(const struct call *call, const struct call *older)
{
    if (older->order.role == ORDER_NONE || file_of(older) != file_of(call))
        return false;
    return (older->order.role == ORDER_ABANDONED && call->request.op.code != FS_READ) || /* OR2 */
           races(call, older) || races(older, call);
}

static bool is_blocked(const struct call *call)
{
    const uint32_t *calls = call->mount->order.calls;
    if (!calls[ORDER_ABANDONED] && !(calls[ORDER_PAGES] && calls[ORDER_CHANGE]))
        return false;
    const struct call *older = call->live_next; /* OR3 */
    while (older && !must_follow(call, older))
        older = older->live_next;
    return older != NULL;
}

static struct call *oldest_unblocked(const struct mount *mount)
{
    struct call *found = NULL;
    for (struct call *call = mount->order.waiting ? mount->live : NULL; call;
         call = call->live_next)
        if (call->order.waits && !is_blocked(call))
            found = call;
    return found;
}

bool order_delays(struct call *call)
{
    struct order *order = &call->mount->order;
    const struct fs_op *op = &call->request.op;
    INVARIANT(!call->order.waits);
    if (call->order.role == ORDER_NONE && changes_file(op))
        set_role(call, call->kernel.writes_page && is_mapped(call) ? ORDER_PAGES : ORDER_CHANGE);
    call->order.waits = (call->order.role != ORDER_NONE || op->code == FS_LOCK) && is_blocked(call);
    order->waiting += call->order.waits;
    if (!call->order.waits && call->kernel.writes_page) /* the data lies in the call's own buffer */
        twins_merge(&order->twins, (struct twins_place){call->node, op->offset},
                    (uint8_t *)(uintptr_t)op->value.data, op->value.len);
    return call->order.waits;
}

void order_abandon(struct call *call)
{
    if (call->order.role == ORDER_CHANGE)
        set_role(call, ORDER_ABANDONED);
}

void order_end(struct call *call)
{
    INVARIANT(!call->order.waits);
    if (call->order.role == ORDER_NONE)
        return;
    set_role(call, ORDER_NONE);
    for (struct call *next; (next = oldest_unblocked(call->mount));) {
        next->order.waits = false;
        call->mount->order.waiting--;
        if (next->request.op.code == FS_LOCK && next->interrupted) /* too early to be cancelled */
            next->request.op.flags &= ~(uint32_t)FS_LOCK_WAIT;
        call_run(next, next->reply);
    }
}

/* --- what the twins are told --- */

bool order_fills(struct call *call)
{
    if (!is_mapped(call) || call->request.op.offset % PAGE_BYTES)
        return true;
    set_role(call, ORDER_PAGES);
    return !is_blocked(call);
}

void order_filled(struct call *call, const struct iovec parts[2])
{
    struct twins_place at = {call->node, call->request.op.offset};
    if (call->order.role != ORDER_PAGES || !is_mapped(call))
        return;
    for (int i = 0; i < 2; at.offset += parts[i++].iov_len)
        twins_filled(&call->mount->order.twins, at,
                     (struct bytes){parts[i].iov_base, parts[i].iov_len});
}

static bool cuts_pages(const struct fs_op *op)
{
    return op->code == FS_COPY || (op->code == FS_SETATTR && (op->set & FS_SET_SIZE)) ||
           (op->code == FS_FALLOCATE &&
            (op->flags & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)));
}

void order_result(struct call *call)
{
    struct twins *twins = &call->mount->order.twins;
    const struct fs_op *op = &call->request.op;
    const struct fs_result *result = &call->request.result;
    if (!changes_file(op))
        return;
    if (cuts_pages(op)) {
        twins_forget(twins, file_of(call));
    } else if (op->code == FS_WRITE && !call->kernel.writes_page && call->request.err == OK) {
        const size_t length = result->length < op->value.len ? result->length : op->value.len;
        const uint64_t offset =
            op->flags & FS_WRITE_APPEND ? result->attr.size - length : op->offset;
        twins_written(twins, (struct twins_place){call->node, offset},
                      (struct bytes){op->value.data, length});
    }
    order_end(call);
}
