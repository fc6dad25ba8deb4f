/* SPDX-License-Identifier: MIT
 *
 * volume_evict.c: see volume_evict.h.
 */
#include "cli/volume_evict.h"

#include <stdio.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "io/json.h"
#include "io/json_name.h"

static const char *holdings_of(const struct silent_client_report *client)
{
    if (!client->changes.yes)
        return "locks";
    return client->locks.yes ? "latest files and locks" : "latest files";
}

void volume_print_silent(const struct volume_report *volume)
{
    EACH_ROW (client, volume->silent_clients) {
        printf("SILENT    client %s, for %llu s; calls that need its %s wait up to %llu s more\n",
               client->machine, client->silent_ms.n / 1000, holdings_of(client),
               client->left_ms.n / 1000 + 1);
        say_hint("          if it is switched off: pactfs volume evict %s %s\n", volume->name,
                 client->machine);
    }
    if (volume->held_ms.n)
        printf("SILENT    a client; calls that need its latest files wait up to %llu s more\n",
               volume->held_ms.n / 1000 + 1);
}

int volume_evict(const struct arguments *arguments, const struct cell_home *home)
{
    const char *name = arguments->words[0], *client = arguments->words[1];
    json_t *request = cell_request("volume-evict", "volume", name);
    json_object_set_new(request, "client", json_name(client));
    json_t *answer = cell_ask(home, dry_run_request(arguments, request), CELL_ASK_MS);
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "evict the client '%s' from '%s'", client, name);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("'%s' no longer waits for the client '%s'. Changes that conflict when it returns are "
           "kept on that machine\n",
           name, client);
    json_decref(answer);
    return EXIT_DONE;
}
