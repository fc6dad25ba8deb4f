/* SPDX-License-Identifier: MIT
 *
 * journey_back.c: a copy that has changes of its own comes back to the primary's records: RJ1 to
 * RJ4 of replica/offline/rejoin.h, P6 of client/offline/apart.h.
 */
#include "journey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/client/offline/apart_private.h"
#include "core/replica/offline/rejoin.h"

#define MUCH (300u << 10)

static void rest(struct journey *j)
{
    for (uint32_t i = 0; i < WRITERS; i++)
        j->machines[i / PROGRAMS].programs[i % PROGRAMS].rests = true;
    sim_advance(j->sim, 5 * SECOND);
}

static bool is_ready_again(void *ctx)
{
    return is_ready(ctx);
}

static bool has_returned(void *ctx)
{
    return machine_state(ctx) == APART_TOGETHER;
}

/* It is not compared with the primary's; and what others did is there when it is cut off again. */
void soon_ready_again(void **state)
{
    struct journey *j = journey_begun(19);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note");
    char text[16];
    (void)state;
    uint32_t compared = m->compared;
    for (uint32_t i = 0; i < rounds(10); i++) {
        cut_until_alone(j, 0);
        snprintf(text, sizeof text, "text %u", i);
        machine_put(other, note, 0, text);
        sim_advance(j->sim, 3 * SECOND);
        machine_cut(m, false);
        assert_true(sim_run_until(j->sim, has_returned, m, 10 * SECOND));
        assert_true(sim_run_until(j->sim, is_ready_again, m, SECOND));
        machine_expect(m, note, text);
        cut_until_alone(j, 0);
        machine_expect(m, note, text);
        machine_cut(m, false);
    }
    assert_int_equal(m->compared, compared);
    journey_over(j);
}

/* Nobody asked for anything while it was back: whenever that ends, programs go on with what they
 * did. */
void unplugged_at_once(void **state)
{
    struct journey *j = journey_begun(25);
    struct machine *m = &j->machines[0];
    uint64_t note = machine_make(&j->machines[TRAVELLERS], "note");
    char text[16];
    (void)state;
    rest(j);
    machine_cut(m, true);
    for (uint32_t i = 0; i < 30; i++) {
        snprintf(text, sizeof text, "text %02u", i);
        machine_put(m, note, 0, text);
        machine_cut(m, false);
        assert_true(sim_run_until(j->sim, has_returned, m, 10 * SECOND));
        for (uint32_t steps = i; steps > 0; steps--)
            sim_step(j->sim);
        machine_cut(m, true);
        machine_expect(m, note, text);
    }
    m->misses_records = true; /* the primary confirms the change long before the copy gets it */
    machine_put(m, note, 0, "the end");
    machine_cut(m, false);
    assert_true(sim_run_until(j->sim, has_returned, m, 10 * SECOND));
    sim_advance(j->sim, 2 * SECOND);
    machine_cut(m, true);
    machine_expect(m, note, "the end");
    m->misses_records = false;
    machine_cut(m, false);
    journey_over(j);
}

/* A file has its number, and waits for room on the disk, while all before it goes to the volume:
 * its own turn is yet to come. */
void made_while_it_returns(void **state)
{
    struct journey *j = journey_begun(40);
    struct machine *m = &j->machines[0];
    struct apart_agent *a = m->apart;
    (void)state;
    rest(j);
    machine_cut(m, true);
    machine_make(m, "early");
    uint64_t late = log_promise(a);
    machine_cut(m, false);
    sim_advance(j->sim, 3 * SECOND);
    assert_true(a->kept.done == late - 1);
    assert_int_not_equal(machine_state(m), APART_TOGETHER);
    log_settle(a, late);
    journey_over(j);
}

struct maker {
    struct machine *machine;
    struct request request;
    char name[16];
    uint32_t made;
    bool ends, ended;
};

static void make_next(struct maker *maker);

static void has_made(struct request *request)
{
    struct maker *maker = request->ctx;
    assert_int_equal(request->err, OK);
    request_end(request);
    if (maker->ends)
        maker->ended = true;
    else
        make_next(maker);
}

