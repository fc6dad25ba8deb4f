/* SPDX-License-Identifier: MIT
 *
 * apart_log.c: what was done on the copy (P2 of apart.h). Each change has a number, from 1 on; it
 * is an object of the copy, committed with what it has changed.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/mark.h"
#include "core/client/offline/apart_private.h"
#include "core/replica/reconcile/trace.h"
#include "core/store/replicate.h"

#define FORGET_MOST 1000u  /* in one record */
#define ROUND_MOST  50000u /* changes that are folded together: memory */
#define NOTE_BYTES  82u

/* --- the note --- */

void log_keep(struct apart_agent *a)
{
    uint8_t note[NOTE_BYTES];
    struct bytes old = store_note(a->options.store);
    struct cursor c = cursor_over(note, sizeof note);
    put_u8(&c, old.len ? old.data[0] : 'T');
    put_u8(&c, a->kept.alone);
    put_u32(&c, a->kept.number);
    put_u64(&c, a->kept.id);
    put_u32(&c, a->kept.life);
    put_u64(&c, a->kept.seen);
    put_u64(&c, a->kept.last);
    put_u64(&c, a->kept.done);
    put_u64(&c, a->kept.round_end);
    put_u64(&c, a->kept.next_id);
    put_u64(&c, a->kept.level);
    put_u64(&c, a->kept.timeline);
    put_u64(&c, a->kept.offset);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    enum err err = store_set_note(a->options.store, (struct bytes){note, sizeof note});
    if (err != OK)
        a->options.failed(a->options.ctx, err);
}

static struct apart_note_kept read_note(struct bytes note)
{
    struct cursor c = cursor_over(note.data, note.len);
    get_u8(&c);
    struct apart_note_kept kept = {.alone = get_u8(&c) != 0};
    kept.number = get_u32(&c);
    kept.id = get_u64(&c);
    kept.life = get_u32(&c);
    kept.seen = get_u64(&c);
    kept.last = get_u64(&c);
    kept.done = get_u64(&c);
    kept.round_end = get_u64(&c);
    if (cursor_left(&c)) /* else it is of an earlier version */
        kept.next_id = get_u64(&c);
    if (cursor_left(&c))
        kept.level = get_u64(&c);
    if (cursor_left(&c)) {
        kept.timeline = get_u64(&c);
        kept.offset = get_u64(&c);
    }
    return c.bad ? (struct apart_note_kept){0} : kept;
}

uint64_t log_last(const struct apart_agent *a)
{
    return a->next - 1;
}

uint64_t log_written(const struct apart_agent *a)
{
    return a->unwritten_count ? a->unwritten[0] - 1 : log_last(a);
}

uint64_t log_promise(struct apart_agent *a)
{
    a->unwritten = grow(a->unwritten, a->unwritten_count, &a->unwritten_room, sizeof *a->unwritten);
    a->unwritten[a->unwritten_count++] = a->next;
    return a->next++;
}

void log_settle(struct apart_agent *a, uint64_t number)
{
    uint32_t at = 0;
    while (at < a->unwritten_count && a->unwritten[at] != number)
        at++;
    INVARIANT(at < a->unwritten_count);
    a->unwritten_count--;
    memmove(a->unwritten + at, a->unwritten + at + 1,
            (a->unwritten_count - at) * sizeof *a->unwritten);
}

static struct object_key log_key(uint64_t change)
{
    return trace_key(0, TRACE_LEFT | change);
}

static bool find_last(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct apart_agent *a = ctx;
    (void)version;
    a->next = (key->sub & TRACE_HASH) + 1;
    return true;
}

typedef bool each_change(void *ctx, const struct object_key *key,
                         const struct object_version *version);

static enum err scan(const struct apart_agent *a, uint64_t from, uint64_t to, each_change *each,
                     void *ctx)
{
    struct object_key first = log_key(from), last = log_key(to);
    return from > to ? OK
                     : store_scan(a->options.store, first.kind, first.ino, first.sub, last.sub,
                                  STAMP_MAX, each, ctx);
}

void log_load(struct apart_agent *a)
{
    a->kept = read_note(store_note(a->options.store));
    a->next = (a->kept.last > a->kept.done ? a->kept.last : a->kept.done) + 1;
    enum err err = a->kept.alone ? scan(a, a->next, TRACE_HASH, find_last, a) : OK;
    if (err != OK)
        a->options.failed(a->options.ctx, err);
}

/* --- writing down --- */

/* As late as the clock says, and later than all before. What was answered when the primary was in
 * reach was done then: others may have changed the same since. */
