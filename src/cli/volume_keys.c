/* SPDX-License-Identifier: MIT
 *
 * volume_keys.c: pactfs key. Each change is an amendment of the volume's charter
 * (core/replica/pbft/charter.h), which is composed and signed here.
 */
#include "cli/volume_keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/next_command.h"
#include "admin/resolve.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "cli/volume_replace.h"
#include "core/base/assert.h"
#include "io/json.h"
#include "io/tls/signer.h"
#include "node/charter_json.h"
#include "node/client/home_keys.h"

#define CONFIRM_MS 30000u
#define OWNER_NAME "owner"

struct keys {
    const struct arguments *arguments;
    struct volume_ref ref;
    json_t *volume;
    struct contract contract;
    struct trust trust;
    struct trusted trusted; /* a change edits its `charter` */
    struct signer *owner;
};

static bool wants_json(const struct keys *keys)
{
    return option_given(keys->arguments, "--json");
}

static int read_charter(struct keys *keys)
{
    struct store_error error = {""};
    keys->volume = cell_ask_patiently(
        keys->ref.cell, cell_request("volume-show", "volume", volume_key(&keys->ref.id)),
        CELL_ASK_MS);
    if (!answer_ok(keys->volume))
        return complain_answer(keys->volume);
    keys->contract = contract_of(PRESET_BFT);
    keys->trust = (struct trust){.home = keys->ref.cell->path,
                                 .name = answer_text(keys->volume, "name"),
                                 .contract = &keys->contract,
                                 .said = keys->volume};
    if (!json_object_get(keys->volume, "charter"))
        return complain("only bft volumes have keys, and '%s' is none. To lock a machine out of "
                        "the cell: pactfs certificate revoke MACHINE",
                        keys->trust.name);
    enum err err = trust_check(&keys->trust, &keys->trusted, &error);
    if (keys->trusted.warning.text[0])
        complain("warning: %s", keys->trusted.warning.text);
    return err == OK ? EXIT_DONE : complain_error(&error, err);
}

static int with_keys(const struct arguments *arguments, int (*run)(struct keys *keys))
{
    struct keys *keys = zalloc(sizeof *keys);
    keys->arguments = arguments;
    int code = volume_resolve(arguments, arguments->words[0], 0, &keys->ref);
    if (code == EXIT_DONE) {
        code = read_charter(keys);
        code = code == EXIT_DONE ? run(keys) : code;
        volume_ref_free(&keys->ref);
    }
    json_decref(keys->volume);
    signer_free(keys->owner);
    free(keys);
    return code;
}

/* --- showing --- */

static json_t *key_row(const char *name, const char *role, const uint8_t key[SIGN_KEY])
{
    char digits[2 * SIGN_KEY + 1];
    signer_key_print(key, digits);
    return json_pack("{s:s, s:s, s:s}", "name", name, "role", role, "key", digits);
}

static json_t *key_rows(const struct charter *charter)
{
    json_t *rows = json_pack("[o]", key_row(OWNER_NAME, "owner", charter_owner(charter)));
    for (uint32_t i = 0; i < charter->client_count; i++)
        json_array_append_new(rows,
                              key_row(charter->clients[i].name, "client", charter->clients[i].key));
    return rows;
}

static void print_keys(const struct charter *charter)
{
    static const char *const heads[] = {"NAME", "PUBLIC KEY"};
    struct table table = {.columns = 2};
    json_t *rows = key_rows(charter);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        table_cell(&table, "%s", answer_text(json_array_get(rows, i), "name"));
        table_cell(&table, "%s", answer_text(json_array_get(rows, i), "key"));
    }
    table_print(&table, heads);
    json_decref(rows);
}

static int list(struct keys *keys)
{
    if (wants_json(keys))
        return print_answer(
            json_pack("{s:b, s:o}", "ok", 1, "keys", key_rows(&keys->trusted.charter)));
    print_keys(&keys->trusted.charter);
    return EXIT_DONE;
}

int key_list(const struct arguments *arguments)
{
    return with_keys(arguments, list);
}

int key_show(const struct arguments *arguments)
{
    struct store_error error = {""};
    struct signer *key;
    char digits[2 * SIGN_KEY + 1];
    struct cell_home *home = cell_home_find(arguments, NULL);
    if (!home)
        return EXIT_FAILED;
    enum err err = home_key_machine(home->path, &key, &error);
    free(home);
    if (err != OK)
        return complain_error(&error, err);
    signer_key_print(key->key, digits);
    signer_free(key);
    if (option_given(arguments, "--json"))
        return print_answer(json_pack("{s:b, s:s}", "ok", 1, "key", digits));
    printf("%s\n", digits);
    return EXIT_DONE;
}

