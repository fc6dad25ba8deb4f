/* SPDX-License-Identifier: MIT
 *
 * extras.c: see extras.h.
 *
 * Invariants
 *   XL1  An extra lease conflicts with no other lease, and with no prepared transaction.
 *   XL2  It is exclusive only when a change could be committed (client_leases.c, H3), and under J5
 *        and J6 of write_back.c.
 *   XL3  The reply waits until its extra objects are committed. A directory's inode is as new as
 *        the last removal of a name in it.
 *   XL4  Extra leases never fill the lease table, and their objects have BYTES_MAX at most.
 */
#include "core/replica/clients/extras.h"

#include <string.h>

#include "core/fs/dir.h"
#include "core/replica/clients/private.h"

#define BYTES_MAX    (256u << 10)
#define OBJECT_BYTES 40u /* on the wire, without the value */

bool extras_allowed(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    return call->kind == CALL_LEADER && call->clients->server == &server_stateful &&
           !op->cred.walks && !call_is_confined(call) && op->ino < FS_VERSIONS_INO &&
           !contract_reads_any(&call->clients->contract);
}

/* XL3 */
static void rest_on(struct call *call, struct stamp stamp)
{
    if (stamp_less(call->recorded, stamp))
        call->recorded = stamp;
}

/* XL2 */
bool extras_prepare_exclusive(struct extras *extras)
{
    struct call *call = extras->call;
    struct clients *c = call->clients;
    INVARIANT(!c->lessees.soft && !call->sequence);
    if (!call->able || !has_least(c) || c->group->yields || c->group->stopping || c->away_count ||
        clients_owe_leases(c) || transactions_gather(c) || !write_back_record(c, extras->session))
        return false;
    rest_on(call, store_last_stamp(c->store));
    return true;
}

/* --- reading --- */

/* Room for one more item. It doubles whenever the count reaches a power of two. */
static void *extend(struct call *call, void *items, uint32_t count, size_t size)
{
    if (count & (count - 1))
        return items;
    void *larger = arena_alloc(&call->request.ws.arena, size * (count ? 2 * count : 1));
    return count ? memcpy(larger, items, size * count) : larger;
}

static struct ws_found copy_of(struct call *call, struct object_key key,
                               struct object_version version)
{
    version.value.data = arena_copy(&call->request.ws.arena, version.value.data, version.value.len);
    return (struct ws_found){key, version};
}

static bool read_inode(const struct call *call, uint64_t ino, struct object_version *out)
{
    return store_get(call->clients->store, key_inode(ino), STAMP_MAX, out) == OK && out->present;
}

bool extras_read_directory(struct call *call, uint64_t ino, struct inode *out)
{
    struct object_version version;
    return read_inode(call, ino, &version) &&
           inode_decode(&call->request.ws.arena, ino, version.value, out) == OK &&
           inode_is_dir(out);
}

struct reading {
    struct call *call;
    struct buckets *out;
    uint32_t most;
};

static bool read_bucket(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct reading *reading = ctx;
    struct buckets *out = reading->out;
    if (out->count == reading->most) {
        out->range.to = key->sub - 1;
        return false;
    }
    out->found = extend(reading->call, out->found, out->count, sizeof *out->found);
    out->found[out->count++] = copy_of(reading->call, *key, *version);
    return true;
}

bool extras_read_names(struct call *call, struct tree_position from, uint32_t most,
                       struct buckets *out)
{
    struct reading reading = {call, out, most};
    INVARIANT(most > 0);
    *out = (struct buckets){.range = {OBJECT_DIRENT, from.dir, from.hash, UINT64_MAX, 0}};
    return bound_leases_list(call, from.dir) &&
           store_scan(call->clients->store, OBJECT_DIRENT, from.dir, from.hash, UINT64_MAX,
                      STAMP_MAX, read_bucket, &reading) == OK;
}

/* --- granting --- */

struct grant *extras_grant(const struct clients *c, const struct session *session, uint64_t ino)
{
    const struct granted *inode = grants_find(&c->leases.grants, ino);
    return inode ? grant_find(inode, session) : NULL;
}

bool extras_conflict(const struct extras *extras, uint64_t ino, bool exclusive)
{
    const struct granted *inode = grants_find(&extras->call->clients->leases.grants, ino);
    for (const struct grant *grant = inode ? inode->first : NULL; grant; grant = grant->next)
        if (grant->session != extras->session && (exclusive || grant->exclusive))
            return true;
    return write_back_misses(extras->call, ino);
}

