/* SPDX-License-Identifier: MIT
 *
 * command_mount.c: mount and umount, of a volume of a cell (mount [CELL/]VOLUME DIR) or of the one
 * volume of a home (mount DIR [HOME]).
 */
#include <errno.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "admin/caches.h"
#include "admin/cell_client.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/next_command.h"
#include "admin/resolve.h"
#include "admin/snapshot.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/command_salvage.h"
#include "cli/taken.h"
#include "cli/unmount_preview.h"
#include "cli/volume.h"
#include "core/registry/records.h"
#include "io/fuse/mount.h"
#include "io/fuse/mounted.h"
#include "io/json.h"
#include "mount_helper/fstab.h"
#include "mount_helper/joined.h"
#include "node/discovery/homes.h"
#include "node/mount/time_text.h"

static int create_if_missing(const struct arguments *arguments, const struct cell_home *home,
                             const char *volume)
{
    const char *owner = option_value(arguments, "--owner");
    const char *const create[] = {"volume", "create", volume, owner ? "--owner" : NULL,
                                  owner,    NULL};
    json_t *answer = NULL;
    /* A node that has just started does not know yet which volumes exist. */
    for (struct wait wait = {.interval_ms = 100, .deadline_ms = WAIT_FAILOVER_MS};
         (!answer || refusal_code(answer) == ERR_REGISTRY) && wait_next(&wait);) {
        json_decref(answer);
        answer = cell_ask(home, cell_request("volume-show", "volume", volume), CELL_ASK_MS);
    }
    int code = answer_ok(answer)                        ? EXIT_DONE
               : volume_is_absent(refusal_code(answer)) ? run_command(arguments, home->path, create)
                                                        : complain_answer(answer);
    json_decref(answer);
    return code;
}

static int mount_cell(const struct arguments *arguments, const struct cell_home *home,
                      const char *volume, const char *subdirectory)
{
    const char *dir = arguments->words[1];
    char flags[CACHES_OPTIONS_MAX];
    mount_flags_given(arguments, flags);
    struct mount_start start = {.home = home->path,
                                .volume = volume,
                                .subdirectory = subdirectory ? subdirectory
                                                             : option_value(arguments, "--subdir"),
                                .flags = flags,
                                .allow_other = option_given(arguments, "--allow-other"),
                                .committed = option_given(arguments, "--committed")};
    if (!caches_add_option(flags, option_value(arguments, "--cache")))
        return EXIT_USAGE;
    if (subdirectory && option_given(arguments, "--subdir"))
        return complain("both '%s' and --subdir name a subdirectory; leave one out",
                        arguments->words[0]);
    if (!dir && strchr(arguments->words[0], '/') && !start.subdirectory)
        dir = volume; /* CELL/VOLUME goes to ./VOLUME */
    if (!dir)
        return complain("the mount point for '%s' is missing: %s", arguments->words[0],
                        NEXT_COMMAND(arguments, .words = {[1] = "DIR"}));
    if (!record_name_sound(volume))
        return complain("'%s' is not a valid volume name; see: pactfs volume list", volume);
    if (start.committed && option_given(arguments, "--at"))
        return complain("--committed and --at cannot be combined: choose one");
    const bool fstab = option_given(arguments, "--fstab"),
               create = option_given(arguments, "--create");
    if ((fstab || create) && (start.committed || option_given(arguments, "--at")))
        return complain("--fstab and --create are for a volume's current state; leave --at and "
                        "--committed out");
    if (!create && option_given(arguments, "--owner"))
        return complain(
            "--owner is for a volume that --create makes. For an existing one, use chown");
    int code = fstab ? fstab_check(home, &start, dir) : EXIT_DONE;
    if (code == EXIT_DONE && create)
        code = create_if_missing(arguments, home, volume);
    if (code == EXIT_DONE)
        code = snapshot_or_moment(home, option_value(arguments, "--at"), &start);
    if (code != EXIT_DONE)
        return code;
    return fstab ? fstab_mount(home, &start, dir) : mount_volume(&start, dir, false);
}

static bool default_is_volume(void)
{
    char home[HOME_PATH_MAX];
    struct store_error error;
    return resolve_home(NULL, home, &error) == OK && is_volume_home(home);
}

/* FIRST/SECOND[/REST]: CELL/VOLUME[/DIR], or else VOLUME/DIR. */
struct source {
    char head[2 * RECORD_ADDR_MAX]; /* FIRST/SECOND */
    const char *rest;               /* or NULL */
};

static bool split_source(const char *word, struct source *source)
{
    const char *slash = strchr(word, '/'), *second = slash ? strchr(slash + 1, '/') : NULL;
    const size_t length = second ? (size_t)(second - word) : strlen(word);
    source->rest = second ? second + 1 : NULL;
    snprintf(source->head, sizeof source->head, "%.*s", (int)length, word);
    return slash && length < sizeof source->head;
}

