/* SPDX-License-Identifier: MIT
 *
 * cache.c: pactfs cache and pactfs unsent: what a client keeps on its disk.
 */
#include "cli/commands/table.h"

static const struct verb cache_verbs[] = {
    {.name = "list show",
     .words = "[VOLUME]",
     .summary = "list the disk caches, and unpublished changes in them",
     .text = "A killed mount or a failed close can leave changes unpublished. The command needs "
             "neither a mount nor the cell.",
     .examples = "pactfs cache list",
     .in_cell = command_cache_list},
    {.name = "clear",
     .words = "[VOLUME]",
     .summary = "delete the cached files, but no unpublished changes",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs cache clear assets",
     .in_cell = command_cache_clear},
    {.name = "recover",
     .words = "ID FILE",
     .summary = "write unpublished changes into a file",
     .text = "They are then removed from the cache. FILE is the original in the mount, or a copy "
             "made with cp -p. If the whole file was saved, it can be a new file.",
     .flags = FLAGS(OVERWRITE("even if FILE is not the version that was changed"), DRY_RUN),
     .examples = "pactfs cache recover 5f3a9c01 ~/assets/scene.blend",
     .in_cell = command_cache_settle},
    {.name = "delete discard",
     .words = "ID",
     .summary = "delete unpublished changes",
     .flags = FLAGS(YES, DRY_RUN),
     .examples = "pactfs cache delete 5f3a9c01",
     .asks = "deletes the changes",
     .in_cell = command_cache_settle},
    {.name = NULL},
};

const struct noun cache_noun = {
    .name = "cache caches",
    .summary = "manage the disk caches of mounts",
    .guide = "advanced/sharing.md",
    .verbs = cache_verbs,
};

static const struct verb unsent_verbs[] = {
    {.name = "list",
     .summary = "list the unsent changes that this machine has kept",
     .examples = "pactfs unsent list",
     .in_cell = command_unsent_list},
    {.name = "recover",
     .words = "ID DIR",
     .summary = "move unsent changes into a new directory",
     .text = "DIR/files gets each written file as the mounted volume has it, with the writes "
             "applied. DIR/changes lists all changes.",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs unsent recover 5f3a9c01 ~/recovered",
     .in_cell = command_unsent_settle},
    {.name = "delete discard",
     .words = "ID",
     .summary = "delete unsent changes",
     .flags = FLAGS(YES, DRY_RUN),
     .examples = "pactfs unsent delete 5f3a9c01",
     .asks = "deletes the changes",
     .in_cell = command_unsent_settle},
    {.name = NULL},
};

const struct noun unsent_noun = {
    .name = "unsent",
    .summary = "recover changes that a mount could not write back",
    .text = "A mount keeps acknowledged changes that the volume did not accept: another machine "
            "changed the file, a lock was lost, space ran out, or this machine restarted.",
    .guide = "operate/troubleshooting.md",
    .verbs = unsent_verbs,
};
