/* SPDX-License-Identifier: MIT
 *
 * rewrite.c: see rewrite.h. One request after another; large holes stay holes.
 */
#include "core/client/transaction/rewrite.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/closed.h"

#define SEEK_TO_DATA 3u
#define ALONE_AFTER  8u

enum step { BEGINS, CLEARS, MAKES, SEEKS, READS, WRITES, FINISHES, COMMITS, GIVES_UP };

static void go_on(struct rewriting *r, enum err err);

static void told(void *ctx, enum err err)
{
    go_on(ctx, err);
}

static void answered(struct request *request)
{
    go_on(request->ctx, request->err);
}

static void ask(struct rewriting *r, struct isolated *of, const struct fs_op *op)
{
    struct request *request = &r->request;
    request_end(request);
    request_begin(request);
    request->op = *op;
    request->op.cred = (struct fs_cred){.uid = r->attr.uid, .gid = r->attr.gid, .checked = true};
    request->into = op->code == FS_READ ? r->data : NULL;
    request->done = answered;
    request->ctx = r;
    if (of->executor.ops->execute(&of->executor, request))
        answered(request);
}

static void begin(struct rewriting *r)
{
    r->step = BEGINS;
    isolated_init(&r->to, r->inner, r->txn);
    isolated_begin(&r->to, r->attempts >= ALONE_AFTER, told, r);
}

static void clear_or_make(struct rewriting *r)
{
    const struct fs_op clear = {.code = FS_SETATTR, .ino = r->ino, .set = FS_SET_SIZE};
    const struct fs_op make = {
        .code = FS_MKNOD, .ino = r->parent, .name = r->name, .mode = r->attr.mode};
    r->step = r->ino ? CLEARS : MAKES;
    ask(r, &r->to, r->ino ? &clear : &make);
}

static void seek(struct rewriting *r)
{
    r->step = SEEKS;
    ask(r, r->from,
        &(struct fs_op){
            .code = FS_SEEK, .ino = r->attr.ino, .offset = r->at, .flags = SEEK_TO_DATA});
}

static void read_some(struct rewriting *r)
{
    r->at = r->request.result.offset;
    r->step = READS;
    ask(r, r->from,
        &(struct fs_op){.code = FS_READ, .ino = r->attr.ino, .offset = r->at, .length = FS_IO_MAX});
}

static void write_some(struct rewriting *r)
{
    size_t length = r->request.result.length;
    r->step = WRITES;
    ask(r, &r->to,
        &(struct fs_op){
            .code = FS_WRITE, .ino = r->ino, .offset = r->at, .value = {r->data, length}});
}

static void finish(struct rewriting *r)
{
    struct fs_op finish = {.code = FS_SETATTR,
                           .ino = r->ino,
                           .set = FS_SET_SIZE | FS_SET_MTIME | r->set,
                           .attr = r->attr};
    if (r->machine) {
        finish.set |= FS_SET_CLOSED;
        finish.name = bytes_from(r->machine);
        finish.length = r->began;
        finish.ino2 = r->made ? r->attr.ino : 0;
    }
    r->step = FINISHES;
    ask(r, &r->to, &finish);
}

static void end(struct rewriting *r)
{
    request_end(&r->request);
    request_free(&r->request);
    isolated_free(&r->to);
    free(r->data);
    r->data = NULL;
    r->done(r->ctx, r->err);
}

static void give_up(struct rewriting *r, enum err err)
{
    if (r->made)
        r->ino = 0;
    r->err = err;
    r->step = GIVES_UP;
    isolated_roll_back(&r->to, told, r);
}

static void wrote(struct rewriting *r)
{
    r->at += r->request.op.value.len;
    if (r->at < r->attr.size)
        seek(r);
    else
        finish(r);
}

static void succeeded(struct rewriting *r)
{
    switch ((enum step)r->step) {
    case BEGINS:
        clear_or_make(r);
        break;
    case MAKES:
        r->ino = r->request.result.attr.ino;
        r->made = true;
        seek(r);
        break;
    case CLEARS:
        seek(r);
        break;
    case SEEKS:
        read_some(r);
        break;
    case READS:
        write_some(r);
        break;
    case WRITES:
        wrote(r);
        break;
    case FINISHES:
        r->written = r->request.result.attr;
        r->commits(r->ctx);
        r->step = COMMITS;
        isolated_commit(&r->to, told, r);
        break;
    case COMMITS:
    case GIVES_UP:
        end(r);
        break;
    }
}

static void go_on(struct rewriting *r, enum err err)
{
    bool behind_all = r->step == SEEKS && err == ERR_NXIO;
    if (behind_all) {
        finish(r);
    } else if (err == OK) {
        succeeded(r);
    } else if (r->step == BEGINS || r->step == COMMITS) { /* it is no more */
        r->err = err;
        r->ino = r->made ? 0 : r->ino;
        end(r);
    } else {
        give_up(r, err);
    }
}

void rewrite(struct rewriting *r)
{
    r->data = malloc(FS_IO_MAX);
    INVARIANT(r->data != NULL);
    r->request = (struct request){0};
    r->at = 0;
    r->made = false;
    r->err = OK;
    begin(r);
}
