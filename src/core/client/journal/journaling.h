/* SPDX-License-Identifier: MIT
 *
 * journaling.h: how a client uses its journal (unsent.h). Without one, these calls do nothing.
 *
 *   recording.c   what is written, and when
 *   held_locks.c  likewise of locks
 *   restart.c     the next process goes on from there
 *   reboot.c      likewise after a power failure
 *   hoarded.c     likewise while it is disconnected
 *   replay.c      the primary has suspended the session, or refused an answered change
 *   fencing.c     the programs that have lost changes by that
 */
#ifndef PACTFS_CLIENT_JOURNAL_JOURNALING_H
#define PACTFS_CLIENT_JOURNAL_JOURNALING_H

#include "core/client/journal/fencing.h"
#include "core/client/journal/restart.h"
#include "core/client/journal/unsent.h"
#include "core/wire/message.h"

struct lock_table;
struct request;
struct slot;

/* NOTE_SESSION: members of struct remote, and then struct fenced_programs, if there are any. Later
 * versions may only add to its end. */
struct session_note {
    uint64_t incarnation, session, generation, slot_count;
    uint64_t incomplete; /* a result or a lock could not be recorded */
    uint64_t adopted;    /* the session is that of a mount which is gone */
    uint64_t writes_back, last, next_ino, ino_end;
    int64_t time;
    uint64_t era, locks_until, claimed;
    uint64_t changes, synced;
    uint64_t
        confirmed_in; /* of struct position. Release 0.5 has the view of its unsynced changes */
    uint64_t seen_time, seen_node, moves, way, grantor;
    uint8_t seal[ENV_SEAL];
};

/* NOTE_LOCKS */
struct lock_log {
    uint32_t extent, count, room;
};

enum restart_phase {
    RESTART_OVER,
    RESTART_ASKING,  /* whether the session still exists */
    RESTART_SENDING, /* the changes of the last process */
};

struct journaling {
    struct unsent *file; /* NULL: there is none */
    struct session_note saved;
    uint64_t seen_sum;
    struct lock_log locks;
    const struct lock_table *hoard_locks; /* or NULL */
    uint64_t incarnation, generation;     /* as in message_resume */
    bool incomplete, adopted;             /* as in the note */
    /* Entries whose call has not been answered. The first `inherited` wait for it to come again. */
    struct unsent_entry *calls[UNSENT_ENTRIES];
    uint32_t call_count, inherited;
    uint64_t reporting;   /* the call that last reported a write-back error */
    uint64_t last_locked; /* the last change that was answered while a lock was held */
    uint64_t last_replayed;
    enum err shortage; /* NOSPC or DQUOT, if the last refusal was for that; else OK */
    struct fencing fencing;
    /* restart.c */
    enum restart_phase phase;
    uint64_t asking_until;
    uint64_t inquired_ns; /* reboot.c: when the primary first said that the session is heard */
    uint64_t last_restored;
    uint64_t predecessor; /* the session that the journal named at the start; or 0 */
    uint32_t reserved;    /* slots */
    bool resumed, kernel_unknown;
};

/* --- recording.c --- */

void recording_save(struct remote *remote); /* the session's state, if it has changed */
void recording_save_errors(struct remote *remote);
void recording_save_fenced(struct remote *remote);
bool recording_has_room(struct remote *remote, size_t size);
/* `request` is about to be answered. `change` is packed. The entry takes the place of `joined`, if
 * that is not NULL. */
struct unsent_entry *recording_answered(struct remote *remote, const struct request *request,
                                        const struct unsent_change *change, struct bytes data,
                                        struct unsent_entry *joined);
/* The slot's request has got it / is about to be sent / has ended. */
void recording_placed(struct remote *remote, const struct slot *slot);
void recording_sends(struct remote *remote, struct slot *slot, uint32_t to);
void recording_ended(struct remote *remote, const struct slot *slot);
/* An answered change will not be made here. `entry` may be NULL. */
void recording_failed(struct remote *remote, struct unsent_entry *entry, enum err err);
/* Nor elsewhere: it goes to its owner. */
void recording_keep(struct remote *remote, struct unsent_entry *entry, struct bytes data);
/* The result of a change that a hoard makes. */
void recording_done(struct remote *remote, const struct request *request, uint64_t hoard_time);
/* Is it the entry of this call's change of this kind? */
bool recording_is_of(const struct unsent_entry *entry, const struct request *request);
/* Nobody will ask for the result of calls[index]. */
void recording_forget(struct remote *remote, uint32_t index);

/* --- held_locks.c --- */

void held_locks_note(struct remote *remote, const struct lock *lock); /* as the table has */
void held_locks_save(struct remote *remote);                          /* after any other change */
bool held_locks_load(struct remote *remote);                          /* false: damaged */

/* --- restart.c --- */

void restart_open(struct remote *remote); /* before there are slots; may ask for more */
void restart_begin(struct remote *remote);
void restart_load_entries(struct remote *remote); /* for reboot.c */
/* Serials and lock numbers of this process lie above. */
uint64_t restart_floor(const struct remote *remote);
/* Did a program of this mount make the change? Those of an adopted session are gone. */
bool restart_has_caller(const struct remote *remote, uint64_t sequence);
enum repetition { REPEATS_NOTHING, REPEATS_FINISHED, REPEATS_UNDER_WAY };
/* Does the request repeat a change of the last process? Then it has taken that one's place. */
enum repetition restart_match(struct remote *remote, struct request *request);
void restart_renewed(struct remote *remote);
void restart_session_lost(struct remote *remote);
void restart_go_on(struct remote *remote); /* after a message, or some time */

/* --- reboot.c --- */

void reboot_open(struct remote *remote); /* right after the journal was opened */
/* The primary has yet to say which changes of the last boot it lacks. */
bool reboot_is_pending(const struct remote *remote);
void reboot_describe(const struct remote *remote, struct message_renew *renew);
/* True: the message answers an inquiry, and renews nothing. */
bool reboot_takes_answer(struct remote *remote, const struct message *renewed);
void reboot_give_up(struct remote *remote); /* the session is gone: they are saved */

/* --- replay.c --- */

/* False: the renewal says nothing else. */
bool replay_renewed(struct remote *remote, const struct message *renewed);
void replay_describe(const struct remote *remote, const struct slot *slot, struct message *request);
/* Are changes under way that were answered before a suspension or a refusal? */
bool replay_is_pending(const struct remote *remote);
/* Must the slot's request wait for those before it is sent? */
bool replay_delays(const struct remote *remote, const struct slot *slot);
/* The slot's request has its answer. True: requests that were delayed may be sent. */
bool replay_answered(struct remote *remote, const struct slot *slot);
/* The primary has refused an answered change, and the hoard has not taken it. NULL: nothing. */
void replay_refused(struct remote *remote, const struct unsent_entry *refused);

#endif
