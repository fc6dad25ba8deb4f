/* SPDX-License-Identifier: MIT
 *
 * time_warnings.c: see time_warnings.h.
 */
#include "cli/time_warnings.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "io/json.h"
#include "node/cell/machines/renewal.h"

#define SKEW_S  120  /* more than the command itself may take */
#define LOOK_MS 1000 /* for the list of certificates, which is optional */

static void add_clock(json_t *warnings, const json_t *clock, bool here)
{
    const char *state = answer_text(clock, "state");
    json_int_t cell_ms = json_get_integer(clock, "system_ms") - json_get_integer(clock, "skew_ms");
    long long skew = here ? json_get_integer(clock, "skew_ms") / 1000 : time(NULL) - cell_ms / 1000;
    if (here ? strcmp(state, "outvoted") == 0 : clock && llabs(skew) > SKEW_S)
        json_array_append_new(
            warnings, json_sprintf("this machine's clock is %lld s %s the cell's time; set it",
                                   llabs(skew), skew > 0 ? "ahead of" : "behind"));
    if (strcmp(state, "disputed") == 0)
        json_array_append_new(
            warnings, json_string("the nodes' clocks differ, and none has a majority; set them"));
    if (answer_number(clock, "expiry_lag_s"))
        json_array_append_new(
            warnings,
            json_sprintf("the time has jumped by %llu h, or the node was off. Check the clock: "
                         "within a day, old versions and deleted volumes will expire by it",
                         (answer_number(clock, "expiry_lag_s") + 1800) / 3600));
}

/* Renewal begins when a third is left, so by a quarter it is overdue. */
static bool is_overdue(int64_t not_after, enum node_role role)
{
    return not_after - (int64_t)time(NULL) < identity_lasts(role) / 4;
}

static void add_own(json_t *warnings, const struct cell_home *home, const char *name)
{
    char path[HOME_PATH_MAX + 32], day[32];
    struct store_error error;
    struct identity identity;
    snprintf(path, sizeof path, "%s/tls/%s.crt", home->path, name);
    if (identity_load(path, &identity, &error) == OK && identity.role != ROLE_GUEST &&
        is_overdue(identity.not_after, identity.role))
        json_array_append_new(
            warnings,
            json_sprintf("the certificate tls/%s.crt expires on %s, and is not renewed yet. "
                         "Renewal needs the registry, correct clocks and a writable home",
                         name, certificate_day(identity.not_after, day)));
}

/* Machines without a node renew only while they are used. */
static void add_unused(json_t *warnings, const struct cell_home *home)
{
    json_t *answer = cell_ask(home, cell_request("certificates", NULL, NULL), LOOK_MS);
    json_t *newest = json_object(), *one;
    const char *name;
    char day[32];
    size_t i;
    json_array_foreach(json_object_get(answer, "certificates"), i, one)
    {
        name = answer_text(one, "name");
        if (!answer_number(one, "node") && cell_role(answer_text(one, "role")) != ROLE_GUEST &&
            answer_number(one, "not_after") >
                answer_number(json_object_get(newest, name), "not_after"))
            json_object_set(newest, name, one);
    }
    json_object_foreach(newest, name, one)
    {
        int64_t end = json_get_integer(one, "not_after");
        if (!json_get_true(one, "revoked") && end > time(NULL) && is_overdue(end, ROLE_CLIENT))
            json_array_append_new(warnings,
                                  json_sprintf("the certificate of '%s' expires on %s; any command "
                                               "that reaches the cell from there renews it",
                                               name, certificate_day(end, day)));
    }
    json_decref(newest);
    json_decref(answer);
}

void time_warnings_add(const struct cell_home *home, json_t *status)
{
    json_t *warnings = json_array();
    add_clock(warnings, json_object_get(status, "clock"), home->file.node != 0);
    add_own(warnings, home, "node");
    add_own(warnings, home, "client");
    add_own(warnings, home, "admin");
    if (home->file.node && json_get_true(json_object_get(status, "registry"), "reachable"))
        add_unused(warnings, home);
    json_object_set_new(status, "time_warnings", warnings);
}

void time_warnings_print(const json_t *status)
{
    const json_t *warnings = json_object_get(status, "time_warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++)
        printf("WARNING   %s\n", json_string_value(json_array_get(warnings, i)));
}
