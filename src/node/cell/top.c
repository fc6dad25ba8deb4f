/* SPDX-License-Identifier: MIT
 *
 * top.c: who uses the volumes whose primary is on this node, and how (node/metrics/top.h). Clients
 * are machines here; what they answer by themselves, under leases, nobody else sees.
 */
#include "node/metrics/top.h"
#include "node/cell/ask.h"
#include "node/cell/cell_private.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/host.h"

#define FORWARD_MS 2000u

static json_t *volume_top(struct cell *cell, const struct cell_volume *volume)
{
    return top_volume_json(&(struct top_volume){.volume = volume->record.name,
                                                .at = cell->file.self,
                                                .activity = &volume->host->activity,
                                                .now_ns = cell_now(cell)});
}

static bool leads(const struct cell *cell, const struct cell_volume *volume)
{
    return host_manager(volume) && !volume->record.deleted &&
           volume->view.primary == cell->file.node;
}

void request_top(struct ask *ask)
{
    struct cell *cell = ask->cell;
    bool one = json_object_get(ask->json, "volume") != NULL;
    struct cell_volume *named = one ? ask_volume(ask) : NULL;
    if (one && !named)
        return;
    uint32_t primary = named ? named->view.primary : 0;
    if (named && !leads(cell, named) && primary && primary != cell->file.node) {
        ask_forward(ask, primary, FORWARD_MS);
        return;
    }
    json_t *volumes = json_array();
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next)
        if ((!named || v == named) && leads(cell, v))
            json_array_append_new(volumes, volume_top(cell, v));
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "volumes", volumes));
}
