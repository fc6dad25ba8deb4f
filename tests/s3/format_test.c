/* SPDX-License-Identifier: MIT
 *
 * format_test.c: the stored formats of encrypted stores, and the redirects that are followed.
 * Nothing here uses the network.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/base/hex.h"
#include "io/s3/route.h"

#define KEY "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
/* "plain" as the segment 7 of "v/name", computed from the description in cipher.h. */
#define SEGMENT                                                                \
    "50464531b2035b7a0793a95c6465666768696a6b6c6d6e6f707172737475767778797a7b" \
    "ab8dc06361d441b174de7bbf80df98f26654af51b8"

static struct s3_cipher cipher_of(const char *digits, const char *name)
{
    struct s3_cipher cipher;
    uint8_t key[S3_KEY_BYTES];
    assert_true(s3_key_parse(bytes_from(digits), key));
    s3_cipher_init(&cipher, key, name);
    return cipher;
}

static void a_stored_segment_is_read_only_in_its_place(void **state)
{
    const struct s3_cipher cipher = cipher_of(" " KEY "\r\n", "v/name");
    const struct s3_cipher renamed = cipher_of(KEY, "v/other");
    uint8_t stored[S3_SEGMENT_EXTRA + 5], out[sizeof stored];
    const struct bytes segment = {stored, sizeof stored};
    size_t len;
    (void)state;
    assert_true(hex_read(SEGMENT, stored, sizeof stored));
    assert_int_equal(s3_decrypt(&cipher, 7, segment, out, &len), OK);
    assert_int_equal(len, 5);
    assert_memory_equal(out, "plain", 5);
    assert_int_equal(s3_decrypt(&cipher, 8, segment, out, &len), ERR_CORRUPT);
    assert_int_equal(s3_decrypt(&renamed, 7, segment, out, &len), ERR_CORRUPT);
    for (size_t i = 0; i < sizeof stored; i++) {
        stored[i] ^= 1;
        assert_int_equal(s3_decrypt(&cipher, 7, segment, out, &len), ERR_CORRUPT);
        stored[i] ^= 1;
        if (i)
            assert_int_equal(s3_decrypt(&cipher, 7, (struct bytes){stored, i}, out, &len),
                             ERR_CORRUPT);
    }
}

static void no_nonce_is_used_twice(void **state)
{
    static const uint8_t zeros[2 * S3_SEGMENT];
    static uint8_t stored[4][S3_SEGMENT_STORED];
    const struct s3_cipher cipher = cipher_of(KEY, "v/name");
    (void)state;
    for (size_t half = 0; half < 2; half++)
        s3_encrypt(&cipher, 0, (struct bytes){zeros, sizeof zeros},
                   (uint8_t *)stored + half * sizeof stored / 2);
    for (size_t i = 0; i < 4; i++)
        for (size_t j = 0; j < i; j++)
            assert_memory_not_equal(stored[i], stored[j], S3_SEGMENT);
}

static void definitions_are_stored_plainly(void **state)
{
    struct s3_store store = {"http://host", "b", .region = "r", .key_id = "id", .secret = "s"},
                    seen;
    (void)state;
    for (int kind = 0; kind < 3; kind++) {
        store.encrypted = kind == 1;
        store.keys_file[0] = kind == 2 ? '/' : '\0';
        char *text = s3_store_encode(&store);
        json_t *json = json_loads(text, 0, NULL);
        assert_true(s3_store_decode(bytes_from(text), &seen));
        assert_string_equal(seen.endpoint, store.endpoint);
        assert_int_equal(seen.encrypted, store.encrypted);
        assert_int_equal(s3_store_take(json, &seen, NULL), OK);
        assert_string_equal(seen.endpoint, store.endpoint);
        json_decref(json);
        free(text);
    }
}

#define AWS ".amazonaws.com"

static void redirects_stay_with_the_provider(void **state)
{
    static const struct {
        const char *endpoint;
        long status;
        const char *header, *goes; /* NULL: nowhere */
        bool names_bucket;
    } cases[] = {{"https://s3" AWS, 307, "Location: https://lab.s3-eu-west-1" AWS "/x?y",
                  "https://lab.s3-eu-west-1" AWS, true},
                 {"https://s3" AWS, 307, "Location: https://S3.eu-west-1" AWS "/lab/x",
                  "https://s3.eu-west-1" AWS, false},
                 {"https://s3" AWS, 301, "x-amz-bucket-region: eu-west-1",
                  "https://s3.eu-west-1" AWS, false},
                 {"https://s3" AWS, 400, "x-amz-bucket-region: eu-west-1",
                  "https://s3.eu-west-1" AWS, false},
                 {"https://a.example", 307, "Location: https://lab.a.example/",
                  "https://lab.a.example", true},
                 {"https://s3" AWS, 301, "x-amz-bucket-region: a.example/", NULL, false},
                 {"https://s3" AWS, 403, "x-amz-bucket-region: eu-west-1", NULL, false},
                 {"https://s3" AWS, 307, "Location: http://s3" AWS "/", NULL, false},
                 {"https://s3" AWS, 307, "Location: https://other.s3" AWS "/", NULL, false},
                 {"https://s3" AWS, 307, "Location: https://s3-other.s3" AWS "/", NULL, false},
                 {"https://s3" AWS, 307, "Location: https://lab.compute-1" AWS "/", NULL, false},
                 {"https://s3" AWS, 307, "Location: https://s3" AWS ".example/", NULL, false},
                 {"https://s3" AWS, 307, "Location: https://s3" AWS ":1@a.example/", NULL, false},
                 {"https://a.example", 307, "Location: https://s3" AWS "/", NULL, false},
                 {"https://a.example", 301, "x-amz-bucket-region: eu-west-1", NULL, false},
                 {"http://a.example", 307, "Location: http://lab.a.example/", NULL, false},
                 {"http://[::1]", 307, "Location: http://[::2]/", NULL, false}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct s3_routes routes = {.next = 0};
        struct s3_store store = {.bucket = "lab", .region = "us-east-1"};
        struct s3_answer answer = {.status = cases[i].status};
        snprintf(store.endpoint, sizeof store.endpoint, "%s", cases[i].endpoint);
        s3_answer_take_header(&answer, bytes_from(cases[i].header));
        struct s3_route route = s3_route_find(&routes, &store);
        assert_int_equal(s3_route_follow(&store, &answer, &route), cases[i].goes != NULL);
        assert_string_equal(route.origin, cases[i].goes ? cases[i].goes : store.endpoint);
        assert_int_equal(route.names_bucket, cases[i].names_bucket);
        s3_route_remember(&routes, &store, &route);
        const struct s3_route next = s3_route_find(&routes, &store);
        assert_string_equal(next.origin, answer.status == 307 ? store.endpoint : route.origin);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_stored_segment_is_read_only_in_its_place),
                                       cmocka_unit_test(no_nonce_is_used_twice),
                                       cmocka_unit_test(definitions_are_stored_plainly),
                                       cmocka_unit_test(redirects_stay_with_the_provider)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
