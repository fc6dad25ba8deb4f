/* SPDX-License-Identifier: MIT
 *
 * execute.h: runs operations on this node's copy of a volume, for every scheme; a local volume has
 * nothing else. `struct replica` is that copy, with all that is under way on it.
 *
 * A request goes through the five phases that every scheme has, by name in execute.c:
 *   request       somebody hands over an operation: an agent, or what serves clients
 *   coordination  the loop is the order: operations take effect one after another
 *   execution     fs_apply in a workspace; what it needs is fetched, then it runs again
 *   agreement     the read set is validated, the write set committed at a new stamp
 *   response      result and data go back; when asked for, only after the log is durable
 *
 * Objects come from the store, and changes go there. A scheme that has to ask others first brings
 * its own functions for that (struct replica_ways). One whose replicas all run the same operations
 * gives each its time, inode number and stamp: then they write the same bytes.
 */
#ifndef PACTFS_REPLICA_EXECUTE_H
#define PACTFS_REPLICA_EXECUTE_H

#include "core/replica/fetch.h"
#include "core/replica/numbering.h"
#include "core/replica/request.h"

struct chunk_keeper;
struct replica;

/* Where a request's objects come from, and who decides what becomes of it. */
struct replica_ways {
    /* As fetch_needs, for request->ws and request->read. What it supplies is in the store. */
    enum fetch_outcome (*fetch)(void *ctx, struct request *request);
    /* The request has an answer: request->err and result, and the data of a read. May it be given,
     * and do `writes` take effect? There are none after an error, or when nothing is changed; they
     * and request->ws stay as they are until that is known. Not asked about earlier states.
     * False: replica_committed will say it, after this has returned. True: request->err says it:
     *   as it was  yes; the writes are committed, at request->stamp, which this sets
     *   CONFLICT   what was read is not the newest any more: the request runs again
     *   another    the request ends with that, and nothing is changed */
    bool (*commit)(void *ctx, struct request *request, const struct write_set *writes);
    void *ctx;
};

/* Takes over nothing: store and env stay the caller's and must outlive the replica. Makes the root
 * directory when the volume is empty (owned by uid/gid) and reclaims orphans left by a crash, in
 * the background, in small steps. */
enum err replica_new(struct env *env, struct store *store, uint32_t node, uint32_t uid,
                     uint32_t gid, struct replica **out);
/* For one of several replicas: makes no root directory and reclaims nothing by itself. `ways` must
 * outlive it; NULL: the store's. */
enum err replica_new_member(struct env *env, struct store *store, uint32_t node,
                            const struct replica_ways *ways, struct replica **out);
/* Makes the root directory of an empty volume; OK when it is there. */
enum err replica_make_root(struct replica *replica, uint32_t uid, uint32_t gid);
/* Commits a write set of replica control's own, at the next stamp. As store_commit; `frees` also
 * for what is small and has to be there before anybody can delete something. */
enum err replica_commit(struct replica *replica, const struct write_set *writes, bool frees);
/* For the keeper of chunks (core/chunk/keeper.h). It hears of commits, and may hold changes back;
 * NULL: there is none. */
void replica_set_chunks(struct replica *replica, struct chunk_keeper *keeper);
struct chunk_keeper *replica_chunks(const struct replica *replica);
/* Commits its write set with nothing added. As store_commit with `frees`. */
enum err replica_commit_exactly(struct replica *replica, const struct write_set *writes);
/* The time of a stamp that no commit gets. */
uint64_t replica_take_time(struct replica *replica);
/* Another replica has committed records since: stamps and inode numbers go on behind them. */
void replica_catch_up(struct replica *replica);
/* The same, and this one commits from now on. What it committed last before may be lost here, and
 * be on another disk: while the clock is behind the last record, it counts on from somewhere else,
 * so that no stamp is given to two records. */
void replica_succeed(struct replica *replica);

