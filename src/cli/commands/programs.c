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
static const struct option for_run[] = {{"--on", "beta"},
                                        {"--near", "~/work/logs"},
                                        {"--needs", "gpu=yes"},
                                        {"--with", "script.py"},
                                        {"--env", "NAME=VALUE"},
                                        {"--checkpoint", "USR1"},
                                        {"--detach", NULL},
                                        {"--serve", NULL},
                                        {"--allow", "anna,ben"},
                                        {"--slots", "2"},
                                        {"--idle", NULL},
                                        {"--idle-after", "10m"},
                                        {"--busy-if", "'pgrep firefox'"},
                                        {"--bind", "/dev/dri"},
                                        HOME_OPTION,
                                        JSON,
                                        HELP,
                                        {"--", "COMMAND"},
                                        END};
static const struct option for_jobs[] = {{"--why", NULL},
                                         {"--log", NULL},
                                         {"--wait", NULL},
                                         {"--cancel", NULL},
                                         {"--move", NULL},
                                         {"--on", "beta"},
                                         {"--remove", NULL},
                                         JSON,
                                         DRY_RUN,
                                         HELP,
                                         END};

const struct command program_commands[] = {
    {"run",
     "run QUEUE [--on NODE] [--near PATH] [--needs LABELS] [--with FILE]...\n"
     "             [--env NAME[=VALUE]]... [--checkpoint SIGNAL|criu] [--detach] [--json]\n"
     "             -- COMMAND...\n"
     "       pactfs run --serve QUEUE [--allow USERS] [--slots N] [--idle] [--idle-after TIME]\n"
     "             [--busy-if COMMAND] [--bind PATH]... [--checkpoint criu] [--home HOME]",
     "run a command near its data, or on an idle machine",
     "Puts a job into QUEUE, a directory in a volume, and passes on its output and exit code when\n"
     "it has ended. A worker runs it as you, in a sandbox without network or standard input. It\n"
     "sees the volumes that it names at the same paths; files in $PACTFS_OUT join its result.\n"
     "--on, --near: only on this machine, or on one that answers the reads of PATH.\n"
     "--needs: only on a node with these labels.\n"
     "--with: copies a file or directory; the job then starts in the directory of the copies.\n"
     "--checkpoint: it can move. At SIGNAL it saves into $PACTFS_OUT and exits with 85; with\n"
     "criu its processes are saved unchanged.\n"
     "--detach: prints the job's ID, and does not wait.\n"
     "Exit code 125: the job was cancelled, or its workers failed three times.\n"
     "\n"
     "--serve makes the queue, and runs its jobs until it gets SIGINT or SIGTERM.\n"
     "--allow: whose jobs (your own); other users' need root. --slots: how many at a time (1).\n"
     "--idle: only while no terminal had input for --idle-after (5m); jobs leave when one has.\n"
     "--busy-if: likewise, while this shell command succeeds.\n"
     "--bind: shows jobs a further directory, read-only, or a device.\n"
     "See docs/guides/jobs.md.\n"
     "\n"
     "  pactfs run --serve ~/work/queue --slots 2\n"
     "  pactfs run ~/work/queue --near ~/work/logs -- grep -r timeout ~/work/logs",
     for_run, 1, WORDS_MAX - 1, command_run},
    {"jobs", "jobs QUEUE [--why|--log|--wait|--cancel|--move [--on NODE]|--remove] [JOB] [--json]",
     "list, explain, cancel and move the jobs of a queue",
     "Lists the jobs and workers of QUEUE.\n"
     "--why: says what each worker lacks for a job that waits, or why JOB has failed.\n"
     "--log: prints its output so far. --wait: passes on its output and exit code at its end.\n"
     "--move: takes a checkpoint, from which another worker goes on; --on names its machine.\n"
     "--remove: deletes a job that has ended, with its result; without JOB, all of yours.\n"
     "See docs/guides/jobs.md.\n"
     "\n"
     "  pactfs jobs ~/work/queue --why\n"
     "  pactfs jobs ~/work/queue --move 1a3c5e7f9012b4d6 --on beta",
     for_jobs, 1, 2, command_jobs},
    {"job-init", "job-init UID GID JOB", NULL, "What a worker starts as process 1 of a sandbox.",
     only_help, 3, 3, command_job_init},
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
