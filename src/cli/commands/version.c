/* SPDX-License-Identifier: MIT
 *
 * version.c: pactfs version and pactfs trash.
 */
#include "cli/commands/table.h"

static const struct verb version_verbs[] = {
    {.name = "list",
     .words = "FILE",
     .summary = "list the earlier versions of a file",
     .text = "FILE is, or was, in a mounted volume. With versions = close in the contract, each "
             "close after a write makes a version, with a number, time, size, machine and parent. "
             "With versions = write, a version is a state that lasted at least a second, and has a "
             "time instead of a number.",
     .flags = FLAGS(FLAG("--all", NULL, "list all versions, not only the latest 50")),
     .examples = "pactfs version list ~/work/thesis.odt",
     .run = command_version_list},
    {.name = "show",
     .words = "FILE VERSION",
     .summary = "write one version of a file to standard output",
     .text = "--json does not change that output.",
     .examples = "pactfs version show ~/work/thesis.odt 3 > old.odt",
     .run = command_version_show,
     .writes_data = always_writes_data},
    {.name = "restore",
     .words = "FILE VERSION",
     .summary = "make an earlier version of a file the current one",
     .text = "The other versions are kept.",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs version restore ~/work/thesis.odt 3",
     .run = command_version_restore},
    {.name = NULL},
};

const struct noun version_noun = {
    .name = "version versions",
    .summary = "list, read and restore earlier versions of a file",
    .text = "For the version of the program: pactfs --version",
    .guide = "operate/snapshots.md",
    .verbs = version_verbs,
};

static const struct verb trash_verbs[] = {
    {.name = "list show",
     .words = "VOLUME",
     .summary = "list deleted files that can be restored",
     .text = "It lists files and directories, latest first, as far back as the contract keeps "
             "versions: path, size, time, and the --at that restores them. You see your own; root "
             "sees all.",
     .examples = "pactfs trash list work",
     .run = command_trash},
    {.name = "restore", .same = "restore"},
    {.name = NULL},
};

const struct noun trash_noun = {
    .name = "trash trashes",
    .summary = "find and restore deleted files",
    .guide = "operate/snapshots.md",
    .verbs = trash_verbs,
};