/* A scheme may have its own way to carry out an operation. */
struct replica_rules {
    /* As fs_apply, for request->ws, op and result. CONFLICT: what the workspace has is old. */
    enum err (*apply)(void *ctx, struct request *request);
    void (*committed)(void *ctx, struct request *request); /* what it wrote is in the log */
    void *ctx;
};
/* They outlive it. */
void replica_set_rules(struct replica *replica, const struct replica_rules *rules);
/* Sets fs_volume.versioned. Not where replicas of several releases execute the same operation. */
void replica_count_versions(struct replica *replica);

/* Machines may take the volume along. From the first on that does, each change leaves traces, by
 * which theirs are judged that come later (replica/reconcile/trace.h). */
void replica_allow_apart(struct replica *replica);
bool replica_leaves_traces(const struct replica *replica);
/* As before the first; false: one of them is waited for. */
bool replica_leave_no_traces(struct replica *replica);
/* This is such a machine's copy: what others have put in an inode's place is found, and no traces
 * are left. */
void replica_read_traces(struct replica *replica);

/* All requests must have finished. */
void replica_free(struct replica *replica);
/* Frees everything at once, as if the process had died; for tests, after the env has dropped all
 * jobs. Requests that were under way are the caller's: request_abandon each of them. */
void replica_abandon(struct replica *replica);

/* Runs the request. True: it finished at once (see request->err), done will not run. False: done
 * runs once, later. The caller asks replica_has_room first for operations that write; without room
 * a write still works but memory grows. */
bool replica_execute(struct replica *replica, struct request *request);
/* What replica_ways.commit has left open, once. OK: yes; else as request->err there. The request
 * may have finished when this returns. */
void replica_committed(struct request *request, enum err err);

bool replica_has_room(const struct replica *replica);
/* How it is with the disks of the volume's other replicas: changes that take space wait, or are
 * refused, for theirs as for the own. */
void replica_space_elsewhere(struct replica *replica, enum store_space space);
/* Another replica can take over if the disk here is full: a change for which there is no space is
 * then answered MOVED instead of NOSPC. */
void replica_move_when_full(struct replica *replica, bool moves);
#define REPLICA_STARVED_NS UINT64_C(30000000000) /* a change waits for space no longer */
/* The end is near: a change waits for space no longer than `most_ns`, and is answered `late`
 * then. */
void replica_stop_waiting(struct replica *replica, uint64_t most_ns, enum err late);

/* Bits of users, groups and directories that are near a limit (fs/quota.h): so near that so many
 * agents that answer changes before they are made had better ask first. */
uint64_t replica_near_limits(struct replica *replica, uint32_t agents);
/* After that: near_trees of message_terms, valid until the next call. `hash` may be NULL. */
struct bytes replica_near_trees(struct replica *replica, uint64_t *hash);

/* Quotas ask the group which releases its replicas have. It outlives all commits. */
struct group;
void replica_set_group(struct replica *replica, const struct group *group);
/* Has it limits, or counts what somebody uses? */
bool replica_has_limits(struct replica *replica);

/* The request, which names a snapshot (FS_TXN_SNAPSHOT), is to read in it when it is executed.
 * SNAPSHOT_GONE; READ_ONLY: it would change something. */
enum err replica_look_back(const struct replica *replica, struct request *request);

/* A number that no inode has. */
uint64_t replica_new_ino(struct replica *replica);
struct numbering *replica_numbering(struct replica *replica);

/* Durable: everything answered so far. done(request) runs once or true is returned, as above; only
 * err is set. */
bool replica_sync(struct replica *replica, struct request *request);

const struct fs_volume *replica_volume(const struct replica *replica);
struct store *replica_store(struct replica *replica);

struct replica_status {
    uint64_t requests, commits, conflicts, reruns; /* since start */
    uint64_t failures; /* requests that ended with an error of disks, stores or resources */
    enum err last_failure;
    uint64_t orphans; /* waiting to be reclaimed from before the start */
    uint64_t in_flight;
};
void replica_status(const struct replica *replica, struct replica_status *out);

#endif
