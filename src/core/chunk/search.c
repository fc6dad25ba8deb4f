/* SPDX-License-Identifier: MIT
 *
 * search.c: looks for the chunks that cannot be read: on every disk, in its quarantine, and in the
 * S3 stores. The records of a rescued replica may be older than a move or a change of encoding, but
 * a chunk keeps its id and its bytes. Passes repeat with growing pauses, one chunk at a time.
 *
 * Invariants
 *   SE1  A record gets only copies and objects whose every page has just been verified.
 *   SE2  The search dooms nothing. A copy that it displaces is left to the inventory.
 *   SE3  While the listed copies may return, no copy that this history has dropped displaces them.
 *   SE4  The search stays pending while a find could not be recorded, as when another job is using
 *        the chunk. Otherwise `doctor` would advise giving up a file that is intact.
 *   SE5  A find outdates the census, and the next one starts a pass if chunks are still unreadable.
 *        An equal count may stand for another chunk, for which nobody has looked.
 *   SE6  A store that does not answer may have the chunk. It then counts as failing, and the search
 *        begins anew when it works again.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/chunk/private.h"

#define DOUBLINGS 8u /* of the pause, which begins at `failover` */

struct finder {
    struct chunk_call call;
    struct chunk_keeper *keeper;
    uint64_t after; /* the last copy that its disk has named */
};

struct search {
    struct chunk_keeper *keeper;
    struct record_scan scan;
    uint64_t next_ns;
    uint32_t passes; /* that have begun since search_again */
    bool postponed;  /* SE4: a find of the latest pass */
    bool unanswered; /* SE6: by a store, since a store last recovered */
    /* of the chunk that is being looked for */
    struct chunk_record record;
    struct chunk_finds finds;
    struct finder *finders;
    uint32_t finder_count;
    uint32_t awaited; /* finders, and the stores as one */
    struct bucket_call call;
    uint32_t store;  /* the one that is asked, by its index */
    uint64_t object; /* the last that it has named */
};

/* Q7. True: the record lists the copy at the node that had its disk before. The inventory would
 * miss it in quarantine. */
static bool follow_disk(struct search *s, const struct chunk_copy *copy)
{
    struct chunk_keeper *k = s->keeper;
    struct chunk_record now;
    if (chunk_record_get(k->options.store, s->record.id, &now) != OK || health_bit(&now, copy) ||
        !audit_follows_disk(k, &now, copy))
        return false;
    s->postponed |= !keeper_acts(k) || keeper_uses(k, now.id); /* SE4 */
    keeper_disk(k, copy)->check_due = true;
    return true;
}

/* SE3 */
static bool may_take(const struct search *s, const struct chunk_copy *copy)
{
    uint32_t unmarked = 0;
    if (health_bit(&s->record, copy))
        return true;
    for (uint32_t i = 0; i < s->record.copy_count; i++) {
        const struct chunk_copy *listed = &s->record.copies[i];
        unmarked +=
            !listed->damaged && !listed->pending && keeper_disk(s->keeper, listed)->eligible;
    }
    return unmarked < health_needed(&s->record) || !issued_here(s->keeper, copy->id);
}

/* False: not now. */
static bool commit_record(struct chunk_keeper *k, const struct chunk_record *before,
                          const struct chunk_record *after)
{
    if (!keeper_acts(k) || keeper_uses(k, before->id))
        return false;
    struct chunk_writes writes = keeper_writes(k);
    chunk_writes_record(&writes, before, after);
    return k->options.owner->commit(k->options.ctx, &writes.set) == OK;
}

static void commit_finds(struct search *s)
{
    struct chunk_keeper *k = s->keeper;
    struct chunk_record before, after;
    if (chunk_record_get(k->options.store, s->record.id, &before) != OK ||
        before.length != s->record.length || !health_is_unreadable(k, &before))
        return;
    after = before;
    if (!found_apply(k, &s->finds, &after))
        return;
    if (!commit_record(k, &before, &after)) {
        keeper_say(k, "chunk %016" PRIx64 " was found, but is busy; the search goes on", after.id);
        s->postponed = true;
        return;
    }
    collect_reprieve(k, after.id);
    cold_reprieve(k->cold, after.id);
    for (uint32_t i = 0; i < before.copy_count; i++) /* SE2 */
        keeper_disk(k, &before.copies[i])->spared++;
    for (uint32_t i = 0; i < after.copy_count; i++) /* which takes them out of quarantine */
        keeper_disk(k, &after.copies[i])->check_due = true;
    census_again(k, true); /* SE5 */
    keeper_say(k, "chunk %016" PRIx64 " was found %s, and is readable again", after.id,
               after.object ? "in its S3 store" : "on the disks");
}

