/* SPDX-License-Identifier: MIT
 *
 * ino_set.h: a set of inodes, by their numbers: 16 to 32 bytes for each.
 */
#ifndef PACTFS_REPLICA_APART_INO_SET_H
#define PACTFS_REPLICA_APART_INO_SET_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/hash_table.h"

/* All zero is an empty one. */
struct ino_set {
    struct hash_table table;
};

/* In the order in which they were added; `index` is below table.count. */
uint64_t ino_set_at(const struct ino_set *set, uint32_t index);
bool ino_set_has(const struct ino_set *set, uint64_t ino);
void ino_set_add(struct ino_set *set, uint64_t ino); /* not 0 */
void ino_set_free(struct ino_set *set);              /* it is empty then */

#endif
