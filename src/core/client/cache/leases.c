/* SPDX-License-Identifier: MIT
 *
 * leases.c: what the agent answers by itself. The primary's half of the law, and what the words
 * mean, is in replica/clients/client_leases.c.
 *
 * Definitions
 *   exposed  a change was sent, and its answer is not here: others may see its effect already
 *   unsure   an exposed change of which it is not known what it may write
 *   stray    a slot whose last change ended here without an answer: it may happen yet
 *
 * Law
 *   E1  Nothing is answered from the cache once the promise has ended, counted from when the
 *       request was first sent whose answer brought it.
 *   E2  Nothing is answered from what an exposed change may write: the inodes that it names, those
 *       that its names lead to, and, while one is unsure or a slot astray, anything.
 *   E3  A recall is answered when the cache has dropped what it is about, and whoever keeps answers
 *       has let go.
 *   E4  What was supplied in one epoch is void in another.
 *   E5  The answer to a change names every inode that it wrote: with what it is now, or as not
 *       leased. One that does not is taken to have written all that it may.
 *   E6  A change that waited for a slot is made behind all that was answered here meanwhile, which
 *       did not rest on it. So what these left in the cache is out of date when it is answered.
 *   E7  Prefetched objects are taken like those of a read, but not of an inode that was changed
 *       here since the request, or is in doubt.
 *   E8  An answer has the serial with which its recall began: a higher one may be about a lease
 *       that was granted since. Reminders look the same, so of all that come meanwhile for the same
 *       inodes only the newest is kept. It arrives again after the answer.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/base/mutants_strong.h"
#include "core/client/cache/logged_pages.h"
#include "core/client/remote_private.h"
#include "core/fs/dir.h"
#include "core/fs/snapshots.h"
#include "core/wire/features.h"

/* The budget of an operation on the cache. Changes get less, because replicas make many of them in
 * one request. */
#define CACHED_MIB     16u
#define CHANGE_OBJECTS 2048u

#define CACHE_BYTES    (32u << 20) /* without a memory budget */
#define HOLES_OR_ZEROS 18u /* FALLOC_FL_PUNCH_HOLE, FALLOC_FL_ZERO_RANGE: others write no block */
#define LATELY         5u  /* times `failover` without a use, and the promise is not renewed */

/* JS6 of journal/restart.c */
bool leases_are_held(const struct remote *remote)
{
    return remote->options.caches || remote->write_back.able;
}

/* --- answering --- */

static bool may_be_cached(const struct fs_op *op)
{
    return !op->txn && op->ino < FS_VERSIONS_INO && op->code != FS_READ && op->code != FS_SEEK &&
           op->code != FS_LOCK && answer_is_read(op);
}

/* Tar sets the owner that a file has: setattr.c. What writes back finds out by itself. */
static bool may_change_nothing(const struct remote *remote, const struct fs_op *op)
{
    return op->code == FS_SETATTR && !(op->set & FS_SET_SIZE) && !op->txn &&
           !remote->write_back.able;
}

static bool is_promised(const struct leases *leases, uint64_t now)
{
    return now < leases->until || (MUTANT(expired_promise_used) && leases->until);
}

/* A jury ends its lease at once, and recalls nothing. */
uint64_t leases_keep_ns(const struct remote *remote, uint64_t now)
{
    return now < remote->leases.until && !remote->options.leased ? remote->leases.until - now : 0;
}

static enum err operate(void *ctx, struct workspace *ws)
{
    const struct cached_call *call = ctx;
    return call->operation(ws, &call->leases->volume, call->op, call->result);
}

static enum err supply(void *ctx, struct workspace *ws)
{
    const struct cached_call *call = ctx;
    if (call->writer && logged_pages_lack(call->writer, ws))
        return ERR_NEED;
    return cache_give(&call->leases->cache, ws) ? OK : ERR_NEED;
}

