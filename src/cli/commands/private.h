/* SPDX-License-Identifier: MIT
 *
 * private.h: what the tables of commands share.
 */
#ifndef PACTFS_CLI_COMMANDS_PRIVATE_H
#define PACTFS_CLI_COMMANDS_PRIVATE_H

#include "cli/cli.h"

#define DEFAULTS                                                              \
    "HOME is the directory of the volume or node; by default $PACTFS_HOME,\n" \
    "$XDG_DATA_HOME/pactfs or ~/.local/share/pactfs."

#define CELL_HOME                                                              \
    "--home names this machine's home in the cell; by default $PACTFS_HOME,\n" \
    "$XDG_DATA_HOME/pactfs or ~/.local/share/pactfs."

/* clang-format off */
#define HOME_OPTION   {"--home", "~/cell"}
#define END           {NULL, NULL}
#define HELP          {"--help", NULL}
#define JSON          {"--json", NULL}
#define MOUNT         {"--mount", "./mnt"}
#define CACHE         {"--cache", "256M"}
#define ALLOW_OTHER   {"--allow-other", NULL}
#define DRY_RUN       {"--dry-run", NULL}
#define FORCE         {"--force", NULL}
#define REBUILD_INDEX {"--rebuild-index", NULL}
#define LOG           {"--log", "debug"}
#define SLOW          {"--slow", "500ms"}
#define MOUNT_FLAGS   {"--nosuid", NULL}, {"--nodev", NULL}, {"--noexec", NULL}
/* clang-format on */

extern const struct option only_help[], for_cell[];
extern const struct command local_commands[], cell_commands[], data_commands[], testing_commands[];
extern const struct command program_commands[];

#endif
