/* SPDX-License-Identifier: MIT
 *
 * place.c: which volume is meant, and whether it runs; see backup.h.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/resolve.h"
#include "backup/backup.h"
#include "core/base/hex.h"
#include "io/json.h"

#define START_MS 60000

/* --- a local volume --- */

static bool ask_status(struct place *place, json_t **status)
{
    struct client client;
    *status = NULL;
    if (!client_open(&client, place->home))
        return false;
    *status = client_ask(&client, "status", ANSWER_MS);
    client_close(&client);
    return true;
}

/* One that does not run is started without a mount, for as long as it takes. */
static int start(struct place *place, json_t **status)
{
    const char *words[] = {"serve", "--for-backup", "--", place->home, NULL};
    struct background server = {.words = words, .timeout_ms = START_MS, .death_signal = SIGTERM};
    json_t *answer = start_process(&server);
    int code = EXIT_DONE;
    place->started = answer_ok(answer) ? server.pid : 0;
    if (!place->started)
        code = complain_answer(answer);
    else if (!ask_status(place, status))
        code = complain_answer(NULL);
    json_decref(answer);
    return code;
}

static int find_local(struct place *place)
{
    const char *slash = strrchr(place->home, '/');
    json_t *status;
    int code = EXIT_DONE;
    snprintf(place->volume, sizeof place->volume, "%.200s",
             slash && slash[1] ? slash + 1 : "volume");
    if (!ask_status(place, &status))
        code = start(place, &status);
    else if (answer_number(status, "backup_pid"))
        code = complain("the volume runs only for another backup (process %llu), and stops with "
                        "it. Wait for that backup, and try again.",
                        answer_number(status, "backup_pid"));
    const char *uuid = json_get_string(status, "uuid");
    if (code == EXIT_DONE && !(uuid && hex_read_uuid(uuid, place->uuid)))
        code = complain_answer(status);
    json_decref(status);
    return code;
}

/* --- a mount --- */

static struct place place_of(const struct volume_ref *ref)
{
    struct place place = {.id = ref->id, .of_cell = ref->cell != NULL};
    memcpy(place.home, ref->cell ? ref->cell->path : ref->home, sizeof place.home);
    memcpy(place.mounts, ref->home, sizeof place.mounts);
    memcpy(place.volume, ref->id.name, sizeof ref->id.name);
    return place;
}

/* The volume that the path is in, which may be missing. *is_top: it is the volume's root. */
static bool find_around(const char *path, struct place *out, bool *is_top)
{
    const unsigned flags = RESOLVE_FILE | RESOLVE_LOCAL | RESOLVE_OFFLINE | RESOLVE_NO_HINTS;
    char dir[HOME_PATH_MAX];
    struct store_error error;
    struct volume_ref ref;
    if (resolve_path(path, dir, &error) != OK ||
        volume_find(&(struct arguments){.command = "backup"}, dir, flags, &ref, &error) != OK)
        return false;
    *out = place_of(&ref);
    *is_top = !ref.inside[0];
    volume_ref_free(&ref);
    return true;
}

bool backup_place_mounted(const char *path, struct place *out)
{
    bool is_top;
    return find_around(path, out, &is_top) && is_top;
}

/* Changes that a disconnected client has not reintegrated yet. */
static unsigned long long unsent_changes(const char *home, const struct mount_entry *entry)
{
    struct client client;
    if (!mounts_open(home, entry, &client))
        return 0;
    json_t *status = client_ask(&client, "status", ANSWER_MS);
    unsigned long long count = answer_number(json_object_get(status, "copy"), "tentative");
    json_decref(status);
    client_close(&client);
    return count;
}

/* A backup reads the volume from its replicas, so the mount that was named has to show that. */
static int check_mount(const struct volume_ref *ref, const struct place *place)
{
    const struct mount_entry entry = ref->mount;
    const char *dir = ref->through.point;
    if (entry.at[0])
        return complain(
            "%s shows the volume '%s' as it was. To back up that state, write %s in its place, "
            "and add: --at %s --home %s",
            dir, place->volume, place->volume, shell_word(entry.at), shell_word(place->home));
    if (entry.committed)
        return complain("%s shows only committed changes, and a backup has the tentative ones too; "
                        "for such a backup name the volume '%s', or copy the files with cp -a",
                        dir, entry.volume);
    backup_place_sync(place);
    unsigned long long unsent = unsent_changes(place->mounts, &entry);
    if (unsent)
        return complain("%s has %llu changes that the cell lacks, and a backup would lack them "
                        "too; wait for their reintegration, or name the volume '%s'",
                        dir, unsent, entry.volume);
    return EXIT_DONE;
}

