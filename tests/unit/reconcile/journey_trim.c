/* SPDX-License-Identifier: MIT
 *
 * journey_trim.c: what the volume remembers for machines that are away: AT1 to AT3 of
 * replica/trim.h, P5 of client/offline/apart.h.
 */
#include <stdio.h>

#include "core/fs/snapshots.h"
#include "core/replica/reconcile/take.h"
#include "core/replica/reconcile/travellers.h"
#include "core/wire/listings.h"
#include "journey.h"

#define MINUTE (60 * SECOND)

static bool count_trace(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    uint32_t *count = ctx;
    (void)version;
    *count += trace_is_key(key) && (key->sub & ~TRACE_HASH) != TRACE_REROUTED; /* AT4 */
    return trace_is_key(key);
}

/* But those of machines, and of what somebody should know. */
static uint32_t traces(struct journey *j)
{
    uint32_t count = 0;
    struct store_walk walk = {.from = trace_key(1, 0), .at = STAMP_MAX, .most = UINT32_MAX};
    assert_int_equal(store_walk(j->nodes[0].store, &walk, count_trace, &count), OK);
    return count;
}

static void all_rest(struct journey *j)
{
    for (uint32_t i = 0; i < WRITERS; i++)
        j->machines[i / PROGRAMS].programs[i % PROGRAMS].rests = true;
}

static bool none(struct journey *j)
{
    return traces(j) == 0;
}

/* As soon as all have said that they have it; and then nothing goes on for ever. */
void traces_go(void **state)
{
    struct journey *j = journey_begun(15);
    (void)state;
    sim_advance(j->sim, 5 * SECOND);
    assert_true(traces(j) > 0);
    all_rest(j);
    journey_wait(j, none, "all traces go");
    sim_advance(j->sim, 3 * MINUTE);
    struct stamp last = store_last_stamp(j->nodes[0].store);
    sim_advance(j->sim, 5 * MINUTE);
    assert_true(stamp_compare(last, store_last_stamp(j->nodes[0].store)) == 0);
    journey_over(j);
}

/* And what they say is right when it comes back. */
void traces_stay_for_who_is_away(void **state)
{
    struct journey *j = journey_begun(16);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note"), number = 0;
    (void)state;
    all_rest(j);
    journey_wait(j, none, "all traces go");
    machine_cut(&j->machines[0], true);
    machine_put(other, note, 0, "unseen");
    sim_advance(j->sim, 5 * MINUTE);
    assert_true(traces(j) > 0);
    machine_put(m, note, 0, "mine");
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    assert_int_equal(journey_told(j, &number), 1);
    journey_wait(j, none, "all traces go again");
    journey_over(j);
}

/* Of the only conflict. */
static struct conflict_entry conflict_now(struct journey *j, char name[FS_NAME_MAX + 1])
{
    struct request request = {0};
    const struct fs_op op = {.code = FS_READDIR, .ino = FS_TOLD_INO, .length = 100};
    struct conflict_entry entry = {0};
    assert_int_equal(machine_ask(&j->machines[TRAVELLERS], &request, &op), OK);
    for (uint32_t i = 0; i < request.result.entry_count; i++) {
        const struct conflict_entry one = conflict_entry_decode(&request.result.entries[i]);
        if (one.moved)
            continue;
        assert_int_equal(entry.ino, 0);
        entry = one;
        (void)snprintf(name, FS_NAME_MAX + 1, "%.*s", (int)one.name.len, one.name.data);
    }
    request_end(&request);
    request_free(&request);
    return entry;
}

static enum err ask_other(struct journey *j, const struct fs_op *op)
{
    struct request request = {0};
    const enum err err = machine_ask(&j->machines[TRAVELLERS], &request, op);
    request_end(&request);
    request_free(&request);
    return err;
}

/* The second conflict meets the traces of the first. Its ancestor outlasts all traces. */
void an_ancestor_stays_as_long_as_its_conflict(void **state)
{
    static const char *const texts[] = {"base", "1111", "2222"};
    struct journey *j = journey_begun(16);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    char name[FS_NAME_MAX + 1];
    uint64_t ancestor = 0;
    (void)state;
    all_rest(j);
    machine_put(other, machine_make(other, "note"), 0, texts[0]);
    for (uint32_t i = 0; i < 2; i++) {
        const uint64_t note = machine_find(other, "note");
        sim_advance(j->sim, 5 * SECOND);
        machine_cut(m, true);
        machine_put(other, note, 0, "them");
        machine_put(m, note, 0, texts[i + 1]);
        machine_cut(m, false);
        journey_wait(j, all_together, "it is back");
        if (i)
            journey_wait(j, none, "all traces go");
        sim_advance(j->sim, 10 * SECOND);
        ancestor = conflict_now(j, name).state_time;
        machine_expect(other, ancestor, texts[i]);
        const struct fs_op unlink = {
            .code = FS_UNLINK, .ino = FS_ROOT_INO, .name = bytes_from(name)};
        assert_int_equal(ask_other(j, &unlink), OK);
    }
    sim_advance(j->sim, MINUTE);
    assert_int_equal(ask_other(j, &(struct fs_op){.code = FS_GETATTR, .ino = ancestor}), ERR_STALE);
    journey_over(j);
}

