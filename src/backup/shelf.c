/* SPDX-License-Identifier: MIT
 *
 * shelf.c: which backups there are; see shelf.h.
 */
#include "backup/shelf.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define ENDING ".pactfs"

void shelf_free(struct shelf *shelf)
{
    free(shelf->list);
    *shelf = (struct shelf){0};
}

/* --- reading --- */

static bool is_zero(const uint8_t id[BACKUP_ID])
{
    static const uint8_t zero[BACKUP_ID];
    return memcmp(id, zero, BACKUP_ID) == 0;
}

static void add(struct shelf *shelf, const char *path, const struct archive *archive, uint64_t size)
{
    const struct backup_begin *begin = archive_begin(archive);
    const uint8_t *head = archive_head(archive);
    shelf->list = grow(shelf->list, shelf->count, &shelf->room, sizeof *shelf->list);
    struct shelved *one = &shelf->list[shelf->count++];
    *one = (struct shelved){
        .begin = *begin, .size = size, .sealed = head != NULL, .whole = is_zero(begin->after)};
    snprintf(one->path, sizeof one->path, "%s", path);
    snprintf(one->name, sizeof one->name, "%.*s", (int)begin->name.len, begin->name.data);
    one->begin.name = (struct bytes){NULL, 0};
    if (head)
        memcpy(one->head, head, SEAL_HEAD);
}

static enum err complain_of(const char *path, enum err err, bool secret, struct store_error *error)
{
    if (err == ERR_ACCES && errno == EACCES)
        return err_say(error, err, "%.300s cannot be read: %s.", path, err_text(err));
    if (err == ERR_ACCES && !secret)
        return err_say(error, err,
                       "%.300s is sealed. Name the key file with --key, or give --seal to be "
                       "asked for the passphrase.",
                       path);
    if (err == ERR_ACCES)
        return err_say(error, err, "%.300s is sealed with another key or passphrase.", path);
    if (err == ERR_PERM)
        return err_say(error, err,
                       "%.300s is not sealed, so anybody may have written it. To use it all the "
                       "same, leave out --key and --seal.",
                       path);
    if (err == ERR_NEWER_FORMAT)
        return err_say(error, err, "%.300s was written by a newer version of PactFS; use that.",
                       path);
    return err_say(error, err, "%.300s is no backup that can be read: %s.", path,
                   err == ERR_NOT_A_STORE ? "it holds something else" : err_text(err));
}

static enum err read_one(struct shelf *shelf, const char *path, struct seal_secret *secret,
                         struct store_error *error)
{
    struct stat st;
    struct archive *archive;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        enum err err = err_from_errno(errno);
        err_say(error, err, "%.300s cannot be read: %s.", path, strerror(errno));
        if (fd >= 0)
            close(fd);
        return err;
    }
    errno = 0;
    enum err err = archive_open(fd, secret, &archive);
    if (err != OK)
        return complain_of(path, err, secret != NULL, error);
    add(shelf, path, archive, (uint64_t)st.st_size);
    archive_free(archive);
    return OK;
}

static bool ends_so(const char *name)
{
    size_t len = strlen(name), end = strlen(ENDING);
    return len > end && strcmp(name + len - end, ENDING) == 0;
}

/* A damaged file does not hide the others: those that need it say so. */
static enum err read_folder(struct shelf *shelf, const char *path, struct seal_secret *secret,
                            struct store_error *error)
{
    enum err err = OK;
    DIR *folder = opendir(path);
    for (const struct dirent *entry; folder && err == OK && (entry = readdir(folder));) {
        char file[HOME_PATH_MAX];
        int len = snprintf(file, sizeof file, "%s/%s", path, entry->d_name);
        if (!ends_so(entry->d_name) || len < 0 || (size_t)len >= sizeof file)
            continue;
        err = read_one(shelf, file, secret, error);
        if (err == ERR_CORRUPT || err == ERR_NOT_A_STORE || err == ERR_IO) {
            shelf->damaged++;
            fprintf(stderr, "pactfs: %s\n", error->text);
            err = OK;
        } else if (err == ERR_PERM) {
            shelf->open++;
            err = OK;
        }
    }
    if (folder)
        closedir(folder);
    return err;
}

