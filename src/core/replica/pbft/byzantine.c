/* SPDX-License-Identifier: MIT
 *
 * byzantine.c: the face of the replica manager: it is made, hears messages, looks at the clock, and
 * ends. See private.h for the laws.
 */
#include <stdarg.h>
#include <stdio.h>

#include "core/replica/lineage.h"
#include "core/replica/pbft/private.h"

static struct byzantine *of(struct replica_manager *rm)
{
    return (struct byzantine *)(void *)rm;
}

/* --- words --- */

void tell_node(const struct byzantine *b, const char *format, ...)
{
    char line[512];
    va_list arguments;
    if (!b->options.say)
        return;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    b->options.say(b->options.ctx, line);
}

struct message statement_new(const struct byzantine *b, enum message_kind kind)
{
    struct message m = {.kind = kind};
    memcpy(m.volume, b->volume, sizeof m.volume);
    return m;
}

void say_to(struct byzantine *b, uint32_t member, const struct message *m, struct bytes payload)
{
    struct env_iov piece = {(void *)(uintptr_t)payload.data, payload.len};
    arena_reset(&b->arena);
    wire_send(b->options.net, b->charter.members[member].node, m, &piece, payload.len ? 1 : 0,
              &b->arena);
    progress_sent(b, member, payload.len);
}

void say_all(struct byzantine *b, const struct message *m, struct bytes payload)
{
    for (uint32_t i = 0; i < b->charter.count; i++)
        if (i != b->self)
            say_to(b, i, m, payload);
}

void give_up(struct byzantine *b, enum err err)
{
    if (b->broken)
        return;
    b->broken = true;
    if (b->options.failed)
        b->options.failed(b->options.ctx, err);
    look_for_end(b);
}

static void tick(struct env_timer *timer);

/* Before the first tick it does not know yet what it has said in the life before. */
static void deliver(struct replica_manager *rm, uint32_t from, const struct message *m)
{
    struct byzantine *b = of(rm);
    if (b->broken || b->stopped || b->tick.fire != tick)
        return;
    switch (m->kind) {
    case MESSAGE_PBFT_ASK:
        pool_ask(b, from, m);
        break;
    case MESSAGE_PBFT_PROPOSE:
        hear_proposal(b, from, m);
        break;
    case MESSAGE_PBFT_VOTE:
        hear_vote(b, m);
        break;
    case MESSAGE_PBFT_CHANGE:
        hear_change(b, m);
        break;
    case MESSAGE_PBFT_DECIDED:
        hear_decided(b, m);
        break;
    case MESSAGE_PBFT_WANT:
        hear_want(b, from, m);
        break;
    case MESSAGE_PBFT_STATE:
        if (m->pbft_state.step < STATE_ANSWERS)
            give_hear(b, from, m);
        else if (m->pbft_state.step == STATE_CHARTER)
            amended_hear(b, from, m);
        else
            copy_hear(b, from, m);
        break;
    default:
        b->ignored++;
    }
}

/* --- the clock --- */

static void tick(struct env_timer *timer)
{
    struct byzantine *b = OWNER(timer, struct byzantine, tick);
    b->env->ops->timer_start(b->env, timer, b->timing.retry);
    if (store_failure(b->store))
        give_up(b, store_failure(b->store));
    if (b->broken)
        return;
    if (!b->carrying.sheet && !b->copying)
        b->tidies = orphan_due(b, (int64_t)b->env->ops->wall_ns(b->env)) != 0;
    if (b->options.guard->lineage->history_unsaved)
        lineage_save(b->options.guard->lineage, b->store, now_ns(b));
    progress_tick(b);
    pool_tire(b);
    pool_verify(b);
    keep_go_on(b);
    say_how_it_is(b);
    copy_tick(b);
    give_tick(b);
    amended_tick(b);
    pinned_tick(b);
    if (!b->carrying.sheet && !b->copying && !b->stopped) {
        pool_pass_on(b);
        agree_tick(b);
        agree_repeat(b);
    }
    agree_look(b);
}

/* --- making and ending --- */

/* A replica that was replaced since may have signed it. */
static bool still_proves(const struct byzantine *b, const struct certificate *commits)
{
    return !b->charter.epoch || certificate_proves(&b->voters, commits, &commits->votes[0]);
}

/* BK2 of keep.c: what it may have said without a trace. A new store has said nothing. */
void remember(struct byzantine *b)
{
    uint64_t next = height_next(b), has = b->head.height;
    liars_load(b);
    uint32_t left = b->kept.height == next && !MUTANT(restart_votes_again) ? b->kept.round + 1 : 0;
    if (b->last.height == b->head.height && b->last.sheet && still_proves(b, &b->last.proof))
        decided_add(b, b->last.height, b->last.sheet, &b->last.proof);
    has = b->kept.height > has ? b->kept.height : has;
    has = b->last.height > has ? b->last.height : has;
    b->shy_height = b->was_empty ? 0 : has + 1;
    if (b->last.height == next && b->last.sheet) { /* it was decided, and not carried out */
        struct certificate commits = b->last.proof;
        carry_out(b, b->last.sheet, &commits);
        return;
    }
    agree_begin(b);
    if (left > b->round)
        enter_round(b, left);
}

