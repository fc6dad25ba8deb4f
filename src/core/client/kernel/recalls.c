/* SPDX-License-Identifier: MIT
 *
 * recalls.c: taking promises back from the kernel.
 *
 * Invariants
 *   RE1  A recall first waits for the receipts of attributes.c, K5.
 *   RE2  Then the kernel invalidates the attributes, which makes replies under way void. If it has
 *        not applied the first reply about an inode yet, it is asked again until it knows the
 *        inode, or has forgotten it.
 *   RE3  Then the recall waits until no new path walk can use a name in the inode, or a name of
 *        it: Linux checks ownership without revalidating attributes, so it needs the LOOKUP.
 *   RE4  It never waits for a file's pages: one that is being written may wait for the machine
 *        that waits for the recall.
 *   RE5  A name that an earlier process has leased has no record, and may be in any directory. So
 *        the recall of its inode waits until it has timed out.
 */
#include <stdlib.h>

#include "core/client/kernel/kernel_private.h"

#define AGAIN_NS UINT64_C(1000000)

struct expected {
    uint64_t ino;
    struct receipt receipt;
};
static const struct hash_shape expected_shape = {sizeof(uint64_t), sizeof(struct expected)};
static const struct hash_shape item_shape = {sizeof(uint64_t), sizeof(struct kernel_invalidation)};
static const struct hash_shape set_shape = {sizeof(uint64_t), sizeof(uint64_t)};

struct recall {
    struct kernel_cache *cache;
    struct env_timer timer;
    struct hash_table expected; /* RE1 */
    struct hash_table items;    /* RE2 */
    struct kernel_batch batch;
    struct hash_table revoked; /* RE3: directories */
    uint64_t names_until;      /* RE3, RE5: those that are left to time out */
    struct hash_table used;
    kernel_recall_done *done;
    void *ctx;
};

static void finish(struct recall *recall)
{
    struct env *env = recall->cache->env;
    INVARIANT(recall->items.count == 0 || recall->cache->severed);
    env->ops->timer_stop(env, &recall->timer);
    recall->done(recall->ctx, recall->used.entries, recall->used.count);
    hash_free(&recall->expected);
    hash_free(&recall->items);
    hash_free(&recall->revoked);
    hash_free(&recall->used);
    free(recall);
}

static bool awaits_receipts(struct recall *recall)
{
    const struct expected *expected = recall->expected.entries;
    for (uint32_t i = 0; i < recall->expected.count; i++)
        if (!receipt_given(recall->cache, expected[i].receipt))
            return !KERNEL_MUTANT(recall_without_receipt);
    return false;
}

static bool awaits_names(struct recall *recall)
{
    while (recall->revoked.count) {
        const uint64_t dir = *(const uint64_t *)recall->revoked.entries;
        if (dentries_delay_recall(recall->cache, dir))
            return true;
        hash_remove(&recall->revoked, set_shape, &dir);
    }
    return false;
}

static void wake(struct recall *recall, uint64_t after_ns)
{
    recall->cache->env->ops->timer_start(recall->cache->env, &recall->timer, after_ns);
}

static void go_on(struct env_timer *timer)
{
    struct recall *recall = OWNER(timer, struct recall, timer);
    struct kernel_cache *cache = recall->cache;
    const uint64_t now = now_ns(cache);
    if (cache->severed) {
        finish(recall);
        return;
    }
    if (recall->items.count ? awaits_receipts(recall) : awaits_names(recall)) {
        wake(recall, AGAIN_NS);
    } else if (recall->items.count) {
        recall->batch.items = recall->items.entries;
        recall->batch.count = recall->items.count;
        cache->ops->start_batch(cache, &recall->batch);
    } else if (now < recall->names_until) {
        wake(recall, recall->names_until - now);
    } else {
        finish(recall);
    }
}

/* The note of an inode whose attributes the kernel may keep (io/fuse/places.c, D2), or NULL. */
static struct ref_note *note_of(const struct kernel_cache *cache, uint64_t ino)
{
    struct ref_note *note = agent_note(cache->agent, ino);
    return note && !note->number ? note : NULL;
}

static void invalidated(struct kernel_batch *batch)
{
    struct recall *recall = OWNER(batch, struct recall, batch);
    INVARIANT(batch->count == recall->items.count);
    for (uint32_t i = recall->items.count; i-- > 0;) {
        const struct kernel_invalidation item =
            ((const struct kernel_invalidation *)recall->items.entries)[i];
        if (item.listing)
            listings_dropped(recall->cache, item.ino);
        if (!item.unknown || !note_of(recall->cache, item.ino) ||
            KERNEL_MUTANT(recall_skips_unknown)) /* RE2 */
            hash_remove(&recall->items, item_shape, &item.ino);
    }
    if (recall->items.count)
        wake(recall, AGAIN_NS);
    else
        go_on(&recall->timer);
}

