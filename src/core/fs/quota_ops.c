/* SPDX-License-Identifier: MIT
 *
 * quota_ops.c: limits are set, taken away and asked for: through extended attributes, which every
 * mount and every library passes on. An agent lacks what they read, so it asks the primary.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/fs/dir.h"
#include "core/fs/quota_state.h"

#define LIST_OBJECTS 110u /* a value has 64 KiB at most */

/* --- which account, and who may --- */

static bool begins(struct bytes name, const char *prefix)
{
    size_t len = strlen(prefix);
    return name.len >= len && memcmp(name.data, prefix, len) == 0;
}

bool quota_is_attribute(struct bytes name)
{
    return begins(name, "system.pactfs.");
}

static bool is_named(struct bytes name, const char *text)
{
    return name.len == strlen(text) && begins(name, text);
}

/* The number behind the prefix, and nothing else. */
static bool number_behind(struct bytes name, const char *prefix, int base, uint64_t *number)
{
    size_t len = strlen(prefix);
    char text[24], *end;
    if (!begins(name, prefix) || name.len == len || name.len - len >= sizeof text)
        return false;
    memcpy(text, name.data + len, name.len - len);
    text[name.len - len] = 0;
    *number = strtoull(text, &end, base);
    return *end == 0 && text[0] != '-' && text[0] != '+' && text[0] != ' ';
}

struct quota_account quota_account_named(const struct fs_op *op)
{
    struct quota_account account = {QUOTA_HEAD, 0};
    if (is_named(op->name, QUOTA_ATTRIBUTE))
        account = (struct quota_account){QUOTA_DIRECTORY, op->ino};
    else if (is_named(op->name, QUOTA_ATTRIBUTE_USER "default"))
        account = (struct quota_account){QUOTA_USER, QUOTA_DEFAULT_ID};
    else if (is_named(op->name, QUOTA_ATTRIBUTE_GROUP "default"))
        account = (struct quota_account){QUOTA_GROUP, QUOTA_DEFAULT_ID};
    else if (number_behind(op->name, QUOTA_ATTRIBUTE_USER, 10, &account.id))
        account.type = QUOTA_USER;
    else if (number_behind(op->name, QUOTA_ATTRIBUTE_GROUP, 10, &account.id))
        account.type = QUOTA_GROUP;
    uint64_t most = account.type == QUOTA_DIRECTORY ? QUOTA_IDS - 1 : UINT32_MAX;
    return account.id <= most ? account : (struct quota_account){QUOTA_HEAD, 0};
}

/* OK: it is uid 0, or the owner of the whole. */
static enum err is_in_charge(struct fs_call *call)
{
    struct inode root;
    if (call->op->cred.uid == 0)
        return OK;
    enum err err = inode_get(call, FS_ROOT_INO, ERR_CORRUPT, &root);
    return err == OK && root.uid != call->op->cred.uid ? ERR_PERM : err;
}

static bool is_in_group(const struct fs_cred *cred, uint64_t gid)
{
    bool in = cred->gid == gid;
    for (uint32_t i = 0; i < cred->group_count; i++)
        in = in || cred->groups[i] == gid;
    return in;
}

static enum err may_ask(struct fs_call *call, struct quota_account account)
{
    const struct fs_cred *cred = &call->op->cred;
    bool own = (account.type == QUOTA_USER && account.id == cred->uid) ||
               (account.type == QUOTA_GROUP && is_in_group(cred, account.id));
    return own ? OK : is_in_charge(call);
}

/* --- records --- */

/* NODATA: there is none. */
static enum err get_record(struct fs_call *call, struct object_key key, struct bytes *value)
{
    struct object_version version;
    enum err err = ws_get(call->ws, key, &version);
    if (err == OK && !version.present)
        return ERR_NODATA;
    *value = version.value;
    return err;
}

static enum err get_limit(struct fs_call *call, struct quota_account account,
                          struct quota_limit *out)
{
    struct bytes value;
    *out = (struct quota_limit){0};
    enum err err = get_record(call, quota_limit_key(account), &value);
    if (err == OK && !fs_expect(call, quota_limit_decode(value, out)))
        return ERR_CORRUPT;
    return err;
}

static void put_limit(struct fs_call *call, struct quota_account account,
                      const struct quota_limit *limit)
{
    uint8_t bytes[QUOTA_BYTES];
    ws_put(call->ws, quota_limit_key(account), quota_limit_encode(limit, bytes));
}

static enum err get_head(struct fs_call *call, struct quota_head *out)
{
    struct bytes value;
    *out = (struct quota_head){0};
    enum err err = get_record(call, quota_head_key(), &value);
    if (err == OK && !fs_expect(call, quota_head_decode(value, out)))
        return ERR_CORRUPT;
    return err;
}

