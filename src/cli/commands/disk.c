/* SPDX-License-Identifier: MIT
 *
 * disk.c: pactfs disk and pactfs quarantine: what a node stores.
 */
#include "cli/commands/table.h"

static const struct verb disk_verbs[] = {
    {.name = "list",
     .summary = "list the disks of all nodes",
     .examples = "pactfs disk list",
     .in_cell = command_disk_list},
    {.name = "add create",
     .words = "DIR",
     .summary = "make this node store chunks on another disk too",
     .text = "DIR is a directory on a file system of its own. The command also replaces a failed "
             "disk at that path, adopts the disk of a lost node with its chunks, and accepts a "
             "disk that is ahead of a restored home.",
     .examples = "pactfs disk add /mnt/disk2",
     .in_cell = command_disk_add},
    {.name = "delete",
     .words = "DIR",
     .summary = "move a disk's chunks elsewhere, and stop using it",
     .text = "This also works for a disk that has failed. It continues if the command is "
             "interrupted.",
     .flags = FLAGS(FLAG("--cancel", NULL, "stop the removal, and keep the disk"), DRY_RUN),
     .examples = "pactfs disk delete /mnt/disk2",
     .in_cell = command_disk_delete},
    {.name = NULL},
};

const struct noun disk_noun = {
    .name = "disk disks",
    .summary = "list, add and remove the disks that hold chunks",
    .text = "Volumes with data = chunks store file contents on them.",
    .guide = "operate/capacity.md",
    .verbs = disk_verbs,
};

static const struct verb quarantine_verbs[] = {
    {.name = "list",
     .summary = "list this node's quarantined data",
     .text = "The node need not run.",
     .examples = "pactfs quarantine list",
     .in_cell = command_quarantine_list},
    {.name = "mount",
     .words = "ID DIR",
     .summary = "mount a quarantined replica read-only",
     .text = "It works like pactfs salvage.",
     .examples = "pactfs quarantine mount 5f0c91ab /mnt/old",
     .in_cell = command_quarantine_mount},
    {.name = "acknowledge",
     .words = "ID...",
     .summary = "let a held replica expire",
     .text = "pactfs doctor stops warning, and the node deletes the replica when it has run for "
             "another week.",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs quarantine acknowledge 5f0c91ab",
     .in_cell = command_quarantine_acknowledge},
    {.name = "delete purge",
     .words = "ID...",
     .summary = "delete quarantined data permanently",
     .flags = FLAGS(YES, DRY_RUN),
     .examples = "pactfs quarantine delete 5f0c91ab",
     .asks = "deletes the data",
     .in_cell = command_quarantine_delete},
    {.name = NULL},
};

const struct noun quarantine_noun = {
    .name = "quarantine quarantines",
    .summary = "read or delete data that a node has set aside",
    .text = "A node keeps superseded or unknown data until it has run for another week. A "
            "replica that may have the only copy of acknowledged changes is held until you "
            "acknowledge or delete it.",
    .guide = "operate/recovery.md",
    .verbs = quarantine_verbs,
};
