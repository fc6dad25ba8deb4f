/* SPDX-License-Identifier: MIT
 *
 * quarantine.h: the one module by which a node deletes stored data. Data that may be the newest or
 * the only copy is kept on the file system where it was, for a week or more (core/cell/expiry.h):
 *
 *     ROOT/quarantine/ID/entry.json   its description; ROOT is the home or a data disk
 *     ROOT/quarantine/ID/data/        the data, laid out as before
 *
 * Invariants
 *   QU1  Stored data is deleted only for an `erase_cause`. That the registry does not know the
 *        data, or prefers another copy, is no cause. tests/lint/deletions.py checks the callers.
 *   QU2  An entry ages only while its node runs, by the monotonic clock. No date expires it.
 *   QU3  The description is durable before data enters. An entry whose description is unreadable is
 *        listed, and never expires.
 *   QU4  A mounted entry is not deleted: its reader holds a shared flock on the entry's directory.
 *
 * All functions block, and may be called from any thread or process. Errors come with a sentence.
 */
#ifndef PACTFS_NODE_QUARANTINE_H
#define PACTFS_NODE_QUARANTINE_H

#include <jansson.h>

#include "node/home.h"

#define QUARANTINE_S        (UINT64_C(7) * 24 * 3600)
#define QUARANTINE_PATH_MAX (HOME_PATH_MAX + 128)

enum erase_cause {
    ERASE_UNFINISHED, /* its creation was interrupted, so it never held data */
    ERASE_REDUNDANT,  /* other copies have just been shown to hold all of it */
    ERASE_REQUESTED,  /* a user deleted or purged exactly this */
    ERASE_EXPIRED,    /* its time in quarantine is over */
};

/* Deletes a file or a tree for good. A missing one is no error. */
enum err quarantine_erase(const char *path, enum erase_cause cause);

enum quarantine_kind {
    QUARANTINE_REPLICA,  /* data/ is as HOME/volumes/UUID: record and store/ */
    QUARANTINE_CHUNKS,   /* data/ is as a data disk: chunks/UUID/... */
    QUARANTINE_OBJECTS,  /* data/ names objects that stay in their bucket meanwhile */
    QUARANTINE_REGISTRY, /* data/ has a registry member's files */
    QUARANTINE_WITNESS, /* proves that its volume lost changes: a store without files, or nothing */
};

struct quarantine_item {
    enum quarantine_kind kind;
    const uint8_t *uuid; /* of the volume; or NULL */
    const char *volume;  /* its name; or NULL */
    const char *reason;  /* for people: "the registry does not know this volume" */
    bool redundant;      /* of a replica: the others have all that it acknowledged */
};

struct quarantine_entry {
    char id[32];
    char data[QUARANTINE_PATH_MAX]; /* the directory data/ */
};

/* A new, empty entry. The caller fills entry->data, by quarantine_move or by itself. */
enum err quarantine_begin(const char *root, const struct quarantine_item *item,
                          struct quarantine_entry *entry, struct store_error *error);
/* Durably renames a file or tree to data/`name`, and makes the directories in `name`. With "", a
 * tree becomes data/ itself. After an error the data is where it was, or in the entry. */
enum err quarantine_move(const struct quarantine_entry *entry, const char *path, const char *name,
                         struct store_error *error);
/* Both steps. `path` is on the file system of `root`. */
enum err quarantine_put(const char *root, const struct quarantine_item *item, const char *path,
                        const char *name, struct store_error *error);

/* The home, and the data disks that it lists: [PATH]. The caller's. */
json_t *quarantine_roots(const char *home);
/* The entries of one root, oldest first; the caller's. Changes nothing.
 * [{id, kind, uuid, volume, reason, since (Unix time, for display), left_s, released, held,
 * acknowledged?, bytes, root, path (of data/)}] */
json_t *quarantine_list(const char *root);

/* Deletes an entry; NOENT, BUSY. One of objects only becomes `released`: the owner of the
 * buckets then deletes the objects, and calls this with ERASE_REDUNDANT. */
enum err quarantine_purge(const char *root, const char *id, enum erase_cause cause,
                          struct store_error *error);
/* The entry is held no longer, so its time begins to run. NOENT; DECODE: see QU3. */
enum err quarantine_acknowledge(const char *root, const char *id, struct store_error *error);
/* The node has run for another `seconds`. Purges the entries whose time is over. `held` contains
 * the UUID of each volume of which some node holds a replica; NULL: those are not known. */
void quarantine_age(const char *root, uint64_t seconds, const char *held);

#endif
