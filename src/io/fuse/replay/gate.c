/* SPDX-License-Identifier: MIT
 *
 * gate.c: answers the replayer's requests. To let a call succeed in the kernel, it *lies* about a
 * name: the name is missing, or leads to a ghost.
 *
 * Invariants
 *   RG1  No request of a replayer changes the volume. The gate passes on only opcodes that read,
 *        and itself asks only for LOOKUP and GETATTR. It refuses what it does not expect.
 *   RG2  That also holds for the requests of an earlier process's replayer, since the lock names it
 *        (RP1). No other process gets a false success: the lock is checked for each request.
 *   RG3  A lie has no timeout, so no other process sees it. A ghost's node ID has inode number 0.
 *   RG4  A lie makes the kernel drop its entry for the name, which detaches mounts and marks open
 *        files as deleted. So the gate never lies about a name whose true inode the kernel has
 *        under it. A directory's entry can be moved aside first.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "core/client/refs.h"
#include "core/replica/lax_reads.h"
#include "io/fuse/replay/private.h"

#define GHOSTS      255u
#define KEEP_ENTRY  ENOMEM /* the one error of a LOOKUP after which the kernel keeps its entry */
#define UNEXPECTED  EALREADY
#define GHOST_MODE  0666u
#define SECRET_SIZE (sizeof ".pactfs-" - 1 + 32)

static const struct fuse_in_header *header_of(const struct buffer *buffer)
{
    return (const void *)buffer->data;
}

static const char *name_of(const struct buffer *buffer)
{
    return (const char *)(header_of(buffer) + 1);
}

/* --- answers --- */

static bool answer(struct mount *mount, const struct buffer *request, int error, struct bytes body)
{
    struct fuse_out_header out = {.len = (uint32_t)(sizeof out + body.len),
                                  .error = -error,
                                  .unique = header_of(request)->unique};
    const struct iovec iov[2] = {{&out, sizeof out}, {(void *)(uintptr_t)body.data, body.len}};
    return resume_reply(mount, iov, body.len ? 2 : 1) >= 0;
}

#define BODY(value) ((struct bytes){(const uint8_t *)&(value), sizeof(value)})

static void answer_status(struct mount *mount, const struct buffer *request, int error)
{
    answer(mount, request, error, (struct bytes){NULL, 0});
}

static bool is_ghost(uint64_t nodeid)
{
    return nodeid && !place_inode(nodeid);
}

/* Its type is the lowest bit of its number, so that no state is needed to describe it again. */
static struct fuse_attr ghost_attr(uint64_t nodeid)
{
    const bool is_dir = nodeid >> PLACE_SHIFT & 1;
    return (struct fuse_attr){.ino = nodeid,
                              .mode = is_dir ? S_IFDIR | 0777 : S_IFREG | GHOST_MODE,
                              .nlink = is_dir ? 2 : 1,
                              .uid = geteuid(),
                              .gid = getegid()};
}

/* RG3. A new generation makes it another inode than the last with that number. */
static void answer_ghost(struct replay *replay, const struct buffer *request, bool is_dir)
{
    const uint32_t count = ++replay->memory->ghosts;
    const uint64_t nodeid = (uint64_t)(2 + count % (GHOSTS / 2) * 2 + is_dir) << PLACE_SHIFT;
    const struct fuse_entry_out entry = {
        .nodeid = nodeid, .generation = count, .attr = ghost_attr(nodeid)};
    INVARIANT(is_ghost(nodeid));
    answer(replay->mount, request, 0, BODY(entry));
}

/* RG1 */
static void read_volume(struct mount *mount, enum fs_code code, uint64_t ino,
                        void (*reply)(struct call *call))
{
    struct call *call = call_new_raw(mount, code);
    call->request.op.ino = ino;
    if (code == FS_LOOKUP)
        call_name(call, name_of(mount->current));
    INVARIANT(fs_only_reads(&call->request.op));
    call_run(call, reply);
}

/* --- RG4: names --- */

