/* SPDX-License-Identifier: MIT
 *
 * command_salvage.c: starts the process of node/salvage, and prints its report.
 */
#include "cli/command_salvage.h"

#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "admin/hint.h"
#include "core/base/assert.h"
#include "io/json.h"
#include "node/mount/time_text.h"
#include "node/salvage/salvage.h"
#include "node/service.h"

#define READY_MS (24 * 3600 * 1000) /* rebuilding an index reads the whole log */

static void print_replicas(const json_t *rows)
{
    static const char *const heads[] = {"replica", "state", "last change", "use"};
    struct table table = {.columns = 4, .indent = "  "};
    char time[TIME_TEXT_MAX];
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        uint64_t ns = (uint64_t)json_get_integer(row, "last_change") * 1000000000u;
        table_cell(&table, "%s", json_get_string(row, "path"));
        table_cell(&table, "%s", json_get_string(row, "state"));
        table_cell(&table, "%s", ns ? time_print(ns, time) : "-");
        table_cell(&table, "%s", json_get_true(row, "chosen") ? "newest: mounted" : "-");
    }
    table_print(&table, heads);
}

static void print_report(const json_t *report)
{
    const json_t *notes = json_object_get(report, "notes");
    const json_t *problems = json_object_get(report, "problems");
    const char *name = json_get_string(report, "volume"), *mount = json_get_string(report, "mount");
    printf("volume %s is mounted read-only at %s\n",
           name[0] ? name : json_get_string(report, "uuid"), mount);
    print_replicas(json_object_get(report, "replicas"));
    for (size_t i = 0; i < json_array_size(notes); i++)
        printf("%s\n", json_string_value(json_array_get(notes, i)));
    printf("Copy the files out, then: pactfs umount %s\n", shell_word(mount));
    fflush(stdout);
    for (size_t i = 0; i < json_array_size(problems); i++)
        complain("%s", json_string_value(json_array_get(problems, i)));
}

/* `paths` are the command's words, resolved. */
static int start(const struct arguments *arguments, char (*paths)[HOME_PATH_MAX])
{
    const char *words[SALVAGE_WORDS_MAX + 5] = {"salvage"};
    unsigned count = 1;
    if (option_given(arguments, "--volume")) {
        words[count++] = "--volume";
        words[count++] = option_value(arguments, "--volume");
    }
    if (option_given(arguments, "--rebuild-index"))
        words[count++] = "--rebuild-index";
    for (unsigned i = 0; i < arguments->word_count; i++)
        words[count++] = paths[i];
    json_t *report = start_background(words, READY_MS);
    int code = json_get_true(report, "complete") ? EXIT_DONE : EXIT_DAMAGE;
    if (!report)
        code = complain("the background process exited before the volume was mounted; try fewer "
                        "directories, or --rebuild-index");
    else if (!answer_ok(report))
        code = complain_answer(report);
    else if (option_given(arguments, "--json"))
        print_json(json_incref(report));
    else
        print_report(report);
    json_decref(report);
    return code;
}

static int resolve_all(const struct arguments *arguments, char (*paths)[HOME_PATH_MAX])
{
    struct store_error error = {""};
    unsigned last = arguments->word_count - 1;
    for (unsigned i = 0; i <= last; i++)
        if (resolve_path(arguments->words[i], paths[i], &error) != OK)
            return complain("%s", error.text);
    for (unsigned i = 0; i < last; i++)
        if (path_inside(paths[last], paths[i]) || path_inside(paths[i], paths[last]))
            return complain("the mount point %s overlaps %s, which is to stay unchanged; name "
                            "another mount point as the last argument",
                            paths[last], paths[i]);
    return EXIT_DONE;
}

static void tell_parent(void *ctx, json_t *answer)
{
    service_answer(*(const int *)ctx, answer);
}

static int serve(const struct arguments *arguments)
{
    int fd = ready_descriptor(option_value(arguments, "--ready-fd"));
    if (fd < 0)
        return complain("--ready-fd is not an open descriptor; leave it out");
    prctl(PR_SET_NAME, "pactfs");
    salvage_run(
        &(struct salvage_options){.dirs = arguments->words,
                                  .dir_count = arguments->word_count - 1,
                                  .mount = arguments->words[arguments->word_count - 1],
                                  .volume = option_value(arguments, "--volume"),
                                  .rebuild_index = option_given(arguments, "--rebuild-index"),
                                  .ready = tell_parent,
                                  .ctx = &fd});
    return EXIT_DONE;
}

int command_salvage(const struct arguments *arguments)
{
    INVARIANT(arguments->word_count >= 2 && arguments->word_count <= SALVAGE_WORDS_MAX);
    if (option_given(arguments, "--ready-fd"))
        return serve(arguments);
    char(*paths)[HOME_PATH_MAX] = zarray(arguments->word_count, sizeof *paths);
    const char *mount = paths[arguments->word_count - 1];
    bool made = false;
    int code = resolve_all(arguments, paths);
    if (code == EXIT_DONE)
        code = make_mount_point(mount, &made);
    if (code == EXIT_DONE)
        code = start(arguments, paths);
    if (code == EXIT_FAILED && made)
        rmdir(mount);
    free(paths);
    return code;
}

bool umount_salvaged(const struct arguments *arguments, int *code)
{
    char dir[HOME_PATH_MAX];
    struct store_error why;
    if (!arguments->words[0] || resolve_path(arguments->words[0], dir, &why) != OK)
        return false;
    int error = salvage_unmount(dir, option_given(arguments, "--force"));
    *code = EXIT_DONE;
    if (!error)
        printf("unmounted\n");
    else if (error != ENOENT)
        *code = complain("%s cannot be unmounted: %s. End the programs that use it, or add --force",
                         dir, strerror(error));
    return error != ENOENT;
}
