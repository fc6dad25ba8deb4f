/* SPDX-License-Identifier: MIT
 *
 * kernel_test.c: core/client/kernel gives no stale answer under random schedules, and each of its
 * mutants does. `agent_kernel_test COUNT` runs more seeds.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "core/client/kernel/kernel_private.h"
#include "kernel_model.h"

#define SEEDS        400u
#define MUTANT_SEEDS 2000u
#define BURSTS       6u
#define LEASE_NS     (1000 * MS)
#define RECALL_NS    (400 * MS)

enum kernel_mutant kernel_mutant_on;

/* These have found races that the first SEEDS do not reach. */
static const uint32_t rare_seeds[] = {720, 984, 1435, 14428};
#define RARE_SEEDS ((uint32_t)(sizeof rare_seeds / sizeof *rare_seeds))

/* The change that another machine is making. */
static struct {
    struct env_timer timer;
    uint64_t ino; /* 0: none */
    uint64_t since;
} other;

/* --- the volume --- */

static void touch(uint64_t ino)
{
    world.attrs[ino].ctime = (int64_t)world.now;
}

static void write_to(uint64_t ino, bool appends)
{
    touch(ino);
    world.attrs[ino].mtime = world.attrs[ino].ctime;
    world.attrs[ino].size += appends;
}

static void bind_name(uint64_t dir, uint32_t name, uint64_t ino)
{
    touch(dir);
    world.names[dir][name] = ino;
    for (uint32_t i = 0; i < THREADS; i++)
        if (world.threads[i].dir == dir && world.threads[i].name == name)
            world.threads[i].may_find |= 1u << ino;
}

static uint32_t number_of(struct bytes name)
{
    return (uint32_t)(name.data[0] - 'a');
}

struct pending {
    struct env_timer timer;
    struct request *request;
    int64_t version; /* that a change has left; 0: it only reads */
};

static void read_volume(struct request *request)
{
    const struct fs_op *op = &request->op;
    const uint64_t ino =
        op->code == FS_LOOKUP ? world.names[op->ino][number_of(op->name)] : op->ino;
    request->err = ino ? OK : ERR_NOENT;
    request->result.attr = world.attrs[ino];
    request->result.entry_count = op->code == FS_READDIR && op->offset == 0;
    const bool recalled =
        other.ino && (other.ino == ino || other.ino == op->ino || other.ino == op->ino2);
    request->keep_ns = recalled ? 0 : LEASE_NS;
}

static void deliver(struct env_timer *timer)
{
    const struct pending pending = *OWNER(timer, struct pending, timer);
    struct request *request = pending.request;
    free(OWNER(timer, struct pending, timer));
    if (!pending.version)
        read_volume(request);
    else if (other.ino || pending.version != world.attrs[request->op.ino].ctime)
        request->keep_ns = 0;
    request->done(request);
}

/* Other machines see a change before its reply is here. */
static bool execute(struct executor *executor, struct request *request)
{
    const struct fs_op *op = &request->op;
    const bool changes = op->code == FS_WRITE || op->code == FS_SETATTR || op->code == FS_RENAME;
    (void)executor;
    if (op->code == FS_WRITE)
        write_to(op->ino, true);
    if (op->code == FS_SETATTR)
        touch(op->ino);
    if (op->code == FS_RENAME) {
        const uint64_t moved = world.names[op->ino][number_of(op->name)];
        bind_name(op->ino, number_of(op->name), world.names[op->ino2][number_of(op->name2)]);
        bind_name(op->ino2, number_of(op->name2), moved);
    }
    read_volume(request);
    if (model_below(2))
        return true;
    struct pending *pending = zalloc(sizeof *pending);
    pending->request = request;
    pending->version = changes ? request->result.attr.ctime : 0;
    model_after(&pending->timer, model_delay(), deliver);
    return false;
}

/* --- another machine --- */

