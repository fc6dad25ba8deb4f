/* SPDX-License-Identifier: MIT
 *
 * images.c: see images.h. An image is a blob under a hash of its object's key.
 */
#include "core/replica/gossip/rebuild/images.h"

#include "core/fs/inode.h"
#include "core/replica/gossip/bayou/ruled.h"
#include "core/replica/gossip/private.h"

#define HEAD_BYTES 39u
#define HASH_MASK  ((UINT64_C(1) << 52) - 1) /* blob.c needs the bits above */
#define DROP_MAX   512u
#define LATER_MAX  16384u /* updates that IM2 searches; with more, the image stays */

/* The place of an image, and the image if there is one. */
struct slot {
    struct object_key at;
    struct image image;
};

struct keeping {
    struct journal *j;
    struct workspace *ws;
    uint32_t at;
    bool is_step;
};

enum base_change change_of_contents(struct workspace *ws, struct bytes encoded)
{
    struct apart_change change;
    struct update update;
    bool appends = update_unpack(encoded, &ws->arena, &update) == OK &&
                   !update_only_orders(&update) && !bundle_is(update.change) &&
                   ruled_decode(update.change, &ws->arena, &change) == OK &&
                   change.op.code == FS_WRITE && change.contents && change.contents->appends;
    return appends && !(change.op.flags & FS_WRITE_SALVAGED) ? BASE_APPENDED : BASE_REWRITTEN;
}

/* --- one image --- */

static void put_image(struct workspace *ws, struct object_key at, const struct image *image)
{
    uint8_t head[HEAD_BYTES] = {0};
    struct cursor c = cursor_over(head, sizeof head);
    put_u8(&c, image->key.kind);
    put_u64(&c, image->key.ino);
    put_u64(&c, image->key.sub);
    put_u64(&c, image->order);
    put_u64(&c, image->id.time);
    put_u32(&c, image->id.node);
    put_u8(&c, (uint8_t)image->change);
    put_u8(&c, image->present);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    blob_put(ws, at, &(struct blob){{head, sizeof head}, image->value});
}

static enum err get_image(struct journal *j, struct workspace *ws, struct object_key at,
                          struct image *out)
{
    struct blob blob;
    enum err err = blob_get(j, ws, at, &blob);
    if (err != OK)
        return err;
    struct cursor c = cursor_over(blob.head.data, blob.head.len);
    *out = (struct image){.key.kind = get_u8(&c), .value = blob.body};
    out->key.ino = get_u64(&c);
    out->key.sub = get_u64(&c);
    out->order = get_u64(&c);
    out->id.time = get_u64(&c);
    out->id.node = get_u32(&c);
    uint8_t change = get_u8(&c);
    out->change = (enum base_change)change;
    out->present = get_u8(&c);
    return c.bad || !out->key.kind || change > BASE_REWRITTEN ? ERR_CORRUPT : OK;
}

static enum err find_slot(const struct keeping *k, struct object_key key, struct stamp id,
                          struct slot *out)
{
    const uint64_t words[] = {key.kind, key.ino, key.sub,
                              id.time,  id.node, k->j->omitted_plan.exact_until};
    for (uint64_t hash = checksum64(words, sizeof words, 0);; hash++) {
        struct object_version version;
        *out = (struct slot){.at = blob_key(BLOB_IMAGE, hash & HASH_MASK)};
        enum err err = ws_get(k->ws, out->at, &version);
        if (err != OK || !version.present)
            return err;
        err = get_image(k->j, k->ws, out->at, &out->image);
        if (err != OK ||
            (object_key_equal(&out->image.key, &key) && !stamp_compare(out->image.id, id)))
            return err;
    }
}

/* --- IM2 --- */

static bool may_be_written_later(const struct keeping *k, struct object_key key)
{
    uint64_t name = touch_of(&key);
    if (k->is_step || k->j->count - k->at > LATER_MAX)
        return true;
    for (uint32_t i = k->at + 1; i < k->j->count; i++)
        if (touches_write_name(&k->j->records[i]->touches, name))
            return true;
    return false;
}

/* An inode without a name counts as absent: no update reclaims it. */
static enum err is_gone(const struct keeping *k, struct object_key key, bool *out)
{
    struct object_version now;
    struct inode inode = {.nlink = 1};
    enum err err = ws_get(k->ws, key, &now);
    if (err == OK && now.present && key.kind == OBJECT_INODE)
        err = inode_decode(&k->ws->arena, key.ino, now.value, &inode);
    *out = err == OK && (!now.present || !inode.nlink) && !may_be_written_later(k, key);
    return err;
}

/* --- keeping --- */

