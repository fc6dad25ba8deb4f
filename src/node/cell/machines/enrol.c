/* SPDX-License-Identifier: MIT
 *
 * enrol.c: what is given for an invitation.
 *
 * It is used up in the same change that puts the new machine into the cell, and what was
 * given for it is kept there until it expires: the same machine (the same keys) may ask again when
 * the answer got lost, and is given the same.
 *
 * A reusable invitation is not used up, and what was given is kept for each machine's keys.
 *
 * A code for guests is not used up, and nothing is written: guests.c.
 */
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/registry/invitation.h"
#include "io/json.h"
#include "node/cell/access/access.h"
#include "node/cell/machines/address.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/machines/clock.h"
#include "node/cell/machines/guests.h"
#include "node/cell/machines/revoked.h"
#include "node/cell/registry/external.h"
#include "node/cell/registry/manager.h"
#include "node/cell/requests.h"

#define ENROL_TRIES 8u
#define FORWARD_MS  30000u      /* the registry may grow meanwhile */
#define GIVEN_S     (7 * 86400) /* so long a machine may ask again, at most */
#define ANSWERS_MS  2000u       /* for the new machine to take a connection */

/* --- enrol --- */

#define ENROL_READS 3u

struct enrolling {
    struct edit edit;
    struct ask *ask;
    struct registry_read read;
    uint32_t reads, tries;
    char hash[65], digest[65], keys[ENROL_READS][REGISTRY_KEY_MAX + 1];
    uint64_t revisions[ENROL_READS];
    struct record_invite invite;
    uint64_t next;
    json_t *given; /* to this invitation before, or now */
    struct identity identities[2];
    uint32_t identity_count;
    uint32_t number;
    bool shared; /* other nodes can use the registry */
    /* can the new one be reached? */
    struct env_job job;
    bool reached;
    char address[RECORD_ADDR_MAX];
    struct store_error error;
};

enum { READ_INVITE, READ_GIVEN, READ_NEXT };

static void look(struct enrolling *e);
static void shared(void *ctx, enum err err, const struct store_error *error);

static void end(struct enrolling *e)
{
    json_decref(e->given);
    free(e);
}

#define REFUSE(e, code, ...)                   \
    do {                                       \
        ask_fail((e)->ask, code, __VA_ARGS__); \
        end(e);                                \
    } while (0)

/* What is the same whenever it is asked for (e->given), and what is true now. */
static void answer(struct enrolling *e)
{
    struct cell *cell = e->ask->cell;
    char uuid[33];
    json_t *json = json_deep_copy(json_object_get(e->given, "answer"));
    char *ca = certificate_text(cell, "ca.crt"), *key = certificate_text(cell, "ca.key");
    json_int_t number = json_get_integer(json, "number");
    INVARIANT(number == 0 || cell->file.registry != CELL_REGISTRY_EMBEDDED); /* K1 */
    record_uuid_print(cell->file.uuid, uuid);
    json_object_set_new(json, "ok", json_true());
    json_object_set_new(json, "ca", json_string(ca));
    json_object_set_new(json, "cell",
                        json_pack("{s:s, s:s}", "uuid", uuid, "name", cell->file.name));
    json_object_set_new(json, "nodes", cell_nodes_json(&cell->file));
    json_object_set_new(json, "registry", cell_registry_json(&cell->file));
    if (e->invite.role == ROLE_GUEST) /* a guest has no business there */
        json_object_set_new(json_object_get(json, "registry"), "urls", json_array());
    if (number > 0 && cell->file.registry == CELL_REGISTRY_EXTERNAL)
        json_object_set_new(json, "registry_tls", external_json(cell->home.path));
    if (number > 0)
        json_object_set_new(json, "etcd_version", json_number(registry_cluster_version(cell)));
    if (number > 0 && number <= (json_int_t)CELL_FIRST_KEYS)
        json_object_set_new(json, "ca_key", json_string(key));
    OPENSSL_cleanse(key, strlen(key));
    free(key);
    free(ca);
    ask_finish(e->ask, json);
    end(e);
}

/* --- signing --- */

static struct identity identity_for(struct enrolling *e, enum node_role role)
{
    struct cell *cell = e->ask->cell;
    struct identity identity = {.role = role,
                                .uid = role == ROLE_CLIENT ? e->invite.uid : IDENTITY_UID_ANY,
                                .serial = certificate_serial()};
    const char *name = json_get_string(e->ask->json, "name");
    const char *address = json_get_string(e->ask->json, "address");
    memcpy(identity.cell, cell->file.uuid, sizeof identity.cell);
    snprintf(identity.name, sizeof identity.name, "%s", name);
    if (e->invite.restricted)
        identity.machine = certificate_serial();
    if (role == ROLE_NODE && address) {
        identity.node = e->number;
        cell_address_host(address, identity.host);
    }
    identity.not_after = cell_clock_latest(cell) / 1000000000 + IDENTITY_DAYS * INT64_C(86400);
    return identity;
}

