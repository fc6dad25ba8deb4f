/* SPDX-License-Identifier: MIT
 *
 * tree.c: see tree.h.
 */
#include "admin/tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"

void tree_add(struct tree_rows *rows, const struct tree_row *row)
{
    if ((rows->count & (rows->count - 1)) == 0) /* it is full at each power of two */
        rows->at = allocated(reallocarray(rows->at, 2 * rows->count + 1, sizeof *rows->at));
    rows->at[rows->count++] = *row;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct tree_row *)a)->path, ((const struct tree_row *)b)->path);
}

void tree_sort(struct tree_rows *rows)
{
    if (rows->count)
        qsort(rows->at, rows->count, sizeof *rows->at, by_path);
}

const struct tree_row *tree_outer(const struct tree_rows *rows, const char *path)
{
    struct tree_row above;
    const struct tree_row *found = NULL;
    (void)snprintf(above.path, sizeof above.path, "%s", path);
    for (char *slash; rows->count && !found && (slash = strrchr(above.path, '/'));) {
        *slash = '\0';
        found = bsearch(&above, rows->at, rows->count, sizeof *rows->at, by_path);
    }
    return found;
}

static const char *text_at(const json_t *list, size_t place)
{
    const char *text = json_string_value(json_array_get(list, place));
    return text ? text : "";
}

/* `told` is [UUID, NAME, MOUNT]; or of the request "names", only MOUNT. Root mounts on the path,
 * so nothing is believed of it. */
static void take(struct tree_rows *rows, const char *path, const json_t *told)
{
    const bool by_name = json_is_string(told);
    const char *uuid = text_at(told, 0), *name = by_name ? path : text_at(told, 1);
    uint8_t bytes[16];
    if (!volume_path_sound(path) || !record_name_sound(name) ||
        (!by_name && !record_uuid(uuid, bytes)))
        return;
    struct tree_row row = {
        .boot = strcmp(by_name ? json_string_value(told) : text_at(told, 2), "boot") == 0};
    (void)snprintf(row.path, sizeof row.path, "%s", path);
    (void)snprintf(row.volume.name, sizeof row.volume.name, "%s", name);
    (void)snprintf(row.volume.uuid, sizeof row.volume.uuid, "%s", uuid);
    tree_add(rows, &row);
}

struct tree_rows tree_decode(json_t *answer)
{
    struct tree_rows rows = {.current = !json_is_false(json_object_get(answer, "current"))};
    json_t *paths = json_object_get(answer, "paths"), *told;
    const char *path;
    json_object_foreach(paths ? paths : json_object_get(answer, "volumes"), path, told)
    {
        take(&rows, path, told);
    }
    tree_sort(&rows);
    return rows;
}
