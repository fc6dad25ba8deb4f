/* SPDX-License-Identifier: MIT
 *
 * cluster_locks.c: programs on machines of their own that lock parts of one directory, while
 * whatever the scenario says happens to the nodes; and the machines are killed, stopped and cut off
 * too.
 *
 * Definitions
 *   has       of a program and a byte: by the answers that it got, less what it has asked to give
 *             back
 *   robbed    of a program: another was given what it has
 *
 * Law
 *   X1  A program is robbed only when its session has ended; the first answer that it gets then is
 *       LOCK_LOST. So a program that is robbed and does not learn it is a broken promise, "locks".
 *   X2  When the faults have ended, everybody who waits gets an answer.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "sim/cluster/cluster.h"

#define MS       UINT64_C(1000000)
#define PROGRAMS 3u /* of each machine */
#define BYTES    6u
#define HOLD_NS  (100 * MS) /* on the average */
#define AWAY_NS  (4000 * MS)
#define WAIT_NS  (3000 * MS) /* then some are interrupted */
#define BURST_NS (1500 * MS) /* on the average, and so is the rest of each other machine */
#define SPACES   2u          /* ranges, whole files */

struct program {
    struct request request; /* comes first */
    struct env_timer timer;
    struct machine *machine;
    uint32_t owner;
    bool unsure[SPACES];             /* it has to give back, whatever it has */
    bool asks, robbed[SPACES], told; /* told: what it asked last, it asked when robbed */
    enum lock_type has[SPACES][BYTES], had[BYTES];
};

struct machine {
    struct cluster *cluster;
    uint32_t number;
    struct env *env;
    struct net *net;
    struct client_stack stack;
    struct arena arena;
    struct program programs[PROGRAMS];
    struct env_timer timer; /* of the clients' env */
    uint64_t burst_ends_ns, rest_ends_ns;
    enum { HERE, KILLED, STOPPED, CUT_OFF } away;
};

struct cluster_locks {
    uint32_t count;
    bool bursts; /* so that the file is delegated, and recalled */
    uint64_t given, robbed, lost;
    struct machine machines[];
};

/* --- who has what --- */

static bool clash(enum lock_type a, enum lock_type b)
{
    return a && b && (a == LOCK_EXCLUSIVE || b == LOCK_EXCLUSIVE);
}

static void rob(struct program *program, uint32_t space)
{
    struct cluster_locks *locks = program->machine->cluster->locks;
    memset(program->has[space], 0, sizeof program->has[space]);
    program->robbed[space] = true;
    locks->robbed++;
    run_say(cluster_run(program->machine->cluster), "locks", "%u:%u is robbed",
            program->machine->number, program->owner);
}

static void has_now(struct program *program, uint32_t space)
{
    struct cluster_locks *locks = program->machine->cluster->locks;
    for (uint32_t i = 0; i < locks->count * PROGRAMS; i++) {
        struct program *other = &locks->machines[i / PROGRAMS].programs[i % PROGRAMS];
        bool robs = false;
        for (uint32_t k = 0; k < BYTES && other != program; k++)
            robs = robs || clash(program->has[space][k], other->has[space][k]);
        if (robs)
            rob(other, space);
    }
    locks->given++;
}

/* --- one program --- */

static void later(struct program *program, uint64_t mean_ns)
{
    struct env *env = program->machine->env;
    uint64_t ns = 1 + run_random(cluster_run(program->machine->cluster)) % (2 * mean_ns);
    env->ops->timer_start(env, &program->timer, ns);
}

static void learn(struct program *program, uint32_t space, enum err err)
{
    struct cluster *cluster = program->machine->cluster;
    if (err == ERR_LOCK_LOST) {
        cluster->locks->lost++;
        memset(program->has[space], 0, sizeof program->has[space]);
        program->robbed[space] =
            program->request.op.lock.type != LOCK_NONE; /* until it gives back */
    } else if (program->told && err != ERR_TIMEOUT) {
        run_broken(
            cluster_run(cluster), "locks",
            "program %u of machine %u has lost a lock to another, asks for one, and hears %s",
            program->owner, program->machine->number, err_name(err));
    }
}

static void answered(struct request *request)
{
    struct program *program = (struct program *)(void *)request;
    const struct lock *lock = &request->op.lock;
    uint32_t space = lock->whole;
    enum err err = request->err;
    program->asks = false;
    learn(program, space, err);
    if (err == OK && !program->robbed[space]) {
        for (uint64_t k = lock->first; k <= lock->last && k < BYTES; k++)
            program->has[space][k] = lock->type;
        program->unsure[space] &= lock->type != LOCK_NONE || lock->last != LOCK_END;
        has_now(program, space);
    } else if (err == ERR_HELD || err == ERR_DEADLOCK) {
        program->unsure[space] = program->unsure[space] || (lock->whole && request->ctx);
        if (!program->robbed[space] && !(lock->whole && request->ctx)) {
            memcpy(program->has[space], program->had, sizeof program->had);
            has_now(program, space);
        }
    } else if (err != ERR_LOCK_LOST && err != OK && err != ERR_TIMEOUT) {
        run_broken(cluster_run(program->machine->cluster), "error", "a lock was answered with %s",
                   err_name(err));
    }
    request_end(request);
    later(program, program->machine->cluster->locks->bursts ? HOLD_NS / 2 : HOLD_NS);
}

