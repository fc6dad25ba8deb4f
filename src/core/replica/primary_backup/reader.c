/* SPDX-License-Identifier: MIT
 *
 * reader.c: members that answer reads from their own copy. Most show what is newest: `replicate =
 * write-all`, `available` and `virtual-partition` (read one, write all), and `active` with `read =
 * latest`. With `read = one`, those of `active` show what they have.
 *
 * Definitions
 *   reader's lease  the primary's word to a member that, for so long, nothing is committed without
 *                   it. It counts from when the member last said something that the primary had
 *                   heard by then, on the member's clock
 *
 * Law
 *   RL1  A member answers a read while its reader's lease lasts, and when all that it has read is
 *       committed. So what was answered before is in its copy; and what it shows, every other
 *       member shows, too.
 *   RL2  A reader's lease ends no later than the lease of the primary that gave it. Whoever leads
 *       next has waited for that (primary.c, L3), or was told that the primary has stopped: then
 *       it waits before it leaves a member out.
 *   RL3  The primary proposes no view without a member whose reader's lease lasts. One that is to
 *       leave gets no other.
 *   RL4  With `active` and `read = one`, who was a member last answers reads, and shows only what
 *       is committed. So all see the changes in one order, and what somebody has seen is in every
 *       later view. After a view without it, it answers only while it cannot reach the primary.
 *       While it hears nobody, it shows the state before records of which it does not know that.
 *   RL5  What is committed, and the view, are noted in the store when nothing has changed for a
 *       while. So a replica that starts anew answers by RL4 before it has heard of anybody.
 *   RL6  No member shows a state in the middle of a commit in steps. One that hears nobody shows
 *       the last state that it knew to be committed and that had no partial commit.
 *
 * Sources: Bernstein and Goodman, "An algorithm for concurrency control and recovery in replicated
 * distributed databases" (1984): available copies, and why a copy that fails has to be shut out
 * first; El Abbadi, Skeen and Cristian, "An efficient, fault-tolerant protocol for replicated data
 * management" (1985): read one copy inside an agreed view; Gray and Cheriton (1989).
 */
#include "core/replica/clients/prepared.h"
#include "core/replica/primary_backup/private.h"

static bool is_leaving(const struct primary *p, const struct peer *peer)
{
    if (MUTANT(reader_leaves_with_lease))
        return false;
    return progress_of(p, peer)->reader.leaves ||
           (p->proposal.active && !view_has(&p->proposal.view, peer->node));
}

void reader_promise(struct primary *p, struct peer *peer, struct message *m)
{
    uint64_t now = now_ns(p), left = 0;
    m->heartbeat.reads_from_ns = m->heartbeat.reads_for_ns = 0;
    if (!contract_reads_here(&p->contract) || !peer_counts(p, peer) ||
        !progress_of(p, peer)->reader.clock)
        return;
    if (lease_serves(p) && !p->group.yields && !is_leaving(p, peer))
        left = lease_left(p);
    if (left == 0)
        return;
    m->heartbeat.reads_from_ns = progress_of(p, peer)->reader.clock;
    m->heartbeat.reads_for_ns = now - progress_of(p, peer)->reader.clock_at + left;
    if (now + left + left / 4 > progress_of(p, peer)->reader.until) /* clocks may differ */
        progress_of(p, peer)->reader.until = now + left + left / 4;
}

/* The primary before this one may have given it one just before. */
bool reader_lasts(const struct primary *p, const struct peer *peer)
{
    uint64_t inherited =
        contract_reads_here(&p->contract) ? as_primary(p)->began + p->timing.suspect : 0;
    uint64_t until = progress_of(p, peer)->reader.until > inherited
                         ? progress_of(p, peer)->reader.until
                         : inherited;
    return now_ns(p) < until && !MUTANT(reader_leaves_with_lease);
}

void reader_promised(struct primary *p, const struct message *m)
{
    uint64_t from = m->heartbeat.reads_from_ns, span = m->heartbeat.reads_for_ns;
    uint64_t until = from + span;
    if (span && span <= 2 * p->timing.lease && from <= now_ns(p) &&
        until > as_follower(p)->reads_until)
        as_follower(p)->reads_until = until;
}

bool reader_serves(const struct primary *p)
{
    return p->role.kind == ROLE_BACKUP && p->group.whole && !p->broken && !p->durability.forgot &&
           (now_ns(p) < as_follower(p)->reads_until || MUTANT(reader_without_lease));
}

bool reader_may_leave_out(const struct primary *p)
{
    return !contract_reads_here(&p->contract) ||
           now_ns(p) - as_follower(p)->heard > p->timing.suspect ||
           MUTANT(resigned_readers_forgotten);
}

/* --- reading alone: RL4, RL5 --- */

#define NOTED_BYTES 128u
#define RESTS_NS    UINT64_C(500000000) /* nothing changes for so long: it is noted */

