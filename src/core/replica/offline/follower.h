/* SPDX-License-Identifier: MIT
 *
 * follower.h: a copy of the volume on a machine that takes it along: no replica, and asked by
 * nobody else. While the primary is in reach it is sent each record before any answer that rests on
 * it, on the same connection; so the copy is never behind what this machine's programs have seen.
 *
 * Law
 *   AC1  The copy is the volume as it was at its last stamp, or it is torn, and says so.
 *   AC2  A record is taken only behind the one that it follows.
 *   AC3  While it is held nothing is taken: the machine's own changes are in the copy. Let go, it
 *        takes them back, and goes on with the primary's records (rejoin.h). Before that they come
 *        already, and wait, so that it soon needs nobody.
 *   AC4  What the machine itself has written comes without the bytes: they are those of its
 *        request, which is under way until this is taken. Where it is not, the machine asks for the
 *        record again.
 *   AC5  Where the machine's programs have answers to changes that the primary has not made, the
 *        machine says which record the copy may take (P8 of client/offline/apart.h). What it did
 *        not take comes again.
 *   AC6  A hoard takes other clients' records without their contents, and fetches these apart
 *        (kept.h). It refuses such a record for a file with changes of this machine, and asks for
 *        the whole: reintegration never makes those unreadable, and owed changes can be applied.
 *        Until the contents are here, it keeps the old versions (previous.h).
 *   AC7  While the client rests and the copy has every record, it gets one heartbeat in each of the
 *        client's pauses. Records still come at once, and heartbeats with them.
 */
#ifndef PACTFS_REPLICA_APART_FOLLOWER_H
#define PACTFS_REPLICA_APART_FOLLOWER_H

#include "core/env/net.h"
#include "core/membership/view.h"
#include "core/registry/records.h"
#include "core/store/replicate.h"
#include "core/store/store.h"
#include "core/wire/message.h"

struct follower;

struct follower_name {
    uint64_t dir;
    struct bytes name;
};

/* Files and directories, by their inodes: the copy has their contents, and all below them. Likewise
 * whatever has one of the names: programs save a file by putting another one in its place. */
struct follower_part {
    const uint64_t *roots;
    uint32_t count, name_count;
    const struct follower_name *names;
};

struct follower_options {
    struct env *env;
    struct net *net;
    struct store *store;              /* the caller's; all of these outlive it */
    const struct follower_part *part; /* of a store that was made `partial`; NULL: everything */
    struct timing timing;
    bool becomes_replica; /* so it needs every snapshot */
    /* AC4: the bytes that this request has sent; none: it is not under way any more. NULL: nobody
     * knows */
    struct bytes (*sent)(void *ctx, uint64_t session, uint32_t slot, uint64_t serial);
    void (*say)(void *ctx, const char *line);
    void (*failed)(void *ctx, enum err err); /* the store has; it does nothing any more */
    void *ctx;
};

/* Never NULL. */
struct follower *follower_new(const struct follower_options *options);
/* Nothing may be under way in the store for it. */
void follower_free(struct follower *f);
bool follower_busy(const struct follower *f);
void follower_abandon(struct follower *f); /* as if the process had died; for tests */
/* Messages of this volume; those that are not for it are ignored. */
void follower_deliver(struct follower *f, uint32_t from, const struct message *message);
/* Which view the machine's agent knows. */
void follower_view(struct follower *f, const struct view *view);
/* AC3 */
void follower_hold(struct follower *f, bool holds);
/* AC3: it is held, and will soon be let go. */
void follower_prepare(struct follower *f);
/* Something was answered here that the copy lacks: it asks for the records. */
void follower_hurry(struct follower *f);
/* While this is set, it asks for a state transfer instead of the records that it lacks. */
void follower_skip_log(struct follower *f, bool skips);
/* AC7. `pause_ns`: as in remote_status. */
void follower_rest(struct follower *f, uint64_t pause_ns);
/* The primary is out of reach: what the copy has, and what waits, has to do. */
void follower_do_without(struct follower *f);
struct follower_guard {
    /* AC5: may it take this now, or (NULL) be compared? */
    bool (*may_take)(void *ctx, const struct store_shipped *record);
    /* RJ5 of rejoin.h. It is asked again until it consents. */
    bool (*may_undo)(void *ctx);
    bool (*needs_contents)(void *ctx, uint64_t ino); /* AC6 */
    void *ctx;
};
/* Copied. NULL: it may do all of that. */
void follower_guard(struct follower *f, const struct follower_guard *guard);
/* From now on the copy has these; what `part` says is copied. */
void follower_choose(struct follower *f, const struct follower_part *part);
bool follower_has_part(const struct follower *f); /* and not everything */
/* Of a copy that has a part: these files besides, and no longer those that it had besides; copied.
 */
void follower_keep_also(struct follower *f, const uint64_t *inos, uint32_t count);
/* Likewise: is this in the part, as far as is known yet? */
bool follower_was_chosen(const struct follower *f, uint64_t ino);
/* Are contents of this file elsewhere? Then it is changed as a whole, or not at all. Those of all
 * files are, as long as there is no copy yet. */
bool follower_lacks(const struct follower *f, uint64_t ino);
/* Have programs answers to changes that the primary has not made? Then no contents go, and all that
 * come stay: the copy may have to make those. NULL: never. */
void follower_set_debtor(struct follower *f, bool (*owes)(void *ctx), void *ctx);
/* The primary has answered something here that rests on this. */
void follower_answered(struct follower *f, struct stamp stamp);
/* The node as which a machine that is apart changes its copy. */
#define FOLLOWER_NODE (RECORD_NODE_LAST + 1)
/* Was the last change made like that? */
static inline bool follower_has_own(struct stamp last)
{
    return last.node > RECORD_NODE_LAST;
}

struct follower_status {
    bool whole;           /* AC1; false, too, when the store has failed */
    struct stamp last;    /* what the copy has */
    struct stamp coming;  /* the last of the primary's records that is here, if only in memory */
    bool follows;         /* and the next one is taken when it comes */
    struct stamp durable; /* and has on its disk, at least */
    struct stamp primary; /* what was committed, when the primary was last heard of */
    uint64_t heard_ns;    /* since then; UINT64_MAX: never */
    bool filled;          /* nothing that it is to have is elsewhere */
    bool full;            /* the disk is: what is elsewhere stays there */
};
void follower_status(const struct follower *f, struct follower_status *out);

#endif
