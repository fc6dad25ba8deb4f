/* SPDX-License-Identifier: MIT
 *
 * own_version.c: see own_version.h.
 *
 * After a merge, one inode of the kernel can stand for two of the volume: the file that a program
 * has open, and the other side's version, which has its number. Most requests name their open file.
 * That of fstat(2) does not, and differs from that of stat(2) only in the LOOKUP before it.
 *
 * Definitions
 *   followed   of an open file: on a volume that names versions
 *   moved      of a followed file: its version is in another inode than it was opened by
 *
 * Invariants
 *   OV1  A request through an open file goes to the version that the file has used.
 *   OV2  A GETATTR that does not follow its thread's LOOKUP is about an open file: the one that the
 *        thread used last, or else, as descriptors are inherited, the one that anybody did.
 *   OV3  For the process that uses a moved file, the two inodes have exchanged their numbers. So
 *        the file keeps its st_ino, and a name has that number only if it leads to the file's
 *        version, even if the file has not been used since the merge. SQLite relies on this before
 *        it writes a journal beside the name, and before it removes a write-ahead log there.
 *   OV4  The kernel keeps neither names nor attributes of a followed file or its version.
 *   OV5  Linux has one size and one page cache for each of its inodes. So a file that is found to
 *        have moved keeps the kernel's inode, and later opens get another (places.c).
 *   OV6  An open file that has used no version gets one when this mount takes its last name. Else
 *        it would reach the file that has replaced it, if a merge puts that into the same inode.
 */
#include "io/fuse/own_version.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/client/refs.h"
#include "io/fuse/databases.h"
#include "io/fuse/private.h"

static int followed_order(const struct opened *a, const struct opened *b)
{
    if (a->ino != b->ino)
        return a->ino < b->ino ? -1 : 1;
    return a->file < b->file ? -1 : a->file > b->file;
}

RB_PROTOTYPE(followed_files, opened, followed_link, followed_order)
RB_GENERATE(followed_files, opened, followed_link, followed_order)

static bool follows_versions(const struct mount *mount)
{
    return mount->options.shared && !mount->options.editions;
}

static bool is_moved(const struct opened *opened)
{
    return opened->version.ino && opened->version.ino != opened->ino;
}

static struct opened *first_followed(struct mount *mount, uint64_t ino)
{
    struct opened key = {.ino = ino};
    struct opened *first = RB_NFIND(followed_files, &mount->versions.followed, &key);
    return first && first->ino == ino ? first : NULL;
}

/* --- the kernel's inodes: OV5 --- */

static uint8_t current_number(struct mount *mount, uint64_t ino)
{
    const struct ref_note *note = agent_note(mount->agent, ino);
    return note ? note->number : 0;
}

/* shm.c drops the pages of a "-shm" file by the inode's own number. */
static void split(struct mount *mount, const struct opened *opened)
{
    const struct ref_note *note = agent_note(mount->agent, opened->ino);
    INVARIANT(is_moved(opened));
    if (note && note->number == opened->number && !note->shm)
        place_split(mount, opened->ino);
}

bool own_version_admit(struct mount *mount)
{
    struct fuse_in_header *in = (void *)mount->current->data;
    uint64_t ino = place_inode(in->nodeid);
    switch (in->opcode) {
    case FUSE_OPEN:
        if (mount->versions.uses && in->nodeid >> PLACE_SHIFT != current_number(mount, ino))
            return false;
        break;
    case FUSE_COPY_FILE_RANGE: {
        struct fuse_copy_file_range_in *copy = (void *)(in + 1);
        copy->nodeid_out = place_inode(copy->nodeid_out);
        return true; /* the source's dirty pages are written back by the kernel's number */
    }
    case FUSE_READ:
    case FUSE_WRITE:
    case FUSE_FALLOCATE:
    case FUSE_GETLK:
    case FUSE_SETLK:
    case FUSE_SETLKW:
    case FUSE_FLUSH:
    case FUSE_RELEASE:
        break;
    default:
        return true;
    }
    in->nodeid = ino;
    return true;
}

