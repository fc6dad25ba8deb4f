/* SPDX-License-Identifier: MIT
 *
 * watcher.c: see watcher.h.
 */
#include "core/client/session/watcher.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/client/remote_private.h"

#define KEEP_ALIVE_NS UINT64_C(10000000000) /* well below the primary's FEED_IDLE_NS */

struct watcher {
    struct remote *remote;
    struct watcher *next;
    struct watcher_options options;
    struct env_timer timer;
    enum err state;
    uint64_t id;
    uint64_t serial;         /* of the question that awaits its answer; 0: none does */
    uint64_t view;           /* in which that was last sent */
    uint64_t sent_ns;        /* and when */
    uint64_t asked_ns;       /* when it was first sent */
    struct feed_position at; /* behind the events of `answer` */
    struct feed_position taken;
    struct text answer;
    struct bytes unread; /* of `answer` */
};

static void send_question(struct watcher *watcher)
{
    struct remote *remote = watcher->remote;
    struct message m = remote_message(remote, MESSAGE_WATCH);
    struct text body = {0};
    watcher->view = remote->route.view.number;
    watcher->sent_ns = remote_now(remote);
    if (!remote->primary_version || !watcher->view)
        return;
    question_add(&body, &(struct watch_question){watcher->id, watcher->at, !watcher->serial});
    m.session = remote->session;
    m.serial = watcher->serial;
    m.body = (struct bytes){(const uint8_t *)body.data, body.len};
    m.watch.op = (struct fs_op){
        .code = FS_READDIR, .ino = watcher->options.dir, .cred = watcher->options.cred};
    remote_tell_primary(remote, &m);
    text_free(&body);
}

/* WC2 */
static void ask(struct watcher *watcher)
{
    struct env *env = watcher->remote->env;
    INVARIANT(!watcher->unread.len && !watcher->serial);
    watcher->serial = env->ops->random(env) | 1;
    watcher->taken = watcher->at;
    watcher->asked_ns = remote_now(watcher->remote);
    send_question(watcher);
}

static bool has_ended(const struct watcher *watcher)
{
    return watcher->state != OK && watcher->state != ERR_AGAIN;
}

static bool is_due(const struct watcher *watcher)
{
    const struct remote *remote = watcher->remote;
    const uint64_t waited = remote_now(remote) - watcher->sent_ns;
    if (!watcher->serial)
        return waited >= KEEP_ALIVE_NS;
    return watcher->state == ERR_AGAIN || watcher->view != remote->route.view.number ||
           waited >= remote->timing.failover;
}

static void tick(struct env_timer *timer)
{
    struct watcher *watcher = OWNER(timer, struct watcher, timer);
    struct remote *remote = watcher->remote;
    if (has_ended(watcher))
        return;
    if (is_due(watcher))
        send_question(watcher);
    if (watcher_silence(watcher) > remote->timing.failover)
        session_probe(remote, remote_now(remote)); /* which finds the next primary */
    remote->env->ops->timer_start(remote->env, timer, remote->timing.retry);
}

static bool are_events(struct bytes body)
{
    struct event event;
    while (event_take(&body, &event))
        ;
    return body.len == 0;
}

static void take_answer(struct watcher *watcher, const struct message *message)
{
    struct feed_position position;
    struct bytes body = message->body;
    const bool begins = watcher->state == ERR_AGAIN;
    if (message->err == OK && (!position_take(&body, &position) || !are_events(body)))
        return;
    watcher->serial = 0;
    watcher->state = message->err;
    text_clear(&watcher->answer);
    if (message->err == OK) {
        watcher->at = position;
        if (body.len)
            text_add_bytes(&watcher->answer, body.data, body.len);
    } else if (!begins && message->err == ERR_STALE) { /* WC3 */
        event_add(
            &watcher->answer,
            &(struct event){.kind = EVENT_REMOVE, .ino = watcher->options.dir, .is_dir = true});
    }
    watcher->unread = (struct bytes){(const uint8_t *)watcher->answer.data, watcher->answer.len};
    if (watcher->state == OK && !watcher->unread.len)
        ask(watcher);
    if (begins || has_ended(watcher) || watcher->unread.len)
        watcher->options.ready(watcher->options.ctx);
}

void watchers_deliver(struct remote *remote, const struct message *message)
{
    struct watcher *watcher = remote->watchers;
    while (watcher && (!message->serial || watcher->serial != message->serial))
        watcher = watcher->next;
    if (watcher && !has_ended(watcher) && message->err != ERR_AGAIN)
        take_answer(watcher, message);
}

bool watcher_next(struct watcher *watcher, struct event *out)
{
    if (!watcher->unread.len) {
        if (watcher->state == OK && !watcher->serial)
            ask(watcher);
        return false;
    }
    const bool valid = event_take(&watcher->unread, out);
    INVARIANT(valid);
    if (out->number)
        watcher->taken = (struct feed_position){watcher->at.epoch, out->number, out->time_ns};
    if (out->kind == EVENT_REMOVE && !out->at.path.len) { /* WC3 */
        watcher->state = ERR_STALE;
        watcher->unread.len = 0;
    }
    return true;
}

enum err watcher_state(const struct watcher *watcher)
{
    return watcher->unread.len ? OK : watcher->state;
}

struct feed_position watcher_position(const struct watcher *watcher)
{
    return watcher->taken;
}

uint64_t watcher_silence(const struct watcher *watcher)
{
    return watcher->serial ? remote_now(watcher->remote) - watcher->asked_ns : 0;
}

struct watcher *watcher_new(struct remote *remote, const struct watcher_options *options)
{
    struct watcher *watcher = zalloc(sizeof *watcher);
    INVARIANT(options->dir != 0 && options->ready != NULL);
    *watcher = (struct watcher){.remote = remote,
                                .next = remote->watchers,
                                .options = *options,
                                .timer.fire = tick,
                                .state = options->position.epoch ? OK : ERR_AGAIN,
                                .id = remote->env->ops->random(remote->env),
                                .at = options->position};
    remote->watchers = watcher;
    ask(watcher);
    remote->env->ops->timer_start(remote->env, &watcher->timer, remote->timing.retry);
    return watcher;
}

void watcher_free(struct watcher *watcher)
{
    if (!watcher)
        return;
    struct watcher **link = &watcher->remote->watchers;
    while (*link != watcher)
        link = &(*link)->next;
    *link = watcher->next;
    watcher->remote->env->ops->timer_stop(watcher->remote->env, &watcher->timer);
    text_free(&watcher->answer);
    free(watcher);
}