enum err leases_run(struct cached_call *call, struct workspace *ws)
{
    struct ws_execution run = {.operation = operate,
                               .supply = supply,
                               .ctx = call,
                               .budget = {CACHED_MIB, call->writer ? CHANGE_OBJECTS : 0}};
    const enum err err = execution_run(&run, ws);
    return run.has_failed ? ERR_NEED : err;
}

enum err leases_apply(struct leases *leases, struct workspace *ws, const struct fs_op *op,
                      struct fs_result *result)
{
    return leases_run(&(struct cached_call){leases, fs_apply, op, result, NULL}, ws);
}

bool leases_cannot_tell(const struct remote *remote, enum err err)
{
    return err == ERR_NEED || err == ERR_CORRUPT ||
           (err == ERR_STALE && remote->options.lazy); /* grantor.c, GR4 */
}

/* IL3: for longer than the kernel keeps a name. */
static bool stays_ours(const struct leases *leases, uint64_t ino)
{
    return cache_was_used_as_ours(&leases->cache, ino, leases->idle.period_from);
}

/* Has nobody else a lease on what was found, and on where? */
static bool found_alone(const struct leases *leases, const struct fs_op *op,
                        const struct fs_result *result)
{
    bool lists = op->code == FS_READDIR && (op->flags & FS_READDIR_PLUS);
    if ((op->code != FS_LOOKUP && !lists) || !stays_ours(leases, op->ino))
        return false;
    if (!lists)
        return stays_ours(leases, result->attr.ino);
    for (uint32_t i = 0; i < result->entry_count; i++) {
        const struct fs_entry *entry = &result->entries[i];
        bool dots = name_is_dot(entry->name) || name_is_up(entry->name); /* that may be anybody's */
        if (!dots && !stays_ours(leases, entry->attr.ino))
            return false;
    }
    return true;
}

bool leases_answer(struct remote *remote, struct request *request)
{
    struct leases *leases = &remote->leases;
    struct fs_op op = request->op;
    bool change = may_change_nothing(remote, &op);
    bool ends = grantor_may_end(remote, &op);
    if (!leases->until || (!change && !ends && !may_be_cached(&op)) || leases->unsure ||
        leases->stray_count || !grantor_may_read(remote, &op))
        return false;
    uint64_t now = remote_now(remote);
    if (!is_promised(leases, now) ||
        (remote->limits.asks_to_write && op.code == FS_OPEN && (op.mask & 2)) ||
        !own_user_bind(remote, &op))
        return false;
    if (change && op.now == 0)
        op.now = write_back_time(remote);
    enum err err = leases_apply(leases, &request->ws, &op, &request->result);
    if (leases_cannot_tell(remote, err) || ws_write_set(&request->ws).count > 0 ||
        (ends && request->result.length)) {
        ws_reset(&request->ws);
        return false;
    }
    request->err = err;
    grantor_answered(remote, request, 0);
    request->keep_ns = leases_keep_ns(remote, now);
    request->alone = err == OK && found_alone(leases, &op, &request->result);
    leases->used_ns = now;
    leases->answered++;
    leases_wake(remote);
    return true;
}

/* --- changes of our own --- */

static void touch(struct remote *remote, struct slot *slot, uint64_t ino)
{
    INVARIANT(slot->cache.touched_count < SLOT_TOUCHED);
    if (ino == 0)
        return;
    slot->cache.touched[slot->cache.touched_count++] = ino;
    cache_doubt(&remote->leases.cache, ino);
}

static void doubt_all(struct remote *remote, struct slot *slot)
{
    remote->leases.unsure += !slot->cache.unsure;
    slot->cache.unsure = true;
}

/* What the name leads to, as far as is known. */
static void touch_named(struct remote *remote, struct slot *slot, uint64_t dir, struct bytes name)
{
    struct leases *leases = &remote->leases;
    const struct fs_op lookup = {
        .code = FS_LOOKUP, .cred = {.checked = true}, .ino = dir, .name = name};
    struct fs_result result;
    enum err err = ERR_NEED;
    if (remote_now(remote) < leases->until)
        err = leases_apply(leases, &leases->ws, &lookup, &result);
    if (err == OK)
        touch(remote, slot, result.attr.ino);
    else if (err != ERR_NOENT)
        doubt_all(remote, slot);
    ws_reset(&leases->ws);
}

