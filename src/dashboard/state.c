/* SPDX-License-Identifier: MIT
 *
 * state.c: see state.h.
 */
#include "dashboard/state.h"

#include "admin/own_cells.h"
#include "admin/volume_state.h"
#include "core/contract/traits.h"
#include "dashboard/matters.h"
#include "dashboard/minority.h"
#include "io/json.h"
#include "node/explained.h"

#define FEW 6u /* volumes whose promise is told at once */

static enum level volume_level(const struct volume_health *health)
{
    if (health->state == HEALTH_UNAVAILABLE || health_shows(health, SYMPTOM_CALLS_WAIT))
        return LEVEL_WAITS;
    if (health->state == HEALTH_UNKNOWN)
        return LEVEL_UNKNOWN;
    return health->state == HEALTH_HEALTHY ? LEVEL_WELL : LEVEL_LESS;
}

/* What the contract promises, in its three most important sentences. */
static json_t *promise(const struct contract *contract)
{
    json_t *sentences = json_array(), *topic;
    struct explain_state state = {.running = false};
    json_t *explanation = explained(contract, &state, true);
    size_t i;
    json_array_foreach(json_object_get(explanation, "topics"), i, topic)
    {
        json_array_extend(sentences, json_object_get(topic, "sentences"));
    }
    json_decref(explanation);
    return sentences;
}

bool knows_clients(const struct contract *contract)
{
    return contract->server == SERVER_STATEFUL && !contract_traits(contract)->byzantine;
}

void count_registry_lost(json_t *volume)
{
    json_object_set_new(json_object_get(volume, "registry_quorum"), "unreachable", json_true());
}

/* A replica that does not serve has old numbers, and no clients. */
static void show_use(json_t *volume, const struct volume_report *report,
                     const struct contract *contract)
{
    if (!report->serves.yes)
        return;
    if (report->live_bytes.known)
        json_object_set_new(volume, "used_bytes",
                            json_number(report->live_bytes.n + report->chunks.bytes.n));
    if (report->sessions.known && knows_clients(contract))
        json_object_set_new(volume, "mounts", json_number(report->sessions.n));
}

/* The other side may have another primary, and newer data. */
static void doubt_volume(json_t *volume, const struct volume_report *report,
                         const struct minority *minority)
{
    static const char *const beliefs[] = {"tolerance", "used_bytes", "mounts", "last_backup"};
    bool is_split = false;
    EACH_ROW (replica, report->replicas)
        is_split |= minority_lacks(minority, replica->node);
    if (!is_split)
        return;
    json_t *replicas = json_object_get(volume, "replicas");
    for (size_t i = 0; i < json_array_size(replicas); i++)
        json_object_set_new(json_array_get(replicas, i), "part", json_string("unknown"));
    for (size_t i = 0; i < sizeof beliefs / sizeof *beliefs; i++)
        json_object_del(volume, beliefs[i]);
    json_object_set_new(volume, "level", json_integer(LEVEL_UNKNOWN));
    json_object_set_new(volume, "health", json_string("unknown"));
    json_object_set_new(volume, "state", json_string("Unknown: it has replicas on the other side"));
}

static void show_volume(json_t *volume, const struct volume_report *report, bool few)
{
    const struct volume_health health = report_health(report);
    struct contract contract;
    volume_health_put(volume, volume);
    json_object_set_new(volume, "level", json_integer(volume_level(&health)));
    json_object_set_new(volume, "state", matter_words(health.text));
    if (!report_contract(report, &contract))
        return;
    json_object_set_new(volume, "preset", json_string(contract_name(&contract)));
    show_use(volume, report, &contract);
    if (contract.size_bytes)
        json_object_set_new(volume, "size_bytes", json_number(contract.size_bytes));
    if (few)
        json_object_set_new(volume, "promise", promise(&contract));
}

static enum level node_level(const struct diagnosis *diagnosis, uint32_t node)
{
    EACH_ROW (finding, diagnosis->findings)
        if ((*finding)->node == node &&
            ((*finding)->kind->layer == LAYER_MACHINE ||
             (*finding)->kind->traits & TRAIT_OF_NODE) &&
            matter_level(*finding))
            return LEVEL_LESS;
    return LEVEL_WELL;
}

