/* SPDX-License-Identifier: MIT
 *
 * dedup.c: see dedup.h. This file has the families, and decides which block is compared when.
 *
 * The families are saved as one of the node's own values, so that the work goes on after a restart
 * and a later version of a file joins the earlier ones. Losing them loses no data (DD3).
 */
#include "core/store/dedup.h"

#include <stdlib.h>
#include <string.h>

#include "core/store/elsewhere.h"
#include "core/store/equal_pages.h"
#include "core/store/own.h"
#include "core/store/space.h"

#define MEMBER_BYTES 24u
#define STEP_LOOKS   256u                 /* blocks that are looked up in one turn of the loop */
#define STEP_MERGES  8u                   /* and that are read and written */
#define PAUSE_NS     UINT64_C(1000000)    /* between two steps */
#define BUSY_NS      UINT64_C(200000000)  /* likewise, until so long after a commit */
#define BLOCKED_NS   UINT64_C(5000000000) /* while the disk is short of space, or fails */
#define FORMAT_TRIES 3u

STATIC_ASSERT(MEMBER_BYTES *DEDUP_FILES <= OWN_PIECE, "the families are one value");

struct member {
    uint64_t ino, family;
    uint64_t next; /* DD6: the blocks before it have been compared */
    bool pending;  /* there may be blocks from `next` on */
};

struct dedup {
    struct store *store;
    store_kinship *related;
    struct env_timer timer;
    bool waits;   /* for the timer or for the read */
    bool blocked; /* for long */
    bool unsaved;
    uint64_t looked; /* blocks, since the families were saved */
    uint32_t format_tries;
    struct equal_pages *block; /* while there is work */
    struct store_read read;
    uint32_t count;
    struct member members[DEDUP_FILES]; /* in the order in which they joined */
};

static void go_on_in(struct dedup *d, uint64_t ns)
{
    d->waits = true;
    d->blocked = ns == BLOCKED_NS;
    d->store->env->ops->timer_start(d->store->env, &d->timer, ns);
}

/* --- families --- */

static struct member *member_of(struct dedup *d, uint64_t ino)
{
    for (uint32_t i = 0; i < d->count; i++)
        if (d->members[i].ino == ino)
            return &d->members[i];
    return NULL;
}

bool dedup_may_share(const struct store *store, uint64_t ino)
{
    struct dedup *d = store->dedup;
    if (store->identity.format < FORMAT_DEDUPLICATED) /* DD5 */
        return false;
    return !d || d->count == DEDUP_FILES || member_of(d, ino);
}

/* Of the file, from block->sub on; it may be a deleted one. */
static bool next_block(struct store *store, struct object_key *block)
{
    struct walk walk;
    const struct object_key last = {OBJECT_BLOCK, block->ino, UINT64_MAX};
    return walk_begin(&walk, store, *block, last) == OK && walk_next(&walk, block) == OK;
}

static bool is_large(struct store *store, uint64_t ino)
{
    return next_block(store, &(struct object_key){OBJECT_BLOCK, ino, DEDUP_BLOCKS});
}

/* The oldest that is done, or else the oldest; neither of the pair. */
static void forget_one(struct dedup *d, const uint64_t pair[2])
{
    struct member *gone = NULL, *end = d->members + d->count;
    for (struct member *m = d->members; m < end; m++)
        if (m->ino != pair[0] && m->ino != pair[1] && (!gone || (gone->pending && !m->pending)))
            gone = m;
    INVARIANT(gone != NULL);
    memmove(gone, gone + 1, (size_t)(end - gone - 1) * sizeof *gone);
    d->count--;
}

static void relate(struct dedup *d, const uint64_t pair[2])
{
    for (uint32_t i = 0; i < 2; i++) {
        if (member_of(d, pair[i]))
            continue;
        if (d->count == DEDUP_FILES)
            forget_one(d, pair);
        d->members[d->count++] = (struct member){.ino = pair[i], .family = pair[i]};
    }
    struct member *a = member_of(d, pair[0]), *b = member_of(d, pair[1]);
    INVARIANT(a && b && a != b);
    uint64_t from = a->family, to = b->family;
    if (from == to)
        return;
    for (uint32_t i = 0; i < d->count; i++)
        if (d->members[i].family == from)
            d->members[i].family = to;
    a->next = b->next = 0;
    a->pending = b->pending = d->unsaved = true;
}