static bool goes_by_name(enum fs_code code)
{
    return code == FS_UNLINK || code == FS_RMDIR || code == FS_RENAME;
}

/* Forgets of which blocks the change may make pages, or holes. */
static void forget_data(struct cache *cache, const struct fs_op *op)
{
    uint64_t from = 0, to = UINT64_MAX;
    bool changes = op->code == FS_COPY || (op->code == FS_SETATTR && (op->set & FS_SET_SIZE)) ||
                   (op->code == FS_OPEN && (op->flags & FS_OPEN_TRUNCATE)) ||
                   (op->code == FS_FALLOCATE && (op->flags & HOLES_OR_ZEROS));
    if (op->code == FS_WRITE && op->value.len) {
        changes = true;
        if (!(op->flags & FS_WRITE_APPEND)) {
            from = op->offset / BLOCK_SIZE;
            to = (op->offset + op->value.len - 1) / BLOCK_SIZE;
        }
    }
    if (changes)
        cache_forget_data(cache, op->code == FS_COPY ? op->ino2 : op->ino, from, to);
}

static bool lacks_blocks(const struct remote *remote, const struct fs_op *op)
{
    if (!remote->write_back.able || op->code != FS_WRITE || (op->flags & FS_WRITE_CHANGES))
        return false;
    return (op->flags & FS_WRITE_APPEND) ||
           !cache_has_blocks(&remote->leases.cache, op->ino, op->offset / BLOCK_SIZE,
                             (op->offset + op->value.len) / BLOCK_SIZE);
}

void leases_expose(struct remote *remote, struct slot *slot)
{
    const struct fs_op *op = &slot->asked.request->op;
    if (!remote->options.caches || slot->read || slot->asked.sequence ||
        MUTANT(own_change_not_doubted))
        return;
    if (op->txn)
        return; /* what it writes was recalled from here, too, before it is committed */
    slot->cache.exposed = true;
    if (slot->asked.order < remote->order && !MUTANT(queued_change_overtaken)) /* E6 */
        slot->asked.after = remote->write_back.last;
    if (op->code == FS_WRITE && (op->flags & FS_WRITE_CHANGES))
        doubt_all(remote, slot);
    if (goes_by_name(op->code))
        touch_named(remote, slot, op->ino, op->name);
    if (op->code == FS_RENAME)
        touch_named(remote, slot, op->ino2, op->name2);
    touch(remote, slot, op->ino);
    if (op->code == FS_RENAME || op->code == FS_LINK || op->code == FS_COPY)
        touch(remote, slot, op->ino2);
    slot->cache.lacks_blocks = lacks_blocks(remote, op);
    forget_data(&remote->leases.cache, op);
}

void leases_settle(struct remote *remote, struct slot *slot)
{
    if (!slot->cache.exposed)
        return;
    if (!MUTANT(block_map_outlives_change)) /* K8 of cache.h */
        forget_data(&remote->leases.cache, &slot->asked.request->op);
    for (uint32_t i = 0; i < slot->cache.touched_count; i++)
        cache_trust(&remote->leases.cache, slot->cache.touched[i]);
    INVARIANT(remote->leases.unsure >= slot->cache.unsure);
    remote->leases.unsure -= slot->cache.unsure;
    slot->cache.exposed = false;
}

/* Names in this directory may lead elsewhere from now on. */
static void names_change(struct remote *remote, uint64_t dir)
{
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        struct slot *slot = &remote->slots[i];
        const struct fs_op *op = slot->cache.exposed ? &slot->asked.request->op : NULL;
        if (op && goes_by_name(op->code) &&
            (op->ino == dir || (op->code == FS_RENAME && op->ino2 == dir)))
            doubt_all(remote, slot);
    }
}

/* --- what answers bring --- */

/* E4. Answers of the one before are known by it, whenever they come: K2 of cache.h
 * begins anew. */
