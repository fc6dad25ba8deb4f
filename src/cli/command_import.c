/* SPDX-License-Identifier: MIT
 *
 * command_import.c: `pactfs volume import`, which copies a local volume into a cell. It restores
 * each snapshot and then the present state from a stream of backups (backup/stream.h).
 *
 * Invariants
 *   IM1  The new volume gets its name only if it has everything, and the source has not changed.
 *   IM2  One import of a source runs at a time, because each erases what another has begun.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/file.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "admin/hint.h"
#include "backup/replay.h"
#include "backup/settings.h"
#include "backup/snapshots.h"
#include "backup/stream.h"
#include "cli/cli.h"
#include "cli/import_target.h"
#include "cli/restore_snapshots.h"
#include "cli/volume.h"
#include "core/base/assert.h"
#include "core/contract/traits.h"
#include "io/json.h"

#define TOLD 20u /* files that were not copied, by name */

struct import {
    const char *const *keys; /* KEY=VALUE, ended by NULL */
    struct place place;
    struct source source;
    json_t *settings, *snapshots;
    struct import_target target;
    struct backup_stream stream;
    struct restore restore;
    struct chain *state; /* that the target has; or NULL */
};

/* --- before anything is created --- */

/* A volume that was started for this command refuses mounts. */
static int check_read_only(const struct place *place)
{
    struct home_state state;
    struct statvfs mount;
    home_load_state(place->home, &state);
    if (place->started || !state.mount[0] ||
        (statvfs(state.mount, &mount) == 0 && (mount.f_flag & ST_RDONLY)))
        return EXIT_DONE;
    return complain("programs can still write to %s, and the new volume would lack their changes. "
                    "Stop the local volume first: pactfs down %s",
                    state.mount, shell_word(place->home));
}

static int read_source(struct import *im)
{
    struct text omitted = {0};
    bool too_many;
    im->settings = settings_collect(&im->place, &im->source, &omitted, &too_many);
    const enum err err = snapshots_of_source(&im->source, &im->snapshots);
    int code = EXIT_DONE;
    if (omitted.len)
        code = complain("the new volume would be incomplete.%s", text_string(&omitted));
    else if (err != OK)
        code = complain("the snapshots cannot be listed: %s. Stop the local volume, and try again",
                        err_text(err));
    text_free(&omitted);
    return code;
}

static bool names_size(const char *const *keys)
{
    for (; *keys; keys++)
        if (strncasecmp(*keys, "size", strlen("size")) == 0)
            return true;
    return false;
}

/* `size` is the only key that a local volume can choose. */
static int choose_contract(struct import *im)
{
    struct contract local, *contract = &im->target.contract;
    struct contract_fault fault;
    struct store_error why;
    if (contract_parse(bytes_from(answer_text(im->settings, "contract")), &local, &fault) != OK)
        return complain("the local volume's contract is not valid: %s", fault.text);
    if (!contract->size_bytes && !names_size(im->keys))
        contract->size_bytes = local.size_bytes;
    if ((json_array_size(im->snapshots) &&
         contract_offers(contract, FEATURE_SNAPSHOTS, im->target.name, &why) != OK) ||
        (json_array_size(json_object_get(im->settings, "quotas")) &&
         contract_offers(contract, FEATURE_QUOTAS, im->target.name, &why) != OK))
        return complain("that contract cannot hold all that the local volume has, because %s",
                        why.text);
    return EXIT_DONE;
}

/* --- copying --- */

static void on_trouble(void *ctx, const char *path, const char *what)
{
    const struct import *im = ctx;
    backup_progress(NULL);
    if (im->restore.troubles <= TOLD)
        fprintf(stderr, "pactfs: %s: %s\n", shell_word(path), what);
}

static void on_progress(void *ctx, const struct restore *restore)
{
    (void)ctx;
    backup_progress_of(restore->files, restore->bytes, restore->total);
}

static void replace_state(struct import *im, struct chain *next)
{
    if (im->state)
        chain_free(im->state);
    free(im->state);
    im->state = next;
}

static int check_whole(const struct restore *r)
{
    if (r->troubles)
        return complain("%llu files or directories could not be copied",
                        (unsigned long long)r->troubles);
    return r->strangers || r->attributes
               ? complain("some owners or extended attributes could not be set; import as root")
               : EXIT_DONE;
}

/* `snapshot` 0: the present state. */
static int copy_state(struct import *im, uint64_t snapshot)
{
    struct store_error error = {""};
    struct restore *r = &im->restore;
    r->chain = zalloc(sizeof *r->chain);
    enum err err = backup_stream_begin(&im->stream, snapshot, im->state, r->chain, &error);
    if (err == OK) {
        r->bytes = 0;
        r->total = im->state ? 0 : restore_total(&r->chain->tree);
        err = im->state ? replay_run(r, im->state, &error) : restore_run(r, &error);
        err = backup_stream_end(&im->stream, r->chain, err, &error);
    }
    backup_progress(NULL);
    if (err != OK) {
        free(r->chain);
        return complain_error(&error, err);
    }
    replace_state(im, r->chain);
    return check_whole(r);
}

