/* SPDX-License-Identifier: MIT
 *
 * quota_use.c: see quota_use.h, and fs/quota.h for the law: here is Q4.
 *
 * Every inode among the writes is compared with what the store has of it. The difference counts for
 * its owner, its group, and all directories with limits that it lies in. Then each of these gets
 * its new sum. So it does not matter which operation, transaction or step wrote the inode.
 */
#include "core/replica/quota_use.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"

/* With so little left for each agent, what they have answered already might go beyond the limit: an
 * agent has 16 MiB and two changes a slot that are not made, and answers as much again before it
 * hears that it must not (core/client/cache/write_back.c). */
#define NEAR_BYTES (UINT64_C(32) << 20)
#define NEAR_FILES 1024u
#define LOOK_NS    UINT64_C(10000000000) /* somebody may have got away from a limit */
#define LENIENT_NS UINT64_C(5000000000)  /* so long may a change be under way */

struct difference {
    int64_t pages, files;
    uint64_t nameless; /* pages of a file that grows, and has no name: it must not by itself be
                          larger than what is left */
};

struct tally {
    struct tally *next;
    struct quota_account account;
    struct difference change;
    struct quota_limit limit; /* as it will be; zeros: there is none */
    uint64_t above;           /* as it was, for what the store has */
};

struct tallies {
    struct quotas *quotas;
    struct store *store;
    const struct write_set *writes;
    struct tally *first;
    uint32_t count;
    enum err err;
};

void quotas_init(struct quotas *quotas)
{
    *quotas = (struct quotas){.known = false};
    arena_init(&quotas->arena);
}

void quotas_free(struct quotas *quotas)
{
    arena_free(&quotas->arena);
    range_set_free(&quotas->trees.near);
    range_set_free(&quotas->trees.all);
    free(quotas->trees.encoded);
}

void quotas_forget(struct quotas *quotas)
{
    quotas->known = false;
}

static bool there_is_one(void *ctx, const struct object_key *key,
                         const struct object_version *version)
{
    (void)key;
    (void)version;
    *(bool *)ctx = true;
    return false;
}

enum err quotas_know(struct quotas *quotas, struct store *store)
{
    struct object_version version;
    bool kept = false;
    if (quotas->known)
        return OK;
    enum err err = store_scan(store, OBJECT_SESSION, QUOTA_SESSION, 0, UINT64_MAX, STAMP_MAX,
                              there_is_one, &kept);
    if (err == OK && kept)
        err = store_get(store, quota_head_key(), STAMP_MAX, &version);
    if (err != OK)
        return err;
    quotas->kept = kept;
    quotas->counts = kept && version.present;
    if (quotas->counts && !quota_head_decode(version.value, &quotas->head))
        return ERR_CORRUPT;
    quotas->emptied = kept; /* who committed before may not have come to it */
    quotas->idle = false;
    quotas->known = true;
    return OK;
}

/* --- who is near a limit --- */

static bool is_near(const struct quotas *quotas, const struct quota_limit *limit,
                    const struct quota_use *use)
{
    uint64_t agents = quotas->agents;
    return (limit->bytes && limit->bytes < use->pages * PAGE_BYTES + agents * NEAR_BYTES) ||
           (limit->files && limit->files < use->files + agents * NEAR_FILES);
}

static void note_near(struct quotas *quotas, uint64_t bits)
{
    quotas->surprised |= (bits & ~quotas->near) != 0;
    quotas->near |= bits;
}

static void note_account(struct quotas *quotas, struct quota_account account)
{
    struct near_trees *trees = &quotas->trees;
    note_near(quotas, quota_bit(account));
    if (account.type != QUOTA_DIRECTORY || range_set_has(&trees->near, account.id))
        return;
    quotas->surprised |= !range_set_has(&trees->all, account.id);
    range_set_cover(&trees->near, account.id);
    trees->outdated = true;
}

void quotas_counted(struct quotas *quotas, struct store *store, struct quota_account account,
                    const struct quota_use *use)
{
    struct object_version version;
    struct quota_limit limit;
    enum err err = store_get(store, quota_limit_key(account), STAMP_MAX, &version);
    if (err == OK && version.present && quota_limit_decode(version.value, &limit) &&
        is_near(quotas, &limit, use))
        note_account(quotas, account);
}

