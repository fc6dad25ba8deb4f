/* SPDX-License-Identifier: MIT
 *
 * volume_owner.c: volumes whose replicas may lie belong to whoever has the key of the home in which
 * they were made (node/client/home_keys.h).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/volume.h"
#include "core/contract/traits.h"
#include "io/tls/signer.h"
#include "io/whole_file.h"
#include "node/client/home_keys.h"

/* Has it an owner at all? */
static bool may_lie(const char *text, struct contract *contract)
{
    struct contract_fault fault;
    return contract_parse(bytes_from(text), contract, &fault) == OK &&
           contract_traits(contract)->byzantine;
}

int volume_add_owner(const char *home, const char *text, json_t *request)
{
    struct contract contract;
    struct store_error error = {""};
    struct signer *owner;
    char key[2 * SIGN_KEY + 1];
    if (!may_lie(text, &contract))
        return EXIT_DONE;
    enum err err = home_key_default_owner(home, &owner, &error);
    if (err != OK)
        return complain_error(&error, err);
    signer_key_print(owner->key, key);
    signer_free(owner);
    json_object_set_new(request, "owner", json_string(key));
    return EXIT_DONE;
}

int volume_check_owner(const char *home, const char *name, const char *text, const json_t *answer)
{
    struct contract contract;
    struct store_error error = {""};
    struct trusted trusted = {.record.len = 0};
    struct signer *key = NULL;
    struct trust trust = {.home = home, .name = name, .contract = &contract, .said = answer};
    if (!may_lie(text, &contract))
        return EXIT_DONE;
    enum err err = trust_check(&trust, &trusted, &error);
    if (err == OK)
        err = home_key_any(&trust, &trusted.charter, &key, &error);
    signer_free(key);
    return err == OK ? EXIT_DONE : complain_error(&error, err);
}

int volume_share_owner(const char *from, const char *to)
{
    char path[HOME_PATH_MAX + 32];
    struct store_error error = {""};
    snprintf(path, sizeof path, "%s/tls/owner.key", from);
    char *text = whole_file_read(path, NULL);
    if (!text)
        return errno == ENOENT ? EXIT_DONE
                               : complain("%s cannot be read: %s", path, strerror(errno));
    snprintf(path, sizeof path, "%s/tls/owner.key", to);
    enum err err = whole_file_write(path, bytes_from(text), 0600, &error);
    free(text);
    return err == OK ? EXIT_DONE : complain_error(&error, err);
}
