/* SPDX-License-Identifier: MIT
 *
 * write_leases.c: see write_leases.h.
 */
#include "core/fs/inode.h"
#include "core/replica/barrier.h"
#include "core/replica/pbft/private.h"

#define TAKEN_MOST   ((APART_INO - DRAWN_INO) / WRITE_LEASE_NUMBERS)
#define ABANDONED_NS INT64_C(86400000000000) /* then a new lease may take a silent one's place */
#define REPORTED_NS  INT64_C(5000000000)     /* of silence; a recalled holder answers sooner */
#define NAMES_MOST   1000u                   /* of a directory that is supplied whole */
#define ROOM_LEAST   (UINT64_C(64) << 20)    /* with less, changes should fail in their own calls */

/* --- the table --- */

static enum err table_load(const struct byzantine *b, struct lease_table *table)
{
    struct object_version version;
    table->taken = table->count = 0;
    enum err err = store_get(b->store, LEASES_KEY, STAMP_MAX, &version);
    if (err || !version.present)
        return err;
    return lease_table_decode(version.value, table) == OK ? OK : ERR_CORRUPT;
}

static void table_put(const struct lease_table *table, struct workspace *ws)
{
    ws_put(ws, LEASES_KEY, lease_table_encode(table, &ws->arena));
}

static struct write_lease *own_lease(struct lease_table *table, const struct lease_use *use)
{
    for (uint32_t i = 0; i < table->count; i++)
        if (table->leases[i].term == use->asked->request.epoch)
            return &table->leases[i];
    return NULL;
}

static bool is_of_a_file(const struct object_key *key)
{
    return key->kind != OBJECT_ORPHAN;
}

static bool is_silent_at(const struct write_lease *lease, int64_t time)
{
    return time - WRITE_LEASE_SILENCE > lease->heard;
}

static void hear_holder(struct write_lease *lease, const struct batch *batch)
{
    lease->heard = batch->time;
    lease->noticed = 0;
}

static void end_lease(struct write_lease *lease)
{
    lease->ended = true;
    lease->count = 0;
}

/* --- other terms' leases: WQ2 --- */

struct meeting {
    const struct lease_table *table;
    uint64_t term;
    uint32_t blockers;
};

static bool meet(void *ctx, const struct ws_found *object)
{
    struct meeting *m = ctx;
    for (uint32_t i = 0; i < m->table->count && is_of_a_file(&object->key); i++)
        if (m->table->leases[i].term != m->term &&
            write_lease_holds(&m->table->leases[i], object->key.ino))
            m->blockers |= 1u << i;
    return true;
}

/* core/replica/barrier.h. An ordered letter passes, because replicas of release 0.6 would decide
 * otherwise. A client orders it only when a holder is silent, or some replica has seen the end. */
static void meet_barrier(const struct lease_use *use, struct meeting *m)
{
    const struct fs_op *op = &use->asked->request.op;
    if (use->batch || op->code != FS_GETATTR || !(op->flags & FS_BEGIN_BARRIER))
        return;
    for (uint32_t i = 0; i < m->table->count; i++)
        if (m->table->leases[i].term != m->term && !m->table->leases[i].ended)
            m->blockers |= 1u << i;
}

static bool is_blocked(struct byzantine *b, const struct lease_table *table,
                       struct request *request)
{
    struct lease_use *use = request->ctx;
    struct meeting m = {table, use->asked->request.epoch, 0};
    if (!(fs_only_reads(&request->op) ? MUTANT(write_lease_read) : MUTANT(write_lease_written))) {
        ws_each_object(&request->ws, true, meet, &m);
        ws_each_object(&request->ws, false, meet, &m);
    }
    meet_barrier(use, &m);
    use->blockers = m.blockers;
    for (uint32_t i = 0; i < table->count; i++) {
        if (!(m.blockers >> i & 1))
            continue;
        b->write_leases.wanted[i] = table->leases[i].term; /* WS2 */
        use->overdue |= is_silent_at(&table->leases[i], (int64_t)b->env->ops->wall_ns(b->env));
    }
    return m.blockers != 0;
}

static bool may_break(const struct byzantine *b, uint32_t place)
{
    return now_ns(b) >= b->write_leases.promised_ns[place] &&
           lessor_has_no_earlier_promises(&b->lessor, now_ns(b)); /* WQ3 */
}

