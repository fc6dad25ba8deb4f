/* SPDX-License-Identifier: MIT
 *
 * queue.c: the files that wait for migration. Commits add them. What an earlier primary left, or
 * the queue had no room for, is found by a sweep over the blocks of the log.
 */
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/chunk/private.h"
#include "core/store/snapshots.h"

#define FILES_MAX   1024u
#define SWEEP_FILES (FILES_MAX / 2) /* the rest is for files that are being written */
#define SWEEP_STEP  1024u           /* objects */

struct candidate *queue_find(struct queue *queue, uint64_t ino)
{
    for (uint32_t i = queue->count; i-- > 0;)
        if (queue->files[i].ino == ino)
            return &queue->files[i];
    return NULL;
}

void queue_remove(struct queue *queue, struct candidate *file)
{
    INVARIANT(queue->count > 0 && queue->backlog >= file->backlog);
    queue->backlog -= file->backlog;
    *file = queue->files[--queue->count];
}

void queue_clear(struct queue *queue)
{
    free(queue->files);
    *queue = (struct queue){0};
}

void queue_sweep_again(struct queue *queue)
{
    queue->again = true;
}

void queue_rewind(struct candidate *file, uint64_t block)
{
    uint64_t *from = file->skips ? &file->behind : &file->from;
    if (block < *from)
        *from = block;
}

bool queue_leaves(struct chunk_keeper *k, struct stamp stamp)
{
    struct queue *queue = &k->queue;
    bool found = !queue->found.time || stamp_compare(stamp, queue->found) <= 0;
    bool stays = found && snapshots_need(k->options.store, OBJECT_BLOCK, stamp, STAMP_MAX);
    queue->held |= stays;
    return stays;
}

void queue_note_snapshot(struct queue *queue, const struct write *write)
{
    if (write->action == WRITE_DELETE && queue->held)
        queue_sweep_again(queue);
}

/* NULL: the file is small, or the queue is full. */
static struct candidate *enter(struct chunk_keeper *k, const struct object_key *block)
{
    struct queue *queue = &k->queue;
    uint64_t first_block = k->options.site.limits.first_block;
    struct candidate *file = queue_find(queue, block->ino);
    if (!file && block->sub < first_block)
        return NULL;
    if (!file && queue->count == FILES_MAX) {
        queue_sweep_again(queue);
        return NULL;
    }
    if (!file) {
        queue->files = grow(queue->files, queue->count, &queue->room, sizeof *file);
        file = &queue->files[queue->count++];
        *file = (struct candidate){.ino = block->ino, .from = UINT64_MAX, .behind = UINT64_MAX};
    }
    queue_rewind(file, block->sub <= first_block ? 0 : block->sub);
    return file;
}

void queue_note(struct chunk_keeper *k, const struct write *write)
{
    struct candidate *file = enter(k, &write->key);
    struct object_version block;
    INVARIANT(write->action == WRITE_PAGES);
    if (!file)
        return;
    file->rested_ns = keeper_now(k) + k->options.site.limits.rest_ns;
    uint32_t added = (uint32_t)(((UINT64_C(1) << write->pages) - 1) << write->first_page);
    if (store_get(k->options.store, write->key, STAMP_MAX, &block) == OK && block.present)
        added &= ~block.pages;
    file->backlog += ws_count_pages(added);
    k->queue.backlog += ws_count_pages(added);
}

/* --- the sweep --- */

struct sweeping {
    struct chunk_keeper *keeper;
    bool ended;
};

static bool sweep_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct sweeping *s = ctx;
    struct chunk_keeper *k = s->keeper;
    s->ended = key->kind != OBJECT_BLOCK;
    bool stays = !s->ended && key->sub >= k->options.site.limits.first_block &&
                 queue_leaves(k, version->stamp);
    struct candidate *file = s->ended || stays ? NULL : enter(k, key);
    if (file && !keeper_has_rested(k, version->stamp))
        file->rested_ns = keeper_now(k) + k->options.site.limits.rest_ns;
    return !s->ended && k->queue.count < SWEEP_FILES;
}

void queue_sweep(struct chunk_keeper *k)
{
    struct queue *queue = &k->queue;
    struct sweeping s = {.keeper = k};
    if (!keeper_fills(k)) {
        queue->found = STAMP_ZERO;
        return;
    }
    if (!queue->found.time)
        queue->found = store_last_stamp(k->options.store);
    if (queue->count >= SWEEP_FILES || (!queue->sweeps && !queue->again))
        return;
    if (!queue->sweeps) {
        queue->sweep = (struct object_key){.kind = OBJECT_BLOCK};
        queue->again = queue->held = false;
    }
    struct store_walk walk = {
        .from = queue->sweep, .at = STAMP_MAX, .most = SWEEP_STEP, .brief = true};
    queue->sweeps = true;
    if (store_walk(k->options.store, &walk, sweep_one, &s) != OK)
        return; /* the same step again, when a scrub has repaired the index */
    queue->sweep = walk.next;
    queue->sweeps = walk.more && !s.ended && walk.next.kind == OBJECT_BLOCK;
}

/* --- who is next --- */

struct candidate *queue_next(struct chunk_keeper *k)
{
    const struct chunk_owner *owner = k->options.owner;
    uint64_t now = keeper_now(k);
    bool urgent = k->queue.backlog >= k->backlog_pages || owner->is_short(k->options.ctx);
    struct candidate *best = NULL;
    for (uint32_t i = 0; i < k->queue.count; i++) {
        struct candidate *file = &k->queue.files[i];
        if (file->from == UINT64_MAX || now < file->blocked_ns ||
            (!urgent && now < file->rested_ns))
            continue;
        if ((!best || file->backlog > best->backlog) &&
            !owner->is_locked(k->options.ctx, file->ino))
            best = file;
    }
    return best;
}
