/* SPDX-License-Identifier: MIT
 *
 * resolve.c: chooses among the meanings of a word; see resolve.h.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "admin/hint.h"
#include "admin/next_command.h"
#include "admin/resolve_private.h"
#include "core/base/assert.h"

/* What the word is as a path. */
struct as_path {
    char path[HOME_PATH_MAX];
    enum path_place place;
    struct path_mount mount;
    bool exists, is_point;
    enum home_kind home;
    enum err home_err; /* it could not be inspected, or is something else */
    struct store_error home_why;
};

/* A mount point is not looked at: its cell may be unreachable. Below one, a home counts only for a
 * command that takes such a home. */
static enum err look_at_path(const struct resolving *r, const char *word, struct as_path *out)
{
    struct stat st;
    enum err err = r->flags & RESOLVE_FILE ? named_path_find(word, out->path, r->why)
                                           : resolve_home(word, out->path, r->why);
    if (err != OK)
        return err;
    out->place = path_mount_find(out->path, &out->mount);
    out->is_point = out->place == PATH_IN_VOLUME && strcmp(out->mount.point, out->path) == 0;
    out->exists = out->is_point || (r->flags & RESOLVE_FILE) || lstat(out->path, &st) == 0 ||
                  (errno != ENOENT && errno != ENOTDIR);
    const bool in_volume = r->word && out->place == PATH_IN_VOLUME;
    if (out->exists && !out->is_point && !(r->flags & RESOLVE_FILE) &&
        (!in_volume || (r->flags & RESOLVE_LOCAL)))
        out->home_err = home_inspect(out->path, &out->home, &out->home_why);
    if (out->home_err != OK ||
        (in_volume && out->home == HOME_CELL && !(r->flags & RESOLVE_CELL_HOME)))
        out->home = HOME_MISSING;
    return OK;
}

static bool leads_into_volume(const struct as_path *path)
{
    return path->exists && path->place == PATH_IN_VOLUME;
}

/* --- the word as a path --- */

static enum err take_local(const struct resolving *r)
{
    r->ref->kind = REF_LOCAL_VOLUME;
    if (r->flags & RESOLVE_LOCAL)
        return OK;
    return err_say(r->why, ERR_NOTSUP,
                   "%.200s is a local volume, and '%s' is for the volumes of a cell. See: pactfs "
                   "status %.200s",
                   r->word ? r->word : r->ref->home, r->arguments->command,
                   shell_word(r->ref->home));
}

static enum err take_cell_home(const struct resolving *r)
{
    struct volume_ref *ref = r->ref;
    ref->kind = REF_CELL_HOME;
    enum err err = cell_home_load(ref->home, &ref->cell, r->why);
    if (err != OK || (r->flags & RESOLVE_CELL_HOME))
        return err;
    if (!r->word)
        return err_say(r->why, ERR_USAGE, "name a volume: %.300s. See: pactfs volume list",
                       NEXT_COMMAND(r->arguments, .words = {"NAME"}));
    return err_say(
        r->why, ERR_USAGE,
        "%.200s is the home of a machine in a cell, not a volume. Name a volume: %.400s", ref->home,
        NEXT_COMMAND(r->arguments, .words = {"VOLUME"}, .options = {{"--home", ref->home}}));
}

/* The mount is another user's or container's, but one of this user's cells may have the volume. */
static enum err take_foreign(const struct resolving *r)
{
    struct volume_ref *ref = r->ref;
    struct volume_place place = {.by_uuid = true};
    memcpy(place.volume, ref->id.uuid, sizeof ref->id.uuid);
    if (place.volume[0] && resolve_place(r, &place) == OK)
        return OK;
    volume_ref_free(ref);
    ref->home[0] = '\0';
    memcpy(ref->id.uuid, place.volume, sizeof ref->id.uuid);
    if (resolve_relayed(r))
        return OK;
    return err_say(r->why, ERR_ACCES,
                   "no process of this user serves the volume at %.300s: another user has mounted "
                   "it, or its process has ended. Run the command as that user, or see: pactfs "
                   "doctor",
                   ref->through.point);
}

static enum err take_mounted(const struct resolving *r, const struct as_path *path)
{
    struct volume_ref *ref = r->ref;
    ref->through = path->mount;
    enum err err = resolve_mounted(r, path->path);
    if (err != OK)
        return err;
    if (!ref->home[0])
        return take_foreign(r);
    if (ref->kind == REF_LOCAL_VOLUME)
        return take_local(r);
    resolve_hints(r);
    return resolve_in_cell(r);
}

