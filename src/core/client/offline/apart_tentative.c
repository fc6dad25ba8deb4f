/* SPDX-License-Identifier: MIT
 *
 * apart_tentative.c: what only this machine has, for people who ask: of one file, and of all. Both
 * are read from the log (apart_log.c) when they are wanted, so that no change pays for them.
 */
#include <bsd/sys/tree.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/text.h"
#include "core/client/offline/apart_private.h"
#include "core/fs/dir.h"

#define STATE_NAME  "system.pactfs.state"
#define LISTED_MOST 50000u /* changes that are folded for a list: memory */
#define DEPTH_MOST  2048u

/* --- of one file --- */

static bool note_touched(struct log_walk *walk, uint64_t number, const struct apart_change *change)
{
    struct apart_touched *touched = walk->ctx;
    const struct fs_op *op = &change->op;
    const uint64_t inos[] = {op->ino, is_of_inode(op) ? 0 : op->ino2, change->subject,
                             change->replaced};
    (void)number;
    for (size_t i = 0; i < sizeof inos / sizeof *inos; i++)
        if (inos[i])
            ino_set_add(&touched->inos, inos[i]);
    arena_reset(walk->arena);
    return true;
}

void tentative_forget(struct apart_agent *a)
{
    ino_set_free(&a->touched.inos);
    a->touched.upto = 0;
}

/* A change that is under way may have its number, and not be in the log yet. */
static enum err read_on(struct apart_agent *a, struct arena *arena)
{
    struct apart_touched *touched = &a->touched;
    uint64_t from = touched->upto > a->kept.done ? touched->upto : a->kept.done;
    struct log_walk walk = {from + 1, log_last(a), arena, note_touched, touched};
    enum err err = log_each(a, &walk);
    if (err == OK && !a->in_copy)
        touched->upto = log_last(a);
    return err;
}

bool tentative_tells(struct apart_agent *a, struct request *request)
{
    const struct fs_op *op = &request->op;
    struct arena arena;
    bool tentative;
    if (op->code != FS_GETXATTR || op->txn || op->name.len != strlen(STATE_NAME) ||
        memcmp(op->name.data, STATE_NAME, op->name.len) != 0)
        return false;
    request->err = OK;
    if (a->state == APART_TOGETHER) {
        tentative = remote_owes_inode(a->options.remote, op->ino);
    } else {
        arena_init(&arena);
        request->err = read_on(a, &arena);
        arena_free(&arena);
        tentative = ino_set_has(&a->touched.inos, copy_number(a, op->ino));
    }
    request->result =
        (struct fs_result){.value = bytes_from(tentative ? "tentative" : "committed")};
    return true;
}

/* --- where directories are, on the copy --- */

struct folder {
    RB_ENTRY(folder) link;
    uint64_t ino, parent; /* parent 0: not known */
    struct bytes name;
    bool listed; /* the directories in it are known */
};

RB_HEAD(folders, folder);

static int folder_order(const struct folder *a, const struct folder *b)
{
    return a->ino < b->ino ? -1 : a->ino > b->ino;
}

RB_GENERATE_INTERNAL(folders, folder, link, folder_order, __attribute__((unused)) static)

struct listing {
    struct store *store;
    struct arena arena, scratch;
    struct folders folders;
    struct entry *entries;
    uint32_t count, room;
    struct text path, to;
};

static struct folder *folder_of(struct listing *l, uint64_t ino)
{
    struct folder key = {.ino = ino}, *folder = RB_FIND(folders, &l->folders, &key);
    if (folder)
        return folder;
    folder = ARENA_NEW(&l->arena, struct folder);
    *folder = key;
    RB_INSERT(folders, &l->folders, folder);
    return folder;
}

static bool note_folders(void *ctx, const struct object_key *key,
                         const struct object_version *version)
{
    struct listing *l = ctx;
    struct dir_bucket bucket = {.key = *key};
    arena_reset(&l->scratch);
    if (bucket_decode(&l->scratch, version->value, &bucket) != OK)
        return true;
    for (uint32_t i = 0; i < bucket.count; i++) {
        const struct dir_entry *entry = &bucket.entries[i];
        if (entry->type != FS_DIR)
            continue;
        struct folder *folder = folder_of(l, entry->ino);
        folder->parent = key->ino;
        folder->name = (struct bytes){arena_copy(&l->arena, entry->name.data, entry->name.len),
                                      entry->name.len};
    }
    return true;
}