static bool has_any(const struct program *program, uint32_t space)
{
    for (uint32_t k = 0; k < BYTES; k++)
        if (program->has[space][k])
            return true;
    return program->robbed[space] || program->unsure[space];
}

static struct lock draw(struct program *program, bool ends)
{
    struct run *run = cluster_run(program->machine->cluster);
    uint32_t a = run_below(run, BYTES), b = run_below(run, BYTES);
    struct lock lock = {.ino = FS_ROOT_INO,
                        .owner = program->owner,
                        .first = a < b ? a : b,
                        .last = a < b ? b : a,
                        .type = (enum lock_type)(1 + run_below(run, 2)),
                        .whole = run_below(run, 4) == 0,
                        .pid = program->owner};
    if (ends || (has_any(program, lock.whole) && run_below(run, 2)))
        lock.type = LOCK_NONE;
    if (ends)
        lock.whole = has_any(program, 1);
    if (lock.whole || ends) {
        lock.first = 0;
        lock.last = LOCK_END;
    }
    return lock;
}

/* From the moment at which it asks for less, others may have the rest. */
static void give(struct program *program, const struct lock *lock, bool waits)
{
    enum lock_type *has = program->has[lock->whole];
    memcpy(program->had, has, sizeof program->had);
    for (uint64_t k = lock->first; k <= lock->last && k < BYTES; k++)
        if (has[k] > lock->type || (lock->whole && waits))
            has[k] = lock->whole && waits ? LOCK_NONE : lock->type;
}

static void ask(struct program *program, const struct lock *lock)
{
    struct machine *machine = program->machine;
    struct executor *executor = remote_executor(machine->stack.remote);
    struct request *request = &program->request;
    struct run *run = cluster_run(machine->cluster);
    bool waits = lock->type != LOCK_NONE &&
                 (machine->cluster->locks->bursts ? !run_below(run, 8) : run_below(run, 3) > 0);
    program->told = program->robbed[lock->whole];
    give(program, lock, waits);
    request_begin(request);
    request->op.code = FS_LOCK;
    request->op.ino = FS_ROOT_INO;
    request->op.cred.checked = true;
    request->op.lock = *lock;
    request->op.flags = waits ? FS_LOCK_WAIT : 0;
    request->done = answered;
    request->ctx = waits ? program : NULL;
    program->asks = true;
    if (executor->ops->execute(executor, request))
        answered(request);
    else if (waits)
        later(program, WAIT_NS);
}

static bool rests(struct machine *machine)
{
    const struct cluster_locks *locks = machine->cluster->locks;
    struct run *run = cluster_run(machine->cluster);
    uint64_t now = sim_now(run->sim);
    if (locks->bursts && now >= machine->rest_ends_ns) {
        bool first = !machine->rest_ends_ns && run_below(run, 2);
        machine->burst_ends_ns = first ? now : now + run_random(run) % (2 * BURST_NS);
        machine->rest_ends_ns =
            machine->burst_ends_ns + run_random(run) % (2 * BURST_NS * locks->count);
    }
    return locks->bursts && now >= machine->burst_ends_ns;
}

static void due(struct env_timer *timer)
{
    struct program *program = OWNER(timer, struct program, timer);
    struct machine *machine = program->machine;
    struct executor *executor = remote_executor(machine->stack.remote);
    bool ends = cluster_run(machine->cluster)->healed;
    if (program->asks) { /* it has waited for long */
        if (run_below(cluster_run(machine->cluster), 2))
            executor->ops->cancel(executor, &program->request);
        return;
    }
    bool holds = has_any(program, 0) || has_any(program, 1);
    if (ends && !holds)
        return;
    bool resting = !ends && rests(machine);
    if (resting && (!holds || run_below(cluster_run(machine->cluster), 4))) {
        later(program, HOLD_NS);
        return;
    }
    struct lock lock = draw(program, ends || resting);
    ask(program, &lock);
}

/* --- one machine --- */

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct machine *machine = ctx;
    struct message message;
    arena_reset(&machine->arena);
    INVARIANT(wire_decode(bytes, &machine->arena, &message) == OK);
    cluster_trace(machine->cluster, machine->number, from, &message);
    stack_deliver(&machine->stack, from, &message);
}

static void begun(void *ctx, enum err err)
{
    struct machine *machine = ctx;
    if (err)
        run_broken(cluster_run(machine->cluster), "start", "a machine gets no session: %s",
                   err_name(err));
    for (uint32_t i = 0; i < PROGRAMS && !err; i++)
        later(&machine->programs[i], HOLD_NS);
}

