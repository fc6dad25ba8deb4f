/* SPDX-License-Identifier: MIT
 *
 * s3.c: the documents of S3 servers, the definition of a store, and the file of its keys.
 */
#include <string.h>

#include "core/base/assert.h"
#include "core/chunk/cold/bucket.h"
#include "fuzz.h"
#include "io/s3/store.h"
#include "io/s3/xml.h"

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
    if (s3_keys_parse(bytes, &store, NULL) == OK)
        INVARIANT(store.key_id[0] && store.secret[0] && !strpbrk(store.key_id, "\r\n "));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes bytes = {data, size};
    char code[S3_CODE_MAX];
    try_page(bytes);
    try_store(bytes);
    s3_error_code(bytes, code);
    INVARIANT(strlen(code) < sizeof code && !strpbrk(code, "\n\033 "));
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const seeds[] = {
        ("<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>a&amp;b"
         "</NextContinuationToken><Contents><Key>in/00000000000000000000000000000000/"
         "0123456789abcdef-fedcba9876543210</Key></Contents></ListBucketResult>"),
        "<?xml version=\"1.0\"?><Error><Code>SlowDown</Code></Error>",
        ("{\"endpoint\":\"https://[::1]:9000/\",\"bucket\":\"b\",\"prefix\":\"/a/b/\","
         "\"key_id\":\"A\",\"secret\":\"s\"}"),
        "[default]\naws_access_key_id = A\r\nexport AWS_SECRET_ACCESS_KEY='s='\n"};
    if (number >= sizeof seeds / sizeof *seeds)
        return 0;
    memcpy(out, seeds[number], strlen(seeds[number]));
    return strlen(seeds[number]);
}
