/* SPDX-License-Identifier: MIT
 *
 * doctor_tool.c: doctor's facts on standard input, its diagnosis on standard output.
 */
#include "doctor/doctor.h"

int doctor_tool(void); /* the linker takes it for main */

int doctor_tool(void)
{
    json_t *facts = json_loadf(stdin, 0, NULL), *diagnosis = doctor_diagnose(facts);
    int code = json_dumpf(diagnosis, stdout, 0);
    json_decref(diagnosis);
    json_decref(facts);
    return code != 0;
}
