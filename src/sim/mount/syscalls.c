/* SPDX-License-Identifier: MIT
 *
 * syscalls.c: system calls as Linux runs them on FUSE, each from its last step to its first.
 *
 * A directory's lock is exclusive here, also for lookups and listings. Where the client has no
 * leases the kernel caches nothing, so a call is only its last request.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/mark.h"
#include "sim/mount/mount_private.h"

#define STAYS_OPEN 3u /* one descriptor in so many, after a read */

static void dispatch(struct vfs_thread *thread);

static const struct fs_op *op_of(const struct vfs_thread *thread)
{
    return &thread->caller->op;
}

static struct vfs_inode *inode_of(const struct vfs_thread *thread)
{
    return thread->files[thread->side]->inode;
}

static struct bytes name_of(const struct vfs_thread *thread)
{
    return thread->side ? op_of(thread)->name2 : op_of(thread)->name;
}

/* The first side with a directory, and the last side. */
static uint32_t first_side(const struct vfs_thread *thread)
{
    return op_of(thread)->code == FS_LINK;
}

static uint32_t last_side(const struct vfs_thread *thread)
{
    return op_of(thread)->code == FS_LINK || op_of(thread)->code == FS_RENAME;
}

static bool is_valid(const struct vfs_thread *thread, uint64_t until)
{
    return !thread->distrusts && vfs_now(thread->mount) < until; /* SM2 */
}

static void ask_about(struct vfs_thread *thread, enum vfs_request kind, uint64_t ino,
                      vfs_step *next)
{
    vfs_ask(thread, kind, &(struct fs_op){.code = FS_GETATTR, .ino = ino, .cred.checked = true},
            next);
}

/* --- locks --- */

/* Of all directories of the call. False: `again` runs when one has become free. */
static bool lock(struct vfs_thread *thread, vfs_step *again)
{
    struct vfs_inode *first = thread->files[first_side(thread)]->inode;
    struct vfs_inode *last = thread->files[last_side(thread)]->inode;
    if (thread->locks[0])
        return true;
    if (first->locked || last->locked) {
        thread->state = VFS_BLOCKED;
        thread->next = again;
        return false;
    }
    first->locked = last->locked = true;
    thread->locks[0] = first;
    thread->locks[1] = last;
    return true;
}

static void unlock(struct vfs_thread *thread)
{
    struct sim_mount *mount = thread->mount;
    struct env *env = mount->options.env;
    if (!thread->locks[0])
        return;
    thread->locks[0]->locked = thread->locks[1]->locked = false;
    thread->locks[0] = thread->locks[1] = NULL;
    for (uint32_t i = 0; i < mount->options.threads; i++)
        if (mount->threads[i].state == VFS_BLOCKED)
            env->ops->timer_start(env, &mount->threads[i].timer, vfs_delay(mount));
    if (mount->process)
        notifications_wake(mount->process);
}

/* --- the end --- */

static void finish(struct vfs_thread *thread, enum err err)
{
    struct sim_mount *mount = thread->mount;
    struct request *caller = thread->caller;
    struct vfs_file *file = thread->files[0];
    if (err == ERR_STALE && file && !last_side(thread) && file->inode->had_name &&
        S_ISREG(file->inode->attr.mode))
        mount->options.vanished(mount->options.ctx, file->inode->ino);
    unlock(thread);
    vfs_applied(thread);
    if (file && file->access != VFS_PATH && vfs_below(mount, STAYS_OPEN))
        vfs_release(mount, file);
    thread->caller = NULL;
    caller->err = err;
    caller->done(caller);
}

static void finish_as_replied(struct vfs_thread *thread)
{
    thread->caller->result = thread->request.result;
    finish(thread, thread->request.err);
}

static void finish_as_found(struct vfs_thread *thread)
{
    thread->caller->result.attr = thread->found;
    finish(thread, thread->found.ino ? OK : ERR_NOENT);
}

/* True: the call has ended with the request's error. */
static bool has_failed(struct vfs_thread *thread)
{
    if (thread->request.err == OK)
        return false;
    finish(thread, thread->request.err);
    return true;
}

/* --- attributes --- */

static void revalidated(struct vfs_thread *thread)
{
    if (has_failed(thread))
        return;
    vfs_update(thread->mount, thread->entries, thread->asked);
    thread->found = thread->entries->attr;
    thread->after(thread);
}

static void revalidate(struct vfs_thread *thread, enum vfs_request kind, vfs_step *after)
{
    const struct vfs_inode *inode = inode_of(thread);
    thread->after = after;
    thread->found = inode->attr;
    if (is_valid(thread, inode->until))
        after(thread);
    else
        ask_about(thread, kind, inode->ino, revalidated);
}

