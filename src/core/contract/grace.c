/* SPDX-License-Identifier: MIT
 *
 * grace.c: see grace.h.
 */
#include "core/contract/grace.h"

#include "core/contract/duration.h"
#include "core/contract/explain_private.h"
#include "core/contract/rules.h"
#include "core/contract/sessions.h"

bool contract_takes_grace(const struct contract *c)
{
    return scheme_of(c)->column[KEY_GRACE].legal != 0;
}

uint64_t contract_grace_ns(const struct contract *c)
{
    if (!contract_takes_grace(c))
        return 0;
    return c->grace.is_set ? c->grace.ns : GRACE_DEFAULT_NS;
}

void grace_explain(struct speaker *s, const struct contract *c)
{
    char text[DURATION_TEXT_MAX];
    const uint64_t grace = contract_grace_ns(c);
    rounded(grace ? grace : contract_session_timing(c).suspect, text);
    if (grace)
        say(s,
            "A client that is paused or partitioned for up to %s loses nothing, even across a "
            "failover (grace = %s). The price: if it has failed, calls that need its locks, or "
            "files and directories that it has just changed, wait that long. pactfs volume evict "
            "ends the wait.",
            text, text);
    say(s,
        "If a client's machine crashes, its last changes without fsync can be lost. If it is "
        "paused or partitioned for longer than %s%s, other clients continue without them. They are "
        "applied in order when it is back, up to the first whose file or lock others have taken. "
        "The programs that made the rest get errors, and pactfs unsent recover extracts their "
        "changes.",
        text, c->apart ? " and it has not hoarded the volume" : "");
}
