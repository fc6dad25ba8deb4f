/* SPDX-License-Identifier: MIT
 *
 * merge.c: three texts, divided by a byte 1. Whatever they are, a side that changed nothing gives
 * way to the other, and the order of the sides decides nothing that only one of them changed.
 */
#include "core/merge/merge.h"

#include "core/base/assert.h"
#include "fuzz.h"

static struct bytes next(struct bytes *rest)
{
    const uint8_t *end = rest->len ? memchr(rest->data, 1, rest->len) : NULL;
    struct bytes text = {rest->data, end ? (size_t)(end - rest->data) : rest->len};
    size_t taken = text.len + (end != NULL);
    *rest = (struct bytes){rest->data + taken, rest->len - taken};
    return text;
}

static bool is(const struct text *text, struct bytes bytes)
{
    return text->len == bytes.len && (!bytes.len || !memcmp(text->data, bytes.data, bytes.len));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes rest = {data, size};
    struct text out = {0}, turned = {0};
    struct merge merge = {};
    merge.ancestor = next(&rest);
    merge.first = next(&rest);
    merge.second = next(&rest);
    struct merge other = {merge.ancestor, merge.second, merge.first};
    enum merge_end end = merge_texts(&merge, MERGE_TEXT, &out);
    INVARIANT(merge_texts(&other, MERGE_TEXT, &turned) == end);
    INVARIANT(is(&out, (struct bytes){(const uint8_t *)turned.data, turned.len}));
    text_clear(&out);
    if (end != MERGE_NO_TEXT)
        INVARIANT(merge_texts(&merge, MERGE_UNION, &out) == MERGE_DONE);
    text_clear(&out);
    merge.second = merge.ancestor;
    if (merge_texts(&merge, MERGE_TEXT, &out) == MERGE_DONE)
        INVARIANT(is(&out, merge.first));
    text_free(&out);
    text_free(&turned);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const seeds[] = {"a\nb\nc\n\1A\nb\nc\n\1a\nb\nC", "\1a\nb\1a\nc\n",
                                        "a\na\na\n\1a\na\n\1b\na\na\na\n"};
    if (number >= sizeof seeds / sizeof *seeds)
        return 0;
    size_t len = strlen(seeds[number]);
    memcpy(out, seeds[number], len);
    return len;
}
