/* SPDX-License-Identifier: MIT
 *
 * users.h: the groups of a user to whom clients are bound. The registry keeps them as user/UID,
 * {"gid": n, "groups": [...]}, for the gates of all nodes. The first invitation writes that record;
 * after that only access/users.c changes it.
 */
#ifndef PACTFS_NODE_CELL_USERS_H
#define PACTFS_NODE_CELL_USERS_H

#include "core/cell/edit.h"
#include "node/cell/gate.h"

#define USER_KEYS "user/"

/* Asks the name service; may take its time. Each error has a clause in `why`. NOENT, IO: *out is
 * alone in a group of the user's number, as a user without a record is. LIMIT: *out has the first
 * GATE_GROUPS_MAX groups. */
enum err user_look_up(uint32_t uid, struct gate_user *out, struct store_error *why);
/* The same, to replace the record `old`. The C library does not report that a source of groups is
 * unreachable; it just omits them. So IO also means that a supplementary group of `old` is
 * missing, and that the name service does not confirm this. */
enum err user_look_up_again(const struct gate_user *old, struct gate_user *out,
                            struct store_error *why);
/* Keeps the groups sorted and distinct. False: there is no room for it. */
bool user_add_group(struct gate_user *user, uint32_t gid);
/* Writes the record. LIMIT, with a sentence: the cell has too many. */
enum err user_put(struct edit *edit, const struct gate_user *user, struct store_error *why);
/* False: not of that form; *user's uid is left alone. */
bool user_read(struct bytes value, struct gate_user *user);

#endif
