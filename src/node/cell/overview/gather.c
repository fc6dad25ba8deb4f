/* SPDX-License-Identifier: MIT
 *
 * gather.c: see gather.h.
 */
#include "node/cell/overview/gather.h"

#include "node/cell/ask.h"

struct gathering {
    struct cell *cell;
    json_t *question;
    json_t *(*compose)(struct cell *cell, const struct gathered *all, uint32_t count);
    json_t *answer; /* the last one */
    uint64_t answered_ns;
    uint32_t waiting_count;
    struct ask *waiting[CELL_ASKS_MAX + 1]; /* all there can be (ask.c) */
};

struct gathering *gathering_new(struct cell *cell, json_t *question,
                                json_t *(*compose)(struct cell *cell, const struct gathered *all,
                                                   uint32_t count))
{
    struct gathering *gathering = zalloc(sizeof *gathering);
    gathering->cell = cell;
    gathering->question = question;
    gathering->compose = compose;
    return gathering;
}

static void finish(void *ctx, const struct call_set *all)
{
    struct gathering *gathering = ctx;
    json_decref(gathering->answer);
    gathering->answer = gathering->compose(gathering->cell, all->of, all->count);
    gathering->answered_ns = cell_now(gathering->cell);
    while (gathering->waiting_count)
        ask_finish(gathering->waiting[--gathering->waiting_count], json_incref(gathering->answer));
}

/* A node that is away is not waited for each time. One that has only lost the registry is asked. */
static void begin(struct gathering *gathering)
{
    struct cell *cell = gathering->cell;
    struct call_set nodes = {.at_once = GATHER_AT_ONCE};
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        uint32_t node = cell->catalog->nodes[i].record.number;
        if (!cell->catalog->known || node_alive(cell, node) ||
            !transport_trouble(cell->transport, node)[0])
            call_set_add(&nodes, node, GATHER_NODE_MS);
    }
    call_nodes(cell, &nodes, json_incref(gathering->question), finish, gathering);
}

void gathering_answer(struct gathering *gathering, struct ask *ask)
{
    uint64_t now = cell_now(gathering->cell);
    if (gathering->answer && now - gathering->answered_ns < GATHER_FRESH_MS * CELL_MS) {
        ask_finish(ask, json_incref(gathering->answer));
        return;
    }
    INVARIANT(gathering->waiting_count <= CELL_ASKS_MAX);
    gathering->waiting[gathering->waiting_count++] = ask;
    if (gathering->waiting_count == 1)
        begin(gathering);
}
