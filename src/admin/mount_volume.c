/* SPDX-License-Identifier: MIT
 *
 * mount_volume.c: mounts a volume of a cell, for pactfs mount and for mount(8). See mounts.h.
 */
#include <dirent.h>
#include <string.h>
#include <unistd.h>

#include "admin/caches.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/resolve.h"
#include "admin/wait.h"
#include "core/base/line.h"
#include "io/fuse/mount.h"
#include "io/fuse/mounted.h"
#include "node/mount/time_text.h"
#include "node/mount/unsent_file.h"

#define LOOK_MS    100u   /* between two looks at a mount that begins or ends */
#define SILENT_MS  1000u  /* so long nothing is said of that */
#define OUTCOME_MS 50000u /* and it takes no longer, beside the time for a cell that starts */

static const struct {
    const char *option, *flag;
} mount_flags[] = {{"--read-only", "ro"},  {"--nosuid", "nosuid"}, {"--nodev", "nodev"},
                   {"--noexec", "noexec"}, {"--syncfs", "syncfs"}, {"--notify", "notify"},
                   {"--ino32", "ino32"}};
#define FLAG_COUNT (sizeof mount_flags / sizeof *mount_flags)

bool refuses_local_time(const char *text)
{
    const char *fault = time_local_fault(text);
    if (fault)
        complain("'%s' %s", text, fault);
    return fault != NULL;
}

int choose_moment(const char *text, uint64_t *at_ns)
{
    uint64_t now = time_now();
    *at_ns = 0;
    if (!text)
        return EXIT_DONE;
    if (refuses_local_time(text))
        return EXIT_USAGE;
    if (!time_parse(text, now, at_ns)) {
        complain("'%s' is not a valid time; write it like '2026-12-21 09:30' (local time), "
                 "2026-12-21T09:30:00Z or '10m ago'",
                 text);
        return EXIT_USAGE;
    }
    return *at_ns > now ? complain("'%s' is in the future", text) : EXIT_DONE;
}

static bool has_flag(const char *flags, const char *flag)
{
    for (size_t length; flags && *flags; flags += length + (flags[length] == ',')) {
        length = strcspn(flags, ",");
        if (length == strlen(flag) && strncmp(flags, flag, length) == 0)
            return true;
    }
    return false;
}

/* The option of pactfs mount in which the mount differs, or NULL. A cache's size is remembered, so
 * a start without one asks for none in particular. */
static const char *differing_option(const struct mount_start *start,
                                    const struct mount_entry *entry)
{
    char flags[CACHES_OPTIONS_MAX];
    uint64_t cache_bytes = UINT64_MAX;
    snprintf(flags, sizeof flags, "%s", start->flags ? start->flags : "");
    if (start->at_ns != entry->options.at_ns || start->state != entry->options.at_state)
        return "--at";
    if (!caches_take_option(flags, &cache_bytes) ||
        (cache_bytes != UINT64_MAX && cache_bytes != entry->options.cache_bytes))
        return "--cache";
    if (geteuid() != 0 && start->allow_other != entry->options.allow_other)
        return "--allow-other";
    for (size_t i = 0; i < FLAG_COUNT; i++)
        if (has_flag(flags, mount_flags[i].flag) !=
            has_flag(entry->options.flags, mount_flags[i].flag))
            return mount_flags[i].option;
    return NULL;
}

/* Likewise for which part or state of the volume it shows, as far as every release records that. */
static const char *differing_view(const struct mount_start *start, const struct mount_entry *entry)
{
    if (strcmp(start->subdirectory ? start->subdirectory : "", entry->subdirectory) != 0)
        return "--subdir";
    if (!start->at_ns != !entry->at[0])
        return "--at";
    return start->committed != entry->committed ? "--committed" : NULL;
}

enum err mounts_look_up(const char *home, const struct mount_entry *entry, struct volume_id *out)
{
    const enum err err = volume_look_up(entry->cell_home[0] ? entry->cell_home : home,
                                        entry->uuid[0] ? entry->uuid : entry->volume, out);
    if (err != OK)
        snprintf(out->name, sizeof out->name, "%s", entry->volume);
    return err;
}

static bool has_the_name(const struct mount_start *start, const struct mount_entry *entry)
{
    return strcmp(start->volume, entry->volume) == 0 || strcmp(start->volume, entry->uuid) == 0;
}

/* Names change, and the entry learns of that late or never. So it decides only if the cell is
 * silent, and for mount(8), whose table may have a former name. */
static bool shows_the_volume(const struct mount_start *start, const struct mount_entry *entry)
{
    struct volume_id now;
    if (start->source && has_the_name(start, entry))
        return true;
    const enum err err = volume_look_up(start->home, start->volume, &now);
    return err == OK ? mounts_shows(entry, &now)
                     : !volume_is_absent(err) && has_the_name(start, entry);
}

