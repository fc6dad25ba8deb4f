/* SPDX-License-Identifier: MIT
 *
 * prepare.c: a transaction is made ready to take effect, and then does, or does not: the
 * participant's part in a commit over several volumes (core/txn/two_phase_commit.h and
 * three_phase_commit.h), and the way to commit what is too much for one record.
 *
 * Law
 *   P1  PREPARED is in the store only when all that the transaction has read is as it was, with all
 *       that it changes, and all that others may not use.
 *   P2  A decision is carried out in steps, each whole in one record; the head says how far it is.
 *       Nobody sees anything in between: that is up to whoever has the locks
 *       (replica/clients/prepared.c).
 *   P3  Every decision may be asked for again, at any time; what has been done is not done twice.
 *   P4  What is taken back has state WORKING: nothing of it can take effect any more.
 */
#include <string.h>

#include "core/fs/call.h"
#include "core/txn/staged.h"
#include "core/txn/three_phase_commit.h"

#define STEP_READS   8192u /* objects looked at in one step */
#define STEP_VALUES  128u  /* of locks written or removed in one step */
#define STEP_INODES  32u   /* removed in one step */
#define STEP_OBJECTS 1024u /* of one inode, likewise */

static struct object_key key_of(const struct fs_call *call, uint64_t sub)
{
    return staged_key(call->op->txn, sub);
}

/* NOENT: there is none. */
static enum err get_head(struct fs_call *call, struct staged *staged)
{
    struct object_version version;
    enum err err = ws_get(call->ws, key_of(call, STAGED_HEAD), &version);
    if (err != OK)
        return err;
    if (!version.present)
        return ERR_NOENT;
    return fs_expect(call, staged_decode(version.value, staged) == OK) ? OK : ERR_CORRUPT;
}

static void put_head(struct fs_call *call, const struct staged *staged)
{
    ws_put(call->ws, key_of(call, STAGED_HEAD), staged_encode(staged, &call->ws->arena));
}

/* The head is as it shall be after this step, and there are more. */
static enum err more(struct fs_call *call, const struct staged *staged)
{
    put_head(call, staged);
    call->result->again = true;
    return OK;
}

/* --- preparing --- */

/* At least the writes of the next group, as they shall take effect. */
static enum err next_writes(struct fs_call *call, uint32_t from, struct write_set *out)
{
    const struct fs_work *work = call->op->work;
    const size_t left = work->writes.count - from;
    size_t count = 0;
    enum err err = OK;
    for (size_t bytes = 0; count < left && count < STEP_READS && bytes <= work->step_bytes;)
        bytes += work->writes.items[from + count++].value.len;
    INVARIANT(count > 0);
    *out = (struct write_set){arena_alloc(&call->ws->arena, count * sizeof *out->items), count};
    for (size_t i = 0; i < count && (err == OK || err == ERR_NEED); i++) {
        out->items[i] = work->writes.items[from + i];
        const enum err one = fs_merge_directory(call, &out->items[i]);
        err = one == OK ? err : one;
    }
    return err;
}

static enum err put_group(struct fs_call *call, struct staged *staged)
{
    uint64_t sub = STAGED_DATA + staged->groups * STAGED_GROUP;
    struct write_set writes;
    uint32_t packed = 0;
    const enum err err = next_writes(call, staged->written, &writes);
    if (err != OK)
        return err;
    struct bytes group =
        staged_pack(&writes, &packed, call->op->work->step_bytes, &call->ws->arena);
    staged->written += packed;
    for (size_t at = 0; at < group.len; at += OBJECT_VALUE_MAX) {
        size_t left = group.len - at;
        ws_put(call->ws, key_of(call, sub++),
               (struct bytes){group.data + at, left < OBJECT_VALUE_MAX ? left : OBJECT_VALUE_MAX});
    }
    staged->groups++;
    return OK;
}

static void put_locks(struct fs_call *call, struct staged *staged)
{
    const struct fs_work *work = call->op->work;
    uint8_t *out = arena_alloc(&call->ws->arena, OBJECT_VALUE_MAX);
    for (uint32_t n = 0; n < STEP_VALUES && staged->locked < work->lock_count; n++) {
        struct cursor c = cursor_over(out, OBJECT_VALUE_MAX);
        while (cursor_left(&c) >= 8 && staged->locked < work->lock_count)
            put_u64(&c, work->locks[staged->locked++]);
        struct bytes value = {out, OBJECT_VALUE_MAX - cursor_left(&c)};
        ws_put(call->ws, key_of(call, STAGED_LOCKS + staged->locks++), value);
    }
}

/* There may be a head already, because it has written ahead. */
static bool has_begun(const struct staged *staged)
{
    return staged->validated || staged->written || staged->locked || staged->groups;
}

