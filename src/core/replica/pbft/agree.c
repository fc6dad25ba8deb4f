/* SPDX-License-Identifier: MIT
 *
 * agree.c: the next batch is agreed on, in rounds. agree_look does whatever follows from what is
 * known now; it is called after everything that happens, and may be called at any time.
 *
 *   propose  the leader of the round has something to put in order
 *   prepare  this replica supports the leader's proposal
 *   commit   a quorum has prepared it, and this disk has that
 *   decide   a quorum has committed: the batch is carried out (carry.c)
 *   change   too long nothing was decided: the next round, with another leader
 *
 * Law
 *   BG1  One vote of each kind in a round; none in a round that was left.
 *   BG2  A leader of a later round proposes what the last of the prepared ones is that a quorum
 *        tells it of; its own only when there is none. It sends that along, and nobody supports it
 *        without.
 *   BG3  A later round's timeout runs only while a quorum is in it. So a replica that hears nobody
 *        is not far ahead when it is back, and one that came early waits for the others' votes.
 *   BG4  Whoever is proven to lie leads no more. The proofs are in the volume, so that all replicas
 *        know the same leaders. When there are proofs against more than f, some of them may be well
 *        again, and the few others may be those that fail now: then all lead in turn.
 *   BG5  In a new volume nothing is agreed on before all members were heard of, or timing.lapse has
 *        passed. So one that starts a moment later knows that the volume is new, and does not take
 *        itself for one that has forgotten what it said.
 */
#include "core/replica/pbft/private.h"
#include "core/wire/features.h"

#define DOUBLINGS 4u
#define UNFAIR    8u /* times the patience: so long a request waits while others are carried out */
/* So far a leader's clock may be from the own: locks and letters end by the batches' time. In each
 * further round twice as far, so that wrong clocks do not hold up everything. */
#define CLOCKS_NS   UINT64_C(10000000000)
#define CLOCKS_MOST 16u

static uint32_t quorum_of(const struct byzantine *b)
{
    return charter_quorum(&b->charter);
}

/* BG4 */
uint32_t leader_of(const struct byzantine *b, uint32_t round)
{
    uint32_t honest = 0, member = b->head.proposer;
    for (uint32_t i = 0; i < b->charter.count; i++)
        honest += !(b->liars >> i & 1);
    if (honest < quorum_of(b))
        return (member + round) % b->charter.count;
    for (uint32_t left = round % honest;; member = (member + 1) % b->charter.count)
        if (!(b->liars >> member & 1) && left-- == 0)
            return member;
}

static const struct vote *vote_at(const struct byzantine *b, uint32_t member, enum vote_kind kind)
{
    const struct vote *vote = &b->heard[member].votes[kind];
    return vote->kind && vote->height == height_next(b) ? vote : NULL;
}

/* --- saying something --- */

static struct vote own_vote(struct byzantine *b, enum vote_kind kind, const uint8_t *digest)
{
    struct vote vote = {
        .kind = kind, .member = b->self, .height = height_next(b), .round = b->round};
    if (digest)
        memcpy(vote.digest, digest, SIGN_DIGEST);
    return vote;
}

/* With the proposal that it is about: who has another one of the same leader can prove a lie. */
static void say_vote(struct byzantine *b, const struct vote *vote)
{
    uint8_t body[2 * VOTE_BYTES] = {0};
    struct cursor c = cursor_over(body, sizeof body);
    struct message m = statement_new(b, MESSAGE_PBFT_VOTE);
    const struct vote *proposal = vote_at(b, leader_of(b, vote->round), VOTE_PROPOSE);
    vote_put(&c, vote);
    if (proposal && proposal->round == vote->round)
        vote_put(&c, proposal);
    m.body = (struct bytes){body, sizeof body - cursor_left(&c)};
    say_all(b, &m, (struct bytes){NULL, 0});
}

static void vote_for(struct byzantine *b, enum vote_kind kind, const struct vote *what)
{
    struct vote vote = own_vote(b, kind, what->digest);
    vote.round = what->round;
    vote_sign(&b->voters, &vote);
    note_vote(b, &vote);
    say_vote(b, &vote);
    b->look_more = true;
}

/* --- proposing --- */

typedef void sender(struct byzantine *b, const struct message *m, struct bytes payload);

