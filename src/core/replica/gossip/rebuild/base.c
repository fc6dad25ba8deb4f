/* SPDX-License-Identifier: MIT
 *
 * base.c: see base.h. The updates are read from the last to the first, so the oldest before-image
 * of each object is the one that stays. The images of omitted updates are older still.
 */
#include "core/replica/gossip/rebuild/base.h"

#include <stdlib.h>

#include "core/base/grow.h"
#include "core/base/hash_table.h"
#include "core/base/same_bytes.h"
#include "core/fs/dir.h"
#include "core/replica/gossip/private.h"
#include "core/replica/gossip/rebuild/images.h"
#include "core/txn/execution.h"

struct former {
    uint64_t key[3]; /* kind, ino, sub */
    struct object_version version;
    uint64_t order; /* as image.order; KEPT: of an update in the journal */
};
#define KEPT UINT64_MAX

struct changed {
    uint64_t ino;
    enum base_change change;
    struct old_name *names;
    /* Places of changes of the contents, or 0: see place_of_image and place_of_record. */
    uint64_t first_unshared, last_shared;
};

static const struct hash_shape image_shape = {sizeof(uint64_t[3]), sizeof(struct former)};
static const struct hash_shape changed_shape = {sizeof(uint64_t), sizeof(struct changed)};

struct base {
    struct journal *j;
    struct store *store;
    const struct past *shared;
    uint64_t cursor; /* of images_next */
    bool is_empty, has_images;
    bool folds_shared; /* folds_shared() */
    uint32_t unread;   /* records, from the first on */
    bool complete;
    struct hash_table images, changed;
    uint32_t *shared_records, shared_count, shared_room; /* their indexes, the last first */
    struct old_name **names;
    uint32_t name_count, name_room;
    struct arena arena, scratch;
};

/* May an image without an id stand for an update that the other side has? IM1 of images.h excludes
 * that only for the replicas that were absent, and only until they meet one that was not. */
static bool folds_shared(const struct omitted *omitted, const struct past *shared)
{
    for (uint32_t i = 0; i < omitted->clock.count; i++) {
        const struct stamp last = omitted->clock.last[i];
        if (last.time > omitted->exact_until &&
            past_has(shared, (struct stamp){omitted->exact_until + 1, last.node}))
            return true;
    }
    return false;
}

struct base *base_new(struct journal *j, struct store *store, const struct past *shared)
{
    INVARIANT(journal_is_settled(j));
    struct base *base = zalloc(sizeof *base);
    plan_forget(j);
    *base = (struct base){.j = j, .store = store, .shared = shared};
    base->is_empty = !past_covers(shared, &j->omitted.unbased);
    base->unread = base->is_empty ? 0 : j->count;
    base->has_images = !base->is_empty && !past_covers(shared, &j->omitted.clock);
    base->folds_shared = folds_shared(&j->omitted, shared);
    arena_init(&base->arena);
    arena_init(&base->scratch);
    return base;
}

void base_free(struct base *base)
{
    if (!base)
        return;
    hash_free(&base->images);
    hash_free(&base->changed);
    arena_free(&base->arena);
    arena_free(&base->scratch);
    free(base->shared_records);
    free(base->names);
    free(base);
}

static struct bytes keep(struct base *base, struct bytes bytes)
{
    return (struct bytes){arena_copy(&base->arena, bytes.data, bytes.len), bytes.len};
}

static const struct former *image_of(const struct base *base, struct object_key key)
{
    const uint64_t words[] = {key.kind, key.ino, key.sub};
    return hash_find(&base->images, image_shape, words);
}

static bool bucket_has(const struct dir_bucket *bucket, struct bytes name, uint64_t ino)
{
    for (uint32_t i = 0; i < bucket->count; i++) {
        const struct dir_entry *entry = &bucket->entries[i];
        if (entry->ino == ino && same_bytes(entry->name, name))
            return true;
    }
    return false;
}

static enum err bucket_of(struct base *base, const struct object_version *version,
                          struct dir_bucket *out)
{
    out->count = 0;
    return version->present ? bucket_decode(&base->scratch, version->value, out) : OK;
}

/* --- loading --- */

static void note_change(struct base *base, uint64_t ino, enum base_change change)
{
    struct changed *changed = hash_add(&base->changed, changed_shape, &ino, NULL);
    if (changed->change < change)
        changed->change = change;
}

/* In the order of all updates, from 1 on. */
static uint64_t place_of_image(const struct image *image)
{
    return image->order + 1;
}

static uint64_t place_of_record(const struct base *base, uint32_t index)
{
    return base->j->omitted.count + 2 + index;
}

static void note_contents(struct base *base, uint64_t ino, uint64_t place, bool is_shared)
{
    struct changed *changed = hash_add(&base->changed, changed_shape, &ino, NULL);
    if (is_shared && place > changed->last_shared)
        changed->last_shared = place;
    if (!is_shared && (!changed->first_unshared || place < changed->first_unshared))
        changed->first_unshared = place;
}

