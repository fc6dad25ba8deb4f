/* SPDX-License-Identifier: MIT
 *
 * lazy_test.c: whatever replicas do alone, and in whichever order they hear of it, in the end they
 * have the same tree: that of one which was told everything at the end, in order.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "../mutants.h"
#include "../soak.h"
#include "core/fs/inode.h"
#include "core/fs/snapshots.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/merging.h"
#include "core/replica/reconcile/trace.h"
#include "world.h"

#define NAMES 5u

/* --- what programs do --- */

struct place {
    uint64_t dir, ino; /* ino 0: nothing has the name */
    uint32_t mode;
    char name[4];
};

static uint64_t look_up(struct replica *r, uint64_t dir, const char *name, uint32_t *mode)
{
    struct fs_op op = {.code = FS_LOOKUP, .ino = dir, .name = text(name)};
    enum err err = replica_do(r, &op);
    *mode = r->result.attr.mode;
    return err == OK ? r->result.attr.ino : 0;
}

/* A program may ask for a decision, too. */
static uint32_t some_level(const struct replica *r)
{
    if (r->plain || r->open || draw(r->w, 12))
        return 0;
    return draw(r->w, 2) ? FS_NAME_FORCED : FS_NAME_IMMEDIATE;
}

/* Some name, some levels down. */
static struct place find_place(struct replica *r)
{
    struct place place = {.ino = FS_ROOT_INO, .mode = FS_DIR};
    do {
        place.dir = place.ino;
        snprintf(place.name, sizeof place.name, "%c", 'a' + (int)draw(r->w, NAMES));
        place.ino = look_up(r, place.dir, place.name, &place.mode);
    } while (place.ino && (place.mode & FS_TYPE) == FS_DIR && draw(r->w, 3));
    return place;
}

static void write_something(struct replica *r, uint64_t ino)
{
    static uint8_t data[300000];
    struct world *w = r->w;
    size_t len = draw(w, 6) ? 1 + draw(w, 40) : 1 + draw(w, draw(w, 4) ? 9000 : sizeof data);
    struct fs_op op = {.code = FS_WRITE,
                       .ino = ino,
                       .offset = draw(w, 3) ? draw(w, 30) : draw(w, 20000),
                       .flags = draw(w, 4) ? 0 : FS_WRITE_APPEND};
    memset(data, 'a' + (int)draw(w, 26), len);
    op.value = (struct bytes){data, len};
    replica_do(r, &op);
}

static void make_something(struct replica *r, const struct place *place)
{
    bool dir = draw(r->w, 3) == 0, link = !dir && draw(r->w, 8) == 0;
    struct fs_op op = {.code = dir    ? FS_MKDIR
                               : link ? FS_SYMLINK
                                      : FS_MKNOD,
                       .ino = place->dir,
                       .name = text(place->name),
                       .mode = dir ? 0755 : FS_REG | 0644,
                       .value = link ? text("there") : (struct bytes){0},
                       .flags = some_level(r)};
    if (replica_do(r, &op) == OK && !dir && !link && draw(r->w, 3))
        write_something(r, r->result.attr.ino);
}

static void change_something(struct replica *r, const struct place *place)
{
    struct fs_op op = {.ino = place->ino};
    switch (draw(r->w, 4)) {
    case 0:
        op.code = FS_SETATTR;
        op.set = FS_SET_MODE;
        op.attr.mode = draw(r->w, 01000);
        break;
    case 1:
        op.code = FS_SETATTR;
        op.set = FS_SET_SIZE;
        op.attr.size = draw(r->w, draw(r->w, 4) ? 50 : 400000);
        break;
    case 2:
        op.code = FS_SETXATTR;
        op.name = text("user.x");
        op.value = text(draw(r->w, 2) ? "one" : "other");
        break;
    default:
        op.code = FS_SETATTR;
        op.set = FS_SET_UID;
        op.attr.uid = draw(r->w, 3);
        break;
    }
    replica_do(r, &op);
}

