/* SPDX-License-Identifier: MIT
 *
 * world.c: see world.h.
 */
#include "world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/fs/snapshots.h"
#include "core/replica/reconcile/trace.h"

uint32_t draw(struct world *w, uint32_t n)
{
    return chance_below(&w->chance, n);
}

/* --- what a journal asks of the world --- */

static uint64_t chance_number(void *ctx)
{
    struct replica *r = ctx;
    return chance_next(&r->w->chance);
}

static uint64_t wall(void *ctx)
{
    const struct replica *r = ctx;
    return r->w->now;
}

static enum err at_hand(struct fixture *f, struct workspace *ws)
{
    struct replica *r = OWNER(f, struct replica, volume);
    if (draw(r->w, 1000) == 0)
        return ERR_NEED; /* it takes a while */
    struct workspace copy = *ws;
    fixture_supply(&r->volume, &copy);
    r->supplied += copy.object_count - ws->object_count + ws->need_count;
    *ws = copy;
    return OK;
}

/* --- through the workspace of the volume --- */

struct doing {
    struct replica *r;
    enum { LOAD, APPLY, TAKE, GIVE, TRIM } what;
    const struct fs_op *op;
    const struct update_call *call;
    struct bytes updates;
    struct past has;
    struct journal_floor floor;
    uint32_t most;
};

static enum err run(void *ctx, struct workspace *ws)
{
    struct doing *d = ctx;
    struct journal *j = d->r->journal;
    switch (d->what) {
    case LOAD:
        return journal_load(j, ws);
    case APPLY:
        return journal_apply(j, ws, d->op, d->call, &d->r->result);
    case TAKE:
        return journal_take(j, ws, d->updates, &d->r->result);
    case GIVE:
        return journal_give(j, ws, &d->has, d->most, &d->r->result);
    case TRIM:
        return journal_trim(j, ws, &d->floor, &d->r->result);
    }
    return ERR_INVAL;
}

static enum err carry_out(struct doing *d)
{
    enum err err = fixture_run(&d->r->volume, run, d);
    if (err == OK && d->what != GIVE && d->what != LOAD)
        journal_committed(d->r->journal);
    return err;
}

void replica_restart(struct replica *r)
{
    struct journal_options options = {.volume = &r->volume.volume,
                                      .node = r->number,
                                      .replicas = r->w->count,
                                      .most_bytes = r->w->most_bytes,
                                      .commits = r->w->commits,
                                      .judges = r->w->judges,
                                      .random = chance_number,
                                      .wall_ns = wall,
                                      .ctx = r};
    struct doing doing = {.r = r, .what = LOAD};
    struct journal_status status = {0};
    if (r->journal)
        journal_status(r->journal, &status);
    r->earlier_anew += status.fates[APART_ANEW];
    journal_free(r->journal);
    r->volume.at_hand = at_hand;
    r->journal = journal_new(&options);
    assert_int_equal(carry_out(&doing), OK);
    replica_settle(r);
}

static void begin(struct world *w, uint64_t seed, uint32_t replicas)
{
    w->count = replicas;
    w->now = UINT64_C(1700000000000000000);
    chance_seed(&w->chance, seed);
    w->most_bytes = draw(w, 3) ? 1u << 20 : 1 + draw(w, 20000);
    w->shows = getenv("LAZY_SHOW") != NULL;
    for (uint32_t i = 0; i < REPLICAS; i++) {
        w->replicas[i] = (struct replica){.w = w, .number = i + 1};
        fixture_init(&w->replicas[i].volume);
        replica_restart(&w->replicas[i]);
    }
}

void world_begin(struct world *w, uint64_t seed, uint32_t replicas)
{
    *w = (struct world){.commits = seed % 2 == 0};
    begin(w, seed, replicas);
}

void world_begin_judged(struct world *w, uint64_t seed, uint32_t replicas)
{
    *w = (struct world){.judges = true};
    begin(w, seed, replicas);
}

void world_end(struct world *w)
{
    for (uint32_t i = 0; i < REPLICAS; i++) {
        journal_free(w->replicas[i].journal);
        fixture_free(&w->replicas[i].volume);
        fixture_free(&w->replicas[i].backup);
    }
}

static void do_plainly(struct replica *r, const struct fs_op *op, enum err err)
{
    struct fs_op same = *op;
    r->plain->now = op->now - 1000000000;
    r->plain->cred = op->cred;
    same.new_ino = r->result.attr.ino;
    if (r->w->shows) {
        char line[512];
        print_message("%s: %s\n", fs_op_print(op, line, sizeof line), err_name(err));
    }
    assert_true(err == ERR_NOTSUP || fixture_apply(r->plain, &same) == err);
}

