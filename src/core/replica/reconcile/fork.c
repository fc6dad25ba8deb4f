/* SPDX-License-Identifier: MIT
 *
 * fork.c: the copy that a branch begins with: a file or a directory tree as the author of a change
 * had it. It is made in steps of bounded size, and has no name until the change is replayed.
 * The same steps restore a large file in place, for withdraw.c.
 */
#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "core/replica/reconcile/versions.h"

#define STEP_BLOCKS 8u   /* with data, in one step */
#define STEP_HOLES  256u /* blocks that are looked at */

struct fork {
    struct replay r;
    const struct apart_view *view;
    struct apart_task *task;
};

/* The same on each replica and in each replay. *made: this change has copied it already. */
static enum err number_of_copy(struct fork *f, uint64_t source, uint64_t *ino, bool *made)
{
    const struct stamp cause = f->r.apart->cause;
    for (uint64_t attempt = 0;; attempt++) {
        const uint64_t words[] = {cause.time, cause.node, source, f->task->kind, attempt};
        struct inode inode = {0};
        struct trace of;
        *ino = APART_INO | checksum64(words, sizeof words, 0) % APART_INO;
        *made = false;
        enum err err = get_inode(&f->r, *ino, &inode);
        if (err != OK)
            return err == ERR_STALE ? OK : err;
        err = trace_get(f->r.ws, *ino, TRACE_COPY_OF, &of);
        *made = err == OK && of.dir == source && same_stamp(of.other, cause);
        if (err != OK || *made)
            return err;
    }
}

/* --- a file --- */

static enum err begin_file(struct fork *f, uint64_t source, uint64_t ino)
{
    struct apart_task *t = f->task;
    struct inode had = {0}, inode = {0};
    struct stamp rival;
    enum err err = f->view->inode(f->view->ctx, source, &had, &rival);
    if (err == OK)
        err = get_inode(&f->r, ino, &inode);
    if (err != OK)
        return err;
    inode.size = had.size;
    inode.mtime = had.mtime;
    inode_put(&f->r.call, &inode);
    t->file = (struct apart_copying){.source = source, .ino = ino, .pages = had.pages};
    return OK;
}

static enum err copy_block(struct fork *f, struct inode *inode, uint32_t *copied)
{
    struct apart_copying *file = &f->task->file;
    const uint8_t *pages[BLOCK_PAGES];
    uint64_t before = inode->pages;
    enum err err = f->view->block(f->view->ctx, key_block(file->source, file->block), pages);
    for (uint32_t i = 0; err == OK && i < BLOCK_PAGES; i++) {
        uint64_t at = file->block * PAGE_BYTES * BLOCK_PAGES + (uint64_t)i * PAGE_BYTES;
        if (!pages[i] || at >= inode->size)
            continue;
        size_t len = inode->size - at < PAGE_BYTES ? inode->size - at : PAGE_BYTES;
        ws_write_pages(f->r.ws, key_block(inode->ino, file->block), i,
                       (struct bytes){pages[i], len}, NULL);
        inode->pages++;
    }
    *copied += err != OK || inode->pages > before;
    return err;
}

/* What the author had appended comes behind, in the file, what it had not seen. */
static enum err copy_append(struct fork *f)
{
    struct apart_copying *file = &f->task->file;
    struct fs_op op = {.code = FS_WRITE, .ino = file->ino, .flags = FS_WRITE_APPEND};
    enum err err = f->view->append(f->view->ctx, file->source, &file->append, &op.value);
    if (err == OK && !op.value.data)
        file->ino = 0;
    return err == OK && op.value.len ? act_quietly(&f->r, &op) : err;
}

