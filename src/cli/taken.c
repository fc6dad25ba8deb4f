/* SPDX-License-Identifier: MIT
 *
 * taken.c: see taken.h.
 */
#include "cli/taken.h"

#include <stdio.h>
#include <string.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "admin/resolve.h"
#include "cli/take_paths.h"
#include "io/json.h"
#include "io/tls/identity.h"
#include "node/mount/copy_home.h"

#define LOOK_MS 2000 /* a mount that runs answers within this time */

json_t *taken_ask(const char *home, const struct mount_entry *entry)
{
    struct client client;
    if (!entry->runs || !mounts_open(home, entry, &client))
        return NULL;
    json_t *status = client_ask(&client, "status", LOOK_MS);
    json_t *copy = json_incref(json_object_get(status, "copy"));
    json_decref(status);
    client_close(&client);
    if (copy) {
        json_object_set_new(copy, "volume", json_string(entry->volume));
        json_object_set_new(copy, "dir", json_string(entry->dir));
    }
    return copy;
}

const char *taken_obstacle(const char *home)
{
    struct identity identity;
    if (!home_client_identity(home, &identity) ||
        (!identity.machine && identity.uid == IDENTITY_UID_ANY))
        return NULL;
    return "this machine is now restricted or bound to one user, so it cannot send the hoard's "
           "changes. To send them, it must join again as a client that is trusted with all volumes "
           "and users, which is for the cell's administrator to decide";
}

/* --- with the mounts of the home --- */

struct search {
    const char *home;
    struct volume_id volume;
    json_t *copy;
};

static void look(void *ctx, const struct mount_entry *entry)
{
    struct search *search = ctx;
    if (!search->copy && !entry->at[0] && mounts_shows(entry, &search->volume))
        search->copy = taken_ask(search->home, entry);
}

static json_t *describe(const char *home, const struct copy_home *copy)
{
    struct search search = {.home = home, .volume = volume_id_of(copy->known)};
    mounts_each(home, look, &search);
    json_t *taken = search.copy;
    if (!taken) {
        char forked[COPY_FORKED_TEXT];
        bool settled = copy_home_settled(copy);
        taken = json_pack("{s:s, s:n, s:b}", "state", "unmounted", "dir", "safe", settled);
        json_object_set_new(taken, "tentative",
                            settled || copy->left ? json_number(copy->left) : json_null());
        const char *obstacle = settled ? NULL : taken_obstacle(home);
        if (copy_home_forked(copy))
            obstacle = copy_home_say_forked(copy, false, forked);
        if (obstacle)
            json_object_set_new(taken, "trouble", json_string(obstacle));
    }
    if (json_object_get(copy->known, "paths"))
        json_object_set(taken, "paths", json_object_get(copy->known, "paths"));
    json_object_set_new(taken, "volume", json_string(search.volume.name));
    json_object_set_new(taken, "uuid", json_string(search.volume.uuid));
    return taken;
}

struct listing {
    const char *home;
    json_t *list;
};

/* In the order of names. */
static bool add(void *ctx, struct copy_home *copy)
{
    struct listing *listing = ctx;
    json_t *taken = describe(listing->home, copy);
    size_t at = 0;
    while (at < json_array_size(listing->list) &&
           strcmp(answer_text(json_array_get(listing->list, at), "volume"),
                  answer_text(taken, "volume")) < 0)
        at++;
    json_array_insert_new(listing->list, at, taken);
    return true;
}

json_t *taken_all(const char *home)
{
    struct listing listing = {home, json_array()};
    copy_home_each(home, add, &listing);
    return listing.list;
}

json_t *taken_find(const char *home, const char *volume)
{
    struct copy_home copy;
    json_t *taken = copy_home_find(home, volume, &copy) ? describe(home, &copy) : NULL;
    copy_home_free(&copy);
    return taken;
}

/* --- in words --- */

static const char *for_how_long(uint64_t seconds, char buf[32])
{
    if (seconds >= 2 * 86400)
        snprintf(buf, 32, "%llu days", (unsigned long long)seconds / 86400);
    else if (seconds >= 2 * 3600)
        snprintf(buf, 32, "%llu h", (unsigned long long)seconds / 3600);
    else if (seconds >= 120)
        snprintf(buf, 32, "%llu min", (unsigned long long)seconds / 60);
    else
        snprintf(buf, 32, "%llu s", (unsigned long long)seconds);
    return buf;
}

/* "3 changes wait" */
static const char *waiting(const json_t *taken, char buf[64])
{
    unsigned long long count = answer_number(taken, "tentative");
    if (count)
        snprintf(buf, 64, "%llu change%s for the cell", count, count == 1 ? " waits" : "s wait");
    else
        snprintf(buf, 64, "nothing has changed");
    return buf;
}

static const char *state_words(const json_t *taken, char *buf, size_t size)
{
    const char *state = answer_text(taken, "state"), *volume = answer_text(taken, "volume");
    char time[32], changes[64], bytes[32];
    if (answer_text(taken, "trouble")[0])
        snprintf(buf, size, "TROUBLE: %s", hint_sentence(answer_text(taken, "trouble")));
    else if (json_get_true(taken, "stranded"))
        snprintf(buf, size,
                 "DISCONNECTED before the hoard had caught up: programs WAIT until the cell is "
                 "reachable");
    else if (strcmp(state, "copying") == 0 && json_get_true(taken, "full"))
        snprintf(buf, size,
                 "do NOT unplug yet: this machine's disk is nearly full. Free some space there, "
                 "and hoarding continues");
    else if (strcmp(state, "copying") == 0)
        snprintf(buf, size, "do NOT unplug yet: hoarding, %s so far",
                 print_bytes(answer_number(taken, "bytes"), bytes, sizeof bytes));
    else if (answer_text(taken, "waits")[0])
        snprintf(buf, size, "the cell is reachable, but refuses the changes: %s. %s",
                 answer_text(taken, "waits"), waiting(taken, changes));
    else if (strcmp(state, "alone") == 0)
        snprintf(buf, size, "DISCONNECTED for %s: programs work on the hoard; %s",
                 for_how_long(answer_number(taken, "seconds"), time), waiting(taken, changes));
    else if (strcmp(state, "silent") == 0)
        snprintf(buf, size, "the cell is unreachable; programs will work on the hoard");
    else if (strcmp(state, "returning") == 0)
        snprintf(buf, size, "reintegrating; %s", waiting(taken, changes));
    else if (strcmp(state, "unmounted") == 0 && json_get_true(taken, "safe"))
        snprintf(buf, size, "not mounted; the cell has all changes");
    else if (strcmp(state, "unmounted") == 0)
        hint_print(buf, size,
                   "not mounted, and the hoard %s changes that the cell lacks. Mount it while the "
                   "cell is reachable: pactfs mount %s DIR",
                   answer_number(taken, "tentative") ? "has" : "may have", volume);
    else if (json_get_true(taken, "safe"))
        snprintf(buf, size, "safe to unplug");
    else
        snprintf(buf, size, "do NOT unplug yet: the hoard lacks the latest changes");
    return buf;
}

const char *taken_words(const json_t *taken, char *buf, size_t size)
{
    const json_t *paths = json_object_get(taken, "paths");
    char list[512];
    state_words(taken, buf, size);
    size_t len = strlen(buf);
    if (json_is_array(paths) && json_array_size(paths))
        snprintf(buf + len, size - len, " (with the contents of %s)",
                 take_paths_print(paths, list, sizeof list));
    else if (json_is_array(paths))
        snprintf(buf + len, size - len, " (names only, and no contents)");
    return buf;
}
