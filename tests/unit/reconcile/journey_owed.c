/* SPDX-License-Identifier: MIT
 *
 * journey_owed.c: `cache = write-back`: what programs had answers to when the primary was gone, or
 * could not make it: P7 and P8 of client/offline/apart.h, J2 and J7 of
 * replica/clients/write_back.c.
 */
#include "journey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct journey *journey_behind(uint64_t seed)
{
    struct journey *j = journey_begun(seed);
    assert_true(j->behind);
    programs_rest(j);
    journey_wait(j, all_together, "it may be cut off");
    sim_advance(j->sim, SECOND);
    return j;
}

/* Until the machine answers that itself. */
static void answer_here(struct machine *m, uint64_t ino, const char *text)
{
    machine_put(m, ino, 0, text);
    for (uint32_t i = 0; !remote_owes(m->remote); i++) {
        assert_true(i < 10);
        sim_advance(m->j->sim, 100 * MS);
        machine_put(m, ino, 0, text);
    }
}

/* The session ends while the machine sleeps, and another one changes the file: both are there. */
void answered_before_it_slept(void **state)
{
    struct journey *j = journey_behind(36);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(m, "note"), number = 0;
    (void)state;
    machine_put(m, note, 0, "before ");
    answer_here(m, note, "earlier");
    sim_pause(m->env);
    machine_put(other, note, 0, "latest ");
    sim_advance(j->sim, 5 * SECOND);
    sim_resume(m->env);
    sim_advance(j->sim, SECOND);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, note, "latest ");
    assert_int_equal(journey_told(j, &number), 1);
    journey_over(j);
}

/* Of two changes the one counts as later whose program was answered later. */
void answered_early_made_late(void **state)
{
    struct journey *j = journey_behind(36);
    struct machine *alone = &j->machines[0], *m = &j->machines[1],
                   *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(other, "note"), number = 0;
    (void)state;
    sim_advance(j->sim, SECOND);
    machine_cut(alone, true);
    machine_make(alone, "alone");
    assert_int_equal(machine_state(alone), APART_ALONE);
    answer_here(m, note, "before ");
    machine_cut(m, true);
    machine_put(m, note, 0, "earlier");
    assert_true(remote_owes(m->remote));
    sim_advance(j->sim, 10 * MS);
    machine_put(alone, note, 0, "later  ");
    sim_advance(j->sim, 100 * MS);
    machine_cut(m, false);
    sim_advance(j->sim, 5 * SECOND);
    machine_expect(other, note, "earlier");
    machine_cut(alone, false);
    journey_wait(j, all_together, "it is back");
    machine_expect(other, machine_find(other, "note"), "later  ");
    assert_int_equal(journey_told(j, &number), 1);
    journey_over(j);
}

static void note_end(struct request *request)
{
    *(bool *)request->ctx = true;
}

/* What others have written reaches the machine, and not its copy. A program asks for that, and
 * changes a file; then the cable is pulled, and the change is nowhere else. */
void copy_without_what_was_read(void **state)
{
    struct journey *j = journey_behind(36);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint64_t note = machine_make(m, "note"), theirs = machine_make(other, "theirs");
    struct request read = {0};
    bool read_ended = false;
    (void)state;
    answer_here(m, note, "before");
    sim_advance(j->sim, 20 * MS);
    m->deaf = true;
    machine_put(other, theirs, 0, "unheard of");
    request_begin(&read);
    read.op =
        (struct fs_op){.code = FS_READ, .ino = theirs, .length = 100, .cred = {.checked = true}};
    read.into = machine_buffer;
    read.done = note_end;
    read.ctx = &read_ended;
    assert_false(machine_executor(m)->ops->execute(machine_executor(m), &read));
    machine_put(m, note, 0, "behind");
    assert_true(remote_owes(m->remote));
    sim_advance(j->sim, MS / 2); /* the primary is asked, and not yet for the change */
    for (uint32_t node = 1; node <= NODES; node++)
        sim_net_cut(j->sim, m->number, node, true);
    sim_advance(j->sim, 100 * MS);
    machine_cut(m, true);
    sim_advance(j->sim, 10 * SECOND);
    machine_expect(other, note, "before"); /* for which the session ends */
    m->deaf = false;
    machine_cut(m, false);
    journey_wait(j, all_together, "it is back");
    assert_true(read_ended);
    machine_expect(other, note, "behind");
    request_end(&read);
    request_free(&read);
    journey_over(j);
}

/* --- a file that is saved again and again --- */

#define ROUNDS 12u
#define SIZE   (100u << 10)

