/* SPDX-License-Identifier: MIT
 *
 * quota_work.c: see quota_work.h. Inodes are counted in the order of their numbers. The head says
 * how far that is, and changes with the sums: so a change of an inode counts either here or with
 * its commit (Q3 of fs/quota.h), whoever is the primary.
 */
#include "core/replica/quota_work.h"

#include "core/base/mark.h"
#include "core/replica/execute_private.h"
#include "core/replica/quota_files.h"
#include "core/store/replicate.h"
#include "core/store/versions.h"

#define STEP_INODES  2048u
#define STEP_RECORDS 512u

struct sum {
    struct sum *next;
    struct quota_account account;
    struct quota_use use;
    uint64_t metadata; /* Q10 of fs/quota_state.h */
};

/* A file with numbered versions. A walk cannot look up its record. */
struct numbered_file {
    struct numbered_file *next;
    uint64_t ino;
    uint32_t uid, gid;
};

struct step {
    struct replica *replica;
    struct arena arena;
    struct sum *sums;
    struct numbered_file *files;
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

static struct sum *sum_of(struct step *step, struct quota_account account)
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
    return sum;
}

static void add(struct step *step, struct quota_account account, struct quota_use use)
{
    struct sum *sum = sum_of(step, account);
    sum->use.pages += use.pages;
    sum->use.files += use.files;
    sum->use.retained += use.retained;
}

static void add_for_owners(struct step *step, uint32_t uid, uint32_t gid, struct quota_use use)
{
    add(step, (struct quota_account){QUOTA_USER, uid}, use);
    add(step, (struct quota_account){QUOTA_GROUP, gid}, use);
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
    if (inode.nlink)
        add_for_owners(step, inode.uid, inode.gid, (struct quota_use){inode.pages, 1, 0});
    else if (quotas_may_annex(&step->replica->quotas))
        add_for_owners(step, inode.uid, inode.gid,
                       (struct quota_use){.retained = quota_of_orphan(inode.pages)});
    if (quotas_may_annex(&step->replica->quotas)) {
        sum_of(step, (struct quota_account){QUOTA_USER, inode.uid})->metadata +=
            quota_metadata_of(&inode);
        sum_of(step, (struct quota_account){QUOTA_GROUP, inode.gid})->metadata +=
            quota_metadata_of(&inode);
    }
    if (inode.closed.number) {
        struct numbered_file *file = ARENA_NEW(&step->arena, struct numbered_file);
        *file = (struct numbered_file){step->files, inode.ino, inode.uid, inode.gid};
        step->files = file;
    }
    return true;
}

static void count_kept(struct step *step)
{
    struct kept_versions kept;
    for (const struct numbered_file *f = step->files; f && step->err == OK; f = f->next) {
        step->err = quota_files_load(step->replica->store, f->ino, &kept);
        if (step->err == OK)
            add_for_owners(step, f->uid, f->gid,
                           (struct quota_use){.retained = quota_kept_pages(&kept) * PAGE_BYTES});
    }
}

