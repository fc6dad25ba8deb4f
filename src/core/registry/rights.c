/* SPDX-License-Identifier: MIT
 *
 * rights.c: see rights.h.
 */
#include "core/registry/rights.h"

#include "core/base/line.h"

struct invite_command invite_command(struct machine_rights rights)
{
    struct invite_command command = {""};
    struct line line = {.buf = command.text, .size = sizeof command.text};
    line_add(&line, "pactfs invite");
    if (rights.role == ROLE_GUEST)
        line_add(&line, " --guest");
    if (rights.role == ROLE_ADMINISTRATOR)
        line_add(&line, " --administrator");
    if (rights.role == ROLE_CLIENT)
        line_add(&line, " --client%s", rights.restricted ? " --restricted" : "");
    if (rights.role == ROLE_CLIENT && rights.uid >= 0)
        line_add(&line, " --uid %lld", (long long)rights.uid);
    return command;
}
