/* SPDX-License-Identifier: MIT
 *
 * take.c: see take.h.
 */
#include "core/replica/reconcile/take.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/mark.h"
#include "core/fs/inode.h"
#include "core/fs/snapshots.h"
#include "core/replica/reconcile/travellers.h"
#include "core/replica/reconcile/versions.h"
#include "core/wire/listings.h"

#define BATCH_FORM  1u
#define BATCH_TELLS 2u /* the form of one with what its machine says of itself */
/* A connected machine says what it has seen each minute: it may know what was made until then. */
#define TELLS_EVERY   stamp_time(UINT64_C(180000000000))
#define NAME_MOST     60u
#define OBJECTS_MOST  32768u /* in the workspace, before the last change of a batch */
#define CLOCKS_DIFFER stamp_time(UINT64_C(10000000000)) /* by less nobody notices */

/* --- a batch as bytes --- */

struct bytes batch_encode(const struct batch *batch, struct arena *arena)
{
    size_t room = 104 + batch->name.len;
    for (uint32_t i = 0; i < batch->count; i++)
        room += 13 + batch->changes[i].bytes.len;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const uint8_t *start = c.at;
    put_u8(&c, batch->tells ? BATCH_TELLS : BATCH_FORM);
    put_u32(&c, batch->node);
    put_u64(&c, batch->id);
    put_u64(&c, batch->now);
    put_u32(&c, (uint32_t)batch->name.len);
    put_bytes(&c, batch->name.data, batch->name.len);
    put_u32(&c, batch->count);
    for (uint32_t i = 0; i < batch->count; i++) {
        put_u64(&c, batch->changes[i].number);
        put_u8(&c, batch->changes[i].more);
        put_u32(&c, (uint32_t)batch->changes[i].bytes.len);
        put_bytes(&c, batch->changes[i].bytes.data, batch->changes[i].bytes.len);
    }
    if (batch->tells) {
        put_u64(&c, batch->seen);
        put_u64(&c, batch->since);
        put_u64(&c, batch->next);
    }
    INVARIANT(!c.bad);
    return (struct bytes){start, room - cursor_left(&c)};
}

static struct bytes get_part(struct cursor *c)
{
    uint32_t len = get_u32(c);
    const uint8_t *data = get_bytes(c, len);
    return (struct bytes){data, data ? len : 0};
}

enum err batch_decode(struct bytes bytes, struct arena *arena, struct batch *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    uint8_t form = get_u8(&c);
    struct batch batch = {.tells = form == BATCH_TELLS, .node = get_u32(&c)};
    batch.id = get_u64(&c);
    batch.now = get_u64(&c);
    batch.name = get_part(&c);
    batch.count = get_u32(&c);
    if (c.bad || (form != BATCH_FORM && !batch.tells) || batch.node == 0 ||
        batch.count > BATCH_MOST || batch.name.len == 0 || batch.name.len > NAME_MOST ||
        memchr(batch.name.data, '/', batch.name.len) || memchr(batch.name.data, 0, batch.name.len))
        return ERR_DECODE;
    batch.changes = ARENA_ARRAY(arena, struct sent, batch.count + 1);
    for (uint32_t i = 0; i < batch.count; i++) {
        batch.changes[i].number = get_u64(&c);
        batch.changes[i].more = get_u8(&c) != 0;
        batch.changes[i].bytes = get_part(&c);
        c.bad |= i > 0 && batch.changes[i].number < batch.changes[i - 1].number;
    }
    if (batch.tells) {
        batch.seen = get_u64(&c);
        batch.since = get_u64(&c);
        batch.next = get_u64(&c);
    }
    if (c.bad || cursor_left(&c))
        return ERR_DECODE;
    *out = batch;
    return OK;
}

/* --- taking --- */

static bool is_worth_telling(enum apart_fate fate)
{
    return fate == APART_BESIDE || fate == APART_OVERRULED || fate == APART_IMPOSSIBLE ||
           fate == APART_FORBIDDEN || fate == APART_ASIDE || fate == APART_LATE ||
           fate == APART_COMBINED;
}

