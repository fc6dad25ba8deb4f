/* SPDX-License-Identifier: MIT
 *
 * snapshots.c: see snapshots.h.
 */
#include "backup/snapshots.h"

#include <string.h>

#include "admin/cell_client.h"
#include "backup/source.h"
#include "core/contract/traits.h"
#include "core/fs/snapshots.h"
#include "io/json.h"
#include "io/json_name.h"

const char *snapshot_name(const json_t *snapshot)
{
    return answer_text(snapshot, "name");
}

uint64_t snapshot_state(const json_t *snapshot)
{
    return (uint64_t)json_get_integer(snapshot, "state");
}

uint32_t snapshot_backup(const json_t *snapshot)
{
    return (uint32_t)json_get_integer(snapshot, "backup");
}

json_t *snapshots_entry(const json_t *list, const json_t *snapshot)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *one = json_array_get(list, i);
        if (snapshot_state(one) == snapshot_state(snapshot) &&
            strcmp(snapshot_name(one), snapshot_name(snapshot)) == 0)
            return one;
    }
    return NULL;
}

json_t *snapshots_saved(struct bytes settings)
{
    json_t *all =
        settings.len ? json_loadb((const char *)settings.data, settings.len, 0, NULL) : NULL;
    json_t *list = json_object_get(all, "snapshots");
    list = json_is_array(list) ? json_incref(list) : json_array();
    json_decref(all);
    return list;
}

static void insert(json_t *list, const struct fs_entry *entry)
{
    char name[FS_NAME_MAX + 1];
    size_t rank = json_array_size(list);
    snprintf(name, sizeof name, "%.*s", (int)entry->name.len, (const char *)entry->name.data);
    while (rank && snapshot_state(json_array_get(list, rank - 1)) > entry->attr.ino)
        rank--;
    json_array_insert_new(list, rank,
                          json_pack("{s:o, s:I, s:I}", "name", json_name(name), "state",
                                    (json_int_t)entry->attr.ino, "ns",
                                    (json_int_t)entry->attr.btime));
}

enum err snapshots_of_source(struct source *source, json_t **out)
{
    struct store_error why;
    struct fs_op op = {.code = FS_READDIR, .ino = FS_SNAPSHOTS_INO, .length = FS_SNAPSHOTS_MAX};
    bool end = source->of_cell &&
               contract_offers(&source->connection.contract, FEATURE_SNAPSHOTS, "", &why) != OK;
    enum err err = OK;
    *out = json_array();
    while (!end && err == OK) {
        struct ask *ask = source_ask(source, &op);
        const struct fs_result *result = &ask->request.result;
        err = source_await(ask);
        for (uint32_t i = 0; err == OK && i < result->entry_count; i++) {
            insert(*out, &result->entries[i]);
            op.offset = result->entries[i].cookie;
        }
        end = result->end || !result->entry_count;
        source_done(ask);
    }
    return err;
}
