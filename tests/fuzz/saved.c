/* SPDX-License-Identifier: MIT
 *
 * saved.c: text as editors save it. It comes out the same in whatever pieces it is read, within the
 * room that is promised; and settings that are plain ASCII stay as they are (law T1).
 */
#include "core/base/saved.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/settings.h"
#include "fuzz.h"

static void in_pieces(struct bytes raw, size_t size, const struct text *whole)
{
    struct saved saved = {.form = SAVED_NEW};
    size_t done = 0;
    for (size_t from = 0; from < raw.len; from += size) {
        size_t len = size < raw.len - from ? size : raw.len - from;
        uint8_t *piece = allocated(malloc(SAVED_ROOM(len)));
        len = saved_decode(&saved, raw.data + from, len, piece);
        INVARIANT(len <= whole->len - done && memcmp(piece, whole->data + done, len) == 0);
        done += len;
        free(piece);
    }
    INVARIANT(done == whole->len && !memchr(whole->data, '\r', done));
}

static bool is_ascii(const struct text *text)
{
    for (size_t i = 0; i < text->len; i++)
        if ((uint8_t)text->data[i] > 0x7e || !text->data[i])
            return false;
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct text whole = {0}, once = {0}, twice = {0};
    if (!size)
        return 0;
    const struct bytes raw = {data + 1, size - 1};

    saved_text(raw, &whole);
    in_pieces(raw, 4 + data[0] % 16, &whole);
    settings_plain(raw, &once);
    if (is_ascii(&once)) {
        INVARIANT(settings_plain((struct bytes){(uint8_t *)once.data, once.len}, &twice));
        INVARIANT(strcmp(text_string(&once), text_string(&twice)) == 0);
    }
    text_free(&whole);
    text_free(&once);
    text_free(&twice);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
#define SEED(text)             \
    {                          \
        text, sizeof(text) - 1 \
    }
    static const struct {
        const char *text;
        size_t len;
    } seeds[] = {
        SEED("\0preset = strong\r\nreplicas = 2 # two\r\n"),
        SEED("\1\xef\xbb\xbfPreset\xc2\xa0= \xe2\x80\x9cstrong\xe2\x80\x9d\rreplicas = 2\r"),
        SEED("\2\xff\xfep\0=\0\x34\xd8\x1e\xdd\r\0\n\0q\0=\0s\0"),
        SEED("\3\xfe\xff\0p\0=\xd8\x34\xdd\x1e\0\r\0\n\0q\0=\0s"),
    };
#undef SEED
    if (number >= sizeof seeds / sizeof seeds[0])
        return 0;
    memcpy(out, seeds[number].text, seeds[number].len);
    return seeds[number].len;
}
