/* SPDX-License-Identifier: MIT
 *
 * leases_test.c: what an agent answers by itself, in schedules by hand: the test is the primary.
 */
#include <string.h>
#include <sys/stat.h>

#include "../mutants.h"
#include "core/client/cache/cache.h"
#include "managers.h"

#define EPOCH 7u
#define LEFT  (800 * MS)

/* A small tree, as objects: the root, and `f` (inode 2) in it. */
struct world {
    struct managers *all;
    struct workspace ws;
    struct fs_volume volume;
    struct ws_found objects[16];
    uint32_t count;
    uint64_t now;
    uint32_t recalled; /* times; the token of the last */
    uint64_t token;
    bool forgets; /* at once */
    bool alone;   /* nobody else has leases on what the agent is supplied with */
};

static bool note_object(void *ctx, const struct ws_found *object)
{
    struct world *w = ctx;
    if (object->key.kind == OBJECT_INODE || object->key.kind == OBJECT_DIRENT) {
        w->objects[w->count] = *object;
        w->objects[w->count++].version.stamp = (struct stamp){w->now, 1};
    }
    return true;
}

static void apply(struct world *w, struct fs_op op)
{
    struct fs_result result;
    op.cred.checked = true;
    op.now = (int64_t)++w->now;
    while (fs_apply(&w->ws, &w->volume, &op, &result) == ERR_NEED) {
        const struct object_version none = {0};
        for (uint32_t i = 0; i < w->ws.need_count; i++)
            ws_supply(&w->ws, w->ws.needs[i].key, &none);
        ws_clear_needs(&w->ws);
    }
    w->count = 0;
    ws_each_object(&w->ws, true, note_object, w);
}

static void on_recalled(void *ctx, const uint64_t *inos, uint32_t count, uint64_t token)
{
    struct world *w = ctx;
    assert_true(inos && count > 0);
    w->recalled++;
    w->token = token;
    if (w->forgets)
        remote_forgotten(w->all->remote, token);
}

static struct world *begin_world_with(struct remote_options options)
{
    static struct world w;
    w = (struct world){.all = managers_new(1, 1), .volume.salt = 5, .forgets = true};
    ws_init(&w.ws);
    apply(&w, (struct fs_op){.code = FS_FORMAT, .ino = 1, .new_ino = 1, .mode = 0755});
    apply(&w, (struct fs_op){.code = FS_MKNOD,
                             .ino = 1,
                             .new_ino = 2,
                             .name = {(const uint8_t *)"f", 1},
                             .mode = S_IFREG | 0644});
    managers_view(w.all, 1, 1);
    options.caches = options.leased_reads = options.backup_reads = true;
    options.recalled = on_recalled;
    options.ctx = &w;
    managers_agent(w.all, options);
    assert_int_equal(begin(w.all, SECOND), OK);
    w.all->nodes[1].swallows = true; /* the test answers */
    return &w;
}

static struct world *begin_world(void)
{
    return begin_world_with((struct remote_options){0});
}

static void end_world(struct world *w)
{
    ws_free(&w->ws);
    managers_free(w->all);
}

/* The primary's answer to the request in this slot, with all objects or none. */
static void answer(struct world *w, uint32_t slot, uint64_t serial, uint64_t epoch, bool supplies)
{
    struct message message = {.kind = MESSAGE_REPLY,
                              .number = 1,
                              .session = w->all->sessions + 100,
                              .slot = slot,
                              .serial = serial,
                              .reply.stamp = {w->now, 1}};
    message.reply.lease = (struct message_lease){
        .left_ns = LEFT, .epoch = epoch, .salt = w->volume.salt, .known = true};
    if (supplies) {
        message.reply.lease.objects = w->objects;
        message.reply.lease.object_count = w->count;
        message.reply.lease.exclusive = w->alone;
    }
    remote_deliver(w->all->remote, 1, &message);
    remote_check(w->all->remote);
}

static void recall(struct world *w, uint64_t ino, uint64_t serial)
{
    struct message message = {.kind = MESSAGE_RECALL,
                              .number = 1,
                              .session = w->all->sessions + 100,
                              .serial = serial,
                              .recall.epoch = EPOCH,
                              .recall.inos = &ino,
                              .recall.ino_count = 1};
    remote_deliver(w->all->remote, 1, &message);
    remote_check(w->all->remote);
}

