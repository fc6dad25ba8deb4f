/* SPDX-License-Identifier: MIT
 *
 * volume_set.c: see volume_set.h.
 */
#include "cli/volume_set.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/next_command.h"
#include "cli/cli.h"
#include "cli/costs.h"
#include "cli/labels.h"
#include "cli/lagging.h"
#include "cli/volume.h"
#include "cli/volume_replace.h"
#include "cli/volume_tree.h"
#include "core/cell/advice.h"
#include "core/contract/effects.h"
#include "core/contract/pages.h"
#include "core/contract/returning.h"
#include "core/contract/traits.h"
#include "io/json.h"

#define SET_MS    60000
#define FOLLOW_MS 3000u /* in which a mount restarts */

struct change {
    const struct arguments *arguments;
    const struct cell_home *home;
    const json_t *volume;
    const char *name;
    const char *path; /* of --path, or NULL */
    struct contract before, after;
};

/* --- the new contract --- */

/* The value of the word for that key; or NULL. */
static const char *value_among(const char *const *words, const char *key)
{
    for (; *words; words++) {
        const char *word = *words + strspn(*words, " \t");
        if (strncasecmp(word, key, strlen(key)) == 0 && strchr("= \t", word[strlen(key)]))
            return word + strlen(key) + strspn(word + strlen(key), "= \t");
    }
    return NULL;
}

static int refuse_preset(const struct change *c, const char *preset)
{
    static const char *const keys[][2] = {{"large", "data=chunks"}, {"offline", "offline=yes"}};
    if (strcasecmp(preset, contract_name(&c->before)) == 0)
        return complain("'%s' has the preset %s already; name the keys to change", c->name, preset);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (c->before.preset == PRESET_STRONG && strcasecmp(preset, keys[i][0]) == 0)
            return complain("'preset' can only be set at creation, but one key makes this volume "
                            "the same as %s. Write %s in its place",
                            keys[i][0], keys[i][1]);
    return complain("'preset' can only be set at creation; change single keys (pactfs contract "
                    "list), or create a volume with preset = %s and copy the files",
                    preset);
}

/* Another scheme would make most of the old text illegal; that it cannot be chosen now is what
 * matters. */
static int keep_scheme(const struct contract *before, const char *const *words)
{
    struct contract wished;
    struct contract_fault fault;
    if (!value_among(words, "replicate") ||
        contract_compose_for(before->preset, (struct bytes){NULL, 0}, words, &wished, &fault) !=
            OK ||
        wished.replicate == before->replicate)
        return EXIT_DONE;
    contract_change_legal(before, &wished, &fault);
    return complain("%s", fault.text);
}

/* The words apply to the contract that the volume is on its way to. */
static int compose(struct change *c)
{
    const char *const *words = c->arguments->words + 1;
    const char *text = answer_text(c->volume, "contract");
    const uint64_t due = answer_number(c->volume, "min_replicas_due");
    char printed[CONTRACT_PRINT_MAX];
    struct contract aim = c->before;
    struct contract_fault fault = {.line = 0};
    if (value_among(words, "preset"))
        return refuse_preset(c, value_among(words, "preset"));
    if (due && due <= aim.replicas)
        aim.least = (uint32_t)due;
    if (json_object_get(c->volume, "return")) /* only data=chunks ends the return */
        text = contract_print_returned(&aim, printed);
    else if (due && contract_print_portable(&aim, printed, sizeof printed))
        text = printed;
    int code = keep_scheme(&c->before, words);
    if (code == EXIT_DONE)
        code = volume_compose(NULL, bytes_from(text), words, false, &c->after);
    if (code == EXIT_DONE && c->path)
        code = volume_tree_enter(c->path, words, &c->after);
    if (code == EXIT_DONE && contract_change_legal(&c->before, &c->after, &fault) != OK)
        code = complain("%s", fault.text);
    return code;
}

/* --- its costs --- */

/* What the change deletes, each behind "; ". */
static void add_deletions(struct text *costs, const json_t *answer, const struct change *c)
{
    const json_t *was = json_object_get(answer, "before"), *is = json_object_get(answer, "after");
    const struct contract *before = &c->before, *after = &c->after;
    bool snapshots = false;
    for (unsigned i = 0; i < KEPT_PERIODS; i++)
        snapshots |= after->snapshots[i] < before->snapshots[i];
    if (before->versions != VERSIONS_NONE && after->versions == VERSIONS_NONE)
        text_add(costs, "; delete all versions, and empty the trash");
    else if (after->versions_ns < before->versions_ns ||
             after->versions_last < before->versions_last)
        text_add(costs, "; delete versions beyond the new retention");
    if (snapshots)
        text_add(costs, "; delete scheduled snapshots beyond the new number");
    if (answer_number(is, "replicas") < answer_number(was, "replicas"))
        text_add(costs, "; remove replicas");
}

