/* SPDX-License-Identifier: MIT
 *
 * take_paths.c: see take_paths.h.
 */
#include "cli/take_paths.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "admin/hint.h"
#include "io/json.h"
#include "io/os/volume_inode.h"

#define NAMED  3u /* so many are named, the others counted */
#define ASK_MS 60000

/* The word is a path of this machine if it says so, and what it leads to is in the mount. */
static bool is_here(const char *dir, const char *word, char out[HOME_PATH_MAX])
{
    struct store_error error;
    bool local = word[0] == '/' || strcmp(word, ".") == 0 || strcmp(word, "..") == 0 ||
                 strncmp(word, "./", 2) == 0 || strncmp(word, "../", 3) == 0;
    return local && resolve_path(word, out, &error) == OK && path_inside(out, dir);
}

/* The inode of the directory that has the name; 0: it cannot be seen. */
static uint64_t dir_of(const char *path)
{
    char dir[HOME_PATH_MAX];
    struct stat state;
    const char *slash = strrchr(path, '/');
    snprintf(dir, sizeof dir, "%.*s", slash ? (int)(slash - path) : 0, path);
    return volume_stat(dir, &state) == 0 ? state.st_ino : 0;
}

static json_t *find(const struct mount_entry *mount, const char *word)
{
    char path[HOME_PATH_MAX], below[HOME_PATH_MAX];
    struct stat top, state;
    struct store_error error;
    bool fits = is_here(mount->dir, word, path);
    if (!fits)
        fits = snprintf(below, sizeof below, "%s/%s", mount->dir, word) < (int)sizeof below &&
               resolve_path(below, path, &error) == OK;
    if (!fits || volume_stat(path, &state) != 0) {
        complain("there is no %s in '%s'", shell_word(word), mount->volume);
        return NULL;
    }
    const char *from = path + strlen(mount->dir);
    if (!path_inside(path, mount->dir) || stat(mount->dir, &top) != 0 ||
        state.st_dev != top.st_dev) {
        complain("%s is in another volume than '%s', or in none", shell_word(word), mount->volume);
        return NULL;
    }
    from += *from == '/';
    if (strcmp(from, ".snapshots") == 0 || strncmp(from, ".snapshots/", 11) == 0) {
        complain("%s is in a snapshot, and snapshots cannot be hoarded", shell_word(word));
        return NULL;
    }
    if (!S_ISDIR(state.st_mode) && !S_ISREG(state.st_mode)) {
        complain("%s has no contents: it is neither a file nor a directory", shell_word(word));
        return NULL;
    }
    /* from the volume's root, also if only a subdirectory is mounted */
    snprintf(below, sizeof below, "%s%s%s", mount->subdirectory,
             mount->subdirectory[0] && from[0] ? "/" : "", from);
    json_t *text = json_string(below); /* none for bytes that are not UTF-8 */
    if (!text) {
        complain("the name of %s is not valid UTF-8, so it cannot be hoarded by itself; hoard the "
                 "directory that it is in",
                 shell_word(word));
        return NULL;
    }
    return json_pack("{s:o, s:o, s:o}", "ino", json_number(state.st_ino), "path", text, "dir",
                     json_number(from[0] ? dir_of(path) : 0));
}

json_t *take_paths_find(const struct mount_entry *mount, const char *const *words)
{
    json_t *paths = json_array();
    for (; *words; words++) {
        json_t *one = find(mount, *words);
        if (!one) {
            json_decref(paths);
            return NULL;
        }
        json_array_append_new(paths, one);
    }
    return paths;
}

/* As `pactfs hoard list` names it, but for slashes at the end; NULL: none is called so. */
static json_t *find_named(const json_t *taken, const char *word)
{
    size_t i, len = strlen(word);
    json_t *one;
    while (len > 1 && word[len - 1] == '/')
        len--;
    json_array_foreach(taken, i, one)
    {
        const char *path = json_get_string(one, "path");
        if (path && strlen(path) == len && memcmp(path, word, len) == 0)
            return json_incref(one);
    }
    return NULL;
}

json_t *take_paths_find_taken(const struct mount_entry *mount, const char *const *words,
                              const json_t *taken)
{
    json_t *paths = json_array();
    for (; *words; words++) {
        json_t *one = find_named(taken, *words);
        if (!one)
            one = find(mount, *words);
        if (!one) {
            json_decref(paths);
            return NULL;
        }
        json_array_append_new(paths, one);
    }
    return paths;
}

json_t *take_paths_ask(const char *home, const struct mount_entry *mount, const char *request,
                       json_t *paths)
{
    struct client client;
    json_t *answer = NULL;
    if (!mounts_open(home, mount, &client)) {
        json_decref(paths);
        return NULL;
    }
    if (client_send(&client, json_pack("{s:s, s:o}", "request", request, "paths", paths)))
        answer = client_read(&client, ASK_MS);
    client_close(&client);
    return answer;
}

const char *take_paths_print(const json_t *paths, char *buf, size_t size)
{
    size_t count = json_array_size(paths), at = 0;
    buf[0] = 0;
    for (size_t i = 0; i < count && i < NAMED && at < size; i++) {
        const json_t *one = json_array_get(paths, i), *now = json_object_get(one, "now");
        const char *path = json_get_string(one, "path"), *other = json_string_value(now);
        at += (size_t)snprintf(buf + at, size - at, "%s%s",
                               i == 0                             ? ""
                               : i + 1 == count && i + 1 <= NAMED ? " and "
                                                                  : ", ",
                               path && path[0] ? shell_word(path) : "all files");
        if (at < size && json_is_null(now))
            at += (size_t)snprintf(buf + at, size - at, " (now gone)");
        else if (at < size && other && strcmp(other, path) != 0)
            at += (size_t)snprintf(buf + at, size - at, " (now %s)", shell_word(other));
    }
    if (count > NAMED && at < size)
        snprintf(buf + at, size - at, " and %zu more", count - NAMED);
    return buf;
}
