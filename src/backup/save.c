/* SPDX-License-Identifier: MIT
 *
 * save.c: see save.h. First all that has changed is listed, with names and attributes; then the
 * data of files is read, in the order of their inodes.
 */
#include "backup/save.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/replica/changes.h"
#include "core/replica/reconcile/ino_set.h"

#define READ_BYTES  FS_IO_MAX
#define AHEAD_BYTES (UINT64_C(8) << 20) /* that are asked for at once */
#define LIST_MOST   BACKUP_LIST_MAX
#define DIR_TYPE    0040000u
#define LINK_TYPE   0120000u
#define FILE_TYPE   0100000u
#define TYPE        0170000u

struct piece {
    uint64_t ino, from, to;
};

/* --- what goes wrong --- */

/* With one file, and not with all. */
static bool is_of_file(enum err err)
{
    return err == ERR_ACCES || err == ERR_PERM || err == ERR_CORRUPT || err == ERR_IO ||
           err == ERR_STALE || err == ERR_DAMAGED_RECORD || err == ERR_CHUNK;
}

/* The next backup looks at it, whether it has changed or not. */
static void leave(struct save *save, uint64_t ino)
{
    save->left = grow(save->left, save->left_count, &save->left_room, sizeof *save->left);
    save->left[save->left_count++] = ino;
}

/* OK: the backup goes on without it. */
static enum err leave_out(struct save *save, uint64_t ino, enum err err)
{
    if (!is_of_file(err))
        return err;
    if (save->left_count && save->left[save->left_count - 1] == ino)
        return OK;
    leave(save, ino);
    save->troubles++;
    save->trouble(save->ctx, ino, err);
    return OK;
}

/* A lazy replica of release 0.2 mixes later changes into what is read, so its listings need not
 * agree with its inodes. Its backups are full ones, which must hold an inode for every name. */
static bool checks_names(const struct save *save)
{
    return !source_has_common_stamps(save->source) && !save->since;
}

static void report_dangling(struct save *save)
{
    for (uint32_t i = 0; i < save->named.table.count; i++) {
        uint64_t ino = ino_set_at(&save->named, i);
        if (ino_set_has(&save->saved, ino))
            continue;
        save->troubles++;
        save->trouble(save->ctx, ino, ERR_STALE);
    }
}

/* --- data to be copied --- */

/* Older data is in earlier backups, unless those lack the inode. 0: all of it is copied. */
static uint64_t data_since(const struct save *save)
{
    return save->retrying ? 0 : save->since;
}

/* Has an interrupted upload sent the page at this offset, which was last changed at `stamp`? */
static bool is_uploaded(const struct save *save, uint64_t ino, uint64_t offset, uint64_t stamp)
{
    const uint64_t state = save->retrying ? 0 : resume_state_of(save->resume, ino, offset);
    return state && stamp <= state;
}

static void add_piece(struct save *save, uint64_t ino, uint64_t from, uint64_t to)
{
    struct piece *last = save->piece_count ? &save->pieces[save->piece_count - 1] : NULL;
    if (from >= to)
        return;
    if (last && last->ino == ino && last->to == from) {
        last->to = to;
        return;
    }
    save->pieces = grow(save->pieces, save->piece_count, &save->piece_room, sizeof *save->pieces);
    save->pieces[save->piece_count++] = (struct piece){ino, from, to};
}

/* A MAP as it grows. */
struct map {
    struct save *save;
    const struct fs_attr *attr;
    uint64_t runs[LIST_MOST];
    uint32_t count;
    uint64_t at, from, to; /* what has been said ends at `at`; data that has not: from, to */
};

static enum err put_map(struct map *map)
{
    struct backup_record record = {
        .kind = BACKUP_MAP, .ino = map->attr->ino, .numbers = map->runs, .count = map->count};
    map->count = 0;
    return archive_put(map->save->out, &record);
}

static enum err add_run(struct map *map, uint64_t from, uint64_t to)
{
    enum err err = OK;
    if (from == map->to && from) {
        map->to = to;
        return OK;
    }
    if (map->to) {
        map->runs[map->count++] = map->from - map->at;
        map->runs[map->count++] = map->to - map->from;
        map->at = map->to;
    }
    if (map->count + 2 > LIST_MOST)
        err = put_map(map);
    map->from = from;
    map->to = to;
    return err;
}