static void tell_people(const struct apart *apart, const struct apart_change *change,
                        const struct apart_outcome *outcome, uint64_t place)
{
    const struct fs_op *op = &change->op;
    bool beside = outcome->fate == APART_BESIDE || outcome->fate == APART_ASIDE;
    bool names = op->code == FS_MKNOD || op->code == FS_MKDIR || op->code == FS_SYMLINK ||
                 op->code == FS_UNLINK || op->code == FS_RMDIR || op->code == FS_RENAME;
    struct trace told = {.when = change->when,
                         .order = change->seen, /* the state from which both began */
                         .ino = beside            ? outcome->ino
                                : change->subject ? change->subject
                                                  : op->ino,
                         .dir = beside  ? outcome->dir
                                : names ? op->ino
                                        : op->ino2,
                         .name = beside  ? outcome->name
                                 : names ? op->name
                                         : op->name2, /* "": told.c looks for one */
                         .fate = outcome->fate,
                         .other = outcome->other};
    uint64_t hash = checksum64(&place, sizeof place, change->when.node);
    trace_put(apart->ws, 0, TRACE_TOLD | (hash & TRACE_HASH), &told);
}

/* When it was made, by the clock here: that of the machine may be a year ahead. Where it was behind
 * what the machine had seen, that counts. */
static uint64_t true_time(const struct apart *apart, const struct batch *batch, uint64_t when)
{
    if (!apart->now || MUTANT(apart_clock_ahead))
        return when;
    if (batch->now > apart->now + CLOCKS_DIFFER)
        when = when > batch->now - apart->now ? when - (batch->now - apart->now) : 1;
    else if (when <= batch->now && batch->now + CLOCKS_DIFFER < apart->now)
        when += apart->now - batch->now;
    return when < apart->now ? when : apart->now;
}

static enum err take_one(const struct apart *apart, const struct batch *batch, uint32_t i,
                         struct apart_outcome *outcome)
{
    struct apart_change change;
    enum err err = change_decode(batch->changes[i].bytes, &apart->ws->arena, &change);
    if (err != OK || change.when.node != batch->node || change.versions)
        return ERR_INVAL;
    change.when.time = true_time(apart, batch, change.when.time);
    err = apart_replay(apart, &change, outcome);
    if (err == OK && is_worth_telling(outcome->fate) && !outcome->listed)
        tell_people(apart, &change, outcome, batch->changes[i].number);
    return err;
}

/* Where nothing waited for a machine, no traces were left: this one has to have seen all up to
 * now. */
static enum err begin_traces(const struct apart *apart)
{
    const struct trace trimmed = {.when = {apart->order, 0}, .order = apart->order};
    bool any;
    enum err err = travellers_any(apart->ws, &any);
    if (err == OK && !any)
        trace_put(apart->ws, 0, TRACE_TRIMMED, &trimmed);
    return err;
}

/* Whoever sent the batch, and up to where traces may be missing. */
static enum err greet(const struct apart *apart, const struct batch *batch,
                      struct traveller *machine, uint64_t *trimmed)
{
    struct trace trace;
    enum err err = traveller_get(apart->ws, batch->node, machine);
    if (err != OK)
        return err;
    if (machine->heard && machine->id != batch->id && !(batch->next && machine->id == batch->next))
        return ERR_EXIST;
    if (!machine->heard) /* it has what its number came with */
        machine->seen = machine->since = apart->order;
    if (!machine->heard || machine->gone)
        err = begin_traces(apart);
    if (err == OK)
        err = trace_get(apart->ws, 0, TRACE_TRIMMED, &trace);
    *trimmed = trace.order;
    return err;
}

/* Nobody left a trace since it said this last: it need not be written down. */
static bool is_no_news(const struct apart *apart, const struct batch *batch,
                       const struct traveller *machine)
{
    return batch->tells && !batch->count && !batch->next && machine->heard && !machine->gone &&
           machine->seen >= apart->traced;
}

static void note_machine(const struct apart *apart, const struct batch *batch,
                         struct traveller *machine)
{
    machine->id = batch->next ? batch->next : batch->id;
    machine->heard = apart->now;
    machine->gone = false;
    machine->name = batch->name;
    if (batch->seen > machine->seen)
        machine->seen = batch->seen;
    if (batch->since > machine->since)
        machine->since = batch->since;
    traveller_put(apart->ws, machine);
}

