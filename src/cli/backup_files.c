/* SPDX-License-Identifier: MIT
 *
 * backup_files.c: see backup_files.h.
 */
#include "cli/backup_files.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "admin/admin.h"
#include "admin/hint.h"
#include "backup/restore_plan.h"
#include "core/base/assert.h"
#include "io/json_name.h"
#include "node/mount/time_text.h"

struct row {
    const struct tree_node *node;
    char *path;
};

struct listing {
    struct row *rows;
    size_t count;
    struct text above; /* the path of the directory above the tree: "", or "a/b/" */
    struct text path;
};

/* --- the rows --- */

/* Reads the path as bt_reach does. */
static void find_above(const char *only, struct text *above)
{
    size_t before_last = 0;
    for (size_t len; *only; only += len + (only[len] == '/')) {
        len = strcspn(only, "/");
        if (!len || (len == 1 && *only == '.'))
            continue;
        before_last = above->len;
        text_add(above, "%.*s/", (int)len, only);
    }
    if (above->len)
        above->data[above->len = before_last] = 0;
}

static void add_row(struct listing *l, const struct tree_node *node, const struct tree_node *dir,
                    struct bytes name)
{
    if (!name.len)
        return;
    text_clear(&l->path);
    text_add(&l->path, "%s", text_string(&l->above));
    plan_add_path(&l->path, dir, (const char *)name.data);
    l->rows[l->count++] = (struct row){node, allocated(strdup(l->path.data))};
}

/* A slash comes before all other bytes, so a directory is followed by its contents. */
static int by_path(const void *a, const void *b)
{
    const uint8_t *x = (const uint8_t *)((const struct row *)a)->path;
    const uint8_t *y = (const uint8_t *)((const struct row *)b)->path;
    for (; *x && *x == *y; x++)
        y++;
    return (*x == '/' ? 1 : 2 * *x) - (*y == '/' ? 1 : 2 * *y);
}

static void find_rows(const struct tree *tree, struct listing *l)
{
    l->rows =
        zarray((size_t)tree->dir_count + tree->file_count + tree->link_count + 1, sizeof *l->rows);
    for (uint32_t i = 0; i < tree->dir_count; i++)
        add_row(l, tree->dirs[i], tree->dirs[i]->dir, tree->dirs[i]->name);
    for (uint32_t i = 0; i < tree->file_count; i++)
        add_row(l, tree->files[i], tree->files[i]->dir, tree->files[i]->name);
    for (uint32_t i = 0; i < tree->link_count; i++)
        add_row(l, tree->links[i].node, tree->links[i].dir, tree->links[i].name);
    qsort(l->rows, l->count, sizeof *l->rows, by_path);
}

/* --- printing them --- */

struct file_type {
    uint32_t bits;
    char letter;
    const char *name;
};

static struct file_type type_of(uint32_t mode)
{
    static const struct file_type types[] = {
        {S_IFREG, '-', "file"},        {S_IFDIR, 'd', "directory"},
        {S_IFLNK, 'l', "symlink"},     {S_IFIFO, 'p', "fifo"},
        {S_IFSOCK, 's', "socket"},     {S_IFCHR, 'c', "character-device"},
        {S_IFBLK, 'b', "block-device"}};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (types[i].bits == (mode & S_IFMT))
            return types[i];
    return (struct file_type){0, '?', "unknown"};
}

/* As ls -l. */
static const char *print_mode(uint32_t mode, char out[11])
{
    out[0] = type_of(mode).letter;
    for (unsigned i = 0; i < 9; i++)
        out[1 + i] = (mode & (0400u >> i) ? "rwxrwxrwx" : "---------")[i];
    for (unsigned i = 0; i < 3; i++)
        if (mode & (04000u >> i))
            out[3 + 3 * i] = (out[3 + 3 * i] == 'x' ? "sst" : "SST")[i];
    out[10] = 0;
    return out;
}

static const char *print_mtime(int64_t ns, char out[TIME_TEXT_MAX])
{
    return time_print_seconds((uint64_t)(ns / 1000000000 - (ns % 1000000000 < 0)), out);
}

static void print_table(const struct listing *l)
{
    static const char *const heads[] = {"MODE", "OWNER", "SIZE", "MODIFIED", "PATH", NULL};
    struct table table = {.columns = 5, .indent = ""};
    char mode[11], size[32], when[TIME_TEXT_MAX];
    for (const struct row *row = l->rows; row < l->rows + l->count; row++) {
        const struct backup_item *item = &row->node->item;
        const struct fs_attr *attr = &item->attr;
        const bool is_link = S_ISLNK(attr->mode);
        table_cell(&table, "%s", print_mode(attr->mode, mode));
        table_cell(&table, "%u:%u", attr->uid, attr->gid);
        table_cell(&table, "%s",
                   S_ISREG(attr->mode) ? print_bytes(attr->size, size, sizeof size) : "");
        table_cell(&table, "%s", print_mtime(attr->mtime, when));
        table_cell(&table, "%s%s%s%s", shell_word(row->path),
                   S_ISDIR(attr->mode) ? "/"
                   : is_link           ? " -> "
                                       : "",
                   is_link ? shell_word((const char *)item->target.data) : "",
                   row->node->torn ? " (INCOMPLETE)" : "");
    }
    table_print(&table, heads);
}

static json_t *row_json(const struct row *row)
{
    const struct backup_item *item = &row->node->item;
    const struct fs_attr *attr = &item->attr;
    json_t *json = json_pack(
        "{s:o, s:s, s:I, s:I, s:I, s:I, s:I, s:b}", "path", json_name(row->path), "type",
        type_of(attr->mode).name, "size", (json_int_t)(S_ISREG(attr->mode) ? attr->size : 0),
        "mode", (json_int_t)(attr->mode & 07777), "uid", (json_int_t)attr->uid, "gid",
        (json_int_t)attr->gid, "mtime_ns", (json_int_t)attr->mtime, "incomplete", row->node->torn);
    if (S_ISLNK(attr->mode))
        json_object_set_new(json, "target", json_name((const char *)item->target.data));
    return json;
}

static json_t *listing_json(const struct listing *l, const struct backup_begin *begin,
                            bool is_sound)
{
    char volume[BACKUP_NAME_MAX + 1];
    json_t *files = json_array();
    for (size_t i = 0; i < l->count; i++)
        json_array_append_new(files, row_json(&l->rows[i]));
    snprintf(volume, sizeof volume, "%.*s", (int)begin->name.len, (const char *)begin->name.data);
    return json_pack("{s:b, s:o, s:I, s:f, s:o}", "ok", is_sound, "volume", json_name(volume),
                     "number", (json_int_t)begin->number, "made", (double)begin->made / 1e9,
                     "files", files);
}

void backup_print_files(const struct arguments *arguments, const struct chain *chain,
                        const char *only, bool is_sound)
{
    struct listing l = {0};
    find_above(only, &l.above);
    find_rows(&chain->tree, &l);
    if (option_given(arguments, "--json"))
        print_json(listing_json(&l, archive_begin(chain->archives[0]), is_sound));
    else
        print_table(&l);
    for (size_t i = 0; i < l.count; i++)
        free(l.rows[i].path);
    free(l.rows);
    text_free(&l.above);
    text_free(&l.path);
}
