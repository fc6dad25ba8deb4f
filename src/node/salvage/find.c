/* SPDX-License-Identifier: MIT
 *
 * find.c: see find.h. It descends only into names that PactFS gives: others may be dead mounts.
 */
#include "node/salvage/find.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/registry/records.h"
#include "io/json.h"
#include "node/home.h"
#include "node/saved_registry.h"

#define DEPTH_MAX  7u /* from a home through a data disk's quarantine to a store */
#define AROUND_MAX 4u /* from HOME/quarantine/ID/data/store to HOME */

static bool join(const char *dir, const char *name, char out[HOME_PATH_MAX])
{
    return (size_t)snprintf(out, HOME_PATH_MAX - 128, "%s/%s", dir, name) < HOME_PATH_MAX - 128;
}

static bool has(const char *dir, const char *name)
{
    char path[HOME_PATH_MAX];
    return join(dir, name, path) && access(path, F_OK) == 0;
}

static bool is_named(const char *path, const char *name)
{
    const char *slash = strrchr(path, '/');
    return slash && strcmp(slash + 1, name) == 0;
}

static bool go_up(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash)
        *slash = '\0';
    return slash && path[0];
}

static void add_path(struct paths *paths, const char *path)
{
    char *real = realpath(path, NULL);
    bool known = !real;
    for (uint32_t i = 0; i < paths->count && !known; i++)
        known = strcmp(paths->items[i], real) == 0;
    if (known) {
        free(real);
        return;
    }
    paths->items = grow(paths->items, paths->count, &paths->room, sizeof *paths->items);
    paths->items[paths->count++] = real;
}

struct visit {
    struct findings *found;
    bool takes_stores;
    uint32_t hits;
};

static void visit(struct visit *v, const char *dir, unsigned depth);

static void visit_all_in(struct visit *v, const char *dir, unsigned depth)
{
    char path[HOME_PATH_MAX];
    DIR *stream = opendir(dir);
    for (const struct dirent *entry; stream && (entry = readdir(stream));)
        if (entry->d_name[0] != '.' && join(dir, entry->d_name, path))
            visit(v, path, depth + 1);
    if (stream)
        closedir(stream);
}

static void visit_disks_of(struct visit *v, const char *home, unsigned depth)
{
    char path[HOME_PATH_MAX];
    json_t *disks = join(home, "disks", path) ? json_load_file(path, 0, NULL) : NULL;
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *disk = json_get_string(json_array_get(disks, i), "path");
        if (disk)
            visit(v, disk, depth + 1);
    }
    json_decref(disks);
}

static void note(struct visit *v, struct paths *paths, const char *dir)
{
    add_path(paths, dir);
    v->hits++;
}

static void visit(struct visit *v, const char *dir, unsigned depth)
{
    static const char *const inner[] = {"volume",  "store", "store.damaged", "data",
                                        "volumes", "taken", "quarantine"};
    char path[HOME_PATH_MAX];
    if (depth > DEPTH_MAX || !has(dir, "."))
        return;
    if (v->takes_stores && has(dir, "seg/."))
        note(v, &v->found->stores, dir);
    if (has(dir, "chunks/."))
        note(v, &v->found->disks, dir);
    if (has(dir, "cell.json") || has(dir, SAVED_REGISTRY)) {
        note(v, &v->found->homes, dir);
        visit_disks_of(v, dir, depth);
    }
    if (is_named(dir, "volumes") || is_named(dir, "taken") || is_named(dir, "quarantine"))
        visit_all_in(v, dir, depth);
    for (size_t i = 0; i < sizeof inner / sizeof *inner; i++)
        if (join(dir, inner[i], path))
            visit(v, path, depth + 1);
}

bool findings_add(struct findings *found, const char *dir)
{
    char above[HOME_PATH_MAX];
    struct visit inside = {.found = found, .takes_stores = true}, around = {.found = found};
    visit(&inside, dir, 0);
    snprintf(above, sizeof above, "%s", dir);
    if (is_named(dir, "chunks") && go_up(above))
        note(&inside, &found->disks, above);
    for (unsigned i = 0; i < AROUND_MAX && go_up(above); i++)
        if (has(above, "cell.json"))
            visit(&around, above, 0);
    return inside.hits > 0;
}

static void paths_free(struct paths *paths)
{
    for (uint32_t i = 0; i < paths->count; i++)
        free(paths->items[i]);
    free(paths->items);
}

void findings_free(struct findings *found)
{
    paths_free(&found->stores);
    paths_free(&found->disks);
    paths_free(&found->homes);
}

static bool take_s3_store(const struct saved_registry *saved, const char *name,
                          struct s3_store *out)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct s3_store store = {0};
    const struct registry_item *item =
        saved_registry_get(saved, record_key_text(key, "s3/store", name));
    bool taken = item && s3_store_decode(item->value, &store);
    if (taken) {
        s3_store_set_folder(&store, saved->cell, name);
        *out = store;
    }
    return taken;
}

enum err findings_s3_store(const struct findings *found, const char *name, struct s3_store *out)
{
    static const char *const files[] = {SAVED_REGISTRY, SAVED_REGISTRY_SUPERSEDED};
    struct saved_registry saved;
    struct store_error error;
    struct arena arena;
    enum err err = ERR_NOENT;
    uint64_t newest = 0;
    arena_init(&arena);
    for (size_t f = 0; f < sizeof files / sizeof *files && err != OK; f++) {
        for (uint32_t i = 0; i < found->homes.count; i++) {
            arena_reset(&arena);
            if (saved_registry_load(found->homes.items[i], files[f], &arena, &saved, &error) !=
                    OK ||
                saved.revision < newest || !take_s3_store(&saved, name, out))
                continue;
            newest = saved.revision;
            err = OK;
        }
    }
    arena_free(&arena);
    return err;
}

/* The lock is beside the store of a local volume or a hoard, and in the home of a node. A
 * quarantine entry is its own lock (node/quarantine.h, QU4). */
static bool find_lock(const char *store, char path[HOME_PATH_MAX])
{
    char dir[HOME_PATH_MAX];
    snprintf(dir, sizeof dir, "%s", store);
    if (!(is_named(dir, "volume") || is_named(dir, "store")) || !go_up(dir))
        return false;
    if (is_named(dir, "data") && has(dir, "../entry.json"))
        return join(dir, "..", path);
    return (has(dir, "lock") || (go_up(dir) && is_named(dir, "volumes") && go_up(dir))) &&
           join(dir, "lock", path);
}

bool store_lock_owner(const char *store, int *fd)
{
    char path[HOME_PATH_MAX];
    *fd = find_lock(store, path) ? open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK) : -1;
    if (*fd < 0 || flock(*fd, LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK)
        return true;
    close(*fd);
    *fd = -1;
    return false;
}
