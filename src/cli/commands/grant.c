/* SPDX-License-Identifier: MIT
 *
 * grant.c: pactfs grant and pactfs machine.
 */
#include "cli/access/access.h"
#include "cli/commands/table.h"

#define WHICH                                                \
    FLAG("--machine", "NAME", "the grant for this machine"), \
        REPEATED("--where", "SELECTOR", "the grant for this selector")
#define READ_ONLY   FLAG("--read-only", NULL, "refuse all changes")
#define ROOT_SQUASH FLAG("--root-squash", NULL, "treat the machine's root as nobody (65534)")

static const struct verb grant_verbs[] = {
    {.name = "list",
     .words = "[VOLUME]",
     .summary = "list grants; on a restricted client, its own",
     .flags = FLAGS(FLAG("--machine", "NAME", "only those that apply to this machine")),
     .examples = "pactfs grant list\npactfs grant list work --machine web1",
     .run = grant_list},
    {.name = "show",
     .words = "ID|VOLUME",
     .summary = "show a grant, and the machines that it applies to",
     .flags = FLAGS(WHICH),
     .examples = "pactfs grant show work/projects/a",
     .run = grant_show},
    {.name = "create",
     .words = "VOLUME",
     .summary = "let restricted clients use a volume, or a directory of it",
     .text = "VOLUME may be followed by a directory, as in work/projects/a. Give either --machine "
             "or --where. " SELECTOR_TEXT,
     .flags = FLAGS(FLAG("--machine", "NAME", "for this restricted client"),
                    REPEATED("--where", "SELECTOR", "for all restricted clients with these labels"),
                    READ_ONLY, ROOT_SQUASH),
     .examples = "pactfs grant create work/projects/a --machine web1 --root-squash\n"
                 "pactfs grant create datasets --where team=ml --read-only",
     .run = grant_create},
    {.name = "set",
     .words = "ID|VOLUME",
     .summary = "change a grant, also while it is in use",
     .flags = FLAGS(WHICH, READ_ONLY, FLAG("--writable", NULL, "permit changes"), ROOT_SQUASH,
                    FLAG("--no-root-squash", NULL, "give root its privileges")),
     .examples = "pactfs grant set work/projects/a --machine web1 --read-only",
     .run = grant_set},
    {.name = "delete revoke",
     .words = "ID|VOLUME",
     .summary = "withdraw a grant; open files then give errors",
     .flags = FLAGS(WHICH, DRY_RUN),
     .examples = "pactfs grant delete work/projects/a --machine web1",
     .run = grant_delete},
    {.name = NULL},
};

const struct noun grant_noun = {
    .name = "grant grants",
    .summary = "give restricted clients volumes or directories",
    .text = "A client that joined with a code of pactfs invite --client --restricted reaches only "
            "what it is granted. Other clients reach every volume.",
    .guide = "operate/access.md",
    .verbs = grant_verbs,
};

static const struct verb machine_verbs[] = {
    {.name = "list",
     .summary = "list the restricted clients",
     .flags = FLAGS(REPEATED("--where", "SELECTOR", "only those with these labels")),
     .examples = "pactfs machine list",
     .run = machine_list},
    {.name = "show",
     .words = "NAME",
     .summary = "show a restricted client's labels",
     .examples = "pactfs machine show web1",
     .run = machine_show},
    {.name = "set label",
     .words = "NAME LABEL=VALUE|LABEL-...",
     .summary = "set and remove a restricted client's labels",
     .text = "Grants with --where follow the labels at once.",
     .examples = "pactfs machine set web1 team=ml",
     .run = machine_set},
    {.name = "delete",
     .words = "NAME",
     .summary = "take all rights from a restricted client, and free its name",
     .text = "A machine that joins under that name later inherits nothing.",
     .flags = FLAGS(DRY_RUN),
     .examples = "pactfs machine delete web1",
     .run = machine_delete},
    {.name = NULL},
};

const struct noun machine_noun = {
    .name = "machine machines",
    .summary = "list and label restricted clients",
    .guide = "operate/access.md",
    .verbs = machine_verbs,
};
