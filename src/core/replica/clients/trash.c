/* SPDX-License-Identifier: MIT
 *
 * trash.c: which names have been removed, as far back as versions are kept: a listing of
 * FS_TRASH_INO, which is no inode.
 *
 * Old versions of directories tell: a name that one has and the next has not was removed with that
 * one. What only has another name now, or another link, was not. Each request looks at some objects
 * and says where the next goes on, so clients do not wait for it.
 */
#include <string.h>

#include "core/fs/dir.h"
#include "core/replica/clients/private.h"
#include "core/wire/listings.h"

#define LOOKS 400u  /* objects in one request */
#define MOST  1024u /* names in one answer */
#define STEPS 1000u /* versions in one request: others wait for it */
#define DEEP  500u  /* of one name, the latest: a lock file may have thousands */

struct looking {
    struct clients *c;
    struct arena *arena;
    const struct fs_cred *cred;
    struct object_key keys[LOOKS];
    uint32_t key_count;
    struct fs_entry *entries;
    uint32_t count;
    uint32_t steps; /* versions that were looked at */
};

static bool note_key(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct looking *l = ctx;
    (void)version;
    if (key->kind != OBJECT_DIRENT)
        return false;
    l->keys[l->key_count++] = *key;
    return l->key_count < LOOKS;
}

/* The inode as it was at `at`; false: it was not there, or cannot be read. */
static bool inode_at(const struct looking *l, uint64_t ino, struct stamp at, struct inode *out)
{
    struct object_version version;
    const struct object_key key = {.kind = OBJECT_INODE, .ino = ino};
    return store_get(l->c->store, key, at, &version) == OK && version.present &&
           inode_decode(l->arena, ino, version.value, out) == OK;
}

static void add(struct looking *l, uint64_t dir, const struct dir_entry *entry, struct stamp before,
                struct stamp removed)
{
    struct inode inode, then;
    if (l->count == MOST || (inode_at(l, entry->ino, STAMP_MAX, &inode) && inode.nlink > 0))
        return;
    if (!inode_at(l, entry->ino, before, &inode))
        return;
    if (inode_at(l, entry->ino, removed, &then) && then.nlink >= inode.nlink)
        return; /* it was renamed */
    if (l->cred->uid != 0 && l->cred->uid != inode.uid)
        return;
    const struct trash_entry found = {
        .name = {arena_copy(l->arena, entry->name.data, entry->name.len), entry->name.len},
        .dir = dir,
        .removed_ns = stamp_wall_ns(removed),
        .attr = inode_attr(&inode)};
    l->entries[l->count] = trash_entry_encode(&found, l->count + 1);
    l->count++;
}

static bool has_name(const struct dir_bucket *bucket, struct bytes name)
{
    for (uint32_t i = 0; i < bucket->count; i++)
        if (bucket->entries[i].name.len == name.len &&
            memcmp(bucket->entries[i].name.data, name.data, name.len) == 0)
            return true;
    return false;
}

/* False: it cannot be read, or there is nothing from then. */
static bool bucket_at(const struct looking *l, const struct object_key *key, struct stamp at,
                      struct dir_bucket *out, struct stamp *stamp)
{
    struct object_version version;
    *out = (struct dir_bucket){.key = *key};
    if (store_get(l->c->store, *key, at, &version) != OK)
        return false;
    *stamp = version.stamp;
    return !version.present || bucket_decode(l->arena, version.value, out) == OK;
}

static void look_at(struct looking *l, const struct object_key *key)
{
    struct dir_bucket newer, older;
    struct stamp since;
    bool there = bucket_at(l, key, STAMP_MAX, &newer, &since);
    for (uint32_t deep = 0; there && since.time && l->count < MOST && deep < DEEP; deep++) {
        struct stamp removed = since, before = {.time = since.time - 1, .node = UINT32_MAX};
        there = store_readable(l->c->store, before) && bucket_at(l, key, before, &older, &since);
        for (uint32_t i = 0; there && i < older.count; i++)
            if (!has_name(&newer, older.entries[i].name))
                add(l, key->ino, &older.entries[i], before, removed);
        newer = older;
        l->steps++;
    }
}

bool trash_takes(struct call *call)
{
    struct clients *c = call->clients;
    struct request *request = &call->request;
    struct looking l = {.c = c, .arena = &request->ws.arena, .cred = &request->op.cred};
    if (request->op.ino != FS_TRASH_INO || request->op.code != FS_READDIR)
        return false;
    struct store_walk walk = {.from = {OBJECT_DIRENT, request->op.from_ino, request->op.from_sub},
                              .at = STAMP_MAX,
                              .most = LOOKS,
                              .gone = true};
    enum err err = store_walk(c->store, &walk, note_key, &l);
    l.entries = ARENA_ARRAY(l.arena, struct fs_entry, MOST);
    uint32_t looked = 0;
    while (!err && looked < l.key_count && l.steps < STEPS && l.count <= MOST - DEEP)
        look_at(&l, &l.keys[looked++]);
    bool all = looked == l.key_count;
    const struct object_key next = all ? walk.next : l.keys[looked];
    request->result = (struct fs_result){.entries = l.entries,
                                         .entry_count = l.count,
                                         .next_ino = next.ino,
                                         .next_sub = next.sub,
                                         .end = all && (!walk.more || next.kind != OBJECT_DIRENT)};
    request->seen = store_last_stamp(c->store);
    call_answer_now(call, err);
    return true;
}
