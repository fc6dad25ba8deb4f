/* SPDX-License-Identifier: MIT
 *
 * closes.c: see closes.h.
 */
#include "core/client/session/closes.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/client/remote_private.h"

#define MS          UINT64_C(1000000)
#define SOON_NS     (2 * MS) /* without a request to go ahead of */
#define QUIET_NS    (50 * MS)
#define NOTICES_MAX 4096u
#define TRIM_EVERY  64u /* noted ones: a look at the unmade changes is not cheap */

static void due(struct env_timer *timer);

static void wake_at(struct remote *remote, uint64_t at_ns)
{
    struct closes *closes = &remote->closes;
    const uint64_t now = remote_now(remote);
    if (closes->timer_ns && closes->timer_ns <= at_ns)
        return;
    closes->timer_ns = at_ns;
    closes->timer.fire = due;
    remote->env->ops->timer_start(remote->env, &closes->timer, at_ns > now ? at_ns - now : 0);
}

static void forget(struct closes *closes, uint32_t count)
{
    INVARIANT(count <= closes->count);
    closes->count -= count;
    closes->sent -= count < closes->sent ? count : closes->sent;
    closes->noted -= count < closes->noted ? count : closes->noted;
    closes->forgotten += count;
    if (count)
        memmove(closes->notices, closes->notices + count, sizeof *closes->notices * closes->count);
}

/* CN3 */
static void forget_made(struct remote *remote)
{
    struct closes *closes = &remote->closes;
    const uint64_t unmade = closes->noted ? slots_first_unmade(remote) : 0;
    uint32_t count = 0;
    INVARIANT(closes->noted <= closes->sent && closes->sent <= closes->count);
    while (count < closes->noted && closes->notices[count].after < unmade)
        count++;
    forget(closes, count);
}

/* CN1. One notice for inode 0 stands for the noted ones, or else for all. */
static void make_room(struct remote *remote)
{
    struct closes *closes = &remote->closes;
    forget_made(remote);
    if (closes->count < NOTICES_MAX)
        return;
    forget(closes, (closes->noted > 1 ? closes->noted : closes->count) - 1);
    closes->notices[0].ino = 0;
    closes->forgotten++; /* a late answer is not for this one */
    closes->sent = closes->noted;
}

void closes_flush(struct remote *remote)
{
    struct closes *closes = &remote->closes;
    struct text body = {0};
    if (closes->sent == closes->count)
        return;
    struct message m = remote_message(remote, MESSAGE_CLOSES);
    for (uint32_t i = closes->sent; i < closes->count; i++)
        close_notice_add(&body, &closes->notices[i]);
    m.session = remote->session;
    m.serial = closes->forgotten + closes->sent;
    m.closes.count = closes->count - closes->sent;
    m.body = (struct bytes){(const uint8_t *)body.data, body.len};
    if (remote->session && remote->primary_version)
        remote_tell_primary(remote, &m);
    text_free(&body);
    if (closes->sent == closes->noted)
        closes->sent_ns = remote_now(remote);
    closes->sent = closes->count;
    if (closes->quiet_until_ns) /* CN2 */
        closes->quiet_until_ns = remote_now(remote) + QUIET_NS;
    wake_at(remote, closes->sent_ns + remote->timing.failover / 2);
}

static void due(struct env_timer *timer)
{
    struct remote *remote = OWNER(timer, struct remote, closes.timer);
    struct closes *closes = &remote->closes;
    const uint64_t again_ns = closes->sent_ns + remote->timing.failover / 2;
    closes->timer_ns = 0;
    if (remote_now(remote) >= again_ns)
        closes->sent = closes->noted; /* CN1 */
    if (closes->sent > closes->noted)
        wake_at(remote, again_ns);
    closes_flush(remote);
}

void remote_closed(struct remote *remote, uint64_t ino)
{
    struct closes *closes = &remote->closes;
    const uint64_t now = remote_now(remote);
    if (!remote->options.reports_closes)
        return;
    if (closes->count == NOTICES_MAX)
        make_room(remote);
    closes->notices = grow(closes->notices, closes->count, &closes->room, sizeof *closes->notices);
    closes->notices[closes->count++] = (struct close_notice){
        ino, remote->write_back.able ? remote->write_back.last : 0, closes->answered};
    wake_at(remote, now < closes->quiet_until_ns ? closes->quiet_until_ns : now + SOON_NS);
}

bool closes_follow(const struct remote *remote, uint64_t sequence)
{
    const struct closes *closes = &remote->closes;
    return closes->count && closes->notices[closes->count - 1].after >= sequence;
}

void closes_before_request(struct remote *remote)
{
    const struct closes *closes = &remote->closes;
    if (closes->sent < closes->count && remote_now(remote) >= closes->quiet_until_ns)
        closes_flush(remote);
}

void closes_noted(struct remote *remote, const struct message *message)
{
    struct closes *closes = &remote->closes;
    const uint64_t end = message->serial + message->closes.count;
    const uint64_t awaited = closes->forgotten + closes->noted;
    if (message->session != remote->session || message->serial > awaited || end <= awaited ||
        end > closes->forgotten + closes->count)
        return;
    closes->noted = (uint32_t)(end - closes->forgotten);
    if (closes->sent < closes->noted)
        closes->sent = closes->noted;
    if (closes->noted % TRIM_EVERY < end - awaited)
        forget_made(remote);
    closes->sent_ns = remote_now(remote);
    if (message->closes.watched)
        closes->quiet_until_ns = 0;
    else if (!closes->quiet_until_ns)
        closes->quiet_until_ns = closes->sent_ns + QUIET_NS;
}

/* The notices get new numbers, so that a late answer of the old primary notes none of them. */
void closes_new_view(struct remote *remote)
{
    struct closes *closes = &remote->closes;
    forget_made(remote);
    closes->forgotten += closes->count;
    closes->sent = closes->noted = 0;
    if (closes->count)
        wake_at(remote, remote_now(remote) + SOON_NS);
}

void closes_free(struct remote *remote)
{
    if (remote->closes.timer_ns)
        remote->env->ops->timer_stop(remote->env, &remote->closes.timer);
    free(remote->closes.notices);
}