static enum err add_block(struct map *map, struct cursor *c)
{
    uint64_t first = get_u64(c) * BLOCK_PAGES, size = map->attr->size;
    uint32_t pages = get_u32(c);
    const uint64_t stamp = get_u64(c);
    enum err err = OK;
    for (uint32_t i = 0, end; i < BLOCK_PAGES && err == OK; i = end) {
        bool data = pages >> i & 1;
        for (end = i + 1; end < BLOCK_PAGES && (pages >> end & 1) == data; end++)
            ;
        if (!data)
            continue;
        const uint64_t from = (first + i) * PAGE_BYTES, limit = (first + end) * PAGE_BYTES;
        const uint64_t to = limit < size ? limit : size;
        err = add_run(map, first + i, first + end);
        if (stamp <= data_since(map->save) || from >= to)
            continue;
        if (is_uploaded(map->save, map->attr->ino, to - 1, stamp))
            map->save->reused += to - from;
        else
            add_piece(map->save, map->attr->ino, from, to);
    }
    return err;
}

/* --- questions about one inode --- */

/* Is it to be asked where its data lies, and since when? Else all of it is copied. */
static bool wants_map(const struct save *save, const struct fs_attr *attr)
{
    uint64_t full = (attr->size + PAGE_BYTES - 1) / PAGE_BYTES * (PAGE_BYTES / 512);
    return (attr->mode & TYPE) == FILE_TYPE && attr->size > 0 &&
           (attr->blocks < full || data_since(save) || is_uploaded(save, attr->ino, 0, 0));
}

static struct ask *ask_first(struct save *save, const struct fs_attr *attr)
{
    struct fs_op op = {.ino = attr->ino};
    if ((attr->mode & TYPE) == DIR_TYPE) {
        op.code = FS_READDIR;
        op.length = LIST_MOST;
    } else if ((attr->mode & TYPE) == LINK_TYPE) {
        op.code = FS_READLINK;
    } else if (wants_map(save, attr)) {
        op.code = FS_SEEK;
        op.flags = FS_SEEK_BLOCKS;
        if (source_has_common_stamps(save->source) && !source_is_byzantine(save->source))
            op.length = data_since(save); /* asks for the changed pages: changes.h */
    } else {
        return NULL;
    }
    return source_ask(save->source, &op);
}

/* The same from further on, in its place. */
static enum err ask_next(struct save *save, struct ask **ask, uint64_t offset)
{
    struct fs_op op = {.code = (*ask)->request.op.code,
                       .ino = (*ask)->request.op.ino,
                       .flags = (*ask)->request.op.flags,
                       .length = (*ask)->request.op.length,
                       .offset = offset};
    source_done(*ask);
    *ask = source_ask(save->source, &op);
    return source_await(*ask);
}

static struct bytes keep(struct save *save, struct bytes bytes)
{
    return (struct bytes){arena_copy(&save->arena, bytes.data, bytes.len), bytes.len};
}

static enum err ask_value(struct save *save, const struct fs_op *op, struct bytes *value)
{
    struct ask *ask = source_ask(save->source, op);
    enum err err = source_await(ask);
    if (err == OK)
        *value = keep(save, ask->request.result.value);
    source_done(ask);
    return err;
}

static enum err add_attributes(struct save *save, struct backup_item *item)
{
    uint64_t ino = item->attr.ino;
    struct bytes names;
    enum err err = ask_value(save, &(struct fs_op){.code = FS_LISTXATTR, .ino = ino}, &names);
    if (err != OK)
        return err;
    struct backup_attribute *list = ARENA_ARRAY(&save->arena, struct backup_attribute, names.len);
    for (size_t at = 0; at < names.len && err == OK;) {
        size_t len = strnlen((const char *)names.data + at, names.len - at);
        struct backup_attribute *one = &list[item->attribute_count];
        one->name = (struct bytes){names.data + at, len};
        err = ask_value(save, &(struct fs_op){.code = FS_GETXATTR, .ino = ino, .name = one->name},
                        &one->value);
        item->attribute_count += err == OK;
        err = err == ERR_NODATA ? OK : err;
        at += len + 1;
    }
    item->attributes = list;
    return err;
}

/* --- one inode --- */

