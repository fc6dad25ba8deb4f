/* SPDX-License-Identifier: MIT
 *
 * kind.c: the kinds of messages: what each has beside the fields that all have, the version that
 * it came with, and who may send it.
 */
#include "core/wire/chunk.h"
#include "core/wire/migration.h"
#include "core/wire/multicast.h"
#include "core/wire/private.h"

static const struct wire_kind kinds[] = {
    [MESSAGE_WHERE] = {"where", 0, WIRE_FEATURE_BASE, SENDER_GUEST},
    [MESSAGE_MOVED] = {"moved", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_OPEN] = {"open", 0, WIRE_FEATURE_BASE, SENDER_GUEST},
    [MESSAGE_OPENED] = {"opened", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_CLOSE] = {"close", 0, WIRE_FEATURE_BASE, SENDER_GUEST},
    [MESSAGE_RENEW] = {"renew", 0, WIRE_FEATURE_BASE, SENDER_GUEST},
    [MESSAGE_RENEWED] = {"renewed", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_REQUEST] = {"request", WIRE_OP | WIRE_PAYLOAD | WIRE_BODY, WIRE_FEATURE_BASE,
                         SENDER_GUEST},
    [MESSAGE_REPLY] = {"reply", WIRE_RESULT | WIRE_PAYLOAD | WIRE_INOS | WIRE_SUPPLY | WIRE_BODY,
                       WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_HOLDS] = {"holds", WIRE_INOS, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_HELD] = {"held", WIRE_INOS, WIRE_FEATURE_BASE, SENDER_GUEST},
    [MESSAGE_RECALL] = {"recall", WIRE_INOS, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_RECALLED] = {"recalled", WIRE_INOS, WIRE_FEATURE_BASE, SENDER_GUEST},
    [MESSAGE_CLAIM] = {"claim", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_CLAIMED] = {"claimed", WIRE_LOCKS, WIRE_FEATURE_BASE, SENDER_GUEST},
    [MESSAGE_GRANTED] = {"granted", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_HEARTBEAT] = {"heartbeat", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_HEARD] = {"heard", 0, WIRE_FEATURE_BASE, SENDER_MACHINE},
    [MESSAGE_RECORD] = {"record", WIRE_HEAD | WIRE_PAYLOAD, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_ACK] = {"ack", 0, WIRE_FEATURE_BASE, SENDER_MACHINE},
    [MESSAGE_FLUSH] = {"flush", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_FLUSHED] = {"flushed", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_RESIGN] = {"resign", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_JOIN] = {"join", 0, WIRE_FEATURE_BASE, SENDER_MACHINE},
    [MESSAGE_SNAPSHOT] = {"snapshot", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_DIGEST] = {"digest", 0, WIRE_FEATURE_BASE, SENDER_MACHINE},
    [MESSAGE_LEAVES] = {"leaves", WIRE_LEAVES, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_KEYS] = {"keys", WIRE_NAMES, WIRE_FEATURE_BASE, SENDER_MACHINE},
    [MESSAGE_NAMES] = {"names", WIRE_NAMES, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_FETCH] = {"fetch", WIRE_NAMES, WIRE_FEATURE_BASE, SENDER_MACHINE},
    [MESSAGE_OBJECTS] = {"objects", WIRE_NAMES | WIRE_HEAD | WIRE_PAYLOAD, WIRE_FEATURE_BASE,
                         SENDER_NODE},
    [MESSAGE_TAKE_OVER] = {"take-over", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_SYNC] = {"sync", 0, WIRE_FEATURE_BASE, SENDER_GUEST},
    [MESSAGE_INQUIRE] = {"inquire", WIRE_TEXT, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_INFORM] = {"inform", WIRE_TEXT, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_PROBE] = {"probe", 0, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_CALL] = {"call", WIRE_TEXT, WIRE_FEATURE_BASE, SENDER_ANYBODY},
    [MESSAGE_ANSWER] = {"answer", WIRE_TEXT, WIRE_FEATURE_BASE, SENDER_NODE},
    [MESSAGE_GREETING] = {"greeting", 0, WIRE_FEATURE_NEXT, SENDER_NODE},
    [MESSAGE_MULTICAST] = {"multicast", WIRE_PAYLOAD, WIRE_FEATURE_GROUPS, SENDER_NODE},
    [MESSAGE_MIGRATION] = {"migration", WIRE_PAYLOAD, WIRE_FEATURE_MIGRATION, SENDER_NODE},
    [MESSAGE_CHUNK_REQUEST] = {"chunk-request", WIRE_BODY | WIRE_PAYLOAD, WIRE_FEATURE_CHUNKS,
                               SENDER_MACHINE},
    [MESSAGE_CHUNK_ANSWER] = {"chunk-answer", WIRE_BODY | WIRE_PAYLOAD, WIRE_FEATURE_CHUNKS,
                              SENDER_NODE},
    [MESSAGE_CHUNK_LOAN] = {"chunk-loan", WIRE_BODY, WIRE_FEATURE_CHUNKS, SENDER_MACHINE},
    [MESSAGE_CHUNK_LENT] = {"chunk-lent", WIRE_BODY, WIRE_FEATURE_CHUNKS, SENDER_NODE},
};

