/* SPDX-License-Identifier: MIT
 *
 * generation.c: see generation.h.
 */
#include "node/cell/chunks/generation.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "io/whole_file.h"
#include "node/quarantine.h"

static const char *in_home(const char *home, uint32_t disk, char out[COPY_PATH_MAX])
{
    INVARIANT(disk != 0);
    snprintf(out, COPY_PATH_MAX, "%s/disk-%08" PRIx32 ".generation", home, disk);
    return out;
}

static const char *on_disk(const struct copy_files *disk, char out[COPY_PATH_MAX])
{
    snprintf(out, COPY_PATH_MAX, "%s/chunks/generation", disk->disk);
    return out;
}

static uint64_t read_number(const char *path)
{
    char *text = whole_file_read(path, NULL);
    uint64_t number = text ? strtoull(text, NULL, 10) : 0;
    free(text);
    return number < INT64_MAX ? number : 0;
}

static enum err write_number(const char *path, uint64_t number, struct store_error *error)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64 "\n", number);
    return whole_file_write(path, bytes_from(text), 0600, error);
}

/* The disk first: by DG1 a concurrent raise then cannot make it seem ahead. */
struct disk_generation disk_generation_read(const char *home, const struct copy_files *disk)
{
    char path[COPY_PATH_MAX];
    uint64_t of_disk = read_number(on_disk(disk, path));
    return (struct disk_generation){of_disk, read_number(in_home(home, disk->number, path))};
}

enum err disk_generation_accept(const char *home, uint32_t disk, uint64_t generation,
                                struct store_error *error)
{
    char path[COPY_PATH_MAX];
    return write_number(in_home(home, disk, path), generation, error);
}

struct raising {
    const char *home;
    const struct copy_files *disk;
};

static enum err write_at(const void *ctx, enum generation_place place, uint64_t number)
{
    const struct raising *r = ctx;
    char path[COPY_PATH_MAX];
    return place == GENERATION_ON_DISK
               ? write_number(on_disk(r->disk, path), number, NULL)
               : disk_generation_accept(r->home, r->disk->number, number, NULL);
}

enum err disk_generation_raise(const char *home, const struct copy_files *disk,
                               struct disk_generation *generation)
{
    return data_disk_raise(generation, write_at, &(struct raising){home, disk});
}

void disk_generation_remove(const char *home, const struct copy_files *disk)
{
    char path[COPY_PATH_MAX];
    if (quarantine_erase(on_disk(disk, path), ERASE_REQUESTED) == OK) /* DG1 */
        quarantine_erase(in_home(home, disk->number, path), ERASE_REQUESTED);
}
