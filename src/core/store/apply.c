/* SPDX-License-Identifier: MIT
 *
 * apply.c: what an entry of the log does to the index.
 *
 * Law
 *   A1  Applying commits and what the cleaner moved does not depend on the order: of two entries
 *       for the same small object, or the same page, the one with the greater stamp holds; with
 *       equal stamps (a copy moved by the cleaner) the later place. So commit, replay after a crash
 *       and rebuilding the index from the log are the same function.
 *   A2  `oldest` of an object is at or before the first segment that has bytes of it.
 *   A3  A deletion or hole is remembered while older bytes of the object may be in the log (A2);
 *       otherwise rebuilding the index would bring them back.
 *   A4  Each segment's live is the sum of the weights of what the index refers to in it, each
 *       counted once although several versions of a block may share pages.
 *   A5  An adopted entry does depend on it: no version of its object from before it in the log
 *       stays, whatever their stamps. Nothing of them is moved behind it (they are dead), so that a
 *       rebuild, which reads the log in order, comes to the same, as long as it meets the adopted
 *       record. Therefore a segment with adopted entries that replaced something is a guard: it is
 *       cleaned only when no segment before it is left (cleaner.c, G6).
 *   A6  A deletion with a greater stamp than a commit that follows it is of a past that the replica
 *       has given up: a snapshot does not name what is not there, so nothing adopted replaced it.
 *       Before the commit an adopted record replaces it by nothing (abolish.c).
 *   A7  At every stamp from `kept_from` on, each object of the tree has the version that it had
 *       then: whoever gives up a version that was replaced at a stamp moves kept_from there.
 *       Only the end of an adoption moves it back (replicate.h, T5).
 *   A8  While the index is made anew, the list of snapshots is known beforehand (recall.c). Then
 *       each of them has, of every object, the greatest version up to its stamp that was met so
 *       far, in whatever order that is. The cleaner keeps what this needs (move.c, V4).
 */
#include <string.h>

#include "core/store/heat.h"
#include "core/store/store_private.h"
#include "core/store/versions.h"

#define HOLE_WEIGHT 1u /* of a page's hole that the cleaner had to keep, or that is elsewhere */

static uint32_t page_weight(const struct page *page)
{
    if (page->state == PAGE_DATA)
        return page->len;
    bool counts = page->state == PAGE_ELSEWHERE || (page->state == PAGE_HOLE && page->counted);
    return counts ? HOLE_WEIGHT : 0;
}

static uint32_t small_weight(const struct version *version)
{
    return version->present || version->counted ? version->weight : 0;
}

static void account(struct store *store, struct place place, int64_t delta)
{
    if (delta && !store->index_damage.found) /* a failed lookup may have been taken for absence */
        segments_live(&store->segments, place.segment, delta);
}

bool page_same(const struct page *a, const struct page *b)
{
    return a->state == b->state && stamp_compare(a->stamp, b->stamp) == 0 &&
           a->place.segment == b->place.segment && a->place.offset == b->place.offset;
}

uint64_t version_alone(const struct version *version, const struct version *next)
{
    uint64_t bytes = version->block ? 0 : small_weight(version);
    for (uint32_t i = 0; version->block && i < BLOCK_PAGES; i++)
        if (!page_same(&version->pages[i], &next->pages[i]))
            bytes += page_weight(&version->pages[i]);
    return bytes;
}

/* --- letting versions go --- */

static void forget_block(struct store *store, const struct version *version,
                         const struct version *next, const struct version *before)
{
    for (uint32_t i = 0; i < BLOCK_PAGES; i++) {
        const struct page *page = &version->pages[i];
        if (next && page_same(page, &next->pages[i]))
            continue;
        if (before && page_same(page, &before->pages[i]))
            continue;
        account(store, page->place, -(int64_t)page_weight(page));
    }
}

