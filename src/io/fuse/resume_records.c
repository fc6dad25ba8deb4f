/* SPDX-License-Identifier: MIT
 *
 * resume_records.c: see resume_records.h. Handles are recorded from the requests and replies
 * themselves, so that no way of opening a file can miss it.
 *
 * Invariants
 *   RR1  After each reply, an inode's record has the number of the kernel's references.
 *   RR2  A handle has a record from the reply that opens it to the reply to its RELEASE. So a
 *        RELEASE that is executed again finds what it found the first time; likewise a FLUSH.
 *   RR3  An open file never silently shows another version after a restart, or lacks a write.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/client/refs.h"
#include "core/client/transaction/edition_log.h"
#include "io/fuse/private.h"

STATIC_ASSERT(sizeof(struct inode_record) <= LEDGER_INODE_SIZE, "a record fits");
STATIC_ASSERT(sizeof(struct handle_record) <= LEDGER_OTHER_SIZE, "a record fits");

struct handle {
    struct handle_key {
        uint64_t directory; /* its node ID; 0 for a file, whose number is unique */
        uint64_t file;
    } key;
    uint32_t record;
};
static const struct hash_shape shape = {sizeof(struct handle_key), sizeof(struct handle)};

/* --- inodes --- */

void resume_touch(struct mount *mount, uint64_t ino)
{
    struct resumable *all = &mount->resumable;
    if (!all->ledger)
        return;
    all->touched = grow(all->touched, all->touched_count, &all->touched_room, sizeof ino);
    all->touched[all->touched_count++] = ino;
}

static void counted(void *ctx, const struct ref *ref)
{
    struct mount *mount = ctx;
    if (ref->count)
        resume_touch(mount, ref->ino);
    else if (ref->note.record)
        ledger_drop(mount->resumable.ledger, LEDGER_INODES, ref->note.record);
}

/* RR1 */
static void record_inode(struct mount *mount, uint64_t ino)
{
    struct ref *ref = agent_find_ref(mount->agent, ino);
    if (!ref || !ref->count)
        return;
    const struct inode_record record = {
        .ino = ino,
        .place = ref->note.place,
        .count = ref->count,
        .number = ref->note.number,
        .shm = ref->note.shm,
        .wal = ref->note.wal,
        .name_leased = ref->note.name_leased,
        .identity = mount->options.shared ? ref->identity : (struct ref_identity){0}};
    ref->note.record = ledger_put(mount->resumable.ledger, LEDGER_INODES, ref->note.record, &record,
                                  sizeof record);
}

void resume_restore_inodes(struct mount *mount)
{
    const struct ledger *ledger = mount->resumable.ledger;
    for (uint32_t number = 0; (number = ledger_next(ledger, LEDGER_INODES, number));) {
        const struct inode_record *record = ledger_get(ledger, LEDGER_INODES, number);
        agent_ref(mount->agent, record->ino);
        mount->resumable.touched_count = 0;
        struct ref *ref = agent_find_ref(mount->agent, record->ino);
        INVARIANT(ref->count == 1 && record->count > 0);
        ref->count = record->count;
        ref->note.record = number;
        ref->note.place = record->place;
        ref->note.number = record->number;
        ref->note.shm = record->shm;
        ref->note.wal = record->wal;
        ref->note.name_leased = record->name_leased;
        ref->identity = record->identity;
    }
}

/* --- handles --- */

static struct handle_key key_of(const struct handle_record *record)
{
    return (struct handle_key){record->directory ? record->nodeid : 0, record->file};
}

static struct handle_record load(const struct mount *mount, uint32_t number)
{
    return *(const struct handle_record *)ledger_get(mount->resumable.ledger, LEDGER_HANDLES,
                                                     number);
}

static void store(struct mount *mount, struct handle *handle, const struct handle_record *record)
{
    INVARIANT(record->count > 0);
    handle->record =
        ledger_put(mount->resumable.ledger, LEDGER_HANDLES, handle->record, record, sizeof *record);
}