static bool sign(struct enrolling *e, enum node_role role, const char *file, json_t *into)
{
    struct store_error error = {""};
    char *certificate = NULL;
    const char *request = json_get_string(json_object_get(e->ask->json, "requests"), file);
    struct identity identity = identity_for(e, role);
    const struct guest_right right = {guest_code(e->hash), e->invite.expires / 1000000000};
    if (role == ROLE_GUEST &&
        !guest_identity(e->ask, request ? request : "", json_get_string(e->ask->json, "name"),
                        &right, &identity)) {
        end(e);
        return false;
    }
    enum err err = request
                       ? authority_sign(e->ask->cell->tls, request, &identity, &certificate, &error)
                       : ERR_USAGE;
    if (err != OK) {
        REFUSE(e, err, "The certificate was not signed: %s",
               error.text[0] ? error.text : "there is no request for it.");
        return false;
    }
    e->identities[e->identity_count++] = identity;
    json_object_set_new(into, file, json_string(certificate));
    free(certificate);
    return true;
}

/* A node gets two: one as a node, one for the mounts on its machine. */
static bool sign_all(struct enrolling *e)
{
    json_t *certificates = json_object();
    bool signed_all = true;
    e->identity_count = 0;
    if (e->invite.role == ROLE_NODE)
        signed_all = sign(e, ROLE_NODE, "node", certificates);
    if (signed_all && e->invite.role == ROLE_GUEST) /* else e is gone */
        signed_all = sign(e, ROLE_GUEST, "client", certificates);
    else if (signed_all && e->invite.role != ROLE_ADMINISTRATOR)
        signed_all = sign(e, ROLE_CLIENT, "client", certificates);
    if (signed_all && e->invite.role == ROLE_ADMINISTRATOR)
        signed_all = sign(e, ROLE_ADMINISTRATOR, "admin", certificates);
    if (!signed_all) {
        json_decref(certificates);
        return false;
    }
    const int64_t until = e->invite.expires / 1000000000;
    const int64_t latest = cell_wall(e->ask->cell) / 1000000000 + GIVEN_S;
    json_decref(e->given);
    e->given = json_pack("{s:s, s:I, s:{s:o, s:I, s:I, s:s}}", "digest", e->digest, "until",
                         (json_int_t)(until < latest ? until : latest), "answer", "certificates",
                         certificates, "number", (json_int_t)e->number, "uid",
                         (json_int_t)e->invite.uid, "name", json_get_string(e->ask->json, "name"));
    return true;
}

/* --- the change --- */

static void put_node(struct enrolling *e)
{
    struct edit *edit = &e->edit;
    char text[24];
    struct record_node node = {
        .number = e->number, .wire_version = WIRE_OLDEST, .joined = cell_wall(edit->cell)};
    snprintf(node.name, sizeof node.name, "%s", e->identities[0].name);
    snprintf(node.address, sizeof node.address, "%s", json_get_string(e->ask->json, "address"));
    edit_put_node(edit, &node, 0);
    int len = snprintf(text, sizeof text, "%u", e->number + 1);
    edit_expect(edit, e->keys[READ_NEXT], e->revisions[READ_NEXT]);
    edit_put(edit, e->keys[READ_NEXT],
             (struct bytes){arena_copy(&edit->arena, text, (size_t)len), (size_t)len});
}

static enum err enrol_make(struct edit *edit)
{
    struct enrolling *e = (struct enrolling *)edit;
    if (e->tries++ % 2 == 1)
        return ERR_CONFLICT; /* somebody came first: everything is read anew */
    struct record_invite invite = e->invite;
    char *text = allocated(json_dumps(e->given, JSON_COMPACT));
    invite.used = true;
    edit_expect(edit, e->keys[READ_INVITE], e->revisions[READ_INVITE]);
    edit_expect(edit, e->keys[READ_GIVEN], 0);
    if (!invite.reusable)
        edit_put(edit, e->keys[READ_INVITE], record_encode_invite(&invite, &edit->arena));
    edit_put_text(edit, e->keys[READ_GIVEN], text);
    free(text);
    for (uint32_t i = 0; i < e->identity_count; i++)
        certificate_issue(edit, &e->identities[i], e->number);
    if (e->invite.role == ROLE_NODE)
        put_node(e);
    if (e->invite.restricted)
        access_enrol(edit, &e->identities[0], e->invite.labels);
    return OK;
}

