/* SPDX-License-Identifier: MIT
 *
 * cast_order.c: which message is delivered next. The streams are the same for all orders; an order
 * says what it puts into them, and what it takes out first.
 *
 *   FIFO       each member says its messages in its own stream; whatever is there is next
 *   CAUSAL     likewise; with each goes how much of every stream its sender had delivered
 *   SEQUENCER  one member says everything; the others give it their messages
 *   AGREED     each says its own; all answer with a rank above all that they have heard of. The
 *              greatest of these is the verdict, an entry of the same stream. The least is next, if
 *              it has its verdict
 *
 * Law
 *   CO1  What is next follows from the entries that an order has heeded, and from what was
 *        delivered before. So members with the same entries end a view alike (CA2).
 *   CO2  SEQUENCER: the speaker says the messages of each member once, in their order, in
 *        whichever view it speaks.
 *   CO3  AGREED: a member gives verdicts in the order of its contents. So at the end of a view,
 *        what has none comes behind the rest of the same member.
 */
#include "core/multicast/cast_private.h"

/* The next of a stream that is delivered in its own order. */
static struct entry *head_of(const struct cast *c, uint32_t stream)
{
    const struct stream *s = &c->streams[stream];
    return s->next < s->heeded ? entry_find(c, stream, s->next + 1) : NULL;
}

static void heed_nothing(struct cast *c, struct entry *entry)
{
    (void)c;
    (void)entry;
}

/* --- FIFO --- */

static bool fifo_say(struct cast *c, struct own *own)
{
    const struct said said = {.origin = c->self, .number = own->number};
    return cast_speak(c, &said, (struct bytes){own->bytes, own->len});
}

static struct entry *fifo_next(struct cast *c)
{
    struct entry *entry = NULL;
    for (uint32_t i = 0; i < c->view.count && !entry; i++)
        entry = head_of(c, i);
    return entry;
}

/* --- CAUSAL --- */

static bool causal_say(struct cast *c, struct own *own)
{
    struct said said = {.origin = c->self, .number = own->number};
    for (uint32_t i = 0; i < c->view.count; i++)
        said.past[i] = c->streams[i].next;
    return cast_speak(c, &said, (struct bytes){own->bytes, own->len});
}

/* CA6 */
static struct entry *causal_next(struct cast *c)
{
    for (uint32_t i = 0; i < c->view.count; i++) {
        struct entry *entry = head_of(c, i);
        bool ready = entry != NULL;
        for (uint32_t j = 0; j < c->view.count && ready && !MUTANT(cast_causes_ignored); j++)
            ready = j == i || entry->said.past[j] <= c->streams[j].next;
        if (ready)
            return entry;
    }
    return NULL;
}

static bool has_causes(const struct entry *entry, const uint64_t cut[GROUP_MAX], uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (i != entry->stream && entry->said.past[i] > cut[i])
            return false;
    return true;
}

/* A message may be left whose causes are lost with a member that nobody else heard. What a stream
 * says later has all the causes of what it said before. */
static void causal_close(const struct cast *c, uint64_t cut[GROUP_MAX])
{
    bool lowered = !MUTANT(cast_cut_open);
    while (lowered) {
        lowered = false;
        for (uint32_t i = 0; i < c->view.count; i++) {
            const struct entry *last = entry_find(c, i, cut[i]);
            while (last && !has_causes(last, cut, c->view.count)) {
                MARK(cast_causes_lost);
                last = entry_find(c, i, --cut[i]);
                lowered = true;
            }
        }
    }
}

/* --- SEQUENCER --- */

static void give(struct cast *c, struct own *own, bool repeated)
{
    struct speech m = cast_speech(c, SPEECH_GIVE);
    m.at = own->number;
    m.bytes = (struct bytes){own->bytes, own->len};
    m.repeated = repeated;
    own->given_at = c->now;
    cast_post(c, BIT(c->view.speaker), &m);
}

/* CO2 */
static bool say_for(struct cast *c, uint32_t origin, uint64_t number, struct bytes bytes)
{
    const struct said said = {.origin = origin, .number = number};
    if (!cast_speak(c, &said, bytes))
        return false;
    c->given[origin] = number;
    return true;
}

static bool sequencer_say(struct cast *c, struct own *own)
{
    if (c->self == c->view.speaker)
        return say_for(c, c->self, own->number, (struct bytes){own->bytes, own->len});
    give(c, own, false);
    return true;
}

void order_given(struct cast *c, uint32_t from, const struct speech *m)
{
    bool next = m->at == c->given[from] + 1 || MUTANT(cast_given_twice);
    if (c->options.order == CAST_SEQUENCER && c->self == c->view.speaker && !c->shut && next)
        say_for(c, from, m->at, m->bytes);
}

static struct entry *sequencer_next(struct cast *c)
{
    return head_of(c, c->view.speaker);
}

/* What was given and has not come back. */
static void give_again(struct cast *c, uint64_t than)
{
    if (c->self == c->view.speaker || c->shut)
        return;
    for (struct own *own = c->own; own != c->unsaid; own = own->next)
        if (!own->place && c->now - own->given_at >= than)
            give(c, own, true);
}

static void sequencer_tick(struct cast *c)
{
    give_again(c, c->options.timing.heartbeat / 2);
}

/* --- AGREED --- */

static int by_rank(const struct entry *a, const struct entry *b)
{
    const struct rank *x = &a->said.rank, *y = &b->said.rank;
    if (x->count != y->count)
        return x->count < y->count ? -1 : 1;
    if (x->by != y->by)
        return x->by < y->by ? -1 : 1;
    return 0;
}

