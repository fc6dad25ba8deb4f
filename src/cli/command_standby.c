/* SPDX-License-Identifier: MIT
 *
 * command_standby.c: see command_standby.h; a "state" is a standby_report, or a refusal.
 */
#include "cli/command_standby.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/next_command.h"
#include "admin/wait.h"
#include "backup/backup.h"
#include "cli/cli.h"
#include "cli/volume.h"
#include "cli/volume_migrate.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "node/mount/time_text.h"
#include "node/report_json.h"

#define REQUEST_MS 20000
#define POLL_MS    200u
#define SETTLE_MS  15000u /* for what a running cell does by itself */
#define EXPLAIN_MS 30000u /* until a state says why the other cell is silent, if it can */
#define SILENT_MS  60000u
#define EXPIRY_MS  5000u /* until a request has expired at the source, or has had its effect */
#define ABSENT_MS  5000u /* a source that answers again after a failover does so sooner */

struct standby_call {
    const struct arguments *arguments;
    const struct cell_home *home;
    const char *name;
    bool json, force;
};

static int run_in_cell(const struct arguments *arguments,
                       int (*run)(const struct standby_call *call))
{
    struct cell_home *home = cell_home_find(arguments, NULL);
    const struct standby_call call = {arguments, home, arguments->words[0],
                                      option_given(arguments, "--json"),
                                      option_given(arguments, "--force")};
    const int code = home ? run(&call) : EXIT_FAILED;
    free(home);
    return code;
}

static json_t *request_of(const struct standby_call *call, const char *request)
{
    return json_pack("{s:s, s:s}", "request", request, "volume", call->name);
}

static json_t *state_of(const struct standby_call *call)
{
    return cell_ask_patiently(call->home, request_of(call, "standby-state"), REQUEST_MS);
}

/* It points into the answer, and has no rows that would need an arena. */
static struct standby_report standby_in(const json_t *state)
{
    struct standby_report report;
    REPORT_READ(standby_report, state, NULL, &report);
    return report;
}

static bool has_role(const json_t *state, enum standby_word role)
{
    return standby_in(state).role.is == role;
}

/* Consumes `old`. */
static json_t *replace(json_t *old, json_t *new)
{
    json_decref(old);
    return new;
}

/* --- show, list --- */

static const char *role_text(const json_t *state)
{
    return has_role(state, ROLE_IS_SOURCE)     ? "source; the standby is in the cell"
           : has_role(state, ROLE_IS_STANDBY)  ? "standby; the source is in the cell"
           : has_role(state, ROLE_IS_PROMOTED) ? "promoted; the source was in the cell"
           : has_role(state, ROLE_IS_SPLIT)    ? "split; the volume is also in the cell"
                                               : "former source; the volume is in the cell";
}

static void print_as_of(const char *before, const json_t *state)
{
    const uint64_t as_of = (uint64_t)standby_in(state).as_of.s;
    char text[TIME_TEXT_MAX];
    if (as_of)
        printf("%s%s\n", before, time_print_seconds(as_of, text));
}

/* Consumes it. */
static int print_state(const struct standby_call *call, json_t *state)
{
    if (call->json || !answer_ok(state))
        return print_answer(state);
    printf("volume    %s\nrole      %s '%s'\nstate     %s\n", standby_in(state).volume,
           role_text(state), standby_in(state).cell, standby_in(state).text);
    print_as_of("as of     ", state);
    if (standby_in(state).remedy)
        printf("next      %s\n", or_empty(standby_in(state).remedy));
    json_decref(state);
    return EXIT_DONE;
}

static int show(const struct standby_call *call)
{
    return print_state(call, state_of(call));
}

static json_t *all_states(const struct standby_call *call)
{
    json_t *listed =
        cell_ask(call->home, json_pack("{s:s}", "request", "standby-list"), REQUEST_MS);
    if (!answer_ok(listed))
        return listed;
    const json_t *names = json_object_get(listed, "volumes");
    json_t *answer = json_pack("{s:b, s:[]}", "ok", 1, "standbys");
    for (size_t i = 0; i < json_array_size(names) && answer_ok(answer); i++) {
        struct standby_call one = *call;
        one.name = json_string_value(json_array_get(names, i));
        json_t *state = state_of(&one);
        if (answer_ok(state) && json_object_del(state, "ok") == 0)
            json_array_append_new(json_object_get(answer, "standbys"), state);
        else
            answer = replace(answer, state);
    }
    return replace(listed, answer);
}