/* CELL/VOLUME, and no directory for the volume of a home: such paths begin with '/', '.' or '~'
 * when they could be taken for one. */
static bool names_cell(const struct arguments *arguments)
{
    const char *first = arguments->words[0], *second = arguments->words[1];
    return strchr(first, '/') && !strchr("/.~", first[0]) && !is_volume_home(second) &&
           (second || option_given(arguments, "--home") || !default_is_volume());
}

/* The home in whose cell the word is VOLUME/DIR; NULL if it is not. A cell of that name wins. */
static struct cell_home *home_of_subdirectory(const struct arguments *arguments,
                                              char volume[RECORD_NAME_MAX])
{
    const char *word = arguments->words[0];
    const int length = (int)strcspn(word, "/");
    struct store_error error;
    if (snprintf(volume, RECORD_NAME_MAX, "%.*s", length, word) != length ||
        !record_name_sound(volume))
        return NULL;
    struct cell_home *cell = option_given(arguments, "--home")
                                 ? NULL
                                 : joined_find(&(struct joined_word){.cell = volume}, &error);
    struct cell_home *home = cell ? NULL : cell_home_look(arguments);
    free(cell);
    json_t *answer =
        home && !homes_is_cell(&home->file, volume)
            ? cell_ask(home, cell_request("volume-show", "volume", volume), CELL_ASK_MS)
            : NULL;
    const bool exists = answer && answer_ok(answer);
    json_decref(answer);
    if (!exists)
        free(home);
    return exists ? home : NULL;
}

/* As mount(8) and pactfs where take it. Without a directory it is ./VOLUME. */
static int mount_named(const struct arguments *arguments, const struct volume_place *place,
                       const char *subdirectory)
{
    const struct joined_word word = {.cell = place->cell[0] ? place->cell : "@"};
    struct store_error error = {""};
    bool named = option_given(arguments, "--home");
    struct cell_home *home = named ? cell_home_find(arguments, NULL) : joined_find(&word, &error);
    int code = EXIT_FAILED;
    if (!home && !named)
        complain("%s", error.text);
    else if (home && place->cell[0] && !homes_is_cell(&home->file, place->cell))
        complain("the home %s is in the cell '%s', not in '%s'", home->path, home->file.name,
                 place->cell);
    else if (home) {
        hint_home(home->path, may_invite(&home->file));
        code = mount_cell(arguments, home, place->volume, subdirectory);
    }
    free(home);
    return code;
}

/* False: the first word is no CELL/VOLUME[/DIR] or VOLUME/DIR. */
static bool mount_with_slash(const struct arguments *arguments, int *code)
{
    char volume[RECORD_NAME_MAX];
    struct source source;
    struct volume_place place;
    struct store_error error;
    if (!names_cell(arguments))
        return false;
    struct cell_home *home = home_of_subdirectory(arguments, volume);
    const bool found = home != NULL;
    if (home)
        *code = mount_cell(arguments, home, volume, strchr(arguments->words[0], '/') + 1);
    free(home);
    if (found)
        return true;
    if (!split_source(arguments->words[0], &source) ||
        volume_place_read(source.head, &place, &error) != OK)
        return false;
    *code = mount_named(arguments, &place, source.rest);
    return true;
}

/* False: the first word is neither a UUID nor a path in the mount of a cell's volume. A path below
 * the volume's root mounts that directory, as VOLUME/DIR does. */
static bool mount_by_identity(const struct arguments *arguments, int *code)
{
    const char *first = arguments->words[0], *second = arguments->words[1];
    struct volume_place place;
    struct store_error why;
    struct volume_ref ref;
    const bool is_uuid = volume_place_read(first, &place, &why) == OK && place.by_uuid;
    if (!second || (!is_uuid && !strchr("/.", first[0])) || is_volume_home(second) ||
        volume_find(arguments, first, RESOLVE_ANY_STATE, &ref, &why) != OK)
        return false;
    *code =
        mount_cell(arguments, ref.cell, volume_key(&ref.id), ref.inside[0] ? ref.inside + 1 : NULL);
    volume_ref_free(&ref);
    return true;
}

