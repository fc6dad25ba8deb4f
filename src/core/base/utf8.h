/* SPDX-License-Identifier: MIT
 *
 * utf8.h: UTF-8 as RFC 3629 defines it: no overlong forms, no surrogates, nothing above U+10FFFF.
 */
#ifndef PACTFS_BASE_UTF8_H
#define PACTFS_BASE_UTF8_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define UTF8_MAX 4u /* bytes of one character */

/* The length of a sequence that begins with this byte; 0: none begins with it. */
size_t utf8_expected(uint8_t lead);
/* The length of the first character of `left` bytes, and its code point in *code (which may be
 * NULL); 0: there is no valid character. It reads no further than the first invalid byte, so
 * UTF8_MAX is a safe `left` for a string that ends with NUL. */
size_t utf8_decode(const void *at, size_t left, uint32_t *code);
/* Likewise, but also 0 for a control character (C0, DEL, C1), which a terminal would obey. */
size_t utf8_printable(const void *at, size_t left);
/* The characters of a string; each invalid byte counts as one. */
size_t utf8_count(const char *text);
/* Whether the whole string is UTF-8, as JSON requires. */
bool utf8_valid(const char *text);

#endif
