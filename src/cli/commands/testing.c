/* SPDX-License-Identifier: MIT
 *
 * testing.c: commands that test the guarantees.
 */
#include "cli/commands/table.h"

static const struct flag sim_flags[] = {
    FLAG("--list", NULL, "list the scenarios"),
    REPEATED("--contract", "PRESET|FILE|KEY=VALUE",
             "simulate a volume with this contract; can be repeated"),
    FLAG("--search", NULL,
         "search for faults with short, dense runs (default: strong, for a minute)"),
    FLAG("--seeds", "A-B", "the seeds (default: 1-100); --seed N runs one"),
    HIDDEN("--seed", "N"),
    FLAG("--minutes", "M", "run fresh seeds for so long; or --hours H"),
    HIDDEN("--hours", "H"),
    REPEATED("--set", "KEY=VALUE", "change a line of the scenario, as in fault.rot=off"),
    FLAG("--jobs", "N", "the number of processes"),
    FLAG("--patience", "SECONDS", "the processor time that a seed may take (default: 60)"),
    FLAG("--keep-going", NULL, "continue after a failure"),
    FLAG("--no-shrink", NULL, "do not shrink a failed run"),
    FLAG("--transcript", NULL, "print the events of one run; --trace prints its hash"),
    HIDDEN("--trace", NULL),
    FLAG("--history", "FILE", "write the history of one run; --svg FILE draws it"),
    HIDDEN("--svg", "FILE"),
#ifdef PACTFS_INSTRUMENTED
    HIDDEN("--mutant", "NAME"),
    HIDDEN("--marks", NULL),
    HIDDEN("--list-mutants", NULL),
    HIDDEN("--list-marks", NULL),
#endif
    HIDDEN(NULL, NULL),
};

static bool prints_history(const struct arguments *arguments)
{
    return !option_given(arguments, "--output");
}

const struct verb testing_commands[] = {
    {.name = "sim",
     .words = "[SCENARIO|FILE]...",
     .summary = "test the guarantees in a deterministic simulator",
     .text = "It runs scenarios, by default all, in virtual time. A seed gives the same run on any "
             "machine. At the first violation it shrinks the run, prints the command that replays "
             "it, and exits with 5.",
     .details =
         "An argument with a / or ending in .scn is a file. With --contract it runs scenarios that "
         "check that contract's guarantees; scenarios that you name run on that contract instead "
         "of their own, and keep their checks. See docs/internals/simulator.md.",
     .flags = sim_flags,
     .examples = "pactfs sim --contract mirror --contract failover=1s\n"
                 "pactfs sim power-cuts --seed 7 --transcript\n"
                 "pactfs sim --search --minutes 10",
     .run = command_sim,
     .home = HOME_NOT_NEEDED},
    {.name = "record",
     .words = "DIR... --workload KIND",
     .summary = "run a workload on directories, and record its history",
     .text = "Client processes work in the DIRs, which are mounts of one volume. KIND is register, "
             "list, set, counter, bank, tree or locks. For keys and values, see pactfs records.",
     .details =
         "Ctrl-C ends the run early, and writes the history so far. --sessions is for volumes with "
         "share = session, and needs one DIR for each client. With --transactions, for list and "
         "bank, the DIRs are in volumes of one cell, the keys are divided between them, and the "
         "default is 1,000 operations. A history on standard output is not changed by --json.",
     .flags =
         FLAGS(FLAG("--workload", "register|list|set|counter|bank|tree|locks", "the KIND"),
               FLAG("--clients", "N", "how many processes (default: 4)"),
               FLAG("--keys", "N", "how many keys (default: 8)"),
               FLAG("--operations", "N", "how many operations (default: 10,000)"),
               FLAG("--seconds", "S", "end after this time"),
               FLAG("--seed", "N", "fix the workload's random choices"),
               FLAG("--fsync", NULL, "call fsync after each change, which then counts as durable"),
               FLAG("--sessions", NULL, "open and close a register in each operation"),
               FLAG("--transactions", NULL, "run each operation as a pactfs txn over all DIRs"),
               FLAG("--keep", NULL, "keep the temporary files"),
               FLAG("--output", "FILE", "write the history there, instead of to standard output")),
     .examples = "pactfs record --workload tree ~/files > run.history\n"
                 "pactfs record --workload list --seconds 60 --clients 8 ~/a ~/b | pactfs check -",
     .run = command_record,
     .home = HOME_NOT_NEEDED,
     .writes_data = prints_history},
    {.name = "check",
     .words = "[HISTORY|-]",
     .summary = "check a recorded history against consistency models",
     .text =
         "A promise is a consistency model, an isolation level or durability. For a broken one, it "
         "prints the anomaly and a minimal counterexample. It checks the promises in the history's "
         "header, or else all that apply. To check a volume's data, use pactfs scrub.\n"
         "Exit code 5: a promise is broken; 6: none is, but not all could be decided.",
     .details = "See docs/internals/histories.md.",
     .flags = FLAGS(
         REPEATED("--promise", "NAME[,NAME]", "check these promises"),
         FLAG("--all", NULL, "check all that apply, whatever the header says"),
         FLAG("--promises", NULL, "list promises and anomalies, with their meanings and sources"),
         FLAG("--svg", "FILE", "draw the counterexamples"),
         FLAG("--steps", "N", "bound the search (default: 20,000,000, some seconds)")),
     .examples = "pactfs check run.history\n"
                 "pactfs check run.history --promise linearisable,durability --svg broken.svg",
     .run = command_check,
     .home = HOME_NOT_NEEDED},
    {.name = "record-client",
     .words = "KIND DIR...",
     .text = "pactfs record --transactions starts this in each transaction. It reads its "
             "operations from standard input.",
     .run = command_record_client,
     .home = HOME_NOT_NEEDED},
    {.name = NULL},
};
