/* SPDX-License-Identifier: MIT
 *
 * snapshots.c: the controller's calls for snapshots. A CSI snapshot is a snapshot in its volume.
 */
#include "csi/snapshots.h"

#include <stdlib.h>
#include <string.h>

#include "admin/wait.h"
#include "core/base/assert.h"
#include "core/fs/snapshots.h"
#include "csi/copy.h"
#include "csi/paging.h"
#include "csi/parameters.h"

#define BUSY_MS      10000u /* a large transaction is over by then */
#define RETRY_MS     250u
#define SECOND_NS    1000000000
#define CLONE_PREFIX "clone-"

struct listed {
    char *name;
    struct fs_attr attr;
};

/* All snapshots of a volume, in the order of their names. */
struct listing {
    struct listed rows[FS_SNAPSHOTS_MAX];
    size_t count;
};

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct listed *)a)->name, ((const struct listed *)b)->name);
}

static enum err read_listing(struct rpc *call, struct errand *errand, struct listing *out)
{
    struct fs_op op = {.code = FS_READDIR, .ino = FS_SNAPSHOTS_INO, .length = FS_SNAPSHOTS_MAX};
    for (bool end = false; !end && out->count < FS_SNAPSHOTS_MAX;) {
        const enum err err = claim_do(errand, &op, NULL);
        const struct fs_result *result = errand_result(errand);
        if (err != OK)
            return err;
        for (uint32_t i = 0; i < result->entry_count && out->count < FS_SNAPSHOTS_MAX; i++) {
            const struct fs_entry *entry = &result->entries[i];
            out->rows[out->count++] = (struct listed){
                arena_copy(&call->arena, entry->name.data, entry->name.len), entry->attr};
            op.offset = entry->cookie;
        }
        end = result->end || !result->entry_count;
    }
    qsort(out->rows, out->count, sizeof *out->rows, by_name);
    return OK;
}

static bool list_of(struct rpc *call, const struct claim *claim, struct listing *out)
{
    struct store_error why;
    out->count = 0;
    if (contract_offers(&claim->contract, FEATURE_SNAPSHOTS, claim->name, &why) != OK)
        return true;
    struct errand *errand = claim_open(call, claim);
    if (!errand)
        return false;
    const enum err err = read_listing(call, errand, out);
    errand_close(errand);
    return claim_check(call, claim, "list the snapshots of", err);
}

static const struct listed *find_in(const struct listing *listing, const char *name)
{
    for (size_t i = 0; i < listing->count; i++)
        if (strcmp(listing->rows[i].name, name) == 0)
            return &listing->rows[i];
    return NULL;
}

static bool is_ours(const struct listed *row)
{
    return strncmp(row->name, SNAPSHOT_PREFIX, strlen(SNAPSHOT_PREFIX)) == 0;
}

/* Takes or deletes one, durably. That it is there already, or gone, is no error. */
static bool change(struct rpc *call, const struct claim *claim, enum fs_code code, const char *name)
{
    const struct fs_op op = {.code = code, .ino = FS_SNAPSHOTS_INO, .name = bytes_from(name)};
    struct errand *errand = claim_open(call, claim);
    struct wait wait = {.interval_ms = RETRY_MS, .deadline_ms = BUSY_MS};
    enum err err = ERR_BUSY;
    if (!errand)
        return false;
    while (err == ERR_BUSY && wait_next(&wait))
        err = claim_do(errand, &op, NULL);
    const enum err synced = errand_close(errand);
    if (err == OK || err == (code == FS_MKDIR ? ERR_EXIST : ERR_NOENT))
        err = synced;
    if (err == ERR_LIMIT)
        return rpc_fail(call, GRPC_RESOURCE_EXHAUSTED,
                        "the volume '%s' has %u snapshots, the maximum; delete one", claim->name,
                        FS_SNAPSHOTS_MAX);
    return claim_check(call, claim,
                       code == FS_MKDIR ? "take a snapshot of" : "delete a snapshot of", err);
}

