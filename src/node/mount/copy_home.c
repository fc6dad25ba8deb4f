/* SPDX-License-Identifier: MIT
 *
 * copy_home.c: see copy_home.h for the layout and the law.
 */
#include "node/mount/copy_home.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/hex.h"
#include "core/base/text.h"
#include "core/replica/offline/follower.h"
#include "core/store/elsewhere.h"
#include "core/store/start.h"
#include "io/json.h"
#include "io/whole_file.h"

#define PLACE_MAX   (HOME_PATH_MAX + 64u)
#define UUID_DIGITS 32u

static enum err refuse(struct store_error *error, const char *what, const char *path)
{
    int number = errno;
    return err_say(error, err_from_errno(number), "cannot %s %.300s: %s.%s", what, path,
                   strerror(number), number == ENOSPC ? " Free some space on that disk." : "");
}

static const char *place(const struct copy_home *copy, const char *name, char out[PLACE_MAX])
{
    snprintf(out, PLACE_MAX, "%s/%s", copy->path, name);
    return out;
}

static enum err sync_folder(const char *path, struct store_error *error)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum err err = fd < 0 || fsync(fd) != 0 ? refuse(error, "sync", path) : OK;
    if (fd >= 0)
        close(fd);
    return err;
}

/* --- finding --- */

static bool load(const char *path, struct copy_home *out)
{
    char name[PLACE_MAX];
    *out = (struct copy_home){.lock = -1};
    snprintf(out->path, sizeof out->path, "%s", path);
    char *text = whole_file_read(place(out, "known", name), NULL);
    out->known = text ? json_loads(text, 0, NULL) : NULL;
    out->left = (uint64_t)json_get_integer(out->known, "left");
    free(text);
    if (json_get_string(out->known, "uuid"))
        return true;
    copy_home_free(out);
    return false;
}

void copy_home_each(const char *home, bool (*each)(void *ctx, struct copy_home *copy), void *ctx)
{
    char folder[PLACE_MAX], path[HOME_PATH_MAX];
    struct copy_home copy;
    bool more = true;
    snprintf(folder, sizeof folder, "%s/taken", home);
    DIR *dir = opendir(folder);
    for (struct dirent *one; dir && more && (one = readdir(dir));) {
        if (strlen(one->d_name) != UUID_DIGITS || /* not being made, nor going */
            snprintf(path, sizeof path, "%s/%s", folder, one->d_name) >= (int)sizeof path ||
            !load(path, &copy))
            continue;
        more = each(ctx, &copy);
        copy_home_free(&copy);
    }
    if (dir)
        closedir(dir);
}

struct search {
    const char *volume;
    struct copy_home *out;
};

static bool is_other(void *ctx, struct copy_home *copy)
{
    const struct search *search = ctx;
    const char *name = json_get_string(copy->known, "name");
    if (strcmp(json_get_string(copy->known, "uuid"), search->volume) != 0 &&
        (!name || strcmp(name, search->volume) != 0))
        return true;
    *search->out = *copy;
    *copy = (struct copy_home){.lock = -1};
    return false;
}

bool copy_home_find(const char *home, const char *volume, struct copy_home *out)
{
    struct search search = {volume, out};
    *out = (struct copy_home){.lock = -1};
    copy_home_each(home, is_other, &search);
    return out->known != NULL;
}

/* --- the lock --- */

