/* SPDX-License-Identifier: MIT
 *
 * command_versions.c: pactfs version: what a file held before, and how that comes back.
 *
 * The primary knows the versions (replica/clients/closed_list.c). One that is brought back becomes
 * the newest one, in one transaction: nothing is lost, and nobody sees a part of it.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/snapshot.h"
#include "cli/cli.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/fs/closed.h"
#include "core/wire/listings.h"
#include "io/json_name.h"
#include "io/os/volume_inode.h"
#include "node/mount/time_text.h"

#define LAST_SHOWN 50u /* unless all are asked for */
#define PAGE       1024u
#define ACL        "system.posix_acl_access"

struct past_file {
    struct errand *errand;
    struct volume_ref volume;
    char path[HOME_PATH_MAX];
    const char *name;  /* the last part of `path` */
    uint64_t dir, ino; /* where it is, and which */
    uint64_t from;     /* the time of the state from which on it is looked for; 0: now */
    bool gone;         /* nothing is there any more */
};

/* How far the list has been read. */
struct place {
    uint64_t from, ino, limit, until;
    bool end;
};

struct file_version {
    uint64_t number, began; /* 0: none */
    uint64_t last;          /* the file's last number; 0: it has none */
    uint64_t ino, state;
    uint64_t size, ns;
    uint32_t mode, uid, gid;
    char machine[CLOSED_BY_MAX + 1];
};

static struct request *prepare(const struct past_file *file, enum fs_code code, uint64_t ino,
                               uint64_t txn)
{
    struct request *request = errand_request(file->errand);
    request->op.code = code;
    request->op.ino = ino;
    request->op.txn = txn;
    return request;
}

static struct fs_op *ask(const struct past_file *file, enum fs_code code, uint64_t ino,
                         uint64_t txn)
{
    return &prepare(file, code, ino, txn)->op;
}

/* --- which file --- */

/* The last that was removed under this name. */
static enum err find_removed(struct past_file *file)
{
    uint64_t ino = file->dir, sub = 0, latest = 0;
    enum err err = OK;
    for (bool end = false; !end && !err;) {
        struct fs_op *op = ask(file, FS_READDIR, FS_TRASH_INO, 0);
        op->from_ino = ino;
        op->from_sub = sub;
        op->length = PAGE;
        err = errand_do(file->errand);
        const struct fs_result *result = errand_result(file->errand);
        for (uint32_t i = 0; !err && i < result->entry_count; i++) {
            const struct trash_entry entry = trash_entry_decode(&result->entries[i]);
            if (entry.dir != file->dir || entry.name.len != strlen(file->name) ||
                memcmp(entry.name.data, file->name, entry.name.len) != 0 ||
                entry.removed_ns <= latest || !S_ISREG(entry.attr.mode))
                continue;
            latest = entry.removed_ns;
            file->ino = entry.attr.ino;
        }
        ino = result->next_ino;
        sub = result->next_sub;
        end = result->end || ino != file->dir;
    }
    file->gone = true;
    file->from = latest ? stamp_time(latest - 1000) : 0; /* a microsecond before */
    return err == OK && !latest ? ERR_NOENT : err;
}

/* What programs have done there is on its way (cache = write-back), or has been made. */
static void settle(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return;
    fsync(fd); /* what fails here fails again, with a sentence */
    close(fd);
}

static int say_directory_missing(const struct past_file *file, const char *above)
{
    return complain("%s does not exist. If it was removed, pactfs restore brings the file back, "
                    "with the --at from: pactfs trash list %s",
                    above, shell_word(file->volume.through.point));
}

static int find_file(struct past_file *file)
{
    struct stat st;
    char above[HOME_PATH_MAX];
    file->name = strrchr(file->path, '/') + 1;
    snprintf(above, sizeof above, "%.*s", (int)(file->name - file->path), file->path);
    if (volume_stat(above, &st) != 0)
        return errno == ENOENT ? say_directory_missing(file, above)
                               : complain("cannot access %s: %s", above, strerror(errno));
    settle(above);
    file->dir = st.st_ino;
    if (volume_lstat(file->path, &st) == 0) {
        file->ino = st.st_ino;
        return S_ISREG(st.st_mode)
                   ? EXIT_DONE
                   : complain("%s is not a regular file, and only those have versions. To restore "
                              "a directory: pactfs restore %s --at TIME",
                              file->path, shell_word(file->path));
    }
    enum err err = errno == ENOENT ? find_removed(file) : err_from_errno(errno);
    if (err == ERR_NOENT)
        return complain("%s does not exist, and no version of a removed file is kept there",
                        file->path);
    return err == OK ? EXIT_DONE : complain("%s cannot be found: %s", file->path, err_text(err));
}

