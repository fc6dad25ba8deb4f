/* SPDX-License-Identifier: MIT
 *
 * holdings.c: see holdings.h. A client opens files without telling the primary, but only those that
 * it has created, or that a reply has named. These inodes are its holdings.
 *
 * Invariants
 *   HG1  An inode is in a session's holdings before a reply names it. They never shrink.
 *   HG2  They are recorded only when they are complete, the client is absent, and it has no call
 *        under way. So a client that is present costs no write.
 *   HG3  When the client is back, the record is withdrawn, and new calls are answered after that
 *        is committed. Only a primary that cannot commit answers reads sooner.
 *   HG4  Without a record, a new primary assumes that the client holds every inode from before
 *        the reign, until the client has reported its references.
 *   HG5  A client that also reads from backups or a hoard reports regularly. It holds every inode
 *        during the first part of an absence, because it can still open them.
 */
#include "core/contract/grace.h"
#include "core/replica/clients/private.h"

#define HOLDINGS_MARK UINT64_C(0xfffffff0) /* the slot of the record */
#define REPORT_PAUSE  30u                  /* times timing.failover */

STATIC_ASSERT(RANGE_SET_BYTES <= OBJECT_VALUE_MAX, "holdings fit into an object");

static bool reads_elsewhere(const struct clients *c)
{
    return contract_reads_any(&c->contract) || c->contract.apart;
}

/* An idle client renews its session once in timing.failover, unless it rests. */
static bool is_absent(const struct clients *c, const struct session *session)
{
    return now_ns(c) - session->heard >
           session->pause_ns + c->timing.failover + c->timing.failover / 4;
}

static bool is_long_absent(const struct clients *c, const struct session *session)
{
    const uint64_t grace_ns = contract_grace_ns(&c->contract);
    return now_ns(c) - session->heard >
           (grace_ns > GRACE_DEFAULT_NS ? grace_ns : GRACE_DEFAULT_NS) +
               SUSPENDED_HOLDS * c->timing.failover;
}

bool holdings_apply(const struct clients *c, const struct session *session)
{
    return !MUTANT(absent_client_holds_all) &&
           (reads_elsewhere(c) ? is_long_absent(c, session) : is_absent(c, session)); /* HG5 */
}

bool holdings_include(const struct clients *c, const struct session *session, uint64_t ino)
{
    const struct holdings *holdings = &session->holdings;
    if (suspension_in_force(session) && is_long_absent(c, session))
        return false; /* such a session lasts for days */
    return range_set_has(&holdings->inodes, ino) ||
           (holdings->state == HOLDINGS_PARTIAL &&
            !range_set_has(&c->orphans.created, ino)); /* HG4 */
}

bool holdings_may_include(const struct clients *c, const struct session *session, uint64_t ino)
{
    return reads_elsewhere(c) || holdings_include(c, session, ino);
}

/* --- the record --- */

static bool has_calls(const struct session *session)
{
    for (uint32_t i = 0; i < session->slot_count; i++)
        if (session->slots[i].call)
            return true;
    return false;
}

/* HG2. True: a commit was tried. */
static bool record(struct clients *c, struct session *session)
{
    struct holdings *holdings = &session->holdings;
    if (holdings->state != HOLDINGS_COMPLETE || !is_absent(c, session) || has_calls(session) ||
        !store_has_room(c->store))
        return false;
    uint8_t bytes[RANGE_SET_BYTES];
    const struct bytes value = range_set_encode(&holdings->inodes, bytes);
    if (session_put(c, session->id, HOLDINGS_MARK, value, true) != OK)
        return true;
    holdings->state = HOLDINGS_RECORDED;
    c->group->ops->recorded(c->group);
    return true;
}

/* HG3. A deletion would stop a hoard: suspension.c, SN6. */
static void withdraw(struct clients *c, struct session *session)
{
    struct write write = {.action = WRITE_PUT, .key = session_key(session->id, HOLDINGS_MARK)};
    INVARIANT(session->holdings.state == HOLDINGS_OUTDATED);
    if (replica_commit(c->replica, &(struct write_set){&write, 1}, true) != OK)
        return;
    session->holdings.state = HOLDINGS_COMPLETE;
    session->holdings.withdrawn = store_last_stamp(c->store);
    c->group->ops->recorded(c->group);
}

