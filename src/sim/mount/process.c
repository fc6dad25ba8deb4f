/* SPDX-License-Identifier: MIT
 *
 * process.c: the life of a simulated mount's process.
 *
 * The state machine frees its work only when that ends. So the process lists its timers and
 * requests, and a kill runs them all to their end, without any effect on the kernel.
 */
#include <stdlib.h>
#include <string.h>

#include "core/client/journal/restart.h"
#include "core/client/refs.h"
#include "core/contract/traits.h"
#include "sim/mount/mount_private.h"

#define TICK_NS UINT64_C(1000000)

/* --- timers --- */

struct process_timer {
    struct env_timer timer;
    LIST_ENTRY(process_timer) link;
    struct mount_process *process;
    struct env_timer *user;
};

static struct env *machine_of(struct env *env)
{
    return OWNER(env, struct mount_process, env)->mount->options.env;
}

static uint64_t wall_ns(struct env *env)
{
    return machine_of(env)->ops->wall_ns(machine_of(env));
}

static uint64_t mono_ns(struct env *env)
{
    return machine_of(env)->ops->mono_ns(machine_of(env));
}

static void timer_stop(struct env *env, struct env_timer *user)
{
    struct process_timer *own = user->impl;
    if (!own)
        return;
    machine_of(env)->ops->timer_stop(machine_of(env), &own->timer);
    LIST_REMOVE(own, link);
    free(own);
    user->impl = NULL;
}

static void timer_fire(struct env_timer *timer)
{
    const struct process_timer *own = OWNER(timer, struct process_timer, timer);
    struct env_timer *user = own->user;
    timer_stop(&own->process->env, user);
    user->fire(user);
}

static void timer_start(struct env *env, struct env_timer *user, uint64_t after_ns)
{
    struct process_timer *own = user->impl;
    if (!own) {
        own = user->impl = allocated(malloc(sizeof *own));
        *own = (struct process_timer){.timer.fire = timer_fire,
                                      .process = OWNER(env, struct mount_process, env),
                                      .user = user};
        LIST_INSERT_HEAD(&own->process->timers, own, link);
    }
    machine_of(env)->ops->timer_start(machine_of(env), &own->timer, after_ns);
}

/* --- requests --- */

struct process_request {
    LIST_ENTRY(process_request) link;
    struct request *request;
};

static void leave(struct request *request)
{
    struct process_request *own = request_pop(request);
    LIST_REMOVE(own, link);
    free(own);
}

static void request_done(struct request *request)
{
    leave(request);
    request->done(request);
}

static bool execute(struct executor *executor, struct request *request)
{
    struct mount_process *process = OWNER(executor, struct mount_process, executor);
    if (!process->remote) {
        request->err = ERR_IO;
        return true;
    }
    const struct executor_ops *ops = executor->inner->ops;
    struct process_request *own = allocated(malloc(sizeof *own));
    own->request = request;
    LIST_INSERT_HEAD(&process->requests, own, link);
    request_push(request, own, request_done);
    const bool over = (request->op.code ? ops->execute : ops->sync)(executor->inner, request);
    if (over)
        leave(request);
    return over;
}

static void fail(const struct process_request *own)
{
    struct request *request = own->request;
    while (request_owner(request) != own)
        request_pop(request);
    request->err = ERR_IO;
    request_done(request);
}

/* --- what the client asks of it, as in node/mount/client_events.c --- */

static void cover(void *inodes, uint64_t ino)
{
    range_set_cover(inodes, ino);
}

void sim_mount_references(const struct sim_mount *mount, struct range_set *inodes)
{
    agent_each(mount->process->cache.agent, cover, inodes);
}

uint32_t sim_mount_holds(struct sim_mount *mount, uint64_t *inos, uint32_t count)
{
    struct kernel_cache *cache = &mount->process->cache;
    uint32_t known = 0;
    for (uint32_t i = 0; i < count; i++)
        if (agent_knows(cache->agent, inos[i]))
            inos[known++] = inos[i];
    kernel_evict(cache, inos, known);
    return known;
}