static int list(const struct standby_call *call)
{
    json_t *answer = all_states(call);
    const json_t *rows = json_object_get(answer, "standbys");
    if (call->json || !answer_ok(answer))
        return print_answer(answer);
    if (json_array_size(rows))
        printf("%-16s %-9s %-16s STATE\n", "VOLUME", "ROLE", "OTHER CELL");
    else
        printf("no volume of this cell has a standby, or is one\n");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        printf("%-16s %-9s %-16s %s\n", answer_text(row, "volume"), answer_text(row, "role"),
               answer_text(row, "cell"), answer_text(row, "text"));
    }
    json_decref(answer);
    return EXIT_DONE;
}

/* --- create, rejoin --- */

static bool is_complete(const json_t *state)
{
    return standby_in(state).whole_replicas.n == standby_in(state).replicas.n;
}

/* Comparing equal replicas sends nothing, so a standby that answers counts as progressing. */
static json_t *await_copy(const struct standby_call *call)
{
    const bool waits = !option_given(call->arguments, "--no-wait");
    json_t *state = NULL;
    bool done = false;
    for (struct wait wait = {.interval_ms = POLL_MS, .silence_ms = SILENT_MS};
         !done && wait_next(&wait);) {
        state = replace(state, state_of(call));
        done = has_role(state, ROLE_IS_SOURCE) && (!waits || is_complete(state));
        if (standby_in(state).heard_replicas.n == standby_in(state).replicas.n &&
            answer_ok(state) && !standby_in(state).held_up.yes)
            wait_heard(&wait);
        if (!call->json && !done && has_role(state, ROLE_IS_SOURCE) &&
            wait_announce(&wait, SETTLE_MS)) {
            backup_progress(NULL);
            complain("waiting for the standby (%s). If that does not change, run `doctor` in the "
                     "cell '%s'",
                     standby_in(state).text, standby_in(state).cell);
        }
        if (!call->json)
            backup_progress(standby_in(state).text);
    }
    backup_progress(NULL);
    if (done || !answer_ok(state))
        return state;
    return replace(state, refusal_new(ERR_TIMEOUT,
                                      "The standby makes no progress (%s). It continues without "
                                      "this command; see: pactfs standby show %s",
                                      standby_in(state).text, call->name));
}

static int create(const struct standby_call *call)
{
    if (!option_given(call->arguments, "--to")) {
        complain(
            "--to is missing. It takes the code that `invite --volume` prints in the other cell");
        return EXIT_USAGE;
    }
    json_t *refusal = volume_begin_standby(call->arguments, call->home, call->name);
    return print_state(call, refusal ? refusal : await_copy(call));
}

/* A cell that has just started takes a moment to hear of the promotion. */
static json_t *reverse(const struct standby_call *call)
{
    json_t *refusal = NULL;
    for (struct wait wait = {.interval_ms = 2 * POLL_MS, .deadline_ms = SETTLE_MS};
         wait_next(&wait);) {
        refusal = replace(refusal, volume_begin_standby(call->arguments, call->home, call->name));
        if (!refusal)
            return await_copy(call);
        const enum err code = refusal_code(refusal);
        if (code != ERR_AGAIN && code != ERR_NO_VIEW && code != ERR_REGISTRY &&
            code != ERR_CONFLICT && code != ERR_BUSY)
            break;
    }
    return refusal;
}

static json_t *wrong_cell(json_t *state)
{
    return replace(state,
                   refusal_new(ERR_INVAL, "Run this command in the cell '%s', which serves '%s'.",
                               standby_in(state).cell, standby_in(state).volume));
}

/* Is the other cell of a standby silent, for no known reason? */
static bool is_silent(const json_t *state)
{
    return (has_role(state, ROLE_IS_SOURCE) || has_role(state, ROLE_IS_STANDBY)) &&
           !standby_in(state).connected.yes && !standby_in(state).forgotten &&
           !standby_in(state).outdated && !standby_in(state).split;
}

static json_t *await_contact(const struct standby_call *call, uint64_t deadline_ms)
{
    json_t *state = NULL;
    for (struct wait wait = {.interval_ms = POLL_MS, .deadline_ms = deadline_ms};
         (!state || is_silent(state)) && wait_next(&wait);)
        state = replace(state, state_of(call));
    return state;
}

/* The other cell has forgotten the standby, so a new one replaces it. */
static json_t *renew(const struct standby_call *call)
{
    json_t *deleted = cell_ask(call->home, request_of(call, "standby-delete"), REQUEST_MS);
    return answer_ok(deleted) ? replace(deleted, reverse(call)) : deleted;
}

