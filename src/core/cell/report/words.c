/* SPDX-License-Identifier: MIT
 *
 * words.c: parts of reports, as every output says them; see verdict.h.
 */
#include <stdio.h>
#include <string.h>

#include "core/base/roughly.h"
#include "core/cell/report/verdict.h"

void name_list_add(struct name_list *list, const char *name)
{
    struct line line = {list->text, sizeof list->text, strlen(list->text)};
    if (list->count++ < NAMES_TOLD)
        line_add(&line, "%s%.70s", list->count > 1 ? ", " : "", name);
}

const char *name_list_end(struct name_list *list)
{
    struct line line = {list->text, sizeof list->text, strlen(list->text)};
    if (list->count > NAMES_TOLD)
        line_add(&line, " and %u more", list->count - NAMES_TOLD);
    return list->text;
}

const char *failures_words(uint64_t failures, char buf[32])
{
    if (failures)
        snprintf(buf, 32, "%u more node failure%s", (unsigned)failures, failures == 1 ? "" : "s");
    else
        snprintf(buf, 32, "no further failure");
    return buf;
}

const char *space_words(const struct held_space *space, char buf[256])
{
    buf[0] = '\0';
    space_print(&space->use, &(struct line){.buf = buf, .size = 256});
    return buf;
}

const char *move_words(const struct move_report *move, char buf[256])
{
    char done[32], total[32], left[40] = "";
    if (move->left_ms.n)
        snprintf(left, sizeof left, ", %llu s left", (move->left_ms.n + 999) / 1000);
    if (or_empty(move->waits_for)[0])
        snprintf(buf, 256, "waiting for %s", move->waits_for);
    else if (move->phase.is == MOVE_IS_ANNOUNCING)
        snprintf(buf, 256, "announcing the new node to the mounts%s", left);
    else if (move->total_bytes.n)
        snprintf(buf, 256, "%s: %s of %s%s", move->phase.text,
                 bytes_roughly(move->bytes.n, done, sizeof done),
                 bytes_roughly(move->total_bytes.n, total, sizeof total), left);
    else
        snprintf(buf, 256, "%s", move->phase.text);
    return buf;
}

void chunks_outlook(const struct chunks_report *chunks, struct text *out)
{
    char words[32];
    EACH_ROW (name, chunks->away)
        text_add(out, "%s%s", name > chunks->away.at ? ", " : "no answer from a disk of ", *name);
    if (chunks->away.count)
        text_add(out, "; ");
    if (chunks->copying.n && chunks->rate.n)
        text_add(out, "copying at %s/s", bytes_roughly(chunks->rate.n, words, sizeof words));
    else if (chunks->copying.n)
        text_add(out, "copying");
    else if (chunks->unplaceable.n)
        text_add(out, "no disk in another failure domain has space: add a node or a disk");
    else if (!chunks->wait_ms.known)
        text_add(out, "nothing is copied while they may return (replace = never)");
    else if (chunks->wait_ms.n)
        text_add(out, "repair begins in %s", time_roughly(chunks->wait_ms.n, words));
    else
        text_add(out, "%s",
                 chunks->unreadable.n ? "no replica is left to copy from" : "repair begins");
    if (chunks->left_ms.n)
        text_add(out, "; done in about %s", time_roughly(chunks->left_ms.n, words));
}
