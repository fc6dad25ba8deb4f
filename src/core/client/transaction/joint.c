/* SPDX-License-Identifier: MIT
 *
 * joint.c: see joint.h.
 *
 *     2pc   PREPARE (all but the first) -> DECIDE (the first commits) -> TELL -> FORGET (the first)
 *     3pc   PREPARE (all) -> PRECOMMIT (all; more than half decide) -> TELL -> FORGET (all)
 *
 * One phase ends when all that were asked have answered, or enough have. A participant that is late
 * is not asked anything else before it has answered; it learns the decision by itself.
 */
#include "core/client/transaction/joint.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/txn/staged.h"
#include "core/txn/three_phase_commit.h"

static void go_on(struct joint *joint);

/* --- asking --- */

static void answered(void *ctx, enum err err)
{
    struct joint_part *part = ctx;
    part->err = err;
    part->busy = false;
    go_on(part->joint);
}

static void ask_prepare(struct joint_part *part)
{
    isolated_prepare(&part->isolated, part->participants, false, answered, part);
}

static void ask_judgement(struct joint_part *part)
{
    isolated_prepare(&part->isolated, part->participants, true, answered, part);
}

static void ask_precommit(struct joint_part *part)
{
    isolated_decide(&part->isolated, DECISION_PRECOMMIT, answered, part);
}

static void ask_first(struct joint_part *part)
{
    isolated_commit_first(&part->isolated, part->participants, answered, part);
}

static void ask_commit(struct joint_part *part)
{
    isolated_decide(&part->isolated, DECISION_COMMIT, answered, part);
}

static void ask_abort(struct joint_part *part)
{
    isolated_decide(&part->isolated, DECISION_ABORT, answered, part);
}

static void ask_forget(struct joint_part *part)
{
    isolated_decide(&part->isolated, DECISION_FORGET, answered, part);
}

static void ask_end(struct joint_part *part)
{
    isolated_roll_back(&part->isolated, answered, part);
}

static void prepare_to_ask(struct joint_part *part)
{
    part->busy = true;
    part->err = ERR_BUSY;
}

/* Those of [from, ...) that take part, or, `all`, all, and are not late. Some may answer at once:
 * so all are busy before the first is asked. */
static void ask_each(struct joint *joint, uint32_t from, bool all,
                     void (*how)(struct joint_part *part))
{
    bool asked[PARTICIPANTS_MAX];
    for (uint32_t i = 0; i < joint->count; i++) {
        struct joint_part *part = &joint->parts[i];
        asked[i] = (all || (part->takes && part->place >= from)) && !part->busy;
        if (asked[i])
            prepare_to_ask(part);
    }
    for (uint32_t i = 0; i < joint->count; i++)
        if (asked[i])
            how(&joint->parts[i]);
}

static void ask(struct joint_part *part, void (*how)(struct joint_part *part))
{
    prepare_to_ask(part);
    how(part);
}

/* --- what was answered --- */

static uint32_t how_many(const struct joint *joint, enum err err)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < joint->count; i++)
        count += joint->parts[i].takes && joint->parts[i].err == err;
    return count;
}

static uint32_t takers(const struct joint *joint)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < joint->count; i++)
        count += joint->parts[i].takes;
    return count;
}

static bool is_busy(const struct joint *joint)
{
    bool busy = false;
    for (uint32_t i = 0; i < joint->count; i++)
        busy |= joint->parts[i].busy;
    return busy;
}

/* The first answer that is no yes. */
static enum err refusal(const struct joint *joint, bool all)
{
    for (uint32_t i = 0; i < joint->count; i++)
        if ((all || joint->parts[i].takes) && joint->parts[i].err != OK)
            return joint->parts[i].err;
    return OK;
}

/* Whoever may not have heard of it has done nothing, as long as nobody has committed. */
static enum err harmless(enum err err)
{
    return err == ERR_IO ? ERR_SNAPSHOT_GONE : err;
}

static struct joint_part *first(struct joint *joint)
{
    for (uint32_t i = 0; i < joint->count; i++)
        if (joint->parts[i].takes && joint->parts[i].place == 0)
            return &joint->parts[i];
    INVARIANT(false);
    return NULL;
}

static void tell(struct joint *joint, enum err err)
{
    void (*done)(void *ctx, enum err err) = joint->done;
    INVARIANT(!joint->told);
    joint->told = true;
    joint->done = NULL;
    if (done)
        done(joint->done_ctx, err);
}

/* --- phases --- */

static void next(struct joint *joint, enum joint_phase phase)
{
    joint->phase = phase;
    joint->again = true;
}

static void end_with(struct joint *joint, enum err err)
{
    next(joint, JOINT_END);
    tell(joint, err);
}

/* What the first has not prepared is rolled back. */
static void abort_all(struct joint *joint, enum err err)
{
    INVARIANT(joint->phase < JOINT_TELL); /* K1 */
    ask_each(joint, joint->three_phase ? 0 : 1, false, ask_abort);
    if (!joint->three_phase)
        ask(first(joint), ask_end);
    end_with(joint, err);
}

