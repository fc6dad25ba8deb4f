/* SPDX-License-Identifier: MIT
 *
 * resume.c: requests that outlive the mount's process; see resume.h.
 *
 * The kernel waits for the reply to a request for as long as the device is open anywhere. Before
 * Linux 6.9 it cannot send one again, so the requests stay in the ledger's buffers.
 *
 * Invariants
 *   RS1  From read(2) until its reply, a request lies whole in at least one buffer. A partial copy
 *        has no `unique`.
 *   RS2  Requests are read into resident pages: a page fault of a process that is being killed
 *        would make the kernel fail the request.
 *   RS3  The next process executes exactly the requests that the kernel still waits for. It asks
 *        the kernel, so a reply needs no mark. A FORGET has no reply: it ends by being erased.
 *   RS4  A change is executed again only if the client detects the repetition. Else it gets EIO.
 *   RS5  So does a request that was under way at several crashes, for it may cause them.
 */
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/databases.h"
#include "io/fuse/private.h"

#define COPIED_MOST   20480u /* bytes of a request that are not worth a resident buffer */
#define INTERRUPT_BIT UINT64_C(1)
#define WEIGHT_MOST   60u /* RS5; a kill weighs 1 */
#define WEIGHT_FAULT  20u

static struct fuse_in_header *header_of(const struct buffer *buffer)
{
    return (void *)buffer->data;
}

static bool is_forget(const struct fuse_in_header *in)
{
    return in->opcode == FUSE_FORGET || in->opcode == FUSE_BATCH_FORGET;
}

/* Takes the reference over. */
static void make_current(struct mount *mount, struct buffer *buffer)
{
    if (mount->current)
        shared_unref(&mount->current->shared);
    mount->current = buffer;
}

/* --- while it serves --- */

/* RS1 */
static void copy_request(struct buffer *to, const struct buffer *from, size_t size)
{
    const size_t rest = offsetof(struct fuse_in_header, nodeid);
    struct fuse_in_header *copy = header_of(to);
    INVARIANT(size >= sizeof *copy);
    copy->unique = 0;
    atomic_signal_fence(memory_order_seq_cst);
    copy->len = header_of(from)->len;
    copy->opcode = header_of(from)->opcode;
    memcpy(to->data + rest, from->data + rest, size - rest);
    atomic_signal_fence(memory_order_seq_cst);
    copy->unique = header_of(from)->unique;
}

/* RS2 */
struct buffer *resume_buffer(struct mount *mount)
{
    make_current(mount, NULL); /* its pages are warm */
    return mount->resumable.ledger ? buffer_get_resident(mount->pool) : buffer_get(mount->pool);
}

void resume_take(struct mount *mount, const struct received *request)
{
    make_current(mount, request->buffer);
    if (!mount->resumable.ledger || request->size < (ssize_t)sizeof(struct fuse_in_header) ||
        is_forget(header_of(request->buffer)))
        return;
    if (request->size <= (ssize_t)COPIED_MOST || !pool_spares_resident(mount->pool)) {
        struct buffer *copy = buffer_get(mount->pool);
        copy_request(copy, request->buffer, (size_t)request->size);
        make_current(mount, copy);
    }
}

/* RS3 */
void resume_dispatched(struct mount *mount)
{
    struct ledger *ledger = mount->resumable.ledger;
    struct fuse_in_header *in = header_of(mount->current);
    if (!ledger || !is_forget(in))
        return;
    resume_update(mount, NULL, 0);
    ledger_prepare(ledger, in->unique);
    in->unique = 0;
    ledger_commit(ledger);
}

ssize_t resume_reply(struct mount *mount, const struct iovec *iov, int count)
{
    struct ledger *ledger = mount->resumable.ledger;
    const struct fuse_out_header *out = iov[0].iov_base;
    INVARIANT(iov[0].iov_len == sizeof *out);
    if (!ledger || !out->unique || mount->severed)
        return writev(mount->fd, iov, count);
    resume_update(mount, iov, count);
    ledger_prepare(ledger, out->unique);
    const ssize_t wrote = writev(mount->fd, iov, count);
    ledger_commit(ledger);
    return wrote;
}