/* mount(8), which has a source, takes a mount with other options for done, as with mount -a. */
static bool has_the_options(const struct mount_start *start, const struct mount_entry *entry)
{
    return !differing_view(start, entry) &&
           (start->source || (entry->options.known && !differing_option(start, entry)));
}

static int refuse_other_volume(const struct mount_start *start, const struct mount_entry *entry)
{
    struct volume_id mounted;
    if (volume_is_absent(mounts_look_up(start->home, entry, &mounted)))
        return complain("an earlier volume '%s', which is gone, is mounted at %s already. Unmount "
                        "it first",
                        entry->volume, start->dir);
    return complain("%s '%s' is mounted at %s already. Unmount it first",
                    strcmp(mounted.name, start->volume) == 0 ? "an earlier volume" : "the volume",
                    mounted.name, start->dir);
}

static int refuse_other_options(const struct mount_start *start, const struct mount_entry *entry)
{
    const char *option = differing_view(start, entry);
    if (!option && !entry->options.known)
        return complain("the volume '%s' is mounted at %s already, by release 0.6, so its options "
                        "cannot be compared. Upgrade the mount with: pactfs handover %s",
                        start->volume, start->dir, shell_word(start->dir));
    if (!option && start->snapshot && strcmp(start->snapshot, entry->at) == 0 &&
        (start->at_ns != entry->options.at_ns || start->state != entry->options.at_state))
        return complain("an earlier snapshot '%s' is mounted at %s already. Unmount it first",
                        entry->at, start->dir);
    return complain("the volume '%s' is mounted at %s already, and differs in %s. Unmount it, "
                    "then mount it again",
                    start->volume, start->dir, option ? option : differing_option(start, entry));
}

/* What there is at the directory, of this home. What has been unmounted and only writes back is in
 * nobody's way. */
static enum mount_state look(const struct mount_start *start, struct mount_entry *entry)
{
    if (!mounts_find(start->home, start->dir, entry))
        return MOUNT_DEAD;
    enum mount_state state = mounts_state(start->home, entry);
    return state == MOUNT_ENDING && !mount_is_point(start->dir) ? MOUNT_DEAD : state;
}

/* The same once it is no longer about to change, or has taken too long for that. */
static enum mount_state await_outcome(const struct mount_start *start, struct mount_entry *entry)
{
    enum mount_state state = MOUNT_STARTING;
    struct wait wait = {.interval_ms = LOOK_MS,
                        .deadline_ms = OUTCOME_MS + start->wait_s * UINT64_C(1000)};
    while (wait_next(&wait)) {
        state = look(start, entry);
        if (state != MOUNT_STARTING && state != MOUNT_ENDING)
            break;
        if (wait_announce(&wait, SILENT_MS))
            complain("waiting: another process is %s '%s' at %s",
                     state == MOUNT_STARTING ? "mounting" : "unmounting", entry->volume,
                     start->dir);
    }
    return state;
}

/* What was asked for is there; or something else is in the way. */
static int mounted_already(const struct mount_start *start, const struct mount_entry *entry,
                           enum mount_state state)
{
    if (state != MOUNT_MOUNTED)
        return complain("another process is still %s '%s' at %s; try again later",
                        state == MOUNT_STARTING ? "mounting" : "unmounting", entry->volume,
                        start->dir);
    if (!shows_the_volume(start, entry))
        return refuse_other_volume(start, entry);
    if (mount_flags_notify(start->flags) && !entry->notifies)
        return complain(
            "the volume '%s' is mounted at %s already, without notify. Unmount it, then "
            "mount it again",
            entry->volume, start->dir);
    struct mounted mounted;
    if (mount_flags_read_only(start->flags) && mounted_look(start->dir, &mounted) &&
        !mounted.read_only)
        return complain("the volume '%s' is mounted at %s already, and is writable. Unmount it, "
                        "then mount it again",
                        entry->volume, start->dir);
    return has_the_options(start, entry) ? EXIT_DONE : refuse_other_options(start, entry);
}

/* Two began at the same time, and the other was faster. */
static bool was_overtaken(const struct mount_start *start)
{
    struct mount_entry entry;
    return await_outcome(start, &entry) == MOUNT_MOUNTED && has_the_options(start, &entry) &&
           shows_the_volume(start, &entry);
}