static void make_next(struct maker *maker)
{
    struct executor *executor = machine_executor(maker->machine);
    snprintf(maker->name + 1, sizeof maker->name - 1, "%u", maker->made++);
    request_begin(&maker->request);
    maker->request.op = (struct fs_op){.code = FS_MKNOD,
                                       .ino = FS_ROOT_INO,
                                       .mode = 0100644,
                                       .name = bytes_from(maker->name),
                                       .cred.checked = true};
    maker->request.durable = true;
    maker->request.done = has_made;
    maker->request.ctx = maker;
    assert_false(executor->ops->execute(executor, &maker->request));
}

static bool have_ended(void *ctx)
{
    const struct maker *makers = ctx;
    return makers[0].ended && makers[1].ended && makers[2].ended;
}

/* Programs make files all the while, so that there is always one that is not made yet. */
void makes_without_end(void **state)
{
    struct journey *j = journey_begun(43);
    struct machine *m = &j->machines[0];
    struct maker makers[3] = {{.name = "a"}, {.name = "b"}, {.name = "c"}};
    (void)state;
    rest(j);
    machine_cut(m, true);
    machine_make(m, "first");
    for (uint32_t i = 0; i < 3; i++) {
        makers[i].machine = m;
        make_next(&makers[i]);
        sim_advance(j->sim, MS / 3);
    }
    machine_cut(m, false);
    assert_true(sim_run_until(j->sim, has_returned, m, 20 * SECOND));
    for (uint32_t i = 0; i < 3; i++)
        makers[i].ends = true;
    assert_true(sim_run_until(j->sim, have_ended, makers, 10 * SECOND));
    for (uint32_t i = 0; i < 3; i++)
        request_free(&makers[i].request);
    journey_over(j);
}

/* --- P9 of client/offline/apart.h --- */

static bool goes_on(void *ctx)
{
    return machine_state(ctx) != APART_TOGETHER;
}

/* However short it was back, while others worked on the same files: its programs soon go on. */
void cut_off_again(void **state)
{
    (void)state;
    for (uint64_t seed = 41; seed < 43; seed++) { /* one of them with cache = write-back */
        struct journey *j = journey_begun(seed);
        struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
        uint64_t note = machine_make(other, "note"), patience = 2 * j->contract.failover_ns;
        sim_advance(j->sim, 2 * SECOND);
        for (uint32_t i = 0; i < rounds(25); i++) {
            machine_cut(m, true);
            machine_put(other, note, 0, i % 2 ? "one" : "two");
            sim_advance(j->sim, chance_below(&j->chance, 3000) * MS);
            machine_cut(m, false);
            assert_true(sim_run_until(j->sim, has_returned, m, 10 * SECOND));
            sim_advance(j->sim, chance_below(&j->chance, 150) * MS);
            machine_cut(m, true);
            assert_true(sim_run_until(j->sim, goes_on, m, patience + 2 * SECOND));
        }
        machine_cut(m, false);
        journey_over(j);
    }
}

static void append(struct machine *m, uint64_t ino, const char *text)
{
    struct request request = {0};
    const struct fs_op op = {
        .code = FS_WRITE, .ino = ino, .flags = FS_WRITE_APPEND, .value = bytes_from(text)};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    request_end(&request);
    request_free(&request);
}

/* The primary does the first, and the answer is lost; the second never gets there, and the copy has
 * not yet seen what became of the first. */
void appended_twice_unheard(void **state)
{
    struct journey *j = journey_begun(34);
    struct machine *m = &j->machines[0];
    uint64_t note = machine_make(&j->machines[TRAVELLERS], "note");
    (void)state;
    rest(j);
    for (uint32_t node = 1; node <= NODES; node++)
        sim_net_cut(j->sim, node, m->number, true);
    append(m, note, "first ");
    machine_cut(m, false);
    assert_true(sim_run_until(j->sim, has_returned, m, 10 * SECOND));
    machine_cut(m, true);
    append(m, note, "second");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(&j->machines[TRAVELLERS], note, "first second");
    journey_over(j);
}

static void put_much(struct machine *m, uint64_t ino, uint32_t part)
{
    char *text = malloc(MUCH + 1);
    assert_non_null(text);
    memset(text, 'x', MUCH);
    text[MUCH] = 0;
    machine_put(m, ino, (uint64_t)part * MUCH, text);
    free(text);
}

static int64_t time_of_writing(struct machine *m, uint64_t ino)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_GETATTR, .ino = ino};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    int64_t mtime = request.result.attr.mtime;
    request_end(&request);
    request_free(&request);
    return mtime;
}

