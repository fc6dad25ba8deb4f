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
    struct arena *arena;
    struct volume_report *report;
};

static bool select_client(void *ctx, const struct silent_client *client)
{
    const struct selection *selection = ctx;
    const char *session = report_text(selection->arena, "%016" PRIx64, client->session);
    const char *name = record_name_sound(client->machine) ? client->machine : session;
    if (selection->client && strcasecmp(selection->client, name) != 0 &&
        strcasecmp(selection->client, session) != 0)
        return false;
    *ADD_ROW(selection->arena, selection->report->silent_clients) =
        (struct silent_client_report){.machine = report_text(selection->arena, "%s", name),
                                      .session = session,
                                      .silent_ms = count_of(client->silent_ns / CELL_MS),
                                      .left_ms = count_of(client->left_ns / CELL_MS),
                                      .changes = flag_of(client->has_changes),
                                      .locks = flag_of(client->has_locks)};
    return selection->evicts;
}

static void select_clients(const struct cell_volume *volume, struct selection selection)
{
    if (host_manager(volume))
        rm_each_silent(host_manager(volume), select_client, &selection);
}

void eviction_report(const struct cell_volume *volume, struct arena *arena,
                     struct volume_report *report)
{
    select_clients(volume, (struct selection){.arena = arena, .report = report});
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
    LOCAL_ARENA(arena);
    struct volume_report found = {.known = true};
    select_clients(volume, (struct selection){client, !ask->dry_run, &arena, &found});
    if (!found.silent_clients.count) {
        ask_fail(ask, ERR_NOENT,
                 "'%s' waits for no silent client '%.64s', so nothing was evicted. See: pactfs "
                 "volume show %s",
                 volume->record.name, client, volume->record.name);
        return;
    }
    if (!ask->dry_run)
        journal("volume %s: the silent client %s is evicted on request", volume->record.name,
                client);
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "evicted",
                              REPORT_WRITE_ROWS(silent_client_report, found.silent_clients)));
}
