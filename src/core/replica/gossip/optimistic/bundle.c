/* SPDX-License-Identifier: MIT
 *
 * bundle.c: see bundle.h.
 */
#include "core/replica/gossip/optimistic/bundle.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/dir.h"

#define BUNDLE_FORM 0x42u /* no form of a single change */
#define BUNDLE_FIX  25u
#define NAMES_MOST  8u /* that one change writes */

/* --- as bytes --- */

bool bundle_is(struct bytes change)
{
    return change.len > 0 && change.data[0] == BUNDLE_FORM;
}

struct bytes bundle_encode(const struct bundle *bundle, struct arena *arena)
{
    size_t room = BUNDLE_FIX + 8 * (size_t)bundle->read_count + 12 * (size_t)bundle->undone_count;
    for (uint32_t i = 0; i < bundle->count; i++)
        room += 4 + bundle->changes[i].len;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    struct bytes bytes = {c.at, room};
    put_u8(&c, BUNDLE_FORM);
    put_u64(&c, bundle->when.time);
    put_u32(&c, bundle->when.node);
    put_u32(&c, bundle->read_count);
    put_u32(&c, bundle->undone_count);
    put_u32(&c, bundle->count);
    for (uint32_t i = 0; i < bundle->read_count; i++)
        put_u64(&c, bundle->reads[i]);
    for (uint32_t i = 0; i < bundle->undone_count; i++) {
        put_u64(&c, bundle->undone[i].time);
        put_u32(&c, bundle->undone[i].node);
    }
    for (uint32_t i = 0; i < bundle->count; i++) {
        put_u32(&c, (uint32_t)bundle->changes[i].len);
        put_bytes(&c, bundle->changes[i].data, bundle->changes[i].len);
    }
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return bytes;
}

static void get_changes(struct cursor *c, struct arena *arena, struct bundle *out)
{
    struct bytes *changes = ARENA_ARRAY(arena, struct bytes, out->count + 1);
    for (uint32_t i = 0; i < out->count && !c->bad; i++) {
        struct apart_change change;
        changes[i].len = get_u32(c);
        changes[i].data = get_bytes(c, changes[i].len);
        c->bad = c->bad || change_decode(changes[i], arena, &change) != OK ||
                 stamp_compare(change.when, out->when) != 0;
    }
    out->changes = changes;
}

enum err bundle_decode(struct bytes bytes, struct arena *arena, struct bundle *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    uint8_t form = get_u8(&c);
    *out = (struct bundle){.when.time = get_u64(&c)};
    out->when.node = get_u32(&c);
    out->read_count = get_u32(&c);
    out->undone_count = get_u32(&c);
    out->count = get_u32(&c);
    size_t left = cursor_left(&c);
    if (c.bad || form != BUNDLE_FORM || !out->when.time || out->read_count > left / 8 ||
        out->undone_count > left / 12 || out->count > left / 4)
        return ERR_DECODE;
    uint64_t *reads = ARENA_ARRAY(arena, uint64_t, out->read_count + 1);
    struct stamp *undone = ARENA_ARRAY(arena, struct stamp, out->undone_count + 1);
    for (uint32_t i = 0; i < out->read_count; i++)
        reads[i] = get_u64(&c);
    for (uint32_t i = 0; i < out->undone_count; i++) {
        undone[i].time = get_u64(&c);
        undone[i].node = get_u32(&c);
    }
    out->reads = reads;
    out->undone = undone;
    if (!c.bad)
        get_changes(&c, arena, out);
    return c.bad || cursor_left(&c) ? ERR_DECODE : OK;
}

/* --- names --- */

static uint64_t name_of(uint64_t kind, uint64_t ino, uint64_t sub)
{
    const uint64_t words[] = {kind, ino, sub};
    return checksum64(words, sizeof words, 0);
}

uint64_t name_of_inode(uint64_t ino)
{
    return name_of(1, ino, 0);
}

uint64_t name_of_entry(uint64_t dir, uint64_t hash)
{
    return name_of(2, dir, hash);
}

uint64_t name_of_list(uint64_t dir)
{
    return name_of(3, dir, 0);
}

struct names {
    const struct fs_volume *volume;
    uint64_t list[NAMES_MOST];
    uint32_t count;
};

