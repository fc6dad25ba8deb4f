/* SPDX-License-Identifier: MIT
 *
 * volume_path.c: see volume_path.h.
 */
#include "core/base/volume_path.h"

#include <string.h>

static bool may_begin(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

bool volume_path_sound(const char *path)
{
    bool begins = true;
    for (size_t i = 0; path[i]; i++) {
        if (i == VOLUME_PATH_MAX - 1 ||
            (!may_begin(path[i]) && (begins || !strchr("-.@/", path[i]))))
            return false;
        begins = path[i] == '/';
    }
    return !begins;
}

const char *volume_path_below(const char *path, const char *outer)
{
    const size_t length = strlen(outer);
    return strncmp(path, outer, length) == 0 && path[length] == '/' ? path + length + 1 : NULL;
}
