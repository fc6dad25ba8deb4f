/* SPDX-License-Identifier: MIT
 *
 * kind.c: the encoding of each kind. All kinds share one protobuf message, whose fields the
 * releases have used for different things. Only this table knows which carries what.
 *
 * Invariants
 *   WK1  A released entry never changes. A new field gets its own number in proto/wire.proto.
 *   WK2  A member has the size of the field that carries it, or is a bool in a 64-bit field.
 */
#include <string.h>

#include "core/wire/private.h"

#define MEMBER(type, name) (((struct type *)0)->name)
#define PLACE(type, name)                                                          \
    {                                                                              \
#name, offsetof(struct type, name), sizeof(__typeof__(MEMBER(type, name))) \
    }
/* clang-format off */
#define TYPE(name)                                                                        \
    _Generic(MEMBER(message, name), bool: FIELD_FLAG, uint32_t: FIELD_U32,                \
             uint64_t: FIELD_U64, int64_t: FIELD_U64, struct stamp: FIELD_STAMP,          \
             struct object_key: FIELD_KEY, struct view: FIELD_VIEW,                       \
             struct bytes: FIELD_BYTES, struct message_lease: FIELD_LEASE, default: FIELD_OTHER)
#define AS(member, field) {TYPE(member), PLACE(message, member), PLACE(wire_head, field)}
/* clang-format on */
#define SAME(member)      AS(member, member)
#define CLIENT            SAME(session), SAME(slot), SAME(visit), AS(visit.txn_life, life)
#define LAYOUT(name, ...) static const struct wire_field name##_fields[] = {__VA_ARGS__}

LAYOUT(client, CLIENT);
LAYOUT(work, CLIENT, SAME(serial), SAME(body), SAME(payload));
LAYOUT(packet, SAME(body), SAME(payload));
LAYOUT(raw, SAME(payload));
LAYOUT(chunk, SAME(session), SAME(serial), SAME(body), SAME(payload));
LAYOUT(loan, CLIENT, SAME(serial), SAME(body));
LAYOUT(moved, CLIENT, SAME(serial), AS(moved.view, view));
LAYOUT(open, CLIENT, SAME(serial), AS(open.writes_back, behind.able), AS(open.position, position),
       AS(open.lost_offset, lost_offset), SAME(user));
LAYOUT(renew, CLIENT, AS(renew.sent_ns, serial), AS(renew.caches, caches),
       AS(renew.epoch, lease.epoch), AS(renew.behind, behind), AS(renew.numbers_end, numbers.to),
       AS(renew.resume, resume), AS(renew.position, position), AS(renew.pause_ns, pause_ns),
       SAME(scopes), SAME(user));
LAYOUT(opened, CLIENT, SAME(serial), AS(terms.view, view), AS(terms.space.total, space.total),
       AS(terms.space.left, space.left), AS(terms.space.near_quota, space.limits),
       AS(terms.space.has_quotas, space.has_quotas), AS(terms.direct_least, count),
       AS(terms.numbers, numbers), AS(terms.position, position), AS(terms.wall_ns, wall_ns),
       SAME(user));
LAYOUT(renewed, CLIENT, AS(terms.view, view), AS(terms.space.total, space.total),
       AS(terms.space.left, space.left), AS(terms.space.near_quota, space.limits),
       AS(terms.space.has_quotas, space.has_quotas), AS(terms.direct_least, count),
       AS(terms.numbers, numbers), AS(terms.lease, lease), AS(terms.sent_ns, serial),
       AS(terms.resume, resume), AS(terms.near_trees, near_trees), AS(terms.position, position),
       AS(terms.pause_ns, pause_ns), AS(terms.wall_ns, wall_ns), SAME(user));
LAYOUT(request, CLIENT, SAME(serial), SAME(body), SAME(payload), AS(request.op, op),
       AS(request.seen, last), AS(request.caches, caches), AS(request.durable, durable),
       AS(request.epoch, lease.epoch), AS(request.behind, behind), AS(request.resume, resume),
       AS(request.written, written), AS(request.position, position), AS(request.sent_ms, sent_ms),
       AS(request.user_digest, user_digest), SAME(scopes), SAME(user));
LAYOUT(reply, CLIENT, SAME(serial), SAME(body), SAME(payload), AS(reply.result, result),
       AS(reply.stamp, stamp), AS(reply.seen, last), AS(reply.before, before),
       AS(reply.parted, parted), AS(reply.followers, behind.followers), AS(reply.lease, lease),
       AS(reply.inos, inos), AS(reply.ino_count, ino_count), AS(reply.near_quota, space.limits),
       AS(reply.written, written), AS(reply.near_trees_hash, near_trees_hash),
       AS(reply.position, position));
