/* SPDX-License-Identifier: MIT
 *
 * callers.c: what /proc says of a program that asks. FUSE does not tell why it looks up a name.
 */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "automount/space.h"
#include "io/whole_file.h"

#define LOOKING_MS 3000u /* so long after its last look a program that listed volumes only looks */
#define FAMILY     3u

static int parent_of(int pid)
{
    char path[64];
    (void)snprintf(path, sizeof path, "/proc/%d/stat", pid);
    char *text = whole_file_read(path, NULL);
    const char *at = text ? strrchr(text, ')') : NULL; /* the name before it may hold anything */
    int parent = at && strlen(at) > 4 ? (int)strtol(at + 4, NULL, 10) : 0;
    free(text);
    return parent;
}

bool space_is_ours(int pid)
{
    char path[64];
    (void)snprintf(path, sizeof path, "/proc/self/task/%d", pid);
    if (pid > 0 && access(path, F_OK) == 0)
        return true;
    for (unsigned i = 0; i < FAMILY && pid > 1; i++) {
        pid = parent_of(pid);
        if (pid == getpid())
            return true;
    }
    return false;
}

void space_note_lister(struct space *space, int pid)
{
    uint32_t place = 0;
    while (place < SPACE_LISTERS && space->listers[place].pid != pid)
        place++;
    if (place == SPACE_LISTERS)
        place = space->next_lister++ % SPACE_LISTERS;
    space->listers[place].pid = pid;
    space->listers[place].ms = monotonic_ms();
}

bool space_only_looks(struct space *space, int pid)
{
    for (uint32_t i = 0; i < SPACE_LISTERS; i++)
        if (space->listers[i].pid == pid && monotonic_ms() - space->listers[i].ms < LOOKING_MS) {
            space->listers[i].ms = monotonic_ms();
            return true;
        }
    return false;
}

struct system_call {
    long number; /* -1: not known */
    unsigned long long arguments[4];
};

/* The file says "running" until the caller has gone to sleep, which it is about to. */
static struct system_call call_of(int pid)
{
    struct system_call call = {.number = -1};
    char path[64];
    (void)snprintf(path, sizeof path, "/proc/%d/syscall", pid);
    char *text = whole_file_read(path, NULL), *at = text;
    for (const uint64_t began = monotonic_ms();
         text && text[0] == 'r' && monotonic_ms() - began < 100;) {
        free(text);
        sched_yield();
        at = text = whole_file_read(path, NULL);
    }
    if (text && text[0] >= '0' && text[0] <= '9') {
        call.number = strtol(text, &at, 10);
        for (size_t i = 0; i < sizeof call.arguments / sizeof *call.arguments; i++)
            call.arguments[i] = strtoull(at, &at, 16);
    }
    free(text);
    return call;
}

/* The address of the path that the call makes; 0: it makes none. */
static unsigned long long new_path_of(struct system_call call)
{
    static const struct {
        long number;
        unsigned argument;
    } calls[] = {{SYS_mkdirat, 1}, {SYS_mknodat, 1}, {SYS_symlinkat, 2},
                 {SYS_linkat, 3},
#ifdef SYS_mkdir
                 {SYS_mkdir, 0},   {SYS_mknod, 0},   {SYS_symlink, 1},
                 {SYS_link, 1}
#endif
    };
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
        if (calls[i].number == call.number)
            return call.arguments[calls[i].argument];
    return 0;
}

bool space_caller_enters(int pid)
{
    const struct system_call call = call_of(pid);
    return new_path_of(call) != 0 || call.number == SYS_openat || call.number == SYS_openat2;
}

/* Only the pages that the kernel has just read. Another one could have to come from a file. */
static bool read_path(int pid, unsigned long long address, char path[PATH_MAX])
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    for (size_t used = 0; used < PATH_MAX;) {
        const size_t in_page = page - (size_t)((address + used) % page);
        const size_t size = in_page < PATH_MAX - used ? in_page : PATH_MAX - used;
        const struct iovec here = {path + used, size};
        /* NOLINTNEXTLINE(performance-no-int-to-ptr): an address in the other process */
        const struct iovec there = {(void *)(uintptr_t)(address + used), size};
        if (process_vm_readv(pid, &here, 1, &there, 1, 0) != (ssize_t)size)
            return false;
        if (memchr(path + used, '\0', size))
            return true;
        used += size;
    }
    return false;
}

bool space_caller_makes_name(int pid, const char *dir, const char *name)
{
    char path[PATH_MAX], *rest = path;
    const unsigned long long address = new_path_of(call_of(pid));
    const char *last = "";
    bool is_found = false; /* DIR/NAME */
    if (!address || !read_path(pid, address, path))
        return false;
    for (const char *part; (part = strsep(&rest, "/"));) {
        if (!part[0] || strcmp(part, ".") == 0)
            continue;
        if (is_found)
            return false;
        is_found = strcmp(last, dir) == 0 && strcmp(part, name) == 0;
        last = part;
    }
    return strcmp(last, name) == 0;
}

bool space_caller_peeks(int pid)
{
    const struct system_call call = call_of(pid);
    return call.number == SYS_statx && (call.arguments[2] & AT_NO_AUTOMOUNT);
}
