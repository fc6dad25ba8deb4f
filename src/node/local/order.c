/* SPDX-License-Identifier: MIT
 *
 * order.c: see order.h.
 */
#include "node/local/order.h"

#include "io/control/schema.h"
#include "io/json.h"

/* clang-format off */
static const struct request_spec specs[ORDER_COUNT] = {
    [ORDER_STATUS] = {"status", REQUEST_REPEATABLE, NO_PARAMETERS},
    [ORDER_EXPLAIN] = {"explain", REQUEST_REPEATABLE, {MAY(FLAG, "brief")}},
    [ORDER_MOUNT] = {"mount", REQUEST_ONCE,
      {NEEDS(TEXT, "dir"), MAY(FLAG, "allow_other"), MAY(TEXT, "source"), MAY(TEXT, "flags"),
       MAY(FLAG, "ends")}},
    [ORDER_UMOUNT] = {"umount", REQUEST_ONCE, {MAY(FLAG, "force")}},
    [ORDER_SYNC] = {"sync", REQUEST_REPEATABLE, NO_PARAMETERS},
    [ORDER_CLEAN] = {"clean", REQUEST_REPEATABLE, NO_PARAMETERS},
    [ORDER_CHECKPOINT] = {"checkpoint", REQUEST_REPEATABLE, NO_PARAMETERS},
    [ORDER_SCRUB] = {"scrub", REQUEST_REPEATABLE, NO_PARAMETERS},
    [ORDER_READ] = {"read", REQUEST_ONCE, {NEEDS(TEXT, "message")}},
    [ORDER_STOP] = {"stop", REQUEST_REPEATABLE, {MAY(FLAG, "force")}},
    [ORDER_METRICS] = {"metrics", REQUEST_REPEATABLE, NO_PARAMETERS},
    [ORDER_TOP] = {"top", REQUEST_REPEATABLE, NO_PARAMETERS},
    [ORDER_LOG] = {"log", REQUEST_REPEATABLE, {MAY(TEXT, "level"), MAY(TEXT, "slow")}},
};
/* clang-format on */

json_t *order_parse(const char *line, size_t len, struct order *out)
{
    json_t *json = json_loadb(line, len, JSON_REJECT_DUPLICATES, NULL);
    json_t *refusal = schema_check(SCHEMA_OF(specs), json);
    const char *dir = json_get_string(json, "dir");
    if (!refusal && dir && dir[0] != '/')
        refusal = json_refusal(ERR_USAGE, "mount needs \"dir\", an absolute path.");
    if (refusal) {
        json_decref(json);
        return refusal;
    }
    const struct request_spec *spec = schema_find(SCHEMA_OF(specs), json);
    *out = (struct order){.name = (enum order_name)(spec - specs),
                          .dir = dir,
                          .brief = json_get_true(json, "brief"),
                          .allow_other = json_get_true(json, "allow_other"),
                          .source = json_get_string(json, "source"),
                          .flags = json_get_string(json, "flags"),
                          .ends = json_get_true(json, "ends"),
                          .force = json_get_true(json, "force"),
                          .message = json_get_string(json, "message"),
                          .json = json};
    return NULL;
}

void order_free(struct order *request)
{
    json_decref(request->json);
    request->json = NULL;
}
