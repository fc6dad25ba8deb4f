/* SPDX-License-Identifier: MIT
 *
 * edition_log.c: see edition_log.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/client/journal/change.h"
#include "core/client/transaction/editions_private.h"

#define LOG_MOST (UINT64_C(1) << 30) /* bytes; a range that is overwritten counts each time */

enum {
    STATE_WRITES = 1,
    STATE_ANEW = 2,
    STATE_REMOVED = 4,
    STATE_WANTED = 8,     /* EL4 */
    STATE_COMMITS = 16,   /* EL3 */
    STATE_RELEASED = 32,  /* the changes before it are published, or given up */
    STATE_INHERITED = 64, /* another process is making them again */
};

/* The value of a mark, whose operation has the flags above, the attributes and the file's place.
 * Release 0.4 reads no longer value, so the data versions lie in parameters that it ignores. */
struct mark {
    struct saved_attr base, committed;
    struct fs_handle handle; /* of the changes that follow */
    uint64_t origin, beside;
};

/* --- writing --- */

static void end_log(struct edition *e, bool keep)
{
    struct edition_store *store = e->all->options.store;
    if (e->log.phase == LOG_OPEN || e->log.phase == LOG_RELEASED)
        store->end(store, e->number, keep);
    e->log.phase = LOG_NONE;
}

static bool store_record(struct edition *e, const struct kept_change *kept, struct bytes data)
{
    static const uint8_t zeros[8];
    struct edition_store *store = e->all->options.store;
    const struct bytes parts[] = {
        {(const uint8_t *)kept, sizeof *kept}, data, {zeros, unsent_padded(data.len) - data.len}};
    const uint64_t at = e->log.size;
    e->log.size += sizeof *kept + unsent_padded(data.len);
    return e->log.size <= LOG_MOST && store->write(store, e->number, at, parts, 3);
}

/* EL1 */
static void append(struct edition *e, const struct fs_op *op)
{
    struct kept_change kept = {
        .reason = unsent_err_pack(e->log.refusal ? e->log.refusal : ERR_SNAPSHOT_GONE),
        .change = {.sequence = ++e->log.sequence,
                   .token = e->log.last_token,
                   .touched = {e->ino},
                   .subject = e->ino,
                   .size_after = op->attr.size}};
    struct bytes data = op->value;
    uint8_t *joined = op->name.len ? allocated(malloc(op->name.len + data.len)) : NULL;
    if (joined) {
        uint8_t *at = joined;
        bytes_copy(&at, op->name);
        bytes_copy(&at, op->value);
        data = (struct bytes){joined, (size_t)(at - joined)};
    }
    unsent_change_pack(&kept.change, op, data);
    if (!store_record(e, &kept, data) && !e->log.refusal) {
        const bool open = e->log.phase == LOG_OPEN;
        end_log(e, false);
        e->log.phase = open ? LOG_FAILED : LOG_NONE;
    }
    free(joined);
}

static uint32_t state_of(const struct edition *e)
{
    return (e->writes ? STATE_WRITES : 0) | (e->anew ? STATE_ANEW : 0) |
           (e->removed ? STATE_REMOVED : 0) | (e->writes && e->publishing ? STATE_WANTED : 0) |
           (e->log.commits ? STATE_COMMITS : 0) | (e->log.inherited ? STATE_INHERITED : 0) |
           (e->log.phase == LOG_RELEASED ? STATE_RELEASED : 0);
}

void edition_log_state(struct edition *e)
{
    if (e->log.phase != LOG_OPEN && e->log.phase != LOG_RELEASED)
        return;
    const struct mark mark = {.base = attr_save(&e->base),
                              .committed = attr_save(&e->log.committed),
                              .handle = e->log.handle,
                              .origin = e->origin,
                              .beside = e->beside};
    const struct fs_op op = {.code = FS_GETATTR,
                             .ino = e->ino,
                             .ino2 = e->parent,
                             .name = {e->name, e->name_length},
                             .value = {(const uint8_t *)&mark, sizeof mark},
                             .offset = (uint64_t)e->attr.data_version,
                             .new_ino = (uint64_t)e->base.data_version,
                             .rdev = (uint64_t)e->log.committed.data_version,
                             .flags = state_of(e),
                             .attr = e->attr};
    append(e, &op);
}

