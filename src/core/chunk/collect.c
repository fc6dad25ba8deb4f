/* SPDX-License-Identifier: MIT
 *
 * collect.c: gives the space of chunks back: garbage collection by tombstones, compaction by sparse
 * marks, and the inventory, which finds the copies that a deletion has missed. See K5 and K6 of
 * keeper.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/chunk/private.h"
#include "core/store/replicate.h"
#include "core/store/snapshots.h"
#include "core/store/versions.h"

#define STEP          128u   /* marks of one tick */
#define DOOMED_AMPLE  4096u  /* with so many waiting, no more are looked for */
#define LATE_FOR      12u    /* failover times */
#define READ_ONLY_FOR 15u    /* failover times until such a disk is listed again */
#define SHARER_SPAN   65536u /* pages of a file that one compaction scans */
#define DELETE_MOST   1024u  /* copies of one request */

static void doom(struct chunk_keeper *k, const struct chunk_copy *copy, uint64_t chunk,
                 enum chunk_op op)
{
    struct collector *c = &k->collector;
    if (k->holds) /* K7; it stays as a stray */
        return;
    c->doomed = grow(c->doomed, c->count, &c->room, sizeof *c->doomed);
    c->doomed[c->count++] = (struct doomed){
        copy->node, copy->disk, {chunk, copy->id}, store_last_stamp(k->options.store), op};
}

void collect_doom(struct chunk_keeper *k, const struct chunk_copy *copy, uint64_t chunk)
{
    doom(k, copy, chunk, CHUNK_DELETE);
}

void collect_reprieve(struct chunk_keeper *k, uint64_t chunk)
{
    struct collector *c = &k->collector;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        if (c->doomed[i].name.chunk == chunk)
            chunk_peer(&k->client, c->doomed[i].node, c->doomed[i].disk)->spared++;
        else
            c->doomed[kept++] = c->doomed[i];
    }
    c->count = kept;
}

void collect_spared(struct chunk_keeper *k)
{
    for (uint32_t i = 0; i < k->client.peer_count; i++)
        if (k->client.peers[i].spared)
            k->client.peers[i].inventory_ns = 0;
}

bool collect_frees(const struct chunk_keeper *k, const struct chunk_peer *peer)
{
    const struct collector *c = &k->collector;
    for (uint32_t i = 0; i < c->count; i++)
        if (c->doomed[i].node == peer->node && c->doomed[i].disk == peer->disk)
            return true;
    return c->deletion.active && c->deletion.node == peer->node && c->deletion.disk == peer->disk;
}

/* --- marks --- */

struct marks {
    struct mark_found {
        uint64_t chunk;
        struct stamp stamp;
    } list[STEP];
    uint32_t count;
};

static bool note_mark(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct marks *marks = ctx;
    marks->list[marks->count++] = (struct mark_found){key->sub, version->stamp};
    return marks->count < STEP;
}

/* The next step of a pass; a new pass begins one failover time after the last has ended. */
static void next_marks(struct chunk_keeper *k, struct pass *pass, uint64_t ino, struct marks *marks)
{
    marks->count = 0;
    if (keeper_now(k) < pass->next_ns)
        return;
    enum err err = store_scan(k->options.store, OBJECT_SESSION, ino, pass->from, UINT64_MAX,
                              STAMP_MAX, note_mark, marks);
    if (err == OK && marks->count == STEP)
        pass->from = marks->list[STEP - 1].chunk + 1;
    else
        *pass = (struct pass){.next_ns = keeper_now(k) + k->options.failover_ns};
}

static struct stamp born(const struct chunk_record *record)
{
    return (struct stamp){.time = record->id};
}

/* --- garbage collection --- */

/* Since the chunk was lent, at least. Its id may be from a clock that was ahead; but an earlier
 * primary has lent it before this reign began. */
