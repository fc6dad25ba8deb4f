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
static struct explain_state volume_state(const struct volume_report *volume,
                                         struct explain_replica *replicas)
{
    struct explain_state state = {.running = true,
                                  .view = volume->view.number.n,
                                  .serves = volume->serves.yes,
                                  .writes = volume->writes.yes,
                                  .registry = volume->registry.yes,
                                  .spares = (uint32_t)volume->spares.n,
                                  .problems = report_damage(volume),
                                  .live_bytes = volume->live_bytes.n,
                                  .log_bytes = volume->log_bytes.n,
                                  .limits = volume->limits.yes,
                                  .replicas = replicas};
    EACH_ROW (one, volume->replicas) {
        if (state.replica_count == GROUP_MAX)
            break;
        replicas[state.replica_count++] = (struct explain_replica){
            .node = one->name,
            .part = one->part.text,
            .witness = one->witness.yes,
            .lag_bytes = one->lag_bytes.n,
            .lag_ms = one->lag_ms.n,
            .away_ms = one->away_ms.n,
            .repair_left_ms = one->repair.left_ms.known ? one->repair.left_ms.n : UINT64_MAX};
    }
    return state;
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
static void add_tolerance(json_t *explanation, const struct volume_report *volume,
                          uint32_t replicas)
{
    const struct volume_health health = report_health(volume);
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
    if (volume->writes.yes)
        json_array_append_new(
            json_object_get(now, "sentences"),
            json_sprintf("It survives %s: %s.", failures_words(t->failures, words), t->text));
}

json_t *volume_explained(const json_t *answer)
{
    LOCAL_ARENA(arena);
    const struct volume_report *volume = REPORT_OF(volume_report, answer, &arena);
    struct contract contract;
    struct explain_replica replicas[GROUP_MAX];
    if (!report_contract(volume, &contract))
        return NULL;
    struct explain_state state = volume_state(volume, replicas);
    state.patience_ms = connection_patience_ns(&contract) / 1000000;
    json_t *explanation = explained(&contract, &state, false);
    add_tolerance(explanation, volume, contract.replicas);
    return explanation;
}
