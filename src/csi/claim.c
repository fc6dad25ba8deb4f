/* SPDX-License-Identifier: MIT
 *
 * claim.c: see claim.h.
 */
#include "csi/claim.h"

#include <stdlib.h>
#include <string.h>

#include "admin/cell_client.h"
#include "admin/volume_state.h"
#include "io/json.h"

#define ASK_MS    60000 /* creating a volume waits for its replicas */
#define OUTAGE_MS 10000u

static const char *const states[] = {
    [CLAIM_COPYING] = "copying", [CLAIM_READY] = "ready", [CLAIM_RELEASED] = "released"};

/* Read for each request, because requests update the nodes' addresses in it. */
static struct cell_home *open_home(struct rpc *call)
{
    struct cell_home *home = cell_home_at(call->driver->home);
    if (!home)
        rpc_fail(call, GRPC_FAILED_PRECONDITION,
                 "%s is no longer the home of a cell's machine; join the cell again",
                 call->driver->home);
    return home;
}

json_t *claim_ask(struct rpc *call, json_t *request)
{
    struct cell_home *home = open_home(call);
    if (!home) {
        json_decref(request);
        return NULL;
    }
    json_t *answer = rpc_accept(call, cell_ask(home, request, ASK_MS));
    free(home);
    return answer;
}

/* --- reading --- */

static void take_labels(struct claim *claim, const json_t *answer)
{
    const json_t *labels = json_object_get(answer, "labels");
    claim->origin = answer_text(labels, LABEL_ORIGIN);
    claim->may_have_snapshots = json_object_get(labels, LABEL_SNAPSHOTS) != NULL;
    claim->root = answer_text(labels, LABEL_ROOT);
    claim->is_writable = strcmp(answer_text(labels, LABEL_WRITABLE), "yes") == 0;
    claim->requested_bytes = strtoull(answer_text(labels, LABEL_REQUESTED), NULL, 10);
    claim->state = CLAIM_UNMARKED;
    for (enum claim_state state = CLAIM_COPYING; state <= CLAIM_RELEASED; state++)
        if (strcmp(answer_text(labels, LABEL_STATE), states[state]) == 0)
            claim->state = state;
}

static bool take_report(struct rpc *call, const json_t *report, struct claim *out)
{
    *out = (struct claim){
        .name = answer_text(report, "name"), .uuid = answer_text(report, "uuid"), .report = report};
    out->id = rpc_text(call, "%s:%s", out->name, out->uuid);
    take_labels(out, report);
    return volume_contract(report, &out->contract) ||
           rpc_fail(call, GRPC_FAILED_PRECONDITION,
                    "the contract of '%s' is from a newer release of PactFS; upgrade the driver",
                    out->name);
}

bool claim_find(struct rpc *call, const char *volume, struct claim *out)
{
    const json_t *report = claim_ask(call, cell_request("volume-show", "volume", volume));
    if (!report || !take_report(call, report, out))
        return false;
    if (answer_number(report, "deleted"))
        return rpc_fail(call, GRPC_NOT_FOUND, "the volume '%s' was deleted", out->name);
    const json_t *labels = claim_ask(call, cell_request("labels", "volume", out->uuid));
    take_labels(out, labels);
    return labels != NULL;
}

bool claim_check_usable(struct rpc *call, const struct claim *claim)
{
    if (claim->state == CLAIM_COPYING)
        return rpc_fail(call, GRPC_NOT_FOUND, "the volume '%s' is an unfinished copy", claim->name);
    return claim->state != CLAIM_RELEASED ||
           rpc_fail(call, GRPC_NOT_FOUND,
                    "the claim of '%s' was deleted. To use the volume again: pactfs volume label "
                    "%s " LABEL_STATE "=ready",
                    claim->name, claim->name);
}

bool claim_find_usable(struct rpc *call, struct claim *out)
{
    return claim_find(call, handle_volume(&call->handle), out) && claim_check_usable(call, out);
}

static int by_uuid(const void *a, const void *b)
{
    return strcmp(((const struct claim *)a)->uuid, ((const struct claim *)b)->uuid);
}

bool claim_list(struct rpc *call, const char *selector, struct claim **out, size_t *count)
{
    struct cell_home *home = open_home(call);
    const json_t *answer =
        home ? rpc_accept(call, cell_volumes_where(home, selector, CELL_ASK_MS)) : NULL;
    const json_t *rows = json_object_get(answer, "volumes");
    free(home);
    *out = ARENA_ARRAY(&call->arena, struct claim, json_array_size(rows) + 1);
    *count = 0;
    if (!answer)
        return false;
    if (json_is_false(json_object_get(answer, "current")))
        return rpc_fail(call, GRPC_UNAVAILABLE,
                        "the list of volumes may be incomplete, because the registry is "
                        "unreachable; see: pactfs status");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (!answer_number(row, "deleted") && !take_report(call, row, &(*out)[(*count)++]))
            return false;
    }
    qsort(*out, *count, sizeof **out, by_uuid);
    return true;
}

