/* SPDX-License-Identifier: MIT
 *
 * journey_test.c: machines take a volume along. They are cut off, stopped and started anew in any
 * state, with wrong clocks and full disks, while nodes fail: P1 to P4 of client/offline/apart.h.
 *
 *   journey_test             some seeds
 *   journey_test FROM COUNT  others
 */
#include "journey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../mutants.h"
#include "core/fs/snapshots.h"
#include "core/replica/reconcile/take.h"

#define SEEDS      1u
#define LONG_SEEDS 6u
#define YEAR_NS    (INT64_C(365) * 86400 * 1000000000)

static uint64_t first = 1, count = SEEDS;

/* --- one after the other --- */

struct journey *journey_begun(uint64_t seed)
{
    struct journey *j = calloc(1, sizeof *j);
    assert_non_null(j);
    journey_begin(j, seed);
    return j;
}

void journey_over(struct journey *j)
{
    journey_is_busy = false;
    journey_wait(j, all_together, "all machines are back");
    programs_rest(j);
    journey_wait(j, all_together, "what was on its way is there"); /* cache = write-back */
    programs_check(j);
    journey_compare(j);
    journey_end(j);
    for (uint32_t i = 0; i < WRITERS; i++)
        free(j->machines[i / PROGRAMS].programs[i % PROGRAMS].buffer);
    free(j);
}

static bool first_is_alone(struct journey *j)
{
    return machine_state(&j->machines[0]) == APART_ALONE;
}

static void cut_off_and_back(void **state)
{
    struct journey *j = journey_begun(1);
    (void)state;
    sim_advance(j->sim, 3 * SECOND);
    machine_cut(&j->machines[0], true);
    journey_wait(j, first_is_alone, "the copy answers");
    sim_advance(j->sim, 20 * SECOND);
    machine_cut(&j->machines[0], false);
    journey_over(j);
}

static void started_anew_alone(void **state)
{
    struct journey *j = journey_begun(2);
    (void)state;
    machine_cut(&j->machines[0], true);
    journey_wait(j, first_is_alone, "the copy answers");
    for (uint32_t i = 0; i < 3; i++) {
        sim_advance(j->sim, 5 * SECOND);
        machine_kill(&j->machines[0], i == 2);
        machine_turn_on(&j->machines[0]);
        assert_int_equal(machine_state(&j->machines[0]), APART_ALONE);
    }
    machine_cut(&j->machines[0], false);
    journey_over(j);
}

void cut_until_alone(struct journey *j, uint32_t machine)
{
    struct machine *m = &j->machines[machine];
    machine_cut(m, true);
    for (uint32_t i = 0; machine_state(m) != APART_ALONE; i++) {
        assert_true(i < 100);
        sim_advance(j->sim, SECOND);
    }
}

uint8_t machine_buffer[1u << 20];

enum err machine_ask(struct machine *m, struct request *request, const struct fs_op *op)
{
    request_end(request);
    request_begin(request);
    request->op = *op;
    request->into = machine_buffer;
    machine_do(m, request);
    return request->err;
}

static enum err lock(struct machine *m, uint64_t first_byte, uint32_t flags)
{
    struct request request = {0};
    struct fs_op op = {.code = FS_LOCK, .ino = m->j->log, .flags = flags};
    op.lock = (struct lock){
        .owner = first_byte + 1, .first = first_byte, .last = first_byte, .type = LOCK_EXCLUSIVE};
    enum err err = machine_ask(m, &request, &op);
    bool held = (flags & FS_LOCK_TEST) && request.result.lock.type != LOCK_NONE;
    request_end(&request);
    request_free(&request);
    return held ? ERR_HELD : err;
}

/* The first lock was there before, the second was taken alone, the third others have meanwhile. */
static void locks(void **state)
{
    journey_is_busy = true;
    struct journey *j = journey_begun(3);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    struct apart_status status;
    (void)state;
    assert_int_equal(lock(m, 0, 0), OK);
    cut_until_alone(j, 0);
    assert_int_equal(lock(m, 1, 0), OK);
    assert_int_equal(lock(m, 2, 0), OK);
    assert_int_equal(lock(other, 2, 0), OK);
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    assert_int_equal(lock(other, 0, FS_LOCK_TEST), ERR_HELD);
    assert_int_equal(lock(other, 1, FS_LOCK_TEST), ERR_HELD);
    struct lock lost = {.ino = j->log, .owner = 3};
    assert_true(machine_executor(m)->ops->lock_lost(machine_executor(m), &lost));
    apart_status(m->apart, &status);
    assert_int_equal(status.lost_locks, 1);
    journey_over(j);
}

