/* SPDX-License-Identifier: MIT
 *
 * command_agree.c: pactfs agree: what the replicas of a volume hold, as they tell one another, and
 * who must have lied.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "admin/resolve.h"
#include "cli/cli.h"
#include "io/json.h"
#include "node/mount/time_text.h"

#define DIGITS         8  /* of a digest, to people */
#define CONTRADICTIONS 6u /* in words, at most */

static const char *name_of(const json_t *answer, uint64_t node)
{
    size_t i;
    json_t *replica;
    json_array_foreach(json_object_get(answer, "replicas"), i, replica)
    {
        if (answer_number(replica, "node") == node)
            return answer_text(replica, "name");
    }
    return "?";
}

static const char *digest_of(const json_t *row)
{
    const char *digest = answer_text(row, "digest");
    return digest[0] ? digest : "nothing";
}

/* "alpha", "alpha and beta", "alpha, beta or gamma" */
static void add_names(struct text *text, const json_t *answer, const json_t *nodes,
                      const char *last)
{
    size_t count = json_array_size(nodes);
    for (size_t i = 0; i < count; i++) {
        const char *between = i == 0 ? "" : i + 1 < count ? ", " : last;
        uint64_t node = (uint64_t)json_integer_value(json_array_get(nodes, i));
        text_add(text, "%s%s", between, name_of(answer, node));
    }
}

/* What `to` was told by these, the last of whom said it; NULL: nobody knows. */
static const json_t *told_row(const json_t *answer, const json_t *by, uint64_t to)
{
    size_t i;
    json_t *row;
    json_array_foreach(json_object_get(answer, "told"), i, row)
    {
        if (answer_number(row, "to") == to && json_equal(json_object_get(row, "by"), by))
            return row;
    }
    return NULL;
}

/* Who said of itself what to whom. */
static void print_table(const json_t *answer)
{
    const json_t *replicas = json_object_get(answer, "replicas");
    const char *heads[TABLE_COLUMNS] = {"it holds, says"};
    char words[TABLE_COLUMNS][80];
    size_t count = json_array_size(replicas);
    struct table table = {.columns = (unsigned)count + 1, .indent = "  "};
    for (size_t i = 0; i < count; i++) {
        snprintf(words[i], sizeof words[i], "to %s",
                 answer_text(json_array_get(replicas, i), "name"));
        heads[i + 1] = words[i];
    }
    for (size_t i = 0; i < count; i++) {
        const json_t *from = json_array_get(replicas, i);
        json_t *by = json_pack("[I]", (json_int_t)answer_number(from, "node"));
        table_cell(&table, "%s", answer_text(from, "name"));
        for (size_t j = 0; j < count; j++) {
            uint64_t to = answer_number(json_array_get(replicas, j), "node");
            const json_t *row = told_row(answer, by, to);
            table_cell(&table, "%.*s", DIGITS, row ? digest_of(row) : "-");
        }
        json_decref(by);
    }
    print_heading("What each replica has told the others");
    table_print(&table, heads);
}

/* Somebody passed on what is not what it had heard, as both sides report; false: this is no such
 * row. `quiet`: only looks. */
static bool print_contradiction(const json_t *answer, const json_t *row, bool quiet)
{
    const json_t *by = json_object_get(row, "by");
    size_t length = json_array_size(by);
    if (length < 2)
        return false;
    json_t *before = json_copy((json_t *)(uintptr_t)by);
    uint64_t speaker = (uint64_t)json_integer_value(json_array_get(by, length - 1));
    json_array_remove(before, length - 1);
    const json_t *heard = told_row(answer, before, speaker);
    bool contradicts = heard && answer_text(row, "digest")[0] &&
                       strcmp(answer_text(row, "digest"), answer_text(heard, "digest")) != 0;
    if (contradicts && !quiet) {
        uint64_t holder = (uint64_t)json_integer_value(json_array_get(by, 0));
        printf("  %s heard from %s that ", name_of(answer, answer_number(row, "to")),
               name_of(answer, speaker));
        printf("%s holds %.*s; ", name_of(answer, holder), DIGITS, digest_of(row));
        printf("%s says that it was told %.*s\n", name_of(answer, speaker), DIGITS,
               digest_of(heard));
    }
    json_decref(before);
    return contradicts;
}