static void add(struct names *names, uint64_t name)
{
    names->list[names->count++] = name;
}

static void add_entry(struct names *names, uint64_t dir, struct bytes name)
{
    add(names, name_of_entry(dir, name_hash(names->volume, name)));
    add(names, name_of_list(dir));
}

/* A directory's own times and counts, which change with each name in it, are nothing that others
 * would have read. */
static void names_written(const struct apart_change *change, struct names *names)
{
    const struct fs_op *op = &change->op;
    names->count = 0;
    switch (op->code) {
    case FS_LINK:
        add_entry(names, op->ino2, op->name2);
        add(names, name_of_inode(change->subject));
        return;
    case FS_RENAME:
        add_entry(names, op->ino, op->name);
        add_entry(names, op->ino2, op->name2);
        add(names, name_of_inode(change->replaced));
        return;
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_UNLINK:
    case FS_RMDIR:
        add_entry(names, op->ino, op->name);
        add(names, name_of_inode(change->subject));
        return;
    default:
        add(names, name_of_inode(op->ino));
    }
}

/* --- what it is judged by --- */

static int by_value(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return *x < *y ? -1 : *x > *y;
}

static uint32_t make_unique(uint64_t *list, uint32_t count)
{
    uint32_t kept = 0;
    if (count)
        qsort(list, count, sizeof *list, by_value);
    for (uint32_t i = 0; i < count; i++)
        if (!kept || list[kept - 1] != list[i])
            list[kept++] = list[i];
    return kept;
}

/* In one piece: the deed, then its lists. */
static struct deed *deed_new(const struct update *update, const struct bundle *bundle,
                             const uint64_t *writes, uint32_t write_count)
{
    size_t past = update->past.count * sizeof(struct stamp);
    size_t undone = bundle->undone_count * sizeof(struct stamp);
    size_t reads = bundle->read_count * sizeof(uint64_t), written = write_count * sizeof *writes;
    struct deed *deed = zalloc(sizeof *deed + past + undone + reads + written);
    uint8_t *at = (uint8_t *)(deed + 1);
    *deed = (struct deed){.id = update->id,
                          .past = {update->past.floor, update->past.count, (void *)at},
                          .read_count = bundle->read_count,
                          .write_count = write_count,
                          .undone_count = bundle->undone_count};
    if (past)
        memcpy(at, update->past.last, past);
    deed->undone = (const void *)(at += past);
    if (undone)
        memcpy(at, bundle->undone, undone);
    deed->reads = (const void *)(at += undone);
    if (reads)
        memcpy(at, bundle->reads, reads);
    deed->writes = (const void *)(at += reads);
    if (written)
        memcpy(at, writes, written);
    return deed;
}

struct deed *deed_with(const struct update *update, const uint64_t *writes, uint32_t count)
{
    struct bundle bundle;
    struct deed *deed = NULL;
    struct arena arena;
    arena_init(&arena);
    if (bundle_decode(update->change, &arena, &bundle) == OK)
        deed = deed_new(update, &bundle, writes, count);
    arena_free(&arena);
    return deed;
}

struct deed *deed_of(const struct update *update, const struct fs_volume *volume)
{
    struct bundle bundle = {.count = 1, .changes = &update->change};
    struct names names = {.volume = volume};
    struct deed *deed = NULL;
    struct arena arena;
    arena_init(&arena);
    bool several = bundle_is(update->change);
    enum err err = several ? bundle_decode(update->change, &arena, &bundle) : OK;
    if (err != OK)
        bundle.count = 0;
    uint64_t *writes = ARENA_ARRAY(&arena, uint64_t, (size_t)bundle.count * NAMES_MOST + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; err == OK && i < bundle.count; i++) {
        struct apart_change change;
        err = change_decode(bundle.changes[i], &arena, &change);
        if (err == OK)
            names_written(&change, &names);
        for (uint32_t k = 0; err == OK && k < names.count; k++)
            writes[count++] = names.list[k];
    }
    if (err == OK) {
        deed = deed_new(update, &bundle, writes, make_unique(writes, count));
        deed->transaction = several;
    }
    arena_free(&arena);
    return deed;
}
