/* SPDX-License-Identifier: MIT
 *
 * apart_sets.c: files that belong together (AP10 of replica/reconcile/replay.h): a directory
 * `.git`, a bare repository, or one with the attribute user.pactfs.together, and all below it; a
 * database of SQLite with its journal. A change says which set it is about. When others have
 * changed anything in that, the primary wants all of it, as it is on the copy.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/client/offline/apart_private.h"
#include "core/fs/db_files.h"
#include "core/fs/dir.h"
#include "core/replica/reconcile/repository.h"
#include "core/replica/reconcile/trace.h"

#define DEPTH_MOST 2048u
#define PLACES     8192u /* directories whose set is remembered */

struct set {
    uint64_t ino, dir; /* 0: there is none */
    struct bytes name;
    bool file;
};

struct looking {
    const struct apart_agent *a;
    struct fs_volume volume;
    struct arena arena;
    struct known {
        uint64_t dir;
        struct set set;
    } known[PLACES];
    uint64_t way[2 * DEPTH_MOST + 1]; /* of set_above */
};

/* --- the copy, as it is sent --- */

static bool get(struct looking *l, struct object_key key, struct object_version *out)
{
    return store_get(l->a->options.store, key, l->a->round.pin.at, out) == OK && out->present;
}

static bool get_inode(struct looking *l, uint64_t ino, struct inode *out)
{
    struct object_version version;
    return get(l, key_inode(ino), &version) &&
           inode_decode(&l->arena, ino, version.value, out) == OK;
}

/* 0: there is no such name. */
static uint64_t find(struct looking *l, uint64_t dir, struct bytes name)
{
    struct object_version version;
    struct dir_bucket bucket = {.key = {OBJECT_DIRENT, dir, name_hash(&l->volume, name)}};
    if (!get(l, bucket.key, &version) || bucket_decode(&l->arena, version.value, &bucket) != OK)
        return 0;
    for (uint32_t i = 0; i < bucket.count; i++)
        if (bucket.entries[i].name.len == name.len &&
            !memcmp(bucket.entries[i].name.data, name.data, name.len))
            return bucket.entries[i].ino;
    return 0;
}

struct listing {
    struct looking *l;
    struct dir_entry *entries;
    uint32_t count, room;
};

static bool list_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct listing *list = ctx;
    struct dir_bucket bucket = {.key = *key};
    if (bucket_decode(&list->l->arena, version->value, &bucket) != OK)
        return true;
    for (uint32_t i = 0; i < bucket.count; i++) {
        list->entries = grow(list->entries, list->count, &list->room, sizeof *list->entries);
        list->entries[list->count++] = bucket.entries[i];
    }
    return true;
}

static void list_dir(struct listing *list, uint64_t dir)
{
    (void)store_scan(list->l->a->options.store, OBJECT_DIRENT, dir, 0, UINT64_MAX,
                     list->l->a->round.pin.at, list_one, list);
}

/* --- which set --- */

static bool is_marked(struct looking *l, uint64_t dir)
{
    struct object_version version;
    const struct bytes name = bytes_from("user.pactfs.together");
    return get(l, (struct object_key){OBJECT_XATTR, dir, name_hash(&l->volume, name)}, &version);
}

static bool is_repository(struct looking *l, uint64_t dir)
{
    for (uint32_t i = 0; i < REPOSITORY_NAMES; i++)
        if (!find(l, dir, repository_name(i)))
            return false;
    return true;
}

static struct bytes name_of_dir(struct looking *l, uint64_t parent, uint64_t dir)
{
    struct listing list = {.l = l};
    struct bytes name = {0};
    list_dir(&list, parent);
    for (uint32_t i = 0; i < list.count; i++)
        if (list.entries[i].ino == dir)
            name = list.entries[i].name;
    free(list.entries);
    return name;
}

static struct known *known_at(struct looking *l, uint64_t dir)
{
    return &l->known[checksum64(&dir, sizeof dir, 0) % PLACES];
}

static struct set as_set(struct looking *l, uint64_t dir, uint64_t parent)
{
    const struct bytes git = bytes_from(".git");
    if (find(l, parent, git) == dir)
        return (struct set){.ino = dir, .dir = parent, .name = git};
    if (is_marked(l, dir) || is_repository(l, dir))
        return (struct set){.ino = dir, .dir = parent, .name = name_of_dir(l, parent, dir)};
    return (struct set){0};
}

/* The uppermost directory above (or this one) that is a set. It climbs to a known directory, or
 * twice as far as one answer needs, so that the answers for the lower half can be kept. */
