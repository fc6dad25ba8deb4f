/* SPDX-License-Identifier: MIT
 *
 * shelf.c: which backups there are; see shelf.h.
 */
#include "backup/shelf.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "admin/admin.h"
#include "admin/output.h"
#include "backup/snapshots.h"
#include "core/backup/resume.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/hex.h"
#include "core/base/text.h"
#include "node/mount/time_text.h"

#define ENDING        ".pactfs"
#define SECOND_NS     INT64_C(1000000000)
#define FOLDER_DIGITS 8 /* of the UUID, in the name of a folder */
#define CHOICES_SAID  4u

void shelf_free(struct shelf *shelf)
{
    offsite_close(shelf->offsite);
    stored_list_free(&shelf->stored);
    free(shelf->list);
    free(shelf->unreadable);
    *shelf = (struct shelf){0};
}

/* --- reading --- */

static bool is_zero(const uint8_t id[BACKUP_ID])
{
    static const uint8_t zero[BACKUP_ID];
    return memcmp(id, zero, BACKUP_ID) == 0;
}

static void note_snapshots(struct shelved *one, struct bytes settings)
{
    json_t *snapshots = snapshots_saved(settings);
    const size_t count = json_array_size(snapshots);
    if (count)
        one->first_snapshot = snapshot_backup(json_array_get(snapshots, 0));
    if (count && one->begin.snapshot)
        snprintf(one->snapshot, sizeof one->snapshot, "%s",
                 snapshot_name(json_array_get(snapshots, count - 1)));
    json_decref(snapshots);
}

static struct shelved *add(struct shelf *shelf, const char *path, const struct archive *archive,
                           uint64_t size)
{
    const struct backup_begin *begin = archive_begin(archive);
    const uint8_t *head = archive_head(archive);
    shelf->list = grow(shelf->list, shelf->count, &shelf->room, sizeof *shelf->list);
    struct shelved *one = &shelf->list[shelf->count++];
    *one = (struct shelved){
        .begin = *begin, .size = size, .sealed = head != NULL, .whole = is_zero(begin->after)};
    snprintf(one->path, sizeof one->path, "%s", path);
    snprintf(one->name, sizeof one->name, "%.*s", (int)begin->name.len, begin->name.data);
    note_snapshots(one, begin->settings);
    one->begin.name = one->begin.settings = one->begin.seen = (struct bytes){NULL, 0};
    if (head)
        memcpy(one->head, head, SEAL_HEAD);
    return one;
}

static enum err complain_of(const char *path, enum err err, bool secret, struct store_error *error)
{
    if (err == ERR_ACCES && errno == EACCES)
        return err_say(error, err, "%.300s cannot be read: %s.", path, err_text(err));
    if (err == ERR_ACCES && !secret)
        return err_say(error, err,
                       "%.300s is encrypted. Name the key file with --key, or give --encrypt to be "
                       "asked for the passphrase.",
                       path);
    if (err == ERR_ACCES)
        return err_say(
            error, err,
            "%.300s is encrypted with another key or passphrase, or its first bytes are damaged.",
            path);
    if (err == ERR_PERM)
        return err_say(error, err,
                       "%.300s is not encrypted, so it cannot be authenticated. To use it anyway, "
                       "leave out --key and --encrypt.",
                       path);
    if (err == ERR_NEWER_FORMAT)
        return err_say(
            error, err,
            "%.300s was written by a newer version of PactFS, or its first bytes are damaged.",
            path);
    return err_say(error, err, "%.300s is not a readable backup: %s.", path,
                   err == ERR_NOT_A_STORE ? "it holds something else" : err_text(err));
}