enum lease_step write_leases_contest(struct byzantine *b, const struct lease_use *use,
                                     struct workspace *ws)
{
    struct lease_table table;
    const int64_t time = use->batch->time;
    enum lease_step step = LEASES_STAY;
    if (table_load(b, &table) != OK)
        return LEASES_WAIT;
    for (uint32_t i = 0; i < table.count; i++) {
        struct write_lease *lease = &table.leases[i];
        if (!(use->blockers >> i & 1) || !is_silent_at(lease, time))
            continue;
        if (!lease->noticed) {
            lease->noticed = time;
            step = step == LEASES_BREAK ? step : LEASES_NOTICE;
        } else if (time - WRITE_LEASE_NOTICE > lease->noticed) {
            if (!may_break(b, i))
                return LEASES_WAIT;
            end_lease(lease);
            step = LEASES_BREAK;
        }
    }
    table_put(&table, ws);
    return step;
}

uint64_t write_leases_held_ms(const struct byzantine *b)
{
    struct lease_table table;
    const int64_t now = (int64_t)b->env->ops->wall_ns(b->env);
    int64_t end = now;
    if (table_load(b, &table) != OK)
        return 0;
    for (uint32_t i = 0; i < table.count; i++) {
        const struct write_lease *lease = &table.leases[i];
        if (lease->ended || b->write_leases.wanted[i] != lease->term ||
            now - REPORTED_NS < lease->heard)
            continue;
        const int64_t silent = is_silent_at(lease, now) ? now : lease->heard + WRITE_LEASE_SILENCE;
        const int64_t broken = (lease->noticed ? lease->noticed : silent) + WRITE_LEASE_NOTICE;
        end = broken > end ? broken : end;
    }
    return (uint64_t)(end - now) / 1000000;
}

/* --- promises --- */

static bool has_room(const struct byzantine *b)
{
    return store_space_told(b->store, ROOM_LEAST) == SPACE_THERE &&
           (!b->size || room_of_size(b).left >= ROOM_LEAST);
}

static enum err confirm(struct byzantine *b, struct lease_table *table, struct request *request)
{
    struct lease_use *use = request->ctx;
    const struct write_lease *lease = own_lease(table, use);
    struct lease_outcome outcome = {0};
    if (lease && !lease->ended) {
        outcome.numbers = lease->numbers;
        use->place = (uint32_t)(lease - table->leases);
        use->promises = b->write_leases.wanted[use->place] != lease->term && !lease->noticed &&
                        !lease->failure && lease->count + 4 <= WRITE_LEASE_INODES && has_room(b);
    }
    request->result =
        (struct fs_result){.value = lease_outcome_encode(&outcome, &request->ws.arena)};
    return OK;
}

bool write_leases_promise(struct byzantine *b, const struct lease_use *use)
{
    if (use->promises)
        b->write_leases.promised_ns[use->place] = lessor_promise(&b->lessor, now_ns(b));
    return use->promises;
}

/* --- bundles: WQ4, WS3 --- */

struct bundling {
    struct byzantine *b;
    struct request *request;
    struct write_lease *lease;
    struct lease_outcome outcome;
};

static bool may_be_bundled(const struct fs_op *op)
{
    switch (op->code) {
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_LINK:
    case FS_UNLINK:
    case FS_RMDIR:
    case FS_RENAME:
    case FS_WRITE:
    case FS_SETATTR:
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
        return may_ask(op) == OK && op->now > 0;
    default:
        return false;
    }
}

static bool read_change(const struct bundled *change, struct arena *arena, struct fs_op *op)
{
    struct message m;
    const size_t len = change->head.len + change->data.len;
    uint8_t *whole = arena_alloc(arena, len), *at = whole;
    bytes_copy(&at, change->head);
    bytes_copy(&at, change->data);
    if (wire_decode((struct bytes){whole, len}, arena, &m) != OK || m.kind != MESSAGE_REQUEST)
        return false;
    *op = m.request.op;
    op->handle = (struct fs_handle){0};
    op->life = 0;
    return may_be_bundled(op);
}

