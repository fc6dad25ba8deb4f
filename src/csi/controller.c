/* SPDX-License-Identifier: MIT
 *
 * controller.c: the controller's calls for volumes. One claim is one volume.
 */
#include <string.h>

#include "admin/volume_state.h"
#include "core/base/assert.h"
#include "core/contract/pages.h"
#include "core/contract/returning.h"
#include "csi/capability.h"
#include "csi/create.h"
#include "csi/paging.h"
#include "csi/parameters.h"
#include "csi/snapshots.h"

enum {
    CAN_CREATE_VOLUMES = 1,
    CAN_LIST_VOLUMES = 3,
    CAN_CREATE_SNAPSHOTS = 5,
    CAN_LIST_SNAPSHOTS = 6,
    CAN_CLONE = 7,
    CAN_EXPAND = 9,
    CAN_REPORT_CONDITION = 11,
    CAN_GET_VOLUME = 12,
};

static bool features(struct rpc *call)
{
    static const int32_t all[] = {CAN_CREATE_VOLUMES,   CAN_LIST_VOLUMES, CAN_CREATE_SNAPSHOTS,
                                  CAN_LIST_SNAPSHOTS,   CAN_CLONE,        CAN_EXPAND,
                                  CAN_REPORT_CONDITION, CAN_GET_VOLUME,   0};
    return rpc_reply_features(call, all);
}

static Csi__VolumeReport *describe(struct rpc *call, const struct claim *claim)
{
    Csi__VolumeReport *report = ARENA_NEW(&call->arena, Csi__VolumeReport);
    csi__volume_report__init(report);
    report->volume = ARENA_NEW(&call->arena, Csi__Volume);
    csi__volume__init(report->volume);
    report->volume->id = call->handle.text[0] ? call->handle.text : claim->id;
    report->volume->bytes = (int64_t)claim->contract.size_bytes;
    return report;
}

static Csi__VolumeReport *describe_with_health(struct rpc *call, const struct claim *claim)
{
    const struct volume_health health = claim_health(claim);
    Csi__VolumeReport *report = describe(call, claim);
    Csi__Condition *condition = ARENA_NEW(&call->arena, Csi__Condition);
    csi__condition__init(condition);
    condition->abnormal = health.state != HEALTH_HEALTHY;
    condition->text = rpc_text(call, "%s", health.text);
    report->status = ARENA_NEW(&call->arena, Csi__VolumeStatus);
    csi__volume_status__init(report->status);
    report->status->condition = condition;
    return report;
}

static bool create(struct rpc *call)
{
    const Csi__CreateVolume *request = call->request;
    struct claim claim;
    if (!create_claim(call, &claim))
        return false;
    INVARIANT(claim.state == CLAIM_READY); /* CL1 */
    Csi__VolumeReport *report = describe(call, &claim);
    report->volume->origin = request->origin;
    return rpc_reply(call, &report->base);
}

/* CreateVolume knows only the name, and DeleteSnapshot only the UUID. */
static bool lock_volume(struct rpc *call)
{
    return rpc_lock(call, call->handle.name) &&
           (!call->handle.uuid[0] || rpc_lock(call, call->handle.uuid));
}

/* --- DeleteVolume --- */

static bool admit_delete(struct rpc *call)
{
    const Csi__Text *id = call->request;
    if (!rpc_handle(call, id->value))
        return rpc_forgive(call, GRPC_NOT_FOUND);
    return lock_volume(call) && rpc_lock(call, create_source_lock(call, &call->handle));
}

static bool delete_volume(struct rpc *call)
{
    const Csi__Text *id = call->request;
    struct claim claim;
    if (!rpc_handle(call, id->value) || !claim_find(call, handle_volume(&call->handle), &claim))
        return rpc_forgive(call, GRPC_NOT_FOUND);
    if (!call->handle.uuid[0] || call->handle.directory[0]) /* CL4 */
        return rpc_fail(call, GRPC_FAILED_PRECONDITION,
                        "the driver deletes only whole volumes whose ID has a UUID. Set the "
                        "reclaim policy of '%s' to Retain",
                        call->handle.text);
    return claim_label(call, &claim, (const char *[]){NULL}) && snapshots_release(call, &claim);
}

/* --- ControllerExpandVolume --- */

static bool admit_expand(struct rpc *call)
{
    const Csi__Expand *request = call->request;
    struct capability unused;
    uint64_t bytes;
    if (!rpc_needs(call, request->id[0], "volume_id") ||
        !capacity_choose(call, request->capacity, &bytes) ||
        !rpc_needs(call, bytes != 0, "capacity_range") ||
        (request->capability && !capability_read(call, request->capability, &unused)) ||
        !rpc_handle(call, request->id))
        return false;
    if (call->handle.directory[0])
        return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                        "'%s' is a directory; change its quota with: pactfs quota set",
                        call->handle.text);
    return lock_volume(call);
}

static bool resize(struct rpc *call, struct claim *claim, uint64_t bytes)
{
    char text[CONTRACT_PRINT_MAX];
    INVARIANT(bytes > claim->contract.size_bytes);
    claim->contract.size_bytes = bytes;
    if (json_object_get(claim->report, "return")) /* data = chunks would end the return */
        contract_print_returned(&claim->contract, text);
    else
        contract_print_portable(&claim->contract, text, sizeof text);
    return claim_ask(call, json_pack("{s:s, s:s, s:s, s:s}", "request", "volume-set", "volume",
                                     claim->uuid, "contract", text, "was",
                                     answer_text(claim->report, "contract"))) != NULL;
}

