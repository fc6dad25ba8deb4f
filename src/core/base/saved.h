/* SPDX-License-Identifier: MIT
 *
 * saved.h: text as editors save it, made plain: UTF-8 without a byte-order mark, lines ended by
 * '\n'. What comes in may be UTF-8 or UTF-16, and its lines may end by "\r\n" or '\r' as well.
 *
 * Law
 *   S1  What is plain already stays as it is.
 *   S2  The letters of a text and the numbers of its lines stay what they are; the '\r' of "\r\n"
 *       becomes a blank at the line's end, so that large texts need not be moved. It can be
 *       dropped instead, for texts in which such a blank would mean something; or every '\r' can be
 *       kept, for readers that find the line ends themselves.
 *   S3  Nothing is refused here: what is no letter comes out as bytes that are no UTF-8, where
 *       whoever reads the text can name their place.
 */
#ifndef PACTFS_BASE_SAVED_H
#define PACTFS_BASE_SAVED_H

#include "core/base/bytes.h"
#include "core/base/text.h"

enum saved_form { SAVED_NEW = 0, SAVED_UTF8, SAVED_UTF16_BIG, SAVED_UTF16_LITTLE };

enum saved_returns { SAVED_RETURNS_BLANK = 0, SAVED_RETURNS_DROPPED, SAVED_RETURNS_KEPT };

/* Zero it to begin. */
struct saved {
    enum saved_form form;
    enum saved_returns returns; /* may be set before the first piece: S2 */
    bool returned;              /* the last letter was '\r' */
    bool odd;                   /* the first byte of a letter of UTF-16 waits for its second */
    uint8_t first;
    uint32_t high; /* the first half of a pair of surrogates, or 0 */
};

/* How many bytes saved_decode writes, at most, for so many. */
#define SAVED_ROOM(len) ((len) + (len) / 2 + 8)

/* The next piece as plain text at `out`; returns its length. The first piece has 4 bytes or is the
 * whole text. `raw` may lie in the same buffer, saved_ahead() behind `out`. */
size_t saved_decode(struct saved *saved, const uint8_t *raw, size_t len, uint8_t *out);
size_t saved_ahead(const struct saved *saved, size_t len);
/* False: the text ends in the middle of a letter. */
bool saved_whole(const struct saved *saved);

/* A whole text, added to `plain`. False as above; all letters before are there. */
bool saved_text(struct bytes raw, struct text *plain);
bool saved_text_exact(struct bytes raw, struct text *plain);

#endif