/* Is it answered without asking? */
static bool knows(struct world *w, enum fs_code code, uint64_t ino, const char *name)
{
    struct ask look = {0};
    struct fs_op op = {.code = code, .ino = ino, .length = 10, .cred.checked = true};
    if (name)
        op.name = (struct bytes){(const uint8_t *)name, strlen(name)};
    ask_op(w->all, &look, &op);
    bool known = !look.out;
    if (!known)
        remote_give_up(w->all->remote); /* the last question of a test */
    ask_end(&look);
    return known;
}

static void supply(struct world *w, struct ask *first)
{
    ask(w->all, first, FS_GETATTR, 2);
    sim_advance(w->all->sim, 10 * MS);
    answer(w, 0, 1, EPOCH, true);
    assert_int_equal(first->done, 1);
    assert_true(first->request.keep_ns == LEFT - 10 * MS);
    ask_end(first);
}

static void answers_what_it_was_told(void **state)
{
    (void)state;
    struct world *w = begin_world();
    struct ask first = {0}, look = {0};
    supply(w, &first);
    const struct fs_op op = {
        .code = FS_LOOKUP, .ino = 1, .name = {(const uint8_t *)"f", 1}, .cred.checked = true};
    ask_op(w->all, &look, &op);
    assert_false(look.out);
    assert_int_equal(look.request.err, OK);
    assert_int_equal(look.request.result.attr.ino, 2);
    assert_true(look.request.keep_ns > 0);
    ask_end(&look);
    assert_true(knows(w, FS_GETXATTR, 2, "user.a")); /* it has none: K7 */
    assert_false(knows(w, FS_READDIR, 1, NULL));     /* there may be other names */
    end_world(w);
}

/* E1: counted from when it was asked. */
static void promise_ends(void **state)
{
    (void)state;
    struct world *w = begin_world();
    struct ask first = {0};
    supply(w, &first);
    w->all->nodes[1].mute = true; /* it cannot be renewed */
    sim_advance(w->all->sim, LEFT - 11 * MS);
    assert_true(knows(w, FS_GETATTR, 2, NULL));
    sim_advance(w->all->sim, 2 * MS);
    assert_false(knows(w, FS_GETATTR, 2, NULL));
    end_world(w);
}

/* E3, K2: what was asked before a recall is not taken after it. */
static void supply_that_comes_late(void **state)
{
    (void)state;
    struct world *w = begin_world();
    struct ask first = {0}, late = {0};
    supply(w, &first);
    recall(w, 2, 1);
    assert_int_equal(w->recalled, 1);
    ask(w->all, &late, FS_GETATTR, 2);
    sim_advance(w->all->sim, MS);
    recall(w, 2, 2);
    answer(w, 0, 2, EPOCH, true);
    assert_int_equal(late.done, 1);
    assert_true(late.request.keep_ns == 0);
    ask_end(&late);
    assert_true(knows(w, FS_GETATTR, 1, NULL));
    assert_false(knows(w, FS_GETATTR, 2, NULL));
    end_world(w);
}

static void recall_waits_for_who_keeps(void **state)
{
    (void)state;
    struct world *w = begin_world();
    struct ask first = {0};
    w->forgets = false;
    supply(w, &first);
    recall(w, 2, 1);
    recall(w, 2, 1); /* it came twice */
    sim_advance(w->all->sim, 10 * MS);
    assert_int_equal(w->recalled, 1);
    assert_int_equal(managers_heard(w->all, MESSAGE_RECALLED), 0);
    remote_forgotten(w->all->remote, w->token);
    remote_forgotten(w->all->remote, w->token);
    sim_advance(w->all->sim, 10 * MS);
    assert_int_equal(managers_heard(w->all, MESSAGE_RECALLED), 1);
    end_world(w);
}

/* E2: the change may have been seen by others before its answer is here. */
static void own_change_under_way(void **state)
{
    (void)state;
    struct world *w = begin_world();
    struct ask first = {0}, gone = {0};
    supply(w, &first);
    const struct fs_op op = {
        .code = FS_UNLINK, .ino = 1, .name = {(const uint8_t *)"f", 1}, .cred.checked = true};
    ask_op(w->all, &gone, &op);
    sim_advance(w->all->sim, MS);
    assert_false(knows(w, FS_GETATTR, 2, NULL)); /* the name led there */
    assert_int_equal(gone.done, 1);              /* given up, with the other */
    ask_end(&gone);
    end_world(w);
}

