/* SPDX-License-Identifier: MIT
 *
 * homes.c: see homes.h for the law.
 */
#include "node/discovery/homes.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define MACHINE_CELLS "/var/lib/pactfs/cells"
#define PLACES        2u
#define LINK_MAX_PATH (HOME_PATH_MAX + 256u)

/* --- where the links are: one's own first --- */

static uint32_t directories(char out[PLACES][HOME_PATH_MAX])
{
    const char *named = getenv("PACTFS_CELLS"), *state = getenv("XDG_STATE_HOME");
    const char *user = getenv("HOME");
    uint32_t count = 0;
    if (named && named[0] == '/') {
        snprintf(out[0], HOME_PATH_MAX, "%s", named);
        return 1;
    }
    if (geteuid() != 0 && state && state[0] == '/')
        snprintf(out[count++], HOME_PATH_MAX, "%s/pactfs/cells", state);
    else if (geteuid() != 0 && user && user[0] == '/')
        snprintf(out[count++], HOME_PATH_MAX, "%s/.local/state/pactfs/cells", user);
    snprintf(out[count++], HOME_PATH_MAX, "%s", MACHINE_CELLS);
    return count;
}

static const char *link_path(const char *folder, const char *name, char out[LINK_MAX_PATH])
{
    snprintf(out, LINK_MAX_PATH, "%.*s/%.255s", (int)HOME_PATH_MAX - 1, folder, name);
    return out;
}

/* A home that only others may read is one. */
static bool leads_nowhere(const char *path)
{
    char file[LINK_MAX_PATH + sizeof CELL_FILE_NAME + 1];
    snprintf(file, sizeof file, "%s/" CELL_FILE_NAME, path);
    return access(file, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR || errno == ELOOP);
}

/* --- looking --- */

bool homes_is_cell(const struct cell_file *file, const char *plain)
{
    uint8_t uuid[16];
    char name[RECORD_NAME_MAX];
    return (record_uuid(plain, uuid) && memcmp(uuid, file->uuid, sizeof uuid) == 0) ||
           (cell_name_plain(file->name, name) && strcmp(name, plain) == 0);
}

static bool whole_path(const char *path, char home[HOME_PATH_MAX])
{
    char *real = realpath(path, NULL);
    bool good = real && strlen(real) < HOME_PATH_MAX;
    if (good)
        memcpy(home, real, strlen(real) + 1);
    free(real);
    return good;
}

/* The home at `path` when it is this cell's; `plain` NULL: any cell's. */
static bool look(const char *path, const char *plain, struct cell_file *file,
                 char home[HOME_PATH_MAX])
{
    struct store_error error;
    return cell_file_load(path, file, &error) == OK && (!plain || homes_is_cell(file, plain)) &&
           whole_path(path, home);
}

/* By its UUID a cell may be noted under its name. */
static bool look_at_all(const char *folder, const char *plain, struct cell_file *file,
                        char home[HOME_PATH_MAX])
{
    char path[LINK_MAX_PATH];
    struct dirent *entry;
    bool found = false;
    DIR *all = opendir(folder);
    while (all && !found && (entry = readdir(all)))
        found = entry->d_name[0] != '.' &&
                look(link_path(folder, entry->d_name, path), plain, file, home);
    if (all)
        closedir(all);
    return found;
}

enum err homes_find(const char *cell, const char *usual, char home[HOME_PATH_MAX],
                    struct store_error *error)
{
    char plain[RECORD_NAME_MAX], path[LINK_MAX_PATH], folders[PLACES][HOME_PATH_MAX];
    uint8_t uuid[16];
    if (!cell_name_plain(cell, plain))
        return err_say(error, ERR_USAGE, "'%.100s' is not a valid cell name.", cell);
    struct cell_file *file = allocated(malloc(sizeof *file));
    uint32_t count = directories(folders);
    bool found = false;
    for (uint32_t i = 0; i < count && !found; i++)
        found = look(link_path(folders[i], plain, path), plain, file, home) ||
                (record_uuid(plain, uuid) && look_at_all(folders[i], plain, file, home));
    found = found || (usual && look(usual, plain, file, home));
    free(file);
    if (found)
        return OK;
    return err_say(error, ERR_NOENT,
                   "this machine has not joined a cell '%s'; join it with: pactfs join CODE",
                   plain);
}

/* --- all of them --- */

struct list {
    struct joined_cell *cells;
    uint32_t count, room;
};

static void add(struct list *list, const char *path, const char *name)
{
    struct joined_cell cell = {.role = 0};
    struct cell_file *file = allocated(malloc(sizeof *file));
    bool good = look(path, NULL, file, cell.home) && cell_name_plain(file->name, cell.name);
    if (good && name)
        snprintf(cell.name, sizeof cell.name, "%s", name);
    memcpy(cell.uuid, file->uuid, sizeof cell.uuid);
    cell.role = file->role;
    free(file);
    for (uint32_t i = 0; i < list->count && good; i++) {
        good = memcmp(list->cells[i].uuid, cell.uuid, sizeof cell.uuid) != 0;
        if (good && strcmp(list->cells[i].name, cell.name) == 0) /* H1 */
            record_uuid_print(cell.uuid, cell.name);
    }
    if (!good)
        return;
    list->cells = grow(list->cells, list->count, &list->room, sizeof *list->cells);
    list->cells[list->count++] = cell;
}

