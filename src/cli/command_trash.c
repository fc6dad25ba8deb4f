/* SPDX-License-Identifier: MIT
 *
 * command_trash.c: pactfs trash: what was removed from a volume that keeps versions, and how it
 * comes back.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/snapshot.h"
#include "cli/cli.h"
#include "cli/dir_path.h"
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/wire/listings.h"
#include "io/json_name.h"
#include "node/mount/time_text.h"

#define LIST_MOST 100000u
#define DEEP_MOST 2048u                 /* directories in each other */
#define PAGE      1024u                 /* names asked for at once */
#define PAUSE_NS  UINT64_C(60000000000) /* what was removed longer before was meant by itself */

struct removed {
    uint64_t dir, ino, size, ns; /* ns: when */
    uint64_t begun_ns;           /* of a directory: when that began, with what was in it */
    bool is_dir;
    char *name, *path;
};

struct trash {
    struct store_error lack; /* why the contract can keep nothing; or empty */
    struct removed *all;
    uint32_t count, room;
    bool more;             /* older ones were left out */
    struct removed **dirs; /* by their inode numbers */
    uint32_t dir_count;
    struct dir_paths paths;
};

/* --- what was removed --- */

static int latest_first(const void *a, const void *b)
{
    const struct removed *x = a, *y = b;
    return (x->ns < y->ns) - (x->ns > y->ns);
}

static void sort(struct trash *trash)
{
    if (trash->count)
        qsort(trash->all, trash->count, sizeof *trash->all, latest_first);
    trash->more |= trash->count > LIST_MOST;
    while (trash->count > LIST_MOST)
        free(trash->all[--trash->count].name);
}

static void take_page(struct trash *trash, const struct fs_result *result)
{
    for (uint32_t i = 0; i < result->entry_count; i++) {
        const struct trash_entry entry = trash_entry_decode(&result->entries[i]);
        trash->all = grow(trash->all, trash->count, &trash->room, sizeof *trash->all);
        trash->all[trash->count++] = (struct removed){
            .dir = entry.dir,
            .ino = entry.attr.ino,
            .size = entry.attr.size,
            .ns = entry.removed_ns,
            .begun_ns = entry.removed_ns,
            .is_dir = S_ISDIR(entry.attr.mode),
            .name = allocated(strndup((const char *)entry.name.data, entry.name.len))};
    }
    if (trash->count > 2 * LIST_MOST)
        sort(trash);
}

static enum err read_all(struct trash *trash)
{
    uint64_t ino = 0, sub = 0;
    bool end = false;
    enum err err = OK;
    while (!end && !err) {
        struct fs_op *op = &errand_request(trash->paths.errand)->op;
        op->code = FS_READDIR;
        op->ino = FS_TRASH_INO;
        op->from_ino = ino;
        op->from_sub = sub;
        op->length = PAGE;
        err = errand_do(trash->paths.errand);
        const struct fs_result *result = errand_result(trash->paths.errand);
        if (!err)
            take_page(trash, result);
        ino = result->next_ino;
        sub = result->next_sub;
        end = result->end;
    }
    sort(trash);
    return err;
}

/* --- where it was --- */

static int by_inode(const void *a, const void *b)
{
    const struct removed *x = *(struct removed *const *)a, *y = *(struct removed *const *)b;
    return (x->ino > y->ino) - (x->ino < y->ino);
}

static void note_dirs(struct trash *trash)
{
    trash->dirs = allocated(malloc(sizeof(void *) * (trash->count + 1)));
    for (uint32_t i = 0; i < trash->count; i++)
        if (trash->all[i].is_dir)
            trash->dirs[trash->dir_count++] = &trash->all[i];
    if (trash->dir_count)
        qsort(trash->dirs, trash->dir_count, sizeof *trash->dirs, by_inode);
}

static struct removed *find_dir(const struct trash *trash, uint64_t ino)
{
    struct removed wanted = {.ino = ino}, *key = &wanted;
    struct removed **one = trash->dir_count ? bsearch(&key, trash->dirs, trash->dir_count,
                                                      sizeof *trash->dirs, by_inode)
                                            : NULL;
    return one ? *one : NULL;
}

/* Who removes a tree removes what is in it first. So it comes back as it was before the first of
 * that; the latest come first here. */
static void find_beginnings(const struct trash *trash)
{
    for (uint32_t i = 0; i < trash->count; i++) {
        uint64_t ns = trash->all[i].ns, dir = trash->all[i].dir;
        struct removed *above;
        for (unsigned depth = 0; depth < DEEP_MOST && (above = find_dir(trash, dir)); depth++) {
            if (ns < above->begun_ns && above->begun_ns - ns < PAUSE_NS)
                above->begun_ns = ns;
            dir = above->dir;
        }
    }
}

/* Of a directory that is there, or was; NULL: it cannot be found any more. */
static const char *path_of(struct trash *trash, uint64_t dir, unsigned depth)
{
    const struct inode_path *known = inode_paths_find(&trash->paths.known, dir);
    const struct removed *one = known ? NULL : find_dir(trash, dir);
    if (known || !one)
        return known ? known->path : dir_path(&trash->paths, dir);
    const char *above = depth < DEEP_MOST ? path_of(trash, one->dir, depth + 1) : NULL;
    return inode_paths_note(&trash->paths.known, dir, above, one->name);
}

/* --- saying it --- */

