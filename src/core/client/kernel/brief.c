/* SPDX-License-Identifier: MIT
 *
 * brief.c: names that the kernel keeps for a moment.
 *
 * Whoever opens a file asks for each directory on its path first, and whoever lists a directory
 * looks at what is in it next. Expiring a name costs too much in a busy directory. But a name that
 * is kept for a few milliseconds needs no expiry: who wants to change it waits. One question then
 * serves all paths of these milliseconds, and a listing serves all that it names.
 *
 * Definitions
 *   alone   request.alone: no other machine sees a change of what was found, or of the directory
 *           that it was found in, before both have been recalled
 *   shared  a name under a promise, where this machine is not alone: others change nothing about it
 *           before both have been recalled, but they see at once what this machine changes
 *   taken in   by the thread that asked, when it gets to run: then the time of a name begins. That
 *           is certain when the thread asks for something else
 *
 * Invariants
 *   P1  The kernel keeps a name for KEEP_NS when there is a promise about what has it, and the
 *       directory that it is in; one of a listing for LISTED_NS: who looks at all of them needs
 *       that long.
 *   P2  A recall of either is over when the name has run out: counted from when it was taken in,
 *       and two ticks of the kernel longer, which rounds up; or, when that is not certain,
 *       KERNEL_MARGIN_NS after it was told.
 *   P3  Before this machine removes or replaces a shared name itself, that has run out. Where it is
 *       alone others learn of it by a recall, but for a rename into another directory, which they
 *       may see there. It is asked for when the names of the old one have run out, and those in it.
 *   P4  Who has had to wait for names does not soon have to again: what was recalled while they
 *       were kept rests for REST_NS, and so do all shared ones.
 *   P5  What the kernel may have under a name that it keeps is known here: before it is removed or
 *       replaced, its attributes are dropped (attributes.c, K3).
 */
#include <stdlib.h>

#include "core/client/kernel/kernel_private.h"

#define MS        UINT64_C(1000000)
#define KEEP_NS   UINT64_C(10000000)
#define LISTED_NS UINT64_C(30000000)
#define PROMPT_NS UINT64_C(5000000) /* a thread heard of again so soon has not been late */

/* How much longer than it was told the kernel may keep a name, if the thread was prompt. */
static uint64_t longer_ns(const struct kernel_cache *cache)
{
    return PROMPT_NS + 2 * cache->options.tick_ns;
}

/* Until when the kernel was told to keep its name, or one in it; 0: it does not. A note may be so
 * old that its milliseconds have begun anew. */
static uint64_t until_of(const struct ref_note *note, uint64_t now)
{
    int32_t left = note->named ? (int32_t)(note->named - (uint32_t)(now / MS)) : INT32_MIN;
    bool sound = left > -(int32_t)(KERNEL_MARGIN_NS / MS) && left <= (int32_t)(LISTED_NS / MS) + 1;
    return sound ? (uint64_t)((int64_t)(now / MS) + left) * MS : 0;
}

static void note_kept(struct ref_note *note, uint64_t now, uint64_t until)
{
    uint32_t ms = (uint32_t)(until / MS) + 1;
    if (until_of(note, now) < until)
        note->named = ms ? ms : 1;
}

/* Are both as the answer says, and may names of them be kept? */
static bool may_keep(const struct kernel_call *call, uint64_t ino, uint64_t now)
{
    struct kernel_cache *cache = call->cache;
    const struct ref_note *note = agent_note(cache->agent, ino);
    const struct known_inode *inode = known_inode(cache, ino);
    return note && !note->number && kernel_unchanged(cache, ino, call->began) &&
           (!inode || now >= inode->brief_from) && !cache->ops->varies(cache, ino);
}