uint64_t machine_make(struct machine *m, const char *name)
{
    struct request request = {0};
    const struct fs_op op = {
        .code = FS_MKNOD, .ino = FS_ROOT_INO, .mode = 0100644, .name = bytes_from(name)};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    uint64_t ino = request.result.attr.ino;
    request_end(&request);
    request_free(&request);
    return ino;
}

void machine_put(struct machine *m, uint64_t ino, uint64_t at, const char *text)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_WRITE, .ino = ino, .offset = at, .value = bytes_from(text)};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    request_end(&request);
    request_free(&request);
}

void machine_expect(struct machine *m, uint64_t ino, const char *text)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_READ, .ino = ino, .length = 100};
    assert_int_equal(machine_ask(m, &request, &op), OK);
    assert_int_equal(request.result.length, strlen(text));
    assert_memory_equal(machine_buffer, text, strlen(text));
    request_end(&request);
    request_free(&request);
}

uint32_t journey_told(struct journey *j, uint64_t *number)
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_READDIR, .ino = FS_TOLD_INO, .length = 100};
    assert_int_equal(machine_ask(&j->machines[TRAVELLERS], &request, &op), OK);
    uint32_t entries = request.result.entry_count;
    if (entries)
        *number = request.result.entries[0].attr.size;
    request_end(&request);
    request_free(&request);
    return entries;
}

/* Both change a file. The first has a clock that is a year ahead, and comes back last. */
static void two_versions(void **state)
{
    struct journey *j = journey_begun(4);
    struct request request = {0};
    struct machine *ahead = &j->machines[0], *right = &j->machines[1];
    uint64_t note = machine_make(&j->machines[TRAVELLERS], "note"), number = 0;
    (void)state;
    sim_advance(j->sim, SECOND);
    sim_wall_jump(ahead->env, YEAR_NS);
    cut_until_alone(j, 0);
    cut_until_alone(j, 1);
    machine_put(ahead, note, 0, "earlier");
    sim_advance(j->sim, 20 * SECOND);
    machine_put(right, note, 0, "later");
    machine_cut(right, false);
    sim_advance(j->sim, 20 * SECOND);
    assert_int_equal(journey_told(j, &number), 0);
    machine_cut(ahead, false);
    journey_wait(j, all_together, "they are back");
    machine_expect(right, machine_find(right, "note"), "later");
    assert_int_equal(journey_told(j, &number), 1);
    const struct fs_op forget = {.code = FS_UNLINK, .ino = FS_TOLD_INO, .offset = number};
    assert_int_equal(machine_ask(&j->machines[TRAVELLERS], &request, &forget), OK);
    assert_int_equal(machine_ask(&j->machines[TRAVELLERS], &request, &forget), ERR_NOENT);
    assert_int_equal(journey_told(j, &number), 0);
    request_end(&request);
    request_free(&request);
    journey_over(j);
}

static void do_in_transaction(struct machine *m, uint64_t ino, const char *text)
{
    struct request request = {0};
    const struct fs_op ops[] = {
        {.code = FS_BEGIN, .txn = 7},
        {.code = FS_WRITE, .txn = 7, .ino = ino, .value = bytes_from(text)},
        {.code = FS_COMMIT, .txn = 7},
    };
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++)
        assert_int_equal(machine_ask(m, &request, &ops[i]), OK);
    request_end(&request);
    request_free(&request);
}

/* What a transaction has changed is not overwritten either. */
static void transactions(void **state)
{
    struct journey *j = journey_begun(7);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note"), number = 0;
    (void)state;
    sim_advance(j->sim, SECOND);
    cut_until_alone(j, 0);
    do_in_transaction(other, note, "together");
    sim_advance(j->sim, 20 * SECOND);
    machine_put(m, note, 0, "alone");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, machine_find(other, "note"), "alone");
    machine_expect(other, note, "together"); /* who has it open keeps its version */
    assert_int_equal(journey_told(j, &number), 1);
    journey_over(j);
}