static uint64_t age_of(struct chunk_keeper *k, const struct chunk_record *record)
{
    struct env *env = k->options.env;
    uint64_t age_ns = env->ops->wall_ns(env) - stamp_wall_ns(born(record));
    uint64_t reigned_ns = keeper_now(k) - k->collector.began_ns;
    bool inherited = !k->first_id || record->id < k->first_id;
    return inherited && reigned_ns > age_ns ? reigned_ns : age_ns;
}

/* A client's first append makes the copies' files. If it arrived after their deletion, they would
 * stay until the next inventory. It may be on a slow link, or in a server that is paused. */
static bool may_be_made_late(struct chunk_keeper *k, const struct chunk_record *record)
{
    uint64_t failover_ns = k->options.failover_ns;
    INVARIANT(!record->length);
    if (!record->session)
        return false;
    for (uint32_t i = 0; i < record->copy_count; i++)
        if (keeper_disk(k, &record->copies[i])->reach == DISK_AWAY)
            k->collector.settled_ns = keeper_now(k) + 2 * failover_ns;
    return age_of(k, record) < LATE_FOR * failover_ns || keeper_now(k) < k->collector.settled_ns;
}

/* K5. A chunk that was never closed has never had an extent. */
static bool is_needed(struct chunk_keeper *k, const struct chunk_record *record, struct stamp died)
{
    if (record->live || keeper_uses(k, record->id) || chunk_reader_uses(&k->reader, record->id))
        return true;
    if (!record->length)
        return may_be_made_late(k, record) ||
               (!k->collector.surveyed && (!k->first_id || record->id < k->first_id));
    return !MUTANT(chunk_ignores_snapshots) &&
           store_keeps(k->options.store, key_extent(0, 0).kind, born(record), died);
}

/* K8. Another history may have filled a chunk that this one has only seen allocated. */
static enum chunk_op fate_of(const struct chunk_keeper *k, const struct chunk_record *dead)
{
    return !dead->length && dead->id < k->collector.foreign ? CHUNK_QUARANTINE : CHUNK_DELETE;
}

static void collect_dead(struct chunk_keeper *k)
{
    struct collector *c = &k->collector;
    struct chunk_writes writes = keeper_writes(k);
    struct marks marks;
    uint32_t before = c->count, dead = 0, objects = 0;
    struct chunk_record *in_s3 = arena_alloc(writes.arena, STEP * sizeof *in_s3);
    struct {
        uint64_t chunk;
        uint32_t length;
    } removed[STEP];
    next_marks(k, &c->tombstones, CHUNK_TOMBSTONE_INO, &marks);
    for (const struct mark_found *mark = marks.list; mark < marks.list + marks.count; mark++) {
        struct chunk_record record;
        if (chunk_record_get(k->options.store, mark->chunk, &record) != OK ||
            is_needed(k, &record, mark->stamp))
            continue;
        chunk_writes_delete(&writes, chunk_key(CHUNK_RECORD_INO, record.id));
        chunk_writes_delete(&writes, chunk_key(CHUNK_TOMBSTONE_INO, record.id));
        if (record.length)
            issued_claim(k, &writes, &record);
        for (uint32_t i = 0; i < record.copy_count; i++)
            doom(k, &record.copies[i], record.id, fate_of(k, &record));
        if (record.encoding == CHUNK_IN_S3)
            in_s3[objects++] = record;
        removed[dead].chunk = record.id;
        removed[dead++].length = record.length;
    }
    if (!dead || k->options.owner->commit(k->options.ctx, &writes.set) != OK) {
        c->count = before;
        return;
    }
    k->status.collected += dead;
    for (uint32_t i = 0; i < objects; i++)
        cold_doom(k->cold, &in_s3[i]);
    for (uint32_t i = 0; i < dead; i++)
        census_resize(k, removed[i].chunk, -(int64_t)removed[i].length);
    for (uint32_t i = before; i < c->count; i++) /* K6 */
        c->doomed[i].after = store_last_stamp(k->options.store);
}

