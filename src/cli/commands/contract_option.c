/* SPDX-License-Identifier: MIT
 *
 * contract_option.c: see contract_option.h.
 */
#include "cli/commands/contract_option.h"

#include <string.h>
#include <unistd.h>

#include "cli/volume.h"

int contract_option(const struct arguments *arguments, struct contract *out)
{
    const char *words[GIVEN_MAX + 1], *from = NULL;
    unsigned count = 0;
    for (unsigned i = 0; i < arguments->given_count; i++) {
        const char *value = arguments->given[i].value;
        if (strcmp(arguments->given[i].option->name, "--contract") != 0)
            continue;
        if (strchr(value, '=') && access(value, F_OK) != 0)
            words[count++] = value;
        else if (from)
            return complain("a contract starts from one preset or file, not from '%s' and '%s'; "
                            "leave one of them out",
                            from, value);
        else
            from = value;
    }
    words[count] = NULL;
    return volume_wished(from, words, out);
}