/* A file that was made some time before is, for `make`, as new as it was. */
void written_later_than_made(void **state)
{
    struct journey *j = journey_begun(37);
    struct machine *m = &j->machines[0];
    const uint64_t stamp = machine_make(m, "stamp"), saved = machine_make(m, "saved");
    (void)state;
    rest(j);
    machine_cut(m, true);
    uint64_t small = machine_make(m, "small"), large = machine_make(m, "large");
    sim_advance(j->sim, 10 * SECOND);
    machine_put(m, small, 0, "text");
    for (uint32_t i = 0; i < 3; i++)
        put_much(m, large, i);
    const uint64_t copied = machine_make(m, "copied");
    const struct fs_op ops[] = {
        {.code = FS_SETATTR, .ino = stamp, .set = FS_SET_SIZE | FS_SET_MTIME_NOW},
        {.code = FS_SETATTR, .ino = copied, .set = FS_SET_MTIME, .attr = {.mtime = 7}},
        {.code = FS_RENAME,
         .ino = FS_ROOT_INO,
         .name = bytes_from("copied"),
         .ino2 = FS_ROOT_INO,
         .name2 = bytes_from("saved")}};
    struct request request = {0};
    machine_put(m, copied, 0, "as rsync writes");
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++)
        assert_int_equal(machine_ask(m, &request, &ops[i]), OK);
    request_end(&request);
    request_free(&request);
    int64_t written = time_of_writing(m, small), last = time_of_writing(m, large);
    const int64_t emptied = time_of_writing(m, stamp);
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    assert_true(time_of_writing(&j->machines[TRAVELLERS], stamp) == emptied);
    assert_int_equal(time_of_writing(&j->machines[TRAVELLERS], saved), 7);
    assert_true(time_of_writing(&j->machines[TRAVELLERS], small) == written);
    assert_true(time_of_writing(&j->machines[TRAVELLERS], large) == last);
    journey_over(j);
}

/* While the copy takes its changes back, the machine writes, and has the bytes no more when that
 * wants them: it gets them from the primary. */
void forgets_what_it_sent(void **state)
{
    struct journey *j = journey_begun(35);
    struct machine *m = &j->machines[0];
    uint64_t note = machine_make(m, "note"), large = machine_make(m, "large");
    (void)state;
    rest(j);
    put_much(m, large, 0);
    machine_cut(m, true);
    put_much(m, large, 0);
    machine_cut(m, false);
    assert_true(sim_run_until(j->sim, has_returned, m, 10 * SECOND));
    j->forgets = true;
    sim_disk_stall(m->env, 2 * SECOND);
    for (uint32_t i = 0; i < 50; i++) {
        m->spared |= 15; /* each time */
        machine_put(m, note, 0, "back ");
        sim_advance(j->sim, 20 * MS);
    }
    assert_true(sim_run_until(j->sim, is_ready_again, m, 5 * SECOND));
    journey_over(j);
}

/* In any step of it. */
void stopped_while_it_rejoins(void **state)
{
    struct journey *j = journey_begun(20);
    struct machine *m = &j->machines[0];
    (void)state;
    for (uint32_t i = 0; i < rounds(20); i++) {
        journey_wait(j, all_together, "it is back");
        cut_until_alone(j, 0);
        sim_advance(j->sim, SECOND);
        machine_cut(m, false);
        assert_true(sim_run_until(j->sim, has_returned, m, 10 * SECOND));
        for (uint32_t steps = chance_below(&j->chance, 60); steps > 0; steps--)
            sim_step(j->sim);
        machine_kill(m, i % 2);
        machine_turn_on(m);
    }
    journey_over(j);
}

