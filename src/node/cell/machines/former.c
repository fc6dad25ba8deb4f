/* SPDX-License-Identifier: MIT
 *
 * former.c: see former.h.
 */
#include "node/cell/machines/former.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/whole_file.h"
#include "node/home.h"

#define PATH_BYTES (HOME_PATH_MAX + 32)

static const char *path_in(const char *home, char path[PATH_BYTES])
{
    snprintf(path, PATH_BYTES, "%s/former-addresses", home);
    return path;
}

bool address_is_sound(const char *address)
{
    if (!address || strlen(address) >= RECORD_ADDR_MAX || !strchr(address, ':'))
        return false;
    while (*address > ' ' && *address <= '~')
        address++;
    return *address == '\0';
}

void former_read(const json_t *list, struct former *out)
{
    out->count = 0;
    for (size_t i = 0; i < json_array_size(list) && out->count < FORMER_MAX; i++) {
        const char *address = json_string_value(json_array_get(list, i));
        if (address_is_sound(address))
            snprintf(out->addresses[out->count++], RECORD_ADDR_MAX, "%s", address);
    }
}

json_t *former_json(const struct former *former)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < former->count; i++)
        json_array_append_new(list, json_string(former->addresses[i]));
    return list;
}

void former_load(const char *home, struct former *out)
{
    char path[PATH_BYTES];
    char *text = whole_file_read(path_in(home, path), NULL);
    json_t *list = text ? json_loads(text, 0, NULL) : NULL;
    former_read(list, out);
    json_decref(list);
    free(text);
}

enum err former_add(const char *home, const char *address, struct store_error *error)
{
    char path[PATH_BYTES];
    struct former former;
    former_load(home, &former);
    for (uint32_t i = 0; i < former.count; i++)
        if (strcmp(former.addresses[i], address) == 0)
            return OK;
    if (former.count == FORMER_MAX)
        former.count--; /* the cell is most likely to know the oldest */
    snprintf(former.addresses[former.count++], RECORD_ADDR_MAX, "%s", address);
    json_t *list = former_json(&former);
    char *text = allocated(json_dumps(list, JSON_COMPACT));
    enum err err = whole_file_write(path_in(home, path), bytes_from(text), 0600, error);
    free(text);
    json_decref(list);
    return err;
}

void former_remove(const char *home)
{
    char path[PATH_BYTES];
    unlink(path_in(home, path));
}
