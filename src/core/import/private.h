/* SPDX-License-Identifier: MIT
 *
 * private.h: what the first rows say about a table (survey.c).
 */
#ifndef PACTFS_IMPORT_PRIVATE_H
#define PACTFS_IMPORT_PRIVATE_H

#include "core/import/csv.h"

/* The beginning of a table; `row` is scratch space. */
struct sample {
    struct bytes text;
    bool whole;
    struct csv_row *row;
};

struct survey {
    struct csv_dialect dialect;
    uint32_t rows;         /* that are not empty */
    uint32_t split;        /* of those, with text behind a separator */
    uint32_t width;        /* the most fields that a row has filled */
    uint32_t narrowest;    /* the fewest fields of a row */
    uint32_t stray_quotes; /* rows with one */
    bool stray_first;      /* one is in a first field */
    bool broken;
    bool decimal_commas; /* every comma stands between digits */
    bool title_likely;   /* the first row has one field, and most others have more */
    bool header_likely;  /* a column has a word in the first row, and only numbers below it */
    bool first_digit;    /* the first row has a digit */
    bool first_number;   /* and a field that is a number */
};

struct survey survey_with(const struct sample *sample, struct csv_dialect dialect);
/* Tries the usual separators. *rival is another one that fits as well, or 0. */
struct survey survey_detect(const struct sample *sample, bool no_quotes, uint8_t *rival);

#endif