static enum err copy_file(struct fork *f)
{
    struct apart_copying *file = &f->task->file;
    struct inode inode = {0};
    enum err err = get_inode(&f->r, file->ino, &inode), missing = OK;
    if (err != OK)
        return err;
    uint32_t copied = 0, looked = 0;
    for (; file->block * PAGE_BYTES * BLOCK_PAGES < inode.size && inode.pages < file->pages;
         file->block++) {
        if (copied == STEP_BLOCKS || looked++ == STEP_HOLES)
            break;
        err = copy_block(f, &inode, &copied);
        if (err != OK && err != ERR_NEED)
            return err;
        missing = err ? err : missing;
    }
    if (!looked)
        return copy_append(f);
    inode_put(&f->r.call, &inode);
    return missing;
}

/* --- a file in place --- */

/* Only pages that differ are written. *looked counts the blocks with data. */
static enum err restore_block(struct fork *f, struct inode *inode, uint32_t *looked)
{
    struct apart_copying *file = &f->task->file;
    const struct object_key key = key_block(file->ino, file->block);
    const uint8_t *had[BLOCK_PAGES], *has[BLOCK_PAGES] = {0};
    struct object_version now = {0};
    uint32_t wanted = 0;
    enum err err = f->view->block(f->view->ctx, key, had);
    if (err == OK)
        err = ws_get(f->r.ws, key, &now);
    for (uint32_t i = 0; i < BLOCK_PAGES && now.present; i++) {
        enum err one = now.pages >> i & 1 ? ws_get_page(f->r.ws, key, i, &has[i]) : OK;
        err = one ? one : err;
    }
    for (uint32_t i = 0; err == OK && i < BLOCK_PAGES; i++)
        wanted += had[i] != NULL;
    *looked += err != OK || wanted || now.present;
    if (err != OK)
        return err;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++)
        if (had[i] && (!has[i] || memcmp(had[i], has[i], PAGE_BYTES) != 0))
            ws_write_pages(f->r.ws, key, i, (struct bytes){had[i], PAGE_BYTES}, NULL);
    for (uint32_t i = 0; wanted && i < BLOCK_PAGES; i++)
        if (has[i] && !had[i])
            ws_punch(f->r.ws, key, i, 1);
    if (!wanted && now.present)
        ws_delete(f->r.ws, key);
    inode->pages = inode->pages + wanted - (now.present ? ws_count_pages(now.pages) : 0);
    file->restored += wanted;
    return OK;
}

static bool is_restored(const struct apart_copying *file, const struct inode *inode)
{
    return file->block * PAGE_BYTES * BLOCK_PAGES >= inode->size ||
           (file->restored == file->pages && inode->pages == file->pages);
}

static enum err restore_file(struct fork *f)
{
    struct apart_copying *file = &f->task->file;
    struct inode inode = {0};
    INVARIANT(file->ino == file->source);
    enum err err = get_inode(&f->r, file->ino, &inode), missing = OK;
    if (err != OK)
        return err;
    if (is_restored(file, &inode)) {
        err = begin_file(f, file->ino, file->ino); /* for its size and time */
        file->ino = 0;
        return err;
    }
    /* Half as many blocks as for a copy, because their undo data is in the same record. */
    for (uint32_t i = 0, looked = 0;
         i < STEP_HOLES && looked < STEP_BLOCKS / 2 && !is_restored(file, &inode);
         i++, file->block++) {
        err = restore_block(f, &inode, &looked);
        /* The view would supply what the workspace needs, and nobody would try again. */
        if (err != OK && (err != ERR_NEED || f->r.ws->need_count))
            return err;
        missing = err ? err : missing;
    }
    inode_put(&f->r.call, &inode);
    return missing;
}

/* Meanwhile the file has the larger size, so that no page lies behind its end. */
static void begin_restoring(struct fork *f, struct inode *inode, const struct inode *had)
{
    struct apart_task *t = f->task;
    INVARIANT(t->kind == TASK_WITHDRAW && inode_is_file(inode));
    t->kind = TASK_RESTORE;
    t->top = t->source;
    t->file = (struct apart_copying){.source = t->source, .ino = t->source, .pages = had->pages};
    inode->size = inode->size > had->size ? inode->size : had->size;
    inode_put(&f->r.call, inode);
}

