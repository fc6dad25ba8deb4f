/* SPDX-License-Identifier: MIT
 *
 * barrier.c: the calls that wait at a barrier (core/replica/barrier.h), and its half for clients
 * with write-back.
 *
 * A client returns a lease only when all its earlier changes have been made (D4 of
 * core/client/cache/write_back.c). So one recall flushes a client, however many leases it has, and
 * it goes on writing meanwhile.
 *
 * Invariants
 *   BX1  A barrier is passed when each session has had no exclusive lease at some moment since it
 *        began, or has answered a recall that was sent after that.
 *   BX2  It fails if a session that may have unsent changes stays silent, or is suspended or ended
 *        meanwhile. One whose grace period was over before is no obstacle: no reader waits for it.
 *   BX3  A client with a hoard may disconnect at any time, so it fails no barrier. Nor does a bound
 *        one, which could otherwise prevent every snapshot. It is awaited for the hold (bound.h),
 *        and then named.
 *   BX4  A replica that is not open grants no lease, and makes only those changes that were
 *        answered under exclusive leases which are still out.
 */
#include "core/replica/clients/barrier.h"

#include <stdio.h>

#include "core/base/line.h"
#include "core/base/mark.h"
#include "core/replica/clients/private.h"

static void name_peer(const struct clients *c, uint32_t peer, char out[RM_MACHINE_NAME])
{
    out[0] = '\0';
    if (c->machine)
        c->machine(c->served_ctx, peer, out);
}

/* --- clients --- */

static void name_machine(struct clients *c, const struct session *session,
                         char out[RM_MACHINE_NAME])
{
    memcpy(out, session->footprint.machine, RM_MACHINE_NAME);
    if (!out[0] && !session->asker)
        name_peer(c, session->from, out);
}

static void blame(struct clients *c, const struct session *session)
{
    name_machine(c, session, c->barriers.client);
}

/* BX3 */
static void omit(struct clients *c, const struct session *session)
{
    c->barriers.omitted.at = c->leases.recalls;
    name_machine(c, session, c->barriers.omitted.client);
}

static bool may_have_unsent(const struct session *session)
{
    return session->exclusive_count || session->write_back.presence != PRESENT;
}

/* BX2, BX3 */
void barriers_lose(struct clients *c, const struct session *session)
{
    if (session->write_back.hoards || session->absence.evicted || !may_have_unsent(session))
        return;
    if (session->bound.is_bound) {
        omit(c, session);
        return;
    }
    c->barriers.lost_at = c->leases.recalls;
    blame(c, session);
}

static enum flush flush(struct clients *c, struct session *session,
                        const struct replica_barrier *barrier)
{
    struct write_back *w = &session->write_back;
    if (!may_have_unsent(session))
        w->flushed = c->leases.recalls;
    if (w->flushed >= barrier->recall || MUTANT(barrier_skips_clients))
        return FLUSH_DONE;
    if (grace_has_run_out(c, session) || bound_has_held(c, session, barrier->began_ns)) {
        if (session->bound.is_bound)
            omit(c, session);
        return FLUSH_DONE;
    }
    enum flush state = w->presence == AWAY ? FLUSH_UNDER_WAY : FLUSH_SILENT;
    if (w->presence == PRESENT)
        state = client_leases_flush(c, session);
    return state == FLUSH_SILENT && session->bound.is_bound ? FLUSH_UNDER_WAY : state; /* BX3 */
}

enum err barrier_flush_clients(struct clients *c, struct replica_barrier *barrier, uint64_t asker)
{
    struct session *session, *silent = NULL, *over = NULL;
    bool waits = false;
    if (!barrier->recall) {
        client_leases_asked(c);
        barrier->recall = ++c->leases.recalls;
        barrier->began_ns = now_ns(c);
    }
    RB_FOREACH(session, sessions, lessees_of(c))
    {
        /* The asker's own changes come first anyway: J2 of write_back.c. */
        const enum flush state = session->id == asker ? FLUSH_DONE : flush(c, session, barrier);
        waits |= state != FLUSH_DONE;
        silent = state == FLUSH_SILENT ? session : silent;
        over = state == FLUSH_OVER ? session : over;
    }
    client_leases_asked(c);
    if (silent && now_ns(c) - barrier->began_ns >= BARRIER_FAILOVERS * c->timing.failover) {
        blame(c, silent);
        return ERR_TIMEOUT;
    }
    if (over)
        (void)write_back_end(c, over);
    if (c->barriers.lost_at >= barrier->recall)
        return ERR_TIMEOUT;
    return waits ? ERR_AGAIN : OK;
}