static void add_costs(struct text *costs, const json_t *answer, const struct change *c)
{
    const unsigned long long survived =
        answer_number(json_object_get(answer, "before"), "failures");
    const unsigned long long survives = answer_number(json_object_get(answer, "after"), "failures");
    add_deletions(costs, answer, c);
    if (survives < survived && survives)
        text_add(costs, "; lower the volume's tolerance from %llu node failures to %llu", survived,
                 survives);
    else if (survives < survived)
        text_add(costs,
                 "; lower the volume's tolerance from %llu to 0, so that it survives no failure",
                 survived);
}

/* False: it was told why not. */
static bool confirm(const struct change *c, json_t *request)
{
    const bool is_lazy = contract_is_lazy(&c->after), asks = !needs_no_question(c->arguments);
    if (dry_run(c->arguments) || (!asks && !is_lazy))
        return true;
    json_auto_t *foreseen = costs_foresee(c->home, request);
    struct text deletions = {0}, loss = {0};
    if (is_lazy)
        costs_limit(c->arguments, foreseen, request);
    add_deletions(&deletions, foreseen, c);
    if (deletions.len)
        text_add(&loss, "this will %s", deletions.data + strlen("; "));
    /* A refusal may be temporary, and the request would then delete without confirmation. */
    const bool may =
        asks && !answer_ok(foreseen) && (loss.len || c->after.replicas < c->before.replicas)
            ? print_answer(json_incref(foreseen)) == EXIT_DONE
            : costs_confirmed(c->arguments, foreseen, text_string(&loss));
    text_free(&deletions);
    text_free(&loss);
    return may;
}

/* --- the answer --- */

static void print_minimum(const struct change *c)
{
    const uint32_t usual = contract_default_least(c->after.replicas);
    char usual_key[32];
    (void)snprintf(usual_key, sizeof usual_key, "min-replicas=%u", usual);
    if (c->after.replicas <= c->before.replicas || !advice_may_be_single(&c->before))
        return;
    if (c->after.least > c->before.replicas)
        printf("min-replicas becomes %u when so many replicas are current\n", c->after.least);
    else if (c->after.least < usual && !value_among(c->arguments->words + 1, "min-replicas"))
        printf("min-replicas stays %u. To have the default for %u replicas, once they are current: "
               "%s\n",
               c->after.least, c->after.replicas,
               NEXT_COMMAND(c->arguments, .words = {NULL, usual_key, NO_WORD},
                            .without = {"--on", "--path", "--yes"}));
}

static void add_lagging(const struct change *c, json_t *answer)
{
    if (!(contract_change_effects(&c->before, &c->after) & EFFECT_MOUNTS))
        return;
    json_object_set_new(
        answer, "lagging",
        lagging_clients(c->home, answer_text(c->volume, "uuid"), &c->after, FOLLOW_MS));
}

static bool sets_only_path(const struct change *c)
{
    return c->arguments->word_count == 1 && !option_given(c->arguments, "--on");
}

static void print_changed(const struct change *c, const json_t *answer, const struct text *costs)
{
    if (c->path)
        printf("volume '%s' has the path %s\n", c->name, c->path);
    if (sets_only_path(c))
        return;
    say_hint("the contract of '%s' is changed; pactfs volume show %s shows the replicas' "
             "progress\n",
             c->name, c->name);
    if (costs->len)
        printf("warning: this will %s\n", costs->data + strlen("; "));
    volume_print_missing("", answer_number(answer, "missing"), &c->after,
                         json_get_true(answer, "named"));
    print_minimum(c);
    const json_t *lagging = json_object_get(answer, "lagging");
    for (size_t i = 0; i < json_array_size(lagging); i++)
        complain("warning: %s", json_string_value(json_array_get(lagging, i)));
}

/* With --path also if the path stays: that repairs its mount points. */
static int follow_path(const struct change *c, const json_t *answer)
{
    if (!c->path && strcmp(answer_text(answer, "path"), answer_text(answer, "old_path")) == 0)
        return EXIT_DONE;
    return volume_tree_follow(c->home, answer_text(c->volume, "uuid"), answer);
}