struct recalling {
    struct mount_process *process;
    uint64_t token; /* 0: nobody waits */
};

static void recalled(void *ctx, const uint64_t *used, uint32_t count)
{
    struct recalling *recalling = ctx;
    (void)used;
    (void)count;
    if (recalling->token && recalling->process->remote)
        remote_forgotten(recalling->process->remote, recalling->token);
    free(recalling);
}

void sim_mount_recall(struct sim_mount *mount, const uint64_t *inos, uint32_t count, uint64_t token)
{
    struct recalling *recalling = allocated(malloc(sizeof *recalling));
    *recalling = (struct recalling){mount->process, token};
    kernel_recall(&mount->process->cache, inos, count, recalled, recalling);
}

static void recall_all(struct sim_mount *mount, kernel_recall_done *done)
{
    uint64_t *inos = zarray(mount->inodes.count, sizeof *inos);
    for (uint32_t i = 0; i < mount->inodes.count; i++)
        inos[i] = vfs_inode_at(mount, i)->ino;
    kernel_recall(&mount->process->cache, inos, mount->inodes.count, done, mount);
    free(inos);
}

static void nobody_waits(void *mount, const uint64_t *used, uint32_t count)
{
    (void)mount;
    (void)used;
    (void)count;
}

void sim_mount_recall_all(struct sim_mount *mount)
{
    if (mount->process)
        recall_all(mount, nobody_waits);
}

static void awake(void *mount, const uint64_t *used, uint32_t count)
{
    (void)used;
    (void)count;
    ((struct sim_mount *)mount)->wakings--;
}

void sim_mount_wake(struct sim_mount *mount, uint64_t slept_ns)
{
    mount->slept_ns += slept_ns;
    if (!mount->process)
        return;
    mount->wakings++;
    recall_all(mount, awake);
}

/* --- SM1, as in io/fuse/resume.c --- */

struct saved_name {
    uint32_t number;
    uint64_t dir, ino;
    char text[VFS_NAME];
};
static const struct hash_shape saved_shape = {sizeof(uint32_t), sizeof(struct saved_name)};

uint32_t process_save_name(struct kernel_cache *cache, const struct kernel_dentry *dentry)
{
    struct sim_mount *mount = OWNER(cache, struct mount_process, cache)->mount;
    if (!mount->process->remote)
        return 0;
    if (dentry->saved)
        hash_remove(&mount->saved_names, saved_shape, &dentry->saved);
    if (!dentry->ino)
        return 0;
    const uint32_t number = ++mount->last_saved;
    struct saved_name *saved = hash_add(&mount->saved_names, saved_shape, &number, NULL);
    INVARIANT(dentry->name.len < VFS_NAME);
    saved->dir = dentry->dir;
    saved->ino = dentry->ino;
    memcpy(saved->text, dentry->name.data, dentry->name.len);
    return number;
}

static void inherit_names(struct sim_mount *mount)
{
    for (uint32_t i = mount->saved_names.count; i-- > 0;) {
        const struct saved_name saved = ((struct saved_name *)mount->saved_names.entries)[i];
        kernel_inherit_name(
            &mount->process->cache,
            &(struct kernel_dentry){saved.dir, saved.ino, bytes_from(saved.text), saved.number});
    }
}

static void inherit_inodes(struct sim_mount *mount)
{
    const struct contract *contract = mount->options.contract;
    struct kernel_cache *cache = &mount->process->cache;
    const uint64_t usual = contract_timing(contract).failover / 2;
    const uint64_t lease = contract->lease_ns > usual ? contract->lease_ns : usual;
    for (uint32_t i = 0; i < mount->inodes.count; i++) {
        const struct vfs_inode *inode = vfs_inode_at(mount, i);
        for (uint64_t n = 0; n < inode->lookups; n++)
            agent_ref(cache->agent, inode->ino);
        agent_note(cache->agent, inode->ino)->name_leased = inode->name_leased;
    }
    kernel_inherit(cache, vfs_now(mount) + (contract->page_cache ? lease : 0));
}