/* Of a standby that exists. Consumes `state`. */
static json_t *confirm_standby(const struct standby_call *call, json_t *state)
{
    if (!standby_in(state).connected.yes)
        return replace(
            state,
            refusal_new(ERR_UNREACHABLE, "'%s' has a standby already, which does not work (%s). %s",
                        call->name, standby_in(state).text, or_empty(standby_in(state).remedy)));
    if (has_role(state, ROLE_IS_SOURCE))
        state = replace(state, await_copy(call));
    if (answer_ok(state) && !call->json)
        printf("'%s' has a standby already; nothing was changed\n", call->name);
    if (answer_ok(state))
        json_object_set_new(state, "unchanged", json_true());
    return state;
}

static int rejoin(const struct standby_call *call)
{
    json_t *state = await_contact(call, EXPLAIN_MS);
    if (standby_in(state).outdated)
        state = replace(state,
                        refusal_new(ERR_CONFLICT, "This cell has gone back to an earlier state. %s",
                                    or_empty(standby_in(state).remedy)));
    else if (has_role(state, ROLE_IS_FORMER))
        state = wrong_cell(state);
    else if (standby_in(state).split)
        state = replace(state, refusal_new(ERR_CONFLICT, "The cell '%s' serves '%s' too. %s",
                                           or_empty(standby_in(state).split), call->name,
                                           or_empty(standby_in(state).remedy)));
    else if (has_role(state, ROLE_IS_SOURCE) && standby_in(state).forgotten)
        state = replace(state, renew(call));
    else if (has_role(state, ROLE_IS_SOURCE) || has_role(state, ROLE_IS_STANDBY))
        state = confirm_standby(call, state);
    else if (has_role(state, ROLE_IS_PROMOTED) || refusal_code(state) == ERR_NOENT)
        state = replace(state, reverse(call));
    return print_state(call, state);
}

/* --- promote --- */

/* Renews the request for as long as the standby comes closer. Returns the last state. */
static json_t *request_switch(const struct standby_call *call)
{
    struct wait wait = {.interval_ms = POLL_MS, .silence_ms = call->force ? SETTLE_MS : SILENT_MS};
    struct wait absent = {.interval_ms = 1, .silence_ms = ABSENT_MS};
    json_t *state = NULL;
    double least_age = 1e18;
    struct store_error shown = {""};
    while ((!state || has_role(state, ROLE_IS_STANDBY)) && wait_next(&wait) && wait_next(&absent)) {
        state =
            replace(state, cell_ask(call->home, request_of(call, "standby-promote"), REQUEST_MS));
        const double age = standby_in(state).age_s.s;
        if (standby_in(state).connected.yes)
            wait_heard(&absent);
        const char *reason = or_empty(standby_in(state).reason);
        if (!call->json && reason[0] && strcmp(reason, shown.text) != 0) {
            err_say(&shown, OK, "%s", reason);
            complain("%s", reason);
        }
        if (age < least_age - 1 && !call->force) {
            least_age = age;
            wait_heard(&wait);
        }
    }
    return state;
}

/* The last request may still succeed. Returns `last`, or the state after the promotion. */
static json_t *await_expiry(const struct standby_call *call, json_t *last)
{
    for (struct wait wait = {.interval_ms = POLL_MS, .deadline_ms = EXPIRY_MS};
         !has_role(last, ROLE_IS_PROMOTED) && wait_next(&wait);) {
        json_t *state = state_of(call);
        last = has_role(state, ROLE_IS_PROMOTED) ? replace(last, state) : replace(state, last);
    }
    return last;
}

static json_t *not_switched(const struct standby_call *call, json_t *state)
{
    if (standby_in(state).outdated || standby_in(state).forgotten)
        return replace(state,
                       refusal_new(ERR_CONFLICT, "A planned promotion is impossible (%s). %s",
                                   standby_in(state).text, or_empty(standby_in(state).remedy)));
    if (standby_in(state).connected.yes && standby_in(state).reason)
        return replace(state, refusal_new(ERR_TIMEOUT, "The source has not handed '%s' over: %s",
                                          call->name, or_empty(standby_in(state).reason)));
    if (standby_in(state).connected.yes)
        return replace(state,
                       refusal_new(ERR_TIMEOUT,
                                   "The source has not handed '%s' over (%s). The log of its "
                                   "primary says why; try again.",
                                   call->name, standby_in(state).text));
    return replace(state, refusal_new(ERR_UNREACHABLE,
                                      "A planned promotion needs the cell '%s' (%s). If that is "
                                      "lost: %s",
                                      standby_in(state).cell, standby_in(state).text,
                                      NEXT_COMMAND(call->arguments, .options = {{"--force"}},
                                                   .without = {"--yes"})));
}

