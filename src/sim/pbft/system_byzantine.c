/* SPDX-License-Identifier: MIT
 *
 * system_byzantine.c: the system "byzantine" as a run sees it: its options, its faults, what is
 * looked at in the end. See bft.h.
 *
 * Options  liars        so many of the replicas lie, at most f
 *          lies         in which ways: the sum of the numbers in core/replica/pbft/liar.h; 255
 *          owner        1: the owner rotates its key and reads pinned states (bft_owner.c)
 *          write-back   1: cache = write-back, where the scenario has no contract
 *          messages     1: each message to a replica is in the transcript
 *          failover-ms  of the contract; 1000 where the scenario has none
 *          pad, segment-bytes, overlay-bytes, replay-bytes, unsynced-ms   as of the system volume
 *          bulk-files, bulk-depth, bulk-blocks   see sim/acts/bulk.h
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/chance.h"
#include "sim/acts/bulk.h"
#include "sim/acts/look.h"
#include "sim/pbft/bft.h"
#include "sim/scenario/contract.h"
#include "sim/signer.h"

#define MS          UINT64_C(1000000)
#define SEGMENT_MIN 262144u
#define ORPHANS_NS  UINT64_C(90000000000) /* by then they are gone */

static struct bft *of(struct system *system)
{
    return (struct bft *)(void *)system;
}

static uint64_t option(const struct scenario *s, const char *key, uint64_t otherwise)
{
    return scenario_option_number(s, key, otherwise);
}

static const char *refuses(const struct scenario *s)
{
    static const char *const keys[] = {
        "liars",         "lies",         "failover-ms", "pad",        "segment-bytes",
        "overlay-bytes", "replay-bytes", "unsynced-ms", "owner",      "messages",
        "write-back",    "bulk-files",   "bulk-depth",  "bulk-blocks"};
    for (uint32_t i = 0; i < s->option_count; i++) {
        size_t k = 0;
        while (k < sizeof keys / sizeof *keys && strcmp(keys[k], s->options[i].key) != 0)
            k++;
        if (k == sizeof keys / sizeof *keys || option(s, keys[k], 0) != option(s, keys[k], 1))
            return "its options are numbers: liars, lies, failover-ms, pad, segment-bytes, "
                   "overlay-bytes, replay-bytes, unsynced-ms, owner, messages, write-back, "
                   "bulk-files, bulk-depth, bulk-blocks";
    }
    if (s->nodes % 3 != 1 || s->nodes < 4 || s->nodes > GROUP_MAX)
        return "it has 3f + 1 nodes: nodes = 4, 7, 10, 13 or 16";
    if (option(s, "liars", 0) > (s->nodes - 1) / 3)
        return "fewer than a third of the nodes may lie: liars";
    if (s->acts > 1 || s->workload == WORKLOAD_BANK)
        return "it has no transactions: acts = 1";
    if (s->nodes + s->clients + (option(s, "owner", 0) ? 2 : 0) > 62)
        return "nodes and clients together are at most 62";
    if (s->inspect & (INSPECT_SCRUB | INSPECT_REBUILD))
        return "of check, leave out scrub and rebuild";
    return NULL;
}

static void knobs(struct scenario *s, struct chance *chance)
{
    static const uint64_t pads[] = {0, 0, 100, 1000, 5000, 12000};
    scenario_set_option(s, "pad", pads[chance_below(chance, 6)]);
    scenario_set_option(s, "segment-bytes", (uint64_t)SEGMENT_MIN << chance_below(chance, 4));
    scenario_vary_option(s, chance, "overlay-bytes", 48u << 10);
    scenario_vary_option(s, chance, "replay-bytes", 512u << 10);
    scenario_vary_option(s, chance, "unsynced-ms", 40);
    if (!scenario_has_contract(s))
        scenario_set_option(s, "failover-ms", 500 + 250 * chance_below(chance, 5));
    if (option(s, "liars", 0))
        scenario_set_option(s, "lies", 1 + chance_below(chance, LIES - 1));
}

static void set_limits(struct store_limits *limits, const struct scenario *s)
{
    *limits = store_limits_default();
    limits->segment_bytes = (uint32_t)option(s, "segment-bytes", 4 * SEGMENT_MIN);
    limits->overlay_bytes = option(s, "overlay-bytes", 48u << 10);
    limits->replay_bytes = option(s, "replay-bytes", 512u << 10);
    limits->unsynced_ns = option(s, "unsynced-ms", 40) * MS;
}

