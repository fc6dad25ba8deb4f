/* SPDX-License-Identifier: MIT
 *
 * numbering_test.c: no inode number is given twice, however many sessions a volume has had.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "fixture.h"
#include "manager.h"

#define SESSIONS 2200u /* their counted loans would reach beyond APART_INO */

static void make_at(struct fixture *f, uint64_t ino)
{
    char name[24];
    struct request request = {0};
    snprintf(name, sizeof name, "%llx", (unsigned long long)ino);
    request_for(&request, FS_MKNOD, FS_ROOT_INO);
    request.op.name = text_bytes(name);
    request.op.new_ino = ino;
    request.op.mode = S_IFREG | 0644;
    assert_int_equal(fixture_run(f, &request, NULL), OK);
    request_free(&request);
    fixture_sync(f);
}

static void own_numbers_grow_past_existing_inodes(void **state)
{
    (void)state;
    struct fixture f;
    fixture_new(&f, NULL);
    struct numbering *numbering = replica_numbering(f.replica);
    numbering_keep_off(numbering, DRAWN_INO);
    uint64_t last = numbering_give(numbering, 1), taken = last + 100000;
    for (uint64_t i = 0; i < 100; i++)
        make_at(&f, taken + i);
    while (last < taken + 1000) {
        uint64_t first = numbering_give(numbering, 7);
        assert_true(first > last && first >= DRAWN_INO);
        assert_true(first + 7 <= taken || first >= taken + 100);
        last = first + 6;
    }
    fixture_free(&f);
}

/* As release 0.3 leaves a volume on which each session has made a file. */
static void loans_fit_between_existing_inodes(void **state)
{
    (void)state;
    struct fixture f;
    fixture_new(&f, NULL);
    for (uint64_t ino = LENT_INO; ino < APART_INO; ino += COUNTED_LOAN)
        make_at(&f, ino);
    fixture_restart(&f, true);
    for (uint32_t i = 0; i < 100; i++) {
        struct ino_range loan = numbering_lend(replica_numbering(f.replica), COUNTED_LOAN);
        assert_in_range(loan.from, LENT_INO, loan.to - 1);
        assert_true(loan.from % COUNTED_LOAN > 0);
        assert_true(loan.from / COUNTED_LOAN == (loan.to - 1) / COUNTED_LOAN);
    }
    fixture_free(&f);
}

static struct message_numbers loan_of(struct manager *m, uint32_t session)
{
    struct message open = {
        .kind = MESSAGE_OPEN, .serial = 1000000 + 4 * session, .open.writes_back = true};
    manager_forget(m);
    manager_give(m, OTHER, &open);
    manager_pass(m, 20 * MS);
    const struct message *opened = manager_got(m, OTHER, MESSAGE_OPENED);
    assert_non_null(opened);
    assert_int_equal(opened->err, OK);
    return opened->terms.numbers;
}

static void no_two_sessions_share_a_number(void **state)
{
    (void)state;
    static struct message_numbers loans[SESSIONS];
    struct manager m;
    manager_new_leasing(&m, 100);
    for (uint32_t i = 0; i < SESSIONS; i++) {
        if (i == SESSIONS - 300) {
            manager_restart(&m);
            manager_pass(&m, 2 * FAILOVER);
            struct message_numbers again = loan_of(&m, i - 1);
            assert_memory_equal(&again, &loans[i - 1], sizeof again);
        }
        loans[i] = loan_of(&m, i);
        assert_in_range(loans[i].to, loans[i].from + 1000000, APART_INO);
        for (uint32_t k = 0; k < i; k++)
            assert_true(loans[k].to <= loans[i].from || loans[i].to <= loans[k].from);
    }
    manager_free(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(own_numbers_grow_past_existing_inodes),
        cmocka_unit_test(loans_fit_between_existing_inodes),
        cmocka_unit_test(no_two_sessions_share_a_number),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