/* Says of each machine that its copy is gone. */
static void dismiss_all(struct journey *j)
{
    struct request list = {0}, request = {0};
    struct machine *m = &j->machines[TRAVELLERS];
    const struct fs_op machines = {
        .code = FS_READDIR, .ino = FS_TOLD_INO, .flags = 1, .length = 100};
    assert_int_equal(machine_ask(m, &list, &machines), OK);
    assert_int_equal(list.result.entry_count, TRAVELLERS);
    for (uint32_t i = 0; i < TRAVELLERS; i++) {
        struct fs_op gone = {.code = FS_UNLINK, .ino = FS_TOLD_INO, .flags = 1};
        gone.offset = list.result.entries[i].attr.ino;
        gone.cred.uid = 7;
        assert_int_equal(machine_ask(m, &request, &gone), ERR_PERM);
        gone.cred.uid = 0;
        assert_int_equal(machine_ask(m, &request, &gone), OK);
        assert_int_equal(machine_ask(m, &request, &gone), ERR_NOENT);
    }
    request_end(&list);
    request_free(&list);
    request_end(&request);
    request_free(&request);
}

/* Both are away when they are given up. Then nothing is remembered; and when they come back all the
 * same, nothing is lost. */
void traces_end_with_the_last_machine(void **state)
{
    struct journey *j = journey_begun(17);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note"), number = 0;
    (void)state;
    all_rest(j);
    sim_advance(j->sim, MINUTE);
    machine_cut(&j->machines[0], true);
    machine_cut(&j->machines[1], true);
    machine_put(m, note, 0, "mine");
    dismiss_all(j);
    journey_wait(j, none, "all traces go");
    sim_advance(j->sim, 2 * MINUTE);
    machine_put(other, note, 0, "theirs");
    assert_int_equal(traces(j), 0);
    for (uint32_t i = 0; i < TRAVELLERS; i++)
        machine_cut(&j->machines[i], false);
    journey_wait(j, all_together, "they are back");
    machine_expect(other, note, "theirs");
    assert_int_equal(journey_told(j, &number), 1); /* where the other version is */
    journey_over(j);
}

static void await_record(struct journey *j)
{
    const struct stamp last = store_last_stamp(j->nodes[0].store);
    for (uint64_t ns = 0; stamp_compare(last, store_last_stamp(j->nodes[0].store)) == 0; ns += MS) {
        assert_true(ns < 2 * MINUTE); /* passes are a minute apart */
        sim_advance(j->sim, MS);
    }
}

/* It gets its number after all others were given up, and before all traces have gone. */
void taken_while_traces_go(void **state)
{
    struct journey *j = journey_begun(30);
    struct machine *other = &j->machines[TRAVELLERS];
    struct request request = {0};
    struct arena arena;
    struct batch batch = {.node = FOLLOWER_NODE + 9, .id = 9, .name = bytes_from("gamma")};
    char name[16];
    uint64_t note = machine_make(other, "note");
    (void)state;
    all_rest(j);
    for (uint32_t i = 0; i < TRAVELLERS; i++)
        machine_cut(&j->machines[i], true);
    for (uint32_t i = 0; i < 600; i++) {
        snprintf(name, sizeof name, "file%u", i);
        machine_make(other, name);
    }
    uint32_t before = traces(j);
    dismiss_all(j);
    while (traces(j) >= before)
        await_record(j);
    assert_true(traces(j) > 0);
    arena_init(&arena);
    const struct fs_op take = {.code = FS_WRITE,
                               .ino = FS_ROOT_INO,
                               .flags = FS_WRITE_CHANGES,
                               .value = batch_encode(&batch, &arena)};
    assert_int_equal(machine_ask(other, &request, &take), OK);
    request_end(&request);
    request_free(&request);
    arena_free(&arena);
    sim_advance(j->sim, 2 * MINUTE);
    machine_put(other, note, 0, "unseen");
    assert_true(traces(j) > 0);
    for (uint32_t i = 0; i < TRAVELLERS; i++)
        machine_cut(&j->machines[i], false);
    journey_over(j);
}

void away_beyond_the_contract(void **state)
{
    struct journey *j = journey_begun(18);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note"), number = 0;
    (void)state;
    all_rest(j);
    sim_advance(j->sim, MINUTE);
    machine_cut(&j->machines[0], true);
    machine_put(m, note, 0, "mine");
    machine_put(other, note, 0, "theirs");
    for (uint32_t i = 0; i < NODES; i++)
        sim_wall_jump(j->nodes[i].env, 2 * (int64_t)DAY);
    machine_put(other, note, 0, "they go on");
    sim_advance(j->sim, 3 * MINUTE);
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, note, "they go on");
    assert_int_equal(journey_told(j, &number), 1);
    journey_over(j);
}
