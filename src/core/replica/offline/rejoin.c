/* SPDX-License-Identifier: MIT
 *
 * rejoin.c: see rejoin.h. The store does the work: a snapshot keeps the versions of objects, and
 * what is exported from there is adopted as if it came from another replica.
 */
#include "core/replica/offline/rejoin.h"

#include <pactfs.pb-c.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/fs/dir.h"
#include "core/replica/reconcile/trace.h"
#include "core/store/snapshots.h"

#define GATHERED_MOST (32u << 20) /* bytes that wait in memory */
#define WALKED        4096u       /* objects looked at in one turn of the loop */
#define UNDONE        256u        /* of them undone in one */
#define EXPORT_BYTES  (1u << 20)
#define FOLLOWED      (256u << 10)        /* bytes of records taken in one turn */
#define AGAIN_NS      UINT64_C(100000000) /* when the store has no room just now */
#define ROOM_NS       UINT64_C(5000000)
#define FULL_MOST     100u /* so often in a row: what the point holds is in the way */

static const char name[] = "as it was when this machine was cut off";

enum state { GATHERS, UNDOES, FOLLOWS, FAILS };

struct waiting {
    struct waiting *next;
    struct stamp stamp;
    size_t head_len, payload_len;
    uint8_t bytes[];
};

struct rejoin {
    struct rejoin_options options;
    enum state state;
    struct stamp base, point;
    struct waiting *first, **end;
    struct stamp last; /* of those that wait, or the base */
    uint64_t bytes;
    struct env_timer timer;
    struct object_key at; /* where undoing goes on */
    bool walked;          /* all objects were looked at */
    struct object_key keys[UNDONE];
    uint32_t count, next;
    struct store_export export;
    uint32_t full; /* so often there was no room for what is undone */
    bool exports, stopped;
    bool used; /* the copy is */
};

/* --- the point --- */

/* As fs/snapshots.c names it, so that people can look at it. */
static struct object_key point_key(const struct store *store)
{
    const struct fs_volume volume = {.salt = store_identity(store)->salt};
    return snapshot_key(name_hash(&volume, (struct bytes){(const uint8_t *)name, sizeof name - 1}));
}

static struct object_key base_key(void)
{
    return trace_key(0, TRACE_BASE);
}

void rejoin_mark(struct replica *replica)
{
    struct store *store = replica_store(replica);
    struct stamp last = store_last_stamp(store);
    const struct trace base = {.when = {last.time, 0}, .order = last.time, .other = last};
    uint8_t trace[TRACE_BYTES], snapshot[sizeof name + 16];
    Pactfs__Snapshot m = PACTFS__SNAPSHOT__INIT;
    m.name = (ProtobufCBinaryData){sizeof name - 1, (uint8_t *)(uintptr_t)name};
    INVARIANT(pactfs__snapshot__get_packed_size(&m) <= sizeof snapshot);
    struct write writes[] = {
        {.action = WRITE_PUT, .key = base_key(), .value = trace_encode(&base, trace)},
        {.action = WRITE_PUT,
         .key = point_key(store),
         .value = {snapshot, pactfs__snapshot__pack(&m, snapshot)}}};
    if (last.time)
        (void)replica_commit(replica, &(struct write_set){writes, 2}, false);
}

static bool has_point(struct store *store)
{
    struct object_version version;
    return store_get(store, point_key(store), STAMP_MAX, &version) == OK && version.present;
}

void rejoin_forget(struct replica *replica)
{
    struct write gone = {.action = WRITE_DELETE, .key = point_key(replica_store(replica))};
    if (has_point(replica_store(replica)))
        (void)replica_commit(replica, &(struct write_set){&gone, 1}, true);
}

static bool find_base(struct store *store, struct stamp *base)
{
    struct object_version version;
    struct trace trace;
    if (store_get(store, base_key(), STAMP_MAX, &version) != OK || !version.present ||
        trace_decode(version.value, &trace) != OK)
        return false;
    *base = trace.other;
    return true;
}

/* Sessions and what limits count have no older versions. */
static bool changed_since(void *ctx, const struct object_key *key,
                          const struct object_version *version)
{
    struct stamp *point = ctx;
    if (key->kind == OBJECT_SESSION && stamp_compare(version->stamp, *point) > 0)
        *point = STAMP_ZERO;
    return true;
}

bool rejoin_point(struct store *store, struct stamp *point)
{
    struct object_version version;
    if (store_get(store, point_key(store), STAMP_MAX, &version) != OK || !version.present ||
        !store_readable(store, version.stamp))
        return false;
    *point = version.stamp;
    return true;
}