static void take_epoch(struct remote *remote, uint64_t epoch)
{
    struct leases *leases = &remote->leases;
    INVARIANT(epoch > leases->epoch);
    if (!MUTANT(epoch_ignored)) /* a grantor may be the same again, with the same epoch */
        cache_clear(&leases->cache, remote->options.lazy ? remote->order : 0);
    leases->epoch = epoch;
    leases->until = 0;
    for (uint32_t i = 0; i < remote->slot_count; i++)
        if (remote->slots[i].cache.exposed)
            doubt_all(remote, &remote->slots[i]);
    if (remote->write_back.able) /* what has been answered is complete */
        session_use(remote, remote_now(remote));
}

void leases_promised(struct remote *remote, const struct message_lease *lease, uint64_t sent_ns)
{
    struct leases *leases = &remote->leases;
    if (!leases_are_held(remote) || lease->epoch < leases->epoch || !lease->epoch)
        return;
    if (lease->epoch > leases->epoch)
        take_epoch(remote, lease->epoch);
    round_trip_sample(&leases->round_trip, remote_now(remote) - sent_ns);
    if (lease->left_ns && grantor_may_promise(remote) && sent_ns + lease->left_ns > leases->until)
        leases->until =
            (MUTANT(client_counts_from_answer) ? remote_now(remote) : sent_ns) + lease->left_ns;
}

/* It may have written anything that it may. */
static void distrust(struct remote *remote, const struct slot *slot)
{
    struct cache *cache = &remote->leases.cache;
    MARK(change_untold);
    bool all = slot->cache.unsure;
    for (uint32_t i = 0; i < slot->cache.touched_count; i++) {
        cache_drop(cache, slot->cache.touched[i], remote->order);
        /* it may be another one there: reconcile/take.c */
        all |= slot->cache.touched[i] >= APART_INO;
    }
    if (all)
        cache_clear(cache, remote->order);
}

/* False: not all of it may be kept. */
static bool take_objects(struct remote *remote, const struct slot *slot,
                         const struct message_lease *lease)
{
    struct cache *cache = &remote->leases.cache;
    uint64_t order = slot->asked.order;
    struct led asked = {order, slot->asked.sequence};
    bool all = true;
    for (uint32_t i = 0; i < lease->object_count; i++) {
        const struct ws_found *object = &lease->objects[i];
        if (cache_is_newer(cache, object->key.ino, asked)) {
            all = false; /* cache.h, K5 */
            if (slot->read && cache_is_ours(cache, object->key.ino))
                cache_fill(cache, object, order);
            if (!slot->read && !slot->asked.sequence && !MUTANT(queued_change_unseen)) /* E6 */
                cache_drop(cache, object->key.ino, remote->order);
            continue;
        }
        enum cache_taken taken = cache_take(cache, object, order);
        if (taken == CACHE_REFUSED && !slot->read) /* what is here may be from before the change */
            cache_drop(cache, object->key.ino, remote->order);
        all = all && taken == CACHE_TAKEN && !cache_in_doubt(cache, object->key.ino);
        if (lease->exclusive && taken != CACHE_REFUSED)
            cache_own(cache, object->key.ino, order);
    }
    for (uint32_t i = 0; i < lease->range_count; i++)
        if (!cache_is_newer(cache, lease->ranges[i].ino, asked) ||
            (slot->read && cache_is_ours(cache, lease->ranges[i].ino)))
            cache_take_range(cache, &lease->ranges[i], order);
    return all;
}

static void take_block_map(struct remote *remote, const struct slot *slot,
                           const struct message_lease *lease)
{
    struct cache *cache = &remote->leases.cache;
    const uint64_t ino = slot->asked.request->op.ino, order = slot->asked.order;
    if (!slot->cache.lacks_blocks || cache_is_newer(cache, ino, (struct led){order, 0}))
        return;
    for (uint32_t i = 0; i < lease->object_count; i++)
        if (lease->objects[i].key.kind == OBJECT_INODE && lease->objects[i].key.ino == ino)
            cache_take_blocks(cache, &lease->objects[i], lease->block_map, order);
}

