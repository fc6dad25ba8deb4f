/* SPDX-License-Identifier: MIT
 *
 * hosts.c: where any replica takes a transaction (replica/primary_backup/active/hosted.c), the one
 * nearby is asked to, and its operations go there.
 *
 * Law
 *   HS1  What cannot be said to the host is said to the primary. That knows whether the transaction
 *        has been committed; if not, it never will be, and its program begins anew.
 *   HS2  One that has lost too often is carried out by the primary, which lets it be alone.
 */
#include "core/client/routing/hosts.h"

#include "core/base/grow.h"
#include "core/client/routing/locate.h"
#include "core/fs/snapshots.h"

static struct hosted *find(const struct hosts *hosts, uint64_t txn)
{
    for (uint32_t i = 0; i < hosts->count; i++)
        if (hosts->all[i].txn == txn)
            return &hosts->all[i];
    return NULL;
}

static bool is_about_one(const struct remote *remote, const struct fs_op *op)
{
    return remote->options.hosted && op->txn && !(op->txn & FS_TXN_SNAPSHOT);
}

uint32_t host_whom(const struct remote *remote, const struct slot *slot)
{
    const struct fs_op *op = &slot->asked.request->op;
    if (!is_about_one(remote, op) || slot_needs_primary(slot))
        return 0;
    if (op->code == FS_BEGIN)
        return op->flags ? 0 : primary_nearby(remote); /* HS2 */
    const struct hosted *one = find(&remote->hosts, op->txn);
    return one ? one->node : 0;
}

bool host_late(struct remote *remote, struct slot *slot)
{
    uint64_t waited = remote_now(remote) - slot->attempts.first_ns;
    if (host_whom(remote, slot) != slot->attempts.to ||
        slot->attempts.to == remote->route.view.primary)
        return false;
    bool begins = slot->asked.request->op.code == FS_BEGIN;
    if (begins || waited > remote->timing.failover)
        slot_route_to_primary(slot);
    return true;
}

void host_lost(struct remote *remote, uint32_t node)
{
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        struct slot *slot = &remote->slots[i];
        if (slot_is_busy(slot) && is_about_one(remote, &slot->asked.request->op) &&
            slot->attempts.to == node && node != remote->route.view.primary)
            slot_route_to_primary(slot);
    }
}

uint64_t host_life(const struct remote *remote, const struct fs_op *op)
{
    const struct hosted *one = is_about_one(remote, op) ? find(&remote->hosts, op->txn) : NULL;
    return one ? one->life : 0;
}

static void note(struct hosts *hosts, struct hosted new)
{
    struct hosted *one = find(hosts, new.txn);
    if (!one) {
        hosts->all = grow(hosts->all, hosts->count, &hosts->room, sizeof *hosts->all);
        one = &hosts->all[hosts->count++];
    }
    *one = new;
}

void host_ended(struct remote *remote, const struct fs_op *op)
{
    struct hosts *hosts = &remote->hosts;
    struct hosted *one = is_about_one(remote, op) ? find(hosts, op->txn) : NULL;
    if (one && (op->code == FS_COMMIT || op->code == FS_ROLLBACK))
        *one = hosts->all[--hosts->count];
}

void host_answered(struct remote *remote, const struct slot *slot, uint32_t from,
                   const struct message *answer)
{
    const struct fs_op *op = &slot->asked.request->op;
    struct hosts *hosts = &remote->hosts;
    if (!is_about_one(remote, op))
        return;
    if (op->code == FS_BEGIN && answer->err == OK && !(op->flags & FS_BEGIN_AT))
        note(hosts, (struct hosted){.txn = op->txn, .life = answer->visit.txn_life, .node = from});
    host_ended(remote, op);
}

void host_renew(struct remote *remote, uint64_t now)
{
    for (uint32_t i = 0; i < remote->hosts.count; i++) {
        struct message m = remote_message(remote, MESSAGE_RENEW);
        m.session = remote->session;
        m.renew.sent_ns = now;
        m.visit.txn_life = remote->hosts.all[i].life;
        remote_say(remote, remote->hosts.all[i].node, &m);
    }
}
