/* SPDX-License-Identifier: MIT
 *
 * names.c: see names.h. It reads only the newest state: holding an older one would make the cleaner
 * sweep the whole store afterwards.
 *
 * Invariants
 *   FN1  A known name never changes. A path is the one that the inode had when it was asked for.
 *   FN2  Until a commit removes a wanted name, the store still has it. That commit fills the
 *        placeholder; an entry that was added after the placeholder never does.
 *   FN3  A file's placeholder gets its directories when it is filled. So it is filled, or lost,
 *        before a directory moves.
 *   FN4  A hint is used only after the store has confirmed it.
 *   FN5  One step of a search reads at most SEARCH_STEP buckets, and notes hints for all of them.
 */
#include "core/replica/feed/names.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/store/replicate.h"

#define SEARCH_STEP     2048u
#define DIRECTORIES_MAX 16384u
#define LINK_SHIFT      56u /* above the inode number: which of its hints it is */

struct directory {
    uint64_t ino;
    struct feed_name *name;
};
static const struct hash_shape directory_shape = {sizeof(uint64_t), sizeof(struct directory)};

struct spot {
    uint64_t dir, cookie;
};

/* The placeholder of an inode. */
struct wanted {
    uint64_t ino;
    struct feed_name *name;
    uint32_t missing; /* names */
    uint32_t passed_count;
    struct spot passed[2 * FEED_LINKS_MAX]; /* entries that it has, or that were added later */
};
static const struct hash_shape wanted_shape = {sizeof(uint64_t), sizeof(struct wanted)};

/* --- names --- */

static struct feed_name *name_new(uint64_t ino, enum name_state state)
{
    struct feed_name *name = zalloc(sizeof *name);
    *name = (struct feed_name){.references = 1, .state = state, .ino = ino};
    return name;
}

static struct bytes copy_of(struct bytes bytes)
{
    uint8_t *at = bytes.len ? zalloc(bytes.len) : NULL;
    return at ? bytes_copy(&at, bytes) : (struct bytes){NULL, 0};
}

struct feed_name *name_ref(struct feed_name *name)
{
    INVARIANT(name->references > 0);
    name->references++;
    return name;
}

void name_unref(struct feed_name *name)
{
    while (name && --name->references == 0) {
        struct feed_name *dir = name->dir;
        INVARIANT(name->state != NAME_WANTED && !name->later);
        name_unref(name->link);
        if (name->inode)
            free((void *)(uintptr_t)name->inode->acl_access.data);
        free(name->inode);
        free((void *)(uintptr_t)name->name.data);
        free(name);
        name = dir;
    }
}

enum name_state name_path_state(const struct feed_name *name)
{
    enum name_state state = name->state;
    for (const struct feed_name *link = name; link; link = link->link)
        for (const struct feed_name *dir = link->dir; dir; dir = dir->dir)
            state = dir->state > state ? dir->state : state;
    return state;
}

/* --- reading --- */

bool names_read_inode(struct feed_names *names, uint64_t ino, struct inode *out)
{
    struct object_version version;
    return store_get(names->store, key_inode(ino), STAMP_MAX, &version) == OK && version.present &&
           inode_decode(names->scratch, ino, version.value, out) == OK;
}

static uint64_t hint_key(uint64_t ino, uint32_t link)
{
    INVARIANT(link < FEED_LINKS_MAX);
    return ino | (uint64_t)link << LINK_SHIFT;
}

/* FN4. A hint that is wrong makes room for another. */
static bool follow_hint(struct feed_names *names, uint64_t ino, uint32_t link,
                        struct feed_entry *out)
{
    struct name_hint *hint = name_hints_find(&names->hints, hint_key(ino, link));
    struct object_version version;
    if (!hint || !hint->dir)
        return false;
    struct dir_bucket bucket = {.key = {OBJECT_DIRENT, hint->dir, hint->bucket}};
    if (store_get(names->store, bucket.key, STAMP_MAX, &version) != OK || !version.present ||
        bucket_decode(names->scratch, version.value, &bucket) != OK)
        bucket.count = 0;
    for (uint32_t i = 0; i < bucket.count; i++)
        if (bucket.entries[i].ino == ino) {
            *out = (struct feed_entry){hint->dir, hint->bucket, bucket.entries[i]};
            return true;
        }
    hint->dir = 0;
    return false;
}

