/* SPDX-License-Identifier: MIT
 *
 * cluster_savers.c: see cluster_savers.h. Actions are numbered as they are begun, and an action
 * writes nothing but its number, again and again.
 */
#include "sim/cluster/cluster_savers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"
#include "sim/cluster/cluster.h"

#define MS          UINT64_C(1000000)
#define FILE_WORDS  (12u << 10)
#define ACTIONS_MAX 8192u

enum action_kind { REWRITE, REWRITE_SHARED, SAVE, SCRATCH, APPEND, ACTION_KINDS };

/* Its operations, up to a 0. */
static const enum fs_code steps[ACTION_KINDS][4] = {
    [REWRITE] = {FS_LOOKUP, FS_WRITE},        [REWRITE_SHARED] = {FS_LOOKUP, FS_WRITE},
    [SAVE] = {FS_MKNOD, FS_WRITE, FS_RENAME}, [SCRATCH] = {FS_MKNOD, FS_WRITE, FS_UNLINK},
    [APPEND] = {FS_LOOKUP, FS_WRITE},
};

struct action {
    enum action_kind kind;
    uint32_t saver;
    bool done;
    bool doubtful; /* it was so slow that a request may have gone to both sides of a partition */
    uint64_t replaced; /* the inode that its rename took the name from, or 0 */
    uint64_t written;  /* the inode that it wrote, or 0 */
    bool nameless;     /* that inode had no name any more */
    uint32_t files;    /* that hold its number in the end */
    uint32_t most;     /* times that one log has it */
};

struct saver {
    struct request request;
    struct env_timer timer;
    struct savers *all;
    uint32_t number, action, step;
    uint64_t ino, began_ns;
    char own[16], temporary[16];
    uint32_t words[FILE_WORDS];
};

struct savers {
    struct cluster *cluster;
    struct request request;
    uint64_t dir;
    uint32_t pause_ms, count, action_count;
    uint32_t open_ms;                   /* at most, between opening a file and its first write */
    struct action actions[ACTIONS_MAX]; /* from 1 on */
    uint32_t words[FILE_WORDS];
    struct saver list[];
};

static struct env *env_of(const struct saver *s)
{
    return s->all->cluster->agents[s->number].env;
}

static void pause_for(struct saver *s, uint64_t ms)
{
    env_of(s)->ops->timer_start(env_of(s), &s->timer, ms * MS);
}

static struct fs_op next_op(const struct saver *s)
{
    enum action_kind kind = s->all->actions[s->action].kind;
    struct fs_op op = {.code = steps[kind][s->step], .cred.checked = true, .ino = s->all->dir};
    if (op.code == FS_WRITE) {
        op.ino = s->ino;
        op.flags = kind == APPEND ? FS_WRITE_APPEND : 0;
        op.value = (struct bytes){(const uint8_t *)s->words,
                                  kind == APPEND ? sizeof *s->words : sizeof s->words};
        return op;
    }
    op.name = bytes_from(op.code != FS_LOOKUP ? s->temporary
                         : kind == REWRITE    ? s->own
                         : kind == APPEND     ? "log"
                                              : "shared");
    op.mode = op.code == FS_MKNOD ? FS_REG | 0644 : 0;
    op.ino2 = op.code == FS_RENAME ? op.ino : 0;
    op.name2 = bytes_from(op.code == FS_RENAME ? s->own : "");
    return op;
}

