/* SPDX-License-Identifier: MIT
 *
 * voting_model.c: every order of events in a small world of replicas that vote, on the rules of
 * core/replica/primary_backup/quorum/votes.h.
 *
 * Whatever a replica has ever said stays in the world and may be heard at any time, any number of
 * times, or never: so messages are late, lost, repeated and out of order in every way there is. A
 * record is named by its place in the log and the view that made it; logs are compared by names.
 * Each record also says who votes from there on: the first voters, both sets, or the next ones. One
 * that has lost its disk is gone, and another replica is there instead.
 *
 * Law, of every state that can be reached
 *   1  What was committed stays: everybody who commits has all that was committed before.
 *   2  In each view there is one coordinator at most.
 *   3  A read returns all that was committed before it began.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../unit/mutants.h"
#include "core/base/mark.h"
#include "core/replica/primary_backup/quorum/votes.h"

#define REPLICAS 4u
#define RECORDS  3u /* in a log, at most */
#define VIEWS    4u
#define GONE     255u /* promised by one that is not there */

enum part { FOLLOWS, STANDS, COORDINATES };
enum who_votes { FIRST, BOTH, NEXT };

struct log {
    uint8_t view[RECORDS]; /* that made the record in this place, and who votes; 0: there is none */
};

struct replica {
    uint8_t promised, voted; /* on the disk, as the log */
    struct log log;
    uint8_t part;
    uint8_t votes;    /* bits: who has voted for it */
    uint8_t unsynced; /* records of its own that a crash takes */
};

/* What was said in a view. */
struct said {
    uint8_t coordinator;        /* one, and who it is; 0: nobody */
    struct log sent;            /* the coordinator's records */
    uint8_t taken[REPLICAS];    /* so many of them each has */
    uint8_t vote[REPLICAS];     /* one, and for whom; 0: it has not voted */
    struct log voter[REPLICAS]; /* what it had then */
};

struct state {
    struct replica of[REPLICAS];
    struct said in[VIEWS + 1];
    struct log committed;                       /* as anybody ever could know */
    uint8_t reads, reader, must_see, confirmed; /* reader: one, and who it is */
};

struct world {
    const char *name;
    struct seats seats;
    uint8_t views, records; /* there are no more */
    bool reads;
    struct seats next; /* the voters that there shall be; count 0: as they are */
    uint8_t loses;     /* this replica may lose its disk, and is the last one then; 0: none */
    bool lazy;         /* a coordinator's disk is slower than its messages */
};

struct search {
    const struct world *world;
    uint64_t *seen; /* fingerprints */
    size_t room, count;
    struct state *queue; /* a ring */
    size_t first, waiting, queue_room;
    const char *broken;
};

/* --- logs --- */

static uint8_t length(const struct log *log)
{
    uint8_t n = 0;
    while (n < RECORDS && log->view[n])
        n++;
    return n;
}

static struct log start_of(struct log log, uint8_t count)
{
    memset(log.view + count, 0, RECORDS - count);
    return log;
}

static bool begins_with(const struct log *log, const struct log *start)
{
    return memcmp(log->view, start->view, length(start)) == 0;
}

static uint8_t record_of(uint64_t view, enum who_votes who)
{
    return (uint8_t)(view | (unsigned)who << 4);
}

static struct tip tip_of(const struct log *log)
{
    uint8_t n = length(log);
    return (struct tip){n ? log->view[n - 1] & 15u : 0, {n, 0}};
}

static bool has_view(const struct log *log, uint8_t view)
{
    for (uint8_t i = 0; i < RECORDS; i++)
        if ((log->view[i] & 15u) == view)
            return true;
    return false;
}

/* VP1 of poll.c: the last record says it, committed or not. */
static enum who_votes who_votes(const struct log *log)
{
    uint8_t n = length(log);
    return n ? (enum who_votes)(log->view[n - 1] >> 4) : FIRST;
}

/* --- the states that were met --- */

static uint64_t fingerprint(const struct state *state)
{
    const uint8_t *bytes = (const uint8_t *)state;
    uint64_t a = UINT64_C(0x9e3779b97f4a7c15);
    for (size_t i = 0; i < sizeof *state; i++) {
        a = (a ^ bytes[i]) * UINT64_C(0x100000001b3);
        a ^= a >> 29;
    }
    a *= UINT64_C(0xbf58476d1ce4e5b9);
    a ^= a >> 32;
    return a ? a : 1;
}

