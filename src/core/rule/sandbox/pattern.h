/* SPDX-License-Identifier: MIT
 *
 * pattern.h: Lua's patterns (Lua 5.4 manual, section 6.4.1), by backtracking. liblua's matcher can
 * take exponential time without a pause; this one charges steps as it goes.
 */
#ifndef PACTFS_RULE_SANDBOX_PATTERN_H
#define PACTFS_RULE_SANDBOX_PATTERN_H

#include <lua.h>

#include "core/base/bytes.h"

#define CAPTURES_MAX 32u
#define NO_MATCH     SIZE_MAX

struct capture {
    enum { CAPTURE_OPEN, CAPTURE_TEXT, CAPTURE_POSITION } kind;
    size_t from, to;
};

/* Set the first three, and zero the rest. */
struct matcher {
    lua_State *lua;
    struct bytes subject, pattern;
    size_t work; /* that is not charged yet */
    uint32_t depth, count;
    struct capture captures[CAPTURES_MAX];
};

/* The end of the match that begins at the offset `at`, or NO_MATCH. '^' is an ordinary character
 * here. A malformed pattern is a Lua error once the matcher reaches the fault. */
size_t pattern_match(struct matcher *m, size_t at);

#endif
