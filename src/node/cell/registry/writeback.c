/* SPDX-License-Identifier: MIT
 *
 * writeback.c: see writeback.h.
 */
#include "node/cell/registry/writeback.h"

#include <stdlib.h>
#include <string.h>

#include "io/registry/copy.h"
#include "node/cell/cell_private.h"
#include "node/saved_registry.h"

#define MARK_BYTES 16u

struct writeback {
    struct cell *cell;
    bool rescued;
    uint64_t base; /* of the last mark */
    enum { WRITEBACK_IDLE, WRITEBACK_DUE, WRITEBACK_RUNS } state;
    struct arena arena;
    struct saved_registry saved; /* from before the rescue, unless IDLE */
    struct registry_read read;
    struct registry_change change;
};

/* One change of the registry, while it is put together. */
struct round {
    const struct saved_registry *saved;
    struct saved_registry now;
    uint64_t known, marked; /* marked: the mark's revision */
    struct arena arena;
    struct registry_condition conditions[REGISTRY_CHANGES_MAX];
    struct registry_write writes[REGISTRY_CHANGES_MAX];
    size_t count, bytes;
    bool overflows;
};

struct bytes rescue_mark_encode(struct rescue_mark mark, struct arena *arena)
{
    uint8_t bytes[MARK_BYTES] = {0};
    struct cursor c = cursor_over(bytes, sizeof bytes);
    put_u64(&c, mark.base);
    put_u64(&c, mark.known);
    return (struct bytes){arena_copy(arena, bytes, sizeof bytes), sizeof bytes};
}

struct rescue_mark rescue_mark_decode(struct bytes value)
{
    struct cursor c = cursor_over(value.data, value.len);
    uint64_t base = get_u64(&c), known = get_u64(&c);
    return c.bad ? (struct rescue_mark){0, 0} : (struct rescue_mark){base, known};
}

/* WB1 */
static bool knows_more(const struct saved_registry *saved, const struct registry_item *item,
                       struct rescue_mark *mark)
{
    *mark = rescue_mark_decode(item->value);
    return saved->revision < mark->base && saved->revision > mark->known;
}

/* --- the changes --- */

static void add(struct round *round, const char *key, struct bytes value)
{
    const struct registry_item *now = saved_registry_get(&round->now, key);
    if (now && now->revision > round->marked)
        return; /* WB2 */
    round->overflows |=
        round->count == REGISTRY_CHANGES_MAX - 1 || round->bytes > REGISTRY_CHANGE_MAX / 2;
    if (round->overflows)
        return;
    round->conditions[round->count] = (struct registry_condition){key, now ? now->revision : 0};
    round->writes[round->count++] = (struct registry_write){key, value, false};
    round->bytes += value.len;
}

static bool holds(const struct registry_item *item, struct bytes value)
{
    return item->value.len == value.len && memcmp(item->value.data, value.data, value.len) == 0;
}

/* Its replicas register such a volume under another name. */
static bool has_new_namesake(struct round *round, const struct registry_item *item)
{
    struct record_volume record;
    char key[REGISTRY_KEY_MAX + 1];
    if (!registry_key_begins(item->key, "volume/") ||
        record_decode_volume(item->value, &round->arena, &record) != OK)
        return false;
    const struct registry_item *name =
        saved_registry_get(&round->now, record_key_text(key, "name", record.name));
    return name && name->revision > round->marked &&
           !holds(name, bytes_from(item->key + strlen("volume/")));
}

static bool was_lost(struct round *round, const struct registry_item *item)
{
    const struct registry_item *now = saved_registry_get(&round->now, item->key);
    bool owned = registry_key_begins(item->key, "view/") || registry_key_begins(item->key, "node/");
    return item->revision > round->known && strcmp(item->key, RESCUE_KEY) != 0 &&
           !(now && (owned || holds(now, item->value))) && /* WB3 */
           !has_new_namesake(round, item);
}

/* The name of a volume whose deletion is put back. */
static bool was_freed(const struct round *round, const struct registry_item *item)
{
    char key[REGISTRY_KEY_MAX + 1], uuid[33] = "";
    if (!registry_key_begins(item->key, "name/") || item->value.len != sizeof uuid - 1 ||
        saved_registry_get(round->saved, item->key))
        return false;
    memcpy(uuid, item->value.data, item->value.len);
    const struct registry_item *now =
        saved_registry_get(&round->now, record_key_text(key, "volume", uuid));
    return now && now->revision <= round->marked && saved_registry_get(round->saved, key);
}

