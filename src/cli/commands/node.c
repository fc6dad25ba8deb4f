/* SPDX-License-Identifier: MIT
 *
 * node.c: pactfs node.
 */
#include "cli/commands/table.h"
#include "cli/inventory.h"
#include "cli/labels.h"

static const struct verb verbs[] = {
    {.name = "list",
     .words = "[HOST[:PORT]]",
     .summary = "list the nodes, with their state and free space",
     .text = "With HOST, it asks the node there and stores its list of addresses. Use that on a "
             "machine that was away while all nodes that it knew were replaced. " SELECTOR_TEXT,
     .flags = FLAGS(REPEATED("--where", "SELECTOR", "only the nodes whose labels match"),
                    FLAG("--zone", NULL, "print DNS records for the nodes")),
     .examples = "pactfs node list\n"
                 "pactfs node list --where rack=b\n"
                 "pactfs node list --zone >> db.lab.example.org",
     .run = command_node_list},
    {.name = "show status",
     .words = "[NODE]",
     .summary = "show a node's state, free space, labels and replicas",
     .text = "NODE is a name or a number, and defaults to this machine.",
     .examples = "pactfs node show beta",
     .run = node_show},
    {.name = "create invite", .same = "invite"},
    {.name = "join", .same = "join"},
    {.name = "set label",
     .words = "NODE [LABEL=VALUE|LABEL-]...",
     .summary = "set, remove and print a node's labels",
     .text = "LABEL- removes a label. Selectors choose nodes by their labels.",
     .details = "See docs/advanced/naming.md.",
     .examples = "pactfs node set delta rack=b gpu=yes\n"
                 "pactfs node set delta gpu-",
     .in_cell = command_node_set},
    {.name = "replace",
     .words = "NODE NEW",
     .summary = "replace a dead or retiring node by another one",
     .text =
         "The new machine must join the cell first; see the example. Volumes that are pinned "
         "to NODE are then pinned to NEW instead, and NEW becomes the witness where a contract "
         "names NODE as that. NODE is removed as by pactfs node delete, and the cell places its "
         "other replicas. A bft volume must first be changed with pactfs volume set.",
     .flags = FLAGS(YES, DRY_RUN),
     .examples =
         "pactfs cell invite                                    # on a surviving node\n"
         "pactfs cell join CODE --listen 10.0.0.4 --name delta  # on the new machine\n"
         "pactfs node replace gamma delta\n"
         "pactfs volume show work --watch                       # until all replicas are current",
     .asks = "gives up the data of a node that is not running",
     .run = node_replace},
    {.name = "delete",
     .words = "NODE",
     .summary = "remove a node from the cell",
     .text = "The cell moves its replicas and chunks to other nodes, and then revokes its "
             "certificates. A dead node is removed even if no other can take its place yet. To put "
             "another machine in its place, see pactfs node replace.",
     .flags = FLAGS(FLAG("--cancel", NULL, "keep a node whose removal has begun"), YES, DRY_RUN),
     .examples = "pactfs node delete gamma --dry-run\n"
                 "pactfs node delete gamma",
     .asks = "gives up the data of a node that is not running",
     .run = command_leave},
    {.name = "start", .same = "up"},
    {.name = "stop", .same = "down"},
    {.name = NULL},
};

const struct noun node_noun = {
    .name = "node nodes",
    .summary = "list, add, replace and remove the machines that store replicas",
    .guide = "operate/nodes.md",
    .verbs = verbs,
};