static void another_primary(void **state)
{
    (void)state;
    struct world *w = begin_world();
    struct ask first = {0}, next = {0};
    supply(w, &first);
    ask(w->all, &next, FS_GETATTR, 77);
    sim_advance(w->all->sim, MS);
    answer(w, 0, 2, EPOCH + 1, false);
    ask_end(&next);
    assert_false(knows(w, FS_GETATTR, 2, NULL));
    end_world(w);
}

/* K6: a log that is gone on with in the middle of a page, whose bytes nobody has told us. */
static void appends_to_what_is_there(void **state)
{
    static const uint8_t bytes[4100];
    (void)state;
    struct world *w = begin_world_with((struct remote_options){.behind = true});
    struct ask first = {0}, append = {0};
    struct fs_op op = {
        .code = FS_WRITE, .ino = 2, .length = sizeof bytes, .value = {bytes, sizeof bytes}};
    apply(w, op);
    w->alone = true;
    supply(w, &first);
    op.flags = FS_WRITE_APPEND;
    op.length = op.value.len = 7;
    for (uint32_t i = 1; i < 4; i++) {
        ask_op(w->all, &append, &op);
        assert_false(append.out);
        assert_int_equal(append.request.result.attr.size, sizeof bytes + 7 * i);
        assert_int_equal(append.request.result.attr.blocks, 16);
        ask_end(&append);
        sim_advance(w->all->sim, 10 * MS);
        answer(w, 0, 1 + i, EPOCH, false); /* it has been made */
    }
    end_world(w);
}

/* Answered here, and not made yet. */
static void write_here(struct world *w)
{
    static const uint8_t bytes[7];
    const struct fs_op op = {
        .code = FS_WRITE, .ino = 2, .length = sizeof bytes, .value = {bytes, sizeof bytes}};
    struct ask write = {0};
    ask_op(w->all, &write, &op);
    assert_false(write.out);
    ask_end(&write);
}

/* D4 of write_back.c */
static void recall_waits_for_what_was_answered(void **state)
{
    (void)state;
    struct world *w = begin_world_with((struct remote_options){.behind = true});
    struct ask first = {0};
    w->alone = true;
    supply(w, &first);
    write_here(w);
    recall(w, 2, 1);
    sim_advance(w->all->sim, 10 * MS);
    assert_int_equal(managers_heard(w->all, MESSAGE_RECALLED), 0);
    answer(w, 0, 2, EPOCH, false); /* it has been made */
    sim_advance(w->all->sim, 10 * MS);
    assert_int_equal(managers_heard(w->all, MESSAGE_RECALLED), 1);
    end_world(w);
}

static uint64_t returned; /* the serial of the last answer to a recall */

static bool note_returned(struct manager *node, const struct message *message)
{
    (void)node;
    if (message->kind == MESSAGE_RECALLED)
        returned = message->serial;
    return false;
}

static uint64_t returned_soon(struct world *w)
{
    returned = 0;
    w->all->takes = note_returned;
    sim_advance(w->all->sim, 10 * MS);
    return returned;
}

static void supply_again(struct world *w, uint32_t slot, uint64_t serial)
{
    struct ask again = {0};
    ask(w->all, &again, FS_GETATTR, 2);
    sim_advance(w->all->sim, MS);
    answer(w, slot, serial, EPOCH, true);
    assert_true(again.done == 1 && again.request.keep_ns > 0);
    ask_end(&again);
}

/* E8: a reminder has crossed its answer, so the lease is granted again while it is pending. */
static void newer_recall_waits_for_who_keeps(void **state)
{
    (void)state;
    struct world *w = begin_world();
    struct ask first = {0};
    supply(w, &first);
    recall(w, 2, 1);
    assert_int_equal(returned_soon(w), 1);
    w->forgets = false;
    recall(w, 2, 1);
    supply_again(w, 0, 2);
    recall(w, 2, 2);
    remote_forgotten(w->all->remote, w->token); /* only what it had before the second grant */
    assert_int_equal(returned_soon(w), 1);
    assert_int_equal(w->recalled, 3);
    remote_forgotten(w->all->remote, w->token);
    assert_int_equal(returned_soon(w), 2);
    end_world(w);
}

