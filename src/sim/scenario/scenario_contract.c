/* SPDX-License-Identifier: MIT
 *
 * scenario_contract.c: the key `contract` of a scenario, read by the parser of all contracts.
 */
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/contract/pages.h"
#include "core/contract/traits.h"
#include "sim/scenario/contract.h"

#define SETTING_MAX ((size_t)2 * SCENARIO_WORD_MAX)
STATIC_ASSERT(SCENARIO_CONTRACT_MAX >= CONTRACT_PRINT_MAX, "a scenario holds any contract");

/* Options of the system `primary` that are settings of a contract. */
static const struct setting {
    const char *option, *key;
    const char *on,
        *off; /* of an option that is 1 or 0; on NULL: the option's value is the key's */
    const char *unit;
} settings[] = {
    {"copies", "replicate", NULL, NULL, ""},
    {"votes", "replicate", "quorum", NULL, ""},
    {"witnesses", "witness", NULL, NULL, ""},
    {"least", "least", NULL, NULL, ""},
    {"failover-ms", "failover", NULL, NULL, "ms"},
    {"grace-ms", "grace", NULL, NULL, "ms"},
    {"read", "read", NULL, NULL, ""},
    {"order", "order", NULL, NULL, ""},
    {"sync", "sync", NULL, NULL, ""},
    {"isolate", "isolate", NULL, NULL, ""},
    {"three-phase", "commit", "3pc", "2pc", ""},
    {"remote", "access", "remote", NULL, ""},
    {"stateless", "server", "stateless", NULL, ""},
    {"synced", "durable", "synced", NULL, ""},
    {"write-back", "cache", "write-back", "write-through+invalidate", ""},
};
#define SETTINGS (sizeof settings / sizeof *settings)

bool scenario_has_contract(const struct scenario *scenario)
{
    return scenario->contract[0] && strcmp(scenario->contract, "local") != 0;
}

uint32_t scenario_volumes(const struct scenario *scenario)
{
    bool several =
        strcmp(scenario->system, "volumes") == 0 || strcmp(scenario->system, "cells") == 0;
    uint64_t count = several ? scenario_option_number(scenario, scenario->system, 2) : 1;
    return count >= 1 && count <= SCENARIO_NODES_MAX ? (uint32_t)count : 1;
}

/* --- one line as the lines of a contract --- */

static bool is_separator(char c)
{
    return c == ' ' || c == '\t' || c == ',' || c == ';';
}

/* Where the next setting begins: at the word before the next '=' behind `from`. */
static const char *next_setting(const char *from)
{
    const char *at = strchr(from, '=');
    if (!at)
        return from + strlen(from);
    while (at > from && is_separator(at[-1]))
        at--;
    while (at > from && !is_separator(at[-1]))
        at--;
    return at;
}

static void add_line(struct text *lines, const char *prefix, const char *from, const char *to)
{
    while (to > from && is_separator(to[-1]))
        to--;
    if (to > from)
        text_add(lines, "%s%.*s\n", prefix, (int)(to - from), from);
}

/* Returns whether one of them says `replicas`. */
static bool split_settings(const char *line, struct text *lines)
{
    const char *at = next_setting(line);
    bool replicas = false;
    add_line(lines, "preset = ", line, at);
    while (*at) {
        const char *end = next_setting(strchr(at, '=') + 1);
        replicas |= strncmp(at, "replicas", strlen("replicas")) == 0;
        add_line(lines, "", at, end);
        at = end;
    }
    return replicas;
}

/* False: the scenario has no such option, or it changes nothing. */
static bool option_as_setting(const struct scenario *s, const struct setting *setting,
                              char out[SETTING_MAX])
{
    const char *value = scenario_option(s, setting->option, NULL);
    if (value && setting->on)
        value = scenario_option_number(s, setting->option, 0) ? setting->on : setting->off;
    if (!value)
        return false;
    if (strcmp(setting->option, "copies") == 0 && strcmp(value, "optimistic") == 0)
        value = "available-optimistic";
    snprintf(out, SETTING_MAX, "%s=%s%s", setting->key, value, setting->unit);
    return true;
}

enum err scenario_contract(const struct scenario *scenario, struct contract *out,
                           struct contract_fault *fault)
{
    char buffers[SETTINGS][SETTING_MAX];
    const char *words[SETTINGS + 1] = {NULL};
    struct text lines = {0};
    uint32_t count = 0, nodes = scenario->nodes / scenario_volumes(scenario);
    if (!split_settings(scenario->contract, &lines) && nodes > 1)
        text_add(&lines, "replicas = %u\n", nodes);
    struct bytes text = bytes_from(text_string(&lines));
    for (size_t i = 0; i < SETTINGS; i++)
        if (option_as_setting(scenario, &settings[i], buffers[i]))
            words[count++] = buffers[i];
    enum err err = contract_compose_new(PRESET_STRONG, text, words, out, fault);
    text_free(&lines);
    return err;
}

struct contract scenario_legal_contract(const struct scenario *scenario)
{
    struct contract contract;
    struct contract_fault fault;
    enum err err = scenario_contract(scenario, &contract, &fault);
    INVARIANT(err == OK);
    return contract;
}

/* --- a contract for a scenario --- */

static void set(struct scenario *scenario, const char *key, const char *value)
{
    struct scenario_error error;
    enum err err = scenario_set(scenario, key, value, &error);
    INVARIANT(err == OK);
}

const char *scenario_system_for(const struct scenario *scenario, const struct contract *contract)
{
    if (!contract_traits(contract)->replicated)
        return "volume";
    if (contract_traits(contract)->byzantine)
        return "byzantine";
    if (strcmp(scenario->system, "cells") == 0)
        return "cells";
    return strcmp(scenario->system, "volumes") == 0 ? "volumes" : "primary";
}

void scenario_take_contract(struct scenario *scenario, const struct contract *contract)
{
    char text[CONTRACT_PRINT_MAX], key[SETTING_MAX];
    const size_t used = contract_print(contract, text, sizeof text);
    if (!contract->page_cache && !contract_pages_obstacle(contract)) /* a new volume has it on */
        snprintf(text + used, sizeof text - used, "page-cache = off\n");
    for (char *end = strchr(text, '\n'); end; end = strchr(end, '\n'))
        *end = end[1] ? ',' : '\0';
    set(scenario, "contract", text);
    set(scenario, "system", scenario_system_for(scenario, contract));
    scenario->nodes = contract->replicas * scenario_volumes(scenario);
    for (size_t i = 0; i < SETTINGS; i++) {
        snprintf(key, sizeof key, "option.%s", settings[i].option);
        set(scenario, key, "");
    }
}
