/* SPDX-License-Identifier: MIT
 *
 * own_grants.c: see own_grants.h.
 */
#include "admin/own_grants.h"

#include <stdlib.h>
#include <string.h>

#include "admin/cell_client.h"
#include "io/json.h"

static bool is_on(const json_t *grant, const char *volume)
{
    return !volume || strcmp(answer_text(grant, "uuid"), volume) == 0 ||
           (strcmp(answer_text(grant, "volume"), volume) == 0 &&
            !json_get_true(grant, "volume_deleted"));
}

static json_t *read_pages(const struct cell_home *home, const char *volume)
{
    json_t *grants = json_array(), *own = json_pack("{s:o}", "grants", grants);
    char after[32] = "";
    bool answered;
    do {
        json_t *page = cell_ask(home, cell_request("grant-list", "after", after), CELL_ASK_MS);
        const json_t *listed = json_object_get(page, "grants");
        answered = answer_ok(page);
        for (size_t i = 0; i < json_array_size(listed); i++)
            if (is_on(json_array_get(listed, i), volume))
                json_array_append(grants, json_array_get(listed, i));
        json_object_set_new(own, "machine_deleted",
                            json_boolean(json_get_true(page, "machine_deleted")));
        snprintf(after, sizeof after, "%s", answer_text(page, "next"));
        json_decref(page);
    } while (answered && after[0]);
    if (answered)
        return own;
    json_decref(own);
    return NULL;
}

json_t *own_grants(const char *home, const char *volume)
{
    struct cell_home *cell = home[0] && is_restricted_home(home) ? cell_home_at(home) : NULL;
    json_t *own = cell ? read_pages(cell, volume) : NULL;
    free(cell);
    return own;
}

static bool meets(const json_t *grant, enum grant_need need)
{
    return !answer_text(grant, "directory")[0] &&
           (need < NEED_WRITABLE_VOLUME || !json_get_true(grant, "read_only")) &&
           (need < NEED_NO_SQUASH || !json_get_true(grant, "root_squash"));
}

bool own_grants_refuse(const char *home, const char *volume, enum grant_need need)
{
    json_t *own = own_grants(home, volume);
    const json_t *grants = json_object_get(own, "grants");
    bool lacks = own != NULL;
    for (size_t i = 0; lacks && i < json_array_size(grants); i++)
        lacks = !meets(json_array_get(grants, i), need);
    json_decref(own);
    if (lacks)
        complain("that needs a %sgrant on the whole volume '%s'%s, and this machine has none. See: "
                 "pactfs grant list",
                 need >= NEED_WRITABLE_VOLUME ? "writable " : "", volume,
                 need == NEED_NO_SQUASH ? " without root squash" : "");
    return lacks;
}
