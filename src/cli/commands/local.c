/* SPDX-License-Identifier: MIT
 *
 * local.c: options and help of the commands for volumes and mounts on this machine.
 */
#include "automount/commands.h"
#include "cli/commands/private.h"
#include "cli/top/top.h"
#include "doctor/doctor.h"

static const struct option for_mount[] = {{"--at", "'10m ago'"},
                                          {"--committed", NULL},
                                          {"--cache", "50G"},
                                          {"--all", NULL},
                                          {"--syncfs", NULL},
                                          HOME_OPTION,
                                          ALLOW_OTHER,
                                          MOUNT_FLAGS,
                                          HELP,
                                          END};
static const struct option for_scrub[] = {
    {"--files", NULL}, {"--snapshots", NULL}, HOME_OPTION, JSON, HELP, END};
static const struct option for_umount[] = {HOME_OPTION, FORCE, DRY_RUN, HELP, END};
static const struct option for_handover[] = {{"--all", NULL}, HOME_OPTION, FORCE,
                                             DRY_RUN,         HELP,        END};
static const struct option for_down[] = {FORCE, DRY_RUN, HELP, END};
static const struct option for_up[] = {MOUNT,
                                       JSON,
                                       ALLOW_OTHER,
                                       MOUNT_FLAGS,
                                       {"--rescue-registry", NULL},
                                       {"--dry-run", NULL},
                                       {"--listen", "10.0.0.9"},
                                       REBUILD_INDEX,
                                       CACHE,
                                       LOG,
                                       SLOW,
                                       HELP,
                                       END};
static const struct option for_serve[] = {MOUNT,
                                          {"--last-mount", NULL},
                                          ALLOW_OTHER,
                                          MOUNT_FLAGS,
                                          REBUILD_INDEX,
                                          {"--ready-fd", "3"},
                                          CACHE,
                                          LOG,
                                          SLOW,
                                          HELP,
                                          END};
static const struct option for_top[] = {{"--sort", "time"}, HOME_OPTION, JSON, HELP, END};
static const struct option for_metrics[] = {HOME_OPTION, HELP, END};
static const struct option for_log[] = {LOG, SLOW, HOME_OPTION, HELP, END};

