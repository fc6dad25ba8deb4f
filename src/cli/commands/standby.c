/* SPDX-License-Identifier: MIT
 *
 * standby.c: pactfs standby.
 */
#include "cli/command_standby.h"
#include "cli/commands/table.h"

#define NO_WAIT FLAG("--no-wait", NULL, "do not wait until the standby is complete")

static const struct verb standby_verbs[] = {
    {.name = "create",
     .words = "VOLUME --to CODE",
     .summary = "keep a replica of a volume in another cell",
     .text = "Run it in the cell that serves the volume. The copy continues if the command is "
             "interrupted.",
     .flags = FLAGS(FLAG("--to", "CODE", "from pactfs invite --volume in the other cell"), NO_WAIT),
     .examples = "pactfs standby create work --to CODE",
     .run = command_standby_create},
    {.name = "list",
     .summary = "list the volumes that have a standby, or are one",
     .examples = "pactfs standby list",
     .run = command_standby_list},
    {.name = "show",
     .words = "VOLUME",
     .summary = "show how old a standby is",
     .text = "It works in both cells.",
     .examples = "pactfs standby show work",
     .run = command_standby_show},
    {.name = "promote",
     .words = "VOLUME",
     .summary = "let the standby's cell serve the volume",
     .text =
         "Run it in the standby's cell. Without --force nothing is lost, and the source becomes "
         "the standby.\n"
         "With --force the volume may lack the source's last changes. The source stops when "
         "the cells meet, and keeps those changes in quarantine.",
     .flags = FLAGS(FLAG("--force", NULL, "also if the source is lost"), YES, DRY_RUN),
     .examples = "pactfs standby promote work\npactfs standby promote work --force",
     .asks = "gives up the source's last changes, with --force",
     .run = command_standby_promote},
    {.name = "rejoin",
     .words = "VOLUME",
     .summary = "after a promotion, make the old cell the standby",
     .text = "Run it in the promoted cell. Only the differences are sent.",
     .flags = FLAGS(NO_WAIT),
     .examples = "pactfs standby rejoin work",
     .run = command_standby_rejoin},
    {.name = "delete",
     .words = "VOLUME",
     .summary = "delete a volume's standby",
     .text = "Run it in the cell that serves the volume, which keeps it.",
     .flags = FLAGS(FLAG("--force", NULL, "the other cell is lost: end only this cell's part"), YES,
                    DRY_RUN),
     .examples = "pactfs standby delete work",
     .asks = "deletes the standby",
     .run = command_standby_delete},
    {.name = NULL},
};

const struct noun standby_noun = {
    .name = "standby standbys",
    .summary = "replicate a volume to another site, and fail over",
    .text = "A standby is an asynchronous replica in another cell. It always holds one complete "
            "state of the volume, and writers never wait for it.",
    .guide = "operate/standby.md",
    .verbs = standby_verbs,
};
