/* SPDX-License-Identifier: MIT
 *
 * lease_ahead.c: whoever removes one name after another has changed none of these files before, so
 * it has no exclusive leases on them (write_back.c), and each removal would wait for the replicas.
 *
 * Law
 *   H7  With the first removal that waits come exclusive leases on the files whose names are next
 *       in the directory, in the order in which it is listed.
 *   H8  Only where the session has a lease already, and nobody else. It may have an exclusive one:
 *       whoever has more files than it remembers does not know any more.
 *   H9  Who takes away a second name of a directory, and has made none there in between, is taken
 *       to go on. Then others are asked for their leases on twice as many files, so that they are
 *       free when it comes to them; and the session gets one on those of which nobody has any.
 */
#include "core/fs/dir.h"
#include "core/replica/clients/private.h"

struct ahead {
    struct call *call;
    const struct session *session;
    struct ws_found *out;
    uint32_t count, names, most;
    bool again; /* H9 */
};

/* H8. */
static bool is_its_own(const struct ahead *f, uint64_t ino)
{
    const struct granted *inode = grants_find(&f->call->clients->leases.grants, ino);
    const struct grant *grant = inode ? inode->first : NULL;
    if (!grant)
        return f->again && !inode;
    return !grant->next && grant->session == f->session && !grant->number && !inode->wanted;
}

static void take(struct ahead *f, uint64_t ino, struct tree_position name)
{
    struct arena *arena = &f->call->request.ws.arena;
    struct ws_found found = {.key = {OBJECT_INODE, ino, 0}};
    if (!bound_leases_exclude(f->call, ino))
        return;
    paths_note_supplied(f->call, ino, name);
    if (f->again)
        client_leases_ask_ahead(f->call->clients, f->session, ino);
    if (f->count == LEASES_AHEAD || !is_its_own(f, ino) ||
        store_get(f->call->clients->store, found.key, STAMP_MAX, &found.version) != OK ||
        !found.version.present)
        return;
    struct bytes value = found.version.value;
    found.version.value.data = arena_copy(arena, value.data, value.len);
    f->out[f->count++] = found;
}

static bool next_names(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct ahead *f = ctx;
    struct dir_bucket bucket;
    const struct tree_position name = {key->ino, key->sub};
    if (bucket_decode(&f->call->request.ws.arena, version->value, &bucket) != OK)
        return false;
    for (uint32_t i = 0; i < bucket.count && f->names < f->most; i++, f->names++)
        take(f, bucket.entries[i].ino, name);
    return f->names < f->most;
}

/* H9. */
static bool goes_on(struct session *session, const struct fs_op *op)
{
    bool again = session->removes_in == op->ino;
    if (op->code == FS_UNLINK)
        session->removes_in = op->ino;
    else if (again || session->removes_in == op->ino2)
        session->removes_in = 0;
    return again;
}

uint32_t lease_ahead(struct call *call, struct session *session, struct ws_found out[LEASES_AHEAD])
{
    const struct fs_op *op = &call->request.op;
    struct ahead f = {.call = call, .session = session, .out = out, .most = LEASES_AHEAD};
    f.again = goes_on(session, op);
    if (op->code != FS_UNLINK || !call->able || call->sequence || !bound_leases_list(call, op->ino))
        return 0;
    f.most *= f.again ? 2 : 1;
    uint64_t from = name_hash(replica_volume(call->clients->replica), op->name);
    enum err err = store_scan(call->clients->store, OBJECT_DIRENT, op->ino, from, UINT64_MAX,
                              STAMP_MAX, next_names, &f);
    client_leases_asked(call->clients);
    if (f.count)
        MARK(removals_foreseen);
    return err == OK ? f.count : 0;
}