static void begun(struct joint *joint)
{
    enum err err = refusal(joint, true);
    if (is_busy(joint))
        return;
    if (err == OK) {
        joint->phase = JOINT_IDLE;
        tell(joint, OK);
        return;
    }
    ask_each(joint, 0, true, ask_end);
    end_with(joint, err);
}

/* One that was the only one to be used has been answered as by itself. */
static void judged(struct joint *joint)
{
    enum err err = refusal(joint, false);
    if (!is_busy(joint))
        end_with(joint, takers(joint) > 1 ? harmless(err) : err);
}

static void prepared(struct joint *joint)
{
    enum err err = refusal(joint, false); /* the first has been asked nothing since it began */
    if (is_busy(joint))
        return;
    if (err != OK && !MUTANT(joint_commits_unprepared)) {
        MARK(joint_refused);
        abort_all(joint, harmless(err));
        return;
    }
    joint->phase = joint->three_phase ? JOINT_PRECOMMIT : JOINT_DECIDE;
    if (joint->three_phase)
        ask_each(joint, 0, false, ask_precommit);
    else
        ask(first(joint), ask_first);
}

/* K1 */
static void committed(struct joint *joint)
{
    next(joint, JOINT_TELL);
    tell(joint, OK);
}

/* Enough are for it; or so many against it that there never will be. */
static void precommitted(struct joint *joint)
{
    uint32_t all = takers(joint), quorum = three_phase_quorum(all);
    if (how_many(joint, OK) >= quorum)
        committed(joint);
    else if (all - how_many(joint, ERR_ABORTED) < quorum)
        abort_all(joint, ERR_ABORTED);
    else if (!is_busy(joint))
        end_with(joint, ERR_IO);
}

static void decided(struct joint *joint)
{
    enum err err = first(joint)->err;
    if (is_busy(joint))
        return;
    if (err == OK)
        committed(joint);
    else if (err == ERR_IO || err == ERR_UNSURE)
        end_with(joint, err); /* the others ask the first */
    else
        abort_all(joint, err);
}

/* Whoever was late is told as soon as it has answered. When nobody can be in doubt, the decision is
 * forgotten; else those who remember it see to that later. */
static void telling(struct joint *joint)
{
    uint32_t from = joint->three_phase ? 0 : 1;
    bool all = true;
    for (uint32_t i = 0; i < joint->count; i++) {
        struct joint_part *part = &joint->parts[i];
        if (!part->takes || part->place < from)
            continue;
        if (!part->busy && !part->informed) {
            part->informed = true;
            ask(part, ask_commit);
        }
        all &= part->err == OK;
    }
    if (is_busy(joint))
        return;
    next(joint, JOINT_FORGET);
    if (all && joint->three_phase)
        ask_each(joint, 0, false, ask_forget);
    else if (all)
        ask(first(joint), ask_forget);
}

static void forgotten(struct joint *joint)
{
    if (!is_busy(joint))
        next(joint, JOINT_END);
}

static void rest(struct joint *joint)
{
    (void)joint;
}

/* Whatever is answered inside of a phase is looked at when it has returned. */
static void go_on(struct joint *joint)
{
    static void (*const phases[])(struct joint * joint) = {
        [JOINT_IDLE] = rest,
        [JOINT_BEGIN] = begun,
        [JOINT_JUDGE] = judged,
        [JOINT_PREPARE] = prepared,
        [JOINT_PRECOMMIT] = precommitted,
        [JOINT_DECIDE] = decided,
        [JOINT_TELL] = telling,
        [JOINT_FORGET] = forgotten,
        [JOINT_END] = rest,
    };
    joint->again = true;
    if (joint->entered)
        return;
    joint->entered = true;
    while (joint->again) {
        joint->again = false;
        phases[joint->phase](joint);
    }
    joint->entered = false;
    if (joint->phase != JOINT_END || is_busy(joint) || !joint->told || !joint->ended)
        return;
    void (*ended)(void *ctx) = joint->ended;
    joint->ended = NULL;
    ended(joint->ctx); /* it may be gone now */
}

/* --- from outside --- */

void joint_init(struct joint *joint, uint64_t txn, int64_t began)
{
    INVARIANT(txn != 0 && began != 0);
    memset(joint, 0, sizeof *joint);
    arena_init(&joint->arena);
    joint->parts[0].isolated.txn = txn;
    joint->parts[0].isolated.began = began;
}

struct joint_part *joint_add(struct joint *joint, struct executor *inner, const uint8_t volume[16])
{
    INVARIANT(joint->count < PARTICIPANTS_MAX);
    struct joint_part *part = &joint->parts[joint->count++];
    int64_t began = joint->parts[0].isolated.began;
    isolated_init(&part->isolated, inner, joint->parts[0].isolated.txn);
    part->isolated.began = began;
    part->joint = joint;
    memcpy(part->volume, volume, sizeof part->volume);
    return part;
}

void joint_free(struct joint *joint)
{
    INVARIANT(!is_busy(joint));
    for (uint32_t i = 0; i < joint->count; i++)
        isolated_free(&joint->parts[i].isolated);
    arena_free(&joint->arena);
}

