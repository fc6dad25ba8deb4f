/* SPDX-License-Identifier: MIT
 *
 * publish.c: records that the cell signs beside its own; see ring.h.
 */
#include "core/ring/publish.h"

#include "io/tls/signer.h"
#include "node/cell/ring/private.h"

uint64_t cell_ring_member(const struct cell *cell)
{
    const struct cell_ring *ring = cell->ring;
    return ring->member && ring->member->joined ? ring->generation + 1 : 0;
}

const struct ring_record *cell_ring_self(const struct cell *cell)
{
    INVARIANT(cell_ring_member(cell) != 0);
    return &cell->ring->member->self;
}

bool cell_ring_publish(struct cell *cell, const struct ring_location *location)
{
    struct signer *authority = NULL;
    struct store_error error;
    struct ring_record record;
    INVARIANT(cell_ring_member(cell) != 0);
    if (signer_open(cell->tls, "ca", false, &authority, &error) != OK)
        return false; /* pactfs ring show has the same trouble with the cell's own record */
    ring_record_sign(authority, location, &record);
    signer_free(authority);
    cell_ring_wake(cell);
    return ring_publish(cell->ring->member, &record);
}