/* E8, and D4 of write_back.c */
static void newer_recall_waits_for_later_changes(void **state)
{
    (void)state;
    struct world *w = begin_world_with((struct remote_options){.behind = true});
    struct ask first = {0};
    w->alone = true;
    supply(w, &first);
    recall(w, 2, 1);
    assert_int_equal(returned_soon(w), 1);
    w->forgets = false;
    recall(w, 2, 1);
    supply_again(w, 0, 2);
    write_here(w);
    recall(w, 2, 2);
    w->forgets = true;
    remote_forgotten(w->all->remote, w->token);
    assert_int_equal(returned_soon(w), 1);
    answer(w, 0, 3, EPOCH, false); /* it has been made */
    assert_int_equal(returned_soon(w), 2);
    end_world(w);
}

/* E8: each reminder has the primary's newest serial, which other sessions' recalls raise, too. */
static void reminders_do_not_pile_up(void **state)
{
    (void)state;
    struct world *w = begin_world();
    struct ask first = {0};
    w->forgets = false;
    supply(w, &first);
    for (uint64_t serial = 1; serial <= 100; serial++)
        recall(w, 2, serial);
    recall(w, 2, 50); /* overtaken */
    assert_int_equal(w->recalled, 1);
    w->forgets = true;
    remote_forgotten(w->all->remote, w->token);
    assert_int_equal(returned_soon(w), 100);
    assert_int_equal(w->recalled, 2);
    assert_int_equal(managers_heard(w->all, MESSAGE_RECALLED), 2);
    end_world(w);
}

/* W3 of syncs.c; and so does a request that is behind such changes. */
static void sync_of_what_was_answered_ends(void **state)
{
    (void)state;
    struct world *w = begin_world_with(
        (struct remote_options){.behind = true, .slots = 2, .patience_ns = 3 * SECOND});
    struct ask first = {0}, sync = {0}, read = {0}, again = {0};
    w->alone = true;
    supply(w, &first);
    for (uint32_t i = 0; i < 3; i++)
        write_here(w); /* two are asked for, one waits */
    ask(w->all, &read, FS_GETATTR, 77);
    assert_false(sync_of(w->all, &sync));
    sim_advance(w->all->sim, 2900 * MS);
    assert_int_equal(sync.done + read.done, 0);
    sim_advance(w->all->sim, 200 * MS);
    assert_int_equal(sync.done + read.done, 2);
    assert_int_equal(sync.request.err, ERR_IO);
    assert_int_equal(read.request.err, ERR_TIMEOUT);
    ask_end(&sync);
    ask_end(&read);
    assert_false(sync_of(w->all, &again));
    answer(w, 0, 2, EPOCH, false);
    answer(w, 1, 1, EPOCH, false);
    assert_int_equal(again.done, 0);
    sim_advance(w->all->sim, 10 * MS);
    answer(w, 0, 3, EPOCH, false);
    assert_int_equal(again.done, 1);
    assert_int_equal(again.request.err, OK); /* all has been made */
    ask_end(&again);
    end_world(w);
}

/* As a database commits: the writes wait for their sync, and ask for the disks once. */
static void writes_go_with_their_sync(void **state)
{
    static const uint32_t writes[] = {10, 1, 2, 10, 1, 2};
    (void)state;
    struct world *w = begin_world_with((struct remote_options){.behind = true});
    struct ask first = {0}, sync = {0};
    w->alone = true;
    supply(w, &first);
    w->all->nodes[1].swallows = false;
    assert_true(sync_of(w->all, &sync));
    ask_end(&sync);
    for (uint32_t round = 0; round < sizeof writes / sizeof *writes; round++) {
        uint32_t before = managers_heard(w->all, MESSAGE_REQUEST);
        for (uint32_t i = 0; i < writes[round]; i++) {
            write_here(w);
            sim_advance(w->all->sim, MS / 2);
        }
        assert_int_equal(managers_heard(w->all, MESSAGE_REQUEST), before);
        assert_false(sync_of(w->all, &sync));
        ask_wait(w->all, &sync);
        assert_int_equal(sync.request.err, OK);
        assert_int_equal(w->all->durable, round + 1);
        ask_end(&sync);
    }
    assert_int_equal(managers_heard(w->all, MESSAGE_SYNC), 0);
    end_world(w);
}