bool quotas_forgive(struct quotas *quotas, uint64_t now_ns)
{
    if (quotas->surprised)
        quotas->lenient_ns = now_ns + LENIENT_NS;
    quotas->surprised = false;
    return now_ns < quotas->lenient_ns;
}

struct looking {
    struct quotas *quotas;
    uint64_t sub; /* of `limit` */
    struct quota_limit limit;
    uint64_t near;
};

/* Of each account the limit comes first, then the use. */
static bool look_at(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct looking *l = ctx;
    struct quota_use use = {0};
    bool is_use;
    struct quota_account account = quota_account_of(key, &is_use);
    if (!is_use && !quota_limit_decode(version->value, &l->limit))
        return false;
    if (!is_use)
        l->sub = key->sub;
    if ((is_use && !quota_use_decode(version->value, &use)) || l->sub >> 1 != key->sub >> 1)
        return true;
    if (is_near(l->quotas, &l->limit, &use)) {
        l->near |= quota_bit(account);
        note_account(l->quotas, account);
    }
    return true;
}

static void look(struct quotas *quotas, struct store *store)
{
    struct looking l = {.quotas = quotas};
    range_set_free(&quotas->trees.near);
    quotas->trees.outdated = true;
    enum err err =
        store_scan(store, OBJECT_SESSION, QUOTA_SESSION, quota_key(QUOTA_USER, 0, false).sub,
                   quota_key(QUOTA_MARK, 0, false).sub - 1, STAMP_MAX, look_at, &l);
    note_near(quotas, err == OK ? l.near : UINT64_MAX);
    quotas->near = err == OK ? l.near : UINT64_MAX;
}

struct nesting {
    struct quotas *quotas;
    struct range_set all;
    bool grew;
};

static bool look_above(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct nesting *n = ctx;
    const struct near_trees *trees = &n->quotas->trees;
    struct quota_limit limit;
    bool is_use;
    const uint64_t tree = quota_account_of(key, &is_use).id;
    if (is_use || range_set_has(&n->all, tree))
        return true;
    if (range_set_has(&trees->near, tree) || !quota_limit_decode(version->value, &limit) ||
        range_set_has(&n->all, limit.above)) {
        n->quotas->surprised |= !range_set_has(&trees->all, tree);
        range_set_cover(&n->all, tree);
        n->grew = true;
    }
    return true;
}

/* An inode names only its innermost quota, so a client needs all quotas within a near one. */
static void derive_trees(struct quotas *quotas, struct store *store)
{
    struct near_trees *trees = &quotas->trees;
    struct nesting n = {.quotas = quotas, .grew = trees->near.count > 0};
    enum err err = OK;
    while (n.grew && err == OK) {
        n.grew = false;
        err = store_scan(store, OBJECT_SESSION, QUOTA_SESSION,
                         quota_key(QUOTA_DIRECTORY, 0, false).sub,
                         quota_key(QUOTA_MARK, 0, false).sub - 1, STAMP_MAX, look_above, &n);
    }
    range_set_free(&trees->all);
    free(trees->encoded);
    *trees = (struct near_trees){.near = trees->near, .all = n.all};
    if (err != OK || !n.all.count || quotas->near == UINT64_MAX)
        return;
    trees->encoded = zalloc(RANGE_SET_BYTES);
    trees->length = range_set_encode(&trees->all, trees->encoded).len;
    trees->hash = checksum64(trees->encoded, trees->length, 0);
}

uint64_t quotas_near(struct quotas *quotas, struct store *store, uint64_t now_ns)
{
    if (quotas_know(quotas, store) != OK || !quotas->kept)
        return 0;
    if (!quotas->looked_ns || now_ns - quotas->looked_ns >= LOOK_NS) {
        look(quotas, store);
        quotas->looked_ns = now_ns;
    }
    if (quotas->trees.outdated)
        derive_trees(quotas, store);
    return quotas->near;
}

/* --- what belongs to whom --- */

static const struct write *find_write(const struct write_set *writes, struct object_key key)
{
    for (size_t i = writes->count; i > 0; i--)
        if (object_key_equal(&writes->items[i - 1].key, &key))
            return &writes->items[i - 1];
    return NULL;
}

