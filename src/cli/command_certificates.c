/* SPDX-License-Identifier: MIT
 *
 * command_certificates.c: who has a certificate of the cell, which codes for guests there are, and
 * which guests; and shutting them out.
 */
#include <stdio.h>
#include <stdlib.h>

#include "admin/cell_client.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "cli/cli.h"
#include "cli/revoke_machine.h"
#include "io/json.h"
#include "node/cell/machines/renewal.h"

static void print_certificates(const json_t *answer)
{
    static const char *const heads[] = {"SERIAL", "NAME", "ROLE", "UNTIL", "STATE"};
    struct table table = {.columns = 5};
    size_t i;
    json_t *one;
    json_array_foreach(json_object_get(answer, "certificates"), i, one)
    {
        char day[32];
        table_cell(&table, "%s", answer_text(one, "serial"));
        table_cell(&table, "%s", answer_text(one, "name"));
        table_cell(&table, "%s%s", answer_text(one, "role"),
                   json_get_true(one, "code")         ? "s' code"
                   : json_get_true(one, "restricted") ? ", restricted"
                                                      : "");
        table_cell(&table, "%s", certificate_day((int64_t)answer_number(one, "not_after"), day));
        table_cell(&table, "%s", json_get_true(one, "revoked") ? "revoked" : "good");
    }
    table_print(&table, heads);
}

static void print_guests(const json_t *answer)
{
    static const char *const heads[] = {"SERIAL", "NAME", "FROM", "CODE"};
    const json_t *guests = json_object_get(answer, "guests");
    struct table table = {.columns = 4};
    size_t i;
    json_t *guest;
    json_array_foreach((json_t *)(uintptr_t)guests, i, guest)
    {
        table_cell(&table, "%s", answer_text(guest, "serial"));
        table_cell(&table, "%s", answer_text(guest, "name"));
        table_cell(&table, "%s", answer_text(guest, "host"));
        table_cell(&table, "%s", answer_text(guest, "code"));
    }
    if (json_array_size(guests))
        table_print(&table, heads);
    else
        say_hint("No guest is connected. To list the guest codes: pactfs certificate list\n");
    if (json_array_size(json_object_get(answer, "silent")))
        complain("some nodes did not answer; their guests may be missing");
}

int command_certificate_list(const struct arguments *arguments, const struct cell_home *home)
{
    const bool guests = option_given(arguments, "--guests");
    json_t *answer =
        cell_ask(home, cell_request(guests ? "guests" : "certificates", NULL, NULL), CELL_ASK_MS);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    if (guests)
        print_guests(answer);
    else
        print_certificates(answer);
    json_decref(answer);
    return EXIT_DONE;
}

int command_certificate_revoke(const struct arguments *arguments, const struct cell_home *home)
{
    const char *serial = arguments->words[0];
    int code;
    if (revoke_machine(arguments, home, serial, &code))
        return code;
    json_t *request = cell_request("revoke", "serial", serial);
    json_t *answer = cell_ask(home, dry_run_request(arguments, request), CELL_ASK_MS);
    const json_t *owner = json_object_get(answer, "certificate");
    if (dry_run(arguments) && owner)
        return dry_run_report(arguments, answer, "permanently revoke the %s certificate %s of '%s'",
                              answer_text(owner, "role"), serial, answer_text(owner, "name"));
    if (dry_run(arguments))
        return dry_run_report(arguments, answer,
                              "revoke %s, which is not listed: it is a guest's, or unknown",
                              serial);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("revoked: this certificate, or every machine that joined with this code, is refused "
           "from now on\n");
    json_decref(answer);
    return EXIT_DONE;
}
