/* SPDX-License-Identifier: MIT
 *
 * programs.c: commands that coordinate programs: transactions, rules, groups, events and tokens.
 */
#include "cli/commands/table.h"
#include "core/rule/rule.h"

const struct verb program_commands[] = {
    {.name = "txn",
     .words = "MOUNT... -- COMMAND...",
     .summary = "run a command as a transaction: all of its changes, or none",
     .text = "MOUNT is the mount point of a cell's volume; several volumes of one cell commit "
             "together. COMMAND and its children see the files there as they are now, plus their "
             "own changes. Exit code 0 commits these atomically, once all its background processes "
             "have ended. Any other exit code aborts, and "
             "is passed on. Standard output is the command's, also with --json.\n"
             "Exit code 75: aborted by a conflict; it can be retried. 74: it is not known whether "
             "the transaction has committed.",
     .details = "Only the files of those volumes are covered. See docs/advanced/transactions.md.",
     .flags = FLAGS(FLAG("--retry", "N", "run COMMAND again after a conflict, up to N times"),
                    FLAG("--timeout", "DURATION", "abort after this time, with exit code 124")),
     .examples = "pactfs txn ~/work -- tar -x -C ~/work/site -f site.tar\n"
                 "pactfs txn ~/work ~/archive -- mv ~/work/2025 ~/archive/\n"
                 "pactfs txn --retry 20 ~/work -- sh -c 'n=$(cat n); echo $((n + 1)) > n'",
     .run = command_txn,
     .writes_data = always_writes_data},
    {.name = "apply",
     .words = "RULE DIR [WORD]...",
     .summary = "run a Lua script that resolves its own conflicts",
     .text = "This is for volumes that accept changes during a network partition (replicate = "
             "bayou or gossip). The script RULE reads and writes files in DIR with your "
             "permissions, and gets the WORDs as '...'. If an earlier change arrives later, each "
             "replica runs the script again, with the same result everywhere. If it fails, nothing "
             "changes, and the exit code is 1.",
     .details = "See docs/advanced/multi-site.md.",
     .examples = "pactfs apply book.lua ~/rooms/monday 9 Anna",
     .run = command_apply,
     .most_words = 2 + RULE_WORDS_MAX},
    {.name = "group",
     .words = "NAME [-- COMMAND...]",
     .summary = "multicast lines in order, or replicate a program",
     .text =
         "It joins the process group NAME through this machine's node, sends each line of standard "
         "input to all members, and prints the messages and views (lists of members). With a "
         "COMMAND, the messages are its input, and its output and exit code are passed on.",
     .details = "Members of two successive views get the same messages between them. The first "
                "member chooses the order; sequencer and agreed are total orders. A deterministic "
                "COMMAND has the same state on all members (active replication). At the end of its "
                "input a member leaves, once all have its lines. A late member first gets the "
                "group's history, or is refused. --json prints one object for each event, and "
                "excludes a COMMAND. See docs/advanced/groups.md.",
     .flags = FLAGS(
         FLAG("--order", "fifo|causal|sequencer|agreed",
              "the order of delivery (default: sequencer)"),
         FLAG("--members", "N", "read no input until the group has N members"),
         FLAG("--follow", NULL, "stay a member after the end of the input"),
         FLAG("--no-history", NULL, "do not receive the messages from before joining"),
         FLAG("--keep", "SIZE", "the history that this member keeps in memory (default: 64M)"),
         FLAG("--buffer", "SIZE", "disconnect a member that lags by this much (default: 16M)"),
         FLAG("--force", NULL, "restart the group if no member answers for ten seconds")),
     .examples = "pactfs group chat --order causal\n"
                 "pactfs group ledger --follow -- sqlite3\n"
                 "echo 'create table t(x);' | pactfs group ledger --no-history",
     .run = command_group,
     .writes_data = always_writes_data},
    {.name = "watch",
     .words = "PATH",
     .summary = "print the changes below a directory, from all machines, as they happen",
     .text = "PATH is a directory in a mount, or VOLUME[/DIR]. Each line has an event and a path "
             "below it: create, modify, attrib, close, rename, remove, move-in or move-out. After "
             "rescan, read the path again, because events may be missing. The first line is always "
             "a rescan. With --json, each line is one object.\n"
             "It runs until it is interrupted. Exit code 1: the directory or the volume is gone.",
     .details = "For programs that use inotify, see mount --notify and docs/advanced/watch.md.",
     .examples = "pactfs watch ~/work/inbox\n"
                 "pactfs watch work/inbox --json",
     .run = command_watch,
     .writes_data = always_writes_data},
    {.name = "token",
     .words = "PATH",
     .summary = "pass causality from one mount to another (presets edge, calendar)",
     .text = "It prints the causality token of the mount that holds PATH, which stands for all "
             "that this mount has read and written. Send it to a program on another machine, which "
             "passes it to --wait. Other users of that mount do not wait.\n"
             "Exit code 75: the changes have not arrived in time.",
     .details = "See docs/advanced/multi-site.md.",
     .flags = FLAGS(FLAG("--wait", "TOKEN", "return when this mount includes the changes of TOKEN"),
                    FLAG("--timeout", "SECONDS", "how long to wait (default: 10)")),
     .examples = "pactfs token ~/field\n"
                 "pactfs token ~/field --wait \"$token\" && cat ~/field/order",
     .run = command_token,
     .home = HOME_NOT_NEEDED},
    {.name = NULL},
};