static void *need(void *memory)
{
    if (!memory) {
        fprintf(stderr, "voting_model: out of memory\n");
        exit(2);
    }
    return memory;
}

/* False: it is there already. */
static bool add(uint64_t *seen, size_t room, uint64_t mark)
{
    size_t at = mark & (room - 1);
    while (seen[at] && seen[at] != mark)
        at = (at + 1) & (room - 1);
    if (seen[at])
        return false;
    seen[at] = mark;
    return true;
}

static void grow(struct search *search)
{
    size_t room = search->room ? search->room * 2 : 1 << 16;
    uint64_t *seen = need(calloc(room, sizeof *seen));
    for (size_t i = 0; i < search->room; i++)
        if (search->seen[i])
            add(seen, room, search->seen[i]);
    free(search->seen);
    search->seen = seen;
    search->room = room;
}

static void enqueue(struct search *search, const struct state *state)
{
    if (search->waiting == search->queue_room) {
        size_t room = search->queue_room ? search->queue_room * 2 : 1 << 10;
        struct state *queue = need(malloc(room * sizeof *queue));
        for (size_t i = 0; i < search->waiting; i++)
            queue[i] = search->queue[(search->first + i) % search->queue_room];
        free(search->queue);
        search->queue = queue;
        search->queue_room = room;
        search->first = 0;
    }
    search->queue[(search->first + search->waiting++) % search->queue_room] = *state;
}

/* What nobody will listen to any more says nothing: states that differ in it only are one. */
static void forget(struct state *s)
{
    for (uint8_t v = 1; v <= VIEWS; v++) {
        struct said *said = &s->in[v];
        bool old = true;
        for (uint32_t i = 0; i < REPLICAS; i++) {
            const struct replica *r = &s->of[i];
            bool wanted = said->vote[i] && s->of[said->vote[i] - 1].part == STANDS &&
                          s->of[said->vote[i] - 1].promised == v;
            old = old && r->promised > v;
            if (!wanted) {
                said->vote[i] = 0;
                said->voter[i] = (struct log){{0}};
            }
        }
        if (old)
            *said = (struct said){.coordinator = said->coordinator};
    }
}

/* A state that was not met before is looked at later. */
static void reach(struct search *search, struct state next)
{
    if (!MUTANT(promise_not_kept) && !MUTANT(follows_old_view))
        forget(&next);
    if (search->count * 2 >= search->room)
        grow(search);
    if (!add(search->seen, search->room, fingerprint(&next)))
        return;
    search->count++;
    enqueue(search, &next);
}

/* --- what replicas do --- */

typedef uint32_t needed(const struct seats *seats);

static uint32_t needed_to_commit(const struct seats *seats)
{
    return seats_write(seats) - (MUTANT(commits_with_less) ? 1 : 0);
}

/* What replicas with enough votes have, in both sets while there are two: VP2. */
static uint8_t reached(const struct world *world, enum who_votes who, const uint8_t has[REPLICAS],
                       needed *enough)
{
    const struct seats *sets[] = {&world->seats, &world->next};
    uint64_t all = UINT64_MAX;
    for (int set = 0; set < 2; set++) {
        uint64_t held[GROUP_MAX] = {0};
        if (who == (set ? FIRST : NEXT) || (who == BOTH && !set && MUTANT(new_voters_alone)))
            continue;
        for (uint32_t i = 0; i < sets[set]->count; i++) {
            uint32_t node = sets[set]->of[i].node;
            held[i] = has[node - 1];
            if (node == world->loses && MUTANT(new_disk_is_old) && has[REPLICAS - 1] > held[i])
                held[i] = has[REPLICAS - 1]; /* VP3 */
        }
        uint64_t here = seats_reach(sets[set], held, enough(sets[set]));
        all = here < all ? here : all;
    }
    return (uint8_t)all;
}

static bool agreed(const struct world *world, const struct log *log, uint8_t bits, needed *enough)
{
    uint8_t has[REPLICAS];
    for (uint32_t i = 0; i < REPLICAS; i++)
        has[i] = bits >> i & 1;
    return reached(world, MUTANT(poll_ignored) ? FIRST : who_votes(log), has, enough) > 0;
}

static bool has_seat(const struct world *world, const struct log *log, uint32_t who)
{
    const struct seat *first = seats_find(&world->seats, who + 1);
    const struct seat *next = seats_find(&world->next, who + 1);
    enum who_votes votes = who_votes(log);
    return (votes != NEXT && first && !first->witness) ||
           (votes != FIRST && next && !next->witness);
}

