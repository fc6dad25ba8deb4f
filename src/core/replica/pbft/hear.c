/* SPDX-License-Identifier: MIT
 *
 * hear.c: what the other replicas say. Each statement is verified before it counts; what could not
 * change anything any more is not even that.
 *
 * Law
 *   BH1  Of each member the last vote of each kind is kept, and the first of two that contradict
 *        each other. Both together are a proof that it lies.
 *   BH2  Replicas tell each other now and then what they have heard last. So one that says two
 *        things to two others is caught, and one that tells some and not others holds up nobody.
 *   BH3  An honest replica passes on only what it has verified. So whoever sends one signature that
 *        does not hold is not listened to any further: each costs time.
 */
#include "core/replica/pbft/private.h"

/* Later, or the same again. */
static bool is_later(const struct vote *vote, const struct vote *than)
{
    if (!than->kind || vote->height != than->height)
        return !than->kind || vote->height > than->height;
    return vote->round > than->round;
}

void note_vote(struct byzantine *b, const struct vote *vote)
{
    struct heard *heard = &b->heard[vote->member];
    struct vote *last = &heard->votes[vote->kind];
    if (last->kind == vote->kind && votes_contradict(last, vote))
        pool_add_proof(b, last, vote); /* BH1 */
    if (is_later(vote, last))
        *last = *vote;
    if (vote->kind == VOTE_PROPOSE && is_later(vote, &heard->votes[VOTE_PREPARE]))
        heard->votes[VOTE_PREPARE] = *vote;
    if (vote->member != b->self && heard->height + 1 < vote->height)
        heard->height = vote->height - 1;
}

/* It is about what is being decided, or what comes, and was not heard before. */
static bool is_news(const struct byzantine *b, const struct vote *vote)
{
    const struct vote *last;
    if (vote->member >= b->charter.count || vote->member == b->self ||
        vote->height <= b->head.height)
        return false;
    last = &b->heard[vote->member].votes[vote->kind];
    if (last->kind && (is_later(last, vote) || memcmp(last, vote, sizeof *vote) == 0))
        return false;
    bool enough = b->kept.height == height_next(b) && b->kept.prepared == vote->round + 1;
    bool left = vote->round < b->round && !MUTANT(votes_in_left_round);
    bool late = vote->kind == VOTE_PREPARE && vote->height == height_next(b) && (left || enough);
    return !late;
}

static void look_ahead(struct byzantine *b, uint32_t member)
{
    if (b->heard[member].height > b->head.height)
        want_more(b, member);
}

/* BH1, of what somebody passes on. False: BH3. */
static bool catch_liar(struct byzantine *b, const struct vote *vote)
{
    if (b->liars >> vote->member & 1 ||
        !votes_contradict(&b->heard[vote->member].votes[vote->kind], vote))
        return true;
    if (!vote_holds(&b->voters, vote))
        return false;
    note_vote(b, vote);
    return true;
}

void hear_vote(struct byzantine *b, const struct message *m)
{
    struct cursor c = cursor_over(m->body.data, m->body.len);
    struct vote vote, proposal;
    if (!vote_get(&c, &vote) || (vote.kind != VOTE_PREPARE && vote.kind != VOTE_COMMIT))
        return;
    bool both = cursor_left(&c) == VOTE_BYTES && vote_get(&c, &proposal) &&
                proposal.kind == VOTE_PROPOSE && proposal.member < b->charter.count;
    if (both && !catch_liar(b, &proposal))
        return;
    if (!is_news(b, &vote) || !vote_holds(&b->voters, &vote))
        return;
    note_vote(b, &vote);
    look_ahead(b, vote.member);
    agree_look(b);
}

static struct sheet *sheet_in(struct byzantine *b, const struct message *m,
                              const uint8_t digest[SIGN_DIGEST])
{
    struct sheet *sheet = sheet_new(b->options.signer, m->payload);
    if (memcmp(sheet->digest, digest, SIGN_DIGEST) == 0)
        return sheet;
    sheet_unref(sheet);
    return NULL;
}

