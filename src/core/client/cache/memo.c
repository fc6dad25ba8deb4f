/* SPDX-License-Identifier: MIT
 *
 * memo.c: a machine with a replica of its own asks it for the same again and again. What it said is
 * as good a moment later, where reads may be late (options.alone): so the same question gets the
 * same answer, without asking.
 *
 * Definitions
 *   state    of an answer: the last change, in the order of all, of which the replica knew that it
 *            is committed when it answered. The answer is what any replica says that has this and
 *            nothing else
 *   newest   the latest state that an answer had
 *
 * Law
 *   ME1  Only an answer is given again that is right in the state `newest`: all that are come from
 *        one state of the volume.
 *   ME2  None is given that is older than something which this machine has seen, its own changes
 *        included (R4 of remote.h).
 *   ME3  None is given later than LATE behind the question whose answer told `newest`. So others'
 *        changes are seen that late at most.
 *   ME4  An answer of an older state is right when nobody but this machine has changed anything
 *        since, and none of its changes wrote an inode that the answer is about. The primary says
 *        behind which record each of them was made (primary_backup/active/aftermath.c).
 *   ME5  What an answer says of an inode's attributes is also the answer to a question for these.
 *   ME6  An entry of a listing with attributes is also the answer to a lookup of its name.
 *   ME7  A reply may list the inodes that anybody has written since `newest`. Then ME4 holds for
 *        these changes, too. Without the list, all older answers are outdated.
 *
 * Where programs say when they want to see what others did (options.sync), acquired.c has the law.
 */
#include "core/client/cache/memo.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/remote_private.h"
#include "core/fs/dir.h"
#include "core/fs/quota.h"
#include "core/fs/snapshots.h"

#define PLACES      65536u /* a power of two */
#define WAYS        4u     /* places that a question may have, side by side */
#define BYTES       (32u << 20)
#define LATE        UINT64_C(50000000)
#define GROUPS_MOST 32u
#define KEY_MAX     (180u + 4u * GROUPS_MOST + 2u * FS_NAME_MAX)

struct remembered {
    struct stamp state;
    uint64_t until;        /* acquired.c, AQ5 */
    struct message answer; /* points into `bytes` */
    size_t key_len, len;
    uint8_t bytes[]; /* the key, and what the answer has */
};

/* --- questions --- */

static bool may_be_kept(const struct remote *remote, const struct fs_op *op)
{
    return remote->options.alone && !remote->limits.keeps_no_answers && answer_is_read(op) &&
           !op->txn && op->code != FS_LOCK && op->cred.group_count <= GROUPS_MOST &&
           op->name.len <= FS_NAME_MAX && op->name2.len <= FS_NAME_MAX;
}

/* All that an answer may depend on. */
static size_t key_of(const struct fs_op *op, uint8_t out[KEY_MAX])
{
    struct cursor cur = cursor_over(out, KEY_MAX);
    const struct fs_cred *cred = &op->cred;
    put_u8(&cur, (uint8_t)op->code);
    put_u64(&cur, op->ino);
    put_u64(&cur, op->ino2);
    put_u64(&cur, op->offset);
    put_u64(&cur, op->offset2);
    put_u64(&cur, op->listed.limit);
    put_u64(&cur, op->version.time);
    put_u32(&cur, op->version.node);
    put_u64(&cur, op->length);
    put_u32(&cur, op->mask);
    put_u32(&cur, op->code == FS_LOOKUP ? 0 : op->flags); /* ME6: its flags change no answer */
    put_u8(&cur, cred->checked);
    put_u32(&cur, op->handle.rights);
    put_u32(&cur, cred->uid);
    put_u32(&cur, cred->gid);
    put_u32(&cur, cred->group_count);
    for (uint32_t i = 0; i < cred->group_count; i++)
        put_u32(&cur, cred->groups[i]);
    put_u32(&cur, (uint32_t)op->name.len);
    put_bytes(&cur, op->name.data, op->name.len);
    put_bytes(&cur, op->name2.data, op->name2.len);
    INVARIANT(!cur.bad);
    return KEY_MAX - cursor_left(&cur);
}

static bool is_about(const struct remembered *one, const uint8_t *key, size_t len)
{
    return one && one->key_len == len && memcmp(one->bytes, key, len) == 0;
}

