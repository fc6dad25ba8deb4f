/* SPDX-License-Identifier: MIT
 *
 * inventory_mounts.c: pactfs mount list. It reads the kernel's table, and does not need the cell.
 */
#include <errno.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>

#include "admin/cell_client.h"
#include "admin/mounts.h"
#include "cli/inventory.h"
#include "io/json_name.h"

/* The home stays empty if this user may not look at the mount's process, or that has died. */
static json_t *describe(const struct mntent *mount, char home[HOME_PATH_MAX])
{
    struct mount_entry entry;
    bool of_cell =
        mounts_home_of(mount->mnt_dir, home) && mounts_find(home, mount->mnt_dir, &entry);
    bool local = !of_cell && mounts_volume_at(mount->mnt_dir, home);
    if (!of_cell && !local)
        home[0] = '\0';
    json_t *json =
        json_pack("{s:o, s:o, s:o, s:b, s:b}", "dir", json_name(mount->mnt_dir), "volume",
                  json_name(of_cell ? entry.volume : mount->mnt_fsname), "home", json_name(home),
                  "local", local, "read_only", hasmntopt(mount, MNTOPT_RO) != NULL);
    if (of_cell && entry.at[0])
        json_object_set_new(json, "at", json_name(entry.at));
    return json;
}

static void print_mounts(const json_t *mounts)
{
    static const char *const heads[] = {"MOUNT POINT", "VOLUME", "ACCESS", "HOME"};
    struct table table = {.columns = 4};
    if (!json_array_size(mounts)) {
        printf("no volume is mounted\n");
        return;
    }
    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const json_t *one = json_array_get(mounts, i);
        const char *at = answer_text(one, "at"), *home = answer_text(one, "home");
        table_cell(&table, "%s", answer_text(one, "dir"));
        table_cell(&table, "%s",
                   json_is_true(json_object_get(one, "local")) ? "(local)"
                                                               : answer_text(one, "volume"));
        table_cell(&table, "%s%s%s",
                   json_is_true(json_object_get(one, "read_only")) ? "read-only" : "read-write",
                   at[0] ? ", at " : "", at);
        table_cell(&table, "%s", home[0] ? home : "unknown");
    }
    table_print(&table, heads);
}

int mount_list(const struct arguments *arguments)
{
    char wanted[HOME_PATH_MAX] = "", home[HOME_PATH_MAX], line[2 * HOME_PATH_MAX];
    const char *given = option_value(arguments, "--home");
    struct store_error error = {""};
    struct mntent mount;
    if (given && resolve_home(given, wanted, &error) != OK)
        return complain("%s", error.text);
    FILE *table = setmntent("/proc/self/mounts", "re");
    if (!table)
        return complain("/proc/self/mounts cannot be read: %s", strerror(errno));
    json_t *mounts = json_array();
    while (getmntent_r(table, &mount, line, sizeof line)) {
        json_t *one = strstr(mount.mnt_type, ".pactfs") ? describe(&mount, home) : NULL;
        if (one && (!given || strcmp(home, wanted) == 0))
            json_array_append(mounts, one);
        json_decref(one);
    }
    endmntent(table);
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:O}", "ok", 1, "mounts", mounts));
    else
        print_mounts(mounts);
    json_decref(mounts);
    return EXIT_DONE;
}
