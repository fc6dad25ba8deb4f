/* SPDX-License-Identifier: MIT
 *
 * saved.c: see saved.h.
 */
#include "core/base/saved.h"

#include <stdlib.h>
#include <string.h>
#include <unistr.h>

#include "core/base/assert.h"

#define NO_UTF8    0xffu
#define INCOMPLETE (-2) /* of u16_mbtoucr */

/* Returns the length of the byte-order mark. */
static size_t take_mark(struct saved *saved, const uint8_t *raw, size_t len)
{
    saved->form = len >= 2 && memcmp(raw, "\xff\xfe", 2) == 0   ? SAVED_UTF16_LITTLE
                  : len >= 2 && memcmp(raw, "\xfe\xff", 2) == 0 ? SAVED_UTF16_BIG
                                                                : SAVED_UTF8;
    return saved->form != SAVED_UTF8 ? 2 : len >= 3 && memcmp(raw, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

/* Not iconv(3), which loads modules and so is not pure. */
static size_t from_utf16(struct saved *saved, const uint8_t *raw, size_t len, uint8_t *out)
{
    size_t used = 0;
    for (size_t i = 0; i < len; i++) {
        uint16_t *unit = &saved->units[saved->held / 2];
        *unit = (uint16_t)(saved->form == SAVED_UTF16_BIG ? *unit << 8 | raw[i]
                                                          : *unit >> 8 | raw[i] << 8);
        ucs4_t code = 0;
        const int units =
            ++saved->held % 2 ? INCOMPLETE : u16_mbtoucr(&code, saved->units, saved->held / 2);
        if (units == INCOMPLETE)
            continue;
        if (units < 0)
            out[used++] = NO_UTF8; /* S3 */
        else
            used += (size_t)u8_uctomb(out + used, code, 4);
        saved->held = 0;
    }
    return used;
}

/* In place; returns the new length. */
static size_t unify_line_ends(struct saved *saved, uint8_t *text, size_t len)
{
    size_t used = 0;
    for (size_t at = 0; at < len; at++) {
        const uint8_t byte = text[at];
        if (byte != '\n' || !saved->returned)
            text[used++] = byte == '\r' ? '\n' : byte;
        saved->returned = byte == '\r';
    }
    return used;
}

size_t saved_decode(struct saved *saved, const uint8_t *raw, size_t len, uint8_t *out)
{
    if (!len)
        return 0;
    const size_t mark = saved->form == SAVED_NEW ? take_mark(saved, raw, len) : 0;
    len -= mark;
    if (saved->form == SAVED_UTF8)
        memcpy(out, raw + mark, len);
    else
        len = from_utf16(saved, raw + mark, len, out);
    return saved->keeps_returns ? len : unify_line_ends(saved, out, len);
}

bool saved_whole(const struct saved *saved)
{
    return !saved->held;
}

bool saved_text(struct bytes raw, struct text *plain)
{
    struct saved saved = {.form = SAVED_NEW};
    uint8_t *out = allocated(malloc(SAVED_ROOM(raw.len)));
    text_add_bytes(plain, out, saved_decode(&saved, raw.data, raw.len, out));
    free(out);
    return saved_whole(&saved);
}