LAYOUT(holds, CLIENT, SAME(serial), AS(holds.inos, inos), AS(holds.ino_count, ino_count),
       AS(holds.all_references, all_references), AS(holds.references, references));
LAYOUT(executes, CLIENT, SAME(serial));
LAYOUT(executed, CLIENT, SAME(serial), AS(holds.inos, inos), AS(holds.ino_count, ino_count));
LAYOUT(recall, CLIENT, SAME(serial), AS(recall.epoch, lease.epoch), AS(recall.inos, inos),
       AS(recall.ino_count, ino_count));
LAYOUT(claim, CLIENT, SAME(serial), AS(claim.delegated_ino, from.ino),
       AS(claim.lock_number, from.sub), AS(claim.locks, locks), AS(claim.lock_count, lock_count),
       AS(claim.generation, resume.generation), SAME(scopes));
LAYOUT(granted, CLIENT, AS(granted.wait, serial));
LAYOUT(watch, CLIENT, SAME(serial), SAME(body), AS(watch.op, op), SAME(scopes));
LAYOUT(closes, CLIENT, SAME(serial), SAME(body), AS(closes.count, count),
       AS(closes.watched, watched), SAME(scopes));
LAYOUT(heartbeat, AS(heartbeat.view, view), AS(heartbeat.sent_ns, serial),
       AS(heartbeat.committed, stamp), AS(heartbeat.last, last), AS(heartbeat.incarnation, life),
       AS(heartbeat.margin_ns, session), AS(heartbeat.full_places, space.limits),
       AS(heartbeat.reads_from_ns, lease.epoch), AS(heartbeat.reads_for_ns, lease.left_ns),
       AS(heartbeat.answer_us, count), AS(heartbeat.quiet, end), AS(heartbeat.must_join, forgot),
       AS(heartbeat.timeline, position.timeline));
LAYOUT(position, AS(position.durable, stamp), AS(position.last, last),
       AS(position.incarnation, life), AS(position.whole, whole), AS(position.keeps_data, caches),
       AS(position.space.total, space.total), AS(position.space.left, space.left),
       AS(position.space.state, space.state), AS(position.space.counts_quotas, space.limits),
       AS(position.sent_ns, serial), AS(position.clock_ns, lease.epoch),
       AS(position.contents, contents), AS(position.pause_ns, pause_ns),
       AS(position.timeline, position.timeline));
LAYOUT(record, SAME(session), SAME(slot), SAME(serial), SAME(payload), AS(record.before, before),
       AS(record.stamp, stamp), AS(record.committed, last), AS(record.head, head),
       AS(record.durable, durable), AS(record.later, end), AS(record.omitted_bytes, omitted.bytes),
       AS(record.timeline, position.timeline));
LAYOUT(flush, AS(flush.last, last), AS(flush.forgot, forgot), AS(flush.gapless, whole),
       AS(flush.pre_vote, end), AS(flush.newest_view, serial), AS(flush.incarnation, life),
       AS(flush.leases_ns, lease.left_ns), AS(flush.fenced, fenced), AS(flush.doubts, parted),
       AS(flush.position, position));
LAYOUT(resign, AS(resign.leases_ns, lease.left_ns), AS(resign.sent_ns, serial),
       AS(resign.successor, count), AS(resign.stops_with, stops_with),
       AS(resign.timeline, position.timeline));
LAYOUT(take_over, AS(take_over.view, view), AS(take_over.leases_ended, whole));
LAYOUT(sync, CLIENT, AS(sync.stamp, stamp));
LAYOUT(witness, SAME(body), AS(witness.last, stamp), AS(witness.committed, last),
       AS(witness.ancestry, position.ancestry));
LAYOUT(snapshot, AS(snapshot.at, stamp), AS(snapshot.left_out, before),
       AS(snapshot.kept_from, kept_from), AS(snapshot.ancestry, position.ancestry));
LAYOUT(range, SAME(serial), AS(range.at, stamp), AS(range.from, from), AS(range.to, to),
       AS(range.most, count), AS(range.names, names), AS(range.name_count, name_count),
       AS(range.versions, whole));
LAYOUT(leaves, AS(leaves.at, stamp), AS(leaves.last, last), AS(leaves.from, to),
       AS(leaves.next, from), AS(leaves.end, end), AS(leaves.items, leaves),
       AS(leaves.count, leaf_count), AS(leaves.left_out, before), AS(leaves.kept_from, kept_from));
