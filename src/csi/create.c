/* SPDX-License-Identifier: MIT
 *
 * create.c: see create.h.
 */
#include "csi/create.h"
#include "core/cell/purge.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/contract/pages.h"
#include "core/fs/dir.h"
#include "csi/capability.h"
#include "csi/copy.h"
#include "csi/parameters.h"
#include "csi/snapshots.h"

enum origin_kind { ORIGIN_NONE, ORIGIN_SNAPSHOT, ORIGIN_VOLUME };

struct wish {
    char name[RECORD_NAME_MAX];
    struct contract contract;
    struct fs_op root;
    bool expendable;
    const char *namespace, *claim; /* "": not known */
    enum origin_kind origin_kind;
    const char *origin;          /* its ID, or "" */
    struct snapshot_id snapshot; /* ORIGIN_SNAPSHOT */
    struct handle source;        /* ORIGIN_VOLUME */
};

static bool read_origin(struct rpc *call, const Csi__Origin *origin, struct wish *wish)
{
    if (!origin)
        return true;
    const Csi__Text *id = origin->volume ? origin->volume : origin->snapshot;
    if (!id || !id->value[0])
        return rpc_needs(call, false, "the ID of the source");
    wish->origin = id->value;
    wish->origin_kind = origin->volume ? ORIGIN_VOLUME : ORIGIN_SNAPSHOT;
    if (wish->origin_kind == ORIGIN_SNAPSHOT)
        return snapshot_id_parse(id->value, &wish->snapshot) ||
               rpc_fail(call, GRPC_NOT_FOUND, "there is no snapshot '%.300s'", id->value);
    if (!handle_parse(id->value, &wish->source))
        return rpc_fail(call, GRPC_NOT_FOUND, "there is no volume '%.300s'", id->value);
    return !wish->source.directory[0] ||
           rpc_fail(call, GRPC_INVALID_ARGUMENT,
                    "a clone holds a whole volume, and '%s' is one directory of it", id->value);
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
           parameters_root(call, request->parameters, request->n_parameters, &wish->root) &&
           parameters_expendable(call, request->parameters, request->n_parameters,
                                 &wish->expendable) &&
           parameters_metadata(call, request, "pvc/namespace", &wish->namespace) &&
           parameters_metadata(call, request, "pvc/name", &wish->claim) &&
           read_origin(call, request->origin, wish);
}

const char *create_source_lock(struct rpc *call, const struct handle *source)
{
    return rpc_text(call, "the clones of %s", handle_volume(source));
}

bool create_admit(struct rpc *call)
{
    struct wish wish;
    if (!read_wish(call, &wish) || !rpc_lock(call, rpc_text(call, "%s", wish.name)))
        return false;
    if (wish.origin_kind == ORIGIN_VOLUME)
        return rpc_lock_shared(call, create_source_lock(call, &wish.source));
    return wish.origin_kind == ORIGIN_NONE ||
           rpc_lock_shared(call, rpc_text(call, "%s@%s", wish.snapshot.uuid, wish.snapshot.name));
}

/* --- labels --- */

/* An ID can be longer than a label's value. */
static const char *origin_label(struct rpc *call, const struct wish *wish)
{
    char name[RECORD_NAME_MAX];
    if (strlen(wish->origin) <= CSI_NAME_MAX)
        return wish->origin;
    handle_derive_name(bytes_from(wish->origin), name);
    return rpc_text(call, "%s", name);
}

/* UID:GID:MODE, with nothing for what the class leaves out; "" if that is all. */
static const char *root_label(struct rpc *call, const struct fs_op *root)
{
    if (!root->set)
        return "";
    return rpc_text(call, "%s:%s:%s",
                    root->set & FS_SET_UID ? rpc_text(call, "%u", root->attr.uid) : "",
                    root->set & FS_SET_GID ? rpc_text(call, "%u", root->attr.gid) : "",
                    root->set & FS_SET_MODE ? rpc_text(call, "%04o", root->attr.mode) : "");
}

/* Sets the label, or removes it for "". */
static const char *label_word(struct rpc *call, const char *key, const char *value)
{
    return value[0] ? rpc_text(call, "%s=%s", key, value) : rpc_text(call, "%s-", key);
}

/* All labels at once, with that of the state. */
static bool label_as(struct rpc *call, const struct wish *wish, const char *state,
                     struct claim *claim)
{
    const Csi__CreateVolume *request = call->request;
    const long long least = request->capacity ? request->capacity->least : 0;
    const bool mixed = capabilities_are_mixed(request->capabilities, request->n_capabilities);
    const char *words[] = {
        label_word(call, LABEL_STATE, state),
        label_word(call, LABEL_NAMESPACE, wish->namespace),
        label_word(call, LABEL_CLAIM, wish->claim),
        label_word(call, LABEL_ORIGIN, origin_label(call, wish)),
        label_word(call, LABEL_REQUESTED, least ? rpc_text(call, "%lld", least) : ""),
        label_word(call, LABEL_ROOT, root_label(call, &wish->root)),
        label_word(call, LABEL_WRITABLE, mixed ? "yes" : ""),
        wish->expendable ? PURGE_LABEL : PURGE_LABEL_KEY "-",
        NULL};
    return claim_label(call, claim, words);
}

