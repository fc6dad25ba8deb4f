/* SPDX-License-Identifier: MIT
 *
 * mv_operands.c: see mv_operands.h.
 */
#include "cli/txn/mv_operands.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/admin.h"
#include "io/whole_file.h"

#define LINKS_MOST    40u /* in one path, as for Linux */
#define STARTED_FIELD 22u /* of /proc/PID/stat; the name is the second */

static const char *proc_path(uint64_t thread, const char *name, char out[48])
{
    (void)snprintf(out, 48, "/proc/%llu/%s", (unsigned long long)thread, name);
    return out;
}

bool mv_run_of(uint32_t thread, struct mv_run *out)
{
    char path[48];
    char *stat = whole_file_read(proc_path(thread, "stat", path), NULL);
    const char *field = stat ? strchr(stat, '(') : NULL;
    if (field && strncmp(field, "(mv) ", 5) != 0)
        field = NULL;
    for (uint32_t i = 2; field && i < STARTED_FIELD; i++)
        field = strchr(field + 1, ' ');
    const bool found = field != NULL;
    *out = (struct mv_run){thread, found ? strtoull(field, NULL, 10) : 0};
    free(stat);
    return found;
}

bool path_in_views(const struct text *views, const char *path)
{
    for (size_t at = 0; at < views->len; at += strlen(views->data + at) + 1)
        if (path_inside(path, views->data + at))
            return true;
    return false;
}

/* `path` has no slash at its end, so the root is "". False: it has become too long. */
static bool step(char path[PATH_MAX], const char *name, size_t len)
{
    char *last = strrchr(path, '/');
    const size_t used = strlen(path);
    if (len == 1 && name[0] == '.')
        return true;
    if (len == 2 && name[0] == '.' && name[1] == '.') {
        *(last ? last : path) = 0;
        return true;
    }
    return (size_t)snprintf(path + used, PATH_MAX - used, "/%.*s", (int)len, name) <
           PATH_MAX - used;
}

/* Moves `path` along `word`. */
static bool resolve(const struct text *views, const char *word, char path[PATH_MAX])
{
    struct text rest = {0};
    uint32_t links = 0;
    bool good = true;
    text_add(&rest, "%s", word);
    for (const char *name = text_string(&rest); good && *(name += strspn(name, "/"));) {
        char target[PATH_MAX] = "";
        const size_t len = strcspn(name, "/");
        good = step(path, name, len);
        name += len;
        if (!good || !name[strspn(name, "/")] || path_in_views(views, path) ||
            readlink(path, target, sizeof target - 1) <= 0)
            continue;
        struct text longer = {0};
        text_add(&longer, "%s%s", target, name);
        text_free(&rest);
        rest = longer;
        name = text_string(&rest);
        *(target[0] == '/' ? path : strrchr(path, '/')) = 0;
        good = ++links <= LINKS_MOST;
    }
    text_free(&rest);
    return good;
}

/* Options are tried too. They name no file, or one that mv does not delete. */
bool mv_each_operand(const struct mv_run *run, const struct text *views,
                     bool (*each)(void *ctx, char path[PATH_MAX]), void *ctx)
{
    char name[48], cwd[PATH_MAX] = "", path[PATH_MAX], *word = NULL;
    size_t room = 0;
    FILE *words = fopen(proc_path(run->thread, "cmdline", name), "re");
    if (!words)
        return false;
    bool good = getdelim(&word, &room, 0, words) > 0 && /* the program's name */
                readlink(proc_path(run->thread, "cwd", name), cwd, sizeof cwd - 1) > 0;
    while (good && getdelim(&word, &room, 0, words) > 0) {
        (void)snprintf(path, sizeof path, "%s", word[0] == '/' || !cwd[1] ? "" : cwd);
        if (word[0] && resolve(views, word, path) && path[0] && !path_in_views(views, path))
            good = each(ctx, path);
    }
    free(word);
    (void)fclose(words);
    return good;
}
