/* SPDX-License-Identifier: MIT
 *
 * certificates.c: see certificates.h; the questions about certificates.
 */
#include "node/cell/machines/certificates.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "io/json.h"
#include "io/whole_file.h"
#include "node/cell/commands.h"
#include "node/cell/machines/clock.h"
#include "node/cell/machines/guests.h"
#include "node/cell/machines/revoked.h"
#include "node/cell/registry/local_copy.h"
#include "node/cell/requests.h"

#define TIDY_EVERY_NS (600000 * CELL_MS)

uint64_t certificate_serial(void)
{
    uint64_t serial = 0;
    while (serial == 0) {
        INVARIANT(getrandom(&serial, sizeof serial, 0) == sizeof serial);
        serial >>= 1;
    }
    return serial;
}

char *certificate_text(const struct cell *cell, const char *name)
{
    char path[HOME_PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/%s", cell->tls, name);
    char *text = whole_file_read(path, NULL);
    return text ? text : allocated(strdup(""));
}

bool certificate_authority(const struct cell *cell)
{
    char path[HOME_PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/ca.key", cell->tls);
    return access(path, R_OK) == 0;
}

/* --- issued/SERIAL --- */

void certificate_issue(struct edit *edit, const struct identity *identity, uint32_t node)
{
    char key[REGISTRY_KEY_MAX + 1];
    json_t *json =
        json_pack("{s:s, s:s, s:I, s:I, s:I}", "name", identity->name, "role",
                  cell_role_name(identity->role), "node", (json_int_t)node, "uid",
                  (json_int_t)identity->uid, "not_after", (json_int_t)identity->not_after);
    if (identity->machine)
        json_object_set_new(json, "restricted", json_true());
    char *text = allocated(json_dumps(json, JSON_COMPACT));
    edit_put_text(edit, record_key_number(key, "issued", identity->serial), text);
    free(text);
    json_decref(json);
}

static uint64_t serial_in(const char *key)
{
    const char *slash = strrchr(key, '/');
    return slash ? strtoull(slash + 1, NULL, 10) : 0;
}

static json_t *issued_json(const struct registry_item *item)
{
    return json_loadb((const char *)item->value.data, item->value.len, 0, NULL);
}

uint32_t certificate_machine(struct bytes value)
{
    json_t *json = json_loadb((const char *)value.data, value.len, 0, NULL);
    int64_t node = json_get_integer(json, "node");
    json_decref(json);
    return node > 0 && node <= IDENTITY_NODE_MAX ? (uint32_t)node : 0;
}

static void of_node_read(struct registry_read *read)
{
    struct certificate_list *list = read->ctx;
    for (size_t i = 0; read->err == OK && i < read->count && !list->more; i++) {
        uint64_t serial = serial_in(read->items[i].key);
        if (certificate_machine(read->items[i].value) != list->node ||
            serial_revoked(list->cell, serial))
            continue;
        if (list->count < CERTIFICATES_OF_NODE)
            list->serials[list->count++] = serial;
        else
            list->more = true;
    }
    list->done(list->ctx, read->err);
}

void certificates_of_node(struct cell *cell, struct certificate_list *list, uint32_t node,
                          void (*done)(void *ctx, enum err err), void *ctx)
{
    list->count = 0;
    list->more = false;
    list->cell = cell;
    list->node = node;
    list->done = done;
    list->ctx = ctx;
    list->read =
        (struct registry_read){.key = "issued/", .prefix = true, .done = of_node_read, .ctx = list};
    cell->registry->ops->read(cell->registry, &list->read);
}

/* --- certificates, revoke --- */

struct listing {
    struct registry_read read;
    struct ask *ask;
};

static void listed(struct registry_read *read)
{
    struct listing *listing = read->ctx;
    struct ask *ask = listing->ask;
    json_t *list = json_array();
    for (size_t i = 0; read->err == OK && i < read->count; i++) {
        char serial[24];
        json_t *json = issued_json(&read->items[i]);
        uint64_t number = serial_in(read->items[i].key);
        snprintf(serial, sizeof serial, "%llx", (unsigned long long)number);
        if (json_is_object(json)) {
            json_object_set_new(json, "serial", json_string(serial));
            json_object_set_new(json, "revoked", json_boolean(serial_revoked(ask->cell, number)));
            json_array_append(list, json);
        }
        json_decref(json);
    }
    if (read->err == OK) {
        ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "certificates", list));
    } else {
        json_decref(list);
        ask_fail_registry(ask, read->err == ERR_TIMEOUT ? ERR_REGISTRY : read->err);
    }
    free(listing);
}

void request_certificates(struct ask *ask)
{
    struct registry *registry = ask->cell->registry;
    if (json_get_true(ask->json, "authority")) { /* not the list: the key */
        authority_key_answer(ask);
        return;
    }
    struct listing *listing = zalloc(sizeof *listing);
    listing->ask = ask;
    listing->read =
        (struct registry_read){.key = "issued/", .prefix = true, .done = listed, .ctx = listing};
    registry->ops->read(registry, &listing->read);
}

struct revocation {
    struct edit edit;
    struct ask *ask;
    uint64_t serial;
    struct registry_read read;
    char key[REGISTRY_KEY_MAX + 1];
    bool guest; /* nobody has noted that there is such a certificate */
};

