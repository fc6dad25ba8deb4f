/* SPDX-License-Identifier: MIT
 *
 * volume_move.c: see volume_move.h. The cell carries out a move by itself; the command only
 * records it, and watches.
 */
#include "cli/volume_move.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/next_command.h"
#include "admin/volume_state.h"
#include "admin/wait.h"
#include "backup/backup.h"
#include "cli/volume.h"
#include "core/cell/assignment.h"
#include "core/contract/traits.h"
#include "core/wire/features.h"
#include "io/json.h"
#include "node/volume_health.h"

#define REQUEST_MS   60000
#define HAND_OVER_MS 30000u /* of attempts that fail for a passing reason */
#define AGAIN_MS     500u
#define BAR          "####################"

/* --- progress --- */

static void draw_bar(const struct move_report *move)
{
    char line[400], words[256];
    const uint64_t done = move->bytes.n, total = move->total_bytes.n;
    int width = (int)strlen(BAR), full = 0;
    if (move->phase.is == MOVE_IS_SWITCHING || (total && done >= total))
        full = width;
    else if (total)
        full = (int)((double)width * (double)done / (double)total);
    snprintf(line, sizeof line, "[%-*.*s] %s", width, full, BAR, move_words(move, words));
    backup_progress(line);
}

void volume_move_progress(const json_t *json)
{
    static char last[256];
    char words[256];
    LOCAL_ARENA(arena);
    const struct move_report *move = REPORT_OF(move_report, json, &arena);
    const char *phase = move->waits_for ? move->waits_for : move->phase.text;
    if (!move->known)
        backup_progress(NULL);
    else if (isatty(STDERR_FILENO))
        draw_bar(move);
    else if (strncmp(phase, last, sizeof last - 1) != 0)
        fprintf(stderr, "%s\n", move_words(move, words));
    snprintf(last, sizeof last, "%s", phase);
}

/* --- watching --- */

struct watch {
    const struct arguments *arguments;
    const struct cell_home *home;
    const char *name, *uuid;
    const json_t *move; /* as it was recorded */
    uint64_t revision;  /* reports of older records do not show it yet */
    json_t *blocked;    /* what it waited for in the end, or NULL */
    char shown[400];    /* the reason that was printed last */
    bool json;
};

static void show_reason(struct watch *watch, const char *text)
{
    if (text[0] && strncmp(text, watch->shown, sizeof watch->shown - 1) != 0) {
        backup_progress(NULL);
        fprintf(stderr, "%s\n", hint_sentence(text));
    }
    snprintf(watch->shown, sizeof watch->shown, "%s", text);
}

static enum operation_state judge_move(void *ctx, const json_t *answer)
{
    LOCAL_ARENA(arena);
    struct watch *watch = ctx;
    const struct volume_report *volume = REPORT_OF(volume_report, answer, &arena);
    const struct move_report *move = &volume->move,
                             *own = REPORT_OF(move_report, watch->move, &arena);
    if (volume->revision.n < watch->revision)
        return OPERATION_SILENT;
    const bool ended = strcmp(move->from, own->from) != 0 || strcmp(move->to, own->to) != 0;
    /* `blocked` outlasts the move by seconds. */
    if (volume->blocked.known || (!ended && move->phase.is != MOVE_IS_CANCELLING)) {
        json_decref(watch->blocked);
        watch->blocked = json_incref(json_object_get(answer, "blocked"));
    }
    if (ended)
        return OPERATION_ENDED;
    if (!watch->json) {
        show_reason(watch, or_empty(move->reason));
        volume_move_progress(json_object_get(answer, "move"));
    }
    return OPERATION_RUNS;
}

/* The first report without the move, or a refusal; the caller's. */
static json_t *await_end(struct watch *watch)
{
    char hint[RECORD_NAME_MAX + 32];
    snprintf(hint, sizeof hint, "pactfs volume show %s", watch->name);
    const struct operation move = {.request = cell_request("volume-show", "volume", watch->uuid),
                                   .judge = judge_move,
                                   .ctx = watch,
                                   .begun = true,
                                   .quiet = true,
                                   .hint = hint};
    return cell_await(watch->home, &move);
}

static bool has_replica(const json_t *volume, const json_t *node)
{
    const json_t *replicas = json_object_get(volume, "replicas");
    for (size_t i = 0; i < json_array_size(replicas); i++)
        if (json_equal(json_object_get(json_array_get(replicas, i), "name"), node))
            return true;
    return false;
}