static bool is_witness(const struct world *world, uint32_t who)
{
    const struct seat *seat = seats_find(&world->seats, who + 1);
    return seat && seat->witness;
}

/* Whoever stood for, or coordinated, an earlier view does so no more. */
static void promise(struct replica *r, struct promise promise)
{
    if (promise.view != r->promised)
        r->part = r->votes = 0;
    r->promised = (uint8_t)promise.view;
    r->voted = (uint8_t)promise.voted;
}

/* Replica `who` has `count` records of the coordinator of this view. */
static void taken(struct search *search, struct state *s, uint8_t view, uint32_t who, uint8_t count)
{
    struct said *said = &s->in[view];
    if (count > said->taken[who])
        said->taken[who] = count;
    struct log committed = start_of(
        said->sent, reached(search->world, who_votes(&said->sent), said->taken, needed_to_commit));
    bool more = length(&committed) > length(&s->committed);
    if (!begins_with(more ? &committed : &s->committed, more ? &s->committed : &committed))
        search->broken = "1: what was committed is gone";
    if (more)
        s->committed = committed;
}

static void write_record(struct search *search, struct state *s, uint32_t who, enum who_votes votes)
{
    struct replica *r = &s->of[who];
    r->log.view[length(&r->log)] = record_of(r->promised, votes);
    s->in[r->promised].sent = r->log;
    if (search->world->lazy)
        r->unsynced++;
    else
        taken(search, s, r->promised, who, length(&r->log));
}

static void sync_ends(struct search *search, struct state s, uint32_t who)
{
    struct replica *r = &s.of[who];
    if (r->part != COORDINATES || !r->unsynced)
        return;
    r->unsynced = 0;
    taken(search, &s, r->promised, who, length(&r->log));
    reach(search, s);
}

static void count_votes(struct search *search, struct state *s, uint32_t who)
{
    struct replica *r = &s->of[who];
    struct said *said = &s->in[r->promised];
    if (!agreed(search->world, &r->log, r->votes, seats_elect) ||
        length(&r->log) == search->world->records) /* the end of this world */
        return;
    if (said->coordinator && said->coordinator != who + 1)
        search->broken = "2: two coordinators in one view";
    said->coordinator = (uint8_t)(who + 1);
    r->part = COORDINATES;
    r->votes = 0;
    write_record(search, s, who, who_votes(&r->log));
}

static void stand(struct search *search, struct state s, uint32_t who)
{
    struct replica *r = &s.of[who];
    struct promise next = {r->promised, r->voted};
    if (r->promised >= search->world->views || !has_seat(search->world, &r->log, who))
        return;
    promise_vote(&next, r->promised + 1u, who + 1);
    promise(r, next);
    r->part = STANDS;
    r->unsynced = 0; /* with the promise */
    r->votes = (uint8_t)(1 << who);
    count_votes(search, &s, who);
    reach(search, s);
}

static void vote(struct search *search, struct state s, uint32_t who, uint32_t candidate)
{
    struct replica *r = &s.of[who];
    uint8_t view = s.of[candidate].promised;
    struct promise next = {r->promised, r->voted};
    if (s.of[candidate].part != STANDS || who == candidate ||
        !promise_vote(&next, view, candidate + 1))
        return;
    promise(r, next);
    r->unsynced = 0;
    s.in[view].vote[who] = (uint8_t)(candidate + 1);
    s.in[view].voter[who] = r->log;
    reach(search, s);
}

/* The voter has sent the records that the candidate lacks, if it has them. */
static void hear_vote(struct search *search, struct state s, uint32_t who, uint32_t candidate)
{
    struct replica *r = &s.of[candidate];
    const struct said *said = &s.in[r->promised];
    const struct log *has = &said->voter[who];
    if (r->part != STANDS || said->vote[who] != candidate + 1 || r->votes & 1 << who)
        return;
    if (tip_compare(tip_of(has), tip_of(&r->log)) > 0 && begins_with(has, &r->log) &&
        !is_witness(search->world, who))
        r->log = *has;
    if (tip_compare(tip_of(has), tip_of(&r->log)) > 0 && !MUTANT(elected_with_less))
        return;
    r->votes |= (uint8_t)(1 << who);
    count_votes(search, &s, candidate);
    reach(search, s);
}

