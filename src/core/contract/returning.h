/* SPDX-License-Identifier: MIT
 *
 * returning.h: the contract of a volume that returns to data = log.
 *
 * Its text keeps `data = chunks` while a chunk remains, and its record has `returns_to_log`. So
 * all that applies to chunks applies until then: repair, draining, and the refusal of other keys.
 */
#ifndef PACTFS_CONTRACT_RETURNING_H
#define PACTFS_CONTRACT_RETURNING_H

#include "core/contract/contract.h"

/* The text of `contract` during the return, and after it. Both return `out`. */
const char *contract_print_returning(const struct contract *contract, char out[CONTRACT_PRINT_MAX]);
const char *contract_print_returned(const struct contract *contract, char out[CONTRACT_PRINT_MAX]);

#endif
