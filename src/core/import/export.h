/* SPDX-License-Identifier: MIT
 *
 * export.h: records as rows of TSV.
 *
 * Invariants
 *   EX1  The import of such rows, without a header, gives the same records, if their keys are text.
 *   EX2  A row is text. A value that is not, is written as hex"00ff", without quotes around it.
 */
#ifndef PACTFS_IMPORT_EXPORT_H
#define PACTFS_IMPORT_EXPORT_H

#include "core/base/bytes.h"
#include "core/base/text.h"

/* Adds the row, with its line end. */
void export_add_row(struct text *out, struct bytes key, struct bytes value);
/* Is the field the hex form of a value that is not text? `value` is overwritten in any case. */
bool export_decode(struct bytes field, struct text *value);
/* The length of the beginning that is text: UTF-8 without NUL. */
size_t export_text_length(struct bytes bytes);

#endif
