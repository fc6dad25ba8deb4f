/* SPDX-License-Identifier: MIT
 *
 * succession.c: see succession.h.
 */
#include "kubernetes/succession.h"

#include <stdlib.h>
#include <string.h>

#include "admin/cell_client.h"
#include "admin/wait.h"
#include "io/json.h"
#include "io/tls/identity.h"
#include "kubernetes/pod.h"
#include "node/journal.h"

#define HOLDER_TEXT (sizeof KEY_HOLDER + RECORD_NAME_MAX)

static const char *holder_key(const char *name, char key[HOLDER_TEXT])
{
    snprintf(key, HOLDER_TEXT, KEY_HOLDER "%s", name);
    return key;
}

enum err succession_announce(struct secret *secret, const char *name, struct store_error *error)
{
    char key[HOLDER_TEXT];
    if (secret_value(secret, holder_key(name, key)))
        return OK;
    return secret_change(secret, json_pack("{s:s}", key, "yes"), error); /* KS1 */
}

/* Consumes the request. *answer is the caller's in either case. */
static enum err ask(const struct cell_home *home, json_t *request, json_t **answer,
                    struct store_error *error)
{
    *answer = cell_ask_patiently(home, request, CELL_ASK_MS);
    return answer_ok(*answer) ? OK
                              : err_say(error, refusal_code(*answer),
                                        "cannot revoke the previous pod's certificate: %s",
                                        answer_text(*answer, "error"));
}

/* KS2 */
static bool is_replaced(const struct secret *secret, const json_t *certificate, uint64_t own)
{
    char key[HOLDER_TEXT];
    return secret_value(secret, holder_key(answer_text(certificate, "name"), key)) &&
           strcmp(answer_text(certificate, "role"), cell_role_name(ROLE_ADMINISTRATOR)) == 0 &&
           !answer_number(certificate, "node") && !json_get_true(certificate, "revoked") &&
           strtoull(answer_text(certificate, "serial"), NULL, 16) != own;
}

static enum err revoke_replaced(const struct secret *secret, const struct cell_home *home,
                                uint64_t own, struct store_error *error)
{
    json_t *list;
    enum err err = ask(home, cell_request("certificates", NULL, NULL), &list, error);
    const json_t *certificates = json_object_get(list, "certificates");
    for (size_t i = 0; err == OK && i < json_array_size(certificates); i++) {
        const json_t *one = json_array_get(certificates, i);
        json_t *answer;
        if (!is_replaced(secret, one, own))
            continue;
        err =
            ask(home, cell_request("revoke", "serial", answer_text(one, "serial")), &answer, error);
        json_decref(answer);
        if (err == OK)
            journal("revoked the certificate %s of the replaced pod '%s'",
                    answer_text(one, "serial"), answer_text(one, "name"));
    }
    json_decref(list);
    return err;
}

/* KS1 */
static enum err forget_replaced(struct secret *secret, const char *name, struct store_error *error)
{
    json_t *changes = json_object(), *value;
    const char *key;
    json_object_foreach(secret->values, key, value)
    {
        if (strncmp(key, KEY_HOLDER, strlen(KEY_HOLDER)) == 0 &&
            strcmp(key + strlen(KEY_HOLDER), name) != 0)
            json_object_set_new(changes, key, json_null());
    }
    if (json_object_size(changes))
        return secret_change(secret, changes, error);
    json_decref(changes);
    return OK;
}

enum err succession_complete(struct secret *secret, const char *name, const char *home,
                             struct store_error *error)
{
    char path[HOME_PATH_MAX + 16];
    struct identity own = {.serial = 0};
    struct cell_home *opened = cell_home_at(home);
    snprintf(path, sizeof path, "%s/tls/admin.crt", home);
    enum err err =
        opened && opened->file.role == ROLE_ADMINISTRATOR
            ? identity_load(path, &own, error)
            : err_say(error, ERR_USAGE,
                      "--replace is for an administrator, and %.150s is not the home of one", home);
    if (err == OK)
        err = revoke_replaced(secret, opened, own.serial, error);
    free(opened);
    return err == OK ? forget_replaced(secret, name, error) : err;
}
