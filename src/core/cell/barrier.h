/* SPDX-License-Identifier: MIT
 *
 * barrier.h: waits until the catalog has every command that had finished when the wait began. The
 * watch may lag behind another node's change, but a read of the registry is linearisable.
 *
 * Invariants
 *   BR1  OK means that the catalog has reached COMMAND_KEY, and the key of `name`, as they were
 *        read after the barrier began. The second covers the renames of nodes before release 0.5.
 */
#ifndef PACTFS_CORE_CELL_BARRIER_H
#define PACTFS_CORE_CELL_BARRIER_H

#include "core/registry/registry.h"

struct plane;

struct barrier {
    /* in */
    struct plane *plane;
    const char *name; /* of a volume, or its UUID; may be NULL. Must live until done. */
    uint64_t timeout_ns;
    /* Once, later. OK; CONFLICT: the catalog is known to lag; REGISTRY: no answer says whether. */
    void (*done)(struct barrier *barrier, enum err err);
    /* private */
    struct env_timer timer;
    struct registry_read read;
    char key[REGISTRY_KEY_MAX + 1];
    uint64_t until_ns;
    uint64_t revision, read_at; /* of the key, 0 if it is missing; and of the registry */
};

void barrier_begin(struct barrier *barrier);

#endif