static void move_something(struct replica *r, const struct place *from)
{
    struct place to = find_place(r);
    bool link = draw(r->w, 4) == 0;
    struct fs_op op = {.code = FS_RENAME,
                       .ino = from->dir,
                       .name = text(from->name),
                       .ino2 = to.dir,
                       .name2 = text(to.name),
                       .flags = draw(r->w, 10) ? 0 : FS_RENAME_EXCHANGE};
    if (link)
        op = (struct fs_op){
            .code = FS_LINK, .ino = from->ino, .ino2 = to.dir, .name2 = text(to.name)};
    op.flags |= some_level(r);
    replica_do(r, &op);
}

static void do_something(struct replica *r)
{
    struct place place = find_place(r);
    bool dir = (place.mode & FS_TYPE) == FS_DIR;
    uint32_t what = draw(r->w, 10);
    struct fs_op remove = {
        .code = dir ? FS_RMDIR : FS_UNLINK, .ino = place.dir, .name = text(place.name)};
    remove.flags = some_level(r);
    if (!r->plain && !r->w->judges && draw(r->w, 12) == 0)
        rule_something(r, place.dir);
    else if (!place.ino)
        make_something(r, &place);
    else if (what < 2)
        replica_do(r, &remove);
    else if (what < 5)
        move_something(r, &place);
    else if (what < 7 || dir)
        change_something(r, &place);
    else
        write_something(r, place.ino);
}

/* Nobody else is there meanwhile, so nothing comes in its way. */
static void do_together(struct replica *r)
{
    together_begin(r);
    for (uint32_t i = 1 + draw(r->w, 4); i > 0; i--)
        do_something(r);
    assert_int_equal(together_commit(r), OK);
}

/* --- any order --- */

static void exchange(struct world *w)
{
    uint32_t from = draw(w, w->count), to = draw(w, w->count);
    if (from != to)
        replica_tell(&w->replicas[from], &w->replicas[to], 1 + draw(w, draw(w, 2) ? 1000 : 100000));
}

static void show(struct world *w, uint64_t seed)
{
    for (uint32_t i = 0; i < w->count; i++) {
        struct journal_status status;
        journal_status(w->replicas[i].journal, &status);
        print_message("seed %llu, replica %u: %u updates, %llu undone;", (unsigned long long)seed,
                      (unsigned)i + 1, (unsigned)status.updates, (unsigned long long)status.undone);
        for (uint32_t fate = 0; fate < APART_FATE_COUNT; fate++)
            print_message(" %llu", (unsigned long long)status.fates[fate]);
        print_message("\n");
    }
}

/* Names in the directory are decided from now on, or not any more. */
static void ask_for_level(struct replica *r)
{
    static const char *const levels[] = {"forced", "immediate", "causal"};
    struct fs_op op = {.code = FS_SETXATTR,
                       .ino = FS_ROOT_INO,
                       .name = text("user.pactfs.update"),
                       .value = text(levels[draw(r->w, 3)])};
    assert_int_equal(replica_do(r, &op), OK);
    op.value = text("never");
    assert_int_equal(replica_do(r, &op), ERR_INVAL);
}

static void strange_things(struct world *w, struct replica *r)
{
    switch (draw(w, 7)) {
    case 0:
        replica_back_up(r);
        break;
    case 1:
        if (r->number > 2) /* decisions stay */
            replica_restore(r);
        break;
    case 2:
        world_tidy(w);
        break;
    case 3:
        replica_forget(r);
        break;
    case 4:
        ask_for_level(r);
        break;
    default:
        replica_reclaim(r);
        break;
    }
}

static bool try_seed(uint64_t seed, bool judged)
{
    static struct world w;
    (judged ? world_begin_judged : world_begin)(&w, seed, 2 + (uint32_t)(seed % 4));
    for (uint32_t i = 20 + draw(&w, 60); i > 0; i--) {
        struct replica *r = &w.replicas[draw(&w, w.count)];
        uint32_t what = draw(&w, 20);
        if (what == 0)
            replica_restart(r);
        else if (draw(&w, 30) == 0)
            strange_things(&w, r);
        else if (what < 5)
            exchange(&w);
        else if (what == 5)
            replica_order(r);
        else if (judged && what < 12)
            do_together(r);
        else
            do_something(r);
    }
    world_tidy(&w);
    w.count++; /* it was told everything at the end, in order */
    bool one = world_is_one(&w);
    if (!one)
        print_error("seed %llu\n", (unsigned long long)seed);
    if (w.shows)
        show(&w, seed);
    world_end(&w);
    return one;
}

