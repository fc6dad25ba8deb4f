/* SPDX-License-Identifier: MIT
 *
 * judge.c: holds what every process delivered against the law of core/multicast/cast.h, without
 * knowing how it came about.
 *
 * Definitions
 *   life   of a process; each has a number of its own, so it names a member for ever
 *   past   of a message: of each life, how many messages its sender had delivered when it said it
 */
#include <inttypes.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "sim/multicast/multicast.h"

#define EVERYTHING UINT32_MAX

struct said {
    uint32_t *past; /* by life; NULL: not looked at in this order */
    uint32_t lives;
};

struct heard {
    uint64_t life, number, view; /* number 0: a view */
};

struct witness {
    uint32_t *last; /* by life: the last message that was delivered here */
    struct said *said;
    uint32_t said_count, said_room;
    struct heard *heard; /* by place, from 1 */
    uint32_t heard_count, heard_room;
    uint32_t sure;  /* places */
    uint64_t view;  /* number; 0: none yet */
    uint64_t order; /* a hash of what was delivered in it, in its order */
    uint64_t set;   /* likewise, in any order */
    uint32_t count;
};

/* How the first process ended a view that went on to the next. */
struct ending {
    uint64_t order, set;
    uint32_t count;
    bool known;
};

struct judge {
    struct run *run;
    enum cast_order order;
    struct witness *lives[LIVES_MAX];
    uint32_t life_count; /* one more than the latest */
    struct ending *endings;
    uint32_t ending_count;
    struct heard *sure;
    uint32_t sure_count, sure_room;
};

struct judge *judge_new(struct run *run, enum cast_order order)
{
    struct judge *judge = zalloc(sizeof *judge);
    *judge = (struct judge){.run = run, .order = order};
    return judge;
}

static void witness_free(struct witness *witness)
{
    for (uint32_t i = 0; i < witness->said_count; i++)
        free(witness->said[i].past);
    free(witness->said);
    free(witness->heard);
    free(witness->last);
    free(witness);
}

void judge_free(struct judge *judge)
{
    for (uint32_t i = 0; i < LIVES_MAX; i++)
        if (judge->lives[i])
            witness_free(judge->lives[i]);
    free(judge->endings);
    free(judge->sure);
    free(judge);
}

static struct witness *witness_of(struct judge *judge, uint64_t life)
{
    INVARIANT(life < LIVES_MAX);
    struct witness **witness = &judge->lives[life];
    if (!*witness) {
        *witness = zalloc(sizeof **witness);
        (*witness)->last = zarray(LIVES_MAX, sizeof *(*witness)->last);
        if (judge->life_count <= life)
            judge->life_count = (uint32_t)life + 1;
    }
    return *witness;
}

static void note(struct witness *witness, struct heard heard)
{
    witness->heard =
        grow(witness->heard, witness->heard_count, &witness->heard_room, sizeof *witness->heard);
    witness->heard[witness->heard_count++] = heard;
}

/* --- messages --- */

void judge_saying(struct judge *judge, uint64_t life)
{
    struct witness *witness = witness_of(judge, life);
    struct said said = {0};
    if (judge->order == CAST_CAUSAL || judge->order == CAST_SEQUENCER) {
        said.lives = judge->life_count;
        said.past = zarray(said.lives, sizeof *said.past);
        memcpy(said.past, witness->last, said.lives * sizeof *said.past);
    }
    witness->said =
        grow(witness->said, witness->said_count, &witness->said_room, sizeof *witness->said);
    witness->said[witness->said_count++] = said;
}

/* CA6 */
static void look_at_past(struct judge *judge, uint64_t life, uint64_t origin, uint64_t number)
{
    const struct witness *witness = judge->lives[life];
    const struct said *said = &judge->lives[origin]->said[number - 1];
    for (uint32_t i = 0; i < said->lives && said->past; i++)
        if (said->past[i] != EVERYTHING && witness->last[i] < said->past[i])
            run_broken(judge->run, "causal",
                       "process %" PRIu64 " gets message %" PRIu64 " of process %" PRIu64
                       " before message %u of process %u, which that one had seen",
                       life, number, origin, said->past[i], i);
}

static uint64_t mix(uint64_t hash, uint64_t value)
{
    hash = (hash ^ value) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 29;
}

