/* SPDX-License-Identifier: MIT
 *
 * ring_file.c: see ring_file.h.
 */
#include "node/discovery/ring_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/json.h"
#include "io/whole_file.h"
#include "node/home.h"

static const char *path_in(const char *home, char path[HOME_PATH_MAX + 8])
{
    snprintf(path, HOME_PATH_MAX + 8, "%s/ring", home);
    return path;
}

struct bytes ring_file_read(const char *home, uint8_t out[RING_FILE_MAX])
{
    char path[HOME_PATH_MAX + 8];
    size_t len = 0;
    char *contents = whole_file_read(path_in(home, path), &len);
    if (!contents || len > RING_FILE_MAX)
        len = 0;
    else
        memcpy(out, contents, len);
    free(contents);
    return (struct bytes){out, len};
}

void ring_file_write(const char *home, struct bytes contents)
{
    char path[HOME_PATH_MAX + 8];
    uint8_t buffer[RING_FILE_MAX];
    struct store_error error;
    struct bytes old = ring_file_read(home, buffer);
    if (old.len == contents.len && memcmp(old.data, contents.data, old.len) == 0)
        return;
    if (contents.len)
        whole_file_write(path_in(home, path), contents, 0600, &error);
    else
        unlink(path_in(home, path));
}

static json_int_t checksum_of(struct bytes contents)
{
    return (json_int_t)(checksum64(contents.data, contents.len, 0) >> 1);
}

void ring_file_ask(const char *home, json_t *request)
{
    uint8_t buffer[RING_FILE_MAX];
    json_object_set_new(request, "ring_known",
                        json_integer(checksum_of(ring_file_read(home, buffer))));
}

void ring_file_offer(struct bytes contents, const json_t *request, json_t *answer)
{
    if (json_get_integer(request, "ring_known") != checksum_of(contents))
        json_object_set_new(answer, "ring_file", ring_hex(contents));
}

void ring_file_take(const char *home, const json_t *answer)
{
    uint8_t buffer[RING_FILE_MAX];
    struct bytes contents = ring_unhex(json_object_get(answer, "ring_file"), buffer, sizeof buffer);
    if (contents.data)
        ring_file_write(home, contents);
}
