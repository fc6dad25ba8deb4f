/* SPDX-License-Identifier: MIT
 *
 * state_tool.c: an answer to `overview` on standard input, what the dashboard makes of it on
 * standard output.
 */
#include <stdio.h>

#include "dashboard/state.h"

int state_tool(void); /* the linker takes it for main */

int state_tool(void)
{
    json_t *state = state_of(json_loadf(stdin, 0, NULL));
    int code = json_dumpf(state, stdout, 0);
    json_decref(state);
    return code != 0;
}
