/* SPDX-License-Identifier: MIT
 *
 * tree_digest.c: see tree_digest.h. The digest is the sum of one hash for each small object and
 * each page. Pages count by their checksums in the index; only those that are stored without
 * their trailing zeros are read.
 */
#include "core/replica/gossip/tree_digest.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/replica/gossip/journal.h"
#include "core/store/page_sums.h"
#include "core/store/replicate.h"

#define STEP_OBJECTS 128u
#define STEP_READS   (4 * BLOCK_PAGES)
#define REST_NS      UINT64_C(500000) /* between two steps: clients go first */

struct found {
    struct object_key key;
    uint64_t hash; /* of the value */
};

struct tree_digest {
    struct env *env;
    struct store *store;
    struct store_pin pin;
    struct env_timer timer;
    enum err err; /* NEED: not finished */
    bool started, reading, more;
    struct object_key next;
    struct tree_sum sum;
    struct found found[STEP_OBJECTS];
    uint32_t found_count;
    struct store_read read;
    struct store_range ranges[STEP_READS];
    uint8_t pages[STEP_READS][PAGE_BYTES];
};

static void add(struct tree_digest *d, const struct object_key *key, uint64_t part, uint64_t hash)
{
    uint8_t bytes[33] = {0};
    struct cursor c = cursor_over(bytes, sizeof bytes);
    put_u8(&c, key->kind);
    put_u64(&c, key->ino);
    put_u64(&c, key->sub);
    put_u64(&c, part);
    put_u64(&c, hash);
    d->sum.hash += checksum64(bytes, sizeof bytes, 0);
}

static bool collect(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct tree_digest *d = ctx;
    bool block = object_kind_is_block(key->kind);
    d->found[d->found_count++] =
        (struct found){*key, block ? 0 : checksum64(version->value.data, version->value.len, 0)};
    return true;
}

static enum err add_block(struct tree_digest *d, const struct object_key *key)
{
    struct page_sums sums;
    enum err err = store_page_sums(d->store, key, d->pin.at, &sums);
    for (uint32_t i = 0; err == OK && i < BLOCK_PAGES; i++) {
        if (sums.full >> i & 1)
            add(d, key, i, sums.sums[i]);
        if (!(sums.shorter >> i & 1))
            continue;
        d->ranges[d->read.count] = (struct store_range){.block = *key,
                                                        .offset = i * PAGE_BYTES,
                                                        .length = PAGE_BYTES,
                                                        .into = d->pages[d->read.count]};
        d->read.count++;
    }
    return err;
}

static enum err add_object(struct tree_digest *d, const struct found *found)
{
    const struct object_key nameless = {OBJECT_ORPHAN, 0, found->key.ino};
    struct object_version mark;
    enum err err = store_get(d->store, nameless, d->pin.at, &mark);
    if (err != OK || mark.present)
        return err;
    d->sum.objects++;
    if (object_kind_is_block(found->key.kind))
        return add_block(d, &found->key);
    add(d, &found->key, 0, found->hash);
    return OK;
}

/* Adds the next objects, as far as their reads fit into one step. */
static enum err add_objects(struct tree_digest *d)
{
    struct store_walk walk = {
        .from = d->next, .at = d->pin.at, .most = STEP_OBJECTS, .brief = true};
    d->found_count = 0;
    enum err err = store_walk(d->store, &walk, collect, d);
    d->more = walk.more;
    d->next = walk.next;
    for (uint32_t i = 0; err == OK && i < d->found_count; i++) {
        const struct object_key *key = &d->found[i].key;
        bool skips = key->kind == OBJECT_ORPHAN || journal_is_key(key);
        if (skips || !object_kind_is_tree(key->kind) || d->read.count + BLOCK_PAGES > STEP_READS) {
            d->more = object_kind_is_tree(key->kind);
            d->next = skips ? (struct object_key){.kind = OBJECT_XATTR_DATA} : *key;
            break;
        }
        err = add_object(d, &d->found[i]);
    }
    return err;
}

static void end_step(struct store_read *read)
{
    struct tree_digest *d = OWNER(read, struct tree_digest, read);
    d->reading = false;
    for (uint32_t i = 0; read->err == OK && i < read->count; i++)
        add(d, &d->ranges[i].block, d->ranges[i].offset / PAGE_BYTES,
            checksum32(d->pages[i], PAGE_BYTES));
    if (d->err != ERR_NEED)
        return;
    if (read->err == OK && d->more)
        d->env->ops->timer_start(d->env, &d->timer, REST_NS);
    else
        d->err = read->err;
}

static void step(struct env_timer *timer)
{
    struct tree_digest *d = OWNER(timer, struct tree_digest, timer);
    d->read = (struct store_read){.at = d->pin.at, .ranges = d->ranges, .done = end_step};
    d->read.err = add_objects(d);
    d->reading = true;
    if (d->read.err != OK || !d->read.count || store_read(d->store, &d->read))
        end_step(&d->read);
}

struct tree_digest *tree_digest_new(struct env *env, struct store *store, struct stamp at)
{
    struct tree_digest *d = zalloc(sizeof *d);
    d->env = env;
    d->store = store;
    d->err = ERR_NEED;
    d->timer.fire = step;
    store_pin(store, at, &d->pin);
    return d;
}

void tree_digest_start(struct tree_digest *d)
{
    if (!d->started && d->err == ERR_NEED)
        d->env->ops->timer_start(d->env, &d->timer, 0);
    d->started = true;
}

enum err tree_digest_result(const struct tree_digest *d, struct tree_sum *out)
{
    *out = (struct tree_sum){d->sum.hash ? d->sum.hash : 1, d->sum.objects};
    return d->err;
}

bool tree_digest_busy(const struct tree_digest *d)
{
    return d && d->reading;
}

void tree_digest_stop(struct tree_digest *d)
{
    d->env->ops->timer_stop(d->env, &d->timer);
    if (d->err == ERR_NEED)
        d->err = ERR_BUSY;
}

void tree_digest_free(struct tree_digest *d, bool abandoned)
{
    if (!d)
        return;
    INVARIANT(abandoned || !d->reading);
    tree_digest_stop(d);
    if (!abandoned)
        store_unpin(d->store, &d->pin);
    free(d);
}
