/* SPDX-License-Identifier: MIT
 *
 * removed_names.c: see removed_names.h. All bits of a name lie in one block of the filter, and each
 * block is an object, so a removal costs one small write. The scope and each block begin with
 * `since`.
 */
#include <string.h>

#include "core/replica/clients/private.h"

#define FILTER_MARKS  UINT64_C(0xffffff00) /* the slots of the blocks */
#define FILTER_BLOCKS 64u
#define FILTER_BITS   2048u /* of a block */
#define FILTER_HASHES 5u
#define SCOPE_MARK    (FILTER_MARKS + FILTER_BLOCKS)

STATIC_ASSERT(NAME_SCOPE_BYTES <= OBJECT_VALUE_MAX, "a scope fits into an object");

/* --- the scope --- */

void removed_names_forget(struct clients *c, struct session *session)
{
    struct removed_names *names = &session->removed_names;
    struct session **link = &c->tracked;
    if (!names->since)
        return;
    for (; *link != session; link = &(*link)->removed_names.next)
        INVARIANT(*link != NULL);
    *link = names->next;
    range_set_free(&names->scope);
    *names = (struct removed_names){0};
}

void removed_names_load(struct clients *c, struct session *session, uint64_t slot,
                        struct bytes value)
{
    struct removed_names *names = &session->removed_names;
    struct cursor cur = cursor_over(value.data, value.len);
    if (slot != SCOPE_MARK)
        return;
    removed_names_forget(c, session);
    const uint64_t since = get_u64(&cur);
    if (cur.bad || !since)
        return;
    *names = (struct removed_names){.since = since, .last_late = UINT64_MAX, .next = c->tracked};
    c->tracked = session;
    if (!range_set_cover_encoded(&names->scope, (struct bytes){cur.at, cursor_left(&cur)}))
        range_set_cover_range(&names->scope, (struct set_range){0, UINT64_MAX});
}

/* The session's scope with `more`, which is freed. An empty scope needs no tracking. */
static struct write widened(const struct session *session, uint64_t since, struct range_set more,
                            uint8_t value[NAME_SCOPE_BYTES])
{
    struct cursor cur = cursor_over(value, NAME_SCOPE_BYTES);
    INVARIANT(since != 0);
    range_set_cover_set(&more, &session->removed_names.scope);
    put_u64(&cur, more.count ? since : 0);
    const size_t size = sizeof since + range_set_encode(&more, value + sizeof since).len;
    range_set_free(&more);
    return (struct write){
        .action = WRITE_PUT, .key = session_key(session->id, SCOPE_MARK), .value = {value, size}};
}

/* RN1: changes from before an earlier suspension may still be unsent. */
struct write removed_names_begin(struct session *session, uint64_t generation,
                                 uint8_t value[NAME_SCOPE_BYTES])
{
    const uint64_t since = session->removed_names.since;
    INVARIANT(since < generation);
    return widened(session, since ? since : generation, footprint_leases(session), value);
}

static bool commit_scope(struct clients *c, struct session *session, struct write write)
{
    INVARIANT(session->removed_names.since);
    if (replica_commit(c->replica, &(struct write_set){&write, 1}, true) != OK)
        return false;
    removed_names_load(c, session, write.key.sub, write.value);
    return true;
}

/* RN1 */
void removed_names_renewed(struct clients *c, struct session *session,
                           const struct message_behind *behind)
{
    struct removed_names *names = &session->removed_names;
    const struct write none = {.action = WRITE_PUT, .key = session_key(session->id, SCOPE_MARK)};
    if (!names->since)
        return;
    if (names->last_late > behind->sequence)
        names->last_late = behind->sequence;
    const bool replayed = !names->last_late || behind->first > names->last_late;
    if (replayed && clients_may_record(c) && commit_scope(c, session, none))
        c->group->ops->recorded(c->group);
}

/* RN2. A client numbers new inodes in ascending order, so one record serves all that follow. */
static bool record_directory(const struct call *call, struct session *session)
{
    const struct removed_names *names = &session->removed_names;
    const struct ino_range loan = session->write_back.loan;
    const uint64_t ino = call->request.op.new_ino;
    if (call->replay == REPLAY_NONE || call->request.op.code != FS_MKDIR ||
        range_set_has(&names->scope, ino))
        return true;
    uint8_t value[NAME_SCOPE_BYTES] = {0};
    struct range_set created = {0};
    const bool lent = ino >= loan.from && ino < loan.to;
    range_set_cover_range(&created, (struct set_range){ino, lent ? loan.to - 1 : ino});
    return commit_scope(call->clients, session, widened(session, names->since, created, value));
}

/* --- the filter --- */

struct filter_block {
    uint8_t since[8], bits[FILTER_BITS / 8];
};

/* The blocks of one session that one change uses. */
struct filter {
    struct call *call;
    const struct session *session;
    uint64_t loaded, changed; /* one bit for each block */
    struct filter_block *blocks;
};

STATIC_ASSERT(FILTER_BLOCKS <= 64, "a mask has a bit for each block");