bool gate_is_cached(struct replay *replay, const struct site *site, uint64_t ino)
{
    const struct shadow_name *name = shadow_find(replay->shadow, site->dir, bytes_from(site->name));
    return ino && agent_knows(replay->mount->agent, ino) &&
           (!shadow_is_complete(replay->shadow) || (name && name->cached == ino));
}

static bool is_site(const struct site *site, const struct buffer *request)
{
    return site->dir == place_inode(header_of(request)->nodeid) &&
           strcmp(site->name, name_of(request)) == 0;
}

static const struct site *site_of(const struct step *step, const struct buffer *request)
{
    return is_site(&step->at, request)     ? &step->at
           : is_site(&step->from, request) ? &step->from
                                           : NULL;
}

static void lie(struct replay *replay, const struct buffer *request, const struct site *site)
{
    const struct step *step = replay->sitting.step;
    struct shadow_name *name = shadow_find(replay->shadow, site->dir, bytes_from(site->name));
    if (name)
        name->cached = 0;
    if (step->call == REPLAY_CREATE || (step->call == REPLAY_RENAME && site == &step->at)) {
        answer_status(replay->mount, request, ENOENT);
        return;
    }
    replay->sitting.lied = true;
    answer_ghost(replay, request, step->is_dir);
}

static void judge(struct call *call)
{
    struct replay *replay = call->mount->replay;
    const struct fs_attr *truth = &call->request.result.attr;
    const enum err err = call->request.err;
    const struct site *site =
        replay->sitting.step ? site_of(replay->sitting.step, call->buffer) : NULL;
    const bool is_aside = err == OK && truth->ino == replay->aside.ino;
    if (site && err == OK && !is_aside && gate_is_cached(replay, site, truth->ino))
        replay->sitting.blocker = *truth;
    if (site && !replay->sitting.blocker.ino && (err == OK || err == ERR_NOENT || err == ERR_STALE))
        lie(replay, call->buffer, site);
    else
        answer_status(call->mount, call->buffer, KEEP_ENTRY);
    call_end(call);
}

/* The volume is asked only if the kernel may have an entry. */
static void consider_lie(struct replay *replay, const struct site *site)
{
    struct mount *mount = replay->mount;
    const struct shadow_name *name = shadow_find(replay->shadow, site->dir, bytes_from(site->name));
    if (!shadow_is_complete(replay->shadow) || (name && gate_is_cached(replay, site, name->cached)))
        read_volume(mount, FS_LOOKUP, site->dir, judge);
    else
        lie(replay, mount->current, site);
}

/* --- secret names --- */

static bool is_secret(const struct replay *replay, const char *name)
{
    char prefix[REPLAY_SECRET_MAX];
    if (name[0] != '.' || strlen(name) < SECRET_SIZE)
        return false;
    gate_secret(replay, 0, prefix);
    return strncmp(name, prefix, SECRET_SIZE) == 0;
}

void gate_secret(const struct replay *replay, uint64_t ino, char name[REPLAY_SECRET_MAX])
{
    snprintf(name, REPLAY_SECRET_MAX, ".pactfs-%016" PRIx64 "%016" PRIx64 "-%" PRIx64,
             replay->memory->secret[0], replay->memory->secret[1], ino);
}

/* The kernel moves a directory's entry to the name under which it finds the directory. It reports
 * the end of an inode without links when that entry goes. */
static void name_inode(struct call *call)
{
    struct mount *mount = call->mount;
    struct replay *replay = mount->replay;
    const struct step *step = replay->sitting.step;
    const struct fs_attr *attr = &call->request.result.attr;
    struct fuse_entry_out entry = {0};
    if (call->request.err != OK || !step || !agent_knows(mount->agent, attr->ino) ||
        (step->call == REPLAY_DROP && attr->nlink)) {
        answer_status(mount, call->buffer, ENOENT);
        call_end(call);
        return;
    }
    agent_ref(mount->agent, attr->ino);
    kernel_told(&call->kernel, attr);
    entry.nodeid = place_number(mount, attr);
    entry.generation = stale_generation(mount, attr);
    attr_to_wire(mount->narrow, attr, &entry.attr);
    if (step->call == REPLAY_ASIDE) {
        agent_note(mount->agent, attr->ino)->place = parent_of(call);
        replay->aside = (struct aside){attr->ino, step->at};
    }
    if (!answer(mount, call->buffer, 0, BODY(entry)))
        agent_forget(mount->agent, attr->ino, 1);
    call_end(call);
}