static enum err refuse_path(const struct resolving *r, const struct as_path *path)
{
    if (!r->word && path->home_err == OK && !option_given(r->arguments, "--home"))
        return err_say(r->why, ERR_NOENT,
                       "there is no PactFS home at %.200s. Create a local volume with: pactfs up "
                       "%.200s",
                       path->path, shell_word(path->path));
    if (path->home_err != OK && (!r->word || path->home_err != ERR_NOT_A_STORE))
        return err_say(r->why, path->home_err, "%s", path->home_why.text);
    if (!path->exists)
        return err_say(r->why, ERR_NOENT,
                       "there is no PactFS home or mount at %.300s: no such file or directory. To "
                       "list the mounts: pactfs status",
                       path->path);
    if (path->place == PATH_COVERED)
        return err_say(r->why, ERR_XDEV,
                       "%.200s lies in another file system, which is mounted below %.200s; unmount "
                       "that first",
                       path->path, path->mount.point);
    return err_say(r->why, path->home_err == OK ? ERR_NOENT : path->home_err,
                   "%.300s is in no mounted volume of PactFS%s. To list the mounts: pactfs status",
                   path->path, r->flags & RESOLVE_FILE ? "" : ", and is not a PactFS home");
}

static enum err take_path(const struct resolving *r, const struct as_path *path)
{
    if (path->home == HOME_VOLUME || path->home == HOME_CELL) {
        memcpy(r->ref->home, path->path, sizeof r->ref->home);
        return path->home == HOME_VOLUME ? take_local(r) : take_cell_home(r);
    }
    return r->word && leads_into_volume(path) ? take_mounted(r, path) : refuse_path(r, path);
}

/* --- the word as a name --- */

/* False: it is not of the form [CELL/]VOLUME, nor with RESOLVE_WITH_DIR [CELL/]VOLUME/DIR. */
static bool read_name(const struct resolving *r, struct volume_place *place, const char **dir)
{
    char head[HOME_PATH_MAX];
    struct store_error error;
    size_t length = strcspn(r->word, "/");
    if ((r->flags & RESOLVE_FILE) || strchr("/.~", r->word[0]))
        return false;
    snprintf(head, sizeof head, "%.*s", (int)length, r->word);
    if (r->word[length] && (!(r->flags & RESOLVE_WITH_DIR) || resolve_is_cell(r, head)))
        length += 1 + strcspn(r->word + length + 1, "/");
    snprintf(head, sizeof head, "%.*s", (int)length, r->word);
    *dir = r->word + length;
    return (!**dir || (r->flags & RESOLVE_WITH_DIR)) &&
           volume_place_read(head, place, &error) == OK;
}

static enum err take_dir(const struct resolving *r, const char *dir)
{
    char *inside = r->ref->inside;
    size_t used = 0;
    for (size_t length; *(dir += strspn(dir, "/")); dir += length) {
        length = strcspn(dir, "/");
        if ((length == 2 && strncmp(dir, "..", 2) == 0) || used + length + 2 > HOME_PATH_MAX)
            return err_say(r->why, ERR_USAGE,
                           "'%.200s' is too long or contains '..'; write the path from the "
                           "volume's root",
                           r->word);
        if (length != 1 || dir[0] != '.')
            used +=
                (size_t)snprintf(inside + used, HOME_PATH_MAX - used, "/%.*s", (int)length, dir);
    }
    return OK;
}

static bool path_comes_first(const struct resolving *r, const struct as_path *path,
                             const struct volume_place *place)
{
    const bool is_home = path->home == HOME_VOLUME || path->home == HOME_CELL;
    const bool home_given = option_given(r->arguments, "--home");
    if (place->cell[0] && (r->flags & RESOLVE_NAME_ONLY) && resolve_is_cell(r, place->cell))
        return false;
    if (strchr(r->word, '/'))
        return is_home || leads_into_volume(path) ||
               (path->exists && place->cell[0] && !resolve_is_cell(r, place->cell));
    if (r->flags & RESOLVE_PATH_FIRST)
        return is_home || leads_into_volume(path);
    if (r->flags & RESOLVE_NAME_ONLY)
        return false;
    return !home_given && ((path->home == HOME_VOLUME && (r->flags & RESOLVE_LOCAL)) ||
                           (path->is_point && (r->flags & RESOLVE_POINT_FIRST)));
}

/* --- RS3 --- */

static void note_other_path(const struct resolving *r, const struct as_path *path)
{
    struct store_error why;
    struct volume_ref *other = zalloc(sizeof *other);
    const struct resolving look = {r->arguments, r->word, RESOLVE_OFFLINE, other, &why};
    other->through = path->mount;
    if (resolve_mounted(&look, path->path) == OK && other->id.uuid[0] && r->ref->id.uuid[0] &&
        strcmp(other->id.uuid, r->ref->id.uuid) != 0)
        fprintf(stderr,
                "pactfs: '%s' means the volume of that name in the cell '%s'. For the volume that "
                "is mounted there, write ./%s\n",
                r->word, r->ref->cell->file.name, r->word);
    volume_ref_free(other);
    free(other);
}

static bool is_in_cell(const struct volume_ref *ref, const struct cell_home *home)
{
    return ref->cell && memcmp(ref->cell->file.uuid, home->file.uuid, sizeof home->file.uuid) == 0;
}

