/* SPDX-License-Identifier: MIT
 *
 * mounts.c: looking after the agents of a home.
 */
#include "admin/mounts.h"

#include <dirent.h>
#include <errno.h>
#include <mntent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/wait.h"
#include "io/control/control.h"
#include "io/fuse/mount.h"
#include "io/fuse/mounted.h"
#include "io/json.h"
#include "io/os/process.h"
#include "io/whole_file.h"
#include "node/mount/mounting.h"
#include "node/mount/time_text.h"

#define MOUNT_MS  20000
#define STATE_MS  2000 /* a process that runs says within this time what it does */
#define UMOUNT_MS (MOUNT_CLOSE_MS + MOUNTING_STOP_MS + 10000)

static void folder_of(const char *home, char out[HOME_PATH_MAX + 16])
{
    snprintf(out, HOME_PATH_MAX + 16, "%s/mounts", home);
}

bool mounts_open(const char *home, const struct mount_entry *entry, struct client *client)
{
    char folder[HOME_PATH_MAX + 16], name[80];
    folder_of(home, folder);
    snprintf(name, sizeof name, "%s.control", entry->id);
    return client_open_named(client, folder, name);
}

/* Does not block, or one hung mount would stop every command that lists the mounts. */
static void probe(const char *home, struct mount_entry *entry)
{
    char folder[HOME_PATH_MAX + 16], name[80];
    folder_of(home, folder);
    snprintf(name, sizeof name, "%s.control", entry->id);
    const int error = control_probe(folder, name);
    entry->is_deaf = error == EAGAIN;
    entry->runs = !error || entry->is_deaf;
}

static bool load(const char *home, const char *id, struct mount_entry *out)
{
    char path[HOME_PATH_MAX + 300];
    snprintf(path, sizeof path, "%s/mounts/%s", home, id);
    char *text = whole_file_read(path, NULL);
    json_t *json = text ? json_loads(text, 0, NULL) : NULL;
    const char *dir = answer_text(json, "dir");
    memset(out, 0, sizeof *out);
    bool sound = answer_text(json, "volume")[0] && dir[0] && strlen(dir) < sizeof out->dir &&
                 strlen(id) < sizeof out->id;
    if (sound) {
        snprintf(out->id, sizeof out->id, "%s", id);
        snprintf(out->volume, sizeof out->volume, "%s", answer_text(json, "volume"));
        snprintf(out->dir, sizeof out->dir, "%s", dir);
        snprintf(out->at, sizeof out->at, "%s", answer_text(json, "at"));
        snprintf(out->subdirectory, sizeof out->subdirectory, "%s",
                 answer_text(json, "subdirectory"));
        out->committed = json_get_true(json, "committed");
        out->notifies = json_get_true(json, "notify");
        out->options.known = json_object_get(json, "flags") != NULL;
        snprintf(out->options.flags, sizeof out->options.flags, "%s", answer_text(json, "flags"));
        out->options.allow_other = json_get_true(json, "allow_other");
        out->options.at_ns = answer_number(json, "at_ns");
        out->options.at_state = answer_number(json, "at_state");
        out->options.cache_bytes =
            json_object_get(json, "cache_bytes") ? answer_number(json, "cache_bytes") : UINT64_MAX;
        snprintf(out->uuid, sizeof out->uuid, "%s", answer_text(json, "uuid"));
        snprintf(out->cell_home, sizeof out->cell_home, "%s", answer_text(json, "cell_home"));
        out->device = answer_number(json, "device");
        out->pid = (long)answer_number(json, "pid");
        probe(home, out);
    }
    json_decref(json);
    free(text);
    return sound;
}

void mounts_each(const char *home, void (*each)(void *ctx, const struct mount_entry *entry),
                 void *ctx)
{
    char folder[HOME_PATH_MAX + 16];
    struct mount_entry entry;
    folder_of(home, folder);
    DIR *dir = opendir(folder);
    for (struct dirent *one; dir && (one = readdir(dir));)
        if (!strchr(one->d_name, '.') && load(home, one->d_name, &entry))
            each(ctx, &entry);
    if (dir)
        closedir(dir);
}

bool mounts_shows(const struct mount_entry *entry, const struct volume_id *volume)
{
    if (entry->uuid[0] && volume->uuid[0])
        return strcmp(entry->uuid, volume->uuid) == 0;
    return strcmp(entry->volume, volume->name) == 0 || strcmp(entry->volume, volume->uuid) == 0;
}

struct noting {
    const char *home;
    const struct volume_id *volume;
};

