/* SPDX-License-Identifier: MIT
 *
 * spelling.c: see spelling.h.
 */
#include "core/contract/spelling.h"

#include <string.h>

#include "core/contract/rules.h"

static const char *const stored_keys[RULES] = {[KEY_LEAST] = "least", [KEY_APART] = "apart"};

static const struct {
    enum rule_key key;
    unsigned place; /* among the rule's values */
    const char *stored;
} stored_values[] = {{KEY_DURABLE, DURABLE_ANSWERED, "answered"},
                     {KEY_DURABLE, DURABLE_SYNCED, "synced"}};

#define STORED_VALUES (sizeof stored_values / sizeof *stored_values)

const char *spelling_stored_key(enum rule_key key)
{
    INVARIANT((unsigned)key < RULES);
    return stored_keys[key] ? stored_keys[key] : rules[key].key;
}

const char *spelling_stored_value(enum rule_key key, const char *value)
{
    INVARIANT((unsigned)key < RULES);
    for (size_t i = 0; i < STORED_VALUES; i++)
        if (stored_values[i].key == key &&
            strcmp(rules[key].values[stored_values[i].place], value) == 0)
            return stored_values[i].stored;
    return value;
}

const char *spelling_plain_value(enum rule_key key, const char *value)
{
    INVARIANT((unsigned)key < RULES);
    for (size_t i = 0; i < STORED_VALUES; i++)
        if (stored_values[i].key == key && strcmp(stored_values[i].stored, value) == 0)
            return rules[key].values[stored_values[i].place];
    return value;
}
