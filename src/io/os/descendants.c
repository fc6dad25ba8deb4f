/* SPDX-License-Identifier: MIT
 *
 * descendants.c: see descendants.h.
 */
#include "io/os/descendants.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define DESCRIBED_MAX 3u

struct process {
    pid_t pid, parent;
    char name[16];
};

struct processes {
    struct process *all;
    uint32_t count, room;
};

bool descendants_visible(void)
{
    char self[24] = "";
    return readlink("/proc/self", self, sizeof self - 1) > 0 && strtol(self, NULL, 10) == getpid();
}

/* From "PID (NAME) STATE PARENT ..."; the name may contain anything. */
static bool read_process(pid_t pid, struct process *out)
{
    char path[32], line[160] = "";
    (void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    ssize_t len = read(fd, line, sizeof line - 1);
    close(fd);
    const char *name = strchr(line, '('), *end = strrchr(line, ')');
    if (len <= 0 || !name || !end || strlen(end) <= strlen(") S "))
        return false;
    *out = (struct process){.pid = pid, .parent = (pid_t)strtol(end + strlen(") S "), NULL, 10)};
    (void)snprintf(out->name, sizeof out->name, "%.*s", (int)(end - name - 1), name + 1);
    return true;
}

static struct processes list_all(void)
{
    struct processes list = {0};
    DIR *proc = descendants_visible() ? opendir("/proc") : NULL;
    for (const struct dirent *entry; proc && (entry = readdir(proc));) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        list.all = grow(list.all, list.count, &list.room, sizeof *list.all);
        list.count += pid > 0 && read_process(pid, &list.all[list.count]);
    }
    if (proc)
        closedir(proc);
    return list;
}

/* Moves them behind the first `found` processes, and returns the new number of those. */
static uint32_t gather_children(struct processes *list, uint32_t found, pid_t parent)
{
    for (uint32_t i = found; i < list->count; i++) {
        const struct process child = list->all[i];
        if (child.parent != parent)
            continue;
        list->all[i] = list->all[found];
        list->all[found++] = child;
    }
    return found;
}

/* In breadth-first order. */
static struct processes list_descendants(void)
{
    struct processes list = list_all();
    uint32_t found = gather_children(&list, 0, getpid());
    for (uint32_t i = 0; i < found; i++)
        found = gather_children(&list, found, list.all[i].pid);
    list.count = found;
    return list;
}

void descendants_signal(int number)
{
    struct processes list = list_descendants();
    for (uint32_t i = 0; i < list.count; i++) {
        INVARIANT(list.all[i].pid > 1); /* kill(2) takes smaller numbers for groups */
        kill(list.all[i].pid, number);
    }
    free(list.all);
}

void descendants_describe(struct text *out)
{
    struct processes list = list_descendants();
    for (uint32_t i = 0; i < list.count && i < DESCRIBED_MAX; i++)
        text_add(out, "%s%s (process %d)", i ? ", " : "", list.all[i].name, (int)list.all[i].pid);
    if (list.count > DESCRIBED_MAX)
        text_add(out, " and %u more", list.count - DESCRIBED_MAX);
    free(list.all);
}
