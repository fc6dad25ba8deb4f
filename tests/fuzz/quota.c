/* SPDX-License-Identifier: MIT
 *
 * quota.c: the records of limits and uses, and the lines in which they are told and set.
 */
#include "fuzz.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/fs/quota_kept.h"

/* What could be read is read again from what is written for it. */
static void read_records(struct bytes value)
{
    uint8_t again[QUOTA_BYTES];
    struct quota_limit limit;
    struct quota_head head;
    struct quota_use use;
    uint64_t from;
    if (quota_limit_decode(value, &limit))
        INVARIANT(quota_limit_encode(&limit, again).len == value.len);
    if (quota_use_decode(value, &use))
        INVARIANT(quota_use_decode(quota_use_encode(&use, again), &use));
    if (quota_head_decode(value, &head))
        INVARIANT(quota_head_decode(quota_head_encode(&head, again), &head));
    if (quota_mark_decode(value, &from))
        INVARIANT(quota_mark_decode(quota_mark_encode(from, again), &from));
}

/* Whatever was stored, a change leaves a record that can be read. */
static void read_annex(struct bytes value)
{
    const struct version_window time = {.now_ns = 1u << 30, .keep_ns = 1u << 20, .from_ns = 9};
    struct quota_state state = {.account = {QUOTA_USER, 1}, .limit.bytes = 1u << 20};
    uint8_t again[QUOTA_ANNEX_BYTES];
    if (quota_terms_decode(value, &state.terms))
        INVARIANT(quota_terms_encode(&state.terms, again).len == value.len);
    state.terms = QUOTA_NO_TERMS;
    if (!quota_standing_decode(value, &state.standing))
        return;
    quota_age(&state, &time);
    (void)quota_apply(&state, &(struct quota_change){.history = 1}, &time);
    INVARIANT(
        quota_standing_decode(quota_standing_encode(&state.standing, again), &state.standing));
}

static void read_kept(struct bytes value)
{
    struct kept_versions kept;
    uint8_t again[QUOTA_KEPT_BYTES];
    if (!quota_kept_decode(value, &kept))
        return;
    quota_kept_charge(&kept, &(struct inode){.pages = 3, .closed.number = 7}, 2);
    INVARIANT(quota_kept_decode(quota_kept_encode(&kept, again), &kept));
}

/* The first byte chooses. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct quota_report report, same;
    struct quota_wish wish;
    char text[QUOTA_TEXT_MAX];
    if (size == 0)
        return 0;
    struct bytes value = {data + 1, size - 1};
    if (data[0] & 1) {
        read_records(value);
        read_annex(value);
        read_kept(value);
        return 0;
    }
    if (quota_read_wish(value, &wish))
        INVARIANT(wish.bytes <= QUOTA_MOST && wish.files <= QUOTA_MOST &&
                  quota_read_wish(bytes_from(quota_print_wish(&wish, text)), &wish));
    if (!quota_read(value, &report))
        return 0;
    INVARIANT(report.counted <= 100);
    size_t len = quota_print(&report, text);
    INVARIANT(quota_read((struct bytes){(const uint8_t *)text, len}, &same));
    INVARIANT(same.limit_bytes == report.limit_bytes && same.left_files == report.left_files);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const texts[] = {
        "bytes=1073741824 files=100000",
        "hard_bytes=8192 soft_bytes=4096 soft_files=9 grace_ms=1000 history_bytes=0",
        "user=1000 used_bytes=4096 used_files=1 bytes=0 files=0 left_bytes=18446744073709551615 "
        "left_files=3 counted=37 used_history=5 grace_left_ms=0 inherited=1 least_bytes=7"};
    const struct quota_limit limit = {.bytes = 1 << 20, .above = 7, .ending = true};
    const struct quota_standing standing = {.bytes_over_ns = 1, .count = QUOTA_CHARGES};
    uint8_t record[QUOTA_ANNEX_BYTES];
    if (number > 5)
        return 0;
    const struct bytes seed = number < 3    ? bytes_from(texts[number])
                              : number == 3 ? quota_limit_encode(&limit, record)
                              : number == 4 ? quota_terms_encode(&QUOTA_NO_TERMS, record)
                                            : quota_standing_encode(&standing, record);
    out[0] = number >= 3;
    memcpy(out + 1, seed.data, seed.len);
    return seed.len + 1;
}
