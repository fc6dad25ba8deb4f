/* SPDX-License-Identifier: MIT
 *
 * placement.c: the state of the disks, which of them gets a new copy, and how much they can take.
 */
#include <stdlib.h>

#include "core/chunk/private.h"

#define LOG_BACKLOGS 4u  /* a member keeps room for so many backlogs: its log has to take them */
#define AVOID_FOR    2u  /* failover times */
#define SMALL_SHARE  16u /* of the most free space: a disk with less is lent last */
#define RACK_BIT     (UINT64_C(1) << 63) /* no node's number has it */

struct probe {
    struct chunk_call call;
    struct chunk_keeper *keeper;
    LIST_ENTRY(probe) link;
};

/* --- the disks --- */

static void probed(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct probe *probe = OWNER(call, struct probe, call);
    struct chunk_keeper *k = probe->keeper;
    struct chunk_peer *peer = keeper_callee(k, call);
    INVARIANT(peer->probed);
    peer->probed = false;
    peer->works = err == OK && answer->total;
    if (peer->works && peer->away_ns)
        peer->inventory_ns = 0;
    if (peer->works)
        peer->away_ns = 0;
    else if (!peer->away_ns)
        peer->away_ns = keeper_now(k);
    for (uint32_t i = 0; answer && i < answer->disk_count; i++) {
        struct chunk_peer *other = chunk_peer(&k->client, call->node, answer->disks[i]);
        if (other->state == CHUNK_DISK_UNKNOWN)
            other->state = CHUNK_DISK_IN_USE; /* it was added again: a probe will tell */
    }
    LIST_REMOVE(probe, link);
    free(probe);
}

static void probe(struct chunk_keeper *k, struct chunk_peer *peer)
{
    struct probe *probe = zalloc(sizeof *probe);
    peer->probed = true;
    peer->probe_ns = keeper_now(k) + k->options.failover_ns;
    probe->keeper = k;
    probe->call = (struct chunk_call){
        .node = peer->node, .timeout_ns = k->options.failover_ns, .done = probed};
    LIST_INSERT_HEAD(&k->probes, probe, link);
    chunk_call(&k->client, &probe->call,
               &(struct chunk_packet){.op = CHUNK_SPACE, .disk = peer->disk});
}

/* Nobody waits for a disk that shall be emptied anyway. */
static enum disk_reach reach_of(const struct chunk_keeper *k, const struct chunk_peer *peer)
{
    if (peer->works)
        return DISK_UP;
    bool overdue = k->replace_ns && keeper_now(k) - peer->away_ns >= k->replace_ns;
    return peer->away_ns && (overdue || !peer->eligible) ? DISK_LOST : DISK_AWAY;
}

/* `at`: the node's place among the servers, or their count. True: the disk's state has changed. */
static bool follow_disk(struct chunk_keeper *k, struct chunk_peer *peer,
                        const struct chunk_servers *servers, uint32_t at)
{
    const struct chunk_peer was = *peer;
    bool listed = at < servers->count && peer->state != CHUNK_DISK_UNKNOWN;
    bool racked = listed && servers->racks[at] && !MUTANT(chunk_same_rack);
    peer->eligible = listed && peer->state == CHUNK_DISK_IN_USE;
    peer->domain = racked ? servers->racks[at] | RACK_BIT : peer->node;
    peer->reach = reach_of(k, peer);
    bool matters = listed || peer->counted.copies || peer->counting.copies;
    if (matters && !peer->probed && keeper_now(k) >= peer->probe_ns)
        probe(k, peer);
    if (peer->reach == DISK_LOST && was.reach != DISK_LOST && peer->counted.copies)
        keeper_say(k, "%s of node %u is lost: its chunk replicas are being replaced",
                   peer->disk ? "a disk" : "the home", peer->node);
    bool changed =
        peer->eligible != was.eligible || peer->domain != was.domain || peer->reach != was.reach;
    peer->changed |= changed;
    if (changed && peer->eligible && peer->reach == DISK_UP)
        k->repair.balancer.idle = 0;
    return changed;
}

static void follow_hold(struct chunk_keeper *k, bool holds)
{
    for (uint32_t i = 0; k->holds && !holds && i < k->client.peer_count; i++)
        k->client.peers[i].inventory_ns = 0;
    if (k->holds && !holds)
        cold_list_again(k->cold);
    k->holds = holds && !MUTANT(chunk_held_collects);
}

