/* SPDX-License-Identifier: MIT
 *
 * passes.c: see passes.h.
 */
#include "core/replica/clients/passes.h"

#include "core/base/mutants_bound.h"
#include "core/contract/traits.h"
#include "core/fs/perm.h"
#include "core/replica/clients/private.h"

#define PASSES_MAX (2 * PATHS_DEPTH_MAX) /* of a session */
#define PASSES_ALL (1u << 20)            /* beyond that, each session gets only an equal share */

/* A directory, and a call that waits to close it. */
struct awaited {
    uint64_t dir;
    const struct call *call;
};

static const struct hash_shape by_ino = {sizeof(uint64_t), sizeof(uint64_t)};
static const struct hash_shape by_dir = {sizeof(uint64_t), sizeof(struct awaited)};

bool passes_apply(const struct clients *c)
{
    return c->server == &server_stateful && !c->lessees.soft && !c->host &&
           !contract_traits(&c->contract)->optimistic && !contract_reads_any(&c->contract);
}

bool passes_may_search(const struct fs_cred *user, const struct inode *dir)
{
    return dir->uid == user->uid || perm_evaluate(user, dir, PERM_X) == OK;
}

static bool has_pass(const struct session *session, uint64_t dir)
{
    return hash_find(&session->bound.passes, by_ino, &dir) != NULL;
}

void passes_clear(struct clients *c, struct session *session)
{
    c->passes.holders -= session->bound.passes.count > 0;
    c->passes.count -= session->bound.passes.count;
    hash_free(&session->bound.passes);
}

/* --- giving --- */

static bool read_directory(struct clients *c, struct arena *arena, uint64_t ino, struct inode *out)
{
    struct object_version version;
    return store_get(c->store, key_inode(ino), STAMP_MAX, &version) == OK && version.present &&
           inode_decode(arena, ino, version.value, out) == OK && inode_is_dir(out);
}

/* PP3 */
static bool is_barred(struct clients *c, uint64_t dir)
{
    return prepared_bars(c, dir, false) || hash_find(&c->passes.awaited, by_dir, &dir);
}

/* PP4 */
static uint32_t most_passes(const struct clients *c)
{
    const uint32_t share = PASSES_ALL / (c->passes.holders + 1);
    return c->passes.count >= PASSES_ALL && share < PASSES_MAX ? share : PASSES_MAX;
}

/* Adds passes from `dir` upwards. False: the last ones lack those above them. */
static bool climb(struct clients *c, struct session *session, uint64_t dir, struct arena *scratch)
{
    struct hash_table *passes = &session->bound.passes;
    const uint32_t had = passes->count, most = most_passes(c);
    for (;;) {
        const uint64_t *pass = hash_find(passes, by_ino, &dir);
        struct inode inode;
        if (pass) /* one of this climb means that the parents form a ring */
            return pass < (const uint64_t *)passes->entries + had;
        arena_reset(scratch);
        if (passes->count - had == PATHS_DEPTH_MAX || passes->count == most || is_barred(c, dir) ||
            !read_directory(c, scratch, dir, &inode) ||
            !passes_may_search(&session->bound.user.cred, &inode))
            return false;
        hash_add(passes, by_ino, &dir, NULL);
        if (dir == FS_ROOT_INO)
            return true;
        dir = inode.parent;
    }
}

static bool take(struct clients *c, struct session *session, uint64_t dir)
{
    struct hash_table *passes = &session->bound.passes;
    const uint32_t had = passes->count;
    struct arena scratch;
    if (had >= most_passes(c))
        bound_withdraw(c, session);
    if (session->bound.is_withdrawing)
        return false;
    if (has_pass(session, dir))
        return true;
    arena_init(&scratch);
    const bool taken = climb(c, session, dir, &scratch);
    arena_free(&scratch);
    while (!taken && passes->count > had) { /* PP1 */
        const uint64_t last = ((const uint64_t *)passes->entries)[passes->count - 1];
        hash_remove(passes, by_ino, &last);
    }
    if (!passes->count)
        hash_free(passes);
    c->passes.holders += !had && passes->count;
    c->passes.count += passes->count - had;
    return taken;
}

bool passes_take(const struct call *call, uint64_t dir)
{
    struct session *session = passes_apply(call->clients) ? bound_session_of(call) : NULL;
    return session && take(call->clients, session, dir);
}

/* --- closings --- */