/* It was not taken: more is wanted of it. */
static bool is_asked(enum apart_fate fate)
{
    return fate == APART_WHOLE || fate == APART_SET || fate == APART_ANCESTOR;
}

enum err take_changes(const struct apart *apart, const struct fs_op *op, struct fs_result *result)
{
    struct batch batch;
    struct traveller machine;
    struct apart taking = *apart;
    uint64_t mark = ws_mark(apart->ws);
    *result = (struct fs_result){0};
    if (batch_decode(op->value, &apart->ws->arena, &batch) != OK)
        return ERR_INVAL;
    enum err err = greet(apart, &batch, &machine, &taking.trimmed);
    if (err != OK)
        return err;
    uint64_t taken = machine.taken;
    if (is_no_news(apart, &batch, &machine)) {
        result->taken = taken;
        return OK;
    }
    uint8_t *fates = arena_zalloc(&apart->ws->arena, BATCH_MOST);
    uint32_t count = 0;
    uint64_t untouched[APART_SETS] = {0};
    bool needs = false;
    taking.untouched = untouched;
    taking.sets = batch.tells;
    for (enum apart_fate fate = APART_DONE; count < batch.count && !is_asked(fate); count++) {
        const struct sent *sent = &batch.changes[count];
        bool again = sent->number <= taken && !MUTANT(changes_taken_twice);
        if (count && apart->ws->object_count > OBJECTS_MOST) {
            ws_rollback(apart->ws, mark);
            ws_clear_needs(apart->ws);
            return ERR_LIMIT;
        }
        struct apart_outcome outcome = {.fate = APART_NOTHING};
        err = again ? OK : take_one(&taking, &batch, count, &outcome);
        fate = outcome.fate;
        needs |= err == ERR_NEED;
        if (needs) { /* the rest is looked at for what it needs, too: all is fetched at once */
            fate = APART_DONE;
            continue;
        }
        result->again = err == OK && outcome.continues; /* with the same batch, from this change */
        if (err != OK || result->again)
            break;
        fates[count] = (uint8_t)fate;
        if (!again && !sent->more && !is_asked(fate))
            taken = sent->number;
    }
    if (err != OK || needs) {
        ws_rollback(apart->ws, mark);
        return needs ? ERR_NEED : err;
    }
    machine.taken = taken;
    note_machine(apart, &batch, &machine);
    result->taken = taken;
    result->value = (struct bytes){fates, count};
    return OK;
}

/* --- everything else --- */

static bool is_other_number(const struct trace *alias)
{
    return trace_is(alias) && alias->left != LEFT_REMOVED;
}

/* STALE: it may be another one by now. */
static enum err find_again(const struct apart *apart, struct fs_op *op)
{
    struct trace first = {0}, second = {0};
    enum err err = trace_get(apart->ws, op->ino, TRACE_ALIAS, &first);
    if (err == OK && op->ino2)
        err = trace_get(apart->ws, op->ino2, TRACE_ALIAS, &second);
    if (err != OK)
        return err;
    if (!is_other_number(&first) && !is_other_number(&second))
        return ERR_STALE;
    if (is_other_number(&first))
        op->ino = first.ino;
    if (is_other_number(&second))
        op->ino2 = second.ino;
    return OK;
}

/* Traces of a transaction get the place of its commit. */
struct late {
    struct object_key *keys;
    uint32_t count, room;
};

static bool find_late(void *ctx, const struct ws_found *object)
{
    struct late *late = ctx;
    struct trace trace;
    if (!trace_is_key(&object->key) || !object->version.present ||
        trace_decode(object->version.value, &trace) != OK || trace.order != TRACE_ORDER_LATER)
        return true;
    late->keys = grow(late->keys, late->count, &late->room, sizeof *late->keys);
    late->keys[late->count++] = object->key;
    return true;
}