static enum err do_call(struct replica *r, struct fs_op *op, const struct update_call *call)
{
    struct doing doing = {.r = r, .what = APPLY, .op = op, .call = call};
    enum err err;
    do
        err = carry_out(&doing);
    while (err == OK && r->result.again);
    return err;
}

static struct update_call begin_call(struct world *w, struct fs_op *op)
{
    w->now += UINT64_C(1000000000);
    op->now = (int64_t)w->now;
    op->cred.checked = true;
    return (struct update_call){1 + draw(w, 3), w->now, draw(w, 2)};
}

/* --- decisions, as council.h makes them: one after another, and they stay --- */

static bool may_decide(const struct replica *r)
{
    return r->number <= 2 && r->w->count > 1 && journal_decided(r->journal) == r->w->decided;
}

static void decide(struct replica *r, struct bytes value)
{
    struct updates updates = {.count = 1, .list = &value};
    struct doing take = {.r = r, .what = TAKE};
    struct replica *other = &r->w->replicas[2 - r->number];
    struct arena arena;
    arena_init(&arena);
    take.updates = updates_pack(&updates, &arena);
    do
        assert_int_equal(carry_out(&take), OK);
    while (r->result.again);
    arena_free(&arena);
    assert_true(journal_decided(r->journal) > r->w->decided);
    r->w->decided = journal_decided(r->journal);
    while (!past_covers(journal_past(other->journal), journal_past(r->journal)))
        replica_tell(r, other, 100000);
}

void replica_order(struct replica *r)
{
    struct arena arena;
    if (!r->w->commits || !journal_tentative(r->journal) || !may_decide(r))
        return;
    arena_init(&arena);
    decide(r, journal_order(r->journal, &arena));
    arena_free(&arena);
}

/* Somebody else does something here before the decision: behind an immediate one. */
static void go_on_meanwhile(struct replica *r, enum journal_level level)
{
    struct fs_op op = {.code = FS_SETATTR, .ino = FS_ROOT_INO, .set = FS_SET_MODE};
    struct update_call call = begin_call(r->w, &op);
    struct stamp id;
    op.attr.mode = 0700 | draw(r->w, 0100);
    assert_int_equal(update_id(journal_proposal(r->journal), &id), OK);
    if (draw(r->w, 3) == 0 && do_call(r, &op, &call) == OK && level == LEVEL_IMMEDIATE)
        assert_true(journal_time(r->journal) > id.time);
}

/* BUSY: it waits for its decision, which this replica may have now. */
static enum err do_decided(struct replica *r, struct fs_op *op, const struct update_call *call)
{
    enum journal_level level = journal_waits(r->journal);
    if (!level || !may_decide(r))
        return ERR_BUSY;
    journal_turn(r->journal, level,
                 level == LEVEL_IMMEDIATE ? journal_time(r->journal) + 1 + draw(r->w, 5) : 0);
    enum err err = do_call(r, op, call);
    if (journal_proposal(r->journal).len) {
        go_on_meanwhile(r, level);
        decide(r, journal_proposal(r->journal));
    }
    journal_turn(r->journal, LEVEL_CAUSAL, 0);
    return err == ERR_BUSY ? do_call(r, op, call) : err;
}

enum err replica_do(struct replica *r, struct fs_op *op)
{
    struct update_call call = begin_call(r->w, op);
    if (r->open)
        return together_do(r, op);
    enum err err = do_call(r, op, &call);
    if (err == ERR_BUSY)
        err = do_decided(r, op, &call);
    if (r->plain)
        do_plainly(r, op, err);
    return err;
}

void ask_both(struct replica *first, struct replica *second, struct fs_op *op)
{
    struct update_call call = begin_call(first->w, op);
    do_call(first, op, &call);
    do_call(second, op, &call);
}

void replica_settle(struct replica *r)
{
    struct doing doing = {.r = r, .what = TAKE};
    do
        assert_int_equal(carry_out(&doing), OK);
    while (r->result.again);
    assert_true(journal_is_settled(r->journal));
}

/* What lacks a cause is passed over, and comes again. */
static void take_without_first(struct replica *r, struct bytes bytes)
{
    struct doing take = {.r = r, .what = TAKE};
    struct updates updates;
    struct arena arena;
    arena_init(&arena);
    assert_int_equal(updates_unpack(bytes, &arena, &updates), OK);
    if (updates.count) {
        updates.list++;
        updates.count--;
    }
    take.updates = updates_pack(&updates, &arena);
    assert_int_equal(carry_out(&take), OK);
    arena_free(&arena);
    replica_settle(r);
}

