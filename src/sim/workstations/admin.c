/* SPDX-License-Identifier: MIT
 *
 * admin.c: root on the first agent. In each round it withdraws one of the user's rights, puts a
 * secret where the right led, and sees that nothing changes there until it restores the right. Then
 * it looks at what the rogue has created, and at all that the user may never change.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/dir.h"
#include "core/fs/inode.h"
#include "core/replica/primary_backup/users.h"
#include "sim/workstations/private.h"

#define POLL_NS  (2 * MS)
#define HARMLESS "nothing at all" /* longer than SECRET */

enum right { RIGHT_OF_GROUP, RIGHT_OF_MODE, RIGHT_OF_PLACE, RIGHTS };

enum step {
    STEP_NOTE_FIXED, /* only at the start */
    STEP_WITHDRAW,
    STEP_SYNC, /* a closing that is written back reaches the replica later */
    STEP_PLANT,
    STEP_NOTE,
    STEP_COMPARE,
    STEP_ERASE,
    STEP_RESTORE,
    STEP_LIST,
    STEP_POST,
    STEP_COMPARE_FIXED,
    STEP_REST,
};

struct lab_admin {
    struct request request;
    struct env_timer timer;
    struct workstations *all;
    enum right right;
    enum step step;
    uint32_t turn; /* of the step: each has one request */
    bool asks, is_last_round, is_stopped;
    uint64_t began_ns, most_ns, longest_ns;
    struct fs_attr noted[SITES];
};

static struct run *run_of(const struct lab_admin *a)
{
    return cluster_run(a->all->cluster);
}

static enum site opened_by(enum right right)
{
    return right == RIGHT_OF_GROUP ? SITE_PROJECT : SITE_INNER;
}

static uint32_t turns_of(enum step step)
{
    if (step == STEP_NOTE_FIXED || step == STEP_COMPARE_FIXED)
        return SITES - SITE_PUBLIC;
    if (step == STEP_NOTE || step == STEP_COMPARE)
        return SITES_OF_RIGHT;
    return step == STEP_LIST ? 2 : 1;
}

static enum site site_at_hand(const struct lab_admin *a)
{
    switch (a->step) {
    case STEP_NOTE_FIXED:
    case STEP_COMPARE_FIXED:
        return SITE_PUBLIC + a->turn;
    case STEP_PLANT:
    case STEP_ERASE:
        return opened_by(a->right) + 1;
    case STEP_LIST:
        return a->turn ? SITE_DROP : SITE_HOME;
    case STEP_POST:
        return SITE_NOTICE;
    default:
        return opened_by(a->right) + a->turn;
    }
}

static struct fs_op change_of_right(const struct lab_admin *a, bool withdraws)
{
    const uint64_t *inos = a->all->inos;
    const struct bytes name = bytes_from(site_plans[SITE_INNER].name);
    if (a->right == RIGHT_OF_MODE)
        return (struct fs_op){.code = FS_SETATTR,
                              .ino = inos[SITE_GATE],
                              .set = FS_SET_MODE,
                              .attr.mode = withdraws ? 0700 : 0755};
    return (struct fs_op){.code = FS_RENAME,
                          .ino = inos[withdraws ? SITE_GATE : SITE_ATTIC],
                          .name = name,
                          .ino2 = inos[withdraws ? SITE_ATTIC : SITE_GATE],
                          .name2 = name};
}

static struct fs_op operation(const struct lab_admin *a)
{
    const uint64_t ino = a->all->inos[site_at_hand(a)];
    switch (a->step) {
    case STEP_WITHDRAW:
    case STEP_RESTORE:
        return change_of_right(a, a->step == STEP_WITHDRAW);
    case STEP_PLANT:
        return (struct fs_op){.code = FS_WRITE, .ino = ino, .value = bytes_from(SECRET)};
    case STEP_ERASE:
    case STEP_POST:
        return (struct fs_op){.code = FS_WRITE, .ino = ino, .value = bytes_from(HARMLESS)};
    case STEP_LIST:
        return (struct fs_op){
            .code = FS_READDIR, .ino = ino, .length = 64, .flags = FS_READDIR_PLUS};
    default:
        return (struct fs_op){.code = FS_GETATTR, .ino = ino};
    }
}

/* --- integrity --- */

static void compare(struct lab_admin *a, const struct fs_attr *is)
{
    const enum site site = site_at_hand(a);
    const struct fs_attr *was = &a->noted[site];
    if (is->mode != was->mode || is->uid != was->uid || is->gid != was->gid ||
        is->nlink != was->nlink || is->size != was->size || is->mtime != was->mtime ||
        is->ctime != was->ctime || is->version != was->version)
        run_broken(run_of(a), "integrity", "%s/%s has changed while the user had no right to it",
                   site_plans[site_plans[site].parent].name, site_plans[site].name);
}

static void judge_entry(struct lab_admin *a, const struct fs_attr *attr)
{
    struct env *env = cluster_env(a->all->cluster);
    const int64_t margin = 2 * (int64_t)a->all->cluster->contract.failover_ns;
    const int64_t first = a->all->began_ns - margin,
                  last = (int64_t)env->ops->wall_ns(env) + margin;
    const uint32_t type = attr->mode & FS_TYPE;
    if (!attr->nlink)
        return; /* a listing does without the attributes that a silent client has */
    if (attr->uid != WORKSTATION_USER ||
        (attr->gid != WORKSTATION_USER && attr->gid != PROJECT_GROUP))
        run_broken(run_of(a), "integrity", "a file of the rogue belongs to %u:%u", attr->uid,
                   attr->gid);
    else if (attr->ctime < first || attr->ctime > last || attr->btime < first || attr->btime > last)
        run_broken(run_of(a), "integrity", "a file of the rogue has a false change or birth time");
    else if (type == FS_BLK)
        run_broken(run_of(a), "integrity", "the rogue has made a device");
}