void placement_tick(struct chunk_keeper *k)
{
    struct chunk_servers servers = {0};
    k->options.site.servers(k->options.site.ctx, &servers);
    INVARIANT(servers.count <= CHUNK_SERVERS_MAX && servers.copies <= CHUNK_COPIES_MAX);
    if (servers.count && !k->copies) {
        queue_sweep_again(&k->queue);
        k->probed_ns = keeper_now(k) + k->options.failover_ns / 8;
    }
    INVARIANT(!servers.count || (servers.least > 0 && servers.least <= servers.copies));
    uint32_t copies = servers.count ? servers.copies : 0;
    bool changed = copies != k->copies;
    k->repair.census.all_due |= changed;
    k->copies = copies;
    k->least = servers.least;
    k->replace_ns = servers.replace_ns;
    k->replica_away = servers.replica_away;
    follow_hold(k, servers.holds);
    returning_follow(k, servers.returns);
    origin_follow(k, servers.origin_keeps, servers.gateway);
    cold_set_policy(k->cold, &servers.cold);
    for (uint32_t i = 0; i < servers.count; i++) {
        INVARIANT(i == 0 || servers.nodes[i - 1] < servers.nodes[i]);
        chunk_peer(&k->client, servers.nodes[i], 0);
    }
    for (uint32_t i = 0, at = 0; i < k->client.peer_count; i++) {
        struct chunk_peer *peer = &k->client.peers[i];
        while (at < servers.count && servers.nodes[at] < peer->node)
            at++;
        bool listed = at < servers.count && servers.nodes[at] == peer->node;
        changed |= follow_disk(k, peer, &servers, listed ? at : servers.count);
    }
    if (changed)
        census_again(k, true);
}

void placement_end(struct chunk_keeper *k)
{
    for (struct probe *probe = LIST_FIRST(&k->probes), *next; probe; probe = next) {
        next = LIST_NEXT(probe, link);
        chunk_call_cancel(&k->client, &probe->call);
        free(probe);
    }
    LIST_INIT(&k->probes);
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        struct chunk_peer *peer = &k->client.peers[i];
        peer->probe_ns = peer->inventory_ns = peer->away_ns = 0;
        peer->probed = peer->works = false;
        peer->reach = DISK_AWAY;
    }
    k->copies = 0;
}

bool placement_is_behind(const struct chunk_keeper *k)
{
    for (uint32_t i = 0; i < k->client.peer_count; i++)
        if (k->client.peers[i].condition.ahead && k->client.peers[i].works)
            return true;
    return false;
}

void placement_avoid(struct chunk_keeper *k, const struct chunk_call *call)
{
    keeper_callee(k, call)->avoid_ns = keeper_now(k) + AVOID_FOR * k->options.failover_ns;
}

/* --- their space --- */

/* Bytes that jobs and clones have yet to write there. */
static uint64_t promised(const struct chunk_keeper *k, const struct chunk_peer *peer)
{
    uint64_t pages = 0;
    for (const struct job *job = k->jobs; job < k->jobs + JOBS; job++)
        for (uint32_t i = 0; job->state != JOB_FREE && i < job->record.copy_count; i++)
            if (job->record.copies[i].node == peer->node &&
                job->record.copies[i].disk == peer->disk)
                pages += job->pages - job->uploads[i].done;
    return pages * CHUNK_FRAME + peer->incoming;
}

/* What waits for migration has its space in the log already. */
static uint64_t kept_for_log(const struct chunk_keeper *k)
{
    uint64_t pages = LOG_BACKLOGS * k->backlog_pages;
    return pages > k->queue.backlog ? (pages - k->queue.backlog) * PAGE_BYTES : 0;
}

static uint64_t usable(const struct chunk_keeper *k, const struct chunk_peer *peer)
{
    if (!peer->eligible || !peer->answers || !peer->works || peer->state != CHUNK_DISK_IN_USE ||
        peer->condition.read_only)
        return 0;
    uint64_t taken = promised(k, peer);
    if (peer->disk == 0 && k->options.owner->is_member(k->options.ctx, peer->node))
        taken += kept_for_log(k);
    return peer->available > taken ? peer->available - taken : 0;
}

/* --- how many copies a new chunk gets: K2 --- */

