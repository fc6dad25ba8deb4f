/* SPDX-License-Identifier: MIT
 *
 * quota_files.c: see quota_files.h.
 */
#include "core/replica/quota_files.h"

#include "core/store/versions.h"

struct entry {
    uint64_t ino;
    struct quota_file *file;
};

static const struct hash_shape by_ino = {sizeof(uint64_t), sizeof(struct entry)};

struct quota_file *quota_files_note(struct quota_files *files, const struct inode *was)
{
    struct entry *entry = hash_add(&files->table, by_ino, &was->ino, nullptr);
    if (!entry->file) {
        entry->file = ARENA_NEW(files->arena, struct quota_file);
        entry->file->was = entry->file->is = *was;
    }
    return entry->file;
}

struct quota_file *quota_files_at(const struct quota_files *files, uint32_t index)
{
    INVARIANT(index < files->table.count);
    return ((const struct entry *)files->table.entries)[index].file;
}

enum err quota_files_load(struct store *store, uint64_t ino, struct kept_versions *out)
{
    struct object_version found = {};
    const enum err err =
        ino < QUOTA_IDS ? store_get(store, quota_kept_key(ino), STAMP_MAX, &found) : OK;
    out->left = out->count = 0;
    if (err != OK || !found.present)
        return err;
    return quota_kept_decode(found.value, out) ? OK : ERR_CORRUPT;
}

static struct bytes encode(const struct quota_files *files, const struct kept_versions *kept)
{
    uint8_t bytes[QUOTA_KEPT_BYTES];
    const struct bytes value = quota_kept_encode(kept, bytes);
    return (struct bytes){value.len ? arena_copy(files->arena, bytes, value.len) : nullptr,
                          value.len};
}

/* QK1, QK3. A large transaction may write a shorter inode before it removes the blocks. */
static uint64_t pages_lost(const struct quota_file *file)
{
    const struct inode *was = &file->was, *is = &file->is;
    const uint64_t cut = was->pages > is->pages ? was->pages - is->pages : 0;
    if (!is->nlink)
        return was->pages;
    return cut > file->superseded ? cut : file->superseded;
}

/* QK3. One commit may replace a file several times. NULL: the file is removed. */
static struct quota_file *heir_of(const struct quota_files *files, struct quota_file *file)
{
    for (uint32_t hops = 0; file && !file->is.nlink && hops < files->table.count; hops++) {
        const struct entry *next = hash_find(&files->table, by_ino, &file->is.closed.next);
        file = next ? next->file : nullptr;
    }
    return file && file->is.nlink ? file : nullptr;
}

static void pass_on(const struct quota_files *files, struct quota_file *file)
{
    struct quota_file *heir = heir_of(files, file);
    if (heir)
        quota_kept_inherit(&heir->kept, &file->kept);
    file->kept.count = 0; /* QK2 */
}

enum err quota_files_settle(struct quota_files *files, bool charges)
{
    const uint32_t count = files->table.count, last = store_numbered_last(files->store);
    for (uint32_t i = 0; i < count; i++) {
        struct quota_file *file = quota_files_at(files, i);
        const enum err err = quota_files_load(files->store, file->was.ino, &file->kept);
        if (err != OK)
            return err;
        file->pages_before = quota_kept_pages(&file->kept);
        file->stored = encode(files, &file->kept);
        if (charges && file->was.nlink)
            quota_kept_charge(&file->kept, &file->was, pages_lost(file));
    }
    for (uint32_t i = 0; i < count; i++)
        if (!quota_files_at(files, i)->is.nlink)
            pass_on(files, quota_files_at(files, i));
    for (uint32_t i = 0; i < count; i++) {
        struct quota_file *file = quota_files_at(files, i);
        quota_kept_trim(&file->kept, file->is.closed.number, file->was.ino < QUOTA_IDS ? last : 0);
        file->pages_after = quota_kept_pages(&file->kept);
        file->value = encode(files, &file->kept);
        INVARIANT(!file->value.len == !file->kept.count); /* QK4 */
    }
    return OK;
}
