/* SPDX-License-Identifier: MIT
 *
 * joining.c: see joining.h.
 */
#include <xxhash.h>

#include "core/base/assert.h"
#include "core/base/shared_copy.h"
#include "core/client/cache/owed.h"
#include "core/client/remote_private.h"

/* With options.synced, session/unstable.c keeps each write by itself. */
static bool is_joinable(const struct remote *remote, const struct fs_op *op)
{
    return op->code == FS_WRITE && (!op->flags || op->flags == FS_WRITE_APPEND) &&
           (!remote->options.synced || remote->options.sync != SYNC_ALWAYS);
}

/* Two halves are not worth a copy: each is sent from its caller's buffer. */
bool joining_may_grow(const struct remote *remote, const struct fs_op *op)
{
    return is_joinable(remote, op) && op->value.len < FS_IO_MAX / 2;
}

static bool is_same_writer(const struct owed *owed, const struct request *request)
{
    const struct fs_cred *a = &owed->request.op.cred, *b = &request->op.cred;
    return a->uid == b->uid && a->checked && b->checked && a->cap_fsetid == b->cap_fsetid &&
           !a->walks && owed->program.group == request->program.group &&
           owed->program.uid == request->program.uid;
}

static bool continues(const struct fs_op *last, const struct fs_op *op)
{
    return last->code == FS_WRITE && last->ino == op->ino && last->flags == op->flags &&
           (op->flags == FS_WRITE_APPEND || last->offset + last->value.len == op->offset);
}

struct owed *joining_target(struct remote *remote, const struct request *request)
{
    const struct fs_op *op = &request->op;
    const struct slot *slot = is_joinable(remote, op) ? batching_last(remote) : NULL; /* JN1 */
    if (!slot || slot->asked.fenced || request->durable || replay_is_pending(remote) ||
        slot->asked.sequence <= remote->journal.last_restored ||
        closes_follow(remote, slot->asked.sequence) ||
        request->result.attr.version > op->now) /* JN3 */
        return NULL;
    struct owed *owed = OWNER(slot->asked.request, struct owed, request);
    const struct fs_op *last = &owed->request.op;
    const bool joins = continues(last, op) && is_same_writer(owed, request) &&
                       last->value.len + op->value.len <= FS_IO_MAX && /* JN4 */
                       (!owed->entry || unsent_may_extend(remote->journal.file, owed->entry,
                                                          owed->data.len + op->value.len));
    return joins ? owed : NULL;
}

static size_t larger(size_t a, size_t b)
{
    return a > b ? a : b;
}

static bool follows_last(const struct joining *joining, const struct fs_op *op)
{
    return op->ino == joining->ino && (op->flags == FS_WRITE_APPEND || op->offset == joining->end);
}

size_t joining_expected(const struct remote *remote, const struct fs_op *op)
{
    const struct joining *joining = &remote->write_back.joining;
    if (!joining_may_grow(remote, op) || !follows_last(joining, op))
        return op->value.len;
    return larger(op->value.len, larger(joining->length, joining->length_before));
}

/* JN5 */
static void make_room(struct owed *owed, size_t value_len, size_t expected)
{
    struct fs_op *op = &owed->request.op;
    const size_t before = owed->data.len - op->value.len;
    if (before + value_len <= owed->owner_room)
        return;
    const size_t wanted = larger(2 * value_len, expected);
    uint8_t *at = NULL;
    owed->owner_room = before + (wanted < FS_IO_MAX ? wanted : FS_IO_MAX);
    op->owner = shared_new(owed->owner_room, &at);
    owed->data = bytes_copy(&at, owed->data);
    shared_unref(owed->owner);
    owed->owner = op->owner;
    op->cred.groups = (const uint32_t *)(const void *)owed->data.data;
    op->value.data = owed->data.data + before;
}

static void begin_sum(struct joining *joining, struct bytes data)
{
    if (!joining->sum)
        joining->sum = allocated(XXH3_createState());
    XXH3_64bits_reset(joining->sum);
    XXH3_64bits_update(joining->sum, data.data, data.len);
}

uint64_t joining_append(struct remote *remote, struct owed *target, const struct request *request)
{
    struct joining *joining = &remote->write_back.joining;
    struct fs_op *into = &target->request.op;
    const struct bytes part = request->op.value;
    INVARIANT(target->sequence == remote->write_back.last); /* JN1 */
    INVARIANT(into->value.len + part.len <= FS_IO_MAX);     /* JN4 */
    if (!target->owner_room)
        begin_sum(joining, target->data);
    make_room(target, into->value.len + part.len, joining_expected(remote, &request->op));
    INVARIANT(target->owner->refs == 1); /* JN1 */
    uint8_t *end = (uint8_t *)(uintptr_t)target->data.data + target->data.len;
    bytes_copy(&end, part);
    target->data.len += part.len;
    into->value.len += part.len;
    into->now = request->op.now; /* JN2 */
    target->batch = fs_batch_of(into, NULL);
    if (into->value.len > FS_BATCH_VALUE)
        joining->grown_ns = remote_now(remote);
    XXH3_64bits_update(joining->sum, part.data, part.len);
    return XXH3_64bits_digest(joining->sum);
}

void joining_answered(struct remote *remote, const struct request *request,
                      const struct fs_op *sent)
{
    struct joining *joining = &remote->write_back.joining;
    const struct fs_op *op = &request->op;
    if (!is_joinable(remote, op))
        return;
    const size_t length = op->value.len;
    if (sent->value.len == length) /* it has joined none */
        joining->length_before = follows_last(joining, op) ? joining->length : 0;
    joining->ino = op->ino;
    joining->end = op->flags ? request->result.attr.size : op->offset + length;
    joining->length = sent->value.len;
    const bool is_full = joining->end % FS_IO_MAX < length || sent->value.len + length > FS_IO_MAX;
    if (is_full && sent->value.len > FS_BATCH_VALUE) /* JN4 */
        batching_send(remote);
}

void joining_free(struct joining *joining)
{
    XXH3_freeState(joining->sum);
}
