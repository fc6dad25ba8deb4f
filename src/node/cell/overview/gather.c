/* SPDX-License-Identifier: MIT
 *
 * gather.c: see gather.h.
 */
#include "node/cell/overview/gather.h"

#include "node/cell/ask.h"
#include "node/cell/calls.h"

struct gathering {
    struct cell *cell;
    json_t *question;
    json_t *(*compose)(struct cell *cell, const struct gathered *all, uint32_t count);
    json_t *answer; /* the last one */
    uint64_t answered_ns;
    uint32_t count, asked, answers; /* of `all`; asked is 0 when nothing is under way */
    struct gathered all[CELL_NODES_MAX];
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

static void finish(struct gathering *gathering)
{
    json_decref(gathering->answer);
    gathering->answer = gathering->compose(gathering->cell, gathering->all, gathering->count);
    gathering->answered_ns = cell_now(gathering->cell);
    for (uint32_t i = 0; i < gathering->count; i++)
        json_decref(gathering->all[i].answer);
    gathering->count = gathering->asked = gathering->answers = 0;
    while (gathering->waiting_count)
        ask_finish(gathering->waiting[--gathering->waiting_count], json_incref(gathering->answer));
}

static void ask_next(struct gathering *gathering);

static void answered(void *ctx, enum err err, json_t *answer)
{
    struct gathered *one = ctx;
    struct gathering *gathering = one->of;
    one->answer = err == OK ? json_incref(answer) : NULL;
    if (++gathering->answers == gathering->count)
        finish(gathering);
    else
        ask_next(gathering);
}

static void ask_next(struct gathering *gathering)
{
    while (gathering->asked < gathering->count &&
           gathering->asked - gathering->answers < GATHER_AT_ONCE) {
        struct gathered *one = &gathering->all[gathering->asked++];
        call_node(gathering->cell, one->node,
                  &(struct call_options){.json = json_incref(gathering->question),
                                         .timeout_ms = GATHER_NODE_MS,
                                         .done = answered,
                                         .ctx = one});
    }
}

/* Who has been away for long is not waited for each time. */
static void begin(struct gathering *gathering)
{
    const struct cell *cell = gathering->cell;
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        uint32_t node = cell->catalog->nodes[i].record.number;
        if (!cell->catalog->known || node_alive(cell, node))
            gathering->all[gathering->count++] = (struct gathered){.node = node, .of = gathering};
    }
    if (gathering->count == 0)
        finish(gathering);
    else
        ask_next(gathering);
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
    if (gathering->asked == 0)
        begin(gathering);
}