static void say_proposal(struct byzantine *b, sender *say)
{
    const struct heard *own = &b->heard[b->self];
    uint8_t body[VOTE_BYTES + 2 * CERTIFICATE_BYTES] = {0};
    struct cursor c = cursor_over(body, sizeof body);
    struct message m = statement_new(b, MESSAGE_PBFT_PROPOSE);
    vote_put(&c, &own->votes[VOTE_PROPOSE]);
    certificate_put(&c, &own->changes);
    certificate_put(&c, &own->prepared);
    m.body = (struct bytes){body, sizeof body - cursor_left(&c)};
    say(b, &m, (struct bytes){own->proposed->bytes, own->proposed->len});
}

static size_t weight_of(struct byzantine *b, const struct batch_item *item)
{
    return item->kind == ITEM_LETTER ? letter_weight(b, item->bytes) : item->bytes.len;
}

static bool all_have(const struct byzantine *b, enum wire_feature feature)
{
    for (uint32_t i = 0; i < b->charter.count; i++)
        if (i != b->self && !wire_has(b->heard[i].version, feature))
            return false;
    return true;
}

/* Of the clients' requests, as many as there is room for. */
static struct sheet *fresh(struct byzantine *b)
{
    struct batch *batch = zalloc(sizeof *batch);
    size_t bytes = 0;
    int64_t now = (int64_t)b->env->ops->wall_ns(b->env);
    batch->height = height_next(b);
    memcpy(batch->chain, b->head.chain, SIGN_DIGEST);
    batch->time = now > b->head.time ? now : b->head.time + 1;
    batch->proposer = b->self;
    batch->tidies = b->tidies;
    for (const struct item *item = b->pool; item && batch->count < BATCH_ITEMS; item = item->next) {
        struct batch_item next = {item->kind, {item->bytes, item->len}};
        bytes += weight_of(b, &next);
        if (batch->count && bytes > BATCH_BYTES)
            break;
        batch->items[batch->count++] = next;
    }
    batch->full = room_says_full(b, batch);
    batch->forks = timelines_due(b);
    batch->budgeted = all_have(b, WIRE_FEATURE_BUDGETED_BATCHES);
    struct sheet *sheet = sheet_of(b->options.signer, batch);
    if (batch->forks)
        b->own_timeline = timelines_id(sheet);
    free(batch);
    return sheet;
}

/* BG2: the last that was prepared, of those in the certificate; NULL: nothing was. */
static const struct vote *last_prepared(const struct certificate *changes)
{
    const struct vote *last = NULL;
    for (uint32_t i = 0; i < changes->count; i++)
        if (changes->votes[i].prepared > (last ? last->prepared : 0))
            last = &changes->votes[i];
    return MUTANT(prepared_ignored) ? NULL : last;
}

/* Those who are in this round; false: no quorum. */
static bool collect_changes(const struct byzantine *b, struct certificate *changes)
{
    changes->count = 0;
    for (uint32_t i = 0; i < b->charter.count; i++) {
        const struct vote *vote = vote_at(b, i, VOTE_CHANGE);
        if (vote && vote->round == b->round)
            changes->votes[changes->count++] = *vote;
    }
    return changes->count >= quorum_of(b);
}

static void propose(struct byzantine *b)
{
    struct heard *own = &b->heard[b->self];
    const struct vote *before = vote_at(b, b->self, VOTE_PROPOSE);
    struct certificate changes = {0}, prepared = {0};
    struct sheet *sheet = NULL;
    if (leader_of(b, b->round) != b->self || (before && before->round >= b->round) || is_silent(b))
        return;
    pool_verify(b);
    if (b->round == 0 && ((!b->pool && !b->tidies && !b->nudged) || !keep_has_last(b)))
        return;
    if (b->round > 0 && (!is_kept(b) || !collect_changes(b, &changes)))
        return;
    const struct vote *last = last_prepared(&changes);
    if (last) {
        sheet = sheet_ref(sheet_find(b, last->digest));
        prepared = b->heard[last->member].proof;
    }
    if (last && !sheet)
        return;
    if (!sheet)
        sheet = fresh(b);
    sheet_unref(own->proposed);
    own->proposed = sheet;
    own->changes = changes;
    own->prepared = prepared;
    struct vote vote = own_vote(b, VOTE_PROPOSE, sheet->digest);
    vote_sign(&b->voters, &vote);
    note_vote(b, &vote);
    b->support = b->round + 1;
    say_proposal(b, say_all);
    b->look_more = true;
}