/* PERM: the number is not the lease's, or is in use. */
static enum err check_number(struct bundling *g, const struct fs_op *op)
{
    struct object_version version;
    if (!fs_takes_number(op))
        return OK;
    if (op->new_ino - g->lease->numbers >= WRITE_LEASE_NUMBERS)
        return ERR_PERM;
    enum err err = ws_get(&g->request->ws, key_inode(op->new_ino), &version);
    return err == OK && version.present ? ERR_PERM : err;
}

static bool is_held(void *ctx, const struct object_key *key)
{
    return !is_of_a_file(key) || write_lease_holds(ctx, key->ino);
}

static void note_orphan(struct lease_outcome *outcome, uint64_t ino)
{
    if (outcome->orphan_count < BUNDLE_CHANGES)
        outcome->orphans[outcome->orphan_count++] = ino;
}

static enum err make_change(struct bundling *g, const struct bundled *change)
{
    const struct lease_use *use = g->request->ctx;
    struct workspace *ws = &g->request->ws;
    const uint64_t mark = ws_mark(ws);
    struct fs_result result;
    struct fs_op op;
    if (!read_change(change, &ws->arena, &op))
        return ERR_PERM;
    if (use->batch->full && !gives_space(&op))
        return ERR_NOSPC; /* BR1 of room.c */
    enum err err = check_number(g, &op);
    struct fs_volume volume = *replica_volume(g->b->replica);
    volume.trim_max = TRIM_UNBUDGETED; /* a client of release 0.6 has answered that much */
    err = err ? err : fs_apply(ws, &volume, &op, &result);
    if (err)
        return err;
    if (result.again || !ws_each_write_since(ws, mark, is_held, g->lease)) {
        ws_rollback(ws, mark);
        return ERR_PERM;
    }
    const struct fs_attr *left = op.code == FS_RENAME ? &result.attr2 : &result.attr;
    if (op.code != FS_WRITE && op.code != FS_SETATTR && left->ino && !left->nlink)
        note_orphan(&g->outcome, left->ino);
    return OK;
}

static bool note_held_orphan(void *ctx, const struct object_key *key,
                             const struct object_version *version)
{
    struct bundling *g = ctx;
    (void)version;
    if (write_lease_holds(g->lease, key->sub))
        note_orphan(&g->outcome, key->sub);
    return g->outcome.orphan_count < BUNDLE_CHANGES;
}

/* NEED and CORRUPT are the replica's own; any other error of a change is the lease's failure. */
static enum err make_changes(struct bundling *g, const struct lease_bundle *bundle)
{
    struct write_lease *lease = g->lease;
    enum err err = OK;
    if (lease->turn > bundle->first) /* its process has died before it had the first answer */
        err = store_scan(g->b->store, OBJECT_ORPHAN, 0, 0, UINT64_MAX, STAMP_MAX, note_held_orphan,
                         g);
    if (err || lease->failure)
        return err;
    if (lease->turn < bundle->first || MUTANT(bundle_repeats))
        lease->turn = bundle->first;
    while (err == OK && lease->turn - bundle->first < bundle->count) {
        err = make_change(g, &bundle->changes[lease->turn - bundle->first]);
        lease->turn += err == OK;
    }
    if (err == ERR_NEED || err == ERR_CORRUPT)
        return err;
    lease->failure = !err ? FAILURE_NONE : err == ERR_NOSPC ? FAILURE_NOSPC : FAILURE_REFUSED;
    return OK;
}

static enum err take_bundle(struct byzantine *b, struct lease_table *table, struct request *request)
{
    const struct lease_use *use = request->ctx;
    struct bundling g = {b, request, own_lease(table, use), {.failure = FAILURE_LOST}};
    struct lease_bundle bundle;
    if (lease_bundle_decode(use->asked->body, use->asked->request.op.value, &bundle) != OK)
        return ERR_INVAL;
    if (g.lease && g.lease->numbers != bundle.numbers)
        g.lease = NULL;
    if (g.lease && !g.lease->ended) {
        enum err err = make_changes(&g, &bundle);
        if (err) {
            ws_rollback(&request->ws, 0);
            return err;
        }
        hear_holder(g.lease, use->batch);
        table_put(table, &request->ws);
        g.outcome.failure = g.lease->failure;
    }
    g.outcome.turn = g.lease ? g.lease->turn : 0;
    request->result =
        (struct fs_result){.value = lease_outcome_encode(&g.outcome, &request->ws.arena)};
    return OK;
}

