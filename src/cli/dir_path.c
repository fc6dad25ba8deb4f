/* SPDX-License-Identifier: MIT
 *
 * dir_path.c: see dir_path.h. A directory knows the one above it, and that knows its name.
 */
#include "cli/dir_path.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/own_grants.h"
#include "core/base/assert.h"
#include "core/fs/snapshots.h"
#include "node/mount/time_text.h"

#define DEEP_MOST 2048u /* directories in each other */
#define PAGE      1024u /* names asked for at once */

static struct fs_op *ask(struct dir_paths *paths, enum fs_code code, uint64_t ino)
{
    struct fs_op *op = &errand_request(paths->errand)->op;
    op->code = code;
    op->ino = ino;
    op->txn = paths->txn;
    return op;
}

enum err dir_paths_begin(struct dir_paths *paths, uint64_t time, bool snapshot)
{
    /* its own also where replicas know no sessions */
    uint64_t own = (uint64_t)getpid() << 32 | (uint32_t)time_now() | 1;
    paths->txn = snapshot ? FS_TXN_SNAPSHOT | time : own;
    if (snapshot)
        return OK;
    struct fs_op *op = ask(paths, FS_BEGIN, 0);
    op->flags = FS_BEGIN_AT;
    op->state_time = time;
    return errand_do(paths->errand);
}

/* All directories in it, as others of them may be asked for next. */
static void note_names(struct dir_paths *paths, uint64_t dir, const char *path)
{
    char name[FS_NAME_MAX + 1];
    uint64_t behind = 0;
    for (bool end = false; !end;) {
        struct fs_op *op = ask(paths, FS_READDIR, dir);
        op->offset = behind;
        op->length = PAGE;
        if (errand_do(paths->errand) != OK)
            return;
        const struct fs_result *result = errand_result(paths->errand);
        for (uint32_t i = 0; i < result->entry_count; i++) {
            const struct fs_entry *entry = &result->entries[i];
            behind = entry->cookie;
            if (behind <= 2 || !S_ISDIR(entry->attr.mode)) /* "." and ".." */
                continue;
            memcpy(name, entry->name.data, entry->name.len);
            name[entry->name.len] = 0;
            inode_paths_note(&paths->known, entry->attr.ino, path, name);
        }
        end = result->end || !result->entry_count;
    }
}

static const char *find(struct dir_paths *paths, uint64_t ino, unsigned depth)
{
    const struct inode_path *known = inode_paths_find(&paths->known, ino);
    if (known)
        return known->path;
    if (ino == FS_ROOT_INO)
        return inode_paths_note(&paths->known, ino, "", "");
    ask(paths, FS_LOOKUP, ino)->name = bytes_from("..");
    if (depth < DEEP_MOST && errand_do(paths->errand) == OK) {
        uint64_t above = errand_result(paths->errand)->attr.ino;
        const char *path = find(paths, above, depth + 1);
        if (path)
            note_names(paths, above, path);
    }
    return inode_paths_note(&paths->known, ino, NULL, ""); /* unless it was found */
}

enum err dir_paths_walk(struct dir_paths *paths, const char *path, uint64_t *ino)
{
    char name[FS_NAME_MAX + 1];
    const char *above = inode_paths_note(&paths->known, FS_ROOT_INO, "", "");
    *ino = FS_ROOT_INO;
    for (path += strspn(path, "/"); *path; path += strspn(path, "/")) {
        const size_t len = strcspn(path, "/");
        if (len > FS_NAME_MAX)
            return ERR_NAMETOOLONG;
        snprintf(name, sizeof name, "%.*s", (int)len, path);
        ask(paths, FS_LOOKUP, *ino)->name = bytes_from(name);
        enum err err = errand_do(paths->errand);
        const struct fs_attr *attr = &errand_result(paths->errand)->attr;
        if (err != OK || !S_ISDIR(attr->mode))
            return err != OK ? err : ERR_NOTDIR;
        *ino = attr->ino;
        above = inode_paths_note(&paths->known, *ino, above, name);
        path += len;
    }
    return OK;
}

/* A restricted client cannot list the directories above its grants. */
static void note_grants(struct dir_paths *paths)
{
    json_t *own = own_grants(errand_home(paths->errand), errand_volume(paths->errand));
    const json_t *grants = json_object_get(own, "grants");
    uint64_t ino;
    for (size_t i = 0; i < json_array_size(grants); i++)
        (void)dir_paths_walk(paths, answer_text(json_array_get(grants, i), "directory"), &ino);
    json_decref(own);
    paths->knows_grants = true;
}

const char *dir_path(struct dir_paths *paths, uint64_t ino)
{
    if (!paths->knows_grants)
        note_grants(paths);
    return find(paths, ino, 0);
}

char *path_below(const char *above, const char *name)
{
    char *path;
    if (asprintf(&path, "%s/%s", above ? above : "/?", name) < 0)
        path = NULL;
    return allocated(path);
}