#define PIECE (200u << 10)

static void look_at_piece(struct machine *m, uint64_t ino, uint32_t piece)
{
    struct request request = {0};
    const struct fs_op op = {
        .code = FS_READ, .ino = ino, .offset = (uint64_t)piece * PIECE, .length = PIECE};
    const uint8_t *bytes = machine_buffer;
    assert_int_equal(machine_ask(m, &request, &op), OK);
    assert_int_equal(request.result.length, PIECE);
    for (uint32_t i = 0; i < PIECE; i++)
        assert_int_equal(bytes[i], piece % 3 ? piece : 0);
    request_end(&request);
    request_free(&request);
}

/* One that takes several batches, and has holes. */
static void large_file(void **state)
{
    struct journey *j = journey_begun(8);
    struct machine *m = &j->machines[0];
    struct request request = {0};
    uint8_t *bytes = malloc(PIECE);
    assert_non_null(bytes);
    (void)state;
    cut_until_alone(j, 0);
    uint64_t ino = machine_make(m, "large");
    for (uint32_t i = 0; i < 20; i++) {
        const struct fs_op op = {
            .code = FS_WRITE, .ino = ino, .offset = (uint64_t)i * PIECE, .value = {bytes, PIECE}};
        memset(bytes, (int)i, PIECE);
        if (i % 3)
            assert_int_equal(machine_ask(m, &request, &op), OK);
    }
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    for (uint32_t i = 0; i < 20; i++)
        look_at_piece(&j->machines[TRAVELLERS], ino, i);
    request_end(&request);
    request_free(&request);
    free(bytes);
    journey_over(j);
}

/* A program goes on with a file that it has removed. */
static void open_without_a_name(void **state)
{
    struct journey *j = journey_begun(5);
    struct request request = {0};
    struct machine *m = &j->machines[0];
    uint64_t ino = m->open = machine_make(m, "open");
    const struct fs_op remove = {.code = FS_UNLINK, .ino = FS_ROOT_INO, .name = bytes_from("open")};
    (void)state;
    machine_put(m, ino, 0, "before");
    assert_int_equal(machine_ask(m, &request, &remove), OK);
    cut_until_alone(j, 0);
    machine_put(m, ino, 6, " and after");
    machine_expect(m, ino, "before and after");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(m, ino, "before and after");
    m->open = 0;
    request_end(&request);
    request_free(&request);
    journey_over(j);
}

static bool is_asked(void *ctx)
{
    const struct machine *m = ctx;
    const struct program *p = &m->programs[0];
    return p->busy && !fs_only_reads(&p->request.op) && !m->programs[1].busy;
}

/* So long that the primary has forgotten the machine, with all that it was answered. */
static void away_for_hours(void **state)
{
    struct journey *j = journey_begun(14);
    struct machine *m = &j->machines[0];
    (void)state;
    assert_true(sim_run_until(j->sim, is_asked, m, 100 * SECOND));
    cut_until_alone(j, 0);
    assert_int_equal(lock(m, 0, 0), OK);
    for (uint32_t i = 0; i < WRITERS; i++)
        j->machines[i / PROGRAMS].programs[i % PROGRAMS].rests = true;
    sim_advance(j->sim, 2 * contract_timing(&j->contract).session);
    uint64_t ino = machine_make(m, "late");
    machine_put(m, ino, 0, "done alone");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(&j->machines[TRAVELLERS], ino, "done alone");
    assert_int_equal(lock(&j->machines[TRAVELLERS], 0, FS_LOCK_TEST), ERR_HELD);
    journey_over(j);
}

/* What finds no room waits, and nothing overtakes it. */
static void full_volume(void **state)
{
    struct journey *j = journey_begun(6);
    (void)state;
    cut_until_alone(j, 0);
    sim_advance(j->sim, 10 * SECOND);
    j->full = true;
    for (uint32_t i = 0; i < NODES; i++)
        sim_disk_full(j->nodes[i].disk, true);
    sim_advance(j->sim, 60 * SECOND); /* others use what is left */
    machine_cut(&j->machines[0], false);
    sim_advance(j->sim, 5 * rounds(12) * SECOND);
    assert_int_not_equal(machine_state(&j->machines[0]), APART_TOGETHER);
    for (uint32_t i = 0; i < NODES; i++)
        sim_disk_full(j->nodes[i].disk, false);
    journey_over(j);
}

