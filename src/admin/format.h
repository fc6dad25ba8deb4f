/* SPDX-License-Identifier: MIT
 *
 * format.h: printf formatting that keeps the program's own words apart from everybody else's.
 *
 * The program's own words are the format and those %s arguments that are string literals. Every
 * other string is data: a name, a path, a sentence from a peer or a file.
 *
 * Invariants
 *   F1  In data, each control character (also a line break) and each byte that is not valid UTF-8
 *       is written as \xNN.
 *   F2  An edit sees the program's own words only; data is inserted after it.
 */
#ifndef PACTFS_ADMIN_FORMAT_H
#define PACTFS_ADMIN_FORMAT_H

#include <stdarg.h>

#include "core/base/text.h"

/* Adds an edited copy of `words` to `out`. Each piece of data stands in `words` as one control
 * character, which the edit has to copy. */
typedef void format_edit(const char *words, struct text *out);

/* Adds to `out` what vsnprintf would write, but for F1. `edit` may be NULL. Positional arguments,
 * wide characters and %n are not supported. */
__attribute__((format(printf, 3, 0))) void format_escaped(struct text *out, format_edit *edit,
                                                          const char *format, va_list arguments);

#endif
