/* SPDX-License-Identifier: MIT
 *
 * helper.c: see helper.h.
 */
#include "mount_helper/helper.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#undef BLOCK_SIZE /* not of disks */
#include <unistd.h>

#include "admin/caches.h"
#include "admin/hint.h"
#include "admin/leaving.h"
#include "admin/mounts.h"
#include "admin/snapshot.h"
#include "admin/wait.h"
#include "io/fuse/mount.h"
#include "io/json.h"
#include "io/os/clock.h"
#include "mount_helper/background.h"
#include "mount_helper/fstab.h"
#include "mount_helper/joined.h"
#include "mount_helper/noted.h"
#include "mount_helper/options.h"
#include "node/discovery/homes.h"
#include "node/mount/time_text.h"

#define SOURCE_MAX    (2 * RECORD_ADDR_MAX + SUBDIRECTORY_MAX)
#define LOOK_MS       100u             /* between two looks for a node */
#define SILENT_MS     2000u            /* so long nothing is said of that */
#define NODE_READY_MS (10 * 60 * 1000) /* a store that was badly damaged may rebuild its index */

static const char *name_of(const char *program)
{
    const char *slash = strrchr(program, '/');
    return slash ? slash + 1 : program;
}

bool is_mount_helper(const char *program)
{
    const char *name = name_of(program);
    return strcmp(name, "mount.pactfs") == 0 || strcmp(name, "mount.fuse.pactfs") == 0 ||
           strcmp(name, "umount.fuse.pactfs") == 0 || strcmp(name, "mount.fuseblk.pactfs") == 0 ||
           strcmp(name, "umount.fuseblk.pactfs") == 0;
}

/* --- a volume of a cell --- */

/* CELL/VOLUME[/DIR], HOST:/VOLUME[/DIR], or VOLUME alone. Without DIR, *subdirectory is NULL. */
static bool split(char *source, struct joined_word *word, struct volume_place *place,
                  const char **subdirectory)
{
    size_t length = strlen(source);
    while (length > 1 && source[length - 1] == '/')
        source[--length] = 0;
    struct store_error error;
    char *slash = strchr(source, '/');
    bool host = slash && slash > source && slash[-1] == ':';
    *word =
        (struct joined_word){.cell = slash && !host ? source : NULL, .host = host ? source : NULL};
    if (slash)
        *(host ? slash - 1 : slash) = 0;
    char *second = slash ? strchr(slash + 1, '/') : NULL;
    if (second)
        *second = 0;
    *subdirectory = second ? second + 1 : NULL;
    return (!slash || source[0]) &&
           volume_place_read(slash ? slash + 1 : source, place, &error) == OK;
}

/* Once: the log of the mount has the rest. */
static void say_waits(void *ctx, const json_t *line)
{
    struct asked *asked = ctx;
    const char *why = json_get_string(line, "waits");
    if (why && !asked->waited && asked->wait_s == ASKED_FOREVER)
        complain("waiting for %s: %s", asked->source, hint_sentence(why));
    else if (why && !asked->waited)
        complain("waiting for %s, %u s at most: %s", asked->source, asked->wait_s,
                 hint_sentence(why));
    asked->waited = true;
}

/* A time does not need the cell, which may be starting. */
static int choose_then(const struct cell_home *home, const char *text, struct mount_start *start)
{
    uint64_t ns;
    return !text || time_parse(text, time_now(), &ns) ? choose_moment(text, &start->at_ns)
                                                      : snapshot_or_moment(home, text, start);
}

/* `timed_out`: it has failed after waiting as long as it may. A refusal comes sooner. */
static int attempt(const struct asked *asked, struct mount_start start, bool *timed_out)
{
    const uint64_t began = clock_ns(CLOCK_MONOTONIC);
    int code = mount_volume(&start, asked->dir, !asked->verbose);
    *timed_out = code == EXIT_FAILED &&
                 clock_ns(CLOCK_MONOTONIC) - began >= start.wait_s * UINT64_C(1000000000);
    return code;
}