static void try_seeds(uint64_t count, bool judged)
{
#ifdef __SANITIZE_ADDRESS__
    count /= 4; /* make test runs all of them */
#endif
    const char *one = getenv("LAZY_SEED");
    uint64_t from = one ? strtoull(one, NULL, 10) : 1;
    uint64_t to = one ? from : soak_count(count, 6 * count);
    for (uint64_t seed = from; seed <= to; seed++)
        assert_true(try_seed(seed, judged));
}

static void all_end_alike(void **state)
{
    (void)state;
    try_seeds(400, false);
}

static void transactions_end_alike(void **state)
{
    (void)state;
    try_seeds(200, true);
}

/* Something else is carried out while updates wait for room: they have not been taken by that. */
static void what_found_no_room_is_not_there(void **state)
{
    static struct world w;
    struct replica *one = &w.replicas[0], *full = &w.replicas[1];
    struct fs_op make = {.code = FS_MKDIR, .ino = FS_ROOT_INO, .name = text("d"), .mode = 0755};
    (void)state;
    world_begin(&w, 1, 2);
    assert_int_equal(replica_do(one, &make), OK);
    replica_tell_in_vain(one, full);
    assert_int_equal(replica_do(full, &(struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO}), OK);
    assert_false(past_covers(journal_past(full->journal), journal_past(one->journal)));
    world_converge(&w);
    assert_true(world_is_one(&w));
    world_end(&w);
}

static uint64_t size_of(struct replica *r, uint64_t ino)
{
    struct fs_op op = {.code = FS_GETATTR, .ino = ino};
    assert_int_equal(replica_do(r, &op), OK);
    return r->result.attr.size;
}

/* Goes off duty if somebody else is on: a file of 2 bytes says "on". */
static void go_off_duty(struct replica *r, const uint64_t *files, uint32_t who)
{
    struct fs_op op = {.code = FS_WRITE, .ino = files[who], .value = text("off")};
    together_begin(r);
    assert_int_equal(size_of(r, files[0]) + size_of(r, files[1]), 4);
    assert_int_equal(replica_do(r, &op), OK);
    assert_int_equal(together_commit(r), OK);
}

/* Neither has written what the other wrote, and yet both together fit into no order. */
static void somebody_stays_on_duty(void **state)
{
    static struct world w;
    struct journal_status status;
    uint64_t files[2];
    (void)state;
    world_begin_judged(&w, 1, 2);
    for (uint32_t i = 0; i < 2; i++) {
        struct fs_op make = {.code = FS_MKNOD,
                             .ino = FS_ROOT_INO,
                             .name = text(i ? "one" : "other"),
                             .mode = FS_REG | 0644};
        assert_int_equal(replica_do(&w.replicas[0], &make), OK);
        files[i] = w.replicas[0].result.attr.ino;
        struct fs_op write = {.code = FS_WRITE, .ino = files[i], .value = text("on")};
        assert_int_equal(replica_do(&w.replicas[0], &write), OK);
    }
    world_converge(&w);
    go_off_duty(&w.replicas[0], files, 0);
    go_off_duty(&w.replicas[1], files, 1);
    world_converge(&w);
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(size_of(&w.replicas[i], files[0]), 3); /* the earlier one stays */
        assert_int_equal(size_of(&w.replicas[i], files[1]), 2);
        journal_status(w.replicas[i].journal, &status);
        assert_int_equal(status.fates[APART_SPARED], 1);
    }
    assert_true(world_is_one(&w));
    world_end(&w);
}