/* E7 */
static bool is_untouched(const struct cache *cache, uint64_t ino, uint64_t order)
{
    return !cache_is_newer(cache, ino, (struct led){order, 0}) && !cache_in_doubt(cache, ino);
}

static void take_prefetch(struct remote *remote, const struct slot *slot,
                          const struct message_lease *lease)
{
    const struct message_prefetch *prefetch = lease->prefetch;
    struct cache *cache = &remote->leases.cache;
    const uint64_t order = slot->asked.order;
    for (uint32_t i = 0; i < prefetch->object_count; i++)
        if (is_untouched(cache, prefetch->objects[i].key.ino, order))
            cache_take(cache, &prefetch->objects[i], order);
    for (uint32_t i = 0; i < prefetch->range_count; i++)
        if (is_untouched(cache, prefetch->ranges[i].ino, order))
            cache_take_range(cache, &prefetch->ranges[i], order);
    for (uint32_t i = 0; i < prefetch->exclusive_count; i++)
        if (is_untouched(cache, prefetch->exclusive[i], order))
            cache_own_since(cache, prefetch->exclusive[i], order);
    if (prefetch->recall)
        slice_begin(remote, slot->attempts.to, lease);
}

void leases_take(struct remote *remote, struct slot *slot, const struct message *message)
{
    struct leases *leases = &remote->leases;
    const struct message_lease *lease = &message->reply.lease;
    uint64_t now = remote_now(remote);
    if (!remote->options.caches)
        return;
    leases_promised(remote, lease, slot->attempts.first_ns);
    leases_settle(remote, slot);
    if (lease->epoch && lease->epoch < leases->epoch)
        return; /* what is here was supplied later */
    if (!lease->epoch || !lease->known ||
        slot->identity.inherited) {               /* it may have been recalled since */
        if (!slot->read && !slot->asked.sequence) /* else it is known here */
            distrust(remote, slot);
        return;
    }
    if (lease->object_count || lease->prefetch)
        leases->volume.salt = lease->salt;
    leases->volume.versioned = !remote->options.lazy && !remote->options.leased;
    for (uint32_t i = 0; i < message->reply.ino_count && !slot->read; i++)
        cache_drop(&leases->cache, message->reply.inos[i], remote->order);
    bool all = take_objects(remote, slot, lease) && message->reply.ino_count == 0;
    if (lease->block_map)
        take_block_map(remote, slot, lease);
    if (lease->prefetch)
        take_prefetch(remote, slot, lease);
    cache_shrink(&leases->cache, remote->order);
    grantor_supplied(remote, slot, all);
    leases->used_ns = now;
    struct request *request = slot->asked.request;
    if (all && now < leases->until && (message->err == OK || slot->read)) {
        request->keep_ns = leases_keep_ns(remote, now);
        request->alone = request->err == OK && found_alone(leases, &request->op, &request->result);
    }
    leases_wake(remote);
}

/* --- changes that ended without an answer --- */

void leases_astray(struct remote *remote, struct slot *slot)
{
    bool owed = slot->asked.sequence && remote->write_back.handed_over;
    if (!remote->options.caches || slot->read || slot->attempts.count == 0 || slot->cache.astray ||
        !remote->session || /* with its session it can happen no more, */
        owed)               /* nor when the primary hears again: J2 of clients/write_back.c */
        return;
    slot->cache.astray = true;
    remote->leases.stray_count++;
}

/* The primary has taken a later request of the slot: it refuses earlier ones. */
void leases_found(struct remote *remote, struct slot *slot)
{
    if (!slot->cache.astray ||
        (remote->options.stateless && slot->read)) /* reads leave no serial */
        return;
    INVARIANT(remote->leases.stray_count > 0);
    slot->cache.astray = false;
    remote->leases.stray_count--;
    cache_clear(&remote->leases.cache, remote->order);
}

/* --- recalls --- */