static void put_head(struct fs_call *call, const struct quota_head *head)
{
    uint8_t bytes[QUOTA_BYTES];
    ws_put(call->ws, quota_head_key(), quota_head_encode(head, bytes));
}

/* --- setting --- */

static enum err set_directory(struct fs_call *call, const struct quota_wish *wish)
{
    struct quota_account account = {QUOTA_DIRECTORY, call->op->ino};
    struct quota_limit limit;
    struct inode dir;
    ws_want(call->ws, quota_limit_key(account));
    enum err err = inode_get(call, account.id, ERR_STALE, &dir);
    enum err found = err == OK ? get_limit(call, account, &limit) : err;
    if (found != OK && found != ERR_NODATA)
        return found;
    if (!inode_is_dir(&dir))
        return ERR_NOTDIR;
    if (dir.nlink == 0)
        return ERR_NOENT;
    if (dir.tree != dir.ino) {
        if (found == OK && limit.above != dir.tree)
            return ERR_BUSY; /* it was moved, and what it had counts for the old place yet */
        limit = (struct quota_limit){.above = dir.tree};
        dir.tree = dir.ino;
        inode_changed(call, &dir);
        inode_put(call, &dir);
        if (dir.entries)
            quota_mark(call, dir.ino, 0);
    }
    limit.bytes = wish->bytes;
    limit.files = wish->files;
    put_limit(call, account, &limit);
    return OK;
}

static enum err set_owner(struct fs_call *call, struct quota_account account,
                          const struct quota_wish *wish)
{
    struct quota_head head;
    enum err err = get_head(call, &head);
    if (err != OK && err != ERR_NODATA)
        return err;
    if (err == ERR_NODATA)
        put_head(call, &head); /* counting begins */
    put_limit(call, account, &(struct quota_limit){.bytes = wish->bytes, .files = wish->files});
    return OK;
}

static enum err set_terms(struct fs_call *call, struct quota_account account,
                          const struct quota_terms *terms)
{
    const struct object_key key = quota_annex_key(account, QUOTA_TERMS);
    uint8_t bytes[QUOTA_ANNEX_BYTES];
    struct object_version old;
    const enum err err = ws_get(call->ws, key, &old);
    if (err == OK && quota_has_terms(terms))
        ws_put(call->ws, key, quota_terms_encode(terms, bytes));
    else if (err == OK && old.present)
        ws_delete(call->ws, key);
    return err;
}

enum err quota_set(struct fs_call *call)
{
    const struct fs_op *op = call->op;
    struct quota_account account = quota_account_named(op);
    struct quota_wish wish;
    if (!account.type || op->txn)
        return ERR_NOTSUP;
    if (!quota_read_wish(op->value, &wish))
        return ERR_INVAL;
    enum err err = is_in_charge(call);
    if (err == OK)
        err = account.type == QUOTA_DIRECTORY ? set_directory(call, &wish)
                                              : set_owner(call, account, &wish);
    return err == OK ? set_terms(call, account, &wish.terms) : err;
}

/* --- taking away --- */

static enum err remove_directory(struct fs_call *call)
{
    struct quota_account account = {QUOTA_DIRECTORY, call->op->ino};
    struct quota_limit limit;
    struct inode dir;
    ws_want(call->ws, quota_limit_key(account));
    enum err err = inode_get(call, account.id, ERR_STALE, &dir);
    if (err == OK)
        err = get_limit(call, account, &limit);
    if (err != OK || dir.tree != dir.ino)
        return err != OK ? err : ERR_NODATA;
    dir.tree = limit.above;
    inode_changed(call, &dir);
    inode_put(call, &dir);
    if (dir.entries)
        quota_mark(call, dir.ino, 0);
    put_limit(call, account, &(struct quota_limit){.above = limit.above, .ending = true});
    return OK;
}

/* With the last of them counting ends. */
static enum err remove_owner(struct fs_call *call, struct quota_account account)
{
    struct ws_range all = {OBJECT_SESSION, QUOTA_SESSION, quota_key(QUOTA_USER, 0, false).sub,
                           quota_key(QUOTA_DIRECTORY, 0, false).sub - 1, WS_SCAN_MAX};
    struct quota_limit limit;
    struct quota_head head;
    struct ws_scan found;
    enum err err = get_limit(call, account, &limit);
    if (err == OK)
        err = get_head(call, &head);
    if (err == OK)
        err = ws_scan(call->ws, &all, &found);
    if (err != OK)
        return err;
    uint32_t others = found.more;
    for (uint32_t i = 0; i < found.count; i++)
        others += !(found.found[i].key.sub & 1);
    ws_delete(call->ws, quota_limit_key(account));
    if (others == 1) {
        head = (struct quota_head){.ending = true};
        put_head(call, &head);
    }
    return OK;
}

