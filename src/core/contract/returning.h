/* SPDX-License-Identifier: MIT
 *
 * returning.h: the contract of a volume that returns to data = log.
 *
 * Its text keeps `data = chunks` while a chunk remains, and ends with a comment that says so. So
 * all that applies to chunks applies until then, also on nodes of release 0.3: repair, draining,
 * and the refusal of other keys.
 */
#ifndef PACTFS_CONTRACT_RETURNING_H
#define PACTFS_CONTRACT_RETURNING_H

#include "core/contract/contract.h"

#define RETURNING_LINE     "# returning to data = log\n"
#define RETURNING_TEXT_MAX (CONTRACT_PRINT_MAX + sizeof RETURNING_LINE)

bool contract_text_returns(const char *text);
/* The text of `contract` during the return, and after it. Both return `out`. */
const char *contract_print_returning(const struct contract *contract, char out[RETURNING_TEXT_MAX]);
const char *contract_print_returned(const struct contract *contract, char out[RETURNING_TEXT_MAX]);

#endif
