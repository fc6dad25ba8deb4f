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
#include "node/client/trust.h"

#define REPLACE_MS 20000

static bool is_named(const json_t *on, uint32_t node)
{
    for (size_t i = 0; i < json_array_size(on); i++)
        if (json_integer_value(json_array_get(on, i)) == node)
            return true;
    return false;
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

static int hand_in(const struct arguments *arguments, const struct trust *trust,
                   struct signer *owner, const struct cell_home *home, const json_t *plan,
                   const struct charter *next)
{
    uint8_t before[RECORD_CHARTER_MAX], after[CHARTER_AMENDED_BYTES];
    size_t len;
    charter_json_read(trust->said, before, &len);
    struct bytes amended = charter_amend(owner, (struct bytes){before, len}, next, after);
    if (!amended.len)
        return complain(
            "too many replicas of '%s' were replaced already; copy its files to a new volume",
            trust->name);
    json_t *request = cell_request("volume-replace", "volume", answer_text(trust->said, "uuid"));
    charter_json_add(request, amended);
    json_t *answer = cell_ask(home, request, REPLACE_MS);
    if (option_given(arguments, "--json") || !answer_ok(answer))
        return print_answer(answer);
    json_decref(answer);
    printf("%s replaces %s, and copies '%s' from the other replicas.\n",
           answer_text(plan, "comes_name"), answer_text(plan, "goes_name"), trust->name);
    printf("Mounts follow by themselves; remount those of release 0.4 or earlier.\n");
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
    if (arguments->words[2])
        return complain(
            "replace the replica with --on first, and change the contract with a second command");
    enum err err = trust_check(&trust, &trusted, &error);
    if (err == OK)
        err = trust_key(&trust, &trusted.charter, &owner, &error);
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
        code = hand_in(arguments, &trust, owner, home, plan, &trusted.charter);
    json_decref(plan);
    signer_free(owner);
    return code;
}
