/* SPDX-License-Identifier: MIT
 *
 * create.c: see create.h.
 */
#include "csi/create.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/contract/pages.h"
#include "core/fs/dir.h"
#include "csi/capability.h"
#include "csi/copy.h"
#include "csi/parameters.h"
#include "csi/snapshots.h"

struct wish {
    char name[RECORD_NAME_MAX];
    struct contract contract;
    const char *origin; /* a snapshot's ID, or "" */
};

static bool read_origin(struct rpc *call, const Csi__Origin *origin, const char **id)
{
    struct snapshot_id parsed;
    *id = origin && origin->snapshot ? origin->snapshot->value : "";
    if (origin && origin->volume)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                        "the driver does not clone volumes; take a snapshot, and name that");
    if (!origin)
        return true;
    return rpc_needs(call, (*id)[0], "the ID of the source") &&
           (snapshot_id_parse(*id, &parsed) ||
            rpc_fail(call, GRPC_NOT_FOUND, "there is no snapshot '%.300s'", *id));
}

static bool read_wish(struct rpc *call, struct wish *wish)
{
    const Csi__CreateVolume *request = call->request;
    *wish = (struct wish){.origin = ""};
    if (!parameters_check_name(call, request->name.len) ||
        !capabilities_check(call, request->capabilities, request->n_capabilities))
        return false;
    if (request->n_mutable_parameters)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                        "the driver does not support a VolumeAttributesClass; use the "
                        "StorageClass's parameters");
    handle_derive_name((struct bytes){request->name.data, request->name.len}, wish->name);
    return parameters_contract(call, request->parameters, request->n_parameters, &wish->contract) &&
           capacity_choose(call, request->capacity, &wish->contract.size_bytes) &&
           read_origin(call, request->origin, &wish->origin);
}

bool create_admit(struct rpc *call)
{
    struct wish wish;
    struct snapshot_id origin;
    return read_wish(call, &wish) && rpc_lock(call, rpc_text(call, "%s", wish.name)) &&
           (!snapshot_id_parse(wish.origin, &origin) ||
            rpc_lock_shared(call, rpc_text(call, "%s@%s", origin.uuid, origin.name)));
}

/* An ID can be longer than a label's value. */
static const char *origin_label(struct rpc *call, const struct wish *wish)
{
    char name[RECORD_NAME_MAX];
    if (strlen(wish->origin) <= CSI_NAME_MAX)
        return wish->origin;
    handle_derive_name(bytes_from(wish->origin), name);
    return rpc_text(call, "%s", name);
}

/* --- an earlier call's volume --- */

static bool check_same(struct rpc *call, const struct wish *wish, const struct claim *claim)
{
    const Csi__CreateVolume *request = call->request;
    const uint64_t size = claim->contract.size_bytes;
    const char *difference = NULL;
    if (claim->state == CLAIM_RELEASED)
        difference = "was deleted, and stays until its snapshots are deleted too";
    else if (!contracts_match(&wish->contract, &claim->contract))
        difference = "has other parameters";
    else if (size ? !capacity_allows(request->capacity, size) : wish->contract.size_bytes != 0)
        difference = "has another size";
    else if (claim->state == CLAIM_READY && strcmp(claim->origin, origin_label(call, wish)) != 0)
        difference = "has another source";
    return !difference || rpc_fail(call, GRPC_ALREADY_EXISTS, "the volume '%s' of this name %s",
                                   claim->name, difference);
}

/* *exists: there is one to go on with. An interrupted copy is discarded. */
static bool find_earlier(struct rpc *call, const struct wish *wish, struct claim *claim,
                         bool *exists)
{
    *exists = false;
    if (!claim_find(call, wish->name, claim))
        return rpc_forgive(call, GRPC_NOT_FOUND);
    if (!claim_label(call, claim, (const char *[]){NULL})) /* CL4 */
        return false;
    *exists = claim->state != CLAIM_COPYING;
    return *exists ? check_same(call, wish, claim) : claim_discard(call, claim);
}

/* --- a new one --- */

static bool create_empty(struct rpc *call, const struct wish *wish, struct claim *claim)
{
    char text[CONTRACT_PRINT_MAX];
    contract_print_portable(&wish->contract, text, sizeof text);
    if (claim_ask(call, json_pack("{s:s, s:s, s:s}", "request", "volume-create", "name", wish->name,
                                  "contract", text)) &&
        claim_find(call, wish->name, claim))
        return true;
    /* These codes are final for the caller, and a node that lags behind can cause them. */
    if (call->status == GRPC_ALREADY_EXISTS || call->status == GRPC_NOT_FOUND)
        call->status = GRPC_UNAVAILABLE;
    if (call->refusal == ERR_NO_VIEW) /* too few nodes have space, and nothing was created */
        call->status = GRPC_RESOURCE_EXHAUSTED;
    return false;
}

/* CL2 */
static bool begin_copy(struct rpc *call, const struct wish *wish, struct claim *claim,
                       struct errand *to)
{
    const struct fs_op list = {.code = FS_READDIR, .ino = FS_ROOT_INO, .length = 3};
    if (!claim_check(call, claim, "read", claim_do(to, &list, NULL)))
        return false;
    const struct fs_result *root = errand_result(to);
    for (uint32_t i = 0; i < root->entry_count; i++)
        if (!name_is_dot(root->entries[i].name) && !name_is_up(root->entries[i].name))
            return rpc_fail(call, GRPC_ALREADY_EXISTS,
                            "the volume '%s' of this name has files, but not the driver's labels",
                            claim->name);
    const char *origin = rpc_text(call, LABEL_ORIGIN "=%s", origin_label(call, wish));
    return claim_label(call, claim, (const char *[]){origin, LABEL_STATE "=copying", NULL});
}

/* The caller may not try again, so the copy does not wait for the next call to discard it. */
static bool abandon_copy(struct rpc *call, const struct claim *claim, enum err err)
{
    if (!claim_discard(call, claim))
        return false;
    if (err == ERR_NOSPC)
        return rpc_fail(call, GRPC_OUT_OF_RANGE,
                        "the snapshot does not fit into the new volume; request a larger size");
    return claim_check(call, claim, "copy the snapshot into", err);
}

static bool fill(struct rpc *call, const struct wish *wish, const struct csi_snapshot *snapshot,
                 struct claim *claim)
{
    struct errand *to = claim_open(call, claim);
    struct errand *from =
        to && begin_copy(call, wish, claim, to) ? claim_open(call, &snapshot->volume) : NULL;
    const enum err err = from ? snapshot_copy(from, snapshot->state, to) : OK;
    const enum err synced = errand_close(to);
    errand_close(from);
    if (call->status != GRPC_OK)
        return false;
    return (err == OK && synced == OK) || abandon_copy(call, claim, err != OK ? err : synced);
}

bool create_claim(struct rpc *call, struct claim *out)
{
    struct wish wish;
    struct csi_snapshot snapshot;
    bool exists;
    if (!read_wish(call, &wish) || !find_earlier(call, &wish, out, &exists))
        return false;
    if (exists && out->state == CLAIM_READY)
        return true;
    const bool copies = wish.origin[0] != 0;
    return (!copies || snapshots_find(call, wish.origin, &snapshot)) &&
           (exists || create_empty(call, &wish, out)) &&
           (!copies || fill(call, &wish, &snapshot, out)) &&
           claim_set_state(call, out, CLAIM_READY); /* CL1 */
}
