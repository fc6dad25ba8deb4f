/* SPDX-License-Identifier: MIT
 *
 * fetcher.c: see fetcher.h. Ranges are searched in the order in which they were added.
 */
#include "core/replica/offline/fetcher.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/congestion.h"
#include "core/base/grow.h"
#include "core/env/transfer.h"

#define FETCHES     16u        /* at once; the primary answers no more (repair/donor.c) */
#define RANGES_MOST (1u << 16) /* beyond these, the whole store is searched instead */
#define STEPS       16u        /* searches in one turn of the loop */
#define STEP_BLOCKS 64u        /* that one search looks at */
#define RETRIES     8u         /* times `retry_ns`: the least timeout on a busy link */

enum fetch_state {
    FETCH_FREE,
    FETCH_SENT,
    FETCH_OUTDATED, /* the primary has a newer version, whose record is on its way */
    FETCH_FAILED,
};

struct fetch {
    enum fetch_state state;
    struct object_key block;
    uint32_t pages; /* a bit for each */
    uint64_t serial, sent_ns, progressed_ns;
    struct transfer transfer;
};

struct fetcher {
    struct fetcher_options options;
    struct block_range *ranges; /* a queue, from `head` to `count` */
    uint32_t head, count, room;
    struct fetch fetches[FETCHES];
    uint64_t serial;
    struct congestion congestion;     /* FT3 */
    uint64_t answered_ns, timeout_ns; /* of the last reply; and see is_overdue */
    bool runs, lacks_space;
    struct env_timer timer;
};

static uint64_t now_ns(const struct fetcher *f)
{
    return f->options.env->ops->mono_ns(f->options.env);
}

static void go_on(struct fetcher *f)
{
    f->options.env->ops->timer_start(f->options.env, &f->timer, 0);
}

static uint32_t page_count(uint32_t pages)
{
    return (uint32_t)__builtin_popcount(pages);
}

/* --- the queue --- */

static struct object_key block_after(struct object_key block)
{
    block.ino += ++block.sub == 0;
    return block;
}

/* A file that is written in sequence needs one range. */
static bool extend_last(struct fetcher *f, struct block_range range)
{
    if (f->head == f->count)
        return false;
    struct block_range *last = &f->ranges[f->count - 1];
    const struct object_key next = block_after(last->last);
    if (object_key_compare(&range.first, &last->first) < 0 ||
        object_key_compare(&range.first, &next) > 0)
        return false;
    if (object_key_compare(&range.last, &last->last) > 0)
        last->last = range.last;
    return true;
}

void fetcher_add(struct fetcher *f, struct block_range range)
{
    INVARIANT(object_key_compare(&range.first, &range.last) <= 0);
    go_on(f);
    if (extend_last(f, range))
        return;
    if (f->count - f->head >= RANGES_MOST) {
        f->count = f->head + 1; /* the search in progress keeps its place */
        range = all_blocks();
    }
    if (f->head > f->count / 2) {
        f->count -= f->head;
        memmove(f->ranges, f->ranges + f->head, f->count * sizeof *f->ranges);
        f->head = 0;
    }
    f->ranges = grow(f->ranges, f->count, &f->room, sizeof *f->ranges);
    f->ranges[f->count++] = range;
}

/* The first range goes on behind `key`. */
static void pass(struct fetcher *f, struct object_key key)
{
    struct block_range *range = &f->ranges[f->head];
    INVARIANT(f->head < f->count);
    if (object_key_compare(&key, &range->last) < 0)
        range->first = block_after(key);
    else
        f->head++;
}

/* --- asking --- */

/* FT2 */
static uint32_t pages_asked(const struct fetcher *f, const struct object_key *block)
{
    uint32_t pages = 0;
    for (const struct fetch *fetch = f->fetches; fetch < f->fetches + FETCHES; fetch++)
        if (fetch->state != FETCH_FREE && object_key_equal(&fetch->block, block))
            pages |= fetch->pages;
    return pages;
}

static uint32_t window_pages(const struct fetcher *f)
{
    return congestion_window(&f->congestion) / PAGE_BYTES;
}