static enum err take_back(struct lease_table *table, struct request *request)
{
    struct write_lease *lease = own_lease(table, request->ctx);
    request->result = (struct fs_result){0};
    if (lease && !lease->ended) {
        end_lease(lease);
        table_put(table, &request->ws);
    }
    return OK;
}

/* --- execution --- */

/* The client may keep neither under a read lease, because its bundles change them. */
static void note_held(struct lease_table *table, struct request *request)
{
    struct lease_use *use = request->ctx;
    const struct write_lease *lease = own_lease(table, use);
    const uint64_t inos[2] = {request->op.ino, request->result.attr.ino};
    use->held_count = 0;
    for (uint32_t i = 0; i < 2 && lease && read_lease_covers(&request->op); i++)
        if (write_lease_holds(lease, inos[i]))
            use->held[use->held_count++] = inos[i];
}

static enum err apply(void *ctx, struct request *request)
{
    struct byzantine *b = ctx;
    struct fs_volume volume = *replica_volume(b->replica);
    struct lease_use *use = request->ctx;
    struct lease_table table;
    volume.trim_max = request->trim_max;
    if (request->op.code == FS_FORMAT || request->op.code == FS_RECLAIM ||
        stamp_compare(request->at, STAMP_ZERO) != 0)
        return fs_apply(&request->ws, &volume, &request->op, &request->result);
    const enum lease_verb verb = lease_verb_of(use->asked);
    const bool reads = letter_only_reads(&use->asked->request.op);
    enum err err = table_load(b, &table);
    if (err)
        return err;
    if (verb == LEASE_CONFIRM && reads)
        return confirm(b, &table, request);
    if (verb == LEASE_BUNDLE && !reads)
        return take_bundle(b, &table, request);
    if (verb == LEASE_RETURN && !reads)
        return take_back(&table, request);
    err = fs_apply(&request->ws, &volume, &request->op, &request->result);
    if (err == ERR_NEED || !table.count || (verb == LEASE_PING && reads))
        return err;
    if (!is_blocked(b, &table, request)) {
        note_held(&table, request);
        return err;
    }
    ws_rollback(&request->ws, 0);
    request->result = (struct fs_result){0};
    return ERR_AGAIN;
}

static void committed(void *ctx, struct request *request)
{
    (void)ctx;
    (void)request;
}

void write_leases_begin(struct byzantine *b)
{
    b->write_leases.rules =
        (struct replica_rules){.apply = apply, .committed = committed, .ctx = b};
    replica_set_rules(b->replica, &b->write_leases.rules);
}

/* The table may use the space that is held back for removals. */
bool write_leases_prepare(struct request *request, const struct lease_use *use)
{
    const enum lease_verb verb = lease_verb_of(use->asked);
    if ((verb != LEASE_BUNDLE && verb != LEASE_RETURN) || letter_only_reads(&request->op))
        return false;
    request->op.code = use->batch->full || verb == LEASE_RETURN ? FS_REMOVEXATTR : FS_WRITE;
    return true;
}

/* --- taking --- */

/* A free place, or that of the lease that ended or was abandoned first; NULL: there is none. */
static struct write_lease *place_for(struct lease_table *table, int64_t time)
{
    struct write_lease *best = NULL;
    if (table->taken == TAKEN_MOST)
        return NULL;
    if (table->count < WRITE_LEASES) {
        table->leases[table->count] = (struct write_lease){.ended = true};
        return &table->leases[table->count++];
    }
    for (struct write_lease *one = table->leases; one < table->leases + table->count; one++)
        if ((one->ended || time - ABANDONED_NS > one->heard) && (!best || one->heard < best->heard))
            best = one;
    return best;
}

struct supply {
    struct byzantine *b;
    struct request *request;
    struct write_lease *lease;
    struct ws_found *objects;
    struct ws_range *ranges;
    uint32_t object_count, range_count, room;
    enum err err;
};

static bool supply_name(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct supply *s = ctx;
    if (s->object_count == s->room)
        return false;
    struct ws_found *name = &s->objects[s->object_count++];
    *name = (struct ws_found){*key, *version};
    name->version.value.data =
        arena_copy(&s->request->ws.arena, version->value.data, version->value.len);
    return true;
}

