/* SPDX-License-Identifier: MIT
 *
 * returning.c: see returning.h.
 */
#include "core/contract/returning.h"

#include "core/contract/pages.h"

const char *contract_print_returning(const struct contract *contract, char out[CONTRACT_PRINT_MAX])
{
    struct contract during = *contract;
    during.data = DATA_CHUNKS;
    contract_print_portable(&during, out, CONTRACT_PRINT_MAX);
    return out;
}

const char *contract_print_returned(const struct contract *contract, char out[CONTRACT_PRINT_MAX])
{
    struct contract after = *contract;
    after.data = DATA_LOG;
    after.cold = (struct cold_policy){0};
    contract_print_portable(&after, out, CONTRACT_PRINT_MAX);
    return out;
}