/* --- making --- */

static void make_charter(struct bft *bft)
{
    struct run *run = bft_run(bft);
    struct signer *administrator = sim_signer_new(bft->world, 0);
    memcpy(bft->charter.administrator, administrator->key, SIGN_KEY);
    bft->charter.salt = run_random(run);
    bft->charter.created = 1000000;
    bft->charter.count = bft->node_count;
    for (uint32_t i = 0; i < bft->node_count; i++) {
        struct signer *signer = sim_signer_new(bft->world, BFT_FIRST + i);
        bft->charter.members[i].node = BFT_FIRST + i;
        memcpy(bft->charter.members[i].key, signer->key, SIGN_KEY);
        free(signer);
    }
    bft->record_bytes = charter_encode(&bft->charter, bft->record);
    charter_uuid(administrator, bft->record_bytes, bft->identity.uuid);
    bft->identity.salt = bft->charter.salt;
    bft->identity.created = bft->charter.created;
    free(administrator);
}

static uint64_t no_number(void *ctx)
{
    (void)ctx;
    return 0; /* the replicas take one */
}

static void free_all(struct system *system)
{
    struct bft *bft = of(system);
    for (uint32_t i = 0; i < bft->node_count; i++)
        bft_node_free(&bft->nodes[i]);
    for (uint32_t i = 0; i < bft->client_count; i++)
        bft_client_end(&bft->clients[i]);
    bft_owner_end(bft);
    acts_end(&bft->acts);
    bft_homes_end(bft);
    free(bft);
}

static struct contract contract_for(const struct scenario *s)
{
    struct contract c = contract_of(PRESET_BFT);
    if (scenario_has_contract(s))
        return scenario_legal_contract(s);
    c.replicas = s->nodes;
    c.least = c.read_votes = c.write_votes = s->nodes - (s->nodes - 1) / 3;
    c.cache = option(s, "write-back", 0) ? CACHE_WRITE_BACK : CACHE_INVALIDATE;
    c.failover_ns = option(s, "failover-ms", 1000) * MS;
    return c;
}

static enum err perform_bulk(void *ctx, enum bulk_client client, struct request *request)
{
    (void)client;
    return bft_do(ctx, request);
}

static struct system *make(struct run *run)
{
    const struct scenario *s = run->scenario;
    struct bft *bft = zalloc(sizeof *bft);
    bft->system = (struct system){&system_byzantine, run};
    bft->world = run_random(run);
    bft->node_count = s->nodes;
    bft->client_count = s->clients;
    bft->traced = run->watch && option(s, "messages", 0);
    bft->liars = (uint32_t)option(s, "liars", 0);
    bft->lies = (uint32_t)option(s, "lies", LIES - 1);
    bft->contract = contract_for(s);
    bft->options = volume_options(&bft->contract, CLIENT_FILES, NULL);
    acts_begin(&bft->acts, run, option(s, "pad", 0));
    bft->acts.new_ino = no_number;
    bft->acts.no_atime = true;
    bft->acts.renumbers = s->workload == WORKLOAD_TREE;
    make_charter(bft);
    bft_homes_begin(bft);
    for (uint32_t i = 0; i < bft->node_count; i++) {
        set_limits(&bft->nodes[i].base.options.limits, s);
        bft_node_begin(bft, i);
    }
    for (uint32_t i = 0; i < bft->client_count; i++)
        bft_client_begin(bft, &bft->clients[i], i);
    if (!run->result->broken)
        acts_make_files(&bft->acts, bft_do, bft);
    bulk_work(&(struct bulk_host){.run = run, .ctx = bft, .perform = perform_bulk});
    for (uint32_t i = 0; i < bft->node_count; i++)
        bulk_inspect(&bft->nodes[i].base);
    if (option(s, "owner", 0))
        bft_owner_begin(bft);
    return &bft->system;
}

static uint64_t new_inode(struct system *system)
{
    return 2 + of(system)->inos++;
}

/* --- faults --- */

static bool is_whole(const struct bft_node *node)
{
    struct rm_status status;
    if (!node->base.manager || node->base.ending)
        return false;
    rm_status(node->base.manager, &status);
    return status.whole;
}

