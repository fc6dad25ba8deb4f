/* SPDX-License-Identifier: MIT
 *
 * costs.c: see costs.h.
 */
#include "cli/costs.h"

#include "admin/confirm.h"
#include "admin/hint.h"
#include "io/control/schema.h"
#include "io/json.h"

json_t *costs_foresee(const struct cell_home *home, const json_t *request)
{
    json_t *dry = json_deep_copy(request);
    json_object_set_new(dry, "request",
                        json_sprintf(DRY_RUN_PREFIX "%s", answer_text(request, "request")));
    return cell_ask(home, dry, CELL_WORK_MS);
}

json_t *costs_of_leaving(const struct cell_home *home, uint32_t node)
{
    json_auto_t *request = json_pack("{s:s, s:I}", "request", "leave", "node", (json_int_t)node);
    return costs_foresee(home, request);
}

void costs_print(const json_t *foreseen)
{
    fflush(stdout);
    if (json_get_true(foreseen, "weakens_registry"))
        complain("warning: with only two nodes the registry survives no failure, so a volume may "
                 "not fail over until a third node joins");
    if (json_get_string(foreseen, "loses"))
        complain("warning: %s", json_get_string(foreseen, "loses"));
}

bool costs_confirmed(const struct arguments *arguments, const json_t *foreseen, const char *loss)
{
    costs_print(foreseen);
    if (loss[0])
        return confirmed(arguments, "%s", loss);
    return !json_get_string(foreseen, "loses") ||
           confirmed(arguments, "this gives up those changes");
}

void costs_add_removal(struct text *loss, const json_t *node)
{
    if (node && !json_get_true(node, "alive") && !json_get_true(node, "leaving"))
        text_add(loss,
                 "node %s is not running, so any data that only it has is lost to the cell, and it "
                 "can return only as a new node",
                 answer_text(node, "name"));
}

json_t *costs_limit(const struct arguments *arguments, const json_t *foreseen, json_t *request)
{
    const bool accepts = option_given(arguments, "--yes") ||
                         (answer_ok(foreseen) && json_get_string(foreseen, "loses"));
    json_object_set_new(request, "accept_loss", json_boolean(accepts));
    return request;
}
