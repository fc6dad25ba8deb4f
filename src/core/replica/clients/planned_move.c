/* SPDX-License-Identifier: MIT
 *
 * planned_move.c: see planned_move.h.
 */
#include "core/fs/inode.h"
#include "core/fs/version.h"
#include "core/replica/clients/private.h"

#define SECOND_NS       UINT64_C(1000000000)
#define BACKOFF         4u               /* times `failover` */
#define SILENCE_NS      (10 * SECOND_NS) /* beyond the time between two renewals */
#define FILE_SILENCE_NS (300 * SECOND_NS)
#define REOPEN_NS       SECOND_NS       /* for a client to find the new primary */
#define RETRY_NS        (3 * SECOND_NS) /* callers try again sooner than this */

/* --- blockers --- */

struct search {
    struct clients *c;
    void (*each)(void *ctx, const struct move_blocker *blocker); /* may be NULL */
    void *ctx;
    uint64_t oldest; /* when the first blocker began; UINT64_MAX: there is none */
};

static bool read_inode(struct clients *c, uint64_t ino, struct inode *out)
{
    struct object_version version;
    arena_reset(&c->replies);
    return store_get(c->store, key_inode(ino), STAMP_MAX, &version) == OK && version.present &&
           inode_decode(&c->replies, ino, version.value, out) == OK;
}

/* As the client will judge it. */
static bool is_overwritten(struct clients *c, const struct transaction *t)
{
    struct inode now;
    INVARIANT(t->repeat.state == REPEAT_POSSIBLE);
    if (!t->repeat.opened.ino)
        return false;
    if (!read_inode(c, t->repeat.opened.ino, &now))
        return true;
    const struct fs_attr attr = inode_attr(&now);
    return !fs_same_contents(&attr, &t->repeat.opened);
}

static void found(struct search *search, enum blocker_kind kind, uint64_t id, uint64_t began)
{
    struct clients *c = search->c;
    const struct session *session = session_find(c, id);
    bool is_file = kind == BLOCKER_LARGE_WRITE || kind == BLOCKER_OVERWRITTEN;
    uint64_t patience = c->timing.failover + (is_file ? FILE_SILENCE_NS : SILENCE_NS);
    if (!session || now_ns(c) - session->heard > session->pause_ns + patience) /* PM3 */
        return;
    if (began < search->oldest)
        search->oldest = began;
    if (search->each)
        search->each(search->ctx, &(struct move_blocker){kind, session->from});
}

static bool successor_can_read(const struct clients *c, const struct snapshot_read *read)
{
    struct stamp snapshot;
    return store_snapshot_at(c->store, read->at.time, &snapshot) ||
           (c->contract.versions != VERSIONS_NONE &&
            c->planned.successor == SUCCESSOR_HAS_VERSIONS);
}

/* Returns search.oldest. */
static uint64_t look(struct search search)
{
    struct clients *c = search.c;
    search.oldest = UINT64_MAX;
    for (const struct transaction *t = c->transactions.first; t; t = t->next) {
        if (t->broken != OK) /* it cannot commit here either */
            continue;
        if (t->repeat.state == REPEAT_NEVER)
            found(&search, BLOCKER_TRANSACTION, t->session, t->began_ns);
        else if (t->repeat.state == REPEAT_PINNED)
            found(&search, BLOCKER_LARGE_WRITE, t->session, t->began_ns);
        else if (is_overwritten(c, t))
            found(&search, BLOCKER_OVERWRITTEN, t->session, t->began_ns);
    }
    for (const struct snapshot_read *read = c->snapshot_reads.first; read; read = read->next)
        if (!successor_can_read(c, read))
            found(&search, BLOCKER_EARLIER_STATE, read->session, 0);
    return search.oldest;
}

static bool was_refused_lately(const struct clients *c)
{
    uint64_t at = c->planned.refused_at;
    return at && now_ns(c) - at < RETRY_NS + 2 * c->timing.failover;
}

static void refuse(struct clients *c)
{
    if (!was_refused_lately(c))
        c->planned.refused_since = now_ns(c);
    c->planned.refused_at = now_ns(c);
}

uint64_t planned_move_blockers(struct clients *c,
                               void (*each)(void *ctx, const struct move_blocker *blocker),
                               void *ctx)
{
    if (!was_refused_lately(c))
        return 0;
    look((struct search){.c = c, .each = each, .ctx = ctx});
    return c->planned.refused_at - c->planned.refused_since;
}

/* --- PM4 --- */

static bool has_session_semantics(const struct clients *c)
{
    return c->contract.share == SHARE_SESSION || c->contract.share == SHARE_TRANSACTION;
}

bool planned_move_protects(const struct clients *c, const struct session *session)
{
    return c->planned.phase == PLANNED_WINDING_DOWN && has_session_semantics(c) &&
           !session->passed_over && !session_is_silent(c, session);
}

/* Such a change would go on by itself, also after a freeze. */
static bool awaits_recall(const struct clients *c)
{
    for (const struct call *call = c->parked.first; call; call = call->wait_next)
        if (call->reason == REASON_LEASES)
            return has_session_semantics(c);
    return false;
}

/* Clients look at their open files once in each `failover`. */
bool planned_move_await_files(struct clients *c)
{
    uint64_t until = now_ns(c) + c->timing.failover + REOPEN_NS;
    bool awaits = has_session_semantics(c) && c->session_count > 0;
    INVARIANT(leads(c));
    if (awaits && c->leases.held_until < until)
        c->leases.held_until = until;
    return awaits;
}

/* --- an attempt --- */

bool planned_move_begin(struct clients *c, enum successor_history successor)
{
    struct planned_move *planned = &c->planned;
    uint64_t now = now_ns(c);
    INVARIANT(!c->group->yields);
    planned->successor = successor;
    uint64_t oldest = look((struct search){.c = c});
    if (oldest != UINT64_MAX &&
        (now - oldest > c->timing.failover / 2 || now < planned->next_attempt)) { /* PM2 */
        refuse(c);
        return false;
    }
    planned->phase = PLANNED_WINDING_DOWN;
    planned->winding_since = 0;
    return true;
}

enum planned_phase planned_move_step(struct clients *c)
{
    struct planned_move *planned = &c->planned;
    uint64_t now = now_ns(c);
    if (planned->phase == PLANNED_NONE || planned->phase == PLANNED_BLOCKED)
        return planned->phase;
    if (!planned->winding_since)
        planned->winding_since = now;
    if (look((struct search){.c = c}) == UINT64_MAX && !awaits_recall(c)) {
        planned->phase = PLANNED_CLEAR; /* PM1 */
        planned->refused_at = 0;
    } else if (now - planned->winding_since < c->timing.failover / 2) {
        planned->phase = PLANNED_WINDING_DOWN;
    } else {
        planned->phase = PLANNED_BLOCKED;
        refuse(c);
        planned->next_attempt = now + BACKOFF * c->timing.failover; /* PM2 */
    }
    return planned->phase;
}

void planned_move_end(struct clients *c)
{
    c->planned.phase = PLANNED_NONE;
}

bool planned_move_bars(const struct clients *c)
{
    return c->planned.phase != PLANNED_NONE && c->planned.winding_since != 0;
}