/* Consumes `answer`. */
static int report(const struct change *c, json_t *answer)
{
    const struct arguments *arguments = c->arguments;
    struct text costs = {0};
    int code = EXIT_DONE;
    add_costs(&costs, answer, c);
    if (answer_ok(answer) && !dry_run(arguments))
        add_lagging(c, answer);
    if (dry_run(arguments) && sets_only_path(c)) {
        code = dry_run_report(arguments, json_incref(answer), "give '%s' the path %s", c->name,
                              c->path);
    } else if (dry_run(arguments)) {
        if (c->path)
            text_add(&costs, "; give it the path %s", c->path);
        code = dry_run_report(
            arguments, json_incref(answer), "change the contract of '%s'%s%s", c->name,
            text_string(&costs),
            option_given(arguments, "--on") ? "; move replicas to the chosen nodes" : "");
        costs_print(answer);
    } else if (follow_path(c, answer) != EXIT_DONE) {
        code = EXIT_FAILED;
    } else if (option_given(arguments, "--json") || !answer_ok(answer)) {
        if (answer_ok(answer) && costs.len)
            complain("warning: this will %s", costs.data + strlen("; "));
        code = print_answer(json_incref(answer));
    } else {
        print_changed(c, answer, &costs);
    }
    json_decref(answer);
    text_free(&costs);
    return code;
}

/* --- the request --- */

/* --on NODE,NODE...: the replicas move there; --on any: they may be anywhere. False: it was told
 * why not. */
static bool add_on(const struct arguments *arguments, const struct cell_home *home, json_t *request)
{
    const char *nodes[GROUP_MAX + 1];
    char *list = volume_split_on(arguments, nodes);
    if (!list)
        return true;
    bool any = nodes[0] && !nodes[1] && strcmp(nodes[0], "any") == 0;
    const char *on = option_value(arguments, "--on");
    json_t *numbers = any                      ? json_array()
                      : labels_is_selector(on) ? labels_on(home, on)
                                               : volume_node_numbers(home, nodes);
    free(list);
    if (numbers)
        json_object_set_new(request, "on", numbers);
    return numbers != NULL;
}

static int send_change(const struct change *c)
{
    char text[CONTRACT_PRINT_MAX];
    contract_print_portable(&c->after, text, sizeof text);
    struct cell_work work = {.line = option_given(c->arguments, "--json") ? NULL : print_progress,
                             .timeout_ms = SET_MS};
    json_t *request = json_pack("{s:s, s:s, s:s, s:s}", "request", "volume-set", "volume",
                                answer_text(c->volume, "uuid"), "contract", text, "was",
                                answer_text(c->volume, "contract"));
    if (c->path)
        json_object_set_new(request, "path", json_string(c->path));
    if (!add_on(c->arguments, c->home, request) || !confirm(c, request)) {
        json_decref(request);
        return EXIT_FAILED;
    }
    return report(c, cell_ask_work(c->home, dry_run_request(c->arguments, request), &work));
}

static int replace(const struct arguments *arguments, const struct cell_home *home,
                   const json_t *volume)
{
    if (option_given(arguments, "--path"))
        return complain("for this volume, give --on and --path in separate commands");
    if (labels_is_selector(option_value(arguments, "--on")))
        return complain("the owner replaces this volume's replicas one at a time, so labels cannot "
                        "move them; name the nodes: --on NODE,NODE...");
    json_t *named = json_object();
    int code = add_on(arguments, home, named)
                   ? volume_replace(arguments, home, volume, json_object_get(named, "on"))
                   : EXIT_FAILED;
    json_decref(named);
    return code;
}

int volume_set(const struct arguments *arguments, const struct cell_home *home)
{
    const char *path = option_value(arguments, "--path");
    if (arguments->word_count == 1 && !option_given(arguments, "--on") && !path) {
        complain("something is missing; give --on NODES, --path PATH, or keys to change: %s",
                 NEXT_COMMAND(arguments, .words = {[1] = "KEY=VALUE"}));
        return EXIT_USAGE;
    }
    json_auto_t *volume =
        cell_ask(home, cell_request("volume-show", "volume", arguments->words[0]), CELL_ASK_MS);
    struct change change = {.arguments = arguments,
                            .home = home,
                            .volume = volume,
                            .name = answer_text(volume, "name"),
                            .path = path};
    if (!answer_ok(volume))
        return complain_answer(volume);
    if (!volume_contract(volume, &change.before))
        return complain("the volume's contract was written by a newer version of PactFS; upgrade "
                        "this machine to change it");
    int code = compose(&change);
    if (code == EXIT_DONE && path)
        code = volume_tree_check(arguments, home, answer_text(volume, "uuid"), path);
    if (code != EXIT_DONE)
        return code;
    return contract_traits(&change.before)->byzantine && option_given(arguments, "--on")
               ? replace(arguments, home, volume)
               : send_change(&change);
}
