/* SPDX-License-Identifier: MIT
 *
 * kernel_mutants.c: part of pactfs-kernel-mutants, a pactfs whose mounts have the bug that the
 * variable PACTFS_MUTANT names (core/client/kernel/mutants.h).
 */
#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "core/client/kernel/mutants.h"

enum kernel_mutant kernel_mutant_on;

__attribute__((constructor)) static void choose_mutant(void)
{
    const char *wanted = getenv("PACTFS_MUTANT");
    if (!wanted)
        return;
#define X(name)                     \
    if (strcmp(wanted, #name) == 0) \
        kernel_mutant_on = KERNEL_MUTANT_##name;
    KERNEL_MUTANT_TABLE(X)
#undef X
    if (kernel_mutant_on == KERNEL_MUTANT_NONE)
        errx(2, "there is no mutant '%s'", wanted);
}