/* The limit as it was, and as it will be: a new one has been nowhere else. */
static void load_limit(struct tallies *t, struct tally *tally)
{
    struct object_key key = quota_limit_key(tally->account);
    const struct write *write = find_write(t->writes, key);
    struct object_version version;
    enum err err = store_get(t->store, key, STAMP_MAX, &version);
    bool sound = err != OK || !version.present || quota_limit_decode(version.value, &tally->limit);
    bool was = err == OK && version.present;
    tally->above = tally->limit.above;
    if (write && write->action == WRITE_PUT)
        sound = quota_limit_decode(write->value, &tally->limit) && sound;
    else if (write)
        tally->limit = (struct quota_limit){0};
    if (!was)
        tally->above = tally->limit.above;
    if (err != OK || !sound)
        t->err = err != OK ? err : ERR_CORRUPT;
}

static struct tally *tally_of(struct tallies *t, struct quota_account account)
{
    struct tally *tally = t->first;
    while (tally && (tally->account.type != account.type || tally->account.id != account.id))
        tally = tally->next;
    if (tally)
        return tally;
    tally = ARENA_NEW(&t->quotas->arena, struct tally);
    tally->account = account;
    tally->next = t->first;
    t->first = tally;
    t->count++;
    load_limit(t, tally);
    return tally;
}

static void add(struct tally *tally, const struct difference *d)
{
    tally->change.pages += d->pages;
    tally->change.files += d->files;
    tally->change.nameless += d->nameless;
}

/* For the directory, and all that is above it. */
static void count_up(struct tallies *t, uint64_t tree, const struct difference *d)
{
    for (uint32_t steps = 0; tree && t->err == OK; steps++) {
        struct tally *tally = tally_of(t, (struct quota_account){QUOTA_DIRECTORY, tree});
        add(tally, d);
        tree = tally->above;
        if (steps > QUOTA_NESTED)
            t->err = ERR_CORRUPT;
    }
}

static bool is_counted(const struct quotas *quotas, uint64_t ino)
{
    return quotas->counts && !quotas->head.ending && ino <= quotas->head.counted;
}

static void count_for_all(struct tallies *t, const struct inode *inode, const struct difference *d)
{
    count_up(t, inode->tree, d);
    if (!is_counted(t->quotas, inode->ino))
        return;
    add(tally_of(t, (struct quota_account){QUOTA_USER, inode->uid}), d);
    add(tally_of(t, (struct quota_account){QUOTA_GROUP, inode->gid}), d);
}

/* What has no name any more, and is only open yet, counts for nobody. */
static void count_inode(struct tallies *t, const struct inode *inode, int64_t sign)
{
    struct difference d = {.pages = sign * (int64_t)inode->pages, .files = sign};
    if (inode->nlink)
        count_for_all(t, inode, &d);
}

static void count_write(struct tallies *t, const struct write *write)
{
    struct arena *arena = &t->quotas->arena;
    struct inode was = {.mode = 0}, is = {.mode = 0};
    struct object_version version;
    enum err err = store_get(t->store, write->key, STAMP_MAX, &version);
    if (err == OK && version.present)
        err = inode_decode(arena, write->key.ino, version.value, &was);
    if (err == OK && write->action == WRITE_PUT)
        err = inode_decode(arena, write->key.ino, write->value, &is);
    if (err != OK)
        t->err = err;
    bool same = was.mode && is.mode && was.pages == is.pages && was.tree == is.tree &&
                was.uid == is.uid && was.gid == is.gid && !was.nlink == !is.nlink;
    if (err != OK || same)
        return;
    count_inode(t, &was, MUTANT(quota_never_shrinks) ? 0 : -1);
    count_inode(t, &is, 1);
    if (is.mode && !is.nlink && is.pages > was.pages)
        count_for_all(t, &is, &(struct difference){.nameless = is.pages});
}

/* --- sums --- */

static void load_use(struct tallies *t, struct quota_account account, struct quota_use *use)
{
    struct object_version version;
    *use = (struct quota_use){0};
    enum err err = store_get(t->store, quota_use_key(account), STAMP_MAX, &version);
    if (err == OK && version.present && !quota_use_decode(version.value, use))
        err = ERR_CORRUPT;
    if (err != OK)
        t->err = err;
}

/* Never below zero, whatever the disk says. */
static uint64_t sum(uint64_t was, int64_t change)
{
    return change < 0 && (uint64_t)-change > was ? 0 : was + (uint64_t)change;
}

static struct quota_use use_of(struct tallies *t, const struct tally *tally)
{
    struct quota_use use;
    load_use(t, tally->account, &use);
    return (struct quota_use){sum(use.pages, tally->change.pages),
                              sum(use.files, tally->change.files)};
}

