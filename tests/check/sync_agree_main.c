/* SPDX-License-Identifier: MIT
 *
 * sync_agree_main.c: sync_agree [HISTORIES [FIRST SEED]]: the checkers of weak, release and entry
 * consistency agree with the definitions.
 */
#include "../unit/check/sync_agree.h"

#include <stdio.h>
#include <stdlib.h>

int main(int argc, char **argv)
{
    uint64_t usual = getenv("PACTFS_SOAK") ? 100000 : 20000;
    uint64_t count = argc > 1 ? strtoull(argv[1], NULL, 10) : usual;
    uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
    struct sync_agreement a = sync_agree(first, count);
    printf(
        "%llu histories, %llu linearisable; broken by definition: weak %llu, release %llu, entry "
        "%llu; %llu wrong\n",
        (unsigned long long)count, (unsigned long long)a.linearisable,
        (unsigned long long)a.broken[0], (unsigned long long)a.broken[1],
        (unsigned long long)a.broken[2], (unsigned long long)a.wrong);
    for (unsigned i = 1; i < ANOMALY_COUNT; i++)
        if (a.anomalies[i])
            printf("  %-22s %llu\n", anomaly_name(i), (unsigned long long)a.anomalies[i]);
    if (a.wrong)
        printf("the first wrong one: seed %llu\n", (unsigned long long)a.first_wrong);
    return a.wrong ? EXIT_FAILURE : EXIT_SUCCESS;
}
