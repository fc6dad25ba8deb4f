/* SPDX-License-Identifier: MIT
 *
 * crl.c: the list of revoked certificates that this node's etcd reads.
 */
#include "io/tls/revocations.h"
#include "node/cell/registry/manager_private.h"

#define RETRY_NS (10000 * CELL_MS)

static void list(struct registry_manager *manager)
{
    const struct cell *cell = manager->cell;
    struct store_error error = {""};
    if (revocations_write(cell->tls, cell->machines.revoked.serials, cell->machines.revoked.count,
                          &error) == OK)
        manager->revocations = cell->machines.revoked.count;
    else
        journal_error("cannot pass the revoked certificates to etcd: %s", error.text);
}

/* What an earlier life has listed is good until the registry has said more. */
void revoked_list_begin(struct registry_manager *manager)
{
    const struct cell *cell = manager->cell;
    manager->revocations = -1;
    if (!revocations_hold(cell->tls, cell->machines.revoked.serials, cell->machines.revoked.count))
        list(manager);
}

void revoked_list_tick(struct registry_manager *manager)
{
    const struct cell *cell = manager->cell;
    if (!manager->child || !cell->catalog->known)
        return;
    uint64_t now = cell_now(cell);
    bool there = revocations_there(cell->tls);
    if ((there && manager->revocations == (int64_t)cell->machines.revoked.count) ||
        now - manager->list_tried_ns < RETRY_NS)
        return;
    manager->list_tried_ns = now;
    if (revocations_hold(cell->tls, cell->machines.revoked.serials, cell->machines.revoked.count)) {
        manager->revocations = cell->machines.revoked.count;
        return;
    }
    list(manager);
    if (manager->revocations == (int64_t)cell->machines.revoked.count &&
        !etcd_child_cut(manager->child))
        etcd_child_kill(manager->child); /* the one other way to end connections that stand */
}
