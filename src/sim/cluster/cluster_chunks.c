/* SPDX-License-Identifier: MIT
 *
 * cluster_chunks.c: see cluster_chunks.h.
 */
#include "sim/cluster/cluster_chunks.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/chunk/copy_file.h"
#include "core/chunk/overview.h"
#include "core/chunk/server.h"
#include "core/contract/traits.h"
#include "core/replica/primary_backup/chunks.h"
#include "core/store/snapshots.h"
#include "core/store/versions.h"
#include "sim/cluster/append_watch.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_appenders.h"
#include "sim/cluster/cluster_cold.h"
#include "sim/cluster/cluster_contract.h"
#include "sim/cluster/cluster_data_nodes.h"
#include "sim/cluster/cluster_editor.h"
#include "sim/scenario/contract.h"

#define MS      UINT64_C(1000000)
#define LOOK_NS (200 * MS)
#define DISK    "/"

struct cluster_chunks {
    struct chunk_site site;
    uint32_t copies, least;
    uint64_t from_ns; /* new chunks are made from then on */
    uint32_t harms;   /* losses since every chunk was seen whole */
    struct data_nodes *nodes;
    struct cluster_cold cold;
    struct chunk_site sites[SCENARIO_NODES_MAX];
    struct chunk_server *servers[SCENARIO_NODES_MAX];
    struct editor *editor;
    struct appenders *appenders;
    struct append_watch watch;
    struct arena arena;
};

static uint32_t index_of(const struct cluster_node *node)
{
    return (uint32_t)(node - node->cluster->nodes);
}

const char *cluster_chunks_refuses(const struct scenario *s)
{
    uint64_t copies = scenario_option_number(s, "chunks", 0);
    if (scenario_option_number(s, "appenders", 0) > (copies ? APPENDERS_MOST : 0))
        return "appenders need chunks, and there are at most 64";
    if (!copies)
        return NULL;
    uint64_t data_nodes = scenario_option_number(s, "data-nodes", 0);
    uint64_t racks = scenario_option_number(s, "racks", 0);
    if (data_nodes > CHUNK_SERVERS_MAX - s->nodes || racks > s->nodes + data_nodes)
        return "there are at most 256 nodes and data-nodes, and no more racks than those";
    if (copies > (racks ? racks : s->nodes + data_nodes) || copies > CHUNK_COPIES_MAX)
        return "each copy of a chunk needs a node, or a rack: chunks is at most their number, and "
               "16";
    uint64_t least = scenario_option_number(s, "chunks-least", copies);
    if (!least || least > copies)
        return "chunks-least is from 1 to chunks";
    if (cluster_cold_refuses(s, racks ? racks : s->nodes + data_nodes))
        return "cold-data needs chunks from 2 to 5, and a failure domain for each of at most 16 "
               "fragments";
    struct contract contract = cluster_contract(s, s->nodes);
    if (contract.data != DATA_CHUNKS || contract_traits(&contract)->optimistic ||
        contract.read != READ_PRIMARY || contract.server != SERVER_STATEFUL ||
        contract.durable != DURABLE_ANSWERED || scenario_option_number(s, "sole", 0))
        return "chunks need a contract with data = chunks, or none of the options copies, votes, "
               "read, stateless, synced and sole";
    return NULL;
}

/* --- nodes --- */

static void list_servers(void *ctx, struct chunk_servers *out)
{
    const struct cluster *cluster = ctx;
    if (sim_now(cluster_run(cluster)->sim) < cluster->chunks->from_ns)
        return;
    out->copies = cluster->chunks->copies;
    out->least = cluster->chunks->least;
    out->replace_ns = 3000 * MS;
    out->cold = cluster_cold_policy(&cluster->chunks->cold, sim_now(cluster_run(cluster)->sim));
    data_nodes_list(cluster->chunks->nodes, out);
}

