/* SPDX-License-Identifier: MIT
 *
 * footprint.c: see footprint.h.
 */
#include <string.h>

#include "core/replica/clients/private.h"

/* The slots of the parts. The next has one byte for `is_kept`, and the machine's name. */
#define FOOTPRINT_MARKS UINT64_C(0xfffffff8)
#define FOOTPRINT_HEAD  (FOOTPRINT_MARKS + FOOTPRINT_PARTS)

STATIC_ASSERT(FOOTPRINT_HEAD < LOAN_MARK, "the slots are free, and loaded before the session's");

void footprint_load(struct session *session, uint64_t slot, struct bytes value)
{
    struct footprint *f = &session->footprint;
    if (slot >= FOOTPRINT_MARKS && slot < FOOTPRINT_HEAD) {
        struct range_set *set = &f->inodes[slot - FOOTPRINT_MARKS];
        if (!range_set_cover_encoded(set, value))
            range_set_cover_range(set, (struct set_range){0, UINT64_MAX});
    } else if (slot == FOOTPRINT_HEAD && value.len >= 1 && value.len <= sizeof f->machine) {
        f->is_kept = value.data[0] == 1;
        memcpy(f->machine, value.data + 1, value.len - 1);
    }
}

void footprint_free(struct session *session)
{
    for (unsigned part = 0; part < FOOTPRINT_PARTS; part++)
        range_set_free(&session->footprint.inodes[part]);
}

bool footprint_has(const struct session *session, enum footprint_part part, uint64_t ino)
{
    return !session->footprint.is_kept || range_set_has(&session->footprint.inodes[part], ino);
}

bool footprint_is_empty(const struct session *session, enum footprint_part part)
{
    return session->footprint.is_kept && session->footprint.inodes[part].count == 0;
}

/* --- growing --- */

static void add(struct session *session, enum footprint_part part, struct set_range range)
{
    if (footprint_has(session, part, range.first))
        return;
    range_set_cover_range(&session->footprint.inodes[part], range);
    session->footprint.unrecorded[part] = true;
}

/* A client numbers new inodes in ascending order, so one record serves all that will follow. */
void footprint_add_lease(const struct call *call, struct grant *grant)
{
    const uint64_t ino = grant->inode->ino;
    const struct ino_range loan = grant->session->write_back.loan;
    const bool creates = ino >= loan.from && ino < loan.to && batch_makes(call, ino);
    grant_exclude(&call->clients->leases.grants, grant);
    grant_written(grant, call->order);
    add(grant->session, FOOTPRINT_LEASES, (struct set_range){ino, creates ? loan.to - 1 : ino});
}

/* --- shrinking: FP2 --- */

static void replace(struct footprint *f, enum footprint_part part, struct range_set held)
{
    struct range_set *set = &f->inodes[part];
    f->unrecorded[part] |=
        held.count != set->count ||
        (held.count && memcmp(held.ranges, set->ranges, held.count * sizeof *held.ranges) != 0);
    range_set_free(set);
    *set = held;
}

static void cover_lease(void *ctx, struct grant *grant)
{
    range_set_cover(ctx, grant->inode->ino);
}

static void cover_lock(void *ctx, const struct lock *lock)
{
    range_set_cover(ctx, lock->ino);
}

struct range_set footprint_leases(struct session *session)
{
    struct range_set leases = {0};
    if (session->write_back.presence == PRESENT)
        grants_each_exclusive(session, cover_lease, &leases);
    else if (session->footprint.is_kept)
        range_set_cover_set(&leases, &session->footprint.inodes[FOOTPRINT_LEASES]);
    else
        range_set_cover_range(&leases, (struct set_range){0, UINT64_MAX});
    return leases;
}

static void shrink(struct clients *c, struct session *session)
{
    struct range_set locks = {0};
    session->footprint.shrunk_ns = now_ns(c);
    if (session->write_back.presence == PRESENT)
        replace(&session->footprint, FOOTPRINT_LEASES, footprint_leases(session));
    if (!locks_unclaimed(session)) {
        lock_each(c->locks.table, session->id, cover_lock, &locks);
        delegated_cover(c, session->id, &locks);
        replace(&session->footprint, FOOTPRINT_LOCKS, locks);
    }
}

