/* SPDX-License-Identifier: MIT
 *
 * quota_work.c: see quota_work.h. Inodes are counted in the order of their numbers. The head says
 * how far that is, and changes with the sums: so a change of an inode counts either here or with
 * its commit (Q3 of fs/quota.h), whoever is the primary.
 */
#include "core/replica/quota_work.h"

#include "core/base/mark.h"
#include "core/fs/quota_state.h"
#include "core/replica/execute_private.h"
#include "core/store/replicate.h"

#define STEP_INODES  2048u
#define STEP_RECORDS 512u

struct sum {
    struct sum *next;
    struct quota_account account;
    struct quota_use use;
};

struct step {
    struct replica *replica;
    struct arena arena;
    struct sum *sums;
    struct write *writes;
    uint32_t count, sum_count;
    bool more, limits;
    struct object_key last; /* of the records, the one before */
    enum err err;
};

static bool commit(struct step *step)
{
    struct write_set all = {step->writes, step->count};
    if (step->err == OK)
        step->err = replica_commit(step->replica, &all, true);
    return step->err == OK;
}

static void put_head(struct step *step, const struct quota_head *head)
{
    uint8_t *bytes = arena_alloc(&step->arena, QUOTA_BYTES);
    step->writes[step->count++] = (struct write){
        .action = WRITE_PUT, .key = quota_head_key(), .value = quota_head_encode(head, bytes)};
}

/* --- counting --- */

static void add(struct step *step, struct quota_account account, const struct inode *inode)
{
    struct sum *sum = step->sums;
    while (sum && (sum->account.type != account.type || sum->account.id != account.id))
        sum = sum->next;
    if (!sum) {
        sum = ARENA_NEW(&step->arena, struct sum);
        sum->account = account;
        sum->next = step->sums;
        step->sums = sum;
        step->sum_count++;
    }
    sum->use.pages += inode->pages;
    sum->use.files++;
}

static bool count_inode(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct step *step = ctx;
    struct inode inode;
    if (key->kind != OBJECT_INODE)
        return false;
    step->err = inode_decode(&step->arena, key->ino, version->value, &inode);
    if (step->err != OK)
        return false;
    if (!inode.nlink)
        return true;
    add(step, (struct quota_account){QUOTA_USER, inode.uid}, &inode);
    add(step, (struct quota_account){QUOTA_GROUP, inode.gid}, &inode);
    return true;
}

static void put_sum(struct step *step, const struct sum *sum)
{
    struct object_key key = quota_use_key(sum->account);
    struct object_version version;
    struct quota_use use = {0};
    enum err err = store_get(step->replica->store, key, STAMP_MAX, &version);
    if (err == OK && version.present && !quota_use_decode(version.value, &use))
        err = ERR_CORRUPT;
    if (err != OK)
        step->err = err;
    use.pages += sum->use.pages;
    use.files += sum->use.files;
    quotas_counted(&step->replica->quotas, step->replica->store, sum->account, &use);
    uint8_t *bytes = arena_alloc(&step->arena, QUOTA_BYTES);
    step->writes[step->count++] =
        (struct write){.action = WRITE_PUT, .key = key, .value = quota_use_encode(&use, bytes)};
}

static bool count_some(struct step *step)
{
    struct store *store = step->replica->store;
    struct quota_head head = step->replica->quotas.head;
    struct store_walk walk = {.from = {OBJECT_INODE, head.counted + 1, 0},
                              .at = STAMP_MAX,
                              .most = STEP_INODES,
                              .brief = true};
    if (!head.last)
        head.last = store_last_ino(store);
    enum err err = store_walk(store, &walk, count_inode, step);
    if (err != OK)
        step->err = err;
    bool all = !walk.more || walk.next.kind != OBJECT_INODE;
    head.counted = all ? UINT64_MAX : walk.next.ino - 1;
    if (MUTANT(quota_counts_twice) && !all)
        head.counted--;
    step->writes = arena_alloc(&step->arena, sizeof *step->writes * (step->sum_count + 1));
    for (const struct sum *sum = step->sums; sum; sum = sum->next)
        put_sum(step, sum);
    put_head(step, &head);
    MARK(quota_counted);
    return commit(step);
}

/* --- removing --- */

static bool find_use(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct step *step = ctx;
    bool use;
    (void)version;
    quota_account_of(key, &use);
    step->limits |= !use;
    if (use)
        step->writes[step->count++] = (struct write){.action = WRITE_DELETE, .key = *key};
    step->more = step->count == STEP_RECORDS;
    return !step->more;
}

static enum err scan(struct step *step, enum quota_type from, enum quota_type to,
                     bool (*each)(void *ctx, const struct object_key *key,
                                  const struct object_version *version))
{
    step->writes = arena_alloc(&step->arena, sizeof *step->writes * (STEP_RECORDS + 2));
    return store_scan(step->replica->store, OBJECT_SESSION, QUOTA_SESSION,
                      quota_key(from, 0, false).sub, quota_key(to, 0, false).sub - 1, STAMP_MAX,
                      each, step);
}