struct looking {
    struct call *call;
    struct arena scratch;
    bool waits;
    bool gave; /* a pass, for a directory that the same writes may close */
};

static bool is_alike(const struct inode *a, const struct inode *b)
{
    const struct bytes x = a->acl_access, y = b->acl_access;
    return a->mode == b->mode && a->uid == b->uid && a->gid == b->gid && a->parent == b->parent &&
           x.len == y.len && (!x.len || memcmp(x.data, y.data, x.len) == 0);
}

static bool keeps_pass(struct looking *l, struct session *session, const struct inode *dir)
{
    const uint32_t had = session->bound.passes.count;
    const bool keeps = passes_may_search(&session->bound.user.cred, dir) &&
                       take(l->call->clients, session, dir->parent);
    l->gave |= session->bound.passes.count > had;
    return keeps || MUTANT(pass_outlives_closing);
}

static bool hinders(const struct session *session, const struct call *call, uint64_t dir)
{
    return session->bound.is_withdrawing && session->id != call->session &&
           has_pass(session, dir) && bound_holds(call->clients, session);
}

static void look_at_sessions(struct looking *l, const struct inode *dir)
{
    struct clients *c = l->call->clients;
    struct session *session;
    RB_FOREACH(session, sessions, &c->sessions)
    {
        if (!has_pass(session, dir->ino) || keeps_pass(l, session, dir))
            continue;
        bound_withdraw(c, session);
        bound_go_on(c, session);
        if (!hinders(session, l->call, dir->ino))
            continue;
        ((struct awaited *)hash_add(&c->passes.awaited, by_dir, &dir->ino, NULL))->call = l->call;
        l->waits = true;
    }
}

static bool look_at(void *ctx, const struct ws_found *object)
{
    struct looking *l = ctx;
    struct clients *c = l->call->clients;
    struct inode is, was;
    if (object->key.kind != OBJECT_INODE || !object->version.present)
        return true;
    arena_reset(&l->scratch);
    if (inode_decode(&l->scratch, object->key.ino, object->version.value, &is) != OK ||
        !inode_is_dir(&is))
        return true;
    /* A new directory may have the number of a removed one, whose passes are still there. */
    const bool is_new = !read_directory(c, &l->scratch, is.ino, &was);
    if (is_new ? MUTANT(number_inherits_rights) : is_alike(&is, &was))
        return true;
    confinement_note_directory(c, is_new ? NULL : &was, &is);
    if (c->passes.holders)
        look_at_sessions(l, &is);
    return true;
}

/* PP2. With the key `lease`, a promise may last longer than the hold. */
static uint64_t longest_wait(const struct call *call)
{
    const struct clients *c = call->clients;
    const uint64_t promise = c->timing.lease + c->timing.lease / 4;
    if (call_is_written_back(call))
        return c->timing.failover / 2;
    return promise > bound_hold_ns(c) ? promise : bound_hold_ns(c);
}

bool passes_delay(struct call *call, struct workspace *ws)
{
    struct clients *c = call->clients;
    struct looking l = {.call = call};
    if (!c->passes.holders && !c->paths.coverings.count)
        return false;
    arena_init(&l.scratch);
    do {
        l.gave = false;
        ws_each_object(ws, true, look_at, &l);
    } while (l.gave);
    arena_free(&l.scratch);
    if (l.waits && !call->closing_until_ns)
        call->closing_until_ns = now_ns(c) + longest_wait(call);
    return l.waits && now_ns(c) < call->closing_until_ns && !MUTANT(closing_awaits_nobody);
}

bool passes_block(const struct call *call)
{
    struct clients *c = call->clients;
    const struct awaited *awaited = c->passes.awaited.entries;
    struct session *session;
    if (!call->closing_until_ns || now_ns(c) >= call->closing_until_ns)
        return false;
    for (uint32_t i = 0; i < c->passes.awaited.count; i++)
        if (awaited[i].call == call)
            RB_FOREACH(session, sessions, &c->sessions)
            {
                if (hinders(session, call, awaited[i].dir))
                    return true;
            }
    return false;
}

void passes_leave(const struct call *call)
{
    struct hash_table *table = &call->clients->passes.awaited;
    if (!call->closing_until_ns)
        return;
    for (uint32_t i = table->count; i-- > 0;) {
        const struct awaited awaited = ((const struct awaited *)table->entries)[i];
        if (awaited.call == call)
            hash_remove(table, by_dir, &awaited.dir);
    }
    if (!table->count)
        hash_free(table);
}