/* Each directory above is listed once. NULL: it was removed. */
static const struct folder *find_folder(struct listing *l, uint64_t ino)
{
    struct folder *folder = folder_of(l, ino);
    struct object_version version;
    struct inode inode;
    if (folder->parent)
        return folder;
    arena_reset(&l->scratch);
    if (store_get(l->store, key_inode(ino), STAMP_MAX, &version) != OK || !version.present ||
        inode_decode(&l->scratch, ino, version.value, &inode) != OK)
        return NULL;
    struct folder *above = folder_of(l, inode.parent);
    if (!above->listed)
        (void)store_scan(l->store, OBJECT_DIRENT, above->ino, 0, UINT64_MAX, STAMP_MAX,
                         note_folders, l);
    above->listed = true;
    return folder->parent ? folder : NULL;
}

/* Of `name` in `dir`, from the volume's root. NULL: nobody can say. */
static const char *path_of(struct listing *l, uint64_t dir, struct bytes name, struct text *out)
{
    const struct folder *way[DEPTH_MOST];
    uint32_t depth = 0;
    if (!dir || !name.len)
        return NULL;
    for (; dir != FS_ROOT_INO; dir = way[depth++]->parent)
        if (depth == DEPTH_MOST || !(way[depth] = find_folder(l, dir)))
            return NULL;
    text_clear(out);
    while (depth--)
        text_add(out, "/%.*s", (int)way[depth]->name.len, (const char *)way[depth]->name.data);
    text_add(out, "/%.*s", (int)name.len, (const char *)name.data);
    return text_string(out);
}

/* --- of all --- */

static bool take_entry(struct log_walk *walk, uint64_t number, const struct apart_change *change)
{
    struct listing *l = walk->ctx;
    (void)number;
    l->entries = grow(l->entries, l->count, &l->room, sizeof *l->entries);
    l->entries[l->count++] = (struct entry){.change = *change};
    return true;
}

static enum apart_deed deed_of(enum fs_code code)
{
    switch (code) {
    case FS_WRITE:
        return APART_WRITTEN;
    case FS_UNLINK:
    case FS_RMDIR:
        return APART_REMOVED;
    case FS_RENAME:
        return APART_MOVED;
    case FS_SETATTR:
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
        return APART_MARKED;
    default:
        return APART_MADE;
    }
}

/* False: people need not hear of it: it has no name, or is a part of what they hear of. */
static bool describe(struct listing *l, const struct entry *entry, struct apart_tentative *out)
{
    const struct apart_change *change = &entry->change;
    const struct fs_op *op = &change->op;
    bool second = is_of_inode(op) || op->code == FS_LINK;
    if (entry->dropped || change->part || change->nameless || op->code == FS_TMPFILE)
        return false;
    *out = (struct apart_tentative){
        .deed = deed_of(op->code),
        .ino = change->subject ? change->subject : op->ino,
        .path = path_of(l, second ? op->ino2 : op->ino, second ? op->name2 : op->name, &l->path)};
    if (op->code == FS_RENAME)
        out->to = path_of(l, op->ino2, op->name2, &l->to);
    if (out->deed == APART_MARKED && op->ino == FS_ROOT_INO)
        out->path = "/";
    return true;
}

enum err apart_each_tentative(const struct apart_agent *a, struct apart_listing *listing)
{
    struct listing l = {.store = a->options.store};
    uint64_t last = a->kept.alone ? log_last(a) : a->kept.done, most = a->kept.done + LISTED_MOST;
    struct log_walk walk = {a->kept.done + 1, last < most ? last : most, &l.arena, take_entry, &l};
    struct apart_tentative one;
    bool wanted = true;
    arena_init(&l.arena);
    arena_init(&l.scratch);
    enum err err = log_each(a, &walk);
    if (err == OK)
        fold(l.entries, l.count, &l.arena);
    for (uint32_t i = 0; err == OK && wanted && i < l.count; i++)
        if (describe(&l, &l.entries[i], &one))
            wanted = listing->each(listing->ctx, &one);
    listing->more = !wanted || last > most;
    text_free(&l.path);
    text_free(&l.to);
    free(l.entries);
    arena_free(&l.scratch);
    arena_free(&l.arena);
    return err;
}
