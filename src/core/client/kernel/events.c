/* SPDX-License-Identifier: MIT
 *
 * events.c: hands each event of kernel_cache.h to the protocols that it concerns.
 *
 * Invariants
 *   EV1  No timeout outlasts the promise of its request, unless options.expire_ns replaces that.
 *   EV2  A call ends only after the agent has answered it, and leaves no gate closed for itself.
 *   EV3  A lookup without a promise may be older than the name that the kernel caches, which then
 *        stays. So does its record, by which the recall of its inode finds it. A lookup that began
 *        after the record's last update is not older, and always updates it.
 */
#include "core/client/kernel/kernel_private.h"

#define POLL_NS    UINT64_C(500000000)
#define POLL_FILES 256u
#define POLL_WAITS 8u /* fetches that may wait: without a primary they would fill the agent */

/* --- calls --- */

bool delay_for_names(struct kernel_call *call)
{
    if (brief_delay(call))
        return true;
    const enum err err = dentries_verdict(call);
    if (err != OK)
        call->cache->ops->admit(call, err);
    return err != OK;
}

bool kernel_delay(struct kernel_call *call)
{
    return owners_delay(call) || sticky_delay(call) || delay_for_names(call);
}

void kernel_begin(struct kernel_call *call)
{
    call->names_told = call->cache->names_told;
    attributes_begin(call);
    dentries_begin(call);
}

void kernel_result(struct kernel_call *call)
{
    if (call->changes[0])
        watches_changed(call, call->changes[0]);
    attributes_answered(call);
}

bool kernel_hold(struct kernel_call *call)
{
    INVARIANT(call->changes[0] == 0); /* kernel_result comes first */
    return pages_hold(call) || listings_hold(call);
}

void kernel_end(struct kernel_call *call, bool delivered)
{
    if (call->opens && !delivered) /* no RELEASE follows */
        kernel_release_cached(call->cache, call->ino);
    dentries_end(call, delivered);
    INVARIANT(!call->closes_gates); /* EV2 */
    known_sweep(call->cache);
}

/* --- replies --- */

/* `accepted`: false if the kernel will probably ignore them. */
static void tell(struct kernel_cache *cache, const struct fs_attr *attr, bool accepted)
{
    struct known_inode *inode = known_inode_add(cache, attr->ino);
    owners_told(cache, inode, attr);
    if (accepted || !inode->is_told)
        inode->told = (struct unchecked){attr->size, attr->uid, attr->gid};
    inode->is_told = true;
    inode->is_dir = S_ISDIR(attr->mode);
    pages_told(cache, attr);
}

void kernel_told_as_set(struct kernel_call *call, const struct fs_attr *attr)
{
    tell(call->cache, attr, true);
    struct known_inode *inode = known_inode_add(call->cache, attr->ino);
    inode->disputed = false; /* owners.c, OW4 */
    if (pages_are_on(call->cache))
        inode->setter = receipt_expect(call); /* watches.c, WA5 */
}

void kernel_told(struct kernel_call *call, const struct fs_attr *attr)
{
    const enum fs_code code = call->request->op.code;
    if (code == FS_SETATTR)
        kernel_told_as_set(call, attr);
    else
        tell(call->cache, attr,
             code == FS_LINK || kernel_unchanged(call->cache, attr->ino, call->began));
}

uint64_t kernel_attributes(struct kernel_call *call, const struct fs_attr *attr)
{
    if (call->request->err != OK || attr->ino == 0)
        return 0;
    kernel_told(call, attr);
    const uint64_t timeout = listings_told(call->cache, attr) ? attributes_timeout(call, attr) : 0;
    INVARIANT(timeout <= later(call->request->keep_ns, call->cache->options.expire_ns)); /* EV1 */
    return timeout;
}