/* --- what all changes do --- */

static int begin_change(struct keys *keys)
{
    struct store_error error = {""};
    struct charter *charter = &keys->trusted.charter;
    enum err err = home_key_owner(&keys->trust, charter, &keys->owner, &error);
    if (err != OK)
        return complain_error(&error, err);
    if (charter->epoch == UINT32_MAX)
        return complain("'%s' can be amended no more; restore a backup into a new volume",
                        keys->trust.name);
    charter->epoch++;
    charter->has_keys = true;
    return EXIT_DONE;
}

/* Lists the replicas that lack the amendment. True: one of them is reachable, so it soon has it. */
static bool poll_replicas(const struct keys *keys, json_t *lacking)
{
    json_t *answer = cell_ask_patiently(
        keys->ref.cell, cell_request("volume-epochs", "volume", answer_text(keys->volume, "uuid")),
        CELL_ASK_MS);
    const json_t *rows = json_object_get(answer, answer_ok(answer) ? "replicas" : "");
    bool soon = !rows;
    rows = rows ? rows : json_object_get(keys->volume, "replicas");
    json_array_clear(lacking);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (answer_number(row, "epoch") >= keys->trusted.charter.epoch)
            continue;
        json_array_append_new(lacking, json_string(answer_text(row, "name")));
        soon |= json_get_true(row, "reachable");
    }
    json_decref(answer);
    return soon;
}

/* With 2f + 1 replicas, f + 1 correct ones refuse a revoked key, so it gets no quorum. */
static int confirm(const struct keys *keys)
{
    const struct charter *charter = &keys->trusted.charter;
    json_t *lacking = json_array();
    for (struct wait wait = {.interval_ms = 100, .deadline_ms = CONFIRM_MS}; wait_next(&wait);)
        if (!poll_replicas(keys, lacking))
            break;
    for (size_t i = 0; i < json_array_size(lacking); i++)
        complain("warning: the replica on %s has not confirmed the change; it gets it when it runs",
                 json_string_value(json_array_get(lacking, i)));
    if (json_array_size(lacking) > charter_faults(charter)) {
        json_decref(lacking);
        return complain("the change is recorded, but too few replicas of '%s' have confirmed it. "
                        "Start their nodes",
                        keys->trust.name);
    }
    json_t *answer =
        json_pack("{s:b, s:o, s:o}", "ok", 1, "keys", key_rows(charter), "unconfirmed", lacking);
    if (wants_json(keys))
        return print_answer(answer);
    json_decref(answer);
    return EXIT_DONE;
}

static int hand_in(const struct keys *keys)
{
    json_t *answer = volume_amend(keys->ref.cell, &keys->trust, keys->owner, &keys->trusted);
    if (!answer_ok(answer))
        return print_answer(answer);
    json_decref(answer);
    return EXIT_DONE;
}

/* --- clients' keys --- */

static struct charter_client *client_named(struct charter *charter, const char *name)
{
    for (uint32_t i = 0; i < charter->client_count; i++)
        if (strcmp(charter->clients[i].name, name) == 0)
            return &charter->clients[i];
    return NULL;
}

static int add_client(struct charter *charter, const char *name, const char *digits)
{
    struct charter_client client = {.name = ""};
    if (!record_name_sound(name) || strlen(name) >= CHARTER_NAME || strcmp(name, OWNER_NAME) == 0)
        return complain("'%s' cannot name a key: use up to %u letters, digits, '_', '-' and '.', "
                        "and not '" OWNER_NAME "'",
                        name, CHARTER_NAME - 1);
    if (strlen(digits) != 2 * (size_t)SIGN_KEY || !signer_key_read(digits, client.key))
        return complain("'%.80s' is not a public key, which has 64 hexadecimal digits. Run pactfs "
                        "key show on the machine that you want to add",
                        digits);
    if (client_named(charter, name))
        return complain("the volume has a key named '%s'; revoke it, or choose another name", name);
    if (charter_has_key(charter, client.key))
        return complain("the volume has this key already, under another name");
    if (charter_was_owner(charter, client.key))
        return complain("this is a revoked key of the owner, and cannot be added");
    if (charter->client_count == CHARTER_CLIENTS)
        return complain("a volume has at most %u clients' keys; revoke one", CHARTER_CLIENTS);
    snprintf(client.name, sizeof client.name, "%s", name);
    charter->clients[charter->client_count++] = client;
    return EXIT_DONE;
}

static int create(struct keys *keys)
{
    const char *name = keys->arguments->words[1];
    int code = begin_change(keys);
    if (code == EXIT_DONE)
        code = add_client(&keys->trusted.charter, name, keys->arguments->words[2]);
    code = code == EXIT_DONE ? hand_in(keys) : code;
    code = code == EXIT_DONE ? confirm(keys) : code;
    if (code == EXIT_DONE && !wants_json(keys))
        printf("The key '%s' may use the volume '%s'.\n", name, keys->trust.name);
    return code;
}

