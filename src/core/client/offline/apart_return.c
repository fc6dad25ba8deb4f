/* SPDX-License-Identifier: MIT
 *
 * apart_return.c: what was done on the copy goes to the primary, in rounds (P2, P3 of apart.h).
 *
 * Each change is sent under a number: twice that in the log, and one. So a file that is too large
 * for one change is made first, under the even number, and its contents follow.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/offline/apart_private.h"
#include "core/fs/inode.h"
#include "core/replica/offline/rejoin.h"
#include "core/store/elsewhere.h"

#define PART_BYTES    (512u << 10) /* of a file, in one change */
#define BATCH_BYTES   (640u << 10)
#define FEW           64u                  /* so few changes are left, */
#define LITTLE        (UINT64_C(1) << 20)  /* and bytes: programs wait until they are there */
#define AGAIN_NS      UINT64_C(1000000000) /* what the primary cannot take now is sent again */
#define WINDOW_LEAST  16u
#define ANCESTOR_MOST (UINT64_C(1) << 20) /* bytes: a conflict costs at most so much more */
#define ZEROS         4096u

static void go_on(struct apart_agent *a);

static void end_round(struct apart_agent *a)
{
    names_search_end(a);
    store_unpin(a->options.store, &a->round.pin);
    a->round.active = false;
}

/* --- common ancestors: enum apart_ancestor --- */

static bool has_ancestor(struct apart_agent *a, const struct entry *entry, struct stamp point)
{
    const struct apart_change *change = &entry->change;
    struct object_version version;
    struct inode inode;
    return !entry->dropped && change->op.code == FS_WRITE && !change->nameless && !change->set &&
           store_get(a->options.store, key_inode(change->op.ino), point, &version) == OK &&
           version.present &&
           inode_decode(&a->round.arena, change->op.ino, version.value, &inode) == OK &&
           inode.size <= ANCESTOR_MOST;
}

static void offer_ancestors(struct apart_agent *a)
{
    struct apart_round *round = &a->round;
    struct stamp point;
    if (!rejoin_point(a->options.store, &point))
        return;
    for (uint32_t i = 0; i < round->count; i++)
        if (has_ancestor(a, &round->entries[i], point))
            round->entries[i].change.ancestor = ANCESTOR_OFFERED;
}

static void begin_ancestor(struct apart_round *round)
{
    const struct apart_change *change = &round->entries[round->at].change;
    round->ancestor = (struct entry){.change = {.when = change->when,
                                                .seen = change->seen,
                                                .spare = change->spare,
                                                .ancestor = ANCESTOR_ITSELF,
                                                .op = {.code = FS_TMPFILE,
                                                       .ino = FS_ROOT_INO,
                                                       .new_ino = change_ancestor(change),
                                                       .mode = FS_REG | 0600,
                                                       .now = change->op.now}},
                                     .source = change->op.ino,
                                     .follows = true};
}

static void end_ancestor(struct apart_round *round, enum apart_ancestor outcome)
{
    round->entries[round->at].change.ancestor = outcome;
    round->ancestor.source = 0;
    round->part = (struct apart_part){0};
}

static const struct entry *entry_to_send(const struct apart_round *round)
{
    return round->ancestor.source ? &round->ancestor : &round->entries[round->at];
}

/* --- rounds --- */

/* What the primary has taken is not to be forgotten here: its number would be given again. */
static void synced(struct store_sync *sync, enum err err)
{
    struct apart_agent *a = OWNER(OWNER(sync, struct apart_round, sync), struct apart_agent, round);
    a->round.syncing = false;
    if (err != OK)
        a->options.failed(a->options.ctx, err);
    else if (a->stopped || a->state == APART_ALONE || !names_search(a))
        return_named(a);
}

void return_named(struct apart_agent *a)
{
    if (!a->stopped && a->state != APART_ALONE) {
        sets_find(a);
        offer_ancestors(a);
        go_on(a);
    } else if (a->round.active)
        end_round(a);
}

/* Not when that cannot be found out: what somebody wrote is never dropped on a suspicion. */
static bool is_elsewhere(const struct apart_agent *a, uint64_t ino)
{
    struct object_key block = {OBJECT_BLOCK, ino, 0};
    return follower_lacks(a->options.follower, ino) &&
           store_find_elsewhere(a->options.store, &block) == OK;
}

/* To empty a file takes several steps when it is large, and a crash may have come between two of
 * them. Of what is left some is elsewhere, and nobody has seen the file empty: so the volume keeps
 * it as it was. */
static void drop_unfinished(struct apart_agent *a)
{
    struct apart_round *round = &a->round;
    for (uint32_t i = 0; i < round->count; i++) {
        struct entry *entry = &round->entries[i];
        const struct fs_op *op = &entry->change.op;
        bool whole = op->code == FS_WRITE && op->length == UINT64_MAX;
        entry->dropped |= whole && entry->source && is_elsewhere(a, entry->source);
    }
}