enum err copy_home_lock(struct copy_home *copy, const char *mount, struct store_error *error)
{
    char path[PLACE_MAX], holder[HOME_PATH_MAX] = "";
    int fd = open(place(copy, "lock", path), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return refuse(error, "open", path);
    if (flock(fd, LOCK_EX | LOCK_NB) == 0) {
        size_t len = strlen(mount);
        if (ftruncate(fd, 0) != 0 || write(fd, mount, len) != (ssize_t)len) {
            /* nobody is told where it is; on a full disk the copy is needed all the same */
        }
        copy->lock = fd;
        return OK;
    }
    int number = errno;
    if (number == EWOULDBLOCK && read(fd, holder, sizeof holder - 1) < 0)
        holder[0] = '\0';
    close(fd);
    if (number != EWOULDBLOCK) {
        errno = number;
        return refuse(error, "lock", path);
    }
    return err_say(error, ERR_LOCKED,
                   "this machine hoards the volume '%.64s', and the mount at %.300s uses the "
                   "hoard; only one mount can. To see the volume elsewhere too: mount --bind",
                   json_get_string(copy->known, "name"), holder[0] ? holder : "another place");
}

/* --- making --- */

/* What others change comes at their pace: it need not wait in memory for long. */
static struct store_limits copy_limits(void)
{
    struct store_limits limits = store_limits_default();
    limits.overlay_bytes = 2u << 20;
    return limits;
}

static enum err write_known(const struct copy_home *copy, struct store_error *error)
{
    char path[PLACE_MAX];
    char *text = json_dumps(copy->known, JSON_INDENT(1));
    enum err err = text
                       ? whole_file_write(place(copy, "known", path), bytes_from(text), 0600, error)
                       : ERR_NOMEM;
    free(text);
    return err;
}

static enum err fill(struct copy_home *copy, const struct copy_home_new *options,
                     struct store_error *error)
{
    char path[PLACE_MAX];
    if (mkdir(copy->path, 0700) != 0)
        return refuse(error, "make", copy->path);
    if (mkdir(place(copy, "store", path), 0700) != 0)
        return refuse(error, "make", path);
    struct store_options store = {.path = path,
                                  .node = FOLLOWER_NODE,
                                  .limits = copy_limits(),
                                  .partial = json_object_get(copy->known, "paths") != NULL,
                                  .identity = options->identity};
    enum err err = store_format(options->env, &store, error);
    if (err == OK)
        err = write_known(copy, error);
    return err == OK ? copy_home_lock(copy, options->mount, error) : err;
}

enum err copy_home_make(const struct copy_home_new *options, struct copy_home *out,
                        struct store_error *error)
{
    char folder[PLACE_MAX], last[HOME_PATH_MAX];
    const char *uuid = json_get_string(options->known, "uuid");
    *out = (struct copy_home){.lock = -1};
    snprintf(folder, sizeof folder, "%s/taken", options->home);
    if (mkdir(folder, 0700) != 0 && errno != EEXIST)
        return refuse(error, "make", folder);
    if (snprintf(last, sizeof last, "%s/%.32s", folder, uuid) >= (int)sizeof last ||
        snprintf(out->path, sizeof out->path, "%s.new", last) >= (int)sizeof out->path)
        return err_say(error, ERR_NAMETOOLONG, "the path of %.200s is too long.", options->home);
    if (access(last, F_OK) == 0)
        return err_say(
            error, ERR_EXIST,
            "a failed hoard is still in %.300s. Remove it first: pactfs hoard delete %.64s", last,
            json_get_string(options->known, "name"));
    home_remove_tree(out->path); /* of one that was cut off */
    out->known = json_deep_copy(options->known);
    enum err err = fill(out, options, error);
    if (err == OK && rename(out->path, last) != 0)
        err = refuse(error, "rename", out->path);
    if (err == OK) {
        memcpy(out->path, last, sizeof last);
        return sync_folder(folder, error);
    }
    home_remove_tree(out->path);
    copy_home_free(out);
    return err;
}

enum err copy_home_open(const struct copy_home *copy, struct env *env, struct store **out,
                        struct store_error *error)
{
    char path[PLACE_MAX];
    struct store_options options = {.path = place(copy, "store", path),
                                    .node = FOLLOWER_NODE,
                                    .limits = copy_limits(),
                                    .partial = true};
    const enum err err = store_load(env, &options, out, error);
    if (err == OK) /* if this fails, contents keep coming within the records */
        (void)store_make_hoard(*out);
    return err;
}

/* Takes over `value`. */
static enum err remember(struct copy_home *copy, const char *name, json_t *value,
                         struct store_error *error)
{
    const bool same = json_equal(value, json_object_get(copy->known, name));
    json_object_set_new(copy->known, name, value);
    return same ? OK : write_known(copy, error);
}

enum err copy_home_learn(struct copy_home *copy, const json_t *known, struct store_error *error)
{
    static const char *const names[] = {"name",  "contract", "exact_contract", "replicas",
                                        "apart", "machine",  "paths",          "looked"};
    bool news = false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        json_t *value = json_object_get(known, names[i]);
        if (!value || json_equal(value, json_object_get(copy->known, names[i])))
            continue;
        json_object_set(copy->known, names[i], value);
        news = true;
    }
    return news ? write_known(copy, error) : OK;
}

