/* SPDX-License-Identifier: MIT
 *
 * status_facts.c: see status_facts.h.
 */
#include "cli/status_facts.h"

#include <string.h>
#include <time.h>

#include "io/json.h"
#include "io/tls/identity.h"

#define LOOK_MS 1000 /* for the list of certificates, which is optional */

_Static_assert(CERTIFICATE_OVERDUE_S == IDENTITY_DAYS * UINT64_C(86400) / 4,
               "a quarter of its life");

static void add_own(struct cell_facts *facts, struct arena *arena, const struct cell_home *home,
                    const char *file)
{
    struct store_error error;
    struct identity identity;
    if (identity_load(report_text(arena, "%s/%s", home->path, file), &identity, &error) == OK &&
        identity.role != ROLE_GUEST)
        *ADD_ROW(arena, facts->certificates) = (struct expiry_facts){
            true, file, "this machine", count_of((uint64_t)identity.not_after)};
}

/* Of each machine without a node, the newest. */
static void add_clients(struct cell_facts *facts, struct arena *arena, const struct cell_home *home)
{
    json_auto_t *answer = cell_ask(home, cell_request("certificates", NULL, NULL), LOOK_MS);
    json_auto_t *newest = json_object();
    const char *name;
    json_t *one;
    size_t i;
    json_array_foreach(json_object_get(answer, "certificates"), i, one)
    {
        name = answer_text(one, "name");
        if (!answer_number(one, "node") && cell_role(answer_text(one, "role")) != ROLE_GUEST &&
            answer_number(one, "not_after") >
                answer_number(json_object_get(newest, name), "not_after"))
            json_object_set(newest, name, one);
    }
    json_object_foreach(newest, name, one)
    {
        if (!json_get_true(one, "revoked"))
            *ADD_ROW(arena, facts->certificates) =
                (struct expiry_facts){true, NULL, report_text(arena, "%s", name),
                                      count_of(answer_number(one, "not_after"))};
    }
}

/* Which node answers a client is an accident, so only what it says of the cell counts. */
static struct status_report as_client(const struct status_report *status)
{
    struct status_report seen = {.known = true,
                                 .registry = status->registry,
                                 .clock = status->clock,
                                 .waits = status->waits};
    if (seen.clock.state.is == TIME_OUTVOTED)
        seen.clock = (struct clock_report){.expiry_lag_s = status->clock.expiry_lag_s};
    return seen;
}

struct cell_facts status_facts(const struct cell_home *home, const struct status_report *status,
                               struct arena *arena)
{
    const struct cell_file *file = &home->file;
    struct cell_facts facts = {.scope.is = SCOPE_ONE_NODE, .now_s = count_of((uint64_t)time(NULL))};
    *ADD_ROW(arena, facts.nodes) =
        (struct node_facts){.number = status->node.number,
                            .name = status->node.name,
                            .status = file->node ? *status : as_client(status),
                            .current = flag_of(status_has_registry(status))};
    for (const struct cell_place *place = file->nodes; place < file->nodes + file->node_count;
         place++)
        if (place->number != status->node.number)
            *ADD_ROW(arena, facts.nodes) =
                (struct node_facts){.number = place->number, .name = place->name, .unasked = true};
    EACH_ROW (volume, status->volumes)
        *ADD_ROW(arena, facts.volumes) = *volume;
    if (!file->node && status->clock.system_ms.known)
        facts.clock_ms = offset_of((int64_t)facts.now_s.n * 1000 -
                                   (status->clock.system_ms.n - status->clock.skew_ms.n));
    add_own(&facts, arena, home, "tls/client.crt");
    add_own(&facts, arena, home, "tls/admin.crt");
    if (file->node && status->registry.reachable.yes)
        add_clients(&facts, arena, home);
    return facts;
}