/* Where its answer is; or else may go: to a free place, or to that of the oldest state. */
static struct remembered **place_of(const struct memo *memo, const uint8_t *key, size_t len)
{
    struct remembered **set = &memo->places[checksum64(key, len, 0) & (PLACES - WAYS)];
    struct remembered **best = set;
    for (struct remembered **at = set; at < set + WAYS; at++)
        if (is_about(*at, key, len))
            return at;
        else if (*best && (!*at || stamp_compare((*at)->state, (*best)->state) < 0))
            best = at;
    return best;
}

/* --- giving them again --- */

/* ME4. What else may be asked depends on more than the inodes that are named. */
static bool is_right_yet(const struct remote *remote, const struct fs_op *op,
                         const struct fs_result *result, struct stamp state)
{
    bool of_inodes = op->code == FS_GETATTR || op->code == FS_LOOKUP ||
                     (op->code == FS_GETXATTR && !quota_is_attribute(op->name));
    bool of_contents = op->code == FS_READDIR || op->code == FS_READ || op->code == FS_READLINK;
    if (remote->memo.selective && of_contents)
        of_inodes = !op->cred.walks && !op->version.time;
    return of_inodes && op->ino < FS_VERSIONS_INO && result->attr.ino < FS_VERSIONS_INO &&
           acquired_allows(remote, op, result, state);
}

static bool may_be_given(const struct remote *remote, const struct fs_op *op,
                         const struct fs_result *result, const struct remembered *one)
{
    const struct memo *memo = &remote->memo;
    if (remote->options.sync != SYNC_ALWAYS)
        return remote_now(remote) < one->until && acquired_allows(remote, op, result, one->state);
    return (stamp_compare(one->state, memo->newest) == 0 ||
            is_right_yet(remote, op, result, one->state)) &&                             /* ME1 */
           (stamp_compare(memo->newest, remote->seen) >= 0 || MUTANT(memo_of_before)) && /* ME2 */
           remote_now(remote) < memo->until;                                             /* ME3 */
}

static const struct remembered *find(const struct remote *remote, const struct fs_op *op)
{
    uint8_t key[KEY_MAX];
    size_t len = key_of(op, key);
    const struct remembered *one = *place_of(&remote->memo, key, len);
    return is_about(one, key, len) ? one : NULL;
}

static struct fs_op question_of(const struct fs_op *op, uint64_t ino)
{
    return (struct fs_op){.code = FS_GETATTR, .ino = ino, .cred = op->cred};
}

/* The name leads where it did, to something that has changed. */
static const struct remembered *find_attributes(const struct remote *remote, const struct fs_op *op,
                                                const struct remembered *one)
{
    const struct fs_result nothing = {0};
    uint64_t ino = one->answer.reply.result.attr.ino;
    if (op->code != FS_LOOKUP || !ino || remote->options.sync != SYNC_ALWAYS ||
        !may_be_given(remote, op, &nothing, one))
        return NULL;
    const struct fs_op look = question_of(op, ino);
    const struct remembered *other = find(remote, &look);
    return other && may_be_given(remote, &look, &other->answer.reply.result, other) ? other : NULL;
}

bool memo_answer(struct remote *remote, struct request *request)
{
    struct memo *memo = &remote->memo;
    if (!memo->places || !may_be_kept(remote, &request->op))
        return false;
    const struct remembered *one = find(remote, &request->op), *other = NULL;
    if (!one)
        return false;
    if (!may_be_given(remote, &request->op, &one->answer.reply.result, one) &&
        !(other = find_attributes(remote, &request->op, one)))
        return false;
    acquired_shown(remote, &request->op, &one->answer.reply.result, one->state);
    if (stamp_compare(one->state, memo->newest) < 0)
        MARK(answer_until_lock);
    answer_take(request, &one->answer);
    if (other)
        request->result.attr = other->answer.reply.result.attr;
    if (stamp_compare(one->state, memo->newest) == 0 || memo->selective)
        promises_give(remote, request);
    memo->answered++;
    return true;
}

/* --- keeping them --- */

static void drop(struct memo *memo, struct remembered **place)
{
    struct remembered *one = *place;
    if (!one)
        return;
    memo->bytes -= one->len;
    *place = NULL;
    free(one);
}

static size_t size_of(const struct message *answer)
{
    const struct fs_result *result = &answer->reply.result;
    size_t size = result->value.len + answer->payload.len;
    for (uint32_t i = 0; i < result->entry_count; i++)
        size += sizeof *result->entries + result->entries[i].name.len;
    return size;
}

