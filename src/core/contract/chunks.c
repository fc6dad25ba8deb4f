/* SPDX-License-Identifier: MIT
 *
 * chunks.c: see chunks.h.
 */
#include "core/contract/chunks.h"

static const char *obstacle(const struct contract *c)
{
    INVARIANT(c->replicate == REPLICATE_PRIMARY); /* the other schemes do not have the key */
    if (c->read != READ_PRIMARY)
        return "with read = one, a replica that lags would read chunks that are deleted";
    if (c->server == SERVER_STATELESS)
        return "it is not built for server = stateless";
    if (c->durable == DURABLE_SYNCED)
        return "it is not built for durable = synced";
    if (c->apart)
        return "an offline client (apart = yes) copies the log, and would lack the chunks";
    if (c->access == ACCESS_WHOLE_FILE)
        return "it is not built for access = whole-file";
    if (c->share == SHARE_SESSION || c->share == SHARE_TRANSACTION)
        return "with share = session or transaction, a migration would look like a conflicting "
               "write";
    if (c->versions_last)
        return "garbage collection keeps versions by their age, not by the number of close*N";
    return NULL;
}

enum err chunks_check(struct reading *r)
{
    const char *why = r->contract.data == DATA_CHUNKS ? obstacle(&r->contract) : NULL;
    if (!why)
        return OK;
    r->number = r->where[KEY_DATA];
    return contract_refuse(
        r, "'data = chunks' is not legal here: %s; the nearest legal line is 'data = log'", why);
}

const char *chunks_change_obstacle(const struct contract *before, const struct contract *after)
{
    if (before->data != DATA_CHUNKS)
        return NULL;
    if (after->data != DATA_CHUNKS)
        return "'data = chunks' cannot be taken back while the volume lives: its files may not fit "
               "the log; make a volume with data = log and copy the files";
    return NULL;
}

void chunks_explain(struct speaker *s, const struct contract *c)
{
    if (c->data != DATA_CHUNKS)
        return;
    say(s,
        "The data of files above 128 KiB migrates from the replicas' logs into chunks, each with "
        "%u copies on any nodes of the cell (data = chunks, experimental). A read fails when no "
        "copy of its chunk answers, even if the volume has a primary. Lost and damaged "
        "copies are replaced from the others; data is lost when all %u are lost before that.",
        c->replicas, c->replicas);
}