/* What an earlier count has left is void while there is no use. */
static void put_metadata(struct step *step, const struct sum *sum, bool has_use)
{
    const struct object_key key = quota_annex_key(sum->account, QUOTA_STANDING);
    struct object_version version;
    struct quota_standing standing = {};
    enum err err = store_get(step->replica->store, key, STAMP_MAX, &version);
    if (err == OK && version.present && !quota_standing_decode(version.value, &standing))
        err = ERR_CORRUPT;
    if (err != OK)
        step->err = err;
    const uint64_t metadata = (has_use ? standing.metadata : 0) + sum->metadata;
    if (metadata == standing.metadata)
        return;
    standing.metadata = metadata;
    const struct bytes value =
        quota_standing_encode(&standing, arena_alloc(&step->arena, QUOTA_ANNEX_BYTES));
    step->writes[step->count++] =
        (struct write){.action = value.len ? WRITE_PUT : WRITE_DELETE, .key = key, .value = value};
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
    put_metadata(step, sum, use.files || use.retained);
    use.pages += sum->use.pages;
    use.files += sum->use.files;
    use.retained += sum->use.retained;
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
    count_kept(step);
    bool all = !walk.more || walk.next.kind != OBJECT_INODE;
    head.counted = all ? UINT64_MAX : walk.next.ino - 1;
    if (MUTANT(quota_counts_twice) && !all)
        head.counted--;
    step->writes = arena_alloc(&step->arena, sizeof *step->writes * (2 * step->sum_count + 1));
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
        step->err = store_scan(step->replica->store, OBJECT_SESSION, QUOTA_SESSION, from,
                               quota_kept_key(0).sub - 1, STAMP_MAX, find_annex, step);
        from = step->count ? step->writes[step->count - 1].key.sub + 1 : from;
        keep_abandoned(step);
    } while (step->err == OK && step->more && !step->count);
    if (!step->count || !commit(step))
        return false;
    quotas_forget(&step->replica->quotas);
    return true;
}

/* --- a volume that keeps fewer numbered versions than before: QK2 of fs/quota_kept.h --- */

static bool find_kept(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct step *step = ctx;
    const struct bytes value = version->value;
    step->last = *key;
    step->writes[step->count++] = quotas_trim_write(
        quota_kept_inode(key),
        (struct bytes){arena_copy(&step->arena, value.data, value.len), value.len});
    step->more = step->count == STEP_RECORDS;
    return !step->more;
}

/* Keeps the writes of the files that have a charge for too old a version. */
static void keep_outdated(struct step *step)
{
    struct store *store = step->replica->store;
    uint32_t count = 0;
    for (uint32_t i = 0; i < step->count && step->err == OK; i++) {
        const uint64_t ino = quota_kept_inode(&step->writes[i].key);
        struct object_version found;
        struct kept_versions kept;
        struct inode file = {};
        step->err = store_get(store, key_inode(ino), STAMP_MAX, &found);
        if (step->err == OK && found.present)
            step->err = inode_decode(&step->arena, ino, found.value, &file);
        if (step->err != OK || !quota_kept_decode(step->writes[i].value, &kept))
            continue;
        const uint32_t before = kept.count;
        quota_kept_trim(&kept, file.closed.number, store_numbered_last(store));
        if (kept.count < before)
            step->writes[count++] = step->writes[i];
    }
    step->count = count;
}

/* The former policy is not recorded, so each replica looks once. */
static bool has_to_trim(struct replica *replica)
{
    struct quotas *quotas = &replica->quotas;
    const uint32_t trimmed_to = 1 + store_numbered_last(replica->store);
    if (quotas->trimmed_to != trimmed_to)
        quotas->trim_from = 1;
    quotas->trimmed_to = trimmed_to;
    return quotas->trim_from && quotas->annexed;
}

static enum quota_work trim_some(struct replica *replica)
{
    struct step step = {.replica = replica};
    arena_init(&step.arena);
    step.writes = ARENA_ARRAY(&step.arena, struct write, STEP_RECORDS);
    step.err = store_scan(replica->store, OBJECT_SESSION, QUOTA_SESSION,
                          quota_kept_key(replica->quotas.trim_from).sub,
                          quota_kept_key(QUOTA_IDS - 1).sub, STAMP_MAX, find_kept, &step);
    keep_outdated(&step);
    if (step.count)
        commit(&step);
    if (step.err == OK)
        replica->quotas.trim_from = step.more ? quota_kept_inode(&step.last) + 1 : 0;
    arena_free(&step.arena);
    return step.err == OK ? QUOTA_MORE : QUOTA_LATER;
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
    if (has_to_trim(replica))
        return trim_some(replica);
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

bool quota_awaits_reclaim(const struct replica *replica)
{
    return replica->quotas.awaits_reclaim;
}
