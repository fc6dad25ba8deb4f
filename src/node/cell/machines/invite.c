/* SPDX-License-Identifier: MIT
 *
 * invite.c: invitations. An invitation is a secret that is in nobody's hands but the invited one's:
 * the registry has its hash. What is given for it is in enrol.c.
 */
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "core/base/hex.h"
#include "core/cell/presence.h"
#include "core/registry/invitation.h"
#include "io/json.h"
#include "node/cell/access/access.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/machines/guests.h"
#include "node/cell/machines/users.h"
#include "node/cell/migration/migration.h"
#include "node/cell/requests.h"

#define MINUTES       30
#define GUESTS        (365 * 24 * 60) /* likewise, of a code for guests */
#define REUSABLE      (30 * 24 * 60)  /* likewise; at most as long as for guests */
#define GUESTS_CALLED "guests"        /* its name, unless it has got one */

void certificate_digest(const void *data, size_t len, char out[65])
{
    uint8_t digest[32];
    INVARIANT(EVP_Digest(data, len, digest, NULL, EVP_sha256(), NULL) == 1);
    hex_print(digest, sizeof digest, out);
}

struct inviting {
    struct edit edit;
    struct env_job job;
    struct ask *ask;
    struct record_invite record;
    uint8_t secret[INVITATION_SECRET];
    struct gate_user user;
    enum err lookup;            /* of that user */
    struct store_error why;     /* the lookup has failed */
    struct store_error warning; /* the client will have other groups than expected; or "" */
    uint64_t id;                /* by which it can be revoked (invitations.h) */
    bool volume;                /* it lets a volume in, and no machine */
};

static bool same_groups(const struct gate_user *found, const struct gate_user *recorded)
{
    struct gate_user sorted = {};
    user_add_group(&sorted, recorded->gid);
    for (uint32_t i = 0; i < recorded->group_count; i++)
        user_add_group(&sorted, recorded->groups[i]);
    return found->gid == recorded->gid && found->group_count == sorted.group_count &&
           memcmp(found->groups, sorted.groups, sizeof sorted.groups) == 0;
}

/* Working clients depend on an existing record, so an invitation only creates a missing one. */
static void record_user(struct inviting *inviting)
{
    const uint32_t uid = inviting->user.uid;
    const struct gate_user *recorded = user_of(inviting->edit.cell, uid);
    struct store_error *warning = &inviting->warning;
    warning->text[0] = 0;
    if (recorded) {
        if (inviting->lookup == OK && !same_groups(&inviting->user, recorded))
            err_say(warning, ERR_EXIST,
                    "The user %u keeps the recorded groups, which differ from those on this node. "
                    "To replace them: pactfs user refresh %u",
                    uid, uid);
    } else if (inviting->lookup != OK && inviting->lookup != ERR_LIMIT) {
        err_say(warning, inviting->lookup,
                "The client will have only the group %u, because %s. To give it more: pactfs user "
                "set %u --groups GROUPS",
                uid, inviting->why.text, uid);
    } else if (user_put(&inviting->edit, &inviting->user, warning) == OK && inviting->lookup) {
        err_say(warning, inviting->lookup,
                "The client will lack some groups, because %s. Choose them with: pactfs user set "
                "%u --groups GROUPS",
                inviting->why.text, uid);
    }
}

static enum err invite_make(struct edit *edit)
{
    struct inviting *inviting = (struct inviting *)edit;
    char key[REGISTRY_KEY_MAX + 1], hash[65];
    if (inviting->volume)
        migration_code_digest(inviting->secret, hash);
    else
        certificate_digest(inviting->secret, sizeof inviting->secret, hash);
    record_key_text(key, "invite", hash);
    edit_put(edit, key, record_encode_invite(&inviting->record, &edit->arena));
    inviting->id = guest_code(hash);
    if (inviting->record.role == ROLE_GUEST)
        guest_note(edit, inviting->id, inviting->record.name, inviting->record.expires / 1000000000,
                   true);
    if (inviting->record.uid >= 0)
        record_user(inviting);
    return OK;
}

/* This node first, then others that run. */
static void add_addresses(const struct cell *cell, struct invitation *invitation)
{
    snprintf(invitation->addresses[invitation->address_count++], RECORD_ADDR_MAX, "%s",
             cell->file.listen);
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        const struct record_node *node = &cell->catalog->nodes[i].record;
        if (invitation->address_count < INVITATION_ADDRESSES && node->number != cell->file.node &&
            node_alive(cell, node->number) && invitation_address_sound(node->address))
            snprintf(invitation->addresses[invitation->address_count++], RECORD_ADDR_MAX, "%s",
                     node->address);
    }
}