/* LZ7: a final place stays, and nothing comes before it later. */
static void check_committed(struct replica *r)
{
    struct world *w = r->w;
    struct journal_place place;
    for (uint32_t i = 0; journal_at(r->journal, i, &place) && place.number; i++) {
        uint32_t k = 0;
        while (k < w->committed_count && stamp_compare(w->committed[k].id, place.id) != 0)
            k++;
        assert_true(k < COMMITS);
        if (k == w->committed_count)
            w->committed[w->committed_count++] = place;
        assert_int_equal(w->committed[k].number, place.number);
    }
    for (uint32_t k = 0; k < w->committed_count; k++)
        assert_true(w->committed[k].number > journal_numbered(r->journal) ||
                    past_has(journal_past(r->journal), w->committed[k].id));
}

void replica_tell(struct replica *from, struct replica *to, uint32_t most)
{
    struct doing give = {.r = from, .what = GIVE, .has = *journal_past(to->journal), .most = most};
    struct doing take = {.r = to, .what = TAKE};
    assert_int_equal(carry_out(&give), OK);
    if (!from->result.offset)
        return;
    uint8_t *copy = malloc(from->result.value.len);
    assert_non_null(copy);
    memcpy(copy, from->result.value.data, from->result.value.len);
    take.updates = (struct bytes){copy, from->result.value.len};
    if (draw(to->w, 8) == 0)
        take_without_first(to, take.updates);
    assert_int_equal(carry_out(&take), OK);
    if (to->result.again && draw(to->w, 4) == 0)
        replica_restart(to); /* in the middle of it */
    if (!journal_is_settled(to->journal))
        assert_int_equal(replica_do(to, &(struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO}),
                         ERR_MOVED);
    do /* it goes on; or it comes again */
        assert_int_equal(carry_out(&take), OK);
    while (to->result.again);
    free(copy);
    replica_settle(to);
    journal_check(to->journal);
    check_committed(to);
}

static enum err run_without_room(void *ctx, struct workspace *ws)
{
    uint64_t mark = ws_mark(ws);
    enum err err = run(ctx, ws);
    ws_rollback(ws, mark);
    return err == OK ? ERR_NOSPC : err;
}

void replica_tell_in_vain(struct replica *from, struct replica *to)
{
    struct doing give = {.r = from, .what = GIVE, .has = *journal_past(to->journal), .most = 1000};
    assert_int_equal(carry_out(&give), OK);
    struct doing take = {.r = to, .what = TAKE, .updates = from->result.value};
    assert_int_equal(fixture_run(&to->volume, run_without_room, &take), ERR_NOSPC);
}

void replica_trim(struct replica *r, uint64_t floor)
{
    struct doing doing = {.r = r, .what = TRIM, .floor = {.time = floor, .committed = UINT64_MAX}};
    do
        assert_int_equal(carry_out(&doing), OK);
    while (r->result.again);
}

/* --- backups --- */

static void copy_volume(struct fixture *to, const struct fixture *from)
{
    for (size_t i = 0; i < to->count; i++) {
        for (uint32_t k = 0; k < BLOCK_PAGES; k++)
            free(to->items[i]->data[k]);
        free((void *)(uintptr_t)to->items[i]->value.data);
        free(to->items[i]);
    }
    free(to->items);
    to->count = to->room = from->count;
    to->items = calloc(from->count + 1, sizeof *to->items);
    assert_non_null(to->items);
    for (size_t i = 0; i < from->count; i++) {
        struct item *item = malloc(sizeof *item);
        const struct item *old = from->items[i];
        assert_non_null(item);
        *item = *old;
        uint8_t *value = malloc(old->value.len + 1);
        assert_non_null(value);
        if (old->value.len)
            memcpy(value, old->value.data, old->value.len);
        item->value.data = value;
        for (uint32_t k = 0; k < BLOCK_PAGES; k++)
            if (old->data[k]) {
                item->data[k] = malloc(PAGE_BYTES);
                assert_non_null(item->data[k]);
                memcpy(item->data[k], old->data[k], PAGE_BYTES);
            }
        to->items[i] = item;
    }
}

void replica_back_up(struct replica *r)
{
    copy_volume(&r->backup, &r->volume);
}

void replica_restore(struct replica *r)
{
    if (!r->backup.count)
        return;
    copy_volume(&r->volume, &r->backup);
    replica_restart(r);
}

/* --- forgetting --- */

void replica_reclaim(struct replica *r)
{
    uint64_t inos[200];
    uint32_t count = 0;
    for (size_t i = 0; i < r->volume.count && count < 200; i++)
        if (r->volume.items[i]->key.kind == OBJECT_ORPHAN && r->volume.items[i]->key.ino == 0)
            inos[count++] = r->volume.items[i]->key.sub;
    for (uint32_t i = 0; i < count; i++) {
        struct fs_op op = {.code = FS_RECLAIM, .ino = inos[i]};
        replica_do(r, &op);
    }
}

