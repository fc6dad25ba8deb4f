/* SPDX-License-Identifier: MIT
 *
 * written.c: an open hash table of (key, value).
 *
 * Law
 *   R1  A slot in use has acts > 0; at least a quarter of the slots are free.
 *   R2  From the slot of a pair's hash up to the pair's slot no slot is free.
 */
#include "check/transactions/written.h"

#include <stdlib.h>

#include "core/base/assert.h"

bool act_writes(const struct history_act *act, uint32_t *value)
{
    if (act->fault)
        return false;
    switch (act->code) {
    case ACT_WRITE:
    case ACT_APPEND:
    case ACT_ADD:
        *value = act->args[0];
        return true;
    case ACT_CAS:
        *value = act->args[1];
        return true;
    default:
        return false;
    }
}

static const struct hash_shape by_value = {2 * sizeof(uint32_t), sizeof(struct writing)};

static void count_up(uint16_t *count)
{
    if (*count < COUNT_FULL)
        (*count)++;
}

static void add(struct written *written, const struct history *history, uint32_t act, bool alive)
{
    uint32_t value;
    if (!act_writes(&history->acts[act], &value))
        return;
    struct writing *slot =
        hash_add(&written->table, by_value, (uint32_t[]){history->acts[act].key, value}, NULL);
    if (!slot->acts || (alive && !slot->alive))
        slot->act = act;
    count_up(&slot->acts);
    if (alive)
        count_up(&slot->alive);
}

void written_init(struct written *written, const struct history *history)
{
    *written = (struct written){0};
    for (uint32_t i = 0; i < history->txn_count; i++) {
        const struct history_txn *txn = &history->txns[i];
        for (uint32_t act = txn->first; act < txn->first + txn->count; act++)
            add(written, history, act, txn->outcome != OUTCOME_FAILED);
    }
}

void written_free(struct written *written)
{
    hash_free(&written->table);
}

struct writing *written_find(const struct written *written, uint32_t key, uint32_t value)
{
    return hash_find(&written->table, by_value, (uint32_t[]){key, value});
}