static bool can_undo(struct store *store, struct stamp *point)
{
    struct store_walk walk = {
        .from = {.kind = OBJECT_SESSION}, .at = STAMP_MAX, .most = UINT32_MAX, .gone = true};
    return rejoin_point(store, point) && store_walk(store, &walk, changed_since, point) == OK &&
           point->time;
}

/* --- undoing --- */

static void go_on(struct rejoin *r, uint64_t ns)
{
    if (!r->stopped)
        r->options.env->ops->timer_start(r->options.env, &r->timer, ns);
}

static bool is_ours(const struct rejoin *r, const struct object_key *key)
{
    const struct object_key point = point_key(r->options.store), base = base_key();
    return object_key_equal(key, &point) || object_key_equal(key, &base);
}

static bool look_at(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct rejoin *r = ctx;
    if (stamp_compare(version->stamp, r->point) > 0 && !is_ours(r, key))
        r->keys[r->count++] = *key;
    return r->count < UNDONE;
}

static enum err walk(struct rejoin *r)
{
    struct store_walk walk = {
        .from = r->at, .at = STAMP_MAX, .most = WALKED, .past = true, .gone = true};
    r->count = r->next = 0;
    enum err err = store_walk(r->options.store, &walk, look_at, r);
    r->walked = !walk.more;
    r->at = walk.next;
    return err;
}

static enum err adopt(struct rejoin *r)
{
    const struct store_shipped shipped = {.head = r->export.head, .payload = r->export.payload};
    enum err err = r->export.err == OK ? OK : ERR_CORRUPT; /* RJ4, also for a long history */
    err = err ? err : store_adopt(r->options.store, &shipped);
    if (err == OK) {
        r->next += r->export.taken;
        r->full = 0;
    }
    store_export_free(&r->export);
    return err;
}

/* RJ4: the point goes before the copy is compared. */
static void fail(struct rejoin *r, enum err err)
{
    bool broke = err == ERR_FAILED || err == ERR_IO;
    bool later = err == ERR_AGAIN || (err == ERR_NOSPC && ++r->full < FULL_MOST);
    if (!broke && !later && r->state == UNDOES)
        r->state = FAILS;
    if (!broke) {
        go_on(r, AGAIN_NS);
        return;
    }
    r->stopped = true;
    r->options.done(r->options.ctx, err);
}

static void exported(struct store_export *export)
{
    struct rejoin *r = OWNER(export, struct rejoin, export);
    r->exports = false;
    enum err err = adopt(r);
    if (r->stopped)
        return;
    if (err == OK)
        go_on(r, 0);
    else
        fail(r, err);
}

/* True: at once. */
static bool undo_some(struct rejoin *r)
{
    r->export = (struct store_export){.keys = r->keys + r->next,
                                      .count = r->count - r->next,
                                      .at = r->point,
                                      .most_bytes = EXPORT_BYTES,
                                      .done = exported};
    r->exports = true;
    if (!store_export(r->options.store, &r->export))
        return false;
    r->exports = false;
    return true;
}

static enum err forget_point(struct store *store)
{
    const struct object_key keys[] = {point_key(store), base_key()};
    return store_adopt_absent(store, keys, 2);
}

static enum err end_undoing(struct rejoin *r)
{
    enum err err = forget_point(r->options.store);
    if (err == OK)
        err = store_adopt_end(r->options.store, r->base);
    if (err != OK)
        return err;
    MARK(copy_rejoined);
    r->options.set_whole(r->options.ctx, true);
    r->state = FOLLOWS;
    return OK;
}

static void undo(struct rejoin *r)
{
    enum err err = OK;
    if (r->next < r->count) {
        if (!undo_some(r))
            return;
        err = adopt(r);
    } else if (!r->walked) {
        err = walk(r);
    } else {
        err = end_undoing(r);
    }
    if (err == OK)
        go_on(r, 0);
    else
        fail(r, err);
}

/* --- following --- */

static void drop_first(struct rejoin *r)
{
    struct waiting *record = r->first;
    r->bytes -= record->head_len + record->payload_len;
    r->first = record->next;
    if (!r->first)
        r->end = &r->first;
    free(record);
}