/* From the leader itself: what it shows besides is not signed, and the first counts. */
void hear_proposal(struct byzantine *b, uint32_t from, const struct message *m)
{
    struct cursor c = cursor_over(m->body.data, m->body.len);
    struct certificate changes, prepared;
    struct vote vote;
    if (!vote_get(&c, &vote) || vote.kind != VOTE_PROPOSE || !certificate_get(&c, &changes) ||
        !certificate_get(&c, &prepared) || charter_find(&b->charter, from) != vote.member ||
        !is_news(b, &vote) || !vote_holds(&b->voters, &vote))
        return;
    struct heard *heard = &b->heard[vote.member];
    bool later = is_later(&vote, &heard->votes[VOTE_PROPOSE]);
    struct sheet *sheet = later ? sheet_in(b, m, vote.digest) : NULL;
    if (later && !sheet)
        return;
    note_vote(b, &vote);
    if (later) {
        sheet_unref(heard->proposed);
        heard->proposed = sheet;
        heard->changes = changes;
        heard->prepared = prepared;
    }
    look_ahead(b, vote.member);
    agree_look(b);
}

/* What it says that it has prepared, it has to show. */
static bool shows_prepared(struct byzantine *b, const struct vote *change,
                           const struct certificate *proof)
{
    struct vote prepare = {
        .kind = VOTE_PREPARE, .height = change->height, .round = change->prepared - 1};
    memcpy(prepare.digest, change->digest, SIGN_DIGEST);
    return certificate_proves(&b->voters, proof, &prepare);
}

void hear_change(struct byzantine *b, const struct message *m)
{
    struct cursor c = cursor_over(m->body.data, m->body.len);
    struct certificate proof;
    struct vote vote;
    struct sheet *sheet = NULL;
    if (!vote_get(&c, &vote) || vote.kind != VOTE_CHANGE || !certificate_get(&c, &proof) ||
        !is_news(b, &vote) || !vote_holds(&b->voters, &vote))
        return;
    if (vote.prepared &&
        (!shows_prepared(b, &vote, &proof) || !(sheet = sheet_in(b, m, vote.digest))))
        return;
    struct heard *heard = &b->heard[vote.member];
    if (is_later(&vote, &heard->votes[VOTE_CHANGE])) {
        sheet_unref(heard->carried);
        heard->carried = sheet_ref(sheet);
        heard->proof = proof;
    }
    sheet_unref(sheet);
    note_vote(b, &vote);
    look_ahead(b, vote.member);
    agree_look(b);
}

struct sheet *sheet_find(struct byzantine *b, const uint8_t digest[SIGN_DIGEST])
{
    struct sheet *sheets[2 * GROUP_MAX + 1] = {b->kept.sheet};
    for (uint32_t i = 0; i < b->charter.count; i++) {
        sheets[2 * i + 1] = b->heard[i].proposed;
        sheets[2 * i + 2] = b->heard[i].carried;
    }
    for (uint32_t i = 0; i < 2 * b->charter.count + 1; i++)
        if (sheets[i] && memcmp(sheets[i]->digest, digest, SIGN_DIGEST) == 0)
            return sheets[i];
    return NULL;
}

/* --- what was decided without this replica --- */

#define WANT_BYTES (9u + 3u * GROUP_MAX * VOTE_BYTES)

/* BH2 */
static void put_heard(const struct byzantine *b, struct cursor *c)
{
    for (uint32_t i = 0; i < b->charter.count; i++)
        for (unsigned kind = VOTE_PROPOSE; kind <= VOTE_COMMIT; kind++)
            if (i != b->self && b->heard[i].votes[kind].kind == kind)
                vote_put(c, &b->heard[i].votes[kind]);
}