/* The failure domains with eligible disks. */
struct survey {
    uint32_t count;
    struct domain {
        uint64_t id, total, room;
        bool takes; /* a disk would take a copy */
        bool fails; /* a disk would not, and lack of space is not the reason */
    } domains[CHUNK_SERVERS_MAX];
};

static struct domain *domain_of(struct survey *survey, uint64_t id)
{
    for (uint32_t i = survey->count; i-- > 0;)
        if (survey->domains[i].id == id)
            return &survey->domains[i];
    INVARIANT(survey->count < CHUNK_SERVERS_MAX);
    survey->domains[survey->count] = (struct domain){.id = id};
    return &survey->domains[survey->count++];
}

static void survey_domains(const struct chunk_keeper *k, uint64_t bytes, struct survey *out)
{
    INVARIANT(bytes > 0);
    out->count = 0;
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        const struct chunk_peer *peer = &k->client.peers[i];
        if (!peer->eligible)
            continue;
        struct domain *domain = domain_of(out, peer->domain);
        uint64_t room = usable(k, peer);
        bool full = room < bytes && peer->works && peer->answers && !peer->condition.read_only;
        bool takes = room >= bytes && keeper_now(k) >= peer->avoid_ns;
        domain->total += peer->reach == DISK_LOST ? 0 : peer->total;
        domain->room += room;
        domain->takes |= takes;
        domain->fails |= !takes && !full;
    }
}

/* A full domain answers: nothing would ever complete the chunks that went without it. */
static bool domain_answers(const struct domain *domain)
{
    return domain->takes || !domain->fails;
}

static uint32_t copies_for(const struct chunk_keeper *k, const struct survey *survey)
{
    uint32_t answering = 0, taking = 0;
    for (uint32_t i = 0; i < survey->count; i++) {
        answering += domain_answers(&survey->domains[i]);
        taking += survey->domains[i].takes;
    }
    if (answering >= k->copies || keeper_now(k) < k->probed_ns)
        return k->copies;
    return taking > k->least ? taking : k->least;
}

static uint32_t copies_now(const struct chunk_keeper *k, uint64_t bytes)
{
    struct survey survey;
    survey_domains(k, bytes, &survey);
    return copies_for(k, &survey);
}

static uint64_t lent_bytes(const struct chunk_keeper *k)
{
    return (uint64_t)k->options.site.limits.chunk_pages * CHUNK_FRAME;
}

uint32_t placement_lent_copies(const struct chunk_keeper *k)
{
    return copies_now(k, lent_bytes(k));
}

bool placement_awaits(struct chunk_keeper *k, const struct chunk_record *record)
{
    uint64_t taken[CHUNK_COPIES_MAX];
    for (uint32_t i = 0; i < record->copy_count; i++)
        taken[i] = keeper_disk(k, &record->copies[i])->domain;
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        const struct chunk_peer *peer = &k->client.peers[i];
        bool might = peer->eligible && peer->reach == DISK_AWAY;
        for (uint32_t j = 0; might && j < record->copy_count; j++)
            might = taken[j] != peer->domain;
        if (might)
            return true;
    }
    return false;
}

/* --- choosing disks --- */

struct domains {
    uint32_t count;
    uint64_t taken[CHUNK_COPIES_MAX];
};

static uint64_t weight_of(const struct chunk_keeper *k, const struct chunk_peer *peer,
                          const struct chunk_wish *wish, const struct domains *domains)
{
    for (uint32_t i = 0; i < domains->count && !MUTANT(chunk_same_node); i++)
        if (domains->taken[i] == peer->domain) /* K2 */
            return 0;
    if (peer->pulls > wish->pulls_most || keeper_now(k) < peer->avoid_ns)
        return 0;
    uint64_t room = usable(k, peer);
    return room && room >= wish->bytes ? room / PAGE_BYTES + 1 : 0;
}

static uint64_t load_of(const struct chunk_peer *peer, const struct chunk_wish *wish, bool is_small)
{
    bool is_stranger = wish->beside && peer->last_lent != wish->beside;
    if (!wish->lent)
        return 0;
    return (uint64_t)(peer->node == wish->shunned) << 34 | (uint64_t)is_small << 33 |
           (uint64_t)peer->unwritten << 1 | is_stranger;
}

