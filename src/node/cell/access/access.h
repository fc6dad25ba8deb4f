/* SPDX-License-Identifier: MIT
 *
 * access.h: restricted clients and their grants. The registry has them as JSON:
 *
 *     access/machine/NAME   {"machine": the number in its certificate, "labels": a label set}
 *     access/grant/ID       {"volume": UUID, "directory", "read_only", "root_squash",
 *                            and either "machine" with "name", or "where": a selector}
 *     access/changed        rewritten by each change of an administrator
 *
 * A removed record stays for a while as {"removed": seconds since 1970}, because after a rescue of
 * the registry, nodes of release 0.5 put back values, but no deletions.
 *
 * Invariants
 *   AC1  A restricted client reaches only what a grant gives it. A record that is missing or
 *        unreadable gives nothing.
 *   AC2  Its certificate says that it is restricted.
 *   AC3  A grant names a volume by UUID and a machine by number, so a namesake inherits nothing.
 *   AC4  Only administrators set a machine's labels.
 *   AC5  Each message is judged by the grants that the node knows when it arrives. Without the
 *        registry these are the last that it knew, also after a restart.
 */
#ifndef PACTFS_NODE_CELL_ACCESS_H
#define PACTFS_NODE_CELL_ACCESS_H

#include "core/base/text.h"
#include "core/cell/edit.h"
#include "node/cell/ask.h"
#include "node/cell/cell_private.h"

/* --- table.c --- */

void access_begin(struct cell *cell);
/* False: the node has neither heard from the registry nor saved any grant. */
bool access_known(const struct cell *cell);
/* What the restricted client may use of the volume, which may be NULL (core/wire/scopes.h). Empty:
 * nothing. Valid until the next call of this module. */
struct bytes access_scopes(struct cell *cell, const struct identity *client,
                           const struct cell_volume *volume);
/* Does a grant give it some of that volume? The volume may have moved to another cell. */
bool access_granted(struct cell *cell, const struct identity *client, const uint8_t uuid[16]);
/* The restricted client that asks; NULL: it is another caller, or has gone. */
const struct identity *access_asker(const struct ask *ask);
/* May the caller, of any role, learn that the volume exists? */
bool access_shows(const struct ask *ask, const struct cell_volume *volume);
/* Tells a restricted client what its mount must know: "limited" and "root_squash". */
void access_report(const struct ask *ask, const struct cell_volume *volume, json_t *answer);

/* --- machines.c --- */

/* Writes the name under which a restricted client can join: `wanted`, or with `numbers` a variant
 * that is free. EXIST, REGISTRY, LIMIT: with a sentence. */
enum err access_choose_name(struct cell *cell, const char *wanted, bool numbers,
                            char out[RECORD_NAME_MAX], struct store_error *why);
/* Adds the record of a client to the edit, in the turn of the loop that chose its name. */
void access_enrol(struct edit *edit, const struct identity *client, const char *labels);

/* Applies a list of "KEY=VALUE" and "KEY-". USAGE, LIMIT: with a sentence. */
enum err access_change_labels(struct text *labels, const json_t *changes, struct store_error *why);

void request_machine_list(struct ask *ask);
void request_machine_label(struct ask *ask);
void request_machine_delete(struct ask *ask);

/* --- grants.c --- */

void request_grant_create(struct ask *ask);
void request_grant_list(struct ask *ask);
void request_grant_set(struct ask *ask);
void request_grant_delete(struct ask *ask);

/* --- users.c: the groups of bound clients (../machines/users.h) --- */

/* A user in an answer is {"uid", "gid", "groups"}, the groups without the primary one. */
void request_user_list(struct ask *ask);
void request_user_show(struct ask *ask);
/* Answers with what this node's name service says, and changes nothing. */
void request_user_lookup(struct ask *ask);
void request_user_set(struct ask *ask);
void request_user_delete(struct ask *ask);

/* --- change.c --- */

/* Answers when this node enforces the change with that "revision", and has saved it. With
 * "leases", its bound clients must also have given up what they cached under former groups; while
 * they have not, the answer is "pending". */
void request_access_await(struct ask *ask);

#endif
