/* SPDX-License-Identifier: MIT
 *
 * job.c: pactfs run and pactfs job.
 */
#include "cli/commands/table.h"
#include "jobs/worker/serve.h"

#define BUFFER FLAG("--buffer", NULL, "print the output at the end, from the result only")

const struct verb job_commands[] = {
    {
        .name = "run",
        .words = "QUEUE -- COMMAND...",
        .summary = "run a command near its data, or on an idle machine",
        .text =
            "QUEUE is a directory in a volume; pactfs job serve creates it. A worker runs the job "
            "as you, in a sandbox. Its output and exit code are passed on; exit code 125 means "
            "that it was cancelled or lost.",
        .details =
            "The job has no network or standard input. It gets the variables that its command "
            "names, except secrets. It sees the volumes that it names at the same paths. Files in "
            "$PACTFS_OUT "
            "join its result. With --with, it starts in the directory of the copies. With "
            "--checkpoint, it saves its state into $PACTFS_OUT at SIGNAL and exits with 85, or "
            "criu saves its processes. See docs/advanced/jobs.md.",
        .flags = FLAGS(
            FLAG("--on", "NODE", "only on this machine"),
            FLAG("--near", "PATH", "only on a machine that answers the reads of PATH"),
            REPEATED("--needs", "LABELS", "only on a node with these labels"),
            REPEATED("--with", "FILE", "copy a file or directory for the job; can be repeated"),
            REPEATED("--env", "NAME[=VALUE]", "set a variable, or pass a secret; can be repeated"),
            FLAG("--clean-env", NULL, "pass no variables but PATH and those of --env"),
            FLAG("--memory", "SIZE", "kill it when it uses more; exit code 137"),
            FLAG("--timeout", "DURATION", "terminate it after this time; exit code 124"),
            FLAG("--grace", "DURATION", "from SIGTERM to SIGKILL (default: 10s)"), BUFFER,
            FLAG("--checkpoint", "SIGNAL|criu", "how the job saves its state, so that it can move"),
            FLAG("--detach", NULL, "print the job's ID, and do not wait")),
        .examples = "pactfs run ~/work/queue --near ~/work/logs -- grep -r timeout ~/work/logs",
        .run = command_run,
        .most_words = WORDS_MAX - 1 /* so that it can say where the command belongs */
    },
    {.name = "job-init",
     .words = "UID GID JOB",
     .text = "A worker starts this as process 1 of a sandbox.",
     .run = command_job_init,
     .home = HOME_NOT_NEEDED},
    {.name = NULL},
};

static const struct verb verbs[] = {
    {.name = "list",
     .words = "QUEUE",
     .summary = "list the jobs and workers of a queue",
     .flags = FLAGS(FLAG("--why", NULL, "say what each worker lacks for the jobs that wait")),
     .examples = "pactfs job list ~/work/queue --why",
     .run = command_job_list,
     .home = HOME_NOT_NEEDED},
    {.name = "show",
     .words = "QUEUE JOB",
     .summary = "show the state of a job",
     .flags = FLAGS(FLAG("--why", NULL, "say why it waits, or why it has failed")),
     .examples = "pactfs job show ~/work/queue 1a3c5e7f9012b4d6 --why",
     .run = command_job_show,
     .home = HOME_NOT_NEEDED},
    {.name = "create run submit", .same = "run"},
    {.name = "log logs",
     .words = "QUEUE JOB",
     .summary = "print a job's output so far",
     .flags = FLAGS(FLAG("--follow", NULL, "keep printing until the job has ended")),
     .examples = "pactfs job log ~/work/queue 1a3c5e7f9012b4d6",
     .run = command_job_log,
     .home = HOME_NOT_NEEDED},
    {.name = "wait",
     .words = "QUEUE JOB",
     .summary = "wait for a job, and pass on its output and exit code",
     .flags = FLAGS(BUFFER),
     .examples = "pactfs job wait ~/work/queue 1a3c5e7f9012b4d6",
     .run = command_job_wait,
     .home = HOME_NOT_NEEDED},
    {.name = "move",
     .words = "QUEUE JOB",
     .summary = "checkpoint a job, and continue it on another worker",
     .flags = FLAGS(FLAG("--on", "NODE", "the machine of that worker")),
     .examples = "pactfs job move ~/work/queue 1a3c5e7f9012b4d6 --on beta",
     .run = command_job_move,
     .home = HOME_NOT_NEEDED},
    {.name = "cancel",
     .words = "QUEUE JOB",
     .summary = "end a job that waits or runs",
     .text = "Its processes get SIGTERM, and SIGKILL after a grace period. The command waits for "
             "that. The job's output and files are kept.",
     .flags = FLAGS(FLAG("--grace", "DURATION", "that period (default: the job's own, or 10s)"),
                    DRY_RUN),
     .examples = "pactfs job cancel ~/work/queue 1a3c5e7f9012b4d6",
     .run = command_job_cancel,
     .home = HOME_NOT_NEEDED},
    {.name = "delete",
     .words = "QUEUE [JOB]",
     .summary = "delete a job that has ended, with its result",
     .text = "Without JOB, it deletes all of your jobs that have ended, and asks first.",
     .flags = FLAGS(YES, DRY_RUN),
     .examples = "pactfs job delete ~/work/queue 1a3c5e7f9012b4d6",
     .asks = "deletes all of your jobs that have ended",
     .run = command_job_delete,
     .home = HOME_NOT_NEEDED},
    {.name = "serve",
     .words = "QUEUE",
     .summary = "be a worker: create a queue, and run its jobs",
     .text = "It runs until it gets SIGINT or SIGTERM.",
     .flags = FLAGS(
         REPEATED("--allow", "USERS",
                  "whose jobs it runs (default: yours); other users' need root"),
         FLAG("--slots", "N", "how many at a time (default: 1)"),
         FLAG("--idle", NULL, "only while no terminal has input; jobs leave when one has"),
         FLAG("--idle-after", "DURATION", "how long the terminals must be idle (default: 5m)"),
         FLAG("--busy-if", "COMMAND", "the machine is busy while this shell command succeeds"),
         REPEATED("--bind", "PATH", "show jobs another directory, read-only, or a device"),
         FLAG("--lost-after", "DURATION",
              "take over a silent worker's job after this (default: 30s)"),
         FLAG("--checkpoint", "criu", "accept jobs that criu saves")),
     .examples = "pactfs job serve ~/work/queue --slots 2",
     .run = worker_serve},
    {.name = NULL},
};

const struct noun job_noun = {
    .name = "job jobs",
    .summary = "run commands on other machines; list, move and cancel them",
    .guide = "advanced/jobs.md",
    .verbs = verbs,
};
