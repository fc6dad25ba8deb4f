/* SPDX-License-Identifier: MIT
 *
 * revive.c: an edition whose transaction is gone with its primary: E7 of editions.c.
 */
#include "core/client/transaction/editions_private.h"
#include "core/fs/version.h"

#define REVIVALS_MOST 8u                 /* in succession */
#define REDO_BYTES    ((size_t)64 << 20) /* of all editions */

void revive_note(struct edition *e, const struct request *request)
{
    const size_t before = e->redo.bytes, used = e->all->redo_bytes;
    e->revivals = 0;
    const size_t room = used < REDO_BYTES ? REDO_BYTES - used : 0;
    redo_note(&e->redo, &request->op, e->repeatable ? SIZE_MAX : room); /* E9 */
    e->all->redo_bytes += e->redo.bytes - before;
    edition_log_change(e, request);
}

bool revive_needs_pin(const struct edition *e, const struct request *request)
{
    return e->repeatable && e->all->redo_bytes >= REDO_BYTES && !fs_only_reads(&request->op);
}

static void redone(struct request *request)
{
    struct edition *e = request->ctx;
    enum err err = request->err;
    if (err == OK && request->result.attr.ino == e->ino)
        e->attr = request->result.attr;
    request_end(request);
    if (err == OK) {
        revive_redo(e);
    } else if (!edition_revives(e, err)) {
        edition_lose(e, err);
        edition_go_on(e);
    } else {
        edition_go_on(e);
    }
}

void revive_redo(struct edition *e)
{
    e->redone = redo_next(&e->redo, e->redone);
    if (!e->redone) {
        e->state = EDITION_HELD;
        e->redoes = false;
        e->log.inherited &= e->log.wanted;
        edition_go_on(e);
        return;
    }
    struct executor *executor = &e->isolated.executor;
    request_begin(&e->own);
    e->own.op = *redo_op(e->redone);
    e->own.done = redone;
    e->own.ctx = e;
    if (executor->ops->execute(executor, &e->own))
        redone(&e->own);
}

/* A disk cache uploads its writes during the commit, so the log cannot know how many the primary
 * counts. They all have the time of the last one, to the nanosecond. */
static bool is_own_commit(const struct fs_attr *committed, const struct fs_attr *attr)
{
    struct fs_attr expected = *committed;
    if (expected.ctime == expected.mtime)
        expected.data_version = 0;
    return fs_same_contents(&expected, attr);
}

/* E2, E7; EL3 of edition_log.h */
void revive_found(struct edition *e, const struct fs_attr *attr)
{
    const bool replaced =
        e->log.inherited && e->writes && e->attr.nlink && !attr->nlink && !e->removed;
    if (!replaced && (!e->shown || fs_same_contents(&e->attr, attr))) {
        e->base = e->attr = *attr;
        revive_redo(e);
    } else if (e->log.inherited && e->log.commits && is_own_commit(&e->log.committed, attr)) {
        e->attr = *attr;
        publish_end(e);
    } else {
        edition_lose(e, ERR_SNAPSHOT_GONE);
        edition_go_on(e);
    }
}

bool edition_revives(struct edition *e, enum err err)
{
    bool gone = err == ERR_SNAPSHOT_GONE || err == ERR_SESSION;
    if (gone && e->state == EDITION_GONE)
        return true;
    if (!gone || e->redo.incomplete || ++e->revivals > REVIVALS_MOST)
        return false;
    e->state = EDITION_GONE;
    return true;
}

/* Nothing is under way in what is gone. */
void revive_begin(struct edition *e)
{
    isolated_free(&e->isolated);
    if (!e->redoes)
        e->reached = e->attr;
    e->redoes = true;
    e->attr = e->base;
    e->redone = NULL;
    edition_hold(e);
}
