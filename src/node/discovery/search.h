/* SPDX-License-Identifier: MIT
 *
 * search.h: the resolver. A question to whichever node of a cell is found first, by every way that
 * there is. core/discovery/where.h has the law; commands, mounts, joining machines and nodes that
 * come back all ask through here.
 *
 * A way to locate a cell is a function in a file of its own (way_dns.c and the like) and
 * a line in the table of search.c. It runs in a thread, so it may wait.
 *
 * $PACTFS_WAYS names the ways that may be used, as in "kept,dns"; without it all are.
 */
#ifndef PACTFS_NODE_WHERE_SEARCH_H
#define PACTFS_NODE_WHERE_SEARCH_H

#include "io/tls/transport.h"

/* One step, for whoever wants to know how a cell was found. Texts are valid during the call. */
struct where_note {
    uint32_t at_ms, took_ms; /* when the answer came, since the search began; how long it took */
    enum where_way way;
    const char *asked, *answer; /* whom, or for what; what came back, or why nothing did */
    bool hints;                 /* the answer is addresses, which will be tried */
    bool tried;                 /* it was a connection to an address, not a question for some */
    bool believed;              /* a node of the cell is there: its certificate says so */
};

struct where_search {
    const char *cell;    /* its name; NULL: only the kept addresses are tried */
    const uint8_t *uuid; /* NULL: not known */
    const char *home;    /* this machine's in the cell; NULL: it has none */
    void (*note)(void *ctx, const struct where_note *note); /* may be NULL */
    void *ctx;
    bool alone; /* no other program is started for it */
};

/* transport_call (its errors, too), with call->addresses as those that are kept. */
enum err where_call(const struct where_search *search, const struct transport_call *call,
                    char **answer, struct store_error *error);

/* Asks these ways and tries nothing: each address with how many seconds it is good for. Blocking,
 * WAY_MS at most; `stop` as in transport_call. */
void where_gather(const struct where_search *search, uint32_t ways, int stop,
                  void (*found)(void *ctx, const char *address, uint32_t ttl_s));

/* --- for the ways --- */

#define WAY_MS 2500u /* that a way has */

struct way_question {
    const char *cell; /* plain */
    const uint8_t *uuid;
    int stop;         /* once it can be read, nobody listens any more: the way returns soon */
    const char *home; /* or NULL */
};
struct way_answers;

/* Valid for `ttl_s` seconds. An address that can be no other machine's is left out, unless the
 * cell has signed it (way_ring). */
void way_found(struct way_answers *answers, const char *address, uint32_t ttl_s);
/* For the notes: what was asked, and why nothing came back ("": something did). */
void way_asked(struct way_answers *answers, const char *asked, const char *trouble);

void way_dns(const struct way_question *question, struct way_answers *answers);
void way_lan(const struct way_question *question, struct way_answers *answers);
void way_cell(const struct way_question *question, struct way_answers *answers);
void way_ring(const struct way_question *question, struct way_answers *answers);
/* The ring's record that the home's cell has signed for another subject. False: none was found. */
struct ring_location;
bool way_ring_find(const struct way_question *question, const uint8_t subject[16],
                   struct ring_location *out);

#endif