/* --- compaction --- */

/* Not while the file is being changed there, nor while a snapshot would keep the old chunk. */
static bool is_worth_compacting(struct chunk_keeper *k, uint64_t chunk, struct chunk_record *record)
{
    struct store *store = k->options.store;
    struct object_version version;
    return store_get(store, chunk_key(CHUNK_RECORD_INO, chunk), STAMP_MAX, &version) == OK &&
           chunk_record_get(store, chunk, record) == OK && chunk_is_sparse(record) &&
           keeper_has_rested(k, version.stamp) && !keeper_uses(k, chunk) &&
           !snapshots_need(store, key_extent(0, 0).kind, born(record), STAMP_MAX);
}

struct user {
    uint64_t chunk;
    bool found;
};

static bool note_user(void *ctx, const struct extent *extent, struct stamp stamp)
{
    struct user *user = ctx;
    (void)stamp;
    user->found = extent->chunk == user->chunk;
    return !user->found;
}

/* Are all extents of the chunk elsewhere than its record says? */
static bool is_left_to_sharers(struct chunk_keeper *k, const struct chunk_record *record)
{
    struct extent_range range = {record->ino, record->first_page, record->last_page, STAMP_MAX};
    struct user user = {.chunk = record->id};
    return store_shares_chunks(k->options.store) &&
           extents_scan(k->options.store, &range, note_user, &user) == OK && !user.found;
}

static void compact_sparse(struct chunk_keeper *k)
{
    struct marks marks;
    next_marks(k, &k->collector.sparse, CHUNK_SPARSE_INO, &marks);
    for (uint32_t i = 0; i < marks.count && keeper_acts(k); i++) {
        struct chunk_record record;
        if (!is_worth_compacting(k, marks.list[i].chunk, &record))
            continue;
        if (is_left_to_sharers(k, &record)) {
            k->collector.sharers.wanted = true;
        } else if (!migrate_compact(k, &record)) {
            k->collector.sparse = (struct pass){.from = record.id};
            return;
        }
    }
}

struct extents {
    struct extent list[STEP];
    uint32_t count;
    bool ended;
};

static bool note_extent(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct extents *extents = ctx;
    extents->ended = !object_is_extent(key);
    if (!extents->ended && extent_decode(key, version->value, &extents->list[extents->count]) == OK)
        extents->count++;
    return !extents->ended;
}

/* False: no job is free. */
static bool compact_sharer(struct chunk_keeper *k, const struct extent *extent)
{
    struct chunk_record record;
    if (!is_worth_compacting(k, extent->chunk, &record))
        return true;
    record.ino = extent->ino;
    record.first_page = extent->first;
    record.last_page = extent->first + SHARER_SPAN;
    return migrate_compact(k, &record);
}

/* No index leads from a chunk to the files that share it. Each of them gets its own copy of its
 * pages; `live` counts these in full (X2), so together they are still less than half the chunk. */
static void compact_sharers(struct chunk_keeper *k)
{
    struct sharer_search *s = &k->collector.sharers;
    struct extents extents;
    uint64_t now = keeper_now(k);
    if (!s->runs && s->wanted && now >= s->next_ns)
        *s = (struct sharer_search){.runs = true, .from = key_extent(0, 0), .began_ns = now};
    struct store_walk walk = {.from = s->from, .at = STAMP_MAX, .most = STEP, .brief = true};
    extents.count = 0;
    extents.ended = false;
    if (!s->runs || !k->copies || store_walk(k->options.store, &walk, note_extent, &extents) != OK)
        return;
    for (const struct extent *e = extents.list; e < extents.list + extents.count; e++)
        if (!keeper_acts(k) || !compact_sharer(k, e)) {
            s->from = key_extent(e->ino, extent_end(e) - 1);
            return;
        }
    s->from = walk.next;
    s->runs = walk.more && !extents.ended;
    s->next_ns = now + (now - s->began_ns) + k->options.failover_ns;
}