/* Who is alone notices nothing. */
static void alone_it_is_a_plain_volume(void **state)
{
    static struct world w;
    static struct fixture plain;
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        world_begin(&w, seed, 1);
        fixture_init(&plain);
        w.replicas[0].plain = &plain;
        for (uint32_t i = 0; i < 60; i++)
            do_something(&w.replicas[0]);
        bool same = replica_is_plain(&w.replicas[0]);
        if (!same)
            print_error("seed %llu\n", (unsigned long long)seed);
        assert_true(same);
        fixture_free(&plain);
        world_end(&w);
    }
}

/* A client that got no answer asks another replica: a line is there once, a file is one. */
static void a_call_takes_effect_once(void **state)
{
    static struct world w;
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        world_begin(&w, seed, 2);
        struct replica *a = &w.replicas[0], *b = &w.replicas[1];
        struct fs_op make = {
            .code = FS_MKNOD, .ino = FS_ROOT_INO, .name = text("log"), .mode = FS_REG | 0644};
        ask_both(a, b, &make);
        struct fs_op add = {.code = FS_WRITE,
                            .ino = b->result.attr.ino, /* as the second one has answered */
                            .value = text("line\n"),
                            .flags = FS_WRITE_APPEND};
        if (seed % 2)
            replica_tell(a, b, 100000);
        replica_do(b, &add);
        world_converge(&w);
        ask_both(a, b, &add);
        world_converge(&w);
        struct fs_op look = {.code = FS_GETATTR, .ino = add.ino};
        assert_int_equal(replica_do(a, &look), OK);
        assert_int_equal(a->result.attr.size, 10);
        struct fs_op root = {.code = FS_READDIR, .ino = FS_ROOT_INO, .length = 100};
        assert_int_equal(replica_do(a, &root), OK);
        assert_int_equal(a->result.entry_count, 3); /* ".", "..", "log" */
        world_end(&w);
    }
}

/* LZ6. The clients go on at a replica that lacks their calls, and repeat the last one there. The
 * first replica is a minority, so its earlier calls come later in the order. */
static void a_call_is_no_repetition_of_a_later_one(void **state)
{
    static struct world w;
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        world_begin(&w, seed, 2);
        struct replica *a = &w.replicas[0], *b = &w.replicas[1];
        struct fs_op make = {
            .code = FS_MKNOD, .ino = FS_ROOT_INO, .name = text("log"), .mode = FS_REG | 0644};
        assert_int_equal(replica_do(a, &make), OK);
        struct fs_op add = {.code = FS_WRITE,
                            .ino = a->result.attr.ino,
                            .value = text("+"),
                            .flags = FS_WRITE_APPEND};
        world_converge(&w);
        journal_set_minority(a->journal, true);
        for (uint32_t i = 0; i < 10; i++)
            assert_int_equal(replica_do(a, &add), OK);
        ask_both(a, b, &add);
        for (uint32_t i = 0; i < 30; i++)
            assert_int_equal(replica_do(b, &add), OK);
        world_converge(&w);
        struct fs_op look = {.code = FS_GETATTR, .ino = add.ino};
        assert_int_equal(replica_do(b, &look), OK);
        assert_int_equal(b->result.attr.size, 41);
        world_end(&w);
    }
}

static void state_is(struct replica *r, uint64_t ino, const char *state)
{
    struct fs_op ask = {.code = FS_GETXATTR, .ino = ino, .name = text("system.pactfs.state")};
    assert_int_equal(replica_do(r, &ask), OK);
    assert_int_equal(r->result.value.len, strlen(state));
    assert_memory_equal(r->result.value.data, state, strlen(state));
}

/* Committed while a replica is away; stable when all have it. */
static void a_file_tells_its_state(void **state)
{
    static struct world w;
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        world_begin(&w, seed, 3);
        struct replica *first = &w.replicas[0], *author = &w.replicas[1];
        struct fs_op make = {
            .code = FS_MKNOD, .ino = FS_ROOT_INO, .name = text("log"), .mode = FS_REG | 0644};
        assert_int_equal(replica_do(author, &make), OK);
        uint64_t ino = author->result.attr.ino;
        state_is(author, ino, "tentative");
        replica_tell(author, first, 100000);
        replica_order(first);
        replica_tell(first, author, 100000);
        state_is(author, ino, w.commits ? "committed" : "tentative");
        world_tidy(&w);
        state_is(author, ino, w.commits ? "committed" : "stable");
        world_end(&w);
    }
}