static void note_image(struct base *base, const struct image *image)
{
    const struct object_key *key = &image->key;
    const uint64_t words[] = {key->kind, key->ino, key->sub};
    if (key->kind == OBJECT_BLOCK)
        note_change(base, key->ino, image->change);
    if (!base_holds(key->kind))
        return;
    note_change(base, key->ino, BASE_METADATA);
    const struct former *known = image_of(base, *key);
    if (known && known->order < image->order)
        return;
    struct former *former = hash_add(&base->images, image_shape, words, NULL);
    former->order = image->order;
    former->version = (struct object_version){.present = image->present};
    if (image->present)
        former->version.value = keep(base, image->value);
}

static enum err load_image(struct base *base, struct workspace *ws)
{
    struct image image;
    enum err err = images_next(base->j, ws, &base->cursor, &image);
    if (err != OK)
        return err;
    base->has_images = image.key.kind;
    const struct omitted *omitted = &base->j->omitted;
    bool is_shared = image.id.time ? past_has(base->shared, image.id)
                                   : image.order < omitted->earlier_count &&
                                         past_covers(base->shared, &omitted->earlier);
    if (!image.id.time && (base->folds_shared || image.order < omitted->earlier_count))
        image.change = BASE_REWRITTEN; /* the other side may have some of its lines */
    if (image.key.kind == OBJECT_BLOCK)
        note_contents(base, image.key.ino, place_of_image(&image), is_shared);
    if (image.key.kind && !is_shared)
        note_image(base, &image);
    return OK;
}

/* The undo data is read and not applied: a workspace would drop the before-image of an object that
 * was absent, and is absent again. */
static enum err load_undo(struct base *base, struct workspace *ws, uint32_t index, uint64_t seq)
{
    struct blob update, undo;
    enum err err =
        blob_get(base->j, ws, blob_key(BLOB_UPDATE, base->j->records[index]->seq), &update);
    if (err == OK)
        err = blob_get(base->j, ws, blob_key(BLOB_UNDO, seq), &undo);
    if (err != OK)
        return err;
    struct image image = {.order = KEPT, .change = change_of_contents(ws, update.body)};
    for (struct cursor c = cursor_over(undo.body.data, undo.body.len); cursor_left(&c);) {
        struct undo_item item;
        if (!undo_next(&c, &item))
            return ERR_CORRUPT;
        image.key = item.key;
        image.present = item.was == WAS_VALUE;
        image.value = item.value;
        note_image(base, &image);
        if (image.key.kind == OBJECT_BLOCK)
            note_contents(base, image.key.ino, place_of_record(base, index), false);
    }
    return OK;
}

/* An update's steps come before the update itself. */
static enum err load_record(struct base *base, struct workspace *ws, uint32_t index)
{
    const struct record *record = base->j->records[index];
    enum err err = load_undo(base, ws, index, record->seq);
    for (uint64_t i = record->steps.count; err == OK && i > 0; i--)
        err = load_undo(base, ws, index, record->steps.first + i - 1);
    return err;
}

void base_add_old_name(struct base *base, uint64_t dir, struct bytes name, uint64_t ino)
{
    struct changed *changed = hash_add(&base->changed, changed_shape, &ino, NULL);
    struct old_name *old = ARENA_NEW(&base->arena, struct old_name);
    *old =
        (struct old_name){.dir = dir, .ino = ino, .name = keep(base, name), .next = changed->names};
    changed->names = old;
    base->names = grow(base->names, base->name_count, &base->name_room, sizeof(struct old_name *));
    base->names[base->name_count++] = old;
}

static enum err find_old_names(struct base *base, const struct former *image)
{
    const struct object_key key = {OBJECT_DIRENT, image->key[1], image->key[2]};
    struct object_version version;
    struct dir_bucket then, now;
    arena_reset(&base->scratch);
    enum err err = bucket_of(base, &image->version, &then);
    if (err == OK)
        err = store_get(base->store, key, STAMP_MAX, &version);
    if (err == OK)
        err = bucket_of(base, &version, &now);
    for (uint32_t i = 0; err == OK && i < then.count; i++)
        if (!bucket_has(&now, then.entries[i].name, then.entries[i].ino))
            base_add_old_name(base, key.ino, then.entries[i].name, then.entries[i].ino);
    return err;
}

enum err base_load(struct base *base, struct workspace *ws, struct fs_result *result)
{
    const struct former *images = base->images.entries;
    enum err err = OK;
    while (base->unread && past_has(base->shared, base->j->records[base->unread - 1]->id)) {
        base->shared_records = grow(base->shared_records, base->shared_count, &base->shared_room,
                                    sizeof *base->shared_records);
        base->shared_records[base->shared_count++] = --base->unread;
    }
    *result = (struct fs_result){.end = !base->unread && !base->has_images};
    if (base->unread) {
        err = load_record(base, ws, base->unread - 1);
        base->unread -= err == OK;
        return err;
    }
    if (base->has_images)
        return load_image(base, ws);
    for (uint32_t i = 0; !base->complete && err == OK && i < base->images.count; i++)
        if (images[i].key[0] == OBJECT_DIRENT)
            err = find_old_names(base, &images[i]);
    base->complete = true;
    return err;
}

