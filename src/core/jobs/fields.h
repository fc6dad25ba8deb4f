/* SPDX-License-Identifier: MIT
 *
 * fields.h: the format of a queue's small files: one "KEY VALUE" on each line. A key has lower-case
 * ASCII letters and may repeat. A value has any bytes but NUL; "\n" is a line break, "\\" a
 * backslash. Only PactFS writes these files, so there is one spelling.
 *
 * Invariant
 *   JF1  Encoding what was decoded gives the same bytes.
 */
#ifndef PACTFS_CORE_JOBS_FIELDS_H
#define PACTFS_CORE_JOBS_FIELDS_H

#include "core/base/bytes.h"
#include "core/base/text.h"

#define FIELDS_BYTES_MAX (1u << 20) /* of the encoding */

/* Zero it to begin; fields_free to end. */
struct fields {
    struct field {
        char *key, *value;
    } * list;
    uint32_t count, room;
};

void fields_add(struct fields *fields, const char *key, const char *value);
void fields_add_number(struct fields *fields, const char *key, uint64_t number);
/* Drops all but the first `count`. */
void fields_keep(struct fields *fields, uint32_t count);
void fields_free(struct fields *fields);

/* The next value of the key from *at on, which starts at 0. NULL: there is no more. */
const char *fields_next(const struct fields *fields, const char *key, uint32_t *at);
/* The first value, or "". */
const char *fields_get(const struct fields *fields, const char *key);
/* The first value as a decimal number, or 0. */
uint64_t fields_number(const struct fields *fields, const char *key);
bool fields_have(const struct fields *fields, const char *key, const char *value);

void fields_encode(const struct fields *fields, struct text *out);
/* False: malformed or too long; `out` is empty then. */
bool fields_decode(struct bytes text, struct fields *out);

#endif
