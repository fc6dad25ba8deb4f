/* SPDX-License-Identifier: MIT
 *
 * private.h: what the parts of s3.h share.
 */
#ifndef PACTFS_NODE_CELL_S3_PRIVATE_H
#define PACTFS_NODE_CELL_S3_PRIVATE_H

#include "core/base/text.h"
#include "core/cell/edit.h"
#include "core/cell/s3_stores.h"
#include "io/s3/client.h"
#include "node/cell/cell_private.h"
#include "node/cell/s3/s3.h"

#define KEPT_KEYS "s3/key/"

struct cell_s3 {
    struct cell *cell;
    struct s3 *client;
    struct kept_job *kept; /* the queue of kept.c; the first runs */
    uint64_t release_ns;   /* when it looks for released entries again */
    uint32_t release_turn;
};

/* --- stores.c --- */

struct cell_s3 *cell_s3_of(struct cell *cell);
/* NOENT; AGAIN: the registry has not been heard. */
enum err s3_find(struct cell *cell, const char *name, struct s3_store *out);
void s3_set_folder(const struct cell *cell, const char *name, struct s3_store *store);

/* --- kept.c --- */

json_t *s3_keys_json(const uint8_t volume[16], const struct chunk_name *names, uint32_t count);

/* --- encryption.c --- */

enum s3_key_source {
    S3_KEY_NONE,      /* the store has none yet */
    S3_KEY_PREFERRED, /* one that the registry has kept may replace it */
    S3_KEY_FIXED,
};

struct s3_key_choice {
    struct cell *cell;
    const char *name;
    struct s3_store *store; /* gets the key; all pointers live until `done` */
    enum s3_key_source source;
    bool is_new;
    bool *has_objects; /* out */
    struct store_error *error;
    void (*done)(void *ctx, enum err err); /* once, later; an error has a sentence */
    void *ctx;
};
/* ST6: compares the store's encryption with the objects in its bucket. */
void s3_choose_key(const struct s3_key_choice *choice);
/* ST5: into the edit that defines an encrypted store. */
void s3_keep_key(struct edit *edit, const char *name, const struct s3_store *store);

/* --- complete.c --- */

struct s3_comparison {
    struct cell *cell;
    const char *name;
    const struct s3_store *store; /* its new definition; both live until `done` */
    struct store_error *error;
    void (*done)(void *ctx, enum err err); /* once, later; an error may have a sentence */
    void *ctx;
};
/* ST2: does the new place have every object that a volume needs, deleted volumes included? */
void s3_check_complete(const struct s3_comparison *comparison);

#endif
