/* SPDX-License-Identifier: MIT
 *
 * omitted.c: see omitted.h.
 */
#include "core/replica/gossip/omitted.h"

#include <string.h>

#include "core/replica/gossip/private.h"
#include "core/replica/gossip/rebuild/appends.h"
#include "core/wire/notices.h"

#define FORM        1u
#define PART_BYTES  7000u
#define PARTS_MAX   6u
#define FIXED_BYTES (50u + 4 * GROUP_MAX)

STATIC_ASSERT(FIXED_BYTES + 3 * PAST_BYTES(PAST_MOST) + (size_t)24 * PAST_MOST <=
                  (size_t)PARTS_MAX * PART_BYTES,
              "it fits");

static void copy_clock(struct past *to, struct stamp *room, const struct past *from)
{
    INVARIANT(from->count <= PAST_MOST);
    *to = (struct past){.count = from->count, .last = room};
    if (from->count)
        memcpy(room, from->last, from->count * sizeof *room);
}

void omitted_copy(struct omitted *to, const struct omitted *from)
{
    *to = *from;
    to->clock.last = to->clock_room;
    to->unbased.last = to->unbased_room;
    to->earlier.last = to->earlier_room;
}

const struct omitted *journal_omitted(const struct journal *j)
{
    return &j->omitted;
}

struct omitted *omitted_plan(struct journal *j)
{
    j->omitted_differs = true;
    return &j->omitted_plan;
}

/* --- on the disk --- */

static void put_id(struct cursor *c, struct stamp id)
{
    put_u64(c, id.time);
    put_u32(c, id.node);
}

static struct stamp get_id(struct cursor *c)
{
    uint64_t time = get_u64(c);
    return (struct stamp){time, get_u32(c)};
}

static struct bytes encode(const struct omitted *o, struct arena *arena)
{
    size_t room = FIXED_BYTES + PAST_BYTES(o->clock.count) + PAST_BYTES(o->unbased.count) +
                  PAST_BYTES(o->earlier.count) + 24 * (size_t)o->absorbed_count;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const uint8_t *start = c.at;
    put_u8(&c, FORM);
    put_u8(&c, o->has_images);
    put_u64(&c, o->time);
    put_u64(&c, o->count);
    put_u64(&c, o->unshared);
    put_u64(&c, o->exact_until);
    put_node_list(&c, &o->absent);
    put_past(&c, &o->clock);
    put_past(&c, &o->unbased);
    put_past(&c, &o->earlier);
    put_u64(&c, o->earlier_count);
    put_u32(&c, o->absorbed_count);
    for (uint32_t i = 0; i < o->absorbed_count; i++) {
        put_id(&c, o->absorbed[i].first);
        put_id(&c, o->absorbed[i].notice);
    }
    INVARIANT(!c.bad);
    return (struct bytes){start, room - cursor_left(&c)};
}

enum err omitted_decode(struct bytes bytes, struct arena *arena, struct omitted *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    uint8_t form = get_u8(&c);
    out->has_images = get_u8(&c);
    out->time = get_u64(&c);
    out->count = get_u64(&c);
    out->unshared = get_u64(&c);
    out->exact_until = get_u64(&c);
    out->absent = get_node_list(&c);
    const struct past clock = get_past(&c, arena), unbased = get_past(&c, arena);
    const struct past earlier = get_past(&c, arena);
    out->earlier_count = get_u64(&c);
    uint32_t absorbed = get_u32(&c);
    if (c.bad || form != FORM || absorbed > PAST_MOST)
        return ERR_DECODE;
    copy_clock(&out->clock, out->clock_room, &clock);
    copy_clock(&out->unbased, out->unbased_room, &unbased);
    copy_clock(&out->earlier, out->earlier_room, &earlier);
    out->absorbed_count = absorbed;
    for (uint32_t i = 0; i < absorbed; i++) {
        out->absorbed[i].first = get_id(&c);
        out->absorbed[i].notice = get_id(&c);
    }
    return c.bad || cursor_left(&c) ? ERR_DECODE : OK;
}

enum err omitted_load(struct journal *j, struct workspace *ws)
{
    uint8_t *all = arena_alloc(&ws->arena, (size_t)PARTS_MAX * OBJECT_VALUE_MAX);
    struct bytes bytes = {all, 0};
    uint32_t parts = 0;
    for (; parts < PARTS_MAX; parts++) {
        struct object_version version;
        enum err err = ws_get(ws, blob_key(BLOB_OMITTED, parts), &version);
        if (err != OK)
            return err;
        if (!version.present)
            break;
        memcpy(all + bytes.len, version.value.data, version.value.len);
        bytes.len += version.value.len;
    }
    if (parts && omitted_decode(bytes, &ws->arena, &j->omitted) != OK)
        return ERR_CORRUPT;
    j->omitted.parts = parts;
    omitted_copy(&j->omitted_plan, &j->omitted);
    return OK;
}

