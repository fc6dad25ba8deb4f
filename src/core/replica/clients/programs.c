/* SPDX-License-Identifier: MIT
 *
 * programs.c: see programs.h.
 */
#include "core/replica/clients/programs.h"

#include "core/contract/programs.h"
#include "core/fs/programs.h"
#include "core/replica/clients/private.h"
#include "core/wire/features.h"

#define ROUNDS 2u /* PR3 */

/* A change that its client has answered was checked there: core/client/session/programs.h. A
 * transaction is checked when it opens the file, because its changes may be repeated. */
static bool is_checked(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    return fs_overwrites(op) && call->kind == CALL_LEADER && !call->programs.is_passed &&
           !call->sequence && (!op->txn || op->code == FS_OPEN) &&
           contract_guards_programs(&call->clients->contract);
}

static bool is_of_program(struct call *call)
{
    const struct object_key key = {.kind = OBJECT_INODE, .ino = call->request.op.ino};
    struct object_version version;
    struct inode inode;
    return store_get(call->clients->store, key, STAMP_MAX, &version) == OK && version.present &&
           inode_decode(&call->reply, key.ino, version.value, &inode) == OK &&
           fs_is_program(inode.mode, inode.size);
}

/* PR4 */
static void begin_round(struct call *call)
{
    struct clients *c = call->clients;
    const uint64_t wall = c->env->ops->wall_ns(c->env);
    c->program_round = wall > c->program_round ? wall : c->program_round + 1;
    call->programs.round = c->program_round;
    call->programs.round_ns = now_ns(c);
}

/* A client's version is unknown from a failover until it is heard. */
static bool owes_answer(const struct call *call, const struct session *session)
{
    return session->id != call->session && session->programs.answered < call->programs.round &&
           (!session->from || wire_has(session->version, WIRE_FEATURE_PROGRAMS)) &&
           holdings_may_include(call->clients, session, call->request.op.ino);
}

static void ask(struct clients *c, struct session *session, uint64_t round)
{
    struct session_programs *programs = &session->programs;
    const uint64_t now = now_ns(c);
    if (!programs->awaited_ns || session->heard > programs->awaited_ns + c->timing.silence)
        programs->awaited_ns = now;
    if (!session->from || (programs->asked >= round && now - programs->asked_ns < c->timing.retry))
        return;
    struct message m = message_new(c->group, MESSAGE_EXECUTES);
    m.session = session->id;
    m.serial = programs->asked = c->program_round;
    m.visit.asker = session->asker;
    programs->asked_ns = now;
    send_message(c->group, session->from, &m);
}

/* PR2 */
static bool is_awaited(const struct call *call, const struct session *session)
{
    const uint64_t now = now_ns(call->clients), silence = call->clients->timing.silence;
    return now - call->programs.round_ns < silence &&
           now - session->programs.awaited_ns < silence &&
           now - session->heard < session->pause_ns + silence;
}

/* PR1. True: an answer is awaited. */
static bool ask_all(const struct call *call)
{
    struct session *session;
    bool waits = false;
    RB_FOREACH(session, sessions, &call->clients->sessions)
    {
        if (!owes_answer(call, session))
            continue;
        ask(call->clients, session, call->programs.round);
        waits |= is_awaited(call, session);
    }
    return waits;
}

bool programs_take(struct call *call)
{
    struct call_programs *programs = &call->programs;
    if (!is_checked(call) || (!programs->round && !is_of_program(call)))
        return false;
    if (programs->listed == ROUNDS) {
        call_answer_now(call, ERR_TXTBSY);
        return true;
    }
    if (!programs->round)
        begin_round(call);
    programs->is_passed = !ask_all(call);
    if (!programs->is_passed)
        call_block(call, REASON_PROGRAMS);
    return !programs->is_passed;
}

static bool lists(const struct message_holds *executed, uint64_t ino)
{
    for (uint32_t i = 0; i < executed->ino_count; i++)
        if (executed->inos[i] == ino)
            return true;
    return false;
}

static bool is_refuted(const struct call *call, const struct message *m)
{
    const struct call_programs *programs = &call->programs;
    return programs->round && programs->round <= m->serial && programs->listed < ROUNDS &&
           call->session != m->session && lists(&m->holds, call->request.op.ino);
}

void programs_listed(struct clients *c, uint32_t from, const struct message *m)
{
    struct session *session = session_find(c, m->session);
    if (!leads(c) || !session || m->serial > c->program_round ||
        m->serial <= session->programs.answered)
        return;
    session_heard(c, session, from, m);
    session->programs.answered = m->serial;
    session->programs.awaited_ns = 0;
    for (struct call *call = c->parked.first; call; call = call->wait_next) {
        if (!is_refuted(call, m))
            continue;
        INVARIANT(fs_overwrites(&call->request.op));
        call->programs.listed++;
        begin_round(call);
    }
    calls_go_on(c);
}
