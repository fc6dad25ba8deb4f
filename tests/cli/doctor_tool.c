/* SPDX-License-Identifier: MIT
 *
 * doctor_tool.c: answers each set of doctor's facts on standard input with a line of diagnosis.
 */
#include "doctor/doctor.h"

int doctor_tool(void); /* the linker takes it for main */

int doctor_tool(void)
{
    for (json_t *facts; (facts = json_loadf(stdin, JSON_DISABLE_EOF_CHECK, NULL));) {
        LOCAL_ARENA(arena);
        const struct diagnosis result = diagnose(REPORT_OF(cell_facts, facts, &arena), &arena);
        json_t *diagnosis = doctor_json(&result);
        json_dumpf(diagnosis, stdout, 0);
        putchar('\n');
        fflush(stdout);
        json_decref(diagnosis);
        json_decref(facts);
    }
    return 0;
}
