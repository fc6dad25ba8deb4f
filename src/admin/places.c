/* SPDX-License-Identifier: MIT
 *
 * places.c: paths as people type them, made absolute.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/admin.h"
#include "admin/own_cells.h"
#include "core/base/assert.h"
#include "io/fuse/mount.h"
#include "io/nofollow.h"
#include "node/discovery/homes.h"

static enum err too_long(struct store_error *error)
{
    return err_say(error, ERR_NAMETOOLONG, "the path is longer than %u bytes.", HOME_PATH_MAX - 64);
}

static enum err join(const char *directory, const char *name, char out[HOME_PATH_MAX],
                     struct store_error *error)
{
    const char *between = strcmp(directory, "/") == 0 ? "" : "/";
    int n = snprintf(out, HOME_PATH_MAX, "%s%s%s", directory, between, name);
    return n > 0 && (size_t)n < HOME_PATH_MAX - 64 ? OK : too_long(error);
}

/* Where nothing is yet, and where a dead mount answers no question: the directory above is
 * resolved. */
static enum err resolve_above(const char *path, char out[HOME_PATH_MAX], struct store_error *error)
{
    char above[HOME_PATH_MAX], real[HOME_PATH_MAX];
    if (strlen(path) >= sizeof above)
        return too_long(error);
    snprintf(above, sizeof above, "%s", path);
    size_t len = strlen(above);
    while (len > 1 && above[len - 1] == '/')
        above[--len] = 0;
    char *slash = strrchr(above, '/');
    char name[HOME_PATH_MAX];
    snprintf(name, sizeof name, "%s", slash ? slash + 1 : above);
    if (slash == above)
        above[1] = 0;
    else if (slash)
        *slash = 0;
    else
        memcpy(above, ".", 2);
    if (realpath(above, real))
        return join(real, name, out, error);
    if (path[0] == '/')
        return join("/", path + 1, out, error);
    if (!getcwd(real, sizeof real))
        return err_say(error, err_from_errno(errno),
                       "the current directory cannot be determined: %s.", strerror(errno));
    return join(real, path, out, error);
}

enum err resolve_path(const char *path, char out[HOME_PATH_MAX], struct store_error *error)
{
    char *real = realpath(path, NULL);
    if (!real)
        return resolve_above(path, out, error);
    size_t len = strlen(real);
    if (len < HOME_PATH_MAX - 64)
        memcpy(out, real, len + 1);
    free(real);
    return len < HOME_PATH_MAX - 64 ? OK : too_long(error);
}

enum err named_path_find(const char *word, char path[HOME_PATH_MAX], struct store_error *error)
{
    char above[HOME_PATH_MAX], resolved[HOME_PATH_MAX];
    size_t len = strlen(word);
    while (len > 1 && word[len - 1] == '/')
        len--;
    if (len >= sizeof above)
        return too_long(error);
    snprintf(above, sizeof above, "%.*s", (int)len, word);
    char *slash = strrchr(above, '/'), *name = slash ? slash + 1 : above;
    bool whole = !*name || strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
    char last[HOME_PATH_MAX];
    snprintf(last, sizeof last, "%s", whole ? "" : name);
    if (!whole)
        *name = 0;
    enum err err = resolve_path(above[0] ? above : ".", resolved, error);
    if (err != OK)
        return err;
    for (len = strlen(resolved); len > 1 && resolved[len - 1] == '/';) /* of what is not there */
        resolved[--len] = 0;
    int used = snprintf(path, HOME_PATH_MAX, "%s%s%s", resolved,
                        whole || strcmp(resolved, "/") == 0 ? "" : "/", last);
    return used < (int)HOME_PATH_MAX ? OK : too_long(error);
}

int named_path(const char *word, char path[HOME_PATH_MAX])
{
    struct store_error error = {""};
    return named_path_find(word, path, &error) == OK ? EXIT_DONE : complain("%s", error.text);
}

static enum err default_home(char out[HOME_PATH_MAX], struct store_error *error)
{
    char path[HOME_PATH_MAX];
    const char *data = getenv("XDG_DATA_HOME"), *home = getenv("HOME");
    if (data && data[0] == '/')
        snprintf(path, sizeof path, "%s/pactfs", data);
    else if (home && home[0] == '/')
        snprintf(path, sizeof path, "%s/.local/share/pactfs", home);
    else
        return err_say(error, ERR_USAGE,
                       "there is no default directory, because HOME is not set; name a directory.");
    return resolve_path(path, out, error);
}

