/* SPDX-License-Identifier: MIT
 *
 * reclaim.c: inodes that have no name any more. The replica that orders knows who has them open
 * (clients/orphans.c); each of the others takes back the space of those that it finds twice.
 */
#include "core/replica/gossip/optimistic/private.h"

#define STEP 16u /* in a turn of the loop */

static bool note(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct reclaiming *r = ctx;
    (void)version;
    r->inos[r->count++] = key->sub;
    return r->count < RECLAIM_MOST;
}

static void done(struct request *request)
{
    struct reclaiming *r = (struct reclaiming *)(void *)request;
    r->busy = false;
    request_end(request);
}

static void reclaim(struct orderer *o, uint64_t ino)
{
    struct reclaiming *r = &o->reclaiming;
    request_begin(&r->request);
    r->request.op = (struct fs_op){.code = FS_RECLAIM, .ino = ino, .cred = {.checked = true}};
    r->request.done = done;
    r->busy = true;
    if (replica_execute(o->l->replica, &r->request))
        done(&r->request);
}

void reclaim_tick(struct orderer *o)
{
    struct reclaiming *r = &o->reclaiming;
    uint64_t now = now_ns(o->l);
    if (r->busy || o->reigns || now < r->next || !journal_is_settled(o->l->journal))
        return;
    for (uint32_t i = 0; i < STEP && !r->busy && r->at < r->count; i++)
        reclaim(o, r->inos[r->at++]);
    if (r->busy || r->at < r->count)
        return;
    r->count = r->at = 0;
    r->next = now + o->l->timing.failover;
    if (store_scan(o->l->store, OBJECT_ORPHAN, 0, 0, UINT64_MAX, STAMP_MAX, note, r) != OK)
        r->count = 0;
}