static int open_file(const struct arguments *arguments, struct past_file *file)
{
    struct volume_ref *volume = &file->volume;
    int code = volume_resolve(arguments, arguments->words[0],
                              RESOLVE_FILE | RESOLVE_LOCAL | RESOLVE_RELAYED, volume);
    if (code != EXIT_DONE)
        return code;
    memcpy(file->path, volume->path, sizeof file->path);
    if (volume->kind == REF_LOCAL_VOLUME)
        return complain(
            "%s is in a local volume, which has snapshots but no versions: ls %s/.snapshots",
            file->path, shell_word(volume->origin.point));
    if (!volume->inside[0])
        return complain("%s is a whole volume; name a file in it", file->path);
    file->errand = volume_errand(volume);
    return file->errand ? find_file(file) : EXIT_FAILED;
}

/* --- its versions --- */

static struct file_version version_of(const struct fs_entry *listed)
{
    const struct version_entry entry = version_entry_decode(listed);
    const struct fs_attr *attr = &entry.attr;
    struct file_version version = {.number = entry.number,
                                   .began = entry.base,
                                   .ino = attr->ino,
                                   .state = entry.state_time,
                                   .size = attr->size,
                                   .ns = entry.made_ns,
                                   .mode = attr->mode,
                                   .uid = attr->uid,
                                   .gid = attr->gid};
    if (entry.machine.len <= CLOSED_BY_MAX)
        memcpy(version.machine, entry.machine.data, entry.machine.len);
    return version;
}

/* Up to `most` more of them. */
static enum err read_page(const struct past_file *file, struct place *at, uint32_t most)
{
    struct fs_op *op = ask(file, FS_READDIR, FS_VERSIONS_INO, 0);
    op->ino2 = at->ino;
    op->state_time = at->from;
    op->listed = (struct fs_listed){at->limit, at->until};
    op->length = most < PAGE ? most : PAGE;
    enum err err = errand_do(file->errand);
    const struct fs_result *result = errand_result(file->errand);
    *at = (struct place){.from = result->state_time,
                         .ino = result->attr.ino,
                         .limit = result->listed.limit,
                         .until = result->listed.until_ns,
                         .end = result->end || err != OK};
    return err;
}

static int refused(const struct past_file *file, enum err err)
{
    if (errand_refuses(file->errand, FEATURE_VERSIONS))
        return EXIT_FAILED;
    if (err == ERR_NOTSUP)
        return complain("'%s' does not list versions: its primary is on a node with an earlier "
                        "version of PactFS. Upgrade it; see: pactfs node list",
                        file->volume.id.name);
    if (err == ERR_STALE || err == ERR_NOENT)
        return complain(
            "'%s' does not list versions: its contract may keep none; see: pactfs explain %s",
            file->volume.id.name, file->volume.id.name);
    return complain("cannot list the versions in '%s': %s", file->volume.id.name, err_text(err));
}

/* --- the list --- */

/* As people name it: its number, or the last moment at which it was there. */
static const char *version_name(const struct file_version *version, char buf[TIME_TEXT_MAX])
{
    uint64_t us = stamp_wall_ns((struct stamp){.time = version->state}) / 1000;
    if (version->number)
        snprintf(buf, TIME_TEXT_MAX, "%llu", (unsigned long long)version->number);
    else
        snprintf(buf, TIME_TEXT_MAX, "@%llu.%06llu", (unsigned long long)us / 1000000,
                 (unsigned long long)us % 1000000);
    return buf;
}

static void print_all(const struct file_version *all, uint32_t count)
{
    static const char *const heads[] = {"VERSION", "MADE", "SIZE", "ON", "FROM"};
    char name[TIME_TEXT_MAX], when[TIME_TEXT_MAX], size[32];
    struct table table = {.columns = 5};
    for (uint32_t i = 0; i < count; i++) {
        const struct file_version *one = &all[i];
        table_cell(&table, "%s", version_name(one, name));
        table_cell(&table, "%s", time_print(one->ns, when));
        table_cell(&table, "%s", print_bytes(one->size, size, sizeof size));
        table_cell(&table, "%s", one->number ? one->machine : "");
        if (one->began)
            table_cell(&table, "%llu", (unsigned long long)one->began);
        else
            table_cell(&table, "%s", "");
    }
    table_print(&table, heads);
}

