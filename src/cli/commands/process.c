/* SPDX-License-Identifier: MIT
 *
 * process.c: starting and stopping a local volume or a node.
 */
#include "cli/commands/table.h"
#include "csi/command.h"

#define INDEX_CACHE FLAG("--cache", "SIZE", "memory for the index (default: 64M; at least 8M)")
#define REBUILD_INDEX \
    FLAG("--rebuild-index", NULL, "rebuild a damaged index from the log; skips damaged records")

const struct verb process_commands[] = {
    {.name = "up",
     .words = "[HOME]",
     .summary = "start this machine's node, or create and mount a local volume",
     .text = "It runs in the background. If HOME does not belong to a cell, it holds one local "
             "volume, which is created if necessary.",
     .details = "The command returns when the process is usable, and succeeds if it already runs. "
                "If the home's systemd unit is enabled, root starts it through that unit. Without "
                "HOME and --mount, a machine that has joined one cell starts its node. "
                "A failed start removes what it created. The mount point is created if its parent "
                "exists. With --rebuild-index, a node first asks the other replicas for a damaged "
                "record, and keeps a sound index that has snapshots. --rescue-registry is for any "
                "node of a cell whose registry has permanently lost most of its members, or its "
                "data; the other nodes add what they know. See docs/operate/recovery.md.",
     .flags =
         FLAGS(FLAG("--mount", "DIR", "the mount point of a local volume (default: ./mnt)"),
               ALLOW_OTHER, MOUNT_FLAGS, INDEX_CACHE, REBUILD_INDEX,
               FLAG("--listen", "ADDR[:PORT]", "give this node a new address"),
               FLAG("--rescue-registry", NULL, "rebuild the cell's lost registry from this node"),
               FLAG("--dry-run", NULL, "with --rescue-registry: only show what it would do"), YES,
               LOG_LEVEL, LOG_SLOW),
     .examples = "pactfs up\n"
                 "pactfs up ~/vol --mount ~/files",
     .asks = "rebuilds an index or the registry, which can lose changes",
     .run = command_up,
     .home = HOME_AS_WORD},
    {.name = "down",
     .words = "[HOME]",
     .summary = "stop this machine's node, or unmount and stop a local volume",
     .text =
         "If programs use a local volume, it lists them and stops nothing. It succeeds if nothing "
         "runs. It asks first if a volume or the registry needs this node, unless that is the "
         "cell's only one.",
     .details = "It writes a checkpoint, and ends within a minute. A signal acts like --force. "
                "If the home's systemd unit is enabled, root stops that too; it starts again at "
                "the next boot.",
     .flags = FLAGS(
         FLAG("--force", NULL, "stop anyway; the programs' writes are kept, and later calls fail"),
         FLAG("--if-safe", NULL,
              "do not ask, but refuse, if a volume or the registry needs this node"),
         YES, DRY_RUN),
     .examples = "pactfs down ~/vol\n"
                 "pactfs down --yes",
     .asks = "stops a node that a volume or the registry may need",
     .run = command_down,
     .prints_text = true,
     .home = HOME_AS_WORD},
    {.name = "serve",
     .words = "[HOME]",
     .summary = "run a node or a local volume in the foreground",
     .text = "This is the process that pactfs up starts, for service managers. It logs to standard "
             "error, and ends on SIGTERM, SIGINT or pactfs down.",
     .flags = FLAGS(FLAG("--mount", "DIR", "the mount point of a local volume"),
                    FLAG("--last-mount", NULL, "mount a local volume where it was last mounted"),
                    ALLOW_OTHER, MOUNT_FLAGS, INDEX_CACHE, REBUILD_INDEX, YES, LOG_LEVEL, LOG_SLOW,
                    READY_FD, HIDDEN("--for-backup", NULL)),
     .examples = "pactfs serve /srv/vol --mount /srv/files",
     .asks = "rebuilds an index, which can lose changes",
     .run = command_serve,
     .home = HOME_AS_WORD},
    {.name = "sync",
     .words = "[HOME]",
     .summary = "write all data that a local volume has received to its disk",
     .text = "This excludes data in the kernel's page cache, which fsync flushes. PactFS also does "
             "this by itself.",
     .examples = "pactfs sync ~/vol",
     .run = command_store,
     .home = HOME_AS_WORD},
    {.name = "checkpoint",
     .words = "[HOME]",
     .summary = "write the index now, to shorten the next start",
     .text = "PactFS also does this as the log grows, and when it stops.",
     .examples = "pactfs checkpoint ~/vol",
     .run = command_store,
     .home = HOME_AS_WORD},
    {.name = "csi",
     .words = "controller|node|mounter...",
     .summary = "run a service of the CSI driver for Kubernetes",
     .text = "The controller creates volumes, and needs an administrator's home. The node plugin "
             "serves kubelet, and the mounter starts its mounts; both need root and the same home.",
     .details = "The services run in the foreground. One process can be both controller and node.",
     .flags =
         FLAGS(FLAG("--endpoint", "PATH", "the Unix socket to listen on; unix:// may come first"),
               FLAG("--node-id", "NAME", "node: its name in Kubernetes (default: host name)"),
               FLAG("--registration", "PATH", "node: register with kubelet here"),
               FLAG("--mounter", "PATH", "node: let this mounter start the mounts"),
               FLAG("--cgroups", "DIR", "mounter: the host's /sys/fs/cgroup, for its mounts"),
               FLAG("--probe", NULL, "only check that the service on --endpoint answers")),
     .examples = "pactfs csi controller --endpoint unix:///csi/csi.sock",
     .run = command_csi},
    {.name = NULL},
};