/* A replica without its disk has forgotten what it said: it counts among the f. */
static void lose_disk(struct bft_node *node)
{
    struct bft *bft = node->bft;
    uint32_t faulty = bft->liars;
    for (uint32_t i = 0; i < bft->node_count; i++) {
        struct bft_node *other = &bft->nodes[i];
        struct rm_status status;
        if (other->lost && is_whole(other)) {
            rm_status(other->base.manager, &status);
            other->lost = status.last.time < bft->newest;
        }
        faulty += other != node && other->lost;
    }
    if (faulty < (bft->node_count - 1) / 3 && !bft_node_lies(node))
        bft_node_lose(node);
}

static void fault(struct system *system, enum fault_kind kind, uint32_t number, bool begins,
                  uint32_t strength)
{
    struct bft_node *node = &of(system)->nodes[number];
    if (kind == FAULT_DISK_LOST) {
        lose_disk(node);
        return;
    }
    if (kind == FAULT_DISK_ERROR) {
        node->base.disk_erred = true;
        sim_io_error_at(node->base.env, 1 + strength % SIM_ERROR_WITHIN);
        return;
    }
    node->base.held = begins;
    if (!begins)
        bft_node_start(node);
    else if (kind == FAULT_RESTART)
        bft_node_end(node);
    else
        bft_node_die(node, kind == FAULT_POWER_CUT, "dies");
}

static struct env *node_env(struct system *system, uint32_t node)
{
    return of(system)->nodes[node].base.env;
}

static struct sim_disk *node_disk(struct system *system, uint32_t node)
{
    return of(system)->nodes[node].base.disk;
}

static void stepped(struct system *system)
{
    struct bft *bft = of(system);
    for (uint32_t i = 0; i < bft->node_count; i++)
        bft_node_stepped(&bft->nodes[i]);
}

/* --- at rest --- */

static const char *unrest(struct bft *bft)
{
    struct rm_status first = {0}, status;
    for (uint32_t i = 0; i < bft->node_count; i++) {
        struct bft_node *node = &bft->nodes[i];
        if (!node->base.manager || node->base.ending)
            return "a node is down";
        rm_status(node->base.manager, &status);
        rm_check(node->base.manager);
        if (!status.whole)
            return "a node copies the volume";
        if (i == 0)
            first = status;
        if (status.waiting)
            return "a request waits";
        if (stamp_compare(status.last, first.last) != 0)
            return "a node is behind";
    }
    bft->newest = first.last.time;
    return NULL;
}

static bool at_rest(struct system *system)
{
    struct bft *bft = of(system);
    bft_owner_stop(bft);
    const char *why = unrest(bft);
    if (why && why != bft->unrest)
        run_say(system->run, "run", "not at rest: %s", why);
    bft->unrest = why;
    return why == NULL;
}

/* --- what is looked at in the end --- */

static bool rest(struct bft *bft)
{
    struct run *run = bft_run(bft);
    uint64_t end = sim_now(run->sim) + run->scenario->heal_ns;
    while (unrest(bft) && sim_now(run->sim) < end && !run->result->broken) {
        sim_step(run->sim);
        stepped(&bft->system);
    }
    const char *why = unrest(bft);
    if (why)
        run_broken(run, "progress", "the replicas do not come to rest: %s", why);
    return !why;
}

static bool last_change(struct bft *bft)
{
    struct request request = {0};
    request_begin(&request);
    request.op.code = FS_SETATTR;
    request.op.cred.checked = true;
    request.op.ino = FS_ROOT_INO;
    request.op.set = FS_SET_MTIME_NOW;
    enum err err = bft_do(bft, &request);
    request_abandon(&request);
    if (err)
        run_broken(bft_run(bft), "progress", "a last change is answered with %s", err_name(err));
    return !err;
}

/* BFT3 */
static void look_at_liars(struct bft *bft, const struct bft_node *node)
{
    struct rm_status status;
    rm_status(node->base.manager, &status);
    for (uint32_t i = 0; i < status.liar_count; i++)
        if (status.liars[i].node - BFT_FIRST >= bft->liars)
            run_broken(bft_run(bft), "blame", "node %u is said to have %s, and is honest",
                       status.liars[i].node - BFT_FIRST, status.liars[i].what);
    bool provable = bft->lies == LIE_PROPOSALS || bft->lies == LIE_VOTES;
    if (provable && bft->liars && !status.liar_count && bft_run(bft)->result->done > 100)
        run_broken(bft_run(bft), "blame", "nobody has caught a replica that contradicts itself");
}