/* --- what is recalled --- */

static struct kernel_invalidation *add_item(struct recall *recall, uint64_t ino)
{
    return hash_add(&recall->items, item_shape, &ino, NULL);
}

static void add_attributes(struct recall *recall, uint64_t ino)
{
    struct ref_note *note = note_of(recall->cache, ino);
    if (!note)
        return;
    struct known_inode *inode = known_inode_add(recall->cache, ino);
    inode->recalled = inode->recalled || note->attributes;
    note->attributes = false;
    add_item(recall, ino);
    if (inode->setter.who)
        ((struct expected *)hash_add(&recall->expected, expected_shape, &ino, NULL))->receipt =
            inode->setter;
}

static void add_inode(struct recall *recall, uint64_t ino)
{
    struct kernel_cache *cache = recall->cache;
    struct ref_note *note = note_of(cache, ino);
    recall->names_until = later(recall->names_until, brief_recall(cache, ino));
    if (dentries_revoke(cache, ino))
        hash_add(&recall->revoked, set_shape, &ino, NULL);
    if (listings_recall(cache, ino))
        add_item(recall, ino)->listing = true;
    if (!note)
        return;
    if (note->attributes)
        hash_add(&recall->used, set_shape, &ino, NULL);
    add_attributes(recall, ino);
    attributes_outdate(cache, note);
    watches_recall(cache, ino);
    cache->ops->doubt(cache, ino);
}

/* RE3. The directory's attributes go too, so that its gate can close. */
static void add_names(struct recall *recall, uint64_t ino)
{
    struct kernel_cache *cache = recall->cache;
    const struct known_inode *inode = known_inode(cache, ino);
    const struct ref_note *note = agent_note(cache->agent, ino);
    if (note && note->name_inherited && !KERNEL_MUTANT(recall_keeps_inherited)) /* RE5 */
        recall->names_until = later(recall->names_until, cache->inherited_until);
    if (!inode || KERNEL_MUTANT(recall_keeps_name))
        return;
    const bool may_fork = cache->options.forks && !inode->is_dir; /* dentries.c, DE9 */
    for (struct known_name *name = inode->names; name; name = name->next) {
        if (may_fork && name->lease != NAME_UNLEASED) {
            add_inode(recall, name->dir);
        } else if (dentries_revoke_name(cache, name)) {
            hash_add(&recall->revoked, set_shape, &name->dir, NULL);
            add_attributes(recall, name->dir);
        }
    }
}

static struct recall *recall_new(struct kernel_cache *cache, kernel_recall_done *done, void *ctx)
{
    struct recall *recall = allocated(malloc(sizeof *recall));
    *recall = (struct recall){
        .cache = cache, .timer.fire = go_on, .batch.done = invalidated, .done = done, .ctx = ctx};
    return recall;
}

void kernel_recall(struct kernel_cache *cache, const uint64_t *inos, uint32_t count,
                   kernel_recall_done *done, void *ctx)
{
    struct recall *recall = recall_new(cache, done, ctx);
    for (uint32_t i = 0; i < count && !cache->severed; i++) {
        add_inode(recall, inos[i]);
        add_names(recall, inos[i]);
    }
    go_on(&recall->timer);
}

/* --- the promises of an earlier process --- */

static void inherit_inode(void *ctx, uint64_t ino)
{
    add_item(ctx, ino);
}

/* One pass: the inherited references may include inodes that the kernel never got. */
static void inherited(struct kernel_batch *batch)
{
    struct recall *recall = OWNER(batch, struct recall, batch);
    struct kernel_cache *cache = recall->cache;
    hash_free(&recall->items);
    free(recall);
    cache->ops->busy(cache, false);
}

void kernel_inherit(struct kernel_cache *cache, uint64_t until)
{
    struct recall *recall = recall_new(cache, NULL, NULL);
    cache->inherited_until = until;
    inherit_inode(recall, FS_ROOT_INO);
    agent_each(cache->agent, inherit_inode, recall);
    recall->batch = (struct kernel_batch){recall->items.entries, recall->items.count, inherited};
    for (uint32_t i = 0; i < recall->batch.count; i++) {
        struct ref_note *note = agent_note(cache->agent, recall->batch.items[i].ino);
        INVARIANT(note != NULL);
        note->attributes = note->mixed = note->paged = true;
        note->name_inherited = note->name_leased;
    }
    cache->ops->busy(cache, true);
    cache->ops->start_batch(cache, &recall->batch);
}
