/* SPDX-License-Identifier: MIT
 *
 * main.c: pactfs COMMAND ...
 */
#include <stdio.h>
#include <string.h>

#include "admin/hint.h"
#include "cli/cli.h"
#include "io/os/crash_note.h"
#include "mount_helper/helper.h"
#include "node/mount/keeper.h"

#define COMMANDS_MAX 64u

static int unknown_command(const char *name)
{
    const char *names[COMMANDS_MAX + 1];
    unsigned count = 0;
    for (const struct command_group *group = command_groups; group->commands; group++)
        for (const struct command *c = group->commands; c->name && count < COMMANDS_MAX; c++)
            if (c->summary)
                names[count++] = c->name;
    names[count] = NULL;
    return complain_unknown("command '", name, names, "see: pactfs --help");
}

/* Is --json among the options of a command line that could not be parsed? */
static bool mentions_json(char **argv)
{
    for (; *argv && strcmp(*argv, "--") != 0; argv++)
        if (strcmp(*argv, "--json") == 0)
            return true;
    return false;
}

/* Standard output then belongs to a backup or to a file's contents, with or without --json. */
static bool writes_data(const struct arguments *arguments)
{
    if (strcmp(arguments->command, "backup") == 0)
        return arguments->word_count == 2 && strcmp(arguments->words[1], "-") == 0 &&
               !option_given(arguments, "--restore");
    if (strcmp(arguments->command, "group") == 0) /* a stream of JSON objects */
        return !option_given(arguments, "--help");
    return strcmp(arguments->command, "versions") == 0 && option_given(arguments, "--show");
}

/* A command line that names no command. */
static int run_none(const char *word)
{
    if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0) {
        print_help(NULL);
        return EXIT_DONE;
    }
    if (strcmp(word, "--version") == 0) {
        printf("pactfs %s\n", PACTFS_VERSION);
        return EXIT_DONE;
    }
    return unknown_command(word);
}

static int run(int argc, char **argv)
{
    struct arguments arguments;
    const struct command *command = find_command(argv[1]);
    if (!command && strcmp(argv[1], complete_command.name) == 0)
        command = &complete_command;
    int code = command ? parse_arguments(command, argc - 2, argv + 2, &arguments) : EXIT_USAGE;
    if (code == EXIT_DONE ? option_given(&arguments, "--json") && !writes_data(&arguments)
                          : mentions_json(argv + 1))
        output_json_begin();
    if (!command)
        return run_none(argv[1]);
    if (code != EXIT_DONE)
        return code;
    arguments.program = argv[0];
    if (option_given(&arguments, "--help")) {
        print_help(command);
        return EXIT_DONE;
    }
    return command->run(&arguments);
}

int main(int argc, char **argv)
{
    crash_note_install();
    if (argc > 0 && strcmp(argv[0], KEEPER_TITLE) == 0)
        return keeper_main(argc, argv);
    hint_begin(find_command, argv);
    if (argc > 0 && is_mount_helper(argv[0]))
        return mount_helper(argc, argv);
    if (argc < 2) {
        print_help(NULL);
        return EXIT_USAGE;
    }
    return output_json_end(run(argc, argv));
}
