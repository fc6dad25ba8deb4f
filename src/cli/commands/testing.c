/* SPDX-License-Identifier: MIT
 *
 * testing.c: options and help of the commands that test the guarantees.
 */
#include "cli/commands/private.h"

static const struct option for_sim[] = {{"--seeds", "1-1000"},
                                        {"--seed", "7"},
                                        {"--jobs", "2"},
                                        {"--set", "clients=2"},
                                        {"--contract", "strong"},
                                        {"--minutes", "5"},
                                        {"--hours", "8"},
                                        {"--patience", "60"},
                                        {"--transcript", NULL},
                                        {"--trace", NULL},
                                        {"--history", "run.jsonl"},
                                        {"--svg", "run.svg"},
                                        {"--no-shrink", NULL},
                                        {"--keep-going", NULL},
                                        {"--list", NULL},
#ifdef PACTFS_INSTRUMENTED
                                        {"--mutant", "log_skip_sync"},
                                        {"--marks", NULL},
                                        {"--list-mutants", NULL},
                                        {"--list-marks", NULL},
#endif
                                        JSON,
                                        HELP,
                                        END};
static const struct option for_check[] = {{"--promise", "serialisable"},
                                          {"--svg", "broken.svg"},
                                          {"--all", NULL},
                                          {"--promises", NULL},
                                          {"--steps", "200000000"},
                                          JSON,
                                          HELP,
                                          END};
static const struct option for_record[] = {{"--workload", "list"},
                                           {"--clients", "4"},
                                           {"--keys", "8"},
                                           {"--operations", "10000"},
                                           {"--seconds", "10"},
                                           {"--seed", "1"},
                                           {"--output", "run.history"},
                                           {"--fsync", NULL},
                                           {"--sessions", NULL},
                                           {"--transactions", NULL},
                                           {"--keep", NULL},
                                           HELP,
                                           END};

const struct command testing_commands[] = {
    {"sim",
     "sim [SCENARIO|FILE]... [--seeds A-B|--seed N] [--minutes M|--hours H] [--jobs N]\n"
     "           [--contract PRESET|FILE|KEY=VALUE]...\n"
     "           [--set KEY=VALUE]... [--transcript] [--history FILE] [--svg FILE]\n"
     "           [--keep-going] [--no-shrink] [--patience SECONDS] [--trace] [--list] [--json]",
     "test the guarantees in a deterministic simulator",
     "Runs scenarios (all by default) in virtual time, each with 100 seeds. The same seed gives\n"
     "the same run on any machine. At the first violation it shrinks the run, and prints what\n"
     "happened and the command that replays it.\n"
     "--set: changes a line of the scenario; --minutes: runs fresh seeds for that long;\n"
     "--keep-going: continues after a failure; --patience: the timeout of one seed, in seconds\n"
     "of processor time (60). An argument with a '/' or ending in .scn is a file;\n"
     "docs/internals/simulator.md describes them.\n"
     "--contract: simulates a volume with that contract, in scenarios that check its guarantees\n"
     "(--list shows them). Scenarios that you name run on that contract instead of their own,\n"
     "and keep their checks.\n"
     "Exit code 5: a guarantee was violated.\n"
     "\n"
     "  pactfs sim --list\n"
     "  pactfs sim --contract mirror --contract failover=1s\n"
     "  pactfs sim power-cuts --seeds 1-10000\n"
     "  pactfs sim --minutes 10                   all of them, with fresh seeds\n"
     "  pactfs sim power-cuts --seed 7 --transcript\n"
     "  pactfs sim ./mine.scn --set clients=2 --set fault.rot=off",
     for_sim, 0, WORDS_MAX - 1, command_sim},
    {"check", "check HISTORY|- [--promise WORD[,WORD]] [--all] [--svg FILE] [--steps N] [--json]",
     "check a recorded history against consistency models",
     "Says of each promise (a consistency model, isolation level or durability) whether it holds,\n"
     "is broken, or could not be decided. For a broken one it prints the anomaly and a minimal\n"
     "counterexample; --svg draws it. Without --promise it checks the promises in the history's\n"
     "header, or else all that apply to such a history (--all: those in any case).\n"
     "--promises: lists promises and anomalies, with their meanings and sources.\n"
     "--steps: the limit of a search; 20,000,000 steps, some seconds, by default.\n"
     "docs/reference/histories.md describes the format; pactfs record writes such files.\n"
     "Exit code 5: a promise is broken; 6: none is, but not all could be decided.\n"
     "\n"
     "  pactfs check run.history\n"
     "  pactfs check run.history --promise linearisable,durability --svg broken.svg\n"
     "  pactfs record --workload list ~/files | pactfs check -",
     for_check, 0, 1, command_check},
    {"record",
     "record --workload KIND DIR... [--clients N] [--keys N] [--operations N] [--seconds S]\n"
     "              [--seed N] [--fsync] [--sessions] [--transactions] [--keep] [--output FILE]",
     "run a workload on directories and record its history",
     "Starts client processes, each in one of the directories (several mounts of a volume, or\n"
     "one), in a temporary folder there (--keep leaves it). Writes their calls and results to\n"
     "FILE or standard output.\n"
     "KIND is register, list, set, counter, bank, tree or locks. The defaults are 4 clients, 8\n"
     "keys and 10,000 operations. --fsync: each change is followed by fsync, and counts as\n"
     "durable. --sessions: each client opens a register, works on it and closes it; for volumes\n"
     "with share = session, with one directory for each client.\n"
     "--transactions (with list and bank): the DIRs are in volumes of one cell, the keys are\n"
     "divided between them, and each transaction is a pactfs txn over all of them (1,000 by\n"
     "default). Ctrl-C ends the run early and writes the history so far.\n"
     "\n"
     "  pactfs record --workload tree ~/files > run.history\n"
     "  pactfs record --workload list --seconds 60 --clients 8 ~/a ~/b | pactfs check -\n"
     "  pactfs record --workload bank --transactions ~/a ~/b | pactfs check -",
     for_record, 1, WORDS_MAX, command_record},
    {"record-client", "record-client KIND DIR...", NULL,
     "What pactfs record --transactions starts inside of each: it carries out what it is told on\n"
     "standard input.",
     only_help, 2, WORDS_MAX, command_record_client},
    {.name = NULL},
};
