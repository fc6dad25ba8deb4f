/* SPDX-License-Identifier: MIT
 *
 * look.c: `pactfs backup --list` and `--check`; see backup.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/hint.h"
#include "backup/backup.h"
#include "backup/chain.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/mount/time_text.h"

/* --- list --- */

static bool first_of_volume(const struct shelf *shelf, uint32_t i)
{
    return i == 0 || memcmp(shelf->list[i].begin.volume, shelf->list[i - 1].begin.volume,
                            sizeof shelf->list[i].begin.volume) != 0;
}

static json_t *shelf_json(const struct shelf *shelf)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < shelf->count; i++) {
        const struct shelved *one = &shelf->list[i];
        json_array_append_new(list, json_pack("{s:o, s:I, s:f, s:b, s:b, s:I, s:o}", "volume",
                                              json_name(one->name), "number",
                                              (json_int_t)one->begin.number, "made",
                                              (double)one->begin.made / 1e9, "whole", one->whole,
                                              "sealed", one->sealed, "size", (json_int_t)one->size,
                                              "file", json_name(one->path)));
    }
    return json_pack("{s:b, s:o}", "ok", 1, "backups", list);
}

static void print_shelf(const struct shelf *shelf)
{
    static const char *const heads[] = {"VOLUME", "BACKUP", "MADE", "SIZE", "", NULL};
    struct table table = {.columns = 5, .indent = ""};
    char when[TIME_TEXT_MAX], size[32];
    for (uint32_t i = 0; i < shelf->count; i++) {
        const struct shelved *one = &shelf->list[i];
        table_cell(&table, "%s", one->name);
        table_cell(&table, "%u", one->begin.number);
        table_cell(&table, "%s", time_print((uint64_t)one->begin.made, when));
        table_cell(&table, "%s", print_bytes(one->size, size, sizeof size));
        table_cell(&table, "%s%s", one->whole ? "whole" : "changes", one->sealed ? ", sealed" : "");
    }
    table_print(&table, heads);
}

int backup_list(const struct arguments *arguments, struct seal_secret *secret)
{
    struct shelf shelf;
    struct store_error error = {""};
    enum err err = shelf_read(arguments->words[0], secret, &shelf, &error);
    if (err != OK)
        return complain_error(&error, err);
    if (option_given(arguments, "--json"))
        print_json(shelf_json(&shelf));
    else
        print_shelf(&shelf);
    int code = shelf.damaged ? EXIT_DAMAGE : EXIT_DONE;
    shelf_free(&shelf);
    return code;
}

/* --- check --- */

struct checking {
    uint64_t files, backups, bytes, problems;
    uint64_t told; /* bytes, when it was told how far it is */
};

static void find_problem(struct checking *c, const char *where, const char *what)
{
    backup_progress(NULL);
    printf("damaged: %s: %s\n", where, what);
    c->problems++;
}

static enum err count(void *ctx, uint64_t offset, struct bytes bytes)
{
    struct checking *c = ctx;
    char line[100], size[32];
    (void)offset;
    c->bytes += bytes.len;
    if (c->bytes - c->told > (64u << 20)) {
        c->told = c->bytes;
        snprintf(line, sizeof line, "%s checked", print_bytes(c->bytes, size, sizeof size));
        backup_progress(line);
    }
    return OK;
}

/* Every byte of the file is what was written. */
static void check_file(struct checking *c, const struct shelved *one, struct seal_secret *secret)
{
    struct archive *archive;
    struct backup_record record = {.kind = BACKUP_BEGIN};
    int fd = open(one->path, O_RDONLY | O_CLOEXEC);
    enum err err = fd < 0 ? err_from_errno(errno) : archive_open(fd, secret, &archive);
    if (err == OK) {
        while (err == OK && record.kind != BACKUP_END)
            err = archive_next(archive, &record);
        if (err == OK)
            err = archive_index(archive); /* the trailer leads there */
        archive_free(archive);
    }
    c->backups++;
    if (err != OK)
        find_problem(c, one->path, err_text(err));
}

static void find_damaged(struct checking *c, const char *path, const struct tree_node *node)
{
    char where[HOME_PATH_MAX + 300];
    snprintf(where, sizeof where, "%s: %s (inode %llu)", path,
             shell_word((const char *)node->name.data), (unsigned long long)node->item.attr.ino);
    find_problem(c, where,
                 node->torn ? "it could not be read when the backup was made"
                            : "some of its data is missing or damaged");
}

static void check_data(struct checking *c, struct chain *chain, const char *path)
{
    const struct chain_reader reader = {count, c};
    for (uint32_t i = 0; i < chain->tree.dir_count; i++)
        if (chain->tree.dirs[i]->torn)
            find_damaged(c, path, chain->tree.dirs[i]);
    for (uint32_t i = 0; i < chain->tree.file_count; i++) {
        const struct tree_node *node = chain->tree.files[i];
        c->files++;
        if ((node->item.attr.mode & 0170000u) == 0100000u && chain_data(chain, node, &reader) != OK)
            find_damaged(c, path, node);
    }
}

/* The files of the backup are all there, with all their data. */
static void check_tree(struct checking *c, const struct shelf *shelf, uint32_t i,
                       struct seal_secret *secret)
{
    struct chain chain;
    struct store_error error = {""};
    if (chain_open(shelf, i, secret, &chain, &error) != OK) {
        if (!c->problems) /* else it is known what is damaged */
            find_problem(c, shelf->list[i].path, error.text);
        return;
    }
    if (bt_reach(&chain.tree, "") != OK)
        find_problem(c, shelf->list[i].path, "some of its files are missing");
    else
        check_data(c, &chain, shelf->list[i].path);
    chain_free(&chain);
}

static int print_checked(const struct arguments *arguments, const struct checking *c)
{
    char bytes[32];
    backup_progress(NULL);
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:I, s:I, s:I, s:I}", "ok", 1, "backups",
                             (json_int_t)c->backups, "files", (json_int_t)c->files, "bytes",
                             (json_int_t)c->bytes, "problems", (json_int_t)c->problems));
    else if (!c->problems)
        printf("sound: %llu backups, with %llu files and %s of data in the newest\n",
               (unsigned long long)c->backups, (unsigned long long)c->files,
               print_bytes(c->bytes, bytes, sizeof bytes));
    else
        printf("%llu problems in %llu backups; `pactfs backup --full` makes a new whole one\n",
               (unsigned long long)c->problems, (unsigned long long)c->backups);
    return c->problems ? EXIT_DAMAGE : EXIT_DONE;
}

int backup_check(const struct arguments *arguments, struct seal_secret *secret)
{
    struct shelf shelf;
    struct store_error error = {""};
    enum err err = shelf_read(arguments->words[0], secret, &shelf, &error);
    if (err != OK)
        return complain_error(&error, err);
    struct checking c = {.problems = shelf.damaged, .backups = shelf.damaged};
    for (uint32_t i = 0; i < shelf.count; i++) {
        check_file(&c, &shelf.list[i], secret);
        if (i + 1 == shelf.count || first_of_volume(&shelf, i + 1))
            check_tree(&c, &shelf, i, secret);
    }
    shelf_free(&shelf);
    return print_checked(arguments, &c);
}
