/* SPDX-License-Identifier: MIT
 *
 * settings.c: see settings.h.
 */
#include "core/base/settings.h"

#include <string.h>

#include "core/base/saved.h"
#include "core/base/utf8.h"

/* Letters of Unicode that stand for one of ASCII, or (0) for nothing. */
static const struct {
    uint16_t first, last;
    char meant;
} letters[] = {
    {0xa0, 0xa0, ' '},     /* no-break space */
    {0xab, 0xab, ' '},     /* quotes */
    {0xad, 0xad, 0},       /* soft hyphen */
    {0xbb, 0xbb, ' '},     /* quotes */
    {0x2000, 0x200a, ' '}, /* spaces of many widths */
    {0x200b, 0x200f, 0},   /* zero width, directions */
    {0x2010, 0x2015, '-'}, /* hyphens and dashes */
    {0x2018, 0x201f, ' '}, /* quotes */
    {0x202a, 0x202e, 0},   /* directions */
    {0x202f, 0x202f, ' '}, /* narrow no-break space */
    {0x2039, 0x203a, ' '}, /* quotes */
    {0x205f, 0x205f, ' '}, /* mathematical space */
    {0x2060, 0x2060, 0},   /* word joiner */
    {0x2066, 0x2069, 0},   /* directions */
    {0x2212, 0x2212, '-'}, /* minus */
    {0x3000, 0x3000, ' '}, /* ideographic space */
    {0xfeff, 0xfeff, 0},   /* a byte-order mark in the middle: files were joined */
};

/* What a letter stands for; -1: for itself. */
static int meant_by(uint32_t letter)
{
    if (letter >= 0xff01 && letter <= 0xff5e)
        return (int)(letter - 0xfee0); /* ASCII as wide as ideographs */
    for (size_t i = 0; i < sizeof letters / sizeof *letters; i++)
        if (letter >= letters[i].first && letter <= letters[i].last)
            return letters[i].meant;
    return -1;
}

static char small(char letter)
{
    if (letter == '"' || letter == '\'' || letter == '`')
        return ' ';
    return letter >= 'A' && letter <= 'Z' ? (char)(letter - 'A' + 'a') : letter;
}

bool settings_plain(struct bytes written, struct text *plain)
{
    size_t to = plain->len, len = 0;
    bool whole = saved_text(written, plain);
    for (size_t from = to; from < plain->len; from += len) {
        const uint8_t *at = (const uint8_t *)plain->data + from;
        uint32_t letter = 0;
        if (*at >= 0x80 && !(len = utf8_decode(at, plain->len - from, &letter)))
            letter = 0;
        int meant = letter ? meant_by(letter) : *at;
        if (!letter || meant < 0) {
            len = 1;
            meant = *at;
        }
        if (meant || !letter)
            plain->data[to++] = small((char)meant);
    }
    plain->len = to;
    plain->data[to] = 0;
    return whole;
}