/* FT3 */
static uint32_t window_left(const struct fetcher *f)
{
    uint32_t used = 0;
    for (const struct fetch *fetch = f->fetches; fetch < f->fetches + FETCHES; fetch++)
        used += fetch->state == FETCH_SENT ? page_count(fetch->pages) : 0;
    return used < window_pages(f) ? window_pages(f) - used : 0;
}

static struct fetch *free_fetch(struct fetcher *f)
{
    for (struct fetch *fetch = f->fetches; fetch < f->fetches + FETCHES; fetch++)
        if (fetch->state == FETCH_FREE)
            return fetch;
    return NULL;
}

static uint32_t first_pages(uint32_t pages, uint32_t most)
{
    uint32_t rest = pages;
    for (uint32_t i = 0; i < most && rest; i++)
        rest &= rest - 1;
    return pages & ~rest;
}

/* Asks for some of these pages. False: they have to wait. */
static bool ask(struct fetcher *f, struct object_key block, uint32_t pages)
{
    struct group *group = f->options.group;
    struct fetch *fetch = free_fetch(f);
    const uint32_t left = window_left(f);
    const bool sliver =
        left < page_count(pages) && left < window_pages(f) / 2 && left < BLOCK_PAGES;
    INVARIANT(pages != 0 && !(pages & pages_asked(f, &block))); /* FT2 */
    if (!f->runs || f->lacks_space || !fetch || sliver || !store_has_room(f->options.store))
        return false;
    *fetch = (struct fetch){.state = FETCH_SENT,
                            .block = block,
                            .pages = first_pages(pages, left),
                            .serial = ++f->serial,
                            .sent_ns = now_ns(f),
                            .progressed_ns = now_ns(f)};
    INVARIANT(fetch->pages != 0);
    const struct message_name name = {.key = block};
    struct message m = message_new(group, MESSAGE_FETCH);
    m.serial = fetch->serial;
    m.fetch.names = &name;
    m.fetch.name_count = 1;
    m.fetch.pages = fetch->pages;
    send_message(group, group->view.primary, &m);
    fetch->transfer = transfer_begin(group->net, group->view.primary);
    return true;
}

/* One step in the first range. False: it has to wait for a reply or a tick. */
static bool search(struct fetcher *f)
{
    struct block_range *range = &f->ranges[f->head];
    uint32_t pages = 0;
    enum err err = store_search_elsewhere(f->options.store, range, STEP_BLOCKS, &pages);
    if (err == ERR_NOENT)
        f->head++;
    if (err == ERR_NOENT || err == ERR_AGAIN)
        return true;
    if (err != OK) {
        f->options.failed(f->options.group, err);
        return false;
    }
    const struct object_key block = range->first;
    pages &= ~pages_asked(f, &block);
    if (!f->options.wants(f->options.ctx, block.ino))
        pass(f, blocks_of(block.ino).last);
    else if (!pages)
        pass(f, block);
    else
        return ask(f, block, pages);
    return true;
}

static void fire(struct env_timer *timer)
{
    struct fetcher *f = OWNER(timer, struct fetcher, timer);
    for (uint32_t i = 0; i < STEPS; i++)
        if (f->head == f->count || !search(f))
            return;
    go_on(f);
}

/* --- replies --- */

static void note_reply(struct fetcher *f, const struct fetch *fetch)
{
    const uint64_t took = now_ns(f) - fetch->sent_ns;
    f->answered_ns = now_ns(f);
    f->timeout_ns = 2 * took;
    congestion_answered(&f->congestion, (uint64_t)page_count(fetch->pages) * PAGE_BYTES, took);
}

static struct fetch *fetch_of(struct fetcher *f, const struct message *m)
{
    for (struct fetch *fetch = f->fetches; fetch < f->fetches + FETCHES; fetch++)
        if (fetch->state == FETCH_SENT && fetch->serial == m->serial)
            return fetch;
    return NULL;
}

