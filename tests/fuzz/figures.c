/* SPDX-License-Identifier: MIT
 *
 * figures.c: figures of other processes. What is read comes out as a text that is read again, and
 * then stays as it is.
 */
#include "core/metrics/figures.h"

#include <string.h>

#include "core/base/assert.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct figures figures = {0}, again = {0};
    struct text once = {0}, twice = {0};
    figures_read(&figures, (const char *)data, size);
    figures_print(&figures, &once);
    INVARIANT(once.len <= size);
    INVARIANT(figures_read(&again, text_string(&once), once.len));
    figures_print(&again, &twice);
    INVARIANT(once.len == twice.len && strcmp(text_string(&once), text_string(&twice)) == 0);
    figures_free(&figures);
    figures_free(&again);
    text_free(&once);
    text_free(&twice);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const texts[] = {
        "# HELP a_total A.\n# TYPE a_total counter\na_total{x=\"1\"} 2\na_total 3\n",
        "# HELP a A.\n# TYPE a histogram\na_bucket{le=\"+Inf\"} 0\na_sum 0\na_count 0\n"
        "# HELP b B.\n# TYPE b gauge\nb 1.5\n# HELP a A.\n# TYPE a histogram\na_sum{y=\"2\"} 1\n",
    };
    if (number >= sizeof texts / sizeof *texts)
        return 0;
    memcpy(out, texts[number], strlen(texts[number]));
    return strlen(texts[number]);
}