static void print_mounted(const struct mount_start *start)
{
    char when[TIME_TEXT_MAX];
    printf("volume '%s%s%s' is mounted at %s", start->volume, start->subdirectory ? "/" : "",
           start->subdirectory ? start->subdirectory : "", start->dir);
    if (start->snapshot)
        printf(": snapshot %s, read-only", start->snapshot);
    else if (start->at_ns)
        printf(": as of %s, read-only", time_print(start->at_ns, when));
    else if (start->committed)
        printf(": committed changes only, read-only");
    else if (mount_flags_read_only(start->flags))
        printf(", read-only");
    printf("\n");
}

static bool has_kept_changes(const struct mount_start *start)
{
    char path[HOME_PATH_MAX + 16];
    struct unsent_name name;
    bool found = false;
    snprintf(path, sizeof path, "%s/" UNSENT_FOLDER, start->home);
    DIR *dir = opendir(path);
    if (!dir)
        return false;
    for (const struct dirent *one; !found && (one = readdir(dir));)
        found = unsent_name_parse(one->d_name, &name) && !name.is_journal &&
                strcmp(name.volume, start->volume) == 0;
    closedir(dir);
    return found;
}

static void warn_of_saved_changes(const struct mount_start *start)
{
    caches_warn(start->home, start->volume);
    if (has_kept_changes(start))
        complain("this machine keeps unsent changes to '%s'; see: pactfs unsent list",
                 start->volume);
}

static int start_mount(const struct mount_start *start, bool quiet)
{
    int code = EXIT_DONE;
    json_t *answer = mounts_start(start, NULL);
    if (answer_ok(answer) && !quiet)
        print_mounted(start);
    else if (answer && !answer_ok(answer))
        code = was_overtaken(start) ? EXIT_DONE : complain_answer(answer);
    else if (!answer)
        code = complain("the mount's process exited during start-up; its log is in %s/mounts",
                        start->home);
    if (answer_ok(answer))
        warn_of_saved_changes(start);
    json_decref(answer);
    return code;
}

int mount_volume(struct mount_start *start, const char *where, bool quiet)
{
    char dir[HOME_PATH_MAX], subdirectory[SUBDIRECTORY_MAX] = "";
    struct store_error error = {""};
    struct mount_entry entry;
    bool made = false;
    if (resolve_path(where, dir, &error) != OK)
        return complain("%s", error.text);
    if (start->subdirectory &&
        subdirectory_parse(start->subdirectory, subdirectory, &error) != OK) {
        complain("%s", error.text);
        return EXIT_USAGE;
    }
    start->subdirectory = subdirectory[0] ? subdirectory : NULL;
    start->dir = dir;
    start->apart = start->source != NULL; /* services of their own end what they have begun */
    enum mount_state state = await_outcome(start, &entry);
    if (state != MOUNT_DEAD) {
        const int code = mounted_already(start, &entry, state);
        if (code == EXIT_DONE && !quiet && !start->source)
            printf("volume '%s' is mounted at %s already\n", start->volume, dir);
        return code;
    }
    if (path_inside(start->home, dir))
        return complain("the home %s lies inside %s and would be hidden by it", start->home, dir);
    int code = start->source ? EXIT_DONE : make_mount_point(dir, &made);
    if (code == EXIT_DONE)
        code = start_mount(start, quiet);
    if (code != EXIT_DONE && made)
        rmdir(dir);
    return code;
}

void mount_flags_given(const struct arguments *arguments, char flags[MOUNT_FLAGS_MAX])
{
    struct line line = {.buf = flags, .size = MOUNT_FLAGS_MAX};
    flags[0] = 0;
    for (size_t i = 0; i < FLAG_COUNT; i++)
        if (option_given(arguments, mount_flags[i].option))
            line_add(&line, "%s%s", line.len ? "," : "", mount_flags[i].flag);
}

void mount_flags_suggest(struct next_command *next, const char *flags)
{
    for (size_t i = 0; i < FLAG_COUNT; i++)
        if (has_flag(flags, mount_flags[i].flag))
            next_command_add(next, mount_flags[i].option, NULL);
}

const char *home_start_command(const char *home)
{
    static const struct arguments none;
    struct next_command next = {.command = "up", .words = {home}};
    struct home_state state;
    home_load_state(home, &state);
    if (state.last[0])
        next_command_add(&next, "--mount", state.last);
    for (size_t i = 0; state.last[0] && i < FLAG_COUNT; i++)
        if (has_flag(state.last_flags, mount_flags[i].flag) &&
            hint_table()->takes("up", mount_flags[i].option))
            next_command_add(&next, mount_flags[i].option, NULL);
    return next_command_text(&none, &next);
}

bool mount_flags_read_only(const char *flags)
{
    return has_flag(flags, "ro");
}

bool mount_flags_ino32(const char *flags)
{
    return has_flag(flags, "ino32");
}

bool mount_flags_notify(const char *flags)
{
    return flags && strstr(flags, "notify"); /* no other flag contains the word */
}
