/* SPDX-License-Identifier: MIT
 *
 * volume_usage.c: see volume_usage.h.
 */
#include "cli/volume_usage.h"

#include <stdio.h>

#include "admin/hint.h"
#include "core/base/roughly.h"
#include "core/cell/report/usage.h"
#include "node/report_json.h"

static const char *or_unknown(const char *text)
{
    return text ? text : "unknown";
}

/* --- clients --- */

static void add_client(struct table *table, const struct client_report *client)
{
    char time[32];
    table_cell(table, "%s", or_unknown(client->machine));
    table_cell(table, "%s", or_unknown(client->version));
    table_cell(table, "%s",
               is_no(client->mounted) ? "(a program)" : or_unknown(client->mount_point));
    table_cell(table, "%s",
               !client->idle_ms.known ? "unknown"
                                      : time_roughly(client->idle_ms.n / 1000 * 1000, time));
    if (client->state.is == CLIENT_ACTIVE)
        table_cell(table, "%s", client->state.text);
    else
        table_cell(table, "%s, heard %s ago", or_unknown(client->state.text),
                   time_roughly(client->heard_ms.n, time));
    table_cell(table, "%s", or_unknown(client->session));
}

static void print_clients(const struct usage_report *report)
{
    static const char *const heads[] = {"MACHINE", "VERSION", "MOUNT POINT",
                                        "IDLE",    "STATE",   "SESSION"};
    struct table table = {.columns = 6};
    EACH_ROW (client, report->clients)
        add_client(&table, client);
    if (report->clients.count)
        table_print(&table, heads);
    else if (!report->unasked.count)
        printf("no client uses '%s'\n", report->volume);
    if (report->omitted_clients.n)
        printf("and at least %llu more\n", report->omitted_clients.n);
    if (report->stateless.yes)
        printf("The servers of '%s' are stateless, so a client without locks is listed only while "
               "it is connected.\n",
               report->volume);
}

/* --- locks --- */

static void add_lock(struct table *table, const struct lock_report *lock)
{
    if (lock->path)
        table_cell(table, "%s", lock->path);
    else
        table_cell(table, "(%sinode %llu)", lock->removed ? "removed, " : "", lock->inode.n);
    table_cell(table, "%s", or_unknown(lock->kind.text));
    table_cell(table, "%s",
               !lock->exclusive.known ? "unknown"
               : lock->exclusive.yes  ? "exclusive"
                                      : "shared");
    if (lock->end.known)
        table_cell(table, "%llu-%llu", lock->start.n, lock->end.n);
    else if (lock->start.n)
        table_cell(table, "%llu-end", lock->start.n);
    else
        table_cell(table, "%s", lock->start.known ? "all" : "unknown");
    table_cell(table, "%s", lock->waiting.yes ? "waiting" : "held");
    table_cell(table, "%s", or_unknown(lock->machine));
    if (lock->pid.known)
        table_cell(table, "%llu", lock->pid.n);
    else
        table_cell(table, "unknown");
    table_cell(table, "%s", or_unknown(lock->mount_point));
}

static void print_locks(const struct usage_report *report)
{
    static const char *const heads[] = {"PATH",  "KIND",    "MODE",    "BYTES",
                                        "STATE", "MACHINE", "PROCESS", "MOUNT POINT"};
    struct table table = {.columns = 8};
    EACH_ROW (lock, report->locks)
        add_lock(&table, lock);
    if (report->locks.count)
        table_print(&table, heads);
    else if (!report->unasked.count)
        printf("no file of '%s' is locked\n", report->volume);
    if (report->omitted_locks.n)
        printf("and at least %llu more\n", report->omitted_locks.n);
    EACH_ROW (client, report->clients)
        if (client->unlisted_locks)
            printf("The client %s may hold further locks: it has not reported them since a "
                   "failover.\n",
                   client->machine ? client->machine : or_unknown(client->session));
}

/* --- both --- */

static int list(const struct arguments *arguments, const struct cell_home *home, bool locks)
{
    LOCAL_ARENA(arena);
    json_t *request = cell_request("volume-usage", "volume", arguments->words[0]);
    json_object_set_new(request, "locks", json_boolean(locks));
    json_t *answer = cell_ask(home, request, CELL_ASK_MS);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    const struct usage_report *report = REPORT_OF(usage_report, answer, &arena);
    (locks ? print_locks : print_clients)(report);
    EACH_ROW (why, report->unasked)
        complain("warning: %s may be missing: %s", locks ? "locks" : "clients", *why);
    json_decref(answer);
    return EXIT_DONE;
}

int volume_clients(const struct arguments *arguments, const struct cell_home *home)
{
    return list(arguments, home, false);
}

int volume_locks(const struct arguments *arguments, const struct cell_home *home)
{
    return list(arguments, home, true);
}