static int by_name(const void *a, const void *b)
{
    const struct joined_cell *one = a, *other = b;
    return strcmp(one->name, other->name);
}

uint32_t homes_list(const char *usual, struct joined_cell **out)
{
    char folders[PLACES][HOME_PATH_MAX], path[LINK_MAX_PATH], plain[RECORD_NAME_MAX];
    struct list list = {0};
    uint32_t count = directories(folders);
    for (uint32_t i = 0; i < count; i++) {
        struct dirent *entry;
        DIR *all = opendir(folders[i]);
        while (all && (entry = readdir(all)))
            if (entry->d_name[0] != '.' && cell_name_plain(entry->d_name, plain))
                add(&list, link_path(folders[i], entry->d_name, path), plain);
        if (all)
            closedir(all);
    }
    if (usual)
        add(&list, usual, NULL);
    if (list.count)
        qsort(list.cells, list.count, sizeof *list.cells, by_name);
    *out = list.cells;
    return list.count;
}

/* --- noting --- */

struct noting {
    const char *home;
    const struct cell_file *file;
    bool joined; /* just now: so an older home of the cell may be of no use any more */
};

static void make_folder(const char *folder)
{
    char path[HOME_PATH_MAX];
    snprintf(path, sizeof path, "%s", folder);
    for (char *slash = path + 1; (slash = strchr(slash, '/')); slash++) {
        *slash = 0;
        mkdir(path, 0755);
        *slash = '/';
    }
    mkdir(path, 0755);
}

static void forget_what_is_gone(const char *folder)
{
    char path[LINK_MAX_PATH];
    struct dirent *entry;
    DIR *all = opendir(folder);
    while (all && (entry = readdir(all)))
        if (entry->d_name[0] != '.' && leads_nowhere(link_path(folder, entry->d_name, path)))
            unlink(path);
    if (all)
        closedir(all);
}

/* A link over one that may be there: whoever looks meanwhile finds the one or the other. */
static bool replace_link(const char *folder, const char *home, const char *path)
{
    char fresh[LINK_MAX_PATH], name[32];
    snprintf(name, sizeof name, ".%ld", (long)getpid()); /* not a cell's, and so never looked at */
    link_path(folder, name, fresh);
    unlink(fresh);
    if (symlink(home, fresh) == 0 && rename(fresh, path) == 0)
        return true;
    unlink(fresh);
    return false;
}

/* True: the name leads to a home of this cell by now; to this one, when it is `joined` anew. */
static bool take_name(const char *folder, const char *name, const struct noting *noting)
{
    char path[LINK_MAX_PATH], there[HOME_PATH_MAX];
    struct cell_file *other = allocated(malloc(sizeof *other));
    link_path(folder, name, path);
    bool fresh = symlink(noting->home, path) == 0;
    bool ours = fresh || (look(path, NULL, other, there) &&
                          memcmp(other->uuid, noting->file->uuid, sizeof other->uuid) == 0);
    free(other);
    if (ours && !fresh && noting->joined)
        replace_link(folder, noting->home, path);
    return ours;
}

/* The cell has its name. Where it was noted by its UUID before, an older home would be found. */
static void forget_uuid(const char *folder, const char *name, const struct noting *noting)
{
    char path[LINK_MAX_PATH], uuid[33];
    record_uuid_print(noting->file->uuid, uuid);
    if (noting->joined && strcmp(name, uuid) != 0)
        unlink(link_path(folder, uuid, path));
}

static bool note(const struct noting *noting)
{
    char folders[PLACES][HOME_PATH_MAX], name[RECORD_NAME_MAX], uuid[33];
    const char *folder = folders[0];
    directories(folders);
    if (!cell_name_plain(noting->file->name, name))
        return true;
    bool named = take_name(folder, name, noting);
    if (!named) {
        make_folder(folder);
        forget_what_is_gone(folder);
        named = take_name(folder, name, noting);
    }
    if (named)
        forget_uuid(folder, name, noting);
    if (named || access(folder, W_OK) != 0)
        return true;
    record_uuid_print(noting->file->uuid, uuid);
    take_name(folder, uuid, noting);
    return false;
}

bool homes_note(const char *home, const struct cell_file *file)
{
    return note(&(struct noting){home, file, false});
}

bool homes_joined(const char *home, const struct cell_file *file)
{
    return note(&(struct noting){home, file, true});
}

void homes_removed(void)
{
    char folders[PLACES][HOME_PATH_MAX];
    directories(folders);
    forget_what_is_gone(folders[0]);
}