static struct name_hint *hint_for(struct feed_names *names, const struct feed_entry *entry,
                                  uint32_t *vacant)
{
    *vacant = FEED_LINKS_MAX;
    for (uint32_t link = 0; link < FEED_LINKS_MAX; link++) {
        struct name_hint *hint = name_hints_find(&names->hints, hint_key(entry->entry.ino, link));
        if (hint && hint->dir == entry->dir && hint->bucket == entry->bucket)
            return hint;
        if ((!hint || !hint->dir) && *vacant == FEED_LINKS_MAX)
            *vacant = link;
        if (!hint)
            break;
    }
    return NULL;
}

static void add_hint(struct feed_names *names, const struct feed_entry *entry, bool evicts)
{
    uint32_t link;
    if (!entry->entry.ino || hint_for(names, entry, &link) || link == FEED_LINKS_MAX)
        return;
    struct name_hint *hint =
        name_hints_take(&names->hints, hint_key(entry->entry.ino, link), evicts);
    if (!hint)
        return;
    hint->dir = entry->dir;
    hint->bucket = entry->bucket;
}

void names_hint(struct feed_names *names, const struct feed_entry *entry)
{
    add_hint(names, entry, true);
}

/* --- placeholders --- */

static struct feed_name *directory_of(struct feed_names *names, uint64_t ino, uint32_t depth);

/* Ends the wait of an inode's placeholders. Those that have no name by now get this state. */
static void settle(struct feed_names *names, struct wanted *wanted, enum name_state otherwise)
{
    const uint64_t ino = wanted->ino;
    for (struct feed_name *name = wanted->name, *later; name; name = later) {
        INVARIANT(name->state == NAME_WANTED);
        later = name->later;
        name->later = NULL;
        name->state = name->name.len && otherwise != NAME_LOST ? NAME_KNOWN : otherwise;
        name_unref(name);
    }
    hash_remove(&names->wanted, wanted_shape, &ino);
    if (names->search.ino == ino)
        names->search.ino = 0;
}

static struct spot spot_of(const struct feed_entry *entry)
{
    return (struct spot){entry->dir, entry->bucket | entry->entry.slot};
}

/* Notes that the entry cannot fill the placeholder from now on. False: that was so before. */
static bool pass(struct wanted *wanted, const struct feed_entry *entry)
{
    const struct spot spot = spot_of(entry);
    for (uint32_t i = 0; i < wanted->passed_count; i++)
        if (wanted->passed[i].dir == spot.dir && wanted->passed[i].cookie == spot.cookie)
            return false;
    INVARIANT(wanted->passed_count < sizeof wanted->passed / sizeof *wanted->passed);
    wanted->passed[wanted->passed_count++] = spot;
    return true;
}

/* The entry exists in the store. */
static void fill(struct feed_names *names, const struct feed_entry *entry)
{
    const uint64_t ino = entry->entry.ino;
    struct wanted *wanted = hash_find(&names->wanted, wanted_shape, &ino);
    if (!wanted || !pass(wanted, entry))
        return;
    struct feed_name *name = wanted->name;
    if (name->inode) {
        for (; name; name = name->later)
            name->name = copy_of(entry->entry.name);
    } else if (!name->name.len) {
        name->dir = directory_of(names, entry->dir, 0);
        name->name = copy_of(entry->entry.name);
    } else {
        struct feed_name *link = feed_name_of_entry(names, entry);
        link->link = name->link;
        name->link = link;
    }
    wanted = hash_find(&names->wanted, wanted_shape, &ino); /* its directories may be wanted too */
    INVARIANT(wanted && wanted->missing > 0);
    if (--wanted->missing == 0)
        settle(names, wanted, NAME_NONE);
}