static void machine_start(struct machine *machine)
{
    struct cluster *cluster = machine->cluster;
    machine->env = sim_env_add(cluster_run(cluster)->sim, NULL);
    machine->net = sim_net(machine->env, machine->number);
    machine->away = HERE;
    struct remote_options options = cluster->options.client;
    options.env = machine->env;
    options.net = machine->net;
    options.nodes = cluster->assigned;
    options.node_count = cluster->node_count;
    options.patience_ns = 0; /* its programs wait for their locks, however long it is away */
    options.ctx = machine;
    memcpy(options.volume, cluster->identity.uuid, sizeof options.volume);
    struct stack_options all = {.volume = cluster->options};
    all.volume.client = options;
    stack_open(&machine->stack, &all);
    machine->net->ops->listen(machine->net, deliver, machine);
    remote_begin(machine->stack.remote, UINT64_C(3600000000000), begun, machine);
}

/* What its programs had, nobody has any more, though the cluster may not know yet. */
static void machine_die(struct machine *machine)
{
    sim_stop(machine->env);
    stack_abandon(&machine->stack);
    for (uint32_t i = 0; i < PROGRAMS; i++) {
        struct program *program = &machine->programs[i];
        request_abandon(&program->request);
        *program =
            (struct program){.machine = machine, .owner = program->owner, .timer = {.fire = due}};
    }
    machine->stack.remote = NULL;
}

static void come_back(struct machine *machine)
{
    struct sim *sim = cluster_run(machine->cluster)->sim;
    if (machine->away == KILLED)
        machine_start(machine);
    else if (machine->away == STOPPED)
        sim_resume(machine->env);
    else if (machine->away == CUT_OFF)
        sim_net_partition(sim, UINT64_C(1) << machine->number, false);
    machine->away = HERE;
}

static void go_away(struct machine *machine)
{
    struct run *run = cluster_run(machine->cluster);
    static const char *const ways[] = {"is here", "is killed", "stands still", "is cut off"};
    machine->away = 1 + run_below(run, 3);
    run_say(run, "fault", "machine %u %s", machine->number, ways[machine->away]);
    if (machine->away == KILLED)
        machine_die(machine);
    else if (machine->away == STOPPED)
        sim_pause(machine->env);
    else
        sim_net_partition(run->sim, UINT64_C(1) << machine->number, true);
}

static void turn(struct env_timer *timer)
{
    struct machine *machine = OWNER(timer, struct machine, timer);
    struct run *run = cluster_run(machine->cluster);
    struct env *env = cluster_env(machine->cluster);
    if (machine->away)
        come_back(machine);
    else if (!run->healed)
        go_away(machine);
    env->ops->timer_start(env, &machine->timer, 1 + run_random(run) % (2 * AWAY_NS));
}

/* --- all --- */

void locks_begin_all(struct cluster *cluster)
{
    uint32_t count = (uint32_t)scenario_option_number(cluster_run(cluster)->scenario, "lockers", 0);
    struct env *env = cluster_env(cluster);
    if (!count)
        return;
    cluster->locks = zalloc(sizeof *cluster->locks + sizeof(struct machine) * count);
    cluster->locks->count = count;
    cluster->locks->bursts =
        scenario_option_number(cluster_run(cluster)->scenario, "lock-bursts", 0);
    for (uint32_t i = 0; i < count; i++) {
        struct machine *machine = &cluster->locks->machines[i];
        machine->cluster = cluster;
        machine->number =
            CLUSTER_FIRST + cluster->node_count + cluster_run(cluster)->scenario->clients + i;
        machine->timer.fire = turn;
        arena_init(&machine->arena);
        for (uint32_t k = 0; k < PROGRAMS; k++) {
            machine->programs[k].machine = machine;
            machine->programs[k].owner = k + 1;
            machine->programs[k].timer.fire = due;
        }
        machine_start(machine);
        env->ops->timer_start(env, &machine->timer, 1 + run_random(cluster_run(cluster)) % AWAY_NS);
    }
}

void locks_heal(struct cluster *cluster)
{
    for (uint32_t i = 0; cluster->locks && i < cluster->locks->count; i++)
        if (cluster->locks->machines[i].away)
            come_back(&cluster->locks->machines[i]);
}

const char *locks_unrest(const struct cluster *cluster)
{
    for (uint32_t i = 0; cluster->locks && i < cluster->locks->count * PROGRAMS; i++) {
        const struct program *program =
            &cluster->locks->machines[i / PROGRAMS].programs[i % PROGRAMS];
        if (program->asks)
            return "a program waits for a lock";
        if (has_any(program, 0) || has_any(program, 1))
            return "a program holds a lock";
    }
    return NULL;
}

void locks_end_all(struct cluster *cluster)
{
    struct env *env = cluster_env(cluster);
    if (!cluster->locks)
        return;
    run_say(cluster_run(cluster), "locks", "%llu given, %llu robbed, %llu told that they lost",
            (unsigned long long)cluster->locks->given, (unsigned long long)cluster->locks->robbed,
            (unsigned long long)cluster->locks->lost);
    for (uint32_t i = 0; i < cluster->locks->count; i++) {
        struct machine *machine = &cluster->locks->machines[i];
        env->ops->timer_stop(env, &machine->timer);
        if (machine->stack.remote)
            machine_die(machine);
        arena_free(&machine->arena);
    }
    free(cluster->locks);
    cluster->locks = NULL;
}