/* The kinds of a scheme: it numbers and names them; the wire knows only which are its. */
#define SCHEME_PARTS (WIRE_BODY | WIRE_PAYLOAD)
static const struct scheme {
    uint32_t first, count;
    struct wire_kind kind; /* its name is that of those without one of their own */
    const char *names[16];
    uint32_t open; /* the first so many may come from a client's machine, too */
} schemes[] = {
    {MESSAGE_VOTING,
     8,
     {"voting", SCHEME_PARTS, WIRE_FEATURE_SCHEMES, SENDER_NODE},
     {"witness"},
     0},
    {MESSAGE_VOTING + 8,
     8,
     {"hosted", SCHEME_PARTS, WIRE_FEATURE_SCHEMES, SENDER_NODE},
     {"numbers", "numbered", "work", "wanted"},
     0},
    {MESSAGE_ORDERED,
     8,
     {"ordered", SCHEME_PARTS, WIRE_FEATURE_SCHEMES, SENDER_NODE},
     {"ask", "answer", "propose", "vote", "change", "decided", "want", "state"},
     1},
    {MESSAGE_APART,
     8,
     {"apart", SCHEME_PARTS, WIRE_FEATURE_SCHEMES, SENDER_NODE},
     {"have", "updates", "decides", "compares"},
     0},
};

static const struct scheme *scheme_of(uint32_t kind)
{
    for (size_t i = 0; i < sizeof schemes / sizeof *schemes; i++)
        if (kind >= schemes[i].first && kind - schemes[i].first < schemes[i].count)
            return &schemes[i];
    return NULL;
}

/* Whichever version has it; NULL: none. */
static const struct wire_kind *row_of(uint32_t kind)
{
    const struct scheme *scheme = scheme_of(kind);
    if (scheme)
        return &scheme->kind;
    return kind < sizeof kinds / sizeof *kinds && kinds[kind].name ? &kinds[kind] : NULL;
}

const struct wire_kind *wire_kind_of(uint32_t kind)
{
    const struct wire_kind *row = row_of(kind);
    return row && wire_has(WIRE_VERSION, row->feature) ? row : NULL;
}

uint32_t wire_version(void)
{
    return WIRE_VERSION;
}

enum wire_feature message_kind_feature(uint32_t kind)
{
    const struct wire_kind *row = row_of(kind);
    return row ? row->feature : WIRE_FEATURE_BASE;
}

enum message_sender message_kind_sender(uint32_t kind)
{
    const struct wire_kind *row = row_of(kind);
    const struct scheme *scheme = scheme_of(kind);
    if (scheme && kind - scheme->first < scheme->open)
        return SENDER_MACHINE;
    return row ? row->sender : SENDER_NODE;
}

const char *message_kind_name(enum message_kind kind)
{
    const struct wire_kind *row = wire_kind_of((uint32_t)kind);
    const struct scheme *scheme = scheme_of((uint32_t)kind);
    const char *own = scheme ? scheme->names[(uint32_t)kind - scheme->first] : NULL;
    if (!row)
        return "unknown";
    return own ? own : row->name;
}
