/* SPDX-License-Identifier: MIT
 *
 * where.c: see where.h for the law.
 */
#include "core/discovery/where.h"

#include <string.h>

#include "core/base/assert.h"

static const char *const names[] = {[WHERE_KEPT] = "kept",
                                    [WHERE_DNS] = "dns",
                                    [WHERE_LAN] = "lan",
                                    [WHERE_CELL] = "cell",
                                    [WHERE_RING] = "ring"};

const char *where_way_name(enum where_way way)
{
    INVARIANT(way < WHERE_WAYS);
    return names[way];
}

static bool same_word(const char *word, size_t len, const char *name)
{
    size_t at = 0;
    for (; at < len && name[at]; at++)
        if ((word[at] | 0x20) != name[at])
            return false;
    return at == len && !name[at];
}

uint32_t where_ways(const char *list)
{
    static const char between[] = " ,;\t\r\n";
    uint32_t ways = WHERE_BIT(WHERE_KEPT);
    if (!list || !list[strspn(list, between)])
        return WHERE_ALL;
    for (const char *at = list + strspn(list, between); *at; at += strspn(at, between)) {
        size_t len = strcspn(at, between);
        for (uint32_t way = 0; way < WHERE_WAYS; way++)
            if (same_word(at, len, names[way]))
                ways |= WHERE_BIT(way);
        at += len;
    }
    return ways;
}

/* --- what is heard --- */

void where_begin(struct where *where, uint32_t ways, uint64_t now_ms)
{
    where->begun_ms = where->tried_ms = now_ms;
    for (uint32_t way = 0; way < WHERE_WAYS; way++)
        where->lanes[way].state = ways & WHERE_BIT(way) ? WHERE_IDLE : WHERE_ENDED;
}

bool where_heard(struct where *where, enum where_way way, const char *address)
{
    size_t len = strlen(address);
    INVARIANT(way < WHERE_WAYS);
    if (where->lanes[way].count == WHERE_EACH || len == 0 || len >= RECORD_ADDR_MAX)
        return false;
    for (uint32_t i = 0; i < where->count; i++)
        if (strcmp(where->addresses[i].text, address) == 0) /* W4 */
            return false;
    struct where_address *fresh = &where->addresses[where->count++];
    memcpy(fresh->text, address, len + 1);
    fresh->way = way;
    fresh->state = WHERE_WAITS;
    where->lanes[way].count++;
    return true;
}

void where_ended(struct where *where, enum where_way way)
{
    where->lanes[way].state = WHERE_ENDED;
}

void where_failed(struct where *where, uint32_t address)
{
    INVARIANT(address < where->count);
    where->addresses[address].state = WHERE_FAILED;
}

/* --- what to do --- */

static bool all_failed(const struct where *where)
{
    for (uint32_t i = 0; i < where->count; i++)
        if (where->addresses[i].state != WHERE_FAILED)
            return false;
    return true;
}

/* W2 */
static bool next_way(struct where *where, uint64_t now, struct where_next *next)
{
    uint64_t others = where->begun_ms + WHERE_HEAD_START_MS;
    for (uint32_t way = 0; way < WHERE_WAYS; way++) {
        struct where_lane *lane = &where->lanes[way];
        if (lane->state != WHERE_IDLE)
            continue;
        if (way == WHERE_KEPT || now >= others || all_failed(where)) {
            lane->state = WHERE_ASKED;
            *next = (struct where_next){.act = WHERE_ASK, .way = way};
            return true;
        }
        if (others < next->at_ms)
            next->at_ms = others;
    }
    return false;
}

/* Its first address that waits, when its time has come. */
static bool next_try(struct where *where, enum where_way way, uint64_t now, struct where_next *next)
{
    struct where_lane *lane = &where->lanes[way];
    bool live = false;
    for (uint32_t i = 0; i < where->count; i++) {
        struct where_address *address = &where->addresses[i];
        if (address->way != way || address->state == WHERE_FAILED)
            continue;
        uint64_t due = lane->tried_ms + WHERE_STAGGER_MS;
        if (address->state == WHERE_UNDER_WAY) {
            live = true;
        } else if (!live || now >= due) {
            address->state = WHERE_UNDER_WAY;
            lane->tried_ms = where->tried_ms = now;
            *next = (struct where_next){.act = WHERE_TRY, .way = way, .address = i};
            return true;
        } else {
            if (due < next->at_ms)
                next->at_ms = due;
            return false;
        }
    }
    return false;
}

struct where_next where_step(struct where *where, uint64_t now)
{
    struct where_next next = {.act = WHERE_WAIT, .at_ms = UINT64_MAX};
    bool asked = false;
    if (next_way(where, now, &next))
        return next;
    for (uint32_t way = 0; way < WHERE_WAYS; way++) {
        if (next_try(where, way, now, &next))
            return next;
        asked = asked || where->lanes[way].state != WHERE_ENDED;
    }
    if (asked || next.at_ms != UINT64_MAX)
        return next;
    uint64_t end = where->tried_ms + WHERE_THERE_MS; /* W5 */
    if (all_failed(where) || now >= end)
        next.act = WHERE_OVER;
    next.at_ms = end;
    return next;
}
