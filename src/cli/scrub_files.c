/* SPDX-License-Identifier: MIT
 *
 * scrub_files.c: see scrub_files.h. A read of a lost chunk fails only after a timeout, so several
 * files are read at a time, and each only up to its first error.
 */
#include "cli/scrub_files.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/admin.h"
#include "backup/source.h"
#include "core/base/assert.h"
#include "core/client/snapshots.h"
#include "core/contract/traits.h"
#include "io/json.h"
#include "io/json_name.h"

#define AT_ONCE      32u
#define PAGE_ENTRIES 256u

/* A file or directory, and the next operation on it. */
struct item {
    struct item *next;
    struct fs_op op;
    struct ask *ask;
    uint64_t size;
    bool sparse;
    char path[]; /* from the volume's root, which is "" */
};

struct scan {
    struct source source;
    struct snapshots_view view;
    struct item *stack; /* waiting for their next operation */
    json_t *list;       /* with --json */
    uint64_t files, bytes, unreadable, denied;
    enum err err; /* that is not about one file, and ends the scan */
};

static void push(struct scan *scan, struct item *item)
{
    item->next = scan->stack;
    scan->stack = item;
}

static void push_entries(struct scan *scan, const struct item *dir, const struct fs_result *page)
{
    for (uint32_t i = 0; i < page->entry_count; i++) {
        const struct fs_entry *entry = &page->entries[i];
        size_t above = strlen(dir->path);
        if (entry->cookie <= 2) /* "." and ".." */
            continue;
        struct item *item = zalloc(sizeof *item + above + entry->name.len + 2);
        char *name = item->path + above + 1;
        memcpy(item->path, dir->path, above);
        name[-1] = '/';
        memcpy(name, entry->name.data, entry->name.len);
        item->op = (struct fs_op){.code = FS_LOOKUP, .ino = dir->op.ino, .name = bytes_from(name)};
        push(scan, item);
    }
}

/* Each of these sets the item's next operation. False: there is none. */

static bool read_at(struct item *item, uint64_t offset)
{
    uint64_t left = offset < item->size ? item->size - offset : 0;
    item->op = (struct fs_op){.code = FS_READ,
                              .ino = item->op.ino,
                              .offset = offset,
                              .length = left < FS_IO_MAX ? left : FS_IO_MAX};
    return left > 0;
}

static bool continue_at(struct item *item, uint64_t offset)
{
    if (!item->sparse || offset >= item->size)
        return read_at(item, offset);
    item->op =
        (struct fs_op){.code = FS_SEEK, .ino = item->op.ino, .offset = offset, .flags = SEEK_DATA};
    return true;
}

static bool begin(struct item *item, const struct fs_attr *attr)
{
    item->op = (struct fs_op){.code = FS_READLINK, .ino = attr->ino};
    item->size = attr->size;
    item->sparse = attr->blocks < attr->size / 512;
    if (S_ISDIR(attr->mode))
        item->op = (struct fs_op){.code = FS_READDIR, .ino = attr->ino, .length = PAGE_ENTRIES};
    return S_ISREG(attr->mode) ? continue_at(item, 0) : S_ISDIR(attr->mode) || S_ISLNK(attr->mode);
}

static bool advance(struct scan *scan, struct item *item, const struct fs_result *result)
{
    switch (item->op.code) {
    case FS_LOOKUP:
        scan->files += !S_ISDIR(result->attr.mode);
        return begin(item, &result->attr);
    case FS_SEEK:
        return read_at(item, result->offset);
    case FS_READ:
        scan->bytes += result->length;
        return result->length && continue_at(item, item->op.offset + result->length);
    case FS_READDIR:
        push_entries(scan, item, result);
        if (result->entry_count)
            item->op.offset = result->entries[result->entry_count - 1].cookie;
        return result->entry_count && !result->end;
    default:
        return false;
    }
}