LAYOUT(names, SAME(serial), AS(names.at, stamp), AS(names.last, last), AS(names.from, from),
       AS(names.to, to), AS(names.items, names), AS(names.count, name_count),
       AS(names.kept_from, kept_from));
LAYOUT(fetch, SAME(serial), AS(fetch.at, stamp), AS(fetch.bare, end), AS(fetch.names, names),
       AS(fetch.name_count, name_count), AS(fetch.overflow, overflow), AS(fetch.after, after),
       AS(fetch.has_versions, has_versions), AS(fetch.pages, pages), AS(fetch.versions, whole));
LAYOUT(objects, SAME(serial), SAME(payload), AS(objects.at, stamp), AS(objects.last, last),
       AS(objects.left_out, before), AS(objects.taken, count), AS(objects.names, names),
       AS(objects.name_count, name_count), AS(objects.head, head), AS(objects.after, after),
       AS(objects.reached, reached), AS(objects.omitted.map, omitted.map),
       AS(objects.omitted.bytes, omitted.bytes), AS(objects.omitted.hash, omitted.hash),
       AS(objects.kept_from, kept_from));
LAYOUT(inquiry, AS(inquiry.txn, serial), AS(inquiry.sender, text), AS(inquiry.state, count));
LAYOUT(probe, AS(probe.txn, serial), AS(probe.initiator, session), AS(probe.began, life));
LAYOUT(numbered, AS(numbered.term, serial), AS(numbered.numbers, numbers));
LAYOUT(pbft_ask, SAME(serial), SAME(body), SAME(payload), AS(pbft_ask.how, count),
       AS(pbft_ask.whole, whole));
LAYOUT(pbft_answer, SAME(serial), SAME(body), SAME(payload),
       AS(pbft_answer.space.total, space.total), AS(pbft_answer.space.left, space.left),
       AS(pbft_answer.granted, session));
LAYOUT(pbft_state, SAME(payload), AS(pbft_state.step, count), AS(pbft_state.height, serial),
       AS(pbft_state.reached, session), AS(pbft_state.from, from), AS(pbft_state.end, end));
LAYOUT(have, SAME(body), AS(have.incarnation, life), AS(have.your_incarnation, serial),
       AS(have.floor, session), AS(have.rebuilding, forgot), AS(have.seen_time, visit.noted),
       AS(have.space_state, space.state), AS(have.offers, offers), AS(have.pull, pull),
       AS(have.wants_sample, sample), AS(have.pulls_far, pulls_far));
LAYOUT(updates, SAME(payload), AS(updates.pull, pull), AS(updates.is_sample, sample));
LAYOUT(compares, SAME(body), AS(compares.run, session), AS(compares.stage, count),
       AS(compares.exact, end), AS(compares.hash, serial), AS(compares.gentle, end));
LAYOUT(call, SAME(serial), AS(call.text, text));
LAYOUT(greeting, AS(greeting.common_version, count));
LAYOUT(migration, SAME(payload), AS(migration.view, view));

enum { QUEUED, CONTROL };
#define KIND(kind, name, layout, feature, sender, priority)                 \
    [MESSAGE_##kind] = {name,                                               \
                        layout##_fields,                                    \
                        sizeof layout##_fields / sizeof(struct wire_field), \
                        WIRE_FEATURE_##feature,                             \
                        SENDER_##sender,                                    \
                        (priority) == CONTROL}

