/* SPDX-License-Identifier: MIT
 *
 * csv.h: one row of a CSV or TSV text, read and written. The format is RFC 4180 with any separator,
 * and rows that end with LF, CR LF or CR; inside quotes these are data. Spaces around a field are
 * not a part of it, unless they are inside its quotes. A quote is special only at the beginning of
 * a field.
 */
#ifndef PACTFS_IMPORT_CSV_H
#define PACTFS_IMPORT_CSV_H

#include "core/base/bytes.h"
#include "core/base/text.h"

#define CSV_FIELDS_MAX 1024u /* any number of empty fields may follow */

struct csv_dialect {
    uint8_t separator;
    bool no_quotes; /* a quote is an ordinary character */
};

/* Zero it to begin, and text_free its storage to end. */
struct csv_row {
    struct text storage;
    uint32_t ends[CSV_FIELDS_MAX]; /* of the fields, in the storage */
    uint32_t count;                /* of fields; at least 1 */
    uint32_t filled;               /* without the empty ones at the end */
    bool stray_quote;              /* a field without quotes around it has one */
    bool stray_first;              /* and that is the first field */
    size_t len;                    /* of its source, with the line end; at a fault, up to there */
};

enum csv_result {
    CSV_ROW,
    CSV_MORE,        /* the row may go on behind the text */
    CSV_OPEN_QUOTE,  /* a field's quote is never closed */
    CSV_AFTER_QUOTE, /* text follows a closing quote */
    CSV_TOO_WIDE,
};

/* Reads the first row of `text`, which is shorter than 4 GiB. `last`: no text follows. */
enum csv_result csv_read(struct bytes text, bool last, struct csv_dialect dialect,
                         struct csv_row *row);
/* Empty beyond the row's fields. It is valid until the row is read again. */
struct bytes csv_field(const struct csv_row *row, uint32_t index);

/* The length of the line end that `text` begins with, or 0. */
size_t csv_line_end(struct bytes text);

/* Adds a field in quotes. */
void csv_add_quoted(struct text *out, struct bytes field);
/* Adds a field, in quotes if csv_read would not return it otherwise. */
void csv_add_field(struct text *out, struct bytes field, uint8_t separator);

#endif
