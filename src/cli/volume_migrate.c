/* SPDX-License-Identifier: MIT
 *
 * volume_migrate.c: see volume_migrate.h. The command introduces the two cells to each other, and
 * then only watches.
 */
#include "cli/volume_migrate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/next_command.h"
#include "admin/wait.h"
#include "backup/backup.h"
#include "cli/cli.h"
#include "cli/volume.h"
#include "cli/volume_move.h"
#include "core/base/assert.h"
#include "core/registry/invitation.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "node/cell/migration/migration.h"
#include "node/discovery/pointer.h"
#include "node/discovery/ring_peer.h"

#define REQUEST_MS 20000
#define SHOWN_MAX  512u
#define POLL_MS    100
#define SILENT_S   60u /* without an answer, or without a new cell, the command gives up watching */
#define BAR        "####################"

struct moving {
    const struct arguments *arguments;
    const struct cell_home *home;
    struct invitation invitation;
    json_t *offer, *place; /* what the old cell and the new cell have answered */
    const char *name, *uuid, *cell;
    uint64_t ticket;
    enum migration_purpose purpose;
    bool returns; /* to the cell before a promotion, which gives no code */
    bool json;
};

/* --- codes --- */

bool volume_is_code(const char *code)
{
    return strncasecmp(code + strspn(code, " \t\r\n"), MIGRATION_CODE_PREFIX,
                       sizeof MIGRATION_CODE_PREFIX - 1) == 0;
}

int volume_print_code(const struct arguments *arguments, json_t *answer)
{
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("%s\n", answer_text(answer, "code"));
    if (isatty(STDOUT_FILENO))
        printf("\nThe code admits one volume. Run this in the cell that has it:\n\n"
               "  pactfs volume move NAME --to CODE\n");
    json_decref(answer);
    return EXIT_DONE;
}

/* NULL, or a refusal. */
static json_t *read_code(struct moving *moving)
{
    struct invitation_fault fault = {"--to takes the code that pactfs invite --volume prints in "
                                     "the new cell; it begins with " MIGRATION_CODE_PREFIX};
    char *text = read_invitation(option_value(moving->arguments, "--to"));
    bool good = text && volume_is_code(text) &&
                invitation_parse(bytes_from(strchr(text, '-')), &moving->invitation, &fault) == OK;
    free(text);
    return good ? NULL : json_refusal(ERR_USAGE, fault.text);
}

/* --- asking the cells; both consume the request --- */

/* Returns `request`. */
static json_t *with_purpose(const struct moving *moving, json_t *request)
{
    if (moving->purpose == MIGRATION_STANDBY)
        json_object_set_new(request, "standby", json_true());
    return request;
}

static json_t *ask_source(const struct moving *moving, const char *name, json_t *request)
{
    json_object_set_new(request, "request", json_string(name));
    json_object_set_new(request, "volume", json_string(moving->uuid ? moving->uuid : moving->name));
    return cell_ask(moving->home, request, REQUEST_MS);
}

static json_t *ask_target(const struct moving *moving, json_t *request)
{
    const struct invitation *invitation = &moving->invitation;
    struct ring_peer_call call = {.request = request, .timeout_ms = REQUEST_MS, .trusted = true};
    struct store_error error = {""}, why;
    json_object_set_new(request, "request", json_string("volume-admit"));
    json_object_set_new(request, "secret",
                        ring_hex((struct bytes){invitation->secret, sizeof invitation->secret}));
    json_object_set(with_purpose(moving, request), "offer", moving->offer);
    if (moving->returns)
        json_object_set_new(request, "returns", json_true());
    call.to.address_count = invitation->address_count;
    memcpy(call.to.addresses, invitation->addresses, sizeof call.to.addresses);
    memcpy(call.to.fingerprint, invitation->fingerprint, sizeof call.to.fingerprint);
    json_t *answer = ring_peer_ask(&call, &error);
    if (answer)
        return answer;
    err_say(&why, ERR_UNREACHABLE, "The %s cell does not answer: %.400s",
            moving->returns ? "old" : "new", error.text);
    return json_refusal(ERR_UNREACHABLE, why.text);
}

/* --- the beginning: each step returns NULL, or a refusal --- */

/* It stands in for the code. No third cell may see its secret. */
static json_t *take_way_back(struct moving *moving)
{
    const json_t *way = json_object_get(moving->offer, "way_back");
    struct invitation *invitation = &moving->invitation;
    struct ring_location cell;
    const bool takes = moving->returns && pointer_read(json_object_get(way, "cell"), &cell) &&
                       record_uuid(answer_text(way, "secret"), invitation->secret);
    if (takes) {
        invitation->address_count = cell.address_count;
        memcpy(invitation->addresses, cell.addresses, sizeof cell.addresses);
        memcpy(invitation->fingerprint, cell.fingerprint, sizeof cell.fingerprint);
    }
    json_object_del(moving->offer, "way_back");
    if (takes || !moving->returns)
        return NULL;
    return refusal_new(ERR_NOENT,
                       "The volume '%s' was not promoted. To give it a standby: pactfs standby "
                       "create %s --to CODE",
                       moving->name, moving->name);
}

