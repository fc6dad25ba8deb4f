/* SPDX-License-Identifier: MIT
 *
 * loans.c: the chunks that clients write; see direct.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/chunk/direct.h"
#include "core/chunk/private.h"

#define LOANS_MOST 4096u
#define LOAN_FOR   8u /* failover times */

struct loan {
    uint64_t chunk, session, until_ns;
    struct stamp allocated;
    uint32_t asker; /* waits for the answer; 0: nobody */
    uint64_t serial;
    uint32_t unwritten; /* pages */
    uint32_t copy_count;
    struct chunk_copy copies[CHUNK_COPIES_MAX];
};

uint32_t chunk_direct_least(const struct chunk_keeper *k)
{
    return k && keeper_fills(k) ? k->options.site.limits.direct_bytes : 0;
}

static int by_chunk(const void *key, const void *item)
{
    uint64_t a = *(const uint64_t *)key, b = ((const struct loan *)item)->chunk;
    return a < b ? -1 : a > b;
}

static struct loan *find(const struct chunk_keeper *k, uint64_t chunk)
{
    const struct loans *all = &k->loans;
    return all->count ? bsearch(&chunk, all->items, all->count, sizeof *all->items, by_chunk)
                      : NULL;
}

bool loans_use(const struct chunk_keeper *k, uint64_t chunk)
{
    return find(k, chunk) != NULL;
}

static void extend(struct chunk_keeper *k, struct loan *loan)
{
    loan->until_ns = keeper_now(k) + LOAN_FOR * k->options.failover_ns;
}

static void set_unwritten(struct chunk_keeper *k, struct loan *loan, uint32_t pages)
{
    for (uint32_t i = 0; i < loan->copy_count; i++) {
        struct chunk_peer *peer = keeper_disk(k, &loan->copies[i]);
        INVARIANT(peer->unwritten >= loan->unwritten);
        peer->unwritten = peer->unwritten - loan->unwritten + pages;
    }
    loan->unwritten = pages;
}

/* --- answering --- */

static void answer(struct chunk_keeper *k, const struct loan *loan, enum err err)
{
    struct message message = {.kind = MESSAGE_CHUNK_LENT, .serial = loan->serial, .err = err};
    struct chunk_packet packet = {.op = CHUNK_LEND};
    if (err == OK) {
        INVARIANT(keeper_is_stable(k, loan->allocated) || MUTANT(chunk_lent_early)); /* L1 */
        packet.name.chunk = loan->chunk;
        packet.capacity = k->options.site.limits.chunk_pages;
        packet.chain = loan->copies;
        packet.chain_count = loan->copy_count;
    }
    memcpy(message.volume, k->client.volume, sizeof message.volume);
    /* A client that gets no answer writes through the primary. */
    (void)chunk_packet_send(k->options.net, loan->asker, &message, &packet, &k->client.out);
}

bool loans_advance(struct chunk_keeper *k)
{
    bool waits = false;
    for (uint32_t i = 0; i < k->loans.count; i++) {
        struct loan *loan = &k->loans.items[i];
        if (loan->asker && (keeper_is_stable(k, loan->allocated) || MUTANT(chunk_lent_early))) {
            answer(k, loan, OK);
            loan->asker = 0;
        }
        waits |= loan->asker != 0;
    }
    return waits;
}

/* --- beginning and ending --- */

static enum err lend(struct chunk_keeper *k, struct loan *loan, const struct chunk_packet *request)
{
    struct loans *all = &k->loans;
    struct chunk_record record = {.ino = request->ino, .session = loan->session};
    if (!keeper_acts(k))
        return ERR_AGAIN;
    if (!chunk_direct_least(k) || all->count == LOANS_MOST)
        return ERR_LIMIT;
    if (!placement_lend(k, request->source.node, &record))
        return ERR_NOSPC;
    record.id = k->options.owner->new_id(k->options.ctx);
    enum err err = keeper_commit_new(k, &record);
    if (err != OK)
        return err;
    INVARIANT(!all->count || all->items[all->count - 1].chunk < record.id);
    loan->chunk = record.id;
    loan->allocated = store_last_stamp(k->options.store);
    loan->copy_count = record.copy_count;
    memcpy(loan->copies, record.copies, sizeof loan->copies);
    extend(k, loan);
    set_unwritten(k, loan, k->options.site.limits.chunk_pages);
    for (uint32_t i = 0; i < loan->copy_count; i++) {
        struct chunk_peer *peer = keeper_disk(k, &loan->copies[i]);
        peer->loans++;
        peer->last_lent = loan->chunk;
    }
    all->items = grow(all->items, all->count, &all->room, sizeof *loan);
    all->items[all->count++] = *loan;
    keeper_wake(k);
    return OK;
}

