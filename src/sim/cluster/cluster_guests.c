/* SPDX-License-Identifier: MIT
 *
 * cluster_guests.c: see cluster_guests.h. Each write has the next number of its image, and fills a
 * block with it. A guest has several queues, and each block belongs to one of them.
 */
#include "sim/cluster/cluster_guests.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "sim/cluster/cluster.h"

#define MS          UINT64_C(1000000)
#define HOSTS       2u
#define CONTESTED   HOSTS /* the image that both hosts want */
#define QUEUES      3u
#define BLOCKS      (2 * QUEUES)
#define WORDS       64u /* of a block */
#define PATIENCE_NS (3000 * MS)

struct image {
    uint64_t ino, writes;
    uint64_t tests, owner_test; /* of its locks: so far; the one that let its owner start */
    uint64_t content[BLOCKS];   /* as its owner knows it; 0: unknown */
    uint64_t flushed[BLOCKS];
};

enum guest_phase { GUEST_OFF, GUEST_LOCKED, GUEST_RUNS, GUEST_STOPS };

struct queue {
    struct request request;
    struct env_timer timer;
    struct guest *guest;
    uint32_t block;
    bool asks, began_robbed;
    uint64_t words[WORDS], covered[BLOCKS]; /* covered: by its flush */
};

struct guest {
    struct host *host;
    struct image *image;
    enum guest_phase phase;
    uint64_t test;
    struct queue queues[QUEUES]; /* the first also locks and flushes */
};

struct host {
    struct guests *all;
    uint32_t number;
    struct env *env;
    struct client_stack stack;
    struct sim_journal journal;
    struct arena arena;
    struct guest guests[2];
};

struct guests {
    struct cluster *cluster;
    struct image images[HOSTS + 1];
    struct host hosts[HOSTS];
    struct env_timer blackout_timer, partition_timer;
    bool blackout;
    struct host *partitioned;
    uint32_t blackouts, starts;
};

/* --- a guest --- */

static struct run *run_of(const struct guest *guest)
{
    return cluster_run(guest->host->all->cluster);
}

static struct lock lock_of(const struct guest *guest, enum lock_type type)
{
    return (struct lock){.ino = guest->image->ino, .owner = 1, .last = LOCK_END, .type = type};
}

static bool knows_loss(const struct guest *guest)
{
    const struct executor *executor = remote_executor(guest->host->stack.remote);
    const struct lock lock = lock_of(guest, LOCK_SHARED);
    return executor->ops->lock_lost(executor, &lock);
}

static bool is_robbed(const struct guest *guest)
{
    return guest->test != guest->image->owner_test;
}

static void fail(struct guest *guest, enum err err)
{
    const struct guests *all = guest->host->all;
    if (guest->image != &all->images[CONTESTED] && !all->cluster->gave_up) /* GU1 */
        run_broken(run_of(guest), "guests", "the guest of host %u gets %s", guest->host->number,
                   err_name(err));
    guest->phase = GUEST_STOPS;
}

/* Sometimes all nodes die right after a guest has got its lock. */
static void note_start(struct guests *all)
{
    struct env *env = cluster_env(all->cluster);
    all->starts++;
    if (!all->blackout && run_below(cluster_run(all->cluster), 3) == 0)
        env->ops->timer_start(env, &all->blackout_timer, 1);
}

static void lock_answered(struct guest *guest, const struct request *request)
{
    struct image *image = guest->image;
    if (request->op.lock.type == LOCK_NONE) {
        guest->phase = request->err == OK ? GUEST_OFF : GUEST_STOPS;
    } else if (request->op.lock.type == LOCK_SHARED) {
        guest->phase = request->err == OK ? GUEST_LOCKED : GUEST_STOPS;
    } else if (request->err != OK || request->result.lock.type != LOCK_NONE || knows_loss(guest) ||
               guest->test < image->owner_test) {
        guest->phase = GUEST_STOPS;
    } else {
        guest->phase = GUEST_RUNS;
        note_start(guest->host->all);
        image->owner_test = guest->test;
        memset(image->content, 0, sizeof image->content);
        run_say(run_of(guest), "guests", "host %u starts image %" PRIu64, guest->host->number,
                image->ino);
    }
}