/* A row of the list has the node's verdict, but not the evidence for it. */
struct volume_health claim_health(const struct claim *claim)
{
    LOCAL_ARENA(arena);
    const struct volume_report *row = REPORT_OF(volume_report, claim->report, &arena);
    if (!row->health.is)
        return report_health(row);
    struct volume_health health = {.state = (enum health_state)(row->health.is - IS_HEALTHY)};
    snprintf(health.text, sizeof health.text, "%s", or_empty(row->health_text));
    return health;
}

const char *claim_lack_of_space(struct rpc *call, int timeout_ms)
{
    struct cell_home *home = cell_home_at(call->driver->home);
    if (!home)
        return "";
    json_t *report = cell_ask(
        home, with_health(cell_request("volume-show", "volume", handle_volume(&call->handle))),
        timeout_ms);
    const struct volume_health health =
        answer_ok(report) ? volume_health(report) : (struct volume_health){.symptoms = 0};
    const bool lacks = health_shows(&health, SYMPTOM_SIZE_REACHED) ||
                       health_shows(&health, SYMPTOM_STORE_FULL) ||
                       health_shows(&health, SYMPTOM_DISK_FULL);
    json_decref(report);
    free(home);
    return lacks ? rpc_text(call, "%s", health.text) : "";
}

/* --- changing --- */

bool claim_label(struct rpc *call, struct claim *claim, const char *const *words)
{
    json_t *changes = json_pack("[s]", DRIVER_NAME "/none-"); /* removes what is not there */
    for (; *words; words++)
        json_array_append_new(changes, json_string(*words));
    const json_t *answer = claim_ask(call, json_pack("{s:s, s:s, s:o}", "request", "label",
                                                     "volume", claim->uuid, "changes", changes));
    if (answer)
        take_labels(claim, answer);
    return answer != NULL;
}

bool claim_set_state(struct rpc *call, struct claim *claim, enum claim_state state)
{
    INVARIANT(state != CLAIM_UNMARKED);
    return claim_label(call, claim,
                       (const char *[]){rpc_text(call, LABEL_STATE "=%s", states[state]), NULL});
}

static bool delete_volume(struct rpc *call, const struct claim *claim)
{
    return claim_ask(call, cell_request("volume-delete", "volume", claim->uuid)) ||
           rpc_forgive(call, GRPC_NOT_FOUND);
}

bool claim_delete(struct rpc *call, struct claim *claim)
{
    return claim_label(call, claim, (const char *[]){NULL}) && /* CL4 */
           delete_volume(call, claim);
}

bool claim_discard(struct rpc *call, const struct claim *claim)
{
    INVARIANT(claim->state == CLAIM_COPYING); /* CL2 */
    if (!delete_volume(call, claim))
        return false;
    /* Without the purge, the cell erases it a day later. */
    return claim_ask(call, cell_request("volume-purge", "volume", claim->uuid)) ||
           rpc_forgive(call, call->status);
}

/* --- its files --- */

struct errand *claim_open(struct rpc *call, const struct claim *claim)
{
    struct store_error error = {""};
    struct volume_id id = {.by_name = false};
    snprintf(id.name, sizeof id.name, "%s", claim->name);
    snprintf(id.uuid, sizeof id.uuid, "%s", claim->uuid);
    struct errand *errand = errand_reach(call->driver->home, &id, OUTAGE_MS, &error);
    if (!errand)
        rpc_fail(call, GRPC_UNAVAILABLE, "cannot reach the volume '%s': %s", claim->name,
                 error.text);
    return errand;
}

enum err claim_do(struct errand *errand, const struct fs_op *op, uint8_t *into)
{
    struct request *request = errand_request(errand);
    INVARIANT((into != NULL) == (op->code == FS_READ));
    request->op = *op;
    request->op.cred = (struct fs_cred){.checked = true, .cap_fsetid = true};
    request->into = into;
    return errand_do(errand);
}

bool claim_check(struct rpc *call, const struct claim *claim, const char *doing, enum err err)
{
    return err == OK || rpc_fail(call, rpc_status_of(err), "cannot %s the volume '%s': %s", doing,
                                 claim->name, err_text(err));
}
