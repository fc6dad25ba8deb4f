/* SPDX-License-Identifier: MIT
 *
 * matters.h: what somebody has to know who is woken at night: what is not as it should be, since
 * when, what happens by itself, and which command helps.
 *
 *     [{"level", "title", "since_ms"?, "now": [{"text", "at_ms"?}, ...],
 *       "steps": [{"text", "command"}, ...]}, ...]
 *
 * Times are since 1970; a text with a time ends before it. The worst comes first.
 *
 * Law
 *   MA1  Each thing is told once: a node that is away accounts for its copies.
 *   MA2  A command does what it says when it is pasted on the machine that the text names, or on
 *        this one.
 */
#ifndef PACTFS_CLI_WEB_MATTERS_H
#define PACTFS_CLI_WEB_MATTERS_H

#include "dashboard/state.h"

/* `overview` has the levels of its nodes and volumes, and the volumes' "symptoms" as bits. */
json_t *matters_of(const json_t *overview);

#endif
