/* SPDX-License-Identifier: MIT
 *
 * whence.c: see whence.h for the law.
 */
#include "core/client/offline/whence.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"

#define LOOK_LEAST 4096u /* entries */

struct found {
    RB_ENTRY(found) link;
    uint64_t ino, dir;
    uint32_t len;
    uint8_t name[];
};

static int found_order(const struct found *a, const struct found *b)
{
    return a->ino < b->ino ? -1 : a->ino > b->ino;
}

RB_PROTOTYPE(founds, found, link, found_order)
RB_GENERATE(founds, found, link, found_order)

static struct found *find(struct whence *whence, uint64_t ino)
{
    struct found key = {.ino = ino};
    return RB_FIND(founds, &whence->founds, &key);
}

static void drop(struct whence *whence, struct found *found)
{
    RB_REMOVE(founds, &whence->founds, found);
    whence->count--;
    free(found);
}

/* --- what nobody knows any more --- */

#define AT_ONCE 256u

/* Those of the first `count` that are not in `kept`, which is a part of them in the same order. */
static void drop_others(struct whence *whence, const uint64_t *all, uint32_t count,
                        const uint64_t *kept, uint32_t kept_count)
{
    for (uint32_t i = 0, k = 0; i < count; i++) {
        if (k < kept_count && kept[k] == all[i])
            k++;
        else
            drop(whence, find(whence, all[i]));
    }
}

static void look(struct whence *whence)
{
    uint64_t all[AT_ONCE], kept[AT_ONCE];
    struct found *next = RB_MIN(founds, &whence->founds);
    while (next && whence->holds) {
        uint32_t count = 0;
        for (; next && count < AT_ONCE; next = RB_NEXT(founds, &whence->founds, next))
            all[count++] = next->ino;
        memcpy(kept, all, sizeof *all * count);
        drop_others(whence, all, count, kept, whence->holds(whence->ctx, kept, count));
    }
    whence->look_at = 2 * whence->count > LOOK_LEAST ? 2 * whence->count : LOOK_LEAST;
}

/* --- what is found --- */

static void note(struct whence *whence, const struct fs_attr *attr, uint64_t dir, struct bytes name)
{
    struct found *old = find(whence, attr->ino);
    if ((attr->mode & FS_TYPE) == FS_DIR || attr->ino == 0 || name.len == 0)
        return;
    if (old && old->dir == dir && old->len == name.len &&
        memcmp(old->name, name.data, name.len) == 0)
        return;
    if (old)
        drop(whence, old);
    else if (whence->count >= whence->look_at)
        look(whence);
    struct found *found = allocated(malloc(sizeof *found + name.len));
    *found = (struct found){.ino = attr->ino, .dir = dir, .len = (uint32_t)name.len};
    memcpy(found->name, name.data, name.len);
    RB_INSERT(founds, &whence->founds, found);
    whence->count++;
}

static void learn(struct whence *whence, const struct request *request)
{
    const struct fs_op *op = &request->op;
    const struct fs_result *result = &request->result;
    if (request->err != OK)
        return;
    if (op->code == FS_LOOKUP)
        note(whence, &result->attr, op->ino, op->name);
    if (op->code == FS_READDIR && (op->flags & FS_READDIR_PLUS))
        for (uint32_t i = 0; i < result->entry_count; i++)
            note(whence, &result->entries[i].attr, op->ino, result->entries[i].name);
}

/* --- requests --- */

/* What a request says while it is under way: the entry may be another by its end. */
struct said {
    struct whence *whence;
    uint8_t name[FS_NAME_MAX];
};

static void end(struct said *said, struct request *request)
{
    request->op.ino2 = 0;
    request->op.name2 = (struct bytes){NULL, 0};
    learn(said->whence, request);
    free(said);
}

static void finished(struct request *request)
{
    end(request_pop(request), request);
    request->done(request);
}

static bool execute(struct executor *executor, struct request *request)
{
    struct whence *whence = (struct whence *)(void *)executor;
    const struct found *found = find(whence, request->op.ino);
    struct said *said = allocated(malloc(sizeof *said));
    said->whence = whence;
    if (found) {
        INVARIANT(found->len <= sizeof said->name);
        memcpy(said->name, found->name, found->len);
        request->op.ino2 = found->dir;
        request->op.name2 = (struct bytes){said->name, found->len};
    }
    request_push(request, said, finished);
    if (!executor->inner->ops->execute(executor->inner, request))
        return false;
    request_pop(request);
    end(said, request);
    return true;
}

static bool sync(struct executor *executor, struct request *request)
{
    return executor->inner->ops->sync(executor->inner, request);
}

static const struct executor_ops whence_ops = {
    .execute = execute,
    .sync = sync,
    .has_room = inner_has_room,
    .on_room = inner_on_room,
    .new_ino = inner_new_ino,
};

void whence_init(struct whence *whence, struct executor *inner)
{
    *whence = (struct whence){.executor = {.ops = &whence_ops, .inner = inner, .reclaims = true},
                              .look_at = LOOK_LEAST};
    RB_INIT(&whence->founds);
}

void whence_free(struct whence *whence)
{
    struct found *found;
    while ((found = RB_MIN(founds, &whence->founds)))
        drop(whence, found);
}