static void invited(struct edit *edit, enum err err)
{
    struct inviting *inviting = (struct inviting *)edit;
    struct cell *cell = edit->cell;
    struct invitation invitation = {.role = (enum node_role)inviting->record.role};
    struct store_error error = {""};
    char path[HOME_PATH_MAX + 32], code[INVITATION_TEXT_MAX], serial[24];
    snprintf(path, sizeof path, "%s/ca.crt", cell->tls);
    memcpy(invitation.secret, inviting->secret, sizeof invitation.secret);
    add_addresses(cell, &invitation);
    if (err != OK) {
        ask_fail_registry(inviting->ask, err);
    } else if ((err = authority_fingerprint(path, invitation.fingerprint, &error)) != OK) {
        ask_fail(inviting->ask, err, "%s", error.text);
    } else {
        invitation_print(&invitation, code);
        json_t *answer = json_pack("{s:b, s:s+, s:I}", "ok", 1, "code",
                                   inviting->volume ? MIGRATION_CODE_PREFIX : "", code, "expires",
                                   (json_int_t)(inviting->record.expires / 1000000000));
        snprintf(serial, sizeof serial, "%llx", (unsigned long long)inviting->id);
        json_object_set_new(answer, "id", json_string(serial));
        json_object_set_new(answer, "reusable", json_boolean(inviting->record.reusable));
        if (inviting->record.role == ROLE_GUEST)
            json_object_set_new(answer, "serial", json_string(serial));
        if (inviting->warning.text[0])
            json_object_set_new(answer, "warning", json_string(inviting->warning.text));
        ask_finish(inviting->ask, answer);
    }
    free(inviting);
}

/* What the system says of a user may take its time: on a worker. */
static void look_up(struct env_job *job)
{
    struct inviting *inviting = OWNER(job, struct inviting, job);
    inviting->lookup =
        user_look_up((uint32_t)inviting->record.uid, &inviting->user, &inviting->why);
}

static void looked_up(struct env_job *job)
{
    struct inviting *inviting = OWNER(job, struct inviting, job);
    edit_begin(&inviting->edit);
}

/* A whole number of the request, or what it is without; false: it is no number in that range. */
static bool number_of(const struct ask *ask, const char *name, json_int_t most, json_int_t *out)
{
    const json_t *value = json_object_get(ask->json, name);
    if (!value || json_is_null(value))
        return true;
    *out = json_integer_value(value);
    return json_is_integer(value) && *out >= -1 && *out <= most;
}

/* "invite-restricted" has its own name, because an older node ignores an unknown parameter. */
static enum err restrict_invitation(const struct ask *ask, struct record_invite *record,
                                    struct store_error *why)
{
    struct text labels = {0};
    record->restricted = strcmp(ask->request, "invite-restricted") == 0;
    if (!record->restricted)
        return OK;
    if (record->role != ROLE_CLIENT)
        return err_say(why, ERR_USAGE, "Only a client can be restricted.");
    enum err err = access_change_labels(&labels, json_object_get(ask->json, "labels"), why);
    snprintf(record->labels, sizeof record->labels, "%s", text_string(&labels));
    text_free(&labels);
    return err;
}

void request_invite(struct ask *ask)
{
    struct cell *cell = ask->cell;
    json_int_t uid = IDENTITY_UID_ANY;
    const char *name = json_get_string(ask->json, "role");
    const char *called = json_get_string(ask->json, "name");
    enum node_role role = cell_role(name ? name : "node");
    bool guests = role == ROLE_GUEST;
    const bool volume = json_get_true(ask->json, "volume") && !guests;
    const bool reusable = json_get_true(ask->json, "reusable") && !guests && !volume;
    json_int_t minutes = guests ? GUESTS : reusable ? REUSABLE : MINUTES;
    if (called && !record_name_sound(called)) {
        ask_fail(ask, ERR_USAGE, "A name has letters, digits, '-', '_' and '.'.");
        return;
    }
    if (!role ||
        !number_of(ask, "minutes",
                   guests || reusable ? INVITE_REUSABLE_MINUTES_MAX : INVITE_MINUTES_MAX,
                   &minutes) ||
        minutes < 1 || !number_of(ask, "uid", INT32_MAX, &uid) ||
        (uid >= 0 && role != ROLE_CLIENT)) {
        ask_fail(
            ask, ERR_USAGE,
            "An invitation is for a node, a client or an administrator, for 1 to %d minutes, or "
            "for guests, for up to %d; a client's may be bound to a user.",
            INVITE_MINUTES_MAX, INVITE_REUSABLE_MINUTES_MAX);
        return;
    }
    struct inviting *inviting = edit_new(sizeof *inviting, &cell->plane, invite_make, invited);
    INVARIANT(getrandom(inviting->secret, sizeof inviting->secret, 0) == INVITATION_SECRET);
    inviting->edit.repeatable = true; /* nobody has the secret yet */
    inviting->ask = ask;
    inviting->volume = volume;
    inviting->record =
        (struct record_invite){.role = role,
                               .expires = cell_wall(cell) + minutes * INT64_C(60000000000),
                               .uid = (int32_t)uid,
                               .reusable = reusable};
    struct store_error why = {""};
    enum err err = restrict_invitation(ask, &inviting->record, &why);
    if (err != OK) {
        ask_fail(ask, err, "%s", why.text);
        free(inviting);
        return;
    }
    snprintf(inviting->record.name, sizeof inviting->record.name, "%s",
             called   ? called
             : guests ? GUESTS_CALLED
                      : "");
    inviting->job = (struct env_job){.run = look_up, .done = looked_up};
    if (uid >= 0)
        cell->env->ops->submit(cell->env, &inviting->job);
    else
        edit_begin(&inviting->edit);
}