static bool is_being_mounted(const struct asked *asked, const char *home)
{
    char dir[HOME_PATH_MAX];
    struct store_error error;
    struct mount_entry entry;
    return resolve_path(asked->dir, dir, &error) == OK && mounts_find(home, dir, &entry) &&
           mounts_state(home, &entry) == MOUNT_STARTING;
}

/* As timeout= and bg say. An automounter takes the helper's exit for the result, so bg is void. */
static int mount_in_time(struct asked *asked, struct mount_start *start)
{
    bool timed_out;
    int code;
    if (asked->background && mount_is_awaited(asked->dir))
        asked->background = false;
    if (asked->background && background_caller_waits(asked))
        asked->wait_s = ASKED_FOREVER;
    const bool forever = asked->wait_s == ASKED_FOREVER, leaves = asked->background && !forever;
    if (leaves && is_being_mounted(asked, start->home)) {
        (void)complain("another process keeps trying to mount %s", asked->dir);
        asked->pending = true;
        return EXIT_DONE;
    }
    /* Within no time at all, a refusal would look like a timeout. */
    start->wait_s = forever ? WAIT_MOST_S : leaves && !asked->wait_s ? 1 : asked->wait_s;
    do
        code = attempt(asked, *start, &timed_out);
    while (timed_out && forever);
    asked->pending = timed_out && leaves;
    return asked->pending ? background_retry(asked) : code;
}

static int mount_from(struct asked *asked, const struct cell_home *home, const char *volume,
                      const char *subdirectory)
{
    char flags[CACHES_OPTIONS_MAX];
    struct mount_start start = {.home = home->path,
                                .volume = volume,
                                .subdirectory = subdirectory,
                                .allow_other = asked->allow_other,
                                .source = asked->source,
                                .flags = flags,
                                .waits = say_waits,
                                .ctx = asked};
    hint_home(home->path, may_invite(&home->file));
    asked_flags(asked, flags);
    if (!caches_add_option(flags, asked->cache))
        return EXIT_USAGE;
    int code = choose_then(home, asked->at, &start);
    if (code != EXIT_DONE || asked->fake)
        return code;
    return mount_in_time(asked, &start);
}

/* home=DIR, or wherever the cell's home is. */
static struct cell_home *find_home(const struct asked *asked, const struct joined_word *word,
                                   struct store_error *error)
{
    char path[HOME_PATH_MAX];
    if (!asked->home)
        return joined_find(word, error);
    enum home_kind kind;
    if (resolve_path(asked->home, path, error) != OK || home_inspect(path, &kind, error) != OK)
        return NULL;
    struct cell_home *home = cell_home_at(path);
    if (!home)
        snprintf(error->text, sizeof error->text,
                 "home=%.200s is not the home of a machine in a cell. Create one with: pactfs join "
                 "CODE --home DIR",
                 asked->home);
    return home;
}

static int mount_of_cell(struct asked *asked)
{
    char source[SOURCE_MAX];
    const char *subdirectory;
    struct joined_word word;
    struct volume_place place;
    struct store_error error = {""};
    if (snprintf(source, sizeof source, "%s", asked->source) >= (int)sizeof source ||
        !split(source, &word, &place, &subdirectory))
        return complain("'%.200s' names no volume; write CELL/VOLUME, as in lab/work, or the home "
                        "of a volume on this machine, as in /srv/vol",
                        asked->source);
    if (subdirectory && asked->subdirectory)
        return complain("both '%.200s' and subdir= name a subdirectory; leave one out",
                        asked->source);
    struct cell_home *home = find_home(asked, &word, &error);
    if (!home)
        return complain("%s", error.text);
    int code =
        mount_from(asked, home, place.volume, subdirectory ? subdirectory : asked->subdirectory);
    free(home);
    return code;
}

/* --- the volume of a home --- */

/* A node that is starting, or ending, has the home already and answers nothing. */
static bool is_held(const char *home)
{
    char path[HOME_PATH_MAX + 8];
    snprintf(path, sizeof path, "%s/lock", home);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool held = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    if (fd >= 0)
        close(fd);
    return held;
}

