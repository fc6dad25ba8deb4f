/* SPDX-License-Identifier: MIT
 *
 * cgroups.c: leaving the container's cgroups; see container.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/admin.h"
#include "csi/container.h"
#include "io/os/mountinfo.h"

/* The root of version 2 takes no process once it has delegated a controller. False with errno. */
static bool enter(const struct mount_entry *hierarchy)
{
    const bool unified = strcmp(hierarchy->type, "cgroup2") == 0;
    char dir[HOME_PATH_MAX], file[HOME_PATH_MAX + 16];
    snprintf(dir, sizeof dir, "%s%s", hierarchy->dir, unified ? "/" CONTAINER_CGROUP : "");
    snprintf(file, sizeof file, "%s/cgroup.procs", dir);
    if (unified && mkdir(dir, 0755) != 0 && errno != EEXIST)
        return false;
    const int fd = open(file, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    const bool entered = write(fd, "0", 1) == 1;
    const int error = errno;
    close(fd);
    errno = error;
    return entered;
}

static enum err each_hierarchy(const char *root, bool enters, struct store_error *error)
{
    struct mount_table table;
    enum err err = OK;
    bool found = false;
    mount_table_open(&table, 0);
    for (struct mount_entry entry; err == OK && mount_table_next(&table, &entry);) {
        if (strncmp(entry.type, "cgroup", strlen("cgroup")) != 0 || !path_inside(entry.dir, root))
            continue;
        found = true;
        if (enters && !enter(&entry))
            err = err_say(error, ERR_PERM,
                          "the mount would end with its container, because it cannot enter the "
                          "cgroup %.200s: %s. Make the mount service privileged, and that "
                          "directory writable",
                          entry.dir, strerror(errno));
    }
    mount_table_close(&table);
    return found ? err
                 : err_say(error, ERR_USAGE,
                           "no cgroup hierarchy is mounted at or below %.200s; mount the host's "
                           "/sys/fs/cgroup there",
                           root);
}

enum err container_check_cgroups(const char *root, struct store_error *error)
{
    return each_hierarchy(root, false, error);
}

enum err container_leave_cgroups(const char *root, struct store_error *error)
{
    return each_hierarchy(root, true, error);
}
