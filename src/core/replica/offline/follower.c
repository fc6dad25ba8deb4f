/* SPDX-License-Identifier: MIT
 *
 * follower.c: see follower.h. Copying and comparing are core/replica/repair's.
 */
#include "core/replica/offline/follower.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/replica/group.h"
#include "core/replica/offline/kept.h"
#include "core/replica/offline/previous.h"
#include "core/replica/offline/rejoin.h"
#include "core/replica/repair/repair.h"
#include "core/store/replicate.h"

#define ACK_BYTES (64u << 10)          /* so many came since the last word */
#define ACK_NS    UINT64_C(5000000)    /* a hoard's, for S8 of primary_backup/stream.c */
#define SYNC_NS   UINT64_C(2000000000) /* so much of the last moments a power cut may take */

struct follower {
    struct group group; /* first */
    struct env *env;
    struct store *store;
    struct timing timing;
    struct repair *repair;
    struct rejoin *rejoin; /* NULL: the copy has no changes of its own, or is compared */
    struct kept *kept;     /* NULL: the store is no hoard, and needs all contents in the records */
    struct previous previous; /* only with `kept` */
    bool is_partial;
    struct stamp contents_until; /* AC6: records up to this one are wanted whole */
    struct stamp answered;
    struct env_timer tick, ack;
    struct bytes (*sent)(void *ctx, uint64_t session, uint32_t slot, uint64_t serial);
    void (*failed)(void *ctx, enum err err);
    struct follower_guard guard;
    uint64_t heard, next_join, unsaid, gap_told;
    uint64_t level;    /* when the copy last had what was committed, or got more of it */
    uint64_t pause_ns; /* AC7; 0: the client does not rest */
    struct stamp primary;
    struct store_sync sync;
    struct stamp synced, durable; /* what is being synced, or was; and what is */
    uint64_t synced_at;
    bool holds, broken, syncing;
    bool prepares; /* it is held, and gathers what it will go on with */
    bool skips_log;
    bool ahead; /* what was copied is not known to be committed */
};

static struct follower *of(const struct group *group)
{
    return (struct follower *)(uintptr_t)group;
}

static uint64_t mono_now(const struct follower *f)
{
    return f->env->ops->mono_ns(f->env);
}

static bool is_filled(const struct follower *f)
{
    bool all, full;
    kept_status(f->kept, &all, &full);
    return all;
}

/* --- what repair asks --- */

static bool never(const struct group *group)
{
    (void)group;
    return false;
}

static void store_broke(struct group *group, enum err err)
{
    struct follower *f = of(group);
    if (f->broken)
        return;
    f->broken = true;
    if (f->failed)
        f->failed(group->ctx, err);
}

static const struct group_ops group_ops = {.leads = never, .serves = never, .broke = store_broke};

static bool has_copy(const struct group *group, uint32_t node)
{
    (void)group;
    (void)node;
    return true;
}

static bool may_copy_from(const struct group *group, uint32_t node)
{
    return node == group->view.primary && !of(group)->holds && !of(group)->broken;
}

static bool sent_all(struct group *group, uint32_t node)
{
    (void)group;
    (void)node;
    return false;
}

static void gave(struct group *group, uint32_t node, uint64_t bytes, uint32_t objects)
{
    (void)group;
    (void)node;
    (void)bytes;
    (void)objects;
}

static void nothing(struct group *group)
{
    (void)group;
}

/* What is behind the letter is the agent's (client/offline/apart_log.c). */
static void set_whole(struct group *group, bool whole)
{
    struct follower *f = of(group);
    struct bytes old = store_note(f->store);
    uint8_t note[STORE_NOTE_MAX] = {0};
    if (group->whole == whole)
        return;
    if (old.len)
        memcpy(note, old.data, old.len);
    note[0] = whole ? 'W' : 'T';
    group->whole = whole;
    if (f->kept) /* at once, and not at the next tick: KP3 */
        kept_hold(f->kept);
    enum err err = store_set_note(f->store, (struct bytes){note, old.len ? old.len : 1});
    if (err != OK)
        store_broke(group, err);
}

static void copied(struct group *group)
{
    struct follower *f = of(group);
    f->next_join = 0;
    f->ahead = true;
    f->level = mono_now(f);
}

