/* SPDX-License-Identifier: MIT
 *
 * command_disk.c: pactfs disk add, list, remove.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/dry_run.h"
#include "admin/progress.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "io/json.h"

/* --- list --- */

static void add_rows(json_t *rows, const json_t *node)
{
    const json_t *disks = json_object_get(node, "disks");
    json_t *own = NULL;
    if (!disks) /* the node is down, or of release 0.2: the registry knows its home's size */
        disks = own = json_pack("[{s:b, s:s, s:O*, s:O*}]", "home", 1, "state",
                                json_get_true(node, "answers") ? "ok" : "node down", "total",
                                json_object_get(node, "disk_total"), "available",
                                json_object_get(node, "disk_available"));
    for (size_t i = 0; i < json_array_size(disks); i++) {
        json_t *row = json_pack("{s:O, s:s}", "node", json_object_get(node, "number"), "name",
                                answer_text(node, "name"));
        json_object_update(row, json_array_get(disks, i));
        json_array_append_new(rows, row);
    }
    json_decref(own);
}

static void print_rows(const json_t *rows)
{
    static const char *const heads[] = {"NODE", "DISK", "SIZE", "FREE", "USED", "STATE"};
    struct table table = {.columns = 6};
    char bytes[32];
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *path = answer_text(row, "path");
        uint64_t total = answer_number(row, "total"), available = answer_number(row, "available");
        table_cell(&table, "%s", answer_text(row, "name"));
        table_cell(&table, "%s%s%s", path, path[0] && json_get_true(row, "home") ? " " : "",
                   json_get_true(row, "home") ? "(home)" : "");
        table_cell(&table, "%s", total ? print_bytes(total, bytes, sizeof bytes) : "");
        table_cell(&table, "%s", total ? print_bytes(available, bytes, sizeof bytes) : "");
        if (total)
            table_cell(&table, "%.0f %%", 100 - 100 * (double)available / (double)total);
        else
            table_cell(&table, "%s", "");
        table_cell(&table, "%s", answer_text(row, "state"));
    }
    table_print(&table, heads);
}

int command_disk_list(const struct arguments *arguments, const struct cell_home *home)
{
    json_t *answer = cell_ask(home, cell_request("overview", NULL, NULL), CELL_ASK_MS);
    const json_t *nodes = json_object_get(answer, "nodes");
    if (!answer_ok(answer))
        return print_answer(answer);
    json_t *rows = json_array();
    for (size_t i = 0; i < json_array_size(nodes); i++)
        add_rows(rows, json_array_get(nodes, i));
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:O}", "ok", 1, "disks", rows));
    else
        print_rows(rows);
    json_decref(rows);
    json_decref(answer);
    return EXIT_DONE;
}

/* --- add, remove --- */

static json_t *ask_node(const struct cell_home *home, json_t *request)
{
    return cell_ask(home, request, CELL_ASK_MS);
}

static int add(const struct arguments *arguments, const struct cell_home *home, const char *path)
{
    json_t *answer = ask_node(home, cell_request("disk-add", "path", path));
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    if (answer_number(answer, "adopted_from"))
        printf("adopted from node %llu, with its chunks\n", answer_number(answer, "adopted_from"));
    if (json_get_true(answer, "replaced"))
        printf("it replaces the unavailable disk at that path, whose chunks are being repaired\n");
    if (json_get_true(answer, "accepted"))
        printf("the disk was ahead of this home; deletions on it are final again\n");
    json_decref(answer);
    printf("%s is a disk of this node; volumes with data = chunks use it\n", path);
    return EXIT_DONE;
}

static int drain(const struct arguments *arguments, const struct cell_home *home, const char *path)
{
    bool json = option_given(arguments, "--json");
    json_t *answer = ask_node(home, cell_request("disk-remove", "path", path));
    if (answer_ok(answer) && !json_get_true(answer, "removed")) {
        json_t *again = cell_request("disk-remove", "path", path);
        json_object_set_new(again, "again", json_true());
        json_decref(answer);
        answer = cell_await(home, &(struct operation){.request = again,
                                                      .done_member = "removed",
                                                      .begun = true,
                                                      .quiet = json,
                                                      .hint = "pactfs disk list"});
    }
    if (json || !answer_ok(answer))
        return print_answer(answer);
    if (json_get_true(answer, "replaced"))
        printf("%s was replaced by a new disk meanwhile, which stays\n", path);
    else if (json_get_true(answer, "keeps_data"))
        printf("%s is removed, and can be unmounted. It keeps chunks that no volume lists; adding "
               "it again brings them back\n",
               path);
    else
        printf("%s is removed: its chunks are elsewhere, and it can be unmounted\n", path);
    json_decref(answer);
    return EXIT_DONE;
}

static int keep(const struct arguments *arguments, const struct cell_home *home, const char *path)
{
    json_t *answer = ask_node(home, cell_request("disk-keep", "path", path));
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    json_decref(answer);
    printf("the removal is cancelled; %s stays a disk of this node\n", path);
    return EXIT_DONE;
}

static int try_removal(const struct arguments *arguments, const struct cell_home *home,
                       const char *path)
{
    char bytes[32];
    json_t *answer = cell_ask(
        home, dry_run_request(arguments, cell_request("disk-remove", "path", path)), CELL_ASK_MS);
    if (!json_get_true(answer, "present"))
        return dry_run_report(
            arguments, answer,
            "repair the chunks of the unavailable disk %s from their other replicas, and remove it",
            path);
    return dry_run_report(arguments, answer,
                          "move up to %s of chunks to other disks, and remove %s",
                          print_bytes(answer_number(answer, "used"), bytes, sizeof bytes), path);
}

/* `may_be_gone`: a disk that has failed may not even show its directory. */
static int path_of_disk(const struct cell_home *home, const char *word, bool may_be_gone,
                        char path[HOME_PATH_MAX])
{
    struct store_error error = {""};
    if (!home->file.node)
        return complain("this machine is not a node; run this on the node that has the disk");
    enum err err = resolve_path(word, path, &error);
    if (err != OK && (!may_be_gone || word[0] != '/'))
        return complain_error(&error, err);
    if (err != OK)
        snprintf(path, HOME_PATH_MAX, "%s", word);
    json_auto_t *text = json_string(path);
    return text ? EXIT_DONE : complain("the name %s is not UTF-8; mount the disk elsewhere", path);
}

int command_disk_add(const struct arguments *arguments, const struct cell_home *home)
{
    char path[HOME_PATH_MAX];
    const int code = path_of_disk(home, arguments->words[0], false, path);
    return code == EXIT_DONE ? add(arguments, home, path) : code;
}

int command_disk_delete(const struct arguments *arguments, const struct cell_home *home)
{
    char path[HOME_PATH_MAX];
    const bool cancels = option_given(arguments, "--cancel");
    if (cancels && dry_run(arguments))
        return dry_run_unsupported("disk delete --cancel");
    const int code = path_of_disk(home, arguments->words[0], true, path);
    if (code != EXIT_DONE)
        return code;
    return (cancels ? keep : dry_run(arguments) ? try_removal : drain)(arguments, home, path);
}
