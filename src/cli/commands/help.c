/* SPDX-License-Identifier: MIT
 *
 * help.c: commands about the commands.
 */
#include "cli/commands/table.h"

const struct verb help_commands[] = {
    {.name = "help",
     .words = "[NOUN|COMMAND] [VERB]",
     .summary = "show this list, or the help of a noun, verb or command",
     .examples = "pactfs help backup\n"
                 "pactfs help backup restore",
     .run = command_help,
     .home = HOME_NOT_NEEDED},
    {.name = "complete",
     .words = "KIND [-- COMMAND...]",
     .text = "Prints what shells and scripts ask for. KIND is one of:\n"
             "line: the completions of the last word of COMMAND\n"
             "meaning: the function, arguments and options that COMMAND stands for, without "
             "running it\n"
             "volumes, nodes, mounts, scenarios, keys, presets: names, one on each line\n"
             "command-table, contract-table: these tables as JSON",
     .run = command_complete},
    {.name = NULL},
};
