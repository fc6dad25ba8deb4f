/* SPDX-License-Identifier: MIT
 *
 * read_only_flag.c: see read_only_flag.h.
 */
#include "node/mount/read_only_flag.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/mounted.h"
#include "io/os/mountinfo.h"
#include "io/os/process.h"
#include "node/journal.h"

/* An administrator who replaces grants may pass through a read-only state. Setting the flag late
 * costs nothing, but clearing it late refuses writes. */
#define STEADY_NS UINT64_C(2000000000)
#define AGAIN_NS  UINT64_C(2000000000)

/* Of fspick(2) and fsconfig(2), which C libraries before 2022 do not declare. */
enum { PICK_CLOEXEC = 1, PICK_NOFOLLOW = 2, PICK_NO_AUTOMOUNT = 4 };
enum { CONFIG_SET_FLAG = 0, CONFIG_RECONFIGURE = 7 };

/* The thread's until `done`. If the mount ends before, it ends with the process. */
struct flag_change {
    pthread_t thread;
    atomic_bool done;
    bool read_only;
    int failure; /* an errno */
    uint64_t device;
    char dir[];
};

static bool lies_in(const char *path, const char *directory)
{
    const size_t length = strlen(directory);
    return !length ||
           (strncmp(path, directory, length) == 0 && (!path[length] || path[length] == '/'));
}

bool grants_forbid_changes(const json_t *writable, const char *subdirectory)
{
    const char *shown = subdirectory ? subdirectory : "";
    for (size_t i = 0; i < json_array_size(writable); i++) {
        const char *granted = json_string_value(json_array_get(writable, i));
        if (!granted || lies_in(shown, granted) || lies_in(granted, shown))
            return false;
    }
    return json_is_array(writable);
}

/* RO1. The last mount on the directory is the one that its path leads to. */
static bool is_needed(const struct flag_change *change)
{
    struct mount_table table;
    bool needed = false;
    mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);)
        if (strcmp(entry.dir, change->dir) == 0)
            needed = makedev(entry.major, entry.minor) == change->device &&
                     !mount_option(entry.options, "ro") &&
                     (mount_option(entry.fs_options, "ro") != NULL) != change->read_only;
    mount_table_close(&table);
    return needed;
}

static void reconfigure(void *ctx)
{
    struct flag_change *change = ctx;
    if (!is_needed(change))
        return;
    const int fd = (int)syscall(SYS_fspick, AT_FDCWD, change->dir,
                                PICK_CLOEXEC | PICK_NOFOLLOW | PICK_NO_AUTOMOUNT);
    if (fd < 0 ||
        syscall(SYS_fsconfig, fd, CONFIG_SET_FLAG, change->read_only ? "ro" : "rw", NULL, 0) != 0 ||
        syscall(SYS_fsconfig, fd, CONFIG_RECONFIGURE, NULL, NULL, 0) != 0)
        change->failure = errno;
    if (fd >= 0)
        close(fd);
}

static void *run(void *ctx)
{
    struct flag_change *change = ctx;
    process_call_without_files(reconfigure, change);
    atomic_store(&change->done, true);
    return NULL;
}

static void begin(struct read_only_flag *flag, const struct mount *mount, uint64_t now_ns)
{
    const char *dir = mount_dir(mount);
    struct flag_change *change = zalloc(sizeof *change + strlen(dir) + 1);
    INVARIANT(!flag->change);
    change->read_only = flag->wanted;
    change->device = mounted_device(mount);
    memcpy(change->dir, dir, strlen(dir) + 1);
    const bool runs = pthread_create(&change->thread, NULL, run, change) == 0; /* RO2 */
    flag->due_ns = runs ? UINT64_MAX : now_ns + AGAIN_NS;
    if (runs)
        flag->change = change;
    else
        free(change);
}

static void finish(struct read_only_flag *flag, uint64_t now_ns)
{
    struct flag_change *change = flag->change;
    INVARIANT(atomic_load(&change->done));
    pthread_join(change->thread, NULL);
    if (change->failure == EBUSY && change->read_only == flag->wanted)
        flag->due_ns = now_ns + AGAIN_NS;
    else if (change->failure && change->failure != EBUSY)
        journal("cannot flag the mount as %s, which its grants are: %s",
                change->read_only ? "read-only" : "writable", strerror(change->failure));
    flag->change = NULL;
    free(change);
}

bool read_only_flag_follow(struct read_only_flag *flag, const struct mount *mount, bool wanted,
                           uint64_t now_ns)
{
    if (!flag->known || flag->wanted != wanted)
        flag->due_ns = now_ns + (flag->known && wanted ? STEADY_NS : 0);
    flag->known = true;
    flag->wanted = wanted;
    if (flag->change && atomic_load(&flag->change->done))
        finish(flag, now_ns);
    if (!flag->change && now_ns >= flag->due_ns)
        begin(flag, mount, now_ns);
    return flag->change != NULL;
}