/* BFT2. The world runs while blocks are read, and a client's renewal of its session may be ordered
 * meanwhile. So the volumes are compared as they were at rest. */
static void compare_volumes(struct bft *bft)
{
    struct run *run = bft_run(bft);
    struct store_pin pins[GROUP_MAX];
    uint64_t digests[GROUP_MAX];
    for (uint32_t i = 0; i < bft->node_count; i++)
        store_pin(bft->nodes[i].base.store, store_last_stamp(bft->nodes[i].base.store), &pins[i]);
    for (uint32_t i = 0; i < bft->node_count; i++) {
        enum err err = look_at_snapshot(run, bft->nodes[i].base.store, pins[i].at, &digests[i]);
        if (err)
            run_broken(run, "structure", "node %u: cannot be read: %s", i, err_name(err));
        else if (digests[i] != digests[0])
            run_broken(run, "convergence", "node %u has another volume than node 0", i);
        store_unpin(bft->nodes[i].base.store, &pins[i]);
    }
}

/* How far the newest stamp is ahead of the slowest clock. An orphan ages only from its stamp on. */
static uint64_t stamps_lead_ns(const struct bft *bft)
{
    uint64_t newest = 0, slowest = UINT64_MAX;
    for (const struct bft_node *node = bft->nodes; node < bft->nodes + bft->node_count; node++) {
        uint64_t stamp = node->base.store ? stamp_wall_ns(store_last_stamp(node->base.store)) : 0;
        uint64_t clock = node->base.env->ops->wall_ns(node->base.env);
        newest = stamp > newest ? stamp : newest;
        slowest = clock < slowest ? clock : slowest;
    }
    return newest > slowest ? newest - slowest : 0;
}

static void inspect(struct system *system)
{
    struct bft *bft = of(system);
    struct run *run = system->run;
    if (bft->owner)
        bft_owner_inspect(bft);
    if ((run->scenario->inspect & INSPECT_STRUCTURE) && !run->result->broken)
        sim_advance(run->sim, ORPHANS_NS + stamps_lead_ns(bft));
    if (!last_change(bft) || !rest(bft))
        return;
    compare_volumes(bft);
    for (uint32_t i = 0; i < bft->node_count; i++) {
        struct look out = {0, 0};
        char where[32];
        snprintf(where, sizeof where, "node %u: ", i);
        enum err err = look_at(run, bft->nodes[i].base.store, where, &out);
        if (err)
            run_broken(run, "structure", "%scannot be read: %s", where, err_name(err));
        if (out.orphans)
            run_broken(run, "structure", "%sinodes without a name stay", where);
        look_at_liars(bft, &bft->nodes[i]);
    }
}

#define BIT(kind) (UINT64_C(1) << FAULT_##kind)

const struct system_ops system_byzantine = {
    .word = "byzantine",
    .text = "a replicated volume of which some replicas lie",
    .refuses = refuses,
    .knobs = knobs,
    .make = make,
    .free = free_all,
    .submit = bft_submit,
    .new_inode = new_inode,
    .stepped = stepped,
    .faults = BIT(POWER_CUT) | BIT(KILL) | BIT(PAUSE) | BIT(SLOW) | BIT(DISK_STALL) |
              BIT(DISK_FULL) | BIT(DISK_ERROR) | BIT(DISK_LOST) | BIT(CLOCK_JUMP) |
              BIT(CLOCK_DRIFT) | BIT(PARTITION) | BIT(CUT) | BIT(CLOG) | BIT(SILENT) | BIT(LOSSY) |
              BIT(SLOW_LINKS) | BIT(RESTART) | BIT(SLOW_CPU) | BIT(LOW_BANDWIDTH),
    .net_first = BFT_FIRST,
    .fault = fault,
    .node_env = node_env,
    .node_disk = node_disk,
    .give_up = bft_give_up,
    .at_rest = at_rest,
    .inspect = inspect,
};
