/* SPDX-License-Identifier: MIT
 *
 * mountinfo.c: lines of the mount table, in which users choose the directory and the source.
 */
#include "io/os/mountinfo.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "fuzz.h"

static const char sample[] =
    "36 35 0:47 / /mnt/a\\040-\\040b rw,nodiratime shared:1 - fuse.pactfs lab/v rw,user_id=7\n";

static void check_sample(const struct mount_entry *entry)
{
    INVARIANT(entry->id == 36 && entry->parent == 35 && entry->major == 0 && entry->minor == 47);
    INVARIANT(strcmp(entry->dir, "/mnt/a - b") == 0 && strcmp(entry->type, "fuse.pactfs") == 0);
    INVARIANT(mount_option(entry->options, "nodiratime") && !mount_option(entry->options, "nodir"));
    INVARIANT(strcmp(mount_option(entry->fs_options, "user_id"), "7") == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct mount_entry entry;
    char *line = allocated(strndup(size ? (const char *)data : "", size));
    bool is_sample = strcmp(line, sample) == 0, parsed = mount_entry_parse(line, &entry);
    INVARIANT(parsed || !is_sample);
    if (parsed)
        INVARIANT(strlen(entry.dir) + strlen(entry.source) + strlen(entry.fs_options) < size);
    if (is_sample)
        check_sample(&entry);
    free(line);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    memcpy(out, sample, sizeof sample);
    return number == 0 ? sizeof sample - 1 : 0;
}