static void note_seen(void *ctx, const struct mount_entry *entry)
{
    struct noting *noting = ctx;
    struct client client;
    if (!entry->runs || entry->at[0] || !mounts_shows(entry, noting->volume) ||
        !mounts_open(noting->home, entry, &client))
        return;
    json_decref(client_ask(&client, "note-seen", ANSWER_MS));
    client_close(&client);
}

void mounts_note_seen(const char *home, const struct volume_id *volume)
{
    struct noting noting = {home, volume};
    char folder[HOME_PATH_MAX + 8];
    snprintf(folder, sizeof folder, "%s/seen", home);
    if (access(folder, F_OK) == 0) /* else no multi-writer volume was ever used here */
        mounts_each(home, note_seen, &noting);
}

enum mount_state mounts_state(const char *home, const struct mount_entry *entry)
{
    struct client client;
    if (entry->is_deaf)
        return MOUNT_MOUNTED;
    if (!entry->runs || !mounts_open(home, entry, &client))
        return MOUNT_DEAD;
    json_t *status = client_ask(&client, "status", STATE_MS);
    const char *word = answer_text(status, "state");
    enum mount_state state = strcmp(word, "starting") == 0 ? MOUNT_STARTING
                             : strcmp(word, "ending") == 0 ? MOUNT_ENDING
                                                           : MOUNT_MOUNTED; /* it may not answer, or
                                                                               be of before */
    json_decref(status);
    client_close(&client);
    return state;
}

long mounts_process(const char *home, const char *id)
{
    struct mount_entry entry;
    const bool runs = load(home, id, &entry) && mounts_state(home, &entry) != MOUNT_DEAD;
    return runs && load(home, id, &entry) && entry.runs ? entry.pid : 0; /* as of its answer */
}

struct search {
    const char *home, *dir;
    struct mount_entry *out;
    bool found;
};

/* There is more than one when what is unmounted still writes back, or a process has died. */
static void match(void *ctx, const struct mount_entry *entry)
{
    struct search *search = ctx;
    if (strcmp(entry->dir, search->dir) != 0)
        return;
    if (search->found &&
        mounts_state(search->home, entry) <= mounts_state(search->home, search->out))
        return;
    *search->out = *entry;
    search->found = true;
}

bool mounts_find(const char *home, const char *dir, struct mount_entry *out)
{
    struct search search = {.home = home, .dir = dir, .out = out};
    mounts_each(home, match, &search);
    return search.found;
}

struct wanted {
    const struct volume_id *volume;
    char *dir;
};

static void note_dir(void *ctx, const struct mount_entry *entry)
{
    const struct wanted *wanted = ctx;
    if (entry->runs && !entry->at[0] && !entry->subdirectory[0] &&
        mounts_shows(entry, wanted->volume))
        snprintf(wanted->dir, HOME_PATH_MAX, "%s", entry->dir);
}

void mounts_dir_of(const char *home, const struct volume_id *volume, char dir[HOME_PATH_MAX])
{
    struct wanted wanted = {volume, dir};
    mounts_each(home, note_dir, &wanted);
}

/* --- by process --- */

/* The words of a process's command line, as mounts_start puts them. */
static bool agent_of(const char *pid, const char *dir, char home[HOME_PATH_MAX])
{
    char path[64];
    struct mount_entry entry;
    const char *last = "", *found = "";
    size_t len = 0;
    snprintf(path, sizeof path, "/proc/%.20s/cmdline", pid);
    char *words = whole_file_read(path, &len);
    bool agent = false, home_next = false;
    unsigned n = 0;
    for (const char *word = words; len > 0 && word < words + len; word += strlen(word) + 1, n++) {
        if (n == 1)
            agent = strcmp(word, "agent") == 0;
        if (home_next)
            found = word;
        home_next = strcmp(word, "--home") == 0;
        last = word;
    }
    agent = agent && found[0] && strlen(found) < HOME_PATH_MAX && strcmp(last, dir) == 0;
    if (agent)
        memcpy(home, found, strlen(found) + 1);
    free(words);
    return agent && mounts_find(home, dir, &entry);
}

/* A node has the lock of its home open. */
static bool serves(const char *pid, const char *dir, char home[HOME_PATH_MAX])
{
    char path[64];
    struct home_state state = {0};
    bool found = false;
    snprintf(path, sizeof path, "/proc/%.20s/fd", pid);
    DIR *all = opendir(path);
    for (struct dirent *one; all && !found && (one = readdir(all));) {
        ssize_t length = readlinkat(dirfd(all), one->d_name, home, HOME_PATH_MAX - 1);
        if (length <= 5 || strncmp(home + length - 5, "/lock", 5) != 0)
            continue;
        home[length - 5] = '\0';
        home_load_state(home, &state);
        found = state.pid == strtol(pid, NULL, 10) && strcmp(state.mount, dir) == 0;
    }
    if (all)
        closedir(all);
    return found;
}