/* AQ2 of acquired.c */
static void lock_is_given_back_behind_what_was_written(void **state)
{
    (void)state;
    struct world *w = begin_world_with((struct remote_options){.behind = true});
    struct fs_op lock = {
        .code = FS_LOCK, .ino = 2, .lock = {.owner = 5, .last = 9, .type = LOCK_EXCLUSIVE}};
    struct ask first = {0}, take = {0}, give = {0};
    w->alone = true;
    supply(w, &first);
    ask_op(w->all, &take, &lock);
    sim_advance(w->all->sim, MS);
    answer(w, 0, 2, EPOCH, false);
    assert_int_equal(take.done, 1);
    ask_end(&take);
    write_here(w);
    lock.lock.type = LOCK_NONE;
    ask_op(w->all, &give, &lock);
    sim_advance(w->all->sim, MS);
    assert_int_equal(w->all->after, 1);
    remote_give_up(w->all->remote);
    assert_int_equal(give.done, 1);
    ask_end(&give);
    end_world(w);
}

/* E6 */
static void queued_change_is_made_behind_what_overtook_it(void **state)
{
    (void)state;
    struct world *w = begin_world_with((struct remote_options){.behind = true, .slots = 2});
    struct ask first = {0}, sent = {0}, queued = {0};
    w->alone = true;
    supply(w, &first);
    ask(w->all, &sent, FS_FALLOCATE, 1);
    ask(w->all, &queued, FS_FALLOCATE, 2);
    write_here(w);
    sim_advance(w->all->sim, 2 * MS);
    answer(w, 1, 1, EPOCH, false);
    answer(w, 0, 2, EPOCH, false);
    assert_int_equal(sent.done, 1);
    sim_advance(w->all->sim, MS);
    assert_int_equal(w->all->after, 1);
    remote_give_up(w->all->remote);
    assert_int_equal(queued.done, 1);
    ask_end(&sent);
    ask_end(&queued);
    end_world(w);
}

static bool knows_block(struct cache *cache, uint64_t block)
{
    struct workspace ws;
    struct object_version version;
    ws_init(&ws);
    assert_int_equal(ws_get(&ws, (struct object_key){OBJECT_BLOCK, 2, block}, &version), ERR_NEED);
    bool known = cache_give(cache, &ws);
    ws_free(&ws);
    return known;
}

/* A write that is not answered here leaves known what it does not touch: a file whose space was
 * allocated first is gone on with. */
static void blocks_beside_a_change(void **state)
{
    (void)state;
    struct cache cache;
    cache_init(&cache, 1u << 20);
    cache_make(&cache, 2);
    cache_forget_data(&cache, 2, 10, 19);
    assert_false(knows_block(&cache, 10));
    assert_false(knows_block(&cache, 19));
    assert_true(knows_block(&cache, 20));
    cache_check(&cache);
    cache_free(&cache);
}

static uint64_t allow_a_mib(struct memory_budget *budget, uint64_t had, uint64_t has)
{
    (void)budget, (void)had, (void)has;
    return 1u << 20;
}

/* K4 */
static void the_cache_follows_its_budget_and_sheds_dropped_inodes(void **state)
{
    struct memory_budget budget = {allow_a_mib};
    struct cache cache;
    (void)state;
    cache_init(&cache, 1u << 30);
    cache_make(&cache, 2);
    for (uint64_t ino = 3; ino < 100000; ino++) {
        cache_drop(&cache, ino, ino);
        cache_shrink(&cache, ino);
    }
    assert_in_range(cache.inodes.count, 1, 40000);
    assert_true(cache_is_ours(&cache, 2));
    assert_false(cache_is_kept_since(&cache, 5, 4));
    cache.memory.budget = &budget;
    for (uint64_t ino = 3; ino < 20000; ino++) {
        cache_make(&cache, ino);
        cache_shrink(&cache, 100000);
    }
    assert_in_range(cache.bytes, 7u << 17, 1u << 20);
    cache_check(&cache);
    cache_free(&cache);
}

/* --- answers of the replica nearby, and of the primary beside them --- */

static struct world *begin_late(enum contract_sync sync)
{
    return begin_world_with((struct remote_options){
        .read_one = true, .alone = true, .behind = true, .tokens = true, .sync = sync});
}