static enum err open_volume(struct byzantine *b)
{
    enum err err = keep_load(b);
    bool empty = stamp_compare(store_last_stamp(b->store), STAMP_ZERO) == 0;
    if (!err)
        err = replica_new_member(b->env, b->store, 0, NULL, &b->replica);
    if (err)
        return err;
    write_leases_begin(b);
    err = empty ? head_found(b) : head_load(b);
    b->was_empty = empty;
    b->forgot = empty || copy_has_forgotten(b);
    b->fresh_from = b->forgot ? FORGETFUL : 0;
    if (!err && empty)
        copy_mark(b, false); /* without room for it, the first copy does that */
    replica_stop_waiting(b->replica, MUTANT(own_full_disk_answered) ? 0 : UINT64_MAX, ERR_NOSPC);
    if (!err || err == ERR_NOENT)
        return OK;
    replica_abandon(b->replica);
    return err;
}

static void begin(struct env_timer *timer)
{
    struct byzantine *b = OWNER(timer, struct byzantine, tick);
    timer->fire = tick;
    b->began_ns = now_ns(b);
    lessor_restarted(&b->lessor, b->began_ns); /* a crash can also leave an empty store */
    if (copy_was_torn(b))
        copy_begin(b, "a state transfer was interrupted");
    else
        remember(b);
    tick(timer);
}

/* The charter is the volume's; the registry may say what it likes. */
static enum err look_at_charter(struct byzantine *b)
{
    const struct store_identity *identity = b->options.identity;
    enum err err = amended_load(b);
    if (err)
        return err;
    b->self = charter_find(&b->charter, b->options.net->self);
    bool right = identity->salt == b->charter.salt && b->self != CHARTER_NOBODY &&
                 memcmp(b->charter.members[b->self].key, b->options.signer->key, SIGN_KEY) == 0;
    memcpy(b->volume, identity->uuid, sizeof b->volume);
    return right ? OK : ERR_CONTRACT;
}

/* After a start, the batches that were under way come first, with their old stamps. */
static void recorded(void *ctx, const struct store_record *record)
{
    const struct byzantine *b = ctx;
    if (stamp_wall_ns(record->stamp) < b->started_wall_ns)
        lineage_replayed(b->options.guard->lineage, record);
    else
        lineage_recorded(b->options.guard->lineage, record);
}

static enum err make(const struct rm_options *options, struct store *store,
                     struct replica_manager **out)
{
    struct byzantine *b = zalloc(sizeof *b);
    b->face.ops = &byzantine_scheme;
    b->options = *options;
    b->env = options->env;
    b->store = store;
    b->timing = contract_timing(options->contract);
    b->size = options->contract->size_bytes;
    b->voters = (struct voters){&b->charter, options->signer, b->volume};
    b->pool_end = &b->pool;
    arena_init(&b->arena);
    arena_init(&b->carrying.arena);
    b->tick.fire = begin;
    enum err err = look_at_charter(b);
    err = err ? err : open_volume(b);
    if (err) {
        heard_free(b);
        free(b);
        return err;
    }
    lineage_load(options->guard->lineage, store); /* an empty store has got its first record */
    b->started_wall_ns = b->env->ops->wall_ns(b->env);
    store_on_record(store, recorded, b);
    b->env->ops->timer_start(b->env, &b->tick, 0);
    *out = &b->face;
    return OK;
}

/* Each replica makes the same volume by itself. */
static void found(struct replica_manager *rm, rm_done *done, void *ctx)
{
    (void)rm;
    done(ctx, OK);
}

static void lost(struct replica_manager *rm, uint32_t peer)
{
    (void)rm;
    (void)peer; /* what was on its way is said again */
}

static void assigned(struct replica_manager *rm, const struct rm_place *places, uint32_t count)
{
    (void)rm;
    (void)places;
    (void)count; /* the charter says who they are */
}

static void hand_over(struct replica_manager *rm, uint32_t to, rm_done *done, void *ctx)
{
    (void)rm;
    (void)to;
    done(ctx, ERR_NOTSUP);
}

static void ended(struct env_timer *timer)
{
    struct byzantine *b = OWNER(timer, struct byzantine, end);
    b->stopped(b->stopped_ctx);
}

/* The store will still call back. */
static bool is_busy(const struct byzantine *b)
{
    return b->keeping.busy || b->reading_count || (b->carrying.sheet && !b->broken) ||
           give_busy(b) || copy_busy(b);
}