static bool is_wanted(const struct feed_names *names, uint64_t ino)
{
    return hash_find(&names->wanted, wanted_shape, &ino) != NULL;
}

/* Makes `name` a placeholder, and fills it from the hints if they suffice. */
static void want(struct feed_names *names, struct feed_name *name, uint32_t links)
{
    struct wanted *wanted = hash_add(&names->wanted, wanted_shape, &name->ino, NULL);
    struct feed_entry entry;
    INVARIANT(links > 0 && (!wanted->name || name->inode));
    name->state = NAME_WANTED;
    name->later = wanted->name;
    wanted->name = name_ref(name);
    wanted->missing = links < FEED_LINKS_MAX ? links : FEED_LINKS_MAX;
    for (uint32_t link = 0; link < FEED_LINKS_MAX && is_wanted(names, name->ino); link++)
        if (follow_hint(names, name->ino, link, &entry))
            fill(names, &entry);
}

/* --- paths --- */

static struct inode *permissions_of(const struct inode *inode)
{
    struct inode *copy = zalloc(sizeof *copy);
    *copy = (struct inode){.ino = inode->ino,
                           .mode = inode->mode,
                           .uid = inode->uid,
                           .gid = inode->gid,
                           .nlink = inode->nlink,
                           .acl_access = copy_of(inode->acl_access)};
    return copy;
}

/* Takes over the reference. */
static void remember_directory(struct feed_names *names, struct feed_name *name)
{
    if (names->directories.count >= DIRECTORIES_MAX)
        names_forget_directories(names);
    struct directory *known = hash_add(&names->directories, directory_shape, &name->ino, NULL);
    name_unref(known->name);
    known->name = name;
}

static struct feed_name *directory_of(struct feed_names *names, uint64_t ino, uint32_t depth)
{
    const struct directory *known = hash_find(&names->directories, directory_shape, &ino);
    struct inode inode;
    if (known)
        return name_ref(known->name);
    if (depth >= FEED_DEPTH_MAX || !names_read_inode(names, ino, &inode) || !inode_is_dir(&inode))
        return name_new(ino, NAME_LOST);
    struct feed_name *name = name_new(ino, NAME_KNOWN);
    name->inode = permissions_of(&inode);
    if (ino != FS_ROOT_INO) {
        name->dir = directory_of(names, inode.parent, depth + 1);
        want(names, name, 1);
    }
    remember_directory(names, name_ref(name));
    return name;
}

void names_keep_directory(struct feed_names *names, const struct feed_entry *entry)
{
    struct inode inode;
    if (!names_read_inode(names, entry->entry.ino, &inode))
        return;
    struct feed_name *name = feed_name_of_entry(names, entry);
    name->inode = permissions_of(&inode);
    remember_directory(names, name);
}

struct feed_name *feed_name_of_entry(struct feed_names *names, const struct feed_entry *entry)
{
    struct feed_name *name = name_new(entry->entry.ino, NAME_KNOWN);
    INVARIANT(entry->entry.name.len > 0);
    name->dir = directory_of(names, entry->dir, 0);
    name->name = copy_of(entry->entry.name);
    return name;
}

struct feed_name *feed_name_of_inode(struct feed_names *names, const struct inode *inode)
{
    INVARIANT(inode->nlink > 0);
    if (inode_is_dir(inode))
        return directory_of(names, inode->ino, 0);
    const struct wanted *wanted = hash_find(&names->wanted, wanted_shape, &inode->ino);
    if (wanted)
        return name_ref(wanted->name);
    struct feed_name *name = name_new(inode->ino, NAME_WANTED);
    want(names, name, inode->nlink);
    return name;
}

/* --- commits --- */

