/* SPDX-License-Identifier: MIT
 *
 * lost_grant.c: see lost_grant.h. The mount only sees refusals, so the command asks the cell.
 */
#include "cli/access/lost_grant.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "admin/cell_client.h"
#include "admin/own_grants.h"
#include "cli/dir_path.h"
#include "io/json.h"
#include "io/os/volume_inode.h"

static bool is_refused(enum err err)
{
    return err == ERR_ACCES || err == ERR_STALE || err == ERR_NOENT || err == ERR_NOTDIR;
}

/* The kernel's cached number is used, because the mount may refuse or wait. */
static bool top_is_refused(struct errand *errand, const struct mount_entry *entry)
{
    struct statx top;
    if (statx(AT_FDCWD, entry->dir, AT_STATX_DONT_SYNC, STATX_INO, &top) != 0)
        return false;
    struct fs_op *op = &errand_request(errand)->op;
    op->code = FS_GETATTR;
    op->ino = volume_inode(AT_FDCWD, entry->dir, 0, top.stx_ino);
    return is_refused(errand_do(errand));
}

static bool all_are_missing(struct dir_paths *paths, const json_t *grants)
{
    uint64_t ino;
    for (size_t i = 0; i < json_array_size(grants); i++) {
        const char *directory = answer_text(json_array_get(grants, i), "directory");
        if (!is_refused(dir_paths_walk(paths, directory, &ino)))
            return false;
    }
    return true;
}

static const char *judge_directories(struct errand *errand, const struct mount_entry *entry,
                                     const json_t *grants)
{
    struct dir_paths paths = {.errand = errand};
    const char *cause = NULL;
    uint64_t ino;
    if (all_are_missing(&paths, grants))
        cause = "its grant names a directory that was renamed, removed or never created. See: "
                "pactfs grant list";
    else if (entry->subdirectory[0] && top_is_refused(errand, entry))
        cause = dir_paths_walk(&paths, entry->subdirectory, &ino) == OK
                    ? "the granted directory was replaced. Unmount, and mount it again"
                    : "the grant of the mounted directory is gone. See: pactfs grant list";
    inode_paths_free(&paths.known);
    return cause;
}

static const char *say_deleted(const char *home)
{
    static char sentence[200];
    struct identity own;
    if (!home_client_identity(home, &own))
        return "this machine was deleted, and its grants are gone";
    (void)snprintf(sentence, sizeof sentence,
                   "this machine was deleted, and its grants are gone. Unmount, and join again, "
                   "with a code from: %s",
                   invite_command(identity_rights(&own)).text);
    return sentence;
}

static const char *judge(const char *home, const struct mount_entry *entry, const json_t *own)
{
    const json_t *grants = json_object_get(own, "grants");
    struct volume_id id = {0};
    struct store_error ignored;
    if (json_get_true(own, "machine_deleted"))
        return say_deleted(home);
    if (!json_array_size(grants))
        return "its grant is gone. An administrator gives another with: pactfs grant create";
    if (json_get_true(json_array_get(grants, 0), "volume_deleted"))
        return "its volume was deleted. For a day, an administrator can undo that with: pactfs "
               "volume restore";
    if (entry->at[0])
        return NULL; /* it has the paths of that time */
    snprintf(id.name, sizeof id.name, "%s", entry->volume);
    snprintf(id.uuid, sizeof id.uuid, "%s", entry->uuid);
    struct errand *errand = errand_reach(home, &id, 0, &ignored);
    const char *cause = errand ? judge_directories(errand, entry, grants) : NULL;
    errand_close(errand);
    return cause;
}

const char *lost_grant(const char *home, const struct mount_entry *entry)
{
    const char *now = entry->cell_home[0] ? entry->cell_home : home;
    json_t *own = entry->runs && entry->uuid[0] ? own_grants(now, entry->uuid) : NULL;
    const char *cause = own ? judge(now, entry, own) : NULL;
    json_decref(own);
    return cause;
}