static uint64_t some_file(void)
{
    return model_below(5) ? CACHED_FILE + model_below(INODES - CACHED_FILE) : 0;
}

static void change_something(struct env_timer *timer);

static void commit(struct env_timer *timer)
{
    if (other.ino <= DIRS) {
        const uint32_t name = model_below(NAMES);
        bind_name(other.ino, name, some_file());
    } else if (model_below(3)) {
        write_to(other.ino, model_below(3) != 0);
    } else {
        touch(other.ino);
        world.attrs[other.ino].uid++;
    }
    other.ino = 0;
    const uint64_t delay = model_delay();
    model_after(timer, delay + model_below(10 * MS), change_something);
}

static void recalled(void *ctx, const uint64_t *used, uint32_t count)
{
    (void)ctx;
    (void)used;
    (void)count;
    model_require(world.now < later(other.since, world.cache.inherited_until) + RECALL_NS,
                  "a recall waits for the notifier");
    model_after(&other.timer, model_below(MS), commit);
}

static void change(uint64_t ino)
{
    other.ino = ino;
    other.since = world.now;
    world.env.ops->timer_stop(&world.env, &other.timer);
    kernel_recall(&world.cache, &ino, 1, recalled, NULL);
}

/* The first reply about it is on its way to the kernel. */
static bool is_arriving(uint64_t ino)
{
    return !world.inodes[ino].lookups && agent_knows(world.cache.agent, ino);
}

static void change_something(struct env_timer *timer)
{
    (void)timer;
    if (world.active)
        change(is_arriving(CLOSED_FILE) ? CLOSED_FILE : 1 + model_below(INODES - 1));
}

/* --- one run --- */

static bool is_quiet(void)
{
    for (uint32_t i = 0; i < THREADS; i++)
        if (world.threads[i].busy)
            return false;
    for (uint64_t dir = 1; dir <= DIRS; dir++)
        if (dentries_are_changing(&world.cache, dir))
            return false;
    return !other.ino && !world.work;
}

static void settle(void)
{
    const uint64_t deadline = world.now + 20 * LEASE_NS;
    world.active = false;
    while (!is_quiet()) {
        /* A mutant may deadlock; the correct code then ends the run. */
        if (world.now > deadline - 10 * LEASE_NS)
            model_require(false, "a call waits for ever");
        if (world.wrong)
            kernel_mutant_on = KERNEL_MUTANT_NONE;
        INVARIANT(world.now < deadline);
        model_run(MS);
    }
}

static void burst(void)
{
    world.active = true;
    if (!model_below(8))
        world.notifier_stalls_until = world.now + 2 * RECALL_NS;
    for (uint32_t i = 0; i < THREADS; i++)
        model_yield(&world.threads[i], program_start);
    model_after(&other.timer, model_below(model_below(2) ? 5 * MS : 100 * MS), change_something);
    model_run(250 * MS);
    settle();
}

/* As under memory pressure. */
static void evict(uint64_t ino)
{
    for (uint32_t dir = 1; dir <= DIRS; dir++)
        for (uint32_t name = 0; name < NAMES; name++)
            if (world.inodes[dir].names[name].ino == ino)
                world.inodes[dir].names[name] = (struct model_dentry){0};
    if (world.inodes[ino].lookups)
        agent_forget(world.cache.agent, ino, world.inodes[ino].lookups);
    world.inodes[ino] = (struct model_inode){0};
}

static void start_cache(struct agent *agent, bool direct)
{
    world.cache =
        (struct kernel_cache){.ops = &model_kernel_ops,
                              .env = &world.env,
                              .agent = agent,
                              .options = {.direct = direct, .leases = true, .tick_ns = MS},
                              .paging = KERNEL_PAGING_ON};
    kernel_inherit(&world.cache, world.now + LEASE_NS);
    kernel_inherit_cached(&world.cache, CACHED_FILE);
    kernel_watch(&world.cache, DIRECT_FILE, 1, true);
    kernel_fills_pages(&world.cache, DIRECT_FILE);
}