bool joint_parted(const struct joint *joint)
{
    bool parted = false;
    for (uint32_t i = 0; i < joint->count; i++)
        parted |= joint->parts[i].isolated.parted;
    return parted;
}

enum err joint_broken(const struct joint *joint)
{
    enum err err = OK;
    for (uint32_t i = 0; i < joint->count && err == OK; i++)
        err = joint->parts[i].isolated.broken;
    /* Primaries in different cells could not ask each other for the outcome. */
    for (uint32_t i = 1; i < joint->count && err == OK && joint->parts[0].cell; i++)
        if (memcmp(joint->parts[i].cell, joint->parts[0].cell, 16) != 0)
            err = ERR_XDEV;
    return err;
}

/* What is answered at once waits until all have been asked. True: somebody else will look at it. */
static bool enter(struct joint *joint, void (*done)(void *ctx, enum err err), void *ctx)
{
    bool entered = joint->entered;
    INVARIANT(!joint->done && !is_busy(joint));
    joint->done = done;
    joint->done_ctx = ctx;
    joint->told = false;
    joint->entered = true;
    return entered;
}

static void leave(struct joint *joint, bool entered)
{
    joint->entered = entered;
    go_on(joint);
}

static void ask_begin(struct joint_part *part)
{
    isolated_begin(&part->isolated, false, answered, part);
}

static void ask_begin_alone(struct joint_part *part)
{
    isolated_begin(&part->isolated, true, answered, part);
}

void joint_begin(struct joint *joint, bool alone, void (*done)(void *ctx, enum err err), void *ctx)
{
    bool entered = enter(joint, done, ctx);
    uint8_t *volumes = arena_alloc(&joint->arena, sizeof joint->parts[0].volume * joint->count);
    for (uint32_t i = 0; i < joint->count; i++)
        memcpy(volumes + (size_t)i * 16, joint->parts[i].volume, 16);
    for (uint32_t i = 0; i < joint->count; i++)
        joint->parts[i].isolated.volumes = (struct bytes){volumes, (size_t)joint->count * 16};
    if (joint->count == 1)
        joint->parts[0].isolated.began = 0;
    joint->phase = JOINT_BEGIN;
    ask_each(joint, 0, true, alone ? ask_begin_alone : ask_begin);
    leave(joint, entered);
}

/* `err`: why. */
static void roll_back(struct joint *joint, enum err err)
{
    ask_each(joint, 0, true, ask_end);
    end_with(joint, err);
}

void joint_roll_back(struct joint *joint, void (*done)(void *ctx, enum err err), void *ctx)
{
    bool entered = enter(joint, done, ctx);
    roll_back(joint, OK);
    leave(joint, entered);
}

/* Those that were used take part, the first that has changed something before the others. */
static uint32_t choose(struct joint *joint, uint32_t *changed)
{
    struct joint_part *leader = NULL;
    uint32_t count = 0, place = 0;
    *changed = 0;
    for (uint32_t i = 0; i < joint->count; i++) {
        struct joint_part *part = &joint->parts[i];
        part->takes = part->isolated.used;
        count += part->takes;
        *changed += part->isolated.changed;
        leader = !leader && part->isolated.changed ? part : leader;
    }
    for (uint32_t i = 0; i < joint->count; i++)
        if (joint->parts[i].takes)
            joint->parts[i].place = &joint->parts[i] == leader ? 0 : (leader != NULL) + place++;
    return count;
}

static void name_participants(struct joint *joint, uint32_t count)
{
    struct staged all = {
        .state = PARTICIPANT_WORKING, .three_phase = joint->three_phase, .count = count};
    for (uint32_t i = 0; i < joint->count; i++)
        if (joint->parts[i].takes)
            memcpy(all.volumes[joint->parts[i].place], joint->parts[i].volume, 16);
    for (uint32_t i = 0; i < joint->count; i++) {
        all.self = joint->parts[i].place;
        if (joint->parts[i].takes)
            joint->parts[i].participants = staged_encode(&all, &joint->arena);
    }
}

/* Those that were not used. */
static void end_others(struct joint *joint)
{
    for (uint32_t i = 0; i < joint->count; i++)
        if (!joint->parts[i].takes)
            ask(&joint->parts[i], ask_end);
}

static void ask_alone(struct joint_part *part)
{
    isolated_commit(&part->isolated, answered, part);
}

static void begin_commit(struct joint *joint)
{
    uint32_t changed, count = choose(joint, &changed);
    if (count > 1)
        name_participants(joint, count);
    end_others(joint);
    joint->phase = count <= 1 || !changed ? JOINT_JUDGE : JOINT_PREPARE;
    if (count <= 1)
        ask_each(joint, 0, false, ask_alone);
    else if (!changed)
        ask_each(joint, 0, false, ask_judgement);
    else
        ask_each(joint, joint->three_phase ? 0 : 1, false, ask_prepare);
}

void joint_commit(struct joint *joint, void (*done)(void *ctx, enum err err), void *ctx)
{
    bool entered = enter(joint, done, ctx);
    if (joint_broken(joint) == OK)
        begin_commit(joint);
    else
        roll_back(joint, joint_broken(joint));
    leave(joint, entered);
}