static enum err settle(const struct apart *apart)
{
    struct late late = {0};
    enum err err = OK;
    ws_each_object(apart->ws, true, find_late, &late);
    for (uint32_t i = 0; err == OK && i < late.count; i++) {
        struct trace trace;
        err = trace_get(apart->ws, late.keys[i].ino, late.keys[i].sub, &trace);
        trace.order = apart->order;
        trace.when.time = apart->now;
        if (err == OK)
            trace_put(apart->ws, late.keys[i].ino, late.keys[i].sub, &trace);
    }
    free(late.keys);
    return err;
}

/* When it was done, by the clock here. A machine that answers its programs before a change is made
 * here says when that was: a moment ago, unless its clock is wrong. */
static uint64_t time_of(const struct apart *apart, const struct fs_op *op)
{
    uint64_t then = stamp_time((uint64_t)op->now);
    bool lately = then < apart->now && apart->now - then < CLOCKS_DIFFER;
    return lately && !MUTANT(apart_counts_when_made) ? then : apart->now;
}

/* Its copy is gone for good: nothing waits for it. Should it come back all the same, it is late. */
static enum err dismiss(const struct apart *apart, const struct fs_op *op)
{
    struct traveller machine;
    enum err err = traveller_get(apart->ws, dismissal_decode(op).machine, &machine);
    if (err != OK)
        return err;
    if (!machine.heard || machine.gone)
        return ERR_NOENT;
    if (op->cred.uid != 0)
        return ERR_PERM;
    machine.gone = true;
    traveller_put(apart->ws, &machine);
    return OK;
}

/* Somebody has looked at it, and does not want to be told any more: see
 * replica/reconcile/serving/told.c. */
static enum err forget(const struct apart *apart, const struct fs_op *op, struct fs_result *result)
{
    struct object_version version = {0};
    struct inode inode;
    struct trace told;
    const struct dismissal dismissal = dismissal_decode(op);
    uint64_t part = TRACE_TOLD | (dismissal.conflict_key & TRACE_HASH);
    *result = (struct fs_result){0};
    if (dismissal.kind == DISMISS_MACHINE)
        return dismiss(apart, op);
    enum err err = trace_get(apart->ws, 0, part, &told);
    if (err == OK && !trace_is(&told))
        return ERR_NOENT;
    if (err == OK && op->cred.uid != 0)
        err = ws_get(apart->ws, key_inode(told.ino), &version);
    if (err != OK)
        return err;
    if (op->cred.uid != 0 &&
        (!version.present ||
         inode_decode(&apart->ws->arena, told.ino, version.value, &inode) != OK ||
         inode.uid != op->cred.uid))
        return ERR_PERM;
    ws_delete(apart->ws, trace_key(0, part));
    return OK;
}

bool apart_awaits(const struct trace *machine, const struct trace *gone, const struct trace *born)
{
    struct traveller traveller = traveller_of(machine);
    bool knows = !trace_is(born) || born->order <= traveller.heard + TELLS_EVERY ||
                 born->when.node == traveller.node;
    return !traveller.gone && trace_is(gone) && traveller.seen < gone->order && knows;
}

/* The common base stays for as long as a machine may come back that knows it. */
static enum err is_awaited(const struct apart *apart, uint64_t ino, bool *yes)
{
    struct trace_list machines = {0};
    struct trace gone, born;
    ws_want(apart->ws, trace_key(ino, TRACE_BORN));
    enum err err = trace_get(apart->ws, ino, TRACE_GONE, &gone);
    if (err == OK)
        err = trace_get(apart->ws, ino, TRACE_BORN, &born);
    if (err == OK && trace_is(&gone))
        err = trace_each(apart->ws, 0, TRACE_MACHINE, &machines);
    for (uint32_t i = 0; err == OK && i < machines.count; i++)
        *yes |= apart_awaits(&machines.traces[i], &gone, &born);
    return err;
}

/* Is the conflict still listed, and its copy in place? */
static enum err is_unresolved(const struct apart *apart, uint64_t part, uint64_t ancestor,
                              bool *yes)
{
    struct fs_result found = {0};
    struct trace told;
    enum err err = trace_get(apart->ws, 0, part, &told);
    if (err != OK || told.order != ancestor)
        return err;
    const struct fs_op op = {
        .code = FS_LOOKUP, .ino = told.dir, .name = told.name, .cred.checked = true};
    err = fs_apply(apart->ws, apart->volume, &op, &found);
    *yes = err == OK && found.attr.ino == told.ino;
    return err == ERR_NOENT || err == ERR_STALE ? OK : err;
}