/* --- open files --- */

static struct opened *note_use(struct mount *mount, uint64_t file, uint64_t ino, uint32_t who)
{
    struct opened *opened = opened_find(mount, file);
    INVARIANT(follows_versions(mount));
    if (!opened)
        opened = opened_add(mount, file, ino);
    if (!opened->used) {
        opened->number = current_number(mount, ino);
        RB_INSERT(followed_files, &mount->versions.followed, opened);
    }
    opened->used = ++mount->versions.uses;
    opened->user = who ? who : opened->user;
    return opened;
}

static void note_version(struct mount *mount, struct opened *opened, struct open_version told)
{
    INVARIANT(opened->used && told.ino);
    if (is_moved(opened))
        LIST_REMOVE(opened, moved_link);
    opened->version = told;
    if (!is_moved(opened))
        return;
    LIST_INSERT_HEAD(&mount->versions.moved, opened, moved_link);
    kernel_drop(&mount->cache, told.ino); /* OV4 */
    split(mount, opened);
}

void own_version_opened(struct mount *mount, uint64_t file, uint64_t ino, uint32_t who)
{
    kernel_take_lookup(&mount->cache, who);
    if (mount->versions.uses)
        note_use(mount, file, ino, who);
}

void own_version_closed(struct mount *mount, struct opened *opened)
{
    INVARIANT(opened->used || !is_moved(opened));
    databases_closed(mount, opened->file);
    if (opened->used)
        RB_REMOVE(followed_files, &mount->versions.followed, opened);
    if (is_moved(opened))
        LIST_REMOVE(opened, moved_link);
}

void own_version_restore(struct mount *mount, struct opened *opened, uint64_t nodeid,
                         const struct open_version *version)
{
    note_use(mount, opened->file, place_inode(nodeid), opened->user);
    opened->number = (uint8_t)(nodeid >> PLACE_SHIFT);
    if (version->ino)
        note_version(mount, opened, *version);
}

/* --- requests --- */

/* OV2 */
static const struct opened *described(const struct call *call)
{
    const struct opened *best = NULL;
    for (struct opened *one = first_followed(call->mount, call->node);
         one && one->ino == call->node; one = RB_NEXT(followed_files, NULL, one)) {
        if (one->number != parent_of(call) >> PLACE_SHIFT)
            continue;
        bool own = one->user == call->who, best_own = best && best->user == call->who;
        if (!best || own > best_own || (own == best_own && one->used > best->used))
            best = one;
    }
    return best;
}

/* open(2) with O_TRUNC empties the file by name, behind the opening. */
static const struct opened *truncated(const struct call *call)
{
    struct mount *mount = call->mount;
    const struct opened *opened =
        opened_find(mount, mount->session_looked[call->who & (LOSERS - 1)].opened);
    bool is_it =
        opened && opened->ino == call->node && opened->pid == call->who && !opened->version.ino;
    return is_it ? opened : NULL;
}

void own_version_follow(struct call *call, const struct fuse_file_info *fi)
{
    struct fs_op *op = &call->request.op;
    const struct opened *opened = NULL;
    if (!follows_versions(call->mount) || !open_version_routes(op))
        return;
    bool by_name = kernel_take_lookup(&call->mount->cache, call->who) == call->node;
    if (fi)
        opened = opened_find(call->mount, fi->fh);
    else if (op->code != FS_GETATTR)
        opened = truncated(call);
    else if (call->who && !by_name)
        opened = described(call);
    bool shows = opened && opened->version.ino;
    call->follows = shows || ((fi || opened) && open_version_applies(op));
    if (call->follows)
        call->file = fi ? fi->fh : opened->file;
    if (shows)
        open_version_show(op, opened->version); /* OV1 */
}

/* OV6 */
static void note_unnamed(struct mount *mount, struct open_version told)
{
    for (struct opened *one = first_followed(mount, told.ino); one && one->ino == told.ino;
         one = RB_NEXT(followed_files, NULL, one)) {
        if (one->version.ino)
            continue;
        note_version(mount, one, told);
        resume_touch_opened(mount, one);
    }
}

