/* SPDX-License-Identifier: MIT
 *
 * volumes.c: which volume a path is in. Machines mount a volume at different paths, and a user may
 * not be able to read the home of a mount, so the mount itself is asked.
 */
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "io/fuse/volume_attribute.h"
#include "io/os/mountinfo.h"
#include "jobs/queue.h"

bool volume_holding(const char *path, struct mounted_volume *out)
{
    *out = (struct mounted_volume){0};
    snprintf(out->dir, sizeof out->dir, "%s", path);
    for (char *slash; (slash = strrchr(out->dir, '/')); *slash = 0)
        if (getxattr(out->dir, VOLUME_ATTRIBUTE, out->uuid, JOB_UUID_LEN) == JOB_UUID_LEN)
            return true;
    return false;
}

void volume_mount_points(struct fields *dirs, struct fields *identities)
{
    struct text identity = {0};
    struct mount_table table;
    struct mount_entry entry;
    mount_table_open(&table, 0);
    while (mount_table_next(&table, &entry)) {
        const char *user = mount_option(entry.fs_options, "user_id");
        if (!mount_type_is_pactfs(entry.type) || !user)
            continue;
        unsigned long uid = strtoul(user, NULL, 10);
        if (uid != 0 && uid != geteuid())
            continue;
        text_clear(&identity);
        text_add(&identity, "%lu %u:%u %s %s", entry.id, entry.major, entry.minor, entry.source,
                 entry.dir);
        fields_add(dirs, "dir", entry.dir);
        if (identities)
            fields_add(identities, "identity", identity.data);
    }
    text_free(&identity);
    mount_table_close(&table);
}
