/* SPDX-License-Identifier: MIT
 *
 * users.c: see users.h. What a process has of a file system: open files, its working and its root
 * directory, the program that it runs, files in its memory.
 */
#include "io/fuse/users.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/utf8.h"

#define NAMED_MOST 5u /* the others are counted */
#define PATH_SHOWN 120u

struct device {
    uint32_t major, minor;
};

/* Only the device's number is wanted, which the kernel knows by itself. */
static bool is_on(const struct device *device, int folder, const char *name)
{
    struct statx st;
    return statx(folder, name, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, 0, &st) == 0 &&
           st.stx_dev_major == device->major && st.stx_dev_minor == device->minor;
}

void users_make_legible(char *text)
{
    for (unsigned char *at = (unsigned char *)text; *at;) {
        size_t bytes = utf8_printable(at, UTF8_MAX);
        if (!bytes)
            *at = '?';
        at += bytes ? bytes : 1;
    }
}

static void read_name(const char *pid, char *name, size_t size)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%.20s/comm", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? -1 : read(fd, name, size - 1);
    if (fd >= 0)
        close(fd);
    name[got > 0 ? got : 0] = 0;
    name[strcspn(name, "\n")] = 0;
}

/* `uses`: "has %s open"; `path` is what the kernel calls it. */
static void add(struct users *users, const char *pid, const char *uses, const char *path)
{
    char name[32], what[PATH_SHOWN + 32], line[PATH_SHOWN + 128];
    size_t used = strlen(users->text), length = strlen(path);
    const char *end = length > PATH_SHOWN ? path + length - PATH_SHOWN : path;
    if (users->count++ >= NAMED_MOST)
        return;
    read_name(pid, name, sizeof name);
    snprintf(what, sizeof what, "%s%s", end == path ? "" : "...", end);
    int printed = snprintf(line, sizeof line, "%s%s (process %.20s) %s %s", used ? "; " : "",
                           name[0] ? name : "a program", pid, uses, what);
    if (printed > 0 && used + (size_t)printed < sizeof users->text - 32) {
        users_make_legible(line);
        memcpy(users->text + used, line, strlen(line) + 1);
    }
}

static bool add_link(struct users *users, const char *pid, const char *link, const char *uses)
{
    char path[4096];
    ssize_t length = readlink(link, path, sizeof path - 1);
    path[length > 0 ? length : 0] = 0;
    add(users, pid, uses, path);
    if (!users->way[0])
        snprintf(users->way, sizeof users->way, "%.63s", link);
    return true;
}

static bool by_link(const struct device *device, struct users *users, const char *pid)
{
    static const struct {
        const char *link, *uses;
    } links[] = {{"cwd", "works in"}, {"exe", "runs"}, {"root", "has as its root"}};
    char path[64];
    for (size_t i = 0; i < sizeof links / sizeof *links; i++) {
        snprintf(path, sizeof path, "/proc/%.20s/%s", pid, links[i].link);
        if (is_on(device, AT_FDCWD, path))
            return add_link(users, pid, path, links[i].uses);
    }
    return false;
}

static bool by_descriptor(const struct device *device, struct users *users, const char *pid)
{
    char path[64];
    bool found = false;
    snprintf(path, sizeof path, "/proc/%.20s/fd", pid);
    DIR *all = opendir(path);
    for (struct dirent *one; all && !found && (one = readdir(all));) {
        if (!isdigit((unsigned char)one->d_name[0]) || !is_on(device, dirfd(all), one->d_name))
            continue;
        snprintf(path, sizeof path, "/proc/%.20s/fd/%.20s", pid, one->d_name);
        found = add_link(users, pid, path, "has open");
    }
    if (all)
        closedir(all);
    return found;
}

/* A line of /proc/PID/maps: "7f..-7f.. rw-s 00000000 00:2f 12     /mnt/file". */
static bool by_memory(const struct device *device, struct users *users, const char *pid)
{
    char path[64], *line = NULL;
    size_t room = 0;
    bool found = false;
    snprintf(path, sizeof path, "/proc/%.20s/maps", pid);
    FILE *maps = fopen(path, "re");
    while (maps && !found && getline(&line, &room, maps) >= 0) {
        char *rest = line, *fields[5];
        size_t count = 0;
        while (count < 5 && (fields[count] = strsep(&rest, " ")))
            count++;
        if (count < 5 || !rest)
            continue;
        char *minor = NULL;
        found = strtoul(fields[3], &minor, 16) == device->major && *minor == ':' &&
                strtoul(minor + 1, NULL, 16) == device->minor;
        rest[strcspn(rest, "\n")] = 0;
        if (found)
            add(users, pid, "has mapped", rest + strspn(rest, " "));
    }
    free(line);
    if (maps)
        fclose(maps);
    return found;
}

void users_find(uint32_t major, uint32_t minor, struct users *out)
{
    const struct device device = {major, minor};
    DIR *all = opendir("/proc");
    *out = (struct users){0};
    for (struct dirent *one; all && (one = readdir(all));) {
        const char *pid = one->d_name;
        if (!isdigit((unsigned char)pid[0]) || strtol(pid, NULL, 10) == getpid())
            continue;
        if (!by_descriptor(&device, out, pid) && !by_link(&device, out, pid))
            by_memory(&device, out, pid);
    }
    if (all)
        closedir(all);
    size_t used = strlen(out->text);
    if (out->count > NAMED_MOST)
        snprintf(out->text + used, sizeof out->text - used, "; and %u more",
                 out->count - NAMED_MOST);
}
