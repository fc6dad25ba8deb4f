/* SPDX-License-Identifier: MIT
 *
 * apart.h: the agent of a machine that has taken a volume along. While the primary is in reach it
 * hands on what it is asked (client/session/remote.h). Cut off, it goes on with the copy that it
 * has (replica/offline/follower.h), and brings what was done there to the primary when that is
 * back.
 *
 *     TOGETHER -> ALONE -> RETURNING -> JOINING -> TOGETHER; each of the last two -> ALONE
 *
 * Law
 *   P1  Programs never see an earlier state than before, as long as the mount lives: it goes on
 *       with the copy only when that has everything that was answered, and back to the primary only
 *       when that has taken everything that was done on the copy.
 *   P2  What is answered on the copy is in its log, in the same record. It is brought to the
 *       primary in that order, each once, whoever is started anew in between. What the primary
 *       cannot take yet (it is full) is kept, and nothing that follows overtakes it.
 *   P3  What was sent is never folded with what is done later: it is sent in rounds, whose end is
 *       noted before.
 *   P4  A request that was under way when the primary went out of reach is answered as the primary
 *       has answered it, if the copy knows that; else it is carried out on the copy, and the
 *       primary is told that it may have been done already (apart_change.maybe). It is told so only
 *       when the request cannot be carried out there any more.
 *   P5  While the primary answers, it is told what this machine's disk has, and since when programs
 *       here know numbers of inodes: the volume remembers nothing that all machines have seen
 *       (replica/trim.h).
 *   P6  With each return the copy shows itself under another secret number. So of two copies of one
 *       copy (a restored backup, a cloned disk) only the first brings its changes: the other one is
 *       refused before it could overwrite them, and keeps its own.
 *   P7  With `cache = write-back` programs have answers to changes that the primary has not made.
 *       Cut off, or when the session ends with them, or one cannot be made, the copy makes them, in
 *       their order; until then nothing else is answered.
 *   P8  As long as there are such changes the copy stays fit for that: programs see nothing that it
 *       does not have, and it takes nothing that others have done instead.
 *   P9  An answer waits for a moment until what it rests on is here, too. So whenever the machine
 *       is cut off its programs go on, unless the copy is made, is compared, or is too slow.
 *   P10 A copy with changes that the volume has lost (session/position.h) may be their only one. It
 *       is neither overwritten nor reintegrated. Programs that are on it stay there; otherwise it
 *       fails with FORKED. A copy that names no timeline is taken to be of the volume's history.
 *   P11 Before the copy forgets which changes are its own, it stores the position at which the
 *       volume has taken them. That counts as the copy's position until they are undone.
 *   P12 A sync that the primary has answered also waits for the copy's disk: after a power failure
 *       the machine may start without a network.
 */
#ifndef PACTFS_AGENT_APART_H
#define PACTFS_AGENT_APART_H

#include "core/base/timeline.h"
#include "core/client/session/remote.h"
#include "core/replica/offline/follower.h"
#include "core/replica/reconcile/replay.h"

struct apart_agent;

enum apart_state {
    APART_TOGETHER,  /* the primary answers */
    APART_ALONE,     /* the copy does */
    APART_RETURNING, /* likewise, while its changes go to the primary */
    APART_JOINING,   /* the last of them: nothing is answered until they are there */
};

struct apart_options {
    struct env *env;
    /* With leases; its patience is longer. */
    struct remote *remote;
    struct follower *follower;
    struct store *store;
    const char *name; /* of the machine, as people call it; copied */
    /* So long nothing is heard of the primary before it counts as out of reach: at least two
     * failovers. */
    uint64_t patience_ns;
    /* Where TOGETHER begins or ends, the other side answers from now on: whatever the kernel keeps
     * is void. */
    void (*turned)(void *ctx, enum apart_state state);
    void (*failed)(void *ctx, enum err err); /* the copy has; what is on it waits there */
    void *ctx;
};

/* Never NULL. All in `options` outlive it. Begins with the copy when that has changes of this
 * machine. */
struct apart_agent *apart_new(const struct apart_options *options);
/* Programs have ended, and what they did is to be durable soon: here, if the primary is out of
 * reach. */
void apart_last(struct apart_agent *a);
/* From now on it asks for nothing by itself; programs ask for nothing any more. */
void apart_stop(struct apart_agent *a);
/* Is anything under way? */
bool apart_busy(const struct apart_agent *a);
/* Stopped, and not busy. What the primary has not taken stays in the copy. */
void apart_free(struct apart_agent *a);
/* As if the process had died; for tests. */
void apart_abandon(struct apart_agent *a);
struct executor *apart_executor(struct apart_agent *a);

struct apart_status {
    enum apart_state state;
    bool ready;         /* TOGETHER: were the machine cut off now, programs would go on */
    bool stranded;      /* it is cut off, and not ready: programs wait */
    uint64_t tentative; /* changes that the primary has not taken, at most */
    uint64_t since_ns;  /* for so long it has been in this state */
    enum err err;       /* why the primary does not take them, though it is in reach; or OK */
    uint32_t machine;   /* its number; 0: it has none yet */
    uint32_t lost_locks;
    uint64_t fates[APART_FATE_COUNT]; /* of what was taken since the start */
};
void apart_status(const struct apart_agent *a, struct apart_status *out);

/* P10, P11: the volume has all of the copy but its tentative changes, if it has this position. It
 * points at `ancestry`, which is empty if the position is unknown. */
struct timeline_position apart_position(const struct apart_agent *a, struct ancestry *ancestry);

enum apart_deed { APART_MADE, APART_WRITTEN, APART_MARKED, APART_MOVED, APART_REMOVED };

struct apart_tentative {
    enum apart_deed deed; /* MARKED: rights, times or attributes */
    uint64_t ino;
    const char *path, *to; /* from the volume's root, during the call; NULL: nobody can say */
};

struct apart_listing {
    bool (*each)(void *ctx, const struct apart_tentative *one); /* false: not this one any more */
    void *ctx;
    bool more; /* out: there are others */
};

/* What only the copy has, in its order and folded, as far as the first 50,000 changes say. Errors
 * are those of the store. Of one file the attribute system.pactfs.state says it. */
enum err apart_each_tentative(const struct apart_agent *a, struct apart_listing *listing);

#endif
