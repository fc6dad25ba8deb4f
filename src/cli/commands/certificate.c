/* SPDX-License-Identifier: MIT
 *
 * certificate.c: pactfs certificate and pactfs invitation.
 */
#include "cli/commands/table.h"

const struct noun invitation_noun = {
    .name = "invitation invitations",
    .summary = "admit nodes, clients and guests to the cell",
    .guide = "guides/nodes.md",
    .verbs = VERBS({.name = "create", .same = "invite"}),
};

static const struct verb verbs[] = {
    {.name = "list",
     .summary = "list the cell's certificates and guest codes",
     .flags = FLAGS(FLAG("--guests", NULL, "instead, list the guests that are connected now")),
     .examples = "pactfs certificate list",
     .as = "certificates"},
    {.name = "revoke delete",
     .words = "SERIAL",
     .summary = "make all nodes refuse a certificate from now on",
     .text = "This cannot be undone. The serial of a guest code revokes all guests that joined "
             "with it.",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs certificate revoke 1f3a",
     .as = "certificates --revoke=$1"},
    {.name = NULL},
};

const struct noun certificate_noun = {
    .name = "certificate certificates",
    .summary = "list and revoke the certificates of machines",
    .guide = "reference/security.md",
    .verbs = verbs,
};
