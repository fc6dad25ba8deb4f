/* SPDX-License-Identifier: MIT
 *
 * salvage.c: see salvage.h. It loads the base, walks this replica's tree with one step for each
 * name, and then removes the names that were removed here. Inodes of the base have the same
 * numbers on both replicas.
 */
#include "core/replica/gossip/rebuild/salvage.h"

#include <stdlib.h>

#include "core/base/grow.h"
#include "core/fs/dir.h"
#include "core/fs/snapshots.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/merging.h"
#include "core/replica/gossip/rebuild/salvage_private.h"
#include "core/replica/reconcile/replay.h"
#include "core/wire/notices.h"

#define RECENT_NS INT64_C(86400000000000)
#define DEPTH_MAX 4096u

static struct outcome *outcome_add(struct salvage *v, uint64_t ino)
{
    return hash_add(&v->outcomes, OUTCOME_SHAPE, &ino, NULL);
}

static void take_effects(struct salvage *v, const struct item *item)
{
    const struct effects *effects = &v->effects;
    for (uint32_t i = 0; i < effects->edit_count; i++)
        outcome_add(v, effects->edited[i])->edited = true;
    if (effects->copy) {
        INVARIANT(item != NULL); /* a removal copies nothing */
        outcome_add(v, item->mine.ino)->copy = effects->copy;
    }
    if (effects->outdated)
        outcome_add(v, effects->outdated)->outdated = true;
    v->overruled |= effects->overruled;
    if (effects->moved)
        effects->moved->done = true;
    if (effects->reused)
        effects->reused->done = true;
    if (effects->parked)
        base_rename(v->base, effects->parked, effects->parked_dir, bytes_of(&effects->parked_name));
    if (effects->conflict.len)
        tell(&v->l->group, "both sides have a file of that name; this replica's is kept as '%s'",
             (const char *)effects->conflict.data);
}

static void push(struct salvage *v, const struct frame *frame)
{
    v->frames = grow(v->frames, v->depth, &v->room, sizeof *v->frames);
    v->frames[v->depth] = *frame;
    v->frames[v->depth++].cookie = DIR_COOKIE_UP;
}

static bool differs_from_base(const struct item *item)
{
    return item->change != BASE_UNCHANGED || !item->placed;
}

static void visit_directory(struct salvage *v, const struct item *item, bool is_set)
{
    const struct frame *top = &v->frames[v->depth - 1];
    struct frame frame = {.attr = item->mine,
                          .name = name_of(item->name),
                          .is_copy = top->is_copy,
                          .in_set = top->in_set || is_set};
    uint64_t marked = is_set ? salvage_enter_set(v, item, &frame) : 0;
    if (!frame.theirs && (differs_from_base(item) || is_set))
        frame.theirs = frame.is_copy && is_set ? marked : salvage_merge_directory(v, item);
    if (!script_ok(v->script))
        return;
    take_effects(v, item);
    if (marked)
        outcome_add(v, item->mine.ino)->marked = marked;
    if (frame.is_copy)
        outcome_add(v, item->mine.ino)->spared = true;
    /* A directory that was moved here and removed there stays whole. */
    frame.all_new =
        top->all_new || frame.is_copy || (item->base.ino && !item->placed && !item->theirs.ino);
    push(v, &frame);
}

static void visit(struct salvage *v, const struct fs_entry *entry)
{
    uint32_t level = v->depth - 1;
    const struct frame top = v->frames[level];
    struct item item = {.name = entry->name, .mine = entry->attr, .change = BASE_REWRITTEN};
    bool is_dir = type_of(&item.mine) == FS_DIR;
    bool is_set = is_dir && v->base && !top.in_set &&
                  salvage_set_has_changed(v, SIDE_MINE, item.mine.ino, &v->shared);
    if (!top.all_new) {
        item.change = base_change_of(v->base, item.mine.ino);
        item.placed = base_has_entry(v->base, top.attr.ino, entry);
    }
    if ((differs_from_base(&item) || is_set) && !top.all_new)
        item.base = stat_at(v, SIDE_BASE, item.mine.ino);
    if ((differs_from_base(&item) || is_set) && !top.is_copy)
        item.theirs = stat_at(v, SIDE_THEIRS, item.mine.ino);
    const bool seemed_changed = differs_from_base(&item);
    if (seemed_changed && !top.all_new)
        salvage_correct_base(v, &item);
    if (is_dir)
        visit_directory(v, &item, is_set);
    else if (differs_from_base(&item) && (top.all_new || !salvage_merge_database(v, &item)))
        salvage_merge_file(v, &item);
    if (!script_ok(v->script))
        return;
    if (!is_dir)
        take_effects(v, &item);
    if (!is_dir && seemed_changed && !differs_from_base(&item) && !item.theirs.ino)
        salvage_note_left_out(v, &item);
    v->frames[level].cookie = entry->cookie;
}

