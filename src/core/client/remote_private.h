/* SPDX-License-Identifier: MIT
 *
 * remote_private.h: what the files of the remote agent share.
 *
 *   remote.c     the law; making, ending, what arrives, the turn of the timer
 *   slots.c      requests: waiting for a slot, in one, sent, sent again, finished
 *   slot.c       the phases of one slot
 *   session.c    the session, and the inodes that it holds; leaving.c: its end
 *   locks.c      locks of the programs here
 *   own_user.c   the user to whom it is bound
 *   programs.c   files that this client or another executes
 *   position.c   how much of the history it has seen, and whether the volume has lost that
 *   unstable.c   unsynced changes of locked files, which are sent again after a lapse
 *   watcher.c    the change feed; closes.c: closed files, for that feed
 *   routing/     views (locate.h), and whom to ask (route.h)
 *   journal/     what outlives the process, or a suspension of the session
 *   direct/      data that bypasses the primary
 *   cache/       policy.h: which of the following a client uses
 *   leases.c     reads that are answered without asking, from cache.c
 *   write_back.c changes that are answered before they are made
 *   postponed.c  answers that wait for the machine's copy of the volume
 *   tokens.c     reads beside changes that others do not have yet
 *   acquired.c   what programs see again until they lock something
 *   memo.c       answers of the replica nearby that are given again (promises.c: a mount keeps)
 */
#ifndef PACTFS_AGENT_REMOTE_PRIVATE_H
#define PACTFS_AGENT_REMOTE_PRIVATE_H

#include "core/client/cache/acquired.h"
#include "core/client/cache/leases.h"
#include "core/client/cache/memo.h"
#include "core/client/cache/tokens.h"
#include "core/client/journal/journaling.h"
#include "core/client/routing/hosts.h"
#include "core/client/routing/route.h"
#include "core/client/routing/seen.h"
#include "core/client/session/closes.h"
#include "core/client/session/drain.h"
#include "core/client/session/leaving.h"
#include "core/client/session/locks.h"
#include "core/client/session/own_user.h"
#include "core/client/session/position.h"
#include "core/client/session/programs.h"
#include "core/client/session/remote.h"
#include "core/client/session/rest.h"
#include "core/client/session/slot.h"
#include "core/client/session/unstable.h"

#define BACKOFF_MAX 4u /* the wait for an answer doubles this many times */

/* The primary's question what the kernel knows; answered when all that was under way has been. */
struct holds {
    uint64_t *inos; /* NULL: none */
    uint32_t count, waiting;
    bool all_references; /* as in message_holds */
    uint32_t from;
    uint64_t serial;
};

struct remote {
    struct executor executor; /* first */
    struct remote_options options;
    struct env *env;
    struct net *net;
    struct timing timing;
    struct env_timer timer;
    uint64_t timer_at; /* UINT64_MAX: not running */
    struct arena scratch;
    struct remote_limits limits;
    enum err given_up; /* what ends whatever is asked; OK: nothing */
    const struct cache_policy *policy;
    struct route route;
    uint64_t replied_ns;    /* a request was answered, last */
    bool full;              /* the transport took no more */
    uint8_t seal[ENV_SEAL]; /* with options.stateless: see message_visit */
    uint64_t noted;         /* likewise */
    /* session */
    uint64_t session; /* 0: none */
    uint64_t opening; /* the random number of the question for one; 0: not asked */
    uint64_t renewed_ns;
    struct message_space space;  /* as the primary said last */
    struct range_set near_trees; /* as in message_terms */
    uint64_t near_trees_hash;    /* 0: they are unknown */
    struct stamp seen;
    struct position position;
    struct own_user user;
    uint64_t favoured_txn;   /* others' changes wait for it, so it has a slot of its own; or 0 */
    uint64_t transaction_ns; /* when an operation of one was asked for last; 0: never */
    struct holds holds;
    struct agent_locks locks;
    void (*begun)(void *ctx, enum err err);
    void *begun_ctx;
    enum err begin_failure; /* for `begun`, if there is no session at begin_until */
    uint64_t begin_until;
    struct leaving leaving;
    struct rest rest;
    /* requests */
    struct slot *slots;
    uint32_t slot_count, busy;
    uint64_t free_slots[REMOTE_SLOTS_MAX / 64]; /* bit: free */
    struct asked *waiting;                      /* a ring */
    uint32_t waiting_room, waiting_first, waiting_count;
    struct asked *syncs;
    uint32_t sync_room, sync_count;
    struct leases leases;
    struct write_back write_back;
    struct journaling journal;
    struct postponed *postponed; /* in order */
    struct memo memo;
    struct acquired acquired;
    struct seen *sight; /* with options.lazy; else NULL */
    struct hosts hosts;
    uint64_t changes, synced; /* with options.synced: changes answered; of them synced */
    struct unstable unstable;
    uint32_t since_sync;  /* syncs.c: changes since the last sync */
    uint32_t before_sync; /* and before it */
    uint32_t usual;
    uint64_t order;    /* of the last request */
    uint64_t on_way;   /* bytes of payload, sent and not answered */
    uint64_t asked_ns; /* since when something is under way, or data last moved for it */
    struct drain drain;
    struct closes closes;
    struct watcher *watchers; /* a list */
    uint32_t primary_version; /* of the wire, as last heard; 0: unknown */
    struct direct *direct;    /* or NULL */
    void (*room)(void *ctx);
    void *room_ctx;
    struct remote_status status;
};

static inline uint64_t remote_now(const struct remote *remote)
{
    return remote->env->ops->mono_ns(remote->env);
}

/* Between two looks at what is due. */
static inline uint64_t remote_quick(const struct remote *remote)
{
    return remote->timing.retry / 4;
}