/* In any step, and where no node is in reach: it has what was done on it, or programs wait. */
void stopped_and_unplugged(void **state)
{
    struct journey *j = journey_begun(32);
    struct machine *m = &j->machines[0];
    uint64_t note = machine_make(&j->machines[TRAVELLERS], "note");
    struct apart_status status;
    char text[16];
    (void)state;
    rest(j);
    for (uint32_t i = 0; i < 60; i++) {
        snprintf(text, sizeof text, "text %02u", i);
        machine_cut(m, true);
        machine_put(m, note, 0, text);
        machine_cut(m, false);
        assert_true(sim_run_until(j->sim, has_returned, m, 10 * SECOND));
        for (uint32_t steps = 2 * i; steps > 0; steps--)
            sim_step(j->sim);
        machine_cut(m, true);
        machine_kill(m, false);
        machine_turn_on(m);
        sim_advance(j->sim, SECOND);
        apart_status(m->apart, &status);
        if (status.ready)
            machine_expect(m, note, text);
        machine_cut(m, false);
        journey_wait(j, all_together, "it is back");
    }
    journey_over(j);
}

/* The primary has no records from so long ago. */
void away_beyond_the_log(void **state)
{
    struct journey *j = journey_begun(21);
    struct machine *m = &j->machines[0];
    (void)state;
    uint32_t compared = m->compared;
    cut_until_alone(j, 0);
    sim_advance(j->sim, SECOND);
    for (uint32_t i = 0; i < NODES; i++) { /* all have the volume from another */
        replica_off(&j->nodes[i], false);
        sim_disk_lose(j->nodes[i].disk);
        j->nodes[i].formatted = false;
        replica_on(&j->nodes[i]);
        journey_wait(j, all_members, "all nodes have a replica again");
    }
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    assert_true(m->compared > compared);
    journey_over(j);
}

/* It went on alone before its machine was upgraded: it has a shorter note, and no way back but that
 * it is compared. */
void copy_of_an_earlier_version(void **state)
{
    struct journey *j = journey_begun(28);
    struct machine *m = &j->machines[0];
    uint64_t note = machine_make(&j->machines[TRAVELLERS], "note");
    uint8_t kept[50];
    (void)state;
    uint32_t compared = m->compared;
    sim_advance(j->sim, SECOND);
    cut_until_alone(j, 0);
    machine_put(m, note, 0, "mine");
    rejoin_forget(m->apart->replica);
    assert_true(store_note(m->store).len > sizeof kept);
    memcpy(kept, store_note(m->store).data, sizeof kept);
    assert_int_equal(store_set_note(m->store, (struct bytes){kept, sizeof kept}), OK);
    sim_advance(j->sim, 2 * SECOND); /* it is on the disk */
    machine_kill(m, false);
    machine_turn_on(m);
    assert_int_equal(machine_state(m), APART_ALONE);
    machine_expect(m, note, "mine");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    assert_true(m->compared > compared);
    machine_expect(&j->machines[TRAVELLERS], note, "mine");
    journey_over(j);
}

/* --- P6 of client/offline/apart.h --- */

static bool is_back(struct journey *j)
{
    return is_ready(&j->machines[0]);
}

/* Somebody copies the disk of a machine that is away to another one. The first that comes back has
 * changed the volume; the other one keeps what it has. */
void two_clones(void **state)
{
    struct journey *j = journey_begun(22);
    struct machine *m = &j->machines[0], *clone = &j->machines[1];
    uint64_t note = machine_make(&j->machines[TRAVELLERS], "note");
    struct apart_status status;
    (void)state;
    rest(j);
    machine_cut(m, true); /* once for nothing */
    machine_expect(m, note, "");
    machine_cut(m, false);
    journey_wait(j, is_back, "it is back");
    machine_cut(m, true);
    machine_cut(clone, true);
    machine_put(m, note, 0, "both");
    machine_kill(m, false);
    machine_kill(clone, false);
    sim_disk_free(clone->disk);
    clone->disk = sim_disk_clone(m->disk);
    machine_turn_on(m);
    machine_turn_on(clone);
    machine_put(m, note, 0, "first");
    machine_put(clone, note, 0, "second");
    machine_put(clone, note, 6, " twice");
    machine_cut(m, false);
    journey_wait(j, is_back, "the first is back");
    machine_cut(clone, false);
    sim_advance(j->sim, 20 * SECOND);
    apart_status(clone->apart, &status);
    assert_int_equal(status.err, ERR_EXIST);
    machine_expect(clone, note, "second twice");
    machine_expect(m, note, "first");
    machine_kill(clone, false);
    sim_disk_lose(clone->disk);
    clone->formatted = false;
    machine_turn_on(clone);
    journey_over(j);
}

/* --- files without a name, and names without a file --- */

