/* SPDX-License-Identifier: MIT
 *
 * command.c: pactfs unsent.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "cli/cli.h"
#include "cli/unsent/unsent.h"
#include "io/nofollow.h"

static bool is_in_state(const json_t *set, const char *state)
{
    return strcmp(answer_text(set, "state"), state) == 0;
}

static void print_mark(const json_t *set)
{
    const char *path = answer_text(json_array_get(json_object_get(set, "files"), 0), "path");
    if (is_in_state(set, "lost"))
        say_hint("\nUnsent changes to %s in '%s' are LOST, because the home was full.\n"
                 "  To dismiss this report: pactfs unsent delete %s\n",
                 path, answer_text(set, "volume"), answer_text(set, "id"));
    else
        printf("\nUnsent changes to %s in '%s' are only in their mount's memory, because the home "
               "is full.\n  Free space until this report ends: the mount then saves them.\n",
               path, answer_text(set, "volume"));
}

static bool is_mark(const json_t *set)
{
    return is_in_state(set, "lost") || is_in_state(set, "in-memory");
}

/* A mount moves the refused changes out of a journal, so the journal's ID is not worth naming. */
static void print_advice(const json_t *set)
{
    const char *id = answer_text(set, "id"), *volume = answer_text(set, "volume");
    if (is_in_state(set, "kept")) {
        say_hint("  To recover them, with the volume mounted: pactfs unsent recover %s unsent-%s\n",
                 id, id);
    } else if (is_in_state(set, "held")) {
        printf("  The home was full, so their mount still holds them. Free some space, and mount "
               "again.\n");
    } else if (json_is_true(json_object_get(set, "sendable"))) {
        say_hint("  Their mount is gone. To send them: pactfs mount %s DIR\n", volume);
        say_hint(
            "  That mount saves those that the volume refuses; see then: pactfs unsent list\n");
    } else {
        say_hint(
            "  They cannot be sent. To save them, with free space in the home: pactfs mount %s "
            "DIR\n",
            volume);
        say_hint("  For the command that recovers them, see then: pactfs unsent list\n");
    }
}

static void print_set(const json_t *set, size_t most)
{
    const json_t *files = json_object_get(set, "files");
    const char *volume = answer_text(set, "volume");
    struct table table = {.columns = 4, .indent = "  "};
    char bytes[32];
    printf("\nUnsent changes to '%s' are kept on this machine:\n", volume);
    for (size_t i = 0; i < json_array_size(files) && i < most; i++) {
        const json_t *file = json_array_get(files, i);
        table_cell(&table, "%s", answer_text(file, "path"));
        table_cell(&table, "%llu", answer_number(file, "changes"));
        table_cell(&table, "%s", print_bytes(answer_number(file, "bytes"), bytes, sizeof bytes));
        table_cell(&table, "%s", answer_text(file, "cause"));
    }
    table_print(&table, (const char *const[]){"PATH", "CHANGES", "DATA", "CAUSE"});
    if (json_array_size(files) > most)
        say_hint("  For the other %zu files: pactfs unsent list\n", json_array_size(files) - most);
    print_advice(set);
}

void unsent_print(const json_t *sets, size_t most)
{
    for (size_t i = 0; i < json_array_size(sets); i++)
        if (is_mark(json_array_get(sets, i)))
            print_mark(json_array_get(sets, i));
        else
            print_set(json_array_get(sets, i), most);
}

static int recover(const char *home, const char *file, int fd, const char *dir)
{
    struct unsent_name name;
    struct set *set = unsent_name_parse(file, &name) ? set_read(home, &name, fd) : NULL;
    int code = set ? set_recover(set, dir) : complain("cannot read %s: %s", file, strerror(errno));
    set_free(set);
    return code == EXIT_DONE ? code : complain("the changes stay in the home");
}

/* With `dir` NULL it is only deleted. */
static int take_out(const char *home, const char *file, const char *dir)
{
    char path[HOME_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/" UNSENT_FOLDER, home);
    int folder = open_named(path, O_RDONLY | O_DIRECTORY, 0);
    if (folder < 0)
        return complain("cannot open %s: %s", path, open_error(errno));
    int fd = unsent_file_lock(folder, file, 0), code = EXIT_DONE;
    if (fd < 0)
        code = complain("cannot use %s/%s: %s", path, file,
                        errno == EAGAIN ? "a mount is using it; try again" : strerror(errno));
    else if (dir)
        code = recover(home, file, fd, dir);
    if (code == EXIT_DONE && unlinkat(folder, file, 0) != 0)
        code = complain("cannot delete %s/%s: %s", path, file, strerror(errno));
    if (fd >= 0)
        close(fd);
    close(folder);
    return code;
}

static int settle(const struct arguments *arguments, const char *home, json_t *set)
{
    const char *dir = arguments->words[1];
    const size_t count = json_array_size(json_object_get(set, "files"));
    if (is_in_state(set, "in-memory"))
        return complain("these changes are only in their mount's memory; free space in the home");
    if (dir && is_in_state(set, "lost"))
        return complain("these changes are lost; pactfs unsent delete dismisses the report");
    if (dir && access(dir, F_OK) == 0)
        return complain("%s exists; name a new directory", dir);
    if (dry_run(arguments) && dir)
        return dry_run_report(arguments, json_incref(set),
                              "move the changes of %zu files from the home to %s", count, dir);
    if (dry_run(arguments))
        return dry_run_report(arguments, json_incref(set),
                              "discard the only copy of the changes of %zu files", count);
    if (!dir && !is_in_state(set, "lost") &&
        !confirmed(arguments,
                   "this discards the only copy of the changes of %zu files; pactfs unsent recover "
                   "extracts them",
                   count))
        return EXIT_FAILED;
    int code = take_out(home, answer_text(set, "name"), dir);
    if (code != EXIT_DONE)
        return code;
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b}", "ok", 1));
    else if (dir)
        printf("the written files are in %s/files, and %s/changes lists all changes; the volume is "
               "unchanged\n",
               dir, dir);
    else
        printf("discarded the changes of %zu files\n", count);
    return code;
}

int command_unsent_settle(const struct arguments *arguments, const struct cell_home *home)
{
    const char *id = arguments->words[0];
    json_auto_t *sets = unsent_sets(home->path);
    for (size_t i = 0; i < json_array_size(sets); i++)
        if (strcmp(answer_text(json_array_get(sets, i), "id"), id) == 0)
            return settle(arguments, home->path, json_array_get(sets, i));
    return complain("there are no unsent changes with the ID '%s'; pactfs unsent list shows them",
                    id);
}

int command_unsent_list(const struct arguments *arguments, const struct cell_home *home)
{
    json_auto_t *sets = unsent_sets(home->path);
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:O}", "ok", 1, "unsent", sets));
    else if (json_array_size(sets))
        unsent_print(sets, SIZE_MAX);
    else
        printf("no unsent changes are kept on this machine\n");
    return EXIT_DONE;
}
