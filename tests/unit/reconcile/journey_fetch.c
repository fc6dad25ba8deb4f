/* SPDX-License-Identifier: MIT
 *
 * journey_fetch.c: a hoard follows metadata in order, and fetches contents apart, on a slow link.
 */
#include "journey.h"

#include <stdio.h>
#include <string.h>

#include "core/fs/snapshots.h"
#include "core/replica/offline/previous.h"
#include "core/store/replicate.h"

#define PIECE       (256u << 10)
#define BYTES_PER_S (UINT64_C(1) << 20)

static uint8_t piece[PIECE];

static void write_pieces(struct machine *m, uint64_t ino, uint32_t count)
{
    struct request request = {0};
    for (uint32_t i = 0; i < count; i++) {
        const struct fs_op op = {
            .code = FS_WRITE, .ino = ino, .offset = (uint64_t)i * PIECE, .value = {piece, PIECE}};
        memset(piece, (int)i + 1, PIECE);
        assert_int_equal(machine_ask(m, &request, &op), OK);
    }
    request_end(&request);
    request_free(&request);
}

static enum err read_piece(struct machine *m, uint64_t ino, uint32_t i)
{
    struct request request = {0};
    const struct fs_op op = {
        .code = FS_READ, .ino = ino, .offset = (uint64_t)i * PIECE, .length = PIECE};
    const enum err err = machine_ask(m, &request, &op);
    memset(piece, (int)i + 1, PIECE);
    if (err == OK)
        assert_memory_equal(machine_buffer, piece, PIECE);
    request_end(&request);
    request_free(&request);
    return err;
}

/* As a node does. */
static void keep_logs(struct journey *j)
{
    for (uint32_t i = 0; i < NODES; i++)
        store_keep_log(j->nodes[i].store, 64u << 20);
}

static uint64_t received(const struct machine *m)
{
    uint64_t bytes = 0;
    for (uint32_t node = 1; node <= NODES; node++)
        bytes += net_flow_of(m->net, node).received;
    return bytes;
}

/* Of 12 MiB, which take twelve seconds, a save waits for a fraction. */
static void overtake(struct journey *j, bool is_away)
{
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    const uint64_t letter = machine_make(m, "letter"), note = machine_make(other, "note");
    const uint64_t clip = machine_make(other, "clip");
    keep_logs(j);
    machine_put(other, note, 0, "unchanged");
    journey_wait(j, all_together, "it may be cut off");
    sim_net_bandwidth(j->sim, m->number, BYTES_PER_S);
    if (is_away)
        cut_until_alone(j, 0);
    write_pieces(other, clip, 48);
    if (is_away) {
        sim_advance(j->sim, 30 * SECOND); /* the records leave the primary's memory */
        machine_cut(m, false);
    }
    while (machine_state(m) != APART_TOGETHER)
        sim_advance(j->sim, 100 * MS);
    sim_advance(j->sim, 2 * SECOND);
    const uint64_t before = sim_now(j->sim);
    machine_put(m, letter, 0, "mine");
    machine_expect(m, letter, "mine");
    assert_in_range(sim_now(j->sim) - before, 0, SECOND);
    cut_until_alone(j, 0);
    machine_expect(m, note, "unchanged");
    machine_expect(m, letter, "mine");
    assert_int_equal(read_piece(m, clip, 0), ERR_ELSEWHERE);
    machine_cut(m, false);
    journey_wait(j, all_together, "it has fetched the rest");
    cut_until_alone(j, 0);
    for (uint32_t i = 0; i < 48; i++)
        assert_int_equal(read_piece(m, clip, i), OK);
    machine_cut(m, false);
    sim_net_bandwidth(j->sim, m->number, 0);
    journey_over(j);
}

void saves_overtake_contents(void **state)
{
    (void)state;
    overtake(journey_begun(31), false);
    overtake(journey_begun(32), true);
}

/* The names alone take the link ten seconds. */
void reads_overtake_names(void **state)
{
    struct journey *j = journey_begun(35);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    const uint64_t note = machine_make(other, "note");
    (void)state;
    machine_put(other, note, 0, "unchanged");
    programs_rest(j);
    sim_net_bandwidth(j->sim, m->number, BYTES_PER_S / 8);
    for (uint32_t i = 0; i < 2500; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "small%u", i);
        machine_make(other, name);
    }
    sim_advance(j->sim, SECOND);
    const uint64_t before = sim_now(j->sim);
    for (uint32_t i = 0; i < 4; i++)
        machine_expect(m, note, "unchanged");
    assert_in_range(sim_now(j->sim) - before, 0, 3 * SECOND);
    assert_true(store_last_stamp(m->store).time < store_last_stamp(j->nodes[0].store).time);
    sim_net_bandwidth(j->sim, m->number, 0);
    journey_over(j);
}

void unkept_contents_are_not_sent(void **state)
{
    struct journey *j = journey_in_part(33);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    const uint64_t clip = machine_make(other, "clip");
    (void)state;
    sim_net_bandwidth(j->sim, m->number, 100 * BYTES_PER_S); /* so that the flow is counted */
    const uint64_t before = received(m);
    write_pieces(other, clip, 32);
    journey_wait(j, all_together, "it has the names");
    assert_in_range(received(m) - before, 0, 4 * PIECE);
    assert_true(follower_lacks(m->follower, clip));
    journey_over(j);
}

