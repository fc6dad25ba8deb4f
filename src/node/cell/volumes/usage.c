/* SPDX-License-Identifier: MIT
 *
 * usage.c: see usage.h. A client may be connected to several replicas, and PBFT replicas all have
 * the same locks. So a session gets its best row, and the locks that one replica has of it.
 */
#include "node/cell/volumes/usage.h"

#include <stdlib.h>
#include <string.h>

#include "io/control/refusal.h"
#include "io/json.h"
#include "node/cell/ask.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/report_json.h"

#define ANSWER_BYTES_MAX (WIRE_TEXT_MAX / 2)
#define WAITERS_MAX      64u /* whose holders are sought: each is compared with every lock */

json_t *usage_answer(struct usage_report *report)
{
    report->omitted_clients.known = true;
    report->omitted_locks.known = report->locks.known;
    for (;;) {
        json_t *answer = REPORT_WRITE(usage_report, report);
        json_object_set_new(answer, "ok", json_true());
        if (json_dumpb(answer, NULL, 0, JSON_COMPACT) <= ANSWER_BYTES_MAX)
            return answer;
        json_decref(answer);
        const bool of_locks = report->locks.count > report->clients.count;
        size_t *count = of_locks ? &report->locks.count : &report->clients.count;
        INVARIANT(*count > 0);
        const size_t omitted = (*count + 3) / 4;
        (of_locks ? &report->omitted_locks : &report->omitted_clients)->n += omitted;
        *count -= omitted;
    }
}

static bool ends_before(const struct lock_report *lock, const struct lock_report *other)
{
    return lock->end.known && lock->end.n < other->start.n;
}

static bool blocks(const struct lock_report *held, const struct lock_report *waiter)
{
    return held->inode.n == waiter->inode.n &&
           (held->kind.is == LOCKED_BY_DELEGATION ||
            (held->kind.is == waiter->kind.is && (held->exclusive.yes || waiter->exclusive.yes) &&
             !ends_before(held, waiter) && !ends_before(waiter, held)));
}

enum lock_rank usage_lock_rank(const struct lock_report *lock, const struct usage_report *listed)
{
    if (lock->waiting.yes)
        return RANK_WAITS;
    for (size_t i = 0;
         i < listed->locks.count && i < WAITERS_MAX && listed->locks.at[i].waiting.yes; i++)
        if (blocks(lock, &listed->locks.at[i]))
            return RANK_BLOCKS;
    return RANK_OTHER;
}

/* --- merging --- */

struct merge {
    struct arena *arena;
    struct usage_report *all;
    struct hash_table sessions; /* of merged_session */
};

struct merged_session {
    struct bytes id;
    size_t row;          /* in all->clients, plus 1; 0: it has none */
    uint32_t locks_from; /* the node; 0: none yet */
};
#define BY_SESSION ((struct hash_shape){HASH_TEXT, sizeof(struct merged_session)})

static struct merged_session *session_of(struct merge *merge, const char *id)
{
    const struct bytes key = bytes_from(or_empty(id));
    return hash_add(&merge->sessions, BY_SESSION, &key, NULL);
}

static bool is_better(const struct client_report *row, const struct client_report *than)
{
    if (row->state.is != than->state.is)
        return row->state.is < than->state.is;
    return !row->machine != !than->machine ? row->machine != NULL
                                           : row->heard_ms.n < than->heard_ms.n;
}

/* A client without a known session is taken from the first node that has its machine. */
static bool has_machine(const struct usage_report *all, size_t count,
                        const struct client_report *client)
{
    for (size_t i = 0; i < count; i++)
        if (!all->clients.at[i].session &&
            strcmp(or_empty(all->clients.at[i].machine), or_empty(client->machine)) == 0)
            return true;
    return false;
}

static void merge_client(struct merge *merge, const struct client_report *client, size_t earlier)
{
    struct usage_report *all = merge->all;
    struct merged_session *session = client->session ? session_of(merge, client->session) : NULL;
    if (session && session->row) {
        struct client_report *row = &all->clients.at[session->row - 1];
        const bool unlisted = row->unlisted_locks || client->unlisted_locks;
        *row = is_better(client, row) ? *client : *row;
        row->unlisted_locks = unlisted;
    } else if (session || !has_machine(all, earlier, client)) {
        *ADD_ROW(merge->arena, all->clients) = *client;
        if (session)
            session->row = all->clients.count;
    }
}

