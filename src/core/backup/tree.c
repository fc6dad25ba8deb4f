/* SPDX-License-Identifier: MIT
 *
 * tree.c: see tree.h.
 */
#include "core/backup/tree.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define ROOT_INO 1u

struct tree_part {
    struct tree_part *next;
    uint32_t count;
    const struct backup_name *names; /* or: */
    const uint64_t *runs;
};

void bt_init(struct tree *tree)
{
    *tree = (struct tree){0};
    arena_init(&tree->arena);
}

void bt_free(struct tree *tree)
{
    arena_free(&tree->arena);
    hash_free(&tree->nodes);
    free(tree->dirs);
    free(tree->files);
    free(tree->links);
    *tree = (struct tree){0};
}

/* --- by inode --- */

struct by_ino {
    uint64_t ino;
    struct tree_node *node;
};
static const struct hash_shape by_ino = {sizeof(uint64_t), sizeof(struct by_ino)};

struct tree_node *bt_find(const struct tree *tree, uint64_t ino)
{
    const struct by_ino *entry = hash_find(&tree->nodes, by_ino, &ino);
    return entry ? entry->node : NULL;
}

/* --- adding --- */

static struct bytes keep(struct tree *tree, struct bytes bytes)
{
    return (struct bytes){arena_copy(&tree->arena, bytes.data, bytes.len), bytes.len};
}

static void add_item(struct tree *tree, const struct backup_item *item)
{
    struct by_ino *entry = hash_add(&tree->nodes, by_ino, &item->attr.ino, NULL);
    tree->latest = NULL;
    tree->latest_ino = item->attr.ino;
    if (entry->node) /* BT1 */
        return;
    struct tree_node *node = ARENA_NEW(&tree->arena, struct tree_node);
    struct backup_attribute *list =
        ARENA_ARRAY(&tree->arena, struct backup_attribute, item->attribute_count);
    node->item = *item;
    node->item.target = keep(tree, item->target);
    node->item.attributes = list;
    for (uint32_t i = 0; i < item->attribute_count; i++)
        list[i] = (struct backup_attribute){keep(tree, item->attributes[i].name),
                                            keep(tree, item->attributes[i].value)};
    node->age = tree->age;
    entry->node = tree->latest = node;
}

static struct tree_part *add_part(struct tree *tree, uint32_t count)
{
    struct tree_part *part = ARENA_NEW(&tree->arena, struct tree_part);
    struct tree_node *node = tree->latest;
    part->count = count;
    if (node->last)
        node->last->next = part;
    else
        node->first = part;
    return node->last = part;
}

static void add_names(struct tree *tree, const struct backup_record *record)
{
    struct backup_name *names = ARENA_ARRAY(&tree->arena, struct backup_name, record->count);
    for (uint32_t i = 0; i < record->count; i++)
        names[i] = (struct backup_name){keep(tree, record->names[i].name), record->names[i].ino};
    add_part(tree, record->count)->names = names;
}

enum err bt_add(struct tree *tree, const struct backup_record *record)
{
    const struct tree_node *node = tree->latest;
    if (record->kind == BACKUP_ITEM)
        add_item(tree, &record->item);
    if (record->kind != BACKUP_NAMES && record->kind != BACKUP_MAP)
        return OK;
    if (record->ino != tree->latest_ino)
        return ERR_DECODE;
    if (!node)
        return OK;
    if (record->kind == BACKUP_NAMES ? !bt_is_dir(node) : bt_is_dir(node) || !node->item.mapped)
        return ERR_DECODE;
    if (record->kind == BACKUP_NAMES)
        add_names(tree, record);
    else
        add_part(tree, record->count)->runs =
            arena_copy(&tree->arena, record->numbers, record->count * sizeof *record->numbers);
    return OK;
}

void bt_older(struct tree *tree)
{
    tree->age++;
    tree->latest = NULL;
    tree->latest_ino = 0;
}

/* --- what has a name --- */

