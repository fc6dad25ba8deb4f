/* SPDX-License-Identifier: MIT
 *
 * threads.c: what each thread has looked up, and whether it has applied its last reply.
 *
 * The thread that sent a request applies the reply to the kernel's caches, whenever it next runs.
 * A *receipt* is expected from that thread, and counts as given once it is known to have run.
 *
 * Invariants
 *   RC1  A thread has one receipt at most: it applies a reply before it sends its next request.
 *   RC2  Writing a reply makes its thread runnable, and the kernel does not sleep interruptibly
 *        before it has applied the reply. So a thread that sleeps, is stopped or has ended has
 *        applied it; so has one that has used the processor for RUN_TICKS since.
 *   RC3  Time alone proves nothing about a runnable thread: it may starve. Any other thread is
 *        given KERNEL_MARGIN_NS.
 *   RC4  A pinned file had its name during the thread's present open(2), so that call may find it
 *        although it was removed since. The pin ends with the lookup, the opening, or PIN_NS.
 */
#include "core/client/kernel/kernel_private.h"

#define RUN_TICKS   3u /* user and system time are each rounded down */
#define SWEEP_LEAST 128u
#define PIN_NS      UINT64_C(10000000000)

static const struct hash_shape shape = {sizeof(uint32_t), sizeof(struct known_thread)};

static struct known_thread *thread_at(const struct kernel_cache *cache, uint32_t index)
{
    INVARIANT(index < cache->threads.table.count);
    return &((struct known_thread *)cache->threads.table.entries)[index];
}

static void sweep(struct kernel_cache *cache)
{
    for (uint32_t i = cache->threads.table.count; i-- > 0;) {
        const struct known_thread thread = *thread_at(cache, i);
        if (!cache->ops->thread_has_ended(cache, thread.who))
            continue;
        if (thread.brief.until) /* brief.c, P2 */
            cache->late_until = later(cache->late_until, thread.brief.until + KERNEL_MARGIN_NS);
        hash_remove(&cache->threads.table, shape, &thread.who);
    }
    cache->threads.sweep_at = 2 * cache->threads.table.count;
}

struct known_thread *known_thread(const struct kernel_cache *cache, uint32_t who)
{
    return hash_find(&cache->threads.table, shape, &who);
}

struct known_thread *known_thread_add(struct kernel_cache *cache, uint32_t who)
{
    INVARIANT(who != 0);
    if (cache->threads.table.count >= cache->threads.sweep_at + SWEEP_LEAST)
        sweep(cache);
    return hash_add(&cache->threads.table, shape, &who, NULL);
}

/* --- receipts --- */

void kernel_heard(struct kernel_cache *cache, uint32_t who)
{
    struct known_thread *thread = known_thread(cache, who);
    if (!thread)
        return;
    brief_applied(cache, thread);
    thread->receipt.number = 0; /* RC1 */
}

struct receipt receipt_expect(const struct kernel_call *call)
{
    if (!call->who)
        return (struct receipt){0};
    struct known_thread *thread = known_thread_add(call->cache, call->who);
    if (!thread->receipt.number) /* RC1: else it is for the same reply */
        thread->receipt.number = ++call->cache->receipts;
    thread->receipt.since = now_ns(call->cache);
    thread->receipt.sampled = false;
    return (struct receipt){thread->receipt.number, call->who};
}

static bool has_run(struct kernel_cache *cache, struct known_thread *thread)
{
    uint64_t ticks = 0;
    if (cache->ops->thread_has_ended(cache, thread->who))
        return true;
    const enum kernel_thread_state state = cache->ops->thread_state(cache, thread->who, &ticks);
    if (state == KERNEL_THREAD_AT_REST)
        return true; /* RC2 */
    if (state == KERNEL_THREAD_UNKNOWN)
        return now_ns(cache) - thread->receipt.since > KERNEL_MARGIN_NS; /* RC3 */
    if (!thread->receipt.sampled)
        thread->receipt.ticks = ticks;
    thread->receipt.sampled = true;
    return ticks >= thread->receipt.ticks + RUN_TICKS;
}

