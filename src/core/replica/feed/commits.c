/* SPDX-License-Identifier: MIT
 *
 * commits.c: the events of a commit are the difference between the objects before and after it.
 * So single operations, transactions and reintegrated changes all take the same way.
 *
 * Invariants
 *   DF1  Applied in order, a commit's events turn the names before it into the names after it:
 *        first removals, from the deepest; then creations, from the shallowest; then the rest.
 *   DF2  A removal has the path from before the commit. All other events have the one after it.
 *   DF3  A commit that only moves one name is a RENAME. In any other, a move is a MOVE_OUT and
 *        a MOVE_IN, since no order of renames may exist, as in an exchange.
 *   DF4  Access times, link counts and the store's upkeep give no event.
 */
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/replica/feed/private.h"

static struct feed *feed_of(struct store_observer *observer)
{
    return OWNER(observer, struct feed, observer);
}

static bool same_bytes(struct bytes a, struct bytes b)
{
    return a.len == b.len && (!a.len || memcmp(a.data, b.data, a.len) == 0);
}

struct feed_change *commits_note(struct feed *feed, enum event_kind kind, struct feed_entry entry)
{
    feed->changes =
        grow(feed->changes, feed->change_count, &feed->change_room, sizeof *feed->changes);
    feed->changes[feed->change_count] =
        (struct feed_change){.kind = kind, .entry = entry, .index = feed->change_count};
    return &feed->changes[feed->change_count++];
}

/* --- differences --- */

/* Notes each entry of `bucket` that `other` lacks. */
static void note_entries(struct feed *feed, enum event_kind kind, const struct dir_bucket *bucket,
                         const struct dir_bucket *other)
{
    for (const struct dir_entry *one = bucket->entries; one < bucket->entries + bucket->count;
         one++) {
        bool kept = false;
        for (uint32_t i = 0; i < other->count; i++)
            kept |=
                other->entries[i].ino == one->ino && same_bytes(other->entries[i].name, one->name);
        if (!kept)
            commits_note(feed, kind, (struct feed_entry){bucket->key.ino, bucket->key.sub, *one});
    }
}

static void compare_buckets(struct feed *feed, const struct write *write)
{
    struct dir_bucket old = {.key = write->key}, new = old;
    struct object_version version;
    if (store_get(feed->options.store, write->key, STAMP_MAX, &version) != OK ||
        (version.present && bucket_decode(&feed->scratch, version.value, &old) != OK) ||
        (write->action == WRITE_PUT && bucket_decode(&feed->scratch, write->value, &new) != OK)) {
        feed->unreadable = true;
        return;
    }
    note_entries(feed, EVENT_REMOVE, &old, &new);
    note_entries(feed, EVENT_CREATE, &new, &old);
}

static bool data_differs(const struct inode *old, const struct inode *new)
{
    if (!new->data_version) /* it is not counted, but a write sets both times */
        return old->size != new->size || (old->mtime != new->mtime &&new->mtime == new->ctime);
    return old->size != new->size || old->data_version != new->data_version;
}

static void compare_inodes(struct feed *feed, const struct write *write)
{
    const struct feed_entry subject = {.entry.ino = write->key.ino};
    struct inode old, new;
    if (write->action != WRITE_PUT || !names_read_inode(&feed->names, write->key.ino, &old) ||
        inode_decode(&feed->scratch, write->key.ino, write->value, &new) != OK)
        return;
    const bool data = data_differs(&old, &new);
    const bool permissions = old.mode != new.mode || old.uid != new.uid || old.gid != new.gid ||
                             !same_bytes(old.acl_access, new.acl_access);
    feed->forgets_directories |= permissions && inode_is_dir(&new);
    if (feed->step.phase == PHASE_APPLIES && inode_is_dir(&new) && old.nlink &&
        old.parent != new.parent) { /* FS2 of steps.c */
        name_unref(feed_name_of_inode(&feed->names, &old));
        feed->forgets_directories = true;
    }
    if (!feed->author.changes || !old.nlink)
        return; /* DF4 */
    if (data && inode_is_file(&new))
        commits_note(feed, EVENT_MODIFY, subject);
    if (permissions || (old.mtime != new.mtime && !data) ||
        !same_bytes(old.acl_default, new.acl_default))
        commits_note(feed, EVENT_ATTRIB, subject);
}

