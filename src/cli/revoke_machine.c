/* SPDX-License-Identifier: MIT
 *
 * revoke_machine.c: see revoke_machine.h.
 */
#include "cli/revoke_machine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/next_command.h"
#include "io/json.h"

#define ROUNDS_MOST 8u /* the machine may renew a certificate between a list and a revocation */

/* What a list of certificates says about a word. */
struct matches {
    bool serial, node, machine;
    json_t *valid; /* the machine's serials that are not revoked */
};

static json_t *ask_certificates(const struct cell_home *home)
{
    return cell_ask(home, cell_request("certificates", NULL, NULL), CELL_ASK_MS);
}

/* As the node reads it, with leading zeros or 0x. */
static bool has_serial(const json_t *row, const char *word)
{
    char *end;
    const unsigned long long serial = strtoull(word, &end, 16);
    return serial && !*end && serial == strtoull(answer_text(row, "serial"), NULL, 16);
}

static struct matches match(const json_t *answer, const char *word)
{
    struct matches matches = {.valid = json_array()};
    const json_t *all = json_object_get(answer, "certificates");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);
        const bool named = strcmp(answer_text(one, "name"), word) == 0;
        const bool valid = !json_get_true(one, "revoked"), of_node = answer_number(one, "node");
        matches.serial |= has_serial(one, word);
        matches.node |= named && of_node && valid;
        matches.machine |= named && !of_node;
        if (named && !of_node && valid)
            json_array_append(matches.valid, json_object_get(one, "serial"));
    }
    return matches;
}

static int refuse_unknown(const json_t *answer, const char *word)
{
    const json_t *all = json_object_get(answer, "certificates");
    const char **names = zalloc((json_array_size(all) + 1) * sizeof *names);
    for (size_t i = 0; i < json_array_size(all); i++)
        names[i] = answer_text(json_array_get(all, i), "name");
    (void)complain_unknown("machine or serial '", word, names, "see: pactfs certificate list");
    free((void *)names);
    return EXIT_FAILED;
}

/* Appends each revoked serial to `done`. Returns the first refusal, or NULL. */
static json_t *revoke_serials(const struct cell_home *home, const json_t *serials, json_t *done)
{
    for (size_t i = 0; i < json_array_size(serials); i++) {
        json_t *serial = json_array_get(serials, i);
        json_t *answer = cell_ask(home, cell_request("revoke", "serial", json_string_value(serial)),
                                  CELL_ASK_MS);
        if (!answer_ok(answer))
            return answer;
        json_decref(answer);
        json_array_append(done, serial);
    }
    return NULL;
}

/* Until the cell lists no valid certificate of the name. Returns a refusal, or NULL. */
static json_t *revoke_all(const struct cell_home *home, const char *name, json_t *done)
{
    for (unsigned round = 0; round < ROUNDS_MOST; round++) {
        json_t *answer = ask_certificates(home);
        if (!answer_ok(answer))
            return answer;
        struct matches matches = match(answer, name);
        const bool none_left = json_array_size(matches.valid) == 0;
        json_t *refusal = revoke_serials(home, matches.valid, done);
        json_decref(matches.valid);
        json_decref(answer);
        if (refusal || none_left)
            return refusal;
    }
    return json_refusal(ERR_BUSY, "Machines of that name keep joining. Revoke their invitation "
                                  "first; see: pactfs invitation list");
}

static int revoke_named(const struct arguments *arguments, const struct cell_home *home,
                        const char *name, const struct matches *matches)
{
    if (home->file.role == ROLE_ADMINISTRATOR && strcmp(home->file.self, name) == 0)
        return complain("'%s' is this machine, which would lose its access halfway. Run the "
                        "command on a node",
                        name);
    if (dry_run(arguments))
        return dry_run_report(arguments,
                              json_pack("{s:b, s:O}", "ok", 1, "serials", matches->valid),
                              "permanently revoke the %zu valid certificates of '%s'",
                              json_array_size(matches->valid), name);
    json_t *done = json_array();
    json_t *refusal = revoke_all(home, name, done);
    const size_t count = json_array_size(done);
    json_t *answer = refusal ? refusal : json_pack("{s:b, s:O}", "ok", 1, "serials", done);
    json_decref(done);
    if (option_given(arguments, "--json") || refusal)
        return print_answer(answer);
    json_decref(answer);
    printf("revoked %zu certificate%s of '%s'; it has no valid one left%s\n", count,
           count == 1 ? "" : "s", name,
           matches->node ? ". The node of that name keeps its own" : "");
    return EXIT_DONE;
}

/* The cell has no record of a guest, and knows one only while it is connected. */
static bool is_connected_guest(const struct cell_home *home, const char *serial)
{
    json_t *answer = cell_ask(home, cell_request("guests", NULL, NULL), CELL_ASK_MS);
    const json_t *guests = json_object_get(answer, "guests");
    bool found = false;
    for (size_t i = 0; i < json_array_size(guests); i++)
        found |= has_serial(json_array_get(guests, i), serial);
    json_decref(answer);
    return found;
}

static int refuse_unlisted(const char *serial)
{
    return complain(
        "no listed certificate and no connected guest has the serial %s, so nothing was "
        "revoked; see: pactfs certificate list. For a guest that is away, or a certificate "
        "that a rescued registry lacks, add --force",
        serial);
}

bool revoke_machine(const struct arguments *arguments, const struct cell_home *home,
                    const char *word, int *code)
{
    const bool hexadecimal = word[strspn(word, "0123456789abcdefABCDEFx")] == 0;
    json_t *answer = ask_certificates(home);
    if (!answer_ok(answer)) { /* "beef" may be a machine's name as well as a guest's serial */
        *code = print_answer(answer);
        return true;
    }
    struct matches matches = match(answer, word);
    const bool unlisted = hexadecimal && !matches.serial && !matches.machine && !matches.node;
    const bool is_serial =
        matches.serial ||
        (unlisted && (option_given(arguments, "--force") || is_connected_guest(home, word)));
    if (is_serial)
        *code = EXIT_DONE;
    else if (unlisted)
        *code = refuse_unlisted(word);
    else if (matches.machine)
        *code = revoke_named(arguments, home, word, &matches);
    else if (matches.node)
        *code = complain("'%s' is a node. Removing it moves its replicas, and revokes its "
                         "certificates: %s",
                         word, NEXT_COMMAND(arguments, .command = "leave"));
    else
        *code = refuse_unknown(answer, word);
    json_decref(matches.valid);
    json_decref(answer);
    return !is_serial;
}