void omitted_store(struct journal *j, struct workspace *ws)
{
    struct omitted *o = &j->omitted_plan;
    if (!j->omitted_differs)
        return;
    bool needed = o->clock.count || o->absorbed_count || o->has_images;
    const struct bytes bytes = needed ? encode(o, &ws->arena) : (struct bytes){0};
    uint32_t part = 0;
    for (size_t at = 0; at < bytes.len; at += PART_BYTES) {
        size_t left = bytes.len - at;
        ws_put(ws, blob_key(BLOB_OMITTED, part++),
               (struct bytes){bytes.data + at, left < PART_BYTES ? left : PART_BYTES});
    }
    INVARIANT(part <= PARTS_MAX);
    for (uint32_t stale = part; stale < o->parts; stale++)
        ws_delete(ws, blob_key(BLOB_OMITTED, stale));
    o->parts = part;
}

/* --- omitting --- */

static bool has_new_absentee(const struct omitted *o, const struct node_list *absent)
{
    for (uint32_t i = 0; i < absent->count; i++)
        if (!node_list_has(&o->absent, absent->nodes[i]))
            return true;
    return false;
}

/* The absent have no update after this time. The epoch began when they had fallen silent, unless
 * they have told of a later time. */
static uint64_t last_shared_time(const struct journal *j, const struct journal_floor *floor)
{
    bool is_first = !j->omitted.clock.count; /* else one of them may have copied the volume */
    bool fell_silent = j->epoch > floor->absent_time && j->epoch >= floor->given_time;
    uint64_t time = is_first && fell_silent ? j->epoch : j->plan.time;
    return time > j->omitted.exact_until ? time : j->omitted.exact_until + 1;
}

/* OM3 */
void omitted_begin(struct journal *j, const struct journal_floor *floor)
{
    struct omitted *o = omitted_plan(j);
    INVARIANT(floor->among != AMONG_ALL);
    if (floor->among == AMONG_MAJORITY) {
        o->exact_until = o->unshared = 0;
        copy_clock(&o->unbased, o->unbased_room, &o->clock);
    } else if (!o->exact_until || has_new_absentee(o, &floor->absent) ||
               floor->given_time > o->exact_until) {
        o->exact_until = last_shared_time(j, floor);
        o->has_images = true;
        o->earlier_count = o->count;
        copy_clock(&o->earlier, o->earlier_room, &o->clock);
    }
    o->absent = floor->absent;
    o->time = floor->time;
}

bool omitted_names(const struct omitted *o, const struct node_list *present)
{
    for (uint32_t i = 0; i < present->count; i++)
        if (node_list_has(&o->absent, present->nodes[i]))
            return true;
    return false;
}

void omitted_add(struct journal *j, struct stamp id)
{
    struct omitted *o = omitted_plan(j);
    if (id.time <= j->plan.past.floor)
        return;
    bool fits = past_add(&o->clock, id) && (o->exact_until || past_add(&o->unbased, id));
    INVARIANT(fits); /* the journal's own clock has these authors */
}

static void trim_clock(struct past *clock, uint64_t floor)
{
    clock->floor = floor;
    past_trim(clock);
    clock->floor = 0;
}

static struct node_list without(const struct node_list *list, const struct node_list *others)
{
    struct node_list rest = {0};
    for (uint32_t i = 0; i < list->count; i++)
        if (!node_list_has(others, list->nodes[i]))
            rest.nodes[rest.count++] = list->nodes[i];
    return rest;
}

void omitted_tidy(struct journal *j, const struct node_list *present)
{
    uint64_t floor = j->plan.past.floor;
    uint32_t kept = 0;
    if (!j->omitted_differs && !j->omitted.parts)
        return;
    struct omitted *o = omitted_plan(j);
    for (uint32_t i = 0; i < o->absorbed_count; i++)
        if (o->absorbed[i].notice.time > floor && !past_has(&o->clock, o->absorbed[i].notice))
            o->absorbed[kept++] = o->absorbed[i];
    o->absorbed_count = kept;
    trim_clock(&o->clock, floor);
    trim_clock(&o->unbased, floor);
    trim_clock(&o->earlier, floor);
    o->absent = without(&o->absent, present);
    if (!o->clock.count)
        o->time = o->unshared = o->exact_until = o->absent.count = 0;
}

/* --- absorbing --- */

/* The author's last update that the clock names, or 0. */
static uint64_t named(const struct past *clock, uint32_t author)
{
    for (uint32_t i = 0; i < clock->count; i++)
        if (clock->last[i].node == author)
            return clock->last[i].time;
    return 0;
}