void edition_log_open(struct edition *e)
{
    INVARIANT(e->writes);
    if (!e->all->options.store || e->log.phase == LOG_FAILED)
        return;
    if (e->log.phase != LOG_OPEN) {
        e->log.size = 0;
        e->log.has_changes = false;
    }
    e->log.phase = LOG_OPEN;
    e->log.commits = false;
    edition_log_state(e);
}

/* The others can be made twice, and a call may consist of several of them. */
static bool happens_once(const struct fs_op *op)
{
    return op->code == FS_WRITE || op->code == FS_SETXATTR || op->code == FS_REMOVEXATTR;
}

void edition_log_change(struct edition *e, const struct request *request)
{
    const struct fs_attr *attr = &request->result.attr;
    struct fs_op op = request->op;
    if (memcmp(&e->log.handle, &op.handle, sizeof op.handle) != 0) {
        e->log.handle = op.handle;
        edition_log_state(e);
    }
    if (e->log.phase != LOG_OPEN)
        return;
    op.attr = attr->ino == e->ino ? *attr : e->attr; /* which has what a SETATTR has set */
    op.now = op.now ? op.now : op.attr.ctime; /* the file keeps the times that programs have seen */
    op.cred.group_count = 0;
    if (happens_once(&op))
        e->log.last_token = request->token;
    e->log.has_changes = true;
    append(e, &op);
}

/* EL3 */
void edition_log_commit(struct edition *e, const struct fs_attr *attr)
{
    e->log.commits = true;
    e->log.committed = *attr;
    edition_log_state(e);
}

void edition_log_release(struct edition *e)
{
    e->log.inherited = e->log.commits = false;
    if (e->log.phase == LOG_FAILED)
        e->log.phase = LOG_NONE;
    else if (e->log.phase == LOG_OPEN)
        e->log.phase = LOG_RELEASED;
    edition_log_state(e);
}

void edition_log_keep(struct edition *e, enum err why)
{
    if (!e->writes || e->log.phase != LOG_OPEN || (!e->log.has_changes && !e->log.inherited))
        return;
    e->log.refusal = why;
    edition_log_state(e);
    end_log(e, true);
    e->log.refusal = OK;
}

/* EL5 */
void edition_log_end(struct edition *e)
{
    end_log(e, e->log.inherited && e->writes);
    free(e->log.tokens);
    e->log = (struct edition_log){0};
}

bool edition_is_logged(const struct edition *e)
{
    return !e->writes || e->log.phase == LOG_OPEN;
}

/* A restart loses to another machine's change, as only `abort` would in any case. */
bool edition_survives(const struct edition *e)
{
    if (e->writes && e->log.phase == LOG_OPEN)
        return e->all->options.conflict == CONFLICT_ABORT;
    return e->state == EDITION_NEW || e->state == EDITION_ASKING || e->state == EDITION_LIVE ||
           e->state == EDITION_LOST;
}

/* --- after a restart --- */

/* Records follow by number: what lies behind a log that was started anew is not taken. */
static bool next_record(struct bytes *rest, struct kept_change *kept, struct fs_op *op)
{
    const uint64_t before = kept->change.sequence;
    struct bytes after = *rest;
    if (!kept_change_next(&after, kept, op) || (before && kept->change.sequence != before + 1) ||
        (edition_log_is_mark(op) ? op->value.len != sizeof(struct mark) : !before))
        return false;
    *rest = after;
    return true;
}

struct edition_log_survey edition_log_survey(struct bytes log)
{
    struct edition_log_survey survey = {0};
    struct kept_change kept = {0};
    struct mark mark;
    bool changes = false;
    for (struct fs_op op; next_record(&log, &kept, &op);) {
        if (!edition_log_is_mark(&op)) {
            survey.unpublished = changes = true;
            continue;
        }
        memcpy(&mark, op.value.data, sizeof mark);
        survey.origin = mark.origin;
        survey.unpublished = changes && (op.flags & STATE_WRITES);
        survey.inherited |= (op.flags & STATE_INHERITED) != 0;
    }
    return survey;
}