/* --- preparing --- */

/* What a leader has made anew: it fits this replica's state and clock. */
static bool is_fresh(struct byzantine *b, const struct batch *batch, const struct vote *by)
{
    uint64_t now = b->env->ops->wall_ns(b->env), time = (uint64_t)batch->time;
    uint64_t apart = CLOCKS_NS << (by->round < CLOCKS_MOST ? by->round : CLOCKS_MOST);
    bool timely = batch->time > b->head.time && time + apart >= now &&
                  (time <= now + apart || batch->time == b->head.time + 1);
    bool room = room_supports(b, batch, by->round); /* BR2, BR3 */
    return batch->proposer == by->member && timely && room &&
           memcmp(batch->chain, b->head.chain, SIGN_DIGEST) == 0;
}

/* All are signed, and together they are no more than a batch may have: BR2 relies on that. */
static bool items_hold(struct byzantine *b, const struct batch *batch)
{
    struct vote what;
    size_t weight = 0;
    for (uint32_t i = 0; i < batch->count; i++) {
        struct bytes bytes = batch->items[i].bytes;
        weight += weight_of(b, &batch->items[i]);
        if (i > 0 && weight > BATCH_BYTES)
            return false;
        bool holds = batch->items[i].kind == ITEM_PROOF
                         ? proof_names(&b->voters, bytes, &what) != CHARTER_NOBODY
                         : letter_signed(b, bytes);
        if (!holds && !MUTANT(letter_unchecked))
            return false;
    }
    return true;
}

/* BG2 */
static bool is_justified(struct byzantine *b, const struct heard *leader, bool *anew)
{
    const struct vote *proposal = &leader->votes[VOTE_PROPOSE];
    struct vote change = {
        .kind = VOTE_CHANGE, .height = proposal->height, .round = proposal->round};
    *anew = true;
    if (proposal->round == 0 || MUTANT(proposal_unjustified))
        return true;
    if (!certificate_proves(&b->voters, &leader->changes, &change))
        return false;
    const struct vote *last = last_prepared(&leader->changes);
    if (!last)
        return true;
    struct vote prepare = {
        .kind = VOTE_PREPARE, .height = proposal->height, .round = last->prepared - 1};
    memcpy(prepare.digest, last->digest, SIGN_DIGEST);
    *anew = false;
    return vote_same(proposal, last) && certificate_proves(&b->voters, &leader->prepared, &prepare);
}

static bool fits(struct byzantine *b, uint32_t leader)
{
    const struct heard *heard = &b->heard[leader];
    struct batch *batch = zalloc(sizeof *batch);
    bool anew,
        good = heard->proposed && batch_read(heard->proposed, batch) == OK &&
               batch->height == height_next(b) && is_justified(b, heard, &anew) &&
               (!anew || is_fresh(b, batch, &heard->votes[VOTE_PROPOSE])) &&
               ((!anew && !MUTANT(prepared_judged_again)) || items_hold(b, batch)); /* BMA3 */
    free(batch);
    return good;
}

static bool was_refused(const struct heard *heard, const struct vote *proposal)
{
    return heard->refused.height == proposal->height && heard->refused.round == proposal->round;
}

/* The proposal of the latest round that has one, from this round on. What was refused does not hide
 * that of another member: any can make some for rounds to come. */
static const struct vote *find_proposal(const struct byzantine *b)
{
    const struct vote *found = NULL;
    for (uint32_t i = 0; i < b->charter.count; i++) {
        const struct vote *vote = vote_at(b, i, VOTE_PROPOSE);
        if (vote && i != b->self && vote->round >= b->round && leader_of(b, vote->round) == i &&
            !was_refused(&b->heard[i], vote) && (!found || vote->round > found->round))
            found = vote;
    }
    return found;
}

static void prepare(struct byzantine *b)
{
    const struct vote *proposal = find_proposal(b);
    if (!proposal || b->support == proposal->round + 1 || is_silent(b))
        return;
    if (!fits(b, proposal->member)) {
        b->heard[proposal->member].refused = *proposal;
        b->refused++;
        b->look_more = true;
        return;
    }
    if (proposal->round > b->round)
        enter_round(b, proposal->round);
    if (b->round == 0 ? !keep_has_last(b) : !is_kept(b))
        return;
    b->support = b->round + 1;
    vote_for(b, VOTE_PREPARE, proposal);
}

