/* SPDX-License-Identifier: MIT
 *
 * unmount_preview.c: see unmount_preview.h.
 */
#include "cli/unmount_preview.h"

#include <string.h>

#include "io/fuse/users.h"
#include "io/os/mountinfo.h"

int unmount_preview(const struct arguments *arguments, const char *dir)
{
    struct users users = {0};
    struct mount_table table;
    struct mount_entry entry;
    mount_table_open(&table, 0);
    while (mount_table_next(&table, &entry))
        if (strcmp(entry.dir, dir) == 0)
            users_find(entry.major, entry.minor, &users); /* the last one is on top */
    mount_table_close(&table);
    if (!users.count)
        return dry_run_report(arguments, NULL, "unmount %s", dir);
    if (!option_given(arguments, "--force"))
        return complain("%s is in use: %s. End those programs, or add --force", dir, users.text);
    return dry_run_report(
        arguments, NULL,
        "unmount %s; these programs would get errors, and might lose unsynced writes: %s", dir,
        users.text);
}
