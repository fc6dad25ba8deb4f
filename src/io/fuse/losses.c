/* SPDX-License-Identifier: MIT
 *
 * losses.c: which programs hear that write-back has lost changes.
 *
 * The client tells the next sync, and the next of each file that has lost data. That misses a
 * program that has lost a name, if another one syncs first. It would go on, and build on what is
 * not there. Changes are lost while the primary is out of reach, when programs wait in calls; so
 * each thread that waits then is told by its own next fsync.
 *
 * Invariants
 *   LO1  At most LOSS_THREADS threads are noted, each once. One fsync of a thread ends its note.
 *   LO2  No note outlives the last loss by more than OWED_FOR_NS.
 */
#include "core/base/assert.h"
#include "io/fuse/private.h"

#define OWED_FOR_NS UINT64_C(60000000000) /* the numbers of threads are used again */

static uint32_t *find(struct losses *losses, uint32_t thread)
{
    for (uint32_t i = 0; i < losses->count; i++)
        if (losses->threads[i] == thread)
            return &losses->threads[i];
    return NULL;
}

static struct losses *current(struct mount *mount)
{
    if (mount->losses.count && mount->env->ops->mono_ns(mount->env) > mount->losses.until_ns)
        mount->losses.count = 0;
    INVARIANT(mount->losses.count <= LOSS_THREADS); /* LO1 */
    return &mount->losses;
}

void mount_note_loss(struct mount *mount)
{
    struct losses *losses = current(mount);
    losses->until_ns = mount->env->ops->mono_ns(mount->env) + OWED_FOR_NS;
    for (const struct call *call = mount->live; call; call = call->live_next)
        if (call->who && losses->count < LOSS_THREADS && !find(losses, call->who))
            losses->threads[losses->count++] = call->who;
}

bool losses_tell(struct call *call)
{
    struct losses *losses = current(call->mount);
    uint32_t *thread = find(losses, call->who);
    if (thread)
        *thread = losses->threads[--losses->count];
    INVARIANT(!find(losses, call->who)); /* LO1 */
    return thread != NULL;
}