static enum err put_names(struct save *save, struct ask **ask)
{
    uint64_t ino = (*ask)->request.op.ino, last = 0;
    for (;;) {
        const struct fs_result *result = &(*ask)->request.result;
        struct backup_name *names =
            arena_alloc(&save->arena, sizeof *names * (result->entry_count + 1));
        uint32_t count = 0;
        for (uint32_t i = 0; i < result->entry_count; i++) {
            last = result->entries[i].cookie;
            if (last > 2) /* behind "." and ".." */
                names[count++] =
                    (struct backup_name){result->entries[i].name, result->entries[i].attr.ino};
        }
        for (uint32_t i = 0; i < count && checks_names(save); i++)
            ino_set_add(&save->named, names[i].ino);
        struct backup_record record = {
            .kind = BACKUP_NAMES, .ino = ino, .names = names, .count = count};
        enum err err = count ? archive_put(save->out, &record) : OK;
        if (err != OK || result->end || !result->entry_count)
            return err;
        err = ask_next(save, ask, last);
        if (err != OK)
            return leave_out(save, ino, err);
    }
}

static enum err put_blocks(struct save *save, const struct fs_attr *attr, struct ask **ask)
{
    struct map *map = zalloc(sizeof *map);
    map->save = save;
    map->attr = attr;
    enum err err = OK;
    for (;;) {
        const struct fs_result *result = &(*ask)->request.result;
        struct cursor c = cursor_over(result->value.data, result->value.len);
        uint64_t next = result->next_block;
        while (err == OK && cursor_left(&c) > 0 && !c.bad)
            err = add_block(map, &c);
        if (err != OK || !next)
            break;
        err = ask_next(save, ask, next);
    }
    if (err == OK)
        err = add_run(map, UINT64_MAX, UINT64_MAX); /* says what was the last */
    if (err == OK && map->count)
        err = put_map(map);
    free(map);
    return err == OK ? OK : leave_out(save, attr->ino, err);
}

/* A name is of no use without its inode, which a bound machine gets only by searching. */
static enum err may_search(struct save *save, uint64_t dir)
{
    struct bytes ignored;
    if (!source_is_bound(save->source))
        return OK;
    return ask_value(save, &(struct fs_op){.code = FS_ACCESS, .ino = dir, .mask = 1}, &ignored);
}

static enum err put_item(struct save *save, const struct fs_entry *entry, struct ask **first)
{
    struct backup_item item = {.attr = entry->attr};
    uint32_t type = item.attr.mode & TYPE;
    enum err err = *first ? source_await(*first) : OK, attributes = OK;
    if (type == DIR_TYPE && err == OK)
        err = may_search(save, item.attr.ino);
    item.mapped = type == FILE_TYPE && *first && err == OK;
    if (type == LINK_TYPE && err == OK)
        item.target = (*first)->request.result.value;
    if (entry->name.len == 1 && entry->name.data[0] == 'x')
        attributes = add_attributes(save, &item);
    enum err put = archive_put(
        save->out,
        &(struct backup_record){.kind = BACKUP_ITEM, .ino = item.attr.ino, .item = item});
    save->items++;
    if (checks_names(save))
        ino_set_add(&save->saved, item.attr.ino);
    if (put != OK)
        return put;
    if (err != OK || attributes != OK)
        return leave_out(save, item.attr.ino, err != OK ? err : attributes);
    if (type == DIR_TYPE)
        return put_names(save, first);
    if (item.mapped)
        return put_blocks(save, &item.attr, first);
    if (type == FILE_TYPE)
        add_piece(save, item.attr.ino, 0, item.attr.size);
    return OK;
}

/* --- all that have changed --- */

