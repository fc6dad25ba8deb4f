/* SPDX-License-Identifier: MIT
 *
 * volume.c: pactfs volume.
 */
#include "cli/volume.h"
#include "cli/commands/table.h"
#include "cli/labels.h"
#include "cli/volume_delete.h"
#include "cli/volume_evict.h"
#include "cli/volume_migrate.h"
#include "cli/volume_set.h"
#include "cli/volume_usage.h"

#define PATH_IN_TREE FLAG("--path", "PATH", "its place in the tree of mount --all, as in home/ann")
#define KEYS_TEXT    "pactfs contract list shows the presets and keys."

static const struct verb verbs[] = {
    {.name = "list",
     .summary = "list the cell's volumes and their health",
     .text = SELECTOR_TEXT,
     .flags = FLAGS(REPEATED("--where", "SELECTOR", "only the volumes whose labels match"),
                    FLAG("--ldif", NULL, "print an automount map for LDAP"),
                    FLAG("--map", "DN", "with --ldif: the name of that map")),
     .examples = "pactfs volume list\n"
                 "pactfs volume list --where project=apollo,tier!=cold",
     .in_cell = volume_list},
    {.name = "show status",
     .words = "VOLUME",
     .summary = "show a volume's contract, and the state of its replicas",
     .flags = FLAGS(FLAG("--watch", NULL, "continue until all replicas are current")),
     .examples = "pactfs volume show work\n"
                 "pactfs volume show work --watch",
     .on_volume = volume_show},
    {.name = "create",
     .words = "NAME [KEY=VALUE]...",
     .summary = "create a volume in the cell",
     .text = "Its contract declares replication and consistency. Each KEY=VALUE overrides one key "
             "of it; " KEYS_TEXT
             " It succeeds if the same volume exists already. Next: pactfs mount NAME DIR",
     .details = "Pinned replicas stay on their nodes even after one is lost. A selector after --on "
                "needs = or !.",
     .flags =
         FLAGS(FLAG("--contract", "PRESET|FILE",
                    "a preset (default: strong), or a file of KEY = VALUE lines"),
               FLAG("--on", "NODES|SELECTOR",
                    "pin the replicas to these nodes, as in alpha,beta or rack=b"),
               FLAG("--owner", "USER[:GROUP]", "the owner of its root directory (default: you)"),
               PATH_IN_TREE, YES),
     .examples = "pactfs volume create work\n"
                 "pactfs volume create scratch replicas=2 failover=1s\n"
                 "pactfs volume create home.ann --path home/ann --owner ann\n"
                 "pactfs volume create archive --contract ./archive.contract --on alpha,beta",
     .asks = "encloses other volumes with its path",
     .in_cell = volume_create,
     .most_words = 1 + CONTRACT_WORDS_MAX},
    {.name = "import",
     .words = "HOME [NAME] [KEY=VALUE]...",
     .summary = "copy a local volume into the cell, with its snapshots",
     .text = "HOME is the local volume's home, which is only read. Stop it first with pactfs down, "
             "or mount it read-only. The new volume has the home's name unless you give one, and "
             "a contract as with pactfs volume create. It gets that name only when everything has "
             "arrived; after an interruption, repeat the command.",
     .details = "See docs/uses/import.md.",
     .flags = FLAGS(FLAG("--contract", "PRESET|FILE",
                         "a preset (default: strong), or a file of KEY = VALUE lines"),
                    FLAG("--on", "NODES|SELECTOR", "pin the replicas to these nodes")),
     .examples = "pactfs volume import ~/vol\n"
                 "pactfs volume import ~/vol work replicas=2",
     .run = command_import},
    {.name = "set",
     .words = "VOLUME [KEY=VALUE]...",
     .summary = "change a volume's contract, its path, or the nodes of its replicas",
     .text = KEYS_TEXT
     " With the preset bft, --on replaces one replica at a time, and needs the owner's key.",
     .flags = FLAGS(FLAG("--on", "NODES|SELECTOR|any",
                         "move the replicas to these nodes; any lets the cell place them"),
                    PATH_IN_TREE, YES, DRY_RUN),
     .examples = "pactfs volume set work replicas=5\n"
                 "pactfs volume set apollo --path proj/apollo\n"
                 "pactfs volume set work --on alpha,beta,delta",
     .asks = "deletes versions, snapshots or replicas, or encloses other volumes with its path",
     .on_volume = volume_set,
     .most_words = 1 + CONTRACT_WORDS_MAX},
    {.name = "label",
     .words = "VOLUME [LABEL=VALUE|LABEL-]...",
     .summary = "set, remove and print a volume's labels",
     .text = "LABEL- removes a label. " SELECTOR_TEXT,
     .details = "See docs/advanced/naming.md.",
     .examples = "pactfs volume label work project=apollo",
     .on_volume = command_volume_label},
    {.name = "rename",
     .words = "VOLUME NEW-NAME",
     .summary = "give a volume another name",
     .text = "Running mounts continue. Labels, snapshots and incremental backups stay with the "
             "volume. The old name is free at once, so change it in /etc/fstab and in scripts. A "
             "volume cannot be renamed while it moves.",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs volume rename work archive",
     .on_volume = volume_rename},
    {.name = "move",
     .words = "VOLUME [NODE]",
     .summary = "move a volume to another node or cell while it is in use",
     .text = "NODE becomes the primary. If it has no replica, the primary's replica moves there. "
             "The move continues if the command ends.\n"
             "To move to another cell, run pactfs invite --volume there, and pass its code to "
             "--to. Mounts follow if their machines have joined that cell too.",
     .details = "See docs/operate/nodes.md and docs/advanced/moving-cells.md.",
     .flags = FLAGS(FLAG("--from", "NODE", "move this node's replica instead of the primary's"),
                    FLAG("--to", "CODE|-",
                         "move to the cell that printed CODE; - reads it from standard input"),
                    FLAG("--force", NULL, "with --to: move although some mounts cannot follow"),
                    FLAG("--cancel", NULL, "stop a move"), YES, DRY_RUN),
     .examples = "pactfs volume move work delta --from alpha\n"
                 "pactfs volume move work --to VOLUME-PF04G...",
     .asks = "may leave old versions of files behind",
     .on_volume = volume_migrate},
    {.name = "delete",
     .words = "VOLUME",
     .summary = "delete a volume; it can be restored within a day",
     .text = "It asks first. pactfs volume restore undoes it.",
     .flags = FLAGS(
         YES,
         FLAG("--force", NULL, "while it imports chunks: declare its old cell permanently lost"),
         DRY_RUN),
     .examples = "pactfs volume delete scratch",
     .asks = "deletes the volume",
     .on_volume = volume_delete,
     .never_path = true},
    {.name = "restore",
     .words = "VOLUME",
     .summary = "bring back a deleted volume",
     .text = "If its name has been taken, it becomes NAME-restored. For files, see pactfs restore "
             "and pactfs backup restore.",
     .examples = "pactfs volume restore scratch",
     .on_volume = volume_restore},
    {.name = "purge",
     .words = "VOLUME",
     .summary = "erase a deleted volume now",
     .text = "This cannot be undone.",
     .flags = FLAGS(YES, DRY_RUN),
     .examples = "pactfs volume purge scratch",
     .asks = "erases the volume",
     .on_volume = volume_purge,
     .never_path = true},
    {.name = "clients",
     .words = "VOLUME",
     .summary = "list the clients that use a volume",
     .text = "Each has its machine, version, mount point and idle time.",
     .details = "See docs/operate/monitoring.md.",
     .examples = "pactfs volume clients work",
     .on_volume = volume_clients},
    {.name = "locks",
     .words = "VOLUME",
     .summary = "list a volume's file locks, with their holders and waiters",
     .text = "These are the locks of flock(2) and fcntl(2) on all machines.",
     .details = "See docs/operate/monitoring.md.",
     .examples = "pactfs volume locks work",
     .on_volume = volume_locks},
    {.name = "evict",
     .words = "VOLUME CLIENT",
     .summary = "stop waiting for a silent client",
     .text = "This ends its grace period, so that others can use its files and locks. If it "
             "returns, its changes that conflict are not applied, but kept on that machine. pactfs "
             "volume show lists the silent clients.",
     .details = "See docs/operate/mounts.md.",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs volume evict work laptop",
     .on_volume = volume_evict},
    {.name = "rescue",
     .words = "VOLUME",
     .summary = "promote a stale replica after all current ones are lost",
     .text = "It chooses the newest replica, shows what will be lost, and asks first. With data = "
             "chunks, the volume then deletes no chunk until --release.",
     .details = "See docs/operate/recovery.md.",
     .flags = FLAGS(FLAG("--node", "NODE", "promote this node's replica"),
                    FLAG("--release", NULL, "let the rescued volume delete unused chunks again"),
                    FLAG("--force", NULL,
                         "while another cell imports its chunks: declare that this cell is lost, "
                         "or has deleted the volume"),
                    YES, DRY_RUN),
     .examples = "pactfs volume rescue work --dry-run\n"
                 "pactfs volume rescue work --node beta",
     .asks = "gives up the changes that only lost replicas had, or releases their chunks",
     .on_volume = volume_rescue},
    {.name = "scrub verify", .same = "scrub"},
    {.name = "clean", .same = "clean"},
    {.name = "explain", .same = "explain"},
    {.name = "top", .same = "top"},
    {.name = NULL},
};

const struct noun volume_noun = {
    .name = "volume volumes",
    .summary = "create, change, move and delete a cell's file systems",
    .guide = "operate/contracts.md",
    .verbs = verbs,
};
