/* SPDX-License-Identifier: MIT
 *
 * reconciled_test.c: what is there when two sides of a cut have met, and what was undone.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "short_history.h"

static void judges_what_stays(void **state)
{
    static const struct {
        const char *history;
        enum anomaly anomaly;
    } cases[] = {
        /* both have read l, and one of them is undone */
        {"(l:[] l+1 m+1) | (l:[] l+2 m+3) | * l:[1] m:[1]", ANOMALY_NONE},
        {"(l:[] l+1 m+1) | (l:[] l+2 m+3) | * l:[1,2] m:[1,3]", ANOMALY_LOST_UPDATE},
        /* who only reads may have seen what is undone; who has written may not */
        {"(l+1 n+1) | (l:[1] m:[]) | l:[1] | * l:[] m:[] n:[]", ANOMALY_NONE},
        {"(l+1 n+1) | (l:[1] m+1) | * l:[] m:[1] n:[]", ANOMALY_G1A},
        /* whole or not at all; a single append stays */
        {"(l+1 m+1) | * l:[1] m:[]", ANOMALY_LOST_WRITE},
        {"l+1 | * l:[]", ANOMALY_LOST_WRITE},
        {"?l+1 | * l:[]", ANOMALY_NONE},
        {"(l+1 m+1) | * l:[] m:[]", ANOMALY_NONE},
        {"^(l+1 m+1) | * l:[] m:[]", ANOMALY_LOST_WRITE},
        /* nobody reads l at the end */
        {"l+1 | m+1 | * m:[1]", ANOMALY_NONE},
        {"l+1 | (l:[1] m+1) | * m:[1]", ANOMALY_NONE},
        {"l+1 | m+1 | * m:[]", ANOMALY_LOST_WRITE},
        /* each has missed what the other one wrote */
        {"(l:[] m+1) | (m:[] l+1) | * l:[1] m:[1]", ANOMALY_G2},
        /* something came before what was read */
        {"l+1 | l+2 | (l:[2] m+1) | * l:[1,2] m:[1]", ANOMALY_INCOMPATIBLE},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        enum anomaly anomaly;
        enum check_result result = short_verdict(cases[i].history, PROMISE_RECONCILED, &anomaly);
        bool right = result == (cases[i].anomaly ? CHECK_BROKEN : CHECK_HOLDS);
        if (!right || anomaly != cases[i].anomaly)
            fail_msg("%s: %s", cases[i].history, anomaly_name(anomaly));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(judges_what_stays)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
