/* SPDX-License-Identifier: MIT
 *
 * entrance.c: see entrance.h.
 */
#include "io/fuse/entrance.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/os/mountinfo.h"

/* Without O_DIRECTORY, which would trigger an automount. */
static int try_path(const struct entrance *entrance)
{
    struct statx found;
    const int fd = open(entrance->path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return -1;
    if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE, &found) == 0 &&
        found.stx_dev_major == entrance->major && found.stx_dev_minor == entrance->minor &&
        S_ISDIR(found.stx_mode) && found.stx_nlink > 0)
        return fd;
    close(fd);
    return -1;
}

/* `process`: a name in /proc. */
static int try_mounts(struct entrance *entrance, const char *process)
{
    struct mount_table table;
    int fd = -1;
    mount_table_open(&table, (uint32_t)strtoul(process, NULL, 10));
    for (struct mount_entry entry; fd < 0 && mount_table_next(&table, &entry);)
        if (entry.major == entrance->major && entry.minor == entrance->minor &&
            snprintf(entrance->path, PATH_MAX, "/proc/%s/root%s", process, entry.dir) < PATH_MAX)
            fd = try_path(entrance);
    mount_table_close(&table);
    return fd;
}

int entrance_open(struct entrance *entrance)
{
    int fd = try_path(entrance);
    if (fd < 0)
        fd = try_mounts(entrance, "self");
    DIR *all = fd < 0 ? opendir("/proc") : NULL;
    for (const struct dirent *one; all && fd < 0 && (one = readdir(all));)
        if (one->d_name[0] >= '1' && one->d_name[0] <= '9')
            fd = try_mounts(entrance, one->d_name);
    if (all)
        closedir(all);
    return fd;
}