enum err copy_home_save(struct copy_home *copy, struct store_error *error)
{
    return write_known(copy, error);
}

/* --- has the cell all of it? --- */

bool copy_home_settled(const struct copy_home *copy)
{
    char path[PLACE_MAX];
    return access(place(copy, "settled", path), F_OK) == 0;
}

/* CH2 */
enum err copy_home_use(struct copy_home *copy, struct store_error *error)
{
    char path[PLACE_MAX];
    if (unlink(place(copy, "settled", path)) == 0)
        return sync_folder(copy->path, error);
    if (errno != ENOENT)
        return refuse(error, "remove", path);
    if (!copy->left)
        return OK;
    copy->left = 0;
    json_object_del(copy->known, "left");
    return write_known(copy, error);
}

enum err copy_home_leave(struct copy_home *copy, bool settled, struct store_error *error)
{
    char path[PLACE_MAX];
    if (settled)
        return whole_file_write(place(copy, "settled", path), (struct bytes){NULL, 0}, 0600, error);
    json_object_set_new(copy->known, "left", json_number(copy->left));
    return write_known(copy, error);
}

/* --- is it of the volume's history? --- */

enum err copy_home_set_position(struct copy_home *copy, struct timeline_position position,
                                struct store_error *error)
{
    uint8_t encoded[ANCESTRY_BYTES];
    char hex[2 * ANCESTRY_BYTES + 1];
    const struct bytes ancestry = ancestry_encode(position.ancestry, encoded);
    return remember(copy, "position",
                    json_pack("{s:I, s:s}", "offset", (json_int_t)position.offset, "ancestry",
                              hex_print(ancestry.data, ancestry.len, hex)),
                    error);
}

struct timeline_position copy_home_position(const struct copy_home *copy, struct ancestry *ancestry)
{
    const json_t *position = json_object_get(copy->known, "position");
    const char *hex = json_get_string(position, "ancestry");
    const size_t len = hex ? strlen(hex) / 2 : 0;
    uint8_t encoded[ANCESTRY_BYTES];
    *ancestry = (struct ancestry){0};
    if (len && len <= sizeof encoded && hex_read(hex, encoded, len))
        (void)ancestry_decode((struct bytes){encoded, len}, ancestry);
    return (struct timeline_position){ancestry, (uint64_t)json_get_integer(position, "offset")};
}

enum err copy_home_set_forked(struct copy_home *copy, bool forked, struct store_error *error)
{
    return forked == copy_home_forked(copy) ? OK
                                            : remember(copy, "forked", json_boolean(forked), error);
}

bool copy_home_forked(const struct copy_home *copy)
{
    return json_get_true(copy->known, "forked");
}

const char *copy_home_say_forked(const struct copy_home *copy, bool answers,
                                 char out[COPY_FORKED_TEXT])
{
    const char *name = json_get_string(copy->known, "name");
    char way[360] = "Copy them out of the mount";
    struct text path = {0};
    text_add_shell(&path, copy->path);
    if (!answers)
        snprintf(way, sizeof way, "To read them: pactfs salvage %.300s DIR", path.data);
    text_free(&path);
    snprintf(out, COPY_FORKED_TEXT,
             "the volume has lost changes that this hoard has, so the two are never merged. The "
             "hoard may have the last copy of some files, and PactFS cannot list them. %s. To "
             "discard them: pactfs hoard delete --force %.64s",
             way, name ? name : "VOLUME");
    return out;
}

/* --- the end --- */

enum err copy_home_remove(struct copy_home *copy, struct store_error *error)
{
    char gone[PLACE_MAX];
    snprintf(gone, sizeof gone, "%s.gone", copy->path);
    home_remove_tree(gone);
    if (rename(copy->path, gone) != 0)
        return refuse(error, "remove", copy->path);
    home_remove_tree(gone);
    copy_home_free(copy);
    return OK;
}

void copy_home_free(struct copy_home *copy)
{
    json_decref(copy->known);
    if (copy->lock >= 0)
        close(copy->lock);
    *copy = (struct copy_home){.lock = -1};
}
