/* SPDX-License-Identifier: MIT
 *
 * user.c: pactfs user.
 */
#include "cli/access/access.h"
#include "cli/commands/table.h"

static const struct verb verbs[] = {
    {.name = "list",
     .summary = "list the users and their groups",
     .examples = "pactfs user list",
     .in_cell = user_list},
    {.name = "show",
     .words = "USER",
     .summary = "show a user's groups",
     .examples = "pactfs user show ann",
     .in_cell = user_show},
    {.name = "set",
     .words = "USER",
     .summary = "set a user's groups",
     .text = "The command returns when every running node enforces the change.",
     .flags = FLAGS(FLAG("--group", "GROUP", "the primary group"),
                    FLAG("--groups", "GROUP,...", "all supplementary groups"),
                    FLAG("--no-groups", NULL, "no supplementary group")),
     .examples = "pactfs user set ann --groups apollo,gemini",
     .in_cell = user_set},
    {.name = "refresh",
     .words = "[USER]",
     .summary = "take a user's groups from a node's name service",
     .text = "It replaces what pactfs user set has set. If the node cannot look up the user, or a "
             "group that the user would lose, the present groups stay and the command fails.",
     .flags = FLAGS(FLAG("--all", NULL, "all users that the cell knows")),
     .examples = "pactfs user refresh ann\npactfs user refresh --all",
     .in_cell = user_refresh},
    {.name = "delete",
     .words = "USER",
     .summary = "delete a user's groups; the user's clients keep their certificates",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs user delete ann",
     .in_cell = user_delete},
    {.name = NULL},
};

const struct noun user_noun = {
    .name = "user users",
    .summary = "show and change the groups of bound clients",
    .text = "A client that joined with a code of pactfs invite --client --uid USER acts as that "
            "user, with the groups that the cell has recorded. Users and groups are names or "
            "numbers.",
    .guide = "operate/access.md",
    .verbs = verbs,
};