static json_t *as_json(const struct file_version *one)
{
    char name[TIME_TEXT_MAX], when[TIME_TEXT_MAX];
    json_t *json = json_pack("{s:s, s:s, s:I, s:I}", "version", version_name(one, name), "time",
                             time_print(one->ns, when), "ns", (json_int_t)one->ns, "size",
                             (json_int_t)one->size);
    if (one->number) {
        json_object_set_new(json, "number", json_integer((json_int_t)one->number));
        json_object_set_new(json, "machine", json_name(one->machine));
        json_object_set_new(json, "began", json_integer((json_int_t)one->began));
    }
    return json;
}

static void say_list(const struct past_file *file, const struct file_version *all, uint32_t count,
                     bool more)
{
    char name[TIME_TEXT_MAX];
    const char *path = shell_word(file->path);
    if (!count) {
        say_hint(
            "no version of %s is kept. To see whether '%s' keeps versions: pactfs explain %s\n",
            path, file->volume.id.name, file->volume.id.name);
        return;
    }
    print_all(all, count);
    if (more)
        say_hint("\nThere are earlier ones: pactfs version list %s --all\n", path);
    const struct file_version *last = &all[count > 1 && !file->gone ? 1 : 0];
    say_hint("\nTo print one: pactfs version show %s %s\n", path, version_name(last, name));
    say_hint("To restore it: pactfs version restore %s %s\n", path, name);
}

static int list(const struct arguments *arguments, const struct past_file *file)
{
    struct place at = {.from = file->from, .ino = file->ino};
    uint32_t most = option_given(arguments, "--all") ? UINT32_MAX : LAST_SHOWN, count = 0, room = 0;
    struct file_version *all = NULL;
    enum err err = OK;
    while (!at.end && !err && count < most) {
        err = read_page(file, &at, most - count);
        const struct fs_result *result = errand_result(file->errand);
        for (uint32_t i = 0; !err && i < result->entry_count; i++) {
            all = grow(all, count, &room, sizeof *all);
            all[count++] = version_of(&result->entries[i]);
        }
    }
    if (err == OK && option_given(arguments, "--json")) {
        json_t *versions = json_array();
        for (uint32_t i = 0; i < count; i++)
            json_array_append_new(versions, as_json(&all[i]));
        print_json(json_pack("{s:b, s:s, s:o, s:b, s:o, s:b}", "ok", 1, "volume",
                             file->volume.id.name, "path", json_name(file->path), "removed",
                             file->gone, "versions", versions, "more", !at.end));
    } else if (err == OK) {
        say_list(file, all, count, !at.end);
    }
    free(all);
    return err == OK ? EXIT_DONE : refused(file, err);
}

/* --- one of them --- */

/* The one with the number, or (0) the last that was made by the moment `ns`. NOENT: none. */
static enum err find_version(const struct past_file *file, uint64_t number, uint64_t ns,
                             struct file_version *out)
{
    struct place at = {.from = file->from, .ino = file->ino};
    uint64_t last = 0;
    bool found = false;
    while (!at.end && !found) {
        enum err err = read_page(file, &at, PAGE);
        const struct fs_result *result = errand_result(file->errand);
        if (err != OK)
            return err == ERR_NOENT ? ERR_STALE : err;
        for (uint32_t i = 0; i < result->entry_count; i++) {
            struct file_version one = version_of(&result->entries[i]);
            last = last ? last : one.number;
            if (found || (number ? one.number != number : one.ns > ns))
                continue;
            *out = one;
            found = true;
        }
    }
    out->last = last;
    return found ? OK : ERR_NOENT;
}

/* Editors put new files in the place of old ones: the list knows which one was there then. */
static int choose_then(const struct past_file *file, const char *text, struct file_version *out)
{
    uint64_t now = time_now(), ns;
    if (refuses_local_time(text))
        return EXIT_USAGE;
    if (!time_parse(text, now, &ns) || ns > now) {
        complain("'%s' is neither a version number nor a time such as '10m ago'. To list the "
                 "versions: pactfs version list %s",
                 text, shell_word(file->path));
        return EXIT_USAGE;
    }
    if (find_version(file, 0, ns, out) != OK)
        *out = (struct file_version){.last = out->last, .ino = file->ino};
    out->state = stamp_time(ns);
    return EXIT_DONE;
}