static void merge_node(struct merge *merge, uint32_t node, const struct usage_report *part)
{
    struct usage_report *all = merge->all;
    const size_t earlier = all->clients.count;
    EACH_ROW (client, part->clients)
        merge_client(merge, client, earlier);
    EACH_ROW (lock, part->locks) {
        struct merged_session *session = session_of(merge, lock->session);
        session->locks_from = session->locks_from ? session->locks_from : node;
        if (session->locks_from == node)
            *ADD_ROW(merge->arena, all->locks) = *lock;
    }
    if (part->omitted_clients.n > all->omitted_clients.n)
        all->omitted_clients = part->omitted_clients;
    if (part->omitted_locks.n > all->omitted_locks.n)
        all->omitted_locks = part->omitted_locks;
}

static void name_holders(struct merge *merge)
{
    EACH_ROW (lock, merge->all->locks) {
        const size_t row = session_of(merge, lock->session)->row;
        lock->machine = row ? merge->all->clients.at[row - 1].machine : NULL;
        lock->mount_point = row ? merge->all->clients.at[row - 1].mount_point : NULL;
    }
}

static int compare_clients(const void *left, const void *right)
{
    const struct client_report *a = left, *b = right;
    int order = strcmp(or_empty(a->machine), or_empty(b->machine));
    order = order ? order : strcmp(or_empty(a->mount_point), or_empty(b->mount_point));
    return order ? order : strcmp(or_empty(a->session), or_empty(b->session));
}

static int compare_locks(const void *left, const void *right)
{
    const struct lock_report *a = left, *b = right;
    int order = strcmp(or_empty(a->path), or_empty(b->path));
    order = order ? order : (a->start.n > b->start.n) - (a->start.n < b->start.n);
    return order ? order : strcmp(or_empty(a->session), or_empty(b->session));
}

static void sort_locks(struct usage_report *all, struct arena *arena)
{
    struct usage_report ranked = {.locks.known = all->locks.known};
    if (all->locks.count)
        qsort(all->locks.at, all->locks.count, sizeof *all->locks.at, compare_locks);
    for (enum lock_rank rank = 0; rank < LOCK_RANKS; rank++)
        EACH_ROW (lock, all->locks)
            if (usage_lock_rank(lock, &ranked) == rank)
                *ADD_ROW(arena, ranked.locks) = *lock;
    all->locks = ranked.locks;
}

/* --- the request --- */

static const char *excuse_of(struct cell *cell, const struct gathered *one, struct arena *arena)
{
    const struct cell_node *node = cell_node(cell, one->node);
    const char *name = node ? node->record.name : "a former node";
    if (one->err != OK)
        return report_text(arena, "%s does not answer", name);
    return report_text(arena, "%s refuses: %.200s", name,
                       or_empty(json_get_string(one->answer, "error")));
}

static void gathered(void *ctx, const struct call_set *set)
{
    LOCAL_ARENA(arena);
    struct ask *ask = ctx;
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    struct usage_report all = {.volume = volume->record.name,
                               .stateless = flag_of(volume->contract.server == SERVER_STATELESS ||
                                                    contract_traits(&volume->contract)->byzantine),
                               .clients.known = true,
                               .locks.known = json_get_true(ask->json, "locks"),
                               .unasked.known = true};
    struct merge merge = {.arena = &arena, .all = &all};
    for (const struct gathered *one = set->of; one < set->of + set->count; one++)
        if (json_get_true(one->answer, "ok"))
            merge_node(&merge, one->node, REPORT_OF(usage_report, one->answer, &arena));
        else
            *ADD_ROW(&arena, all.unasked) = excuse_of(ask->cell, one, &arena);
    name_holders(&merge);
    hash_free(&merge.sessions);
    if (all.clients.count)
        qsort(all.clients.at, all.clients.count, sizeof *all.clients.at, compare_clients);
    sort_locks(&all, &arena);
    ask_finish(ask, usage_answer(&all));
}

void request_volume_usage(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    struct call_set nodes = {.count = 0};
    char uuid[33];
    if (!volume)
        return;
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        call_set_add(&nodes, volume->record.replicas[i], USAGE_HERE_MS);
    for (uint32_t i = 0; i < volume->view.count; i++)
        call_set_add(&nodes, volume->view.members[i], USAGE_HERE_MS);
    record_uuid_print(volume->record.identity.uuid, uuid);
    call_nodes(ask->cell, &nodes,
               json_pack("{s:s, s:s, s:b}", "request", "volume-usage-here", "volume", uuid, "locks",
                         json_get_true(ask->json, "locks")),
               gathered, ask);
}
