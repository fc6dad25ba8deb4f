/* SPDX-License-Identifier: MIT
 *
 * watchers.c: see watchers.h. A watcher asks for the events behind its position. The question, a
 * *poll*, is held until there are some. Nothing else is remembered of a watcher, and none of this
 * is in the volume.
 *
 * Invariants
 *   WA1  A feed exists only at the leader, from the first poll until none has come for
 *        FEED_IDLE_NS. Each feed has a new epoch, so a watcher notices every change of the primary.
 *   WA2  A poll is answered at most once, and within half of `failover`. So it never has grants
 *        that are older than that.
 *   WA3  A close enters the feed after the changes that its client had answered before it, and
 *        before the next one. If the session ends first, it does not.
 */
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/contract/traits.h"
#include "core/fs/dir.h"
#include "core/replica/clients/private.h"
#include "core/replica/feed/feed.h"
#include "core/wire/binding.h"
#include "core/wire/scopes.h"

#define MS            UINT64_C(1000000)
#define BATCH_NS      (20 * MS) /* events wait so long for others to share an answer */
#define BATCH_MOST_NS (70 * MS) /* each watcher adds a millisecond, since each costs a message */
#define SEARCH_NS     MS        /* between two steps of a search for names */
#define FEED_IDLE_NS  (60000 * MS)
#define ANSWER_BYTES  (128u << 10)
#define CLOSES_MAX    4096u

struct poll {
    uint64_t watcher;
    uint64_t serial, expires_ns;
    uint32_t from, asker;
    struct feed_position position;
    struct feed_reader reader; /* its groups and scopes are in `memory` */
    void *memory;
};
static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct poll)};

struct awaited_close {
    uint64_t session;
    struct close_notice notice;
    bool trusted;
};

/* --- answering --- */

static void send_answer(struct clients *c, const struct poll *poll, enum err err,
                        const struct text *events)
{
    struct message m = message_new(c->group, MESSAGE_EVENTS);
    struct text body = {0};
    position_add(&body, poll->position);
    if (events && events->len)
        text_add_bytes(&body, events->data, events->len);
    m.err = err;
    m.serial = poll->serial;
    m.visit.asker = poll->asker;
    m.body = (struct bytes){(const uint8_t *)body.data, body.len};
    send_message(c->group, poll->from, &m);
    text_free(&body);
}

static void drop_poll(struct clients *c, struct poll *poll)
{
    const uint64_t watcher = poll->watcher;
    free(poll->memory);
    hash_remove(&c->watchers.polls, shape, &watcher);
}

/* A rescan is where the removal of the watched directory may have been missed. */
static enum err check_directory(struct clients *c, uint64_t ino)
{
    struct object_version version;
    struct inode inode;
    enum err err = store_get(c->store, key_inode(ino), STAMP_MAX, &version);
    arena_reset(&c->replies);
    if (err == OK)
        err = version.present ? inode_decode(&c->replies, ino, version.value, &inode) : ERR_STALE;
    return err == OK && (!inode.nlink || !inode_is_dir(&inode)) ? ERR_STALE : err;
}

/* WA2 */
static void serve_poll(struct clients *c, struct poll *poll)
{
    struct text events = {0};
    feed_read(c->watchers.feed, &poll->reader, &poll->position, &events, ANSWER_BYTES);
    if (events.len || now_ns(c) >= poll->expires_ns) {
        const bool caught_up = poll->position.next == feed_end(c->watchers.feed).next;
        const enum err err = !events.len && caught_up ? check_directory(c, poll->reader.dir) : OK;
        send_answer(c, poll, err == ERR_STALE ? err : OK, &events);
        drop_poll(c, poll);
    }
    text_free(&events);
}

static void serve_polls(struct clients *c)
{
    for (uint32_t i = c->watchers.polls.count; i-- > 0 && serves(c);)
        serve_poll(c, (struct poll *)c->watchers.polls.entries + i);
}

/* --- WA3: closes --- */

