/* SPDX-License-Identifier: MIT
 *
 * candidates.c: see candidates.h.
 */
#include "core/cell/candidates.h"

#include "core/cell/presence.h"

enum err candidate_may_lead(struct plane *plane, const struct cell_volume *volume, uint32_t node,
                            struct store_error *why)
{
    const char *name = volume->record.name, *node_name = catalog_node_name(&plane->catalog, node);
    struct store_error cause;
    struct places_view view;
    if (volume->sound && contract_offers(&volume->contract, FEATURE_MOVE, name, &cause) != OK)
        return contract_is_lazy(&volume->contract)
                   ? err_say(why, ERR_NOTSUP,
                             "%s. To move a lost replica to another node: pactfs volume set %s "
                             "--on NODES",
                             cause.text, name)
                   : err_say(why, ERR_NOTSUP, "%s", cause.text);
    places_look(plane, volume, &view);
    if (!view_has(&volume->view, node) && !(view.status.leads && view_has(&view.status.view, node)))
        return err_say(
            why, ERR_INVAL,
            "Node %u (%s) has no replica of '%s' in its view, so it cannot be its primary. "
            "See: pactfs volume show %s",
            node, node_name, name, name);
    if (view.status.leads && places_is_witness(&view, node))
        return err_say(
            why, ERR_INVAL,
            "Node %u (%s) is a witness of '%s': it votes, and has no data, so it cannot be "
            "the primary.",
            node, node_name, name);
    return OK;
}

uint32_t candidate_spares(const struct catalog *catalog, const struct cell_volume *volume,
                          bool read_only_here)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct cell_node *row = &catalog->nodes[i];
        const uint32_t node = row->record.number;
        bool read_only = node == catalog->self ? read_only_here : row->read_only;
        count += catalog_alive(catalog, node) && !row->record.leaving && !read_only &&
                 !volume_names(volume, node) && placement_allows(&volume->on, node);
    }
    return count;
}