int command_mount(const struct arguments *arguments)
{
    const char *first = arguments->words[0], *second = arguments->words[1];
    int code;
    if (mount_by_identity(arguments, &code) || mount_with_slash(arguments, &code))
        return code;
    bool named = option_given(arguments, "--home");
    bool local = !named && (is_volume_home(second) || (!second && strchr(first, '/')));
    struct cell_home *home = local ? NULL : cell_home_look(arguments);
    if (!local && second && is_volume_home(first) && (!home || strchr(first, '/')))
        code = complain("%s is the home of a local volume, which comes last: %s", first,
                        NEXT_COMMAND(arguments, .words = {second, first}));
    else if (home)
        code = mount_cell(arguments, home, first, NULL);
    else if (named && !(home = cell_home_find(arguments, NULL))) /* it says why */
        code = EXIT_FAILED;
    else if (option_given(arguments, "--subdir"))
        code = complain(
            "--subdir is for volumes of a cell. Mount this volume whole, and use mount --bind");
    else if (option_given(arguments, "--fstab") || option_given(arguments, "--create"))
        code = complain("--fstab and --create are for volumes of a cell, and the default home "
                        "belongs to none. Join a cell first, or name its home with --home. To "
                        "mount a local volume at boot, see: man mount.pactfs");
    else if (option_given(arguments, "--committed"))
        code = complain("--committed is for volumes of a cell with replicate = bayou");
    else if (option_given(arguments, "--cache"))
        code = complain("mount --cache is for volumes of a cell; a local "
                        "volume is on this machine's disk already");
    else if (option_given(arguments, "--at"))
        code = complain("--at is for volumes of a cell. On a local volume, .snapshots/NAME in each "
                        "directory shows a snapshot");
    else if (!local && record_name_sound(first) && (second || !default_is_volume()))
        code = complain("this machine belongs to no cell, so it has no volume '%s'; join one with: "
                        "pactfs join CODE",
                        first);
    else
        code = mount_local(arguments);
    free(home);
    return code;
}

static void note_hoarded_changes(const char *home, const struct mount_entry *entry)
{
    json_t *hoard =
        entry->at[0] ? NULL : taken_find(home, entry->uuid[0] ? entry->uuid : entry->volume);
    if (answer_number(hoard, "tentative"))
        printf("the hoard has changes that the cell lacks. They stay on this machine, and are sent "
               "when the volume is mounted and the cell is reachable\n");
    json_decref(hoard);
}

static const char *mount_again(const struct arguments *arguments, const struct mount_entry *entry,
                               const char *volume, bool read_only)
{
    struct next_command next = {
        .command = "mount", .words = {volume, entry->dir}, .without = {"--home"}};
    if (entry->at[0])
        next_command_add(&next, "--at", entry->at);
    if (entry->committed)
        next_command_add(&next, "--committed", NULL);
    if (entry->subdirectory[0])
        next_command_add(&next, "--subdir", entry->subdirectory);
    if (entry->options.allow_other)
        next_command_add(&next, "--allow-other", NULL);
    mount_flags_suggest(&next, entry->options.known ? entry->options.flags : read_only ? "ro" : "");
    return next_command_text(arguments, &next);
}

static int umount_cell(const struct arguments *arguments, const char *home,
                       const struct mount_entry *entry)
{
    hint_home(home, false);
    if (dry_run(arguments))
        return unmount_preview(arguments, entry->dir);
    struct volume_id volume;
    struct mounted mounted;
    mounted_look(entry->dir, &mounted);
    json_t *answer = mounts_stop(home, entry, option_given(arguments, "--force"));
    int code = EXIT_DONE;
    if (!answer_ok(answer))
        code = complain_answer(answer);
    else if (mounts_report_missing(entry, answer) != EXIT_DONE)
        code = EXIT_FAILED;
    else if (json_get_true(answer, "was_busy"))
        printf("unmounted; programs that still use it get errors\n");
    else if (volume_is_absent(mounts_look_up(home, entry, &volume)))
        printf("unmounted; the volume '%s' is gone\n", volume.name);
    else
        printf("unmounted; the volume '%s' stays. Mount it again with: %s\n", volume.name,
               mount_again(arguments, entry, volume.name, mounted.read_only));
    if (code == EXIT_DONE)
        note_hoarded_changes(home, entry);
    json_decref(answer);
    return code;
}

bool umount_elsewhere(const struct arguments *arguments, int *code)
{
    const char *word = arguments->words[0];
    char dir[HOME_PATH_MAX], home[HOME_PATH_MAX];
    struct store_error error;
    struct mount_entry entry;
    if (!word || resolve_path(word, dir, &error) != OK)
        return false;
    if (mounts_home_of(dir, home) && mounts_find(home, dir, &entry))
        *code = umount_cell(arguments, home, &entry);
    else if (mounts_volume_at(dir, home))
        *code = umount_local(arguments, home);
    else
        return false;
    return true;
}

static bool is_dead_mount(const char *word)
{
    struct statvfs space;
    bool ours = false;
    char *dir = realpath(word, NULL);
    FILE *table = dir ? setmntent("/proc/self/mounts", "re") : NULL;
    for (const struct mntent *one; table && (one = getmntent(table));)
        if (strcmp(one->mnt_dir, dir) == 0)
            ours = strstr(one->mnt_type, ".pactfs") != NULL;
    if (table)
        endmntent(table);
    free(dir);
    return ours && statvfs(word, &space) != 0 && (errno == ENOTCONN || errno == ECONNABORTED);
}