/* --- lookups --- */

static void link_entries(struct vfs_thread *thread)
{
    for (uint32_t i = 0; i < thread->entry_count; i++) {
        vfs_update(thread->mount, &thread->entries[i], thread->asked);
        vfs_link(thread->mount, inode_of(thread), &thread->entries[i]);
    }
}

static void walk(struct vfs_thread *thread);

static void looked_up(struct vfs_thread *thread)
{
    if (thread->request.err != ERR_NOENT && has_failed(thread))
        return;
    const struct vfs_dentry *dentry = vfs_dentry(inode_of(thread), name_of(thread));
    const uint64_t cached = dentry && dentry->inode ? dentry->inode->ino : 0;
    const bool same_dentry = cached == thread->found.ino;
    if (thread->locks[0] || (same_dentry && cached == thread->entries->attr.ino)) {
        link_entries(thread);
        thread->found = thread->entries->attr;
        thread->after(thread);
        return;
    }
    if (same_dentry)
        vfs_unhash(thread->mount, inode_of(thread), name_of(thread));
    vfs_applied(thread);
    walk(thread);
}

/* A name that the kernel has is revalidated without the directory's lock. */
static void walk(struct vfs_thread *thread)
{
    const struct vfs_dentry *dentry = vfs_dentry(inode_of(thread), name_of(thread));
    thread->found = dentry && dentry->inode ? dentry->inode->attr : (struct fs_attr){0};
    if (dentry && is_valid(thread, dentry->until)) {
        MARK(name_kept);
        thread->after(thread);
    } else if (thread->found.ino || lock(thread, walk)) {
        const struct fs_op op = {.code = FS_LOOKUP,
                                 .ino = inode_of(thread)->ino,
                                 .name = name_of(thread),
                                 .cred.checked = true};
        vfs_ask(thread, VFS_OPERATION, &op, looked_up);
    }
}

static void look_up(struct vfs_thread *thread)
{
    thread->after = finish_as_found;
    walk(thread);
}

/* --- changes of names --- */

/* Removes the name. The caller puts the inode of the result. */
static struct vfs_entry take_name(struct sim_mount *mount, struct vfs_inode *dir, struct bytes name)
{
    const struct vfs_dentry *dentry = vfs_dentry(dir, name);
    struct vfs_entry entry = {0};
    if (dentry && dentry->inode) {
        entry.inode = vfs_get(mount, dentry->inode->ino);
        entry.name_until = dentry->until;
        vfs_invalidate(mount, entry.inode);
    }
    vfs_unhash(mount, dir, name);
    return entry;
}

/* Linux also keeps the timeout of an outdated entry, which a walk that is under way may then use
 * (docs/internals/clients.md). That is left out. */
static void move_names(struct vfs_thread *thread)
{
    struct sim_mount *mount = thread->mount;
    const struct fs_op *op = op_of(thread);
    struct vfs_entry source = take_name(mount, thread->locks[0], op->name);
    struct vfs_entry target = take_name(mount, thread->locks[1], op->name2);
    source.name = op->name2;
    target.name = op->name;
    if (!source.inode || source.inode->ino != thread->request.result.attr.ino)
        source.name_until = 0;
    if (!target.inode || target.inode->ino != thread->request.result.attr2.ino)
        target.name_until = 0;
    if (op->flags & FS_RENAME_EXCHANGE)
        vfs_link(mount, thread->locks[0], &target);
    vfs_link(mount, thread->locks[1], &source);
    vfs_put(mount, source.inode);
    vfs_put(mount, target.inode);
}

/* Linux repeats a call with fresh names if the mount refuses it as stale. */
static bool is_repeated(struct vfs_thread *thread)
{
    if (!thread->refused || thread->request.err != ERR_STALE)
        return false;
    unlock(thread);
    thread->distrusts = true;
    dispatch(thread);
    return true;
}

static void names_changed(struct vfs_thread *thread)
{
    struct sim_mount *mount = thread->mount;
    const enum fs_code code = op_of(thread)->code;
    if (is_repeated(thread) || has_failed(thread))
        return;
    if (code == FS_RENAME)
        move_names(thread);
    else if (code == FS_UNLINK || code == FS_RMDIR)
        vfs_put(mount, take_name(mount, inode_of(thread), name_of(thread)).inode);
    else
        link_entries(thread);
    for (uint32_t side = 0; side < 2; side++) {
        vfs_invalidate(mount, thread->locks[side]);
        vfs_drop_pages(mount, thread->locks[side]);
    }
    finish_as_replied(thread);
}