static uint64_t make_nameless(struct machine *m, const char *text)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_TMPFILE, .ino = FS_ROOT_INO, .mode = 0100600};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    uint64_t ino = m->open = request.result.attr.ino;
    request_end(&request);
    request_free(&request);
    machine_put(m, ino, 0, text);
    return ino;
}

static void give_name(struct machine *m, uint64_t ino, const char *name)
{
    struct request request = {0};
    const struct fs_op op = {
        .code = FS_LINK, .ino = ino, .ino2 = FS_ROOT_INO, .name2 = bytes_from(name)};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    request_end(&request);
    request_free(&request);
}

static uint64_t find(struct machine *m, const char *name)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_LOOKUP, .ino = FS_ROOT_INO, .name = bytes_from(name)};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    uint64_t ino = request.result.attr.ino;
    request_end(&request);
    request_free(&request);
    return ino;
}

/* A program goes on with it when the machine is back; or it gets a name, there or here. */
void made_without_a_name(void **state)
{
    journey_is_busy = true;
    struct journey *j = journey_begun(23);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    (void)state;
    uint64_t before = make_nameless(m, "made before");
    cut_until_alone(j, 0);
    give_name(m, before, "before");
    uint64_t linked = make_nameless(m, "linked alone");
    give_name(m, linked, "linked");
    uint64_t open = make_nameless(m, "still open");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, find(other, "before"), "made before");
    machine_expect(other, find(other, "linked"), "linked alone");
    machine_expect(m, open, "still open");
    machine_put(m, open, 6, "written");
    give_name(m, open, "late");
    machine_expect(other, find(other, "late"), "still written");
    m->open = 0;
    journey_over(j);
}

/* After a start nobody knows how a file is called that was opened by a handle; what lies beside it
 * is called like it all the same. */
void name_that_nobody_told(void **state)
{
    struct journey *j = journey_begun(24);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note"), number = 0;
    struct request request = {0};
    const struct fs_op list = {.code = FS_READDIR, .ino = FS_ROOT_INO, .length = 100};
    uint32_t called = 0;
    (void)state;
    rest(j);
    sim_advance(j->sim, 180 * SECOND); /* nothing is remembered of its making */
    machine_cut(m, true);
    machine_put(m, note, 0, "mine");
    machine_put(other, note, 0, "theirs");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    assert_int_equal(journey_told(j, &number), 1);
    assert_int_equal(machine_ask(other, &request, &list), OK);
    for (uint32_t i = 0; i < request.result.entry_count; i++)
        called += request.result.entries[i].name.len > 5 &&
                  !memcmp(request.result.entries[i].name.data, "note.", 5);
    assert_int_equal(called, 1);
    request_end(&request);
    request_free(&request);
    journey_over(j);
}

static void put_in_place(struct machine *m, const char *from, const char *to)
{
    struct request request = {0};
    const struct fs_op rename = {.code = FS_RENAME,
                                 .ino = FS_ROOT_INO,
                                 .name = bytes_from(from),
                                 .ino2 = FS_ROOT_INO,
                                 .name2 = bytes_from(to)};
    assert_int_equal(machine_ask(m, &request, &rename), OK);
    request_end(&request);
    request_free(&request);
}

/* A program goes on with a file that has another number since it was brought home, while another
 * one is made that takes its place. */
void known_by_another_number(void **state)
{
    struct journey *j = journey_begun(15);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    (void)state;
    cut_until_alone(j, 0);
    uint64_t note = machine_make(m, "note");
    machine_put(m, note, 0, "first");
    m->open = machine_make(m, "second");
    machine_put(m, m->open, 0, "second");
    put_in_place(m, "second", "note");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, note, "second");
    cut_until_alone(j, 0);
    uint64_t third = machine_make(m, "third");
    machine_put(m, third, 0, "third");
    machine_put(m, m->open, 0, "SECOND, and longer");
    put_in_place(m, "third", "note");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, note, "third");
    m->open = 0;
    journey_over(j);
}

uint64_t machine_find(struct machine *m, const char *name)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_LOOKUP, .ino = FS_ROOT_INO, .name = bytes_from(name)};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    uint64_t ino = request.result.attr.ino;
    request_end(&request);
    request_free(&request);
    return ino;
}

bool journey_is_long, journey_is_busy;

uint32_t rounds(uint32_t all)
{
    return journey_is_long ? all : 2;
}
