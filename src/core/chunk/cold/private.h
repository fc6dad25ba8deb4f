/* SPDX-License-Identifier: MIT
 *
 * private.h: what the parts of cold.h share.
 */
#ifndef PACTFS_CHUNK_COLD_PRIVATE_H
#define PACTFS_CHUNK_COLD_PRIVATE_H

#include "core/chunk/cold/cold.h"
#include "core/chunk/cold/import.h"
#include "core/chunk/private.h"

#define TRANSCODES    4u
#define COOLING_JOBS  2u /* the others stay free for rebuilding */
#define COLD_LINE_MAX 480u

enum transcode_state {
    TRANSCODE_FREE,
    TRANSCODE_READING,
    TRANSCODE_ENCODED, /* waits for its id to be stable */
    TRANSCODE_WRITING,
    TRANSCODE_WRITTEN, /* waits to be committed */
};

struct output {
    struct chunk_call call;
    struct transcode *job;
    uint32_t done, tries; /* `done`: pages that are durable there */
};

/* Reads one chunk, and writes some or all copies of `to`. */
struct transcode {
    struct cold *cold;
    enum transcode_state state;
    bool rebuilds; /* else it changes the encoding */
    bool given_up; /* while READING */
    struct chunk_record from, to;
    uint32_t fresh, unwritten; /* bits of the copies of `to`: that are new; and not durable yet */
    uint64_t id;               /* of these, or of the object */
    struct stamp issued;
    uint8_t *buffer;
    struct store_read read;
    struct output outputs[CHUNK_COPIES_MAX];
    struct bucket_call object;
};

/* A pause that doubles with each failure in a row. */
struct backoff {
    uint64_t until_ns;
    uint32_t failures;
};

/* The pass over the records. Ids are times, so it goes from old chunks to young ones. */
struct cooling {
    uint64_t from;                /* where it goes on */
    uint64_t again;               /* the first chunk that it has left undone; 0: none */
    struct backoff retry;         /* of going back there */
    struct backoff write;         /* of all jobs, while their targets fail */
    bool rests;                   /* it has reached the young chunks */
    char obstacle[COLD_LINE_MAX]; /* of the last job, if that has failed */
};

struct import {
    struct record_scan scan;
    uint64_t next_ns; /* the next pass */
    enum import_obstacle obstacle;
};

struct dead_object {
    char store[COLD_STORE_MAX];
    struct chunk_name name;
    struct stamp after; /* it is deleted when this is stable */
    bool released;      /* from quarantine */
};

struct dead_objects {
    struct dead_object *items;
    uint32_t count, room;
};

struct listed_store {
    char name[COLD_STORE_MAX];
    uint64_t due_ns;
    bool listed;                 /* to its end, in this reign */
    uint64_t generation;         /* CC5, by that listing; 0: no id is foreign */
    uint64_t marker_due_ns;      /* CC7; 0: this reign has put none */
    char failure[COLD_LINE_MAX]; /* empty: it works */
};

/* Compares the records with one listing. */
struct losses {
    uint64_t stored_before;   /* the listing has to have the objects with lower ids */
    struct chunk_ids present; /* the chunks whose objects it has */
    struct record_scan scan;
    struct chunk_name *reports; /* to be committed */
    uint32_t count, room;
};

/* The generation marker that is being stored. */
struct marker {
    uint64_t id; /* 0: none */
    struct stamp issued;
    uint32_t store; /* by its index */
    struct bucket_call put;
};

struct objects {
    struct marker marker;
    uint64_t own_marker; /* the latest in the listing that is under way; 0: none */
    struct losses losses;
    uint64_t generation;        /* of the listing that is under way */
    struct dead_objects doomed; /* in the order of `after` */
    struct dead_objects strays; /* of the listing that is under way */
    struct listed_store *stores;
    uint32_t store_count, store_room;
    struct bucket_call deletion, listing;
    struct backoff failing;
};

struct cold {
    struct chunk_keeper *k;
    struct cold_policy policy;
    struct cooling cooling;
    struct import import;
    struct transcode jobs[TRANSCODES];
    struct objects objects;
    uint64_t said_ns;
};

/* --- cooling.c --- */

void cold_back_off(const struct cold *cold, struct backoff *backoff);
/* For the node's log; not too often. */
__attribute__((format(printf, 2, 3))) void cold_say(struct cold *cold, const char *format, ...);
/* Likewise; status shows it, too, while the chunk waits for another try. */
__attribute__((format(printf, 2, 3))) void cooling_obstructed(struct cold *cold, const char *format,
                                                              ...);
enum transcode_end { TRANSCODE_DONE, TRANSCODE_SKIPPED, TRANSCODE_UNWRITABLE };
/* A job that changes the chunk's encoding has ended. */
void cooling_note(struct cold *cold, uint64_t chunk, enum transcode_end end);

bool cooling_is_young(const struct cold *cold, uint64_t chunk);

/* --- import.c --- */

/* Begins jobs, if some are free. */
void import_advance(struct cold *cold);
/* How a job has ended; ignored unless it imports. */
void import_note(const struct transcode *job, enum import_obstacle obstacle);

/* --- transcode.c --- */

/* Gives the chunk the policy's encoding. */
enum cold_start transcode_begin(struct cold *cold, const struct chunk_record *record,
                                const struct cold_policy *policy);
/* `forced`: the reader has forgotten its reads. */
void transcode_give_up(struct cold *cold, bool forced);

/* --- objects.c --- */

void objects_tick(struct cold *cold);
void objects_end(struct cold *cold);

/* --- marker.c --- */

/* The store has objects of this history. It gets a new marker if one is due. */
void marker_renew(struct cold *cold, const struct listed_store *store);
void marker_tick(struct cold *cold);

/* --- lost.c --- */

/* A listing begins; has the object of this chunk; has ended without an error. */
void losses_listing_begins(struct cold *cold);
void losses_note_present(struct cold *cold, uint64_t chunk);
void losses_listing_ended(struct cold *cold);
void losses_tick(struct cold *cold);

#endif