static void stop_cache(void)
{
    settle();
    kernel_sever(&world.cache);
    kernel_free(&world.cache);
}

/* No program asks, and yet the mapping, the size and the owner follow. */
static void check_open_file(void)
{
    struct model_inode *inode = &world.inodes[DIRECT_FILE];
    const struct fs_attr *attr = &world.attrs[DIRECT_FILE];
    inode->page = attr->ctime;
    change(DIRECT_FILE);
    model_run(2 * LEASE_NS);
    model_require(!inode->page || inode->page >= attr->mtime, "a stale mapping");
    model_require(inode->attr.size == attr->size && inode->attr.uid == attr->uid,
                  "an open file stays stale");
}

static void fill_volume(struct agent *agent)
{
    for (uint64_t ino = 1; ino < INODES; ino++) {
        world.attrs[ino] = (struct fs_attr){.ino = ino,
                                            .mode = ino <= DIRS ? S_IFDIR : S_IFREG,
                                            .size = 1,
                                            .uid = 1,
                                            .nlink = 1,
                                            .ctime = 1};
        for (uint32_t name = 0; ino <= DIRS && name < NAMES; name++)
            world.names[ino][name] = some_file();
        if (ino > DIRECT_FILE)
            continue;
        agent_ref(agent, ino);
        world.inodes[ino] = (struct model_inode){.lookups = 1, .attr = world.attrs[ino]};
    }
}

static struct agent *begin_world(uint32_t seed, enum kernel_mutant mutant)
{
    static const struct executor_ops ops = {.execute = execute};
    static struct executor executor = {.ops = &ops, .reclaims = true};
    const struct agent_limits limits = agent_limits_default();
    struct agent *agent = NULL;
    world = (struct world){.env.ops = &model_env_ops, .now = 10 * LEASE_NS};
    kernel_mutant_on = mutant;
    chance_seed(&world.chance, seed);
    const enum err err = agent_new(&world.env, &executor, &limits, &agent);
    INVARIANT(err == OK);
    fill_volume(agent);
    start_cache(agent, seed % 4 != 0);
    return agent;
}

static void end_world(struct agent *agent)
{
    stop_cache();
    for (uint32_t i = 0; i < THREADS; i++)
        request_free(&world.threads[i].request);
    agent_forget_all(agent);
    agent_free(agent);
}

/* What went wrong, or NULL. */
static const char *run(uint32_t seed, enum kernel_mutant mutant)
{
    struct agent *agent = begin_world(seed, mutant);
    const bool direct = world.cache.options.direct;
    for (uint32_t i = 0; i < BURSTS && !world.wrong; i++) {
        if (model_below(6)) {
            model_run(3 * LEASE_NS);
            evict(CLOSED_FILE);
        } else { /* the mount's process is replaced */
            stop_cache();
            start_cache(agent, direct);
        }
        burst();
    }
    check_open_file();
    end_world(agent);
    return world.wrong;
}

/* --- a schedule by hand --- */

static void replied(struct model_thread *thread)
{
    (void)thread;
}

static enum err ask_as(uint32_t uid, struct fs_op op)
{
    op.cred.uid = uid;
    model_ask(&world.threads[0], op, replied);
    model_run(LEASE_NS);
    return world.threads[0].request.err;
}

/* The kernel has ignored the new owner of a file, and lets `uid` do `op` with it. */
static enum err after_ignored_chown(uint32_t dir_mode, uint32_t uid, struct fs_op op)
{
    const struct fs_op lookup = {.code = FS_LOOKUP, .ino = 1, .name = bytes_from("a")};
    struct agent *agent = begin_world(1, KERNEL_MUTANT_NONE);
    world.names[1][0] = CLOSED_FILE;
    world.attrs[1].mode |= dir_mode;
    world.attrs[1].uid = 3;
    ask_as(uid, lookup);
    world.attrs[CLOSED_FILE].uid = 2;
    ask_as(uid, lookup);
    const enum err err = ask_as(uid, op);
    end_world(agent);
    return err;
}