/* The node of the home, once it answers and can mount; false: none runs. */
static bool find_node(struct asked *asked, const char *home, struct client *client)
{
    struct wait wait = {.interval_ms = LOOK_MS, .deadline_ms = asked->wait_s * UINT64_C(1000) + 1};
    while (wait_next(&wait)) {
        bool runs = client_open(client, home);
        if (runs && !leaving_now(client, home, true))
            return true;
        if (runs)
            client_close(client);
        else if (!is_held(home))
            return false;
        if (wait_announce(&wait, SILENT_MS))
            complain("waiting for the node of %s, %u s at most: it is starting or stopping", home,
                     asked->wait_s);
    }
    return false;
}

/* Mounted as wanted, or why not; consumes `how`. */
static json_t *ask_node(struct client *client, const char *dir, json_t *how)
{
    json_t *status = client_ask(client, "status", ANSWER_MS), *answer = NULL;
    const char *mounted = json_get_string(status, "mount");
    if (mounted && strcmp(mounted, dir) == 0)
        answer = json_pack("{s:b}", "ok", 1);
    else if (answer_ok(status) && client_send(client, json_incref(how)))
        answer = client_read(client, ANSWER_MS);
    json_decref(status);
    json_decref(how);
    return answer;
}

/* A node that ends with its mount; without one it ends at once. */
static json_t *start_node(const struct asked *asked, const char *home, const char *dir, json_t *how)
{
    struct client client;
    const char *with_cache[] = {"serve", "--cache", asked->cache, "--", home, NULL},
               *plain[] = {"serve", "--", home, NULL};
    struct background process = {
        .words = asked->cache ? with_cache : plain, .timeout_ms = NODE_READY_MS, .apart = true};
    json_t *answer = start_process(&process);
    json_object_set_new(how, "ends", json_true());
    if (!answer_ok(answer) || !client_open(&client, home)) {
        json_decref(how);
        return answer;
    }
    json_decref(answer);
    answer = ask_node(&client, dir, how);
    if (!answer_ok(answer))
        json_decref(client_ask(&client, "stop", ANSWER_MS));
    client_close(&client);
    return answer;
}

static int mount_home_at(struct asked *asked, const char *home, const char *dir)
{
    char flags[ASKED_FLAGS_MAX];
    struct client client;
    int code = EXIT_DONE;
    asked_flags(asked, flags);
    json_t *how =
        json_pack("{s:s, s:s, s:b, s:s, s:s}", "request", "mount", "dir", dir, "allow_other",
                  asked->allow_other, "source", asked->source, "flags", flags);
    bool runs = find_node(asked, home, &client);
    if (runs && mount_is_awaited(dir)) {
        json_decref(how);
        client_close(&client);
        return complain("%s is mounted by autofs or an automount unit, which have to start the "
                        "volume's process themselves, and it runs already. Stop it with: pactfs "
                        "down %s, or mount the volume without them",
                        dir, shell_word(home));
    }
    json_t *answer = runs ? ask_node(&client, dir, how) : start_node(asked, home, dir, how);
    if (runs)
        client_close(&client);
    if (!answer)
        code = complain(
            "the volume's process exited during start-up, or does not answer; its log is %s/log",
            home);
    else if (!answer_ok(answer))
        code = complain_answer(answer);
    else if (asked->verbose)
        printf("the volume in %s is mounted at %s\n", home, dir);
    json_decref(answer);
    return code;
}

static int mount_of_home(struct asked *asked)
{
    char home[HOME_PATH_MAX], dir[HOME_PATH_MAX];
    struct store_error error = {""};
    enum home_kind kind = HOME_MISSING;
    uint64_t cache;
    if (!parse_cache(asked->cache, &cache))
        return EXIT_USAGE;
    if (asked->subdirectory)
        return complain(
            "subdir= is for volumes of a cell. Mount this volume whole, and use mount --bind");
    if (asked->at || asked->home)
        return complain(
            "at= and home= are for volumes of a cell; a local volume keeps no earlier versions");
    if (resolve_path(asked->source, home, &error) != OK ||
        resolve_path(asked->dir, dir, &error) != OK || home_inspect(home, &kind, &error) != OK)
        return complain("%s", error.text);
    if (kind == HOME_CELL)
        return complain("%s is the home of a machine in a cell. A volume of the cell is written "
                        "CELL/VOLUME, as in lab/work",
                        home);
    if (kind != HOME_VOLUME)
        return complain("there is no volume in %s. Create one with: pactfs up %s --mount %s", home,
                        shell_word(home), shell_word(dir));
    if (path_inside(home, dir))
        return complain("the home %s lies inside %s and would be hidden by it", home, dir);
    return asked->fake ? EXIT_DONE : mount_home_at(asked, home, dir);
}

