/* SPDX-License-Identifier: MIT
 *
 * kernel.c: the inodes, names and pages that a simulated kernel caches.
 */
#include <stdlib.h>
#include <string.h>

#include "sim/mount/mount_private.h"

#define PROMPT_NS 40000u
#define LATE_NS   30000000u
#define LATE_ODDS 100u

struct slot {
    uint64_t ino;
    struct vfs_inode *inode;
};
static const struct hash_shape inode_shape = {sizeof(uint64_t), sizeof(struct slot)};
static const struct hash_shape dentry_shape = {VFS_NAME, sizeof(struct vfs_dentry)};

uint64_t vfs_delay(struct sim_mount *mount)
{
    return vfs_below(mount, vfs_below(mount, LATE_ODDS) ? PROMPT_NS : LATE_NS);
}

/* --- inodes --- */

struct vfs_inode *vfs_find(const struct sim_mount *mount, uint64_t ino)
{
    const struct slot *slot = hash_find(&mount->inodes, inode_shape, &ino);
    return slot && slot->inode->present ? slot->inode : NULL;
}

struct vfs_inode *vfs_inode_at(const struct sim_mount *mount, uint32_t index)
{
    INVARIANT(index < mount->inodes.count);
    return ((const struct slot *)mount->inodes.entries)[index].inode;
}

struct vfs_inode *vfs_get(struct sim_mount *mount, uint64_t ino)
{
    struct slot *slot = hash_add(&mount->inodes, inode_shape, &ino, NULL);
    if (!slot->inode) {
        slot->inode = zalloc(sizeof *slot->inode);
        slot->inode->ino = ino;
    }
    slot->inode->users++;
    return slot->inode;
}

static void inode_free(struct vfs_inode *inode)
{
    hash_free(&inode->dentries);
    free(inode->pages);
    free(inode);
}

/* SM4. A directory takes its names along. */
void vfs_put(struct sim_mount *mount, struct vfs_inode *inode)
{
    INVARIANT(!inode || inode->users > 0);
    if (!inode || --inode->users)
        return;
    hash_remove(&mount->inodes, inode_shape, &inode->ino);
    for (uint32_t i = 0; i < inode->dentries.count; i++)
        vfs_put(mount, ((struct vfs_dentry *)inode->dentries.entries)[i].inode);
    if (mount->process)
        agent_forget(mount->process->cache.agent, inode->ino, inode->lookups);
    inode_free(inode);
}

void vfs_update(struct sim_mount *mount, const struct vfs_entry *entry, uint64_t asked)
{
    struct vfs_inode *inode = entry->inode;
    if (!inode || asked < inode->updated)
        return;
    if (!inode->present)
        inode->had_name = entry->attr.nlink > 0;
    if (S_ISREG(entry->attr.mode) && entry->attr.size != inode->attr.size)
        vfs_drop_pages(mount, inode);
    inode->present = true;
    inode->attr = entry->attr;
    inode->until = entry->attr_until;
    inode->updated = ++mount->tick;
}

void vfs_invalidate(struct sim_mount *mount, struct vfs_inode *inode)
{
    inode->until = 0;
    inode->updated = ++mount->tick;
}

/* --- pages --- */

void vfs_drop_pages(struct sim_mount *mount, struct vfs_inode *inode)
{
    free(inode->pages);
    inode->pages = NULL;
    inode->dropped = ++mount->tick;
}

struct vfs_contents *vfs_copy(const struct fs_op *op, const struct fs_result *result,
                              const uint8_t *data)
{
    size_t size = data ? result->length : 0;
    for (uint32_t i = 0; i < result->entry_count; i++)
        size += sizeof(struct fs_entry) + result->entries[i].name.len;
    struct vfs_contents *copy = allocated(malloc(sizeof *copy + size));
    struct fs_entry *entries = (void *)copy->memory;
    uint8_t *at = (void *)(entries + result->entry_count);
    copy->offset = op->offset;
    copy->asked = op->length;
    copy->result = (struct fs_result){.attr = result->attr,
                                      .length = result->length,
                                      .entries = entries,
                                      .entry_count = result->entry_count,
                                      .end = result->end};
    for (uint32_t i = 0; i < result->entry_count; i++) {
        entries[i] = result->entries[i];
        entries[i].name = bytes_copy(&at, entries[i].name);
    }
    if (data)
        memcpy(at, data, result->length);
    return copy;
}

/* --- names --- */

static struct vfs_dentry key_of(struct bytes name)
{
    struct vfs_dentry key = {0};
    INVARIANT(name.len > 0 && name.len < VFS_NAME);
    memcpy(key.name, name.data, name.len);
    return key;
}

struct vfs_dentry *vfs_dentry(const struct vfs_inode *dir, struct bytes name)
{
    const struct vfs_dentry key = key_of(name);
    return hash_find(&dir->dentries, dentry_shape, &key);
}

void vfs_link(struct sim_mount *mount, struct vfs_inode *dir, const struct vfs_entry *entry)
{
    const struct vfs_dentry key = key_of(entry->name);
    struct vfs_dentry *dentry = hash_add(&dir->dentries, dentry_shape, &key, NULL);
    struct vfs_inode *former = dentry->inode;
    dentry->inode = entry->inode ? vfs_get(mount, entry->inode->ino) : NULL;
    dentry->until = entry->name_until;
    vfs_put(mount, former);
}

void vfs_unhash(struct sim_mount *mount, struct vfs_inode *dir, struct bytes name)
{
    const struct vfs_dentry *found = vfs_dentry(dir, name);
    if (!found)
        return;
    const struct vfs_dentry dentry = *found;
    hash_remove(&dir->dentries, dentry_shape, &dentry);
    vfs_put(mount, dentry.inode);
}

/* --- the machine --- */

static void run_thread(struct env_timer *timer)
{
    struct vfs_thread *thread = OWNER(timer, struct vfs_thread, timer);
    thread->state = VFS_RUNNING;
    thread->next(thread);
}

struct sim_mount *sim_mount_new(const struct sim_mount_options *options)
{
    struct sim_mount *mount = zalloc(sizeof *mount + options->threads * sizeof *mount->threads);
    mount->options = *options;
    mount->volume = volume_options(options->contract, CLIENT_FILES, NULL);
    for (uint32_t i = 0; i < options->threads; i++) {
        mount->threads[i].mount = mount;
        mount->threads[i].timer.fire = run_thread;
    }
    struct vfs_inode *root = vfs_get(mount, FS_ROOT_INO);
    root->present = true;
    root->attr = (struct fs_attr){.ino = FS_ROOT_INO, .mode = S_IFDIR};
    return mount;
}

void sim_mount_free(struct sim_mount *mount)
{
    INVARIANT(!mount->process);
    for (uint32_t i = 0; i < mount->options.threads; i++) {
        struct vfs_thread *thread = &mount->threads[i];
        mount->options.env->ops->timer_stop(mount->options.env, &thread->timer);
        request_abandon(&thread->request);
        free(thread->entries);
        free(thread->listing);
    }
    for (uint32_t i = 0; i < mount->inodes.count; i++)
        inode_free(vfs_inode_at(mount, i));
    hash_free(&mount->inodes);
    hash_free(&mount->saved_names);
    free(mount);
}
