/* SPDX-License-Identifier: MIT
 *
 * explained.c: see explained.h.
 */
#include "node/explained.h"
#include "io/json.h"

#include <string.h>

#include "io/json_name.h"

static void add_sentence(void *ctx, enum explain_topic topic, const char *sentence)
{
    json_t *topics = ctx;
    json_t *last = json_array_get(topics, json_array_size(topics) - 1);
    const char *name = explain_topic_name(topic);
    if (!last || strcmp(json_get_string(last, "topic"), name) != 0) {
        last = json_pack("{s:s, s:s, s:[]}", "topic", name, "heading", explain_topic_heading(topic),
                         "sentences");
        json_array_append_new(topics, last);
    }
    json_array_append_new(json_object_get(last, "sentences"), json_name(sentence));
}

static json_t *summary(const struct contract *contract)
{
    struct explain_aspect aspects[EXPLAIN_ASPECTS];
    json_t *lines = json_array();
    explain_summary(contract, aspects);
    for (unsigned i = 0; i < EXPLAIN_ASPECTS; i++)
        json_array_append_new(lines, json_pack("{s:s, s:s, s:s}", "aspect", aspects[i].name,
                                               "label", aspects[i].label, "text", aspects[i].text));
    return lines;
}

json_t *explained(const struct contract *contract, const struct explain_state *state, bool brief)
{
    json_t *topics = json_array();
    (brief ? explain_brief : explain)(contract, state, add_sentence, topics);
    return json_pack("{s:b, s:o, s:o}", "ok", 1, "summary", summary(contract), "topics", topics);
}
