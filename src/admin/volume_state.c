/* SPDX-License-Identifier: MIT
 *
 * volume_state.c: see volume_state.h.
 */
#include "admin/volume_state.h"

#include <stdio.h>
#include <string.h>

#include "core/contract/explain.h"
#include "core/membership/view.h"
#include "io/json.h"
#include "node/client/connection.h"
#include "node/explained.h"

/* The state for explain(): points into `volume` and into `replicas`, of GROUP_MAX. */
static struct explain_state volume_state(const json_t *volume, struct explain_replica *replicas)
{
    struct explain_state state = {.running = true,
                                  .view = answer_number(json_object_get(volume, "view"), "number"),
                                  .serves = json_get_true(volume, "serves"),
                                  .writes = json_get_true(volume, "writes"),
                                  .registry = json_get_true(volume, "registry"),
                                  .spares = (uint32_t)answer_number(volume, "spares"),
                                  .problems = volume_damage(volume),
                                  .live_bytes = answer_number(volume, "live_bytes"),
                                  .log_bytes = answer_number(volume, "log_bytes"),
                                  .limits = json_get_true(volume, "limits"),
                                  .replicas = replicas};
    size_t i;
    json_t *one;
    json_array_foreach(json_object_get(volume, "replicas"), i, one)
    {
        const json_t *repair = json_object_get(one, "repair");
        const json_t *left = json_object_get(repair, "left_ms");
        if (i == GROUP_MAX)
            break;
        replicas[state.replica_count++] = (struct explain_replica){
            .node = answer_text(one, "name"),
            .part = answer_text(one, "part"),
            .witness = json_get_true(one, "witness"),
            .lag_bytes = answer_number(one, "lag_bytes"),
            .lag_ms = answer_number(one, "lag_ms"),
            .away_ms = answer_number(one, "away_ms"),
            .repair_left_ms = json_is_integer(left) && json_integer_value(left) >= 0
                                  ? (uint64_t)json_integer_value(left)
                                  : UINT64_MAX};
    }
    return state;
}

const char *volume_move_phase(const json_t *move, char *buf, size_t size)
{
    char done[32], total[32], left[40] = "";
    const char *phase = answer_text(move, "phase");
    if (answer_number(move, "left_ms"))
        snprintf(left, sizeof left, ", %llu s left", (answer_number(move, "left_ms") + 999) / 1000);
    if (answer_text(move, "waits_for")[0])
        snprintf(buf, size, "waiting for %s", answer_text(move, "waits_for"));
    else if (strcmp(phase, "announcing") == 0)
        snprintf(buf, size, "announcing the new node to the mounts%s", left);
    else if (answer_number(move, "total_bytes"))
        snprintf(buf, size, "%s: %s of %s%s", phase,
                 print_bytes(answer_number(move, "bytes"), done, sizeof done),
                 print_bytes(answer_number(move, "total_bytes"), total, sizeof total), left);
    else
        snprintf(buf, size, "%s", phase);
    return buf;
}

json_t *with_health(json_t *request)
{
    json_object_set_new(request, "health", json_true());
    return request;
}

json_t *volume_ask(const struct cell_home *home, const char *name)
{
    json_t *answer =
        cell_ask(home, with_health(cell_request("volume-show", "volume", name)), CELL_ASK_MS);
    if (answer_ok(answer))
        volume_health_put(answer, answer);
    return answer;
}

json_t *volume_explained(const json_t *volume)
{
    struct contract contract;
    struct explain_replica replicas[GROUP_MAX];
    if (!volume_contract(volume, &contract))
        return NULL;
    struct explain_state state = volume_state(volume, replicas);
    state.patience_ms = connection_patience_ns(&contract) / 1000000;
    return explained(&contract, &state, false);
}
