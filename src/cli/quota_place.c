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
#include "core/registry/records.h"

/* --- which --- */

/* Where it is mounted, or a way to it without a mount. */
static int find_volume(const struct arguments *arguments, const char *word,
                       struct quota_place *place)
{
    struct cell_home *home = cell_home_look(arguments);
    struct store_error error = {""};
    if (home)
        mounts_dir_of(home->path, word, place->path);
    if (home && !place->path[0] && record_name_sound(word))
        place->errand = errand_open(home->path, word, &error);
    free(home);
    if (place->errand)
        snprintf(place->path, sizeof place->path, "%s", word);
    if (place->path[0])
        return EXIT_DONE;
    return error.text[0] ? complain("'%s' is no directory here; and as a volume: %s", word,
                                    hint_sentence(error.text))
                         : complain("'%s' is neither a directory nor a volume that this machine "
                                    "knows",
                                    word);
}

int quota_place_find(const struct arguments *arguments, const char *word, struct quota_place *place)
{
    struct stat st;
    struct store_error error = {""};
    *place = (struct quota_place){.arguments = arguments};
    if (mounts_volume_of(word, place->path)) {
        if (!place->path[0])
            return complain("the volume in %s is not mounted. Mount it with: pactfs up %s", word,
                            shell_word(word));
    } else if (!strchr(word, '/') && stat(word, &st) != 0) {
        int code = find_volume(arguments, word, place);
        place->whole = place->errand != NULL;
        if (code != EXIT_DONE || place->errand)
            return code;
    } else if (resolve_path(word, place->path, &error) != OK) {
        return complain("%s", error.text);
    }
    if (stat(place->path, &st) != 0)
        return complain("%s cannot be looked at: %s", word, strerror(errno));
    place->whole = st.st_ino == FS_ROOT_INO;
    return EXIT_DONE;
}

int quota_place_close(struct quota_place *place, int code)
{
    enum err err = errand_close(place->errand);
    place->errand = NULL;
    return code == EXIT_DONE && err != OK
               ? complain("it is not known whether that is on the disks: %s", err_text(err))
               : code;
}

enum err quota_place_offers(const struct quota_place *place, struct store_error *why)
{
    char dir[HOME_PATH_MAX], home[HOME_PATH_MAX];
    struct mount_entry entry;
    if (place->errand)
        return errand_offers(place->errand, FEATURE_QUOTAS, why);
    snprintf(dir, sizeof dir, "%s", place->path);
    struct errand *errand = mounts_above(place->arguments, dir, home, &entry)
                                ? errand_open_within(home, entry.volume, 0, why)
                                : NULL;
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
