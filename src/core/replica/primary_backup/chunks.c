/* SPDX-License-Identifier: MIT
 *
 * chunks.c: see chunks.h.
 */
#include "core/chunk/direct.h"
#include "core/replica/clients/prepared.h"
#include "core/replica/clients/schedule.h"
#include "core/replica/primary_backup/private.h"
#include "core/wire/message.h"

/* --- what the keeper asks --- */

static uint64_t reign(void *ctx)
{
    const struct primary *p = ctx;
    return is_primary(p) && !p->group.stopping && !p->broken ? p->group.term : 0;
}

static bool may_commit(void *ctx)
{
    const struct primary *p = ctx;
    return p->agreement->serves(p) && p->group.view.count >= p->contract.least &&
           !p->group.yields && store_has_room(p->store) && p->agreement->has_room(p);
}

static enum err commit(void *ctx, const struct write_set *writes)
{
    struct primary *p = ctx;
    INVARIANT(is_primary(p));
    enum err err = replica_commit_exactly(p->replica, writes);
    if (err == OK)
        p->group.ops->recorded(&p->group);
    else if (err == ERR_FAILED)
        broke(p, err);
    return err;
}

static uint64_t new_id(void *ctx)
{
    const struct primary *p = ctx;
    return replica_take_time(p->replica);
}

static struct stamp stable(void *ctx)
{
    const struct primary *p = ctx;
    return p->group.stable;
}

static bool is_locked(void *ctx, uint64_t ino)
{
    const struct primary *p = ctx;
    return prepared_bars(p->clients, ino, true) || schedule_guards(p->clients, ino);
}

static bool is_member(void *ctx, uint32_t node)
{
    const struct primary *p = ctx;
    return view_has(&p->group.view, node) || place_find(p, node);
}

static bool is_short(void *ctx)
{
    const struct primary *p = ctx;
    return store_space_told(p->store, UNACKED_BYTES) != SPACE_THERE ||
           p->agreement->space(p) != SPACE_THERE;
}

static void say(void *ctx, const char *line)
{
    const struct primary *p = ctx;
    tell(&p->group, "%s", line);
}

static const struct chunk_owner owner = {.reign = reign,
                                         .may_commit = may_commit,
                                         .commit = commit,
                                         .new_id = new_id,
                                         .stable = stable,
                                         .is_locked = is_locked,
                                         .is_member = is_member,
                                         .is_short = is_short,
                                         .say = say};

/* --- what it is told --- */

void chunks_begin(struct primary *p, const struct chunk_site *site)
{
    if (!site)
        return;
    p->chunks = chunk_keeper_new(&(struct chunk_keeper_options){.env = p->env,
                                                                .net = p->group.net,
                                                                .store = p->store,
                                                                .failover_ns = p->timing.failover,
                                                                .site = *site,
                                                                .repair_rate = p->repair_rate,
                                                                .owner = &owner,
                                                                .ctx = p});
    replica_set_chunks(p->replica, p->chunks);
}

void chunks_end(struct primary *p)
{
    if (!p->chunks)
        return;
    replica_set_chunks(p->replica, NULL);
    chunk_keeper_free(p->chunks);
    p->chunks = NULL;
}

void chunks_tick(struct primary *p)
{
    if (!p->chunks)
        return;
    if (p->broken || (p->group.stopping && !is_primary(p)))
        chunk_keeper_interrupt(p->chunks);
    chunk_keeper_tick(p->chunks);
}

void chunks_lost(struct primary *p, uint32_t node)
{
    if (p->chunks)
        chunk_keeper_lost(p->chunks, node);
}

bool chunks_busy(const struct primary *p)
{
    return p->chunks && chunk_keeper_busy(p->chunks);
}

bool chunks_deliver(struct primary *p, uint32_t from, const struct message *m)
{
    uint32_t kind = m->kind;
    if (p->chunks && kind == MESSAGE_CHUNK_ANSWER)
        chunk_keeper_answered(p->chunks, from, m);
    if (p->chunks && kind == MESSAGE_CHUNK_LOAN)
        chunk_keeper_asked(p->chunks, from, m);
    return kind == MESSAGE_CHUNK_ANSWER || kind == MESSAGE_CHUNK_LOAN;
}

bool chunks_mark_departure(struct primary *p, const uint8_t cell[16])
{
    struct write mark = {
        .action = WRITE_PUT, .key = chunk_arrival_key(cell), .value = bytes_from("")};
    struct object_version last;
    if (!store_has_chunks(p->store))
        return true;
    if (store_get(p->store, mark.key, STAMP_MAX, &last) != OK)
        return false;
    if (last.present && oplog_equal(p->log, oplog_at(p->log, last.stamp), oplog_last(p->log)))
        return true;
    if (store_has_room(p->store) && p->agreement->has_room(p))
        (void)commit(p, &(struct write_set){.items = &mark, .count = 1}); /* else: the next call */
    return false;
}

struct chunk_keeper *chunks_keeper(struct replica_manager *rm)
{
    INVARIANT(rm->ops == &primary_scheme);
    return primary_of(rm)->chunks;
}
