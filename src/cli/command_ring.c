/* SPDX-License-Identifier: MIT
 *
 * command_ring.c: pactfs ring invite, join, show, leave.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/wait.h"
#include "cli/cli.h"
#include "io/json.h"

#define CHANGE_MS 20000
#define JOIN_MS   30000u
#define POLL_MS   50

static json_t *ask(const struct cell_home *home, json_t *request)
{
    return cell_ask(home, request, CHANGE_MS);
}

/* --- show --- */

static void add_row(struct table *table, const char *relation, const json_t *member)
{
    const json_t *addresses = json_object_get(member, "addresses");
    struct text list = {0};
    if (!json_is_object(member))
        return;
    for (size_t i = 0; i < json_array_size(addresses); i++) {
        const char *address = json_string_value(json_array_get(addresses, i));
        text_add(&list, "%s%s", i ? ", " : "", address ? address : "");
    }
    table_cell(table, "%s", answer_text(member, "position"));
    table_cell(table, "%s", answer_text(member, "name"));
    table_cell(table, "%s", relation);
    table_cell(table, "%s", text_string(&list));
    text_free(&list);
}

static const char *state_of(const json_t *ring)
{
    if (!json_get_true(ring, "joined"))
        return "joining";
    if (json_array_size(json_object_get(ring, "successors")) == 0)
        return answer_number(ring, "contacts") ? "ALONE: no other member answers"
                                               : "the only member";
    return json_get_true(ring, "reached") ? "member"
                                          : "member, but no other cell has connected to it yet";
}

static void print_ring(const json_t *ring)
{
    static const char *const heads[] = {"POSITION", "CELL", "RELATION", "ADDRESSES"};
    const json_t *successors = json_object_get(ring, "successors");
    struct table table = {.columns = 4};
    if (!json_get_string(ring, "ring")) {
        say_hint("this cell is in no ring; create one with: pactfs ring invite\n");
        return;
    }
    printf("ring     %s\nstate    %s\n", answer_text(ring, "ring"), state_of(ring));
    if (answer_text(ring, "trouble")[0])
        printf("trouble  the cell's record cannot be signed: %s\n", answer_text(ring, "trouble"));
    if (!json_get_true(ring, "joined"))
        return;
    printf("records  our address is stored by %llu cells; we store %llu addresses\n"
           "\n",
           answer_number(ring, "replicas"), answer_number(ring, "stored"));
    add_row(&table, "predecessor", json_object_get(ring, "predecessor"));
    add_row(&table, "this cell", json_object_get(ring, "self"));
    for (size_t i = 0; i < json_array_size(successors); i++)
        add_row(&table, "successor", json_array_get(successors, i));
    table_print(&table, heads);
}

static int print_state(const struct arguments *arguments, json_t *ring)
{
    if (option_given(arguments, "--json") || !answer_ok(ring))
        return print_answer(ring);
    print_ring(ring);
    json_decref(ring);
    return EXIT_DONE;
}

int command_ring_show(const struct arguments *arguments, const struct cell_home *home)
{
    return print_state(arguments, ask(home, cell_request("ring-show", NULL, NULL)));
}

/* --- invite, join, leave --- */

int command_ring_invite(const struct arguments *arguments, const struct cell_home *home)
{
    json_t *answer = ask(home, cell_request("ring-invite", NULL, NULL));
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("%s\n", answer_text(answer, "code"));
    if (isatty(STDOUT_FILENO))
        printf("\nValid for 30 minutes, for any number of cells. In each of them:\n\n"
               "  pactfs ring join CODE\n");
    json_decref(answer);
    return EXIT_DONE;
}

/* Until others reach the cell, and store its record. */
static int wait_for_ring(const struct arguments *arguments, const struct cell_home *home)
{
    for (struct wait wait = {.interval_ms = POLL_MS, .deadline_ms = JOIN_MS}; wait_next(&wait);) {
        json_t *ring = ask(home, cell_request("ring-show", NULL, NULL));
        if ((!answer_ok(ring) && !refusal_is_transient(ring)) ||
            (json_get_true(ring, "reached") && answer_number(ring, "replicas") >= 2))
            return print_state(arguments, ring);
        json_decref(ring);
    }
    return complain("the cell is admitted, but it and the other cells do not reach each "
                    "other. Their nodes' ports must be open in both directions. It keeps "
                    "trying; see: pactfs ring show");
}

int command_ring_join(const struct arguments *arguments, const struct cell_home *home)
{
    char *code = read_invitation(arguments->words[0]);
    json_t *answer = ask(home, cell_request("ring-join", "code", code));
    free(code);
    if (!answer_ok(answer))
        return print_answer(answer);
    json_decref(answer);
    return wait_for_ring(arguments, home);
}

int command_ring_leave(const struct arguments *arguments, const struct cell_home *home)
{
    json_t *answer = ask(home, dry_run_request(arguments, cell_request("ring-leave", NULL, NULL)));
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "%s",
                              json_get_true(answer, "member")
                                  ? "leave the ring; joining again needs a new code"
                                  : "change nothing: this cell is in no ring");
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("this cell is in no ring now\n");
    json_decref(answer);
    return EXIT_DONE;
}
