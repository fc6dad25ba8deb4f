/* SPDX-License-Identifier: MIT
 *
 * check_quota.c: are limits and uses as fs/quota.h says? The records come in the order of their
 * accounts, behind all inodes and names; at the end every inode is counted anew.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "core/fs/check_private.h"
#include "core/fs/quota_kept.h"

void check_quota_name(node *dir, const node *child)
{
    if (child->tree != dir->tree && child->tree != child->ino && !child->stray)
        dir->mixed = true;
}

/* --- records --- */

static struct fs_check_account *account_at(struct fs_check *check, struct quota_account account)
{
    struct fs_check_account *last =
        check->account_count ? &check->accounts[check->account_count - 1] : NULL;
    if (last && last->account.type == account.type && last->account.id == account.id)
        return last;
    if (check->account_count == check->account_room) {
        check->account_room = check->account_room ? check->account_room * 2 : 16;
        check->accounts =
            allocated(realloc(check->accounts, check->account_room * sizeof *check->accounts));
    }
    struct fs_check_account *added = &check->accounts[check->account_count++];
    *added = (struct fs_check_account){.account = account};
    return added;
}

static bool read_account(struct fs_check *check, struct quota_account account, bool use,
                         struct bytes value)
{
    struct fs_check_account *a = account_at(check, account);
    if (use)
        return quota_use_decode(value, &a->use);
    a->limited = true;
    return quota_limit_decode(value, &a->limit);
}

static bool read_annex(const struct object_key *key, struct bytes value)
{
    struct quota_terms terms;
    struct quota_standing standing;
    enum quota_annex part;
    const enum quota_type type = quota_annex_of(key, &part).type;
    return type >= QUOTA_USER && type <= QUOTA_DIRECTORY &&
           (part == QUOTA_TERMS ? quota_terms_decode(value, &terms)
                                : quota_standing_decode(value, &standing));
}

/* QK2, QK4 */
static bool read_kept(struct fs_check *check, uint64_t ino, struct bytes value)
{
    struct kept_versions kept;
    node *file = check_find(check, ino);
    if (!quota_kept_decode(value, &kept))
        return false;
    if (file && file->nlink)
        file->kept_pages = quota_kept_pages(&kept);
    else
        check_report(check, "versions of the removed inode %" PRIu64 " count for a quota", ino);
    return true;
}

void check_quota_record(struct fs_check *check, const struct object_key *key, struct bytes value)
{
    bool use, good = false;
    uint64_t from;
    struct quota_account account = quota_account_of(key, &use);
    node *dir;
    switch (account.type) {
    case QUOTA_HEAD:
        if (quota_kept_inode(key))
            good = read_kept(check, quota_kept_inode(key), value);
        else if (quota_is_annex(key))
            good = read_annex(key, value);
        else
            good = check->counts = quota_head_decode(value, &check->head);
        break;
    case QUOTA_MARK:
        good = quota_mark_decode(value, &from);
        dir = check_find(check, account.id);
        if (dir)
            dir->gone_through_later = true;
        break;
    case QUOTA_USER:
    case QUOTA_GROUP:
    case QUOTA_DIRECTORY:
        good = read_account(check, account, use, value);
        break;
    default:
        break;
    }
    if (!good)
        check_report(check, "the record %" PRIx64 " of a quota cannot be read", key->sub);
}

/* --- counting anew --- */

static struct fs_check_account *find_account(struct fs_check *check, enum quota_type type,
                                             uint64_t id)
{
    size_t low = 0, high = check->account_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct quota_account *a = &check->accounts[middle].account;
        if (a->type < type || (a->type == type && a->id < id))
            low = middle + 1;
        else
            high = middle;
    }
    struct fs_check_account *a = low < check->account_count ? &check->accounts[low] : NULL;
    return a && a->account.type == type && a->account.id == id ? a : NULL;
}

static void count_for(struct fs_check *check, enum quota_type type, uint64_t id, const node *n)
{
    struct fs_check_account *a = find_account(check, type, id);
    if (a)
        a->found.retained += n->nlink ? n->kept_pages * PAGE_BYTES : quota_of_orphan(n->pages);
    if (!n->nlink)
        return;
    if (!a) {
        check_report(check, "inode %" PRIu64 " counts for %s %" PRIu64 ", which has no record",
                     n->ino, quota_type_name(type), id);
        return;
    }
    a->found.pages += n->pages;
    a->found.files++;
}

static void count_node(struct fs_check *check, const node *n)
{
    uint64_t steps = 0;
    if (check->counts && !check->head.ending && n->ino <= check->head.counted) {
        count_for(check, QUOTA_USER, n->uid, n);
        count_for(check, QUOTA_GROUP, n->gid, n);
    }
    for (uint64_t tree = n->tree; tree && steps <= check->account_count; steps++) {
        const struct fs_check_account *a = find_account(check, QUOTA_DIRECTORY, tree);
        count_for(check, QUOTA_DIRECTORY, tree, n);
        tree = a ? a->limit.above : 0;
    }
}

static void judge_account(struct fs_check *check, const struct fs_check_account *a)
{
    bool owner = a->account.type != QUOTA_DIRECTORY;
    const char *name = quota_type_name(a->account.type);
    if (owner && check->head.ending)
        return; /* what is left of uses goes */
    if (a->use.pages != a->found.pages)
        check_report(check, "%s %" PRIu64 " uses %" PRIu64 " pages, it is said; it is %" PRIu64,
                     name, a->account.id, a->use.pages, a->found.pages);
    if (a->use.files != a->found.files)
        check_report(check, "%s %" PRIu64 " has %" PRIu64 " files, it is said; it is %" PRIu64,
                     name, a->account.id, a->use.files, a->found.files);
    if (a->use.retained > a->found.retained) /* Q4 */
        check_report(check, "%s %" PRIu64 " is charged for %" PRIu64 " bytes, but retains %" PRIu64,
                     name, a->account.id, a->use.retained, a->found.retained);
    if (owner || !a->limited)
        return;
    const node *dir = check_find(check, a->account.id);
    const bool has_name = dir && dir->nlink; /* a removed one stays below its last quota */
    const node *parent = has_name && dir->tree == dir->ino ? check_find(check, dir->parent) : NULL;
    if (parent && dir != parent && !parent->gone_through_later && parent->tree != a->limit.above)
        check_report(check, "directory %" PRIu64 " counts for another quota than its parent",
                     a->account.id);
}

void check_quota_end(struct fs_check *check)
{
    for (size_t i = 0; i < check->count; i++) {
        const node *n = &check->nodes[i];
        if (check->counts || n->tree)
            count_node(check, n);
        if (n->mixed && !n->gone_through_later)
            check_report(check, "directory %" PRIu64 ": something in it counts for another quota",
                         n->ino);
    }
    for (size_t i = 0; i < check->account_count; i++)
        judge_account(check, &check->accounts[i]);
}
