/* SPDX-License-Identifier: MIT
 *
 * demo.c: pactfs demo, as a command and as a noun.
 */
#include "cli/commands/table.h"

#define HOMES FLAG("--dir", "DIR", "the nodes' homes (default: ~/.local/share/pactfs-demo)")

const struct verb demo_commands[] = {
    {.name = "demo",
     .summary = "start a cell on this machine, to try any contract",
     .text = "It starts one node process for each replica, three at least, and mounts a volume. "
             "The verbs below inject faults.",
     .flags = FLAGS(
         REPEATED("--contract", "PRESET|KEY=VALUE|FILE",
                  "the contract (default: strong); can be repeated"),
         FLAG("--nodes", "N", "how many nodes, from 1 to 7"),
         FLAG("--mounts", "N", "how many clients, from 1 to 4; the second mounts at ./demo2"),
         FLAG("--mount", "DIR", "the mount point (default: ./demo)"), HOMES,
         HIDDEN("--keep", NULL)), /* the homes of a demo that does not start, for their logs */
     .examples = "pactfs demo\n"
                 "pactfs demo --contract replicas=5 --contract read=one --mounts 2",
     .run = command_demo,
     .home = HOME_AS_DIR},
    {.name = NULL},
};

static const struct verb verbs[] = {
    {.name = "create up", .same = "demo"},
    {.name = "status show",
     .summary = "show each node's role and state",
     .flags = FLAGS(HOMES),
     .examples = "pactfs demo status",
     .run = command_demo_status,
     .home = HOME_AS_DIR},
    {.name = "kill",
     .words = "N",
     .summary = "kill node N, as in a power failure",
     .flags = FLAGS(HOMES),
     .examples = "pactfs demo kill 2",
     .run = command_demo_kill,
     .home = HOME_AS_DIR},
    {.name = "stop",
     .words = "N",
     .summary = "freeze node N",
     .flags = FLAGS(HOMES),
     .examples = "pactfs demo stop 2",
     .run = command_demo_stop,
     .home = HOME_AS_DIR},
    {.name = "cont",
     .words = "N",
     .summary = "let a frozen node continue",
     .flags = FLAGS(HOMES),
     .examples = "pactfs demo cont 2",
     .run = command_demo_cont,
     .home = HOME_AS_DIR},
    {.name = "cut",
     .words = "N",
     .summary = "partition node N from the network",
     .flags = FLAGS(FLAG("--deaf", NULL, "it only stops receiving"),
                    FLAG("--mute", NULL, "it only stops sending"), HOMES),
     .examples = "pactfs demo cut 1",
     .run = command_demo_cut,
     .home = HOME_AS_DIR},
    {.name = "slow",
     .words = "N MS",
     .summary = "delay the messages of node N by MS milliseconds",
     .flags = FLAGS(HOMES),
     .examples = "pactfs demo slow 3 200",
     .run = command_demo_slow,
     .home = HOME_AS_DIR},
    {.name = "corrupt",
     .words = "N",
     .summary = "give node N a Byzantine fault",
     .flags = FLAGS(HOMES),
     .examples = "pactfs demo corrupt 2",
     .run = command_demo_corrupt,
     .home = HOME_AS_DIR},
    {.name = "heal",
     .summary = "end all faults",
     .flags = FLAGS(HOMES),
     .examples = "pactfs demo heal",
     .run = command_demo_heal,
     .home = HOME_AS_DIR},
    {.name = "down delete",
     .summary = "stop the demo cell, and delete it",
     .flags = FLAGS(FLAG("--keep", NULL, "only stop it"), HOMES, DRY_RUN),
     .examples = "pactfs demo down",
     .run = command_demo_down,
     .home = HOME_AS_DIR},
    {.name = NULL},
};

const struct noun demo_noun = {
    .name = "demo demos",
    .summary = "run a cell on this machine, and inject faults",
    .guide = "start/tutorial.md",
    .verbs = verbs,
};