static void answered(struct request *request)
{
    struct saver *s = OWNER(request, struct saver, request);
    struct action *action = &s->all->actions[s->action];
    struct run *run = cluster_run(s->all->cluster);
    enum err err = request->err;
    const bool opened = request->op.code == FS_LOOKUP;
    if (request->op.code != FS_WRITE)
        s->ino = request->result.attr.ino;
    if (err == OK && request->op.code == FS_RENAME)
        action->replaced = request->result.attr2.ino;
    if (err == OK && request->op.code == FS_WRITE) {
        action->written = request->result.attr.ino;
        action->nameless = !request->result.attr.nlink;
    }
    request_end(request);
    if (err == ERR_NOSPC)
        run_broken(run, "progress", "saver %u finds the volume full", s->number);
    action->doubtful = sim_now(run->sim) - s->began_ns > s->all->cluster->contract.failover_ns / 8;
    action->done = err == OK && !steps[action->kind][++s->step];
    if (err != OK || action->done) {
        run_say(run, "saver", "%u: action %u of kind %u: %s", s->number, s->action, action->kind,
                err_name(err));
        s->action = 0;
    }
    const uint32_t most_ms = !s->action ? s->all->pause_ms : opened ? s->all->open_ms : 0;
    pause_for(s, most_ms ? run_below(run, most_ms) : 0);
}

static bool begin_action(struct saver *s)
{
    struct savers *all = s->all;
    struct run *run = cluster_run(all->cluster);
    if (run->healed || all->cluster->gave_up || all->action_count + 1 == ACTIONS_MAX)
        return false;
    s->action = ++all->action_count;
    s->step = 0;
    s->began_ns = sim_now(run->sim);
    all->actions[s->action] =
        (struct action){.kind = (enum action_kind)run_below(run, ACTION_KINDS), .saver = s->number};
    (void)snprintf(s->temporary, sizeof s->temporary, "new%u", s->action);
    for (uint32_t i = 0; i < FILE_WORDS; i++)
        s->words[i] = s->action;
    return true;
}

static void due(struct env_timer *timer)
{
    struct saver *s = OWNER(timer, struct saver, timer);
    struct executor *executor = remote_executor(s->all->cluster->agents[s->number].stack.remote);
    if (!s->action && !begin_action(s))
        return;
    request_begin(&s->request);
    s->request.op = next_op(s);
    s->request.done = answered;
    if (executor->ops->execute(executor, &s->request))
        answered(&s->request);
}

/* --- beginning and end --- */

static const struct fs_result *perform(struct savers *all, struct fs_op op)
{
    request_end(&all->request);
    request_begin(&all->request);
    all->request.op = op;
    all->request.op.cred.checked = true;
    all->request.into = (uint8_t *)all->words;
    enum err err = cluster_do(all->cluster, &all->request);
    if (err != OK) {
        run_broken(cluster_run(all->cluster), "error", "the savers' files: %s", err_name(err));
        all->request.result = (struct fs_result){0};
    }
    return &all->request.result;
}

static uint64_t make(struct savers *all, uint64_t dir, const char *name, enum fs_code code)
{
    uint32_t mode = code == FS_MKDIR ? 0755 : FS_REG | 0644;
    const struct fs_op op = {.code = code, .ino = dir, .name = bytes_from(name), .mode = mode};
    return perform(all, op)->attr.ino;
}

static bool is_at_rest(struct cluster *cluster)
{
    return !cluster_unrest(cluster);
}

struct savers *savers_new(struct cluster *cluster)
{
    const struct scenario *scenario = cluster_run(cluster)->scenario;
    uint32_t pause_ms = (uint32_t)scenario_option_number(scenario, "savers-ms", 0);
    if (!pause_ms)
        return NULL;
    struct savers *all = zalloc(sizeof *all + cluster->agent_count * sizeof *all->list);
    all->cluster = cluster;
    all->pause_ms = pause_ms;
    all->open_ms = (uint32_t)scenario_option_number(scenario, "savers-open-ms", 0);
    all->dir = make(all, FS_ROOT_INO, "saved", FS_MKDIR);
    make(all, all->dir, "log", FS_MKNOD);
    make(all, all->dir, "shared", FS_MKNOD);
    for (; all->count < cluster->agent_count; all->count++) {
        struct saver *s = &all->list[all->count];
        s->all = all;
        s->number = all->count;
        s->timer.fire = due;
        (void)snprintf(s->own, sizeof s->own, "own%u", s->number);
        make(all, all->dir, s->own, FS_MKNOD);
    }
    cluster_wait(cluster, is_at_rest, scenario->heal_ns);
    for (uint32_t i = 0; i < all->count; i++)
        pause_for(&all->list[i], 0);
    return all;
}

