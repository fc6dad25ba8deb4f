/* SPDX-License-Identifier: MIT
 *
 * quota.c: pactfs quota.
 */
#include "cli/commands/table.h"

#define USER_OR_GROUP                                                           \
    FLAG("--user", "USER", "all files of this user, or the default for users"), \
        FLAG("--group", "GROUP", "all files of this group, or the default for groups")

static const struct verb verbs[] = {
    {.name = "show list",
     .words = "DIR|VOLUME",
     .summary = "show usage and quotas",
     .text = "For a directory, it shows the quota that applies to it, and your own. A VOLUME need "
             "not be mounted.",
     .flags = FLAGS(USER_OR_GROUP),
     .examples = "pactfs quota show work\n"
                 "pactfs quota show ~/work/films",
     .run = command_quota_show},
    {.name = "set create",
     .words = "DIR|VOLUME [SIZE]",
     .summary = "set the quota of a directory tree, a user or a group",
     .text = "SIZE is the hard limit, like 500M, 10G or 2T. A call that would exceed a quota fails "
             "with EDQUOT. The USER or GROUP default means all without a quota of their own. The "
             "command replaces the whole quota.",
     .details = "Existing files are counted while the volume stays in use. Root and the owner of "
                "the volume's root directory may set quotas.",
     .flags = FLAGS(FLAG("--files", "N", "the most files"), USER_OR_GROUP,
                    FLAG("--soft", "SIZE", "a limit that may be exceeded for the grace period"),
                    FLAG("--soft-files", "N", "the same for files"),
                    FLAG("--grace", "DURATION", "the grace period (default: 7d)"),
                    FLAG("--history", "SIZE", "extra space for old versions (default: SIZE)")),
     .examples = "pactfs quota set ~/work/films 100G --files 100000\n"
                 "pactfs quota set home --user default 50G --soft 40G",
     .run = command_quota_set},
    {.name = "delete",
     .words = "DIR|VOLUME",
     .summary = "remove a quota",
     .flags = FLAGS(USER_OR_GROUP),
     .examples = "pactfs quota delete ~/work/films",
     .run = command_quota_delete},
    {.name = NULL},
};

const struct noun quota_noun = {
    .name = "quota quotas",
    .summary = "limit the space of directories, users and groups",
    .guide = "operate/quotas.md",
    .verbs = verbs,
};
