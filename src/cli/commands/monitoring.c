/* SPDX-License-Identifier: MIT
 *
 * monitoring.c: commands that show health and activity.
 */
#include "cli/commands/table.h"
#include "cli/top/top.h"
#include "dashboard/web.h"
#include "doctor/doctor.h"

const struct verb monitoring_commands[] = {
    {.name = "status",
     .words = "[VOLUME|HOME]",
     .summary = "show what runs on this machine, and its health",
     .text = "In a cell it shows this machine's node, the volumes and the mounts. A directory in a "
             "mounted volume also works.\n"
             "Exit code 3: the node or the local volume is not running.",
     .examples = "pactfs status\n"
                 "pactfs status ~/vol --json",
     .run = command_status},
    {.name = "doctor",
     .words = "[HOME|DISK]...",
     .summary = "find out what is wrong, and what to do next",
     .text =
         "It examines a running or dead cell, and changes nothing. Name all homes and data disks "
         "of this machine; other nodes are asked over the network. It prints the problems, where "
         "the newest data is, the next command, and what that would lose. It also checks clocks, "
         "ports, certificates, versions and free space. For a slow volume, see pactfs top.\n"
         "Exit code 0: healthy; 4: warning; 5: critical; 6: unknown.",
     .examples = "pactfs doctor\n"
                 "pactfs doctor /srv/cell /mnt/disk2",
     .run = command_doctor},
    {.name = "top",
     .words = "[VOLUME|HOME]",
     .summary = "find out why a volume is slow: latency, busiest users and files",
     .text = "At a mount it shows programs; at the node of the volume's primary, client machines. "
             "Without an argument it shows everything that runs here. A terminal is refreshed "
             "every two seconds until you press q; other output is printed once.\n"
             "To see what each slow operation waited for: pactfs log VOLUME --slow 500ms\n"
             "To see replicas that lag or are down: pactfs volume show VOLUME",
     .flags =
         FLAGS(FLAG("--sort", "operations|time|read|written|longest", "the order of the rows")),
     .examples = "pactfs top work --sort time\n"
                 "pactfs top ~/files --json",
     .run = command_top},
    {.name = "log",
     .words = "[VOLUME|HOME]",
     .summary = "show or set the log level, and log slow operations",
     .text = "Without options it prints the settings, which last until the process ends. A slow "
             "operation is logged with what it waited for.\n"
             "The log is the file HOME/log, and HOME/mounts/ID.log for a mount of a cell's volume. "
             "pactfs serve logs to standard error or systemd's journal.",
     .flags = FLAGS(LOG_LEVEL, LOG_SLOW),
     .examples = "pactfs log work --slow 500ms\n"
                 "pactfs log /srv/cell --log debug",
     .run = command_log},
    {.name = "metrics",
     .words = "[VOLUME|HOME]",
     .summary = "print this machine's metrics for Prometheus",
     .text = "docs/reference/metrics.md lists them.",
     .examples = "pactfs metrics\n"
                 "pactfs metrics /srv/cell > pactfs.prom.new && mv pactfs.prom.new pactfs.prom",
     .run = command_metrics},
    {.name = "web",
     .summary = "print a link to the cell's dashboard",
     .text = "The link works once, within 10 minutes, and its session lasts 12 hours. The page is "
             "served on 127.0.0.1, on port 4780 or another free one. With --token or --foreground, "
             "the command fails if its port is taken.",
     .details = "The server asks the cell with this machine's certificate, and ends when no link "
                "or session is valid. See docs/operate/monitoring.md.",
     .flags = FLAGS(
         FLAG("--listen", "ADDR:PORT", "listen there; HTTPS unless it is a loopback address"),
         FLAG("--certificate", "FILE", "a PEM file with the certificate chain and key for HTTPS"),
         FLAG("--token", "FILE", "accept the bearer token in FILE, as from Prometheus"),
         FLAG("--foreground", NULL, "run until stopped, for service managers"),
         FLAG("--revoke", NULL, "end all links and sessions"),
         FLAG("--dry-run", NULL, "with --revoke: only show what it would do"), READY_FD),
     .examples = "pactfs web",
     .run = command_web},
    {.name = "explain",
     .words = "[VOLUME|HOME|FILE]",
     .summary = "describe a volume's guarantees in plain sentences",
     .text =
         "It opens with a summary: replication, consistency model, durability, behaviour in a "
         "network partition, and faults tolerated. The details and the state of the replicas "
         "follow. FILE is a contract, as for volume create; a file in a mount means that volume.",
     .flags = FLAGS(FLAG("--contract", "PRESET|FILE", "explain this contract, not a volume")),
     .examples = "pactfs explain work\n"
                 "pactfs explain ~/files\n"
                 "pactfs explain --contract archive.conf",
     .run = command_explain},
    {.name = "where",
     .words = "VOLUME",
     .summary = "locate a volume: its UUID, cell, nodes and addresses",
     .text = "VOLUME can be a UUID, a path in a mount, or CELL/NAME with any name of a cell that "
             "this machine has joined.",
     .flags = FLAGS(
         FLAG("--trace", NULL, "show each lookup, its answer and latency, and if it was accepted")),
     .examples = "pactfs where work\n"
                 "pactfs where lab.example.org/work --trace",
     .run = command_where},
    {.name = NULL},
};