static void note_failure(struct scan *scan, const struct item *item, enum err err)
{
    const char *path = item->path[0] ? item->path : "/";
    if (err == ERR_NOENT || err == ERR_STALE || err == ERR_NXIO)
        return; /* it was removed meanwhile, or ends in a hole */
    if (err == ERR_ACCES || err == ERR_PERM) {
        scan->denied++;
    } else if (err == ERR_SESSION || err == ERR_SNAPSHOT_GONE || err == ERR_NO_VOLUME ||
               err == ERR_UNREACHABLE || err == ERR_CERTIFICATE) {
        scan->err = err;
    } else {
        scan->unreadable++;
        if (scan->list)
            json_array_append_new(scan->list, json_pack("{s:o, s:s}", "path", json_name(path),
                                                        "error", err_text(err)));
        else
            printf("unreadable: %s: %s\n", path, err_text(err));
    }
}

static void finish_operation(struct scan *scan, struct item *item)
{
    struct ask *ask = item->ask;
    enum err err = source_await(ask);
    if (err != OK)
        note_failure(scan, item, err);
    if (err == OK && advance(scan, item, &ask->request.result))
        push(scan, item);
    else
        free(item);
    source_done(ask);
}

static void walk(struct scan *scan)
{
    struct item *running[AT_ONCE], *root = zalloc(sizeof *root + 1);
    uint32_t count = 0;
    begin(root, &(struct fs_attr){.ino = FS_ROOT_INO, .mode = S_IFDIR});
    push(scan, root);
    while (count || scan->stack) {
        while (count < AT_ONCE && scan->stack) {
            struct item *item = scan->stack;
            scan->stack = item->next;
            if (scan->err != OK) {
                free(item);
                continue;
            }
            item->ask = source_ask(&scan->source, &item->op);
            running[count++] = item;
        }
        uint32_t at = 0;
        while (at < count && !running[at]->ask->over)
            at++;
        if (at < count) {
            struct item *item = running[at];
            running[at] = running[--count];
            finish_operation(scan, item);
        } else if (count) {
            uv_run(&scan->source.loop, UV_RUN_ONCE);
        }
    }
}

static void add_snapshots(struct scan *scan)
{
    struct store_error why;
    struct source *source = &scan->source;
    const struct fs_entry entry = {.name = bytes_from(SNAPSHOTS_NAME), .cookie = UINT64_MAX};
    if (contract_offers(&source->connection.contract, FEATURE_SNAPSHOTS, "", &why) != OK)
        return;
    struct item *root = zalloc(sizeof *root + 1);
    root->op.ino = FS_ROOT_INO;
    source->inner = snapshots_view_init(&scan->view, source->inner, 0);
    push_entries(scan, root, &(struct fs_result){.entries = &entry, .entry_count = 1});
    free(root);
}

static int conclude(const struct scan *scan)
{
    bool complete = scan->err == OK && !scan->denied;
    char bytes[32];
    if (scan->list)
        print_json(json_pack("{s:b, s:b, s:o, s:o, s:O}", "ok", 1, "complete", complete, "files",
                             json_number(scan->files), "bytes", json_number(scan->bytes),
                             "unreadable", scan->list));
    else
        printf("%s in %llu files were read; %llu cannot be read\n",
               print_bytes(scan->bytes, bytes, sizeof bytes), (unsigned long long)scan->files,
               (unsigned long long)scan->unreadable);
    if (scan->err != OK)
        complain("not all files were read: %s; see pactfs status", err_text(scan->err));
    else if (scan->denied)
        complain("this user may not read %llu files or directories; run the command as root",
                 (unsigned long long)scan->denied);
    return scan->unreadable ? EXIT_DAMAGE : complete ? EXIT_DONE : EXIT_FAILED;
}

int scrub_files(const char *home, const struct volume_id *volume, bool snapshots, bool json)
{
    struct scan *scan = zalloc(sizeof *scan);
    uint64_t at;
    scan->list = json ? json_array() : NULL;
    enum err err = source_open(&scan->source, home, volume);
    if (err == OK && !volume) /* a local volume's process serves only held states */
        err = source_hold(&scan->source, &at);
    if (err == OK && volume && snapshots)
        add_snapshots(scan);
    if (err == OK)
        walk(scan);
    int code = err == OK ? conclude(scan) : complain_error(&scan->source.error, err);
    if (err == OK && volume && !snapshots && !json)
        printf("snapshots were not read; --snapshots includes them\n");
    source_free(&scan->source);
    json_decref(scan->list);
    free(scan);
    return code;
}