/* GU2 */
static void check_read(const struct queue *queue)
{
    struct image *image = queue->guest->image;
    const uint64_t found = queue->request.result.length ? queue->words[0] : 0;
    const uint64_t known = image->content[queue->block];
    if (known ? found != known : found < image->flushed[queue->block])
        run_broken(run_of(queue->guest), "guests",
                   "host %u reads write %" PRIu64 " of image %" PRIu64 ", not %" PRIu64,
                   queue->guest->host->number, found, image->ino,
                   known ? known : image->flushed[queue->block]);
    image->content[queue->block] = found;
}

static void disk_answered(struct queue *queue)
{
    struct guest *guest = queue->guest;
    struct image *image = guest->image;
    const enum fs_code code = queue->request.op.code;
    if (code == FS_WRITE && queue->began_robbed) /* GU3 */
        run_broken(run_of(guest), "guests", "host %u writes an image that it has lost",
                   guest->host->number);
    if (is_robbed(guest) || knows_loss(guest))
        return;
    if (code == FS_WRITE)
        image->content[queue->block] = queue->words[0];
    else if (code == FS_READ)
        check_read(queue);
    else
        for (uint32_t i = 0; i < BLOCKS; i++)
            if (image->flushed[i] < queue->covered[i])
                image->flushed[i] = queue->covered[i];
}

static void later(struct queue *queue)
{
    struct env *env = queue->guest->host->env;
    const uint32_t most_ms = queue->guest->phase == GUEST_OFF ? 2000 : 60;
    env->ops->timer_start(env, &queue->timer, 1 + run_below(run_of(queue->guest), most_ms) * MS);
}

static void answered(struct request *request)
{
    struct queue *queue = OWNER(request, struct queue, request);
    if (request->op.code == FS_LOCK)
        lock_answered(queue->guest, request);
    else if (request->err != OK)
        fail(queue->guest, request->err);
    else
        disk_answered(queue);
    request_end(request);
    queue->asks = false;
    later(queue);
}

/* Without a code it is a flush. */
static void ask(struct queue *queue, struct fs_op op)
{
    struct executor *executor = remote_executor(queue->guest->host->stack.remote);
    struct request *request = &queue->request;
    INVARIANT(!queue->asks);
    request_begin(request);
    request->op = op;
    request->op.ino = queue->guest->image->ino;
    request->op.cred.checked = true;
    request->into = (uint8_t *)queue->words;
    request->done = answered;
    if (!op.code)
        request->target = (struct sync_target){.ino = request->op.ino};
    queue->asks = true;
    queue->began_robbed = is_robbed(queue->guest);
    if (op.code ? executor->ops->execute(executor, request)
                : executor->ops->sync(executor, request))
        answered(request);
}

static void use_disk(struct queue *queue)
{
    struct guest *guest = queue->guest;
    const uint32_t index = (uint32_t)(queue - guest->queues), draw = run_below(run_of(guest), 30);
    queue->block = index + QUEUES * run_below(run_of(guest), BLOCKS / QUEUES);
    const uint64_t offset = queue->block * sizeof queue->words;
    if (draw == 0 && index == 0) {
        memcpy(queue->covered, guest->image->content, sizeof queue->covered);
        ask(queue, (struct fs_op){0});
    } else if (draw < 15) {
        ask(queue,
            (struct fs_op){.code = FS_READ, .offset = offset, .length = sizeof queue->words});
    } else {
        guest->image->writes++;
        for (uint32_t i = 0; i < WORDS; i++)
            queue->words[i] = guest->image->writes;
        ask(queue, (struct fs_op){.code = FS_WRITE,
                                  .offset = offset,
                                  .value = {(const uint8_t *)queue->words, sizeof queue->words}});
    }
}

