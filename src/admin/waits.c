/* SPDX-License-Identifier: MIT
 *
 * waits.c: see waits.h.
 */
#include "admin/waits.h"

#include <string.h>

#include "core/cell/waits.h"
#include "io/json.h"
#include "node/report_json.h"

/* Consumes `request`. */
static json_t *ask_rows(const struct cell_home *home, json_t *request)
{
    json_t *answer = cell_ask(home, request, CELL_ASK_MS);
    json_t *rows = json_incref(json_object_get(answer, "waits"));
    json_decref(answer);
    return rows;
}

bool waits_ask(const struct cell_home *home, const char *controller, struct store_error *out)
{
    LOCAL_ARENA(arena);
    json_t *rows = ask_rows(home, cell_request("waits", NULL, NULL));
    bool found = false;
    for (size_t i = 0; !found && i < json_array_size(rows); i++) {
        const struct wait_report *wait = REPORT_OF(wait_report, json_array_get(rows, i), &arena);
        found = strcmp(wait->controller, controller) == 0;
        if (found)
            err_say(out, OK, "%s", waits_sentences(wait, &arena));
    }
    json_decref(rows);
    return found;
}

json_t *waits_foresee(const struct cell_home *home, uint32_t leaver, uint32_t successor)
{
    return ask_rows(home, json_pack("{s:s, s:o, s:o*}", "request", "waits", "leaving",
                                    json_number(leaver), "successor",
                                    successor ? json_number(successor) : NULL));
}
