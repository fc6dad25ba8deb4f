/* SPDX-License-Identifier: MIT
 *
 * ring.c: pactfs ring.
 */
#include "cli/commands/table.h"

static const struct verb verbs[] = {
    {.name = "show list status",
     .summary = "show this cell's neighbours in the ring",
     .examples = "pactfs ring show",
     .in_cell = command_ring_show},
    {.name = "invite create",
     .summary = "print a code with which another cell joins the ring",
     .text = "The code is valid for 30 minutes. The first one creates the ring.",
     .examples = "pactfs ring invite",
     .in_cell = command_ring_invite},
    {.name = "join",
     .words = "CODE|-",
     .summary = "add this cell to a ring",
     .text = "CODE is what pactfs ring invite printed in a member; - reads it from standard input.",
     .examples = "pactfs ring join RING-PF04G...",
     .in_cell = command_ring_join},
    {.name = "leave",
     .summary = "remove this cell from its ring",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs ring leave",
     .in_cell = command_ring_leave},
    {.name = NULL},
};

const struct noun ring_noun = {
    .name = "ring rings",
    .summary = "find cells without DNS, through a Chord ring of cells",
    .text =
        "The cells of a ring store each other's signed addresses, so that a machine finds its cell "
        "after all its addresses have changed. They get no access to each other's volumes.",
    .guide = "advanced/naming.md",
    .verbs = verbs,
};