static void name_found(struct vfs_thread *thread)
{
    const struct fs_op *op = op_of(thread);
    const bool creates = op->code == FS_MKNOD || op->code == FS_MKDIR || op->code == FS_LINK;
    if (creates && thread->found.ino) {
        finish(thread, ERR_EXIST);
    } else if (!creates && !thread->side && !thread->found.ino) {
        finish(thread, ERR_NOENT);
    } else if (thread->side < last_side(thread)) {
        thread->side++;
        walk(thread);
    } else {
        vfs_ask(thread, VFS_OPERATION, op, names_changed);
    }
}

/* The directory at this side has been revalidated. */
static void change_names(struct vfs_thread *thread)
{
    if (thread->side < last_side(thread)) {
        thread->side++;
        revalidate(thread, VFS_OPERATION, change_names);
    } else if (lock(thread, change_names)) {
        thread->side = first_side(thread);
        thread->after = name_found;
        walk(thread);
    }
}

/* --- listings --- */

static void listing_ended(struct vfs_thread *thread)
{
    struct vfs_inode *dir = inode_of(thread);
    const struct request *request = &thread->request;
    link_entries(thread);
    if (request->err == OK && !request->result.entry_count && thread->listed > dir->dropped &&
        !dir->pages)
        dir->pages = vfs_copy(op_of(thread), &thread->listing->result, NULL);
    thread->caller->result = thread->listing->result;
    finish(thread, OK);
}

/* Only an empty reply completes the cached listing. */
static void listed(struct vfs_thread *thread)
{
    const struct fs_result *result = &thread->request.result;
    struct fs_op rest = *op_of(thread);
    link_entries(thread);
    if (thread->request.err != OK || thread->kind != VFS_THROUGH_PAGES || !result->end ||
        !result->entry_count) {
        finish_as_replied(thread);
        return;
    }
    free(thread->listing);
    thread->listing = vfs_copy(&rest, result, NULL);
    thread->listed = thread->asked;
    rest.offset = result->entries[result->entry_count - 1].cookie;
    vfs_ask(thread, VFS_THROUGH_PAGES, &rest, listing_ended);
}

static void list_cached(struct vfs_thread *thread)
{
    const struct vfs_contents *pages = inode_of(thread)->pages;
    if (pages && !thread->distrusts) {
        thread->caller->result = pages->result;
        finish(thread, OK);
    } else if (lock(thread, list_cached)) {
        vfs_ask(thread, VFS_THROUGH_PAGES, op_of(thread), listed);
    }
}

static void list(struct vfs_thread *thread)
{
    if (thread->files[0]->access == VFS_LISTING)
        revalidate(thread, VFS_OPERATION, list_cached);
    else if (lock(thread, list))
        vfs_ask(thread, VFS_OPERATION, op_of(thread), listed);
}

/* --- data --- */

/* In Linux a drop waits for the pages that are being filled, and then takes them too. */
static void pages_filled(struct vfs_thread *thread)
{
    struct vfs_inode *inode = inode_of(thread);
    if (thread->request.err == OK && thread->asked > inode->dropped && !inode->pages)
        inode->pages = vfs_copy(op_of(thread), &thread->request.result, thread->caller->into);
    finish_as_replied(thread);
}

static bool covers(const struct vfs_contents *pages, const struct fs_op *op)
{
    return pages && pages->offset == op->offset && pages->result.length < pages->asked &&
           pages->result.length <= op->length;
}

static void read_pages(struct vfs_thread *thread)
{
    const struct vfs_contents *pages = inode_of(thread)->pages;
    if (thread->distrusts || !covers(pages, op_of(thread))) {
        vfs_ask(thread, VFS_THROUGH_PAGES, op_of(thread), pages_filled);
        return;
    }
    memcpy(thread->caller->into, pages->memory, pages->result.length);
    thread->caller->result = pages->result;
    finish(thread, OK);
}

static void read_open(struct vfs_thread *thread)
{
    if (op_of(thread)->code == FS_READDIR)
        list(thread);
    else if (thread->files[0]->access == VFS_CACHED)
        revalidate(thread, VFS_THROUGH_PAGES, read_pages);
    else
        vfs_ask(thread, VFS_OPERATION, op_of(thread), finish_as_replied);
}

static void opened(struct vfs_thread *thread)
{
    if (thread->files[0]->access == VFS_DIRECT)
        vfs_drop_pages(thread->mount, inode_of(thread));
    read_open(thread);
}

