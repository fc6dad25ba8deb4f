/* SPDX-License-Identifier: MIT
 *
 * guests.c: machines that nobody knows. An administrator makes a code that any number of them may
 * use, and may publish it.
 *
 * Law
 *   G1  The registry has two records of a code (invite/HASH, issued/SERIAL), and none of a guest.
 *       So it does not grow with them.
 *   G2  A guest's certificate names its code, and ends no later than that. All nodes refuse it from
 *       the moment at which the code is revoked, or the guest itself (identity.h, I4).
 *   G3  A node signs as many certificates for guests in a second as it has time for beside its
 *       other work, however many ask.
 */
#include "node/cell/machines/guests.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/requests.h"

#define COST_NS    (20 * CELL_MS)   /* fifty certificates a second, */
#define AHEAD_NS   (4000 * CELL_MS) /* and two hundred at once: a course begins */
#define LISTED_MAX 4000u            /* in one answer */

/* --- codes --- */

uint64_t guest_code(const char hash[65])
{
    char digits[17];
    memcpy(digits, hash, 16);
    digits[16] = 0;
    return strtoull(digits, NULL, 16) >> 1;
}

void guest_note(struct edit *edit, uint64_t serial, const char *name, int64_t until, bool code)
{
    char key[REGISTRY_KEY_MAX + 1];
    json_t *json =
        json_pack("{s:s, s:s, s:I, s:I, s:I, s:b}", "name", name, "role",
                  cell_role_name(ROLE_GUEST), "node", (json_int_t)0, "uid",
                  (json_int_t)IDENTITY_UID_ANY, "not_after", (json_int_t)until, "code", code);
    char *text = allocated(json_dumps(json, JSON_COMPACT));
    edit_put_text(edit, record_key_number(key, "issued", serial), text);
    free(text);
    json_decref(json);
}

/* --- certificates --- */

/* G3 */
static bool has_time(struct cell *cell)
{
    uint64_t now = cell_now(cell);
    if (cell->machines.guests_due_ns < now)
        cell->machines.guests_due_ns = now;
    if (cell->machines.guests_due_ns - now > AHEAD_NS)
        return false;
    cell->machines.guests_due_ns += COST_NS;
    return true;
}

bool guest_identity(struct ask *ask, const char *request, const char *name,
                    const struct guest_right *right, struct identity *out)
{
    struct cell *cell = ask->cell;
    struct store_error error = {""};
    int64_t now = cell_wall(cell) / 1000000000;
    if (serial_revoked(cell, right->code) || right->until <= now) {
        ask_fail(ask, ERR_CERTIFICATE,
                 "This guest code was revoked, or has expired. Ask the cell's administrator for a "
                 "new one.");
        return false;
    }
    if (!has_time(cell)) {
        ask_fail(ask, ERR_BUSY, "Too many guests are joining; try again in a few seconds.");
        return false;
    }
    uint64_t serial = identity_guest_serial(request, &error);
    if (serial == 0 || serial_revoked(cell, serial)) {
        ask_fail(ask, ERR_CERTIFICATE, "%s",
                 serial ? "The cell has revoked this machine's access." : error.text);
        return false;
    }
    int64_t end = now + identity_lasts(ROLE_GUEST);
    *out = (struct identity){.role = ROLE_GUEST,
                             .uid = IDENTITY_UID_ANY,
                             .code = right->code,
                             .serial = serial,
                             .not_after = end < right->until ? end : right->until};
    memcpy(out->cell, cell->file.uuid, sizeof out->cell);
    snprintf(out->name, sizeof out->name, "%s", name);
    return true;
}

struct renewal {
    struct ask *ask;
    struct identity old;
    char *request, key[REGISTRY_KEY_MAX + 1];
    struct registry_read read;
};

static void renew(struct renewal *renewal, int64_t until)
{
    struct ask *ask = renewal->ask;
    struct store_error error = {""};
    struct identity identity;
    char *certificate = NULL;
    const struct guest_right right = {renewal->old.code, until};
    if (!guest_identity(ask, renewal->request, renewal->old.name, &right, &identity))
        return;
    enum err err =
        authority_sign(ask->cell->tls, renewal->request, &identity, &certificate, &error);
    if (err == OK)
        ask_finish(ask, json_pack("{s:b, s:s}", "ok", 1, "certificate", certificate));
    else
        ask_fail(ask, err, "%s", error.text);
    free(certificate);
}

static void code_read(struct registry_read *read)
{
    struct renewal *renewal = read->ctx;
    json_t *code =
        read->err == OK && read->count
            ? json_loadb((const char *)read->items[0].value.data, read->items[0].value.len, 0, NULL)
            : NULL;
    if (read->err != OK)
        ask_fail_registry(renewal->ask, ERR_REGISTRY);
    else
        renew(renewal, json_get_integer(code, "not_after"));
    json_decref(code);
    free(renewal->request);
    free(renewal);
}

void guest_renew(struct ask *ask, const struct identity *identity, const char *request)
{
    struct registry *registry = ask->cell->registry;
    struct renewal *renewal = zalloc(sizeof *renewal);
    renewal->ask = ask;
    renewal->old = *identity;
    renewal->request = allocated(strdup(request));
    renewal->read = (struct registry_read){.key = renewal->key, .done = code_read, .ctx = renewal};
    record_key_number(renewal->key, "issued", identity->code);
    registry->ops->read(registry, &renewal->read);
}

/* --- who is there --- */

static void add(void *ctx, const struct identity *who, const char *host)
{
    json_t *guests = ctx;
    char serial[24], code[24];
    snprintf(serial, sizeof serial, "%llx", (unsigned long long)who->serial);
    snprintf(code, sizeof code, "%llx", (unsigned long long)who->code);
    json_array_append_new(guests, json_pack("{s:s, s:s, s:s, s:s}", "serial", serial, "name",
                                            who->name, "code", code, "host", host));
}

void request_guests_here(struct ask *ask)
{
    json_t *guests = json_array();
    transport_public(ask->cell->transport, add, guests);
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "guests", guests));
}

/* `known` has the serials of `all`: each guest is connected to several nodes. */
static void take(json_t *all, json_t *known, const json_t *guests)
{
    for (size_t i = 0; i < json_array_size(guests) && json_array_size(all) < LISTED_MAX; i++) {
        const char *serial = json_get_string(json_array_get(guests, i), "serial");
        if (!serial || json_object_get(known, serial))
            continue;
        json_object_set_new(known, serial, json_true());
        json_array_append(all, json_array_get(guests, i));
    }
}

/* A node of an older version refuses the request, and does not count as silent. */
static void answered(void *ask, const struct call_set *all)
{
    json_t *guests = json_array(), *silent = json_array(), *known = json_object();
    for (const struct gathered *one = all->of; one < all->of + all->count; one++)
        if (one->answer)
            take(guests, known, json_object_get(one->answer, "guests"));
        else
            json_array_append_new(silent, json_number(one->node));
    ask_finish(ask, json_pack("{s:b, s:o, s:o}", "ok", 1, "guests", guests, "silent", silent));
    json_decref(known);
}

void request_guests(struct ask *ask)
{
    struct cell *cell = ask->cell;
    struct call_set nodes = {0};
    for (uint32_t i = 0; i < cell->catalog->node_count; i++)
        if (node_alive(cell, cell->catalog->nodes[i].record.number))
            call_set_add(&nodes, cell->catalog->nodes[i].record.number, CELL_ANSWER_MS / 2);
    call_nodes(cell, &nodes, json_pack("{s:s}", "request", "guests-here"), answered, ask);
}