static struct stamp first_lacking(const struct past *clock, uint32_t author)
{
    uint64_t last = named(clock, author);
    return (struct stamp){(last > clock->floor ? last : clock->floor) + 1, author};
}

/* What a merge notice adds to the clock `before`; empty for any other operation. */
static struct past merged_by(const struct fs_op *op, const struct past *before, struct arena *arena)
{
    struct merge_notice notice;
    uint32_t kept = 0;
    if (!merge_notice_decode(op, &notice))
        return (struct past){0};
    struct cursor c = cursor_over(notice.clock.data, notice.clock.len);
    struct past merged = get_past(&c, arena);
    for (uint32_t i = 0; i < merged.count && !c.bad; i++)
        if (merged.last[i].node != DECISION_AUTHOR && !past_has(before, merged.last[i]))
            merged.last[kept++] = merged.last[i];
    return (struct past){.count = kept, .last = merged.last};
}

static bool has_absorbed(const struct omitted *o, uint32_t author)
{
    for (uint32_t i = 0; i < o->absorbed_count; i++)
        if (o->absorbed[i].first.node == author)
            return true;
    return false;
}

/* Did the author have an update as it was made that is only absorbed here? */
static bool rests_on_originals(const struct omitted *o, const struct past *causes)
{
    for (uint32_t i = 0; i < o->absorbed_count; i++) {
        const struct absorbed *one = &o->absorbed[i];
        bool excused = false; /* it has absorbed that by another notice */
        if (named(causes, one->first.node) < one->first.time)
            continue;
        for (uint32_t k = 0; k < o->absorbed_count; k++)
            excused |= o->absorbed[k].first.node == one->first.node &&
                       o->absorbed[k].first.time >= one->first.time &&
                       past_has(causes, o->absorbed[k].notice);
        if (!excused)
            return true;
    }
    return false;
}

bool omitted_admits(const struct journal *j, const struct update *update, const struct fs_op *op,
                    struct arena *arena)
{
    const struct omitted *o = &j->omitted_plan;
    if (update_only_orders(update)) /* it replays nothing, and Paxos must be able to finish it */
        return true;
    const struct past merged = merged_by(op, &update->past, arena);
    if (appends_refuses_update(&j->plan.past, update) ||
        (merged.count && appends_refuses_claim(&j->plan.past, op, arena)))
        return false;
    for (uint32_t i = 0; i < merged.count; i++) {
        const struct stamp first = first_lacking(&update->past, merged.last[i].node);
        if (named(&j->plan.past, first.node) >= first.time && !has_absorbed(o, first.node))
            return false;
    }
    return past_covers(&update->past, &o->clock) && !rests_on_originals(o, &update->past);
}

enum err omitted_absorb(struct journal *j, const struct update *update, const struct fs_op *op,
                        struct arena *arena)
{
    const struct past merged = merged_by(op, &update->past, arena);
    for (uint32_t i = 0; i < merged.count; i++) {
        struct omitted *o = omitted_plan(j);
        if (o->absorbed_count == PAST_MOST || !past_add(&j->plan.past, merged.last[i]))
            return ERR_LIMIT;
        o->absorbed[o->absorbed_count++] =
            (struct absorbed){first_lacking(&update->past, merged.last[i].node), update->id};
    }
    return OK;
}

static enum err notify(struct journal *j, struct workspace *ws, const struct fs_op *op)
{
    struct apart_change change = {.op = *op, .subject = FS_TOLD_INO};
    struct update update;
    bool all = false;
    enum err err = j->unapplied ? ERR_MOVED : plan_begin(j, ws);
    if (err != OK)
        return err;
    if (appends_refuses_claim(&j->plan.past, op, &ws->arena))
        return ERR_EXIST;
    const struct past merged = merged_by(op, &j->plan.past, &ws->arena);
    for (uint32_t i = 0; i < merged.count; i++) /* a cause has an earlier time */
        journal_stop_before(j, merged.last[i].time);
    change.when = (struct stamp){journal_when(j), j->author};
    err = make_update(j, ws, &change, NULL, NULL);
    if (err == OK)
        err = update_unpack(j->made, &ws->arena, &update);
    if (err == OK)
        err = omitted_absorb(j, &update, op, &ws->arena);
    if (err == OK)
        err = settle(j, ws, &all);
    if (err == OK)
        plan_end(j, ws);
    return err;
}

enum err journal_notify(struct journal *j, struct workspace *ws, const struct fs_op *op)
{
    uint64_t mark = ws_mark(ws);
    INVARIANT(is_salvage_notice(op));
    enum err err = notify(j, ws, op);
    if (err != OK)
        ws_rollback(ws, mark);
    return err;
}
