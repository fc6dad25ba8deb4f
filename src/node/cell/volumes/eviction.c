/* SPDX-License-Identifier: MIT
 *
 * eviction.c: see eviction.h.
 */
#include "node/cell/volumes/eviction.h"

#include <inttypes.h>
#include <strings.h>

#include "core/replica/primary_backup/silent.h"
#include "io/json.h"
#include "node/cell/cell_private.h"
#include "node/logging.h"

#define FORWARD_MS 1500u

struct selection {
    const char *client; /* NULL: all */
    bool evicts;
    json_t *rows;
};

static bool select_client(void *ctx, const struct silent_client *client)
{
    const struct selection *selection = ctx;
    char session[17];
    snprintf(session, sizeof session, "%016" PRIx64, client->session);
    const char *name = record_name_sound(client->machine) ? client->machine : session;
    if (selection->client && strcasecmp(selection->client, name) != 0 &&
        strcasecmp(selection->client, session) != 0)
        return false;
    json_array_append_new(selection->rows,
                          json_pack("{s:s, s:s, s:o, s:o, s:b, s:b}", "machine", name, "session",
                                    session, "silent_ms", json_number(client->silent_ns / CELL_MS),
                                    "left_ms", json_number(client->left_ns / CELL_MS), "changes",
                                    client->has_changes, "locks", client->has_locks));
    return selection->evicts;
}

/* NULL: there is none. */
static json_t *select_clients(const struct cell_volume *volume, struct selection selection)
{
    struct replica_manager *manager = host_manager(volume);
    selection.rows = json_array();
    if (manager)
        rm_each_silent(manager, select_client, &selection);
    if (json_array_size(selection.rows))
        return selection.rows;
    json_decref(selection.rows);
    return NULL;
}

void eviction_report(const struct cell_volume *volume, json_t *report)
{
    json_t *rows = select_clients(volume, (struct selection){0});
    if (rows)
        json_object_set_new(report, "silent_clients", rows);
}

void request_volume_evict(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    const char *client = json_get_string(ask->json, "client");
    if (!volume)
        return;
    if (volume->view.number && volume->view.primary != ask->cell->file.node) {
        ask_forward(ask, volume->view.primary, FORWARD_MS);
        return;
    }
    json_t *rows =
        select_clients(volume, (struct selection){.client = client, .evicts = !ask->dry_run});
    if (!rows) {
        ask_fail(ask, ERR_NOENT,
                 "'%s' waits for no silent client '%.64s', so nothing was evicted. See: pactfs "
                 "volume show %s",
                 volume->record.name, client, volume->record.name);
        return;
    }
    if (!ask->dry_run)
        journal("volume %s: the silent client %s is evicted on request", volume->record.name,
                client);
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "evicted", rows));
}