/* A number, or a moment. */
static int choose(const struct past_file *file, const char *text, struct file_version *out)
{
    char *end;
    uint64_t number = strtoull(text, &end, 10);
    *out = (struct file_version){0};
    if (*end || end == text || !number)
        return choose_then(file, text, out);
    enum err err = find_version(file, number, 0, out);
    if (err == ERR_NOENT)
        return complain("no version %s of %s is kept. To list them: pactfs version list %s", text,
                        file->path, shell_word(file->path));
    return err == OK ? EXIT_DONE : refused(file, err);
}

static uint64_t new_txn(void)
{
    uint64_t number = 0;
    INVARIANT(getrandom(&number, sizeof number, 0) == sizeof number);
    return number >> 1 | 1;
}

/* Opens it for reading, in a state of the volume of its own. */
static enum err open_version(const struct past_file *file, struct file_version *version,
                             uint64_t *txn)
{
    *txn = new_txn();
    struct fs_op *op = ask(file, FS_BEGIN, 0, *txn);
    op->flags = FS_BEGIN_AT;
    op->state_time = version->state;
    op->ino2 = version->ino;
    enum err err = errand_do(file->errand);
    if (err != OK)
        return err;
    ask(file, FS_OPEN, version->ino, *txn)->mask = 4;
    err = errand_do(file->errand);
    const struct fs_attr *attr = &errand_result(file->errand)->attr;
    version->size = attr->size;
    version->mode = attr->mode;
    version->uid = attr->uid;
    version->gid = attr->gid;
    return err;
}

/* The next bytes, FS_IO_MAX at most. Behind the end there are none. */
struct extent {
    uint64_t at, end;
};

static enum err read_some(const struct past_file *file, const struct file_version *version,
                          uint64_t txn, struct extent extent, struct bytes *out)
{
    static uint8_t into[FS_IO_MAX];
    struct request *request = prepare(file, FS_READ, version->ino, txn);
    *out = (struct bytes){into, 0};
    if (extent.at >= extent.end)
        return OK;
    request->op.offset = extent.at;
    request->op.length = extent.end - extent.at < FS_IO_MAX ? extent.end - extent.at : FS_IO_MAX;
    request->into = into;
    enum err err = errand_do(file->errand);
    out->len = err == OK ? errand_result(file->errand)->length : 0;
    return err;
}

static int not_read(const struct past_file *file, const char *version, enum err err)
{
    if (err == ERR_SNAPSHOT_GONE || err == ERR_STALE || err == ERR_NOENT)
        return complain("the volume '%s' does not have version %s of %s any more. To list them: "
                        "pactfs version list %s",
                        file->volume.id.name, version, file->path, shell_word(file->path));
    return complain("version %s of %s cannot be read: %s", version, file->path, err_text(err));
}

static int show(const struct past_file *file, const char *text, struct file_version *version)
{
    uint64_t txn, at = 0;
    struct bytes some = {.len = 1};
    enum err err = open_version(file, version, &txn);
    for (; err == OK && some.len; at += some.len) {
        err = read_some(file, version, txn, (struct extent){at, version->size}, &some);
        if (some.len && fwrite(some.data, 1, some.len, stdout) != some.len)
            return complain("cannot write to standard output: %s", strerror(errno));
    }
    if (err == OK && fflush(stdout) != 0)
        return complain("cannot write to standard output: %s", strerror(errno));
    return err == OK ? EXIT_DONE : not_read(file, text, err);
}

/* --- bringing one back --- */

struct bringing {
    const struct past_file *file;
    const struct file_version *version;
    uint64_t from, to; /* transactions: it is read in one, and written in the other */
    uint64_t ino;      /* of the file that gets the contents */
    uint64_t number;   /* that it has then; 0: none */
    bool unread;       /* the version cannot be read; else it cannot be written */
};

/* Replaces the ACL that the new file may have inherited. Without its own, the mode's group bits,
 * which are the ACL's mask, would admit the whole group. */
static enum err copy_acl(struct bringing *b)
{
    static uint8_t acl[FS_XATTR_MAX];
    ask(b->file, FS_GETXATTR, b->version->ino, b->from)->name = bytes_from(ACL);
    enum err err = errand_do(b->file->errand);
    if (err != OK && err != ERR_NODATA)
        return err;
    struct bytes value = {0};
    if (err == OK)
        value = bytes_copy(&(uint8_t *){acl}, errand_result(b->file->errand)->value);
    struct fs_op *op = ask(b->file, value.len ? FS_SETXATTR : FS_REMOVEXATTR, b->ino, b->to);
    op->name = bytes_from(ACL);
    op->value = value;
    err = errand_do(b->file->errand);
    return err == ERR_NODATA ? OK : err;
}

