/* SPDX-License-Identifier: MIT
 *
 * s3.c: the answers of S3 servers, encrypted objects, the definition of a store, and its keys.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/chunk/cold/bucket.h"
#include "fuzz.h"
#include "io/s3/route.h"

static void try_page(struct bytes bytes)
{
    static const uint8_t volume[16] = {0};
    struct s3_page page = {0};
    struct chunk_name name;
    char again[BUCKET_KEY_MAX];
    if (s3_page_parse(bytes, "in/", &page)) {
        struct bytes keys = {(const uint8_t *)page.keys.data, page.keys.len};
        for (const char *key; (key = bucket_next_key(&keys));) {
            if (!bucket_key_parse(volume, key, &name))
                continue;
            bucket_key(volume, name, again);
            INVARIANT(strcmp(again, key) == 0);
        }
    }
    s3_page_free(&page);
}

static void try_store(struct bytes bytes)
{
    struct s3_store store = {0}, again = {0};
    json_t *json = json_loadb((const char *)bytes.data, bytes.len, 0, NULL);
    if (s3_store_take(json, &store, NULL) == OK) {
        json_t *printed = s3_store_json(&store, true);
        INVARIANT(s3_store_take(printed, &again, NULL) == OK);
        INVARIANT(strcmp(store.endpoint, again.endpoint) == 0 && !strpbrk(store.endpoint, "@?# "));
        INVARIANT(strcmp(store.prefix, again.prefix) == 0 && !strpbrk(store.prefix, "%?# "));
        json_decref(printed);
    }
    json_decref(json);
    if (s3_store_decode(bytes, &store)) {
        char *text = s3_store_encode(&store);
        INVARIANT(s3_store_decode(bytes_from(text), &again) && again.encrypted == store.encrypted);
        INVARIANT(memcmp(store.encryption_key, again.encryption_key, S3_KEY_BYTES) == 0);
        free(text);
    }
}

static void try_keys(struct bytes bytes)
{
    struct s3_keys keys;
    if (s3_keys_parse(bytes, &keys, NULL) == OK)
        INVARIANT(keys.key_id[0] && keys.secret[0] && !strpbrk(keys.key_id, "\r\n ") &&
                  !strpbrk(keys.token, "\r\n "));
}

static void try_object(struct bytes bytes)
{
    uint8_t key[S3_KEY_BYTES] = {0}, *out = zalloc(bytes.len + 1);
    char fingerprint[S3_FINGERPRINT_TEXT];
    struct s3_cipher cipher;
    size_t len;
    (void)s3_key_parse(bytes, key);
    (void)s3_label_fingerprint(bytes, fingerprint);
    s3_cipher_init(&cipher, key, "name");
    INVARIANT(s3_decrypt(&cipher, 0, bytes, out, &len) != OK || !bytes.len);
    free(out);
}

static void try_refusal(struct bytes bytes)
{
    static const struct s3_keys keys = {"~ID", "~SECRET", ""};
    static const struct s3_store store = {"https://a.example", "b", .region = "r"};
    struct s3_route route = {"https://a.example", "r", false, false};
    struct s3_answer answer = {.status = 307};
    struct store_error why;
    s3_answer_take_header(&answer, bytes);
    s3_answer_take_error(&answer, bytes, &keys);
    s3_answer_explain(&answer, ERR_ACCES, &why);
    INVARIANT(!strpbrk(why.text, "\n\033") && !strstr(why.text, keys.secret));
    if (s3_route_follow(&store, &answer, &route))
        INVARIANT(strcmp(route.origin, "https://b.a.example") == 0 ||
                  strcmp(route.origin, store.endpoint) == 0 ||
                  strncmp(route.origin, "https://a.example:", 18) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes bytes = {data, size};
    try_page(bytes);
    try_store(bytes);
    try_keys(bytes);
    try_object(bytes);
    try_refusal(bytes);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const seeds[] = {
        ("<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>a&amp;b"
         "</NextContinuationToken><Contents><Key>in/00000000000000000000000000000000/"
         "0123456789abcdef-fedcba9876543210</Key></Contents></ListBucketResult>"),
        ("<?xml version=\"1.0\"?><Error><Code>SlowDown</Code><Message>not ~SECRET</Message>"
         "<Region>eu-1</Region></Error>"),
        "Location: https://b.a.example/x?y\r\n",
        "x-amz-version-id: null\r\n",
        "PFE1 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
        ("{\"definition\":{\"endpoint\":\"http://a\",\"bucket\":\"b\",\"keys_file\":\"/k\","
         "\"encryption_key\":"
         "\"0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\"}}"),
        ("{\"endpoint\":\"https://[::1]:9000/\",\"bucket\":\"b\",\"prefix\":\"/a/b/\","
         "\"key_id\":\"A\",\"secret\":\"s\"}"),
        "[default]\naws_access_key_id = A\r\nexport "
        "AWS_SECRET_ACCESS_KEY='s='\naws_session_token=t"};
    if (number >= sizeof seeds / sizeof *seeds)
        return 0;
    memcpy(out, seeds[number], strlen(seeds[number]));
    return strlen(seeds[number]);
}