static void look_up_secret(struct replay *replay)
{
    struct mount *mount = replay->mount;
    struct sitting *sitting = &replay->sitting;
    const enum replay_call call = sitting->step->call;
    sitting->greeted = true;
    if (call == REPLAY_RENAME) {
        answer_ghost(replay, mount->current, true);
    } else if ((call == REPLAY_ASIDE || call == REPLAY_DROP) && !sitting->named) {
        sitting->named = true;
        read_volume(mount, FS_GETATTR, sitting->step->ino, name_inode);
    } else {
        answer_status(mount, mount->current, ENOENT);
    }
}

/* --- the replayer's requests --- */

static bool lies(const struct step *step)
{
    const bool of_contents =
        step->call == REPLAY_MODIFY || step->call == REPLAY_ATTRIB || step->call == REPLAY_CLOSE;
    return of_contents ? step->on_ghost : step->call != REPLAY_FIND && step->call != REPLAY_ASIDE;
}

/* False: it gets the true answer. */
static bool look_up(struct replay *replay)
{
    struct mount *mount = replay->mount;
    const struct step *step = replay->sitting.step;
    const struct site *site = site_of(step, mount->current);
    if (is_secret(replay, name_of(mount->current))) {
        look_up_secret(replay);
    } else if (is_ghost(header_of(mount->current)->nodeid)) { /* one side of a rename */
        replay->sitting.lied |= !step->from.dir;
        if (step->from.dir)
            answer_status(mount, mount->current, ENOENT);
        else
            answer_ghost(replay, mount->current, step->is_dir);
    } else if (site && lies(step)) {
        consider_lie(replay, site);
    } else {
        return false;
    }
    return true;
}

/* The kernel takes these attributes as it does after any change of them. */
static void reply_unchanged(struct call *call)
{
    struct fuse_attr_out out = {0};
    if (call->request.err != OK) {
        answer_status(call->mount, call->buffer, err_errno(call->request.err));
    } else {
        kernel_told_as_set(&call->kernel, &call->request.result.attr);
        attr_to_wire(call->mount->narrow, &call->request.result.attr, &out.attr);
        answer(call->mount, call->buffer, 0, BODY(out));
    }
    call_end(call);
}

/* A name that the kernel still has cached was not looked up, and so is no ghost. */
static bool is_expected(const struct sitting *sitting, uint32_t opcode)
{
    switch (sitting->step->call) {
    case REPLAY_CREATE:
        return opcode == (sitting->step->is_dir ? FUSE_MKDIR : FUSE_MKNOD);
    case REPLAY_REMOVE:
        return sitting->lied && (opcode == FUSE_UNLINK || opcode == FUSE_RMDIR);
    case REPLAY_RENAME:
        return sitting->lied && opcode == FUSE_RENAME2;
    case REPLAY_MODIFY:
        return opcode == FUSE_SETATTR;
    case REPLAY_ATTRIB:
        return opcode == FUSE_REMOVEXATTR;
    case REPLAY_CLOSE:
        return opcode == FUSE_OPEN;
    default:
        return false;
    }
}