/* A newer program must not believe that it has a feature which this one has declined. */
void resume_note_init(struct mount *mount, const struct fuse_init_out *out)
{
    if (!mount->resumable.ledger || mount->options.keeping->device >= 0)
        return;
    struct ledger_facts *facts = ledger_facts(mount->resumable.ledger);
    struct {
        struct fuse_in_header header;
        struct fuse_init_in in;
    } init;
    STATIC_ASSERT(sizeof init <= sizeof facts->init, "INIT fits");
    memcpy(&init, mount->current->data, sizeof init);
    init.header.len = sizeof init;
    init.in.flags &= out->flags;
    init.in.flags2 &= out->flags2;
    memcpy(facts->init, &init, sizeof init);
    facts->major = mount->major;
    facts->minor = mount->minor;
}

struct env_space resume_space(struct mount *mount)
{
    struct env_space space = {0};
    if (mount->options.space)
        mount->options.space(mount->options.ctx, &space);
    if (!mount->resumable.ledger)
        return space;
    struct ledger_facts *facts = ledger_facts(mount->resumable.ledger);
    if (space.total)
        facts->space = space;
    return facts->space;
}

void resume_note_root(struct mount *mount)
{
    if (!mount->resumable.ledger)
        return;
    struct ledger_facts *facts = ledger_facts(mount->resumable.ledger);
    facts->root_number = mount->narrow ? narrow_inode(mount->narrow, mount->root.ino) : 0;
    facts->root = attr_save(&mount->root);
    (void)resume_space(mount);
}

/* --- in the next process --- */

/* The reply to an INTERRUPT leaves its request alone, and fails if there is none. With EAGAIN the
 * kernel sends the INTERRUPT again, if there was one. */
static bool answer_interrupt(int device, uint64_t unique, int error)
{
    const struct fuse_out_header out = {
        .len = sizeof out, .error = -error, .unique = unique | INTERRUPT_BIT};
    return write(device, &out, sizeof out) >= 0;
}

void resume_repeat_interrupt(int device, uint64_t unique)
{
    (void)answer_interrupt(device, unique, EAGAIN);
}

/* RS3 */
bool resume_is_unanswered(int device, const struct fuse_in_header *in)
{
    if (!in->unique || in->opcode == FUSE_INTERRUPT || in->opcode == FUSE_NOTIFY_REPLY)
        return false;
    return is_forget(in) || answer_interrupt(device, in->unique, 0);
}

/* Where the request is among the inherited ones, or belongs. */
static struct buffer **position(struct mount *mount, uint64_t unique)
{
    struct buffer **at = &mount->resumable.inherited;
    while (*at && header_of(*at)->unique < unique)
        at = &(*at)->next;
    return at;
}

static bool is_inherited(struct mount *mount, uint64_t unique)
{
    const struct buffer *found = *position(mount, unique);
    return found && header_of(found)->unique == unique;
}

static void collect_requests(struct mount *mount)
{
    INVARIANT(pool_in_use(mount->pool) == 0);
    for (uint32_t slot = 0; slot < ledger_facts(mount->resumable.ledger)->buffers; slot++) {
        struct buffer *buffer = buffer_inherit(mount->pool, slot);
        const struct fuse_in_header *in = header_of(buffer);
        const bool owed = interim_is_owed(mount->options.keeping->interim, in->unique);
        if (!(owed || resume_is_unanswered(mount->fd, in)) || is_inherited(mount, in->unique)) {
            shared_unref(&buffer->shared);
            continue;
        }
        struct buffer **at = position(mount, in->unique);
        buffer->next = *at;
        *at = buffer;
    }
}

void resume_inherit(struct mount *mount)
{
    struct ledger *ledger = mount->resumable.ledger;
    struct ledger_facts *facts = ledger_facts(ledger);
    const uint64_t doubt = ledger_in_doubt(ledger);
    collect_requests(mount);
    ledger_recover(ledger, doubt && !is_inherited(mount, doubt));
    mount->major = facts->major;
    mount->minor = facts->minor;
    mount->locks.files = facts->files;
    mount->locks.used = facts->locks_used;
    mount->now_ns = uv_hrtime();
    make_current(mount, buffer_get(mount->pool));
    copy_request(mount->current, &(struct buffer){.data = (void *)facts->init}, sizeof facts->init);
    wire_dispatch(mount, header_of(mount->current)->len); /* the kernel ignores the reply */
    INVARIANT(mount->started);
    resume_restore_inodes(mount);
}