/* What it has not heard to be committed, it will not hear soon. */
static bool is_alone(const struct primary *p)
{
    return is_primary(p) ? !lease_held(p)
                         : now_ns(p) - as_follower(p)->heard > 2 * p->timing.heartbeat;
}

/* One that has left the view has only the state that it pinned as a member: a copy ends that. */
static bool has_state(const struct primary *p)
{
    bool knows = p->role.kind == ROLE_JOINING
                     ? !log_pos_is_start(p->noted.held)
                     : p->role.kind != ROLE_STARTING || !log_pos_is_start(oplog_committed(p->log));
    return contract_reads_alone(&p->contract) && knows && p->group.whole && !p->broken &&
           !p->durability.forgot;
}

bool reader_goes_on(const struct primary *p)
{
    return has_state(p) && (p->role.kind != ROLE_JOINING || is_alone(p));
}

/* Behind the letter that says whether the store is whole. */
static struct bytes encode(const struct primary *p, uint8_t out[NOTED_BYTES])
{
    const struct view *view = &p->group.view;
    struct cursor cur = cursor_over(out, NOTED_BYTES);
    put_u8(&cur, 'W');
    stamp_put(&cur, p->group.committed);
    put_u64(&cur, view->number);
    put_u64(&cur, view->lapse);
    put_u32(&cur, view->primary);
    put_u32(&cur, view->count);
    for (uint32_t i = 0; i < view->count; i++)
        put_u32(&cur, view->members[i]);
    INVARIANT(!cur.bad);
    return (struct bytes){out, NOTED_BYTES - cursor_left(&cur)};
}

bool reader_decode(struct bytes note, struct stamp *committed, struct view *view)
{
    struct cursor cur = cursor_over(note.data, note.len);
    get_u8(&cur);
    *committed = stamp_get(&cur);
    *view = (struct view){.number = get_u64(&cur)};
    view->lapse = get_u64(&cur);
    view->primary = get_u32(&cur);
    view->count = get_u32(&cur);
    for (uint32_t i = 0; i < view->count && i < GROUP_MAX; i++)
        view->members[i] = get_u32(&cur);
    return !cur.bad && cursor_left(&cur) == 0 && view_sound(view);
}

void reader_note(struct primary *p)
{
    uint64_t now = now_ns(p);
    uint8_t note[NOTED_BYTES];
    if (!reader_goes_on(p) || (!is_primary(p) && p->role.kind != ROLE_BACKUP))
        return;
    bool same = oplog_equal(p->log, p->noted.committed, oplog_committed(p->log)) &&
                p->noted.view == p->group.view.number;
    if (same || !oplog_equal(p->log, oplog_committed(p->log), oplog_last(p->log))) {
        p->noted.rests = now;
        return;
    }
    if (now - p->noted.rests < RESTS_NS)
        return;
    enum err err = store_set_note(p->store, encode(p, note));
    if (err != OK) { /* a full disk, say */
        p->noted.rests = now;
        return;
    }
    p->noted.committed = oplog_committed(p->log);
    p->noted.view = p->group.view.number;
}

void reader_release(struct primary *p)
{
    if (!log_pos_is_start(p->noted.held))
        store_unpin(p->store, &p->noted.pin);
    p->noted.held = LOG_START;
    p->group.held = STAMP_ZERO;
}

void reader_hold(struct primary *p)
{
    const struct log_pos committed = oplog_committed(p->log);
    if (!contract_reads_alone(&p->contract))
        return;
    if (!has_state(p)) {
        reader_release(p);
        return;
    }
    if (!oplog_equal(p->log, committed, p->noted.held) &&
        oplog_equal(p->log, committed, oplog_last(p->log)) &&
        !prepared_hides(p->clients)) { /* RL6 */
        reader_release(p);
        store_pin(p->store, log_pos_stamp(committed), &p->noted.pin);
        p->noted.held = committed;
    }
    p->group.held = log_pos_stamp(is_alone(p) ? p->noted.held : LOG_START);
}

void reader_begin(struct primary *p)
{
    struct bytes note = store_note(p->store);
    struct stamp committed;
    struct view view;
    if (!contract_reads_alone(&p->contract) || !p->group.whole ||
        !reader_decode(note, &committed, &view) || !view_has(&view, p->self))
        return;
    oplog_commit(p->log, oplog_at(p->log, committed));
    p->noted.found = view;
}

/* The view counts for the client alone: it says whom else to ask. */
void reader_hears(struct primary *p, uint32_t from, const struct message *m)
{
    bool client = m->kind == MESSAGE_WHERE || m->kind == MESSAGE_OPEN || m->kind == MESSAGE_REQUEST;
    if (!client || !reader_goes_on(p))
        return;
    MARK(read_before_registry);
    INVARIANT(p->group.view.number == 0);
    p->group.view = p->noted.found;
    clients_deliver(p->clients, from, m);
    p->group.view = (struct view){0};
}