/* DD6: the file grows, or has lost a block that may come back. */
static void note_block(struct dedup *d, const struct entry *entry)
{
    struct member *m = member_of(d, entry->key.ino);
    bool adds = entry->action == WRITE_PAGES;
    bool empties = entry->action == WRITE_DELETE || (!adds && entry->length == BLOCK_PAGES);
    bool at_end = m && entry->key.sub + 1 >= m->next;
    if (!m || !(empties || (adds && at_end)))
        return;
    m->next = entry->key.sub < m->next ? entry->key.sub : m->next;
    m->pending |= adds;
    if (adds && !d->waits)
        go_on_in(d, BUSY_NS);
}

void dedup_noted(struct store *store, const struct entry *entry)
{
    struct dedup *d = store->dedup;
    uint64_t pair[2];
    if (!d || entry->moved)
        return;
    if (entry->key.kind == OBJECT_BLOCK)
        note_block(d, entry);
    if (entry->action != WRITE_PUT || !d->related(&entry->key, entry->value, pair) ||
        pair[0] == pair[1] || (!is_large(store, pair[0]) && !is_large(store, pair[1])))
        return;
    relate(d, pair);
    if (!d->waits)
        go_on_in(d, BUSY_NS);
}

void dedup_filled(struct store *store, const struct object_key *block)
{
    struct member *m = store->dedup ? member_of(store->dedup, block->ino) : NULL;
    if (!m || block->sub < m->next)
        return;
    m->pending = true;
    if (!store->dedup->waits)
        go_on_in(store->dedup, BUSY_NS);
}

static void save(struct dedup *d)
{
    uint8_t value[MEMBER_BYTES * DEDUP_FILES] = {0};
    struct cursor c = cursor_over(value, sizeof value);
    for (uint32_t i = 0; i < d->count; i++) {
        put_u64(&c, d->members[i].ino);
        put_u64(&c, d->members[i].family);
        put_u64(&c, d->members[i].next);
    }
    INVARIANT(!c.bad && d->count > 0);
    struct bytes saved = {value, sizeof value - cursor_left(&c)};
    d->unsaved = store_set_own(d->store, OWN_DEDUP, saved) != OK;
    d->looked = 0;
}

static void load(struct dedup *d)
{
    struct bytes saved;
    if (store_get_own(d->store, OWN_DEDUP, &saved) != OK || !saved.len)
        return;
    struct cursor c = cursor_over(saved.data, saved.len);
    while (cursor_left(&c) >= MEMBER_BYTES && d->count < DEDUP_FILES) {
        struct member *m = &d->members[d->count++];
        m->ino = get_u64(&c);
        m->family = get_u64(&c);
        m->next = get_u64(&c);
        m->pending = true;
    }
    go_on_in(d, BUSY_NS);
}

/* --- the work --- */

static struct member *first_pending(struct dedup *d)
{
    for (uint32_t i = 0; i < d->count; i++)
        if (d->members[i].pending)
            return &d->members[i];
    return NULL;
}

/* DD6 */
static bool awaits_fetch(struct store *store, struct object_key block)
{
    uint32_t pages;
    return store_is_hoard(store) &&
           store_search_elsewhere(store, &(struct block_range){block, block}, 1, &pages) == OK;
}

/* The member's next block, with those of its family, the latest first. False: nothing to merge. */
static bool gather(struct dedup *d, struct member *m)
{
    struct object_key key = {OBJECT_BLOCK, m->ino, m->next};
    m->pending = next_block(d->store, &key) && !awaits_fetch(d->store, key);
    if (!m->pending)
        return false;
    m->next = key.sub + 1;
    d->looked++;
    d->block->count = 0;
    equal_pages_add(d->store, d->block, key);
    for (uint32_t i = d->count; i > 0 && d->block->count; i--) {
        key.ino = d->members[i - 1].ino;
        if (d->members[i - 1].family == m->family && key.ino != m->ino)
            equal_pages_add(d->store, d->block, key);
    }
    return equal_pages_find(d->block, &d->read);
}

