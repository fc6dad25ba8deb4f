/* SPDX-License-Identifier: MIT
 *
 * progress.c: see progress.h.
 */
#include "admin/progress.h"

#include <string.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "core/base/assert.h"

#define BAR 30u

void progress_draw(uint64_t done, uint64_t total)
{
    char a[32], b[32];
    INVARIANT(total > 0);
    unsigned full = (unsigned)(done >= total ? BAR : BAR * done / total);
    printf("\r[%.*s%*s] %s of %s\033[K", (int)full, "##############################",
           (int)(BAR - full), "", print_bytes(done, a, sizeof a), print_bytes(total, b, sizeof b));
    fflush(stdout);
}

void progress_clear(struct progress *progress)
{
    if (progress->drawn)
        fputs("\r\033[K", stdout);
    progress->drawn = false;
}

void progress_show(void *ctx, const json_t *line)
{
    struct progress *progress = ctx;
    const json_t *told = json_object_get(line, "progress");
    const char *waits_for = answer_text(told, "waits_for");
    uint64_t done = answer_number(told, "bytes_done"), total = answer_number(told, "bytes_total");
    char a[32], b[32];
    if (!json_object_get(told, "bytes_total")) {
        progress_clear(progress);
        print_progress(NULL, line);
        return;
    }
    if (waits_for[0] &&
        strncmp(waits_for, progress->waits_for, sizeof progress->waits_for - 1) != 0) {
        progress_clear(progress);
        printf("waiting: %s\n", hint_sentence(waits_for));
    }
    snprintf(progress->waits_for, sizeof progress->waits_for, "%s", waits_for);
    if (total && isatty(STDOUT_FILENO)) {
        progress_draw(done, total);
        progress->drawn = true;
    } else if (total && 1 + 10 * done / total != progress->tenths) {
        progress->tenths = (unsigned)(1 + 10 * done / total);
        printf("%s: %s of %s\n", answer_text(told, "text"), print_bytes(done, a, sizeof a),
               print_bytes(total, b, sizeof b));
    }
    fflush(stdout);
}