static json_t *check_cells(struct moving *moving)
{
    moving->offer = ask_source(moving, "migration-offer", with_purpose(moving, json_object()));
    json_t *refusal = answer_ok(moving->offer) ? take_way_back(moving) : json_incref(moving->offer);
    if (refusal)
        return refusal;
    moving->name = answer_text(moving->offer, "name");
    moving->uuid = answer_text(json_object_get(moving->offer, "source"), "volume");
    moving->place = ask_target(moving, json_pack("{s:b}", "check", 1));
    moving->cell = answer_text(json_object_get(moving->place, "target"), "name");
    return answer_ok(moving->place) ? NULL : json_incref(moving->place);
}

static json_t *refuse_stranded(const struct moving *moving, json_t *stranded, bool unsafe)
{
    for (size_t i = 0; i < json_array_size(stranded) && !moving->json; i++) {
        const json_t *client = json_array_get(stranded, i);
        complain("%s: %s", answer_text(client, "machine"), answer_text(client, "why"));
    }
    json_t *refusal = refusal_new(
        ERR_BUSY, "'%s' was not moved: these machines use it, and could not follow it. %s",
        moving->name,
        unsafe ? "Fix that, and repeat the command."
               : "Fix that, and repeat the command. With --force the volume moves anyway, "
                 "and their programs wait.");
    json_object_set(refusal, "stranded", stranded);
    return refusal;
}

static json_t *check_clients(const struct moving *moving)
{
    bool force = option_given(moving->arguments, "--force"), unsafe = false;
    json_t *request = json_copy(moving->place);
    json_object_set_new(request, "force", json_boolean(force));
    json_t *answer = ask_source(moving, "migration-poll", request), *refusal = NULL;
    json_t *stranded = json_object_get(answer, "stranded");
    if (!answer_ok(answer))
        return answer;
    for (size_t i = 0; i < json_array_size(stranded); i++)
        unsafe = unsafe || json_get_true(json_array_get(stranded, i), "unsafe");
    if (unsafe || (!force && json_array_size(stranded)))
        refusal = refuse_stranded(moving, stranded, unsafe);
    json_decref(answer);
    return refusal;
}

/* Cancels the move, and adds the outcome to `refusal`. */
static json_t *take_back(const struct moving *moving, json_t *refusal)
{
    json_t *answer = ask_source(
        moving, moving->purpose == MIGRATION_MOVE ? "migration-cancel" : "standby-delete",
        json_object());
    json_object_set_new(refusal, "error",
                        answer_ok(answer)
                            ? json_sprintf("%s The volume stays in the cell '%s'.",
                                           answer_text(refusal, "error"), moving->home->file.name)
                            : json_sprintf("%s The move could not be cancelled either; see: pactfs "
                                           "volume show %s",
                                           answer_text(refusal, "error"), moving->name));
    json_decref(answer);
    return refusal;
}

static json_t *begin(struct moving *moving)
{
    json_t *request = json_copy(moving->place);
    json_object_set(request, "revision", json_object_get(moving->offer, "revision"));
    json_object_set_new(request, "prove",
                        json_boolean(moving->purpose == MIGRATION_MOVE &&
                                     !option_given(moving->arguments, "--force")));
    json_t *begun = ask_source(moving, "migration-begin", with_purpose(moving, request));
    if (!answer_ok(begun))
        return begun;
    moving->ticket = answer_number(begun, "ticket");
    json_object_set(begun, "replicas", json_object_get(moving->place, "replicas"));
    json_t *answer = ask_target(moving, begun);
    if (!answer_ok(answer))
        return take_back(moving, answer);
    json_decref(answer);
    return NULL;
}

json_t *volume_begin_standby(const struct arguments *arguments, const struct cell_home *home,
                             const char *name)
{
    struct moving moving = {.arguments = arguments,
                            .home = home,
                            .name = name,
                            .purpose = MIGRATION_STANDBY,
                            .returns = !option_given(arguments, "--to")};
    json_t *refusal = moving.returns ? NULL : read_code(&moving);
    refusal = refusal ? refusal : check_cells(&moving);
    refusal = refusal ? refusal : begin(&moving);
    json_decref(moving.offer);
    json_decref(moving.place);
    return refusal;
}

/* --- watching --- */