static void walk(struct salvage *v)
{
    const struct frame *top = &v->frames[v->depth - 1];
    const struct fs_result next =
        script_do(v->script, SIDE_MINE, next_entry_op(top->attr.ino, top->cookie));
    if (next.entry_count && salvage_is_draft(top->attr.ino, next.entries->name))
        v->frames[0].cookie = next.entries->cookie;
    else if (next.entry_count)
        visit(v, next.entries);
    else if (script_ok(v->script) && --v->depth == 0)
        v->stage = v->base ? STAGE_REMOVE : STAGE_SNAPSHOTS;
}

/* SV5: is the directory, which may have been removed here, in a set that has become a copy? */
static bool is_spared(const struct salvage *v, uint64_t dir)
{
    for (uint32_t i = 0; i < DEPTH_MAX && !outcome_of(v, dir).spared; i++) {
        const struct old_name *old = base_old_names(v->base, dir);
        if (!old)
            return false;
        dir = old->dir;
    }
    return true;
}

/* SV2. False: it is a directory that is not empty yet. */
static bool remove_name(struct salvage *v, const struct old_name *old)
{
    if (is_spared(v, old->dir))
        return true;
    const struct fs_attr theirs = salvage_look_up(v, old->dir, old->name);
    struct fs_op op = {.code = FS_UNLINK, .ino = old->dir, .name = old->name};
    bool exists = stat_at(v, SIDE_MINE, old->ino).ino;
    if (!exists && theirs.ino != old->ino)
        v->effects.outdated = old->ino;
    if (!theirs.ino)
        return true;
    bool needed = exists && !outcome_of(v, old->ino).copy;
    if (type_of(&theirs) == FS_DIR) {
        op.code = FS_RMDIR;
        if (needed || theirs.ino != old->ino)
            return true;
    } else if (theirs.ino == old->ino
                   ? !salvage_is_unchanged(v, &theirs)
                   : salvage_original_of(v, SIDE_THEIRS, theirs.ino) != old->ino) {
        const struct fs_op here = {.code = FS_LOOKUP, .ino = old->dir, .name = old->name};
        if (!exists && script_try(v->script, SIDE_MINE, here, NULL) != OK)
            salvage_list_kept(v, old->dir, old->name, theirs.ino);
        return true;
    } else if ((needed && theirs.nlink < 2) ||
               salvage_is_like_one_left_out(v, old->name, &theirs)) {
        return true;
    } else {
        salvage_only_if_unchanged(&op, theirs.ctime);
    }
    salvage_note_edit(v, &theirs);
    enum err err = script_try(v->script, SIDE_THEIRS, op, NULL);
    if (err == ERR_EXIST && op.code == FS_UNLINK)
        salvage_list_kept(v, old->dir, old->name, theirs.ino);
    return err != ERR_NOTEMPTY;
}

/* In passes, until no more directories become empty. */
static void remove_next(struct salvage *v)
{
    struct old_name *old = base_old_name_at(v->base, v->next_old);
    if (!old) {
        v->stage = v->removed ? STAGE_REMOVE : STAGE_REMAINS;
        v->next_old = 0;
        v->removed = false;
        return;
    }
    bool done = old->done || remove_name(v, old);
    if (!script_ok(v->script))
        return;
    take_effects(v, NULL);
    v->removed |= done && !old->done;
    old->done = done;
    v->next_old++;
}

/* SV4: the directories that have not become empty. */
static void list_next_remainder(struct salvage *v)
{
    const struct old_name *old;
    while ((old = base_old_name_at(v->base, v->next_old)) != NULL && old->done)
        v->next_old++;
    if (!old) {
        v->stage = STAGE_REVIEW;
        return;
    }
    salvage_list_kept(v, old->dir, old->name, old->ino);
    v->next_old += script_ok(v->script);
}

/* Takes the marks off the sets, and lists the inodes of SV13. */
static void review_next(struct salvage *v)
{
    const struct outcome *outcomes = v->outcomes.entries;
    while (v->next_outcome < v->outcomes.count && !outcomes[v->next_outcome].marked &&
           !outcomes[v->next_outcome].outdated)
        v->next_outcome++;
    if (v->next_outcome == v->outcomes.count) {
        v->stage = STAGE_SNAPSHOTS;
        return;
    }
    const struct outcome *outcome = &outcomes[v->next_outcome];
    const struct fs_op unmark = {
        .code = FS_REMOVEXATTR, .ino = outcome->marked, .name = salvage_set_mark(v)};
    if (outcome->marked)
        script_try(v->script, SIDE_THEIRS, unmark, NULL);
    if (outcome->outdated && stat_at(v, SIDE_THEIRS, outcome->ino).ino)
        salvage_list_unmade(v, (struct unmade_notice){.ino = outcome->ino, .fate = APART_OUTLIVES});
    v->next_outcome += script_ok(v->script);
}

/* Its cookie is its number, or 0 at the end of the list. */
static struct fs_entry snapshot_after(struct salvage *v, enum side side, uint64_t number)
{
    const struct fs_op op = {
        .code = FS_READDIR, .ino = FS_SNAPSHOTS_INO, .offset = number, .length = 1};
    struct fs_result next;
    script_try(v->script, side, op, &next);
    return next.entry_count ? *next.entries : (struct fs_entry){0};
}

