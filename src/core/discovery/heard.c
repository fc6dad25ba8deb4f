/* SPDX-License-Identifier: MIT
 *
 * heard.c: see heard.h.
 */
#include "core/discovery/heard.h"

#include <string.h>

#include "core/registry/invitation.h"

#define FIELDS 9u /* before the words of the service */

/* The value of `"name=value"`, without its quotes; false: there is none, or it is too long. */
static bool word_of(const char *words, const char *name, char *out, size_t size)
{
    const char *at = strstr(words, name);
    if (!at)
        return false;
    at += strlen(name);
    size_t len = strcspn(at, "\"\\\n");
    if (at[len] != '"' || len >= size)
        return false;
    memcpy(out, at, len);
    out[len] = '\0';
    return true;
}

bool where_service_read(const char *line, struct where_service *out)
{
    struct where_service service = {.address = ""};
    char uuid[33];
    if (line[0] != '=')
        return false;
    for (uint32_t i = 0; i < FIELDS; i++) {
        line = strchr(line, ';');
        if (!line++)
            return false;
    }
    if (!word_of(line, "\"cell=", uuid, sizeof uuid) || !record_uuid(uuid, service.cell) ||
        !word_of(line, "\"name=", service.name, sizeof service.name) ||
        !record_name_sound(service.name) ||
        !word_of(line, "\"at=", service.address, sizeof service.address) ||
        !invitation_address_sound(service.address))
        return false;
    *out = service;
    return true;
}
