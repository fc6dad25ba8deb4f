/* SPDX-License-Identifier: MIT
 *
 * kept.c: what the kernel keeps of a volume that other machines change too.
 *
 * Definitions
 *   promise   request.keep_ns: the agent's word that an answer stays true for so long, unless it is
 *             recalled (mount_recall), because another machine is about to change what it is about
 *   changes   are this mount's own
 *
 * Law
 *   K1  Attributes are kept for as long as they were promised, less KEPT_MARGIN_NS. Not those of
 *       files that are read through the kernel's pages (shared.c): there, asking for them is what
 *       drops old pages; but with options.expire_ms, which is the promise then, or
 *       with page-cache = on (pages.c, PG6).
 *   K2  A recall is over when the kernel has dropped the attributes, and those in answers that it
 *       has not taken in yet: it says that it does not know an inode of which it was told, and is
 *       asked again until it does, or has forgotten it. It is not made to drop pages of mappings:
 *       it would wait for one that is being written, which may wait for the other machine; and a
 *       process that is killed meanwhile never ends, nor do those that wait for it.
 *   K3  Others see the effect of a change before we have its answer. So before it is asked for, the
 *       kernel drops the attributes of what it changes, and until it has been answered none are
 *       kept; nor are they of what was asked for before that, or before a recall.
 *   K4  The loop sends word only about inodes that the request at hand holds on to, and only about
 *       attributes (change.c, N4). All else may wait for an answer of ours, and has a thread of its
 *       own (env_uv_wait).
 *   K5  With page-cache = on, the attributes in the answer to a CREATE or SETATTR are kept, too.
 *       The kernel takes them in even if it was told to drop them meanwhile, so a recall first
 *       waits for the receipt (receipts.h).
 *
 * With page-cache = on the kernel keeps more: see dentries.c, listings.c and pages.c. Otherwise:
 *
 * Names are not kept, but for a moment (names.c): a use is a LOOKUP, which an agent with a lease
 * answers by itself. What Linux has for taking names back does not do: FUSE_NOTIFY_INVAL_ENTRY
 * waits for the directory's lock, which a program may hold that waits for the other machine;
 * FUSE_NOTIFY_INC_EPOCH unmounts what is mounted on directories of the volume, calls running
 * programs deleted, and makes getcwd(2) fail at times.
 *
 * Nor is data, but for mappings and files that never change (making.c); ahead.c has some. A kernel
 * that reads a file through its pages goes by the size that it was told last, and does not listen
 * to an answer when it has taken in another since it asked, though that may be the older one:
 * read(2) would miss what another machine has just appended.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "core/client/refs.h"
#include "io/fuse/private.h"

#define AGAIN_NS UINT64_C(1000000) /* between two questions about an answer that is on its way */

/* --- attributes --- */

bool kept_since(struct mount *mount, uint64_t ino, uint32_t began)
{
    const struct ref_note *note = agent_note(mount->agent, ino);
    return note && !note->changes && (!note->changed || (int32_t)(note->changed - began) <= 0);
}

static bool is_applied(struct mount *mount, struct unapplied *reply)
{
    if (reply->who && receipt_given(&mount->dentries.receipts, reply->who, reply->receipt))
        reply->who = 0;
    return reply->who == 0;
}

/* K5. */
static bool may_keep_own(struct call *call, const struct fs_attr *attr)
{
    struct mount *mount = call->mount;
    const struct fs_op *op = &call->request.op;
    bool creates = op->code == FS_MKNOD && kept_since(mount, attr->ino, call->began);
    bool sets = op->code == FS_SETATTR && !(op->set & FS_SET_SIZE) && call->undisturbed;
    return (sets || creates) && !call->syncs && call->who && pages_are_on(mount) &&
           is_applied(mount, &mount->unapplied[call->who & (LOSERS - 1)]);
}

double kept_attributes(struct call *call, const struct fs_attr *attr)
{
    struct mount *mount = call->mount;
    enum fs_code code = call->request.op.code;
    bool expires = mount->options.expire_ms > 0;
    uint64_t keep_ns =
        expires ? mount->options.expire_ms * UINT64_C(1000000) : call->request.keep_ns;
    bool told = code == FS_LOOKUP || code == FS_GETATTR || code == FS_READDIR;
    bool may = mount->direct || expires || pages_are_on(mount);
    if (!may || keep_ns <= KEPT_MARGIN_NS ||
        !(told ? kept_since(mount, attr->ino, call->began) : may_keep_own(call, attr)) ||
        own_version_varies(mount, attr->ino) || dentries_are_changing(mount, attr->ino))
        return 0;
    struct ref_note *note = agent_note(mount->agent, attr->ino);
    if (!note || note->number || place_is_other(call)) /* places.c, D2 */
        return 0;
    if (!told)
        mount->unapplied[call->who & (LOSERS - 1)] = (struct unapplied){
            attr->ino, receipt_expect(&mount->dentries.receipts, call->who), call->who, false};
    note->attributes = true;
    mount->promised = true;
    return (double)(keep_ns - KEPT_MARGIN_NS) / 1e9;
}

