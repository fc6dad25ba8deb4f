/* SPDX-License-Identifier: MIT
 *
 * accessed.c: see accessed.h.
 *
 * The kernel leaves times of access to us, the options about them too: noatime and nodiratime,
 * which `mount -o remount` may change at any time, are in its table of mounts only. It says nothing
 * of reads that it answers from its pages: of these no time is kept.
 *
 * What is noted goes by relatime (FS_READ_ATIME): one record after a change or a day, not one for
 * each read. No disk is waited for, as with lazytime.
 */
#include "io/fuse/accessed.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/fuse/private.h"
#include "io/os/mountinfo.h"

#define LOOK_MS 1000u

/* Of several places where it is mounted one that notes is enough: a request does not say through
 * which it came. */
static void look(struct mount *mount)
{
    struct accessed *accessed = &mount->accessed;
    struct mount_table table;
    accessed->files = accessed->dirs = !mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);) {
        if (entry.major != mount->major || entry.minor != mount->minor ||
            mount_option(entry.options, "noatime"))
            continue;
        accessed->files = true;
        accessed->dirs |= !mount_option(entry.options, "nodiratime");
    }
    mount_table_close(&table);
}

uint32_t accessed_flag(struct call *call, uint32_t opens)
{
    struct mount *mount = call->mount;
    struct accessed *accessed = &mount->accessed;
    uint64_t now = uv_now(mount->loop);
    if (mount->options.shared || mount->options.read_only || (opens & O_NOATIME))
        return 0;
    if (!accessed->looked || now - accessed->looked >= LOOK_MS) {
        look(mount);
        accessed->looked = now ? now : 1;
    }
    if (call->request.op.code == FS_READDIR)
        return accessed->dirs ? FS_READDIR_ATIME : 0;
    return accessed->files ? FS_READ_ATIME : 0;
}