static bool may_share_chunks(const struct claim *claim)
{
    return claim->contract.data == DATA_CHUNKS;
}

bool snapshots_restore_size(struct rpc *call, const struct csi_snapshot *snapshot, uint64_t *bytes)
{
    const struct claim *claim = &snapshot->volume;
    uint64_t needed = 0;
    *bytes = capacity_requested(claim->contract.size_bytes, claim->requested_bytes);
    if (!may_share_chunks(claim))
        return true;
    struct errand *errand = claim_open(call, claim);
    if (!errand)
        return false;
    const enum err err = snapshot_measure(errand, snapshot->state, &needed);
    errand_close(errand);
    if (needed > claim->contract.size_bytes)
        *bytes = needed;
    return claim_check(call, claim, "measure a snapshot of", err);
}

/* Without its size. */
static Csi__SnapshotReport *describe(struct rpc *call, const struct claim *claim,
                                     const struct listed *row)
{
    Csi__SnapshotReport *report = ARENA_NEW(&call->arena, Csi__SnapshotReport);
    Csi__Snapshot *snapshot = ARENA_NEW(&call->arena, Csi__Snapshot);
    Csi__Time *taken = ARENA_NEW(&call->arena, Csi__Time);
    csi__snapshot_report__init(report);
    csi__snapshot__init(snapshot);
    csi__time__init(taken);
    taken->seconds = row->attr.btime / SECOND_NS;
    taken->nanos = (int32_t)(row->attr.btime % SECOND_NS);
    snapshot->id = rpc_text(call, "%s@%s", claim->uuid, row->name);
    snapshot->volume_id = call->handle.text[0] ? call->handle.text : claim->id;
    snapshot->taken = taken;
    snapshot->ready = true;
    report->snapshot = snapshot;
    return report;
}

static bool add_size(struct rpc *call, const struct claim *claim, const struct listed *row,
                     Csi__SnapshotReport *report)
{
    uint64_t bytes;
    const bool known =
        snapshots_restore_size(call, &(struct csi_snapshot){*claim, row->attr.ino}, &bytes);
    report->snapshot->bytes = (int64_t)bytes;
    return known;
}

/* Takes it, and finds it in `listing`. NULL: the call has failed. */
static const struct listed *take(struct rpc *call, const struct claim *claim, const char *name,
                                 struct listing *listing)
{
    if (!change(call, claim, FS_MKDIR, name) || !list_of(call, claim, listing))
        return NULL;
    const struct listed *row = find_in(listing, name);
    if (!row)
        rpc_fail(call, GRPC_UNAVAILABLE, "the new snapshot is not listed yet; try again");
    return row;
}

bool snapshots_delete_for_clone(struct rpc *call, const char *clone, const struct claim *source)
{
    return change(call, source, FS_RMDIR, rpc_text(call, CLONE_PREFIX "%s", clone));
}

bool snapshots_take_for_clone(struct rpc *call, const char *clone, struct csi_snapshot *out)
{
    struct listing listing;
    struct store_error why;
    if (contract_offers(&out->volume.contract, FEATURE_SNAPSHOTS, out->volume.name, &why) != OK)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT, "a clone is copied from a snapshot. %s",
                        why.text);
    if (!snapshots_delete_for_clone(call, clone, &out->volume))
        return false;
    const struct listed *row =
        take(call, &out->volume, rpc_text(call, CLONE_PREFIX "%s", clone), &listing);
    out->state = row ? row->attr.ino : 0;
    return row != NULL;
}

