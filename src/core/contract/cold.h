/* SPDX-License-Identifier: MIT
 *
 * cold.h: the value of the keys `cold` and `cold-after`: what chunks become when they are old.
 */
#ifndef PACTFS_CONTRACT_COLD_H
#define PACTFS_CONTRACT_COLD_H

#include <stdbool.h>
#include <stdint.h>

#define COLD_STORE_MAX     32u /* bytes of the name of an S3 store, with its NUL */
#define COLD_TEXT_MAX      (COLD_STORE_MAX + 4u)
#define COLD_FRAGMENTS_MAX 16u
#define COLD_PARITY_MAX    4u

enum cold_kind { COLD_NONE, COLD_RS, COLD_S3 };

/* What does not belong to the kind is zero. */
struct cold_policy {
    enum cold_kind kind;
    uint32_t data, parity;      /* fragments of COLD_RS */
    char store[COLD_STORE_MAX]; /* of COLD_S3 */
    uint64_t after_ns;          /* the age at which a chunk is cold */
};

/* Small letters, digits, '-' and '_', beginning with a letter or digit. */
bool cold_store_sound(const char *name);
/* Sets all but after_ns. NULL; or why the text is no value, and *nearest is one. */
const char *cold_parse(const char *text, struct cold_policy *out, const char **nearest);
const char *cold_print(const struct cold_policy *policy, char out[COLD_TEXT_MAX]);
bool cold_equal(const struct cold_policy *a, const struct cold_policy *b);

#endif