static struct set set_above(struct looking *l, uint64_t dir)
{
    struct inode inode;
    uint32_t count = 0;
    for (l->way[0] = dir; count < 2 * DEPTH_MOST && dir != FS_ROOT_INO; l->way[++count] = dir) {
        if (known_at(l, dir)->dir == dir || !get_inode(l, dir, &inode) || !inode_is_dir(&inode))
            break;
        dir = inode.parent;
    }
    const uint32_t certain = count < 2 * DEPTH_MOST ? count : DEPTH_MOST;
    struct set set = known_at(l, dir)->dir == dir ? known_at(l, dir)->set : (struct set){0};
    while (count--) {
        set = set.ino ? set : as_set(l, l->way[count], l->way[count + 1]);
        if (count < certain)
            *known_at(l, l->way[count]) = (struct known){l->way[count], set};
    }
    return set;
}

/* A file with a journal beside it, or such a journal. */
static struct set database(struct looking *l, uint64_t dir, struct bytes name)
{
    bool journal = db_file_of(name) != DB_MAIN;
    name = db_main_name(name);
    for (enum db_file i = DB_JOURNAL; i < DB_SHM && !journal; i++)
        journal = find(l, dir, db_name(&l->arena, name, i)) != 0;
    uint64_t ino = journal ? find(l, dir, name) : 0;
    return ino ? (struct set){.ino = ino, .dir = dir, .name = name, .file = true} : (struct set){0};
}

static struct set set_of(struct looking *l, uint64_t dir, struct bytes name)
{
    const struct set set = set_above(l, dir);
    return set.ino || !name.len ? set : database(l, dir, name);
}

static void put_set(struct apart_agent *a, struct apart_change *change, const struct set *set)
{
    change->set = set->ino;
    change->set_dir = set->dir;
    change->set_name =
        (struct bytes){arena_copy(&a->round.arena, set->name.data, set->name.len), set->name.len};
    change->set_file = set->file;
}

static struct set set_of_change(struct looking *l, const struct apart_change *change)
{
    const struct fs_op *op = &change->op;
    struct set set = {0};
    bool by_second = op->code == FS_WRITE || op->code == FS_SETATTR || op->code == FS_SETXATTR ||
                     op->code == FS_REMOVEXATTR || op->code == FS_LINK;
    const struct bytes git = bytes_from(".git");
    if (op->code == FS_TMPFILE || change->nameless)
        return set;
    if (op->code == FS_RMDIR && op->name.len == git.len && !memcmp(op->name.data, git.data, 4))
        return (struct set){.ino = change->subject, .dir = op->ino, .name = git};
    if (!by_second)
        set = set_of(l, op->ino, op->name);
    if (!set.ino && (by_second || op->code == FS_RENAME))
        set = set_of(l, op->ino2, op->name2);
    return set;
}

static struct looking *look(const struct apart_agent *a)
{
    struct looking *l = zalloc(sizeof *l);
    l->a = a;
    l->volume.salt = store_identity(a->options.store)->salt;
    arena_init(&l->arena);
    return l;
}

static void look_no_more(struct looking *l)
{
    arena_free(&l->arena);
    free(l);
}

/* A replica is not told which of several names a program has used, and takes that which was given
 * last. So that a conflict copy has one place on all schemes, this does the same. */
static void name_as_replicas_do(struct apart_agent *a, struct looking *l, struct fs_op *op)
{
    struct object_version version;
    struct inode inode;
    struct trace place;
    if (!get_inode(l, op->ino, &inode) || inode.nlink < 2 ||
        store_get(a->options.store, trace_key(op->ino, TRACE_PLACE), STAMP_MAX, &version) != OK ||
        !version.present || trace_decode(version.value, &place) != OK)
        return;
    place.name.data = arena_copy(&a->round.arena, place.name.data, place.name.len);
    if (find(l, place.dir, place.name) != op->ino)
        return;
    op->ino2 = place.dir;
    op->name2 = place.name;
}

void sets_find(struct apart_agent *a)
{
    struct looking *l = look(a);
    for (uint32_t i = 0; i < a->round.count; i++) {
        struct entry *entry = &a->round.entries[i];
        struct set set = entry->dropped ? (struct set){0} : set_of_change(l, &entry->change);
        if (set.ino)
            put_set(a, &entry->change, &set);
        else if (!entry->dropped && entry->change.op.code == FS_WRITE &&
                 entry->source == entry->change.op.ino)
            name_as_replicas_do(a, l, &entry->change.op);
    }
    look_no_more(l);
}

/* --- all of it --- */

struct whole {
    struct looking *l;
    struct entry like;  /* for which it was asked */
    struct arena *kept; /* of the entries */
    struct entry *entries;
    uint32_t count, room;
};

