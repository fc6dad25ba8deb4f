/* SPDX-License-Identifier: MIT
 *
 * publish.c: what was changed in an edition takes effect: the end of a session (Howard et al.
 * 1988, section 2: a modified file is stored when it is closed; Nelson et al. 1988 show what
 * programs see that share files otherwise).
 *
 * Definitions
 *   conflict  the contents of the file are not as they were when the edition was opened, or
 *             another machine has taken its last name away, as editors do that write a new file
 *             and rename it
 *
 * Law
 *   P1  An edition takes effect whole: its transaction commits, or, where something else of the
 *       file has changed meanwhile (its links, its mode), or others may be overruled, its whole
 *       contents are written anew, in a transaction of their own. There is never a mixture.
 *   P2  In a conflict the contract decides: abort: nothing happens, and whoever closes is told;
 *       ignore: the edition takes the place of what others have closed; keep-both: it becomes a
 *       file beside it; serial: it takes their place if it does not rest on what they replaced:
 *       the file was emptied before it was read, and is still there. Else abort.
 *   P4  Where closing a file makes versions, each edition that takes effect is one, and says from
 *       which it began (fs/closed.h).
 *   P3  A file whose last name was taken away here is nobody else's: its edition stays here, and
 *       goes with the last who has it open.
 */
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/date.h"
#include "core/client/transaction/editions_private.h"
#include "core/fs/closed.h"
#include "core/fs/version.h"

#define ATTEMPTS_MOST 20u

static void judge(struct edition *e);

/* --- the name of a file that is kept beside another --- */

/* "notes.alpha-2026-12-21T09.35.46Z". Where that is taken, a random number follows. */
static struct bytes beside_name(struct edition *e)
{
    struct env *env = e->all->options.env;
    char time[DATE_TIME_MAX], end[128];
    date_time_print(env->ops->wall_ns(env) / 1000000000, time);
    int length = snprintf(end, sizeof end, ".%s-%s", e->all->machine, time);
    if (e->rewriting.attempts)
        length += snprintf(end + length, sizeof end - (size_t)length, "-%u",
                           (unsigned)(env->ops->random(env) % 100000));
    uint32_t kept = e->name_length;
    if (kept > FS_NAME_MAX - (uint32_t)length)
        kept = FS_NAME_MAX - (uint32_t)length;
    memcpy(e->beside_name, e->name, kept);
    memcpy(e->beside_name + kept, end, (size_t)length);
    return (struct bytes){e->beside_name, kept + (size_t)length};
}

/* --- publishing --- */

void publish_answer(struct edition *e, enum err err)
{
    struct publishing *publishing = e->publishing;
    bool goes_on = e->opens > 1;
    e->publishing = NULL;
    e->going = true; /* it stays, whatever they do */
    while (publishing) {
        struct publishing *next = publishing->next;
        goes_on |= publishing->goes_on;
        publishing->done(publishing, err);
        publishing = next;
    }
    e->going = false;
    if (goes_on && e->state == EDITION_NEW && e->opens)
        edition_settle(e);
    else
        edition_go_on(e);
}

/* It has taken effect. */
static void published(struct edition *e)
{
    edition_end_transaction(e, false);
    edition_released(e);
    publish_answer(e, OK);
}

static void dropped(void *ctx, enum err err)
{
    struct edition *e = ctx;
    (void)err;
    edition_lose(e, e->err);
    publish_answer(e, e->err);
}

static void drop(struct edition *e, enum err why)
{
    e->err = why;
    isolated_roll_back(&e->isolated, dropped, e);
}

/* What it was is in the volume now; its transaction is not needed any more. */
static void let_go(void *ctx, enum err err)
{
    (void)err;
    published(ctx);
}

void publish_end(struct edition *e)
{
    e->state = EDITION_ENDING;
    isolated_roll_back(&e->isolated, let_go, e);
}

/* It stays as it is, for whoever has it open. */
static void goes_on(struct edition *e)
{
    e->state = EDITION_HELD;
    e->writes = e->isolated.changed = false;
    edition_log_state(e);
    publish_answer(e, OK);
}

static void rewrite_commits(void *ctx)
{
    struct edition *e = ctx;
    if (e->rewriting.ino == e->ino)
        edition_log_commit(e, &e->rewriting.written);
}

