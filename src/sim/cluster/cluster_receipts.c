/* SPDX-License-Identifier: MIT
 *
 * cluster_receipts.c: the fate of acknowledged changes, also where an outage beyond the grace
 * period has freed them from linearisability. It needs the workload `set` or `list`, in which each
 * change leaves a value of its own, and one order of all changes.
 *
 * Invariants
 *   AK1  An acknowledged change is applied, or its client has kept it.
 *   AK2  If it is not applied, neither is a later one of the same program. A program ends when it
 *        gets an error.
 */
#include "sim/cluster/cluster.h"

#define VALUES_MOST 1024u

struct receipt {
    uint32_t value, client, program;
    bool acknowledged, kept, applied;
};
static const struct hash_shape shape = {sizeof(uint32_t), sizeof(struct receipt)};

static bool applies(const struct cluster *cluster)
{
    const struct remote_options *client = &cluster->options.client;
    const struct scenario *s = cluster_run(cluster)->scenario;
    return (s->workload == WORKLOAD_SET || s->workload == WORKLOAD_LIST) && client->behind &&
           !client->lazy && !client->synced && !client->tokens && !cluster->contract.apart &&
           !cluster->options.close_to_open && !scenario_option_number(s, "no-journal", 0);
}

/* The values that the operation leaves. A client may have joined several writes. */
static uint32_t values_of(struct cluster *cluster, const struct fs_op *op,
                          uint32_t out[VALUES_MOST])
{
    struct history *history = cluster_run(cluster)->history;
    if (!applies(cluster))
        return 0;
    if (op->code != FS_MKNOD)
        return op->code == FS_WRITE ? line_values(history, op->value, out, VALUES_MOST) : 0;
    out[0] = history_value(history, (const char *)op->name.data, op->name.len);
    return 1;
}

static struct receipt *receipt_of(struct cluster *cluster, uint32_t value)
{
    return hash_add(&cluster->mounts.receipts, shape, &value, NULL);
}

void receipts_acknowledged(const struct cluster_client *client)
{
    uint32_t values[VALUES_MOST];
    if (!values_of(client->cluster, &client->deed.request.op, values))
        return;
    struct receipt *receipt = receipt_of(client->cluster, values[0]);
    receipt->program = client->program;
    receipt->client = (uint32_t)(client - client->cluster->clients);
    receipt->acknowledged = true;
}

void receipts_kept(void *ctx, const struct fs_op *op)
{
    struct cluster *cluster = ctx;
    uint32_t values[VALUES_MOST];
    char line[256];
    run_say(cluster_run(cluster), "journal", "keeps %s", fs_op_print(op, line, sizeof line));
    for (uint32_t i = values_of(cluster, op, values); i-- > 0;)
        receipt_of(cluster, values[i])->kept = true;
}

/* By the key's last read, which is one of the final ones. False: that has failed. */
static bool note_applied(struct cluster *cluster, uint32_t key)
{
    const struct history *history = cluster_run(cluster)->history;
    for (uint32_t i = history->txn_count; i-- > 0;) {
        const struct history_act *act = history_act(history, &history->txns[i], 0);
        if (act->code != ACT_READ || act->key != key)
            continue;
        for (uint32_t k = 0; k < act->count; k++) {
            struct receipt *receipt =
                hash_find(&cluster->mounts.receipts, shape, &history->pool[act->list + k]);
            if (receipt)
                receipt->applied = true;
        }
        return history->txns[i].outcome == OUTCOME_DONE;
    }
    return false;
}

void receipts_inspect(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    struct receipt refused[SCENARIO_CLIENTS_MAX] = {0}; /* the last of each client */
    for (uint32_t key = 0; key < run->scenario->keys; key++)
        if (!cluster->mounts.receipts.count || !note_applied(cluster, key))
            return;
    for (uint32_t i = 0; i < cluster->mounts.receipts.count && !run->result->broken; i++) {
        const struct receipt receipt = ((struct receipt *)cluster->mounts.receipts.entries)[i];
        const char *text = history_text(run->history, receipt.value);
        struct receipt *earlier = &refused[receipt.client];
        if (!receipt.acknowledged)
            continue;
        if (!receipt.applied && !receipt.kept) /* AK1 */
            run_broken(run, "recoverable",
                       "process %u has added %s, which is neither in the volume nor kept",
                       receipt.client, text);
        else if (!receipt.applied)
            *earlier = receipt;
        else if (receipt.program == earlier->program) /* AK2 */
            run_broken(run, "dependency",
                       "process %u has added %s and then %s; only the second was applied",
                       receipt.client, history_text(run->history, earlier->value), text);
    }
}