/* Its client may still have files open from an earlier session. */
void holdings_begin(struct clients *c, struct session *session)
{
    session->holdings.ask_at = now_ns(c) + c->timing.failover;
}

void holdings_load(struct clients *c, struct session *session, uint64_t slot, struct bytes value)
{
    struct holdings *holdings = &session->holdings;
    holdings_begin(c, session);
    if (slot == HOLDINGS_MARK && range_set_cover_encoded(&holdings->inodes, value))
        holdings->state = HOLDINGS_RECORDED;
    else if (holdings->state != HOLDINGS_RECORDED)
        holdings->state = HOLDINGS_PARTIAL;
}

void holdings_heard(struct session *session)
{
    if (session->holdings.state == HOLDINGS_RECORDED)
        session->holdings.state = HOLDINGS_OUTDATED;
}

/* --- HG1 --- */

static struct session *session_of(const struct call *call)
{
    struct clients *c = call->clients;
    return c->server == &server_stateful ? session_find(c, call->session) : NULL;
}

static void note(struct session *session, uint64_t ino)
{
    if (!ino || range_set_has(&session->holdings.inodes, ino))
        return;
    range_set_cover(&session->holdings.inodes, ino);
    holdings_heard(session);
}

void holdings_note_call(struct call *call)
{
    struct clients *c = call->clients;
    struct session *session = session_of(call);
    const struct fs_op *op = &call->request.op;
    if (!session)
        return;
    note(session, op->ino);
    note(session, op->new_ino);
    if (op->new_ino)
        range_set_sample(&c->orphans.created, op->new_ino);
    if (session->holdings.state == HOLDINGS_OUTDATED && clients_may_record(c))
        withdraw(c, session);
    if (stamp_less(c->group->committed, session->holdings.withdrawn))
        call->recorded = session->holdings.withdrawn; /* HG3 */
}

static void note_objects(struct session *session, const struct ws_found *objects, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        note(session, objects[i].key.ino);
}

void holdings_note_reply(const struct call *call, const struct message *reply)
{
    struct session *session = session_of(call);
    const struct fs_result *result = &reply->reply.result;
    const struct message_lease *lease = &reply->reply.lease;
    if (!session)
        return;
    note(session, result->attr.ino);
    note(session, result->attr2.ino);
    for (uint32_t i = 0; reply->err == OK && i < result->entry_count; i++)
        note(session, result->entries[i].attr.ino);
    note_objects(session, lease->objects, lease->object_count);
    if (lease->prefetch)
        note_objects(session, lease->prefetch->objects, lease->prefetch->object_count);
}

/* --- reports: HG4, HG5 --- */

/* Not while the client may still open a file under a lease of an earlier primary. */
static void ask(struct clients *c, struct session *session, uint64_t now)
{
    if (now < session->holdings.ask_at || clients_owe_leases(c) || is_absent(c, session))
        return;
    struct message m = message_new(c->group, MESSAGE_HOLDS);
    m.session = session->id;
    m.serial = c->group->term_from;
    m.visit.asker = session->asker;
    m.holds.all_references = true;
    session->holdings.ask_at = now + 3 * c->timing.failover;
    send_message(c->group, session->from, &m);
}

void holdings_reported(struct clients *c, struct session *session, const struct message *held)
{
    struct holdings *holdings = &session->holdings;
    if (held->serial != c->group->term_from ||
        !range_set_cover_encoded(&holdings->inodes, held->holds.references))
        return;
    holdings_heard(session);
    if (holdings->state == HOLDINGS_PARTIAL)
        holdings->state = HOLDINGS_COMPLETE;
    holdings->ask_at =
        reads_elsewhere(c) ? now_ns(c) + REPORT_PAUSE * c->timing.failover : UINT64_MAX;
}

void holdings_tick(struct clients *c)
{
    struct session *session;
    const uint64_t now = now_ns(c);
    if (!clients_may_record(c))
        return;
    RB_FOREACH(session, sessions, &c->sessions)
    {
        ask(c, session, now);
        if (session->holdings.state == HOLDINGS_OUTDATED) {
            withdraw(c, session);
            return; /* one a tick: it is a commit */
        }
        if (record(c, session))
            return;
    }
}
