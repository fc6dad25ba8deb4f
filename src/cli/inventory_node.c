/* SPDX-License-Identifier: MIT
 *
 * inventory_node.c: pactfs node show, and pactfs node replace.
 */
#include <stdio.h>
#include <stdlib.h>

#include "admin/cell_client.h"
#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/next_command.h"
#include "admin/wait.h"
#include "admin/waits.h"
#include "cli/cli.h"
#include "cli/costs.h"
#include "cli/inventory.h"
#include "cli/labels.h"
#include "core/base/assert.h"
#include "core/contract/node_name.h"
#include "io/json.h"

/* The cell's answers. */
struct survey {
    struct cell_home *home;
    json_t *nodes, *volumes;
};

static int survey_take(const struct arguments *arguments, struct survey *out)
{
    *out = (struct survey){.home = cell_home_find(arguments, NULL)};
    if (!out->home)
        return EXIT_FAILED;
    out->nodes = cell_ask(out->home, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
    if (!answer_ok(out->nodes))
        return complain_answer(out->nodes);
    out->volumes = cell_volumes(out->home, CELL_ASK_MS);
    return answer_ok(out->volumes) ? EXIT_DONE : complain_answer(out->volumes);
}

static void survey_free(struct survey *survey)
{
    json_decref(survey->nodes);
    json_decref(survey->volumes);
    free(survey->home);
}

/* NULL after saying that there is none. */
static json_t *find_node(const struct survey *survey, const char *word)
{
    const json_t *nodes = json_object_get(survey->nodes, "nodes");
    uint32_t number = cell_node_number(survey->nodes, word);
    for (size_t i = 0; number && i < json_array_size(nodes); i++)
        if (answer_number(json_array_get(nodes, i), "number") == number)
            return json_array_get(nodes, i);
    return NULL;
}

/* Is the node in the volume's "replicas", which are numbers, or its "on", which are objects? */
static bool has_node(const json_t *volume, const char *key, const json_t *node)
{
    const json_t *list = json_object_get(volume, key);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);
        if (json_equal(json_is_object(one) ? json_object_get(one, "node") : one,
                       json_object_get(node, "number")))
            return true;
    }
    return false;
}

/* --- show --- */

static json_t *volumes_on(const struct survey *survey, const json_t *node)
{
    const json_t *volumes = json_object_get(survey->volumes, "volumes");
    json_t *found = json_array();
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        if (!answer_number(volume, "deleted") && has_node(volume, "replicas", node))
            json_array_append_new(found,
                                  json_pack("{s:s, s:s, s:b}", "name", answer_text(volume, "name"),
                                            "uuid", answer_text(volume, "uuid"), "pinned",
                                            has_node(volume, "on", node)));
    }
    return found;
}

static void print_node(const json_t *node)
{
    const json_t *volumes = json_object_get(node, "volumes");
    struct text labels = {0};
    char available[32], total[32];
    printf("node      %s (number %llu)\n", answer_text(node, "name"),
           answer_number(node, "number"));
    printf("address   %s\n", answer_text(node, "address"));
    printf("state     %s%s%s\n", json_get_true(node, "alive") ? "running" : "down",
           json_get_true(node, "read_only") ? ", its disk refuses writes" : "",
           json_get_true(node, "leaving") ? ", leaving" : "");
    printf("registry  %s\n", json_get_true(node, "registry") ? "member" : "not a member");
    if (answer_text(node, "version")[0])
        printf("version   %s\n", answer_text(node, "version"));
    if (answer_number(node, "disk_total"))
        printf("free      %s of %s\n",
               print_bytes(answer_number(node, "disk_available"), available, sizeof available),
               print_bytes(answer_number(node, "disk_total"), total, sizeof total));
    if (labels_text(node, &labels)[0])
        printf("labels    %s\n", text_string(&labels));
    text_free(&labels);
    for (size_t i = 0; i < json_array_size(volumes); i++)
        printf("replica   %s%s\n", answer_text(json_array_get(volumes, i), "name"),
               json_get_true(json_array_get(volumes, i), "pinned") ? " (pinned)" : "");
}

