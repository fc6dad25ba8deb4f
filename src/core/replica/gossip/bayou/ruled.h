/* SPDX-License-Identifier: MIT
 *
 * ruled.h: updates that find out by themselves what they change: rules (core/rule).
 */
#ifndef PACTFS_REPLICA_LAZY_RULED_H
#define PACTFS_REPLICA_LAZY_RULED_H

#include "core/replica/gossip/private.h"

bool rule_is_asked(const struct fs_op *op);
/* As change_encode and change_decode; a rule has another form. */
struct bytes ruled_encode(const struct apart_change *change, struct arena *arena);
enum err ruled_decode(struct bytes bytes, struct arena *arena, struct apart_change *out);
/* What would it do, and answer? *change is as it is to be told to others; rule_failed: it does
 * nothing, and the answer says why. */
enum err ruled_ask(struct journal *j, struct workspace *ws, struct apart_change *change,
                   struct fs_result *result);
/* It takes effect in j->lab. */
enum err ruled_try(struct journal *j, const struct apart_change *change, struct stamp id,
                   struct apart_outcome *out);

#endif