int key_create(const struct arguments *arguments)
{
    return with_keys(arguments, create);
}

static int revoke_client(struct keys *keys)
{
    struct charter *charter = &keys->trusted.charter;
    const char *name = keys->arguments->words[1], *volume = keys->trust.name;
    struct charter_client *client = client_named(charter, name);
    if (!client)
        return complain("the volume '%s' has no client's key named '%s'; see pactfs key list %s. "
                        "To revoke all copies of the owner's key: pactfs key rotate %s",
                        volume, name, volume, volume);
    int code = begin_change(keys);
    if (code == EXIT_DONE && dry_run(keys->arguments))
        return dry_run_report(keys->arguments, NULL, "revoke the key '%s' of the volume '%s'", name,
                              volume);
    const struct charter_client *last = &charter->clients[--charter->client_count];
    memmove(client, client + 1, (size_t)(last - client) * sizeof *client);
    code = code == EXIT_DONE ? hand_in(keys) : code;
    code = code == EXIT_DONE ? confirm(keys) : code;
    if (code == EXIT_DONE && !wants_json(keys))
        say_hint("The key '%s' is revoked for the volume '%s'.\n"
                 "If that machine had a copy of the owner's key, also run: pactfs key rotate %s\n",
                 name, volume, volume);
    return code;
}

int key_revoke(const struct arguments *arguments)
{
    return with_keys(arguments, revoke_client);
}

/* --- the owner's key --- */

static void warn_of_other_volumes(const struct keys *keys)
{
    json_t *answer = cell_volumes(keys->ref.cell, CELL_ASK_MS);
    const json_t *volumes = json_object_get(answer, "volumes");
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        struct charter_record record;
        struct charter other;
        if (strcmp(answer_text(volume, "uuid"), answer_text(keys->volume, "uuid")) != 0 &&
            charter_json_read(volume, record.bytes, &record.len) &&
            charter_decode(charter_bytes(&record), &other) == OK &&
            charter_was_owner(&keys->trusted.charter, charter_owner(&other)))
            complain("warning: the old key still owns the volume '%s'. Run: %s",
                     answer_text(volume, "name"),
                     NEXT_COMMAND(keys->arguments, .words = {answer_text(volume, "name")}));
    }
    json_decref(answer);
}

/* The next owner takes the place of keys->owner. */
static int name_next_owner(struct keys *keys)
{
    struct store_error error = {""};
    struct signer *next;
    uint8_t uuid[16];
    enum err err = home_key_next_owner(keys->trust.home, &next, &error);
    if (err != OK)
        return complain_error(&error, err);
    charter_uuid(next, charter_bytes(&keys->trusted.record), uuid);
    const bool rotated = charter_rotate(&keys->trusted.charter, keys->owner, uuid, next->key);
    INVARIANT(rotated);
    signer_free(keys->owner);
    keys->owner = next;
    return EXIT_DONE;
}

static int rotate(struct keys *keys)
{
    const struct charter *charter = &keys->trusted.charter;
    struct store_error error = {""};
    if (charter->rotation_count == CHARTER_ROTATIONS)
        return complain("the owner's key of '%s' was rotated %u times, which is the maximum. Back "
                        "the volume up, and restore it into a new one from another home",
                        keys->trust.name, CHARTER_ROTATIONS);
    int code = begin_change(keys);
    if (code == EXIT_DONE && dry_run(keys->arguments))
        return dry_run_report(keys->arguments, NULL,
                              "replace the owner's key of '%s', and keep %u clients' keys",
                              keys->trust.name, charter->client_count);
    code = code == EXIT_DONE ? name_next_owner(keys) : code;
    code = code == EXIT_DONE ? hand_in(keys) : code;
    if (code != EXIT_DONE)
        return code;
    if (home_key_retire(keys->trust.home, charter, &error) != OK)
        return complain("the key was rotated, but new volumes would still get the old one: %s "
                        "Repeat the command when that is fixed",
                        error.text);
    warn_of_other_volumes(keys);
    code = confirm(keys);
    if (code != EXIT_DONE || wants_json(keys))
        return code;
    printf("The volume '%s' has a new owner's key, and all copies of the old one are revoked.\n"
           "Back up %s/tls/owner*.key. Check the keys that may use the volume now:\n",
           keys->trust.name, keys->trust.home);
    print_keys(charter);
    return EXIT_DONE;
}

int key_rotate(const struct arguments *arguments)
{
    return with_keys(arguments, rotate);
}
