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

const char *failures_words(uint32_t failures, char buf[32])
{
    if (failures)
        snprintf(buf, 32, "%u more node failure%s", failures, failures == 1 ? "" : "s");
    else
        snprintf(buf, 32, "no further failure");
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

static json_t *row_with(const json_t *rows, const char *member, const char *word)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (strcmp(answer_text(json_array_get(rows, i), member), word) == 0)
            return json_array_get(rows, i);
    return NULL;
}

/* The contract alone knows neither this cell's registry, nor what has failed. */
static void add_tolerance(json_t *explanation, const json_t *volume, uint32_t replicas)
{
    const struct volume_health health = volume_health(volume);
    const struct tolerance *t = &health.tolerance;
    json_t *faults = row_with(json_object_get(explanation, "summary"), "aspect", "faults");
    json_t *now =
        row_with(json_object_get(explanation, "topics"), "topic", explain_topic_name(EXPLAIN_NOW));
    char words[32];
    if (t->designed_text[0] && t->designed)
        json_object_set_new(faults, "text",
                            json_sprintf("tolerates crashes of %u of %u replicas, because %s; no "
                                         "Byzantine faults",
                                         t->designed, replicas, t->designed_text));
    else if (t->designed_text[0])
        json_object_set_new(faults, "text",
                            json_sprintf("one crash can stop it, because %s; no Byzantine faults",
                                         t->designed_text));
    if (json_get_true(volume, "writes"))
        json_array_append_new(
            json_object_get(now, "sentences"),
            json_sprintf("It survives %s: %s.", failures_words(t->failures, words), t->text));
}

json_t *volume_explained(const json_t *volume)
{
    struct contract contract;
    struct explain_replica replicas[GROUP_MAX];
    if (!volume_contract(volume, &contract))
        return NULL;
    struct explain_state state = volume_state(volume, replicas);
    state.patience_ms = connection_patience_ns(&contract) / 1000000;
    json_t *explanation = explained(&contract, &state, false);
    add_tolerance(explanation, volume, contract.replicas);
    return explanation;
}
