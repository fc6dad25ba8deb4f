/* SPDX-License-Identifier: MIT
 *
 * cold.c: see cold.h.
 */
#include "node/cell/volumes/cold.h"

#include "node/cell/s3/s3.h"
#include "node/cell/volumes/places.h"

enum err cold_possible(struct cell *cell, const struct contract *contract,
                       const struct placement_on *on, struct store_error *why)
{
    const struct cold_policy *cold = &contract->cold;
    if (cold->kind == COLD_S3)
        return cell_s3_check(cell, cold->store, why);
    uint32_t domains = places_domains(cell, contract, on, 0);
    if (domains >= cold->data + cold->parity)
        return OK;
    return err_say(
        why, ERR_CONTRACT,
        "'cold = rs(%u+%u)' needs %u failure domains, one for each fragment, and the volume can "
        "use %u. Add nodes (pactfs invite), or choose a code with fewer fragments.",
        cold->data, cold->parity, cold->data + cold->parity, domains);
}