/* By loans alone, a small home would fill as fast as the large data disk beside it. */
static uint64_t ample_weight(const struct chunk_keeper *k, const struct chunk_wish *wish,
                             const struct domains *domains)
{
    uint64_t most = 0;
    for (uint32_t i = 0; wish->lent && i < k->client.peer_count; i++) {
        uint64_t weight = weight_of(k, &k->client.peers[i], wish, domains);
        most = weight > most ? weight : most;
    }
    return most / SMALL_SHARE;
}

/* The weights make disks of different sizes fill together. */
struct chunk_peer *placement_find(struct chunk_keeper *k, const struct chunk_wish *wish)
{
    struct env *env = k->options.env;
    struct domains domains = {0};
    struct chunk_peer *chosen = NULL;
    uint64_t sum = 0;
    INVARIANT(wish->apart >> wish->record->copy_count == 0);
    for (uint32_t i = 0; i < wish->record->copy_count; i++)
        if (wish->apart >> i & 1)
            domains.taken[domains.count++] = keeper_disk(k, &wish->record->copies[i])->domain;
    uint64_t ample = ample_weight(k, wish, &domains), least = UINT64_MAX;
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        struct chunk_peer *peer = &k->client.peers[i];
        uint64_t weight = weight_of(k, peer, wish, &domains);
        uint64_t load = load_of(peer, wish, weight < ample);
        if (!weight || load > least)
            continue;
        sum = load < least ? weight : sum + weight;
        least = load;
        if (wish->emptiest ? !chosen || disk_fullness(peer, 0) < disk_fullness(chosen, 0)
                           : env->ops->random(env) % sum < weight)
            chosen = peer;
    }
    return chosen;
}

static bool add_copy(struct chunk_keeper *k, struct chunk_wish wish, struct chunk_record *record)
{
    wish.record = record;
    wish.apart = (1u << record->copy_count) - 1;
    wish.pulls_most = UINT32_MAX;
    INVARIANT(record->copy_count < CHUNK_COPIES_MAX);
    const struct chunk_peer *peer = placement_find(k, &wish);
    if (peer)
        record->copies[record->copy_count++] =
            (struct chunk_copy){.node = peer->node, .disk = peer->disk};
    return peer != NULL;
}

bool placement_add(struct chunk_keeper *k, uint64_t bytes, struct chunk_record *record)
{
    return add_copy(k, (struct chunk_wish){.bytes = bytes}, record);
}

/* Disks that are being written together stay together, as a copyset. A chain is as slow as its
 * busiest link, so chains that overlap in part leave links idle. */
static bool place(struct chunk_keeper *k, struct chunk_wish wish, struct chunk_record *record)
{
    uint32_t copies = copies_now(k, wish.bytes);
    INVARIANT(k->copies > 0 && record->copy_count == 0);
    INVARIANT(copies >= k->least && copies <= k->copies); /* K2 */
    while (record->copy_count < copies) {
        if (!add_copy(k, wish, record))
            return false;
        const struct chunk_peer *first = keeper_disk(k, &record->copies[0]);
        wish.beside = wish.lent && first->loans ? first->last_lent : 0;
    }
    if (copies < k->copies && !k->degraded)
        keeper_say(k,
                   "fewer than %u nodes (or racks) answer: new chunks get %u of their replicas "
                   "now, and the others later",
                   k->copies, copies);
    k->degraded = copies < k->copies;
    return true;
}

bool placement_lend(struct chunk_keeper *k, uint32_t shunned, struct chunk_record *record)
{
    return place(k, (struct chunk_wish){.bytes = lent_bytes(k), .lent = true, .shunned = shunned},
                 record);
}

bool placement_choose(struct chunk_keeper *k, uint64_t bytes, struct chunk_record *record)
{
    return place(k, (struct chunk_wish){.bytes = bytes}, record);
}

/* --- what the volume can still store --- */

static int descending(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x > y ? -1 : x < y;
}

/* A domain holds one copy of a byte, so what the largest ones have beyond that is of no use. */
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
    struct survey survey;
    uint32_t count = 0;
    survey_domains(k, CHUNK_FRAME, &survey);
    uint32_t copies = copies_for(k, &survey);
    for (const struct domain *d = survey.domains; d < survey.domains + survey.count; d++)
        if (copies == k->copies || domain_answers(d)) {
            totals[count] = d->total;
            rooms[count++] = d->room;
        }
    return (struct env_space){placeable(totals, count, copies), placeable(rooms, count, copies)};
}
