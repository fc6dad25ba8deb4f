/* SPDX-License-Identifier: MIT
 *
 * state.c: see state.h.
 */
#include "dashboard/state.h"

#include <ctype.h>
#include <string.h>

#include "admin/volume_state.h"
#include "dashboard/matters.h"
#include "io/json.h"
#include "node/explained.h"

#define FEW 6u /* volumes whose promise is told at once */

static enum level volume_level(const struct volume_health *health)
{
    if (health->state == HEALTH_UNAVAILABLE || health_shows(health, SYMPTOM_CALLS_WAIT))
        return LEVEL_WAITS;
    return health->state == HEALTH_HEALTHY ? LEVEL_WELL : LEVEL_LESS;
}

/* What a terminal is told in capitals, a page says by its signs. */
static void calm(char *text)
{
    for (char *word = text; *word;) {
        size_t len = strcspn(word, " ");
        bool loud = len > 1 && isupper((unsigned char)word[0]) && isupper((unsigned char)word[1]);
        for (size_t i = 0; loud && i < len; i++)
            word[i] = (char)tolower((unsigned char)word[i]);
        word += len;
        word += strspn(word, " ");
    }
    text[0] = (char)toupper((unsigned char)text[0]);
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

static void judge_volume(json_t *volume, bool few)
{
    struct volume_health health = volume_health(volume);
    struct contract contract;
    volume_health_put(volume, volume);
    calm(health.text);
    json_object_set_new(volume, "level", json_integer(volume_level(&health)));
    json_object_set_new(volume, "symptoms", json_number(health.symptoms));
    json_object_set_new(volume, "state", json_string(health.text));
    if (!volume_contract(volume, &contract))
        return;
    json_object_set_new(volume, "preset", json_string(contract_name(&contract)));
    if (contract.size_bytes)
        json_object_set_new(volume, "size_bytes", json_number(contract.size_bytes));
    if (few)
        json_object_set_new(volume, "promise", promise(&contract));
}

static void judge_node(json_t *node)
{
    bool well = json_get_true(node, "answers") && !json_get_true(node, "leaving") &&
                !json_get_true(node, "read_only");
    json_object_set_new(node, "level", json_integer(well ? LEVEL_WELL : LEVEL_LESS));
}

static const char *headline(enum level level, const json_t *matters)
{
    if (level == LEVEL_WAITS)
        return "Unavailable: programs are blocked";
    if (level == LEVEL_WELL)
        return "Healthy";
    return json_array_size(json_object_get(json_array_get(matters, 0), "steps"))
               ? "Available, but the cell needs attention"
               : "Available; the cell is repairing itself";
}

json_t *state_of(json_t *overview)
{
    json_t *nodes = json_object_get(overview, "nodes"), *one;
    json_t *volumes = json_object_get(overview, "volumes");
    size_t i;
    if (!answer_ok(overview))
        return overview;
    json_array_foreach(nodes, i, one)
    {
        judge_node(one);
    }
    json_array_foreach(volumes, i, one)
    {
        judge_volume(one, json_array_size(volumes) <= FEW);
    }
    json_t *matters = matters_of(overview);
    enum level level = (enum level)json_get_integer(json_array_get(matters, 0), "level");
    json_object_set_new(overview, "level", json_integer(level));
    json_object_set_new(overview, "headline", json_string(headline(level, matters)));
    json_object_set_new(overview, "matters", matters);
    json_array_foreach(volumes, i, one)
    {
        json_object_del(one, "contract"); /* in words, by name: asker.h */
        json_object_del(one, "symptoms"); /* the bits are no interface */
    }
    return overview;
}
