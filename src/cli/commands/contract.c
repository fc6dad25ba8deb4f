/* SPDX-License-Identifier: MIT
 *
 * contract.c: pactfs contract.
 */
#include "cli/commands/table.h"
#include "core/contract/keys.h"

static void print_presets(void)
{
    printf("PRESET:\n");
    for (enum contract_preset preset = 0; preset < PRESETS; preset++)
        printf("   %-12s %s\n", contract_preset_name(preset), contract_preset_meaning(preset));
}

static void print_keys(void)
{
    struct contract_key key;
    printf("\nKEY=VALUE (pactfs(5) has their presets; volume set can change those with a *):\n");
    for (unsigned place = 0; contract_next_key(PRESETS, &place, &key);) {
        printf(" %c %-12s %s\n", key.changes ? '*' : ' ', key.name, key.meaning);
        print_wrapped("                  ", key.values);
    }
}

static int list(const struct arguments *arguments)
{
    if (option_given(arguments, "--json"))
        return print_contract_table();
    print_presets();
    print_keys();
    return EXIT_DONE;
}

static const struct verb verbs[] = {
    {.name = "list",
     .summary = "list the presets and keys that a contract can have",
     .text = "pactfs(5) describes them in full.",
     .examples = "pactfs contract list",
     .run = list,
     .home = HOME_NOT_NEEDED},
    {.name = "show explain", .same = "explain"},
    {.name = NULL},
};

const struct noun contract_noun = {
    .name = "contract contracts",
    .summary = "look up the guarantees that a volume can declare",
    .text = "pactfs volume create and pactfs volume set give a volume its contract.",
    .guide = "reference/contract-keys.md",
    .verbs = verbs,
};
