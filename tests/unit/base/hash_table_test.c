/* SPDX-License-Identifier: MIT
 *
 * hash_table_test.c: the hash table against a plain array, and hexadecimal text.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/chance.h"
#include "core/base/hash_table.h"
#include "core/base/hex.h"

#define KEYS 700u

struct entry {
    uint64_t key;
    uint32_t value;
};
static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct entry)};

static void compare(const struct hash_table *table, const uint32_t *model)
{
    uint32_t count = 0;
    for (uint64_t i = 0; i < KEYS; i++) {
        const struct entry *entry = hash_find(table, shape, &(uint64_t){i << 30});
        assert_int_equal(entry ? entry->value : 0, model[i]);
        count += model[i] != 0;
    }
    assert_int_equal(table->count, count);
}

static void agrees_with_an_array(void **state)
{
    struct hash_table table = {0};
    uint32_t model[KEYS] = {0};
    struct chance random;
    (void)state;
    chance_seed(&random, 1);
    for (uint32_t step = 1; step <= 20000; step++) {
        uint64_t i = chance_below(&random, KEYS), key = i << 30;
        bool fresh;
        struct entry *entry = hash_add(&table, shape, &key, &fresh);
        assert_int_equal(fresh, model[i] == 0);
        assert_int_equal(entry->value, model[i]);
        entry->value = model[i] = step;
        if (chance_below(&random, 3) == 0) {
            hash_remove(&table, shape, &key);
            model[i] = 0;
        }
        if (step % 50 == 0)
            compare(&table, model);
    }
    hash_free(&table);
}

static void texts_are_compared_by_contents(void **state)
{
    const struct hash_shape texts = {HASH_TEXT, sizeof(struct bytes)};
    const char words[] = "abab";
    struct hash_table table = {0};
    (void)state;
    for (size_t from = 0; from <= 2; from++)
        for (size_t len = 0; len <= 2; len++)
            hash_add(&table, texts, &(struct bytes){(const uint8_t *)words + from, len}, NULL);
    assert_int_equal(table.count, 5); /* "", a, ab, b, ba */
    hash_free(&table);
}

static void hexadecimal(void **state)
{
    uint8_t bytes[2];
    char text[5];
    (void)state;
    assert_true(hex_read("0aF9", bytes, 2));
    assert_false(hex_read("123", bytes, 2) || hex_read("12345", bytes, 2) ||
                 hex_read("12g4", bytes, 2));
    assert_string_equal(hex_print(bytes, 2, text), "0af9");

    uint8_t uuid[16];
    char printed[UUID_TEXT];
    assert_true(hex_read_uuid("0011-2233445566778899AABBCCDDEEFF", uuid));
    assert_false(hex_read_uuid("-00112233445566778899aabbccddeeff", uuid) ||
                 hex_read_uuid("0011", uuid) ||
                 hex_read_uuid("ff112233445566778899aabbccddeeff0", uuid));
    assert_string_equal(hex_print_uuid(uuid, printed), "00112233-4455-6677-8899-aabbccddeeff");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(agrees_with_an_array),
                                       cmocka_unit_test(texts_are_compared_by_contents),
                                       cmocka_unit_test(hexadecimal)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
