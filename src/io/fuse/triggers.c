/* SPDX-License-Identifier: MIT
 *
 * triggers.c: see triggers.h.
 */
#include "io/fuse/triggers.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/os/mount_place.h"

struct row {
    unsigned long id, parent;
    bool is_ours;
    char *trigger; /* its directory; NULL: it is another mount */
};

struct rows {
    struct row *at;
    size_t count;
};

bool is_trigger(const struct mount_entry *entry)
{
    return strcmp(entry->type, "fuse." SPACE_TYPE) == 0 && strchr(entry->root, '=');
}

static bool is_in_ours(const struct rows *rows, const struct row *row)
{
    for (size_t i = 0; i < rows->count; i++)
        if (rows->at[i].id == row->parent)
            return rows->at[i].is_ours;
    return false;
}

/* The whole table, in which only the triggers inside this device count as such. */
static struct rows read_rows(uint32_t major, uint32_t minor)
{
    struct mount_table table;
    struct rows rows = {};
    mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);) {
        rows.at = allocated(reallocarray(rows.at, rows.count + 1, sizeof *rows.at));
        rows.at[rows.count++] =
            (struct row){.id = entry.id,
                         .parent = entry.parent,
                         .is_ours = entry.major == major && entry.minor == minor,
                         .trigger = is_trigger(&entry) ? allocated(strdup(entry.dir)) : NULL};
    }
    mount_table_close(&table);
    for (size_t i = 0; i < rows.count; i++)
        if (rows.at[i].trigger && !is_in_ours(&rows, &rows.at[i])) {
            free(rows.at[i].trigger);
            rows.at[i].trigger = NULL;
        }
    return rows;
}

static void free_rows(struct rows *rows)
{
    for (size_t i = 0; i < rows->count; i++)
        free(rows->at[i].trigger);
    free(rows->at);
}

static const char *used_trigger(const struct rows *rows)
{
    for (size_t i = 0; i < rows->count; i++)
        for (size_t j = 0; rows->at[i].trigger && j < rows->count; j++)
            if (rows->at[j].parent == rows->at[i].id)
                return rows->at[i].trigger;
    return NULL;
}

bool triggers_in_use(uint32_t major, uint32_t minor, char path[MOUNT_PATH_MAX])
{
    struct rows rows = read_rows(major, minor);
    const char *used = used_trigger(&rows);
    if (used)
        (void)snprintf(path, MOUNT_PATH_MAX, "%s", used);
    free_rows(&rows);
    return used != NULL;
}

void triggers_remove(uint32_t major, uint32_t minor)
{
    struct rows rows = read_rows(major, minor);
    const bool in_use = used_trigger(&rows) != NULL;
    for (size_t i = 0; i < rows.count && !in_use; i++) {
        struct mount_place place;
        if (!rows.at[i].trigger || mount_place_open(rows.at[i].trigger, &place) != 0)
            continue;
        if (place.mount == rows.at[i].id)
            (void)mount_place_detach(&place);
        close(place.fd);
    }
    free_rows(&rows);
}