static void show_progress(const struct migration_report *state, char last[SHOWN_MAX])
{
    char line[SHOWN_MAX + 100], done[32], total[32];
    uint64_t bytes = state->bytes.n, all = state->live_bytes.n;
    bool held = state->stalled.yes || state->blocked.known;
    const char *phase = held ? state->text : state->phase.text;
    int width = (int)strlen(BAR), full = all ? (int)(bytes * (uint64_t)width / all) : width;
    snprintf(line, sizeof line, "[%-*.*s] %.500s: %s of %s", width, full, BAR, phase,
             print_bytes(bytes, done, sizeof done), print_bytes(all, total, sizeof total));
    if (isatty(STDERR_FILENO))
        backup_progress(line);
    else if (strncmp(phase, last, SHOWN_MAX - 1) != 0)
        fprintf(stderr, "%s\n", phase);
    snprintf(last, SHOWN_MAX, "%s", phase);
}

/* `state`: the last one that was seen, which may be unknown. */
static json_t *outcome(const struct moving *moving, enum move_phase phase,
                       const struct migration_report *state)
{
    const char *here = moving->home->file.name;
    bool moved = phase == MOVE_IS_DONE, imports = phase == MOVE_IS_IMPORTING;
    bool left = moved || imports || phase == MOVE_IS_DECIDED;
    bool stays = phase == MOVE_IS_CANCELLED;
    struct store_error why;
    if (stays)
        err_say(&why, ERR_CONFLICT, "The move was cancelled; '%s' stays in the cell '%s'.",
                moving->name, here);
    else if (imports)
        err_say(&why, ERR_TIMEOUT,
                "'%s' has left for the cell '%s', which still needs chunks from here, and makes no "
                "progress. Keep this cell running. The move continues without this command; see: "
                "pactfs where %s",
                moving->name, moving->cell, moving->name);
    else if (left)
        err_say(&why, ERR_TIMEOUT,
                "'%s' has left for the cell '%s', which has all its data, but has not confirmed "
                "that it serves. It will once it reaches this cell; see: pactfs where %s",
                moving->name, moving->cell, moving->name);
    else
        err_say(
            &why, ERR_TIMEOUT,
            "The move has made no progress for %u s. When last seen, '%s' was in the cell '%s'. "
            "The move continues without this command; see: pactfs volume show %s",
            SILENT_S, moving->name, here, moving->name);
    json_t *answer = moved ? json_pack("{s:b}", "ok", 1)
                           : json_refusal(stays ? ERR_CONFLICT : ERR_TIMEOUT, why.text);
    if (imports && state->remedy)
        json_object_set_new(
            answer, "error",
            json_sprintf(
                "'%s' has %s. Keep this cell running; the move continues without this command. %s",
                moving->name, state->text, state->remedy));
    json_t *more = json_pack("{s:b, s:s, s:s, s:s, s:s, s:s}", "moved", moved, "volume",
                             moving->name, "uuid", moving->uuid, "from", here, "to", moving->cell,
                             "cell", left ? moving->cell : here);
    json_object_update(answer, more);
    json_decref(more);
    return answer;
}

static json_t *give_up(const struct moving *moving, const struct migration_report *state)
{
    json_t *refusal =
        take_back(moving, refusal_new(ERR_BUSY, "The move was given up while it waited for %s. %s",
                                      state->blocked.text, state->blocked.remedy));
    json_auto_t *whereabouts = outcome(moving, MOVE_IS_CANCELLED, state);
    json_object_update_missing(refusal, whereabouts);
    json_object_set_new(refusal, "blocked", REPORT_WRITE(blocked_report, &state->blocked));
    return refusal;
}

static json_t *watch(const struct moving *moving)
{
    LOCAL_ARENA(arena);
    json_auto_t *kept = NULL; /* `last` points into it */
    struct migration_report last = {.known = false};
    enum move_phase phase = move_phase_unknown;
    char shown[SHOWN_MAX] = "";
    struct wait wait = {.interval_ms = POLL_MS, .silence_ms = SILENT_S * UINT64_C(1000)};
    while (phase != MOVE_IS_DONE && phase != MOVE_IS_CANCELLED && !last.blocked.overdue.yes &&
           wait_next(&wait)) {
        json_auto_t *answer = ask_source(moving, "migration-state", json_object());
        struct migration_report seen;
        const struct migration_report *state =
            REPORT_READ(migration_report, json_object_get(answer, "migration"), &arena, &seen);
        if (state->direction.is != DIRECTION_OUT || state->ticket.n < moving->ticket)
            continue;
        phase = state->ticket.n == moving->ticket ? state->phase.is : MOVE_IS_CANCELLED;
        if (state->ticket.n != moving->ticket)
            continue;
        json_decref(kept);
        kept = json_incref(answer);
        last = *state;
        if (!state->stalled.yes || state->blocked.known)
            wait_heard(&wait);
        if (state->bytes.known && !moving->json)
            show_progress(state, shown);
    }
    backup_progress(NULL);
    return last.blocked.overdue.yes ? give_up(moving, &last) : outcome(moving, phase, &last);
}

