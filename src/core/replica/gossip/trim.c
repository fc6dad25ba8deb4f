/* SPDX-License-Identifier: MIT
 *
 * trim.c: updates are forgotten with their undo data, the oldest first: when all replicas have them
 * (LZ5 of journal.h), or earlier (omitted.h).
 */
#include "core/replica/gossip/optimistic/verdict.h"
#include "core/replica/gossip/rebuild/images.h"
#include "core/replica/gossip/removed.h"

#define STEPS_MOST      1024u /* that are forgotten at once */
#define KEPT_STEPS_MOST 8u    /* if their undo data has to be read */
#define TRIM_MOST       REMOVED_MOST

/* One commit's. */
struct forgetting {
    const struct journal_floor *floor;
    uint32_t steps; /* so many more may go */
    struct removed removed;
};

bool node_list_has(const struct node_list *list, uint32_t node)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (list->nodes[i] == node)
            return true;
    return false;
}

void put_node_list(struct cursor *c, const struct node_list *list)
{
    put_u32(c, list->count);
    for (uint32_t i = 0; i < list->count; i++)
        put_u32(c, list->nodes[i]);
}

struct node_list get_node_list(struct cursor *c)
{
    struct node_list list = {.count = get_u32(c)};
    c->bad |= list.count > GROUP_MAX;
    for (uint32_t i = 0; i < list.count && !c->bad; i++)
        list.nodes[i] = get_u32(c);
    return c->bad ? (struct node_list){0} : list;
}

/* A minority cannot commit an order. It yields to any replica that has: RT4 of retention.h. */
static bool awaits_order(const struct journal *j, const struct journal_floor *floor)
{
    return j->options.commits && floor->among != AMONG_MINORITY;
}

static bool may_go(const struct journal *j, const struct record *record,
                   const struct journal_floor *floor)
{
    bool known = !awaits_order(j, floor) || (record->number && record->number <= floor->committed);
    return record->id.time <= floor->time && known;
}

static enum err forget(struct journal *j, struct workspace *ws, struct record *record,
                       struct removed *removed)
{
    struct object_version version;
    struct object_key number = blob_key(BLOB_NUMBER, record->seq);
    enum err err = removed_note(j, ws, record, removed);
    if (err == OK)
        err = blob_delete(ws, blob_key(BLOB_UPDATE, record->seq));
    if (err == OK)
        err = blob_delete(ws, blob_key(BLOB_UNDO, record->seq));
    if (err == OK && record->deed)
        err = blob_delete(ws, blob_key(BLOB_DEED, record->seq));
    if (err == OK && record->number)
        err = ws_get(ws, number, &version);
    if (err != OK)
        return err;
    if (record->number)
        ws_delete(ws, number);
    plan_record(j, record);
    record->plan.gone = true;
    return OK;
}

/* LZ9 */
static enum err forget_removed(struct journal *j, struct workspace *ws,
                               const struct removed *removed, uint64_t until)
{
    struct apart_change change;
    bool all = false;
    if (!removed->count || !journal_may_author(j) || MUTANT(lazy_remembers_removed))
        return OK;
    change = removed_change(removed, until, &ws->arena);
    change.when = (struct stamp){journal_when(j), j->author};
    enum err err = make_update(j, ws, &change, NULL, NULL);
    return err == OK ? settle(j, ws, &all) : err;
}

/* Has every update up to this time its final place? */
static bool is_final(const struct journal *j, const struct journal_floor *floor, uint64_t time)
{
    for (uint32_t i = j->count; awaits_order(j, floor) && i > 0 && !j->records[i - 1]->number; i--)
        if (j->records[i - 1]->id.time <= time)
            return false;
    return time <= floor->time;
}

/* LZ5. What was made without the updates up to a floor is here, but may be replayed again until the
 * floor has passed it too, and then needs their undo data. A removal may need what a concurrent
 * move had not seen, so a floor waits twice. */
static struct journal_floor ripe_floor(struct journal *j, const struct journal_floor *floor)
{
    struct ripening *first = j->ripening[floor->among != AMONG_ALL], *second = first + 1;
    struct journal_floor ripe = *floor;
    ripe.time = j->state.past.floor;
    if (floor->among != AMONG_ALL)
        ripe.time = j->omitted.time < floor->time ? j->omitted.time : floor->time;
    if (!floor->time || is_final(j, floor, j->state.time))
        return *floor;
    uint64_t unused = j->ripe[floor->among != AMONG_ALL];
    ripe.time = unused > ripe.time && unused <= floor->time ? unused : ripe.time;
    if (second->floor && is_final(j, floor, second->known)) {
        ripe.time = second->floor > ripe.time ? second->floor : ripe.time;
        second->floor = 0;
    }
    if (!second->floor && first->floor && is_final(j, floor, first->known)) {
        *second = (struct ripening){first->floor, j->state.time};
        first->floor = 0;
    }
    if (!first->floor)
        *first = (struct ripening){floor->time, j->state.time};
    return ripe;
}