static enum err note_other_name(const struct resolving *r, const struct volume_place *place)
{
    char path[HOME_PATH_MAX];
    struct store_error why;
    struct volume_id other = {.by_name = true};
    struct cell_home *home = NULL;
    if (!place->cell[0])
        home = resolve_given_home(r);
    else if (homes_find(place->cell, r->ref->home, path, &why) == OK)
        home = cell_home_at(path);
    if (home)
        volume_identify(home->path, place->volume, &other);
    const bool differs = home && other.uuid[0] && strcmp(other.uuid, r->ref->id.uuid) != 0;
    enum err err = OK;
    if (differs && option_given(r->arguments, "--home") && !is_in_cell(r->ref, home))
        err = err_say(
            r->why, ERR_USAGE,
            "'%.64s' is a volume of the cell that --home names, and also a directory in another "
            "cell's volume. Write %s for the first, or ./%.64s for the second",
            r->word, other.uuid, r->word);
    else if (differs)
        fprintf(stderr,
                "pactfs: '%s' means the directory of that name. For the volume '%s' of the cell "
                "'%s', write %s\n",
                r->word, other.name, home->file.name, other.uuid);
    free(home);
    return err;
}

/* --- choosing --- */

bool volume_is_absent(enum err err)
{
    return err == ERR_NOENT || err == ERR_NO_VOLUME;
}

static enum err take_name(const struct resolving *r, const struct as_path *path,
                          const struct volume_place *place)
{
    const bool may_be_path =
        !(r->flags & RESOLVE_NAME_ONLY) &&
        (leads_into_volume(path) || path->home == HOME_VOLUME || path->home == HOME_CELL);
    struct resolving asking = *r;
    if (may_be_path) /* the cell has to say whether the name exists */
        asking.flags &= ~(unsigned)RESOLVE_ANY_STATE;
    enum err err = resolve_place(&asking, place);
    if (err == OK && may_be_path && leads_into_volume(path))
        note_other_path(r, path);
    if (!may_be_path || (!volume_is_absent(err) && asking.flags == r->flags))
        return err;
    volume_ref_free(r->ref);
    memset(r->ref, 0, sizeof *r->ref);
    return volume_is_absent(err) ? take_path(r, path) : resolve_place(r, place);
}

/* A user without a home knows volumes only by root's mounts. `err` is the name's refusal. */
static enum err try_relayed_name(const struct resolving *r, struct as_path *path, enum err err)
{
    struct cell_home *home = r->flags & RESOLVE_RELAYED ? resolve_given_home(r) : NULL;
    const bool homeless =
        (r->flags & RESOLVE_RELAYED) && !home && !option_given(r->arguments, "--home");
    free(home);
    if (!homeless || leads_into_volume(path) || !resolve_relaying_mount(r->word, &path->mount))
        return err;
    volume_ref_free(r->ref);
    memset(r->ref, 0, sizeof *r->ref);
    memcpy(path->path, path->mount.point, sizeof path->path);
    return take_mounted(r, path);
}

static enum err choose(const struct resolving *r, struct as_path *path)
{
    struct volume_place place;
    const char *dir = "";
    enum err err = look_at_path(r, r->word ? r->word : option_value(r->arguments, "--home"), path);
    if (err != OK)
        return err;
    if (!r->word || !read_name(r, &place, &dir))
        return take_path(r, path);
    if (!path_comes_first(r, path, &place)) {
        err = take_name(r, path, &place);
        return err == OK ? take_dir(r, dir) : try_relayed_name(r, path, err);
    }
    err = take_path(r, path);
    return err == OK && r->ref->id.uuid[0] ? note_other_name(r, &place) : err;
}

enum err volume_find(const struct arguments *arguments, const char *word, unsigned flags,
                     struct volume_ref *out, struct store_error *why)
{
    const struct resolving r = {arguments, word, flags, out, why};
    struct as_path *path = zalloc(sizeof *path);
    INVARIANT(word || !(flags & RESOLVE_FILE));
    memset(out, 0, sizeof *out);
    why->text[0] = '\0';
    enum err err = choose(&r, path);
    free(path);
    if (err != OK)
        volume_ref_free(out);
    else if (out->cell)
        resolve_hints(&r);
    INVARIANT(err != OK ||
              !out->cell == (out->kind == REF_LOCAL_VOLUME || out->kind == REF_RELAYED_VOLUME));
    return err;
}

int volume_resolve(const struct arguments *arguments, const char *word, unsigned flags,
                   struct volume_ref *out)
{
    struct store_error why;
    enum err err = volume_find(arguments, word, flags, out, &why);
    return err == OK ? EXIT_DONE : complain_error(&why, err);
}

void volume_ref_free(struct volume_ref *ref)
{
    free(ref->cell);
    ref->cell = NULL;
}
