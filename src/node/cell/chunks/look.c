/* SPDX-License-Identifier: MIT
 *
 * look.c: see look.h.
 */
#include "node/cell/chunks/look.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/os/inodes.h"
#include "node/cell/chunks/contents.h"
#include "node/cell/chunks/label.h"

#define SECOND     UINT64_C(1000000000)
#define BUSY_EVERY (5 * SECOND) /* between two generations of a disk that changes, or fails */
#define IDLE_EVERY (60 * SECOND)

/* A full disk is not a failing one. */
static bool takes_writes(struct disk_look *look)
{
    struct disk_seen *seen = &look->seen;
    char root[COPY_PATH_MAX];
    bool busy = look->raise_err != OK || look->available != seen->space.available;
    INVARIANT(seen->present);
    snprintf(root, sizeof root, "%s/chunks", look->files.disk);
    if (access(root, W_OK) != 0)
        return false;
    if (disk_is_ahead(seen->generation))
        return true;
    if (!look->raised_ns || look->now_ns - look->raised_ns >= (busy ? BUSY_EVERY : IDLE_EVERY)) {
        look->raise_err = disk_generation_raise(look->home, &look->files, &seen->generation);
        look->raised_ns = look->now_ns;
        look->available = seen->space.available;
    }
    return look->raise_err == OK || look->raise_err == ERR_NOSPC;
}

static bool find_restorable(struct disk_look *look)
{
    struct copy_files files = look->files;
    for (uint32_t i = 0; i < look->deleted_count; i++) {
        memcpy(files.volume, look->deleted[i], sizeof files.volume);
        if (disk_has_volume(&files)) {
            memcpy(look->seen.restorable, files.volume, sizeof files.volume);
            return true;
        }
    }
    return false;
}

void disk_look(struct disk_look *look)
{
    const struct copy_files *files = &look->files;
    struct disk_seen *seen = &look->seen;
    struct env_space space;
    struct stat st;
    if (copy_disk_present(files) != OK || stat(files->disk, &st) != 0 ||
        files->env->ops->dir_space(files->env, files->disk, &space) != OK) {
        *seen = (struct disk_seen){.instead = disk_label_number(files->disk)};
        look->raised_ns = 0;
        return;
    }
    *seen = (struct disk_seen){.present = true,
                               .node = disk_label_node(files, look->cell),
                               .space = space,
                               .lacks_inodes = inodes_are_scarce(files->disk),
                               .device = st.st_dev,
                               .generation = disk_generation_read(look->home, files)};
    if (seen->node && seen->node != look->node) /* DK5 */
        return;
    seen->read_only = !takes_writes(look);
    seen->cleared = !find_restorable(look) && look->clears && disk_unlabel(look->home, files);
}