static int copy_snapshots(struct import *im)
{
    if (json_array_size(im->snapshots) && !restore_can_take_snapshots(im->target.dir))
        return complain("the snapshots need a contract with share = unix; choose another one");
    for (size_t i = 0; i < json_array_size(im->snapshots); i++) {
        const json_t *snapshot = json_array_get(im->snapshots, i);
        if (copy_state(im, snapshot_state(snapshot)) != EXIT_DONE ||
            !restore_take_snapshot(im->target.dir, snapshot_name(snapshot)))
            return EXIT_FAILED;
    }
    return EXIT_DONE;
}

/* IM1: a running volume may have been mounted meanwhile, or be writable through a bind mount. */
static int check_unchanged(struct import *im)
{
    json_auto_t *snapshots = NULL;
    bool changed = false;
    backup_place_sync(&im->place);
    enum err err = backup_stream_find_change(&im->stream, &changed);
    if (err == OK)
        err = snapshots_of_source(&im->source, &snapshots);
    if (err != OK)
        return complain("the local volume cannot be read: %s", err_text(err));
    if (changed || !json_equal(snapshots, im->snapshots))
        return complain("the local volume was changed during the import. Stop it first: pactfs "
                        "down %s",
                        shell_word(im->place.home));
    return EXIT_DONE;
}

static int fill(struct import *im)
{
    im->stream.source = &im->source;
    im->restore = (struct restore){.dir = im->target.dir,
                                   .piped = true,
                                   .never_resumed = true,
                                   .trouble = on_trouble,
                                   .progress = on_progress,
                                   .ctx = im};
    int code = import_target_open(&im->target, im->place.uuid);
    if (code == EXIT_DONE)
        code = copy_snapshots(im);
    if (code == EXIT_DONE)
        code = copy_state(im, 0);
    if (code == EXIT_DONE)
        code = settings_apply_quotas(im->settings, &im->state->tree, im->target.dir);
    if (code == EXIT_DONE)
        code = check_unchanged(im);
    if (code == EXIT_DONE)
        return import_target_commit(&im->target);
    import_target_abort(&im->target);
    return complain("nothing was imported");
}

/* --- the command --- */

static void print_imported(const struct import *im)
{
    char size[32];
    const char *name = im->target.name;
    const uint64_t bytes = restore_total(&im->state->tree);
    const size_t snapshots = json_array_size(im->snapshots),
                 quotas = json_array_size(json_object_get(im->settings, "quotas"));
    if (option_given(im->target.arguments, "--json")) {
        print_json(json_pack("{s:b, s:s, s:s, s:o, s:o, s:o, s:o}", "ok", 1, "name", name, "uuid",
                             im->target.id.uuid, "files", json_number(im->restore.files), "bytes",
                             json_number(bytes), "snapshots", json_number(snapshots), "quotas",
                             json_number(quotas)));
        return;
    }
    printf("volume '%s' is imported: %llu files with %s of data, %zu snapshots, %zu quotas\n", name,
           (unsigned long long)im->restore.files, print_bytes(bytes, size, sizeof size), snapshots,
           quotas);
    printf("  Inode numbers, change times (ctime) and the snapshots' own times are new.\n");
    say_hint("  mount it:  pactfs mount %s DIR\n", name);
}

static int import_open_source(struct import *im)
{
    int code = read_source(im);
    if (code == EXIT_DONE)
        code = choose_contract(im);
    if (code == EXIT_DONE)
        code = fill(im);
    if (code == EXIT_DONE)
        print_imported(im);
    replace_state(im, NULL);
    backup_stream_free(&im->stream);
    json_decref(im->settings);
    json_decref(im->snapshots);
    return code;
}

static int import_place(struct import *im)
{
    if (im->place.of_cell)
        return complain(
            "that word also means the cell's volume '%s'; name the home by its full path",
            im->place.volume);
    if (import_target_check(&im->target) != EXIT_DONE || check_read_only(&im->place) != EXIT_DONE)
        return EXIT_FAILED;
    int code;
    const int lock = open(im->place.home, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) != 0) { /* IM2 */
        code = complain("%s cannot be locked: %s", im->place.home,
                        errno == EWOULDBLOCK ? "another import reads it" : strerror(errno));
    } else {
        backup_place_sync(&im->place);
        const enum err err = source_open(&im->source, im->place.home, NULL);
        code = err == OK ? import_open_source(im) : complain_error(&im->source.error, err);
        source_free(&im->source);
    }
    if (lock >= 0)
        close(lock);
    return code;
}

int command_import(const struct arguments *arguments)
{
    const char *second = arguments->words[1];
    const bool is_named = second && !strchr(second, '=');
    if (!is_volume_home(arguments->words[0]))
        return complain("%s is not the home of a local volume; name the directory that you gave to "
                        "pactfs up. To copy any other tree, use rsync",
                        shell_word(arguments->words[0]));
    struct cell_home *home = cell_home_find(arguments, NULL);
    if (!home)
        return EXIT_FAILED;
    struct import *im = zalloc(sizeof *im);
    im->keys = arguments->words + (is_named ? 2 : 1);
    im->target = (struct import_target){
        .arguments = arguments, .home = home, .name = is_named ? second : im->place.volume};
    signal(SIGPIPE, SIG_IGN); /* the stream's reader may give up */
    int code = volume_wished_new(arguments, im->keys, &im->target.contract);
    if (code == EXIT_DONE)
        code = backup_place_find(arguments, &im->place);
    hint_home(home->path, may_invite(&home->file));
    if (code == EXIT_DONE)
        code = import_place(im);
    backup_place_leave(&im->place);
    free(im);
    free(home);
    return code;
}
