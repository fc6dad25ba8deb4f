/* SPDX-License-Identifier: MIT
 *
 * jury.h: the client's part of a volume whose replicas may lie (replicate = byzantine). It stands
 * between a remote agent and the network, and is to the agent the one primary that it knows: what
 * the agent asks of that, all replicas are asked, and what 2f + 1 of them answer alike is the
 * answer (replica/pbft/letter.h).
 *
 * Law
 *   J1  What the agent hears was said by 2f + 1 replicas, or is the jury's own business (views,
 *       sessions, locks).
 *   J2  A change is one letter, sent again as it is until there is an answer; so it takes effect
 *       once. Another one takes its place only when the replicas say that it never will, while the
 *       agent still waits, and has not lost a lock on which it rests.
 *   J3  A read is asked of all as they are now; when they differ, or some are silent, it is asked
 *       in order, as a change is.
 *   J4  Locks are asked for in order. While the agent holds some, the replicas are told now and
 *       then that it is still there; it is told that they are renewed only when that was lately.
 *       So it has given them up (timing.visit) before they are somebody else's: LOCKS_TRUSTED of
 *       letter.h.
 *   J5  A wait for a lock is over when f + 1 replicas say so: then it is worth asking again.
 *   J6  A question is not asked again while it, or data that may be its answer, is in transit; but
 *       after LARGE_GRACE timeouts at the latest.
 *   J7  A letter is sent, and an answer passed on, only when the journal has the state behind it.
 *       After a restart with the same key, a change that the agent repeats is the same letter (J2).
 *   J8  The agent repeats a lock request as a new one, which the old letter must not follow. So a
 *       letter without effect overtakes that in its slot, before the agent hears of its session.
 *   J9  After an amendment only its members count, and open questions go to them as the same
 *       letters (J2). While the client has no pass, its requests fail at once.
 *   J10 Names and attributes that 2f + 1 replicas have leased are answered from quorum_cache.h.
 *   J11 Changes that the agent has acknowledged go through holder.h, which has its own identities.
 *   J12 An inode without a name that the kernel knows is touched in every sweep, whoever removed
 *       it. Several sweeps fit into ORPHAN_NS.
 */
#ifndef PACTFS_AGENT_JURY_H
#define PACTFS_AGENT_JURY_H

#include "core/membership/view.h"
#include "core/replica/pbft/letter.h"

#define JURY_SLOTS 60u                   /* of the agent: remote_options.slots at most */
#define JURY_VISIT UINT64_C(30000000000) /* the agent's timing.visit, with options.leased */

struct jury;

struct jury_options {
    struct env *env;
    struct net *net;               /* to the replicas; stays the caller's, as env and signer */
    struct signer *signer;         /* of a key that nobody else uses at the same time */
    const struct pass *pass;       /* the administrator's word for that key; copied */
    const struct charter *charter; /* copied */
    uint8_t volume[16];
    struct timing timing;
    uint64_t patience_ns; /* the agent's; 0: for ever */
    /* What the agent is told: as remote_deliver. Never from inside a call of the agent. */
    void (*heard)(void *ctx, uint32_t from, const struct message *message);
    /* Which of these inodes does the kernel still know? As remote_options.holds; may be NULL. */
    uint32_t (*holds)(void *ctx, uint64_t *inos, uint32_t count);
    /* What the agent has cached under the write lease. False: it has not. `*ino` 0: there is no
     * such name. Both may be NULL. */
    bool (*held_name)(void *ctx, const struct fs_op *lookup, uint64_t *ino);
    bool (*held_attr)(void *ctx, uint64_t ino, struct fs_attr *attr);
    /* J7: stores this in place of the last, for jury_resume. May be NULL. */
    void (*record)(void *ctx, struct bytes note);
    void *ctx;
};

/* Never NULL. */
struct jury *jury_new(const struct jury_options *options);
void jury_free(struct jury *jury); /* NULL: nothing */
/* Before the agent's first message: goes on from the last process's note, if that had this key. */
void jury_resume(struct jury *jury, struct bytes note);
/* J9. `charter` is a verified successor. `pass` is for the same key; NULL: it is revoked. */
void jury_amend(struct jury *jury, const struct charter *charter, const struct pass *pass);
/* For remote_options.net. */
struct net *jury_net(struct jury *jury);
/* A message of a replica, about this volume. */
void jury_deliver(struct jury *jury, uint32_t from, const struct message *message);

struct jury_status {
    uint64_t questions, ordered; /* asked; of them in order */
    uint64_t
        differed[GROUP_MAX]; /* by place in the charter: answers that were not what was believed */
};
void jury_status(const struct jury *jury, struct jury_status *out);

#endif
