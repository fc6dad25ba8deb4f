/* SPDX-License-Identifier: MIT
 *
 * memory.c: see memory.h. A machine may run a node and many mounts, so each takes a small part.
 */
#include "io/os/memory.h"

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/contract/size.h"

#define MACHINE_PART  64u
#define MACHINE_LEAST (UINT64_C(32) << 20)
#define CGROUP_PART   8u

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* UINT64_MAX: there is no such file, or it says "max". */
static uint64_t read_limit(const char *path)
{
    char text[32], *end = text;
    FILE *file = fopen(path, "re");
    if (!file)
        return UINT64_MAX;
    const uint64_t limit = fgets(text, sizeof text, file) ? strtoull(text, &end, 10) : 0;
    fclose(file);
    return end == text ? UINT64_MAX : limit;
}

/* Of the group and its ancestors. A container may see only its own group, as the root. */
static uint64_t least_limit(const char *root, const char *hierarchy, const char *own,
                            const char *name)
{
    char group[PATH_MAX / 2];
    uint64_t limit = UINT64_MAX;
    snprintf(group, sizeof group, "%s", own);
    for (;;) {
        char path[PATH_MAX], *slash = strrchr(group, '/');
        snprintf(path, sizeof path, "%s/sys/fs/cgroup%s%s/%s", root, hierarchy, group, name);
        limit = smaller(limit, read_limit(path));
        if (!slash)
            return limit;
        *slash = 0;
    }
}

/* Lines are "ID:CONTROLLERS:/PATH"; that of version 2 has no controllers. */
static uint64_t cgroup_limit(const char *root)
{
    char line[PATH_MAX];
    uint64_t limit = UINT64_MAX;
    snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
    FILE *file = fopen(line, "re");
    while (file && fgets(line, sizeof line, file)) {
        char *group = line;
        line[strcspn(line, "\n")] = 0;
        strsep(&group, ":");
        const char *controllers = strsep(&group, ":");
        if (group && !controllers[0]) { /* above memory.high the kernel throttles the group */
            limit = smaller(limit, least_limit(root, "", group, "memory.max"));
            limit = smaller(limit, least_limit(root, "", group, "memory.high"));
        } else if (group && strcmp(controllers, "memory") == 0) {
            limit = smaller(limit, least_limit(root, "/memory", group, "memory.limit_in_bytes"));
        }
    }
    if (file)
        fclose(file);
    return limit;
}

uint64_t memory_default(uint64_t machine_bytes, const char *root)
{
    const uint64_t part = machine_bytes / MACHINE_PART;
    return smaller(part > MACHINE_LEAST ? part : MACHINE_LEAST, cgroup_limit(root) / CGROUP_PART);
}

enum err memory_check(struct store_error *error)
{
    const char *text = getenv(MEMORY_VARIABLE);
    uint64_t bytes;
    if (!text || !text[0] || (size_parse(text, &bytes) && bytes))
        return OK;
    return err_say(error, ERR_USAGE, "%s is '%.40s'. Set it to a size, such as 256M or 2G.",
                   MEMORY_VARIABLE, text);
}

static uint64_t budget_bytes;
static _Atomic uint64_t used_bytes;
static _Atomic int64_t parts; /* that use any */

/* MB1 */
static uint64_t report(struct memory_budget *budget, uint64_t had, uint64_t has)
{
    const int64_t joins = (has > 0) - (had > 0);
    const uint64_t others = atomic_fetch_add(&used_bytes, has - had) - had;
    const int64_t count = atomic_fetch_add(&parts, joins) + joins + (has == 0);
    const uint64_t left = budget_bytes - smaller(others, budget_bytes);
    const uint64_t share = budget_bytes / (uint64_t)count;
    (void)budget;
    return left > share ? left : share;
}

static void determine(void)
{
    const char *text = getenv(MEMORY_VARIABLE);
    const long pages = sysconf(_SC_PHYS_PAGES), page_bytes = sysconf(_SC_PAGESIZE);
    if (!text || !size_parse(text, &budget_bytes) || !budget_bytes)
        budget_bytes = memory_default(pages > 0 ? (uint64_t)pages * (uint64_t)page_bytes : 0, "");
}

struct memory_budget *memory_budget(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    static struct memory_budget budget = {report};
    pthread_once(&once, determine);
    return &budget;
}