static void begin_round(struct apart_agent *a)
{
    struct apart_round *round = &a->round;
    enum err err = log_read(a);
    if (err != OK) {
        a->options.failed(a->options.ctx, err);
        return;
    }
    fold(round->entries, round->count, &round->arena);
    drop_unfinished(a);
    store_pin(a->options.store, store_last_stamp(a->options.store), &round->pin);
    arena_reset(&round->sending);
    round->at = round->batch_count = 0;
    round->batch_bytes = round->batch_below = 0;
    round->batch_most = round->window = BATCH_MOST;
    round->part = (struct apart_part){0};
    round->ancestor.source = 0;
    round->active = round->syncing = true;
    round->sync.done = synced;
    store_sync(a->options.store, &round->sync);
}

/* The same round another time. Where it is out of reach, programs go on with the copy at once. */
static void put_off(struct apart_agent *a, enum err err)
{
    if (a->round.active)
        end_round(a);
    a->round.again_at = apart_now(a) + AGAIN_NS;
    a->round.err = apart_unanswered(err) ? OK : err;
    if (a->state == APART_JOINING || (a->state == APART_RETURNING && apart_unanswered(err)))
        apart_stay(a);
}

static void finish_round(struct apart_agent *a)
{
    const enum err err = fork_note_acknowledged(a);
    if (err != OK) {
        put_off(a, err);
        return;
    }
    end_round(a);
    a->kept.done = a->kept.round_end;
    a->kept.round_end = 0;
    if (a->kept.level < a->answered.time)
        a->kept.level = a->answered.time;
    log_keep(a);
    tentative_forget(a);
    log_forget(a);
    if (a->state == APART_RETURNING && log_last(a) - a->kept.done <= FEW && a->weight <= LITTLE)
        apart_turn(a, APART_JOINING);
    apart_hurry(a);
}

void return_go_on(struct apart_agent *a)
{
    struct apart_round *round = &a->round;
    bool waits = a->unwritten_count && log_written(a) <= a->kept.done; /* for the next one */
    if (!round->active && !round->busy && !round->reading && !waits &&
        apart_now(a) >= round->again_at)
        begin_round(a);
}

/* --- sending --- */

bool return_send(struct apart_agent *a, const struct batch *batch, struct request *request)
{
    struct arena *arena = &a->round.sending;
    struct env *env = a->options.env;
    struct batch told = *batch;
    told.now = stamp_time(env->ops->wall_ns(env));
    request_begin(request);
    request->op = (struct fs_op){.code = FS_WRITE,
                                 .ino = FS_ROOT_INO,
                                 .flags = FS_WRITE_CHANGES,
                                 .cred.checked = true,
                                 .value = batch_encode(&told, arena)};
    request->ctx = a;
    request->err = a->forked ? ERR_FORKED : OK; /* P10 */
    return a->forked || a->inner->ops->execute(a->inner, request);
}

/* Of the entry that is wanted whole, from its beginning. */
static enum err learn_fates(struct apart_agent *a, const struct fs_result *result)
{
    struct apart_round *round = &a->round;
    if (result->taken > log_last(a) * 2 + 1)
        return ERR_EXIST; /* somebody else uses a copy of this copy: what is here has to stay */
    a->taken = result->taken;
    /* The primary stops at a change that it wants whole, but has read for all behind it, and those
     * are sent again. So a batch is twice as long as what was last taken. */
    size_t window = 2 * result->value.len;
    round->window = (uint32_t)(window < WINDOW_LEAST ? WINDOW_LEAST : window);
    for (size_t i = 0; i < result->value.len && i < round->batch_count; i++) {
        uint8_t fate = result->value.data[i];
        if (fate == APART_WHOLE) {
            round->at = round->batch_from[i];
            round->part = (struct apart_part){0};
            round->whole = true;
        } else if (fate == APART_SET) {
            round->at = round->batch_from[i];
            round->part = (struct apart_part){0};
            round->whole = false;
            sets_bring(a, round->at);
        } else if (fate == APART_ANCESTOR) {
            round->at = round->batch_from[i];
            round->part = (struct apart_part){0};
            round->whole = false;
            begin_ancestor(round);
        } else if (fate < APART_FATE_COUNT) {
            a->fates[fate]++;
        }
    }
    return OK;
}

/* So many together make too large a record, or: the same once more. */
static void send_again(struct apart_round *round, uint32_t most)
{
    round->batch_most = most;
    round->at = round->batch_from[0];
    round->part = (struct apart_part){0};
    if (round->ancestor.source || round->entries[round->at].change.ancestor == ANCESTOR_SENT)
        end_ancestor(round, ANCESTOR_OFFERED); /* a part of it may have been in this batch */
}