static const struct wire_kind kinds[] = {
    KIND(WHERE, "where", client, BASE, GUEST, CONTROL),
    KIND(MOVED, "moved", moved, BASE, NODE, CONTROL),
    KIND(OPEN, "open", open, BASE, GUEST, QUEUED),
    KIND(OPENED, "opened", opened, BASE, NODE, QUEUED),
    KIND(CLOSE, "close", client, BASE, GUEST, QUEUED),
    KIND(RENEW, "renew", renew, BASE, GUEST, CONTROL),
    KIND(RENEWED, "renewed", renewed, BASE, NODE, CONTROL),
    KIND(REQUEST, "request", request, BASE, GUEST, QUEUED),
    KIND(REPLY, "reply", reply, BASE, NODE, QUEUED),
    KIND(HOLDS, "holds", holds, BASE, NODE, QUEUED),
    KIND(HELD, "held", holds, BASE, GUEST, QUEUED),
    KIND(RECALL, "recall", recall, BASE, NODE, CONTROL),
    KIND(RECALLED, "recalled", recall, BASE, GUEST, CONTROL),
    KIND(CLAIM, "claim", claim, BASE, NODE, CONTROL),
    KIND(CLAIMED, "claimed", claim, BASE, GUEST, CONTROL),
    KIND(GRANTED, "granted", granted, BASE, NODE, QUEUED),
    KIND(WATCH, "watch", watch, BASE, GUEST, QUEUED),
    KIND(EVENTS, "events", loan, BASE, NODE, QUEUED),
    KIND(CLOSES, "closes", closes, BASE, GUEST, QUEUED),
    KIND(CLOSES_NOTED, "closes-noted", closes, BASE, NODE, QUEUED),
    KIND(EXECUTES, "executes", executes, PROGRAMS, NODE, CONTROL),
    KIND(EXECUTED, "executed", executed, PROGRAMS, GUEST, CONTROL),
    KIND(HEARTBEAT, "heartbeat", heartbeat, BASE, NODE, CONTROL),
    KIND(HEARD, "heard", position, BASE, MACHINE, CONTROL),
    KIND(RECORD, "record", record, BASE, NODE, QUEUED),
    KIND(ACK, "ack", position, BASE, MACHINE, CONTROL),
    KIND(FLUSH, "flush", flush, BASE, NODE, CONTROL),
    KIND(FLUSHED, "flushed", flush, BASE, NODE, QUEUED),
    KIND(RESIGN, "resign", resign, BASE, NODE, QUEUED),
    KIND(JOIN, "join", position, BASE, MACHINE, CONTROL),
    KIND(SNAPSHOT, "snapshot", snapshot, BASE, NODE, QUEUED),
    KIND(DIGEST, "digest", range, BASE, MACHINE, QUEUED),
    KIND(LEAVES, "leaves", leaves, BASE, NODE, QUEUED),
    KIND(KEYS, "keys", range, BASE, MACHINE, QUEUED),
    KIND(NAMES, "names", names, BASE, NODE, QUEUED),
    KIND(FETCH, "fetch", fetch, BASE, MACHINE, QUEUED),
    KIND(OBJECTS, "objects", objects, BASE, NODE, QUEUED),
    KIND(TAKE_OVER, "take-over", take_over, BASE, NODE, QUEUED),
    KIND(SYNC, "sync", sync, BASE, GUEST, QUEUED),
    KIND(INQUIRE, "inquire", inquiry, BASE, NODE, QUEUED),
    KIND(INFORM, "inform", inquiry, BASE, NODE, QUEUED),
    KIND(PROBE, "probe", probe, BASE, NODE, QUEUED),
    KIND(WITNESS, "witness", witness, BASE, NODE, QUEUED),
    KIND(NUMBERS, "numbers", packet, BASE, NODE, QUEUED),
    KIND(NUMBERED, "numbered", numbered, BASE, NODE, QUEUED),
    KIND(WORK, "work", work, BASE, NODE, QUEUED),
    KIND(WANTED, "wanted", work, BASE, NODE, QUEUED),
    KIND(PBFT_ASK, "pbft-ask", pbft_ask, BASE, MACHINE, QUEUED),
    KIND(PBFT_ANSWER, "pbft-answer", pbft_answer, BASE, NODE, QUEUED),
    KIND(PBFT_PROPOSE, "pbft-propose", packet, BASE, NODE, QUEUED),
    KIND(PBFT_VOTE, "pbft-vote", packet, BASE, NODE, QUEUED),
    KIND(PBFT_CHANGE, "pbft-change", packet, BASE, NODE, QUEUED),
    KIND(PBFT_DECIDED, "pbft-decided", packet, BASE, NODE, QUEUED),
    KIND(PBFT_WANT, "pbft-want", packet, BASE, NODE, QUEUED),
    KIND(PBFT_STATE, "pbft-state", pbft_state, BASE, NODE, QUEUED),
    KIND(HAVE, "have", have, BASE, NODE, CONTROL),
    KIND(UPDATES, "updates", updates, BASE, NODE, QUEUED),
    KIND(DECIDES, "decides", packet, BASE, NODE, QUEUED),
    KIND(COMPARES, "compares", compares, BASE, NODE, QUEUED),
    KIND(ORDERER_BEAT, "orderer-beat", packet, BASE, NODE, CONTROL),
    KIND(CALL, "call", call, BASE, ANYBODY, CONTROL),
    KIND(ANSWER, "answer", call, BASE, NODE, CONTROL),
    KIND(GREETING, "greeting", greeting, NEXT, NODE, QUEUED),
    KIND(MULTICAST, "multicast", raw, BASE, NODE, QUEUED),
    KIND(MIGRATION, "migration", migration, BASE, NODE, CONTROL),
    KIND(CHUNK_REQUEST, "chunk-request", chunk, BASE, MACHINE, QUEUED),
    KIND(CHUNK_ANSWER, "chunk-answer", chunk, BASE, NODE, CONTROL),
    KIND(CHUNK_LOAN, "chunk-loan", loan, BASE, MACHINE, QUEUED),
    KIND(CHUNK_LENT, "chunk-lent", loan, BASE, NODE, QUEUED),
};