static enum err set_rights(struct bringing *b, uint32_t set, uint32_t mode)
{
    struct fs_op *op = ask(b->file, FS_SETATTR, b->ino, b->to);
    op->set = set;
    op->attr = (struct fs_attr){.mode = mode, .uid = b->version->uid, .gid = b->version->gid};
    return errand_do(b->file->errand);
}

/* What was removed comes back with its rights. */
static enum err make_anew(struct bringing *b)
{
    const struct file_version *then = b->version;
    struct fs_op *op = ask(b->file, FS_MKNOD, b->file->dir, b->to);
    op->name = bytes_from(b->file->name);
    op->mode = then->mode;
    enum err err = errand_do(b->file->errand);
    b->ino = errand_result(b->file->errand)->attr.ino;
    if (err != OK)
        return err;
    err = set_rights(b, geteuid() == 0 ? FS_SET_UID | FS_SET_GID : FS_SET_GID, 0);
    if (err == ERR_PERM && geteuid() != 0) /* its mode would admit another group */
        return set_rights(b, FS_SET_MODE, then->mode & (S_IFMT | S_IRWXU));
    if (err == OK)
        err = copy_acl(b);
    return err == OK ? set_rights(b, FS_SET_MODE, then->mode) : err;
}

static enum err empty(struct bringing *b)
{
    b->ino = b->file->ino;
    ask(b->file, FS_OPEN, b->ino, b->to)->mask = 2;
    enum err err = errand_do(b->file->errand);
    if (err != OK)
        return err;
    ask(b->file, FS_SETATTR, b->ino, b->to)->set = FS_SET_SIZE | FS_SET_MTIME_NOW;
    return errand_do(b->file->errand);
}

static bool all_zeros(struct bytes bytes)
{
    return bytes.len == 0 ||
           (bytes.data[0] == 0 && memcmp(bytes.data, bytes.data + 1, bytes.len - 1) == 0);
}

static enum err copy_range(struct bringing *b, uint64_t at, uint64_t end)
{
    struct bytes some = {.len = 1};
    enum err err = OK;
    for (; err == OK && some.len; at += some.len) {
        err = read_some(b->file, b->version, b->from, (struct extent){at, end}, &some);
        b->unread = err != OK;
        if (err != OK || all_zeros(some))
            continue;
        struct fs_op *op = ask(b->file, FS_WRITE, b->ino, b->to);
        op->offset = at;
        op->value = some;
        op->length = some.len;
        err = errand_do(b->file->errand);
    }
    return err;
}

/* As lseek(2), but it finds the size if there is no more data. */
static enum err seek(struct bringing *b, int whence, uint64_t from, uint64_t *found)
{
    struct fs_op *op = ask(b->file, FS_SEEK, b->version->ino, b->from);
    op->offset = from;
    op->flags = (uint32_t)whence;
    const enum err err = errand_do(b->file->errand);
    *found = err == OK ? errand_result(b->file->errand)->offset : b->version->size;
    b->unread = err != OK && err != ERR_NXIO;
    return b->unread ? err : OK;
}

/* Holes stay holes, and cost nothing. */
static enum err copy(struct bringing *b)
{
    enum err err = OK;
    for (uint64_t data, hole = 0; err == OK && hole < b->version->size;) {
        err = seek(b, SEEK_DATA, hole, &data);
        if (err == OK)
            err = seek(b, SEEK_HOLE, data, &hole);
        if (err == OK)
            err = copy_range(b, data, hole);
    }
    return err;
}

/* It is a version again, that began from the one that it was. What was removed goes on with the
 * numbers that it had. */
static enum err finish(struct bringing *b)
{
    char machine[CLOSED_BY_MAX] = "";
    gethostname(machine, sizeof machine - 1);
    struct fs_op *op = ask(b->file, FS_SETATTR, b->ino, b->to);
    op->set = FS_SET_SIZE | FS_SET_MTIME_NOW;
    op->attr.size = b->version->size;
    if (b->version->last) {
        op->set |= FS_SET_CLOSED;
        op->name = bytes_from(machine[0] ? machine : "localhost");
        op->length = b->version->number ? b->version->number + 1 : 0;
        op->ino2 = b->file->ino;
        op->base_version = b->version->last;
    }
    enum err err = errand_do(b->file->errand);
    b->number = err == OK && b->version->last ? errand_result(b->file->errand)->version_number : 0;
    return err;
}