/* XL4 */
static bool has_room(const struct extras *extras, uint32_t count, size_t bytes)
{
    return extras->object_count + count <= WIRE_OBJECTS_MAX &&
           extras->bytes + (size_t)count * OBJECT_BYTES + bytes <= BYTES_MAX;
}

static void add_object(struct extras *extras, struct ws_found object)
{
    INVARIANT(has_room(extras, 1, object.version.value.len));
    extras->objects = extend(extras->call, extras->objects, extras->object_count, sizeof object);
    extras->objects[extras->object_count++] = object;
    extras->bytes += OBJECT_BYTES + object.version.value.len;
    rest_on(extras->call, object.version.stamp);
}

static struct grant *new_grant(const struct call *call, struct session *session, uint64_t ino)
{
    struct clients *c = call->clients;
    struct grants *grants = &c->leases.grants;
    if (session->held_grants.count + 1 >= c->leases.most || grants->count + 1 >= c->leases.most_all)
        return NULL; /* XL4 */
    struct grant *grant = client_leases_grant(call, session, grants_need(grants, ino));
    grant->prefetched = true;
    return grant;
}

struct grant *extras_add_inode(struct extras *extras, uint64_t ino, bool exclusive)
{
    struct call *call = extras->call;
    struct clients *c = call->clients;
    struct grant *grant = extras_grant(c, extras->session, ino);
    struct object_version version;
    INVARIANT(call->phase == CALL_EXECUTING); /* H6 */
    if ((grant && grant->number) || extras_conflict(extras, ino, exclusive) ||
        prepared_bars(c, ino, exclusive))
        return NULL; /* XL1 */
    if (!bound_leases_cover(call, ino) || (exclusive && !bound_leases_exclude(call, ino)))
        return NULL;
    if (!read_inode(call, ino, &version) || !has_room(extras, 1, version.value.len))
        return NULL;
    grant = grant ? grant : new_grant(call, extras->session, ino);
    if (!grant)
        return NULL;
    add_object(extras, copy_of(call, key_inode(ino), version));
    if (exclusive && !grant->exclusive) {
        INVARIANT(extras->session->write_back.ahead); /* XL2 */
        footprint_add_lease(call, grant);
        grant->prefetched = true;
    }
    if (exclusive)
        grant_written(grant, call->order);
    if (exclusive || grant_confirm(grant, call->order)) {
        extras->exclusive = extend(call, extras->exclusive, extras->exclusive_count, sizeof ino);
        extras->exclusive[extras->exclusive_count++] = ino;
        rest_on(call, store_last_stamp(c->store)); /* J5 */
    }
    return grant;
}

bool extras_add_names(struct extras *extras, const struct buckets *buckets)
{
    struct call *call = extras->call;
    const struct grant *grant = extras_grant(call->clients, extras->session, buckets->range.ino);
    struct object_version directory;
    size_t bytes = 0;
    for (uint32_t i = 0; i < buckets->count; i++)
        bytes += buckets->found[i].version.value.len;
    if (!grant || grant->number || !has_room(extras, buckets->count, bytes) ||
        extras->range_count == WIRE_OBJECTS_MAX ||
        !read_inode(call, buckets->range.ino, &directory))
        return false;
    rest_on(call, directory.stamp);
    for (uint32_t i = 0; i < buckets->count; i++)
        add_object(extras, buckets->found[i]);
    extras->ranges = extend(call, extras->ranges, extras->range_count, sizeof *extras->ranges);
    extras->ranges[extras->range_count++] = buckets->range;
    return true;
}

struct message_prefetch *extras_attach(struct extras *extras)
{
    struct call *call = extras->call;
    struct message_prefetch *prefetch = arena_alloc(&call->request.ws.arena, sizeof *prefetch);
    INVARIANT(call->lease.known && !call->lease.prefetch);
    *prefetch = (struct message_prefetch){.objects = extras->objects,
                                          .ranges = extras->ranges,
                                          .exclusive = extras->exclusive,
                                          .object_count = extras->object_count,
                                          .range_count = extras->range_count,
                                          .exclusive_count = extras->exclusive_count};
    call->lease.prefetch = prefetch;
    return prefetch;
}
