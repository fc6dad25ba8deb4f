/* SPDX-License-Identifier: MIT
 *
 * json_name.h: names of files are bytes, and JSON is UTF-8.
 */
#ifndef PACTFS_IO_JSON_NAME_H
#define PACTFS_IO_JSON_NAME_H

#include <jansson.h>

#include "core/metrics/shown.h"

/* As it is; where that is no UTF-8, as people are shown it: "caf\xe9". */
static inline json_t *json_name(const char *name)
{
    struct text text = {0};
    json_t *json = json_string(name);
    if (json)
        return json;
    text_add_shown(&text, bytes_from(name));
    json = json_string(text_string(&text));
    text_free(&text);
    return json;
}

#endif