bool snapshots_find(struct rpc *call, const char *id, struct csi_snapshot *out)
{
    struct snapshot_id parsed;
    struct listing listing;
    const struct listed *row = NULL;
    if (snapshot_id_parse(id, &parsed)) {
        if (claim_find(call, parsed.uuid, &out->volume) && list_of(call, &out->volume, &listing))
            row = find_in(&listing, parsed.name);
        else if (!rpc_forgive(call, GRPC_NOT_FOUND))
            return false;
    }
    out->state = row ? row->attr.ino : 0;
    return row || rpc_fail(call, GRPC_NOT_FOUND, "there is no snapshot '%.300s'", id);
}

bool snapshots_release(struct rpc *call, struct claim *claim)
{
    struct listing listing = {.count = 0};
    if (claim->may_have_snapshots && !list_of(call, claim, &listing))
        return false;
    for (size_t i = 0; i < listing.count; i++)
        if (is_ours(&listing.rows[i]))
            return claim->state == CLAIM_RELEASED || claim_set_state(call, claim, CLAIM_RELEASED);
    return claim_delete(call, claim);
}

/* --- CreateSnapshot --- */

static char *name_for(struct rpc *call)
{
    const Csi__CreateSnapshot *request = call->request;
    char name[RECORD_NAME_MAX];
    handle_derive_name((struct bytes){request->name.data, request->name.len}, name);
    return rpc_text(call, SNAPSHOT_PREFIX "%s", name);
}

static bool admit_create(struct rpc *call)
{
    const Csi__CreateSnapshot *request = call->request;
    if (!parameters_check_name(call, request->name.len) || !rpc_handle(call, request->volume_id))
        return false;
    for (size_t i = 0; i < request->n_parameters; i++)
        if (!parameter_is_ignored(request->parameters[i]))
            return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                            "snapshots have no parameters; remove '%.80s' from the "
                            "VolumeSnapshotClass",
                            request->parameters[i]->key);
    if (call->handle.directory[0])
        return rpc_fail(call, GRPC_INVALID_ARGUMENT,
                        "a snapshot holds a whole volume, and '%s' is one directory of it",
                        call->handle.text);
    return rpc_lock(call, handle_volume(&call->handle)) && rpc_lock(call, name_for(call));
}

/* A volume that is unavailable is skipped, or it would stop the snapshots of all others. */
static bool check_name_unused(struct rpc *call, const struct claim *own, const char *name)
{
    struct claim *others;
    struct listing listing;
    size_t count;
    if (!claim_list(call, LABEL_SNAPSHOTS, &others, &count))
        return false;
    for (const struct claim *other = others; other < others + count; other++) {
        if (strcmp(other->uuid, own->uuid) == 0 || claim_health(other).state == HEALTH_UNAVAILABLE)
            continue;
        if (!list_of(call, other, &listing))
            rpc_forgive(call, call->status);
        else if (find_in(&listing, name))
            return rpc_fail(call, GRPC_ALREADY_EXISTS,
                            "the volume '%s' has a snapshot of this name", other->name);
    }
    return true;
}

static bool create(struct rpc *call)
{
    const char *name = name_for(call);
    struct claim claim;
    struct listing listing;
    struct store_error why;
    if (!claim_find_usable(call, &claim))
        return false;
    if (contract_offers(&claim.contract, FEATURE_SNAPSHOTS, claim.name, &why) != OK)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT, "%s", why.text);
    if (!check_name_unused(call, &claim, name) ||
        !claim_label(call, &claim, (const char *[]){LABEL_SNAPSHOTS "=yes", NULL})) /* CL3 */
        return false;
    const struct listed *row = take(call, &claim, name, &listing);
    if (!row)
        return false;
    Csi__SnapshotReport *report = describe(call, &claim, row);
    return add_size(call, &claim, row, report) && rpc_reply(call, &report->base);
}

/* --- DeleteSnapshot --- */

static bool admit_delete(struct rpc *call)
{
    const Csi__Text *id = call->request;
    struct snapshot_id parsed;
    return rpc_needs(call, id->value[0], "snapshot_id") &&
           (!snapshot_id_parse(id->value, &parsed) ||
            (rpc_lock(call, rpc_text(call, "%s", parsed.uuid)) &&
             rpc_lock(call, rpc_text(call, "%s@%s", parsed.uuid, parsed.name))));
}