/* Repair has passed the chunk over meanwhile, so the next census looks at it. */
static void end(struct chunk_keeper *k, struct loan *loan)
{
    struct loans *all = &k->loans;
    if (loan->asker)
        answer(k, loan, ERR_AGAIN);
    set_unwritten(k, loan, 0);
    for (uint32_t i = 0; i < loan->copy_count; i++) {
        struct chunk_peer *peer = keeper_disk(k, &loan->copies[i]);
        INVARIANT(peer->loans > 0);
        peer->loans--;
    }
    all->count--;
    memmove(loan, loan + 1, (size_t)(all->items + all->count - loan) * sizeof *loan);
    k->status.loans++;
}

static bool may_last(struct chunk_keeper *k, const struct loan *loan, uint32_t least)
{
    for (uint32_t i = 0; i < loan->copy_count; i++) {
        const struct chunk_peer *peer = keeper_disk(k, &loan->copies[i]);
        if (!peer->eligible || peer->reach == DISK_LOST || peer->condition.read_only)
            return false;
    }
    return keeper_now(k) < loan->until_ns && loan->copy_count >= least &&
           loan->copy_count <= k->copies;
}

/* L3. Repair could not complete a chunk while it is lent. */
void loans_tick(struct chunk_keeper *k)
{
    uint32_t least = k->loans.count ? placement_lent_copies(k) : 0;
    for (uint32_t i = k->loans.count; i-- > 0;)
        if (!may_last(k, &k->loans.items[i], least))
            end(k, &k->loans.items[i]);
}

void loans_end(struct chunk_keeper *k)
{
    for (uint32_t i = 0; i < k->client.peer_count; i++)
        k->client.peers[i].loans = k->client.peers[i].unwritten = 0;
    free(k->loans.items);
    k->loans = (struct loans){0};
}

void loans_asked(struct chunk_keeper *k, uint32_t from, const struct message *message)
{
    struct chunk_packet request;
    arena_reset(&k->client.in);
    if (chunk_packet_decode(message->body, message->payload, &k->client.in, &request) != OK)
        return;
    struct loan *lent = find(k, request.name.chunk);
    if (request.op == CHUNK_RETURN && lent && lent->session == message->session) {
        end(k, lent);
    } else if (request.op == CHUNK_REPORT) {
        k->reader.report(k, request.name.chunk, &request.source, message->err);
    } else if (request.op == CHUNK_LEND) {
        struct loan loan = {.session = message->session, .asker = from, .serial = message->serial};
        enum err err = lend(k, &loan, &request);
        if (err != OK)
            answer(k, &loan, err);
    }
}

/* --- using one --- */

/* L2 */
bool loans_admit(struct chunk_keeper *k, const struct chunk_record *record, uint64_t session)
{
    struct loan *loan = find(k, record->id);
    if (MUTANT(chunk_closed_referenced))
        return true;
    if (!loan || loan->asker || loan->session != session || record->copy_count != loan->copy_count)
        return false;
    INVARIANT(record->encoding == CHUNK_REPLICATED); /* L3 */
    for (uint32_t i = 0; i < record->copy_count; i++)
        if (record->copies[i].damaged) {
            end(k, loan);
            return false;
        }
    extend(k, loan);
    return true;
}

void loans_note_length(struct chunk_keeper *k, const struct chunk_record *record)
{
    struct loan *loan = find(k, record->id);
    uint32_t capacity = k->options.site.limits.chunk_pages, pages = record->length / PAGE_BYTES;
    if (loan)
        set_unwritten(k, loan, pages < capacity ? capacity - pages : 0);
}
