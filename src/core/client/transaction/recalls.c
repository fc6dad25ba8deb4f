/* SPDX-License-Identifier: MIT
 *
 * recalls.c: other machines that are about to change files which are open here: E4 of editions.c.
 *
 * Law
 *   R1  Who asks is answered when no edition of the file depends on the volume's staying as it is:
 *       each is in a transaction of its own, or not open any more.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/transaction/editions_private.h"

struct edition_recall {
    struct edition_recall *next;
    struct editions_asked asked;
    uint64_t inos[];
};

/* Does this edition depend on others' waiting? */
static bool is_at_risk(const struct edition *e)
{
    switch (e->state) {
    case EDITION_LIVE:
        return e->opens > 0;
    case EDITION_ASKING:
        return e->opens > 0 && e->shown;
    case EDITION_HELD:
        return e->live > 0;
    default:
        return e->state == EDITION_HOLDING || e->state == EDITION_GONE;
    }
}

static bool is_settled(struct editions *all, uint64_t ino)
{
    for (struct edition *e = edition_first_of(all, ino); e; e = edition_next_of(e))
        if (is_at_risk(e))
            return false;
    return true;
}

void recalls_answer(struct editions *all)
{
    struct edition_recall **at = &all->recalls;
    while (*at) {
        struct edition_recall *recall = *at;
        uint32_t i = 0;
        while (i < recall->asked.count && is_settled(all, recall->inos[i]))
            i++;
        if (i < recall->asked.count) {
            at = &recall->next;
            continue;
        }
        *at = recall->next;
        recall->asked.done(recall->asked.ctx, recall->asked.token);
        free(recall);
        at = &all->recalls; /* there may be others now */
    }
}

static void hold_all(struct editions *all, uint64_t ino)
{
    struct edition *e = edition_first_of(all, ino), *next;
    for (; e; e = next) {
        next = edition_next_of(e);
        if (e->state == EDITION_LIVE && e->opens)
            edition_hold(e);
    }
}

void editions_recalled(struct editions *all, const struct editions_asked *asked)
{
    size_t size = sizeof *asked->inos * asked->count;
    struct edition_recall *recall = malloc(sizeof *recall + size);
    INVARIANT(recall != NULL);
    *recall = (struct edition_recall){.next = all->recalls, .asked = *asked};
    memcpy(recall->inos, asked->inos, size);
    all->recalls = recall;
    for (uint32_t i = 0; i < asked->count; i++)
        hold_all(all, asked->inos[i]);
    recalls_answer(all);
}
