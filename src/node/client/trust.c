/* SPDX-License-Identifier: MIT
 *
 * trust.c: see trust.h.
 */
#include "node/client/trust.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/contract/traits.h"
#include "core/registry/records.h"
#include "io/json.h"
#include "io/tls/signer.h"
#include "io/whole_file.h"
#include "node/charter_json.h"
#include "node/home.h"

#define NOTED    "trusted.json"
#define CHARTERS "charters"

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

/* --- the newest charter --- */

struct charter_file {
    char dir[HOME_PATH_MAX + 16], path[HOME_PATH_MAX + 64];
    const uint8_t *volume;
    struct signer *verifier;
};

/* Takes the stored charter if it is newer. True: it is the one that is known now. */
static bool load_charter(const struct charter_file *file, struct trusted *trusted)
{
    size_t len = 0;
    char *bytes = whole_file_read(file->path, &len);
    if (!bytes && errno == ENOENT)
        return false;
    enum charter_verdict verdict =
        bytes ? charter_take(&trusted->record, file->verifier, file->volume,
                             (struct bytes){(uint8_t *)bytes, len})
              : CHARTER_FORGED;
    free(bytes);
    if (verdict == CHARTER_FORGED)
        err_say(&trusted->warning, ERR_DECODE,
                "%.300s cannot be read, so the cell's list of replicas and keys is believed.",
                file->path);
    return verdict == CHARTER_TAKEN || verdict == CHARTER_KNOWN;
}

/* Under a lock, so that no process overwrites the newer charter of another. */
static void save_charter(const struct charter_file *file, struct trusted *trusted)
{
    struct store_error why = {""};
    (void)mkdir(file->dir, 0755); /* writing reports what is wrong */
    int lock = open(file->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    while (lock >= 0 && flock(lock, LOCK_EX) != 0 && errno == EINTR)
        ;
    if (!load_charter(file, trusted) &&
        whole_file_write(file->path, charter_bytes(&trusted->record), 0644, &why) != OK)
        err_say(&trusted->warning, ERR_IO,
                "This machine cannot remember the volume's replicas and keys: %.300s", why.text);
    if (lock >= 0)
        close(lock);
}

/* The newest of the known, the stored and the offered charter stays. The verdict is on the last. */
static enum charter_verdict take_newest(const struct trust *trust, const uint8_t volume[16],
                                        struct trusted *trusted)
{
    struct charter_file file = {.volume = volume, .verifier = allocated(signer_new())};
    struct charter_record offered;
    char uuid[33];
    record_uuid_print(volume, uuid);
    snprintf(file.dir, sizeof file.dir, "%s/" CHARTERS, trust->home);
    snprintf(file.path, sizeof file.path, "%s/%s", file.dir, uuid);
    trusted->warning.text[0] = '\0';
    if (!charter_json_read(trust->said, offered.bytes, &offered.len))
        offered.len = 0;
    load_charter(&file, trusted);
    enum charter_verdict verdict =
        charter_take(&trusted->record, file.verifier, volume, charter_bytes(&offered));
    if (verdict == CHARTER_TAKEN && charter_first(charter_bytes(&offered)).len < offered.len)
        save_charter(&file, trusted);
    if (verdict == CHARTER_SUPERSEDED)
        err_say(&trusted->warning, ERR_STALE,
                "A node names earlier replicas or keys of the volume '%s' than this machine has "
                "seen, and is ignored. It lags, or the registry was rolled back.",
                trust->name);
    signer_free(file.verifier);
    enum err err = charter_decode(charter_bytes(&trusted->record), &trusted->charter);
    INVARIANT(err == OK || verdict == CHARTER_FORGED);
    return verdict;
}

bool trust_follow(const struct trust *trust, const uint8_t volume[16], struct trusted *trusted)
{
    const struct charter before = trusted->charter;
    INVARIANT(trusted->record.len > 0);
    take_newest(trust, volume, trusted);
    return charter_succeeds(&trusted->charter, &before);
}

/* --- what is said --- */

static enum err check_charter(const struct trust *trust, const char *uuid, struct trusted *out,
                              struct store_error *error)
{
    uint8_t volume[16];
    out->record.len = 0; /* the name may have been another volume's at an earlier attempt */
    if (!json_get_string(trust->said, "charter") || !record_uuid(uuid, volume))
        return err_say(error, ERR_DECODE,
                       "The cell sends no list of replicas and keys for the volume '%s'.",
                       trust->name);
    if (take_newest(trust, volume, out) == CHARTER_FORGED)
        return err_say(error, ERR_PERM,
                       "The cell names other replicas or keys than volume %s was "
                       "created with, or than its owner has signed: a node is faulty, or the "
                       "registry is damaged.",
                       uuid);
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

enum err trust_check(const struct trust *trust, struct trusted *out, struct store_error *error)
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