/* --- deleting copies --- */

static void delete_next(struct chunk_keeper *k);

/* The inventory finds what a server has not deleted, as soon as it answers again. */
static void deleted(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct chunk_keeper *k = OWNER(call, struct chunk_keeper, collector.deletion);
    (void)answer;
    if (err != OK && err != ERR_NOTSUP)
        keeper_callee(k, call)->inventory_ns = keeper_now(k) + k->options.failover_ns;
    delete_next(k);
}

static bool may_delete(const struct chunk_keeper *k, const struct doomed *doomed)
{
    return keeper_is_stable(k, doomed->after) || MUTANT(chunk_deleted_early); /* K6 */
}

/* Takes the copies that may be deleted on the disk of the first out of the list. */
static uint32_t take_doomed(struct chunk_keeper *k, struct chunk_name names[DELETE_MOST])
{
    struct collector *c = &k->collector;
    const struct doomed first = c->doomed[0];
    uint32_t count = 0, kept = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        const struct doomed *one = &c->doomed[i];
        if (count < DELETE_MOST && one->node == first.node && one->disk == first.disk &&
            one->op == first.op && may_delete(k, one))
            names[count++] = one->name;
        else
            c->doomed[kept++] = *one;
    }
    INVARIANT(count > 0);
    c->count = kept;
    return count;
}

static void delete_next(struct chunk_keeper *k)
{
    struct collector *c = &k->collector;
    struct chunk_name names[DELETE_MOST];
    if (k->holds) /* K7 */
        c->count = 0;
    while (!c->deletion.active && c->count && keeper_acts(k) && may_delete(k, c->doomed)) {
        struct chunk_packet request = {
            .op = c->doomed[0].op, .disk = c->doomed[0].disk, .names = names};
        struct chunk_peer *peer = chunk_peer(&k->client, c->doomed[0].node, c->doomed[0].disk);
        request.name_count = take_doomed(k, names);
        if (!peer->answers || peer->condition.read_only) { /* it would hold the others up */
            peer->inventory_ns =
                peer->answers ? keeper_now(k) + READ_ONLY_FOR * k->options.failover_ns : 0;
            continue;
        }
        c->deletion = (struct chunk_call){
            .node = peer->node, .timeout_ns = k->options.failover_ns, .done = deleted};
        chunk_call(&k->client, &c->deletion, &request);
    }
}

/* --- the inventory --- */

static bool is_cold_and_short(struct chunk_keeper *k, const struct chunk_record *record)
{
    if (record->encoding == CHUNK_IN_ORIGIN)
        return health_is_unreadable(k, record);
    return record->object_lost || (record->encoding == CHUNK_CODED &&
                                   bits_in(health_of(k, record, 0).readable) < record->copy_count);
}

/* No commit has issued this id. After a rescue it is one of the lost history, and the disk is
 * listed again when this history has passed it. */
static void judge_later(struct chunk_keeper *k, const struct chunk_copy *copy, uint64_t id)
{
    struct chunk_peer *peer = keeper_disk(k, copy);
    if (id > store_last_stamp(k->options.store).time && (!peer->unjudged || id < peer->unjudged))
        peer->unjudged = id;
}

/* K6. A later id may be that of a primary that has replaced this one. */
static void judge_copy(struct chunk_keeper *k, uint64_t chunk, const struct chunk_copy *copy)
{
    struct chunk_record record;
    uint64_t issued = k->options.owner->stable(k->options.ctx).time;
    uint64_t newest = chunk > copy->id ? chunk : copy->id;
    if (cold_writes(k->cold, (struct chunk_name){chunk, copy->id}))
        return;
    if (newest > issued && !MUTANT(chunk_judges_new_ids)) {
        judge_later(k, copy, newest);
        return;
    }
    enum err err = chunk_record_get(k->options.store, chunk, &record);
    if (err == OK ? health_bit(&record, copy) || audit_follows_disk(k, &record, copy) ||
                        audit_adopts(k, &record, copy)
                  : err != ERR_NOENT)
        return;
    if (err == OK && is_cold_and_short(k, &record)) { /* K9 */
        keeper_disk(k, copy)->spared++;
        return;
    }
    bool own = issued_here(k, copy->id);
    if (!own && err == ERR_NOENT && chunk > k->collector.foreign)
        k->collector.foreign = chunk;
    doom(k, copy, chunk, own ? CHUNK_DELETE : CHUNK_QUARANTINE); /* K8 */
    k->status.strays++;
}

