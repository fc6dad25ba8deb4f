/* SPDX-License-Identifier: MIT
 *
 * overlay.c: see overlay.h.
 *
 * Invariants
 *   OL1  Only a revalidation by overlayfs gets a former file, and without a timeout. The kernel
 *        merely compares that answer with an entry that it has, so no path leads to a wrong file.
 *   OL2  If the name has a new file, the request does not say which of the two is meant. The thread
 *        gets the new one first. The kernel rejects a mismatch with a FORGET, and repeats the
 *        system call once; that repetition gets the former file.
 */
#include "io/fuse/overlay.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "io/fuse/private.h"

#define SWEEP_LEAST 1024u
#define FORMER_MOST (1u << 18) /* after a sweep; the links of further files get ESTALE */
#define PAUSE_NS    UINT64_C(1000000)
#define PAUSES_MOST 50
#define TOGETHER_NS UINT64_C(2000000)
#define REPEAT_NS   UINT64_C(10000000000)

/* Which of these a stack shows depends on how the kernel was compiled. */
static const char *const revalidating[] = {"ovl_dentry_revalidate", "ovl_revalidate_real", NULL};

struct former {
    uint64_t name, ino;
};
static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct former)};

static uint64_t name_of(uint64_t dir, struct bytes text)
{
    return checksum64(text.data, text.len, dir);
}

/* --- former names --- */

static void sweep(struct mount *mount)
{
    struct hash_table *table = &mount->overlay.former;
    for (uint32_t i = table->count; i-- > 0;) {
        const struct former former = ((const struct former *)table->entries)[i];
        if (!agent_knows(mount->agent, former.ino) || table->count > FORMER_MOST)
            hash_remove(table, shape, &former.name);
    }
    mount->overlay.sweep_at = 2 * table->count;
}

/* The whiteouts of overlayfs are links to one character device. */
void overlay_removed(const struct call *call)
{
    struct overlay *overlay = &call->mount->overlay;
    const struct fs_op *op = &call->request.op;
    const bool renames = op->code == FS_RENAME;
    const struct fs_attr *file = renames ? &call->request.result.attr2 : &call->request.result.attr;
    if (call->request.err != OK || !file->nlink || S_ISCHR(file->mode) ||
        (op->flags & FS_RENAME_EXCHANGE))
        return;
    const uint64_t name = renames ? name_of(op->ino2, op->name2) : name_of(op->ino, op->name);
    if (overlay->former.count >= overlay->sweep_at + SWEEP_LEAST)
        sweep(call->mount);
    ((struct former *)hash_add(&overlay->former, shape, &name, NULL))->ino = file->ino;
}

static uint64_t asked_name(const struct call *call)
{
    return name_of(call->node, call->request.op.name);
}

/* 0: there is none that the kernel still has. */
static uint64_t former_file(const struct call *call)
{
    const struct hash_table *table = &call->mount->overlay.former;
    if (!table->count)
        return 0;
    const uint64_t name = asked_name(call);
    const struct former *former = hash_find(table, shape, &name);
    return former && agent_knows(call->mount->agent, former->ino) ? former->ino : 0;
}

/* --- answering --- */

static struct overlay_asker *asker_of(const struct call *call)
{
    return &call->mount->overlay.askers[call->who % OVERLAY_ASKERS];
}

static void reply_former(struct call *call)
{
    const struct fs_attr *attr = &call->request.result.attr;
    struct fuse_entry_param entry;
    if (reply_failed(call))
        return;
    stale_ref(call, attr);
    entry_param(call->mount, attr, &entry);
    change_keep(call, attr);
    entry.entry_timeout = entry.attr_timeout = 0; /* OL1 */
    reply_inode(call, &entry);
}

static void describe_former(struct call *call)
{
    struct fs_op *op = &call->request.op;
    *op = (struct fs_op){.code = FS_GETATTR, .ino = former_file(call), .cred = op->cred};
    INVARIANT(op->ino != 0);
    call_run(call, reply_former);
}

static void revalidated(struct call *call)
{
    struct request *request = &call->request;
    if ((request->err == ERR_NOENT || request->err == ERR_STALE) && former_file(call)) {
        request_again(request);
        describe_former(call);
        return;
    }
    if (request->err == OK) {
        const uint64_t now = call->mount->overlay.told_ns = uv_hrtime();
        *asker_of(call) = (struct overlay_asker){.name = asked_name(call),
                                                 .ino = request->result.attr.ino,
                                                 .told_ns = now,
                                                 .who = call->who};
    }
    call->looked_up(call);
}

/* OL2. A FORGET names no thread. One that is wrongly suspected only repeats its call. */
void overlay_forgotten(struct mount *mount, uint64_t ino, uint64_t count)
{
    struct overlay_asker *askers = mount->overlay.askers;
    uint64_t last = 0;
    if (count != 1 || mount->now_ns > mount->overlay.told_ns + REPEAT_NS)
        return;
    for (uint32_t i = 0; i < OVERLAY_ASKERS; i++)
        if (askers[i].ino == ino && !askers[i].rejected && askers[i].told_ns > last)
            last = askers[i].told_ns;
    for (uint32_t i = 0; i < OVERLAY_ASKERS; i++)
        askers[i].rejected |= askers[i].ino == ino && askers[i].told_ns + TOGETHER_NS > last;
}

struct pause {
    struct env_timer timer;
    struct call *call;
};

static void decide(struct call *call);

static void pause_over(struct env_timer *timer)
{
    struct pause *pause = OWNER(timer, struct pause, timer);
    struct call *call = pause->call;
    call->mount->env->ops->timer_stop(call->mount->env, timer);
    free(pause);
    decide(call);
}

/* The kernel queues a FORGET apart from other requests, which can overtake it. */
static void decide(struct call *call)
{
    struct mount *mount = call->mount;
    struct overlay_asker *asker = asker_of(call);
    const enum caller_place place =
        former_file(call) ? caller_place(call->who, revalidating) : CALLER_ELSEWHERE;
    const bool repeats = place == CALLER_WITHIN && asker->who == call->who &&
                         asker->name == asked_name(call) &&
                         uv_hrtime() < asker->told_ns + REPEAT_NS;
    const bool early =
        place == CALLER_RUNNING || (repeats && !asker->rejected && mount_has_unread(mount));
    if (early && call->tries-- > 0) {
        struct pause *pause = allocated(malloc(sizeof *pause));
        *pause = (struct pause){.timer.fire = pause_over, .call = call};
        mount->env->ops->timer_start(mount->env, &pause->timer, PAUSE_NS);
    } else if (repeats && asker->rejected) {
        *asker = (struct overlay_asker){0};
        describe_former(call);
    } else {
        call_run(call, place == CALLER_WITHIN ? revalidated : call->looked_up);
    }
}

void overlay_look_up(struct call *call, void (*reply)(struct call *call))
{
    call->looked_up = reply;
    call->tries = PAUSES_MOST;
    decide(call);
}
