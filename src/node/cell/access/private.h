/* SPDX-License-Identifier: MIT
 *
 * private.h: what the parts of access.h share.
 */
#ifndef PACTFS_NODE_CELL_ACCESS_PRIVATE_H
#define PACTFS_NODE_CELL_ACCESS_PRIVATE_H

#include "io/json.h"
#include "io/registry/copy.h"
#include "node/cell/access/access.h"

#define ACCESS_MACHINE_KEYS "access/machine/"
#define ACCESS_GRANT_KEYS   "access/grant/"
#define ACCESS_CHANGED_KEY  "access/changed"
#define ACCESS_RECORDS_MAX  8192u /* machines; and as many grants */

struct access_change;

struct cell_access {
    struct cell *cell;
    bool parsed;      /* the objects below are current */
    json_t *machines; /* by name */
    json_t *grants;   /* by ID; none of a machine that was deleted */
    json_t *scopes;   /* a cache, by volume and machine */
};

/* --- table.c --- */

/* With current objects, which are valid until control returns to the loop. */
struct cell_access *access_table(struct cell *cell);
/* The record of a restricted client; NULL: it was deleted. */
const json_t *access_machine(struct cell *cell, const struct identity *client);
bool grant_applies(const json_t *grant, const json_t *machine);
/* NULL: the cell has it no more. */
struct cell_volume *grant_volume(const struct cell *cell, const json_t *grant);

/* --- machines.c --- */

/* The record of the machine that the request names, on which the edit then depends. NOENT, with a
 * sentence that gives the way out for an unrestricted client. */
enum err access_find_machine(struct edit *edit, const char *name, const json_t **out,
                             struct store_error *why);
/* Does a valid certificate that is not restricted have this name? */
bool access_has_namesake(const struct cell *cell, const char *name);

/* --- grants.c --- */

/* False: the node knows no grants, and the request has been failed. */
bool access_can_list(struct ask *ask);
/* LIMIT, with a sentence: with this grant the machine has too many on the grant's volume. */
enum err access_check_scopes(struct access_change *change, const json_t *grant, const char *name,
                             const json_t *machine);

/* --- change.c --- */

struct access_change {
    struct edit edit; /* first */
    struct ask *ask;
    /* Adds one write to the edit, and the result to `answer`. A failure has a sentence in
     * `error`. It may run several times. */
    enum err (*make)(struct access_change *change);
    bool changes_groups; /* `make` sets it */
    json_t *answer;
    struct store_error error;
};

/* Makes a change, one at a time in the cell, and answers when all running nodes enforce it. The
 * answer lists the others: "away" and "silent". */
void access_change(struct ask *ask, enum err (*make)(struct access_change *change));
/* Writes the record `prefix` `name`. NULL removes it. */
void access_put(struct edit *edit, const char *prefix, const char *name, const json_t *record);

#endif