/* A node's row has the members of its status that matter. */
static struct cell_facts *facts_of(const json_t *json, struct arena *arena)
{
    const struct overview_report *overview = REPORT_OF(overview_report, json, arena);
    struct cell_facts *facts = REPORT_OF(cell_facts, json, arena);
    facts->scope.is = SCOPE_OVERVIEW;
    facts->scope.text = NULL;
    facts->now_s = count_of(overview->at_ms.n / 1000);
    if (!facts->any_home)
        facts->any_home = report_text(arena, HOME_OF_CELL "%s", overview->cell.name);
    EACH_ROW (volume, overview->elsewhere)
        *ADD_ROW(arena, facts->volumes) = *volume;
    EACH_ROW (node, facts->nodes) {
        const json_t *row =
            json_array_get(json_object_get(json, "nodes"), (size_t)(node - facts->nodes.at));
        if (node->answers || node->number == overview->node)
            REPORT_READ(status_report, row, arena, &node->status);
        char dir[HOME_PATH_MAX];
        if (node->status.isolated.yes && demo_of_home(or_empty(node->status.home), dir))
            node->demo_dir = report_text(arena, "%s", dir);
        if (node->number != overview->node)
            continue;
        node->status.registry = overview->registry;
        if (!node->current.known) /* before release 0.6 */
            node->current = overview->registry.reachable;
    }
    return facts;
}

/* It has no unreached nodes unless it is possible. */
static struct minority minority_of(const json_t *overview, const struct cell_facts *facts,
                                   struct arena *arena)
{
    struct minority minority = {.informant = node_numbered(facts, answer_number(overview, "node"))};
    for (size_t i = 0; i < facts->nodes.count; i++)
        if (json_get_true(json_array_get(json_object_get(overview, "nodes"), i), "unreached"))
            *ADD_ROW(arena, minority.unreached) = &facts->nodes.at[i];
    return minority_is_possible(&minority, facts) ? minority : (struct minority){};
}

static bool lacks_registry(const struct diagnosis *diagnosis)
{
    EACH_ROW (finding, diagnosis->findings)
        if ((*finding)->kind->traits & TRAIT_STOPS_REGISTRY)
            return true;
    return false;
}

/* The mounts of an unavailable volume are unknown, so it does not say that programs wait. */
static const char *headline(enum level level, const struct diagnosis *diagnosis)
{
    if (level == LEVEL_WAITS)
        return "Unavailable: a volume cannot serve all requests";
    if (level == LEVEL_WELL)
        return "Healthy";
    if (level == LEVEL_UNKNOWN)
        return "Unknown: most of the cell is unreachable";
    if (lacks_registry(diagnosis))
        return "Available, but the cell cannot fail over";
    return diagnosis->next && diagnosis->next->only_waits
               ? "Available; the cell is repairing itself"
               : "Available, but the cell needs attention";
}

/* The cell has at least the given level. */
static void show_verdict(json_t *state, const struct diagnosis *diagnosis, enum level level)
{
    const struct volume_report *weakest = diagnosis->weakest;
    char words[32];
    EACH_ROW (finding, diagnosis->findings)
        level = matter_level(*finding) > level ? matter_level(*finding) : level;
    json_object_set_new(state, "level", json_integer(level));
    json_object_set_new(state, "headline", json_string(headline(level, diagnosis)));
    json_object_set_new(state, "matters", matters_of(diagnosis));
    if (weakest && level != LEVEL_WAITS)
        json_object_set_new(state, "survives",
                            json_sprintf("The cell survives %s (%s: %s).",
                                         failures_words(weakest->tolerance.failures.n, words),
                                         weakest->name, weakest->tolerance.text));
}

static void note_registry_loss(json_t *overview)
{
    LOCAL_ARENA(arena);
    const json_t *volumes = json_object_get(overview, "volumes");
    if (current_node(facts_of(overview, &arena)))
        return;
    for (size_t i = 0; i < json_array_size(volumes); i++)
        count_registry_lost(json_array_get(volumes, i));
}

json_t *state_of(json_t *overview)
{
    LOCAL_ARENA(arena);
    if (!answer_ok(overview))
        return overview;
    note_registry_loss(overview);
    json_t *state = json_deep_copy(overview); /* the facts point into the original */
    json_t *nodes = json_object_get(state, "nodes"), *volumes = json_object_get(state, "volumes");
    struct cell_facts *facts = facts_of(overview, &arena);
    struct diagnosis diagnosis = diagnose(facts, &arena);
    const struct minority minority = minority_of(overview, facts, &arena);
    if (minority.informant)
        diagnosis = minority_diagnosis(&minority, facts, &diagnosis, &arena);
    for (size_t i = 0; i < facts->nodes.count; i++) {
        const uint32_t node = facts->nodes.at[i].number;
        json_object_set_new(json_array_get(nodes, i), "level",
                            json_integer(minority_lacks(&minority, node)
                                             ? LEVEL_UNKNOWN
                                             : node_level(&diagnosis, node)));
    }
    for (size_t i = 0; i < json_array_size(volumes) && i < facts->volumes.count; i++) {
        show_volume(json_array_get(volumes, i), &facts->volumes.at[i],
                    json_array_size(volumes) <= FEW);
        doubt_volume(json_array_get(volumes, i), &facts->volumes.at[i], &minority);
        json_object_del(json_array_get(volumes, i), "contract"); /* in words, by name: asker.h */
    }
    show_verdict(state, &diagnosis, minority.informant ? LEVEL_UNKNOWN : LEVEL_WELL);
    json_decref(overview);
    return state;
}