static void open_for_reading(struct vfs_thread *thread)
{
    ask_about(thread, VFS_OPEN, inode_of(thread)->ino, opened);
}

static void written(struct vfs_thread *thread)
{
    vfs_invalidate(thread->mount, inode_of(thread));
    vfs_drop_pages(thread->mount, inode_of(thread));
    finish_as_replied(thread);
}

/* --- the beginning --- */

/* With inodes of the wrong type, the file service chooses the error. */
static bool uses_caches(const struct vfs_thread *thread)
{
    const uint32_t first = thread->files[first_side(thread)]->inode->attr.mode;
    const uint32_t last = thread->files[last_side(thread)]->inode->attr.mode;
    const enum fs_code code = op_of(thread)->code;
    if (!thread->mount->volume.client.caches || code == FS_LOCK)
        return false;
    if (code == FS_READ || code == FS_WRITE)
        return S_ISREG(first);
    return code == FS_GETATTR || (S_ISDIR(first) && S_ISDIR(last));
}

static void passed_through(struct vfs_thread *thread)
{
    if (op_of(thread)->code != FS_RENAME || !is_repeated(thread))
        finish_as_replied(thread);
}

static void dispatch(struct vfs_thread *thread)
{
    const enum fs_code code = op_of(thread)->code;
    thread->side = first_side(thread);
    if (!uses_caches(thread))
        vfs_ask(thread, VFS_OPERATION, op_of(thread), passed_through);
    else if (code == FS_WRITE || code == FS_SETXATTR)
        vfs_ask(thread, VFS_OPERATION, op_of(thread), written);
    else if (code == FS_GETATTR)
        revalidate(thread, VFS_OPERATION, finish_as_found);
    else if (code == FS_LOOKUP)
        revalidate(thread, VFS_OPERATION, look_up);
    else if (code != FS_READ && code != FS_READDIR)
        revalidate(thread, VFS_OPERATION, change_names);
    else if (thread->files[0]->access == VFS_PATH)
        revalidate(thread, VFS_OPERATION, open_for_reading);
    else
        read_open(thread);
}

static void close_file(struct sim_mount *mount, struct vfs_file *file)
{
    vfs_release(mount, file);
    vfs_put(mount, file->inode);
    file->inode = NULL;
}

/* A full table loses any file but the call's first. */
static struct vfs_file *file_for(struct vfs_thread *thread, uint64_t ino)
{
    struct vfs_file *place = NULL;
    for (struct vfs_file *file = thread->table; file < thread->table + VFS_FILES; file++) {
        if (file->inode && file->inode->ino == ino)
            return file;
        if (!file->inode)
            place = file;
    }
    while (!place || place == thread->files[0])
        place = &thread->table[vfs_below(thread->mount, VFS_FILES)];
    struct vfs_inode *inode = vfs_get(thread->mount, ino);
    close_file(thread->mount, place);
    place->inode = inode;
    return place;
}

static void open_handles(struct vfs_thread *thread)
{
    for (; thread->side <= last_side(thread); thread->side++) {
        const uint64_t ino = thread->side ? op_of(thread)->ino2 : op_of(thread)->ino;
        if (!vfs_find(thread->mount, ino)) {
            thread->after = open_handles;
            ask_about(thread, VFS_HANDLE, ino, revalidated);
            return;
        }
        thread->files[thread->side] = file_for(thread, ino);
    }
    dispatch(thread);
}

void sim_mount_call(struct sim_mount *mount, uint32_t number, struct request *request)
{
    struct vfs_thread *thread = &mount->threads[number];
    INVARIANT(number < mount->options.threads && !thread->caller);
    thread->caller = request;
    thread->files[0] = thread->files[1] = NULL;
    thread->side = 0;
    thread->stale = false;
    /* Only a replica can say that what is read is on its disk. */
    thread->distrusts = request->durable && mount->volume.client.synced;
    thread->distrusts |= mount->wakings > 0; /* SM5 */
    if (request->op.code)
        open_handles(thread);
    else
        vfs_ask(thread, VFS_OPERATION, &request->op, finish_as_replied);
}

void sim_mount_lose_history(struct sim_mount *mount)
{
    for (uint32_t i = 0; i < mount->options.threads; i++)
        mount->threads[i].stale = true;
    sim_mount_recall_all(mount);
}

void sim_mount_close_files(struct sim_mount *mount)
{
    for (uint32_t i = 0; i < mount->options.threads; i++)
        for (uint32_t k = 0; k < VFS_FILES && !mount->threads[i].caller; k++)
            close_file(mount, &mount->threads[i].table[k]);
}