static void enrolled(struct edit *edit, enum err err)
{
    struct enrolling *e = (struct enrolling *)edit;
    if (err == OK) {
        journal("%s '%s' joined", cell_role_name((enum node_role)e->invite.role),
                e->identities[0].name);
        answer(e);
    } else if (err == ERR_CONFLICT && e->tries < 2 * ENROL_TRIES) {
        look(e);
    } else {
        ask_fail_registry(e->ask, err);
        end(e);
    }
}

/* --- what is asked for, against the invitation --- */

/* Many machines are called alike, and few people name them: vm, vm-2, vm-3. */
static bool number_name(struct enrolling *e, const char *name)
{
    char other[RECORD_NAME_MAX + 16];
    snprintf(other, sizeof other, "%s-%u", name, (uint32_t)e->next);
    if (!record_name_sound(other) || cell_node_named(e->ask->cell, other))
        return false;
    json_object_set_new(e->ask->json, "name", json_string(other));
    return true;
}

/* Grants are given by the name of a restricted client, so no two share one. */
static bool name_restricted(struct enrolling *e, const char *wanted)
{
    char name[RECORD_NAME_MAX];
    enum err err = access_choose_name(e->ask->cell, wanted, json_get_true(e->ask->json, "any_name"),
                                      name, &e->error);
    if (err == OK)
        json_object_set_new(e->ask->json, "name", json_string(name));
    else
        REFUSE(e, err, "%s", e->error.text);
    return err == OK;
}

static bool sound(struct enrolling *e)
{
    struct cell *cell = e->ask->cell;
    const char *name = json_get_string(e->ask->json, "name");
    const char *address = json_get_string(e->ask->json, "address");
    if (!name || !record_name_sound(name)) {
        REFUSE(e, ERR_USAGE, "The machine needs a name: letters, digits, '-', '_' and '.'.");
        return false;
    }
    if (e->invite.restricted)
        return name_restricted(e, name);
    if (e->invite.role != ROLE_NODE)
        return true;
    if (!address || !invitation_address_sound(address)) {
        REFUSE(e, ERR_USAGE, "A node needs an address to listen at: --listen HOST:PORT.");
        return false;
    }
    struct cell_node *other = cell_node_named(cell, name);
    if (other && json_get_true(e->ask->json, "any_name") && number_name(e, name))
        other = NULL;
    if (other) {
        REFUSE(e, ERR_EXIST, "There is a node '%s' already (%s); choose another with --name.", name,
               other->record.address);
        return false;
    }
    return true;
}

/* --- can others reach it? --- */

static void try_address(struct env_job *job)
{
    struct enrolling *e = OWNER(job, struct enrolling, job);
    e->reached = address_answers(e->address, ANSWERS_MS, &e->error) == OK;
}

static void tried_address(struct env_job *job)
{
    struct enrolling *e = OWNER(job, struct enrolling, job);
    const struct cell_file *file = &e->ask->cell->file;
    if (e->reached)
        look(e);
    else
        REFUSE(
            e, ERR_UNREACHABLE,
            "Node '%s' (%s) cannot reach the new one at %s: %s. All nodes must reach that port and "
            "the next two: open them in its firewall, or name another address with --listen.",
            file->self, file->listen, e->address, e->error.text);
}

/* A machine that listens already while it asks (older ones do not) is tried before it is let in. */
static bool to_be_tried(struct enrolling *e)
{
    if (e->invite.role != ROLE_NODE || e->reached || !json_get_true(e->ask->json, "listens"))
        return false;
    snprintf(e->address, sizeof e->address, "%s", json_get_string(e->ask->json, "address"));
    e->job = (struct env_job){.run = try_address, .done = tried_address};
    return true;
}

static void decide(struct enrolling *e)
{
    struct cell *cell = e->ask->cell;
    const char *role = json_get_string(e->ask->json, "role");
    const char *digest = json_get_string(e->given, "digest");
    if (!e->revisions[READ_INVITE] || !invite_is_current(cell, &e->invite) ||
        (e->invite.role != ROLE_GUEST && serial_revoked(cell, guest_code(e->hash)))) {
        REFUSE(e, ERR_PERM,
               "The invitation is unknown, or has expired or was revoked. Ask for another: "
               "pactfs invite");
    } else if (digest && strcmp(digest, e->digest) == 0) {
        answer(e);
    } else if (e->invite.used || e->given) {
        REFUSE(e, ERR_PERM,
               "The invitation was used already, and is valid for one machine. Ask for another: "
               "pactfs invite");
    } else if (!role || cell_role(role) != (enum node_role)e->invite.role) {
        REFUSE(e, ERR_PERM, "The invitation is for a %s.",
               cell_role_name((enum node_role)e->invite.role));
    } else if (e->next >= CELL_NODES_MAX && e->invite.role == ROLE_NODE &&
               cell->catalog->node_count >= CELL_NODES_MAX) {
        REFUSE(e, ERR_LIMIT, "The cell has %u nodes, which is the maximum.", CELL_NODES_MAX);
    } else if (e->invite.role == ROLE_NODE && !e->shared) {
        registry_share(cell, shared, e);
    } else if (!sound(e)) {
        return; /* it was told */
    } else if (to_be_tried(e)) {
        cell->env->ops->submit(cell->env, &e->job);
    } else {
        e->number = e->invite.role == ROLE_NODE ? (uint32_t)e->next : 0;
        if (!sign_all(e))
            return; /* likewise */
        if (e->invite.role == ROLE_GUEST)
            answer(e);
        else
            edit_begin(&e->edit);
    }
}