static void inherit_files(struct kernel_cache *cache, const struct vfs_thread *thread)
{
    for (const struct vfs_file *file = thread->table; file < thread->table + VFS_FILES; file++) {
        if (file->access == VFS_LISTING)
            kernel_inherit_listing(cache, file->inode->ino);
        if (file->access == VFS_CACHED)
            kernel_inherit_cached(cache, file->inode->ino);
        if (file->access == VFS_DIRECT) {
            kernel_watch(cache, file->inode->ino, file->handle, true);
            kernel_fills_pages(cache, file->inode->ino);
        }
    }
}

static void inherit(struct sim_mount *mount)
{
    uint64_t *tokens = zarray(mount->options.threads, sizeof *tokens);
    uint32_t count = 0;
    INVARIANT(remote_is_resumed(mount->process->remote)); /* no fault damages the journal */
    inherit_inodes(mount);
    inherit_names(mount);
    for (uint32_t i = 0; i < mount->options.threads; i++) {
        inherit_files(&mount->process->cache, &mount->threads[i]);
        if (mount->threads[i].state == VFS_ASKING)
            tokens[count++] = mount->threads[i].asked;
    }
    remote_expect(mount->process->remote, tokens, count);
    free(tokens);
}

/* --- beginning and end --- */

static void open_cache(struct mount_process *process)
{
    const struct contract *contract = process->mount->options.contract;
    const struct agent_limits limits = agent_limits_default();
    const bool editions = process->mount->volume.close_to_open;
    process->cache = (struct kernel_cache){
        .ops = &sim_kernel_ops,
        .env = &process->env,
        .options = {.direct = true,
                    .leases = contract->access != ACCESS_REMOTE && !contract->expire_ns,
                    .forks = contract_traits(contract)->independent,
                    .editions = editions,
                    .lease_ns = contract->lease_ns,
                    .tick_ns = TICK_NS}};
    if (!editions && !contract->expire_ns)
        process->cache.paging = contract->page_cache ? KERNEL_PAGING_ON : KERNEL_PAGING_OFF;
    enum err err = agent_new(&process->env, &process->executor, &limits, &process->cache.agent);
    INVARIANT(err == OK);
}

void sim_mount_start(struct sim_mount *mount, struct remote *remote, struct executor *executor)
{
    static const struct env_ops env_ops = {.wall_ns = wall_ns,
                                           .mono_ns = mono_ns,
                                           .timer_start = timer_start,
                                           .timer_stop = timer_stop};
    static const struct executor_ops executor_ops = {.execute = execute, .sync = execute};
    INVARIANT(!mount->process);
    mount->process = allocated(malloc(sizeof *mount->process));
    *mount->process = (struct mount_process){
        .mount = mount,
        .remote = remote,
        .env.ops = &env_ops,
        .executor = {.ops = &executor_ops, .inner = executor, .reclaims = true}};
    open_cache(mount->process);
    if (mount->inherited)
        inherit(mount);
    mount->inherited = true;
    for (uint32_t i = 0; i < mount->options.threads; i++)
        if (mount->threads[i].state == VFS_ASKING)
            requests_receive(&mount->threads[i]);
}

void sim_mount_kill(struct sim_mount *mount)
{
    struct mount_process *process = mount->process;
    process->remote = NULL;
    for (uint32_t i = 0; i < mount->inodes.count; i++) {
        struct vfs_inode *inode = vfs_inode_at(mount, i);
        inode->name_leased = agent_note(process->cache.agent, inode->ino)->name_leased;
    }
    kernel_sever(&process->cache);
    notifications_wake(process);
    while (!LIST_EMPTY(&process->requests))
        fail(LIST_FIRST(&process->requests));
    while (!LIST_EMPTY(&process->timers))
        timer_fire(&LIST_FIRST(&process->timers)->timer);
    kernel_free(&process->cache);
    agent_abandon(process->cache.agent);
    free(process);
    mount->process = NULL;
}
