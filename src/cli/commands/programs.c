/* SPDX-License-Identifier: MIT
 *
 * programs.c: options and help of the commands that coordinate programs on several machines.
 */
#include "cli/commands/private.h"

static const struct option for_group[] = {{"--order", "agreed"},
                                          {"--members", "3"},
                                          {"--follow", NULL},
                                          {"--no-history", NULL},
                                          {"--keep", "256M"},
                                          {"--buffer", "64M"},
                                          FORCE,
                                          HOME_OPTION,
                                          JSON,
                                          HELP,
                                          {"--", "COMMAND"},
                                          END};
static const struct option for_token[] = {
    {"--wait", "TOKEN"}, {"--timeout", "60"}, JSON, HELP, END};

const struct command program_commands[] = {
    {"group",
     "group NAME [--order fifo|causal|sequencer|agreed] [--members N] [--follow]\n"
     "             [--no-history] [--keep SIZE] [--buffer SIZE] [--force] [--home HOME]\n"
     "             [--json | -- COMMAND...]",
     "ordered multicast, and active replication of a program",
     "Joins a process group through this machine's node. Each line of standard input goes to all\n"
     "members. The messages and the views, which list the members, are printed; with --json, one\n"
     "object on each line. Members of two successive views get the same messages between them.\n"
     "At the end of its input the member leaves, once all have its lines; --follow stays.\n"
     "--order: chosen by the first member; sequencer (the default) and agreed are total orders.\n"
     "--members: reads no input until the group has N members.\n"
     "COMMAND gets the messages as its input. Its copies on all members then have the same state,\n"
     "if it is deterministic. Its output and exit code are passed on.\n"
     "A late member first gets the group's history, or is refused; --no-history skips it.\n"
     "--keep: how much history this member keeps in memory (64M).\n"
     "--buffer: a member that falls so far behind is disconnected (16M).\n"
     "--force: starts the group anew if no member answers for ten seconds.\n"
     "See docs/guides/groups.md.\n"
     "\n"
     "  pactfs group chat --order causal\n"
     "  pactfs group ledger --follow -- sqlite3\n"
     "  echo 'create table t(x);' | pactfs group ledger --no-history",
     for_group, 1, 1, command_group},
    {"token", "token PATH [--wait TOKEN [--timeout S]] [--json]",
     "pass causality from one mount to another (edge, calendar)",
     "Prints the causality token of the mount that holds PATH. It stands for all that this mount\n"
     "has read and written. Send it to a program on another machine, with the news of a change.\n"
     "--wait: returns when this mount includes the changes of TOKEN, so that all later reads see\n"
     "them. Other users of the mount do not wait.\n"
     "Exit code 75: they have not arrived after --timeout seconds (10).\n"
     "See docs/guides/tokens.md.\n"
     "\n"
     "  pactfs token ~/field\n"
     "  pactfs token ~/field --wait \"$token\" && cat ~/field/order",
     for_token, 1, 1, command_token},
    {.name = NULL},
};
