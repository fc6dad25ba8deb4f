/* SPDX-License-Identifier: MIT
 *
 * schema.c: see schema.h.
 */
#include "io/control/schema.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/contract/nearest.h"
#include "io/control/refusal.h"
#include "io/json.h"

static const struct {
    unsigned accepted; /* a bit for each json_type */
    const char *words;
} types[] = {
    [PARAMETER_TEXT] = {1u << JSON_STRING, "a string"},
    [PARAMETER_NUMBER] = {1u << JSON_INTEGER, "an integer"},
    [PARAMETER_FLAG] = {1u << JSON_TRUE | 1u << JSON_FALSE, "true or false"},
    [PARAMETER_LIST] = {1u << JSON_ARRAY, "an array"},
    [PARAMETER_OBJECT] = {1u << JSON_OBJECT, "an object"},
    [PARAMETER_NODE] = {1u << JSON_STRING | 1u << JSON_INTEGER, "a node's name or number"},
    [PARAMETER_NODES] = {1u << JSON_ARRAY, "an array"},
    [PARAMETER_CONTRACT] = {1u << JSON_STRING, "a string"},
    [PARAMETER_SECRET] = {1u << JSON_STRING, "a string"},
    [PARAMETER_OPAQUE] = {1u << JSON_STRING, "a string"},
    [PARAMETER_UNUSED] = {~0u, "anything"},
};

/* Any request may carry these: see ask_forward and ring_file_ask. */
static const struct parameter envelope[PARAMETERS_MAX] = {
    NEEDS(TEXT, "request"), MAY(NUMBER, "forwarded"), MAY(NUMBER, "ring_known")};

static const struct request_spec *spec_at(struct schema schema, size_t i)
{
    INVARIANT(i < schema.count && schema.row_size >= sizeof(struct request_spec));
    return (const void *)((const char *)schema.rows + i * schema.row_size);
}

bool schema_is_dry_run(const json_t *request)
{
    const char *name = json_get_string(request, "request");
    return name && strncmp(name, DRY_RUN_PREFIX, strlen(DRY_RUN_PREFIX)) == 0;
}

const void *schema_find(struct schema schema, const json_t *request)
{
    const char *name = json_get_string(request, "request");
    size_t prefix = schema_is_dry_run(request) ? strlen(DRY_RUN_PREFIX) : 0;
    for (size_t i = 0; name && i < schema.count; i++) {
        const struct request_spec *spec = spec_at(schema, i);
        if (strcmp(spec->name, name + prefix) == 0)
            return !prefix || spec->traits & REQUEST_DRY_RUN ? spec : NULL; /* SC2 */
    }
    return NULL;
}

static json_t *unknown_request(struct schema schema, const char *name)
{
    const char **names = zarray(schema.count + 1, sizeof *names);
    for (size_t i = 0; i < schema.count; i++)
        names[i] = spec_at(schema, i)->name;
    json_t *refusal = refusal_unknown("request", name, nearest_word(name, names));
    free(names);
    return refusal;
}

static json_t *unknown_parameter(const struct request_spec *spec, const char *name)
{
    const char *names[PARAMETERS_MAX + 1] = {NULL};
    for (size_t i = 0; i < PARAMETERS_MAX; i++)
        names[i] = spec->parameters[i].name;
    return refusal_unknown("parameter", name, nearest_word(name, names));
}

static bool declares(const struct parameter list[PARAMETERS_MAX], const char *name)
{
    for (size_t i = 0; i < PARAMETERS_MAX && list[i].name; i++)
        if (strcmp(list[i].name, name) == 0)
            return true;
    return false;
}

static json_t *check_values(const struct parameter list[PARAMETERS_MAX], json_t *request)
{
    for (const struct parameter *p = list; p < list + PARAMETERS_MAX && p->name; p++) {
        INVARIANT(p->type <= PARAMETER_UNUSED);
        if (json_is_null(json_object_get(request, p->name)))
            json_object_del(request, p->name);
        const json_t *value = json_object_get(request, p->name);
        if (!value && p->required)
            return refusal_new(ERR_USAGE, "The request has no '%s'.", p->name);
        if (value && !(types[p->type].accepted & 1u << json_typeof(value)))
            return refusal_new(ERR_USAGE, "The request's '%s' must be %s.", p->name,
                               types[p->type].words);
    }
    return NULL;
}

json_t *schema_check(struct schema schema, json_t *request)
{
    const char *name = json_get_string(request, "request"), *key;
    const struct request_spec *spec = schema_find(schema, request);
    json_t *value;
    if (!name)
        return json_refusal(ERR_DECODE, "The request is not a JSON object with a 'request'.");
    if (!spec)
        return unknown_request(schema, name);
    json_object_foreach(request, key, value)
    {
        if (!declares(spec->parameters, key) && !declares(envelope, key)) /* SC1 */
            return unknown_parameter(spec, key);
    }
    json_t *refusal = check_values(envelope, request);
    return refusal ? refusal : check_values(spec->parameters, request);
}