/* Its file may have been replaced since it started. */
static bool is_pactfs(const char *pid)
{
    char path[64], file[HOME_PATH_MAX];
    struct stat own, other;
    snprintf(path, sizeof path, "/proc/%.20s/exe", pid);
    if (stat("/proc/self/exe", &own) == 0 && stat(path, &other) == 0 &&
        own.st_dev == other.st_dev && own.st_ino == other.st_ino)
        return true;
    ssize_t length = readlink(path, file, sizeof file - 1);
    file[length > 0 ? length : 0] = 0;
    const char *slash = strrchr(file, '/');
    return slash && strstr(slash, "pactfs");
}

/* The user who started it, and whose rights it has, if they are one. The owner of its folder in
 * /proc is no help: a process can make that root. */
static bool has_user(const char *pid, uint32_t user)
{
    static const char name[] = "\nUid:";
    char path[64], *end;
    snprintf(path, sizeof path, "/proc/%.20s/status", pid);
    char *text = whole_file_read(path, NULL);
    const char *line = text ? strstr(text, name) : NULL;
    bool has =
        line && strtoul(line + sizeof name - 1, &end, 10) == user && strtoul(end, NULL, 10) == user;
    free(text);
    return has;
}

/* Every user can run something that looks like a mount's process, and answer for its home. What
 * counts is the process of the user who mounted; when nothing is mounted any more, one's own or
 * root's. */
static bool is_to_be_asked(const char *pid, const struct mounted *mounted)
{
    bool right =
        mounted->id ? has_user(pid, mounted->owner) : has_user(pid, geteuid()) || has_user(pid, 0);
    return right && is_pactfs(pid);
}

static bool find_process(const char *dir, char home[HOME_PATH_MAX],
                         bool (*is)(const char *pid, const char *dir, char home[HOME_PATH_MAX]))
{
    bool found = false;
    struct mounted mounted;
    mounted_look(dir, &mounted);
    DIR *all = opendir("/proc");
    for (struct dirent *one; all && !found && (one = readdir(all));)
        found = one->d_name[0] >= '1' && one->d_name[0] <= '9' &&
                is_to_be_asked(one->d_name, &mounted) && is(one->d_name, dir, home);
    if (all)
        closedir(all);
    return found;
}

bool mounts_home_of(const char *dir, char home[HOME_PATH_MAX])
{
    return find_process(dir, home, agent_of);
}

void mounts_everywhere(void (*each)(void *ctx, const char *home, const struct mount_entry *entry),
                       void *ctx)
{
    char home[HOME_PATH_MAX];
    struct mount_entry entry;
    FILE *table = setmntent("/proc/self/mounts", "re");
    for (const struct mntent *one; table && (one = getmntent(table));)
        if (strstr(one->mnt_type, ".pactfs") && mounts_home_of(one->mnt_dir, home) &&
            mounts_find(home, one->mnt_dir, &entry))
            each(ctx, home, &entry);
    if (table)
        endmntent(table);
}

bool mounts_volume_at(const char *dir, char home[HOME_PATH_MAX])
{
    return find_process(dir, home, serves);
}

/* Removes what a mount left whose process has died. */
static void mounts_forget(const char *home, const struct mount_entry *entry)
{
    char path[HOME_PATH_MAX + 100];
    snprintf(path, sizeof path, "%s/mounts/%s", home, entry->id);
    unlink(path);
    snprintf(path, sizeof path, "%s/mounts/%s.control", home, entry->id);
    unlink(path);
}

struct replacement {
    const char *home, *dir;
    pid_t pid; /* of the new mount */
};

/* After a restart of the machine or container, its number may be another process's. */
static bool is_gone(const struct mount_entry *entry, pid_t successor)
{
    char pid[24];
    snprintf(pid, sizeof pid, "%ld", entry->pid);
    return !entry->runs &&
           (entry->pid == successor || process_has_exited((pid_t)entry->pid) || !is_pactfs(pid));
}

/* Its entry would advise to unmount the directory, where the new mount is now. Its log stays. */
static void forget_replaced(void *ctx, const struct mount_entry *entry)
{
    const struct replacement *fresh = ctx;
    if (strcmp(entry->dir, fresh->dir) == 0 && is_gone(entry, fresh->pid))
        mounts_forget(fresh->home, entry);
}

static json_t *start_agent(const struct mount_start *start, const char *const *words, pid_t *pid)
{
    struct background process = {.words = words,
                                 .timeout_ms = MOUNT_MS + (int)start->wait_s * 1000,
                                 .line = start->waits,
                                 .ctx = start->ctx,
                                 .apart = start->apart,
                                 .death_signal = start->death_signal};
    json_t *answer = start_process(&process);
    if (pid)
        *pid = process.pid;
    if (answer && answer_ok(answer))
        mounts_each(start->home, forget_replaced,
                    &(struct replacement){start->home, start->dir, process.pid});
    return answer;
}

