/* SPDX-License-Identifier: MIT
 *
 * findings.c: what an administrator is told about the simulated cell; see stalls.h.
 */
#include "core/cell/waits.h"
#include "sim/control/control.h"

struct sim_findings findings_take(struct world *world, struct arena *arena)
{
    struct sim_findings findings = {0};
    for (struct machine *m = world->machines; m < world->machines + world->machine_count; m++)
        for (uint32_t i = 0; machine_runs(m) && i < m->plane->wait_count; i++) {
            const struct cell_wait *wait = &m->plane->waits[i];
            if (waits_is_routine(wait) || waits_age_ns(m->plane, wait) < WAITS_LOGGED_NS)
                continue;
            *ADD_ROW(arena, findings) = (struct sim_finding){
                .wait = waits_report(m->plane, wait, arena),
                .machine = m,
                .volume = wait->volume[0] ? volume_state(world, wait->uuid) : NULL,
                .leaver = wait->leaver,
                .of_replicas = wait->of_replicas};
        }
    return findings;
}