/* A later event must not share the placeholder, because its file has other names. */
static void stop_sharing(struct feed_names *names, uint64_t ino)
{
    if (is_wanted(names, ino))
        feed_names_search(names);
    struct wanted *wanted = hash_find(&names->wanted, wanted_shape, &ino);
    if (wanted)
        settle(names, wanted, NAME_LOST);
}

void names_removing(struct feed_names *names, const struct feed_entry *entry)
{
    uint32_t vacant;
    fill(names, entry); /* FN2 */
    stop_sharing(names, entry->entry.ino);
    struct name_hint *hint = hint_for(names, entry, &vacant);
    if (hint)
        hint->dir = 0;
}

void names_added(struct feed_names *names, const struct feed_entry *entry)
{
    struct wanted *wanted = hash_find(&names->wanted, wanted_shape, &entry->entry.ino);
    if (wanted) {
        pass(wanted, entry); /* FN2 */
        stop_sharing(names, entry->entry.ino);
    }
    add_hint(names, entry, true);
}

void names_directory_moves(struct feed_names *names)
{
    feed_names_search(names);
    for (uint32_t i = names->wanted.count; i-- > 0;) {
        struct wanted *wanted = (struct wanted *)names->wanted.entries + i;
        if (!wanted->name->inode)
            settle(names, wanted, NAME_LOST); /* FN3 */
    }
}

void names_forget_directories(struct feed_names *names)
{
    for (uint32_t i = 0; i < names->directories.count; i++)
        name_unref(((struct directory *)names->directories.entries)[i].name);
    hash_free(&names->directories);
    names->forgotten++;
}

/* --- FN5: the search --- */

struct step {
    struct feed_names *names;
    struct feed_entry *found; /* filled after the walk, which may not call the store */
    uint32_t count;
    bool ended;
};

static bool read_bucket(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct step *step = ctx;
    struct feed_names *names = step->names;
    struct dir_bucket bucket = {.key = *key};
    step->ended =
        key->kind != OBJECT_DIRENT || (names->search.dir && key->ino != names->search.dir);
    if (step->ended || bucket_decode(names->scratch, version->value, &bucket) != OK)
        return !step->ended;
    for (uint32_t i = 0; i < bucket.count; i++) {
        const struct feed_entry entry = {key->ino, key->sub, bucket.entries[i]};
        add_hint(names, &entry, false);
        if (is_wanted(names, entry.entry.ino))
            step->found[step->count++] = entry;
    }
    return true;
}

static void begin_search(struct feed_names *names)
{
    const struct feed_name *name = ((const struct wanted *)names->wanted.entries)->name;
    names->search.ino = name->ino;
    names->search.dir = name->inode ? name->dir->ino : 0;
    names->search.next = (struct object_key){OBJECT_DIRENT, names->search.dir, 0};
}

bool feed_names_search(struct feed_names *names)
{
    if (!names->wanted.count)
        return false;
    if (!names->search.ino)
        begin_search(names);
    struct step step = {.names = names};
    step.found = arena_alloc(names->scratch, sizeof *step.found * SEARCH_STEP * DIR_SLOTS);
    struct store_walk walk = {
        .from = names->search.next, .at = STAMP_MAX, .most = SEARCH_STEP, .brief = true};
    const enum err err = store_walk(names->store, &walk, read_bucket, &step);
    names->search.next = walk.next;
    for (uint32_t i = 0; i < step.count; i++) {
        fill(names, &step.found[i]);
        add_hint(names, &step.found[i], true);
    }
    struct wanted *subject = hash_find(&names->wanted, wanted_shape, &names->search.ino);
    if (subject && (err != OK || step.ended || !walk.more))
        settle(names, subject, err != OK || subject->name->inode ? NAME_LOST : NAME_NONE);
    return names->wanted.count > 0;
}

void feed_names_free(struct feed_names *names)
{
    while (names->wanted.count)
        settle(names, names->wanted.entries, NAME_LOST);
    hash_free(&names->wanted);
    names_forget_directories(names);
    name_hints_free(&names->hints);
}
