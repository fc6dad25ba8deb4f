/* SPDX-License-Identifier: MIT
 *
 * home_keys.c: see home_keys.h.
 */
#include "node/client/home_keys.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/tls/signer.h"
#include "io/whole_file.h"
#include "node/home.h"

#define OWNER_KEY   "owner"
#define MACHINE_KEY "machine"
#define NAME_BYTES  40u
#define PATH_BYTES  (HOME_PATH_MAX + NAME_BYTES + 16)

static enum err open_key(const char *home, const char *name, bool make, struct signer **out,
                         struct store_error *error)
{
    char dir[HOME_PATH_MAX + 8];
    snprintf(dir, sizeof dir, "%s/tls", home);
    *out = NULL;
    return signer_open(dir, name, make, out, error);
}

/* NULL: it cannot be read. */
static struct signer *key_named(const char *home, const char *name)
{
    struct store_error ignored;
    struct signer *key;
    return open_key(home, name, false, &key, &ignored) == OK ? key : NULL;
}

static const char *name_of(const uint8_t key[SIGN_KEY], char name[NAME_BYTES])
{
    char digits[2 * SIGN_KEY + 1];
    signer_key_print(key, digits);
    snprintf(name, NAME_BYTES, OWNER_KEY "-%.16s", digits);
    return name;
}

static const char *path_of(const char *home, const char *name, char path[PATH_BYTES])
{
    snprintf(path, PATH_BYTES, "%s/tls/%s.key", home, name);
    return path;
}

/* By any charter that this home has verified and stored (trust.h). */
static bool is_revoked(const char *home, const uint8_t key[SIGN_KEY])
{
    char path[HOME_PATH_MAX + 300];
    bool revoked = false;
    snprintf(path, sizeof path, "%s/charters", home);
    DIR *folder = opendir(path);
    if (!folder)
        return false;
    for (const struct dirent *entry; !revoked && (entry = readdir(folder));) {
        struct charter charter;
        size_t len = 0;
        snprintf(path, sizeof path, "%s/charters/%s", home, entry->d_name);
        char *bytes = entry->d_name[0] == '.' ? NULL : whole_file_read(path, &len);
        revoked = bytes && charter_decode((struct bytes){(uint8_t *)bytes, len}, &charter) == OK &&
                  charter_was_owner(&charter, key);
        free(bytes);
    }
    closedir(folder);
    return revoked;
}

enum err home_key_default_owner(const char *home, struct signer **out, struct store_error *error)
{
    char name[NAME_BYTES];
    enum err err = open_key(home, OWNER_KEY, true, out, error);
    if (err != OK || !is_revoked(home, (*out)->key))
        return err;
    name_of((*out)->key, name);
    signer_free(*out);
    *out = NULL;
    return err_say(error, ERR_PERM,
                   "This machine's owner.key has been revoked, so it cannot own a new volume. "
                   "Create the volume on the owner's machine. Or, to get a new key here, rename "
                   "%.200s/tls/owner.key to %s.key and repeat the command.",
                   home, name);
}

enum err home_key_machine(const char *home, struct signer **out, struct store_error *error)
{
    return open_key(home, MACHINE_KEY, true, out, error);
}

/* --- the key for a volume --- */

static struct signer *find_owner(const char *home, const struct charter *charter)
{
    char name[NAME_BYTES];
    const char *const names[] = {OWNER_KEY, name_of(charter_owner(charter), name)};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct signer *key = key_named(home, names[i]);
        if (key && memcmp(key->key, charter_owner(charter), SIGN_KEY) == 0)
            return key;
        signer_free(key);
    }
    return NULL;
}

static bool has_former_owner(const char *home, const struct charter *charter)
{
    struct signer *key = key_named(home, OWNER_KEY);
    const bool former = key && charter_was_owner(charter, key->key);
    signer_free(key);
    return former;
}

static const char *revoked_text(const char *home, const struct charter *charter)
{
    return has_former_owner(home, charter) ? "This machine's owner.key has been revoked. " : "";
}

enum err home_key_owner(const struct trust *trust, const struct charter *charter,
                        struct signer **out, struct store_error *error)
{
    *out = find_owner(trust->home, charter);
    if (*out)
        return OK;
    return err_say(
        error, ERR_PERM,
        "%sOnly the key of its owner can change the replicas or keys of the volume '%s', "
        "and %.200s/tls does not have it. Run this on the owner's machine.",
        revoked_text(trust->home, charter), trust->name, trust->home);
}

enum err home_key_any(const struct trust *trust, const struct charter *charter, struct signer **out,
                      struct store_error *error)
{
    char digits[2 * SIGN_KEY + 1];
    struct store_error why = {""};
    *out = find_owner(trust->home, charter);
    if (*out)
        return OK;
    if (home_key_machine(trust->home, out, &why) != OK)
        return err_say(error, ERR_PERM, "This machine has no key for the volume '%s': %.300s",
                       trust->name, why.text);
    if (charter_has_key(charter, (*out)->key))
        return OK;
    signer_key_print((*out)->key, digits);
    signer_free(*out);
    *out = NULL;
    return err_say(error, ERR_PERM,
                   "%sThe volume '%s' needs the key of its owner (tls/owner.key), or one that the "
                   "owner has added and not revoked. To add this machine's, run on the owner's "
                   "machine: pactfs key create %s NAME %s",
                   revoked_text(trust->home, charter), trust->name, trust->name, digits);
}

/* --- rotation --- */

static enum err copy_key(const char *home, const char *from, const char *to,
                         struct store_error *error)
{
    char path[PATH_BYTES];
    size_t len;
    char *text = whole_file_read(path_of(home, from, path), &len);
    if (!text)
        return err_say(error, ERR_IO, "%.300s cannot be read: %s.", path, strerror(errno));
    enum err err = whole_file_write(path_of(home, to, path), bytes_from(text), 0600, error);
    explicit_bzero(text, len);
    free(text);
    return err;
}

enum err home_key_next_owner(const char *home, struct signer **out, struct store_error *error)
{
    char draft[NAME_BYTES], name[NAME_BYTES], path[PATH_BYTES];
    snprintf(draft, sizeof draft, "draft-%ld", (long)getpid());
    (void)unlink(path_of(home, draft, path)); /* of a process that was killed */
    enum err err = open_key(home, draft, true, out, error);
    if (err == OK)
        err = copy_key(home, draft, name_of((*out)->key, name), error);
    (void)unlink(path);
    if (err != OK) {
        signer_free(*out);
        *out = NULL;
    }
    return err;
}

enum err home_key_retire(const char *home, const struct charter *charter, struct store_error *error)
{
    char name[NAME_BYTES];
    struct signer *old = key_named(home, OWNER_KEY);
    const bool revoked = old && charter_was_owner(charter, old->key);
    enum err err = revoked ? copy_key(home, OWNER_KEY, name_of(old->key, name), error) : OK;
    if (revoked && err == OK)
        err = copy_key(home, name_of(charter_owner(charter), name), OWNER_KEY, error);
    signer_free(old);
    return err;
}