static int compare_ino(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* What the backup before could not read is there already; what has no name is of no use yet. */
static bool is_new(const struct save *save, const struct fs_entry *entry)
{
    return entry->attr.nlink && (save->retrying || !save->again_count ||
                                 !bsearch(&entry->attr.ino, save->again, save->again_count,
                                          sizeof *save->again, compare_ino));
}

static enum err put_page(struct save *save, const struct fs_result *page)
{
    struct ask *asks[SOURCE_WINDOW] = {NULL};
    uint32_t asked = 0;
    enum err err = OK;
    for (uint32_t i = 0; i < page->entry_count && err == OK; i++) {
        for (; asked < page->entry_count && asked < i + SOURCE_WINDOW; asked++)
            asks[asked % SOURCE_WINDOW] = is_new(save, &page->entries[asked])
                                              ? ask_first(save, &page->entries[asked].attr)
                                              : NULL;
        struct ask **ask = &asks[i % SOURCE_WINDOW];
        if (is_new(save, &page->entries[i]))
            err = put_item(save, &page->entries[i], ask);
        else if (!page->entries[i].attr.nlink)
            leave(save, page->entries[i].attr.ino);
        if (*ask)
            source_done(*ask);
        *ask = NULL;
        arena_reset(&save->arena);
    }
    for (uint32_t i = 0; i < SOURCE_WINDOW; i++)
        if (asks[i])
            source_done(asks[i]);
    return err;
}

static struct ask *ask_page(struct save *save, uint32_t kind, uint64_t ino, uint64_t block)
{
    return source_ask(save->source,
                      &(struct fs_op){.code = FS_SEEK,
                                      .flags = FS_SEEK_CHANGES,
                                      .ino = ino,
                                      .changes = {.kind = kind,
                                                  .nameless = source_revives(save->source),
                                                  .since = save->since,
                                                  .block = block}});
}

/* The next page is on its way while this one is worked on. */
static enum err put_changed(struct save *save, uint32_t kind)
{
    struct ask *page = ask_page(save, kind, 0, 0);
    enum err err = OK;
    while (page && err == OK) {
        struct ask *next = NULL;
        err = source_await(page);
        const struct fs_result *result = &page->request.result;
        if (err == OK && result->next_ino)
            next = ask_page(save, kind, result->next_ino, result->next_sub);
        if (err == OK)
            err = put_page(save, result);
        if (err == OK)
            err = save->progress(save->ctx, save);
        source_done(page);
        page = next;
    }
    if (page)
        source_done(page);
    return err;
}

static enum err put_again(struct save *save)
{
    enum err err = OK;
    save->retrying = true;
    for (uint32_t i = 0; i < save->again_count && err == OK; i++) {
        struct ask *ask =
            source_ask(save->source, &(struct fs_op){.code = FS_GETATTR, .ino = save->again[i]});
        err = source_await(ask);
        struct fs_entry entry = {.name = bytes_from("x"), .attr = ask->request.result.attr};
        source_done(ask);
        struct fs_result page = {.entries = &entry, .entry_count = 1};
        if (err == OK)
            err = put_page(save, &page);
        else if (err == ERR_STALE)
            err = OK; /* it is gone */
        else if (err != OK)
            err = leave_out(save, save->again[i], err);
    }
    save->retrying = false;
    return err;
}

/* --- all that can be found by names --- */

struct walk {
    uint64_t *dirs; /* that were found, in that order */
    uint32_t count, room;
    struct ino_set linked; /* files with several names that were found */
};

/* Saves the inodes of the entries that are new to the walk. */
static enum err put_found(struct save *save, struct walk *walk, const struct fs_result *listing)
{
    struct fs_entry *entries = zarray(listing->entry_count + 1, sizeof *entries);
    struct fs_result page = {.entries = entries};
    for (uint32_t i = 0; i < listing->entry_count; i++) {
        const struct fs_attr *attr = &listing->entries[i].attr;
        if (listing->entries[i].cookie <= 2 || ino_set_has(&walk->linked, attr->ino))
            continue;
        if ((attr->mode & TYPE) == DIR_TYPE) {
            walk->dirs = grow(walk->dirs, walk->count, &walk->room, sizeof *walk->dirs);
            walk->dirs[walk->count++] = attr->ino;
        } else if (attr->nlink > 1) {
            ino_set_add(&walk->linked, attr->ino);
        }
        entries[page.entry_count++] = (struct fs_entry){.name = bytes_from("x"), .attr = *attr};
    }
    enum err err = put_page(save, &page);
    free(entries);
    return err;
}

static enum err put_directory(struct save *save, struct walk *walk, uint64_t dir)
{
    struct fs_op op = {
        .code = FS_READDIR, .ino = dir, .flags = FS_READDIR_PLUS, .length = LIST_MOST};
    enum err unread = may_search(save, dir), err = OK;
    for (bool end = false; !end && unread == OK && err == OK;) {
        struct ask *ask = source_ask(save->source, &op);
        const struct fs_result *listing = &ask->request.result;
        unread = source_await(ask);
        end = unread != OK || listing->end || !listing->entry_count;
        if (unread == OK)
            err = put_found(save, walk, listing);
        if (!end)
            op.offset = listing->entries[listing->entry_count - 1].cookie;
        source_done(ask);
        if (err == OK)
            err = save->progress(save->ctx, save);
    }
    if (err != OK || unread == OK || unread == ERR_ACCES) /* put_item has reported that one */
        return err;
    return leave_out(save, dir, unread);
}

/* Replicas list the changed inodes only to machines that may see all of them. */
static enum err put_reachable(struct save *save)
{
    struct walk walk = {0};
    INVARIANT(save->since == 0);
    struct ask *ask =
        source_ask(save->source, &(struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO});
    enum err err = source_await(ask);
    const struct fs_entry root = {.cookie = UINT64_MAX, .attr = ask->request.result.attr};
    source_done(ask);
    if (err == OK)
        err = put_found(save, &walk, &(struct fs_result){.entries = &root, .entry_count = 1});
    for (uint32_t i = 0; i < walk.count && err == OK; i++)
        err = put_directory(save, &walk, walk.dirs[i]);
    free(walk.dirs);
    ino_set_free(&walk.linked);
    return err;
}

/* --- data --- */

static int compare_piece(const void *a, const void *b)
{
    const struct piece *x = a, *y = b;
    if (x->ino != y->ino)
        return x->ino < y->ino ? -1 : 1;
    return (x->from > y->from) - (x->from < y->from);
}

/* The next part of what is to be copied, or NULL. */
static struct ask *ask_data(struct save *save, uint32_t *i)
{
    if (*i == save->piece_count)
        return NULL;
    struct piece *piece = &save->pieces[*i];
    struct fs_op op = {.code = FS_READ, .ino = piece->ino, .offset = piece->from};
    op.length = READ_BYTES - piece->from % BLOCK_SIZE;
    if (op.length > piece->to - piece->from)
        op.length = piece->to - piece->from;
    piece->from += op.length;
    *i += piece->from == piece->to;
    return source_ask(save->source, &op);
}

static enum err put_data(struct save *save, struct ask *ask)
{
    const struct fs_op *op = &ask->request.op;
    enum err err = source_await(ask);
    uint64_t ino = op->ino, length = ask->request.result.length;
    if (err == OK && length != op->length)
        err = ERR_CORRUPT;
    struct backup_record record = {
        .kind = BACKUP_DATA, .ino = ino, .offset = op->offset, .data = {ask->data, length}};
    save->bytes += err == OK ? length : 0;
    err = err == OK ? archive_put(save->out, &record) : leave_out(save, ino, err);
    source_done(ask);
    return err;
}

static enum err put_all_data(struct save *save)
{
    struct ask *asks[SOURCE_WINDOW];
    uint32_t first = 0, last = 0, i = 0;
    uint64_t ahead = 0;
    enum err err = OK;
    if (save->piece_count)
        qsort(save->pieces, save->piece_count, sizeof *save->pieces, compare_piece);
    do {
        while (err == OK && last - first < SOURCE_WINDOW && ahead < AHEAD_BYTES &&
               i < save->piece_count) {
            struct ask *ask = ask_data(save, &i);
            ahead += ask->request.op.length;
            asks[last++ % SOURCE_WINDOW] = ask;
        }
        if (first == last)
            break;
        struct ask *ask = asks[first++ % SOURCE_WINDOW];
        ahead -= ask->request.op.length;
        if (err == OK)
            err = put_data(save, ask);
        else
            source_done(ask);
        if (err == OK)
            err = save->progress(save->ctx, save);
    } while (true);
    return err;
}

/* --- --- */

static enum err put_items(struct save *save)
{
    arena_init(&save->arena);
    enum err err = put_again(save);
    if (err == OK)
        err = source_is_bound(save->source) ? put_reachable(save) : put_changed(save, OBJECT_INODE);
    if (err == OK && save->since)
        err = put_changed(save, OBJECT_BLOCK);
    for (uint32_t i = 0; i < save->piece_count; i++)
        save->total += save->pieces[i].to - save->pieces[i].from;
    return err;
}

static void release(struct save *save)
{
    arena_free(&save->arena);
    ino_set_free(&save->named);
    ino_set_free(&save->saved);
    free(save->pieces);
    save->pieces = NULL;
}

enum err save_volume(struct save *save)
{
    enum err err = put_items(save);
    if (err == OK)
        err = put_all_data(save);
    if (err == OK && !save->troubles)
        report_dangling(save);
    if (err == OK)
        err = archive_put_again(save->out, save->left, save->left_count);
    if (err == OK)
        err = archive_finish(save->out, save->items, save->bytes);
    release(save);
    return err;
}

enum err save_survey(struct save *save)
{
    enum err err = put_items(save);
    release(save);
    return err;
}

void save_free(struct save *save)
{
    free(save->left);
    save->left = NULL;
}