enum err quota_remove(struct fs_call *call)
{
    struct quota_account account = quota_account_named(call->op);
    if (!account.type || call->op->txn)
        return ERR_NOTSUP;
    enum err err = is_in_charge(call);
    if (err != OK)
        return err;
    return account.type == QUOTA_DIRECTORY ? remove_directory(call) : remove_owner(call, account);
}

/* --- asking --- */

static enum err get_from_workspace(void *ctx, struct object_key key, struct object_version *out)
{
    return ws_get(ctx, key, out);
}

/* NODATA: a directory has no limit. */
static enum err get_state(struct fs_call *call, struct quota_account account,
                          struct quota_state *out)
{
    const struct quota_source source = {get_from_workspace, call->ws, true};
    const enum err err = quota_load(&source, account, out);
    if (err != OK)
        return err;
    quota_age(out, &call->volume->retention);
    return account.type == QUOTA_DIRECTORY && out->origin == QUOTA_UNLIMITED ? ERR_NODATA : OK;
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t tighter(uint64_t a, uint64_t b)
{
    return a && b ? smaller(a, b) : a + b;
}

/* All that is above has to have room, too. */
static enum err look_above(struct fs_call *call, uint64_t tree, struct quota_report *r)
{
    struct quota_state state;
    for (uint32_t steps = 0; tree; tree = state.limit.above, steps++) {
        const enum err err = get_state(call, (struct quota_account){QUOTA_DIRECTORY, tree}, &state);
        if (err != OK || steps > QUOTA_NESTED)
            return err != OK ? err : ERR_CORRUPT;
        const struct quota_report above = quota_report_of(&state, &call->volume->retention);
        r->left_bytes = smaller(r->left_bytes, above.left_bytes);
        r->left_files = smaller(r->left_files, above.left_files);
        r->least_bytes = tighter(r->least_bytes, above.least_bytes);
        r->least_files = tighter(r->least_files, above.least_files);
    }
    return OK;
}

/* How far is counting? Of directories nobody knows beforehand how much there is.
 * NODATA: the account has no quota, and its usage is being removed, so it would be wrong. */
static enum err look_how_far(struct fs_call *call, const struct quota_state *state,
                             struct quota_report *r)
{
    struct quota_head head;
    struct ws_scan marks;
    struct ws_range all = {OBJECT_SESSION, QUOTA_SESSION, quota_key(QUOTA_MARK, 0, false).sub,
                           UINT64_MAX, 1};
    r->counted = 100;
    if (r->account.type == QUOTA_DIRECTORY) {
        enum err err = ws_scan(call->ws, &all, &marks);
        r->counted = err == OK && marks.count ? 0 : 100;
        return err;
    }
    enum err err = get_head(call, &head);
    if (err != OK || head.counted == UINT64_MAX)
        return err == ERR_NODATA ? OK : err;
    if (head.ending && state->origin == QUOTA_UNLIMITED)
        return ERR_NODATA;
    r->counted = head.ending ? 0 : (uint32_t)(head.counted / (head.last / 100 + 1));
    if (r->counted > 99)
        r->counted = 99; /* what was made since is left */
    return OK;
}

static enum err look_at(struct fs_call *call, struct quota_account account, struct quota_report *r)
{
    struct quota_state state;
    enum err err = get_state(call, account, &state);
    if (err != OK)
        return err;
    *r = quota_report_of(&state, &call->volume->retention);
    err = look_above(call, state.limit.above, r);
    return err == OK ? look_how_far(call, &state, r) : err;
}

static enum err get_one(struct fs_call *call, struct quota_account account)
{
    struct quota_report report;
    struct quota_head head;
    struct inode inode;
    enum err err;
    if (account.type == QUOTA_DIRECTORY) {
        err = inode_get(call, call->op->ino, ERR_STALE, &inode);
        account.id = inode.tree;
        if (err == OK && !account.id)
            return ERR_NODATA;
    } else {
        err = may_ask(call, account);
        if (err == OK)
            err = get_head(call, &head);
    }
    if (err == OK)
        err = look_at(call, account, &report);
    if (err != OK)
        return err;
    char *text = arena_alloc(&call->ws->arena, QUOTA_TEXT_MAX);
    size_t len = quota_print(&report, text);
    call->result->value = (struct bytes){(const uint8_t *)text, len};
    return OK;
}

/* --- all of them --- */

struct listing {
    char *text;
    size_t len;
};

static enum err add_report(struct fs_call *call, struct quota_account account, struct listing *out)
{
    struct quota_report report;
    struct quota_state state;
    enum err err = look_at(call, account, &report);
    if (err == OK)
        err = get_state(call, account, &state);
    if (err != OK || quota_is_ending(&state))
        return err;
    out->len += quota_print(&report, out->text + out->len);
    out->text[out->len++] = '\n';
    return OK;
}

/* The records of a limit and of its use stand side by side; either may be missing. */
static enum err get_all(struct fs_call *call, uint64_t from)
{
    struct ws_range all = {OBJECT_SESSION, QUOTA_SESSION, from,
                           quota_key(QUOTA_MARK, 0, false).sub - 1, LIST_OBJECTS};
    struct ws_scan found;
    uint64_t first = quota_key(QUOTA_USER, 0, false).sub;
    if (all.from < first)
        all.from = first;
    enum err err = all.from <= all.to ? ws_scan(call->ws, &all, &found) : ERR_INVAL;
    if (err == OK && (found.count || all.from > first))
        err = is_in_charge(call); /* anybody's backup may learn that there are none */
    if (err != OK)
        return err;
    struct listing out = {.text =
                              arena_alloc(&call->ws->arena, (LIST_OBJECTS + 1) * QUOTA_TEXT_MAX)};
    uint64_t next = found.count ? (found.found[found.count - 1].key.sub | 1) + 1 : 0;
    for (uint32_t i = 0; i < found.count; i++) {
        bool use;
        struct quota_account account = quota_account_of(&found.found[i].key, &use);
        bool same = i && found.found[i].key.sub >> 1 == found.found[i - 1].key.sub >> 1;
        enum err one = same ? OK : add_report(call, account, &out);
        err = one == OK || one == ERR_NODATA ? err : one;
        if (err != OK && err != ERR_NEED)
            return err;
    }
    if (err == OK && found.more)
        out.len += (size_t)snprintf(out.text + out.len, QUOTA_TEXT_MAX, "more %" PRIx64 "\n", next);
    call->result->value = (struct bytes){(const uint8_t *)out.text, out.len};
    return err;
}

/* --- where a directory is --- */

/* The name by which `dir` has the inode; NOENT: it has none. */
static enum err name_in(struct fs_call *call, uint64_t dir, uint64_t ino, struct bytes *name)
{
    struct ws_range range = {OBJECT_DIRENT, dir, 0, UINT64_MAX, WS_SCAN_MAX};
    for (bool more = true; more;) {
        struct ws_scan scan;
        enum err err = ws_scan(call->ws, &range, &scan);
        if (err != OK)
            return err;
        for (uint32_t i = 0; i < scan.count; i++) {
            struct dir_bucket bucket = {.key = scan.found[i].key};
            err = bucket_decode(&call->ws->arena, scan.found[i].version.value, &bucket);
            for (uint32_t j = 0; err == OK && j < bucket.count; j++)
                if (bucket.entries[j].ino == ino) {
                    *name = bucket.entries[j].name;
                    return OK;
                }
        }
        more = scan.more && scan.count;
        range.from = more ? scan.found[scan.count - 1].key.sub + 1 : 0;
    }
    return ERR_NOENT;
}

static enum err get_name(struct fs_call *call, uint64_t ino)
{
    struct inode dir;
    struct bytes name;
    enum err err = is_in_charge(call);
    if (err == OK)
        err = ino == FS_ROOT_INO ? ERR_NODATA : inode_get(call, ino, ERR_NOENT, &dir);
    if (err == OK)
        err = inode_is_dir(&dir) ? name_in(call, dir.parent, ino, &name) : ERR_NOTDIR;
    if (err != OK)
        return err;
    char *text = arena_alloc(&call->ws->arena, 24 + name.len);
    size_t len = (size_t)snprintf(text, 24, "%" PRIu64 " ", dir.parent);
    memcpy(text + len, name.data, name.len);
    call->result->value = (struct bytes){(const uint8_t *)text, len + name.len};
    return OK;
}

enum err quota_get(struct fs_call *call)
{
    struct quota_account account = quota_account_named(call->op);
    uint64_t number;
    if (call->op->txn) /* what everybody changes is no part of a transaction */
        return ERR_NODATA;
    if (account.type)
        return get_one(call, account);
    if (number_behind(call->op->name, QUOTA_ATTRIBUTE_ALL, 16, &number))
        return get_all(call, number);
    if (number_behind(call->op->name, QUOTA_ATTRIBUTE_NAME, 10, &number))
        return get_name(call, number);
    return ERR_NODATA;
}