/* Inode 2, as of this state. */
static void say_state(struct world *w, uint32_t slot, uint64_t serial, struct stamp state,
                      bool nearby)
{
    struct message message = {.kind = MESSAGE_REPLY,
                              .number = 1,
                              .session = w->all->sessions + 100,
                              .slot = slot,
                              .serial = serial,
                              .reply.stamp = state,
                              .reply.result.attr.ino = 2};
    if (nearby)
        message.reply.before = state;
    remote_deliver(w->all->remote, 1, &message);
    remote_check(w->all->remote);
}

/* The replica nearby has told of inode 2, and the primary, later, of the directory that it is in,
 * which nobody else uses. */
static void look_and_change(struct world *w)
{
    const struct fs_op look = {.code = FS_GETATTR, .ino = 2, .length = 10, .cred.checked = true};
    struct ask first = {0}, change = {0};
    ask_op(w->all, &first, &look);
    sim_advance(w->all->sim, MS);
    say_state(w, 0, 1, (struct stamp){1, 1}, true);
    assert_int_equal(first.done, 1);
    ask_end(&first);
    assert_true(knows(w, FS_GETATTR, 2, NULL));
    w->alone = true;
    ask(w->all, &change, FS_SETATTR, 1);
    sim_advance(w->all->sim, MS);
    answer(w, 0, 2, EPOCH, true);
    assert_int_equal(change.done, 1);
    ask_end(&change);
}

/* AQ4 of acquired.c: what was shown under a lease is newer than what the replica nearby said. */
static void goes_back_after_no_lease(void **state)
{
    (void)state;
    struct world *w = begin_late(SYNC_RELEASE);
    look_and_change(w);
    assert_true(knows(w, FS_GETATTR, 2, NULL));
    recall(w, 2, 1);
    assert_false(knows(w, FS_GETATTR, 2, NULL));
    end_world(w);
}

/* The same, of what the primary answered because the directory has been changed here. */
static void goes_back_after_no_answer(void **state)
{
    (void)state;
    struct world *w = begin_late(SYNC_RELEASE);
    const struct fs_op lookup = {
        .code = FS_LOOKUP, .ino = 1, .name = {(const uint8_t *)"f", 1}, .cred.checked = true};
    const struct fs_op mode = {
        .code = FS_SETATTR, .ino = 1, .set = FS_SET_MODE, .mode = 0711, .cred.checked = true};
    struct ask change = {0}, look = {0};
    look_and_change(w);
    recall(w, 2, 1);
    ask_op(w->all, &change, &mode);
    assert_false(change.out);
    ask_op(w->all, &look, &lookup);
    assert_true(look.out);
    sim_advance(w->all->sim, MS);
    say_state(w, 1, 1, (struct stamp){9, 1}, false);
    assert_int_equal(look.done, 1);
    ask_end(&look);
    ask_end(&change);
    assert_false(knows(w, FS_GETATTR, 2, NULL));
    end_world(w);
}

/* Twice, with a pause: nothing has changed meanwhile. */
static void look_at_rest(struct world *w, struct ask *look, uint64_t ino)
{
    w->all->nodes[1].swallows = false;
    w->all->tells = true;
    for (uint32_t i = 0; i < 2; i++) {
        ask(w->all, look, FS_GETATTR, ino);
        ask_wait(w->all, look);
        if (i == 0)
            ask_end(look);
        sim_advance(w->all->sim, i == 0 ? 200 * MS : 0);
    }
}

/* PM2 of promises.c: the replica is asked how far it is while somebody keeps what it said. */
static void asks_while_something_is_kept(void **state)
{
    (void)state;
    struct world *w = begin_late(SYNC_ALWAYS);
    struct ask look = {0};
    look_at_rest(w, &look, 2);
    assert_true(look.request.keep_ns > 0);
    ask_end(&look);
    uint32_t heard = managers_heard(w->all, MESSAGE_REQUEST);
    sim_advance(w->all->sim, 400 * MS);
    assert_true(managers_heard(w->all, MESSAGE_REQUEST) > heard + 10);
    sim_advance(w->all->sim, 200 * MS);
    heard = managers_heard(w->all, MESSAGE_REQUEST);
    sim_advance(w->all->sim, 10 * SECOND);
    assert_int_equal(managers_heard(w->all, MESSAGE_REQUEST), heard);
    end_world(w);
}