static bool is_change(const struct fuse_in_header *in)
{
    switch (in->opcode) {
    case FUSE_WRITE: /* a page is written back any number of times */
        return !(((const struct fuse_write_in *)(in + 1))->write_flags & FUSE_WRITE_CACHE);
    case FUSE_SETATTR:
    case FUSE_SYMLINK:
    case FUSE_MKNOD:
    case FUSE_MKDIR:
    case FUSE_UNLINK:
    case FUSE_RMDIR:
    case FUSE_RENAME:
    case FUSE_RENAME2:
    case FUSE_LINK:
    case FUSE_SETXATTR:
    case FUSE_REMOVEXATTR:
    case FUSE_CREATE:
    case FUSE_FALLOCATE:
    case FUSE_COPY_FILE_RANGE:
        return true;
    default:
        return false;
    }
}

/* RS5. The newest request that is given up, or 0. The wait for a lock may last through any number
 * of restarts. */
static uint64_t weigh_suspects(struct mount *mount, bool faulted)
{
    struct ledger_facts *facts = ledger_facts(mount->resumable.ledger);
    uint64_t first = 0, last = 0;
    for (const struct buffer *one = mount->resumable.inherited; one; one = one->next) {
        if (interim_is_fresh(mount->options.keeping->interim, header_of(one)->unique))
            continue;
        last = header_of(one)->unique;
        if (!first && header_of(one)->opcode != FUSE_SETLKW)
            first = last;
    }
    if (first != facts->suspects.first) {
        facts->suspects.weight = 0;
        facts->suspects.last = last;
        facts->suspects.first = first;
    }
    facts->suspects.weight += faulted ? WEIGHT_FAULT : 1;
    return first && facts->suspects.weight >= WEIGHT_MOST ? facts->suspects.last : 0;
}

static void refuse(struct mount *mount, const char *why)
{
    char line[200];
    const struct fuse_in_header *in = header_of(mount->current);
    struct fuse_out_header out = {.len = sizeof out, .error = -EIO, .unique = in->unique};
    snprintf(line, sizeof line, "a call of process %u (FUSE opcode %u) fails with EIO: %s", in->pid,
             in->opcode, why);
    mount->env->ops->log(mount->env, line);
    (void)resume_reply(mount, &(struct iovec){&out, sizeof out}, 1);
    resume_dispatched(mount);
}

static void announce(const struct mount *mount, const struct mount_resumption *how)
{
    uint32_t count = 0;
    uint64_t *uniques = zarray(pool_in_use(mount->pool), sizeof *uniques);
    for (const struct buffer *one = mount->resumable.inherited; one; one = one->next)
        uniques[count++] = header_of(one)->unique;
    how->expect(how->ctx, uniques, count);
    free(uniques);
}

void mount_resume(struct mount *mount, const struct mount_resumption *how)
{
    const uint64_t given_up = weigh_suspects(mount, how->faulted);
    INVARIANT(mount->calls == 0);
    mount->root = attr_load(&ledger_facts(mount->resumable.ledger)->root);
    if (mount->root.ino)
        mount->top = mount->root.ino;
    resume_restore_handles(mount, how->leases_end_ns);
    databases_restore(mount);
    lock_users_restore(mount, how);
    announce(mount, how);
    stale_inherit(mount);
    for (struct buffer *buffer; (buffer = mount->resumable.inherited);) {
        const struct fuse_in_header *in = header_of(buffer);
        mount->resumable.inherited = buffer->next;
        make_current(mount, buffer);
        const uint64_t unique = in->unique;
        const bool begun = !interim_is_fresh(mount->options.keeping->interim, unique);
        resume_repeat_interrupt(mount->fd, unique);
        if (begun && unique <= given_up && in->opcode != FUSE_SETLKW)
            refuse(mount, "the mount's process has died during it several times");
        else if (begun && !how->same_session && is_change(in))
            refuse(mount, "it may or may not have taken effect before the restart"); /* RS4 */
        else
            wire_dispatch(mount, in->len);
        if (interim_is_owed(mount->options.keeping->interim, unique)) /* nobody waits for a lock */
            interrupt_request(mount, unique);
    }
    mount->stale.resumes = false;
}

/* --- for the owner --- */

int mount_device(const struct mount *mount)
{
    return mount->fd;
}

void mount_trim(struct mount *mount)
{
    pool_trim(mount->pool);
}
