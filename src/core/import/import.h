/* SPDX-License-Identifier: MIT
 *
 * import.h: turns a table, as people and spreadsheets save it, into keys and values.
 *
 * One column is the key. If there is one other column, it is the value. Several others become a
 * JSON object of strings, or an array where the table has no header.
 *
 * Invariants
 *   IM1  The records do not depend on the encoding (saved.h), the rows' ends, the separator, quotes
 *        that are not needed, empty rows, or empty columns at the end. A quoted line end is data.
 *   IM2  Every row that is not empty, skipped or the header becomes a record, or else is a fault
 *        with its line. Where the first rows allow two readings, that is a fault too.
 *   IM3  Keys and values are UTF-8 without NUL, except the values of export.h's hex form.
 *        No key is empty.
 *   IM4  Memory does not grow with the number of rows.
 */
#ifndef PACTFS_IMPORT_IMPORT_H
#define PACTFS_IMPORT_IMPORT_H

#include "core/import/csv.h"

/* Bytes. A value of 64 MiB fits, also in hex or with each byte a doubled quote. */
#define IMPORT_ROW_MAX (130u << 20)

enum import_header { IMPORT_HEADER_UNKNOWN, IMPORT_HEADER_YES, IMPORT_HEADER_NO };

struct import_options {
    struct csv_dialect dialect; /* separator 0: it is detected */
    enum import_header header;  /* UNKNOWN: there is one if it names "key" and "value". Another
                                   first row that looks like one is a fault */
    const char *key;            /* the key's column in the header; NULL: "key", or the first */
    uint64_t skip;              /* lines before the table */
    /* Returns the next bytes; fewer than `room` only at the end. */
    size_t (*read)(void *ctx, uint8_t *into, size_t room);
    void *ctx;
};

struct import_record {
    struct bytes key, value; /* valid until the next call */
    uint64_t line;           /* from 1 */
};

struct import_fault {
    uint64_t line;  /* 0: the table as a whole */
    char text[240]; /* the cause and the way out, without a full stop; "": there is no fault */
};

struct import;

/* Never NULL. It reads nothing yet. */
struct import *import_new(const struct import_options *options);
/* False at the end, or at a fault. A table without records is a fault. */
bool import_next(struct import *import, struct import_record *out);
const struct import_fault *import_fault(const struct import *import);
/* The line of a first row that was taken as a record, although it could be a header; or 0. */
uint64_t import_doubtful_line(const struct import *import);
/* The column, from 1, that became the key because the header calls it "key", if it is not the
 * first; or 0. */
uint32_t import_named_key(const struct import *import);
void import_free(struct import *import);

#endif
