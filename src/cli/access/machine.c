/* SPDX-License-Identifier: MIT
 *
 * machine.c: pactfs machine, and the invitation of a restricted client. See access.h.
 */
#include <stdlib.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "cli/access/access.h"
#include "cli/labels.h"
#include "core/labels/labels.h"
#include "io/json.h"

/* False after saying what is wrong. */
static bool add_change(json_t *changes, const char *word)
{
    struct store_error error = {""};
    struct text labels = {0};
    enum err err = labels_change(&labels, word, &error);
    text_free(&labels);
    if (err != OK)
        complain_error(&error, err);
    else
        json_array_append_new(changes, json_string(word));
    return err == OK;
}

bool restrict_invitation(const struct arguments *arguments, json_t *request)
{
    const bool restricted = option_given(arguments, "--restricted");
    if (restricted && !option_given(arguments, "--client")) {
        complain("--restricted is for clients: add --client");
        return false;
    }
    if (!restricted && option_given(arguments, "--label")) {
        complain("--label is for restricted clients: add --client --restricted");
        return false;
    }
    if (!restricted)
        return true;
    json_t *labels = json_array();
    json_object_set_new(request, "request", json_string("invite-restricted"));
    json_object_set_new(request, "labels", labels);
    for (unsigned i = 0; i < arguments->given_count; i++)
        if (strcmp(arguments->given[i].option->name, "--label") == 0 &&
            !add_change(labels, arguments->given[i].value))
            return false;
    return true;
}

/* Consumes the request. NULL after saying that there is no cell. */
static json_t *ask(const struct arguments *arguments, json_t *request)
{
    struct cell_home *home = cell_home_find(arguments, NULL);
    json_t *answer = home ? cell_ask(home, json_incref(request), CELL_ASK_MS) : NULL;
    json_decref(request);
    free(home);
    return answer;
}

static void print_machines(const json_t *machines)
{
    static const char *const heads[] = {"NAME", "GRANTS", "LABELS"};
    struct table table = {.columns = 3};
    struct text labels = {0};
    for (size_t i = 0; i < json_array_size(machines); i++) {
        const json_t *machine = json_array_get(machines, i);
        table_cell(&table, "%s", answer_text(machine, "name"));
        table_cell(&table, "%llu", answer_number(machine, "grants"));
        table_cell(&table, "%s", labels_text(machine, &labels));
    }
    table_print(&table, heads);
    text_free(&labels);
}

int machine_list(const struct arguments *arguments)
{
    struct text where = {0};
    if (!labels_where(arguments, &where))
        return EXIT_USAGE;
    const bool selects = where.len > 0;
    json_t *answer =
        ask(arguments, cell_request("machine-list", selects ? "where" : NULL, where.data));
    text_free(&where);
    if (!prints_text(arguments, answer))
        return answer ? print_answer(answer) : EXIT_FAILED;
    const json_t *machines = json_object_get(answer, "machines");
    if (json_array_size(machines))
        print_machines(machines);
    else if (selects)
        printf("No restricted client matches.\n");
    else
        say_hint(
            "There is no restricted client. Invite one: pactfs invite --client --restricted\n");
    json_decref(answer);
    return EXIT_DONE;
}

int machine_show(const struct arguments *arguments)
{
    json_t *answer = ask(arguments, cell_request("machine-list", "machine", arguments->words[0]));
    if (!prints_text(arguments, answer))
        return answer ? print_answer(answer) : EXIT_FAILED;
    print_machines(json_object_get(answer, "machines"));
    json_decref(answer);
    return EXIT_DONE;
}

int machine_set(const struct arguments *arguments)
{
    json_t *changes = json_array();
    struct text labels = {0};
    for (unsigned i = 1; i < arguments->word_count; i++)
        if (!add_change(changes, arguments->words[i])) {
            json_decref(changes);
            return EXIT_USAGE;
        }
    json_t *request = cell_request("machine-label", "machine", arguments->words[0]);
    json_object_set_new(request, "changes", changes);
    json_t *answer = ask(arguments, request);
    if (prints_text(arguments, answer)) {
        labels_text(answer, &labels);
        printf("%s: %s\n", arguments->words[0], labels.len ? labels.data : "no labels");
    }
    text_free(&labels);
    return answer ? access_changed(arguments, answer) : EXIT_FAILED;
}

int machine_delete(const struct arguments *arguments)
{
    const char *name = arguments->words[0];
    json_t *request = cell_request("machine-delete", "machine", name);
    json_t *answer = ask(arguments, dry_run_request(arguments, request));
    if (!answer)
        return EXIT_FAILED;
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "take all rights from '%s', and free its name",
                              name);
    if (prints_text(arguments, answer))
        printf("deleted: '%s' reaches no volume any more, and its name is free. Grants that it "
               "had: %llu; a new machine of this name inherits none\n",
               name, answer_number(json_object_get(answer, "machine"), "grants"));
    return access_changed(arguments, answer);
}