void look_for_end(struct byzantine *b)
{
    if (!b->stopped || is_busy(b) || b->ending)
        return;
    b->ending = true;
    b->end.fire = ended;
    b->env->ops->timer_start(b->env, &b->end, 0);
}

static void stop(struct replica_manager *rm, void (*done)(void *ctx), void *ctx)
{
    struct byzantine *b = of(rm);
    b->stopped = done;
    b->stopped_ctx = ctx;
    b->env->ops->timer_stop(b->env, &b->tick);
    look_for_end(b);
}

static void free_all(struct byzantine *b, bool died)
{
    b->env->ops->timer_stop(b->env, &b->tick);
    b->env->ops->timer_stop(b->env, &b->end);
    copying_free(b);
    heal_free(b, died);
    give_free(b);
    pinned_release_all(b);
    if (died)
        replica_abandon(b->replica);
    else
        replica_free(b->replica);
    carry_free(b, died);
    locks_forget(b);
    reads_abandon(b);
    pool_drop_all(b);
    heard_free(b);
    arena_free(&b->arena);
    free(b);
}

static void end(struct replica_manager *rm)
{
    INVARIANT(!is_busy(of(rm)));
    store_on_record(of(rm)->store, NULL, NULL);
    free_all(of(rm), false);
}

static void abandon(struct replica_manager *rm)
{
    free_all(of(rm), true);
}

/* --- how it is --- */

static void add_liars(const struct byzantine *b, struct rm_status *out)
{
    for (uint32_t i = 0; i < b->charter.count; i++) {
        struct object_version proof;
        struct vote what;
        struct object_key key = {OBJECT_ORPHAN, LIAR_INO, i};
        if (store_get(b->store, key, STAMP_MAX, &proof) != OK || !proof_stands(b, &proof))
            continue;
        struct cursor c = cursor_over(proof.value.data, proof.value.len);
        if (vote_get(&c, &what))
            out->liars[out->liar_count++] =
                (struct rm_liar){b->charter.members[i].node, what.height, proof_text(&what)};
    }
}

static void list_usage(struct replica_manager *rm, const struct rm_usage *usage)
{
    locks_list(of(rm), usage);
}

static void status(const struct replica_manager *rm, struct rm_status *out)
{
    const struct byzantine *b = (const struct byzantine *)(const void *)rm;
    struct stamp last = store_last_stamp(b->store);
    uint32_t leader = leader_of(b, b->round);
    *out = (struct rm_status){.part = b->copying    ? "copying"
                                      : is_wiped(b) ? "wiped"
                                                    : "replica",
                              .role = !b->copying && is_wiped(b) ? RM_WIPED : RM_ORDINARY,
                              .member = true,
                              .leads = leader == b->self,
                              .serves = !b->copying && !is_wiped(b),
                              .writes = !b->copying && !is_wiped(b),
                              .whole = !b->copying && !is_silent(b),
                              .committed = last,
                              .last = last,
                              .durable = last,
                              .view_changes = b->rounds,
                              .requests = b->requests,
                              .repeated = b->repeated,
                              .refused = b->refused,
                              .ignored = b->ignored,
                              .replaced = b->replaced,
                              .mended_from = b->mended_from,
                              .held_ms = write_leases_held_ms(b),
                              .waiting = b->pool_count + (b->carrying.sheet ? 1 : 0)};
    out->view = (struct view){.number = 1, .primary = b->charter.members[leader].node};
    for (uint32_t i = 0; i < b->charter.count; i++) {
        const struct heard *heard = &b->heard[i];
        view_add(&out->view, b->charter.members[i].node);
        if (i != b->self)
            out->peers[out->peer_count++] =
                (struct rm_peer){.node = b->charter.members[i].node,
                                 .member = true,
                                 .heard_ns = heard->at_ns ? now_ns(b) - heard->at_ns : UINT64_MAX};
    }
    add_liars(b, out);
}

static void check(const struct replica_manager *rm)
{
    const struct byzantine *b = (const struct byzantine *)(const void *)rm;
    uint32_t count = 0;
    for (const struct item *item = b->pool; item; item = item->next)
        count++;
    INVARIANT(count == b->pool_count);
    INVARIANT(b->keeping.done <= b->keeping.wanted);
    INVARIANT(b->support <= b->round + 1 && b->committed <= b->round + 1); /* BG1 */
}

const struct rm_ops byzantine_scheme = {
    .make = make,
    .found = found,
    .deliver = deliver,
    .lost = lost,
    .assigned = assigned,
    .hand_over = hand_over,
    .scrub = heal_scrub,
    .status = status,
    .usage = list_usage,
    .check = check,
    .stop = stop,
    .free = end,
    .abandon = abandon,
};
