/* SPDX-License-Identifier: MIT
 *
 * group.c: see group.h. Lines of /proc/self/cgroup are "ID:CONTROLLERS:/PATH", where version 2 has
 * no controllers; the systems that show the groups are in /proc/self/mountinfo.
 */
#include "admin/group.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/os/mountinfo.h"

#define SYSTEMD "/run/systemd/system"

/* Without the usual dependencies: at shutdown the mount is taken away first, by its own unit. */
const char *const group_scope[] = {"systemd-run",
                                   "--scope",
                                   "--quiet",
                                   "--collect",
                                   "--property=DefaultDependencies=no",
                                   "--description=a mount of PactFS",
                                   "--",
                                   NULL};

/* Calls each(ctx, controllers, path) for the groups of this process until one returns true. */
static bool groups_each(bool (*each)(void *ctx, const char *controllers, const char *path),
                        void *ctx)
{
    FILE *file = fopen("/proc/self/cgroup", "re");
    char *line = NULL;
    size_t room = 0;
    bool found = false;
    while (file && !found && getline(&line, &room, file) >= 0) {
        char *rest = line;
        line[strcspn(line, "\n")] = 0;
        strsep(&rest, ":");
        const char *controllers = strsep(&rest, ":");
        found = controllers && rest && each(ctx, controllers, rest);
    }
    free(line);
    if (file)
        fclose(file);
    return found;
}

static bool is_mount_unit(void *ctx, const char *controllers, const char *path)
{
    static const char suffix[] = ".mount";
    size_t length = strlen(path), end = sizeof suffix - 1;
    (void)ctx;
    bool manager = !controllers[0] || strcmp(controllers, "name=systemd") == 0;
    return manager && length > end && strcmp(path + length - end, suffix) == 0;
}

enum group_way group_way(void)
{
    if (geteuid() != 0 || groups_each(is_mount_unit, NULL))
        return GROUP_STAYS;
    return access(SYSTEMD, F_OK) == 0 ? GROUP_SCOPE : GROUP_ROOT;
}

bool group_self(char *path, size_t size)
{
    ssize_t length = readlink("/proc/self/exe", path, size - 1);
    if (length <= 0)
        return false;
    path[length] = 0;
    return true;
}

/* --- without systemd --- */

/* Where the groups with these controllers are shown; the file system's options name them. */
static bool shown_at(const char *controllers, char *dir, size_t size)
{
    struct mount_table table;
    struct mount_entry entry;
    bool found = false;
    mount_table_open(&table, 0);
    while (!found && mount_table_next(&table, &entry))
        found = controllers[0]
                    ? strcmp(entry.type, "cgroup") == 0 && strstr(entry.fs_options, controllers)
                    : strcmp(entry.type, "cgroup2") == 0;
    if (found)
        snprintf(dir, size, "%s", entry.dir);
    mount_table_close(&table);
    return found;
}

static bool leave(void *ctx, const char *controllers, const char *path)
{
    char dir[256], file[300];
    bool keeps_track = !controllers[0] || strncmp(controllers, "name=", 5) == 0;
    if (!keeps_track || strcmp(path, "/") == 0 || !shown_at(controllers, dir, sizeof dir))
        return false;
    snprintf(file, sizeof file, "%s/cgroup.procs", dir);
    int fd = open(file, O_WRONLY | O_CLOEXEC);
    if (fd >= 0) {
        dprintf(fd, "%d\n", *(const pid_t *)ctx); /* refused: it stays */
        close(fd);
    }
    return false;
}

void group_leave(pid_t pid)
{
    groups_each(leave, &pid);
}