/* Nobody has a limit any more, or has one anew: then counting begins again. */
static bool remove_uses(struct step *step)
{
    step->err = scan(step, QUOTA_USER, QUOTA_DIRECTORY, find_use);
    if (!step->more && step->limits)
        put_head(step, &(struct quota_head){0});
    else if (!step->more)
        step->writes[step->count++] =
            (struct write){.action = WRITE_DELETE, .key = quota_head_key()};
    return commit(step);
}

/* A limit of a directory has its use behind it, while anything counts for it. */
static bool find_empty(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct step *step = ctx;
    bool use;
    (void)version;
    quota_account_of(key, &use);
    if (step->last.kind && step->last.sub >> 1 != key->sub >> 1)
        step->writes[step->count++] = (struct write){.action = WRITE_DELETE, .key = step->last};
    step->last = use ? (struct object_key){0} : *key;
    step->more = step->count == STEP_RECORDS;
    return !step->more;
}

static bool remove_empty(struct step *step)
{
    step->err = scan(step, QUOTA_DIRECTORY, QUOTA_MARK, find_empty);
    if (!step->more && step->last.kind)
        step->writes[step->count++] = (struct write){.action = WRITE_DELETE, .key = step->last};
    step->replica->quotas.emptied = step->more;
    return step->count && commit(step);
}

/* The standing of users and groups stays while they are counted, because of defaults. */
static bool find_annex(void *ctx, const struct object_key *key, const struct object_version *)
{
    struct step *step = ctx;
    enum quota_annex part;
    if (quota_annex_of(key, &part).type == QUOTA_DIRECTORY || part == QUOTA_TERMS ||
        !step->replica->quotas.counts)
        step->writes[step->count++] = (struct write){.action = WRITE_DELETE, .key = *key};
    step->more = step->count == STEP_RECORDS;
    return !step->more;
}

/* Keeps the writes of the annexes whose accounts have no limit. */
static void keep_abandoned(struct step *step)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < step->count && step->err == OK; i++) {
        struct object_version limit;
        enum quota_annex part;
        const struct quota_account account = quota_annex_of(&step->writes[i].key, &part);
        step->err = store_get(step->replica->store, quota_limit_key(account), STAMP_MAX, &limit);
        if (step->err == OK && !limit.present)
            step->writes[kept++] = step->writes[i];
    }
    step->count = kept;
}

static bool remove_annexes(struct step *step)
{
    step->writes = ARENA_ARRAY(&step->arena, struct write, STEP_RECORDS);
    uint64_t from = quota_head_key().sub + 1;
    do {
        step->more = false;
        step->err =
            store_scan(step->replica->store, OBJECT_SESSION, QUOTA_SESSION, from,
                       quota_key(QUOTA_USER, 0, false).sub - 1, STAMP_MAX, find_annex, step);
        from = step->count ? step->writes[step->count - 1].key.sub + 1 : from;
        keep_abandoned(step);
    } while (step->err == OK && step->more && !step->count);
    if (!step->count || !commit(step))
        return false;
    quotas_forget(&step->replica->quotas);
    return true;
}

/* --- which --- */

static bool there_is(void *ctx, const struct object_key *key, const struct object_version *version)
{
    (void)key;
    (void)version;
    *(bool *)ctx = true;
    return false;
}

static bool has_marks(const struct replica *replica)
{
    bool there = false;
    enum err err =
        store_scan(replica->store, OBJECT_SESSION, QUOTA_SESSION,
                   quota_key(QUOTA_MARK, 0, false).sub, UINT64_MAX, STAMP_MAX, there_is, &there);
    return err == OK && there;
}

enum quota_work quota_work(struct replica *replica)
{
    struct quotas *quotas = &replica->quotas;
    struct step step = {.replica = replica};
    bool done = false;
    if (quotas_know(quotas, replica->store) != OK)
        return QUOTA_LATER;
    if (!quotas->kept || quotas->idle)
        return QUOTA_REST;
    bool counts = quotas->counts && (quotas->head.ending || quotas->head.counted != UINT64_MAX);
    if (!counts && has_marks(replica))
        return QUOTA_INHERITS;
    arena_init(&step.arena);
    if (counts)
        done = quotas->head.ending ? remove_uses(&step) : count_some(&step);
    else if (quotas->emptied)
        done = remove_empty(&step);
    if (!counts && !done && step.err == OK && quotas->annexed)
        done = remove_annexes(&step);
    arena_free(&step.arena);
    quotas->idle = !done && step.err == OK;
    return done ? QUOTA_MORE : step.err == OK ? QUOTA_REST : QUOTA_LATER;
}
