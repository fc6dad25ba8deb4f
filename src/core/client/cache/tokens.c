/* SPDX-License-Identifier: MIT
 *
 * tokens.c: a machine answers its changes by itself, and others read on meanwhile (`order = causal`
 * or `fifo`, and `sync` but for `always`; or `cache = write-back`).
 *
 * Definitions
 *   token   an exclusive lease on an inode: only this machine changes it (write_back.c). Whoever
 *           reads it is not asked for anything, and asks for nothing
 *   ahead   an inode that a change has written which was answered here, and has yet to be made
 *   nearby  the state that the replica nearby shows: all changes up to a place in the one order in
 *           which the primary makes them
 *
 * Law
 *   TK1  A read is answered with a state nearby, and on top of it all that was answered here.
 *   TK2  That state has whatever was seen here before, and what was made of the changes that were
 *        answered here (R4 of remote.h). So each change stands behind those that it rests on, in
 *        the order in which all replicas apply them.
 *   TK3  A token is given back when all has been made that was answered before it was asked back
 *        (D4 of write_back.c), and whoever gets it has seen that. So of two changes of a file the
 *        later rests on the earlier, and no machine sees them the other way round.
 *   TK4  What only the primary can tell it is asked for behind all that was answered here: what
 *        there is of an inode that is ahead, and the names of a directory in which this machine
 *        alone makes any, when one was not found: it is about to be made.
 *   TK5  Where all see all changes in one order (options.total), a read is answered here or nearby
 *        only while all has been made that was answered here; else it is asked for behind that. For
 *        two machines that each see their own change, and not yet the other's, see two orders.
 *        What is answered under a lease, or kept, nobody else changes before that either: the lease
 *        is given back when all has been made that was answered until nothing was kept any more.
 *
 * Without tokens this would not hold: when two machines change a file at once, and each sees its
 * own change first, replicas end up different, or one of the two sees changes go back.
 */
#include "core/client/cache/tokens.h"

#include "core/base/mark.h"
#include "core/client/remote_private.h"

/* --- whom to ask: TK4 --- */

static bool needs_primary(const struct remote *remote, const struct fs_op *op)
{
    const struct cache *cache = &remote->leases.cache;
    bool ahead = cache_is_ahead(cache, op->ino) || (op->ino2 && cache_is_ahead(cache, op->ino2));
    bool waits = remote->options.total && remote->write_back.count > 0; /* TK5 */
    return op->txn || op->code == FS_LOCK || programs_concern(remote, op) ||
           (ahead && !MUTANT(own_change_hidden)) || (waits && !MUTANT(read_before_own_change));
}

static bool is_ordered(enum read_order order)
{
    return order == READ_ORDERED || order == READ_ORDERED_ALWAYS;
}

void tokens_choose(struct remote *remote, struct slot *slot)
{
    const enum read_order before = slot->cache.order;
    if (!remote->options.tokens || !slot->read)
        return;
    if (before == READ_ORDER_DUE || before == READ_ORDERED_ALWAYS)
        slot->cache.order = READ_ORDERED_ALWAYS;
    else if (slot->asked.durable || needs_primary(remote, &slot->asked.request->op))
        slot->cache.order = READ_ORDERED;
    else
        slot->cache.order = READ_UNORDERED;
    if (is_ordered(slot->cache.order) != is_ordered(before))
        slot_drop_message(remote, slot); /* it is another request now */
}

bool tokens_orders(const struct remote *remote, const struct slot *slot)
{
    return !remote->options.tokens || !slot->read || is_ordered(slot->cache.order);
}

bool tokens_may_repeat(const struct remote *remote, const struct fs_op *op)
{
    return !remote->options.tokens || !needs_primary(remote, op);
}

/* --- what was answered here is on top: TK1 --- */

/* False: what this machine has made of it is not known now. */
static bool amend(struct remote *remote, struct fs_attr *attr)
{
    struct leases *leases = &remote->leases;
    const struct fs_op look = {.code = FS_GETATTR, .ino = attr->ino, .cred = {.checked = true}};
    struct fs_result result = {0};
    if (!cache_is_ahead(&leases->cache, attr->ino))
        return true;
    enum err err = leases_apply(leases, &leases->ws, &look, &result);
    if (err == OK)
        *attr = result.attr;
    ws_reset(&leases->ws);
    MARK(token_amends);
    return err == OK;
}

/* TK4 */
static bool is_about_to_make(const struct remote *remote, const struct request *request)
{
    return request->err == ERR_NOENT && request->op.code == FS_LOOKUP && remote->route.serves &&
           cache_is_ours(&remote->leases.cache, request->op.ino);
}

bool tokens_amend(struct remote *remote, struct request *request)
{
    struct fs_result *result = &request->result;
    /* The answer's copy is the request's own. */
    struct fs_entry *entries = (struct fs_entry *)(uintptr_t)result->entries;
    if (!remote->options.tokens)
        return true;
    if (is_about_to_make(remote, request))
        return false;
    if (!remote->write_back.count || request->err != OK)
        return true;
    if (remote->options.total && !MUTANT(read_before_own_change)) /* it would be of two states */
        return false;
    bool all = amend(remote, &result->attr);
    for (uint32_t i = 0; i < result->entry_count && all; i++)
        all = amend(remote, &entries[i].attr);
    return all;
}
