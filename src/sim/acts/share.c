/* SPDX-License-Identifier: MIT
 *
 * share.c: see share.h. Each is a chain, every link begun by the end of the one before:
 *   close-to-open  look at the file -> open an edition -> the request -> publish -> close
 *   immutable      the request -> seal the file -> try to write to it
 */
#include "sim/acts/share.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"

#define OPEN_TRIES 8u /* to open a file whose editions end */

struct share {
    struct executor executor; /* comes first */
    struct run *run;
    struct client_stack *stack;
    struct request *request; /* that is under way, or NULL */
    struct request own;
    struct edition *edition;
    struct publishing publishing;
    uint32_t tries;
    bool entered; /* execute has not returned yet */
};

const char *share_refuses(const struct scenario *scenario, const struct contract *contract)
{
    struct volume_options options = volume_options(contract, CLIENT_FILES, NULL);
    if (options.seals && (scenario->workload != WORKLOAD_SET || scenario->acts > 1))
        return "with share = immutable files are created and never changed: workload = set, "
               "acts = 1";
    if (options.close_to_open && scenario->workload == WORKLOAD_TREE)
        return "the checker of trees knows only share = unix: choose another workload";
    return NULL;
}

static void finish(struct share *share, enum err err)
{
    struct request *request = share->request;
    if (share->edition)
        edition_close(share->edition);
    share->edition = NULL;
    share->request = NULL;
    request->edition = NULL;
    request->err = err;
    if (!share->entered)
        request->done(request);
}

static void ask(struct share *share, const struct fs_op *op, void (*done)(struct request *request))
{
    struct executor *inner = share->executor.inner;
    struct request *own = &share->own;
    request_begin(own);
    own->op = *op;
    own->op.cred.checked = true;
    own->durable = op->code == FS_SETATTR;
    own->edition = share->edition;
    own->done = done;
    own->ctx = share;
    if (inner->ops->execute(inner, own))
        done(own);
}

static void pass_on(struct share *share, void (*done)(struct request *request))
{
    struct executor *inner = share->executor.inner;
    struct request *request = share->request;
    request_push(request, share, done);
    if (inner->ops->execute(inner, request))
        done(request);
}

/* --- close-to-open --- */

static void look(struct share *share);

static void published(struct publishing *publishing, enum err err)
{
    finish(OWNER(publishing, struct share, publishing), err);
}

static void carried_out(struct request *request)
{
    struct share *share = request_pop(request);
    if (request->err != OK || !edition_changed(share->edition)) {
        finish(share, request->err);
        return;
    }
    share->publishing = (struct publishing){.done = published};
    edition_publish(share->edition, &share->publishing);
}

static void opened(struct request *own)
{
    struct share *share = own->ctx;
    enum err err = own->err;
    request_end(own);
    if (err == ERR_SNAPSHOT_GONE && --share->tries > 0) {
        edition_close(share->edition);
        share->edition = NULL;
        look(share);
    } else if (err != OK) {
        finish(share, err);
    } else {
        share->request->edition = share->edition;
        pass_on(share, carried_out);
    }
}

static void looked(struct request *own)
{
    struct share *share = own->ctx;
    uint64_t ino = own->op.ino;
    enum err err = own->err;
    char name[32];
    if (err == OK)
        share->edition = edition_open(share->stack->editions, &own->result.attr, own->keep_ns > 0);
    request_end(own);
    if (err != OK) {
        finish(share, err);
        return;
    }
    /* A conflict copy gets a name that no other one has. */
    snprintf(name, sizeof name, "copy%llx", (unsigned long long)run_random(share->run));
    edition_place(share->edition, FS_ROOT_INO, bytes_from(name));
    ask(share, &(struct fs_op){.code = FS_GETATTR, .ino = ino}, opened);
}

static void look(struct share *share)
{
    ask(share, &(struct fs_op){.code = FS_GETATTR, .ino = share->request->op.ino}, looked);
}

/* --- immutable --- */

static void written(struct request *own)
{
    struct share *share = own->ctx;
    if (own->err == OK)
        run_broken(share->run, "immutable", "file %llu was changed after it had been closed",
                   (unsigned long long)own->op.ino);
    request_end(own);
    finish(share, OK);
}

/* As on a mount, the file exists whether or not it could be sealed. */
static void sealed(struct request *own)
{
    struct share *share = own->ctx;
    struct fs_op change = {
        .code = FS_WRITE, .ino = own->op.ino, .value = bytes_from("x"), .length = 1};
    enum err err = own->err;
    request_end(own);
    if (err == OK)
        ask(share, &change, written);
    else
        finish(share, OK);
}

static void created(struct request *request)
{
    struct share *share = request_pop(request);
    struct fs_op seal = {.code = FS_SETATTR, .ino = request->result.attr.ino, .set = FS_SET_SEALED};
    if (request->err == OK)
        ask(share, &seal, sealed);
    else
        finish(share, request->err);
}

/* --- the executor --- */

static bool execute(struct executor *executor, struct request *request)
{
    struct share *share = OWNER(executor, struct share, executor);
    enum fs_code code = request->op.code;
    if (share->stack->editions ? code != FS_READ && code != FS_WRITE : code != FS_MKNOD)
        return executor->inner->ops->execute(executor->inner, request);
    INVARIANT(!share->request);
    share->request = request;
    share->tries = OPEN_TRIES;
    share->entered = true;
    if (share->stack->editions)
        look(share);
    else
        pass_on(share, created);
    share->entered = false;
    return !share->request;
}

static bool sync_inner(struct executor *executor, struct request *request)
{
    return executor->inner->ops->sync(executor->inner, request);
}

static const struct executor_ops share_ops = {
    .execute = execute,
    .sync = sync_inner,
    .has_room = inner_has_room,
    .on_room = inner_on_room,
    .new_ino = inner_new_ino,
};

struct share *share_new(struct run *run, struct client_stack *stack)
{
    const struct volume_options *options = &stack->options.volume;
    if (!options->close_to_open && !options->seals)
        return NULL;
    struct share *share = zalloc(sizeof *share);
    struct executor *inner = stack_attach_files(stack, &(struct file_layers){.machine = "sim"});
    share->run = run;
    share->stack = stack;
    share->executor =
        (struct executor){.ops = &share_ops, .inner = inner, .reclaims = inner->reclaims};
    return share;
}

void share_free(struct share *share)
{
    if (!share)
        return;
    INVARIANT(!share->request);
    stack_detach_files(share->stack);
    request_abandon(&share->own);
    free(share);
}

struct executor *share_executor(struct share *share, struct executor *inner)
{
    return share ? &share->executor : inner;
}

void share_recalled(struct share *share, const struct editions_asked *asked)
{
    if (share && share->stack->editions)
        editions_recalled(share->stack->editions, asked);
    else
        asked->done(asked->ctx, asked->token);
}