void own_version_answered(struct call *call)
{
    struct mount *mount = call->mount;
    const struct open_version told = call->request.result.version;
    if (call->request.err != OK || !told.ino || !follows_versions(mount))
        return;
    if (!mount->versions.uses) /* OV6 needs every open file from now on */
        mount->versions.uses = 1;
    if (call->request.op.code == FS_UNLINK || call->request.op.code == FS_RENAME)
        note_unnamed(mount, told);
    if (!call->follows || call->answered)
        return;
    bool uses = call->request.op.code != FS_GETATTR; /* and so holds the file open */
    struct opened *opened =
        uses ? note_use(mount, call->file, call->node, call->who) : opened_find(mount, call->file);
    if (opened)
        note_version(mount, opened, told);
}

/* --- operations without a token --- */

struct question {
    struct request request; /* first */
    struct call *call;
    uint64_t file;
    void (*next)(struct call *call);
};

static void found(struct request *request)
{
    struct question *question = (struct question *)(void *)request;
    struct call *call = question->call;
    void (*next)(struct call * call) = question->next;
    struct opened *opened = opened_find(call->mount, question->file);
    const struct open_version told = request->result.version;
    if (opened && request->err == OK && told.ino) /* else the operation meets the error itself */
        note_version(call->mount, opened, told);
    request_free(request);
    free(question);
    if (call->answered) /* its program was killed */
        call_end(call);
    else
        next(call);
}

void own_version_find(struct call *call, uint64_t file, void (*next)(struct call *call))
{
    const struct opened *opened = opened_find(call->mount, file);
    if (!opened || !opened->version.ino) {
        next(call);
        return;
    }
    struct question *question = zalloc(sizeof *question);
    question->call = call;
    question->file = file;
    question->next = next;
    request_begin(&question->request);
    question->request.op = (struct fs_op){.code = FS_GETATTR, .cred = call->request.op.cred};
    question->request.done = found;
    open_version_show(&question->request.op, opened->version);
    if (agent_execute(call->mount->agent, &question->request))
        found(&question->request);
}

void own_version_describe(struct call *call, const struct fuse_file_info *fi,
                          void (*next)(struct call *call))
{
    INVARIANT(call->request.op.code == FS_GETATTR);
    own_version_follow(call, fi);
    bool by_name = !fi && !call->follows && call->who;
    const struct opened *opened = by_name ? described(call) : NULL;
    if (opened && !is_moved(opened))
        own_version_find(call, opened->file, next); /* OV3 */
    else
        next(call);
}

uint64_t own_version_inode(struct mount *mount, uint64_t file, uint64_t ino)
{
    const struct opened *opened = opened_find(mount, file);
    return opened && opened->version.ino ? opened->version.ino : ino;
}

/* --- what the kernel is told --- */

static bool same_process(uint32_t thread, uint32_t other)
{
    char path[48];
    snprintf(path, sizeof path, "/proc/%u/task/%u", (unsigned)thread, (unsigned)other);
    return thread == other || access(path, F_OK) == 0;
}

/* OV3 */
uint64_t own_version_number(const struct call *call)
{
    uint64_t ino = call->request.result.attr.ino;
    const struct opened *moved = LIST_FIRST(&call->mount->versions.moved);
    for (; moved; moved = LIST_NEXT(moved, moved_link)) {
        if (ino != moved->ino && ino != moved->version.ino)
            continue;
        if ((call->follows && moved->file == call->file) || same_process(call->who, moved->user))
            return ino == moved->ino ? moved->version.ino : moved->ino;
    }
    return ino;
}

/* OV4 */
bool own_version_varies(struct mount *mount, uint64_t ino)
{
    const struct opened *moved = LIST_FIRST(&mount->versions.moved);
    while (moved && moved->version.ino != ino)
        moved = LIST_NEXT(moved, moved_link);
    return moved || first_followed(mount, ino);
}
