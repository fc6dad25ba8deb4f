/* SPDX-License-Identifier: MIT
 *
 * quota_place.c: see quota_place.h.
 */
#include "cli/quota_place.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/snapshot.h"
#include "core/registry/records.h"

/* --- which --- */

/* Where it is mounted, or else a session with it. */
static int reach(const struct volume_ref *volume, const char *word, struct quota_place *place)
{
    if (volume->by_path)
        memcpy(place->path, volume->path, sizeof place->path);
    if (volume->by_path || volume_ref_dir(volume, place->path))
        return EXIT_DONE;
    if (!volume->cell)
        return complain("the volume in %s is not mounted. Mount it with: %s", word,
                        home_start_command(volume->home));
    snprintf(place->path, sizeof place->path, "%s", volume->id.name);
    place->whole = true;
    place->errand = volume_errand(volume);
    return place->errand ? EXIT_DONE : EXIT_FAILED;
}

/* A path in a mount is asked through that mount, so it may be another user's. */
static int find(const struct arguments *arguments, const char *word, struct quota_place *place)
{
    const unsigned flags = RESOLVE_PATH_FIRST | RESOLVE_LOCAL | RESOLVE_OFFLINE;
    struct store_error why;
    enum err err = volume_find(arguments, word, flags, &place->volume, &why);
    if (err == OK)
        return reach(&place->volume, word, place);
    return err == ERR_ACCES && place->volume.by_path && place->volume.path[0]
               ? reach(&place->volume, word, place)
               : complain_error(&why, err);
}

int quota_place_find(const struct arguments *arguments, const char *word, struct quota_place *place)
{
    struct stat st;
    *place = (struct quota_place){.errand = NULL};
    int code = find(arguments, word, place);
    if (code != EXIT_DONE || place->errand)
        return code;
    if (stat(place->path, &st) != 0)
        return complain("cannot access %s: %s", word, strerror(errno));
    place->whole = st.st_ino == FS_ROOT_INO;
    return EXIT_DONE;
}

int quota_place_close(struct quota_place *place, int code)
{
    enum err err = errand_close(place->errand);
    place->errand = NULL;
    volume_ref_free(&place->volume);
    return code == EXIT_DONE && err != OK
               ? complain("the change may not be durable: %s. Check with: pactfs status",
                          err_text(err))
               : code;
}

enum err quota_place_offers(const struct quota_place *place, struct store_error *why)
{
    const struct volume_ref *volume = &place->volume;
    if (place->errand)
        return errand_offers(place->errand, FEATURE_QUOTAS, why);
    struct errand *errand =
        volume->cell ? errand_reach(volume->cell->path, &volume->id, 0, why) : NULL;
    enum err err = errand ? errand_offers(errand, FEATURE_QUOTAS, why) : OK;
    errand_close(errand);
    return err;
}

/* --- asking --- */

/* OK is 0; else -1 and errno. */
static int ask(const struct quota_place *place, enum fs_code code, const char *name,
               const char *value)
{
    struct fs_op *op = &errand_request(place->errand)->op;
    op->code = code;
    op->ino = FS_ROOT_INO;
    op->name = bytes_from(name);
    if (value)
        op->value = bytes_from(value);
    enum err err = errand_do(place->errand);
    errno = err_errno(err);
    return err == OK ? 0 : -1;
}

ssize_t quota_place_get(const struct quota_place *place, const char *name, char *value, size_t size)
{
    if (!place->errand)
        return getxattr(place->path, name, value, size);
    if (ask(place, FS_GETXATTR, name, NULL) != 0)
        return -1;
    struct bytes found = errand_result(place->errand)->value;
    errno = ERANGE;
    if (found.len > size)
        return -1;
    memcpy(value, found.data, found.len);
    return (ssize_t)found.len;
}

int quota_place_set(const struct quota_place *place, const char *name, const char *value)
{
    return place->errand ? ask(place, FS_SETXATTR, name, value)
                         : setxattr(place->path, name, value, strlen(value), 0);
}

int quota_place_remove(const struct quota_place *place, const char *name)
{
    return place->errand ? ask(place, FS_REMOVEXATTR, name, NULL) : removexattr(place->path, name);
}
