/* SPDX-License-Identifier: MIT
 *
 * certificate.c: pactfs certificate and pactfs invitation.
 */
#include "cli/command_invitation.h"
#include "cli/commands/table.h"

const struct noun invitation_noun = {
    .name = "invitation invitations",
    .summary = "admit nodes, clients and guests to the cell",
    .guide = "operate/nodes.md",
    .verbs = VERBS({.name = "create", .same = "invite"},
                   {.name = "list",
                    .summary = "list the invitations that are still valid",
                    .examples = "pactfs invitation list",
                    .run = command_invitation_list},
                   {.name = "show",
                    .words = "ID|NAME",
                    .summary = "show an invitation; its code is not stored",
                    .examples = "pactfs invitation show cluster",
                    .run = command_invitation_list},
                   {.name = "delete revoke",
                    .words = "ID|NAME",
                    .summary = "revoke an invitation",
                    .text = "Machines that have joined with it keep their access, except guests. "
                            "pactfs certificate revoke ends that.",
                    .flags = FLAGS(DRY_RUN),
                    .examples = "pactfs invitation delete cluster",
                    .run = command_invitation_delete}),
};

static const struct verb verbs[] = {
    {.name = "list",
     .summary = "list the cell's certificates and guest codes",
     .flags = FLAGS(FLAG("--guests", NULL, "instead, list the guests that are connected now")),
     .examples = "pactfs certificate list",
     .in_cell = command_certificate_list},
    {.name = "revoke delete",
     .words = "MACHINE|SERIAL",
     .summary = "make all nodes refuse a certificate from now on",
     .text =
         "This cannot be undone. A name revokes all certificates of the clients and administrators "
         "that have it. The serial of a guest code revokes all guests that joined "
         "with it.",
     .flags =
         FLAGS(FLAG("--force", NULL, "also a serial that is not listed, such as an absent guest's"),
               DRY_RUN),
     .examples = "pactfs certificate revoke laptop",
     .in_cell = command_certificate_revoke},
    {.name = NULL},
};

const struct noun certificate_noun = {
    .name = "certificate certificates",
    .summary = "list and revoke the certificates of machines",
    .guide = "reference/security.md",
    .verbs = verbs,
};