/* --- recording --- */

/* FP3 */
static bool should_keep(const struct clients *c, const struct session *session)
{
    const bool known = session->write_back.presence == PRESENT && !locks_unclaimed(session);
    return grace_period_of(c, session) && (session->footprint.is_kept || known);
}

static struct write put(const struct session *session, uint64_t slot, struct bytes value)
{
    return (struct write){
        .action = WRITE_PUT, .key = session_key(session->id, slot), .value = value};
}

static enum err commit(struct clients *c, struct session *session, bool keeps)
{
    struct footprint *f = &session->footprint;
    uint8_t parts[FOOTPRINT_PARTS][RANGE_SET_BYTES], head[1 + sizeof f->machine];
    struct write writes[FOOTPRINT_PARTS + 1];
    uint32_t count = 0;
    for (unsigned part = 0; part < FOOTPRINT_PARTS && keeps; part++)
        if (f->unrecorded[part])
            writes[count++] = put(session, FOOTPRINT_MARKS + part,
                                  range_set_encode(&f->inodes[part], parts[part]));
    if (keeps != f->is_kept) {
        head[0] = keeps;
        memcpy(head + 1, f->machine, sizeof f->machine);
        writes[count++] =
            put(session, FOOTPRINT_HEAD, (struct bytes){head, 1 + strlen(f->machine)});
    }
    INVARIANT(count > 0);
    return session_commit(c, &(struct write_set){writes, count}, true);
}

static enum err update(struct clients *c, struct session *session)
{
    struct footprint *f = &session->footprint;
    const bool keeps = should_keep(c, session);
    const bool differs = f->unrecorded[FOOTPRINT_LEASES] || f->unrecorded[FOOTPRINT_LOCKS];
    if (keeps == f->is_kept && !(keeps && differs))
        return OK;
    if (!has_least(c) || c->group->yielded)
        return ERR_AGAIN;
    if (!f->is_kept)
        shrink(c, session);
    enum err err = commit(c, session, keeps);
    if (err != OK)
        return err;
    f->is_kept = keeps;
    f->recorded = store_last_stamp(c->store);
    if (keeps)
        memset(f->unrecorded, 0, sizeof f->unrecorded);
    return OK;
}

enum err footprint_record(struct clients *c, struct session *session, struct stamp *need)
{
    struct footprint *f = &session->footprint;
    if (!f->machine[0] && c->machine && !session->asker && session->write_back.able)
        c->machine(c->served_ctx, session->from, f->machine);
    enum err err = update(c, session);
    if (stamp_less(*need, f->recorded))
        *need = f->recorded;
    return err;
}

/* A footprint begins with what the session holds, so it must exist before the file is added. */
enum err footprint_add_lock(struct clients *c, struct session *session, uint64_t ino,
                            struct stamp *need)
{
    enum err err = session->footprint.is_kept ? OK : footprint_record(c, session, need);
    add(session, FOOTPRINT_LOCKS, (struct set_range){ino, ino});
    return err == OK ? footprint_record(c, session, need) : err;
}

void footprints_tick(struct clients *c)
{
    struct session *session;
    if (!clients_may_record(c) || !store_has_room(c->store))
        return;
    const uint64_t now = now_ns(c);
    const struct stamp before = store_last_stamp(c->store);
    RB_FOREACH(session, sessions, &c->sessions)
    {
        const struct footprint *f = &session->footprint;
        const bool holds = f->inodes[FOOTPRINT_LEASES].count || f->inodes[FOOTPRINT_LOCKS].count;
        if (f->is_kept && holds && now - f->shrunk_ns >= c->timing.failover / 2)
            shrink(c, session);
        if ((f->is_kept || session->write_back.ahead || session->marked) &&
            update(c, session) != OK)
            return;
    }
    if (stamp_less(before, store_last_stamp(c->store)))
        c->group->ops->recorded(c->group);
}