/* An inode without a name stays for machines that may return, or as a common ancestor. */
static enum err keep_or_release(const struct apart *apart, const struct fs_op *op, bool *kept)
{
    const uint64_t part = TRACE_NAMED_BY | op->ino;
    struct trace named = {0};
    bool unresolved = false, awaited = false;
    enum err err = apart->cause.time ? OK : trace_get(apart->ws, 0, part, &named);
    if (err == OK && trace_is(&named))
        err = is_unresolved(apart, named.ino, op->ino, &unresolved);
    if (err == OK && !unresolved && !apart->quiet)
        err = is_awaited(apart, op->ino, &awaited);
    *kept = unresolved || awaited;
    if (err == OK && !*kept && trace_is(&named))
        ws_delete(apart->ws, trace_key(0, part));
    return err;
}

/* FS_SEEK_VERSION */
static enum err tell_version(const struct apart *apart, const struct fs_op *op,
                             struct fs_result *result)
{
    struct trace trace;
    *result = (struct fs_result){.version_ino = op->ino};
    enum err err = trace_get(apart->ws, op->ino, TRACE_REROUTED | op->version.node, &trace);
    if (err == OK && trace.order > op->version.time)
        result->version_ino = trace.ino;
    return err == OK ? version_shown(apart->ws, &result->version_ino) : err;
}

/* The author may never get the answer, and go on offline without the appends before its own. Their
 * trace has to stay, as in version_note_contents: else its next appends would be put at the offsets
 * that they have in its hoard, over other data. */
static enum err note_append(const struct apart *apart, struct stamp when, const struct fs_op *op,
                            const struct fs_result *result)
{
    struct trace last, mine = {.when = when, .order = apart->order, .fate = 1};
    enum err err = trace_get(apart->ws, op->ino, TRACE_APPENDED, &last);
    if (err != OK)
        return err;
    apart_note(apart, when, op, result);
    bool of_another = trace_is(&last) && last.when.node != when.node;
    if (of_another)
        trace_put(apart->ws, op->ino, TRACE_APPENDS | last.when.node, &last);
    if (of_another || last.fate)
        trace_put(apart->ws, op->ino, TRACE_APPENDED, &mine);
    return OK;
}

enum err apart_apply(const struct apart *apart, const struct fs_op *op, struct fs_result *result)
{
    if (op->code == FS_WRITE && (op->flags & FS_WRITE_CHANGES))
        return take_changes(apart, op, result);
    if (op->code == FS_UNLINK && op->ino == FS_TOLD_INO)
        return forget(apart, op, result);
    if (op->code == FS_SEEK && op->flags == FS_SEEK_VERSION)
        return tell_version(apart, op, result);
    const uint64_t mark = ws_mark(apart->ws);
    bool kept = false;
    enum err err = op->code == FS_RECLAIM ? keep_or_release(apart, op, &kept) : OK;
    *result = (struct fs_result){0};
    if (err != OK || kept)
        return err;
    struct fs_op known = *op;
    err = fs_apply(apart->ws, apart->volume, &known, result);
    for (uint32_t i = 0; err == ERR_STALE && i < 16; i++) {
        err = find_again(apart, &known);
        if (err == OK)
            err = fs_apply(apart->ws, apart->volume, &known, result);
    }
    if (err != OK && op->code == FS_RECLAIM)
        ws_rollback(apart->ws, mark);
    if (err != OK || !apart->ws->writes || apart->quiet)
        return err;
    if (fs_settles(op->code))
        return settle(apart);
    const struct stamp when = {time_of(apart, op), op->life};
    if (op->code == FS_WRITE && (op->flags & FS_WRITE_APPEND) && op->life && !apart->cause.time)
        err = note_append(apart, when, &known, result);
    else if (!fs_only_reads(op))
        apart_note(apart, when, &known, result);
    if (op->code == FS_UNLINK)
        err = version_note_unlink(apart, when, &known, &result->attr);
    if (err != OK)
        ws_rollback(apart->ws, mark);
    return err;
}
