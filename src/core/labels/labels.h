/* SPDX-License-Identifier: MIT
 *
 * labels.h: KEY=VALUE attributes of volumes and nodes, and selectors that match them
 * (attribute-based naming).
 *
 * A key has ASCII letters, digits, '-', '_', '.' and '/', begins and ends with a letter or digit,
 * and is folded to lower case. A value is UTF-8 without control characters, and is compared
 * exactly. Blanks around either are dropped.
 *
 * A selector is a list of conditions, separated by commas, which must all hold: KEY=VALUE,
 * KEY!=VALUE (true without the key, too), KEY and !KEY. "\," is a comma in a value; no other
 * character has a meaning there.
 *
 * Invariants
 *   LB1  A label set has one text: "KEY=VALUE\n" for each label, in the order of keys.
 *   LB2  A change that is refused leaves the set as it was.
 */
#ifndef PACTFS_CORE_LABELS_LABELS_H
#define PACTFS_CORE_LABELS_LABELS_H

#include "core/base/bytes.h"
#include "core/base/err.h"
#include "core/base/text.h"

#define LABEL_KEY_MAX   63u /* bytes, as are the others but for LABELS_MAX */
#define LABEL_VALUE_MAX 255u
#define LABELS_MAX      32u
#define LABELS_TEXT_MAX 4096u
#define SELECTOR_MAX    512u

struct label {
    char key[LABEL_KEY_MAX + 1], value[LABEL_VALUE_MAX + 1];
};

/* Is this the text of a label set (LB1)? The other functions take only such texts. */
bool labels_valid(struct bytes text);
/* Reads the label at *at and advances. False: there is none left. */
bool labels_next(const char **at, struct label *out);
/* Applies "KEY=VALUE", which sets a label, or "KEY-", which removes it if it is there. USAGE,
 * LIMIT: with a sentence. */
enum err labels_change(struct text *labels, const char *word, struct store_error *error);

/* USAGE, with a sentence. */
enum err selector_check(const char *selector, struct store_error *error);
/* An invalid selector matches nothing; "" matches everything. */
bool selector_matches(const char *selector, const char *labels);

#endif