/* A file comes with its contents, all else as it is made. */
static void add_one(struct whole *w, uint64_t dir, struct bytes name, uint64_t ino)
{
    struct arena *arena = w->kept;
    struct inode inode;
    if (!get_inode(w->l, ino, &inode))
        return;
    bool file = inode_is_file(&inode);
    if (file && follower_lacks(w->l->a->options.follower, ino))
        return; /* it was not changed here */
    struct entry entry = w->like;
    struct fs_op *op = &entry.change.op;
    struct bytes kept = {arena_copy(arena, name.data, name.len), name.len};
    entry.source = file ? ino : 0;
    entry.dropped = false;
    entry.follows = entry.change.aside = true;
    entry.change.subject = 0;
    entry.change.after = (struct apart_rights){inode.mode, inode.uid, inode.gid};
    *op = (struct fs_op){.cred = w->like.change.op.cred, .now = inode.mtime};
    if (file) {
        op->code = FS_WRITE;
        op->ino = ino;
        op->ino2 = dir;
        op->name2 = kept;
        op->length = UINT64_MAX;
    } else {
        op->code = inode_is_dir(&inode)               ? FS_MKDIR
                   : (inode.mode & FS_TYPE) == FS_LNK ? FS_SYMLINK
                                                      : FS_MKNOD;
        op->ino = dir;
        op->name = kept;
        op->new_ino = ino;
        op->mode = inode.mode;
        op->rdev = inode.rdev;
        op->value = (struct bytes){arena_copy(arena, inode.target.data, inode.target.len),
                                   inode.target.len};
    }
    w->entries = grow(w->entries, w->count, &w->room, sizeof *w->entries);
    w->entries[w->count++] = entry;
}

static void add_below(struct whole *w, uint64_t dir, uint32_t depth)
{
    struct listing list = {.l = w->l};
    list_dir(&list, dir);
    for (uint32_t i = 0; i < list.count; i++) {
        const struct dir_entry *entry = &list.entries[i];
        add_one(w, dir, entry->name, entry->ino);
        if (entry->type == FS_DIR && depth < DEPTH_MOST)
            add_below(w, entry->ino, depth + 1);
    }
    free(list.entries);
}

static void add_database(struct whole *w, const struct apart_change *set)
{
    /* After a save by a rename the hoard has the database under another number. */
    bool saved = set->op.code == FS_WRITE && set->op.ino == set->set && w->like.source;
    add_one(w, set->set_dir, set->set_name, saved ? w->like.source : set->set);
    /* Also "-shm": a program that has it mapped would get SIGBUS without it. */
    for (enum db_file i = DB_JOURNAL; i < DB_FILES; i++) {
        struct bytes name = db_name(&w->l->arena, set->set_name, i);
        uint64_t ino = find(w->l, set->set_dir, name);
        if (ino)
            add_one(w, set->set_dir, name, ino);
    }
}

/* In the place of all that the round has of the set. */
static void insert(struct apart_round *round, uint32_t at, const struct whole *w)
{
    uint64_t set = w->like.change.set;
    for (uint32_t i = at; i < round->count; i++)
        round->entries[i].dropped |= i == at || round->entries[i].change.set == set;
    uint32_t rest = round->count - at;
    for (uint32_t i = 0; i < w->count; i++) {
        round->entries =
            grow(round->entries, round->count, &round->entry_room, sizeof *round->entries);
        round->numbers =
            grow(round->numbers, round->count, &round->number_room, sizeof *round->numbers);
        round->count++;
    }
    memmove(round->entries + at + w->count, round->entries + at, rest * sizeof *round->entries);
    memmove(round->numbers + at + w->count, round->numbers + at, rest * sizeof *round->numbers);
    for (uint32_t i = 0; i < w->count; i++) {
        round->entries[at + i] = w->entries[i];
        round->numbers[at + i] = round->numbers[at + w->count];
    }
}

void sets_bring(struct apart_agent *a, uint32_t at)
{
    struct whole w = {.l = look(a), .kept = &a->round.arena, .like = a->round.entries[at]};
    struct apart_change *change = &w.like.change;
    if (!change->set) /* the primary has found that it is a database */
        put_set(a, change, &(struct set){change->op.ino, change->op.ino2, change->op.name2, true});
    if (change->set_file)
        add_database(&w, change);
    else
        add_below(&w, change->set, 0);
    if (w.count) {
        w.entries[w.count - 1].follows = false;
        w.entries[w.count - 1].change.last = true;
    }
    insert(&a->round, at, &w);
    free(w.entries);
    look_no_more(w.l);
}
