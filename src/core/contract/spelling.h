/* SPDX-License-Identifier: MIT
 *
 * spelling.h: keys and values that have two names. The rules, and so help and messages, have the
 * plain name. A contract's stored text has the name of the first release, which all nodes read.
 * The parser takes both.
 */
#ifndef PACTFS_CONTRACT_SPELLING_H
#define PACTFS_CONTRACT_SPELLING_H

#include "core/contract/reading.h"

/* Each returns a static name, or its argument `value` if that has no other name. */
const char *spelling_stored_key(enum rule_key key);
const char *spelling_stored_value(enum rule_key key, const char *value);
const char *spelling_plain_value(enum rule_key key, const char *value);

#endif