static int show(const struct arguments *arguments, const struct survey *survey)
{
    const struct cell_file *file = &survey->home->file;
    char own[16];
    if (!arguments->words[0] && !file->node) {
        complain("this machine is a client; name a node: %s",
                 NEXT_COMMAND(arguments, .words = {"NODE"}));
        return EXIT_USAGE;
    }
    snprintf(own, sizeof own, "%u", file->node);
    json_t *node = find_node(survey, arguments->words[0] ? arguments->words[0] : own);
    if (!node)
        return EXIT_FAILED;
    bool current = !json_is_false(json_object_get(survey->nodes, "current"));
    json_object_set_new(node, "volumes", volumes_on(survey, node));
    json_object_set_new(node, "current", json_boolean(current));
    json_object_set_new(node, "ok", json_true());
    if (option_given(arguments, "--json")) {
        print_json(json_incref(node));
        return EXIT_DONE;
    }
    print_node(node);
    if (!current)
        printf("The registry is unreachable; this is the last known state.\n");
    return EXIT_DONE;
}

int node_show(const struct arguments *arguments)
{
    struct survey survey;
    int code = survey_take(arguments, &survey);
    if (code == EXIT_DONE)
        code = show(arguments, &survey);
    survey_free(&survey);
    return code;
}

/* --- replace --- */

struct replacement {
    const struct arguments *arguments;
    struct survey *survey;
    const json_t *old, *new;
    bool accepts_loss;
};

/* Runs another command in the same home. `words` ends with two NULLs. */
static int run_step(const struct replacement *r, const char **words)
{
    unsigned count = 0;
    while (words[count])
        count++;
    words[count] = r->accepts_loss ? "--yes" : NULL;
    return run_command(r->arguments, r->survey->home->path, words);
}

/* Has the contract the old node as its witness, and may it name the new one instead? Otherwise the
 * cell still makes the successor a witness. */
static bool renames_witness(const struct replacement *r, const struct contract *contract)
{
    struct contract after = *contract;
    struct contract_fault fault;
    (void)snprintf(after.witness, sizeof after.witness, "%s", answer_text(r->new, "name"));
    return contract_same_node(contract->witness, answer_text(r->old, "name")) &&
           contract_change_legal(contract, &after, &fault) == OK;
}

/* Refuses, before anything has changed, a volume for which an administrator has to choose. */
static int check_volume(const struct replacement *r, const json_t *volume,
                        const struct contract *contract)
{
    const char *name = answer_text(volume, "name");
    const char *old = answer_text(r->old, "name"), *new = answer_text(r->new, "name");
    const bool pinned = has_node(volume, "on", r->old);
    if (pinned && json_object_get(volume, "charter"))
        return complain("the volume '%s' needs its owner's key to replace the replica on %s. "
                        "First run: pactfs volume set %s --on NODES",
                        name, old, name);
    if (pinned && has_node(volume, "on", r->new))
        return complain("the volume '%s' is pinned to both %s and %s. First choose its nodes: "
                        "pactfs volume set %s --on NODES",
                        name, old, new, name);
    if (renames_witness(r, contract) && has_node(volume, "replicas", r->new))
        return complain("%s is the witness of '%s', and %s has a replica of it, so it cannot take "
                        "that role. Name a node that has none",
                        old, name, new);
    if (contract_mentions(contract, old) && contract_votes_of(contract, old) != 1)
        return complain(
            "the contract of '%s' gives %s %u votes by name, and %s would not get them. "
            "Let the new machine join as %s instead, after: pactfs node delete %s",
            name, old, contract_votes_of(contract, old), new, old, old);
    return EXIT_DONE;
}

static void add_pins(struct text *nodes, const struct replacement *r, const json_t *on)
{
    for (size_t i = 0; i < json_array_size(on); i++) {
        const json_t *one = json_array_get(on, i);
        bool is_old = answer_number(one, "node") == answer_number(r->old, "number");
        text_add(nodes, "%s%s", i ? "," : "", answer_text(is_old ? r->new : one, "name"));
    }
}

/* Puts the new node where the volume's pins and its contract name the old one. */
static int rename_in(const struct replacement *r, const json_t *volume,
                     const struct contract *contract)
{
    const char *name = answer_text(volume, "name"), *new = answer_text(r->new, "name");
    const bool dry = dry_run(r->arguments);
    const char *words[10] = {"volume", "set", name};
    unsigned count = 3;
    struct text nodes = {0}, witness = {0};
    if (renames_witness(r, contract)) {
        text_add(&witness, "witness=%s", new);
        words[count++] = witness.data;
        printf("%s %s the witness of '%s'\n", dry ? "would make" : "making", new, name);
    }
    if (has_node(volume, "on", r->old)) {
        add_pins(&nodes, r, json_object_get(volume, "on"));
        words[count++] = "--on";
        words[count++] = nodes.data;
        printf("%s '%s' to %s\n", dry ? "would pin" : "pinning", name, nodes.data);
    }
    int code = dry || count == 3 ? EXIT_DONE : run_step(r, words);
    text_free(&nodes);
    text_free(&witness);
    return code;
}

