/* SPDX-License-Identifier: MIT
 *
 * paths_now.c: see paths_now.h. Programs save a file by putting another one in its place: so a file
 * that has the name is the one. What was renamed is looked for by its inode: first in the directory
 * in which it was, then in all of them, the upper ones before those below.
 *
 * A mount whose volume is out of reach keeps whoever looks waiting. So a process of its own looks,
 * for which nobody waits longer than WAIT_NS.
 */
#include "cli/paths_now.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "io/json.h"
#include "io/os/volume_inode.h"
#include "node/home.h"
#include "node/mount/time_text.h"

#define NAMES_MOST 500000u
#define LOOK_NS    UINT64_C(2000000000)
#define WAIT_NS    UINT64_C(3000000000)
#define READ_BYTES 4096u

struct search {
    const char *dir;
    json_t *paths;
    size_t left; /* paths that are not found yet */
    char **dirs; /* to be looked at; malloc'ed */
    uint32_t count, room, names;
    uint64_t until;
    bool incomplete; /* a directory could not be read */
};

static bool has_its_name(const struct search *s, const json_t *one)
{
    char full[HOME_PATH_MAX];
    struct stat state;
    const char *path = json_get_string(one, "path");
    return path && snprintf(full, sizeof full, "%s/%s", s->dir, path) < (int)sizeof full &&
           volume_lstat(full, &state) == 0 &&
           (S_ISREG(state.st_mode) || state.st_ino == (uint64_t)json_get_integer(one, "ino"));
}

static void look_later(struct search *s, char *path)
{
    s->dirs = grow(s->dirs, s->count, &s->room, sizeof *s->dirs);
    s->dirs[s->count++] = path;
}

static void compare(struct search *s, uint64_t ino, const char *path)
{
    size_t i;
    json_t *one;
    json_array_foreach(s->paths, i, one)
    {
        if (json_object_get(one, "now") || (uint64_t)json_get_integer(one, "ino") != ino)
            continue;
        json_object_set_new(one, "now", json_string(path));
        s->left--;
    }
}

/* NULL at the end, and after an error. */
static const struct dirent *next_name(struct search *s, DIR *names)
{
    errno = 0;
    const struct dirent *one = readdir(names);
    s->incomplete |= !one && errno;
    return one;
}

static void look_in(struct search *s, const char *above)
{
    char full[HOME_PATH_MAX];
    snprintf(full, sizeof full, "%s/%s", s->dir, above);
    DIR *names = opendir(full);
    s->incomplete |= !names;
    for (const struct dirent *one; names && s->left && (one = next_name(s, names));) {
        char *path;
        if (strcmp(one->d_name, ".") == 0 || strcmp(one->d_name, "..") == 0)
            continue;
        INVARIANT(asprintf(&path, "%s%s%s", above, above[0] ? "/" : "", one->d_name) >= 0);
        s->names++;
        compare(s, volume_inode(dirfd(names), one->d_name, AT_SYMLINK_NOFOLLOW, one->d_ino), path);
        if (one->d_type == DT_DIR)
            look_later(s, path);
        else
            free(path);
    }
    if (names)
        closedir(names);
}

static void look_where_they_were(struct search *s)
{
    char above[HOME_PATH_MAX];
    size_t i;
    json_t *one;
    json_array_foreach(s->paths, i, one)
    {
        const char *path = json_get_string(one, "path"), *slash = path ? strrchr(path, '/') : NULL;
        if (!path || json_object_get(one, "now"))
            continue;
        snprintf(above, sizeof above, "%.*s", slash ? (int)(slash - path) : 0, path);
        look_in(s, above);
    }
}

/* True: there is nothing else to look at. */
static bool look_everywhere(struct search *s)
{
    uint32_t next = 0;
    for (uint32_t i = 0; i < s->count; i++)
        free(s->dirs[i]);
    s->count = 0;
    s->incomplete = false;
    look_later(s, allocated(strdup("")));
    while (next < s->count && s->left && s->names < NAMES_MOST && (uint64_t)time_now() < s->until)
        look_in(s, s->dirs[next++]);
    return next == s->count && !s->incomplete;
}

static void find(const char *dir, json_t *paths)
{
    struct search s = {.dir = dir, .paths = paths, .until = (uint64_t)time_now() + LOOK_NS};
    size_t i;
    json_t *one;
    json_array_foreach(paths, i, one)
    {
        if (has_its_name(&s, one))
            json_object_set(one, "now", json_object_get(one, "path"));
        else
            s.left++;
    }
    if (s.left)
        look_where_they_were(&s);
    if (s.left && look_everywhere(&s))
        json_array_foreach(paths, i, one)
        {
            if (!json_object_get(one, "now"))
                json_object_set_new(one, "now", json_null());
        }
    for (uint32_t j = 0; j < s.count; j++)
        free(s.dirs[j]);
    free(s.dirs);
}

/* --- the process that looks --- */

/* Whoever reads what the command prints does not wait for this one. */
static void look_for_parent(const char *dir, json_t *paths, int answer)
{
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = 0; fd <= 2 && nothing >= 0; fd++)
        (void)dup2(nothing, fd);
    find(dir, paths);
    _exit(json_dumpfd(paths, answer, 0) == 0 ? 0 : 1);
}

/* All that it says; NULL: it has not said all in time. */
static json_t *hear(int from)
{
    uint64_t until = (uint64_t)time_now() + WAIT_NS, now;
    char *text = NULL;
    size_t len = 0;
    ssize_t got = -1;
    while ((now = (uint64_t)time_now()) < until) {
        struct pollfd answer = {.fd = from, .events = POLLIN};
        if (poll(&answer, 1, (int)((until - now) / 1000000) + 1) <= 0)
            continue;
        text = allocated(realloc(text, len + READ_BYTES));
        got = read(from, text + len, READ_BYTES);
        if (got <= 0)
            break;
        len += (size_t)got;
    }
    json_t *said = got == 0 ? json_loadb(text, len, 0, NULL) : NULL;
    free(text);
    return said;
}

void paths_now_find(const char *dir, json_t *paths)
{
    int ends[2];
    if (json_array_size(paths) == 0 || pipe2(ends, O_CLOEXEC) != 0)
        return;
    pid_t child = fork();
    if (child == 0)
        look_for_parent(dir, paths, ends[1]);
    close(ends[1]);
    json_t *found = child > 0 ? hear(ends[0]) : NULL;
    close(ends[0]);
    if (child > 0) {
        kill(child, SIGKILL);
        waitpid(child, NULL, found ? 0 : WNOHANG);
    }
    for (size_t i = 0; i < json_array_size(found); i++) {
        json_t *now = json_object_get(json_array_get(found, i), "now");
        if (now)
            json_object_set(json_array_get(paths, i), "now", now);
    }
    json_decref(found);
}