static void next_chunk(struct search *s);

static void one_has_ended(struct search *s)
{
    INVARIANT(s->awaited > 0);
    if (--s->awaited)
        return;
    commit_finds(s);
    next_chunk(s);
}

/* --- the disks --- */

static void ask_disk(struct finder *finder, uint32_t disk)
{
    const struct chunk_record *record = &finder->keeper->search->record;
    struct chunk_name known[CHUNK_COPIES_MAX];
    struct chunk_packet request = {
        .op = CHUNK_FIND, .disk = disk, .name = {record->id, finder->after}, .names = known};
    for (const struct chunk_copy *c = record->copies; c < record->copies + record->copy_count; c++)
        if (c->node == finder->call.node && c->disk == disk && !c->damaged && !c->pending)
            known[request.name_count++] = (struct chunk_name){record->id, c->id};
    chunk_call(&finder->keeper->client, &finder->call, &request);
}

static void disk_answered(struct chunk_call *call, enum err err, const struct chunk_packet *answer)
{
    struct finder *finder = OWNER(call, struct finder, call);
    struct search *s = finder->keeper->search;
    if (err != OK || answer->name.copy <= finder->after || s->finds.count == FOUND_MOST) {
        one_has_ended(s);
        return;
    }
    struct chunk_copy copy = {.id = answer->name.copy, .node = call->node, .disk = call->disk};
    if (!follow_disk(s, &copy) && may_take(s, &copy))
        s->finds.copies[s->finds.count++] = (struct found_copy){copy, answer->form};
    finder->after = copy.id;
    ask_disk(finder, call->disk);
}

static void ask_disks(struct search *s)
{
    struct chunk_keeper *k = s->keeper;
    INVARIANT(!s->awaited && k->client.peer_count > 0);
    free(s->finders);
    s->finder_count = k->client.peer_count;
    s->finders = zalloc(s->finder_count * sizeof *s->finders);
    for (uint32_t i = 0; i < s->finder_count; i++) {
        const struct chunk_peer *peer = &k->client.peers[i];
        if (peer->reach != DISK_UP)
            continue;
        s->finders[i].keeper = k;
        s->finders[i].call = (struct chunk_call){
            .node = peer->node, .timeout_ns = 2 * k->options.failover_ns, .done = disk_answered};
        s->awaited++;
        ask_disk(&s->finders[i], peer->disk);
    }
}

/* --- the stores --- */

static void store_listed(struct bucket_call *call, enum err err,
                         const struct bucket_answer *answer);
static void object_read(struct bucket_call *call, enum err err, const struct bucket_answer *answer);

/* SE6. One report is enough, and each further one would postpone the next listing. */
static void report_failure(struct search *s, const struct bucket_answer *answer)
{
    INVARIANT(answer->why != NULL);
    s->unanswered = true;
    if (!cold_store_failure(s->keeper->cold))
        cold_store_failed(s->keeper->cold, s->call.store, answer->why);
}

/* False: there is no further store. */
static bool list_store(struct search *s)
{
    struct buckets *buckets = s->keeper->options.site.buckets;
    const char *store = cold_store_at(s->keeper->cold, s->store);
    if (!store)
        return false;
    s->call = (struct bucket_call){.op = BUCKET_LIST, .done = store_listed};
    memcpy(s->call.store, store, sizeof s->call.store);
    bucket_key(s->keeper->client.volume, (struct chunk_name){s->record.id, 0}, s->call.key);
    s->call.key[strlen(s->call.key) - 16] = '\0'; /* the digits of the copy */
    buckets->begin(buckets, &s->call);
    return true;
}

