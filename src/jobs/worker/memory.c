/* SPDX-License-Identifier: MIT
 *
 * memory.c: how much memory the processes of a sandbox use, from its /proc. Unlike a control group,
 * that needs no privilege or delegation, so every worker can enforce --memory.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/fsuid.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/whole_file.h"
#include "jobs/worker/worker.h"

/* The caller frees it. NULL: the process has ended, or does not show this file. */
static char *read_proc(uint64_t pid, const char *name)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%llu/%s", (unsigned long long)pid, name);
    return whole_file_read(path, NULL);
}

static uint64_t number_at(const char *text, const char *label)
{
    const char *at = text ? strstr(text, label) : NULL;
    return at ? strtoull(at + strlen(label), NULL, 10) : 0;
}

/* After vfork(2) a child uses the address space of its parent, which sleeps until the exec. */
static bool borrows_memory(const char *status)
{
    char *parent = read_proc(number_at(status, "\nPPid:"), "status");
    bool borrows = parent && strstr(parent, "\nState:\tD") &&
                   number_at(parent, "\nVmSize:") == number_at(status, "\nVmSize:") &&
                   number_at(parent, "\nRssAnon:") == number_at(status, "\nRssAnon:");
    free(parent);
    return borrows;
}

/* The proportional set size divides each page among the processes that share it. */
static uint64_t kib_of(uint64_t pid, bool exact)
{
    char *status = read_proc(pid, "status");
    uint64_t kib = number_at(status, "\nRssAnon:") + number_at(status, "\nRssShmem:") +
                   number_at(status, "\nVmSwap:");
    if (exact && kib && borrows_memory(status))
        kib = 0;
    char *rollup = exact && kib ? read_proc(pid, "smaps_rollup") : NULL;
    if (rollup)
        kib = number_at(rollup, "\nPss_Anon:") + number_at(rollup, "\nPss_Shmem:") +
              number_at(rollup, "\nSwapPss:");
    free(rollup);
    free(status);
    return kib;
}

static uint64_t sum_bytes(bool exact)
{
    struct fields names = {0};
    uint64_t kib = 0;
    int proc = dir_open(AT_FDCWD, "/proc");
    dir_names(proc, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        const uint64_t pid = strtoull(names.list[i].value, NULL, 10);
        kib += pid > 1 ? kib_of(pid, exact) : 0;
    }
    fields_free(&names);
    file_close(&proc);
    return kib << 10;
}

uint64_t memory_in_use(uid_t user, gid_t group, uint64_t exact_above)
{
    INVARIANT(getpid() == 1);
    uint64_t bytes = sum_bytes(false);
    if (bytes <= exact_above)
        return bytes;
    setfsgid(group); /* only the owner may read smaps_rollup */
    setfsuid(user);
    /* Shares shift while processes fork and exit, so one sum can be too high. */
    for (int sums = 0; sums < 2 && bytes > exact_above; sums++)
        bytes = sum_bytes(true);
    setfsuid(geteuid());
    setfsgid(getegid());
    return bytes;
}
