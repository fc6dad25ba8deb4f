/* SPDX-License-Identifier: MIT
 *
 * volume_rescue.c: pactfs volume rescue: what is left of a volume whose view is lost, and what is
 * lost when it goes on with that.
 */
#include <stdio.h>
#include <string.h>

#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/next_command.h"
#include "cli/volume.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "node/mount/time_text.h"

#define RESCUE_MS 20000

static const char *node_text(const json_t *row, char *buf, size_t size)
{
    const char *name = answer_text(row, "name");
    if (name[0] && strcmp(name, "?") != 0)
        snprintf(buf, size, "%s", name);
    else
        snprintf(buf, size, "node %llu", answer_number(row, "node"));
    return buf;
}

/* Local time of the last change that a copy has; "" when it has none. */
static const char *last_text(const json_t *row, char buf[TIME_TEXT_MAX])
{
    const uint64_t last = answer_number(json_object_get(row, "last"), "us") / 1000000u;
    return last ? time_print_seconds(last, buf) : "";
}

static const char *state_text(const json_t *row)
{
    static const char *const words[][2] = {{"away", "unreachable"},
                                           {"opening", "being opened"},
                                           {"incomplete", "lost, or not complete"},
                                           {"whole", "whole"},
                                           {"fenced", "its clone may have more"},
                                           {"old-home", "an old copy of its home"},
                                           {"witness", "witness: no data"}};
    const char *state = answer_text(row, "state"), *trouble = answer_text(row, "trouble");
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcmp(state, words[i][0]) == 0)
            return words[i][1];
    return trouble[0] ? trouble : state;
}

static void print_copies(const json_t *rows)
{
    static const char *const heads[] = {"REPLICA ON", "SERVED LAST", "UP TO", "STATE"};
    struct table table = {.columns = 4, .indent = "  "};
    char name[96], last[TIME_TEXT_MAX];
    size_t i;
    json_t *row;
    json_array_foreach(rows, i, row)
    {
        table_cell(&table, "%s", node_text(row, name, sizeof name));
        table_cell(&table, "%s", json_get_true(row, "member") ? "yes" : "no");
        table_cell(&table, "%s", last_text(row, last));
        table_cell(&table, "%s", state_text(row));
    }
    table_print(&table, heads);
}

static uint64_t last_us(const json_t *row)
{
    return answer_number(json_object_get(row, "last"), "us");
}

/* A witness knows when the last change was made, but not what it was. */
static void print_witnessed(const json_t *seen)
{
    const json_t *latest = NULL, *row;
    char name[96], last[TIME_TEXT_MAX];
    uint64_t kept = 0;
    size_t i;
    json_array_foreach(json_object_get(seen, "replicas"), i, row)
    {
        if (answer_number(row, "node") == answer_number(seen, "node"))
            kept = last_us(row);
        if (strcmp(answer_text(row, "state"), "witness") == 0 && last_us(row) > last_us(latest))
            latest = row;
    }
    if (last_us(latest) > kept)
        printf("The witness on %s knows of such changes up to %s.\n",
               node_text(latest, name, sizeof name), last_text(latest, last));
}

/* Says what is lost, and gives the name of the node that goes on. */
static void print_loss(const json_t *seen, char *chosen, size_t size)
{
    char sentence[2048], name[96], last[TIME_TEXT_MAX] = "";
    size_t i, len = 0;
    json_t *row;
    sentence[0] = 0;
    json_array_foreach(json_object_get(seen, "replicas"), i, row)
    {
        node_text(row, name, sizeof name);
        if (answer_number(row, "node") == answer_number(seen, "node")) {
            snprintf(chosen, size, "%s", name);
            last_text(row, last);
        }
        bool cloned = strcmp(answer_text(row, "state"), "fenced") == 0;
        bool old = strcmp(answer_text(row, "state"), "old-home") == 0;
        if ((cloned || old || json_get_true(row, "member")) && len < sizeof sentence)
            len += (size_t)snprintf(sentence + len, sizeof sentence - len, "%s%s%s",
                                    len ? ", " : "", name,
                                    cloned ? "'s clone"
                                    : old  ? "'s newer home"
                                           : "");
    }
    printf("\n"
           "The volume can continue from the replica on %s. Changes made after %s, which are only "
           "on %s, will be lost.\n",
           chosen, last, len ? sentence : "other replicas");
    print_witnessed(seen);
    if (json_get_true(seen, "chunks"))
        printf("Files that were overwritten or deleted since then may be unreadable, because their "
               "chunks are gone.\n");
}

static void print_departure(const char *name, const char *cell)
{
    printf("'%s' has left for the cell '%s'. All changes made there are lost here, and that cell "
           "must never return with the volume. Starting it again instead loses nothing.\n",
           name, cell);
}

static json_t *ask_rescue(const struct arguments *arguments, const struct cell_home *home,
                          json_t *request)
{
    if (option_given(arguments, "--force"))
        json_object_set_new(request, "force", json_true());
    return cell_ask(home, request, RESCUE_MS);
}

