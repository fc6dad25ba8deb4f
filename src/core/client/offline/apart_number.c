/* SPDX-License-Identifier: MIT
 *
 * apart_number.c: the volume gives each copy that machines take along a number; so what is made
 * there has numbers that nobody else gives, and keeps them when it is brought home.
 *
 * The number of an inode: APART_INO, the machine's (14 bits), that of the change (27 bits), and 2
 * for those that the change makes besides.
 */
#include "core/base/assert.h"
#include "core/client/offline/apart_private.h"

#define CHANGE_BITS 27u
#define MACHINES    ((UINT32_C(1) << 14) - 1)
#define TELL_NS     UINT64_C(60000000000)

uint64_t number_of_inode(const struct apart_agent *a, uint64_t change)
{
    uint64_t machine = a->kept.number - FOLLOWER_NODE;
    INVARIANT(machine > 0 && machine <= MACHINES);
    return APART_INO | machine << (CHANGE_BITS + 2) | (change & ((1u << CHANGE_BITS) - 1)) << 2;
}

uint64_t number_of_change(uint64_t ino)
{
    return ino >> 2 & ((1u << CHANGE_BITS) - 1);
}

bool number_lasts(const struct apart_agent *a)
{
    return a->next < UINT64_C(1) << CHANGE_BITS;
}

static void give_back(struct apart_agent *a)
{
    a->kept = (struct apart_note_kept){.seen = a->kept.seen,
                                       .level = a->kept.level,
                                       .timeline = a->kept.timeline,
                                       .offset = a->kept.offset};
    a->next = 1;
    a->taken = 0;
}

void number_renew(struct apart_agent *a)
{
    if (a->next >= UINT64_C(1) << (CHANGE_BITS - 1))
        give_back(a);
}

void number_change(struct apart_agent *a)
{
    struct env *env = a->options.env;
    a->unsaid |= !a->kept.next_id;
    while (!a->kept.next_id)
        a->kept.next_id = env->ops->random(env);
    log_keep(a); /* it is on the disk before anything is sent */
}

/* --- asking for one --- */

static void given(struct request *request)
{
    struct apart_agent *a = request->ctx;
    a->asks_number = false;
    if (request->err == OK) {
        a->kept.number = a->asked_number;
        log_keep(a);
    }
    request_end(request);
}

/* Another one each time, until it is nobody else's. */
void number_ask(struct apart_agent *a)
{
    struct env *env = a->options.env;
    if (a->kept.number || a->asks_number || a->stopped)
        return;
    while (!a->kept.id)
        a->kept.id = env->ops->random(env);
    a->asked_number = FOLLOWER_NODE + 1 + (uint32_t)(env->ops->random(env) % MACHINES);
    struct batch batch = {.node = a->asked_number, .id = a->kept.id, .name = bytes_from(a->name)};
    a->asks_number = true;
    a->numbering.done = given;
    if (return_send(a, &batch, &a->numbering))
        given(&a->numbering);
}

/* --- what it has seen --- */

static void heard(struct request *request)
{
    struct apart_agent *a = request->ctx;
    a->asks_number = false;
    if (request->err == ERR_EXIST) { /* P6; there is nothing yet that would be lost */
        give_back(a);
        log_keep(a);
    }
    if (!apart_unanswered(request->err))
        a->told = a->tells;
    request_end(request);
}

void number_tell(struct apart_agent *a)
{
    struct follower_status copy;
    uint64_t now = apart_now(a);
    if (a->asks_number || a->stopped || now < a->tell_at)
        return;
    follower_status(a->options.follower, &copy);
    if (!copy.whole || follower_has_own(copy.last) || follower_has_own(copy.durable) ||
        copy.durable.time <= a->told)
        return;
    struct batch batch = {.node = a->kept.number,
                          .id = a->kept.id,
                          .name = bytes_from(a->name),
                          .tells = true,
                          .seen = copy.durable.time,
                          .since = a->born};
    fork_note_position(a);
    log_keep(a);
    a->tells = batch.seen;
    a->tell_at = now + TELL_NS;
    a->asks_number = true;
    a->numbering.done = heard;
    if (return_send(a, &batch, &a->numbering))
        heard(&a->numbering);
}