static void listed(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct chunk_keeper *k = OWNER(call, struct chunk_keeper, collector.listing);
    struct collector *c = &k->collector;
    for (uint32_t i = 0; err == OK && i < answer->name_count && keeper_acts(k); i++) {
        struct chunk_copy copy = {
            .id = answer->names[i].copy, .node = call->node, .disk = call->disk};
        judge_copy(k, answer->names[i].chunk, &copy);
    }
    c->shard = err == OK && keeper_acts(k) ? answer->shard : 0;
    if (err != OK || !keeper_acts(k))
        keeper_callee(k, call)->inventory_ns = keeper_now(k) + k->options.failover_ns;
}

/* The disk that has waited longest. A server that has restarted may have lost copies, or got
 * deleted ones back. */
static struct chunk_peer *most_due(struct chunk_keeper *k)
{
    struct chunk_peer *due = NULL;
    uint64_t issued = k->options.owner->stable(k->options.ctx).time;
    for (uint32_t i = 0; k->copies && i < k->client.peer_count; i++) {
        struct chunk_peer *peer = &k->client.peers[i];
        if (peer->inventoried != peer->incarnation || (peer->unjudged && peer->unjudged <= issued))
            peer->inventory_ns = 0;
        if (peer->reach == DISK_UP && peer->answers && keeper_now(k) >= peer->inventory_ns &&
            (!due || peer->inventory_ns < due->inventory_ns))
            due = peer;
    }
    return due;
}

/* One disk at a time. The audit looks for what it lacks. */
static void list_next(struct chunk_keeper *k)
{
    struct collector *c = &k->collector;
    if (c->listing.active)
        return;
    struct chunk_peer *peer = c->shard ? keeper_callee(k, &c->listing) : most_due(k);
    c->surveyed |= !c->shard && (!peer || peer->inventory_ns) && keeper_now(k) >= k->probed_ns;
    if (peer && !c->shard) {
        peer->inventory_ns = keeper_now(k) + k->options.site.limits.inventory_ns;
        peer->inventoried = peer->incarnation;
        peer->check_due = true;
        peer->spared = 0;
        peer->unjudged = 0;
    }
    if (!peer)
        return;
    c->listing = (struct chunk_call){
        .node = peer->node, .timeout_ns = 2 * k->options.failover_ns, .done = listed};
    chunk_call(&k->client, &c->listing,
               &(struct chunk_packet){.op = CHUNK_LIST, .disk = peer->disk, .shard = c->shard});
}

void collect_tick(struct chunk_keeper *k)
{
    if (!store_has_chunks(k->options.store) || !keeper_acts(k))
        return;
    if (!k->collector.began_ns)
        k->collector.began_ns = keeper_now(k);
    if (k->collector.count < DOOMED_AMPLE) {
        collect_dead(k);
        list_next(k);
    }
    delete_next(k);
    if (k->replica_away) /* K10 */
        return;
    compact_sparse(k);
    compact_sharers(k);
}

/* What is not deleted yet is a stray for the next primary. */
void collect_end(struct chunk_keeper *k)
{
    chunk_call_cancel(&k->client, &k->collector.deletion);
    chunk_call_cancel(&k->client, &k->collector.listing);
    free(k->collector.doomed);
    memset(&k->collector, 0, sizeof k->collector);
}
