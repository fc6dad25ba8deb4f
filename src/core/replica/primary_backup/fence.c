/* SPDX-License-Identifier: MIT
 *
 * fence.c: see fence.h.
 */
#include "core/replica/primary_backup/fence.h"

#include <string.h>

#include "core/replica/primary_backup/private.h"

void fence_see(struct primary *p, const struct registry_item *item)
{
    struct fence *fence = &p->fence;
    struct record_node node;
    if (strcmp(item->key, fence->key) != 0)
        return;
    fence->revision = item->value.data ? item->revision : 0;
    /* A node of an earlier release drops the start time when it edits the record. */
    if (!item->value.data || record_decode_node(item->value, &node) != OK || !node.started_ms)
        return;
    bool is_news = fence->seen_ms && node.started_ms != fence->seen_ms;
    fence->seen_ms = node.started_ms;
    if (!is_news || node.started_ms <= fence->started_ms) /* FC2 */
        return;
    p->agreement->fenced(p);
    fence_keep(p);
}

static void node_changed(struct registry_watch *watch, const struct registry_item *item)
{
    fence_see(watch->ctx, item);
}

static void watch_lost(struct registry_watch *watch)
{
    struct primary *p = watch->ctx;
    p->fence.revision = 0; /* a key that is gone is not reported again */
}

void fence_begin(struct primary *p)
{
    struct fence *fence = &p->fence;
    if (!fence->started_ms)
        return;
    record_key_number(fence->key, "node", p->self);
    fence->watch = (struct registry_watch){
        .prefix = fence->key, .changed = node_changed, .lost = watch_lost, .ctx = p};
    p->registry->ops->watch(p->registry, &fence->watch);
    if (fence->kept) /* FC4 */
        p->agreement->fenced(p);
}

void fence_keep(struct primary *p)
{
    struct fence *fence = &p->fence;
    /* A primary that stops has seen no view of the clone, and a rescue stops the replica. */
    bool needed = fence->kept
                      ? p->durability.fenced || stamp_less(p->durable, fence->caught_up)
                      : p->durability.fenced && p->part != PART_PRIMARY && !p->group.stopping;
    if (needed != fence->kept && fence->keep && fence->keep(p->group.ctx, needed))
        fence->kept = needed;
}

void fence_end(struct primary *p)
{
    if (p->fence.watch.ctx)
        p->registry->ops->unwatch(p->registry, &p->fence.watch);
    p->fence.watch.ctx = NULL;
}

bool fence_condition(const struct primary *p, struct registry_condition *out)
{
    INVARIANT(!p->fence.started_ms || p->fence.watch.ctx); /* FC1 */
    *out = (struct registry_condition){p->fence.key, p->fence.revision};
    return p->fence.started_ms != 0;
}

bool fence_admits_primary(const struct primary *p, uint64_t view)
{
    return !p->fence.started_ms || (p->part != PART_PRIMARY && view == p->fence.appointed_in);
}
