/* SPDX-License-Identifier: MIT
 *
 * label.c: see label.h.
 */
#include "node/cell/chunks/label.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/whole_file.h"

#define PREFIX "disk-"

static enum err failed(struct store_error *error, const char *path)
{
    int number = errno;
    return err_say(error, err_from_errno(number),
                   "The node cannot use %.300s: %s. It has to be a directory that the node's user "
                   "can write.",
                   path, strerror(number));
}

static enum err check_place(struct disk_label *label, struct store_error *error)
{
    struct stat st;
    struct statfs fs;
    if (stat(label->path, &st) != 0 || statfs(label->path, &fs) != 0)
        return failed(error, label->path);
    if (!S_ISDIR(st.st_mode))
        return err_say(error, ERR_NOTDIR,
                       "%.300s is no directory. Make a file system on the disk, mount it, and name "
                       "the mount point.",
                       label->path);
    if (fs.f_type == FUSE_SUPER_MAGIC)
        return err_say(
            error, ERR_NOTSUP,
            "%.300s is on a FUSE file system, which might itself be kept in chunks. Name "
            "a directory on a local disk.",
            label->path);
    for (uint32_t i = 0; i < label->taken_count; i++)
        if (label->taken[i] == st.st_dev)
            return err_say(error, ERR_EXIST,
                           "%.300s is on the same file system as %s, so it adds no space. Is the "
                           "disk mounted?",
                           label->path, i ? "another disk of this node" : "the node's home");
    label->device = st.st_dev;
    return OK;
}

/* *number: of the label there, or 0. Returns how many entries there are, or -1. */
static int look_into(const char *root, uint32_t *number)
{
    DIR *dir = opendir(root);
    int count = 0;
    if (!dir)
        return -1;
    for (const struct dirent *entry; (entry = readdir(dir));) {
        const char *name = entry->d_name;
        bool labels = strncmp(name, PREFIX, strlen(PREFIX)) == 0;
        if (labels && strlen(name) == strlen(PREFIX) + 8)
            *number = (uint32_t)strtoul(name + strlen(PREFIX), NULL, 16);
        count += !labels && strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
    }
    closedir(dir);
    return count;
}

static bool is_ours(const struct disk_label *label, const char *path)
{
    char *text = whole_file_read(path, NULL);
    bool ours = text && strcmp(text, label->owner) == 0;
    free(text);
    return ours;
}

static bool sync_directory(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool synced = fd >= 0 && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    return synced;
}

enum err disk_label_make(struct disk_label *label, struct store_error *error)
{
    char root[COPY_PATH_MAX], path[COPY_PATH_MAX];
    uint32_t found = 0;
    INVARIANT(label->number != 0);
    enum err err = check_place(label, error);
    if (err != OK)
        return err;
    snprintf(root, sizeof root, "%s/chunks", label->path);
    if ((mkdir(root, 0700) != 0 && errno != EEXIST) || !sync_directory(label->path))
        return failed(error, label->path);
    int others = look_into(root, &found);
    if (others < 0)
        return failed(error, root);
    label->number = found ? found : label->number;
    copy_label_path(&(struct copy_files){.disk = label->path, .number = label->number}, path);
    if (found ? !is_ours(label, path) : others > 0)
        return err_say(error, ERR_EXIST,
                       "%.300s holds data that is not this node's. Remove that directory if nobody "
                       "needs it, or name another disk.",
                       root);
    return found ? OK : whole_file_write(path, bytes_from(label->owner), 0600, error);
}