static enum err reach(struct tree *tree, struct tree_node *dir, const struct backup_name *name)
{
    struct tree_node *node = bt_find(tree, name->ino);
    if (!node || (node->reached && bt_is_dir(node)))
        return ERR_CORRUPT;
    if (node->reached) {
        tree->links = grow(tree->links, tree->link_count, &tree->link_room, sizeof *tree->links);
        tree->links[tree->link_count++] = (struct tree_link){node, dir, name->name};
        return OK;
    }
    node->reached = true;
    node->dir = dir;
    node->depth = (dir ? dir->depth : 0) + (name->name.len > 0);
    node->name = name->name;
    if (bt_is_dir(node)) {
        tree->dirs = grow(tree->dirs, tree->dir_count, &tree->dir_room, sizeof(void *));
        tree->dirs[tree->dir_count++] = node;
    } else {
        tree->files = grow(tree->files, tree->file_count, &tree->file_room, sizeof(void *));
        tree->files[tree->file_count++] = node;
    }
    return OK;
}

static const struct backup_name *look_up(const struct tree_node *dir, struct bytes name)
{
    for (const struct tree_part *part = dir->first; part; part = part->next)
        for (uint32_t i = 0; i < part->count; i++)
            if (part->names[i].name.len == name.len &&
                memcmp(part->names[i].name.data, name.data, name.len) == 0)
                return &part->names[i];
    return NULL;
}

static enum err find_top(const struct tree *tree, const char *path, struct backup_name *top)
{
    *top = (struct backup_name){bytes_from(""), ROOT_INO};
    while (*path) {
        size_t len = strcspn(path, "/");
        const struct tree_node *dir = bt_find(tree, top->ino);
        const struct backup_name *name = NULL;
        if (len && !(len == 1 && *path == '.')) {
            if (dir && bt_is_dir(dir))
                name = look_up(dir, (struct bytes){(const uint8_t *)path, len});
            if (!name)
                return ERR_NOENT;
            *top = *name;
        }
        path += len + (path[len] == '/');
    }
    return OK;
}

static int by_inode(const void *a, const void *b)
{
    uint64_t x = (*(struct tree_node *const *)a)->item.attr.ino;
    uint64_t y = (*(struct tree_node *const *)b)->item.attr.ino;
    return (x > y) - (x < y);
}

/* Depth first, so that each directory is near the one before it. */
static enum err reach_below(struct tree *tree)
{
    uint32_t *stack = NULL, count = 0, room = 0; /* places in `dirs` */
    enum err err = OK;
    for (uint32_t stacked = 0; stacked < tree->dir_count || count > 0;) {
        for (uint32_t i = tree->dir_count; i > stacked; i--) {
            stack = grow(stack, count, &room, sizeof *stack);
            stack[count++] = i - 1;
        }
        stacked = tree->dir_count;
        struct tree_node *dir = tree->dirs[stack[--count]];
        for (const struct tree_part *part = dir->first; part; part = part->next)
            for (uint32_t k = 0; k < part->count; k++)
                if (reach(tree, dir, &part->names[k]) != OK)
                    err = ERR_CORRUPT;
    }
    free(stack);
    return err;
}

enum err bt_reach(struct tree *tree, const char *path)
{
    struct backup_name top;
    enum err err = find_top(tree, path, &top);
    if (err == OK)
        err = reach(tree, NULL, &top);
    if (reach_below(tree) != OK)
        err = ERR_CORRUPT;
    if (tree->file_count)
        qsort(tree->files, tree->file_count, sizeof(void *), by_inode);
    return err;
}

/* --- what is known of one --- */

enum err bt_tell(const struct tree_node *node,
                 enum err (*each)(void *ctx, const struct backup_record *record), void *ctx)
{
    uint64_t ino = node->item.attr.ino;
    enum err err =
        each(ctx, &(struct backup_record){.kind = BACKUP_ITEM, .ino = ino, .item = node->item});
    for (const struct tree_part *part = node->first; part && err == OK; part = part->next)
        err = each(ctx, &(struct backup_record){.kind = part->runs ? BACKUP_MAP : BACKUP_NAMES,
                                                .ino = ino,
                                                .names = part->names,
                                                .numbers = part->runs,
                                                .count = part->count});
    return err;
}

void bt_spans(const struct tree_node *node, struct spans *spans)
{
    uint64_t size = node->item.attr.size, at = 0;
    bool data = false;
    if (!node->item.mapped) {
        spans_add(spans, 0, size);
        return;
    }
    for (const struct tree_part *part = node->first; part; part = part->next)
        for (uint32_t i = 0; i < part->count && at < size; i++, data = !data) {
            uint64_t to = at + part->runs[i] * BACKUP_UNIT;
            to = to < size ? to : size;
            if (data)
                spans_add(spans, at, to);
            at = to;
        }
}
