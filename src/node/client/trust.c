/* SPDX-License-Identifier: MIT
 *
 * trust.c: see trust.h.
 */
#include "node/client/trust.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/contract/traits.h"
#include "core/registry/records.h"
#include "io/json.h"
#include "io/tls/signer.h"
#include "io/whole_file.h"
#include "node/charter_json.h"
#include "node/home.h"

#define NOTED "trusted.json"

enum err trust_owner(const char *home, bool make, struct signer **out, struct store_error *error)
{
    char dir[HOME_PATH_MAX + 8];
    snprintf(dir, sizeof dir, "%s/tls", home);
    return signer_open(dir, "owner", make, out, error);
}

/* --- what was noted --- */

static void noted_path(const struct trust *trust, char path[HOME_PATH_MAX + 32])
{
    snprintf(path, HOME_PATH_MAX + 32, "%s/" NOTED, trust->home);
}

/* The caller's. NULL: what was noted cannot be read, and any volume could be another. */
static json_t *noted(const struct trust *trust, struct store_error *error)
{
    char path[HOME_PATH_MAX + 32];
    noted_path(trust, path);
    json_t *all =
        access(path, F_OK) != 0 && errno == ENOENT ? json_object() : json_load_file(path, 0, NULL);
    if (json_is_object(all))
        return all;
    json_decref(all);
    err_say(error, ERR_DECODE,
            "%.250s, the list of volumes that this machine trusts, cannot be read. Restore it from "
            "a backup; or remove it, and compare the UUIDs of Byzantine fault-tolerant volumes "
            "with those that pactfs volume show prints elsewhere.",
            path);
    return NULL;
}

static enum err note(const struct trust *trust, json_t *all, const char *uuid,
                     struct store_error *error)
{
    char path[HOME_PATH_MAX + 32];
    noted_path(trust, path);
    json_object_set_new(all, trust->name, json_string(uuid));
    char *text = json_dumps(all, JSON_INDENT(2));
    enum err err = text ? whole_file_write(path, bytes_from(text), 0644, error)
                        : err_say(error, ERR_NOMEM, "Out of memory.");
    free(text);
    return err;
}

/* --- what is said --- */

/* The first record has the volume's UUID for a digest, and this machine's owner in it. */
static enum err check_charter(const struct trust *trust, const char *uuid, struct charter *out,
                              struct store_error *error)
{
    uint8_t bytes[RECORD_CHARTER_MAX], digest[16];
    char print[33];
    size_t len;
    if (!trust->owner)
        return err_say(
            error, ERR_PERM,
            "Only machines with the key of its owner may use the volume '%s'. Copy tls/owner.key "
            "from the home in which the volume was created to %.300s/tls/.",
            trust->name, trust->home);
    if (!charter_json_read(trust->said, bytes, &len) ||
        charter_decode((struct bytes){bytes, len}, out) != OK)
        return err_say(error, ERR_DECODE, "The cell sends no first record for the volume '%s'.",
                       trust->name);
    charter_uuid(trust->owner, (struct bytes){bytes, len}, digest);
    record_uuid_print(digest, print);
    if (strcmp(print, uuid) != 0 || !charter_authentic(trust->owner, (struct bytes){bytes, len}))
        return err_say(error, ERR_PERM,
                       "The cell sends another first record than the one that volume %s was "
                       "created with: a node is faulty, or the registry is damaged.",
                       uuid);
    if (memcmp(out->administrator, trust->owner->key, SIGN_KEY) != 0)
        return err_say(error, ERR_PERM,
                       "The volume '%s' has another owner than the key in %.300s/tls/owner.key. "
                       "Copy that file from the home in which the volume was created.",
                       trust->name, trust->home);
    return OK;
}

static enum err refuse_other(const struct trust *trust, const char *uuid, const char *known,
                             struct store_error *error)
{
    return err_say(error, ERR_PERM,
                   "By the name '%s' this machine knows the volume %s, and the cell gives %s%s. If "
                   "a new volume of that name was created, remove the line from %.300s/" NOTED
                   "; otherwise the registry is faulty.",
                   trust->name, known, strcmp(uuid, known) ? "volume " : "another contract for ",
                   uuid, trust->home);
}

/* A name under which the volume was noted, perhaps before a rename; or NULL. */
static const char *noted_name(json_t *all, const char *uuid)
{
    const char *name;
    json_t *value;
    json_object_foreach(all, name, value)
    {
        if (uuid && json_is_string(value) && strcmp(json_string_value(value), uuid) == 0)
            return name;
    }
    return NULL;
}

enum err trust_rename(const struct trust *trust, const char *uuid, struct store_error *error)
{
    json_t *all = noted(trust, error);
    bool known = false;
    if (!all)
        return ERR_DECODE;
    for (const char *old; (old = noted_name(all, uuid)); known = true)
        json_object_del(all, old);
    enum err err = known ? note(trust, all, uuid, error) : OK;
    json_decref(all);
    return err;
}

enum err trust_check(const struct trust *trust, struct charter *out, struct store_error *error)
{
    bool may_lie = contract_traits(trust->contract)->byzantine;
    const char *uuid = json_get_string(trust->said, "uuid");
    json_t *all = noted(trust, error);
    if (!all)
        return ERR_DECODE;
    const char *known = json_get_string(all, trust->name);
    if (!known && noted_name(all, uuid) && (!may_lie || strcmp(trust->name, uuid) == 0))
        known = uuid;
    enum err err = OK;
    if (known && (!may_lie || !uuid || strcmp(known, uuid) != 0))
        err = refuse_other(trust, uuid ? uuid : "none", known, error);
    else if (may_lie)
        err = check_charter(trust, uuid ? uuid : "", out, error);
    if (err == OK && may_lie && !known)
        err = note(trust, all, uuid, error);
    json_decref(all);
    return err;
}
