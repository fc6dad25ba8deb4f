/* SPDX-License-Identifier: MIT
 *
 * audit.c: finds the copies that a disk has lost, and marks bad copies in their records; see
 * repair.h.
 *
 * It asks a disk for each listed copy by name, and does not compare listings. The copy was durable
 * before the question, so "missing" is certain, and no error or partial answer can look like it.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/chunk/private.h"

#define REPORTS_AMPLE 4096u /* with so many waiting, the audit pauses */
#define REPORTS_MOST  65536u
#define MARKS_STEP    256u /* commits of one tick */
#define SAY_EVERY     5u   /* failover times */

struct audit_call {
    struct chunk_call call;
    struct chunk_keeper *keeper;
    LIST_ENTRY(audit_call) link;
};

/* --- marks --- */

/* The copy in the current record, unless it is pending, marked or gone. */
static struct chunk_copy *unmarked(struct chunk_keeper *k, const struct damage *damage,
                                   struct chunk_record *record)
{
    if (chunk_record_get(k->options.store, damage->chunk, record) != OK)
        return NULL;
    uint32_t bit = health_bit(record, &damage->copy);
    struct chunk_copy *copy = bit ? &record->copies[__builtin_ctz(bit)] : NULL;
    return copy && !record->open && !copy->pending && !copy->damaged ? copy : NULL;
}

bool audit_report(struct chunk_keeper *k, uint64_t chunk, const struct chunk_copy *copy,
                  enum err err)
{
    struct audit *a = &k->repair.audit;
    struct damage damage = {chunk, *copy};
    struct chunk_record record;
    if ((err != ERR_NOENT && err != ERR_CORRUPT && err != ERR_IO) || !unmarked(k, &damage, &record))
        return false;
    if (!a->said_ns || keeper_now(k) - a->said_ns >= SAY_EVERY * k->options.failover_ns) {
        a->said_ns = keeper_now(k);
        keeper_say(k, "the replica of chunk %016" PRIx64 " on node %u is bad: %s", chunk,
                   copy->node, err_text(err));
    }
    if (a->count < REPORTS_MOST) {
        a->reports = grow(a->reports, a->count, &a->room, sizeof damage);
        a->reports[a->count++] = damage;
    }
    return true;
}

static enum err commit_and_queue(struct chunk_keeper *k, const struct chunk_record *before,
                                 const struct chunk_record *after)
{
    INVARIANT(after->copy_count >= before->copy_count); /* Q3 */
    enum err err = keeper_commit_record(k, before, after);
    if (err == OK && k->copies && health_judges(after))
        planner_offer(k, after, k->repair.queue);
    census_now(k);
    return err;
}

static void commit_marks(struct chunk_keeper *k)
{
    struct audit *a = &k->repair.audit;
    for (uint32_t i = 0; i < MARKS_STEP && a->count && keeper_acts(k); i++, a->count--) {
        struct chunk_record after;
        struct chunk_copy *copy = unmarked(k, &a->reports[a->count - 1], &after);
        if (!copy)
            continue;
        struct chunk_record before = after;
        copy->damaged = true;
        if (commit_and_queue(k, &before, &after) != OK)
            return;
        k->status.damaged++;
    }
}

/* Nothing is doomed: the old place and the new one are the same file. */
static bool move_to_node(struct chunk_keeper *k, const struct chunk_record *record, uint32_t i,
                         uint32_t node)
{
    struct chunk_writes writes = keeper_writes(k);
    struct chunk_record after = *record;
    INVARIANT(record->copies[i].disk && record->copies[i].node != node);
    after.copies[i].node = node;
    chunk_writes_record(&writes, record, &after);
    census_again(k, true);
    return k->options.owner->commit(k->options.ctx, &writes.set) == OK;
}

bool audit_follows_disk(struct chunk_keeper *k, const struct chunk_record *record,
                        const struct chunk_copy *found)
{
    for (uint32_t i = 0; found->disk && i < record->copy_count; i++) {
        const struct chunk_copy *listed = &record->copies[i];
        if (listed->disk != found->disk || listed->id != found->id)
            continue;
        if (keeper_disk(k, listed)->reach == DISK_UP || !keeper_acts(k) ||
            keeper_uses(k, record->id) || !move_to_node(k, record, i, found->node))
            keeper_disk(k, found)->inventory_ns = keeper_now(k) + k->options.failover_ns;
        return true;
    }
    return false;
}

/* After a rescue the records may be older than the moves of their copies. */
bool audit_adopts(struct chunk_keeper *k, const struct chunk_record *record,
                  const struct chunk_copy *stray)
{
    struct chunk_record after = *record;
    INVARIANT(!health_bit(record, stray));
    if (!health_applies(record) || MUTANT(chunk_deletes_last_source) ||
        (bits_in(health_of(k, record, 0).readable) >= k->copies && !k->holds))
        return false;
    if (after.copy_count < CHUNK_COPIES_MAX) {
        after.copies[after.copy_count] = *stray;
        after.copies[after.copy_count++].damaged = true;
        (void)commit_and_queue(k, record, &after); /* else the next inventory tries again */
    }
    return true;
}

