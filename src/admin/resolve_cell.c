/* SPDX-License-Identifier: MIT
 *
 * resolve_cell.c: from a name or UUID to the volume and its present cell (RS2).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/hint.h"
#include "admin/resolve_private.h"
#include "core/base/assert.h"
#include "core/contract/nearest.h"
#include "core/migration/migration.h"
#include "io/json.h"
#include "node/discovery/pointer.h"
#include "node/mount/copy_home.h"

#define CONFIRMATIONS 2
#define BRIEF_MS      1500 /* for a cell's answer, where the command can do without it */

/* --- asking --- */

/* A node that cannot reach the registry may have missed a rename. Another one may reach it. */
static json_t *confirm_name(const struct cell_home *home, const char *key, json_t *answer)
{
    for (int i = 0; i < CONFIRMATIONS && json_get_true(answer, "name_unconfirmed"); i++) {
        json_t *second = cell_ask_others(home, cell_request("resolve", "volume", key), BRIEF_MS);
        const bool better = answer_ok(second) && !json_get_true(second, "name_unconfirmed");
        json_decref(better ? answer : second);
        answer = better ? second : answer;
    }
    return answer;
}

/* This machine's node may know less than the others, as after its start. */
static json_t *ask(const struct cell_home *home, const char *key, int timeout_ms)
{
    json_t *answer = cell_ask(home, cell_request("resolve", "volume", key), timeout_ms);
    const enum err code = refusal_code(answer);
    if (timeout_ms >= CELL_ASK_MS && answer_ok(answer))
        return confirm_name(home, key, answer);
    if (!home->file.node || timeout_ms < CELL_ASK_MS ||
        (code != ERR_REGISTRY && code != ERR_TIMEOUT && code != ERR_BUSY))
        return answer;
    json_t *second = cell_ask_others(home, cell_request("resolve", "volume", key), timeout_ms);
    const bool better = !refusal_is_transient(second) && refusal_code(second) != ERR_CERTIFICATE;
    json_decref(better ? answer : second);
    return better ? second : answer;
}

struct volume_id volume_id_of(const json_t *volume)
{
    struct volume_id id = {.by_name = false};
    snprintf(id.name, sizeof id.name, "%s", answer_text(volume, "name"));
    snprintf(id.uuid, sizeof id.uuid, "%s", answer_text(volume, "uuid"));
    return id;
}

static enum err take_answer(const json_t *answer, struct volume_id *id, struct store_error *why)
{
    uint8_t uuid[16];
    const char *name = answer_text(answer, "name"), *text = answer_text(answer, "uuid");
    if (!answer_ok(answer))
        return err_say(why, refusal_code(answer), "%s", answer_text(answer, "error"));
    if (!record_uuid(text, uuid) || !record_name_sound(name) ||
        (id->uuid[0] && strcmp(id->uuid, text) != 0))
        return err_say(why, ERR_DECODE, "a node answered for another volume than '%s'", id->name);
    record_uuid_print(uuid, id->uuid);
    if (!id->by_name)
        snprintf(id->name, sizeof id->name, "%s", name);
    return OK;
}

/* The forwarding pointer in the answer, or else a remembered one if the cell is silent. */
static bool find_pointer(const struct volume_ref *ref, const json_t *answer, int timeout_ms,
                         struct ring_location *pointer)
{
    if (pointer_read(json_object_get(answer, "moved"), pointer))
        return true;
    return refusal_is_transient(answer) && timeout_ms >= CELL_ASK_MS &&
           pointer_recall(ref->cell->path, volume_key(&ref->id), 0, pointer);
}

static enum err follow(const struct resolving *r, const struct ring_location *pointer)
{
    struct volume_ref *ref = r->ref;
    struct store_error why;
    char path[HOME_PATH_MAX], key[RECORD_NAME_MAX];
    uint8_t uuid[16];
    if (!ref->id.uuid[0])
        pointer_remember(ref->cell->path, ref->id.name, pointer);
    pointer_volume(pointer, volume_key(&ref->id), key);
    if (record_uuid(key, uuid))
        record_uuid_print(uuid, ref->id.uuid);
    if (pointer_home(pointer, ref->home, path, &why) != OK)
        return err_say(r->why, ERR_MOVED, "the volume '%s' has moved to the cell '%s', but %.330s",
                       ref->id.name, pointer->name, why.text);
    struct cell_home *next = cell_home_at(path);
    if (!next)
        return err_say(r->why, ERR_ACCES, "cannot read the home %.300s", path);
    free(ref->cell);
    ref->cell = next;
    return OK;
}

