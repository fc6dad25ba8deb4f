/* SPDX-License-Identifier: MIT
 *
 * saved.h: text as editors save it, made plain: UTF-8 without a byte-order mark, lines ended by
 * '\n'. The input is UTF-16 if it begins with that byte-order mark, and otherwise UTF-8. Its lines
 * may also end by "\r\n" or '\r'.
 *
 * Law
 *   S1  What is plain already stays as it is.
 *   S2  The characters of a text and the numbers of its lines stay what they are.
 *   S3  Nothing is refused here: what is no character comes out as bytes that are no UTF-8, where
 *       whoever reads the text can name their place.
 */
#ifndef PACTFS_BASE_SAVED_H
#define PACTFS_BASE_SAVED_H

#include "core/base/bytes.h"
#include "core/base/text.h"

/* For the message of a reader that meets a zero byte. */
#define SAVED_ZERO_ADVICE "save the file as UTF-8, or as UTF-16 with a byte-order mark"

enum saved_form { SAVED_NEW = 0, SAVED_UTF8, SAVED_UTF16_BIG, SAVED_UTF16_LITTLE };

/* Zero it to begin. */
struct saved {
    enum saved_form form;
    bool keeps_returns; /* for a reader that finds the line ends; set before the first piece */
    bool returned;      /* the last character was '\r' */
    unsigned held;      /* bytes of an incomplete character of UTF-16, which are in `units` */
    uint16_t units[2];
};

/* How many bytes saved_decode writes, at most, for so many. */
#define SAVED_ROOM(len) ((len) + (len) / 2 + 8)

/* The next piece as plain text at `out`; returns its length. The first piece has 3 bytes or is the
 * whole text. */
size_t saved_decode(struct saved *saved, const uint8_t *raw, size_t len, uint8_t *out);
/* False: the text ends in the middle of a character. */
bool saved_whole(const struct saved *saved);

/* A whole text, added to `plain`. False as above; all characters before are there. */
bool saved_text(struct bytes raw, struct text *plain);

#endif
