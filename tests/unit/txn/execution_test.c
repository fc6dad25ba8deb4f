/* SPDX-License-Identifier: MIT
 *
 * execution_test.c: an operation that follows a chain of objects, each of which names the next.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/txn/execution.h"

#define LENGTH 5000u

struct chain {
    struct workspace ws;
    struct ws_execution execution;
    uint64_t missing; /* this object is not at hand; or 0 */
    enum err failure; /* what the supplier answers for it */
    uint32_t runs, reads;
};

static struct object_key link_key(uint64_t number)
{
    return (struct object_key){OBJECT_INODE, number, 0};
}

static enum err follow(void *ctx, struct workspace *ws)
{
    struct chain *chain = ctx;
    struct object_version version = {.present = true};
    enum err err = OK;
    chain->runs++;
    for (uint64_t at = 1; err == OK && version.present; at++) {
        chain->reads++;
        err = ws_get(ws, link_key(at), &version);
    }
    return err;
}

static enum err supply(void *ctx, struct workspace *ws)
{
    static const uint8_t value[1024];
    const struct chain *chain = ctx;
    for (uint32_t i = 0; i < ws->need_count; i++) {
        const struct object_key key = ws->needs[i].key;
        if (key.ino == chain->missing)
            return chain->failure;
        ws_supply(
            ws, key,
            &(struct object_version){.present = key.ino < LENGTH, .value = {value, sizeof value}});
    }
    ws_clear_needs(ws);
    return OK;
}

static enum err run(struct chain *chain)
{
    const enum err err = execution_run(&chain->execution, &chain->ws);
    assert_null(chain->ws.execution);
    return err;
}

static void begin(struct chain *chain, struct budget budget)
{
    *chain = (struct chain){
        .execution = {.operation = follow, .supply = supply, .ctx = chain, .budget = budget}};
    ws_init(&chain->ws);
}

static void each_object_is_read_once(void **state)
{
    struct chain chain;
    (void)state;
    begin(&chain, (struct budget){0});
    assert_int_equal(run(&chain), OK);
    assert_int_equal(chain.runs, 1);
    assert_int_equal(chain.reads, LENGTH);
    ws_free(&chain.ws);
}

static void the_owner_fetches_what_is_not_at_hand(void **state)
{
    struct chain chain;
    (void)state;
    begin(&chain, (struct budget){0});
    chain.missing = LENGTH / 2;
    chain.failure = ERR_NEED;
    assert_int_equal(run(&chain), ERR_NEED);
    assert_false(chain.execution.has_failed);
    assert_int_equal(chain.ws.need_count, 1);
    assert_int_equal(chain.ws.needs[0].key.ino, LENGTH / 2);
    chain.missing = 0;
    assert_int_equal(supply(&chain, &chain.ws), OK);
    assert_int_equal(run(&chain), OK);
    assert_int_equal(chain.reads, LENGTH / 2 + LENGTH);
    ws_free(&chain.ws);
}

static void an_error_of_the_supplier_ends_it(void **state)
{
    struct chain chain;
    (void)state;
    begin(&chain, (struct budget){0});
    chain.missing = 3;
    chain.failure = ERR_IO;
    assert_int_equal(run(&chain), ERR_IO);
    assert_true(chain.execution.has_failed);
    assert_int_equal(chain.runs, 1);
    ws_free(&chain.ws);
}

static void work_is_bounded(void **state)
{
    struct chain chain;
    (void)state;
    begin(&chain, (struct budget){.objects = 100});
    assert_int_equal(run(&chain), ERR_LIMIT);
    assert_true(chain.execution.has_failed);
    assert_int_equal(chain.reads, 101);
    ws_free(&chain.ws);
}

static void memory_is_bounded(void **state)
{
    struct chain chain;
    (void)state;
    begin(&chain, (struct budget){.mib = 1});
    assert_int_equal(run(&chain), ERR_LIMIT);
    assert_in_range(chain.ws.arena.held, 1u << 20, (1u << 20) + 65536);
    ws_free(&chain.ws);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_object_is_read_once),
        cmocka_unit_test(the_owner_fetches_what_is_not_at_hand),
        cmocka_unit_test(an_error_of_the_supplier_ends_it),
        cmocka_unit_test(work_is_bounded),
        cmocka_unit_test(memory_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
