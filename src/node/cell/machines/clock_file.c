/* SPDX-License-Identifier: MIT
 *
 * clock_file.c: see clock_file.h.
 */
#include "node/cell/machines/clock_file.h"

#include "core/base/assert.h"
#include "io/json.h"

int64_t clock_time_in(const json_t *object, const char *name)
{
    int64_t ns = json_get_integer(object, name);
    return ns > 0 && ns < CELL_TIME_MAX ? ns : 0;
}

json_t *clock_period_json(int64_t from, int64_t to)
{
    return json_pack("{s:I, s:I}", "from", (json_int_t)from, "to", (json_int_t)to);
}

json_t *clock_file_decode(struct bytes text, struct cell_time *time)
{
    json_t *json = json_loadb((const char *)text.data, text.len, 0, NULL);
    json_t *stored = json_object_get(json, "undated"), *undated = json_array();
    time->last = clock_time_in(json, "last_ns");
    time->settled = clock_time_in(json, "settled_ns");
    for (size_t i = 0; i < CELL_TIME_JUMPS; i++) {
        const json_t *jump = json_array_get(json_object_get(json, "jumps"), i);
        time->jumps[i] = (struct time_jump){clock_time_in(jump, "from"), clock_time_in(jump, "to")};
    }
    for (size_t i = 0; i < json_array_size(stored); i++) {
        json_t *period = json_array_get(stored, i);
        if (json_get_string(period, "volume") && clock_time_in(period, "to"))
            json_array_append(undated, period);
    }
    json_decref(json);
    return undated;
}

char *clock_file_encode(const struct cell_time *time, json_t *undated)
{
    json_t *jumps = json_array();
    for (size_t i = 0; i < CELL_TIME_JUMPS && time->jumps[i].to; i++)
        json_array_append_new(jumps, clock_period_json(time->jumps[i].from, time->jumps[i].to));
    json_t *json =
        json_pack("{s:I, s:I, s:o, s:O}", "last_ns", (json_int_t)time->last, "settled_ns",
                  (json_int_t)time->settled, "jumps", jumps, "undated", undated);
    char *text = allocated(json_dumps(json, JSON_COMPACT));
    json_decref(json);
    return text;
}