/* --- asking the disks --- */

static void checked(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct audit_call *asked = OWNER(call, struct audit_call, call);
    struct chunk_keeper *k = asked->keeper;
    for (uint32_t i = 0; err == OK && i < answer->name_count; i++) {
        struct chunk_copy copy = {
            .id = answer->names[i].copy, .node = call->node, .disk = call->disk};
        audit_report(k, answer->names[i].chunk, &copy, ERR_NOENT);
    }
    if (err != OK) {
        keeper_callee(k, call)->checked = false;
        keeper_callee(k, call)->inventory_ns = keeper_now(k) + k->options.failover_ns;
    }
    LIST_REMOVE(asked, link);
    free(asked);
}

struct gathered {
    struct damage *copies;
    uint32_t count, room;
};

static bool gather(struct chunk_keeper *k, const struct chunk_record *record, void *ctx)
{
    struct gathered *g = ctx;
    for (uint32_t i = 0; i < record->copy_count && !record->open; i++) {
        const struct chunk_copy *copy = &record->copies[i];
        if (copy->pending || copy->damaged || !keeper_disk(k, copy)->checked)
            continue;
        g->copies = grow(g->copies, g->count, &g->room, sizeof *g->copies);
        g->copies[g->count++] = (struct damage){record->id, *copy};
    }
    return true;
}

static int by_disk(const void *a, const void *b)
{
    const struct chunk_copy *x = &((const struct damage *)a)->copy;
    const struct chunk_copy *y = &((const struct damage *)b)->copy;
    if (x->node != y->node)
        return x->node < y->node ? -1 : 1;
    return x->disk < y->disk ? -1 : x->disk > y->disk;
}

static int by_disk_and_name(const void *a, const void *b)
{
    const struct damage *x = a, *y = b;
    if (by_disk(x, y))
        return by_disk(x, y);
    if (x->chunk != y->chunk)
        return x->chunk < y->chunk ? -1 : 1;
    return x->copy.id < y->copy.id ? -1 : x->copy.id > y->copy.id;
}

/* Asks the disk of the first for its copies among them. Returns how many. */
static uint32_t ask_disk(struct chunk_keeper *k, const struct damage *copies, uint32_t count)
{
    struct chunk_name names[SCAN_STEP];
    struct chunk_packet request = {.op = CHUNK_CHECK, .disk = copies->copy.disk, .names = names};
    struct audit_call *asked = zalloc(sizeof *asked);
    for (uint32_t i = 0; i < count && i < SCAN_STEP && !by_disk(copies, &copies[i]); i++)
        names[request.name_count++] = (struct chunk_name){copies[i].chunk, copies[i].copy.id};
    INVARIANT(request.name_count > 0);
    asked->keeper = k;
    asked->call = (struct chunk_call){
        .node = copies->copy.node, .timeout_ns = 4 * k->options.failover_ns, .done = checked};
    LIST_INSERT_HEAD(&k->repair.audit.calls, asked, link);
    chunk_call(&k->client, &asked->call, &request);
    return request.name_count;
}

static bool is_checked(const struct chunk_peer *peer)
{
    return peer->checked;
}

/* One pass over their records serves all disks that are due. */
static void begin_pass(struct chunk_keeper *k)
{
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        struct chunk_peer *peer = &k->client.peers[i];
        peer->checked = peer->check_due;
        peer->check_due = false;
        k->repair.audit.scan.runs |= peer->checked;
    }
}

void audit_tick(struct chunk_keeper *k)
{
    struct audit *a = &k->repair.audit;
    struct gathered g = {0};
    commit_marks(k);
    if (!LIST_EMPTY(&a->calls) || a->count >= REPORTS_AMPLE)
        return;
    if (!a->scan.runs)
        begin_pass(k);
    if (a->scan.runs)
        record_choice_step(k, &a->scan, (struct record_choice){is_checked, NULL}, gather, &g);
    if (g.count)
        qsort(g.copies, g.count, sizeof *g.copies, by_disk_and_name);
    for (uint32_t i = 0; i < g.count;)
        i += ask_disk(k, &g.copies[i], g.count - i);
    free(g.copies);
}

/* The next primary audits every disk. */
void audit_end(struct chunk_keeper *k)
{
    struct audit *a = &k->repair.audit;
    for (struct audit_call *asked = LIST_FIRST(&a->calls), *next; asked; asked = next) {
        next = LIST_NEXT(asked, link);
        chunk_call_cancel(&k->client, &asked->call);
        free(asked);
    }
    free(a->reports);
    memset(a, 0, sizeof *a);
}