static const struct repair_ops repair_ops = {
    .takes_part = never,
    .has_copy = has_copy,
    .may_copy_from = may_copy_from,
    .sent_all = sent_all,
    .gives_log = never,
    .gave = gave,
    .adopted = nothing,
    .set_whole = set_whole,
    .copied = copied,
};

/* --- the machine's own changes --- */

static void rejoined(void *ctx, enum err err)
{
    struct follower *f = ctx;
    rejoin_free(f->rejoin);
    f->rejoin = NULL;
    f->next_join = 0;
    f->level = mono_now(f);
    if (err == ERR_FAILED || err == ERR_IO)
        store_broke(&f->group, err);
}

static void turn_whole(void *ctx, bool whole)
{
    struct follower *f = ctx;
    set_whole(&f->group, whole);
    if (whole && f->kept && !f->broken) /* the records that have waited follow */
        previous_keep(&f->previous, is_filled(f));
}

static void begin_rejoining(struct follower *f)
{
    const struct rejoin_options options = {
        .env = f->env, .store = f->store, .set_whole = turn_whole, .done = rejoined, .ctx = f};
    if ((f->holds && !f->prepares) || f->broken || f->rejoin || repair_copies(f->repair) ||
        !follower_has_own(store_last_stamp(f->store)))
        return;
    f->rejoin = rejoin_new(&options, f->holds          ? REJOIN_USED
                                     : !f->group.whole ? REJOIN_TORN
                                                       : REJOIN_IDLE);
    f->prepares &= f->rejoin != NULL; /* else it is compared when it has been let go */
}

/* AC3: does it want the primary's records now? */
static bool listens(const struct follower *f)
{
    return !f->broken && (!f->holds || (f->prepares && f->rejoin));
}

/* It has all that programs have seen, and all that was committed when the primary was heard last:
 * then it needs nobody. */
static void settle(struct follower *f)
{
    struct stamp need = stamp_less(f->answered, f->primary) ? f->primary : f->answered;
    if (f->rejoin && !f->holds && f->heard && rejoin_is_due(f->rejoin, need) &&
        (!f->guard.may_undo || f->guard.may_undo(f->guard.ctx)))
        rejoin_undo(f->rejoin);
}

void follower_do_without(struct follower *f)
{
    if (f->rejoin && !f->holds && rejoin_is_due(f->rejoin, f->answered))
        rejoin_undo(f->rejoin);
}

/* The last of the primary's records that is here. */
static struct stamp last_of(const struct follower *f)
{
    return f->rejoin ? rejoin_last(f->rejoin) : store_last_stamp(f->store);
}

/* --- what is said --- */

static bool is_level(const struct follower *f)
{
    return !stamp_less(last_of(f), f->primary);
}

/* AC6 */
static enum wire_contents contents_wanted(const struct follower *f)
{
    if (!f->kept || stamp_less(last_of(f), f->contents_until))
        return CONTENTS_ALL;
    return f->is_partial ? CONTENTS_NONE : CONTENTS_IF_IDLE;
}

static void say(struct follower *f, enum message_kind kind, uint64_t sent_ns)
{
    struct message m = message_new(&f->group, kind);
    struct stamp last = last_of(f);
    bool whole =
        (f->group.whole || f->rejoin) && !repair_copies(f->repair) && !follower_has_own(last);
    whole &= !(f->skips_log && kind == MESSAGE_JOIN);
    m.position.sent_ns = sent_ns;
    m.position.whole = whole;
    m.position.keeps_data = f->sent != NULL;
    m.position.contents = contents_wanted(f);
    m.position.pause_ns = whole && listens(f) && !f->rejoin ? f->pause_ns : 0;
    if (whole)
        m.position.last = m.position.durable = last;
    f->unsaid = 0;
    send_message(&f->group, f->group.view.primary, &m);
}

static void ask_to_join(struct follower *f, uint64_t now)
{
    bool follows =
        f->group.whole && now - f->heard < f->timing.suspect && now - f->level < f->timing.suspect;
    bool rests = f->pause_ns && f->group.whole && !f->rejoin && is_level(f) &&
                 now - f->heard < f->pause_ns + f->timing.failover; /* AC7 */
    if (!listens(f) || !f->group.view.number || now < f->next_join || (rests && f->next_join))
        return;
    f->next_join = now + (follows ? f->timing.failover : f->timing.retry);
    say(f, MESSAGE_JOIN, 0);
}