uint64_t brief_timeout(struct kernel_call *call, struct known_name *name, bool is_dir)
{
    struct kernel_cache *cache = call->cache;
    const struct request *request = call->request;
    const uint64_t parent = call->ino, now = now_ns(cache);
    const uint64_t keep = request->op.code == FS_READDIR ? LISTED_NS : KEEP_NS;
    INVARIANT(name->ino != 0 && name->dir == call->nodeid); /* P5 */
    if (request->keep_ns <= 2 * KERNEL_MARGIN_NS || !call->who || name->dir != parent ||
        (cache->options.editions && !is_dir) || (!request->alone && now < cache->shared_from) ||
        !may_keep(call, parent, now) || !may_keep(call, name->ino, now) ||
        dentries_are_changing(cache, parent))
        return 0;
    name->shared = !request->alone || (name->shared && now < name->brief_until);
    name->brief_until = later(name->brief_until, now + keep + KERNEL_MARGIN_NS);
    note_kept(agent_note(cache->agent, parent), now, now + keep);
    note_kept(agent_note(cache->agent, name->ino), now, now + keep);
    struct known_thread *thread = known_thread_add(cache, call->who);
    thread->brief.told = now;
    thread->brief.until = now + keep;
    return keep;
}

void brief_applied(struct kernel_cache *cache, struct known_thread *thread)
{
    if (!thread->brief.until)
        return;
    const uint64_t delay = now_ns(cache) - thread->brief.told;
    if (delay >= PROMPT_NS)
        cache->late_until =
            later(cache->late_until, thread->brief.until + delay + longer_ns(cache));
    thread->brief.until = 0;
}

/* --- running out --- */

/* P2, of what was told to be kept `until` then. 0: it has run out. */
static uint64_t runs_out(struct kernel_cache *cache, uint64_t until)
{
    const struct known_thread *threads = cache->threads.table.entries;
    if (until == 0)
        return 0;
    uint64_t now = now_ns(cache), over = later(until + longer_ns(cache), cache->late_until);
    for (uint32_t i = 0; i < cache->threads.table.count; i++) /* of whom it is not certain */
        if (threads[i].brief.until)
            over = later(over, threads[i].brief.until + KERNEL_MARGIN_NS);
    if (over <= now)
        return 0;
    cache->shared_from = now + REST_NS; /* P4 */
    return over;
}

uint64_t brief_recall(struct kernel_cache *cache, uint64_t ino)
{
    const struct ref_note *note = agent_note(cache->agent, ino);
    uint64_t now = now_ns(cache), over = runs_out(cache, note ? until_of(note, now) : 0);
    if (over)
        known_inode_add(cache, ino)->brief_from = now + REST_NS; /* P4 */
    return over;
}

struct pause {
    struct env_timer timer;
    struct kernel_call *call;
};

static void go_on(struct env_timer *timer)
{
    struct pause *pause = OWNER(timer, struct pause, timer);
    struct kernel_call *call = pause->call;
    struct env *env = call->cache->env;
    env->ops->timer_stop(env, timer);
    free(pause);
    call->cache->ops->admit(call, dentries_verdict(call));
}

static uint64_t leaves(struct kernel_cache *cache, uint64_t dir, struct bytes text)
{
    const struct known_name *name = known_name(cache, dir, text);
    const bool shared = name && name->shared && now_ns(cache) < name->brief_until;
    return shared ? runs_out(cache, name->brief_until - KERNEL_MARGIN_NS) : 0;
}

/* P3. */
bool brief_delay(struct kernel_call *call)
{
    struct kernel_cache *cache = call->cache;
    const struct fs_op *op = &call->request->op;
    if (op->code != FS_UNLINK && op->code != FS_RMDIR && op->code != FS_RENAME)
        return false;
    uint64_t until = leaves(cache, op->ino, op->name);
    if (op->code == FS_RENAME)
        until = later(until, leaves(cache, op->ino2, op->name2));
    if (op->code == FS_RENAME && op->ino != op->ino2)
        until = later(until, brief_recall(cache, op->ino));
    const uint64_t now = now_ns(cache);
    if (until <= now)
        return false;
    struct pause *pause = allocated(malloc(sizeof *pause));
    *pause = (struct pause){.timer.fire = go_on, .call = call};
    cache->env->ops->timer_start(cache->env, &pause->timer, until - now);
    return true;
}
