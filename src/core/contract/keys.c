/* SPDX-License-Identifier: MIT
 *
 * keys.c: see keys.h.
 */
#include "core/contract/keys.h"

#include <stdio.h>
#include <string.h>

#include "core/base/line.h"
#include "core/contract/effects.h"
#include "core/contract/rules.h"

/* Numbers and times that are tried besides that of a rule. */
static const char *const examples[] = {"5", "1", "3s", NULL};

/* Some keys have a meaning beside others only. */
static const char *const beside[] = {"", "share=session", "replicate=quorum",
                                     "data=chunks\ncold=rs(3+1)", NULL};

/* Takes the parser the value? *choice: and is the contract then another one? */
static bool taken_by(struct contract_key *key, enum contract_preset preset, const char *value,
                     bool *choice)
{
    char word[192], before_text[CONTRACT_PRINT_MAX], after_text[CONTRACT_PRINT_MAX];
    const char *words[] = {word, NULL}, *const none[] = {NULL};
    struct contract before, after;
    struct contract_fault fault;
    bool taken = false;
    snprintf(word, sizeof word, "%s=%s", key->name, value);
    for (size_t i = 0; beside[i]; i++) {
        struct bytes text = {(const uint8_t *)beside[i], strlen(beside[i])};
        if (contract_compose_for(preset, text, none, &before, &fault) != OK ||
            contract_compose_for(preset, text, words, &after, &fault) != OK)
            continue;
        taken = true;
        contract_print(&before, before_text, sizeof before_text);
        contract_print(&after, after_text, sizeof after_text);
        if (strcmp(before_text, after_text) == 0)
            continue;
        *choice = true;
        key->changes = key->changes || contract_change_legal(&before, &after, &fault) == OK;
        break;
    }
    return taken;
}

/* The same; with PRESETS, by any preset. */
static bool taken(struct contract_key *key, enum contract_preset preset, const char *value,
                  bool *choice)
{
    bool any = false;
    for (unsigned i = 0; i < PRESETS; i++)
        if (preset == PRESETS || preset == i)
            any = taken_by(key, (enum contract_preset)i, value, choice) || any;
    return any;
}

static void add_value(struct contract_key *key, enum rule_kind kind, const char *value)
{
    static const char *const as[] = {[RULE_WORD] = "",
                                     [RULE_VOTES] = "nodes and their votes, as ",
                                     [RULE_NUMBER] = "a number, as ",
                                     [RULE_DURATION] = "a time, as ",
                                     [RULE_SIZE] = "an amount, as "};
    size_t used = strlen(key->values);
    snprintf(key->values + used, sizeof key->values - used, "%s%s", used ? ", " : as[kind], value);
}

const char *contract_preset_meaning(enum contract_preset preset)
{
    INVARIANT((unsigned)preset < PRESETS);
    return preset_meanings[preset];
}

const char *contract_preset_list(char buf[CONTRACT_LIST_MAX])
{
    struct line line = {.buf = buf, .size = CONTRACT_LIST_MAX};
    for (unsigned i = 0; i < PRESETS; i++)
        line_add(&line, "%s%s", i ? ", " : "", contract_preset_name((enum contract_preset)i));
    return buf;
}

bool contract_next_key(enum contract_preset preset, unsigned *place, struct contract_key *key)
{
    while (*place < KEY_BUILT) {
        const struct rule *rule = &rules[(*place)++];
        bool choice = false;
        *key =
            (struct contract_key){.name = rule->key,
                                  .meaning = rule->meaning,
                                  .effect = contract_effects_text(contract_key_effects(rule->key))};
        for (size_t i = 0; rule != &rules[KEY_PRESET] && i < RULE_VALUES && rule->values[i]; i++)
            if (taken(key, preset, rule->values[i], &choice) &&
                (i == 0 || strcmp(rule->values[i - 1], rule->values[i]) != 0))
                add_value(key, rule->kind, rule->values[i]);
        for (size_t i = 0; rule->kind != RULE_WORD && examples[i]; i++)
            taken(key, preset, examples[i], &choice);
        if (rule->kind == RULE_DURATION && taken(key, preset, "never", &choice))
            add_value(key, rule->kind, "never");
        if (rule->kind == RULE_DURATION && taken(key, preset, "auto", &choice))
            add_value(key, rule->kind, "auto");
        if (rule->kind == RULE_SIZE && taken(key, preset, "unlimited", &choice))
            add_value(key, rule->kind, "unlimited");
        if (choice)
            return true;
    }
    return false;
}
