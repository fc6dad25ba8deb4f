/* SPDX-License-Identifier: MIT
 *
 * answers.c: a change takes effect once, however often it is asked for, and by way of whichever
 * replica; and nothing is kept of clients, of which there may be any number.
 *
 * Definitions
 *   identity   of a request: session, slot and serial, which its client chose
 *   number     each new change gets the next; they grow from reign to reign. Every answer tells the
 *              last that was given
 *   noted      the greatest number that a client knew when it sent a request for the first time
 *   floor      the greatest number of which the answer was let go
 *
 * Law
 *   N1  The answer to a change is committed in one record with what it changed, as the object of
 *       one of `most` places. The primary knows them all; who asks again is given the same.
 *   N2  When there is no place left, the answer that was asked for longest ago makes room.
 *   N3  Of a request of which nothing is known: it was not carried out if `noted` is the floor or
 *       greater, because its number would be greater still. Otherwise nobody can say, and it is not
 *       carried out (UNSURE). That takes a client that was out of reach while ANSWERS_MAX others
 *       changed something.
 *   N4  One that failed or changed nothing is remembered in memory alone, for the reign (I3 of
 *       session.c).
 *
 * Sources: Juszczak, "Improving the performance and correctness of an NFS server" (1989): a cache
 * of replies; Liskov, Shrira and Wroclawski, "Efficient at-most-once messages based on synchronized
 * clocks" (1991): what is too old for it is refused. Here numbers take the place of clocks.
 */
#include "core/replica/clients/answers.h"

#include <stdlib.h>
#include <string.h>

#include "core/replica/clients/private.h"

#define WRAP 36u /* bytes in front of a reply: session, serial, slot (4), number, floor */

static int answer_order(const struct answer *a, const struct answer *b)
{
    if (a->session != b->session)
        return a->session < b->session ? -1 : 1;
    return a->slot_number < b->slot_number ? -1 : a->slot_number > b->slot_number;
}

RB_PROTOTYPE(answer_tree, answer, link, answer_order)
RB_GENERATE(answer_tree, answer, link, answer_order)

/* --- places --- */

static bool is_taken(const struct answers *answers, uint32_t place)
{
    return answers->taken[place / 8] >> place % 8 & 1;
}

static void take_place(struct answers *answers, uint32_t place)
{
    answers->taken[place / 8] |= (uint8_t)(1u << place % 8);
}

/* N2 */
static uint32_t make_room(struct answers *answers)
{
    struct answer *oldest = TAILQ_FIRST(&answers->ages);
    while (oldest->slot.call) /* there are fewer calls than places */
        oldest = TAILQ_NEXT(oldest, age);
    MARK(answer_let_go);
    uint32_t place = oldest->place;
    if (answers->floor < oldest->number && !MUTANT(answers_without_floor))
        answers->floor = oldest->number;
    TAILQ_REMOVE(&answers->ages, oldest, age);
    RB_REMOVE(answer_tree, &answers->tree, oldest);
    answers->count--;
    free((void *)(uintptr_t)oldest->slot.quiet.value.data);
    free(oldest);
    return place;
}

static uint32_t find_place(struct answers *answers)
{
    while (answers->next < answers->most && is_taken(answers, answers->next))
        answers->next++;
    if (answers->next == answers->most)
        return make_room(answers);
    take_place(answers, answers->next);
    return answers->next;
}

static struct answer *add(struct answers *answers, uint64_t session, uint32_t slot, uint32_t place)
{
    struct answer *answer = calloc(1, sizeof *answer);
    INVARIANT(answer != NULL);
    answer->session = session;
    answer->slot_number = slot;
    answer->place = place;
    const struct answer *other = RB_INSERT(answer_tree, &answers->tree, answer);
    INVARIANT(other == NULL);
    answers->count++;
    return answer;
}

/* --- a reign --- */

void answers_free(struct clients *c)
{
    struct answers *answers = &c->answers;
    struct answer *answer, *next;
    for (answer = RB_MIN(answer_tree, &answers->tree); answer; answer = next) {
        next = RB_NEXT(answer_tree, &answers->tree, answer);
        RB_REMOVE(answer_tree, &answers->tree, answer);
        if (answer->slot.call)
            answer->slot.call->stateless.answer = NULL;
        free((void *)(uintptr_t)answer->slot.quiet.value.data);
        free(answer);
    }
    free(answers->taken);
    *answers = (struct answers){.most = answers->most};
    TAILQ_INIT(&answers->ages);
}