/* H1 gives a shared name to the first cell. A pasted command must not act on the wrong one. */
static enum err home_of_cell(const char *name, char out[HOME_PATH_MAX], struct store_error *error)
{
    char plain[RECORD_NAME_MAX], usual[HOME_PATH_MAX];
    struct joined_cell *cells;
    struct cell_file *file = zalloc(sizeof *file);
    const char *also = default_home(usual, error) == OK ? usual : NULL;
    const uint32_t count = homes_list(also, &cells);
    enum err err = homes_find(name, also, out, error);
    for (uint32_t i = 0; err == OK && cell_name_plain(name, plain) && i < count; i++) {
        if (strcmp(cells[i].home, out) == 0 || cell_file_load(cells[i].home, file, error) != OK ||
            !homes_is_cell(file, plain))
            continue;
        err = err_say(error, ERR_USAGE,
                      "this machine has joined several cells called '%s'; name one of the homes "
                      "%.150s and %.150s.",
                      plain, out, cells[i].home);
    }
    free(file);
    free(cells);
    return err;
}

enum err resolve_new_home(const char *word, char out[HOME_PATH_MAX], struct store_error *error)
{
    const size_t prefix = strlen(HOME_OF_CELL);
    if (!word)
        word = getenv("PACTFS_HOME");
    if (!word || !*word)
        return default_home(out, error);
    return strncmp(word, HOME_OF_CELL, prefix) == 0 && access(word, F_OK) != 0
               ? home_of_cell(word + prefix, out, error)
               : resolve_path(word, out, error);
}

enum err resolve_home(const char *word, char out[HOME_PATH_MAX], struct store_error *error)
{
    struct joined_cell *cells;
    struct stat st;
    const char *named = word ? word : getenv("PACTFS_HOME");
    enum err err = resolve_new_home(word, out, error);
    if (err != OK || (named && *named) || lstat(out, &st) == 0 || errno != ENOENT)
        return err;
    if (own_cells_list(&cells) == 1)
        memcpy(out, cells[0].home, HOME_PATH_MAX);
    free(cells);
    return OK;
}

enum err check_home_links(const char *word, struct store_error *error)
{
    const char *named = word ? word : getenv("PACTFS_HOME");
    const int fd = named && geteuid() == 0 ? open_named(named, O_PATH | O_DIRECTORY, 0) : -1;
    if (fd >= 0)
        close(fd);
    else if (named && geteuid() == 0 && errno == ELOOP)
        return err_say(error, ERR_PERM, "%.300s: %s", named, open_error(ELOOP));
    return OK;
}

int make_default_parents(const char *home)
{
    char path[HOME_PATH_MAX];
    struct store_error error;
    if (access(home, F_OK) != 0 && home_secure(home, HOME_TRUSTS_CALLER, &error) != OK)
        return complain("%s", error.text);
    snprintf(path, sizeof path, "%s", home);
    for (char *slash = path + 1; (slash = strchr(slash, '/')); slash++) {
        *slash = 0;
        mkdir(path, 0700); /* what fails here fails again, with a sentence, when the home is made */
        *slash = '/';
    }
    return EXIT_DONE;
}

bool path_inside(const char *inner, const char *outer)
{
    size_t len = strlen(outer);
    if (strcmp(outer, "/") == 0)
        return true;
    return strncmp(inner, outer, len) == 0 && (inner[len] == 0 || inner[len] == '/');
}

int make_mount_point(const char *dir, bool *made)
{
    struct stat st;
    mount_clear_stale(dir);
    *made = mkdir(dir, 0755) == 0;
    if (*made)
        return EXIT_DONE;
    if (errno == EEXIST && stat(dir, &st) == 0 && !S_ISDIR(st.st_mode))
        return complain("the mount point %s is not a directory; name a directory", dir);
    if (errno == EEXIST)
        return EXIT_DONE;
    if (errno == ENOENT)
        return complain("the mount point %s cannot be created, because its parent does not exist; "
                        "create that first, or name another",
                        dir);
    return complain("the mount point %s cannot be created: %s; name another", dir, strerror(errno));
}