static void synced(struct store_sync *sync, enum err err)
{
    struct follower *f = OWNER(sync, struct follower, sync);
    f->syncing = false;
    if (err != OK)
        store_broke(&f->group, err);
    else
        f->durable = f->synced;
}

static void sync_now_and_then(struct follower *f, uint64_t now)
{
    struct stamp last = store_last_stamp(f->store);
    if (f->syncing || f->broken || now - f->synced_at < SYNC_NS || stamp_equal(last, f->synced))
        return;
    f->syncing = true;
    f->synced_at = now;
    f->synced = last;
    f->sync.done = synced;
    store_sync(f->store, &f->sync);
}

/* KP3 of kept.h */
static bool may_fill(const struct follower *f)
{
    return f->group.whole && f->group.view.number && !f->holds && !f->broken && !f->rejoin &&
           !repair_copies(f->repair) && !follower_has_own(store_last_stamp(f->store));
}

static void tick(struct env_timer *timer)
{
    struct follower *f = OWNER(timer, struct follower, tick);
    uint64_t now = mono_now(f);
    f->env->ops->timer_start(f->env, &f->tick, f->timing.heartbeat);
    begin_rejoining(f);
    settle(f);
    if (is_level(f))
        f->level = now;
    ask_to_join(f, now);
    if (!f->holds)
        repair_copy_tick(f->repair);
    if (f->kept)
        kept_tick(f->kept, may_fill(f));
    if (f->kept && f->group.whole && !f->broken && !f->rejoin && !repair_copies(f->repair))
        previous_tick(&f->previous, is_filled(f), !f->holds);
    sync_now_and_then(f, now);
}

/* --- what arrives --- */

void follower_view(struct follower *f, const struct view *view)
{
    if (view->number > f->group.view.number && view_sound(view)) {
        repair_copy_stop(f->repair);
        f->group.view = *view;
        f->next_join = 0;
    }
}

static void heartbeat(struct follower *f, uint32_t from, const struct message *m)
{
    if (!view_sound(&m->heartbeat.view) || m->heartbeat.view.primary != from)
        return;
    follower_view(f, &m->heartbeat.view);
    if (m->heartbeat.view.number != f->group.view.number)
        return;
    f->heard = mono_now(f);
    f->primary = m->heartbeat.committed;
    f->ahead = f->ahead && stamp_less(m->heartbeat.committed, store_last_stamp(f->store));
    if (f->kept && !f->holds && !f->rejoin && is_level(f))
        previous_note_level(&f->previous);
    if (!f->holds || listens(f))
        say(f, MESSAGE_HEARD, m->heartbeat.sent_ns);
}

/* What came before was lost: it is sent again from there on. */
static void tell_gap(struct follower *f, uint64_t now)
{
    if (now - f->gap_told < f->timing.heartbeat / 8)
        return;
    f->gap_told = now;
    say(f, MESSAGE_ACK, 0);
}

static void acknowledge(struct env_timer *timer)
{
    struct follower *f = OWNER(timer, struct follower, ack);
    if (f->unsaid && listens(f))
        say(f, MESSAGE_ACK, 0);
}

static bool take(struct follower *f, const struct message *m)
{
    struct store_shipped shipped = {.head = m->record.head, .payload = m->payload};
    if (m->session && f->sent) /* AC4; the store knows its own bytes by their checksums */
        shipped.payload = f->sent(f->group.ctx, m->session, m->slot, m->serial);
    if (m->session && !shipped.payload.len) /* what waits to be taken later has to be whole now */
        return false;
    f->unsaid += shipped.head.len + shipped.payload.len + m->record.omitted_bytes;
    if (f->rejoin) {
        rejoin_take(f->rejoin, m->record.stamp, &shipped);
        settle(f);
        return true;
    }
    if (f->kept && !m->session)
        previous_keep(&f->previous, is_filled(f));
    enum err err = store_commit_record(f->store, &shipped);
    if (err == ERR_FAILED || err == ERR_IO)
        store_broke(&f->group, err);
    return err == OK;
}

/* AC5 */
static bool may_go_on(const struct follower *f, const struct store_shipped *record)
{
    return !f->guard.may_take || f->guard.may_take(f->guard.ctx, record);
}

void follower_guard(struct follower *f, const struct follower_guard *guard)
{
    f->guard = guard ? *guard : (struct follower_guard){0};
}