/* --- answers that do not arrive --- */

static struct stamp had; /* by the copy */

static bool copy_goes_on(void *ctx)
{
    const struct machine *m = ctx;
    return stamp_compare(store_last_stamp(m->store), had) != 0;
}

static void wait_until_asked(struct journey *j)
{
    struct machine *m = &j->machines[0];
    journey_wait(j, all_together, "it is back");
    sim_advance(j->sim, SECOND);
    assert_true(sim_run_until(j->sim, is_asked, m, 100 * SECOND));
}

static void be_alone_for_a_while(struct journey *j)
{
    cut_until_alone(j, 0);
    sim_advance(j->sim, SECOND);
    machine_cut(&j->machines[0], false);
}

/* The copy has the record: the program is answered from that. */
static void answered_by_the_copy(void **state)
{
    struct journey *j = journey_begun(9);
    struct machine *m = &j->machines[0];
    (void)state;
    for (uint32_t i = 0; i < rounds(20); i++) {
        wait_until_asked(j);
        had = store_last_stamp(m->store);
        sim_run_until(j->sim, copy_goes_on, m, 10 * MS);
        be_alone_for_a_while(j);
    }
    journey_over(j);
}

/* The primary has carried it out, and the machine hears nothing of that. */
static void carried_out_unheard(void **state)
{
    struct journey *j = journey_begun(10);
    (void)state;
    for (uint32_t i = 0; i < rounds(20); i++) {
        wait_until_asked(j);
        for (uint32_t node = 1; node <= NODES; node++)
            sim_net_cut(j->sim, node, j->machines[0].number, true);
        sim_advance(j->sim, 50 * MS);
        be_alone_for_a_while(j);
    }
    journey_over(j);
}

static struct node *primary(struct journey *j)
{
    struct rm_status status;
    for (uint32_t i = 0; i < NODES; i++) {
        rm_status(j->nodes[i].manager, &status);
        if (status.leads)
            return &j->nodes[i];
    }
    fail_msg("there is no primary");
    return NULL;
}

static void lose_primary_before_commit(uint64_t seed)
{
    struct journey *j = journey_begun(seed);
    sim_advance(j->sim, SECOND);
    struct node *lost = primary(j);
    assert_true(sim_run_until(j->sim, is_asked, &j->machines[0], 100 * SECOND));
    for (uint32_t node = 1; node <= NODES; node++)
        if (node != lost->number)
            sim_net_cut(j->sim, lost->number, node, true);
    sim_advance(j->sim, 300 * MS);
    machine_cut(&j->machines[0], true);
    replica_off(lost, true);
    cut_until_alone(j, 0);
    sim_advance(j->sim, 5 * SECOND);
    sim_net_heal(j->sim);
    replica_on(lost);
    journey_over(j);
}

/* What only the primary had when it failed has not happened. */
static void never_committed(void **state)
{
    (void)state;
    for (uint64_t seed = 11; seed < 600; seed += 100)
        lose_primary_before_commit(seed);
}

/* Its programs have seen what its copy lacks: it does not go on with that. */
static void copy_lacks_an_answer(void **state)
{
    struct journey *j = journey_begun(11);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note");
    (void)state;
    sim_advance(j->sim, SECOND);
    m->deaf = true;
    machine_put(other, note, 0, "seen");
    machine_expect(m, note, "seen");
    machine_cut(m, true);
    sim_advance(j->sim, 10 * SECOND);
    assert_int_not_equal(machine_state(m), APART_ALONE);
    m->deaf = false;
    machine_cut(m, false);
    journey_over(j);
}

/* --- cut off again --- */

static bool is_together(void *ctx)
{
    return machine_state(ctx) == APART_TOGETHER;
}

