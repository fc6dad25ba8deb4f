/* SPDX-License-Identifier: MIT
 *
 * effects.c: see effects.h.
 */
#include "core/contract/effects.h"

#include <string.h>

#include "core/base/line.h"
#include "core/contract/keys.h"
#include "core/contract/rules.h"

static const unsigned effects_of[KEY_BUILT] = {
    [KEY_PRESET] = EFFECT_FIXED,
    [KEY_REPLICATE] = EFFECT_FIXED,
    [KEY_REPLICAS] = EFFECT_DATA,
    [KEY_WITNESS] = EFFECT_DATA,
    [KEY_VOTES] = EFFECT_FIXED,
    [KEY_LEAST] = EFFECT_AT_ONCE,
    [KEY_READ] = EFFECT_REPLICAS | EFFECT_MOUNTS,
    [KEY_WRITE] = EFFECT_FIXED,
    [KEY_SHARE] = EFFECT_FIXED,
    [KEY_ACCESS] = EFFECT_MOUNTS,
    [KEY_CACHE] = EFFECT_MOUNTS,
    [KEY_PAGES] = EFFECT_AT_ONCE,
    [KEY_FAILOVER] = EFFECT_FIXED,
    [KEY_LEASE] = EFFECT_FIXED,
    [KEY_GRACE] = EFFECT_REPLICAS,
    [KEY_REPLACE] = EFFECT_AT_ONCE,
    [KEY_REPAIR_RATE] = EFFECT_AT_ONCE,
    [KEY_VERSIONS] = EFFECT_AT_ONCE,
    [KEY_SNAPSHOTS] = EFFECT_REPLICAS,
    [KEY_SIZE] = EFFECT_AT_ONCE,
    [KEY_DATA] = EFFECT_DATA,
    [KEY_COLD] = EFFECT_DATA,
    [KEY_COLD_AFTER] = EFFECT_DATA,
    [KEY_DOMAIN] = EFFECT_DATA,
    [KEY_SERVER] = EFFECT_FIXED,
    [KEY_MOUNT] = EFFECT_AT_ONCE,
    [KEY_ISOLATE] = EFFECT_REPLICAS,
    [KEY_COMMIT] = EFFECT_AT_ONCE,
    [KEY_DURABLE] = EFFECT_FIXED,
    [KEY_CONFLICT] = EFFECT_MOUNTS,
    [KEY_GUESTS] = EFFECT_AT_ONCE,
    [KEY_APART] = EFFECT_REPLICAS,
    [KEY_ORDER] = EFFECT_FIXED,
    [KEY_SYNC] = EFFECT_FIXED,
    [KEY_PROPAGATE] = EFFECT_REPLICAS,
};

unsigned contract_key_effects(const char *key)
{
    const enum rule_key found = rule_find(key);
    INVARIANT(found < KEY_BUILT && effects_of[found] != 0);
    return effects_of[found];
}

const char *contract_effects_text(unsigned effects)
{
    INVARIANT(effects != 0);
    if (effects & EFFECT_FIXED)
        return "fixed";
    if (effects & EFFECT_REPLICAS)
        return effects & EFFECT_MOUNTS ? "replicas reopen, mounts restart" : "replicas reopen";
    return effects & EFFECT_MOUNTS ? "mounts restart"
           : effects & EFFECT_DATA ? "data moves"
                                   : "at once";
}

static void add_effects(void *ctx, const char *key, const char *value)
{
    (void)value;
    *(unsigned *)ctx |= contract_key_effects(key);
}

unsigned contract_change_effects(const struct contract *before, const struct contract *after)
{
    unsigned effects = 0;
    contract_each_change(before, after, add_effects, &effects);
    return effects;
}

const char *contract_client_settings(const struct contract *contract, char out[CLIENT_SETTINGS_MAX])
{
    char text[CONTRACT_PRINT_MAX];
    struct line line = {.buf = out, .size = CLIENT_SETTINGS_MAX};
    out[0] = '\0';
    contract_print_plain(contract, text, sizeof text);
    for (char *key = text, *end; (end = strchr(key, '\n')); key = end + 1) {
        char *equals = strstr(key, " = ");
        INVARIANT(equals && equals < end);
        *equals = *end = '\0';
        if (contract_key_effects(key) & EFFECT_MOUNTS)
            line_add(&line, "%s%s=%s", line.len ? " " : "", key, equals + strlen(" = "));
    }
    return out;
}
