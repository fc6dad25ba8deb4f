/* SPDX-License-Identifier: MIT
 *
 * volume_replace.c: pactfs volume set --on, where replicas may lie. The amendment is composed and
 * signed here, from the charter that this home trusts: the cell says only the successor's key.
 */
#include "cli/volume_replace.h"

#include <stdio.h>
#include <string.h>

#include "admin/dry_run.h"
#include "admin/hint.h"
#include "io/json.h"
#include "io/tls/signer.h"
#include "node/charter_json.h"
#include "node/client/home_keys.h"

#define REPLACE_MS 20000

static bool is_named(const json_t *on, uint32_t node)
{
    for (size_t i = 0; i < json_array_size(on); i++)
        if (json_integer_value(json_array_get(on, i)) == node)
            return true;
    return false;
}

static bool names_members(const json_t *on, const struct charter *charter)
{
    for (uint32_t i = 0; i < charter->count; i++)
        if (!is_named(on, charter->members[i].node))
            return false;
    return json_array_size(on) == charter->count;
}

/* False: the plan is not what was asked for. */
static bool follow_plan(const json_t *plan, const json_t *on, struct charter *charter)
{
    uint32_t goes = (uint32_t)answer_number(plan, "goes"),
             comes = (uint32_t)answer_number(plan, "comes");
    uint32_t place = charter_find(charter, goes);
    if (place == CHARTER_NOBODY || is_named(on, goes) || !is_named(on, comes))
        return false;
    charter->epoch++;
    charter->members[place].node = comes;
    return signer_key_read(answer_text(plan, "key"), charter->members[place].key) &&
           charter_sound(charter);
}

json_t *volume_amend(const struct cell_home *home, const struct trust *trust, struct signer *owner,
                     const struct trusted *next)
{
    uint8_t after[CHARTER_AMENDED_BYTES], uuid[16];
    struct bytes amended =
        charter_amend(owner, charter_bytes(&next->record), &next->charter, after);
    if (!amended.len)
        return json_refusal(ERR_LIMIT, "Too many replicas of this volume were replaced already. "
                                       "Copy its files to a new volume.");
    json_t *request = cell_request("volume-replace", "volume", answer_text(trust->said, "uuid"));
    charter_json_add(request, amended);
    json_t *answer = cell_ask(home, json_incref(request), REPLACE_MS);
    if (answer_ok(answer)) { /* this home remembers it, even if it mounts nothing */
        struct trusted known = *next;
        charter_uuid(owner, amended, uuid);
        trust_follow(&(struct trust){.home = trust->home, .name = trust->name, .said = request},
                     uuid, &known);
        if (known.warning.text[0])
            complain("warning: %s", known.warning.text);
    }
    json_decref(request);
    return answer;
}

static int report(const struct arguments *arguments, const struct trust *trust, const json_t *plan,
                  json_t *answer)
{
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    json_decref(answer);
    printf("%s replaces %s, and copies '%s' from the other replicas.\n",
           answer_text(plan, "comes_name"), answer_text(plan, "goes_name"), trust->name);
    printf("Mounts follow by themselves.\n");
    return EXIT_DONE;
}

static int report_unchanged(const struct arguments *arguments, const char *name)
{
    if (dry_run(arguments))
        return dry_run_report(arguments, NULL, "keep the replicas of '%s' where they are", name);
    if (option_given(arguments, "--json"))
        return print_answer(json_pack("{s:b}", "ok", true));
    printf("These nodes already have the replicas of '%s'; nothing was changed.\n", name);
    return EXIT_DONE;
}

int volume_replace(const struct arguments *arguments, const struct cell_home *home,
                   const json_t *volume, json_t *on)
{
    struct contract contract = contract_of(PRESET_BFT);
    struct trust trust = {.home = home->path,
                          .name = answer_text(volume, "name"),
                          .contract = &contract,
                          .said = volume};
    struct store_error error = {""};
    struct trusted trusted = {.record.len = 0};
    struct signer *owner = NULL;
    if (arguments->words[1])
        return complain(
            "replace the replica with --on first, and change the contract with a second command");
    enum err err = trust_check(&trust, &trusted, &error);
    /* With a warning, the cell may have other replicas than this home knows. */
    if (err == OK && !trusted.warning.text[0] && names_members(on, &trusted.charter))
        return report_unchanged(arguments, trust.name);
    if (err == OK)
        err = home_key_owner(&trust, &trusted.charter, &owner, &error);
    json_t *plan = err != OK ? NULL
                             : cell_ask(home,
                                        json_pack("{s:s, s:s, s:O}", "request", "volume-replace",
                                                  "volume", answer_text(volume, "uuid"), "on", on),
                                        REPLACE_MS);
    int code;
    if (err != OK)
        code = complain_error(&error, err);
    else if (!answer_ok(plan))
        code = complain_answer(plan);
    else if (!follow_plan(plan, on, &trusted.charter))
        code = complain(
            "the cell proposes another replacement than the requested one; nothing was changed");
    else if (dry_run(arguments))
        code =
            dry_run_report(arguments, json_incref(plan), "replace the replica on %s by one on %s",
                           answer_text(plan, "goes_name"), answer_text(plan, "comes_name"));
    else
        code = report(arguments, &trust, plan, volume_amend(home, &trust, owner, &trusted));
    json_decref(plan);
    signer_free(owner);
    return code;
}