/* Returns whether it was cut off again before its copy had the others' change. */
static bool come_back_briefly(uint64_t seed)
{
    struct journey *j = journey_begun(seed);
    struct request look = {0};
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note"), number = 0;
    sim_advance(j->sim, SECOND);
    cut_until_alone(j, 0);
    machine_put(other, note, 0, "unseen");
    machine_cut(m, false);
    assert_true(sim_run_until(j->sim, is_together, m, 10 * SECOND));
    cut_until_alone(j, 0);
    assert_int_equal(machine_ask(m, &look, &(struct fs_op){.code = FS_GETATTR, .ino = note}), OK);
    bool unseen = look.result.attr.size == 0;
    request_abandon(&look);
    machine_put(m, note, 0, "mine");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    assert_int_equal(journey_told(j, &number), unseen);
    journey_over(j);
    return unseen;
}

/* Before the copy has what others did: it has not seen that. Which comes first is a race. */
static void back_for_a_moment(void **state)
{
    (void)state;
    for (uint64_t seed = 12; !come_back_briefly(seed); seed += 100)
        assert_true(seed < 2000);
}

static bool some_are_taken(void *ctx)
{
    const struct machine *m = ctx;
    struct apart_status status;
    apart_status(m->apart, &status);
    return status.fates[APART_DONE] + status.fates[APART_NOTHING] > 0;
}

/* In the middle of a round; then it goes on with what the volume has already. */
static void cut_off_while_returning(void **state)
{
    struct journey *j = journey_begun(13);
    struct machine *m = &j->machines[0];
    struct request request = {0};
    struct fs_op op = {.code = FS_UNLINK, .ino = FS_ROOT_INO};
    char name[16];
    (void)state;
    cut_until_alone(j, 0);
    for (uint32_t i = 0; i < rounds(2) * BATCH_MOST; i++) {
        snprintf(name, sizeof name, "m%u", i);
        machine_make(m, name);
    }
    machine_cut(m, false);
    assert_true(sim_run_until(j->sim, some_are_taken, m, 10 * SECOND));
    assert_int_equal(machine_state(m), APART_RETURNING);
    cut_until_alone(j, 0);
    for (uint32_t i = 0; i < 2 * BATCH_MOST; i++) {
        snprintf(name, sizeof name, "m%u", i);
        op.name = bytes_from(name);
        assert_int_equal(machine_ask(m, &request, &op), OK);
    }
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    op = (struct fs_op){.code = FS_LOOKUP, .ino = FS_ROOT_INO, .name = bytes_from("m0")};
    assert_int_equal(machine_ask(&j->machines[TRAVELLERS], &request, &op), ERR_NOENT);
    request_end(&request);
    request_free(&request);
    journey_over(j);
}

/* --- anything --- */

/* Who starts anew together may find what it had a moment ago: P1 is about one life. So it is not
 * cut off before it has all again. */
static void stop(struct machine *m)
{
    bool together = machine_state(m) == APART_TOGETHER;
    if (together && (sim_net_is_cut(m->j->sim, 1, m->number) || m->j->full || m->j->behind))
        return; /* behind: what was answered last may be nowhere else */
    machine_kill(m, !together && chance_coin(&m->j->chance));
    if (together) /* what it asked for last may wait until its leases have ended */
        sim_advance(m->j->sim, 2 * m->j->contract.failover_ns);
    machine_turn_on(m);
    for (uint32_t i = 0; together && i < 60 && !is_ready(m); i++)
        sim_advance(m->j->sim, SECOND);
    assert_true(!together || is_ready(m));
}

static bool has_returned(void *ctx)
{
    return machine_state(ctx) != APART_ALONE;
}

/* While it comes back, which does not take long. */
static void stop_in_the_middle(struct machine *m)
{
    struct journey *j = m->j;
    if (machine_state(m) != APART_ALONE)
        return;
    machine_cut(m, false);
    if (!sim_run_until(j->sim, has_returned, m, 10 * SECOND))
        return;
    for (uint32_t i = chance_below(&j->chance, 300); i > 0 && machine_state(m) != APART_TOGETHER;
         i--)
        sim_step(j->sim);
    if (machine_state(m) != APART_TOGETHER)
        stop(m);
}