static bool is_idle(const struct guest *guest)
{
    for (uint32_t i = 0; i < QUEUES; i++)
        if (guest->queues[i].asks)
            return false;
    return true;
}

/* QEMU takes a shared lock, and then tests whether another process has one. */
static void use_lock(struct queue *queue)
{
    struct guest *guest = queue->guest;
    struct fs_op op = {.code = FS_LOCK, .lock = lock_of(guest, LOCK_NONE)};
    if (guest->phase == GUEST_OFF)
        op.lock.type = LOCK_SHARED;
    if (guest->phase == GUEST_LOCKED) {
        op.lock.type = LOCK_EXCLUSIVE;
        op.flags = FS_LOCK_TEST;
        guest->test = ++guest->image->tests;
    }
    ask(queue, op);
}

static void due(struct env_timer *timer)
{
    struct queue *queue = OWNER(timer, struct queue, timer);
    struct guest *guest = queue->guest;
    const struct guests *all = guest->host->all;
    const bool over =
        run_of(guest)->healed && !all->blackout && is_idle(guest) && cluster_primary(all->cluster);
    if (guest->phase == GUEST_RUNS && knows_loss(guest)) /* as a mount refuses the call */
        fail(guest, ERR_LOCK_LOST);
    if (over && guest->phase == GUEST_OFF)
        return;
    if (over)
        guest->phase = GUEST_STOPS;
    if (guest->phase == GUEST_RUNS)
        use_disk(queue);
    else if (queue == guest->queues && is_idle(guest))
        use_lock(queue);
    else
        later(queue);
}

/* --- a host --- */

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct host *host = ctx;
    struct message message;
    arena_reset(&host->arena);
    const enum err err = wire_decode(bytes, &host->arena, &message);
    INVARIANT(err == OK);
    cluster_trace(host->all->cluster, host->number, from, &message);
    stack_deliver(&host->stack, from, &message);
}

static void begin_guest(struct guest *guest, struct host *host, struct image *image)
{
    *guest = (struct guest){.host = host, .image = image};
    for (struct queue *queue = guest->queues; queue < guest->queues + QUEUES; queue++) {
        queue->guest = guest;
        queue->timer.fire = due;
        later(queue);
    }
}

static void begin_host(struct guests *all, uint32_t index)
{
    struct cluster *cluster = all->cluster;
    struct run *run = cluster_run(cluster);
    struct host *host = &all->hosts[index];
    struct stack_options options = {.volume = cluster->options};
    struct remote_options *client = &options.volume.client;
    host->all = all;
    host->number = CLUSTER_FIRST + cluster->node_count + run->scenario->clients + index +
                   (uint32_t)scenario_option_number(run->scenario, "lockers", 0);
    host->env = sim_env_add(run->sim, NULL);
    arena_init(&host->arena);
    sim_journal_init(&host->journal, NULL, NULL); /* it writes through, so nothing is kept */
    client->env = host->env;
    client->net = sim_net(host->env, host->number);
    client->nodes = cluster->assigned;
    client->node_count = cluster->node_count;
    client->journal = &host->journal.region;
    client->patience_ns = PATIENCE_NS;
    client->slots = run_below(run, 2) ? 0 : 1 + run_below(run, 4);
    memcpy(client->volume, cluster->identity.uuid, sizeof client->volume);
    stack_open(&host->stack, &options);
    client->net->ops->listen(client->net, deliver, host);
    begin_guest(&host->guests[0], host, &all->images[index]);
    begin_guest(&host->guests[1], host, &all->images[CONTESTED]);
    remote_begin(host->stack.remote, 0, NULL, NULL);
}

/* --- faults --- */

static void blackout_due(struct env_timer *timer)
{
    struct guests *all = OWNER(timer, struct guests, blackout_timer);
    struct cluster *cluster = all->cluster;
    struct run *run = cluster_run(cluster);
    struct env *env = cluster_env(cluster);
    if (run->healed && !all->blackout)
        return;
    all->blackout = !all->blackout;
    all->blackouts += all->blackout;
    const bool power_cut = run_below(run, 2);
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count;
         node++) {
        if (node->base.held || node->in_accident)
            continue;
        if (all->blackout)
            node_die(node, power_cut, "dies with all others");
        else
            node_start(node);
    }
    const uint32_t most_ms = all->blackout && run_below(run, 4) ? 300 : 8000;
    env->ops->timer_start(env, timer, 1 + run_below(run, most_ms) * MS);
}