static struct remembered *copy_of(const struct message *answer, struct stamp state,
                                  const uint8_t *key, size_t key_len)
{
    size_t room = (key_len + 15) / 16 * 16, len = sizeof(struct remembered) + room;
    struct remembered *one = allocated(malloc(len + size_of(answer)));
    *one = (struct remembered){.state = state,
                               .answer = {.kind = answer->kind,
                                          .err = answer->err,
                                          .reply.stamp = answer->reply.stamp,
                                          .reply.result = answer->reply.result},
                               .key_len = key_len,
                               .len = len + size_of(answer)};
    struct fs_result *result = &one->answer.reply.result;
    uint8_t *at = one->bytes + room;
    memcpy(one->bytes, key, key_len);
    struct fs_entry *entries = (struct fs_entry *)(void *)at;
    at += sizeof *entries * result->entry_count;
    for (uint32_t i = 0; i < result->entry_count; i++) {
        entries[i] = answer->reply.result.entries[i];
        entries[i].name = bytes_copy(&at, entries[i].name);
    }
    result->entries = result->entry_count ? entries : NULL;
    result->value = bytes_copy(&at, answer->reply.result.value);
    one->answer.payload = bytes_copy(&at, answer->payload);
    return one;
}

/* What this answers; `state`: when it was right. */
static void remember(struct remote *remote, const struct fs_op *op, const struct message *answer,
                     struct stamp state, uint64_t asked_ns)
{
    struct memo *memo = &remote->memo;
    uint8_t key[KEY_MAX];
    if (!memo->places)
        memo->places = zarray(PLACES, sizeof(struct remembered *));
    size_t len = key_of(op, key);
    struct remembered **place = place_of(memo, key, len);
    drop(memo, place);
    *place = copy_of(answer, state, key, len);
    (*place)->until = asked_ns + remote->timing.failover / 2;
    memo->bytes += (*place)->len;
    while (memo->bytes > BYTES)
        drop(memo, &memo->places[memo->hand++ & (PLACES - 1)]);
}

/* ME5 */
static void remember_attributes(struct remote *remote, const struct slot *slot,
                                const struct message *answer, const struct fs_attr *attr,
                                struct stamp state)
{
    const struct fs_op look = question_of(&slot->asked.request->op, attr->ino);
    const struct message of = {
        .kind = answer->kind, .reply.stamp = answer->reply.stamp, .reply.result.attr = *attr};
    if (attr->ino && may_be_kept(remote, &look))
        remember(remote, &look, &of, state, slot->attempts.first_ns);
}

/* ME6. The right to list a directory is not the right to search it, so the kernel must judge. */
static void remember_entries(struct remote *remote, const struct slot *slot,
                             const struct message *answer)
{
    const struct fs_op *op = &slot->asked.request->op;
    INVARIANT(op->code == FS_READDIR);
    if (!(op->flags & FS_READDIR_PLUS) || !op->cred.checked || op->cred.walks ||
        op->ino >= FS_VERSIONS_INO)
        return;
    for (uint32_t i = 0; i < answer->reply.result.entry_count; i++) {
        const struct fs_entry *entry = &answer->reply.result.entries[i];
        const struct fs_op look = {
            .code = FS_LOOKUP, .ino = op->ino, .name = entry->name, .cred = op->cred};
        const struct message of = {.kind = answer->kind,
                                   .reply.stamp = answer->reply.stamp,
                                   .reply.result.attr = entry->attr};
        if (name_is_dot(entry->name) || name_is_up(entry->name) || !entry->attr.nlink ||
            !may_be_kept(remote, &look))
            continue;
        remember(remote, &look, &of, answer->reply.before, slot->attempts.first_ns);
        remember_attributes(remote, slot, answer, &entry->attr, answer->reply.before);
    }
}

/* Changes of others may be between it and what was known. */
static void learn(struct remote *remote, struct stamp state, uint64_t asked_ns)
{
    struct memo *memo = &remote->memo;
    if (stamp_compare(state, memo->newest) > 0) {
        memo->newest = state;
        memo->since = remote_now(remote);
        if (remote->options.sync == SYNC_ALWAYS)
            remote->acquired.all = state;
    }
    if (stamp_compare(state, memo->newest) == 0 && asked_ns + LATE > memo->until)
        memo->until = asked_ns + LATE;
}