/* TK5 of tokens.c: what is given again, or kept, is from before a change that was answered here. */
static void sees_one_order(void **state)
{
    (void)state;
    struct world *w = begin_world_with((struct remote_options){
        .read_one = true, .alone = true, .behind = true, .tokens = true, .total = true});
    const struct fs_op write = {.code = FS_WRITE, .ino = 2, .value = {(const uint8_t *)"w", 1}};
    struct ask first = {0}, look = {0}, late = {0};
    w->alone = true;
    ask(w->all, &first, FS_SETATTR, 1);
    sim_advance(w->all->sim, MS);
    answer(w, 0, 1, EPOCH, true);
    ask_end(&first);
    w->all->clock = w->now; /* the replica nearby has that, too */
    look_at_rest(w, &look, 3);
    assert_true(look.request.keep_ns > 0);
    ask_end(&look);
    w->all->nodes[1].swallows = true;
    w->forgets = false;
    ask_op(w->all, &late, &write);
    assert_true(late.out && w->recalled > 0); /* the kernel has yet to let go */
    remote_give_up(w->all->remote);
    ask_end(&late);
    end_world(w);
}

/* The same, where nothing is kept. */
static void reads_behind_own_change(void **state)
{
    (void)state;
    struct world *w = begin_world_with((struct remote_options){
        .read_one = true, .alone = true, .behind = true, .tokens = true, .total = true});
    const struct fs_op other = {.code = FS_GETATTR, .ino = 3, .length = 10, .cred.checked = true};
    struct ask first = {0}, look = {0};
    w->alone = true;
    ask(w->all, &first, FS_SETATTR, 1);
    sim_advance(w->all->sim, MS);
    answer(w, 0, 1, EPOCH, true);
    ask_end(&first);
    w->all->clock = w->now; /* the replica nearby has that, too */
    w->all->nodes[1].swallows = false;
    w->all->tells = true;
    ask_op(w->all, &look, &other);
    ask_wait(w->all, &look);
    ask_end(&look);
    assert_true(knows(w, FS_GETATTR, 3, NULL));
    w->all->nodes[1].swallows = true;
    write_here(w);
    assert_true(knows(w, FS_GETATTR, 2, NULL));
    assert_false(knows(w, FS_GETATTR, 3, NULL));
    end_world(w);
}

/* The same, with what the kernel kept under a lease, and has yet to let go: whoever changes that
 * sees what was written here before. */
static void gives_back_behind_own_change(void **state)
{
    (void)state;
    struct world *w = begin_world_with((struct remote_options){
        .read_one = true, .alone = true, .behind = true, .tokens = true, .total = true});
    struct ask first = {0};
    w->alone = true;
    w->forgets = false;
    ask(w->all, &first, FS_SETATTR, 1);
    sim_advance(w->all->sim, MS);
    answer(w, 0, 1, EPOCH, true);
    ask_end(&first);
    recall(w, 1, 1);
    write_here(w);
    remote_forgotten(w->all->remote, w->token);
    sim_advance(w->all->sim, 10 * MS);
    assert_int_equal(managers_heard(w->all, MESSAGE_RECALLED), 0);
    answer(w, 0, 2, EPOCH, false); /* it has been made */
    sim_advance(w->all->sim, 10 * MS);
    assert_int_equal(managers_heard(w->all, MESSAGE_RECALLED), 1);
    end_world(w);
}

/* PM1: nor is anything kept that a change made here has overtaken. */
static void keeps_nothing_overtaken(void **state)
{
    (void)state;
    struct world *w = begin_late(SYNC_ALWAYS);
    struct ask look = {0}, change = {0};
    w->all->nodes[1].swallows = false;
    w->all->tells = true;
    ask(w->all, &look, FS_GETATTR, 2);
    ask_wait(w->all, &look);
    ask_end(&look);
    sim_advance(w->all->sim, 200 * MS);
    w->all->nodes[1].swallows_ino = 2;
    ask(w->all, &look, FS_GETATTR, 2);
    ask(w->all, &change, FS_SETATTR, 3);
    ask_wait(w->all, &change);
    say_state(w, 0, 2, (struct stamp){0, 1}, true);
    assert_int_equal(look.done, 1);
    assert_true(look.request.keep_ns == 0);
    ask_end(&look);
    ask_end(&change);
    end_world(w);
}

