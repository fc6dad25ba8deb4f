/* SPDX-License-Identifier: MIT
 *
 * places.c: directories that other machines move.
 *
 * The kernel has one place in its tree for each directory. When it finds one at another place, it
 * moves it there; for that it needs locks of which it only tries to get hold, and when programs
 * make names in the old place at that moment, whoever looked gets ESTALE. So a directory that is
 * found in another parent than the kernel has it in gets another number, and is another directory
 * to the kernel: one that it finds for the first time, with the same inode number in its
 * attributes.
 *
 * Of a directory that is removed, or replaced by a rename, the kernel marks as dead, for good, the
 * one that it found when it looked up the name. That directory may live on: another machine may
 * have put another in its place since, or a merge may undo the removal. So it gets another number
 * too, if it is found again.
 *
 * Definitions
 *   number   what the kernel calls an inode by (nodeid): the inode's own below PLACE_SHIFT, and how
 *            often it got another above
 *   place    the number of the parent in which the kernel has the directory, or NOWHERE
 *
 * Law
 *   D1  Only directories of shared mounts have another number than their inode's, and files that
 *       a merge has split (own_version.c, OV5).
 *   D2  Attributes are kept under the inode's own number alone (caches.h goes by inodes), and those
 *       that were kept are dropped before it gets another. While an answer that lets the kernel
 *       keep some is on its way, the number stays.
 *   D3  What the kernel moves by itself, after a rename of this machine, keeps its number.
 *   D4  All numbers that a directory ever had lead to it, on every machine. Who comes with a handle
 *       that has one (handles.c) is answered with that one, and so is who finds the directory by
 *       name from then on: else the kernel would not find its place.
 *
 * A program whose working directory was moved by another machine finds its old path in getcwd(2).
 */
#include <errno.h>
#include <sys/stat.h>

#include "core/client/refs.h"
#include "io/fuse/private.h"

#define NUMBERS_MAX 255u
#define NOWHERE     UINT64_MAX

uint64_t place_number(const struct mount *mount, const struct fs_attr *attr)
{
    const struct ref_note *note = NULL;
    if (mount->options.shared)
        note = agent_note(mount->agent, attr->ino);
    return attr->ino | (note ? (uint64_t)note->number << PLACE_SHIFT : 0);
}

uint64_t parent_of(const struct call *call)
{
    return ((const struct fuse_in_header *)(const void *)call->buffer->data)->nodeid;
}

bool place_is_known(const struct call *call, const struct fs_attr *attr)
{
    const struct mount *mount = call->mount;
    if (!mount->options.shared || !S_ISDIR(attr->mode))
        return true;
    const struct ref_note *note = agent_note(mount->agent, attr->ino);
    return note && note->place == parent_of(call);
}

/* False: not yet. */
static bool number_anew(struct mount *mount, uint64_t ino, struct ref_note *note)
{
    /* D2. The loop may say so of a directory: when one is evicted nobody is waited for. */
    if (note->attributes && wire_invalidate(mount, ino, -1) == ENOENT)
        return false;
    note->attributes = 0;
    note->number = note->number < NUMBERS_MAX ? note->number + 1 : 1;
    resume_touch(mount, ino);
    return true;
}

void place_split(struct mount *mount, uint64_t ino)
{
    struct ref_note *note = agent_note(mount->agent, ino);
    if (note && number_anew(mount, ino, note))
        ahead_doubt(mount->ahead, ino);
}

bool place_may_be(const struct mount *mount, uint64_t number, const struct fs_attr *attr)
{
    return number == attr->ino ||
           (mount->options.shared &&
            (S_ISDIR(attr->mode) || (S_ISREG(attr->mode) && mount->versions.uses)));
}

bool place_is_free(struct mount *mount, uint64_t number)
{
    uint64_t ino = place_inode(number);
    struct ref_note *note = mount->options.shared ? agent_note(mount->agent, ino) : NULL;
    if (!note || note->number == number >> PLACE_SHIFT)
        return true;
    /* Under a name that it keeps, the kernel would find the other one. */
    if (kernel_unname(&mount->cache, place_inode(note->place), ino))
        return false;
    if (note->attributes && wire_invalidate(mount, ino, -1) == ENOENT)
        return false;
    note->attributes = 0;
    return true;
}

void place_disconnected(struct mount *mount, uint64_t number)
{
    struct ref_note *note =
        mount->options.shared ? agent_note(mount->agent, place_inode(number)) : NULL;
    if (!note)
        return;
    note->number = (uint8_t)(number >> PLACE_SHIFT);
    note->place = 0;
}

void place_found_above(struct call *call)
{
    struct mount *mount = call->mount;
    uint64_t ino = call->request.result.attr.ino;
    struct ref_note *note = mount->options.shared ? agent_note(mount->agent, ino) : NULL;
    if (note && note->place == NOWHERE && number_anew(mount, ino, note))
        note->place = 0;
}

void place_found(struct call *call)
{
    struct mount *mount = call->mount;
    const struct fs_attr *attr = &call->request.result.attr;
    enum fs_code code = call->request.op.code;
    if (!mount->options.shared || !S_ISDIR(attr->mode) || (code != FS_LOOKUP && code != FS_MKDIR))
        return;
    struct ref_note *note = agent_note(mount->agent, attr->ino);
    uint64_t parent = parent_of(call);
    if (!note->place || note->place == parent || number_anew(mount, attr->ino, note))
        note->place = parent;
}

static void moved(struct mount *mount, const struct fs_attr *attr, uint64_t parent)
{
    struct ref_note *note = S_ISDIR(attr->mode) ? agent_note(mount->agent, attr->ino) : NULL;
    if (!note)
        return;
    note->place = parent;
    resume_touch(mount, attr->ino);
}

void place_forsake(struct mount *mount, uint64_t ino)
{
    struct ref_note *note = agent_note(mount->agent, ino);
    if (!note)
        return;
    note->place = NOWHERE;
    resume_touch(mount, ino);
}

/* `attr`: what did; ino 0: nothing. */
static void died(struct call *call, const struct fs_attr *attr)
{
    if (call->victim)
        place_forsake(call->mount, call->victim);
    if (S_ISDIR(attr->mode))
        place_forsake(call->mount, attr->ino);
}

void place_renamed(struct call *call)
{
    const struct fs_result *result = &call->request.result;
    if (!call->mount->options.shared || call->request.err != OK)
        return;
    moved(call->mount, &result->attr, call->parent2);
    if (call->request.op.flags & FS_RENAME_EXCHANGE)
        moved(call->mount, &result->attr2, parent_of(call));
    else
        died(call, &result->attr2);
}

void place_removed(struct call *call)
{
    if (call->mount->options.shared && call->request.err == OK)
        died(call, &call->request.result.attr);
}