/* True: its edition has changed, which other open files may share. */
static bool describe(struct mount *mount, const struct opened *opened)
{
    struct handle *handle =
        hash_find(&mount->resumable.handles, shape, &(struct handle_key){.file = opened->file});
    if (!handle) /* it is being opened */
        return false;
    const struct handle_record old = load(mount, handle->record);
    struct handle_record record = old;
    record.described = true;
    record.version_ino = opened->version.ino;
    record.version_time = opened->version.token.time;
    record.version_node = opened->version.token.node;
    record.pid = opened->pid;
    record.user = opened->user;
    record.rights = opened->handle.rights;
    memcpy(record.seal, opened->handle.seal, sizeof record.seal);
    record.writes = opened->writes;
    record.written = opened->written;
    record.followed = opened->used != 0;
    record.has_edition = opened->edition != NULL;
    record.edition = opened->edition ? edition_number(opened->edition) : 0;
    record.unpublished = opened->edition && edition_changed(opened->edition);
    if (opened->edition && !record.unpublished) {
        record.mtime = edition_version(opened->edition)->mtime;
        record.size = edition_version(opened->edition)->size;
        record.data_version = edition_version(opened->edition)->data_version;
    }
    store(mount, handle, &record);
    return record.unpublished != old.unpublished ||
           (old.described && (record.mtime != old.mtime || record.size != old.size ||
                              record.data_version != old.data_version));
}

void resume_touch_opened(struct mount *mount, const struct opened *opened)
{
    if (mount->resumable.ledger)
        describe(mount, opened);
}

/* RR3. `file` 0: the request has named none. */
static void describe_used(struct mount *mount, uint64_t nodeid, uint64_t file)
{
    struct opened *opened = file ? opened_find(mount, file) : NULL;
    if (file && (!opened || !describe(mount, opened)))
        return;
    for (opened = NULL; (opened = opened_next(mount, opened));)
        if (opened->ino == place_inode(nodeid))
            describe(mount, opened);
}

/* RR2. The body ends with a fuse_open_out, after the entry of a new file. */
static void handle_opened(struct mount *mount, const struct awaited_reply *request,
                          const struct iovec *body)
{
    struct fuse_open_out out;
    struct handle_record record = {.nodeid = request->nodeid,
                                   .directory = request->opcode == FUSE_OPENDIR};
    INVARIANT(body->iov_len >= sizeof out);
    memcpy(&out, (const char *)body->iov_base + body->iov_len - sizeof out, sizeof out);
    if (body->iov_len > sizeof out)
        memcpy(&record.nodeid, body->iov_base, sizeof record.nodeid);
    record.file = out.fh;
    const struct handle_key key = key_of(&record);
    struct handle *handle = hash_add(&mount->resumable.handles, shape, &key, NULL);
    record.count = handle->record ? load(mount, handle->record).count + 1 : 1;
    store(mount, handle, &record);
    ledger_facts(mount->resumable.ledger)->files = mount->locks.files;
    if (!record.directory)
        describe_used(mount, record.nodeid, record.file);
}

static void handle_released(struct mount *mount, const struct awaited_reply *request)
{
    const struct handle_key key = {request->opcode == FUSE_RELEASEDIR ? request->nodeid : 0,
                                   request->file};
    struct handle *handle = hash_find(&mount->resumable.handles, shape, &key);
    if (!handle) /* the kernel has opened it without asking */
        return;
    struct handle_record record = load(mount, handle->record);
    if (--record.count) {
        store(mount, handle, &record);
        return;
    }
    ledger_drop(mount->resumable.ledger, LEDGER_HANDLES, handle->record);
    hash_remove(&mount->resumable.handles, shape, &key);
}

static void restore_opened(struct mount *mount, const struct handle_record *record)
{
    struct opened *opened = opened_add(mount, record->file, place_inode(record->nodeid));
    const struct fs_attr shown = {.ino = opened->ino,
                                  .mtime = record->mtime,
                                  .size = record->size,
                                  .data_version = record->data_version};
    opened->pid = record->pid;
    opened->user = record->user;
    opened->handle.rights = record->rights;
    memcpy(opened->handle.seal, record->seal, sizeof record->seal);
    opened->writes = record->writes;
    opened->written = record->written;
    if (record->has_edition && mount->options.editions) /* RR3 */
        opened->edition =
            edition_reopen(mount->options.editions, record->edition, &shown, record->unpublished);
    if (record->followed)
        own_version_restore(mount, opened, record->nodeid,
                            &(struct open_version){record->version_ino,
                                                   {record->version_time, record->version_node}});
}

void resume_restore_handles(struct mount *mount, uint64_t leases_end_ns)
{
    struct ledger *ledger = mount->resumable.ledger;
    mount->cache.all_open = ledger_facts(ledger)->opens_refused && mount->options.shared;
    if (mount->options.shared)
        caches_inherit(mount, leases_end_ns);
    for (uint32_t number = 0; (number = ledger_next(ledger, LEDGER_HANDLES, number));) {
        const struct handle_record record = load(mount, number);
        const struct handle_key key = key_of(&record);
        struct handle *handle = hash_add(&mount->resumable.handles, shape, &key, NULL);
        INVARIANT(handle->record == 0);
        handle->record = number;
        for (uint32_t i = 0; i < record.count; i++)
            caches_inherit_open(mount, record.nodeid, record.file, record.directory);
        if (record.described && (record.has_edition || !mount->options.editions))
            restore_opened(mount, &record);
    }
    if (mount->options.editions)
        editions_resume(mount->options.editions);
}

