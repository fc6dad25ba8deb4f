/* SPDX-License-Identifier: MIT
 *
 * steps.c: a transaction that takes several commits has the events of one. It may write its new
 * inodes ahead (clients/spill.c), and it takes effect in steps (fs/prepare.c). The states between
 * these commits have no valid tree, so their differences are held until the last one.
 *
 * Invariants
 *   FS1  The held changes are the transaction's net differences so far: a removal cancels the
 *        creation of the same entry. They become events with its last step, or never.
 *   FS2  Until then, a directory that it removes or moves keeps its old path in the feed. So its
 *        removals, and the commits of others in between, have the paths from before it.
 *   FS3  If a commit was missed, too much is held, or FS2 may have failed, the transaction's events
 *        are one rescan.
 */
#include <stdlib.h>

#include "core/replica/feed/private.h"
#include "core/txn/staged.h"

struct held_key {
    uint64_t dir, ino;
    uint64_t name; /* a hash of it, and of the kind */
};

struct held {
    struct held_key key;
    struct feed_change change; /* owns its entry's name */
};
static const struct hash_shape held_shape = {sizeof(struct held_key), sizeof(struct held)};

struct stepping {
    uint64_t txn;
    struct hash_table changes;
    struct feed_author author;
    uint32_t applied;   /* steps */
    uint64_t forgotten; /* of feed_names, at the first of them */
    bool removes, forgets_directories, needs_rescan;
};
static const struct hash_shape stepping_shape = {sizeof(uint64_t), sizeof(struct stepping)};

/* --- which commit is a step --- */

static bool has_taken_effect(const struct staged *head)
{
    return head->state == PARTICIPANT_COMMITTED && head->applied == head->groups;
}

static const struct write *find_head(const struct write_set *writes, uint64_t *txn)
{
    for (const struct write *write = writes->items; write < writes->items + writes->count; write++)
        if (staged_is(&write->key, txn) && write->key.sub == STAGED_HEAD)
            return write;
    return NULL;
}

static bool read_head(struct feed *feed, uint64_t txn, struct staged *head)
{
    struct object_version version;
    return store_get(feed->options.store, staged_key(txn, STAGED_HEAD), STAMP_MAX, &version) ==
               OK &&
           version.present && staged_decode(version.value, head) == OK;
}

/* `old`: NULL if the transaction has no head yet. `write`: NULL if the commit writes ahead. */
static enum feed_phase phase_of(const struct staged *old, const struct write *write)
{
    struct staged new;
    if (old && has_taken_effect(old))
        return PHASE_NONE;
    if (!write)
        return PHASE_HIDDEN;
    if (write->action != WRITE_PUT || staged_decode(write->value, &new) != OK)
        return old && old->state != PARTICIPANT_WORKING ? PHASE_LAST : PHASE_ABORTED;
    if (has_taken_effect(&new))
        return PHASE_LAST;
    return new.applied ? PHASE_APPLIES : PHASE_HIDDEN;
}

static struct stepping *stepping_of(const struct feed *feed)
{
    struct stepping *s = hash_find(&feed->steppings, stepping_shape, &feed->step.txn);
    INVARIANT(feed->step.phase != PHASE_NONE && s != NULL);
    return s;
}

static bool is_visible(enum feed_phase phase)
{
    return phase == PHASE_APPLIES || phase == PHASE_LAST;
}

void steps_recognise(struct feed *feed, const struct write_set *writes)
{
    uint64_t txn = feed->author.writes_ahead;
    const struct write *write = txn ? NULL : find_head(writes, &txn);
    struct staged old;
    bool is_new;
    if (!write && !feed->author.writes_ahead)
        return;
    const bool has_head = read_head(feed, txn, &old);
    feed->step = (struct feed_step){txn, phase_of(has_head ? &old : NULL, write)};
    if (feed->step.phase == PHASE_NONE)
        return;
    struct stepping *s = hash_add(&feed->steppings, stepping_shape, &txn, &is_new);
    s->needs_rescan |= is_new && has_head && (old.made || old.applied); /* FS3 */
    if (!s->author.changes) /* only the first call knows whether it finishes its files */
        s->author = feed->author;
    feed->author = s->author;
    feed->author.changes = is_visible(feed->step.phase);
    if (feed->author.changes && s->applied++ == 0)
        s->forgotten = feed->names.forgotten;
}

/* --- holding --- */

static struct held_key key_of(const struct feed_change *change, enum event_kind kind)
{
    const struct dir_entry *entry = &change->entry.entry;
    const uint64_t name = entry->name.len ? checksum64(entry->name.data, entry->name.len, 0) : 0;
    return (struct held_key){change->entry.dir, entry->ino, name + (uint64_t)kind};
}

static void free_change(const struct feed_change *change)
{
    name_unref(change->name);
    free((void *)(uintptr_t)change->entry.entry.name.data);
}

static void drop_changes(struct feed *feed, struct stepping *s)
{
    for (uint32_t i = 0; i < s->changes.count; i++)
        free_change(&((struct held *)s->changes.entries)[i].change);
    INVARIANT(feed->held_count >= s->changes.count);
    feed->held_count -= s->changes.count;
    hash_free(&s->changes);
}

