/* SPDX-License-Identifier: MIT
 *
 * replica.c: the copy of a volume on this node: making and ending it, its numbers, how it is.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/chunk/account.h"
#include "core/chunk/id_tag.h"
#include "core/chunk/keeper.h"
#include "core/fs/snapshots.h"
#include "core/replica/ancestry.h"
#include "core/replica/execute_private.h"
#include "core/replica/quota_probe.h"
#include "core/replica/reconcile/kinship.h"
#include "core/replica/reconcile/travellers.h"
#include "core/store/snapshots.h"

#define GAP (UINT64_C(1) << 30) /* of stamps: a quarter of a second */

/* --- making and ending --- */

enum err replica_make_root(struct replica *replica, uint32_t uid, uint32_t gid)
{
    struct request request = {0};
    struct object_version root;
    struct object_key key = {.kind = OBJECT_INODE, .ino = FS_ROOT_INO};
    enum err err = store_get(replica->store, key, STAMP_MAX, &root);
    if (err != OK || root.present)
        return err;
    request_begin(&request);
    request.op.code = FS_FORMAT;
    request.op.ino = request.op.new_ino = FS_ROOT_INO;
    request.op.mode = 0755;
    request.op.flags = FS_FORMAT_SNAPSHOTS_AT_ROOT;
    request.op.cred = (struct fs_cred){.uid = uid, .gid = gid, .checked = true};
    uint64_t most_ns = replica->starved.most_ns;
    replica->starved.most_ns = 0; /* on a full disk there is nothing yet that could be cleaned */
    bool finished = replica_execute(replica, &request);
    INVARIANT(finished); /* an empty volume has nothing to wait for */
    replica->starved.most_ns = most_ns;
    err = request.err;
    request_free(&request);
    return err;
}

enum err replica_new_member(struct env *env, struct store *store, uint32_t node,
                            const struct replica_ways *ways, struct replica **out)
{
    struct replica *replica = calloc(1, sizeof *replica);
    if (!replica)
        return ERR_NOMEM;
    replica->env = env;
    replica->store = store;
    replica->numbering = (struct numbering){.env = env, .store = store};
    replica->clock.last = (struct stamp){.time = 0, .node = node};
    replica->reclaim.started = store_last_stamp(store);
    replica->volume.salt = store_identity(store)->salt;
    replica_catch_up(replica);
    execute_init(replica, ways);
    quotas_init(&replica->quotas);
    arena_init(&replica->cuts);
    kinship_deduplicate(store);
    *out = replica;
    return OK;
}

enum err replica_new(struct env *env, struct store *store, uint32_t node, uint32_t uid,
                     uint32_t gid,
                     struct replica **out) /* lint: parameters-ok: one call at start */
{
    struct replica *replica;
    enum err err = replica_new_member(env, store, node, NULL, &replica);
    if (err != OK)
        return err;
    replica_keep_ancestry(replica);
    err = replica_make_root(replica, uid, gid);
    if (err == OK)
        err = reclaim_begin(replica);
    if (err == OK)
        *out = replica;
    else
        replica_abandon(replica);
    return err;
}

void replica_free(struct replica *replica)
{
    if (!replica)
        return;
    replica->env->ops->timer_stop(replica->env, &replica->reclaim.timer);
    if (replica->reclaim.busy) {
        replica->reclaim.last = true;
        starved_end(&replica->starved);
        return;
    }
    INVARIANT(replica->status.in_flight == 0);
    replica_abandon(replica);
}

void replica_abandon(struct replica *replica)
{
    request_abandon(&replica->reclaim.request);
    replica->env->ops->timer_stop(replica->env, &replica->reclaim.timer);
    replica->env->ops->timer_stop(replica->env, &replica->turn);
    replica->env->ops->timer_stop(replica->env, &replica->starved.timer);
    quotas_free(&replica->quotas);
    arena_free(&replica->cuts);
    timeline_writer_free(replica->timeline);
    free(replica);
}

void replica_count_versions(struct replica *replica)
{
    replica->volume.versioned = true;
}