static void answer_change(struct replay *replay, const struct fuse_in_header *in)
{
    struct mount *mount = replay->mount;
    const struct fuse_attr_out ghost = {.attr = ghost_attr(in->nodeid)};
    const struct fuse_open_out opened = {.fh = OPENED_REPLAYED,
                                         .open_flags = shared_open_flags(mount) | FOPEN_KEEP_CACHE |
                                                       FOPEN_NOFLUSH};
    if (!replay->sitting.step || !is_expected(&replay->sitting, in->opcode))
        answer_status(mount, mount->current, UNEXPECTED);
    else if (in->opcode == FUSE_MKNOD || in->opcode == FUSE_MKDIR)
        answer_ghost(replay, mount->current, in->opcode == FUSE_MKDIR);
    else if (in->opcode == FUSE_OPEN)
        answer(mount, mount->current, 0, BODY(opened));
    else if (in->opcode == FUSE_SETATTR && is_ghost(in->nodeid))
        answer(mount, mount->current, 0, BODY(ghost));
    else if (in->opcode == FUSE_SETATTR)
        read_volume(mount, FS_GETATTR, place_inode(in->nodeid), reply_unchanged);
    else
        answer_status(mount, mount->current, 0);
}

/* RG1. False: it only reads, and is served as any other process's. */
static bool take_from_replayer(struct replay *replay, const struct fuse_in_header *in)
{
    struct mount *mount = replay->mount;
    const struct fuse_attr_out ghost = {.attr = ghost_attr(in->nodeid)};
    switch (in->opcode) {
    case FUSE_LOOKUP:
        if (replay->sitting.step)
            return look_up(replay);
        answer_status(mount, mount->current, KEEP_ENTRY);
        return true;
    case FUSE_GETATTR:
        if (is_ghost(in->nodeid))
            answer(mount, mount->current, 0, BODY(ghost));
        return is_ghost(in->nodeid);
    case FUSE_GETXATTR:
        if (is_ghost(in->nodeid))
            answer_status(mount, mount->current, ENODATA);
        return is_ghost(in->nodeid);
    case OPCODE_STATX:
    case FUSE_OPENDIR:
    case FUSE_READDIR:
    case FUSE_READDIRPLUS:
    case FUSE_RELEASEDIR:
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT:
    case FUSE_DESTROY: /* of whoever leaves an unmounted file system last */
        return false;
    default:
        answer_change(replay, in);
        return true;
    }
}

/* --- all requests --- */

void gate_identify(struct replay *replay)
{
    replay->replayer = replayer_find(replay->lock);
}

/* RG2 */
static bool is_from_replayer(struct replay *replay, const struct fuse_in_header *in)
{
    if (!in->pid || in->pid != (uint32_t)replay->replayer)
        return false;
    gate_identify(replay);
    return in->pid == (uint32_t)replay->replayer;
}

void replay_mark_read(const struct mount *mount, uint32_t pid, struct fs_op *op)
{
    const bool is_replayer = mount->replay && pid && pid == (uint32_t)mount->replay->replayer;
    if (is_replayer && mount->cache.options.leases && fs_may_be_unleased(op))
        op->flags |= FS_READ_UNLEASED;
}

/* The kernel closes files in the background, without a process ID. */
static bool closes_replayed_file(const struct mount *mount, const struct fuse_in_header *in)
{
    return (in->opcode == FUSE_RELEASE || in->opcode == FUSE_FLUSH) &&
           *(const uint64_t *)wire_arguments(mount) == OPENED_REPLAYED;
}

bool replay_gate(struct mount *mount)
{
    struct replay *replay = mount->replay;
    const struct fuse_in_header *in = header_of(mount->current);
    if (!replay)
        return false;
    if (closes_replayed_file(mount, in)) {
        answer_status(mount, mount->current, 0);
        return true;
    }
    if (is_from_replayer(replay, in))
        return take_from_replayer(replay, in);
    const bool looks = in->opcode == FUSE_LOOKUP;
    if (looks ? is_site(&replay->aside.home, mount->current)
              : in->opcode == FUSE_READDIRPLUS && place_inode(in->nodeid) == replay->aside.home.dir)
        replay->aside.ino = 0; /* RG4: its entry moves back */
    if (!looks || !is_secret(replay, name_of(mount->current)))
        return false;
    answer_status(mount, mount->current, KEEP_ENTRY); /* /proc can show that name for a moment */
    return true;
}
