/* SPDX-License-Identifier: MIT
 *
 * dashboard.c: what browsers say of who they are, and what other nodes say of their last hour.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "dashboard/doors.h"
#include "fuzz.h"
#include "node/cell/overview/hour.h"

#define NOW_S 10005000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct hour history;
    static const struct doors doors = {.sessions = {{"0123456789abcdef", UINT64_MAX}}};
    char *text = allocated(malloc(size + 1));
    memcpy(text, data, size);
    text[size] = 0;
    const char *value = doors_bearer(text);
    INVARIANT(!doors_know(&doors, 1, value) || strcmp(value, "0123456789abcdef") == 0);
    json_t *json = json_loads(text, 0, NULL);
    memset(&history, 0, sizeof history);
    hour_add(&history, NOW_S, json);
    for (unsigned row = 0; row < HOUR_ROWS; row++)
        for (unsigned slot = 0; slot < HOUR_SLOTS; slot++)
            INVARIANT(history.rows[row][slot] >= -1);
    INVARIANT(history.slot == NOW_S / HOUR_SLOT_S);
    json_decref(json);
    free(text);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const texts[] = {
        "Bearer 0123456789abcdef",
        "bearer ",
        ("{\"slot_s\":10,\"first\":1000400,\"rows\":{\"calls\":[1,null,3],\"bytes\":[1],"
         "\"behind\":[9223372036854775807],\"took_us\":[-5,7]}}"),
    };
    if (number >= sizeof texts / sizeof texts[0])
        return 0;
    memcpy(out, texts[number], strlen(texts[number]));
    return strlen(texts[number]);
}