static void answer_recall(struct remote *remote, struct recall *recall)
{
    INVARIANT(recall->token && recall->forgotten && !recall->answered); /* E3 */
    struct message message = remote_message(remote, MESSAGE_RECALLED);
    message.session = remote->session;
    message.serial = recall->serial;
    message.recall.epoch = recall->epoch;
    message.recall.inos = recall->inos;
    message.recall.ino_count = recall->count;
    remote_say(remote, recall->from, &message);
    if (recall->newer.epoch) { /* E8 */
        recall->answered = true;
        remote_wake(remote, remote_now(remote));
        return;
    }
    free(recall->inos);
    *recall = (struct recall){0};
}

void leases_followed(struct remote *remote)
{
    uint64_t first = slots_first_unmade(remote);
    for (uint32_t i = 0; i < RECALLS_MAX; i++) {
        struct recall *recall = &remote->leases.recalls[i];
        if (recall->token && recall->forgotten && !recall->answered &&
            (first > recall->after || MUTANT(token_passed_early)))
            answer_recall(remote, recall);
    }
}

void remote_forgotten(struct remote *remote, uint64_t token)
{
    if (promises_forgotten(remote, token))
        return;
    for (uint32_t i = 0; i < RECALLS_MAX; i++) {
        struct recall *recall = &remote->leases.recalls[i];
        if (!token || recall->token != token || recall->forgotten)
            continue;
        recall->forgotten = true;
        if (!remote->options.total || MUTANT(read_before_own_change))
            continue;
        recall->after = remote->write_back.last; /* it was read until now: TK5 of tokens.c */
        write_back_hurry(remote);
    }
    leases_followed(remote);
}

/* E8. Each epoch has its own serials. */
static void note_newer(struct recall *recall, const struct message *message)
{
    const uint64_t epoch = recall->newer.epoch ? recall->newer.epoch : recall->epoch;
    const uint64_t serial = recall->newer.epoch ? recall->newer.serial : recall->serial;
    if (message->recall.epoch == epoch && message->serial <= serial)
        return;
    recall->newer.epoch = message->recall.epoch;
    recall->newer.serial = message->serial;
}

/* A place for it; NULL: it is being answered, or there are too many: it comes again. */
static struct recall *recall_begin(struct remote *remote, uint32_t from,
                                   const struct message *message)
{
    struct leases *leases = &remote->leases;
    struct recall *free_one = NULL;
    size_t bytes = sizeof *message->recall.inos * message->recall.ino_count;
    for (uint32_t i = 0; i < RECALLS_MAX; i++) {
        struct recall *recall = &leases->recalls[i];
        if (!recall->token) {
            free_one = recall;
        } else if (recall->count == message->recall.ino_count &&
                   memcmp(recall->inos, message->recall.inos, bytes) == 0) {
            note_newer(recall, message);
            recall->from = from;
            return NULL;
        }
    }
    uint64_t *inos = free_one ? malloc(bytes) : NULL;
    if (!inos)
        return NULL;
    memcpy(inos, message->recall.inos, bytes);
    *free_one = (struct recall){.after = remote->write_back.last,
                                .token = ++leases->tokens,
                                .serial = message->serial,
                                .epoch = message->recall.epoch,
                                .from = from,
                                .inos = inos,
                                .count = message->recall.ino_count};
    return free_one;
}

void leases_recall(struct remote *remote, uint32_t from, const struct message *message)
{
    struct leases *leases = &remote->leases;
    if (!grantor_speaks(remote, from, message)) {
        grantor_dismiss(remote, from, message);
        return;
    }
    if (!leases_are_held(remote) || !remote->session || message->session != remote->session ||
        message->recall.ino_count == 0 || message->recall.epoch < leases->epoch)
        return;
    if (message->recall.epoch > leases->epoch)
        take_epoch(remote, message->recall.epoch);
    leases->recalled += message->recall.ino_count;
    for (uint32_t i = 0; i < message->recall.ino_count; i++) {
        if (cache_in_doubt(&leases->cache, message->recall.inos[i]))
            names_change(remote, message->recall.inos[i]);
        cache_drop(&leases->cache, message->recall.inos[i], remote->order);
        slices_cancel(remote, message->recall.inos[i]);
    }
    struct recall *recall = recall_begin(remote, from, message);
    if (!recall)
        return;
    write_back_hurry(remote);
    if (remote->options.recalled && !MUTANT(kept_answers_not_recalled))
        remote->options.recalled(remote->options.ctx, recall->inos, recall->count, recall->token);
    else
        remote_forgotten(remote, recall->token);
}