/* The first `count` records of the coordinator of `view` arrive. A log that has others is made the
 * coordinator's, with the record of its view. Until that record is there, nothing is promised that
 * a crash does not undo, and nothing counts. */
static void follow(struct search *search, struct state s, uint32_t who, uint8_t view, uint8_t count)
{
    struct replica *r = &s.of[who];
    struct log sent = start_of(s.in[view].sent, count);
    struct promise next = {r->promised, r->voted};
    bool counts = has_view(&sent, view) || MUTANT(counts_before_view);
    if (r->promised == GONE || count > length(&s.in[view].sent) || !promise_follow(&next, view) ||
        s.in[view].coordinator == who + 1)
        return;
    if (begins_with(&sent, &r->log) || (counts && !begins_with(&r->log, &sent))) {
        r->log = sent;
        r->unsynced = 0;
    }
    if (counts) {
        promise(r, next);
        taken(search, &s, view, who, begins_with(&r->log, &sent) ? count : 0);
    }
    reach(search, s);
}

static void die(struct search *search, struct state s, uint32_t who)
{
    struct replica *r = &s.of[who];
    r->part = r->votes = 0;
    r->log = start_of(r->log, (uint8_t)(length(&r->log) - r->unsynced));
    r->unsynced = 0;
    if (MUTANT(promise_not_kept) && r->promised != GONE)
        r->promised = r->voted = 0;
    if (s.reader == who + 1)
        s.reader = s.must_see = s.confirmed = 0;
    reach(search, s);
}

static void write_begins(struct search *search, struct state s, uint32_t who)
{
    if (s.of[who].part != COORDINATES || length(&s.of[who].log) == search->world->records)
        return;
    write_record(search, &s, who, who_votes(&s.of[who].log));
    reach(search, s);
}

/* --- who votes --- */

/* VP2: the last word on it is committed before the next. */
static void voters_change(struct search *search, struct state s, uint32_t who)
{
    const struct replica *r = &s.of[who];
    enum who_votes votes = who_votes(&r->log);
    uint8_t n = length(&r->log), at = n;
    if (r->part != COORDINATES || n == search->world->records || votes == NEXT ||
        !search->world->next.count)
        return;
    while (at > 1 && r->log.view[at - 2] == r->log.view[n - 1])
        at--;
    if (reached(search->world, votes, s.in[r->promised].taken, needed_to_commit) < at)
        return;
    write_record(search, &s, who, votes + 1);
    reach(search, s);
}

/* What it has said stays in the world. The last replica begins, with nothing. */
static void lose_disk(struct search *search, struct state s)
{
    uint8_t lost = search->world->loses;
    if (!lost || s.of[lost - 1].promised == GONE)
        return;
    s.of[lost - 1] = (struct replica){.promised = GONE};
    s.of[REPLICAS - 1].promised = 0;
    if (s.reader == lost)
        s.reader = s.must_see = s.confirmed = 0;
    reach(search, s);
}

/* --- reads --- */

static void read_ends(struct search *search, struct state *s)
{
    const struct replica *r = &s->of[s->reader - 1];
    struct log must_see = start_of(s->committed, s->must_see);
    if (!agreed(search->world, &r->log, s->confirmed, seats_read) && !MUTANT(reads_unconfirmed))
        return;
    if (!begins_with(&r->log, &must_see))
        search->broken = "3: a read did not see what was committed before it";
    s->reader = s->must_see = s->confirmed = 0;
}

static void read_begins(struct search *search, struct state s, uint32_t who)
{
    if (s.of[who].part != COORDINATES || s.reads || !search->world->reads)
        return;
    s.reads = 1;
    s.reader = (uint8_t)(who + 1);
    s.must_see = length(&s.committed);
    s.confirmed = (uint8_t)(1 << who);
    read_ends(search, &s);
    reach(search, s);
}

/* It has promised nothing later than the reader's view. */
static void confirm(struct search *search, struct state s, uint32_t who)
{
    struct promise now = {s.of[who].promised, s.of[who].voted};
    if (!s.reader || s.of[s.reader - 1].part != COORDINATES || s.confirmed & 1 << who ||
        !promise_follow(&now, s.of[s.reader - 1].promised))
        return;
    s.confirmed |= (uint8_t)(1 << who);
    read_ends(search, &s);
    reach(search, s);
}

/* --- all that can happen next --- */