/* --- a tree --- */

/* TRACE_COPY_OF: `ino` is the first original, `dir` the inode that it was copied from. */
static enum err note_copy(struct fork *f, const struct link *copy, uint64_t source)
{
    struct trace of = trace_here(&f->r), trace = of, before;
    enum err err = trace_get(f->r.ws, source, TRACE_COPY_OF, &before);
    of.ino = trace_is(&before) ? before.ino : source;
    of.dir = source;
    trace_put(f->r.ws, copy->ino, TRACE_COPY_OF, &of);
    trace.ino = copy->ino;
    trace_put(f->r.ws, of.ino, together_part(trace.other), &trace);
    trace.dir = copy->dir;
    trace.name = copy->name;
    trace_put(f->r.ws, copy->ino, TRACE_PLACE, &trace);
    return err;
}

static enum err add_entry(struct fork *f, const struct link *copy, bool made)
{
    struct place place;
    struct inode inode = {0};
    enum err err = place_open(&f->r.call, copy->dir, copy->name, &place);
    if (err == OK)
        err = get_inode(&f->r, copy->ino, &inode);
    if (err == OK)
        err = place_add(&f->r.call, &place, inode.ino, inode.mode);
    if (err != OK)
        return err;
    inode.nlink = made ? inode.nlink + 1 : inode_is_dir(&inode) ? 2 : 1;
    if (inode_is_dir(&inode)) {
        inode.parent = copy->dir;
        if (copy->dir == f->task->top)
            f->task->subdirectories++;
        else
            place.dir->nlink++;
    }
    inode_put(&f->r.call, place.dir);
    inode_put(&f->r.call, &inode);
    return OK;
}

static enum err copy_entry(struct fork *f, const struct dir_entry *entry)
{
    struct apart_task *t = f->task;
    struct link copy = {t->dir, entry->name, 0};
    struct inode inode = {0};
    bool made = false;
    enum err err = get_inode(&f->r, entry->ino, &inode);
    if (err == OK)
        err = number_of_copy(f, entry->ino, &copy.ino, &made);
    if (err != OK || (made && inode_is_dir(&inode)))
        return err == ERR_STALE ? OK : err;
    if (!made)
        err = version_clone(&f->r, &inode, copy.ino);
    if (err == OK && !made)
        err = note_copy(f, &copy, entry->ino);
    if (err == OK)
        err = add_entry(f, &copy, made);
    if (err == OK && inode_is_dir(&inode)) {
        t->dir = copy.ino;
        t->dir_source = entry->ino;
        t->cookie = 0;
    }
    return err == OK && !made && inode_is_file(&inode) ? begin_file(f, entry->ino, copy.ino) : err;
}

/* Back to the directory above, behind the name of this one. */
static enum err ascend(struct fork *f, bool *done)
{
    struct apart_task *t = f->task;
    struct trace place, of;
    *done = t->dir == t->top;
    if (*done)
        return OK;
    enum err err = trace_get(f->r.ws, t->dir, TRACE_PLACE, &place);
    if (err == OK)
        err = trace_get(f->r.ws, place.dir, TRACE_COPY_OF, &of);
    if (err != OK)
        return err;
    t->dir = place.dir;
    t->dir_source = place.dir == t->top ? t->source : of.dir;
    t->cookie = name_hash(f->r.apart->volume, place.name);
    return OK;
}