/* P6 */
static void learn_id(struct apart_agent *a, enum err said)
{
    if (!a->kept.next_id || said != OK)
        return;
    a->kept.id = a->kept.next_id;
    a->kept.next_id = 0;
    log_keep(a);
}

static void sent(struct request *request)
{
    struct apart_agent *a = request->ctx;
    struct apart_round *round = &a->round;
    enum err err = request->err;
    round->busy = false;
    learn_id(a, err);
    if (err == OK)
        err = learn_fates(a, &request->result);
    if (err == ERR_LIMIT && round->batch_count > 1) {
        send_again(round, round->batch_count / 2);
        err = OK;
    }
    request_end(request);
    arena_reset(&round->sending);
    round->batch_count = 0;
    round->batch_bytes = round->batch_below = 0;
    if (err != OK || a->stopped || a->state == APART_ALONE) {
        put_off(a, err);
        return;
    }
    round->err = OK;
    go_on(a);
}

static void send_batch(struct apart_agent *a)
{
    struct apart_round *round = &a->round;
    struct batch batch = {.node = a->kept.number,
                          .id = a->kept.id,
                          .name = bytes_from(a->name),
                          .count = round->batch_count,
                          .changes = round->batch,
                          .tells = true,
                          .next = MUTANT(clone_unnoticed) ? 0 : a->kept.next_id};
    round->busy = true;
    a->unsaid &= !batch.next;
    round->send.done = sent;
    if (return_send(a, &batch, &round->send))
        sent(&round->send);
}

/* --- one change after another --- */

static void next_entry(struct apart_round *round)
{
    round->at++;
    round->part = (struct apart_part){0};
    round->whole = false;
}

static void add(struct apart_round *round, const struct apart_change *change, bool more,
                uint64_t number)
{
    INVARIANT(round->batch_count < BATCH_MOST);
    struct sent *sent = &round->batch[round->batch_count];
    *sent = (struct sent){
        .number = number, .more = more, .bytes = change_encode(change, &round->sending)};
    round->batch_from[round->batch_count++] = round->at;
    round->batch_bytes += sent->bytes.len;
    round->batch_below += change->removed.count;
}

static uint64_t number_at(const struct apart_round *round)
{
    return round->numbers[round->at] * 2 + 1;
}

/* --- contents --- */

static bool is_zero(const uint8_t *bytes, size_t len)
{
    return bytes[0] == 0 && memcmp(bytes, bytes + 1, len - 1) == 0;
}

/* What has to be told of the bytes from `from` on: where all the rest is zero, not the zeros. */
static void put_pieces(struct apart_round *round, uint64_t len, struct apart_contents *out)
{
    uint64_t from = round->part.from;
    bool sparse = round->part.whole;
    struct apart_piece *pieces = ARENA_ARRAY(&round->sending, struct apart_piece, len / ZEROS + 2);
    for (uint64_t at = 0, step; at < len; at += step) {
        step = !sparse ? len : len - at < ZEROS ? len - at : ZEROS;
        if (sparse && is_zero(round->buffer + at, step))
            continue;
        struct apart_piece *last = out->count ? &pieces[out->count - 1] : NULL;
        if (last && last->offset + last->bytes.len == from + at)
            last->bytes.len += step;
        else
            pieces[out->count++] = (struct apart_piece){from + at, {round->buffer + at, step}};
    }
    out->pieces = pieces;
}

static bool makes_file(const struct fs_op *op)
{
    return op->code == FS_MKNOD || op->code == FS_TMPFILE;
}

/* Of a large file, which is made first. */
static void tell_contents(struct apart_change *change, int64_t written)
{
    const struct fs_op op = change->op;
    change->nameless |= op.code == FS_TMPFILE;
    if (makes_file(&op))
        change->op = (struct fs_op){.code = FS_WRITE,
                                    .cred = op.cred,
                                    .now = written,
                                    .ino = op.new_ino,
                                    .length = UINT64_MAX};
}

static void add_part(struct apart_round *round, const struct fs_result *read)
{
    struct apart_part *part = &round->part;
    const struct entry *entry = entry_to_send(round);
    struct apart_change change = entry->change;
    uint64_t end = part->to < read->attr.size ? part->to : read->attr.size;
    bool more = read->length > 0 && part->from + read->length < end, first = !part->begun;
    struct apart_contents contents = {.size = read->attr.size, .whole = part->whole && first};
    const bool repeatable = more || round->ancestor.source; /* so the file is made only once */
    if (repeatable && first && makes_file(&change.op))
        add(round, &change, false, number_at(round) - 1);
    if (repeatable || !first)
        tell_contents(&change, read->attr.mtime);
    change.op.attr.mtime = read->attr.mtime;
    put_pieces(round, read->length, &contents);
    contents.appends = !part->whole && (change.op.flags & FS_WRITE_APPEND) &&
                       (contents.count || !change.op.length) && first && !more;
    if (contents.appends)
        ((struct apart_piece *)(uintptr_t)contents.pieces)->offset = 0;
    change.contents = &contents;
    change.last &= !more;
    add(round, &change, more || entry->follows, number_at(round));
    part->begun = true;
    part->from += read->length;
    if (!more && round->ancestor.source)
        end_ancestor(round, ANCESTOR_SENT);
    else if (!more)
        next_entry(round);
}

