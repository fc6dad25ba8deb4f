/* SPDX-License-Identifier: MIT
 *
 * ino_set.h: a set of inodes, by their numbers: some 16 bytes for each.
 */
#ifndef PACTFS_REPLICA_APART_INO_SET_H
#define PACTFS_REPLICA_APART_INO_SET_H

#include <stdbool.h>
#include <stdint.h>

/* All zero is an empty one. */
struct ino_set {
    uint64_t *slots; /* each at the place that its hash says, or behind that; 0: none */
    uint32_t count, room;
};

bool ino_set_has(const struct ino_set *set, uint64_t ino);
void ino_set_add(struct ino_set *set, uint64_t ino); /* not 0 */
void ino_set_free(struct ino_set *set);              /* it is empty then */

#endif
