/* SPDX-License-Identifier: MIT
 *
 * durability.h: replicas that answer for records in memory. The invariants and the terms are in
 * durability.c.
 */
#ifndef PACTFS_REPLICA_PRIMARY_DURABILITY_H
#define PACTFS_REPLICA_PRIMARY_DURABILITY_H

#include <stdbool.h>
#include <stdint.h>

#include "core/env/env.h"
#include "core/replica/primary_backup/oplog.h"

struct primary;
struct peer;
struct message;
struct message_flush;
struct view;

struct durability {
    uint64_t incarnation; /* 0: always the same */
    bool forgot;
    bool fenced;            /* another copy of its home may have acknowledged more (M7) */
    bool doubts;            /* the registry's view may be an old one (M8) */
    uint64_t awaited_in;    /* the last view in which it logged that it waits for either reason */
    struct log_pos wanted;  /* somebody waits until it is on the disk here */
    uint64_t unsynced;      /* bytes since the last sync began */
    struct env_timer later; /* runs when there are records that nobody waits for */
    bool waits;
};

void durability_begin(struct primary *p);
void durability_end(struct primary *p);
/* A message of a replica that says what it holds: is it of the incarnation that counts? (M2) */
bool durability_believes(struct primary *p, struct peer *peer, const struct message *message);
/* Up to where the replica holds all records, as far as that counts for a commit (M1). */
struct log_pos durability_held(const struct primary *p, const struct peer *peer);
/* May one that joins become a member? */
bool durability_has_all(const struct primary *p, const struct peer *peer);
struct log_pos durability_held_here(const struct primary *p);
/* M9, for FLUSHED. */
bool durability_trusts_flush(const struct primary *p, const struct message *m);
/* Takes a new incarnation, which may lack what this node has acknowledged. */
void durability_forget(struct primary *p);
/* M8. A primary and a current replica ignore it. */
void durability_doubt(struct primary *p);
/* M8, for each FLUSH and FLUSHED of a member. */
void durability_share_doubt(struct primary *p, const struct message_flush *flush);
/* Logs, once in a view, that the replica waits for M7 or M8. */
void durability_tell_waiting(struct primary *p);
/* It is known to hold all that was acknowledged. */
void durability_recovered(struct primary *p);
/* M3: the primary of this view has told that incarnation where its log ends. */
void durability_told(struct primary *p, uint64_t incarnation, struct log_pos end);
/* This node and `from` are candidates: shall the other be the primary? (M5) */
bool durability_goes_first(const struct primary *p, uint32_t from, const struct message *flush);
/* M7, M8. True: a candidate needs a further member for this view, and has logged that. */
bool durability_withholds(struct primary *p, const struct view *next);
/* M4, for a view that is not withheld: may a candidate propose it? Notes in it if it is a lapse. */
bool durability_suffices(struct primary *p, struct view *next);

/* Records were committed here: they go to the disk now, or with others, a moment later. */
void durability_recorded(struct primary *p);
void durability_committed(struct primary *p);
/* A sync has ended: is another wanted at once? */
bool durability_wants_more(const struct primary *p);
/* As backup: a record came. */
void durability_followed(struct primary *p, uint32_t from, const struct message *record);
/* As primary: somebody waits until all up to `need` is stable. */
void durability_hurry(struct primary *p, struct log_pos need);
/* As primary: an answer waits for `need`; see group_ops.awaits. */
void durability_awaited(struct primary *p, struct log_pos need, bool durable, bool told);
/* The same as durability_hurry, from the primary, or from an agent. */
void durability_asked(struct primary *p, uint32_t from, const struct message *message);

#endif