/* How many updates may go in one commit. If images are kept, their undo data is read ahead. */
static enum err choose(struct journal *j, struct workspace *ws, const struct journal_floor *floor,
                       uint32_t *count)
{
    enum err missing = OK;
    size_t bytes = 0;
    for (*count = 0; *count < j->count && *count < TRIM_MOST && bytes < AHEAD &&
                     may_go(j, j->records[*count], floor);
         ++*count) {
        enum err err = floor->among == AMONG_MINORITY ? images_want(j, ws, *count, &bytes) : OK;
        if (err != OK && err != ERR_NEED)
            return err;
        missing = err ? err : missing;
    }
    return missing;
}

/* The update stays if it has more steps than may go. */
static enum err forget_at(struct journal *j, struct workspace *ws, uint32_t at,
                          struct forgetting *f)
{
    struct record *record = j->records[at];
    const struct steps *steps = &record->plan.steps;
    bool keeps_images = f->floor->among == AMONG_MINORITY;
    enum err err = OK;
    if (f->floor->among != AMONG_ALL)
        omitted_add(j, record->id);
    for (; err == OK && steps->count && f->steps; f->steps--) {
        err = keeps_images ? images_keep(j, ws, at, steps->first + steps->count - 1) : OK;
        if (err == OK)
            err = drop_step(j, ws, record, false);
    }
    if (err != OK || steps->count)
        return err;
    if (keeps_images) {
        err = images_keep(j, ws, at, record->seq);
        omitted_plan(j)->count++;
        omitted_plan(j)->unshared++;
    }
    return err == OK ? forget(j, ws, record, &f->removed) : err;
}

/* *more: the floor lets further updates go. */
static enum err forget_oldest(struct journal *j, struct workspace *ws, struct forgetting *f,
                              bool *more)
{
    uint32_t count = 0, at = 0;
    enum err err = choose(j, ws, f->floor, &count);
    if (err == OK && count && f->floor->among != AMONG_ALL)
        omitted_begin(j, f->floor);
    for (; err == OK && at < count; at++) {
        err = forget_at(j, ws, at, f);
        if (!j->records[at]->plan.gone)
            break;
    }
    *more = at < j->count && may_go(j, j->records[at], f->floor);
    return err;
}

static bool has_needless_images(const struct omitted *omitted)
{
    return omitted->has_images && !omitted->exact_until;
}

static enum err trim(struct journal *j, struct workspace *ws, const struct journal_floor *floor,
                     struct fs_result *result)
{
    struct forgetting f = {.floor = floor,
                           .steps = floor->among == AMONG_MINORITY ? KEPT_STEPS_MOST : STEPS_MOST};
    *result = (struct fs_result){0};
    enum err err = plan_begin(j, ws);
    bool goes = j->count && may_go(j, j->records[0], floor);
    bool rises = floor->among == AMONG_ALL && floor->time > j->plan.past.floor;
    bool untidy = has_needless_images(&j->omitted) || omitted_names(&j->omitted, &floor->present);
    if (err != OK || j->unapplied || (!rises && !goes && !untidy))
        return err;
    if (j->options.judges && !verdict_may_forget(j, floor->time))
        return OK;
    err = forget_oldest(j, ws, &f, &result->again);
    if (err != OK)
        return err;
    if (rises) {
        j->plan.past.floor = floor->time;
        discarded_extend(j);
    }
    past_trim(&j->plan.past);
    omitted_tidy(j, &floor->present);
    if (!result->again && has_needless_images(&j->omitted_plan)) {
        err = images_drop(j, ws, &result->again);
        omitted_plan(j)->has_images = result->again;
    }
    if (err == OK)
        err = forget_removed(j, ws, &f.removed, floor->time);
    if (err == OK)
        plan_end(j, ws);
    return err;
}

enum err journal_trim(struct journal *j, struct workspace *ws, const struct journal_floor *floor,
                      struct fs_result *result)
{
    uint64_t mark = ws_mark(ws);
    plan_forget(j);
    struct journal_floor ripe = ripe_floor(j, floor);
    enum err err = trim(j, ws, &ripe, result);
    j->ripe[floor->among != AMONG_ALL] = err == ERR_NEED || err == ERR_CONFLICT ? ripe.time : 0;
    if (err != OK)
        ws_rollback(ws, mark);
    return err;
}