/* The next name of the directory that its copy lacks. */
static enum err copy_next(struct fork *f, bool *done)
{
    struct apart_task *t = f->task;
    struct dir_bucket bucket = {.key = {OBJECT_DIRENT, t->dir_source, t->cookie}};
    struct bytes value;
    bool found;
    enum err err = f->view->bucket(f->view->ctx, &bucket.key, &value, &found);
    if (err != OK || !found)
        return err ? err : ascend(f, done);
    if (value.len)
        err = bucket_decode(&f->r.ws->arena, value, &bucket);
    t->cookie = bucket.key.sub;
    for (uint32_t i = 0; err == OK && i < bucket.count; i++) {
        const struct dir_entry *entry = &bucket.entries[i];
        uint64_t there, dir = t->dir;
        if (dir == t->top && set_is_volatile(f->r.change->set_name, entry->name))
            continue;
        err = look_up(&f->r, dir, entry->name, &there);
        if (err == OK && !there)
            err = copy_entry(f, entry);
        if (t->dir != dir || t->file.ino)
            return err;
    }
    t->cookie++;
    return err;
}

/* --- steps --- */

static enum err begin(struct fork *f)
{
    struct apart_task *t = f->task;
    struct inode like = {0}, had = {0};
    struct stamp rival = STAMP_ZERO;
    bool made;
    enum err err = get_inode(&f->r, t->source, &like);
    if (err == OK)
        err = f->view->inode(f->view->ctx, t->source, &had, &rival);
    if (err == OK)
        err = number_of_copy(f, t->source, &t->top, &made);
    if (err != OK)
        return err;
    if (rival.time && t->kind != TASK_WITHDRAW)
        t->rival = rival;
    bool unchanged = t->kind == TASK_WITHDRAW && !rival.time;
    if (t->kind == TASK_WITHDRAW && !unchanged && f->r.change->versions->revised &&
        (had.size > REBUILT_MOST || like.size > REBUILT_MOST)) {
        begin_restoring(f, &like, &had);
        return OK;
    }
    if (t->kind != TASK_BRANCH && (!inode_is_file(&like) || had.size > REBUILT_MOST || unchanged)) {
        t->top = 0;
        return OK;
    }
    err = version_clone(&f->r, &like, t->top);
    ws_put(f->r.ws, key_orphan(t->top), (struct bytes){0});
    t->dir = inode_is_dir(&like) ? t->top : 0;
    t->dir_source = t->source;
    return err == OK && inode_is_file(&like) ? begin_file(f, t->source, t->top) : err;
}

static enum err finish(struct fork *f)
{
    struct apart_task *t = f->task;
    struct trace kept = trace_here(&f->r);
    enum err err = OK;
    kept.ino = t->top;
    if (t->kind != TASK_BRANCH) {
        trace_put(f->r.ws, t->source, t->kind == TASK_ANCESTOR ? TRACE_ANCESTOR : TRACE_REBUILT,
                  &kept);
    } else {
        err = version_branch(&f->r, t, t->top);
        if (err == OK)
            err = trace_get(f->r.ws, t->source, TRACE_ANCESTOR, &kept);
        if (err == OK && same_stamp(kept.other, f->r.apart->cause))
            trace_put(f->r.ws, t->top, TRACE_ANCESTOR, &kept);
    }
    *t = (struct apart_task){0};
    return err;
}

static enum err step(struct fork *f)
{
    struct apart_task *t = f->task;
    bool done = !t->dir;
    if (!t->begun) {
        t->begun = true;
        return begin(f);
    }
    enum err err = t->kind == TASK_RESTORE ? restore_file(f)
                   : t->file.ino           ? copy_file(f)
                   : t->dir                ? copy_next(f, &done)
                                           : OK;
    return err == OK && done && !t->file.ino ? finish(f) : err;
}

enum err apart_fork_step(const struct apart *apart, const struct apart_change *change,
                         const struct apart_view *view)
{
    struct apart_outcome outcome = {0};
    struct apart_task task = *apart->task;
    struct fork f = {.view = view, .task = &task};
    uint64_t mark = ws_mark(apart->ws);
    INVARIANT(task.kind != TASK_NONE);
    replay_begin(&f.r, apart, change, &outcome);
    enum err err = step(&f);
    if (err == OK && f.r.call.contradiction)
        err = ERR_CORRUPT;
    if (err == OK)
        *apart->task = task;
    else
        ws_rollback(apart->ws, mark);
    return err;
}