/* E8: as if the network had delayed it. */
static void begin_newer(struct remote *remote, struct recall *place)
{
    const struct recall done = *place;
    struct message message = remote_message(remote, MESSAGE_RECALL);
    INVARIANT(done.answered && done.newer.epoch);
    *place = (struct recall){0};
    message.session = remote->session;
    message.serial = done.newer.serial;
    message.recall = (struct message_recall){
        .epoch = done.newer.epoch, .inos = done.inos, .ino_count = done.count};
    leases_recall(remote, done.from, &message);
    free(done.inos);
}

/* --- time --- */

/* When half of what is promised at most is over; not too often. */
static uint64_t renew_at(const struct remote *remote)
{
    uint64_t early = remote->timing.lease / 2, until = remote->leases.until;
    uint64_t again = remote->leases.asked_ns + remote_quick(remote);
    return until > again + early ? until - early : again;
}

static bool is_used(const struct remote *remote, uint64_t now)
{
    const struct leases *leases = &remote->leases;
    uint64_t lately = LATELY * remote->timing.failover;
    if (!remote->session || !remote->route.serves || remote->rest.pause_ns ||
        remote->options.leased) /* a jury renews by itself */
        return false;
    if (lately < remote->timing.lease) /* the contract's key `lease` */
        lately = remote->timing.lease;
    return remote->write_back.able || /* others would end the session */
           (leases->until && now - leases->used_ns < lately);
}

void leases_wake(struct remote *remote)
{
    uint64_t at = renew_at(remote);
    if (at < remote->timer_at)
        remote_wake(remote, at);
}

void leases_tick(struct remote *remote, uint64_t now)
{
    for (uint32_t i = 0; i < RECALLS_MAX; i++)
        if (remote->leases.recalls[i].answered)
            begin_newer(remote, &remote->leases.recalls[i]);
    idle_leases_tick(remote, now);
    if (!is_used(remote, now))
        return;
    if (now >= renew_at(remote)) {
        remote->leases.asked_ns = now;
        session_use(remote, now);
    }
    remote_wake(remote, renew_at(remote));
}

/* --- beginning and ending --- */

void leases_revoked(struct remote *remote)
{
    struct leases *leases = &remote->leases;
    slices_cancel(remote, 0);
    for (uint32_t i = 0; i < RECALLS_MAX; i++) {
        free(leases->recalls[i].inos);
        leases->recalls[i] = (struct recall){0};
    }
    cache_clear(&leases->cache, remote->order);
    leases->until = 0;
}

void leases_new_session(struct remote *remote)
{
    struct leases *leases = &remote->leases;
    leases_revoked(remote);
    leases->epoch = 0;
    leases->round_trip = (struct round_trip){0};
    leases->stray_count = 0;
    for (uint32_t i = 0; i < remote->slot_count; i++)
        remote->slots[i].cache.astray = false;
}

void leases_init(struct remote *remote)
{
    cache_init(&remote->leases.cache, CACHE_BYTES);
    ws_init(&remote->leases.ws);
    remote->leases.volume.trim_max = CHANGE_OBJECTS / 2;
}

void remote_use_memory(struct remote *remote, struct memory_budget *budget)
{
    INVARIANT(remote->leases.cache.memory.reported == 0);
    remote->leases.cache.memory.budget = budget;
}

void leases_free(struct remote *remote)
{
    slices_cancel(remote, 0);
    for (uint32_t i = 0; i < RECALLS_MAX; i++)
        free(remote->leases.recalls[i].inos);
    cache_free(&remote->leases.cache);
    ws_free(&remote->leases.ws);
}