static enum err begin(const struct fs_call *call, struct staged *staged)
{
    uint32_t made = staged->made;
    *staged = (struct staged){.count = 0};
    if (call->op->value.len && staged_decode(call->op->value, staged) != OK)
        return ERR_INVAL;
    staged->state = PARTICIPANT_WORKING;
    const struct fs_work *work = call->op->work;
    staged->last_ino = work->made_count ? work->made[work->made_count - 1] : 0;
    staged->made = made;
    return OK;
}

enum err fs_prepare(struct fs_call *call)
{
    const struct fs_work *work = call->op->work;
    struct staged staged = {.made = 0};
    if (!work)
        return ERR_INVAL;
    if (call->op->flags & FS_PREPARE_READS)
        return fs_validate(call, &staged.validated, UINT32_MAX);
    enum err err = get_head(call, &staged);
    if (err == ERR_NOENT || (err == OK && !has_begun(&staged)))
        err = begin(call, &staged);
    if (err != OK || staged.state != PARTICIPANT_WORKING)
        return err;
    if (staged.validated != UINT32_MAX)
        err = fs_validate(call, &staged.validated, STEP_READS);
    if (err != OK)
        return err;
    if (staged.validated != UINT32_MAX)
        return more(call, &staged);
    if (staged.written < work->writes.count)
        err = put_group(call, &staged);
    if (err != OK)
        return err;
    if (staged.written < work->writes.count)
        return more(call, &staged);
    put_locks(call, &staged);
    if (staged.locked < work->lock_count)
        return more(call, &staged);
    bool decided = call->op->flags & FS_PREPARE_COMMITS;
    staged.state = decided ? PARTICIPANT_COMMITTED : PARTICIPANT_PREPARED;
    put_head(call, &staged);
    return OK;
}

/* --- carrying out --- */

static enum err find(struct fs_call *call, uint64_t from, uint64_t to, struct ws_scan *found)
{
    struct ws_range range = {.kind = OBJECT_SESSION,
                             .ino = key_of(call, 0).ino,
                             .from = from,
                             .to = to,
                             .limit = STAGED_VALUES};
    return ws_scan(call->ws, &range, found);
}

static void delete_found(struct fs_call *call, const struct ws_scan *found)
{
    for (uint32_t i = 0; i < found->count; i++)
        ws_delete(call->ws, found->found[i].key);
}

static void write_one(void *ctx, const struct write *write)
{
    ws_write(ctx, write, true); /* the group is in its arena */
}

static enum err apply_group(struct fs_call *call, struct staged *staged)
{
    uint64_t sub = STAGED_DATA + staged->applied * STAGED_GROUP;
    struct ws_scan found;
    size_t len = 0;
    enum err err = find(call, sub, sub + STAGED_GROUP - 1, &found);
    if (err != OK)
        return err;
    for (uint32_t i = 0; i < found.count; i++)
        len += found.found[i].version.value.len;
    uint8_t *bytes = arena_alloc(&call->ws->arena, len + 1), *at = bytes;
    for (uint32_t i = 0; i < found.count; i++) {
        struct bytes value = found.found[i].version.value;
        memcpy(at, value.data, value.len);
        at += value.len;
    }
    if (staged->applied != 1 || !MUTANT(step_left_out))
        err = staged_unpack((struct bytes){bytes, len}, write_one, call->ws);
    if (!fs_expect(call, err == OK && found.count > 0 && !found.more))
        return ERR_CORRUPT;
    delete_found(call, &found);
    if (staged->applied == 0 && staged->groups > 1)
        ws_put(call->ws, staged_partly_key(call->op->txn), (struct bytes){bytes, 1});
    if (++staged->applied == staged->groups && staged->groups > 1)
        ws_delete(call->ws, staged_partly_key(call->op->txn));
    return OK;
}

/* Removes objects of [from, to], as many as one step may. *all: there are no more. */
static enum err remove_some(struct fs_call *call, uint64_t from, uint64_t to, bool *all)
{
    struct ws_scan found;
    enum err err = find(call, from, to, &found);
    if (err != OK)
        return err;
    delete_found(call, &found);
    *all = !found.more;
    return OK;
}

/* Of several that take part, some ask: all of them where they decide among themselves, else only
 * the first is asked. */
static bool is_asked(const struct staged *staged)
{
    return staged->count > 1 && (staged->three_phase || staged->self == 0);
}

static enum err end(struct fs_call *call, struct staged *staged)
{
    if (staged->state == PARTICIPANT_COMMITTED && is_asked(staged))
        put_head(call, staged);
    else
        ws_delete(call->ws, key_of(call, STAGED_HEAD));
    return OK;
}

/* All objects of these kinds that belong to the inode, as many as one step may. */
static enum err remove_inode(struct fs_call *call, uint64_t ino, bool *all)
{
    static const uint8_t kinds[] = {OBJECT_INODE, OBJECT_DIRENT, OBJECT_XATTR, OBJECT_BLOCK,
                                    OBJECT_XATTR_DATA};
    enum err err = OK;
    for (size_t i = 0; i < sizeof kinds && (err == OK || err == ERR_NEED); i++) {
        struct ws_range range = {kinds[i], ino, 0, UINT64_MAX, STEP_OBJECTS};
        struct ws_scan found = {0};
        enum err one = ws_scan(call->ws, &range, &found);
        err = one == OK ? err : one;
        delete_found(call, &found);
        *all = *all && !found.more;
    }
    return err;
}