const char *savers_unrest(const struct savers *all)
{
    for (uint32_t i = 0; all && i < all->count; i++)
        if (all->list[i].action)
            return "a saver waits";
    return NULL;
}

void savers_free(struct savers *all)
{
    if (!all)
        return;
    for (struct saver *s = all->list; s < all->list + all->count; s++) {
        if (env_of(s))
            env_of(s)->ops->timer_stop(env_of(s), &s->timer);
        request_abandon(&s->request);
    }
    request_abandon(&all->request);
    free(all);
}

/* --- the oracle --- */

/* False: the file is no version of anything. */
static bool count_words(struct savers *all, uint32_t count, bool is_log)
{
    const uint32_t *words = all->words;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t times = 0;
        if (!words[i] || words[i] > all->action_count ||
            (!is_log && (words[i] != words[0] || count != FILE_WORDS)))
            return false;
        struct action *action = &all->actions[words[i]];
        for (uint32_t k = 0; is_log && k <= i; k++)
            times += words[k] == words[i];
        action->most = times > action->most ? times : action->most;
        action->files += is_log || i == 0;
    }
    return true;
}

static void read_files(struct savers *all)
{
    struct fs_op list = {.code = FS_READDIR, .ino = all->dir, .offset = 2, .length = 1};
    for (const struct fs_result *found; (found = perform(all, list))->entry_count;) {
        const struct fs_entry *entry = found->entries;
        const struct fs_op read = {
            .code = FS_READ, .ino = entry->attr.ino, .length = sizeof all->words};
        char name[FS_NAME_MAX + 1];
        (void)snprintf(name, sizeof name, "%.*s", (int)entry->name.len, entry->name.data);
        list.offset = entry->cookie;
        uint32_t count = (uint32_t)(perform(all, read)->length / sizeof *all->words);
        run_say(cluster_run(all->cluster), "saver", "%s has %u words, from %u", name, count,
                count ? all->words[0] : 0);
        if (!count_words(all, count, strncmp(name, "log", 3) == 0))
            run_broken(cluster_run(all->cluster), "convergence", "%s is a mixture", name);
    }
}

static bool writes_own(const struct action *action)
{
    return action->kind == REWRITE || action->kind == SAVE;
}

/* A mount that has given up its session guarantees may open a file that it has saved over, and then
 * write it at a replica that knows of the save. As in POSIX, such a write ends with the file. That
 * is no excuse if a version of the file lives on, as in a conflict copy. */
static bool wrote_replaced_file(const struct savers *all, const struct action *action)
{
    bool replaced = false;
    for (const struct action *other = all->actions + 1; action->nameless && other < action;
         other++) {
        if (other->written == action->written && other->files)
            return false;
        replaced |= other->replaced == action->written;
    }
    return replaced;
}

static const char *fault_of(const struct action *action, bool replaced)
{
    if (action->done && !action->files &&
        (action->kind == APPEND || (writes_own(action) && !replaced)))
        return "is lost";
    if (!action->doubtful && action->most > 1)
        return "is appended twice";
    if (!action->doubtful && action->done && action->kind == SCRATCH && action->files)
        return "has come back after its removal";
    return NULL;
}

void savers_inspect(struct savers *all)
{
    bool replaced[SCENARIO_CLIENTS_MAX] = {false};
    if (!all)
        return;
    read_files(all);
    for (uint32_t number = all->action_count; number > 0; number--) {
        const struct action *action = &all->actions[number];
        const char *fault =
            fault_of(action, replaced[action->saver] || wrote_replaced_file(all, action));
        if (fault)
            run_broken(cluster_run(all->cluster), "convergence", "what action %u wrote %s", number,
                       fault);
        replaced[action->saver] |= writes_own(action) && action->files;
    }
}