/* --- --- */

int backup_place_find(const struct arguments *arguments, struct place *out)
{
    struct volume_ref ref;
    *out = (struct place){0};
    int code =
        volume_resolve(arguments, arguments->words[0], RESOLVE_POINT_FIRST | RESOLVE_LOCAL, &ref);
    if (code != EXIT_DONE)
        return code;
    *out = place_of(&ref);
    if (ref.inside[0])
        fprintf(stderr, "pactfs: a backup holds the whole volume, not only %s\n",
                arguments->words[0]);
    code = !ref.cell ? find_local(out) : ref.mount.runs ? check_mount(&ref, out) : EXIT_DONE;
    volume_ref_free(&ref);
    return code;
}

void backup_place_leave(const struct place *place)
{
    struct client client;
    if (!place->started)
        return;
    if (client_open(&client, place->home)) {
        json_decref(client_ask_to_end(&client, "stop", false, START_MS));
        client_close(&client);
    }
    waitpid(place->started, NULL, 0);
}

static void sync_mount(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return;
    syncfs(fd);
    fsync(fd); /* has the mount's own process write back, too */
    close(fd);
}

static void sync_entry(void *ctx, const struct mount_entry *entry)
{
    const struct place *place = ctx;
    if (entry->runs && !entry->at[0] && mounts_shows(entry, &place->id))
        sync_mount(entry->dir);
}

void backup_place_sync(const struct place *place)
{
    struct home_state state;
    if (place->of_cell) {
        mounts_each(place->mounts, sync_entry, (void *)(uintptr_t)place);
        return;
    }
    home_load_state(place->home, &state);
    if (state.pid && state.mount[0])
        sync_mount(state.mount);
}

bool backup_place_settle(const struct place *place)
{
    struct client client;
    if (place->of_cell)
        return true;
    if (!client_open(&client, place->home))
        return false;
    json_t *answer = client_ask(&client, "sync", START_MS);
    bool good = answer_ok(answer);
    json_decref(answer);
    client_close(&client);
    return good;
}

void backup_place_record(const struct place *place, uint64_t age_s, uint64_t state_s)
{
    struct cell_home *home =
        place->of_cell && !is_restricted_home(place->home) ? cell_home_at(place->home) : NULL;
    if (!home)
        return;
    json_t *request = cell_request("backup-done", "volume", volume_key(&place->id));
    json_object_set_new(request, state_s ? "state_s" : "age_s",
                        json_number(state_s ? state_s : age_s));
    json_t *answer = cell_ask(home, request, CELL_ASK_MS);
    if (!answer_ok(answer))
        fprintf(
            stderr,
            "pactfs: warning: the backup is complete, but the cell has not recorded its time: %s\n",
            answer_text(answer, "error"));
    json_decref(answer);
    free(home);
}

static bool same_cell(const char *one, const char *other)
{
    struct cell_home *a = cell_home_at(one), *b = cell_home_at(other);
    bool same = a && b && memcmp(a->file.uuid, b->file.uuid, sizeof a->file.uuid) == 0;
    free(a);
    free(b);
    return same;
}

bool backup_place_holds(const struct place *place, const char *path)
{
    char dir[HOME_PATH_MAX];
    struct place around;
    bool is_top;
    struct store_error error;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC); /* /pactfs mounts what is used */
    if (fd >= 0)
        close(fd);
    if (resolve_path(path, dir, &error) == OK &&
        (path_inside(dir, place->home) || path_inside(dir, place->mounts)))
        return true;
    if (!find_around(path, &around, &is_top) || around.of_cell != place->of_cell)
        return false;
    if (!place->of_cell)
        return strcmp(around.home, place->home) == 0;
    if (around.id.uuid[0])
        return strcmp(around.id.uuid, place->id.uuid) == 0;
    return strcmp(around.volume, place->volume) == 0 && same_cell(around.home, place->home);
}