/* A guest is noted so that `pactfs certificate list` lists it. */
static enum err revoke_make(struct edit *edit)
{
    const struct revocation *revocation = (const struct revocation *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    int64_t until = cell_clock_latest(edit->cell) / 1000000000 + IDENTITY_DAYS * INT64_C(86400);
    edit_put(edit, record_key_number(key, "revoked", revocation->serial), bytes_from("revoked"));
    if (revocation->guest)
        guest_note(edit, revocation->serial, "guest", until, false);
    return OK;
}

static void issued_read(struct registry_read *read)
{
    struct revocation *revocation = read->ctx;
    revocation->guest = read->err == OK && read->count == 0;
    if (!revocation->ask->dry_run) {
        edit_begin(&revocation->edit);
        return;
    }
    if (read->err == OK)
        ask_finish(revocation->ask, json_pack("{s:b, s:o*}", "ok", 1, "certificate",
                                              read->count ? issued_json(read->items) : NULL));
    else
        ask_fail_registry(revocation->ask, ERR_REGISTRY);
    free(revocation);
}

static void revoked(struct edit *edit, enum err err)
{
    struct revocation *revocation = (struct revocation *)edit;
    if (err == OK) {
        revoked_add(edit->cell, revocation->serial);
        local_copy_flush(edit->cell);
        ask_done(revocation->ask);
    } else {
        ask_fail_registry(revocation->ask, err);
    }
    free(revocation);
}

void request_revoke(struct ask *ask)
{
    char *end;
    const char *text = ask_text(ask, "serial", 16);
    if (!text)
        return;
    uint64_t serial = strtoull(text, &end, 16);
    if (*end || serial == 0) {
        ask_fail(ask, ERR_USAGE,
                 "'%s' is not the serial of a certificate: up to 16 hexadecimal digits, as "
                 "'pactfs certificate list' prints them.",
                 text);
        return;
    }
    struct revocation *revocation = ask_edit(sizeof *revocation, ask, revoke_make, revoked);
    revocation->edit.repeatable = true;
    revocation->ask = ask;
    revocation->serial = serial;
    revocation->read =
        (struct registry_read){.key = revocation->key, .done = issued_read, .ctx = revocation};
    record_key_number(revocation->key, "issued", serial);
    ask->cell->registry->ops->read(ask->cell->registry, &revocation->read);
}

/* --- what has expired --- */

struct tidying {
    struct edit edit;
    struct registry_read read;
    uint32_t step, count;
    char keys[EDIT_KEYS][REGISTRY_KEY_MAX + 1];
};

static const char *const tidied[] = {"issued/", "invite/", "given/"};
static void tidy_step(struct tidying *tidying);

static bool has_expired(const struct cell *cell, const struct registry_item *item)
{
    struct record_invite invite;
    int64_t now = cell_clock_earliest(cell);
    if (strncmp(item->key, "invite/", 7) == 0)
        return record_decode_invite(item->value, &invite) == OK && invite.expires < now;
    json_t *json = issued_json(item);
    int64_t until =
        json_get_integer(json, strncmp(item->key, "given/", 6) == 0 ? "until" : "not_after");
    json_decref(json);
    return until > 0 && until < now / 1000000000;
}

static enum err tidy_make(struct edit *edit)
{
    struct tidying *tidying = (struct tidying *)edit;
    for (uint32_t i = 0; i < tidying->count; i++)
        edit_delete(edit, tidying->keys[i]);
    return OK;
}

static void tidy_done(struct edit *edit, enum err err)
{
    (void)err;
    tidy_step((struct tidying *)edit);
}

static void tidy_read(struct registry_read *read)
{
    struct tidying *tidying = read->ctx;
    struct cell *cell = tidying->edit.cell;
    tidying->count = 0;
    for (size_t i = 0; read->err == OK && i < read->count && tidying->count + 1 < EDIT_KEYS; i++) {
        if (!has_expired(cell, &read->items[i]))
            continue;
        const char *key = read->items[i].key;
        snprintf(tidying->keys[tidying->count++], REGISTRY_KEY_MAX + 1, "%s", key);
    }
    edit_begin(&tidying->edit);
}

static void tidy_step(struct tidying *tidying)
{
    struct cell *cell = tidying->edit.cell;
    if (tidying->step == sizeof tidied / sizeof *tidied || cell->stopping) {
        cell->machines.tidying.runs = false;
        free(tidying);
        return;
    }
    tidying->read = (struct registry_read){
        .key = tidied[tidying->step++], .prefix = true, .done = tidy_read, .ctx = tidying};
    cell->registry->ops->read(cell->registry, &tidying->read);
}

void certificates_tidy(struct cell *cell)
{
    if (cell->machines.tidying.runs ||
        cell_now(cell) - cell->machines.tidying.began_ns < TIDY_EVERY_NS)
        return;
    struct tidying *tidying = edit_new(sizeof *tidying, &cell->plane, tidy_make, tidy_done);
    cell->machines.tidying.began_ns = cell_now(cell);
    cell->machines.tidying.runs = true;
    tidy_step(tidying);
}