void cluster_chunks_new(struct cluster *cluster)
{
    const struct scenario *s = cluster_run(cluster)->scenario;
    if (cluster->contract.data != DATA_CHUNKS)
        return;
    struct cluster_chunks *chunks = cluster->chunks = zalloc(sizeof *chunks);
    uint64_t copies = scenario_option_number(s, "chunks", 0);
    chunks->copies = copies ? (uint32_t)copies : cluster->node_count;
    chunks->least = (uint32_t)scenario_option_number(s, "chunks-least", chunks->copies);
    chunks->from_ns = scenario_option_number(s, "chunks-after-ms", 0) * MS;
    chunks->site = (struct chunk_site){.servers = list_servers,
                                       .ctx = cluster,
                                       .limits = {.chunk_pages = SIM_CHUNK_PAGES,
                                                  .append_pages = 12,
                                                  .backlog_bytes = 96u << 10,
                                                  .rest_ns = 150 * MS,
                                                  .small_pages = SIM_CHUNK_PAGES / 2,
                                                  .inventory_ns = 3000 * MS,
                                                  .scrub_ns = 6000 * MS,
                                                  .scrub_slices = 3,
                                                  .direct_bytes = 2 * PAGE_BYTES}};
    chunks->watch.least = chunks->least;
    arena_init(&chunks->arena);
    chunks->nodes = data_nodes_new(cluster);
    cluster_cold_init(&chunks->cold, s);
}

const struct chunk_site *cluster_chunks_start(struct cluster_node *node, struct net *net)
{
    struct cluster_chunks *chunks = node->cluster->chunks;
    if (!chunks)
        return NULL;
    INVARIANT(!chunks->servers[index_of(node)]);
    chunks->servers[index_of(node)] = chunk_server_new(node->base.env, net, DISK);
    struct chunk_site *site = &chunks->sites[index_of(node)];
    *site = chunks->site;
    site->buckets =
        sim_buckets_init(&chunks->cold.views[index_of(node)], &chunks->cold.s3, node->base.env);
    return site;
}

void cluster_chunks_bury(struct cluster_node *node)
{
    struct cluster_chunks *chunks = node->cluster->chunks;
    if (!chunks)
        return;
    chunk_server_free(chunks->servers[index_of(node)]);
    chunks->servers[index_of(node)] = NULL;
}

void cluster_chunks_watch(struct cluster *cluster, uint32_t to, const struct message *message)
{
    struct cluster_chunks *chunks = cluster->chunks;
    if (!chunks)
        return;
    arena_reset(&chunks->arena);
    const char *fault = append_watch_see(&chunks->watch, to, message, &chunks->arena);
    if (fault)
        run_broken(cluster_run(cluster), "chunks", "%s", fault);
}

bool cluster_chunks_deliver(struct cluster_node *node, uint32_t from, const struct message *message)
{
    cluster_chunks_watch(node->cluster, node->number, message);
    if (!chunk_server_takes(message))
        return false;
    cluster_trace(node->cluster, node->number, from, message);
    chunk_server_deliver(node->cluster->chunks->servers[index_of(node)], from, message);
    return true;
}

/* --- the copies --- */

struct looking {
    struct cluster *cluster;
    struct store *store;
    uint32_t node;
    uint64_t chunks, copies, bytes;
    const char *why;
};

static const char *copy_fault(const struct cluster *cluster, const struct chunk_record *record,
                              uint32_t i)
{
    const struct data_nodes *nodes = cluster->chunks->nodes;
    const struct chunk_copy *copy = &record->copies[i];
    struct copy_files files = {.disk = DISK};
    char path[COPY_PATH_MAX];
    size_t len = (size_t)chunk_copy_pages(record) * CHUNK_FRAME;
    if (copy->pending || copy->damaged)
        return "a copy stays pending, or marked as damaged";
    for (uint32_t j = 0; j < i; j++)
        if (data_nodes_domain(nodes, record->copies[j].node) ==
            data_nodes_domain(nodes, copy->node))
            return "two copies are in one failure domain";
    memcpy(files.volume, cluster->identity.uuid, sizeof files.volume);
    copy_path(&files, (struct chunk_name){record->id, copy->id}, path);
    uint8_t *frames = allocated(malloc(len));
    bool right =
        sim_disk_peek(data_nodes_disk(nodes, copy->node), path, COPY_HEADER, frames, len) == len &&
        chunk_frames_verify(
            &(struct chunk_place){files.volume, record->id, chunk_copy_base(record, i)},
            (struct bytes){frames, len});
    free(frames);
    return right ? NULL : "a copy is missing or damaged";
}