/* --- reading --- */

static void choose_given_key(struct enrolling *e)
{
    char both[sizeof e->hash + sizeof e->digest], hash[65];
    snprintf(both, sizeof both, "%s%s", e->hash, e->digest);
    certificate_digest(both, strlen(both), hash);
    record_key_text(e->keys[READ_GIVEN], "given", e->invite.reusable ? hash : e->hash);
}

static void took(struct registry_read *read)
{
    struct enrolling *e = read->ctx;
    uint32_t which = e->reads++;
    if (read->err != OK) {
        ask_fail_registry(e->ask, ERR_REGISTRY);
        end(e);
        return;
    }
    e->revisions[which] = read->count ? read->items[0].revision : 0;
    struct bytes value = read->count ? read->items[0].value : (struct bytes){NULL, 0};
    if (which == READ_INVITE && read->count && record_decode_invite(value, &e->invite) != OK)
        e->revisions[which] = 0;
    if (which == READ_INVITE)
        choose_given_key(e);
    if (which == READ_GIVEN && read->count)
        e->given = json_loadb((const char *)value.data, value.len, 0, NULL);
    if (which == READ_NEXT && read->count && value.len < 16) {
        char digits[17] = "";
        memcpy(digits, value.data, value.len);
        e->next = strtoull(digits, NULL, 10);
    }
    if (e->reads < ENROL_READS)
        look(e);
    else
        decide(e);
}

static void look(struct enrolling *e)
{
    struct registry *registry = e->ask->cell->registry;
    if (!registry) {
        REFUSE(e, ERR_BUSY, "PactFS is stopping.");
        return;
    }
    if (e->reads == ENROL_READS)
        e->reads = 0;
    if (e->reads == 0) {
        json_decref(e->given);
        e->given = NULL;
    }
    e->read = (struct registry_read){.key = e->keys[e->reads], .done = took, .ctx = e};
    registry->ops->read(registry, &e->read);
}

static void shared(void *ctx, enum err err, const struct store_error *error)
{
    struct enrolling *e = ctx;
    e->shared = true;
    if (err == OK)
        look(e);
    else
        REFUSE(e, err, "The registry cannot be shared with another node yet: %s", error->text);
}

static bool secret_of(const struct ask *ask, uint8_t secret[INVITATION_SECRET])
{
    const char *text = json_get_string(ask->json, "secret");
    return text && record_uuid(text, secret);
}

void request_enrol(struct ask *ask)
{
    struct cell *cell = ask->cell;
    uint8_t secret[INVITATION_SECRET];
    uint32_t to = certificate_authority_node(cell);
    if (!secret_of(ask, secret)) {
        ask_fail(ask, ERR_USAGE, "The request has no 'secret'.");
        return;
    }
    if (!certificate_authority(cell)) {
        if (to && json_get_integer(ask->json, "forwarded") < 2) /* else heirs ask each other */
            ask_forward(ask, to, FORWARD_MS);
        else
            ask_fail(ask, ERR_UNREACHABLE,
                     "No node with the certificate authority's key (the first three have it) is "
                     "running. Start one. If all are lost, copy a backup of tls/ca.key into a "
                     "surviving node's home; without one, use pactfs salvage.");
        return;
    }
    struct enrolling *e = edit_new(sizeof *e, &cell->plane, enrol_make, enrolled);
    char *requests = json_dumps(json_object_get(ask->json, "requests"), JSON_SORT_KEYS);
    e->edit.repeatable = true; /* a second try reads what the first has given */
    e->ask = ask;
    e->next = 1;
    certificate_digest(requests ? requests : "", requests ? strlen(requests) : 0, e->digest);
    free(requests);
    certificate_digest(secret, sizeof secret, e->hash);
    record_key_text(e->keys[READ_INVITE], "invite", e->hash);
    record_key_text(e->keys[READ_NEXT], "next", "node");
    look(e);
}