/* SV7 */
static void list_next_snapshot(struct salvage *v)
{
    const struct fs_entry mine = snapshot_after(v, SIDE_MINE, v->snapshot);
    if (mine.cookie && snapshot_after(v, SIDE_THEIRS, mine.cookie - 1).cookie != mine.cookie)
        salvage_list_unmade(v, (struct unmade_notice){.dir = FS_SNAPSHOTS_INO,
                                                      .ino = FS_ROOT_INO,
                                                      .fate = APART_QUARANTINED,
                                                      .name = mine.name});
    if (!script_ok(v->script))
        return;
    v->snapshot = mine.cookie;
    if (!mine.cookie)
        v->stage = STAGE_END;
}

static void finish(struct salvage *v)
{
    const struct past *past = journal_past(v->l->journal);
    size_t room = PAST_BYTES(past->count);
    struct cursor c = cursor_over(arena_alloc(&v->scratch, room), room);
    const struct merge_notice notice = {{c.at, room}};
    const struct name draft = salvage_draft_name(v);
    put_past(&c, past);
    script_try(v->script, SIDE_THEIRS,
               (struct fs_op){.code = FS_UNLINK, .ino = FS_ROOT_INO, .name = bytes_of(&draft)},
               NULL);
    if (v->absorbs && !past_covers(&v->shared, past))
        script_do(v->script, SIDE_THEIRS, merge_notice_encode(&notice));
    /* The peer still accepts changes, so it is not being rebuilt itself: RB3 of rebuild.h. */
    script_do(v->script, SIDE_THEIRS, (struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO});
}

static void load(struct salvage *v)
{
    struct item root = {.placed = true};
    if (v->base && !script_do(v->script, SIDE_LOAD, (struct fs_op){.code = FS_GETATTR}).end)
        return;
    root.mine = stat_at(v, SIDE_MINE, FS_ROOT_INO);
    root.base = stat_at(v, SIDE_BASE, FS_ROOT_INO);
    root.theirs = stat_at(v, SIDE_THEIRS, FS_ROOT_INO);
    salvage_merge_in_place(v, &root);
    if (!script_ok(v->script))
        return;
    v->overruled |= v->effects.overruled;
    push(v, &(struct frame){.attr = root.mine, .theirs = FS_ROOT_INO, .all_new = !v->base});
    v->their_cookie = DIR_COOKIE_UP;
    v->stage = v->base && base_may_be_older(v->base) ? STAGE_RECALL : STAGE_WALK;
}

static bool step(void *ctx)
{
    struct salvage *v = ctx;
    v->effects = (struct effects){0};
    arena_reset(&v->scratch);
    switch (v->stage) {
    case STAGE_LOAD:
        load(v);
        return false;
    case STAGE_RECALL:
        salvage_recall_next(v);
        return false;
    case STAGE_WALK:
        walk(v);
        return false;
    case STAGE_REMOVE:
        remove_next(v);
        return false;
    case STAGE_REMAINS:
        list_next_remainder(v);
        return false;
    case STAGE_REVIEW:
        review_next(v);
        return false;
    case STAGE_SNAPSHOTS:
        list_next_snapshot(v);
        return false;
    default:
        finish(v);
        return true;
    }
}

struct salvage *salvage_new(const struct salvage_options *options)
{
    struct lazy *l = options->l;
    struct salvage *v = zalloc(sizeof *v);
    v->l = l;
    v->absorbs = options->absorbs;
    v->appends = options->appends;
    v->recent = (int64_t)l->env->ops->wall_ns(l->env) - RECENT_NS;
    v->shared.last = v->shared_room;
    arena_init(&v->scratch);
    if (options->shared) {
        past_copy(&v->shared, options->shared);
        v->base = base_new(l->journal, l->store, &v->shared);
        base_note_directory(v->base, FS_ROOT_INO);
    }
    if (v->absorbs && past_covers(&v->shared, journal_past(l->journal)))
        v->stage = STAGE_END;
    v->script = script_new(&(struct script_options){
        .l = l, .peer = options->peer, .base = v->base, .step = step, .ctx = v});
    return v;
}

void salvage_free(struct salvage *salvage)
{
    if (!salvage)
        return;
    script_free(salvage->script);
    base_free(salvage->base);
    hash_free(&salvage->outcomes);
    hash_free(&salvage->left_out);
    arena_free(&salvage->scratch);
    free(salvage->frames);
    free(salvage);
}

static bool note_found(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    (void)key;
    (void)version;
    *(bool *)ctx = true;
    return false;
}

/* No clock tells whether a snapshot of the peer has the same contents, so each one counts. */
bool salvage_is_partial(const struct salvage *salvage)
{
    bool has_snapshot = false;
    INVARIANT(salvage->stage == STAGE_END);
    enum err err = store_scan(salvage->l->store, OBJECT_ORPHAN, OBJECT_SNAPSHOTS, 0, UINT64_MAX,
                              STAMP_MAX, note_found, &has_snapshot);
    return salvage->overruled || has_snapshot || err != OK;
}

struct script *salvage_script(const struct salvage *salvage)
{
    return salvage->script;
}