static enum err read_one(struct shelf *shelf, const char *path, struct seal_secret *secret,
                         struct store_error *error)
{
    struct stat st;
    struct archive *archive;
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC); /* it may be a FIFO */
    if (fd < 0 || fstat(fd, &st) != 0) {
        enum err err = errno == EACCES || errno == EPERM ? ERR_IO : err_from_errno(errno);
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

/* NUMBER-TIME.pactfs, as target_finish makes it. */
static void read_name(const char *name, struct unreadable *out)
{
    struct tm tm = {0};
    struct stat st;
    char *end;
    unsigned long number = strtoul(name, &end, 10);
    const char *rest = strptime(end, "-%Y-%m-%dT%H%M%SZ", &tm);
    if (rest && strcmp(rest, ENDING) == 0 && number > 0 && number < INT32_MAX && tm.tm_year < 300 &&
        tm.tm_year >= 70) {
        out->number = (uint32_t)number;
        out->made = timegm(&tm) * SECOND_NS;
    } else {
        bool known = lstat(out->path, &st) == 0 && st.st_mtime >= 0 && st.st_mtime < UINT32_MAX;
        out->made = known ? st.st_mtime * SECOND_NS + st.st_mtim.tv_nsec : INT64_MAX;
    }
}

static struct unreadable *add_unreadable(struct shelf *shelf, const char *path, enum err err,
                                         const struct store_error *why)
{
    shelf->unreadable = grow(shelf->unreadable, shelf->unreadable_count, &shelf->unreadable_room,
                             sizeof *shelf->unreadable);
    struct unreadable *one = &shelf->unreadable[shelf->unreadable_count++];
    *one = (struct unreadable){.why = *why, .sealed = err == ERR_ACCES};
    snprintf(one->path, sizeof one->path, "%s", path);
    return one;
}

/* The secret fits nothing in the folder whose unreadable files begin at `first`. */
static void mark_locked(struct shelf *shelf, uint32_t first)
{
    for (uint32_t i = first; i < shelf->unreadable_count; i++) {
        shelf->unreadable[i].locked = shelf->unreadable[i].sealed;
        shelf->locked += shelf->unreadable[i].locked;
    }
}

/* Has the secret sealed a backup of this folder? */
static bool was_used(int folder, struct seal_secret *secret)
{
    struct verified verified;
    struct seal seal;
    verified_load(folder, &verified);
    bool used = seal_is_head(verified.head) && seal_open(secret, verified.head, &seal) == OK;
    explicit_bzero(&seal, sizeof seal);
    return used;
}

/* SH3 */
static void read_folder(struct shelf *shelf, const char *path, struct seal_secret *secret)
{
    uint32_t readable = shelf->count, first = shelf->unreadable_count;
    DIR *folder = opendir(path);
    if (!folder)
        return;
    for (const struct dirent *entry; (entry = readdir(folder));) {
        char file[HOME_PATH_MAX];
        struct store_error why = {""};
        int len = snprintf(file, sizeof file, "%s/%s", path, entry->d_name);
        if (!ends_so(entry->d_name) || len < 0 || (size_t)len >= sizeof file)
            continue;
        enum err err = read_one(shelf, file, secret, &why);
        if (err == ERR_PERM)
            shelf->open++;
        else if (err != OK)
            read_name(entry->d_name, add_unreadable(shelf, file, err, &why));
    }
    bool secret_fits = first < shelf->unreadable_count && secret &&
                       (shelf->count > readable || was_used(dirfd(folder), secret));
    if (!secret_fits)
        mark_locked(shelf, first);
    closedir(folder);
}

static enum err read_folders(struct shelf *shelf, const char *path, struct seal_secret *secret,
                             struct store_error *error)
{
    read_folder(shelf, path, secret);
    DIR *folder = opendir(path);
    if (!folder)
        return err_say(error, err_from_errno(errno), "%.300s cannot be read: %s.", path,
                       strerror(errno));
    for (const struct dirent *entry; (entry = readdir(folder));) {
        char inner[HOME_PATH_MAX];
        struct stat st;
        int len = snprintf(inner, sizeof inner, "%s/%s", path, entry->d_name);
        if (entry->d_name[0] != '.' && len > 0 && (size_t)len < sizeof inner &&
            stat(inner, &st) == 0 && S_ISDIR(st.st_mode))
            read_folder(shelf, inner, secret);
    }
    closedir(folder);
    return OK;
}

static int compare(const void *a, const void *b)
{
    const struct shelved *x = a, *y = b;
    int order = memcmp(x->begin.volume, y->begin.volume, sizeof x->begin.volume);
    if (!order)
        order = (x->begin.number > y->begin.number) - (x->begin.number < y->begin.number);
    return order ? order : (x->begin.made > y->begin.made) - (x->begin.made < y->begin.made);
}

/* Why no backup could be read. OK: all are damaged. */
static enum err explain_none(const struct shelf *shelf, const char *path, struct store_error *error)
{
    for (uint32_t i = 0; i < shelf->unreadable_count; i++)
        if (shelf->unreadable[i].locked)
            return err_say(error, ERR_ACCES, "%s", shelf->unreadable[i].why.text);
    for (uint32_t i = shelf->unreadable_count; i-- > 0;)
        if (shelf->unreadable[i].withheld)
            return err_say(error, ERR_FAILED, "%s", shelf->unreadable[i].why.text);
    if (shelf->open)
        return err_say(error, ERR_PERM,
                       "the backups in %.300s are not encrypted. To read them, leave out --key and "
                       "--encrypt; for encrypted ones, name another target.",
                       path);
    return shelf->unreadable_count
               ? OK
               : err_say(error, ERR_NOT_A_STORE, "there is no backup in %.300s.", path);
}

static enum err finish_reading(struct shelf *out, enum err err, const char *path,
                               struct store_error *error)
{
    if (err == OK && out->count == 0)
        err = explain_none(out, path, error);
    if (err != OK)
        shelf_free(out);
    else if (out->count)
        qsort(out->list, out->count, sizeof *out->list, compare);
    return err;
}

enum err shelf_read(const char *path, struct seal_secret *secret, struct shelf *out,
                    struct store_error *error)
{
    struct stat st;
    *out = (struct shelf){0};
    if (stat(path, &st) != 0)
        return err_say(error, err_from_errno(errno), "%.300s cannot be read: %s.", path,
                       strerror(errno));
    out->is_one_file = !S_ISDIR(st.st_mode);
    enum err err = S_ISDIR(st.st_mode) ? read_folders(out, path, secret, error)
                                       : read_one(out, path, secret, error);
    return finish_reading(out, err, path, error);
}

/* The index is written last, so an upload that has it lacks only its commit object. That may have
 * been lost after the backup reported success. Without a claim or a base it is being deleted. */
static void count_if_complete(struct shelf *shelf, struct stored *upload,
                              struct seal_secret *secret)
{
    struct archive *archive = NULL;
    const uint64_t extent = stored_extent(upload);
    if (!extent || !stored_is_claimed(&shelf->stored, upload) ||
        (upload->base && !stored_base(&shelf->stored, upload)))
        return;
    if (offsite_read(shelf->offsite, upload, extent, secret, &archive) == OK &&
        archive_index(archive) == OK) {
        upload->size = extent;
        upload->of_snapshot = archive_begin(archive)->snapshot != 0;
    } else if (offsite_fault(shelf->offsite) > OFFSITE_OUTAGE) {
        offsite_forgive(shelf->offsite); /* archived, so it is old; shelf_warn names it */
    }
    archive_free(archive);
}

static void read_stored(struct shelf *shelf, const struct stored *stored,
                        struct seal_secret *secret)
{
    char url[OFFSITE_URL_MAX];
    struct store_error why;
    struct archive *archive;
    enum err err = offsite_read(shelf->offsite, stored, stored->size, secret, &archive);
    offsite_url(shelf->offsite, stored, url);
    if (err == OK) {
        struct shelved *one = add(shelf, url, archive, stored->size);
        one->offsite = shelf->offsite;
        one->stored = stored;
        archive_free(archive);
    } else if (err == ERR_PERM) {
        shelf->open++;
    } else {
        errno = 0;
        complain_of(url, err, secret != NULL, &why);
        const bool withheld = offsite_fault(shelf->offsite) > OFFSITE_OUTAGE;
        if (withheld) { /* a restore may not need it */
            err_say(&why, err, "backup %u in %s", stored->number, offsite_failure(shelf->offsite));
            offsite_forgive(shelf->offsite);
        }
        struct unreadable *one = add_unreadable(shelf, url, err, &why);
        one->withheld = withheld;
        shelf->withheld += withheld;
        one->number = stored->number;
        one->made = (int64_t)stored->began_s * SECOND_NS;
    }
}

enum err shelf_read_offsite(const struct offsite_address *address, struct seal_secret *secret,
                            struct shelf *out, struct store_error *error)
{
    char url[OFFSITE_URL_MAX];
    const struct stored_list *list = &out->stored;
    *out = (struct shelf){.offsite = offsite_open(address, NULL, NULL)};
    enum err err = offsite_list(out->offsite, &out->stored);
    for (uint32_t i = 0; i < list->count;) {
        const uint8_t *volume = list->items[i].volume;
        const uint32_t readable = out->count, first = out->unreadable_count;
        for (; i < list->count && memcmp(list->items[i].volume, volume, 16) == 0; i++) {
            if (!list->items[i].size)
                count_if_complete(out, &list->items[i], secret);
            if (list->items[i].size)
                read_stored(out, &list->items[i], secret);
        }
        if (!secret || out->count == readable)
            mark_locked(out, first);
    }
    if (offsite_failure(out->offsite))
        err = err_say(error, ERR_FAILED, "%s", offsite_failure(out->offsite));
    return finish_reading(out, err, offsite_url(out->offsite, NULL, url), error);
}

enum err shelf_open(const struct shelved *one, struct seal_secret *secret, struct archive **out)
{
    if (one->offsite)
        return offsite_read(one->offsite, one->stored, one->stored->size, secret, out);
    int fd = open(one->path, O_RDONLY | O_CLOEXEC);
    return fd < 0 ? err_from_errno(errno) : archive_open(fd, secret, out);
}

enum err shelf_open_resumed(const struct shelf *shelf, uint32_t i,
                            const struct backup_resumes *link, struct seal_secret *secret,
                            struct archive **out)
{
    struct archive *checkpoint = NULL, *upload = NULL;
    const struct stored *stored =
        shelf->offsite ? stored_sibling(&shelf->stored, shelf->list[i].stored, stored_tag(link->id))
                       : NULL;
    enum err err =
        stored ? offsite_read_checkpoint(shelf->offsite, stored, link->size, secret, &checkpoint)
               : ERR_CORRUPT;
    if (err == OK)
        err = offsite_read(shelf->offsite, stored, link->size, secret, &upload);
    if (err == OK && memcmp(archive_begin(upload)->id, link->id, BACKUP_ID) != 0)
        err = ERR_CORRUPT;
    if (err == OK)
        err = archive_index_by(upload, checkpoint);
    archive_free(checkpoint);
    if (err == OK)
        *out = upload;
    else
        archive_free(upload);
    return err;
}

/* --- which can be restored --- */

/* The index is at the end, so this finds a truncated file without reading its data. */
static const char *flaw_of_own(const struct shelf *shelf, uint32_t i, struct seal_secret *secret)
{
    struct archive *archive = NULL;
    enum err err = shelf_open(&shelf->list[i], secret, &archive);
    if (err == OK)
        err = archive_index(archive);
    archive_free(archive);
    if (err != OK)
        return "is truncated, or its end is damaged";
    struct backup_resumes link = shelf->list[i].begin.resumes;
    for (uint32_t count = 0; link.size; count++) {
        if (count == RESUME_UPLOADS_MAX ||
            shelf_open_resumed(shelf, i, &link, secret, &archive) != OK)
            return shelf->offsite ? "resumes an interrupted upload, which is missing or damaged"
                                  : "resumes an interrupted upload; restore it from S3, or with "
                                    "unpack.py from a copy of its volume's folder";
        link = archive_begin(archive)->resumes;
        archive_free(archive);
    }
    return NULL;
}

static void examine(const struct shelf *shelf, uint32_t i, struct seal_secret *secret)
{
    struct shelved *one = &shelf->list[i];
    const uint32_t base = one->whole || shelf->is_one_file ? i : shelf_before(shelf, i);
    one->flaw = flaw_of_own(shelf, i, secret);
    one->restorability = one->flaw ? NOT_RESTORABLE : RESTORABLE;
    if (!one->flaw && one->offsite && !stored_is_complete(&shelf->stored, one->stored)) {
        one->flaw = "lacks some of its objects";
        one->restorability = RESTORABLE_IN_PART;
    }
    const enum restorability of_base =
        base == shelf->count ? NOT_RESTORABLE : shelf->list[base].restorability;
    if (of_base > one->restorability) {
        one->flaw = base == shelf->count && shelf->withheld
                        ? "needs an earlier backup, which is missing or cannot be read"
                        : "needs an earlier backup, which is missing or damaged";
        one->restorability = of_base;
    }
}

enum restorability shelf_restorability(const struct shelf *shelf, uint32_t i,
                                       struct seal_secret *secret)
{
    while (shelf->list[i].restorability == RESTORABILITY_UNKNOWN) {
        uint32_t oldest = i;
        for (uint32_t base; !shelf->list[oldest].whole &&
                            (base = shelf_before(shelf, oldest)) < shelf->count &&
                            shelf->list[base].restorability == RESTORABILITY_UNKNOWN;)
            oldest = base;
        examine(shelf, oldest, secret);
    }
    return shelf->list[i].restorability;
}

/* --- reporting --- */

enum err shelf_say_unread(const struct shelved *one, enum err err, struct store_error *error)
{
    if (offsite_failure(one->offsite))
        return err_say(error, err, "%s", offsite_failure(one->offsite));
    return err_say(error, err, "%.300s is damaged or truncated: %s.", one->path, err_text(err));
}

enum err shelf_read_file(const char *path, struct seal_secret *secret, struct shelf *out,
                         uint32_t *chosen, struct store_error *error)
{
    char folder[HOME_PATH_MAX];
    const char *slash = strrchr(path, '/');
    enum err err = shelf_read(path, secret, out, error);
    *chosen = 0;
    if (err != OK || out->list[0].whole)
        return err;
    const struct backup_begin named = out->list[0].begin;
    snprintf(folder, sizeof folder, "%.*s", slash ? (int)(slash - path) + 1 : 1,
             slash ? path : ".");
    out->is_one_file = false;
    read_folder(out, folder, secret);
    qsort(out->list, out->count, sizeof *out->list, compare);
    while (memcmp(out->list[*chosen].begin.id, named.id, BACKUP_ID) != 0)
        ++*chosen;
    return OK;
}

static bool is_unfinished(const struct stored_list *list, const struct stored *upload)
{
    for (uint32_t i = 0; i < list->count && !upload->size; i++)
        if (stored_resumed(list, &list->items[i]) == upload)
            return false;
    return !upload->size;
}

static void warn_of_unfinished(const struct shelf *shelf)
{
    char url[OFFSITE_URL_MAX], size[32];
    for (uint32_t i = 0; i < shelf->stored.count; i++) {
        const struct stored *one = &shelf->stored.items[i];
        if (is_unfinished(&shelf->stored, one))
            fprintf(stderr, "pactfs: %s (%s) is unfinished, and does not count as a backup\n",
                    offsite_url(shelf->offsite, one, url),
                    print_bytes(stored_extent(one), size, sizeof size));
    }
}

void shelf_warn(const struct shelf *shelf)
{
    warn_of_unfinished(shelf);
    for (uint32_t i = 0; i < shelf->unreadable_count; i++) {
        const struct unreadable *one = &shelf->unreadable[i];
        if (!one->locked || i == 0 || !one[-1].locked ||
            !shelf_same_folder(one->path, one[-1].path))
            fprintf(stderr, "pactfs: %s\n", one->why.text);
    }
    if (shelf->open)
        fprintf(stderr, "pactfs: %u backups there are not encrypted, and do not count with a key\n",
                shelf->open);
}

bool shelf_same_folder(const char *one, const char *other)
{
    const char *slash = strrchr(one, '/');
    size_t len = slash ? (size_t)(slash - one) + 1 : 0;
    return strncmp(one, other, len) == 0 && !strchr(other + len, '/');
}

bool shelf_may_be_newer(const struct unreadable *file, const struct shelved *backup)
{
    if (!file->number)
        return file->made >= backup->begin.made;
    if (file->number != backup->begin.number)
        return file->number > backup->begin.number;
    return file->made / SECOND_NS >= backup->begin.made / SECOND_NS;
}

uint32_t shelf_last_number(const struct shelf *shelf)
{
    uint32_t last = 0;
    for (uint32_t i = 0; i < shelf->count; i++)
        if (shelf->list[i].begin.number > last)
            last = shelf->list[i].begin.number;
    for (uint32_t i = 0; i < shelf->unreadable_count; i++)
        if (shelf->unreadable[i].number > last)
            last = shelf->unreadable[i].number;
    return last;
}

/* --- choosing --- */

/* How a word names a backup's volume. The best way that any volume has is the one that counts. */
enum naming { NAMED_NOT, NAMED_BY_PREFIX, NAMED_EARLIER, NAMED_BY_FOLDER, NAMED_NOW };

static bool same_volume(const struct shelved *a, const struct shelved *b)
{
    return memcmp(a->begin.volume, b->begin.volume, sizeof a->begin.volume) == 0;
}

static bool is_newest(const struct shelf *shelf, uint32_t i)
{
    return i + 1 == shelf->count || !same_volume(&shelf->list[i], &shelf->list[i + 1]);
}

/* With or without its hyphens, in either case. */
static bool begins_uuid(const struct shelved *one, const char *word)
{
    char digits[2 * sizeof one->begin.volume + 1];
    const char *next = hex_print(one->begin.volume, sizeof one->begin.volume, digits);
    for (; *word; word++)
        if (*word != '-' && tolower((unsigned char)*word) != *next++)
            return false;
    return next > digits;
}

static bool begins_folder(const struct shelved *one, const char *word, bool whole)
{
    const char *end = strrchr(one->path, '/');
    size_t len = strlen(word);
    while (end && end > one->path && end[-1] == '/')
        end--;
    const char *folder = end;
    while (folder && folder > one->path && folder[-1] != '/')
        folder--;
    while (len && word[len - 1] == '/')
        len--;
    if (!folder || len == 0 || len > (size_t)(end - folder) || strncmp(folder, word, len) != 0)
        return false;
    /* NAME-UUID is shortened only in its UUID: "work" does not mean a volume "work-2". */
    return len == (size_t)(end - folder) ||
           (!whole && len + FOLDER_DIGITS > (size_t)(end - folder) && end - folder > FOLDER_DIGITS);
}

static enum naming naming_of(const struct shelf *shelf, uint32_t i, const char *word)
{
    const struct shelved *one = &shelf->list[i];
    const bool called = !word || strcmp(one->name, word) == 0;
    if (called && is_newest(shelf, i))
        return NAMED_NOW;
    if (called)
        return NAMED_EARLIER;
    if (begins_folder(one, word, true))
        return NAMED_BY_FOLDER;
    return begins_uuid(one, word) || begins_folder(one, word, false) ? NAMED_BY_PREFIX : NAMED_NOT;
}

static void keep_named(struct shelf *shelf, const char *word, enum naming best)
{
    uint32_t kept = 0, first = 0;
    bool named = false;
    for (uint32_t i = 0; i < shelf->count; i++) {
        named |= naming_of(shelf, i, word) == best;
        if (!is_newest(shelf, i))
            continue;
        for (; named && first <= i; first++)
            shelf->list[kept++] = shelf->list[first];
        first = i + 1;
        named = false;
    }
    shelf->count = kept;
}

static enum err say_choices(const struct shelf *shelf, enum err err, const char *lead,
                            struct store_error *error)
{
    struct text choices = {0};
    char id[FOLDER_DIGITS + 1], when[TIME_TEXT_MAX];
    unsigned said = 0;
    for (uint32_t i = 0; i < shelf->count && said <= CHOICES_SAID; i++) {
        const struct shelved *one = &shelf->list[i];
        if (is_newest(shelf, i) && said++ < CHOICES_SAID)
            text_add(&choices, "%s--volume %s ('%.40s', %s)", choices.len ? ", " : "",
                     hex_print(one->begin.volume, FOLDER_DIGITS / 2, id), one->name,
                     time_print((uint64_t)one->begin.made, when));
    }
    err_say(error, err, "%s; choose with %s%s.", lead, text_string(&choices),
            said > CHOICES_SAID ? ", or another from pactfs backup list" : "");
    text_free(&choices);
    return err;
}

enum err shelf_choose(struct shelf *shelf, const char *volume, struct store_error *error)
{
    enum naming best = NAMED_NOT;
    char lead[128];
    if (shelf->count == 0)
        return err_say(error, ERR_CORRUPT, "none of the backups can be read.");
    for (uint32_t i = 0; i < shelf->count; i++)
        if (naming_of(shelf, i, volume) > best)
            best = naming_of(shelf, i, volume);
    if (best == NAMED_NOT) {
        snprintf(lead, sizeof lead, "there is no backup of a volume '%.64s'", volume);
        return say_choices(shelf, ERR_NOENT, lead, error);
    }
    keep_named(shelf, volume, best);
    INVARIANT(shelf->count > 0);
    if (same_volume(&shelf->list[0], &shelf->list[shelf->count - 1]))
        return OK;
    return say_choices(shelf, ERR_USAGE, "there are backups of several volumes", error);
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

uint32_t shelf_in_chain(const struct shelf *shelf, uint32_t i, uint32_t number)
{
    while (i < shelf->count && shelf->list[i].begin.number != number)
        i = shelf->list[i].whole ? shelf->count : shelf_before(shelf, i);
    return i;
}

enum err shelf_chain(const struct shelf *shelf, uint32_t i, uint32_t *first,
                     struct store_error *error)
{
    *first = i;
    while (!shelf->list[*first].whole) {
        uint32_t before = shelf_before(shelf, *first);
        if (before == shelf->count)
            return err_say(error, ERR_CORRUPT,
                           "%.300s depends on an earlier backup that is missing or damaged.",
                           shelf->list[*first].path);
        *first = before;
    }
    return OK;
}

bool shelf_ends_history(const struct shelf *shelf, uint32_t i, uint32_t end)
{
    bool followed = false;
    if (shelf->list[i].begin.snapshot)
        return false;
    for (uint32_t later = i + 1; later < end && same_volume(&shelf->list[i], &shelf->list[later]);
         later++) {
        if (backup_supersedes(&shelf->list[later].begin, &shelf->list[i].begin))
            return false;
        followed |= !shelf->list[later].begin.snapshot;
    }
    return followed;
}

void shelf_say_spared(const char *path)
{
    fprintf(stderr,
            "pactfs: %s is kept: it ends another history, and no later backup is known to have its "
            "changes. Delete it when you no longer need them\n",
            path);
}

void shelf_mark_needed(const struct shelf *shelf, uint32_t i, bool *needed)
{
    for (uint32_t k = shelf->count; k-- > 0;) {
        needed[k] |= k >= i || shelf_ends_history(shelf, k, shelf->count);
        uint32_t before =
            needed[k] && !shelf->list[k].whole ? shelf_before(shelf, k) : shelf->count;
        if (before < shelf->count)
            needed[before] = true;
    }
}
