/* SPDX-License-Identifier: MIT
 *
 * corrupt.c: see corrupt.h.
 */
#include "node/cell/corrupt.h"

#include <stdlib.h>
#include <string.h>

#include "core/replica/pbft/liar.h"
#include "io/json.h"
#include "node/cell/ask.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/loop.h"

bool corrupt_may(const struct cell *cell)
{
    const char *home = getenv(CORRUPT_HOME);
    return home && strcmp(home, cell->home.path) == 0;
}

void corrupt_host(struct host *host)
{
    host_recall(host);
    if (host->liar)
        liar_set(host->liar, host->cell->hosts.lies);
}

/* 0: there is no such way. */
static uint32_t lies_of(const json_t *names)
{
    static const struct {
        const char *name;
        uint32_t lie;
    } ways[] = {{"answers", LIE_ANSWERS}, {"proposals", LIE_PROPOSALS},
                {"votes", LIE_VOTES},     {"silence", LIE_SILENCE},
                {"replay", LIE_REPLAY},   {"state", LIE_STATE},
                {"forged", LIE_FORGED},   {"old", LIE_OLD}};
    uint32_t lies = 0;
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        size_t way = 0;
        while (way < sizeof ways / sizeof *ways && (!name || strcmp(name, ways[way].name) != 0))
            way++;
        if (way == sizeof ways / sizeof *ways)
            return 0;
        lies |= ways[way].lie;
    }
    return lies;
}

void request_corrupt(struct ask *ask)
{
    struct cell *cell = ask->cell;
    if (!corrupt_may(cell)) {
        ask_fail(ask, ERR_PERM,
                 "Only a node that pactfs demo has started can be made faulty; kill and heal it "
                 "with pactfs demo first.");
        return;
    }
    const json_t *names = json_object_get(ask->json, "lies");
    uint32_t lies = names ? lies_of(names) : LIE_ANSWERS | LIE_PROPOSALS | LIE_VOTES;
    if (!lies) {
        ask_fail(ask, ERR_INVAL,
                 "The Byzantine faults are: answers, proposals, votes, silence, replay, state, "
                 "forged, old.");
        return;
    }
    cell->hosts.lies = json_get_true(ask->json, "on") ? lies : 0;
    for (struct host *host = cell->hosts.first; host; host = host->next)
        corrupt_host(host);
    journal(cell->hosts.lies ? "is Byzantine from now on, on request" : "is no longer Byzantine");
    ask_done(ask);
}

uint64_t corrupt_value(const struct cell *cell, uint64_t value, uint32_t to)
{
    return cell->hosts.lies ? checksum64(&value, sizeof value, to) | 1 : value;
}