void judge_delivered(struct judge *judge, uint64_t life, const struct cast_action *delivery)
{
    struct witness *witness = witness_of(judge, life);
    uint64_t origin = delivery->member.life, number = delivery->number;
    const struct witness *sender = judge->lives[origin];
    if (!sender || number > sender->said_count || number != witness->last[origin] + 1) { /* CA5 */
        run_broken(judge->run, "fifo",
                   "process %" PRIu64 " gets message %" PRIu64 " of process %" PRIu64
                   " behind its message %u",
                   life, number, origin, witness->last[origin]);
        return;
    }
    look_at_past(judge, life, origin, number);
    witness->last[origin] = (uint32_t)number;
    witness->order = mix(mix(witness->order, origin), number);
    witness->set += mix(mix(1, origin), number);
    witness->count++;
    note(witness, (struct heard){origin, number, witness->view});
}

/* --- views --- */

static struct ending *ending_of(struct judge *judge, uint64_t view)
{
    if (view >= judge->ending_count) {
        uint32_t count = (uint32_t)view + 64;
        judge->endings = allocated(realloc(judge->endings, count * sizeof *judge->endings));
        memset(judge->endings + judge->ending_count, 0,
               (count - judge->ending_count) * sizeof *judge->endings);
        judge->ending_count = count;
    }
    return &judge->endings[view];
}

/* CA2 */
static void look_at_ending(struct judge *judge, uint64_t life)
{
    const struct witness *witness = judge->lives[life];
    struct ending *ending = ending_of(judge, witness->view);
    bool total = judge->order == CAST_SEQUENCER || judge->order == CAST_AGREED;
    if (!ending->known) {
        *ending = (struct ending){witness->order, witness->set, witness->count, true};
    } else if (ending->set != witness->set || ending->count != witness->count) {
        run_broken(judge->run, "synchrony",
                   "process %" PRIu64 " has delivered %u messages in view %" PRIu64
                   ", and another, which went on to the next view, too, %u others",
                   life, witness->count, witness->view, ending->count);
    } else if (total && ending->order != witness->order) {
        run_broken(judge->run, "total",
                   "process %" PRIu64 " has delivered the messages of view %" PRIu64
                   " in another order than others",
                   life, witness->view);
    }
}

/* CA4 */
static void look_for_sure(struct judge *judge, uint64_t life)
{
    const struct witness *witness = judge->lives[life];
    for (uint32_t i = 0; i < judge->sure_count; i++) {
        const struct heard *sure = &judge->sure[i];
        if (sure->view <= witness->view && witness->last[sure->life] < sure->number)
            run_broken(judge->run, "sure",
                       "message %" PRIu64 " of process %" PRIu64 " was sure in view %" PRIu64
                       ", and process %" PRIu64 " goes on to another view without it",
                       sure->number, sure->life, sure->view, life);
    }
}

/* What was before it joined, it was given. */
static void take_over(struct witness *witness, const struct cast_view *view)
{
    for (uint32_t i = 0; i < LIVES_MAX; i++)
        witness->last[i] = EVERYTHING;
    for (uint32_t i = 0; i < view->count; i++)
        witness->last[view->members[i].life] = (uint32_t)view->said[i];
}

void judge_view(struct judge *judge, uint64_t life, const struct cast_action *action)
{
    struct witness *witness = witness_of(judge, life);
    const struct cast_view *view = action->view;
    if (witness->view) {
        look_at_ending(judge, life);
        look_for_sure(judge, life);
    } else {
        take_over(witness, view);
    }
    for (uint32_t i = 0; i < view->count; i++)
        if (witness->last[view->members[i].life] == EVERYTHING) /* it joins now */
            witness->last[view->members[i].life] = 0;
    witness->view = view->number;
    witness->order = witness->set = witness->count = 0;
    note(witness, (struct heard){0, 0, view->number});
}

void judge_sure(struct judge *judge, uint64_t life, uint64_t place)
{
    struct witness *witness = judge->lives[life];
    INVARIANT(witness && place <= witness->heard_count);
    for (; witness->sure < place; witness->sure++) {
        struct heard heard = witness->heard[witness->sure];
        if (heard.number == 0)
            continue;
        judge->sure = grow(judge->sure, judge->sure_count, &judge->sure_room, sizeof *judge->sure);
        judge->sure[judge->sure_count++] = heard;
    }
}