void replica_keep_ancestry(struct replica *replica)
{
    INVARIANT(!replica->timeline && !replica->asks);
    replica->timeline = timeline_writer_new();
}

void replica_set_rules(struct replica *replica, const struct replica_rules *rules)
{
    replica->rules = rules;
}

/* --- traces for machines that are away --- */

static bool found_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct trace trace;
    bool *yes = ctx;
    (void)key;
    *yes = trace_decode(version->value, &trace) != OK || !traveller_of(&trace).gone;
    return !*yes;
}

/* Has any machine the volume along? What cannot be read is taken for one. */
static bool has_machines(struct replica *replica)
{
    bool yes = false;
    struct object_key first = trace_key(0, TRACE_MACHINE);
    return store_scan(replica->store, first.kind, first.ino, first.sub, first.sub | TRACE_HASH,
                      STAMP_MAX, found_one, &yes) != OK ||
           yes;
}

void replica_allow_apart(struct replica *replica)
{
    replica->traces = has_machines(replica) ? TRACES_LEFT : TRACES_WANTED;
    replica->traced = store_last_stamp(replica->store).time;
}

bool replica_leaves_traces(const struct replica *replica)
{
    return replica->traces == TRACES_LEFT;
}

bool replica_leave_no_traces(struct replica *replica)
{
    if (has_machines(replica))
        return false;
    replica->traces = TRACES_WANTED;
    return true;
}

void replica_read_traces(struct replica *replica)
{
    replica->traces = TRACES_READ;
}

/* --- stamps and inode numbers --- */

void replica_catch_up(struct replica *replica)
{
    quotas_forget(&replica->quotas);
    replica->quotas.near = replica->quotas.looked_ns = 0; /* limits may be others by now */
    hlc_observe(&replica->clock, store_last_stamp(replica->store));
    numbering_resume(&replica->numbering);
}

void replica_succeed(struct replica *replica)
{
    struct env *env = replica->env;
    replica_catch_up(replica);
    if (replica->traces >= TRACES_WANTED)
        replica_allow_apart(replica);
    struct hlc next = replica->clock;
    uint64_t counted_on = next.last.time + 1;
    if (hlc_next(&next, env->ops->wall_ns(env)).time == counted_on && !MUTANT(stamps_given_again))
        replica->clock.last.time += env->ops->random(env) % GAP;
}

uint64_t replica_new_ino(struct replica *replica)
{
    return numbering_give(&replica->numbering, 1);
}

struct numbering *replica_numbering(struct replica *replica)
{
    return &replica->numbering;
}

struct stamp replica_next_record(struct replica *replica, struct write_set *writes)
{
    const uint64_t wall_ns = replica->env->ops->wall_ns(replica->env);
    if (!replica->timeline)
        return hlc_next(&replica->clock, wall_ns);
    timeline_prepare(replica->timeline, replica->env, replica->store, writes);
    const struct stamp stamp = timeline_next_stamp(&replica->clock, wall_ns);
    INVARIANT(stamp.time > store_last_stamp(replica->store).time); /* it is an offset */
    return stamp;
}

enum err replica_record_ended(struct replica *replica, struct stamp stamp, enum err err)
{
    if (err == OK && replica->timeline)
        timeline_committed(replica->timeline, replica->store, stamp);
    return err;
}

enum err replica_commit_at(struct replica *replica, const struct write_set *writes,
                           struct stamp stamp, bool frees)
{
    uint64_t lsn;
    struct write_set all;
    arena_reset(&replica->cuts);
    enum err err = chunk_account(replica->store, writes, &replica->cuts, &all);
    if (err != OK)
        return err;
    chunk_keeper_note(replica->starved.chunks, writes);
    return store_commit(replica->store, &all, stamp, frees, &lsn);
}