/* It was removed since, and its removal follows: but it has to be there for that. */
static void add_without(struct apart_round *round)
{
    const struct apart_change *change = &round->entries[round->at].change;
    if (change->op.code == FS_MKNOD && !round->part.begun)
        add(round, change, false, number_at(round));
    next_entry(round);
}

/* The hoard may lack its contents, or have given up the point while it was read. */
static bool is_ancestor_lost(const struct apart_agent *a)
{
    struct stamp point;
    return a->round.ancestor.source &&
           (a->round.read.err != OK || !rejoin_point(a->options.store, &point));
}

/* False: nothing can be sent now. */
static bool take_part(struct apart_agent *a)
{
    struct request *read = &a->round.read;
    const bool lost = is_ancestor_lost(a);
    enum err err = lost ? OK : read->err;
    bool gone = err == ERR_STALE || err == ERR_INVAL || err == ERR_ISDIR;
    a->round.reading = false;
    if (a->stopped || a->state == APART_ALONE)
        err = ERR_UNREACHABLE;
    else if (lost)
        end_ancestor(&a->round, ANCESTOR_NONE);
    else if (err == OK)
        add_part(&a->round, &read->result);
    else if (gone)
        add_without(&a->round);
    request_end(read);
    if (err == OK || gone)
        return true;
    put_off(a, err);
    return false;
}

static void read_done(struct request *request)
{
    struct apart_agent *a = request->ctx;
    if (take_part(a))
        go_on(a);
}

static void begin_part(struct apart_round *round, const struct fs_op *op)
{
    bool whole = round->whole || makes_file(op) || op->length == UINT64_MAX;
    round->part.whole = whole;
    round->part.from = whole ? 0 : op->offset;
    round->part.to = whole ? UINT64_MAX : op->offset + op->length;
}

/* True: it was read at once. */
static bool read_part(struct apart_agent *a)
{
    struct apart_round *round = &a->round;
    const struct entry *entry = entry_to_send(round);
    if (!round->buffer)
        round->buffer = malloc(PART_BYTES);
    INVARIANT(round->buffer != NULL);
    if (!round->part.begun)
        begin_part(round, &entry->change.op);
    uint64_t left = round->part.to - round->part.from;
    round->reading = true;
    request_begin(&round->read);
    round->read.op = (struct fs_op){.code = FS_READ,
                                    .ino = entry->source,
                                    .offset = round->part.from,
                                    .length = left < PART_BYTES ? left : PART_BYTES,
                                    .cred.checked = true};
    round->read.at = round->pin.at;
    round->read.into = round->buffer;
    round->read.done = read_done;
    round->read.ctx = a;
    if (round->ancestor.source && !rejoin_point(a->options.store, &round->read.at))
        return true; /* is_ancestor_lost */
    return replica_execute(a->replica, &round->read);
}

static bool is_full(const struct apart_round *round)
{
    const uint32_t below = round->entries[round->at].change.removed.count;
    return round->batch_count + 2 > round->batch_most || round->batch_count >= round->window ||
           round->batch_bytes >= BATCH_BYTES - PART_BYTES ||
           round->batch_count + round->batch_below + below >= BATCH_MOST;
}

static void go_on(struct apart_agent *a)
{
    struct apart_round *round = &a->round;
    while (round->at < round->count && (!round->batch_count || !is_full(round))) {
        const struct entry *entry = &round->entries[round->at];
        if (entry->dropped || number_at(round) <= a->taken) {
            next_entry(round);
        } else if (entry->source) {
            if (!read_part(a) || !take_part(a))
                return;
        } else {
            add(round, &entry->change, entry->follows, number_at(round));
            next_entry(round);
        }
    }
    if (round->batch_count)
        send_batch(a);
    else
        finish_round(a);
}

void return_free(struct apart_agent *a)
{
    struct apart_round *round = &a->round;
    if (round->active)
        end_round(a);
    names_search_end(a);
    free(round->entries);
    free(round->numbers);
    free(round->buffer);
    free(a->unwritten);
    arena_free(&round->arena);
    arena_free(&round->sending);
    request_free(&round->read);
    request_free(&round->send);
}