/* What is gathered while the copy is in use has to wait in memory: no more, then. */
static bool can_take(struct follower *f)
{
    bool room = !f->rejoin || rejoin_has_room(f->rejoin);
    f->prepares &= room;
    return listens(f) && room && (f->group.whole || f->rejoin) && !repair_copies(f->repair);
}

/* AC6. Each refusal costs a retransmission, so it covers all that is committed. */
static bool refuses_omission(struct follower *f, const struct message_record *record)
{
    if (!record->omitted_bytes || !f->guard.needs_contents || MUTANT(hoard_takes_own_bare) ||
        !store_head_omits(record->head, f->guard.needs_contents, f->guard.ctx))
        return false;
    f->contents_until =
        stamp_less(record->stamp, record->committed) ? record->committed : record->stamp;
    return true;
}

/* AC2 */
static void record(struct follower *f, uint32_t from, const struct message *m)
{
    const struct store_shipped shipped = {.head = m->record.head, .payload = m->payload};
    if (from != f->group.view.primary || m->number != f->group.view.number || !can_take(f) ||
        !may_go_on(f, &shipped))
        return;
    if (!stamp_equal(m->record.before, last_of(f)) || refuses_omission(f, &m->record)) {
        tell_gap(f, mono_now(f));
        return;
    }
    if (f->kept && !f->unsaid)
        f->env->ops->timer_start(f->env, &f->ack, ACK_NS);
    if (!take(f, m)) {
        if (m->session)
            tell_gap(f, mono_now(f));
        return;
    }
    f->heard = f->level = mono_now(f);
    if (f->unsaid >= ACK_BYTES)
        say(f, MESSAGE_ACK, 0);
}

/* RJ4 of rejoin.h: the primary's log does not reach back so far. */
static bool compares_instead(struct follower *f)
{
    f->prepares = false;
    if (f->holds || f->broken || !rejoin_give_up(f->rejoin))
        return false;
    rejoin_free(f->rejoin);
    f->rejoin = NULL;
    return true;
}

void follower_deliver(struct follower *f, uint32_t from, const struct message *m)
{
    switch (m->kind) {
    case MESSAGE_HEARTBEAT:
        heartbeat(f, from, m);
        break;
    case MESSAGE_RECORD:
        record(f, from, m);
        break;
    case MESSAGE_MOVED:
        follower_view(f, &m->moved.view);
        break;
    case MESSAGE_SNAPSHOT:
        if (!may_go_on(f, NULL) || (f->rejoin && !compares_instead(f)))
            break;
        /* fallthrough */
    case MESSAGE_LEAVES:
    case MESSAGE_NAMES:
    case MESSAGE_OBJECTS:
        if (f->kept && m->kind == MESSAGE_OBJECTS && stamp_equal(m->objects.at, STAMP_ZERO))
            kept_deliver(f->kept, from, m);
        else if (!f->holds && !f->broken)
            repair_deliver(f->repair, from, m);
        break;
    default:
        break;
    }
}

void follower_hold(struct follower *f, bool holds)
{
    f->holds = holds;
    f->prepares = false;
    f->next_join = 0;
    if (holds || !f->rejoin)
        f->heard = f->level = 0;
    if (holds)
        repair_copy_stop(f->repair);
    if (holds && f->kept)
        kept_hold(f->kept);
    if (holds && f->rejoin)
        rejoin_stop(f->rejoin);
    if (f->rejoin && (holds ? !rejoin_busy(f->rejoin) : !rejoin_let_go(f->rejoin))) {
        rejoin_free(f->rejoin);
        f->rejoin = NULL;
    }
    begin_rejoining(f);
    settle(f);
}

void follower_prepare(struct follower *f)
{
    f->prepares = f->holds;
    f->next_join = 0;
    begin_rejoining(f);
    ask_to_join(f, mono_now(f));
}

void follower_hurry(struct follower *f)
{
    uint64_t now = mono_now(f);
    if (now - f->gap_told < f->timing.heartbeat / 2)
        return;
    f->gap_told = now;
    f->next_join = 0;
    ask_to_join(f, now);
}

void follower_skip_log(struct follower *f, bool skips)
{
    f->skips_log = skips;
}

void follower_rest(struct follower *f, uint64_t pause_ns)
{
    if (f->pause_ns && !pause_ns)
        f->next_join = 0;
    f->pause_ns = pause_ns;
}

