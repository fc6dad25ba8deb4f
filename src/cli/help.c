/* SPDX-License-Identifier: MIT
 *
 * help.c: what --help says.
 */
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "core/contract/keys.h"

static void print_group(const struct command_group *group)
{
    putchar('\n');
    if (group->heading)
        puts(group->heading);
    for (const struct command *c = group->commands; c->name; c++)
        if (c->summary)
            printf("  pactfs %-13s %s\n", c->name, c->summary);
}

/* The presets and keys of a contract, from the parser's table. */
static void print_keys(void)
{
    struct contract_key key;
    printf("\nPRESET:\n");
    for (enum contract_preset preset = 0; preset < PRESETS; preset++)
        printf("   %-10s %s\n", contract_preset_name(preset), contract_preset_meaning(preset));
    printf("\nKEY=VALUE (pactfs(5) says which go with which preset; set takes those with a *):\n");
    for (unsigned place = 0; contract_next_key(PRESETS, &place, &key);) {
        printf(" %c %-12s %s\n", key.changes ? '*' : ' ', key.name, key.meaning);
        print_wrapped("                  ", key.values);
    }
}

/* The options that the text does not mention. */
static void print_options(const struct command *command)
{
    const char *before = "\nAlso: ";
    for (const struct option *option = command->options; option->name; option++) {
        if (strcmp(option->name, "--help") == 0 || strcmp(option->name, "--ready-fd") == 0 ||
            strstr(command->synopsis, option->name) || strstr(command->text, option->name))
            continue;
        printf("%s%s%s%s", before, option->name, option->example ? " " : "",
               option->example ? option->example : "");
        before = ", ";
    }
    if (before[0] == ',')
        putchar('\n');
}

void print_help(const struct command *command)
{
    if (command) {
        printf("pactfs %s\n\n%s%s%s\n", command->synopsis, command->summary ? command->summary : "",
               command->summary ? ".\n\n" : "", command->text);
        if (strcmp(command->name, "volume") == 0)
            print_keys();
        if (command->summary)
            print_options(command);
        if (strstr(command->text, "docs/"))
            printf("docs/ is in %s/doc/pactfs, and in the sources.\n", PACTFS_DATADIR);
        return;
    }
    printf("PactFS: a distributed file system in which each volume declares its guarantees.\n");
    for (const struct command_group *group = command_groups; group->commands; group++)
        print_group(group);
    printf("\n  pactfs COMMAND --help   help on one command, with examples\n"
           "  pactfs --version\n\n"
           "exit codes: 0 done, 1 failed, 2 usage error, 3 not running,\n"
           "            4 damage was found, 5 a guarantee is violated, 6 undecided\n");
}

int command_help(const struct arguments *arguments)
{
    const struct command *command = arguments->words[0] ? find_command(arguments->words[0]) : NULL;
    if (arguments->words[0] && !command) {
        complain("there is no command '%s'; see: pactfs help", arguments->words[0]);
        return EXIT_USAGE;
    }
    print_help(command);
    return EXIT_DONE;
}