/* RN4: a block that cannot be read has every name. */
static void load_block(struct filter *filter, uint64_t number)
{
    struct filter_block *block = memset(&filter->blocks[number], 0, sizeof *block);
    struct cursor cur = cursor_over(block->since, sizeof block->since);
    const struct object_key key = session_key(filter->session->id, FILTER_MARKS + number);
    struct object_version stored;
    put_u64(&cur, filter->session->removed_names.since);
    if (store_get(filter->call->clients->store, key, STAMP_MAX, &stored) != OK ||
        (stored.present && stored.value.len != sizeof *block))
        memset(block->bits, UINT8_MAX, sizeof block->bits);
    else if (stored.present && memcmp(stored.value.data, block->since, sizeof block->since) == 0)
        memcpy(block, stored.value.data, sizeof *block); /* RN5 */
    filter->loaded |= UINT64_C(1) << number;
}

/* Where the bits of a name are. Its block is loaded. */
struct position {
    uint64_t block;
    uint32_t bits[FILTER_HASHES];
};

static struct position locate(struct filter *filter, const struct object_key *name)
{
    uint8_t text[16] = {0};
    struct cursor cur = cursor_over(text, sizeof text);
    INVARIANT(name->kind == OBJECT_DIRENT);
    put_u64(&cur, name->ino);
    put_u64(&cur, name->sub);
    uint64_t hash = checksum64(text, sizeof text, 0);
    struct position at = {.block = hash % FILTER_BLOCKS};
    hash /= FILTER_BLOCKS;
    for (uint32_t i = 0; i < FILTER_HASHES; i++, hash /= FILTER_BITS)
        at.bits[i] = (uint32_t)(hash % FILTER_BITS);
    if (!(filter->loaded >> at.block & 1))
        load_block(filter, at.block);
    return at;
}

static bool has(const struct filter *filter, struct position at)
{
    for (uint32_t i = 0; i < FILTER_HASHES; i++)
        if (!(filter->blocks[at.block].bits[at.bits[i] / 8] >> at.bits[i] % 8 & 1))
            return false;
    return true;
}

static bool add_if_removed(void *ctx, const struct ws_found *object)
{
    struct filter *filter = ctx;
    struct object_version before;
    if (object->key.kind != OBJECT_DIRENT ||
        !range_set_has(&filter->session->removed_names.scope, object->key.ino) ||
        (object->version.present && !ws_supplied(&filter->call->request.ws, object->key, &before)))
        return true;
    const struct position at = locate(filter, &object->key);
    if (!has(filter, at))
        filter->changed |= UINT64_C(1) << at.block;
    for (uint32_t i = 0; i < FILTER_HASHES; i++)
        filter->blocks[at.block].bits[at.bits[i] / 8] |= (uint8_t)(1u << at.bits[i] % 8);
    INVARIANT(has(filter, at)); /* RN4 */
    return true;
}

static bool add_if_absent(void *ctx, const struct ws_found *object)
{
    return object->version.present || add_if_removed(ctx, object);
}

/* RN3 */
static bool record_removals(struct call *call, const struct session *session)
{
    struct filter_block blocks[FILTER_BLOCKS];
    struct write writes[FILTER_BLOCKS];
    struct filter filter = {.call = call, .session = session, .blocks = blocks};
    struct write_set all = {writes, 0};
    ws_each_object(&call->request.ws, true, add_if_removed, &filter);
    if (call->request.op.work) /* its validation repeats the transaction's reads */
        ws_each_object(&call->request.ws, false, add_if_absent, &filter);
    if (!filter.changed)
        return true;
    MARK(removed_name_recorded);
    for (uint64_t i = 0; i < FILTER_BLOCKS; i++)
        if (filter.changed >> i & 1)
            writes[all.count++] =
                (struct write){.action = WRITE_PUT,
                               .key = session_key(session->id, FILTER_MARKS + i),
                               .value = {(const uint8_t *)&blocks[i], sizeof *blocks}};
    return replica_commit(call->clients->replica, &all, true) == OK;
}

bool removed_names_record(struct call *call)
{
    struct session *own = NULL;
    for (struct session *one = call->clients->tracked; one; one = one->removed_names.next) {
        INVARIANT(one->removed_names.since);
        if (one->id == call->session)
            own = one;
        else if (!record_removals(call, one))
            return false;
    }
    return !own || record_directory(call, own);
}

static bool was_not_removed(void *ctx, const struct ws_found *object)
{
    return object->key.kind != OBJECT_DIRENT || !has(ctx, locate(ctx, &object->key));
}

bool removed_names_conflict(struct call *call)
{
    struct filter_block blocks[FILTER_BLOCKS];
    const struct session *session = session_find(call->clients, call->session);
    struct filter filter = {.call = call, .session = session, .blocks = blocks};
    INVARIANT(call->replay == REPLAY_IF_UNCHANGED);
    return session && session->removed_names.since && !MUTANT(removed_name_ignored) &&
           !ws_each_object(&call->request.ws, true, was_not_removed, &filter);
}