static enum err change_root(struct replica *r)
{
    struct fs_op op = {.code = FS_SETATTR, .ino = FS_ROOT_INO, .set = FS_SET_MODE};
    op.attr.mode = 0700 | draw(r->w, 0100);
    return replica_do(r, &op);
}

/* The others take changes for so many starts; and when it is back, again. */
static void one_is_away_for_long(void **state)
{
    static struct world w;
    (void)state;
    world_begin(&w, 1, 2);
    struct replica *here = &w.replicas[0], *away = &w.replicas[1];
    for (uint32_t i = 0; i < LIVES_MOST(2); i++) {
        replica_restart(here);
        assert_int_equal(journal_lives_left(here->journal), LIVES_MOST(2) - i);
        assert_int_equal(change_root(here), OK);
    }
    assert_int_equal(change_root(here), OK); /* that author is known */
    journal_share(here->journal, 3);
    assert_int_equal(change_root(here), OK); /* also when there are more replicas */
    replica_restart(here);
    assert_int_equal(change_root(here), ERR_LIMIT);
    for (uint32_t i = 0; i < 3; i++) {
        replica_restart(away);
        assert_int_equal(change_root(away), OK);
    }
    world_tidy(&w);
    assert_int_equal(change_root(here), OK);
    world_end(&w);
}

/* Each of them is started so often that it takes no more changes; then they meet. */
static void all_are_away_for_long(void **state)
{
    static struct world w;
    (void)state;
    world_begin(&w, 2, 3);
    for (uint32_t i = 0; i < 3; i++) {
        enum err err;
        do {
            replica_restart(&w.replicas[i]);
            err = change_root(&w.replicas[i]);
        } while (err == OK);
        assert_int_equal(err, ERR_LIMIT);
    }
    world_tidy(&w);
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(change_root(&w.replicas[i]), OK);
    world_end(&w);
}

/* Of what it lacks, nothing is left that could be told; what comes next does not hide that. */
static void an_old_disk_takes_nothing_new(void **state)
{
    static struct world w;
    (void)state;
    world_begin(&w, 3, 2);
    struct replica *here = &w.replicas[0], *old = &w.replicas[1];
    assert_int_equal(change_root(here), OK);
    world_converge(&w);
    replica_back_up(old);
    assert_int_equal(change_root(here), OK);
    assert_int_equal(change_root(here), OK);
    world_converge(&w);
    replica_trim(here, journal_time(here->journal));
    replica_restore(old);
    uint64_t before = journal_time(old->journal);
    assert_int_equal(change_root(here), OK);
    replica_tell(here, old, 100000);
    assert_int_equal(journal_time(old->journal), before);
    world_end(&w);
}

/* What a third one had told it, too. */
static void who_leaves_takes_nothing_along(void **state)
{
    static struct world w;
    static struct lazy l;
    static struct net net = {.self = 2};
    (void)state;
    world_begin(&w, 1, 2);
    assert_int_equal(change_root(&w.replicas[0]), OK);
    replica_tell(&w.replicas[0], &w.replicas[1], 100000);
    l.journal = w.replicas[1].journal;
    l.group.net = &net;
    l.neighbour_count = 1;
    l.neighbours[0] = (struct neighbour){.node = 3};
    assert_int_equal(gossip_unsent(&l), 0);
    l.leaves = true;
    assert_int_equal(gossip_unsent(&l), 1);
    world_end(&w);
}

/* Also of a large directory: without what is tentative. */
static void what_is_committed_is_listed(void **state)
{
    static struct world w;
    enum { FILES = 300 };
    char name[12];
    (void)state;
    world_begin(&w, 2, 2);
    struct replica *r = &w.replicas[0];
    for (int i = 0; i <= FILES; i++) {
        struct fs_op make = {.code = FS_MKNOD, .ino = FS_ROOT_INO, .mode = FS_REG | 0644};
        snprintf(name, sizeof name, "%d", i);
        make.name = text(name);
        if (i == FILES)
            replica_order(r);
        assert_int_equal(replica_do(r, &make), OK);
    }
    struct fs_op list = {.code = FS_READDIR,
                         .ino = FS_ROOT_INO,
                         .length = 2 * FILES,
                         .flags = FS_READDIR_PLUS,
                         .txn = FS_TXN_COMMITTED};
    assert_int_equal(replica_do(r, &list), OK);
    assert_int_equal(r->result.entry_count, FILES + 2); /* ".", ".." */
    world_end(&w);
}