/* Without a process, nothing says which home it was mounted from. */
static int umount_dead(const struct arguments *arguments, const char *dir)
{
    if (dry_run(arguments))
        return dry_run_report(arguments, NULL, "unmount %s, whose process has died", dir);
    if (mount_clear_stale(dir) != OK)
        return complain("the mount's process has died. As root: umount -l %s", shell_word(dir));
    printf("unmounted; the mount's process had died\n");
    return EXIT_DONE;
}

static int umount_from(const struct arguments *arguments, const struct cell_home *home)
{
    char dir[HOME_PATH_MAX];
    struct store_error error = {""};
    struct mount_entry entry;
    const char *word = arguments->words[0];
    int code;
    if (!word)
        return complain("name the mount point: pactfs umount DIR; pactfs status lists the mounts");
    if (resolve_path(word, dir, &error) != OK)
        return complain("%s", error.text);
    if (mounts_find(home->path, dir, &entry))
        return umount_cell(arguments, home->path, &entry);
    if (!option_given(arguments, "--home") && umount_elsewhere(arguments, &code))
        return code;
    if (!option_given(arguments, "--home") && is_dead_mount(word))
        return umount_dead(arguments, word);
    complain("nothing is mounted at %s from the home %s; pactfs status lists its mounts", dir,
             home->path);
    return EXIT_STOPPED;
}

static int nothing_mounted(const char *word)
{
    complain(
        "%s is neither a PactFS mount nor the home of a volume; pactfs status lists the mounts",
        word);
    return EXIT_STOPPED;
}

struct named_mounts {
    const struct volume_id *volume;
    struct mount_entry last;
    unsigned count;
};

static void count_mount(void *ctx, const struct mount_entry *entry)
{
    struct named_mounts *named = ctx;
    if (!entry->runs || !mounts_shows(entry, named->volume) || !mount_is_point(entry->dir))
        return;
    named->last = *entry;
    named->count++;
}

/* False: the word names no mounted volume. An existing path never does: it is a mount point or
 * nothing, so that a second umount of it cannot hit another mount. */
static bool umount_by_name(const struct arguments *arguments, int *code)
{
    const char *word = arguments->words[0];
    char home[HOME_PATH_MAX];
    struct store_error why;
    struct volume_ref ref;
    struct named_mounts named = {.volume = &ref.id};
    if (!word || strchr("/.", word[0]) || access(word, F_OK) == 0 || errno != ENOENT ||
        volume_find(arguments, word, RESOLVE_NAME_ONLY | RESOLVE_OFFLINE, &ref, &why) != OK)
        return false;
    memcpy(home, ref.home, sizeof home);
    volume_ref_mount(&ref, true, home, &named.last); /* it may have come from another cell */
    mounts_each(home, count_mount, &named);
    if (named.count == 1)
        *code = umount_cell(arguments, home, &named.last);
    else if (named.count > 1)
        *code =
            complain("the volume '%s' has %u mounts. Name the mount point, as in: %s", ref.id.name,
                     named.count, NEXT_COMMAND(arguments, .words = {named.last.dir}));
    volume_ref_free(&ref);
    return named.count > 0;
}

static int unmount(const struct arguments *arguments)
{
    const char *word = arguments->words[0];
    bool named = option_given(arguments, "--home");
    int code;
    if (umount_salvaged(arguments, &code))
        return code;
    if (!named && is_volume_home(word))
        return umount_local(arguments, word);
    if (umount_by_name(arguments, &code))
        return code;
    struct cell_home *home = named ? cell_home_find(arguments, NULL) : cell_home_look(arguments);
    if (home)
        code = umount_from(arguments, home);
    else if (named)
        code = EXIT_FAILED;
    else if (umount_elsewhere(arguments, &code))
        ; /* and that is all */
    else if (word)
        code = is_dead_mount(word) ? umount_dead(arguments, word) : nothing_mounted(word);
    else
        code = umount_local(arguments, word);
    free(home);
    return code;
}

/* The kernel has the last word on whether it has gone. */
int command_umount(const struct arguments *arguments)
{
    const char *word = arguments->words[0];
    struct mounted mounted;
    bool there = word && !is_volume_home(word) && mounted_look(word, &mounted);
    int code = unmount(arguments);
    if (code == EXIT_DONE && there && !dry_run(arguments) && mounted_still(word, &mounted))
        return complain(
            "%s is still mounted, although its process has answered. As root: umount %s", word,
            shell_word(word));
    return code;
}
