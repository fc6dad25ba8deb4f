/* SPDX-License-Identifier: MIT
 *
 * leaving.c: see leaving.h.
 */
#include "core/client/session/leaving.h"

#include "core/base/assert.h"
#include "core/client/direct/direct.h"
#include "core/client/remote_private.h"

/* Both in multiples of `failover`. */
#define HEARD_WITHIN 2u
#define WAIT_MOST    3u

static bool is_awaited(const struct remote *remote)
{
    return remote->session && remote->write_back.able && !remote->options.stateless &&
           !remote->options.leased;
}

static void ask_to_end(struct remote *remote, uint64_t now)
{
    session_close(remote);
    session_use(remote, now);
    remote_wake(remote, now + remote_quick(remote));
}

bool remote_leave(struct remote *remote, void (*done)(void *ctx), void *ctx)
{
    const uint64_t now = remote_now(remote), failover = remote->timing.failover;
    INVARIANT(remote->leaving.state == LEAVING_NOT);
    if (!is_awaited(remote) || remote->given_up || remote->busy || remote_is_recovering(remote) ||
        remote_unheard(remote) > HEARD_WITHIN * failover) /* LV1, LV2 */
        return true;
    INVARIANT(!remote_owes(remote)); /* LV1 */
    remote->leaving = (struct leaving){LEAVING_WAITS, now + WAIT_MOST * failover, done, ctx};
    closes_flush(remote);
    direct_close(remote);
    ask_to_end(remote, now);
    return false;
}

bool remote_is_clean(const struct remote *remote)
{
    const struct write_errors *errors = remote->write_back.errors;
    return !remote_owes(remote) && remote->changes == remote->synced &&
           !(errors && (errors->unreported || errors->unreported_fenced));
}

static void finish(struct remote *remote)
{
    INVARIANT(remote->leaving.state == LEAVING_WAITS);
    remote->leaving.state = LEAVING_OVER;
    remote->leaving.done(remote->leaving.ctx);
}

void leaving_tick(struct remote *remote, uint64_t now)
{
    if (remote->leaving.state != LEAVING_WAITS)
        return;
    if (now >= remote->leaving.until_ns) /* LV2 */
        finish(remote);
    else
        ask_to_end(remote, now);
}

bool leaving_confirmed(struct remote *remote)
{
    if (remote->leaving.state == LEAVING_WAITS)
        finish(remote);
    return remote->leaving.state == LEAVING_OVER;
}