/* As they were before the change, whose objects follow. Then the client knows which are free. */
static void supply_names(struct supply *s, const struct ws_found *object)
{
    struct inode dir;
    const uint64_t ino = object->key.ino;
    if (inode_decode(&s->request->ws.arena, ino, object->version.value, &dir) != OK ||
        !inode_is_dir(&dir) || dir.entries + 2 + s->object_count > NAMES_MOST ||
        s->range_count == WIRE_RANGES_MAX)
        return;
    s->err = store_scan(s->b->store, OBJECT_DIRENT, ino, 0, UINT64_MAX, STAMP_MAX, supply_name, s);
    s->ranges[s->range_count++] = (struct ws_range){OBJECT_DIRENT, ino, 0, UINT64_MAX, 0};
}

/* False: the lease is full, or the store has failed. */
static bool hold(void *ctx, const struct ws_found *object)
{
    struct supply *s = ctx;
    const bool held = write_lease_holds(s->lease, object->key.ino);
    if (object->key.kind != OBJECT_INODE)
        return true;
    if (!held && s->lease->count == WRITE_LEASE_INODES)
        return false;
    if (!held)
        s->lease->inos[s->lease->count++] = object->key.ino;
    if (object->version.present && (!held || fs_takes_number(&s->request->op)))
        supply_names(s, object);
    return s->err == OK;
}

static bool supply_written(void *ctx, const struct ws_found *object)
{
    struct supply *s = ctx;
    const uint8_t kind = object->key.kind;
    if (kind != OBJECT_INODE && kind != OBJECT_DIRENT && kind != OBJECT_XATTR)
        return true;
    if (s->object_count == s->room || !write_lease_holds(s->lease, object->key.ino))
        return false;
    s->objects[s->object_count] = *object;
    s->objects[s->object_count++].version.stamp = s->request->commit_at;
    return true;
}

static enum err supply(struct byzantine *b, struct request *request, struct write_lease *lease)
{
    struct lease_use *use = request->ctx;
    struct workspace *ws = &request->ws;
    struct supply s = {.b = b, .request = request, .lease = lease, .room = 2 * NAMES_MOST};
    s.objects = ARENA_ARRAY(&ws->arena, struct ws_found, s.room);
    s.ranges = ARENA_ARRAY(&ws->arena, struct ws_range, WIRE_RANGES_MAX);
    use->supply = (struct message_lease){.epoch = lease->term};
    if (ws_each_object(ws, true, hold, &s) && ws_each_object(ws, true, supply_written, &s))
        use->supply = (struct message_lease){.epoch = lease->term,
                                             .salt = replica_volume(b->replica)->salt,
                                             .known = true,
                                             .exclusive = true,
                                             .objects = s.objects,
                                             .object_count = s.object_count,
                                             .ranges = s.ranges,
                                             .range_count = s.range_count};
    return s.err;
}

/* Of a change in several steps, the reply could supply only what the last has written. */
static bool has_one_step(const struct fs_op *op)
{
    const bool resizes = op->code == FS_SETATTR && (op->set & FS_SET_SIZE);
    return may_be_bundled(op) && !resizes;
}

enum err write_leases_take(struct byzantine *b, struct request *request)
{
    const struct lease_use *use = request->ctx;
    const uint64_t term = use->asked->request.epoch;
    struct lease_table table;
    if (!term || !has_one_step(&request->op) || request->result.again)
        return OK;
    enum err err = table_load(b, &table);
    struct write_lease *lease = err ? NULL : own_lease(&table, use);
    if (!err && !lease && (lease = place_for(&table, use->batch->time))) {
        const uint32_t place = (uint32_t)(lease - table.leases);
        b->write_leases.wanted[place] = lease->term;
        if (!lease->ended && !may_break(b, place))
            return ERR_AGAIN;
        *lease = (struct write_lease){.term = term,
                                      .numbers = DRAWN_INO + table.taken++ * WRITE_LEASE_NUMBERS};
    }
    if (!lease || lease->ended)
        return err;
    hear_holder(lease, use->batch);
    err = supply(b, request, lease);
    table_put(&table, &request->ws);
    return err;
}