static enum err fill(struct fetcher *f, const struct fetch *fetch, const struct message *m)
{
    if (!f->options.wants(f->options.ctx, fetch->block.ino))
        return OK;
    if (m->err != OK || m->objects.name_count != 1 ||
        !object_key_equal(&m->objects.names[0].key, &fetch->block))
        return ERR_DECODE;
    const struct store_filling filling = {
        .block = fetch->block,
        .object = {.head = m->objects.head, .payload = m->payload},
        .last = m->objects.last};
    return store_fill(f->options.store, &filling);
}

void fetcher_deliver(struct fetcher *f, uint32_t from, const struct message *m)
{
    struct fetch *fetch = fetch_of(f, m);
    if (!f->runs || !fetch || from != f->options.group->view.primary)
        return;
    const enum err err = fill(f, fetch, m);
    note_reply(f, fetch);
    fetch->state = err == OK ? FETCH_FREE : err == ERR_AGAIN ? FETCH_OUTDATED : FETCH_FAILED;
    go_on(f);
    if (err == ERR_FAILED || err == ERR_IO)
        f->options.failed(f->options.group, err);
}

/* --- from time to time --- */

/* Other traffic counts as the progress of a transfer, and may never end. So there is also a
 * timeout, with exponential backoff. */
static bool is_overdue(struct fetcher *f, const struct fetch *fetch)
{
    const uint64_t since = fetch->sent_ns > f->answered_ns ? fetch->sent_ns : f->answered_ns;
    const uint64_t waited = now_ns(f) - since;
    if (waited <= RETRIES * f->options.retry_ns || waited <= f->timeout_ns)
        return false;
    f->timeout_ns = 2 * waited;
    return true;
}

/* The others that were sent with an overdue one are lost too. */
static void watch(struct fetcher *f, struct fetch *fetch, bool are_lost)
{
    if (fetch->state == FETCH_SENT && transfer_progressed(&fetch->transfer, f->options.group->net))
        fetch->progressed_ns = now_ns(f);
    if (fetch->state != FETCH_OUTDATED && !are_lost &&
        now_ns(f) - fetch->progressed_ns <= f->options.retry_ns)
        return;
    if (fetch->state == FETCH_SENT)
        f->congestion.bytes = CONGESTION_LEAST;
    fetch->state = FETCH_FREE;
    fetcher_add(f, (struct block_range){fetch->block, fetch->block}); /* FT1 */
}

void fetcher_tick(struct fetcher *f)
{
    struct env_space left;
    store_left(f->options.store, &left);
    f->lacks_space = left.available < FETCHER_SPARE;
    bool are_lost = !f->runs; /* their replies were not taken */
    f->runs = true;
    for (const struct fetch *fetch = f->fetches; fetch < f->fetches + FETCHES; fetch++)
        are_lost = are_lost || (fetch->state == FETCH_SENT && is_overdue(f, fetch));
    for (struct fetch *fetch = f->fetches; fetch < f->fetches + FETCHES; fetch++)
        if (fetch->state != FETCH_FREE)
            watch(f, fetch, are_lost);
    if (!fetcher_is_done(f)) {
        go_on(f);
        return;
    }
    f->congestion = (struct congestion){0}; /* the next fetch may find another link */
    f->timeout_ns = 0;
}

void fetcher_pause(struct fetcher *f)
{
    f->runs = false;
}

bool fetcher_is_done(const struct fetcher *f)
{
    for (const struct fetch *fetch = f->fetches; fetch < f->fetches + FETCHES; fetch++)
        if (fetch->state != FETCH_FREE)
            return false;
    return f->head == f->count;
}

bool fetcher_lacks_space(const struct fetcher *f)
{
    return f->lacks_space;
}

struct fetcher *fetcher_new(const struct fetcher_options *options)
{
    struct fetcher *f = zalloc(sizeof *f);
    f->options = *options;
    f->timer.fire = fire;
    return f;
}

void fetcher_stop(struct fetcher *f)
{
    f->options.env->ops->timer_stop(f->options.env, &f->timer);
}

void fetcher_free(struct fetcher *f)
{
    free(f->ranges);
    free(f);
}
