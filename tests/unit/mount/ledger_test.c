/* SPDX-License-Identifier: MIT
 *
 * ledger_test.c: a mount's ledger, as the next process finds it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/fuse/ledger.h"

#define MANY 5000u /* more than the first mappings hold */

static uint32_t put(struct ledger *ledger, uint32_t number, uint64_t value)
{
    return ledger_put(ledger, LEDGER_INODES, number, &value, sizeof value);
}

static uint64_t sum(const struct ledger *ledger)
{
    uint64_t total = 0;
    for (uint32_t number = 0; (number = ledger_next(ledger, LEDGER_INODES, number));)
        total += *(const uint64_t *)ledger_get(ledger, LEDGER_INODES, number);
    return total;
}

static struct ledger *crash(struct ledger *ledger)
{
    const int fd = dup(ledger_descriptor(ledger));
    ledger_free(ledger);
    ledger = ledger_open(fd);
    assert_non_null(ledger);
    return ledger;
}

/* Records of 1 are committed. Then each is changed, dropped, and its place used for a 3. */
static void crash_in_a_transaction(uint64_t prepared, bool ended)
{
    struct ledger *ledger = ledger_new();
    assert_non_null(ledger);
    for (uint32_t i = 0; i < MANY; i++)
        put(ledger, 0, 1);
    ledger_prepare(ledger, 2);
    ledger_commit(ledger);
    for (uint32_t number = 1; number <= MANY; number++) {
        ledger_drop(ledger, LEDGER_INODES, put(ledger, number, 2));
        assert_int_equal(put(ledger, 0, 3), number);
    }
    put(ledger, 0, 3);
    ledger_prepare(ledger, prepared);
    ledger = crash(crash(ledger));
    assert_int_equal(ledger_in_doubt(ledger), prepared);
    ledger_recover(ledger, ended);
    ledger = crash(ledger);
    ledger_recover(ledger, false);
    assert_int_equal(sum(ledger), ended ? 3 * (MANY + 1) : MANY);
    assert_int_equal(put(ledger, 0, 1), MANY + 1 + ended);
    assert_int_equal(ledger_next(ledger, LEDGER_HANDLES, 0), 0);
    ledger_free(ledger);
}

static void changes_count_only_with_their_reply(void **state)
{
    (void)state;
    crash_in_a_transaction(0, false);
    crash_in_a_transaction(4, false);
    crash_in_a_transaction(4, true);
}

static void another_layout_is_refused(void **state)
{
    const uint32_t other = LEDGER_LAYOUT + 1;
    struct ledger *ledger = ledger_new();
    (void)state;
    assert_int_equal(pwrite(ledger_descriptor(ledger), &other, sizeof other, 0), sizeof other);
    assert_null(ledger_open(dup(ledger_descriptor(ledger))));
    ledger_free(ledger);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(changes_count_only_with_their_reply),
                                       cmocka_unit_test(another_layout_is_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