/* ME4 and ME5 of memo.c: the answer to the first request, a change of `ino`, which was made behind
 * `before`. */
static void change_behind(struct world *w, uint64_t ino, uint64_t before)
{
    struct ask change = {0};
    static uint64_t serial = 1;
    struct message message = {.kind = MESSAGE_REPLY,
                              .number = 1,
                              .session = w->all->sessions + 100,
                              .serial = ++serial,
                              .reply.before = {before, 1},
                              .reply.stamp = {before + 1, 1},
                              .reply.result.attr = {.ino = ino, .mode = (uint32_t)before}};
    const struct fs_op op = {.code = FS_SETATTR, .ino = ino, .cred.checked = true};
    ask_op(w->all, &change, &op);
    sim_advance(w->all->sim, MS);
    remote_deliver(w->all->remote, 1, &message);
    assert_int_equal(change.done, 1);
    ask_end(&change);
}

static const struct fs_op named = {
    .code = FS_LOOKUP, .ino = 1, .name = {(const uint8_t *)"f", 1}, .cred.checked = true};

/* 0: it has to be asked for. */
static uint32_t mode_known(struct world *w, uint64_t ino)
{
    struct ask look = {0};
    struct fs_op op = {.code = FS_GETATTR, .ino = ino, .cred.checked = true};
    ask_op(w->all, &look, ino ? &op : &named);
    uint32_t mode = look.out ? 0 : look.request.result.attr.mode;
    if (look.out)
        remote_give_up(w->all->remote); /* the last question of a test */
    ask_end(&look);
    return mode;
}

static void own_changes_leave_the_rest(void **state)
{
    (void)state;
    struct world *w = begin_world_with((struct remote_options){.read_one = true, .alone = true});
    struct ask first = {0};
    struct message message = {.kind = MESSAGE_REPLY,
                              .number = 1,
                              .session = w->all->sessions + 100,
                              .serial = 1,
                              .reply.before = {5, 1},
                              .reply.stamp = {5, 1},
                              .reply.result.attr = {.ino = 2, .mode = 1}};
    ask_op(w->all, &first, &named);
    sim_advance(w->all->sim, MS);
    remote_deliver(w->all->remote, 1, &message);
    assert_int_equal(first.done, 1);
    ask_end(&first);
    change_behind(w, 3, 5);
    assert_int_equal(mode_known(w, 2), 1);
    assert_int_equal(mode_known(w, 3), 5);
    change_behind(w, 2, 6);
    assert_int_equal(mode_known(w, 2), 6);
    assert_int_equal(mode_known(w, 0), 6); /* by its name */
    assert_int_equal(mode_known(w, 3), 5);
    change_behind(w, 4, 9); /* others have changed something between */
    assert_int_equal(mode_known(w, 4), 9);
    assert_int_equal(mode_known(w, 3), 0);
    end_world(w);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answers_what_it_was_told),
        cmocka_unit_test(promise_ends),
        cmocka_unit_test(supply_that_comes_late),
        cmocka_unit_test(own_change_under_way),
        cmocka_unit_test(recall_waits_for_who_keeps),
        cmocka_unit_test(another_primary),
        cmocka_unit_test(appends_to_what_is_there),
        cmocka_unit_test(blocks_beside_a_change),
        cmocka_unit_test(the_cache_follows_its_budget_and_sheds_dropped_inodes),
        cmocka_unit_test(recall_waits_for_what_was_answered),
        cmocka_unit_test(newer_recall_waits_for_who_keeps),
        cmocka_unit_test(newer_recall_waits_for_later_changes),
        cmocka_unit_test(reminders_do_not_pile_up),
        cmocka_unit_test(sync_of_what_was_answered_ends),
        cmocka_unit_test(writes_go_with_their_sync),
        cmocka_unit_test(lock_is_given_back_behind_what_was_written),
        cmocka_unit_test(goes_back_after_no_lease),
        cmocka_unit_test(goes_back_after_no_answer),
        cmocka_unit_test(keeps_nothing_overtaken),
        cmocka_unit_test(sees_one_order),
        cmocka_unit_test(reads_behind_own_change),
        cmocka_unit_test(gives_back_behind_own_change),
        cmocka_unit_test(own_changes_leave_the_rest),
        cmocka_unit_test(asks_while_something_is_kept),
        cmocka_unit_test(queued_change_is_made_behind_what_overtook_it),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
