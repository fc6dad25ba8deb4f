/* SPDX-License-Identifier: MIT
 *
 * groups.c: all commands, in the order of pactfs --help.
 */
#include <string.h>

#include "cli/commands/private.h"

const struct option only_help[] = {HELP, END};
const struct option for_cell[] = {HOME_OPTION, JSON, HELP, END};

static const struct command help_commands[] = {
    {"help", "help [COMMAND]", "this list, or help on one command", "  pactfs help up", only_help,
     0, 1, command_help},
    {.name = NULL},
};

const struct command_group command_groups[] = {
    {"Volumes and mounts:", local_commands},
    {"Cells of several machines:", cell_commands},
    {"Quotas, snapshots, backups, transactions and offline work:", data_commands},
    {"Coordinating programs:", program_commands},
    {"Testing the guarantees:", testing_commands},
    {NULL, help_commands},
    {NULL, NULL},
};

const struct command *find_command(const char *name)
{
    for (const struct command_group *group = command_groups; group->commands; group++)
        for (const struct command *c = group->commands; c->name; c++)
            if (strcmp(c->name, name) == 0)
                return c;
    return NULL;
}
