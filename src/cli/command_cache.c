/* SPDX-License-Identifier: MIT
 *
 * command_cache.c: pactfs cache: the disk caches of a home, and the unpublished changes in them.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/caches.h"
#include "admin/cell_client.h"
#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "cli/cli.h"
#include "core/base/assert.h"
#include "io/cache/draft.h"
#include "io/json.h"
#include "io/nofollow.h"
#include "node/mount/time_text.h"

struct command_state {
    const struct arguments *arguments;
    const char *home;
    json_t *caches;
};

static struct disk *disk_of(const struct command_state *state, const json_t *cache)
{
    return disk_new(&(struct disk_place){.home = state->home, .uuid = answer_text(cache, "uuid")});
}

static int succeed(const struct command_state *state)
{
    if (option_given(state->arguments, "--json"))
        print_json(json_pack("{s:b}", "ok", 1));
    return EXIT_DONE;
}

/* Keeps those of one volume. A deleted volume and its successor have the same name. */
static int select_volume(struct command_state *state, const char *volume)
{
    for (size_t i = json_array_size(state->caches); i-- > 0;) {
        const json_t *cache = json_array_get(state->caches, i);
        if (strcmp(answer_text(cache, "volume"), volume) != 0 &&
            strcmp(answer_text(cache, "uuid"), volume) != 0)
            json_array_remove(state->caches, i);
    }
    return json_array_size(state->caches)
               ? EXIT_DONE
               : complain(
                     "this home has no cache of '%s'; pactfs cache list shows those that it has",
                     volume);
}

/* --- listing --- */

static void add_draft(struct table *table, const json_t *cache, const json_t *draft)
{
    char time[TIME_TEXT_MAX], changed[32];
    const char *saved = answer_text(draft, "saved"), *name = answer_text(draft, "name");
    const char *error = json_get_string(draft, "error");
    table_cell(table, "%s", answer_text(draft, "id"));
    table_cell(table, "%s", answer_text(cache, "volume"));
    table_cell(table, "%s", name[0] ? name : "?");
    table_cell(table, "%llu", answer_number(draft, "inode"));
    table_cell(table, "%s", time_print(answer_number(draft, "time") * 1000000000, time));
    print_bytes(answer_number(draft, "changed_bytes"), changed, sizeof changed);
    if (strcmp(saved, "nothing") == 0)
        table_cell(table, "nothing: the cache could not hold it");
    else if (json_get_true(draft, "cut_short"))
        table_cell(table, "up to the failed write, %s", changed);
    else if (strcmp(saved, "file") == 0)
        table_cell(table, "the whole file, %s", changed);
    else
        table_cell(table, "changes, %s", changed);
    table_cell(table, "%s", error ? error : "not closed");
}

static int list(const struct command_state *state)
{
    struct table caches = {.columns = 4, .indent = ""}, drafts = {.columns = 7, .indent = ""};
    char used[32], limit[32];
    int code = EXIT_DONE;
    if (option_given(state->arguments, "--json")) {
        print_json(json_pack("{s:b, s:O}", "ok", 1, "caches", state->caches));
        return EXIT_DONE;
    }
    for (size_t i = 0; i < json_array_size(state->caches); i++) {
        const json_t *cache = json_array_get(state->caches, i);
        const json_t *unpublished = json_object_get(cache, "unpublished");
        if (!unpublished) {
            code = complain("cannot read %s: %s", answer_text(cache, "path"),
                            answer_text(cache, "error"));
            continue;
        }
        table_cell(&caches, "%s", answer_text(cache, "volume"));
        table_cell(&caches, "%s", print_bytes(answer_number(cache, "used_bytes"), used, 32));
        table_cell(&caches, "%s", print_bytes(answer_number(cache, "limit_bytes"), limit, 32));
        table_cell(&caches, "%s", answer_text(cache, "path"));
        for (size_t k = 0; k < json_array_size(unpublished); k++)
            add_draft(&drafts, cache, json_array_get(unpublished, k));
    }
    if (caches.count)
        table_print(&caches, (const char *const[]){"VOLUME", "USED", "SIZE", "DIRECTORY"});
    else if (code == EXIT_DONE)
        printf("no caches: pactfs mount --cache SIZE makes one\n");
    if (drafts.count) {
        printf("\nUnpublished changes:\n");
        table_print(&drafts, (const char *const[]){"ID", "VOLUME", "NAME", "INODE", "WRITTEN",
                                                   "SAVED", "CAUSE"});
        say_hint("\nTo write them into a file: pactfs cache recover ID FILE\n");
    }
    return code;
}

static int clear(const struct command_state *state)
{
    if (dry_run(state->arguments))
        return dry_run_report(state->arguments, json_pack("{s:O}", "caches", state->caches),
                              "delete the cached files of %zu volumes; unpublished changes stay",
                              json_array_size(state->caches));
    for (size_t i = 0; i < json_array_size(state->caches); i++) {
        const json_t *cache = json_array_get(state->caches, i);
        struct disk *disk = disk_of(state, cache);
        enum err err = disk_clear(disk);
        disk_free(disk);
        if (err != OK)
            return complain("cannot clear %s: %s", answer_text(cache, "path"),
                            open_error(err_errno(err)));
        printf("cleared the cache of '%s'%s\n", answer_text(cache, "volume"),
               json_array_size(json_object_get(cache, "unpublished"))
                   ? "; its unpublished changes stay"
                   : "");
    }
    return succeed(state);
}

/* --- unpublished changes --- */