enum err replica_commit(struct replica *replica, const struct write_set *writes, bool frees)
{
    struct write_set all;
    enum err err = quotas_add(&replica->quotas, replica->store, writes,
                              frees ? QUOTA_MAINTAINS : QUOTA_CHANGES, &all);
    if (err != OK)
        return err;
    struct stamp stamp = replica_next_record(replica, &all);
    err = replica_record_ended(replica, stamp, replica_commit_at(replica, &all, stamp, frees));
    if (err == OK)
        quotas_added(&replica->quotas, writes);
    return err;
}

/* --- chunks --- */

void replica_set_chunks(struct replica *replica, struct chunk_keeper *keeper)
{
    replica->starved.chunks = keeper;
}

struct chunk_keeper *replica_chunks(const struct replica *replica)
{
    return replica->starved.chunks;
}

enum err replica_commit_exactly(struct replica *replica, const struct write_set *writes)
{
    uint64_t lsn;
    struct write_set all = *writes;
    struct stamp stamp = replica_next_record(replica, &all);
    struct chunk_keeper *chunks = replica->starved.chunks;
    enum err err = chunks ? chunk_keeper_commit(chunks, &all, stamp, true)
                          : store_commit(replica->store, &all, stamp, true, &lsn);
    return replica_record_ended(replica, stamp, err);
}

uint64_t replica_take_time(struct replica *replica)
{
    struct env *env = replica->env;
    if (!replica->id_tag)
        replica->id_tag = (env->ops->random(env) & ID_TAG_MASK) | ID_TAGGED;
    const uint64_t time = hlc_next(&replica->clock, env->ops->wall_ns(env)).time;
    replica->clock.last.time = id_with_tag(time, replica->id_tag);
    return replica->clock.last.time;
}

/* --- space --- */

bool replica_has_room(const struct replica *replica)
{
    return store_has_room(replica->store);
}

void replica_space_elsewhere(struct replica *replica, enum store_space space)
{
    replica->starved.elsewhere = space;
}

void replica_move_when_full(struct replica *replica, bool moves)
{
    replica->starved.moves = moves;
}

void replica_stop_waiting(struct replica *replica, uint64_t most_ns, enum err late)
{
    replica->starved.most_ns = most_ns;
    replica->starved.late = late;
}

uint64_t replica_near_limits(struct replica *replica, uint32_t agents)
{
    replica->quotas.agents = agents;
    return quotas_near(&replica->quotas, replica->store, replica->env->ops->mono_ns(replica->env));
}

struct bytes replica_near_trees(struct replica *replica, uint64_t *hash)
{
    const struct near_trees *trees = &replica->quotas.trees;
    if (hash)
        *hash = trees->hash;
    return (struct bytes){trees->encoded, trees->length};
}

enum err replica_probe_quota(struct replica *replica, struct workspace *ws, uint64_t ino)
{
    struct write write = {.action = WRITE_PUT, .key = {.kind = OBJECT_INODE, .ino = ino}};
    struct object_version inode;
    struct write_set all;
    if (ws_get(ws, write.key, &inode) != OK || !inode.present)
        return OK;
    write.value = inode.value;
    return quotas_add(&replica->quotas, replica->store, &(struct write_set){&write, 1},
                      QUOTA_CHANGES, &all);
}

void replica_set_group(struct replica *replica, const struct group *group)
{
    replica->quotas.group = group;
}

bool replica_has_limits(struct replica *replica)
{
    return quotas_know(&replica->quotas, replica->store) == OK && replica->quotas.kept;
}

/* --- what there is --- */

enum err replica_look_back(const struct replica *replica, struct request *request)
{
    uint64_t time = request->op.txn & ~FS_TXN_SNAPSHOT;
    const struct store *store = replica->store;
    if (!store_snapshot_at(store, time, &request->at) || !store_readable(store, request->at))
        return ERR_SNAPSHOT_GONE;
    return fs_only_reads(&request->op) ? OK : ERR_READ_ONLY;
}

const struct fs_volume *replica_volume(const struct replica *replica)
{
    return &replica->volume;
}

struct store *replica_store(struct replica *replica)
{
    return replica->store;
}

void replica_status(const struct replica *replica, struct replica_status *out)
{
    *out = replica->status;
}
