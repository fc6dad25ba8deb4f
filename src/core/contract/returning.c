/* SPDX-License-Identifier: MIT
 *
 * returning.c: see returning.h.
 */
#include "core/contract/returning.h"

#include <string.h>

#include "core/contract/pages.h"

bool contract_text_returns(const char *text)
{
    size_t len = strlen(text), line = strlen("\n" RETURNING_LINE);
    return len >= line && strcmp(text + len - line, "\n" RETURNING_LINE) == 0;
}

const char *contract_print_returning(const struct contract *contract, char out[RETURNING_TEXT_MAX])
{
    struct contract during = *contract;
    during.data = DATA_CHUNKS;
    size_t used = contract_print_portable(&during, out, CONTRACT_PRINT_MAX);
    memcpy(out + used, RETURNING_LINE, sizeof RETURNING_LINE);
    return out;
}

const char *contract_print_returned(const struct contract *contract, char out[RETURNING_TEXT_MAX])
{
    struct contract after = *contract;
    after.data = DATA_LOG;
    after.cold = (struct cold_policy){0};
    contract_print_portable(&after, out, CONTRACT_PRINT_MAX);
    return out;
}