static void print_contradictions(const json_t *answer)
{
    size_t i;
    json_t *row;
    unsigned count = 0;
    json_array_foreach(json_object_get(answer, "told"), i, row)
    {
        count += print_contradiction(answer, row, count >= CONTRADICTIONS);
    }
    if (count > CONTRADICTIONS)
        printf("  and %u more, which --json has\n", count - CONTRADICTIONS);
}

/* "gamma has lied", as one sentence for each thing that is known. */
static void say_of(const json_t *answer, const char *which, const char *between, const char *what)
{
    const json_t *nodes = json_object_get(answer, which);
    struct text text = {0};
    if (json_array_size(nodes) == 0)
        return;
    add_names(&text, answer, nodes, between);
    text_add(&text, " %s", what);
    print_wrapped("", text_string(&text));
    text_free(&text);
}

static void say_troubles(const json_t *answer)
{
    size_t i;
    json_t *replica;
    json_array_foreach(json_object_get(answer, "replicas"), i, replica)
    {
        if (answer_text(replica, "trouble")[0])
            printf("%s takes no part: %s\n", answer_text(replica, "name"),
                   answer_text(replica, "trouble"));
    }
}

static size_t many(const json_t *answer, const char *which)
{
    return json_array_size(json_object_get(answer, which));
}

static void say_certainty(const json_t *answer)
{
    unsigned long long faults = answer_number(answer, "faults");
    if (faults)
        printf("This is certain with at most %llu faulty replica%s.\n", faults,
               faults == 1 ? "" : "s");
    else
        printf("With fewer than four replicas, a faulty one may go undetected.\n");
}

static void print_findings(const json_t *answer, const char *volume)
{
    char differs[512];
    snprintf(differs, sizeof differs,
             "%s other data than most replicas. To find and repair the difference: pactfs scrub %s",
             many(answer, "differ") == 1 ? "holds" : "hold", shell_word(volume));
    if (!json_get_true(answer, "explained"))
        print_wrapped("", "More replicas contradict one another than Byzantine agreement "
                          "tolerates. The correct state cannot be determined.");
    say_of(answer, "lied", " and ",
           "equivocated: it sent different digests to different replicas. Remove its node from the "
           "cell (pactfs leave), and check who has access to that machine.");
    say_of(answer, "suspects", " or ",
           "equivocated: they contradict each other, and no other replica can tell which is "
           "faulty. Run the command again: each run may expose the faulty one.");
    say_of(answer, "differ", " and ", differs);
}

/* Does everybody who takes part hold the same, as far as is known? */
static bool agree(const json_t *answer)
{
    return json_get_true(answer, "explained") && !many(answer, "lied") &&
           !many(answer, "suspects") && !many(answer, "differ");
}

static void print_all(const json_t *answer, const char *volume)
{
    const json_t *replicas = json_object_get(answer, "replicas");
    unsigned long long us = answer_number(json_object_get(answer, "at"), "us");
    char at[TIME_TEXT_MAX];
    time_print_seconds(us / 1000000u, at);
    print_table(answer);
    print_contradictions(answer);
    printf("\n");
    say_troubles(answer);
    size_t count = json_array_size(replicas) - many(answer, "silent");
    if (!agree(answer))
        print_findings(answer, volume);
    else if (count < 2)
        printf("There is no other replica to compare with.\n");
    else
        printf("%zu replicas hold the same, as of %s.\n", count, at);
    if (count > 1)
        say_certainty(answer);
}

int command_agree(const struct arguments *arguments)
{
    struct volume_ref volume;
    if (volume_resolve(arguments, arguments->words[0], 0, &volume) != EXIT_DONE)
        return EXIT_FAILED;
    struct cell_work work = {.line = print_progress, .timeout_ms = CELL_WORK_MS};
    json_t *answer =
        cell_ask_work(volume.cell, cell_request("agree", "volume", volume_key(&volume.id)), &work);
    int code = EXIT_FAILED;
    volume_ref_free(&volume);
    if (!answer_ok(answer)) {
        code = complain_answer(answer);
    } else {
        code = agree(answer) ? EXIT_DONE : EXIT_DAMAGE;
        if (option_given(arguments, "--json"))
            print_json(json_incref(answer));
        else
            print_all(answer, volume.id.name);
    }
    json_decref(answer);
    return code;
}