static uint32_t traces_of(const struct replica *r)
{
    uint32_t count = 0;
    for (size_t i = 0; i < r->volume.count; i++)
        count +=
            trace_is_key(&r->volume.items[i]->key) && !journal_is_key(&r->volume.items[i]->key);
    return count;
}

static uint64_t make_named(struct replica *r, enum fs_code code, uint64_t dir, const char *name)
{
    struct fs_op op = {.code = code, .ino = dir, .name = text(name), .mode = 0755};
    assert_int_equal(replica_do(r, &op), OK);
    return r->result.attr.ino;
}

/* A file that was written, moved over another one and removed with its directory. */
static void what_was_removed_is_forgotten(void **state)
{
    static struct world w;
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        world_begin(&w, seed, 3);
        struct replica *r = &w.replicas[0];
        uint64_t dir = make_named(r, FS_MKDIR, FS_ROOT_INO, "d");
        world_tidy(&w);
        uint32_t before = traces_of(r);
        uint64_t sub = make_named(r, FS_MKDIR, dir, "sub");
        write_something(r, make_named(r, FS_MKNOD, sub, "a"));
        write_something(r, make_named(r, FS_MKNOD, sub, "b"));
        struct fs_op ops[] = {
            {.code = FS_RENAME, .ino = sub, .name = text("a"), .ino2 = sub, .name2 = text("b")},
            {.code = FS_UNLINK, .ino = sub, .name = text("b")},
            {.code = FS_RMDIR, .ino = dir, .name = text("sub")}};
        for (uint32_t i = 0; i < sizeof ops / sizeof *ops; i++)
            assert_int_equal(replica_do(r, &ops[i]), OK);
        assert_true(traces_of(r) > before);
        world_tidy(&w);
        for (uint32_t i = 0; i < w.count; i++)
            assert_int_equal(traces_of(&w.replicas[i]), before);
        assert_true(world_is_one(&w));
        world_end(&w);
    }
}

static uint32_t said_to; /* node */

static enum err note_send(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    (void)net;
    (void)pieces;
    (void)count;
    said_to = to;
    return OK;
}

static uint64_t no_time(struct env *env)
{
    (void)env;
    return 0;
}

/* The parts of a replica manager that anti-entropy consults, all empty. */
static void parts_begin(struct lazy *l)
{
    static const struct env_ops ops = {.mono_ns = no_time};
    static struct env env = {.ops = &ops};
    l->env = &env;
    l->journal = journal_new(&(struct journal_options){0});
    l->comparison = comparison_new(l);
}

static void parts_end(struct lazy *l)
{
    comparison_free(l->comparison, false);
    journal_free(l->journal);
}

/* Who shall have no replica any more waits until the others have what was done there. */
static void who_leaves_is_answered(void **state)
{
    static const struct net_ops ops = {.send = note_send};
    static struct net net = {&ops, 1};
    static struct lazy l;
    struct have have = {.asks = true, .whole = true};
    struct message m = {.kind = MESSAGE_HAVE};
    struct arena arena;
    (void)state;
    arena_init(&arena);
    arena_init(&l.told);
    arena_init(&l.group.arena);
    l.group.net = &net;
    parts_begin(&l);
    l.serves = true;
    l.durable_past.last = l.durable_room;
    m.body = have_encode(&have, &arena);
    gossip_have(&l, 3, &m);
    assert_int_equal(said_to, 3);
    said_to = 0;
    have.asks = false; /* or two would answer each other for ever */
    m.body = have_encode(&have, &arena);
    gossip_have(&l, 3, &m);
    assert_int_equal(said_to, 0);
    parts_end(&l);
    arena_free(&l.group.arena);
    arena_free(&l.told);
    arena_free(&arena);
}

