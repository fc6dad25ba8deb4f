/* SPDX-License-Identifier: MIT
 *
 * saved.c: see saved.h.
 */
#include "core/base/saved.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/utf8.h"

/* --- UTF-8 --- */

/* In place; returns the new length. */
static size_t drop_returns(uint8_t *text, size_t len)
{
    const uint8_t *first = memchr(text, '\r', len);
    size_t used = first ? (size_t)(first - text) : len;
    for (size_t at = used; at < len; at++)
        if (text[at] != '\r')
            text[used++] = text[at];
        else if (at + 1 == len || text[at + 1] != '\n')
            text[used++] = '\n';
    return used;
}

static size_t plain_utf8(struct saved *saved, const uint8_t *raw, size_t len, uint8_t *out)
{
    if (len && saved->returned && raw[0] == '\n') {
        raw++; /* of "\r\n", of which the first piece had the '\r' */
        len--;
        saved->returned = false;
    }
    if (!len)
        return 0;
    if (out != raw)
        memmove(out, raw, len);
    if (saved->returns == SAVED_RETURNS_KEPT)
        return len;
    saved->returned = out[len - 1] == '\r';
    if (saved->returns == SAVED_RETURNS_DROPPED)
        return drop_returns(out, len);
    uint8_t *end = out + len;
    for (uint8_t *at = out; (at = memchr(at, '\r', (size_t)(end - at))); at++)
        *at = at + 1 < end && at[1] == '\n' ? ' ' : '\n';
    return len;
}

/* --- UTF-16 --- */

static size_t put_letter(struct saved *saved, uint32_t letter, uint8_t *out)
{
    if (saved->returns == SAVED_RETURNS_KEPT)
        return utf8_encode(letter, out);
    bool second = saved->returned && letter == '\n';
    saved->returned = letter == '\r';
    return second ? 0 : utf8_encode(letter == '\r' ? '\n' : letter, out);
}

/* Halves of pairs that stand alone come out as such, which is no UTF-8 (S3). */
static size_t plain_unit(struct saved *saved, uint32_t unit, uint8_t *out)
{
    uint32_t high = saved->high;
    size_t used = 0;
    saved->high = 0;
    if (high && unit >= 0xdc00 && unit <= 0xdfff)
        return put_letter(saved, 0x10000 + ((high - 0xd800) << 10) + (unit - 0xdc00), out);
    if (high)
        used = put_letter(saved, high, out);
    if (unit >= 0xd800 && unit <= 0xdbff)
        saved->high = unit;
    else
        used += put_letter(saved, unit, out + used);
    return used;
}

static size_t plain_utf16(struct saved *saved, const uint8_t *raw, size_t len, uint8_t *out)
{
    size_t used = 0;
    for (size_t i = 0; i < len; i++) {
        uint32_t first = saved->first, second = raw[i];
        saved->odd = !saved->odd;
        if (saved->odd)
            saved->first = raw[i];
        else
            used += plain_unit(
                saved, saved->form == SAVED_UTF16_BIG ? first << 8 | second : second << 8 | first,
                out + used);
    }
    return used;
}

/* --- both --- */

/* By its mark, which is passed over; or by its zeros, since the texts that are read here begin with
 * ASCII (as RFC 4627, 3, does for JSON). */
static size_t find_form(struct saved *saved, const uint8_t *raw, size_t len)
{
    saved->form = SAVED_UTF8;
    if (len >= 3 && memcmp(raw, "\xef\xbb\xbf", 3) == 0)
        return 3;
    if (len < 2)
        return 0;
    bool little = raw[0] == 0xff && raw[1] == 0xfe, big = raw[0] == 0xfe && raw[1] == 0xff;
    if (little || (len >= 4 && raw[0] && !raw[1] && raw[2] && !raw[3]))
        saved->form = SAVED_UTF16_LITTLE;
    else if (big || (len >= 4 && !raw[0] && raw[1] && !raw[2] && raw[3]))
        saved->form = SAVED_UTF16_BIG;
    return little || big ? 2 : 0;
}

size_t saved_ahead(const struct saved *saved, size_t len)
{
    return saved->form == SAVED_UTF8 ? 0 : SAVED_ROOM(len) - len;
}

size_t saved_decode(struct saved *saved, const uint8_t *raw, size_t len, uint8_t *out)
{
    if (len && saved->form == SAVED_NEW) {
        size_t mark = find_form(saved, raw, len);
        raw += mark;
        len -= mark;
    }
    return saved->form == SAVED_UTF8 ? plain_utf8(saved, raw, len, out)
                                     : plain_utf16(saved, raw, len, out);
}

bool saved_whole(const struct saved *saved)
{
    return !saved->odd && !saved->high;
}

static bool whole_text(struct bytes raw, enum saved_returns returns, struct text *plain)
{
    struct saved saved = {.form = SAVED_NEW, .returns = returns};
    uint8_t *out = allocated(malloc(SAVED_ROOM(raw.len)));
    text_add_bytes(plain, out, saved_decode(&saved, raw.data, raw.len, out));
    free(out);
    return saved_whole(&saved);
}

bool saved_text(struct bytes raw, struct text *plain)
{
    return whole_text(raw, SAVED_RETURNS_BLANK, plain);
}

bool saved_text_exact(struct bytes raw, struct text *plain)
{
    return whole_text(raw, SAVED_RETURNS_DROPPED, plain);
}
