/* SPDX-License-Identifier: MIT
 *
 * placement.c: which servers get a new chunk, and how much they can still take.
 */
#include <stdlib.h>

#include "core/chunk/private.h"

#define LOG_BACKLOGS 4u /* a member keeps room for so many backlogs: its log has to take them */

struct probe {
    struct chunk_call call;
    LIST_ENTRY(probe) link;
};

/* --- the servers --- */

static void probed(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct probe *probe = OWNER(call, struct probe, call);
    (void)err; /* the client has noted what the answer, or the silence, says */
    (void)answer;
    LIST_REMOVE(probe, link);
    free(probe);
}

static void probe(struct chunk_keeper *k, struct chunk_peer *peer)
{
    struct probe *probe = zalloc(sizeof *probe);
    peer->probe_ns = keeper_now(k) + k->options.failover_ns;
    probe->call = (struct chunk_call){
        .node = peer->node, .timeout_ns = k->options.failover_ns, .done = probed};
    LIST_INSERT_HEAD(&k->probes, probe, link);
    chunk_call(&k->client, &probe->call, &(struct chunk_packet){.op = CHUNK_SPACE});
}

void placement_tick(struct chunk_keeper *k)
{
    struct chunk_servers servers;
    servers.copies = servers.count = 0;
    k->options.site.servers(k->options.site.ctx, &servers);
    INVARIANT(servers.count <= CHUNK_SERVERS_MAX && servers.copies <= CHUNK_COPIES_MAX);
    if (servers.count && !k->copies) {
        queue_sweep_again(&k->queue);
        k->probed_ns = keeper_now(k) + k->options.failover_ns / 8;
    }
    k->copies = servers.count ? servers.copies : 0;
    for (uint32_t i = 0; i < k->client.peer_count; i++)
        k->client.peers[i].eligible = false;
    for (uint32_t i = 0; i < servers.count; i++) {
        struct chunk_peer *peer = chunk_peer(&k->client, servers.nodes[i]);
        peer->eligible = true;
        if (keeper_now(k) >= peer->probe_ns)
            probe(k, peer);
    }
}

void placement_end(struct chunk_keeper *k)
{
    for (struct probe *probe = LIST_FIRST(&k->probes), *next; probe; probe = next) {
        next = LIST_NEXT(probe, link);
        chunk_call_cancel(&k->client, &probe->call);
        free(probe);
    }
    LIST_INIT(&k->probes);
    for (uint32_t i = 0; i < k->client.peer_count; i++)
        k->client.peers[i].probe_ns = k->client.peers[i].inventory_ns = 0;
    k->copies = 0;
}

/* --- their space --- */

/* Bytes that jobs have yet to write there. */
static uint64_t promised(const struct chunk_keeper *k, uint32_t node)
{
    uint64_t pages = 0;
    for (const struct job *job = k->jobs; job < k->jobs + JOBS; job++)
        for (uint32_t i = 0; job->state != JOB_FREE && i < job->record.copy_count; i++)
            if (job->record.copies[i].node == node)
                pages += job->pages - job->uploads[i].done;
    return pages * CHUNK_FRAME;
}

/* What waits for migration has its space in the log already. */
static uint64_t kept_for_log(const struct chunk_keeper *k)
{
    uint64_t pages = LOG_BACKLOGS * k->backlog_pages;
    return pages > k->queue.backlog ? (pages - k->queue.backlog) * PAGE_BYTES : 0;
}

static uint64_t usable(const struct chunk_keeper *k, const struct chunk_peer *peer)
{
    uint64_t taken = promised(k, peer->node);
    if (!peer->eligible || !peer->answers)
        return 0;
    if (k->options.owner->is_member(k->options.ctx, peer->node))
        taken += kept_for_log(k);
    return peer->available > taken ? peer->available - taken : 0;
}

static uint64_t weight_of(const struct chunk_keeper *k, const struct chunk_peer *peer,
                          uint64_t bytes, const struct chunk_record *record)
{
    for (uint32_t i = 0; i < record->copy_count && !MUTANT(chunk_same_node); i++)
        if (record->copies[i].node == peer->node) /* K2 */
            return 0;
    uint64_t room = usable(k, peer);
    return room >= bytes && keeper_now(k) >= peer->avoid_ns ? room / PAGE_BYTES + 1 : 0;
}

/* At random, weighted by free space, so that disks of different sizes fill together. */
bool placement_choose(struct chunk_keeper *k, uint64_t bytes, struct chunk_record *record)
{
    struct env *env = k->options.env;
    INVARIANT(k->copies > 0 && record->copy_count == 0);
    while (record->copy_count < k->copies) {
        uint64_t sum = 0;
        uint32_t chosen = 0;
        for (uint32_t i = 0; i < k->client.peer_count; i++) {
            uint64_t weight = weight_of(k, &k->client.peers[i], bytes, record);
            sum += weight;
            if (weight && env->ops->random(env) % sum < weight)
                chosen = k->client.peers[i].node;
        }
        if (!sum)
            return false;
        record->copies[record->copy_count++] = (struct chunk_copy){.node = chosen};
    }
    return true;
}

static int descending(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x > y ? -1 : x < y;
}

/* A disk holds one copy of a byte, so what the largest ones have beyond that is of no use. */
static uint64_t placeable(uint64_t *sizes, uint32_t count, uint32_t copies)
{
    uint64_t sum = 0, least = UINT64_MAX;
    if (count < copies)
        return 0;
    qsort(sizes, count, sizeof *sizes, descending);
    for (uint32_t i = 0; i < count; i++)
        sum += sizes[i];
    for (uint32_t i = 0; i < copies; i++) {
        if (sum / (copies - i) < least)
            least = sum / (copies - i);
        sum -= sizes[i];
    }
    return least / CHUNK_FRAME * PAGE_BYTES;
}

struct env_space placement_space(struct chunk_keeper *k)
{
    uint64_t totals[CHUNK_SERVERS_MAX], rooms[CHUNK_SERVERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        const struct chunk_peer *peer = &k->client.peers[i];
        if (!peer->eligible)
            continue;
        INVARIANT(count < CHUNK_SERVERS_MAX);
        totals[count] = peer->total;
        rooms[count++] = usable(k, peer);
    }
    return (struct env_space){placeable(totals, count, k->copies),
                              placeable(rooms, count, k->copies)};
}
