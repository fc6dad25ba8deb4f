/* SPDX-License-Identifier: MIT
 *
 * copies.c: finds the conflict copies of `conflict = keep-both`. They are ordinary files
 * (core/client/transaction/publish.c), so only their names tell them, and the whole tree is read.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/conflicts/conflicts.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/fs/dir.h"
#include "core/replica/reconcile/replay.h"

#define PAGE 1024u

struct walk {
    struct conflicts *conflicts;
    uint64_t *dirs; /* yet to be read */
    uint32_t count, room;
};

/* Of "notes.txt.alpha-2026-12-21T09.35.46Z", or with "-N" behind: the dot before the machine. */
static const char *find_author(const char *name, size_t *length)
{
    size_t time = conflict_time_in(name);
    const char *dot = memrchr(name, '.', time);
    if (!dot || dot == name)
        return NULL;
    const char *rest = name + time + CONFLICT_TIME_LENGTH;
    *length = (size_t)(name + time - dot) - 1;
    return *length && !rest[strspn(rest, "-0123456789")] ? dot : NULL;
}

static void note_file(struct conflicts *c, uint64_t dir, const struct fs_entry *entry)
{
    char *name = allocated(strndup((const char *)entry->name.data, entry->name.len));
    size_t length;
    const char *dot = find_author(name, &length);
    if (!dot) {
        free(name);
        return;
    }
    c->all = grow(c->all, c->count, &c->room, sizeof *c->all);
    c->all[c->count++] = (struct conflict){.dir = dir,
                                           .ino = entry->attr.ino,
                                           .fate = APART_BESIDE,
                                           .ns = (uint64_t)entry->attr.mtime,
                                           .name = name,
                                           .author = allocated(strndup(dot + 1, length))};
}

static void note_dir(struct walk *walk, uint64_t dir)
{
    walk->dirs = grow(walk->dirs, walk->count, &walk->room, sizeof *walk->dirs);
    walk->dirs[walk->count++] = dir;
}

static enum err read_dir(struct walk *walk, uint64_t dir)
{
    struct errand *errand = walk->conflicts->errand;
    uint64_t cookie = DIR_COOKIE_UP;
    for (bool end = false; !end;) {
        struct fs_op *op = &errand_request(errand)->op;
        op->code = FS_READDIR;
        op->flags = FS_READDIR_PLUS;
        op->ino = dir;
        op->offset = cookie;
        op->length = PAGE;
        enum err err = errand_do(errand);
        if (err != OK) /* it may be gone by now, or closed to this user */
            return dir != FS_ROOT_INO && (err == ERR_STALE || err == ERR_NOENT || err == ERR_ACCES)
                       ? OK
                       : err;
        const struct fs_result *result = errand_result(errand);
        for (uint32_t i = 0; i < result->entry_count; i++) {
            const struct fs_entry *entry = &result->entries[i];
            if (S_ISDIR(entry->attr.mode))
                note_dir(walk, entry->attr.ino);
            else if (S_ISREG(entry->attr.mode))
                note_file(walk->conflicts, dir, entry);
            cookie = entry->cookie;
        }
        end = result->end || !result->entry_count;
    }
    return OK;
}

enum err conflicts_find_copies(struct conflicts *c)
{
    struct walk walk = {.conflicts = c};
    enum err err = read_dir(&walk, FS_ROOT_INO);
    while (err == OK && walk.count)
        err = read_dir(&walk, walk.dirs[--walk.count]);
    free(walk.dirs);
    return err;
}