static bool note_request(struct rpc *call, struct claim *claim, uint64_t bytes)
{
    const char *word = rpc_text(call, LABEL_REQUESTED "=%llu", (unsigned long long)bytes);
    return bytes <= claim->requested_bytes ||
           claim_label(call, claim, (const char *[]){word, NULL});
}

/* It never shrinks a volume, and one without a size keeps none. Mounts follow by themselves. */
static bool expand(struct rpc *call)
{
    const Csi__Expand *request = call->request;
    Csi__Expanded answer = CSI__EXPANDED__INIT;
    struct claim claim;
    uint64_t bytes;
    if (!capacity_choose(call, request->capacity, &bytes) || !claim_find_usable(call, &claim))
        return false;
    const uint64_t size = claim.contract.size_bytes;
    if (size && size < bytes && !resize(call, &claim, bytes))
        return false;
    if (size && size <= bytes && !note_request(call, &claim, (uint64_t)request->capacity->least))
        return false;
    answer.bytes = (int64_t)(size > bytes ? size : bytes);
    return rpc_reply(call, &answer.base);
}

/* --- questions --- */

static bool admit_validate(struct rpc *call)
{
    const Csi__Validate *request = call->request;
    for (size_t i = 0; i < request->n_capabilities; i++) {
        const Csi__Capability *one = request->capabilities[i];
        if (!rpc_needs(call, one->mode && (one->block || one->files), "an access type or mode"))
            return false;
    }
    return rpc_needs(call, request->n_capabilities > 0, "volume_capabilities") &&
           rpc_handle(call, request->id);
}

static bool has_parameters(struct rpc *call, const struct claim *claim)
{
    const Csi__Validate *request = call->request;
    struct contract wished;
    if (!request->n_parameters)
        return true;
    return parameters_contract(call, request->parameters, request->n_parameters, &wished) &&
           (contracts_match(&wished, &claim->contract) ||
            rpc_fail(call, GRPC_INVALID_ARGUMENT, "the volume has other parameters"));
}

static bool validate(struct rpc *call)
{
    const Csi__Validate *request = call->request;
    Csi__Validity answer = CSI__VALIDITY__INIT;
    Csi__Confirmation confirmation = CSI__CONFIRMATION__INIT;
    struct claim claim;
    if (!claim_find_usable(call, &claim))
        return false;
    confirmation.n_context = request->n_context;
    confirmation.context = request->context;
    confirmation.n_capabilities = request->n_capabilities;
    confirmation.capabilities = request->capabilities;
    confirmation.n_parameters = request->n_parameters;
    confirmation.parameters = request->parameters;
    if (capabilities_check(call, request->capabilities, request->n_capabilities) &&
        has_parameters(call, &claim)) {
        answer.confirmation = &confirmation;
    } else {
        const char *why = text_string(&call->answer);
        answer.objection = rpc_text(call, "%s", is_plain_text(why) ? why : "it is not supported");
        rpc_forgive(call, GRPC_INVALID_ARGUMENT);
    }
    return rpc_reply(call, &answer.base);
}

static bool admit_get(struct rpc *call)
{
    const Csi__Text *id = call->request;
    return rpc_handle(call, id->value);
}

static bool get(struct rpc *call)
{
    struct claim claim;
    if (!claim_find_usable(call, &claim))
        return false;
    claim.report = claim_ask(call, with_health(cell_request("volume-show", "volume", claim.uuid)));
    return claim.report && rpc_reply(call, &describe_with_health(call, &claim)->base);
}

/* Only the volumes that the driver has created. */
static bool list(struct rpc *call)
{
    Csi__Volumes answer = CSI__VOLUMES__INIT;
    struct page page = paging_begin(call);
    struct claim *claims;
    size_t count;
    if (!claim_list(call, LABEL_STATE "=ready", &claims, &count))
        return false;
    answer.rows = ARENA_ARRAY(&call->arena, Csi__VolumeReport *, page.most);
    for (size_t i = 0; i < count; i++)
        if (paging_takes(call, &page, claims[i].uuid))
            answer.rows[answer.n_rows++] = describe_with_health(call, &claims[i]);
    answer.next = page.next;
    return rpc_reply(call, &answer.base);
}

#define PATH(name) "/csi.v1.Controller/" name

/* CreateVolume has no deadline, because it may copy a volume of any size. */
const struct method controller_methods[] = {
    {PATH("ControllerGetCapabilities"), &csi__empty__descriptor, .run = features},
    {PATH("CreateVolume"), &csi__create_volume__descriptor, create_admit, create, 0, true},
    {PATH("DeleteVolume"), &csi__text__descriptor, admit_delete, delete_volume, 300, true},
    {PATH("ControllerExpandVolume"), &csi__expand__descriptor, admit_expand, expand, 300, true},
    {PATH("ValidateVolumeCapabilities"), &csi__validate__descriptor, admit_validate, validate, 60,
     false},
    {PATH("ControllerGetVolume"), &csi__text__descriptor, admit_get, get, 60, false},
    {PATH("ListVolumes"), &csi__list__descriptor, paging_admit, list, 60, false},
    {0}};
