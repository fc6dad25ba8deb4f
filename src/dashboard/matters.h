/* SPDX-License-Identifier: MIT
 *
 * matters.h: the findings of a diagnosis as the page's alerts, in their order.
 *
 *     [{"level", "title", "consequence": an earlier alert is its cause, "since_ms"?,
 *       "now": [{"text", "at_ms"?}, ...], "steps": [{"text", "command"}, ...]}, ...]
 *
 * Times are since 1970; a text with a time ends before it. The first alert has the next step.
 *
 * Invariants
 *   MA1  Findings with the same heading are one alert, unless only some are consequences.
 *   MA2  A command does what it says when it is pasted on the machine that the text names, or on
 *        this one.
 */
#ifndef PACTFS_CLI_WEB_MATTERS_H
#define PACTFS_CLI_WEB_MATTERS_H

#include "core/cell/diagnosis/diagnosis.h"
#include "dashboard/state.h"

json_t *matters_of(const struct diagnosis *diagnosis);
enum level matter_level(const struct finding *finding);
/* A terminal's capitals become small letters, because the page has signs. The caller's. */
json_t *matter_words(const char *text);

#endif