static void trouble(struct journey *j)
{
    struct machine *m = &j->machines[chance_below(&j->chance, TRAVELLERS)];
    struct node *node = &j->nodes[chance_below(&j->chance, NODES)];
    switch (chance_below(&j->chance, 9)) {
    case 0:
    case 1:
    case 2:
        if (m->env)
            machine_cut(m, !sim_net_is_cut(j->sim, 1, m->number));
        break;
    case 3:
        if (m->env && !sim_net_is_cut(j->sim, 1, m->number))
            stop(m);
        break;
    case 4:
        if (m->env && machine_state(m) != APART_TOGETHER)
            stop(m);
        break;
    case 5:
        for (uint32_t i = 0; i < NODES; i++)
            replica_on(&j->nodes[i]);
        replica_off(node, chance_below(&j->chance, 2));
        break;
    case 6:
        if (m->env)
            stop_in_the_middle(m);
        break;
    case 7:
        if (m->env)
            sim_wall_jump(m->env, chance_below(&j->chance, 2) ? YEAR_NS : -YEAR_NS);
        break;
    default:
        j->full = true;
        sim_disk_full(m->disk, true);
        sim_advance(j->sim, SECOND * (1 + chance_below(&j->chance, 5)));
        sim_disk_full(m->disk, false);
        break;
    }
}

static void heal(struct journey *j)
{
    for (uint32_t i = 0; i < NODES; i++)
        replica_on(&j->nodes[i]);
    for (uint32_t i = 0; i < TRAVELLERS; i++) {
        machine_turn_on(&j->machines[i]);
        machine_cut(&j->machines[i], false);
    }
}

/* Messages get lost, come twice, or overtake others. */
static void spoil_network(struct journey *j)
{
    j->forgets = true;
    struct sim_link link = sim_link_default();
    link.lost_per_million = chance_below(&j->chance, 20000);
    link.twice_per_million = chance_below(&j->chance, 20000);
    link.reordered_per_million = chance_below(&j->chance, 50000);
    sim_net_all(j->sim, &link);
}

static void any_journeys(uint64_t seeds, struct journey *(*begin)(uint64_t seed))
{
    for (uint64_t seed = first; seed < first + seeds; seed++) {
        struct journey *j = begin(seed);
        if (count > LONG_SEEDS)
            fprintf(stderr, "seed %llu\n", (unsigned long long)seed);
        if (seed % 2 && !j->behind)
            spoil_network(j);
        for (uint32_t i = 0; i < 4 * rounds(5); i++) {
            sim_advance(j->sim, 100 * MS * (1 + chance_below(&j->chance, 60)));
            trouble(j);
        }
        heal(j);
        assert_true(j->machines[0].spared + j->machines[1].spared > 0);
        journey_over(j);
    }
}

static void anything(void **state)
{
    (void)state;
    any_journeys(count, journey_begun);
}

static void anything_in_part(void **state)
{
    (void)state;
    any_journeys(count == LONG_SEEDS ? 2 : count, journey_in_part);
}

/* Which of the tests notices a mutant; the others take their time. */
static const char *const notices[][2] = {
    {"apart_clock_ahead", "two_versions"},
    {"apart_appends_twice", "carried_out_unheard"},
    {"copy_ahead_of_commits", "never_committed"},
    {"own_changes_seen_as_others", "back_for_a_moment"},
    {"answer_in_copy_ignored", "answered_by_the_copy"},
    {"maybe_not_told", "carried_out_unheard"},
    {"copy_behind_answers", "copy_lacks_an_answer"},
    {"locks_left_behind", "locks"},
    {"change_not_written_down", "cut_off_and_back"},
    {"round_grows", "cut_off_while_returning"},
    {"apart_mixes_sets", "sets_are_one"},
    {"clone_unnoticed", "two_clones"},
    {"rejoin_undoes_early", "unplugged_at_once"},
    {"elsewhere_reads_zeros", "contents_are_elsewhere"},
    {"part_without_rest", "contents_are_elsewhere"},
    {"part_hears_no_names", "directories_are_kept"},
    {"part_forgets_owed", "answered_early_in_part"},
    {"hoard_takes_own_bare", "own_contents_stay"},
    {"two_numbers_of_a_file", "known_by_another_number"},
    {"trim_waits_for_nobody", "traces_stay_for_who_is_away"},
    {"trim_says_nothing", "away_beyond_the_contract"},
    {"apart_counts_when_made", "answered_early_made_late"},
    {"owed_follows_others", "answered_before_it_slept"},
    {"owed_after_failed", "saved_files_are_whole"},
    {"owed_behind_answers", "cut_off_again"},
};