void replica_forget(struct replica *r)
{
    for (size_t i = 0; i < r->volume.count; i++) {
        struct object_key key = r->volume.items[i]->key;
        struct object_key first = trace_key(0, TRACE_TOLD);
        if (key.kind != first.kind || key.ino != first.ino || key.sub >> 60 != first.sub >> 60)
            continue;
        struct fs_op op = {.code = FS_UNLINK, .ino = FS_TOLD_INO, .offset = key.sub & TRACE_HASH};
        assert_int_equal(replica_do(r, &op), OK);
        assert_null(fixture_find(&r->volume, key));
        return;
    }
}

/* All know all, and forget it; the one that gets everything at the end, too. */
static void forget_known(struct world *w)
{
    uint64_t floor = 0;
    world_converge(w);
    while (!past_covers(journal_past(w->replicas[w->count].journal),
                        journal_past(w->replicas[0].journal)) ||
           journal_numbered(w->replicas[w->count].journal) <
               journal_numbered(w->replicas[0].journal))
        replica_tell(&w->replicas[0], &w->replicas[w->count], UINT32_MAX);
    for (uint32_t i = 0; i <= w->count; i++)
        if (floor < journal_time(w->replicas[i].journal))
            floor = journal_time(w->replicas[i].journal);
    for (uint32_t i = 0; i <= w->count; i++)
        replica_trim(&w->replicas[i], floor);
}

void world_tidy(struct world *w)
{
    forget_known(w);
    forget_known(w); /* LZ9: that something was forgotten */
    for (uint32_t i = 0; i <= w->count; i++) {
        replica_reclaim(&w->replicas[i]);
        if (w->replicas[i].backup.count)
            replica_back_up(&w->replicas[i]); /* what is older is of no use */
    }
}

void world_converge(struct world *w)
{
    uint32_t told = 0; /* more often than it ever takes: something is never taken */
    for (uint32_t i = 1; i < w->count; i++)
        while (!past_covers(journal_past(w->replicas[0].journal),
                            journal_past(w->replicas[i].journal))) {
            assert_true(told++ < 10000);
            replica_tell(&w->replicas[i], &w->replicas[0], 100000);
        }
    replica_order(&w->replicas[0]);
    for (uint32_t i = 1; i < w->count; i++)
        while (!past_covers(journal_past(w->replicas[i].journal),
                            journal_past(w->replicas[0].journal)) ||
               journal_numbered(w->replicas[i].journal) <
                   journal_numbered(w->replicas[0].journal)) {
            assert_true(told++ < 10000);
            replica_tell(&w->replicas[0], &w->replicas[i], 100000);
        }
}

/* --- comparing --- */

static const struct item *next_shared(const struct fixture *f, size_t *at)
{
    while (*at < f->count && journal_is_key(&f->items[*at]->key))
        ++*at;
    return *at < f->count ? f->items[(*at)++] : NULL;
}

static bool same_item(const struct item *a, const struct item *b)
{
    if (!a || !b)
        return a == b;
    bool same = object_key_equal(&a->key, &b->key) && a->value.len == b->value.len &&
                a->pages == b->pages &&
                (!a->value.len || !memcmp(a->value.data, b->value.data, a->value.len));
    for (uint32_t i = 0; same && i < BLOCK_PAGES; i++)
        same = !(a->pages >> i & 1) || !memcmp(a->data[i], b->data[i], PAGE_BYTES);
    return same;
}

static bool same_volume(const struct replica *a, const struct replica *b)
{
    size_t i = 0, k = 0;
    for (;;) {
        const struct item *x = next_shared(&a->volume, &i), *y = next_shared(&b->volume, &k);
        if (!same_item(x, y)) {
            char one[64], other[64];
            print_error("replica %u has %s, and %u has %s\n", (unsigned)a->number,
                        x ? object_key_print(&x->key, one, sizeof one) : "nothing",
                        (unsigned)b->number,
                        y ? object_key_print(&y->key, other, sizeof other) : "nothing");
            return false;
        }
        if (!x)
            return true;
    }
}

bool replica_is_plain(const struct replica *r)
{
    struct replica plain = {.volume = *r->plain};
    struct replica own = {.number = r->number, .volume = r->volume};
    size_t kept = 0;
    own.volume.items = calloc(r->volume.count, sizeof *own.volume.items);
    assert_non_null(own.volume.items);
    for (size_t i = 0; i < r->volume.count; i++)
        if (r->volume.items[i]->key.ino >> 63 == 0)
            own.volume.items[kept++] = r->volume.items[i];
    own.volume.count = kept;
    bool same = same_volume(&own, &plain);
    free(own.volume.items);
    return same;
}

bool world_is_one(struct world *w)
{
    bool one = true;
    for (uint32_t i = 0; i < w->count; i++) {
        fixture_check(&w->replicas[i].volume);
        one &= i == 0 || same_volume(&w->replicas[0], &w->replicas[i]);
    }
    return one;
}
