/* SPDX-License-Identifier: MIT
 *
 * charter_json.c: see charter_json.h.
 */
#include "node/charter_json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/replica/pbft/charter.h"
#include "io/json.h"

static void add_digits(json_t *json, const char *name, struct bytes bytes)
{
    char text[2 * RECORD_CHARTER_MAX + 1];
    for (size_t i = 0; i < bytes.len; i++)
        snprintf(text + 2 * i, 3, "%02x", bytes.data[i]);
    if (bytes.len)
        json_object_set_new(json, name, json_string(text));
}

void charter_json_add(json_t *json, struct bytes charter)
{
    struct bytes first = charter_first(charter);
    add_digits(json, "charter", first);
    if (charter.len > first.len)
        add_digits(json, "amendment",
                   (struct bytes){charter.data + first.len, charter.len - first.len});
}

/* Appends to the `*len` bytes that are there. */
static bool read_digits(const char *text, uint8_t bytes[RECORD_CHARTER_MAX], size_t *len)
{
    size_t digits = text ? strlen(text) : 0;
    if (digits % 2 || digits / 2 > RECORD_CHARTER_MAX - *len ||
        (text && strspn(text, "0123456789abcdef") != digits))
        return false;
    for (size_t i = 0; i < digits / 2; i++) {
        const char two[3] = {text[2 * i], text[2 * i + 1], '\0'};
        bytes[(*len)++] = (uint8_t)strtoul(two, NULL, 16);
    }
    return true;
}

bool charter_json_read(const json_t *json, uint8_t bytes[RECORD_CHARTER_MAX], size_t *len)
{
    *len = 0;
    return read_digits(json_get_string(json, "charter"), bytes, len) && *len > 0 &&
           read_digits(json_get_string(json, "amendment"), bytes, len);
}