/* EV3. */
static bool is_overtaken(const struct kernel_call *call, struct bytes text, uint64_t ino)
{
    const struct request *request = call->request;
    if ((request->op.code != FS_LOOKUP && request->op.code != FS_READDIR) ||
        (request->keep_ns && kernel_unchanged(call->cache, call->ino, call->began)))
        return false;
    const uint64_t cached = known_name_cached(call->cache, call->nodeid, text);
    if (!cached || cached == ino || KERNEL_MUTANT(late_lookup_recorded))
        return false;
    return known_name(call->cache, call->nodeid, text)->told > call->names_told;
}

uint64_t kernel_name(struct kernel_call *call, struct bytes name, const struct fs_attr *attr)
{
    struct kernel_cache *cache = call->cache;
    if (name.len == 0 || name.len > FS_NAME_MAX || is_overtaken(call, name, attr ? attr->ino : 0))
        return 0;
    if (!attr) {
        known_name_missing(cache, call->nodeid, name);
        return dentries_timeout(call, name, NULL);
    }
    struct known_name *known = known_name_set(cache, call->nodeid, name, attr->ino);
    if (cache->options.expire_ns)
        return cache->options.expire_ns - KERNEL_MARGIN_NS;
    const enum fs_code code = call->request->op.code;
    if (code != FS_LOOKUP && code != FS_READDIR)
        return 0;
    uint64_t timeout = dentries_timeout(call, name, attr);
    if (!timeout)
        timeout = brief_timeout(call, known, S_ISDIR(attr->mode));
    INVARIANT(timeout <= call->request->keep_ns); /* EV1 */
    return timeout;
}

const struct fs_attr *kernel_look(struct kernel_cache *cache, struct kernel_job *job,
                                  uint64_t *timeout)
{
    INVARIANT(job->task == KERNEL_LOOK && !job->looked);
    const struct fs_attr *target = job->target(job);
    job->looked = true;
    /* A recall may have come since the target was fetched. */
    *timeout = KERNEL_MUTANT(size_with_timeout) ? REST_NS / 2 : 0;
    if (target) {
        agent_ref(cache->agent, target->ino);
        tell(cache, target, true);
    }
    return target;
}

bool kernel_unname(struct kernel_cache *cache, uint64_t parent, uint64_t ino)
{
    return dentries_revoke(cache, parent) || brief_recall(cache, ino);
}

/* --- work without a call --- */

void fetch_attributes(struct kernel_cache *cache, struct request *request, uint64_t ino,
                      void (*done)(struct request *request))
{
    request_end(request);
    request_begin(request);
    request->op = (struct fs_op){.code = FS_GETATTR, .ino = ino, .cred = {.checked = true}};
    request->done = done;
    if (agent_execute(cache->agent, request))
        done(request);
}

void polled_start(struct kernel_cache *cache, struct kernel_polled *polled,
                  void (*fire)(struct env_timer *timer))
{
    if (polled->started || !polled->files.count || cache->broken || cache->severed)
        return;
    polled->started = true;
    polled->timer.fire = fire;
    cache->env->ops->timer_start(cache->env, &polled->timer, POLL_NS);
}

void polled_turn(struct kernel_cache *cache, struct kernel_polled *polled,
                 void (*visit)(struct kernel_cache *cache, uint32_t index))
{
    INVARIANT(polled->started && !cache->severed);
    for (uint32_t i = 0; i < POLL_FILES && i < polled->files.count && polled->running < POLL_WAITS;
         i++)
        visit(cache, polled->next++ % polled->files.count);
    polled->started = false;
    polled_start(cache, polled, polled->timer.fire);
}

/* --- the end --- */

void kernel_sever(struct kernel_cache *cache)
{
    cache->severed = true;
    cache->env->ops->timer_stop(cache->env, &cache->cached.timer);
    cache->env->ops->timer_stop(cache->env, &cache->watched.timer);
    dentries_sever(cache);
}

void kernel_free(struct kernel_cache *cache)
{
    INVARIANT(cache->severed && !cache->cached.running && !cache->watched.running);
    pages_free(cache);
    watches_free_all(cache);
    dentries_free(cache);
    known_free(cache);
    hash_free(&cache->listings.table);
    hash_free(&cache->threads.table);
}