static bool verify(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct looking *l = ctx;
    struct chunk_record record;
    if (chunk_record_decode(key->sub, version->value, &record) != OK ||
        (record.encoding == CHUNK_REPLICATED && record.copy_count != l->cluster->chunks->copies))
        l->why = "a record has the wrong number of copies";
    else
        l->why = cluster_cold_fault(&l->cluster->chunks->cold, l->cluster->identity.uuid, &record);
    for (uint32_t i = 0; !l->why && record.length && i < record.copy_count; i++)
        l->why = copy_fault(l->cluster, &record, i);
    l->chunks++;
    l->copies += l->why ? 0 : record.copy_count;
    l->bytes += l->why ? 0 : record.length;
    return !l->why;
}

static struct looking verify_all(struct cluster *cluster, struct store *store)
{
    struct looking l = {.cluster = cluster, .store = store};
    if (store_scan(store, OBJECT_SESSION, CHUNK_RECORD_INO, 0, UINT64_MAX, STAMP_MAX, verify, &l))
        l.why = "the records cannot be read";
    return l;
}

/* By the records of every replica, because any may become the primary. */
static bool all_are_whole(struct cluster *cluster)
{
    const struct cluster_node *primary = cluster_primary(cluster);
    struct chunk_status status;
    if (!primary)
        return false;
    chunk_keeper_status(chunks_keeper(primary->base.manager), &status);
    for (const struct cluster_node *node = cluster->nodes;
         node < cluster->nodes + cluster->node_count; node++)
        if (status.jobs || !node->base.up || verify_all(cluster, node->base.store).why)
            return false;
    return true;
}

bool cluster_chunks_may_lose(struct cluster *cluster)
{
    struct cluster_chunks *chunks = cluster->chunks;
    if (chunks && chunks->harms && all_are_whole(cluster))
        chunks->harms = 0;
    return !chunks || chunks->harms + 1 < chunks->least;
}

bool cluster_chunks_harm(struct cluster *cluster)
{
    bool may = cluster_chunks_may_lose(cluster);
    cluster->chunks->harms += may;
    return may;
}

/* A damaged store costs the whole disk here, whatever the scenario allows. */
void cluster_chunks_lost(struct cluster_node *node)
{
    struct cluster_chunks *chunks = node->cluster->chunks;
    if (chunks && ++chunks->harms >= chunks->least)
        run_ends(cluster_run(node->cluster), "every copy of a chunk may be lost");
}

/* --- at rest --- */

static bool found(void *ctx, const struct object_key *key, const struct object_version *version)
{
    (void)version;
    *(struct object_key *)ctx = *key;
    return false;
}

/* By its pages: a truncation gives a block a new stamp, but leaves it only pages that it had. */
static bool snapshot_holds(struct store *store, const struct object_key *key)
{
    struct stamp written;
    return store_pages_written(store, key, &written) == OK &&
           snapshots_need(store, key->kind, written, STAMP_MAX);
}

/* K11 of keeper.h */
static bool may_stay(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct looking *l = ctx;
    (void)version;
    if (key->kind == OBJECT_BLOCK && !snapshot_holds(l->store, key))
        l->why = "data stays in the log";
    return key->kind == OBJECT_BLOCK && !l->why;
}

static bool is_listed(void *ctx, const char *path, uint64_t size)
{
    struct looking *l = ctx;
    struct chunk_name name;
    struct chunk_record record;
    (void)size;
    const char *slash = strrchr(path, '/');
    if (!slash || !copy_name_parse(slash + 1, &name))
        return true;
    if (chunk_record_get(l->store, name.chunk, &record) == OK)
        for (uint32_t i = 0; i < record.copy_count; i++)
            if (record.copies[i].node == l->node && record.copies[i].id == name.copy)
                return true;
    l->why = "a disk keeps a copy that no record lists";
    return false;
}

static const char *miscount(const struct cluster_node *primary, const struct looking *l)
{
    struct chunk_overview overview;
    uint64_t copies = 0;
    if (!chunk_keeper_overview(chunks_keeper(primary->base.manager), &overview) ||
        !overview.current || overview.counts.missing || overview.clones)
        return "the primary still counts missing copies";
    for (uint32_t i = 0; i < overview.disk_count; i++)
        copies += overview.disks[i].counted.copies;
    return copies != l->copies || overview.counts.bytes != l->bytes
               ? "the primary's counts are not those of the records"
               : NULL;
}