static struct stamp time_of(const struct apart_agent *a, const struct request *request)
{
    struct env *env = a->options.env;
    uint64_t last = store_last_stamp(a->options.store).time;
    struct hlc clock = {.last = {last, 0}};
    if (request->answered) {
        uint64_t then = stamp_time((uint64_t)request->op.now);
        return (struct stamp){then > a->kept.seen ? then : a->kept.seen + 1, a->kept.number};
    }
    return (struct stamp){hlc_next(&clock, env->ops->wall_ns(env)).time, a->kept.number};
}

/* So much has to be sent for it. */
static uint64_t weight_of(const struct apart_change *change, const struct fs_result *result)
{
    if (change->op.code != FS_WRITE)
        return 0;
    return change->op.length == UINT64_MAX ? result->attr.size + result->attr2.size
                                           : change->op.length;
}

enum err log_write_down(struct request *request)
{
    struct apart_agent *a = request_owner(request);
    struct workspace *ws = &request->ws;
    const struct fs_op *op = &request->op;
    struct apart_change change;
    struct bytes nothing = {(const uint8_t *)"", 1}; /* its number is used */
    bool told = change_of(ws, op, &request->result, &change);
    bool numbered = op->new_ino && !request->answered;
    hoarded_commits(a->options.remote, request, store_last_stamp(a->options.store));
    if (MUTANT(change_not_written_down) || (!told && !numbered))
        return OK;
    uint64_t number = numbered ? number_of_change(op->new_ino) : a->next++;
    if (!told) {
        ws_put(ws, log_key(number), nothing);
        return OK;
    }
    if (is_of_inode(&change.op))
        (void)recent_names_find(&a->names, change.op.ino, &change.op.ino2, &change.op.name2);
    change.when = time_of(a, request);
    change.seen = a->kept.seen;
    change.life = a->kept.life;
    change.spare = number_of_inode(a, number) + 1;
    change.maybe = op->life != 0;
    a->weight += weight_of(&change, &request->result);
    ws_put(ws, log_key(number), change_encode(&change, &ws->arena));
    return OK;
}

/* --- reading --- */

static bool decode_one(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct log_walk *walk = ctx;
    struct apart_change change;
    struct bytes kept = {arena_copy(walk->arena, version->value.data, version->value.len),
                         version->value.len};
    return change_decode(kept, walk->arena, &change) != OK ||
           walk->each(walk, key->sub & TRACE_HASH, &change);
}

enum err log_each(const struct apart_agent *a, struct log_walk *walk)
{
    return scan(a, walk->from, walk->to, decode_one, walk);
}

static bool read_one(struct log_walk *walk, uint64_t number, const struct apart_change *change)
{
    struct apart_round *round = walk->ctx;
    round->entries = grow(round->entries, round->count, &round->entry_room, sizeof *round->entries);
    round->numbers =
        grow(round->numbers, round->count, &round->number_room, sizeof *round->numbers);
    round->entries[round->count] = (struct entry){.change = *change};
    round->numbers[round->count++] = number;
    return true;
}

enum err log_read(struct apart_agent *a)
{
    struct apart_round *round = &a->round;
    uint64_t last = log_written(a), most = a->kept.done + ROUND_MOST;
    if (!a->kept.round_end || MUTANT(round_grows)) { /* P3 */
        a->kept.round_end = last < most ? last : most;
        log_keep(a);
    }
    a->weight = 0;
    round->count = 0;
    arena_reset(&round->arena);
    struct log_walk walk = {a->kept.done + 1, a->kept.round_end, &round->arena, read_one, round};
    return log_each(a, &walk);
}

/* --- forgetting --- */

struct forgetting {
    struct write writes[FORGET_MOST];
    uint32_t count;
    uint64_t last; /* the number of the last change */
};

static bool forget_one(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct forgetting *f = ctx;
    (void)version;
    f->last = key->sub - log_key(0).sub;
    f->writes[f->count++] = (struct write){.action = WRITE_DELETE, .key = *key};
    return f->count < FORGET_MOST;
}

/* What stays goes when the copy's own changes are undone, or it is compared with the volume. */
void log_forget(struct apart_agent *a)
{
    if (a->forgotten >= a->kept.done)
        return;
    struct forgetting *f = zalloc(sizeof *f);
    enum err err = scan(a, a->forgotten, a->kept.done, forget_one, f);
    if (err == OK && f->count)
        err = replica_commit(a->replica, &(struct write_set){f->writes, f->count}, true);
    if (err == OK)
        a->forgotten = f->count < FORGET_MOST ? a->kept.done : f->last;
    free(f);
    if (err == ERR_FAILED || err == ERR_IO)
        a->options.failed(a->options.ctx, err);
}