static void rewritten(void *ctx, enum err err)
{
    struct edition *e = ctx;
    bool beside = e->rewriting.ino != e->ino;
    if ((err == ERR_ABORTED || err == ERR_EXIST) && ++e->rewriting.attempts < ATTEMPTS_MOST) {
        judge(e);
    } else if (err != OK) {
        drop(e, err);
    } else if (beside) {
        e->beside = e->rewriting.ino;
        goes_on(e);
    } else {
        e->attr = e->rewriting.written;
        publish_end(e);
    }
}

/* What was changed here besides the contents; the rest is as others left it. */
static uint32_t changed_attributes(const struct edition *e)
{
    return (e->attr.mode != e->base.mode ? FS_SET_MODE : 0) |
           (e->attr.uid != e->base.uid ? FS_SET_UID : 0) |
           (e->attr.gid != e->base.gid ? FS_SET_GID : 0);
}

static void write_anew(struct edition *e, uint64_t ino)
{
    struct rewriting *r = &e->rewriting;
    r->from = &e->isolated;
    r->inner = e->all->options.inner;
    r->attr = e->attr;
    r->set = changed_attributes(e);
    r->ino = ino;
    r->parent = e->parent;
    if (!ino)
        r->name = beside_name(e);
    r->machine = e->closes ? e->all->machine : NULL;
    r->began = !ino || (ino == e->ino && e->beside == 0) ? e->closes : 0;
    r->txn = editions_txn(e->all);
    r->commits = rewrite_commits;
    r->done = rewritten;
    r->ctx = e;
    rewrite(r);
}

/* P2 */
static bool overrules(const struct edition *e)
{
    enum contract_conflict conflict = e->all->options.conflict;
    return conflict == CONFLICT_IGNORE || (conflict == CONFLICT_SERIAL && e->anew);
}

static void judged(struct request *request)
{
    struct edition *e = request->ctx;
    enum err err = request->err;
    struct fs_attr now = request->result.attr;
    request_end(request);
    bool gone = err == ERR_STALE || (err == OK && now.nlink == 0);
    bool ignores = e->all->options.conflict == CONFLICT_IGNORE;
    if (gone && (e->removed || e->base.nlink == 0)) { /* P3 */
        goes_on(e);
    } else if (gone && ignores) {
        edition_log_keep(e, ERR_ABORTED);
        goes_on(e);
    } else if (err != OK && !gone) {
        drop(e, err);
    } else if (!gone && (fs_same_contents(&now, &e->base) || overrules(e))) {
        write_anew(e, e->ino);
    } else if (e->all->options.conflict == CONFLICT_KEEP_BOTH && e->parent) {
        write_anew(e, e->beside);
    } else {
        drop(e, ERR_ABORTED);
    }
}

static void judge(struct edition *e)
{
    edition_ask(e, e->all->options.inner, FS_GETATTR, judged);
}

static void committed(void *ctx, enum err err)
{
    struct edition *e = ctx;
    const struct fs_attr *final = &e->isolated.request.result.attr;
    e->rewriting.attempts = 0;
    if (err == OK && final->ino == e->ino) /* see edition_observer */
        e->attr = *final;
    if (err == OK)
        published(e);
    else if (err == ERR_ABORTED && e->isolated.broken == OK)
        judge(e);
    else if (edition_revives(e, err)) /* nothing of it has happened */
        edition_go_on(e);
    else
        drop(e, err);
}

static void numbered(struct request *request)
{
    struct edition *e = request->ctx;
    enum err err = request->err;
    e->closes = request->result.version_number;
    request_end(request);
    if (err == OK)
        isolated_commit(&e->isolated, committed, e);
    else
        committed(e, err);
}

/* P4 */
static void number(struct edition *e)
{
    struct request *request = &e->own;
    request_begin(request);
    request->op = (struct fs_op){.code = FS_SETATTR,
                                 .ino = e->ino,
                                 .set = FS_SET_CLOSED,
                                 .name = bytes_from(e->all->machine),
                                 .cred = {.checked = true}};
    request->done = numbered;
    request->ctx = e;
    struct executor *executor = &e->isolated.executor;
    if (executor->ops->execute(executor, request))
        numbered(request);
}

void publish_begin(struct edition *e)
{
    e->state = EDITION_ENDING;
    e->isolated.commit_flags = FS_COMMIT_KEEP;
    edition_log_commit(e, &e->attr);
    if (e->all->options.versions)
        number(e);
    else
        isolated_commit(&e->isolated, committed, e);
}
