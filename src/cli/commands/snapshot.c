/* SPDX-License-Identifier: MIT
 *
 * snapshot.c: pactfs snapshot, and the command that restores earlier states.
 */
#include "cli/commands/table.h"

const struct verb restore_commands[] = {
    {.name = "restore",
     .words = "PATH --at SNAPSHOT|TIME",
     .summary = "restore a file or directory from a snapshot or an earlier time",
     .text = "PATH is, or was, in a mounted volume. If it still exists, the old state is restored "
             "next to it, as PATH.SNAPSHOT or PATH.TIME. " TIME_TEXT
             " A time needs a contract that keeps versions.\n"
             "To find a value for --at: pactfs snapshot list VOLUME, or pactfs trash list VOLUME\n"
             "To restore from a backup: pactfs backup restore",
     .details = "Owners, modes, times, attributes and links are restored too. If --overwrite is "
                "interrupted, run it again.",
     .flags = FLAGS(FLAG("--at", "SNAPSHOT|TIME", "the state to restore"),
                    OVERWRITE("roll PATH back in place, and delete what was added since"),
                    FLAG("--dry-run", NULL, "list what would be deleted or overwritten")),
     .examples = "pactfs restore ~/work/thesis.odt --at '1h ago'\n"
                 "pactfs restore ~/work/thesis --at before-upgrade --overwrite",
     .run = command_restore,
     .prints_text = true},
    {.name = NULL},
};

static const struct verb verbs[] = {
    {.name = "list show",
     .words = "VOLUME",
     .summary = "list a volume's snapshots",
     .examples = "pactfs snapshot list work",
     .run = command_snapshot_list},
    {.name = "create",
     .words = "VOLUME NAME",
     .summary = "take a snapshot of a volume",
     .text = "It is instant, whatever the size of the volume. Data that is overwritten or deleted "
             "afterwards takes space until you delete the snapshot. Every directory shows it in "
             "the hidden .snapshots/NAME.",
     .flags = FLAGS(FLAG("--skip-unreachable", NULL,
                         "on a multi-site volume, leave out sites that do not answer")),
     .examples = "pactfs snapshot create work before-upgrade\n"
                 "pactfs mount work ~/then --at before-upgrade",
     .run = command_snapshot_create},
    {.name = "restore", .same = "restore"},
    {.name = "set",
     .words = "VOLUME --mkdir root|anywhere",
     .summary = "choose where mkdir and rmdir take and delete snapshots",
     .text = "The default is root.",
     .flags = FLAGS(FLAG("--mkdir", "root|anywhere",
                         "in the .snapshots of the volume's root only, or of any directory")),
     .examples = "pactfs snapshot set work --mkdir anywhere",
     .run = command_snapshot_set},
    {.name = "delete",
     .words = "VOLUME NAME",
     .summary = "delete a snapshot",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs snapshot delete work before-upgrade",
     .run = command_snapshot_delete},
    {.name = NULL},
};

const struct noun snapshot_noun = {
    .name = "snapshot snapshots",
    .summary = "keep named, read-only states of a volume",
    .guide = "operate/snapshots.md",
    .verbs = verbs,
};
