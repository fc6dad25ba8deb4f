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
#include "core/replica/group.h"
#include "core/replica/quota_files.h"
#include "core/replica/quota_history.h"
#include "core/replica/quota_survey.h"

/* With so little left for each agent, what they have answered already might go beyond the limit: an
 * agent has 16 MiB and two changes a slot that are not made, and answers as much again before it
 * hears that it must not (core/client/cache/write_back.c). */
#define NEAR_BYTES (UINT64_C(32) << 20)
#define NEAR_FILES 1024u
#define LOOK_NS    UINT64_C(10000000000) /* somebody may have got away from a limit */
#define LENIENT_NS UINT64_C(5000000000)  /* so long may a change be under way */
#define SOON_NS    UINT64_C(60000000000) /* clients hear of a grace period's end so long before */

struct tally {
    struct tally *next;
    struct quota_change change;
    struct quota_state state; /* with the limit as it will be */
    uint64_t above;           /* as it was, for what the store has */
    bool is_set;              /* its limit is among the writes */
};

struct tallies {
    struct quotas *quotas;
    struct store *store;
    const struct write_set *writes;
    enum quota_intent intent;
    bool touches;               /* records of quotas are among the writes */
    bool may_annex;             /* Q9 */
    struct version_window time; /* keep_ns is 0 without that */
    struct quota_files files;
    uint64_t *renamed; /* the directories whose names change, sorted */
    size_t renamed_count;
    struct inode owner; /* of the contents that were counted last */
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
    quotas->annexed = false;
    if (err == OK && kept)
        err = quota_find_annex(store, &quotas->annexed);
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

bool quotas_may_annex(const struct quotas *quotas)
{
    const struct group *group = quotas->group;
    return quotas->annexed || !group || !group->ops->all_have ||
           group->ops->all_have(group, WIRE_FEATURE_QUOTA_TERMS);
}

/* --- who is near a limit --- */

static bool is_near(const struct quotas *quotas, struct quota_state state,
                    const struct version_window *time)
{
    const struct quota_change margin = {.pages =
                                            quotas->agents * (int64_t)(NEAR_BYTES / PAGE_BYTES),
                                        .files = quotas->agents * (int64_t)NEAR_FILES,
                                        .metadata = quotas->agents * (int64_t)NEAR_BYTES};
    /* The margin may begin a grace period, which may be short. */
    const bool fits = quota_apply(&state, &margin, time);
    const struct quota_limit soon = quota_enforced(&state, time->now_ns + SOON_NS);
    return !fits || soon.bytes != state.limit.bytes || soon.files != state.limit.files;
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
    const struct quota_source source = quota_source_of(store, quotas->annexed);
    const struct version_window time = store_version_window(store);
    struct quota_state state;
    if (quota_load(&source, account, &state) != OK)
        return;
    state.use = *use;
    quota_age(&state, &time);
    if (is_near(quotas, state, &time))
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
    uint64_t near;
};

/* If a default is near without any use, so are the users who have no file yet. */
static void look_at(void *ctx, const struct quota_state *state, const struct version_window *time)
{
    struct looking *l = ctx;
    if (!is_near(l->quotas, *state, time))
        return;
    l->near |= quota_is_default(state->account) ? ~QUOTA_ANY_DIRECTORY : quota_bit(state->account);
    note_account(l->quotas, state->account);
}

static void look(struct quotas *quotas, struct store *store)
{
    struct looking l = {.quotas = quotas};
    range_set_free(&quotas->trees.near);
    quotas->trees.outdated = true;
    enum err err = quota_survey(store, look_at, &l);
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

/* A record of a quota as it will be. */
static enum err get_written(void *ctx, struct object_key key, struct object_version *out)
{
    const struct tallies *t = ctx;
    const struct write *write = t->touches ? find_write(t->writes, key) : NULL;
    if (!write)
        return store_get(t->store, key, STAMP_MAX, out);
    *out = (struct object_version){.present = write->action == WRITE_PUT, .value = write->value};
    return OK;
}

/* A new limit has been nowhere else. */
static enum err load_above(struct tallies *t, struct tally *tally)
{
    const struct object_key key = quota_limit_key(tally->state.account);
    struct object_version version;
    struct quota_limit was;
    tally->above = tally->state.limit.above;
    tally->is_set = t->touches && find_write(t->writes, key);
    const enum err err = tally->is_set ? store_get(t->store, key, STAMP_MAX, &version) : OK;
    if (err != OK || !tally->is_set || !version.present)
        return err;
    if (!quota_limit_decode(version.value, &was))
        return ERR_CORRUPT;
    tally->above = was.above;
    return OK;
}

static struct tally *tally_of(struct tallies *t, struct quota_account account)
{
    const struct quota_source source = {get_written, t, t->quotas->annexed || t->touches};
    struct tally *tally = t->first;
    while (tally && !quota_same_account(tally->state.account, account))
        tally = tally->next;
    if (tally)
        return tally;
    tally = ARENA_NEW(&t->quotas->arena, struct tally);
    tally->next = t->first;
    t->first = tally;
    t->count++;
    enum err err = quota_load(&source, account, &tally->state);
    if (err == OK)
        err = load_above(t, tally);
    if (err != OK)
        t->err = err;
    return tally;
}

static void add(struct tally *tally, const struct quota_change *d)
{
    tally->change.pages += d->pages;
    tally->change.files += d->files;
    tally->change.nameless += d->nameless;
    tally->change.history += d->history;
    tally->change.retained += d->retained;
    tally->change.metadata += d->metadata;
    tally->change.stores |= d->stores;
    tally->change.creates |= d->creates;
}

/* For the directory, and all that is above it. */
static void count_up(struct tallies *t, uint64_t tree, const struct quota_change *d)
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

static void count_for_all(struct tallies *t, const struct inode *inode,
                          const struct quota_change *d)
{
    count_up(t, inode->tree, d);
    if (!is_counted(t->quotas, inode->ino))
        return;
    add(tally_of(t, (struct quota_account){QUOTA_USER, inode->uid}), d);
    add(tally_of(t, (struct quota_account){QUOTA_GROUP, inode->gid}), d);
}

static void count_inode(struct tallies *t, const struct inode *inode, int64_t sign)
{
    struct quota_change d = {.pages = sign * (int64_t)inode->pages, .files = sign};
    if (!inode->nlink)
        d = (struct quota_change){.retained = sign * (int64_t)quota_of_orphan(inode->pages)};
    d.metadata = sign * (int64_t)quota_metadata_of(inode);
    if (inode->mode)
        count_for_all(t, inode, &d);
}

/* The mode stays 0 if the store has none. Returns the length of its value. */
static size_t load_inode(struct tallies *t, uint64_t ino, struct inode *out)
{
    struct object_version version;
    *out = (struct inode){.ino = ino};
    enum err err =
        store_get(t->store, (struct object_key){OBJECT_INODE, ino, 0}, STAMP_MAX, &version);
    if (err == OK && version.present)
        err = inode_decode(&t->quotas->arena, ino, version.value, out);
    if (err != OK)
        t->err = err;
    return err == OK && version.present ? version.value.len : 0;
}

/* --- history --- */

static bool charges_history(const struct tallies *t)
{
    return t->time.keep_ns && t->intent != QUOTA_MAINTAINS;
}

static int by_number(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

static void find_renamed(struct tallies *t)
{
    t->renamed = ARENA_ARRAY(&t->quotas->arena, uint64_t, t->writes->count);
    for (size_t i = 0; i < t->writes->count; i++)
        if (t->writes->items[i].key.kind == OBJECT_DIRENT)
            t->renamed[t->renamed_count++] = t->writes->items[i].key.ino;
    qsort(t->renamed, t->renamed_count, sizeof *t->renamed, by_number);
}

static void charge_inode(struct tallies *t, const struct inode *was, const struct inode *is,
                         size_t value_bytes)
{
    if (is->nlink && bsearch(&is->ino, t->renamed, t->renamed_count, sizeof is->ino, by_number))
        return;
    const struct quota_change d = {.history = history_of_inode(was, is, value_bytes),
                                   .stores = is->pages > was->pages};
    if (was->mode || is->mode)
        count_for_all(t, was->mode ? was : is, &d);
}

/* The inode may be written by another record, as in a large transaction. */
static void charge_contents(struct tallies *t, const struct write *write)
{
    uint64_t bytes;
    if (t->owner.ino != write->key.ino)
        load_inode(t, write->key.ino, &t->owner);
    if (t->err == OK && t->owner.mode)
        t->err = history_of_contents(t->store, write, &t->owner, &bytes);
    if (t->err != OK || !t->owner.mode)
        return;
    if (write->key.kind == OBJECT_BLOCK && t->owner.closed.number)
        quota_files_note(&t->files, &t->owner)->superseded += bytes / PAGE_BYTES;
    const bool stores =
        write->key.kind == OBJECT_BLOCK && write->action == WRITE_PAGES && t->intent != QUOTA_TRIMS;
    count_for_all(t, &t->owner,
                  &(struct quota_change){.history = (int64_t)bytes, .stores = stores});
}

/* --- all writes --- */

static void count_inode_write(struct tallies *t, const struct write *write)
{
    struct inode was, is = {.mode = 0};
    const size_t value_bytes = load_inode(t, write->key.ino, &was);
    if (t->err == OK && write->action == WRITE_PUT)
        t->err = inode_decode(&t->quotas->arena, write->key.ino, write->value, &is);
    if (t->err == OK && charges_history(t))
        charge_inode(t, &was, &is, value_bytes);
    if (t->err == OK && (was.closed.number || is.closed.number))
        quota_files_note(&t->files, &was)->is = is;
    bool same = was.mode && is.mode && was.pages == is.pages && was.tree == is.tree &&
                was.uid == is.uid && was.gid == is.gid && !was.nlink == !is.nlink &&
                quota_metadata_of(&was) == quota_metadata_of(&is);
    if (t->err != OK || same)
        return;
    count_inode(t, &was, MUTANT(quota_never_shrinks) ? 0 : -1);
    count_inode(t, &is, 1);
    if (is.mode && !is.nlink && is.pages > was.pages)
        count_for_all(t, &is, &(struct quota_change){.nameless = is.pages, .stores = true});
    if (is.mode && !is.nlink && !was.mode)
        count_for_all(t, &is, &(struct quota_change){.creates = true});
}

struct write quotas_trim_write(uint64_t ino, struct bytes stored)
{
    return (struct write){.action = WRITE_PUT, .key = quota_kept_key(ino), .value = stored};
}

static void note_trimmed(struct tallies *t, uint64_t ino)
{
    struct inode inode;
    load_inode(t, ino, &inode);
    quota_files_note(&t->files, &inode);
}

static void count_kept(struct tallies *t, const struct inode *file, int64_t pages)
{
    if (pages)
        count_for_all(t, file, &(struct quota_change){.retained = pages * (int64_t)PAGE_BYTES});
}

/* Without any quota no charge begins, so that all records of quotas can go. */
static void count_files(struct tallies *t)
{
    const bool has_accounts = t->quotas->counts || t->count;
    t->err = quota_files_settle(&t->files, charges_history(t) && has_accounts);
    for (uint32_t i = 0; i < t->files.table.count && t->err == OK; i++) {
        const struct quota_file *file = quota_files_at(&t->files, i);
        count_kept(t, &file->was, -(int64_t)file->pages_before);
        count_kept(t, &file->is, (int64_t)file->pages_after);
    }
}

static void count_writes(struct tallies *t)
{
    if (charges_history(t))
        find_renamed(t);
    for (size_t i = 0; i < t->writes->count && t->err == OK; i++) {
        const struct write *write = &t->writes->items[i];
        if (write->key.kind == OBJECT_INODE)
            count_inode_write(t, write);
        else if (quota_kept_inode(&write->key))
            note_trimmed(t, quota_kept_inode(&write->key));
        else if (charges_history(t) &&
                 (object_kind_is_block(write->key.kind) || write->key.kind == OBJECT_XATTR))
            charge_contents(t, write);
    }
    if (t->err == OK)
        count_files(t);
}

/* A directory that has got another one above it takes with it all that it uses: what was counted up
 * to here went the old way. */
static void move_directory(struct tallies *t, struct tally *tally)
{
    const int64_t pages = (int64_t)tally->state.use.pages + tally->change.pages;
    const int64_t files = (int64_t)tally->state.use.files + tally->change.files;
    const int64_t retained = (int64_t)tally->state.use.retained + tally->change.retained;
    const int64_t metadata = (int64_t)tally->state.standing.metadata + tally->change.metadata;
    count_up(t, tally->above,
             &(struct quota_change){
                 .pages = -pages, .files = -files, .retained = -retained, .metadata = -metadata});
    tally->above = tally->state.limit.above;
    count_up(t, tally->above,
             &(struct quota_change){
                 .pages = pages, .files = files, .retained = retained, .metadata = metadata});
}

/* An account whose limit is set gets a tally, because its grace period may begin or end. */
static void follow_limits(struct tallies *t)
{
    for (size_t i = 0; i < t->writes->count && t->err == OK; i++) {
        const struct write *write = &t->writes->items[i];
        bool use = false;
        if (!quota_is(&write->key) || write->action != WRITE_PUT)
            continue;
        const struct quota_account account = quota_account_of(&write->key, &use);
        if ((quota_is_annex(&write->key) || quota_is_default(account)) && !t->may_annex)
            t->err = ERR_NOTSUP;
        if (use || account.type == QUOTA_HEAD || account.type == QUOTA_MARK)
            continue;
        struct tally *tally = tally_of(t, account);
        if (t->err == OK && tally->above != tally->state.limit.above)
            move_directory(t, tally);
    }
}

/* --- the new records --- */

static void put_use(struct tallies *t, const struct quota_state *state, struct write_set *all)
{
    struct write *write = &all->items[all->count++];
    *write = (struct write){.action = WRITE_PUT, .key = quota_use_key(state->account)};
    if (state->use.pages || state->use.files || state->use.retained) {
        write->value = quota_use_encode(&state->use, arena_alloc(&t->quotas->arena, QUOTA_BYTES));
        return;
    }
    write->action = WRITE_DELETE;
    if (state->account.type == QUOTA_DIRECTORY) {
        t->quotas->emptied = true;
        t->quotas->idle = false;
    }
}

static void put_standing(struct tallies *t, const struct quota_state *state, struct bytes stored,
                         struct write_set *all)
{
    uint8_t bytes[QUOTA_ANNEX_BYTES];
    const struct bytes value = quota_standing_encode(&state->standing, bytes);
    if (value.len == stored.len && memcmp(bytes, stored.data, value.len) == 0)
        return;
    struct write *write = &all->items[all->count++];
    *write = (struct write){.action = value.len ? WRITE_PUT : WRITE_DELETE,
                            .key = quota_annex_key(state->account, QUOTA_STANDING)};
    if (value.len)
        write->value = (struct bytes){arena_copy(&t->quotas->arena, bytes, value.len), value.len};
    t->quotas->annexed = true;
}

static void put_kept(struct tallies *t, const struct quota_file *file, struct write_set *all)
{
    const struct bytes value = file->value, stored = file->stored;
    if (value.len == stored.len && (!value.len || memcmp(value.data, stored.data, value.len) == 0))
        return;
    const struct object_key key = quota_kept_key(file->was.ino);
    const struct write *given = t->touches ? find_write(t->writes, key) : nullptr;
    const size_t at = given ? (size_t)(given - t->writes->items) : all->count++;
    all->items[at] =
        (struct write){.action = value.len ? WRITE_PUT : WRITE_DELETE, .key = key, .value = value};
    t->quotas->annexed = true;
}

static bool fits_without_retained(const struct tallies *t, struct quota_state state,
                                  const struct quota_change *change)
{
    state.use.retained = 0;
    return quota_apply(&state, change, &t->time);
}

static enum err settle(struct tallies *t, struct tally *tally, struct write_set *all)
{
    const struct quota_change *change = &tally->change;
    struct quota_state *state = &tally->state;
    uint8_t bytes[QUOTA_ANNEX_BYTES];
    const struct bytes stored = quota_standing_encode(&state->standing, bytes);
    quota_age(state, &t->time);
    const struct quota_state before = *state;
    const bool fits = quota_apply(state, change, &t->time);
    if (is_near(t->quotas, *state, &t->time)) /* who is refused has to hear of it, too */
        note_account(t->quotas, state->account);
    if (!fits && t->intent < QUOTA_MUST && !MUTANT(quota_unchecked)) {
        MARK(quota_reached);
        t->quotas->awaits_reclaim = fits_without_retained(t, before, change);
        return ERR_DQUOT;
    }
    if (change->pages || change->files || state->use.retained != before.use.retained)
        put_use(t, state, all);
    put_standing(t, state, stored, all);
    return OK;
}

static enum err add_uses(struct tallies *t, struct write_set *all)
{
    const size_t most = t->writes->count + 2 * (size_t)t->count + t->files.table.count;
    struct write *items = arena_alloc(&t->quotas->arena, sizeof *items * most);
    memcpy(items, t->writes->items, sizeof *items * t->writes->count);
    *all = (struct write_set){items, t->writes->count};
    for (struct tally *tally = t->first; tally && t->err == OK; tally = tally->next) {
        struct quota_change *change = &tally->change;
        if (!t->may_annex && change->retained > 0) /* Q9 */
            change->retained = 0;
        if (!t->may_annex)
            change->metadata = 0;
        if (change->pages || change->files || change->nameless || change->history ||
            change->retained || change->metadata || tally->is_set)
            t->err = settle(t, tally, all);
    }
    for (uint32_t i = 0; i < t->files.table.count && t->err == OK; i++)
        put_kept(t, quota_files_at(&t->files, i), all);
    return t->err;
}

enum err quotas_add(struct quotas *quotas, struct store *store, const struct write_set *writes,
                    enum quota_intent intent, struct write_set *all)
{
    *all = *writes;
    quotas->awaits_reclaim = false;
    enum err err = quotas_know(quotas, store);
    if (err != OK || writes->count == 0)
        return err;
    bool touches = false;
    for (size_t i = 0; i < writes->count; i++)
        touches |= quota_is(&writes->items[i].key);
    if (!quotas->kept && !touches)
        return OK;
    struct tallies t = {.quotas = quotas,
                        .store = store,
                        .writes = writes,
                        .intent = intent,
                        .touches = touches,
                        .may_annex = quotas_may_annex(quotas),
                        .time = store_version_window(store),
                        .files = {.store = store, .arena = &quotas->arena}};
    if (!t.may_annex)
        t.time.keep_ns = 0;
    arena_reset(&quotas->arena);
    count_writes(&t);
    if (touches)
        follow_limits(&t);
    err = t.err == OK ? add_uses(&t, all) : t.err;
    hash_free(&t.files.table);
    return err;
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