static struct image image_for(const struct keeping *k, struct object_key key)
{
    const struct omitted *o = &k->j->omitted_plan;
    const struct stamp id = k->j->records[k->at]->id;
    INVARIANT(o->exact_until != 0);
    return (struct image){.key = key,
                          .order = o->count,
                          .id = id.time <= o->exact_until ? id : STAMP_ZERO, /* IM1 */
                          .change = BASE_METADATA};
}

static enum err keep_object(const struct keeping *k, const struct undo_item *item)
{
    struct image image = image_for(k, item->key);
    struct slot slot;
    bool gone = false;
    image.present = item->was == WAS_VALUE;
    image.value = item->value;
    enum err err = find_slot(k, image.key, image.id, &slot);
    bool exists = slot.image.key.kind,
         older = exists && k->is_step && slot.image.order == image.order;
    if (err == OK && !image.id.time && !(exists ? slot.image.present : image.present))
        err = is_gone(k, image.key, &gone);
    if (err == OK && exists && (gone || older))
        err = blob_delete(k->ws, slot.at);
    if (err == OK && !gone && (!exists || older))
        put_image(k->ws, slot.at, &image);
    return err;
}

/* The contents of a file that the base lacks are new, however they were written. */
static enum err keep_contents(const struct keeping *k, uint64_t ino)
{
    struct image image = image_for(k, (struct object_key){OBJECT_BLOCK, ino, 0});
    struct slot slot;
    struct blob update;
    enum err err = find_slot(k, key_inode(ino), STAMP_ZERO, &slot);
    if (err != OK || (slot.image.key.kind && !slot.image.present && !image.id.time))
        return err;
    err = find_slot(k, image.key, image.id, &slot);
    if (err != OK || slot.image.change == BASE_REWRITTEN)
        return err;
    err = blob_get(k->j, k->ws, blob_key(BLOB_UPDATE, k->j->records[k->at]->seq), &update);
    if (err != OK)
        return err;
    image.change = change_of_contents(k->ws, update.body);
    if (image.change > slot.image.change)
        put_image(k->ws, slot.at, &image);
    return OK;
}

enum err images_want(struct journal *j, struct workspace *ws, uint32_t at, size_t *bytes)
{
    uint64_t seq = j->records[at]->seq;
    enum err undo = blob_want(j, ws, blob_key(BLOB_UNDO, seq), bytes);
    enum err update = blob_want(j, ws, blob_key(BLOB_UPDATE, seq), bytes);
    return undo != OK && (undo != ERR_NEED || update == OK) ? undo : update;
}

enum err images_keep(struct journal *j, struct workspace *ws, uint32_t at, uint64_t seq)
{
    const struct keeping k = {j, ws, at, seq != j->records[at]->seq};
    struct blob undo;
    uint64_t written = 0;
    enum err err = blob_get(j, ws, blob_key(BLOB_UNDO, seq), &undo);
    if (err != OK || MUTANT(lazy_omits_without_base))
        return err;
    for (struct cursor c = cursor_over(undo.body.data, undo.body.len); !err && cursor_left(&c);) {
        struct undo_item item;
        if (!undo_next(&c, &item))
            return ERR_CORRUPT;
        if (base_holds(item.key.kind)) {
            err = keep_object(&k, &item);
        } else if (item.key.kind == OBJECT_BLOCK && item.key.ino != written) {
            written = item.key.ino;
            err = keep_contents(&k, written);
        }
    }
    return err;
}

/* --- all images --- */

static struct ws_range images_from(uint64_t cursor, uint32_t limit)
{
    const struct object_key key = blob_key(BLOB_IMAGE, 0);
    return (struct ws_range){key.kind, key.ino, cursor, UINT64_MAX, limit};
}

enum err images_next(struct journal *j, struct workspace *ws, uint64_t *cursor, struct image *out)
{
    const struct ws_range range = images_from(*cursor, 1);
    struct ws_scan scan;
    *out = (struct image){0};
    enum err err = ws_scan(ws, &range, &scan);
    if (err != OK || !scan.count)
        return err;
    const struct object_key at = scan.found[0].key;
    err = get_image(j, ws, at, out);
    if (err == OK)
        *cursor = at.sub + 1;
    return err;
}

enum err images_drop(struct journal *j, struct workspace *ws, bool *more)
{
    const struct ws_range range = images_from(0, DROP_MAX);
    struct ws_scan scan = {0};
    INVARIANT(!j->omitted_plan.exact_until);
    enum err err = ws_scan(ws, &range, &scan);
    for (uint32_t i = 0; err == OK && i < scan.count; i++)
        err = blob_delete(ws, scan.found[i].key);
    *more = scan.more;
    return err;
}