/* --- order --- */

static int rank_of(const struct feed_change *change)
{
    return change->kind == EVENT_REMOVE ? 0 : change->kind == EVENT_CREATE ? 1 : 2;
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int by_inode(const void *left, const void *right)
{
    const struct feed_change *a = left, *b = right;
    if (a->entry.entry.ino != b->entry.entry.ino)
        return compare_numbers(a->entry.entry.ino, b->entry.entry.ino);
    if (rank_of(a) != rank_of(b))
        return rank_of(a) - rank_of(b);
    return a->kind != b->kind ? compare_numbers(a->kind, b->kind)
                              : compare_numbers(a->index, b->index);
}

/* DF1 */
static int by_effect(const void *left, const void *right)
{
    const struct feed_change *a = left, *b = right;
    if (rank_of(a) != rank_of(b))
        return rank_of(a) - rank_of(b);
    if (a->depth == b->depth)
        return by_inode(a, b);
    return a->kind == EVENT_REMOVE ? compare_numbers(b->depth, a->depth)
                                   : compare_numbers(a->depth, b->depth);
}

bool commits_mark_moves(struct feed *feed)
{
    bool directory = false;
    qsort(feed->changes, feed->change_count, sizeof *feed->changes, by_inode);
    for (uint32_t i = 1; i < feed->change_count; i++) {
        struct feed_change *removed = &feed->changes[i - 1], *added = &feed->changes[i];
        if (removed->kind != EVENT_REMOVE || added->kind != EVENT_CREATE ||
            removed->entry.entry.ino != added->entry.entry.ino)
            continue;
        removed->moved = added->moved = true;
        directory |= added->entry.entry.type == FS_DIR;
    }
    return directory;
}

void commits_name(struct feed *feed, struct feed_change *change)
{
    change->name = feed_name_of_entry(&feed->names, &change->entry);
    for (const struct feed_name *dir = change->name->dir; dir; dir = dir->dir)
        change->depth++;
}

static void name_changes(struct feed *feed, enum event_kind kind)
{
    for (uint32_t i = 0; i < feed->change_count; i++)
        if (feed->changes[i].kind == kind)
            commits_name(feed, &feed->changes[i]);
}

/* DF2 */
static void name_removals(struct feed *feed)
{
    const bool moves_directory = commits_mark_moves(feed);
    name_changes(feed, EVENT_REMOVE);
    if (moves_directory)
        names_directory_moves(&feed->names);
    feed->forgets_directories |= moves_directory && !MUTANT(feed_keeps_old_paths);
}

void commits_before(struct store_observer *observer, const struct write_set *writes)
{
    struct feed *feed = feed_of(observer);
    INVARIANT(feed->change_count == 0);
    arena_reset(&feed->scratch);
    steps_recognise(feed, writes);
    for (const struct write *write = writes->items; write < writes->items + writes->count; write++)
        if (write->key.kind == OBJECT_DIRENT)
            compare_buckets(feed, write);
        else if (write->key.kind == OBJECT_INODE)
            compare_inodes(feed, write);
        else if (write->key.kind == OBJECT_XATTR && feed->author.changes)
            commits_note(feed, EVENT_ATTRIB, (struct feed_entry){.entry.ino = write->key.ino});
    if (feed->step.phase != PHASE_NONE)
        steps_hold(feed);
    else if (feed->change_count)
        name_removals(feed);
    for (uint32_t i = 0; i < feed->change_count; i++)
        if (feed->changes[i].kind == EVENT_REMOVE)
            names_removing(&feed->names, &feed->changes[i].entry);
}

/* --- events --- */

static struct feed_event event_of(struct feed *feed, const struct feed_change *change)
{
    const struct dir_entry *entry = &change->entry.entry;
    struct inode inode;
    const bool ended = change->kind == EVENT_REMOVE && !change->moved &&
                       (!names_read_inode(&feed->names, entry->ino, &inode) || !inode.nlink);
    const enum event_kind half = change->kind == EVENT_REMOVE ? EVENT_MOVE_OUT : EVENT_MOVE_IN;
    return (struct feed_event){.kind = change->moved ? half : change->kind,
                               .is_dir = entry->type == FS_DIR,
                               .session = feed->author.session,
                               .unlinked = ended ? entry->ino : 0,
                               .at = name_ref(change->name)};
}

/* DF3. `count` changes of names come first. False: they are more than one move. */
static bool append_rename(struct feed *feed, uint32_t count)
{
    if (count != 2 && count != 3)
        return false;
    const struct feed_change *first = feed->changes, *to = &first[count - 1];
    const struct feed_change *from = first->moved ? first : first + 1;
    const struct feed_change *victim = count == 2 ? NULL : first->moved ? first + 1 : first;
    if (!to->moved || from->kind != EVENT_REMOVE || !from->moved ||
        (victim && (victim->kind != EVENT_REMOVE || victim->entry.dir != to->entry.dir ||
                    !same_bytes(victim->entry.entry.name, to->entry.entry.name))))
        return false;
    struct feed_event event = event_of(feed, to);
    if (victim) {
        const struct feed_event removal = event_of(feed, victim);
        event.unlinked = removal.unlinked;
        event.replaced = removal.at;
    }
    event.kind = EVENT_RENAME;
    event.from = name_ref(from->name);
    feed_append(feed, event);
    return true;
}

static void append_name_change(struct feed *feed, const struct feed_change *change)
{
    const struct dir_entry *entry = &change->entry.entry;
    struct inode inode;
    feed_append(feed, event_of(feed, change));
    if (change->kind != EVENT_CREATE || change->moved || entry->type != FS_REG ||
        !names_read_inode(&feed->names, entry->ino, &inode))
        return;
    if (inode.nlink == 1) /* a further link says nothing about its writer */
        feed_written(feed, entry->ino, EVENT_CREATE);
    if (feed->author.finishes)
        feed_append(feed, (struct feed_event){.kind = EVENT_CLOSE,
                                              .session = feed->author.session,
                                              .at = name_ref(change->name)});
}

static void append_inode_change(struct feed *feed, const struct feed_change *change)
{
    const uint64_t ino = change->entry.entry.ino, session = feed->author.session;
    if (change->kind == EVENT_ATTRIB || !feed_written(feed, ino, EVENT_MODIFY))
        feed_append_inode(feed, change->kind, ino, session);
    if (change->kind == EVENT_MODIFY && feed->author.finishes)
        feed_append_inode(feed, EVENT_CLOSE, ino, session);
}

static void append_changes(struct feed *feed)
{
    const struct feed_change *changes = feed->changes;
    uint32_t names = 0;
    name_changes(feed, EVENT_CREATE); /* DF2 */
    qsort(feed->changes, feed->change_count, sizeof *changes, by_effect);
    while (names < feed->change_count && changes[names].name)
        names++;
    for (uint32_t i = append_rename(feed, names) ? names : 0; i < names; i++)
        append_name_change(feed, &changes[i]);
    for (uint32_t i = names; i < feed->change_count; i++)
        if (i == names || changes[i].kind != changes[i - 1].kind ||
            changes[i].entry.entry.ino != changes[i - 1].entry.entry.ino)
            append_inode_change(feed, &changes[i]);
    for (uint32_t i = 0; i < names; i++)
        name_unref(changes[i].name);
}

static void forget_directories(struct feed *feed)
{
    if (feed->forgets_directories || feed->unreadable)
        names_forget_directories(&feed->names);
}

void commits_after(struct store_observer *observer)
{
    struct feed *feed = feed_of(observer);
    if (feed->step.phase == PHASE_NONE)
        forget_directories(feed);
    for (uint32_t i = 0; i < feed->change_count && feed->step.phase != PHASE_HIDDEN; i++)
        if (feed->changes[i].kind == EVENT_CREATE)
            names_added(&feed->names, &feed->changes[i].entry);
    if (feed->step.phase != PHASE_NONE) {
        steps_end(feed);
        forget_directories(feed);
    }
    if (feed->change_count)
        append_changes(feed);
    if (feed->unreadable)
        feed_gap(feed);
    feed->change_count = 0;
    feed->forgets_directories = feed->unreadable = false;
    feed->author = (struct feed_author){0};
}
