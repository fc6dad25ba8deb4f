/* SPDX-License-Identifier: MIT
 *
 * apart_owed.c: what was answered here before the primary has made it (P7, P8 of apart.h). When the
 * primary does not, the copy makes it, in that order, before anything else is asked of it.
 *
 * So that what was made here is the same everywhere, whoever makes it, it has a number that nobody
 * else gives: APART_INO, the machine's (14 bits), a count (27 bits), and 3. What is made while it
 * is apart has the others (apart_number.c). The count begins anywhere; where there are, or were,
 * inodes with such numbers, elsewhere.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/journal/restart.h"
#include "core/client/offline/apart_private.h"
#include "core/fs/inode.h"
#include "core/replica/reconcile/trace.h"
#include "core/store/replicate.h"

#define SUPPLY 4096u /* numbers at once */
#define HASTY  10u   /* P9: times the patience */
#define STEADY 2u    /* likewise: a copy that has not lagged for so long is no longer slow */

struct owed_change {
    struct owed_change *next;
    struct apart_agent *agent;
    struct request request;
    struct remote_identity sent;
    uint8_t bytes[];
};

/* --- numbers --- */

static bool find_any(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct object_key *found = ctx;
    (void)version;
    *found = *key;
    return false;
}

/* Is or was there an object of this kind, whose inode has a number from `from` to `to`? */
static bool is_used(struct store *store, struct object_key from, uint64_t to)
{
    struct object_key found = {0};
    struct store_walk walk = {.from = from, .at = STAMP_MAX, .most = 1, .gone = true};
    enum err err = store_walk(store, &walk, find_any, &found);
    return err != OK || (found.kind == from.kind && found.ino <= to);
}

static void supply(struct apart_agent *a)
{
    struct env *env = a->options.env;
    struct follower_status copy;
    follower_status(a->options.follower, &copy);
    if (!copy.whole || follower_has_own(copy.last) ||
        remote_numbers_left(a->options.remote) > SUPPLY / 2)
        return;
    uint64_t first = number_of_inode(a, env->ops->random(env)) & ~(uint64_t)(4 * SUPPLY - 1);
    uint64_t last = first + 4 * SUPPLY - 1;
    struct object_key inodes = {.kind = OBJECT_INODE, .ino = first};
    if (!is_used(a->options.store, inodes, last) &&
        !is_used(a->options.store, trace_key(first, 0), trace_key(last, 0).ino))
        remote_set_numbers(a->options.remote, first + 3, last + 1);
}

static void look_at_room(struct apart_agent *a)
{
    struct env_space left;
    store_left(a->options.store, &left);
    a->roomy = left.available >= APART_ROOM;
}

void owed_tick(struct apart_agent *a)
{
    look_at_room(a);
    supply(a);
}

/* --- the copy stays fit for it --- */

static bool may_part(const struct apart_agent *a)
{
    return a->state == APART_TOGETHER && !a->parting && !a->stopped && !a->forked &&
           apart_copy_suffices(a);
}

/* Could it make now what is answered before the primary has made it? */
static bool is_ready(void *ctx, const struct fs_op *op)
{
    const struct apart_agent *a = ctx;
    struct follower_status copy;
    if (!a->roomy || a->behind_since || apart_now(a) < a->calm_at || !may_part(a))
        return false;
    follower_status(a->options.follower, &copy);
    return !follower_has_own(copy.last) && stamp_compare(copy.primary, copy.last) <= 0 &&
           !copy_lacks(a, op);
}

static bool owes(void *ctx)
{
    return remote_owes(((const struct apart_agent *)ctx)->options.remote);
}

static bool is_owed(const struct apart_agent *a)
{
    return remote_owes(a->options.remote) && !remote_is_recovering(a->options.remote) &&
           may_part(a);
}

/* P9. After that nobody waits for the copy for a while: it is slow. */
static bool is_awaited(struct apart_agent *a, uint64_t now)
{
    uint64_t most = a->options.patience_ns;
    bool owed = is_owed(a);
    if (now - a->lagged_at > STEADY * most)
        a->hasty_until = 0;
    a->lagged_at = now;
    if (MUTANT(owed_behind_answers) || (!owed && now < a->hasty_until))
        return false;
    if (now - a->behind_since < (owed ? most : most / 4) ||
        remote_unheard(a->options.remote) > most / 8) /* it may be cut off: then the copy answers */
        return true;
    a->hasty_until = now + HASTY * most;
    return false;
}

/* P8, P9. Records come before the answers that rest on them, unless one was lost, the machine is
 * slow, or has come back just now. Where the copy does not get there, what the primary makes is
 * safe with that. */