/* In an earlier reign no number was as great. */
void answers_begin(struct clients *c)
{
    answers_free(c);
    c->answers.last = c->group->term_from << 40;
    c->answers.taken = calloc(c->answers.most / 8 + 1, 1);
    INVARIANT(c->answers.taken != NULL);
}

static struct answer *find(struct answers *answers, uint64_t session, uint32_t slot)
{
    struct answer key = {.session = session, .slot_number = slot};
    return RB_FIND(answer_tree, &answers->tree, &key);
}

/* Of two answers to one slot, only the later one counts: the place of the other was given to
 * somebody whose change came to nothing. */
void answers_load(struct clients *c, uint64_t place, struct bytes value)
{
    struct answers *answers = &c->answers;
    struct cursor cur = cursor_over(value.data, value.len);
    uint64_t session = get_u64(&cur), serial = get_u64(&cur);
    uint32_t slot = get_u32(&cur);
    uint64_t number = get_u64(&cur), floor = get_u64(&cur);
    if (cur.bad || place >= answers->most || MUTANT(answers_not_loaded))
        return;
    if (answers->floor < floor)
        answers->floor = floor;
    if (answers->last < number) /* where there is one reign for ever */
        answers->last = number;
    struct answer *answer = find(answers, session, slot);
    if (answer && answer->number > number)
        return;
    if (!answer)
        answer = add(answers, session, slot, 0);
    answer->place = (uint32_t)place;
    answer->number = number;
    answer->slot.serial = serial;
}

static int by_number(const void *a, const void *b)
{
    const struct answer *x = *(const struct answer *const *)a;
    const struct answer *y = *(const struct answer *const *)b;
    return x->number < y->number ? -1 : x->number > y->number;
}

void answers_loaded(struct clients *c)
{
    struct answers *answers = &c->answers;
    struct answer **all = calloc(answers->count + 1, sizeof(struct answer *)), *answer;
    uint32_t count = 0;
    INVARIANT(all != NULL);
    RB_FOREACH(answer, answer_tree, &answers->tree)
    all[count++] = answer;
    qsort(all, count, sizeof *all, by_number);
    for (uint32_t i = 0; i < count; i++) {
        TAILQ_INSERT_TAIL(&answers->ages, all[i], age);
        INVARIANT(!is_taken(answers, all[i]->place)); /* N1 */
        take_place(answers, all[i]->place);
    }
    free(all);
}

/* --- requests --- */

struct answer *answers_find(struct clients *c, const struct message *request)
{
    return find(&c->answers, request->session, request->slot);
}

/* N3 */
bool answers_know(const struct clients *c, const struct message *request)
{
    return request->visit.noted >= c->answers.floor;
}

struct answer *answers_take(struct clients *c, const struct message *request)
{
    struct answers *answers = &c->answers;
    struct answer *answer = answers_find(c, request);
    if (answer)
        TAILQ_REMOVE(&answers->ages, answer, age);
    else
        answer = add(answers, request->session, request->slot, find_place(answers));
    answer->number = ++answers->last;
    TAILQ_INSERT_TAIL(&answers->ages, answer, age);
    return answer;
}

/* --- what the volume has --- */

struct object_key answers_key(const struct answer *answer)
{
    return session_key(ANSWERS_SESSION, answer->place);
}

struct bytes answers_wrap(const struct clients *c, const struct answer *answer, struct bytes reply,
                          struct arena *arena)
{
    uint8_t *out = arena_alloc(arena, WRAP + reply.len);
    struct cursor cur = cursor_over(out, WRAP);
    put_u64(&cur, answer->session);
    put_u64(&cur, answer->slot.serial);
    put_u32(&cur, answer->slot_number);
    put_u64(&cur, answer->number);
    put_u64(&cur, c->answers.floor);
    INVARIANT(!cur.bad && cursor_left(&cur) == 0);
    memcpy(out + WRAP, reply.data, reply.len);
    return (struct bytes){out, WRAP + reply.len};
}

struct bytes answers_unwrap(struct bytes value, const struct message *request)
{
    struct cursor cur = cursor_over(value.data, value.len);
    uint64_t session = get_u64(&cur);
    get_u64(&cur);
    uint32_t slot = get_u32(&cur);
    bool same = value.len >= WRAP && session == request->session && slot == request->slot;
    return same ? (struct bytes){value.data + WRAP, value.len - WRAP} : (struct bytes){NULL, 0};
}
