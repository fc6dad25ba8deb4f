/* SPDX-License-Identifier: MIT
 *
 * ancestor.c: finds the common ancestor of a file by its vector clock, where the base is too old or
 * the file has arrived as a copy: SV9, SV11 and SV12 of salvage.h.
 */
#include "core/fs/dir.h"
#include "core/replica/gossip/describe.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/rebuild/inode_clock.h"
#include "core/replica/gossip/rebuild/salvage_private.h"
#include "core/replica/reconcile/trace.h"

#define SUCCESSORS_MOST 16u

/* This replica's floor may be of another history than the peer's updates are. */
static bool has_seen(const struct salvage *v, const struct past *clock)
{
    struct past own = *journal_past(v->l->journal);
    if (own.floor > v->shared.floor)
        own.floor = v->shared.floor;
    return past_covers(&own, clock);
}

/* SV9: do both replicas have all changes of this side's inode? False if the base can tell that. */
static bool is_common(struct salvage *v, enum side side, uint64_t ino)
{
    if (!v->base || !base_may_be_older(v->base))
        return false;
    struct cursor c = read_xattr(v, side, ino, INODE_CLOCK_ATTRIBUTE);
    const struct past clock = get_past(&c, &v->scratch);
    return !c.bad && past_covers(&v->shared, &clock) && (side == SIDE_MINE || has_seen(v, &clock));
}

uint64_t salvage_original_of(struct salvage *v, enum side side, uint64_t ino)
{
    if (!v->base)
        return 0;
    struct cursor c = read_xattr(v, side, ino, INODE_ORIGINAL_ATTRIBUTE);
    const uint64_t original = get_u64(&c);
    const struct past clock = get_past(&c, &v->scratch);
    const bool is_seen = side == SIDE_MINE ? past_covers(&v->shared, &clock) : has_seen(v, &clock);
    return !c.bad && is_seen ? original : 0;
}

bool salvage_succeeds(const struct salvage *v, uint64_t mine, uint64_t earlier)
{
    INVARIANT(mine != 0);
    for (uint32_t i = 0; i < SUCCESSORS_MOST && earlier && earlier != mine; i++) {
        struct object_version version;
        struct trace successor;
        if (store_get(v->l->store, trace_key(earlier, TRACE_SUCCESSOR), STAMP_MAX, &version) !=
                OK ||
            !version.present || trace_decode(version.value, &successor) != OK)
            return false;
        if (successor.ino == mine)
            return true;
        earlier = successor.ino;
    }
    return false;
}

bool salvage_is_unchanged(struct salvage *v, const struct fs_attr *theirs)
{
    const struct fs_attr base = stat_at(v, SIDE_BASE, theirs->ino);
    return (base.ino && base.ctime == theirs->ctime) || outcome_of(v, theirs->ino).edited ||
           is_common(v, SIDE_THEIRS, theirs->ino);
}

/* SV12. A copy has its original's time, and an equal file that stood in has its name and size. */
struct likeness {
    uint64_t keys[2];
};
static const struct hash_shape likeness_shape = {sizeof(uint64_t), sizeof(uint64_t)};

static struct likeness likeness_of(struct bytes name, const struct fs_attr *file)
{
    return (struct likeness){{(uint64_t)file->mtime, checksum64(name.data, name.len, file->size)}};
}

void salvage_note_left_out(struct salvage *v, const struct item *item)
{
    const struct likeness likeness = likeness_of(item->name, &item->mine);
    hash_add(&v->left_out, likeness_shape, &likeness.keys[0], NULL);
    hash_add(&v->left_out, likeness_shape, &likeness.keys[1], NULL);
}

bool salvage_is_like_one_left_out(const struct salvage *v, struct bytes name,
                                  const struct fs_attr *theirs)
{
    const struct likeness likeness = likeness_of(name, theirs);
    return hash_find(&v->left_out, likeness_shape, &likeness.keys[0]) ||
           hash_find(&v->left_out, likeness_shape, &likeness.keys[1]);
}

/* SV11: has the peer given up the file of which this one is a copy? */
static bool is_outdated_copy(struct salvage *v, const struct item *item)
{
    const uint64_t original =
        item->theirs.ino ? 0 : salvage_original_of(v, SIDE_MINE, item->mine.ino);
    return original && !stat_at(v, SIDE_THEIRS, original).ino;
}

void salvage_correct_base(struct salvage *v, struct item *item)
{
    const bool is_mine_common = is_common(v, SIDE_MINE, item->mine.ino);
    if (base_may_be_older(v->base) && item->theirs.ino && salvage_is_unchanged(v, &item->theirs)) {
        if (!item->base.ino || item->base.ctime != item->theirs.ctime)
            item->change = is_mine_common ? BASE_METADATA : BASE_REWRITTEN;
        item->base = item->theirs;
    } else if (is_mine_common || is_outdated_copy(v, item)) {
        item->base = item->mine;
        item->change = BASE_UNCHANGED;
        item->placed = true;
    }
}

/* SV9, SV11: the inode that had the peer's entry here, and was removed or moved; or 0. Two common
 * inodes with one name are what each replica has made of the same updates. */
static uint64_t former_holder(struct salvage *v, uint64_t dir, const struct fs_entry *entry)
{
    const struct fs_op op = {.code = FS_LOOKUP, .ino = dir, .name = entry->name};
    struct fs_result here;
    script_try(v->script, SIDE_MINE, op, &here);
    if (here.attr.ino == entry->attr.ino ||
        (here.attr.ino && is_common(v, SIDE_MINE, here.attr.ino)))
        return 0;
    if (is_common(v, SIDE_THEIRS, entry->attr.ino))
        return entry->attr.ino;
    const uint64_t original = salvage_original_of(v, SIDE_THEIRS, entry->attr.ino);
    return original && !stat_at(v, SIDE_MINE, original).ino ? original : 0;
}

void salvage_recall_next(struct salvage *v)
{
    const uint64_t dir = base_changed_at(v->base, v->next_changed);
    struct fs_result next = {0};
    if (!dir) {
        v->stage = STAGE_WALK;
        return;
    }
    const struct fs_attr mine = stat_at(v, SIDE_MINE, dir);
    if (!mine.ino || type_of(&mine) == FS_DIR)
        script_try(v->script, SIDE_THEIRS, next_entry_op(dir, v->their_cookie), &next);
    const uint64_t former = next.entry_count ? former_holder(v, dir, next.entries) : 0;
    const bool is_kept_directory = next.entry_count && type_of(&next.entries->attr) == FS_DIR &&
                                   stat_at(v, SIDE_MINE, next.entries->attr.ino).ino;
    if (!script_ok(v->script))
        return;
    if (former && !old_name_of(v, former, dir, next.entries->name))
        base_add_old_name(v->base, dir, next.entries->name, former);
    if (is_kept_directory)
        base_note_directory(v->base, next.entries->attr.ino);
    v->their_cookie = next.entry_count ? next.entries->cookie : DIR_COOKIE_UP;
    v->next_changed += !next.entry_count;
}