/* What was written ahead (replica/clients/spill.c, U2): the last value of the list first. */
static enum err remove_made(struct fs_call *call, struct staged *staged)
{
    struct object_key key = key_of(call, STAGED_MADE + staged->made - 1);
    struct object_version list;
    bool all = true;
    enum err err = ws_get(call->ws, key, &list);
    if (err != OK)
        return err;
    uint32_t count = list.present ? (uint32_t)(list.value.len / 8) : 0, from = staged->unmade;
    struct cursor c = cursor_over(list.value.data, count * 8);
    for (uint32_t i = 0; i < from; i++)
        get_u64(&c);
    for (uint32_t i = from; i < count && i < from + STEP_INODES && all; i++) {
        enum err one = remove_inode(call, get_u64(&c), &all);
        err = one == OK ? err : one;
        staged->unmade += all;
    }
    if (err != OK)
        return err;
    if (staged->unmade < count)
        return more(call, staged);
    ws_delete(call->ws, key);
    staged->unmade = 0;
    return --staged->made ? more(call, staged) : end(call, staged);
}

/* Of what was written ahead, the list: the rest has taken effect, or goes, too. */
static enum err remove_list(struct fs_call *call, struct staged *staged)
{
    bool all = true;
    if (staged->made && staged->state == PARTICIPANT_WORKING)
        return remove_made(call, staged);
    enum err err = staged->made ? remove_some(call, STAGED_MADE, UINT64_MAX, &all) : OK;
    if (err != OK)
        return err;
    staged->made = all ? 0 : staged->made;
    return all ? end(call, staged) : more(call, staged);
}

static enum err remove_locks(struct fs_call *call, struct staged *staged)
{
    bool all = true;
    enum err err = staged->locks ? remove_some(call, STAGED_LOCKS, STAGED_DATA - 1, &all) : OK;
    if (err != OK)
        return err;
    staged->locks = all ? 0 : staged->locks;
    return all ? remove_list(call, staged) : more(call, staged);
}

static enum err carry_out(struct fs_call *call, struct staged *staged)
{
    if (staged->state == PARTICIPANT_WORKING || staged->state == PARTICIPANT_PREABORTED)
        return ERR_ABORTED;
    if (staged_is_done(staged))
        return OK; /* it is remembered */
    staged->state = PARTICIPANT_COMMITTED;
    enum err err = staged->applied < staged->groups ? apply_group(call, staged) : OK;
    if (err != OK)
        return err;
    return staged->applied < staged->groups ? more(call, staged) : remove_locks(call, staged);
}

static enum err take_back(struct fs_call *call, struct staged *staged)
{
    bool all;
    if (staged->state == PARTICIPANT_COMMITTED)
        return ERR_ABORTED;
    staged->state = PARTICIPANT_WORKING; /* P4 */
    enum err err = remove_some(call, STAGED_DATA, STAGED_MADE - 1, &all);
    if (err != OK)
        return err;
    return all ? remove_locks(call, staged) : more(call, staged);
}

/* --- deciding --- */

/* Who has gone the one way does not go the other (three_phase_commit.h, E2). */
static enum err advance(struct fs_call *call, struct staged *staged, enum participant_state state)
{
    if (staged->state == state || staged->state == PARTICIPANT_COMMITTED)
        return state == PARTICIPANT_PRECOMMITTED || staged->state == state ? OK : ERR_ABORTED;
    if (!three_phase_may_choose(staged->state))
        return ERR_ABORTED;
    staged->state = state;
    put_head(call, staged);
    return OK;
}

static enum err forget(struct fs_call *call, const struct staged *staged)
{
    bool over = staged_is_done(staged);
    if (over)
        ws_delete(call->ws, key_of(call, STAGED_HEAD));
    return over ? OK : ERR_BUSY;
}

enum err fs_decide(struct fs_call *call)
{
    struct staged staged;
    enum err err = get_head(call, &staged);
    if (err == ERR_NOENT) /* P3 */
        return call->op->flags == DECISION_PRECOMMIT ? ERR_ABORTED : OK;
    if (err != OK)
        return err;
    switch ((enum decision)call->op->flags) {
    case DECISION_PRECOMMIT:
        return advance(call, &staged, PARTICIPANT_PRECOMMITTED);
    case DECISION_PREABORT:
        return advance(call, &staged, PARTICIPANT_PREABORTED);
    case DECISION_COMMIT:
        return carry_out(call, &staged);
    case DECISION_ABORT:
        return take_back(call, &staged);
    case DECISION_FORGET:
        return forget(call, &staged);
    default:
        return ERR_INVAL;
    }
}
