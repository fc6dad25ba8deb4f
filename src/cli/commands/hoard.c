/* SPDX-License-Identifier: MIT
 *
 * hoard.c: pactfs hoard and pactfs conflict: disconnected operation.
 */
#include "cli/commands/table.h"
#include "cli/travellers.h"

static const struct verb hoard_verbs[] = {
    {.name = "list",
     .summary = "list the volumes that this machine hoards",
     .examples = "pactfs hoard list",
     .in_cell = command_hoard_list},
    {.name = "show",
     .words = "VOLUME",
     .summary = "list the machines that hoard a volume",
     .examples = "pactfs hoard show work",
     .run = travellers_list},
    {.name = "create",
     .words = "VOLUME [PATH]...",
     .summary = "make a mounted volume available offline",
     .text = "The contract needs offline = yes (preset offline). The command waits until the hoard "
             "is complete; if you interrupt it, copying continues. pactfs status says when it is "
             "safe to disconnect.\n"
             "With PATHs, relative to the volume's root or in the mount, the hoard has all names, "
             "but only the contents below these paths and of recently used files. Other files "
             "cannot be read offline. Later PATHs are added.",
     .examples = "pactfs hoard create work\n"
                 "pactfs hoard create work thesis 'photos/last summer'",
     .run = command_hoard_create},
    {.name = "delete",
     .words = "VOLUME [PATH]...",
     .summary = "remove this machine's hoard, or the contents of some paths",
     .text = "It refuses while the hoard has changes that are not reintegrated, or that the volume "
             "has lost.",
     .flags = FLAGS(FLAG("--force", NULL, "discard those changes"), YES,
                    FLAG("--dry-run", NULL, "list those changes")),
     .examples = "pactfs hoard delete work",
     .asks = "deletes a hoard whose volume does not answer",
     .run = command_hoard_delete},
    {.name = "forget",
     .words = "VOLUME MACHINE",
     .summary = "declare another machine's hoard permanently lost",
     .text = "The volume then stops tracking the changes that this machine has not seen.",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs hoard forget work laptop",
     .run = travellers_dismiss},
    {.name = NULL},
};

const struct noun hoard_noun = {
    .name = "hoard hoards",
    .summary = "keep a volume on this machine, for offline work",
    .text = "While the cell is unreachable, programs work on the hoard. Their changes are "
            "reintegrated afterwards.",
    .guide = "advanced/offline.md",
    .verbs = hoard_verbs,
};

#define PATTERN_TEXT "A PATTERN matches file names, or paths from the volume's root."

static const struct verb conflict_verbs[] = {
    {.name = "list show",
     .words = "VOLUME",
     .summary = "list conflicts, with time, machine, outcome and path",
     .examples = "pactfs conflict list work",
     .run = command_conflict_list},
    {.name = "keep",
     .words = "VOLUME MACHINE|others|beside|named PATTERN...",
     .summary = "keep one version of a file, and delete the other",
     .text = "It keeps the version of MACHINE, of the machines that stayed connected (others), the "
             "conflict copy (beside), or the one that has the file's name (named). " PATTERN_TEXT,
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs conflict keep work alpha '*.odt' --dry-run",
     .run = command_conflict_keep},
    {.name = "merge",
     .words = "VOLUME text|union|COMMAND [PATTERN]...",
     .summary = "merge the two versions of files",
     .text = PATTERN_TEXT
     "\n"
     "text: a three-way merge by lines, if no line was changed on both sides.\n"
     "union: the same, but it keeps both sides' lines there.\n"
     "A COMMAND gets three files as its last arguments: the named version, the common ancestor "
     "and the conflict copy. It writes the result to standard output.",
     .flags =
         FLAGS(FLAG("--dry-run", NULL, "change no file; a COMMAND still runs"),
               FLAG("--from-empty", NULL, "if there is no common ancestor, take an empty one")),
     .examples = "pactfs conflict merge work text '*.md' '*.c'\n"
                 "pactfs conflict merge work 'git merge-file -p'",
     .run = command_conflict_merge},
    {.name = "forget delete",
     .words = "VOLUME [PATTERN]...",
     .summary = "remove conflicts from the list; the files stay",
     .text = PATTERN_TEXT,
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs conflict forget work",
     .run = command_conflict_forget},
    {.name = NULL},
};

const struct noun conflict_noun = {
    .name = "conflict conflicts",
    .summary = "resolve conflicting changes made offline or in a partition",
    .text = "Of two versions of a file, the later one keeps the name, and the other becomes a "
            "conflict copy.",
    .guide = "advanced/offline.md",
    .verbs = conflict_verbs,
};
