/* SPDX-License-Identifier: MIT
 *
 * report_json.c: see report_json.h. The recursion follows the schemas, which have no cycle.
 */
#include "node/report_json.h"

#include <string.h>

#include "io/json.h"
#include "io/json_name.h"

/* --- writing; NULL stands for nothing --- */

json_t *space_use_json(const struct space_use *use)
{
    json_t *json = json_object();
    for (enum space_holder holder = 0; holder < HOLDERS; holder++)
        if (use->bytes[holder])
            json_object_set_new(json, space_holder_name(holder), json_number(use->bytes[holder]));
    return json;
}

json_t *report_rows_to_json(const struct report_schema *schema, const void *rows, size_t count)
{
    json_t *array = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(array, report_to_json(schema, (const char *)rows + i * schema->size));
    return array;
}

static json_t *write_list(enum member_kind kind, const any_rows *rows)
{
    json_t *array = json_array();
    for (size_t i = 0; i < rows->count; i++)
        json_array_append_new(array, kind == HOLDS_NODES
                                         ? json_number(((const uint32_t *)rows->at)[i])
                                         : json_name(((const char *const *)rows->at)[i]));
    return array;
}

static json_t *write_word(const char *const *words, struct any_word word)
{
    word_complete(words, &word);
    return word.text[0] ? json_name(word.text) : NULL;
}

static json_t *write_known(const struct report_member *m, const void *at)
{
    const any_rows *rows = at;
    switch (m->kind) {
    case HOLDS_FLAG:
        return json_boolean(((const struct truth *)at)->yes);
    case HOLDS_MARK:
        return json_true();
    case HOLDS_COUNT:
    case HOLDS_ESTIMATE:
        return json_number(((const struct count *)at)->n);
    case HOLDS_OFFSET:
        return json_integer(((const struct offset *)at)->n);
    case HOLDS_SECONDS:
        return json_real(((const struct seconds *)at)->s);
    case HOLDS_SPACE:
        return space_use_json(&((const struct held_space *)at)->use);
    case HOLDS_NODES:
    case HOLDS_TEXTS:
        return write_list(m->kind, rows);
    case HOLDS_ROWS:
        return report_rows_to_json(m->of(), rows->at, rows->count);
    default:
        INVARIANT(m->kind == HOLDS_PART || m->kind == HOLDS_PART_OR_NULL);
        return report_to_json(m->of(), at);
    }
}

static json_t *write_member(const struct report_member *m, const void *at)
{
    if (m->kind == HOLDS_NODE)
        return *(const uint32_t *)at ? json_number(*(const uint32_t *)at) : NULL;
    if (m->kind == HOLDS_NAME || m->kind == HOLDS_TEXT) {
        const char *text = *(const char *const *)at;
        return text || m->kind == HOLDS_NAME ? json_name(or_empty(text)) : NULL;
    }
    if (m->kind == HOLDS_WORD)
        return write_word(m->words, *(const struct any_word *)at);
    if (*(const bool *)at) /* every other kind begins with `known` */
        return write_known(m, at);
    return m->kind == HOLDS_ESTIMATE       ? json_integer(-1)
           : m->kind == HOLDS_PART_OR_NULL ? json_null()
                                           : NULL;
}

json_t *report_to_json(const struct report_schema *schema, const void *report)
{
    json_t *object = json_object();
    for (size_t i = 0; i < schema->count; i++) {
        const struct report_member *m = &schema->members[i];
        json_t *value = write_member(m, (const char *)report + m->offset);
        if (value)
            json_object_set_new_nocheck(object, m->key, value);
    }
    return object;
}

/* --- reading --- */

static struct count read_count(const json_t *json)
{
    const json_int_t n = json_integer_value(json);
    return count_if(json_is_integer(json) && n >= 0, (uint64_t)n);
}

static uint32_t read_node(const json_t *json)
{
    const struct count number = read_count(json);
    return number.n <= UINT32_MAX ? (uint32_t)number.n : 0;
}

static struct held_space read_space(const json_t *json)
{
    struct held_space space = {.known = json_is_object(json)};
    for (enum space_holder holder = 0; space.known && holder < HOLDERS; holder++)
        space.use.bytes[holder] = read_count(json_object_get(json, space_holder_name(holder))).n;
    return space;
}

static void read_rows(const struct report_member *m, const json_t *json, struct arena *arena,
                      any_rows *rows)
{
    const json_type type = m->kind == HOLDS_NODES   ? JSON_INTEGER
                           : m->kind == HOLDS_TEXTS ? JSON_STRING
                                                    : JSON_OBJECT;
    for (size_t i = 0; i < json_array_size(json); i++)
        if (json_typeof(json_array_get(json, i)) != type)
            return; /* RS1 */
    rows->known = json_is_array(json);
    for (size_t i = 0; i < json_array_size(json); i++) {
        const json_t *row = json_array_get(json, i);
        if (m->kind == HOLDS_NODES)
            *ADD_ROW(arena, *(node_rows *)rows) = read_node(row);
        else if (m->kind == HOLDS_TEXTS)
            *ADD_ROW(arena, *(text_rows *)rows) = json_string_value(row);
        else
            report_from_json(m->of(), row, arena, rows_add(arena, rows, m->of()->size));
    }
}

static void read_member(const struct report_member *m, const json_t *json, struct arena *arena,
                        void *at)
{
    switch (m->kind) {
    case HOLDS_FLAG:
        *(struct truth *)at = (struct truth){json_is_boolean(json), json_is_true(json)};
        break;
    case HOLDS_MARK:
        *(bool *)at = json_is_true(json);
        break;
    case HOLDS_COUNT:
    case HOLDS_ESTIMATE:
        *(struct count *)at = read_count(json);
        break;
    case HOLDS_OFFSET:
        *(struct offset *)at = (struct offset){json_is_integer(json), json_integer_value(json)};
        break;
    case HOLDS_SECONDS:
        *(struct seconds *)at = (struct seconds){json_is_number(json), json_number_value(json)};
        break;
    case HOLDS_NODE:
        *(uint32_t *)at = read_node(json);
        break;
    case HOLDS_TEXT:
        *(const char **)at = json_string_value(json);
        break;
    case HOLDS_NAME:
        *(const char **)at = or_empty(json_string_value(json));
        break;
    case HOLDS_WORD:
        ((struct any_word *)at)->text = json_string_value(json);
        word_complete(m->words, at);
        break;
    case HOLDS_SPACE:
        *(struct held_space *)at = read_space(json);
        break;
    case HOLDS_NODES:
    case HOLDS_TEXTS:
    case HOLDS_ROWS:
        read_rows(m, json, arena, at);
        break;
    case HOLDS_PART:
    case HOLDS_PART_OR_NULL:
        report_from_json(m->of(), json, arena, at);
        break;
    }
}

void *report_from_json(const struct report_schema *schema, const json_t *json, struct arena *arena,
                       void *report)
{
    memset(report, 0, schema->size); /* RS2 */
    *(bool *)report = json_is_object(json);
    for (size_t i = 0; i < schema->count; i++) {
        const struct report_member *m = &schema->members[i];
        read_member(m, json_object_get(json, m->key), arena, (char *)report + m->offset);
    }
    return report;
}
