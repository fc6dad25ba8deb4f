/* SPDX-License-Identifier: MIT
 *
 * reconciled.c: both sides of a cut have gone on, and some transactions were undone when they met
 * (Davidson 1984, "Optimism and consistency in partitioned distributed database systems").
 *
 * Definitions
 *   end      what lists hold in the reads that follow EVENT_CONVERGED. A list without such a read
 *            has no known end, as those of a long recording's earlier rounds; it is not judged
 *   undone   a transaction of which nothing that it appended is in the end
 *
 * Law
 *   K1  A transaction is in the end with all that it appended, or with nothing.
 *   K2  A single append that was acknowledged is in the end: only transactions are undone. So is a
 *       transaction whose answer said that it stays.
 *   K3  Transactions that appended something and stay are serialisable, together with single
 *       appends; none has read what an undone one appended.
 *
 * Whoever only reads sees what there is on its side, and may have seen what is undone later.
 */
#include <stdlib.h>

#include "check/checking.h"
#include "check/transactions/written.h"
#include "core/base/assert.h"

struct reconciled {
    struct checking *c;
    struct history *history;
    struct written written;
    uint64_t rest; /* the rank from which on all is at rest */
    bool *has_end; /* of each key */
};

static bool is_end(const struct reconciled *k, const struct history_txn *txn)
{
    return txn->outcome == OUTCOME_DONE && txn->began > k->rest;
}

static void look_at_end(struct reconciled *k)
{
    const struct history *h = k->history;
    for (uint32_t i = 0; i < h->txn_count; i++)
        for (uint32_t j = 0; is_end(k, &h->txns[i]) && j < h->txns[i].count; j++) {
            const struct history_act *act = history_act(h, &h->txns[i], j);
            if (act->code == ACT_READ)
                k->has_end[act->key] = true;
            for (uint32_t n = 0; act->code == ACT_READ && act->known && n < act->count; n++) {
                struct writing *one = written_find(&k->written, act->key, h->pool[act->list + n]);
                if (one)
                    one->seen = true;
            }
        }
}

struct appended {
    uint32_t there, missing, unjudged, acts;
};

static struct appended appended_by(const struct reconciled *k, const struct history_txn *txn)
{
    struct appended a = {0};
    uint32_t value;
    for (uint32_t i = 0; i < txn->count; i++) {
        const struct history_act *act = history_act(k->history, txn, i);
        a.acts += !act_synchronises(act);
        if (act_synchronises(act) || !act_writes(act, &value))
            continue;
        const struct writing *one = written_find(&k->written, act->key, value);
        if (!k->has_end[act->key])
            a.unjudged++;
        else
            *(one && one->seen ? &a.there : &a.missing) += 1;
    }
    return a;
}

static void lost(struct reconciled *k, uint32_t txn, const struct appended *a)
{
    if (!checking_broken(k->c, ANOMALY_LOST_WRITE, false))
        return;
    checking_text(k->c,
                  a->there
                      ? "Of what process %u appended in one transaction only a part is there when "
                        "all has come to rest."
                      : "What process %u appended is not there when all has come to rest, and it "
                        "was no transaction that could be undone.",
                  k->history->txns[txn].process);
    checking_step(k->c, txn, "%u of %u appended values are there", a->there, a->there + a->missing);
}

/* K1, K2. Returns the outcome with which it counts for K3: an undone one has failed. */
static enum outcome judge(struct reconciled *k, uint32_t i)
{
    const struct history_txn *txn = &k->history->txns[i];
    if (is_end(k, txn) || txn->outcome == OUTCOME_FAILED)
        return txn->outcome;
    const struct appended a = appended_by(k, txn);
    bool sure = (a.acts == 1 || txn->stays) && txn->outcome == OUTCOME_DONE;
    if (a.missing && (a.there || sure))
        lost(k, i, &a);
    if (a.there)
        return txn->outcome;
    return a.unjudged && !a.missing ? OUTCOME_UNKNOWN : OUTCOME_FAILED;
}

static void swap_outcomes(struct history *h, uint8_t *outcomes)
{
    for (uint32_t i = 0; i < h->txn_count; i++) {
        uint8_t before = h->txns[i].outcome;
        h->txns[i].outcome = outcomes[i];
        outcomes[i] = before;
    }
}

void check_reconciled(struct checking *c)
{
    struct reconciled k = {.c = c, .history = c->history};
    struct history *h = c->history;
    uint8_t *outcomes = zarray(h->txn_count, sizeof *outcomes);
    for (uint32_t i = 0; i < h->event_count; i++)
        if (h->events[i].kind == EVENT_CONVERGED)
            k.rest = h->events[i].rank;
    written_init(&k.written, h);
    k.has_end = zarray(h->key_count, sizeof *k.has_end);
    look_at_end(&k);
    for (uint32_t i = 0; i < h->txn_count; i++)
        outcomes[i] = (uint8_t)judge(&k, i);
    free(k.has_end);
    written_free(&k.written);
    swap_outcomes(h, outcomes);
    check_serialisable(c);
    swap_outcomes(h, outcomes);
    free(outcomes);
}