static const char *unrest(struct cluster *cluster)
{
    const struct cluster_node *primary = cluster_primary(cluster);
    bool retains = scenario_option_number(cluster_run(cluster)->scenario, "look-back-ms", 0) ||
                   cluster->options.versions.keep_ns;
    struct store_walk walk = {.from = {.kind = OBJECT_BLOCK}, .at = STAMP_MAX, .most = UINT32_MAX};
    struct object_key dead = {0};
    struct chunk_status status;
    if (!primary)
        return "no node serves";
    struct looking l = verify_all(cluster, primary->base.store);
    const struct data_nodes *nodes = cluster->chunks->nodes;
    chunk_keeper_status(chunks_keeper(primary->base.manager), &status);
    struct looking log = {.store = l.store};
    if (store_walk(l.store, &walk, may_stay, &log) != OK || log.why || status.files || status.jobs)
        return "data stays in the log";
    store_scan(l.store, OBJECT_SESSION, CHUNK_TOMBSTONE_INO, 0, UINT64_MAX, STAMP_MAX, found,
               &dead);
    if (dead.kind && !retains)
        return "a dead chunk is not collected";
    if (!l.why)
        l.why = miscount(primary, &l);
    for (uint32_t i = 0; i < data_nodes_total(nodes) && !l.why; i++) {
        l.node = data_nodes_number(nodes, i);
        sim_disk_list(data_nodes_disk(nodes, l.node), is_listed, &l);
    }
    return l.why ? l.why
                 : cluster_cold_stray(&cluster->chunks->cold, cluster->identity.uuid, l.store);
}

static bool never(struct cluster *cluster)
{
    (void)cluster;
    return false;
}

bool cluster_chunks_inspect(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    /* A lent chunk stays for 12 F by design, and the next pass may take another (collect.c). */
    const uint64_t lent_ns = 14 * cluster->contract.failover_ns, heal_ns = run->scenario->heal_ns;
    uint64_t end = sim_now(run->sim) + (heal_ns > lent_ns ? heal_ns : lent_ns);
    const char *why;
    if (!cluster->chunks)
        return true;
    cluster->chunks->from_ns = 0;
    data_nodes_heal(cluster->chunks->nodes);
    cluster_cold_heal(&cluster->chunks->cold);
    while ((why = unrest(cluster)) && !run->result->broken && sim_now(run->sim) < end)
        cluster_wait(cluster, never, LOOK_NS);
    if (why) {
        run_broken(run, "chunks", "after all faults %s", why);
        return false;
    }
    const struct cluster_node *primary = cluster_primary(cluster);
    struct chunk_status status;
    chunk_keeper_status(chunks_keeper(primary->base.manager), &status);
    run_say(run, "chunks",
            "%" PRIu64 " are as their records say; this primary has repaired %" PRIu64
            " copies and moved %" PRIu64,
            verify_all(cluster, primary->base.store).chunks, status.repaired, status.moved);
    if (cluster->chunks->editor)
        editor_inspect(cluster->chunks->editor);
    appenders_inspect(cluster->chunks->appenders);
    /* The replicas are compared next, so no compaction may begin, and the collector has to end. */
    cluster->chunks->from_ns = UINT64_MAX;
    cluster_wait(cluster, never, 2 * cluster->contract.failover_ns);
    return !run->result->broken;
}

/* --- the editor's file would be a stranger in a tree --- */

void cluster_chunks_begin(struct cluster *cluster)
{
    if (cluster->chunks)
        data_nodes_begin_faults(cluster->chunks->nodes);
    if (cluster->chunks && cluster_run(cluster)->scenario->workload != WORKLOAD_TREE &&
        cluster->contract.share == SHARE_UNIX) {
        cluster->chunks->editor = editor_new(cluster);
        cluster->chunks->appenders = appenders_new(cluster);
    }
}

void cluster_chunks_end(struct cluster *cluster)
{
    if (cluster->chunks && cluster->chunks->editor)
        editor_free(cluster->chunks->editor);
    if (cluster->chunks)
        appenders_free(cluster->chunks->appenders);
}

void cluster_chunks_free(struct cluster *cluster)
{
    if (cluster->chunks) {
        data_nodes_free(cluster->chunks->nodes);
        append_watch_free(&cluster->chunks->watch);
        arena_free(&cluster->chunks->arena);
        sim_s3_free(&cluster->chunks->cold.s3);
    }
    free(cluster->chunks);
    cluster->chunks = NULL;
}