/* ME4 */
static void note_change(struct remote *remote, const struct slot *slot,
                        const struct message *answer)
{
    struct memo *memo = &remote->memo;
    const struct fs_op *op = &slot->asked.request->op;
    const struct fs_result *result = &answer->reply.result;
    struct stamp known = memo->newest, all = remote->acquired.all;
    if (!remote->options.alone || remote->options.tokens || answer->err != OK ||
        stamp_compare(answer->reply.before, STAMP_ZERO) == 0 ||
        stamp_compare(answer->reply.stamp, known) <= 0)
        return;
    learn(remote, answer->reply.stamp, slot->attempts.first_ns);
    if (stamp_compare(answer->reply.before, known) == 0)
        remote->acquired.all = all;
    if (!MUTANT(memo_of_changed))
        acquired_changed(remote, op, result, answer->reply.stamp);
    remember_attributes(remote, slot, answer, &result->attr, answer->reply.stamp);
    remember_attributes(remote, slot, answer, &result->attr2, answer->reply.stamp);
}

static void keep(struct remote *remote, const struct slot *slot, const struct message *answer)
{
    struct memo *memo = &remote->memo;
    const struct fs_op *op = &slot->asked.request->op;
    if (!slot->read)
        note_change(remote, slot, answer);
    if (!may_be_kept(remote, op) || stamp_compare(answer->reply.before, STAMP_ZERO) == 0)
        return;
    learn(remote, answer->reply.before, slot->attempts.first_ns);
    acquired_shown(remote, op, &answer->reply.result, answer->reply.before);
    bool lasts = answer->err == OK || answer->err == ERR_NOENT || answer->err == ERR_NODATA;
    bool newest = stamp_compare(answer->reply.before, memo->newest) == 0;
    if (!lasts || (!newest && remote->options.sync == SYNC_ALWAYS))
        return;
    remember(remote, op, answer, answer->reply.before, slot->attempts.first_ns);
    if (op->code == FS_LOOKUP && !remote->options.tokens)
        remember_attributes(remote, slot, answer, &answer->reply.result.attr, answer->reply.before);
    if (op->code == FS_READDIR && !remote->options.tokens)
        remember_entries(remote, slot, answer);
    if (newest)
        promises_give(remote, slot->asked.request);
}

struct stamp memo_written_until(const struct remote *remote, const struct slot *slot,
                                const struct message *answer)
{
    const struct fs_op *op = &slot->asked.request->op;
    const struct stamp since = answer->reply.written.since;
    if (!since.time || stamp_compare(since, remote->memo.newest) > 0 || op->txn ||
        op->code == FS_LOCK)
        return STAMP_ZERO;
    if (slot->read)
        return stamp_compare(answer->reply.stamp, answer->reply.before) <= 0 ? answer->reply.before
                                                                             : STAMP_ZERO;
    return answer->err == OK ? answer->reply.stamp : STAMP_ZERO;
}

void memo_outdate(struct remote *remote, const struct message_written *written, struct stamp until)
{
    if (stamp_compare(until, remote->memo.newest) <= 0 || MUTANT(memo_of_changed))
        return;
    for (uint32_t i = 0; i < written->count; i++)
        acquired_outdate(remote, written->inos[i], until);
}

void memo_keep(struct remote *remote, const struct slot *slot, const struct message *answer)
{
    struct memo *memo = &remote->memo;
    const struct stamp until = memo_written_until(remote, slot, answer), all = remote->acquired.all;
    const uint64_t since = memo->since;
    memo_outdate(remote, &answer->reply.written, until);
    keep(remote, slot, answer);
    if (!until.time)
        return;
    if (stamp_compare(until, memo->newest) > 0)
        memo->newest = until;
    remote->acquired.all = all; /* ME7 */
    memo->since = since;
    memo->selective = true;
}

void memo_forget(struct remote *remote)
{
    struct memo *memo = &remote->memo;
    for (uint32_t i = 0; i < PLACES && memo->places; i++)
        drop(memo, &memo->places[i]);
    memo->newest = memo->promises.state = STAMP_ZERO;
    memo->until = 0;
    acquired_free(&remote->acquired);
    promises_recall(remote);
}

void memo_free(struct memo *memo)
{
    for (uint32_t i = 0; i < PLACES && memo->places; i++)
        drop(memo, &memo->places[i]);
    free(memo->places);
    memo->places = NULL;
    promises_free(&memo->promises);
}
