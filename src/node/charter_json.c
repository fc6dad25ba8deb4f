/* SPDX-License-Identifier: MIT
 *
 * charter_json.c: see charter_json.h.
 */
#include "node/charter_json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/hex.h"
#include "core/replica/pbft/charter.h"
#include "io/json.h"

static void add_digits(json_t *json, const char *name, struct bytes bytes)
{
    char text[2 * RECORD_CHARTER_MAX + 1];
    if (bytes.len)
        json_object_set_new(json, name, json_string(hex_print(bytes.data, bytes.len, text)));
}

void charter_json_add(json_t *json, struct bytes charter)
{
    struct bytes first = charter_first(charter), keyless = charter_keyless(charter);
    add_digits(json, "charter", first);
    if (keyless.len > first.len)
        add_digits(json, "amendment",
                   (struct bytes){charter.data + first.len, keyless.len - first.len});
    if (charter.len > keyless.len)
        add_digits(json, "keys",
                   (struct bytes){charter.data + keyless.len, charter.len - keyless.len});
}

/* Appends to the `*len` bytes that are there. */
static bool read_digits(const char *text, uint8_t bytes[RECORD_CHARTER_MAX], size_t *len)
{
    size_t more = text ? strlen(text) / 2 : 0;
    if (more > RECORD_CHARTER_MAX - *len || (text && !hex_read(text, bytes + *len, more)))
        return false;
    *len += more;
    return true;
}

bool charter_json_read(const json_t *json, uint8_t bytes[RECORD_CHARTER_MAX], size_t *len)
{
    *len = 0;
    return read_digits(json_get_string(json, "charter"), bytes, len) && *len > 0 &&
           read_digits(json_get_string(json, "amendment"), bytes, len) &&
           read_digits(json_get_string(json, "keys"), bytes, len);
}
