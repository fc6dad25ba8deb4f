/* SPDX-License-Identifier: MIT
 *
 * paths.c: a mount knows inodes, and the names that it was asked for since somebody looks. Of a
 * file that was open before, the kernel tells the name to who may look at the process; and to root,
 * of every file of which it remembers the name.
 */
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/top/top.h"
#include "core/metrics/shown.h"
#include "io/json.h"
#include "io/whole_file.h"

/* From Linux 5.14 on; nothing of it asks the mount itself, which may not answer. */
static bool is_inode(long process, const char *number, uint64_t inode)
{
    static const char name[] = "\nino:";
    char path[300];
    snprintf(path, sizeof path, "/proc/%ld/fdinfo/%s", process, number);
    char *text = whole_file_read(path, NULL);
    const char *line = text ? strstr(text, name) : NULL;
    bool is = line && strtoull(line + sizeof name - 1, NULL, 10) == inode;
    free(text);
    return is;
}

#define FUSE_HANDLE 0x81 /* the inode's number, high half first, and its generation */

/* By its handle; root only. It may ask the mount. */
static bool handle_path(const char *dir, uint64_t inode, uint32_t generation,
                        char path[HOME_PATH_MAX])
{
    const uint32_t words[3] = {(uint32_t)(inode >> 32), (uint32_t)inode, generation};
    union {
        struct file_handle handle;
        char room[sizeof(struct file_handle) + sizeof words];
    } one = {.handle = {.handle_bytes = sizeof words, .handle_type = FUSE_HANDLE}};
    char link[40];
    memcpy(one.handle.f_handle, words, sizeof words);
    int mount = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int fd = mount >= 0 ? open_by_handle_at(mount, &one.handle, O_PATH | O_CLOEXEC) : -1;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t length = fd >= 0 ? readlink(link, path, HOME_PATH_MAX - 1) : -1;
    path[length > 0 ? length : 0] = 0;
    if (fd >= 0)
        close(fd);
    if (mount >= 0)
        close(mount);
    return path_inside(path, dir) && (inode == 1 || strlen(path) > strlen(dir));
}

/* That the process has open, as far as this user may know of it. */
static bool open_path(const char *dir, uint64_t inode, long process, char path[HOME_PATH_MAX])
{
    char folder[40];
    bool found = false;
    snprintf(folder, sizeof folder, "/proc/%ld/fd", process);
    DIR *all = opendir(folder);
    for (const struct dirent *one; all && !found && (one = readdir(all));) {
        ssize_t length = readlinkat(dirfd(all), one->d_name, path, HOME_PATH_MAX - 1);
        if (length <= 0)
            continue;
        path[length] = 0;
        found = path_inside(path, dir) && is_inode(process, one->d_name, inode);
    }
    if (all)
        closedir(all);
    return found;
}

static void find_path(const char *dir, json_t *file)
{
    char path[HOME_PATH_MAX];
    uint64_t inode = answer_number(file, "inode");
    long process = (long)answer_number(file, "process");
    uint32_t generation = (uint32_t)answer_number(file, "generation");
    struct text text = {0};
    if (answer_text(file, "path")[0] == '/' ||
        (!(process && open_path(dir, inode, process, path)) &&
         !(generation && handle_path(dir, inode, generation, path))))
        return;
    text_add_shown(&text, bytes_from(path + strlen(dir)));
    json_object_set_new(file, "path", json_string(text.len ? text_string(&text) : "/"));
    text_free(&text);
}

void top_find_paths(json_t *volumes)
{
    json_t *volume, *file;
    size_t i, j;
    json_array_foreach(volumes, i, volume)
    {
        const char *dir = answer_text(volume, "at");
        json_array_foreach(json_object_get(volume, "files"), j, file)
        {
            if (dir[0])
                find_path(dir, file);
        }
    }
}
