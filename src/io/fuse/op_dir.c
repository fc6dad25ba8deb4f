/* SPDX-License-Identifier: MIT
 *
 * op_dir.c: listing directories, with or without the attributes of what is in them.
 */
#include "core/base/assert.h"
#include "core/replica/lax_reads.h"
#include "io/fuse/private.h"
#include "io/fuse/restricted.h"

/* The kernel takes these from a listing without holding on to them. */
static bool is_dots(struct bytes name)
{
    return name.data[0] == '.' && (name.len == 1 || (name.len == 2 && name.data[1] == '.'));
}

/* A directory that was listed elsewhere before is left to a LOOKUP: places.c. So is what has no
 * attributes here: a guest may read the directory, but not search it. */
static bool is_held(const struct call *call, const struct fs_entry *entry)
{
    return !is_dots(entry->name) && entry->attr.nlink && place_is_known(call, &entry->attr) &&
           kernel_may_list(&call->mount->cache, &entry->attr);
}

static const char *terminated(const struct fs_entry *entry, char name[FS_NAME_MAX + 1])
{
    INVARIANT(entry->name.len > 0 && entry->name.len <= FS_NAME_MAX);
    for (size_t i = 0; i < entry->name.len; i++)
        name[i] = (char)entry->name.data[i];
    name[entry->name.len] = 0;
    return name;
}

static off_t offset_behind(const struct call *call, const struct fs_entry *entry)
{
    const struct fs_result *result = &call->request.result;
    return (off_t)narrow_offset(call->mount->narrow, result, (uint32_t)(entry - result->entries));
}

/* Bytes the entry took, or more than `room` when it does not fit. */
static size_t add_plain(struct call *call, const struct fs_entry *entry, char *at, size_t room)
{
    char name[FS_NAME_MAX + 1];
    struct stat st = {.st_ino = narrow_inode(call->mount->narrow, entry->attr.ino),
                      .st_mode = entry->attr.mode};
    return fuse_add_direntry(call->req, at, room, terminated(entry, name), &st,
                             offset_behind(call, entry));
}

struct keep {
    double name, attributes; /* seconds */
};

static size_t add_plus(struct call *call, const struct fs_entry *entry, char *at, size_t room,
                       struct keep keep)
{
    char name[FS_NAME_MAX + 1];
    struct fuse_entry_param e;
    entry_param(call->mount, &entry->attr, &e);
    e.entry_timeout = keep.name;
    e.attr_timeout = keep.attributes;
    if (!is_held(call, entry))
        e.ino = 0;
    return fuse_add_direntry_plus(call->req, at, room, terminated(entry, name), &e,
                                  offset_behind(call, entry));
}

/* The same with a reference and attributes, if the kernel is to hold on to it. */
static size_t add_known(struct call *call, const struct fs_entry *entry, char *at, size_t room)
{
    double always = shared_or(call->mount, FOREVER_S);
    if (!is_held(call, entry))
        return add_plus(call, entry, at, room, (struct keep){always, always});
    stale_ref(call, &entry->attr);
    shm_named(call->mount, &entry->attr, call->request.op.ino, entry->name);
    struct keep keep = {caches_name(call, entry->name, &entry->attr),
                        change_keep(call, &entry->attr)};
    size_t took = add_plus(call, entry, at, room, keep);
    if (took > room)
        agent_forget(call->mount->agent, entry->attr.ino, 1);
    return took;
}

/* Fills the call's buffer; the number of entries that fit. */
static uint32_t fill(struct call *call, bool plus, size_t *size)
{
    const struct fs_result *result = &call->request.result;
    char *out = (char *)call->buffer->data + BUFFER_HEADER;
    uint32_t i;
    *size = 0;
    for (i = 0; i < narrow_entries(call->mount->narrow, result); i++) {
        size_t room = call->room - *size;
        size_t took = plus ? add_known(call, &result->entries[i], out + *size, room)
                           : add_plain(call, &result->entries[i], out + *size, room);
        if (took > room)
            break;
        if (!is_dots(result->entries[i].name))
            replay_shown(call->mount, call->node, result->entries[i].name, &result->entries[i].attr,
                         false);
        *size += took;
    }
    if (call->mount->ahead)
        siblings_listed(call, i);
    return i;
}

static void reply_readdir(struct call *call)
{
    size_t size;
    if (reply_failed(call))
        return;
    fill(call, false, &size);
    fuse_reply_buf(call->req, (const char *)call->buffer->data + BUFFER_HEADER, size);
    change_accessed(call);
}

static void reply_readdirplus(struct call *call)
{
    size_t size;
    if (reply_failed(call))
        return;
    struct agent *agent = call->mount->agent;
    const struct fs_entry *entries = call->request.result.entries;
    uint32_t count = fill(call, true, &size);
    if (fuse_reply_buf(call->req, (const char *)call->buffer->data + BUFFER_HEADER, size) != 0) {
        call->mount->status.forgotten_replies++;
        for (uint32_t i = 0; i < count; i++)
            if (is_held(call, &entries[i]))
                agent_forget(agent, entries[i].attr.ino, 1);
    }
    change_accessed(call);
}

static struct call *listing(fuse_req_t req, fuse_ino_t ino, size_t size, off_t cookie,
                            const struct fuse_file_info *fi)
{
    struct call *call = call_new(req, FS_READDIR, ino);
    call->kernel.cached = fi->fh & OPENED_CACHED;
    restricted_through(call, fi->fh);
    const struct fuse_read_in *in = wire_arguments(call->mount);
    call->room = size < FS_IO_MAX ? size : FS_IO_MAX;
    call->request.op.offset = narrow_cookie(call->mount->narrow, (uint64_t)cookie);
    call->request.op.flags = accessed_flag(call, in->flags) | FS_READDIR_NAMES_SUFFICE;
    return call;
}

void op_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t cookie,
                struct fuse_file_info *fi)
{
    struct call *call = listing(req, ino, size, cookie, fi);
    /* Who lists a directory looks at what is in it next: with a lease the agent then knows it. */
    if (call->mount->cache.promised)
        call->request.op.flags |= FS_READDIR_PLUS;
    call->request.op.length = call->room / FUSE_DIRENT_ALIGN(FUSE_NAME_OFFSET + 1) + 1;
    call_run(call, reply_readdir);
}

void op_readdirplus(fuse_req_t req, fuse_ino_t ino, size_t size, off_t cookie,
                    struct fuse_file_info *fi)
{
    struct call *call = listing(req, ino, size, cookie, fi);
    call->request.op.flags |= FS_READDIR_PLUS;
    call->request.op.length = call->room / FUSE_DIRENT_ALIGN(FUSE_NAME_OFFSET_DIRENTPLUS + 1) + 1;
    call_run(call, reply_readdirplus);
}