/* --- committing and deciding --- */

/* A quorum of votes of the kind for one thing: PREPAREs of this round, COMMITs of any. */
static bool find_quorum(const struct byzantine *b, enum vote_kind kind, struct certificate *out)
{
    uint32_t need = quorum_of(b) - (MUTANT(decides_with_fewer) ? 1 : 0);
    for (uint32_t i = 0; i < b->charter.count; i++) {
        const struct vote *first = vote_at(b, i, kind);
        bool left = kind == VOTE_PREPARE && first && first->round != b->round;
        if (!first || (left && !MUTANT(votes_in_left_round)))
            continue;
        out->count = 0;
        for (uint32_t k = 0; k < b->charter.count; k++) {
            const struct vote *vote = vote_at(b, k, kind);
            if (vote && vote->round == first->round && vote_same(vote, first))
                out->votes[out->count++] = *vote;
        }
        if (out->count >= need)
            return true;
    }
    return false;
}

static void commit(struct byzantine *b)
{
    struct certificate proof;
    if (b->committed == b->round + 1 || is_silent(b) || !find_quorum(b, VOTE_PREPARE, &proof))
        return;
    struct sheet *sheet = sheet_find(b, proof.votes[0].digest);
    if (!sheet)
        return;
    if (b->kept.height != height_next(b) || b->kept.prepared != b->round + 1) {
        kept_set(&b->kept, &(struct kept){.height = height_next(b),
                                          .round = b->round,
                                          .prepared = b->round + 1,
                                          .proof = proof,
                                          .sheet = sheet});
        keep(b);
    }
    if (!is_kept(b))
        return;
    b->committed = b->round + 1;
    vote_for(b, VOTE_COMMIT, &proof.votes[0]);
}

static bool decide(struct byzantine *b)
{
    struct certificate commits;
    if (!find_quorum(b, VOTE_COMMIT, &commits))
        return false;
    struct sheet *sheet = sheet_find(b, commits.votes[0].digest);
    if (sheet)
        carry_out(b, sheet, &commits);
    else
        want_more(b, commits.votes[0].member);
    return true;
}

/* --- another round --- */

/* With what it had prepared when it entered the round: it may have prepared something since. */
static void say_change(struct byzantine *b, sender *say)
{
    const struct heard *own = &b->heard[b->self];
    const struct sheet *sheet = own->carried;
    uint8_t body[VOTE_BYTES + CERTIFICATE_BYTES] = {0};
    struct cursor c = cursor_over(body, sizeof body);
    struct message m = statement_new(b, MESSAGE_PBFT_CHANGE);
    vote_put(&c, &own->votes[VOTE_CHANGE]);
    certificate_put(&c, &own->proof);
    m.body = (struct bytes){body, sizeof body - cursor_left(&c)};
    say(b, &m, sheet ? (struct bytes){sheet->bytes, sheet->len} : (struct bytes){NULL, 0});
}

static void change(struct byzantine *b)
{
    struct heard *own = &b->heard[b->self];
    if (b->round == 0 || b->changed == b->round || !is_kept(b))
        return;
    bool prepared = b->kept.height == height_next(b) && b->kept.sheet;
    struct vote vote = own_vote(b, VOTE_CHANGE, prepared ? b->kept.sheet->digest : NULL);
    vote.prepared = prepared ? b->kept.prepared : 0;
    vote_sign(&b->voters, &vote);
    note_vote(b, &vote);
    sheet_unref(own->carried);
    own->carried = prepared ? sheet_ref(b->kept.sheet) : NULL;
    own->proof = prepared ? b->kept.proof : (struct certificate){0};
    b->changed = b->round;
    say_change(b, say_all);
    b->look_more = true;
}

void enter_round(struct byzantine *b, uint32_t round)
{
    INVARIANT(round > b->round); /* BG1 */
    b->round = round;
    b->since = wait_begin(b);
    b->rounds++;
    if (b->kept.height != height_next(b))
        kept_set(&b->kept, &(struct kept){.height = height_next(b)});
    b->kept.round = round;
    keep(b);
    b->look_more = true;
}

