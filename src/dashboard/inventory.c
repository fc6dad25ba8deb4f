/* SPDX-License-Identifier: MIT
 *
 * inventory.c: see inventory.h.
 */
#include "dashboard/inventory.h"

#include "admin/volume_state.h"
#include "csi/labels.h"
#include "dashboard/state.h"
#include "io/json.h"

/* NAMESPACE/NAME; NULL: it has none. */
static json_t *claim_in(const json_t *labels)
{
    const char *name = answer_text(labels, LABEL_CLAIM),
               *space = answer_text(labels, LABEL_NAMESPACE);
    return name[0] ? json_sprintf("%s%s%s", space, space[0] ? "/" : "", name) : NULL;
}

static void add_contract(json_t *row, const json_t *volume)
{
    struct contract contract;
    if (!volume_contract(volume, &contract))
        return;
    json_object_set_new(row, "preset", json_string(contract_name(&contract)));
    if (contract.size_bytes)
        json_object_set_new(row, "limit", json_number(contract.size_bytes));
    if (!knows_clients(&contract))
        json_object_del(row, "clients");
}

static json_t *row_of(const json_t *volume)
{
    json_t *labels = json_object_get(volume, "labels"), *usage = json_object_get(volume, "usage");
    const bool deleted = answer_number(volume, "deleted") != 0;
    const char *health = deleted ? "deleted" : json_get_string(volume, "health");
    json_t *row =
        json_pack("{s:s, s:s, s:s, s:O*, s:o*, s:O*}", "uuid", answer_text(volume, "uuid"), "name",
                  answer_text(volume, "name"), "health", health ? health : "unknown", "labels",
                  labels, "claim", claim_in(labels), "failures",
                  json_object_get(json_object_get(volume, "tolerance"), "failures"));
    if (json_is_object(usage))
        json_object_update(row, usage);
    add_contract(row, volume);
    return row;
}

json_t *inventory_of(json_t *list)
{
    if (!answer_ok(list))
        return list;
    const json_t *volumes = json_object_get(list, "volumes");
    json_t *rows = json_array();
    for (size_t i = 0; i < json_array_size(volumes); i++)
        json_array_append_new(rows, row_of(json_array_get(volumes, i)));
    json_t *inventory = json_pack("{s:b, s:o, s:O*}", "ok", 1, "volumes", rows, "source",
                                  json_object_get(list, "source"));
    json_decref(list);
    return inventory;
}