/* The name of a replica in that state, in the plan of a rescue; or NULL. */
static const char *replica_in(const json_t *plan, const char *state)
{
    const json_t *rows = json_object_get(plan, "replicas");
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (strcmp(answer_text(json_array_get(rows, i), "state"), state) == 0)
            return answer_text(json_array_get(rows, i), "name");
    return NULL;
}

static json_t *try_rescue(const struct standby_call *call)
{
    json_t *request = request_of(call, "volume-rescue");
    json_object_set_new(request, "force", json_true());
    json_t *plan = cell_ask(call->home, json_copy(request), REQUEST_MS);
    if (!answer_ok(plan) || dry_run(call->arguments))
        return replace(request, plan);
    json_object_set(request, "view", json_object_get(json_object_get(plan, "view"), "number"));
    return replace(plan, cell_ask(call->home, request, REQUEST_MS));
}

/* The anchor's writes conflict with it now and then. */
static json_t *rescue(const struct standby_call *call)
{
    json_t *answer = NULL;
    for (struct wait wait = {.interval_ms = POLL_MS, .deadline_ms = SETTLE_MS}; wait_next(&wait);) {
        answer = replace(answer, try_rescue(call));
        const enum err code = refusal_code(answer);
        if (code != ERR_CONFLICT && code != ERR_BUSY && code != ERR_NO_VIEW)
            break;
    }
    return answer;
}

/* NULL, or a refusal. */
static json_t *await_service(const struct standby_call *call)
{
    for (struct wait wait = {.interval_ms = POLL_MS, .silence_ms = SILENT_MS}; wait_next(&wait);) {
        json_t *volume = cell_ask(call->home, request_of(call, "volume-show"), REQUEST_MS);
        const bool writes = json_get_true(volume, "writes");
        json_decref(volume);
        if (writes)
            return NULL;
    }
    return refusal_new(ERR_TIMEOUT,
                       "'%s' is promoted, but too few of its replicas are ready for writes; see: "
                       "pactfs volume show %s",
                       call->name, call->name);
}

/* Consumes `last`, the state before. */
static int force_promotion(const struct standby_call *call, json_t *last)
{
    json_t *rescued = rescue(call);
    json_t *state = answer_ok(rescued) ? await_service(call) : json_incref(rescued);
    const char *absent =
        replica_in(rescued, "away") ? replica_in(rescued, "away") : replica_in(rescued, "failed");
    if (absent)
        complain("node %s did not take part, so the volume may be older than was shown", absent);
    state = state ? state : state_of(call);
    if (answer_ok(state) && !absent)
        json_object_set(state, "as_of", json_object_get(last, "as_of"));
    json_decref(rescued);
    json_decref(last);
    return print_state(call, state);
}

/* `outcome` follows the volume's name. */
static int finish_switch(const struct standby_call *call, const char *outcome)
{
    json_t *refusal = await_service(call);
    json_t *state = refusal ? refusal : reverse(call);
    if (!call->json)
        printf("'%s' %s\n"
               "mounts of the old cell wait, unless their machine has joined this one\n",
               call->name, outcome);
    if (!refusal && !answer_ok(state))
        json_object_set_new(state, "error",
                            json_sprintf("The volume is promoted, but has no standby. %s Then: "
                                         "pactfs standby rejoin %s",
                                         answer_text(state, "error"), call->name));
    return print_state(call, state);
}

/* Consumes `state`. */
static int rehearse(const struct standby_call *call, json_t *state)
{
    json_t *answer =
        call->force ? rescue(call)
        : !standby_in(state).connected.yes
            ? not_switched(call, json_incref(state))
            : cell_ask(call->home,
                       dry_run_request(call->arguments, request_of(call, "standby-promote")),
                       REQUEST_MS);
    const int code = dry_run_report(call->arguments, answer, "promote the standby of '%s' (%s)",
                                    call->name, standby_in(state).text);
    json_decref(state);
    return code;
}