static void collect(struct round *round)
{
    for (size_t i = 0; i < round->now.count; i++)
        if (was_freed(round, &round->now.items[i]))
            add(round, round->now.items[i].key, (struct bytes){NULL, 0});
    for (size_t i = 0; i < round->saved->count; i++)
        if (was_lost(round, &round->saved->items[i]))
            add(round, round->saved->items[i].key, round->saved->items[i].value);
    INVARIANT(round->count < REGISTRY_CHANGES_MAX);
}

/* --- rounds, until the registry lacks nothing --- */

static void forget(struct writeback *w)
{
    arena_free(&w->arena);
    arena_init(&w->arena);
    w->state = WRITEBACK_IDLE;
}

static void written(struct registry_change *change)
{
    struct writeback *w = change->ctx;
    w->state = WRITEBACK_DUE;
    if (change->err == OK)
        writeback_tick(w->cell);
}

static void compare(struct registry_read *read)
{
    struct writeback *w = read->ctx;
    struct rescue_mark mark;
    INVARIANT(w->state == WRITEBACK_RUNS);
    if (read->err != OK) {
        w->state = WRITEBACK_DUE;
        return;
    }
    struct round round = {
        .saved = &w->saved,
        .now = {.items = (struct registry_item *)(uintptr_t)read->items, .count = read->count}};
    const struct registry_item *item = saved_registry_get(&round.now, RESCUE_KEY);
    if (!item || !knows_more(&w->saved, item, &mark)) {
        forget(w);
        return;
    }
    round.known = mark.known;
    round.marked = item->revision;
    arena_init(&round.arena);
    collect(&round);
    mark.known = w->saved.revision;
    round.conditions[round.count] = (struct registry_condition){RESCUE_KEY, round.marked};
    round.writes[round.count] =
        (struct registry_write){RESCUE_KEY, rescue_mark_encode(mark, &round.arena), false};
    w->change = (struct registry_change){.conditions = round.conditions,
                                         .condition_count = round.count + 1,
                                         .writes = round.writes,
                                         .write_count = round.count + !round.overflows,
                                         .done = written,
                                         .ctx = w};
    if (round.count)
        journal("putting back %zu changes that the rescued registry lacks", round.count);
    w->cell->registry->ops->change(w->cell->registry, &w->change);
    arena_free(&round.arena);
}

void writeback_tick(struct cell *cell)
{
    struct writeback *w = cell->writeback;
    if (w->state != WRITEBACK_DUE)
        return;
    w->state = WRITEBACK_RUNS;
    w->read = (struct registry_read){.key = "", .prefix = true, .done = compare, .ctx = w};
    cell->registry->ops->read(cell->registry, &w->read);
}

/* The saved copy is replaced in a later turn of the loop, so it is read now. */
static void mark_changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct writeback *w = ((struct cell *)watch->ctx)->writeback;
    struct store_error error;
    struct rescue_mark mark;
    if (!item->value.data || w->state != WRITEBACK_IDLE)
        return;
    w->rescued = true;
    w->state = WRITEBACK_DUE;
    saved_registry_load(w->cell->home.path, SAVED_REGISTRY, &w->arena, &w->saved, &error);
    bool more = knows_more(&w->saved, item, &mark);
    w->base = mark.base;
    if (more)
        writeback_tick(w->cell);
    else
        forget(w);
}

void writeback_begin(struct cell *cell)
{
    struct writeback *w = cell->writeback = zalloc(sizeof *w);
    w->cell = cell;
    arena_init(&w->arena);
    cell_watch(cell, (struct registry_watch){.prefix = RESCUE_KEY, .changed = mark_changed});
}

void writeback_end(struct cell *cell)
{
    cell->registry->ops->forget(cell->registry, cell->writeback);
}

bool writeback_busy(const struct cell *cell)
{
    return cell->writeback->state != WRITEBACK_IDLE;
}

bool writeback_was_rescued(const struct cell *cell)
{
    return cell->writeback->rescued;
}

uint64_t writeback_rescue_base(const struct cell *cell)
{
    return cell->writeback->base;
}
