/* SPDX-License-Identifier: MIT
 *
 * mutants.h: tests that are built a second time, with deliberate bugs to be switched on by name:
 * --mutant NAME [TEST], --list-mutants.
 */
#ifndef PACTFS_TESTS_UNIT_MUTANTS_H
#define PACTFS_TESTS_UNIT_MUTANTS_H

#include <stdbool.h>

#ifdef PACTFS_INSTRUMENTED
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "instrument/instrument.h"

/* NULL in a program without cmocka. */
void cmocka_set_test_filter(const char *pattern) __attribute__((weak));
#endif

/* False: what is asked for is not understood. */
static inline bool mutant_options(int argc, char **argv)
{
#ifdef PACTFS_INSTRUMENTED
    if (argc == 2 && strcmp(argv[1], "--list-mutants") == 0) {
        mutants_print(stdout);
        exit(0);
    }
    if ((argc == 3 || argc == 4) && strcmp(argv[1], "--mutant") == 0)
        mutant_on = mutant_find(argv[2]);
    if (argc == 4 && cmocka_set_test_filter)
        cmocka_set_test_filter(argv[3]);
    return argc == 1 || mutant_on != MUTANT_NONE;
#else
    (void)argv;
    return argc == 1;
#endif
}

#endif