/* Even with --force, a source that answers gets the chance to hand over. */
static int promote(const struct standby_call *call)
{
    json_t *state = state_of(call);
    if (has_role(state, ROLE_IS_SOURCE))
        state = replace(state, refusal_new(ERR_INVAL,
                                           "This cell already serves '%s', so nothing was changed. "
                                           "The same command in the cell '%s', which has the "
                                           "standby, moves the volume there, and so reverses an "
                                           "earlier promotion.",
                                           call->name, standby_in(state).cell));
    if (has_role(state, ROLE_IS_SPLIT))
        state = replace(state, refusal_new(ERR_INVAL, "This cell is no standby. %s",
                                           or_empty(standby_in(state).remedy)));
    if (has_role(state, ROLE_IS_FORMER))
        state = replace(state, refusal_new(ERR_INVAL, "This cell is no standby yet. %s",
                                           or_empty(standby_in(state).remedy)));
    if (is_no(standby_in(state).forced) && !dry_run(call->arguments)) {
        json_decref(state); /* an earlier command was interrupted, or the cell was restored */
        return finish_switch(call, "was promoted earlier");
    }
    if (!has_role(state, ROLE_IS_STANDBY))
        return print_state(call, state);
    if (dry_run(call->arguments))
        return rehearse(call, state);
    if (call->force &&
        !confirmed(call->arguments,
                   "the source's last changes to '%s' may be missing after the promotion",
                   call->name)) {
        json_decref(state);
        return EXIT_FAILED;
    }
    json_t *after =
        call->force && !standby_in(state).connected.yes ? json_incref(state) : request_switch(call);
    if (call->force && !has_role(after, ROLE_IS_PROMOTED))
        return force_promotion(call,
                               answer_ok(after) ? replace(state, after) : replace(after, state));
    json_decref(state);
    after = await_expiry(call, after);
    if (!has_role(after, ROLE_IS_PROMOTED))
        return print_answer(answer_ok(after) ? not_switched(call, after) : after);
    json_decref(after);
    return finish_switch(call, "is promoted, and nothing was lost");
}

/* --- delete --- */

/* The record of the standby is all by which a promoted cell can stop this one. */
static bool may_be_promoted(const json_t *state)
{
    return has_role(state, ROLE_IS_SOURCE) && !standby_in(state).connected.yes &&
           !standby_in(state).forgotten;
}

/* A refusal, or NULL. */
static json_t *check_deletion(const struct standby_call *call, const json_t *state)
{
    if (!may_be_promoted(state))
        return NULL;
    if (!call->force)
        return refusal_new(
            ERR_UNREACHABLE,
            "The standby in the cell '%s' does not answer, and may have been promoted. If you "
            "deleted it then, both cells would serve '%s', and diverge. Repeat the command when "
            "that cell answers. If it is lost, or you know that it was not promoted: %s",
            standby_in(state).cell, call->name,
            NEXT_COMMAND(call->arguments, .options = {{"--force"}}));
    complain("warning: the standby in the cell '%s' does not answer. If it was promoted, both "
             "cells will serve '%s'. `doctor` reports that when the cells meet",
             standby_in(state).cell, call->name);
    return NULL;
}

static int delete_standby(const struct standby_call *call)
{
    json_t *state = call->force
                        ? cell_ask(call->home, request_of(call, "standby-state"), REQUEST_MS)
                        : await_contact(call, ABSENT_MS);
    if (!answer_ok(state) && !call->force)
        return print_answer(state);
    const bool warned = may_be_promoted(state);
    json_t *refusal = replace(state, check_deletion(call, state));
    if (refusal)
        return print_answer(refusal);
    if (!confirmed(call->arguments, "this deletes the standby of '%s'", call->name))
        return EXIT_FAILED;
    json_t *request = request_of(call, "standby-delete");
    json_object_set_new(request, "force", json_boolean(call->force));
    json_t *answer = cell_ask(call->home, dry_run_request(call->arguments, request), REQUEST_MS);
    if (dry_run(call->arguments))
        return dry_run_report(call->arguments, answer, "delete the standby of '%s'", call->name);
    if (warned && answer_ok(answer))
        json_object_set_new(answer, "may_be_promoted", json_true());
    if (call->json || !answer_ok(answer))
        return print_answer(answer);
    if (json_get_true(answer, "dismissed"))
        printf("this cell no longer warns that the cell '%s' serves '%s' too\n",
               answer_text(answer, "cell"), call->name);
    else if (json_get_true(answer, "discarded"))
        printf("this cell's replicas of '%s' are deleted\n", call->name);
    else
        printf("'%s' has no standby in the cell '%s' any more\n", call->name,
               answer_text(answer, "cell"));
    json_decref(answer);
    return EXIT_DONE;
}

int command_standby_create(const struct arguments *arguments)
{
    return run_in_cell(arguments, create);
}

int command_standby_list(const struct arguments *arguments)
{
    return run_in_cell(arguments, list);
}

int command_standby_show(const struct arguments *arguments)
{
    return run_in_cell(arguments, show);
}

int command_standby_promote(const struct arguments *arguments)
{
    return run_in_cell(arguments, promote);
}

int command_standby_rejoin(const struct arguments *arguments)
{
    return run_in_cell(arguments, rejoin);
}

int command_standby_delete(const struct arguments *arguments)
{
    return run_in_cell(arguments, delete_standby);
}
