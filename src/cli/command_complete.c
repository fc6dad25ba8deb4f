/* SPDX-License-Identifier: MIT
 *
 * command_complete.c: names for the shells' completion, one a line. Somebody waits for it with a
 * finger on a key: whatever does not answer at once is left out, without a word.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/mounts.h"
#include "cli/line/line.h"
#include "core/contract/keys.h"
#include "sim_runner/sim.h"

#define PATIENCE_MS 700

/* Name servers, dead mounts and cut networks keep a program for longer than its own deadlines. */
static void give_up(int number)
{
    (void)number;
    _exit(EXIT_DONE);
}

static void print_volumes(const struct cell_home *home)
{
    json_t *answer = cell_volumes(home, PATIENCE_MS), *one;
    size_t i;
    json_array_foreach(json_object_get(answer, "volumes"), i, one)
    {
        printf("%s\n", answer_text(one, "name"));
    }
    json_decref(answer);
}

static void print_nodes(const struct cell_home *home)
{
    for (uint32_t i = 0; i < home->file.node_count; i++)
        printf("%s\n", home->file.nodes[i].name);
}

static void print_mount(void *ctx, const struct mount_entry *entry)
{
    (void)ctx;
    printf("%s\n", entry->dir);
}

static void print_mounts(const struct cell_home *home)
{
    mounts_each(home->path, print_mount, NULL);
}

static void print_keys(void)
{
    struct contract_key key;
    for (unsigned place = 0; contract_next_key(PRESETS, &place, &key);)
        printf("%s=\n", key.name);
}

static void print_presets(void)
{
    for (enum contract_preset preset = 0; preset < PRESETS; preset++)
        puts(contract_preset_name(preset));
}

int print_contract_table(void)
{
    json_t *presets = json_array(), *keys = json_array();
    char text[CONTRACT_PRINT_MAX];
    struct contract_key key;
    for (enum contract_preset preset = 0; preset < PRESETS; preset++) {
        struct contract contract = contract_of(preset);
        contract_print_plain(&contract, text, sizeof text);
        json_array_append_new(
            presets, json_pack("{s:s, s:s, s:s}", "name", contract_preset_name(preset), "meaning",
                               contract_preset_meaning(preset), "contract", text));
    }
    for (unsigned place = 0; contract_next_key(PRESETS, &place, &key);)
        json_array_append_new(keys, json_pack("{s:s, s:s, s:s, s:b, s:s}", "name", key.name,
                                              "meaning", key.meaning, "values", key.values,
                                              "changes", key.changes, "effect", key.effect));
    print_json(json_pack("{s:o, s:o}", "presets", presets, "keys", keys));
    return EXIT_DONE;
}

void complete_names(const char *kind, const char *home_word)
{
    static const struct {
        const char *word;
        void (*print)(const struct cell_home *home);
    } of_cell[] = {{"volumes", print_volumes}, {"nodes", print_nodes}, {"mounts", print_mounts}};
    static const struct option home_option = {.name = "--home", .example = "HOME"};
    const struct arguments arguments = {.command = "complete",
                                        .given = {{&home_option, home_word}},
                                        .given_count = home_word != NULL};
    if (strcmp(kind, "scenarios") == 0)
        print_scenario_names();
    if (strcmp(kind, "keys") == 0)
        print_keys();
    if (strcmp(kind, "presets") == 0)
        print_presets();
    fflush(stdout); /* before give_up */
    for (size_t i = 0; i < sizeof of_cell / sizeof *of_cell; i++) {
        struct cell_home *home =
            strcmp(kind, of_cell[i].word) == 0 ? cell_home_look(&arguments) : NULL;
        if (home)
            of_cell[i].print(home);
        free(home);
    }
}

int command_complete(const struct arguments *arguments)
{
    const struct itimerval patience = {.it_value = {.tv_usec = PATIENCE_MS * 1000}};
    const char *word = arguments->words[0];
    bool has_line = arguments->rest && arguments->rest[0];
    if (strcmp(word, "contract-table") == 0)
        return print_contract_table();
    if (strcmp(word, "command-table") == 0)
        return export_table();
    if (strcmp(word, "meaning") == 0 && has_line)
        return export_line(arguments->rest);
    signal(SIGALRM, give_up);
    setitimer(ITIMER_REAL, &patience, NULL);
    if (strcmp(word, "line") == 0 && has_line)
        complete_line(arguments->rest);
    else
        complete_names(word, option_value(arguments, "--home"));
    return EXIT_DONE;
}