static void follow(struct rejoin *r)
{
    uint64_t taken = 0;
    while (r->first && taken < FOLLOWED) {
        struct waiting *record = r->first;
        const struct store_shipped shipped = {
            .head = {record->bytes, record->head_len},
            .payload = {record->bytes + record->head_len, record->payload_len}};
        enum err err = store_commit_record(r->options.store, &shipped);
        if (err != OK) {
            fail(r, err);
            return;
        }
        taken += record->head_len + record->payload_len;
        drop_first(r);
    }
    if (r->first) {
        go_on(r, 0);
        return;
    }
    r->stopped = true;
    r->options.done(r->options.ctx, OK);
}

static void abolish(struct rejoin *r)
{
    enum err err = forget_point(r->options.store);
    if (err != OK) {
        fail(r, err);
        return;
    }
    r->stopped = true;
    r->options.done(r->options.ctx, ERR_STALE);
}

static void fire(struct env_timer *timer)
{
    struct rejoin *r = OWNER(timer, struct rejoin, timer);
    if (r->state == FAILS)
        abolish(r);
    else if (!store_has_room(r->options.store)) /* what is written waits in memory */
        go_on(r, ROOM_NS);
    else if (r->state == UNDOES)
        undo(r);
    else if (r->state == FOLLOWS)
        follow(r);
}

void rejoin_undo(struct rejoin *r)
{
    INVARIANT(r->state == GATHERS && !r->used);
    r->options.set_whole(r->options.ctx, false);
    r->state = UNDOES;
    go_on(r, 0);
}

/* --- as the follower sees it --- */

struct rejoin *rejoin_new(const struct rejoin_options *options, enum rejoin_copy copy)
{
    struct stamp base, point;
    if (!has_point(options->store))
        return NULL;
    if (!can_undo(options->store, &point) || !find_base(options->store, &base)) {
        if (copy != REJOIN_USED)
            (void)forget_point(options->store); /* RJ4 */
        return NULL;
    }
    struct rejoin *r = calloc(1, sizeof *r);
    INVARIANT(r != NULL);
    r->options = *options;
    r->base = r->last = base;
    r->point = point;
    r->end = &r->first;
    r->timer.fire = fire;
    r->used = copy == REJOIN_USED;
    if (copy == REJOIN_TORN)
        rejoin_undo(r);
    return r;
}

bool rejoin_let_go(struct rejoin *r)
{
    if (!r->used)
        return true;
    r->used = false;
    if (!can_undo(r->options.store, &r->point)) { /* it has changed since */
        (void)forget_point(r->options.store);     /* RJ4 */
        return false;
    }
    return true;
}

struct stamp rejoin_last(const struct rejoin *r)
{
    return r->last;
}

bool rejoin_has_room(const struct rejoin *r)
{
    return r->bytes < (r->used ? 1 : 2) * GATHERED_MOST;
}

void rejoin_take(struct rejoin *r, struct stamp stamp, const struct store_shipped *record)
{
    size_t len = record->head.len + record->payload.len;
    struct waiting *waiting = malloc(sizeof *waiting + len);
    INVARIANT(waiting != NULL);
    *waiting = (struct waiting){
        .stamp = stamp, .head_len = record->head.len, .payload_len = record->payload.len};
    memcpy(waiting->bytes, record->head.data, record->head.len);
    if (record->payload.len)
        memcpy(waiting->bytes + record->head.len, record->payload.data, record->payload.len);
    *r->end = waiting;
    r->end = &waiting->next;
    r->last = stamp;
    r->bytes += len;
}

bool rejoin_is_due(const struct rejoin *r, struct stamp need)
{
    return r->state == GATHERS && !r->stopped && !r->used &&
           (stamp_compare(need, r->last) <= 0 || r->bytes > GATHERED_MOST ||
            MUTANT(rejoin_undoes_early));
}

bool rejoin_give_up(struct rejoin *r)
{
    return r->state == GATHERS && !r->used && forget_point(r->options.store) == OK;
}

bool rejoin_busy(const struct rejoin *r)
{
    return r->exports;
}

void rejoin_stop(struct rejoin *r)
{
    r->stopped = true;
    r->options.env->ops->timer_stop(r->options.env, &r->timer);
}

void rejoin_free(struct rejoin *r)
{
    if (!r)
        return;
    INVARIANT(!r->exports);
    r->options.env->ops->timer_stop(r->options.env, &r->timer);
    rejoin_abandon(r);
}

void rejoin_abandon(struct rejoin *r)
{
    if (!r)
        return;
    store_export_free(&r->export);
    while (r->first)
        drop_first(r);
    free(r);
}