static void gather_again(struct dedup *d)
{
    const struct object_key *key = &d->block->keys[0];
    struct member *m = member_of(d, key->ino);
    INVARIANT(d->block->count > 1);
    if (m && key->sub < m->next) {
        m->next = key->sub;
        m->pending = true;
    }
}

/* A block that cannot be read stays as it is, for the scrub. False: the log has no room now. */
static bool merge(struct dedup *d)
{
    enum err err = d->read.err == OK ? equal_pages_merge(d->store, d->block) : OK;
    if (err == ERR_AGAIN || err == ERR_NOSPC)
        gather_again(d);
    checkpoint_kick(d->store);
    return err == OK;
}

static bool has_stopped(const struct store *store)
{
    return store->closing || store->failed;
}

static void pause_or_hurry(struct dedup *d)
{
    const struct store *store = d->store;
    bool idle = store->env->ops->mono_ns(store->env) >= store->last_commit_ns + BUSY_NS;
    go_on_in(d, idle || store->clean_waiting ? PAUSE_NS : BUSY_NS);
}

static void read_done(struct store_read *read)
{
    struct dedup *d = OWNER(read, struct dedup, read);
    if (!has_stopped(d->store))
        merge(d);
    pause_or_hurry(d);
}

/* DD5 */
static void raise_format(struct dedup *d)
{
    gather_again(d);
    d->format_tries += !d->store->snapshots.marks; /* else the file is being written */
    identity_mark(d->store);
    go_on_in(d, d->format_tries > FORMAT_TRIES ? BLOCKED_NS : BUSY_NS);
}

static void rest(struct dedup *d)
{
    INVARIANT(!first_pending(d));
    free(d->block);
    d->block = NULL;
    if (d->unsaved || d->looked >= STEP_LOOKS) /* a restart may repeat less */
        save(d);
}

static void work(struct dedup *d)
{
    struct store *store = d->store;
    if (!d->block)
        d->block = zalloc(sizeof *d->block);
    for (uint32_t looks = 0, merges = 0; looks < STEP_LOOKS && merges < STEP_MERGES; looks++) {
        struct member *m = first_pending(d);
        if (!m) {
            rest(d);
            return;
        }
        if (!gather(d, m))
            continue;
        if (store->identity.format < FORMAT_DEDUPLICATED) {
            raise_format(d);
            return;
        }
        d->waits = !store_read(store, &d->read);
        if (d->waits)
            return;
        merges = merge(d) ? merges + 1 : STEP_MERGES;
    }
    pause_or_hurry(d);
}

static void step(struct env_timer *timer)
{
    struct dedup *d = OWNER(timer, struct dedup, timer);
    struct store *store = d->store;
    d->waits = d->blocked = false;
    if (has_stopped(store))
        return;
    if (first_pending(d) && space_is_short(store)) { /* pages are written before any go */
        space_look(store);
        go_on_in(d, BLOCKED_NS);
    } else if (!store_has_room(store)) {
        pause_or_hurry(d);
    } else {
        if (d->unsaved)
            save(d);
        work(d);
    }
    cleaner_kick(store);
}

void store_deduplicate(struct store *store, store_kinship *related)
{
    if (store->dedup || store->read_only || store->identity.format == FORMAT_PARTIAL)
        return;
    struct dedup *d = store->dedup = zalloc(sizeof *d);
    d->store = store;
    d->related = related;
    d->timer.fire = step;
    d->read.done = read_done;
    load(d);
}

bool dedup_wants_format(const struct store *store)
{
    return store->dedup && store->dedup->format_tries > 0;
}

bool dedup_busy(const struct store *store)
{
    const struct dedup *d = store->dedup;
    return d && d->waits && !d->blocked && (d->block || d->unsaved); /* not for mere appends */
}

void dedup_free(struct store *store)
{
    if (!store->dedup)
        return;
    store->env->ops->timer_stop(store->env, &store->dedup->timer);
    free(store->dedup->block);
    free(store->dedup);
}
