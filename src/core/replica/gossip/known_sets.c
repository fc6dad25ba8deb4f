/* SPDX-License-Identifier: MIT
 *
 * known_sets.c: see known_sets.h.
 */
#include "core/replica/gossip/known_sets.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/dir.h"
#include "core/replica/reconcile/repository.h"
#include "core/replica/reconcile/trace.h"

#define ENTRIES 8192u

struct known_set {
    struct set_question question; /* dir 0: the entry is free */
    struct set_above set;
};

static struct known_set *entry_for(const struct known_sets *known, struct set_question question)
{
    return &known->entries[checksum64(&question.dir, sizeof question.dir, question.removes) %
                           ENTRIES];
}

bool known_sets_get(const struct known_sets *known, struct set_question question,
                    struct set_above *out)
{
    const struct known_set *entry = known->entries ? entry_for(known, question) : NULL;
    if (!entry || entry->question.dir != question.dir ||
        entry->question.removes != question.removes)
        return false;
    *out = entry->set;
    return true;
}

void known_sets_put(struct known_sets *known, struct set_question question, struct set_above set)
{
    if (!known->entries)
        known->entries = zarray(ENTRIES, sizeof *known->entries);
    *entry_for(known, question) = (struct known_set){question, set};
    known->rests_on_traces |= set.ino && set.reason == SET_BY_TRACE;
}

void known_sets_clear(struct known_sets *known)
{
    free(known->entries);
    *known = (struct known_sets){0};
}

/* --- KSC1 --- */

struct noting {
    struct known_sets *known;
    struct workspace *ws;
    const struct fs_volume *volume;
};

/* As it was before the commit. False: it is new, or the workspace has not read it. */
static bool inode_before(const struct noting *n, uint64_t ino, struct inode *out)
{
    struct object_version version;
    return ws_supplied(n->ws, key_inode(ino), &version) &&
           inode_decode(&n->ws->arena, ino, version.value, out) == OK;
}

static void forget_directory(struct known_sets *known, struct set_question question)
{
    struct known_set *entry = entry_for(known, question);
    if (entry->question.dir == question.dir)
        *entry = (struct known_set){0};
}

/* Does a directory take others to another place, or out of the tree? */
static bool moves_subtree(const struct noting *n, const struct ws_found *object)
{
    struct inode now, before;
    if (!object->version.present)
        return inode_before(n, object->key.ino, &before) && inode_is_dir(&before) && before.entries;
    if (inode_decode(&n->ws->arena, object->key.ino, object->version.value, &now) != OK)
        return true;
    return inode_is_dir(&now) && now.entries &&
           (!inode_before(n, now.ino, &before) || before.parent != now.parent || !now.nlink);
}

static bool names_a_set(const struct noting *n, uint64_t hash)
{
    for (uint32_t i = 0; i < REPOSITORY_NAMES; i++)
        if (hash == name_hash(n->volume, repository_name(i)))
            return true;
    return hash == name_hash(n->volume, bytes_from(SET_GIT_NAME));
}

/* Files have such traces too, and a set gets a new one with each change. */
static bool changes_traced_sets(const struct noting *n, const struct ws_found *trace)
{
    struct object_version before;
    struct inode inode;
    if (!trace->version.present)
        return n->known->rests_on_traces;
    return !ws_supplied(n->ws, trace->key, &before) &&
           (!inode_before(n, trace_inode(&trace->key), &inode) || inode_is_dir(&inode));
}

/* False: any entry may be wrong. */
static bool note_object(void *ctx, const struct ws_found *object)
{
    const struct noting *n = ctx;
    const struct object_key key = object->key;
    if (trace_is_key(&key) && key.sub == TRACE_CONTENTS)
        return !changes_traced_sets(n, object);
    switch (key.kind) {
    case OBJECT_INODE:
        forget_directory(n->known, (struct set_question){key.ino, false});
        forget_directory(n->known, (struct set_question){key.ino, true});
        return !moves_subtree(n, object);
    case OBJECT_DIRENT:
        return !names_a_set(n, key.sub);
    case OBJECT_XATTR:
        return key.sub != name_hash(n->volume, bytes_from(SET_MARK_NAME));
    default:
        return true;
    }
}

void known_sets_note(struct known_sets *known, struct workspace *ws, const struct fs_volume *volume)
{
    if (known->entries &&
        !ws_each_object(ws, true, note_object, &(struct noting){known, ws, volume}))
        known_sets_clear(known);
}