/* --- questions --- */

bool base_may_be_older(const struct base *base)
{
    const struct omitted *omitted = &base->j->omitted;
    return base->is_empty || base->folds_shared ||
           (omitted->earlier_count && !past_covers(base->shared, &omitted->earlier));
}

struct reading {
    const struct base *base;
    const struct fs_op *op;
    struct fs_result *result;
};

static enum err operate(void *ctx, struct workspace *ws)
{
    const struct reading *reading = ctx;
    return fs_apply(ws, reading->base->j->options.volume, reading->op, reading->result);
}

static enum err supply(void *ctx, struct workspace *ws)
{
    const struct base *base = ((const struct reading *)ctx)->base;
    for (uint32_t i = 0; i < ws->need_count; i++) {
        const struct ws_need need = ws->needs[i];
        const struct former *image = image_of(base, need.key);
        struct object_version version = image ? image->version : (struct object_version){0};
        if (need.type != WS_NEED_OBJECT || object_kind_is_block(need.key.kind))
            return ERR_BUSY;
        enum err err = image ? OK : store_get(base->store, need.key, STAMP_MAX, &version);
        if (err != OK)
            return err;
        ws_supply(ws, need.key, &version);
    }
    ws_clear_needs(ws);
    return OK;
}

enum err base_read(const struct base *base, struct workspace *ws, const struct fs_op *op,
                   struct fs_result *result)
{
    INVARIANT(op->code == FS_GETATTR || op->code == FS_GETXATTR);
    if (base->is_empty)
        return ERR_NOENT;
    struct reading reading = {base, op, result};
    struct ws_execution run = {.operation = operate, .supply = supply, .ctx = &reading};
    return execution_run(&run, ws);
}

uint64_t base_holder_of(struct base *base, uint64_t dir, struct bytes name)
{
    const struct object_key key = {OBJECT_DIRENT, dir, name_hash(base->j->options.volume, name)};
    const struct former *image = image_of(base, key);
    struct object_version version = image ? image->version : (struct object_version){0};
    struct dir_bucket bucket;
    arena_reset(&base->scratch);
    if (base->is_empty || (!image && store_get(base->store, key, STAMP_MAX, &version) != OK) ||
        bucket_of(base, &version, &bucket) != OK)
        return 0;
    for (uint32_t i = 0; i < bucket.count; i++)
        if (same_bytes(bucket.entries[i].name, name))
            return bucket.entries[i].ino;
    return 0;
}

bool base_has_entry(struct base *base, uint64_t dir, const struct fs_entry *entry)
{
    const struct object_key key = {OBJECT_DIRENT, dir, entry->cookie & ~(uint64_t)(DIR_SLOTS - 1)};
    const struct former *image = image_of(base, key);
    struct dir_bucket bucket;
    arena_reset(&base->scratch);
    if (base->is_empty)
        return false;
    return !image || (bucket_of(base, &image->version, &bucket) == OK &&
                      bucket_has(&bucket, entry->name, entry->attr.ino));
}

/* Has an update that the other side has written the file after one that it lacks? */
static bool is_interleaved(const struct base *base, const struct changed *changed)
{
    const struct object_key key = key_inode(changed->ino);
    for (uint32_t i = 0; i < base->shared_count; i++) {
        uint32_t index = base->shared_records[i];
        if (place_of_record(base, index) < changed->first_unshared)
            break;
        if (touches_write_name(&base->j->records[index]->touches, touch_of(&key)))
            return true;
    }
    return changed->last_shared > changed->first_unshared;
}

enum base_change base_change_of(const struct base *base, uint64_t ino)
{
    const struct changed *changed = hash_find(&base->changed, changed_shape, &ino);
    if (base->is_empty ||
        (changed && changed->change == BASE_APPENDED && is_interleaved(base, changed)))
        return BASE_REWRITTEN;
    return changed ? changed->change : BASE_UNCHANGED;
}

struct old_name *base_old_names(const struct base *base, uint64_t ino)
{
    const struct changed *changed = hash_find(&base->changed, changed_shape, &ino);
    return changed ? changed->names : NULL;
}

struct old_name *base_old_name_at(const struct base *base, uint32_t index)
{
    return index < base->name_count ? base->names[index] : NULL;
}

void base_note_directory(struct base *base, uint64_t ino)
{
    if (base->is_empty)
        note_change(base, ino, BASE_METADATA);
}

uint64_t base_changed_at(const struct base *base, uint32_t index)
{
    const struct changed *changed = base->changed.entries;
    return index < base->changed.count ? changed[index].ino : 0;
}

void base_rename(struct base *base, struct old_name *old, uint64_t dir, struct bytes name)
{
    old->dir = dir;
    old->name = keep(base, name);
}
