/* SPDX-License-Identifier: MIT
 *
 * search.c: runs the ways beside each other, each in a thread, and hands on what they say; see
 * search.h.
 */
#include "node/discovery/search.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "io/dns/dns.h"
#include "io/os/clock.h"
#include "node/discovery/homes.h"
#include "node/discovery/network.h"
#include "node/discovery/patience.h"

static void (*const find[WHERE_WAYS])(const struct way_question *question,
                                      struct way_answers *answers) = {
    [WHERE_DNS] = way_dns, [WHERE_LAN] = way_lan, [WHERE_CELL] = way_cell, [WHERE_RING] = way_ring};

/* What a way says: an address, a note, or (neither) that it has ended. */
struct said {
    struct said *next;
    enum where_way way;
    char *address, *asked, *answer;
    uint32_t ttl_s, at_ms, took_ms;
    bool hints;
};

struct way_answers {
    struct searching *searching;
    enum where_way way;
    pthread_t thread;
    bool runs;
    uint64_t begun_ms;
    struct text addresses; /* for the note */
};

struct searching {
    const struct where_search *search;
    char cell[RECORD_NAME_MAX];
    struct way_question question;
    struct way_answers ways[WHERE_WAYS];
    uint64_t begun_ms;
    bool believed;        /* a node of the cell was there */
    atomic_bool found;    /* nobody listens any more */
    int event;            /* can be read while something was said */
    pthread_mutex_t lock; /* guards the list */
    struct said *first, **last, *told;
};

/* --- in the threads --- */

static void say(struct way_answers *answers, struct said *said)
{
    struct searching *searching = answers->searching;
    uint64_t now = monotonic_ms();
    said->way = answers->way;
    said->at_ms = (uint32_t)(now - searching->begun_ms);
    said->took_ms = (uint32_t)(now - answers->begun_ms);
    pthread_mutex_lock(&searching->lock);
    *searching->last = said;
    searching->last = &said->next;
    pthread_mutex_unlock(&searching->lock);
    INVARIANT(eventfd_write(searching->event, 1) == 0);
}

void way_found(struct way_answers *answers, const char *address, uint32_t ttl_s)
{
    if (answers->way != WHERE_RING && !dns_address_sound(address))
        return;
    struct said *said = zalloc(sizeof *said);
    said->address = allocated(strdup(address));
    said->ttl_s = ttl_s;
    text_add(&answers->addresses, "%s%s", answers->addresses.len ? ", " : "", address);
    say(answers, said);
}

void way_asked(struct way_answers *answers, const char *asked, const char *trouble)
{
    struct said *said = zalloc(sizeof *said);
    bool some = answers->addresses.len > 0;
    said->asked = allocated(strdup(asked));
    bool late = atomic_load(&answers->searching->found);
    said->answer = allocated(strdup(some       ? text_string(&answers->addresses)
                                    : late     ? "not waited for"
                                    : *trouble ? trouble
                                               : "no address"));
    said->hints = some;
    text_clear(&answers->addresses);
    say(answers, said);
}

static void *run(void *ctx)
{
    struct way_answers *answers = ctx;
    find[answers->way](&answers->searching->question, answers);
    say(answers, zalloc(sizeof(struct said)));
    return NULL;
}

/* --- begin and end --- */

static bool searching_begin(struct searching *searching, const struct where_search *search)
{
    memset(searching, 0, sizeof *searching);
    searching->search = search;
    searching->begun_ms = monotonic_ms();
    if (search->cell)
        cell_name_plain(search->cell, searching->cell);
    searching->last = &searching->first;
    searching->question =
        (struct way_question){searching->cell, search->uuid, eventfd(0, EFD_CLOEXEC), search->home};
    searching->event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    pthread_mutex_init(&searching->lock, NULL);
    return searching->event >= 0 && searching->question.stop >= 0;
}

/* Signals are for the program's own threads. */
static void ask(void *ctx, enum where_way way)
{
    struct searching *searching = ctx;
    struct way_answers *answers = &searching->ways[way];
    sigset_t all, before;
    *answers = (struct way_answers){.searching = searching, .way = way, .begun_ms = monotonic_ms()};
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    answers->runs = pthread_create(&answers->thread, NULL, run, answers) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!answers->runs)
        say(answers, zalloc(sizeof(struct said)));
}

static void said_free(struct said *said)
{
    if (!said)
        return;
    free(said->address);
    free(said->asked);
    free(said->answer);
    free(said);
}

/* The next that was said: valid until the one after. */
static const struct said *take_first(struct searching *searching)
{
    eventfd_t count;
    said_free(searching->told);
    pthread_mutex_lock(&searching->lock);
    struct said *said = searching->first;
    if (said)
        searching->first = said->next;
    if (!searching->first)
        searching->last = &searching->first;
    pthread_mutex_unlock(&searching->lock);
    if (!said)
        eventfd_read(searching->event, &count);
    searching->told = said;
    return said;
}