void apply_forget(struct store *store, const struct object_key *key, struct stamp stamp)
{
    struct version version, next, before;
    if (lookup(store, key, stamp, &version) || stamp_compare(version.stamp, stamp) != 0)
        return;
    bool has_next = lookup_newer(store, key, stamp, &next) == OK;
    if (!version.block) {
        account(store, version.place, -(int64_t)small_weight(&version));
    } else {
        bool has_before = lookup_older(store, key, stamp, &before) == OK;
        forget_block(store, &version, has_next ? &next : NULL, has_before ? &before : NULL);
    }
    if (has_next && store->old_versions > 0)
        store->old_versions--;
    overlay_drop(store->active, key, stamp);
}

/* An entry may be old when it is applied: after a pause, or from another replica. While the index
 * is made anew, only what a snapshot reads is known to be whole (A8): of other versions the log may
 * have an inode here, and the blocks that it had then where nobody looks for them any more. */
static bool stays(const struct store *store, const struct entry *entry, struct stamp stamp,
                  struct stamp next)
{
    uint8_t kind = entry->key.kind;
    if (store->remade)
        return entry->follows || snapshots_need(store, kind, stamp, next);
    return entry->follows || store_keeps(store, kind, stamp, next) || store_may_number(store, kind);
}

static void supersede(struct store *store, const struct entry *entry, const struct version *old,
                      const struct version *next)
{
    const struct object_key *key = &entry->key;
    if (stays(store, entry, old->stamp, next->stamp)) {
        store->old_versions++;
        store->snapshots.bytes += version_alone(old, next);
        return;
    }
    store_expire(store, key->kind, next->stamp);
    struct version before;
    bool has_before =
        store->old_versions > 0 && lookup_older(store, key, old->stamp, &before) == OK;
    if (old->block)
        forget_block(store, old, next, has_before ? &before : NULL);
    else
        account(store, old->place, -(int64_t)small_weight(old));
    overlay_drop(store->active, key, old->stamp);
}

/* --- replacing --- */

/* What is read at times before the entry's version is another now, or nothing. */
static void lose_replaced(struct store *store, const struct entry *entry,
                          const struct version *newest)
{
    bool gone = entry->action == WRITE_DELETE && version_present(newest);
    if (gone || stamp_compare(entry->stamp, store->last_stamp) > 0)
        store_lose(store, entry->key.kind, store->last_stamp);
    else if (stamp_compare(entry->stamp, newest->stamp) != 0)
        store_lose(store, entry->key.kind, entry->stamp);
}

/* No version of the object stays (A5). */
static enum err replace(struct store *store, const struct entry *entry)
{
    struct version version, before;
    bool some = false;
    enum err err = lookup(store, &entry->key, STAMP_MAX, &version);
    if (!err && MUTANT(adopt_keeps_newer) && entry->replaces &&
        stamp_compare(version.stamp, entry->stamp) > 0)
        return OK;
    if (!err)
        lose_replaced(store, entry, &version);
    while (!err) {
        bool more = store->old_versions > 0 &&
                    lookup_older(store, &entry->key, version.stamp, &before) == OK;
        if (more && stamp_compare(version.stamp, store->last_stamp) <= 0)
            store_lose(store, entry->key.kind, version.stamp);
        if (version.block)
            forget_block(store, &version, NULL, more ? &before : NULL);
        else
            account(store, version.place, -(int64_t)small_weight(&version));
        store->old_versions -= more;
        overlay_drop(store->active, &entry->key, version.stamp);
        some = true;
        err = lookup_older(store, &entry->key, version.stamp, &version);
    }
    if (some && !MUTANT(adopt_guards_nothing)) {
        struct segment *segment = segments_find(&store->segments, entry->frame.segment);
        segment->guard = segment->dirty = true;
    }
    return err == ERR_NOENT ? OK : err;
}

/* --- an old version that the index does not have: A8 --- */

static bool is_recalled(struct store *store, const struct entry *entry)
{
    struct version next;
    return store->snapshots.recalled &&
           lookup_newer(store, &entry->key, entry->stamp, &next) == OK &&
           snapshots_need(store, entry->key.kind, entry->stamp, next.stamp);
}

static void add_old(struct store *store, const struct entry *entry, const struct version *version)
{
    index_put(store, &entry->key, version, false, false);
    store->old_versions++;
}

