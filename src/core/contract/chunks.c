/* SPDX-License-Identifier: MIT
 *
 * chunks.c: see chunks.h.
 */
#include "core/contract/chunks.h"

#include "core/contract/duration.h"

static const char *obstacle(const struct contract *c)
{
    INVARIANT(c->replicate == REPLICATE_PRIMARY); /* the other schemes do not have the key */
    if (c->read != READ_PRIMARY)
        return "with read = one, a replica that lags would read chunks that are deleted";
    if (c->server == SERVER_STATELESS)
        return "chunks do not support server = stateless";
    if (c->durable == DURABLE_SYNCED)
        return "chunks need durable = on-ack, not durable = on-fsync";
    if (c->apart)
        return "an offline client (offline = yes) hoards the log, and would lack the chunks";
    if (c->access == ACCESS_WHOLE_FILE)
        return "chunks do not support access = whole-file";
    if (c->share == SHARE_SESSION || c->share == SHARE_TRANSACTION)
        return "with share = session or transaction, a migration would look like a conflicting "
               "write";
    if (c->versions_last)
        return "garbage collection keeps versions by their age, not by the number of close*N";
    return NULL;
}

/* `cold-after` stays in a text whose `cold` is taken back, and means nothing then. */
static enum err check_cold(struct reading *r)
{
    struct cold_policy *cold = &r->contract.cold;
    char text[COLD_TEXT_MAX];
    if (cold->kind == COLD_NONE || !reading_named(r, KEY_COLD_AFTER))
        cold->after_ns = cold->kind == COLD_NONE ? 0 : DURATION_H;
    if (cold->kind == COLD_NONE || r->contract.data == DATA_CHUNKS)
        return OK;
    r->number = r->where[KEY_COLD];
    return contract_refuse(
        r,
        "'cold = %s' is not legal here: only chunks become cold; add 'data = chunks', or set "
        "'cold = none'",
        cold_print(cold, text));
}

enum err chunks_check(struct reading *r)
{
    if (check_cold(r) != OK)
        return ERR_CONTRACT;
    if (r->contract.data == DATA_CHUNKS && r->contract.replicate != REPLICATE_PRIMARY) {
        r->number = r->where[KEY_REPLICATE];
        return contract_refuse(r,
                               "'replicate' is not legal here: the chunks of preset large need a "
                               "primary; the nearest legal line is 'replicate = primary'");
    }
    const char *why = r->contract.data == DATA_CHUNKS ? obstacle(&r->contract) : NULL;
    if (!why)
        return OK;
    r->number = r->where[KEY_DATA];
    return contract_refuse(
        r, "'data = chunks' is not legal here: %s; the nearest legal line is 'data = log'", why);
}

const char *chunks_change_obstacle(const struct contract *before, const struct contract *after)
{
    if (before->data != DATA_CHUNKS || !obstacle(after))
        return NULL;
    return "this change conflicts with 'data = chunks', which applies while a chunk remains; set "
           "data=log alone first, and wait until pactfs volume show no longer mentions chunks";
}

static void explain_cold(struct speaker *s, const struct cold_policy *cold)
{
    char after[DURATION_TEXT_MAX];
    duration_print_days(cold->after_ns, after);
    if (cold->kind == COLD_RS)
        say(s,
            "At the age of %s a chunk is erasure coded (cold = rs(%u+%u)): it has %u fragments in "
            "different failure domains, and any %u of them give its data. Names and small files "
            "stay in the replicas, and survive no more failures than before.",
            after, cold->data, cold->parity, cold->data + cold->parity, cold->data);
    if (cold->kind == COLD_S3)
        say(s,
            "At the age of %s a chunk moves to the S3 store '%s', and its replicas on the nodes "
            "are deleted. It is then as durable as that store, and a read of it fails with EIO "
            "when the store stays unreachable.",
            after, cold->store);
}

void chunks_explain(struct speaker *s, const struct contract *c)
{
    if (c->data != DATA_CHUNKS)
        return;
    if (c->replicas == 1) {
        say(s, "The data of files above 128 KiB migrates into chunks, each on one node of the cell "
               "(data = chunks). So the loss of any node's disk destroys parts of large files.");
        explain_cold(s, &c->cold);
        return;
    }
    say(s,
        "The data of files above 128 KiB migrates from the volume's logs into chunks, each with %u "
        "replicas on any nodes of the cell (data = chunks). A read fails when no replica of its "
        "chunk answers, even if the volume has a primary. Lost and damaged replicas are repaired "
        "from the others; data is lost when all %u are lost before that.",
        c->replicas, c->replicas);
    if (c->least < c->replicas)
        say(s,
            "While fewer than %u nodes answer, a new chunk gets a replica on each, and at least %u "
            "(min-replicas). Repair adds the others later.",
            c->replicas, c->least);
    explain_cold(s, &c->cold);
}