/* --- what is mounted --- */

/* A remount replaces all flags, but a guest's mount has to stay nosuid and nodev. */
static unsigned long flags_kept(const char *where)
{
    char dir[HOME_PATH_MAX], path[HOME_PATH_MAX];
    struct store_error error;
    bool known = resolve_path(where, dir, &error) == OK && mounts_home_of(dir, path);
    struct cell_home *home = known ? cell_home_at(path) : NULL;
    bool guest = home && home->file.role == ROLE_GUEST;
    free(home);
    return guest ? MS_NOSUID | MS_NODEV : 0;
}

/* Why the remount would leave programs without an option that they rely on; or NULL. */
static const char *option_lost(const struct asked *asked)
{
    char dir[HOME_PATH_MAX], home[HOME_PATH_MAX], flags[ASKED_FLAGS_MAX];
    struct store_error error;
    struct mount_entry entry;
    if (resolve_path(asked->dir, dir, &error) != OK || !mounts_home_of(dir, home) ||
        !mounts_find(home, dir, &entry))
        return NULL;
    asked_flags(asked, flags);
    if (mount_flags_ino32(flags) && !mount_flags_ino32(entry.options.flags))
        return "a remount cannot add ino32. Unmount it, then mount it again";
    if (!mount_flags_notify(flags))
        return NULL;
    if (asked_kernel_flags(asked) & MS_RDONLY)
        return "Linux raises no events on a read-only file system. Leave notify out";
    return entry.notifies ? NULL : "a remount cannot add notify. Unmount it, then mount it again";
}

static int remount(const struct asked *asked)
{
    unsigned long flags = asked_kernel_flags(asked) | flags_kept(asked->dir);
    const char *problem = option_lost(asked);
    if (problem)
        return complain("%s: %s", asked->dir, problem);
    if (asked->fake || mount(NULL, asked->dir, NULL, MS_REMOUNT | flags, NULL) == 0)
        return EXIT_DONE;
    if (errno == EINVAL)
        return complain("nothing is mounted at %s; leave 'remount' out", asked->dir);
    return complain("%s cannot be remounted with other options: %s. Unmount it, then mount it with "
                    "the options that you want",
                    asked->dir, strerror(errno));
}

static void note(const struct asked *asked)
{
    char dir[HOME_PATH_MAX];
    struct store_error error;
    if (!asked->fake && !asked->netdev && resolve_path(asked->dir, dir, &error) == OK)
        noted_mount(asked->source, dir);
}

/* Services of systemd have none, but homes are looked for there. */
static void know_home(void)
{
    const struct passwd *user = getenv("HOME") ? NULL : getpwuid(geteuid());
    if (user)
        setenv("HOME", user->pw_dir, 0);
}

int mount_helper(int argc, char **argv)
{
    struct asked asked;
    bool done;
    if (name_of(argv[0])[0] == 'u')
        return umount_helper(argc, argv);
    int code = asked_parse(argc, argv, &asked, &done);
    know_home();
    if (code == EXIT_DONE && !done && !asked.remount && !asked.fake)
        fstab_protect(asked.source, asked.dir);
    if (code == EXIT_DONE && !done)
        code = asked.remount            ? remount(&asked)
               : asked.source[0] == '/' ? mount_of_home(&asked)
                                        : mount_of_cell(&asked);
    if (code == EXIT_DONE && !done && !asked.remount && !asked.pending)
        note(&asked);
    asked_free(&asked);
    return code == EXIT_DONE ? MOUNT_DONE : code == EXIT_USAGE ? MOUNT_MISUSED : MOUNT_FAILED;
}
