/* SPDX-License-Identifier: MIT
 *
 * volume_health.c: see volume_health.h.
 */
#include "node/volume_health.h"

#include "io/json_name.h"

struct volume_health volume_health(const json_t *report)
{
    LOCAL_ARENA(arena);
    return report_health(REPORT_OF(volume_report, report, &arena));
}

void volume_health_put(json_t *row, const json_t *report)
{
    LOCAL_ARENA(arena);
    struct volume_report judged = {.known = true};
    report_judge(&judged, REPORT_OF(volume_report, report, &arena), &arena);
    json_object_set_new(row, "health", json_string(judged.health.text));
    json_object_set_new(row, "health_text", json_name(judged.health_text));
    if (judged.tolerance.known)
        json_object_set_new(row, "tolerance", REPORT_WRITE(tolerance_report, &judged.tolerance));
}

bool volume_contract(const json_t *report, struct contract *out)
{
    LOCAL_ARENA(arena);
    return report_contract(REPORT_OF(volume_report, report, &arena), out);
}
