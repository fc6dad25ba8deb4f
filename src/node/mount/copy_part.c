/* SPDX-License-Identifier: MIT
 *
 * copy_part.c: see copy_part.h.
 */
#include "node/mount/copy_part.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/snapshots.h"
#include "io/json.h"
#include "node/mount/mounting_private.h"

#define PATHS_MOST 1000u

static uint64_t ino_of(const json_t *one)
{
    json_int_t ino = json_get_integer(one, "ino");
    return ino > 0 && (uint64_t)ino < FS_VERSIONS_INO ? (uint64_t)ino : 0;
}

/* Where it has its name, and that name; dir 0: nothing says so. */
static struct follower_name name_of(const json_t *one)
{
    const char *path = json_get_string(one, "path"), *slash = path ? strrchr(path, '/') : NULL;
    json_int_t dir = json_get_integer(one, "dir");
    if (!path || !path[0] || dir <= 0 || (uint64_t)dir >= FS_VERSIONS_INO)
        return (struct follower_name){0};
    return (struct follower_name){(uint64_t)dir, bytes_from(slash ? slash + 1 : path)};
}

bool copy_part_sound(const json_t *paths)
{
    size_t i;
    json_t *one;
    json_array_foreach(paths, i, one)
    {
        if (!ino_of(one) || !json_get_string(one, "path"))
            return false;
    }
    return json_array_size(paths) > 0 && json_array_size(paths) <= PATHS_MOST;
}

struct follower_part copy_part_of(const json_t *known)
{
    const json_t *paths = json_object_get(known, "paths");
    struct follower_part part = {0};
    size_t i;
    json_t *one;
    if (!json_is_array(paths))
        return part;
    uint64_t *roots = zarray(json_array_size(paths) + 1, sizeof *roots);
    struct follower_name *names = zarray(json_array_size(paths) + 1, sizeof *names);
    json_array_foreach(paths, i, one)
    {
        if (ino_of(one))
            roots[part.count++] = ino_of(one);
        names[part.name_count] = name_of(one);
        part.name_count += names[part.name_count].dir != 0;
    }
    part.roots = roots;
    part.names = names;
    return part;
}

void copy_part_free(struct follower_part *part)
{
    free((void *)(uintptr_t)part->roots);
    free((void *)(uintptr_t)part->names);
}

/* Another file may have taken its place since. */
static bool is_same(const json_t *a, const json_t *b)
{
    struct follower_name x = name_of(a), y = name_of(b);
    return ino_of(a) == ino_of(b) || (x.dir && x.dir == y.dir && x.name.len == y.name.len &&
                                      memcmp(x.name.data, y.name.data, x.name.len) == 0);
}

/* SIZE_MAX: it is not there. */
static size_t place_of(const json_t *paths, const json_t *wanted)
{
    size_t i;
    json_t *one;
    json_array_foreach(paths, i, one)
    {
        if (is_same(one, wanted))
            return i;
    }
    return SIZE_MAX;
}

/* Consumes `paths`. */
static void choose(struct mounting *mounting, struct control_peer *peer, json_t *paths)
{
    struct copy_host *host = &mounting->copy;
    struct store_error error = {""};
    json_t *news = json_pack("{s:o}", "paths", paths);
    enum err err = copy_home_learn(&host->home, news, &error);
    json_decref(news);
    if (err != OK) {
        control_finish_json(peer, json_refusal(err, error.text[0] ? error.text : err_text(err)));
        return;
    }
    struct follower_part part = copy_part_of(host->home.known);
    follower_choose(host->follower, &part);
    copy_part_free(&part);
    control_finish_json(peer, json_pack("{s:b, s:s}", "ok", 1, "home", host->home.path));
}

void copy_part_add(struct mounting *mounting, struct control_peer *peer, const json_t *paths)
{
    const struct copy_host *host = &mounting->copy;
    json_t *all = json_deep_copy(json_object_get(host->home.known, "paths")), *one;
    size_t i;
    if (!follower_has_part(host->follower)) {
        json_decref(all);
        control_finish_json(
            peer, json_pack("{s:b, s:b, s:s}", "ok", 1, "already", 1, "home", host->home.path));
        return;
    }
    if (!paths) {
        json_array_clear(all);
        json_array_append_new(all, json_pack("{s:i, s:s}", "ino", FS_ROOT_INO, "path", ""));
    }
    json_array_foreach(paths, i, one)
    {
        size_t place = place_of(all, one);
        if (place != SIZE_MAX) /* it may have another name by now */
            json_array_set(all, place, one);
        else
            json_array_append(all, one);
    }
    if (json_array_size(all) > PATHS_MOST) {
        json_decref(all);
        control_finish_json(
            peer, json_refusal(ERR_LIMIT,
                               "a machine can hoard 1,000 paths; hoard a directory above them."));
        return;
    }
    choose(mounting, peer, all);
}

void copy_part_drop(struct mounting *mounting, struct control_peer *peer, const json_t *paths)
{
    const struct copy_host *host = &mounting->copy;
    json_t *all = json_deep_copy(json_object_get(host->home.known, "paths")), *one;
    char text[600];
    size_t i;
    json_array_foreach(paths, i, one)
    {
        const char *path = json_get_string(one, "path");
        size_t place = place_of(all, one);
        if (place == SIZE_MAX) {
            snprintf(text, sizeof text,
                     "'%.300s' is not a hoarded path. To list them: pactfs hoard list", path);
            json_decref(all);
            control_finish_json(peer, json_refusal(ERR_NOENT, text));
            return;
        }
        json_array_remove(all, place);
    }
    copy_looked_tick(&mounting->copy, true); /* what was chosen is not kept as used lately */
    choose(mounting, peer, all);
}

bool copy_part_tells(const struct copy_host *host, struct request *request)
{
    static const char name[] = "user.pactfs.contents";
    const struct fs_op *op = &request->op;
    if (op->code != FS_GETXATTR || op->txn || op->name.len != sizeof name - 1 ||
        memcmp(op->name.data, name, sizeof name - 1) != 0)
        return false;
    request->result = (struct fs_result){
        .value = bytes_from(follower_lacks(host->follower, op->ino) ? "elsewhere" : "here")};
    request->err = OK;
    return true;
}