/* What this replica should have been told, too. False: BH3. */
static bool hear_relayed(struct byzantine *b, const struct vote *vote)
{
    if (vote->kind == VOTE_PROPOSE || !is_news(b, vote) || MUTANT(votes_unrelayed))
        return true; /* a proposal counts only with its batch */
    if (!vote_holds(&b->voters, vote))
        return false;
    note_vote(b, vote);
    b->look_more = true;
    return true;
}

static void compare_heard(struct byzantine *b, struct cursor *c)
{
    struct vote vote;
    while (cursor_left(c) && vote_get(c, &vote))
        if (vote.member < b->charter.count && vote.member != b->self &&
            (!catch_liar(b, &vote) || !hear_relayed(b, &vote)))
            return;
}

/* How far this replica is: whoever is farther helps it. */
static void say_want(struct byzantine *b, uint32_t member)
{
    uint8_t body[WANT_BYTES] = {0};
    struct cursor c = cursor_over(body, sizeof body);
    struct message m = statement_new(b, MESSAGE_PBFT_WANT);
    put_u64(&c, b->head.height);
    put_u8(&c, (uint8_t)(is_silent(b) | is_short(b) << 1));
    put_heard(b, &c);
    m.body = (struct bytes){body, sizeof body - cursor_left(&c)};
    say_to(b, member, &m, (struct bytes){NULL, 0});
}

/* Whoever was asked last, and has not helped, is passed over when others are ahead, too: a liar may
 * say that again and again. */
static uint32_t helper(const struct byzantine *b, uint32_t member)
{
    uint32_t count = b->charter.count;
    for (uint32_t i = 1; i < count && member == b->wanted_of; i++) {
        uint32_t other = (member + i) % count;
        if (other != b->self && b->heard[other].height > b->head.height)
            return other;
    }
    return member;
}

void want_more(struct byzantine *b, uint32_t member)
{
    uint64_t now = now_ns(b);
    if (b->carrying.sheet || b->copying ||
        (b->wanted_ns && now - b->wanted_ns < b->timing.retry / 8))
        return;
    if (b->wanted_ns && is_answering(b, b->wanted_of, b->wanted_ns) &&
        b->progress.decided_ns < b->wanted_ns)
        return; /* a second copy of the batch would only delay the first */
    b->wanted_ns = now;
    b->wanted_of = helper(b, member);
    say_want(b, b->wanted_of);
}

/* How many of the others were no farther than that when they were first heard of. */
static uint32_t count_up_to(const struct byzantine *b, uint64_t height)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < b->charter.count; i++)
        count += b->heard[i].at_ns && b->heard[i].first <= height;
    return count;
}

/* BC3 of copy.c: how far the others are says where this replica may have spoken before. f of them
 * may say anything: so the first height counts that 2f do not exceed, and one more if somebody
 * does. */
static void learn_age(struct byzantine *b)
{
    uint64_t most = FORGETFUL;
    for (uint32_t i = 0; i < b->charter.count; i++) {
        uint64_t first = b->heard[i].first;
        if (b->heard[i].at_ns && first < most &&
            count_up_to(b, first) + 1 >= charter_quorum(&b->charter))
            most = first;
    }
    if (!b->forgot || most >= FORGETFUL - 2)
        return;
    if (most == 0 && !b->copied_to && b->options.was_used) { /* BA7 */
        b->fresh_from = FORGETFUL;
        return;
    }
    if (most == 0 && !b->copied_to) { /* the volume is new */
        b->forgot = false;
        b->forgot = copy_mark(b, false) != OK;
        b->fresh_from = b->forgot ? FORGETFUL : 0;
        return;
    }
    uint64_t from = most + 1 + (count_up_to(b, FORGETFUL) > count_up_to(b, most));
    b->fresh_from = from > b->copied_to ? from : b->copied_to;
}

/* As often as an honest one says it: a batch has its price, also when it is empty. */
static void hear_nudge(struct byzantine *b)
{
    uint64_t now = now_ns(b);
    if (b->nudged_ns && now - b->nudged_ns < b->timing.retry / 2)
        return;
    b->nudged = true;
    b->nudged_ns = now;
}