static void release_closes(struct clients *c)
{
    struct watchers *all = &c->watchers;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < all->close_count; i++) {
        const struct awaited_close *one = &all->closes[i];
        const struct session *session = one->notice.after ? session_find(c, one->session) : NULL;
        if (session && session->write_back.turn <= one->notice.after && !MUTANT(feed_closes_early))
            all->closes[kept++] = *one;
        else if (all->feed && (session || !one->notice.after))
            feed_close(all->feed, one->session, &one->notice, one->trusted);
    }
    all->close_count = kept;
}

static void await_close(struct clients *c, const struct awaited_close *close)
{
    struct watchers *all = &c->watchers;
    if (all->close_count == CLOSES_MAX) {
        all->close_count = 0;
        if (all->feed)
            feed_gap(all->feed);
    }
    all->closes = grow(all->closes, all->close_count, &all->close_room, sizeof *close);
    all->closes[all->close_count++] = *close;
}

static void wake(void *ctx);

void watchers_closes(struct clients *c, uint32_t from, const struct message *m)
{
    struct awaited_close close = {.session = m->session};
    struct bytes body = m->body;
    if (!leads(c)) {
        relay_passes(c, from, m);
        return;
    }
    close.trusted = !m->scopes.len;
    while (close_notice_take(&body, &close.notice))
        await_close(c, &close); /* also without a feed, which may begin before their writes come */
    release_closes(c);
    if (c->watchers.feed)
        wake(c);
    struct message answer = message_new(c->group, MESSAGE_CLOSES_NOTED);
    message_echo(&answer, m);
    answer.closes = (struct message_closes){m->closes.count, .watched = c->watchers.feed != NULL};
    send_message(c->group, from, &answer);
}

/* --- calls --- */

/* A transaction's files are finished, unless it is that of an open file, which fsync also commits.
 * One that another primary has begun is not known here. */
static bool finishes_files(const struct call *call)
{
    const enum contract_share share = call->clients->contract.share;
    if (!fs_settles(call->request.op.code))
        return false;
    return call->transaction ? call->transaction->repeat.state == REPEAT_NEVER
                             : share != SHARE_SESSION && share != SHARE_TRANSACTION;
}

void watchers_committing(const struct call *call)
{
    struct clients *c = call->clients;
    if (!c->watchers.feed)
        return;
    release_closes(c);
    feed_attribute(c->watchers.feed, (struct feed_author){.session = call->session,
                                                          .sequence = call->sequence,
                                                          .changes = true,
                                                          .finishes = finishes_files(call)});
}

void watchers_writing_ahead(struct clients *c, uint64_t txn)
{
    if (c->watchers.feed)
        feed_attribute(c->watchers.feed, (struct feed_author){.writes_ahead = txn});
}

void watchers_executed(const struct call *call)
{
    struct watchers *all = &call->clients->watchers;
    const struct request *request = &call->request;
    if (!all->feed)
        return;
    feed_attribute(all->feed, (struct feed_author){0});
    if (request->err == OK && request->op.code == FS_LOOKUP && !request->op.txn)
        feed_hint(all->feed, request->op.ino,
                  name_hash(replica_volume(call->clients->replica), request->op.name),
                  request->result.attr.ino);
    if (request->err != OK && call->sequence && request->op.code == FS_WRITE)
        feed_write_failed(all->feed, request->op.ino);
}

/* --- the feed --- */

static void start_timer(struct clients *c, uint64_t after_ns)
{
    c->watchers.timer_runs = true;
    c->env->ops->timer_start(c->env, &c->watchers.timer, after_ns);
}

static uint64_t batch_ns(const struct clients *c)
{
    const uint64_t wanted = BATCH_NS + c->watchers.polls.count * MS;
    return wanted < BATCH_MOST_NS ? wanted : BATCH_MOST_NS;
}

static void wake(void *ctx)
{
    struct clients *c = ctx;
    if (!c->watchers.timer_runs)
        start_timer(c, batch_ns(c));
}

static void advance(struct env_timer *timer)
{
    struct clients *c = OWNER(timer, struct clients, watchers.timer);
    release_closes(c);
    const enum feed_work work = feed_advance(c->watchers.feed, c->group->committed);
    c->watchers.timer_runs = false;
    if (work != FEED_IDLE || c->watchers.close_count)
        start_timer(c, work == FEED_SEARCHING ? SEARCH_NS : BATCH_NS);
    serve_polls(c);
}