/* Whichever version has it. */
static const struct wire_kind *row_of(uint32_t kind)
{
    static const struct wire_kind unknown = {.feature = WIRE_FEATURE_BASE, .sender = SENDER_NODE};
    return kind < sizeof kinds / sizeof *kinds && kinds[kind].name ? &kinds[kind] : &unknown;
}

const struct wire_kind *wire_kind_of(uint32_t kind)
{
    const struct wire_kind *row = row_of(kind);
    return row->name && wire_has(WIRE_VERSION, row->feature) ? row : NULL;
}

uint32_t wire_version(void)
{
    return WIRE_VERSION;
}

enum wire_feature message_kind_feature(uint32_t kind)
{
    return row_of(kind)->feature;
}

enum message_sender message_kind_sender(uint32_t kind)
{
    return row_of(kind)->sender;
}

bool message_kind_is_control(uint32_t kind)
{
    return row_of(kind)->control;
}

const char *message_kind_name(enum message_kind kind)
{
    const struct wire_kind *row = wire_kind_of(kind);
    return row ? row->name : "unknown";
}

/* --- between a message and its head --- */

STATIC_ASSERT(offsetof(struct message, request) + sizeof(struct message_request) ==
                  sizeof(struct message),
              "`zeroed` covers the union");

static void move(void *to, const struct wire_place *into, const void *from,
                 const struct wire_place *out_of)
{
    void *target = (uint8_t *)to + into->offset;
    const void *source = (const uint8_t *)from + out_of->offset;
    if (into->size == sizeof(uint64_t) && out_of->size == sizeof(uint64_t)) {
        memcpy(target, source, sizeof(uint64_t)); /* most fields, and without a call */
        return;
    }
    if (into->size == out_of->size) {
        memcpy(target, source, into->size);
        return;
    }
    INVARIANT(into->size + out_of->size == sizeof(bool) + sizeof(uint64_t)); /* WK2 */
    if (into->size == sizeof(bool))
        *(bool *)target = *(const uint64_t *)source != 0;
    else
        *(uint64_t *)target = *(const bool *)source;
}

void wire_head_of(const struct message *m, struct wire_head *head)
{
    const struct wire_kind *row = wire_kind_of(m->kind);
    INVARIANT(row != NULL);
    *head = (struct wire_head){.kind = m->kind, .number = m->number, .err = m->err};
    memcpy(head->volume, m->volume, sizeof head->volume);
    for (uint32_t i = 0; i < row->field_count; i++)
        move(head, &row->fields[i].head, m, &row->fields[i].member);
    if (row->fields == claim_fields && m->claim.delegated_ino)
        head->from.kind = OBJECT_INODE;
    if (m->kind == MESSAGE_COMPARES && m->compares.stage)
        head->end = m->compares.exact;
}

void wire_message_of(const struct wire_head *head, struct message *m)
{
    const struct wire_kind *row = wire_kind_of(head->kind);
    INVARIANT(row != NULL && m->kind == head->kind);
    m->number = head->number;
    m->err = head->err;
    memcpy(m->volume, head->volume, sizeof m->volume);
    for (uint32_t i = 0; i < row->field_count; i++)
        move(m, &row->fields[i].member, head, &row->fields[i].head);
    if (m->kind == MESSAGE_COMPARES) {
        m->compares.gentle &= m->compares.stage == 0;
        m->compares.exact &= m->compares.stage != 0;
    }
}

void message_echo(struct message *answer, const struct message *question)
{
    const bool renews = question->kind == MESSAGE_RENEW;
    INVARIANT(renews || answer->kind != MESSAGE_RENEWED);
    answer->session = question->session;
    answer->slot = question->slot;
    answer->visit.asker = question->visit.asker;
    if (answer->kind == MESSAGE_RENEWED)
        answer->terms.sent_ns = question->renew.sent_ns;
    else
        answer->serial = renews ? question->renew.sent_ns : question->serial;
}