void say_how_it_is(struct byzantine *b)
{
    uint32_t count = b->charter.count;
    uint32_t other = 1 + (uint32_t)(b->env->ops->random(b->env) % (count - 1));
    for (uint32_t i = 1; i < count && !b->copying; i++)
        if (i == other || is_short(b) || b->was_short || is_silent(b))
            say_want(b, (b->self + i) % count);
    b->was_short = is_short(b);
}

/* A member that lacks only the batch that was decided just now is about to decide it too. And one
 * that asks again may be receiving it. */
static bool may_be_on_its_way(const struct byzantine *b, uint32_t member, const struct past *past)
{
    if (past->sheet->len < LARGE_BYTES)
        return false;
    if (past->height == b->head.height && now_ns(b) - b->progress.decided_ns < b->timing.retry)
        return true;
    return b->progress.links[member].helped_at == past->height &&
           !may_repeat(b, member, past->sheet->len);
}

void hear_want(struct byzantine *b, uint32_t from, const struct message *m)
{
    struct cursor c = cursor_over(m->body.data, m->body.len);
    uint64_t height = get_u64(&c);
    uint32_t member = charter_find(&b->charter, from);
    uint8_t flags = get_u8(&c);
    if (c.bad || member == CHARTER_NOBODY || b->copying)
        return;
    b->heard[member].is_short = flags & 2;
    b->heard[member].version = m->version;
    if ((flags & 1) && height == b->head.height)
        hear_nudge(b);
    compare_heard(b, &c);
    if (!b->heard[member].at_ns)
        b->heard[member].first = height;
    b->heard[member].at_ns = now_ns(b);
    if (b->heard[member].height < height)
        b->heard[member].height = height;
    learn_age(b);
    if ((flags & 1) && !b->head.height &&
        !is_silent(b)) /* BG5 of agree.c: it shall know that the volume is new */
        say_want(b, member);
    if (height > b->head.height) {
        want_more(b, member);
        return;
    }
    if (b->look_more || !b->head.height)
        agree_look(b);
    const struct past *past = height < b->head.height ? decided_find(b, height + 1) : NULL;
    uint8_t body[CERTIFICATE_BYTES] = {0};
    struct cursor out = cursor_over(body, sizeof body);
    struct message answer = statement_new(b, MESSAGE_PBFT_DECIDED);
    if (!past) {
        if (height < b->head.height)
            give_refuse(b, member);
        return;
    }
    if (may_be_on_its_way(b, member, past))
        return;
    b->progress.links[member].helped_at = past->height;
    certificate_put(&out, &past->commits);
    answer.body = (struct bytes){body, sizeof body - cursor_left(&out)};
    say_to(b, member, &answer, (struct bytes){past->sheet->bytes, past->sheet->len});
}

void hear_decided(struct byzantine *b, const struct message *m)
{
    struct cursor c = cursor_over(m->body.data, m->body.len);
    struct certificate commits;
    if (!certificate_get(&c, &commits) || !commits.count || b->carrying.sheet || b->copying ||
        b->stopped)
        return;
    const struct vote *what = &commits.votes[0];
    if (what->kind != VOTE_COMMIT || what->height != height_next(b) ||
        !certificate_proves(&b->voters, &commits, what))
        return;
    struct sheet *sheet = sheet_in(b, m, what->digest);
    if (sheet)
        carry_out(b, sheet, &commits);
    sheet_unref(sheet);
    agree_look(b);
}

void heard_free(struct byzantine *b)
{
    for (uint32_t i = 0; i < GROUP_MAX; i++) {
        sheet_unref(b->heard[i].proposed);
        sheet_unref(b->heard[i].carried);
    }
    sheet_unref(b->kept.sheet);
    sheet_unref(b->last.sheet);
}