/* JOURNEY_TEST names one, too. */
static void choose_test(int argc, char **argv)
{
    const char *wanted = getenv("JOURNEY_TEST");
    for (size_t i = 0; argc == 3 && !wanted && i < sizeof notices / sizeof *notices; i++)
        if (strcmp(argv[2], notices[i][0]) == 0)
            wanted = notices[i][1];
    if (wanted)
        cmocka_set_test_filter(wanted);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cut_off_and_back),
        cmocka_unit_test(started_anew_alone),
        cmocka_unit_test(locks),
        cmocka_unit_test(two_versions),
        cmocka_unit_test(open_without_a_name),
        cmocka_unit_test(transactions),
        cmocka_unit_test(large_file),
        cmocka_unit_test(away_for_hours),
        cmocka_unit_test(full_volume),
        cmocka_unit_test(answered_by_the_copy),
        cmocka_unit_test(carried_out_unheard),
        cmocka_unit_test(never_committed),
        cmocka_unit_test(copy_lacks_an_answer),
        cmocka_unit_test(back_for_a_moment),
        cmocka_unit_test(cut_off_while_returning),
        cmocka_unit_test(soon_ready_again),
        cmocka_unit_test(unplugged_at_once),
        cmocka_unit_test(made_while_it_returns),
        cmocka_unit_test(makes_without_end),
        cmocka_unit_test(cut_off_again),
        cmocka_unit_test(appended_twice_unheard),
        cmocka_unit_test(written_later_than_made),
        cmocka_unit_test(forgets_what_it_sent),
        cmocka_unit_test(answered_before_it_slept),
        cmocka_unit_test(answered_early_made_late),
        cmocka_unit_test(copy_without_what_was_read),
        cmocka_unit_test(saved_files_are_whole),
        cmocka_unit_test(stopped_while_it_rejoins),
        cmocka_unit_test(stopped_and_unplugged),
        cmocka_unit_test(away_beyond_the_log),
        cmocka_unit_test(copy_of_an_earlier_version),
        cmocka_unit_test(two_clones),
        cmocka_unit_test(restored_while_stopped),
        cmocka_unit_test(restored_before_the_undo),
        cmocka_unit_test(made_without_a_name),
        cmocka_unit_test(name_that_nobody_told),
        cmocka_unit_test(known_by_another_number),
        cmocka_unit_test(contents_are_elsewhere),
        cmocka_unit_test(emptied_in_part),
        cmocka_unit_test(written_in_part),
        cmocka_unit_test(replaced_and_changed),
        cmocka_unit_test(directories_are_kept),
        cmocka_unit_test(saved_in_its_place),
        cmocka_unit_test(full_disk_lets_go),
        cmocka_unit_test(sets_in_part),
        cmocka_unit_test(answered_early_in_part),
        cmocka_unit_test(saves_overtake_contents),
        cmocka_unit_test(reads_overtake_names),
        cmocka_unit_test(unkept_contents_are_not_sent),
        cmocka_unit_test(own_contents_stay),
        cmocka_unit_test(old_versions_stay_until_new_ones_are_here),
        cmocka_unit_test(anything_in_part),
        cmocka_unit_test(anything_elsewhere),
        cmocka_unit_test(traces_go),
        cmocka_unit_test(traces_stay_for_who_is_away),
        cmocka_unit_test(an_ancestor_stays_as_long_as_its_conflict),
        cmocka_unit_test(traces_end_with_the_last_machine),
        cmocka_unit_test(taken_while_traces_go),
        cmocka_unit_test(away_beyond_the_contract),
        cmocka_unit_test(anything),
    };
    journey_is_long = getenv("PACTFS_SOAK") || argc > 1;
    count = journey_is_long ? LONG_SEEDS : SEEDS;
    if (argc >= 3 && argv[1][0] != '-') {
        first = strtoull(argv[1], NULL, 10);
        count = strtoull(argv[2], NULL, 10);
        argc -= 2;
        argv += 2;
    }
    choose_test(argc, argv);
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL) + run_sets_tests();
}