static void step(struct search *search, const struct state *s)
{
    lose_disk(search, *s);
    for (uint32_t i = 0; i < REPLICAS; i++) {
        sync_ends(search, *s, i);
        voters_change(search, *s, i);
        stand(search, *s, i);
        die(search, *s, i);
        write_begins(search, *s, i);
        read_begins(search, *s, i);
        confirm(search, *s, i);
        for (uint32_t j = 0; j < REPLICAS; j++) {
            vote(search, *s, i, j);
            hear_vote(search, *s, i, j);
        }
        for (uint8_t view = 1; view <= search->world->views; view++)
            for (uint8_t count = 1; count <= RECORDS; count++)
                follow(search, *s, i, view, count);
    }
}

static const char *explore(const struct world *world, size_t *count)
{
    struct search search = {.world = world};
    struct state state;
    memset(&state, 0, sizeof state);
    for (uint32_t i = 0; i < REPLICAS; i++)
        if (world->loses ? i == REPLICAS - 1
                         : !seats_find(&world->seats, i + 1) && !seats_find(&world->next, i + 1))
            state.of[i].promised = GONE;
    reach(&search, state);
    while (search.waiting && !search.broken) {
        state = search.queue[search.first];
        search.first = (search.first + 1) % search.queue_room;
        search.waiting--;
        step(&search, &state);
    }
    *count = search.count;
    free(search.seen);
    free(search.queue);
    return search.broken;
}

/* --- the worlds --- */

#define THREE                       \
    {                               \
        {1, 1, 0, 1}, {2, 1, 0, 1}, \
        {                           \
            3, 1, 0, 1              \
        }                           \
    }

static const struct world worlds[] = {
    {.name = "three_equal_votes", .seats = {3, THREE, 2, 2}, .views = 3, .records = 3},
    {.name = "many_elections", .seats = {3, THREE, 2, 2}, .views = 4, .records = 2},
    {.name = "reads", .seats = {3, THREE, 2, 2}, .views = 2, .records = 3, .reads = true},
    {.name = "two_copies_and_a_witness",
     .seats = {3, {{1, 1, 0, 1}, {2, 1, 0, 1}, {3, 1, 1, 1}}, 2, 2},
     .views = 3,
     .records = 3},
    {.name = "one_with_two_votes",
     .seats = {3, {{1, 2, 0, 1}, {2, 1, 0, 1}, {3, 1, 0, 1}}, 3, 2},
     .views = 3,
     .records = 3},
    {.name = "all_write_one_reads",
     .seats = {3, THREE, 3, 1},
     .views = 2,
     .records = 3,
     .reads = true},
    {.name = "one_joins",
     .seats = {2, {{1, 1, 0, 1}, {2, 1, 0, 1}}, 2, 1},
     .views = 3,
     .records = 3,
     .next = {3, THREE, 2, 2}},
    {.name = "one_with_more_votes_joins",
     .seats = {1, {{1, 1, 0, 1}}, 1, 1},
     .views = 4,
     .records = 3,
     .next = {2, {{1, 1, 0, 1}, {2, 3, 0, 1}}, 3, 2},
     .lazy = true},
    {.name = "one_is_replaced",
     .seats = {2, {{1, 1, 0, 1}, {2, 1, 0, 1}}, 2, 1},
     .views = 3,
     .records = 3,
     .next = {2, {{1, 1, 0, 1}, {3, 1, 0, 1}}, 2, 1}},
    {.name = "one_has_lost_its_disk",
     .seats = {3, THREE, 2, 2},
     .views = 2,
     .records = 3,
     .next = {3, {{1, 1, 0, 1}, {2, 1, 0, 1}, {4, 1, 0, 1}}, 2, 2},
     .loses = 3},
};

int main(int argc, char **argv)
{
    const char *broken = NULL;
    if (!mutant_options(argc, argv))
        return 2;
    for (size_t i = 0; i < sizeof worlds / sizeof *worlds && !broken; i++) {
        size_t count;
        if (argc == 4 && strcmp(argv[3], worlds[i].name) != 0)
            continue;
        printf("[ RUN      ] %s\n", worlds[i].name);
        broken = explore(&worlds[i], &count);
        printf("%s: %zu states\n", worlds[i].name, count);
        if (broken)
            printf("%s\n[  FAILED  ] %s\n", broken, worlds[i].name); /* as cmocka says it */
    }
    return broken != NULL;
}
