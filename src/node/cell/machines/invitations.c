/* SPDX-License-Identifier: MIT
 *
 * invitations.c: see invitations.h.
 */
#include "node/cell/machines/invitations.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "node/cell/commands.h"
#include "node/cell/labels/labels.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/machines/guests.h"
#include "node/cell/machines/revoked.h"
#include "node/cell/registry/local_copy.h"
#include "node/cell/requests.h"

#define INVITE_KEYS "invite/"
#define HASH_DIGITS 64u
#define ID_DIGITS   16u

struct invitation_request {
    struct edit edit; /* first */
    struct registry_read read;
    struct ask *ask;
    uint64_t id; /* to delete */
    char key[REGISTRY_KEY_MAX + 1];
    json_t *found;
};

/* 0: the key is no invitation's. */
static uint64_t id_of(const struct registry_item *item)
{
    const char *hash = item->key + strlen(INVITE_KEYS);
    INVARIANT(strncmp(item->key, INVITE_KEYS, strlen(INVITE_KEYS)) == 0);
    return strlen(hash) == HASH_DIGITS ? guest_code(hash) : 0;
}

/* NULL: it admits nobody any more. */
static json_t *describe(const struct cell *cell, const struct registry_item *item)
{
    struct record_invite invite;
    const uint64_t id = id_of(item);
    if (!id || record_decode_invite(item->value, &invite) != OK || invite.used ||
        !invite_is_current(&cell->plane, &invite) || serial_revoked(cell, id))
        return NULL;
    return json_pack("{s:o, s:s, s:s, s:b, s:I, s:b, s:o}", "id",
                     json_sprintf("%llx", (unsigned long long)id), "name", invite.name, "role",
                     cell_role_name((enum node_role)invite.role), "reusable",
                     invite.reusable || invite.role == ROLE_GUEST, "expires",
                     (json_int_t)(invite.expires / 1000000000), "restricted", invite.restricted,
                     "labels", labels_json(invite.labels));
}

static void finish(struct invitation_request *request, enum err err, const char *field)
{
    if (err == OK)
        ask_finish(request->ask, json_pack("{s:b, s:O}", "ok", 1, field, request->found));
    else
        ask_fail_registry(request->ask, err);
    json_decref(request->found);
    free(request);
}

static void read_all(struct invitation_request *request, void (*done)(struct registry_read *read))
{
    struct registry *registry = request->ask->cell->registry;
    request->read =
        (struct registry_read){.key = INVITE_KEYS, .prefix = true, .done = done, .ctx = request};
    registry->ops->read(registry, &request->read);
}

static void listed(struct registry_read *read)
{
    struct invitation_request *request = read->ctx;
    request->found = json_array();
    for (size_t i = 0; read->err == OK && i < read->count; i++) {
        json_t *one = describe(request->ask->cell, &read->items[i]);
        if (one)
            json_array_append_new(request->found, one);
    }
    finish(request, read->err == OK ? OK : ERR_REGISTRY, "invitations");
}

void request_invitation_list(struct ask *ask)
{
    struct invitation_request *request = zalloc(sizeof *request);
    request->ask = ask;
    read_all(request, listed);
}

/* The record goes too, because older nodes do not look for an invitation's revocation. */
static enum err delete_make(struct edit *edit)
{
    const struct invitation_request *request = (const struct invitation_request *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    INVARIANT(request->id != 0 && request->key[0]);
    edit_put(edit, record_key_number(key, "revoked", request->id), bytes_from(REVOKED_VALUE));
    edit_delete(edit, request->key);
    return OK;
}

static void deleted(struct edit *edit, enum err err)
{
    struct invitation_request *request = (struct invitation_request *)edit;
    if (err == OK) {
        revoked_add(edit->cell, request->id);
        local_copy_flush(edit->cell);
    }
    finish(request, err, "invitation");
}

static void find_doomed(struct registry_read *read)
{
    struct invitation_request *request = read->ctx;
    for (size_t i = 0; read->err == OK && i < read->count && !request->found; i++) {
        if (id_of(&read->items[i]) != request->id)
            continue;
        request->found = describe(request->ask->cell, &read->items[i]);
        snprintf(request->key, sizeof request->key, "%s", read->items[i].key);
    }
    if (read->err != OK) {
        finish(request, ERR_REGISTRY, "invitation");
    } else if (!request->found) {
        ask_fail(request->ask, ERR_NOENT,
                 "There is no such invitation: it was used, has expired, or was revoked. List the "
                 "valid ones with: pactfs invitation list");
        free(request);
    } else if (request->ask->dry_run) {
        finish(request, OK, "invitation");
    } else {
        edit_begin(&request->edit);
    }
}

void request_invitation_delete(struct ask *ask)
{
    const char *text = ask_text(ask, "id", ID_DIGITS);
    if (!text)
        return;
    char *end;
    const uint64_t id = strtoull(text, &end, 16);
    if (*end || id == 0) {
        ask_fail(ask, ERR_USAGE, "'%s' is not an invitation's ID. See: pactfs invitation list",
                 text);
        return;
    }
    struct invitation_request *request = ask_edit(sizeof *request, ask, delete_make, deleted);
    request->edit.repeatable = true;
    request->ask = ask;
    request->id = id;
    read_all(request, find_doomed);
}