/* Ends, because the numbers of the pointers grow (MG5). */
static enum err ask_and_follow(const struct resolving *r, int timeout_ms)
{
    struct volume_ref *ref = r->ref;
    struct ring_location pointer;
    for (uint64_t followed = 0;; followed = pointer.number) {
        json_t *answer = ask(ref->cell, volume_key(&ref->id), timeout_ms);
        if (answer_ok(answer) && !ref->id.uuid[0]) /* the name is in use again */
            pointer_remember(ref->cell->path, ref->id.name, NULL);
        const bool moved = find_pointer(ref, answer, timeout_ms, &pointer) &&
                           migration_follows(followed, &pointer);
        /* The new cell may learn of the decision a moment later; a session waits for that. */
        const bool early = (followed || (r->flags & RESOLVE_ARRIVING)) && !moved &&
                           json_object_get(answer, "migration");
        enum err err = moved   ? follow(r, &pointer)
                       : early ? OK
                               : take_answer(answer, &ref->id, r->why);
        json_decref(answer);
        if (err != OK || !moved)
            return err;
    }
}

/* --- what this machine remembers --- */

struct remembered {
    const struct volume_id *id;
    bool found;
    struct volume_id as;
};

static void note_mounted(void *ctx, const struct mount_entry *entry)
{
    struct remembered *known = ctx;
    if (known->found || !entry->runs || !mounts_shows(entry, known->id))
        return;
    known->found = true;
    snprintf(known->as.name, sizeof known->as.name, "%s", entry->volume);
    memcpy(known->as.uuid, entry->uuid, sizeof known->as.uuid);
}

static bool remember(const struct volume_ref *ref, struct volume_id *out)
{
    struct remembered known = {.id = &ref->id, .as.by_name = ref->id.by_name};
    struct copy_home copy;
    mounts_each(ref->home, note_mounted, &known);
    if (!known.found && copy_home_find(ref->home, volume_key(&ref->id), &copy)) {
        known.found = true;
        known.as = volume_id_of(copy.known);
        copy_home_free(&copy);
    }
    *out = known.as;
    return known.found;
}

enum err resolve_in_cell(const struct resolving *r)
{
    struct volume_ref *ref = r->ref;
    struct volume_id known;
    INVARIANT(ref->cell && ref->kind == REF_CELL_VOLUME);
    if ((r->flags & RESOLVE_OFFLINE) && ref->by_path)
        return OK;
    if ((r->flags & RESOLVE_OFFLINE) && remember(ref, &known)) {
        if (ask_and_follow(r, BRIEF_MS) != OK)
            ref->id = known;
        return OK;
    }
    if (!(r->flags & RESOLVE_ANY_STATE))
        return ask_and_follow(r, CELL_ASK_MS);
    if (ref->by_path)
        (void)ask_and_follow(r, BRIEF_MS); /* the command's request gets the same refusal */
    return OK;
}

/* --- which cell --- */

static const char *usual_home(const struct resolving *r, char path[HOME_PATH_MAX])
{
    struct store_error error;
    return resolve_home(option_value(r->arguments, "--home"), path, &error) == OK ? path : NULL;
}

void resolve_hints(const struct resolving *r)
{
    if (!(r->flags & RESOLVE_NO_HINTS))
        hint_home(r->ref->cell->path, may_invite(&r->ref->cell->file));
}

struct cell_home *resolve_given_home(const struct resolving *r)
{
    struct cell_home *home;
    struct store_error error;
    return cell_home_load(option_value(r->arguments, "--home"), &home, &error) == OK ? home : NULL;
}

bool resolve_is_cell(const struct resolving *r, const char *name)
{
    char usual[HOME_PATH_MAX], home[HOME_PATH_MAX];
    struct store_error error;
    return strcmp(name, "@") == 0 || homes_find(name, usual_home(r, usual), home, &error) == OK;
}

static enum err no_such_cell(const struct resolving *r, const struct volume_place *place)
{
    char usual[HOME_PATH_MAX];
    struct joined_cell *cells;
    const uint32_t count = homes_list(usual_home(r, usual), &cells);
    const char **names = zarray(count + 1, sizeof *names);
    for (uint32_t i = 0; i < count; i++)
        names[i] = cells[i].name;
    const char *near = count == 1 ? names[0] : nearest_word(place->cell, names);
    if (near)
        err_say(r->why, ERR_NOENT,
                "this machine has not joined a cell '%s'; did you mean '%s/%s'? Otherwise join it "
                "with: pactfs join CODE",
                place->cell, near, place->volume);
    else
        err_say(r->why, ERR_NOENT,
                "this machine has not joined a cell '%s', and %.200s is not in a mounted volume. "
                "Join the cell with: pactfs join CODE",
                place->cell, r->word);
    free(names);
    free(cells);
    return ERR_NOENT;
}