const struct command local_commands[] = {
    {"up",
     "up [HOME] [--mount DIR] [--cache SIZE] [--allow-other] [--rebuild-index] [--json]\n"
     "          [--rescue-registry [--dry-run]] [--listen ADDR[:PORT]] [--log LEVEL] [--slow TIME]",
     "create or start a local volume and mount it",
     "Starts one background process for the volume in HOME and returns when the volume\n"
     "is usable. It creates the volume if there is none.\n" DEFAULTS "\n"
     "DIR is the mount point, ./mnt by default; it is created if its parent exists. Root's\n"
     "mounts are open to all users; other users need --allow-other for that, and\n"
     "user_allow_other in /etc/fuse.conf.\n"
     "--nosuid, --nodev, --noexec: as in mount(8).\n"
     "--cache: how much of the index may stay in memory, 64M by default.\n"
     "--rebuild-index: rebuilds the index from the log. Use it when the index is damaged, or\n"
     "when a damaged record in the log stops the start (that record is skipped). A node\n"
     "first asks the other replicas for the record, and keeps a sound index that has snapshots.\n"
     "--rescue-registry: for any node of a cell whose registry has permanently lost most of its\n"
     "members, or its data. Rebuilds it from this node; the others add what they know.\n"
     "--listen: for a node whose machine has a new address.\n"
     "--log and --slow: see pactfs log --help.\n"
     "\n"
     "  pactfs up                        the default home, mounted at ./mnt\n"
     "  pactfs up ~/vol --mount ~/files\n"
     "  pactfs up ~/vol --cache 256M     for millions of files\n"
     "  pactfs up ~/vol --rebuild-index  after damage",
     for_up, 0, 1, command_up},
    {"down", "down [HOME] [--force]", "unmount and stop",
     "Unmounts, writes a checkpoint and ends the process.\n" DEFAULTS "\n"
     "It is no error if nothing is running. If programs are using the mount, it lists them\n"
     "and stops nothing. --force stops anyway: their writes are kept, and their later calls\n"
     "fail.\n"
     "\n"
     "  pactfs down ~/vol",
     for_down, 0, 1, command_down},
    {"status", "status [HOME] [--json]", "what is running, and its health",
     "In a cell: this machine's node, its volumes and its mounts.\n" DEFAULTS "\n"
     "A directory in a mounted volume also works.\n"
     "Exit code 3: the volume or the node is not running.\n"
     "\n"
     "  pactfs status --json ~/vol",
     for_cell, 0, 1, command_status},
    {"doctor", "doctor [HOME|DISK]... [--home HOME] [--json]", "what is wrong, and what to do next",
     "Examines a running or dead cell, and changes nothing. Name all homes and data disks on\n"
     "this machine; other nodes are asked over the network. Prints what is wrong, where the\n"
     "newest data is, the next command, and what that would lose. Also checks clocks, ports,\n"
     "certificates, versions and space.\n" DEFAULTS "\n"
     "Exit code 0: healthy; 4: warning; 5: critical; 6: unknown.\n"
     "\n"
     "  pactfs doctor /srv/cell /mnt/disk2",
     for_cell, 0, WORDS_MAX - 1, command_doctor},
    {"top", "top [VOLUME|DIR|HOME] [--sort ORDER] [--home HOME] [--json]",
     "the busiest clients and files, with latency and throughput",
     "Shows VOLUME, the volume mounted at DIR, or everything that runs here for HOME: programs\n"
     "at a mount, client machines at the node of the volume's primary. A terminal is refreshed\n"
     "every two seconds; other output is printed once. --sort: by operations, time, read,\n"
     "written or longest.\n" DEFAULTS "\n"
     "\n"
     "  pactfs top\n"
     "  pactfs top work --sort time\n"
     "  pactfs top ~/files --json",
     for_top, 0, 1, command_top},
    {"metrics", "metrics [VOLUME|DIR|HOME] [--home HOME]", "metrics for Prometheus",
     "Prints the metrics of this machine's processes in the Prometheus text format;\n"
     "docs/reference/metrics.md lists them.\n" DEFAULTS "\n"
     "\n"
     "  pactfs metrics\n"
     "  pactfs metrics /srv/cell > pactfs.prom.new && mv pactfs.prom.new pactfs.prom",
     for_metrics, 0, 1, command_metrics},
    {"log", "log [VOLUME|DIR|HOME] [--log LEVEL] [--slow TIME|off] [--home HOME]",
     "show or change the log level of running processes",
     "--log: error, info (the default) or debug. --slow: logs each operation that takes at least\n"
     "TIME, with what it waited for; off: none. Without options it prints the settings, which\n"
     "last until the process ends. The log is HOME/log; HOME/mounts/ID.log for the mount of a\n"
     "cell's volume; standard error or systemd's journal for pactfs serve.\n" DEFAULTS "\n"
     "\n"
     "  pactfs log ~/work --slow 500ms\n"
     "  pactfs log /srv/cell --log debug",
     for_log, 0, 1, command_log},
    {"explain", "explain VOLUME|[HOME] [--home HOME] [--json]",
     "a volume's guarantees in plain sentences",
     "Opens with a summary: replication, consistency model, durability, behaviour in a network\n"
     "partition, and faults tolerated. The details follow, and the state of the "
     "replicas.\n" DEFAULTS "\n"
     "A directory in a mounted volume also works.\n"
     "\n"
     "  pactfs explain ~/vol\n"
     "  pactfs explain work             the volume 'work' of the cell",
     for_cell, 0, 1, command_explain},
    {"scrub", "scrub VOLUME|[HOME] [--files [--snapshots]] [--home HOME] [--json]",
     "verify every checksum",
     "Reads the whole volume: online if it is running, read-only if it is not. In a cell it\n"
     "checks all replicas, and repairs damaged data from another replica.\n" DEFAULTS "\n"
     "Exit code 4: damage was found; each place is listed. Exit code 1: a replica could not be\n"
     "verified or compared; the reason is printed.\n"
     "--files: instead, read every file of the running volume, also from S3, and list the\n"
     "paths that cannot be read. Repairs nothing. --snapshots: read each snapshot, too.\n"
     "\n"
     "  pactfs scrub ~/vol",
     for_scrub, 0, 1, command_scrub},
    {"mount",
     "mount [CELL/]VOLUME DIR [--at TIME|SNAPSHOT | --committed] [--home HOME] [--allow-other]\n"
     "             [--cache SIZE]\n"
     "       mount DIR [HOME] [--allow-other]\n"
     "       mount --all [DIR] [--home HOME]... [--allow-other]",
     "mount a volume of the cell, or a running local volume",
     "Any number of machines can mount a volume of a cell, and the mount survives the failure\n"
     "of replicas. CELL is a cell that this machine has joined; with CELL, DIR defaults to\n"
     "./VOLUME. A local volume has one mount; use mount --bind to see it elsewhere.\n"
     "--at: a read-only past state of a cell's volume: a snapshot by its name, or TIME if the\n"
     "contract keeps versions. TIME is like '2026-12-21 09:30' (local time),\n"
     "2026-12-21T09:30:00Z or '10m ago'.\n"
     "--committed: read-only, without tentative changes; for replicate = bayou.\n"
     "--cache: the size of the volume's cache on this machine's disk, for access = whole-file.\n"
     "It is remembered, and 10G at first; 0 mounts without the cache.\n"
     "--nosuid, --nodev, --noexec: as in mount(8). A guest's mounts are always nosuid and nodev.\n"
     "--syncfs: sync(1) waits for the volume; needs root, Linux 6.18 and a loop device.\n"
     "--all: every volume with mount = auto or boot, of every cell that this machine has joined,\n"
     "at DIR/CELL/VOLUME; DIR defaults to /pactfs. With auto, a volume is mounted on first\n"
     "access. pactfs umount DIR unmounts all of them.\n" DEFAULTS "\n"
     "\n"
     "  pactfs mount work ~/work        the volume 'work' of the cell\n"
     "  pactfs mount lab/work ~/work    of the cell 'lab'\n"
     "  pactfs mount --at '2h ago' work ~/then\n"
     "  pactfs mount ~/files ~/vol      the volume in the home ~/vol\n"
     "  pactfs mount --all              then: ls /pactfs/@/work",
     for_mount, 0, 2, command_mount_any},
    {"umount", "umount DIR [--force] [--home HOME] | umount [HOME] [--force]",
     "unmount; the volume stays",
     "DIR is the mount point.\n" DEFAULTS "\n"
     "If programs are using the mount, it lists them and unmounts nothing. --force unmounts\n"
     "anyway: their writes are kept, and their later calls fail.\n"
     "Exit code 3: nothing is mounted there, or nothing is running.\n"
     "\n"
     "  pactfs umount ~/work\n"
     "  pactfs umount ~/vol",
     for_umount, 0, 1, command_umount_any},
    {"handover", "handover DIR [--force] [--home HOME] | handover --all [--force]",
     "restart a mount's process with this program",
     "For upgrades of the mounts of a cell's volumes. Open files and locks stay, and calls only\n"
     "wait. If the new process fails, the earlier program takes over again.\n"
     "--all: all such mounts of this user; as root, of this machine.\n"
     "--force: even if the volume is out of reach, or programs would get errors.\n"
     "Exit code 3: nothing is mounted there.\n"
     "\n"
     "  pactfs handover ~/work\n"
     "  pactfs handover --all",
     for_handover, 0, 1, command_handover},
    {"sync", "sync [HOME]", "write everything that PactFS has received to the disk",
     "This does not include data in the kernel's page cache; fsync does.\n" DEFAULTS "\n"
     "\n"
     "  pactfs sync ~/vol",
     only_help, 0, 1, command_store},
    {"clean", "clean VOLUME|[HOME] [--home HOME] [--json]", "reclaim the space of deleted data now",
     "PactFS also does this when it is idle. In a cell it cleans all replicas.\n" DEFAULTS "\n"
     "\n"
     "  pactfs clean ~/vol\n"
     "  pactfs clean work               the volume 'work' of the cell",
     for_cell, 0, 1, command_store},
    {"checkpoint", "checkpoint [HOME]", "write the index now, so that the next start is short",
     "PactFS also does this as the log grows, and on down.\n" DEFAULTS "\n"
     "\n"
     "  pactfs checkpoint ~/vol",
     only_help, 0, 1, command_store},
    {"serve",
     "serve [HOME] [--mount DIR | --last-mount] [--cache SIZE] [--allow-other]\n"
     "             [--rebuild-index] [--log LEVEL] [--slow TIME]",
     "run in the foreground",
     "The process that up, init and join start, for service managers. It ends on SIGTERM,\n"
     "SIGINT or pactfs down, and logs to standard error.\n" DEFAULTS "\n"
     "--last-mount: mounts a local volume at its previous mount point.\n"
     "--log and --slow: see pactfs log --help.\n"
     "\n"
     "  pactfs serve /srv/vol --mount /srv/files",
     for_serve, 0, 1, command_serve},
    {.name = NULL},
};
