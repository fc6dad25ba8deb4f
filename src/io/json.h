/* SPDX-License-Identifier: MIT
 *
 * json.h: the members of a JSON object by their names, as questions, answers and files of homes
 * have them. NULL is an object without members.
 */
#ifndef PACTFS_IO_JSON_H
#define PACTFS_IO_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/base/assert.h"
#include "core/base/err.h"

/* The object's; NULL: there is none, or it is no string. */
static inline const char *json_get_string(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

/* 0: there is none, or it is no whole number. */
static inline json_int_t json_get_integer(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

static inline bool json_get_true(const json_t *object, const char *name)
{
    return json_is_true(json_object_get(object, name));
}

/* A negative answer: see io/control/refusal.h. */
static inline json_t *json_refusal(enum err code, const char *sentence)
{
    INVARIANT(code != OK);
    return json_pack("{s:b, s:s, s:s}", "ok", 0, "error", sentence, "code", err_name(code));
}

/* As far as JSON has them. */
static inline json_t *json_number(uint64_t n)
{
    return json_integer((json_int_t)(n > INT64_MAX ? INT64_MAX : n));
}

#endif