/* --- a replica that is to be removed: BX4 --- */

void barrier_admit(struct clients *c, enum admission admission)
{
    const bool was_open = c->barriers.admission == ADMISSION_OPEN;
    c->barriers.admission = admission;
    if (was_open != (admission == ADMISSION_OPEN))
        lessees_withhold(c, was_open);
}

bool barrier_is_closed(struct clients *c)
{
    return c->barriers.admission != ADMISSION_OPEN && !client_leases_gather_all(c) &&
           !clients_execute(c);
}

static bool is_admitted(const struct call *call)
{
    struct clients *c = call->clients;
    if (c->barriers.admission == ADMISSION_OPEN || !call->change || call->stepped)
        return true;
    const struct session *lessee = call->sequence ? lessee_find(c, call->session) : NULL;
    return lessee && lessee->exclusive_count;
}

/* --- calls --- */

static struct bytes name_sites(struct call *call, const struct barrier_sites *sites)
{
    char name[RM_MACHINE_NAME];
    struct line line = {.buf = arena_alloc(&call->reply, BARRIER_NAMES_MAX),
                        .size = BARRIER_NAMES_MAX};
    line_add(&line, BARRIER_SITE "%s", sites->count > 1 ? "s" : "");
    for (uint32_t i = 0; i < sites->count; i++) {
        name_peer(call->clients, sites->nodes[i], name);
        if (!name[0])
            (void)snprintf(name, sizeof name, "number %u", sites->nodes[i]);
        line_add(&line, "%s %s", i ? "," : "", name);
    }
    return bytes_from(line.buf);
}

static struct bytes name_client(struct call *call, const char *name)
{
    char *text = arena_alloc(&call->reply, BARRIER_NAMES_MAX);
    (void)snprintf(text, BARRIER_NAMES_MAX, "%s%s", name[0] ? "the client " : "a client", name);
    return bytes_from(text);
}

/* The client of a multi-site volume would take a silent replica for dead, and ask another. */
static void park(struct call *call)
{
    struct clients *c = call->clients;
    const struct message about = {.kind = MESSAGE_REQUEST,
                                  .session = call->session,
                                  .slot = call->slot,
                                  .serial = call->serial,
                                  .visit = {.asker = call->asker}};
    const uint64_t since = call->barrier.told_ns ? call->barrier.told_ns : call->began_ns;
    if (contract_is_lazy(&c->contract) && now_ns(c) - since >= c->timing.retry / 2) {
        call->barrier.told_ns = now_ns(c);
        serve_refuse(c, call->from, &about, ERR_AGAIN);
    }
    call_block(call, REASON_BARRIER);
}

static bool needs_all_sites(const struct fs_op *op)
{
    return op->code == FS_MKDIR && !(op->flags & FS_SNAPSHOT_SKIPS_SITES);
}

static enum err pass(struct call *call)
{
    struct clients *c = call->clients;
    struct replica_barrier *barrier = &call->barrier.barrier;
    struct barrier_sites sites = {.count = 0};
    const enum err of_clients = barrier_flush_clients(c, barrier, call->session);
    if (of_clients == ERR_TIMEOUT) {
        call->barrier.left_out = name_client(call, c->barriers.client);
        return of_clients;
    }
    const enum err of_sites =
        c->group->ops->gather ? c->group->ops->gather(c->group, barrier, &sites) : OK;
    const enum err err = of_sites != OK ? of_sites : of_clients;
    if (err != ERR_AGAIN && sites.count)
        call->barrier.left_out = name_sites(call, &sites);
    else if (err == OK && c->barriers.omitted.at >= barrier->recall)
        call->barrier.left_out = name_client(call, c->barriers.omitted.client);
    return err == OK && sites.count && needs_all_sites(&call->request.op) ? ERR_TIMEOUT : err;
}

/* A scheduled snapshot has no caller for whom anything could have been finished. */
bool barrier_takes(struct call *call)
{
    if (call->kind != CALL_LEADER)
        return false;
    if (!is_admitted(call)) {
        if (call->clients->barriers.admission == ADMISSION_REMOVED)
            call_redirect(call);
        else
            park(call);
        return true;
    }
    if (!barrier_precedes(&call->request.op) || call->barrier.is_passed)
        return false;
    const enum err err = pass(call);
    call->barrier.is_passed = err == OK;
    if (err == ERR_AGAIN)
        park(call);
    else if (err != OK)
        call_answer_now(call, err);
    return err != OK;
}