/* Directories that have got another one above them take with them all that they use: what was
 * counted up to here went the old way. */
static void move_directories(struct tallies *t)
{
    for (size_t i = 0; i < t->writes->count && t->err == OK; i++) {
        const struct write *write = &t->writes->items[i];
        bool use = false;
        if (!quota_is(&write->key) || write->action != WRITE_PUT)
            continue;
        struct quota_account account = quota_account_of(&write->key, &use);
        if (account.type != QUOTA_DIRECTORY || use)
            continue;
        struct tally *tally = tally_of(t, account);
        if (t->err != OK || tally->above == tally->limit.above)
            continue;
        struct quota_use all = use_of(t, tally);
        struct difference goes = {-(int64_t)all.pages, -(int64_t)all.files, 0};
        struct difference comes = {(int64_t)all.pages, (int64_t)all.files, 0};
        count_up(t, tally->above, &goes);
        tally->above = tally->limit.above;
        count_up(t, tally->above, &comes);
    }
}

static bool is_beyond(const struct tally *tally, const struct quota_use *use)
{
    const struct quota_limit *limit = &tally->limit;
    const struct difference *change = &tally->change;
    bool grows = change->pages > 0 || change->nameless;
    return (grows && limit->bytes && use->pages + change->nameless > limit->bytes / PAGE_BYTES) ||
           (change->files > 0 && limit->files && use->files > limit->files);
}

static void put_use(struct tallies *t, const struct tally *tally, const struct quota_use *use,
                    struct write_set *all)
{
    struct write *write = &all->items[all->count++];
    *write = (struct write){.action = WRITE_PUT, .key = quota_use_key(tally->account)};
    if (use->pages || use->files) {
        write->value = quota_use_encode(use, arena_alloc(&t->quotas->arena, QUOTA_BYTES));
        return;
    }
    write->action = WRITE_DELETE;
    if (tally->account.type == QUOTA_DIRECTORY) {
        t->quotas->emptied = true;
        t->quotas->idle = false;
    }
}

static enum err add_uses(struct tallies *t, bool must, struct write_set *all)
{
    struct write *items =
        arena_alloc(&t->quotas->arena, sizeof *items * (t->writes->count + t->count));
    memcpy(items, t->writes->items, sizeof *items * t->writes->count);
    *all = (struct write_set){items, t->writes->count};
    for (const struct tally *tally = t->first; tally && t->err == OK; tally = tally->next) {
        const struct difference *change = &tally->change;
        if (!change->pages && !change->files && !change->nameless)
            continue;
        struct quota_use use = use_of(t, tally);
        if (is_near(t->quotas, &tally->limit, &use)) /* who is refused has to hear of it, too */
            note_account(t->quotas, tally->account);
        if (!must && is_beyond(tally, &use) && !MUTANT(quota_unchecked)) {
            MARK(quota_reached);
            return ERR_DQUOT;
        }
        if (change->pages || change->files)
            put_use(t, tally, &use, all);
    }
    return t->err;
}

enum err quotas_add(struct quotas *quotas, struct store *store, const struct write_set *writes,
                    bool must, struct write_set *all)
{
    *all = *writes;
    enum err err = quotas_know(quotas, store);
    if (err != OK || writes->count == 0)
        return err;
    struct tallies t = {.quotas = quotas, .store = store, .writes = writes};
    bool touches = false;
    for (size_t i = 0; i < writes->count; i++)
        touches |= quota_is(&writes->items[i].key);
    if (!quotas->kept && !touches)
        return OK;
    arena_reset(&quotas->arena);
    for (size_t i = 0; i < writes->count && t.err == OK; i++)
        if (writes->items[i].key.kind == OBJECT_INODE)
            count_write(&t, &writes->items[i]);
    if (touches)
        move_directories(&t);
    return t.err == OK ? add_uses(&t, must, all) : t.err;
}

bool quotas_added(struct quotas *quotas, const struct write_set *writes)
{
    bool more = false;
    for (size_t i = 0; i < writes->count; i++) {
        bool use;
        if (!quota_is(&writes->items[i].key))
            continue;
        enum quota_type type = quota_account_of(&writes->items[i].key, &use).type;
        if (use)
            continue;
        quotas_forget(quotas);
        if (type != QUOTA_HEAD && type != QUOTA_MARK) /* those come with each step of counting */
            quotas->looked_ns = 0;
        more = true;
    }
    return more || (quotas->emptied && !quotas->idle);
}