uint32_t mount_fragile_files(struct mount *mount)
{
    uint32_t count = 0;
    for (struct opened *opened = NULL; (opened = opened_next(mount, opened));)
        count += opened->edition && !edition_survives(opened->edition);
    return count;
}

/* --- requests and replies --- */

static void await_reply(struct resumable *all, struct awaited_reply reply)
{
    all->awaited = grow(all->awaited, all->awaited_count, &all->awaited_room, sizeof reply);
    all->awaited[all->awaited_count++] = reply;
}

void resume_end_locker(const struct call *call, uint32_t locker)
{
    struct resumable *all = &call->mount->resumable;
    if (locker && call->answered)
        ledger_drop(all->ledger, LEDGER_LOCKERS, locker);
    else if (locker)
        await_reply(all, (struct awaited_reply){.unique = call->unique, .locker = locker});
}

enum effect { NONE, OPENS, USES, RELEASES };

static enum effect effect_of(uint32_t opcode)
{
    switch (opcode) {
    case FUSE_OPEN:
    case FUSE_OPENDIR:
    case FUSE_CREATE:
    case FUSE_TMPFILE:
        return OPENS;
    case FUSE_READ:
    case FUSE_WRITE:
    case FUSE_SETATTR:
    case FUSE_FALLOCATE:
    case FUSE_COPY_FILE_RANGE:
    case FUSE_FSYNC:
    case FUSE_FLUSH:
        return USES;
    case FUSE_RELEASE:
    case FUSE_RELEASEDIR:
        return RELEASES;
    default:
        return NONE;
    }
}

void resume_request(struct mount *mount)
{
    const struct mount_options *options = &mount->options;
    const struct fuse_in_header *in = (const void *)mount->current->data;
    const void *arguments = wire_arguments(mount);
    const enum effect effect = mount->resumable.ledger ? effect_of(in->opcode) : NONE;
    const bool versioned =
        options->editions || options->machine || options->forks || mount->versions.uses;
    if (effect == NONE || (effect == USES && !versioned))
        return;
    struct awaited_reply reply = {.unique = in->unique, .nodeid = in->nodeid, .opcode = in->opcode};
    if (in->opcode == FUSE_SETATTR)
        reply.file = ((const struct fuse_setattr_in *)arguments)->fh;
    else if (in->opcode == FUSE_COPY_FILE_RANGE)
        reply.file = ((const struct fuse_copy_file_range_in *)arguments)->fh_out;
    else if (effect != OPENS) /* the others begin with it */
        memcpy(&reply.file, arguments, sizeof reply.file);
    await_reply(&mount->resumable, reply);
}

static void replied(struct mount *mount, const struct awaited_reply *request,
                    const struct iovec *iov)
{
    const struct fuse_out_header *out = iov[0].iov_base;
    const enum effect effect = effect_of(request->opcode);
    if (request->locker)
        ledger_drop(mount->resumable.ledger, LEDGER_LOCKERS, request->locker);
    else if (effect == RELEASES)
        handle_released(mount, request);
    else if (effect == USES)
        describe_used(mount, request->nodeid, request->file);
    else if (!out->error)
        handle_opened(mount, request, &iov[1]);
    else if (out->error == -ENOSYS && request->opcode == FUSE_OPEN)
        ledger_facts(mount->resumable.ledger)->opens_refused = true;
}

void resume_update(struct mount *mount, const struct iovec *iov, int count)
{
    struct resumable *all = &mount->resumable;
    INVARIANT(all->ledger != NULL);
    while (all->touched_count)
        record_inode(mount, all->touched[--all->touched_count]);
    for (uint32_t i = count ? all->awaited_count : 0; i-- > 0;) {
        if (all->awaited[i].unique != ((const struct fuse_out_header *)iov[0].iov_base)->unique)
            continue;
        replied(mount, &all->awaited[i], iov);
        all->awaited[i] = all->awaited[--all->awaited_count];
    }
}

void resume_begin(struct mount *mount)
{
    if (!mount->options.keeping)
        return;
    mount->resumable.ledger = mount->options.keeping->ledger;
    agent_watch_refs(mount->agent, counted, mount);
}

void resume_free(struct mount *mount)
{
    agent_watch_refs(mount->agent, NULL, NULL);
    hash_free(&mount->resumable.handles);
    free(mount->resumable.touched);
    free(mount->resumable.awaited);
}
