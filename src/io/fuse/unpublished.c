/* SPDX-License-Identifier: MIT
 *
 * unpublished.c: see unpublished.h.
 */
#include "io/fuse/unpublished.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

void unpublished_note(struct unpublished *unpublished, uint32_t who)
{
    struct unpublished_file *file = &unpublished->latest[unpublished->count++ % UNPUBLISHED_KEPT];
    char path[64], first;
    struct stat st;
    snprintf(path, sizeof path, "/proc/%u/ns/pid", who);
    file->pid_namespace = stat(path, &st) == 0 ? st.st_ino : 0;
    /* A process that exits gives up its program before its files. */
    snprintf(path, sizeof path, "/proc/%u/exe", who);
    file->heard = readlink(path, &first, 1) > 0;
}

void unpublished_describe(const struct unpublished *unpublished, struct fields *out)
{
    const uint64_t count = unpublished->count;
    char value[48];
    fields_add_number(out, "publishing", unpublished->under_way);
    fields_add_number(out, "unpublished", count);
    for (uint64_t n = count > UNPUBLISHED_KEPT ? count - UNPUBLISHED_KEPT : 0; n < count; n++) {
        const struct unpublished_file *file = &unpublished->latest[n % UNPUBLISHED_KEPT];
        snprintf(value, sizeof value, "%" PRIu64 " %" PRIu64, n, file->pid_namespace);
        fields_add(out, file->heard ? "refused" : "dropped", value);
    }
}