static int each_volume(const struct replacement *r,
                       int (*step)(const struct replacement *r, const json_t *volume,
                                   const struct contract *contract))
{
    const json_t *volumes = json_object_get(r->survey->volumes, "volumes");
    int code = EXIT_DONE;
    for (size_t i = 0; code == EXIT_DONE && i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        struct contract contract;
        struct contract_fault fault;
        if (contract_parse(bytes_from(answer_text(volume, "contract")), &contract, &fault) != OK)
            contract = contract_of(PRESET_STRONG); /* of a newer version: only its pins count */
        if (!answer_number(volume, "deleted"))
            code = step(r, volume, &contract);
    }
    return code;
}

/* A node that has just joined needs some seconds to announce itself and its version. */
static int await_joined(struct survey *survey, const char *word)
{
    struct wait wait = {.interval_ms = 200, .deadline_ms = WAIT_FAILOVER_MS};
    while (wait_next(&wait)) {
        json_decref(survey->nodes);
        survey->nodes =
            cell_ask_patiently(survey->home, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
        if (!answer_ok(survey->nodes))
            return complain_answer(survey->nodes);
        const json_t *node = find_node(survey, word);
        if (!node)
            return complain("the new machine must join first. Run pactfs cell invite here, and "
                            "pactfs cell join CODE --listen ADDR there");
        if (!json_get_true(node, "joining"))
            break;
        if (wait_announce(&wait, 1000))
            complain("waiting for %s, which has just joined", answer_text(node, "name"));
    }
    return EXIT_DONE;
}

static json_t *foresee(const struct replacement *r, const json_t *costs)
{
    return json_pack("{s:b, s:O*, s:o*}", "ok", 1, "loses", json_object_get(costs, "loses"),
                     "waits",
                     waits_foresee(r->survey->home, (uint32_t)answer_number(r->old, "number"),
                                   (uint32_t)answer_number(r->new, "number")));
}

/* A loss is confirmed once, before the first step. */
static int take_steps(struct replacement *r)
{
    const char *old = answer_text(r->old, "name");
    json_auto_t *costs =
        costs_of_leaving(r->survey->home, (uint32_t)answer_number(r->old, "number"));
    struct text loss = {0};
    costs_add_removal(&loss, r->old);
    r->accepts_loss =
        option_given(r->arguments, "--yes") || loss.len || json_get_string(costs, "loses");
    const bool may = !r->accepts_loss || needs_no_question(r->arguments) ||
                     costs_confirmed(r->arguments, costs, text_string(&loss));
    text_free(&loss);
    if (!may)
        return EXIT_FAILED;
    int code = each_volume(r, rename_in);
    if (code == EXIT_DONE && dry_run(r->arguments)) {
        code =
            dry_run_report(r->arguments, foresee(r, costs),
                           "move the replicas of %s, remove it, and revoke its certificates", old);
        costs_print(costs);
        return code;
    }
    const char *words[] = {"leave", old, NULL, NULL};
    return code == EXIT_DONE ? run_step(r, words) : code;
}

static int replace(struct replacement *r)
{
    if (!find_node(r->survey, r->arguments->words[0]) ||
        await_joined(r->survey, r->arguments->words[1]) != EXIT_DONE)
        return EXIT_FAILED;
    r->old = find_node(r->survey, r->arguments->words[0]);
    if (!r->old)
        return EXIT_FAILED;
    const char *old = answer_text(r->old, "name");
    r->new = find_node(r->survey, r->arguments->words[1]);
    INVARIANT(r->new);
    if (r->new == r->old)
        return complain("%s cannot replace itself; name another node", old);
    if (!json_get_true(r->new, "alive") || json_get_true(r->new, "leaving"))
        return complain("%s is down or leaving, so it cannot replace %s; see: pactfs node list",
                        answer_text(r->new, "name"), old);
    const int code = each_volume(r, check_volume);
    return code == EXIT_DONE ? take_steps(r) : code;
}

int node_replace(const struct arguments *arguments)
{
    struct survey survey;
    struct replacement replacement = {.arguments = arguments, .survey = &survey};
    int code = survey_take(arguments, &survey);
    if (code == EXIT_DONE)
        code = replace(&replacement);
    survey_free(&survey);
    return code;
}
