/* SPDX-License-Identifier: MIT
 *
 * cell.c: pactfs cell, and the commands that create and join one.
 */
#include "cli/commands/table.h"

#define RACK \
    FLAG("--rack", "NAME", "the node's label rack, by which domain = rack spreads replicas")
#define SERVICE  FLAG("--service", NULL, "run the node under systemd, now and at every boot")
#define NO_START FLAG("--no-start", NULL, "do not start the node")

const struct verb cell_commands[] = {
    {.name = "init",
     .words = "[HOME] --listen ADDR[:PORT]",
     .summary = "create a cell, with this machine as its first node",
     .text = "It creates the cell's certificate authority in HOME, and starts the node. Next, add "
             "nodes with pactfs cell invite and pactfs cell join; three nodes survive the loss of "
             "one. Then: pactfs volume create NAME",
     .details = "The nodes keep the registry in their own etcd(1), on the two ports after the "
                "node's. See docs/operate/nodes.md.",
     .flags = FLAGS(FLAG("--listen", "ADDR[:PORT]",
                         "where other machines reach this one (default port: 4700)"),
                    FLAG("--name", "NAME", "the name of this node"),
                    FLAG("--cell", "NAME", "the name of the cell"), RACK,
                    FLAG("--etcd", "URL[,URL]...", "keep the registry in this existing etcd"),
                    FLAG("--etcd-tls", "DIR",
                         "a directory with ca.crt, client.crt and client.key for that etcd"),
                    SERVICE, NO_START,
                    FLAG("--invite", "N", "also print the commands with which N more nodes join")),
     .examples = "pactfs init --listen 10.0.0.1 --service --invite 2\n"
                 "pactfs init /srv/cell --listen 10.0.0.1:4700 --name alpha --cell lab",
     .run = command_init},
    {.name = "invite",
     .summary = "print a code with which another machine joins the cell",
     .text = "On that machine, run pactfs cell join CODE. It becomes a node unless you give "
             "another role. The code works once, within 30 minutes.",
     .details =
         "A guest code may be published. It admits any number of machines, by default for a year. "
         "Guests can only read, and only volumes with guests = read; see docs/operate/access.md. "
         "Without --uid, the cell trusts the user IDs of a client's kernel.",
     .flags = FLAGS(
         FLAG("--client", NULL, "the machine may only mount volumes"),
         FLAG("--uid", "USER", "with --client: it may act as this user only"),
         FLAG("--restricted", NULL, "with --client: it reaches only what pactfs grant gives it"),
         REPEATED("--label", "LABEL=VALUE",
                  "with --restricted: a label of the machine, for grants"),
         FLAG("--administrator", NULL, "it may mount volumes and administer the cell"),
         FLAG("--guest", NULL,
              "a public code for any number of read-only guests, valid for a year"),
         FLAG("--reusable", NULL, "for any number of machines, 30 days; see pactfs invitation"),
         FLAG("--name", "NAME", "the name of a reusable or guest code in pactfs invitation list"),
         FLAG("--volume", NULL, "admit one volume of another cell; see pactfs volume move"),
         FLAG("--minutes", "N", "how long the code is valid"),
         FLAG("--days", "N", "the same in days")),
     .examples = "pactfs invite\n"
                 "pactfs invite --client --reusable --days 90 --name cluster",
     .run = command_invite},
    {.name = "join",
     .words = "CODE|- [HOME]",
     .summary = "add this machine to a cell",
     .text = "CODE is what pactfs cell invite printed on a node; - reads it from standard input. "
             "The code locates and authenticates the cell. After a failure, repeat the command "
             "with the same code and home.",
     .flags = FLAGS(
         FLAG("--listen", "ADDR[:PORT]", "where other machines reach this one; a node needs it"),
         FLAG("--name", "NAME", "the name of this machine"), RACK, SERVICE, NO_START),
     .examples = "pactfs join PF04G... --listen 10.0.0.2\n"
                 "pactfs join PF04G... ~/client",
     .run = command_join},
    {.name = "leave",
     .words = "[NODE]",
     .summary = "remove this machine's node from the cell",
     .text = "The cell moves its replicas and chunks to other nodes, and then revokes its "
             "certificates. With NODE, this is the same as pactfs node delete.",
     .flags = FLAGS(FLAG("--cancel", NULL, "keep a node whose removal has begun"), YES, DRY_RUN),
     .examples = "pactfs leave --dry-run\n"
                 "pactfs leave",
     .asks = "gives up the data of a node that is not running",
     .run = command_leave},
    {.name = NULL},
};

const struct noun cell_noun = {
    .name = "cell cells",
    .summary = "create or join a cluster of machines",
    .text = "A cell is a group of machines that share volumes. Its nodes store the replicas.",
    .guide = "operate/nodes.md",
    .verbs = VERBS({.name = "create init", .same = "init"}, {.name = "invite", .same = "invite"},
                   {.name = "join", .same = "join"}, {.name = "show status", .same = "status"},
                   {.name = "doctor", .same = "doctor"}, {.name = "leave", .same = "leave"}),
};