json_t *mounts_start(const struct mount_start *start, pid_t *pid)
{
    const char *words[32] = {"agent", "--home", start->home};
    char at[TIME_TEXT_MAX], state[24], wait[16];
    unsigned count = 3;
    snprintf(at, sizeof at, "@%llu.%09llu", (unsigned long long)start->at_ns / 1000000000,
             (unsigned long long)start->at_ns % 1000000000);
    if (start->at_ns) {
        words[count++] = "--at";
        words[count++] = at;
    }
    if (start->state) {
        snprintf(state, sizeof state, "%llu", (unsigned long long)start->state);
        words[count++] = "--state";
        words[count++] = state;
        words[count++] = "--snapshot";
        words[count++] = start->snapshot;
    }
    if (start->uuid) {
        words[count++] = "--uuid";
        words[count++] = start->uuid;
    }
    if (start->subdirectory) {
        words[count++] = "--subdir";
        words[count++] = start->subdirectory;
    }
    if (start->committed)
        words[count++] = "--committed";
    if (start->allow_other)
        words[count++] = "--allow-other";
    if (start->source) {
        words[count++] = "--source";
        words[count++] = start->source;
        words[count++] = "--wait";
        snprintf(wait, sizeof wait, "%u", start->wait_s);
        words[count++] = wait;
    }
    if (start->flags && start->flags[0]) {
        words[count++] = "--flags";
        words[count++] = start->flags;
    }
    words[count++] = "--";
    words[count++] = start->volume;
    words[count++] = start->dir;
    return start_agent(start, words, pid);
}

json_t *mounts_stop(const char *home, const struct mount_entry *entry, bool force)
{
    struct client client;
    json_t *answer = NULL;
    if (mounts_open(home, entry, &client)) {
        answer = client_ask_to_end(&client, "umount", force, UMOUNT_MS);
        client_close(&client);
        return answer ? answer
                      : json_refusal(ERR_UNREACHABLE,
                                     "the mount's process has exited, or did not answer in time.");
    }
    enum err err = mount_clear_stale(entry->dir);
    if (err != OK)
        return json_refusal(ERR_PERM, "the mount's process has died, and this user cannot unmount "
                                      "it; as root: umount -l DIR");
    mounts_forget(home, entry);
    return json_pack("{s:b}", "ok", 1);
}

int mounts_report_missing(const struct mount_entry *entry, const json_t *answer)
{
    int code = EXIT_DONE;
    if (json_get_true(answer, "lost"))
        code = complain("unmounted, but not all changes reached the volume '%s': the last writes "
                        "may be lost. For those that were saved, see: pactfs status",
                        entry->volume);
    else if (answer_number(answer, "unsent"))
        code = complain("unmounted, but the volume '%s' is unreachable, and lacks the last "
                        "changes. They stay in the home, and the next mount sends them",
                        entry->volume);
    const json_t *dropped = json_object_get(answer, "dropped");
    for (size_t i = 0; i < json_array_size(dropped); i++)
        code = complain("unmounted, but unsent changes to %s in '%s' are lost, because the home "
                        "was full",
                        json_string_value(json_array_get(dropped, i)), entry->volume);
    if (json_get_true(answer, "superseded"))
        code =
            complain("unmounted, but the standby of '%s' was promoted by force, and may lack the "
                     "last writes before that. See `quarantine list` on the old cell's nodes",
                     entry->volume);
    if (json_get_true(answer, "unlogged"))
        code = complain("unmounted, but the changes to open files were not published in '%s'. "
                        "Some were too large to be saved in the home, or its disk is full. Those "
                        "are lost, unless the cache has them. For the others, see: pactfs status",
                        entry->volume);
    else if (json_get_true(answer, "unpublished"))
        code = complain("unmounted, but the changes to open files were not published in '%s', "
                        "because they may be incomplete. To recover them, see: pactfs status",
                        entry->volume);
    return code;
}

/* Not asked of what lies in a mount: the cell may be out of reach. */
bool is_volume_home(const char *word)
{
    char home[HOME_PATH_MAX], from[HOME_PATH_MAX];
    struct store_error error;
    enum home_kind kind = HOME_MISSING;
    return word && resolve_home(word, home, &error) == OK &&
           !(mount_is_point(home) && mounts_home_of(home, from)) &&
           home_inspect(home, &kind, &error) == OK && kind == HOME_VOLUME;
}