/* In a standby's cell the node takes a rescue for a forced promotion, which is the same request.
 * Returns NULL, or a refusal. `source` becomes the cell that would be stopped, or "". */
static json_t *check_standby(const struct arguments *arguments, const struct cell_home *home,
                             char source[RECORD_NAME_MAX])
{
    const char *name = arguments->words[0];
    const bool force = option_given(arguments, "--force");
    json_t *state = cell_ask(home, cell_request("standby-state", "volume", name), RESCUE_MS);
    LOCAL_ARENA(arena);
    const struct standby_report *standby = REPORT_OF(standby_report, state, &arena);
    const bool is_standby = standby->role.is == ROLE_IS_STANDBY, answers = standby->connected.yes;
    snprintf(source, RECORD_NAME_MAX, "%s", is_standby ? standby->cell : "");
    if (force && refusal_is_transient(state))
        return state;
    json_decref(state);
    if (!is_standby || (force && !answers))
        return NULL;
    return refusal_new(ERR_INVAL,
                       "This cell has the standby of '%s', and its source, the cell '%s', %s. To "
                       "serve the volume here instead%s: %s",
                       name, source, answers ? "answers" : "does not answer",
                       answers ? ", without a loss" : ", if that cell is lost",
                       NEXT_COMMAND(arguments, .command = "standby promote",
                                    .options = {{answers ? NULL : "--force"}}));
}

static void print_promotion(const char *name, const char *source)
{
    printf("This cell has the standby of '%s', so this rescue is a forced promotion. It stops the "
           "volume in the cell '%s' when the cells meet, and that cell's later changes go into its "
           "quarantine.\n",
           name, source);
}

/* Returns `answer`. */
static json_t *with_source(json_t *answer, const char *source)
{
    if (source[0] && answer_ok(answer))
        json_object_set_new(answer, "stops_cell", json_string(source));
    return answer;
}

static int release(const struct arguments *arguments, const struct cell_home *home)
{
    const char *name = arguments->words[0];
    if (option_given(arguments, "--node")) {
        complain("--release follows a rescue, and chooses no replica: leave --node out");
        return EXIT_USAGE;
    }
    if (!confirmed(arguments,
                   "this releases the chunks that the rescued '%s' does not use. They hold the "
                   "data that only the lost replicas knew of, and stay in quarantine for a week",
                   name))
        return EXIT_FAILED;
    json_t *request = cell_request("volume-release", "volume", name);
    json_t *answer = cell_ask(home, dry_run_request(arguments, request), RESCUE_MS);
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "let '%s' release the chunks that it does not use",
                              name);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    json_decref(answer);
    printf("'%s' moves the chunks that it does not know into quarantine, and frees space again\n",
           name);
    return EXIT_DONE;
}

int volume_rescue(const struct arguments *arguments, const struct cell_home *home)
{
    const char *name = arguments->words[0], *node = option_value(arguments, "--node");
    bool json = option_given(arguments, "--json");
    char chosen[96] = "", source[RECORD_NAME_MAX];
    if (option_given(arguments, "--release"))
        return release(arguments, home);
    json_t *refusal = check_standby(arguments, home, source);
    if (refusal)
        return print_answer(refusal);
    json_t *request = cell_request("volume-rescue", "volume", name);
    if (node)
        json_object_set_new(request, "node", json_string(node));
    json_t *seen = with_source(ask_rescue(arguments, home, request), source);
    if (!answer_ok(seen))
        return print_answer(seen);
    if (!json) {
        print_copies(json_object_get(seen, "replicas"));
        print_loss(seen, chosen, sizeof chosen);
        if (json_object_get(seen, "left_for"))
            print_departure(name, answer_text(seen, "left_for"));
        if (source[0])
            print_promotion(name, source);
        fflush(stdout);
    }
    if (dry_run(arguments))
        return dry_run_report(arguments, seen, "let '%s' continue from the replica of node %llu",
                              name, answer_number(seen, "node"));
    if (!confirmed(arguments,
                   "'%s' would continue from that replica, without the later changes. Do so only "
                   "if the replicas that served last are permanently lost",
                   name)) {
        json_decref(seen);
        return EXIT_FAILED;
    }
    request = json_pack("{s:s, s:s, s:O, s:O}", "request", "volume-rescue", "volume", name, "node",
                        json_object_get(seen, "node"), "view",
                        json_object_get(json_object_get(seen, "view"), "number"));
    json_decref(seen);
    json_t *answer = with_source(ask_rescue(arguments, home, request), source);
    if (json || !answer_ok(answer))
        return print_answer(answer);
    bool chunks = json_get_true(answer, "chunks");
    json_decref(answer);
    say_hint("'%s' continues from the replica on %s; the others catch up: pactfs volume show %s "
             "--watch\n",
             name, chosen, name);
    if (chunks)
        say_hint("It deletes no chunk, and so frees no space, until: pactfs volume rescue %s "
                 "--release\n",
                 name);
    return EXIT_DONE;
}