/* --- changes of this mount --- */

struct looked *kept_thread(const struct call *call)
{
    struct looked *looked = &call->mount->looked[call->who & (LOSERS - 1)];
    names_displaced(call->mount, call->who);
    if (looked->who != call->who)
        *looked = (struct looked){.who = call->who};
    return looked;
}

void kept_looked(struct call *call, const struct fs_attr *attr)
{
    if (!call->mount->options.shared || !call->who)
        return;
    struct looked *looked = kept_thread(call);
    looked->before = looked->last;
    looked->last = attr ? attr->ino : 0;
    looked->parent = call->request.op.ino;
    looked->name = checksum64(call->request.op.name.data, call->request.op.name.len, 0);
    looked->dir = attr && S_ISDIR(attr->mode);
    looked->fresh = true;
}

uint64_t kept_take_lookup(struct mount *mount, uint32_t who)
{
    struct looked *looked = &mount->looked[who & (LOSERS - 1)];
    if (looked->who != who || !looked->fresh)
        return 0;
    looked->fresh = false;
    return looked->last;
}

uint64_t kept_directory(const struct call *call, uint64_t parent, struct bytes name)
{
    const struct looked *looked = &call->mount->looked[call->who & (LOSERS - 1)];
    bool is_it = call->who && looked->who == call->who && looked->dir && looked->parent == parent &&
                 looked->name == checksum64(name.data, name.len, 0);
    uint64_t cached = dentries_find_directory(call->mount, parent, name);
    return cached ? cached : is_it ? looked->last : 0;
}

/* What a request changes. That of a name which is taken away, or replaced, was looked up by the
 * same thread just before, unless the kernel had kept the name. */
static void find_changes(struct call *call)
{
    const struct looked *looked = &call->mount->looked[call->who & (LOSERS - 1)];
    const struct fs_op *op = &call->request.op;
    uint64_t *inos = call->changes;
    uint64_t last = looked->who == call->who ? looked->last : 0;
    memset(inos, 0, sizeof call->changes);
    switch (op->code) {
    case FS_UNLINK:
    case FS_RMDIR:
        inos[2] = names_find(call->mount, op->ino, op->name);
        inos[1] = last;
        inos[0] = op->ino;
        break;
    case FS_RENAME:
        inos[5] = names_find(call->mount, op->ino2, op->name2);
        inos[4] = names_find(call->mount, op->ino, op->name);
        inos[3] = last;
        inos[2] = looked->who == call->who ? looked->before : 0;
        inos[1] = op->ino2;
        inos[0] = op->ino;
        break;
    case FS_LINK:
        inos[1] = op->ino2;
        inos[0] = op->ino;
        break;
    case FS_COPY:
        inos[0] = op->ino2;
        break;
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_WRITE:
    case FS_SETATTR:
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
    case FS_FALLOCATE:
        inos[0] = op->ino;
        break;
    default:
        break;
    }
}

void kept_drop(struct mount *mount, uint64_t ino)
{
    struct ref_note *note = agent_note(mount->agent, ino);
    if (!note || !note->attributes)
        return;
    wire_invalidate(mount, ino, -1);
    note->attributes = false;
}

void kept_begin(struct call *call)
{
    struct mount *mount = call->mount;
    call->began = mount->changed;
    find_changes(call);
    if (call->changes[0])
        kept_take_lookup(mount, call->who);
    for (uint32_t i = 0; i < CHANGES_MAX; i++) {
        uint64_t ino = call->changes[i];
        struct ref_note *note = ino ? agent_note(mount->agent, ino) : NULL;
        if (!note)
            continue;
        note->changes++;
        ahead_doubt(mount->ahead, ino);
        kept_drop(mount, ino);
    }
    dentries_begin(call);
}

/* What is asked for from now on is of a later time. 0 stands for none. */
static uint32_t next_time(struct mount *mount)
{
    if (++mount->changed == 0)
        mount->changed = 1;
    return mount->changed;
}

void kept_end(struct call *call)
{
    call->undisturbed = false;
    for (uint32_t i = 0; i < CHANGES_MAX; i++) {
        uint64_t ino = call->changes[i];
        struct ref_note *note = ino ? agent_note(call->mount->agent, ino) : NULL;
        call->changes[i] = 0;
        if (!note)
            continue;
        if (note->changes) /* 0: forgotten meanwhile, because a program was killed */
            note->changes--;
        if (i == 0)
            call->undisturbed = kept_since(call->mount, ino, call->began);
        note->changed = next_time(call->mount);
    }
}

/* --- recalls --- */

struct recall {
    struct env_timer timer; /* first */
    struct env_wait wait;
    struct mount *mount;
    uint64_t token;
    void (*done)(void *ctx, uint64_t token);
    void *ctx;
    bool meets_own; /* it concerns one of mount->unapplied */
    uint64_t names; /* when the last name has run out */
    uint32_t count, used_count, revoked_count, listed_count;
    uint64_t *revoked; /* directories whose names may still be in use: dentries.c, DE4 */
    uint64_t *listed;  /* directories whose pages have to be dropped: listings.c, LI3 */
    uint64_t *used;    /* of them, those whose attributes it has kept */
    uint64_t inos[];   /* that the kernel may still keep something of */
};