static void read_object(struct search *s, uint32_t page)
{
    struct buckets *buckets = s->keeper->options.site.buckets;
    uint32_t left = chunk_pages_over(0, s->record.length) - page;
    INVARIANT(left > 0 && !s->call.impl);
    s->call.op = BUCKET_GET;
    s->call.done = object_read;
    s->call.offset = page * CHUNK_FRAME;
    s->call.length = (left < CHUNK_IO_PAGES ? left : CHUNK_IO_PAGES) * CHUNK_FRAME;
    bucket_key(s->keeper->client.volume, (struct chunk_name){s->record.id, s->object}, s->call.key);
    buckets->begin(buckets, &s->call);
}

static void object_read(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct search *s = OWNER(call, struct search, call);
    struct chunk_place place = {s->keeper->client.volume, s->record.id, call->offset / CHUNK_FRAME};
    uint32_t next = place.page + call->length / CHUNK_FRAME;
    if (err == ERR_TIMEOUT)
        report_failure(s, answer);
    if (err != OK || !chunk_frames_verify(&place, answer->bytes)) { /* SE1 */
        if (!list_store(s))
            one_has_ended(s);
    } else if (next < chunk_pages_over(0, s->record.length)) {
        read_object(s, next);
    } else {
        s->finds.object = s->object;
        memcpy(s->finds.store, call->store, sizeof s->finds.store);
        one_has_ended(s);
    }
}

static void store_listed(struct bucket_call *call, enum err err, const struct bucket_answer *answer)
{
    struct search *s = OWNER(call, struct search, call);
    struct buckets *buckets = s->keeper->options.site.buckets;
    struct bytes keys = answer->bytes;
    struct chunk_name name;
    for (const char *key; err == OK && (key = bucket_next_key(&keys));)
        if (bucket_key_parse(s->keeper->client.volume, key, &name) && name.chunk == s->record.id &&
            name.copy > s->object && may_take(s, &(struct chunk_copy){.id = name.copy})) {
            s->object = name.copy;
            read_object(s, 0);
            return;
        }
    if (err == OK && answer->next) {
        call->token = answer->next;
        buckets->begin(buckets, call);
        return;
    }
    if (err != OK)
        report_failure(s, answer);
    s->store++;
    s->object = 0;
    if (!list_store(s))
        one_has_ended(s);
}

/* --- the pass --- */

static bool take_unreadable(struct chunk_keeper *k, const struct chunk_record *record, void *ctx)
{
    if (!health_is_unreadable(k, record))
        return true;
    ((struct search *)ctx)->record = *record;
    return false;
}

/* If this step finds none, the next tick goes on. */
static void next_chunk(struct search *s)
{
    struct chunk_keeper *k = s->keeper;
    INVARIANT(!s->awaited);
    s->record.id = 0;
    if (record_scan_step(k, &s->scan, take_unreadable, s))
        s->next_ns = keeper_now(k) + (k->options.failover_ns / 2 << (s->postponed ? 0 : s->passes));
    if (!s->record.id)
        return;
    s->finds.count = s->store = 0;
    s->finds.object = s->object = 0;
    ask_disks(s);
    s->awaited += list_store(s);
}

void search_tick(struct chunk_keeper *k)
{
    struct search *s = k->search;
    if (!s || s->awaited)
        return;
    if (!s->scan.runs && (!s->passes || keeper_now(k) >= s->next_ns)) {
        s->scan.runs = true;
        s->passes = s->postponed ? 1 : s->passes + (s->passes <= DOUBLINGS);
        s->postponed = false;
    }
    if (s->scan.runs)
        next_chunk(s);
}

void search_again(struct chunk_keeper *k)
{
    if (!k->search)
        k->search = zalloc(sizeof *k->search);
    k->search->keeper = k;
    k->search->passes = 0;
}

void search_store_recovered(struct chunk_keeper *k)
{
    if (!k->search || !k->search->unanswered)
        return;
    k->search->unanswered = false;
    search_again(k); /* SE6 */
}

bool search_is_pending(const struct chunk_keeper *k)
{
    const struct search *s = k->search;
    return s && (!s->passes || s->postponed || (s->passes == 1 && s->scan.runs));
}

void search_end(struct chunk_keeper *k)
{
    struct search *s = k->search;
    if (!s)
        return;
    for (uint32_t i = 0; i < s->finder_count; i++)
        chunk_call_cancel(&k->client, &s->finders[i].call);
    bucket_cancel(k->options.site.buckets, &s->call);
    free(s->finders);
    free(s);
    k->search = NULL;
}