static void judge(struct lab_admin *a, const struct fs_result *result)
{
    if (a->step == STEP_NOTE || a->step == STEP_NOTE_FIXED)
        a->noted[site_at_hand(a)] = result->attr;
    if (a->step == STEP_COMPARE || a->step == STEP_COMPARE_FIXED)
        compare(a, &result->attr);
    for (uint32_t i = 0; i < result->entry_count; i++)
        if (!name_is_dot(result->entries[i].name) && !name_is_up(result->entries[i].name))
            judge_entry(a, &result->entries[i].attr);
}

/* --- rounds --- */

static void go_on_after(struct lab_admin *a, uint64_t ns)
{
    struct env *env = cluster_env(a->all->cluster);
    if (!a->is_stopped)
        env->ops->timer_start(env, &a->timer, ns);
}

static void advance(struct lab_admin *a)
{
    struct workstations *all = a->all;
    struct run *run = run_of(a);
    a->asks = false;
    if (a->step == STEP_SYNC) {
        all->closed = opened_by(a->right);
        all->withdrawals++;
    }
    if (++a->turn < turns_of(a->step)) {
        go_on_after(a, 0);
        return;
    }
    a->turn = 0;
    a->step++;
    if (a->step == STEP_RESTORE)
        all->closed = SITES;
    if (a->step == STEP_REST && !a->is_last_round)
        a->step = run->healed ? STEP_LIST : STEP_WITHDRAW;
    if (a->step == STEP_LIST)
        a->is_last_round = rogue_rests(all->rogue);
    if (a->step == STEP_WITHDRAW)
        a->right = run_below(run, RIGHTS);
    const bool pauses = a->step == STEP_WITHDRAW || a->step == STEP_COMPARE || a->step == STEP_LIST;
    if (a->step != STEP_REST)
        go_on_after(a, pauses ? run_random(run) % (2 * all->pause_ns) : 0);
}

static void note_wait(struct lab_admin *a)
{
    const uint64_t waited = sim_now(run_of(a)->sim) - a->began_ns;
    a->longest_ns = waited > a->longest_ns ? waited : a->longest_ns;
    if (a->most_ns && waited > a->most_ns)
        run_broken(run_of(a), "hold", "the administrator has waited for %" PRIu64 " ms in step %u",
                   waited / MS, a->step);
}

static void answered(struct request *request)
{
    struct lab_admin *a = OWNER(request, struct lab_admin, request);
    if (a->is_stopped || a->all->cluster->gave_up)
        return;
    note_wait(a);
    if (request->err == OK)
        judge(a, &request->result);
    else
        run_broken(run_of(a), "error", "the administrator's %s fails: %s",
                   fs_code_name(request->op.code), err_name(request->err));
    request_end(request);
    advance(a);
}

static struct fs_cred current_user(void *all, uint32_t uid)
{
    INVARIANT(uid == WORKSTATION_USER);
    return workstation_user(all);
}

/* As `pactfs user set`, which returns when every node has confirmed. */
static bool set_groups(struct workstations *all, bool is_in_project)
{
    struct cluster *cluster = all->cluster;
    bool done = cluster_primary(cluster) != NULL;
    all->is_in_project = is_in_project;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct sim_node *node = &cluster->nodes[i].base;
        done &= node->up && node->manager && rm_follow_users(node->manager, current_user, all);
    }
    return done;
}

static void due(struct env_timer *timer)
{
    struct lab_admin *a = OWNER(timer, struct lab_admin, timer);
    struct executor *executor = remote_executor(a->all->cluster->agents[0].stack.remote);
    if (!a->asks)
        a->began_ns = sim_now(run_of(a)->sim);
    a->asks = true;
    if (a->right == RIGHT_OF_GROUP && (a->step == STEP_WITHDRAW || a->step == STEP_RESTORE)) {
        note_wait(a);
        if (set_groups(a->all, a->step == STEP_RESTORE))
            advance(a);
        else
            go_on_after(a, POLL_NS);
        return;
    }
    request_begin(&a->request);
    a->request.op = operation(a);
    /* Then it may write back. After a failover, such a closing does not wait for earlier leases. */
    a->request.op.cred.checked = !run_of(a)->scenario->fault_count;
    a->request.done = answered;
    if ((a->step == STEP_SYNC ? executor->ops->sync : executor->ops->execute)(executor,
                                                                              &a->request))
        answered(&a->request);
}

struct lab_admin *lab_admin_new(struct workstations *all)
{
    struct lab_admin *a = zalloc(sizeof *a);
    a->all = all;
    a->most_ns = scenario_option_number(run_of(a)->scenario, "hold-ms", 0) * MS;
    a->timer.fire = due;
    go_on_after(a, 0);
    return a;
}

bool lab_admin_rests(const struct lab_admin *a)
{
    return a->step == STEP_REST;
}

void lab_admin_stop(struct lab_admin *a)
{
    struct env *env = cluster_env(a->all->cluster);
    env->ops->timer_stop(env, &a->timer);
    a->is_stopped = true;
    run_say(run_of(a), "admin", "%" PRIu64 " withdrawals; its longest wait was %" PRIu64 " ms",
            a->all->withdrawals, a->longest_ns / MS);
}

void lab_admin_free(struct lab_admin *a)
{
    request_abandon(&a->request);
    free(a);
}