/* "beta, gamma, delta (primary)"; adds "replicas" and "primary" to `result`. */
static void describe_replicas(const json_t *volume, json_t *result, struct text *words)
{
    const json_t *replicas = json_object_get(volume, "replicas");
    uint64_t primary = answer_number(json_object_get(volume, "view"), "primary");
    json_t *names = json_array();
    for (size_t i = 0; i < json_array_size(replicas); i++) {
        const json_t *replica = json_array_get(replicas, i);
        text_add(words, "%s%s%s", i ? ", " : "", answer_text(replica, "name"),
                 answer_number(replica, "node") == primary ? " (primary)" : "");
        json_array_append_new(names, json_string(answer_text(replica, "name")));
    }
    json_object_set_new(result, "primary", json_number(primary));
    json_object_set_new(result, "replicas", names);
}

static int print_outcome(const struct watch *watch, const json_t *volume, bool cancels)
{
    json_t *from = json_object_get(watch->move, "from"), *to = json_object_get(watch->move, "to");
    bool moved = has_replica(volume, to) && !has_replica(volume, from);
    json_t *result = json_pack("{s:b, s:O, s:O}", "moved", moved, "from", from, "to", to);
    struct text where = {0};
    describe_replicas(volume, result, &where);
    struct store_error why;
    enum err err = OK;
    if (answer_number(volume, "deleted"))
        err = err_say(&why, ERR_NO_VOLUME, "'%s' was deleted during the move.", watch->name);
    else if (!moved && !cancels && watch->blocked)
        err = err_say(&why, ERR_CONFLICT,
                      "The move was given up or cancelled while it waited for %.200s. %s The "
                      "replicas of '%s' are on %s. To try again: %s",
                      answer_text(watch->blocked, "text"), answer_text(watch->blocked, "remedy"),
                      watch->name, text_string(&where), NEXT_COMMAND(watch->arguments));
    else if (!moved && !cancels)
        err = err_say(&why, ERR_CONFLICT,
                      "The move was cancelled, or given up because %s was lost or the volume's "
                      "placement changed. The replicas of '%s' are on %s.",
                      json_string_value(to), watch->name, text_string(&where));
    json_t *answer = err == OK ? json_pack("{s:b}", "ok", 1) : json_refusal(err, why.text);
    json_object_update(answer, result);
    int code = EXIT_DONE;
    if (watch->json || !answer_ok(answer))
        code = print_answer(json_incref(answer));
    else if (cancels)
        printf("the move is cancelled; the replicas of '%s' are on %s\n", watch->name,
               text_string(&where));
    else
        printf("'%s' has moved from %s to %s; its replicas are on %s\n", watch->name,
               json_string_value(from), json_string_value(to), text_string(&where));
    json_decref(answer);
    json_decref(result);
    text_free(&where);
    return code;
}

