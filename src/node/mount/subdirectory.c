/* SPDX-License-Identifier: MIT
 *
 * subdirectory.c: see subdirectory.h.
 */
#include "node/mount/subdirectory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/utf8.h"
#include "io/fuse/point.h"
#include "io/nofollow.h"
#include "io/os/process.h"
#include "io/os/volume_inode.h"

enum err subdirectory_parse(const char *text, char out[SUBDIRECTORY_MAX], struct store_error *error)
{
    size_t used = 0;
    out[0] = 0;
    if (!utf8_valid(text))
        return err_say(error, ERR_USAGE, "the subdirectory's path is not UTF-8. Rename it first.");
    for (const char *name = text; *name; name += strspn(name, "/")) {
        const size_t length = strcspn(name, "/");
        if (length == 2 && strncmp(name, "..", 2) == 0)
            return err_say(error, ERR_USAGE,
                           "the subdirectory '%.200s' contains '..'. Give its path from the root "
                           "of the volume.",
                           text);
        if (used + length + 2 > SUBDIRECTORY_MAX)
            return err_say(error, ERR_USAGE, "the subdirectory's path is longer than %u bytes.",
                           SUBDIRECTORY_MAX - 2);
        if (length > 1 || (length == 1 && name[0] != '.'))
            used += (size_t)snprintf(out + used, SUBDIRECTORY_MAX - used, "%s%.*s", used ? "/" : "",
                                     (int)length, name);
        name += length;
    }
    INVARIANT(used < SUBDIRECTORY_MAX);
    return OK;
}

enum err subdirectory_stage(struct subdirectory *subdirectory, const char *home,
                            struct mount_options *options)
{
    INVARIANT(subdirectory->path[0] && !subdirectory->staging[0]);
    if (geteuid() != 0)
        return err_say(subdirectory->error, ERR_PERM,
                       "only root can mount a subdirectory. Use sudo, or mount the whole volume "
                       "and change into %.200s.",
                       subdirectory->path);
    enum err err = point_check(options->dir, options->hides, subdirectory->error);
    if (err != OK)
        return err;
    snprintf(subdirectory->staging, sizeof subdirectory->staging, "%s/mounts/.staging-XXXXXX",
             home);
    if (!mkdtemp(subdirectory->staging)) {
        subdirectory->staging[0] = 0;
        return err_say(subdirectory->error, err_from_errno(errno),
                       "cannot create a directory in %.200s/mounts: %s.", home, strerror(errno));
    }
    options->dir = subdirectory->staging;
    return OK;
}

/* 0 or an errno. Any user of the volume can place symbolic links, so none is followed. */
static int bind_directory(struct subdirectory *subdirectory)
{
    char source[48];
    struct stat st = {0};
    const int root = open(subdirectory->staging, O_PATH | O_CLOEXEC);
    const int dir = root < 0 ? -1 : open_without_links(root, subdirectory->path);
    int failure = dir < 0 || volume_fstat(dir, &st) != 0 ? errno
                  : S_ISDIR(st.st_mode)                  ? 0
                                                         : ENOTDIR;
    snprintf(source, sizeof source, "/proc/thread-self/fd/%d", dir);
    if (dir >= 0 && !failure) {
        subdirectory->top = (struct fs_attr){.ino = st.st_ino,
                                             .mode = st.st_mode,
                                             .nlink = (uint32_t)st.st_nlink,
                                             .uid = st.st_uid,
                                             .gid = st.st_gid};
        failure = mount(source, subdirectory->point, NULL, MS_BIND, NULL) == 0 ? 0 : errno;
    }
    if (dir >= 0)
        close(dir);
    if (root >= 0)
        close(root);
    if (!failure)
        umount2(subdirectory->staging, MNT_DETACH | UMOUNT_NOFOLLOW);
    return failure;
}

static void bind_without_device(void *ctx)
{
    struct subdirectory *subdirectory = ctx;
    subdirectory->failure = bind_directory(subdirectory);
}

static void bind_in_thread(struct env_wait *wait)
{
    process_call_without_files(bind_without_device, OWNER(wait, struct subdirectory, wait));
}

static const char *cause_of(int failure)
{
    switch (failure) {
    case ENOENT:
        return "it does not exist. Mount the whole volume, and create it there";
    case ENOTDIR:
        return "the path contains a file or a symbolic link. Name the directory itself";
    case EACCES:
        return "permission denied. Check its mode, and this machine's grants: pactfs grant list";
    default:
        return strerror(failure);
    }
}

static void bound(struct env_wait *wait)
{
    struct subdirectory *subdirectory = OWNER(wait, struct subdirectory, wait);
    const int failure = subdirectory->failure;
    enum err err = OK;
    INVARIANT(subdirectory->mount != NULL);
    if (failure) {
        err = err_say(subdirectory->error, err_from_errno(failure),
                      "cannot mount the directory '%.200s' of the volume '%s': %s.",
                      subdirectory->path, subdirectory->volume, cause_of(failure));
    } else {
        mount_rebound(subdirectory->mount, subdirectory->point, &subdirectory->top);
        subdirectory_clean(subdirectory);
    }
    subdirectory->mount = NULL;
    subdirectory->done(subdirectory, err);
}

void subdirectory_bind(struct subdirectory *subdirectory, struct env *env, struct mount *mount)
{
    INVARIANT(subdirectory->staging[0] && !subdirectory->mount);
    subdirectory->mount = mount;
    subdirectory->wait = (struct env_wait){.run = bind_in_thread, .done = bound};
    env_uv_wait(env, &subdirectory->wait);
}

void subdirectory_clean(struct subdirectory *subdirectory)
{
    if (subdirectory->staging[0])
        rmdir(subdirectory->staging);
    subdirectory->staging[0] = 0;
}
