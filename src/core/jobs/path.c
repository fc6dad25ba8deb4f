/* SPDX-License-Identifier: MIT
 *
 * path.c: see path.h.
 */
#include "core/jobs/path.h"

#include <stdio.h>
#include <string.h>

#define LINKS_MAX 40u

static void drop_last(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash)
        *slash = 0;
}

static bool fits(int len)
{
    return len >= 0 && (unsigned)len < JOB_PATH_MAX;
}

bool job_path_follow(const char *from, const char *path, const struct link_reader *reader,
                     char out[JOB_PATH_MAX])
{
    char rest[JOB_PATH_MAX], target[JOB_PATH_MAX];
    unsigned links = 0;
    if (!fits(snprintf(out, JOB_PATH_MAX, "%s", path[0] == '/' ? "" : from)) ||
        !fits(snprintf(rest, sizeof rest, "%s", path)))
        return false;
    for (const char *at = rest; *(at += strspn(at, "/"));) {
        const char *name = at;
        size_t len = strcspn(name, "/"), end = strlen(out);
        at += len;
        if (len <= 2 && strspn(name, ".") >= len) {
            if (len == 2)
                drop_last(out);
            continue;
        }
        if (!fits(snprintf(out + end, JOB_PATH_MAX - end, "/%.*s", (int)len, name) + (int)end))
            return false;
        if (!reader->read(reader->ctx, out, target))
            continue;
        size_t target_len = strlen(target), left = strlen(at) + 1;
        if (++links > LINKS_MAX || target_len + left > sizeof rest)
            return false;
        memcpy(target + target_len, at, left);
        memcpy(rest, target, target_len + left);
        at = rest;
        out[target[0] == '/' ? 0 : end] = 0;
    }
    return true;
}