static bool takes(void *ctx, struct stamp stamp)
{
    struct apart_agent *a = ctx;
    struct follower_status copy;
    uint64_t now = apart_now(a);
    follower_status(a->options.follower, &copy);
    bool behind = stamp_compare(copy.coming, stamp) < 0 && a->state == APART_TOGETHER &&
                  ((copy.follows && a->roomy) || is_owed(a));
    if (!behind || !a->behind_since)
        a->behind_since = behind ? now : 0;
    if (behind && is_owed(a)) /* it may be slow: nobody shall wait for it again and again */
        a->calm_at = now + a->options.patience_ns / 4;
    if (behind)
        follower_hurry(a->options.follower);
    if (behind && is_awaited(a, now))
        return false;
    a->silent = false;
    if (stamp_compare(stamp, a->answered) > 0)
        a->answered = stamp;
    follower_answered(a->options.follower, stamp);
    return true;
}

/* P8. Others wait for this machine until a record has ended its session (J3 of
 * replica/clients/write_back.c): what they did later may be about the same files. */
static bool may_follow(void *ctx, const struct store_shipped *record)
{
    struct apart_agent *a = ctx;
    const struct remote *remote = a->options.remote;
    if (record ? a->forked : !fork_allows_overwriting(a))
        return false;
    if (!is_owed(a) || MUTANT(owed_follows_others))
        return true;
    if (record && (remote_is_promised(remote) ||
                   !store_shipped_deletes(record, OBJECT_SESSION, remote_session(remote))))
        return true;
    a->unfit = true;
    apart_hurry(a);
    return false;
}

static bool was_changed_offline(const struct apart_agent *a, uint64_t ino)
{
    struct object_version version;
    return store_get(a->options.store, key_inode(ino), STAMP_MAX, &version) == OK &&
           follower_has_own(version.stamp);
}

/* AC6 of follower.h. A conflict copy has one of the three numbers behind that of its original. */
static bool needs_contents(void *ctx, uint64_t ino)
{
    const struct apart_agent *a = ctx;
    return remote_owes_inode(a->options.remote, ino) || was_changed_offline(a, ino) ||
           (ino >= APART_INO && was_changed_offline(a, ino & ~UINT64_C(3)));
}

static void loses(void *ctx)
{
    if (may_part(ctx))
        apart_part(ctx);
}

void owed_begin(struct apart_agent *a)
{
    const struct remote_heir heir = {
        .ready = is_ready, .takes = takes, .loses = loses, .forks = fork_happened, .ctx = a};
    const struct follower_guard guard = {.may_take = may_follow,
                                         .may_undo = fork_allows_overwriting,
                                         .needs_contents = needs_contents,
                                         .ctx = a};
    a->owed_end = &a->owed;
    look_at_room(a); /* P9 holds as soon as the copy suffices, which may be before a tick */
    remote_set_heir(a->options.remote, &heir);
    follower_guard(a->options.follower, &guard);
    follower_set_debtor(a->options.follower, owes, a);
}

/* --- what is owed --- */

static void take(void *ctx, const struct fs_op *from, const struct remote_identity *sent)
{
    struct apart_agent *a = ctx;
    struct bytes groups = {(const uint8_t *)from->cred.groups,
                           sizeof *from->cred.groups * from->cred.group_count};
    struct owed_change *change =
        zalloc(sizeof *change + groups.len + from->name.len + from->name2.len + from->value.len);
    uint8_t *at = change->bytes;
    change->agent = a;
    change->sent = *sent;
    request_begin(&change->request);
    struct fs_op *op = &change->request.op;
    *op = *from;
    op->owner = NULL;
    op->cred.groups = (const uint32_t *)(const void *)bytes_copy(&at, groups).data;
    op->name = bytes_copy(&at, from->name);
    op->name2 = bytes_copy(&at, from->name2);
    op->value = bytes_copy(&at, from->value);
    *a->owed_end = change;
    a->owed_end = &change->next;
}

void owed_take(struct apart_agent *a)
{
    remote_hand_over(a->options.remote, take, a);
}

static void drop_first(struct apart_agent *a)
{
    struct owed_change *change = a->owed;
    a->owed = change->next;
    if (!a->owed)
        a->owed_end = &a->owed;
    request_free(&change->request);
    free(change);
}

/* False: it is tried again when there may be room. */
static bool end_first(struct apart_agent *a)
{
    enum err err = a->owed->request.err;
    a->owed_waits = err == ERR_NOSPC;
    if (a->owed_waits) {
        request_again(&a->owed->request);
        return false;
    }
    if (err != OK)
        hoarded_lost(a->options.remote, &a->owed->request);
    request_end(&a->owed->request);
    drop_first(a);
    return true;
}

static void made(struct request *request)
{
    struct apart_agent *a = request->ctx;
    if (end_first(a))
        owed_go_on(a);
}

void owed_go_on(struct apart_agent *a)
{
    while (a->owed) {
        struct request *request = &a->owed->request;
        request->durable = !a->owed->next; /* it has waited for long enough */
        request->done = made;
        request->ctx = a;
        if (!copy_make(a, request, &a->owed->sent))
            return;
        if (!end_first(a))
            return;
    }
    remote_heir_done(a->options.remote);
    apart_parted(a);
}

void owed_abandon(struct apart_agent *a)
{
    while (a->owed) {
        request_abandon(&a->owed->request);
        memset(&a->owed->request, 0, sizeof a->owed->request);
        drop_first(a);
    }
}