static void fill_disks(struct journey *j, bool full)
{
    j->full |= full;
    for (uint32_t i = 0; i < NODES; i++)
        sim_disk_full(j->nodes[i].disk, full);
}

/* As editors do: a new file takes the place of the old one. With `fills` the disks are full from
 * when it is made. */
static enum err save(struct machine *m, uint32_t number, struct journey *fills)
{
    struct request request = {0};
    char name[16];
    uint8_t *text = malloc(SIZE);
    assert_non_null(text);
    memset(text, (int)(number & 0xff), SIZE);
    memcpy(text, &number, sizeof number);
    snprintf(name, sizeof name, "new%u", number);
    struct fs_op op = {
        .code = FS_MKNOD, .ino = FS_ROOT_INO, .mode = 0100644, .name = bytes_from(name)};
    enum err err = machine_ask(m, &request, &op);
    if (fills) {
        sim_advance(fills->sim, 50 * MS);
        fill_disks(fills, true);
    }
    op = (struct fs_op){
        .code = FS_WRITE, .ino = request.result.attr.ino, .value = (struct bytes){text, SIZE}};
    if (err == OK)
        err = machine_ask(m, &request, &op);
    op = (struct fs_op){.code = FS_RENAME,
                        .ino = FS_ROOT_INO,
                        .ino2 = FS_ROOT_INO,
                        .name = bytes_from(name),
                        .name2 = bytes_from("saved")};
    if (err == OK)
        err = machine_ask(m, &request, &op);
    request_end(&request);
    request_free(&request);
    free(text);
    return err;
}

/* What another machine finds is whole, and never an earlier one than before. */
static uint32_t look(struct machine *m, uint32_t before)
{
    struct request request = {0};
    struct fs_op op = {.code = FS_LOOKUP, .ino = FS_ROOT_INO, .name = bytes_from("saved")};
    const uint8_t *text = machine_buffer;
    uint32_t number = 0;
    if (machine_ask(m, &request, &op) == OK) {
        op = (struct fs_op){.code = FS_READ, .ino = request.result.attr.ino, .length = 2 * SIZE};
        assert_int_equal(machine_ask(m, &request, &op), OK);
        memcpy(&number, text, sizeof number);
        if (request.result.length != SIZE || text[SIZE - 1] != (number & 0xff))
            fail_msg("%zu bytes of a file were to be seen, behind %u", request.result.length,
                     before);
    }
    if (number < before)
        fail_msg("an earlier file: %u behind %u", number, before);
    request_end(&request);
    request_free(&request);
    return number;
}

static void lose_messages(struct journey *j, bool lose)
{
    struct sim_link link = sim_link_default();
    link.lost_per_million = lose ? 300000 : 0;
    sim_net_all(j->sim, &link);
}

/* P9 of apart.h: lost messages can leave the hoard behind. Programs then wait for the cell. */
static bool can_go_alone(const struct machine *m)
{
    struct apart_status status;
    apart_status(m->apart, &status);
    return status.ready;
}

/* Some of what was answered gets to the primary, and some before it does not; then the machine is
 * cut off, or the disks are full. */
static void save_under_faults(uint64_t seed)
{
    struct journey *j = journey_behind(seed);
    struct machine *m = &j->machines[0], *other = &j->machines[TRAVELLERS];
    uint32_t seen = 0, number = 0;
    for (uint32_t round = 0; round < ROUNDS; round++) {
        bool cuts = round % 2;
        for (uint32_t i = 0; i < 8; i++) {
            if (i == 3 && cuts)
                lose_messages(j, true);
            save(m, ++number, i == 3 && !cuts ? j : NULL);
        }
        sim_advance(j->sim, chance_below(&j->chance, 5) * MS);
        machine_cut(m, cuts);
        lose_messages(j, false);
        if (!cuts || can_go_alone(m))
            save(m, ++number, NULL);
        machine_cut(m, false);
        for (uint32_t i = 0; i < 20; i++) {
            seen = look(other, seen);
            sim_advance(j->sim, 20 * MS);
        }
        fill_disks(j, false);
        journey_wait(j, all_together, "it is back");
    }
    save(m, ++number, NULL);
    journey_wait(j, all_together, "it is there");
    assert_int_equal(look(other, seen), number);
    journey_over(j);
}

void saved_files_are_whole(void **state)
{
    (void)state;
    save_under_faults(3);
    save_under_faults(9);
    save_under_faults(39);
    save_under_faults(363); /* a rename is written through behind a write that fails */
}