static bool delete_snapshot(struct rpc *call)
{
    const Csi__Text *id = call->request;
    struct snapshot_id parsed;
    struct claim claim;
    struct store_error why;
    if (!snapshot_id_parse(id->value, &parsed))
        return true;
    if (!claim_find(call, parsed.uuid, &claim))
        return rpc_forgive(call, GRPC_NOT_FOUND);
    if (contract_offers(&claim.contract, FEATURE_SNAPSHOTS, claim.name, &why) != OK)
        return true;
    return change(call, &claim, FS_RMDIR, parsed.name) &&
           claim_label(call, &claim, (const char *[]){NULL}) &&
           (claim.state != CLAIM_RELEASED || snapshots_release(call, &claim));
}

/* --- ListSnapshots --- */

/* The volumes that the request's filters leave. */
static bool choose_volumes(struct rpc *call, const struct snapshot_id *only, struct claim **out,
                           size_t *count)
{
    const Csi__List *request = call->request;
    *count = 0;
    if (!request->volume_id[0] && !request->snapshot_id[0])
        return claim_list(call, LABEL_SNAPSHOTS, out, count);
    if (request->volume_id[0] &&
        (!handle_parse(request->volume_id, &call->handle) || call->handle.directory[0]))
        return true;
    *out = ARENA_NEW(&call->arena, struct claim);
    if (!claim_find(call, request->volume_id[0] ? handle_volume(&call->handle) : only->uuid, *out))
        return rpc_forgive(call, GRPC_NOT_FOUND);
    *count = !request->snapshot_id[0] || strcmp((*out)->uuid, only->uuid) == 0;
    return true;
}

/* A snapshot that was taken by hand is listed only if the request names it. So is a size
 * that must be measured. */
static bool list(struct rpc *call)
{
    const Csi__List *request = call->request;
    Csi__Snapshots answer = CSI__SNAPSHOTS__INIT;
    struct page page = paging_begin(call);
    struct snapshot_id only = {.name = ""};
    struct claim *volumes = NULL;
    struct listing listing;
    size_t count;
    if (request->snapshot_id[0] && !snapshot_id_parse(request->snapshot_id, &only))
        return true;
    if (!choose_volumes(call, &only, &volumes, &count))
        return false;
    answer.rows = ARENA_ARRAY(&call->arena, Csi__SnapshotReport *, page.most);
    for (size_t i = 0; i < count && !page.next[0]; i++) {
        if (strncmp(volumes[i].uuid, page.after, VOLUME_UUID_TEXT - 1) < 0)
            continue;
        if (!list_of(call, &volumes[i], &listing))
            return false;
        for (const struct listed *row = listing.rows; row < listing.rows + listing.count; row++) {
            if (only.name[0] ? strcmp(row->name, only.name) != 0 : !is_ours(row))
                continue;
            Csi__SnapshotReport *report = describe(call, &volumes[i], row);
            if (!paging_takes(call, &page, report->snapshot->id))
                continue;
            answer.rows[answer.n_rows++] = report;
            if ((only.name[0] || !may_share_chunks(&volumes[i])) &&
                !add_size(call, &volumes[i], row, report))
                return false;
        }
    }
    answer.next = page.next;
    return rpc_reply(call, &answer.base);
}

#define PATH(name) "/csi.v1.Controller/" name

const struct method snapshot_methods[] = {
    {PATH("CreateSnapshot"), &csi__create_snapshot__descriptor, admit_create, create, 3600, true},
    {PATH("DeleteSnapshot"), &csi__text__descriptor, admit_delete, delete_snapshot, 300, true},
    {PATH("ListSnapshots"), &csi__list__descriptor, paging_admit, list, 300, false},
    {0}};
