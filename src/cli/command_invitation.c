/* SPDX-License-Identifier: MIT
 *
 * command_invitation.c: see command_invitation.h.
 */
#include "cli/command_invitation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "admin/cell_client.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "cli/labels.h"
#include "io/json.h"
#include "node/mount/time_text.h"

/* The answer has only those that `word` names, if it is not NULL. */
static json_t *ask_invitations(const struct cell_home *home, const char *word)
{
    json_t *answer = cell_ask(home, cell_request("invitation-list", NULL, NULL), CELL_ASK_MS);
    json_t *all = json_object_get(answer, "invitations");
    if (!word || !answer_ok(answer))
        return answer;
    for (size_t i = json_array_size(all); i-- > 0;) {
        const json_t *one = json_array_get(all, i);
        if (!word[0] || (strcasecmp(answer_text(one, "id"), word) != 0 &&
                         strcmp(answer_text(one, "name"), word) != 0))
            json_array_remove(all, i);
    }
    if (json_array_size(all) > 0)
        return answer;
    json_decref(answer);
    return json_refusal(ERR_NOENT, "No valid invitation has that ID or name. List them with: "
                                   "pactfs invitation list");
}

static void print_invitations(const json_t *all)
{
    static const char *const heads[] = {"ID", "NAME", "ROLE", "USES", "EXPIRES", "LABELS"};
    struct table table = {.columns = 6};
    struct text labels = {0};
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);
        char until[TIME_TEXT_MAX];
        time_print_seconds(answer_number(one, "expires"), until);
        table_cell(&table, "%s", answer_text(one, "id"));
        table_cell(&table, "%s", answer_text(one, "name")[0] ? answer_text(one, "name") : "-");
        table_cell(&table, "%s%s", json_get_true(one, "restricted") ? "restricted " : "",
                   answer_text(one, "role"));
        table_cell(&table, "%s", json_get_true(one, "reusable") ? "reusable" : "once");
        table_cell(&table, "%s", until);
        table_cell(&table, "%s", labels_text(one, &labels));
    }
    table_print(&table, heads);
    text_free(&labels);
}

int command_invitation_list(const struct arguments *arguments)
{
    struct cell_home *home = cell_home_find(arguments, NULL);
    if (!home)
        return EXIT_FAILED;
    json_t *answer = ask_invitations(home, arguments->words[0]);
    free(home);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    if (json_array_size(json_object_get(answer, "invitations")) > 0)
        print_invitations(json_object_get(answer, "invitations"));
    else
        say_hint("No invitation is valid. Create one with: pactfs invitation create\n");
    json_decref(answer);
    return EXIT_DONE;
}

/* Consumes `listed`. Returns it, or the first refusal. */
static json_t *revoke_all(const struct cell_home *home, json_t *listed)
{
    const json_t *all = json_object_get(listed, "invitations");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *id = answer_text(json_array_get(all, i), "id");
        json_t *answer = cell_ask(home, cell_request("invitation-delete", "id", id), CELL_ASK_MS);
        if (!answer_ok(answer) && strcmp(answer_text(answer, "code"), "NOENT") != 0) {
            json_decref(listed);
            return answer;
        }
        json_decref(answer);
    }
    return listed;
}

int command_invitation_delete(const struct arguments *arguments)
{
    struct cell_home *home = cell_home_find(arguments, NULL);
    if (!home)
        return EXIT_FAILED;
    json_t *answer = ask_invitations(home, arguments->words[0]);
    const size_t count = json_array_size(json_object_get(answer, "invitations"));
    if (!dry_run(arguments))
        answer = revoke_all(home, answer);
    free(home);
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "revoke %zu invitation%s", count,
                              count == 1 ? "" : "s");
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    say_hint(
        "revoked %zu invitation%s. Machines that have joined keep their access, except guests; "
        "to end it: pactfs certificate revoke MACHINE\n",
        count, count == 1 ? "" : "s");
    json_decref(answer);
    return EXIT_DONE;
}