/* An exit code: may the changes be made in a file with these attributes? NULL: it is missing. */
static int check_target(const struct draft *draft, const char *path, const struct stat *st,
                        bool force)
{
    const struct draft_base *base = &draft->contents.base;
    bool complete = draft_is_complete(&draft->contents);
    if (draft->contents.overflowed)
        return complain("the cache could not hold these changes, but the mount's log may have "
                        "them. Mount the volume, and see: pactfs unsent list\n"
                        "Then remove this entry with: pactfs cache delete %s",
                        draft->id);
    if (st && !S_ISREG(st->st_mode))
        return complain("%s is not a regular file", path);
    if (!st && !complete)
        return complain("only the changed parts were saved, so %s must exist: name the file '%s' "
                        "(inode %llu) in the mount, or a copy made with cp -p",
                        path, base->name, (unsigned long long)base->ino);
    if (!st || force || (complete && st->st_size == 0) ||
        ((uint64_t)st->st_size == base->size &&
         (int64_t)st->st_mtim.tv_sec * 1000000000 + st->st_mtim.tv_nsec == base->mtime))
        return EXIT_DONE;
    return complain("%s is not the version on which the changes are based: its size or time "
                    "differs. %s, or add --overwrite to change it anyway",
                    path, complete ? "Name a new file" : "Name a copy of that version");
}

/* A mount publishes at fsync or close, so both can fail. */
static enum err write_target(const struct draft *draft, const char *path)
{
    int fd = open_named(path, O_WRONLY | O_CREAT, 0600);
    if (fd < 0)
        return err_from_errno(errno);
    enum err err = draft_apply(draft, fd);
    if (err == OK && fsync(fd) != 0)
        err = err_from_errno(errno);
    return close(fd) != 0 && err == OK ? err_from_errno(errno) : err;
}

static int recover(const struct arguments *arguments, const struct draft *draft)
{
    const char *path = arguments->words[1];
    struct stat st;
    INVARIANT(path != NULL);
    bool exists = stat(path, &st) == 0;
    int code =
        check_target(draft, path, exists ? &st : NULL, option_given(arguments, "--overwrite"));
    if (code == EXIT_DONE && dry_run(arguments))
        return dry_run_report(arguments, NULL, "%s %s, and remove the changes from the cache",
                              exists ? "change" : "create", path);
    enum err err = code == EXIT_DONE ? write_target(draft, path) : OK;
    if (err == ERR_CORRUPT)
        return complain("the saved data is incomplete, perhaps after a power failure; what is left "
                        "is in %s/unpublished/%s.data",
                        disk_path(draft->disk), draft->id);
    return err == OK ? code
                     : complain("cannot write %s: %s. The changes stay in the cache", path,
                                open_error(err_errno(err)));
}

static int settle_draft(const struct command_state *state, struct draft *draft)
{
    const bool recovers = state->arguments->words[1] != NULL;
    int code = recovers ? recover(state->arguments, draft) : EXIT_DONE;
    if (!recovers && dry_run(state->arguments))
        code =
            dry_run_report(state->arguments, NULL, "discard the only copy of the changes to '%s'",
                           draft->contents.base.name);
    else if (!recovers && !confirmed(state->arguments,
                                     "this discards the only copy of the changes to '%s'; pactfs "
                                     "cache recover extracts them",
                                     draft->contents.base.name))
        code = EXIT_FAILED;
    if (code != EXIT_DONE || dry_run(state->arguments)) {
        draft_close(draft);
        return code;
    }
    if (recovers)
        printf("the changes are in %s, and no longer in the cache\n", state->arguments->words[1]);
    else
        printf("discarded the changes to '%s'\n", draft->contents.base.name);
    draft_discard(draft);
    return succeed(state);
}

/* Writes the changes into the FILE behind the ID, if there is one, and removes them. */
static int settle(const struct command_state *state)
{
    const char *id = state->arguments->words[0];
    for (size_t i = 0; i < json_array_size(state->caches); i++) {
        struct disk *disk = disk_of(state, json_array_get(state->caches, i));
        struct draft *draft = NULL;
        disk_open(disk); /* a full disk is no obstacle, and anything else finds no draft */
        enum err err = disk_drafts(disk) >= 0 ? draft_open(disk, id, &draft) : ERR_NOENT;
        int code = err == OK ? settle_draft(state, draft) : EXIT_FAILED;
        disk_free(disk);
        if (err == OK)
            return code;
        if (err != ERR_NOENT)
            return complain("cannot use the changes %s: %s", id, err_text(err));
    }
    return complain(
        "there are no unpublished changes with the ID '%s'; pactfs cache list shows them", id);
}

/* --- the verbs --- */

/* `volume` NULL: the caches of all. */
static int with_caches(const struct arguments *arguments, const struct cell_home *home,
                       const char *volume, int (*verb)(const struct command_state *state))
{
    struct command_state state = {arguments, home->path, caches_list(home->path)};
    int code = volume ? select_volume(&state, volume) : EXIT_DONE;
    if (code == EXIT_DONE)
        code = verb(&state);
    json_decref(state.caches);
    return code;
}

int command_cache_list(const struct arguments *arguments, const struct cell_home *home)
{
    return with_caches(arguments, home, arguments->words[0], list);
}

int command_cache_clear(const struct arguments *arguments, const struct cell_home *home)
{
    return with_caches(arguments, home, arguments->words[0], clear);
}

int command_cache_settle(const struct arguments *arguments, const struct cell_home *home)
{
    return with_caches(arguments, home, NULL, settle);
}
