/* SPDX-License-Identifier: MIT
 *
 * s3_stores.c: see s3_stores.h.
 */
#include "core/cell/s3_stores.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/base/mark.h"

static const char *key_of(const char *name, char key[REGISTRY_KEY_MAX + 1])
{
    (void)snprintf(key, REGISTRY_KEY_MAX + 1, STORE_KEYS "%s", name);
    return key;
}

const struct key_entry *s3_entry(const struct catalog *catalog, const char *name)
{
    char key[REGISTRY_KEY_MAX + 1];
    return catalog_key(catalog, key_of(name, key));
}

bool s3_is_named(const struct cell_volume *volume, const char *name)
{
    return volume->sound && !volume->gone && strcmp(volume->contract.cold.store, name) == 0;
}

enum err s3_refuse_unknown(const struct catalog *catalog, const char *name, struct store_error *why)
{
    if (!catalog->filled)
        return err_say(why, ERR_REGISTRY,
                       "This node has not reached the registry yet, and does not know the S3 "
                       "stores. See: pactfs status");
    return err_say(
        why, ERR_NOENT,
        "There is no S3 store '%s'. Define it with pactfs s3 create, or see: pactfs s3 list", name);
}

enum err s3_check_unused(const struct catalog *catalog, const char *name, struct store_error *why)
{
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next)
        if (s3_is_named(v, name) && view_is_away(&v->view))
            return err_say(why, ERR_BUSY,
                           "The volume '%s' has cold = s3(%s), and %s: pactfs volume %s %s",
                           v->record.name, name,
                           v->record.deleted
                               ? "is in another cell. Its old data stays here for a day, or until"
                               : "is moving between cells. Wait for that; see",
                           v->record.deleted ? "purge" : "show", v->record.name);
        else if (s3_is_named(v, name) && !(v->record.deleted && MUTANT(store_removed_in_use)))
            return err_say(why, ERR_BUSY, "The volume '%s' has cold = s3(%s). %s", v->record.name,
                           name,
                           v->record.deleted
                               ? "It can be restored for a day after its deletion; wait for that."
                               : "Give it another value, and wait until its chunks have moved.");
    return OK;
}

enum err s3_define(struct edit *edit, const char *name, uint64_t revision, const char *text,
                   struct store_error *why)
{
    char key[REGISTRY_KEY_MAX + 1];
    INVARIANT(edit->caller[0] && cold_store_sound(name)); /* OP1 rests on ED3 */
    if (edit_read(edit, key_of(name, key))->revision != revision)
        return err_say(why, ERR_CONFLICT, "Another command has changed the store meanwhile.");
    if (text) {
        edit_put_text(edit, key, text);
        return OK;
    }
    edit_delete(edit, key);
    return s3_check_unused(&edit->plane->catalog, name, why);
}
