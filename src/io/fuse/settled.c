/* SPDX-License-Identifier: MIT
 *
 * settled.c: see settled.h.
 *
 * A kernel asks where a file has holes while it holds pages that it has not handed down, so it is
 * made to do that first. Before 6.16 it says that this is done as soon as it has copied the pages:
 * their WRITEs may not have come yet, or be under way, and the answer would call what they bring a
 * hole. A program that copies the file would leave it out.
 *
 * The kernel hands requests over in their order, but for those of write-back and read-ahead of
 * which BACKGROUND are under way: these it holds back. So it is asked for something
 * (FUSE_NOTIFY_RETRIEVE, of no bytes). When its answer comes, which is a request as well, all that
 * it had queued before has.
 *
 * Law
 *   F1  next(call) runs when the answer to a question, asked when the pages had been written back,
 *       has come, fewer than BACKGROUND requests were under way or came meanwhile, and no write of
 *       the file is under way.
 *   F2  A question that is not answered within AGAIN_NS, or was answered too early, is asked again.
 *       When the mount is severed, or the kernel takes no questions, nobody waits.
 */
#include "io/fuse/settled.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/client/refs.h"
#include "io/fuse/private.h"

#define AGAIN_NS UINT64_C(1000000)

struct settling {
    struct env_timer timer; /* first */
    LIST_ENTRY(settling) link;
    struct call *call;
    void (*next)(struct call *call);
    uint64_t question, messages; /* how many there had been when it was asked */
    uint32_t calls;              /* under way then */
};

static void finish(struct settling *settling)
{
    struct settling done = *settling;
    struct env *env = done.call->mount->env;
    env->ops->timer_stop(env, &settling->timer);
    LIST_REMOVE(settling, link);
    free(settling);
    done.next(done.call);
}

static void ask(struct env_timer *timer)
{
    struct settling *settling = (struct settling *)(void *)timer;
    struct mount *mount = settling->call->mount;
    settling->question = ++mount->settlings.questions;
    settling->messages = mount->status.messages;
    settling->calls = mount->calls;
    if (mount->severed ||
        wire_question(mount, settling->call->request.op.ino, settling->question) != 0)
        finish(settling);
    else
        mount->env->ops->timer_start(mount->env, timer, AGAIN_NS);
}

static void written_back(struct call *call)
{
    struct settling *settling = zalloc(sizeof *settling);
    settling->timer.fire = ask;
    settling->call = call;
    settling->next = call->flushed;
    LIST_INSERT_HEAD(&call->mount->settlings.waiting, settling, link);
    ask(&settling->timer);
}

void settled_file(struct call *call, void (*next)(struct call *call))
{
    call->flushed = next;
    wire_write_back(call, written_back);
}

void settled_queue(struct call *call, void (*next)(struct call *call))
{
    call->flushed = next;
    written_back(call);
}

static bool is_settled(const struct settling *settling)
{
    struct mount *mount = settling->call->mount;
    const struct ref_note *note = agent_note(mount->agent, settling->call->request.op.ino);
    uint64_t came = mount->status.messages - settling->messages;
    return settling->calls + came < BACKGROUND && (!note || !note->changes);
}

void settled_heard(struct mount *mount, uint64_t question)
{
    struct settling *settling;
    LIST_FOREACH(settling, &mount->settlings.waiting, link)
    if (settling->question == question)
        break;
    if (settling && is_settled(settling))
        finish(settling);
}

void settled_begun(struct call *call)
{
    struct ref_note *note = agent_note(call->mount->agent, call->request.op.ino);
    if (note)
        note->changes++;
}

void settled_ended(struct call *call)
{
    struct ref_note *note = agent_note(call->mount->agent, call->request.op.ino);
    if (note && note->changes) /* 0: forgotten meanwhile */
        note->changes--;
}