static void load_mark(struct edition *e, const struct fs_op *op)
{
    struct mark mark;
    memcpy(&mark, op->value.data, sizeof mark);
    e->base = attr_load(&mark.base);
    e->base.data_version = (int64_t)op->new_ino;
    if (!e->redo.first || (op->flags & STATE_RELEASED)) {
        e->attr = op->attr;
        e->attr.data_version = (int64_t)op->offset;
    }
    e->origin = mark.origin;
    e->beside = mark.beside;
    e->writes = op->flags & STATE_WRITES;
    e->anew = op->flags & STATE_ANEW;
    e->removed = op->flags & STATE_REMOVED;
    e->log.wanted = op->flags & STATE_WANTED;
    e->log.commits = op->flags & STATE_COMMITS;
    e->log.committed = attr_load(&mark.committed);
    e->log.committed.data_version = (int64_t)op->rdev;
    e->log.handle = mark.handle;
    e->log.phase = op->flags & STATE_RELEASED ? LOG_RELEASED : LOG_OPEN;
    edition_place(e, op->ino2, op->name);
}

static void load_record(struct edition *e, const struct kept_change *kept, struct fs_op *op)
{
    struct edition_log *log = &e->log;
    log->sequence = kept->change.sequence;
    log->last_token = kept->change.token;
    log->tokens = grow(log->tokens, log->token_count, &log->token_room, sizeof *log->tokens);
    log->tokens[log->token_count++] = log->last_token;
    if (log->newest_token < log->last_token)
        log->newest_token = log->last_token;
    if (edition_log_is_mark(op)) {
        load_mark(e, op);
        return;
    }
    e->attr = op->attr;
    op->handle = log->handle;
    redo_note(&e->redo, op, SIZE_MAX);
}

uint64_t editions_inherit(struct editions *all, uint64_t number, struct bytes log)
{
    struct kept_change kept = {0};
    struct bytes rest = log;
    struct edition *e = NULL;
    INVARIANT(all->options.store != NULL);
    for (struct fs_op op; next_record(&rest, &kept, &op);) {
        if (!e)
            e = edition_add(all, &(struct fs_attr){.ino = op.ino}, number);
        load_record(e, &kept, &op);
    }
    if (!e)
        return 0;
    if (e->log.phase == LOG_RELEASED)
        redo_clear(&e->redo);
    else
        e->state = EDITION_GONE;
    all->redo_bytes += e->redo.bytes;
    e->shown = e->read = true;
    e->log.inherited = e->log.phase == LOG_OPEN;
    e->log.size = log.len - rest.len;
    return e->log.size;
}

/* EL2 */
bool edition_log_repeats(const struct edition *e, const struct request *request)
{
    if (!request->token || request->token > e->log.newest_token || !happens_once(&request->op))
        return false;
    for (uint32_t i = e->log.token_count; i-- > 0;)
        if (e->log.tokens[i] == request->token)
            return true;
    return false;
}

static void published_alone(struct publishing *publishing, enum err err)
{
    (void)publishing;
    (void)err; /* EL5 has kept the changes */
}

/* Only the O_TRUNC of an unanswered open changes a file that nobody has open. */
static bool has_answered_changes(const struct edition *e)
{
    const struct redo_entry *first = redo_next(&e->redo, NULL);
    return first && (redo_op(first)->code != FS_SETATTR || redo_next(&e->redo, first));
}

static void resume(struct edition *e)
{
    if (e->log.wanted) { /* EL4 */
        e->inherited_close = (struct publishing){.done = published_alone};
        edition_publish(e, &e->inherited_close);
    } else if (e->opens) {
        edition_log_state(e);
        edition_go_on(e);
    } else {
        e->writes &= has_answered_changes(e);
        edition_forget(e);
    }
}

void editions_resume(struct editions *all)
{
    for (struct edition *e = edition_after(all, NULL), *next; e; e = next) {
        next = edition_after(all, e);
        if (e->log.phase != LOG_NONE)
            resume(e);
    }
}