void follower_answered(struct follower *f, struct stamp stamp)
{
    if (stamp_less(f->answered, stamp))
        f->answered = stamp;
}

/* --- a part of the volume --- */

void follower_choose(struct follower *f, const struct follower_part *part)
{
    kept_choose(f->kept, part);
}

void follower_keep_also(struct follower *f, const uint64_t *inos, uint32_t count)
{
    kept_also(f->kept, inos, count);
}

bool follower_was_chosen(const struct follower *f, uint64_t ino)
{
    return kept_was_chosen(f->kept, ino);
}

bool follower_has_part(const struct follower *f)
{
    return f->is_partial;
}

void follower_set_debtor(struct follower *f, bool (*owes)(void *ctx), void *ctx)
{
    if (f->kept)
        kept_set_debtor(f->kept, owes, ctx);
}

bool follower_lacks(const struct follower *f, uint64_t ino)
{
    bool torn = !f->group.whole && !f->rejoin;
    return f->kept && (torn || kept_lacks(f->kept, ino));
}

/* --- life --- */

static struct kept *keep(struct follower *f, const struct follower_part *part)
{
    INVARIANT(!part || store_is_hoard(f->store));
    if (!store_is_hoard(f->store))
        return NULL;
    struct kept *kept = kept_new(&(struct kept_options){.env = f->env,
                                                        .group = &f->group,
                                                        .store = f->store,
                                                        .retry_ns = f->timing.retry,
                                                        .failed = store_broke});
    kept_choose(kept, part);
    return kept;
}

struct follower *follower_new(const struct follower_options *options)
{
    struct follower *f = calloc(1, sizeof *f);
    INVARIANT(f != NULL);
    struct bytes note = store_note(options->store);
    f->group = (struct group){.ops = &group_ops,
                              .net = options->net,
                              .identity = *store_identity(options->store),
                              .say = options->say,
                              .ctx = options->ctx,
                              .whole = note.len && note.data[0] == 'W'};
    arena_init(&f->group.arena);
    f->env = options->env;
    f->store = options->store;
    f->timing = options->timing;
    f->failed = options->failed;
    f->sent = options->sent;
    f->synced = f->durable = store_last_stamp(f->store); /* what a start found is durable */
    f->repair = repair_new(&(struct repair_options){.ops = &repair_ops,
                                                    .group = &f->group,
                                                    .env = f->env,
                                                    .store = f->store,
                                                    .timing = &f->timing,
                                                    .hoards = !options->becomes_replica});
    f->kept = keep(f, options->part);
    f->previous = (struct previous){.env = f->env, .store = f->store};
    f->is_partial = options->part != NULL;
    f->tick.fire = tick;
    f->ack.fire = acknowledge;
    f->env->ops->timer_start(f->env, &f->tick, 0);
    return f;
}

bool follower_busy(const struct follower *f)
{
    return repair_busy(f->repair) || f->syncing || (f->rejoin && rejoin_busy(f->rejoin));
}

void follower_free(struct follower *f)
{
    if (!f)
        return;
    f->env->ops->timer_stop(f->env, &f->tick);
    f->env->ops->timer_stop(f->env, &f->ack);
    kept_free(f->kept);
    rejoin_free(f->rejoin);
    repair_stop(f->repair);
    repair_free(f->repair);
    arena_free(&f->group.arena);
    free(f);
}

void follower_abandon(struct follower *f)
{
    rejoin_abandon(f->rejoin);
    kept_abandon(f->kept);
    repair_abandon(f->repair);
    arena_free(&f->group.arena);
    free(f);
}

void follower_status(const struct follower *f, struct follower_status *out)
{
    uint64_t now = mono_now(f);
    *out = (struct follower_status){
        .whole = f->group.whole && !repair_copies(f->repair) && !f->ahead && !f->broken,
        .last = store_last_stamp(f->store),
        .coming = last_of(f),
        .follows = listens(f) && !f->holds && !repair_copies(f->repair) &&
                   (f->rejoin ? rejoin_has_room(f->rejoin) : f->group.whole),
        .durable = f->durable,
        .primary = f->primary,
        .heard_ns = f->heard ? now - f->heard : UINT64_MAX,
        .filled = true};
    if (f->kept)
        kept_status(f->kept, &out->filled, &out->full);
}