/* FS1 */
static bool cancel_creation(struct feed *feed, struct stepping *s, const struct feed_change *change)
{
    const struct held_key key = key_of(change, EVENT_CREATE);
    const struct held *held = hash_find(&s->changes, held_shape, &key);
    if (!held)
        return false;
    free_change(&held->change);
    hash_remove(&s->changes, held_shape, &key);
    feed->held_count--;
    return true;
}

static void hold(struct feed *feed, struct stepping *s, struct feed_change change)
{
    const struct held_key key = key_of(&change, change.kind);
    struct bytes *name = &change.entry.entry.name;
    bool is_new;
    struct held *held = hash_add(&s->changes, held_shape, &key, &is_new);
    if (!is_new)
        return;
    if (change.kind == EVENT_REMOVE) {
        commits_name(feed, &change);
        s->removes = true;
    }
    uint8_t *at = name->len ? zalloc(name->len) : NULL;
    *name = at ? bytes_copy(&at, *name) : (struct bytes){NULL, 0};
    change.step = s->applied;
    held->change = change;
    feed->held_count++;
}

void steps_hold(struct feed *feed)
{
    struct stepping *s = stepping_of(feed);
    for (uint32_t i = 0; i < feed->change_count; i++) {
        const struct feed_change *change = &feed->changes[i];
        const bool removes = change->kind == EVENT_REMOVE;
        if (removes && (cancel_creation(feed, s, change) || !is_visible(feed->step.phase)))
            continue;
        if (removes && change->entry.entry.type == FS_DIR)
            names_keep_directory(&feed->names, &change->entry); /* FS2 */
        if (!s->needs_rescan)
            hold(feed, s, *change);
    }
    s->forgets_directories |= feed->forgets_directories;
    s->needs_rescan |= feed->unreadable || feed->held_count > feed->options.events; /* FS3 */
    feed->forgets_directories = feed->unreadable = false;
    if (s->needs_rescan)
        drop_changes(feed, s);
}

/* --- the last step --- */

static void take_changes(struct feed *feed, struct stepping *s)
{
    for (uint32_t i = 0; i < s->changes.count; i++) {
        struct feed_change *held = &((struct held *)s->changes.entries)[i].change;
        struct feed_change *change = commits_note(feed, held->kind, held->entry);
        struct bytes *name = &change->entry.entry.name;
        name->data = name->len ? arena_copy(&feed->scratch, name->data, name->len) : NULL;
        change->name = held->name ? name_ref(held->name) : NULL;
        change->depth = held->depth;
        change->step = held->step;
        if (change->kind == EVENT_CREATE && (!change->step || change->entry.entry.type == FS_DIR))
            names_hint(&feed->names, &change->entry);
    }
}

/* FS2 does not hold for a directory whose new name came a step before its old one went. */
static bool had_two_names(const struct feed *feed)
{
    for (uint32_t i = 1; i < feed->change_count; i++) {
        const struct feed_change *added = &feed->changes[i];
        if (added->moved && added->kind == EVENT_CREATE && added->entry.entry.type == FS_DIR &&
            added->step > 0 && added->step < added[-1].step)
            return true;
    }
    return false;
}

/* An inode that was written ahead may have changed since, but it is new to every watcher. */
static void drop_changes_of_new_inodes(struct feed *feed)
{
    uint64_t created = 0;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < feed->change_count; i++) {
        const struct feed_change change = feed->changes[i];
        const uint64_t ino = change.entry.entry.ino;
        struct inode inode;
        if (change.kind == EVENT_CREATE && !change.moved)
            created = ino;
        if (change.kind == EVENT_CREATE || change.kind == EVENT_REMOVE || ino != created ||
            !names_read_inode(&feed->names, ino, &inode) ||
            (!inode_is_dir(&inode) && inode.nlink > 1))
            feed->changes[kept++] = change;
    }
    feed->change_count = kept;
}

static void release(struct feed *feed, struct stepping *s)
{
    take_changes(feed, s);
    const bool moves_directory = feed->change_count && commits_mark_moves(feed);
    if (moves_directory)
        names_directory_moves(&feed->names);
    feed->author.changes = true;
    feed->forgets_directories = s->forgets_directories || moves_directory;
    feed->unreadable = s->needs_rescan || had_two_names(feed) ||
                       (s->removes && s->forgotten != feed->names.forgotten); /* FS3 */
    drop_changes_of_new_inodes(feed);
    for (; feed->unreadable && feed->change_count; feed->change_count--)
        name_unref(feed->changes[feed->change_count - 1].name);
}

void steps_end(struct feed *feed)
{
    struct stepping *s = stepping_of(feed);
    const struct feed_step step = feed->step;
    feed->change_count = 0;
    feed->step = (struct feed_step){0};
    if (step.phase == PHASE_LAST)
        release(feed, s);
    if (step.phase == PHASE_LAST || step.phase == PHASE_ABORTED) {
        drop_changes(feed, s);
        hash_remove(&feed->steppings, stepping_shape, &step.txn);
    }
}

void steps_free(struct feed *feed)
{
    for (uint32_t i = 0; i < feed->steppings.count; i++)
        drop_changes(feed, (struct stepping *)feed->steppings.entries + i);
    INVARIANT(feed->held_count == 0);
    hash_free(&feed->steppings);
}