static enum err read_folders(struct shelf *shelf, const char *path, struct seal_secret *secret,
                             struct store_error *error)
{
    enum err err = read_folder(shelf, path, secret, error);
    DIR *folder = opendir(path);
    if (!folder)
        return err_say(error, err_from_errno(errno), "%.300s cannot be read: %s.", path,
                       strerror(errno));
    for (const struct dirent *entry; err == OK && (entry = readdir(folder));) {
        char inner[HOME_PATH_MAX];
        struct stat st;
        int len = snprintf(inner, sizeof inner, "%s/%s", path, entry->d_name);
        if (entry->d_name[0] != '.' && len > 0 && (size_t)len < sizeof inner &&
            stat(inner, &st) == 0 && S_ISDIR(st.st_mode))
            err = read_folder(shelf, inner, secret, error);
    }
    closedir(folder);
    return err;
}

static int compare(const void *a, const void *b)
{
    const struct shelved *x = a, *y = b;
    int order = memcmp(x->begin.volume, y->begin.volume, sizeof x->begin.volume);
    if (!order)
        order = (x->begin.number > y->begin.number) - (x->begin.number < y->begin.number);
    return order ? order : (x->begin.made > y->begin.made) - (x->begin.made < y->begin.made);
}

enum err shelf_read(const char *path, struct seal_secret *secret, struct shelf *out,
                    struct store_error *error)
{
    struct stat st;
    *out = (struct shelf){0};
    if (stat(path, &st) != 0)
        return err_say(error, err_from_errno(errno), "%.300s cannot be read: %s.", path,
                       strerror(errno));
    enum err err = S_ISDIR(st.st_mode) ? read_folders(out, path, secret, error)
                                       : read_one(out, path, secret, error);
    if (err == OK && out->count == 0 && out->open)
        err = err_say(error, ERR_PERM,
                      "the backups in %.300s are not sealed. To read them, leave out --key and "
                      "--seal; for sealed ones, name another target.",
                      path);
    else if (err == OK && out->open)
        fprintf(stderr, "pactfs: %u backups in %s are not sealed, and do not count with a key\n",
                out->open, path);
    if (err == OK && out->count == 0)
        err = err_say(error, ERR_NOT_A_STORE, "there is no backup in %.300s.", path);
    if (err == OK)
        qsort(out->list, out->count, sizeof *out->list, compare);
    else
        shelf_free(out);
    return err;
}

/* --- choosing --- */

static void print_uuid(const uint8_t uuid[16], char out[37])
{
    for (unsigned i = 0, at = 0; i < 16; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10)
            out[at++] = '-';
        snprintf(out + at, 3, "%02x", uuid[i]);
        at += 2;
    }
}

static bool is_named(const struct shelved *one, const char *volume)
{
    char uuid[37];
    print_uuid(one->begin.volume, uuid);
    return !volume || strcmp(one->name, volume) == 0 ||
           (strlen(volume) >= 8 && strncmp(uuid, volume, strlen(volume)) == 0);
}

enum err shelf_choose(struct shelf *shelf, const char *volume, struct store_error *error)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < shelf->count; i++)
        if (is_named(&shelf->list[i], volume))
            shelf->list[kept++] = shelf->list[i];
    if (kept == 0)
        return err_say(error, ERR_NOENT, "there is no backup of a volume '%.200s'.", volume);
    shelf->count = kept;
    const struct shelved *first = &shelf->list[0], *last = &shelf->list[kept - 1];
    if (memcmp(first->begin.volume, last->begin.volume, sizeof first->begin.volume) == 0)
        return OK;
    return err_say(error, ERR_USAGE,
                   "there are backups of several volumes, '%.100s' and '%.100s' among them; say "
                   "which with --volume NAME, or the beginning of its UUID.",
                   first->name, last->name);
}

/* Others may lie between: of standard output that was cut off, say. */
uint32_t shelf_before(const struct shelf *shelf, uint32_t i)
{
    const uint8_t *after = shelf->list[i].begin.after;
    while (i-- > 0)
        if (memcmp(after, shelf->list[i].begin.id, BACKUP_ID) == 0)
            return i;
    return shelf->count;
}

enum err shelf_chain(const struct shelf *shelf, uint32_t i, uint32_t *first,
                     struct store_error *error)
{
    *first = i;
    while (!shelf->list[*first].whole) {
        uint32_t before = shelf_before(shelf, *first);
        if (before == shelf->count)
            return err_say(error, ERR_CORRUPT,
                           "%.300s goes on from an earlier backup that is not there.",
                           shelf->list[*first].path);
        *first = before;
    }
    return OK;
}
