/* SPDX-License-Identifier: MIT
 *
 * origin.c: see origin.h.
 */
#include "core/chunk/private.h"

static enum err send_to_origin(struct net *net, uint32_t to, const struct env_iov *pieces,
                               int count)
{
    const struct chunk_site *site = &OWNER(net, struct chunk_keeper, origin.net)->options.site;
    return to && site->to_origin ? site->to_origin(site->ctx, to, pieces, count) : ERR_UNREACHABLE;
}

static const struct net_ops origin_ops = {.send = send_to_origin};

void origin_begin(struct chunk_keeper *k)
{
    k->origin.net.ops = &origin_ops;
    k->origin.keeps = true; /* until the node has been asked */
    chunk_client_init(&k->origin.client, k->options.env, &k->origin.net, k->client.volume);
    store_set_cell(k->options.store, k->options.site.cell);
}

/* A rescued replica may be older than the import. Then the search finds the chunks here. */
void origin_follow(struct chunk_keeper *k, bool keeps, uint32_t gateway)
{
    if (keeps != k->origin.keeps && k->repair.census.counting.origin_bytes)
        census_anew(k);
    k->origin.keeps = keeps;
    k->origin.gateway = gateway;
}

struct chunk_record origin_copies(const struct origin_link *link, const struct chunk_record *record)
{
    INVARIANT(!record->copy_count && !record->object); /* OG2 */
    struct chunk_record there = chunk_record_at_origin(record);
    if (there.encoding != CHUNK_IN_S3)
        return there;
    there.encoding = CHUNK_REPLICATED;
    there.copy_count = 1;
    there.copies[0] = (struct chunk_copy){.id = there.object, .node = link->gateway};
    return there;
}

void chunk_keeper_origin_answered(struct chunk_keeper *k, uint32_t from,
                                  const struct message *message)
{
    keeper_follow_reign(k);
    chunk_client_answered(&k->origin.client, from, message);
}