/* A way may have spoken between the last look at the list and the reading of the event. */
static const struct said *next_said(struct searching *searching)
{
    const struct said *said = take_first(searching);
    return said ? said : take_first(searching);
}

static void note(const struct searching *searching, const struct said *said)
{
    const struct where_search *search = searching->search;
    if (search->note)
        search->note(search->ctx, &(struct where_note){.at_ms = said->at_ms,
                                                       .took_ms = said->took_ms,
                                                       .way = said->way,
                                                       .asked = said->asked,
                                                       .answer = said->answer,
                                                       .hints = said->hints});
}

static void searching_end(struct searching *searching)
{
    atomic_store(&searching->found, true);
    if (searching->question.stop >= 0)
        INVARIANT(eventfd_write(searching->question.stop, 1) == 0);
    for (uint32_t way = 0; way < WHERE_WAYS; way++) {
        if (searching->ways[way].runs)
            pthread_join(searching->ways[way].thread, NULL);
        text_free(&searching->ways[way].addresses);
    }
    const struct said *said;
    while ((said = take_first(searching)))
        if (said->asked)
            note(searching, said);
    if (searching->question.stop >= 0)
        close(searching->question.stop);
    if (searching->event >= 0)
        close(searching->event);
    pthread_mutex_destroy(&searching->lock);
}

/* --- a question to a node --- */

static bool heard(void *ctx, enum where_way *way, const char **address)
{
    struct searching *searching = ctx;
    const struct said *said = next_said(searching);
    while (said && said->asked) {
        note(searching, said);
        said = next_said(searching);
    }
    if (!said)
        return false;
    *way = said->way;
    *address = said->address;
    return true;
}

static void tried(void *ctx, const struct where_address *address, uint32_t took_ms, enum err err,
                  const char *why)
{
    struct searching *searching = ctx;
    const struct where_search *search = searching->search;
    searching->believed |= err == OK;
    if (search->note)
        search->note(search->ctx,
                     &(struct where_note){.at_ms = (uint32_t)(monotonic_ms() - searching->begun_ms),
                                          .took_ms = took_ms,
                                          .way = address->way,
                                          .asked = address->text,
                                          .answer = err == OK ? "a node of the cell" : why,
                                          .tried = true,
                                          .believed = err == OK});
}

enum err where_call(const struct where_search *search, const struct transport_call *call,
                    char **answer, struct store_error *error)
{
    struct searching searching;
    struct transport_call with = *call;
    const uint8_t *uuid = search->cell ? search->uuid : NULL;
    enum patience patience =
        uuid ? patience_begin(uuid, network_print(), monotonic_ms()) : PATIENCE_ALL;
    *answer = NULL;
    if (patience == PATIENCE_NONE)
        return err_say(error, ERR_UNREACHABLE,
                       "No node of the cell '%s' has been found for minutes; the next search is "
                       "in a few seconds.",
                       search->cell);
    if (!searching_begin(&searching, search)) {
        searching_end(&searching);
        return err_say(error, ERR_LIMIT, "This process has too many files open.");
    }
    bool all = search->cell && patience == PATIENCE_ALL;
    struct transport_search ways = {.ways = all ? where_ways(getenv("PACTFS_WAYS")) : 0,
                                    .fd = searching.event,
                                    .ask = ask,
                                    .heard = heard,
                                    .tried = tried,
                                    .ctx = &searching};
    if (search->alone)
        ways.ways &= ~WHERE_BIT(WHERE_LAN);
    with.search = &ways;
    enum err err = transport_call(&with, answer, error);
    if (uuid && searching.believed)
        patience_found(uuid);
    searching_end(&searching);
    return err;
}

/* --- addresses alone --- */

void where_gather(const struct where_search *search, uint32_t ways, int stop,
                  void (*found)(void *ctx, const char *address, uint32_t ttl_s))
{
    struct searching searching;
    uint32_t left = 0;
    bool begun = searching_begin(&searching, search);
    ways &= where_ways(getenv("PACTFS_WAYS"));
    for (uint32_t way = WHERE_KEPT + 1; way < WHERE_WAYS && begun; way++)
        if (ways & WHERE_BIT(way)) {
            ask(&searching, way);
            left++;
        }
    while (left) {
        struct pollfd polled[] = {{.fd = searching.event, .events = POLLIN},
                                  {.fd = stop ? stop : -1, .events = POLLIN}};
        if (poll(polled, 2, -1) < 0 && errno != EINTR)
            break;
        if (polled[1].revents)
            break;
        const struct said *said;
        while ((said = next_said(&searching))) {
            if (said->address)
                found(search->ctx, said->address, said->ttl_s);
            else if (said->asked)
                note(&searching, said);
            else
                left--;
        }
    }
    searching_end(&searching);
}