static enum err find_home(const struct resolving *r, const struct volume_place *place)
{
    char usual[HOME_PATH_MAX], path[HOME_PATH_MAX];
    struct volume_ref *ref = r->ref;
    const bool given = option_given(r->arguments, "--home");
    enum err err = cell_home_load(option_value(r->arguments, "--home"), &ref->cell, r->why);
    if (err == ERR_NOENT && !given && !place->cell[0])
        return err_say(r->why, err,
                       "there is no volume '%s': this machine has joined no cell, and no local "
                       "volume has a home of that name. Name a home with --home, create a cell "
                       "with pactfs init, or join one with pactfs join",
                       place->volume);
    if (!place->cell[0] || (err != OK && given) ||
        (ref->cell && homes_is_cell(&ref->cell->file, place->cell)))
        return err;
    if (given)
        return err_say(r->why, ERR_NOENT,
                       "the home %.250s is in the cell '%s', not in '%s'; leave out --home",
                       ref->cell->path, ref->cell->file.name, place->cell);
    free(ref->cell);
    ref->cell = NULL;
    if (homes_find(place->cell, usual_home(r, usual), path, r->why) != OK)
        return no_such_cell(r, place);
    return cell_home_load(path, &ref->cell, r->why);
}

/* The cell that has the volume, in any state. One that does not answer delays the others only
 * briefly. NULL: none says so. */
static struct cell_home *home_of_uuid(const struct resolving *r, const char *uuid)
{
    char usual[HOME_PATH_MAX];
    struct joined_cell *cells;
    struct cell_home *home = NULL;
    const uint32_t count = homes_list(usual_home(r, usual), &cells);
    for (uint32_t i = 0; i < count && !home; i++) {
        home = cell_home_at(cells[i].home);
        if (!home || count == 1)
            continue;
        json_t *answer = cell_ask(home, cell_request("labels", "volume", uuid), BRIEF_MS);
        if (!answer_ok(answer)) {
            free(home);
            home = NULL;
        }
        json_decref(answer);
    }
    free(cells);
    return home;
}

enum err resolve_place(const struct resolving *r, const struct volume_place *place)
{
    struct volume_ref *ref = r->ref;
    INVARIANT(!ref->cell);
    ref->kind = REF_CELL_VOLUME;
    ref->id = (struct volume_id){.by_name = !place->by_uuid};
    memcpy(ref->id.name, place->volume, sizeof ref->id.name);
    if (place->by_uuid)
        memcpy(ref->id.uuid, place->volume, sizeof ref->id.uuid);
    if (place->by_uuid && !place->cell[0] && !option_given(r->arguments, "--home"))
        ref->cell = home_of_uuid(r, place->volume);
    enum err err = ref->cell ? OK : find_home(r, place);
    if (err != OK)
        return err;
    INVARIANT(ref->cell != NULL);
    memcpy(ref->home, ref->cell->path, sizeof ref->home);
    resolve_hints(r);
    return resolve_in_cell(r);
}

static struct volume_id id_of_word(const char *word)
{
    uint8_t uuid[16];
    struct volume_id id = {.by_name = !record_uuid(word, uuid)};
    snprintf(id.name, sizeof id.name, "%s", word);
    if (!id.by_name)
        record_uuid_print(uuid, id.uuid);
    return id;
}

enum err volume_look_up(const char *home, const char *word, struct volume_id *out)
{
    struct store_error why;
    struct volume_ref *ref = zalloc(sizeof *ref);
    const struct resolving r = {.ref = ref, .why = &why};
    snprintf(ref->home, sizeof ref->home, "%s", home);
    ref->id = id_of_word(word);
    ref->cell = cell_home_at(home);
    const enum err err = ref->cell ? ask_and_follow(&r, BRIEF_MS) : ERR_ACCES;
    *out = ref->id;
    volume_ref_free(ref);
    free(ref);
    return err;
}

void volume_identify(const char *home, const char *word, struct volume_id *out)
{
    *out = id_of_word(word);
    if (out->by_name)
        (void)volume_look_up(home, word, out); /* the mount asks again, and says what is wrong */
}