/* What is in memory alone may be lost: nobody would ever have it. */
static void an_answer_rests_on_the_disk(void **state)
{
    static struct lazy l;
    struct arena arena;
    (void)state;
    arena_init(&l.told);
    arena_init(&arena);
    l.durable_past.last = l.durable_room;
    past_add(&l.durable_past, (struct stamp){5, 1 << 16 | 7});
    struct bytes told = lazy_group.past(&l.group);
    struct cursor c = cursor_over(told.data, told.len);
    struct past past = get_past(&c, &arena);
    assert_true(!c.bad && past.count == 1 && past.last[0].time == 5);
    arena_free(&arena);
    arena_free(&l.told);
}

static void neighbour_has(struct neighbour *n, uint32_t node, struct stamp last)
{
    *n = (struct neighbour){.node = node, .known = true, .whole = true, .time = last.time};
    n->has.last = n->room;
    past_add(&n->has, last);
}

/* Nothing is forgotten that somebody lacks, or has not said to have. */
static void the_log_is_cut_behind_all(void **state)
{
    static struct lazy l;
    static struct net net = {.self = 1};
    const struct stamp first = {5, 1 << 16 | 7}, second = {9, 1 << 16 | 7};
    (void)state;
    l.group.net = &net;
    l.durable_past.last = l.durable_room;
    parts_begin(&l);
    l.durable_time = second.time;
    past_add(&l.durable_past, second);
    l.neighbour_count = 2;
    neighbour_has(&l.neighbours[0], 2, second);
    l.neighbours[1] = (struct neighbour){.node = 3};
    assert_int_equal(gossip_floor(&l).time, 0); /* it has never been heard of */
    neighbour_has(&l.neighbours[1], 3, first);
    assert_int_equal(gossip_floor(&l).time, first.time);
    neighbour_has(&l.neighbours[1], 3, second);
    assert_int_equal(gossip_floor(&l).time, second.time);
    l.neighbours[1].count = 1; /* it knows of one more replica */
    l.neighbours[1].nodes[0] = 4;
    assert_int_equal(gossip_floor(&l).time, 0);
    parts_end(&l);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(alone_it_is_a_plain_volume),
        cmocka_unit_test(a_call_takes_effect_once),
        cmocka_unit_test(a_call_is_no_repetition_of_a_later_one),
        cmocka_unit_test(the_later_gets_the_next_one),
        cmocka_unit_test(a_rule_that_fails_does_nothing),
        cmocka_unit_test(a_rule_that_fails_later_is_undone_whole),
        cmocka_unit_test(a_rule_finds_no_removed_directory),
        cmocka_unit_test(who_asked_may_forget),
        cmocka_unit_test(what_others_wrote_is_not_lost),
        cmocka_unit_test(a_rule_replaces_nothing_unseen),
        cmocka_unit_test(verdicts_by_example),
        cmocka_unit_test(what_stays_fits_into_one_order),
        cmocka_unit_test(somebody_stays_on_duty),
        cmocka_unit_test(a_file_tells_its_state),
        cmocka_unit_test(one_is_away_for_long),
        cmocka_unit_test(all_are_away_for_long),
        cmocka_unit_test(an_old_disk_takes_nothing_new),
        cmocka_unit_test(an_answer_rests_on_the_disk),
        cmocka_unit_test(who_leaves_is_answered),
        cmocka_unit_test(who_leaves_takes_nothing_along),
        cmocka_unit_test(what_is_committed_is_listed),
        cmocka_unit_test(what_was_removed_is_forgotten),
        cmocka_unit_test(what_found_no_room_is_not_there),
        cmocka_unit_test(who_has_lost_its_seat_listens_first),
        cmocka_unit_test(a_reported_value_is_carried),
        cmocka_unit_test(the_log_is_cut_behind_all),
        /* These take seconds: what others notice too is noticed before. */
        cmocka_unit_test(there_is_one_decision_for_each_place),
        cmocka_unit_test(all_end_alike),
        cmocka_unit_test(transactions_end_alike),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