/* After a new connection or primary, nothing says whose a record is. */
void own_contents_stay(void **state)
{
    struct journey *j = journey_begun(34);
    struct machine *m = &j->machines[0];
    (void)state;
    keep_logs(j);
    cut_until_alone(j, 0);
    const uint64_t thesis = machine_make(m, "thesis");
    write_pieces(m, thesis, 8);
    m->misses_records = true;
    machine_cut(m, false);
    while (machine_state(m) != APART_TOGETHER)
        sim_advance(j->sim, 100 * MS);
    machine_cut(m, true);
    for (uint32_t i = 0; i < NODES; i++) {
        replica_off(&j->nodes[i], false);
        replica_on(&j->nodes[i]);
    }
    keep_logs(j);
    m->misses_records = false;
    machine_cut(m, false);
    sim_net_bandwidth(j->sim, m->number, BYTES_PER_S);
    for (uint32_t i = 0; !is_ready(m); i++) {
        struct follower_status copy;
        assert_true(i < 6000);
        follower_status(m->follower, &copy);
        assert_false(copy.whole && follower_lacks(m->follower, thesis));
        sim_advance(j->sim, 10 * MS);
    }
    assert_int_equal(m->compared, 1);
    sim_net_bandwidth(j->sim, m->number, 0);
    journey_over(j);
}

/* --- previous.h --- */

static enum err ask_once(struct machine *m, struct fs_op op, struct fs_attr *out)
{
    struct request request = {0};
    const enum err err = machine_ask(m, &request, &op);
    *out = request.result.attr;
    request_end(&request);
    request_free(&request);
    return err;
}

static enum err find_previous(struct machine *m, struct fs_attr *out)
{
    const struct fs_op op = {
        .code = FS_LOOKUP, .ino = FS_SNAPSHOTS_INO, .name = bytes_from(PREVIOUS_NAME)};
    return ask_once(m, op, out);
}

static void expect_previous(struct machine *m, const char *name, uint32_t count)
{
    struct fs_attr snapshot, file, unused;
    assert_int_equal(find_previous(m, &snapshot), OK);
    struct fs_op op = {.code = FS_LOOKUP,
                       .ino = FS_ROOT_INO,
                       .name = bytes_from(name),
                       .txn = FS_TXN_SNAPSHOT | snapshot.ino};
    assert_int_equal(ask_once(m, op, &file), OK);
    assert_int_equal(file.size, count * PIECE);
    for (uint32_t i = 0; i < count; i++) {
        op = (struct fs_op){.code = FS_READ,
                            .ino = file.ino,
                            .txn = op.txn,
                            .offset = (uint64_t)i * PIECE,
                            .length = PIECE};
        assert_int_equal(ask_once(m, op, &unused), OK);
        memset(piece, (int)i + 1, PIECE);
        assert_memory_equal(machine_buffer, piece, PIECE);
    }
}

/* A machine notices only when it asks for something. */
static void unplug(struct machine *m)
{
    struct fs_attr unused;
    const struct fs_op seek = {.code = FS_SEEK, .ino = FS_ROOT_INO, .flags = 3};
    machine_cut(m, true);
    (void)ask_once(m, seek, &unused);
    assert_int_equal(machine_state(m), APART_ALONE);
}

static void return_briefly(struct journey *j, struct machine *m)
{
    machine_cut(m, false);
    while (machine_state(m) != APART_TOGETHER)
        sim_advance(j->sim, 100 * MS);
    sim_advance(j->sim, 2 * SECOND);
    unplug(m);
}

/* As cp does, and as rsync does. Returns the first file. */
static uint64_t rewrite_both(struct machine *other)
{
    struct fs_attr unused;
    const uint64_t copied = machine_find(other, "copied");
    const struct fs_op empty = {.code = FS_SETATTR, .ino = copied, .set = FS_SET_SIZE};
    const struct fs_op replace = {.code = FS_RENAME,
                                  .ino = FS_ROOT_INO,
                                  .name = bytes_from("draft"),
                                  .ino2 = FS_ROOT_INO,
                                  .name2 = bytes_from("renamed")};
    assert_int_equal(ask_once(other, empty, &unused), OK);
    write_pieces(other, copied, 48);
    write_pieces(other, machine_make(other, "draft"), 8);
    assert_int_equal(ask_once(other, replace, &unused), OK);
    return copied;
}

static void interrupt_refresh(struct journey *j, bool is_away)
{
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    struct fs_attr unused;
    keep_logs(j);
    programs_rest(j);
    write_pieces(other, machine_make(other, "copied"), 3);
    write_pieces(other, machine_make(other, "renamed"), 5);
    journey_wait(j, all_together, "it may be cut off");
    sim_advance(j->sim, SECOND);
    sim_net_bandwidth(j->sim, m->number, BYTES_PER_S);
    if (is_away) {
        unplug(m);
        machine_make(m, "letter");
    }
    const uint64_t copied = rewrite_both(other);
    return_briefly(j, m);
    for (uint32_t round = 0; round < 2; round++) {
        assert_int_equal(read_piece(m, copied, 0), ERR_ELSEWHERE);
        expect_previous(m, "copied", 3);
        expect_previous(m, "renamed", 5);
        machine_make(m, round ? "second" : "first");
        sim_advance(j->sim, 60 * SECOND);
        machine_kill(m, true);
        machine_turn_on(m);
        programs_rest(j);
        expect_previous(m, "copied", 3);
        return_briefly(j, m);
    }
    machine_cut(m, false);
    sim_net_bandwidth(j->sim, m->number, 0);
    journey_wait(j, all_together, "it has fetched the rest");
    journey_compare(j);
    unplug(m);
    assert_int_equal(read_piece(m, copied, 47), OK);
    assert_int_equal(find_previous(m, &unused), ERR_NOENT);
    machine_cut(m, false);
    journey_over(j);
}

void old_versions_stay_until_new_ones_are_here(void **state)
{
    (void)state;
    interrupt_refresh(journey_begun(36), false);
    interrupt_refresh(journey_begun(37), true);
}