/* A dry run takes the first step, which needs the same permissions, and rolls it back. */
static enum err bring(struct bringing *b, bool is_dry)
{
    b->to = new_txn();
    ask(b->file, FS_BEGIN, 0, b->to);
    enum err err = errand_do(b->file->errand);
    if (err != OK)
        return err;
    err = b->file->gone ? make_anew(b) : empty(b);
    if (err == OK && !is_dry)
        err = copy(b);
    if (err == OK && !is_dry)
        err = finish(b);
    ask(b->file, err == OK && !is_dry ? FS_COMMIT : FS_ROLLBACK, 0, b->to);
    enum err ended = errand_do(b->file->errand);
    return err == OK ? ended : err;
}

static int not_brought(const struct past_file *file, const char *text, enum err err)
{
    const char *path = shell_word(file->path);
    switch (err) {
    case ERR_ABORTED:
    case ERR_SNAPSHOT_GONE:
    case ERR_EXIST:
        return complain("%s was not restored: another program changed it meanwhile. Try again",
                        file->path);
    case ERR_NOTSUP:
    case ERR_LIMIT:
        return complain("%s cannot be restored atomically (%s). Copy the version instead: pactfs "
                        "version show %s %s > FILE",
                        file->path, err_text(err), path, text);
    case ERR_IO:
    case ERR_UNSURE:
        complain("it is not known whether %s was restored. Check with: pactfs version list %s",
                 file->path, path);
        return EXIT_UNKNOWN;
    default:
        return complain("%s was not restored: %s", file->path, err_text(err));
    }
}

static int restore(const struct arguments *arguments, const struct past_file *file,
                   const char *text, struct file_version *version)
{
    struct bringing b = {.file = file, .version = version};
    enum err err = open_version(file, version, &b.from);
    b.unread = err != OK;
    if (err == OK)
        err = bring(&b, dry_run(arguments));
    if (err == OK && dry_run(arguments))
        return dry_run_report(arguments, NULL, "%s %s with the %llu bytes of its version %s",
                              file->gone ? "create" : "overwrite", file->path,
                              (unsigned long long)version->size, text);
    if (err != OK)
        return b.unread ? not_read(file, text, err) : not_brought(file, text, err);
    if (option_given(arguments, "--json"))
        print_json(json_pack("{s:b, s:s, s:o, s:s, s:I}", "ok", 1, "volume", file->volume.id.name,
                             "path", json_name(file->path), "restored", text, "number",
                             (json_int_t)b.number));
    else if (b.number && strspn(text, "0123456789") == strlen(text))
        printf("restored %s from version %s; it is now version %llu\n", file->path, text,
               (unsigned long long)b.number);
    else if (b.number)
        printf("restored %s as of %s; it is now version %llu\n", file->path, text,
               (unsigned long long)b.number);
    else
        printf("restored %s as of %s\n", file->path, text);
    return EXIT_DONE;
}

/* --- the verbs --- */

enum version_verb { VERSION_LIST, VERSION_SHOW, VERSION_RESTORE };

static int run(const struct arguments *arguments, enum version_verb verb)
{
    const char *chosen = arguments->words[1];
    struct past_file file = {.errand = NULL};
    struct file_version version;
    int code = open_file(arguments, &file);
    if (code == EXIT_DONE && verb != VERSION_LIST)
        code = choose(&file, chosen, &version);
    if (code == EXIT_DONE)
        code = verb == VERSION_LIST   ? list(arguments, &file)
               : verb == VERSION_SHOW ? show(&file, chosen, &version)
                                      : restore(arguments, &file, chosen, &version);
    if (errand_close(file.errand) != OK && code == EXIT_DONE && verb == VERSION_RESTORE)
        code = complain("the restored %s may not be durable. Check with: pactfs status", file.path);
    volume_ref_free(&file.volume);
    return code;
}

int command_version_list(const struct arguments *arguments)
{
    return run(arguments, VERSION_LIST);
}

int command_version_show(const struct arguments *arguments)
{
    return run(arguments, VERSION_SHOW);
}

int command_version_restore(const struct arguments *arguments)
{
    return run(arguments, VERSION_RESTORE);
}