/* How long nothing that was asked has been answered. After a restart requests wait although no slot
 * is busy (JS2 of journal/restart.c). */
static inline uint64_t remote_silence(const struct remote *remote, uint64_t now)
{
    const uint64_t asked = remote->busy            ? remote->asked_ns
                           : remote->waiting_count ? remote->waiting[remote->waiting_first].at_ns
                                                   : now;
    const uint64_t since = remote->replied_ns > asked ? remote->replied_ns : asked;
    return now > since ? now - since : 0;
}

/* --- remote.c --- */

void remote_wake(struct remote *remote, uint64_t at_ns); /* the timer fires then, or before */
/* Fills in what all messages have. */
struct message remote_message(const struct remote *remote, enum message_kind kind);
void remote_say(struct remote *remote, uint32_t to, const struct message *message);
/* A message that only the primary answers. It also goes through a replica that relays. */
void remote_tell_primary(struct remote *remote, const struct message *message);
/* The greatest number of a change that this replica has told us of. */
uint64_t *remote_noted(struct remote *remote, uint32_t node);

/* --- slots.c --- */

bool slots_execute(struct executor *executor, struct request *request);
/* A change that has been answered has a number, and maybe an entry in the journal. */
void slots_ask(struct remote *remote, struct request *request, uint64_t sequence,
               struct unsent_entry *entry);
/* Reserves the slot that an entry of the last process names. False: there is none such. */
bool slots_reserve_for(struct remote *remote, struct unsent_entry *entry);
/* The request goes on where that entry's was / none will. */
void slots_restore(struct remote *remote, struct request *request, struct unsent_entry *entry);
void slots_release(struct remote *remote, struct slot *slot);
/* All that wait get slots, as far as there are some. */
void slots_serve(struct remote *remote);
/* The session was suspended: everything is to be sent again. */
void slots_resume(struct remote *remote, bool locks_lost);
/* The answered changes behind this one are to be refused from now on. */
void slots_fence_after(struct remote *remote, uint64_t sequence);
/* Each request whose caller still waits. */
void slots_each_unanswered(struct remote *remote, void (*each)(void *ctx, struct asked *asked),
                           void *ctx);
/* The number of the first that the primary has not answered. */
uint64_t slots_first_unmade(const struct remote *remote);
/* Slots that are kept free for what has been answered: all others may have to wait for that. */
uint32_t slots_reserve(const struct remote *remote);
bool slots_has_room(const struct executor *executor);
void slots_on_room(struct executor *executor, void (*room)(void *ctx), void *ctx);
/* Sends what is in it, if that is not sent, and there is somebody to send it to. */
void slots_try(struct remote *remote, struct slot *slot);
/* Sends what is not sent, as far as there is somebody to send it to. */
void slots_send(struct remote *remote);
/* What `node` was asked (0: anybody) and has not answered is to be sent again. */
void slots_unsend(struct remote *remote, uint32_t node);
/* What is sent is sent again at `at_ns`, or before. */
void slots_hasten(struct remote *remote, uint64_t at_ns);
/* The slot whose request this message answers; NULL: none any more. */
struct slot *slots_find(struct remote *remote, const struct message *message);
void slots_answered(struct remote *remote, struct slot *slot, uint32_t from,
                    const struct message *message);
/* The session is gone: what may have happened ends with IO, the rest gets new identities. */
void slots_new_session(struct remote *remote);
/* What rests on locks that were lost, and was not sent, ends. */
void slots_refuse_fenced(struct remote *remote);
void slots_give_up(struct remote *remote);
/* What is due: sent again, or given up. */
void slots_tick(struct remote *remote, uint64_t now);
/* Marks all that is under way for session_settle; how many there are. */
uint32_t slots_mark_asked(struct remote *remote);

/* --- postponed.c --- */

/* The answer to what is in the slot. False: it can be taken in now. */
bool postpone(struct remote *remote, struct slot *slot, uint32_t from,
              const struct message *message);
void postponed_go_on(struct remote *remote); /* something has come */
void postponed_free(struct remote *remote);

/* --- syncs.c --- */

/* As executor_ops.sync. */
bool syncs_begin(struct executor *executor, struct request *request);
/* A change has been answered: those that waited for nothing else end, in order. */
void syncs_end(struct remote *remote);
/* Those that have waited too long end, too. */
void syncs_tick(struct remote *remote, uint64_t now);
/* Is a request, which is asked for now, to be answered only when it is on the disks? */
bool syncs_wait(struct remote *remote, const struct request *request);
/* The slot's request was answered. */
void syncs_note(struct remote *remote, const struct slot *slot);

/* --- session.c --- */

uint64_t session_new_ino(struct executor *executor);
void session_opened(struct remote *remote, uint32_t from, const struct message *message);
void session_renewed(struct remote *remote, uint32_t from, const struct message *message);
void session_lost(struct remote *remote);
void session_close(struct remote *remote);
/* Asks the primary for a session, or whether it serves. Not too often. */
void session_probe(struct remote *remote, uint64_t now);
/* Says that the session is in use; the answer renews the promise. */
void session_use(struct remote *remote, uint64_t now);
void session_holds(struct remote *remote, uint32_t from, const struct message *message);
/* One that was under way when the question came has ended. */
void session_settle(struct remote *remote);
void session_tick(struct remote *remote, uint64_t now);
/* Between two signs of life. */
uint64_t session_pause(const struct remote *remote);

/* --- answer.c --- */

/* Does it change nothing, whatever it finds? */
bool answer_is_read(const struct fs_op *op);
/* The reply's result goes to the request, with all it points to. */
void answer_take(struct request *request, const struct message *message);

#endif