/* WA1 */
static void begin_feed(struct clients *c)
{
    INVARIANT(leads(c) && !c->watchers.feed);
    release_closes(c); /* those of files that are whole already */
    c->watchers.timer.fire = advance;
    c->watchers.feed = feed_new(&(struct feed_options){.env = c->env,
                                                       .store = c->store,
                                                       .epoch = c->env->ops->random(c->env) | 1,
                                                       .events = c->watchers.events,
                                                       .wake = wake,
                                                       .ctx = c});
}

static struct poll *hold_poll(struct clients *c, const struct poll *asked)
{
    struct poll *poll = hash_add(&c->watchers.polls, shape, &asked->watcher, NULL);
    const struct fs_cred *cred = &asked->reader.cred;
    const struct bytes groups = {(const uint8_t *)cred->groups,
                                 sizeof *cred->groups * cred->group_count};
    free(poll->memory);
    *poll = *asked;
    uint8_t *at = poll->memory = zalloc(groups.len + asked->reader.scopes.len + 1);
    poll->reader.cred.groups = (const uint32_t *)(const void *)bytes_copy(&at, groups).data;
    poll->reader.scopes = bytes_copy(&at, asked->reader.scopes);
    return poll;
}

static enum err admit(struct clients *c, const struct poll *poll)
{
    const struct hash_table *polls = &c->watchers.polls;
    if (contract_offers(&c->contract, FEATURE_WATCH, "", NULL) != OK)
        return ERR_NOTSUP;
    if (polls->count >= WATCHERS_MAX && !hash_find(polls, shape, &poll->watcher))
        return ERR_LIMIT;
    return poll->position.epoch ? OK : check_directory(c, poll->reader.dir);
}

void watchers_asked(struct clients *c, uint32_t from, const struct message *m)
{
    struct watch_question question;
    struct bytes body = m->body;
    if (!leads(c))
        relay_passes(c, from, m);
    if (!serves(c) || !question_take(&body, &question))
        return; /* it asks again */
    struct poll poll = {.watcher = question.watcher,
                        .serial = m->serial,
                        .expires_ns = now_ns(c) + c->timing.failover / 2,
                        .from = from,
                        .asker = m->visit.asker,
                        .position = question.position,
                        .reader = {m->watch.op.ino, m->session, m->watch.op.cred, m->scopes}};
    const enum err err = admit(c, &poll);
    if (err != OK) {
        send_answer(c, &poll, err, NULL);
        return;
    }
    if (!c->watchers.feed)
        begin_feed(c);
    c->watchers.heard_ns = now_ns(c);
    if (!poll.position.epoch) {
        poll.position = feed_end(c->watchers.feed);
        send_answer(c, &poll, OK, NULL);
    } else if (!question.keeps_alive) {
        serve_poll(c, hold_poll(c, &poll));
    }
}

void watchers_follow_users(struct clients *c, bound_user_fn *user_of, void *ctx)
{
    for (uint32_t i = c->watchers.polls.count; i-- > 0;) {
        struct poll *poll = (struct poll *)c->watchers.polls.entries + i;
        struct fs_cred current = poll->reader.cred;
        if (!current.bound)
            continue;
        const struct fs_cred user = user_of(ctx, current.uid);
        binding_apply(&user, &current);
        if (binding_digest(&current) == binding_digest(&poll->reader.cred))
            continue;
        send_answer(c, poll, OK, NULL);
        drop_poll(c, poll);
    }
}

void watchers_tick(struct clients *c)
{
    if (c->watchers.feed && now_ns(c) - c->watchers.heard_ns > FEED_IDLE_NS)
        watchers_end(c);
    serve_polls(c);
}

void watchers_end(struct clients *c)
{
    struct watchers *all = &c->watchers;
    if (all->feed)
        c->env->ops->timer_stop(c->env, &all->timer);
    while (all->polls.count)
        drop_poll(c, all->polls.entries);
    hash_free(&all->polls);
    feed_free(all->feed);
    free(all->closes);
    *all = (struct watchers){.events = all->events};
}