/* --- the command --- */

/* Unlike the usual document of an error, this one says where the volume is. Consumes `answer`. */
static int print_failure(json_t *answer)
{
    const int code = complain_answer(answer);
    json_object_set_new(answer, "exit_code", json_integer(code));
    print_json(answer);
    return code;
}

static int move_to_cell(struct moving *moving)
{
    json_t *answer = read_code(moving);
    answer = answer ? answer : check_cells(moving);
    answer = answer ? answer : check_clients(moving);
    if (dry_run(moving->arguments))
        return dry_run_report(
            moving->arguments, answer, "move '%s' to the cell '%s'%s", moving->name, moving->cell,
            json_get_true(moving->offer, "versions") ? "; old versions of files may not follow"
                                                     : "");
    if (!answer && json_get_true(moving->offer, "versions") &&
        !confirmed(moving->arguments,
                   "the new cell gets the files and snapshots of '%s', but old versions of files "
                   "only if all nodes of both cells run release 0.7 or later",
                   moving->name))
        return EXIT_FAILED;
    answer = answer ? answer : begin(moving);
    if (!answer && !moving->json)
        say_hint("moving '%s' to the cell '%s'. The move continues if you end this command.\n"
                 "To stop it: pactfs volume move %s --cancel\n",
                 moving->name, moving->cell, moving->name);
    fflush(stdout);
    answer = answer ? answer : watch(moving);
    if (moving->json && json_is_false(json_object_get(answer, "moved")))
        return print_failure(answer);
    if (moving->json || !answer_ok(answer))
        return print_answer(answer);
    printf("'%s' has moved to the cell '%s'; mounts follow it, also those of %s/%s\n", moving->name,
           moving->cell, moving->home->file.name, moving->name);
    json_decref(answer);
    return EXIT_DONE;
}

static int cancel(const struct moving *moving)
{
    bool force = option_given(moving->arguments, "--force");
    json_t *request = json_pack("{s:s, s:s, s:b}", "request", "migration-cancel", "volume",
                                moving->name, "force", force);
    json_t *answer =
        cell_ask(moving->home, dry_run_request(moving->arguments, request), REQUEST_MS);
    if (refusal_code(answer) == ERR_NOENT || refusal_code(answer) == ERR_NOTSUP) {
        json_decref(answer);
        return volume_move(moving->arguments, moving->home);
    }
    if (dry_run(moving->arguments))
        return dry_run_report(moving->arguments, answer, "%s '%s'",
                              json_get_true(answer, "discarded") ? "discard what has arrived of"
                                                                 : "cancel the move of",
                              moving->name);
    if (moving->json || !answer_ok(answer))
        return print_answer(answer);
    if (json_get_true(answer, "discarded"))
        printf("what had arrived of '%s' is discarded\n", moving->name);
    else
        printf("the move is cancelled; '%s' stays in the cell '%s'\n", moving->name,
               moving->home->file.name);
    json_decref(answer);
    return EXIT_DONE;
}

int volume_migrate(const struct arguments *arguments, const struct cell_home *home)
{
    struct moving moving = {.arguments = arguments,
                            .home = home,
                            .name = arguments->words[0],
                            .json = option_given(arguments, "--json")};
    bool to_cell = option_given(arguments, "--to"), cancels = option_given(arguments, "--cancel");
    bool nodes = arguments->words[1] || option_given(arguments, "--from");
    if ((to_cell && (nodes || cancels)) || (nodes && option_given(arguments, "--force"))) {
        complain("a move to another cell takes no node, and no --cancel: %s",
                 NEXT_COMMAND(arguments, .words = {[1] = NO_WORD}, .options = {{"--to", "CODE"}},
                              .without = {"--from", "--cancel"}));
        return EXIT_USAGE;
    }
    if (arguments->words[1] && volume_is_code(arguments->words[1])) {
        complain("a code comes after --to: %s",
                 NEXT_COMMAND(arguments, .words = {[1] = NO_WORD}, .options = {{"--to", "CODE"}}));
        return EXIT_USAGE;
    }
    if (!record_name_sound(moving.name) || (!to_cell && (nodes || !cancels)))
        return volume_move(arguments, home);
    int code = to_cell ? move_to_cell(&moving) : cancel(&moving);
    json_decref(moving.offer);
    json_decref(moving.place);
    return code;
}