static void partition_due(struct env_timer *timer)
{
    struct guests *all = OWNER(timer, struct guests, partition_timer);
    struct run *run = cluster_run(all->cluster);
    struct env *env = cluster_env(all->cluster);
    if (run->healed && !all->partitioned)
        return;
    struct host *host = all->partitioned ? all->partitioned : &all->hosts[run_below(run, HOSTS)];
    all->partitioned = all->partitioned ? NULL : host;
    run_say(run, "fault", "host %u %s", host->number,
            all->partitioned ? "is partitioned" : "is back");
    sim_net_partition(run->sim, UINT64_C(1) << host->number, all->partitioned != NULL);
    env->ops->timer_start(env, timer, 1 + run_below(run, 10000) * MS);
}

/* --- all --- */

static bool make_image(struct cluster *cluster, struct image *image, const char *name)
{
    struct request request = {0};
    request_begin(&request);
    request.op = (struct fs_op){.code = FS_MKNOD,
                                .cred = {.checked = true},
                                .ino = FS_ROOT_INO,
                                .name = bytes_from(name),
                                .mode = 0100644};
    request.durable = true;
    const enum err err = cluster_do(cluster, &request);
    image->ino = request.result.attr.ino;
    request_abandon(&request);
    if (err != OK)
        run_broken(cluster_run(cluster), "start", "a guest has no image: %s", err_name(err));
    return err == OK;
}

void guests_begin(struct cluster *cluster)
{
    static const char *const names[HOSTS + 1] = {"first.img", "second.img", "contested.img"};
    struct env *env = cluster_env(cluster);
    if (!scenario_option_number(cluster_run(cluster)->scenario, "guests", 0))
        return;
    struct guests *all = zalloc(sizeof *all);
    for (uint32_t i = 0; i <= HOSTS; i++)
        if (!make_image(cluster, &all->images[i], names[i])) {
            free(all);
            return;
        }
    cluster->guests = all;
    all->cluster = cluster;
    for (uint32_t i = 0; i < HOSTS; i++)
        begin_host(all, i);
    all->blackout_timer.fire = blackout_due;
    all->partition_timer.fire = partition_due;
    env->ops->timer_start(env, &all->blackout_timer, run_below(cluster_run(cluster), 5000) * MS);
    env->ops->timer_start(env, &all->partition_timer, run_below(cluster_run(cluster), 8000) * MS);
}

const char *guests_unrest(const struct cluster *cluster)
{
    for (uint32_t i = 0; cluster->guests && i < 2 * HOSTS; i++) {
        const struct guest *guest = &cluster->guests->hosts[i / 2].guests[i % 2];
        if (guest->phase != GUEST_OFF || !is_idle(guest))
            return "a guest has not shut down";
    }
    return NULL;
}

void guests_end(struct cluster *cluster)
{
    struct guests *all = cluster->guests;
    struct env *env = cluster_env(cluster);
    if (!all)
        return;
    run_say(cluster_run(cluster), "guests", "%u starts, %u restarts of all nodes", all->starts,
            all->blackouts);
    env->ops->timer_stop(env, &all->blackout_timer);
    env->ops->timer_stop(env, &all->partition_timer);
    for (struct host *host = all->hosts; host < all->hosts + HOSTS; host++) {
        sim_stop(host->env);
        stack_abandon(&host->stack);
        for (uint32_t i = 0; i < 2 * QUEUES; i++)
            request_abandon(&host->guests[i / QUEUES].queues[i % QUEUES].request);
        sim_journal_free(&host->journal);
        arena_free(&host->arena);
    }
    free(all);
    cluster->guests = NULL;
}