static bool has_given(struct kernel_cache *cache, struct known_thread *thread, uint64_t number)
{
    INVARIANT(number <= cache->receipts);
    if (!thread || !thread->receipt.number || thread->receipt.number > number)
        return true;
    if (has_run(cache, thread))
        thread->receipt.number = 0;
    return !thread->receipt.number;
}

bool receipt_is_due(const struct kernel_cache *cache, struct receipt receipt)
{
    const struct known_thread *thread = known_thread(cache, receipt.who);
    return thread && thread->receipt.number == receipt.number;
}

bool receipt_given(struct kernel_cache *cache, struct receipt receipt)
{
    return !receipt.who || has_given(cache, known_thread(cache, receipt.who), receipt.number);
}

bool receipts_given(struct kernel_cache *cache, uint64_t number)
{
    bool all = true;
    for (uint32_t i = 0; i < cache->threads.table.count; i++)
        all = has_given(cache, thread_at(cache, i), number) && all;
    return all;
}

/* --- lookups --- */

static uint64_t hash_of(uint64_t dir, struct bytes name)
{
    return checksum64(name.data, name.len, dir);
}

/* A kernel that revalidates a name, and hears of another inode, looks the name up once more. */
static bool will_look_again(const struct kernel_call *call, uint64_t found)
{
    const struct known_name *name = known_name(call->cache, call->nodeid, call->request->op.name);
    return name && name->ino && name->ino != found;
}

void kernel_looked(struct kernel_call *call)
{
    const struct request *request = call->request;
    if (!call->who)
        return;
    struct known_thread *thread = known_thread_add(call->cache, call->who);
    thread->before = thread->last;
    thread->last = request->err == OK ? request->result.attr.ino : 0;
    thread->name = hash_of(call->ino, request->op.name);
    thread->fresh = true;
    if (thread->pin.ino && thread->pin.name == thread->name && !will_look_again(call, thread->last))
        thread->pin.ino = 0; /* RC4 */
}

uint64_t kernel_take_lookup(struct kernel_cache *cache, uint32_t who)
{
    struct known_thread *thread = known_thread(cache, who);
    if (!thread || !thread->fresh)
        return 0;
    thread->fresh = false;
    if (thread->pin.name == thread->name)
        thread->pin.ino = 0; /* RC4 */
    return thread->last;
}

uint64_t kernel_directory(const struct kernel_call *call, uint64_t parent, struct bytes name)
{
    const struct known_thread *thread = known_thread(call->cache, call->who);
    uint64_t ino = known_name_cached(call->cache, parent, name);
    if (!ino && thread && thread->name == hash_of(parent, name))
        ino = thread->last;
    const struct known_name *known = known_name(call->cache, parent, name);
    if (!ino && known) /* it has timed out while the request was waiting; records.c, KN1 */
        ino = known->ino;
    const struct known_inode *inode = known_inode(call->cache, ino);
    return inode && inode->is_dir ? ino : 0;
}

void kernel_pin(struct kernel_call *call)
{
    const struct request *request = call->request;
    INVARIANT(request->op.code == FS_LOOKUP && request->err == OK);
    if (!call->who)
        return;
    struct known_thread *thread = known_thread_add(call->cache, call->who);
    thread->pin.name = hash_of(call->ino, request->op.name);
    thread->pin.ino = request->result.attr.ino;
    thread->pin.until = now_ns(call->cache) + PIN_NS;
}

uint64_t kernel_pinned(const struct kernel_call *call)
{
    const struct known_thread *thread = known_thread(call->cache, call->who);
    const bool holds = thread && thread->pin.ino && now_ns(call->cache) < thread->pin.until &&
                       thread->pin.name == hash_of(call->ino, call->request->op.name);
    return holds ? thread->pin.ino : 0;
}