RB_PROTOTYPE(ranking, entry, link, by_rank)
RB_GENERATE(ranking, entry, link, by_rank)

static void queue(struct cast *c, struct entry *entry)
{
    const struct entry *other = RB_INSERT(ranking, &c->ranking, entry);
    INVARIANT(other == NULL);
}

static void propose(struct cast *c, const struct entry *entry)
{
    struct speech m = cast_speech(c, SPEECH_RANK);
    m.at = entry->at;
    m.sure = entry->said.rank.count;
    cast_post(c, BIT(entry->stream), &m);
}

/* CO3 */
static void judge(struct cast *c)
{
    struct entry *entry;
    while (!c->shut && (entry = entry_find(c, c->self, c->judged + 1))) {
        if (!entry->said.verdict) {
            const struct said said = {.verdict = true, .about = entry->at, .rank = entry->best};
            if (entry->proposed != BIT(c->view.count) - 1)
                return;
            c->judged++; /* first: what is said is heeded at once */
            if (cast_speak(c, &said, (struct bytes){0}))
                continue;
            c->judged--;
            return;
        }
        c->judged++;
    }
}

static void take_proposal(struct cast *c, struct entry *entry, struct rank rank)
{
    if (entry->best.count < rank.count ||
        (entry->best.count == rank.count && entry->best.by < rank.by))
        entry->best = rank;
    entry->proposed |= BIT(rank.by);
    judge(c);
}

static void heed_verdict(struct cast *c, struct entry *entry)
{
    struct entry *content = entry_find(c, entry->stream, entry->said.about);
    entry->taken = entry->done = true;
    if (!content || content->said.verdict || content->ranked)
        return;
    RB_REMOVE(ranking, &c->ranking, content);
    content->said.rank = entry->said.rank;
    content->ranked = true;
    queue(c, content);
    if (c->clock < entry->said.rank.count)
        c->clock = entry->said.rank.count;
}

static void agreed_heed(struct cast *c, struct entry *entry)
{
    if (entry->said.verdict) {
        heed_verdict(c, entry);
        return;
    }
    entry->said.rank = (struct rank){++c->clock, c->self};
    queue(c, entry);
    if (entry->stream == c->self)
        take_proposal(c, entry, entry->said.rank);
    else if (!c->shut)
        propose(c, entry);
}

/* The proposal was lost. */
static void agreed_again(struct cast *c, const struct entry *entry)
{
    if (!entry->said.verdict && !entry->ranked && entry->stream != c->self && !c->shut &&
        entry->at <= c->streams[entry->stream].heeded)
        propose(c, entry);
}

void order_ranked(struct cast *c, uint32_t from, const struct speech *m)
{
    struct entry *entry = entry_find(c, c->self, m->at);
    if (entry && !entry->said.verdict && !entry->ranked && !c->shut)
        take_proposal(c, entry, (struct rank){m->sure, from});
}

static struct entry *take(struct cast *c, struct entry *entry)
{
    if (entry)
        RB_REMOVE(ranking, &c->ranking, entry);
    return entry;
}

static struct entry *first_ranked(struct cast *c)
{
    struct entry *entry = RB_MIN(ranking, &c->ranking);
    while (entry && !entry->ranked)
        entry = RB_NEXT(ranking, &c->ranking, entry);
    return entry;
}

static struct entry *agreed_next(struct cast *c)
{
    struct entry *entry = RB_MIN(ranking, &c->ranking);
    if (MUTANT(cast_undecided_skipped))
        return take(c, first_ranked(c));
    return entry && entry->ranked ? take(c, entry) : NULL;
}

/* What has no verdict comes last, in the order of streams: whoever delivered something with a
 * verdict before knew that all else would come behind it. */
static struct entry *agreed_rest(struct cast *c)
{
    struct entry *entry = first_ranked(c), *first = entry;
    if (first)
        return take(c, first);
    RB_FOREACH(entry, ranking, &c->ranking)
    if (!first || entry->stream < first->stream ||
        (entry->stream == first->stream && entry->at < first->at))
        first = entry;
    return take(c, first);
}

static void agreed_tick(struct cast *c)
{
    const struct stream *s = &c->streams[c->self];
    if (c->shut || c->now < c->again_at)
        return;
    c->again_at = c->now + c->options.timing.heartbeat / 2;
    judge(c);
    for (uint64_t at = c->judged + 1; at <= s->have; at++) {
        const struct entry *entry = entry_find(c, c->self, at);
        uint32_t silent = cast_others(c) & ~entry->proposed;
        if (!entry->said.verdict && silent)
            cast_repeat_entry(c, silent, entry);
    }
}

/* --- all --- */

const struct order_ops cast_orders[CAST_ORDERS] = {
    [CAST_FIFO] = {.say = fifo_say, .heed = heed_nothing, .next = fifo_next},
    [CAST_CAUSAL] = {.say = causal_say,
                     .heed = heed_nothing,
                     .next = causal_next,
                     .close = causal_close},
    [CAST_SEQUENCER] = {.say = sequencer_say,
                        .heed = heed_nothing,
                        .next = sequencer_next,
                        .tick = sequencer_tick},
    [CAST_AGREED] = {.say = fifo_say,
                     .heed = agreed_heed,
                     .again = agreed_again,
                     .next = agreed_next,
                     .rest = agreed_rest,
                     .tick = agreed_tick},
};

void order_met(struct cast *c, uint32_t member)
{
    if (c->options.order == CAST_SEQUENCER && member == c->view.speaker)
        give_again(c, 0);
}