/* --- an earlier call's volume --- */

static bool check_same(struct rpc *call, const struct wish *wish, const struct claim *claim)
{
    const Csi__CreateVolume *request = call->request;
    const uint64_t size = claim->contract.size_bytes;
    const char *difference = NULL;
    if (claim->state == CLAIM_RELEASED)
        difference = "was deleted, and stays until its snapshots are deleted too";
    else if (!contracts_match(&wish->contract, &claim->contract) ||
             (claim->state == CLAIM_READY &&
              strcmp(claim->root, root_label(call, &wish->root)) != 0))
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
    return label_as(call, wish, "copying", claim);
}

/* The caller may not try again, so the copy does not wait for the next call to discard it. */
static bool abandon_copy(struct rpc *call, const struct claim *claim, enum err err)
{
    if (!claim_discard(call, claim))
        return false;
    if (err == ERR_NOSPC)
        return rpc_fail(call, GRPC_OUT_OF_RANGE,
                        "the source does not fit into the new volume; request a larger size");
    return claim_check(call, claim, "copy the source into", err);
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

/* --- the three origins. `exists`: an earlier call has created the empty volume --- */

static bool set_root(struct rpc *call, const struct wish *wish, const struct claim *claim)
{
    if (!wish->root.set)
        return true;
    struct errand *errand = claim_open(call, claim);
    if (!errand)
        return false;
    const enum err err = claim_do(errand, &wish->root, NULL), synced = errand_close(errand);
    return claim_check(call, claim, "set the owner and mode of", err != OK ? err : synced);
}

static bool make_restored(struct rpc *call, const struct wish *wish, bool exists, struct claim *out)
{
    struct csi_snapshot snapshot;
    return snapshots_find(call, wish->origin, &snapshot) &&
           (exists || create_empty(call, wish, out)) && fill(call, wish, &snapshot, out);
}

/* Kubernetes expects a clone to fit into its source's size, and cannot be told that files there
 * share chunks. So such a request gets the size that it needs, unless it has a limit. */
static bool enlarge_clone(struct rpc *call, struct wish *wish, const struct csi_snapshot *snapshot)
{
    const Csi__CreateVolume *request = call->request;
    const uint64_t size = wish->contract.size_bytes;
    uint64_t needed;
    if (!size || size < snapshot->volume.contract.size_bytes || request->capacity->most)
        return true;
    if (!snapshots_restore_size(call, snapshot, &needed))
        return false;
    Csi__Capacity range = CSI__CAPACITY__INIT;
    range.least = (int64_t)needed;
    return needed <= size || capacity_choose(call, &range, &wish->contract.size_bytes);
}

/* The snapshot goes whatever the outcome, and the first failure is the call's. */
static bool end_clone(struct rpc *call, const struct wish *wish, const struct claim *source)
{
    const enum grpc_status status = call->status;
    const char *why = rpc_text(call, "%s", text_string(&call->answer));
    if (status != GRPC_OK)
        rpc_forgive(call, status);
    if (!snapshots_delete_for_clone(call, wish->name, source))
        return false;
    return status == GRPC_OK || rpc_fail(call, status, "%s", why);
}

static bool make_clone(struct rpc *call, struct wish *wish, bool exists, struct claim *out)
{
    struct csi_snapshot snapshot;
    if (!claim_find(call, handle_volume(&wish->source), &snapshot.volume) ||
        !claim_check_usable(call, &snapshot.volume) ||
        !snapshots_take_for_clone(call, wish->name, &snapshot))
        return false;
    if (exists || (enlarge_clone(call, wish, &snapshot) && create_empty(call, wish, out)))
        fill(call, wish, &snapshot, out);
    return end_clone(call, wish, &snapshot.volume);
}

bool create_claim(struct rpc *call, struct claim *out)
{
    struct wish wish;
    bool exists, made;
    if (!read_wish(call, &wish) || !find_earlier(call, &wish, out, &exists))
        return false;
    if (exists && out->state == CLAIM_READY)
        return true;
    if (wish.origin_kind == ORIGIN_VOLUME)
        made = make_clone(call, &wish, exists, out);
    else if (wish.origin_kind == ORIGIN_SNAPSHOT)
        made = make_restored(call, &wish, exists, out);
    else
        made = (exists || create_empty(call, &wish, out)) && set_root(call, &wish, out);
    return made && label_as(call, &wish, "ready", out); /* CL1 */
}