static uint32_t check_sticky_directories(void)
{
    const struct bytes a = bytes_from("a"), b = bytes_from("b");
    const struct fs_op ops[] = {{.code = FS_UNLINK, .ino = 1, .name = a},
                                {.code = FS_RENAME, .ino = 1, .name = a, .ino2 = 2, .name2 = b},
                                {.code = FS_RENAME, .ino = 2, .name = b, .ino2 = 1, .name2 = a}};
    uint32_t failures = 0;
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++) {
        failures += after_ignored_chown(0, 1, ops[i]) != OK;
        for (uint32_t uid = 0; uid <= 3; uid++) /* root; the former, new and directory's owner */
            failures += after_ignored_chown(S_ISVTX, uid, ops[i]) != (uid == 1 ? ERR_PERM : OK);
    }
    if (failures)
        printf("%u wrong verdicts in sticky directories\n", failures);
    return failures;
}

/* EV3: a name's record outlasts the kernel's entry, but must not hide what a later lookup finds.
 * Else an rmdir would take the wrong directory for the one that the kernel marks as dead. */
static uint32_t check_later_lookup(void)
{
    const struct fs_op lookup = {.code = FS_LOOKUP, .ino = 1, .name = bytes_from("a")};
    struct agent *agent = begin_world(1, KERNEL_MUTANT_NONE);
    struct model_thread *thread = &world.threads[0];
    model_run(3 * LEASE_NS);
    ask_as(0, (struct fs_op){.code = FS_GETATTR, .ino = 1});
    world.names[1][0] = CLOSED_FILE;
    model_ask(thread, lookup, replied);
    model_run(150 * MS);
    world.names[1][0] = 2;
    other.ino = 1; /* so there is no promise */
    model_ask(thread, lookup, replied);
    model_run(150 * MS);
    other.ino = 0;
    INVARIANT(known_name_cached(&world.cache, 1, lookup.name));
    const bool wrong = kernel_directory(&thread->call, 1, lookup.name) != 2;
    if (wrong)
        printf("a later lookup is not recorded\n");
    end_world(agent);
    return wrong;
}

/* --- all runs --- */

static uint32_t seed_at(uint32_t index)
{
    return index < RARE_SEEDS ? rare_seeds[index] : index - RARE_SEEDS + 1;
}

static bool is_caught(enum kernel_mutant mutant, const char *name)
{
    for (uint32_t i = 0; i < RARE_SEEDS + MUTANT_SEEDS; i++) {
        const uint32_t seed = seed_at(i);
        if (run(seed, mutant)) {
            printf("%s: seed %u: %s\n", name, seed, world.wrong);
            return true;
        }
    }
    printf("%s: survives\n", name);
    return false;
}

int main(int argc, char **argv)
{
    const unsigned long seeds = argc > 1 ? strtoul(argv[1], NULL, 10) : SEEDS;
    unsigned long long answers = 0, hits = 0;
    uint32_t failures = check_sticky_directories() + check_later_lookup();
    for (uint32_t i = 0; i < RARE_SEEDS + seeds; i++) {
        const uint32_t seed = seed_at(i);
        if (run(seed, KERNEL_MUTANT_NONE)) {
            printf("seed %u: %s\n", seed, world.wrong);
            failures++;
        }
        answers += world.answers;
        hits += world.hits;
    }
    printf("%llu answers checked, %llu cache hits\n", answers, hits);
    failures += hits < answers / 4; /* a cache that keeps nothing is never stale */
#define X(name) failures += !is_caught(KERNEL_MUTANT_##name, #name);
    KERNEL_MUTANT_TABLE(X)
#undef X
    return failures != 0;
}