/* f + 1 are ahead: one of them at least is right to be. The lowest of their rounds. */
static void join(struct byzantine *b)
{
    uint32_t count = 0, lowest = UINT32_MAX;
    for (uint32_t i = 0; i < b->charter.count; i++) {
        const struct vote *vote = vote_at(b, i, VOTE_CHANGE);
        if (!vote || vote->round <= b->round)
            continue;
        count++;
        lowest = vote->round < lowest ? vote->round : lowest;
    }
    if (count > charter_faults(&b->charter))
        enter_round(b, lowest);
}

/* BG3 */
static bool has_company(const struct byzantine *b)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < b->charter.count; i++) {
        const struct vote *vote = vote_at(b, i, VOTE_CHANGE);
        count += vote && vote->round >= b->round;
    }
    return b->round == 0 || count >= quorum_of(b);
}

/* BG5 */
static bool is_early(const struct byzantine *b)
{
    uint32_t heard = 1;
    for (uint32_t i = 0; i < b->charter.count; i++)
        heard += b->heard[i].at_ns != 0;
    return b->was_empty && !b->head.height && heard < b->charter.count &&
           now_ns(b) - b->began_ns < b->timing.lapse && !MUTANT(begins_alone);
}

/* --- what follows --- */

/* BC3 of copy.c: from here on it speaks, and will know what it has said. */
static void remember_again(struct byzantine *b)
{
    INVARIANT(!is_silent(b) && !b->copying);
    if (!b->forgot)
        return;
    b->forgot = false;
    b->forgot = copy_mark(b, false) != OK; /* the next look tries again */
}

static void look(struct byzantine *b)
{
    if (b->carrying.sheet || b->copying || b->stopped || decide(b) || is_silent(b) || is_early(b))
        return;
    remember_again(b);
    join(b);
    change(b);
    propose(b);
    prepare(b);
    commit(b);
}

void agree_look(struct byzantine *b)
{
    b->look_more = true;
    if (b->looking)
        return;
    b->looking = true;
    while (b->look_more) {
        b->look_more = false;
        look(b);
    }
    b->looking = false;
}

/* BK2 of keep.c */
void agree_begin(struct byzantine *b)
{
    if (b->head.height && !b->told_used && b->options.used) { /* BA7 */
        b->told_used = true;
        b->options.used(b->options.ctx);
    }
    b->round = b->support = b->committed = b->changed = 0;
    b->progress.decided_ns = now_ns(b);
    b->since = wait_begin(b);
    b->look_more = true;
    if (height_next(b) == b->shy_height && !MUTANT(restart_votes_again))
        enter_round(b, 1);
}

/* Has anybody begun with this height? */
static bool is_under_way(const struct byzantine *b)
{
    bool begun = b->round > 0;
    for (uint32_t i = 0; i < b->charter.count && !begun; i++)
        begun = vote_at(b, i, VOTE_PROPOSE) || vote_at(b, i, VOTE_PREPARE) ||
                vote_at(b, i, VOTE_COMMIT) || vote_at(b, i, VOTE_CHANGE);
    return begun;
}

void agree_repeat(struct byzantine *b)
{
    const struct vote *proposal = vote_at(b, b->self, VOTE_PROPOSE);
    const struct vote *vote = vote_at(b, b->self, VOTE_COMMIT);
    if (!is_under_way(b))
        return;
    if (proposal && proposal->round == b->round)
        say_proposal(b, repeat_all);
    if (!vote || vote->round != b->round)
        vote = vote_at(b, b->self, VOTE_PREPARE);
    if (vote && vote->kind != VOTE_PROPOSE)
        say_vote(b, vote);
    if (vote_at(b, b->self, VOTE_CHANGE) && b->changed == b->round)
        say_change(b, repeat_all);
}

/* BA6. Each round may take longer than the one before: at some time it is long enough. */
void agree_tick(struct byzantine *b)
{
    uint64_t patience = b->timing.suspect << (b->round < DOUBLINGS ? b->round : DOUBLINGS);
    if (b->carrying.sheet || b->copying || b->stopped || is_silent(b))
        return;
    const struct item *owed = pool_oldest_owed(b);
    bool waits = owed || b->nudged || is_under_way(b);
    bool unfair = owed && b->round == 0 && waited_ns(b, owed->since) > UNFAIR * patience;
    if (!waits || is_early(b) || !has_company(b))
        b->since = wait_begin(b);
    if (unfair || waited_ns(b, b->since) > patience)
        enter_round(b, b->round + 1);
}