/* The snapshots that read the version before the entry's may all read the entry's now. */
static void forget_before(struct store *store, const struct entry *entry)
{
    struct version before;
    if (lookup_older(store, &entry->key, entry->stamp, &before) == OK &&
        !snapshots_need(store, entry->key.kind, before.stamp, entry->stamp))
        apply_forget(store, &entry->key, before.stamp);
}

/* --- applying --- */

static uint32_t min_u32(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static bool place_later(struct place a, struct place b)
{
    return place_lsn(a) > place_lsn(b);
}

/* Adopted versions come oldest first, so nothing is newer than one that follows. A search from the
 * top would pass all the replaced versions again for each of them. */
static enum err lookup_newest(struct store *store, const struct entry *entry, struct version *out)
{
    bool in_order = entry->follows && !store->remade && !store->skips_damage;
    return lookup(store, &entry->key, in_order ? entry->stamp : STAMP_MAX, out);
}

static struct version version_of(const struct entry *entry)
{
    return (struct version){.stamp = entry->stamp,
                            .present = entry->action == WRITE_PUT,
                            .counted = entry->action != WRITE_PUT && entry->moved,
                            .weight = entry->weight,
                            .place = entry->frame,
                            .oldest = entry->frame.segment,
                            .value = entry->value};
}

/* The same version at a later place: moved by the cleaner (A1). */
static void move_small(struct store *store, const struct entry *entry, struct version *version,
                       bool newest)
{
    if (!place_later(entry->frame, version->place))
        return;
    MARK(apply_moved);
    account(store, version->place, -(int64_t)small_weight(version));
    if (!version->present && version->counted) /* move.c, V5 */
        segments_gain_nothing(&store->segments, version->place.segment, version->weight);
    version->place = entry->frame;
    version->weight = entry->weight;
    version->counted = !version->present && entry->moved;
    account(store, version->place, small_weight(version));
    index_put(store, &entry->key, version, newest, false);
}

/* An entry older than the newest version. */
static enum err apply_old_small(struct store *store, const struct entry *entry,
                                struct version *newest)
{
    struct version version;
    if (entry->frame.segment < newest->oldest) {
        newest->oldest = entry->frame.segment; /* A2 */
        index_put(store, &entry->key, newest, true, false);
    }
    enum err err = lookup(store, &entry->key, entry->stamp, &version);
    if (err && err != ERR_NOENT)
        return err;
    if (!err && stamp_compare(version.stamp, entry->stamp) == 0) {
        move_small(store, entry, &version, false);
    } else if (is_recalled(store, entry)) {
        version = version_of(entry);
        version.oldest = newest->oldest;
        account(store, version.place, small_weight(&version));
        add_old(store, entry, &version);
        forget_before(store, entry);
    }
    return OK;
}

static enum err apply_small(struct store *store, const struct entry *entry)
{
    struct version old, next = version_of(entry);
    enum err err = lookup_newest(store, entry, &old);
    if (err && err != ERR_NOENT)
        return err;
    int order = err ? 1 : stamp_compare(entry->stamp, old.stamp);
    if (order < 0)
        return apply_old_small(store, entry, &old);
    if (order == 0) {
        move_small(store, entry, &old, true);
        return OK;
    }
    if (!err) {
        next.oldest = min_u32(old.oldest, next.oldest);
        supersede(store, entry, &old, &next);
    }
    account(store, next.place, small_weight(&next));
    index_put(store, &entry->key, &next, true, true);
    return OK;
}

/* What the entry says of page i of the block. */
static struct page entry_page(const struct entry *entry, uint32_t i)
{
    struct page page = {
        .state = PAGE_HOLE, .counted = entry->moved, .place = entry->frame, .stamp = entry->stamp};
    if (entry->action == WRITE_ELSEWHERE)
        page.state = PAGE_ELSEWHERE;
    if (entry->action != WRITE_PAGES)
        return page;
    uint32_t n = i - entry->first_page, rest = entry->length - n * PAGE_BYTES;
    page.state = PAGE_DATA;
    page.counted = false;
    page.len = (uint16_t)min_u32(rest, PAGE_BYTES);
    page.sum = entry->sums[n];
    page.place = (struct place){entry->payload.segment, entry->payload.offset + n * PAGE_BYTES};
    return page;
}

static bool page_wins(const struct page *a, const struct page *b)
{
    int order = b->state == PAGE_ABSENT ? 1 : stamp_compare(a->stamp, b->stamp);
    return order > 0 || (order == 0 && place_later(a->place, b->place));
}

static void entry_range(const struct entry *entry, uint32_t *first, uint32_t *end)
{
    bool whole = entry->action == WRITE_DELETE;
    *first = whole ? 0 : entry->first_page;
    *end = whole ? BLOCK_PAGES : entry->first_page + entry_pages(entry);
    INVARIANT(*first < *end && *end <= BLOCK_PAGES);
}

/* The common case: the entry makes the block's newest version. */
static void apply_new_block(struct store *store, const struct entry *entry,
                            const struct version *old)
{
    struct version next = *old;
    uint32_t first, end;
    entry_range(entry, &first, &end);
    heat_note(store, entry, &old->pages[first], end - first);
    next.stamp = entry->stamp;
    if (MUTANT(apply_loses_page) && end - first > 1)
        end--;
    next.oldest = old->oldest ? min_u32(old->oldest, entry->frame.segment) : entry->frame.segment;
    for (uint32_t i = first; i < end; i++) {
        next.pages[i] = entry_page(entry, i);
        account(store, next.pages[i].place, page_weight(&next.pages[i]));
    }
    if (old->oldest)
        supersede(store, entry, old, &next);
    index_put(store, &entry->key, &next, true, true);
}

/* Has the version less of the entry than it should (A1)? */
static bool lacks(const struct entry *entry, const struct version *version)
{
    uint32_t first, end;
    bool some = false;
    entry_range(entry, &first, &end);
    for (uint32_t i = first; i < end && !some; i++) {
        struct page page = entry_page(entry, i);
        some = page_wins(&page, &version->pages[i]);
    }
    return some;
}

/* From the newest version to the newest that lacks something of the entry: between them all was
 * written again. NOENT: none does. Bisects the time between, as there may be many. */
static enum err skip_later(struct store *store, const struct entry *entry, struct version *version)
{
    struct version other;
    uint64_t low = entry->stamp.time;
    while (!lacks(entry, version)) {
        enum err err = lookup_older(store, &entry->key, version->stamp, &other);
        if (err || stamp_compare(other.stamp, entry->stamp) < 0)
            return err ? err : ERR_NOENT;
        *version = other;
        if (lacks(entry, version))
            return OK;
        uint64_t middle = low + (version->stamp.time - low) / 2;
        err = lookup(store, &entry->key, (struct stamp){middle, UINT32_MAX}, &other);
        if (err && err != ERR_NOENT)
            return err;
        if (err || stamp_compare(other.stamp, entry->stamp) < 0 || lacks(entry, &other))
            low = middle;
        else
            *version = other;
    }
    return OK;
}

/* A8: the version at the entry's stamp is the one before, until the entry is applied to it. False:
 * it is there, or nobody reads it. */
static bool recall_block(struct store *store, const struct entry *entry, uint32_t oldest)
{
    struct version version;
    enum err err = lookup(store, &entry->key, entry->stamp, &version);
    if (err == ERR_NOENT)
        version = (struct version){.block = true};
    else if (err || stamp_compare(version.stamp, entry->stamp) == 0)
        return false;
    if (!is_recalled(store, entry))
        return false;
    version.stamp = entry->stamp;
    version.oldest = oldest;
    add_old(store, entry, &version);
    return true;
}

/* The page gives way to another, of a later time or only at a later place. */
static void let_go(struct store *store, const struct page *page, const struct page *other)
{
    account(store, page->place, -(int64_t)page_weight(page));
    if (page->state == PAGE_HOLE && page->counted && stamp_compare(page->stamp, other->stamp) == 0)
        segments_gain_nothing(&store->segments, page->place.segment, HOLE_WEIGHT);
}

/* An entry not newer than the newest version: changes the versions that include its stamp (A1),
 * counting shared pages once (A4). */
static enum err apply_old_block(struct store *store, const struct entry *entry,
                                struct version *version)
{
    struct page was[BLOCK_PAGES] = {0};
    bool added[BLOCK_PAGES] = {false}, newest = true;
    uint32_t first, end;
    struct stamp last = version->stamp;
    if (entry->frame.segment < version->oldest) { /* A2 */
        version->oldest = entry->frame.segment;
        index_put(store, &entry->key, version, true, false);
    }
    bool recalled = recall_block(store, entry, version->oldest);
    enum err err = skip_later(store, entry, version);
    if (err)
        return err == ERR_NOENT ? OK : err;
    newest = stamp_compare(version->stamp, last) == 0;
    entry_range(entry, &first, &end);
    while (!err && stamp_compare(version->stamp, entry->stamp) >= 0) {
        bool changed = newest && entry->frame.segment < version->oldest;
        version->oldest = min_u32(version->oldest, entry->frame.segment);
        for (uint32_t i = first; i < end; i++) {
            struct page page = entry_page(entry, i), *slot = &version->pages[i];
            if (!page_wins(&page, slot))
                continue;
            if (slot->state != PAGE_ABSENT && !(added[i] && page_same(slot, &was[i])))
                let_go(store, slot, &page);
            if (!added[i])
                account(store, page.place, page_weight(&page));
            added[i] = changed = true;
            was[i] = *slot;
            *slot = page;
        }
        if (changed)
            index_put(store, &entry->key, version, newest, false);
        newest = false;
        err = lookup_older(store, &entry->key, version->stamp, version);
    }
    /* What an older version, which keeps it, shares with the last that was changed, stays. */
    for (uint32_t i = first; i < end && !err; i++)
        if (added[i] && page_same(&version->pages[i], &was[i]))
            account(store, was[i].place, page_weight(&was[i]));
    if (recalled)
        forget_before(store, entry);
    return err == ERR_NOENT ? OK : err;
}

static enum err apply_block(struct store *store, const struct entry *entry)
{
    struct version old;
    enum err err = lookup_newest(store, entry, &old);
    if (err && err != ERR_NOENT)
        return err;
    if (err)
        old = (struct version){.block = true};
    if (err || stamp_compare(entry->stamp, old.stamp) > 0) {
        apply_new_block(store, entry, &old);
        return OK;
    }
    return apply_old_block(store, entry, &old);
}

enum err apply_entry(struct store *store, const struct entry *entry)
{
    enum err err = entry->replaces ? replace(store, entry) : OK;
    bool nothing = entry->replaces && entry->action == WRITE_DELETE; /* not even that stays */
    if (entry->key.kind == OBJECT_INODE && entry->key.ino > store->last_ino &&
        entry->key.ino < APART_INO && !nothing)
        store->last_ino = entry->key.ino;
    if (object_is_of_chunk(&entry->key))
        chunked_noted(store, &entry->key);
    if (!err && !nothing)
        err = object_kind_is_block(entry->key.kind) ? apply_block(store, entry)
                                                    : apply_small(store, entry);
    if (!err)
        dedup_noted(store, entry);
    return err || !object_is_snapshot(&entry->key) ? err : snapshots_noted(store, &entry->key);
}

uint32_t entry_log_weight(const struct entry *entry)
{
    if (entry->action == WRITE_PAGES)
        return entry->length;
    /* What the cleaner wrote again is as small as it gets: moving it once more gives nothing back,
     * and a cleaner that thought so would never end. */
    if (entry->moved && object_kind_is_block(entry->key.kind))
        return HOLE_WEIGHT * (entry->action == WRITE_DELETE ? BLOCK_PAGES : entry_pages(entry));
    /* room for what its holes count for, when the cleaner keeps them */
    return entry->weight + (object_kind_is_block(entry->key.kind) ? BLOCK_PAGES * HOLE_WEIGHT : 0);
}