/* The last moment at which it was there, with all that was removed with it: for --at. */
static const char *moment_before(const struct removed *one, char buf[TIME_TEXT_MAX])
{
    uint64_t us = one->begun_ns / 1000 - 1;
    snprintf(buf, TIME_TEXT_MAX, "@%llu.%06llu", (unsigned long long)us / 1000000,
             (unsigned long long)us % 1000000);
    return buf;
}

static void print_all(const struct trash *trash)
{
    static const char *const heads[] = {"REMOVED", "SIZE", "--at", "PATH"};
    char when[TIME_TEXT_MAX], before[TIME_TEXT_MAX], size[32];
    struct table table = {.columns = 4};
    for (uint32_t i = 0; i < trash->count; i++) {
        const struct removed *one = &trash->all[i];
        table_cell(&table, "%s", time_print(one->ns, when));
        table_cell(&table, "%s", one->is_dir ? "" : print_bytes(one->size, size, sizeof size));
        table_cell(&table, "%s", moment_before(one, before));
        table_cell(&table, "%s%s", shell_word(one->path), one->is_dir ? "/" : "");
    }
    table_print(&table, heads);
}

static json_t *as_json(const struct trash *trash, const char *volume)
{
    char when[TIME_TEXT_MAX], before[TIME_TEXT_MAX];
    json_t *list = json_array();
    for (uint32_t i = 0; i < trash->count; i++) {
        const struct removed *one = &trash->all[i];
        json_array_append_new(list, json_pack("{s:o, s:I, s:b, s:s, s:I, s:s}", "path",
                                              json_name(one->path), "size", (json_int_t)one->size,
                                              "directory", one->is_dir, "removed",
                                              time_print(one->ns, when), "ns", (json_int_t)one->ns,
                                              "at", moment_before(one, before)));
    }
    return json_pack("{s:b, s:s, s:o}", "ok", 1, "volume", volume, "removed", list);
}

static void say_way_back(const struct trash *trash, const struct volume_ref *ref)
{
    const char *volume = ref->id.name;
    char dir[HOME_PATH_MAX], before[TIME_TEXT_MAX], path[HOME_PATH_MAX + 4096];
    if (!trash->count && trash->lack.text[0]) {
        puts(trash->lack.text);
        return;
    }
    if (!trash->count) {
        say_hint("the trash of '%s' is empty. It holds removed files only while versions are on; "
                 "see: pactfs explain %s\n",
                 volume, volume);
        return;
    }
    if (trash->more)
        say_hint("\nThese are the latest %u; there are older ones.\n", LIST_MOST);
    if (strncmp(trash->all[0].path, "/?/", 3) == 0) {
        puts("\n/? stands for directories whose names are hidden from you, or unknown. Restore "
             "such\n"
             "a file by its former path, or ask root.");
        return;
    }
    snprintf(path, sizeof path, "%s%s", volume_ref_dir(ref, dir) ? dir : "DIR", trash->all[0].path);
    say_hint("\nTo restore the first: pactfs restore %s --at %s\n", shell_word(path),
             moment_before(&trash->all[0], before));
}

/* --- all of it --- */

static void name_paths(struct trash *trash, const struct volume_ref *ref)
{
    uint64_t named;
    /* The user may be unable to list the directories above the named one. */
    (void)dir_paths_walk(&trash->paths, ref->inside, &named);
    note_dirs(trash);
    find_beginnings(trash);
    for (uint32_t i = 0; i < trash->count; i++) {
        const char *above = path_of(trash, trash->all[i].dir, 0);
        trash->all[i].path = path_below(above, trash->all[i].name);
    }
}

static void trash_free(struct trash *trash)
{
    for (uint32_t i = 0; i < trash->count; i++) {
        free(trash->all[i].name);
        free(trash->all[i].path);
    }
    inode_paths_free(&trash->paths.known);
    free(trash->all);
    free(trash->dirs);
}

static int list_trash(const struct arguments *arguments, const struct volume_ref *ref)
{
    const char *volume = ref->id.name;
    struct trash trash = {.paths.errand = volume_errand(ref)};
    int code = trash.paths.errand ? EXIT_DONE : EXIT_FAILED;
    enum err err = trash.paths.errand ? read_all(&trash) : OK;
    if (trash.paths.errand)
        errand_offers(trash.paths.errand, FEATURE_VERSIONS, &trash.lack);
    if (err != OK && trash.lack.text[0])
        code = complain("%s", trash.lack.text);
    else if (err != OK)
        code = complain("cannot list the trash of '%s': %s", volume, err_text(err));
    if (code == EXIT_DONE)
        name_paths(&trash, ref);
    errand_close(trash.paths.errand);
    if (code == EXIT_DONE && option_given(arguments, "--json")) {
        print_json(as_json(&trash, volume));
    } else if (code == EXIT_DONE) {
        if (trash.count)
            print_all(&trash);
        say_way_back(&trash, ref);
    }
    trash_free(&trash);
    return code;
}

int command_trash(const struct arguments *arguments)
{
    char dir[HOME_PATH_MAX];
    struct volume_ref ref;
    int code =
        volume_resolve(arguments, arguments->words[0], RESOLVE_LOCAL | RESOLVE_RELAYED, &ref);
    if (code == EXIT_DONE && ref.kind != REF_LOCAL_VOLUME)
        code = list_trash(arguments, &ref);
    else if (code == EXIT_DONE)
        code = complain(
            "%s is a local volume, which has no trash. Look in its snapshots: ls %s/.snapshots",
            arguments->words[0], volume_ref_dir(&ref, dir) ? shell_word(dir) : "DIR");
    volume_ref_free(&ref);
    return code;
}