static bool has_unknown_version(const json_t *answer)
{
    const json_t *nodes = json_object_get(answer, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (strcmp(answer_text(json_array_get(nodes, i), "version"), "unknown") == 0)
            return true;
    return false;
}

/* A node that has just joined registers its version a moment later. */
static json_t *nodes_with_versions(const struct cell_home *home)
{
    json_t *answer = NULL;
    for (struct wait wait = {.interval_ms = 100, .deadline_ms = CELL_ASK_MS};
         (!answer || has_unknown_version(answer)) && wait_next(&wait);) {
        if (wait_announce(&wait, 1000))
            (void)complain("waiting for a new node to report its version");
        json_decref(answer);
        answer = cell_ask(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
    }
    return answer;
}

/* A state transfer from or to a node of the previous release omits them. NULL: they follow. */
static const char *why_versions_may_be_lost(const struct cell_home *home, const json_t *volume)
{
    struct contract contract;
    struct store_error why;
    if (!volume_contract(volume, &contract) || contract.versions == VERSIONS_NONE ||
        contract_offers(&contract, FEATURE_MOVE, "", &why) != OK || json_object_get(volume, "move"))
        return NULL;
    json_auto_t *answer = nodes_with_versions(home);
    if (!answer_ok(answer) || has_unknown_version(answer))
        return "the version of some node is not known (see: pactfs node list)";
    const json_t *nodes = json_object_get(answer, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (!wire_has((uint32_t)answer_number(json_array_get(nodes, i), "wire_version"),
                      WIRE_FEATURE_COPIED_VERSIONS))
            return "not all nodes are upgraded";
    return NULL;
}

/* Sends `request`, which it consumes, and waits for the end of the move. */
static int relocate(const struct arguments *arguments, const struct cell_home *home,
                    const json_t *volume, json_t *request)
{
    bool cancels = json_get_true(request, "cancel");
    json_object_set_new(request, "request", json_string("volume-relocate"));
    json_object_set(request, "volume", json_object_get(volume, "uuid"));
    json_t *answer = cell_ask(home, dry_run_request(arguments, request), REQUEST_MS);
    const json_t *move = json_object_get(answer, "move");
    if (dry_run(arguments))
        return dry_run_report(arguments, answer, "%s the replica on %s to %s%s",
                              cancels ? "stop moving" : "move", answer_text(move, "from"),
                              answer_text(move, "to"),
                              cancels || !why_versions_may_be_lost(home, volume)
                                  ? ""
                                  : "; old versions of files may not follow");
    if (!answer_ok(answer))
        return print_answer(answer);
    struct watch watch = {.arguments = arguments,
                          .home = home,
                          .name = answer_text(volume, "name"),
                          .uuid = answer_text(volume, "uuid"),
                          .move = json_object_get(answer, "move"),
                          .revision = answer_number(answer, "revision"),
                          .json = option_given(arguments, "--json")};
    if (!watch.json && !cancels)
        say_hint("moving '%s' from %s to %s. The move continues if you end this command.\n"
                 "To stop it: pactfs volume move %s --cancel\n",
                 watch.name, answer_text(watch.move, "from"), answer_text(watch.move, "to"),
                 watch.name);
    fflush(stdout);
    json_t *end = await_end(&watch);
    volume_move_progress(NULL);
    int code =
        answer_ok(end) ? print_outcome(&watch, end, cancels) : print_answer(json_incref(end));
    json_decref(end);
    json_decref(watch.blocked);
    json_decref(answer);
    return code;
}

/* --- the command --- */

static void show_blocked(const json_t *blocked)
{
    json_t *move =
        json_pack("{s:s, s:s}", "phase", "waiting", "waits_for", answer_text(blocked, "text"));
    volume_move_progress(move);
    json_decref(move);
}

/* The primary gives up after `failover`, because programs wait meanwhile. The target may have to
 * catch up first, or an election may be under way. The primary may also fail during the wait. */
static bool may_pass(const json_t *answer, const struct wait *wait)
{
    return refusal_code(answer) == ERR_TIMEOUT ||
           (wait->rounds > 1 && refusal_is_transient(answer)) ||
           (refusal_code(answer) == ERR_MOVED && !json_object_get(answer, "migration"));
}

/* The primary cannot tell this command's attempts from those of an earlier move. */
static bool is_overdue(const json_t *volume, const json_t *blocked, const struct wait *wait)
{
    const uint64_t age_ns = (wait->round_ms - wait->began_ms) * UINT64_C(1000000);
    struct contract contract;
    return json_get_true(blocked, "overdue") &&
           (!volume_contract(volume, &contract) || age_ns > assignment_deadline_ns(&contract));
}

static json_t *ask_hand_over(const struct arguments *arguments, const struct cell_home *home,
                             const json_t *volume, json_t *to)
{
    const char *name = arguments->words[0];
    struct wait wait = {.interval_ms = AGAIN_MS, .silence_ms = HAND_OVER_MS};
    json_t *answer = NULL;
    while (wait_next(&wait)) {
        json_decref(answer);
        json_t *request =
            json_pack("{s:s, s:s, s:O}", "request", "volume-move", "volume", name, "to", to);
        answer = cell_ask(home, request, REQUEST_MS);
        const json_t *blocked = json_object_get(answer, "blocked");
        if (blocked ? is_overdue(volume, blocked, &wait) : !may_pass(answer, &wait))
            break;
        if (blocked)
            wait_heard(&wait);
        if (blocked && !option_given(arguments, "--json"))
            show_blocked(blocked);
    }
    volume_move_progress(NULL);
    return answer;
}

/* The primary's report shows what candidate_may_lead would refuse there. */
static int try_hand_over(const struct arguments *arguments, const json_t *volume, const json_t *to)
{
    LOCAL_ARENA(arena);
    const struct volume_report *report = REPORT_OF(volume_report, volume, &arena);
    const char *node = arguments->words[1];
    struct store_error why;
    struct contract contract;
    enum err err = report_contract(report, &contract)
                       ? contract_offers(&contract, FEATURE_MOVE, report->name, &why)
                       : OK;
    EACH_ROW (replica, report->replicas) {
        if (err != OK || replica->node != json_integer_value(to))
            continue;
        if (replica->witness.yes)
            err = err_say(&why, ERR_INVAL,
                          "%s is a witness of '%s': it votes, and has no data, so it cannot be the "
                          "primary.",
                          node, report->name);
        else if (replica->part.is == PLAYS_AWAY || replica->part.is == PLAYS_JOINING)
            err = err_say(&why, ERR_INVAL,
                          "The replica of '%s' on %s is %s, so it cannot be the primary now.",
                          report->name, node, replica->part.text);
    }
    return dry_run_report(arguments, err == OK ? NULL : json_refusal(err, why.text),
                          "make %s the primary of '%s'", node, arguments->words[0]);
}

static int hand_over(const struct arguments *arguments, const struct cell_home *home,
                     const json_t *volume, json_t *to)
{
    const char *name = arguments->words[0];
    if (dry_run(arguments))
        return try_hand_over(arguments, volume, to);
    json_t *answer = ask_hand_over(arguments, home, volume, to);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    printf("the primary of '%s' is on %s now\n", name, arguments->words[1]);
    if (json_is_false(json_object_get(answer, "recorded")))
        complain("the registry has not recorded this choice, so balancing may move the primary "
                 "again. Repeat the command when the registry answers.");
    json_decref(answer);
    return EXIT_DONE;
}

static bool accepts_loss(const struct arguments *arguments, const struct cell_home *home,
                         const json_t *volume)
{
    const char *why = why_versions_may_be_lost(home, volume);
    return !why || confirmed(arguments,
                             "%s, so the new replica of '%s' gets its files and "
                             "snapshots, but may lack old versions of files",
                             why, answer_text(volume, "name"));
}

/* The new replica is a copy of the primary's, and the one that goes may be the last with them. */
static bool keeps_snapshots(const struct cell_home *home, const json_t *volume)
{
    if (json_object_get(volume, "move"))
        return true;
    json_t *report = volume_ask(home, answer_text(volume, "uuid"));
    LOCAL_ARENA(arena);
    struct snapshot_losses losses =
        report_snapshot_losses(REPORT_OF(volume_report, report, &arena));
    bool keeps = losses.at_primary <= losses.least;
    if (!keeps)
        complain("the primary lacks snapshots that %s has, and so would the new replica. First "
                 "run: pactfs volume move %s %s",
                 losses.best, answer_text(volume, "name"), losses.best);
    json_decref(report);
    return keeps;
}

/* {"to", "from"?} by number; NULL after saying which node is unknown. */
static json_t *named_nodes(const struct arguments *arguments, const struct cell_home *home)
{
    const char *source = option_value(arguments, "--from");
    json_t *nodes = cell_ask(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
    uint32_t to = answer_ok(nodes) ? cell_node_number(nodes, arguments->words[1]) : 0;
    uint32_t from = to && source ? cell_node_number(nodes, source) : 0;
    if (!answer_ok(nodes))
        complain_answer(nodes);
    json_decref(nodes);
    if (!to || (source && !from))
        return NULL;
    return json_pack("{s:o, s:o*}", "to", json_number(to), "from", from ? json_number(from) : NULL);
}

/* Is only the primary's role asked for? The target of a move has a replica before it ends. */
static bool is_hand_over(const json_t *volume, const json_t *nodes)
{
    const json_t *replicas = json_object_get(volume, "replicas");
    const json_t *target = json_object_get(json_object_get(volume, "move"), "to");
    for (size_t i = 0; !json_object_get(nodes, "from") && i < json_array_size(replicas); i++) {
        const json_t *replica = json_array_get(replicas, i);
        if (answer_number(replica, "node") == answer_number(nodes, "to"))
            return !json_equal(json_object_get(replica, "name"), target);
    }
    return false;
}

static int move_to_node(const struct arguments *arguments, const struct cell_home *home,
                        const json_t *volume)
{
    json_t *nodes = named_nodes(arguments, home);
    int code = EXIT_FAILED;
    if (nodes && is_hand_over(volume, nodes))
        code = hand_over(arguments, home, volume, json_object_get(nodes, "to"));
    else if (nodes && keeps_snapshots(home, volume) &&
             (dry_run(arguments) || accepts_loss(arguments, home, volume)))
        code = relocate(arguments, home, volume, json_incref(nodes));
    json_decref(nodes);
    return code;
}

int volume_move(const struct arguments *arguments, const struct cell_home *home)
{
    const char *name = arguments->words[0];
    bool cancels = option_given(arguments, "--cancel");
    if (cancels && (arguments->words[1] || option_given(arguments, "--from"))) {
        complain("--cancel takes no node: %s",
                 NEXT_COMMAND(arguments, .words = {[1] = NO_WORD}, .without = {"--from"}));
        return EXIT_USAGE;
    }
    if (!cancels && !arguments->words[1]) {
        complain("the node is missing: %s", NEXT_COMMAND(arguments, .words = {[1] = "NODE"}));
        return EXIT_USAGE;
    }
    json_t *volume = cell_ask(home, cell_request("volume-show", "volume", name), CELL_ASK_MS);
    if (!answer_ok(volume))
        return print_answer(volume);
    int code = cancels ? relocate(arguments, home, volume, json_pack("{s:b}", "cancel", 1))
                       : move_to_node(arguments, home, volume);
    json_decref(volume);
    return code;
}