static struct recall *recall_of(struct env_wait *wait)
{
    return OWNER(wait, struct recall, wait);
}

static void recall_work(struct env_wait *wait)
{
    struct recall *recall = recall_of(wait);
    uint32_t left = 0;
    for (uint32_t i = 0; i < recall->count; i++)
        if (wire_invalidate(recall->mount, recall->inos[i], -1) == ENOENT)
            recall->inos[left++] = recall->inos[i];
    recall->count = left;
    for (uint32_t i = 0; i < recall->listed_count; i++)
        wire_invalidate(recall->mount, recall->listed[i], 0);
}

static bool waits_for_directories(struct recall *recall)
{
    while (recall->listed_count)
        listings_dropped(recall->mount, recall->listed[--recall->listed_count]);
    while (recall->revoked_count &&
           !dentries_delay_recall(recall->mount, recall->revoked[recall->revoked_count - 1]))
        recall->revoked_count--;
    return recall->revoked_count > 0;
}

static void recall_again(struct env_timer *timer)
{
    struct recall *recall = (struct recall *)(void *)timer;
    struct mount *mount = recall->mount;
    bool applied = true;
    for (uint32_t i = 0; i < LOSERS && recall->meets_own && !mount->severed; i++)
        if (mount->unapplied[i].recalled && !is_applied(mount, &mount->unapplied[i]))
            applied = false;
    if (applied)
        env_uv_wait(mount->env, &recall->wait);
    else
        mount->env->ops->timer_start(mount->env, timer, AGAIN_NS); /* K5 */
}

static void recall_done(struct env_wait *wait)
{
    struct recall *recall = recall_of(wait);
    struct mount *mount = recall->mount;
    uint32_t left = 0;
    for (uint32_t i = 0; i < recall->count && !mount->severed; i++) {
        const struct ref_note *note = agent_note(mount->agent, recall->inos[i]);
        if (note && !note->number)
            recall->inos[left++] = recall->inos[i];
    }
    recall->count = left;
    uint64_t now = mount->env->ops->mono_ns(mount->env);
    bool polls = waits_for_directories(recall) || left;
    if (polls || (now < recall->names && !mount->severed)) {
        mount->env->ops->timer_start(mount->env, &recall->timer,
                                     polls ? AGAIN_NS : recall->names - now);
        return;
    }
    mount->recalls--;
    mount->env->ops->timer_stop(mount->env, &recall->timer);
    recall->done(recall->ctx, recall->token);
    renew(mount->renewals, recall->used, recall->used_count);
    free(recall);
    mount_ended_call(mount);
}

static bool recall_own(struct mount *mount, uint64_t ino)
{
    bool any = false;
    for (uint32_t i = 0; i < LOSERS; i++)
        if (mount->unapplied[i].who && mount->unapplied[i].ino == ino)
            any = mount->unapplied[i].recalled = true;
    return any;
}

static void recall_add(struct recall *recall, uint64_t ino)
{
    struct mount *mount = recall->mount;
    struct ref_note *note = agent_note(mount->agent, ino);
    uint64_t names = names_recall(mount, ino);
    recall->names = names > recall->names ? names : recall->names;
    if (dentries_revoke(mount, ino))
        recall->revoked[recall->revoked_count++] = ino;
    if (listings_recall(mount, ino))
        recall->listed[recall->listed_count++] = ino;
    if (!note || note->number) /* places.c, D2 */
        return;
    if (note->attributes)
        recall->used[recall->used_count++] = ino;
    recall->meets_own |= recall_own(mount, ino);
    note->attributes = false;
    note->changed = next_time(mount);
    ahead_doubt(mount->ahead, ino);
    recall->inos[recall->count++] = ino;
}

void mount_recall(struct mount *mount, const struct mount_recalled *recalled)
{
    const size_t room = 2 * (size_t)recalled->count; /* each may bring its directory */
    struct recall *recall = allocated(malloc(sizeof *recall + 4 * sizeof *recall->inos * room));
    *recall = (struct recall){.timer.fire = recall_again,
                              .wait = {.run = recall_work, .done = recall_done},
                              .mount = mount,
                              .token = recalled->token,
                              .done = recalled->done,
                              .ctx = recalled->ctx};
    recall->used = recall->inos + room;
    recall->revoked = recall->used + room;
    recall->listed = recall->revoked + room;
    for (uint32_t i = 0; i < recalled->count && !mount->severed; i++) {
        const uint64_t dir = dentries_recalled_with(mount, recalled->inos[i]);
        recall_add(recall, recalled->inos[i]);
        if (dir)
            recall_add(recall, dir);
    }
    if (recall->count == 0 && !recall->names && !recall->revoked_count && !recall->listed_count) {
        free(recall);
        recalled->done(recalled->ctx, recalled->token);
        return;
    }
    mount->recalls++;
    recall_again(&recall->timer);
}
